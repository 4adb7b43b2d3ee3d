//! Describes a run's promises, whether they were kept, and the errors and waits that its clients saw.

use super::account::significant_wait;
use super::facts::format_position;
use super::members::describe_reread;
use super::say::say;
use super::{Arg, Lang, Rich, Word, format_clock, format_duration_us};
use crate::lab::review::RunReview;
use crate::sim::{EPOCH, NodeId};
use crate::world::account::{ClientErrorCount, ClientWait, ReportedClient, WorstCase};
use crate::world::command::Promise;
use crate::world::promise::PromiseVerdict;
use std::rc::Rc;

/// States a promise as a sentence.
pub fn describe_promise(lang: Lang, promise: &Promise) -> Rich {
    let within = |en, ko, us: i64| say(lang, en, ko, &[Arg::Text(&format_duration_us(lang, us))]);
    match promise {
        Promise::NothingLost => say(lang, "No acknowledged record is lost", "ack를 받은 레코드는 유실되지 않음", &[]),
        Promise::NothingReadLost => say(lang, "No record is lost after it was read", "읽은 레코드는 유실되지 않음", &[]),
        Promise::StoredOnce => say(lang, "No record is stored twice", "레코드가 중복 저장되지 않음", &[]),
        Promise::KeyOrder => say(lang, "Records with the same key stay in order", "키가 같은 레코드의 순서가 유지됨", &[]),
        Promise::ReadWithin(span) => within("No consumer lags by more than %0", "컨슈머가 %0 넘게 뒤처지지 않음", *span),
        Promise::OnlineWithin(span) => {
            within("No partition is offline for longer than %0", "파티션의 오프라인 시간이 %0|을 넘지 않음", *span)
        }
        Promise::ReadOnce => say(lang, "No group reads a record twice", "그룹이 같은 레코드를 두 번 읽지 않음", &[]),
        Promise::Answer { what, .. } => {
            say(lang, "At the end, %0 gives the expected output", "마지막에 %0의 출력이 기대한 값과 같음", &[Arg::Code(what)])
        }
    }
}

/// The evidence that a promise was broken or kept. `name` returns the name of a client.
pub fn describe_evidence(lang: Lang, verdict: &PromiseVerdict, name: impl Fn(NodeId) -> Rc<str>) -> Rich {
    let at = |case: &WorstCase| if case.offset < 0 { case.partition.to_string() } else { format_position(&case.partition, case.offset) };
    let first = verdict.worst.as_ref().map(at).unwrap_or_default();
    let lasts = format_duration_us(lang, verdict.worst.as_ref().map_or(0, WorstCase::duration));
    let reader = match verdict.worst.as_ref().and_then(|case| case.reader.as_ref()) {
        Some(ReportedClient::Group(group)) => group.clone(),
        Some(ReportedClient::Consumer(node) | ReportedClient::Producer(node)) => name(*node),
        None => "".into(),
    };
    let args = [Arg::Text(&verdict.records), Arg::Code(&first), Arg::Text(&lasts), Arg::Name(&reader)];
    let say = |en, ko| say(lang, en, ko, &args);
    match (&verdict.promise, verdict.is_kept) {
        (Promise::NothingLost, false) => say("%0 record|s lost; the first is %1.", "레코드 %0개 유실. 첫 레코드는 %1입니다."),
        (Promise::NothingLost, true) if verdict.records == 0 => say("No record was acknowledged.", "ack를 받은 레코드가 없습니다."),
        (Promise::NothingLost, true) => say("%0 of %0 are still stored.", "%0개 모두 보존됐습니다."),
        (Promise::NothingReadLost, false) => {
            say("%0 record|s read and then lost, such as %1.", "읽은 뒤 유실된 레코드가 %0개입니다(예: %1).")
        }
        (Promise::NothingReadLost, true) if verdict.records == 0 => say("No record was read.", "읽은 레코드가 없습니다."),
        (Promise::NothingReadLost, true) => say("Every record that was read is still stored.", "읽은 레코드는 모두 보존됐습니다."),
        (Promise::StoredOnce, false) => {
            say("%0 record|s duplicated; the first is %1.", "레코드 %0개가 중복 저장됐습니다. 첫 레코드는 %1입니다.")
        }
        (Promise::StoredOnce, true) if verdict.records == 0 => {
            say("No duplicates were found.", "중복 저장된 레코드가 발견되지 않았습니다.")
        }
        (Promise::StoredOnce, true) => {
            say("%0 record|s retried, but stored only once.", "레코드 %0개를 다시 보냈지만 한 번만 저장됐습니다.")
        }
        (Promise::KeyOrder, false) if verdict.has_holes => say(
            "%0 record|s failed and went missing, while later ones were acknowledged. The first gap is before %1.",
            "나중 레코드는 ack를 받았는데, 그 앞의 레코드 %0개는 전송에 실패해 빠져 있습니다. 처음 누락된 위치는 %1 앞입니다.",
        ),
        (Promise::KeyOrder, false) => {
            say("%0 record|s arrived out of order; the first is %1.", "레코드 %0개의 순서가 뒤바뀌었습니다. 첫 레코드는 %1입니다.")
        }
        (Promise::KeyOrder, true) => say("%0 record|s in order.", "레코드 %0개의 순서가 맞습니다."),
        (Promise::ReadWithin(_), false) if verdict.worst_case_fact().is_none() => {
            say("%3 had still not read %1 after %2.", "%3|이 %2 동안 %1|을 읽지 않았습니다.")
        }
        (Promise::ReadWithin(_), false) => say("%3 took %2 to read %1.", "%3|이 %2 뒤에야 %1|을 읽었습니다."),
        (Promise::ReadWithin(_), true) if verdict.worst.is_none() => say("No consumer lagged.", "뒤처진 컨슈머가 없습니다."),
        (Promise::ReadWithin(_), true) => say("No consumer lagged by more than %2.", "%2 넘게 뒤처진 컨슈머가 없습니다."),
        (Promise::OnlineWithin(_), false) => say("%1 had no leader for %2.", "%1에 %2 동안 리더가 없었습니다."),
        (Promise::OnlineWithin(_), true) if verdict.worst.is_none() => {
            say("Every partition had a leader.", "모든 파티션에 리더가 있었습니다.")
        }
        (Promise::OnlineWithin(_), true) => say("The longest was %2 (%1).", "가장 긴 경우는 %2입니다(%1)."),
        (Promise::ReadOnce, false) => {
            let most = verdict.again.as_ref().map(|most| describe_reread(lang, most, name)).unwrap_or_default();
            Rich::join_sentences([say("%0 record|s read again.", "레코드 %0개를 다시 읽었습니다."), most])
        }
        (Promise::ReadOnce, true) if verdict.records == 0 => say("No group has read anything.", "읽은 그룹이 없습니다."),
        (Promise::ReadOnce, true) => say("%0 record|s read once.", "레코드 %0개를 한 번씩 읽었습니다."),
        (Promise::Answer { .. }, false) if verdict.answer.is_empty() => say("The output is empty.", "출력이 없습니다."),
        (Promise::Answer { .. }, false) => Rich::plain(&verdict.answer.join("\n")),
        (Promise::Answer { .. }, true) => Rich::default(),
    }
}

/// How many promises a run broke.
pub fn broken_count_label(lang: Lang, review: &RunReview) -> String {
    let broken = review.verdicts.iter().filter(|verdict| !verdict.is_kept).count();
    let args = [Arg::Text(&broken), Arg::Text(&review.verdicts.len())];
    match broken {
        0 => say(lang, "All promises kept", "모든 조건 충족", &args).text(),
        _ => say(lang, "%0 of %1 promises broken", "조건 %1개 중 %0개 위반", &args).text(),
    }
}

/// Formats the whole report as text: the verdicts, then the errors and waits that clients saw. Repeating a test changes only the times in
/// its report.
pub fn format_report(lang: Lang, review: &RunReview, name: impl Fn(NodeId) -> Rc<str>) -> String {
    let mut lines = vec![broken_count_label(lang, review) + "."];
    for verdict in &review.verdicts {
        let (promised, proof) = (describe_promise(lang, &verdict.promise).text(), describe_evidence(lang, verdict, &name).text());
        if verdict.is_kept {
            let sentence = if proof.is_empty() { promised } else { format!("{promised}. {proof}") };
            lines.push(format!("  {}  {sentence}", lang.pick("kept  ", "충족")));
            continue;
        }
        let at = verdict.worst_case_time().map(|at| format!(" ({})", format_clock(at - EPOCH))).unwrap_or_default();
        lines.push(format!("  {}  {promised}{at}", lang.pick("BROKEN", "위반")));
        lines.extend(proof.lines().map(|line| format!("          {line}")));
    }
    if !review.never_fired.is_empty() {
        lines.push(Word::NeverSetOff.of(lang).to_owned() + ":");
        lines.extend(review.never_fired.iter().map(|line| format!("  {line}")));
    }
    let errors = &review.report.errors;
    if !errors.is_empty() {
        lines.push(Word::ErrorsSeen.of(lang).to_owned() + ":");
        lines.extend(errors.iter().map(|error| format!("  {}", describe_client_error(lang, error).text())));
    }
    lines.extend([true, false].into_iter().filter_map(|is_ack| Some(longest(lang, review, is_ack)?.text())));
    lines.join("\n") + "\n"
}

/// Describes a client's wait. If `is_ack`, the client got no ack. Otherwise it read nothing although records were available.
pub fn describe_stall(lang: Lang, wait: &ClientWait, is_ack: bool) -> String {
    let args = [Arg::Text(&format_duration_us(lang, wait.duration()))];
    let (en, ko) = if is_ack { ("no ack for %0", "ack 없음 %0") } else { ("nothing read for %0", "읽기 멈춤 %0") };
    say(lang, en, ko, &args).text()
}

/// An error that a client received, and how often.
pub fn describe_client_error(lang: Lang, seen: &ClientErrorCount) -> Rich {
    say(lang, "%0 %1 (%2)", "%0 %1 (%2)", &[Arg::Text(&seen.count), Arg::Code(&seen.error), Arg::Name(&seen.client)])
}

/// Describes the longest wait of any client, or returns `None` if it is too short to report. `is_ack` selects waits for an ack instead of
/// waits to read available records.
fn longest(lang: Lang, review: &RunReview, is_ack: bool) -> Option<Rich> {
    let waits = review.report.top_level_clients().filter_map(|client| {
        let is_producer = matches!(client.client, ReportedClient::Producer(_));
        let wait = significant_wait(if is_ack { client.tally.longest_ack_wait.as_ref() } else { client.tally.unread.as_ref() });
        wait.filter(|_| is_producer == is_ack).map(|wait| (client, wait))
    });
    let (client, wait) = waits.max_by_key(|(_, wait)| wait.duration())?;
    let place = wait.partition.as_ref().map(|partition| format!(", {partition}")).unwrap_or_default();
    let args = [Arg::Text(&format_duration_us(lang, wait.duration())), Arg::Name(&client.name), Arg::Text(&place)];
    Some(match is_ack {
        true => say(lang, "Longest time without an ack: %0 (%1%2)", "ack를 받지 못한 가장 긴 시간: %0 (%1%2)", &args),
        false => say(
            lang,
            "Longest time without a read while records were available: %0 (%1%2)",
            "읽을 레코드가 있는데도 읽지 못한 가장 긴 시간: %0 (%1%2)",
            &args,
        ),
    })
}

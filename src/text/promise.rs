//! Describes a promise, and the evidence for its verdict.

use super::facts::format_position;
use super::members::describe_reread;
use super::say::say;
use super::time::format_exact_duration;
use super::{Arg, Lang, Rich, format_duration_us};
use crate::judge::{ClientImpactReport, Gap, Harm, Outcome, ReportedClient, Verdict, Witness};
use crate::kafka::record::TopicPartition;
use crate::language::command::Promise;
use crate::sim::NodeId;
use crate::sim::SECOND;
use std::rc::Rc;

/// States a promise as a sentence.
pub fn describe_promise(lang: Lang, promise: &Promise) -> Rich {
    let within = |en, ko, us: i64| {
        let limit = if us % (60 * SECOND) == 0 { format_duration_us(lang, us) } else { format_exact_duration(lang, us) };
        say(lang, en, ko, &[Arg::Text(&limit)])
    };
    match promise {
        Promise::NothingLost => say(lang, "No acknowledged record is lost", "ack를 받은 레코드는 유실되지 않음", &[]),
        Promise::NothingReadLost => say(lang, "No record is lost after it was read", "읽은 레코드는 유실되지 않음", &[]),
        Promise::StoredOnce => say(lang, "No record is stored twice", "레코드가 중복 저장되지 않음", &[]),
        Promise::KeyOrder => say(lang, "Records with the same key stay in order", "키가 같은 레코드의 순서가 유지됨", &[]),
        Promise::ReadAll => say(lang, "Every group reads every record", "모든 그룹이 모든 레코드를 읽음", &[]),
        Promise::NoAbortedRead => say(
            lang,
            "A `read_committed` consumer reads nothing that was aborted",
            "`read_committed` 컨슈머는 중단된 레코드를 읽지 않음",
            &[],
        ),
        Promise::EffectOnce => {
            say(lang, "Each input of a transactional pipeline takes effect once", "트랜잭션 파이프라인의 입력은 한 번씩만 반영됨", &[])
        }
        Promise::Pipeline(pipeline) => say(
            lang,
            "Each record of %0 has one record in %1",
            "%0의 레코드마다 %1에 레코드가 하나씩 있음",
            &[Arg::Code(&pipeline.input), Arg::Code(&pipeline.output)],
        ),
        Promise::AllOrNothing => {
            say(lang, "A transaction is committed or aborted as a whole", "트랜잭션은 전체가 커밋되거나 전체가 중단됨", &[])
        }
        Promise::WriteWithin(span) => within("Every write succeeds within %0", "모든 쓰기가 %0 안에 성공함", *span),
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

/// The evidence for a verdict. `name` returns the name of a client.
pub fn describe_evidence(lang: Lang, verdict: &Verdict, name: impl Fn(NodeId) -> Rc<str>) -> Rich {
    if let Promise::Answer { .. } = verdict.promise {
        return match verdict.outcome {
            Outcome::Kept => Rich::default(),
            _ if verdict.answer.is_empty() => say(lang, "The output is empty.", "출력이 없습니다.", &[]),
            _ => Rich::plain(&verdict.answer.join("\n")),
        };
    }
    let template = match (verdict.harm, verdict.gap) {
        (Some(harm), _) => harm_template(harm),
        (None, Some(gap)) => gap_template(gap, &verdict.promise),
        (None, None) => kept_template(&verdict.promise, verdict.witness.is_some()),
    };
    let mut sentences = vec![fill_template(lang, template, verdict.records, verdict.witness.as_ref(), &name)];
    sentences.extend(verdict.reread.as_ref().map(|most| describe_reread(lang, most, name)));
    if verdict.unchecked > 0 {
        let en = "Not checked: %0 record|s written while a reader was joining, or in the last second.";
        let ko = "컨슈머가 참여하는 동안이나 마지막 1초에 쓰인 레코드 %0개는 검사하지 않았습니다.";
        sentences.push(say(lang, en, ko, &[Arg::Text(&verdict.unchecked)]));
    }
    if verdict.is_after_end {
        let ko = "실행이 끝난 뒤, 복사본을 장애가 복구될 때까지 이어 돌렸을 때 드러났습니다.";
        sentences.push(say(lang, "That showed after the end, in a copy of the run that went on until its faults were healed.", ko, &[]));
    }
    Rich::join_sentences(sentences)
}

/// Describes one kind of harm of a report, or returns `None` if the report has none of that kind.
pub fn describe_harm(lang: Lang, report: &ClientImpactReport, harm: Harm) -> Option<Rich> {
    Some(fill_template(lang, harm_template(harm), report.count(harm), Some(report.witness(harm)?), &|node| report.name(node)))
}

fn fill_template(lang: Lang, (en, ko): Template, count: u64, witness: Option<&Witness>, name: &impl Fn(NodeId) -> Rc<str>) -> Rich {
    let Witness { partition, position, client, committed_in, .. } = witness.cloned().unwrap_or_default();
    let name_of =
        |partition: &Option<TopicPartition>| partition.as_ref().map_or(lang.pick("its topic", "토픽").to_owned(), ToString::to_string);
    let place = partition.as_ref().zip(position).map_or(name_of(&partition), |(partition, it)| format_position(partition, it.offset));
    let client = match client {
        Some(ReportedClient::Group(group)) => format!("{} {group}", lang.pick("Group", "그룹")).into(),
        Some(ReportedClient::Consumer(node) | ReportedClient::Producer(node)) => name(node),
        None => "".into(),
    };
    let (lasts, committed_in, partition) =
        (format_duration_us(lang, witness.map_or(0, Witness::duration)), name_of(&committed_in), name_of(&partition));
    say(
        lang,
        en,
        ko,
        &[Arg::Text(&count), Arg::Code(&place), Arg::Text(&lasts), Arg::Name(&client), Arg::Code(&committed_in), Arg::Code(&partition)],
    )
}

/// A sentence in English and Korean. `%0` is a count, `%1` a record or partition, `%2` a duration and `%3` a client. `%4` is the partition in
/// which a transaction is committed, and `%5` the partition of `%1`.
type Template = (&'static str, &'static str);

fn harm_template(harm: Harm) -> Template {
    match harm {
        Harm::Lost => ("%0 record|s lost; the first is %1.", "레코드 %0개 유실. 첫 레코드는 %1입니다."),
        Harm::Unstored => (
            "%0 record|s acknowledged and never stored in %1. A sequence number was used twice, or the client took a later ack for them.",
            "레코드 %0개가 ack를 받았지만 %1에 저장되지 않았습니다. 시퀀스 번호가 두 번 쓰였거나, 클라이언트가 나중의 ack를 이 레코드의 ack로 간주했습니다.",
        ),
        Harm::LostInCompaction => (
            "Compaction has undone %0 acknowledged record|s; the first is %1. Its key has an older value, or none.",
            "컴팩션으로 ack를 받은 레코드 %0개가 무효가 되었습니다. 첫 레코드는 %1이며, 그 키에는 예전 값이 남았거나 값이 없습니다.",
        ),
        Harm::LostAfterRead => ("%0 record|s read and then lost, such as %1.", "읽은 뒤 유실된 레코드가 %0개입니다(예: %1)."),
        Harm::StoredTwice => ("%0 duplicate|s stored; the first is %1.", "중복 레코드 %0개가 저장됐습니다. 첫 레코드는 %1입니다."),
        Harm::MissingInBetween => (
            "%0 record|s failed and went missing, while later ones were acknowledged. The first gap is before %1.",
            "나중 레코드는 ack를 받았는데, 그 앞의 레코드 %0개는 전송에 실패해 빠져 있습니다. 처음 누락된 위치는 %1 앞입니다.",
        ),
        Harm::OutOfOrder => {
            ("%0 record|s arrived out of order; the first is %1.", "레코드 %0개의 순서가 뒤바뀌었습니다. 첫 레코드는 %1입니다.")
        }
        Harm::EffectTwice => ("%0 input record|s took effect twice, as %1 shows.", "입력 레코드 %0개가 두 번 반영됐습니다(%1)."),
        Harm::NoEffect => (
            "%0 input record|s committed without an output; the first is %1.",
            "입력 레코드 %0개가 출력 없이 커밋됐습니다. 첫 레코드는 %1입니다.",
        ),
        Harm::Skipped => {
            ("%0 record|s never read. %3 missed %1 first.", "끝내 읽지 않은 레코드가 %0개입니다. %3|이 처음 놓친 레코드는 %1입니다.")
        }
        Harm::ReadTwice => ("%0 record|s delivered again; the first is %1.", "레코드 %0개가 다시 전달됐습니다. 첫 레코드는 %1입니다."),
        Harm::AbortedRead => (
            "%0 record|s read from transactions that were not committed; the first is %1.",
            "커밋되지 않은 트랜잭션의 레코드 %0개를 읽었습니다. 첫 레코드는 %1입니다.",
        ),
        Harm::HalfCommitted => (
            "%0 transaction|s split. The first is committed in %4 and aborted in %5.",
            "트랜잭션 %0개의 결과가 갈렸습니다. 첫 트랜잭션은 %4에서는 커밋되고 %5에서는 중단됐습니다.",
        ),
        Harm::AbortUndone => (
            "The log shows %1 as committed, although its producer did not commit it. The marker of another transaction applies, so `read_committed` does not help.",
            "프로듀서가 커밋하지 않은 %1|이 로그에는 커밋된 것으로 남았습니다. 다른 트랜잭션의 마커가 적용되므로 `read_committed`로도 걸러지지 않습니다.",
        ),
        Harm::CommitUndone => {
            ("The log shows %1 as aborted, although its commit was confirmed.", "커밋이 확인된 %1|이 로그에는 중단된 것으로 남았습니다.")
        }
        Harm::WriteDelay => ("A write of %3 to %1 had no ack for %2.", "%3|이 %1에 쓴 레코드가 %2 동안 ack를 받지 못했습니다."),
        Harm::CommitDelay => (
            "%3 waited %2 for the commit of a transaction or of its offsets.",
            "%3|이 트랜잭션이나 그 오프셋의 커밋을 %2 동안 기다렸습니다.",
        ),
        Harm::ReadDelay => ("%3 did not get %1 for %2.", "%3|이 %2 동안 %1|을 받지 못했습니다."),
        Harm::Offline => ("Clients could not reach a leader of %1 for %2.", "%2 동안 클라이언트가 %1의 리더에 접근할 수 없었습니다."),
        Harm::WriteFailed => (
            "%0 record|s failed; the first went from %3 to %1.",
            "레코드 %0개가 전송에 실패했습니다. 첫 레코드는 %3|이 %1에 보낸 것입니다.",
        ),
        Harm::TransactionFailed => ("A transaction failed or timed out.", "트랜잭션이 실패했거나 시간 초과됐습니다."),
        Harm::MissingWithoutAck => ("%0 record|s sent with `acks=0` went missing.", "`acks=0`으로 보낸 레코드 %0개가 사라졌습니다."),
        Harm::NeverStored => ("%0 record|s sent and never stored, first to %1.", "보냈지만 끝내 저장되지 않은 레코드가 %0개입니다(%1)."),
    }
}

fn gap_template(gap: Gap, promise: &Promise) -> Template {
    match (gap, promise) {
        (Gap::NothingToCheck, _) => nothing_to_check_template(promise),
        (Gap::PartialRecording, _) => ("The recording lacks a part of the run.", "기록에 실행의 일부가 빠져 있습니다."),
        (Gap::UnknownReader, _) => (
            "The requests don't show which consumer or group fetched %1. Give each consumer its own `client.id`.",
            "어느 컨슈머나 그룹이 %1|을 가져갔는지 요청만으로는 알 수 없습니다. 컨슈머마다 `client.id`를 다르게 하세요.",
        ),
        (Gap::InsideClient, Promise::EffectOnce) => (
            "The requests don't show which output belongs to %1. Declare the pipeline: `promise effect-once in=TOPIC out=TOPIC`.",
            "%1의 출력이 어느 것인지 요청만으로는 알 수 없습니다. 파이프라인을 선언하세요: `promise effect-once in=TOPIC out=TOPIC`.",
        ),
        (Gap::InsideClient, Promise::WriteWithin(_)) => (
            "A write to %1 may have waited or failed inside its client. Let your test check the results of its sends.",
            "%1에 보낸 쓰기가 클라이언트 안에서 기다렸거나 실패했을 수 있습니다. 테스트에서 전송 결과를 확인하세요.",
        ),
        (Gap::InsideClient, Promise::ReadAll | Promise::ReadOnce | Promise::ReadWithin(_)) => (
            "Only the client knows whether and when it handed %1 to the application. Let your test check what it got.",
            "%1|을 애플리케이션에 넘겼는지, 언제 넘겼는지는 클라이언트만 압니다. 받은 레코드를 테스트에서 확인하세요.",
        ),
        (Gap::InsideClient, _) => (
            "Only the application knows whether it meant a new record or a retry around %1. Give each record a unique value, and check the result of each send.",
            "%1 부근의 쓰기가 새 레코드인지 재시도인지는 애플리케이션만 압니다. 레코드마다 값을 다르게 하고, 전송 결과를 확인하세요.",
        ),
        (Gap::Unfinished, Promise::ReadAll | Promise::ReadWithin(_)) => (
            "The run ended with %0 record|s still unread. %3 had not reached %1.",
            "레코드 %0개를 아직 읽지 않은 채로 실행이 끝났습니다. %3|은 %1에 이르지 못했습니다.",
        ),
        (Gap::Unfinished, _) => {
            ("The outcome for %1 was still open after the run had settled.", "실행이 안정된 뒤에도 %1의 결과가 정해지지 않았습니다.")
        }
    }
}

fn kept_template(promise: &Promise, has_wait: bool) -> Template {
    match promise {
        Promise::NothingLost => ("%0 record|s acknowledged, none lost.", "ack를 받은 레코드 %0개 중 유실은 없습니다."),
        Promise::NothingReadLost => ("%0 record|s read, none lost.", "읽은 레코드 %0개 중 유실은 없습니다."),
        Promise::StoredOnce => ("%0 record|s stored, each once.", "레코드 %0개가 한 번씩 저장됐습니다."),
        Promise::KeyOrder => ("%0 record|s in order.", "레코드 %0개의 순서가 맞습니다."),
        Promise::ReadAll => ("%0 record|s fetched, none skipped.", "레코드 %0개를 빠짐없이 가져갔습니다."),
        Promise::NoAbortedRead => (
            "The brokers marked %0 record|s as aborted. The client has to drop them, except in a share group.",
            "브로커가 레코드 %0개를 중단된 것으로 표시했습니다. 공유 그룹이 아니면 걸러 내는 일은 클라이언트가 합니다.",
        ),
        Promise::EffectOnce => {
            ("%0 input record|s committed, each by one transaction.", "입력 레코드 %0개를 각각 트랜잭션 하나가 커밋했습니다.")
        }
        Promise::Pipeline(_) => ("%0 input record|s, each with one output.", "입력 레코드 %0개에 출력이 하나씩 있습니다."),
        Promise::AllOrNothing => ("%0 transaction|s, each with one outcome.", "트랜잭션 %0개가 각각 하나의 결과로 끝났습니다."),
        Promise::ReadOnce => (
            "%0 read|s of records, none repeated except after a seek or a deliberate offset reset.",
            "레코드를 %0번 읽었고, seek나 의도한 오프셋 초기화 뒤를 빼면 다시 읽은 적은 없습니다.",
        ),
        Promise::WriteWithin(_) => ("%0 record|s acknowledged, each within %2.", "레코드 %0개가 모두 %2 안에 ack를 받았습니다."),
        Promise::ReadWithin(_) => ("%0 record|s fetched, each within %2.", "레코드 %0개를 모두 %2 안에 가져갔습니다."),
        Promise::OnlineWithin(_) if has_wait => ("The longest was %2 (%1).", "가장 긴 경우는 %2입니다(%1)."),
        Promise::OnlineWithin(_) | Promise::Answer { .. } => {
            ("%0 partition|s always had a leader.", "파티션 %0개에 항상 리더가 있었습니다.")
        }
    }
}

fn nothing_to_check_template(promise: &Promise) -> Template {
    match promise {
        Promise::NothingLost | Promise::WriteWithin(_) => ("No record was acknowledged.", "ack를 받은 레코드가 없습니다."),
        Promise::StoredOnce => ("No record is stored.", "저장된 레코드가 없습니다."),
        Promise::KeyOrder => {
            ("No log has two records with the same producer and key.", "프로듀서와 키가 같은 레코드가 둘 이상 남아 있는 로그가 없습니다.")
        }
        Promise::NothingReadLost | Promise::ReadWithin(_) => ("No record was read.", "읽은 레코드가 없습니다."),
        Promise::ReadAll | Promise::ReadOnce => ("No consumer group read anything.", "레코드를 읽은 컨슈머 그룹이 없습니다."),
        Promise::NoAbortedRead => {
            ("No `read_committed` consumer came to an aborted record.", "중단된 레코드까지 읽은 `read_committed` 컨슈머가 없습니다.")
        }
        Promise::EffectOnce => {
            ("No transaction committed the offset of an input record.", "입력 레코드의 오프셋을 커밋한 트랜잭션이 없습니다.")
        }
        Promise::Pipeline(_) => ("Neither topic has a committed record.", "두 토픽 모두 커밋된 레코드가 없습니다."),
        Promise::AllOrNothing => ("No transaction with records has ended.", "레코드를 쓰고 끝난 트랜잭션이 없습니다."),
        Promise::OnlineWithin(_) | Promise::Answer { .. } => ("There is no partition.", "파티션이 없습니다."),
    }
}

//! Describes a run's impact on its clients. The wording suits both a run that has happened and a "What if" prediction.

use super::promise::describe_harm;
use super::report::describe_note;
use super::say::say;
use super::{Arg, Lang, Rich, format_duration_us, format_list};
use crate::judge::{ClientImpactReport, ClientReport, ClientStats, ClientWait, Harm, ReportedClient};
use crate::sim::{Micros, SECOND};

/// The shortest client wait that is reported as a problem.
pub const MIN_REPORTED_WAIT_DURATION: Micros = SECOND;

/// One line of a report about a client.
#[derive(Clone, Debug, PartialEq)]
pub struct ReportLine {
    pub text: Rich,
    /// Whether the line reports a problem rather than plain information.
    pub is_trouble: bool,
}

/// The label "since …" for an outage that began at the formatted time `clock`.
pub fn since_label(lang: Lang, clock: &str) -> String {
    say(lang, "since %0", "%0부터", &[Arg::Text(&clock)]).text()
}

/// Keeps a wait only if it is long enough to be reported.
pub(super) fn significant_wait(wait: Option<&ClientWait>) -> Option<&ClientWait> {
    wait.filter(|wait| wait.duration() >= MIN_REPORTED_WAIT_DURATION)
}

/// The report lines for a client, problems first.
pub fn client_lines(lang: Lang, report: &ClientReport) -> Vec<ReportLine> {
    let tally = &report.tally;
    let mut lines = Vec::new();
    let mut add = |is_so: bool, is_trouble: bool, en: &'static str, ko: &'static str, args: &[Arg]| {
        if is_so {
            lines.push(ReportLine { text: say(lang, en, ko, args), is_trouble });
        }
    };
    add(tally.lost > 0, true, "%0 acknowledged record|s lost", "ack를 받은 레코드 %0개 유실", &[Arg::Text(&tally.lost)]);
    let missing = [Arg::Text(&tally.missing_without_ack)];
    add(
        tally.missing_without_ack > 0,
        true,
        "%0 record|s sent with `acks=0` went missing",
        "`acks=0`으로 보낸 레코드 %0개가 사라짐",
        &missing,
    );
    add(tally.skipped > 0, true, "%0 record|s never read", "레코드 %0개를 끝내 읽지 않음", &[Arg::Text(&tally.skipped)]);
    if let Some(wait) = significant_wait(tally.longest_ack_wait.as_ref()) {
        let (lasts, at) = (format_duration_us(lang, wait.duration()), partition_suffix(wait));
        let args = [Arg::Text(&lasts), Arg::Text(&at)];
        add(wait.is_ongoing, true, "still no ack after %0%1", "%0째 ack를 받지 못하고 있음%1", &args);
        add(!wait.is_ongoing, true, "no ack for up to %0%1", "최대 %0 동안 ack 없음%1", &args);
    }
    if let Some(wait) = significant_wait(tally.unread.as_ref()) {
        let (lasts, at) = (format_duration_us(lang, wait.duration()), partition_suffix(wait));
        let args = [Arg::Text(&lasts), Arg::Text(&at)];
        add(true, true, "read nothing for %0%1, although records were available", "읽을 레코드가 있는데도 %0 동안 읽지 못함%1", &args);
    }
    let errors = format_list(tally.errors.keys());
    add(
        tally.given_up > 0,
        true,
        "gave up on %0 record|s: %1",
        "레코드 %0개 전송 포기: %1",
        &[Arg::Text(&tally.given_up), Arg::Code(&errors)],
    );
    add(tally.given_up == 0 && !errors.is_empty(), true, "errors: %0", "오류: %0", &[Arg::Code(&errors)]);
    add(tally.stored_twice > 0, true, "%0 record|s stored twice", "레코드 %0개 중복 저장", &[Arg::Text(&tally.stored_twice)]);
    add(tally.read_twice > 0, true, "%0 record|s read twice", "레코드 %0개를 두 번 읽음", &[Arg::Text(&tally.read_twice)]);
    let (en, ko) = ("%0 record|s came after a later one with the same key", "레코드 %0개가 키가 같은 나중 레코드보다 늦게 도착");
    add(tally.out_of_order > 0, true, en, ko, &[Arg::Text(&tally.out_of_order)]);
    let retried: u64 = tally.retried.values().sum();
    let (en, ko) = ("%0 record|s retried: %1", "레코드 %0개 재전송: %1");
    add(retried > 0, false, en, ko, &[Arg::Text(&retried), Arg::Code(&format_list(tally.retried.keys()))]);
    if !lines.iter().any(|line| line.is_trouble) {
        lines.insert(0, ReportLine { text: undisturbed(lang, &report.client, tally), is_trouble: false });
    }
    lines
}

/// The line for a client that had no problems.
fn undisturbed(lang: Lang, client: &ReportedClient, tally: &ClientStats) -> Rich {
    let longest = |wait: &Option<ClientWait>| format_duration_us(lang, wait.as_ref().map_or(0, ClientWait::duration));
    match client {
        ReportedClient::Producer(_) if tally.acknowledged > 0 => {
            say(lang, "every ack came within %0", "모든 ack가 %0 안에 도착", &[Arg::Text(&longest(&tally.longest_ack_wait))])
        }
        ReportedClient::Producer(_) if tally.sent_without_ack > 0 => {
            let args = [Arg::Text(&tally.sent_without_ack)];
            say(lang, "%0 record|s sent without asking for an ack", "ack를 요청하지 않고 보낸 레코드 %0개", &args)
        }
        ReportedClient::Producer(_) => say(lang, "no ack yet", "아직 받은 ack 없음", &[]),
        _ if tally.read > 0 => say(
            lang,
            "went on reading within %0 whenever records were available",
            "읽을 레코드가 있으면 항상 %0 안에 읽음",
            &[Arg::Text(&longest(&tally.unread))],
        ),
        _ => say(lang, "nothing to read yet", "아직 읽을 레코드 없음", &[]),
    }
}

/// Formats the partition that a client waited for as a suffix: ` (orders-1)`.
fn partition_suffix(wait: &ClientWait) -> String {
    wait.partition.as_ref().map(|partition| format!(" ({partition})")).unwrap_or_default()
}

/// Describes the harm that the lines of the clients do not show: that to transactions, and to the state of the coordinators.
pub fn describe_shared_harm(lang: Lang, report: &ClientImpactReport) -> Vec<Rich> {
    let is_slow = report.longest(Harm::CommitDelay) >= MIN_REPORTED_WAIT_DURATION;
    let to_transactions = [
        Harm::TransactionFailed,
        Harm::AbortedRead,
        Harm::HalfCommitted,
        Harm::AbortUndone,
        Harm::CommitUndone,
        Harm::EffectTwice,
        Harm::NoEffect,
    ];
    let harms = is_slow.then_some(Harm::CommitDelay).into_iter().chain(to_transactions);
    let notes = report.notes.iter().filter(|note| note.is_about_coordinator()).map(|note| describe_note(lang, note));
    harms.filter_map(|harm| describe_harm(lang, report, harm)).chain(notes).collect()
}

/// The line that says whether acknowledged records were lost.
pub fn loss_line(lang: Lang, report: &ClientImpactReport) -> ReportLine {
    let acknowledged: u64 = report.partitions.iter().map(|(_, tally)| tally.acknowledged).sum();
    let missing = report.count(Harm::MissingWithoutAck);
    match report.lost_count() {
        0 if !report.offline.is_empty() => {
            let args = [Arg::Code(&format_list(&report.offline))];
            let said = say(lang, "%0: no leader, so the records can't be read.", "%0: 리더가 없어 레코드를 읽을 수 없습니다.", &args);
            ReportLine { text: said, is_trouble: true }
        }
        0 if missing > 0 => {
            let said = say(
                lang,
                "%0 record|s sent with `acks=0` went missing.",
                "`acks=0`으로 보낸 레코드 %0개가 사라졌습니다.",
                &[Arg::Text(&missing)],
            );
            ReportLine { text: said, is_trouble: true }
        }
        0 if report.maybe_lost > 0 => {
            let said = say(lang, "Some acknowledged records may still be lost.", "ack를 받은 레코드 일부가 아직 유실될 수 있습니다.", &[]);
            ReportLine { text: said, is_trouble: true }
        }
        0 if acknowledged == 0 => ReportLine {
            text: say(lang, "No record acknowledged yet.", "아직 ack를 받은 레코드가 없습니다.", &[]),
            is_trouble: false,
        },
        0 => ReportLine {
            text: say(lang, "No acknowledged record is lost.", "ack를 받은 레코드는 유실되지 않았습니다.", &[]),
            is_trouble: false,
        },
        lost => {
            let args = [Arg::Text(&lost)];
            let said = say(lang, "%0 acknowledged record|s lost.", "ack를 받은 레코드 %0개가 유실됐습니다.", &args);
            ReportLine { text: said, is_trouble: true }
        }
    }
}

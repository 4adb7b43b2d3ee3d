//! The texts of "What if": the question, the cells of its table, and what was measured.

use super::bytes::{format_bytes, format_estimate};
use super::say::say;
use super::search::first_few;
use super::{Arg, Lang, Rich, Word, broker_names};
use crate::judge::ClientStats;
use crate::kafka::record::TopicPartition;
use crate::sim::{Micros, SECOND};
use crate::what_if::{Backlog, Coverage, Failure, FailureMode, FailureScope, Finding, WhatIfRow};
use std::collections::BTreeSet;

/// The words of the question for what fails.
pub fn failure_scope_label(lang: Lang, scope: FailureScope) -> &'static str {
    match scope {
        FailureScope::Broker => lang.pick("a broker", "브로커 1대가"),
        FailureScope::Rack => lang.pick("a rack", "랙 하나가"),
        FailureScope::TwoBrokers => lang.pick("two brokers", "브로커 2대가"),
    }
}

/// The verb of the question.
pub fn failure_mode_label(lang: Lang, failure: Failure) -> &'static str {
    let (singular, plural, ko) = match failure.mode {
        FailureMode::Crash => ("crashes", "crash", "죽으면"),
        FailureMode::PowerLoss => ("loses power", "lose power", "정전되면"),
        FailureMode::DiskLoss => ("loses its disks", "lose their disks", "디스크를 잃고 멈추면"),
        FailureMode::CutOff => ("is cut off", "are cut off", "네트워크에서 끊기면"),
    };
    lang.pick(if failure.scope == FailureScope::TwoBrokers { plural } else { singular }, ko)
}

/// The words of the question for how long the failure lasts. In English, they follow "for".
pub fn failure_duration_label(lang: Lang, duration: Option<Micros>) -> String {
    match duration.map(|duration| duration / SECOND) {
        None => lang.pick("good", "영구히").to_owned(),
        Some(seconds @ ..60) => say(lang, "%0 second|s", "%0초 동안", &[Arg::Text(&seconds)]).text(),
        Some(seconds) => say(lang, "%0 minute|s", "%0분 동안", &[Arg::Text(&(seconds / 60))]).text(),
    }
}

/// The name of a row: `rack a`, `broker-1`, `broker-1 and broker-2`.
pub fn failing_nodes_label(lang: Lang, row: &WhatIfRow) -> String {
    row.rack.as_ref().map_or_else(|| broker_names(lang, &row.nodes), |rack| format!("{} {rack}", Word::Rack.of(lang)))
}

/// A wait in whole seconds or minutes, because another instant of the failure would give other decimals.
pub fn outage_label(lang: Lang, wait: &Finding) -> String {
    let rounded = |unit: Micros| if wait.is_ongoing { wait.amount / unit } else { (wait.amount + unit / 2) / unit };
    let (en, ko, number) = match wait.amount / SECOND {
        0 => ("< %0 s", "< %0초", 1),
        1..100 => ("%0 s", "%0초", rounded(SECOND)),
        _ => ("%0 min", "%0분", rounded(60 * SECOND)),
    };
    format!("{}{}", if wait.is_ongoing { "> " } else { "" }, say(lang, en, ko, &[Arg::Text(&number)]).text())
}

/// The label below a partition of the scene: its losses, or else its longest wait. Empty if it had neither.
pub fn partition_impact_label(lang: Lang, stats: &ClientStats) -> String {
    let waits = [&stats.longest_ack_wait, &stats.unread, &stats.longest_outage].into_iter().flatten();
    match (stats.lost + stats.missing_without_ack, waits.max_by_key(|wait| wait.duration())) {
        (lost @ 1.., _) => say(lang, "%0 lost", "%0개 유실", &[Arg::Text(&lost)]).text(),
        (0, Some(wait)) if wait.duration() >= SECOND => {
            outage_label(lang, &Finding { amount: wait.duration(), is_ongoing: wait.is_ongoing, cause: None })
        }
        _ => String::new(),
    }
}

/// Says what the table has measured, and with which clients.
pub fn describe_coverage(lang: Lang, coverage: &Coverage) -> Rich {
    let (en, ko) = match (coverage.partitions, coverage.probed == coverage.partitions) {
        (0, _) => return Rich::default(),
        (1, _) => ("The partition was written and read during one failure", "장애 한 번 동안 파티션에 쓰고 읽은 결과입니다."),
        (_, true) => (
            "These are the worst values of all %0 partitions. Each was written and read during one failure",
            "장애 한 번 동안 파티션 %0개 모두에 쓰고 읽어 가장 나쁜 값을 보여 줍니다.",
        ),
        (_, false) => (
            "These are the worst values of %0 partitions. Where a failure affects several alike, one was written and read",
            "파티션 %0개 중 가장 나쁜 값입니다. 장애의 영향이 같은 파티션 중에서는 하나에만 쓰고 읽었습니다.",
        ),
    };
    let clients = match (coverage.has_default_producers, coverage.has_default_consumers) {
        (true, true) => lang.pick(", by clients with Kafka's defaults.", " 클라이언트는 Kafka 기본 설정을 씁니다."),
        (true, false) => lang.pick(
            ", by your consumers and by producers with Kafka's defaults.",
            " 컨슈머는 지금 있는 것을, 프로듀서는 Kafka 기본 설정을 씁니다.",
        ),
        (false, true) => lang.pick(
            ", with the settings of your producers and Kafka's defaults for consumers.",
            " 프로듀서는 지금 설정을, 컨슈머는 Kafka 기본 설정을 씁니다.",
        ),
        (false, false) => lang.pick(", with the settings of your clients.", " 지금 있는 클라이언트의 설정을 씁니다."),
    };
    say(lang, en, ko, &[Arg::Text(&coverage.partitions)]).append(Rich::plain(clients))
}

/// Names the partitions that are left out because they take no writes even without a failure.
pub fn describe_unwritable(lang: Lang, coverage: &Coverage) -> Option<Rich> {
    let all = &coverage.unwritable;
    let args = [Arg::Text(&all.len()), Arg::Code(&first_few(all))];
    let (en, ko) = (
        "The waits leave out %0 partition|s that can't be written with `acks=all` even now: %1.",
        "지금도 `acks=all`로 쓸 수 없는 파티션 %0개는 대기 시간에서 뺐습니다: %1.",
    );
    (!all.is_empty()).then(|| say(lang, en, ko, &args))
}

/// Says how far an outage reaches, if that is beyond the partition that its cause names.
pub fn describe_stopped(lang: Lang, stopped: &[TopicPartition]) -> Option<Rich> {
    let topics = Vec::from_iter(BTreeSet::from_iter(stopped.iter().map(|partition| &partition.topic)));
    let args = [Arg::Text(&stopped.len()), Arg::Text(&first_few(&topics))];
    (stopped.len() > 1).then(|| say(lang, "In all, %0 partitions stop (%1).", "모두 %0개 파티션이 멈춥니다(%1).", &args))
}

/// Names the brokers that are down, and those that are out of sync, before any failure.
pub fn describe_weak_brokers(lang: Lang, down: &[i32], lagging: &[i32]) -> Option<Rich> {
    let kinds =
        [(down, "Down already: %0.", "이미 다운된 브로커: %0."), (lagging, "Out of sync already: %0.", "이미 ISR에서 빠진 브로커: %0.")];
    let present = kinds.into_iter().filter(|(brokers, ..)| !brokers.is_empty());
    let sentences = Vec::from_iter(present.map(|(brokers, en, ko)| say(lang, en, ko, &[Arg::Text(&broker_names(lang, brokers))])));
    (!sentences.is_empty()).then(|| Rich::join_sentences(sentences))
}

/// Says whether a remedy has held, given how many of the rows are still bad.
pub fn describe_remaining(lang: Lang, bad: usize, all: usize) -> Rich {
    match bad {
        0 => say(lang, "No failure below costs more than a failover.", "아래 장애는 모두 페일오버 시간만큼만 영향을 줍니다.", &[]),
        _ => say(
            lang,
            "That is not enough for %0 of %1 failure|s.",
            "장애 %1개 중 %0개는 이것만으로 해결되지 않습니다.",
            &[Arg::Text(&bad), Arg::Text(&all)],
        ),
    }
}

/// The progress label of the table: "3 of 10 measured".
pub fn rows_measured_label(lang: Lang, measured: usize, all: usize) -> String {
    say(lang, "%0 of %1 measured", "%1개 중 %0개 측정", &[Arg::Text(&measured), Arg::Text(&all)]).text()
}

/// Says that the failure of a rack was measured without the controllers whose rack is unknown.
pub fn describe_controllers_elsewhere(lang: Lang) -> Rich {
    say(
        lang,
        "The racks of the controllers are not known, so they were assumed to be elsewhere. If most of them fail with a rack, no leader is elected.",
        "컨트롤러의 랙을 알 수 없어 다른 곳에 있다고 가정했습니다. 컨트롤러의 과반수가 랙과 함께 중단되면 리더가 선출되지 않습니다.",
        &[],
    )
}

/// Says what a broker has to copy after its return.
pub fn describe_backlog(lang: Lang, backlog: Backlog) -> Rich {
    let (bytes, time) = (format_bytes(backlog.bytes), format_estimate(lang, backlog.min_duration / SECOND));
    let (en, ko) =
        ("Once it is back, %0 has to copy %1, which takes at least %2.", "%0|은 돌아온 뒤 %1|를 복제해야 하며, 최소 %2 걸립니다.");
    say(lang, en, ko, &[Arg::Broker(backlog.broker), Arg::Text(&bytes), Arg::Text(&time)])
}

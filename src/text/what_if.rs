//! The sentences of "What if": which brokers could fail, and how each failure affects the clients in a fork of the run.

use super::account::{PartitionImpact, partition_line, partition_suffix, significant_wait};
use super::report::describe_note;
use super::say::say;
use super::{Arg, Lang, Rich, Word, broker_names, fill_template, format_clock, format_duration_us, format_list};
use crate::judge::{ClientImpactReport, ClientReport, ClientStats, ClientWait};
use crate::kafka::record::{TopicPartition, is_internal};
use crate::search::what_if::{BrokerFailure, FailureImpact, FailureMode, QuorumImpact, WhatIfRow};
use crate::sim::{EPOCH, Micros};

/// The label for the simulated time to which the "What if" table applies, such as "at 0:04.209".
pub fn table_time_label(lang: Lang, clock: &str) -> String {
    say(lang, "at %0", "%0 기준", &[Arg::Text(&clock)]).text()
}

/// The label for the brokers that fail in a table row: `rack a`, `broker-1`, `1, 2`.
pub fn failing_brokers_label(lang: Lang, row: &WhatIfRow) -> String {
    match (&row.rack, row.brokers.as_slice()) {
        (Some(rack), _) => format!("{} {rack}", Word::Rack.of(lang)),
        (None, [id]) => format!("broker-{id}"),
        (None, ids) => format_list(ids),
    }
}

/// The accessible name of the button that injects a row's failure into the run.
pub fn inject_failure_label(lang: Lang, row: &WhatIfRow) -> String {
    lang.pick("Make it happen: ", "실행하기: ").to_owned() + &failing_brokers_label(lang, row)
}

/// The label for the duration of a failure, or "permanent" if `lasts` is `None`.
pub fn failure_duration_label(lang: Lang, lasts: Option<Micros>) -> String {
    lasts.map_or_else(|| lang.pick("permanent", "영구").to_owned(), |lasts| format_duration_us(lang, lasts))
}

/// Says for how long the impact of a table row's failure was measured.
pub fn describe_measured_duration(lang: Lang, outcome: &FailureImpact) -> Rich {
    let args = [Arg::Text(&format_duration_us(lang, outcome.report.until - outcome.report.since))];
    if outcome.healed {
        say(
            lang,
            "Measured for %0. By then, every replica was in sync and no client was waiting.",
            "%0 동안 측정했습니다. 그때는 모든 복제본이 동기화되었고 기다리는 클라이언트도 없었습니다.",
            &args,
        )
    } else {
        say(
            lang,
            "Measured for %0. The cluster had not fully recovered by then.",
            "%0 동안 측정했습니다. 그때까지 완전히 복구되지는 않았습니다.",
            &args,
        )
    }
}

/// Says why a table row may show too little harm. Returns `None` if there is no such reason.
pub fn describe_loss_doubt(lang: Lang, outcome: &FailureImpact) -> Option<Rich> {
    let is_unwritten = |tally: &ClientStats| tally.longest_ack_wait.is_none();
    let mut unwritable = outcome.report.offline.iter().chain(&outcome.below_min_isr).chain(&outcome.long_unwritable);
    let coordinator_note = outcome.report.notes.iter().find(|note| note.is_about_coordinator());
    if let Some(line) = &outcome.refused {
        // The line of an imported topic lists all its partitions.
        let beginning = Vec::from_iter(line.command.split(' ').take(2)).join(" ");
        let (en, ko) = ("Not tested: Kafka refused the line %0 with %1.", "확인하지 못함: Kafka가 %0 줄을 거부했습니다(%1).");
        Some(say(lang, en, ko, &[Arg::Code(&beginning), Arg::Code(&line.error)]))
    } else if outcome.has_election_race {
        Some(say(
            lang,
            "Most controllers would lose their disks. Chance then decides whether the metadata, and with it every record, is lost.",
            "컨트롤러 과반이 디스크를 잃습니다. 그러면 메타데이터와 함께 모든 레코드가 유실될지는 우연에 달려 있습니다.",
            &[],
        ))
    } else if let Some(example) = outcome.untested.first() {
        Some(say(
            lang,
            "Not tested: %0 partition|s without records, such as %1, would have no in-sync replica elsewhere.",
            "확인하지 못함: %1 등 레코드가 없는 파티션 %0개는 다른 곳에 동기화된 복제본이 없습니다.",
            &[Arg::Text(&outcome.untested.len()), Arg::Code(example)],
        ))
    } else if outcome.report.maybe_lost > 0 {
        Some(say(
            lang,
            "It is not known whether some acknowledged records would survive.",
            "ack를 받은 레코드 중 일부는 남을지 알 수 없습니다.",
            &[],
        ))
    } else if let Some(partition) = outcome
        .timing_risk
        .as_ref()
        .filter(|of| outcome.report.lost_count() == 0 && (coordinator_note.is_none() || !is_internal(&of.topic)))
    {
        Some(say(
            lang,
            "No record was lost in this run. But with other timing, %0 may lose acknowledged records, for example if the wrong replica becomes its leader.",
            "이 실행에서는 유실된 레코드가 없습니다. 하지만 타이밍이 다르면 뒤처진 복제본이 리더가 되는 등의 이유로 %0에서 ack를 받은 레코드가 유실될 수 있습니다.",
            &[Arg::Code(partition)],
        ))
    } else if let Some(topic) = outcome.early_acks.as_ref().filter(|_| outcome.report.lost_count() == 0) {
        Some(say(
            lang,
            "No record was lost at this instant. But %0 is written with `acks=1`, so a failure just after an ack can lose one.",
            "이 시점에는 유실된 레코드가 없습니다. 하지만 %0에는 `acks=1`로 쓰므로, ack 직후에 장애가 나면 유실될 수 있습니다.",
            &[Arg::Code(topic)],
        ))
    } else if let Some(note) = coordinator_note {
        Some(describe_note(lang, note))
    } else if let Some(topic) = outcome.no_acks.as_ref().filter(|_| outcome.report.total(|tally| tally.missing_without_ack) == 0) {
        Some(say(
            lang,
            "%0 is written with `acks=0`, so a failure at another instant can make records go missing.",
            "%0에는 `acks=0`으로 쓰므로, 다른 시점에 장애가 나면 레코드가 사라질 수 있습니다.",
            &[Arg::Code(topic)],
        ))
    } else if let Some(partition) = &outcome.unpositioned {
        Some(say(
            lang,
            "Not tested: a consumer of %0 had no position yet, so it may pass over records that are not counted here.",
            "확인하지 못함: %0의 컨슈머에게 아직 읽을 위치가 없었으므로, 여기서 세지 않은 레코드를 건너뛸 수 있습니다.",
            &[Arg::Code(partition)],
        ))
    } else if let Some(idle) = unwritable.find(|partition| outcome.report.partition(partition).is_none_or(is_unwritten)) {
        let (en, ko) = ("Not tested: writes to %0, which has no traffic here.", "확인하지 못함: 여기서는 트래픽이 없는 %0에 쓰기.");
        Some(say(lang, en, ko, &[Arg::Code(idle)]))
    } else if let Some(partition) = outcome.long_unwritable.first() {
        Some(say(
            lang,
            "%0 would be offline or below its minimum ISR for much longer than any producer waited here. Other writes can wait longer.",
            "%0|은 여기서 프로듀서가 기다린 시간보다 훨씬 오래 오프라인이거나 최소 ISR에 못 미칩니다. 다른 쓰기는 더 오래 기다릴 수 있습니다.",
            &[Arg::Code(partition)],
        ))
    } else if let Some(partition) = &outcome.blocked_coordinator {
        Some(say(
            lang,
            "%0 would be below its minimum ISR. Its coordinator can store no commit during that time.",
            "%0|은 최소 ISR에 못 미치게 됩니다. 그동안 이 파티션의 코디네이터는 커밋을 저장할 수 없습니다.",
            &[Arg::Code(partition)],
        ))
    } else if let Some(client) = &outcome.metadata_risk {
        Some(say(
            lang,
            "The wait of %0 depends on chance: it can take minutes to find a new leader if it asks another failed broker for metadata.",
            "%0의 대기 시간은 우연에 달려 있습니다. 장애가 난 다른 브로커에 메타데이터를 요청하면 새 리더를 찾는 데 몇 분이 걸릴 수 있습니다.",
            &[Arg::Name(client)],
        ))
    } else {
        let (en, ko) =
            ("Not tested: the harm that may follow after the measurement.", "확인하지 못함: 측정이 끝난 뒤에 생길 수 있는 피해.");
        outcome.is_unfinished.then(|| say(lang, en, ko, &[]))
    }
}

/// The progress label for table rows: "3 of 10 measured".
pub fn rows_measured_label(lang: Lang, counted: usize, all: usize) -> String {
    say(lang, "%0 of %1 measured", "%1개 중 %0개 측정", &[Arg::Text(&counted), Arg::Text(&all)]).text()
}

/// Describes the traffic that the table assumes when no producer is sending continuously.
pub fn describe_assumed_traffic(lang: Lang, producers: &str, rate: u32) -> Rich {
    say(
        lang,
        "No producer is sending now, so the table assumes %1 records a second from %0, and the failure two seconds later. ▶ also starts that traffic.",
        "지금은 계속 보내는 프로듀서가 없어, %0에서 레코드를 초당 %1개 보내기 시작하고 2초 뒤에 장애가 난다고 가정했습니다. ▶를 누르면 이 트래픽도 시작됩니다.",
        &[Arg::Name(&producers), Arg::Text(&rate)],
    )
}

/// Says how the table treats brokers that are down before its failures begin. Returns `None` if there are none.
pub fn describe_stopped_brokers(lang: Lang, brokers: &[i32]) -> Option<Rich> {
    let (en, ko) = (
        "Already down: %0. Every row includes the effects of that. When a failure ends, these brokers start again too, which can do harm of its own.",
        "이미 중단된 브로커: %0. 모든 행에 그 영향이 포함됩니다. 장애가 끝나면 이 브로커도 다시 시작되며, 그 때문에 피해가 생길 수도 있습니다.",
    );
    (!brokers.is_empty()).then(|| say(lang, en, ko, &[Arg::Name(&broker_names(lang, brokers))]))
}

/// Says that the table does not run the transactions of these producers.
pub fn describe_untested_transactions(lang: Lang, producers: &str) -> Rich {
    say(
        lang,
        "Not tested: the transactions of %0. None is begun or committed here. The search for data loss runs them.",
        "확인하지 못함: %0의 트랜잭션. 여기서는 트랜잭션을 시작하거나 커밋하지 않습니다. 유실 탐색은 트랜잭션을 실행합니다.",
        &[Arg::Name(&producers)],
    )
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

/// The impact that the failure would have on a partition.
pub fn partition_impact(lang: Lang, report: &ClientImpactReport, partition: &TopicPartition) -> PartitionImpact {
    let nothing = ClientStats::default();
    partition_line(lang, report.partition(partition).unwrap_or(&nothing), report.offline.contains(partition))
}

/// The client that waited longest, if the wait is long enough to report.
fn longest(outcome: &FailureImpact, of: fn(&ClientStats) -> Option<&ClientWait>) -> Option<(&ClientReport, &ClientWait)> {
    let waits = outcome.report.top_level_clients().filter_map(|client| Some((client, significant_wait(of(&client.tally))?)));
    waits.max_by_key(|(_, wait)| wait.duration())
}

/// The caption that says how a table row's failure would affect the clients. Returns `None` if the failure has not been simulated yet.
pub fn what_if_caption(lang: Lang, failure: BrokerFailure, row: &WhatIfRow) -> Option<(Rich, Rich)> {
    let outcome = row.outcome.as_ref()?;
    let who = if row.rack.is_some() { failing_brokers_label(lang, row) } else { broker_names(lang, &row.brokers) };
    let fails = match failure.mode {
        FailureMode::Crash => lang.pick("If %0 crashed at %4", "%4에 %0|이 죽으면"),
        FailureMode::PowerLoss => lang.pick("If %0 lost power at %4", "%4에 %0의 전원이 꺼지면"),
        FailureMode::DiskLoss => lang.pick("If %0 had a disk failure at %4", "%4에 %0의 디스크가 유실되면"),
        FailureMode::CutOff => lang.pick("If %0 lost network access at %4", "%4에 %0의 네트워크가 끊기면"),
    };
    let (write, read) = (longest(outcome, |tally| tally.longest_ack_wait.as_ref()), longest(outcome, |tally| tally.unread.as_ref()));
    let is_used = outcome.report.partitions.iter().any(|(_, tally)| tally.acknowledged + tally.sent_without_ack + tally.read > 0);
    let missing = outcome.report.total(|tally| tally.missing_without_ack);
    let places = [write, read].map(|wait| wait.map(|(_, wait)| partition_suffix(wait)).unwrap_or_default());
    let lasts = [write, read].map(|wait| wait.map(|(_, wait)| format_duration_us(lang, wait.duration())).unwrap_or_default());
    let names = [write, read].map(|wait| wait.map(|(client, _)| client.name.to_string()).unwrap_or_default());
    let (lost, at) = (outcome.report.lost_count(), format_clock(outcome.report.since - EPOCH));
    let then = match (lost, write, read) {
        (1.., ..) => lang.pick(", %3 acknowledged record|s would be lost.", " ack를 받은 레코드 %3개가 유실됩니다."),
        (0, ..) if missing > 0 => {
            lang.pick(", %5 record|s sent with `acks=0` would go missing.", " `acks=0`으로 보낸 레코드 %5개가 사라집니다.")
        }
        (0, Some((_, wait)), _) if wait.is_ongoing => lang.pick(
            ", %1 would get no more acks%6: none came in %2.",
            " %1|은 더 이상 ack를 받지 못합니다%6. %2 동안 하나도 오지 않았습니다.",
        ),
        (0, Some(_), _) => lang.pick(", %1 would get no ack for up to %2.", " %1|은 최대 %2 동안 ack를 받지 못합니다."),
        (0, None, Some(_)) => lang.pick(", %1 would read nothing for %2%6.", " %1|은 %2 동안 아무것도 읽지 못합니다%6."),
        _ if is_used && !outcome.long_unwritable.is_empty() => {
            lang.pick(", a partition could not be written for more than a second.", " 1초 넘게 쓸 수 없는 파티션이 생깁니다.")
        }
        _ if is_used => lang.pick(", no client would wait more than a second.", " 1초 넘게 기다리는 클라이언트는 없습니다."),
        _ => lang.pick(
            ", no client would notice, because none is writing or reading.",
            " 쓰거나 읽는 클라이언트가 없어 아무도 영향을 받지 않습니다.",
        ),
    };
    let first = if write.is_some() { 0 } else { 1 };
    let args = [
        Arg::Name(&who),
        Arg::Name(&names[first]),
        Arg::Text(&lasts[first]),
        Arg::Text(&lost),
        Arg::Text(&at),
        Arg::Text(&missing),
        Arg::Text(&places[first]),
    ];
    let headline = fill_template(&format!("{fails}{then}"), &args);
    let mut because = Vec::new();
    match row.quorum {
        QuorumImpact::Kept => {}
        QuorumImpact::AssumedElsewhere => because.push(describe_controllers_elsewhere(lang)),
        QuorumImpact::MajorityLost => because.push(say(
            lang,
            "The remaining controllers would have no majority, so they could not elect leaders.",
            "남은 컨트롤러가 과반수에 못 미쳐 리더를 선출할 수 없습니다.",
            &[],
        )),
    }
    if lost + missing > 0 && write.is_some() {
        let args = [Arg::Name(&names[0]), Arg::Text(&lasts[0]), Arg::Text(&places[0])];
        because.push(match write.is_some_and(|(_, wait)| wait.is_ongoing) {
            true => say(lang, "%0 would get no more acks%2.", "%0|은 더 이상 ack를 받지 못합니다%2.", &args),
            false => say(lang, "%0 would get no ack for up to %1.", "%0|은 최대 %1 동안 ack를 받지 못합니다.", &args),
        });
    }
    if read.is_some() && (lost + missing > 0 || write.is_some()) {
        let args = [Arg::Name(&names[1]), Arg::Text(&lasts[1]), Arg::Text(&places[1])];
        because.push(say(lang, "%0 would read nothing for %1%2.", "%0|은 %1 동안 아무것도 읽지 못합니다%2.", &args));
    }
    if !outcome.report.offline.is_empty() {
        let args = [Arg::Code(&format_list(&outcome.report.offline))];
        because.push(say(lang, "%0 would be left without a leader.", "%0|은 리더가 없는 상태로 남습니다.", &args));
    }
    if let Some(doubt) = describe_loss_doubt(lang, outcome) {
        because.push(doubt);
    } else if lost == 0 && outcome.report.offline.is_empty() && outcome.report.total(|tally| tally.acknowledged) > 0 {
        because.push(say(lang, "No acknowledged record would be lost.", "ack를 받은 레코드는 유실되지 않습니다.", &[]));
    }
    if !outcome.healed && outcome.report.offline.is_empty() {
        let measured = format_duration_us(lang, outcome.report.until - outcome.report.since);
        because.push(say(
            lang,
            "The cluster would not fully recover within %0.",
            "%0 뒤에도 완전히 복구되지 않습니다.",
            &[Arg::Text(&measured)],
        ));
    }
    Some((headline, Rich::join_sentences(because)))
}

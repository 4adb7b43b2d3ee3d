//! The texts of "How likely is it?". They never claim more than was measured.

use super::say::say;
use super::search::format_thousands;
use super::{Arg, Lang, Rich, Word, format_clock};
use crate::search::counting::LossCount;
use crate::search::odds::{Disruption, FORKS_PER_INSTANT, OddsPlan};
use crate::sim::Micros;

/// The name of the event that every run simulates.
pub fn disruption_label(lang: Lang, event: &Disruption) -> String {
    match event {
        Disruption::RollingRestart => Word::RollingRestart.of(lang).to_owned(),
        Disruption::RackOutage(rack) => {
            say(lang, "The processes in rack %0 crash for two minutes", "랙 %0의 프로세스 2분간 강제 종료", &[Arg::Text(rack)]).text()
        }
    }
}

/// How many records the first producer sends.
pub fn send_rate_label(lang: Lang, rate: Option<u32>) -> String {
    match rate {
        None => lang.pick("the same as in this run", "현재 실행과 동일").to_owned(),
        Some(rate) => say(lang, "%0 record|s a second", "초당 레코드 %0개", &[Arg::Text(&rate)]).text(),
    }
}

/// Describes what all runs have in common: the disruption, its start time, the producers' traffic, and the faults that are left out.
pub fn describe_conditions(lang: Lang, plan: &OddsPlan, senders: &str, clock: &str) -> Rich {
    let start =
        say(lang, "%0, starting at %1.", "상황: %0. 시작 시각: %1.", &[Arg::Text(&disruption_label(lang, &plan.event)), Arg::Text(&clock)]);
    let traffic = match plan.rate {
        _ if senders.is_empty() => Rich::plain(Word::NobodySends.of(lang)),
        Some(rate) => {
            let (en, ko) = (
                "Traffic: %1 records a second from %0, with changing keys. No other topic is tested.",
                "트래픽: %0에서 여러 키를 번갈아 쓰며 레코드를 초당 %1개 보냅니다. 다른 토픽은 시험하지 않습니다.",
            );
            say(lang, en, ko, &[Arg::Name(&senders), Arg::Text(&rate)])
        }
        None => say(lang, "Traffic is the same as in this run.", "트래픽은 현재 실행과 같습니다.", &[]),
    };
    let (en, ko) = ("Not tried: power loss, lost disks and network faults.", "시험하지 않음: 전원 꺼짐, 디스크 유실, 네트워크 장애.");
    Rich::join_sentences([start, traffic, say(lang, en, ko, &[])])
}

/// How many of the runs have finished.
pub fn progress_label(lang: Lang, [runs, of]: [usize; 2]) -> String {
    let args = [Arg::Text(&format_thousands(runs as u64)), Arg::Text(&format_thousands(of as u64))];
    say(lang, "Progress: %0 of %1 runs finished", "진행 상황: %1번 중 %0번 완료", &args).text()
}

/// Formats a fraction between 0 and 1 as a percentage: `3.5%`.
fn percent(share: f64) -> String {
    let tenths = (share * 1_000.0).round() as u32;
    if tenths.is_multiple_of(10) { format!("{}%", tenths / 10) } else { format!("{}.{}%", tenths / 10, tenths % 10) }
}

/// The result's 95% Wilson score interval, which is also valid for few runs and for zero losses. A stalled run counts as one without a
/// loss for the lower bound, and as one with a loss for the upper bound.
pub fn confidence_interval_label(lang: Lang, count: &LossCount) -> String {
    const Z: f64 = 1.96;
    let (lost, runs) = (count.lost_at.len(), count.runs.max(1) as f64);
    let [low, high] = [(lost as f64, -Z), ((lost + count.stalled) as f64, Z)].map(|(lost, z)| {
        let spread = z * (lost * (runs - lost) / runs + Z * Z / 4.0).sqrt();
        percent((lost + Z * Z / 2.0 + spread) / (runs + Z * Z))
    });
    let args = [Arg::Text(&low), Arg::Text(&high), Arg::Text(&"95%")];
    say(lang, "%2 confidence interval: %0 to %1", "%2 신뢰 구간: %0~%1", &args).text()
}

/// The phrase that says whether runs lost a record. It is displayed after the run count `runs`, which selects singular or plural.
pub fn outcome_label(lang: Lang, loses: bool, runs: usize) -> &'static str {
    match (loses, runs) {
        (true, 1) => lang.pick("loses an acknowledged record", "ack를 받은 레코드 유실"),
        (true, _) => lang.pick("lose an acknowledged record", "ack를 받은 레코드 유실"),
        (false, 1) => lang.pick("loses nothing", "유실 없음"),
        (false, _) => lang.pick("lose nothing", "유실 없음"),
    }
}

/// Says how many of the finished runs lost a record, without generalizing to other runs.
pub fn describe_result(lang: Lang, count: &LossCount) -> String {
    if count.lost_at.is_empty() && count.stalled > 0 {
        return describe_stalled_runs(lang, count);
    }
    if !count.is_tested() {
        return lang.pick("Not tested: no record was acknowledged", "시험하지 못함: ack를 받은 레코드가 없음").to_owned();
    }
    let (lost, runs) = (count.lost_at.len(), count.runs);
    let args = [Arg::Text(&percent(lost as f64 / runs.max(1) as f64)), Arg::Text(&format_thousands(runs as u64))];
    let (en, ko) = match lost {
        0 => ("No loss in %1 run|s", "%1회 실행에서 유실 없음"),
        _ if count.stalled > 0 => ("At least %0 of %1 run|s lost a record", "실행 %1회 중 최소 %0에서 레코드 유실"),
        _ => ("%0 of %1 run|s lost a record", "실행 %1회 중 %0에서 레코드 유실"),
    };
    say(lang, en, ko, &args).text()
}

/// Says how many runs ended early without a loss.
pub fn describe_stalled_runs(lang: Lang, count: &LossCount) -> String {
    let (en, ko) = (
        "Not tested: %0 of %1 run|s stalled, because a node stayed down, a replica did not catch up, or the writes stopped",
        "시험하지 못함: 노드가 복구되지 않거나, 복제본이 따라잡지 못하거나, 쓰기가 끊겨 %1번 중 %0번의 실행이 멈춤",
    );
    say(lang, en, ko, &[Arg::Text(&count.stalled), Arg::Text(&count.runs)]).text()
}

/// Says which partitions of the written topics got no record. Returns `None` if all got some.
pub fn describe_unwritten_partitions(lang: Lang, count: &LossCount) -> Option<String> {
    let args = [Arg::Text(&count.unwritten.len()), Arg::Text(count.unwritten.first()?)];
    Some(
        say(
            lang,
            "Not tested: %0 partition|s that got no record, such as %1",
            "시험하지 못함: %1 등 레코드를 받지 않은 파티션 %0개",
            &args,
        )
        .text(),
    )
}

/// Says how many records were at risk in each run. Two results are comparable only if these numbers are similar.
pub fn describe_records_per_run(lang: Lang, count: &LossCount) -> String {
    let each = format_thousands(count.acknowledged.div_ceil(count.runs.max(1) as u64));
    say(lang, "about %0 record|s acknowledged per run", "실행당 ack를 받은 레코드 약 %0개", &[Arg::Text(&each)]).text()
}

/// The name given to one of the sampled runs when the user opens it.
pub fn run_name(lang: Lang, of: &Disruption, number: u64) -> String {
    format!("{} {}", disruption_label(lang, of), number + 1)
}

/// The title of the chart above the timeline.
pub fn chart_title(lang: Lang, setting: &str, runs: usize) -> String {
    let runs = format_thousands(runs as u64);
    let chart =
        say(lang, "runs that had lost a record by then (out of %0)", "그 시점까지 레코드가 유실된 실행 수(%0번 중)", &[Arg::Text(&runs)])
            .text();
    if setting.is_empty() { chart } else { format!("{setting}: {chart}") }
}

/// Names the point of no return: the instant from which every rerun lost the record. `at` is `None` while the search for it is running.
pub fn describe_point_of_no_return(lang: Lang, at: Option<Micros>) -> Rich {
    let Some(at) = at else {
        return Rich::plain(lang.pick("Looking for the point of no return…", "유실을 피할 수 없게 된 시점을 찾는 중…"));
    };
    let args = [Arg::Text(&format_clock(at)), Arg::Text(&FORKS_PER_INSTANT)];
    say(lang, "From %0 on, the record was lost in all %1 reruns.", "%0부터는 %1번을 다시 실행해도 매번 유실됐습니다.", &args)
}

/// The timeline label for the instant from which every rerun lost the record.
pub fn point_of_no_return_label(lang: Lang) -> String {
    say(lang, "From here on, %0 of %0 reruns lost it", "여기부터는 재실행 %0번 모두 유실", &[Arg::Text(&FORKS_PER_INSTANT)]).text()
}

/// The caption for the instant from which every rerun lost the record.
pub fn point_of_no_return_caption(lang: Lang) -> (Rich, Rich) {
    let headline =
        say(lang, "From this point on, the record is as good as lost.", "이 시점부터는 레코드 유실을 사실상 피할 수 없습니다.", &[]);
    let because = say(
        lang,
        "The run was repeated from here %0 times with slightly different timing. The record was lost every time.",
        "여기서부터 타이밍을 조금씩 바꿔 %0번 다시 실행했고, 매번 레코드가 유실됐습니다.",
        &[Arg::Text(&FORKS_PER_INSTANT)],
    );
    (headline, because)
}

/// Explains a run whose only loss is one by compaction.
pub fn describe_loss_in_compaction(lang: Lang) -> Rich {
    say(
        lang,
        "A replica that had missed a tombstone or an abort marker became the leader, so a deleted or aborted value came back.",
        "툼스톤이나 중단 마커를 놓친 복제본이 리더가 되어, 삭제되거나 중단된 값이 되살아났습니다.",
        &[],
    )
}

/// Says that the table does not run the transactions of these producers.
pub fn describe_untested_transactions(lang: Lang, producers: &str) -> Rich {
    say(
        lang,
        "Not tested: the transactions of %0. None is begun or committed here. The search for data loss runs them.",
        "%0의 트랜잭션은 시험하지 못했습니다. 여기서는 트랜잭션을 시작하거나 커밋하지 않습니다. 데이터 유실 탐색에서는 트랜잭션도 실행합니다.",
        &[Arg::Name(&producers)],
    )
}

//! The texts of the fault search "Can this lose my data?": its options, its progress and its results.

mod not_tested;

pub use not_tested::describe_not_tested;

use super::promise::{describe_evidence, describe_promise};
use super::report::describe_note;
use super::say::say;
use super::time::format_exact_duration;
use super::what_if::describe_controllers_elsewhere;
use super::{Arg, Lang, Rich, Word, describe_line_error, format_clock, format_duration_us, format_list};
use crate::judge::Note;
use crate::kafka::record::TopicPartition;
use crate::lab::review::RunReview;
use crate::language::command::Promise;
use crate::scenario::error::ScenarioError;
use crate::search::SearchError;
use crate::search::availability::{AckWaits, OUTAGE_DURATION, Situation};
use crate::search::evidence::{NotTestedReason, SearchOutcome};
use crate::search::fault::{FaultDuration, FaultKind, NodeClass};
use crate::search::report::{CaseTally, FirstFaultCase, SearchLevel, SearchReport};
use crate::search::rollout::Rollout;
use crate::search::schedule::{FaultStep, ReportedRun};
use crate::search::trials::RemedyResult;
use crate::sim::Micros;
use crate::world::World;

/// How many topics the rollout of a remedy lists by name.
const MAX_LISTED_TOPICS: usize = 10;

/// The label for a kind of fault, such as "slow link".
pub fn fault_kind_label(lang: Lang, kind: FaultKind) -> &'static str {
    match kind {
        FaultKind::Slow => lang.pick("slow link", "느린 링크"),
        FaultKind::Stop => lang.pick("planned restart", "계획된 재시작"),
        FaultKind::Pause => lang.pick("long pause", "긴 일시 정지"),
        FaultKind::CutOneWay => lang.pick("link cut one way", "한 방향 단절"),
        FaultKind::Cut => lang.pick("cut link", "링크 단절"),
        FaultKind::Isolate => lang.pick("cut off from all", "완전 고립"),
        FaultKind::Kill => lang.pick("crash", "프로세스 종료"),
        FaultKind::PowerLoss => lang.pick("power loss", "전원 꺼짐"),
        FaultKind::LoseDisk => lang.pick("lost disk", "디스크 유실"),
    }
}

/// The label for a class of nodes that can fail, such as "brokers".
pub fn node_class_label(lang: Lang, role: NodeClass) -> &'static str {
    match role {
        NodeClass::Brokers => lang.pick("brokers", "브로커"),
        NodeClass::Controllers => lang.pick("controllers", "컨트롤러"),
        NodeClass::Clients => lang.pick("clients", "클라이언트"),
    }
}

/// The entry in the "Not tried" list for nodes into which no faults were injected. `who` is the label of those nodes.
pub fn untried_faults_label(lang: Lang, who: &str) -> String {
    say(lang, "faults in %0", "%0 장애", &[Arg::Text(&who)]).text()
}

/// The entry in the "Not tried" list for writes to a topic.
pub fn untried_topic_label(lang: Lang, topic: &str) -> String {
    say(lang, "writes to %0", "%0에 쓰기", &[Arg::Text(&topic)]).text()
}

/// The entry in the "Not tried" list for a producer that is not running.
fn stopped_producer_label(lang: Lang, producer: &str) -> String {
    say(lang, "writes of %0, which is not running", "실행 중이 아닌 %0의 쓰기", &[Arg::Text(&producer)]).text()
}

/// The entry in the "Not tried" list that stands for `count` more topics, which are not listed by name.
pub fn more_untried_topics_label(lang: Lang, count: usize) -> String {
    say(lang, "writes to %0 more topic|s…", "다른 토픽 %0개에 쓰기…", &[Arg::Text(&count)]).text()
}

/// Says how long after a fault the search has repeated its traffic. Returns `None` if it has not.
pub fn describe_late_writes(lang: Lang, report: &SearchReport) -> Option<Rich> {
    let delays = report.evidence.late_writes.iter().map(|delay| format_duration_us(lang, *delay));
    let delays = Vec::from_iter(delays).join(lang.pick(" or ", " 또는 "));
    let (en, ko) = match report.evidence.has_streams {
        true => (
            "In further cases, they are sent again %0 after a fault, or up to one record per second follows a single fault.",
            "그 밖에 장애 %0 뒤에 한 번 더 보내거나, 장애 하나에 이어 레코드를 초당 최대 하나씩 보냅니다.",
        ),
        false => ("In further cases, they are sent again %0 after some faults.", "일부 장애에서는 %0 뒤에 한 번 더 보냅니다."),
    };
    let split = (report.question.promise == Promise::KeyOrder).then(|| {
        let (en, ko) = (
            "Without transactions, only the first record comes then, and all of them after three quarters of `delivery.timeout.ms`.",
            "트랜잭션이 없으면 그때는 첫 레코드만 보내고, `delivery.timeout.ms`의 4분의 3이 지난 뒤에 전체를 보냅니다.",
        );
        say(lang, en, ko, &[])
    });
    (!delays.is_empty()).then(|| Rich::join_sentences([say(lang, en, ko, &[Arg::Text(&delays)])].into_iter().chain(split)))
}

/// Says what the clients write in the random runs within the scope. Returns `None` if that is the search's usual traffic.
pub fn describe_random_traffic(lang: Lang, report: &SearchReport) -> Option<&'static str> {
    report.evidence.has_random_traffic.then(|| {
        lang.pick(
            "In random runs, the producers send streams and bursts of records before, during and after the faults.",
            "무작위 실행에서는 장애 전후와 도중에 레코드를 꾸준히 보내거나 몰아서 보냅니다.",
        )
    })
}

/// Describes what a producer sends while faults are injected.
pub fn describe_search_traffic(lang: Lang, producer: &str, partitions: &[TopicPartition]) -> Rich {
    let args = [Arg::Name(&producer), Arg::Code(&format_list(partitions))];
    say(lang, "During each run, %0 sends a few records to %1.", "실행마다 %0|이 %1에 레코드를 몇 개씩 보냅니다.", &args)
}

/// Formats a number with thousands separators: `43,219`.
pub fn format_thousands(number: u64) -> String {
    let digits = number.to_string();
    let groups = digits.as_bytes().rchunks(3).rev().map(|group| String::from_utf8_lossy(group));
    groups.collect::<Vec<_>>().join(",")
}

/// The label for the number of faults in one run, such as "No fault".
pub fn fault_count_label(lang: Lang, count: usize) -> String {
    match count {
        0 => lang.pick("No fault", "장애 없음").to_owned(),
        _ => say(lang, "%0 fault|s", "장애 %0번", &[Arg::Text(&count)]).text(),
    }
}

/// The label for a number of search cases.
pub fn case_count_label(lang: Lang, count: u64) -> String {
    let text = format_thousands(count);
    say(lang, "%0 case|s", "%0가지", &[Arg::Text(&text)]).text()
}

/// The label for a number of search cases, rounded down to millions if the number is large.
pub fn approximate_case_count_label(lang: Lang, count: u64) -> String {
    let millions = format_thousands(count / 1_000_000);
    let tens_of_thousands = format_thousands(count / 10_000);
    match count {
        ..1_000_000 => case_count_label(lang, count),
        _ => say(lang, "%0 million cases", "%1만 가지", &[Arg::Text(&millions), Arg::Text(&tens_of_thousands)]).text(),
    }
}

/// The label for a maximum duration, such as "up to 3 min".
pub fn max_duration_label(lang: Lang, lasts: Micros) -> String {
    const HOUR: Micros = 3_600_000_000;
    let text = if lasts < 2 * HOUR {
        format_duration_us(lang, lasts)
    } else {
        format_thousands((lasts / HOUR) as u64) + lang.pick(" h", "시간")
    };
    say(lang, "up to %0", "최대 %0", &[Arg::Text(&text)]).text()
}

/// Says how many cases were tried, and how many of them broke the promise. It does not say that the others kept it, because a run can
/// end without a verdict.
fn outcome(lang: Lang, promised: &Promise, tried: u64, broken: u64) -> String {
    let (tried, lost) = (case_count_label(lang, tried), format_thousands(broken));
    let (en, ko) = match (promised, broken) {
        (Promise::NothingLost, 0) => ("%0, no loss found", "%0, 발견된 유실 없음"),
        (Promise::NothingLost, _) => ("%0, %1 with a lost record", "%0 중 %1가지에서 레코드 유실"),
        (_, 0) => ("%0, no violation found", "%0, 발견된 위반 없음"),
        _ => ("%0, promise broken in %1", "%0 중 %1가지에서 조건 위반"),
    };
    say(lang, en, ko, &[Arg::Text(&tried), Arg::Text(&lost)]).text()
}

/// Describes the progress or result of one search level. A level covers all runs with a given number of faults.
pub fn describe_level(lang: Lang, promised: &Promise, level: &SearchLevel) -> String {
    let tried = level.tally.tried_count();
    if level.is_done || level.tally.broken > 0 {
        return outcome(lang, promised, tried, level.tally.broken);
    }
    let (tried, all) = (format_thousands(tried), case_count_label(lang, level.cases));
    say(lang, "%0 of %1", "%1 중 %0", &[Arg::Text(&tried), Arg::Text(&all)]).text()
}

/// The text that screen readers announce when a search level has finished.
pub fn describe_finished_level(lang: Lang, promised: &Promise, of: &SearchLevel) -> String {
    format!("{}: {}", fault_count_label(lang, of.faults), describe_level(lang, promised, of))
}

/// Describes the result of the runs with random faults so far.
pub fn describe_random_runs(lang: Lang, promised: &Promise, tally: &CaseTally) -> String {
    outcome(lang, promised, tally.run, tally.broken)
}

/// The label for the estimated remaining time, in whole seconds.
pub fn time_left_label(lang: Lang, left: Micros) -> String {
    say(lang, "About %0 left", "약 %0 남음", &[Arg::Text(&format_duration_us(lang, left.max(1_000_000) / 1_000_000 * 1_000_000))]).text()
}

/// Says when the search starts to inject faults, and which promise it checks.
pub fn describe_search_start(lang: Lang, promised: &Promise, clock: &str) -> Rich {
    let since = say(
        lang,
        "Faults are tried on a copy of this run, starting at %0.",
        "이 실행의 복사본에서 %0부터 장애를 시험합니다.",
        &[Arg::Text(&clock)],
    );
    match promised {
        Promise::NothingLost => since,
        _ => Rich::join_sentences([describe_promise(lang, promised).append(Rich::plain("?")), since]),
    }
}

/// Says that the violation happened in a copy of the run, not in the run on screen.
pub fn found_in_copy_note(lang: Lang, clock: &str) -> String {
    let (en, ko) = (
        "This happened in a copy of the run, starting at %0. Click Replay to see it in the picture.",
        "%0부터 복사본에서 일어난 일입니다. 그림에서 보려면 ‘다시 보기’를 누르세요.",
    );
    say(lang, en, ko, &[Arg::Text(&clock)]).text()
}

/// Says that the promise can be broken, and which faults are enough to break it.
pub fn describe_violation(lang: Lang, promised: &Promise, run: &ReportedRun) -> String {
    let yes = match promised {
        Promise::NothingLost => lang.pick("Yes.", "네, 잃을 수 있습니다."),
        _ => lang.pick("The promise can be broken.", "조건이 깨질 수 있습니다."),
    };
    let enough = match &run.kinds[..] {
        [_] if run.schedule.fails_a_rack() => lang.pick("The failure of one rack is enough.", "랙 하나의 장애로도 발생합니다.").to_owned(),
        [_] if run.schedule.has_recovery() => {
            lang.pick("The return of a node is enough.", "노드 하나가 돌아오기만 해도 발생합니다.").to_owned()
        }
        [] => lang.pick("It happens without any fault.", "장애가 없어도 발생합니다.").to_owned(),
        [FaultKind::Slow] => lang.pick("A slow link is enough.", "링크 하나만 느려져도 발생합니다.").to_owned(),
        [FaultKind::Stop] => lang.pick("A planned restart is enough.", "계획된 재시작 한 번으로도 발생합니다.").to_owned(),
        [FaultKind::Pause] => lang.pick("A long pause is enough.", "긴 일시 정지 한 번으로도 발생합니다.").to_owned(),
        [FaultKind::CutOneWay | FaultKind::Cut] => lang.pick("A cut link is enough.", "링크 하나만 끊겨도 발생합니다.").to_owned(),
        [FaultKind::Isolate] => lang.pick("Being cut off once is enough.", "한 번만 고립돼도 발생합니다.").to_owned(),
        [FaultKind::Kill] => lang.pick("A crash is enough.", "프로세스 하나만 죽어도 발생합니다.").to_owned(),
        [FaultKind::PowerLoss] => lang.pick("A power loss is enough.", "전원이 한 번만 꺼져도 발생합니다.").to_owned(),
        [FaultKind::LoseDisk] => lang.pick("A lost disk is enough.", "디스크 하나만 잃어도 발생합니다.").to_owned(),
        kinds => say(lang, "%0 faults are enough.", "장애 %0번이면 발생합니다.", &[Arg::Text(&kinds.len())]).text(),
    };
    format!("{yes} {enough}")
}

/// Describes the evidence that the promise is broken in the run that the search found.
pub fn describe_violation_evidence(lang: Lang, promised: &Promise, review: &RunReview, world: &World) -> Rich {
    let verdict = review.verdicts.iter().find(|verdict| verdict.promise == *promised);
    let proof = verdict.map(|verdict| describe_evidence(lang, verdict, |node| world.name(node))).unwrap_or_default();
    match promised {
        Promise::NothingLost => proof,
        _ => Rich::join_sentences([
            say(lang, "Broken: ", "위반한 조건: ", &[]).append(describe_promise(lang, promised)).append(Rich::plain(".")),
            proof,
        ]),
    }
}

/// The name for a run that the search found: "Found: " followed by the run's faults.
pub fn found_run_name(lang: Lang, steps: &[FaultStep]) -> String {
    let steps = format_list(steps.iter().map(|step| &step.line));
    let found = lang.pick("Found", "찾은 실행");
    if steps.is_empty() { found.to_owned() } else { format!("{found}: {steps}") }
}

/// Says that a running search has found no violation yet.
pub fn describe_no_violation_so_far(lang: Lang, promised: &Promise) -> &'static str {
    match promised {
        Promise::NothingLost => lang.pick("Nothing lost so far", "지금까지 유실 없음"),
        _ => lang.pick("No violation so far", "지금까지 위반 없음"),
    }
}

/// The headline of a search that has ended without a violation. It never claims that none exists, and it names the faults that destroy data
/// if the search left them out.
pub fn describe_no_violation(lang: Lang, report: &SearchReport) -> String {
    if let SearchOutcome::NotTested(reason) = report.outcome() {
        return format!("{}: {}", lang.pick("Not tested", "시험되지 않음"), describe_not_tested(lang, &reason));
    }
    let found = match report.question.promise {
        Promise::NothingLost => lang.pick("No loss found", "유실이 발견되지 않음"),
        _ => lang.pick("No violation found", "위반이 발견되지 않음"),
    };
    let left_out = match report.untried_destructive_kinds()[..] {
        [] => "",
        [FaultKind::PowerLoss] => {
            lang.pick(", but power loss, which destroys data, was not tried", ". 단, 데이터를 파괴하는 전원 꺼짐은 시험하지 않음")
        }
        [_] => lang.pick(", but lost disks, which destroy data, were not tried", ". 단, 데이터를 파괴하는 디스크 유실은 시험하지 않음"),
        _ => lang.pick(
            ", but power loss and lost disks, which destroy data, were not tried",
            ". 단, 데이터를 파괴하는 전원 꺼짐과 디스크 유실은 시험하지 않음",
        ),
    };
    let warning = timing_warning(lang, report.depends_on_timing(), report.evidence.longest_wait);
    let long_timeout = report.left_out.has_long_timeout.then(|| {
        lang.pick("The runs do not wait for timeouts of more than 30 minutes", "30분이 넘는 타임아웃은 만료될 때까지 기다리지 않음")
            .to_owned()
    });
    let spared_controllers =
        report.left_out.has_controllers_without_rack.then(|| describe_controllers_elsewhere(lang).text().trim_end_matches('.').to_owned());
    let unwritten = Some(&report.left_out.partitions).filter(|partitions| !partitions.is_empty()).map(|partitions| {
        let args = [Arg::Name(&first_few(partitions))];
        say(lang, "Some partitions differ from all that were written to: %0", "쓰기를 시험한 파티션과 조건이 다른 파티션이 있음: %0", &args)
            .text()
    });
    warning
        .into_iter()
        .chain(long_timeout)
        .chain(spared_controllers)
        .chain(unwritten)
        .fold(format!("{found}{left_out}"), |text, warning| format!("{text}. {warning}"))
}

/// Says how other timing could break a promise that a search has kept. `longest_wait` is 0 unless the promise is about a time.
fn timing_warning(lang: Lang, has_early_acks: bool, longest_wait: Micros) -> Option<String> {
    let (en, ko) = (
        "The longest wait was %0; with other timing or in another search, it can be longer",
        "가장 긴 대기 시간은 %0이며, 타이밍이 다르거나 다시 탐색하면 더 길어질 수 있음",
    );
    let wait = (longest_wait > 0).then(|| say(lang, en, ko, &[Arg::Text(&format_duration_us(lang, longest_wait))]).text());
    has_early_acks.then(|| early_acks_warning(lang).to_owned()).into_iter().chain(wait).reduce(|first, second| format!("{first}. {second}"))
}

/// Warns that finding no loss with acks=1 says little.
pub fn early_acks_warning(lang: Lang) -> &'static str {
    lang.pick(
        "With acks=1, records are acknowledged before they are replicated, so other timing can lose them",
        "acks=1은 복제 전에 ack를 보내므로 타이밍이 다르면 유실될 수 있음",
    )
}

/// Lists at most three names.
fn first_few(names: &[String]) -> String {
    format_list(names.iter().take(3).map(String::as_str).chain((names.len() > 3).then_some("…")))
}

/// Says what the result of a search rests on: its records, their partitions, and the faults that struck.
pub fn describe_search_evidence(lang: Lang, report: &SearchReport) -> String {
    let evidence = &report.evidence;
    let (written, struck, all) = (first_few(&evidence.written), evidence.struck.len(), report.faults.len());
    let args = [Arg::Text(&evidence.acknowledged), Arg::Text(&written), Arg::Text(&evidence.read), Arg::Text(&struck), Arg::Text(&all)];
    let records = match evidence.acknowledged {
        0 => say(lang, "Without a fault: no record acknowledged, %2 read.", "장애가 없을 때: ack를 받은 레코드 없음, 읽기 %2번.", &args),
        _ => say(
            lang,
            "Without a fault: %0 record|s acknowledged in %1, %2 read.",
            "장애가 없을 때: %1에서 레코드 %0개가 ack를 받음, 읽기 %2번.",
            &args,
        ),
    };
    let struck = say(lang, "%3 of %4 fault|s struck.", "장애 %4가지 중 %3가지가 발생했습니다.", &args);
    let (en, ko) = (
        "%0 run|s gave no verdict, for example because a fault prevented all writes.",
        "실행 %0번은 장애로 쓰기가 모두 막히는 등의 이유로 판정할 수 없었습니다.",
    );
    let open = (evidence.open_runs > 0).then(|| say(lang, en, ko, &[Arg::Text(&evidence.open_runs)]));
    // Without a violation, the headline names the refusal.
    let refused = evidence.refused.clone().filter(|_| report.found.is_some());
    let refused = refused.map(|line| Rich::plain(&(describe_not_tested(lang, &NotTestedReason::Refused(line)) + ".")));
    let (en, ko) = (
        "The promise was already broken before the search began, so the explanation may be about that earlier harm.",
        "탐색을 시작하기 전에 이미 조건이 깨졌으므로, 설명이 그때의 피해에 관한 것일 수 있습니다.",
    );
    let earlier = (evidence.is_already_broken && report.found.is_some()).then(|| say(lang, en, ko, &[]));
    let ignored = (!evidence.unsimulated.is_empty()).then(|| describe_note(lang, &Note::NotSimulated(evidence.unsimulated.clone())));
    Rich::join_sentences(refused.into_iter().chain(earlier).chain([records, struck]).chain(open).chain(ignored)).text()
}

/// The entries in the "Not tried" list that no option of the search adds.
pub fn untried_case_labels(lang: Lang, report: &SearchReport) -> Vec<String> {
    let left_out = &report.left_out;
    let mut labels = Vec::from_iter(left_out.stopped_producers.iter().map(|producer| stopped_producer_label(lang, producer)));
    labels.extend((left_out.brokers > 0).then(|| untried_brokers_label(lang, left_out.brokers)));
    let partial_losses = lang.pick(
        "other parts of the unflushed records that a power loss can keep",
        "전원이 꺼질 때 플러시되지 않은 레코드의 다른 일부가 남는 경우",
    );
    labels.extend(report.tried_kinds().contains(&FaultKind::PowerLoss).then(|| partial_losses.to_owned()));
    let lead_times = lang.pick(
        "other intervals between a fault and a change that the scenario has scheduled",
        "장애와 시나리오에 예정된 변경 사이의 다른 시간 간격",
    );
    labels.extend(left_out.has_sampled_lead_times.then(|| lead_times.to_owned()));
    if let Promise::WriteWithin(_) = report.question.promise {
        let longer_waits = lang.pick(
            "a fault during the periodic metadata refresh, or in a transaction that stays open for more writes, where the wait can be much longer",
            "주기적인 메타데이터 갱신 중이나, 추가 쓰기를 위해 열어 둔 트랜잭션 중의 장애(대기 시간이 훨씬 길어질 수 있음)",
        );
        labels.push(longer_waits.to_owned());
    }
    labels
}

/// The entry in the "Not tried" list for brokers that did not fail because they add nothing new.
fn untried_brokers_label(lang: Lang, count: usize) -> String {
    let (en, ko) = (
        "faults in %0 other broker|s, whose partitions are empty or placed like those that were examined",
        "다른 브로커 %0대의 장애(파티션이 비어 있거나 시험한 파티션과 배치가 같음)",
    );
    say(lang, en, ko, &[Arg::Text(&count)]).text()
}

/// Says how long a fault lasts: "for 15 s" or "for good".
pub fn fault_duration_label(lang: Lang, lasts: FaultDuration) -> String {
    match lasts.finite() {
        Some(lasts) => say(lang, "for %0", "%0 동안", &[Arg::Text(&format_exact_duration(lang, lasts))]).text(),
        None => lang.pick("for good", "영구").to_owned(),
    }
}

/// Lists faults with their durations: "cut 1 2 for 50 s, kill 1 for good".
pub fn describe_fault_steps(lang: Lang, steps: &[FaultStep]) -> String {
    format_list(steps.iter().map(|step| format!("{} {}", step.line, fault_duration_label(lang, step.lasts))))
}

/// Introduces a variant of the found run with milder faults.
pub fn describe_milder_form(lang: Lang, milder: &ReportedRun) -> String {
    let (en, ko) = ("A milder form of this run breaks it too: %0.", "더 가벼운 장애로 바꿔도 발생합니다: %0.");
    say(lang, en, ko, &[Arg::Text(&describe_fault_steps(lang, &milder.steps))]).text()
}

/// Says that a violation was found, and that the search continues to look for milder faults that also cause one.
pub fn describe_interim_violation(lang: Lang, promised: &Promise) -> &'static str {
    match promised {
        Promise::NothingLost => {
            lang.pick("A record can be lost. Looking for the mildest case", "유실될 수 있음. 가장 가벼운 경우를 찾는 중")
        }
        _ => lang.pick("The promise can be broken. Looking for the mildest case", "조건이 깨질 수 있음. 가장 가벼운 경우를 찾는 중"),
    }
}

/// Describes what a remedy does to the found run, and then the result of repeating the search with it.
pub fn describe_remedy_result(lang: Lang, tried: &RemedyResult) -> String {
    if let Some(seed) = tried.breaking_seed {
        let (en, ko) = (
            "Helps only by chance: with seed=%0 in the cluster line, the promise can still be broken.",
            "우연히 도움이 될 뿐입니다. cluster 줄에 seed=%0 설정을 넣으면 여전히 조건이 깨질 수 있습니다.",
        );
        return say(lang, en, ko, &[Arg::Text(&seed)]).text();
    }
    let replay = match tried.replay {
        _ if tried.only_refuses_writes => {
            lang.pick("Does not help: it makes the writes of this run fail.", "도움이 되지 않습니다. 이 실행의 쓰기를 실패시킬 뿐입니다.")
        }
        // Any setting changes the timing, so one run shows no benefit unless the new search confirms it.
        SearchOutcome::Kept => match tried.search {
            Some(SearchOutcome::Kept) => lang.pick("Saves this run.", "이 실행은 막습니다."),
            Some(SearchOutcome::Broken) if tried.faults > tried.faults_without => {
                lang.pick("Saves this run, but is not enough.", "이 실행은 막지만 충분하지 않습니다.")
            }
            Some(SearchOutcome::Broken) => lang
                .pick("Is not enough, and may save this run only by chance.", "충분하지 않으며, 이 실행을 막은 것도 우연일 수 있습니다."),
            _ => lang.pick("Saves this run, possibly by chance.", "이 실행은 막지만 우연일 수 있습니다."),
        },
        SearchOutcome::Broken => lang.pick("Does not save this run.", "이 실행을 막지 못합니다."),
        SearchOutcome::NotTested(_) => lang.pick(
            "With it, this run does not break the promise, but does not test it either.",
            "이 실행에서 조건이 깨지지는 않지만 시험되지도 않습니다.",
        ),
    };
    let (cases, faults) = (case_count_label(lang, tried.cases), fault_count_label(lang, tried.faults).to_lowercase());
    let reason = if let Some(SearchOutcome::NotTested(reason)) = &tried.search { describe_not_tested(lang, reason) } else { String::new() };
    let (en, ko) = match (&tried.search, tried.faults) {
        (None, 0) => ("The new search has not finished.", "재탐색이 끝나지 않았습니다."),
        (None, _) => {
            ("The new search found nothing with %1, and has not finished.", "재탐색은 %1까지 발견된 것이 없고, 아직 끝나지 않았습니다.")
        }
        (Some(SearchOutcome::Broken), 0) => {
            ("A new search breaks the promise without a fault.", "재탐색에서는 장애 없이도 조건이 깨집니다.")
        }
        (Some(SearchOutcome::Kept), _) if tried.replay == SearchOutcome::Broken => (
            "A new search does not find that run again, so it is no all-clear.",
            "재탐색은 그 실행을 다시 찾지 못하므로, 안전하다는 뜻이 아닙니다.",
        ),
        (Some(SearchOutcome::Kept), 0) => ("A new search finds nothing in %0.", "재탐색에서 발견된 것이 없습니다(%0)."),
        (Some(SearchOutcome::Kept), _) => ("A new search finds nothing with up to %1 (%0).", "재탐색에서 %1까지 발견된 것이 없습니다(%0)."),
        (Some(SearchOutcome::Broken), _) => ("A new search breaks the promise with %1.", "재탐색에서는 %1에 조건이 깨집니다."),
        (Some(SearchOutcome::NotTested(_)), _) => ("A new search tests nothing: %2.", "재탐색으로는 시험되지 않습니다: %2."),
    };
    let longest_wait =
        if tried.search == Some(SearchOutcome::Kept) && tried.replay != SearchOutcome::Broken { tried.longest_wait } else { 0 };
    let warning = timing_warning(lang, tried.depends_on_timing, longest_wait).map(|warning| format!(" {warning}.")).unwrap_or_default();
    let milder = match tried.leaves_out_milder_form && tried.search == Some(SearchOutcome::Kept) {
        true => lang.pick(" The faults of the milder form were not searched.", " 더 가벼운 장애는 재탐색에 포함되지 않았습니다."),
        false => "",
    };
    format!("{replay} {}{milder}{warning}", say(lang, en, ko, &[Arg::Text(&cases), Arg::Text(&faults), Arg::Text(&reason)]).text())
}

/// Says what a remedy costs: the situations in which a steady stream of writes waited longer for an ack with the remedy than without.
pub fn describe_remedy_cost(lang: Lang, tried: &RemedyResult) -> String {
    let outage = format_duration_us(lang, OUTAGE_DURATION);
    let longer = |waits: &AckWaits| {
        let (en, ko) = match waits.situation {
            Situation::NoFault => ("%0 instead of %1 without a fault", "장애가 없을 때 %1 대신 %0"),
            Situation::FollowerDown => ("%0 instead of %1 if a follower is down for %2", "팔로워가 %2 동안 죽으면 %1 대신 %0"),
            Situation::LeaderDown => ("%0 instead of %1 if the leader is down for %2", "리더가 %2 동안 죽으면 %1 대신 %0"),
            Situation::FoundFaults => ("%0 instead of %1 with the faults of this run", "이 실행의 장애에서 %1 대신 %0"),
        };
        let [with, without] = [waits.with, waits.without].map(|wait| format_exact_duration(lang, wait));
        let with = if waits.is_ongoing {
            say(lang, "the end of the run (%0)", "실행이 끝날 때까지(%0)", &[Arg::Text(&with)]).text()
        } else {
            with
        };
        say(lang, en, ko, &[Arg::Text(&with), Arg::Text(&without), Arg::Text(&outage)]).text()
    };
    let longer: Vec<String> = tried.waits.iter().filter(|waits| waits.is_longer()).map(longer).collect();
    let (en, ko) = match longer.len() {
        0 if tried.waits.is_empty() => ("Cost: not measured.", "대가: 측정하지 못했습니다."),
        0 => (
            "Cost: the longest wait of a write did not grow in the %1 situation|s measured.",
            "대가: 측정한 %1가지 상황에서 가장 긴 쓰기 대기 시간이 늘지 않았습니다.",
        ),
        _ => ("Cost: a producer gets no ack for up to %0.", "대가: ack를 받지 못하는 최대 시간이 %0."),
    };
    let waits = say(lang, en, ko, &[Arg::Text(&longer.join("; ")), Arg::Text(&tried.waits.len())]);
    let (en, ko) = (
        "With the traffic of this search and one more record per second, a producer gives up on up to %0 more record|s.",
        "이 탐색의 트래픽에 더해 1초에 레코드를 하나씩 보내면, 프로듀서가 포기하는 레코드가 최대 %0개 늘어납니다.",
    );
    let failed = tried.waits.iter().map(|waits| waits.more_failed).max().filter(|count| *count > 0);
    let failed = failed.map(|count| say(lang, en, ko, &[Arg::Text(&count)]));
    let unmeasured = say(lang, "Some producers or partitions were not measured.", "일부 프로듀서나 파티션은 측정하지 않았습니다.", &[]);
    let duplicated = tried.waits.iter().map(|waits| waits.more_duplicated).max().filter(|count| *count > 0).map(|count| {
        say(lang, "Retries store up to %0 more duplicate|s.", "재시도로 저장되는 중복 레코드가 최대 %0개 늘어납니다.", &[Arg::Text(&count)])
    });
    let backlog = tried.causes_backlog.then(|| {
        let (en, ko) = (
            "Over time, the waits become longer still, because a producer no longer keeps up with its `rate`.",
            "프로듀서가 `rate`를 따라가지 못해, 시간이 지날수록 대기 시간은 더 길어집니다.",
        );
        say(lang, en, ko, &[])
    });
    let sentences = [Some(waits), backlog, failed, duplicated, tried.has_unmeasured_writes.then_some(unmeasured)];
    Rich::join_sentences(sentences.into_iter().flatten()).text()
}

/// For a remedy that helps or may still turn out to, names the clients and topics that also have to change. Returns `None` if there are none.
pub fn describe_remedy_rollout(lang: Lang, tried: &RemedyResult) -> Option<String> {
    let Rollout {
        changes_all_clients,
        configured_topics,
        reassigned_topics,
        starts_brokers_earlier,
        has_racks,
        spared_topics,
        needs_newer_format,
    } = &tried.rollout;
    let list = |topics: &[String]| match topics.len() {
        ..=MAX_LISTED_TOPICS => format_list(topics),
        count => say(lang, "%0 topics (%1)", "토픽 %0개(%1)", &[Arg::Text(&count), Arg::Text(&first_few(topics))]).text(),
    };
    let of_topics = |topics: &[String], en, ko| (!topics.is_empty()).then(|| say(lang, en, ko, &[Arg::Text(&list(topics))]));
    let steps = [
        needs_newer_format.then(|| {
            let (en, ko) = (
                "First upgrade any message format before 0.11, because Kafka refuses idempotent writes to it.",
                "0.11 이전 메시지 형식에는 멱등 쓰기가 거부되므로 먼저 형식을 업그레이드하세요.",
            );
            say(lang, en, ko, &[])
        }),
        changes_all_clients.then(|| say(lang, "Change both producers and consumers.", "프로듀서와 컨슈머를 모두 바꾸세요.", &[])),
        of_topics(configured_topics, "Change the configuration of %0 too.", "%0의 설정도 바꾸세요."),
        of_topics(
            reassigned_topics,
            "A running cluster needs a reassignment of %0.",
            "실행 중인 클러스터에서는 %0의 파티션 재할당이 필요합니다.",
        ),
        starts_brokers_earlier.then(|| {
            let (en, ko) = (
                "In the scenario, start the brokers of %0 lines with the cluster.",
                "시나리오에서는 %0 줄의 브로커를 클러스터와 함께 시작하세요.",
            );
            say(lang, en, ko, &[Arg::Code(&"broker")])
        }),
        tried.setting.starts_with("share.auto.offset.reset").then(|| {
            let (en, ko) = ("Set it for the group, not for its members: %0.", "멤버가 아니라 그룹에 설정하세요: %0.");
            say(lang, en, ko, &[Arg::Code(&format!("config group=NAME {}", tried.setting))])
        }),
        (*has_racks && !reassigned_topics.is_empty()).then(|| {
            let (en, ko) = (
                "Put each new replica in the rack that has the fewest replicas of that partition.",
                "새 복제본은 그 파티션의 복제본이 가장 적은 랙에 두세요.",
            );
            say(lang, en, ko, &[])
        }),
        tried.setting.contains("broker.session.timeout.ms").then(|| {
            let (en, ko) = (
                "Change both settings on the brokers first, and then the session timeout on the controllers too. Since Kafka 4.0.1, a heartbeat fails if its response takes longer than the interval.",
                "먼저 브로커에서 두 설정을 모두 바꾸고, 그다음 컨트롤러에서도 세션 타임아웃을 바꾸세요. Kafka 4.0.1부터는 응답이 그 간격보다 오래 걸리면 하트비트가 실패합니다.",
            );
            say(lang, en, ko, &[])
        }),
        tried.setting.contains("zookeeper.session.timeout.ms").then(|| {
            let (en, ko) = (
                "This was measured with ZooKeeper's tickTime=500. With its default, a session can take 2.5 s longer to expire.",
                "ZooKeeper의 tickTime=500으로 측정했습니다. 기본값이면 세션 만료가 2.5초 더 걸릴 수 있습니다.",
            );
            say(lang, en, ko, &[])
        }),
        of_topics(
            spared_topics,
            "Keep the old minimum ISR where there are too few replicas: %0.",
            "복제본이 부족한 %0의 최소 ISR은 그대로 두세요.",
        ),
    ];
    let may_help = tried.helps().unwrap_or(tried.replay != SearchOutcome::Broken);
    Some(Rich::join_sentences(steps.into_iter().flatten()).text()).filter(|text| !text.is_empty() && may_help)
}

/// Warns that the verdict doesn't cover writes to these topics.
pub fn untested_topics_warning(lang: Lang, topics: &[String]) -> Rich {
    let names = first_few(topics);
    say(lang, "Writes to %0 were not tried.", "%0에 쓰는 경우는 시험하지 않았습니다.", &[Arg::Code(&names)])
}

/// The accessible name of a cell in the grid of cases. It gives the fault, its time and the result.
pub fn case_aria_label(lang: Lang, promised: &Promise, fault: &str, of: &FirstFaultCase) -> String {
    let outcome = match of.tally {
        Some(tally) => outcome(lang, promised, tally.tried_count(), tally.broken),
        None => Word::NotYetTried.of(lang).to_owned(),
    };
    let args = [Arg::Code(&fault), Arg::Text(&format_clock(of.at)), Arg::Text(&outcome)];
    say(lang, "%0 at %1: %2", "%0 (%1): %2", &args).text()
}

/// Says how many cases the verdict is based on.
pub fn describe_cases_tried(lang: Lang, tried: u64) -> String {
    let tried = case_count_label(lang, tried);
    say(lang, "Tried the %0 below.", "아래 %0 경우를 시험했습니다.", &[Arg::Text(&tried)]).text()
}

/// Lists the kinds of faults that were tried, and how long they lasted.
pub fn describe_tried_faults(lang: Lang, kinds: &[FaultKind], lasts: &[FaultDuration]) -> String {
    let kinds = format_list(kinds.iter().map(|of| fault_kind_label(lang, *of)));
    say(lang, "%0; each %1", "%0(각각 %1)", &[Arg::Text(&kinds), Arg::Text(&describe_durations(lang, lasts))]).text()
}

/// Lists how long the faults of a search last: "for 1 s, for 15 s, for good".
pub fn describe_durations(lang: Lang, lasts: &[FaultDuration]) -> String {
    format_list(lasts.iter().map(|lasts| fault_duration_label(lang, *lasts)))
}

/// The label for the maximum number of faults per run: "up to 2 per run".
pub fn max_faults_label(lang: Lang, count: usize) -> String {
    let args = [Arg::Text(&count)];
    if count == 0 { fault_count_label(lang, 0) } else { say(lang, "up to %0 per run", "실행당 최대 %0번", &args).text() }
}

/// Says at how many points in time faults were tried, and gives the first and the last time.
pub fn describe_fault_times(lang: Lang, count: usize, [first, last]: [&str; 2]) -> String {
    let args = [Arg::Text(&count), Arg::Text(&first), Arg::Text(&last)];
    say(lang, "at %0 point|s in time, from %1 to %2", "%1부터 %2까지 %0개 시점", &args).text()
}

/// Explains why the search can't start.
pub fn describe_search_error(lang: Lang, wrong: &SearchError) -> Rich {
    match wrong {
        SearchError::Scenario(ScenarioError { line, cause: why }) => {
            say(lang, "Line %0 of this run: ", "이 실행의 %0번째 줄: ", &[Arg::Text(line)]).append(describe_line_error(lang, why))
        }
        SearchError::Meanwhile(line, why) => say(lang, "%0: ", "%0: ", &[Arg::Code(line)]).append(describe_line_error(lang, why)),
        SearchError::Nodes(why) => Rich::plain(why),
        SearchError::NotTested(why) => say(lang, "Not tested: %0.", "시험되지 않음: %0.", &[Arg::Text(&describe_not_tested(lang, why))]),
        SearchError::Promise(_, why) => describe_line_error(lang, why),
    }
}

//! The texts of the fault search "Can this lose my data?": its options, its answer and its remedies.

use super::promise::{describe_evidence, describe_promise};
use super::say::say;
use super::time::format_exact_duration;
use super::{Arg, Lang, Rich, describe_line_error, format_duration_us, format_list};
use crate::lab::review::RunReview;
use crate::language::command::{Command, Promise};
use crate::scenario::error::ScenarioError;
use crate::scene::names::node_name;
use crate::search::SearchError;
use crate::search::evidence::{NotTestedReason, SearchOutcome};
use crate::search::fault::{FaultDuration, FaultKind, NodeClass};
use crate::search::remedy::Fix;
use crate::search::report::SearchReport;
use crate::search::risks::{Risk, RiskKind};
use crate::search::schedule::{FaultStep, ReportedRun};
use crate::search::trials::RemedyResult;
use crate::sim::{MILLISECOND, Micros};
use crate::world::World;

/// A longer name of a remedy does not fit on its button.
const MAX_BUTTON_LABEL_BYTES: usize = 26;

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

/// Formats a number with thousands separators: `43,219`.
pub fn format_thousands(number: u64) -> String {
    let digits = number.to_string();
    let groups = digits.as_bytes().rchunks(3).rev().map(|group| String::from_utf8_lossy(group));
    groups.collect::<Vec<_>>().join(",")
}

/// The label for the estimated remaining time, in whole seconds.
pub fn time_left_label(lang: Lang, left: Micros) -> String {
    say(lang, "About %0 left", "약 %0 남음", &[Arg::Text(&format_duration_us(lang, left.max(1_000_000) / 1_000_000 * 1_000_000))]).text()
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
        kinds => say(lang, "%0 faults are enough.", "장애가 %0개 겹치면 발생합니다.", &[Arg::Text(&kinds.len())]).text(),
    };
    format!("{yes} {enough}")
}

/// Describes the evidence that the promise is broken in the run that the search found.
pub fn describe_violation_evidence(lang: Lang, promised: &Promise, review: &RunReview, world: &World) -> Rich {
    let verdict = review.verdicts.iter().find(|verdict| verdict.promise == *promised);
    let proof = verdict.map(|verdict| describe_evidence(lang, verdict, |node| node_name(world, node))).unwrap_or_default();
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

/// Lists at most three names.
pub(super) fn first_few(names: &[impl ToString]) -> String {
    format_list(names.iter().take(3).map(ToString::to_string).chain((names.len() > 3).then(|| "…".to_owned())))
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

/// Explains why the search can't start.
pub fn describe_search_error(lang: Lang, wrong: &SearchError) -> Rich {
    match wrong {
        SearchError::Scenario(ScenarioError { line, cause: why }) => {
            say(lang, "Line %0 of this run: ", "이 실행의 %0번째 줄: ", &[Arg::Text(line)]).append(describe_line_error(lang, why))
        }
        SearchError::Meanwhile(line, why) => say(lang, "%0: ", "%0: ", &[Arg::Code(line)]).append(describe_line_error(lang, why)),
        SearchError::Nodes(why) => Rich::plain(why),
        SearchError::NotTested(why) => say(lang, "Not tested: %0.", "시험하지 못함: %0.", &[Arg::Text(&describe_not_tested(lang, why))]),
        SearchError::Promise(_, why) => describe_line_error(lang, why),
    }
}

/// The label for the largest number of faults in one run.
pub fn fault_count_label(lang: Lang, count: usize) -> String {
    say(lang, "%0 fault|s", "장애 %0개", &[Arg::Text(&count)]).text()
}

/// Says why a search has not tested its promise. The text continues "Not tested:".
pub fn describe_not_tested(lang: Lang, reason: &NotTestedReason) -> String {
    let (en, ko) = match reason {
        NotTestedReason::Refused(line) => {
            let args = [Arg::Text(&line.command), Arg::Text(&line.error)];
            return say(lang, "Kafka refused “%0” with %1", "Kafka가 ‘%0’ 명령을 거부함(%1)", &args).text();
        }
        NotTestedReason::NothingWritten => {
            ("even without a fault, no record was acknowledged in any topic", "장애가 없어도 어느 토픽에서도 ack를 받은 레코드가 없음")
        }
        NotTestedReason::NothingToCheck => {
            ("nothing that the promise is about happened in any run", "어느 실행에서도 이 조건으로 확인할 일이 없었음")
        }
        NotTestedReason::NoFaultStruck => ("no fault could be injected", "일으킬 수 있는 장애가 없음"),
        NotTestedReason::Unfinished => ("the search was stopped before its last run", "탐색이 끝나기 전에 멈춤"),
        NotTestedReason::OtherShards => ("these results cover only a part of the search", "이 결과는 탐색의 일부만 포함함"),
        NotTestedReason::Unhealthy => (
            "a rolling restart waits until all nodes run and all replicas are in sync",
            "롤링 재시작은 모든 노드가 실행 중이고 모든 복제본이 동기화돼야 시작됨",
        ),
    };
    lang.pick(en, ko).to_owned()
}

/// Says how many runs have kept the promise.
fn describe_kept_runs(lang: Lang, promise: &Promise, runs: u64) -> String {
    let (en, ko) = match promise {
        Promise::NothingLost => ("No loss in %0 run|s", "%0회 실행에서 유실 없음"),
        _ => ("No violation in %0 run|s", "%0회 실행에서 위반 없음"),
    };
    say(lang, en, ko, &[Arg::Text(&format_thousands(runs))]).text()
}

/// The headline of a search that is still running.
pub fn describe_search_progress(lang: Lang, runs: u64) -> String {
    match runs {
        0 => lang.pick("Searching…", "탐색 중…").to_owned(),
        _ => say(lang, "Searching… %0 run|s so far", "탐색 중… 지금까지 %0번 실행", &[Arg::Text(&format_thousands(runs))]).text(),
    }
}

/// The headline of a search that has ended without a violation. It never claims that none exists.
pub fn describe_no_violation(lang: Lang, report: &SearchReport) -> String {
    match report.outcome() {
        SearchOutcome::NotTested(reason) => format!("{}: {}", lang.pick("Not tested", "시험하지 못함"), describe_not_tested(lang, &reason)),
        _ => describe_kept_runs(lang, &report.question.promise, report.evidence.kept_runs),
    }
}

/// Says in one sentence what the runs of a search had, and for a promise about a time, their longest wait.
pub fn describe_search_scope(lang: Lang, report: &SearchReport) -> Rich {
    let (kinds, faults) = (report.tried_kinds(), report.question.faults);
    let list = format_list(kinds.iter().map(|kind| fault_kind_label(lang, *kind)));
    let (en, ko) = match (kinds.contains(&FaultKind::PowerLoss) && kinds.contains(&FaultKind::LoseDisk) && kinds.len() > 4, faults) {
        (true, ..=1) => (
            "Each run had one fault, up to a power loss or a lost disk.",
            "실행마다 장애를 하나씩 일으켰습니다. 전원 꺼짐과 디스크 유실도 포함됩니다.",
        ),
        (true, _) => (
            "Each run had up to %0 faults, including power losses and lost disks.",
            "실행마다 장애를 최대 %0개 일으켰습니다. 전원 꺼짐과 디스크 유실도 포함됩니다.",
        ),
        (false, ..=1) => ("Each run had one fault: %1.", "실행마다 장애를 하나씩 일으켰습니다: %1."),
        (false, _) => ("Each run had up to %0 faults: %1.", "실행마다 장애를 최대 %0개 일으켰습니다: %1."),
    };
    let wait = Some(report.evidence.longest_wait)
        .filter(|wait| *wait > 0)
        .map(|wait| say(lang, "The longest wait was %0.", "가장 긴 대기 시간은 %0입니다.", &[Arg::Text(&format_duration_us(lang, wait))]));
    Rich::join_sentences([say(lang, en, ko, &[Arg::Text(&faults), Arg::Text(&list)])].into_iter().chain(wait))
}

/// Says that the search has used clients of its own. Returns `None` if it has not.
pub fn describe_own_clients(lang: Lang, report: &SearchReport) -> Option<Rich> {
    let has_producer = report.own_clients.iter().any(|command| matches!(command, Command::Producer { .. }));
    let (en, ko) = match (has_producer, report.own_clients.len()) {
        (_, 0) => return None,
        (true, 1) => (
            "Topics without a producer were written by one with Kafka's defaults (`acks=all`).",
            "프로듀서가 없는 토픽에는 Kafka 기본 설정(`acks=all`)의 프로듀서로 썼습니다.",
        ),
        (true, _) => (
            "The search added a producer and a consumer with Kafka's defaults.",
            "Kafka 기본 설정의 프로듀서와 컨슈머를 추가해 시험했습니다.",
        ),
        (false, _) => ("The search added a consumer with Kafka's defaults.", "Kafka 기본 설정의 컨슈머를 추가해 시험했습니다."),
    };
    Some(say(lang, en, ko, &[]))
}

/// Says what an unsafe setting allows.
pub fn describe_risk(lang: Lang, risk: &Risk) -> Rich {
    let (en, ko) = match risk.kind {
        RiskKind::NoAcks => {
            ("With `acks=0` (%0), nobody learns whether a record was stored.", "`acks=0`(%0)이면 레코드가 저장됐는지 알 수 없습니다.")
        }
        RiskKind::LeaderAcks => (
            "With `acks=1` (%0), the leader answers before its followers have the record.",
            "`acks=1`(%0)이면 리더는 팔로워가 레코드를 받기 전에 응답합니다.",
        ),
        RiskKind::OneReplica => {
            ("With one replica (%0), a record is on a single disk.", "복제본이 하나(%0)이면 레코드가 디스크 하나에만 있습니다.")
        }
        RiskKind::OneInternalReplica => (
            "With one replica (%0), committed offsets or the state of transactions are on a single disk.",
            "복제본이 하나(%0)이면 커밋된 오프셋이나 트랜잭션 상태가 디스크 하나에만 있습니다.",
        ),
        RiskKind::OneRack => ("All replicas of a partition (%0) are in one rack.", "한 파티션(%0)의 복제본이 모두 같은 랙에 있습니다."),
        RiskKind::UncleanElections => (
            "With unclean elections (%0), a replica that lacks records can become the leader.",
            "unclean 선출(%0)을 허용하면 레코드가 빠진 복제본도 리더가 될 수 있습니다.",
        ),
        RiskKind::MinIsrOfOne => (
            "With `min.insync.replicas=1` (%0), a leader that is alone still acknowledges records.",
            "`min.insync.replicas=1`(%0)이면 혼자 남은 리더도 레코드에 ack를 보냅니다.",
        ),
    };
    say(lang, en, ko, &[Arg::Text(&first_few(&risk.names))])
}

/// The name of a remedy: its settings, such as `acks=all`.
pub fn remedy_label(lang: Lang, fixes: &[Fix]) -> String {
    let label = |fix: &Fix| {
        if *fix == Fix::SecondRack { lang.pick("a replica in a second rack", "다른 랙의 복제본") } else { fix.settings() }
    };
    Vec::from_iter(fixes.iter().map(label)).join(" ")
}

/// The label of the button that applies a remedy.
pub fn apply_remedy_label(lang: Lang, fixes: &[Fix]) -> String {
    match remedy_label(lang, fixes) {
        label if label.len() > MAX_BUTTON_LABEL_BYTES => lang.pick("Apply this and ask again", "적용하고 다시 시험").to_owned(),
        label => say(lang, "Apply %0 and ask again", "%0 적용하고 다시 시험", &[Arg::Text(&label)]).text(),
    }
}

/// Says what the runs with a remedy have shown and, if it helps, what it costs.
pub fn describe_remedy(lang: Lang, promise: &Promise, remedy: &RemedyResult) -> Rich {
    let (en, ko) = match (&remedy.outcome, promise) {
        (SearchOutcome::Kept, Promise::NothingLost) => {
            ("%0 lost nothing in %1 run|s with such faults.", "%0 적용 시 같은 종류의 장애로 %1번 실행해도 유실이 없었습니다.")
        }
        (SearchOutcome::Kept, _) => {
            ("%0 kept the promise in %1 run|s with such faults.", "%0 적용 시 같은 종류의 장애로 %1번 실행해도 조건이 지켜졌습니다.")
        }
        (SearchOutcome::Broken, _) => ("%0 is not enough.", "%0만으로는 부족합니다."),
        (SearchOutcome::NotTested(_), _) => ("%0 left the promise untested.", "%0 적용 시에는 조건을 시험할 수 없었습니다."),
    };
    let result = say(lang, en, ko, &[Arg::Code(&remedy_label(lang, &remedy.fixes)), Arg::Text(&remedy.runs)]);
    let cost = remedy.fixes.first().filter(|_| remedy.helps()).map(|fix| describe_cost(lang, *fix, remedy.write_durations));
    Rich::join_sentences([result].into_iter().chain(cost))
}

fn describe_cost(lang: Lang, fix: Fix, [without, with]: [Micros; 2]) -> Rich {
    let (en, ko) = match fix {
        Fix::AllAcks if with >= without + MILLISECOND && without > 0 => {
            let [without, with] = [without, with].map(|duration| format_duration_us(lang, duration));
            return say(
                lang,
                "A write then takes %1 instead of %0.",
                "대신 쓰기 시간이 %0에서 %1|로 늘어납니다.",
                &[Arg::Text(&without), Arg::Text(&with)],
            );
        }
        Fix::AllAcks | Fix::Idempotence => {
            ("A write then waits for all in-sync replicas.", "대신 쓰기가 동기화된 복제본을 모두 기다립니다.")
        }
        Fix::ThreeReplicas => {
            ("It needs three brokers, and disk space for three copies.", "대신 브로커 세 대와 복제본 세 개만큼의 디스크 공간이 필요합니다.")
        }
        Fix::SecondRack => ("Each record is then also copied to that rack.", "대신 모든 레코드를 그 랙에도 복사합니다."),
        Fix::CleanElections | Fix::EligibleLeaders => (
            "A partition then stays offline until a replica with all records is back.",
            "대신 모든 레코드를 가진 복제본이 돌아올 때까지 파티션이 오프라인으로 남습니다.",
        ),
        Fix::MinIsrOfTwo => {
            ("Writes then stop while only one replica is in sync.", "대신 동기화된 복제본이 하나뿐인 동안에는 쓸 수 없습니다.")
        }
        Fix::Flush => (
            "Each write then waits for the disk, which takes no time in the simulation.",
            "대신 쓰기마다 디스크를 기다립니다. 시뮬레이션에서는 이 시간이 0입니다.",
        ),
        Fix::UnlimitedRetries => {
            ("A write can then wait for all of `delivery.timeout.ms`.", "대신 쓰기가 `delivery.timeout.ms`만큼 기다릴 수 있습니다.")
        }
        Fix::ResetToEarliest | Fix::ShareFromEarliest => {
            ("A group without a stored offset then reads the whole log.", "대신 저장된 오프셋이 없는 그룹은 로그를 처음부터 읽습니다.")
        }
        Fix::ReadCommitted => ("Consumers then wait for open transactions.", "대신 컨슈머가 열린 트랜잭션이 끝나기를 기다립니다."),
        Fix::ThreeControllers => ("It needs three machines for the controllers.", "대신 컨트롤러용 서버가 세 대 필요합니다."),
        Fix::ShortBrokerSession
        | Fix::ShortZooKeeperSession
        | Fix::ShortReplicaLag
        | Fix::ShortRequestTimeout
        | Fix::ShortMemberSession => ("A shorter pause then counts as a failure.", "대신 더 짧은 멈춤도 장애로 간주됩니다."),
        Fix::ShortTransactionTimeout => ("A longer transaction is then aborted.", "대신 그보다 긴 트랜잭션은 중단됩니다."),
    };
    say(lang, en, ko, &[])
}

/// Lists what a search has run.
pub fn describe_tried(lang: Lang, report: &SearchReport) -> Vec<Rich> {
    let (evidence, mut lines) = (&report.evidence, Vec::new());
    let mut add = |en, ko, values: &[String]| lines.push(say(lang, en, ko, &Vec::from_iter(values.iter().map(|value| Arg::Text(value)))));
    if let Some(found) = report.found.as_ref().filter(|found| !found.steps.is_empty()) {
        add(
            "The search stopped at the first run that broke the promise: %0.",
            "조건이 깨진 첫 실행에서 탐색을 멈췄습니다: %0.",
            &[describe_fault_steps(lang, &found.steps)],
        );
    }
    let kinds = format_list(report.tried_kinds().into_iter().map(|kind| fault_kind_label(lang, kind)));
    let lasts = format_list(report.durations.iter().map(|lasts| fault_duration_label(lang, *lasts)));
    add("Faults to try, in this order: %0. Each lasts %1.", "시험 순서: %0. 지속 시간: %1.", &[kinds, lasts]);
    let records = [evidence.acknowledged.to_string(), first_few(&evidence.written), evidence.read.to_string()];
    if evidence.acknowledged > 0 {
        add(
            "Without a fault: %0 record|s acknowledged in %1, and %2 read.",
            "장애가 없을 때: %1에서 레코드 %0개가 ack를 받았고, %2개를 읽었습니다.",
            &records,
        );
    }
    for level in report.levels.iter().filter(|level| level.faults > 0) {
        let values = [fault_count_label(lang, level.faults), format_thousands(level.tally.run), format_thousands(level.tally.same)];
        add(
            "%1 run|s with %0, which began at each change of state. %2 more reached the state of an earlier run.",
            "상태가 바뀌는 시점마다 %0|을 일으켜 %1번 실행했습니다. %2번은 앞선 실행과 상태가 같아 생략했습니다.",
            &values,
        );
    }
    if report.random.run > 0 {
        add(
            "%0 random run|s with other times, partitions, keys and traffic.",
            "시점, 파티션, 키, 트래픽을 바꿔 무작위로 %0번 실행했습니다.",
            &[format_thousands(report.random.run)],
        );
    }
    if evidence.open_runs > 0 {
        add(
            "%0 of all runs gave no verdict, and are not counted in the answer.",
            "그중 %0번은 판정할 수 없어 답에 포함하지 않았습니다.",
            &[format_thousands(evidence.open_runs)],
        );
    }
    lines
}

/// Lists what a search has left out.
pub fn untried_labels(lang: Lang, report: &SearchReport) -> Vec<String> {
    let (left_out, tried) = (&report.left_out, report.tried_kinds());
    let with = |en, ko, value: &str| say(lang, en, ko, &[Arg::Text(&value)]).text();
    let listed = |en, ko, names: &[String]| (!names.is_empty()).then(|| with(en, ko, &first_few(names)));
    let kinds =
        FaultKind::ALL.into_iter().filter(|(_, kind)| !tried.contains(kind)).map(|(_, kind)| fault_kind_label(lang, kind).to_owned());
    let roles = left_out.roles.iter().map(|role| with("faults of %0", "%0 장애", node_class_label(lang, *role)));
    let brokers = Some(left_out.brokers).filter(|count| *count > 0).map(|count| count.to_string());
    let others = [
        listed("%0", "%0", &report.question.spared),
        Some(with("more than %0 in one run", "한 실행에 %0|을 넘는 경우", &fault_count_label(lang, report.question.faults)))
            .filter(|_| report.question.random == 0),
        left_out
            .has_controllers_without_rack
            .then(|| lang.pick("controllers that fail with a rack", "랙과 함께 컨트롤러가 죽는 경우").to_owned()),
        listed("writes to %0", "%0에 쓰기", &left_out.topics),
        brokers
            .map(|count| with("faults of %0 other broker|s, except in random runs", "다른 브로커 %0대의 장애(무작위 실행 제외)", &count)),
        listed("writes to %0, except in random runs", "%0에 쓰기(무작위 실행 제외)", &left_out.partitions),
        listed("%0, which the simulation ignores", "시뮬레이션이 무시하는 설정: %0", &report.evidence.unsimulated),
        Some(lang.pick("all other timing and traffic", "그 밖의 모든 타이밍과 트래픽").to_owned()),
    ];
    kinds.chain(roles).chain(others.into_iter().flatten()).collect()
}

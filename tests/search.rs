//! Tests the fault search, "Can this lose my data?". It must find the known ways to lose records, with the right number of steps, and find
//! no loss in configurations that are known to be safe.

use kafka_playground::lab::link;
use kafka_playground::lab::player::Player;
use kafka_playground::language::command::{Command, Promise};
use kafka_playground::scenario::error::ScenarioError;
use kafka_playground::search::counting::LossCount;
use kafka_playground::search::fault::{FaultDuration, FaultKind, NodeClass, NodeSelector};
use kafka_playground::search::job::{Job, JobControl, JobProgress, JobRequest};
use kafka_playground::search::odds::{Disruption, OddsPlan, OddsSampler};
use kafka_playground::search::report::{SearchReport, SearchSpec, Shard};
use kafka_playground::search::{FaultSearch, SearchError};
use kafka_playground::sim::{MILLISECOND, SECOND};
use kafka_playground::text::Lang;
use kafka_playground::text::odds::{confidence_interval_label, describe_records_per_run, describe_result};
use kafka_playground::text::search::describe_remedy_result;
use std::cell::Cell;
use std::collections::BTreeSet;

/// Broker settings that detect a failure quickly, to keep the runs short.
const SHORT_TIMEOUTS: &str = "broker.session.timeout.ms=3000 broker.heartbeat.interval.ms=500";

fn commands(lines: &[&str]) -> Vec<Command> {
    lines.iter().map(|line| Command::parse(line).expect("a command")).collect()
}

/// Faults have all default durations if there is one per run. Two faults have a single duration, which is many times faster.
fn search_spec(scenario: &str, kinds: &[FaultKind], faults: usize) -> SearchSpec {
    let lasts = if faults > 1 { vec![FaultDuration::For(5 * SECOND)] } else { Vec::new() };
    SearchSpec { kinds: kinds.to_vec(), faults, lasts, random_within_scope: 0, ..SearchSpec::new(scenario) }
}

/// Runs the search to its end, or until it finds the first broken promise.
fn search(question: SearchSpec) -> SearchReport {
    let mut search = FaultSearch::new(question, Shard::ALL).unwrap_or_else(|wrong| panic!("{wrong:?}"));
    while search.advance(100_000) {
        if search.level().tally.broken > 0 {
            search.finish();
        }
    }
    search.report().clone()
}

/// Returns the kinds of faults in the failing run that the search finds, the most severe first. Empty if it finds none.
fn found_fault_kinds(question: SearchSpec) -> Vec<FaultKind> {
    search(question).found.map(|found| found.kinds).unwrap_or_default()
}

#[test]
fn a_planned_restart_loses_records_with_acks_1() {
    // Why: a planned restart can lose a record although no broker fails, so users don't expect the loss (KAFKA-20554).
    let scenario = |acks: &str| {
        format!(
            "cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2\nproducer p acks={acks} linger.ms=0\nproduce p t value=x\nwait 2s\n"
        )
    };
    let report = search(search_spec(&scenario("1"), &[FaultKind::Stop], 1));
    let found = report.found.expect("a run that loses a record");
    assert_eq!(found.steps.len(), 1);
    assert_eq!(found.steps[0].line, "stop 1");
    // The run that was found opens both as a scenario and as a link.
    let player = Player::open(&found.scenario).expect("a scenario");
    let linked = link::open(&link::encode_link(&player.lab, "", "")).expect("a link").player;
    for player in [player, linked] {
        assert_eq!(player.lab.world().ledger.lost_after_ack().count(), 1, "{}", found.scenario);
    }
    let report = search(search_spec(&scenario("all"), &[FaultKind::Stop], 1));
    assert_eq!(report.found, None);
    let level = report.levels[1];
    assert!(level.is_done && level.cases > 10 && level.tally.tried_count() == level.cases, "{level:?}");
}

#[test]
fn an_unclean_election_loses_records() {
    let scenario = |unclean: &str| {
        format!(
            "cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2 unclean.leader.election.enable={unclean}\nproducer p\nproduce p t value=x\nwait 2s\n"
        )
    };
    assert_eq!(found_fault_kinds(search_spec(&scenario("true"), &[FaultKind::Kill], 2)), [FaultKind::Kill, FaultKind::Kill]);
    assert_eq!(found_fault_kinds(search_spec(&scenario("false"), &[FaultKind::Kill], 2)), []);
}

#[test]
fn the_last_replica_standing_loses_records_without_elr() {
    // Why: without ELR, a replica that came back with an empty log can win a clean election (KIP-966).
    let with = |elr: &str| {
        let scenario = format!(
            "cluster brokers=2 elr={elr} {SHORT_TIMEOUTS}\ntopic t replicas=1,2 min.insync.replicas=2\nproducer p\nproduce p t value=x\nwait 2s\n"
        );
        // If both brokers lose power, no setting helps, so exclude a power loss of broker 2.
        let spared = vec!["power-loss 2".to_owned()];
        found_fault_kinds(SearchSpec { spared, ..search_spec(&scenario, &[FaultKind::Stop, FaultKind::PowerLoss], 2) })
    };
    assert_eq!(with("off"), [FaultKind::PowerLoss, FaultKind::Stop]);
    assert_eq!(with("on"), []);
}

#[test]
fn truncation_to_the_high_watermark_loses_records() {
    // Why: a follower learns the high watermark one fetch late, so two planned restarts can lose committed records (KIP-101).
    let with = |truncate: &str| {
        let scenario = format!(
            "cluster brokers=3 truncate={truncate} elr=off {SHORT_TIMEOUTS}\ntopic t replicas=3,1,2 min.insync.replicas=2\nproducer p linger.ms=0\n\
             produce p t value=x\nwait 2s\n"
        );
        found_fault_kinds(search_spec(&scenario, &[FaultKind::Stop], 2))
    };
    assert_eq!(with("hw"), [FaultKind::Stop, FaultKind::Stop]);
    assert_eq!(with("kip101"), []);
}

#[test]
fn logs_that_differ_lose_records_with_the_next_restart() {
    // Why: after two quick failovers, an OffsetForLeaderEpoch response without its epoch leaves the two logs diverged (KIP-279).
    let with = |truncate: &str| {
        let scenario = format!(
            "cluster brokers=2 truncate={truncate} elr=off {SHORT_TIMEOUTS}\ntopic t replicas=1,2 unclean.leader.election.enable=true\n\
             producer p acks=1 request.timeout.ms=2000 delivery.timeout.ms=4000\nproduce p t value=m0\nwait 2s\ncut 1 2\nproduce p t value=m1\n\
             pause 1\nwait 8s\nproducer q acks=1 request.timeout.ms=2000 delivery.timeout.ms=8000\nproduce q t value=m2\nkill 2\nheal\nresume 1\n\
             wait 12s\nproduce p t value=m3\nstart 2\nwait 8s\n"
        );
        found_fault_kinds(SearchSpec { meanwhile: commands(&["wait 1s"]), ..search_spec(&scenario, &[FaultKind::Stop], 1) })
    };
    assert_eq!(with("kip101"), [FaultKind::Stop]);
    assert_eq!(with("kip279"), []);
}

#[test]
fn a_slow_link_leaves_a_gap_in_the_key_order() {
    // Why: a new partition accepts any initial sequence number from a producer. If the second record is stored first, the first record is
    // rejected forever (KAFKA-15591). The topic `other` gives the producer a fast connection for its metadata.
    let scenario = "cluster brokers=3\ntopic logs replicas=3,1,2\ntopic other replicas=1,2,3\nproducer p linger.ms=0\n\
        produce p logs value=old\nproduce p other value=old\nslow p 3 latency=20ms\nwait 3s\n";
    let meanwhile = [
        "send p logs value=new",
        "topic orders replicas=3,1,2 min.insync.replicas=2",
        "after 17ms send p orders value=created",
        "after 27ms send p orders value=paid",
    ];
    let question = SearchSpec {
        promise: Promise::KeyOrder,
        nodes: vec![NodeSelector::Role(NodeClass::Brokers), NodeSelector::Role(NodeClass::Controllers)],
        meanwhile: commands(&meanwhile),
        ..search_spec(scenario, &[FaultKind::Slow], 1)
    };
    let found = search(question).found.expect("a hole");
    assert_eq!(found.steps.iter().map(|step| &*step.line).collect::<Vec<_>>(), ["slow 3 3001 latency=40ms"]);
}

#[test]
fn no_two_crashes_restarts_pauses_or_cuts_lose_records_with_acks_all() {
    // Why: acks=all promises that no acknowledged record is lost, given min.insync.replicas=2 and clean elections.
    let scenario = format!(
        "cluster brokers=3 {SHORT_TIMEOUTS}\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p linger.ms=0\nproduce p t value=x\nwait 2s\n"
    );
    let report = search(search_spec(&scenario, &[FaultKind::Stop, FaultKind::Pause, FaultKind::Cut, FaultKind::Kill], 2));
    assert_eq!(report.found, None);
    let level = report.levels[2];
    assert!(level.is_done && level.cases > 500 && level.tally.tried_count() == level.cases, "{level:?}");
}

/// Searches every case. Returns the first fault of each run that loses a record, and the number of runs that the search needed.
fn faults_that_lose_records(question: SearchSpec) -> (BTreeSet<String>, u64) {
    let mut search = FaultSearch::new(question, Shard::ALL).expect("a search");
    while search.advance(100_000) {}
    let report = search.report();
    let squares = report.squares.iter().filter(|square| square.tally.is_some_and(|tally| tally.broken > 0));
    (squares.map(|square| report.faults[square.fault].clone()).collect(), search.level().tally.run)
}

#[test]
fn the_reduced_search_finds_the_same_faults_as_a_full_search() {
    // Why: "nothing lost" is reliable only if the cases that the search skips are redundant. An exhaustive search must find exactly the
    // same faults.
    let scenario =
        format!("cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2\nproducer p acks=1 linger.ms=0\nproduce p t value=x\nwait 2s\n");
    let lasts = vec![FaultDuration::For(SECOND), FaultDuration::For(5 * SECOND)];
    let usual = SearchSpec { lasts, ..search_spec(&scenario, &[FaultKind::Stop, FaultKind::Pause, FaultKind::Kill], 1) };
    let (few, fewer_runs) = faults_that_lose_records(usual.clone());
    let (all, runs) = faults_that_lose_records(SearchSpec { every_step: true, equal_states: true, ..usual });
    assert_eq!(few, all);
    assert!(!all.is_empty() && fewer_runs * 5 < runs, "{fewer_runs} of {runs} runs");
}

#[test]
fn a_restart_is_tried_again_while_messages_cross() {
    // Why: with acks=1, a restart can lose a record in a short window: the next leader is elected, but the old leader doesn't know yet. The
    // search must not skip this window, although the states before and after it look the same.
    let scenario = format!("cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2\nproducer p acks=1\nproduce p t value=x\nwait 1s\n");
    assert_eq!(found_fault_kinds(search_spec(&scenario, &[FaultKind::Stop], 1)), [FaultKind::Stop]);
}

#[test]
fn fault_instants_are_spaced_according_to_the_latency() {
    // Why: the window in which a restart loses a record is only one message latency long. In a fast network, trying a fault every 2 ms
    // missed it.
    for (seed, latency) in (1..=5).flat_map(|seed| ["200us", "2ms", "10ms"].map(|latency| (seed, latency))) {
        let scenario = format!("cluster brokers=2 seed={seed} latency={latency}\ntopic t replicas=1,2\nproducer p acks=1\nwait 1200ms\n");
        assert_eq!(found_fault_kinds(search_spec(&scenario, &[FaultKind::Stop], 1)), [FaultKind::Stop], "{scenario}");
    }
}

#[test]
fn producers_with_different_acks_are_all_searched() {
    // Why: a single old service with acks=1 can lose records, even if the producers that were created first are safe.
    let scenario = format!(
        "cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2\nproducer p\nproducer old acks=1\nproduce p t value=x\nproduce old t value=x\nwait 1s\n"
    );
    assert_eq!(found_fault_kinds(search_spec(&scenario, &[FaultKind::Stop], 1)), [FaultKind::Stop]);
}

#[test]
fn a_consumer_that_crashes_comes_back_and_does_its_work_twice() {
    // Why: a consumer that stayed dead would never read a record twice, and the promise would seem to hold.
    let scenario = "cluster brokers=1 offsets.topic.num.partitions=1 offsets.topic.replication.factor=1\ntopic t replicas=1\nproducer p
        consumer c topics=t group=g\nwait 12s\n";
    let with = |kind: FaultKind| {
        let (promise, meanwhile) = (Promise::ReadOnce, commands(&["send p t value=x"]));
        found_fault_kinds(SearchSpec {
            promise,
            meanwhile,
            nodes: vec![NodeSelector::Role(NodeClass::Clients)],
            ..search_spec(scenario, &[kind], 1)
        })
    };
    assert_eq!(with(FaultKind::Kill), [FaultKind::Kill]);
    assert_eq!(with(FaultKind::Stop), []);
}

#[test]
fn a_report_lists_the_roles_and_topics_that_were_not_searched() {
    // Why: "no loss found" in one topic says nothing about another topic, which may have a single replica.
    let scenario = format!(
        "cluster brokers=2 {SHORT_TIMEOUTS}\ntopic a replicas=1,2 min.insync.replicas=2\ntopic b replicas=2\nproducer p\nproduce p a value=x\nwait 2s\n"
    );
    let usual = search_spec(&scenario, &[FaultKind::LoseDisk], 1);
    let report = search(usual.clone());
    assert_eq!((report.found, report.left_out.topics), (None, vec!["b".to_owned()]));
    assert_eq!(report.left_out.roles, [NodeClass::Controllers, NodeClass::Clients]);
    // A producer that has not written yet might write to any of the topics.
    assert_eq!(found_fault_kinds(SearchSpec { scenario: scenario.replace("produce p a value=x\n", ""), ..usual.clone() }).len(), 1);
    let other = SearchSpec { topic: Some("b".into()), ..usual };
    assert_eq!(found_fault_kinds(other.clone()).len(), 1);
    assert_eq!(found_fault_kinds(SearchSpec { spared: vec!["broker-2".into()], ..other }), []);
}

#[test]
fn records_of_compacted_topics_are_lost_as_well() {
    // Why: a compacted topic rejects records without a key. If nothing is written during the faults, "no loss found" is meaningless.
    let scenario = format!(
        "cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2 cleanup.policy=compact\nproducer p acks=1\nproduce p t key=k value=x\nwait 1s\n"
    );
    assert_eq!(found_fault_kinds(search_spec(&scenario, &[FaultKind::Stop], 1)), [FaultKind::Stop]);
}

#[test]
fn equal_states_count_once() {
    // Why: a state that is wrongly treated as equal to an earlier one could hide a loss.
    let scenario = format!(
        "cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2 unclean.leader.election.enable=true\nproducer p linger.ms=0\nproduce p t value=x\nwait 2s\n"
    );
    let usual = search_spec(&scenario, &[FaultKind::Kill], 2);
    let (once, fewer_runs) = faults_that_lose_records(usual.clone());
    let (again, runs) = faults_that_lose_records(SearchSpec { equal_states: true, ..usual });
    assert_eq!(once, again);
    assert!(!again.is_empty() && fewer_runs < runs, "{fewer_runs} of {runs} runs");
}

#[test]
fn a_search_can_be_stopped_saved_and_resumed() {
    let scenario = format!(
        "cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2 min.insync.replicas=2\nproducer p linger.ms=0\nproduce p t value=x\nwait 2s\n"
    );
    let question = search_spec(&scenario, &[FaultKind::Kill, FaultKind::Pause], 2);
    let mut whole = FaultSearch::new(question.clone(), Shard::ALL).expect("a search");
    while whole.advance(100_000) {}
    let mut stopped = FaultSearch::new(question, Shard::ALL).expect("a search");
    while stopped.level().faults < 2 || stopped.level().tally.tried_count() < 20 {
        assert!(stopped.advance(1_000));
    }
    let kept = serde_json::to_string(stopped.report()).expect("a text");
    let mut resumed = FaultSearch::resume(serde_json::from_str(&kept).expect("a report")).expect("a search");
    while resumed.advance(100_000) {}
    let counts = |search: &FaultSearch| {
        search.report().levels.iter().map(|level| (level.cases, level.tally.tried_count(), level.is_done)).collect::<Vec<_>>()
    };
    assert_eq!(counts(&resumed), counts(&whole));
}

#[test]
fn a_resumed_search_still_reports_how_records_are_lost() {
    // Why: the user may stop the search after it finds a loss, but before it has found the mildest faults that cause the loss.
    let scenario =
        format!("cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2\nproducer p acks=1 linger.ms=0\nproduce p t value=x\nwait 2s\n");
    let mut stopped = FaultSearch::new(search_spec(&scenario, &[FaultKind::Stop], 1), Shard::ALL).expect("a search");
    while stopped.level().tally.broken == 0 {
        assert!(stopped.advance(1_000));
    }
    let mut resumed = FaultSearch::resume(stopped.report().clone()).expect("a search");
    while resumed.advance(100_000) {}
    assert_eq!(resumed.report().found.as_ref().map(|found| &*found.kinds), Some(&[FaultKind::Stop][..]));
}

#[test]
fn a_job_reports_the_estimate_the_result_and_the_remedies() {
    // Why: the page shows the estimate, the verdict and the settings that help, in this order.
    let scenario =
        format!("cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2\nproducer p acks=1 linger.ms=0\nproduce p t value=x\nwait 2s\n");
    let asked = search_spec(&scenario, &[FaultKind::Stop, FaultKind::Kill], 1);
    let now = Cell::new(0);
    let clock = || {
        now.set(now.get() + 50_000);
        now.get()
    };
    let mut price = Job::new(JobRequest::Price(asked.clone())).expect("a question");
    let Some(JobProgress::Price(price)) = price.advance(clock) else { panic!("no estimate") };

    let mut inquiry = Job::new(JobRequest::Search(asked)).expect("a question");
    let (mut answer, mut settings) = (None, Vec::new());
    while let Some(news) = inquiry.advance(clock) {
        match news {
            JobProgress::Searched { report, .. } => answer = Some(report),
            JobProgress::Remedies(tried) => settings = tried,
            other => panic!("{other:?}"),
        }
    }
    let answer = answer.expect("an answer");
    assert!(answer.found.is_some() && answer.levels[1].cases == price.cases[0], "{price:?} {:?}", answer.levels);
    // min.insync.replicas has no effect on acks=1 writes, but users raise it anyway.
    let helps = |setting: &str| settings.iter().find(|tried| tried.setting == setting).and_then(|tried| tried.helps());
    assert_eq!((helps("acks=all"), helps("min.insync.replicas=2")), (Some(true), Some(false)));

    // Each case opens a run that shows its result.
    for is_broken in [true, false] {
        let square = answer.squares.iter().position(|square| square.tally.is_some_and(|tally| (tally.broken > 0) == is_broken));
        inquiry.on_control(JobControl::Open(square.expect("a case")));
        let Some(JobProgress::Run(run)) = inquiry.advance(clock) else { panic!("no run") };
        let player = Player::open(&run.scenario).expect("a scenario");
        assert_eq!(player.lab.world().ledger.lost_after_ack().count() > 0, is_broken, "{}", run.scenario);
    }
}

#[test]
fn a_setting_that_helps_is_tried_with_as_many_faults_as_were_asked_for() {
    // Why: with acks=1, one fault is enough to lose a record, while acks=all survives one fault. A user therefore nearly missed that an
    // unclean election can lose records even with acks=all.
    let scenario = format!(
        "cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2 unclean.leader.election.enable=true\nproducer p acks=1 linger.ms=0\nproduce p t value=x\nwait 2s\n"
    );
    let mut inquiry = Job::new(JobRequest::Search(search_spec(&scenario, &[FaultKind::Stop, FaultKind::Kill], 2))).expect("a question");
    let Some(JobProgress::Remedies(tried)) = std::iter::from_fn(|| inquiry.advance(|| 0)).last() else { panic!("no remedies") };
    let all = tried.iter().find(|tried| tried.setting == "acks=all").expect("acks=all");
    assert_eq!(describe_remedy_result(Lang::En, all), "Saves this run, but is not enough. A new search breaks the promise with 2 faults.");
}

#[test]
fn a_rolling_restart_loses_records_now_and_then() {
    // Why: with acks=1, a rolling restart succeeds often enough for users to trust it.
    let outcomes = |acks: &str, most: usize| {
        let scenario = format!(
            "cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2\nproducer p acks={acks} linger.ms=0\nwait 2s\nrate p t 200/s\nwait 1s\n"
        );
        let mut odds = OddsSampler::new(&scenario, &OddsPlan::RESTART, Shard::ALL).expect("a plan");
        while odds.outcomes().len() < most && odds.outcomes().iter().all(|outcome| outcome.lost_at.is_none()) {
            odds.advance(100_000);
        }
        odds
    };
    let odds = outcomes("1", 10);
    let lost = odds.outcomes().last().filter(|outcome| outcome.lost_at.is_some()).expect("a run that loses a record");
    let replayed = Player::open(&lost.scenario).expect("a scenario");
    assert!(replayed.lab.world().ledger.lost_after_ack().count() > 0);
    assert!(outcomes("all", 1).outcomes().iter().all(|outcome| outcome.lost_at.is_none()));
    // The loss becomes inevitable when the leader acknowledges a record that no follower has. Shortly afterwards, the next leader takes
    // over without the record.
    let (decided_at, lost_at) = (odds.point_of_no_return(lost).expect("an instant"), lost.lost_at.expect("a loss"));
    assert!((lost_at - SECOND..=lost_at).contains(&decided_at), "{decided_at} of {lost_at}");
}

#[test]
fn odds_use_the_same_traffic_whenever_they_are_computed() {
    // Why: the probability of a loss depends on the partition and the send rate, and both were once wrong. Records without keys all went to
    // the sticky partition, and a reopened producer sent at twice the configured rate.
    let start = format!("cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2/2,1\nproducer p acks=1\nrate p t 1/3s\nwait 1s\n");
    for since in ["", "wait 7s\n", "close p\nproducer p acks=1\n"] {
        let mut odds =
            OddsSampler::new(&format!("{start}{since}"), &OddsPlan { rate: Some(10), ..OddsPlan::RESTART }, Shard::ALL).expect("a plan");
        while odds.outcomes().is_empty() {
            odds.advance(100_000);
        }
        let lab = Player::open(&odds.outcomes()[0].scenario).expect("a scenario").lab;
        let began = lab.commands().iter().rfind(|given| given.command.to_string().starts_with("rate")).expect("a stream").when.at;
        let expected = ((lab.now() - began) * 10 / SECOND) as u64;
        let world = lab.world();
        let acknowledged: Vec<u64> =
            world.partitions(&"t".into()).iter().map(|partition| world.ledger.acknowledged_count(partition)).collect();
        assert!(acknowledged.iter().sum::<u64>().abs_diff(expected) < 10, "{since}: {acknowledged:?} of {expected}");
        assert!(acknowledged.iter().all(|count| *count > expected / 4), "{since}: {acknowledged:?}");
    }
}

#[test]
fn the_bars_are_named_after_the_acks_that_producers_have_now() {
    // Why: after a producer was switched to acks=1, the bars that show its results had no heading.
    let settings = |producers: &str| {
        let scenario = format!("cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2\n{producers}\nwait 1s\n");
        let mut inquiry = Job::new(JobRequest::Odds { scenario, plan: OddsPlan::RESTART, runs: 1 }).expect("a plan");
        let Some(JobProgress::Counted { counts, .. }) = inquiry.advance(|| 0) else { panic!("no counts") };
        counts.into_iter().map(|count| count.setting).collect::<Vec<_>>()
    };
    assert_eq!(settings("producer p\nclose p\nproducer p acks=1"), ["acks=1", "acks=all"]);
    assert_eq!(settings("producer p acks=1\nclose p\nproducer p"), ["acks=all", "acks=1"]);
    assert_eq!(settings("producer p\nproducer q acks=0"), ["acks=0, acks=all", "acks=all"]);
    assert_eq!(settings("producer p enable.idempotence=true"), ["acks=all"]);
}

#[test]
fn a_result_says_how_precise_it_is() {
    // Why: "6 of 37" and "2 of 130" look like contradictory results, unless each shows its confidence interval.
    let count = LossCount { runs: 37, acknowledged: 3_700, lost_at: vec![SECOND; 6], ..LossCount::default() };
    assert_eq!(describe_result(Lang::En, &count), "16.2% of 37 runs lost a record");
    assert_eq!(describe_records_per_run(Lang::En, &count), "about 100 records acknowledged per run");
    assert_eq!(describe_result(Lang::En, &LossCount { runs: 50, ..LossCount::default() }), "Not tested: no record was acknowledged");
    let count_of = |lost, runs| LossCount { runs, lost_at: vec![0; lost], ..LossCount::default() };
    assert_eq!(confidence_interval_label(Lang::En, &count_of(6, 37)), "95% confidence interval: 7.7% to 31.1%");
    assert_eq!(confidence_interval_label(Lang::Ko, &count_of(0, 1_000)), "95% 신뢰 구간: 0%~0.4%");
}

#[test]
fn a_rack_is_back_before_its_failure_is_judged() {
    // Why: returning brokers truncate their logs to match the leader's, so a loss may become visible only after they are back.
    let scenario = format!("cluster brokers=2 racks=a,b {SHORT_TIMEOUTS}\ntopic t replicas=1,2\nproducer p linger.ms=0\nwait 2s\n");
    let plan = OddsPlan { event: Disruption::RackOutage("a".into()), rate: Some(1) };
    let mut odds = OddsSampler::new(&scenario, &plan, Shard::ALL).expect("a plan");
    while odds.outcomes().is_empty() {
        odds.advance(100_000);
    }
    let run = &odds.outcomes()[0];
    assert!(run.scenario.contains("kill 1"), "{}", run.scenario);
    let player = Player::open(&run.scenario).expect("a scenario");
    let topics = &player.lab.world().metadata().expect("a controller").topics;
    assert!(topics.values().flat_map(|topic| &topic.partitions).all(|partition| partition.isr.len() == 2));
}

#[test]
fn the_odds_are_measured_on_a_topic_that_the_disruption_can_harm() {
    // Why: the producer wrote to a leftover topic with one replica, or to one in other racks, so no run lost a record.
    let scenario = "cluster brokers=3 racks=a,b,c\ntopic leftover replicas=2\ntopic orders replicas=1,3\n\
        topic payments replicas=2,3,1\nproducer p\n";
    let player = Player::open(scenario).expect("a scenario");
    let topic = |event| OddsPlan { event, rate: Some(1) }.streams(player.lab.world())[0].1.to_string();
    assert_eq!([Disruption::RollingRestart, Disruption::RackOutage("b".into())].map(topic), ["orders", "payments"]);
}

#[test]
fn the_brokers_of_a_rack_fail_together() {
    // Why: they failed one by one in the order of their ids. With the leader first, acks=1 never lost a record.
    let scenario = "cluster brokers=3 racks=a,a,b\ntopic t replicas=1,2\nproducer p acks=1\nwait 2s\n";
    let plan = OddsPlan { event: Disruption::RackOutage("a".into()), rate: Some(1) };
    let mut odds = OddsSampler::new(scenario, &plan, Shard::ALL).expect("a plan");
    while odds.outcomes().is_empty() {
        odds.advance(100_000);
    }
    let kills = odds.outcomes()[0].scenario.lines().filter(|line| line.contains(" kill "));
    let times = Vec::from_iter(kills.filter_map(|line| line.split([' ', '+']).next()));
    assert!(times.len() == 2 && times[0] == times[1], "{times:?}");
}

#[test]
fn the_page_counts_runs_and_opens_one_of_each_kind() {
    // Why: a count alone is not convincing. Users compare the settings, watch a run, and ask when the loss became inevitable.
    let scenario = format!("cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2\nproducer p acks=1 linger.ms=0\nwait 2s\n");
    let plan = OddsPlan { event: Disruption::RollingRestart, rate: Some(200) };
    let mut inquiry = Job::new(JobRequest::Odds { scenario, plan, runs: 12 }).expect("a plan");
    let clock = Cell::new(0);
    let mut next = |wish: Option<JobControl>| {
        wish.into_iter().for_each(|wish| inquiry.on_control(wish));
        // The fake clock advances on every read, so that each time slice ends.
        inquiry.advance(|| clock.replace(clock.get() + 20 * MILLISECOND))
    };
    let Some(JobProgress::Counted { counts, goes_on: true }) = next(None) else { panic!("no progress after the first time slice") };
    assert!(counts.iter().all(|count| count.runs < 12));
    assert_eq!(next(Some(JobControl::Stop)), None);
    let mut told = next(Some(JobControl::GoOn));
    while let Some(JobProgress::Counted { goes_on: true, .. }) = told {
        told = next(None);
    }
    let Some(JobProgress::Counted { counts, .. }) = told else { panic!("{told:?}") };
    let [one, all] = &counts[..] else { panic!("{counts:?}") };
    assert_eq!([&*one.setting, &*all.setting], ["acks=1", "acks=all"]);
    assert_eq!([one.runs, all.runs], [12, 12]);
    assert!(!one.lost_at.is_empty() && all.lost_at.is_empty(), "{counts:?}");

    for (of, loses) in [(0, true), (1, false)] {
        let Some(JobProgress::Opened(run)) = next(Some(JobControl::OpenRun { of, loses })) else { panic!("no run") };
        let player = Player::open(&run.scenario).expect("a scenario");
        assert_eq!(player.lab.world().ledger.lost_after_ack().count() > 0, loses, "{}", run.scenario);
        let mut decided = None;
        while let Some(JobProgress::Decided(at)) = next(None) {
            decided = at;
        }
        assert_eq!(decided.is_some(), loses);
        assert!(decided <= run.lost_at);
    }
}

#[test]
fn random_runs_follow_the_ordered_ones() {
    // Why: random runs try cases that the systematic search doesn't, such as more faults and other durations. A failing random run is
    // minimized too.
    let scenario = format!(
        "cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2 unclean.leader.election.enable=true\nproducer p\nproduce p t value=x\nwait 2s\n"
    );
    let report = search(SearchSpec { random: 200, ..search_spec(&scenario, &[FaultKind::Kill], 0) });
    let found = report.found.expect("a run that loses a record");
    assert!(found.steps.len() <= 3, "{:?}", found.steps);
    assert!(report.random.run > 0 && report.levels.len() == 1);
}

#[test]
fn an_invalid_search_spec_is_rejected_with_a_reason() {
    let wrong = |question: SearchSpec| FaultSearch::new(question, Shard::ALL).err();
    assert!(matches!(wrong(SearchSpec::new("")), Some(SearchError::Scenario(ScenarioError { line: 1, .. }))));
    assert!(matches!(wrong(SearchSpec::new("cluster brokers=2\nkil 1")), Some(SearchError::Scenario(ScenarioError { line: 2, .. }))));
    let usual = SearchSpec::new("cluster brokers=2");
    assert!(matches!(wrong(SearchSpec { nodes: vec![NodeSelector::Name("5".into())], ..usual.clone() }), Some(SearchError::Nodes(_))));
    assert!(matches!(wrong(SearchSpec { meanwhile: commands(&["send p t"]), ..usual }), Some(SearchError::Meanwhile(_, _))));
    assert!(matches!(kafka_playground::search::parse_promise("promise nothing").err(), Some(SearchError::Promise(_, _))));
}

#[test]
fn a_rolling_restart_that_cannot_finish_has_no_odds() {
    // Why: the first run waited for ever for a broker that a waiting line had killed.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nrate p t 1/s\non Stopped from=1 kill 2\nwait 1s\n";
    let count = count_restarts(scenario, 2);
    assert!(!count.is_tested());
    assert!(describe_result(Lang::En, &count).starts_with("Not tested: 2 of 2 runs stalled"));
    let mixed = LossCount { runs: 10, stalled: 8, lost_at: vec![0], ..count };
    // A stalled run may or may not have lost a record later. Leaving it out would overstate the share, because a run with a loss always counts.
    assert_eq!(describe_result(Lang::En, &mixed), "At least 10% of 10 runs lost a record");
    assert_eq!(confidence_interval_label(Lang::En, &mixed), "95% confidence interval: 1.8% to 98.2%");
}

#[test]
fn the_odds_count_a_loss_in_a_topic_that_is_deleted_later() {
    // Why: the world forgets the records of a deleted topic, so a loss before the deletion was not counted.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p acks=1\nrate p t 200/s\nwait 1s\n";
    let kept = count_restarts(scenario, 5).lost_at;
    assert!(!kept.is_empty());
    assert_eq!(count_restarts(&format!("{scenario}on Stopped from=3 delete t\n"), 5).lost_at.first(), kept.first());
}

#[test]
fn the_odds_are_not_tested_if_the_writes_end_early() {
    // Why: the leader was restarted last, when nothing was written any more, and the result was "0 of 20".
    let count =
        count_restarts("cluster brokers=3\ntopic t replicas=3,1,2\nproducer p acks=1\nrate p t 50/s\non Stopped from=1 rate p off\n", 2);
    assert!(count.acknowledged > 0 && !count.is_tested(), "{count:?}");
}

#[test]
fn restarts_without_a_part_of_the_scenario_have_no_odds() {
    // Why: no run lost a record, because the fault had a misspelt topic, or because the stream with acks=1 had ended.
    let start = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nrate p t 1/s\n";
    let said = describe_result(Lang::En, &count_restarts(&format!("{start}on Produce typo-0 lose-disk 1\n"), 2));
    assert!(said.starts_with("Not tested") && said.contains("typo-0"), "{said}");
    assert!(!count_restarts(&format!("{start}producer fast acks=1\nrate fast t 1/s\nafter 1ms rate fast off\n"), 2).is_tested());
    assert!(count_restarts(&format!("{start}producer same\nrate same t 1/s\nafter 1ms rate same off\n"), 2).is_tested());
}

fn count_restarts(scenario: &str, runs: usize) -> LossCount {
    let mut odds = OddsSampler::new(scenario, &OddsPlan::RESTART, Shard::ALL).expect("a valid scenario");
    while odds.outcomes().len() < runs {
        odds.advance(100_000);
    }
    LossCount::new("", odds.outcomes())
}

#[test]
fn a_rack_outage_is_counted_after_the_leaders_have_moved() {
    // Why: the runs ended ten seconds after the rack was back, before the new controller had fenced the old leader.
    let scenario = "cluster brokers=3 racks=a,a,b controllers=3 controller-racks=a,a,b broker.session.timeout.ms=18000\n\
        topic t replicas=1,3\nproducer p acks=1\nslow 1 3 latency=40ms\nrate p t 20/s key=a,b,c\nwait 2s\n";
    let plan = OddsPlan { event: Disruption::RackOutage("a".into()), rate: None };
    let mut odds = OddsSampler::new(scenario, &plan, Shard::ALL).expect("a valid scenario");
    while odds.outcomes().len() < 5 {
        odds.advance(100_000);
    }
    assert!(odds.outcomes().iter().any(|outcome| outcome.lost_at.is_some()));
}

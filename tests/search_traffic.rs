//! Tests that the search's own traffic reaches every partition, and every state of a group, in which a promise can break, and that
//! its results and remedies describe what was run.

use crate::search_verdicts::{remedies, remedy, search, spec};
use kafka_playground::search::evidence::SearchOutcome;
use kafka_playground::search::fault::{FaultDuration, FaultKind, NodeSelector};
use kafka_playground::search::report::SearchSpec;
use kafka_playground::sim::SECOND;
use kafka_playground::text::Lang;
use kafka_playground::text::search::{describe_late_writes, describe_no_violation, describe_remedy_cost, describe_remedy_result};
use kafka_playground::world::command::{Command, Promise};

const TWO_PAIRS: &str = "cluster brokers=4\ntopic t replicas=1,2/3,4\nproducer p\nwait 1s\n";

fn outcome(scenario: &str, promise: Promise, kind: FaultKind, nodes: &str) -> SearchOutcome {
    let nodes = nodes.split(',').map(|name| NodeSelector::from(name.to_owned())).collect();
    search(SearchSpec { promise, nodes, ..spec(scenario, &[kind], 1) }).outcome()
}

#[test]
fn a_partition_without_a_leader_is_written_to() {
    // Why: it was left out in silence, so writes were said to succeed, and its last replica never failed once it was back.
    let offline = format!("{TWO_PAIRS}kill 4\nwait 15s\nstop 3\nwait 2s\n");
    for nodes in ["brokers", "1,2"] {
        assert_eq!(outcome(&offline, Promise::WriteWithin(60 * SECOND), FaultKind::Kill, nodes), SearchOutcome::Broken, "{nodes}");
    }
    let returning = format!("{offline}after 10s start 3\n");
    assert_eq!(outcome(&returning, Promise::NothingLost, FaultKind::LoseDisk, "brokers"), SearchOutcome::Broken);
}

#[test]
fn a_promise_about_writes_covers_the_partitions_that_nobody_reads() {
    // Why: only the partition of the consumer was written to, although the other one has no second replica left.
    let scenario = format!("{TWO_PAIRS}consumer c assign=t-0\nkill 4\nwait 15s\n");
    assert_eq!(outcome(&scenario, Promise::WriteWithin(60 * SECOND), FaultKind::Kill, "brokers"), SearchOutcome::Broken);
}

#[test]
fn a_group_is_also_tested_after_its_first_commit() {
    // Why: a group that has stored nothing yet begins at the log's end after a crash, and so never got a record again.
    let cluster = "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p\n";
    for (reader, nodes) in [("share s topics=t group=g\nwait 12s\n", "brokers"), ("consumer c topics=t group=g\nwait 8s\n", "clients")] {
        assert_eq!(outcome(&format!("{cluster}{reader}"), Promise::ReadOnce, FaultKind::Kill, nodes), SearchOutcome::Broken, "{reader}");
    }
}

#[test]
fn a_refused_retry_is_no_all_clear_for_stored_once() {
    // Why: the producer then sends its other batches again with a new epoch. One more record before the fault gave three duplicates.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2 message.timestamp.before.max.ms=40000\nproducer p\n";
    assert_ne!(outcome(scenario, Promise::StoredOnce, FaultKind::Cut, "brokers"), SearchOutcome::Kept);
}

#[test]
fn a_wait_is_repeated_with_other_random_numbers() {
    // Why: only luck found the run in which the producer gives up connecting just before the leader is fenced, and so tries it again.
    let scenario = "cluster brokers=3 controllers=3 seed=2\ntopic o replicas=3,1,2\nproducer p1 request.timeout.ms=5000\nwait 20s\n";
    assert_eq!(outcome(scenario, Promise::WriteWithin(25 * SECOND), FaultKind::Isolate, "3"), SearchOutcome::Broken);
}

#[test]
fn a_paused_producer_is_named_and_gets_no_traffic() {
    // Why: the search refused to start, and blamed an option that the user had not given.
    let report = search(spec(&format!("{TWO_PAIRS}producer q\npause q\n"), &[FaultKind::Kill], 1));
    assert_eq!(report.left_out.stopped_producers, ["q"]);
}

#[test]
fn a_partition_that_stays_without_a_leader_is_no_all_clear() {
    // Why: no fault can lose a record that was never acknowledged, so the other partition alone would give "No loss found".
    let report = search(spec(&format!("{TWO_PAIRS}kill 3\nkill 4\nwait 15s\n"), &[FaultKind::Kill], 1));
    assert!(describe_no_violation(Lang::En, &report).contains("no record was acknowledged in t-1"), "{:?}", report.outcome());
}

#[test]
fn later_writes_are_claimed_only_if_they_were_tried() {
    // Why: they were listed although a transaction that never ends had left no room for them.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p transactional.id=p\nproducer q\n";
    let late_writes = |lines: &[&str]| {
        let meanwhile = lines.iter().map(|line| Command::parse(line).expect("a command")).collect();
        let search_spec = SearchSpec { promise: Promise::StoredOnce, meanwhile, ..spec(scenario, &[FaultKind::Kill], 1) };
        describe_late_writes(Lang::En, &search(search_spec))
    };
    assert!(late_writes(&["send q t partition=0 value=a"]).is_some());
    assert!(late_writes(&["send q t partition=0 value=a", "begin p"]).is_none());
    let without_faults = SearchSpec { promise: Promise::StoredOnce, ..spec(scenario, &[FaultKind::Kill], 0) };
    assert!(describe_late_writes(Lang::En, &search(without_faults)).is_none());
}

#[test]
fn a_wait_that_the_scenario_causes_is_not_blamed_on_a_fault() {
    // Why: the run without faults ended before the limit, so the restart of an unrelated broker seemed to break the promise.
    let cluster = "cluster brokers=3\ntopic a replicas=1,2,3\ntopic b replicas=3\nproducer p\nproduce p a value=1\n";
    let consumers = "consumer c topics=a group=g\nconsumer d topics=a group=h\nwait 8s\nkill d\n";
    for (lines, promise) in [("kill 3\nwait 20s\n", Promise::OnlineWithin(120 * SECOND)), (consumers, Promise::ReadWithin(120 * SECOND))] {
        let report = search(SearchSpec { promise, ..spec(&format!("{cluster}{lines}"), &[FaultKind::Stop], 1) });
        assert_eq!(report.found.map(|found| found.steps), Some(Vec::new()), "{lines}");
    }
}

#[test]
fn an_all_clear_for_a_time_limit_gives_the_longest_wait() {
    // Why: the times of the faults are a sample, so an operator needs to see how close the search came to the limit.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nwait 8s\n";
    let within = |seconds| {
        let lasts = vec![FaultDuration::For(15 * SECOND)];
        search(SearchSpec { promise: Promise::OnlineWithin(seconds * SECOND), lasts, ..spec(scenario, &[FaultKind::Kill], 1) })
    };
    let kept = within(60);
    assert!((8 * SECOND..12 * SECOND).contains(&kept.evidence.longest_wait), "a session lasts 9 s: {}", kept.evidence.longest_wait);
    assert!(describe_no_violation(Lang::En, &kept).contains("The longest wait was"));
    let all = remedies(&within(8));
    let shorter_session = remedy(&all, "broker.session.timeout.ms=4000 broker.heartbeat.interval.ms=1000");
    assert!(describe_remedy_result(Lang::En, shorter_session).contains("The longest wait was 4"), "{shorter_session:?}");
}

#[test]
fn the_cost_of_a_remedy_includes_the_records_that_fail() {
    // Why: without retries, a higher minimum ISR does not only delay writes.
    let scenario = "cluster brokers=2\ntopic t replicas=1,2\nproducer p retries=0\nwait 8s\n";
    let lasts = vec![FaultDuration::For(15 * SECOND)];
    let all = remedies(&search(SearchSpec { lasts, ..spec(scenario, &[FaultKind::PowerLoss], 2) }));
    assert!(describe_remedy_cost(Lang::En, remedy(&all, "min.insync.replicas=2")).contains("gives up on up to"));
    assert!(!describe_remedy_cost(Lang::En, remedy(&all, "flush.messages=1")).contains("gives up"));
}

#[test]
fn a_remedy_that_adds_brokers_changes_only_what_it_names() {
    // Why: a third broker also gave the transaction log a third replica, and the replicas of the user's topic got the credit.
    let scenario = "cluster brokers=2\ntopic t replicas=1,2\nproducer p transactional.id=x\nwait 10s\n";
    let all = remedies(&search(SearchSpec { promise: Promise::WriteWithin(30 * SECOND), ..spec(scenario, &[FaultKind::Kill], 1) }));
    assert_eq!(remedy(&all, "replication.factor=3 brokers=3").helps(), Some(false));
    assert_eq!(remedy(&all, "transaction.state.log.replication.factor=3 replication.factor=3 brokers=3").helps(), Some(true));
}

#[test]
fn a_wait_that_outlasts_a_retention_is_no_all_clear() {
    // Why: the fault fell between two periodic checks. Three minutes later, the same fault made the group skip records.
    let headline = |cluster: &str, topic: &str, reset: &str| {
        let scenario = format!(
            "cluster brokers=1 {cluster}\ntopic t replicas=1 {topic}\nproducer p\nconsumer c topics=t group=g auto.offset.reset={reset}\n\
             wait 8s\nproduce p t value=a\nwait 6s\n"
        );
        let nodes = vec![NodeSelector::from("c".to_owned())];
        describe_no_violation(Lang::En, &search(SearchSpec { promise: Promise::ReadAll, nodes, ..spec(&scenario, &[FaultKind::Stop], 1) }))
    };
    assert!(headline("log.initial.task.delay.ms=1000", "retention.ms=30000", "earliest").contains("longer than retention.ms"));
    assert!(headline("offsets.retention.minutes=1", "", "latest").contains("longer than offsets.retention.minutes"));
    assert!(headline("offsets.retention.minutes=1", "retention.ms=600000", "earliest").starts_with("No violation found"));
}

#[test]
fn a_long_outage_is_no_all_clear_for_read_within() {
    // Why: the few records of the search had always been read before their only broker went down.
    let scenario = |topics| format!("cluster brokers=2\ntopic a replicas=2\ntopic b replicas=2\ntopic t replicas=1\nproducer p\n{topics}");
    let within = |topics| outcome(&scenario(topics), Promise::ReadWithin(30 * SECOND), FaultKind::Kill, "2");
    assert_ne!(within("consumer c assign=b-0\nwait 8s\n"), SearchOutcome::Kept);
}

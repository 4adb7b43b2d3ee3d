//! Tests the random runs that follow the systematic cases of every search.

use crate::search_verdicts::{search, spec};
use kafka_playground::lab::player::Player;
use kafka_playground::language::command::Promise;
use kafka_playground::search::FaultSearch;
use kafka_playground::search::evidence::{NotTestedReason, SearchOutcome};
use kafka_playground::search::fault::{FaultDuration, FaultKind, NodeSelector};
use kafka_playground::search::report::{SearchSpec, Shard};
use kafka_playground::sim::SECOND;
use kafka_playground::world::promise::Outcome;

const TOPIC: &str = "topic t replicas=1,2,3 min.insync.replicas=2";

/// A search of one fault of one node, with the default number of random runs.
fn narrow(scenario: &str, promise: Promise, kind: FaultKind, node: &str, seconds: i64) -> SearchSpec {
    let (nodes, lasts) = (vec![NodeSelector::from(node.to_owned())], vec![FaultDuration::For(seconds * SECOND)]);
    SearchSpec { promise, nodes, lasts, kinds: vec![kind], faults: 1, ..SearchSpec::new(scenario) }
}

#[test]
fn a_transaction_just_after_a_fault_is_tried() {
    // Why: a former coordinator refuses its commit, but only in a window that the systematic cases missed.
    let scenario = format!("cluster brokers=3 profile=3.9-zk seed=1\n{TOPIC}\nproducer p transactional.id=p\nwait 8s\n");
    let report = search(narrow(&scenario, Promise::WriteWithin(60 * SECOND), FaultKind::Isolate, "zk", 50));
    let found = report.found.expect("a failed transaction");
    assert_eq!(Player::open(&found.scenario).expect("a scenario").lab.review().count(Outcome::Broken), 1, "{}", found.scenario);
}

#[test]
fn a_stream_that_runs_before_a_fault_is_tried() {
    // Why: streams began only with the fault, and so always met its timeouts in the same phase.
    let scenario = format!("cluster brokers=3\n{TOPIC}\nproducer p enable.idempotence=false\nwait 8s\n");
    assert_eq!(search(narrow(&scenario, Promise::StoredOnce, FaultKind::Isolate, "3001", 15)).outcome(), SearchOutcome::Broken);
}

#[test]
fn two_faults_are_tried_in_other_phases_of_a_session() {
    // Why: a pause of 15 s ends a session of 18 s only if it begins late enough after a ping, and the loss needs that twice.
    let scenario = "cluster brokers=3 profile=3.9-zk\ntopic t replicas=1,2 unclean.leader.election.enable=true\nproducer p\n\
        produce p t value=a\nwait 5s\n";
    let nodes = ["1", "2"].map(|node| NodeSelector::from(node.to_owned())).into();
    let spec = SearchSpec { nodes, faults: 2, ..narrow(scenario, Promise::NothingLost, FaultKind::Pause, "1", 15) };
    assert_eq!(search(spec).outcome(), SearchOutcome::Broken);
}

#[test]
fn harm_that_the_usual_traffic_bypasses_is_found() {
    // Why: the search could only doubt these, so it showed no run and tried no remedy.
    let stale = "topic t partitions=6 replication=3\nproducer p\nproduce p t\ndelete t\ntopic t replicas=1,2,3\nwait 5s";
    let waiting = "topic t replicas=1,2,3\nproducer p\nconsumer c assign=t-0 fetch.min.bytes=100 fetch.max.wait.ms=20000\nwait 18s";
    for (lines, promise) in [(stale, Promise::WriteWithin(60 * SECOND)), (waiting, Promise::ReadWithin(10 * SECOND))] {
        let report = search(narrow(&format!("cluster brokers=3\n{lines}\n"), promise, FaultKind::Pause, "3", 1));
        assert_eq!(report.outcome(), SearchOutcome::Broken, "{lines}");
    }
}

#[test]
fn random_traffic_does_no_harm_by_itself() {
    // Why: a send outside of a transaction, or more records than a consumer can process, would be blamed on the cluster.
    let clients = "producer p transactional.id=p\nproducer q\nconsumer c topics=t group=g auto.offset.reset=earliest process=200ms";
    let scenario =
        format!("cluster brokers=3 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1\n{TOPIC}\n{clients}\nwait 8s\n");
    for promise in [Promise::WriteWithin(5 * SECOND), Promise::ReadWithin(5 * SECOND)] {
        let report = search(SearchSpec { random_within_scope: 40, ..narrow(&scenario, promise, FaultKind::Pause, "3001", 1) });
        assert_eq!((report.outcome(), report.random.run), (SearchOutcome::Kept, 40));
    }
}

#[test]
fn a_search_that_stops_before_its_random_runs_is_no_all_clear() {
    // Why: they find harm that the systematic cases miss.
    let mut search =
        FaultSearch::new(spec(&format!("cluster brokers=3\n{TOPIC}\nproducer p\n"), &[FaultKind::Kill], 1), Shard::ALL).expect("a search");
    while !search.report().is_finished() && search.advance(100_000) {}
    assert_eq!(search.report().outcome(), SearchOutcome::NotTested(NotTestedReason::Unfinished));
    while search.advance(100_000) {}
    assert_eq!(search.report().outcome(), SearchOutcome::Kept);
}

#[test]
fn random_bursts_do_not_overload_a_producer_that_cannot_batch() {
    // Why: twelve records at once took it longer than promised without any fault, although its own stream has one per second.
    let links = String::from_iter((1..=3).map(|broker| format!("slow p {broker} latency=250ms\n")));
    let producer = "producer p max.in.flight.requests.per.connection=1 batch.size=0";
    let scenario = format!("cluster brokers=3\n{TOPIC}\n{producer}\n{links}rate p t 1/s\nwait 10s\n");
    let spec = SearchSpec { random_within_scope: 60, ..narrow(&scenario, Promise::WriteWithin(5 * SECOND), FaultKind::Stop, "3", 1) };
    assert_eq!(search(spec).outcome(), SearchOutcome::Kept);
}

//! Tests that the search's own traffic reaches every partition, and every state of a group, in which a promise can break.

use crate::search_verdicts::{search, spec};
use kafka_playground::search::evidence::SearchOutcome;
use kafka_playground::search::fault::{FaultKind, NodeSelector};
use kafka_playground::search::report::SearchSpec;
use kafka_playground::sim::SECOND;
use kafka_playground::world::command::Promise;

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

//! Tests the search with power losses that destroy only a part of what was not flushed. Real Kafka 4.4.0 does the same harm.

use crate::search_scope::of_node;
use crate::search_verdicts::{remedies, remedy, search, spec};
use kafka_playground::language::command::Promise;
use kafka_playground::search::evidence::SearchOutcome;
use kafka_playground::search::fault::{FaultDuration, FaultKind};
use kafka_playground::search::report::{SearchReport, SearchSpec};
use kafka_playground::sim::SECOND;

const ABORTED: &str = "cluster brokers=3 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1\n\
    topic orders replicas=1\nproducer p transactional.id=t\nbegin p\nproduce p orders value=aborted\nabort p\n\
    consumer c topics=orders group=g isolation.level=read_committed auto.offset.reset=earliest\nwait 12s\n\
    after 60s consumer late topics=orders group=h isolation.level=read_committed auto.offset.reset=earliest\n";

fn search_power_loss(scenario: &str, promise: Promise) -> SearchReport {
    search(SearchSpec { promise, lasts: vec![FaultDuration::For(15 * SECOND)], ..spec(scenario, &[FaultKind::PowerLoss], 1) })
}

fn found_fault(report: &SearchReport) -> &str {
    &report.found.as_ref().unwrap_or_else(|| panic!("{:?}", report.outcome())).steps[0].line
}

#[test]
fn an_old_committed_offset_can_survive_a_newer_one() {
    // Why: after a total loss the group goes to `latest` and repeats nothing, so the search gave an all-clear.
    let scenario = "cluster brokers=1 offsets.topic.num.partitions=1\ntopic orders replicas=1 flush.messages=1\nproducer p\n\
        consumer c topics=orders group=g\nwait 12s\nproduce p orders\nwait 6s\nclose c\nstart c\nwait 300s\n";
    let report = search_power_loss(scenario, Promise::ReadOnce);
    assert!(found_fault(&report).starts_with("power-loss 1 keep=__consumer_offsets-0:"), "{}", found_fault(&report));
}

#[test]
fn an_aborted_record_can_outlive_its_marker_unless_both_are_flushed() {
    // Why: the next commit marker then commits the record. A replay with a remedy must not destroy what the remedy has flushed.
    let report = search_power_loss(ABORTED, Promise::NoAbortedRead);
    assert_eq!(found_fault(&report), "power-loss 1 keep=orders-0:1");
    assert_ne!(remedy(&remedies(&report), "flush.messages=1").replay, SearchOutcome::Broken);
}

#[test]
fn records_that_were_flushed_by_chance_are_no_all_clear() {
    // Why: every batch of the stream had several records and was flushed. A record that is sent alone is not.
    let scenario =
        |count| format!("cluster brokers=3\ntopic t replicas=1 flush.messages={count}\nproducer p linger.ms=100\nwait 2s\nrate p t 50/s\n");
    let lasts = || vec![FaultDuration::For(15 * SECOND), FaultDuration::Forever];
    let outcome = |count| search(SearchSpec { lasts: lasts(), ..spec(&scenario(count), &[FaultKind::PowerLoss], 1) }).outcome();
    assert_ne!(outcome(2), SearchOutcome::Kept);
    assert_eq!(outcome(1), SearchOutcome::Kept);
}

#[test]
fn a_transaction_that_was_flushed_by_chance_is_no_all_clear_for_readers() {
    // Why: the search's transaction had exactly `flush.messages` records. One with a single record is read and then lost.
    for replicas in ["1", "1,2"] {
        for promise in [Promise::NothingReadLost, Promise::ReadAll, Promise::ReadOnce] {
            let outcome = |count| {
                let scenario = format!(
                    "cluster brokers=4\ntopic t replicas={replicas} flush.messages={count}\nproducer p transactional.id=x\n\
                    consumer c topics=t group=g auto.offset.reset=earliest isolation.level=read_committed\nwait 12s\nstop 2\nwait 5s\n"
                );
                let of_leader = of_node(&scenario, promise.clone(), FaultKind::PowerLoss, "1", 15);
                search(SearchSpec { spared: vec!["start 2".into()], ..of_leader }).outcome()
            };
            assert_ne!(outcome(3), SearchOutcome::Kept, "replicas={replicas} {promise}");
            assert_eq!(outcome(1), SearchOutcome::Kept, "replicas={replicas} {promise}");
        }
    }
}

//! Tests the verdicts of runs in which a deposed leader goes on with its own log, or leads again.

use crate::verdicts::assert_verdict;
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::{Broken, Kept, NotTested};

#[test]
fn a_late_copy_on_a_deposed_leader_is_read_twice() {
    // Why: only a lost copy that was appended before the surviving one was counted.
    let scenario = "cluster brokers=3 · topic t replicas=1,2 unclean.leader.election.enable=true · producer p request.timeout.ms=5000 \
        · consumer c assign=t-0 group=g auto.offset.reset=earliest request.timeout.ms=90000 · wait 5s \
        · produce p t value=first · wait 1s · read c · stop 2 · cut 1 3001 · cut 1 2 · pause 1 · start 2 · wait 12s \
        · produce p t value=pay · resume 1 · wait 3s · read c · heal · wait 40s · read c";
    assert_verdict(scenario, "read-once", (Broken, Some(Finding::RetryReadAgain)));
    let scenario = "cluster brokers=3 profile=3.9-zk · topic t replicas=1,2 unclean.leader.election.enable=true · producer p \
        · consumer c assign=t-0 group=g auto.offset.reset=earliest · wait 5s · produce p t value=first · wait 1s · read c \
        · stop 2 · pause 1 · start 2 · wait 25s · produce p t value=pay · resume 1 · wait 60s · read c";
    assert_verdict(scenario, "read-once", (Broken, Some(Finding::RetryReadAgain)));
}

#[test]
fn retention_on_a_deposed_leader_excuses_no_loss() {
    // Why: all records below its new start offset counted as removed on purpose, also those of other logs.
    let scenario = "cluster brokers=3 · topic t replicas=1,2 unclean.leader.election.enable=true retention.ms=3600000 \
        · producer p request.timeout.ms=2000 delivery.timeout.ms=5000 · kill 2 · produce p t value=old · wait 10s \
        · isolate 1 · start 2 · wait 59m · produce p t value=fresh · wait 3m · kill 2 · heal · wait 30s · start 2 \
        · wait 30s · consumer c assign=t-0 auto.offset.reset=earliest · wait 5s · read c";
    assert_verdict(scenario, "nothing-lost", (Broken, Some(Finding::Lost)));
    let scenario = "cluster brokers=3 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 log.retention.check.interval.ms=1000 \
        · topic t replicas=1 retention.ms=60000 · producer p · produce p t value=a · cut 1 3001 · wait 12s · delete t \
        · topic t replicas=2 · cut 1 p · wait 2s · produce p t value=b · wait 60s · power-loss 2 · start 2 · heal \
        · wait 30s";
    assert_verdict(scenario, "nothing-lost", (Broken, Some(Finding::Lost)));
    let scenario = "cluster brokers=3 log.retention.check.interval.ms=1000 \
        · topic t replicas=1,2,3 min.insync.replicas=2 retention.ms=60000 · producer p · produce p t value=a · isolate 1 \
        · wait 15s · config t retention.ms=-1 · wait 60s · lose-disk 2 · lose-disk 3 · lose-disk 1 · heal · start 1 \
        · start 2 · start 3 · wait 40s";
    assert_verdict(scenario, "nothing-lost", (Broken, Some(Finding::Lost)));
}

#[test]
fn copies_in_two_logs_are_no_duplicate() {
    // Why: the lost copy counted as stored, because the former leader had removed its offset.
    let scenario = "cluster brokers=3 log.retention.check.interval.ms=1000 \
        · topic t replicas=1,2 unclean.leader.election.enable=true retention.ms=100000 \
        · producer p request.timeout.ms=2000 delivery.timeout.ms=5000 · kill 2 · produce p t value=old · wait 10s \
        · cut 1 2 · cut 1 3 · cut 1 3001 · cut 1 p · start 2 · wait 70s · produce p t value=fresh · wait 20s · kill 2 \
        · heal · wait 40s · consumer c assign=t-0 auto.offset.reset=earliest · wait 5s · read c";
    assert_verdict(scenario, "stored-once", (Kept, None));
}

#[test]
fn key_order_follows_the_order_of_reads() {
    // Why: the log of a returning leader was in order, which hid what the reader had got.
    let scenario = "cluster brokers=3 · topic t replicas=1,2 unclean.leader.election.enable=true · producer p acks=1 \
        · consumer c topics=t group=g auto.offset.reset=earliest · wait 5s · produce p t key=k value=v0 · wait 1s \
        · pause 1 · send p t key=k value=v1 · wait 10ms · send p t key=k value=v2 · wait 35s · read c · pause 2 · resume 1 \
        · wait 30s · resume 2 · wait 30s · produce p t key=k value=v3 · wait 5s · read c";
    assert_verdict(scenario, "key-order", (Broken, Some(Finding::OutOfOrder)));
    let scenario = "cluster brokers=3 · topic t replicas=1,2 unclean.leader.election.enable=true \
        · producer p acks=1 request.timeout.ms=2000 · consumer c assign=t-0 auto.offset.reset=earliest \
        · produce p t key=k value=v0 · wait 2s · cut 1 2 · produce p t key=k value=v1 count=2 · kill 1 · wait 15s \
        · produce p t key=k value=v2 · wait 5s · kill 2 · start 1 · wait 60s · read c";
    assert_verdict(scenario, "key-order", (Broken, Some(Finding::OutOfOrder)));
}

#[test]
fn a_surviving_copy_needs_its_commit_marker() {
    // Why: a copy that no read_committed consumer can read made up for the lost one.
    let scenario = "cluster brokers=3 transaction.state.log.num.partitions=1 \
        · topic __transaction_state replicas=3 min.insync.replicas=1 cleanup.policy=compact \
        · topic t replicas=1,2 unclean.leader.election.enable=true · producer p transactional.id=x request.timeout.ms=5000 \
        · wait 2s · cut 1 3001 · cut 1 2 · begin p · produce p t value=pay · commit p · wait 5s · kill 2 · heal · wait 40s \
        · start 2 · wait 20s · consumer z assign=t-0 auto.offset.reset=earliest isolation.level=read_committed · wait 5s \
        · read z";
    assert_verdict(scenario, "nothing-lost", (NotTested, Some(Finding::HangingTransaction)));
}

#[test]
fn a_record_waits_whichever_log_its_reader_has_read_before() {
    // Why: reads were tracked by offset, so a record from the other log hid a wait of more than the limit.
    let scenario = "cluster brokers=3 racks=a,b,c · topic t replicas=1,2 unclean.leader.election.enable=true \
        · producer p enable.idempotence=false · consumer c topics=t group.protocol=consumer group=g · wait 14s · send p t \
        · wait 35s · wait 12s · cut 1 c · wait 1s · send p t · wait 5s · heal · cut 1 2 · cut 2 3001 · wait 12s · wait 12s \
        · send p t · wait 5s · heal · cut 1 2 · cut 1 3001 · cut 1 c · wait 40s · send p t · wait 35s · wait 35s · heal \
        · cut 2 3001 · cut 2 c · wait 25s · wait 5s";
    assert_verdict(scenario, "read-within 40s", (Broken, Some(Finding::ReadDelay)));
    let scenario = "cluster brokers=3 racks=a,b,c · topic t replicas=1,2 unclean.leader.election.enable=true \
        · producer p request.timeout.ms=2000 · consumer c topics=t group.protocol=consumer group=g · wait 14s · stop 2 \
        · cut 1 3001 · start 2 · send p t key=k0 · wait 100ms · send p t key=k1 · wait 1s · send p t · wait 12s · wait 35s \
        · cut 1 3001 · cut 1 p · send p t key=k5 · wait 5s · wait 35s · after 0ms resume 2 · heal · wait 150s";
    assert_verdict(scenario, "read-within 40s", (Broken, Some(Finding::ReadDelay)));
}

#[test]
fn a_leader_serves_until_it_learns_that_the_metadata_is_lost() {
    // Why: the report said that clients could not reach a leader for 37 s, right above the writes that it had acknowledged meanwhile.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 · producer p · produce p t value=a · lose-disk 3001";
    assert_verdict(&format!("{scenario} · wait 40s · produce p t value=b"), "online-within 30s", (Kept, None));
    assert_verdict(&format!("{scenario} · kill 1 · wait 40s"), "online-within 30s", (Broken, Some(Finding::Offline)));
    assert_verdict(&format!("{scenario} · start 3001 · wait 40s"), "online-within 30s", (Broken, Some(Finding::Offline)));
}

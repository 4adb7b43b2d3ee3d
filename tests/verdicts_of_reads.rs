//! Tests the verdicts on readers that start late, go back, or are killed.

use crate::verdicts::{assert_says, assert_verdict, run};
use kafka_playground::kafka::fact::{Fact, ShareChange};
use kafka_playground::lab::runner;
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::{Broken, Kept, NotTested};

const CLUSTER: &str = "cluster brokers=3 auto.create.topics.enable=false · topic t replicas=1,2,3 · producer p";

#[test]
fn a_late_first_position_counts_for_every_kind_of_reader() {
    // Why: only consumer groups were checked. The others never got these records, and were said to have read each within milliseconds.
    for reader in ["share c topics=t group=g", "consumer c assign=t-0", "consumer c topics=t group=g"] {
        let scenario =
            format!("{CLUSTER} · {reader} · isolate c · produce p t value=a · wait 100s · heal · wait 30s · produce p t value=b · wait 2s");
        assert_verdict(&scenario, "read-within 20s", (Broken, Some(Finding::ReadDelay)));
    }
}

#[test]
fn a_record_that_is_skipped_and_recovered_is_late() {
    // Why: only records beyond the furthest read were timed.
    let skipped = "consumer c topics=t group=g enable.auto.commit=false · wait 5s · produce p t value=a · wait 1s · close c \
        · produce p t value=b · start c · wait 5s · produce p t value=c · wait 100s";
    for recovery in ["seek c t-0 1", "close c · reset g t-0@1 · start c"] {
        assert_verdict(&format!("{CLUSTER} · {skipped} · {recovery} · wait 5s"), "read-within 20s", (Broken, Some(Finding::ReadDelay)));
    }
}

#[test]
fn a_first_position_that_is_out_of_range_excuses_no_skip() {
    // Why: the group was expected to read only from offset 100 on.
    let steps = "reset g t-0@100 · consumer c topics=t group=g auto.offset.reset=earliest · wait 5s · produce p t value=a · wait 1s \
        · close c · produce p t value=b count=5 · delete-records t-0 4 · start c · wait 10s";
    assert_verdict(&format!("{CLUSTER} · {steps}"), "read-all", (Broken, Some(Finding::Skipped)));
}

#[test]
fn a_consumer_without_a_group_can_skip_the_start_of_a_recreated_topic() {
    // Why: it went on at its old position, which counted as its first.
    let steps = "consumer c assign=t-0 auto.offset.reset=earliest · produce p t value=a count=3 · wait 1s · freeze c · delete t \
        · topic t replicas=1,2,3 · produce p t value=b count=5 · thaw c · wait 100s";
    assert_verdict(&format!("{CLUSTER} · {steps}"), "read-within 20s", (Broken, Some(Finding::SkippedWithoutGroup)));
}

#[test]
fn a_record_that_was_read_without_an_ack_can_still_be_lost() {
    // Why: the run ended before the unclean election, and only acknowledged records raised a doubt.
    let scenario = "cluster brokers=2 · topic t replicas=1,2 unclean.leader.election.enable=true · producer p acks=0 \
        · consumer c assign=t-0 · wait 2s · stop 2 · produce p t value=a · wait 2s · kill 1 · start 2";
    assert_verdict(scenario, "nothing-read-lost", (NotTested, Some(Finding::UnreplicatedRead)));
}

#[test]
fn a_record_of_an_open_transaction_is_not_late_yet() {
    // Why: it broke the promise, although the same run kept it once the transaction was aborted.
    let open = "consumer c topics=t group=g isolation.level=read_committed · wait 5s · produce p t value=a \
        · producer x transactional.id=x · begin x · produce x t value=b · kill x";
    assert_verdict(&format!("{CLUSTER} · {open} · wait 40s"), "read-within 30s", (NotTested, Some(Finding::PendingReads)));
    assert_verdict(&format!("{CLUSTER} · {open} · produce p t value=c · wait 40s"), "read-within 30s", (Broken, Some(Finding::ReadDelay)));
}

#[test]
fn a_partition_that_is_added_after_the_group_has_left_is_unread() {
    // Why: the group had no progress there, so nothing waited for it.
    let steps = "consumer c topics=t group=g · wait 5s · produce p t value=a · wait 1s · close c · partitions t 2 \
        · produce p t partition=1 value=b · wait 100s";
    assert_verdict(&format!("{CLUSTER} · {steps}"), "read-within 20s", (NotTested, Some(Finding::PendingReads)));
}

#[test]
fn a_killed_consumer_does_not_commit() {
    // Why: it did, which hid the repeated read after its crash.
    let steps = "consumer c topics=t group=g auto.offset.reset=earliest enable.auto.commit=false · wait 5s · produce p t value=a \
        · wait 1s · after 500ms commit c · kill c · wait 1s · start c · wait 60s";
    assert_verdict(&format!("{CLUSTER} · {steps}"), "read-once", (Broken, Some(Finding::ReadTwice)));
}

#[test]
fn a_replay_of_records_from_before_the_first_position_is_not_late() {
    // Why: they were taken for records that the group had skipped.
    let steps = "rate p t 2/s · consumer c topics=t group=g · wait 60s · seek c t-0 0 · wait 5s";
    assert_verdict(&format!("{CLUSTER} · {steps}"), "read-within 20s", (Kept, None));
}

#[test]
fn a_late_start_without_a_group_is_a_doubt_even_within_the_limit() {
    // Why: only a group's was, although this consumer never gets the first record either.
    let steps = "consumer c assign=t-0 · isolate c · produce p t value=a · wait 20s · heal · wait 10s · produce p t value=b · wait 1s";
    assert_verdict(&format!("{CLUSTER} · {steps}"), "read-within 60s", (NotTested, Some(Finding::LateStart)));
}

#[test]
fn a_closed_consumer_has_begun_to_read_a_topic_that_is_deleted_later() {
    // Why: without a group, it never got an assignment, and so counted as still starting.
    let steps = "consumer c assign=t-0 · wait 1s · produce p t value=a · wait 1s · close c · delete t";
    assert_verdict(&format!("{CLUSTER} · {steps}"), "read-within 20s", (Kept, None));
}

#[test]
fn a_reset_does_not_end_the_wait_of_records_that_were_never_read() {
    // Why: all records counted from the reset on.
    let steps = "consumer c topics=t group=g · wait 5s · produce p t value=a · wait 1s · close c · produce p t value=b · wait 100s \
        · reset g t-0@0 · start c · wait 5s";
    assert_verdict(&format!("{CLUSTER} · {steps}"), "read-within 20s", (Broken, Some(Finding::ReadDelay)));
}

#[test]
fn a_replay_can_be_the_first_read() {
    // Why: without an earlier read, nothing showed that the record lies before the first position.
    let steps = "produce p t value=a · consumer c topics=t group=g · wait 60s · seek c t-0 0 · wait 1s";
    assert_verdict(&format!("{CLUSTER} · {steps}"), "read-within 20s", (Kept, None));
}

#[test]
fn a_deleted_topic_does_not_hide_a_partition_that_was_never_read() {
    // Why: the consumer had read another partition, and so counted as started.
    let steps = "topic u replicas=2 · cut 2 c · consumer c assign=t-0,u-0 auto.offset.reset=earliest · produce p t value=a · produce p u value=b \
        · wait 100s · delete u";
    assert_verdict(&format!("{CLUSTER} · {steps}"), "read-within 20s", (NotTested, Some(Finding::NeverStarted)));
}

#[test]
fn a_share_group_skips_a_record_that_is_lost_between_its_acquisition_and_its_delivery() {
    // Why: the acquisition counted as a read, and a lost record did not count as undelivered.
    let scenario = "cluster brokers=1 · topic t replicas=1 · producer p · config group=g share.auto.offset.reset=earliest \
        · share c topics=t group=g · wait 12s · produce p t value=a · wait 200ms · cut 1 -> c · produce p t value=b · wait 25s \
        · power-loss 1 · wait 15s · heal · start 1 · wait 2m";
    assert_eq!(assert_verdict(scenario, "read-all", (Broken, Some(Finding::Skipped))), 1);
}

#[test]
fn a_record_that_arrives_after_its_loss_is_not_the_one_that_has_its_offset() {
    // Why: its wait was measured from the append of the new record, and the new record counted as read twice.
    let scenario = "cluster brokers=3 · topic t replicas=1 · producer p acks=1 · consumer c topics=t group=g · wait 12s · produce p t value=a \
        · wait 200ms · freeze c · produce p t value=b · wait 1s · power-loss 1 keep=t-0:1 · wait 12s · start 1 · produce p t value=c \
        · thaw c · wait 30s";
    assert_verdict(scenario, "read-once", (Kept, None));
    assert_verdict(scenario, "read-within 5s", (Broken, Some(Finding::ReadDelay)));
}

/// The topic `t` keeps the aborted record `a` and loses its marker. The next transaction writes to it, and is committed.
const LOST_ABORT_MARKER: &str = "cluster brokers=4 transaction.state.log.min.isr=1 share.coordinator.state.topic.min.isr=1 \
    · topic t replicas=1,2 unclean.leader.election.enable=true · topic in replicas=3,4 · producer seed · producer p transactional.id=x \
    · consumer c topics=in group=g auto.offset.reset=earliest enable.auto.commit=false · wait 15s · produce seed in value=1 · wait 1s \
    · begin p · produce p t value=a · stop 2 · wait 2s · abort p · wait 2s · kill 1 · wait 15s · start 2 · wait 15s \
    · seek c in-0 0 · wait 2s · begin p · produce p t value=a · offsets p c · commit p · wait 5s";

#[test]
fn an_aborted_record_that_the_log_commits_is_no_all_clear() {
    // Why: on Kafka 4.4.0, a `read_committed` consumer got the output of one input twice, and so did a share group. All promises were kept.
    assert_eq!(assert_verdict(LOST_ABORT_MARKER, "effect-once", (Broken, Some(Finding::AbortedOutputCommitted))), 1);
    assert_verdict(LOST_ABORT_MARKER, "no-aborted-read", (NotTested, Some(Finding::AbortUndone)));
    let shared = |isolation| {
        format!(
            "{LOST_ABORT_MARKER} · config group=s share.auto.offset.reset=earliest share.isolation.level={isolation} \
             · share s topics=t group=s · wait 20s"
        )
    };
    assert_eq!(assert_verdict(&shared("read_committed"), "no-aborted-read", (Broken, Some(Finding::AbortedRead))), 1);
    assert_verdict(&shared("read_uncommitted"), "no-aborted-read", (NotTested, Some(Finding::AbortUndone)));
}

#[test]
fn a_record_that_is_read_and_lost_and_retried_is_read_twice() {
    // Why: on Kafka 4.4.0 the consumer got the record twice, but the copies counted as two records, and only one of them as stored.
    let scenario = "cluster brokers=3 · topic t replicas=1,2 unclean.leader.election.enable=true · producer p \
        · consumer c topics=t group=g auto.offset.reset=earliest · wait 10s · produce p t value=a · wait 1s · stop 2 · wait 3s \
        · cut 1 -> p · send p t value=b · wait 2s · kill 1 · wait 12s · start 2 · wait 60s";
    assert_eq!(assert_verdict(scenario, "read-once", (Broken, Some(Finding::RetryReadAgain))), 1);
    assert_verdict(scenario, "stored-once", (Kept, None));
}

#[test]
fn a_transaction_that_its_coordinator_has_forgotten_is_committed_by_the_next() {
    // Why: the abort succeeded without a marker, and all promises were kept.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 min.insync.replicas=2 flush.messages=1 · producer p transactional.id=x \
        · wait 15s · stop 1 · start 1 · wait 5s · stop 2 · start 2 · wait 5s · stop 3 · start 3 · wait 10s · begin p \
        · produce p t value=aborted · power-loss 1 · power-loss 2 · power-loss 3 · wait 12s · start 1 · start 2 · start 3 \
        · wait 15s · abort p · wait 2s · begin p · produce p t value=good · commit p · wait 5s";
    assert_verdict(scenario, "no-aborted-read", (NotTested, Some(Finding::AbortUndone)));
    let pipeline = "cluster brokers=4 transaction.state.log.replication.factor=1 transaction.state.log.min.isr=1 transaction.state.log.num.partitions=1 \
        · topic t replicas=3,4 · topic in replicas=3,4 · producer seed · producer p transactional.id=x \
        · consumer c topics=in group=g auto.offset.reset=earliest enable.auto.commit=false · wait 15s \
        · produce seed in value=1 · wait 1s · stop transaction-coordinator:x · start transaction-coordinator:x · wait 10s \
        · begin p · produce p t key=A value=a · power-loss transaction-coordinator:x · wait 12s \
        · start transaction-coordinator:x · wait 10s · abort p · wait 2s · seek c in-0 0 · wait 2s · begin p \
        · produce p t key=B value=b · offsets p c · commit p · wait 5s";
    assert_verdict(pipeline, "effect-once", (Broken, Some(Finding::AbortedOutputCommitted)));
}

#[test]
fn a_value_that_compaction_replaces_with_an_aborted_one_is_lost() {
    // Why: this counted only while some replica still had the value. Kafka 4.4.0 also ends without it.
    let scenario = "cluster brokers=4 transaction.state.log.min.isr=1 \
        · topic t replicas=1,2 unclean.leader.election.enable=true cleanup.policy=compact segment.ms=1000 min.cleanable.dirty.ratio=0.01 \
        · producer p transactional.id=x · wait 15s · begin p · produce p t key=k value=good · commit p · wait 1s · begin p \
        · produce p t key=k value=aborted · stop 2 · wait 2s · abort p · wait 2s · kill 1 · wait 15s · start 2 · wait 15s \
        · start 1 · wait 10s · begin p · produce p t key=j value=1 · commit p · wait 5s · begin p \
        · produce p t key=j value=2 · commit p · wait 60s";
    assert_eq!(assert_verdict(scenario, "nothing-lost", (Broken, Some(Finding::LostInCompaction))), 1);
}

#[test]
fn a_lost_record_has_still_overtaken_an_earlier_one() {
    // Why: the consumer got `b` before `a`, but only `a` is in the log.
    let scenario = "cluster brokers=3 · topic t replicas=1,2 unclean.leader.election.enable=true \
        · producer p enable.idempotence=false retry.backoff.ms=1000 \
        · consumer c topics=t group=g auto.offset.reset=earliest · wait 10s · produce p t key=k value=0 · wait 1s · stop 2 \
        · wait 3s · slow 1 p latency=50ms · on Produce t-0 error NOT_ENOUGH_REPLICAS · send p t key=k value=a \
        · after 10ms send p t key=k value=b · wait 500ms · kill 1 · wait 12s · start 2 · wait 60s";
    assert_verdict(scenario, "key-order", (Broken, Some(Finding::OutOfOrder)));
}

#[test]
fn an_abort_before_the_first_position_tests_nothing() {
    // Why: the promise was kept, although no reader had come to the aborted record.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 · producer p transactional.id=x · wait 5s · begin p \
        · produce p t value=a · abort p · wait 2s · consumer c topics=t group=g isolation.level=read_committed · wait 10s \
        · begin p · produce p t value=b · commit p · wait 3s";
    assert_verdict(scenario, "no-aborted-read", (NotTested, None));
    assert_verdict(&scenario.replace("group=g", "group=g auto.offset.reset=earliest"), "no-aborted-read", (Kept, None));
}

#[test]
fn neither_a_reset_nor_a_lost_duplicate_is_a_retry_that_was_read_again() {
    // Why: an operator asked for the second read in one run. In the other, the copies were lost only after both had been read.
    let reset = "cluster brokers=5 · topic t replicas=1,2 unclean.leader.election.enable=true · producer p \
        · consumer c topics=t group=g auto.offset.reset=earliest · wait 20s · produce p t value=a · wait 1s · stop 2 \
        · wait 3s · cut 1 -> p · send p t value=b · wait 2s · close c · kill 1 · wait 12s · start 2 · wait 60s \
        · reset g t-0@0 · start c · wait 20s";
    assert_verdict(reset, "read-once", (Kept, None));
    let duplicate = "cluster brokers=3 · topic t replicas=1,2 unclean.leader.election.enable=true · producer p enable.idempotence=false \
        · consumer c topics=t group=g auto.offset.reset=earliest · wait 10s · produce p t value=a · wait 1s · stop 2 \
        · wait 3s · on Produce t-0 lose response · produce p t value=b · wait 10s · kill 1 · wait 12s · start 2 · wait 30s";
    assert_verdict(duplicate, "read-once", (Kept, None));
}

#[test]
fn an_operator_can_reset_a_share_group() {
    // Why: only a consumer group's reset was recognized, so the records that the operator had asked for broke `read-once`.
    let scenario = format!(
        "{CLUSTER} · config group=s share.auto.offset.reset=earliest · share c topics=t group=s · wait 12s · produce p t value=a count=2 \
         · wait 3s · close c · reset s t-0@0 · wait 20s · start c · wait 30s"
    );
    assert_eq!(assert_verdict(&scenario, "read-once", (Kept, None)), 4);
    assert_verdict(&scenario, "read-all", (Kept, None));
    assert_verdict(&scenario, "read-within 10s", (Kept, None));
}

#[test]
fn the_slower_of_two_consumers_with_assign_does_not_seek() {
    // Why: its read came after the other one's commit, and passed for a deliberate replay.
    let consumer = |name| format!("consumer {name} assign=t-0 group=g auto.offset.reset=earliest");
    let start = format!("{CLUSTER} · {} · produce p t value=a · wait 8s", consumer("c"));
    let rivals = format!("{start} · {} · isolate c · wait 2s · produce p t value=b · wait 8s · heal · wait 10s", consumer("d"));
    assert_eq!(assert_verdict(&rivals, "read-once", (Broken, Some(Finding::ReadTwice))), 1);
    assert_verdict(&format!("{start} · seek c t-0 0 · wait 2s"), "read-once", (Kept, None));
}

#[test]
fn an_abort_between_the_offsets_of_two_readers_tests_nothing() {
    // Why: one reader had left before the aborted record and the other began after it, but the promise was kept.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 · producer p transactional.id=x \
        · consumer e topics=t group=e isolation.level=read_committed auto.offset.reset=earliest · wait 10s \
        · begin p · produce p t value=a · commit p · wait 2s · close e · wait 2s · begin p · produce p t value=b · abort p · wait 2s \
        · consumer c topics=t group=g isolation.level=read_committed · wait 10s · begin p · produce p t value=c · commit p · wait 3s";
    assert_verdict(scenario, "no-aborted-read", (NotTested, None));
    assert_verdict(&scenario.replace("· close e ", ""), "no-aborted-read", (Kept, None));
}

#[test]
fn a_later_reset_excuses_no_second_read() {
    // Why: any reset after the first read counted, also one at the end of the test.
    let scenario = "cluster brokers=5 · topic t replicas=1,2 unclean.leader.election.enable=true · producer p \
        · consumer c topics=t group=g auto.offset.reset=earliest · wait 20s · produce p t value=a · wait 1s · stop 2 · wait 3s \
        · cut 1 -> p · send p t value=b · wait 2s · kill 1 · wait 12s · start 2 · wait 60s · close c · wait 2s · reset g t-0@0 · wait 2s";
    assert_verdict(scenario, "read-once", (Broken, Some(Finding::RetryReadAgain)));
}

#[test]
fn a_reset_that_kafka_refuses_excuses_no_second_read() {
    // Why: the group has a member, so it never went back on purpose.
    let scenario = "cluster brokers=5 · topic t replicas=1,2 unclean.leader.election.enable=true · producer p \
        · consumer c topics=t group=g auto.offset.reset=earliest · wait 20s · produce p t value=a · wait 1s · stop 2 · wait 3s \
        · cut 1 -> p · send p t value=b · wait 2s · reset g t-0@0 · kill 1 · wait 12s · start 2 · wait 60s";
    assert_verdict(scenario, "read-once", (Broken, Some(Finding::RetryReadAgain)));
}

#[test]
fn a_consumer_without_a_group_can_miss_a_tombstone() {
    // Why: it keeps the deleted value for good, but that was found only for groups.
    let scenario = "cluster brokers=3 · producer p \
        · topic t replicas=1,2,3 cleanup.policy=compact delete.retention.ms=1000 segment.ms=1000 min.cleanable.dirty.ratio=0.01 \
        · consumer c assign=t-0 · wait 5s · produce p t key=a value=v · wait 2s · poll c off · wait 2s · produce p t key=z value=v \
        · wait 2s · produce p t key=a · rate p t 1/s key=b · wait 2m · rate p off · poll c on · wait 10s";
    assert_verdict(scenario, "read-within 10m", (Broken, Some(Finding::SkippedWithoutGroup)));
}

#[test]
fn no_reader_waits_for_a_marker_or_an_aborted_record() {
    // Why: a new leader's log end includes the markers, and a consumer's end was judged before the transaction's.
    let begun = "cluster brokers=3 · topic t replicas=1,2,3 · producer p transactional.id=x";
    let written = "wait 5s · begin p · produce p t value=v count=3";
    for end in ["kill", "close"] {
        let scenario =
            format!("{begun} · consumer c topics=t group=g · {written} · wait 1s · {end} c · commit p · wait 1s · stop 1 · wait 20s");
        assert_verdict(&scenario, "read-within 10s", (Kept, None));
    }
    let closed = format!(
        "{begun} · consumer c assign=t-0 isolation.level=read_committed · {written} · commit p · begin p · produce p t value=w \
         · wait 20s · close c"
    );
    assert_verdict(&format!("{closed} · wait 2s"), "read-within 10s", (NotTested, Some(Finding::PendingReads)));
    assert_verdict(&format!("{closed} · abort p · wait 2s"), "read-within 10s", (Kept, None));
    assert_verdict(&format!("{closed} · commit p · wait 2s"), "read-within 10s", (Broken, Some(Finding::ReadDelay)));
}

#[test]
fn a_replay_after_a_reset_is_not_out_of_order() {
    // Why: the replayed records were compared with those of the first pass, but only while another group was lagging.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 · producer p · consumer c topics=t group=g metadata.max.age.ms=1000 \
        · consumer d topics=t group=h · wait 5s · close d · produce p t partition=0 key=a value=v count=2 · partitions t 2 · wait 10s \
        · produce p t partition=1 key=a value=w count=2 · wait 10s · close c · reset g t-0@0 · start c · wait 10s";
    assert_verdict(scenario, "key-order", (NotTested, Some(Finding::KeyInSeveralPartitions)));
}

#[test]
fn an_abort_that_a_group_has_jumped_over_tests_nothing() {
    // Why: everything between the group's first position and its latest read counted as fetched.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 · producer p transactional.id=x \
        · consumer c topics=t group=g isolation.level=read_committed auto.offset.reset=earliest · wait 10s · begin p · produce p t · commit p \
        · wait 2s · close c · wait 2s · begin p · produce p t · abort p · wait 2s · reset g t-0@4 · start c · wait 10s \
        · begin p · produce p t · commit p · wait 3s";
    assert_verdict(scenario, "no-aborted-read", (NotTested, None));
    assert_verdict(&scenario.replace("· reset g t-0@4 ", ""), "no-aborted-read", (Kept, None));
}

#[test]
fn a_reset_of_one_partition_does_not_hide_the_disorder_of_another() {
    // Why: the record in partition 0 is read for the first time, and after a later one with its key.
    let scenario = "cluster brokers=3 · topic t partitions=2 replication=3 · producer p · consumer c topics=t group=g auto.offset.reset=earliest \
        · wait 6s · close c · produce p t partition=0 key=a value=1 · produce p t partition=1 key=a value=2 \
        · consumer e assign=t-1 group=g auto.offset.reset=earliest · wait 6s · close e · reset g t-1@1 · start c · wait 10s";
    assert_verdict(scenario, "key-order", (Broken, Some(Finding::OutOfOrder)));
}

#[test]
fn a_group_that_is_reset_to_an_abort_comes_to_it() {
    // Why: the report said that no consumer had.
    let scenario = format!(
        "{CLUSTER} · producer x transactional.id=x · wait 3s · begin x · produce x t · abort x · wait 1s · produce p t \
         · consumer c topics=t group=g isolation.level=read_committed · wait 12s · close c · wait 2s · reset g t-0@0 · start c · wait 12s"
    );
    assert_verdict(&scenario, "no-aborted-read", (Kept, None));
}

#[test]
fn a_share_group_does_not_skip_a_record_of_which_it_has_received_another_copy() {
    // Why: the retried copy was acquired, never delivered and then lost, and counted as a record that was never read.
    let scenario = "cluster brokers=3 · topic t replicas=1 · producer p enable.idempotence=false retry.backoff.ms=200 \
        · share c topics=t group=g · wait 20s · on Produce t lose response · send p t key=k value=v · wait 100ms · cut 1 -> c · await p \
        · lose-disk 1 · wait 12s · heal · start 1 · wait 120s";
    assert_verdict(scenario, "read-all", (NotTested, Some(Finding::Undelivered)));
}

#[test]
fn a_pipeline_has_not_processed_what_a_killed_consumer_had_read() {
    // Why: the input counted as read, although it was deleted before the next process could read it.
    let scenario = |while_down: &str| {
        format!(
            "cluster brokers=1 · topic t replicas=1 · topic u replicas=1 · producer s · producer p transactional.id=x \
             · consumer c topics=t group=g auto.offset.reset=earliest enable.auto.commit=false · wait 8s \
             · produce s t value=a · wait 1s · begin p · produce p u value=A · offsets p c · commit p \
             · produce s t value=b · wait 1s · kill c · {while_down} · start c · produce s t value=c · wait 60s \
             · begin p · produce p u value=C · offsets p c · commit p · wait 5s"
        )
    };
    assert_verdict(&scenario("delete-records t-0 2"), "effect-once", (NotTested, Some(Finding::PossiblyDroppedInput)));
    assert!(!run(&scenario("delete-records t-0 2")).review().has_passed());
    assert_verdict(&scenario("wait 1s"), "effect-once", (Kept, None));
}

#[test]
fn input_that_an_automatic_commit_has_passed_can_still_take_effect() {
    // Why: the pipeline went back after a pause and processed the input once, but was said not to have read it again.
    for (more_input, back) in [("wait 1s", "seek c t-0 1"), ("produce s t value=c", "seek c t-0 1"), ("wait 1s", "wait 1s")] {
        let scenario = format!(
            "cluster brokers=1 · topic t replicas=1 · topic u replicas=1 · producer s · producer p transactional.id=x \
             · consumer c topics=t group=g auto.offset.reset=earliest · wait 8s \
             · produce s t value=a · wait 100ms · begin p · produce p u value=A · offsets p c · commit p \
             · produce s t value=b · wait 100ms · begin p · produce p u value=B1 · abort p · wait 6s · {back} · {more_input} · wait 100ms \
             · begin p · produce p u value=B2 · offsets p c · commit p · wait 5s"
        );
        assert_verdict(&scenario, "effect-once", (NotTested, Some(Finding::PlainCommit)));
    }
}

#[test]
fn a_reset_counts_even_if_a_member_joins_while_it_is_replicated() {
    // Why: the records that the reset replayed were reported as read twice.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 · producer p · consumer c topics=t group=g auto.offset.reset=earliest \
        · produce p t value=v count=10 · wait 10s · close c · wait 2s · after 100ms reset g t-0@0 · after 90ms start c · wait 20s";
    assert_eq!(assert_verdict(scenario, "read-once", (Kept, None)), 20);
}

#[test]
fn a_share_group_has_received_the_records_from_before_its_reset() {
    // Why: those that were deleted before the second pass were said never to have reached a member.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 · producer p · config group=g share.auto.offset.reset=earliest \
        · share c topics=t group=g · wait 12s · produce p t value=v count=10 · wait 2s · close c · wait 2s · reset g t-0@2 \
        · delete-records t-0 5 · wait 2s · after 1ms start c · wait 30s";
    assert_verdict(scenario, "read-all", (Kept, None));
    assert_verdict(scenario, "read-within 10s", (Kept, None));
}

#[test]
fn a_removed_member_reads_for_its_group_until_it_is_restarted() {
    // Why: its late read did not count once the other member had left, but the reads of a new consumer with its name did.
    let start = "cluster brokers=3 offsets.topic.num.partitions=2 · topic t replicas=3 · producer p · consumer c0 topics=t group=g";
    let late = format!(
        "{start} · consumer c1 topics=t group=g · wait 12s · produce p t value=a · wait 12s · freeze c0 · produce p t value=b · wait 43s \
         · power-loss 3 · close c1 · thaw c0 · wait 5s · start 3 · wait 60s"
    );
    assert_eq!(assert_verdict(&late, "read-all", (Kept, None)), 2);
    let replaced = format!(
        "{start} · wait 8s · produce p t value=a · wait 6s · kill c0 · produce p t value=b count=3 · wait 60s \
         · consumer c0 assign=t-0 auto.offset.reset=earliest · wait 10s"
    );
    assert_eq!(assert_verdict(&replaced, "read-all", (NotTested, Some(Finding::Unread))), 3);
}

const TWO_TOPICS: &str = "cluster brokers=3 · topic t replicas=1,2,3 · topic u replicas=2,3,1 · producer p";

#[test]
fn a_wait_before_the_first_position_outlives_the_consumer() {
    // Why: nothing held that wait, so a restart, a close or another subscription erased it.
    let cut_off =
        format!("{TWO_TOPICS} · send p t · send p u · wait 1s · consumer c assign=t-0,u-0 auto.offset.reset=earliest · cut c 1 · wait 60s");
    assert_verdict(&format!("{cut_off} · kill c · heal · start c · wait 5s"), "read-within 20s", (Broken, Some(Finding::ReadDelay)));
    for end in ["close c", "close c · heal · start c · wait 5s", "kill c · consumer c assign=u-0 · wait 5s"] {
        assert_verdict(&format!("{cut_off} · {end}"), "read-within 20s", (NotTested, Some(Finding::DelayedJoin)));
    }
    let isolated = format!(
        "{TWO_TOPICS} · consumer c topics=t group=g auto.offset.reset=earliest · wait 8s · send p t · wait 7s · isolate c \
         · subscribe c topics=t,u · send p u · wait 60s"
    );
    for end in ["close c · wait 60s", "subscribe c topics=t · heal · wait 60s"] {
        assert_verdict(&format!("{isolated} · {end}"), "read-all", (NotTested, Some(Finding::NeverStarted)));
    }
}

#[test]
fn records_wait_exactly_while_some_consumer_of_the_reader_wants_them() {
    // Why: consumers with `assign` were not counted among those that want a partition, and a new definition did not end the old one.
    let member = format!("{TWO_TOPICS} · consumer c topics=t group=g auto.offset.reset=earliest");
    let alone = format!("{TWO_TOPICS} · consumer c assign=t-0 auto.offset.reset=earliest · wait 2s · send p t · wait 1s · kill c");
    let has_read = format!("{member} · wait 8s · send p t · wait 7s");
    for late in [
        format!("{has_read} · consumer d assign=t-0 group=g · wait 1s · subscribe c topics=u · wait 5s · kill d · send p t · wait 60s"),
        format!("{alone} · send p t · wait 60s · consumer c assign=t-0 group=g auto.offset.reset=earliest · wait 10s"),
        format!(
            "{TWO_TOPICS} · consumer c assign=t-0 group=g auto.offset.reset=earliest · wait 8s · send p t · wait 7s · kill c · send p t \
             · wait 19s · consumer c topics=t group=g · wait 30s"
        ),
    ] {
        assert_verdict(&late, "read-within 20s", (Broken, Some(Finding::ReadDelay)));
    }
    for unwanted in [
        format!(
            "{TWO_TOPICS} · produce p t value=a · reset g t-0@1 · consumer c assign=t-0,u-0 group=g · wait 5s · send p u · wait 60s · close c"
        ),
        format!("{member} · wait 1s · subscribe c topics=u · wait 8s · send p t · send p u · wait 60s"),
        format!("{alone} · consumer c assign=u-0 auto.offset.reset=earliest · send p t · send p u · wait 60s"),
        format!("{has_read} · subscribe c topics=u · wait 5s · send p t · wait 60s · consumer d assign=t-0 group=g · wait 5s"),
        format!(
            "{TWO_TOPICS} · consumer c assign=t-0 group=g auto.offset.reset=earliest · wait 8s · send p t · wait 7s · kill c \
             · consumer c assign=u-0 group=g auto.offset.reset=earliest · wait 2s · send p t · send p u · wait 60s"
        ),
    ] {
        assert_verdict(&unwanted, "read-within 20s", (Kept, None));
    }
}

#[test]
fn a_share_group_that_a_fault_makes_start_late_gets_no_all_clear() {
    // Why: it begins at the end of the log by default, so it never got the records that were written meanwhile.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 · producer p · share s topics=t group=g · isolate s · wait 3s \
        · produce p t count=3 · wait 20s · heal s · wait 15s · produce p t · wait 5s";
    assert_verdict(scenario, "read-all", (NotTested, Some(Finding::LateStart)));
}

#[test]
fn an_offset_reset_is_no_seek_although_a_commit_arrives_after_it() {
    // Why: the second read was then below the committed offset, and passed for a deliberate one.
    let scenario = "cluster brokers=3 · producer p · consumer c topics=o group=g process=200ms auto.offset.reset=earliest · wait 8s \
        · send p o value=v1 · on Fetch o error OFFSET_OUT_OF_RANGE · wait 11s";
    assert_verdict(scenario, "read-once", (Broken, Some(Finding::ReadTwice)));
}

#[test]
fn a_lost_record_that_arrives_after_its_successor_is_not_read_twice() {
    // Why: two records with the same offset were taken for one.
    let scenario = "cluster brokers=3 · topic t replicas=1 · producer p \
        · consumer c topics=t group=g auto.offset.reset=earliest session.timeout.ms=6000 · wait 8s · pause c · produce p t value=old · wait 1s \
        · power-loss 1 · wait 12s · start 1 · wait 40s · produce p t value=new · consumer d topics=t group=g auto.offset.reset=earliest \
        · wait 20s · resume c · wait 20s";
    assert_eq!(assert_verdict(scenario, "read-once", (Kept, None)), 2);
}

#[test]
fn records_that_a_group_comes_back_for_have_waited() {
    // Why: they were read after 100 s, and the report said "each within 3.1 s".
    let start = "cluster brokers=3 · topic t · producer p · consumer c topics=t group=g auto.offset.reset=earliest · produce p t · wait 6s";
    for moves in [
        "close c · produce p t count=3 · reset g t-0@3 · start c · wait 100s · close c · reset g t-0@1 · start c",
        "poll c off · produce p t count=3 · seek c t-0 3 · poll c on · wait 100s · seek c t-0 1",
    ] {
        let scenario = format!("{start} · {moves} · wait 6s");
        assert_verdict(&scenario, "read-within 30s", (Broken, Some(Finding::ReadDelay)));
        assert_verdict(&scenario, "read-within 200s", (Kept, None));
    }
}

#[test]
fn a_consumer_without_a_group_skips_the_records_that_it_seeks_past() {
    // Why: only a reset of its position counted.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 min.insync.replicas=2 · producer p · produce p t value=a count=3 \
        · consumer c assign=t-0 auto.offset.reset=earliest · wait 6s · poll c off · wait 1s · produce p t value=b count=3 \
        · seek c t-0 5 · poll c on · wait 100s";
    assert_eq!(assert_verdict(scenario, "read-within 30s", (Broken, Some(Finding::SkippedWithoutGroup))), 2);
}

#[test]
fn a_reset_that_was_undone_excuses_no_reread() {
    // Why: the group read everything again because its offsets had expired, and that passed for the replay.
    let scenario = "cluster brokers=3 offsets.retention.minutes=1 offsets.retention.check.interval.ms=5000 \
        · topic t replicas=1,2,3 min.insync.replicas=2 · producer p · produce p t value=a count=3 \
        · consumer c topics=t group=g auto.offset.reset=earliest · wait 12s · close c · reset g t-0@0 · reset g t-0@3 · start c \
        · wait 12s · close c · wait 100s · start c · wait 10s";
    assert_eq!(assert_verdict(scenario, "read-once", (Broken, Some(Finding::ReadTwice))), 3);
}

#[test]
fn a_reset_forward_excuses_no_reread() {
    // Why: the group read records again because it had crashed before its commit, and that passed for a replay.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 min.insync.replicas=2 · producer p \
        · consumer c topics=t group=g auto.offset.reset=earliest enable.auto.commit=false · produce p t value=a · wait 10s · commit c \
        · produce p t value=b count=4 · wait 1s · kill c · wait 50s · reset g t-0@2 · start c · wait 6s";
    assert_eq!(assert_verdict(scenario, "read-once", (Broken, Some(Finding::ReadTwice))), 3);
}

#[test]
fn a_consumer_that_has_fetched_the_offsets_of_a_group_may_read_for_it() {
    // Why: it read the same records as a member and never committed, and the promise was kept.
    assert_verdict(include_str!("runs/assign-reads-for-members-group.txt"), "read-once", (NotTested, Some(Finding::UnattributedReads)));
}

#[test]
fn a_long_wait_for_the_first_position_counts_although_the_records_were_just_stored() {
    // Why: the group had been running for two minutes, never got five acknowledged records, and the promise was kept.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 min.insync.replicas=2 · producer p \
        · consumer c topics=t group=g auto.offset.reset=by_duration:PT1M · wait 20s · stop 2 · stop 3 · send p t value=a count=5 \
        · wait 95s · start 2 · start 3 · await p · produce p t value=b · wait 60s";
    assert_verdict(scenario, "read-all", (NotTested, Some(Finding::LateStart)));
}

#[test]
fn a_member_that_leaves_before_its_first_fetch_has_started_the_group() {
    // Why: the records that were written until the next member came seemed to be older than the group.
    for promise in ["read-all", "read-within 5s"] {
        assert_verdict(include_str!("runs/restart-before-first-fetch.txt"), promise, (NotTested, Some(Finding::LateStart)));
    }
}

#[test]
fn a_former_member_may_go_on_reading_for_its_group() {
    // Why: its lookup of the offsets was taken for that of a member, so its later reads counted for no group.
    assert_verdict(include_str!("runs/assign-after-leaving.txt"), "read-once", (NotTested, Some(Finding::UnattributedReads)));
}

#[test]
fn a_response_after_a_handover_may_have_been_dropped() {
    // Why: the application got each record once, but the promise was reported as broken.
    assert_verdict(include_str!("runs/fetch-answered-after-unassign.txt"), "read-once", (NotTested, Some(Finding::FetchedAgain)));
}

#[test]
fn a_skip_in_a_partition_without_a_commit_is_no_all_clear() {
    // Why: librdkafka commits no partition from which it got no record, so that partition counted for no group.
    for promise in ["read-all", "read-within 3s"] {
        assert_verdict(include_str!("runs/skip-in-uncommitted-partition.txt"), promise, (NotTested, Some(Finding::PassedWithoutCommit)));
    }
}

#[test]
fn input_that_a_pipeline_passes_without_a_commit_is_no_all_clear() {
    // Why: only input below a committed offset counted, although the group will never read this record again.
    assert_verdict(
        include_str!("runs/aborted-input-passed-without-commit.txt"),
        "effect-once",
        (NotTested, Some(Finding::UncertainEffect)),
    );
}

#[test]
fn a_reset_by_a_member_that_never_reads_excuses_a_second_read() {
    // Why: the admin client of KafkaJS has to join the group for its reset, and the replay was reported as a lost commit.
    let recording = include_str!("runs/reset-by-member.txt");
    assert_verdict(recording, "read-once", (Kept, None));
    assert_verdict(&recording.replace("connect ops", "connect shop"), "read-once", (Broken, Some(Finding::ReadTwice)));
}

#[test]
fn a_consumer_whose_group_has_another_type_has_never_started() {
    // Why: the reads of the consumer group hid that the share group with its name could not even form.
    let both = "cluster brokers=3 · topic t replicas=1,2,3 · producer p · consumer c topics=t group=g auto.offset.reset=earliest · wait 8s \
        · share s topics=t group=g · produce p t value=a · wait 20s";
    assert_verdict(both, "read-all", (NotTested, Some(Finding::NeverStarted)));
}

#[test]
fn expire_ends_the_session_and_the_locks_of_a_share_member() {
    // Why: it said so and did nothing. `explore` then blamed a correct application for the wait, and never saw a redelivery.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nshare s topics=t group=g share.acknowledgement.mode=explicit\n\
                    wait 20s\nproduce p t\nwait 1s\npause s\nexpire s\nwait 100ms";
    let facts = runner::run(scenario).facts;
    assert!(facts.iter().any(|entry| matches!(entry.fact, Fact::MemberLeft { expired: true, .. })));
    assert!(facts.iter().any(|entry| matches!(entry.fact, Fact::RecordsShared { change: ShareChange::LockExpired, .. })));
}

#[test]
fn a_trigger_finds_the_acknowledgements_in_a_share_fetch() {
    // Why: by default, a share consumer sends no request of their own for them, so no fault could strike there.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nshare s topics=t group=g\n\
                    on ShareAcknowledge g lose request\nwait 20s\nproduce p t\nwait 5s";
    let facts = runner::run(scenario).facts;
    let struck = facts.iter().position(|entry| matches!(entry.fact, Fact::FaultInjected { .. })).expect("the fault strikes");
    assert!(facts[..struck].iter().any(|entry| matches!(entry.fact, Fact::RecordsRead { .. })));
}

#[test]
fn new_records_are_on_their_way_only_to_a_consumer_that_can_read() {
    // Why: the records of the last second were left out in silence, also for a consumer that had been stuck for a minute.
    let start = "cluster brokers=3 · topic o replicas=1,2,3 · producer p · promise read-all \
        · consumer c topics=o group=g auto.offset.reset=earliest process=1s max.poll.records=1 · produce p o value=a · wait 10s";
    for fault in ["isolate c", "cut 1 c", "pause c", "poll c off"] {
        let scenario = format!("{start} · {fault} · wait 20s · produce p o value=b count=50");
        assert_eq!(assert_verdict(&scenario, "read-all", (NotTested, Some(Finding::Unread))), 50, "{fault}");
    }
    assert_says(&run(&format!("{start} · produce p o value=b count=50")), &["All promises kept", "unread records from the last second"]);
}

#[test]
fn a_seek_excuses_its_whole_replay_however_many_fetches_it_takes() {
    // Why: only a fetch that began below the committed offset counted as part of the seek.
    let seek = "cluster brokers=3 · topic o replicas=1,2,3 · producer p \
        · consumer c topics=o group=g auto.offset.reset=earliest max.partition.fetch.bytes=1 enable.auto.commit=false \
        · produce p o value=a · wait 10s · commit c · produce p o value=b · produce p o value=c · wait 1s · seek c o-0 0 · wait 10s";
    assert_verdict(seek, "read-once", (Kept, None));
    assert_eq!(assert_verdict(&format!("{seek} · kill c · start c · wait 60s"), "read-once", (Broken, Some(Finding::ReadTwice))), 2);
    let handover = "cluster brokers=3 · topic o replicas=1,2,3 · producer p \
        · consumer c topics=o group=g auto.offset.reset=earliest max.poll.records=1 process=2s \
        · produce p o value=a count=8 · wait 30s · seek c o-0 0 · wait 7s · close c · start c · wait 90s";
    assert_verdict(handover, "read-once", (Kept, None));
}

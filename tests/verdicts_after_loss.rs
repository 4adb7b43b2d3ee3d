//! Tests that a loss of records or of the metadata does not erase what had happened before it.

use crate::stock_clients::{TestServer, produce};
use crate::verdicts::{assert_says, assert_verdict, run};
use kafka_playground::kafka::fact::Fact;
use kafka_playground::lab::why::{CauseKind, CauseStep, WhyTarget, cause_chain};
use kafka_playground::sim::SECOND;
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::{Broken, Kept, NotTested};

const CLUSTER: &str = "cluster brokers=2 · topic t replicas=1,2 · producer p enable.idempotence=false";
const CONSUMER: &str = "consumer c topics=t group=g auto.offset.reset=earliest · wait 6s";
/// The controller loses the topic, and a new one takes its name.
const NEW_TOPIC: &str =
    "lose-disk 3001 · start 3001 · wait 20s · start 1 · start 2 · wait 20s · kill p · start p · produce p t value=new count=2 · wait 2m";
const EMPTY_LOGS: &str = "lose-disk 1 · lose-disk 2 · start 1 · start 2 · wait 6m · produce p t value=new count=2 · wait 1m";

#[test]
fn a_group_has_read_a_lost_topic_even_after_it_was_replaced() {
    // Why: the new topic once erased all reads of the old one, so that the group seemed to have skipped them.
    for elections in ["wait 1s", "stop 1 · wait 5s · start 1 · wait 15s"] {
        let before = format!("{CLUSTER} · {CONSUMER} · {elections} · produce p t value=old · wait 1s");
        let scenario = format!("{before} · stop c · wait 1s · {NEW_TOPIC}");
        let reading = format!("{scenario} · start c · wait 20s");
        assert_eq!(assert_verdict(&reading, "read-all", (Kept, None)), 3);
        assert_eq!(assert_verdict(&reading, "nothing-lost", (Broken, Some(Finding::Lost))), 1);
        assert_verdict(&reading, "read-once", (Kept, None));
        assert_says(&run(&reading), &["Based on 3 records acknowledged and 3 read"]);
        // The records of the new topic wait for the group, whatever epoch the old topic had reached.
        let late = format!("{before} · kill c · {NEW_TOPIC} · start c · wait 20s");
        assert_verdict(&late, "read-within 1m", (Broken, Some(Finding::ReadDelay)));
        let unread = format!("{before} · kill c · produce p t value=unread · {NEW_TOPIC} · start c · wait 20s");
        assert_eq!(assert_verdict(&unread, "read-all", (Broken, Some(Finding::Skipped))), 1);
    }
}

#[test]
fn a_duplicate_or_a_reordering_that_was_read_outlasts_its_loss() {
    // Why: the consumer has acted on these records. A later loss once turned the broken promises into kept ones.
    let harm = "on Produce t-0 lose response · produce p t value=twice \
        · on Produce t-0 error NOT_ENOUGH_REPLICAS · send p t value=a · wait 6ms · send p t value=b · wait 10s";
    for loss in [NEW_TOPIC, EMPTY_LOGS] {
        let read = format!("{CLUSTER} · {CONSUMER} · {harm} · {loss}");
        assert_eq!(assert_verdict(&read, "stored-once", (Broken, Some(Finding::StoredTwice))), 1);
        assert_eq!(assert_verdict(&read, "key-order", (Broken, Some(Finding::OutOfOrder))), 1);
        let unread = format!("{CLUSTER} · wait 6s · {harm} · {loss}");
        assert_verdict(&unread, "stored-once", (Kept, None));
        assert_verdict(&unread, "key-order", (Kept, None));
    }
}

#[test]
fn an_equal_record_does_not_make_up_for_a_lost_one() {
    // Why: two increments of a counter have equal contents, and the second one hid the loss of the first.
    let mut server = TestServer::new();
    server.connect(1, "app", 1);
    ["cut 1 2", "cut 1 3"].into_iter().for_each(|line| server.apply_line(line));
    server.request(1, 1, produce(1, &["counter=+1"]));
    server.run(SECOND);
    server.apply_line("kill 1");
    server.run(20 * SECOND);
    server.connect(2, "app", 2);
    server.request(2, 1, produce(-1, &["counter=+1"]));
    server.run(SECOND);
    assert_says(&server.open_recording(), &["NOT TESTED  No acknowledged record is lost", "orders-0@0 was acknowledged and is gone"]);
    assert!(!server.open_recording().review().has_passed());
}

#[test]
fn a_producer_does_not_inherit_the_transaction_of_its_name() {
    // Why: its records counted as aborted, so their loss went unreported.
    let scenario = "cluster brokers=2 · topic t replicas=1,2 · producer p transactional.id=x · begin p · produce p t value=a · abort p \
        · close p · producer p acks=1 · produce p t value=b · wait 1s · cut 1 2 · produce p t value=c · kill 1 · wait 20s";
    assert_eq!(assert_verdict(scenario, "nothing-lost", (Broken, Some(Finding::Lost))), 1);
}

#[test]
fn new_records_at_deleted_offsets_have_to_be_read() {
    // Why: a power loss takes the log start offset back, and the verdict still took everything below the old one for deleted.
    let start = "cluster brokers=1 · topic t replicas=1 · producer p · produce p t value=a count=5 · delete-records t-0 5 · power-loss 1 \
        · wait 6s · start 1 · wait 40s · consumer c topics=t group=g auto.offset.reset=earliest · wait 10s · produce p t value=b · wait 10s";
    let skipping = format!("{start} · close c · produce p t value=c count=3 · reset g t-0@3 · start c · wait 20s");
    assert_eq!(assert_verdict(&skipping, "read-all", (Broken, Some(Finding::Skipped))), 2);
    assert_verdict(&format!("{start} · kill c · produce p t value=c count=3 · wait 1m"), "read-all", (NotTested, Some(Finding::Unread)));
    let late = "consumer d topics=t group=h auto.offset.reset=earliest · wait 20s";
    let deleting = format!("{start} · produce p t value=c count=6 · wait 1s · delete-records t-0 2 · {late}");
    assert_verdict(&deleting, "read-all", (Kept, None));
}

#[test]
fn deleted_records_that_come_back_are_still_aborted() {
    // Why: a truncation forgot the aborted transactions before the log start offset, and a crash then made their records readable.
    let scenario = "cluster brokers=3 broker.session.timeout.ms=3000 broker.heartbeat.interval.ms=500 \
        · topic t replicas=1,2 min.insync.replicas=1 · producer p transactional.id=x · producer q acks=1 · wait 31s \
        · begin p · produce p t value=aborted count=2 · abort p \
        · wait 1s · produce q t value=ok · wait 1s · delete-records t-0 4 · cut 1 2 · produce q t value=tail · isolate 1 \
        · wait 6s · heal · wait 20s · kill 2 · wait 6s · kill 1 · wait 6s · start 1 · wait 10s \
        · consumer c assign=t-0 auto.offset.reset=earliest isolation.level=read_committed · wait 5s";
    assert_verdict(scenario, "no-aborted-read", (Kept, None));
}

#[test]
fn a_deleted_record_is_not_lost_with_its_commit_marker() {
    // Why: the abort marker of the next transaction seemed to undo a record that had been deleted on purpose.
    let scenario = |before_loss: &str, after_abort: &str| {
        format!(
            "cluster brokers=2 transaction.state.log.replication.factor=1 transaction.state.log.min.isr=1 \
             transaction.state.log.num.partitions=1 · topic t replicas=2 · producer x transactional.id=x \
             · begin x · produce x t · commit x · {before_loss} · begin x · produce x t \
             · power-loss 2 keep=t-0:1 · start 2 · wait 20s · abort x · wait 5s · {after_abort}"
        )
    };
    assert_verdict(&scenario("delete-records t-0 1", "wait 1s"), "nothing-lost", (Kept, None));
    assert_verdict(&scenario("wait 1s", "delete-records t-0 1"), "nothing-lost", (Broken, Some(Finding::Lost)));
}

#[test]
fn a_group_that_starts_at_the_end_misses_no_earlier_loss() {
    // Why: its first position was the offset of a record that had been lost ten minutes before.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 min.insync.replicas=2 · producer p acks=1 · produce p t value=x count=3 \
        · cut 1 2 · cut 1 3 · produce p t value=a · kill 1 · wait 15s · heal · start 1 · wait 10m \
        · consumer c topics=t group=g · wait 10s · produce p t value=b · wait 5s · read c";
    assert_verdict(scenario, "read-all", (Kept, None));
    assert_verdict(scenario, "read-within 30s", (Kept, None));
}

#[test]
fn a_record_that_expired_unread_stays_skipped_when_its_disk_is_lost() {
    // Why: the log began at offset 0 again, so the group never had to pass the record.
    let scenario = "cluster brokers=3 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 log.retention.check.interval.ms=1000 \
        · topic t replicas=1 retention.ms=20000 · producer p · consumer c topics=t group=g auto.offset.reset=earliest \
        · wait 30s · produce p t value=a · wait 6s · kill c · produce p t value=b · wait 5m · lose-disk 1 · start 1 \
        · stop 2 · start 2 · start c · wait 60s · read c";
    assert_verdict(scenario, "read-within 40s", (Broken, Some(Finding::Skipped)));
}

#[test]
fn a_later_member_does_not_change_where_its_group_began() {
    // Why: `auto.offset.reset` was taken from the last member, so one with `latest` excused what the group had missed.
    let scenario = |first: &str, name: &str, last: &str| {
        format!(
            "cluster brokers=3 · topic t replicas=1,2,3 · producer p acks=1 · wait 1s · cut 1 2 · cut 1 3 · produce p t value=a · kill 1 \
             · wait 15s · heal · start 1 · wait 1m · consumer c topics=t group=g auto.offset.reset={first} · wait 10s \
             · produce p t value=b · wait 10s · close c · consumer {name} topics=t group=g auto.offset.reset={last} · wait 10s"
        )
    };
    for name in ["c", "d"] {
        assert_verdict(&scenario("earliest", name, "latest"), "read-all", (Broken, Some(Finding::Skipped)));
        assert_verdict(&scenario("latest", name, "earliest"), "read-all", (Kept, None));
    }
}

#[test]
fn a_duplicate_is_no_reordering_for_a_reader_that_goes_back() {
    // Why: the first copy was left out of the reader's order, after a `seek` or a truncation, so the second one came too late.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 min.insync.replicas=1 \
        · producer p acks=1 enable.idempotence=false batch.size=1 retry.backoff.ms=1000 · produce p t value=x \
        · on Produce t times=1 error NOT_ENOUGH_REPLICAS_AFTER_APPEND · send p t key=k value=a · send p t key=k value=b \
        · wait 5s · consumer c assign=t-0 · wait 2s · seek c t-0 2 · wait 2s · seek c t-0 0 · wait 2s \
        · produce p t key=k value=c · wait 1s · cut 1 2 · cut 1 3 · produce p t value=lost · wait 60s · kill 1 · wait 20s \
        · elect unclean t-0 · wait 5s";
    assert_verdict(scenario, "key-order", (Kept, None));
    let scenario = "cluster brokers=1 · topic t replicas=1 · producer p acks=1 enable.idempotence=false batch.size=1 \
        · produce p t value=x count=2 · consumer c assign=t-0 · wait 2s · produce p t value=lost · wait 1s \
        · power-loss 1 keep=t-0:1 · wait 15s · start 1 · wait 30s \
        · on Produce t times=1 error NOT_ENOUGH_REPLICAS_AFTER_APPEND · send p t key=k value=a · send p t key=k value=b \
        · wait 5s · produce p t key=k value=c · wait 5s · read c";
    assert_verdict(scenario, "key-order", (Kept, None));
}

#[test]
fn overwritten_records_keep_their_place_in_the_order_of_reads() {
    // Why: their offsets were used again in the same epoch, and they seemed to have been read before all others.
    let scenario = "cluster brokers=1 seed=853 profile=3.9-zk zookeeper.session.timeout.ms=2000 group.initial.rebalance.delay.ms=0 group.min.session.timeout.ms=500 group.consumer.min.session.timeout.ms=3000 group.consumer.min.heartbeat.interval.ms=500 \
        · topic t · producer p9 enable.idempotence=false batch.size=1 request.timeout.ms=1000 \
        · producer x10 transactional.id=x request.timeout.ms=1000 · producer calm \
        · consumer c12 topics=t group=g auto.offset.reset=earliest metadata.max.age.ms=3000 · begin x10 \
        · send x10 t count=2 · send x10 t · send p9 t · send p9 t · send x10 t · commit x10 · send p9 t count=2 \
        · begin x10 · producer x64 transactional.id=x request.timeout.ms=1000 · begin x64 · send x64 t · wait 5000ms \
        · wait 7000ms · abort x64 · power-loss 1 keep=t-0:8 · wait 3000ms · start 1 · begin x64 · send x64 t · commit x64";
    assert_ne!(run(&format!("{scenario} · promise key-order")).review().verdicts[0].outcome, Broken);
}

#[test]
fn a_directory_that_fails_before_the_controller_knows_its_replicas_loses_nothing() {
    // Why: the leader began an empty log in its other directory, and its followers truncated theirs.
    let scenario = "cluster brokers=3 log.dirs=a,b · topic t replicas=1,2,3/1,2,3 min.insync.replicas=2 · producer p \
        · produce p t partition=1 value=a · lose-dir 1 b · wait 60s";
    assert_verdict(scenario, "nothing-lost", (Kept, None));
    assert_verdict(scenario, "online-within 5s", (Kept, None));
}

#[test]
fn a_loss_keeps_its_time_when_the_topic_is_deleted() {
    // Why: the verdict gave the end of the run as the time of the loss.
    let loss =
        "cluster brokers=2 · topic t replicas=1,2 · producer p acks=1 · produce p t · wait 1s · cut 1 2 · produce p t · kill 1 · wait 15s";
    let time = |then| run(&format!("{loss} · {then} · promise nothing-lost")).review().verdicts[0].worst_case_time().expect("a loss");
    assert_eq!(time("delete t · wait 5s"), time("wait 5s"));
}

#[test]
fn a_leader_that_only_its_clients_cannot_reach_puts_no_record_at_risk() {
    // Why: the run failed with "the leader was down or cut off", although only the producer was.
    let scenario = "cluster brokers=3 · topic o replicas=1,2,3 min.insync.replicas=2 · producer p · stop 3 · produce p o value=1";
    assert_verdict(&format!("{scenario} · isolate p · wait 10s"), "nothing-lost", (Kept, None));
    assert_verdict(&format!("{scenario} · isolate 1 · wait 1s"), "nothing-lost", (NotTested, Some(Finding::Unreplicated)));
}

#[test]
fn a_second_unclean_election_is_named_as_the_cause_of_a_loss() {
    // Why: the partition was still recovering from the first one, and the new leader had another record at that offset.
    let lab = run(
        "cluster brokers=2 broker.session.timeout.ms=4000 · topic t replicas=1,2 unclean.leader.election.enable=true · producer p \
        · kill 1 · wait 10s · produce p t value=first · kill 2 · start 1 · wait 10s · produce p t value=second · kill 1 · start 2 · wait 20s",
    );
    let (partition, position) = lab.world().lost_records().into_iter().rfind(|(_, of)| of.epoch > 1).expect("the second record is lost");
    let is_cause =
        |step: &CauseStep| matches!(&step.what, CauseKind::Fact(of) if matches!(of.fact, Fact::LeaderElected { to: 2, unclean: true, .. }));
    assert!(cause_chain(&lab, &WhyTarget::Record(partition, position)).iter().any(is_cause));
}

#[test]
fn a_record_that_a_reader_passes_after_a_loss_and_gets_later_is_out_of_order() {
    // Why: the consumer kept its position and got b, and a only after its restart. That was excused as if it had sought over a.
    let consumer = "consumer c topics=t group=g auto.offset.reset=earliest enable.auto.commit=false";
    // The delay keeps the consumer from rejoining its group before it is closed.
    let scenario = format!(
        "cluster brokers=1 profile=3.9-zk offsets.topic.replication.factor=1 group.initial.rebalance.delay.ms=6000 · topic t replicas=1 \
        · producer p acks=1 enable.idempotence=false · produce p t value=lost · {consumer} · wait 10s · cut 1 c · wait 1s · lose-disk 1 \
        · wait 20s · start 1 · wait 20s · produce p t key=k value=a · produce p t key=k value=b · heal · wait 5s · close c"
    );
    assert_verdict(&scenario, "key-order", (Kept, None));
    assert_verdict(&format!("{scenario} · {consumer} · wait 60s"), "key-order", (Broken, Some(Finding::OutOfOrder)));
}

#[test]
fn a_reset_back_after_a_loss_is_no_reordering() {
    // Why: the operator's reset past a record was taken for a position that the consumer had kept after the loss.
    let consumer = "consumer c topics=t group=g auto.offset.reset=earliest · wait 10s · close c · wait 1s";
    let scenario = format!(
        "cluster brokers=1 · topic t replicas=1 · producer p acks=1 enable.idempotence=false · produce p t value=x · {consumer} \
        · produce p t value=y · produce p t key=k value=a · produce p t key=k value=b · reset g t-0@3 · {consumer} · reset g t-0@2 \
        · {consumer} · power-loss 1 keep=t-0:0 · start 1 · wait 30s · produce p t key=k value=c count=2"
    );
    assert_verdict(&scenario, "key-order", (Kept, None));
}

#[test]
fn an_aborted_read_has_its_own_time_if_its_offset_was_used_before() {
    // Why: the report gave the time at which a committed record had been read at that offset, more than a minute earlier.
    let lab = run(
        "cluster brokers=3 seed=92 broker.session.timeout.ms=3000 broker.heartbeat.interval.ms=500 replica.lag.time.max.ms=4000 \
        offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 transaction.state.log.min.isr=1 unclean.leader.election.enable=true \
        · topic orders replicas=2/2 min.insync.replicas=1 · producer p1 transactional.id=t transaction.timeout.ms=20000 request.timeout.ms=3000 \
        · consumer c1 topics=orders group=g auto.offset.reset=earliest isolation.level=read_committed · wait 6s \
        · begin p1 · send p1 orders partition=0 key=k1 value=v1 · wait 100ms · kill p1 · start p1 \
        · begin p1 · send p1 orders partition=0 key=k6 value=v6 · commit p1 · lose-disk 2 · start 2 \
        · begin p1 · send p1 orders partition=0 key=k8 value=v8 · send p1 orders partition=0 key=k9 value=v9 · commit p1 \
        · power-loss 2 keep=orders-0:6 · start 2 · send p1 orders partition=0 key=k11 value=v11 · wait 4s",
    );
    assert_says(&lab, &["reads nothing that was aborted (1:13.588)"]);
}

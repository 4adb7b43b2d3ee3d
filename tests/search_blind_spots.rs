//! Tests that a search gives no all-clear if its own few records bypass what ordinary traffic would run into.

use crate::search_scope::of_node;
use crate::search_verdicts::{self, spec};
use kafka_playground::language::command::Promise;
use kafka_playground::search::evidence::{NotTestedReason, SearchOutcome};
use kafka_playground::search::fault::{FaultDuration, FaultKind, NodeClass, NodeSelector};
use kafka_playground::search::report::{SearchReport, SearchSpec};
use kafka_playground::sim::SECOND;
use kafka_playground::text::Lang;
use kafka_playground::text::search::untried_case_labels;

/// Searches without random runs. They find most of this harm, but the doubts must also hold when they miss it.
fn search(spec: SearchSpec) -> SearchReport {
    search_verdicts::search(SearchSpec { random_within_scope: 0, ..spec })
}

/// Searches with single crashes of 50 s. The `lines` follow a cluster of three brokers, and are separated by `·`.
fn outcome(lines: &str, promise: Promise) -> SearchOutcome {
    let scenario = format!("cluster brokers=3\n{}\n", lines.replace(" · ", "\n"));
    search(SearchSpec { promise, lasts: vec![FaultDuration::For(50 * SECOND)], ..spec(&scenario, &[FaultKind::Kill], 1) }).outcome()
}

#[test]
fn keys_that_have_moved_while_unread_leave_their_order_untested() {
    // Why: one more record of the key was read before the earlier ones, but the search used keys of its own.
    let outcome = |wait: &str| {
        let lines = format!(
            "topic t replicas=1,2,3 · producer p metadata.max.age.ms=1000 · consumer c topics=t group=g process=400ms max.poll.records=1 \
             metadata.max.age.ms=1000 auto.offset.reset=earliest · wait 5s · produce p t key=a count=30 · partitions t 2 · wait {wait}"
        );
        outcome(&lines, Promise::KeyOrder)
    };
    assert_eq!(outcome("5s"), SearchOutcome::NotTested(NotTestedReason::KeysMoved { topic: "t".into() }));
    assert_eq!(outcome("30s"), SearchOutcome::Kept);
}

#[test]
fn a_producer_that_believes_in_a_deleted_partition_leaves_its_writes_untested() {
    // Why: its keyed records timed out without any fault, but the search named partitions that exist.
    let lines = "topic t partitions=6 replication=3 · producer p · produce p t · delete t · topic t replicas=1,2,3 · wait 5s";
    let reason = NotTestedReason::StaleMetadata { producer: "p".into(), topic: "t".into() };
    assert_eq!(outcome(lines, Promise::WriteWithin(60 * SECOND)), SearchOutcome::NotTested(reason));
}

#[test]
fn a_producer_without_keys_gets_none_for_a_compacted_topic() {
    // Why: all of its further records would be refused, but those of the search had a key.
    let lines = "topic t replicas=1,2,3 · producer p · produce p t · config t cleanup.policy=compact · wait 1s";
    assert_eq!(outcome(lines, Promise::WriteWithin(60 * SECOND)), SearchOutcome::Broken);
}

#[test]
fn a_fault_that_outlasts_the_tombstones_leaves_a_compacted_topic_untested() {
    // Why: a key that was deleted during such a fault came back, but the search deleted none.
    let outcome = |ms: u32| {
        let lines =
            format!("topic t replicas=1,2,3 cleanup.policy=compact delete.retention.ms={ms} · producer p · produce p t key=a value=1");
        outcome(&lines, Promise::NothingLost)
    };
    assert_eq!(outcome(10_000), SearchOutcome::NotTested(NotTestedReason::NoDeletions { topic: "t".into() }));
    assert_eq!(outcome(600_000), SearchOutcome::Kept);
}

#[test]
fn an_offset_beyond_the_end_of_the_log_leaves_the_reads_untested() {
    // Why: the records of the search left it out of range, so the group went back to the start. A stream made it skip records.
    let lines = "topic t replicas=1,2,3 · producer p · consumer c topics=t group=g auto.offset.reset=earliest · produce p t · wait 10s \
                 · close c · reset g t-0@500 · after 20s start c";
    let reason = NotTestedReason::OffsetBeyondEnd { group: "g".into(), partition: "t-0".into() };
    assert_eq!(outcome(lines, Promise::ReadAll), SearchOutcome::NotTested(reason));
}

#[test]
fn a_slow_consumer_gets_a_stream_that_it_can_keep_up_with() {
    // Why: it got none, although the backlog after a fault made it exceed `max.poll.interval.ms` and read records again.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p\n\
                    consumer c topics=t group=g auto.offset.reset=earliest process=1s max.poll.interval.ms=10000\nproduce p t\nwait 13s\n";
    let spec =
        SearchSpec { promise: Promise::ReadOnce, lasts: vec![FaultDuration::For(50 * SECOND)], ..spec(scenario, &[FaultKind::Cut], 1) };
    assert_eq!(search(spec).outcome(), SearchOutcome::Broken);
}

#[test]
fn a_class_of_nodes_that_no_chosen_fault_can_strike_is_listed_as_not_tried() {
    // Why: ZooKeeper can't lose its disk, and the all-clear seemed to cover it.
    let scenario = "cluster brokers=3 profile=3.9-zk\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p\nwait 12s\n";
    let nodes = [NodeClass::Brokers, NodeClass::Controllers].map(NodeSelector::Role).into();
    let report = search(SearchSpec { nodes, lasts: vec![FaultDuration::For(SECOND)], ..spec(scenario, &[FaultKind::LoseDisk], 1) });
    assert!(report.left_out.roles.contains(&NodeClass::Controllers));
}

#[test]
fn a_round_trip_that_outlasts_a_heartbeat_is_no_all_clear() {
    // Why: these settings were a remedy without a cost. Over such a link, Kafka 4.4.0 fenced its three brokers 22 times in 37 s.
    let outcome = |latency: u32| {
        let cluster = "cluster brokers=2 broker.session.timeout.ms=2500 broker.heartbeat.interval.ms=625";
        let scenario = format!("{cluster}\ntopic t replicas=1,2\nslow 2 3001 latency={latency}ms\nproducer p\nwait 8s\n");
        search(of_node(&scenario, Promise::NothingLost, FaultKind::Kill, "1", 1)).outcome()
    };
    assert_eq!([outcome(200), outcome(350)], [SearchOutcome::Kept, SearchOutcome::NotTested(NotTestedReason::DelayNearTimeout)]);
}

#[test]
fn a_delay_near_a_timeout_is_no_all_clear() {
    // Why: the search's two records got through in time. With a stream, the follower leaves the ISR and the leader has the only copy.
    let outcome = |line: &str| {
        let scenario = format!("cluster brokers=2\ntopic t replicas=1,2\nproducer p\nwait 2200ms\n{line}\n");
        search(of_node(&scenario, Promise::NothingLost, FaultKind::LoseDisk, "1", 1)).outcome()
    };
    for line in ["disk 2 latency=40s", "slow 1 2 latency=14s", "slow 1 2 latency=1ms jitter=20s", "slow 1 2 latency=1ms loss=3/4"] {
        assert_eq!(outcome(line), SearchOutcome::NotTested(NotTestedReason::DelayNearTimeout), "{line}");
        assert_ne!(outcome(&format!("after 1s {line}")), SearchOutcome::Kept, "after 1s {line}");
    }
    for line in ["disk 2 latency=1s", "slow 1 2 latency=500ms loss=1/10"] {
        assert_eq!(outcome(line), SearchOutcome::Kept, "{line}");
    }
}

#[test]
fn a_long_wait_for_more_bytes_is_no_all_clear() {
    // Why: the search's two records reached `fetch.min.bytes`, but a single one waited for 15 s without any fault.
    for consumer in ["consumer c assign=t-0", "share c group=g topics=t"] {
        let outcome = |wait_ms: u32| {
            let consumer = format!("{consumer} fetch.min.bytes=100 fetch.max.wait.ms={wait_ms}");
            let scenario = format!("cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nproduce p t\n{consumer}\nwait 18s\n");
            search(of_node(&scenario, Promise::ReadWithin(10 * SECOND), FaultKind::Pause, "3", 1)).outcome()
        };
        for found in [20_000, 9_900].map(outcome) {
            assert!(matches!(found, SearchOutcome::NotTested(NotTestedReason::LongBatchingWait { .. })), "{consumer}: {found:?}");
        }
        assert_eq!(outcome(2_000), SearchOutcome::Kept, "{consumer}");
    }
}

#[test]
fn a_single_record_waits_for_linger_ms() {
    // Why: the search's records filled the small batch, so the longest wait was 1 s.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p linger.ms=10000 batch.size=100\nwait 11s\n";
    assert_eq!(search(of_node(scenario, Promise::WriteWithin(5 * SECOND), FaultKind::Pause, "3", 1)).outcome(), SearchOutcome::Broken);
}

#[test]
fn a_failover_can_outlast_the_limit_for_timestamps() {
    // Why: the longest wait was 9 s, and the leader refused a record that had waited a little longer at another time.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3 message.timestamp.before.max.ms=9500\nproducer p\nwait 9500ms\n";
    let outcome = search(of_node(scenario, Promise::WriteWithin(100 * SECOND), FaultKind::Kill, "1", 15)).outcome();
    assert_eq!(outcome, SearchOutcome::Broken);
}

#[test]
fn a_blocked_connection_does_not_hide_that_writes_are_refused() {
    // Why: the search's writes queued behind one that waited for its ack. A second producer got NOT_ENOUGH_REPLICAS and gave up.
    let outcome = |retries: i32| {
        let topic = "topic t replicas=1,2,3 min.insync.replicas=3";
        let scenario = format!("cluster brokers=3\n{topic}\nproducer p retries={retries} request.timeout.ms=100000\nwait 8s\n");
        let (promise, lasts) = (Promise::WriteWithin(300 * SECOND), vec![FaultDuration::For(50 * SECOND)]);
        search(SearchSpec { promise, lasts, ..spec(&scenario, &[FaultKind::Cut], 1) }).outcome()
    };
    assert!(matches!(outcome(0), SearchOutcome::NotTested(NotTestedReason::BelowMinIsr { .. })));
    assert_eq!(outcome(i32::MAX), SearchOutcome::Kept);
}

#[test]
fn two_owners_of_a_partition_are_no_all_clear() {
    // Why: the search found nothing, but at 24 of 100 sampled times, the old and the new owner read the same records.
    let consumer = "topics=t group=g request.timeout.ms=5000";
    let scenario = format!(
        "cluster brokers=3 racks=a,a,b offsets.topic.num.partitions=2\ntopic t replicas=1 flush.messages=1\n\
         producer p acks=1 linger.ms=500\n\
         consumer c {consumer}\nconsumer d {consumer}\nwait 12s\n"
    );
    let outcome = |seconds: i64| {
        let lasts = vec![FaultDuration::For(seconds * SECOND)];
        search(SearchSpec { promise: Promise::ReadOnce, lasts, ..spec(&scenario, &[FaultKind::PowerLoss], 1) }).outcome()
    };
    assert_ne!(outcome(50), SearchOutcome::Kept);
    let outcome = outcome(150);
    assert!(matches!(outcome, SearchOutcome::NotTested(NotTestedReason::TwoOwners { .. })), "{outcome:?}");
}

#[test]
fn a_failover_can_outlast_max_block_ms() {
    // Why: the longest wait was 9.7 s, far from the promised time. Half a second later, the same crash made the commit fail.
    let scenario = "cluster brokers=3 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p transactional.id=x max.block.ms=10000\nwait 5s\n";
    let (promise, lasts) = (Promise::WriteWithin(60 * SECOND), vec![FaultDuration::For(15 * SECOND)]);
    assert_eq!(search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Kill], 1) }).outcome(), SearchOutcome::Broken);
}

#[test]
fn a_commit_does_not_hide_linger_ms() {
    // Why: the search commits at once, which flushes. In a transaction that stayed open, a record waited for 20 s without any fault.
    let outcome = |linger_ms: u32| {
        let scenario = format!("cluster brokers=3\ntopic t replicas=1,2,3\nproducer p transactional.id=x linger.ms={linger_ms}\nwait 8s\n");
        search(of_node(&scenario, Promise::WriteWithin(15 * SECOND), FaultKind::Pause, "3", 1)).outcome()
    };
    assert!(matches!(outcome(20_000), SearchOutcome::NotTested(NotTestedReason::LongBatchingWait { .. })));
    assert_eq!(outcome(2_000), SearchOutcome::Kept);
}

#[test]
fn one_outage_that_almost_reaches_the_limit_is_no_all_clear() {
    // Why: the longest wait was 10.1 s, but in three shards the same search sampled other times, and broke the promise.
    let scenario = "cluster brokers=3 uneven=on\ntopic t replicas=1,2\nproducer p\nwait 8s\n";
    let (promise, lasts) = (Promise::OnlineWithin(11 * SECOND), vec![FaultDuration::For(15 * SECOND)]);
    let outcome = search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Pause], 1) }).outcome();
    assert!(matches!(outcome, SearchOutcome::NotTested(NotTestedReason::CloseToLimit { .. })), "{outcome:?}");
}

#[test]
fn two_outages_that_almost_reach_the_limit_are_no_all_clear() {
    // Why: the longest wait was 15.9 s, and with another time between the same two crashes it was 16.9 s.
    let scenario = "cluster brokers=3 broker.session.timeout.ms=8000\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p\nwait 5s\n";
    let outcome = |seconds: i64| {
        let (promise, lasts) = (Promise::OnlineWithin(seconds * SECOND), vec![FaultDuration::For(SECOND)]);
        search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Kill], 2) }).outcome()
    };
    assert!(matches!(outcome(16), SearchOutcome::NotTested(NotTestedReason::CloseToLimit { .. })));
    assert_eq!(outcome(20), SearchOutcome::Kept);
}

#[test]
fn a_zookeeper_session_that_a_default_tick_can_prolong_is_no_all_clear() {
    // Why: the longest wait was 6.3 s, but with its default tickTime, ZooKeeper 3.8.4 took up to 8.9 s to expire a session of 6 s.
    let scenario = "cluster brokers=3 profile=2.3-zk\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p\nwait 2s\n";
    let outcome = |seconds: i64| {
        let (promise, lasts) = (Promise::OnlineWithin(seconds * SECOND), vec![FaultDuration::For(25 * SECOND)]);
        search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Kill], 1) }).outcome()
    };
    assert!(matches!(outcome(8), SearchOutcome::NotTested(NotTestedReason::LateSessionExpiry { .. })));
    assert_eq!(outcome(10), SearchOutcome::Kept);
}

#[test]
fn a_session_that_one_request_can_outlast_is_no_all_clear() {
    // Why: the search found nothing, but at 5 of 120 sampled times, an isolated coordinator made the group read records again.
    let outcome = |session_ms: u32| {
        let scenario = format!(
            "cluster brokers=3 seed=3 offsets.topic.num.partitions=3\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p\n\
             consumer c topics=t group=g auto.offset.reset=earliest session.timeout.ms={session_ms}\nwait 13s\n"
        );
        let lasts = vec![FaultDuration::For(150 * SECOND)];
        search(SearchSpec { promise: Promise::ReadOnce, lasts, ..spec(&scenario, &[FaultKind::Isolate], 1) }).outcome()
    };
    assert!(matches!(outcome(11_000), SearchOutcome::NotTested(NotTestedReason::SessionAtRisk { .. })));
    assert_eq!(outcome(45_000), SearchOutcome::Kept);
}

#[test]
fn a_flush_timer_that_fires_before_the_read_is_no_all_clear() {
    // Why: a second later, the same records were read before their flush, and then lost.
    let scenario = "cluster brokers=3 racks=a,a,a log.flush.scheduler.interval.ms=100\n\
        topic t replicas=1,2,3 min.insync.replicas=2 flush.ms=100\nproducer p\nconsumer c topics=t group=g fetch.min.bytes=10000\n\
        wait 40s\n";
    let (promise, lasts) = (Promise::NothingReadLost, vec![FaultDuration::For(SECOND)]);
    let outcome = search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::PowerLoss], 1) }).outcome();
    assert!(matches!(outcome, SearchOutcome::NotTested(NotTestedReason::FlushedByChance { .. })), "{outcome:?}");
}

#[test]
fn a_record_that_is_lost_after_its_read_can_be_read_again() {
    // Why: in a request for two partitions, a record was read before its ack, lost, retried and read again.
    let scenario = "cluster brokers=3 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 racks=a,a,a\n\
        topic t replicas=1,2/1,3\nproducer p\nconsumer c topics=t group=g\nwait 12s\n";
    let (promise, lasts) = (Promise::ReadOnce, vec![FaultDuration::For(SECOND)]);
    let outcome = search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::PowerLoss], 1) }).outcome();
    assert!(matches!(outcome, SearchOutcome::NotTested(NotTestedReason::RetryAfterRead { .. })), "{outcome:?}");
}

#[test]
fn a_former_coordinator_can_refuse_a_commit_when_it_returns() {
    // Why: the search wrote only during a fault or long after it. A transaction 0.3 s after the heal failed.
    let scenario = "cluster brokers=3 seed=52 offsets.topic.num.partitions=2 transaction.state.log.num.partitions=2 \
        auto.leader.rebalance.enable=false replica.lag.time.max.ms=10000 replica.high.watermark.checkpoint.interval.ms=60000\n\
        topic t replicas=3,1,2/3,2,1/1,3,2 min.insync.replicas=2\nproducer p transactional.id=x delivery.timeout.ms=600000\n\
        wait 12s\nbegin p\nproduce p t partition=0 key=k0 value=old0\nproduce p t partition=1 key=k1 value=old1\n\
        produce p t partition=2 key=k2 value=old2\ncommit p\nwait 7s\n";
    let (promise, lasts) = (Promise::WriteWithin(100 * SECOND), vec![FaultDuration::For(15 * SECOND)]);
    let outcome = search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Isolate], 1) }).outcome();
    assert_eq!(outcome, SearchOutcome::Broken);
}

#[test]
fn the_session_of_a_kip_848_member_is_that_of_its_broker() {
    // Why: the search looked at the client's setting, and gave an all-clear. With five other seeds, it found a second read.
    let scenario = "cluster brokers=3 seed=5 offsets.topic.num.partitions=3 group.consumer.session.timeout.ms=30000 \
        group.consumer.min.session.timeout.ms=6000\n\
        topic t replicas=1,2,3 min.insync.replicas=2\nproducer p\n\
        consumer c topics=t group=g auto.offset.reset=earliest group.protocol=consumer\nwait 13s\n";
    let (promise, lasts) = (Promise::ReadOnce, vec![FaultDuration::For(150 * SECOND)]);
    let outcome = search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Isolate], 1) }).outcome();
    assert!(matches!(outcome, SearchOutcome::NotTested(NotTestedReason::SessionAtRisk { .. })), "{outcome:?}");
}

#[test]
fn a_write_to_the_former_leader_does_not_hide_a_former_coordinator() {
    // Why: the first transaction after the heal waited for its leader. In any other partition, its commit was refused.
    let scenario = "cluster brokers=4 seed=54 transaction.state.log.num.partitions=2 profile=2.3-zk replica.fetch.backoff.ms=8000\n\
        topic t replicas=2,4/4,3/3,2/1,2\nproducer p transactional.id=x request.timeout.ms=5000\nwait 12s\nslow 1 2 latency=200ms\n";
    let outcome = search(of_node(scenario, Promise::WriteWithin(60 * SECOND), FaultKind::Isolate, "1", 150)).outcome();
    assert_eq!(outcome, SearchOutcome::Broken);
}

#[test]
fn a_stale_replica_can_be_the_first_to_return_to_the_controller() {
    // Why: the search found no loss, although chance decides which broker returns first and wins the unclean election.
    let scenario = "cluster brokers=3 seed=5\ntopic o replicas=1,2,3 unclean.leader.election.enable=true\nproducer p\nwait 5s\n\
        cut 1 2\nproduce p o value=a\nwait 3s\n";
    for (version, node) in [("seed=5", "3001"), ("seed=1 profile=3.9-zk", "zk")] {
        let spec = of_node(&scenario.replace("seed=5", version), Promise::NothingLost, FaultKind::Isolate, node, 50);
        assert_eq!(search(spec).outcome(), SearchOutcome::Broken, "{version}");
    }
}

#[test]
fn a_group_that_has_not_noticed_a_new_partition_has_a_rebalance_ahead() {
    // Why: the search gave an all-clear. Five minutes later, the group read a record again without any fault.
    let scenario = "cluster brokers=3 offsets.topic.num.partitions=1\ntopic o replicas=1,2,3\ntopic n replicas=1,2,3\nproducer p\n\
        consumer c topics=o,n group=g auto.offset.reset=earliest enable.auto.commit=false\nwait 8s\nproduce p o value=1\n";
    let outcome = |change| search(of_node(&format!("{scenario}{change}"), Promise::ReadOnce, FaultKind::Pause, "2", 1)).outcome();
    assert_eq!(outcome(""), SearchOutcome::Kept);
    let reason = NotTestedReason::PendingRebalance { group: "g".into(), partition: "n-1".into() };
    assert_eq!(outcome("partitions n 2\n"), SearchOutcome::NotTested(reason));
}

#[test]
fn a_fault_just_below_the_session_timeout_is_tried_between_other_heartbeats() {
    // Why: the search found no loss. At almost half of all times, only the session of the stale replica survives.
    let scenario = "cluster brokers=3 seed=1\nstop 2\nwait 700ms\nstart 2\nwait 3s\n\
        topic o replicas=1,2,3 unclean.leader.election.enable=true\nproducer p\nwait 5s\ncut 1 2\nproduce p o value=a\nwait 3s\n";
    let mut spec = of_node(scenario, Promise::NothingLost, FaultKind::Isolate, "3001", 8);
    assert_eq!(search(spec.clone()).outcome(), SearchOutcome::Broken);
    spec.lasts.push(FaultDuration::For(4 * SECOND));
    assert_eq!(search(spec).outcome(), SearchOutcome::Broken);
}

#[test]
fn the_only_complete_replica_can_be_late_for_the_returning_controllers() {
    // Why: the search found no loss. But if broker 3 is still connecting when its session ends, a replica that has lost power leads.
    let scenario = "cluster brokers=3 racks=a,a,b controllers=3 controller-racks=a,a,b\n\
        topic t replicas=1,2,3 min.insync.replicas=2 unclean.leader.election.enable=true\nproducer p\nwait 12s\n";
    assert_ne!(search(spec(scenario, &[FaultKind::PowerLoss], 1)).outcome(), SearchOutcome::Kept);
    let three_sites = scenario.replace("a,a,b", "a,b,c");
    assert_eq!(search(spec(&three_sites, &[FaultKind::PowerLoss], 1)).outcome(), SearchOutcome::Kept);
}

#[test]
fn a_broker_can_be_late_for_a_controller_that_had_lost_power() {
    // Why: the search gave an all-clear. In a few runs of a hundred, the broker is still connecting when its new session ends.
    let scenario = "cluster brokers=3\ntopic t replicas=1\nproducer p\nwait 12s\n";
    let spec = SearchSpec { lasts: Vec::new(), ..of_node(scenario, Promise::OnlineWithin(2 * SECOND), FaultKind::PowerLoss, "3001", 1) };
    assert_eq!(search(spec).outcome(), SearchOutcome::Broken);
}

#[test]
fn a_session_can_expire_after_a_fault_that_is_shorter_than_its_timeout() {
    // Why: the search gave an all-clear. But the session counts from the last heartbeat, and lasts until TCP gets the next one through.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p\n\
        consumer c topics=t group=g auto.offset.reset=earliest\nwait 10s\n";
    for (kind, seconds) in [(FaultKind::Pause, 43), (FaultKind::Isolate, 40)] {
        assert_eq!(search(of_node(scenario, Promise::ReadOnce, kind, "c", seconds)).outcome(), SearchOutcome::Broken, "{kind:?}");
    }
}

#[test]
fn a_partition_without_a_share_start_offset_is_examined_separately() {
    // Why: the search wrote only to partitions that the group had read. In the quiet one, a new leader skips a record.
    let writes = |partitions: &[i32]| String::from_iter(partitions.iter().map(|index| format!("produce p t partition={index}\n")));
    let scenario = format!(
        "cluster brokers=3\ntopic t replicas={} min.insync.replicas=2\nproducer p\n{}share c topics=t group=g\nwait 20s\n{}wait 10s\n",
        ["1,2,3"; 6].join("/"),
        writes(&[0, 1, 2, 3, 4, 5]),
        writes(&[0, 2, 3, 4, 5])
    );
    assert_eq!(search(of_node(&scenario, Promise::ReadAll, FaultKind::Stop, "1", 15)).outcome(), SearchOutcome::Broken);
}

#[test]
fn a_fault_outlasts_the_reset_span_of_a_share_group() {
    // Why: the longest fault took 150 s, and the group skips records only after five minutes.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nconfig group=g share.auto.offset.reset=by_duration:PT5M\nproducer p\n\
        share c topics=t group=g\nwait 20s\n";
    let report = search(SearchSpec { promise: Promise::ReadAll, lasts: Vec::new(), ..spec(scenario, &[FaultKind::Kill], 0) });
    assert!(report.durations.contains(&FaultDuration::For(330 * SECOND)), "{:?}", report.durations);
}

#[test]
fn a_record_can_fail_although_its_delivery_never_times_out() {
    // Why: no fault lasted for the 200 s after which a record fails and leaves a gap, so the search gave an all-clear.
    for (topic, producer) in [("message.timestamp.before.max.ms=200000", ""), ("", "retries=200")] {
        let scenario = format!(
            "cluster brokers=3\ntopic t replicas=1,2 min.insync.replicas=2 {topic}\nproducer p delivery.timeout.ms=2147483647 {producer}\n\
             produce p t key=a value=0\nwait 5s\n"
        );
        let spec = SearchSpec { lasts: Vec::new(), ..of_node(&scenario, Promise::KeyOrder, FaultKind::Stop, "1", 1) };
        assert_eq!(search(spec).outcome(), SearchOutcome::Broken, "{topic}{producer}");
    }
}

#[test]
fn a_wait_just_below_the_retention_time_is_no_all_clear() {
    // Why: at a third of all times between two heartbeats, the wait was longer, and the records were deleted unread.
    let scenario = "cluster brokers=3 offsets.topic.num.partitions=3 log.retention.check.interval.ms=1000\n\
        topic t replicas=1,2,3 min.insync.replicas=2 retention.ms=44000\nproducer p\n\
        consumer c topics=t group=g auto.offset.reset=earliest\nproduce p t key=a value=0\nwait 5s\n";
    assert_ne!(search(of_node(scenario, Promise::ReadAll, FaultKind::Kill, "c", 15)).outcome(), SearchOutcome::Kept);
}

#[test]
fn traffic_that_commits_the_open_transaction_of_the_scenario_tests_nothing() {
    // Why: the search reported a longest wait of 553 ms for a scenario whose record waits 50 s without any fault.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer x transactional.id=x\n\
        consumer c topics=t group=g isolation.level=read_committed auto.offset.reset=earliest\nwait 10s\n\
        begin x\nproduce x t value=open\nafter 50s commit x\n";
    let outcome = |seconds: i64| search(of_node(scenario, Promise::ReadWithin(seconds * SECOND), FaultKind::Stop, "2", 1)).outcome();
    assert_eq!(outcome(45), SearchOutcome::Broken);
    assert_eq!(outcome(55), SearchOutcome::NotTested(NotTestedReason::OpenTransaction { producer: "x".into() }));
}

#[test]
fn the_traffic_does_not_save_a_record_that_the_scenario_loses() {
    // Why: the search's records caused a flush before the scheduled power loss, and it found no loss.
    let scenario = "cluster brokers=3 offsets.topic.num.partitions=3 · topic t replicas=1 flush.messages=2 · producer p \
        · produce p t value=a · after 20s power-loss 1 · after 35s start 1";
    let spec = of_node(&scenario.replace(" · ", "\n"), Promise::NothingLost, FaultKind::Pause, "1", 1);
    assert_eq!(search(spec).outcome(), SearchOutcome::Broken);
}

#[test]
fn records_that_a_share_consumer_never_acknowledges_are_no_all_clear() {
    // Why: the traffic kept both members from fetching, so the search cleared `read-once`. A single record is read twice.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nshare a topics=t group=g share.acknowledgement.mode=explicit\n\
        share b topics=t group=g share.acknowledgement.mode=explicit\nwait 20s\n";
    let reason = NotTestedReason::UnacknowledgedRecords { consumer: "a".into() };
    assert_eq!(search(of_node(scenario, Promise::ReadOnce, FaultKind::Pause, "3", 1)).outcome(), SearchOutcome::NotTested(reason));
}

#[test]
fn a_fault_outlasts_the_poll_interval_of_a_member_with_an_endless_session() {
    // Why: no duration reached the five minutes after which such a member loses its partitions.
    let scenario = "cluster brokers=3 group.max.session.timeout.ms=3600000\ntopic t replicas=1,2,3\nproducer p\n\
        consumer c topics=t group=g session.timeout.ms=3600000\nwait 20s\n";
    let report = search(SearchSpec { promise: Promise::ReadOnce, lasts: Vec::new(), ..spec(scenario, &[FaultKind::Pause], 0) });
    assert!(report.durations.contains(&FaultDuration::For(330 * SECOND)), "{:?}", report.durations);
}

#[test]
fn a_write_to_another_leader_delays_a_retry() {
    // Why: the search reported a longest wait of 30 s, and a record for another partition made it 59 s.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3/2,3,1/3,1,2 min.insync.replicas=2\nproducer p\n\
        produce p t partition=0\nproduce p t partition=1\nproduce p t partition=2\nwait 5s\n";
    let (promise, lasts) = (Promise::WriteWithin(35 * SECOND), vec![FaultDuration::For(15 * SECOND)]);
    assert_eq!(search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::PowerLoss], 1) }).outcome(), SearchOutcome::Broken);
}

#[test]
fn a_share_consumer_whose_leader_changes_may_read_records_again() {
    // Why: the search cleared `read-once`. After one earlier record, 76 of 700 clean shutdowns broke it.
    let scenario = "cluster brokers=3 offsets.topic.num.partitions=2\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p\n\
        config group=g share.auto.offset.reset=earliest\nshare s topics=t group=g\nwait 15s\n";
    let outcome = |broker| search(of_node(scenario, Promise::ReadOnce, FaultKind::Stop, broker, 15)).outcome();
    assert_eq!(outcome("1"), SearchOutcome::NotTested(NotTestedReason::ShareSessionLost { faults: vec!["stop 1".into()] }));
    assert_eq!(outcome("2"), SearchOutcome::Kept);
}

#[test]
fn a_partition_with_a_struck_request_is_examined_separately() {
    // Why: a healthy partition stood for one whose follower was about to leave the ISR, and the search found no loss.
    for fault in ["delay response 100s 4 3", "on Fetch t from=4 delay response 100s\nwait 2s"] {
        let scenario = format!("cluster brokers=4 replica.lag.time.max.ms=10000\ntopic t replicas=1,2/3,4\nproducer p\nwait 1s\n{fault}\n");
        let lasts = vec![FaultDuration::For(15 * SECOND)];
        assert_eq!(search(SearchSpec { lasts, ..spec(&scenario, &[FaultKind::LoseDisk], 1) }).outcome(), SearchOutcome::Broken, "{fault}");
    }
}

#[test]
fn a_fault_is_tried_at_each_distance_from_a_waiting_line() {
    // Why: only the start and the end of the quiet period were tried, but these faults do harm only if they begin between the two.
    for (topic, lines, promise, seconds) in [
        ("1,2", "produce p t\nafter 60s power-loss 1\nafter 61s start 1", Promise::NothingLost, 15),
        ("1,2,3", "after 60s kill 2", Promise::OnlineWithin(12 * SECOND), 15),
        ("1,2 unclean.leader.election.enable=true", "after 200s kill 1", Promise::NothingLost, 50),
    ] {
        let scenario = format!("cluster brokers=3\ntopic t replicas={topic}\nproducer p\n{lines}\n");
        let lasts = vec![FaultDuration::For(seconds * SECOND)];
        let report = search(SearchSpec { promise, lasts, ..spec(&scenario, &[FaultKind::Kill], 1) });
        assert_eq!(report.outcome(), SearchOutcome::Broken, "{lines}");
    }
}

#[test]
fn a_search_says_that_its_distances_from_a_waiting_line_are_samples() {
    // Why: a narrow window between two of them can be missed.
    for (line, is_listed) in [("", false), ("after 20s stop 2\n", true)] {
        let scenario = format!("cluster brokers=2\ntopic t replicas=1,2\nproducer p\n{line}");
        let report = search(SearchSpec { lasts: vec![FaultDuration::For(SECOND)], ..spec(&scenario, &[FaultKind::Kill], 1) });
        assert_eq!(untried_case_labels(Lang::En, &report).iter().any(|label| label.contains("scheduled")), is_listed);
    }
}

#[test]
fn a_change_of_leader_leaves_acks_1_untested() {
    // Why: a random schedule lost a record that was written just as a paused controller returned and fenced the leader.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2\nproducer p acks=1\nwait 8s\n";
    let (nodes, lasts) = (vec![NodeSelector::Role(NodeClass::Controllers)], vec![FaultDuration::For(15 * SECOND)]);
    let paused = search(SearchSpec { nodes, lasts, ..spec(scenario, &[FaultKind::Pause], 1) });
    assert_eq!(paused.outcome(), SearchOutcome::NotTested(NotTestedReason::EarlyAckRace { faults: vec!["pause 3001".into()] }));
    let shrinking =
        outcome("topic t replicas=1,2,3 · producer p acks=1 linger.ms=0 · produce p t · after 30s reassign t-0 1", Promise::NothingLost);
    assert!(matches!(shrinking, SearchOutcome::NotTested(NotTestedReason::EarlyAckRace { .. })), "{shrinking:?}");
    assert_eq!(outcome("topic t replicas=1 · producer p acks=1 · wait 8s", Promise::NothingLost), SearchOutcome::Kept);
}

#[test]
fn a_coordinator_also_fails_while_a_request_waits_for_its_write() {
    // Why: nothing resets the connection then, so the wait was 30 s, while the search reported at most 10 s.
    let scenario =
        "cluster brokers=4 auto.leader.rebalance.enable=false offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 \
        share.coordinator.state.topic.num.partitions=1 profile=3.4-kraft min.insync.replicas=2 replica.fetch.backoff.ms=20000 \
        replica.socket.timeout.ms=90000 group.initial.rebalance.delay.ms=0 \
        · topic t replicas=2,3,4 min.insync.replicas=2 message.timestamp.type=LogAppendTime max.message.bytes=100 \
        · producer p transactional.id=x  batch.size=0 metadata.max.idle.ms=5000 · share c topics=t group=g · wait 12s \
        · stop 3"
            .replace(" · ", "\n");
    let spec = of_node(&scenario, Promise::WriteWithin(23 * SECOND), FaultKind::PowerLoss, "1", 1);
    assert_eq!(search(spec).outcome(), SearchOutcome::Broken);
}

#[test]
fn a_wait_that_one_more_retransmission_makes_too_long_is_untested() {
    // Why: the search reported at most 1.9 s. With the same cut at another instant, the wait was 3 s.
    let scenario = "cluster brokers=4 auto.leader.rebalance.enable=false offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 share.coordinator.state.topic.num.partitions=1 profile=2.3-zk truncate=hw controlled.shutdown.enable=false replica.fetch.backoff.ms=20000 \
        · topic t replicas=1,2,3 · producer p retries=0 metadata.max.idle.ms=5000 \
        · consumer c topics=t group=g auto.offset.reset=earliest auto.commit.interval.ms=100 process=2s · wait 12s".replace(" · ", "\n");
    let outcome = |limit| {
        let nodes = ["c", "4"].map(|node| NodeSelector::from(node.to_owned())).to_vec();
        search(SearchSpec { nodes, ..of_node(&scenario, Promise::ReadWithin(limit), FaultKind::CutOneWay, "c", 1) }).outcome()
    };
    assert!(matches!(outcome(SECOND * 9 / 4), SearchOutcome::NotTested(NotTestedReason::LateRetransmission { .. })));
    assert_eq!(outcome(5 * SECOND), SearchOutcome::Kept);
}

#[test]
fn a_controller_pause_just_below_the_session_timeout_leaves_acks_1_untested() {
    // Why: a session counts from the last heartbeat, so such a pause can fence the leader too.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2\nproducer p acks=1\nwait 8s\n";
    let outcome = |seconds| search(of_node(scenario, Promise::NothingLost, FaultKind::Pause, "3001", seconds)).outcome();
    assert!(matches!(outcome(8), SearchOutcome::NotTested(NotTestedReason::EarlyAckRace { .. })));
    assert_eq!(outcome(6), SearchOutcome::Kept);
}

#[test]
fn a_share_consumer_that_got_no_record_is_untested() {
    // Why: its pause seemed harmless. At another time, its fetch was served first and held a record for 30 s.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 · config group=g share.auto.offset.reset=earliest \
        · producer p \
        · share s topics=t group=g · share u topics=t group=g · wait 15s"
        .replace(" · ", "\n");
    let spec = of_node(&scenario, Promise::ReadWithin(20 * SECOND), FaultKind::Pause, "u", 1);
    assert_eq!(search(spec).outcome(), SearchOutcome::NotTested(NotTestedReason::IdleShareConsumer { consumer: "u".into() }));
    assert_eq!(search(of_node(&scenario, Promise::ReadWithin(20 * SECOND), FaultKind::Pause, "s", 1)).outcome(), SearchOutcome::Kept);
}

#[test]
fn a_run_with_a_stalled_connection_is_not_taken_for_one_without() {
    // Why: the case in which a commit exceeded `max.block.ms` was skipped as equal to a harmless one.
    let scenario = "cluster brokers=3 seed=2 · topic t replicas=1,2,3 min.insync.replicas=2 \
        · producer p transactional.id=x max.block.ms=3000 · wait 5s"
        .replace(" · ", "\n");
    let (promise, lasts) = (Promise::WriteWithin(100 * SECOND), vec![FaultDuration::For(SECOND)]);
    assert_eq!(search(SearchSpec { promise, lasts, ..spec(&scenario, &[FaultKind::Cut], 1) }).outcome(), SearchOutcome::Broken);
}

#[test]
fn later_times_span_the_check_for_expired_transactions() {
    // Why: they spanned only half of `replica.lag.time.max.ms`, so lowering that setting looked like a remedy.
    let scenario = "cluster brokers=3 replica.lag.time.max.ms=9000 · topic t replicas=1,2,3 · producer p \
        request.timeout.ms=9000 \
        · producer x transactional.id=b request.timeout.ms=9000 transaction.timeout.ms=9000 \
        · consumer c topics=t group=g auto.offset.reset=earliest isolation.level=read_committed request.timeout.ms=9000 \
        session.timeout.ms=9000 \
        · wait 15s"
        .replace(" · ", "\n");
    assert_eq!(search(of_node(&scenario, Promise::ReadWithin(18 * SECOND), FaultKind::Kill, "x", 50)).outcome(), SearchOutcome::Broken);
}

#[test]
fn a_share_group_that_resets_to_latest_is_untested() {
    // Why: its leader crashed before the first position was stored, and a write during the restart was skipped.
    let scenario = "cluster brokers=4 controllers=3 offsets.topic.num.partitions=2 transaction.state.log.num.partitions=2 \
        share.coordinator.state.topic.num.partitions=2 \
        · topic t replicas=2 \
        · producer p transactional.id=x request.timeout.ms=5000 delivery.timeout.ms=15000 metadata.recovery.strategy=none \
        · share c0 topics=t group=g · share c1 topics=t group=g · wait 20s"
        .replace(" · ", "\n");
    let outcome = search(of_node(&scenario, Promise::ReadAll, FaultKind::Kill, "2", 15)).outcome();
    assert!(matches!(outcome, SearchOutcome::NotTested(NotTestedReason::ResetToLatest { .. })), "{outcome:?}");
}

#[test]
fn a_write_comes_just_before_an_attempt_to_connect_times_out() {
    // Why: in a random schedule, such a write made the wait 12.8 s, while the search reported at most 11.8 s.
    let scenario = "cluster brokers=4 seed=472 racks=a,a,b profile=3.9-zk zookeeper.session.timeout.ms=3000 \
        broker.heartbeat.interval.ms=500 replica.lag.time.max.ms=4000 request.timeout.ms=5000 replica.socket.timeout.ms=5000 \
        offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 group.initial.rebalance.delay.ms=0 \
        transaction.abort.timed.out.transaction.cleanup.interval.ms=1000 replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector \
        · stop 2 · wait 834ms · start 2 · wait 3s \
        · topic t replicas=4,3,1/2,3,1/1,2,3 min.insync.replicas=1 unclean.leader.election.enable=true \
        · producer p enable.idempotence=false request.timeout.ms=5000 delivery.timeout.ms=14000 · wait 2s · wait \
        1482ms".replace(" · ", "\n");
    assert_eq!(
        search(of_node(&scenario, Promise::WriteWithin(12 * SECOND), FaultKind::PowerLoss, "2", 20)).outcome(),
        SearchOutcome::Broken
    );
}

#[test]
fn a_rack_with_two_replicas_leaves_truncation_to_the_high_watermark_untested() {
    // Why: in a random schedule, the leader was fenced first, and the last replica truncated to follow the other dead broker.
    let scenario = "cluster brokers=3 seed=249 racks=a,a,b broker.session.timeout.ms=3000 truncate=hw elr=off \
        broker.heartbeat.interval.ms=500 replica.lag.time.max.ms=4000 request.timeout.ms=5000 replica.socket.timeout.ms=5000 \
        offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 group.initial.rebalance.delay.ms=0 \
        transaction.abort.timed.out.transaction.cleanup.interval.ms=1000 replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector \
        · stop 2 · wait 1885ms · start 2 · wait 3s \
        · topic t replicas=1,2,3/3,2,1 min.insync.replicas=2 unclean.leader.election.enable=false \
        · producer p enable.idempotence=false request.timeout.ms=5000 delivery.timeout.ms=14000 \
        · consumer c0 topics=t group=g auto.offset.reset=earliest session.timeout.ms=6000 heartbeat.interval.ms=1000 \
        auto.commit.interval.ms=2000 request.timeout.ms=7000 metadata.max.age.ms=10000 \
        · wait 2s · produce p t partition=0 value=earlier · partitions t 4 · wait 2195ms".replace(" · ", "\n");
    let (promise, lasts) = (Promise::NothingReadLost, vec![FaultDuration::For(5 * SECOND)]);
    let outcome = search(SearchSpec { promise, lasts, ..spec(&scenario, &[FaultKind::Kill], 1) }).outcome();
    assert_eq!(outcome, SearchOutcome::NotTested(NotTestedReason::TruncationRace { fault: "kill rack a".into() }));
}

#[test]
fn a_waiting_fault_leaves_the_truncation_to_the_high_watermark_untested() {
    // Why: a random schedule beat the search. It wrote and killed the leader just before the waiting line killed the next one.
    let lines = |cluster: &str| {
        format!("{cluster}\ntopic t replicas=3,1,2 min.insync.replicas=2\nproducer p\nwait 2s\nafter 14s kill 1\nafter 40s start 1\n")
    };
    let outcome = |cluster, more: &str| {
        let spec = spec(&(lines(cluster) + more), &[FaultKind::Kill], 1);
        search(SearchSpec { lasts: vec![FaultDuration::For(50 * SECOND)], ..spec }).outcome()
    };
    let old = "cluster brokers=3 truncate=hw elr=off";
    assert_eq!(outcome(old, "wait 12s\nproduce p t value=a\nkill 3\nwait 20s\n"), SearchOutcome::NotTested(NotTestedReason::AlreadyBroken));
    assert!(matches!(outcome(old, ""), SearchOutcome::NotTested(NotTestedReason::TruncationRace { .. })), "{:?}", outcome(old, ""));
    assert_eq!(outcome("cluster brokers=3 elr=off", ""), SearchOutcome::Kept);
}

#[test]
fn a_leader_that_cannot_write_share_state_leaves_the_wait_untested() {
    // Why: the search reported 44 s. At another time, a record was acquired for the stalled fetch and waited for the whole cut.
    let scenario = "cluster brokers=3 · topic t replicas=1,3 · producer p · config group=g share.auto.offset.reset=earliest \
        · share c topics=t group=g · share d topics=t group=g · wait 15s · produce p t value=z · wait \
        7s"
    .replace(" · ", "\n");
    let outcome = |seconds: i64| {
        let nodes = ["1", "2"].map(|node| NodeSelector::from(node.to_owned())).to_vec();
        search(SearchSpec { nodes, ..of_node(&scenario, Promise::ReadWithin(seconds * SECOND), FaultKind::Cut, "1", 150) }).outcome()
    };
    assert_eq!(outcome(80), SearchOutcome::NotTested(NotTestedReason::ShareFetchStalled { faults: vec!["cut 1 2".into()] }));
    assert_eq!(outcome(300), SearchOutcome::Kept);
}

#[test]
fn transactions_also_come_while_the_brokers_return_to_a_controller() {
    // Why: they came only in the first 300 ms after its isolation, and waited 157 ms. One second later, the wait was 12 s.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 min.insync.replicas=2 · producer p transactional.id=x · wait \
        15s"
    .replace(" · ", "\n");
    let spec = of_node(&scenario, Promise::WriteWithin(5 * SECOND), FaultKind::Isolate, "3001", 1);
    assert_eq!(search(SearchSpec { lasts: Vec::new(), ..spec }).outcome(), SearchOutcome::Broken);
}

#[test]
fn an_expired_session_leaves_read_once_untested() {
    // Why: the search found nothing. With the same cut at another time, the consumer lost its session and read a record again.
    // That happens in one run in forty, if broker 1 is the coordinator, as with these seeds.
    for seed in [6, 38, 102] {
        let scenario = format!(
            "cluster brokers=3 seed={seed}\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p\n\
             consumer c group=g topics=t session.timeout.ms=10000 auto.offset.reset=earliest\nwait 15s\n"
        );
        let nodes = ["1", "3001"].map(|node| NodeSelector::from(node.to_owned())).to_vec();
        let outcome = search(SearchSpec { nodes, ..of_node(&scenario, Promise::ReadOnce, FaultKind::Cut, "1", 15) }).outcome();
        assert_eq!(outcome, SearchOutcome::NotTested(NotTestedReason::SessionAtRisk { faults: vec!["cut 1 3001".into()] }), "{seed}");
    }
}

#[test]
fn a_replica_that_would_refuse_the_scenarios_records_leaves_their_writes_untested() {
    // Why: after a failover to that broker, every such record failed, but it accepted the small ones of the search.
    let outcome = |limit: i32| {
        let value = "x".repeat(3000);
        let lines = format!("topic t replicas=1,2,3 · config broker=2 message.max.bytes={limit} · producer p · produce p t value={value}");
        outcome(&lines, Promise::WriteWithin(100 * SECOND))
    };
    assert_eq!(outcome(2000), SearchOutcome::NotTested(NotTestedReason::LargeRecord { topic: "t".into(), broker: 2, bytes: 3000 }));
    assert_eq!(outcome(4000), SearchOutcome::Kept);
}

#[test]
fn a_fault_can_strike_at_the_end_of_a_long_transaction() {
    // Why: a failover just before the commit broke both promises, but the search committed its own transactions at once.
    let outcome = |timeout_ms: i32, promise| {
        let scenario = format!(
            "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer x transactional.id=x transaction.timeout.ms={timeout_ms}\n\
             consumer c topics=t group=g isolation.level=read_committed auto.offset.reset=earliest\nwait 10s\n\
             begin x\nproduce x t value=a\nwait 25s\ncommit x\nwait 1s\n"
        );
        search(of_node(&scenario, promise, FaultKind::Kill, "1", 15)).outcome()
    };
    for (timeout_ms, promise) in [(60_000, Promise::ReadWithin(30 * SECOND)), (30_000, Promise::WriteWithin(60 * SECOND))] {
        let found = outcome(timeout_ms, promise);
        assert!(matches!(found, SearchOutcome::NotTested(NotTestedReason::LongTransaction { .. })), "{found:?}");
    }
    assert_eq!(outcome(60_000, Promise::ReadWithin(60 * SECOND)), SearchOutcome::Kept);
}

#[test]
fn a_producer_can_miss_the_new_leader_if_the_whole_rack_of_the_old_one_is_cut_off() {
    // Why: a quarter of Kafka's producers gave up after two minutes, because they asked the rack's other broker for metadata. Ours had kept
    // the connection over which it bootstrapped, so the search found nothing, and also cleared a shorter request timeout.
    for producer in ["producer q", "producer q request.timeout.ms=12500"] {
        let scenario =
            format!("cluster brokers=6 racks=a,b,c\ntopic t replicas=2,3,1 min.insync.replicas=2\n{producer}\nproduce q t\nwait 10s\n");
        let spec = SearchSpec { promise: Promise::WriteWithin(180 * SECOND), ..spec(&scenario, &[FaultKind::Isolate], 1) };
        assert_eq!(search(spec).outcome(), SearchOutcome::Broken, "{producer}");
    }
}

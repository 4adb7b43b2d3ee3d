//! Tests what the search concludes about consumers and their groups.

use crate::search_verdicts::{ONE_REPLICA, SAFE, found_faults, remedies, remedy, search, spec};
use kafka_playground::language::command::{Command, Promise};
use kafka_playground::search::evidence::{NotTestedReason, SearchOutcome};
use kafka_playground::search::fault::{FaultDuration, FaultKind, NodeSelector};
use kafka_playground::search::report::SearchSpec;
use kafka_playground::sim::SECOND;
use kafka_playground::text::Lang;
use kafka_playground::text::search::describe_remedy_rollout;

#[test]
fn a_run_goes_on_until_a_removed_member_has_noticed() {
    // Why: random schedules found this reread, and the search did not. It ended the run while the consumer still held its old positions.
    let scenario = "cluster brokers=4 offsets.topic.num.partitions=1 group.initial.rebalance.delay.ms=0\ntopic t replicas=4\nproducer p\n\
        consumer c topics=t group=g auto.offset.reset=earliest session.timeout.ms=6000 heartbeat.interval.ms=1000 auto.commit.interval.ms=2000\nwait 3s\n";
    let (nodes, lasts) = (["brokers", "c"].map(|name| NodeSelector::from(name.to_owned())).into(), vec![FaultDuration::For(9 * SECOND)]);
    let report = search(SearchSpec { promise: Promise::ReadOnce, nodes, lasts, ..spec(scenario, &[FaultKind::Cut], 1) });
    assert_eq!(report.outcome(), SearchOutcome::Broken);
}

#[test]
fn a_consumer_that_assigns_its_partitions_is_searched_like_a_member() {
    // Why: its group was unknown until it had read something, so the runs that skip the first record gave no verdict.
    let scenario = "cluster brokers=3\ntopic orders replicas=1,2,3\nproducer p1\nconsumer c1 assign=orders-0 group=b\nwait 2s\n";
    let report =
        search(SearchSpec { promise: Promise::ReadAll, nodes: vec!["clients".to_owned().into()], ..spec(scenario, &[FaultKind::Kill], 1) });
    assert_eq!(found_faults(&report), ["kill c1"]);
}

#[test]
fn a_run_goes_on_until_a_group_has_a_coordinator_again() {
    // Why: the group reads everything again five minutes after its offsets were lost.
    let scenario = SAFE.replace("brokers=3", "brokers=3 offsets.topic.replication.factor=1")
        + "consumer c topics=orders group=g auto.offset.reset=earliest\nwait 8s\n";
    assert_eq!(found_faults(&search(SearchSpec { promise: Promise::ReadOnce, ..spec(&scenario, &[FaultKind::LoseDisk], 1) })).len(), 1);
}

#[test]
fn every_member_of_a_group_gets_records() {
    // Why: one member stood for all, although only the other one has the setting that skips records.
    let scenario = "cluster brokers=3\ntopic t partitions=2 replication=3\nproducer p\nconsumer c1 topics=t group=g auto.offset.reset=earliest\n\
                    consumer c2 topics=t group=g enable.auto.commit=false\nwait 20s\n";
    let (promise, nodes) = (Promise::ReadAll, vec!["clients".to_owned().into()]);
    assert_eq!(found_faults(&search(SearchSpec { promise, nodes, ..spec(scenario, &[FaultKind::Kill], 1) })), ["kill c2"]);
}

#[test]
fn a_permanent_fault_lasts_until_a_removed_member_has_noticed() {
    // Why: the consumer reads its records again only once it has found its new coordinator, long after the cluster has settled.
    let scenario = "cluster brokers=4 offsets.topic.num.partitions=3 profile=3.9-zk\ntopic t replicas=1,2,3\nproducer p\n\
        consumer c0 topics=t group=g auto.offset.reset=earliest session.timeout.ms=6000 heartbeat.interval.ms=2000\nwait 13s\n\
        on FindCoordinator from=c0 times=200 error COORDINATOR_NOT_AVAILABLE\n";
    let (promise, lasts) = (Promise::ReadOnce, vec![FaultDuration::Forever]);
    assert_eq!(search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Pause], 1) }).outcome(), SearchOutcome::Broken);
}

#[test]
fn a_member_survives_the_silence_of_its_coordinator() {
    // Why: its heartbeat never timed out, so it was removed and read its records again. On Kafka 4.4.0, it moves to the new coordinator.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nconsumer c topics=t group=g\nwait 20s\n";
    let (promise, lasts) = (Promise::ReadOnce, vec![FaultDuration::Forever]);
    assert_eq!(search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Pause], 1) }).outcome(), SearchOutcome::Kept);
}

#[test]
fn coordinators_and_committed_offsets_tell_clients_and_partitions_apart() {
    // Why: the first producer and the first partition stood for the second ones, which alone were at risk.
    let lasts = vec![FaultDuration::For(50 * SECOND)];
    let ids = SAFE.replace("brokers=3", "brokers=6").replace("p1", "p1 transactional.id=a\nproducer p2 transactional.id=c")
        + "stop 6\nwait 15s\n";
    let scope = SearchSpec { promise: Promise::WriteWithin(30 * SECOND), lasts: lasts.clone(), ..spec(&ids, &[FaultKind::Kill], 1) };
    assert_eq!(search(scope).outcome(), SearchOutcome::Broken);
    let offsets = "cluster brokers=3\ntopic t replicas=1,2,3/1,2,3\nproducer p\nreset g t-0@0\nconsumer c topics=t group=g\nwait 4s\n";
    let (promise, nodes) = (Promise::ReadAll, vec!["clients".to_owned().into()]);
    assert_eq!(found_faults(&search(SearchSpec { promise, nodes, lasts, ..spec(offsets, &[FaultKind::Kill], 1) })), ["kill c"]);
}

#[test]
fn a_run_waits_for_a_group_that_has_yet_to_form() {
    // Why: the run ended before the group had its partitions, and the search said that the consumer had not recovered.
    let consumers = ["c", "d"].map(|name| format!("consumer {name} topics=t group=g auto.offset.reset=earliest\n")).concat();
    let scenario = format!("cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\n{consumers}wait 4s\n");
    let (nodes, lasts) = (vec![NodeSelector::Name("c".into())], vec![FaultDuration::For(SECOND)]);
    let report = search(SearchSpec { promise: Promise::ReadAll, nodes, lasts, ..spec(&scenario, &[FaultKind::Kill], 1) });
    assert_eq!(report.outcome(), SearchOutcome::Kept);
}

#[test]
fn the_search_knows_the_readers_that_a_report_knows() {
    // Why: it saw only the positions at the scenario's end, and cleared runs that `report` calls broken.
    let outcome = |scenario: &str, promise, kind| {
        search(SearchSpec { promise, lasts: vec![FaultDuration::For(SECOND)], ..spec(scenario, &[kind], 1) }).outcome()
    };
    let group = "cluster brokers=3\ntopic a replicas=1,2,3\nproducer p\nconsumer c topics=a group=g\nwait 20s\n";
    for added in ["partitions a 2\n", "partitions a 2\nproduce p a partition=1 value=x\n"] {
        for promise in [Promise::ReadAll, Promise::ReadWithin(30 * SECOND)] {
            assert_eq!(outcome(&format!("{group}{added}"), promise, FaultKind::Stop), SearchOutcome::Broken, "{added}");
        }
    }
    let restarts = format!("{group}produce p a value=x\nwait 100ms\nkill c\nafter 1s consumer c topics=a group=g\n");
    assert_eq!(outcome(&restarts, Promise::ReadOnce, FaultKind::Stop), SearchOutcome::Broken);
    let gone = format!("{group}consumer d topics=a group=h\nwait 10s\nclose d\n");
    assert_eq!(outcome(&gone, Promise::ReadAll, FaultKind::Stop), SearchOutcome::NotTested(NotTestedReason::Undecided { faults: vec![] }));
    let share =
        "cluster brokers=3 uneven=on\ntopic o replicas=2,3,1\nproducer p enable.idempotence=false\nshare c topics=o group=g\nwait 18s\n";
    let (promise, lasts) = (Promise::ReadWithin(20 * SECOND), vec![FaultDuration::For(34 * SECOND)]);
    assert_eq!(search(SearchSpec { promise, lasts, ..spec(share, &[FaultKind::PowerLoss], 1) }).outcome(), SearchOutcome::Broken);
}

#[test]
fn a_run_waits_for_a_consumer_that_is_too_slow_for_its_poll_interval() {
    // Why: the run ended while the consumer was still processing, before it lost its partitions and read the records again.
    let scenario = "cluster brokers=3\ntopic a replicas=1,2,3\nproducer p\nconsumer c topics=a group=g process=400s\nwait 10s\n";
    let report = search(SearchSpec { promise: Promise::ReadOnce, ..spec(scenario, &[FaultKind::Kill], 1) });
    assert_eq!((report.outcome(), found_faults(&report)), (SearchOutcome::Broken, vec![]));
}

#[test]
fn a_reset_to_the_earliest_offset_is_no_all_clear_for_read_once() {
    // Why: only 2 of 139 start times let the consumer read between its two resets. A fourth broker in the same rack passed for a remedy.
    let scenario = "cluster brokers=4 racks=a,a,a,a\ntopic orders replicas=1,2,3,4 min.insync.replicas=2\nproducer p1\n\
        consumer c1 topics=orders group=g auto.offset.reset=earliest\nwait 8s\n";
    let (promise, lasts) = (Promise::ReadOnce, vec![FaultDuration::For(15 * SECOND)]);
    let spec = SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::PowerLoss], 1) };
    assert_eq!(search(spec.clone()).outcome(), SearchOutcome::Broken);
    let scenario = format!("{ONE_REPLICA}consumer c1 topics=orders group=g auto.offset.reset=earliest\nwait 8s\n");
    let (kinds, meanwhile) = (vec![FaultKind::LoseDisk], vec![Command::parse("produce p1 orders").expect("a command")]);
    let outcome = search(SearchSpec { scenario, kinds, meanwhile, ..spec }).outcome();
    assert!(matches!(outcome, SearchOutcome::NotTested(NotTestedReason::ResetToEarliest { .. })), "{outcome:?}");
}

#[test]
fn a_new_share_group_skips_records_unless_it_starts_at_the_earliest_offset() {
    // Why: Kafka stores the group's start offset only with its first acknowledgement (`ours/share-start-is-not-stored`).
    let scenario = format!("{SAFE}share s topics=orders group=s\nwait 15s\n");
    let report = search(SearchSpec { promise: Promise::ReadAll, ..spec(&scenario, &[FaultKind::Stop], 1) });
    assert_eq!(found_faults(&report), ["stop 1"]);
    let all = remedies(&report);
    let rollout = describe_remedy_rollout(Lang::En, remedy(&all, "share.auto.offset.reset=earliest"));
    assert!(rollout.is_some_and(|text| text.contains("config group=NAME share.auto.offset.reset=earliest")));
}

#[test]
fn a_reset_to_the_log_end_is_no_all_clear() {
    // Why: the default traffic has ended when the group loses its offsets, so nothing is skipped. With steady traffic, records are. The
    // search adds none if a slow consumer has a stream already.
    let outcome = |reset: &str, traffic: &str, promise| {
        let scenario = format!(
            "cluster brokers=3 offsets.topic.replication.factor=1 offsets.topic.num.partitions=1\n\
             topic t replicas=2,3,1 min.insync.replicas=2\nproducer p\nconsumer c topics=t group=g auto.offset.reset={reset}\n\
             wait 8s\nproduce p t\nwait 6s\n{traffic}"
        );
        search(SearchSpec { promise, ..spec(&scenario, &[FaultKind::LoseDisk], 1) }).outcome()
    };
    assert_eq!(outcome("latest", "rate p t 2/s\n", Promise::ReadAll), SearchOutcome::Broken);
    assert_eq!(outcome("latest", "", Promise::ReadAll), SearchOutcome::Broken);
    for promise in [Promise::ReadAll, Promise::ReadWithin(600 * SECOND)] {
        let idle = outcome("latest process=600ms", "rate p t 1/h\n", promise);
        assert!(matches!(idle, SearchOutcome::NotTested(NotTestedReason::ResetToLatest { .. })), "{idle:?}");
    }
    assert_eq!(outcome("earliest", "", Promise::ReadAll), SearchOutcome::Kept);
}

#[test]
fn a_loss_that_follows_the_read_is_no_all_clear_for_readers() {
    // Why: only 2 of 131 start times put the fault between the ack and the read. The others got "No violation found".
    let scenario = ONE_REPLICA
        .replace("brokers=1", "brokers=3")
        .replace("wait 8s", "consumer c topics=orders group=g auto.offset.reset=earliest\nwait 8s");
    let outcome = |kind| search(SearchSpec { promise: Promise::ReadAll, ..spec(&scenario, &[kind], 1) }).outcome();
    assert_eq!(
        outcome(FaultKind::PowerLoss),
        SearchOutcome::NotTested(NotTestedReason::LostAfterRead { faults: vec!["power-loss 1".into()] })
    );
    assert_eq!(outcome(FaultKind::Kill), SearchOutcome::Kept);
}

#[test]
fn the_wait_of_a_group_is_repeated_at_other_times() {
    // Why: how long the ISR takes to shrink depends on the time of the cut, and only some times give a wait of almost 15 s.
    let scenario = "cluster brokers=4 offsets.topic.num.partitions=3 profile=3.9-zk replica.lag.time.max.ms=10000\n\
        topic orders replicas=1,2,3/2,3,1/3,1,2 min.insync.replicas=2\n\
        producer p1 request.timeout.ms=12000\n\
        consumer c1 topics=orders group=g auto.offset.reset=earliest request.timeout.ms=12000 session.timeout.ms=10000\n\
        consumer c2 topics=orders group=g auto.offset.reset=earliest request.timeout.ms=12000 session.timeout.ms=10000\n\
        wait 1s\n\
        produce p1 orders value=pre\n\
        wait 12s\n";
    let report = search(SearchSpec { promise: Promise::ReadWithin(14 * SECOND), ..spec(scenario, &[FaultKind::Cut], 1) });
    assert_eq!(report.outcome(), SearchOutcome::Broken);
}

#[test]
fn a_record_that_is_lost_after_its_read_counts_also_while_its_partition_has_no_leader() {
    // Why: with ELR, the wiped broker is elected only minutes later, and a topic with one replica passed `read-all`.
    let scenario = "cluster brokers=3\ntopic t replicas=1\nproducer p\nconsumer c topics=t group=g auto.offset.reset=earliest\nwait 10s\n";
    let (promise, lasts) = (Promise::ReadAll, vec![FaultDuration::For(50 * SECOND)]);
    let outcome = search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::LoseDisk], 1) }).outcome();
    assert!(matches!(outcome, SearchOutcome::NotTested(NotTestedReason::LostAfterRead { .. })), "{outcome:?}");
}

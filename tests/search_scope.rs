//! Tests that the scope of a search follows from everything that the scenario has set up: its waiting lines, timeouts and coordinators.

use crate::search_verdicts::{remedies, remedy, search, spec};
use kafka_playground::language::command::{Command, Promise};
use kafka_playground::search::evidence::NotTestedReason;
use kafka_playground::search::evidence::SearchOutcome::{Broken, Kept, NotTested};
use kafka_playground::search::fault::{FaultDuration, FaultKind, NodeSelector};
use kafka_playground::search::report::SearchSpec;
use kafka_playground::sim::SECOND;

const CLUSTER: &str = "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\n";

/// A search with one fault of one node, which lasts for this many seconds.
pub(crate) fn of_node(scenario: &str, promise: Promise, kind: FaultKind, node: &str, seconds: i64) -> SearchSpec {
    let (nodes, lasts) = (vec![NodeSelector::from(node.to_owned())], vec![FaultDuration::For(seconds * SECOND)]);
    SearchSpec { promise, nodes, lasts, ..spec(scenario, &[kind], 1) }
}

#[test]
fn a_fault_in_a_waiting_line_takes_its_full_effect() {
    // Why: the run ended before the leader was fenced, so the loss was missed, or a harmless fault got the blame.
    let scenario = format!("{CLUSTER}producer p acks=1\nwait 2s\nafter 1s cut 1 3001\n");
    let report = search(of_node(&scenario, Promise::NothingLost, FaultKind::Pause, "3", 1));
    assert_eq!((report.outcome(), report.levels.len()), (Broken, 1));
}

#[test]
fn a_broker_that_a_waiting_line_stops_can_return() {
    // Why: only the brokers that were down at the end of the scenario could.
    let scenario = "cluster brokers=2\ntopic t replicas=1,2 unclean.leader.election.enable=true\nproducer p\nwait 2s\nafter 1s stop 2\n";
    assert_eq!(search(SearchSpec { faults: 2, ..of_node(scenario, Promise::NothingLost, FaultKind::Kill, "1", 15) }).outcome(), Broken);
}

#[test]
fn a_fault_outlasts_the_session_timeout_of_a_group() {
    // Why: only the brokers' default was outlasted.
    let scenario = format!(
        "{CLUSTER}config group=g consumer.session.timeout.ms=60000\nproducer p delivery.timeout.ms=35000\n\
         consumer c topics=t group=g group.protocol=consumer auto.offset.reset=earliest\nwait 8s\n"
    );
    assert_eq!(
        search(SearchSpec { lasts: Vec::new(), ..of_node(&scenario, Promise::ReadOnce, FaultKind::Isolate, "c", 1) }).outcome(),
        Broken
    );
}

#[test]
fn no_fault_outlasts_a_timeout_that_is_meant_never_to_expire() {
    // Why: one run of 25 days never finished.
    let scenario = format!("{CLUSTER}producer p delivery.timeout.ms=2147483647\n");
    let report = search(spec(&scenario, &[FaultKind::Kill], 0));
    assert!(report.durations.iter().all(|lasts| lasts.finite() < Some(100 * SECOND)), "{:?}", report.durations);
    assert!(report.left_out.has_long_timeout);
}

#[test]
fn the_share_coordinator_of_a_large_cluster_can_fail() {
    // Why: it counted as one of the brokers that no examined partition depends on.
    let scenario = "cluster brokers=15 share.coordinator.state.topic.replication.factor=1 share.coordinator.state.topic.min.isr=1\n\
                    topic orders replicas=1,2,3\nproducer p\nconfig group=s share.auto.offset.reset=earliest\nshare s topics=orders group=s\nwait 15s\n";
    let spec = of_node(scenario, Promise::ReadWithin(60 * SECOND), FaultKind::Kill, "11", 100);
    assert_eq!(search(spec).outcome(), Broken);
}

#[test]
fn a_run_waits_for_a_consumer_that_the_scenario_has_just_started() {
    // Why: it had no position when the search began, so it was not expected to have one after its crash either.
    let scenario = format!(
        "{CLUSTER}producer p\nconsumer c topics=t group=g auto.offset.reset=earliest\nwait 8s\nproduce p t value=a\nwait 6s\nclose c\nstart c\n"
    );
    let meanwhile = vec![Command::parse("produce p t").expect("a command")];
    assert_eq!(search(SearchSpec { meanwhile, ..of_node(&scenario, Promise::ReadOnce, FaultKind::Kill, "c", 1) }).outcome(), Broken);
}

#[test]
fn a_partition_with_an_open_transaction_is_written_to() {
    // Why: it counted as equal to the other one, whose consumer is not held up.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3/1,2,3\nproducer p\nproducer x transactional.id=x\n\
                    consumer c topics=t group=g auto.offset.reset=earliest isolation.level=read_committed\n\
                    produce p t partition=1 value=a\nproduce p t partition=0 value=b\nwait 12s\nbegin x\nproduce x t partition=1 value=c\nkill x\nwait 1s\n";
    assert_eq!(search(of_node(scenario, Promise::ReadWithin(30 * SECOND), FaultKind::Pause, "3", 1)).outcome(), Broken);
}

#[test]
fn a_remedy_can_add_brokers_to_a_cluster_that_lists_its_ids() {
    // Why: the number of brokers stayed as it was, so the topic could not be created, and the remedy seemed to do harm.
    let scenario = "cluster brokers=1 ids=7\nproducer p\nproduce p t value=a\nwait 2s\n";
    let all = remedies(&search(of_node(scenario, Promise::NothingLost, FaultKind::LoseDisk, "brokers", 1)));
    assert_eq!(remedy(&all, "default.replication.factor=3 brokers=3 ids=7,8,9").helps(), Some(true));
}

#[test]
fn a_producer_that_starts_late_is_no_all_clear() {
    // Why: only the producer with acks=all got traffic.
    for late in
        ["after 2s producer q acks=1", "producer q acks=1\nkill q\nafter 2s start q", "producer q acks=1\npause q\nafter 2s resume q"]
    {
        let scenario = format!("{CLUSTER}producer p\nwait 2s\n{late}\n");
        let outcome = search(of_node(&scenario, Promise::NothingLost, FaultKind::Stop, "brokers", 1)).outcome();
        assert_eq!(outcome, NotTested(NotTestedReason::LateProducer("q".into())), "{late}");
    }
}

#[test]
fn a_node_that_starts_late_is_no_all_clear() {
    // Why: the only replica moved to it, and it never lost its disk.
    let scenario = format!("{CLUSTER}producer p\nwait 2s\nafter 1s broker 4\nafter 3s reassign t-0 4\n");
    let outcome = search(of_node(&scenario, Promise::NothingLost, FaultKind::LoseDisk, "brokers", 1)).outcome();
    assert_eq!(outcome, NotTested(NotTestedReason::LateNode("broker-4".into())));
}

#[test]
fn a_run_waits_for_the_session_of_a_member_that_the_scenario_has_killed() {
    // Why: it ended before the other member took over and read the record again.
    let scenario = "cluster brokers=3\ntopic t partitions=2 replication=3\nproducer p\nconsumer c1 topics=t group=g auto.offset.reset=earliest\n\
                    consumer c2 topics=t group=g auto.offset.reset=earliest\nwait 12s\nproduce p t partition=1\nwait 200ms\nkill c2\n";
    let meanwhile = vec![Command::parse("produce p t partition=0").expect("a command")];
    let report = search(SearchSpec { meanwhile, ..of_node(scenario, Promise::ReadOnce, FaultKind::Pause, "3", 1) });
    assert_eq!((report.outcome(), report.levels.len()), (Broken, 1));
}

#[test]
fn a_fault_is_not_blamed_for_what_its_late_write_does_alone() {
    // Why: a slow link was named, although any write fails once the scenario has stopped both followers.
    let scenario = format!("{CLUSTER}producer p\nwait 2s\nafter 2s stop 2\nafter 3s stop 3\n");
    let meanwhile = vec![Command::parse("send p t").expect("a command")];
    let report = search(SearchSpec { meanwhile, ..of_node(&scenario, Promise::WriteWithin(30 * SECOND), FaultKind::Pause, "p", 1) });
    assert_eq!(report.found.expect("a violation").steps, []);
}

#[test]
fn a_remedy_replaces_the_session_timeout_of_a_group() {
    // Why: it changed only the brokers' default, which the group overrides.
    let scenario = format!(
        "{CLUSTER}config group=g consumer.session.timeout.ms=50000\nproducer p\nconsumer c topics=t group=g group.protocol=consumer\nwait 10s\n"
    );
    let all = remedies(&search(of_node(&scenario, Promise::ReadWithin(30 * SECOND), FaultKind::Kill, "c", 1)));
    let shorter = all.iter().find(|of| of.setting.starts_with("group.consumer.session")).expect("a remedy");
    assert_eq!(shorter.replay, Kept, "{}", shorter.setting);
}

#[test]
fn a_late_write_is_also_tried_before_a_waiting_line() {
    // Why: it was tried only at the end, when broker 2 was back and the fault did no harm.
    let scenario = format!("{CLUSTER}producer p\nwait 8s\nstop 2\nwait 3s\nafter 100s start 2\n");
    let nodes = ["3", "3001"].map(|name| NodeSelector::from(name.to_owned())).into();
    assert_eq!(
        search(SearchSpec { nodes, ..of_node(&scenario, Promise::WriteWithin(30 * SECOND), FaultKind::Cut, "3", 50) }).outcome(),
        Broken
    );
}

#[test]
fn a_partition_that_is_added_late_is_no_all_clear() {
    // Why: it got no record, so the minutes until the consumer finds it did not show.
    let scenario =
        format!("{CLUSTER}producer p\nconsumer c topics=t group=g auto.offset.reset=earliest\nwait 10s\nafter 1s partitions t 2\n");
    let within = of_node(&scenario, Promise::ReadWithin(100 * SECOND), FaultKind::Pause, "3", 1);
    assert_eq!(search(within.clone()).outcome(), Broken, "a random stream reaches it");
    assert_eq!(search(SearchSpec { random_within_scope: 0, ..within }).outcome(), NotTested(NotTestedReason::LatePartition("t-1".into())));
    let scenario = format!("{}after 3s send p t partition=1 value=a\n", scenario.replace("partitions t 2", "partitions t 3"));
    let outcome = search(of_node(&scenario, Promise::ReadWithin(400 * SECOND), FaultKind::Pause, "3", 1)).outcome();
    assert_eq!(outcome, NotTested(NotTestedReason::LatePartition("t-2".into())));
}

#[test]
fn a_size_limit_that_a_log_has_reached_makes_its_partition_differ() {
    // Why: a limit of a million bytes or more counted as out of reach, so another topic stood for this one.
    let (group, value) = ("consumer c topics=a,b group=g auto.offset.reset=earliest", "x".repeat(1_000));
    let scenario = format!(
        "cluster brokers=3\ntopic a replicas=1\ntopic b replicas=1 retention.bytes=1000000\nproducer p\n{group}\nwait 8s\n\
         produce p b value={value} count=1100\nproduce p a value=1\nwait 8s\n"
    );
    let outcome = search(of_node(&scenario, Promise::ReadAll, FaultKind::Pause, "c", 50)).outcome();
    assert!(matches!(outcome, NotTested(NotTestedReason::RetentionExceeded { .. })), "{outcome:?}");
}

#[test]
fn a_run_waits_until_a_member_that_does_not_poll_has_left() {
    // Why: the other member reads its record again only after five minutes.
    let scenario = "cluster brokers=3\ntopic t partitions=2 replication=3\nproducer p\nconsumer c1 topics=t group=g auto.offset.reset=earliest\n\
                    consumer c2 topics=t group=g auto.offset.reset=earliest\nwait 12s\nproduce p t partition=1\nwait 200ms\npoll c2 off\n";
    let meanwhile = vec![Command::parse("send p t partition=0").expect("a command")];
    assert_eq!(search(SearchSpec { meanwhile, ..of_node(scenario, Promise::ReadOnce, FaultKind::Pause, "3", 1) }).outcome(), Broken);
}

#[test]
fn a_shorter_lock_or_transaction_timeout_is_a_remedy_for_late_reads() {
    // Why: neither was offered, and nothing else helps.
    let share =
        "config group=s share.auto.offset.reset=earliest\nproducer p\nshare c topics=t group=s\nshare d topics=t group=s\nwait 15s\n";
    let transaction = "producer x transactional.id=x\nproducer p\nconsumer c topics=t group=g isolation.level=read_committed\nwait 10s\n";
    for (clients, node, limit, setting) in [(share, "d", 20, "group.share."), (transaction, "x", 40, "transaction.timeout.ms")] {
        let spec = of_node(&format!("{CLUSTER}{clients}"), Promise::ReadWithin(limit * SECOND), FaultKind::Pause, node, 100);
        let all = remedies(&search(spec));
        assert_eq!(all.iter().find(|of| of.setting.starts_with(setting)).map(|of| &of.replay), Some(&Kept), "{all:?}");
    }
}

#[test]
fn a_broker_that_a_waiting_line_names_can_fail() {
    // Why: it got its replica only after a fault, so no examined partition seemed to depend on it.
    let scenario = "cluster brokers=4\ntopic t replicas=1,2\nproducer p\nwait 2s\non LeaderElected t-0 reassign t-0 4\n";
    let report = search(spec(scenario, &[FaultKind::LoseDisk], 0));
    assert_eq!(report.faults, ["lose-disk 1", "lose-disk 2", "lose-disk 4"]);
}

#[test]
fn records_that_a_permanent_fault_strands_are_no_all_clear() {
    // Why: such runs were only counted as having no verdict, although a shorter fault with the same effect gave "not tested".
    let outcome = |scenario: &str, promise, kind| {
        search(SearchSpec { promise, lasts: vec![FaultDuration::Forever], ..spec(scenario, &[kind], 1) }).outcome()
    };
    let is_undecided = |outcome| matches!(outcome, NotTested(NotTestedReason::Undecided { .. }));
    let reader = "consumer c topics=t group=g auto.offset.reset=earliest isolation.level=read_committed\nwait 8s\n";
    let one_coordinator = format!(
        "cluster brokers=4 transaction.state.log.replication.factor=1 transaction.state.log.min.isr=1\n\
         topic t replicas=1,3,4 min.insync.replicas=2\nproducer p transactional.id=t\n{reader}"
    );
    assert!(is_undecided(outcome(&one_coordinator, Promise::NothingLost, FaultKind::LoseDisk)));
    // Without two of three brokers no marker can be written, but nothing is lost.
    let usual = spec(&format!("{CLUSTER}producer p transactional.id=t\nwait 8s\n"), &[FaultKind::Kill], 2);
    assert_eq!(search(SearchSpec { lasts: vec![FaultDuration::Forever], ..usual }).outcome(), Kept);
    let with_min_isr =
        |count| format!("cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas={count}\nproducer p acks=1\n{reader}");
    assert!(is_undecided(outcome(&with_min_isr(3), Promise::ReadAll, FaultKind::Kill)));
    assert_eq!(outcome(&format!("{CLUSTER}producer p\n{reader}"), Promise::ReadAll, FaultKind::Kill), Kept);
}

#[test]
fn a_long_fault_of_zookeeper_is_repeated_with_other_random_numbers() {
    // Why: the only run that was tried had a wait of 0.7 s, but 3 of 12 other runs had one of 12 s.
    let scenario = "cluster brokers=3 profile=3.9-zk zookeeper.session.timeout.ms=6000\n\
                    topic orders replicas=1,2,3 min.insync.replicas=2\nproducer p1\nwait 8s\n";
    assert_eq!(search(of_node(scenario, Promise::WriteWithin(11 * SECOND), FaultKind::Isolate, "zk", 50)).outcome(), Broken);
}

#[test]
fn a_fault_is_tried_just_before_zookeeper_ends_a_session() {
    // Why: if the controller crashes then, no controller sees that the broker was away, and it stays in the ISR with an empty disk.
    let scenario = "cluster brokers=3 seed=484 profile=3.9-zk zookeeper.session.timeout.ms=3000\n\
                    topic t replicas=3,1,2 flush.messages=1\nproducer p\nwait 3619ms\n";
    let (lasts, spared) = (vec![FaultDuration::For(2 * SECOND)], ["2", "lose-disk 3", "kill 1"].map(String::from).into());
    let scope = SearchSpec { lasts, spared, random_within_scope: 0, ..spec(scenario, &[FaultKind::LoseDisk, FaultKind::Kill], 2) };
    assert_eq!(search(scope).outcome(), Broken);
}

#[test]
fn a_combined_node_can_be_named_by_either_id() {
    // Why: the commands of a scenario accept both.
    let scenario = "cluster brokers=3 combined=1,2,3\ntopic t replicas=1,2,3\nproducer p\nwait 1s\n";
    assert_eq!(search(of_node(scenario, Promise::NothingLost, FaultKind::Kill, "3002", 1)).faults, ["kill 2"]);
}

#[test]
fn a_fault_outlasts_the_span_of_a_reset_by_duration() {
    // Why: no default duration was longer than 150 s, so the consumer always came back in time.
    let scenario = format!("{CLUSTER}producer p\nconsumer c topics=t group=g auto.offset.reset=by_duration:PT5M\nwait 8s\n");
    let scope = SearchSpec { lasts: Vec::new(), ..of_node(&scenario, Promise::ReadAll, FaultKind::Kill, "c", 0) };
    assert_eq!(search(scope).outcome(), Broken);
}

#[test]
fn a_transaction_that_is_left_open_holds_back_that_of_another_producer() {
    // Why: both producers wrote at the same moment, or to different partitions, so no record followed the open transaction.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3/1,2,3\nproducer p1 transactional.id=t\nproducer p2 transactional.id=u\n\
                    consumer c topics=t group=g isolation.level=read_committed\nwait 8s\n";
    for before in ["", "begin p1\nproduce p1 t partition=1\ncommit p1\nwait 1s\n"] {
        let scope = of_node(&format!("{scenario}{before}"), Promise::ReadWithin(30 * SECOND), FaultKind::Kill, "p2", 150);
        assert_eq!(search(scope).outcome(), Broken, "{before}");
    }
}

#[test]
fn a_producer_that_only_a_fault_starts_is_not_tested() {
    // Why: it got no records, and the search said "No loss found" without naming it.
    let scenario = format!("{CLUSTER}producer p\non LeaderElected t-0 producer q acks=1\n");
    let outcome = search(of_node(&scenario, Promise::NothingLost, FaultKind::Stop, "1", 1)).outcome();
    assert_eq!(outcome, NotTested(NotTestedReason::LateProducer("q".into())));
}

#[test]
fn a_partition_is_written_also_if_the_failing_broker_has_no_replica_of_it() {
    // Why: only t-1 got records, although t-0 was about to move to that broker, or its group's commits depended on it.
    let moved = "cluster brokers=3\ntopic t replicas=1,2/2,3\nproducer p\nwait 2s\nafter 5s reassign t-0 3\n";
    assert_eq!(search(of_node(moved, Promise::NothingLost, FaultKind::LoseDisk, "3", 1)).outcome(), Broken);
    let read = "cluster brokers=3\ntopic t replicas=1,2/3,1\nproducer p\nconsumer c topics=t group=g\nwait 8s\n";
    assert_eq!(search(of_node(read, Promise::ReadOnce, FaultKind::Kill, "3", 1)).evidence.written, ["t-0", "t-1"]);
}

#[test]
fn a_waiting_fault_on_a_role_can_strike_any_partition() {
    // Why: the group had no coordinator yet, so the partitions seemed equal, and the one that loses its follower got no records.
    let scenario = "cluster brokers=4\ntopic t replicas=1,2/1,3/1,4\nproducer p\n\
        consumer c topics=t group=g auto.offset.reset=earliest\nafter 5s kill coordinator:g\n";
    assert_eq!(search(of_node(scenario, Promise::NothingLost, FaultKind::LoseDisk, "1", 1)).outcome(), Broken);
}

#[test]
fn a_role_in_a_trigger_can_select_any_partition() {
    // Why: the line strikes only the writes to one leader, so a partition on another broker can't stand for that one.
    let scenario = "cluster brokers=3\ntopic t replicas=1/2/3\nproducer p\nconsumer c topics=t group=g\n\
        on Produce to=coordinator:g lose response\n";
    assert_eq!(search(spec(scenario, &[FaultKind::Kill], 1)).evidence.written, ["t-0", "t-1", "t-2"]);
}

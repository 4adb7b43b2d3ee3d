//! Tests the rows of the table, each for a cluster with one weakness.

use super::run;
use kafka_playground::lab::Lab;
use kafka_playground::lab::diagnosis::{Cause, Remedy};
use kafka_playground::paste::parse_tool_output;
use kafka_playground::sim::SECOND;
use kafka_playground::text::Lang;
use kafka_playground::text::diagnosis::describe_cause;
use kafka_playground::text::what_if::{describe_backlog, describe_coverage, describe_stopped, outage_label};
use kafka_playground::what_if::{Failure, FailureImpact, FailureMode, FailureScope, Fork, WhatIfTable};

const PASTED: &str = "\
Topic: orders PartitionCount: 3 ReplicationFactor: 3 Configs: min.insync.replicas=2
Topic: orders Partition: 0 Leader: 1 Replicas: 1,2,3 Isr: 1,2,3
Topic: orders Partition: 1 Leader: 2 Replicas: 2,3,1 Isr: 2,3,1
Topic: orders Partition: 2 Leader: 3 Replicas: 3,1,2 Isr: 3,1,2
Topic: audit-log PartitionCount: 2 ReplicationFactor: 1 Configs:
Topic: audit-log Partition: 0 Leader: 2 Replicas: 2 Isr: 2
Topic: audit-log Partition: 1 Leader: 3 Replicas: 3 Isr: 3
";
const CRASH: Failure = Failure { scope: FailureScope::Broker, mode: FailureMode::Crash, duration: Some(120 * SECOND) };

fn paste(text: &str, more: &str) -> Lab {
    run(&(parse_tool_output(text).scenario().expect("a cluster") + more))
}

fn measure(lab: &Lab, failure: Failure, nodes: &[i32]) -> FailureImpact {
    let mut fork = Fork::new(lab.world(), failure, nodes);
    std::iter::repeat_with(|| fork.advance(100_000)).flatten().next().expect("an impact")
}

/// The cells of a row, and its causes.
fn cells(impact: &FailureImpact, nodes: &[i32]) -> String {
    let causes = Vec::from_iter(impact.causes().into_iter().map(|cause| describe_cause(Lang::En, cause, nodes).text()));
    let [writes, reads] = [&impact.no_writes, &impact.no_reads].map(|wait| outage_label(Lang::En, wait));
    format!("{writes} | {reads} | {} | {}", impact.lost.amount, causes.join(" "))
}

#[track_caller]
fn assert_row(lab: &Lab, failure: Failure, nodes: &[i32], expected: &str) -> FailureImpact {
    let impact = measure(lab, failure, nodes);
    let row = cells(&impact, nodes);
    let mut rest = row.as_str();
    for (at, part) in expected.split('…').enumerate() {
        let found =
            rest.find(part).filter(|found| at > 0 || *found == 0).unwrap_or_else(|| panic!("{nodes:?}: {row}\nexpected: {expected}"));
        rest = &rest[found + part.len()..];
    }
    impact
}

/// Applies the remedy of a row, and checks that only the failover is left.
#[track_caller]
fn assert_cured(mut lab: Lab, failure: Failure, nodes: &[i32], impact: &FailureImpact) -> Remedy {
    let remedy = impact.causes().into_iter().find_map(|cause| cause.remedy(lab.world())).expect("a remedy");
    remedy.apply(&mut lab);
    let after = measure(&lab, failure, nodes);
    let is_failover = after.causes().into_iter().all(Cause::is_routine);
    assert!(is_failover && after.lost.amount == 0 && after.no_writes.amount < 13 * SECOND, "{remedy:?}: {}", cells(&after, nodes));
    remedy
}

#[test]
fn a_pasted_cluster_is_answered_without_any_client() {
    // Why: every row was empty, and with a producer, the topic with one replica got no traffic.
    let lab = paste(PASTED, "");
    let mut table = WhatIfTable::new(lab.world(), CRASH);
    while table.advance(100_000) {}
    let impacts = Vec::from_iter(table.rows.iter().map(|row| row.impact.as_deref().expect("an impact")));
    let rows = Vec::from_iter(table.rows.iter().zip(&impacts).map(|(row, impact)| cells(impact, &row.nodes)));
    let expected = [
        "9 s | 9 s | 0 | A failed broker is replaced only when its session has expired (broker.session.timeout.ms, 9 s).",
        "2 min | 2 min | 0 | audit-log-0 has its only replica here.",
        "2 min | 2 min | 0 | audit-log-1 has its only replica here.",
    ];
    assert_eq!(rows, expected);
    let measured =
        "These are the worst values of all 5 partitions. Each was written and read during one failure, by clients with Kafka's defaults.";
    assert_eq!(describe_coverage(Lang::En, &impacts[0].coverage).text(), measured);
    assert_eq!(assert_cured(lab, CRASH, &[2], impacts[1]), Remedy::Replicate { topic: "audit-log".into(), replicas: 3 });
}

#[test]
fn a_leader_loses_a_record_that_was_acknowledged_with_acks_1() {
    // Why: the failure struck between two writes, and the row showed 0.
    let lab = paste(PASTED, "producer p acks=1\nproduce p orders\n");
    let early_ack = "…With acks=1, the leader of orders-0 answers before";
    for mode in [FailureMode::PowerLoss, FailureMode::DiskLoss, FailureMode::CutOff] {
        assert_row(&lab, Failure { mode, ..CRASH }, &[1], early_ack);
    }
    assert_row(&lab, CRASH, &[2], "2 min | 2 min |…With acks=1, the leader of orders-1…audit-log-0 has its only replica here.");
    let impact = assert_row(&lab, CRASH, &[1], early_ack);
    // Watching the row must show the same loss.
    let mut watched = lab.clone();
    impact.replay(&mut watched);
    watched.advance_to(watched.now() + 20 * SECOND, usize::MAX);
    assert_eq!(watched.world().lost_records(), impact.report.lost);
    assert_eq!(assert_cured(lab, CRASH, &[1], &impact), Remedy::AcksAll);
}

#[test]
fn a_group_has_no_coordinator_if_its_offsets_have_one_replica() {
    // Why: the wait of two minutes was put down to fencing, which takes nine seconds.
    let lab = run("cluster brokers=3 combined=1,2,3 offsets.topic.replication.factor=1 group.initial.rebalance.delay.ms=0 \
        · topic orders partitions=3 replication=3 · producer p1 · consumer c1 topics=orders group=billing · wait 8s");
    let coordinator = [lab.world().coordinator("billing").expect("a coordinator")];
    let expected = "… s | 2 min | 0 |…__consumer_offsets-9 has its only replica here. So its groups have no coordinator…offsets.topic.replication.factor";
    let impact = assert_row(&lab, CRASH, &coordinator, expected);
    assert_cured(lab, CRASH, &coordinator, &impact);
}

#[test]
fn the_internal_topics_of_a_pasted_cluster_are_used_too() {
    // Why: no client says which groups and transactions there are, but each partition of these topics can have some.
    let orders = "Topic: orders Partition: 0 Leader: 1 Replicas: 1,2,3 Isr: 1,2,3\n";
    let with = |topic: &str| {
        paste(
            &format!(
                "{orders}Topic: {topic} Partition: 0 Leader: 1 Replicas: 1 Isr: 1\nTopic: {topic} Partition: 1 Leader: 2 Replicas: 2 Isr: 2\n"
            ),
            "",
        )
    };
    assert_row(&with("__consumer_offsets"), CRASH, &[2], "…__consumer_offsets-1 has its only replica here.");
    assert_row(&with("__transaction_state"), CRASH, &[2], "2 min |…__transaction_state-1 has its only replica here.");
}

#[test]
fn a_transactional_producer_depends_on_its_coordinator() {
    // Why: transactions were not run, so a transaction log with one replica looked harmless.
    let lab = run("cluster brokers=3 transaction.state.log.replication.factor=1 transaction.state.log.min.isr=1 \
        · topic t replicas=1,2,3 · producer p transactional.id=x");
    let rows = [1, 2, 3].map(|broker| cells(&measure(&lab, CRASH, &[broker]), &[broker]));
    let blamed = rows.iter().filter(|row| row.starts_with("2 min") && row.contains("transaction.state.log.replication.factor"));
    assert_eq!(blamed.count(), 1, "{rows:#?}");
}

#[test]
fn a_minimum_isr_of_all_replicas_stops_the_writes() {
    // Why: the cause must be what held the producer longest, not the failover that came first.
    let lab = run("cluster brokers=3 · topic t replicas=1,2,3 min.insync.replicas=3");
    let impact = assert_row(&lab, CRASH, &[2], "2 min |…t-0 has 2 of 3 replicas in sync, and min.insync.replicas demands 3.");
    assert_row(&lab, Failure { duration: None, ..CRASH }, &[2], "> 2 min |…min.insync.replicas");
    assert_cured(lab, CRASH, &[2], &impact);
}

#[test]
fn a_replica_that_is_out_of_sync_does_not_help() {
    // Why: two replicas look safe, but the one that is behind either stays a follower or loses records.
    let text = |configs: &str| {
        format!(
            "Topic: a PartitionCount: 2 ReplicationFactor: 2 Configs: {configs}\n\
            Topic: a Partition: 0 Leader: 1 Replicas: 1,2 Isr: 1\nTopic: a Partition: 1 Leader: 2 Replicas: 2,3 Isr: 2,3\n"
        )
    };
    assert_row(&paste(&text(""), ""), CRASH, &[1], "2 min | 2 min | 0 | a-0 has no other replica in sync, so broker-2 may not take over.");
    let unclean = paste(&text("unclean.leader.election.enable=true"), "");
    assert!(assert_row(&unclean, CRASH, &[1], "…unclean.leader.election.enable lets broker-2 lead a-0").lost.amount > 0);
}

#[test]
fn a_broker_that_is_down_already_is_the_remedy() {
    // Why: with one of three brokers down, every row was bad, and none said what to do.
    let lab = run("cluster brokers=3 · topic t partitions=4 replication=3 min.insync.replicas=2 · stop 3 · wait 2s");
    let impact = assert_row(&lab, CRASH, &[1], "2 min |…has 1 of 3 replicas in sync");
    assert_eq!(describe_stopped(Lang::En, &impact.stopped).expect("a sentence").text(), "In all, 4 partitions stop (t).");
    assert_eq!(assert_cured(lab, CRASH, &[1], &impact), Remedy::Start { broker: 3 });
}

#[test]
fn a_follower_that_is_out_of_sync_is_named_and_restarted() {
    // Why: the rows were bad, and neither named the broker nor offered a remedy.
    let lab = paste(&PASTED.replacen("Isr: 1,2,3", "Isr: 1,2", 1), "");
    assert_eq!(WhatIfTable::new(lab.world(), CRASH).lagging_brokers(), [3]);
    let impact = assert_row(&lab, CRASH, &[2], "2 min |");
    let remedy = Cause::BelowMinIsr {
        partition: impact.stopped.iter().find(|it| &*it.topic == "orders").expect("a partition").clone(),
        in_sync: 1,
        replicas: 3,
        min: 2,
    }
    .remedy(lab.world());
    assert_eq!(remedy, Some(Remedy::Restart { broker: 3 }));
    let mut cured = lab;
    Remedy::Restart { broker: 3 }.apply(&mut cured);
    assert_eq!(WhatIfTable::new(cured.world(), CRASH).lagging_brokers(), [0; 0]);
    assert!(measure(&cured, CRASH, &[2]).stopped.iter().all(|partition| &*partition.topic == "audit-log"));
}

#[test]
fn an_outage_after_a_failure_for_good_has_no_end() {
    // Why: it seemed to end after two minutes, when the producer gave up.
    let row = assert_row(&paste(PASTED, ""), Failure { duration: None, ..CRASH }, &[2], "> 2 min | > 2 min |");
    assert!(!row.is_routine());
    // A client that waits for a silent broker for over a minute does get on in the end.
    let lab = run("cluster brokers=3 · topic t replicas=1,2,3 · producer p request.timeout.ms=90000");
    let row = measure(&lab, Failure { mode: FailureMode::PowerLoss, duration: None, ..CRASH }, &[1]);
    assert!(row.no_writes.amount > 80 * SECOND && !row.no_writes.is_ongoing, "{}", cells(&row, &[1]));
}

#[test]
fn a_row_without_traffic_is_no_all_clear() {
    // Why: after a remedy, the page says that it has held if every row is routine.
    let lab = run("cluster brokers=2 · topic t replicas=2 · stop 2 · wait 2s");
    assert!(!measure(&lab, CRASH, &[1]).is_routine());
    assert!(measure(&run("cluster brokers=3 · topic t replicas=1,2,3"), CRASH, &[1]).is_routine());
}

#[test]
fn records_that_a_group_skips_count_as_lost() {
    // Why: the row showed 0 above a sentence about hundreds of skipped records.
    let lab = run("cluster brokers=3 combined=1,2,3 offsets.topic.replication.factor=1 group.initial.rebalance.delay.ms=0 \
        · topic orders partitions=3 replication=3 · producer p1 · consumer c1 topics=orders group=billing · wait 8s");
    let coordinator = [lab.world().coordinator("billing").expect("a coordinator")];
    let impact = measure(&lab, Failure { mode: FailureMode::DiskLoss, ..CRASH }, &coordinator);
    assert!(impact.report.lost_count() == 0 && impact.lost.amount > 0, "{}", cells(&impact, &coordinator));
}

#[test]
fn a_rack_can_hold_all_replicas_or_most_controllers() {
    // Why: either stops a topic although the other racks are healthy.
    let rack = Failure { scope: FailureScope::Rack, ..CRASH };
    let lab = run("cluster brokers=4 racks=a,a,b,c · topic t replicas=1,2");
    assert_eq!(Vec::from_iter(WhatIfTable::new(lab.world(), rack).rows.into_iter().map(|row| row.nodes)), [vec![1, 2], vec![3], vec![4]]);
    let impact = assert_row(&lab, rack, &[1, 2], "2 min | 2 min | 0 | t-0 has all its replicas in rack a.");
    assert_cured(lab, rack, &[1, 2], &impact);
    let sites = run("cluster brokers=4 racks=a,a,b,b controllers=3 controller-racks=a,a,b · topic t replicas=1,3,2,4");
    let nodes = &WhatIfTable::new(sites.world(), rack).rows[0].nodes;
    assert_row(&sites, rack, nodes, "2 min | 2 min | 0 | With 1 of 3 controllers left, there is no majority");
}

#[test]
fn nothing_fails_over_without_the_only_controller() {
    // Why: three replicas are of no use if nobody can elect one of them.
    let lab = run("cluster brokers=3 controllers=1 combined=1 · topic t replicas=1,2,3");
    assert_row(&lab, CRASH, &[1], "2 min | 2 min | 0 | The only controller is out");
}

#[test]
fn a_single_replica_loses_its_records_with_its_disk_or_its_power() {
    // Why: a pasted cluster has no records, so even the loss of the only disk showed 0.
    let lab = paste(PASTED, "");
    for (mode, cause) in [(FailureMode::DiskLoss, "…audit-log-0 has its only replica here."), (FailureMode::PowerLoss, "…flush.messages")]
    {
        assert!(assert_row(&lab, Failure { mode, duration: Some(10 * SECOND), ..CRASH }, &[2], cause).lost.amount > 0);
    }
}

#[test]
fn a_silent_broker_holds_clients_beyond_the_failover() {
    // Why: a power loss costs far more than a crash, and the reason is a setting of the clients.
    let lab = run("cluster brokers=3 · topic t replicas=1,2,3");
    assert_row(&lab, Failure { mode: FailureMode::PowerLoss, ..CRASH }, &[1], "…| 0 |…request.timeout.ms");
}

#[test]
fn a_failure_is_not_blamed_for_what_was_broken_before() {
    // Why: an offline topic or a closed consumer was the worst case of every row.
    let lab = run(
        "cluster brokers=5 · topic t replicas=1,2,3 · topic gone replicas=5 · consumer c topics=t group=g · wait 8s · close c · stop 5 · wait 2s",
    );
    let impact = assert_row(&lab, CRASH, &[1], "… s |… s | 0 | A failed broker is replaced");
    assert_eq!(impact.coverage.unwritable, lab.world().partitions(&"gone".into()));
}

#[test]
fn the_weakest_of_many_partitions_is_found() {
    // Why: only some partitions of a large cluster get traffic, and they must include the one that differs.
    let lab = run(&format!(
        "cluster brokers=3 · topic t replicas={}1,3 min.insync.replicas=2 · topic u replicas={}2,1",
        "1,2/".repeat(40),
        "1,2/".repeat(40)
    ));
    let impact = assert_row(&lab, CRASH, &[3], "2 min |…t-40 has 1 of 2 replicas in sync");
    assert_eq!((impact.coverage.probed, impact.coverage.partitions), (3, 82));
}

#[test]
fn a_broker_comes_back_from_a_short_crash_with_zookeeper_too() {
    // Why: it was started while its old session lived, so it exited, and the cluster never recovered.
    let lab = run("cluster brokers=3 profile=3.9-zk · topic t replicas=1");
    let impact = assert_row(&lab, Failure { duration: Some(10 * SECOND), ..CRASH }, &[1], "…t-0 has its only replica here.");
    assert!(!impact.no_writes.is_ongoing && impact.no_writes.amount < 30 * SECOND);
}

#[test]
fn pasted_sizes_say_how_long_a_new_disk_takes_to_fill() {
    let replica = |number| format!(r#"{{"partition":"orders-{number}","size":50000000000,"offsetLag":0,"isFuture":false}}"#);
    let directory = format!(r#"{{"logDir":"/data","error":null,"partitions":[{},{}]}}"#, replica(0), replica(1));
    let json = format!(r#"{{"version":1,"brokers":[{{"broker":1,"logDirs":[{directory}]}}]}}"#);
    let text =
        format!("Querying brokers for log directories information\nReceived log directory information from brokers 1\n{json}\n{PASTED}");
    assert_eq!((parse_tool_output(&text).error_count(), parse_tool_output(&json[..100]).error_count()), (0, 1));
    let (lab, failure) = (paste(&text, ""), Failure { duration: Some(10 * SECOND), ..CRASH });
    assert_eq!(measure(&lab, failure, &[1]).backlog, None);
    let backlog = measure(&lab, Failure { mode: FailureMode::DiskLoss, ..failure }, &[1]).backlog.expect("a backlog");
    assert_eq!(describe_backlog(Lang::En, backlog).text(), "Once it is back, broker-1 has to copy 99.5 GB, which takes at least 13 min.");
}

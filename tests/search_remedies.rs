//! Tests that a remedy changes what it names, and that its cost is measured where the harm is.

use crate::search_verdicts::{remedies, remedy, search, spec, try_remedy};
use kafka_playground::language::command::{Command, Promise};
use kafka_playground::search::availability::{AckWaits, Situation};
use kafka_playground::search::evidence::{NotTestedReason, SearchOutcome};
use kafka_playground::search::fault::{FaultDuration, FaultKind, NodeSelector};
use kafka_playground::search::report::{SearchReport, SearchSpec};
use kafka_playground::search::trials::RemedyResult;
use kafka_playground::sim::{MILLISECOND, SECOND};
use kafka_playground::text::Lang;
use kafka_playground::text::search::{describe_remedy_cost, describe_remedy_result, describe_remedy_rollout};

#[test]
fn the_cost_of_a_remedy_includes_the_records_that_fail() {
    // Why: without retries, a higher minimum ISR does not only delay writes.
    let scenario = "cluster brokers=2\ntopic t replicas=1,2\nproducer p retries=0\nwait 8s\n";
    let lasts = vec![FaultDuration::For(15 * SECOND)];
    let all = remedies(&search(SearchSpec { lasts, ..spec(scenario, &[FaultKind::PowerLoss], 2) }));
    assert!(describe_remedy_cost(Lang::En, remedy(&all, "min.insync.replicas=2")).contains("gives up on up to"));
    assert!(!describe_remedy_cost(Lang::En, remedy(&all, "flush.messages=1")).contains("gives up"));
}

#[test]
fn a_remedy_that_adds_brokers_changes_only_what_it_names() {
    // Why: a third broker also gave the transaction log a third replica, and the replicas of the user's topic got the credit.
    let scenario = "cluster brokers=2\ntopic t replicas=1,2\nproducer p transactional.id=x\nwait 10s\n";
    let report = search(SearchSpec { promise: Promise::WriteWithin(30 * SECOND), ..spec(scenario, &[FaultKind::Kill], 1) });
    assert_eq!(try_remedy(&report, "replication.factor=3 brokers=3").helps(), Some(false));
    assert_eq!(try_remedy(&report, "transaction.state.log.replication.factor=3 replication.factor=3 brokers=3").helps(), Some(true));
}

#[test]
fn a_remedy_that_adds_a_broker_leaves_the_internal_topics_in_place() {
    // Why: the only replica of the transaction log moved to the new broker. That seemed to save the run, and to cost a minute.
    let scenario = "cluster brokers=3 transaction.state.log.replication.factor=1 transaction.state.log.min.isr=1\n\
                    topic t replicas=1,2,3 min.insync.replicas=2\nproducer p transactional.id=x\nbegin p\nproduce p t value=0\ncommit p\n";
    let (promise, lasts) = (Promise::WriteWithin(25 * SECOND), vec![FaultDuration::For(50 * SECOND)]);
    let report = search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Stop], 1) });
    assert_eq!(try_remedy(&report, "replication.factor=4 brokers=4").replay, SearchOutcome::Broken);
}

#[test]
fn a_remedy_puts_its_replicas_on_running_brokers() {
    // Why: the third replica went to the one broker that is down, and so seemed not to help.
    let scenario = "cluster brokers=4\nwait 1s\nstop 3\ntopic t leader=1 replicas=1,2 isr=1,2\nproducer p\n";
    let lasts = vec![FaultDuration::For(15 * SECOND)];
    let all = remedies(&search(SearchSpec { lasts, ..spec(scenario, &[FaultKind::LoseDisk], 2) }));
    assert_eq!(remedy(&all, "replication.factor=3").replay, SearchOutcome::Kept);
}

#[test]
fn a_higher_minimum_isr_reaches_the_topic_that_is_harmed() {
    // Why: the remedy changed no line for a topic that a producer had created, and took its value from a topic that was idle.
    let created = "cluster brokers=2 default.replication.factor=2\nproducer p acks=1\nproduce p t value=a\nwait 2s\n";
    let idle =
        "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\ntopic u replicas=1,2,3\nproducer p acks=1\nproduce p t value=a\n";
    for (scenario, setting) in [(created, "acks=all min.insync.replicas=2"), (idle, "acks=all min.insync.replicas=3")] {
        let all = remedies(&search(SearchSpec { lasts: vec![FaultDuration::For(SECOND)], ..spec(scenario, &[FaultKind::Stop], 1) }));
        let cost = describe_remedy_cost(Lang::En, remedy(&all, setting));
        assert!(cost.contains("60."), "writes wait while a follower is down for a minute: {cost}");
    }
}

#[test]
fn more_replicas_reach_the_topic_that_is_harmed() {
    // Why: they did not reach a topic that a producer had created, took their number from an idle one, and never came with acks=all.
    let within = Promise::WriteWithin(30 * SECOND);
    for (scenario, promise, kind, setting) in [
        (
            "cluster brokers=1\nproducer p\n",
            Promise::OnlineWithin(30 * SECOND),
            FaultKind::Stop,
            "replication.factor=3 brokers=3 default.replication.factor=3",
        ),
        (
            "cluster brokers=4\ntopic t replicas=1,2,3 min.insync.replicas=3\ntopic u replicas=4\nproducer p\n",
            within,
            FaultKind::Stop,
            "replication.factor=4",
        ),
        (
            "cluster brokers=3\ntopic t replicas=1\nproducer p acks=1\n",
            Promise::NothingLost,
            FaultKind::LoseDisk,
            "acks=all replication.factor=3",
        ),
    ] {
        let (scenario, lasts) = (format!("{scenario}produce p t value=a\nwait 2s\n"), vec![FaultDuration::For(50 * SECOND)]);
        let all = remedies(&search(SearchSpec { promise, lasts, ..spec(&scenario, &[kind], 1) }));
        assert_eq!(remedy(&all, setting).replay, SearchOutcome::Kept, "{setting}");
    }
}

#[test]
fn a_consumer_that_refuses_a_setting_does_not_keep_it_from_the_others() {
    // Why: the only remedy that works was dropped, because a share consumer has no `auto.offset.reset`.
    let scenario = "cluster brokers=1\ntopic t replicas=1\nconfig group=s share.auto.offset.reset=earliest\nproducer p\n\
                    consumer c topics=t group=g\nshare s topics=t group=s\nwait 8s\n";
    let (nodes, lasts) = (vec![NodeSelector::from("c".to_owned())], vec![FaultDuration::For(SECOND)]);
    let all = remedies(&search(SearchSpec { promise: Promise::ReadAll, nodes, lasts, ..spec(scenario, &[FaultKind::Kill], 1) }));
    assert_eq!(remedy(&all, "auto.offset.reset=earliest").replay, SearchOutcome::Kept);
}

#[test]
fn a_remedy_is_searched_as_the_changed_scenario_would_be() {
    // Why: its search took the first one's default traffic for the user's own, and so forgot that it ends before the last changes.
    let changes: String = (1..=13).map(|second| format!("after {second}s cut p 3\nafter {second}s heal\n")).collect();
    let scenario = format!("cluster brokers=3\ntopic t replicas=1\nproducer p\nwait 1s\n{changes}");
    let (nodes, lasts) = (vec![NodeSelector::from("1".to_owned())], vec![FaultDuration::For(SECOND)]);
    let all = remedies(&search(SearchSpec { nodes, lasts, ..spec(&scenario, &[FaultKind::LoseDisk], 1) }));
    assert_eq!(remedy(&all, "replication.factor=3").search, Some(SearchOutcome::NotTested(NotTestedReason::TooManyChanges)));
}

#[test]
fn a_remedy_for_a_rack_failure_adds_its_nodes_elsewhere() {
    // Why: the new broker went to the rack that had failed, and more controllers were never tried together with more replicas.
    let helping = |cluster: &str| {
        let scenario = format!("cluster {cluster}\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p\nwait 8s\n");
        let (promise, lasts) = (Promise::WriteWithin(30 * SECOND), vec![FaultDuration::For(50 * SECOND)]);
        let all = remedies(&search(SearchSpec { promise, lasts, ..spec(&scenario, &[FaultKind::Kill], 1) }));
        Vec::from_iter(all.into_iter().filter(|tried| tried.helps() == Some(true)).map(|tried| tried.setting))
    };
    assert_eq!(helping("brokers=3 racks=a,a,b"), ["replication.factor=4 brokers=4 racks=a,a,b,b"]);
    assert_eq!(
        helping("brokers=4 racks=a,b combined=1,2,3"),
        ["replication.factor=4 controllers=3 controller-racks=a,b,new-1 instead of combined=1,2,3"]
    );
}

#[test]
fn a_remedy_that_only_changes_the_random_numbers_does_not_help() {
    // Why: a producer whose only connection is to the paused leader learns of no other. A fourth broker just changed which broker it
    // connected to when broker 3 was killed.
    let scenario = "cluster brokers=3 seed=2\ntopic orders replicas=1,2,3 min.insync.replicas=2\ntopic other replicas=3\n\
                    producer p0 metadata.max.age.ms=5000\nproduce p0 other\nkill 3\nwait 1s\nstart 3\nwait 20s\n\
                    produce p0 orders key=z value=0\nwait 2s\n";
    let (nodes, lasts) = (vec![NodeSelector::from("1".to_owned())], vec![FaultDuration::For(150 * SECOND)]);
    let sends = ["send p0 orders partition=0 key=k value=1", "after 10ms send p0 orders partition=0 key=k value=2"];
    let meanwhile = sends.map(|line| Command::parse(line).expect("a command")).into();
    let all =
        remedies(&search(SearchSpec { promise: Promise::KeyOrder, nodes, lasts, meanwhile, ..spec(scenario, &[FaultKind::Pause], 1) }));
    let tried = remedy(&all, "replication.factor=4 brokers=4");
    assert_eq!(tried.helps(), Some(false));
    assert!(describe_remedy_result(Lang::En, tried).starts_with("Helps only by chance"), "{tried:?}");
}

#[test]
fn a_third_broker_gets_a_rack_of_its_own() {
    // Why: in the only rack, it is lost together with the other two.
    let scenario = "cluster brokers=2 racks=a,a\ntopic t replicas=1,2\nproducer p\nwait 8s\n";
    let all = remedies(&search(SearchSpec { lasts: vec![FaultDuration::For(15 * SECOND)], ..spec(scenario, &[FaultKind::LoseDisk], 1) }));
    assert_eq!(remedy(&all, "replication.factor=3 brokers=3 racks=a,a,new-3").replay, SearchOutcome::Kept);
}

#[test]
fn a_new_broker_gets_an_id_if_the_cluster_lists_them() {
    // Why: `brokers=3` beside `ids=101,102` is refused.
    let scenario = "cluster brokers=2 ids=101,102\ntopic t replicas=101,102\nproducer p\nwait 8s\n";
    let all = remedies(&search(SearchSpec { lasts: vec![FaultDuration::For(15 * SECOND)], ..spec(scenario, &[FaultKind::LoseDisk], 2) }));
    assert_eq!(remedy(&all, "replication.factor=3 brokers=3 ids=101,102,103").replay, SearchOutcome::Kept);
}

#[test]
fn a_remedy_with_a_new_rack_names_the_internal_topics_that_it_moves_there() {
    // Why: with only the named changes, the group's coordinator still fails with the old rack.
    let scenario = "cluster brokers=3 racks=a,a,a\ntopic t replicas=1,2,3\nproducer p\nconsumer c topics=t group=g auto.offset.reset=earliest\nwait 8s\n";
    let (promise, lasts) = (Promise::ReadWithin(30 * SECOND), vec![FaultDuration::For(150 * SECOND)]);
    let report = search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Kill], 1) });
    let rollout = describe_remedy_rollout(Lang::En, &try_remedy(&report, "replication.factor=4 brokers=4 racks=a,a,a,new-4"));
    assert_eq!(rollout.as_deref(), Some("A running cluster needs a reassignment of __consumer_offsets, t."));
}

fn search_for(scenario: &str, promise: Promise, kind: FaultKind, seconds: i64) -> SearchReport {
    search(SearchSpec { promise, lasts: vec![FaultDuration::For(seconds * SECOND)], ..spec(scenario, &[kind], 1) })
}

fn remedies_for(scenario: &str, promise: Promise, kind: FaultKind, seconds: i64) -> Vec<RemedyResult> {
    remedies(&search_for(scenario, promise, kind, seconds))
}

#[test]
fn a_remedy_says_what_its_setting_alone_does_not_do() {
    // Why: applied as printed, to the brokers, the user's topic or the producer, none of these helped.
    let rollout = |all: &[RemedyResult], setting| describe_remedy_rollout(Lang::En, remedy(all, setting)).unwrap_or_default();
    let created = remedies_for("cluster brokers=3\nproducer p\nproduce p t\n", Promise::NothingLost, FaultKind::LoseDisk, 1);
    assert_eq!(rollout(&created, "default.replication.factor=3"), "A running cluster needs a reassignment of t.");
    let grown = remedies_for(
        "cluster brokers=1\ntopic t replicas=1\nbroker 2\nbroker 3\nproducer p\nwait 5s\n",
        Promise::NothingLost,
        FaultKind::LoseDisk,
        1,
    );
    assert!(rollout(&grown, "replication.factor=3").contains("start the brokers of"));
    let clients = "producer p\nconsumer c group=g topics=t auto.offset.reset=earliest\nsend p t\nwait 10s\n";
    let pasted =
        format!("cluster brokers=1 offsets.topic.num.partitions=1\ntopic __consumer_offsets replicas=1\ntopic t replicas=1\n{clients}");
    let flushed = remedies_for(&pasted, Promise::ReadOnce, FaultKind::PowerLoss, 1);
    assert_eq!(rollout(&flushed, "flush.messages=1"), "Change the configuration of __consumer_offsets too.");
    let slow = format!("cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\n{clients}");
    let report = search_for(&slow, Promise::ReadWithin(20 * SECOND), FaultKind::Isolate, 50);
    assert!(try_remedy(&report, "request.timeout.ms=10000").rollout.changes_all_clients);
}

#[test]
fn flushing_is_also_tried_for_the_log_of_a_coordinator() {
    // Why: `flush.messages` does not reach an internal topic that Kafka has created, so nothing seemed to help.
    let scenario =
        "cluster brokers=1\ntopic t replicas=1\nproducer p\nconsumer c group=g topics=t auto.offset.reset=earliest\nsend p t\nwait 10s\n";
    assert_eq!(
        remedy(&remedies_for(scenario, Promise::ReadOnce, FaultKind::PowerLoss, 1), "log.flush.interval.messages=1").helps(),
        Some(true)
    );
}

#[test]
fn more_replicas_use_a_broker_that_was_added_after_the_topic() {
    // Why: the remedy stayed in the rack that fails, or was dropped because Kafka refused the topic.
    for (cluster, replicas, broker) in [("brokers=3 racks=a,a,a", 2, "4 rack=b"), ("brokers=2", 1, "3")] {
        let scenario = format!("cluster {cluster}\ntopic t replication={replicas}\nproducer p\nsend p t\nbroker {broker}\nwait 2s\n");
        let all = remedies_for(&scenario, Promise::NothingLost, FaultKind::LoseDisk, 1);
        assert_eq!(remedy(&all, "replication.factor=3").helps(), Some(true), "{scenario}");
    }
}

#[test]
fn a_broker_for_an_internal_topic_gets_a_rack_of_its_own() {
    // Why: it silently joined the first rack, which then held two of the three replicas.
    let scenario = "cluster brokers=2 racks=a,b\ntopic t replication=2\nproducer p transactional.id=t\nwait 2s\n";
    let report = search_for(scenario, Promise::WriteWithin(30 * SECOND), FaultKind::Kill, 50);
    assert_eq!(try_remedy(&report, "transaction.state.log.replication.factor=3 brokers=3 racks=a,b,new-3").helps(), Some(true));
}

#[test]
fn the_cost_admits_that_a_producer_of_a_waiting_line_was_not_measured() {
    // Why: `acks=all` seemed to cost nothing, because the only producer that it changes starts after the search has begun.
    let is_admitted = |lines: &str| {
        let scenario = format!("cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nwait 8s\n{lines}\n");
        let all = remedies(&search(SearchSpec { lasts: vec![FaultDuration::For(SECOND)], ..spec(&scenario, &[FaultKind::Stop], 1) }));
        remedy(&all, "acks=all").has_unmeasured_writes
    };
    assert!(is_admitted("after 1s producer q acks=1\nafter 2s send q t value=1"));
    assert!(!is_admitted("producer q acks=1\nafter 2s send q t value=1"));
}

#[test]
fn a_long_linger_does_not_hide_the_cost_of_a_remedy() {
    // Why: the dead follower had left the ISR before the first batch was sent, so `acks=all` seemed to cost nothing.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p acks=1 linger.ms=30000\nwait 8s\n";
    let all = remedies(&search(SearchSpec { lasts: vec![FaultDuration::For(SECOND)], ..spec(scenario, &[FaultKind::Stop], 1) }));
    let waits = &remedy(&all, "acks=all").waits;
    assert!(waits.iter().any(|of| of.situation == Situation::FollowerDown && of.with > of.without + 6 * SECOND), "{waits:?}");
}

#[test]
fn a_slow_first_write_does_not_hide_the_cost_of_a_remedy() {
    // Why: that write also waits for its connection, so it had the longest wait both with the remedy and without it.
    let scenario =
        "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p enable.idempotence=false linger.ms=0\nslow p 1 latency=600ms\nwait 8s\n";
    let lasts = vec![FaultDuration::For(15 * SECOND)];
    let all = remedies(&search(SearchSpec { promise: Promise::KeyOrder, lasts, ..spec(scenario, &[FaultKind::Pause], 1) }));
    let waits = &remedy(&all, "max.in.flight.requests.per.connection=1").waits;
    assert!(waits.iter().any(|of| of.situation == Situation::NoFault && of.with > of.without + 500 * MILLISECOND), "{waits:?}");
}

#[test]
fn an_outage_of_the_scenario_does_not_hide_the_cost_of_a_remedy() {
    // Why: it had the longest wait both with the remedy and without it. A waiting reassignment left no follower that could fail.
    for (replicas, end) in [("1,2,3,4", "kill 1"), ("1,2,3", "isolate p\nafter 70s heal p"), ("1", "after 5s reassign t-0 1,2,3")] {
        let scenario = format!("cluster brokers=4\ntopic t replicas={replicas}\nproducer p acks=1\nwait 8s\n{end}\n");
        let all = remedies(&search(SearchSpec { lasts: vec![FaultDuration::For(SECOND)], ..spec(&scenario, &[FaultKind::Stop], 1) }));
        let waits = &remedy(&all, "acks=all").waits;
        assert!(waits.iter().any(|of| of.situation == Situation::FollowerDown && of.with > of.without + 5 * SECOND), "{end}: {waits:?}");
    }
}

#[test]
fn the_cost_is_measured_first_for_the_topic_that_is_harmed() {
    // Why: six other pairs of a producer and a topic were measured, so `acks=all` seemed to cost nothing.
    let scenario = "cluster brokers=3 min.insync.replicas=2\ntopic a replication=3\ntopic b replication=3\ntopic orders replication=3\n\
        producer p1\nproducer p2\nproducer shop acks=1\nwait 2s\n";
    let sends = ["p1 a", "p1 b", "p2 a", "p2 b", "p1 orders", "p2 orders", "shop orders"];
    let meanwhile = sends.map(|send| Command::parse(&format!("send {send}")).expect("a command")).into();
    let all =
        remedies(&search(SearchSpec { meanwhile, lasts: vec![FaultDuration::For(15 * SECOND)], ..spec(scenario, &[FaultKind::Kill], 1) }));
    let cost = describe_remedy_cost(Lang::En, remedy(&all, "acks=all"));
    assert!(cost.contains("if a follower is down") && cost.ends_with("Some producers or partitions were not measured."), "{cost}");
}

#[test]
fn a_higher_minimum_isr_spares_a_topic_with_too_few_replicas() {
    // Why: before Kafka 3.7, that topic then refuses every write, and so the remedy tested nothing. Only the cluster shows how many replicas
    // a topic has.
    let scenario = "cluster brokers=3 profile=3.4-kraft min.insync.replicas=1\ntopic t replicas=1\ntopic logs replicas=3\nreassign t-0 1,2,3\n\
        producer p acks=1\nproducer q\nproduce p t\nproduce q logs\nwait 8s\n";
    let all = remedies_for(scenario, Promise::NothingLost, FaultKind::Stop, 1);
    assert_eq!(remedy(&all, "acks=all min.insync.replicas=2").helps(), Some(true));
    let all = remedies_for(&scenario.replace("logs replicas=3", "other replicas=3"), Promise::NothingLost, FaultKind::Stop, 1);
    assert_eq!(remedy(&all, "acks=all min.insync.replicas=2").rollout.spared_topics, ["logs", "other"]);
}

#[test]
fn a_shorter_timeout_leaves_those_alone_that_are_shorter_still() {
    // Why: the producer's request timeout grew beyond its delivery timeout, so Kafka refused the remedy.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p request.timeout.ms=3000 delivery.timeout.ms=7000\n\
        consumer c group=g topics=t auto.offset.reset=earliest\nwait 10s\n";
    let all = remedies_for(scenario, Promise::ReadWithin(16 * SECOND), FaultKind::Isolate, 50);
    assert!(!remedy(&all, "request.timeout.ms=8000").rollout.changes_all_clients);
}

#[test]
fn a_higher_minimum_isr_also_spares_reconfigured_and_auto_created_topics() {
    // Why: the remedy raised the topic's `config` line or the brokers' default, so the topic refused every write.
    for logs in ["topic logs replicas=1\nconfig logs min.insync.replicas=1\nproduce q logs", "produce q logs", "after 9s send q logs"] {
        let scenario = format!(
            "cluster brokers=3 profile=3.4-kraft min.insync.replicas=1\ntopic t replicas=1,2,3\nproducer p acks=1\nproducer q\nproduce p t\n{logs}\nwait 8s\n"
        );
        let all = remedies_for(&scenario, Promise::NothingLost, FaultKind::Stop, 1);
        let both = remedy(&all, "acks=all min.insync.replicas=2");
        assert_eq!((both.helps(), &both.rollout.spared_topics[..]), (Some(true), &["logs".to_owned()][..]), "{logs}: {both:?}");
    }
}

#[test]
fn a_remedy_says_where_its_settings_and_replicas_go() {
    // Why: the session timeout does nothing on a broker, and a fourth replica helped only in the right rack.
    let rollout = |scenario, promise, setting| {
        let lasts = vec![FaultDuration::For(50 * SECOND)];
        let all = remedies(&search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Kill], 1) }));
        describe_remedy_rollout(Lang::En, remedy(&all, setting)).unwrap_or_default()
    };
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nwait 2s\n";
    let text = rollout(scenario, Promise::OnlineWithin(8 * SECOND), "broker.session.timeout.ms=4000 broker.heartbeat.interval.ms=1000");
    assert!(text.contains("on the controllers"), "{text}");
    let scenario = "cluster brokers=6 racks=a,a,a,b,b,b\ntopic t replicas=1,2,4 min.insync.replicas=2\nproducer p\nwait 2s\n";
    let text = rollout(scenario, Promise::WriteWithin(30 * SECOND), "replication.factor=4");
    assert!(text.contains("the rack that has the fewest replicas"), "{text}");
}

#[test]
fn more_replicas_leave_the_existing_ones_in_place_and_need_registered_brokers() {
    // Why: the remedy got the credit for a new placement of all replicas, and counted on a broker that Kafka refuses.
    let lasts = vec![FaultDuration::For(50 * SECOND)];
    let scenario = "cluster brokers=3 racks=a,a,a\ntopic t replication=3 min.insync.replicas=2\nbroker 4 rack=b\nbroker 5 rack=c\nproducer p\nwait 2s\n";
    let promise = Promise::WriteWithin(30 * SECOND);
    let all = remedies(&search(SearchSpec { promise, lasts: lasts.clone(), ..spec(scenario, &[FaultKind::Kill], 1) }));
    assert_eq!(remedy(&all, "replication.factor=4").helps(), Some(false));
    let scenario = "cluster brokers=3\ntopic t replicas=1\nstop 3\nunregister 3\nproducer p\nwait 2s\n";
    let all = remedies(&search(SearchSpec { lasts, ..spec(scenario, &[FaultKind::LoseDisk], 1) }));
    assert_eq!(remedy(&all, "replication.factor=3 brokers=4").replay, SearchOutcome::Kept);
}

#[test]
fn a_remedy_does_not_stop_the_consumers() {
    // Why: before Kafka 3.7, a higher default for the minimum ISR blocks `__consumer_offsets`. A short timeout ends every waiting fetch.
    let scenario = "cluster brokers=3 profile=3.4-kraft min.insync.replicas=1 offsets.topic.replication.factor=1\ntopic t replicas=1,2,3\n\
        producer p acks=1\nconsumer c topics=t group=g\nwait 8s\n";
    let report = search(SearchSpec { lasts: vec![FaultDuration::For(SECOND)], ..spec(scenario, &[FaultKind::Stop], 1) });
    assert_eq!(try_remedy(&report, "acks=all min.insync.replicas=2").rollout.spared_topics, ["__consumer_offsets"]);
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nconsumer c topics=t group=g fetch.max.wait.ms=15000\nwait 8s\n";
    let (promise, lasts) = (Promise::WriteWithin(20 * SECOND), vec![FaultDuration::For(50 * SECOND)]);
    let report = search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Cut], 1) });
    try_remedy(&report, "request.timeout.ms=5000 fetch.max.wait.ms=500");
}

#[test]
fn the_cost_of_a_remedy_is_that_of_the_worst_follower_and_partition() {
    // Why: only the first follower and the harmed partition were measured, and the text still said "up to".
    let combined = "cluster brokers=3 combined=3\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p acks=1\nwait 8s\n";
    let uneven = "cluster brokers=4\ntopic t replicas=1,2,3/2,3,4 min.insync.replicas=2\nstop 4\nproducer p acks=1\nwait 8s\n";
    for scenario in [combined, uneven] {
        let all = remedies(&search(SearchSpec { lasts: vec![FaultDuration::For(SECOND)], ..spec(scenario, &[FaultKind::Stop], 1) }));
        let waits = &remedy(&all, "acks=all").waits;
        assert!(waits.iter().any(|of| of.situation == Situation::FollowerDown && of.with > 50 * SECOND), "{waits:?}");
    }
}

#[test]
fn the_wait_for_another_partition_does_not_hide_the_cost_of_a_remedy() {
    // Why: each follower leads another partition of the producer, so acks=all seemed to cost nothing while a follower is down.
    let scenario = "cluster brokers=3 combined=1,2,3\ntopic t replicas=1,2,3/2,3,1/3,1,2 min.insync.replicas=2\ntopic idle replicas=1\n\
        producer p acks=1\nproduce p t\nwait 2s\n";
    let all = remedies(&search(SearchSpec { lasts: vec![FaultDuration::For(SECOND)], ..spec(scenario, &[FaultKind::Stop], 1) }));
    let acks = remedy(&all, "acks=all");
    let is_cost = |of: &AckWaits| of.situation == Situation::FollowerDown && of.without < SECOND && of.with > 8 * SECOND;
    assert!(acks.waits.iter().any(is_cost), "{:?}", acks.waits);
    // Why: the cost said "up to", although a topic got no records.
    assert!(acks.has_unmeasured_writes);
}

#[test]
fn a_backoff_that_comes_by_chance_is_not_the_cost_of_a_remedy() {
    // Why: a fourth replica was said to cost 124 ms instead of 18 ms, but with other seeds three replicas had the same wait.
    let scenario = "cluster brokers=3\ntopic orders replicas=1,2,3 min.insync.replicas=2\nproducer p1 acks=1\nwait 8s\n";
    let all = remedies(&search(SearchSpec { lasts: vec![FaultDuration::For(SECOND)], ..spec(scenario, &[FaultKind::Stop], 1) }));
    let waits = &remedy(&all, "replication.factor=4 brokers=4").waits;
    let follower_down = waits.iter().find(|of| of.situation == Situation::FollowerDown).expect("a measurement");
    assert!(!follower_down.is_longer(), "{waits:?}");
    assert!(!AckWaits { without: 18 * MILLISECOND, with: 124 * MILLISECOND, ..*follower_down }.is_longer());
    // A long `linger.ms` is part of both waits, and must not hide a cost.
    assert!(AckWaits { without: 85 * SECOND, with: 93 * SECOND, ..*follower_down }.is_longer());
}

#[test]
fn a_remedy_for_a_time_is_searched_with_other_seeds() {
    // Why: with the default seed, the producer happened to be connected to the leader. Otherwise, two connection timeouts break the promise.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p\nwait 3s\n";
    let (promise, lasts) = (Promise::WriteWithin(25 * SECOND), vec![FaultDuration::For(32 * SECOND)]);
    let report = search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Cut, FaultKind::Isolate], 1) });
    assert!(try_remedy(&report, "replica.lag.time.max.ms=12500 request.timeout.ms=6250").breaking_seed.is_some());
}

#[test]
fn more_replicas_are_offered_after_a_reassignment() {
    // Why: the changed `topic` line had lists of different lengths, so Kafka refused it and the remedy was left out.
    let scenario = "cluster brokers=4\ntopic t partitions=2 replication=1\nproducer p\nproduce p t value=a partition=1\n\
        reassign t-0 1,2,3,4\nwait 5s\n";
    let all = remedies(&search(SearchSpec { lasts: vec![FaultDuration::For(10 * SECOND)], ..spec(scenario, &[FaultKind::LoseDisk], 1) }));
    assert_eq!(remedy(&all, "replication.factor=3").helps(), Some(true));
}

#[test]
fn more_replicas_keep_the_move_of_a_reassigned_leader() {
    // Why: the topic was created on the reassignment's target. The leader never moved, and the remedy seemed to save the run.
    let scenario = "cluster brokers=5 seed=3\ntopic t partitions=1 replication=1\nproducer p1 retries=0 enable.idempotence=false\n\
        rate p1 t 50/s\nslow 5 1 latency=100ms\nwait 1s\nreassign t-0 1\nafter 2s rate p1 off\n";
    let report = search_for(scenario, Promise::WriteWithin(30 * SECOND), FaultKind::Pause, 1);
    assert_eq!(try_remedy(&report, "replication.factor=3").helps(), Some(false));
}

#[test]
fn a_reassignment_does_not_raise_the_number_of_replicas_that_is_proposed() {
    // Why: the old and the new replicas were counted together, so the only remedy asked for a fifth broker.
    let scenario = "cluster brokers=4\ntopic t replicas=1,2,3\nproducer p\nwait 8s\nstop 4\nreassign t-0 4\n";
    let all = remedies(&search(SearchSpec { lasts: vec![FaultDuration::For(15 * SECOND)], ..spec(scenario, &[FaultKind::LoseDisk], 2) }));
    assert_eq!(remedy(&all, "replication.factor=3").replay, SearchOutcome::Kept);
}

#[test]
fn a_remedy_that_leaves_acks_1_is_not_called_safe() {
    // Why: a fourth replica "saved this run", but the same run lost the record with a third of the other seeds.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p acks=1 linger.ms=30000\nwait 5s\n";
    let all = remedies_for(scenario, Promise::NothingLost, FaultKind::Isolate, 50);
    assert!(matches!(remedy(&all, "replication.factor=4 brokers=4").search, Some(SearchOutcome::NotTested(_))), "{all:?}");
}

#[test]
fn a_remedy_gives_more_replicas_to_the_later_topics_that_need_them() {
    // Why: a topic that did not exist at the end of the scenario was left out, and another one got a fourth replica.
    for (topics, reassigned) in [
        ("topic t replicas=1,2,3\nafter 1s topic q replicas=1\nafter 5m delete q", "q"),
        ("topic t replicas=1\nafter 1s topic q replication=1", "q, t"),
        ("topic t replicas=1\nafter 1s topic q replication=3", "t"),
        ("topic t replicas=1\ntopic u replicas=2\nafter 30s reassign u-0 1,2,3", "t, u"),
    ] {
        let report =
            search_for(&format!("cluster brokers=4\n{topics}\nproducer p\n"), Promise::OnlineWithin(30 * SECOND), FaultKind::Kill, 50);
        let more_replicas = &try_remedy(&report, "replication.factor=3");
        assert_eq!(more_replicas.helps(), Some(true), "{topics}");
        let rollout = describe_remedy_rollout(Lang::En, more_replicas);
        assert_eq!(rollout, Some(format!("A running cluster needs a reassignment of {reassigned}.")));
    }
}

#[test]
fn flushing_everywhere_includes_a_topic_with_its_own_interval() {
    // Why: one remedy left out the transaction log and the other the topic, so neither helped.
    let scenario = "cluster brokers=3 racks=a,a,a transaction.state.log.num.partitions=1\n\
                    topic t replicas=1,2,3 min.insync.replicas=2 flush.messages=1000\nproducer p transactional.id=x\nwait 8s\n";
    let all = remedies(&search(SearchSpec { lasts: vec![FaultDuration::For(SECOND)], ..spec(scenario, &[FaultKind::PowerLoss], 1) }));
    assert_eq!(remedy(&all, "log.flush.interval.messages=1 flush.messages=1").helps(), Some(true));
}

#[test]
fn a_topic_that_a_producer_creates_again_needs_more_default_replicas() {
    // Why: its `topic` line had three replicas, so no remedy changed the default that applied after its deletion.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nproduce p t\nafter 5s delete t\nwait 1s\n";
    let all = remedies_for(scenario, Promise::NothingLost, FaultKind::LoseDisk, 15);
    assert_ne!(remedy(&all, "default.replication.factor=3").replay, SearchOutcome::Broken);
}

#[test]
fn idempotence_needs_a_message_format_with_producer_ids() {
    // Why: it was offered at no cost for a pasted cluster with format 0.10.2. Kafka 3.9.1 answers UNSUPPORTED_FOR_MESSAGE_FORMAT.
    for (option, is_old) in [("truncate=hw", true), ("", false)] {
        let scenario = format!("cluster brokers=3 {option}\ntopic t replicas=1,2,3\nproducer p enable.idempotence=false\nwait 8s\n");
        let all = remedies_for(&scenario, Promise::StoredOnce, FaultKind::Kill, 1);
        let rollout = describe_remedy_rollout(Lang::En, remedy(&all, "enable.idempotence=true")).unwrap_or_default();
        assert_eq!(rollout.contains("upgrade any message format"), is_old, "{rollout}");
    }
}

#[test]
fn a_new_follower_is_not_charged_with_what_its_broker_cost_before() {
    // Why: the outage of that broker already blocked the producer through another topic, but it was compared with a run without a fault.
    let scenario = "cluster brokers=3\ntopic t replicas=1\ntopic logs replicas=1,2,3 min.insync.replicas=3\nproducer p\n\
                    produce p t\nproduce p logs\nwait 8s\n";
    let all = remedies(&search(spec(scenario, &[FaultKind::PowerLoss], 1)));
    let waits = &remedy(&all, "replication.factor=3").waits;
    // What remains is the cost for `t` alone: the wait until the dead follower is fenced.
    let is_cost = |of: &AckWaits| of.situation == Situation::FollowerDown && (5 * SECOND..15 * SECOND).contains(&(of.with - of.without));
    assert!(waits.iter().any(is_cost), "{waits:?}");
}

#[test]
fn a_follower_that_blocks_the_producer_anyway_does_not_hide_the_cost_for_another() {
    // Why: broker 2 is the only controller, so the cost read "70 s instead of 60 s". For broker 3, it is 60 s instead of 8 s.
    let scenario = "cluster brokers=3 racks=a,a,b combined=2\ntopic t replicas=1,2,3 min.insync.replicas=2\n\
                    producer p delivery.timeout.ms=35000\nstop 3\nafter 10s start 3\nwait 1s\n";
    let lasts = vec![FaultDuration::For(15 * SECOND)];
    let report = search(SearchSpec { lasts, ..spec(scenario, &[FaultKind::PowerLoss], 1) });
    let waits = &try_remedy(&report, "min.insync.replicas=3").waits;
    let follower_down = waits.iter().find(|of| of.situation == Situation::FollowerDown).expect("a measurement");
    assert!(follower_down.without < 10 * SECOND && follower_down.with > 30 * SECOND && follower_down.more_failed > 20, "{waits:?}");
}

#[test]
fn unlimited_retries_are_tried_for_a_producer_that_gives_up() {
    // Why: only shorter timeouts were tried, and none of them saves a write that fails at once.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p retries=0\nwait 3s\n";
    let (promise, lasts) = (Promise::WriteWithin(60 * SECOND), vec![FaultDuration::For(SECOND)]);
    let all = remedies(&search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Stop], 1) }));
    assert_eq!(remedy(&all, "retries=2147483647").helps(), Some(true));
}

#[test]
fn a_shorter_zookeeper_session_names_the_tick_that_it_was_measured_with() {
    // Why: the outage seemed to last at most 6.3 s. With its default tickTime, ZooKeeper 3.8.4 took up to 8.9 s to expire a session of 6 s.
    let scenario = "cluster brokers=3 profile=3.9-zk\ntopic t replicas=1,2,3\nproducer p\nwait 3s\n";
    let (promise, lasts) = (Promise::OnlineWithin(10 * SECOND), vec![FaultDuration::For(25 * SECOND)]);
    let all = remedies(&search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Kill], 1) }));
    let rollout = describe_remedy_rollout(Lang::En, remedy(&all, "zookeeper.session.timeout.ms=6000"));
    assert!(rollout.as_ref().is_some_and(|said| said.contains("tickTime=500")), "{rollout:?}");
}

#[test]
fn the_cost_of_a_remedy_includes_new_followers_of_the_transaction_log() {
    // Why: only the replicas of the written partition were taken down, so this remedy seemed to cost a few milliseconds.
    let scenario = "cluster brokers=3 combined=3 transaction.state.log.num.partitions=1 transaction.state.log.replication.factor=1 \
                    transaction.state.log.min.isr=1\ntopic t replicas=1,2\nproducer p transactional.id=x\nwait 2s\n";
    let (promise, lasts) = (Promise::WriteWithin(20 * SECOND), vec![FaultDuration::For(50 * SECOND)]);
    let nodes = ["1", "2"].map(|name| NodeSelector::from(name.to_owned())).into();
    let all = remedies(&search(SearchSpec { promise, lasts, nodes, ..spec(scenario, &[FaultKind::Kill], 1) }));
    let waits = &remedy(&all, "transaction.state.log.replication.factor=3").waits;
    assert!(waits.iter().any(|of| of.situation == Situation::FollowerDown && of.with - of.without > 50 * SECOND), "{waits:?}");
}

#[test]
fn unlimited_retries_are_tried_for_a_gap_in_a_key() {
    // Why: a record that fails at once leaves a gap before later ones, and no timeout prevents that.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p retries=0\nwait 3s\n";
    let lasts = vec![FaultDuration::For(SECOND)];
    let all = remedies(&search(SearchSpec { promise: Promise::KeyOrder, lasts, ..spec(scenario, &[FaultKind::Stop], 1) }));
    assert_eq!(remedy(&all, "retries=2147483647").helps(), Some(true));
}

#[test]
fn a_remedy_gets_no_credit_for_one_run_if_as_many_faults_still_break_the_promise() {
    // Why: a fourth replica "saved" a run with acks=1, although the same run lost its record with as many seeds as before.
    let scenario = "cluster brokers=3\ntopic orders replicas=1,2,3 min.insync.replicas=2\nproducer p1 acks=1\nwait 8s\n";
    let all = remedies(&search(spec(scenario, &[FaultKind::Stop], 1)));
    let said = describe_remedy_result(Lang::En, remedy(&all, "replication.factor=4 brokers=4"));
    assert!(said.starts_with("Is not enough, and may save this run only by chance."), "{said}");
}

#[test]
fn more_replicas_and_more_controllers_are_tried_together_for_a_combined_node() {
    // Why: each was "not enough" alone, and the search did not offer both.
    let scenario = "cluster brokers=3 combined=3\ntopic orders replicas=1\nproducer p1\nwait 2s\n";
    let lasts = vec![FaultDuration::For(15 * SECOND)];
    let all = remedies(&search(SearchSpec { lasts, ..spec(scenario, &[FaultKind::LoseDisk], 1) }));
    let both = remedy(&all, "replication.factor=3 controllers=3 instead of combined=3");
    assert_eq!(both.helps(), Some(true), "{}", describe_remedy_result(Lang::En, both));
}

#[test]
fn a_shorter_session_is_to_be_set_on_the_brokers_too() {
    // Why: before Kafka 4.0.1, a broker waits for a paused controller for half of its own timeout, and the next one fences it meanwhile.
    let scenario = "cluster brokers=3 broker.session.timeout.ms=30000\ntopic t replicas=1,2,3\nproducer p\nwait 3s\n";
    let (promise, lasts) = (Promise::OnlineWithin(8 * SECOND), vec![FaultDuration::For(15 * SECOND)]);
    let all = remedies(&search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Pause], 1) }));
    let rollout = describe_remedy_rollout(Lang::En, remedy(&all, "broker.session.timeout.ms=4000 broker.heartbeat.interval.ms=1000"));
    assert!(rollout.as_ref().is_some_and(|said| said.contains("Change both settings on the brokers")), "{rollout:?}");
}

//! Tests how the search tries its remedies, and when it says that one helps.

use crate::search_verdicts::{ONE_REPLICA, SAFE, UNCLEAN, found_faults, remedies, remedy, search, spec, try_remedy};
use kafka_playground::lab::player::Player;
use kafka_playground::language::command::{Command, Promise};
use kafka_playground::search::availability::Situation;
use kafka_playground::search::evidence::{NotTestedReason, SearchOutcome};
use kafka_playground::search::fault::{FaultDuration, FaultKind, NodeSelector};
use kafka_playground::search::report::{SearchSpec, Shard};
use kafka_playground::search::trials::{RemedyResult, RemedyTrials};
use kafka_playground::sim::SECOND;
use kafka_playground::text::Lang;
use kafka_playground::text::search::{describe_remedy_cost, describe_remedy_result};

#[test]
fn a_loss_from_a_random_run_is_not_saved_by_every_setting() {
    // Why: only the levels that had never failed were repeated, so every setting seemed to help.
    let scenario = SAFE.replace("min.insync.replicas=2", "min.insync.replicas=1 unclean.leader.election.enable=true");
    let report = search(SearchSpec { random: 100, ..spec(&scenario, &[FaultKind::Stop], 0) });
    let all = remedies(&report);
    assert_eq!(remedy(&all, "flush.messages=1").replay, SearchOutcome::Broken);
    assert_eq!(remedy(&all, "flush.messages=1").helps(), Some(false));
    assert_eq!(remedy(&all, "unclean.leader.election.enable=false").helps(), Some(true));
}

#[test]
fn a_remedy_can_save_the_found_run_and_still_be_broken() {
    // Why: "still broken" hid that the setting does save the run that is shown. The cost shows why people hesitate to use it.
    let scenario = "cluster brokers=2\ntopic orders replicas=1,2\nproducer p1\nwait 8s\n";
    let lasts = vec![FaultDuration::For(15 * SECOND)];
    let all = remedies(&search(SearchSpec { lasts, ..spec(scenario, &[FaultKind::PowerLoss], 2) }));
    let min_isr = remedy(&all, "min.insync.replicas=2");
    assert_eq!(min_isr.search, Some(SearchOutcome::Broken));
    assert_ne!(min_isr.replay, SearchOutcome::Broken, "{}", describe_remedy_result(Lang::En, min_isr));
    let follower_down = min_isr.waits.iter().find(|waits| waits.situation == Situation::FollowerDown).expect("a measurement");
    assert!(follower_down.without < 15 * SECOND && follower_down.with > 45 * SECOND, "{follower_down:?}");
    assert!(describe_remedy_cost(Lang::En, min_isr).contains("if a follower is down for 60 s"));
}

#[test]
fn a_remedy_says_that_it_was_not_searched_with_the_milder_form() {
    // Why: the result showed that a milder fault breaks the promise too, and "finds nothing" then seemed to cover that fault.
    let report = search(SearchSpec { lasts: vec![FaultDuration::For(15 * SECOND)], ..spec(UNCLEAN, &[FaultKind::Kill], 2) });
    let mut trials = RemedyTrials::new(&report, Shard::ALL).expect("the trials");
    trials.advance(1);
    let finished = RemedyResult { search: Some(SearchOutcome::Kept), ..trials.results().remove(0) };
    assert!(describe_remedy_result(Lang::En, &finished).ends_with("The faults of the milder form were not searched."));
}

/// The cost of a remedy, without waiting for its search.
fn cost(spec: SearchSpec, setting: &str) -> String {
    let mut trials = RemedyTrials::new(&search(spec), Shard::ALL).expect("the trials");
    while trials.results().iter().all(|tried| tried.setting != setting) && trials.advance(1) {}
    describe_remedy_cost(Lang::En, remedy(&trials.results(), setting))
}

#[test]
fn the_cost_says_if_a_producer_no_longer_keeps_up_with_its_stream() {
    // Why: it said "up to 4.6 s without a fault", but that wait was 88 s after an hour, and then every record failed.
    let cost = |rate| {
        let producer = format!("producer p1 acks=1 batch.size=100 max.in.flight.requests.per.connection=1\nrate p1 orders {rate}/s key=a");
        let scenario = format!("cluster brokers=3\ntopic orders replicas=1,2,3\nslow 1 2 latency=48ms\n{producer}\nwait 3s\n");
        let spec = SearchSpec { lasts: vec![FaultDuration::For(SECOND)], ..spec(&scenario, &[FaultKind::Stop], 1) };
        cost(spec, "acks=all")
    };
    assert!(cost(25).contains("no longer keeps up"));
    assert!(!cost(5).contains("no longer keeps up"));
}

#[test]
fn the_cost_of_a_shorter_request_timeout_includes_its_duplicates() {
    // Why: it seemed to cost nothing, although the producer then retries each write that waits for a dead follower.
    let spec = |producer: &str| SearchSpec {
        promise: Promise::WriteWithin(20 * SECOND),
        lasts: vec![FaultDuration::For(50 * SECOND)],
        ..spec(&SAFE.replace("producer p1", producer), &[FaultKind::Pause], 1)
    };
    assert!(cost(spec("producer p1 enable.idempotence=false"), "request.timeout.ms=5000").contains("more duplicates"));
    assert!(!cost(spec("producer p1"), "request.timeout.ms=5000").contains("duplicate"));
}

#[test]
fn the_cost_for_a_transactional_producer_includes_its_commits() {
    // Why: the producer was blocked in `commit` for 25 s and sent nothing, so a remedy that shortens this stall seemed to double it.
    let scenario = "cluster brokers=2 transaction.state.log.min.isr=1 transaction.state.log.replication.factor=2\n\
                    topic orders replicas=1,2 unclean.leader.election.enable=true\nproducer p1 transactional.id=t\nwait 8s\n";
    let report = search(SearchSpec { lasts: vec![FaultDuration::For(15 * SECOND)], ..spec(scenario, &[FaultKind::Kill], 2) });
    let mut trials = RemedyTrials::new(&report, Shard::ALL).expect("the trials");
    trials.advance(1);
    let waits = trials.results().remove(0).waits;
    assert!(waits.iter().any(|of| of.situation == Situation::FoundFaults && of.without > 20 * SECOND), "{waits:?}");
}

#[test]
fn the_cost_of_acks_all_leaves_out_the_wait_for_a_leader_that_acks_0_has_too() {
    // Why: `write-within` counted that wait, but the cost said "10.1 s instead of 0 µs".
    let report = search(spec(&SAFE.replace("producer p1", "producer p1 acks=0\nproducer p2 acks=1"), &[FaultKind::Stop], 1));
    let waits = remedy(&remedies(&report), "acks=all").waits.clone();
    assert!(waits.iter().any(|of| of.situation == Situation::LeaderDown && of.without > 5 * SECOND), "{waits:?}");
}

#[test]
fn idempotence_and_more_replicas_are_among_the_remedies() {
    // Why: these are the first things that an operator would try, and they were never offered.
    let retries = SAFE.replace("producer p1", "producer p1 enable.idempotence=false");
    let all = remedies(&search(SearchSpec { promise: Promise::StoredOnce, ..spec(&retries, &[FaultKind::Kill], 1) }));
    assert_eq!(remedy(&all, "enable.idempotence=true").helps(), Some(true));
    // acks=all alone would seem to help, because Java then turns on idempotence.
    let all =
        remedies(&search(SearchSpec { promise: Promise::StoredOnce, ..spec(&SAFE.replace("p1", "p1 acks=1"), &[FaultKind::Isolate], 1) }));
    assert_eq!(remedy(&all, "enable.idempotence=true acks=all").helps(), Some(true));
    assert!(all.iter().all(|result| result.setting != "acks=all"), "{all:?}");

    let all = remedies(&search(spec(ONE_REPLICA, &[FaultKind::LoseDisk], 1)));
    assert_eq!(remedy(&all, "replication.factor=3 brokers=3").helps(), Some(true));

    // The group's offsets are on one broker. Once its disk is lost, the group starts anew at the end, and skips the second record.
    let offsets = "cluster brokers=3 offsets.topic.replication.factor=1 offsets.topic.num.partitions=1\ntopic orders replicas=1,2,3\n\
                   producer p1\nconsumer c topics=orders group=g\nwait 8s\n";
    let meanwhile = ["send p1 orders", "after 7s close c", "after 8s send p1 orders", "after 30s consumer c topics=orders group=g"];
    let meanwhile = meanwhile.iter().map(|line| Command::parse(line).expect("a command")).collect();
    let lasts = vec![FaultDuration::For(SECOND)];
    let read_all = SearchSpec { promise: Promise::ReadAll, meanwhile, lasts, ..spec(offsets, &[FaultKind::LoseDisk], 1) };
    assert_eq!(found_faults(&search(read_all.clone())), ["lose-disk 1"]);
    // Without the periodic elections, it never gets a coordinator again.
    let scenario = offsets.replace("brokers=3", "brokers=3 unclean.leader.election.interval.ms=3600000 auto.leader.rebalance.enable=false");
    let undecided = NotTestedReason::Undecided { faults: vec!["lose-disk 1".to_owned()] };
    assert_eq!(search(SearchSpec { scenario, ..read_all.clone() }).outcome(), SearchOutcome::NotTested(undecided));
    let all = remedies(&search(SearchSpec { promise: Promise::ReadWithin(60 * SECOND), ..read_all }));
    assert_eq!(remedy(&all, "offsets.topic.replication.factor=3").replay, SearchOutcome::Kept);
}

#[test]
fn a_remedy_applies_to_every_client() {
    // Why: a restarted consumer came back without the remedy, and the cost was that of the first producer, which was already safe.
    let latest = format!("{SAFE}consumer c topics=orders group=g auto.offset.reset=latest enable.auto.commit=false\nwait 8s\n");
    let meanwhile = ["send p1 orders", "after 500ms send p1 orders", "after 70s send p1 orders"];
    let meanwhile = meanwhile.iter().map(|line| Command::parse(line).expect("a command")).collect();
    let (nodes, lasts) = (vec![NodeSelector::Name("c".into())], vec![FaultDuration::For(SECOND)]);
    let all = remedies(&search(SearchSpec { promise: Promise::ReadAll, nodes, lasts, meanwhile, ..spec(&latest, &[FaultKind::Kill], 1) }));
    assert_eq!(remedy(&all, "auto.offset.reset=earliest").helps(), Some(true));

    let lasts = vec![FaultDuration::For(15 * SECOND)];
    let all = remedies(&search(SearchSpec { lasts, ..spec(&format!("{SAFE}producer q acks=1\n"), &[FaultKind::Isolate], 1) }));
    assert!(describe_remedy_cost(Lang::En, remedy(&all, "acks=all")).contains("if a follower is down"));
}

#[test]
fn a_promise_about_time_gets_remedies_about_time() {
    // Why: no setting for durability ends an outage sooner.
    let lasts = vec![FaultDuration::For(15 * SECOND)];
    let all = remedies(&search(SearchSpec { promise: Promise::OnlineWithin(6 * SECOND), lasts, ..spec(SAFE, &[FaultKind::Kill], 1) }));
    assert_eq!(remedy(&all, "broker.session.timeout.ms=3000 broker.heartbeat.interval.ms=750").helps(), Some(true));
    assert!(all.iter().all(|result| result.setting != "flush.messages=1"));
}

#[test]
fn a_shorter_session_comes_with_the_heartbeats_that_it_needs() {
    // Why: Kafka refused the proposed session timeout, because it was below the heartbeat interval.
    let consumer = |name| format!("consumer {name} topics=orders group=g heartbeat.interval.ms=12000\n");
    let scenario = format!("{SAFE}{}{}wait 20s\n", consumer("c"), consumer("d"));
    let (nodes, lasts) = (["c", "d"].map(|name| NodeSelector::Name(name.into())).into(), vec![FaultDuration::For(60 * SECOND)]);
    let all =
        remedies(&search(SearchSpec { promise: Promise::ReadWithin(20 * SECOND), nodes, lasts, ..spec(&scenario, &[FaultKind::Kill], 1) }));
    assert_eq!(remedy(&all, "session.timeout.ms=10000 heartbeat.interval.ms=2500").helps(), Some(true));
}

#[test]
fn a_remedy_saves_a_record_that_the_scenario_wrote() {
    // Why: the found run needs none of the search's own records, so the remedy seemed not to be tested.
    let report = search(spec("cluster brokers=3\ntopic t replicas=1\nproducer p\nproduce p t\nwait 8s\n", &[FaultKind::PowerLoss], 1));
    assert_eq!(remedy(&remedies(&report), "flush.messages=1").replay, SearchOutcome::Kept);
}

#[test]
fn a_remedy_that_leaves_acks_1_does_not_help() {
    // Why: such a setting only changes the timing. With slower followers, the same fault loses a record again.
    let scenario = "cluster brokers=3\ntopic orders replicas=1,2,3\nproducer p1 acks=1 linger.ms=0\nwait 8s\n";
    let all = remedies(&search(spec(scenario, &[FaultKind::Kill], 1)));
    let lucky = remedy(&all, "max.in.flight.requests.per.connection=1");
    assert_eq!((lucky.helps(), remedy(&all, "acks=all min.insync.replicas=2").helps()), (Some(false), Some(true)));
    assert!(describe_remedy_result(Lang::En, lucky).contains("other timing can lose them"));
}

#[test]
fn refusing_the_writes_does_not_put_them_in_order() {
    // Why: with this setting the found run writes nothing at all, which looked like a cure for its duplicate.
    let scenario = "cluster brokers=2\ntopic orders replicas=1,2\nproducer p1 enable.idempotence=false\nwait 8s\n";
    let lasts = vec![FaultDuration::Forever];
    let all = remedies(&search(SearchSpec { promise: Promise::StoredOnce, lasts, ..spec(scenario, &[FaultKind::Kill], 1) }));
    let refusal = remedy(&all, "min.insync.replicas=2");
    assert!(refusal.helps() == Some(false) && describe_remedy_result(Lang::En, refusal).starts_with("Does not help"), "{refusal:?}");
}

#[test]
fn a_remedy_cannot_hide_the_weak_point_from_the_faults() {
    // Why: new controllers were in no rack, and a new broker was not among the named nodes, so neither could fail.
    let sites = "cluster brokers=4 racks=a,a,b,b combined=1\ntopic t replicas=1,3/3,1\nproducer p\nwait 8s\n";
    let (promise, lasts) = (Promise::OnlineWithin(30 * SECOND), vec![FaultDuration::For(40 * SECOND)]);
    let report = search(SearchSpec { promise, lasts, ..spec(sites, &[FaultKind::Kill], 1) });
    assert_eq!(try_remedy(&report, "controllers=3 controller-racks=a,b,new-1 instead of combined=1").helps(), Some(true));

    let offsets = "cluster brokers=3 offsets.topic.replication.factor=1\ntopic t replicas=1,2,3\nproducer p\n\
                   consumer c topics=t group=g auto.offset.reset=earliest\nwait 8s\n";
    let nodes = ["1", "2", "3"].map(|name| NodeSelector::from(name.to_owned())).into();
    let report = search(SearchSpec { promise: Promise::ReadOnce, nodes, ..spec(offsets, &[FaultKind::LoseDisk], 1) });
    assert_eq!(try_remedy(&report, "replication.factor=4 brokers=4").helps(), Some(false));
}

#[test]
fn a_remedy_is_a_configuration_that_kafka_accepts() {
    // Why: a broker does not start if a follower's fetch may wait for longer than the follower may lag.
    let scenario = SAFE.replace("brokers=3", "brokers=3 replica.fetch.wait.max.ms=8000");
    assert!(Player::open(&scenario.replace("brokers=3", "brokers=3 replica.lag.time.max.ms=7000")).is_err());
    let (promise, lasts) = (Promise::WriteWithin(14 * SECOND), vec![FaultDuration::For(50 * SECOND)]);
    let all = remedies(&search(SearchSpec { promise, lasts, ..spec(&scenario, &[FaultKind::Cut], 1) }));
    assert_eq!(remedy(&all, "replica.lag.time.max.ms=7000 replica.fetch.wait.max.ms=500").helps(), Some(true));
}

#[test]
fn harm_in_the_scenario_is_no_all_clear_and_no_cure() {
    // Why: the search began after the loss and found none. A remedy that only made the scenario slower seemed to prevent it.
    let lost = format!("{ONE_REPLICA}produce p1 orders\npower-loss 1\nstart 1\nwait 15s\n");
    assert_eq!(search(spec(&lost, &[FaultKind::Kill], 1)).outcome(), SearchOutcome::NotTested(NotTestedReason::AlreadyBroken));
    let faults = "cut 1 3\nafter 60s power-loss 1\nafter 60s power-loss 2\nafter 65s start 1\nafter 65s start 2\n";
    let pending = format!("{}{faults}produce p1 orders\nwait 55s\n", SAFE.replace("p1\nwait 8s", "p1 acks=1"));
    let all = remedies(&search(spec(&pending, &[FaultKind::Kill], 1)));
    assert_eq!(remedy(&all, "acks=all").replay, SearchOutcome::Broken);
}

#[test]
fn a_remedy_names_the_pasted_internal_topic_that_needs_replicas() {
    // Why: `offsets.topic.replication.factor` has no effect on an existing topic, and a fourth replica for `orders` seemed to be the cure.
    let scenario = "cluster brokers=3 offsets.topic.num.partitions=1\ntopic __consumer_offsets leader=1 replicas=1 isr=1\n\
        topic orders replicas=2,3,1 min.insync.replicas=2\nproducer p\nconsumer c topics=orders group=g auto.offset.reset=earliest\n\
        produce p orders\nwait 12s\nclose c\nafter 20s consumer d topics=orders group=g auto.offset.reset=earliest\n";
    let lasts = vec![FaultDuration::For(SECOND)];
    let all = remedies(&search(SearchSpec { promise: Promise::ReadOnce, lasts, ..spec(scenario, &[FaultKind::LoseDisk], 1) }));
    assert_eq!(remedy(&all, "__consumer_offsets: replication.factor=3").replay, SearchOutcome::Kept);
    assert_ne!(remedy(&all, "replication.factor=4 brokers=4").replay, SearchOutcome::Kept);
}

#[test]
fn a_remedy_asks_for_no_session_that_zookeeper_would_not_grant() {
    // Why: asked for 2500 ms, ZooKeeper 3.8.4 grants 6000 ms, so that remedy would do less than it claims.
    let promise = Promise::OnlineWithin(5 * SECOND);
    let report = search(SearchSpec { promise, ..spec(&SAFE.replace("brokers=3", "brokers=3 profile=3.9-zk"), &[FaultKind::Kill], 1) });
    assert_eq!(remedy(&remedies(&report), "zookeeper.session.timeout.ms=6000").search, Some(SearchOutcome::Broken));
}

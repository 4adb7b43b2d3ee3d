//! Tests what the search concludes about the order of records and about duplicates.

use crate::search_verdicts::{ONE_REPLICA, SAFE, UNCLEAN, found_faults, search, spec};
use kafka_playground::lab::player::Player;
use kafka_playground::language::command::{Command, Promise};
use kafka_playground::search::evidence::{NotTestedReason, SearchOutcome};
use kafka_playground::search::fault::{FaultDuration, FaultKind};
use kafka_playground::search::report::SearchSpec;
use kafka_playground::sim::SECOND;

#[test]
fn a_new_producer_without_idempotence_can_reorder() {
    // Why: it put all its records into one batch while it connected, so the best-known risk to the order got an all-clear.
    let scenario = SAFE.replace("producer p1", "producer p1 enable.idempotence=false");
    assert_eq!(found_faults(&search(SearchSpec { promise: Promise::KeyOrder, ..spec(&scenario, &[FaultKind::Pause], 1) })), ["pause 1"]);
}

#[test]
fn a_retry_without_idempotence_is_no_all_clear_for_the_order() {
    // Why: the few records of the search stayed in order, but a steady stream is reordered by one of the same faults.
    let outcome = |settings: &str, more: Option<&str>| {
        let scenario = format!(
            "cluster brokers=3 replica.lag.time.max.ms=10000\ntopic t replicas=1,3 min.insync.replicas=2\nproducer p {settings}\n\
             wait 12s\nproduce p t value=first\nwait 6s\n"
        );
        let lasts = vec![FaultDuration::For(50 * SECOND)];
        // With a key, a late duplicate of the first record would break the order already.
        let lines = ["send p t partition=0 value=a", "after 10ms send p t partition=0 value=b"];
        let meanwhile = lines.into_iter().chain(more).map(|line| Command::parse(line).expect("a command")).collect();
        search(SearchSpec { promise: Promise::KeyOrder, lasts, meanwhile, ..spec(&scenario, &[FaultKind::CutOneWay], 1) }).outcome()
    };
    assert_eq!(outcome("enable.idempotence=false", None), SearchOutcome::Broken);
    // The search adds no writes to traffic that has a stream.
    let unordered = outcome("enable.idempotence=false\nproducer q", Some("rate q t 1/h"));
    assert!(matches!(unordered, SearchOutcome::NotTested(NotTestedReason::UnorderedRetry { .. })), "{unordered:?}");
    assert_eq!(outcome("enable.idempotence=false max.in.flight.requests.per.connection=1", None), SearchOutcome::Kept);
}

#[test]
fn a_long_linger_does_not_hide_reordering() {
    // Why: the default traffic fitted into one batch, which cannot overtake itself.
    let scenario = SAFE.replace("producer p1", "producer p1 enable.idempotence=false linger.ms=200");
    let report = search(SearchSpec { promise: Promise::KeyOrder, ..spec(&scenario, &FaultKind::DEFAULTS, 1) });
    assert_eq!(report.outcome(), SearchOutcome::Broken);
}

#[test]
fn a_retry_in_the_search_repeats_a_record_of_the_scenario() {
    // Why: the search did not know the first copy, which was stored before it began.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p enable.idempotence=false\nwait 12s\nproduce p t\nwait 1s\n\
        cut 1 2\nwait 1s\nkill 3\nsend p t count=2\nwait 40ms\n";
    let meanwhile = vec![Command::parse("after 50s send p t").expect("a command")];
    let report = search(SearchSpec { promise: Promise::StoredOnce, meanwhile, ..spec(scenario, &[], 0) });
    assert_eq!(report.outcome(), SearchOutcome::Broken);
}

#[test]
fn a_gap_in_the_order_is_found() {
    // Why: records that are sent together also expire together. A gap takes an outage that ends between the deadlines of two records.
    let scenario = SAFE.replace("replicas=1,2,3", "replicas=1,2");
    let short = scenario.replace("producer p1", "producer p1 request.timeout.ms=5000 delivery.timeout.ms=14000").replace(
        "brokers=3",
        "brokers=3 broker.session.timeout.ms=3000 broker.heartbeat.interval.ms=500 replica.lag.time.max.ms=4000 request.timeout.ms=5000 \
         replica.socket.timeout.ms=5000",
    );
    for (scenario, lasts) in [(scenario, 150), (short, 24)] {
        let found = search(SearchSpec { promise: Promise::KeyOrder, ..spec(&scenario, &[FaultKind::Stop], 1) }).found.expect("a run");
        assert_eq!(found.steps[0].lasts, FaultDuration::For(lasts * SECOND));
        assert!(!Player::open(&found.scenario).expect("a scenario").lab.review().has_passed());
    }
}

#[test]
fn a_gap_is_found_whatever_the_timeouts() {
    // Why: with these, no duration ended between the expiry of one record and that of the next.
    let scenario = "cluster brokers=2 profile=3.9-zk\ntopic t replicas=1,2 min.insync.replicas=2\nproducer p delivery.timeout.ms=40000\n";
    let outcome = |traffic: &[&str]| {
        let meanwhile = traffic.iter().map(|line| Command::parse(line).expect("a command")).collect();
        search(SearchSpec { promise: Promise::KeyOrder, meanwhile, ..spec(scenario, &[FaultKind::Stop], 1) }).outcome()
    };
    assert_eq!(outcome(&[]), SearchOutcome::Broken);
    // The search adds no writes to traffic that has a stream.
    let missed = outcome(&["rate p t 1/h key=a", "send p t key=a", "send p t key=a"]);
    assert!(matches!(missed, SearchOutcome::NotTested(NotTestedReason::FailedRecord { .. })), "{missed:?}");
}

#[test]
fn a_partitioner_that_ignores_keys_gets_no_all_clear_for_their_order() {
    // Why: the traffic of the search names its partition, and so bypasses the very setting that breaks the order.
    for setting in ["partitioner.ignore.keys=true", "partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner"] {
        let outcome = |replicas: &str| {
            let scenario = SAFE.replace("producer p1", &format!("producer p1 {setting}")).replace("1,2,3", replicas);
            search(SearchSpec { promise: Promise::KeyOrder, ..spec(&scenario, &[FaultKind::Kill], 1) }).outcome()
        };
        assert_eq!(outcome("1,2,3/2,3,1"), SearchOutcome::NotTested(NotTestedReason::KeysIgnored { producer: "p1".into() }));
        assert_eq!(outcome("1,2,3"), SearchOutcome::Kept);
    }
}

#[test]
fn a_topic_that_has_just_grown_gets_no_all_clear_for_the_order_of_keys() {
    // Why: a crash makes the producer fetch metadata and move its keys, but the traffic of the search names its partition.
    let outcome = |wait: &str| {
        let scenario = format!(
            "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p metadata.max.age.ms=20000\nproduce p t\npartitions t 2\nwait {wait}\n"
        );
        search(SearchSpec { promise: Promise::KeyOrder, ..spec(&scenario, &[FaultKind::Kill], 1) }).outcome()
    };
    assert_eq!(outcome("1s"), SearchOutcome::NotTested(NotTestedReason::StaleMetadata { producer: "p".into(), topic: "t".into() }));
    assert_eq!(outcome("30s"), SearchOutcome::Kept);
}

#[test]
fn a_producer_that_gives_up_early_writes_again() {
    // Why: its first records fail before the ISR has shrunk, so a short delivery timeout once seemed to prevent the loss.
    let scenario = UNCLEAN.replace("producer p1", "producer p1 request.timeout.ms=2000 delivery.timeout.ms=5000");
    let report = search(SearchSpec {
        lasts: vec![FaultDuration::For(50 * SECOND), FaultDuration::Forever],
        ..spec(&scenario, &[FaultKind::Kill], 2)
    });
    assert_eq!(found_faults(&report).len(), 2);
}

#[test]
fn a_broker_can_crash_between_an_append_and_its_response() {
    // Why: the best-known duplicate got an all-clear. On Kafka 4.4.0, twelve crashes of a single broker stored 19 records twice.
    let search_crashes = |scenario: &str| search(SearchSpec { promise: Promise::StoredOnce, ..spec(scenario, &[FaultKind::Kill], 1) });
    for scenario in [ONE_REPLICA.replace("p1", "p1 enable.idempotence=false"), SAFE.replace("p1", "p1 acks=1")] {
        let found = search_crashes(&scenario).found.expect("a duplicate");
        let replay = Player::open(&found.scenario).expect("the replay opens").lab.review();
        assert!(replay.first_timed_violation().is_some(), "{}", found.scenario);
    }
    assert_eq!(search_crashes(ONE_REPLICA).outcome(), SearchOutcome::Kept);
}

#[test]
fn a_gap_is_found_if_the_recovery_takes_long() {
    // Why: the later record expired too, because a slow disk delayed the return of the broker to the ISR.
    let scenario = "cluster brokers=2\ntopic o min.insync.replicas=2 flush.ms=1000 replicas=1,2\nproducer p linger.ms=500\nwait 10s\n\
        disk 1 latency=300ms\nwait 50s\n";
    let report = search(SearchSpec { promise: Promise::KeyOrder, ..spec(scenario, &[FaultKind::Isolate], 1) });
    assert_eq!(report.outcome(), SearchOutcome::Broken);
}

#[test]
fn a_wait_close_to_a_timeout_of_the_producer_is_tried_at_other_times() {
    // Why: the ISR shrinks 30 to 45 s after a cut, depending on its time. Only the times with a wait of less than 40 s were tried.
    let timeouts = [
        ("enable.idempotence=false request.timeout.ms=40000", Promise::StoredOnce),
        ("delivery.timeout.ms=40000", Promise::WriteWithin(200 * SECOND)),
    ];
    for (timeout, promise) in timeouts {
        let scenario = format!(
            "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p {timeout}\nconsumer c topics=t group=g\nwait 14s\n"
        );
        assert_eq!(search(SearchSpec { promise, ..spec(&scenario, &[FaultKind::Cut], 1) }).outcome(), SearchOutcome::Broken, "{timeout}");
    }
}

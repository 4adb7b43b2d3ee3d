//! Tests that the search's transactions can show the harm that its promise is about.

use crate::search_scope::of_node;
use crate::search_verdicts::{search, spec};
use kafka_playground::lab::player::Player;
use kafka_playground::language::command::{Command, Promise};
use kafka_playground::search::evidence::NotTestedReason;
use kafka_playground::search::evidence::SearchOutcome::{Kept, NotTested};
use kafka_playground::search::fault::{FaultDuration, FaultKind};
use kafka_playground::search::report::SearchSpec;
use kafka_playground::sim::SECOND;

const SAFE_TOPIC: &str = "replicas=1,2,3 min.insync.replicas=2";

fn with_reader(topic: &str) -> String {
    format!(
        "cluster brokers=3 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1\ntopic t {topic}\n\
        producer p transactional.id=x\nconsumer c topics=t group=g auto.offset.reset=earliest isolation.level=read_committed\nwait 12s\n"
    )
}

#[test]
fn a_safe_cluster_is_tested_with_an_abort() {
    // Why: the traffic never aborted, so only a fault that outlasted the transaction's timeout gave the promise something to check.
    assert_eq!(search(of_node(&with_reader(SAFE_TOPIC), Promise::NoAbortedRead, FaultKind::Kill, "1", 15)).outcome(), Kept);
}

#[test]
fn a_commit_follows_an_abort_whose_marker_is_lost() {
    // Why: this got an all-clear. After such an unclean election, Kafka 4.4.0 hands the aborted records to the consumer.
    let scenario = with_reader("replicas=1,2 unclean.leader.election.enable=true");
    let (promise, lasts) = (Promise::NoAbortedRead, vec![FaultDuration::For(50 * SECOND)]);
    let report = search(SearchSpec { promise, lasts, spared: vec!["kill 3".into()], ..spec(&scenario, &[FaultKind::Kill], 2) });
    let found = report.found.as_ref().unwrap_or_else(|| panic!("{:?}", report.outcome()));
    assert!(Player::open(&found.scenario).expect("the replay opens").lab.review().first_timed_violation().is_some());
}

#[test]
fn a_power_loss_that_can_destroy_only_the_abort_marker_is_no_all_clear() {
    // Why: no transaction followed the one whose marker was lost.
    let outcome = search(of_node(&with_reader("replicas=1"), Promise::NoAbortedRead, FaultKind::PowerLoss, "1", 150)).outcome();
    assert!(!matches!(outcome, Kept | NotTested(NotTestedReason::NotExercised)), "{outcome:?}");
}

#[test]
fn few_retries_are_no_all_clear_for_writes() {
    // Why: a transaction that follows another at once used up two retries during a clean shutdown.
    let outcome = |retries| {
        let scenario = format!("cluster brokers=3\ntopic t {SAFE_TOPIC}\nproducer p transactional.id=x retries={retries}\nwait 12s\n");
        search(of_node(&scenario, Promise::WriteWithin(15 * SECOND), FaultKind::Stop, "1", 15)).outcome()
    };
    assert_ne!(outcome(2), Kept);
    assert_eq!(outcome(100), Kept);
}

#[test]
fn lost_offsets_are_no_all_clear_for_a_pipeline() {
    // Why: the consumer got its input again, but the search's only transaction was over by then.
    let outcome = |replicas, has_traffic| {
        let scenario = format!(
            "cluster brokers=3 offsets.topic.replication.factor={replicas}\ntopic t {SAFE_TOPIC}\ntopic out {SAFE_TOPIC}\nproducer source\n\
            producer p transactional.id=x\nconsumer c topics=t group=g auto.offset.reset=earliest enable.auto.commit=false\n\
            produce source t value=a\nwait 9s\n"
        );
        let pipeline = ["begin p", "send p out value=A", "after 100ms offsets p c", "after 300ms commit p"];
        let meanwhile = pipeline.into_iter().filter(|_| has_traffic).map(|line| Command::parse(line).expect("a command")).collect();
        let (promise, lasts) = (Promise::EffectOnce, vec![FaultDuration::For(15 * SECOND)]);
        search(SearchSpec { promise, lasts, meanwhile, ..spec(&scenario, &[FaultKind::PowerLoss], 1) }).outcome()
    };
    assert!(matches!(outcome(1, true), NotTested(NotTestedReason::CoordinatorStateLost { .. })));
    assert_eq!(outcome(3, true), Kept);
    // The default traffic is no pipeline. The result must say so, and not blame a fault.
    assert_eq!(outcome(3, false), NotTested(NotTestedReason::NoOffsetsInTraffic));
}

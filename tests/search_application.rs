//! Tests that the search acts as a correct application would, and so raises no alarm about its own traffic.

use crate::search_scope::of_node;
use crate::search_verdicts::search;
use kafka_playground::lab::player::Player;
use kafka_playground::language::command::Promise;
use kafka_playground::search::evidence::SearchOutcome::{self, Broken, Kept};
use kafka_playground::search::fault::FaultKind::{self, Kill, Pause, Stop};
use kafka_playground::sim::SECOND;
use kafka_playground::world::promise::Outcome;

/// Searches one fault of a node. The `lines` follow a cluster with a safe topic, and are separated by `·`.
fn outcome(lines: &str, promise: Promise, (kind, node, seconds): (FaultKind, &str, i64)) -> SearchOutcome {
    let scenario = format!("cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\n{}\n", lines.replace(" · ", "\n"));
    let report = search(of_node(&scenario, promise, kind, node, seconds));
    if let Some(found) = &report.found {
        assert_eq!(Player::open(&found.scenario).expect("a scenario").lab.review().count(Outcome::Broken), 1, "{}", found.scenario);
    }
    report.outcome()
}

#[test]
fn a_share_consumer_goes_on_acknowledging() {
    // Why: it held the search's first record for ever, although the scenario shows that it accepts its records.
    let lines = "producer p · config group=s share.auto.offset.reset=earliest · share s topics=t group=s share.acknowledgement.mode=explicit \
        · wait 12s · produce p t value=a · wait 1s · acknowledge s all accept";
    assert_eq!(outcome(lines, Promise::ReadWithin(20 * SECOND), (Pause, "3", 1)), Kept);
}

#[test]
fn a_consumer_that_commits_by_hand_goes_on_doing_so() {
    // Why: a clean close seemed to make it read records again. A crash before the commit does.
    let lines = "producer p · consumer c topics=t group=g auto.offset.reset=earliest enable.auto.commit=false · wait 8s \
        · produce p t value=a · wait 1s · commit c";
    assert_eq!(outcome(lines, Promise::ReadOnce, (Stop, "c", 1)), Kept);
    assert_eq!(outcome(lines, Promise::ReadOnce, (Kill, "c", 1)), Broken);
}

#[test]
fn a_failed_transaction_is_aborted() {
    // Why: it stayed open until its timeout, and held back the reader for a minute.
    let lines = "producer p transactional.id=x delivery.timeout.ms=5000 request.timeout.ms=3000 · producer q \
        · consumer c topics=t group=g auto.offset.reset=earliest isolation.level=read_committed · wait 8s";
    assert_eq!(outcome(lines, Promise::ReadWithin(40 * SECOND), (Kill, "1", 15)), Kept);
}

#[test]
fn a_producer_that_was_replaced_does_not_write() {
    // Why: the search took it for equal to its successor, and then reported that Kafka had fenced it.
    let lines = "producer old transactional.id=x · producer new transactional.id=x · wait 2s";
    assert_eq!(outcome(lines, Promise::WriteWithin(60 * SECOND), (Pause, "3", 1)), Kept);
}

#[test]
fn records_have_keys_if_their_topic_is_compacted_later() {
    // Why: only the search's records had none, and they were refused.
    let lines = "producer p · produce p t key=a value=1 · after 3s config t cleanup.policy=compact";
    assert_eq!(outcome(lines, Promise::WriteWithin(60 * SECOND), (Pause, "3", 1)), Kept);
}

#[test]
fn a_restarted_producer_waits_for_its_id() {
    // Why: it sent before `initTransactions` had returned. That record was refused, and then joined the next transaction.
    assert_eq!(outcome("producer p transactional.id=x · wait 2s", Promise::WriteWithin(60 * SECOND), (Stop, "p", 1)), Kept);
}

#[test]
fn a_pipeline_goes_on_adding_its_offsets_to_its_transactions() {
    // Why: the search's transactions had none, so it never noticed that they depend on the group's coordinator.
    let outcomes = |replicas| {
        let scenario = format!(
            "cluster brokers=3 offsets.topic.num.partitions=1 offsets.topic.replication.factor={replicas} · topic t replicas=1,2,3 \
             · producer p transactional.id=x · consumer c topics=t group=g enable.auto.commit=false · wait 8s \
             · begin p · send p t value=a · offsets p c · commit p · wait 1s\n"
        );
        let spec = |node| of_node(&scenario.replace(" · ", "\n"), Promise::WriteWithin(60 * SECOND), Kill, node, 150);
        ["1", "2", "3"].map(|node| search(spec(node)).outcome())
    };
    assert!(outcomes(1).contains(&Broken));
    assert_eq!(outcomes(3), [Kept, Kept, Kept]);
}

#[test]
fn a_pipeline_confirms_its_input_before_a_clean_close() {
    // Why: its consumer commits only in transactions, and was taken for one that never commits.
    let lines = "producer p · producer x transactional.id=x · consumer c topics=t group=g auto.offset.reset=earliest enable.auto.commit=false \
        · wait 8s · produce p t value=a · wait 1s · begin x · offsets x c · commit x";
    assert_eq!(outcome(lines, Promise::ReadOnce, (Stop, "c", 1)), Kept);
}

#[test]
fn a_producer_does_not_write_to_the_topic_of_another_one() {
    // Why: no fault could hurt its own topic, so it wrote to the other one, and its acks=1 was blamed for a loss there.
    let lines =
        "broker 4 · topic metrics replicas=4 · producer p · producer stats acks=1 · produce p t value=a · produce stats metrics value=a";
    assert_eq!(outcome(lines, Promise::NothingLost, (Stop, "1", 1)), Kept);
}

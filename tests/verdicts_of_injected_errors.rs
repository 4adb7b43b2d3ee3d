//! Tests that an injected error gives the verdict that it gives with Kafka's own clients.

use crate::verdicts::{assert_says, assert_verdict, run};
use kafka_playground::language::command::Command;
use kafka_playground::world::promise::Outcome::Kept;

#[test]
fn an_error_that_producers_take_for_a_success_cannot_be_injected() {
    // Why: the record was neither stored nor failed, and the report took it for one that was sent with acks=0.
    let parse = |error| Command::parse(&format!("on Produce t error {error}"));
    assert!(parse("OUT_OF_ORDER_SEQUENCE_NUMBER").is_ok() && parse("DUPLICATE_SEQUENCE_NUMBER").is_err());
}

#[test]
fn simulated_clients_survive_the_injected_errors_that_kafkas_clients_survive() {
    // Why: with the Java clients of Kafka 4.4.0, these runs keep their promises.
    let cluster = "cluster brokers=1 · topic t replicas=1 · producer p";
    assert_verdict(&format!("{cluster} · on Produce t error UNKNOWN_PRODUCER_ID · produce p t value=a"), "write-within 30s", (Kept, None));
    let reader = "on OffsetCommit g error STALE_MEMBER_EPOCH · consumer c topics=t group=g auto.offset.reset=earliest · wait 20s";
    assert_verdict(&format!("{cluster} · produce p t value=a · {reader}"), "read-once", (Kept, None));
}

#[test]
fn no_batch_of_a_transaction_overtakes_one_with_an_injected_error() {
    // Why: the later batches were accepted, so a correct application lost a record. A leader that is short of replicas refuses them.
    assert_says(&run(include_str!("runs/first-batch-of-transaction-refused.txt")), &["2 OUT_OF_ORDER_SEQUENCE_NUMBER (app)"]);
}

//! Tests that the verdicts cover the records that a broker writes to a share group's dead-letter queue.

use crate::verdicts::{assert_says, assert_verdict, run};
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::{Broken, Kept, NotTested};

const CLUSTER: &str = "cluster brokers=4 · topic t replicas=1,2,3 · topic dlq.x replicas=4 errors.deadletterqueue.group.enable=true \
    · config group=g errors.deadletterqueue.topic.name=dlq.x · producer p · share s topics=t group=g share.acknowledgement.mode=explicit \
    · consumer c topics=dlq.x group=repair auto.offset.reset=earliest · wait 20s · produce p t · wait 1s";
const REJECT: &str = "acknowledge s all reject · wait 60s";

#[test]
fn an_acknowledged_dead_letter_can_be_lost() {
    // Why: only the acks of clients counted, so a destroyed dead-letter topic kept all promises.
    let scenario = format!("{CLUSTER} · kill c · {REJECT} · power-loss 4 · start 4 · start c · wait 60s");
    assert_eq!(assert_verdict(&scenario, "nothing-lost", (Broken, Some(Finding::Lost))), 1);
    assert_verdict(&scenario, "read-all", (Broken, Some(Finding::Skipped)));
    assert_eq!(assert_verdict(&format!("{CLUSTER} · {REJECT}"), "nothing-lost", (Kept, None)), 2);
}

#[test]
fn a_retried_dead_letter_is_not_called_stored_once() {
    // Why: the broker retries without idempotence, and the report said "each once" of both copies.
    let scenario = format!("{CLUSTER} · on Produce dlq.x lose response · {REJECT}");
    assert_verdict(&scenario, "stored-once", (NotTested, Some(Finding::RepeatedDeadLetter)));
    assert_verdict(&format!("{CLUSTER} · {REJECT}"), "stored-once", (Kept, None));
}

#[test]
fn a_dead_letter_that_is_given_up_is_a_failed_write() {
    // Why: the broker archives the original anyway, and no client learns of the failure.
    let scenario = format!("{CLUSTER} · on Produce dlq.x error NOT_ENOUGH_REPLICAS · {REJECT}");
    assert_verdict(&scenario, "write-within 10s", (Broken, Some(Finding::DeadLetterFailed)));
    assert_says(&run(&scenario), &["dead-letter queue"]);
    assert_verdict(&format!("{CLUSTER} · {REJECT}"), "write-within 10s", (Kept, None));
}

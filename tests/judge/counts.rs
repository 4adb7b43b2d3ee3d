//! Tests the numbers beside the verdicts: how many records were lost, and how long clients waited.

use super::{WITH_PRODUCER, run};
use crate::stock_clients::{TestServer, produce};
use kafka_playground::judge::{Harm, Judgement, Recorder};
use kafka_playground::sim::SECOND;

#[test]
fn the_time_without_an_ack_goes_on_when_records_are_given_up() {
    // Why: otherwise no outage would seem longer than `delivery.timeout.ms`.
    let outage = WITH_PRODUCER.replace("producer p1", "producer p1 delivery.timeout.ms=35000")
        + " · rate p1 orders 1/s · wait 5s · stop 1 · stop 2 · wait 90s";
    let wait = |scenario: &str| run(scenario).review().report.clients[0].tally.longest_ack_wait.clone().expect("a wait");
    let ended = format!("{outage} · start 1 · start 2 · wait 30s");
    assert!((90..100).contains(&(wait(&ended).duration() / SECOND)) && !wait(&ended).is_ongoing, "{:?}", wait(&ended));
    assert!(wait(&outage).duration() >= 88 * SECOND && wait(&outage).is_ongoing, "{:?}", wait(&outage));
    // All records of a batch expire together, so the next one is sent only after their failure.
    let hasty = WITH_PRODUCER.replace("producer p1", "producer p1 request.timeout.ms=3000 delivery.timeout.ms=5000");
    let batched = wait(&format!("{hasty} · rate p1 orders 5/s · wait 2100ms · kill 1 · wait 30s"));
    assert!(batched.duration() > 8 * SECOND, "{batched:?}");
}

#[test]
fn a_record_with_another_copy_is_not_lost() {
    // Why: an application does not rely on the offset at which a retry put its record.
    let retried = "cluster brokers=1 · topic t replicas=1 · producer p enable.idempotence=false · on Produce t lose response \
        · produce p t value=a · power-loss 1 keep=t-0:1 · start 1 · wait 30s";
    assert_eq!(run(retried).world().lost_records(), []);
}

#[test]
fn an_application_that_has_ended_does_not_wait_while_a_simulated_producer_runs() {
    // Why: a test of half a second broke `write-within` or `read-within`, because the scenario's producer outlived it.
    let mut server = TestServer::new();
    server.apply_line("producer p");
    server.apply_line("on Produce orders from=app error NOT_ENOUGH_REPLICAS");
    server.connect(1, "app", 1);
    server.request(1, 1, produce(-1, &["k=0"]));
    server.run(SECOND);
    server.close(1);
    server.run(60 * SECOND);
    assert!(server.open_recording().review().report.longest(Harm::WriteDelay) < 2 * SECOND);
}

#[test]
fn an_outage_counts_also_if_it_began_before_the_recording() {
    // Why: "What if" and the page's summary begin in the middle of a run, and took the elected broker for the leader.
    let mut world = run("cluster brokers=4 profile=3.9-zk · topic t replicas=1,2,3 · producer p · wait 1s · cut 2 4 · kill 1 · wait 30s")
        .world()
        .clone();
    let mut recorder = Recorder::begin(&world);
    world.advance_to(world.now + 20 * SECOND);
    let facts = world.drain_facts();
    recorder.on_facts(&world, &facts);
    assert_eq!(Judgement::new(&recorder, &world).report().longest(Harm::Offline), 20 * SECOND);
}

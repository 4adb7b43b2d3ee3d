//! Tests the causes of the waits and losses of a recorded run.

use super::run;
use kafka_playground::diagnosis::Waiter;
use kafka_playground::judge::ReportedClient;
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::sim::SECOND;
use kafka_playground::text::Lang;
use kafka_playground::text::diagnosis::describe_cause;

/// What held the producer `p`, or else the group `g`, for the partition `t-0` in the last seconds of a scenario.
fn held_by(scenario: &str, client: &str) -> String {
    let lab = run(scenario);
    let client = lab.world().client(client).map_or_else(|| ReportedClient::Group(client.into()), ReportedClient::Producer);
    let waiter = Waiter { client: Some(&client), partition: Some(&TopicPartition::new(&"t".into(), 0)) };
    let cause = lab.cause_of_wait(waiter, lab.now() - 5 * SECOND, lab.now());
    cause.map(|cause| describe_cause(Lang::En, &cause, &[]).text()).unwrap_or_default()
}

#[test]
fn a_wait_is_followed_from_the_client_to_the_setting() {
    // Why: each of these looks the same to the client, and needs another change.
    let start = "cluster brokers=3 · topic t replicas=1,2,3 · producer p · consumer c topics=t group=g · wait 8s · rate p t 2/s · wait 1s";
    for (fault, client, expected) in [
        ("kill 1", "p", "broker.session.timeout.ms"),
        ("kill 3001 · kill 1 · wait 20s", "p", "The only controller"),
        ("cut 1 2", "p", "t-0 waits for its follower on broker-2"),
        ("cut p 1", "p", "The network between p and broker-1"),
        ("poll c off", "g", "c is paused, or its application"),
        ("close c", "g", "Group g has no running member"),
        ("kill c · consumer d topics=t group=g", "g", "waits for the session of c"),
    ] {
        let cause = held_by(&format!("{start} · {fault} · wait 6s"), client);
        assert!(cause.contains(expected), "{fault}: {cause}");
    }
    assert_eq!([held_by(start, "p"), held_by(start, "g")], ["", ""]);
}

#[test]
fn a_topic_that_kafka_cannot_create_is_named_with_its_setting() {
    // Why: with one broker and the default of three replicas, a consumer waits for ever, and no error says why.
    let cause =
        held_by("cluster brokers=1 offsets.topic.replication.factor=3 · topic t replicas=1 · consumer c topics=t group=g · wait 9s", "g");
    assert_eq!(cause, "Kafka can't create __consumer_offsets: offsets.topic.replication.factor is 3, and the cluster has 1 broker.");
    let cause = held_by("cluster brokers=1 default.replication.factor=2 · producer p · send p t · wait 9s", "p");
    assert!(cause.contains("default.replication.factor is 2"), "{cause}");
}

//! Tests the causes of the waits and losses of a recorded run.

use super::run;
use kafka_playground::judge::ReportedClient;
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::alternatives::Alternatives;
use kafka_playground::lab::diagnosis::Waiter;
use kafka_playground::sim::SECOND;
use kafka_playground::text::Lang;
use kafka_playground::text::diagnosis::describe_cause;
use kafka_playground::text::report::format_report;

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

#[test]
fn the_report_and_compare_name_the_setting_behind_a_missing_coordinator() {
    // Why: the report named the offline partition but not the reason, and Compare tried everything except the cure.
    let lab = run("cluster brokers=3 offsets.topic.replication.factor=1 · topic test replicas=1,2,3/2,3,1/3,1,2 · producer p1 \
        · consumer c1 topics=test group=app · wait 8s · produce p1 test partition=0 · produce p1 test partition=1 · produce p1 test partition=2 \
        · wait 6s · kill coordinator:app · wait 15s · produce p1 test partition=0 · produce p1 test partition=1 · produce p1 test partition=2 \
        · wait 2m · promise read-within 30s");
    let report = format_report(Lang::En, &lab.review(), lab.world(), Some(&lab), None);
    let causes =
        report.lines().filter(|line| line.contains("Cause: __consumer_offsets-") && line.contains("offsets.topic.replication.factor"));
    assert_eq!(causes.count(), 2, "{report}");
    assert!(Alternatives::new(&lab).rows.iter().any(|row| row.change.to_string() == "offsets.topic.replication.factor=3"));
}

#[test]
fn a_loss_is_followed_through_the_copies_of_the_record() {
    // Why: "lost" alone does not say which setting would have kept the record.
    for (topic, steps, expected) in [
        ("replicas=1,2", "producer q acks=1 · cut 1 2 · produce q t · kill 1 · heal", "With acks=1"),
        (
            "replicas=1,2 unclean.leader.election.enable=true",
            "stop 2 · produce p t · stop 1 · start 2",
            "unclean.leader.election.enable lets broker-2",
        ),
        ("replicas=1", "produce p t · power-loss 1 · start 1", "t-0 has its only replica on broker-1. A power loss"),
        ("replicas=1,2", "stop 2 · produce p t · lose-disk 1 · start 1", "t-0 depends on its in-sync copies on broker-1."),
    ] {
        let lab = run(&format!("cluster brokers=3 · topic t {topic} · producer p · wait 2s · {steps} · wait 20s"));
        let report = format_report(Lang::En, &lab.review(), lab.world(), Some(&lab), None);
        assert!(report.contains(&format!("Cause: {expected}")), "{report}");
    }
}

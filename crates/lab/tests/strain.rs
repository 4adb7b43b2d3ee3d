//! Tests what the recordings of real Kafka can't show of disks and services: the operator's commands, and the verdicts.

use kafka_lab::TopicPartition;
use kafka_lab::lab::diagnosis::Cause;
use kafka_lab::lab::runner;

/// Runs a scenario, and returns the output of its last command.
fn output(scenario: &str) -> String {
    let result = runner::run(&scenario.replace(" · ", "\n"));
    assert_eq!(result.stopped, None);
    result.answers.last().expect("a command").join("\n")
}

const FILLED: &str = "cluster brokers=1 · disk 1 size=10GiB · topic t replicas=1 · fill t 2.5GiB";
const SERVICE: &str = "cluster brokers=1 · topic t replicas=1/1/1 · producer p · service app topics=t fails=bad attempts=2 · wait 5s";

#[test]
fn a_deleted_file_takes_space_until_its_broker_stops() {
    let removed = format!("{FILLED} · $ docker exec kafka-1 rm /var/lib/kafka/data/t-0/00000000000000000000.log");
    let used = |scenario: &str| output(&format!("{scenario} · $ docker exec kafka-1 df -h")).split_whitespace().nth(9).map(str::to_owned);
    assert_eq!(
        [used(FILLED), used(&removed), used(&format!("{removed} · stop 1 · start 1"))],
        ["2.5G", "2.5G", "1.6G"].map(|it| Some(it.into()))
    );
    assert_eq!(output(&format!("{removed} · $ docker exec kafka-1 du -sh /var/lib/kafka/data/t-0")), "1.6G\t/var/lib/kafka/data/t-0");
}

#[test]
fn the_terminal_lists_and_scales_a_service() {
    let listed = |commands: &str| output(&format!("{SERVICE} · {commands} · wait 9s · $ docker ps | grep -c app-"));
    assert_eq!(
        ["wait 1s", "$ docker compose up -d --scale app=3", "$ kubectl scale deployment app --replicas=0"].map(listed),
        ["1", "3", "0"]
    );
}

#[test]
fn a_service_reads_its_settings_when_it_restarts() {
    let edited = format!("{SERVICE} · $ echo on-error=dead-letter >> app/application.properties");
    let topics = |scenario: &str| {
        output(&format!(
            "{scenario} · wait 15s · produce p t value=bad · wait 5s · $ kafka-topics.sh --bootstrap-server localhost:9092 --list --exclude-internal"
        ))
    };
    assert_eq!([topics(&edited), topics(&format!("{edited} · $ docker compose restart app"))], ["t", "t\nt-dlt"]);
}

#[test]
fn records_in_deleted_segments_are_lost_for_that_cause() {
    let result = runner::run(
        "cluster brokers=1\ntopic t replicas=1 segment.bytes=1048576\nproducer p\nproduce p t value=v size=600kB count=4\n\
         stop 1\nlose-segment 1 t-0@0\nlose-segment 1 t-0@2\nstart 1\nwait 3s",
    );
    let (world, partition) = (&result.world, TopicPartition::new(&"t".into(), 0));
    let lost = Vec::from_iter(world.ledger.lost_after_ack().map(|(_, position)| position));
    assert_eq!(Vec::from_iter(lost.iter().map(|position| position.offset)), [0, 2]);
    let cause = Cause::of_loss(world, result.facts.iter(), &partition, lost[1]);
    assert_eq!(cause, Some(Cause::SegmentDeleted { partition, broker: 1 }));
}

#[test]
fn a_restart_begins_the_attempts_again() {
    let restarted =
        format!("{SERVICE} · service app attempts=3 backoff=5s · wait 9s · produce p t value=bad · wait 6s · $ docker compose restart app");
    assert_eq!(output(&format!("{restarted} · wait 40s · $ docker compose logs app | grep -c 'Could not process'")), "5");
}

#[test]
fn a_service_is_refused_without_topics_or_with_the_name_of_the_brokers() {
    assert!(runner::run("cluster brokers=1\nservice kafka topics=t").stopped.is_some());
    let replaced = format!("{SERVICE} · $ echo on-error=skip > app/application.properties · $ docker compose restart app");
    assert_eq!(output(&replaced), "app/application.properties: missing setting: topics");
}

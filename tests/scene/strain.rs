//! Tests what the page shows of disks that fill up, replicas that are being copied, and records that an application fails on.

use super::health::{caption, view};
use kafka_playground::lab::player::Player;
use kafka_playground::scene::metrics::{Metric, Metrics};
use kafka_playground::text::Lang;
use kafka_playground::text::bytes::copy_labels;
use kafka_playground::text::members::failure_labels;

fn run(scenario: &str) -> Player {
    Player::open(&scenario.replace(" · ", "\n")).unwrap_or_else(|error| panic!("{error}"))
}

fn copy_label(player: &Player) -> Option<String> {
    let copy = view(player).partitions().next()?.replica_on(2)?.copy?;
    copy_labels(Lang::En, copy).into_iter().next()
}

const COPY: &str = "cluster brokers=2 · topic t replicas=1 · fill t 1GB · network 2 rate=10MB/s · reassign t-0 1,2";

#[test]
fn a_disk_has_a_gauge_only_if_it_has_a_size() {
    let player = run("cluster brokers=2 · topic t replicas=1,2 · disk 1 size=10GB · fill t 4.05GB");
    assert_eq!(Vec::from_iter(view(&player).brokers.iter().map(|broker| broker.disk_use)), [Some(40), None]);
}

#[test]
fn a_copy_says_how_far_it_is_and_how_long_it_needs() {
    assert_eq!(copy_label(&run(&format!("{COPY} · wait 41s"))).as_deref(), Some("39% copied · 64 s left"));
    assert_eq!(copy_label(&run(&format!("{COPY} · wait in-sync t"))), None);
}

#[test]
fn a_copy_that_is_slower_than_the_writes_promises_no_end() {
    let label = copy_label(&run(&format!("{COPY} · producer p acks=1 · rate p t 30/s size=500kB · wait 20s"))).expect("a copy");
    assert!(label.ends_with("not gaining"), "{label}");
}

#[test]
fn a_failing_record_is_marked_until_it_has_moved_on() {
    let shown = |wait: &str| {
        let service = "service app topics=t fails=bad on-error=dead-letter attempts=3 backoff=2s";
        let view = view(&run(&format!(
            "cluster brokers=1 · topic t replicas=1 · {service} · producer p · wait 5s · produce p t value=bad · wait {wait}"
        )));
        let failure = view.consumers().find_map(|consumer| consumer.failure.clone()).expect("a failure");
        (failure_labels(Lang::En, &failure).join(" "), view.partitions().next().expect("a partition").logs[0].failing.clone())
    };
    assert_eq!(shown("3s"), ("offset 0 failed 2× ↻ tries again".to_owned(), vec![0]));
    assert_eq!(shown("8s"), ("offset 0 failed 3× → t-dlt".to_owned(), vec![]));
}

#[test]
fn metrics_show_lag_bytes_and_the_time_of_a_write() {
    let stuck =
        "service app topics=t fails=bad attempts=always · producer p · wait 5s · produce p t value=bad count=1 · produce p t count=6";
    let player = run(&format!("{COPY} · {stuck} · slow p 1 latency=100ms · rate p t 2/s · wait 5s"));
    let (lab, mut metrics) = (&player.lab, Metrics::default());
    metrics.catch_up(lab.facts(), lab.world());
    metrics.read_samples(lab.samples());
    let value = |metric| metrics.value_at(metric, lab.now());
    assert!((14..18).contains(&value(Metric::ConsumerGroupLag)), "{}", value(Metric::ConsumerGroupLag));
    assert!((200..1_000).contains(&value(Metric::RequestLatencyAvg)), "{}", value(Metric::RequestLatencyAvg));
    assert!((8_000_000..12_000_000).contains(&value(Metric::ReplicationBytesInPerSec)), "{}", value(Metric::ReplicationBytesInPerSec));
    let [.., before, last] = lab.samples() else { panic!("too few samples") };
    let sizes = Metric::LogSize.parts(before, last).expect("a sampled metric");
    assert_eq!(
        Vec::from_iter(sizes.iter().map(|(name, bytes)| (&**name, (bytes + 50_000_000) / 100_000_000))),
        [("broker-1", 10), ("broker-2", 1)]
    );
}

#[test]
fn the_caption_names_a_copy_a_full_disk_and_a_failing_record() {
    let begins = |scenario: &str, expected: &str| {
        let said = caption(&run(scenario));
        assert!(said.starts_with(expected), "{said}");
    };
    begins(&format!("{COPY} · wait 5s"), "broker-2 is copying t-0.");
    let setup = "cluster brokers=2 · topic t replicas=1,2 · producer p";
    begins(&format!("{setup} · disk 2 size=1MB · produce p t size=600kB count=2 · wait 1s"), "broker-2 is down, and its disk is full.");
    let service = "service app topics=t fails=bad backoff=5s · wait 5s · produce p t value=bad · wait 2s";
    begins(&format!("{setup} · {service}"), "app-1 has failed on t-0@0.");
}

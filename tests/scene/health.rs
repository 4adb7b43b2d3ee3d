//! Tests that the counters, metrics and labels of the lab say what is true of the cluster, as Kafka counts it.

use kafka_playground::lab::player::{DEFAULT_SCENARIO, Player};
use kafka_playground::scene::caption::fallback_caption;
use kafka_playground::scene::inside::keys::{CLIENTS, KeyRow};
use kafka_playground::scene::measure::offset_label;
use kafka_playground::scene::memory::SceneHistory;
use kafka_playground::scene::metrics::{Metric, Metrics};
use kafka_playground::scene::read::{ViewOptions, build_cluster_view};
use kafka_playground::scene::view::ClusterView;
use kafka_playground::sim::{MILLISECOND, SECOND};
use kafka_playground::text::{self, Lang, Rich, Term, Word};

use crate::text::narration::HeadlessPage;

/// Runs the opening scene, and then `lines`.
fn after(lines: &str) -> Player {
    Player::open(&format!("{DEFAULT_SCENARIO}{lines}\n")).expect("a scenario")
}

pub(crate) fn view(player: &Player) -> ClusterView {
    let mut history = SceneHistory::default();
    history.catch_up(player.lab.facts());
    build_cluster_view(player.lab.world(), &history, &ViewOptions::default())
}

fn metrics(player: &Player) -> Metrics {
    let mut metrics = Metrics::default();
    metrics.catch_up(player.lab.facts(), player.lab.world());
    metrics
}

/// The under-replicated partitions, those under min ISR and the offline ones. The top bar and the metrics must agree on them.
fn counts(player: &Player) -> [usize; 3] {
    let (health, metrics) = (view(player).health, metrics(player));
    let counts = [health.under_replicated, health.under_min_isr, health.offline];
    let gauges = [Metric::UnderReplicatedPartitions, Metric::UnderMinIsrPartitionCount, Metric::OfflinePartitionsCount];
    assert_eq!(gauges.map(|gauge| metrics.value_at(gauge, player.lab.now()) as usize), counts, "the metrics differ from the top bar");
    counts
}

pub(crate) fn caption(player: &Player) -> String {
    let caption = fallback_caption(player.lab.world(), &view(player), &|_| false);
    let (headline, because) = text::describe_caption(Lang::En, &caption, false);
    Rich::join_sentences([headline, because]).text()
}

#[test]
fn a_replaced_broker_leaves_the_offsets_topic_under_replicated() {
    // Why: operators forget `__consumer_offsets` when they replace a broker, and the page told them that nothing was missing.
    let moves: String = (0..4).map(|partition| format!("reassign orders-{partition} 1,2,4\n")).collect();
    let player = after(&format!("lose-disk 3\nwait 15s\nbroker 4\n{moves}wait 15s\nunregister 3\nwait 5s"));
    assert_eq!(counts(&player), [50, 0, 0]);
    assert_eq!(caption(&player), "broker-3 is down. Under-replicated partitions: 50. Kafka's internal topics account for 50.");
}

#[test]
fn an_offline_coordinator_counts_as_offline() {
    // Why: no group can commit without its partition of `__consumer_offsets`, although every topic of the user has a leader.
    let cluster = "cluster brokers=3 offsets.topic.replication.factor=1 offsets.topic.num.partitions=3\ntopic t replicas=1,2\n";
    let player = Player::open(&format!("{cluster}consumer c topics=t group=g\nwait 8s\nkill 3\nwait 15s\n")).expect("a scenario");
    assert_eq!(counts(&player), [0, 0, 1]);
}

#[test]
fn partitions_count_as_in_kafkas_metrics() {
    // Why: people compare these numbers with their dashboards. Only leaders report missing replicas, and a reassignment adds none.
    let with = |lines: &str| counts(&Player::open(&format!("cluster brokers=4\n{lines}\nwait 15s\n")).expect("a scenario"));
    assert_eq!(with("topic t replicas=1,2,3 min.insync.replicas=2\nkill 1\nkill 2"), [1, 1, 0]);
    assert_eq!(with("topic t replicas=1,2,3 min.insync.replicas=2\nkill 1\nkill 2\nkill 3"), [0, 0, 1]);
    assert_eq!(with("topic t replicas=1,2,3\nstop 4\nreassign t-0 1,2,4"), [0, 0, 0]);
    assert_eq!(with("topic t replicas=1,2,3\nreassign t-0 1,2"), [0, 0, 0]);
    assert_eq!(with("stop 3\ntopic t replicas=1,2,3"), [1, 0, 0], "created without one replica");
}

#[test]
fn a_lag_that_keeps_growing_is_not_healthy() {
    // Why: the top bar said "All healthy" beside a lag of 349. A fast consumer has some lag too, and must not make the bar flicker.
    let mut slow = after("consumer slow topics=orders group=s process=1s max.poll.records=1\nrate p1 orders 2/s\nwait 30s");
    let mut fast = after("rate p1 orders 500/s\nwait 6s");
    for _ in 0..40 {
        for player in [&mut slow, &mut fast] {
            player.lab.seek(player.lab.now() + 23 * MILLISECOND);
        }
        let behind = view(&slow);
        assert!(!behind.is_healthy() && behind.health.lag > 0 && behind.lagging.iter().all(|reader| &*reader.name == "s"));
        assert!(view(&fast).is_healthy(), "{:?}", view(&fast).lagging);
    }
    slow.execute_line("rate p1 off").expect("a command");
    slow.lab.seek(slow.lab.now() + 90 * SECOND);
    assert!(view(&slow).is_healthy(), "the consumer has caught up");
    assert!(!view(&after("close c3\nrate p1 orders 2/s\nwait 10s")).is_healthy(), "nobody reads for the group");
}

#[test]
fn a_meter_has_a_rate() {
    // Why: "MessagesInPerSec 141" was a total, at two records a second.
    let player = after("rate p1 orders 2/s\nwait 60s");
    let rate = metrics(&player).rate_at(Metric::MessagesInPerSec, player.lab.now());
    assert!((1.9..=2.1).contains(&rate), "{rate}");
}

#[test]
fn no_caption_denies_an_earlier_loss() {
    // Why: a later election said "Nothing acknowledged was lost" below "1 lost after ack".
    let scenario = "cluster brokers=3\ntopic orders replicas=1,2,3 min.insync.replicas=2\nproducer p1 acks=1\ncut 1 2\ncut 1 3\n\
                    produce p1 orders key=apple value=paid\nkill 1\nwait 12s\nheal\nstart 1\nwait 15s\n";
    let mut page = HeadlessPage::new(Player::open(scenario).expect("a scenario"));
    page.apply_line("elect preferred orders-0");
    let headlines: Vec<_> =
        page.play_for(15).iter().map(|(caption, _)| text::describe_caption(Lang::En, caption, false).0.text()).collect();
    assert!(headlines.iter().any(|said| said.ends_with("This election lost no further record.")), "{headlines:#?}");
    assert!(headlines.iter().all(|said| !said.contains("Nothing acknowledged")), "{headlines:#?}");
}

#[test]
fn a_stalled_follower_is_not_said_to_fetch() {
    // Why: its panel said "fetching 4" for as long as it was stalled.
    let is_fetching = |line: &str| {
        let view = view(&after(line));
        view.topics[0].partitions[0].replica_on(2).expect("a follower").is_fetching
    };
    assert!(is_fetching("wait 1s"));
    for line in ["fail 2 orders-0", "cut 1 2", "pause 2", "pause 1", "kill 1"] {
        assert!(!is_fetching(line), "{line}");
    }
}

#[test]
fn a_cell_never_shows_another_offset() {
    // Why: offset 200 was drawn as "00".
    assert_eq!([7, 200, 999, 1_200].map(offset_label), ["7", "200", "999", "…00"]);
}

#[test]
fn korean_has_different_words_for_rack_and_lag() {
    // Why: both were 랙, so a rack even had the tooltip of lag.
    let rack = Word::Rack.of(Lang::Ko);
    assert!(!Word::Lag.of(Lang::Ko).contains(rack) && Term::from_label(rack).is_none());
}

#[test]
fn a_key_moves_with_each_client_on_its_own() {
    // Why: with two clients chosen, the page gave the moves of the first as those of both.
    let row = KeyRow { key: "acme".into(), records: 1 };
    let label = text::keys::key_row_label(Lang::En, &row, [&CLIENTS[0], &CLIENTS[1]], [0, 1], [None, Some(5)]);
    assert!(label.ends_with("With librdkafka consistent_random, it would move to partition 5"), "{label}");
}

//! Tests the scene with a real application's many topics and clients: names, grouping, order, lag, and the topics in view.
//!
//! A Kafka Streams application has dozens of clients and topics, whose long names differ only near their end. The names here are those
//! of a run with Kafka Streams 4.4.

use crate::stock_clients::{TestServer, batch, fetch, fetch_all, partition, produce, produce_to};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::record::Topic;
use kafka_playground::scene::caption::Caption;
use kafka_playground::scene::compose::NodeIndex;
use kafka_playground::scene::layout::{CardSize, Endpoint, Layout, LayoutInput, LayoutMode, Rect, SceneCounts, Zoom};
use kafka_playground::scene::measure::{FontFace, estimate_text_width, truncate_name};
use kafka_playground::scene::memory::SceneHistory;
use kafka_playground::scene::names::{ClientName, client_label, shorten_name, split_end};
use kafka_playground::scene::read::{ViewOptions, build_cluster_view};
use kafka_playground::scene::view::{AckView, Activity, ClusterView};
use kafka_playground::scene::waiting::WaitReason;
use kafka_playground::sim::{MILLISECOND, SECOND};
use kafka_playground::text::{Lang, describe_caption, describe_wait_reason};
use std::rc::Rc;

const INSTANCE: &str = "eos-c276870a-16ec-4326-9446-62faf05cf6a8";
const SIZES: [(LayoutMode, (f64, f64)); 4] = [
    (LayoutMode::Wide, (1440.0, 650.0)),
    (LayoutMode::Wide, (1116.0, 610.0)),
    (LayoutMode::Middle, (768.0, 0.0)),
    (LayoutMode::Narrow, (360.0, 0.0)),
];

fn view(server: &TestServer) -> ClusterView {
    build_cluster_view(&server.world, &SceneHistory::default(), &ViewOptions::default())
}

fn view_with_topics(server: &TestServer, mode: LayoutMode, picked: Option<&[&str]>) -> ClusterView {
    let picked_topics = picked.map(|names| names.iter().map(|name| Topic::from(*name)).collect::<Rc<[Topic]>>());
    let options = ViewOptions { topics_fit: Some(mode), picked_topics, ..ViewOptions::default() };
    build_cluster_view(&server.world, &SceneHistory::default(), &options)
}

fn names_in_view(view: &ClusterView) -> Vec<&str> {
    view.topics_in_view().map(|topic| &*topic.name).collect()
}

fn cards(view: &ClusterView) -> Vec<&str> {
    view.outside.iter().map(|card| &*card.application.name).collect()
}

fn changelog(number: usize) -> String {
    format!("eos-KSTREAM-AGGREGATE-STATE-STORE-{number:010}-changelog")
}

/// A cluster with `orders` and 29 changelog topics.
fn thirty_topics() -> TestServer {
    let mut server = TestServer::new();
    for number in 1..30 {
        server.apply_line(&format!("topic {} replicas=1,2,3/2,3,1/3,1,2", changelog(number)));
        server.run(100 * MILLISECOND);
    }
    server
}

// Why: client libraries put the role where a cut would remove it, so that a producer and an admin client looked the same.
#[test]
fn generated_names_give_the_application_and_the_role() {
    for (name, application, role) in [
        (&*format!("{INSTANCE}-StreamThread-1-producer"), "eos", Some("c276…1-producer")),
        (&format!("{INSTANCE}-StreamThread-12-consumer"), "eos", Some("c276…12-consumer")),
        (&format!("{INSTANCE}-StreamThread-1-restore-consumer"), "eos", Some("c276…1-restore-consumer")),
        (&format!("{INSTANCE}-StateUpdater-1-restore-consumer"), "eos", Some("c276…1-restore-consumer")),
        (&format!("{INSTANCE}-admin"), "eos", Some("c276…admin")),
        ("word-count-StreamThread-2-producer", "word-count", Some("…2-producer")),
        ("word-count-global-consumer", "word-count", Some("global-consumer")),
        ("word-count-admin", "word-count", Some("admin")),
        ("connector-producer-file-source-0", "file-source", Some("producer-0")),
        ("connector-consumer-file-sink-3", "file-sink", Some("consumer-3")),
        ("consumer-billing-group-1", "billing-group", Some("consumer-1")),
        ("rdkafka_producer-1", "rdkafka", Some("producer-1")),
        ("producer-1", "producer-1", None),
        ("checkout-service", "checkout-service", None),
        ("sysadmin", "sysadmin", None),
        ("-admin", "-admin", None),
        ("주문-서비스-producer", "주문-서비스", Some("producer")),
    ] {
        assert_eq!(ClientName::parse(name), ClientName { application, role: role.map(str::to_owned) }, "{name}");
    }
}

// Why: long names differ at their end, and short names must stay as the user wrote them.
#[test]
fn a_shortened_name_keeps_its_end() {
    let label = |name: &str, heading: &str| <[String; 2]>::from(client_label(name, heading));
    assert_eq!(label(&format!("{INSTANCE}-admin"), "eos"), ["", "c276…admin"]);
    assert_eq!(label("billing-east-consumer", "billing"), ["billing-east ", "consumer"], "the group does not name this application");
    assert_eq!(label("shop-consumer", "shop"), ["shop-consumer", ""]);
    assert_eq!(shorten_name(&format!("{INSTANCE}-admin"), 40), "eos-c276…-admin");
    assert_eq!(split_end(&changelog(1)).1, "01-changelog");
    assert_eq!(split_end("가나다라마바사아자차카타파하가나다").1.chars().count(), 12);
    let cut = truncate_name(&changelog(1), FontFace::Mono, 12.0, 130.0);
    assert!(cut.starts_with("eos-") && cut.ends_with("changelog") && estimate_text_width(&cut, FontFace::Mono, 12.0) <= 130.0, "{cut}");
}

// Why: the names of six members once ran off the page.
#[test]
fn a_caption_counts_the_members_that_it_has_no_room_for() {
    let said = |missing: Vec<String>| {
        let missing = missing.into_iter().map(Rc::from).collect();
        describe_wait_reason(Lang::En, &WaitReason::Rebalance { group: "eos".into(), missing }).text()
    };
    let threads = (1..=6).map(|thread| format!("{INSTANCE}-StreamThread-{thread}-consumer")).collect();
    assert!(said(threads).ends_with("StreamThread-1-consumer and 5 more to join."));
    assert!(said(vec!["c1".into(), "c2".into()]).ends_with("waits for c1, c2 to join."));
}

// Why: transactional writes fail with NOT_ENOUGH_REPLICAS while their coordinator is down. The caption once blamed a complete ISR for it.
#[test]
fn a_refused_write_is_blamed_on_the_isr_only_if_that_is_too_small() {
    let because = |isr: &[i32]| {
        let refused = Caption::Refused { partition: partition(), error: ErrorCode::NotEnoughReplicas, isr: isr.to_vec(), min: 2 };
        describe_caption(Lang::En, &refused, true).1.text()
    };
    assert!(because(&[1]).contains("min.insync.replicas"));
    assert!(!because(&[1, 2, 3]).contains("min.insync.replicas") && because(&[1, 2, 3]).contains("transaction"));
}

// Why: admin clients connect first, and once took all the places while the working producers had no card.
#[test]
fn an_application_has_one_card_and_active_ones_come_first() {
    let mut server = TestServer::new();
    for number in 1..=6 {
        server.connect(number, &format!("adminclient-{number}"), 1);
    }
    server.connect(10, &format!("{INSTANCE}-admin"), 1);
    for (connection, thread) in [(11, 1), (12, 2)] {
        server.connect(connection, &format!("{INSTANCE}-StreamThread-{thread}-producer"), 1);
        server.request(connection, 1, produce(-1, &["a"]));
    }
    server.connect(20, "checkout", 1);
    server.request(20, 1, produce(-1, &["a"]));
    server.run(2 * SECOND);
    let cluster = view(&server);
    assert_eq!(cards(&cluster), ["eos", "checkout", "adminclient-1", "adminclient-2", "adminclient-3"]);
    assert_eq!((cluster.more_outside, cluster.outside_clients().count()), (3, 10), "the list of clients has those without a card too");
    let eos = &cluster.outside[0].application.clients;
    assert_eq!(eos.iter().map(|client| client.activity).collect::<Vec<_>>(), [Activity::Writing, Activity::Writing, Activity::Idle]);
    let index = NodeIndex::from_view(&cluster);
    assert!(eos.iter().all(|client| index.endpoint(client.node) == Some(Endpoint::Outside(0))), "their messages start at the card");

    server.run(40 * SECOND);
    server.request(20, 2, produce(-1, &["a"]));
    server.run(SECOND);
    assert_eq!(cards(&view(&server))[..3], ["checkout", "eos", "adminclient-1"], "eos has stopped writing");
}

// Why: a card that shows the acks of one thread while another thread is stalled would be a false all-clear.
#[test]
fn a_stalled_client_is_never_hidden_by_working_ones() {
    let mut server = TestServer::new();
    let stalled = format!("{INSTANCE}-StreamThread-2-producer");
    let mut names: Vec<String> = (1..=7).map(|number| format!("service-{number}")).collect();
    names.extend([format!("{INSTANCE}-StreamThread-1-producer"), stalled.clone()]);
    for (connection, name) in (1..).zip(&names) {
        server.connect(connection, name, 1);
    }
    server.run(SECOND);
    server.apply_line(&format!("cut 1 {stalled}"));
    (1..=9).for_each(|connection| server.request(connection, 1, produce(-1, &["a"])));
    server.run(3 * SECOND);
    let cluster = view(&server);
    let card = cluster.outside.iter().find(|card| &*card.application.name == "eos").expect("a card for the stalled application");
    assert!(matches!(card.ack, AckView::Missing(_)), "{card:?}");
    assert_eq!(*card.name, *stalled, "a click selects the stalled client");
}

// Why: a restore consumer stops fetching without any notice. Its old position is not a lag, but that of a cut-off consumer is.
#[test]
fn a_consumer_without_a_group_has_no_lag_where_it_stopped_reading() {
    let mut server = TestServer::new();
    server.connect(1, &format!("{INSTANCE}-StreamThread-1-producer"), 1);
    for (connection, name) in [(2, &*format!("{INSTANCE}-StateUpdater-1-restore-consumer")), (3, "kcat"), (4, "cut-off")] {
        server.connect(connection, name, 1);
        server.request(connection, 1, fetch(&server, 0));
    }
    server.run(SECOND);
    server.apply_line("cut 1 cut-off");
    server.request(4, 2, fetch(&server, 0));
    server.request(1, 1, produce(-1, &["a", "b", "c"]));
    server.run(SECOND);
    let lags = |view: &ClusterView| view.ungrouped.iter().map(|reader| (reader.lag(), reader.positions[0].has_stopped)).collect::<Vec<_>>();
    assert_eq!(lags(&view(&server)), [(3, false); 3], "a short pause between two fetches is normal");
    server.run(5 * SECOND);
    let cluster = view(&server);
    assert_eq!(cluster.ungrouped.iter().map(|reader| &*reader.name).collect::<Vec<_>>(), ["kcat", "cut-off"]);
    assert_eq!(lags(&cluster), [(0, true), (3, false)]);
    assert_eq!(cluster.outside[0].application.clients[1].activity, Activity::Idle, "the restore consumer stays in its application's list");

    server.request(2, 2, fetch(&server, 0));
    assert_eq!(lags(&view(&server))[0], (3, false), "it is back as soon as it fetches");
}

// Why: "0, 2, 1" does not say which partitions of which topics a consumer reads.
#[test]
fn a_consumer_of_several_topics_names_them() {
    let mut server = TestServer::new();
    server.connect(1, "reader", 1);
    server.request(1, 1, fetch_all(&server, "orders", &[0, 1], 0));
    server.run(SECOND);
    assert!(!view(&server).names_consumed_topics(), "the only topic needs no name");
    server.apply_line("topic payments replicas=1,2,3");
    server.run(SECOND);
    server.request(1, 2, fetch_all(&server, "payments", &[0], 0));
    let cluster = view(&server);
    assert!(cluster.names_consumed_topics());
    assert_eq!(cluster.ungrouped[0].partitions_by_topic(), [(&"orders".into(), vec![0, 1]), (&"payments".into(), vec![0])]);
}

// Why: a small cluster must not get another control, whatever the user has picked for a larger one.
#[test]
fn a_small_cluster_shows_all_topics_without_a_picker() {
    let mut server = TestServer::new();
    server.apply_line("topic payments partitions=2");
    server.run(SECOND);
    for (mode, size) in SIZES {
        let cluster = view_with_topics(&server, mode, Some(&["orders"]));
        assert_eq!(names_in_view(&cluster), ["orders", "payments"]);
        assert_eq!(Layout::new(LayoutInput { mode, size, counts: SceneCounts::from_view(&cluster) }).topic_picker, None);
    }
}

// Why: with 30 topics every name was "…". The user first sees a few readable topics, starting with those that the application writes to.
#[test]
fn a_large_cluster_starts_with_the_topics_that_are_written() {
    let mut server = thirty_topics();
    server.connect(1, "checkout", 1);
    server.request(1, 1, produce_to(&changelog(20), -1, batch(&["a"])));
    server.run(SECOND);
    for (mode, size) in SIZES {
        let cluster = view_with_topics(&server, mode, None);
        assert!(cluster.has_topic_picker && names_in_view(&cluster).contains(&&*changelog(20)), "{:?}", names_in_view(&cluster));
        let layout = Layout::new(LayoutInput { mode, size, counts: SceneCounts::from_view(&cluster) });
        assert!(layout.zoom <= Zoom::Bars && layout.topics.iter().all(|head| head.right - head.left > 100.0), "{:?}", layout.topics);
    }
}

// Why: hiding a topic must not hide its problems, and must not shift the other topics' records into the wrong columns.
#[test]
fn picked_topics_change_the_columns_but_not_the_counters() {
    let mut server = thirty_topics();
    server.apply_line("kill 1");
    server.run(15 * SECOND);
    let cluster = view_with_topics(&server, LayoutMode::Wide, Some(&[&changelog(7)]));
    assert_eq!((names_in_view(&cluster), cluster.health.under_replicated), (vec![&*changelog(7)], 89));
    let index = NodeIndex::from_view(&cluster);
    assert_eq!(cluster.partitions().filter_map(|partition| index.column(&partition.partition)).collect::<Vec<_>>(), [0, 1, 2]);
    let stale = view_with_topics(&server, LayoutMode::Wide, Some(&["deleted"]));
    assert_eq!(stale, view_with_topics(&server, LayoutMode::Wide, None), "a choice without any existing topic is ignored");
}

// Why: users who pick all 30 topics must still be able to read their names, and groups of any size must stay on the stage.
#[test]
fn thirty_topics_and_forty_clients_fit() {
    for (mode, size) in SIZES {
        for topics in [0, 1, 3, 8, 30] {
            for groups in [vec![vec![5; 6], vec![3; 6], vec![4; 2]], vec![vec![5; 40]], vec![vec![2]; 40]] {
                let counts = SceneCounts {
                    brokers: 3,
                    controllers: 1,
                    partitions: vec![3; topics],
                    has_topic_picker: true,
                    outside: 6,
                    groups,
                    names_consumed_topics: true,
                    ..SceneCounts::default()
                };
                let (label, is_one_group) = (format!("{mode:?} {size:?} {counts:?}"), counts.groups.len() == 1);
                let layout = Layout::new(LayoutInput { mode, size, counts });
                let names = layout.topics.iter().filter_map(|head| head.text.zip(head.vertical_length));
                let names: Vec<Rect> = names.map(|(at, length)| Rect::new(at.x - 5.0, at.y, 10.0, length)).collect();
                if topics >= 8 && mode != LayoutMode::Narrow {
                    assert!(names.len() == topics && names.iter().all(|name| name.h > 150.0), "{label}: {names:?}");
                }
                let mut solid = [names, layout.rows.clone(), layout.outside.clone(), vec![layout.quorum, layout.lens]].concat();
                solid.extend(layout.groups.iter().map(|group| group.rect).chain(layout.more_groups));
                solid.push(layout.topic_picker.expect("the button"));
                for (i, a) in solid.iter().enumerate() {
                    assert_eq!(solid[i + 1..].iter().find(|b| a.overlaps(b)), None, "{label}: overlaps {a:?}");
                    assert!(a.bottom() <= layout.size.1 - layout.origin.y + 0.1, "{label}: {a:?} leaves the stage");
                }
                let is_inside = |rect: &Rect, members: &[Rect]| members.iter().all(|member| member.bottom() <= rect.bottom());
                assert!(layout.groups.iter().all(|group| is_inside(&group.rect, &group.members)), "{label}: a member leaves its group");
                assert!(!is_one_group || (layout.consumer_card == CardSize::Short && layout.groups[0].listed >= 5), "{label}");
            }
        }
    }
}

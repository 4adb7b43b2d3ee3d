//! Tests how the page shows stock clients: their cards, the reason for a missing ack, and the caption about it.
//!
//! Users look at these cards when their application stalls. The page must show only information that requests and responses reveal, and
//! must use the same error names as the client's own log.

use crate::stock_clients::{TestServer, produce};
use kafka_playground::kafka::clients::library::Library;
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::why::{WhyTarget, cause_chain};
use kafka_playground::language::command::{Command, NodeName};
use kafka_playground::scene::caption::fallback_caption;
use kafka_playground::scene::compose::NodeIndex;
use kafka_playground::scene::layout::Endpoint;
use kafka_playground::scene::memory::SceneHistory;
use kafka_playground::scene::read::{ViewOptions, build_cluster_view};
use kafka_playground::scene::timeline::{TimelineBuilder, TimelineInput, TimelineMark};
use kafka_playground::scene::view::{AckView, ClusterView, OutcomeView, RequestFailure};
use kafka_playground::sim::{EPOCH, MILLISECOND, Micros, NodeId, SECOND};
use kafka_playground::text::{self, Lang};

/// A Java producer writes with acks=all and a consumer reads with librdkafka. Broker 1 is killed at 0:10.4 and fenced at 0:16.5.
const KILLED: &str = include_str!("../clients/killed.txt");

fn view_at(player: &mut Player, at: Micros) -> ClusterView {
    player.lab.seek(EPOCH + at);
    build_cluster_view(player.lab.world(), &SceneHistory::default(), &ViewOptions::default())
}

fn open() -> Player {
    Player::open(KILLED).expect("a run that reaches its end")
}

fn node(player: &Player, name: &str) -> NodeId {
    player.lab.world().client(name).expect("the client")
}

// Why: users search their application's log for the error name on the card.
#[test]
fn a_card_names_a_broken_connection_as_the_programs_own_log_does() {
    let mut player = open();
    let cluster = view_at(&mut player, 9 * SECOND);
    let [checkout] = &cluster.outside[..] else { panic!("{:?}", cluster.outside) };
    assert_eq!(
        (&*checkout.name, checkout.library.as_ref().map(ToString::to_string).as_deref()),
        ("checkout-service", Some("apache-kafka-java 4.4.0"))
    );
    assert!(matches!(checkout.ack, AckView::Last(..SECOND)), "{:?}", checkout.ack);
    let [group] = &cluster.groups[..] else { panic!("{:?}", cluster.groups) };
    let [worker] = &group.members[..] else { panic!("{:?}", group.members) };
    assert_eq!((&*group.name, &*worker.name, worker.positions.len(), worker.is_outside), ("invoices", "worker-1", 2, true));
    assert!(cluster.producers.is_empty(), "a stock client has no producer card with a Send button");

    let cluster = view_at(&mut player, 13 * SECOND);
    let checkout = &cluster.outside[0];
    assert!(matches!(checkout.ack, AckView::Missing(SECOND..)), "{:?}", checkout.ack);
    let failed = checkout.writes.first().map(|write| &write.outcome);
    assert!(
        matches!(failed, Some(OutcomeView::Failed { error, .. }) if **error == *"NETWORK_EXCEPTION"),
        "failed writes are listed first: {failed:?}"
    );
    assert!(
        checkout.writes.iter().any(|write| matches!(write.outcome, OutcomeView::Waiting { .. })),
        "the other writes are pending at a leader: {checkout:?}"
    );
    let failed = cluster.groups[0].members[0].positions.iter().find_map(|position| position.failed.clone());
    assert_eq!(failed, Some(RequestFailure::Error("_TRANSPORT".into())));
}

// Why: a member keeps fetching while its group has no coordinator, so its card must not say that it reads nothing.
#[test]
fn a_member_keeps_its_partitions_while_the_coordinator_is_down() {
    let mut player = open();
    let coordinator = view_at(&mut player, 9 * SECOND).groups[0].coordinator.expect("a coordinator");
    let mut world = player.lab.world().clone();
    world.apply(&Command::Kill { node: NodeName::Node(coordinator) }).expect("a running broker");
    let cluster = build_cluster_view(&world, &SceneHistory::default(), &ViewOptions::default());
    assert_eq!((cluster.groups[0].state, cluster.groups[0].members[0].positions.len()), (None, 2));
}

// Why: if the card showed an error name that the client never logs, users would search their logs for it and find nothing.
#[test]
fn only_known_libraries_have_a_name_for_a_broken_connection() {
    let name = |name: &str, version: &str| Library { name: name.into(), version: version.into() }.disconnect_error_name();
    assert_eq!(name("apache-kafka-java", "4.4.0"), Some("NETWORK_EXCEPTION"));
    assert_eq!(name("librdkafka", "2.16.0"), Some("_TRANSPORT"));
    assert_eq!(name("my-service", "1.0-librdkafka-2.16.0"), Some("_TRANSPORT"), "applications may name themselves");
    assert_eq!(name("somebody", "1.0"), None);
}

// Why: "no ack" alone suggests a problem in the application, although the cause is in the cluster.
#[test]
fn a_missing_ack_leads_to_the_broker_that_was_killed() {
    let mut player = open();
    let cluster = view_at(&mut player, 13 * SECOND);
    let checkout = node(&player, "checkout-service");
    let lab = &player.lab;
    let told: Vec<String> = cause_chain(lab, &WhyTarget::Ack(checkout))
        .iter()
        .map(|moment| text::describe_cause_step(Lang::En, lab.world(), moment).said.text())
        .collect();
    for reason in ["kill 1", "loses its connection before Produce to orders-0 is answered: its own log shows NETWORK_EXCEPTION"] {
        assert!(told.iter().any(|said| said.contains(reason)), "{reason} in {told:#?}");
    }
    let caption = fallback_caption(lab.world(), &cluster, &|_| true);
    assert_eq!(caption.why_target(), Some(WhyTarget::Ack(checkout)), "{caption:?}");
    let (headline, because) = text::describe_caption(Lang::En, &caption, true);
    assert_eq!(headline.text(), "broker-1 is down, and checkout-service gets no ack.");
    assert!(because.text().contains("writes wait for broker-1"), "{}", because.text());

    let cluster = view_at(&mut player, 20 * SECOND);
    assert!(matches!(cluster.outside[0].ack, AckView::Last(..SECOND)), "the next leader answers: {:?}", cluster.outside[0]);
}

// Why: users look on the timeline for the time at which their application stalled.
#[test]
fn the_timeline_shows_the_records_of_stock_clients() {
    let mut player = open();
    view_at(&mut player, 13 * SECOND);
    let mut chronicle = TimelineBuilder::default();
    chronicle.catch_up(player.lab.facts());
    let lab = &player.lab;
    let timeline =
        chronicle.layout(&TimelineInput { lab, commands: lab.commands().len(), brokers: &[1, 2, 3], end_at: lab.now(), close_up: None });
    let marks = |from: Micros, to: Micros, acked: bool| {
        let is_it = |mark: &TimelineMark| matches!(mark, TimelineMark::Record { acknowledged, .. } if *acknowledged == acked);
        timeline.marks.iter().filter(|placed| (EPOCH + from..EPOCH + to).contains(&placed.at) && is_it(&placed.mark)).count()
    };
    assert!(marks(3 * SECOND, 9 * SECOND, true) > 10 && marks(3 * SECOND, 9 * SECOND, false) == 0, "{:?}", timeline.marks);
    assert!(marks(11 * SECOND, 13 * SECOND, false) > 0 && marks(11 * SECOND, 13 * SECOND, true) == 0, "{:?}", timeline.marks);
}

// Why: test suites start one client per test, and their cards must not crowd out the rest of the picture.
#[test]
fn many_short_lived_clients_leave_room() {
    let mut server = TestServer::new();
    server.connect(1, "service", 1);
    server.request(1, 1, produce(-1, &["a"]));
    for number in 2..40 {
        server.connect(number, &format!("test-{number}"), 1);
        server.request(number, 1, produce(-1, &["a"]));
        server.run(20 * MILLISECOND);
        server.close(number);
    }
    server.connect(40, "tool", 1);
    let cluster = build_cluster_view(&server.world, &SceneHistory::default(), &ViewOptions::default());
    let names: Vec<&str> = cluster.outside.iter().map(|client| &*client.name).collect();
    assert_eq!(names, ["service", "test-38", "test-39"], "the most recent clients stay, so that users see their results");
    server.run(2 * SECOND);
    let cluster = build_cluster_view(&server.world, &SceneHistory::default(), &ViewOptions::default());
    assert!(cluster.outside.iter().any(|client| &*client.name == "tool"), "a client that stays connected gets a card, even if it is idle");
    for number in 50..60 {
        server.connect(number, &format!("service-{number}"), 1);
        server.request(number, 1, produce(-1, &["a"]));
    }
    let cluster = build_cluster_view(&server.world, &SceneHistory::default(), &ViewOptions::default());
    assert_eq!((cluster.outside.len(), cluster.more_outside), (5, 9));
}

// Why: many libraries give all their clients the same default name, so a producer and a consumer often share a name.
#[test]
fn a_client_that_writes_and_reads_has_a_card_on_each_side() {
    let mut server = TestServer::new();
    server.connect(1, "rdkafka", 1);
    server.request(1, 1, produce(-1, &["a"]));
    server.run(SECOND);
    let fetch = crate::stock_clients::fetch(&server, 0);
    server.request(1, 2, fetch);
    server.run(SECOND);
    let cluster = build_cluster_view(&server.world, &SceneHistory::default(), &ViewOptions::default());
    let (node_index, node) = (NodeIndex::from_view(&cluster), server.world.client("rdkafka").expect("the client"));
    assert_eq!((node_index.producer_endpoint(node), node_index.endpoint(node)), (Some(Endpoint::Outside(0)), Some(Endpoint::Consumer(0))));
    let read = &cluster.ungrouped[0].positions[0];
    assert_eq!((&read.partition, read.next, read.lag), (&TopicPartition::new(&"orders".into(), 0), Some(1), 0));
}

// Why: an application can stay stalled after the user has healed a link, because TCP doubles its retransmission timeout with each retry.
// The caption must explain this delay.
#[test]
fn a_healed_link_says_when_the_lost_request_arrives() {
    let mut server = TestServer::new();
    server.connect(1, "checkout", 1);
    server.run(SECOND);
    server.apply_line("cut 1 checkout");
    server.request(1, 1, produce(-1, &["a"]));
    server.run(8 * SECOND);
    server.apply_line("heal");
    server.run(SECOND);
    let cluster = build_cluster_view(&server.world, &SceneHistory::default(), &ViewOptions::default());
    let caption = fallback_caption(&server.world, &cluster, &|_| true);
    let (headline, because) = text::describe_caption(Lang::En, &caption, true);
    assert_eq!(headline.text(), "checkout gets no ack.");
    let because = because.text();
    let arrives = because.strip_prefix("Packets between checkout and broker-1, the leader of orders-0, were lost. ");
    assert!(arrives.is_some_and(|said| said.starts_with("TCP waits longer before each retry; the next one arrives at 0:")), "{because}");
    server.run(10 * SECOND);
    let cluster = build_cluster_view(&server.world, &SceneHistory::default(), &ViewOptions::default());
    assert!(matches!(cluster.outside[0].ack, AckView::Last(_)), "{:?}", cluster.outside[0].ack);
}

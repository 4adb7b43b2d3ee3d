//! Tests the scene: its static elements must match the cluster's state, and its animations must match the messages in the network.

use crate::long::short_or_long;
use crate::text::narration::HeadlessPage;
use kafka_playground::kafka::fact::Fact;
use kafka_playground::kafka::group::state::GroupState;
use kafka_playground::kafka::record::{TopicPartition, is_internal};
use kafka_playground::lab::player::Player;
use kafka_playground::language::command::DescribeTarget;
use kafka_playground::scene::caption::{Caption, fallback_caption};
use kafka_playground::scene::compose::{Composer, DisplayList, DrawCommand, FrameInput, MessageKind, NodeIndex};
use kafka_playground::scene::control::{control_view, next_fencing};
use kafka_playground::scene::director::{Director, PaceReason};
use kafka_playground::scene::flight::{FlightView, Payload, messages_in_flight};
use kafka_playground::scene::journey::JourneyStep;
use kafka_playground::scene::layout::{Layout, LayoutInput, LayoutMode, Rect, SceneCounts};
use kafka_playground::scene::memory::SceneHistory;
use kafka_playground::scene::metrics::{Metric, Metrics};
use kafka_playground::scene::narrator::{Narrator, ReadingTime};
use kafka_playground::scene::path::{Path, Point};
use kafka_playground::scene::read::{ViewOptions, build_cluster_view};
use kafka_playground::scene::timeline::{TimelineBuilder, TimelineInput, TimelineMark};
use kafka_playground::scene::view::{BrokerStatus, ClusterView, DisplayedRole, HealthCounts, OutcomeView};
use kafka_playground::sim::network::FlightBody;
use kafka_playground::sim::rng::Rng;
use kafka_playground::sim::{NodeId, SECOND};
use kafka_playground::text::{Lang, caption_reading_time};
use kafka_playground::world::describe::describe;
use std::collections::{BTreeMap, BTreeSet};

/// The opening scene with "Keep sending" on, so that there is always traffic to draw and to narrate.
const OPENING: &str = include_str!("../busy.txt");

fn opening() -> Player {
    Player::open(OPENING).expect("the opening scene")
}

/// A player with the state that the page needs to draw the scene.
struct SceneHarness {
    player: Player,
    memory: SceneHistory,
    composer: Composer,
    paused: bool,
}

impl SceneHarness {
    fn open(scene: &str) -> SceneHarness {
        SceneHarness {
            player: Player::open(scene).expect("the scene"),
            memory: SceneHistory::default(),
            composer: Composer::default(),
            paused: false,
        }
    }

    fn view(&mut self) -> ClusterView {
        let lab = &self.player.lab;
        self.memory.catch_up(lab.facts());
        build_cluster_view(lab.world(), &self.memory, &ViewOptions::default())
    }

    /// Pauses playback, and returns the caption that the page would show right after seeking to the playhead.
    fn caption(&mut self) -> Caption {
        let view = self.view();
        self.player.playing = false;
        Narrator::default().refresh(&self.player, &view, &|_| ReadingTime::default())
    }

    fn picture(&mut self, fold: LayoutMode, hidden: &[MessageKind]) -> (DisplayList, Vec<FlightView>, Layout) {
        let view = self.view();
        self.composer.layout_changed();
        let (w, h) = if fold == LayoutMode::Wide { (1116.0, 610.0) } else { (768.0, 0.0) };
        let layout = Layout::new(LayoutInput { mode: fold, size: (w, h), counts: SceneCounts::from_view(&view) });
        let node_index = NodeIndex::from_view(&view);
        let flights = messages_in_flight(self.player.lab.world());
        let picture = FrameInput {
            view: &view,
            layout: &layout,
            node_index: &node_index,
            flights: &flights,
            pulses: &[],
            leader_arrows: &[],
            at: self.player.lab.now(),
            selected: None,
            hidden,
            reduced_motion: false,
            paused: self.paused,
        };
        (self.composer.compose(&picture), flights, layout)
    }
}

/// Why: the label of a record in flight once hid the text that marks the leader replica.
#[test]
fn labels_in_flight_cover_no_row() {
    let mut page = SceneHarness::open(&OPENING.replace("orders", "payments-completed-v2"));
    let mut seen = 0;
    for _ in 0..6_000 {
        page.player.lab.step();
        let (list, _, layout) = page.picture(LayoutMode::Wide, &[]);
        for label in &list.labels {
            let at = Rect::new(label.at.x, label.at.y - 10.0, label.width, 20.0);
            assert!(layout.rows.iter().all(|row| !row.overlaps(&at)), "{label:?}");
            assert!(at.right() <= layout.rack.right(), "{label:?} leaves the rack");
            assert!(label.text.contains('…') && label.text.contains("-v2-"), "{label:?}");
            seen += 1;
        }
    }
    assert!(seen > 0, "no label was ever shown");
}

/// The animation must show exactly the messages in flight, even during a crash, a link cut, an election and a rebalance.
#[test]
fn every_flight_drawn_is_a_message_and_every_message_is_drawn() {
    let mut page = SceneHarness::open(&format!("{OPENING}\nconsumer c4 topics=orders group=g\nkill 1\n"));
    let mut seen = BTreeSet::new();
    for step in 0..12_000 {
        if step == 3_000 {
            page.player.execute_line("cut 2 3").expect("a line");
        }
        if step == 6_000 {
            page.player.execute_line("heal").expect("a line");
            page.player.execute_line("start 1").expect("a line");
        }
        page.player.lab.step();
        let fold = if step % 2 == 0 { LayoutMode::Wide } else { LayoutMode::Middle };
        let (list, _, layout) = page.picture(fold, &[]);
        let messages: BTreeSet<u64> = page
            .player
            .lab
            .world()
            .network
            .flights()
            .filter(|f| matches!(f.body, FlightBody::Request { .. } | FlightBody::Response { .. }))
            .map(|f| f.id)
            .collect();
        let drawn: BTreeSet<u64> = list.hit_areas.iter().map(|s| s.message_id).collect();
        assert_eq!(drawn, messages, "at step {step}");
        for spot in &list.hit_areas {
            let stage = layout.to_stage(spot.at);
            assert!(stage.x >= -1.0 && stage.x <= layout.size.0 * layout.scale + 1.0, "{spot:?} is outside the stage");
            assert!(list.message_at(spot.at).is_some(), "{spot:?} can't be clicked");
        }
        seen.extend(list.draws.iter().map(std::mem::discriminant).map(|d| format!("{d:?}")));
    }
    assert!(seen.len() >= 9, "too few shapes were drawn: {seen:?}");
}

/// Each of three controllers has its own row on the card, where its messages begin and end.
#[test]
fn each_controller_sends_from_its_own_line() {
    let mut page = SceneHarness::open("cluster brokers=3 controllers=3\ntopic t partitions=1 replication=3\n");
    let (mut between, mut to_brokers) = (BTreeSet::new(), BTreeSet::new());
    for step in 0..4_000 {
        if step == 2_000 {
            let active = page.view().controllers.iter().find(|c| c.active).expect("an active controller").id;
            page.player.execute_line(&format!("kill {active}")).expect("a line");
        }
        page.player.lab.step();
        let (list, flights, layout) = page.picture(LayoutMode::Wide, &[]);
        let line = |node: NodeId| layout.controllers.get(usize::try_from(node.0 - 3001).ok()?);
        for flight in &flights {
            let at = list.hit_areas.iter().find(|s| s.message_id == flight.id).expect("a flight must be drawn").at;
            match (line(flight.from), line(flight.to)) {
                (Some(from), Some(to)) => {
                    let (top, bottom) = (from.y.min(to.y), from.bottom().max(to.bottom()));
                    assert!(
                        (top..=bottom).contains(&at.y) && at.x >= from.right(),
                        "{at:?} must be beside the card, between {from:?} and {to:?}"
                    );
                    between.insert((flight.from, flight.to));
                }
                (Some(from), None) if flight.progress(page.player.lab.now()) == 0 && !flight.held => {
                    assert!((from.y..=from.bottom()).contains(&at.y), "{at:?} must leave from {from:?}");
                    to_brokers.insert(flight.from);
                }
                _ => {}
            }
        }
    }
    assert!(between.len() >= 5 && to_brokers.len() >= 2, "{between:?} {to_brokers:?}");
    let view = page.view();
    assert_eq!(view.controllers.iter().filter(|c| c.active).count(), 1);
    assert!(view.controllers.iter().all(|c| c.high_watermark > 0 && c.metadata_offset >= c.high_watermark - 1 && c.epoch > 0));
}

/// ZooKeeper takes the place of the quorum, and one broker is marked as the controller. Every message is drawn, except those that the
/// controller broker sends to itself.
#[test]
fn zookeeper_takes_the_place_of_the_quorum() {
    let mut page =
        SceneHarness::open("cluster brokers=3 profile=3.9-zk zookeeper.session.timeout.ms=4000\ntopic t replicas=3,1,2\nproducer p\n");
    let (mut told, mut between) = (BTreeSet::new(), BTreeSet::new());
    let mut marked = Vec::new();
    for step in 0..9_000 {
        if let Some(line) = match step {
            1_000 => Some("kill 3"),
            6_000 => Some("kill zk"),
            _ => None,
        } {
            page.player.execute_line(line).expect("a line");
        }
        page.player.lab.step();
        let view = page.view();
        assert_eq!(view.controllers.iter().map(|c| c.name().to_string()).collect::<Vec<_>>(), ["ZooKeeper"]);
        let controllers: Vec<i32> = view.brokers.iter().filter(|b| b.controller).map(|b| b.id).collect();
        assert!(controllers.len() <= 1, "{controllers:?}");
        marked.extend(controllers);
        marked.dedup();
        let (list, flights, _) = page.picture(if step % 2 == 0 { LayoutMode::Wide } else { LayoutMode::Middle }, &[]);
        let drawn: BTreeSet<u64> = list.hit_areas.iter().map(|s| s.message_id).collect();
        assert_eq!(drawn, flights.iter().map(|f| f.id).collect(), "at step {step}");
        let zookeeper = page.player.lab.world().name(NodeId(-2));
        assert_eq!(&*zookeeper, "zk");
        between.extend(
            flights.iter().filter(|f| f.to == NodeId(-2) || f.from.0 == marked[0]).map(|f| f.payload.clone()).map(|c| format!("{c:?}")),
        );
        let said = page.caption();
        told.insert(format!("{said:?}").split([' ', '{']).next().unwrap_or_default().to_string());
    }
    assert!(marked.len() == 2 && marked[0] == 3, "the controller must move to another broker: {marked:?}");
    for expected in ["SessionEnded", "ControllerElected", "NoZooKeeper", "Elected"] {
        assert!(told.contains(expected), "{expected} is missing from {told:?}");
    }
    assert!(between.contains("Heartbeat") && between.contains("Control { decides: true }"), "{between:?}");
}

#[test]
fn flights_are_linear_in_cluster_time() {
    let mut page = SceneHarness::open(OPENING);
    let flight = loop {
        page.player.lab.step();
        let (_, flights, _) = page.picture(LayoutMode::Wide, &[]);
        if let Some(f) = flights.iter().find(|f| matches!(f.payload, Payload::Produce(_)) && f.arrives_at - f.sent_at > 1_000) {
            break f.clone();
        }
    };
    assert_eq!(flight.progress(flight.sent_at), 0);
    assert_eq!(flight.progress((flight.sent_at + flight.arrives_at + 1) / 2) / 10_000, 50);
    assert_eq!(flight.progress(flight.arrives_at), 1_000_000);
    assert_eq!(flight.progress(flight.arrives_at + 5), 1_000_000);
}

/// Message kinds that are switched off in the legend are not drawn, except for the selected message.
#[test]
fn the_legend_hides_kinds() {
    let mut page = SceneHarness::open(OPENING);
    for _ in 0..3_000 {
        page.player.lab.step();
        let (list, flights, _) = page.picture(LayoutMode::Wide, &[MessageKind::Fetch, MessageKind::Heartbeat]);
        let shown = flights.iter().filter(|f| !matches!(f.payload, Payload::Fetch { .. } | Payload::Heartbeat)).count();
        let drawn: BTreeSet<u64> = list.hit_areas.iter().map(|s| s.message_id).collect();
        assert_eq!(drawn.len(), shown);
    }
}

/// Thousands of messages are drawn as rectangles, and a hundred thousand as bands labeled with a count.
#[test]
fn many_messages_are_drawn_as_rectangles_then_as_bands() {
    let mut page = SceneHarness::open(OPENING);
    let view = page.view();
    let layout = Layout::new(LayoutInput { mode: LayoutMode::Wide, size: (1116.0, 610.0), counts: SceneCounts::from_view(&view) });
    let node_index = NodeIndex::from_view(&view);
    let crowd = |n: u64| -> Vec<FlightView> {
        (0..n)
            .map(|id| FlightView {
                id,
                from: NodeId(1 + (id % 3) as i32),
                to: NodeId(1 + ((id + 1) % 3) as i32),
                sent_at: 0,
                arrives_at: 1_000 + id as i64,
                held: false,
                will_be_discarded: false,
                late: false,
                payload: Payload::Fetch { advances: false },
            })
            .collect()
    };
    let mut draw = |n: u64| {
        let flights = crowd(n);
        let picture = FrameInput {
            view: &view,
            layout: &layout,
            node_index: &node_index,
            flights: &flights,
            pulses: &[],
            leader_arrows: &[],
            at: 500,
            selected: Some(7),
            hidden: &[],
            reduced_motion: false,
            paused: false,
        };
        page.composer.compose(&picture)
    };
    let full = draw(300);
    assert!(full.rects.is_empty() && full.draws.len() >= 300);
    let rects = draw(10_000);
    assert_eq!(rects.rects.iter().map(|(_, r)| r.len()).sum::<usize>(), 30_000, "a fetch is three dots");
    assert_eq!(rects.rects.len(), 1, "rectangles are grouped by colour");
    let bands = draw(100_000);
    let counted: usize = bands.draws.iter().filter_map(|d| if let DrawCommand::Band { count, .. } = d { Some(*count) } else { None }).sum();
    assert_eq!(counted, 100_000);
    assert!(bands.hit_areas.iter().any(|s| s.message_id == 7), "the selected message must always be drawn");
}

/// Checks the view before a crash, after the crash, and after rewinding.
#[test]
fn the_view_matches_the_cluster() {
    let mut page = SceneHarness::open(OPENING);
    page.player.lab.advance_to(page.player.lab.now() + 20 * SECOND, usize::MAX);
    let before = page.view();
    assert_eq!(before.health, HealthCounts::default());
    assert_eq!(before.topics.iter().map(|t| (&*t.name, t.min_insync_replicas, t.partitions.len())).collect::<Vec<_>>(), [("orders", 2, 4)]);
    assert!(before.partitions().all(|p| p.isr == p.replicas && p.logs.len() == 3), "in the order in which they would lead");
    assert_eq!(
        before.groups.iter().map(|g| (&*g.name, g.state, g.members.len())).collect::<Vec<_>>(),
        [("g", Some(GroupState::Stable), 2), ("audit", Some(GroupState::Stable), 1)]
    );
    assert!(before.producers[0].outcomes.iter().any(|(_, o)| matches!(o, OutcomeView::Acknowledged { .. })));

    page.player.execute_line("kill 1").expect("a line");
    let killed = page.view();
    assert_eq!(killed.broker(1).map(|b| b.state), Some(BrokerStatus::Down));
    let orphan = killed.partition(&TopicPartition::new(&"orders".into(), 0)).expect("orders-0");
    assert_eq!(orphan.replica_on(1).map(|l| l.role), Some(DisplayedRole::WasLeader), "the contents of its disk are still shown");

    page.player.lab.advance_to(page.player.lab.now() + 15 * SECOND, usize::MAX);
    let after = page.view();
    assert_eq!(after.health.under_replicated, 4 + 50, "the partitions of `__consumer_offsets` count too");
    assert_eq!(after.health.lost_after_ack, 0, "no acknowledged record was lost");
    assert!(after.partitions().all(|p| p.isr.len() == 2 && p.leader == p.isr.first().copied()), "the first of them leads");

    page.player.lab.seek(page.player.lab.now() - 15 * SECOND);
    let again = page.view();
    assert_eq!(again.brokers, killed.brokers);
    assert_eq!(again.producers, killed.producers);
}

#[test]
fn a_group_whose_offsets_expired_is_shown_as_dead() {
    // Every group id has a coordinator, so showing "no coordinator" would make users look for a dead broker.
    let run = "cluster brokers=3 offsets.retention.minutes=1 offsets.retention.check.interval.ms=10000\ntopic orders replicas=1,2,3\n\
         consumer c1 topics=orders group=g\nwait 12s\nclose c1\nwait 3m\n";
    assert_eq!(SceneHarness::open(run).view().groups.iter().map(|group| group.state).collect::<Vec<_>>(), [Some(GroupState::Dead)]);
}

/// With acks=1 a record can be acknowledged and then lost.
#[test]
fn a_record_lost_after_acknowledgement_is_counted() {
    let scene = "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=1\nproducer p1 acks=1\nproduce p1 t key=a value=1\nwait 3s\n\
                 cut 1 2\ncut 1 3\nproduce p1 t key=a value=2\nawait p1\nkill 1\nwait 60s\n";
    let mut page = SceneHarness::open(scene);
    page.player.lab.advance_to(page.player.lab.now() + 60 * SECOND, usize::MAX);
    let view = page.view();
    assert_eq!(view.health.lost_after_ack, 1);
    assert!(view.producers[0].outcomes.iter().any(|(_, o)| matches!(o, OutcomeView::Lost { .. })), "{:?}", view.producers[0].outcomes);
}

/// A new user must be able to watch a record travel: each hop takes about half a second on screen, and idle periods pass quickly.
#[test]
fn the_director_gives_each_hop_half_a_second() {
    let mut player = opening();
    let mut director = Director::default();
    let mut screen = 0;
    let mut hops: BTreeMap<u64, (i64, i64)> = BTreeMap::new();
    let mut reasons = Vec::new();
    let begin = player.lab.now();
    while screen < 30 * SECOND {
        let pace = director.drive(&mut player, 16_667);
        screen += 16_667;
        if reasons.last() != Some(&pace.reason) {
            reasons.push(pace.reason);
        }
        for flight in messages_in_flight(player.lab.world()).iter().filter(|f| f.is_notable()) {
            hops.entry(flight.id).or_insert((screen, screen)).1 = screen;
        }
    }
    assert!(player.lab.now() - begin > 9 * SECOND, "silence passes too slowly: {} ms", (player.lab.now() - begin) / 1_000);
    let whole: Vec<i64> = hops.values().filter(|(from, to)| *from > 0 && *to < screen - SECOND).map(|(from, to)| to - from).collect();
    let fit = whole.iter().filter(|d| (350_000..=1_700_000).contains(*d)).count();
    assert!(whole.len() >= 10 && fit * 10 >= whole.len() * 8, "only {fit} of {} hops take about half a second: {whole:?}", whole.len());
    for reason in [PaceReason::Record, PaceReason::Acknowledgement, PaceReason::Reading, PaceReason::Quiet] {
        assert!(reasons.contains(&reason), "{reason:?} is missing from {reasons:?}");
    }
}

/// Returns whether `fact` can be the consequence of a fault, as opposed to routine record traffic.
fn is_consequence(fact: &Fact) -> bool {
    match fact {
        Fact::LeaderElected { partition, .. } | Fact::IsrChanged { partition, .. } => !is_internal(&partition.topic),
        Fact::BrokerFenced { .. } | Fact::ControllerActivated { .. } | Fact::RebalanceStarted { .. } | Fact::RecordFailed { .. } => true,
        _ => false,
    }
}

/// After a link is cut, the ISR shrinks only when `replica.lag.time.max.ms` has passed. Playback must skip ahead so that the user doesn't
/// wait that long, with or without traffic.
#[test]
fn playback_reaches_the_next_event_quickly() {
    const FRAME: i64 = 16_667;
    let faults = [
        "kill 1",
        "kill 2",
        "start 1",
        "start 2",
        "cut 1 2",
        "cut 2 3",
        "cut 3 3001",
        "pause 3",
        "resume 3",
        "heal",
        "kill c1",
        "cut p1 1",
    ];
    let (mut silences, mut longest, mut slowest) = (0, 0, 0);
    let seeds = short_or_long(4, 12);
    for seed in 0..seeds {
        let mut rng = Rng::stream(seed, "waiting");
        let mut player = opening();
        if seed % 2 == 0 {
            player.execute_line("rate p1 off").expect("a line");
        }
        let mut director = Director::default();
        let mut script = Vec::new();
        for _ in 0..5 {
            let fault = faults[rng.below(faults.len() as u64) as usize];
            script.push(fault);
            // Invalid commands, such as killing a dead broker, change nothing.
            let is_fault = player.execute_line(fault).is_ok() && ["kill", "cut", "pause"].iter().any(|word| fault.starts_with(word));
            let (mut silence, mut waited, mut seen) = (0, 0, player.lab.fact_count_at_playhead());
            let mut has_consequence = !is_fault;
            for _ in 0..12 * SECOND / FRAME {
                let pace = director.drive(&mut player, FRAME);
                let happened = player.lab.fact_count_at_playhead();
                has_consequence |= player.lab.all_facts().range(seen..happened).any(|entry| is_consequence(&entry.fact));
                seen = happened;
                waited += if has_consequence { 0 } else { FRAME };
                if pace.reason == PaceReason::Quiet {
                    silence += FRAME;
                } else if silence > 0 {
                    assert!(silence <= 2 * SECOND, "seed {seed}, {script:?}: {} ms of silence", silence / 1_000);
                    (silences, longest, silence) = (silences + 1, longest.max(silence), 0);
                }
            }
            if has_consequence {
                assert!(waited <= 8 * SECOND, "seed {seed}, {script:?}: the first consequence came after {} ms", waited / 1_000);
                slowest = slowest.max(waited);
            } else {
                let mut later = player.lab.clone();
                later.advance_to(later.now() + 100 * SECOND, usize::MAX);
                let missed = later.all_facts().range(seen..).find(|entry| is_consequence(&entry.fact));
                assert_eq!(missed, None, "seed {seed}, {script:?}");
            }
        }
    }
    println!("{silences} silences of at most {} ms; consequences within {} ms", longest / 1_000, slowest / 1_000);
    assert!(silences > seeds * 25 / 3, "only {silences} silences");
}

/// Converting a time to an x position and back must give the same time, or dragging the playhead would seek to the wrong instant.
#[test]
fn the_timeline_maps_time_to_x_and_back() {
    let mut page = SceneHarness::open(OPENING);
    page.player.lab.advance_to(page.player.lab.now() + 20 * SECOND, usize::MAX);
    page.player.execute_line("kill 1").expect("a line");
    page.player.lab.advance_to(page.player.lab.now() + 20 * SECOND, usize::MAX);
    let lab = &page.player.lab;
    let mut chronicle = TimelineBuilder::default();
    chronicle.catch_up(lab.facts());
    let run = TimelineInput { lab, commands: lab.commands().len(), brokers: &[1, 2, 3], end_at: lab.end_at(), close_up: None };
    let timeline = chronicle.layout(&run);
    assert!(!timeline.gaps.is_empty(), "the wait for the session to expire is folded");
    assert!(timeline.gaps.iter().all(|g| g.x.1 - g.x.0 <= 620));
    assert!(timeline.marks.windows(2).all(|m| m[0].at <= m[1].at && m[0].x <= m[1].x));
    assert!(timeline.marks.iter().any(|m| matches!(&m.mark, TimelineMark::Command { line, .. } if &**line == "kill 1")));
    assert!(timeline.marks.iter().any(|m| m.mark == TimelineMark::Fence));
    assert!(timeline.brokers.iter().any(|(id, downs)| *id == 1 && downs.len() == 1));
    for mark in &timeline.marks {
        let back = timeline.axis.time_at(mark.x);
        assert!(timeline.axis.x_at(back).abs_diff(mark.x) <= 1, "{mark:?} maps back to {back}");
    }
    assert!(timeline.end <= 10_000);
}

#[test]
fn the_caption_reports_unread_records() {
    // Why: the caption of this run used to be "All is in sync", although its group had no members and hundreds of records were unread.
    let member = "topics=orders group=g process=1s max.poll.interval.ms=10000";
    let said = |seconds: i64| {
        let player = Player::open(&format!(
            "cluster brokers=3\ntopic orders partitions=4 replication=3 min.insync.replicas=2\nproducer p1\nconsumer c1 {member}\n\
             consumer c2 {member}\nwait 8s\nrate p1 orders 20/s key=a,b,c,d,e,f,g,h\nwait {seconds}s\n"
        ))
        .expect("the scenario");
        let view = build_cluster_view(player.lab.world(), &SceneHistory::default(), &ViewOptions::default());
        fallback_caption(player.lab.world(), &view, &|_| false)
    };
    assert!(matches!(said(40), Caption::Unread { records: 500.., busy: Some(_), .. }), "{:?}", said(40));
    assert!(matches!(said(60), Caption::Behind { records: 500.., .. }), "{:?}", said(60));
}

#[test]
fn the_caption_follows_the_events() {
    let mut page = SceneHarness::open(OPENING);
    let mut told = BTreeSet::new();
    let mut tell = |page: &mut SceneHarness| {
        told.insert(match page.caption() {
            Caption::Record(journey) if matches!(journey.step, JourneyStep::Copying { .. }) => format!("{:?}", journey.step),
            Caption::Record(journey) => format!("{:?}", journey.step).split(' ').next().unwrap_or_default().to_string(),
            Caption::Elected { from, failover: Some(failover), .. } => format!("elected after {from} lost {}", failover.lost),
            other => format!("{other:?}").split([' ', '{']).next().unwrap_or_default().to_string(),
        });
    };
    for step in 0..9_000 {
        if step == 3_000 {
            page.player.execute_line("kill 1").expect("a line");
        }
        page.player.lab.step();
        tell(&mut page);
    }
    for expected in
        ["Sending", "Copying { leader: 2, only: None, waits: false }", "Reading", "Streaming", "Unnoticed", "elected after 1 lost 0"]
    {
        assert!(told.contains(expected), "{expected} is missing from {told:?}");
    }
}

#[test]
fn a_first_fail_over_can_be_read_to_its_end() {
    // Why: the captions that explain a failover used to show for only half a second, so their "Why?" link could not be clicked. Other
    // captions flickered in between.
    for lang in [Lang::En, Lang::Ko] {
        let mut page = HeadlessPage::with_opening_scene();
        page.lang = lang;
        page.apply_line("kill 2");
        let told = page.play_for(30);
        let stood = |is_it: fn(&Caption) -> bool| {
            let (caption, shown) = told.iter().find(|(caption, _)| is_it(caption)).unwrap_or_else(|| panic!("missing in {told:#?}"));
            (*shown, caption_reading_time(lang, caption).whole)
        };
        for (shown, needed) in [
            stood(|caption| matches!(caption, Caption::Unnoticed { broker: 2, .. })),
            stood(|caption| matches!(caption, Caption::Elected { from: 2, failover: Some(_), .. })),
        ] {
            assert!(shown >= needed, "{lang:?}: {} ms of {} ms", shown / 1_000, needed / 1_000);
        }
        let flashes = told.iter().rev().skip(1).filter(|(_, shown)| *shown < SECOND / 2);
        // An election's caption is replaced once its outcome is known, so its first version may be brief.
        let flashes: Vec<_> = flashes.filter(|(caption, _)| !matches!(caption, Caption::Elected { failover: None, .. })).collect();
        assert!(flashes.is_empty(), "{lang:?}: {flashes:#?}");
        assert!(page.player.lab.now() > 20 * SECOND, "playback does not wait forever");
        let again: Vec<_> = page.narrator.past().map(|told| std::mem::discriminant(&told.caption)).collect();
        let first =
            told.iter().filter(|(caption, _)| matches!(caption, Caption::Unnoticed { .. } | Caption::Elected { failover: Some(_), .. }));
        let first: Vec<_> = first.map(|(caption, _)| std::mem::discriminant(caption)).collect();
        assert_eq!(again, first.into_iter().rev().collect::<Vec<_>>(), "both can be read again, the latest first");
    }
}

#[test]
fn a_broker_that_starts_waits_for_its_old_session_only_while_there_is_one() {
    // Why: between a broker's unfencing and its first request, the page briefly said that the broker could not register yet.
    let waits = |pause: &str| {
        let mut page = scene_after(OPENING, &["kill 2", pause, "start 2"]);
        let mut waits = BTreeSet::new();
        for _ in 0..3_000 {
            page.player.lab.step();
            let view = page.view();
            if let Caption::Starting { waits: is_waiting, .. } = fallback_caption(page.player.lab.world(), &view, &|_| false) {
                waits.insert(is_waiting);
            }
        }
        waits
    };
    assert_eq!((waits("15s"), waits("1s").contains(&true)), (BTreeSet::from([false]), true));
}

/// A dead broker's disk keeps its records. The broker's row must show some of them, however long the other brokers' logs have grown.
#[test]
fn the_last_records_of_a_dead_broker_stay_visible() {
    let mut page = SceneHarness::open(
        "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p1\nproduce p1 t value=a count=5\nkill 3\nwait 12s\n\
                               produce p1 t value=b count=20\nwait 1s\n",
    );
    let view = page.view();
    let column = view.partitions().next().expect("a partition");
    let shown = |broker| column.replica_on(broker).map(|log| log.cells.iter().map(|cell| cell.offset).collect::<Vec<_>>());
    assert_eq!((shown(3), shown(1)), (Some(vec![2, 3, 4]), Some((19..25).collect())));
    assert_eq!(column.replica_on(3).map(|log| log.behind), Some(20));
}

/// At a higher playback speed, an old event seems more recent in screen time. It must not be narrated again as if it were new.
#[test]
fn an_old_event_is_not_narrated_again() {
    let mut page = SceneHarness::open(OPENING);
    page.player.execute_line("rate p1 off").expect("a line");
    page.player.execute_line("kill 2").expect("a line");
    let (mut narrator, mut told) = (Narrator::default(), Vec::new());
    let reading = |_: &Caption| ReadingTime { headline: 50_000, whole: 100_000 };
    for rate in [100_000_000, 100_000_000, 10_000, 100_000_000] {
        for _ in 0..40 {
            narrator.play(&mut page.player, &mut Director::default(), Some(rate), 10_000);
            let view = page.view();
            let said = narrator.refresh(&page.player, &view, &reading);
            let is_election = matches!(said, Caption::Elected { .. });
            if told.last() != Some(&is_election) {
                told.push(is_election);
            }
        }
    }
    assert_eq!(told, [false, true, false]);
}

#[test]
fn the_fate_of_messages_is_shown_only_while_paused() {
    let mut page = SceneHarness::open(OPENING);
    page.player.execute_line("cut p1 1").expect("a line");
    page.player.execute_line("cut p1 2").expect("a line");
    page.player.execute_line("cut p1 3").expect("a line");
    page.player.execute_line("send p1 orders key=apple value=1").expect("a line");
    let at = page.player.lab.now();
    page.player.lab.seek(at + 5_000);
    let (_, flights, _) = page.picture(LayoutMode::Wide, &[]);
    assert!(flights.iter().any(|f| f.held), "the cut must hold the record");
    let clocks = |list: &DisplayList| list.draws.iter().filter(|d| matches!(d, DrawCommand::Clock { .. })).count();
    page.paused = true;
    let (paused, ..) = page.picture(LayoutMode::Wide, &[]);
    page.paused = false;
    let (running, ..) = page.picture(LayoutMode::Wide, &[]);
    assert!(clocks(&paused) > 0 && clocks(&running) == 0, "{} and {} clocks", clocks(&paused), clocks(&running));
}

fn scene_after(scene: &str, lines: &[&str]) -> SceneHarness {
    let mut page = SceneHarness::open(scene);
    for line in lines {
        match line.strip_suffix('s').and_then(|seconds| seconds.parse::<i64>().ok()) {
            Some(seconds) => {
                let at = page.player.lab.now();
                page.player.lab.seek(at + seconds * SECOND);
            }
            None => {
                page.player.execute_line(line).unwrap_or_else(|error| panic!("{line}: {error}"));
            }
        }
    }
    page
}

/// The metrics follow Kafka's rules. The controller's removal of a fenced broker does not count as an ISR shrink. A partition counts as
/// offline only once its leader is fenced.
#[test]
fn metrics_count_like_kafkas() {
    let read = |lines: &[&str]| {
        let page = scene_after(OPENING, lines);
        let lab = &page.player.lab;
        let mut metrics = Metrics::default();
        metrics.catch_up(lab.facts(), lab.world());
        let is_counted = |metric: &Metric| *metric as usize <= Metric::FencedBrokerCount as usize || metric.is_meter();
        Vec::from_iter(Metric::ALL.into_iter().filter(is_counted).map(|metric| metrics.value_at(metric, lab.now())))
    };
    // In the order of `Metric::ALL`: under-replicated, under min ISR, offline, controllers, fenced, shrinks, expands, unclean.
    assert_eq!(read(&["1s"])[..8], [0, 0, 0, 1, 0, 0, 0, 0], "healthy");
    assert_eq!(read(&["kill 2", "3s"])[..5], [0, 0, 0, 1, 0], "not noticed yet");
    assert_eq!(read(&["kill 2", "13s"])[..8], [54, 0, 0, 1, 1, 0, 0, 0], "fenced: the controller shrinks the ISRs, not the leaders");
    assert_eq!(read(&["kill 2", "13s", "kill 1", "13s"])[..5], [54, 4, 0, 1, 2], "one in sync, but min ISR is two");
    let healed = read(&["kill 2", "13s", "start 2", "15s"]);
    assert_eq!((healed[0], healed[4], healed[6]), (0, 0, 54), "leaders expand their ISRs, once for each partition");
    assert!(read(&["cut 2 3", "cut 2 1", "45s"])[5] > 0, "leaders shrink their ISRs when followers lag");
}

#[test]
fn the_control_view_matches_the_quorum() {
    let scene = OPENING.replace("cluster brokers=3", "cluster brokers=3 controllers=3");
    let read = |lines: &[&str]| {
        let mut page = scene_after(&scene, lines);
        let view = page.view();
        let world = page.player.lab.world();
        (control_view(world, &view), next_fencing(world, &view), world.now)
    };
    let (well, next, _) = read(&["3s"]);
    let leader = well.leader.expect("a leader");
    assert_eq!((well.voters_up, well.voters.len(), well.brokers.len(), next), ((3, 3), 3, 3, None));
    assert!(well.voters.iter().all(|v| v.lag <= 1 && v.is_leader == (v.id == leader)), "{:?}", well.voters);
    assert!(well.brokers.iter().all(|b| b.offset < well.high_watermark && b.lag <= 1), "{:?}", well.brokers);
    let kill = format!("kill {leader}");
    let (moved, ..) = read(&["3s", &kill, "8s"]);
    assert!(moved.leader.is_some_and(|next| next != leader) && moved.epoch > well.epoch, "another voter must lead: {moved:?}");
    assert_eq!(moved.voters_up, (2, 3));
    let (_, late, now) = read(&["3s", "pause 3", "6s"]);
    let (broker, from, to) = late.expect("a late broker");
    assert_eq!(broker, 3);
    assert!(from > now && to > from, "{now} {from} {to}");
}

/// On the first frame after the page opens, the groups must be stable and there must be no traffic.
#[test]
fn the_opening_scene_is_settled() {
    let player = Player::open(kafka_playground::lab::player::DEFAULT_SCENARIO).expect("the opening scene");
    let world = player.lab.world();
    assert!(world.producers().all(|(_, producer)| producer.rate.is_none() && producer.client.pending_records() == 0));
    let states: Vec<String> =
        ["g", "audit"].iter().flat_map(|g| describe(world, &DescribeTarget::Group((*g).into())).into_iter().take(1)).collect();
    assert_eq!(states, ["Stable protocol=range", "Stable protocol=range"]);
}

/// A message moves along its path at a constant speed, even around corners.
#[test]
fn half_the_progress_is_half_the_path() {
    let path = Path::from(0.0, 0.0).corner(100.0, 0.0, 100.0, 100.0, 8.0).line(100.0, 100.0);
    let middle = path.at(0.5);
    assert!((middle.x - middle.y.mul_add(-1.0, 100.0)).abs() < 1.0, "{middle:?} is on the diagonal of symmetry");
    assert_eq!(path.at(0.0), Point::new(0.0, 0.0));
    assert_eq!(path.at(1.0), Point::new(100.0, 100.0));
    let (back, forth) = (path.reversed().at(0.25), path.at(0.75));
    assert!((back.x - forth.x).abs() < 1e-9 && (back.y - forth.y).abs() < 1e-9, "{back:?} is {forth:?}");
}

#[test]
fn heading_points_along_the_path() {
    let down = Path::from(5.0, 0.0).line(5.0, 50.0);
    assert_eq!(down.heading(0.5), Point::new(0.0, 1.0));
    assert_eq!(down.reversed().heading(0.5), Point::new(0.0, -1.0));
}

#[test]
fn a_cluster_with_a_paused_controller_is_not_healthy() {
    // Why: the page said "All healthy" although no controller answered.
    let is_healthy = |line: &str| SceneHarness::open(&format!("cluster brokers=3 controllers=1\ntopic t\n{line}\n")).view().is_healthy();
    assert_eq!([is_healthy("wait 1s"), is_healthy("pause 3001")], [true, false]);
}

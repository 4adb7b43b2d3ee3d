//! Benchmarks one frame of the scene: reading the view, computing the layout, and composing up to 100,000 messages. Times are medians.
#![allow(clippy::disallowed_methods)] // a benchmark measures real time

use kafka_playground::lab::player::Player;
use kafka_playground::scene::compose::{Composer, FrameInput, NodeIndex};
use kafka_playground::scene::flight::{FlightView, Payload, RecordSpan, messages_in_flight};
use kafka_playground::scene::layout::{Layout, LayoutInput, LayoutMode, SceneCounts};
use kafka_playground::scene::memory::SceneHistory;
use kafka_playground::scene::read::{ViewOptions, build_cluster_view};
use kafka_playground::scene::view::ClusterView;
use kafka_playground::sim::NodeId;
use std::time::{Duration, Instant};

const ROUNDS: usize = 41;

fn median(mut work: impl FnMut()) -> Duration {
    let mut times: Vec<Duration> = (0..ROUNDS)
        .map(|_| {
            let begin = Instant::now();
            work();
            begin.elapsed()
        })
        .collect();
    times.sort();
    times[ROUNDS / 2]
}

/// Generates `count` in-flight messages of all kinds between all nodes, spread evenly along their routes.
fn synthetic_flights(view: &ClusterView, count: u64) -> Vec<FlightView> {
    let brokers: Vec<NodeId> = view.brokers.iter().map(|b| NodeId(b.id)).collect();
    let producer = view.producers[0].node;
    let consumers: Vec<NodeId> = view.consumers().map(|c| c.node).collect();
    let partitions: Vec<_> = view.partitions().map(|p| p.partition.clone()).collect();
    (0..count)
        .map(|id| {
            let pick = |list: &[NodeId], salt: u64| list[((id / 7 + salt) % list.len() as u64) as usize];
            let (broker, other) = (pick(&brokers, 0), pick(&brokers, 1));
            let partition = partitions[(id % partitions.len() as u64) as usize].clone();
            let load = |offset| {
                vec![RecordSpan {
                    is_bulk: false,
                    partition: partition.clone(),
                    offset,
                    records: 1,
                    committed: false,
                    has_manual_record: false,
                }]
            };
            let (from, to, payload) = match id % 7 {
                0 => (producer, broker, Payload::Produce(load(None))),
                1 => (broker, producer, Payload::ProduceResponse { error: false }),
                2 => (broker, other, Payload::Fetch { advances: false }),
                3 => (other, broker, Payload::FetchResponse(load(Some(3)))),
                4 => (broker, pick(&consumers, 0), Payload::FetchResponse(load(Some(3)))),
                5 => (broker, NodeId(view.controllers[0].id), Payload::Heartbeat),
                _ => (pick(&consumers, 1), broker, Payload::Group { rebalances: false }),
            };
            FlightView {
                id,
                from,
                to,
                sent_at: 0,
                arrives_at: 1_000 + (id % 997) as i64,
                held: false,
                will_be_discarded: false,
                late: false,
                payload,
            }
        })
        .collect()
}

fn main() {
    let mut player = Player::open(include_str!("../tests/busy.txt")).expect("a scene with traffic");
    player.lab.advance_to(player.lab.now() + 30_000_000, usize::MAX);
    let lab = &player.lab;
    let mut memory = SceneHistory::default();
    memory.catch_up(lab.facts());
    let standing = build_cluster_view(lab.world(), &memory, &ViewOptions::default());
    let counts = SceneCounts::from_view(&standing);
    let layout = Layout::new(LayoutInput { mode: LayoutMode::Wide, size: (1116.0, 610.0), counts: counts.clone() });
    let node_index = NodeIndex::from_view(&standing);
    println!("read the view          {:>9.1?}", median(|| drop(build_cluster_view(lab.world(), &memory, &ViewOptions::default()))));
    println!(
        "lay out                {:>9.1?}",
        median(|| drop(Layout::new(LayoutInput { mode: LayoutMode::Wide, size: (1116.0, 610.0), counts: counts.clone() })))
    );
    println!("read the flights       {:>9.1?}", median(|| drop(messages_in_flight(lab.world()))));
    for count in [100, 300, 1_000, 10_000, 100_000] {
        let flights = synthetic_flights(&standing, count);
        let mut composer = Composer::default();
        let mut at = 0;
        let time = median(|| {
            at += 13;
            let picture = FrameInput {
                view: &standing,
                layout: &layout,
                node_index: &node_index,
                flights: &flights,
                pulses: &[],
                leader_arrows: &[],
                at,
                selected: None,
                hidden: &[],
                reduced_motion: false,
                paused: false,
            };
            drop(composer.compose(&picture));
        });
        println!("compose {count:>7} flights {time:>9.1?}");
    }
}

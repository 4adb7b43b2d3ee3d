//! Tests the faults that take controllers with them: combined nodes, racks, `isolate`, and a controller's lost disk.
//!
//! The recordings named `controllers-…` in `tests/kafka/ours` show what real Kafka does in the main cases.

use crate::long::short_or_long;
use kafka_lab::invariants::Checker;
use kafka_lab::kafka::fact::Fact;
use kafka_lab::kafka::record::{RecordId, TopicPartition};
use kafka_lab::lab::player::Player;
use kafka_lab::lab::runner::{ScenarioResult, run};
use kafka_lab::lab::why::{CauseKind, WhyTarget, cause_chain};
use kafka_lab::language::command::Command;
use kafka_lab::sim::rng::Rng;
use kafka_lab::sim::{NodeId, SECOND};
use kafka_lab::world::World;
use std::collections::BTreeSet;

fn run_lines(lines: &str) -> ScenarioResult {
    let outcome = run(&lines.replace(" · ", "\n"));
    assert_eq!(outcome.stopped, None, "{lines}");
    outcome
}

/// The cut links between servers, each with the lower id first.
fn cut_servers(lines: &str) -> Vec<(i32, i32)> {
    let world = run_lines(lines).world;
    let cut = world.network.changed_links().filter(|(_, link)| link.cut).map(|((a, b), _)| (a.0, b.0));
    cut.filter(|(a, b)| 0 < *a && a < b && *b < 10_000).collect()
}

// Why: the search and "What if" fail a rack node by node. A controller that is missing makes two data centres look safe, and a combined
// node that is listed twice can't be killed twice.
#[test]
fn a_rack_has_its_brokers_and_controllers() {
    let world = run_lines("cluster brokers=4 controllers=3 combined=3 racks=a,a,b,b controller-racks=a,c").world;
    let nodes = |rack: &str| world.rack_nodes(rack).into_iter().map(|node| node.0).collect::<Vec<_>>();
    assert_eq!([nodes("a"), nodes("b"), nodes("c")], [vec![1, 2, 3002], vec![3, 4], vec![3003]]);
    assert_eq!(world.rack_of(NodeId(3001)).as_deref(), Some("b"));
    assert!(!world.has_controllers_without_rack());
    for options in ["combined=4", "combined=1,1", "controllers=1 combined=1,2", "combined=1,2,3 controller-racks=a"] {
        assert!(Command::parse(&format!("cluster brokers=3 {options}")).is_err(), "{options}");
    }
}

// Why: if one role of a combined node survived a fault, the cluster would keep a vote that a real one loses.
#[test]
fn a_fault_hits_both_roles_of_a_combined_node() {
    let cluster = "cluster brokers=3 combined=2,1,3 · wait 2s";
    for name in ["2", "3001"] {
        let running = |lines: String| {
            let world = run_lines(&format!("{cluster} · {lines}")).world;
            [2, 3001].map(|id| world.is_up(NodeId(id)) && !world.is_paused(NodeId(id)))
        };
        for (fault, end) in [("kill", "start"), ("stop", "start"), ("power-loss", "start"), ("lose-disk", "start"), ("pause", "resume")] {
            assert_eq!(running(format!("{fault} {name}")), [false; 2], "{fault} {name}");
            assert_eq!(running(format!("{fault} {name} · {end} {name}")), [true; 2], "{fault} {name}");
        }
        assert_eq!(cut_servers(&format!("{cluster} · cut 1 {name}")), [(1, 2), (1, 3001), (2, 3002), (3001, 3002)]);
        assert_eq!(cut_servers(&format!("{cluster} · cut 1 {name} · heal 2 3002")), []);
    }
}

// Why: the controlled shutdown of the broker needs the quorum. If the controller stopped first, the last voter of a majority could not
// hand over its partitions.
#[test]
fn a_combined_node_stops_its_broker_before_its_controller() {
    let outcome = run_lines("cluster brokers=3 combined=1,2,3 · topic t replicas=2,3,1 · wait 2s · stop 1 · wait 5s · stop 2");
    let stopped: Vec<i32> = outcome.facts.iter().filter(|entry| entry.fact == Fact::Stopped).map(|entry| entry.node.0).collect();
    assert_eq!(stopped, [1, 3001, 2, 3002]);
    assert_eq!(outcome.world.leader(&TopicPartition::new(&"t".into(), 0)), Some(3));
}

// Why: the broker of a combined node learns of a new quorum leader from its own controller. If it had to search for the leader, its
// session could expire, and the failure of one node would take a second one with it.
#[test]
fn the_other_combined_nodes_keep_their_sessions() {
    for node in 1..=3 {
        let outcome = run_lines(&format!("cluster brokers=3 combined=1,2,3 · wait 2s · isolate {node} · wait 40s"));
        let fenced =
            outcome.facts.iter().filter_map(|entry| if let Fact::BrokerFenced { broker, .. } = entry.fact { Some(broker) } else { None });
        assert_eq!(fenced.collect::<Vec<_>>(), [node]);
    }
}

// Why: "cut off from all others" must also hold for a client that starts later, and must outlast the end of another node's isolation.
#[test]
fn an_isolated_node_stays_cut_off_until_it_is_healed() {
    let cluster = "cluster brokers=3 · topic t replicas=1 · wait 2s";
    assert_eq!(cut_servers(&format!("{cluster} · isolate 1,2")), [(1, 3), (1, 3001), (2, 3), (2, 3001)]);
    assert_eq!(cut_servers(&format!("{cluster} · isolate 1 · isolate 2 · heal 1")), [(1, 2), (2, 3), (2, 3001)]);
    assert_eq!(cut_servers(&format!("{cluster} · isolate 3001 · broker 4")), [(1, 3001), (2, 3001), (3, 3001), (4, 3001)]);
    for (heal, answer) in
        [("wait 1ms", "TIMED_OUT"), ("heal 1", "t-0@0"), ("heal", "t-0@0"), ("heal 1 2 · heal 1 3 · heal 3001 1", "t-0@0")]
    {
        let mut outcome = run_lines(&format!("{cluster} · isolate 1 · {heal} · producer p1 acks=1 · produce p1 t value=a"));
        assert_eq!(outcome.answers.pop(), Some(vec![answer.to_owned()]), "{heal}");
    }
}

// Why: the records are still on the brokers' disks, and no leader has changed. Only the metadata says that they are gone.
#[test]
fn the_records_of_a_lost_topic_are_lost() {
    let lost_topic = "cluster brokers=2\ntopic t replicas=1,2\nproducer p1\nproduce p1 t value=a count=2\nlose-disk 3001\n";
    let created_again = "start 3001\nstart 1\nstart 2\ntopic t replicas=1,2\nproducer p2\nproduce p2 t value=b count=3\nstop 1\n";
    for (then, lost) in [("", 2), ("produce p1 t value=b\n", 3), (created_again, 2)] {
        let lab = Player::open(&format!("{lost_topic}{then}")).expect("a scenario").lab;
        assert_eq!(lab.review().report.lost_count(), lost, "{then}");
        assert!(!lab.review().has_passed(), "{then}");
    }
    let lab = Player::open(lost_topic).expect("a scenario").lab;
    let (partition, position) = lab.world().ledger.lost_after_ack().next().expect("a lost record");
    let causes = cause_chain(&lab, &WhyTarget::Record(partition.clone(), position));
    assert!(causes.iter().any(|step| matches!(&step.what, CauseKind::Command(command) if command.to_string() == "lose-disk 3001")));
}

/// A run in which controllers lose their disks among other faults.
struct DiskStorm {
    world: World,
    checker: Checker,
    script: String,
    acknowledged: BTreeSet<RecordId>,
    has_lost_metadata: bool,
}

impl DiskStorm {
    /// Applies a command unless it is refused, and lets time pass.
    fn apply(&mut self, line: &str, then_ms: i64) {
        if self.world.apply(&Command::parse(line).expect("a command")).is_ok() {
            self.script += &format!("@{:.3} {line}\n", (self.world.now - kafka_lab::sim::EPOCH) as f64 / 1e6);
        }
        let until = self.world.now + then_ms * SECOND / 1_000;
        loop {
            let facts = self.world.drain_facts();
            self.checker.check(&self.world, &facts).unwrap_or_else(|violation| panic!("{violation}\n{}", self.script));
            for entry in facts {
                match entry.fact {
                    Fact::RecordAcknowledged { record, .. } => _ = self.acknowledged.insert(record),
                    Fact::MetadataLost { .. } => self.has_lost_metadata = true,
                    _ => {}
                }
            }
            if self.world.next_at().is_none_or(|next| next > until) {
                return self.world.idle_to(until);
            }
            self.world.step();
        }
    }
}

// Why: a voter with an empty disk breaks Raft's assumptions, so anything can follow. The simulation must neither panic nor report a broken
// invariant, and every acknowledged record that the final leader lacks must be reported as lost.
#[test]
fn no_loss_goes_unreported_when_controllers_lose_their_disks() {
    let (mut with_loss, mut without_loss, mut wrong) = (0, 0, Vec::new());
    for seed in 0..short_or_long(60, 200) {
        let mut rng = Rng::stream(seed, "disks");
        let mut storm = DiskStorm {
            world: World::new(),
            checker: Checker::new(),
            script: String::new(),
            acknowledged: BTreeSet::new(),
            has_lost_metadata: false,
        };
        let quorum = ["controllers=3", "combined=1,2,3", "controllers=3 combined=1", "controllers=1"][seed as usize % 4];
        storm.apply(
            &format!("cluster brokers=3 {quorum} seed={seed} broker.session.timeout.ms=3000 broker.heartbeat.interval.ms=500"),
            5_000,
        );
        storm.apply("topic t replicas=1,2,3 min.insync.replicas=2", 1_000);
        storm.apply("producer p1 request.timeout.ms=3000 delivery.timeout.ms=10000", 0);
        storm.apply("rate p1 t 1/s", 2_000);
        let nodes = [1, 2, 3, 3001, 3002, 3003];
        for _ in 0..16 {
            let node = nodes[rng.below(6) as usize];
            let line = match rng.below(10) {
                0 | 1 => format!("lose-disk {}", 3001 + rng.below(3)),
                2 => format!("{} {node}", ["kill", "stop", "pause", "power-loss"][rng.below(4) as usize]),
                3 => format!("isolate {node}"),
                4 => "heal".to_owned(),
                5 => format!("resume {node}"),
                _ => format!("start {}", nodes.into_iter().rfind(|id| *id <= node && !storm.world.is_up(NodeId(*id))).unwrap_or(node)),
            };
            storm.apply(&line, [0, 200, 3_000, 8_000][rng.below(4) as usize]);
        }
        storm.apply("heal", 0);
        nodes.iter().for_each(|node| storm.apply(&format!("resume {node}"), 0));
        for _ in 0..4 {
            nodes.iter().for_each(|node| storm.apply(&format!("start {node}"), 0));
            storm.apply("wait 1ms", 20_000);
        }
        storm.apply("rate p1 off", 15_000);

        let (world, partition) = (&storm.world, TopicPartition::new(&"t".into(), 0));
        let leader = world.leader(&partition).and_then(|id| world.brokers.get(&id)?.log(&partition));
        if leader.is_none() && !world.partitions(&partition.topic).is_empty() {
            continue;
        }
        let batches = leader.into_iter().flat_map(|log| log.batches(0, log.end_offset()));
        let stored: BTreeSet<RecordId> = batches.flat_map(|batch| batch.iter()).filter_map(|(_, record)| record.id).collect();
        let (missing, reported) = (storm.acknowledged.difference(&stored).count(), world.ledger.lost_after_ack().count());
        if (reported > 0) != (missing > 0) {
            wrong.push(format!("seed {seed}: {reported} reported, {missing} missing\n{}", storm.script));
        }
        *(if storm.has_lost_metadata { &mut with_loss } else { &mut without_loss }) += 1;
    }
    println!("{with_loss} runs lost metadata, {without_loss} did not");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(with_loss > 0 && without_loss > 0);
}

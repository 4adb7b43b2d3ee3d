//! Tests runs that begin with a snapshot of a world. Snapshots let a long-running server keep only its last minutes of history.

mod trace;

use crate::long::short_or_long;
use kafka_lab::cluster::apply::LoadWorldError;
use kafka_lab::cluster::apply::Refusal;
use kafka_lab::kafka::protocol::Request;
use kafka_lab::lab::player::Player;
use kafka_lab::lab::runner::run;
use kafka_lab::lab::storm::Storm;
use kafka_lab::language::command::Command;
use kafka_lab::scenario::error::LineError;
use kafka_lab::scenario::error::ScenarioError;
use kafka_lab::sim::{EPOCH, NodeId, SECOND};
use kafka_lab::world::store::{StoredWorld, pack};
use kafka_lab::world::{World, canon};
use std::fs;
use std::path::Path;

/// The scenario that produced the world in `stored.txt`.
const SCENARIO: &str = "\
cluster brokers=2 start=1766448000000 latency=200us log.dirs=a,b
topic orders partitions=2 replication=2
topic latest replicas=1 cleanup.policy=compact
producer p1 transactional.id=t
producer p2 linger.ms=5
consumer c1 topics=orders group=g
consumer c2 topics=orders group=h group.protocol=consumer
share s1 topics=orders group=s
begin p1
produce p1 orders key=a value=1
produce p2 latest key=a value=1 count=3
cut 1 2
after 2m kill 2
rate p2 orders 5/s key=a,b
wait 1s
";

/// Reads `stored.txt`, a world that was stored by an earlier build of this program.
fn stored() -> String {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stored.txt");
    fs::read_to_string(file).expect("the file").trim_end().to_owned()
}

fn layouts(name: &str) -> serde_json::Map<String, serde_json::Value> {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("src/world/store/{name}.json"));
    serde_json::from_str(&fs::read_to_string(file).expect("the file")).expect("layouts")
}

fn world_command(world: &World) -> String {
    format!("world {}", pack(&world.store()))
}

fn read(text: &str) -> World {
    let mut world = World::new();
    world.apply(&Command::parse(text).expect("a command")).expect("a stored world");
    world
}

fn refused(text: &str) -> Refusal {
    match run(text).stopped {
        Some(ScenarioError { line: 1, cause: LineError::Refused(refusal) }) => refusal,
        other => panic!("{other:?}"),
    }
}

// Why: a user who opens the last minutes of a run must see exactly what happened, including every fact and its cause.
#[test]
fn a_restored_world_continues_like_the_original() {
    for seed in 0..short_or_long(4, 12) {
        let mut storm = Storm::new(seed).unwrap_or_else(|why| panic!("{why}"));
        for steps in 1..4 {
            storm.inject_faults(steps * 1_500 + seed * 41).unwrap_or_else(|why| panic!("{why}"));
            let mut world = storm.world.clone();
            world.drain_facts();
            let mut again = read(&world_command(&world));
            assert_eq!(again.state_hash(), world.state_hash(), "seed {seed}");
            assert!(again.store() == world.store(), "seed {seed}: the whole state is restored");
            for _ in 0..1_000 {
                world.step();
                again.step();
            }
            assert_eq!(again.drain_facts(), world.drain_facts(), "seed {seed}");
            assert_eq!(again.state_hash(), world.state_hash(), "seed {seed}");
        }
    }
}

// Why: the page must be able to rewind, share and save a run that begins with a snapshot, like any other run.
#[test]
fn a_run_that_begins_with_a_stored_world_can_be_rewound_and_saved() {
    let before = run(SCENARIO);
    assert_eq!(before.stopped, None);
    let began = before.world.now;
    let mut player = Player::open(&format!("{}\n", world_command(&before.world))).expect("a run");
    player.lab.advance_to(began + 2 * SECOND, usize::MAX);
    player.execute_line("kill 1").expect("a command");
    player.lab.advance_to(began + 60 * SECOND, usize::MAX);
    let end = canon::format_state(player.lab.world());
    player.lab.seek(began + SECOND);
    assert!(player.lab.world().is_up(NodeId(1)));
    player.lab.seek(EPOCH);
    assert_eq!(player.lab.now(), began, "there is no history before the stored world");
    player.lab.seek(began + 60 * SECOND);
    assert_eq!(canon::format_state(player.lab.world()), end);
    let again = Player::open(&player.lab.scenario()).expect("the same run");
    assert_eq!(canon::format_state(again.lab.world()), end);
    assert_eq!(again.lab.all_facts(), player.lab.all_facts());
}

// Why: a file that was corrupted in transit must be rejected, and must never open as a different cluster.
#[test]
fn a_damaged_world_is_refused() {
    let whole = stored();
    for at in (7..whole.len()).step_by(97) {
        let other = if whole.as_bytes()[at] == b'A' { "B" } else { "A" };
        let damaged = format!("{}{other}{}", &whole[..at], &whole[at + 1..]);
        assert!(matches!(refused(&damaged), Refusal::World(_)), "at {at}");
        assert_eq!(refused(&whole[..at]), Refusal::World(LoadWorldError::Damaged), "cut at {at}");
    }
    assert_eq!(refused("world DATA"), Refusal::World(LoadWorldError::Damaged));
    assert_eq!(run(&format!("cluster brokers=1\n{whole}")).stopped, Some(LineError::Refused(Refusal::ClusterFirst).at_line(2)));
}

// Why: a stored world is positional. If a type changes and its layout is not kept, every world of the last release is misread.
#[test]
fn the_state_types_have_the_current_layout() {
    let types = trace::layouts::<StoredWorld>();
    let lines = Vec::from_iter(types.iter().map(|(name, layout)| format!("\"{name}\": {layout}")));
    let traced = Path::new(env!("CARGO_TARGET_TMPDIR")).join("current.json");
    fs::write(&traced, format!("{{\n{}\n}}\n", lines.join(",\n"))).expect("a file");
    assert!(
        types == layouts("current"),
        "a type of the state has changed. See \"Change stored data\" in CONTRIBUTING.md; the new layout is in {}",
        traced.display()
    );
}

// Why: an `outside` line has no version, so a request must keep its bytes whatever happens to its type. It may only gain variants.
#[test]
fn recorded_requests_keep_their_format() {
    let types = trace::layouts::<Request>();
    for (name, recorded) in layouts("requests") {
        match recorded["ENUM"].as_object() {
            Some(variants) => variants.iter().for_each(|(at, variant)| assert_eq!(types[&name]["ENUM"][at], *variant, "{name}")),
            None => assert_eq!(types[&name], recorded, "{name}"),
        }
    }
}

// Why: the user can only open it with another release.
#[test]
fn a_world_of_an_unknown_version_says_so() {
    assert_eq!(refused(&stored().replacen("world I", "world _", 1)), Refusal::World(LoadWorldError::Version));
}

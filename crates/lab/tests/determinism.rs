//! Tests that the same inputs give the same run: natively and in a browser, live and replayed, and after any seeking.
//!
//! Rewinding, shared URLs and reproducing a failure from its seed all depend on this.

use kafka_lab::judge::{Judgement, Recorder};
use kafka_lab::lab::player::{Player, REAL_TIME};
use kafka_lab::lab::storm::Storm;
use kafka_lab::lab::{Lab, golden};
use kafka_lab::language::command::Command;
use kafka_lab::scenario::script::Script;
use kafka_lab::sim::{EPOCH, MILLISECOND, Micros, SECOND};
use kafka_lab::world::{World, canon};
use std::collections::BTreeSet;

fn command(line: &str) -> Command {
    Command::parse_line(line).expect("a line that parses").expect("a command")
}

/// A hash of a world's whole state, private fields included.
fn hash(world: &World) -> u64 {
    canon::fnv1a(format!("{world:?}").as_bytes())
}

/// A lab that has run for 30 seconds, with traffic, a crash, a cut network link and a rebalance.
fn busy_lab() -> Lab {
    let mut lab = Lab::new();
    let lines = [
        (0, "cluster brokers=3 seed=11 broker.session.timeout.ms=3000 replica.lag.time.max.ms=3000"),
        (3_000, "topic orders partitions=4 replication=3 min.insync.replicas=2"),
        (4_000, "producer p1"),
        (4_000, "consumer c1 topics=orders group=g"),
        (4_500, "rate p1 orders 20/s key=a"),
        (8_000, "kill 2"),
        (8_000, "consumer c2 topics=orders group=g"),
        (12_000, "cut 1 3"),
        (16_000, "heal"),
        (17_000, "start 2"),
        (20_000, "pause 3"),
        (22_000, "resume 3"),
    ];
    for (at_ms, line) in lines {
        lab.seek(EPOCH + at_ms * MILLISECOND);
        lab.apply(&command(line)).expect("a valid command");
    }
    lab.seek(EPOCH + 30 * SECOND);
    lab
}

/// Replays the recording of `lab` from the beginning to `at`.
fn replayed(lab: &Lab, at: Micros) -> Lab {
    let mut fresh = Lab::new();
    for recorded in lab.commands().iter().filter(|r| r.when.at <= at) {
        fresh.seek(recorded.when.at);
        fresh.apply(&recorded.command).expect("a recorded command");
    }
    fresh.seek(at);
    fresh
}

// The page computes the same fingerprint in wasm. Shared links work only if the native and wasm fingerprints are equal.
#[test]
fn the_golden_run_is_the_same_everywhere() {
    let world = golden::golden_world().expect("the golden run must reach its end");
    assert!(world.step > 20_000, "the run must be long: {} steps", world.step);
    assert_eq!(canon::fingerprint(&world), golden::golden_fingerprint(), "two runs must be equal");
    assert_eq!(
        golden::golden_fingerprint(),
        golden::GOLDEN_FINGERPRINT,
        "the run has changed; if the rules or the canonical lines did, set GOLDEN to 0x{:016x}",
        golden::golden_fingerprint()
    );
}

#[test]
fn the_fingerprint_changes_with_a_step() {
    let mut lab = busy_lab();
    let before = canon::fingerprint(lab.world());
    assert!(lab.step());
    assert_ne!(before, canon::fingerprint(lab.world()));
}

// Seeking to an instant must give the same state regardless of where the playhead was before.
#[test]
fn seeking_anywhere_equals_a_replay() {
    let mut lab = busy_lab();
    let end = (lab.now(), hash(lab.world()), lab.all_facts().clone());
    let instants: Vec<Micros> = [25_000, 4_200, 9_000, 8_000, 19_999, 0, 16_000, 27_345, 12_001].map(|ms| EPOCH + ms * MILLISECOND).into();
    for at in instants {
        lab.seek(at);
        let fresh = replayed(&lab, at);
        assert_eq!(lab.now(), at);
        assert_eq!((lab.world().step, lab.applied_count()), (fresh.world().step, fresh.applied_count()), "at {at}");
        assert_eq!(hash(lab.world()), hash(fresh.world()), "the world at {at}");
        assert!(lab.all_facts().iter().take(lab.fact_count_at_playhead()).eq(fresh.all_facts()), "the facts up to {at}");
    }
    lab.seek(end.0);
    assert_eq!(hash(lab.world()), end.1, "the end is unchanged after seeking");
    assert_eq!(*lab.all_facts(), end.2, "no fact is repeated or lost");
}

// Stepping back must undo exactly one step or command.
#[test]
fn stepping_back_undoes_a_step_forward() {
    let mut lab = busy_lab();
    lab.seek(EPOCH + 12_010 * MILLISECOND);
    let mut seen = Vec::new();
    for _ in 0..300 {
        seen.push((lab.world().step, lab.applied_count(), hash(lab.world())));
        assert!(lab.step());
    }
    for (step, applied, expected) in seen.iter().rev() {
        lab.step_back();
        assert_eq!((lab.world().step, lab.applied_count()), (*step, *applied));
        if *step != seen[0].0 {
            assert_eq!(hash(lab.world()), *expected, "step {step}");
        }
    }
    lab.seek(EPOCH + 8 * SECOND);
    let (applied, step) = (lab.applied_count(), lab.world().step);
    lab.step_back();
    assert_eq!((lab.applied_count(), lab.world().step), (applied - 1, step), "a command counts as a step of its own");
    assert!(lab.step());
    assert_eq!((lab.applied_count(), lab.world().step), (applied, step));
}

// Applying a command after a rewind must discard the later part of the recording. A clone taken beforehand must keep the whole recording.
#[test]
fn acting_in_the_past_starts_a_new_run() {
    let mut lab = busy_lab();
    let mut old = lab.clone();
    let end = hash(lab.world());
    lab.seek(EPOCH + 10 * SECOND);
    assert!(lab.is_in_past());
    lab.apply(&command("kill 1")).expect("a command");
    assert!(!lab.is_in_past(), "a new run begins here");
    assert_eq!(lab.end_at(), lab.now());
    lab.seek(EPOCH + 25 * SECOND);
    assert_ne!(hash(lab.world()), end);
    assert_eq!(hash(lab.world()), hash(replayed(&lab, lab.now()).world()));

    old.seek(EPOCH + 10 * SECOND);
    old.seek(old.end_at());
    assert_eq!(hash(old.world()), end);
}

// A refused command must not change the lab. Otherwise a typo after a rewind would start a new run.
#[test]
fn a_refused_command_changes_nothing() {
    let mut lab = busy_lab();
    lab.seek(EPOCH + 10 * SECOND);
    let before = (hash(lab.world()), lab.commands().len(), lab.end_at());
    for line in ["kill 9", "start 1", "producer c1", "seek nobody orders-0 1", "cluster brokers=2", "begin nobody", "lose-dir 1 nowhere"] {
        lab.apply(&command(line)).expect_err("must be refused");
    }
    assert_eq!((hash(lab.world()), lab.commands().len(), lab.end_at()), before);
    assert!(lab.is_in_past());
}

#[test]
fn undo_removes_the_last_command() {
    let mut lab = busy_lab();
    let at = EPOCH + 22 * SECOND;
    assert_eq!(lab.undo(0).as_deref(), Some(&command("resume 3")));
    assert_eq!(lab.now(), at);
    assert_eq!(lab.commands().len(), 11);
    assert_eq!(hash(lab.world()), hash(replayed(&lab, at).world()));
    lab.seek(EPOCH + 30 * SECOND);
    assert_eq!(hash(lab.world()), hash(replayed(&lab, lab.now()).world()));
    assert_eq!(lab.undo(0).as_deref(), Some(&command("pause 3")));
    assert_eq!(lab.undo(10), None, "the commands to keep can't be undone");
}

// One click can fail a whole rack with several commands. Undoing only the last command used to leave the brokers dead.
#[test]
fn undo_reverts_all_commands_of_one_act() {
    let mut lab = busy_lab();
    let (at, first) = (lab.now(), lab.commands().len());
    for line in ["kill 1", "kill 2", "after 10s start 1", "after 10s start 2"] {
        lab.apply(&command(line)).unwrap_or_else(|refusal| panic!("{line}: {refusal:?}"));
    }
    lab.group_for_undo(first);
    lab.advance_to(at + 30 * SECOND, usize::MAX);
    assert!(lab.undo(0).is_some());
    assert_eq!((lab.now(), lab.commands().len()), (at, first));
    assert_eq!(lab.undo(0).as_deref(), Some(&command("resume 3")), "earlier commands are acts of their own");
}

// The search uses the state hash to detect states that it has already visited. Side-by-side runs are compared by that hash too.
#[test]
fn equal_clusters_have_the_same_hash_whenever_they_started() {
    const LATER: Micros = 100 * 24 * 3_600 * SECOND;
    for seed in 0..6 {
        let mut storm = Storm::new(seed).unwrap_or_else(|e| panic!("{e}"));
        storm.inject_faults(1_500).unwrap_or_else(|e| panic!("{e}"));
        let script = Script::parse(&storm.script).expect("the storm's script parses");
        let (mut early, mut late) = (World::new(), World::new());
        late.idle_to(EPOCH + LATER);
        let mut seen = BTreeSet::new();
        for step in &script.steps {
            let given = [&mut early, &mut late].map(|world| world.apply(&step.command).expect("the storm already applied this command"));
            while early.take_answer(given[0]).is_none() {
                assert!(early.step() && late.step());
            }
            assert_eq!(late.now, early.now + LATER);
            let hash = early.state_hash();
            assert_eq!(hash, late.state_hash(), "seed {seed}, after `{}`", step.command);
            seen.insert(hash);
        }
        assert!(seen.len() * 2 > script.steps.len(), "seed {seed}: {} states have only {} hashes", script.steps.len(), seen.len());
    }
}

// If observing changed the state hash, an observed run would differ from the same run unobserved.
#[test]
fn observing_changes_no_hash() {
    let mut world = busy_lab().world().clone();
    let before = world.state_hash();
    for line in ["describe brokers", "describe records", "describe topic orders", "describe group g", "wait 5s"] {
        world.apply(&command(line)).expect("a read-only command");
        assert_eq!(world.state_hash(), before, "after `{line}`");
    }
    Judgement::new(&Recorder::begin(&world), &world).report();
    canon::fingerprint(&world);
    world.drain_facts();
    assert_eq!(world.state_hash(), before);
    assert!(world.step());
    assert_ne!(world.state_hash(), before, "something has happened");
}

// Pausing, playing slowly and playing fast must show the same run.
#[test]
fn frame_length_does_not_change_the_run() {
    let mut slow = Player::open(include_str!("../../../tests/busy.txt")).expect("a scene with traffic");
    let mut fast = slow.clone();
    for _ in 0..600 {
        slow.advance_frame(16_667, REAL_TIME);
    }
    while fast.lab.now() < slow.lab.now() {
        let left = slow.lab.now() - fast.lab.now();
        fast.advance_frame(left.min(100_000), REAL_TIME);
    }
    assert_eq!(slow.lab.fact_count_at_playhead(), fast.lab.fact_count_at_playhead());
    assert_eq!(slow.lab.world().step, fast.lab.world().step);
}

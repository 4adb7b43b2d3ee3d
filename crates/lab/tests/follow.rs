//! Tests live mirroring of a run that another program is recording. The page mirrors the cluster of `kafka-playground serve` in this way.

use kafka_lab::lab::Lab;
use kafka_lab::lab::player::Player;
use kafka_lab::language::command::{Command, Outside};
use kafka_lab::scenario::script::Script;
use kafka_lab::sim::{EPOCH, MILLISECOND, Micros, SECOND};
use kafka_lab::world::World;

/// A recorded run with stock clients, in which the leader is cut off.
const RUN: &str = include_str!("../../../tests/clients/cut-off.txt");

/// The data that a server streams for a run: the initial scenario, followed by updates at a fixed interval of simulation steps.
struct ServerStream {
    initial: String,
    updates: Vec<String>,
    /// The server's world at the end of the run.
    world: World,
}

impl ServerStream {
    fn of(run: &str, steps: u64) -> ServerStream {
        let script = Script::parse(run).expect("a recording");
        let set_up: String = script.steps[..script.setup_len()].iter().map(|step| format!("{}\n", step.command)).collect();
        let mut world = Player::open(&set_up).expect("a cluster").lab.world().clone();
        let begin = format!("{set_up}{}\n", world.when());
        let (mut more, mut lines) = (Vec::new(), String::new());
        let rest = script.steps.iter().skip(script.setup_len()).map(|step| (step.when, Some(&step.command)));
        for (when, command) in rest.chain([(script.end, None)]) {
            let when = when.expect("an instant");
            while world.is_due_before(when) {
                world.step();
                if world.step.is_multiple_of(steps) {
                    more.push(format!("{lines}{}\n", world.when()));
                    lines.clear();
                }
            }
            world.idle_to(when.at);
            if let Some(command) = command {
                lines += &format!("{} {}\n", world.when(), world.for_recording(command));
                world.apply(command).expect("a command that was accepted");
            }
        }
        more.push(format!("{lines}{}\n", world.when()));
        ServerStream { initial: begin, updates: more, world }
    }
}

fn follow(stream: &ServerStream) -> Player {
    Player::from_remote_run(&stream.initial).expect("a scenario")
}

fn assert_same_run(lab: &Lab, recorded: &Lab) {
    assert!(lab.all_facts() == recorded.all_facts(), "{} facts, not {}", lab.all_facts().len(), recorded.all_facts().len());
    assert_eq!(lab.world_at_end().state_hash(), recorded.world_at_end().state_hash());
    assert_eq!(lab.scenario(), recorded.scenario());
}

#[test]
fn a_followed_run_equals_the_recording_wherever_the_playhead_is() {
    // Why: the page shows a user's real application, so it must show exactly the recorded run, even while the user has rewound.
    let recorded = Player::open(RUN).expect("a recording").lab;
    let stream = ServerStream::of(RUN, 40);
    assert!(stream.updates.len() > 10, "{} pieces", stream.updates.len());
    let moves: [fn(&mut Player, usize); 4] = [
        |_, _| {},
        |player, _| player.playing = false,
        |player, piece| player.lab.seek(EPOCH + piece as Micros * 97 * MILLISECOND),
        |player, _| {
            player.lab.step_back();
            player.advance_frame(20 * MILLISECOND, 1_000_000);
        },
    ];
    for go in moves {
        let mut player = follow(&stream);
        for (piece, lines) in stream.updates.iter().enumerate() {
            player.lab.on_remote_lines(lines);
            // Some updates take more than one frame to process.
            player.catch_up(30);
            go(&mut player, piece);
        }
        player.catch_up(usize::MAX);
        assert_same_run(&player.lab, &recorded);
        let at = player.lab.now();
        player.lab.seek(EPOCH + 3 * SECOND);
        player.lab.seek(at);
        assert_same_run(&player.lab, &recorded);
    }
}

#[test]
fn the_playhead_stays_at_the_end_or_in_the_past() {
    // Why: in live mode the playhead stays at the end of the run. If the user pauses at an earlier time, new updates must not move the
    // playhead.
    let stream = ServerStream::of(RUN, 40);
    let mut player = follow(&stream);
    let (first, rest) = stream.updates.split_at(stream.updates.len() / 2);
    let catch_up = |player: &mut Player, more: &[String]| {
        for lines in more {
            player.lab.on_remote_lines(lines);
            player.catch_up(usize::MAX);
        }
    };
    catch_up(&mut player, first);
    assert!(player.is_live());
    assert_eq!(player.lab.now(), player.lab.end_at());
    player.playing = false;
    let (at, facts) = (player.lab.now(), player.lab.fact_count_at_playhead());
    catch_up(&mut player, rest);
    assert_eq!((player.lab.now(), player.lab.fact_count_at_playhead()), (at, facts));
    assert!(player.lab.is_in_past() && player.lab.all_facts().len() > facts, "later updates are still recorded");
    // Playback from here stops at the latest instant that the server has reached.
    player.playing = true;
    for _ in 0..200 {
        player.advance_frame(SECOND / 10, 10_000_000);
    }
    assert!(player.is_live());
    assert_eq!(player.lab.now(), stream.world.now);
    assert!(!player.lab.step(), "the lab must not step past the server");
    assert_eq!(player.lab.world().state_hash(), stream.world.state_hash());
}

#[test]
fn a_state_hash_mismatch_is_detected() {
    // Why: the page must report any difference between its own state and the server's cluster.
    let stream = ServerStream::of(RUN, 40);
    let (end, hash) = (stream.world.when(), stream.world.state_hash());
    for (line, differs) in [(format!("{end} {hash:016x}"), false), (format!("{end} {:016x}", hash ^ 1), true), ("nonsense".into(), true)] {
        let mut player = follow(&stream);
        stream.updates.iter().for_each(|lines| player.lab.on_remote_lines(lines));
        player.lab.on_remote_state_hash(&line);
        player.catch_up(usize::MAX);
        assert_eq!(player.lab.diverged_at().is_some(), differs, "{line}");
    }
}

#[test]
fn a_long_run_forgets_its_beginning() {
    // Why: a page that mirrors a busy cluster for days must discard old client requests and still stay in sync.
    let (run, _) = RUN.trim_end().rsplit_once('\n').expect("the last line says where it ends");
    let (cluster, run) = run.split_at(run.find("\ntopic").expect("a topic"));
    let stream = ServerStream::of(&format!("{cluster}\npromise stored-once{run}\n@120\n"), 40);
    let mut player = follow(&stream);
    let (first, rest) = stream.updates.split_at(stream.updates.len() * 3 / 4);
    let hear = |player: &mut Player, more: &[String]| {
        more.iter().for_each(|lines| player.lab.on_remote_lines(lines));
        player.catch_up(usize::MAX);
    };
    hear(&mut player, first);
    let (known, now) = (player.lab.commands().len(), player.lab.world().when());
    player.lab.on_remote_history_dropped(&now.to_string());
    assert!(player.lab.commands().len() < known / 2, "{} of {known} commands are left", player.lab.commands().len());
    hear(&mut player, rest);
    let end = stream.world.state_hash();
    assert_eq!(player.lab.world().state_hash(), end);
    player.lab.seek(EPOCH);
    assert!(player.lab.now() > EPOCH, "the beginning is gone");
    player.lab.seek(player.lab.end_at());
    assert_eq!(player.lab.world().state_hash(), end);
    assert_eq!(Player::open(&player.lab.scenario()).expect("a scenario").lab.world().state_hash(), end);
    assert!(player.lab.scenario().contains("promise stored-once"), "the promises stay");
}

#[test]
fn acting_forks_the_run_and_disconnects_stock_clients() {
    // Why: a real application can't be rewound. The forked simulation continues without it, and the live run is unaffected.
    let stream = ServerStream::of(RUN, 40);
    let mut player = follow(&stream);
    stream.updates.iter().for_each(|lines| player.lab.on_remote_lines(lines));
    player.catch_up(usize::MAX);
    let live = player.lab.clone();
    player.lab.seek(EPOCH + 5 * SECOND);
    let (at, open) = (player.lab.now(), player.lab.world().connections());
    assert!(!open.is_empty());
    player.lab.apply(&Command::parse("kill 1").expect("a command")).expect("a broker that runs");
    assert!(!player.lab.is_remote() && !player.lab.is_in_past());
    assert!(player.lab.world().connections().is_empty());
    let given = |command: &&Command| matches!(command, Command::Outside(Outside::Close { .. }));
    let since = player.lab.commands().iter().filter(|recorded| recorded.when.at == at).map(|recorded| &*recorded.command);
    assert_eq!(since.filter(given).count(), open.len());
    // The fork replays from its scenario like any other run.
    player.lab.seek(at + 20 * SECOND);
    let again = Player::open(&player.lab.scenario()).expect("a scenario").lab;
    assert_same_run(&player.lab, &again);
    assert_same_run(&live, &Player::open(RUN).expect("a recording").lab);
}

//! Tests that a printed, saved or shared run reopens to the same world, regardless of when the user applied its commands.

use kafka_lab::cluster::apply::CommandId;
use kafka_lab::lab::player::{DEFAULT_SCENARIO, Player, REAL_TIME};
use kafka_lab::lab::storm::Storm;
use kafka_lab::lab::{Lab, export, link, runner};
use kafka_lab::language::command::{Command, When};
use kafka_lab::scenario::error::LineError;
use kafka_lab::scenario::error::ScenarioError;
use kafka_lab::sim::rng::Rng;
use kafka_lab::sim::{EPOCH, Micros, NodeId, SECOND};
use kafka_lab::world::World;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Formats the whole state of a world, including private fields. Leaves out command results, which a caller may already have taken.
fn state(mut world: World) -> String {
    for id in 1..=1_000 {
        world.take_answer(CommandId(id));
    }
    format!("{world:?}")
}

/// Returns the text around the first difference between two states, or `None` if they are equal.
fn difference(one: &str, other: &str) -> Option<String> {
    let at = one.bytes().zip(other.bytes()).position(|(a, b)| a != b).or((one.len() != other.len()).then_some(0))?;
    let near = |text: &str| String::from_utf8_lossy(&text.as_bytes()[at.saturating_sub(300)..(at + 100).min(text.len())]).into_owned();
    Some(format!("{}\n  and\n{}", near(one), near(other)))
}

fn open(text: &str) -> Lab {
    Player::open(text).unwrap_or_else(|error| panic!("{error}\n{text}")).lab
}

/// Generates a run with awkward command timing: some commands are applied while others are pending, some between two steps of the same
/// instant, and some after rewinding.
fn random_run(seed: u64) -> Lab {
    let mut storm = Storm::new(seed).expect("a set-up");
    let mut lab = open(&storm.script);
    let mut rng = Rng::stream(seed, "run");
    for _ in 0..30 {
        match rng.below(10) {
            0..=3 => _ = lab.advance_to(lab.now() + rng.below(2_000_000) as Micros, usize::MAX),
            4..=6 => (0..rng.below(40)).for_each(|_| _ = lab.step()),
            7 => lab.seek(lab.now() - rng.below(3_000_000) as Micros),
            8 => lab.step_back(),
            _ => _ = lab.undo(lab.setup_len()),
        }
        for _ in 0..rng.below(3) {
            let line = if rng.ratio(1, 4) { "produce all t value=x count=3".to_owned() } else { storm.random_command() };
            let _ = lab.apply(&Command::parse(&line).expect("a command"));
        }
    }
    lab
}

// Shared URLs, saved files and autosave all rely on reopening a run from its text.
#[test]
fn any_run_opens_from_its_text_to_the_same_world() {
    let mut within_an_instant = 0;
    for seed in 0..12 {
        let mut lab = random_run(seed);
        let text = lab.scenario();
        let again = open(&text);
        assert_eq!(again.scenario(), text, "seed {seed}");
        assert_eq!(difference(&state(again.world().clone()), &state(lab.world_at_end())), None, "seed {seed}:\n{text}");
        assert_eq!(again.commands(), lab.commands(), "seed {seed}");
        within_an_instant += text.lines().filter(|line| line.starts_with('@') && line.contains('+')).count();
        // Rewinding does not change the run's scenario.
        lab.seek(EPOCH + SECOND);
        assert_eq!(lab.scenario(), text, "seed {seed}");
        // The command line's runner reaches the same point.
        let outcome = runner::run(&text);
        assert_eq!((outcome.stopped, outcome.world.when()), (None, again.world().when()), "seed {seed}");
    }
    assert!(within_an_instant > 2, "only {within_an_instant} commands came between the steps of an instant");
}

// A command applied after rewinding into the setup must keep the earlier setup commands and discard the later ones.
#[test]
fn a_branch_in_the_set_up_keeps_its_beginning() {
    let mut lab = open(DEFAULT_SCENARIO);
    lab.seek(EPOCH + 5 * SECOND);
    lab.apply(&Command::parse("kill 1").expect("a command")).expect("it runs");
    let text = lab.scenario();
    assert!(text.contains("\nwait 8s\n@5 kill 1\n@5"), "{text}");
    let again = open(&text);
    assert_eq!((again.setup_len(), again.scenario()), (7, text));
    assert_eq!(difference(&state(again.world().clone()), &state(lab.world().clone())), None);
}

/// Generates a run of `acts` clicks on the page: mostly Send, sometimes a broker's power button or a network cut.
fn run_of_clicks(acts: u64) -> Lab {
    let mut player = Player::open(DEFAULT_SCENARIO).expect("the opening scene");
    let mut rng = Rng::stream(7, "clicks");
    for number in 1..=acts {
        (0..10 + rng.below(180)).for_each(|_| _ = player.advance_frame(16_667, REAL_TIME));
        let lab = &mut player.lab;
        let broker = 1 + rng.below(3);
        let is_up = lab.world().is_up(NodeId(broker as i32));
        let line = match rng.below(10) {
            0 | 1 if is_up => format!("kill {broker}"),
            0..=3 if !is_up => format!("start {broker}"),
            2 => format!("cut {broker} {}", broker % 3 + 1),
            3 => "heal".to_owned(),
            _ => format!("send p1 orders key={} value={number}", ["apple", "lemon", "lime", "banana", "plum"][rng.below(5) as usize]),
        };
        lab.apply(&Command::parse(&line).expect("a command")).expect("a valid command");
    }
    player.lab
}

// A shared URL must fit into a chat message.
#[test]
fn links_are_short() {
    for (acts, most) in [(0, 120), (20, 380), (100, 1_160)] {
        let lab = run_of_clicks(acts);
        let link = link::encode_link(&lab, "", "");
        println!("{acts} acts: {} characters, {} of text", link.len(), lab.scenario().len());
        assert!(link.len() <= most, "{acts} acts: {} characters", link.len());
    }
}

// The recipient of a shared URL must see the same step of the run as the sender.
#[test]
fn a_link_opens_where_its_playhead_was() {
    let mut lab = random_run(3);
    for back in [0, 1, 2, 15] {
        (0..back).for_each(|_| lab.step_back());
        let link = link::encode_link(&lab, "Lecture 3", "broker-1");
        let opened = link::open(&link).unwrap_or_else(|error| panic!("{back} back: {error}"));
        let again = opened.player.lab;
        assert_eq!(difference(&state(again.world().clone()), &state(lab.world().clone())), None, "{back} back");
        assert_eq!((again.playhead_position(), again.applied_count()), (lab.playhead_position(), lab.applied_count()));
        assert!(opened.mismatch.is_none() && link::encode_link(&again, &opened.title, &opened.view) == link, "{back} back");
    }
}

// Shared URLs are kept in lessons, tickets and chats, so every old URL must keep opening the same scenario.
#[test]
fn every_link_ever_made_opens() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/links");
    let mut files = 0;
    for entry in std::fs::read_dir(folder).expect("the folder of links") {
        let path = entry.expect("an entry").path();
        let text = std::fs::read_to_string(&path).expect("a text");
        let [link, playhead, scenario] = Vec::from_iter(text.splitn(3, '\n'))[..] else { panic!("{}: three parts", path.display()) };
        let link = link.trim_start_matches('#');
        assert_eq!(link::decode(link).map(|link| link.scenario).as_deref(), Ok(scenario), "{}", path.display());
        let opened = link::open(link).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        assert_eq!(When { at: opened.player.lab.now(), steps: None }.to_string(), playhead, "{}", path.display());
        files += 1;
    }
    assert!(files >= 4);
}

// Chat and mail programs sometimes truncate a URL or append characters to it.
#[test]
fn a_broken_link_reports_the_position_of_the_damage() {
    let link = link::encode_link(&run_of_clicks(20), "", "");
    let error = |link: &str| link::open(link).expect_err("it is broken").to_string();
    assert_eq!(error("7.5.abc"), "It has version \"7\", but this page reads version \"1\".");
    assert_eq!(link::decode(&format!("{link}).")), link::decode(&link));
    assert_eq!(error(&format!("{}!{}", &link[..50], &link[51..])), "It is damaged at character 51.");
    assert_eq!(error(&link[..8]), "It is cut off at character 8, in the setup.");
    let cut = error(&link[..link.len() - 30]);
    assert!(cut.starts_with(&format!("It is cut off at character {}, in command 1", link.len() - 30)), "{cut}");
    assert_eq!(error("1.x.abc"), "It is damaged at character 3.");
    assert_eq!(error("1.5~*.abc"), "It is damaged at character 5.");
    let changed = Vec::from_iter(link.rsplitn(2, '.'));
    let changed = format!("{}.AAAA{}", changed[1], &changed[0][4..]);
    assert_eq!(error(&changed), "It was changed after it was created.");
}

// Repeated lines compress well, so a short URL can request a lot of work. Opening such a URL may fail, but must not block the page or
// exhaust memory.
#[test]
fn a_link_cannot_ask_for_endless_work() {
    let set_up = "cluster brokers=1\ntopic t partitions=1\nproducer p1\n";
    for line in ["@9 wait 9999h\n", "@9 send p1 t count=10000\n"] {
        let outcome = runner::run_with_budget(100_000, &format!("{set_up}{}@9999\n", line.repeat(2_000)));
        assert!(matches!(outcome.stopped, Some(ScenarioError { cause: LineError::NoAnswer { .. }, .. })), "{line}");
        assert!(outcome.world.step < 100_000 && outcome.world.fact_count < 100_000, "{line}");
    }
}

// Perfetto silently drops events that don't follow the Trace Event Format.
#[test]
fn a_trace_follows_the_format() {
    let mut lab = run_of_clicks(5);
    lab.seek(lab.now() + SECOND);
    let trace: Value = serde_json::from_str(&export::chrome_trace(&lab)).expect("JSON");
    let events = trace["traceEvents"].as_array().expect("a list of events");
    let named = |event: &&Value| event["ph"] == "M";
    let threads: BTreeSet<u64> = events.iter().filter(named).filter_map(|event| event["tid"].as_u64()).collect();
    let names: Vec<&str> = events.iter().filter(named).filter_map(|event| event["args"]["name"].as_str()).collect();
    assert!(["broker-1", "controller-3001", "p1", "c1"].iter().all(|name| names.contains(name)), "{names:?}");
    let (mut slices, mut sent, mut arrived) = (BTreeSet::new(), BTreeMap::new(), 0);
    for event in events {
        assert!(event["name"].is_string() && event["pid"].is_u64() && event["tid"].is_u64(), "{event}");
        let [ts, id] = ["ts", "id"].map(|name| event[name].as_u64());
        let place = (event["tid"].as_u64(), ts);
        assert!(event["ph"] == "M" || ts.is_some() && event["cat"].is_string(), "{event}");
        match event["ph"].as_str() {
            Some("M") => assert_eq!(event["name"], "thread_name"),
            Some("i") => assert!(event["s"] == "g" || event["s"] == "t" && threads.contains(&place.0.expect("a thread"))),
            // Slices of a thread may nest but not overlap, so all slices have the minimum duration.
            Some("X") => _ = (assert_eq!(event["dur"], 1), slices.insert(place)),
            // A flow event (an arrow) binds to its enclosing slice.
            Some("s") => assert!(slices.contains(&place) && sent.insert(id.expect("an id"), ts).is_none(), "{event}"),
            Some("f") => {
                assert!(slices.contains(&place) && event["bp"] == "e" && sent[&id.expect("an id")] < ts, "{event}");
                arrived += 1;
            }
            _ => panic!("{event}"),
        }
    }
    assert!(arrived > 1_000 && sent.len() - arrived < 100, "{arrived} of {} messages arrived", sent.len());
    let facts: Vec<Value> = lab.all_facts().iter().map(|entry| export::json_line(lab.world(), entry).parse().expect("JSON")).collect();
    assert!(facts.iter().all(|fact| fact["time"].is_u64() && ["node", "fact", "text"].iter().all(|name| fact[*name].is_string())));
}

// Some chat and mail programs escape the `~` in a URL.
#[test]
fn an_escaped_link_opens() {
    let link = link::encode_link(&run_of_clicks(2), "", "broker-1");
    assert_eq!(link::decode(&link.replace('~', "%7E")), link::decode(&link));
}

// Share once said "Copied the link" for a tab that had been idle for an hour, and the link was refused.
#[test]
fn no_link_is_made_that_cannot_be_opened() {
    let open = |lines: &str| Player::open(&format!("cluster brokers=1\ntopic t replicas=1\nproducer p\n{lines}")).expect("a run").lab;
    assert_eq!(link::checked_link(&open("wait 1s"), "", ""), Ok(link::encode_link(&open("wait 1s"), "", "")));
    let large = format!("send p t value={}\n", "x".repeat(600_000)).repeat(2);
    assert_eq!(link::checked_link(&open(&large), "", ""), Err(link::LinkError::TooLong));
    // Each record counts as many steps.
    assert_eq!(link::checked_link(&open(&"send p t count=7000\n".repeat(3)), "", ""), Err(link::LinkError::TooManySteps));
}

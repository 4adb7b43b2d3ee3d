//! Runs recorded scenarios and checks that the simulator gives the same output as real Kafka clusters. Set `SCENARIO_DIR` to read the
//! scenarios from another folder.

use crate::long::short_or_long;
use kafka_lab::cluster::apply::{CommandId, Refusal};
use kafka_lab::invariants::Checker;
use kafka_lab::lab::runner::{self, Runner, ScenarioTarget};
use kafka_lab::language::command::Command;
use kafka_lab::scenario::error::ScenarioError;
use kafka_lab::scenario::script::{Script, answer_matches};
use kafka_lab::sim::Micros;
use kafka_lab::world::World;
use std::path::PathBuf;

/// Returns the paths of the scenarios whose expected output was recorded on real clusters.
fn recorded() -> Vec<PathBuf> {
    let folders = match std::env::var_os("SCENARIO_DIR") {
        Some(folder) => vec![PathBuf::from(folder)],
        None => {
            ["../../tests/kafka/scenarios", "../../tests/kafka/ours"].map(|f| PathBuf::from(env!("CARGO_MANIFEST_DIR")).join(f)).to_vec()
        }
    };
    let mut files = Vec::new();
    for folder in folders {
        files.extend(std::fs::read_dir(folder).expect("a folder of scenarios").map(|e| e.expect("an entry").path()));
    }
    files.retain(|f| f.extension().is_some_and(|e| e == "txt"));
    files.sort();
    assert!(!files.is_empty(), "no recorded scenarios");
    files
}

/// A world whose invariants are checked after every step.
struct CheckedWorld {
    world: World,
    checker: Checker,
    broken: Option<String>,
}

impl ScenarioTarget for CheckedWorld {
    fn world(&self) -> &World {
        &self.world
    }

    fn apply(&mut self, command: &Command) -> Result<CommandId, Refusal> {
        self.world.apply(command)
    }

    fn take_answer(&mut self, id: CommandId) -> Option<Vec<String>> {
        self.world.take_answer(id)
    }

    fn step(&mut self) -> bool {
        let goes_on = self.world.step();
        let facts = self.world.drain_facts();
        self.broken = self.broken.take().or_else(|| self.checker.check(&self.world, &facts).err().map(|why| why.to_string()));
        goes_on
    }

    fn idle_to(&mut self, at: Micros) {
        self.world.idle_to(at);
    }
}

/// Runs a scenario and returns a description of the first output mismatch or violated invariant. Returns `None` if the scenario passes.
fn first_mismatch(text: &str) -> Option<String> {
    let script = match Script::parse(text) {
        Ok(script) => script,
        Err(ScenarioError { line, cause: why }) => return Some(format!("line {line}: {why}")),
    };
    let checked = CheckedWorld { world: World::new(), checker: Checker::new(), broken: None };
    let mut runner = Runner::new(checked, runner::DEFAULT_STEP_BUDGET);
    let stopped = runner.run(&script).err();
    for (step, answer) in script.steps.iter().zip(&runner.answers) {
        let expected = step.expected.clone().unwrap_or_default();
        if !answer_matches(&expected, answer) {
            let show = |lines: &[String]| lines.iter().map(|l| format!("    {l}\n")).collect::<String>();
            return Some(format!("line {}: {}\n  expected\n{}  found\n{}", step.line_no, step.command, show(&expected), show(answer)));
        }
    }
    // With the truncation rules of earlier Kafka versions, logs are expected to diverge, so violations are ignored.
    let broken = runner.target.broken.filter(|_| !text.contains(" truncate="));
    stopped.map(|error| format!("{error}")).or(broken)
}

#[test]
fn recorded_scenarios_hold() {
    let files = recorded();
    let (mut held, mut wrong) = (0, Vec::new());
    for file in &files {
        let name = file.file_stem().expect("a name").to_string_lossy().into_owned();
        if std::env::var("ONLY").is_ok_and(|only| !name.contains(&only)) {
            continue;
        }
        let text = std::fs::read_to_string(file).expect("a scenario");
        match first_mismatch(&text) {
            None => held += 1,
            Some(why) => wrong.push(format!("{name}: {why}")),
        }
    }
    println!("{held} of {} scenarios hold", files.len());
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Runs the hand-written scenarios. The lesson covers the page's main use case. Each "trap" covers a behaviour that simple simulators get
/// wrong.
#[test]
fn own_scenarios_hold() {
    for folder in ["../../tests/lessons", "../../tests/kafka/traps"] {
        let folder = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join(folder);
        let files: Vec<PathBuf> = std::fs::read_dir(folder).expect("a folder of scenarios").map(|e| e.expect("an entry").path()).collect();
        assert!(!files.is_empty());
        for file in files {
            let text = std::fs::read_to_string(&file).expect("a scenario");
            assert!(text.starts_with("# "), "{} must begin with a comment that says why it exists", file.display());
            assert_eq!(first_mismatch(&text), None, "{}", file.display());
        }
    }
}

/// A real cluster gives the same output whichever of its three controllers is active, so the simulated output must match for every seed.
#[test]
fn quorum_scenarios_hold_whichever_controller_is_active() {
    for file in recorded() {
        let text = std::fs::read_to_string(&file).expect("a scenario");
        assert!(text.starts_with("# "), "{} must begin with a comment that says why it exists", file.display());
        if !text.contains(" controllers=3 ") {
            continue;
        }
        for seed in 1..=short_or_long(3, 8) {
            let seeded = text.replacen("\ncluster ", &format!("\ncluster seed={seed} "), 1);
            assert_eq!(first_mismatch(&seeded), None, "{} with seed {seed}", file.display());
        }
    }
}

//! Tests that the simulation can reproduce every race outcome recorded on real clusters. In a race, faults follow each other so quickly
//! that the outcome varies from run to run.

use kafka_lab::lab::runner;
use kafka_lab::sim::rng::Rng;
use std::path::PathBuf;

/// The maximum number of seeds tried to reproduce all outcomes of one race. One outcome of `race-2` occurs with fewer than 1 in 100.
const MAX_RUNS: u64 = 1000;
/// The possible pauses between commands, in milliseconds. On a real cluster, running a command takes time.
const PAUSES_MS: &[u64] = &[2, 5, 10, 20, 40, 80, 150];

/// Returns the scenario with `uneven=on` and a random pause after each send and each fault.
fn uneven(scenario: &str, seed: u64) -> String {
    let mut rng = Rng::stream(seed, "races");
    let mut text = String::new();
    for line in scenario.replacen("cluster ", &format!("cluster seed={seed} uneven=on "), 1).lines() {
        text += line;
        text.push('\n');
        if ["send", "kill", "stop", "start", "pause", "resume", "cut", "heal"].contains(&line.split(' ').next().unwrap_or_default()) {
            text += &format!("wait {}ms\n", PAUSES_MS[rng.below(PAUSES_MS.len() as u64) as usize]);
        }
    }
    text
}

/// Returns the output of the last `describe topic` and all later commands: the leaders, the ISRs and the contents of every log.
fn final_state(text: &str) -> &str {
    text[text.rfind("describe topic").expect("a description at the end")..].trim()
}

/// Why: if the simulator cannot produce an outcome that real clusters have, users will wrongly conclude that it is impossible.
#[test]
fn races_can_end_as_on_real_clusters() {
    let folder = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../tests/kafka/races");
    for entry in std::fs::read_dir(folder).expect("a folder of races") {
        let file = entry.expect("an entry").path();
        let text = std::fs::read_to_string(&file).expect("a race");
        let (scenario, outcomes) = text.split_once("\n==== ").expect("a scenario and its outcomes");
        let mut missing: Vec<&str> = outcomes.split("\n==== ").map(final_state).collect();
        for seed in 0..MAX_RUNS {
            if missing.is_empty() {
                break;
            }
            let outcome = runner::run(&uneven(scenario, seed));
            let printed = outcome.script.expect("a scenario").print(&outcome.answers);
            missing.retain(|wanted| *wanted != final_state(&printed));
        }
        assert!(missing.is_empty(), "{}: not in {MAX_RUNS} runs:\n{}", file.display(), missing.join("\n\n"));
    }
}

//! Faults in quick succession end differently from run to run, on real clusters as here. What was seen there must be possible here.

use kafka_lab::lab::runner;
use kafka_lab::sim::rng::Rng;
use std::path::PathBuf;

/// How many runs an outcome may need.
const RUNS: u64 = 200;
/// The pauses before a command, in milliseconds: giving one takes time on a real cluster.
const PAUSES: &[u64] = &[2, 5, 10, 20, 40, 80, 150];

/// The scenario with uneven pauses.
fn uneven(scenario: &str, seed: u64) -> String {
    let mut rng = Rng::stream(seed, "races");
    let mut text = String::new();
    for line in scenario.replacen("cluster ", &format!("cluster seed={seed} uneven=on "), 1).lines() {
        text += line;
        text.push('\n');
        if ["send", "kill", "stop", "start", "pause", "resume", "cut", "heal"].contains(&line.split(' ').next().unwrap_or_default()) {
            text += &format!("wait {}ms\n", PAUSES[rng.below(PAUSES.len() as u64) as usize]);
        }
    }
    text
}

/// Who leads, who is in sync, and what every log holds.
fn end(text: &str) -> &str {
    text[text.rfind("describe topic").expect("a description at the end")..].trim()
}

/// Why: an explorer of failures that never shows what really happened teaches that it can't happen.
#[test]
fn races_can_end_as_on_real_clusters() {
    let folder = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../tests/kafka/races");
    for entry in std::fs::read_dir(folder).expect("a folder of races") {
        let file = entry.expect("an entry").path();
        let text = std::fs::read_to_string(&file).expect("a race");
        let (scenario, outcomes) = text.split_once("\n==== ").expect("a scenario and its outcomes");
        let mut missing: Vec<&str> = outcomes.split("\n==== ").map(end).collect();
        for seed in 0..RUNS {
            if missing.is_empty() {
                break;
            }
            let outcome = runner::run(&uneven(scenario, seed));
            let printed = outcome.script.expect("a scenario").print(&outcome.answers);
            missing.retain(|wanted| *wanted != end(&printed));
        }
        assert!(missing.is_empty(), "{}: not in {RUNS} runs:\n{}", file.display(), missing.join("\n\n"));
    }
}

//! `cargo xtask mutants`: mutation testing for the search. Removes one replication rule at a time from a copy of the sources, and checks
//! that the search finds the resulting data loss.
//!
//! `tests/mutants` has a patch for each rule, and a scenario of the same name in which the rule matters.

use crate::build;
use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Tests the named rules, or all rules. The search must find a loss when a rule is removed, and no loss in the unmodified sources.
pub fn run(given: &[String]) -> Result<(), String> {
    let rules = rules()?;
    if let Some(unknown) = given.iter().find(|name| !rules.contains(name)) {
        return Err(format!("found {unknown:?}, expected one of {}", rules.join(", ")));
    }
    let chosen = || rules.iter().filter(|rule| given.is_empty() || given.contains(rule));
    let mut wrong = Vec::new();
    let copy = SourceCopy::new()?;
    copy.compile()?;
    for rule in chosen() {
        if let (Some(fault), _) = copy.search(rule)? {
            wrong.push(format!("{rule}: {fault} loses a record although no rule is missing"));
        }
    }
    for rule in chosen() {
        let copy = SourceCopy::new()?;
        copy.remove_rule(rule)?;
        copy.compile()?;
        let (fault, tried) = copy.search(rule)?;
        println!("{rule:>16}  {}, in {tried} runs", fault.as_deref().unwrap_or("NO LOSS FOUND"));
        if fault.is_none() {
            wrong.push(format!("{rule}: no loss found without it"));
        }
    }
    if wrong.is_empty() { Ok(()) } else { Err(wrong.join("; ")) }
}

fn folder() -> PathBuf {
    build::root().join("tests/mutants")
}

fn rules() -> Result<Vec<String>, String> {
    let files = fs::read_dir(folder()).map_err(|e| format!("{}: {e}", folder().display()))?;
    let names = files.flatten().map(|file| file.file_name().to_string_lossy().into_owned());
    let mut rules: Vec<String> = names.filter_map(|name| Some(name.strip_suffix(".patch")?.to_owned())).collect();
    rules.sort();
    Ok(rules)
}

/// A copy of the sources with its own target directory.
struct SourceCopy(PathBuf);

impl SourceCopy {
    /// Copies the current, unmodified sources.
    fn new() -> Result<SourceCopy, String> {
        let (root, to) = (build::root(), build::root().join("target/mutants"));
        let mut git = Command::new("git");
        git.args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"]).current_dir(&root);
        let listed = git.output().map_err(|e| format!("git: {e}"))?;
        for file in String::from_utf8_lossy(&listed.stdout).split_terminator('\0').filter(|file| root.join(file).is_file()) {
            copy_if_changed(&root.join(file), &to.join(file))?;
        }
        Ok(SourceCopy(to))
    }

    /// Applies the patch that removes a rule.
    fn remove_rule(&self, rule: &str) -> Result<(), String> {
        let mut git = Command::new("git");
        // Without this variable, Git would apply the patch relative to the enclosing repository instead of the copy.
        git.env("GIT_CEILING_DIRECTORIES", build::root().join("target"));
        self.run_quietly(&format!("tests/mutants/{rule}.patch"), git.arg("apply").arg(folder().join(format!("{rule}.patch"))))
    }

    fn compile(&self) -> Result<(), String> {
        let mut cargo = build::cargo();
        cargo
            .args(["build", "--quiet", "--profile", build::TEST_PROFILE, "--package", "kafka-playground-cli"])
            .env("CARGO_TARGET_DIR", self.0.join("target"));
        self.run_quietly("compiling the copy", &mut cargo)
    }

    /// Runs a command in the copy. Its output is shown only on failure, because removing a rule causes unused-code warnings.
    fn run_quietly(&self, what: &str, command: &mut Command) -> Result<(), String> {
        let done = command.current_dir(&self.0).output().map_err(|e| format!("{what}: {e}"))?;
        if done.status.success() { Ok(()) } else { Err(format!("{what}: {}", String::from_utf8_lossy(&done.stderr))) }
    }

    /// Searches a rule's scenario with one fault per run. Returns the fault that loses a record, if any, and the number of runs.
    fn search(&self, rule: &str) -> Result<(Option<String>, u64), String> {
        let mut search = Command::new(self.0.join("target/debug/kafka-playground"));
        search.arg("search").arg(folder().join(format!("{rule}.txt"))).args(["--nodes", "brokers,controllers", "--faults", "1", "--json"]);
        // The scenarios have a minimum ISR of 1, so a fault that destroys data would lose records even with every rule in place.
        search.args(["--kinds", "stop,pause,cut,isolate,kill"]);
        // Only `p` uses acks=all. The other producers set up the scenario, and would lose records even with every rule in place.
        search.args(["--meanwhile", "send p t value=a", "--meanwhile", "after 10ms send p t value=b"]);
        let said = search.output().map_err(|e| format!("playground: {e}"))?;
        let report: Value = serde_json::from_slice(&said.stdout)
            .map_err(|_| format!("{rule}: the search printed no valid report: {}", String::from_utf8_lossy(&said.stderr)))?;
        let levels = report["levels"].as_array().into_iter().flatten();
        let tried = levels.map(|level| &level["tally"]["run"]).chain([&report["random"]["run"]]).filter_map(Value::as_u64).sum();
        Ok((report["found"]["steps"][0]["line"].as_str().map(str::to_owned), tried))
    }
}

/// Copies a file unless the destination is identical, because Cargo rebuilds when a modification time changes.
fn copy_if_changed(from: &Path, to: &Path) -> Result<(), String> {
    let at = |e: std::io::Error| format!("{}: {e}", from.display());
    let content = fs::read(from).map_err(at)?;
    if fs::read(to).is_ok_and(|old| old == content) {
        return Ok(());
    }
    fs::create_dir_all(to.parent().unwrap_or(to)).map_err(at)?;
    fs::write(to, content).map_err(at)
}

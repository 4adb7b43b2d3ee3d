//! `cargo xtask bench-search`: two faults in the opening scene, searched in the page's worker and natively, beside a Stateright model.

use crate::driver::Options;
use crate::{build, shot};
use serde_json::Value;
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

/// Keeps what the page's workers last said of a search.
const LISTEN: &str = "window.Worker = class extends Worker {
    constructor(...given) { super(...given); this.addEventListener('message', ({ data }) => { window.searched = data.Searched ?? window.searched }) }
}";
/// When to give up on the worker.
const LONGEST: Duration = Duration::from_secs(900);

pub fn run() -> Result<(), String> {
    build::run("compiling the command line", Command::new("cargo").args(["build", "--release", "--bin", "playground"]))?;
    let mut model = Command::new("cargo");
    model.args(["run", "--quiet", "--release", "--manifest-path", "benches/stateright/Cargo.toml", "--target-dir", "target/stateright"]);
    let said = output(&mut model)?;
    let figures: Vec<f64> = said.split_whitespace().filter_map(|figure| figure.parse().ok()).collect();
    let [states, seconds] = figures[..] else { return Err(format!("the model said {said:?}, expected states and seconds")) };
    println!("Stateright, KIP-320, one core: {states} states in {seconds:.1} s, {:.0} states/s", states / seconds);

    let report = in_the_worker()?;
    let file = build::target().join("opening.txt");
    std::fs::write(&file, report["question"]["scenario"].as_str().unwrap_or_default()).map_err(|e| format!("{}: {e}", file.display()))?;
    let began = Instant::now();
    let said = output(Command::new(build::target().join("release/playground")).arg("search").arg(file).arg("--json"))?;
    print("natively, all cores", &serde_json::from_str(&said).map_err(|e| format!("the search has no result: {e}"))?, began);
    Ok(())
}

fn output(command: &mut Command) -> Result<String, String> {
    let done = command.current_dir(build::root()).output().map_err(|e| format!("{command:?}: {e}"))?;
    let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
    if done.status.success() { Ok(text(&done.stdout)) } else { Err(format!("{command:?}: {}", text(&done.stderr))) }
}

/// Asks as a person does, and returns the report.
fn in_the_worker() -> Result<Value, String> {
    let (browser, _site) = shot::open(&Options { still: true, ..Options::default() })?;
    browser.js(LISTEN)?;
    browser.click("one('button', 'What if')")?;
    browser.click("one('button', 'Can this lose my data?')")?;
    browser.click("one('button', 'Search')")?;
    let began = Instant::now();
    while began.elapsed() < LONGEST {
        thread::sleep(Duration::from_millis(500));
        let report = browser.js("return window.searched?.goes_on === false && searched.report")?;
        if report.is_object() {
            print("in the worker, one core", &report, began);
            return Ok(report);
        }
    }
    Err(format!("the worker has no answer after {LONGEST:?}"))
}

fn print(place: &str, report: &Value, began: Instant) {
    let seconds = began.elapsed().as_secs_f64();
    let count =
        |of: &str| -> f64 { report["levels"].as_array().into_iter().flatten().filter_map(|level| level["tally"][of].as_f64()).sum() };
    let (runs, same) = (count("run"), count("same"));
    println!("{place}: {} cases, {runs} runs in {seconds:.1} s, {:.0} runs/s", runs + same, runs / seconds);
}

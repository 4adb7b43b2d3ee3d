//! Tests of importing a real cluster's metadata log: the report, "Why?", and continuing as a simulation.

use super::driver::{Browser, Options};
use super::{TestResult, ensure, open, open_paused};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

fn incidents() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/kafka/incidents")
}

/// The files of a folder as a script argument: `[[name, base64], …]`.
fn folder(path: &Path) -> Result<Value, String> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(path).map_err(|e| e.to_string())? {
        let entry = entry.map_err(|e| e.to_string())?;
        let data = std::fs::read(entry.path()).map_err(|e| e.to_string())?;
        files.push(json!([entry.file_name().to_string_lossy(), STANDARD.encode(data)]));
    }
    Ok(files.into())
}

/// Drops the files of a log on the page.
fn drop_log(browser: &Browser, name: &str) -> TestResult {
    let script = "const dropped = new DataTransfer();
        for (const [name, text] of arguments[0]) dropped.items.add(new File([Uint8Array.from(atob(text), (c) => c.charCodeAt(0))], name));
        window.dispatchEvent(new DragEvent('drop', { dataTransfer: dropped, bubbles: true, cancelable: true }))";
    browser.js_with(script, &[folder(&incidents().join(name).join("__cluster_metadata-0"))?]).map(|_| ())
}

/// The text of the section with this heading.
fn text(browser: &Browser, heading: &str) -> Result<String, String> {
    let text = browser.wait_for(&format!("return section('{heading}')?.innerText"))?;
    Ok(text.as_str().unwrap_or_default().to_owned())
}

#[test]
fn an_outage_is_reported_explained_and_simulated() -> TestResult {
    // Why: an engineer has minutes to say why `orders` was offline, and whether anything was lost.
    let (browser, _site) = open_paused()?;
    drop_log(&browser, "lost-orders")?;
    let report = text(&browser, "Incident report")?;
    for said in ["partition may have lost", "07:11:38.262 to 07:12:05.314", "partitions were without a leader", "27.8 s"] {
        ensure(report.contains(said), || format!("no `{said}` in {report}"))?;
    }
    // Clicking the report's first entry seeks to the election, and "Why?" says who triggered the election.
    browser.click("one('button', '', one('listitem', '', section('Incident report')))")?;
    browser.wait_for("return one('timer').textContent.startsWith('07:12:24.731')")?;
    browser.press(&["w"])?;
    let why = text(&browser, "partition")?;
    ensure(why.contains("orders-0") && why.contains("An unclean election is started manually"), || why.clone())?;
    // The simulation starts with the leaders at the selected time, and with the same brokers down.
    browser.click("one('button', 'Go on from here')")?;
    browser.wait_for("return hits('b').length > 0 && playground.state().topics.orders?.length === 3")?;
    let described = browser.js("return playground.apply('describe topic orders')")?.to_string();
    ensure(described.contains("orders-0 leader=2") && described.contains("orders-1 leader=none"), || described.clone())
}

#[test]
fn the_incident_report_fits_a_phone_in_korean() -> TestResult {
    // Why: an on-call engineer reads the report on a phone.
    let (browser, _site) = open(&Options { size: (360, 780), language: "ko-KR", ..Options::default() })?;
    drop_log(&browser, "lost-orders")?;
    let report = text(&browser, "장애 보고서")?;
    ensure(report.contains("리더가 없던 파티션"), || report.clone())?;
    let width = browser.js("return document.documentElement.scrollWidth")?;
    ensure(width.as_f64().is_some_and(|width| width <= 360.0), || format!("the page is {width} px wide"))
}

#[test]
fn wasm_reads_the_same_states() -> TestResult {
    // Why: the page and the command line must derive the same states from a log.
    let (browser, _site) = open_paused()?;
    let read =
        "const files = Object.fromEntries(arguments[0].map(([name, text]) => [name, Uint8Array.from(atob(text), (c) => c.charCodeAt(0))]));
        return arguments[1].map((offset) => playground.incident(files, offset))";
    for entry in std::fs::read_dir(incidents()).map_err(|e| e.to_string())? {
        let path = entry.map_err(|e| e.to_string())?.path();
        let Ok(states) = std::fs::read_to_string(path.join("states.txt")) else { continue };
        let states = format!("\n{states}");
        let states: Vec<(&str, &str)> = states.split("\noffset ").skip(1).filter_map(|state| state.split_once("\n\n")).collect();
        let offsets: Value = states.iter().filter_map(|(offset, _)| offset.parse::<i64>().ok()).collect::<Vec<_>>().into();
        let dump = std::fs::read(path.join("dump.txt")).map_err(|e| e.to_string())?;
        for files in [folder(&path.join("__cluster_metadata-0"))?, json!([["dump.txt", STANDARD.encode(dump)]])] {
            let found = browser.js_with(read, &[files, offsets.clone()])?;
            for ((offset, expected), found) in states.iter().zip(found.as_array().into_iter().flatten()) {
                let found = found.as_str().unwrap_or_default().trim_end();
                ensure(found == expected.trim_end(), || format!("{} after record {offset}: {found}", path.display()))?;
            }
        }
    }
    Ok(())
}

//! `cargo xtask clients`: tests stock Kafka clients against the simulated cluster, or against any other cluster.
//!
//! Each client has a test program in `tests/clients`. It runs twice: through a step for each feature, and through broker faults. The
//! clients' dependencies are installed in `target/clients`.

mod delivery;
pub mod examples;
mod failures;
mod faults;
mod franz_tests;
mod languages;
mod list;
mod page;
mod program;
mod report;
mod security;
mod server;
mod speed;
mod steps;
mod verdicts;

use crate::Arguments;
use list::{CLIENTS, Client};
use report::Report;
use server::{ClusterKind, ClusterProcess};
use std::time::Duration;

/// A test program that prints nothing for this long is considered hung.
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(60);

/// Tests the selected clients, and prints the tables of results.
pub fn run(given: &[String]) -> Result<(), String> {
    let (names, options): (Vec<_>, Vec<_>) = given.iter().cloned().partition(|word| CLIENTS.iter().any(|client| client.name == word));
    let given = Arguments::read(
        &options,
        &["--all", "--kafka", "--failures", "--page", "--security", "--speed", "--franz-tests", "--verdicts"],
        &["--bootstrap"],
    )?;
    let cluster = if given.has("--kafka") { ClusterKind::Kafka } else { ClusterKind::Playground };
    if given.has("--failures") {
        return failures::check_exactly_once(100_000).and_then(|()| failures::check_acks_one_data_loss());
    } else if given.has("--verdicts") {
        return if given.has("--all") { verdicts::run(10_000, 500) } else { verdicts::run(100, 0) };
    } else if given.has("--page") {
        return page::run();
    } else if given.has("--security") {
        return security::run();
    } else if given.has("--speed") {
        return speed::run();
    } else if given.has("--franz-tests") {
        return franz_tests::run(cluster);
    }
    // Faults are commands of the simulated cluster, so other clusters only get the steps.
    let has_faults = cluster == ClusterKind::Playground && given.value("--bootstrap").is_none();
    let is_selected = |client: &&Client| match names.is_empty() {
        true => given.has("--all") || !client.is_weekly,
        false => names.iter().any(|name| name == client.name),
    };
    let clients = CLIENTS.iter().filter(is_selected).filter(|client| has_faults || !client.is_framework);
    let mut reports: Vec<_> = clients.map(Report::new).collect();
    if reports.is_empty() {
        return Err("found only frameworks, which are only tested against the simulated cluster".into());
    }
    languages::install(&reports.iter().map(|report| (report.client.language, report.client.program)).collect::<Vec<_>>())?;

    match given.value("--bootstrap") {
        Some(bootstrap) => steps::run(&mut reports, bootstrap),
        None => steps::run(&mut reports, &ClusterProcess::start(cluster)?.bootstrap),
    }
    if has_faults {
        faults::run(&mut reports)?;
    }
    let tables = report::tables(&reports);
    println!("\n{}", tables.join("\n"));
    let failures: String =
        reports.iter().flat_map(|report| report.failures.iter().map(|why| format!("\n  {}: {why}", report.client.name))).collect();
    if !failures.is_empty() {
        return Err(format!("some clients failed:{failures}"));
    }
    if has_faults { report::compare_with_reference(&tables, reports.len() == CLIENTS.len()) } else { Ok(()) }
}

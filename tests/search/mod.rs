//! Tests the fault search, "Can this lose my data?", and its odds.

mod answers;
mod harm;
mod known_losses;
mod odds;
mod remedies;

use kafka_playground::language::command::Command;
use kafka_playground::search::FaultSearch;
use kafka_playground::search::fault::{FaultDuration, FaultKind};
use kafka_playground::search::report::{SearchReport, SearchSpec, Shard};
use kafka_playground::sim::SECOND;

/// Broker settings that detect a failure quickly, to keep the runs short.
const SHORT_TIMEOUTS: &str = "broker.session.timeout.ms=3000 broker.heartbeat.interval.ms=500";
const SAFE: &str = "cluster brokers=3\ntopic orders replicas=1,2,3 min.insync.replicas=2\nproducer p1\nwait 8s\n";

fn commands(lines: &[&str]) -> Vec<Command> {
    lines.iter().map(|line| Command::parse(line).expect("a command")).collect()
}

/// A search without random runs. Faults have all default durations if there is one per run. Two faults have a single duration, which is
/// many times faster.
fn search_spec(scenario: &str, kinds: &[FaultKind], faults: usize) -> SearchSpec {
    let lasts = if faults > 1 { vec![FaultDuration::For(5 * SECOND)] } else { Vec::new() };
    SearchSpec { kinds: kinds.to_vec(), faults, lasts, random_within_scope: 0, ..SearchSpec::new(scenario) }
}

fn search(spec: SearchSpec) -> SearchReport {
    let mut search = FaultSearch::new(spec, Shard::ALL).unwrap_or_else(|error| panic!("{error}"));
    while search.advance(100_000) {}
    search.report().clone()
}

fn found_faults(report: &SearchReport) -> Vec<&str> {
    report.found.iter().flat_map(|found| &found.steps).map(|step| &*step.line).collect()
}

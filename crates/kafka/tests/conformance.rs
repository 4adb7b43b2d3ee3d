//! Checks the rules of the core against facts recorded from Apache Kafka's own classes.
//!
//! The facts are the `*.json` files in `CONFORMANCE_DIR`, by default `tests/facts`. The test prints how many cases pass in each file.

mod assignors;
mod controller;
mod kip848;
mod log;
mod placement;
mod producer;
mod value;

use serde_json::Value;
use std::path::PathBuf;

/// One test case: the result recorded from Kafka and the result of our implementation.
pub(crate) struct Case {
    /// Where the case comes from: its array and index in the JSON file, and the source that the file cites.
    pub(crate) location: String,
    pub(crate) expected: Value,
    pub(crate) found: Value,
}

/// Computes all cases of a file.
type CaseRunner = fn(&Value) -> Vec<Case>;

/// Maps each file of recorded facts to the function that computes its cases.
const SUBJECTS: &[(&str, CaseRunner)] = &[
    ("admin_utils_replica_assignment.json", placement::admin_utils),
    ("assignor_cooperative_sticky.json", assignors::cooperative_sticky),
    ("assignor_range.json", assignors::range),
    ("assignor_roundrobin.json", assignors::round_robin),
    ("assignor_sticky.json", assignors::sticky),
    ("builtin_partitioner.json", producer::builtin_partitioner),
    ("client_partitioners.json", producer::client_partitioners),
    ("controller_traces.json", controller::traces),
    ("group_coordinator_partition.json", producer::group_coordinator_partition),
    ("java_hashmap_order.json", producer::java_hashmap_order),
    ("kip848_assignors.json", kip848::assignors),
    ("kip848_assignors_random.json", kip848::assignors),
    ("kip848_reconciliation.json", kip848::reconciliation),
    ("kip848_reconciliation_random.json", kip848::reconciliation),
    ("leader_election.json", controller::leader_election),
    ("leader_epoch_cache.json", log::leader_epoch_cache),
    ("murmur2.json", producer::murmur2),
    ("producer_state.json", log::producer_state),
    ("reassignment.json", controller::reassignment),
    ("striped_replica_placer.json", placement::striped),
];

#[test]
fn the_rules_give_the_same_answers_as_kafka() {
    let folder =
        std::env::var_os("CONFORMANCE_DIR").map_or_else(|| PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/facts"), PathBuf::from);
    let entries = std::fs::read_dir(&folder).unwrap_or_else(|error| panic!("cannot read {}: {error}", folder.display()));
    let mut files: Vec<String> = entries
        .map(|entry| entry.expect("a readable entry").file_name().to_string_lossy().into_owned())
        .filter(|name| name.ends_with(".json"))
        .collect();
    files.sort();
    assert!(!files.is_empty(), "no facts found in {}", folder.display());

    let mut wrong = Vec::new();
    for file in files {
        let Some((_, subject)) = SUBJECTS.iter().find(|(name, _)| *name == file) else {
            wrong.push(format!("{file}: not listed in SUBJECTS"));
            continue;
        };
        let text = std::fs::read_to_string(folder.join(&file)).unwrap_or_else(|error| panic!("cannot read {file}: {error}"));
        let facts: Value = serde_json::from_str(&text).unwrap_or_else(|error| panic!("{file} is not JSON: {error}"));
        let cases = subject(&facts);
        let held = cases.iter().filter(|case| case.found == case.expected).count();
        println!("{file}: {held} of {} hold", cases.len());
        if cases.is_empty() {
            wrong.push(format!("{file}: no cases found"));
        }
        for case in cases.iter().filter(|case| case.found != case.expected) {
            wrong.push(format!("{file} {}\n  found    {}\n  expected {}", case.location, case.found, case.expected));
        }
    }
    let shown = wrong.iter().take(20).cloned().collect::<Vec<_>>().join("\n");
    assert!(wrong.is_empty(), "{} cases do not hold, starting with:\n{shown}", wrong.len());
}

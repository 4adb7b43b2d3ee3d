//! Searches the scenarios of `harm.txt`, whose harm needs a certain timing or traffic. That takes minutes, so it needs `LONG_TESTS=1`.

use super::{commands, search};
use kafka_playground::search::fault::{FaultDuration, FaultKind, NodeSelector};
use kafka_playground::search::parse_promise;
use kafka_playground::search::report::SearchSpec;
use kafka_playground::sim::SECOND;

/// Reads a line of `harm.txt`. Returns its name, whether the search must find the harm, and the search.
fn parse(line: &str) -> (&str, bool, SearchSpec) {
    let [name, result, promise, kinds, nodes, seconds, scenario] = Vec::from_iter(line.split('|').map(str::trim))[..] else {
        panic!("{line}")
    };
    let (scenario, meanwhile) = scenario.split_once(" meanwhile ").unwrap_or((scenario, ""));
    let (kinds, faults) = kinds.strip_suffix(" twice").map_or((kinds, 1), |kinds| (kinds, 2));
    let spec = SearchSpec {
        promise: parse_promise(&format!("promise {promise}")).expect("a promise"),
        kinds: FaultKind::ALL.into_iter().filter(|(name, _)| kinds.split(',').any(|kind| kind == *name)).map(|(_, kind)| kind).collect(),
        nodes: nodes.split(',').map(|node| NodeSelector::from(node.to_owned())).collect(),
        lasts: seconds.parse().into_iter().map(|seconds: i64| FaultDuration::For(seconds * SECOND)).collect(),
        meanwhile: commands(&Vec::from_iter(meanwhile.split(" · ").filter(|line| !line.is_empty()))),
        faults,
        ..SearchSpec::new(&(scenario.replace(" · ", "\n") + "\n"))
    };
    (name, result == "found", spec)
}

#[test]
fn the_search_finds_harm_that_needs_a_certain_timing_or_traffic() {
    // Why: each was once missed by the few records of the systematic runs. Without `LONG_TESTS`, only the first few are searched.
    let count = crate::long::short_or_long(4, usize::MAX);
    let cases = include_str!("harm.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(parse);
    let expected = Vec::from_iter(cases.filter(|(_, is_found, _)| *is_found)).into_iter().take(count);
    let missed = Vec::from_iter(expected.filter(|(.., spec)| search(spec.clone()).found.is_none()).map(|(name, ..)| name));
    assert_eq!(missed, [""; 0]);
}

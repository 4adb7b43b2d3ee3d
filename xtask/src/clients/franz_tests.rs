//! `cargo xtask clients --franz-tests`: runs franz-go's own integration tests, which are written for real clusters.

use super::languages::Language::{self, Go};
use super::languages::install_dir;
use super::server::{ClusterKind, ClusterProcess, stdout_lines};
use std::fs::{self, File};
use std::io::Write;
use std::process::{Command, Stdio};

/// A flaky test: it waits for a number of topics, and `__consumer_offsets` counts as one. It fails one run in four even with three real
/// brokers.
const FLAKY_TEST: &str = "Test848RegexBrokerResolves";

/// Runs the tests and prints those that did not pass. The full output goes to a log file.
pub(super) fn run(cluster: ClusterKind) -> Result<(), String> {
    Language::check_prerequisites(&[Go])?;
    let server = ClusterProcess::start(cluster)?;
    println!("· running franz-go's own tests (they take two minutes)");
    let mut go = Command::new("go");
    go.arg("test").arg("-C").arg(Go.source_dir()).args(["-count=1", "-v", "-timeout=30m", "github.com/twmb/franz-go/pkg/kgo"]);
    go.env("KGO_SEEDS", &server.bootstrap).env("KGO_TEST_RECORDS", "10000").env("KGO_LOG_LEVEL", "none");
    let mut tests = go.stdout(Stdio::piped()).spawn().map_err(|e| format!("go: {e}"))?;
    let log = install_dir().join("franz-tests.log");
    let in_log = |e| format!("{}: {e}", log.display());
    let mut all = fs::create_dir_all(install_dir()).and_then(|()| File::create(&log)).map_err(in_log)?;
    let (mut passed, mut others, mut failed) = (0, 0, Vec::new());
    // Only top-level results start at the beginning of a line; the results of subtests are indented.
    for line in stdout_lines(&mut tests) {
        writeln!(all, "{line}").map_err(in_log)?;
        match line.strip_prefix("--- ") {
            Some(result) if result.starts_with("PASS") => passed += 1,
            Some(result) => {
                others += 1;
                failed.extend(result.strip_prefix("FAIL: ").map(|test| test.starts_with(FLAKY_TEST)));
                println!("  {result}");
            }
            None => {}
        }
    }
    let status = tests.wait().map_err(|e| format!("go: {e}"))?;
    println!("{passed} of {} tests pass", passed + others);
    let is_excused = failed == [true];
    if is_excused {
        println!("{FLAKY_TEST} is flaky with real brokers too");
    }
    if status.success() || is_excused { Ok(()) } else { Err(format!("franz-go's tests failed with {status}; see {}", log.display())) }
}

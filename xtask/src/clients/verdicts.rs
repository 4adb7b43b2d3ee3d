//! Compares the verdicts of reports with those of the independent checker in `tests/checker`, in random runs.

use super::languages;
use super::languages::Language::{Go, Java, Node, Python};
use super::list::NEWEST_JAVA_CLIENT;
use crate::build;
use std::iter;
use std::process::Command;

/// Makes this many runs with simulated clients, and this many with stock clients.
pub(super) fn run(simulated_runs: u32, stock_runs: u32) -> Result<(), String> {
    let workloads = [
        ("librdkafka", Python, "workload.py"),
        ("java", Java(NEWEST_JAVA_CLIENT), "Workload"),
        ("sarama", Go, "workload"),
        ("kafkajs", Node, "workload.js"),
    ];
    let program = build::build_binary(build::TEST_PROFILE)?;
    let checker = |script: &str, runs: u32| {
        let mut python = Command::new("python3");
        python.arg("-B").arg(build::root().join("tests/checker").join(script)).arg(&program).arg(runs.to_string());
        python
    };
    build::run_command("checking the verdicts on simulated clients", &mut checker("simulated.py", simulated_runs))?;
    build::run_command("checking that a cleanup changes no verdict", &mut checker("cleanup.py", simulated_runs / 5))?;
    if stock_runs == 0 {
        return Ok(());
    }
    languages::install(&workloads.map(|(_, language, program)| (language, program)))?;
    let mut stock = checker("stock.py", stock_runs);
    for (name, language, program) in workloads {
        let command = language.command(program);
        let words = iter::once(command.get_program()).chain(command.get_args()).map(|word| format!("'{}'", word.display()));
        stock.arg("--client").arg(format!("{name}={}", Vec::from_iter(words).join(" ")));
    }
    build::run_command("checking the verdicts on stock clients", &mut stock)
}

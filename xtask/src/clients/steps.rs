//! Tests the features of each client on a healthy cluster. A test program runs one step per feature, and prints its result.

use super::OUTPUT_TIMEOUT;
use super::list::Client;
use super::program::Program;
use super::report::Report;
use std::panic::resume_unwind;
use std::sync::Mutex;
use std::sync::mpsc::RecvTimeoutError;
use std::thread;
use std::time::Instant;

/// Runs the steps of all clients that have any, two clients at a time.
pub(super) fn run(reports: &mut [Report], bootstrap: &str) {
    let waiting = Mutex::new(reports.iter_mut().filter(|report| !report.client.is_framework));
    let next = || waiting.lock().ok().and_then(|mut waiting| waiting.next());
    let work = || {
        while let Some(report) = next() {
            if let Err(why) = run_program(report.client, bootstrap, report) {
                report.failures.push(why);
            }
        }
    };
    thread::scope(|scope| {
        let other = scope.spawn(work);
        work();
        other.join().unwrap_or_else(|panic| resume_unwind(panic));
    });
}

/// Runs one client's steps, and prints the result of each step when it finishes.
fn run_program(client: &Client, bootstrap: &str, report: &mut Report) -> Result<(), String> {
    let mut program = Program::start(client, "steps", &[bootstrap])?;
    let ended = loop {
        let start = Instant::now();
        let line = match program.lines.recv_timeout(OUTPUT_TIMEOUT) {
            Ok(line) => line,
            Err(RecvTimeoutError::Timeout) => break Err(format!("the program printed nothing for {} s", OUTPUT_TIMEOUT.as_secs())),
            Err(RecvTimeoutError::Disconnected) => break program.wait(),
        };
        let (what, rest) = line.split_once(' ').unwrap_or((&line, ""));
        let (step, detail) = rest.split_once(' ').unwrap_or((rest, ""));
        match what {
            "client" => report.title = rest.to_string(),
            "ok" => report.record(step, start.elapsed(), Ok(detail.to_string())),
            "failed" => report.record(step, start.elapsed(), Err(detail.to_string())),
            _ => println!("{:>12}  {line}", client.name),
        }
    };
    ended.map_err(|why| format!("{why}; see {}", program.log.display()))
}

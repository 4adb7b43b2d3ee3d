//! `cargo xtask clients --failures`: tests group members that join and leave while brokers are killed, and the report of lost records.

use super::languages::{go_command, install_dir};
use super::server::{ClusterProcess, stdout_lines};
use crate::build;
use std::collections::BTreeSet;
use std::process::{Command, Stdio};
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant};

/// The `cluster` command for these tests, with a short broker session timeout. A broker is killed every ten seconds, so with the default
/// timeout of nine seconds, clients would make almost no progress.
const CLUSTER: &str = "cluster brokers=3 broker.session.timeout.ms=3000 broker.heartbeat.interval.ms=500\n";

/// Checks that each record arrives exactly once while ten consumers join and leave, and a broker is killed every ten seconds.
pub(super) fn check_exactly_once(records: u32) -> Result<(), String> {
    println!("\nten consumers join and leave along a chain of topics, and a broker is killed every ten seconds");
    let server = ClusterProcess::start_scenario("failures", CLUSTER)?;
    let mut program = go_command("chain")?;
    let mut program = program.args([&server.bootstrap, &records.to_string()]).stdout(Stdio::piped()).spawn().map_err(|e| e.to_string())?;
    let said = stdout_lines(&mut program);
    let start = Instant::now();
    // Kill each broker in turn, and restart it four seconds later.
    for turn in 0.. {
        let broker = turn / 2 % 3 + 1;
        let (command, at) = if turn % 2 == 0 { ("kill", 10 * (turn / 2 + 1)) } else { ("start", 10 * (turn / 2 + 1) + 4) };
        let end = start + Duration::from_secs(at);
        loop {
            match said.recv_timeout(end.saturating_duration_since(Instant::now())) {
                Ok(line) => println!("  {line}"),
                Err(RecvTimeoutError::Timeout) => break,
                Err(RecvTimeoutError::Disconnected) => {
                    let status = program.wait().map_err(|e| e.to_string())?;
                    return if status.success() { Ok(()) } else { Err(format!("the chain program failed with {status}")) };
                }
            }
        }
        println!("  {at:>3} s: {command} {broker}");
        server.commands().run(&format!("{command} {broker}"))?;
    }
    Ok(())
}

/// Checks that the simulation reports exactly the records that the client lost. The loss is caused by cutting off a leader that keeps
/// acknowledging acks=1 writes.
pub(super) fn check_acks_one_data_loss() -> Result<(), String> {
    println!("\na leader that is cut off for 15 s keeps acknowledging writes with acks=1");
    let recording = install_dir().join("cut-off.txt").display().to_string();
    let server = ClusterProcess::start_simulated(build::TEST_PROFILE, &["--save", &recording])?;
    let mut program = go_command("cut-off")?.arg(&server.bootstrap).stdout(Stdio::piped()).spawn().map_err(|e| e.to_string())?;
    let (said, mut healing, mut lost) = (stdout_lines(&mut program), None, BTreeSet::new());
    loop {
        let wait = healing.map_or(Duration::from_secs(120), |at: Instant| at.saturating_duration_since(Instant::now()));
        match said.recv_timeout(wait) {
            Ok(line) => match line.split_once(' ') {
                Some(("leader", leader)) => {
                    for other in ["1", "2", "3", "3001"].iter().filter(|other| **other != leader) {
                        server.commands().run(&format!("cut {leader} {other}"))?;
                    }
                    healing = Some(Instant::now() + Duration::from_secs(15));
                }
                Some(("lost", record)) => _ = lost.insert(record.to_string()),
                _ => println!("  {line}"),
            },
            Err(RecvTimeoutError::Timeout) if healing.take().is_some() => _ = server.commands().run("heal")?,
            Err(RecvTimeoutError::Timeout) => return Err("the program that writes with acks=1 hangs".to_string()),
            Err(RecvTimeoutError::Disconnected) => break,
        }
    }
    let said: BTreeSet<String> = server
        .commands()
        .run("describe records all")?
        .lines()
        .filter_map(|line| line.split_once(" lost after ack"))
        .map(|(record, _)| record.to_string())
        .collect();
    if lost.is_empty() || said != lost {
        return Err(format!("clients lost {} records, and the simulation reports {}", lost.len(), said.len()));
    }
    println!("  the simulation reports the same records, with this cause:");
    let playground = server.stop()?;
    let why = Command::new(playground).args(["lost", &recording]).output().map_err(|e| format!("kafka-playground lost: {e}"))?;
    let why = String::from_utf8_lossy(&why.stdout);
    why.lines().for_each(|line| println!("  {line}"));
    if why.contains("acknowledged and lost") { Ok(()) } else { Err("the recorded run lost no records".to_string()) }
}

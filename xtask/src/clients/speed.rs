//! `cargo xtask clients --speed`: measures librdkafka's throughput against the simulated cluster, kfake and a real broker.

use super::languages::{self, Language::Python};
use super::server::{ClusterKind, ClusterProcess};
use std::collections::BTreeMap;

/// Measures one cluster after the other, and prints a table.
pub(super) fn run() -> Result<(), String> {
    languages::install(&[(Python, "speed.py")])?;
    let mut rows: BTreeMap<usize, (String, Vec<String>)> = BTreeMap::new();
    for cluster in [ClusterKind::Playground, ClusterKind::Kfake, ClusterKind::Kafka] {
        let server = if cluster == ClusterKind::Playground {
            ClusterProcess::start_simulated("release", &[])?
        } else {
            ClusterProcess::start(cluster)?
        };
        let measured = Python.command("speed.py").arg(&server.bootstrap).output().map_err(|e| format!("speed.py: {e}"))?;
        if !measured.status.success() {
            return Err(format!("speed.py failed with {}: {}", measured.status, String::from_utf8_lossy(&measured.stderr)));
        }
        let memory = format!("memory after these runs: {} MB", server.memory_mb()?);
        let ready = format!("startup time: {} ms", server.startup_time.as_millis());
        let said = String::from_utf8_lossy(&measured.stdout);
        for (i, line) in said.lines().chain([memory.as_str(), &ready]).enumerate() {
            let (what, figure) = line.split_once(": ").ok_or_else(|| format!("speed.py printed {line:?}, expected a name and a number"))?;
            rows.entry(i).or_insert_with(|| (what.to_string(), Vec::new())).1.push(figure.to_string());
        }
    }
    println!("\n| records/s written / read | simulated | kfake | Kafka |\n|---|---|---|---|");
    for (what, figures) in rows.into_values() {
        println!("| {what} | {} |", figures.join(" | "));
    }
    Ok(())
}

//! Prerequisites that some commands need in addition to Cargo: locally installed programs, and Kafka's jars.

use crate::build;
use std::fs;
use std::path::PathBuf;
use std::process::Command;

/// The Kafka version used to make recordings. This version's tools are also run against the simulated cluster.
pub const KAFKA_VERSION: &str = "4.4.0";

/// Takes pairs of a program and its package, and returns "program (package)" for each program that is not on the PATH.
pub fn missing_programs(programs: &[(&str, &str)]) -> Vec<String> {
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let is_there = |program: &str| {
        std::env::split_paths(&folders).any(|folder| ["", ".exe"].iter().any(|end| folder.join(format!("{program}{end}")).is_file()))
    };
    programs.iter().filter(|(program, _)| !is_there(program)).map(|(program, package)| format!("{program} ({package})")).collect()
}

/// The folder with the server, tool and client jars of a Kafka version.
pub fn kafka_folder(version: &str) -> PathBuf {
    build::root().join(format!("target/kafka-{version}"))
}

/// Downloads Kafka's jars with Maven unless they are already present. Returns their folder.
pub fn ensure_kafka(version: &str) -> Result<PathBuf, String> {
    let jars = kafka_folder(version);
    if !jars.exists() {
        let new = jars.with_extension("new");
        let mut mvn = Command::new("mvn");
        mvn.args(["-q", "-f", "tests/kafka/recorder/pom.xml", "dependency:copy-dependencies"]);
        mvn.arg(format!("-Dkafka.version={version}")).arg(format!("-DoutputDirectory={}", new.display()));
        build::run_command(&format!("fetching Kafka {version} with Maven"), &mut mvn)?;
        fs::rename(&new, &jars).map_err(|e| format!("{}: {e}", jars.display()))?;
    }
    Ok(jars)
}

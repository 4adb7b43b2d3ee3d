//! A running test program of a client.

use super::languages::install_dir;
use super::list::Client;
use super::server::stdout_lines;
use std::fs::File;
use std::io::Write;
use std::path::PathBuf;
use std::process::{Child, Stdio};
use std::sync::mpsc::Receiver;

/// The process is killed on drop.
pub(super) struct Program {
    process: Child,
    pub(super) lines: Receiver<String>,
    /// The file with the program's standard error.
    pub(super) log: PathBuf,
}

impl Program {
    /// Starts the client's program. `test` names its log file.
    pub(super) fn start(client: &Client, test: &str, arguments: &[&str]) -> Result<Program, String> {
        let log = install_dir().join(format!("{}-{test}.log", client.name));
        let errors = File::create(&log).map_err(|e| format!("{}: {e}", log.display()))?;
        let mut command = client.language.command(client.program);
        let process = command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(errors).spawn();
        let mut process = process.map_err(|e| format!("{}: {e}", client.program))?;
        Ok(Program { lines: stdout_lines(&mut process), process, log })
    }

    pub(super) fn write_line(&mut self, line: &str) -> Result<(), String> {
        let input = self.process.stdin.as_mut().ok_or("the program's stdin is not piped")?;
        writeln!(input, "{line}").map_err(|e| format!("writing to the program: {e}"))
    }

    /// Waits for the program to exit, and fails unless it succeeded.
    pub(super) fn wait(&mut self) -> Result<(), String> {
        let status = self.process.wait().map_err(|e| e.to_string())?;
        if status.success() { Ok(()) } else { Err(format!("the program failed with {status}")) }
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        _ = self.process.kill();
        _ = self.process.wait();
    }
}

//! A Kafka client in its own process (`Client.java`). Requests and responses are JSON, one per line.

use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

pub(crate) struct JavaClient {
    pub(crate) process: Child,
    stdin: ChildStdin,
    stdout: BufReader<ChildStdout>,
    /// The client's response to its initial configuration: `ok` or an error.
    pub(crate) initial_response: Value,
}

impl JavaClient {
    /// Runs the `java` command and sends it the initial message `first`, which holds the client's role and configuration.
    pub(crate) fn start(mut java: Command, first: &Value) -> Result<JavaClient, String> {
        let mut process =
            java.arg("Client").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().map_err(|e| format!("starting a client: {e}"))?;
        let (Some(stdin), Some(stdout)) = (process.stdin.take(), process.stdout.take()) else {
            return Err("the client's stdin or stdout is not piped".to_string());
        };
        let mut client = JavaClient { process, stdin, stdout: BufReader::new(stdout), initial_response: Value::Null };
        client.initial_response = client.request(first);
        Ok(client)
    }

    pub(crate) fn request(&mut self, command: &Value) -> Value {
        let mut line = String::new();
        let asked = writeln!(self.stdin, "{command}").and_then(|()| self.stdin.flush()).and_then(|()| self.stdout.read_line(&mut line));
        if asked.is_err() { json!("died") } else { serde_json::from_str(&line).unwrap_or_else(|_| json!("died")) }
    }
}

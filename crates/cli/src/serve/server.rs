//! Runs the simulated cluster's server inside another Rust program, such as a test.

use super::live::{LiveCluster, ServerInput, ServerOptions};
use super::open_for_clients;
use kafka_playground::sim::{Micros, SECOND};
use std::sync::mpsc::{self, Sender};
use std::thread::{self, JoinHandle};
use std::{fmt, io};
use tokio::sync::oneshot;

/// How much of the run's recent history is kept in memory.
const RECORDING_DURATION: Micros = 600 * SECOND;

/// A simulated cluster that any Kafka client can connect to. It runs in real time on threads of its own, and stops when it is dropped.
///
/// ```
/// use kafka_playground_cli::Server;
///
/// let server = Server::start("topic orders replicas=1,2,3")?;
/// // Give `server.bootstrap_servers()` to the client under test.
/// let first_broker = server.bootstrap_servers().split(',').next().ok_or("no broker")?;
/// std::net::TcpStream::connect(first_broker)?;
///
/// server.command("stop 1")?;
/// assert!(server.command("describe topic orders")?.concat().contains("leader=2"));
/// assert!(server.command("kill 9").is_err());
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug)]
pub struct Server {
    bootstrap_servers: String,
    inputs: Sender<ServerInput>,
    thread: Option<JoinHandle<io::Result<()>>>,
}

/// Why [`Server::command`] failed: the line cannot be parsed, the cluster refuses it, or the server has stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandError(String);

impl fmt::Display for CommandError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for CommandError {}

impl Server {
    /// Runs a scenario, and serves the resulting cluster on free ports of 127.0.0.1. Without a `cluster` line, it has three brokers.
    ///
    /// # Errors
    /// [`io::ErrorKind::InvalidInput`] if the scenario fails, or the error from opening a port.
    pub fn start(scenario: &str) -> io::Result<Server> {
        let (started, addresses) = mpsc::channel();
        let scenario = scenario.to_owned();
        // A world is not `Send`, so the thread that runs it must also create it.
        let thread = thread::spawn(move || {
            let player = open_for_clients(&scenario).map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error.to_string()))?;
            let mut live = LiveCluster::start(&player.lab, &ServerOptions { keep: Some(RECORDING_DURATION), ..Default::default() })?;
            _ = started.send((live.ports.all_addresses(), live.inputs.clone()));
            live.run(&mut io::sink())
        });
        match addresses.recv() {
            Ok((bootstrap_servers, inputs)) => Ok(Server { bootstrap_servers, inputs, thread: Some(thread) }),
            Err(_) => Err(thread.join().ok().and_then(Result::err).unwrap_or_else(|| io::Error::other("the server's thread panicked"))),
        }
    }

    /// The value for a client's `bootstrap.servers`: the addresses of the initial brokers, separated by commas.
    pub fn bootstrap_servers(&self) -> &str {
        &self.bootstrap_servers
    }

    /// Applies one line of the scenario language, such as `kill 2`, blocks until it has finished, and returns the lines that it prints.
    ///
    /// # Errors
    /// See [`CommandError`].
    pub fn command(&self, line: &str) -> Result<Vec<String>, CommandError> {
        let (answer, answered) = oneshot::channel();
        _ = self.inputs.send(ServerInput::Command { line: line.to_owned(), answer });
        // `blocking_recv` panics on a thread of a tokio runtime, which is where `#[tokio::test]` calls this.
        let answer = thread::spawn(|| answered.blocking_recv().ok()).join().ok().flatten();
        answer.unwrap_or_else(|| Err("The server has stopped.".to_owned())).map_err(CommandError)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        _ = self.inputs.send(ServerInput::Shutdown);
        _ = self.thread.take().map(JoinHandle::join);
    }
}

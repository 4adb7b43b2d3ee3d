//! Test helpers: a `kafka-playground serve` child process, and a minimal Kafka protocol client.

use kafka_wire::{Request, RequestHeader, Response};
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

pub(crate) struct ServerProcess {
    process: Child,
    pub(crate) bootstrap: String,
    /// The host and port of the HTTP server.
    pub(crate) http_address: String,
    log: PathBuf,
}

impl ServerProcess {
    /// Starts a server with a scenario. The scenario and the server's stderr are saved in `target/tmp` under `name`.
    pub(crate) fn start(name: &str, scenario: &str) -> ServerProcess {
        ServerProcess::start_with(name, scenario, &["--page", "0"])
    }

    /// Like `start`, but with custom command-line arguments.
    pub(crate) fn start_with(name: &str, scenario: &str, arguments: &[&str]) -> ServerProcess {
        let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name).with_extension("txt");
        fs::write(&file, scenario).expect("the scenario can be written");
        let log = file.with_extension("log");
        let stderr = File::create(&log).expect("the log can be written");
        let mut command = Command::new(env!("CARGO_BIN_EXE_kafka-playground"));
        let port = ["--port", "0"].into_iter().filter(|_| !arguments.contains(&"--port"));
        command.arg("serve").arg(file).args(port).args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(stderr);
        let mut process = command.spawn().expect("the program starts");
        let mut lines = BufReader::new(process.stdout.take().expect("stdout is piped")).lines();
        let mut after = |prefix: &str| lines.next()?.ok()?.strip_prefix(prefix).map(str::to_owned);
        let bootstrap = after("bootstrap.servers=").expect("the address");
        let page = after("page=http://").expect("the page's address");
        ServerProcess { process, bootstrap, http_address: page, log }
    }

    /// Waits until the server has printed `text` to its standard error.
    pub(crate) fn assert_prints(&self, text: &str) {
        let printed = || fs::read_to_string(&self.log).expect("the log can be read");
        wait_until(&format!("{} contains {text:?}", self.log.display()), || printed().contains(text));
    }

    /// Stops the server as Ctrl-C does, so that it finishes its recording.
    pub(crate) fn interrupt(mut self) {
        Command::new("sh").args(["-c", &format!("kill -INT {}", self.process.id())]).status().expect("a shell");
        self.process.wait().expect("the server ends");
    }

    /// Writes a command line to the server's standard input.
    pub(crate) fn command(&mut self, line: &str) {
        writeln!(self.process.stdin.as_mut().expect("stdin is piped"), "{line}").expect("the server reads stdin");
    }
}

impl Drop for ServerProcess {
    fn drop(&mut self) {
        _ = self.process.kill();
        _ = self.process.wait();
    }
}

/// Waits for a condition. Only a failing test waits the whole two minutes.
pub(crate) fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    for _ in 0..2_400 {
        if holds() {
            return;
        }
        sleep(Duration::from_millis(50));
    }
    panic!("timed out waiting until {what}");
}

/// Sends a request in its newest version and returns the response, or `None` if the connection fails or closes.
pub(crate) fn send_request(address: &str, request: impl Into<Request>) -> Option<Response> {
    let request = request.into();
    let version = *request.api().versions().end();
    send_request_with_version(address, request, version)
}

/// Like [`send_request`], but uses the given API version.
pub(crate) fn send_request_with_version(address: &str, request: Request, version: i16) -> Option<Response> {
    exchange(&mut TcpStream::connect(address).ok()?, request, version)
}

/// Sends a request over an open connection, and returns the response.
pub(crate) fn exchange(socket: &mut TcpStream, request: Request, version: i16) -> Option<Response> {
    let header = RequestHeader { api: request.api(), version, correlation_id: 7, client_id: Some("checkout".into()) };
    socket.write_all(&request.encode(&header)).ok()?;
    let mut length = [0; 4];
    socket.read_exact(&mut length).ok()?;
    let mut frame = vec![0; u32::from_be_bytes(length) as usize];
    socket.read_exact(&mut frame).ok()?;
    Some(Response::decode(&header, frame.into()).expect("a response"))
}

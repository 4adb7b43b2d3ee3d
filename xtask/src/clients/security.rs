//! Connects four clients with each security setting, and checks that wrong passwords and certificates are refused.

use super::languages::Language::{Go, Java, Node, Python};
use super::languages::{self, install_dir};
use super::list::NEWEST_JAVA_CLIENT;
use super::server::stdout_lines;
use crate::build::{self, with_path};
use serde_json::Value;
use std::fs::{self, File};
use std::io::Write;
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::Duration;

/// The name and the options of each server. `ours` and `other` are generated authorities, and `given` is made by Java's keytool.
const SERVERS: [(&str, &str); 7] = [
    ("tls", "--tls ours"),
    ("other", "--tls other"),
    ("given", "--tls-cert given/server.p12"),
    ("mutual", "--tls ours --tls-client-ca ours/ca.pem"),
    ("sasl", "--user alice:right --user bob:wrong"),
    ("both", "--tls ours --user alice:right"),
    ("reauth", "--tls ours --user alice:right --reauth 3s"),
];

/// The server; the mechanism, the password, the trusted authority, the client's authority and the seconds of writing; and the answer.
const CASES: [(&str, &str, &str); 19] = [
    ("tls", "- - ours - 0", "ok"),
    ("tls", "- - other - 0", "refused"),
    ("given", "- - given - 0", "ok"),
    ("mutual", "- - ours ours 0", "ok"),
    ("mutual", "- - ours other 0", "refused"),
    ("mutual", "- - ours - 0", "refused"),
    ("sasl", "PLAIN right - - 0", "ok"),
    ("sasl", "SCRAM-SHA-256 right - - 0", "ok"),
    ("sasl", "SCRAM-SHA-512 right - - 0", "ok"),
    ("sasl", "PLAIN wrong - - 0", "Authentication failed: Invalid username or password"),
    ("sasl", "SCRAM-SHA-256 wrong - - 0", "due to invalid credentials with SASL mechanism SCRAM-SHA-256"),
    ("sasl", "SCRAM-SHA-512 wrong - - 0", "due to invalid credentials with SASL mechanism SCRAM-SHA-512"),
    ("sasl", "- - - - 0", "refused"),
    ("both", "PLAIN right ours - 0", "ok"),
    ("both", "SCRAM-SHA-256 right ours - 0", "ok"),
    ("both", "SCRAM-SHA-512 right ours - 0", "ok"),
    ("both", "SCRAM-SHA-512 wrong ours - 0", "due to invalid credentials"),
    ("reauth", "PLAIN right ours - 4", "ok"),
    ("reauth", "SCRAM-SHA-512 right ours - 7", "ok"),
];

pub(super) fn run() -> Result<(), String> {
    let clients = [
        ("Java", Java(NEWEST_JAVA_CLIENT), "Secured"),
        ("librdkafka", Python, "secured.py"),
        ("franz-go", Go, "secured"),
        ("KafkaJS", Node, "secured.js"),
    ];
    let program = build::build_binary(build::TEST_PROFILE)?;
    languages::install(&clients.map(|(_, language, program)| (language, program)))?;
    let folder = install_dir().join("security");
    _ = fs::remove_dir_all(&folder);
    create_given_certificate(&folder.join("given"))?;
    // A server ends when its `Child` is dropped, because that closes its standard input.
    let servers = SERVERS.iter().map(|(name, options)| start(&program, &folder, name, options)).collect::<Result<Vec<_>, _>>()?;
    let address =
        |server: &str| SERVERS.iter().zip(&servers).find(|((name, _), _)| *name == server).map_or("", |(_, (_, address))| address);
    let input = String::from_iter(CASES.map(|(server, settings, _)| format!("{} {settings}\n", address(server))));
    with_path(&folder, fs::write(folder.join("cases.txt"), input))?;

    let mut failures = Vec::new();
    thread::scope(|scope| {
        let (_running, finished) = mpsc::channel();
        scope.spawn(move || send_damaged_handshakes(&[address("both"), address("mutual"), address("sasl")], &finished));
        clients.iter().try_for_each(|(name, language, program)| {
            let mut command = language.command(program);
            command.current_dir(&folder).stdin(with_path(&folder, File::open(folder.join("cases.txt")))?);
            let output =
                with_path(&folder, command.stderr(with_path(&folder, File::create(folder.join(format!("{name}.log"))))?).output())?;
            let (said, before) = (String::from_utf8_lossy(&output.stdout), failures.len());
            for ((server, settings, expected), found) in CASES.iter().zip(said.lines().chain(std::iter::repeat("nothing"))) {
                if if *expected == "ok" { found != "ok" } else { !found.starts_with("refused") || !found.contains(expected) } {
                    failures.push(format!("{name} at {server} with {settings}: found {found:?}, expected {expected:?}"));
                }
            }
            println!("{name}: {} of {} cases as expected", CASES.len() - (failures.len() - before), CASES.len());
            Ok::<(), String>(())
        })
    })?;
    // A client that lets its session expire would reconnect, and still get its records through.
    let log = with_path(&folder, fs::read_to_string(folder.join("reauth.log")))?;
    failures.extend(log.lines().filter(|line| line.contains("closed the connection")).map(str::to_owned));
    if failures.is_empty() { Ok(()) } else { Err(format!("{}\nsee {}", failures.join("\n"), folder.display())) }
}

/// Returns the server and its `bootstrap.servers`.
fn start(program: &Path, folder: &Path, name: &str, options: &str) -> Result<(Child, String), String> {
    let mut serve = Command::new(program);
    serve.args(["serve", "--json", "--scenario", "topic orders"]).args(options.split(' ')).current_dir(folder);
    serve.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(with_path(folder, File::create(folder.join(format!("{name}.log"))))?);
    let mut server = with_path(program, serve.spawn())?;
    let line = stdout_lines(&mut server).recv().map_err(|_| format!("the server {name} did not start; see {}", folder.display()))?;
    let addresses: Value = serde_json::from_str(&line).map_err(|e| e.to_string())?;
    Ok((server, addresses["bootstrap_servers"].as_str().unwrap_or_default().to_owned()))
}

fn create_given_certificate(folder: &Path) -> Result<(), String> {
    with_path(folder, fs::create_dir_all(folder))?;
    for arguments in [
        "-genkeypair -keystore server.p12 -keyalg RSA -dname CN=broker -ext san=ip:127.0.0.1",
        "-exportcert -keystore server.p12 -rfc -file ca.pem",
        "-importcert -keystore truststore.p12 -noprompt -file ca.pem",
    ] {
        let keytool = Command::new("keytool").args(arguments.split(' ')).args(["-storepass", "changeit"]).current_dir(folder).output();
        with_path(folder, keytool)?.status.success().then_some(()).ok_or_else(|| format!("keytool {arguments} failed"))?;
    }
    Ok(())
}

/// Until the sender of `finished` is dropped, opens connections that begin a handshake wrongly or never finish it.
fn send_damaged_handshakes(servers: &[&str], finished: &Receiver<()>) {
    let beginnings: [&[u8]; 5] = [
        b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
        b"\x16\x03\x03\x00\x08\x01\x00\x00\x04\xff\xff\xff\xff",
        b"\x00\x00\x00\x11\x00\x11\x00\x00\x00\x00\x00\x01\xff\xff\x00\x05PLAIN\x00\x00\x00\x03\xff\x00\xff",
        b"\x00\x07\xff\xff\x00\x24",
        b"GET / HTTP/1.1\r\n\r\n",
    ];
    let mut open = Vec::new();
    for bytes in
        beginnings.iter().cycle().take_while(|_| finished.recv_timeout(Duration::from_millis(100)) == Err(RecvTimeoutError::Timeout))
    {
        let sockets = servers.iter().flat_map(|server| server.split(',')).filter_map(|broker| TcpStream::connect(broker).ok());
        open.extend(sockets.inspect(|mut socket| _ = socket.write_all(bytes)));
        open.drain(..open.len().saturating_sub(200));
    }
}

//! Tests logins and damaged handshakes with raw requests. `cargo xtask clients --security` tests them with real clients.

use crate::cluster::{ServerProcess, exchange};
use crate::web::request;
use kafka_wire::{MetadataRequest, Request, Response, SaslAuthenticateRequest, SaslHandshakeRequest};
use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::thread::sleep;
use std::time::Duration;

const USERS: [&str; 6] = ["--page", "0", "--user", "alice:wonder:land", "--user", "bob:builder"];

fn connect(cluster: &ServerProcess) -> TcpStream {
    TcpStream::connect(&cluster.bootstrap).expect("a connection")
}

fn handshake(socket: &mut TcpStream, mechanism: &str, version: i16) -> Option<i16> {
    match exchange(socket, SaslHandshakeRequest { mechanism: mechanism.into() }.into(), version)? {
        Response::SaslHandshake(response) => Some(response.error_code),
        _ => None,
    }
}

/// Logs in with PLAIN. Returns the session's lifetime, or the error message.
fn log_in(socket: &mut TcpStream, token: &'static str) -> Result<i64, String> {
    assert_eq!(handshake(socket, "PLAIN", 1), Some(0));
    match exchange(socket, SaslAuthenticateRequest { auth_bytes: token.into() }.into(), 2) {
        Some(Response::SaslAuthenticate(response)) if response.error_code == 0 => Ok(response.session_lifetime_ms),
        Some(Response::SaslAuthenticate(response)) if response.error_code == 58 => {
            Err(response.error_message.unwrap_or_default().to_string())
        }
        other => panic!("{other:?}"),
    }
}

fn is_served(socket: &mut TcpStream) -> bool {
    exchange(socket, Request::from(MetadataRequest::default()), 12).is_some()
}

#[test]
fn no_request_is_served_before_a_login() {
    // Why: a test of an application's credentials proves nothing if the cluster serves it without them.
    let cluster = ServerProcess::start_with("login", "", &USERS);
    assert!(!is_served(&mut connect(&cluster)));
    for (mechanism, error) in [("PLAIN", 0), ("SCRAM-SHA-512", 0), ("GSSAPI", 33)] {
        let mut socket = connect(&cluster);
        assert_eq!(handshake(&mut socket, mechanism, 1), Some(error));
        assert!(!is_served(&mut socket), "{mechanism}");
    }
    for (token, message) in [
        ("\0alice\0builder", "Authentication failed: Invalid username or password"),
        ("\0carol\0builder", "Authentication failed: Invalid username or password"),
        ("alice\0bob\0builder", "Authentication failed: Client requested an authorization id that is different from username"),
        ("alice", "Invalid SASL/PLAIN response: expected 3 tokens, got 1"),
    ] {
        let mut socket = connect(&cluster);
        assert_eq!(log_in(&mut socket, token), Err(message.to_owned()));
        assert!(!is_served(&mut socket));
    }
    let mut socket = connect(&cluster);
    assert_eq!(log_in(&mut socket, "\0alice\0wonder:land"), Ok(0));
    assert!(is_served(&mut socket));
}

#[test]
fn an_old_client_sends_its_token_without_a_header() {
    // Why: kafka-python 2 and Sarama by default use version 0 of the handshake.
    let cluster = ServerProcess::start_with("bare-login", "", &USERS);
    let mut socket = connect(&cluster);
    assert_eq!(handshake(&mut socket, "PLAIN", 0), Some(0));
    socket.write_all(b"\0\0\0\x0c\0bob\0builder").expect("the write succeeds");
    let mut length = [1; 4];
    socket.read_exact(&mut length).expect("an empty token");
    assert!(length == [0; 4] && is_served(&mut socket));
}

#[test]
fn a_session_expires_unless_the_same_user_logs_in_again() {
    // Why: clients without re-authentication lose their connections in production (KIP-368).
    let cluster = ServerProcess::start_with("reauth", "", &[&USERS[..], &["--reauth", "1s"]].concat());
    let [mut silent, mut renewed, mut changed] = [(); 3].map(|()| connect(&cluster));
    for socket in [&mut silent, &mut renewed, &mut changed] {
        assert_eq!(log_in(socket, "\0bob\0builder"), Ok(1_000));
    }
    sleep(Duration::from_millis(1_100));
    assert!(!is_served(&mut silent));
    assert!(log_in(&mut renewed, "\0bob\0builder").is_ok() && is_served(&mut renewed));
    assert!(log_in(&mut changed, "\0alice\0wonder:land").is_err_and(|message| message.starts_with("Cannot change principals")));
}

#[test]
fn no_secret_is_recorded_or_logged() {
    // Why: people attach recordings and logs to public issues.
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let saved = folder.join("secrets.run");
    let options = ["--token", "sesame", "--save", saved.to_str().expect("a path")];
    let cluster = ServerProcess::start_with("secrets", "", &[&USERS[..], &options].concat());
    assert!(log_in(&mut connect(&cluster), "\0bob\0builder").is_ok() && log_in(&mut connect(&cluster), "\0builder\0mistyped").is_err());
    cluster.assert_prints("Invalid username or password");
    let address = cluster.http_address.clone();
    cluster.interrupt();
    let facts = Command::new(env!("CARGO_BIN_EXE_kafka-playground")).args(["run", "--facts"]).arg(&saved).output().expect("a replay");
    let [recording, log] = [saved, folder.join("secrets.log")].map(|file| fs::read_to_string(file).expect("the file"));
    assert!(recording.contains("checkout"), "{recording}");
    for text in [address, recording, log, String::from_utf8_lossy(&facts.stdout).into_owned()] {
        assert!(["builder", "wonder", "mistyped", "sesame"].iter().all(|secret| !text.contains(secret)), "{text}");
    }
}

#[test]
fn a_generated_authority_is_kept_and_overwrites_nothing() {
    // Why: parallel tests create it at once, clients must still trust it after a restart, and the folder may hold the user's own files.
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("authority");
    _ = fs::remove_dir_all(&folder);
    let (path, root) = (|name: &str| folder.join(name).display().to_string(), || fs::read(folder.join("ca.pem")).expect("the root"));
    std::thread::scope(|scope| {
        for name in ["authority-1", "authority-2", "authority-3", "authority-4"] {
            scope.spawn(|| ServerProcess::start_with(name, "", &["--page", "0", "--tls", &path("")]));
        }
    });
    let before = root();
    #[cfg(unix)]
    for secret in ["ca.key", "client.key", "client.p12"] {
        let permissions = fs::metadata(folder.join(secret)).expect("the file").permissions();
        assert_eq!(std::os::unix::fs::PermissionsExt::mode(&permissions) & 0o077, 0, "only its owner can read {secret}");
    }
    let cluster =
        ServerProcess::start_with("authority", "", &["--page", "0", "--tls", &path(""), "--tls-client-ca", &path("truststore.p12")]);
    assert!(!is_served(&mut connect(&cluster)));
    cluster.assert_prints("the TLS handshake failed");
    assert!(cluster.http_address.contains("/?token="));

    fs::remove_file(folder.join("ca.key")).expect("the key");
    let refused =
        Command::new(env!("CARGO_BIN_EXE_kafka-playground")).args(["serve", "--json", "--tls", &path("")]).output().expect("a run");
    assert_eq!((refused.status.code(), root()), (Some(2), before));
}

#[test]
fn http_needs_the_token_if_the_brokers_need_a_login() {
    // Why: every user of the machine could read the records over HTTP, without a password.
    let mut cluster = ServerProcess::start_with("login-token", "topic orders", &USERS);
    cluster.http_address = cluster.http_address.split_once("/?token=").expect("a generated token").0.to_owned();
    for path in ["GET /records/orders", "GET /run", "POST /command"] {
        assert_eq!(request(&cluster, path, "kill 1").0, 401, "{path}");
    }
}

#[test]
fn the_profile_decides_whether_a_repeated_nonce_is_accepted() {
    // Why: librdkafka before 2.6.1 sends it, and can log in to Kafka 3.9 but not to Kafka 4.
    use base64::prelude::{BASE64_STANDARD, Engine};
    use ring::{digest, hmac, pbkdf2};
    for (profile, error) in [("4.4", 58), ("3.9-kraft", 0)] {
        let cluster = ServerProcess::start_with("nonce", &format!("cluster brokers=1 profile={profile}"), &USERS);
        let mut socket = connect(&cluster);
        assert_eq!(handshake(&mut socket, "SCRAM-SHA-256", 1), Some(0));
        let mut send = |token: String| match exchange(&mut socket, SaslAuthenticateRequest { auth_bytes: token.into() }.into(), 2) {
            Some(Response::SaslAuthenticate(response)) => response,
            other => panic!("{other:?}"),
        };
        let challenge = String::from_utf8_lossy(&send("n,,n=bob,r=own".to_owned()).auth_bytes).into_owned();
        let fields = Vec::from_iter(challenge.split(',').map(|field| &field[2..]));
        let (salt, mut salted) = (BASE64_STANDARD.decode(fields[1]).expect("a salt"), [0; 32]);
        pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, fields[2].parse().expect("iterations"), &salt, b"builder", &mut salted);
        let sign = |key: &[u8], text: &str| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text.as_bytes());
        let (key, last) = (sign(&salted, "Client Key"), format!("c=biws,r=own{}", fields[0]));
        let signature = sign(digest::digest(&digest::SHA256, key.as_ref()).as_ref(), &format!("n=bob,r=own,{challenge},{last}"));
        let proof = Vec::from_iter(key.as_ref().iter().zip(signature.as_ref()).map(|(key, signature)| key ^ signature));
        assert_eq!(send(format!("{last},p={}", BASE64_STANDARD.encode(proof))).error_code, error, "{profile}");
    }
}

//! The HTTP server: serves the page's files, streams the run, and accepts commands.

mod guard;
pub(super) mod page;
mod run;

use super::live::ServerInput;
use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::middleware;
use axum::routing::{get, post};
use axum::serve::ListenerExt;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::mpsc::Sender;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tower_http::compression::{CompressionLayer, CompressionLevel};

/// The shared state of the HTTP handlers: a channel to the simulation thread.
#[derive(Clone)]
struct ClusterHandle {
    inputs: Sender<ServerInput>,
}

/// Starts the HTTP server on `port`, or on the next free port. Returns the bound address.
pub(super) fn serve(runtime: &Handle, host: IpAddr, port: u16, inputs: Sender<ServerInput>) -> io::Result<SocketAddr> {
    let listener = runtime.block_on(bind(host, port)).map_err(|error| io::Error::new(error.kind(), format!("port {port}: {error}")))?;
    let address = listener.local_addr()?;
    let compression = CompressionLayer::new().quality(CompressionLevel::Fastest);
    let routes =
        Router::new().route("/run", get(run::stream_run)).route("/command", post(command)).fallback(get(page::file).layer(compression));
    let routes = routes.layer(middleware::from_fn(guard::check)).with_state(ClusterHandle { inputs });
    // Disable Nagle's algorithm: events are small and should be sent immediately.
    let listener = listener.tap_io(|socket| _ = socket.set_nodelay(true));
    runtime.spawn(async move { axum::serve(listener, routes).await });
    Ok(address)
}

async fn bind(host: IpAddr, mut port: u16) -> io::Result<TcpListener> {
    loop {
        match TcpListener::bind((host, port)).await {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse && port < u16::MAX => port += 1,
            done => return done,
        }
    }
}

/// Handles `POST /command`: runs one command and responds with its answer when it has finished.
async fn command(State(cluster): State<ClusterHandle>, line: String) -> (StatusCode, String) {
    let line = line.trim_end();
    if line.contains('\n') {
        return (StatusCode::BAD_REQUEST, format!("found {} lines, expected one command\n", line.lines().count()));
    }
    let (answer, answered) = oneshot::channel();
    // If the cluster is shutting down, the send fails and drops `answer`, which results in a 503 below.
    _ = cluster.inputs.send(ServerInput::Command { line: line.to_owned(), answer });
    match answered.await {
        Ok(Ok(lines)) => (StatusCode::OK, lines.iter().map(|line| format!("{line}\n")).collect()),
        Ok(Err(why)) => (StatusCode::BAD_REQUEST, format!("{why}\n")),
        Err(_) => (StatusCode::SERVICE_UNAVAILABLE, "the cluster has shut down\n".to_owned()),
    }
}

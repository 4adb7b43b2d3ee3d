//! The page over HTTP: its files, the run as it happens, and the commands that it gives.

mod guard;
pub(super) mod page;
mod run;

use super::live::Input;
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

/// The cluster, as whoever answers a request knows it.
#[derive(Clone)]
struct Cluster {
    inputs: Sender<Input>,
}

/// Serves the cluster's page at a port, or at the next one that is free. Returns where.
pub(super) fn serve(runtime: &Handle, host: IpAddr, port: u16, inputs: Sender<Input>) -> io::Result<SocketAddr> {
    let listener = runtime.block_on(bind(host, port)).map_err(|error| io::Error::new(error.kind(), format!("port {port}: {error}")))?;
    let address = listener.local_addr()?;
    let routes = Router::new().route("/run", get(run::follow)).route("/command", post(command)).fallback(get(page::file));
    let routes = routes.layer(middleware::from_fn(guard::check)).with_state(Cluster { inputs });
    // Events are small, and none should wait for the next one.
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

/// Gives the cluster a line, and returns its answer once there is one.
async fn command(State(cluster): State<Cluster>, line: String) -> (StatusCode, String) {
    let line = line.trim_end();
    if line.contains('\n') {
        return (StatusCode::BAD_REQUEST, format!("found {} lines, expected one command\n", line.lines().count()));
    }
    let (answer, answered) = oneshot::channel();
    // If the cluster is about to end, nobody takes the line, and the answer says so.
    _ = cluster.inputs.send(Input::Command { line: line.to_owned(), answer });
    match answered.await {
        Ok(Ok(lines)) => (StatusCode::OK, lines.iter().map(|line| format!("{line}\n")).collect()),
        Ok(Err(why)) => (StatusCode::BAD_REQUEST, format!("{why}\n")),
        Err(_) => (StatusCode::SERVICE_UNAVAILABLE, "the cluster has ended\n".to_owned()),
    }
}

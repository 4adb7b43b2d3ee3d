//! The HTTP server: serves the page's files, streams the run, accepts commands, and gives the report and the stored records.

mod guard;
pub(super) mod page;
mod run;

use super::checks::RunOutcome;
use super::live::ServerInput;
use super::ports::{ListenerOptions, ensure_unused};
use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::middleware;
use axum::routing::{get, post};
use axum::serve::ListenerExt;
use guard::Guard;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::mpsc::Sender;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tower_http::compression::{CompressionLayer, CompressionLevel};

/// A client connects in the background, so a short test can end first. A report on an unused cluster waits this often for it.
const MAX_UNUSED_RETRIES: usize = 20;
const UNUSED_RETRY_BACKOFF: Duration = Duration::from_millis(100);

/// The shared state of the HTTP handlers: a channel to the simulation thread.
#[derive(Clone)]
struct ClusterHandle {
    inputs: Sender<ServerInput>,
}

impl ClusterHandle {
    /// Sends a question to the simulation thread, and waits for its answer.
    async fn ask<T>(&self, question: impl FnOnce(oneshot::Sender<T>) -> ServerInput) -> Result<T, TextResponse> {
        let (answer, answered) = oneshot::channel();
        // If the cluster is shutting down, the send fails and drops `answer`.
        _ = self.inputs.send(question(answer));
        answered.await.map_err(|_| (StatusCode::SERVICE_UNAVAILABLE, "the cluster has shut down\n".to_owned()))
    }
}

type TextResponse = (StatusCode, String);

/// Starts the HTTP server on `port`, or on the next free port. Returns the bound port.
pub(super) fn serve(
    runtime: &Handle,
    brokers: &ListenerOptions,
    port: u16,
    token: Option<String>,
    inputs: Sender<ServerInput>,
) -> io::Result<u16> {
    let listener = runtime.block_on(bind(brokers.host, port));
    let listener = listener.map_err(|error| io::Error::new(error.kind(), format!("port {port}: {error}")))?;
    let port = listener.local_addr()?.port();
    let guard = Guard { advertised_host: brokers.advertised.as_ref().map(|advertised| advertised.host.clone()), token };
    let routes = Router::new()
        .route("/run", get(run::stream_run))
        .route("/command", post(command))
        .route("/report", get(report))
        .route("/records/{topic}", get(records))
        .route("/", get(page::live_lab).layer(compression()))
        .route("/lab.html", get(page::live_lab).layer(compression()))
        .fallback(get(page::file).layer(compression()))
        .layer(middleware::from_fn_with_state(guard, guard::check))
        .with_state(ClusterHandle { inputs });
    // Disable Nagle's algorithm: events are small and should be sent immediately.
    let listener = listener.tap_io(|socket| _ = socket.set_nodelay(true));
    runtime.spawn(async move { axum::serve(listener, routes).await });
    Ok(port)
}

/// Serves the site without a cluster, until the process ends.
pub(super) async fn serve_site(listener: TcpListener) -> io::Result<()> {
    axum::serve(listener, Router::new().fallback(get(page::file).layer(compression()))).await
}

fn compression() -> CompressionLayer {
    CompressionLayer::new().quality(CompressionLevel::Fastest)
}

/// Listens on `port`, or on the next free port.
pub(super) async fn bind(host: IpAddr, mut port: u16) -> io::Result<TcpListener> {
    loop {
        let address = SocketAddr::new(host, port);
        match async {
            ensure_unused(address)?;
            TcpListener::bind(address).await
        }
        .await
        {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse && port < u16::MAX => port += 1,
            done => return done,
        }
    }
}

/// Handles `POST /command`: runs one command and responds with its answer when it has finished.
async fn command(State(cluster): State<ClusterHandle>, line: String) -> Result<String, TextResponse> {
    let line = line.trim_end().to_owned();
    if line.contains('\n') {
        return Err(bad_request(format!("found {} lines, expected one command", line.lines().count())));
    }
    let lines = cluster.ask(|answer| ServerInput::Command { line, answer }).await?.map_err(bad_request)?;
    Ok(lines.iter().map(|line| format!("{line}\n")).collect())
}

/// Handles `GET /report`: responds with the report that the run would get if it ended now.
async fn report(State(cluster): State<ClusterHandle>) -> Result<TextResponse, TextResponse> {
    let unchecked = || bad_request("this cluster does not check promises; start it with --report".to_owned());
    let mut retries = 0..MAX_UNUSED_RETRIES;
    let (outcome, text) = loop {
        match cluster.ask(ServerInput::Report).await?.ok_or_else(unchecked)? {
            (RunOutcome::Unused, _) if retries.next().is_some() => tokio::time::sleep(UNUSED_RETRY_BACKOFF).await,
            report => break report,
        }
    };
    let status = match outcome {
        RunOutcome::Passed => StatusCode::OK,
        RunOutcome::Failed => StatusCode::CONFLICT,
        RunOutcome::Unused => StatusCode::UNPROCESSABLE_ENTITY,
    };
    Ok((status, text))
}

/// Handles `GET /records/TOPIC`.
async fn records(State(cluster): State<ClusterHandle>, Path(topic): Path<String>) -> Result<String, TextResponse> {
    cluster.ask(|answer| ServerInput::Records { topic, answer }).await?.map_err(bad_request)
}

fn bad_request(why: String) -> TextResponse {
    (StatusCode::BAD_REQUEST, why + "\n")
}

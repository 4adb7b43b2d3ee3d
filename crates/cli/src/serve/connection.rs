//! A client connection: decodes request frames and writes responses. Invalid input affects only the connection that sent it.

use super::live::ServerInput;
use super::release::api_name;
use super::security::{Login, LoginReply, MAX_LOGIN_FRAME_BYTES, Security};
use kafka_wire::{ApiKey, Bytes, Error, Request, RequestHeader, Response};
use std::collections::VecDeque;
use std::mem;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::Sender;
use std::time::{Duration, Instant};
use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{sleep, timeout};

// Kafka's defaults of `socket.request.max.bytes` and `connections.max.idle.ms`.
const MAX_FRAME_BYTES: i32 = 100 << 20;
const IDLE_TIMEOUT: Duration = Duration::from_secs(600);
/// The default of `connection.failed.authentication.delay.ms`.
const FAILED_LOGIN_DELAY: Duration = Duration::from_millis(100);
/// The size of a connection's read buffer. It fits most requests, and is kept small because there can be thousands of connections.
const READ_BUFFER_BYTES: usize = 4 << 10;
/// The maximum number of unanswered requests per connection.
const MAX_IN_FLIGHT_REQUESTS: u32 = 16;
/// How much of a connection is read ahead while its requests wait for a permit.
const MAX_QUEUED_BYTES: usize = 32 << 20;
/// A queued request counts with at least this size, because it is larger in memory than on the wire.
const MIN_QUEUED_REQUEST_BYTES: usize = 512;
/// At most 1 MiB is preallocated for a frame, because its length is untrusted. The buffer grows as more bytes arrive.
const MAX_PREALLOCATED_BYTES: usize = 1 << 20;

/// The id of the next connection. Ids are never reused.
static NEXT_CONNECTION_ID: AtomicU64 = AtomicU64::new(1);

/// The information that the simulation thread needs about a new connection.
pub(crate) struct ConnectionInfo {
    pub(super) number: u64,
    pub(super) broker: i32,
    /// The client's name, taken from its first request.
    pub(super) client: String,
    /// The client library's name and version, if the client sent them.
    pub(super) library: Option<[String; 2]>,
    /// The address at which the client reached the broker.
    pub(super) host: IpAddr,
    /// The client's port and the broker's port, which identify the client's socket.
    pub(super) ports: (u16, u16),
    /// The channel for responses to the client. Dropping it closes the connection.
    pub(super) response_sender: UnboundedSender<OutgoingResponse>,
}

/// A permit for one in-flight request on a connection. The permit is held from forwarding the request until its response is written.
pub(crate) struct RequestPermit {
    /// `None` if the client has gone, so that no response will be written.
    permit: Option<OwnedSemaphorePermit>,
    /// The reply to a step of a login, which replaces the broker's response. The simulation gets an empty request for such a step, so
    /// that it never sees a password, and a broker that is paused or cut off does not reply.
    login_reply: Option<Box<LoginReply>>,
}

/// A response that is ready to be encoded and written to the client.
pub(super) struct OutgoingResponse {
    pub(super) response: Response,
    pub(super) version: i16,
    pub(super) correlation_id: i32,
    pub(super) place: RequestPermit,
}

/// A drop guard that notifies the simulation thread when the connection ends for any reason.
struct CloseGuard {
    number: u64,
    inputs: Sender<ServerInput>,
}

impl Drop for CloseGuard {
    fn drop(&mut self) {
        // Sending fails only when the program is shutting down.
        _ = self.inputs.send(ServerInput::Close(self.number));
    }
}

pub(super) async fn serve(socket: TcpStream, broker: i32, security: Security, inputs: Sender<ServerInput>) {
    let (Ok(peer), Ok(own)) = (socket.peer_addr(), socket.local_addr()) else { return };
    _ = socket.set_nodelay(true);
    let ending = CloseGuard { number: NEXT_CONNECTION_ID.fetch_add(1, Ordering::Relaxed), inputs };
    let (response_sender, responses) = unbounded_channel();
    let (login, response_sender) = (security.new_login(), Some(response_sender));
    let requests = RequestReader { peer, own, broker, login, queued: VecDeque::new(), response_sender, ending };
    let ended = match &security.tls {
        None => requests.exchange(socket.into_split(), responses).await,
        Some(tls) => match timeout(IDLE_TIMEOUT, tls.accept(socket)).await {
            Ok(Ok(stream)) => requests.exchange(tokio::io::split(stream), responses).await,
            // A health check connects and leaves.
            Ok(Err(error)) if error.kind() == std::io::ErrorKind::UnexpectedEof => Ok(()),
            Ok(Err(error)) => Err(format!("the TLS handshake failed: {error}")),
            Err(_) => Err("the TLS handshake took too long".to_owned()),
        },
    };
    if let Err(why) = ended {
        eprintln!("broker {broker} closed the connection from {peer}: {why}");
    }
}

/// Writes responses until the cluster or the client closes the connection.
async fn write(mut to: impl AsyncWrite + Unpin, mut answered: UnboundedReceiver<OutgoingResponse>) -> Result<(), String> {
    while let Some(OutgoingResponse { response, version, correlation_id, place }) = answered.recv().await {
        let LoginReply { frame, failure } =
            place.login_reply.map_or_else(|| LoginReply { frame: response.encode(version, correlation_id), failure: None }, |reply| *reply);
        if failure.is_some() {
            sleep(FAILED_LOGIN_DELAY).await;
        }
        let written = timeout(IDLE_TIMEOUT, async { to.write_all(&frame).await.and(to.flush().await) }).await;
        if written.map_err(|_| "the client does not read its responses".to_owned())?.is_err() || failure.is_some() {
            return failure.map_or(Ok(()), Err);
        }
        drop(place.permit);
    }
    Ok(())
}

/// A request that has been read, and waits for a permit.
struct QueuedRequest {
    header: RequestHeader,
    request: Request,
    login_reply: Option<LoginReply>,
    bytes: usize,
}

struct RequestReader {
    peer: SocketAddr,
    own: SocketAddr,
    broker: i32,
    login: Option<Login>,
    queued: VecDeque<QueuedRequest>,
    /// It is passed to the simulation thread with the first request.
    response_sender: Option<UnboundedSender<OutgoingResponse>>,
    ending: CloseGuard,
}

impl RequestReader {
    /// Reads requests and writes responses until the connection ends.
    async fn exchange(
        mut self,
        (from, to): (impl AsyncRead + Unpin, impl AsyncWrite + Unpin),
        responses: UnboundedReceiver<OutgoingResponse>,
    ) -> Result<(), String> {
        let ended = tokio::select! {
            ended = self.forward_requests(BufReader::with_capacity(READ_BUFFER_BYTES, from)) => ended,
            ended = write(to, responses) => ended,
        };
        // A request that changes something is still served, as in Kafka. The report then also knows that it got no response.
        for queued in mem::take(&mut self.queued).into_iter().filter(|queued| !is_query(&queued.request)) {
            self.forward(queued, None);
        }
        ended
    }

    /// Forwards requests to the simulation thread until the client closes the connection, times out, or sends an invalid request.
    async fn forward_requests(&mut self, mut from: impl AsyncBufRead + Unpin) -> Result<(), String> {
        let places = Arc::new(Semaphore::new(MAX_IN_FLIGHT_REQUESTS as usize));
        let (mut queued_bytes, mut is_refused) = (0, false);
        loop {
            let mut permit = None;
            if let Some(QueuedRequest { request, .. }) = self.queued.front() {
                // Fetch responses are large, so a fetch takes all permits: it waits until all earlier responses have been written.
                let count = if matches!(request, Request::Fetch(_) | Request::ShareFetch(_)) { MAX_IN_FLIGHT_REQUESTS } else { 1 };
                // A client can close the connection while its requests are waiting, and later responses must not count as acks or reads.
                // The end of the stream is seen only by reading ahead.
                tokio::select! {
                    biased;
                    acquired = places.clone().acquire_many_owned(count) => permit = acquired.ok(),
                    _ = from.fill_buf(), if queued_bytes < MAX_QUEUED_BYTES => {}
                }
            }
            if let Some((permit, queued)) = permit.and_then(|permit| Some((permit, self.queued.pop_front()?))) {
                queued_bytes -= queued.bytes;
                self.forward(queued, Some(permit));
                continue;
            }
            let max_bytes = if self.login.as_ref().is_none_or(Login::is_complete) { MAX_FRAME_BYTES } else { MAX_LOGIN_FRAME_BYTES };
            let frame = timeout(IDLE_TIMEOUT, read_frame(&mut from, max_bytes)).await;
            let Some(frame) = frame.map_err(|_| "the connection was idle for too long".to_owned())?? else { return Ok(()) };
            // After a failed login, the connection stays open only until the client has been told.
            if !is_refused {
                let bytes = frame.len().max(MIN_QUEUED_REQUEST_BYTES);
                let (header, request, login_reply) = self.parse(frame)?;
                is_refused = login_reply.as_ref().is_some_and(|reply| reply.failure.is_some());
                queued_bytes += bytes;
                self.queued.push_back(QueuedRequest { header, request, login_reply, bytes });
            }
        }
    }

    /// Passes a request to the simulation thread. The first one opens the connection there.
    fn forward(&mut self, QueuedRequest { header, request, login_reply, .. }: QueuedRequest, permit: Option<OwnedSemaphorePermit>) {
        let connection = self.ending.number;
        if let Some(response_sender) = self.response_sender.take() {
            let (client, library) = (client_name(&header, &request), library(&request));
            let (broker, host, ports) = (self.broker, self.own.ip(), (self.peer.port(), self.own.port()));
            self.send_input(ServerInput::Open(ConnectionInfo {
                number: connection,
                broker,
                client,
                library,
                host,
                ports,
                response_sender,
            }));
        }
        let place = RequestPermit { permit, login_reply: login_reply.map(Box::new) };
        self.send_input(ServerInput::Request { connection, header, request: request.into(), place, since: Instant::now() });
    }

    /// Decodes a frame. If it is a step of the login, also returns the reply.
    fn parse(&mut self, mut frame: Bytes) -> Result<(RequestHeader, Request, Option<LoginReply>), String> {
        if let Some((header, reply)) = self.login.as_mut().and_then(|login| login.on_bare_frame(&frame)) {
            return Ok((header, kafka_wire::SaslHandshakeRequest::default().into(), Some(reply)));
        }
        let header = RequestHeader::decode(&mut frame).map_err(|error| match error {
            Error::UnknownApi(key) => api_name(key).map_or(error.to_string(), |name| format!("the API {name} is not served")),
            error => error.to_string(),
        })?;
        self.login.iter().try_for_each(|login| login.admit(header.api))?;
        let mut request = decode(&header, frame).map_err(|error| format!("in a request of the API {:?}: {error}", header.api))?;
        let reply = self.login.as_mut().and_then(|login| login.on_request(&header, &request));
        if let Request::SaslAuthenticate(request) = &mut request {
            request.auth_bytes.clear();
        }
        Ok((header, request, reply))
    }

    fn send_input(&self, input: ServerInput) {
        // Sending fails only when the program is shutting down.
        _ = self.ending.inputs.send(input);
    }
}

/// Whether a request changes nothing, so that it need not be served once its client has gone.
fn is_query(request: &Request) -> bool {
    use ApiKey::{Fetch, FindCoordinator, ListOffsets, Metadata, OffsetFetch, OffsetForLeaderEpoch};
    matches!(request.api(), Fetch | FindCoordinator | ListOffsets | Metadata | OffsetFetch | OffsetForLeaderEpoch)
}

/// Reads the next frame and strips its length prefix. Returns `None` if the client has closed the connection.
async fn read_frame(from: &mut (impl AsyncRead + Unpin), max_bytes: i32) -> Result<Option<Bytes>, String> {
    let Ok(length) = from.read_i32().await else { return Ok(None) };
    if matches!(length.to_be_bytes(), [0x16, 3, ..]) {
        return Err("found a TLS handshake, expected a Kafka protocol request without TLS; see --tls".to_owned());
    } else if !(0..=max_bytes).contains(&length) {
        return Err(format!("found a frame of {length} bytes, expected a Kafka protocol request of at most {max_bytes}"));
    }
    let length = length as usize;
    let mut frame = Vec::with_capacity(length.min(MAX_PREALLOCATED_BYTES));
    let read = from.take(length as u64).read_to_end(&mut frame).await;
    Ok(read.ok().filter(|read| *read == length).map(|_| frame.into()))
}

/// Decodes a request. An ApiVersions request of an unsupported version is accepted, so that the client gets the error in version 0
/// (KIP-511).
fn decode(header: &RequestHeader, frame: Bytes) -> Result<Request, Error> {
    match Request::decode(header, frame) {
        Err(Error::UnsupportedVersion(_)) if header.api == ApiKey::ApiVersions => Ok(kafka_wire::ApiVersionsRequest::default().into()),
        request => request,
    }
}

/// Returns the client id, or else the name of the client library, or else "client".
fn client_name(header: &RequestHeader, request: &Request) -> String {
    let names = header.client_id.iter().map(ToString::to_string).chain(library(request).map(|[name, _]| name));
    names.into_iter().find(|name| !name.is_empty()).unwrap_or_else(|| "client".to_owned())
}

/// Returns the client library's name and version from an ApiVersions request (KIP-511). Older clients do not send them.
fn library(request: &Request) -> Option<[String; 2]> {
    let Request::ApiVersions(request) = request else { return None };
    let library = [&request.client_software_name, &request.client_software_version].map(ToString::to_string);
    Some(library).filter(|[name, _]| !name.is_empty())
}

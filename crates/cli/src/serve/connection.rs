//! A client's connection: reads frames into requests, and writes the answers. Whatever a client sends, only its own connection suffers.

use super::live::Input;
use kafka_wire::{ApiKey, Bytes, Error, Request, RequestHeader, Response};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::Sender;
use std::time::{Duration, Instant};
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

// Kafka's defaults of `socket.request.max.bytes` and `connections.max.idle.ms`.
const LONGEST_FRAME: i32 = 100 << 20;
const LONGEST_SILENCE: Duration = Duration::from_secs(600);
/// Enough for most requests. There can be thousands of connections.
const BUFFER: usize = 4 << 10;
/// How many requests of a connection are read before the first of them is answered.
const READ_AHEAD: u32 = 16;
/// Memory for a longer frame follows as its bytes arrive: some announce much and say nothing.
const TRUSTED: usize = 1 << 20;

/// No connection gets the number of an earlier one.
static NEXT: AtomicU64 = AtomicU64::new(1);

/// What the cluster knows of a connection.
pub(super) struct Opened {
    pub(super) number: u64,
    pub(super) broker: i32,
    /// What the client calls itself in its first request.
    pub(super) client: String,
    /// The library and its version, if it gives them.
    pub(super) library: Option<[String; 2]>,
    /// The address at which the client reached the broker.
    pub(super) host: IpAddr,
    /// Once the cluster drops this, the connection closes.
    pub(super) answers: UnboundedSender<Answer>,
}

/// A request, or an answer, keeps its place until the client has the answer.
pub(super) type Place = OwnedSemaphorePermit;

pub(super) struct Answer {
    pub(super) response: Response,
    pub(super) version: i16,
    pub(super) correlation_id: i32,
    pub(super) place: Place,
}

/// Tells the cluster when the connection ends, however it does.
struct Ending {
    number: u64,
    inputs: Sender<Input>,
}

impl Drop for Ending {
    fn drop(&mut self) {
        // Without a receiver the program is about to end.
        _ = self.inputs.send(Input::Close(self.number));
    }
}

pub(super) async fn serve(socket: TcpStream, broker: i32, inputs: Sender<Input>) {
    let (Ok(client), Ok(own)) = (socket.peer_addr(), socket.local_addr()) else { return };
    _ = socket.set_nodelay(true);
    let ending = Ending { number: NEXT.fetch_add(1, Ordering::Relaxed), inputs };
    let (from, to) = socket.into_split();
    let (answers, answered) = unbounded_channel();
    let requests = Requests { from: BufReader::with_capacity(BUFFER, from), own, broker, ending };
    let ended = tokio::select! {
        ended = requests.pass_on(answers) => ended,
        ended = write(to, answered) => ended,
    };
    if let Err(why) = ended {
        eprintln!("broker {broker} closes the connection from {client}: {why}");
    }
}

/// Writes answers until the cluster closes the connection, or the client does.
async fn write(mut to: OwnedWriteHalf, mut answered: UnboundedReceiver<Answer>) -> Result<(), String> {
    while let Some(Answer { response, version, correlation_id, place }) = answered.recv().await {
        let frame = response.encode(version, correlation_id);
        let written = timeout(LONGEST_SILENCE, to.write_all(&frame)).await;
        if written.map_err(|_| "it doesn't read its answers".to_owned())?.is_err() {
            break;
        }
        drop(place);
    }
    Ok(())
}

struct Requests {
    from: BufReader<OwnedReadHalf>,
    own: SocketAddr,
    broker: i32,
    ending: Ending,
}

impl Requests {
    /// Passes requests on to the cluster until the client closes the connection, or says something that no client of Kafka's would.
    async fn pass_on(mut self, answers: UnboundedSender<Answer>) -> Result<(), String> {
        let places = Arc::new(Semaphore::new(READ_AHEAD as usize));
        let mut answers = Some(answers);
        loop {
            let Ok(mut place) = places.clone().acquire_owned().await else { return Ok(()) };
            let frame = timeout(LONGEST_SILENCE, self.frame()).await;
            let Some(mut frame) = frame.map_err(|_| "it has been silent for too long".to_owned())?? else { return Ok(()) };
            let header = RequestHeader::decode(&mut frame).map_err(|error| error.to_string())?;
            let request = decode(&header, frame).map_err(|error| error.to_string())?;
            // Records take much memory. A client gets no more of them before it has read the answers so far.
            if matches!(request, Request::Fetch(_) | Request::ShareFetch(_)) {
                let Ok(others) = places.clone().acquire_many_owned(READ_AHEAD - 1).await else { return Ok(()) };
                place.merge(others);
            }
            let connection = self.ending.number;
            if let Some(answers) = answers.take() {
                let (client, library) = (name(&header, &request), library(&request));
                let opened = Opened { number: connection, broker: self.broker, client, library, host: self.own.ip(), answers };
                self.pass(Input::Open(opened));
            }
            self.pass(Input::Request { connection, header, request: request.into(), place, since: Instant::now() });
        }
    }

    fn pass(&self, input: Input) {
        // Without a receiver the program is about to end.
        _ = self.ending.inputs.send(input);
    }

    /// The next frame without its length; `None` if the client has closed the connection.
    async fn frame(&mut self) -> Result<Option<Bytes>, String> {
        let Ok(length) = self.from.read_i32().await else { return Ok(None) };
        if !(0..=LONGEST_FRAME).contains(&length) {
            return Err(format!("found a frame of {length} bytes, expected a request of Kafka's protocol, without TLS"));
        }
        let length = length as usize;
        let mut frame = Vec::with_capacity(length.min(TRUSTED));
        let read = (&mut self.from).take(length as u64).read_to_end(&mut frame).await;
        Ok(read.ok().filter(|read| *read == length).map(|_| frame.into()))
    }
}

/// Reads the request. A client may ask for the versions in one that is too new; it is told so in the oldest one (KIP-511).
fn decode(header: &RequestHeader, frame: Bytes) -> Result<Request, Error> {
    match Request::decode(header, frame) {
        Err(Error::UnsupportedVersion(_)) if header.api == ApiKey::ApiVersions => Ok(kafka_wire::ApiVersionsRequest::default().into()),
        request => request,
    }
}

/// The name that a client gives itself, or that of its library.
fn name(header: &RequestHeader, request: &Request) -> String {
    let names = header.client_id.iter().map(ToString::to_string).chain(library(request).map(|[name, _]| name));
    names.into_iter().find(|name| !name.is_empty()).unwrap_or_else(|| "client".to_owned())
}

/// Clients name their library and its version in their first request (KIP-511); older ones don't.
fn library(request: &Request) -> Option<[String; 2]> {
    let Request::ApiVersions(request) = request else { return None };
    let library = [&request.client_software_name, &request.client_software_version].map(ToString::to_string);
    Some(library).filter(|[name, _]| !name.is_empty())
}

//! Plays a conversation against a cluster over TCP.

use crate::schema::{Message, Reader, list, text};
use crate::symbols::Symbols;
use crate::{Action, Conversation, records, visit_fields};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

/// Stands for the response if the broker closes or refuses the connection.
pub const CLOSED: &str = "connection closed";
/// Stands for the response if the broker is still holding the request, or never responds to it.
pub const NO_RESPONSE: &str = "no response";

/// How long to wait for a response that should come.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
/// How many pauses to wait for a response that may never come, or for brokers to catch up.
const PATIENCE: u32 = 8;
/// A broker takes 50 ms or more to ask the controller for a topic that a Metadata request has not found.
const AUTO_CREATION_DELAY: Duration = Duration::from_millis(100);
const CORRELATION_ID: i32 = 7;
/// The client that the session uses for its own requests.
const OBSERVER: &str = "observer";

/// The connections to a cluster, and the symbols that have a value in it.
pub struct Session<'a> {
    brokers: Vec<SocketAddr>,
    pause: Duration,
    wait: &'a dyn Fn(Duration),
    symbols: Symbols,
    connections: BTreeMap<(String, i32), Connection>,
}

struct Connection {
    socket: TcpStream,
    /// The request whose response has not been read yet.
    pending: Option<SentRequest>,
}

#[derive(Clone)]
struct SentRequest {
    api: String,
    version: i16,
    body: Value,
}

impl<'a> Session<'a> {
    /// `brokers` has the addresses of the brokers 1, 2, … and `pause` is the time in which the cluster finishes background work, such as
    /// writing a transaction's markers. `wait` lets time pass on the cluster's clock.
    pub fn new(brokers: &[SocketAddr], pause: Duration, wait: &'a dyn Fn(Duration)) -> Self {
        Session { brokers: brokers.to_vec(), pause, wait, symbols: Symbols::new(brokers), connections: BTreeMap::new() }
    }

    /// Plays a conversation, and returns it with this cluster's responses. `command` runs a line of the scenario language. The cluster
    /// must be running already.
    ///
    /// # Errors
    /// Fails if a request does not fit its definition, or if `command` fails. A malformed response is returned as a string.
    pub fn play(
        &mut self,
        conversation: &Conversation,
        command: &mut dyn FnMut(&str) -> Result<(), String>,
    ) -> Result<Conversation, String> {
        let mut played = conversation.clone();
        self.settle();
        for step in &mut played.steps {
            let at_line = |error: String| format!("line {}: {error}", step.line_no);
            let recorded = std::mem::take(&mut step.responses);
            match &step.action {
                Action::Command(line) if line.starts_with("cluster ") => {}
                Action::Command(line) => {
                    command(line).map_err(at_line)?;
                    self.settle();
                }
                Action::Response { client, broker } => step.responses.push(self.finish(client, *broker, recorded.first())),
                Action::Request { client, broker, api, versions, body } => {
                    for (index, version) in versions.clone().enumerate() {
                        let mut request = SentRequest { api: api.clone(), version, body: body.clone() };
                        self.symbols.resolve(&mut request.body, version);
                        self.send(client, *broker, request).map_err(at_line)?;
                        step.responses.push(self.finish(client, *broker, recorded.get(index)));
                    }
                }
            }
        }
        Ok(played)
    }

    /// Receives a response, waits until the request has taken effect everywhere, and replaces the response's ids with symbols.
    fn finish(&mut self, client: &str, broker: i32, recorded: Option<&Value>) -> Value {
        let pending = self.connections.get(&(client.to_owned(), broker)).and_then(|connection| connection.pending.clone());
        let Some(request) = pending else { return CLOSED.into() };
        let may_wait = matches!(&*request.api, "JoinGroup" | "SyncGroup") || request.body["Acks"] == 0;
        let is_brief = recorded.map_or(may_wait, |recorded| recorded == NO_RESPONSE);
        let mut response = self.receive(client, broker, if is_brief { self.pause * PATIENCE } else { RESPONSE_TIMEOUT });
        if has_background_work(&request) && !is_rejection(&response) {
            if request.api == "Metadata" && has_error(&response) {
                (self.wait)(AUTO_CREATION_DELAY);
            }
            self.settle();
        }
        self.symbols.learn(client, &request.api, &request.body, &response);
        self.symbols.symbolize(&mut response);
        response
    }

    fn send(&mut self, client: &str, broker: i32, request: SentRequest) -> Result<(), String> {
        let message = Message::named(&format!("{}Request", request.api), request.version)?;
        let mut frame = [message.api_key().to_be_bytes(), request.version.to_be_bytes()].concat();
        frame.extend(CORRELATION_ID.to_be_bytes());
        frame.extend((client.len() as i16).to_be_bytes());
        frame.extend(client.bytes().chain(message.is_flexible().then_some(0)));
        message.encode(&request.body, &mut frame)?;
        let address = self.brokers.get(broker as usize - 1).ok_or_else(|| format!("there is no broker {broker}"))?;
        // A broker reads no request while it holds an earlier one of that connection, and a restarted broker has closed its connections.
        let key = (client.to_owned(), broker);
        let idle = self.connections.remove(&key).filter(|open| open.pending.is_none() && is_open(&open.socket));
        if let Some(mut socket) = idle.map(|open| open.socket).or_else(|| TcpStream::connect_timeout(address, RESPONSE_TIMEOUT).ok())
            && socket.write_all(&[&(frame.len() as i32).to_be_bytes(), &*frame].concat()).is_ok()
        {
            self.connections.insert(key, Connection { socket, pending: Some(request) });
        }
        Ok(())
    }

    fn receive(&mut self, client: &str, broker: i32, timeout: Duration) -> Value {
        let Some(Connection { socket, pending }) = self.connections.get_mut(&(client.to_owned(), broker)) else { return CLOSED.into() };
        let mut length = [0; 4];
        let frame = socket.set_read_timeout(Some(timeout)).and_then(|()| socket.read_exact(&mut length)).and_then(|()| {
            let mut frame = vec![0; u32::from_be_bytes(length) as usize];
            socket.read_exact(&mut frame).map(|()| frame)
        });
        if frame.as_ref().is_err_and(|error| matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut)) {
            return NO_RESPONSE.into();
        }
        let (Ok(frame), Some(request)) = (frame, pending.take()) else { return CLOSED.into() };
        decode_response(&request, &frame).unwrap_or_else(|error| format!("malformed response: {error}").into())
    }

    fn observe(&mut self, broker: i32, api: &str, version: i16, body: Value) -> Value {
        let sent = self.send(OBSERVER, broker, SentRequest { api: api.to_owned(), version, body });
        sent.map_or(Value::Null, |()| self.receive(OBSERVER, broker, self.pause * PATIENCE))
    }

    /// Waits until all brokers have applied the same metadata, and binds the ids of new topics.
    fn settle(&mut self) {
        // ApiVersions reports how much of the metadata log a broker has applied.
        let offsets = |session: &mut Session| -> Vec<i64> {
            let software = json!({"ClientSoftwareName": OBSERVER, "ClientSoftwareVersion": "1"});
            let brokers = 1..=session.brokers.len() as i32;
            brokers.filter_map(|id| session.observe(id, "ApiVersions", 3, software.clone())["FinalizedFeaturesEpoch"].as_i64()).collect()
        };
        (self.wait)(self.pause);
        let newest = offsets(self).into_iter().max();
        for _ in 0..PATIENCE {
            let is_applied = offsets(self).into_iter().min() >= newest;
            (self.wait)(self.pause);
            if is_applied {
                break;
            }
        }
        // On a busy machine, no broker may respond in time at the first attempt.
        for broker in (1..=self.brokers.len() as i32).cycle().take(3 * self.brokers.len()) {
            let metadata = self.observe(broker, "Metadata", 12, json!({}));
            for topic in list(&metadata["Topics"]) {
                self.symbols.bind(format!("$id:{}", text(&topic["Name"])), &topic["TopicId"]);
            }
            if metadata["ClusterId"].is_string() {
                return self.symbols.bind("$cluster".to_owned(), &metadata["ClusterId"]);
            }
        }
    }
}

fn is_open(socket: &TcpStream) -> bool {
    let peeked = socket.set_nonblocking(true).and_then(|()| socket.peek(&mut [0]));
    socket.set_nonblocking(false).is_ok() && peeked.is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
}

fn decode_response(request: &SentRequest, frame: &[u8]) -> Result<Value, String> {
    let from = &mut Reader(frame);
    if from.int(4)? != i64::from(CORRELATION_ID) {
        return Err("the correlation id is wrong".to_owned());
    }
    // ApiVersions has no tagged fields in its header, and rejects an unknown version in version 0 (KIP-511).
    let is_api_versions = request.api == "ApiVersions";
    let version = if is_api_versions && from.0.starts_with(&[0, 35]) { 0 } else { request.version };
    let message = Message::named(&format!("{}Response", request.api), version)?;
    if message.is_flexible() && !is_api_versions {
        from.unsigned_varint()?;
    }
    let mut response = message.decode(from)?;
    let topics = response.get_mut("Responses").and_then(Value::as_array_mut).into_iter().flatten();
    for topic in topics.filter(|topic| matches!(text(&topic["Topic"]), "__consumer_offsets" | "__transaction_state")) {
        let mut partitions = topic["Partitions"].as_array_mut().into_iter().flatten();
        partitions.try_for_each(|partition| records::decode_coordinator_records(&mut partition["Records"]))?;
    }
    if from.0.is_empty() { Ok(response) } else { Err(format!("{} bytes are left over", from.0.len())) }
}

/// Whether the cluster may go on working on a request after it has responded.
fn has_background_work(SentRequest { api, body, .. }: &SentRequest) -> bool {
    match &**api {
        "Metadata" => body["AllowAutoTopicCreation"] != false,
        "Produce" | "ElectLeaders" | "UnregisterBroker" | "InitProducerId" | "EndTxn" | "WriteTxnMarkers" | "ConsumerGroupHeartbeat" => {
            true
        }
        "JoinGroup" | "LeaveGroup" | "ShareGroupHeartbeat" | "ShareFetch" | "ShareAcknowledge" => true,
        _ => ["Create", "Delete", "Alter", "Incremental"].iter().any(|verb| api.starts_with(verb)),
    }
}

/// Whether a response has a top-level error, so that its request changed nothing.
fn is_rejection(response: &Value) -> bool {
    !matches!(text(&response["ErrorCode"]), "" | "CONCURRENT_TRANSACTIONS" | "MEMBER_ID_REQUIRED")
}

/// Whether a response has an error at any level.
pub fn has_error(response: &Value) -> bool {
    let mut found = response.is_string();
    visit_fields("", &mut response.clone(), &mut |name, _| found |= name.ends_with("ErrorCode"));
    found
}

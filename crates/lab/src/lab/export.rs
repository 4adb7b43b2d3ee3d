//! Exports a run for other tools: its facts as JSON lines, or the whole run as Chrome trace events, which Perfetto can open.

use super::messages::{DeliveryStatus, MessageTracker, TrackedMessage};
use super::{Lab, Replay};
use crate::cluster::trace::TraceEntry;
use crate::kafka::protocol::{Request, Response};
use crate::language::print::Quoted;
use crate::sim::{EPOCH, Micros, NodeId, SortedMap};
use crate::world::{World, canon};

/// A fact as a line of JSON, with its time in microseconds since the start.
///
/// `{"time":3004512,"node":"broker-1","fact":"HighWatermarkAdvanced","text":"orders-0 from=0 to=1"}`
pub fn json_line(world: &World, entry: &TraceEntry) -> String {
    let (name, text) = name_and_text(world, entry);
    let (time, node) = (entry.at - EPOCH, world.name(entry.node));
    format!("{{\"time\":{time},\"node\":{},\"fact\":{},\"text\":{}}}\n", Quoted(&node), Quoted(&name), Quoted(&text))
}

/// The run up to the playhead in the Trace Event Format: every node is a thread, a message is an arrow between two slices, and facts and
/// commands are instants.
pub fn chrome_trace(lab: &Lab) -> String {
    let commands = &lab.commands()[..lab.applied_count()];
    let mut trace = Trace::default();
    for recorded in commands {
        let (name, at) = (recorded.command.to_string(), recorded.when.at - EPOCH);
        trace
            .events
            .push(format!("\"name\":{},\"pid\":1,\"tid\":0,\"ts\":{at},\"ph\":\"i\",\"s\":\"g\",\"cat\":\"command\"", Quoted(&name)));
    }
    let (mut at, mut messages) = (Replay::default(), MessageTracker::default());
    while at.position() < lab.playhead.position() && at.step(commands) {
        for entry in at.world.drain_facts() {
            let (name, text) = name_and_text(&at.world, &entry);
            let kind = format!("\"ph\":\"i\",\"s\":\"t\",\"cat\":\"fact\",\"args\":{{\"text\":{}}}", Quoted(&text));
            trace.add(&at.world, entry.node, entry.at, &name, &kind);
        }
        let name = |_: &_, request: &Request, response: Option<&Response>| {
            Some(format!("{} {}", request.api().name(), if response.is_some() { "response" } else { "request" }))
        };
        for message in messages.observe(&at.world, name) {
            trace.message(&at.world, &message);
        }
    }
    messages.into_in_flight().for_each(|message| trace.message(&at.world, &message));
    format!("{{\"traceEvents\":[\n{{{}}}\n]}}\n", trace.events.join("},\n{"))
}

/// Splits a fact's canonical text into the fact's name and the remaining text.
fn name_and_text(world: &World, entry: &TraceEntry) -> (String, String) {
    let fact = canon::format_fact(world, &entry.fact);
    fact.split_once(' ').map_or((fact.clone(), String::new()), |(name, text)| (name.to_owned(), text.to_owned()))
}

#[derive(Default)]
struct Trace {
    /// The JSON fields of each event.
    events: Vec<String>,
    threads: SortedMap<NodeId, usize>,
}

impl Trace {
    /// Adds an event on a node's thread. `kind` holds the JSON fields specific to the event type.
    fn add(&mut self, world: &World, node: NodeId, at: Micros, name: &str, kind: &str) {
        let next = self.threads.len() + 1;
        let tid = *self.threads.entry(node).or_insert(next);
        if tid == next {
            let name = world.name(node);
            self.events
                .push(format!("\"name\":\"thread_name\",\"pid\":1,\"tid\":{tid},\"ph\":\"M\",\"args\":{{\"name\":{}}}", Quoted(&name)));
        }
        self.events.push(format!("\"name\":{},\"pid\":1,\"tid\":{tid},\"ts\":{},{kind}", Quoted(name), at - EPOCH));
    }

    /// Adds a message as an arrow between two slices. The arrow has an end only if the message arrived.
    fn message(&mut self, world: &World, message: &TrackedMessage<String>) {
        let (id, name) = (message.id, &message.data);
        let mut end = |node: NodeId, at: Micros, arrow: &str| {
            self.add(world, node, at, name, "\"ph\":\"X\",\"dur\":1,\"cat\":\"message\"");
            self.add(world, node, at, name, &format!("{arrow},\"id\":{id},\"cat\":\"message\""));
        };
        end(message.from, message.sent_at, "\"ph\":\"s\"");
        if matches!(message.status, DeliveryStatus::Arrived | DeliveryStatus::Unread) {
            end(message.to, message.seen_at, "\"ph\":\"f\",\"bp\":\"e\"");
        }
    }
}

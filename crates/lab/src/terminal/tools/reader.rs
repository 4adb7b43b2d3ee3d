//! The loop of a tool that consumes: it prints each record, until it has enough, times out or is interrupted.

use super::client::{KILLED, ToolClient};
use crate::kafka::clients::consumer::{ConsumedRecord, ConsumerMemberState};
use crate::kafka::errors::Exception;
use crate::kafka::fact::Fact;
use crate::language::command::{Acknowledgement, Command};
use crate::sim::{MILLISECOND, Micros, SECOND};
use crate::terminal::Subject;
use crate::terminal::process::{Activity, INTERRUPTED, Io, Program};
use std::fmt::Debug;

/// How long a consumer may take to get its partitions, or the records that it was asked for, before a scenario goes on without it.
const PATIENCE: Micros = 15 * SECOND;
/// The shortest time between two looks at all of a consumer's positions.
const SCAN_INTERVAL: Micros = 50 * MILLISECOND;

/// How a tool prints what its consumer gets.
pub(super) trait Printer: Clone + Debug + 'static {
    /// The text for a record, with its line break.
    fn format(&self, io: &Io, record: &ConsumedRecord) -> String;

    /// The consumer has thrown an exception, or has had no record in time. The tool then ends.
    fn on_error(&self, io: &mut Io, error: Exception);

    fn on_fact(&mut self, _io: &mut Io, _client: &ToolClient, _fact: &Fact) {}

    /// Looks at the consumer's positions. Returns true if the tool is to end.
    fn on_positions(&mut self, _io: &mut Io, _client: &ToolClient) -> bool {
        false
    }

    /// The consumer has closed, after this many records.
    fn finish(&mut self, io: &mut Io, count: usize);
}

/// When a tool ends by itself, and what it does with a share group's records.
#[derive(Clone, Debug, Default)]
pub(super) struct Limits {
    pub(super) records: Option<usize>,
    /// The longest wait for a record.
    pub(super) silence: Option<Micros>,
    pub(super) acknowledgement: Option<Acknowledgement>,
}

#[derive(Clone, Debug)]
pub(super) struct Reader<P> {
    client: ToolClient,
    printer: P,
    limits: Limits,
    count: usize,
    /// The time of the start or of the last record.
    active_at: Micros,
    alarm: Micros,
    scanned_at: Micros,
    is_listening: bool,
    /// Whether the tool waits until its last acknowledgements are confirmed.
    is_ending: bool,
    status: u8,
}

impl<P: Printer> Reader<P> {
    pub(super) fn new(client: ToolClient, printer: P, limits: Limits, now: Micros) -> Box<Reader<P>> {
        Box::new(Reader {
            client,
            printer,
            limits,
            count: 0,
            active_at: now,
            alarm: 0,
            scanned_at: 0,
            is_listening: false,
            is_ending: false,
            status: 0,
        })
    }

    fn print_records(&mut self, io: &mut Io) {
        let node = self.client.node;
        let wanted = self.limits.records.map_or(usize::MAX, |limit| limit.saturating_sub(self.count));
        let mut records = match io.cluster.consumer_mut(node) {
            Some(consumer) => consumer.client.drain_records(wanted),
            None => io.cluster.share_consumer_mut(node).map(|share| share.client.drain_records()).unwrap_or_default(),
        };
        records.truncate(wanted);
        if records.is_empty() {
            return;
        }
        (self.count, self.active_at) = (self.count + records.len(), io.cluster.now);
        for record in &mut records {
            if record.record.filler_bytes > 0 {
                record.record.value = record.record.whole_value().map(Into::into);
            }
            let text = self.printer.format(io, record);
            io.write(text, Some(Subject::Record(record.partition.clone(), record.offset).into()));
        }
        if let Some(answer) = self.limits.acknowledgement {
            // Another `poll()` would acquire the released records again.
            if Some(self.count) == self.limits.records {
                self.client.apply(io, &Command::Poll { consumer: self.client.name.clone(), on: false });
            }
            let records = Some(records.into_iter().map(|record| (record.partition, record.offset)).collect());
            self.client.apply(io, &Command::Acknowledge { consumer: self.client.name.clone(), records, answer });
        }
    }

    /// Whether the consumer has partitions and knows where to read each.
    fn has_positions(&self, io: &Io) -> bool {
        let Some(consumer) = io.cluster.consumer(self.client.node).map(|consumer| &consumer.client) else {
            return self.count > 0;
        };
        let is_stable = consumer.membership().is_none_or(|membership| membership.state == ConsumerMemberState::Stable);
        is_stable && consumer.positions().next().is_some() && consumer.position_deadline(io.cluster.now).is_none()
    }

    /// Returns true if the tool has a reason to end.
    fn read(&mut self, io: &mut Io, error: Option<Exception>) -> bool {
        let now = io.cluster.now;
        if !self.is_listening && self.limits.silence.is_none() {
            self.is_listening = now >= self.active_at + PATIENCE || (self.limits.records.is_none() && self.has_positions(io));
        }
        let deadline = self.limits.silence.or((!self.is_listening).then_some(PATIENCE)).map(|span| self.active_at + span);
        if let Some(deadline) = deadline.filter(|deadline| self.alarm <= now && now < *deadline) {
            io.cluster.set_alarm(deadline);
            self.alarm = deadline;
        }
        if Some(self.count) == self.limits.records || io.is_unread {
            return true;
        }
        if let Some(error) = error.or(self.limits.silence.filter(|silence| now >= self.active_at + silence).map(|_| Exception::TimedOut)) {
            self.printer.on_error(io, error);
            return true;
        }
        let scans = self.active_at == now || now >= self.scanned_at + SCAN_INTERVAL;
        self.scanned_at = if scans { now } else { self.scanned_at };
        scans && self.printer.on_positions(io, &self.client)
    }
}

impl<P: Printer> Program for Reader<P> {
    fn poll(&mut self, io: &mut Io) -> Option<u8> {
        self.client.warn(io);
        self.print_records(io);
        let mut error = None;
        for entry in self.client.take_facts(io) {
            self.printer.on_fact(io, &self.client, &entry.fact);
            if let Fact::ConsumerFailed { error: thrown } = entry.fact {
                error = Some(thrown);
            }
        }
        if io.is_interrupted {
            self.status = INTERRUPTED;
        }
        self.is_ending = self.is_ending || io.is_interrupted || self.read(io, error);
        let is_acknowledging = io.cluster.share_consumer(self.client.node).is_some_and(|share| share.client.is_acknowledging());
        if self.is_ending && (io.is_interrupted || !is_acknowledging) {
            self.client.close(io);
        }
        if !self.client.has_ended(io) {
            return None;
        }
        self.printer.finish(io, self.count);
        Some(if self.is_ending { self.status } else { KILLED })
    }

    fn activity(&self) -> Activity {
        if self.is_listening && !self.is_ending { Activity::Listening } else { Activity::Working }
    }
}

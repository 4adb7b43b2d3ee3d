//! The detail view of a producer: its batches in sequence number order, its requests in flight, and the timers of one batch.

use crate::kafka::clients::producer::{BatchReport, BatchState};
use crate::kafka::errors::ErrorCode;
use crate::kafka::record::{RecordId, TopicPartition};
use crate::sim::{Micros, NodeId};
use crate::world::World;
use std::collections::{BTreeMap, BTreeSet};

/// The number of partitions up to which every partition gets a row. With more, only partitions with pending records get a row.
const MAX_ROWS: usize = 6;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProducerInside {
    /// The producer id and epoch.
    pub identity: Option<(i64, i16)>,
    /// The used and the total bytes of `buffer.memory`.
    pub memory: (i64, i64),
    /// The number of records whose `send()` is still waiting for metadata or memory.
    pub blocked: usize,
    pub rows: Vec<PartitionBatches>,
    /// The number of partitions that are not shown.
    pub others: usize,
    /// `max.in.flight.requests.per.connection`.
    pub max_in_flight: usize,
    pub connections: Vec<ConnectionView>,
    /// The batch that is shown in detail.
    pub selected_batch: Option<BatchLifecycle>,
}

/// The producer's batches for one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionBatches {
    pub partition: TopicPartition,
    /// The leader according to the producer's metadata.
    pub leader: Option<i32>,
    pub batches: Vec<BatchView>,
    /// Whether the partition had earlier batches than those shown.
    pub older: bool,
    /// The number of later records that don't fit into the row.
    pub more: usize,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BatchView {
    /// The batch's records, with their sequence numbers.
    pub records: Vec<(RecordId, Option<i32>)>,
    pub state: BatchState,
    /// How many requests have carried the batch.
    pub tries: usize,
    /// The remaining linger time or retry backoff.
    pub left: Option<Micros>,
    pub is_picked: bool,
}

/// A connection to a broker, with its in-flight requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConnectionView {
    pub broker: i32,
    /// For each Produce request, the number of records per partition.
    pub requests: Vec<Vec<(TopicPartition, usize)>>,
    /// The number of other in-flight requests, which also count towards the limit.
    pub others: usize,
}

/// The history of one batch, from `send()` until it is acknowledged or fails.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BatchLifecycle {
    pub partition: TopicPartition,
    /// The first and last sequence number.
    pub sequences: Option<(i32, i32)>,
    pub records: usize,
    pub state: BatchState,
    pub tries: usize,
    /// How the last request failed.
    pub error: Option<ErrorCode>,
    pub created_at: Micros,
    /// The time at which the batch completed, or the current time if it is still pending.
    pub until: Micros,
    /// Past events and scheduled timer events, in time order.
    pub steps: Vec<(Micros, BatchEvent)>,
    pub timers: Vec<BatchTimer>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum BatchEvent {
    Created,
    Sent,
    /// A request that carried the batch failed.
    Refused,
    Acknowledged,
    Failed,
    Now,
    /// The batch will be sent or retried.
    WillGo,
    /// The request will time out unless a response arrives.
    WillTimeOut,
    /// The batch will fail unless it is acknowledged first.
    WillFail,
}

/// A timer of a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BatchTimer {
    /// The name of the configuration that sets the timer's duration.
    pub name: &'static str,
    pub length: Micros,
    /// The periods in which the timer ran.
    pub runs: Vec<(Micros, Micros)>,
    /// The time at which the timer expires, or `None` if it is not running.
    pub ends_at: Option<Micros>,
}

/// Builds the detail view of a producer. `picked` is a record whose batch is shown in detail, and `room` is the number of records that fit
/// in a row.
pub fn build_producer_view(world: &World, node: NodeId, picked: Option<RecordId>, room: usize) -> Option<ProducerInside> {
    let client = &world.producer(node)?.client;
    let reports = client.batches();
    let picked = pick(&reports, picked);
    let mut partitions: BTreeMap<&TopicPartition, Vec<&BatchReport>> = BTreeMap::new();
    for report in &reports {
        partitions.entry(&report.partition).or_default().push(report);
    }
    let is_open = |batches: &Vec<&BatchReport>| batches.iter().any(|batch| !batch.state.has_ended());
    let all = partitions.len();
    if all > MAX_ROWS {
        partitions.retain(|_, batches| is_open(batches));
    }
    let config = client.config();
    let linger = config.linger;
    let rows: Vec<PartitionBatches> = partitions
        .into_iter()
        .take(MAX_ROWS)
        .map(|(partition, batches)| {
            let leader = client.metadata().leader(partition).map(|(leader, _)| leader.0);
            row(world.now, linger, partition.clone(), leader, &batches, picked, room)
        })
        .collect();
    let open: usize = reports.iter().filter(|report| !report.state.has_ended()).map(|report| report.records.len()).sum();
    Some(ProducerInside {
        identity: client.producer_id_and_epoch(),
        memory: (client.memory_bytes(), config.buffer_memory),
        blocked: client.pending_records() - open,
        others: all - rows.len(),
        rows,
        max_in_flight: config.max_in_flight,
        connections: connections(world, node),
        selected_batch: picked.map(|report| batch_lifecycle(world, node, report, room)),
    })
}

/// Picks the batch to show in detail. In order of preference: the batch that contains `record`, the oldest retrying batch, the oldest
/// pending batch, the last batch to complete.
fn pick(reports: &[BatchReport], record: Option<RecordId>) -> Option<&BatchReport> {
    let asked = record.and_then(|record| reports.iter().find(|report| report.records.contains(&record)));
    let oldest = |is: fn(&BatchReport) -> bool| reports.iter().filter(|report| is(report)).min_by_key(|report| report.created_at);
    let retrying = || oldest(|report| report.state == BatchState::Retrying);
    let open = || oldest(|report| !report.state.has_ended());
    asked.or_else(retrying).or_else(open).or_else(|| reports.iter().max_by_key(|report| report.ended_at))
}

fn row(
    now: Micros,
    linger: Micros,
    partition: TopicPartition,
    leader: Option<i32>,
    reports: &[&BatchReport],
    picked: Option<&BatchReport>,
    room: usize,
) -> PartitionBatches {
    let mut total: usize = reports.iter().map(|report| report.records.len()).sum();
    let mut first = 0;
    while let Some(report) = reports.get(first).filter(|report| total > room && report.state.has_ended() && first + 1 < reports.len()) {
        total -= report.records.len();
        first += 1;
    }
    let mut left = room;
    let mut batches = Vec::new();
    for report in &reports[first..] {
        let numbers = (0..).map(|at| report.first_sequence.map(|first| first.wrapping_add(at) & i32::MAX));
        let records: Vec<_> = report.records.iter().copied().zip(numbers).take(left).collect();
        left -= records.len();
        if !records.is_empty() {
            let waits_until = match report.state {
                BatchState::Filling => Some(report.created_at + linger),
                BatchState::Retrying => report.attempts.last().and_then(|last| last.failed).map(|(_, _, retry_at)| retry_at),
                _ => None,
            };
            batches.push(BatchView {
                records,
                state: report.state,
                tries: tries(report),
                left: waits_until.map(|at| at - now).filter(|left| *left > 0),
                is_picked: picked.is_some_and(|picked| std::ptr::eq(picked, *report)),
            });
        }
    }
    PartitionBatches { partition, leader, older: first > 0, more: total - (room - left), batches }
}

fn tries(report: &BatchReport) -> usize {
    report.attempts.len() + report.omitted_attempts as usize
}

fn connections(world: &World, node: NodeId) -> Vec<ConnectionView> {
    let Some(producer) = world.producer(node) else { return Vec::new() };
    let requests = producer.client.in_flight_requests();
    let brokers = world.brokers.keys().copied();
    brokers
        .map(|broker| {
            let to = NodeId(broker);
            let requests: Vec<_> = requests.iter().filter(|(other, _)| *other == to).map(|(_, carries)| carries.clone()).collect();
            ConnectionView { broker, others: producer.client.metadata().in_flight_count(to).saturating_sub(requests.len()), requests }
        })
        .collect()
}

fn batch_lifecycle(world: &World, node: NodeId, report: &BatchReport, room: usize) -> BatchLifecycle {
    let now = world.now;
    let until = report.ended_at.unwrap_or(now);
    let is_open = report.ended_at.is_none();
    // Show as many of the latest requests as fit on the axis.
    let shown = &report.attempts[report.attempts.len().saturating_sub((room / 6).max(1))..];
    let mut steps = BTreeSet::new();
    steps.insert((report.created_at, BatchEvent::Created));
    for one in shown {
        steps.insert((one.sent_at, BatchEvent::Sent));
        steps.extend(one.failed.map(|(at, ..)| (at, BatchEvent::Refused)));
    }
    let end = if report.state == BatchState::Acknowledged { BatchEvent::Acknowledged } else { BatchEvent::Failed };
    steps.insert((until, if is_open { BatchEvent::Now } else { end }));
    let mut timers = Vec::new();
    if let Some(client) = world.producer(node).map(|producer| &producer.client) {
        let config = client.config();
        let runs_until = |at: Micros| Some(at).filter(|at| is_open && *at > now);
        let sent_at = report.attempts.first().map(|first| first.sent_at);
        let linger_ends = report.created_at + config.linger;
        let is_filling = report.state == BatchState::Filling;
        timers.push(BatchTimer {
            name: "linger.ms",
            length: config.linger,
            runs: vec![(report.created_at, linger_ends.min(sent_at.unwrap_or(until)))],
            ends_at: runs_until(linger_ends).filter(|_| is_filling),
        });
        let in_flight = shown.last().filter(|last| last.failed.is_none() && report.state == BatchState::InFlight);
        let times_out_at = in_flight.and_then(|last| runs_until(client.request_times_out_at(last.sent_at)));
        steps.extend(times_out_at.map(|at| (at, BatchEvent::WillTimeOut)));
        timers.push(BatchTimer {
            name: "request.timeout.ms",
            length: config.client.request_timeout,
            runs: shown.iter().map(|one| (one.sent_at, one.failed.map_or(until, |(at, ..)| at))).collect(),
            ends_at: times_out_at,
        });
        let next_sent = shown.iter().skip(1).map(|one| one.sent_at).chain([until]);
        let pauses = shown.iter().zip(next_sent).filter_map(|(one, next)| one.failed.map(|(at, _, retry_at)| (at, retry_at.min(next))));
        let retry_at = shown.last().and_then(|last| last.failed).map(|(_, _, retry_at)| retry_at);
        timers.push(BatchTimer {
            name: "retry.backoff.ms",
            length: config.client.retry_backoff,
            runs: pauses.collect(),
            ends_at: retry_at.and_then(runs_until),
        });
        let fails_at = report.created_at + config.delivery_timeout;
        timers.push(BatchTimer {
            name: "delivery.timeout.ms",
            length: config.delivery_timeout,
            runs: vec![(report.created_at, until)],
            ends_at: runs_until(fails_at),
        });
        let goes_at = retry_at.or(Some(linger_ends).filter(|_| is_filling)).and_then(runs_until);
        steps.extend(goes_at.map(|at| (at, BatchEvent::WillGo)));
        steps.extend(runs_until(fails_at).map(|at| (at, BatchEvent::WillFail)));
    }
    let last = |first: i32| first.wrapping_add(report.records.len() as i32 - 1) & i32::MAX;
    BatchLifecycle {
        partition: report.partition.clone(),
        sequences: report.first_sequence.map(|first| (first, last(first))),
        records: report.records.len(),
        state: report.state,
        tries: tries(report),
        error: report.attempts.last().and_then(|last| last.failed).map(|(_, error, _)| error),
        created_at: report.created_at,
        until,
        steps: steps.into_iter().collect(),
        timers,
    }
}

//! Reads what a figure draws at its playhead: the lab's view of the cluster, plus a few things that only figures show.

use super::caption::{CaptionTrigger, FigureCaption};
use super::figure::FigureDetail;
use super::forecast::ledger_entry;
use super::plan::Motion;
use super::playback::Playback;
use crate::kafka::clients::consumer::Consumer;
use crate::kafka::clients::consumer::listener::DEAD_LETTER_SUFFIX;
use crate::kafka::fact::Recovery;
use crate::kafka::fault::matches_pattern;
use crate::kafka::protocol::Request;
use crate::kafka::record::{Record, TopicPartition, is_internal};
use crate::language::service::ALWAYS;
use crate::ledger::SendStatus;
use crate::scene::flight::{FlightView, Payload, messages_in_flight};
use crate::scene::read::{ViewOptions, build_cluster_view};
use crate::scene::view::{CellMark, CellView, ClusterView, PartitionView};
use crate::sim::{Micros, NodeId, SECOND};
use crate::world::World;
use std::rc::Rc;

/// The number of log slots read per replica. It exceeds what any figure can draw.
const LOG_SLOTS: usize = 9;
/// How many consumed records are kept per consumer. It exceeds what fits on a consumer's card.
const MAX_READS: usize = 4;

/// A record's key; `None` if it has none.
pub type RecordKey = Option<Rc<str>>;

/// The state of the user's last record, as the producer sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LastRecordStatus {
    /// The record has not been acknowledged yet.
    Waiting,
    Stored,
    Failed,
}

/// The latest record that a service has received and always fails on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailedRecordView {
    pub consumer: NodeId,
    pub partition: TopicPartition,
    pub offset: i64,
    pub key: RecordKey,
    /// How many attempts have failed; 0 during the first.
    pub attempts: u32,
    /// Whether the service will try again, so that the records behind this one wait.
    pub is_blocking: bool,
}

/// Everything that a figure draws except the messages in flight.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FigureView {
    /// The view of the cluster. If an acknowledged record was truncated, it stays in its old place, marked as [`CellMark::Truncated`].
    pub cluster: ClusterView,
    /// The only partition of the dead-letter topic, which `cluster` leaves out.
    pub dead_letters: Option<PartitionView>,
    pub failure: Option<FailedRecordView>,
    /// The partition that the caption is about.
    pub lane: Option<i32>,
    /// The key and status of the user's last record.
    pub last_record: Option<(RecordKey, LastRecordStatus)>,
    /// The keys of the last records that each consumer has read from its current partitions, oldest first, without those that fail.
    pub reads: Vec<(NodeId, Vec<RecordKey>)>,
    pub has_controller: bool,
    /// The id of the broker whose heartbeat is overdue, and the number of seconds until the controller fences that broker.
    pub countdown: Option<(i32, i64)>,
    /// The election that the caption describes, as `(partition, old leader, new leader)`.
    pub election: Option<(i32, i32, i32)>,
}

/// What a message in flight carries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MessageTokenPayload {
    /// Records of a partition. `offset` is that of the first record, and is `None` until a leader assigns it.
    Records {
        partition: i32,
        offset: Option<i64>,
        keys: Vec<RecordKey>,
        is_committed: bool,
    },
    /// Records that a service writes to its dead-letter topic.
    DeadLetters(Vec<RecordKey>),
    /// A follower's next fetch request, sent after it has copied records.
    Fetch {
        partition: i32,
    },
    Ack,
    Refusal,
}

/// A message in flight.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MessageToken {
    pub from: NodeId,
    pub to: NodeId,
    pub load: MessageTokenPayload,
    /// The fraction of its route that the message has covered, in millionths.
    pub progress: i64,
}

impl Playback {
    pub fn figure_view(&self) -> FigureView {
        let world = self.lab().world();
        let mut cluster = build_cluster_view(world, &self.memory, &ViewOptions { slots: LOG_SLOTS, ..ViewOptions::default() });
        self.mark_lost_record(&mut cluster);
        // A service's producer is drawn as part of its consumer's card.
        cluster.producers.retain(|producer| world.process_of(producer.node) == producer.node);
        let dead_letters = take_dead_letters(&mut cluster);
        let failure = latest_failure(world, &cluster);
        let (moment, lane) = match self.caption() {
            FigureCaption::Moment(moment, subject) => (Some(*moment), subject.partition),
            _ => (None, None),
        };
        let election =
            self.memory.leader_changes().rfind(|moved| !is_internal(&moved.partition.topic) && Some(moved.partition.partition) == lane);
        let seconds = |at: Micros| (at - world.now + SECOND - 1) / SECOND;
        let draws = |detail| self.figure().has_detail(detail);
        FigureView {
            lane,
            last_record: self.last_record(),
            reads: cluster.consumers().map(|consumer| (consumer.node, reads(world, consumer.node))).collect(),
            has_controller: draws(FigureDetail::Heartbeats) || draws(FigureDetail::Controller) && self.has_had_failure,
            // A countdown would give the answer to a question away.
            countdown: self
                .plan
                .next_fencing(world.now)
                .filter(|_| *self.caption() != FigureCaption::Ask)
                .map(|(at, broker)| (broker, seconds(at))),
            election: election
                .filter(|_| moment == Some(CaptionTrigger::Elected))
                .map(|moved| (moved.partition.partition, moved.from, moved.to)),
            cluster,
            dead_letters,
            failure,
        }
    }

    /// Returns the in-flight messages that carry or acknowledge records. Empty while playback is too fast for them to be seen.
    pub fn messages_in_flight(&self, picture: &FigureView) -> Vec<MessageToken> {
        let world = self.lab().world();
        if self.motion() != Some(Motion::Flights) {
            return Vec::new();
        }
        let mut tokens = Vec::new();
        for flight in messages_in_flight(world).iter().filter(|flight| !flight.held && flight.sent_at < world.now) {
            let (from, to, progress) = (world.process_of(flight.from), world.process_of(flight.to), flight.progress(world.now));
            tokens.extend(loads(world, picture, flight).into_iter().map(|load| MessageToken { from, to, load, progress }));
        }
        tokens
    }

    pub(super) fn last_record(&self) -> Option<(RecordKey, LastRecordStatus)> {
        let world = self.lab().world();
        let [record] = self.focus.records[..] else { return None };
        let producer = &world.producer(NodeId(record.producer))?.client;
        let status = match ledger_entry(world, record).map(|sent| &sent.status) {
            _ if producer.next_record_id() <= record => return None,
            Some(SendStatus::Acknowledged(_)) => LastRecordStatus::Stored,
            Some(SendStatus::NoAckRequested) => return None,
            Some(SendStatus::Failed { .. }) => LastRecordStatus::Failed,
            // A record fails without a partition if no broker answers.
            None if producer.blocked_since().is_none() => LastRecordStatus::Failed,
            _ => LastRecordStatus::Waiting,
        };
        Some((self.focus.key.clone(), status))
    }

    /// Marks the user's lost record as truncated for the rest of the run. The lab, in contrast, marks each truncation for only one second.
    fn mark_lost_record(&self, cluster: &mut ClusterView) {
        let world = self.lab().world();
        let last = self.focus.records.last().and_then(|record| ledger_entry(world, *record));
        let lost = last.and_then(|sent| match sent.status {
            SendStatus::Acknowledged(at) if world.fate(&sent.partition, at).lost => Some((sent, at)),
            _ => None,
        });
        for log in cluster.topics.iter_mut().flat_map(|topic| &mut topic.partitions).flat_map(|partition| &mut partition.logs) {
            let log = Rc::make_mut(log);
            log.cells.retain(|cell| cell.mark.is_none());
            let Some((sent, at)) = lost.filter(|(sent, at)| sent.partition == log.partition && at.offset >= log.end_offset) else {
                continue;
            };
            if self.memory.last_truncation(log.broker, &log.partition).is_some_and(|cut| (cut.to..cut.from).contains(&at.offset)) {
                log.cells.push(CellView {
                    offset: at.offset,
                    leader_epoch: at.epoch,
                    record: Some(sent.record),
                    key: self.focus.key.clone(),
                    value: None,
                    kind: crate::kafka::record::BatchKind::Data,
                    pending: false,
                    is_manual: true,
                    mark: Some(CellMark::Truncated),
                });
            }
        }
    }
}

/// Removes the dead-letter topic from the view. There is room to draw it only below the single log of a single broker.
fn take_dead_letters(cluster: &mut ClusterView) -> Option<PartitionView> {
    let index = cluster.topics.iter().position(|topic| topic.name.ends_with(DEAD_LETTER_SUFFIX))?;
    let fits = cluster.brokers.len() == 1 && cluster.topics.len() == 2 && cluster.partitions().count() == 2;
    fits.then(|| cluster.topics.remove(index).partitions.pop())?
}

/// Whether a consumer's application fails on this record at every attempt.
fn always_fails(client: &Consumer, record: &Record) -> bool {
    let config = client.listener().map(|listener| &listener.config).filter(|config| config.failures == ALWAYS);
    let pattern = config.and_then(|config| config.fails_on.as_ref());
    pattern.is_some_and(|pattern| [&record.key, &record.value].into_iter().flatten().any(|text| matches_pattern(text, pattern)))
}

/// Looks at the records themselves, not only at past failures: playback can rest between a record's arrival and the failure, and the record
/// must not look handled then.
fn latest_failure(world: &World, cluster: &ClusterView) -> Option<FailedRecordView> {
    cluster.consumers().find_map(|consumer| {
        let client = &world.consumer(consumer.node)?.client;
        let read = client.received().buffered().filter(|read| always_fails(client, &read.record)).last()?;
        let failed = client.listener()?.failed.get(&read.partition).filter(|failed| failed.offset == read.offset);
        Some(FailedRecordView {
            consumer: consumer.node,
            partition: read.partition.clone(),
            offset: read.offset,
            key: read.record.key.clone(),
            attempts: failed.map_or(0, |failed| failed.attempts),
            is_blocking: failed.is_none_or(|failed| matches!(failed.recovery, Recovery::Retry | Recovery::Crash)),
        })
    })
}

fn reads(world: &World, consumer: NodeId) -> Vec<RecordKey> {
    let Some(client) = world.consumer(consumer).map(|consumer| &consumer.client) else { return Vec::new() };
    let own = client.received().buffered().filter(|read| client.positions().any(|(partition, _)| *partition == read.partition));
    let mut keys: Vec<RecordKey> = own.filter(|read| !always_fails(client, &read.record)).map(|read| read.record.key.clone()).collect();
    keys.split_off(keys.len().saturating_sub(MAX_READS))
}

fn loads(world: &World, picture: &FigureView, flight: &FlightView) -> Vec<MessageTokenPayload> {
    let cluster = &picture.cluster;
    match &flight.payload {
        Payload::Produce(_) => {
            let request = world.messages().find(|(message, ..)| message.id == flight.id).map(|(_, request, _)| request);
            let Some(Request::Produce { batches, .. }) = request else { return Vec::new() };
            let loads = batches.iter().map(|(partition, batch)| {
                let keys = batch.iter().map(|(_, record)| record.key.clone()).collect();
                if picture.dead_letters.as_ref().is_some_and(|dead_letters| dead_letters.partition == *partition) {
                    return MessageTokenPayload::DeadLetters(keys);
                }
                MessageTokenPayload::Records { partition: partition.partition, offset: None, keys, is_committed: false }
            });
            loads.collect()
        }
        Payload::FetchResponse(spans) => {
            let loads = spans.iter().filter_map(|span| {
                let log = cluster.partition(&span.partition)?.replica_on(flight.from.0)?;
                let first = span.offset?;
                // The consumer also fetches the records behind a blocking one, but drops them before the application sees them.
                let blocking =
                    picture.failure.as_ref().filter(|it| it.is_blocking && it.consumer == flight.to && it.partition == span.partition);
                let end = blocking.map_or(i64::MAX, |failure| failure.offset + 1).min(first + span.records);
                let cells = log.cells.iter().filter(|cell| (first..end).contains(&cell.offset));
                let (offset, keys) = (cells.clone().next().map(|cell| cell.offset), cells.map(|cell| cell.key.clone()).collect());
                Some(MessageTokenPayload::Records {
                    partition: span.partition.partition,
                    offset: offset.or(span.offset),
                    keys,
                    is_committed: span.committed,
                })
            });
            loads.collect()
        }
        Payload::Fetch { advances: true } => {
            let is_confirmed = |partition: &&PartitionView| {
                let logs = partition
                    .replica_on(flight.from.0)
                    .zip(partition.replica_on(flight.to.0))
                    .filter(|_| partition.leader == Some(flight.to.0));
                logs.is_some_and(|(follower, leader)| follower.end_offset > leader.high_watermark)
            };
            cluster
                .partitions()
                .filter(is_confirmed)
                .map(|partition| MessageTokenPayload::Fetch { partition: partition.partition.partition })
                .collect()
        }
        Payload::ProduceResponse { error: false } => vec![MessageTokenPayload::Ack],
        Payload::ProduceResponse { error: true } => vec![MessageTokenPayload::Refusal],
        _ => Vec::new(),
    }
}

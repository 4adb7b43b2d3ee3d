//! The state of an external client, inferred from its requests and responses. Its internal buffers are not visible.

use super::setup::Setup;
use crate::kafka::effect::{Effects, Reply};
use crate::kafka::errors::ErrorCode;
use crate::kafka::fact::Fact;
use crate::kafka::protocol::group::{GroupRequest, GroupResponse, OffsetAndMetadata};
use crate::kafka::protocol::share::{ShareRequest, ShareResponse};
use crate::kafka::protocol::subscription::{CONSUMER_PROTOCOL_TYPE, decode_assignment};
use crate::kafka::protocol::transaction::{TransactionRequest, TransactionResponse};
use crate::kafka::protocol::{Api, FetchedPartition, ProducedPartition, Request, Response};
use crate::kafka::record::{BatchRecords, RecordBatch, TopicPartition};
use crate::language::command::Library;
use crate::sim::{MILLISECOND, Micros, PortableHasher, SECOND, SortedMap};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};
use std::rc::Rc;

/// The maximum number of partitions whose reads or writes are tracked per client.
const MAX_TRACKED_PARTITIONS: usize = 1_000;
/// How many groups are kept whose offsets a client has fetched. A monitoring tool fetches those of all groups.
const MAX_LOOKED_UP_GROUPS: usize = 1_000;
/// How many failed batches are kept per partition to recognize retries.
const MAX_FAILED_BATCHES: usize = 16;
/// How many results of `ListOffsets` are kept per partition. A paused consumer can measure its lag for ever.
const MAX_LISTED_OFFSETS: usize = 100;

/// A consumer without a group that does not fetch a partition for this long has stopped reading it.
const MAX_FETCH_INTERVAL: Micros = 5 * SECOND;
/// A record whose timestamp follows a `Metadata` response this closely may have waited for that response.
const METADATA_WAKEUP_MS: i64 = 250;

/// An external client. It counts as running while it has open connections.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct OutsideNode {
    /// The name by which commands refer to the client. It is the client id, unless that is not a valid name or the name is taken.
    pub name: Rc<str>,
    /// The client id, or the name of the client's library if it has none.
    pub client_id: Rc<str>,
    /// The client's Kafka library, or `None` if the client does not report it.
    pub library: Option<Library>,
    /// The time at which the client connected.
    pub since: Micros,
    /// The time at which the client last sent a request.
    pub last_request_at: Micros,
    /// The time of the latest `Metadata` response to the client.
    metadata_at: Option<Micros>,
    /// The partitions that the client writes to.
    pub writes: SortedMap<TopicPartition, OutsideWrite>,
    pub last_ack: Option<Micros>,
    /// The partitions that the client reads.
    pub reads: SortedMap<TopicPartition, OutsideRead>,
    /// The group that the client consumes for.
    pub group: Option<Rc<str>>,
    /// The groups for which [`Fact::OffsetsLookedUp`] has been reported, so that it is reported only once.
    looked_up_groups: BTreeSet<Rc<str>>,
    /// The assigned partitions of each group member that uses this client id. There can be several members, because several programs can
    /// use the same client id.
    pub members: SortedMap<Rc<str>, Vec<TopicPartition>>,
    /// The failed batches, which the client may retry.
    failed: SortedMap<TopicPartition, Vec<FailedBatch>>,
    /// The state of the latest transaction of each transactional id. An abort removes the entry.
    transactions: SortedMap<Rc<str>, TransactionState>,
    /// How often the client has repeated its latest request of each API. Requests that clients repeat by design are left out.
    pub(crate) repeats: Vec<RepeatedRequest>,
    pub(crate) setup: Setup,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct FailedBatch {
    batch: RecordBatch,
    /// This can't be computed later, because a stored world does not keep the records of `batch`.
    fingerprint: u64,
    failure: OutsideFailure,
    /// How many batches for the partition were in flight when this one failed, and still are.
    in_flight: u32,
    /// False for a first attempt, because idempotence requires at least one retry.
    may_be_last_attempt: bool,
}

/// What the requests of a client show about its latest transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum TransactionState {
    Open,
    CommitRequested,
}

/// A request that a client has sent several times without a change.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(crate) struct RepeatedRequest {
    pub(crate) api: Api,
    hash: u64,
    count: u64,
    /// The highest count that any request of this API has reached.
    pub(crate) max_count: u64,
}

/// The state of an external client's writes to one partition.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct OutsideWrite {
    pub acks: i16,
    /// The time at which the client started waiting for an ack, or `None` if it is not waiting.
    pub waits_since: Option<Micros>,
    /// The number of requests without a response.
    pub open: u32,
    /// The result of the latest completed request.
    pub last_result: Option<OutsideWriteResult>,
    /// Whether the client has retried a batch since the latest ack.
    is_retrying: bool,
}

/// The result of a produce request for one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum OutsideWriteResult {
    /// The records up to and including this offset were acknowledged.
    Acknowledged(i64),
    Failed(OutsideFailure),
}

/// Why a request of an external client failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum OutsideFailure {
    Refused(ErrorCode),
    /// The connection broke, so the client received no error code.
    Disconnected,
    /// The client closed the connection before the response arrived.
    GivenUp,
}

impl OutsideFailure {
    /// The Kafka error code that corresponds to this failure.
    pub fn error(self) -> ErrorCode {
        match self {
            OutsideFailure::Refused(error) => error,
            OutsideFailure::Disconnected => ErrorCode::NetworkException,
            OutsideFailure::GivenUp => ErrorCode::RequestTimedOut,
        }
    }
}

/// The state of an external client's reads from one partition.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct OutsideRead {
    /// The next offset that the client will fetch, or `None` before its first fetch.
    pub next: Option<i64>,
    /// The connection of the latest fetch.
    connection: Option<u64>,
    /// Why the latest fetch failed, if it did.
    pub failure: Option<OutsideFailure>,
    /// The time at which the latest fetch succeeded. `None` while the fetch is pending, and if it failed.
    pub answered_at: Option<Micros>,
    /// A fetch beyond this offset is a new position. It is the highest one that the client has asked for or received since it got its
    /// assignment or looked up its committed offset.
    furthest: i64,
    /// The offsets that `ListOffsets` has returned since the latest fetch.
    listed: Vec<i64>,
    /// Whether the latest fetch succeeded and reached the end of the partition.
    is_caught_up: bool,
    /// How the consumer has lost its membership since its latest fetch, if it has.
    departure: Option<Departure>,
}

/// How a consumer has lost its membership of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Departure {
    /// It has left, and ignores the response to its pending fetch.
    Left,
    /// The coordinator has removed it. That error arrives on another connection, so the fetch response may be processed first.
    Removed,
}

impl OutsideNode {
    /// Creates the state of a newly connected client. `before` is the disconnected client that last had this name, and may be the same
    /// program. Its failed batches are carried over so that retries are recognized.
    pub(super) fn new(name: Rc<str>, client_id: Rc<str>, now: Micros, before: Option<&OutsideNode>) -> OutsideNode {
        OutsideNode {
            name,
            client_id,
            library: None,
            since: now,
            last_request_at: now,
            metadata_at: None,
            writes: SortedMap::new(),
            last_ack: None,
            reads: SortedMap::new(),
            group: None,
            looked_up_groups: before.map(|before| before.looked_up_groups.clone()).unwrap_or_default(),
            members: SortedMap::new(),
            failed: before.map(|before| before.failed.clone()).unwrap_or_default(),
            transactions: before.map(|before| before.transactions.clone()).unwrap_or_default(),
            repeats: before.map(|before| before.repeats.clone()).unwrap_or_default(),
            setup: before.map(|before| before.setup.reconnected()).unwrap_or_default(),
        }
    }

    /// Whether the client still wants the records of a partition that it has fetched.
    pub(super) fn is_reading(&self, partition: &TopicPartition) -> bool {
        self.reads.get(partition).map_or(self.reads.len() >= MAX_TRACKED_PARTITIONS, |read| read.departure != Some(Departure::Left))
    }

    /// The start of the client's current wait for an ack, or `None` if it is not waiting. Each ack restarts the wait.
    pub fn waiting_since(&self) -> Option<Micros> {
        let first = self.writes.values().filter_map(|write| write.waits_since).min()?;
        Some(self.last_ack.map_or(first, |last| last.max(first)))
    }

    /// Processes a request from the client, and returns the facts to emit.
    pub(super) fn on_request(&mut self, now: Micros, connection: u64, request: &Request) -> Vec<Fact> {
        self.last_request_at = now;
        self.count_repeat(request);
        self.setup.on_request(now, request, !self.reads.is_empty() || !self.members.is_empty() || !self.transactions.is_empty());
        match request {
            Request::Produce { acks, batches, transactional_id, .. } => {
                let open = TransactionState::Open;
                let begun = transactional_id.clone().filter(|id| self.transactions.insert(id.clone(), open) != Some(open));
                let sent = batches
                    .iter()
                    .flat_map(|(partition, batch)| self.on_batch_sent(now, connection, partition, *acks, transactional_id, batch));
                return begun.map(|id| Fact::TransactionBegun { id }).into_iter().chain(sent).collect();
            }
            Request::Fetch(fetch) => {
                let (mut told, has_group) = (Vec::new(), self.group.is_some());
                for asked in &fetch.partitions {
                    let (partition, offset) = (&asked.partition, asked.fetch_offset);
                    let Some(read) = self.read_mut(partition) else { continue };
                    let is_idle = read.answered_at.is_some_and(|at| now - at > MAX_FETCH_INTERVAL);
                    let starts_again = !has_group && read.is_caught_up && is_idle;
                    let was_out_of_range = read.failure == Some(OutsideFailure::Refused(ErrorCode::OffsetOutOfRange));
                    // The refused fetch had gone back, so the client had dropped the records from there on.
                    let dropped_from = read.next.filter(|next| was_out_of_range && *next < offset.min(read.furthest));
                    told.extend(dropped_from.map(|offset| Fact::PositionReset { partition: partition.clone(), offset }));
                    if read.next.is_none() || offset > read.furthest || starts_again || was_out_of_range {
                        told.push(Fact::PositionReset { partition: partition.clone(), offset });
                    }
                    if offset > 0 && read.listed.contains(&offset) {
                        told.push(Fact::ListedOffsetFetched { partition: partition.clone(), offset });
                    }
                    let furthest = read.furthest.max(offset);
                    // A removed member can go on fetching until it rejoins. That does not make it a consumer with `assign`.
                    let goes_on = read.connection == Some(connection) && read.next <= Some(offset);
                    let departure = read.departure.filter(|departure| *departure == Departure::Removed && goes_on);
                    *read = OutsideRead { next: Some(offset), connection: Some(connection), furthest, departure, ..OutsideRead::default() };
                }
                return told;
            }
            Request::Transaction(TransactionRequest::EndTxn { id, commit: true, .. }) => {
                // A transaction with nothing but offsets must not pass for the aborted one before it.
                let before = self.transactions.insert(id.clone(), TransactionState::CommitRequested);
                let begun = before.is_none().then(|| Fact::TransactionBegun { id: id.clone() });
                return begun.into_iter().chain([Fact::CommitRequested { id: id.clone(), max_block: None }]).collect();
            }
            Request::Group(GroupRequest::TxnOffsetCommit { id, group, offsets, .. }) => {
                // The consumer of a pipeline can share its client id with the producer.
                if offsets.iter().any(|(partition, _)| self.reads.contains_key(partition)) {
                    self.group.get_or_insert_with(|| group.clone());
                }
                return vec![Fact::OffsetsRequested { id: id.clone(), max_block: None }];
            }
            Request::Transaction(TransactionRequest::EndTxn { id, producer, .. }) => {
                self.transactions.remove(id);
                // An abort fails the batches that await a retry, so no later ack can stand for them.
                self.failed.iter_mut().for_each(|(_, failed)| failed.retain(|of| of.batch.producer_id != producer.id));
            }
            Request::Transaction(TransactionRequest::InitProducerId { id, .. }) => _ = self.transactions.remove(id),
            Request::Group(GroupRequest::JoinGroup(join)) if *join.protocol_type == *CONSUMER_PROTOCOL_TYPE => {
                self.group = Some(join.group.clone())
            }
            Request::Group(GroupRequest::ConsumerGroupHeartbeat(heartbeat)) if heartbeat.epoch >= 0 => {
                self.group = Some(heartbeat.group.clone());
            }
            Request::Share(ShareRequest::Heartbeat { group, epoch: 0.., .. }) => self.group = Some(group.clone()),
            Request::Share(ShareRequest::AlterOffsets { group, partition, offset }) => {
                return vec![Fact::ResetRequested { group: group.clone(), offsets: vec![(partition.clone(), *offset)] }];
            }
            Request::Group(GroupRequest::OffsetCommit { group, generation, offsets, .. }) => {
                return self.on_commit(group, *generation, offsets);
            }
            Request::Group(GroupRequest::ConsumerGroupHeartbeat(heartbeat)) => self.remove_member(&heartbeat.member_id, Departure::Left),
            Request::Share(ShareRequest::Heartbeat { member_id, .. }) => self.remove_member(member_id, Departure::Left),
            Request::Group(GroupRequest::LeaveGroup { members, .. }) => {
                members.iter().for_each(|member| self.remove_member(&member.member_id, Departure::Left))
            }
            _ => {}
        }
        Vec::new()
    }

    /// A commit reveals the group of a consumer with manual assignment. A client that does not read the partitions is a tool that resets
    /// their offsets.
    fn on_commit(&mut self, group: &Rc<str>, generation: i32, offsets: &[(TopicPartition, OffsetAndMetadata)]) -> Vec<Fact> {
        let mut facts = Vec::new();
        // An offset that the client has looked up earlier is no longer the committed one, so going back to it is a seek.
        for (partition, _) in offsets {
            self.reads.get_mut(partition).into_iter().for_each(|read| read.furthest = read.furthest.max(read.next.unwrap_or(-1)));
        }
        if !self.reads.is_empty() {
            self.group = Some(group.clone());
            let is_manually_assigned =
                |of: &TopicPartition| self.reads.get(of).is_some_and(|read| read.departure.is_none()) && !self.has_member_for(of);
            let partitions: Vec<_> = offsets.iter().map(|(partition, _)| partition.clone()).filter(is_manually_assigned).collect();
            // aiokafka commits without a generation after the coordinator has removed it. Its reads already count for the group.
            let was_member = self.reads.values().any(|read| read.departure == Some(Departure::Removed));
            if generation < 0 && ((self.members.is_empty() && !was_member) || !partitions.is_empty()) {
                facts.push(Fact::ReadsForGroup { group: group.clone(), partitions });
            }
        }
        // A member whose process was killed never leaves. If another client has the same id, only its closed connection shows its end.
        let is_closed = |of: &TopicPartition| self.reads.get(of).is_some_and(|read| read.failure == Some(OutsideFailure::GivenUp));
        let is_unread = |of: &TopicPartition| !self.is_reading(of) || (self.has_member_for(of) && is_closed(of));
        let unread = offsets.iter().filter(|(partition, _)| generation < 0 && is_unread(partition));
        let offsets: Vec<_> = unread.map(|(partition, committed)| (partition.clone(), committed.offset)).collect();
        if !offsets.is_empty() {
            facts.push(Fact::ResetRequested { group: group.clone(), offsets });
        }
        facts
    }

    fn count_repeat(&mut self, request: &Request) {
        let api = request.api();
        if ["Produce", "Fetch", "Heartbeat", "Commit", "Acknowledge", "Txn"].iter().any(|routine| api.name().contains(routine)) {
            return;
        }
        let mut hasher = PortableHasher::default();
        request.hash(&mut hasher);
        let hash = hasher.finish();
        match self.repeats.iter_mut().find(|known| known.api == api) {
            Some(known) => {
                let count = if known.hash == hash { known.count + 1 } else { 1 };
                *known = RepeatedRequest { api, hash, count, max_count: known.max_count.max(count) };
            }
            None => self.repeats.push(RepeatedRequest { api, hash, count: 1, max_count: 1 }),
        }
    }

    /// Records a batch that the client sends. Returns the facts to emit, including `BatchRetried` for a retry.
    fn on_batch_sent(
        &mut self,
        now: Micros,
        connection: u64,
        partition: &TopicPartition,
        acks: i16,
        transaction: &Option<Rc<str>>,
        batch: &RecordBatch,
    ) -> Vec<Fact> {
        let (records, producer_id, max_timestamp_ms) =
            (batch.records.len() as i32, batch.producer_id, batch.max_timestamp_ms().unwrap_or(-1));
        let min_timestamp_ms = batch.min_timestamp_ms().unwrap_or(-1);
        let is_new_topic = !self.writes.contains_key(partition) && self.writes.keys().all(|known| known.topic != partition.topic);
        // A client also waits for the metadata of a new partition, and of a topic that it has forgotten (`metadata.max.idle.ms`).
        let follows_metadata = |at: Micros| (0..=METADATA_WAKEUP_MS).contains(&min_timestamp_ms.saturating_sub(at / MILLISECOND));
        let may_have_lacked_metadata = is_new_topic || self.metadata_at.is_some_and(follows_metadata);
        let mut told = vec![Fact::BatchSent {
            partition: partition.clone(),
            records,
            acks,
            connection,
            producer_id,
            max_timestamp_ms,
            age: (now / MILLISECOND).saturating_sub(min_timestamp_ms).clamp(0, now / MILLISECOND) * MILLISECOND,
            may_be_older: !self.library.as_ref().is_some_and(|library| library.sets_timestamp_at_once(may_have_lacked_metadata)),
            transaction: transaction.clone(),
            digests: batch.digests(),
        }];
        if !self.writes.contains_key(partition) && self.writes.len() >= MAX_TRACKED_PARTITIONS {
            return told;
        }
        let new = OutsideWrite { acks, waits_since: None, open: 0, last_result: None, is_retrying: false };
        let write = self.writes.entry(partition.clone()).or_insert(new);
        write.acks = acks;
        if acks != 0 {
            write.open += 1;
            write.waits_since.get_or_insert(now);
        }
        if let Some(failed) = self.failed.get_mut(partition)
            && let Some(again) = failed.iter().position(|known| Some(known.fingerprint) == fingerprint(batch))
        {
            write.is_retrying = true;
            told.push(Fact::BatchRetried { partition: partition.clone(), records, error: failed.remove(again).failure.error() });
        }
        told
    }

    /// Processes a response to the client. Returns a fact if the response has an assignment, a producer id or offsets, or confirms a commit.
    pub(super) fn on_response(&mut self, now: Micros, request: &Request, response: &Response) -> Option<Fact> {
        match (request, response) {
            (Request::Produce { batches, .. }, Response::Produce(produced)) => self.on_produce_response(now, batches, produced),
            (Request::Produce { .. }, Response::Error(error)) => _ = self.on_request_failed(now, request, OutsideFailure::Refused(*error)),
            (Request::Metadata { .. }, _) => self.metadata_at = Some(now),
            (Request::Fetch(_), Response::Fetch(fetched)) => self.on_fetch_response(now, fetched),
            (_, Response::ListOffsets(all)) => {
                for listed in all {
                    if let Some(read) = self.reads.get_mut(&listed.partition)
                        && !read.listed.contains(&listed.offset)
                    {
                        // The latest result is always kept, because a `seekToEnd` continues there.
                        read.listed.truncate(MAX_LISTED_OFFSETS - 1);
                        read.listed.push(listed.offset);
                    }
                }
            }
            (
                Request::Transaction(TransactionRequest::EndTxn { id, commit: true, .. }),
                Response::Transaction(TransactionResponse::Producer { error: ErrorCode::None, .. }),
            ) => return Some(Fact::CommitConfirmed { id: id.clone() }),
            (
                Request::Transaction(TransactionRequest::InitProducerId { id, known, .. }),
                Response::Transaction(TransactionResponse::Producer { error: ErrorCode::None, .. }),
            ) => {
                let (id, is_silent) = (id.clone(), known.is_some() && self.library.as_ref().is_some_and(Library::bumps_epoch_silently));
                return Some(if is_silent { Fact::EpochBumpedSilently { id } } else { Fact::TransactionsInitialized { id } });
            }
            // The abort came from a zombie with the same client id, so the transaction of its successor goes on.
            (
                Request::Transaction(TransactionRequest::EndTxn { id, commit: false, .. }),
                Response::Transaction(TransactionResponse::Producer {
                    error: ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch,
                    ..
                }),
            ) => _ = self.transactions.entry(id.clone()).or_insert(TransactionState::Open),
            (Request::Group(request), Response::Group(response)) => return self.on_group_response(request, response),
            (Request::Share(ShareRequest::Heartbeat { group, member_id, .. }), Response::Share(response)) => {
                if let ShareResponse::Heartbeat { epoch: epoch @ 0.., assignment, .. } = &**response
                    && self.members.get(member_id) != Some(assignment)
                {
                    return Some(self.on_assignment(group, member_id, *epoch, assignment.clone()));
                }
            }
            _ => {}
        }
        None
    }

    /// Handles the outcome of one of the client's requests: a response or a failure.
    pub(in crate::cluster) fn on_reply(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        if reply.result.is_err() {
            self.setup.on_contact_result(now, reply.from, false);
            self.on_request_failed(now, &reply.request, OutsideFailure::Disconnected).into_iter().for_each(|fact| out.fact(fact));
        }
    }

    /// Handles a connection that the client has closed. Returns a fact for each partition that a consumer with `assign` has fetched on it.
    /// Such a consumer leaves no group. If another client has the same id, only its closed connection shows its end.
    pub(super) fn on_closed(&mut self, connection: u64) -> Vec<Fact> {
        let fetched = self
            .reads
            .iter()
            .filter(|(of, read)| read.connection == Some(connection) && read.departure.is_none() && !self.has_member_for(of));
        let partitions = Vec::from_iter(fetched.map(|(partition, _)| partition.clone()));
        // Without a group, a new position would end the wait of unread records. A running consumer can close an idle connection.
        for partition in partitions.iter().filter(|_| self.group.is_some()) {
            let given_up = self.reads.get_mut(partition).filter(|read| read.failure == Some(OutsideFailure::GivenUp));
            given_up.into_iter().for_each(|read| read.furthest = -1);
        }
        partitions.into_iter().map(|partition| Fact::FetchConnectionClosed { partition }).collect()
    }

    /// Records that a request failed. Returns a `RequestFailed` fact for each batch of a produce request.
    pub(super) fn on_request_failed(&mut self, now: Micros, request: &Request, trouble: OutsideFailure) -> Vec<Fact> {
        self.setup.on_unanswered(now, request);
        match request {
            Request::Produce { batches, .. } => {
                batches.iter().for_each(|(partition, batch)| self.on_write_failed(partition, batch, trouble));
                let error = Some(trouble.error()).filter(|_| trouble != OutsideFailure::GivenUp);
                let told =
                    |partition: &TopicPartition| Fact::RequestFailed { request: request.api(), partition: Some(partition.clone()), error };
                return batches.iter().map(|(partition, _)| told(partition)).collect();
            }
            Request::Fetch(fetch) => {
                for asked in &fetch.partitions {
                    self.reads.get_mut(&asked.partition).into_iter().for_each(|read| read.failure = Some(trouble));
                }
            }
            _ => {}
        }
        Vec::new()
    }

    fn on_produce_response(&mut self, now: Micros, batches: &[(TopicPartition, RecordBatch)], produced: &[ProducedPartition]) {
        for ProducedPartition { partition, error, base_offset, .. } in produced {
            let Some((_, batch)) = batches.iter().find(|(of, _)| of == partition) else { continue };
            if !error.is_none() {
                self.on_write_failed(partition, batch, OutsideFailure::Refused(*error));
                continue;
            }
            self.last_ack = Some(now);
            if let Some(write) = self.writes.get_mut(partition) {
                write.open = write.open.saturating_sub(1);
                write.waits_since = (write.open > 0).then_some(now);
                write.is_retrying = false;
                write.last_result = Some(OutsideWriteResult::Acknowledged(base_offset + batch.last_offset - batch.base_offset));
            }
        }
    }

    /// Removes and returns the failed batches that the client may report as delivered, now that `later` is acknowledged. Each comes
    /// with whether the client is known to have had a retry left for it. That is so if its first attempt failed while `later` was in
    /// flight. librdkafka retries a batch before it sends further ones, so a `later` that was sent afterwards suggests that it gave up.
    pub(super) fn take_implicitly_acknowledged(&mut self, partition: &TopicPartition, later: &RecordBatch) -> Vec<(RecordBatch, bool)> {
        let failed =
            self.failed.get_mut(partition).filter(|_| self.library.as_ref().is_some_and(|of| of.has_implicit_acks() != Some(false)));
        let is_earlier = |of: &mut FailedBatch| of.batch.has_same_producer(later) && of.batch.base_sequence < later.base_sequence;
        let earlier = failed.into_iter().flat_map(|failed| failed.extract_if(.., is_earlier));
        earlier.map(|of| (of.batch, of.in_flight > 0 && !of.may_be_last_attempt)).collect()
    }

    fn on_write_failed(&mut self, partition: &TopicPartition, batch: &RecordBatch, trouble: OutsideFailure) {
        let Some(write) = self.writes.get_mut(partition) else { return };
        write.open = write.open.saturating_sub(1);
        write.last_result = Some(OutsideWriteResult::Failed(trouble));
        self.failed.get_mut(partition).into_iter().flatten().for_each(|earlier| earlier.in_flight = earlier.in_flight.saturating_sub(1));
        // `UNKNOWN_PRODUCER_ID` is not retriable, but Java and librdkafka send the batch again with a new epoch (KIP-360).
        if !trouble.error().is_retriable() && trouble.error() != ErrorCode::UnknownProducerId {
            write.waits_since = write.waits_since.filter(|_| write.open > 0);
        } else if let Some(fingerprint) = fingerprint(batch) {
            let failed = self.failed.entry(partition.clone()).or_default();
            let (batch, in_flight, may_be_last_attempt) = (batch.for_recording(false), write.open, write.is_retrying);
            failed.push(FailedBatch { batch, fingerprint, failure: trouble, in_flight, may_be_last_attempt });
            failed.drain(..failed.len().saturating_sub(MAX_FAILED_BATCHES));
            if self.failed.len() > MAX_TRACKED_PARTITIONS {
                self.failed.retain(|partition, _| self.writes.contains_key(partition));
            }
        }
    }

    fn on_fetch_response(&mut self, now: Micros, fetched: &[FetchedPartition]) {
        for got in fetched {
            let Some(read) = self.reads.get_mut(&got.partition) else { continue };
            read.failure = Some(got.error).filter(|error| !error.is_none()).map(OutsideFailure::Refused);
            read.answered_at = read.failure.is_none().then_some(now);
            if let Some(last) = got.batches.last() {
                read.next = read.next.max(Some(last.next_offset()));
                read.furthest = read.furthest.max(last.next_offset());
            }
            read.is_caught_up = read.failure.is_none() && (got.batches.is_empty() || read.next >= Some(got.high_watermark));
        }
    }

    fn on_group_response(&mut self, request: &GroupRequest, response: &GroupResponse) -> Option<Fact> {
        match (request, response) {
            (GroupRequest::TxnOffsetCommit { id, .. }, GroupResponse::OffsetCommit(results))
                if results.iter().all(|(_, of)| of.is_none()) =>
            {
                return Some(Fact::OffsetsConfirmed { id: id.clone() });
            }
            (
                GroupRequest::SyncGroup { group, member_id, generation, .. },
                GroupResponse::SyncGroup { error: ErrorCode::None, assignment },
            ) => {
                let (partitions, _) = decode_assignment(assignment, &[]).filter(|_| self.group.is_some())?;
                return Some(self.on_assignment(group, member_id, *generation, partitions));
            }
            (
                GroupRequest::ConsumerGroupHeartbeat(heartbeat),
                GroupResponse::ConsumerGroupHeartbeat { error: ErrorCode::None, epoch, assignment: Some(partitions), .. },
            ) if self.group.is_some() => {
                return Some(self.on_assignment(&heartbeat.group, &heartbeat.member_id, *epoch, partitions.clone()));
            }
            (GroupRequest::OffsetFetch { group, .. }, GroupResponse::OffsetFetch { offsets, .. }) => {
                let is_own_group = self.group.as_ref() == Some(group);
                let is_from_member =
                    is_own_group && !self.members.is_empty() && offsets.iter().all(|(partition, _)| self.has_member_for(partition));
                let is_new =
                    !is_from_member && self.looked_up_groups.len() < MAX_LOOKED_UP_GROUPS && self.looked_up_groups.insert(group.clone());
                // The consumer may now begin anew from these offsets. That is no seek, even if it had read beyond them.
                for (partition, committed) in offsets.iter().filter(|_| is_own_group) {
                    if let (Some(read), Ok(committed)) = (self.reads.get_mut(partition), committed) {
                        read.furthest = read.furthest.min(committed.as_ref().map_or(0, |committed| committed.offset) - 1);
                    }
                }
                return is_new.then(|| Fact::OffsetsLookedUp { group: group.clone() });
            }
            // The group has removed this member. If the client rejoins, it gets a new member id.
            (GroupRequest::Heartbeat { member_id, .. }, GroupResponse::Heartbeat { error: ErrorCode::UnknownMemberId })
            | (GroupRequest::SyncGroup { member_id, .. }, GroupResponse::SyncGroup { error: ErrorCode::UnknownMemberId, .. }) => {
                self.remove_member(member_id, Departure::Removed);
            }
            _ => {}
        }
        None
    }

    /// `group` can differ from the client's latest group, because consumers of several groups can share a client id.
    fn on_assignment(&mut self, group: &Rc<str>, member_id: &Rc<str>, generation: i32, mut partitions: Vec<TopicPartition>) -> Fact {
        partitions.sort();
        // The new member may belong to another group than the one that has left, whose last fetch can have arrived after its leave.
        let is_first = self.members.is_empty();
        self.reads.retain(|partition, read| !(read.departure.is_some() || (is_first && partitions.contains(partition))));
        self.members.insert(member_id.clone(), partitions.clone());
        self.drop_unassigned_reads();
        // Also in a partition that the member keeps, the next fetch shows where it resumes.
        partitions.iter().for_each(|partition| self.read_mut(partition).into_iter().for_each(|read| read.furthest = -1));
        Fact::PartitionsAssigned { group: group.clone(), generation, partitions }
    }

    fn remove_member(&mut self, member_id: &str, departure: Departure) {
        let Some(partitions) = self.members.remove(member_id) else { return };
        if self.members.is_empty() {
            for (partition, read) in self.reads.iter_mut() {
                read.departure = partitions.contains(partition).then_some(departure);
            }
        } else {
            self.drop_unassigned_reads();
        }
    }

    fn has_member_for(&self, partition: &TopicPartition) -> bool {
        self.members.values().any(|assigned| assigned.binary_search(partition).is_ok())
    }

    /// Stops tracking the partitions that are no longer assigned to any of the client's members.
    fn drop_unassigned_reads(&mut self) {
        let OutsideNode { reads, members, .. } = self;
        reads.retain(|partition, _| members.values().any(|assigned| assigned.binary_search(partition).is_ok()));
    }

    fn read_mut(&mut self, partition: &TopicPartition) -> Option<&mut OutsideRead> {
        if !self.reads.contains_key(partition) {
            if self.reads.len() >= MAX_TRACKED_PARTITIONS {
                return None;
            }
            self.reads.insert(partition.clone(), OutsideRead::default());
        }
        self.reads.get_mut(partition)
    }
}

/// Identifies a stock client's batch by its first record, because a client may add records to a batch that it retries. If the record is
/// not known, only an unchanged batch is recognized.
fn fingerprint(batch: &RecordBatch) -> Option<u64> {
    let BatchRecords::Raw(sent) = &batch.records else { return None };
    Some(batch.digests().and_then(|digests| Some(digests.first()?.content)).unwrap_or(sent.crc().into()))
}

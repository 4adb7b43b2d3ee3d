//! The transaction view of a partition: which transactions are decided, which records consumers can't read yet, and which producer may
//! write.

use crate::kafka::clients::producer::TransactionStatus;
use crate::kafka::errors::Exception;
use crate::kafka::group;
use crate::kafka::log::Log;
use crate::kafka::record::coordinator::{CoordinatorRecord, TransactionMetadata, TransactionState};
use crate::kafka::record::{BatchKind, RecordBatch, TRANSACTION_TOPIC, TopicPartition};
use crate::ledger::OffsetAndEpoch;
use crate::sim::{MILLISECOND, Micros, NodeId};
use crate::world::World;
use std::rc::Rc;

/// How many offsets before the visible range are scanned, because a transaction may begin there.
const LOOKBACK_OFFSETS: i64 = 64;
/// The maximum number of transactional ids that get a row.
const MAX_ROWS: usize = 4;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionInside {
    pub partition: TopicPartition,
    pub leader: i32,
    /// The visible records and markers, by ascending offset.
    pub cells: Vec<TransactionCell>,
    /// Whether the log has records before the visible range.
    pub older: bool,
    pub last_stable_offset: i64,
    pub high_watermark: i64,
    pub end_offset: i64,
    /// The visible transactions, grouped by transactional id.
    pub rows: Vec<TransactionRow>,
    pub readers: Vec<PartitionReader>,
    /// The transaction that keeps the last stable offset below the high watermark.
    pub blocking: Option<BlockingTransaction>,
    pub writers: Option<TransactionalIdHistory>,
}

/// The cell for one offset of the leader's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionCell {
    pub at: OffsetAndEpoch,
    pub content: CellContent,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CellContent {
    /// A non-transactional record, or a record of a committed transaction.
    Counts,
    Undecided,
    Aborted,
    CommitMarker,
    AbortMarker,
}

impl CellContent {
    pub fn is_marker(self) -> bool {
        matches!(self, CellContent::CommitMarker | CellContent::AbortMarker)
    }
}

/// The transactions of one transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionRow {
    pub id: Rc<str>,
    /// The producers that use this id.
    pub producers: Vec<(NodeId, Rc<str>)>,
    pub transactions: Vec<TransactionSpan>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionSpan {
    pub first_offset: i64,
    /// The offset of the transaction's marker, or of its latest record if it has no marker yet.
    pub last_offset: i64,
    pub state: TransactionPhase,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionPhase {
    Open,
    /// The transaction is decided, but its marker in this partition is not visible to consumers yet.
    Prepared {
        commit: bool,
    },
    Committed,
    Aborted,
}

impl TransactionPhase {
    pub fn is_stable(self) -> bool {
        matches!(self, TransactionPhase::Committed | TransactionPhase::Aborted)
    }
}

/// A consumer of the partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionReader {
    pub node: NodeId,
    pub name: Rc<str>,
    /// Whether the consumer uses `isolation.level=read_committed`.
    pub reads_committed: bool,
    /// The next offset that the consumer will read, or `None` if it has no position yet.
    pub next: Option<i64>,
    /// The number of offsets below the high watermark that the consumer can't read yet.
    pub hidden: i64,
}

/// The transaction that keeps `read_committed` consumers from reading further.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockingTransaction {
    pub id: Rc<str>,
    pub offsets: i64,
    /// The number of hidden records that don't belong to this transaction.
    pub others: i64,
    /// The time from which the coordinator may abort the transaction, or `None` if the transaction is already decided.
    pub aborted_from: Option<Micros>,
}

/// The producers that have used a transactional id. Only the instance with the highest epoch may write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionalIdHistory {
    pub id: Rc<str>,
    pub coordinator: i32,
    /// The state changes that the coordinator wrote, as `(time, state, producer epoch)`.
    pub changes: Vec<(Micros, TransactionState, i16)>,
    pub instances: Vec<ProducerInstance>,
    pub now: Micros,
}

/// One of the successive producers that used a transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProducerInstance {
    /// The producer's node and name, or `None` if another producer instance has taken over the name.
    pub producer: Option<(NodeId, Rc<str>)>,
    /// The instance's producer epochs, each with its start time.
    pub epochs: Vec<(Micros, i16)>,
    pub until: Micros,
    /// The time at which a newer epoch fenced this instance.
    pub fenced_at: Option<Micros>,
    /// The last transaction error that the producer received.
    pub error: Option<&'static str>,
}

/// Builds the transaction view of a partition, or returns `None` if the partition has no leader. `picked` is an offset whose transactional
/// id is shown in detail. `room` is the number of offsets that fit in a row.
pub fn build_transaction_view(world: &World, partition: &TopicPartition, picked: Option<i64>, room: usize) -> Option<TransactionInside> {
    let leader = world.metadata()?.partition(partition)?.leader;
    let replica = world.brokers.get(&leader).filter(|_| world.is_up(NodeId(leader)))?.replicas.get(partition)?;
    let log = &replica.log;
    let (end_offset, high_watermark, last_stable_offset) = (log.end_offset(), replica.high_watermark, replica.last_stable_offset());
    // Show the newest offsets. The last stable offset is visible as long as it is among them.
    let newest = (end_offset - room as i64 + 1).max(0);
    let first = newest.max(log.start_offset());
    let all =
        transactions(world, log, first.min(last_stable_offset).saturating_sub(LOOKBACK_OFFSETS).max(log.start_offset()), high_watermark);
    let cells = cells(log, first, &all);
    let ids = ids(world);
    let mut rows: Vec<TransactionRow> = Vec::new();
    for (producer_id, transaction) in all.iter().filter(|(_, transaction)| transaction.last_offset >= first) {
        let id = ids.iter().find(|(_, metadata)| metadata.producer.id == *producer_id || metadata.previous_id == *producer_id);
        let id: Rc<str> = id.map_or_else(|| format!("producer {producer_id}").into(), |(id, _)| id.clone());
        match rows.iter_mut().find(|row| row.id == id) {
            Some(row) => row.transactions.push(*transaction),
            None => rows.push(TransactionRow { producers: producers_using(world, &id), id, transactions: vec![*transaction] }),
        }
    }
    rows.sort_by_cached_key(|row| row.transactions.last().map(|last| last.first_offset));
    rows.drain(..rows.len().saturating_sub(MAX_ROWS));
    let holds = blocking_transaction(&rows, &ids, last_stable_offset, high_watermark, log);
    let is_in = |row: &&TransactionRow| {
        let covers = |one: &TransactionSpan| picked.is_some_and(|offset| (one.first_offset..=one.last_offset).contains(&offset));
        row.transactions.iter().any(covers)
    };
    let id = rows.iter().find(is_in).map(|row| &row.id).or(holds.as_ref().map(|holds| &holds.id)).or(rows.last().map(|row| &row.id));
    let writers = id.and_then(|id| writers(world, id, (room / 3).max(3)));
    Some(TransactionInside {
        partition: partition.clone(),
        leader,
        older: cells.first().is_some_and(|cell| cell.at.offset > log.start_offset()),
        cells,
        last_stable_offset,
        high_watermark,
        end_offset,
        rows,
        readers: readers(world, partition, last_stable_offset, high_watermark),
        blocking: holds,
        writers,
    })
}

/// The latest transaction of every transactional id, as its coordinator knows it.
fn ids(world: &World) -> Vec<(Rc<str>, TransactionMetadata)> {
    let coordinators = world.brokers.values().filter(|broker| world.is_up(NodeId(broker.id)));
    let known = coordinators.flat_map(|broker| broker.transactions.transactions());
    known.map(|(id, metadata)| (id.clone(), metadata.clone())).collect()
}

/// The producers that use a transactional id.
fn producers_using(world: &World, id: &str) -> Vec<(NodeId, Rc<str>)> {
    let uses = world.producers().filter(|(_, producer)| producer.client.config().transactional_id.as_deref() == Some(id));
    uses.map(|(node, producer)| (*node, producer.name.clone())).collect()
}

/// The transactions that have records at or after offset `from`, each with its producer id.
fn transactions(world: &World, log: &Log, from: i64, high_watermark: i64) -> Vec<(i64, TransactionSpan)> {
    let mut all: Vec<(i64, TransactionSpan)> = Vec::new();
    for batch in log.batches(from, log.end_offset()) {
        let open = all.iter_mut().rfind(|(producer, one)| *producer == batch.producer_id && one.state == TransactionPhase::Open);
        let is_seen = batch.last_offset < high_watermark;
        match (batch.kind, open) {
            (BatchKind::Transactional, Some((_, open))) => open.last_offset = batch.last_offset,
            (BatchKind::Transactional, None) => {
                let one =
                    TransactionSpan { first_offset: batch.base_offset, last_offset: batch.last_offset, state: TransactionPhase::Open };
                all.push((batch.producer_id, one));
            }
            (BatchKind::Commit | BatchKind::Abort, Some((_, open))) => {
                let commit = batch.kind == BatchKind::Commit;
                open.last_offset = batch.last_offset;
                open.state = match (is_seen, commit) {
                    (false, commit) => TransactionPhase::Prepared { commit },
                    (true, true) => TransactionPhase::Committed,
                    (true, false) => TransactionPhase::Aborted,
                };
            }
            _ => {}
        }
    }
    // Some transactions are decided, but their markers are still in flight.
    for (_, metadata) in ids(world).iter().filter(|(_, metadata)| metadata.state.is_prepared()) {
        let commit = metadata.state == TransactionState::PrepareCommit;
        for (_, one) in all.iter_mut().filter(|(producer, one)| *producer == metadata.producer.id && one.state == TransactionPhase::Open) {
            one.state = TransactionPhase::Prepared { commit };
        }
    }
    all
}

fn cells(log: &Log, first: i64, transactions: &[(i64, TransactionSpan)]) -> Vec<TransactionCell> {
    let what = |batch: &RecordBatch| match batch.kind {
        BatchKind::Data => CellContent::Counts,
        BatchKind::Commit => CellContent::CommitMarker,
        BatchKind::Abort => CellContent::AbortMarker,
        BatchKind::Transactional => {
            let contains = |one: &TransactionSpan| (one.first_offset..=one.last_offset).contains(&batch.base_offset);
            let own = transactions.iter().find(|(producer, one)| *producer == batch.producer_id && contains(one));
            match own.map(|(_, one)| one.state) {
                Some(TransactionPhase::Committed) => CellContent::Counts,
                Some(TransactionPhase::Aborted) => CellContent::Aborted,
                _ => CellContent::Undecided,
            }
        }
    };
    let batches = log.batches(first, log.end_offset());
    let all = batches.flat_map(|batch| {
        let (what, epoch) = (what(batch), batch.leader_epoch);
        batch.iter_from(first).map(move |(offset, _)| TransactionCell { at: OffsetAndEpoch { epoch, offset }, content: what })
    });
    all.collect()
}

fn readers(world: &World, partition: &TopicPartition, last_stable_offset: i64, high_watermark: i64) -> Vec<PartitionReader> {
    let reads = |(node, consumer): (&NodeId, &crate::cluster::ConsumerNode)| {
        let (_, position) = consumer.client.positions().find(|(of, _)| *of == partition)?;
        let (committed, next) = (consumer.client.is_read_committed(), position.valid_offset());
        let from = next.unwrap_or(0).max(last_stable_offset);
        let hidden = if committed { (high_watermark - from).max(0) } else { 0 };
        Some(PartitionReader { node: *node, name: consumer.name.clone(), reads_committed: committed, next, hidden })
    };
    world.consumers().filter(|(node, _)| world.is_up(**node)).filter_map(reads).collect()
}

fn blocking_transaction(
    rows: &[TransactionRow],
    ids: &[(Rc<str>, TransactionMetadata)],
    last_stable_offset: i64,
    high_watermark: i64,
    log: &Log,
) -> Option<BlockingTransaction> {
    if last_stable_offset >= high_watermark {
        return None;
    }
    let begins = |one: &TransactionSpan| one.first_offset == last_stable_offset && !one.state.is_stable();
    let (row, first) = rows.iter().find_map(|row| Some((row, row.transactions.iter().find(|one| begins(one))?)))?;
    let metadata = ids.iter().find(|(id, _)| *id == row.id).map(|(_, metadata)| metadata);
    let producer_id = log.batches(last_stable_offset, last_stable_offset + 1).next().map(|batch| batch.producer_id);
    let is_other = |batch: &&Rc<RecordBatch>| {
        let is_data = matches!(batch.kind, BatchKind::Data | BatchKind::Transactional);
        is_data && (Some(batch.producer_id) != producer_id || batch.base_offset > first.last_offset)
    };
    let hidden = log.batches(last_stable_offset, high_watermark).filter(is_other);
    let count = |batch: &Rc<RecordBatch>| match batch.history() {
        Some(_) => batch.next_offset().min(high_watermark) - batch.base_offset.max(last_stable_offset),
        None => batch.iter_from(last_stable_offset).take_while(|(offset, _)| *offset < high_watermark).count() as i64,
    };
    Some(BlockingTransaction {
        id: row.id.clone(),
        offsets: high_watermark - last_stable_offset,
        others: hidden.map(count).sum(),
        aborted_from: metadata.and_then(TransactionMetadata::timeout_deadline),
    })
}

/// The history of a transactional id, from the log of its coordinator.
fn writers(world: &World, id: &Rc<str>, most: usize) -> Option<TransactionalIdHistory> {
    let image = world.metadata()?;
    let count = image.topics.get(TRANSACTION_TOPIC)?.partitions.len();
    let partition = TopicPartition::new(&TRANSACTION_TOPIC.into(), group::partition_for(id, count as u32) as i32);
    let coordinator = image.partition(&partition)?.leader;
    let log = world.brokers.get(&coordinator)?.log(&partition)?;
    let records = log.batches(log.start_offset(), log.end_offset()).flat_map(|batch| batch.records.simulated());
    let mut changes: Vec<(Micros, TransactionState, i16, i64)> = Vec::new();
    for (_, record) in records {
        if let Some(CoordinatorRecord::Transaction { id: of, metadata }) = record.coordinator.as_deref()
            && of == id
        {
            let change = (record.timestamp_ms * MILLISECOND, metadata.state, metadata.producer.epoch, metadata.producer.id);
            let is_same = changes.last().is_some_and(|last| (last.1, last.2, last.3) == (change.1, change.2, change.3));
            if !is_same {
                changes.push(change);
            }
        }
    }
    let instances = instances(world, id, &changes);
    let changes: Vec<_> =
        changes.iter().skip(changes.len().saturating_sub(most)).map(|(at, state, epoch, _)| (*at, *state, *epoch)).collect();
    let from = changes.first()?.0;
    let instances = instances.into_iter().filter(|one| one.until > from || one.fenced_at.is_some_and(|at| at >= from)).collect();
    Some(TransactionalIdHistory { id: id.clone(), coordinator, changes, instances, now: world.now })
}

/// Splits a transactional id's history into producer instances. Each `initTransactions` call starts a new instance.
fn instances(world: &World, id: &Rc<str>, changes: &[(Micros, TransactionState, i16, i64)]) -> Vec<ProducerInstance> {
    let mut instances: Vec<(i64, ProducerInstance)> = Vec::new();
    for (at, state, epoch, producer_id) in changes {
        if *state == TransactionState::Empty || instances.is_empty() {
            let one = ProducerInstance { producer: None, epochs: Vec::new(), until: world.now, fenced_at: None, error: None };
            instances.push((*producer_id, one));
        }
        if let Some((_, last)) = instances.last_mut().filter(|(_, last)| last.epochs.last().is_none_or(|(_, before)| before != epoch)) {
            last.epochs.push((*at, *epoch));
        }
    }
    let starts: Vec<Option<Micros>> =
        instances.iter().skip(1).map(|(_, one)| one.epochs.first().map(|(at, _)| *at)).chain([None]).collect();
    for (node, name) in producers_using(world, id) {
        let Some(client) = world.producer(node).map(|producer| &producer.client) else { continue };
        let Some((producer_id, known)) = client.producer_id_and_epoch() else { continue };
        let begins = |one: &ProducerInstance| one.epochs.first().is_some_and(|(_, first)| *first <= known);
        let Some(at) = instances.iter().rposition(|(of, one)| *of == producer_id && begins(one)) else { continue };
        let Some((_, one)) = instances.get_mut(at) else { continue };
        one.producer = Some((node, name));
        let transactions = client.transaction_manager();
        let status = transactions.map(|transactions| transactions.status);
        // A producer that is committing or aborting learns its next epoch from the response, so it is not fenced.
        let is_asking = matches!(status, Some(TransactionStatus::Committing | TransactionStatus::Aborting));
        let has_successor = starts.get(at).is_some_and(Option::is_some);
        one.fenced_at = one.epochs.iter().find(|(_, epoch)| *epoch > known && (has_successor || !is_asking)).map(|(at, _)| *at);
        one.error = transactions.and_then(|transactions| transactions.last_error).map(Exception::name);
    }
    for ((_, one), next) in instances.iter_mut().zip(starts) {
        if let Some(next) = next {
            one.fenced_at = one.fenced_at.or(Some(next));
            if one.producer.is_none() {
                one.until = next;
            }
        }
        let fenced_at = one.fenced_at;
        one.epochs.retain(|(at, _)| fenced_at.is_none_or(|fenced_at| *at < fenced_at));
    }
    instances.into_iter().map(|(_, one)| one).collect()
}

//! Finds the visible differences between two runs at one instant. Differences in timing alone are ignored: a newly sent record is not
//! compared yet, because it may still be in flight in the other run.

use super::read::outcome;
use super::view::{CellMark, CellView, ClusterView, DisplayedRole, OutcomeView, PartitionView, ReplicaView};
use crate::kafka::log::Log;
use crate::kafka::record::{BatchKind, Record, RecordId, TopicPartition};
use crate::sim::{MILLISECOND, Micros, NodeId, SortedMap};
use crate::world::World;
use std::collections::BTreeSet;
use std::mem::discriminant;
use std::rc::Rc;

/// Records younger than this are not compared.
const SETTLE_DURATION: Micros = 100 * MILLISECOND;
/// How many records at the end of a log are searched for a record that the other run has at a different offset.
const MAX_SEARCHED_RECORDS: i64 = 500;

/// How a record differs from the other run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordDifference {
    /// The other run doesn't have the record.
    OnlyHere,
    /// The other run has the record, but on other brokers or at another offset.
    Elsewhere,
}

/// How a replica differs from the same replica in the other run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReplicaDifference {
    /// Whether the replica's role or ISR membership differs between the two runs.
    pub role: bool,
    /// Whether the partition's high watermark differs between the two runs. Always false if this replica is not the leader.
    pub high_watermark: bool,
    /// The records that differ, by offset.
    pub records: SortedMap<i64, RecordDifference>,
}

/// The parts of one run that are missing or different in the other run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SceneDifference {
    /// Brokers that are in a different state.
    pub brokers: BTreeSet<i32>,
    /// Partitions with a different leader or ISR.
    pub partitions: BTreeSet<TopicPartition>,
    pub replicas: SortedMap<(i32, TopicPartition), Rc<ReplicaDifference>>,
    /// The sent records whose outcome differs between the two runs.
    pub sent_records: BTreeSet<RecordId>,
    /// Consumer positions that differ.
    pub positions: BTreeSet<(NodeId, TopicPartition)>,
}

/// A world together with its view.
#[derive(Clone, Copy)]
pub struct WorldWithView<'a> {
    pub world: &'a World,
    pub view: &'a ClusterView,
}

impl SceneDifference {
    /// Finds the parts of `here` that differ from `there`.
    pub fn new(here: WorldWithView, there: WorldWithView) -> SceneDifference {
        let brokers = here.view.brokers.iter().filter(|broker| there.view.broker(broker.id).map(|other| other.state) != Some(broker.state));
        let mut found = SceneDifference { brokers: brokers.map(|broker| broker.id).collect(), ..SceneDifference::default() };
        for partition in here.view.partitions() {
            let (name, other) = (&partition.partition, there.view.partition(&partition.partition));
            if other.is_none_or(|other| (other.leader, &other.isr) != (partition.leader, &partition.isr)) {
                found.partitions.insert(name.clone());
            }
            let settled = here.first_unsettled_offset(partition).min(other.map_or(i64::MAX, |other| there.first_unsettled_offset(other)));
            for replica in &partition.logs {
                let differs = there.compare(replica, other, settled);
                if differs != ReplicaDifference::default() {
                    found.replicas.insert((replica.broker, name.clone()), Rc::new(differs));
                }
            }
            for consumer in here.view.consumers() {
                let next = |of: &ClusterView| {
                    let position = of.consumer(consumer.node)?.positions.iter().find(|position| position.partition == *name)?;
                    Some(position.next.map(|next| next.min(settled)))
                };
                if next(here.view).is_some_and(|own| next(there.view) != Some(own)) {
                    found.positions.insert((consumer.node, name.clone()));
                }
            }
        }
        let sends = here.view.producers.iter().flat_map(|producer| &producer.outcomes);
        found.sent_records =
            sends.filter(|(record, outcome)| there.has_different_outcome(*record, outcome)).map(|(record, _)| *record).collect();
        found
    }
}

impl WorldWithView<'_> {
    /// The offset of the partition's first record that is too recent to be compared.
    fn first_unsettled_offset(&self, partition: &PartitionView) -> i64 {
        let since = (self.world.now - SETTLE_DURATION) / MILLISECOND;
        let young = partition.logs.iter().filter_map(|replica| {
            let log = self.world.brokers.get(&replica.broker)?.log(&partition.partition)?;
            log.find_by_timestamp(replica.base, since).map(|(offset, _)| offset)
        });
        young.min().unwrap_or(i64::MAX)
    }

    /// Compares a replica from the other run with its counterpart in this run. `own` is this run's view of the partition. Offsets from
    /// `settled` on are ignored.
    fn compare(&self, replica: &ReplicaView, own: Option<&PartitionView>, settled: i64) -> ReplicaDifference {
        let stands = |replica: &ReplicaView| (replica.role, replica.listing);
        let role = own.and_then(|own| own.replica_on(replica.broker)).is_none_or(|other| stands(other) != stands(replica));
        let high_watermark = |leader: &ReplicaView| leader.high_watermark.min(settled);
        let leader = own.and_then(|own| own.replica_on(own.leader?));
        let is_settled = |cell: &&CellView| cell.offset < settled && cell.mark != Some(CellMark::Truncated);
        let records = replica.cells.iter().filter(is_settled).filter_map(|cell| Some((cell.offset, self.compare_record(replica, cell)?)));
        ReplicaDifference {
            role,
            high_watermark: replica.role == DisplayedRole::Leader
                && leader.map(|leader| high_watermark(leader)) != Some(high_watermark(replica)),
            records: records.collect(),
        }
    }

    /// Looks up `cell`, a record of the other run's `replica`, in this run. Returns the difference, or `None` if this run has the record on
    /// the same replica.
    fn compare_record(&self, replica: &ReplicaView, cell: &CellView) -> Option<RecordDifference> {
        let log = |broker: i32| self.world.brokers.get(&broker)?.log(&replica.partition);
        if log(replica.broker).is_some_and(|log| contains_cell(log, cell)) {
            return None;
        }
        let is_here = self.world.brokers.keys().filter_map(|broker| log(*broker)).any(|log| may_have(log, cell));
        Some(if is_here { RecordDifference::Elsewhere } else { RecordDifference::OnlyHere })
    }

    /// Whether a record's outcome in this run differs from `other`.
    fn has_different_outcome(&self, record: RecordId, other: &OutcomeView) -> bool {
        let own = self.world.ledger.recent_sends(NodeId(record.producer)).find(|sent| sent.record == record);
        own.is_some_and(|sent| discriminant(&outcome(self.world, sent)) != discriminant(other))
    }
}

/// Whether a log has the same record or marker at the same offset.
fn contains_cell(log: &Log, cell: &CellView) -> bool {
    let batch = log.batches(cell.offset, cell.offset + 1).next().filter(|batch| batch.kind == cell.kind);
    let record = batch.and_then(|batch| batch.iter_from(cell.offset).next().filter(|(offset, _)| *offset == cell.offset));
    record.is_some_and(|(_, record)| match cell.kind {
        BatchKind::Data | BatchKind::Transactional => has_same_content(record, cell),
        BatchKind::Commit | BatchKind::Abort => true,
    })
}

/// Compares records by key, value and producer. Sequence numbers alone are unreliable: if several commands make a producer send at once,
/// the numbering depends on how fast acknowledgements arrive.
fn has_same_content(record: &Record, cell: &CellView) -> bool {
    let producer = |id: Option<RecordId>| id.map(|id| id.producer);
    (&record.key, &record.value) == (&cell.key, &cell.value) && producer(record.id) == producer(cell.record)
}

/// Whether a log may contain the record. Only the last `MAX_SEARCHED_RECORDS` records are searched.
fn may_have(log: &Log, cell: &CellView) -> bool {
    let Some(id) = cell.record else { return true };
    let from = (log.end_offset() - MAX_SEARCHED_RECORDS).max(log.start_offset());
    let records = || log.batches(from, log.end_offset()).flat_map(|batch| batch.iter_from(from).map(|(_, record)| record));
    // Many records have no value, so their content doesn't identify them.
    let is_it = |record: &Record| record.id == cell.record || (cell.value.is_some() && has_same_content(record, cell));
    let is_earlier = |record: &Record| record.id.is_some_and(|other| other.producer == id.producer && other.number < id.number);
    records().any(is_it) || (from > log.start_offset() && !records().any(is_earlier))
}

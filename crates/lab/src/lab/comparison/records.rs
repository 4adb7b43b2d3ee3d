//! Identifies records across two runs, to find records that were reordered or resent.

use super::{DifferenceKind, RunDifference, Side};
use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::Fact;
use crate::kafka::record::{RecordId, TopicPartition};
use crate::ledger::OffsetAndEpoch;
use crate::sim::{Micros, NodeId};
use crate::world::{World, canon};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// How many lost records are looked up in the other run.
const MAX_LOST_RECORDS: usize = 10;

/// A record that one run lost after acknowledging it, but the other run kept. The other run had not acknowledged the record when the leader
/// changed, so the producer resent it to the new leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResentRecord {
    pub partition: TopicPartition,
    /// The record's offset in the run that lost it.
    pub offset: i64,
    pub producer: NodeId,
    /// The new leader in the run that lost the record. This broker did not have the record.
    pub successor: NodeId,
}

/// A record that a leader has appended.
#[derive(Clone, Debug)]
struct AppendedRecord {
    name: Rc<str>,
    record: RecordId,
    position: OffsetAndEpoch,
    number: u64,
    entry: Rc<TraceEntry>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct RecordIndex {
    /// Maps each record to a name that is the same in both runs: its producer, its key, and a counter per producer and key. Record numbers
    /// cannot be used, because they depend on the timing of acks when send commands overlap.
    names: BTreeMap<String, Rc<str>>,
    sent_at: BTreeMap<RecordId, Micros>,
    counts: BTreeMap<(NodeId, Option<Rc<str>>), u64>,
    appends: BTreeMap<(TopicPartition, NodeId), Vec<AppendedRecord>>,
    /// For each partition, the start of each leader epoch and the `BecameLeader` fact.
    leaders: BTreeMap<TopicPartition, Vec<(OffsetAndEpoch, Rc<TraceEntry>)>>,
    /// The records that were lost after being acknowledged. Only the first `MAX_LOST_RECORDS` are kept.
    lost: Vec<(TopicPartition, OffsetAndEpoch)>,
}

impl RecordIndex {
    pub(super) fn on_fact(&mut self, world: &World, number: u64, entry: &Rc<TraceEntry>) {
        match &entry.fact {
            Fact::RecordSent { record, key, .. } => {
                let count = self.counts.entry((entry.node, key.clone())).or_default();
                *count += 1;
                let name = format!("{}/{}/{count}", world.name(entry.node), key.as_deref().unwrap_or_default());
                self.names.insert(canon::format_record_id(world, record), name.into());
                self.sent_at.insert(*record, entry.at);
            }
            Fact::Appended { partition, base_offset, leader_epoch: epoch, records, client: None, .. } => {
                for (offset, record) in (*base_offset..).zip(records.iter()) {
                    let name = self.name(&canon::format_record_id(world, record));
                    let position = OffsetAndEpoch { epoch: *epoch, offset };
                    let append = AppendedRecord { name, record: *record, position, number, entry: entry.clone() };
                    self.appends.entry((partition.clone(), NodeId(record.producer))).or_default().push(append);
                }
            }
            Fact::BecameLeader { partition, leader_epoch: epoch, start_offset: offset, .. } => {
                let began = OffsetAndEpoch { epoch: *epoch, offset: *offset };
                self.leaders.entry(partition.clone()).or_default().push((began, entry.clone()));
            }
            _ => {}
        }
    }

    pub(super) fn update_lost(&mut self, world: &World) {
        self.lost =
            world.ledger.lost_after_ack().take(MAX_LOST_RECORDS).map(|(partition, position)| (partition.clone(), position)).collect();
    }

    /// Converts a record's canonical name, such as `p1#7`, to the name that identifies the record in both runs.
    pub(super) fn name(&self, record: &str) -> Rc<str> {
        self.names.get(record).cloned().unwrap_or_else(|| record.into())
    }

    /// The first leader of the partition with a leader epoch greater than `epoch`.
    fn successor(&self, partition: &TopicPartition, epoch: i32) -> Option<&(OffsetAndEpoch, Rc<TraceEntry>)> {
        self.leaders.get(partition)?.iter().find(|(began, _)| began.epoch > epoch)
    }

    fn appends_to<'a>(&'a self, partition: &'a TopicPartition) -> impl Iterator<Item = &'a AppendedRecord> {
        self.appends.iter().filter(move |((of, _), _)| of == partition).flat_map(|(_, appends)| appends)
    }
}

/// Finds the first record that one run lost after acknowledging it, and that the other run resent to the next leader.
pub(super) fn find_resent(runs: [&RecordIndex; 2]) -> Option<RunDifference> {
    [Side::A, Side::B].into_iter().find_map(|side| {
        let (here, there) = (runs[side as usize], runs[side.other() as usize]);
        there.lost.iter().find_map(|(partition, position)| {
            let lost = there.appends_to(partition).find(|append| append.position == *position)?;
            let (began, successor) = there.successor(partition, position.epoch)?;
            let again = here.appends_to(partition).filter(|append| append.name == lost.name).last()?;
            let (_, next) = here.successor(partition, position.epoch)?;
            // The record was still in flight when the leader changed.
            let was_open =
                again.position.epoch > position.epoch && here.sent_at.get(&again.record).is_some_and(|sent_at| *sent_at < next.at);
            let is_kept = was_open && began.offset <= position.offset && !here.lost.contains(&(partition.clone(), again.position));
            let (producer, successor) = (NodeId(lost.record.producer), successor.node);
            let contrast =
                DifferenceKind::SentAgain(ResentRecord { partition: partition.clone(), offset: position.offset, producer, successor });
            is_kept.then(|| RunDifference { side, number: again.number, entry: again.entry.clone(), kind: contrast, instead: None })
        })
    })
}

/// Finds the first place where a producer's records are in a different order in the two runs.
pub(super) fn find_reordered(runs: [&RecordIndex; 2]) -> Option<RunDifference> {
    let all = runs[0].appends.iter().filter_map(|(of, a)| {
        let b = runs[1].appends.get(of)?;
        let same = a.iter().zip(b).take_while(|(a, b)| a.name == b.name).count();
        let rest = [&a[same..], &b[same..]];
        let [in_a, in_b] = rest.map(|rest| rest.iter().map(|append| &append.name).collect::<BTreeSet<_>>());
        // A resent record counts only once.
        let both = rest.map(|rest| {
            let mut seen = BTreeSet::new();
            rest.iter().filter(|append| in_a.contains(&append.name) && in_b.contains(&append.name) && seen.insert(&append.name)).collect()
        });
        let [a, b]: [Vec<&AppendedRecord>; 2] = both;
        let (one, other) = a.iter().zip(&b).find(|(one, other)| one.name != other.name)?;
        let is_sent_first = |of: &[&AppendedRecord]| {
            let number = |name| of.iter().find(|append| append.name == name).map(|append| append.record.number);
            number(one.name.clone()) < number(other.name.clone())
        };
        let (side, later) = if one.entry.at > other.entry.at { (Side::A, one) } else { (Side::B, other) };
        let (producer, offset) = (NodeId(later.record.producer), later.position.offset);
        let contrast = DifferenceKind::Order { producer, offset, is_send_order_different: is_sent_first(&a) != is_sent_first(&b) };
        Some(RunDifference { side, number: later.number, entry: later.entry.clone(), kind: contrast, instead: None })
    });
    all.min_by_key(|difference| difference.entry.at)
}

//! The records of a run under names that they have in another run as well: which came first, and which were sent again.

use super::{Contrast, Difference, Side};
use crate::kafka::fact::Fact;
use crate::kafka::record::{RecordId, TopicPartition};
use crate::sim::{Micros, NodeId};
use crate::world::fate::OffsetAndEpoch;
use crate::world::trace::Entry;
use crate::world::{World, canon};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// Of so many lost records it is looked up what became of them in the other run.
const MOST_LOST: usize = 10;

/// Why one run has a record that the other lost after its ack: there was no ack yet when the leader changed, so its producer sent it to the next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SentAgain {
    pub partition: TopicPartition,
    /// Where the other run had it.
    pub offset: i64,
    pub producer: NodeId,
    /// Who became the leader there without it.
    pub successor: NodeId,
}

/// A leader has appended a record.
#[derive(Clone, Debug)]
struct Append {
    name: Rc<str>,
    record: RecordId,
    position: OffsetAndEpoch,
    number: u64,
    entry: Rc<Entry>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Records {
    /// Producers number their records. But where several commands let one send at the same time, the numbers depend on how fast its acks come.
    /// So a record is called by its key, and by how many with that key its producer had sent before.
    names: BTreeMap<String, Rc<str>>,
    sent_at: BTreeMap<RecordId, Micros>,
    counts: BTreeMap<(NodeId, Option<Rc<str>>), u64>,
    appends: BTreeMap<(TopicPartition, NodeId), Vec<Append>>,
    /// Who became the leader, and where its epoch began.
    leaders: BTreeMap<TopicPartition, Vec<(OffsetAndEpoch, Rc<Entry>)>>,
    /// The first that were lost after their acks.
    lost: Vec<(TopicPartition, OffsetAndEpoch)>,
}

impl Records {
    pub(super) fn hear(&mut self, world: &World, number: u64, entry: &Rc<Entry>) {
        match &entry.fact {
            Fact::RecordSent { record, key, .. } => {
                let count = self.counts.entry((entry.node, key.clone())).or_default();
                *count += 1;
                let name = format!("{}/{}/{count}", world.name(entry.node), key.as_deref().unwrap_or_default());
                self.names.insert(canon::record(world, record), name.into());
                self.sent_at.insert(*record, entry.at);
            }
            Fact::Appended { partition, base_offset, leader_epoch: epoch, records, client: None, .. } => {
                for (offset, record) in (*base_offset..).zip(records.iter()) {
                    let name = self.name(&canon::record(world, record));
                    let position = OffsetAndEpoch { epoch: *epoch, offset };
                    let append = Append { name, record: *record, position, number, entry: entry.clone() };
                    self.appends.entry((partition.clone(), NodeId(record.producer))).or_default().push(append);
                }
            }
            Fact::BecameLeader { partition, leader_epoch: epoch, start_offset: offset } => {
                let began = OffsetAndEpoch { epoch: *epoch, offset: *offset };
                self.leaders.entry(partition.clone()).or_default().push((began, entry.clone()));
            }
            _ => {}
        }
    }

    pub(super) fn look(&mut self, world: &World) {
        self.lost = world.ledger.lost().take(MOST_LOST).map(|(partition, position)| (partition.clone(), position)).collect();
    }

    /// The name of a record that a fact calls `p1#7`.
    pub(super) fn name(&self, record: &str) -> Rc<str> {
        self.names.get(record).cloned().unwrap_or_else(|| record.into())
    }

    /// The first leader after an epoch.
    fn successor(&self, partition: &TopicPartition, epoch: i32) -> Option<&(OffsetAndEpoch, Rc<Entry>)> {
        self.leaders.get(partition)?.iter().find(|(began, _)| began.epoch > epoch)
    }

    fn of<'a>(&'a self, partition: &'a TopicPartition) -> impl Iterator<Item = &'a Append> {
        self.appends.iter().filter(move |((of, _), _)| of == partition).flat_map(|(_, appends)| appends)
    }
}

/// The first record that one run lost after its ack, while the next leader stored it in the other.
pub(super) fn sent_again(runs: [&Records; 2]) -> Option<Difference> {
    [Side::A, Side::B].into_iter().find_map(|side| {
        let (here, there) = (runs[side as usize], runs[side.other() as usize]);
        there.lost.iter().find_map(|(partition, position)| {
            let lost = there.of(partition).find(|append| append.position == *position)?;
            let (began, successor) = there.successor(partition, position.epoch)?;
            let again = here.of(partition).filter(|append| append.name == lost.name).last()?;
            let (_, next) = here.successor(partition, position.epoch)?;
            // It was under way when the leader changed.
            let was_open =
                again.position.epoch > position.epoch && here.sent_at.get(&again.record).is_some_and(|sent_at| *sent_at < next.at);
            let is_kept = was_open && began.offset <= position.offset && !here.lost.contains(&(partition.clone(), again.position));
            let (producer, successor) = (NodeId(lost.record.producer), successor.node);
            let contrast = Contrast::SentAgain(SentAgain { partition: partition.clone(), offset: position.offset, producer, successor });
            is_kept.then(|| Difference { side, number: again.number, entry: again.entry.clone(), contrast, instead: None })
        })
    })
}

/// Where a producer's records first come in another order.
pub(super) fn order(runs: [&Records; 2]) -> Option<Difference> {
    let all = runs[0].appends.iter().filter_map(|(of, a)| {
        let b = runs[1].appends.get(of)?;
        let same = a.iter().zip(b).take_while(|(a, b)| a.name == b.name).count();
        let rest = [&a[same..], &b[same..]];
        let [in_a, in_b] = rest.map(|rest| rest.iter().map(|append| &append.name).collect::<BTreeSet<_>>());
        // What was sent again counts once.
        let both = rest.map(|rest| {
            let mut seen = BTreeSet::new();
            rest.iter().filter(|append| in_a.contains(&append.name) && in_b.contains(&append.name) && seen.insert(&append.name)).collect()
        });
        let [a, b]: [Vec<&Append>; 2] = both;
        let (one, other) = a.iter().zip(&b).find(|(one, other)| one.name != other.name)?;
        let is_sent_first = |of: &[&Append]| {
            let number = |name| of.iter().find(|append| append.name == name).map(|append| append.record.number);
            number(one.name.clone()) < number(other.name.clone())
        };
        let (side, later) = if one.entry.at > other.entry.at { (Side::A, one) } else { (Side::B, other) };
        let (producer, offset) = (NodeId(later.record.producer), later.position.offset);
        let contrast = Contrast::Order { producer, offset, is_sent_so: is_sent_first(&a) != is_sent_first(&b) };
        Some(Difference { side, number: later.number, entry: later.entry.clone(), contrast, instead: None })
    });
    all.min_by_key(|difference| difference.entry.at)
}

//! Finds the `reset`, `seek`, deletion or open transaction that decided a group's position. No message leads from there to a later read,
//! or to a commit that had to wait for a replica.

use super::{CauseSearch, NumberedFact};
use crate::kafka::fact::Fact;
use crate::kafka::record::TopicPartition;
use crate::language::command::Command;
use crate::sim::NodeId;

impl<'a> CauseSearch<'a> {
    /// The request to set the group's offset to `offset`, unless the group has had another position since then.
    pub(super) fn reset_before(&self, number: u64, group: &str, partition: &TopicPartition, offset: i64) -> Option<NumberedFact<'a>> {
        let is_asked = |fact: &Fact| match fact {
            Fact::ResetRequested { group: of, offsets } => **of == *group && offsets.contains(&(partition.clone(), offset)),
            _ => false,
        };
        let is_later_position = |fact: &Fact| match fact {
            Fact::OffsetsCommitted { group: of, offsets, .. } => **of == *group && offsets.iter().any(|(of, _)| of == partition),
            Fact::RecordsShared { group: of, partition: shared, .. } => **of == *group && shared == partition,
            _ => false,
        };
        self.latest(number, |e| is_asked(&e.fact) || is_later_position(&e.fact)).filter(|(_, e)| is_asked(&e.fact))
    }

    /// The removal of the offset that the consumer's group had committed, unless it has committed another one since then.
    pub(super) fn offset_removal(&self, number: u64, consumer: NodeId, partition: &TopicPartition) -> Option<NumberedFact<'a>> {
        let world = self.lab.world();
        let group = world.outside_client(consumer).and_then(|of| of.group.as_ref()).or_else(|| world.clients.get(&consumer)?.group())?;
        let latest = self.latest(number, |e| match &e.fact {
            Fact::OffsetsCommitted { group: of, offsets, .. } => of == group && offsets.iter().any(|(of, _)| of == partition),
            Fact::OffsetsRemoved { group: of, partitions } => of == group && partitions.contains(partition),
            Fact::GroupDeleted { group: of } => of == group,
            _ => false,
        });
        latest.filter(|(_, e)| !matches!(e.fact, Fact::OffsetsCommitted { .. }))
    }

    /// The first append of another transaction that kept the record at `offset` unreadable until this advance of the high watermark.
    pub(super) fn blocking_transaction(
        &self,
        (number, advance): NumberedFact,
        partition: &TopicPartition,
        offset: i64,
    ) -> Option<NumberedFact<'a>> {
        let Fact::HighWatermarkAdvanced { from, to, .. } = advance.fact else { return None };
        // A record that this advance makes readable has waited for replication, and not for a transaction.
        if offset >= from {
            return None;
        }
        let facts_before = |number| self.before(number).filter(|(_, e)| e.fact.partition() == Some(partition));
        let first_append = |(number, marker): NumberedFact| {
            let Fact::MarkerAppended { producer_id: id, offset: at, .. } = marker.fact else { return None };
            let open =
                facts_before(number).take_while(|(_, e)| !matches!(e.fact, Fact::MarkerAppended { producer_id, .. } if producer_id == id));
            let is_earlier = |f: &Fact| matches!(f, Fact::Appended { transactional_producer_id: of, last_offset, .. } if *of == id && *last_offset < offset);
            (from..to).contains(&at).then(|| open.filter(|(_, e)| is_earlier(&e.fact)).last())?
        };
        facts_before(number).find_map(first_append)
    }

    /// The id of the `seek` to the offset of this read or commit, unless its consumer has read the partition since then.
    pub(super) fn seek_before(&self, (number, entry): NumberedFact) -> Option<u64> {
        if !matches!(entry.fact, Fact::RecordsRead { .. } | Fact::OffsetsCommitted { .. }) {
            return None;
        }
        let world = self.lab.world();
        self.lab.commands().iter().rev().filter(|recorded| recorded.step <= entry.step).find_map(|recorded| {
            let Command::Seek { consumer, partition, offset } = &*recorded.command else { return None };
            let node = world.client(consumer)?;
            let is_effect = match &entry.fact {
                Fact::RecordsRead { partition: of, first_offset, .. } => entry.node == node && (of, first_offset) == (partition, offset),
                Fact::OffsetsCommitted { group, offsets, .. } => {
                    world.clients.get(&node)?.group() == Some(group) && offsets.contains(&(partition.clone(), *offset))
                }
                _ => false,
            };
            let mut since = self.before(number).map(|(_, e)| e).take_while(|e| e.step > recorded.step);
            let is_read = |fact: &Fact| matches!(fact, Fact::RecordsRead { partition: of, .. } if of == partition);
            (is_effect && !since.any(|e| e.node == node && is_read(&e.fact))).then_some(recorded.id.0)
        })
    }
}

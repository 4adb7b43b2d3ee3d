//! Finds the facts that make up the history of one record: its append, its acknowledgement, and its commit or its loss.

use super::relations::is_outcome;
use super::{CauseSearch, NumberedFact};
use crate::cluster::trace::{TraceCause, TraceEntry};
use crate::kafka::fact::Fact;
use crate::kafka::record::TopicPartition;
use crate::lab::Lab;
use crate::ledger::OffsetAndEpoch;
use crate::sim::{Micros, NodeId};

/// The time at which an acknowledged record was lost. Usually this is the time at which a leader without the record took over. For a record
/// that a deposed leader appended, it is the time of the append.
pub fn lost_at(lab: &Lab, partition: &TopicPartition, position: OffsetAndEpoch) -> Option<Micros> {
    let search = CauseSearch { lab, facts: lab.facts() };
    let (number, appended) = search.appended(partition, position)?;
    search.loss((number, appended), partition, position.offset).map(|(_, entry)| entry.at.max(appended.at))
}

impl<'a> CauseSearch<'a> {
    /// Finds the fact that reports the leader's append of this record.
    fn appended(&self, partition: &TopicPartition, position: OffsetAndEpoch) -> Option<NumberedFact<'a>> {
        // A topic that is created again has the same positions. The record that needs an explanation is the lost one.
        let overwritten_at = position.overwritten_at();
        let until = overwritten_at.or(self.lab.world().ledger.deletion_after_loss(partition, position)).unwrap_or(Micros::MAX);
        let has_epoch = |epoch: i32| epoch == position.epoch || overwritten_at.is_some();
        let is_it = |fact: &Fact| matches!(fact, Fact::Appended { leader_epoch, .. } if has_epoch(*leader_epoch));
        self.latest(self.facts.next_number(), |e| e.at <= until && is_it(&e.fact) && e.fact.is_about_record(partition, position.offset))
    }

    /// Finds the election of a leader that lacks the record. This election can precede the append, because a deposed leader keeps appending
    /// until it learns of the election.
    fn loss(&self, (appended, entry): NumberedFact<'a>, partition: &TopicPartition, offset: i64) -> Option<NumberedFact<'a>> {
        let Fact::Appended { leader_epoch: epoch, .. } = entry.fact else { return None };
        // After an unclean election, a leader can have another record at this offset.
        let never_got_it = |e: &TraceEntry| {
            let is_copy = |fact: &Fact| matches!(fact, Fact::Replicated { .. }) && fact.is_about_record(partition, offset);
            let mut own = self.facts.since(appended).map(|(_, of)| of).take_while(|of| of.step <= e.step).filter(|of| of.node == e.node);
            e.node != entry.node && !own.any(|of| is_copy(&of.fact))
        };
        let lacks_it = |e: &TraceEntry, since: i32| match e.fact {
            Fact::BecameLeader { leader_epoch, start_offset, .. } => {
                leader_epoch >= since && (start_offset <= offset || (leader_epoch > epoch && never_got_it(e)))
            }
            _ => false,
        };
        let mut earlier = self.before(appended).take_while(|(_, e)| !e.fact.deletes(partition));
        let earlier = earlier.find(|(_, e)| e.fact.partition() == Some(partition) && lacks_it(e, epoch.saturating_add(1)));
        let loses_topic = |e: &TraceEntry| matches!(&e.fact, Fact::MetadataLost { topics } if topics.contains(&partition.topic));
        let later = earlier.or_else(|| self.next_of(partition, appended, |e| lacks_it(e, epoch)));
        later.or_else(|| self.latest(self.facts.next_number(), loses_topic))
    }

    /// The marker that aborted an append, and the commit that was nevertheless confirmed to its producer (KAFKA-17754).
    fn abort_before_commit(&self, appended: u64, entry: &TraceEntry) -> Option<[NumberedFact<'a>; 2]> {
        let Fact::Appended { partition, records, client, transactional_producer_id: id @ 0.., .. } = &entry.fact else { return None };
        let producer = client.or(records.first().map(|record| NodeId(record.producer)))?;
        let marker =
            self.next_of(partition, appended, |e| matches!(e.fact, Fact::MarkerAppended { producer_id, .. } if producer_id == *id))?;
        let is_end = |e: &TraceEntry| e.node == producer && matches!(e.fact, Fact::CommitConfirmed { .. } | Fact::TransactionBegun { .. });
        let end = self.facts.since(appended).find(|(_, e)| is_end(e))?;
        matches!((&marker.1.fact, &end.1.fact), (Fact::MarkerAppended { commit: false, .. }, Fact::CommitConfirmed { .. }))
            .then_some([marker, end])
    }

    /// The history of a record. For a lost record, the history includes the election that caused the loss and the removal of the last copy.
    pub(super) fn record_history(&self, partition: &TopicPartition, position: OffsetAndEpoch) -> Vec<NumberedFact<'a>> {
        let Some((appended, entry)) = self.appended(partition, position) else { return Vec::new() };
        let Fact::Appended { base_offset, records, leader_epoch: epoch, .. } = &entry.fact else { return Vec::new() };
        let (offset, until) = (position.offset, position.overwritten_at().unwrap_or(Micros::MAX));
        let id = records.get((offset - base_offset) as usize).copied();
        let mut asked = vec![(appended, entry)];
        // The append leads back to the last record of its batch, which another command may have sent.
        asked.extend(id.and_then(|id| self.sent(appended, id)).filter(|(_, send)| send.cause != TraceCause::Stream));
        asked.extend(self.latest(self.facts.next_number(), |e| match (id, &e.fact) {
            (Some(id), fact) => is_outcome(fact, id),
            (None, Fact::BatchAcknowledged { leader_epoch, .. }) => {
                leader_epoch == epoch && e.at <= until && e.fact.is_about_record(partition, offset)
            }
            _ => false,
        }));
        let world = self.lab.world();
        let fate = world.ledger.fate(partition, position);
        let was_lost = fate.lost || world.ledger.deletion_after_loss(partition, position).is_some();
        if !was_lost && !world.lost_records().contains(&(partition.clone(), position)) {
            let is_committed = |e: &TraceEntry| matches!(e.fact, Fact::HighWatermarkAdvanced { to, .. } if to > offset);
            asked.extend(self.next_of(partition, appended, is_committed));
            asked.extend(self.abort_before_commit(appended, entry).into_iter().flatten());
            return asked;
        }
        // The disk failures and power losses that destroyed a copy.
        let is_destroyed = |e: &TraceEntry| matches!(e.fact, Fact::DataLost { .. }) && e.fact.is_about_record(partition, offset);
        let loss = self.loss((appended, entry), partition, offset);
        asked.extend(
            self.facts
                .range(appended..loss.map_or(self.facts.next_number(), |(lost, _)| lost.max(appended)))
                .filter(|(_, e)| is_destroyed(e)),
        );
        let Some((lost, elected)) = loss else { return asked };
        if let Fact::MetadataLost { .. } = elected.fact {
            asked.push((lost, elected));
            return asked;
        }
        asked.extend(self.election(lost, partition));
        // The record was in flight to the new leader.
        let is_too_late = |e: &TraceEntry| e.node == elected.node && matches!(e.fact, Fact::FetchIgnored { leads: true, .. });
        asked.extend(self.next_of(partition, lost, |e| is_too_late(e) && e.fact.is_about_record(partition, offset)));
        // Why the followers did not replicate the record in time.
        let followers = self.isr(appended, partition).into_iter().map(NodeId).filter(|follower| *follower != entry.node);
        asked.extend(followers.filter(|_| !fate.committed).filter_map(|follower| self.unreachable_cause(lost, follower, entry.node)));
        // Find where the old leader lost its copy: in a disk failure before the election, or in a later log truncation.
        let is_loss = |e: &TraceEntry| e.node == entry.node && matches!(e.fact, Fact::DataLost { .. } | Fact::Truncated { .. });
        asked.extend(self.next_of(partition, appended, |e| is_loss(e) && e.fact.is_about_record(partition, offset)));
        asked
    }
}

//! Estimates how long records may have waited inside an external producer that sent nothing to a partition during its outage.
//!
//! A client backs off while it finds no leader, so it can stay silent for longer than the outage. Records that expire meanwhile are never
//! sent, and the timestamps of later ones don't show that wait.

use super::finding::Finding;
use super::history::FactAt;
use super::writes::MAX_BACKOFF_FACTOR;
use super::{ClientAccounting, Tallies};
use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::Fact;
use crate::kafka::record::TopicPartition;
use crate::sim::{Micros, NodeId};
use crate::world::World;
use std::ops::Range;

impl ClientAccounting {
    /// Adds the possible waits that end with a batch or a disconnect.
    pub(super) fn measure_silences(&mut self, when: FactAt, TraceEntry { node, fact, .. }: &TraceEntry) {
        let waits = match fact {
            Fact::BatchSent { partition, .. } => {
                // Before its first batch for a partition, a producer may have waited since it stopped writing to another one.
                let elsewhere = || self.last_batches.iter().filter(|((client, _), _)| client == node).map(|(_, at)| *at).min();
                let key = (*node, partition.clone());
                let since = self.last_batches.get(&key).copied().or_else(elsewhere).or(self.connected_at.get(node).copied());
                self.last_batches.insert(key, when.at);
                since.map(|since| self.possible_wait(partition, since..when.at)).into_iter().flatten().collect()
            }
            Fact::Disconnected => {
                let waits = Vec::from_iter(self.ongoing_silences(when.at).filter(|(client, _)| client == node).map(|(_, wait)| wait));
                // The outage may have closed the client's only connection, so the client may come back.
                self.last_batches.retain(|(client, partition), _| client != node || self.leaders.was_offline_since(partition, when.at));
                waits
            }
            _ => return,
        };
        waits.into_iter().for_each(|wait| self.tallies.add_producer_wait(Finding::HeldBack, *node, wait, Some(when.fact)));
    }

    /// Adds the possible waits of the producers that are still silent at `now`.
    pub(super) fn add_ongoing_silences(&self, world: &World, now: Micros, tallies: &mut Tallies) {
        for (node, wait) in self.ongoing_silences(now).filter(|(node, _)| world.is_up(*node)) {
            tallies.add_producer_wait(Finding::HeldBack, node, wait, None);
        }
    }

    fn ongoing_silences(&self, now: Micros) -> impl Iterator<Item = (NodeId, Range<Micros>)> {
        self.last_batches.iter().filter_map(move |((node, partition), since)| Some((*node, self.possible_wait(partition, *since..now)?)))
    }

    /// The longest part of a silence that an outage of the partition and the client's backoff can explain.
    fn possible_wait(&self, partition: &TopicPartition, silence: Range<Micros>) -> Option<Range<Micros>> {
        let outages = self.leaders.longest_and_latest_outages(partition, silence.end).filter(|outage| outage.end > silence.start);
        let waits = outages.map(|outage| {
            let from = outage.start.max(silence.start);
            from..silence.end.min(from + MAX_BACKOFF_FACTOR * (outage.end - outage.start))
        });
        waits.max_by_key(|wait| wait.end - wait.start)
    }
}

//! The history that the scene needs, collected from a run's facts: who led each partition, which logs were truncated, and
//! which records are recent.

use super::cursor::FactCursor;
use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::Fact;
use crate::kafka::record::TopicPartition;
use crate::lab::facts::Facts;
use crate::sim::{Micros, SECOND, SortedMap};
use std::collections::VecDeque;

/// How many leadership changes are kept.
const MAX_LEADER_CHANGES: usize = 16;

/// The time window in which a consumer that keeps up reads a committed record.
pub const LAG_WINDOW_DURATION: Micros = 5 * SECOND;

/// A change of leadership.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaderChange {
    pub partition: TopicPartition,
    /// The old leader, or -1.
    pub from: i32,
    /// The new leader, or -1.
    pub to: i32,
    pub at: Micros,
}

/// A truncation of a replica's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogTruncation {
    /// The log end offset before the truncation.
    pub from: i64,
    /// The log end offset after the truncation.
    pub to: i64,
    pub at: Micros,
}

/// Replica roles, truncations and leader changes up to the playhead. It is rebuilt when the playhead moves back.
#[derive(Clone, Debug, Default)]
pub struct SceneHistory {
    cursor: FactCursor,
    led: SortedMap<(i32, TopicPartition), bool>,
    truncations: SortedMap<(i32, TopicPartition), LogTruncation>,
    leader_changes: VecDeque<LeaderChange>,
    /// The latest advances of each partition's high watermark: their time, and the offset from which it advanced.
    commits: SortedMap<TopicPartition, VecDeque<(Micros, i64)>>,
}

impl SceneHistory {
    /// Catches up to the end of `facts`, starting over if the run was rewound or replaced.
    pub fn catch_up(&mut self, facts: Facts) {
        if self.cursor.is_stale(facts) {
            *self = SceneHistory::default();
        }
        for (_, entry) in self.cursor.read(facts) {
            self.on_fact(entry);
        }
    }

    /// Whether the broker's most recent role for the partition was leader. `None` if the broker never had a replica of the partition.
    pub fn was_leader(&self, broker: i32, partition: &TopicPartition) -> Option<bool> {
        self.led.get(&(broker, partition.clone())).copied()
    }

    /// The latest truncation of a replica's log.
    pub fn last_truncation(&self, broker: i32, partition: &TopicPartition) -> Option<LogTruncation> {
        self.truncations.get(&(broker, partition.clone())).copied()
    }

    /// The latest leadership changes, oldest first.
    pub fn leader_changes(&self) -> impl DoubleEndedIterator<Item = &LeaderChange> {
        self.leader_changes.iter()
    }

    /// Whether the record at `offset` was committed within [`LAG_WINDOW_DURATION`] before `now`.
    pub(super) fn is_recent(&self, partition: &TopicPartition, offset: i64, now: Micros) -> bool {
        let first = self.commits.get(partition).and_then(|commits| commits.iter().find(|(at, _)| now - at < LAG_WINDOW_DURATION));
        first.is_some_and(|(_, from)| offset >= *from)
    }

    fn on_fact(&mut self, entry: &TraceEntry) {
        let node = entry.node.0;
        match &entry.fact {
            Fact::BecameLeader { partition, .. } => {
                self.led.insert((node, partition.clone()), true);
            }
            Fact::BecameFollower { partition, .. } => {
                self.led.insert((node, partition.clone()), false);
            }
            Fact::Truncated { partition, from, to } | Fact::DataLost { partition, from, to } => {
                self.truncations.insert((node, partition.clone()), LogTruncation { from: *from, to: *to, at: entry.at });
            }
            Fact::LeaderElected { partition, from, to, .. } => {
                self.leader_changes.push_back(LeaderChange { partition: partition.clone(), from: *from, to: *to, at: entry.at });
                if self.leader_changes.len() > MAX_LEADER_CHANGES {
                    self.leader_changes.pop_front();
                }
            }
            Fact::HighWatermarkAdvanced { partition, from, .. } => {
                let commits = self.commits.entry(partition.clone()).or_default();
                commits.drain(..commits.partition_point(|(at, _)| entry.at - at >= LAG_WINDOW_DURATION));
                commits.push_back((entry.at, *from));
            }
            Fact::TopicDeleted { topic } => {
                self.commits.retain(|p, _| p.topic != *topic);
                self.led.retain(|(_, p), _| p.topic != *topic);
                self.truncations.retain(|(_, p), _| p.topic != *topic);
            }
            _ => {}
        }
    }
}

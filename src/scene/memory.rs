//! The history that the scene needs, collected from a run's facts: who led each partition, and which logs were truncated.

use super::cursor::Cursor;
use crate::kafka::fact::Fact;
use crate::kafka::record::TopicPartition;
use crate::lab::facts::Facts;
use crate::sim::{Micros, SortedMap};
use crate::world::trace::Entry;
use std::collections::VecDeque;

/// How many leadership changes are kept.
const MOVES: usize = 16;

/// A change of leadership.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Moved {
    pub partition: TopicPartition,
    /// The old leader, or -1.
    pub from: i32,
    /// The new leader, or -1.
    pub to: i32,
    pub at: Micros,
}

/// A truncation of a replica's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cut {
    /// The log end offset before the truncation.
    pub from: i64,
    /// The log end offset after the truncation.
    pub to: i64,
    pub at: Micros,
}

/// Replica roles, truncations and leader changes up to the playhead. It is rebuilt when the playhead moves back.
#[derive(Clone, Debug, Default)]
pub struct Memory {
    cursor: Cursor,
    led: SortedMap<(i32, TopicPartition), bool>,
    cuts: SortedMap<(i32, TopicPartition), Cut>,
    moves: VecDeque<Moved>,
}

impl Memory {
    /// Catches up to the end of `facts`, starting over if the run was rewound or replaced.
    pub fn follow(&mut self, facts: Facts) {
        if self.cursor.is_lost(facts) {
            *self = Memory::default();
        }
        for (_, entry) in self.cursor.read(facts) {
            self.fold(entry);
        }
    }

    /// Whether a broker's last role for a partition was leader; `None` if it had no replica of the partition.
    pub fn led(&self, broker: i32, partition: &TopicPartition) -> Option<bool> {
        self.led.get(&(broker, partition.clone())).copied()
    }

    /// The latest truncation of a replica's log.
    pub fn cut(&self, broker: i32, partition: &TopicPartition) -> Option<Cut> {
        self.cuts.get(&(broker, partition.clone())).copied()
    }

    /// The latest leadership changes, oldest first.
    pub fn moves(&self) -> impl DoubleEndedIterator<Item = &Moved> {
        self.moves.iter()
    }

    fn fold(&mut self, entry: &Entry) {
        let node = entry.node.0;
        match &entry.fact {
            Fact::BecameLeader { partition, .. } => {
                self.led.insert((node, partition.clone()), true);
            }
            Fact::BecameFollower { partition, .. } => {
                self.led.insert((node, partition.clone()), false);
            }
            Fact::Truncated { partition, from, to } | Fact::DataLost { partition, from, to } => {
                self.cuts.insert((node, partition.clone()), Cut { from: *from, to: *to, at: entry.at });
            }
            Fact::LeaderElected { partition, from, to, .. } => {
                self.moves.push_back(Moved { partition: partition.clone(), from: *from, to: *to, at: entry.at });
                if self.moves.len() > MOVES {
                    self.moves.pop_front();
                }
            }
            Fact::TopicDeleted { topic } => {
                self.led.retain(|(_, p), _| p.topic != *topic);
                self.cuts.retain(|(_, p), _| p.topic != *topic);
            }
            _ => {}
        }
    }
}

//! Checks share groups: each leader lets at most one member hold a record at a time.

use super::Invariant;
use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::{Fact, ShareChange};
use crate::kafka::record::TopicPartition;
use crate::sim::SortedMap;
use std::collections::BTreeMap;
use std::rc::Rc;

/// A leader, a partition and a share group.
type LeaderShareKey = (i32, TopicPartition, Rc<str>);

/// The records that members hold, according to each leader's facts.
#[derive(Clone, Debug, Default)]
pub(super) struct ShareCheckState {
    /// The member that holds each offset.
    held: SortedMap<LeaderShareKey, BTreeMap<i64, Rc<str>>>,
}

impl ShareCheckState {
    pub(super) fn check_fact(&mut self, entry: &TraceEntry) -> Result<(), (Invariant, TopicPartition, String)> {
        let node = entry.node.0;
        match &entry.fact {
            Fact::RecordsShared { group, partition, first_offset, last_offset, member, change } => {
                let held = self.held.entry((node, partition.clone(), group.clone())).or_default();
                for offset in *first_offset..=*last_offset {
                    match (change, member) {
                        (ShareChange::Renewed, _) => {}
                        (ShareChange::Acquired { .. }, Some(member)) => {
                            if let Some(other) = held.insert(offset, member.clone()) {
                                let found = format!("offset {offset} is with {other} and {member}");
                                return Err((Invariant::OneMemberPerRecord, partition.clone(), found));
                            }
                        }
                        _ => {
                            held.remove(&offset);
                        }
                    }
                }
            }
            // A leader keeps acquisitions only in memory, so they end when its role changes or it restarts.
            Fact::BecameLeader { partition, .. } | Fact::BecameFollower { partition, .. } => {
                self.held.retain(|(of, p, _), _| *of != node || p != partition);
            }
            Fact::Started => self.held.retain(|(of, ..), _| *of != node),
            _ => {}
        }
        Ok(())
    }
}

//! Invariants of the controllers' quorum: one leader per epoch, and committed metadata stays on a majority.

use super::{CheckResult, Invariant};
use crate::cluster::Cluster;
use crate::kafka::controller::Controller;
use crate::kafka::controller::quorum::QuorumRole;
use crate::kafka::fact::Fact;
use crate::kafka::metadata::MetadataBatch;
use crate::sim::SortedMap;
use std::rc::Rc;

#[derive(Clone, Debug, Default)]
pub(super) struct QuorumCheckState {
    /// The leader of each epoch.
    leaders: SortedMap<i32, i32>,
    /// All metadata batches that have ever been committed.
    committed: Vec<MetadataBatch>,
}

impl QuorumCheckState {
    fn committed_to(&self) -> i64 {
        self.committed.last().map_or(0, MetadataBatch::next_offset)
    }

    /// Checks the quorum after a step.
    pub(super) fn check(&mut self, cluster: &Cluster) -> CheckResult {
        for c in cluster.controllers.values() {
            if c.quorum.role == QuorumRole::Leader {
                let leader = *self.leaders.entry(c.quorum.epoch).or_insert(c.id);
                if leader != c.id {
                    let found = format!("{leader} and {} lead in epoch {}", c.id, c.quorum.epoch);
                    return Err((Invariant::OneQuorumLeaderPerEpoch, found));
                }
            }
            let (from, to) = (self.committed_to(), c.quorum.high_watermark);
            if to > from {
                self.committed.extend_from_slice(c.log().batches(from, to));
                if self.committed_to() != to {
                    return Err((Invariant::MetadataCommitted, format!("{} lacks metadata that it says is committed, up to {to}", c.id)));
                }
                self.check_majority(cluster, from)?;
            }
        }
        Ok(())
    }

    /// Checks the quorum after a fact that may indicate a loss of metadata.
    pub(super) fn check_fact(&self, cluster: &Cluster, controller: Option<&Controller>, fact: &Fact) -> CheckResult {
        match (fact, controller) {
            (Fact::MetadataTruncated { .. }, _) => self.check_majority(cluster, 0),
            (Fact::MetadataDiverged, _) => Err((Invariant::MetadataCommitted, "the leader lacks committed metadata".to_owned())),
            (Fact::ControllerActivated { epoch }, Some(c)) if !self.holds(c, 0) => {
                Err((Invariant::MetadataCommitted, format!("{} is active in epoch {epoch} but lacks committed metadata", c.id)))
            }
            _ => Ok(()),
        }
    }

    fn check_majority(&self, cluster: &Cluster, from: i64) -> CheckResult {
        let holders = cluster.controllers.values().filter(|c| self.holds(c, from)).count();
        if holders * 2 > cluster.controllers.len() {
            return Ok(());
        }
        Err((Invariant::MetadataCommitted, format!("{holders} hold the metadata log from {from} to {}", self.committed_to())))
    }

    fn holds(&self, c: &Controller, from: i64) -> bool {
        let first = self.committed.partition_point(|b| b.base_offset < from);
        let mut held = c.log().batches(from, self.committed_to()).iter();
        let same = |a: &MetadataBatch, b: &MetadataBatch| a.epoch == b.epoch && Rc::ptr_eq(&a.records, &b.records);
        self.committed[first..].iter().all(|b| held.next().is_some_and(|h| same(h, b) || h == b))
    }
}

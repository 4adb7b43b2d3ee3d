//! The value of `min.insync.replicas` at each point of a cluster's history.

use super::past::{Incident, StateHistory};
use super::record::Resource;
use crate::kafka::metadata::registration::{NO_LEADER, PartitionRegistration};
use crate::sim::SortedMap;
use std::rc::Rc;

/// `min.insync.replicas` of a topic over time.
#[derive(Clone, Debug)]
pub(crate) struct MinIsr<'a> {
    /// The values of single brokers. A partition obeys that of its leader.
    of_brokers: SortedMap<i32, &'a StateHistory<Option<Rc<str>>>>,
    topic: Option<&'a StateHistory<Option<Rc<str>>>>,
    default: Option<&'a StateHistory<Option<Rc<str>>>>,
}

pub(super) const MIN_ISR: &str = "min.insync.replicas";

impl MinIsr<'_> {
    pub(crate) fn new(incident: &Incident, topic: Rc<str>) -> MinIsr<'_> {
        let of = |resource| incident.config(resource, MIN_ISR);
        let of_brokers = incident.brokers.keys().filter_map(|id| Some((*id, of(Resource::Broker(Some(*id)))?))).collect();
        MinIsr { of_brokers, topic: of(Resource::Topic(topic)), default: of(Resource::Broker(None)) }
    }

    /// The value without those of single brokers.
    pub(super) fn after(&self, moments: usize) -> Option<usize> {
        self.of_leader(NO_LEADER, moments)
    }

    fn of_leader(&self, leader: i32, moments: usize) -> Option<usize> {
        let value = |past: Option<&StateHistory<Option<Rc<str>>>>| past?.after(moments)?.as_ref()?.parse().ok();
        value(self.topic).or_else(|| value(self.of_brokers.get(&leader).copied())).or_else(|| value(self.default))
    }

    /// The indices of the metadata changes that set the value.
    pub(super) fn changes(&self) -> impl Iterator<Item = usize> {
        [self.topic, self.default]
            .into_iter()
            .flatten()
            .chain(self.of_brokers.values().copied())
            .flat_map(StateHistory::iter)
            .map(|(moment, _)| moment)
    }

    /// Whether the ISR satisfies `min.insync.replicas`, which is capped at the number of replicas (Partition.effectiveMinIsr).
    pub(crate) fn is_met(&self, state: &PartitionRegistration, moments: usize) -> bool {
        state.isr.len() >= self.of_leader(state.leader, moments).unwrap_or(1).min(state.replicas.len())
    }
}

//! The value of `min.insync.replicas` at each point of a cluster's history.

use super::past::{Incident, StateHistory};
use super::record::Resource;
use crate::kafka::metadata::registration::PartitionRegistration;
use std::rc::Rc;

/// `min.insync.replicas` of a topic over time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MinIsr<'a> {
    topic: Option<&'a StateHistory<Option<Rc<str>>>>,
    default: Option<&'a StateHistory<Option<Rc<str>>>>,
}

pub(super) const MIN_ISR: &str = "min.insync.replicas";

impl MinIsr<'_> {
    pub(crate) fn new(incident: &Incident, topic: Rc<str>) -> MinIsr<'_> {
        let of = |resource| incident.config(resource, MIN_ISR);
        MinIsr { topic: of(Resource::Topic(topic)), default: of(Resource::Broker(None)) }
    }

    pub(super) fn after(&self, moments: usize) -> Option<usize> {
        let value = |past: Option<&StateHistory<Option<Rc<str>>>>| past?.after(moments)?.as_ref()?.parse().ok();
        value(self.topic).or_else(|| value(self.default))
    }

    /// The indices of the metadata changes that set the value.
    pub(super) fn changes(&self) -> impl Iterator<Item = usize> {
        [self.topic, self.default].into_iter().flatten().flat_map(StateHistory::iter).map(|(moment, _)| moment)
    }

    /// Whether the ISR satisfies `min.insync.replicas`, which is capped at the number of replicas (Partition.effectiveMinIsr).
    pub(crate) fn is_met(&self, state: &PartitionRegistration, moments: usize) -> bool {
        state.isr.len() >= self.after(moments).unwrap_or(1).min(state.replicas.len())
    }
}

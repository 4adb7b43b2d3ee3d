//! Derives replica roles and cluster health over time. The page draws these for an incident, which has metadata but no topic records.

use super::min_isr::{MIN_ISR, MinIsr};
use super::past::{ChangeSubject, Incident, IndexedPartition, TopicHistory};
use super::record::Resource;
use crate::kafka::metadata::registration::{NO_LEADER, PartitionRegistration};

/// The role of a replica in its partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IncidentReplicaRole {
    Leader,
    InSync,
    OutOfSync,
    /// The replica is in the ELR, so it can be elected when its broker returns.
    Eligible,
    /// The replica's broker is not active.
    Away,
}

/// Returns the role of the broker's replica, or `None` if the broker has no replica of this partition.
pub fn replica_role(state: &PartitionRegistration, broker: i32, is_active: bool) -> Option<IncidentReplicaRole> {
    if !state.replicas.contains(&broker) {
        return None;
    }
    Some(match is_active {
        _ if state.leader == broker => IncidentReplicaRole::Leader,
        _ if state.isr.contains(&broker) => IncidentReplicaRole::InSync,
        _ if state.elr.contains(&broker) => IncidentReplicaRole::Eligible,
        true => IncidentReplicaRole::OutOfSync,
        false => IncidentReplicaRole::Away,
    })
}

/// Returns a replica's roles over time, each with its start time. The role is `None` while the replica does not exist.
pub fn role_history(incident: &Incident, id: IndexedPartition, broker: i32) -> Vec<(i64, Option<IncidentReplicaRole>)> {
    let Some(partition) = incident.partition(id.0, id.1) else { return Vec::new() };
    let registrations = incident.brokers.get(&broker).into_iter().flat_map(|past| past.iter().map(|(moment, _)| moment));
    let removed = incident.topics.get(id.0 as usize).and_then(|topic| topic.removed);
    let mut moments: Vec<usize> = partition.iter().map(|(moment, _)| moment).chain(registrations).chain(removed).collect();
    moments.sort();
    let mut roles: Vec<(i64, Option<IncidentReplicaRole>)> = Vec::new();
    for moment in moments {
        let after = moment + 1;
        let state = partition.after(after).filter(|_| removed.is_none_or(|removed| moment < removed));
        let now = state.and_then(|state| replica_role(state, broker, incident.is_active(broker, after)));
        let time = incident.moments.get(moment).map_or(0, |moment| moment.time).max(incident.times.0);
        // Changes with the same timestamp belong to one batch, so keep only the final role.
        roles.pop_if(|(before, _)| *before == time);
        if roles.last().is_none_or(|(_, last)| *last != now) {
            roles.push((time, now));
        }
    }
    roles
}

/// The numbers of partitions, unhealthy partitions and active brokers at one point in time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClusterHealth {
    pub partitions: usize,
    pub without_leader: usize,
    pub under_min_isr: usize,
    pub under_replicated: usize,
    /// Partitions with at least one replica outside the ISR, even if it is one that a reassignment adds.
    pub out_of_sync: usize,
    pub active_brokers: usize,
}

impl ClusterHealth {
    /// Adds a partition with this state to the counts, or removes it from them.
    fn count(&mut self, state: &PartitionRegistration, is_met: bool, is_added: bool) {
        let count = |counted: &mut usize, is_so: bool| {
            *counted = if is_added { *counted + usize::from(is_so) } else { counted.saturating_sub(usize::from(is_so)) };
        };
        count(&mut self.partitions, true);
        count(&mut self.without_leader, state.leader == NO_LEADER);
        count(&mut self.under_min_isr, state.leader != NO_LEADER && !is_met);
        count(&mut self.under_replicated, state.is_under_replicated());
        count(&mut self.out_of_sync, state.isr.len() < state.replicas.len());
    }
}

/// Returns the cluster's health after each record batch, paired with the number of metadata changes up to that point.
pub fn health_history(incident: &Incident) -> Vec<(usize, ClusterHealth)> {
    let least: Vec<MinIsr> = incident.topics.iter().map(|topic| MinIsr::new(incident, topic.name.clone())).collect();
    let (mut standings, mut now) = (Vec::new(), ClusterHealth::default());
    for (moment, change) in incident.moments.iter().enumerate() {
        let after = moment + 1;
        // Adds a topic's partitions to the counts, or removes them. Uses each partition's state after `moments` changes.
        let mut count = |topic: usize, moments: usize, is_added: bool| {
            for state in incident.topics[topic].partitions.values().filter_map(|past| past.after(moments)) {
                now.count(state, least[topic].is_met(state, moments), is_added);
            }
        };
        match change.subject {
            ChangeSubject::Partition(topic, partition) => {
                let Some(past) = incident.partition(topic, partition) else { continue };
                for (moments, is_added) in [(moment, false), (after, true)] {
                    if let Some(state) = past.after(moments) {
                        now.count(state, least[topic as usize].is_met(state, moments), is_added);
                    }
                }
            }
            ChangeSubject::Topic(topic) if incident.topics[topic as usize].removed == Some(moment) => count(topic as usize, moment, false),
            ChangeSubject::Config(config) if &*incident.configs[config as usize].name == MIN_ISR => {
                let resource = &incident.configs[config as usize].resource;
                let is_of = |topic: &TopicHistory| match resource {
                    Resource::Topic(name) => *name == topic.name,
                    _ => true,
                };
                let topics = (0..incident.topics.len())
                    .filter(|topic| incident.topics[*topic].exists_after(after) && is_of(&incident.topics[*topic]));
                for topic in topics {
                    count(topic, moment, false);
                    count(topic, after, true);
                }
            }
            ChangeSubject::Broker(_) => now.active_brokers = incident.brokers.keys().filter(|id| incident.is_active(**id, after)).count(),
            ChangeSubject::Topic(_) | ChangeSubject::Config(_) | ChangeSubject::Controller => {}
        }
        if incident.moments.get(after).is_none_or(|next| next.batch != change.batch) {
            standings.push((after, now));
        }
    }
    standings
}

//! Builds a simulation of a real cluster, at a chosen instant or just before an outage. The simulated cluster has the same brokers,
//! controllers, partitions, leaders, ISRs and configurations, but empty logs.

use super::past::{Incident, StateHistory, TopicHistory};
use super::record::Resource;
use super::report::IncidentReport;
use crate::kafka::config::{self, Configs, Scope};
use crate::kafka::metadata::registration::PartitionRegistration;
use crate::kafka::record::is_internal;
use crate::paste::{self, PastedCluster};
use std::collections::BTreeSet;
use std::rc::Rc;

/// The maximum number of partitions to simulate, besides those of the internal topics. More would make the simulation slow.
pub(crate) const MAX_SIMULATED_PARTITIONS: usize = 100;

/// Scenario lines that let the setup and its captions finish before the user sees the cluster.
const SETTLE_COMMANDS: &str = "wait 5s\nwait 1s\n";

/// A scenario that builds the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IncidentSimulation {
    pub scenario: String,
    /// The number of topics that were omitted because they did not fit.
    pub omitted_topics: usize,
    /// Whether the log does not name the voters, because it has no election. The cluster then gets one dedicated controller.
    pub is_quorum_assumed: bool,
    /// The real time at which the simulation starts, in milliseconds since the Unix epoch.
    pub time: i64,
    /// The brokers that failed after `time`, in order of failure, with the ids that the scenario uses. Only used when replaying an outage.
    pub failing: Vec<i32>,
}

/// Builds a simulation of the cluster after the first `moments` changes. The topic `first` has priority if not all topics fit. Returns
/// `None` if no broker is known.
pub fn simulation_after_changes(incident: &Incident, moments: usize, first: Option<u32>) -> Option<IncidentSimulation> {
    let (mut paste, left_out) = cluster(incident, moments, first);
    paste.renumber_brokers();
    let time = moments.checked_sub(1).and_then(|last| incident.moments.get(last)).map_or(incident.times.0, |moment| moment.time);
    Some(IncidentSimulation {
        scenario: paste.scenario()? + SETTLE_COMMANDS,
        omitted_topics: left_out,
        is_quorum_assumed: paste.voters.is_empty(),
        time,
        failing: Vec::new(),
    })
}

/// Builds a simulation of the cluster just before its worst outage, with a producer for the affected partition. Returns `None` if no broker
/// failed or there was no topic.
pub fn simulation_before_outage(incident: &Incident, report: &IncidentReport) -> Option<IncidentSimulation> {
    let worst = report.worst_partition();
    let failures = report.absences_leading_up_to(worst.map(|(_, time)| time));
    let began = failures.first()?.span;
    let (mut paste, left_out) = cluster(incident, incident.changes_in_same_batch(began.began?).start, worst.map(|((topic, _), _)| topic));
    let mut failing: Vec<usize> = Vec::new();
    for failure in failures {
        let broker = paste.brokers.iter().position(|broker| broker.id == failure.broker);
        failing.extend(broker.filter(|broker| !failing.contains(broker)));
    }
    paste.renumber_brokers();
    let hurt = worst.and_then(|((topic, partition), _)| Some((incident.topics.get(topic as usize)?.name.clone(), partition)));
    let user_topics = || paste.topics.iter().filter(|topic| !is_internal(&topic.name));
    let is_there = |(name, partition): &(Rc<str>, i32)| {
        user_topics().any(|topic| topic.name == *name && topic.partitions.iter().any(|other| other.number == *partition))
    };
    let (topic, partition) = hurt.filter(is_there).or_else(|| Some((user_topics().next()?.name.clone(), 0)))?;
    let producer = format!("producer p1\nrate p1 {topic} 1/s partition={partition}\n");
    let failing = failing.into_iter().map(|broker| paste.brokers[broker].id).collect();
    Some(IncidentSimulation {
        scenario: paste.scenario()? + &producer + SETTLE_COMMANDS,
        omitted_topics: left_out,
        is_quorum_assumed: paste.voters.is_empty(),
        time: began.from,
        failing,
    })
}

/// Returns the cluster after the first `moments` changes, and the number of omitted topics. The cluster keeps its original ids and topic
/// order.
fn cluster(incident: &Incident, moments: usize, first: Option<u32>) -> (PastedCluster, usize) {
    let brokers = incident.brokers.iter().filter_map(|(id, past)| Some((*id, past.after(moments)?.as_ref()?)));
    let mut paste =
        PastedCluster { configs: configs(incident, Scope::Broker, &Resource::Broker(None), moments), ..PastedCluster::default() };
    paste.brokers = brokers.map(|(id, broker)| paste::PastedBroker { id, rack: broker.rack.clone() }).collect();
    paste.running = paste.brokers.iter().map(|broker| broker.id).filter(|id| incident.is_active(*id, moments)).collect();
    let own_configs = |id: &i32| (*id, configs(incident, Scope::Broker, &Resource::Broker(Some(*id)), moments));
    paste.own_configs = paste.brokers.iter().map(|broker| own_configs(&broker.id)).filter(|(_, configs)| !configs.is_empty()).collect();
    if let Some(active) = incident.controllers.after(moments).or(incident.controllers.iter().next().map(|(_, first)| first)) {
        paste.voters.clone_from(&active.voters);
        paste.combined = active.voters.iter().copied().filter(|id| incident.broker(*id, moments).is_some()).collect();
        // The first controller wins the first election.
        paste.combined.sort_by_cached_key(|id| *id != active.id);
    }
    let elr_level = incident.features.get("eligible.leader.replicas.version").and_then(|past| past.after(moments));
    paste.elr_feature = Some(elr_level.is_some_and(|level| *level > 0));
    let now = |(_, topic): &(u32, &TopicHistory)| topic.exists_after(moments) && !topic.partitions.is_empty();
    let mut topics: Vec<(u32, &TopicHistory)> = (0..).zip(&incident.topics).filter(now).collect();
    topics.sort_by_cached_key(|(index, topic)| (Some(*index) != first, topic.partitions.len()));
    let (mut room, mut left_out, mut chosen) = (MAX_SIMULATED_PARTITIONS, 0, Vec::new());
    for (index, topic) in topics {
        let partitions = partitions(topic, moments);
        // Clients would create an internal topic anyway, but with the default number of replicas.
        let size = if is_internal(&topic.name) && partitions.len() <= MAX_SIMULATED_PARTITIONS { 0 } else { partitions.len() };
        if partitions.is_empty() || size > room {
            left_out += 1;
            continue;
        }
        room -= size;
        let configs = configs(incident, Scope::Topic, &Resource::Topic(topic.name.clone()), moments);
        chosen.push((index, paste::PastedTopic { name: topic.name.clone(), count: None, configs, partitions }));
    }
    chosen.sort_by_cached_key(|(index, _)| *index);
    paste.topics = chosen.into_iter().map(|(_, topic)| topic).collect();
    // An unregistered broker can still be listed as a replica.
    for id in paste.partition_states().flat_map(|state| state.replicas.clone()).collect::<BTreeSet<i32>>() {
        if !paste.brokers.iter().any(|broker| broker.id == id) {
            paste.brokers.push(paste::PastedBroker { id, rack: None });
        }
    }
    paste.brokers.sort_by_cached_key(|broker| broker.id);
    (paste, left_out)
}

fn partitions(topic: &TopicHistory, moments: usize) -> Vec<paste::PastedPartition> {
    let known = (0..).zip(topic.partitions.values().map_while(|past| past.after(moments)));
    // Reset epochs and directories, because the simulated logs start empty.
    let state = |state: &PartitionRegistration| PartitionRegistration {
        directories: Vec::new(),
        leader_epoch: 0,
        partition_epoch: 0,
        ..state.clone()
    };
    known.map(|(number, now)| paste::PastedPartition { number, line: 0, state: Some(state(now)) }).collect()
}

/// Returns the resource's configurations that the simulation supports. Others are omitted because they can contain addresses and passwords.
fn configs(incident: &Incident, scope: Scope, resource: &Resource, moments: usize) -> Configs {
    let of_resource = incident.configs.iter().filter(|config| config.resource == *resource);
    let is_simulated =
        |name: &str, value: &str| config::lookup(scope, name).is_some_and(|key| key.simulated) && config::check(scope, name, value).is_ok();
    let value = |past: &StateHistory<Option<Rc<str>>>| past.after(moments)?.clone();
    of_resource
        .filter_map(|config| Some((config.name.clone(), value(&config.past)?)))
        .filter(|(name, value)| is_simulated(name, value))
        .collect()
}

//! Explains a partition's state by listing the changes since the partition was last fully in sync. Each change comes with its cause, as far
//! as the log reveals it.

use super::election::{ReplicaStatus, new_leader_status};
use super::past::{ChangeSubject, Incident, IndexedPartition, has_failed_directory, is_active};
use super::record::Resource;
use super::report::{AbsenceReason, classify_fencing};
use crate::kafka::metadata::registration::{NO_LEADER, PartitionRegistration};

/// Why a partition changed. Where the log cannot distinguish two causes, one variant covers both.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeCause {
    Created,
    /// A broker was fenced. Holds the broker's id, the reason, and whether the same process returned, as in [`super::report::Absence`].
    Fenced(i32, AbsenceReason, Option<bool>),
    /// A broker did a controlled shutdown.
    Stopped(i32),
    /// A broker registered again after a crash.
    Registered(i32),
    Unregistered(i32),
    /// A log directory of this broker failed.
    Directory(i32),
    /// A broker was unfenced and could be elected again.
    Back(i32),
    /// An unclean election, either requested by an administrator or allowed by `unclean.leader.election.enable`.
    Unclean,
    /// An unclean election that an administrator must have requested, because another partition in the same situation stayed offline.
    Ordered,
    /// The preferred replica was elected, by automatic leader balancing or at an administrator's request.
    Preferred,
    /// A reassignment started.
    Reassigning,
    Reassigned,
    /// A reassignment was cancelled.
    Cancelled,
    /// The leader removed followers from the ISR because they lagged for `replica.lag.time.max.ms`.
    FellBehind,
    /// The leader added followers to the ISR.
    CaughtUp,
    /// A configuration change cleared the eligible leader replicas.
    Configured,
    Other,
}

/// One change of a partition, with its cause and the states before and after it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExplainedChange {
    pub moment: usize,
    pub time: i64,
    pub cause: ChangeCause,
    pub before: Option<PartitionRegistration>,
    pub after: PartitionRegistration,
}

/// Explains a partition's state after the first `moments` changes by listing every change since all of its replicas were last in sync.
pub fn explain_partition_state(incident: &Incident, id: IndexedPartition, moments: usize) -> Vec<ExplainedChange> {
    let Some(past) = incident.partition(id.0, id.1) else { return Vec::new() };
    let is_whole = |state: &PartitionRegistration| state.leader != NO_LEADER && state.isr.len() == state.replicas.len();
    let mut changes: Vec<usize> = Vec::new();
    for (moment, state) in past.iter().rev().skip_while(|(moment, _)| *moment >= moments) {
        // Always include the latest change, even if it brought all replicas back in sync.
        if is_whole(state) && !changes.is_empty() {
            break;
        }
        changes.push(moment);
    }
    let mut steps: Vec<ExplainedChange> = changes.into_iter().rev().filter_map(|moment| explain_change(incident, id, moment)).collect();
    let Some(first) = steps.first().map(|step| step.moment) else { return steps };
    // Also list replicas whose broker came back but was not elected, even though the partition's state did not change.
    for broker in steps[steps.len() - 1].after.replicas.clone() {
        let Some(registrations) = incident.brokers.get(&broker) else { continue };
        for (moment, state) in registrations.iter().filter(|(moment, _)| (first..moments).contains(moment)) {
            let told = |step: &ExplainedChange| {
                step.cause == ChangeCause::Back(broker) && incident.changes_in_same_batch(moment).contains(&step.moment)
            };
            if is_active(state)
                && !incident.is_active(broker, moment)
                && !steps.iter().any(told)
                && let Some(now) = past.after(moment + 1)
            {
                let now = (**now).clone();
                steps.push(ExplainedChange {
                    moment,
                    time: incident.moments[moment].time,
                    cause: ChangeCause::Back(broker),
                    before: Some(now.clone()),
                    after: now,
                });
            }
        }
    }
    steps.sort_by_cached_key(|step| step.moment);
    steps
}

/// Returns the partition's change at index `moment` of the history, with its cause.
pub fn explain_change(incident: &Incident, id: IndexedPartition, moment: usize) -> Option<ExplainedChange> {
    let past = incident.partition(id.0, id.1)?;
    let (before, after) = (past.after(moment), past.after(moment + 1)?);
    let cause = before.map_or(ChangeCause::Created, |before| cause(incident, id, moment, before, after));
    let time = incident.moments.get(moment)?.time;
    Some(ExplainedChange { moment, time, cause, before: before.map(|before| (**before).clone()), after: (**after).clone() })
}

fn cause(
    incident: &Incident,
    id: IndexedPartition,
    moment: usize,
    before: &PartitionRegistration,
    after: &PartitionRegistration,
) -> ChangeCause {
    let has_new_leader = before.leader != after.leader && after.leader != NO_LEADER;
    let left = |broker: &i32| {
        (before.isr.contains(broker) && !after.isr.contains(broker)) || (before.elr.contains(broker) && !after.elr.contains(broker))
    };
    // A partition change that results from a broker change is in the same batch.
    for other in &incident.moments[incident.changes_in_same_batch(moment)] {
        let ChangeSubject::Broker(broker) = other.subject else { continue };
        if let Some(cause) = broker_change(incident, broker, moment)
            && (if let ChangeCause::Back(_) = cause {
                has_new_leader && after.leader == broker
            } else {
                left(&broker) || before.leader == broker
            })
        {
            return cause;
        }
    }
    if before.replicas != after.replicas || before.adding_replicas != after.adding_replicas {
        let is_undone = before.removing_replicas.iter().any(|id| after.replicas.contains(id))
            || before.adding_replicas.iter().any(|id| !after.replicas.contains(id));
        return match after.adding_replicas.is_empty() && after.removing_replicas.is_empty() {
            true if is_undone => ChangeCause::Cancelled,
            true => ChangeCause::Reassigned,
            false => ChangeCause::Reassigning,
        };
    }
    if has_new_leader {
        let status = incident.partition(id.0, id.1).and_then(|past| new_leader_status(past, moment));
        return match status {
            Some(ReplicaStatus::OutOfSync) if similar_partition_stayed_offline(incident, id, moment) => ChangeCause::Ordered,
            Some(ReplicaStatus::OutOfSync) => ChangeCause::Unclean,
            _ if after.replicas.first() == Some(&after.leader) => ChangeCause::Preferred,
            _ => ChangeCause::Other,
        };
    }
    if after.isr.len() < before.isr.len() {
        ChangeCause::FellBehind
    } else if after.isr.iter().any(|broker| !before.isr.contains(broker)) {
        ChangeCause::CaughtUp
    } else if (&before.elr, &before.last_known_elr) != (&after.elr, &after.last_known_elr) {
        ChangeCause::Configured
    } else {
        ChangeCause::Other
    }
}

/// Returns how the broker's registration changed in the record batch that contains the change at index `moment`.
fn broker_change(incident: &Incident, broker: i32, moment: usize) -> Option<ChangeCause> {
    let (past, batch) = (incident.brokers.get(&broker)?, incident.changes_in_same_batch(moment));
    let (before, after) = (past.after(batch.start)?, past.after(batch.end)?);
    let Some(before) = before else { return None };
    let Some(after) = after else { return Some(ChangeCause::Unregistered(broker)) };
    if before.epoch != after.epoch {
        Some(ChangeCause::Registered(broker))
    } else if after.in_controlled_shutdown && !before.in_controlled_shutdown {
        Some(ChangeCause::Stopped(broker))
    } else if after.fenced && !before.fenced {
        let back = past
            .iter()
            .skip_while(|(moment, _)| *moment < batch.end)
            .find_map(|(_, state)| state.as_ref().filter(|state| state.is_active()));
        let same_process = back.map(|back| back.incarnation == before.incarnation);
        Some(match before.in_controlled_shutdown {
            true => ChangeCause::Stopped(broker),
            false => ChangeCause::Fenced(broker, classify_fencing(incident, broker, moment, same_process), same_process),
        })
    } else if !after.fenced && before.fenced {
        Some(ChangeCause::Back(broker))
    } else if has_failed_directory(before, after) {
        Some(ChangeCause::Directory(broker))
    } else {
        None
    }
}

/// Whether another partition stayed offline although an unclean election was possible. That rules out `unclean.leader.election.enable` as
/// the cause of this partition's election. Topics that override the setting are not compared.
fn similar_partition_stayed_offline(incident: &Incident, id: IndexedPartition, moment: usize) -> bool {
    const UNCLEAN: &str = "unclean.leader.election.enable";
    let moments = incident.changes_in_same_batch(moment).end;
    let is_set = |topic: u32| {
        let name = incident.topics[topic as usize].name.clone();
        let value = |resource| incident.config(resource, UNCLEAN).and_then(|past| past.after(moments)).is_some_and(Option::is_some);
        value(Resource::Topic(name))
    };
    let may_lead = |state: &PartitionRegistration| {
        state.leader == NO_LEADER && state.replicas.iter().any(|broker| incident.is_active(*broker, moments))
    };
    let topics = (0..).zip(&incident.topics).filter(|(_, topic)| topic.exists_after(moments));
    !is_set(id.0)
        && topics
            .filter(|(index, _)| !is_set(*index))
            .any(|(_, topic)| topic.partitions.values().filter_map(|past| past.after(moments)).any(|state| may_lead(state)))
}

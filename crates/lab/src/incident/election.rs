//! Finds the elections that may have lost acknowledged records, from what the new leader had missed or lost.

use super::min_isr::MinIsr;
use super::past::{Incident, IndexedPartition, StateHistory, is_active};
use crate::kafka::metadata::BrokerRegistration;
use crate::kafka::metadata::registration::{NO_LEADER, PartitionRegistration};
use std::rc::Rc;

type PartitionHistory = StateHistory<Rc<PartitionRegistration>>;

/// How an election may have lost acknowledged records. A time `from` is `None` if it lies before the start of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ElectionRisk {
    /// The new leader was out of sync, so records acknowledged between `from` and `to` may be lost. `all` is true if `acks=all` records may
    /// be among them. Such records are accepted only while `min.insync.replicas` is met. If the new leader `has_restarted` since `from`, it
    /// may lack earlier records too.
    Unclean { from: Option<i64>, to: i64, all: bool, has_restarted: bool },
    /// The new leader was an eligible leader replica (KIP-966). It has all `acks=all` records, but not the others that the previous leader
    /// acknowledged between `from` and `to`.
    FromElr { from: Option<i64>, to: i64 },
    /// The last leader was re-elected after a crash, or after a restart at which the log would not show a new disk. It has all records
    /// unless its host lost unflushed data or that disk.
    Restarted,
    /// The leader came back without the log directory that had held its replica, so all earlier records may be lost (KIP-858).
    NewDisk,
    /// The same happened to every replica that could be elected, so the partition has no leader at the end of the log. The election's
    /// `leader` is the last one.
    NewDiskWithoutLeader,
    /// A reassignment added the new leader, which had not caught up, so all earlier records may be lost. It can even come from the ELR,
    /// because a replica stays in the ELR when it is removed and deletes its log.
    NewReplica,
}

/// An election that may have lost acknowledged records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RiskyElection {
    pub partitions: Vec<IndexedPartition>,
    pub moment: usize,
    pub time: i64,
    pub leader: i32,
    pub risk: ElectionRisk,
}

/// How well a replica had kept up with its partition when it became the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReplicaStatus {
    InSync,
    /// An eligible leader replica (KIP-966).
    Eligible,
    /// The previous leader, which has left the ISR and the ELR because it crashed.
    LastKnownLeader,
    OutOfSync,
}

/// Returns the partition's states before the change at index `moment`, newest first, since `broker` was last in the ISR of a leader.
fn states_since_in_sync(past: &PartitionHistory, moment: usize, broker: i32) -> impl Iterator<Item = (usize, &Rc<PartitionRegistration>)> {
    let earlier = past.iter().rev().skip_while(move |(other, _)| *other >= moment);
    earlier.take_while(move |(_, state)| state.leader == NO_LEADER || !state.isr.contains(&broker))
}

/// Returns the status of the leader that the change at index `moment` elects, or `None` if the partition then has no leader, or is new.
pub(super) fn new_leader_status(past: &PartitionHistory, moment: usize) -> Option<ReplicaStatus> {
    let (before, after) = (past.after(moment)?, past.after(moment + 1)?);
    let leader = Some(after.leader).filter(|leader| *leader != NO_LEADER)?;
    let without = || states_since_in_sync(past, moment, leader).map(|(_, state)| state);
    // A cancelled reassignment that leaves no replica in sync puts one into the ISR as it is (`PartitionReassignmentRevert`).
    let was_put_in_isr = without().any(|state| state.isr.contains(&leader)) && without().any(|state| state.leader != NO_LEADER);
    // When the last new replica has caught up, one record adds it to the ISR and removes the old leader (`PartitionChangeBuilder.build`).
    let is_leader_replaced = before.removing_replicas.contains(&before.leader) && !before.adding_replicas.contains(&before.leader);
    let has_caught_up = is_leader_replaced && !after.replicas.contains(&before.leader);
    Some(if was_put_in_isr {
        ReplicaStatus::OutOfSync
    } else if before.isr.contains(&leader) || has_caught_up {
        ReplicaStatus::InSync
    } else if before.elr.contains(&leader) {
        ReplicaStatus::Eligible
    } else if before.isr.is_empty() && before.last_known_elr == [leader] {
        ReplicaStatus::LastKnownLeader
    } else {
        ReplicaStatus::OutOfSync
    })
}

/// Returns the risky elections of one partition, oldest first.
pub(super) fn find_risky_elections(
    incident: &Incident,
    id: IndexedPartition,
    past: &PartitionHistory,
    min_isr: &MinIsr,
) -> Vec<RiskyElection> {
    let changes = past.iter().zip(past.iter().skip(1)).filter(|(_, (moment, _))| *moment >= incident.initial_moments);
    let elections = changes.filter(|((_, before), (_, after))| before.leader_epoch != after.leader_epoch);
    let risky = elections.filter_map(|(_, (moment, after))| Some((moment, after.leader, risk(incident, past, moment, min_isr)?)));
    let exists = |moment: usize| incident.topics[id.0 as usize].removed.is_none_or(|removed| moment < removed);
    let disk_loss = last_disk_loss(incident, past).filter(|(moment, _)| exists(*moment));
    let without_leader = disk_loss.map(|(moment, leader)| (moment, leader, ElectionRisk::NewDiskWithoutLeader));
    let election = |(moment, leader, risk): (usize, i32, ElectionRisk)| RiskyElection {
        partitions: vec![id],
        moment,
        time: incident.moments[moment].time,
        leader,
        risk,
    };
    risky.chain(without_leader).map(election).collect()
}

fn risk(incident: &Incident, past: &PartitionHistory, moment: usize, min_isr: &MinIsr) -> Option<ElectionRisk> {
    let (status, had_leader) = (new_leader_status(past, moment)?, past.after(moment)?.leader != NO_LEADER);
    let leader = past.after(moment + 1)?.leader;
    let without = Vec::from_iter(states_since_in_sync(past, moment, leader));
    let time = |moment: usize| incident.moments.get(moment).map_or(0, |moment| moment.time);
    // A snapshot does not say since when a replica has been out of sync, nor what was acknowledged meanwhile.
    let (left, oldest) = *without.last()?;
    let from = (left >= incident.initial_moments).then(|| time(left));
    let led = without.iter().position(|(_, state)| state.leader != NO_LEADER);
    let deposed = led.map_or(left, |led| if led == 0 { moment } else { without[led - 1].0 });
    // A leader that is cut off from the controller does not learn that it is fenced, and goes on acknowledging records.
    let to = time(led.and_then(|led| return_of_same_process(incident, without[led].1.leader, deposed)).unwrap_or(deposed));
    match status {
        ReplicaStatus::InSync if had_leader => None,
        _ if without.iter().any(|(_, state)| !state.replicas.contains(&leader)) => Some(ElectionRisk::NewReplica),
        _ if has_lost_directory(incident, leader, past, moment) => Some(ElectionRisk::NewDisk),
        // Without eligible leader replicas, the last ISR member stays in the ISR even if it crashes.
        ReplicaStatus::InSync => has_restarted_unsafely(incident, leader, past, moment).then_some(ElectionRisk::Restarted),
        ReplicaStatus::LastKnownLeader => Some(ElectionRisk::Restarted),
        ReplicaStatus::Eligible if from.is_none() && oldest.adding_replicas.contains(&leader) => Some(ElectionRisk::NewReplica),
        ReplicaStatus::Eligible => {
            let was_last_leader = without.iter().all(|(_, state)| state.leader == NO_LEADER) && oldest.last_known_elr == [leader];
            from.map_or(!was_last_leader, |from| from < time(deposed)).then_some(ElectionRisk::FromElr { from, to })
        }
        ReplicaStatus::OutOfSync => {
            let mut changes = without.iter().map(|(moment, _)| *moment).chain(min_isr.changes().filter(|at| (left..moment).contains(at)));
            let accepts_acks_all =
                |at: usize| past.after(at + 1).is_some_and(|state| state.leader != NO_LEADER && min_isr.is_met(state, at + 1));
            let all = from.is_none() || changes.any(accepts_acks_all);
            Some(ElectionRisk::Unclean {
                from,
                to,
                all,
                has_restarted: from.is_some() && has_restarted_unsafely(incident, leader, past, moment),
            })
        }
    }
}

/// If a broker was fenced together with the change at index `moment` and came back without a restart, returns the change with which it did.
fn return_of_same_process(incident: &Incident, broker: i32, moment: usize) -> Option<usize> {
    let batch = incident.changes_in_same_batch(moment);
    let before = incident.broker(broker, batch.start).filter(|_| !incident.is_active(broker, batch.end))?;
    let (back, registration) = incident.brokers.get(&broker)?.iter().find(|(at, state)| *at >= batch.end && is_active(state))?;
    (registration.as_ref()?.incarnation == before.incarnation).then_some(back)
}

/// If the partition ends without a leader, and its last leader and all that are in its ISR or ELR have lost their directories, returns the
/// change with which the last of them came back, and the last leader.
fn last_disk_loss(incident: &Incident, past: &PartitionHistory) -> Option<(usize, i32)> {
    let end = past.last().filter(|state| state.leader == NO_LEADER)?;
    // A snapshot has the last leader in one of these lists.
    let listed = end.last_known_elr.iter().chain(&end.isr).copied();
    let leader = past.iter().rev().map(|(_, state)| state.leader).chain(listed).find(|leader| *leader != NO_LEADER)?;
    let lost_at = |broker: &i32| {
        let moments = incident.brokers.get(broker)?.iter().rev().map(|(moment, _)| moment);
        moments.take_while(|moment| has_lost_directory(incident, *broker, past, *moment)).last()
    };
    let candidates = end.isr.iter().chain(&end.elr).chain([&leader]).filter(|broker| end.replicas.contains(broker));
    let moments: Vec<usize> = candidates.map(lost_at).collect::<Option<_>>()?;
    Some((moments.into_iter().max()?, leader))
}

/// The partition's state and the broker's registration when the broker stopped being in sync. `None` if it is in sync until `moment`.
fn when_it_fell_out_of_sync<'a>(
    incident: &'a Incident,
    broker: i32,
    past: &'a PartitionHistory,
    moment: usize,
) -> Option<(&'a PartitionRegistration, &'a BrokerRegistration)> {
    let (left, state) = states_since_in_sync(past, moment, broker).last()?;
    // After a quick restart, the new registration is in the same batch.
    let registration = incident.broker(broker, incident.changes_in_same_batch(left).start).or(incident.broker(broker, left + 1))?;
    Some((state, registration))
}

/// Whether the broker no longer has the log directory that held its replica when it was last in sync.
fn has_lost_directory(incident: &Incident, broker: i32, past: &PartitionHistory, moment: usize) -> bool {
    let (Some((state, then)), Some(now)) = (when_it_fell_out_of_sync(incident, broker, past, moment), incident.broker(broker, moment + 1))
    else {
        return false;
    };
    let held_in = state.replicas.iter().position(|id| *id == broker).and_then(|at| state.directories.get(at));
    // A partition from before Kafka 3.7 may name no directory. Its replica is gone if all directories are.
    match held_in.filter(|directory| then.directories.contains(directory)) {
        Some(directory) => !now.directories.contains(directory),
        None => {
            !then.directories.is_empty() && !now.directories.is_empty() && !then.directories.iter().any(|one| now.directories.contains(one))
        }
    }
}

/// Whether the broker has restarted since it was last in sync, and may have lost records without a trace in the log: there was no
/// controlled shutdown, or the registration names no directories, as before `metadata.version` 3.7-IV2 (KIP-858).
fn has_restarted_unsafely(incident: &Incident, broker: i32, past: &PartitionHistory, moment: usize) -> bool {
    let (Some((_, then)), Some(now)) = (when_it_fell_out_of_sync(incident, broker, past, moment), incident.broker(broker, moment + 1))
    else {
        return false;
    };
    let mut registrations = incident.brokers.get(&broker).into_iter().flat_map(StateHistory::iter).filter_map(|(_, state)| state.as_ref());
    let has_shut_down = registrations.any(|of| of.incarnation == then.incarnation && of.in_controlled_shutdown);
    then.incarnation != now.incarnation && (!has_shut_down || then.directories.is_empty())
}

/// Merges elections with the same time, leader and risk. The worst risk comes first.
pub(super) fn group_elections(mut found: Vec<RiskyElection>) -> Vec<RiskyElection> {
    let rank = |election: &RiskyElection| match election.risk {
        ElectionRisk::NewDisk | ElectionRisk::NewDiskWithoutLeader | ElectionRisk::NewReplica => (0, false, None, 0),
        ElectionRisk::Unclean { from, to, all, .. } => (1, !all, from, to),
        ElectionRisk::FromElr { from, to } => (2, false, from, to),
        ElectionRisk::Restarted => (3, false, None, 0),
    };
    found.sort_by_cached_key(|election| (rank(election), election.time, election.leader, election.partitions[0]));
    let mut elections: Vec<RiskyElection> = Vec::new();
    for election in found {
        match elections.last_mut() {
            Some(last) if (last.time, last.leader, last.risk) == (election.time, election.leader, election.risk) => {
                last.partitions.extend(election.partitions);
            }
            _ => elections.push(election),
        }
    }
    elections
}

//! Finds the problems in a cluster's history: elections that may have lost records, offline partitions, replicas out of sync, failed
//! log directories, and absent brokers.

use super::election::{ElectionRisk, RiskyElection, find_risky_elections, group_elections};
use super::min_isr::MinIsr;
use super::past::{Incident, IndexedPartition, StateHistory, has_failed_directory, is_active};
use crate::kafka::metadata::BrokerRegistration;
use crate::kafka::metadata::registration::{NO_LEADER, PartitionRegistration};
use std::collections::BTreeSet;
use std::rc::Rc;

/// A period during which a condition held. `from` and `to` are milliseconds since the Unix epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct IncidentPeriod {
    pub from: i64,
    pub to: i64,
    /// The index of the metadata change that started the period, or `None` if the condition already held at the start of the log.
    pub began: Option<usize>,
    /// The index of the metadata change that ended the period, or `None` if the condition still held at the end of the log.
    pub ended: Option<usize>,
}

impl IncidentPeriod {
    pub fn duration_ms(&self) -> i64 {
        self.to - self.from
    }
}

/// Partitions that had the same problem during the same period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outage {
    pub partitions: Vec<IndexedPartition>,
    pub span: IncidentPeriod,
}

/// Why a broker became inactive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AbsenceReason {
    /// The controller got no heartbeats for `broker.session.timeout.ms`.
    Silent,
    /// The controller fenced the broker while the broker led no partition. The cause may be a crash or a shutdown, because a broker that
    /// leads nothing may shut down immediately.
    Fenced,
    /// The broker requested a controlled shutdown.
    Stopped,
    /// The broker restarted before its session expired.
    Restarted,
    Unregistered,
    /// The broker was already inactive at the start of the log.
    Before,
}

/// A period during which a broker was not active.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Absence {
    pub broker: i32,
    pub span: IncidentPeriod,
    pub reason: AbsenceReason,
    /// Whether the broker came back without restarting, which means that it was only paused or disconnected. `None` if the broker did not
    /// come back.
    pub same_process: Option<bool>,
}

/// A change of the active controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ControllerFailover {
    pub from: i32,
    pub to: i32,
    pub moment: usize,
    pub time: i64,
    /// The time at which the previous controller wrote its last record. `None` if that controller may only have been idle, not down.
    pub silent_since: Option<i64>,
}

/// All problems found in a cluster's history.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IncidentReport {
    pub elections: Vec<RiskyElection>,
    pub offline: Vec<Outage>,
    /// Partitions that had a leader but fewer in-sync replicas than `min.insync.replicas`.
    pub under_min_isr: Vec<Outage>,
    /// Replicated partitions that had only one in-sync replica, but still accepted writes because `min.insync.replicas` was 1.
    pub single_in_sync: Vec<Outage>,
    /// Whether the log lacks `min.insync.replicas` for some partitions in `single_in_sync`. Those partitions may have been below min ISR.
    pub may_be_under_min_isr: bool,
    /// Partitions with a replica that left the ISR while its broker was active, or that is still out of it although its broker is back.
    pub out_of_sync: Vec<Outage>,
    /// Each broker of which a log directory failed (KIP-858), with the time until it registered again.
    pub failed_directories: Vec<(i32, IncidentPeriod)>,
    /// Whether any partition changed its leader.
    pub has_leader_change: bool,
    pub absences: Vec<Absence>,
    /// Racks whose brokers were all down at once while some other broker was up.
    pub racks: Vec<(Rc<str>, Vec<i32>)>,
    /// Topics whose `min.insync.replicas` required every replica, so that losing any replica blocked `acks=all` writes.
    pub topics_needing_all_replicas: Vec<Rc<str>>,
    /// Periods during which no broker was active.
    pub total_outages: Vec<IncidentPeriod>,
    pub controller_failovers: Vec<ControllerFailover>,
    /// Whether Kafka's default `min.insync.replicas` is assumed for some topic, because the log does not record the value.
    pub assumes_min_isr: bool,
}

impl IncidentReport {
    pub fn new(incident: &Incident) -> IncidentReport {
        let mut report = IncidentReport::default();
        let (mut offline, mut short, mut alone, mut behind) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        // Configurations change rarely, so it is cheap to recheck every partition of the topic at each such change.
        for (index, topic) in (0..).zip(&incident.topics) {
            let min_isr = MinIsr::new(incident, topic.name.clone());
            report.assumes_min_isr |= min_isr.after(topic.removed.unwrap_or(incident.moments.len())).is_none();
            let configured: Vec<usize> = min_isr.changes().collect();
            for (partition, past) in &topic.partitions {
                let id = (index, *partition);
                let end = topic.removed;
                let mut moments: Vec<usize> = past.iter().map(|(moment, _)| moment).chain(configured.iter().copied()).collect();
                moments.retain(|moment| end.is_none_or(|end| *moment < end));
                moments.sort();
                moments.dedup();
                let find = |found: &mut Vec<(IncidentPeriod, IndexedPartition)>, is_so: &dyn Fn(&PartitionRegistration, usize) -> bool| {
                    let states =
                        moments.iter().map(|moment| (*moment, past.after(moment + 1).is_some_and(|state| is_so(state, moment + 1))));
                    found.extend(spans(incident, states, end).into_iter().map(|span| (span, id)));
                };
                find(&mut offline, &|state, _| state.leader == NO_LEADER);
                let known = short.len();
                find(&mut short, &|state, moments| state.leader != NO_LEADER && !min_isr.is_met(state, moments));
                let needs_all = |(span, _): &(IncidentPeriod, IndexedPartition)| {
                    let moments = span.began.map_or(incident.initial_moments, |began| began + 1);
                    past.after(moments)
                        .is_some_and(|state| state.replicas.len() > 1 && min_isr.after(moments) >= Some(state.replicas.len()))
                };
                if report.topics_needing_all_replicas.last() != Some(&topic.name) && short[known..].iter().any(needs_all) {
                    report.topics_needing_all_replicas.push(topic.name.clone());
                }
                let before = alone.len();
                find(&mut alone, &|state, moments| {
                    state.leader != NO_LEADER && state.isr.len() == 1 && state.replicas.len() > 1 && min_isr.is_met(state, moments)
                });
                let is_known = |(span, _): &(IncidentPeriod, IndexedPartition)| {
                    min_isr.after(span.began.map_or(incident.initial_moments, |began| began + 1)).is_some()
                };
                report.may_be_under_min_isr |= !alone[before..].iter().all(is_known);
                report.elections.extend(find_risky_elections(incident, id, past, &min_isr));
                behind.extend(out_of_sync_periods(incident, past, end).into_iter().map(|span| (span, id)));
                let mut changes = past.iter().zip(past.iter().skip(1)).filter(|(_, (moment, _))| *moment >= incident.initial_moments);
                report.has_leader_change |= changes.any(|((_, before), (_, after))| before.leader != after.leader);
            }
        }
        report.offline = group_outages(offline);
        report.under_min_isr = group_outages(short);
        report.single_in_sync = group_outages(alone);
        report.out_of_sync = group_outages(behind);
        report.elections = group_elections(report.elections);
        for (id, past) in &incident.brokers {
            find_absences(incident, *id, past, &mut report.absences);
            report.failed_directories.extend(failed_directory_periods(incident, past).into_iter().map(|span| (*id, span)));
        }
        report.racks = failed_racks(incident, &report.absences);
        report.absences.sort_by_cached_key(|absence| (-absence.span.duration_ms(), absence.broker));
        report.total_outages = total_outages(incident);
        report.controller_failovers = controller_failovers(incident);
        report
    }

    /// Returns the worst affected partition and the time of its problem, or `None` if no partition had one.
    pub fn worst_partition(&self) -> Option<(IndexedPartition, i64)> {
        let lost = self.elections.iter().filter(|election| election.risk != ElectionRisk::Restarted);
        let lost = lost.map(|election| (election.partitions[0], election.time));
        let outages = [&self.offline, &self.under_min_isr, &self.single_in_sync, &self.out_of_sync].into_iter().flatten();
        lost.chain(outages.map(|outage| (outage.partitions[0], outage.span.from))).next()
    }

    /// Returns the chain of overlapping broker absences that leads up to the time `until`, oldest first. `until` defaults to the start of
    /// the first absence.
    pub fn absences_leading_up_to(&self, until: Option<i64>) -> Vec<&Absence> {
        let mut failures: Vec<&Absence> = self.absences.iter().filter(|absence| absence.span.began.is_some()).collect();
        // Sort by log position, not by time: several brokers can fail in one millisecond, and their order matters.
        failures.sort_by_cached_key(|absence| absence.span.began);
        let Some(until) = until.or(failures.first().map(|absence| absence.span.from)) else { return failures };
        failures.retain(|absence| absence.span.from <= until);
        let mut from = until;
        while let Some(before) = failures.iter().map(|absence| absence.span).find(|span| span.from < from && from <= span.to) {
            from = before.from;
        }
        failures.retain(|absence| absence.span.from >= from);
        failures
    }
}

/// Returns the periods during which a condition held, given the condition's value after each metadata change. Periods that ended in the
/// instant in which they began are dropped.
fn spans(incident: &Incident, states: impl Iterator<Item = (usize, bool)>, end: Option<usize>) -> Vec<IncidentPeriod> {
    let time = |moment: usize| incident.moments.get(moment).map_or(incident.times.1, |moment| moment.time);
    let (mut spans, mut open): (Vec<IncidentPeriod>, Option<usize>) = (Vec::new(), None);
    let mut close = |from: usize, ended: Option<usize>| {
        let began = (from >= incident.initial_moments).then_some(from);
        let span = IncidentPeriod {
            from: if began.is_some() { time(from) } else { incident.times.0 },
            to: ended.map_or(incident.times.1, time),
            began,
            ended,
        };
        if span.duration_ms() > 0 || ended.is_none() {
            spans.push(span);
        }
    };
    for (moment, is_so) in states {
        match open {
            None if is_so => open = Some(moment),
            // The states within the initial snapshot can override each other, so only a change after that snapshot ends a period.
            Some(from) if !is_so && moment >= incident.initial_moments => {
                close(from, Some(moment));
                open = None;
            }
            Some(_) if !is_so => open = None,
            _ => {}
        }
    }
    if let Some(from) = open {
        close(from, end);
    }
    spans
}

/// Groups partitions into outages, longest first. Partitions share an outage if their periods start at the same time and end within the
/// same tenth of a second.
fn group_outages(mut found: Vec<(IncidentPeriod, IndexedPartition)>) -> Vec<Outage> {
    let times = |span: &IncidentPeriod| (span.from, span.to / 100);
    found.sort_by_cached_key(|(span, id)| (times(span), *id));
    found.dedup_by_key(|(span, id)| (times(span), *id));
    let mut outages: Vec<Outage> = Vec::new();
    for (span, id) in found {
        match outages.last_mut() {
            Some(last) if times(&last.span) == times(&span) => last.partitions.push(id),
            _ => outages.push(Outage { partitions: vec![id], span }),
        }
    }
    outages.sort_by_cached_key(|outage| (-outage.span.duration_ms(), outage.span.from));
    outages
}

/// Returns the periods in which a replica was out of sync, except those that the absence of its broker explains.
fn out_of_sync_periods(incident: &Incident, past: &StateHistory<Rc<PartitionRegistration>>, end: Option<usize>) -> Vec<IncidentPeriod> {
    let is_behind = |state: &PartitionRegistration, id: &i32| {
        state.replicas.contains(id) && !state.isr.contains(id) && !state.adding_replicas.contains(id)
    };
    let brokers = BTreeSet::from_iter(past.iter().flat_map(|(_, state)| state.replicas.iter().filter(|id| is_behind(state, id))));
    let periods = |id: &i32| {
        let mut periods = spans(incident, past.iter().map(|(moment, state)| (moment, is_behind(state, id))), end);
        periods.retain(|span| {
            let start = span.began.map_or(incident.initial_moments, |began| incident.changes_in_same_batch(began).end);
            incident.is_active(*id, start) || (span.ended.is_none() && incident.is_active(*id, incident.moments.len()))
        });
        periods
    };
    brokers.into_iter().flat_map(periods).collect()
}

/// Returns the periods in which a broker had fewer log directories than it had registered with.
fn failed_directory_periods(incident: &Incident, past: &StateHistory<Option<BrokerRegistration>>) -> Vec<IncidentPeriod> {
    let has_fewer = |now: &BrokerRegistration| {
        let registered = past.iter().find_map(|(_, state)| state.as_ref().filter(|state| state.epoch == now.epoch));
        registered.is_some_and(|registered| has_failed_directory(registered, now))
    };
    spans(incident, past.iter().map(|(moment, state)| (moment, state.as_ref().is_some_and(has_fewer))), None)
}

fn find_absences(incident: &Incident, broker: i32, past: &StateHistory<Option<BrokerRegistration>>, found: &mut Vec<Absence>) {
    // A new broker does not count as absent before it first becomes active.
    let known = past.iter().skip_while(|(moment, state)| *moment >= incident.initial_moments && !is_active(state));
    let states: Vec<(usize, &Option<BrokerRegistration>)> = known.collect();
    for span in spans(incident, states.iter().map(|(moment, state)| (*moment, !is_active(state))), None) {
        let before = span.began.and_then(|began| incident.broker(broker, began));
        let then = span.began.and_then(|began| incident.broker(broker, began + 1));
        let gone = match (before, then) {
            (None, _) => AbsenceReason::Before,
            (_, None) => AbsenceReason::Unregistered,
            (Some(before), Some(then)) if before.epoch != then.epoch => AbsenceReason::Restarted,
            (_, Some(then)) if then.in_controlled_shutdown => AbsenceReason::Stopped,
            _ => AbsenceReason::Silent,
        };
        let back = span.ended.and_then(|ended| incident.broker(broker, ended + 1));
        let same_process = back.map(|back| before.is_some_and(|before| before.incarnation == back.incarnation));
        let gone = match span.began {
            Some(began) if gone == AbsenceReason::Silent => classify_fencing(incident, broker, began, same_process),
            _ => gone,
        };
        found.push(Absence { broker, span, reason: gone, same_process });
    }
}

/// Classifies why a broker was fenced in the change at index `moment`. A shutdown is possible only if the broker led no partition, because
/// a leader would have entered controlled shutdown first.
pub(super) fn classify_fencing(incident: &Incident, broker: i32, moment: usize, same_process: Option<bool>) -> AbsenceReason {
    let before = incident.changes_in_same_batch(moment).start;
    let topics = incident.topics.iter().filter(|topic| topic.exists_after(before));
    let leads = |past: &StateHistory<Rc<PartitionRegistration>>| past.after(before).is_some_and(|state| state.leader == broker);
    let may_have_stopped = same_process != Some(true) && !topics.flat_map(|topic| topic.partitions.values()).any(leads);
    if may_have_stopped { AbsenceReason::Fenced } else { AbsenceReason::Silent }
}

/// Finds racks with several brokers that were all down at once, which suggests a common cause.
fn failed_racks(incident: &Incident, absences: &[Absence]) -> Vec<(Rc<str>, Vec<i32>)> {
    let mut racks: std::collections::BTreeMap<Rc<str>, Vec<i32>> = Default::default();
    let now = |past: &StateHistory<Option<BrokerRegistration>>| past.after(incident.moments.len())?.as_ref()?.rack.clone();
    for (id, rack) in incident.brokers.iter().filter_map(|(id, past)| Some((*id, now(past)?))) {
        racks.entry(rack).or_default().push(id);
    }
    let failed =
        |absence: &&Absence| matches!(absence.reason, AbsenceReason::Silent | AbsenceReason::Fenced) && absence.span.began.is_some();
    let away = |id: i32, at: i64| absences.iter().filter(failed).any(|a| a.broker == id && (a.span.from..a.span.to).contains(&at));
    let is_outage = |ids: &Vec<i32>| {
        let begins = absences.iter().filter(failed).filter(|absence| ids.contains(&absence.broker)).map(|absence| absence.span.from);
        begins
            .into_iter()
            .any(|at| ids.iter().all(|id| away(*id, at)) && incident.brokers.keys().any(|id| !ids.contains(id) && !away(*id, at)))
    };
    racks.into_iter().filter(|(_, ids)| ids.len() > 1 && is_outage(ids)).collect()
}

/// Returns the periods in which no broker was active, ignoring the time before the first broker became active.
fn total_outages(incident: &Incident) -> Vec<IncidentPeriod> {
    let mut changes: Vec<(usize, i32, bool)> =
        incident.brokers.iter().flat_map(|(id, past)| past.iter().map(|(moment, state)| (moment, *id, is_active(state)))).collect();
    changes.sort_by_cached_key(|(moment, ..)| *moment);
    let (mut active, mut any) = (BTreeSet::new(), false);
    let states = changes.into_iter().map(|(moment, id, is_active)| {
        if is_active {
            active.insert(id)
        } else {
            active.remove(&id)
        };
        any |= is_active;
        (moment, any && active.is_empty())
    });
    spans(incident, states, None)
}

fn controller_failovers(incident: &Incident) -> Vec<ControllerFailover> {
    let controllers = || incident.controllers.iter();
    let pairs = controllers().zip(controllers().skip(1));
    let handover =
        |((_, before), (moment, controller)): ((usize, &super::past::ElectedController), (usize, &super::past::ElectedController))| {
            ControllerFailover {
                from: before.id,
                to: controller.id,
                moment,
                time: incident.moments[moment].time,
                silent_since: controller.silent_since,
            }
        };
    pairs.map(handover).collect()
}

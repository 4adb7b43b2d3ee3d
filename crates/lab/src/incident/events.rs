//! Summarizes the metadata log as a list of events. Changes in quick succession form one event, which records what happened to each broker
//! and how many partitions were affected.

use super::election::{ReplicaStatus, new_leader_status};
use super::past::{ChangeSubject, Incident, StateHistory, has_failed_directory, is_active};
use crate::kafka::metadata::BrokerRegistration;

/// Changes that are closer together than this interval belong to the same event.
const EVENT_GAP_MS: i64 = 1_000;

/// A change in a broker's registration state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum BrokerEvent {
    Fenced,
    Stopping,
    Unregistered,
    DirectoryFailed,
    /// The broker registered, and the controller has not unfenced it yet.
    Registered,
    /// The broker was unfenced for the first time.
    Joined,
    /// The broker was unfenced again.
    Active,
}

/// The number of partition and configuration changes in an event, by kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ChangeCounts {
    pub lost_leader: usize,
    pub unclean: usize,
    pub elected: usize,
    pub shrunk: usize,
    pub grown: usize,
    pub reassigned: usize,
    /// Partitions added to an existing topic.
    pub added: usize,
    pub configured: usize,
}

/// A group of metadata changes that happened in quick succession.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IncidentEvent {
    /// The index of the event's first notable change. The event covers the changes `from..to` of `Incident::moments`.
    pub from: usize,
    pub to: usize,
    /// The start and end time, in milliseconds since the Unix epoch.
    pub times: (i64, i64),
    /// The brokers whose state changed, in chronological order. Each entry is (broker id, its last `BrokerEvent`, index of that metadata
    /// change).
    pub brokers: Vec<(i32, BrokerEvent, usize)>,
    pub controller: Option<i32>,
    /// The indices of the topics that were created.
    pub created: Vec<u32>,
    pub deleted: Vec<u32>,
    pub counts: ChangeCounts,
    /// The index of the first notable change that does not concern a broker.
    began: Option<usize>,
}

/// Returns all events in the log, excluding its initial state.
pub fn events(incident: &Incident) -> Vec<IncidentEvent> {
    let mut events: Vec<IncidentEvent> = Vec::new();
    for (moment, change) in incident.moments.iter().enumerate().skip(incident.initial_moments) {
        if events.last().is_none_or(|last| change.time - last.times.1 >= EVENT_GAP_MS) {
            events.push(IncidentEvent { from: moment, times: (change.time, change.time), ..IncidentEvent::default() });
        }
        if let Some(event) = events.last_mut() {
            event.to = moment + 1;
            event.times.1 = change.time.max(event.times.1);
            event.add(incident, moment, change.subject);
        }
    }
    // Drop events without a notable change, such as the fencing of a broker after its controlled shutdown.
    events.retain_mut(|event| {
        let first = event.brokers.iter().map(|(.., moment)| *moment).chain(event.began).min();
        if let Some(first) = first {
            // Start the event at its first notable change. For example, a broker registers shortly before it is unfenced, but only the
            // unfencing is shown.
            (event.from, event.times.0) = (first, incident.moments[first].time);
        }
        first.is_some()
    });
    events
}

impl IncidentEvent {
    fn add(&mut self, incident: &Incident, moment: usize, subject: ChangeSubject) {
        let said = |event: &IncidentEvent| (event.controller, event.created.len() + event.deleted.len(), event.counts);
        let before = said(self);
        self.record_change(incident, moment, subject);
        if said(self) != before {
            self.began.get_or_insert(moment);
        }
    }

    fn record_change(&mut self, incident: &Incident, moment: usize, subject: ChangeSubject) {
        let counts = &mut self.counts;
        match subject {
            ChangeSubject::Controller => self.controller = incident.controllers.after(moment + 1).map(|controller| controller.id),
            ChangeSubject::Config(_) => counts.configured += 1,
            ChangeSubject::Topic(topic) => {
                let is_new = incident.topics.get(topic as usize).is_some_and(|topic| topic.created == moment);
                if is_new { &mut self.created } else { &mut self.deleted }.push(topic);
            }
            ChangeSubject::Broker(id) => {
                let mut earlier =
                    incident.brokers.get(&id).into_iter().flat_map(StateHistory::iter).take_while(|(other, _)| *other < moment);
                let is_known = earlier.any(|(_, state)| is_active(state));
                let event = match broker_event(incident.broker(id, moment), incident.broker(id, moment + 1)) {
                    Some(BrokerEvent::Active) if !is_known => Some(BrokerEvent::Joined),
                    event => event,
                };
                if let Some(event) = event {
                    self.brokers.retain(|(other, ..)| *other != id);
                    self.brokers.push((id, event, moment));
                }
            }
            ChangeSubject::Partition(topic, partition) => {
                let Some(past) = incident.partition(topic, partition) else { return };
                let Some(after) = past.after(moment + 1) else { return };
                let Some(before) = past.after(moment) else {
                    let batch = incident.moments.get(moment).map(|moment| moment.batch);
                    let created = incident.topics.get(topic as usize).and_then(|topic| incident.moments.get(topic.created));
                    counts.added += usize::from(created.map(|moment| moment.batch) != batch);
                    return;
                };
                if before.leader != after.leader {
                    match new_leader_status(past, moment) {
                        None => counts.lost_leader += 1,
                        Some(ReplicaStatus::OutOfSync) => counts.unclean += 1,
                        Some(_) => counts.elected += 1,
                    }
                }
                counts.shrunk += usize::from(before.isr.iter().any(|id| !after.isr.contains(id)));
                counts.grown += usize::from(after.isr.iter().any(|id| !before.isr.contains(id)) && before.leader == after.leader);
                counts.reassigned += usize::from(before.replicas != after.replicas);
            }
        }
    }
}

fn broker_event(before: Option<&BrokerRegistration>, after: Option<&BrokerRegistration>) -> Option<BrokerEvent> {
    let Some(after) = after else { return Some(BrokerEvent::Unregistered) };
    let is_same = before.is_some_and(|before| before.epoch == after.epoch);
    Some(match (after.fenced, after.in_controlled_shutdown) {
        (true, _) if !is_same => BrokerEvent::Registered,
        _ if before.is_some_and(|before| has_failed_directory(before, after)) => BrokerEvent::DirectoryFailed,
        // Fencing is the expected end of a controlled shutdown, so it is not reported.
        (true, true) => return None,
        (true, false) if before.is_some_and(|before| before.fenced) => return None,
        (true, false) => BrokerEvent::Fenced,
        (false, true) => BrokerEvent::Stopping,
        (false, false) if before.is_some_and(BrokerRegistration::is_active) => return None,
        (false, false) => BrokerEvent::Active,
    })
}

//! Runs a fork of a figure's run to find out which [`CaptionTrigger`]s will occur if the user does nothing more.

use super::caption::{CaptionSubject, CaptionTrigger};
use crate::cluster::trace::TraceEntry;
use crate::kafka::broker::BrokerState;
use crate::kafka::fact::Fact;
use crate::kafka::metadata::registration::PartitionRegistration;
use crate::kafka::record::{RecordId, TopicPartition, is_internal};
use crate::lab::Lab;
use crate::ledger::{LedgerSend, OffsetAndEpoch, SendStatus};
use crate::sim::{Micros, NodeId, SECOND};
use crate::world::World;
use std::collections::BTreeSet;
use std::ops::Range;
use std::rc::Rc;

/// The fork stops when nothing has happened for this long. A broker's session takes 9 s to expire.
const IDLE_TIMEOUT: Micros = 15 * SECOND;
/// The longest wait for the producer to give up. By default, `max.block.ms` and `delivery.timeout.ms` add up to three minutes.
const MAX_PRODUCER_WAIT: Micros = 200 * SECOND;

/// What a forecast does with a record that stays unacknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Horizon {
    /// The forecast ends when the cluster is idle.
    Idle,
    /// The forecast continues until the producer gives up.
    ProducerTimeout,
}

/// The user's latest actions, which determine what the captions are about.
#[derive(Clone, Debug, Default)]
pub(super) struct CaptionFocus {
    /// The records from the most recent button press that sent any.
    pub(super) records: Vec<RecordId>,
    /// The key of the last record in `records`.
    pub(super) key: Option<Rc<str>>,
    /// The broker that the user last switched on or off.
    pub(super) broker: Option<i32>,
    /// Whether the user has pressed another button since `records` were sent. If so, captions about those records are suppressed until the
    /// cluster has reacted to the newer button press.
    pub(super) is_record_older: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ForecastEvent {
    /// The record has reached this stage of its journey.
    Arrival(CaptionTrigger, CaptionSubject),
    /// A lasting change, such as an election, has happened in the cluster.
    Change(CaptionTrigger, CaptionSubject),
    /// A broker was fenced or unfenced, so the set of followers in the picture has changed.
    NewFollowers,
    /// The states that hold from this instant on, most important first. A `State` event follows every event of another kind.
    State(Vec<(CaptionTrigger, CaptionSubject)>),
}

/// The events observed in the fork.
#[derive(Clone, Debug, Default)]
pub(super) struct Forecast {
    pub(super) events: Vec<(Micros, ForecastEvent)>,
    /// The periods in which some in-flight message is bringing a record closer to delivery.
    pub(super) flights: Vec<Range<Micros>>,
    /// The times at which the controller will fence brokers that are off, each with the broker's id.
    pub(super) fencings: Vec<(Micros, i32)>,
    /// The time at which the producer gives up on the record, if the forecast has waited for that.
    pub(super) timeout: Option<Micros>,
}

/// The partitions of a figure's topic, according to the controller.
pub(super) fn partitions(world: &World) -> impl Iterator<Item = (TopicPartition, &PartitionRegistration)> {
    let topics = world.metadata().into_iter().flat_map(|image| &image.topics).filter(|(name, _)| !is_internal(name));
    topics.flat_map(|(name, topic)| (0..).zip(&topic.partitions).map(move |(number, state)| (TopicPartition::new(name, number), &**state)))
}

fn is_off(world: &World, broker: i32) -> bool {
    !world.is_up(NodeId(broker))
}

fn is_fenced(world: &World, broker: i32) -> bool {
    world.metadata().and_then(|image| image.brokers.get(&broker)).is_none_or(|registration| registration.fenced)
}

fn is_running(world: &World, broker: i32) -> bool {
    !is_off(world, broker) && world.brokers.get(&broker).is_some_and(|process| process.state == BrokerState::Running)
}

fn is_synced(world: &World, broker: i32) -> bool {
    let is_in_isr = |(_, state): (_, &PartitionRegistration)| !state.replicas.contains(&broker) || state.isr.contains(&broker);
    is_running(world, broker) && partitions(world).all(is_in_isr)
}

/// The ledger's entry for a record; `None` while the record has no partition.
pub(super) fn ledger_entry(world: &World, record: RecordId) -> Option<&LedgerSend> {
    world.ledger.recent_sends(NodeId(record.producer)).rfind(|sent| sent.record == record)
}

/// Whether every consumer of a partition has read up to `end`.
fn is_read(world: &World, partition: &TopicPartition, end: i64) -> bool {
    let mut positions = world.consumers().flat_map(|(_, consumer)| consumer.client.positions());
    positions.all(|(of, position)| of != partition || position.valid_offset().is_some_and(|next| next >= end))
}

/// Whether nothing is left to happen.
fn is_settled(world: &World) -> bool {
    let is_idle = |broker: &i32| if is_off(world, *broker) { is_fenced(world, *broker) } else { is_synced(world, *broker) };
    let is_consumed = |(partition, state): (TopicPartition, &PartitionRegistration)| {
        let leader = world.brokers.get(&state.leader).and_then(|leader| leader.replicas.get(&partition));
        leader.is_none_or(|replica| is_read(world, &partition, replica.log.end_offset()))
    };
    world.producers().all(|(_, producer)| producer.client.pending_records() == 0)
        && world.brokers.keys().all(is_idle)
        && partitions(world).all(is_consumed)
}

/// Whether a fact advances a record towards delivery.
fn is_progress(fact: &Fact) -> bool {
    use Fact::{Appended, HighWatermarkAdvanced, RecordAcknowledged, RecordsRead, Replicated};
    matches!(fact, Appended { .. } | Replicated { .. } | HighWatermarkAdvanced { .. } | RecordAcknowledged { .. } | RecordsRead { .. })
        && !fact.is_internal()
}

/// Runs a fork from the playhead of `lab` until nothing is left to happen, and at least until `script_end`.
pub(super) fn forecast(lab: &Lab, focus: &CaptionFocus, script_end: Micros, horizon: Horizon) -> Forecast {
    let mut lab = lab.clone();
    let mut observer = Observer::new(&lab, focus);
    let mut forecast = Forecast::default();
    let mut last_news = script_end.max(lab.now());
    let mut next_fact = lab.facts().next_number();
    let mut has_refusal = false;
    let mut reads = BTreeSet::new();
    let mut now = lab.now();
    loop {
        let arriving = lab.world().network.flights().filter(|flight| flight.arrives_at == now);
        let departure = arriving.map(|flight| flight.sent_at).min();
        lab.advance_to(now, usize::MAX);
        let facts: Vec<&TraceEntry> = lab.facts().since(next_fact).map(|(_, entry)| &**entry).collect();
        next_fact = lab.facts().next_number();
        let world = lab.world();

        // Show only the first refusal, not those of the retries.
        let is_first_refusal = !has_refusal && facts.iter().any(|entry| matches!(entry.fact, Fact::ProduceRefused { .. }));
        has_refusal |= is_first_refusal;
        if is_first_refusal || facts.iter().any(|entry| is_progress(&entry.fact)) {
            forecast.flights.push(departure.unwrap_or(now)..now);
        }
        // Reading a record again is no news. Otherwise the forecast would never end if a service retries for ever.
        let is_news = |entry: &&&TraceEntry| match &entry.fact {
            Fact::RecordsRead { partition, first_offset, .. } => reads.insert((entry.node, partition.clone(), *first_offset)),
            _ => true,
        };
        if facts.iter().filter(|entry| is_progress(&entry.fact)).filter(is_news).count() > 0 || is_first_refusal {
            last_news = last_news.max(now);
        }
        for entry in &facts {
            if let Fact::BrokerFenced { broker, .. } = entry.fact
                && is_off(world, broker)
            {
                forecast.fencings.push((now, broker));
            }
        }
        // Nearly every change emits a fact, but the button press itself may not. So always observe the first instant.
        if !facts.is_empty() || forecast.events.is_empty() {
            let events = observer.observe(world, &facts);
            if !events.is_empty() {
                last_news = last_news.max(now);
            }
            if horizon == Horizon::ProducerTimeout
                && events.iter().any(|event| matches!(event, ForecastEvent::Change(CaptionTrigger::Failed, _)))
            {
                forecast.timeout = Some(now);
            }
            forecast.events.extend(events.into_iter().map(|event| (now, event)));
            if now >= script_end && is_settled(world) {
                return forecast;
            }
        }
        let idle_timeout = if horizon == Horizon::ProducerTimeout && !observer.has_failed { MAX_PRODUCER_WAIT } else { IDLE_TIMEOUT };
        match lab.next_at() {
            Some(next) if next <= last_news + idle_timeout && (next <= script_end || now > script_end || !is_settled(lab.world())) => {
                now = next
            }
            _ => return forecast,
        }
    }
}

/// Detects caption triggers, one instant at a time.
struct Observer<'a> {
    focus: &'a CaptionFocus,
    /// Whether captions about the record are suppressed for now.
    is_muted: bool,
    has_failed: bool,
    /// The furthest stage that the record has reached, and the log position at which it was appended.
    reached: Option<(CaptionTrigger, Option<OffsetAndEpoch>)>,
    /// Whether the records' distribution over partitions has been reported. Applies only if one button press sent several records.
    is_spread_reported: bool,
    /// The brokers that were switched off and have not caught up since.
    unsynced: Vec<i32>,
    /// The elections whose new leader does not run yet. The controller elects a starting broker before that broker knows it.
    elected: Vec<(TopicPartition, i32)>,
    state: Option<Vec<(CaptionTrigger, CaptionSubject)>>,
}

impl<'a> Observer<'a> {
    fn new(lab: &Lab, focus: &'a CaptionFocus) -> Observer<'a> {
        let world = lab.world();
        let is_failure =
            |entry: &Rc<TraceEntry>| matches!(entry.fact, Fact::RecordFailed { record, .. } if Some(&record) == focus.records.last());
        let mut observer = Observer {
            focus,
            is_muted: focus.is_record_older,
            has_failed: lab.facts().newest_first().any(is_failure),
            reached: None,
            is_spread_reported: focus.is_record_older,
            unsynced: world.brokers.keys().copied().filter(|broker| !is_synced(world, *broker)).collect(),
            elected: Vec::new(),
            state: None,
        };
        if focus.is_record_older {
            // Don't report the record's earlier progress again, even if its leader has just been switched off.
            observer.reached = observer.stage(world).map(|(moment, sent, _)| (moment, sent.appended));
        }
        observer
    }

    /// Returns the events of one instant, given its facts and the world after them.
    fn observe(&mut self, world: &World, facts: &[&TraceEntry]) -> Vec<ForecastEvent> {
        let mut events = self.changes(world, facts);
        self.is_muted &= events.is_empty();
        if facts.iter().any(|entry| matches!(entry.fact, Fact::BrokerFenced { .. } | Fact::BrokerUnfenced { .. })) {
            events.push(ForecastEvent::NewFollowers);
        }
        let is_failure = |entry: &&TraceEntry| matches!(entry.fact, Fact::RecordFailed { record, .. } if Some(record) == self.record());
        if facts.iter().any(is_failure) {
            self.has_failed = true;
            events.push(ForecastEvent::Change(CaptionTrigger::Failed, self.subject()));
        }
        let arrival = self.arrival(world, facts);
        events.extend(arrival.filter(|_| !self.is_muted));
        events.extend(self.spread(world));
        let state = self.state(world);
        if !events.is_empty() || self.state.as_ref() != Some(&state) {
            events.push(ForecastEvent::State(state.clone()));
            self.state = Some(state);
        }
        events
    }

    /// The record whose journey is captioned, or `None` if the button press sent several records. For several records, only their
    /// partitioning is captioned.
    fn record(&self) -> Option<RecordId> {
        if let [record] = self.focus.records[..] { Some(record) } else { None }
    }

    fn subject(&self) -> CaptionSubject {
        CaptionSubject { record: self.record(), key: self.focus.key.clone(), ..CaptionSubject::default() }
    }

    /// The events for elections, fenced brokers, and brokers that are back in sync.
    fn changes(&mut self, world: &World, facts: &[&TraceEntry]) -> Vec<ForecastEvent> {
        let of_broker =
            |moment, broker| ForecastEvent::Change(moment, CaptionSubject { broker: Some(broker), ..CaptionSubject::default() });
        let elections = facts.iter().filter_map(|entry| match &entry.fact {
            Fact::LeaderElected { partition, from, to, .. } if from != to && !entry.fact.is_internal() => Some((partition, *from, *to)),
            _ => None,
        });
        let own = self.focus.records.last().and_then(|record| ledger_entry(world, *record)).map(|sent| &sent.partition);
        self.elected.extend(elections.clone().map(|(partition, _, to)| (partition.clone(), to)));
        self.elected.retain(|(partition, to)| {
            world.metadata().and_then(|image| image.partition(partition)).is_some_and(|state| state.leader == *to)
        });
        let takeovers: Vec<_> = self.elected.extract_if(.., |(_, to)| is_running(world, *to)).collect();
        let mut events = Vec::new();
        if let Some((partition, to)) = takeovers.into_iter().min_by_key(|(partition, _)| Some(partition) != own) {
            let subject = CaptionSubject { partition: Some(partition.partition), broker: Some(to), ..CaptionSubject::default() };
            events.push(ForecastEvent::Change(CaptionTrigger::Elected, subject));
        }
        for entry in facts {
            if let Fact::BrokerFenced { broker, .. } = entry.fact
                && is_off(world, broker)
                && elections.clone().next().is_none()
            {
                events.push(of_broker(CaptionTrigger::Fenced, broker));
            }
        }
        for broker in world.brokers.keys().copied() {
            if !is_running(world, broker) && !self.unsynced.contains(&broker) {
                self.unsynced.push(broker);
            }
        }
        events.extend(
            self.unsynced.extract_if(.., |broker| is_synced(world, *broker)).map(|broker| of_broker(CaptionTrigger::Synced, broker)),
        );
        events
    }

    /// Returns the record's current stage, its ledger entry, and its partition's leader. The leader is `None` if that broker is off or
    /// lacks the record.
    fn stage<'w>(&self, world: &'w World) -> Option<(CaptionTrigger, &'w LedgerSend, Option<i32>)> {
        let sent = ledger_entry(world, self.record().filter(|_| !self.has_failed)?)?;
        let state = world.metadata()?.partition(&sent.partition)?;
        let has_it = |broker: &i32| {
            let log = world.brokers.get(broker).and_then(|broker| broker.log(&sent.partition));
            let is_at = |at: OffsetAndEpoch| {
                log.is_some_and(|log| at.offset < log.end_offset() && log.epochs.epoch_for_offset(at.offset) == Some(at.epoch))
            };
            sent.appended.is_some_and(is_at)
        };
        let mut followers = state.replicas.iter().filter(|id| **id != state.leader && !is_fenced(world, **id)).peekable();
        let moment = match sent.appended {
            None => CaptionTrigger::Sent,
            Some(at) if world.ledger.is_committed(&sent.partition, at) => {
                let is_delivered = matches!(sent.status, SendStatus::Acknowledged(_) | SendStatus::NoAckRequested)
                    && is_read(world, &sent.partition, at.offset + 1);
                if is_delivered { CaptionTrigger::Delivered } else { CaptionTrigger::Committed }
            }
            Some(_) if followers.peek().is_some() && followers.all(|id| is_running(world, *id) && has_it(id)) => CaptionTrigger::Copied,
            Some(_) => CaptionTrigger::Appended,
        };
        Some((moment, sent, Some(state.leader).filter(|leader| has_it(leader) && is_running(world, *leader))))
    }

    /// Returns an event for the furthest stage that the record has reached, unless that stage was already reported.
    fn arrival(&mut self, world: &World, facts: &[&TraceEntry]) -> Option<ForecastEvent> {
        // If no leader has the record, the producer will retry it.
        let (moment, sent, leader) = self.stage(world).filter(|(moment, _, leader)| *moment == CaptionTrigger::Sent || leader.is_some())?;
        let before = self.reached.filter(|(_, at)| *at == sent.appended).map(|(moment, _)| moment);
        if before >= Some(moment) {
            return None;
        }
        self.reached = Some((moment, sent.appended));
        // All followers also have a copy once the only follower without one is fenced. Don't report that case as replication.
        if moment == CaptionTrigger::Copied && !facts.iter().any(|entry| matches!(entry.fact, Fact::Replicated { .. })) {
            return None;
        }
        // With a single replica, a record is committed as soon as it is appended, so report the append.
        let moment = if before.is_none() && moment == CaptionTrigger::Committed { CaptionTrigger::Appended } else { moment };
        let (partition, offset) = (Some(sent.partition.partition), sent.appended.map(|at| at.offset));
        Some(ForecastEvent::Arrival(moment, CaptionSubject { partition, offset, broker: leader, ..self.subject() }))
    }

    /// An event for how several records were spread over partitions, once all are acknowledged.
    fn spread(&mut self, world: &World) -> Option<ForecastEvent> {
        let records = &self.focus.records;
        if self.is_spread_reported || records.len() < 2 {
            return None;
        }
        let stored = |record: &RecordId| ledger_entry(world, *record).filter(|sent| matches!(sent.status, SendStatus::Acknowledged(_)));
        let mut partitions: Vec<i32> = records.iter().map(|record| Some(stored(record)?.partition.partition)).collect::<Option<_>>()?;
        partitions.sort();
        partitions.dedup();
        self.is_spread_reported = true;
        Some(match partitions[..] {
            [partition] => {
                ForecastEvent::Change(CaptionTrigger::Together, CaptionSubject { partition: Some(partition), ..CaptionSubject::default() })
            }
            _ if partitions.len() == records.len() => ForecastEvent::Change(CaptionTrigger::Apart, CaptionSubject::default()),
            _ => ForecastEvent::Change(CaptionTrigger::Split, CaptionSubject::default()),
        })
    }

    /// The states that hold now, most important first.
    fn state(&self, world: &World) -> Vec<(CaptionTrigger, CaptionSubject)> {
        let mut brokers: Vec<i32> = world.brokers.keys().copied().collect();
        brokers.sort_by_cached_key(|broker| Some(*broker) != self.focus.broker);
        let of = |moment: CaptionTrigger, holds: &dyn Fn(i32) -> bool| {
            let broker = brokers.iter().copied().find(|broker| holds(*broker))?;
            Some((moment, CaptionSubject { broker: Some(broker), ..CaptionSubject::default() }))
        };
        let is_booting = |broker| !is_off(world, broker) && !is_running(world, broker);
        let is_switched = |broker| self.is_muted && Some(broker) == self.focus.broker;
        let obstacle = self.obstacle(world).filter(|_| !self.is_muted);
        let own = self.record().and_then(|record| ledger_entry(world, record)).map(|sent| &sent.partition);
        let offline = partitions(world).filter(|(_, state)| state.leader < 0 && state.replicas.iter().any(|id| is_off(world, *id)));
        let offline = offline.min_by_key(|(partition, _)| Some(partition) != own);
        // With several brokers, prefer the caption about an offline partition to the caption about a waiting record.
        let is_cause = offline.as_ref().is_some_and(|(partition, _)| brokers.len() > 1 && own.is_none_or(|own| own == partition));
        let offline = offline.map(|(partition, _)| {
            (CaptionTrigger::Offline, CaptionSubject { partition: Some(partition.partition), ..CaptionSubject::default() })
        });
        let states = [
            offline.clone().filter(|_| is_cause && matches!(obstacle, Some((CaptionTrigger::Waiting, _)))),
            obstacle,
            of(CaptionTrigger::Starting, &|broker| is_switched(broker) && is_booting(broker)),
            of(CaptionTrigger::Silent, &|broker| is_off(world, broker) && !is_fenced(world, broker)),
            of(CaptionTrigger::Starting, &is_booting),
            offline,
            of(CaptionTrigger::Behind, &|broker| is_running(world, broker) && self.unsynced.contains(&broker)),
            of(CaptionTrigger::Down, &|broker| is_switched(broker) && is_off(world, broker) && is_fenced(world, broker)),
            self.is_searching(world).then(|| (CaptionTrigger::Searching, self.subject())),
        ];
        states.into_iter().flatten().collect()
    }

    fn is_searching(&self, world: &World) -> bool {
        let is_unsent = |record| ledger_entry(world, record).is_none_or(|sent| matches!(sent.status, SendStatus::Sent { .. }));
        !self.is_muted && !self.has_failed && self.record().is_some_and(is_unsent)
    }

    /// The broker problem that keeps the record from being acknowledged, if there is one.
    fn obstacle(&self, world: &World) -> Option<(CaptionTrigger, CaptionSubject)> {
        let sent = ledger_entry(world, self.record().filter(|_| !self.has_failed)?);
        if sent.is_some_and(LedgerSend::is_complete) {
            return None;
        }
        let subject = CaptionSubject { partition: sent.map(|sent| sent.partition.partition), ..self.subject() };
        let (moment, needed) = match sent.and_then(|sent| Some((&sent.partition, world.metadata()?.partition(&sent.partition)?))) {
            // Any running broker can give the producer the topic's metadata.
            None if world.brokers.keys().any(|broker| is_running(world, *broker)) => return None,
            None => (CaptionTrigger::Waiting, world.brokers.keys().copied().collect()),
            Some((_, state)) if state.leader < 0 => (CaptionTrigger::Waiting, state.replicas.clone()),
            Some((_, state)) if !is_running(world, state.leader) => (CaptionTrigger::Waiting, vec![state.leader]),
            Some(_) if world.producers().any(|(_, producer)| producer.client.config().acks != -1) => return None,
            Some((partition, state)) if state.isr.len() < world.required_isr_size(&partition.topic, state.replicas.len()) => {
                // If enough brokers run, the record waits only for one of them to rejoin the ISR.
                let running = || state.replicas.iter().copied().filter(|broker| is_running(world, *broker));
                if running().count() >= world.required_isr_size(&partition.topic, state.replicas.len()) {
                    let broker = running().find(|broker| !state.isr.contains(broker));
                    return Some((CaptionTrigger::Lagging, CaptionSubject { broker, ..subject }));
                }
                (CaptionTrigger::Refused, state.replicas.clone())
            }
            Some((_, state)) => (CaptionTrigger::Waiting, state.isr.clone()),
        };
        let starting = needed.iter().copied().find(|broker| !is_off(world, *broker) && !is_running(world, *broker));
        match starting {
            Some(broker) => Some((CaptionTrigger::Delayed, CaptionSubject { broker: Some(broker), ..subject })),
            None => needed.iter().any(|broker| is_off(world, *broker)).then_some((moment, subject)),
        }
    }
}

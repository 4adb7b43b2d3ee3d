//! Tracks pending commands: the condition on which each completes, and its output.

use crate::cluster::Cluster;
use crate::cluster::apply::{CommandId, Refusal};
use crate::cluster::pending::{PendingCommand, SendOutcome, SendOutcomes};
use crate::kafka::errors::Exception;
use crate::kafka::fact::Fact;
use crate::kafka::record::{RecordId, TopicPartition};
use crate::language::command::{Command, Condition};
use crate::sim::{Micros, NodeId, SECOND, SortedMap};
use crate::terminal::typed_command;
use crate::world::later::DeferredCommands;
use serde::{Deserialize, Serialize};

/// The delay until a new ZooKeeper cluster's controller runs its first preferred leader check. The cluster counts as ready after that
/// check.
const FIRST_LEADER_BALANCE_DELAY: Micros = 6 * SECOND;
/// How many records are kept per producer for a later `await`.
const MAX_AWAITABLE_RECORDS: usize = 1_000;

/// How long `wait` waits for a condition, and how often it checks at first. Later checks are half a percent of the wait apart.
const MAX_WAIT: Micros = 6 * 3_600 * SECOND;
const MIN_CHECK_INTERVAL: Micros = SECOND / 10;

/// The pending commands, and the output of completed commands that has not been taken yet.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct CommandTracker {
    /// How many commands have been accepted.
    commands: u64,
    pending: SortedMap<u64, PendingCommand>,
    /// The non-empty outputs. A completed command that is missing here has empty output.
    done: SortedMap<u64, Vec<String>>,
    /// The records of `send` commands that no `await` has claimed yet, by producer.
    sent: SortedMap<NodeId, SendOutcomes>,
    /// The time of the last `clock` command.
    pub(super) clock_at: Option<Micros>,
}

impl CommandTracker {
    /// The id of the next command.
    pub(super) fn next_id(&self) -> u64 {
        self.commands + 1
    }

    pub(super) fn take_output(&mut self, id: CommandId) -> Option<Vec<String>> {
        let has_answer = id.0 <= self.commands && !self.is_pending(id);
        has_answer.then(|| self.done.remove(&id.0).unwrap_or_default())
    }

    /// Forgets a command, and returns its output.
    pub(super) fn remove(&mut self, id: u64) -> Vec<String> {
        self.pending.remove(&id);
        self.done.remove(&id).unwrap_or_default()
    }

    pub(super) fn is_pending(&self, id: CommandId) -> bool {
        self.pending.contains_key(&id.0)
    }

    pub(super) fn pending_count(&self) -> usize {
        self.pending.len()
    }

    /// Whether a record was sent by a `send` command and is still tracked.
    pub(super) fn has_sent(&self, record: RecordId) -> bool {
        let records = self.sent.get(&NodeId(record.producer));
        records.is_some_and(|records| records.binary_search_by_key(&record, |(id, _)| *id).is_ok())
    }

    /// Applies a command to the cluster and returns its completion condition, if it has one.
    pub(super) fn apply(&mut self, command: &Command, cluster: &mut Cluster) -> Result<Option<PendingCommand>, Refusal> {
        Ok(match cluster.apply(command)? {
            Some(PendingCommand::Sent { node, records }) => {
                self.sent.entry(node).or_default().extend(records);
                None
            }
            Some(PendingCommand::Await { node, .. }) => {
                let mut records = self.sent.remove(&node).unwrap_or_default();
                records.retain(|(record, _)| cluster.producer(node).is_some_and(|producer| producer.client.has_sent(*record)));
                Some(PendingCommand::Await { node, records })
            }
            pending => pending,
        })
    }

    /// Registers an accepted command. Without a `pending` condition, it completes immediately with `answer`.
    pub(super) fn accept(&mut self, id: u64, pending: Option<PendingCommand>, answer: Vec<String>, cluster: &mut Cluster) {
        self.commands = id;
        self.track(id, pending, answer, cluster);
    }

    /// Like [`CommandTracker::accept`], for a command that a terminal applies on behalf of a typed line.
    pub(super) fn track(&mut self, id: u64, pending: Option<PendingCommand>, answer: Vec<String>, cluster: &mut Cluster) {
        match pending {
            Some(pending) => {
                if let Some(at) = pending.check_at() {
                    cluster.set_alarm(at);
                }
                self.pending.insert(id, pending);
            }
            None => self.store_output(id, answer),
        }
    }

    fn store_output(&mut self, id: u64, answer: Vec<String>) {
        if !answer.is_empty() {
            self.done.insert(id, answer);
        }
    }

    /// Records the outcome of a send, if the fact reports one.
    pub(super) fn on_fact(&mut self, fact: &Fact) {
        let (Fact::RecordAcknowledged { record, .. } | Fact::RecordFailed { record, .. }) = fact else { return };
        for (_, pending) in self.pending.iter_mut() {
            if let PendingCommand::Produce { records, .. } | PendingCommand::Await { records, .. } = pending {
                set_outcome(records, *record, fact);
            }
        }
        if let Some(records) = self.sent.get_mut(&NodeId(record.producer)) {
            set_outcome(records, *record, fact);
            if records.len() > MAX_AWAITABLE_RECORDS && self.pending.is_empty() {
                let ended = records.iter().take_while(|(_, outcome)| outcome.is_some()).count();
                records.drain(..ended.min(records.len() - MAX_AWAITABLE_RECORDS));
            }
        }
    }

    /// Completes the commands whose conditions are met.
    pub(super) fn check(&mut self, cluster: &mut Cluster, later: &DeferredCommands) {
        let ids: Vec<u64> = self.pending.keys().copied().collect();
        for id in ids {
            let Some(pending) = self.pending.get_mut(&id) else { continue };
            cluster.attribute_to(typed_command(id));
            if let Some(answer) = pending.check(cluster, later) {
                // The terminal goes on with the next event.
                if typed_command(id) != id {
                    cluster.set_alarm(cluster.now);
                }
                self.pending.remove(&id);
                self.store_output(id, answer);
            }
        }
    }
}

fn set_outcome(records: &mut SendOutcomes, record: RecordId, fact: &Fact) {
    // The records are sorted, because their ids increase.
    if let Ok(at) = records.binary_search_by_key(&record, |(id, _)| *id) {
        // A `send` that has thrown returns no future, even if its record is acknowledged later (`KafkaProducer.doSend`).
        records[at].1 = records[at].1.take().or_else(|| outcome(fact));
    }
}

/// The outcome of a send, if the fact reports one.
fn outcome(fact: &Fact) -> Option<SendOutcome> {
    match fact {
        Fact::RecordAcknowledged { partition, offset, .. } => {
            Some(SendOutcome::Acknowledged { partition: partition.clone(), offset: *offset })
        }
        Fact::RecordFailed { error, .. } => Some(SendOutcome::Failed { error: *error }),
        _ => None,
    }
}

/// The output line with the outcomes of all records, or `None` while an outcome is missing.
fn outcome_line(records: &SendOutcomes) -> Option<Vec<String>> {
    let outcomes: Option<Vec<String>> = records.iter().map(|(_, outcome)| Some(outcome.as_ref()?.to_string())).collect();
    Some(Some(outcomes?.join(" ")).filter(|line| !line.is_empty()).into_iter().collect())
}

impl PendingCommand {
    /// The time at which the condition must be checked even if no event occurs.
    fn check_at(&self) -> Option<Micros> {
        match self {
            PendingCommand::Wait { until } => Some(*until),
            PendingCommand::Active { deadline, .. } => *deadline,
            PendingCommand::Transaction { deadline, .. } => Some(*deadline),
            PendingCommand::Positions { until, .. } => Some(*until),
            _ => None,
        }
    }

    /// The command's output, if its condition is met.
    fn check(&mut self, cluster: &mut Cluster, later: &DeferredCommands) -> Option<Vec<String>> {
        let now = cluster.now;
        let done = |is_done: bool| is_done.then(Vec::new);
        match self {
            PendingCommand::Active { brokers, since, deadline } if cluster.zookeeper.is_some() => {
                are_registered(cluster, brokers, *since, *deadline)
            }
            PendingCommand::Active { brokers, deadline, .. } => {
                let image = cluster.metadata()?;
                let active = brokers.iter().all(|id| {
                    let epoch = cluster.brokers.get(id).map_or(-1, |b| b.epoch);
                    image.brokers.get(id).is_some_and(|b| b.is_active() && b.epoch == epoch)
                });
                done(active || deadline.is_some_and(|deadline| now >= deadline))
            }
            PendingCommand::Admin { id } => {
                let answer = Vec::from_iter(cluster.admin.take_result(*id)?.as_ref().map(Exception::to_string));
                if cluster.zookeeper.is_none() {
                    return Some(answer);
                }
                // The controller responds before its UpdateMetadata requests have arrived. No operator is fast enough to cut those off.
                *self = cluster.answer_later(answer);
                None
            }
            PendingCommand::Produce { node, send, count, records } => {
                if cluster.producer(*node).is_none() {
                    return Some(Vec::new());
                }
                if records.last().is_none_or(|(_, outcome)| outcome.is_none()) {
                    return None;
                }
                if records.len() as u32 == *count {
                    *self = cluster.answer_later(outcome_line(records)?);
                    return None;
                }
                records.extend(cluster.send(*node, send, records.len() as u32).map(|record| (record, None)));
                // The messages of this send are handed to the network with the next event.
                cluster.set_alarm(now);
                None
            }
            PendingCommand::Await { records, .. } => {
                *self = cluster.answer_later(outcome_line(records)?);
                None
            }
            PendingCommand::Sent { .. } => done(true),
            PendingCommand::Typed => None,
            PendingCommand::Until { check_at, .. } if now < *check_at => None,
            PendingCommand::Until { condition, .. } if holds(cluster, condition) => done(true),
            PendingCommand::Until { since, .. } if now - *since >= MAX_WAIT => Some(vec![Exception::TimedOut.to_string()]),
            PendingCommand::Until { since, check_at, .. } => {
                *check_at = now + MIN_CHECK_INTERVAL.max((now - *since) / 200);
                cluster.set_alarm(*check_at);
                None
            }
            PendingCommand::Commit { node } => {
                let client = &mut cluster.consumer_mut(*node)?.client;
                (!client.is_committing()).then(|| client.take_commit_error().as_ref().map(Exception::to_string).into_iter().collect())
            }
            PendingCommand::Positions { node, producer, consumer, epoch, until } => {
                if now >= *until {
                    *self = cluster.answer_later(vec!["TIMED_OUT".into()]);
                } else if cluster.consumer(*node).is_none_or(|c| c.client.position_deadline(now).is_none()) {
                    // The producer may have died meanwhile.
                    *self = cluster.send_offsets(producer, consumer, *epoch).ok().flatten()?;
                    if let Some(at) = self.check_at() {
                        cluster.set_alarm(at);
                    }
                }
                None
            }
            PendingCommand::Transaction { node, call, deadline } => {
                if !cluster.is_up(*node) {
                    return None;
                }
                let ended = cluster.producer_mut(*node)?.client.take_call_result(*call);
                let exception = ended.or((now >= *deadline).then_some(Some(Exception::TimedOut)))?;
                *self = cluster.answer_later(exception.as_ref().map(Exception::to_string).into_iter().collect());
                None
            }
            PendingCommand::Acknowledge { node } => {
                let client = &mut cluster.share_consumer_mut(*node)?.client;
                if !client.is_acknowledging() {
                    let refusals = client.take_acknowledgement_errors().into_iter().map(Exception::name).collect::<Vec<_>>().join(" ");
                    *self = cluster.answer_later(if refusals.is_empty() { Vec::new() } else { vec![refusals] });
                }
                None
            }
            PendingCommand::Stop { node } => done(!cluster.is_up(*node)),
            PendingCommand::Wait { until } => done(now >= *until),
            PendingCommand::Later { ids } => done(!ids.iter().any(|id| later.is_registered(*id))),
            PendingCommand::Answered { answer, at } => (now >= *at).then(|| std::mem::take(answer)),
        }
    }
}

fn holds(cluster: &Cluster, condition: &Condition) -> bool {
    let (Condition::InSync(topic) | Condition::CaughtUp { topic, .. }) = condition;
    let partitions = cluster.partitions(topic);
    let holds_for = |partition: &TopicPartition| {
        let state = cluster.metadata()?.partition(partition)?;
        let leader = cluster.brokers.get(&state.leader)?.leader_replica(partition, -1).ok()?;
        Some(match condition {
            Condition::InSync(_) => {
                state.adding_replicas.is_empty()
                    && state.removing_replicas.is_empty()
                    && state.replicas.iter().all(|id| state.isr.contains(id) && cluster.is_up(NodeId(*id)))
            }
            Condition::CaughtUp { group, .. } => {
                let described = cluster.brokers.get(&cluster.coordinator(group)?)?.groups.describe(group)?;
                let committed = described.committed.iter().find(|(other, _)| other == partition).map(|(_, committed)| committed.offset);
                committed.unwrap_or(leader.log.start_offset()) >= leader.high_watermark
            }
        })
    };
    !partitions.is_empty() && partitions.iter().all(|partition| holds_for(partition) == Some(true))
}

/// Returns the command's (empty) output once the brokers are registered in ZooKeeper or the deadline has passed. In a new cluster, every
/// broker must also know all the others.
fn are_registered(cluster: &Cluster, brokers: &[i32], since: Micros, deadline: Option<Micros>) -> Option<Vec<String>> {
    let there = cluster.metadata()?.brokers.len();
    let is_in = |id: &i32| {
        let Some(broker) = cluster.brokers.get(id) else { return true };
        let gave_up = !cluster.is_up(NodeId(*id));
        gave_up || (broker.epoch >= 0 && (deadline.is_some() || broker.image.brokers.len() == there))
    };
    let all = brokers.iter().all(is_in) && (deadline.is_some() || there == brokers.len());
    // By the time the last broker of a real cluster is up, the controller has already run one preferred leader check.
    let settled = deadline.is_some() || cluster.now >= since + FIRST_LEADER_BALANCE_DELAY;
    (all && settled || deadline.is_some_and(|deadline| cluster.now >= deadline)).then(Vec::new)
}

//! Turns the facts of a run into its history.

mod begin;
mod consumers;
mod coordinator_state;
mod leaders;
mod producers;
mod remarks;

use super::history::{Event, Flaw, History, LOST_EPOCH, LogChange, LogId, Op};
use crate::cluster::FIRST_CLIENT;
use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::Fact;
use crate::kafka::record::{Topic, TopicId, TopicPartition, is_internal};
use crate::ledger::OffsetAndEpoch;
use crate::sim::{Micros, NodeId};
use crate::world::World;
use std::collections::{BTreeMap, BTreeSet};

/// Follows a run without changing it. The default one begins before the run's first fact.
#[derive(Clone, Debug, Default)]
pub struct Recorder {
    pub(super) history: History,
    pub(super) remarks: remarks::Remarks,
    producers: producers::Producers,
    consumers: consumers::Consumers,
    leaders: leaders::Leaders,
    /// The latest log of each partition, and the state of each log.
    log_ids: BTreeMap<TopicPartition, LogId>,
    logs: Vec<LogState>,
    /// The real clients.
    pub(super) external: BTreeSet<NodeId>,
    /// The topics that the controllers have lost.
    lost_topics: BTreeSet<Topic>,
    flaw: Option<Flaw>,
    /// How many records the streams had left out when the recording began.
    omitted_before: u64,
    /// The time, number and node of the fact that is being recorded.
    current: (Micros, u64, i32),
    next_fact: u64,
}

#[derive(Clone, Debug, Default)]
struct LogState {
    topic_id: Option<TopicId>,
    /// The log of the deleted topic with the same name. A broker goes on with it until it learns of the deletion.
    former: Option<LogId>,
    deleted_at: Option<Micros>,
    /// The brokers that have led it, and the latest of them with its epoch.
    leaders: BTreeSet<NodeId>,
    leader: Option<(i32, NodeId)>,
    /// The offset below which all in-sync replicas have the records.
    replicated_to: i64,
}

impl Recorder {
    /// Records the facts that have just been drained from `world`.
    pub fn on_facts(&mut self, world: &World, facts: &[TraceEntry]) {
        let first = world.fact_count - facts.len() as u64;
        (first..).zip(facts).for_each(|(number, entry)| self.on_fact(number, entry));
    }

    /// Records the fact with this number.
    pub fn on_fact(&mut self, number: u64, entry: &TraceEntry) {
        if std::mem::replace(&mut self.next_fact, number + 1) < number {
            self.flaw.get_or_insert(Flaw::BeginningDiscarded);
        }
        self.current = (entry.at, number, entry.node.0);
        if entry.fact == Fact::Connected {
            self.external.insert(entry.node);
        }
        // While a run settles, its real clients are not there to get a response.
        if self.history.ended_at.is_some() && self.is_external() {
            return;
        }
        if self.remarks.on_fact(number, entry, self.is_external(), self.history.ended_at.is_some()) {
            self.add(Op::Trouble);
        }
        if entry.fact.is_internal() {
            return;
        }
        self.on_log_fact(&entry.fact);
        for (partition, reach) in self.leaders.on_fact(entry) {
            self.change_log(&partition, LogChange::Reach(reach));
        }
        self.on_producer_fact(&entry.fact);
        self.on_consumer_fact(&entry.fact);
        if entry.node.0 >= FIRST_CLIENT && matches!(entry.fact, Fact::Killed | Fact::Stopped | Fact::Disconnected) {
            self.add(Op::Exit);
        }
    }

    /// Notes that the recording is not the whole run, which none of its facts shows.
    pub(crate) fn add_flaw(&mut self, flaw: Flaw) {
        self.flaw = Some(flaw);
    }

    pub(super) fn flaw(&self, world: &World) -> Option<Flaw> {
        self.flaw.or((world.omitted_stream_records > self.omitted_before).then_some(Flaw::StreamShortened))
    }

    /// Whether any fault has struck.
    pub fn has_faults(&self) -> bool {
        !self.remarks.faults.is_empty()
    }

    /// Whether clients can't reach a leader of some partition.
    pub fn has_offline_partition(&self) -> bool {
        self.leaders.has_offline()
    }

    fn node(&self) -> NodeId {
        NodeId(self.current.2)
    }

    fn is_external(&self) -> bool {
        self.external.contains(&self.node())
    }

    fn add(&mut self, op: Op) {
        self.add_for(self.node(), op);
    }

    pub(super) fn add_for(&mut self, node: NodeId, op: Op) {
        let (at, fact, _) = self.current;
        self.history.events.push(Event { at, fact, node, is_external: self.external.contains(&node), op });
    }

    fn change_log(&mut self, partition: &TopicPartition, change: LogChange) {
        let log = self.log(partition);
        self.add(Op::Log { log, change });
    }

    /// The latest log with this name. A client can name a partition that does not exist, whose log then stays empty.
    fn log(&mut self, partition: &TopicPartition) -> LogId {
        self.log_ids.get(partition).copied().unwrap_or_else(|| self.new_log(partition))
    }

    fn new_log(&mut self, partition: &TopicPartition) -> LogId {
        let log = self.logs.len();
        self.logs.push(LogState { former: self.log_ids.insert(partition.clone(), log), ..LogState::default() });
        self.history.logs.push(partition.clone());
        log
    }

    /// The log of a topic with this id. An id is an offset in the metadata log, so a later topic has a higher one.
    fn log_with_id(&mut self, partition: &TopicPartition, id: Option<TopicId>) -> LogId {
        let log = self.log(partition);
        let LogState { topic_id, former, .. } = &self.logs[log];
        former.filter(|_| id.is_some() && id < *topic_id).unwrap_or(log)
    }

    /// The log that the broker of the current fact acts on.
    fn led_log(&mut self, partition: &TopicPartition) -> LogId {
        let log = self.log(partition);
        self.logs[log].former.filter(|_| !self.logs[log].leaders.contains(&self.node())).unwrap_or(log)
    }

    fn create_logs(&mut self, topic: &Topic, indexes: std::ops::Range<i32>, topic_id: Option<TopicId>) {
        let is_lost = indexes.start == 0 && self.lost_topics.remove(topic);
        for index in indexes.clone().filter(|_| !is_internal(topic)) {
            let partition = TopicPartition::new(topic, index);
            let known = self.log_ids.get(&partition).copied().filter(|log| self.logs[*log].deleted_at.is_none());
            let log = known.unwrap_or_else(|| self.new_log(&partition));
            self.logs[log].topic_id = topic_id;
            if is_lost {
                self.logs[log].leader = None;
            }
            let change = if is_lost { LogChange::Replace } else { LogChange::Create { is_new_topic: indexes.start == 0 } };
            self.add(Op::Log { log, change });
        }
    }

    fn on_log_fact(&mut self, fact: &Fact) {
        let node = self.node();
        match fact {
            Fact::TopicCreated { topic, id, partitions, .. } => self.create_logs(topic, 0..*partitions, Some(*id)),
            Fact::PartitionsAdded { topic, from, to } => {
                let first = self.log(&TopicPartition::new(topic, 0));
                self.create_logs(topic, *from..*to, self.logs[first].topic_id);
            }
            Fact::AdminRequestOutdated { resource } => {
                // The resource is a topic, or else the brokers.
                let is_topic = self.log_ids.keys().any(|partition| partition.topic == *resource);
                let logs = self.log_ids.iter().filter(|(partition, _)| !is_topic || partition.topic == *resource).map(|(_, log)| *log);
                // A new controller reports a deletion again that its predecessor has not finished.
                let logs = logs.filter(|log| self.logs[*log].deleted_at.is_none_or(|at| at == self.current.0));
                Vec::from_iter(logs).into_iter().for_each(|log| self.add(Op::Log { log, change: LogChange::Outdated }));
            }
            Fact::MetadataLost { topics } => {
                self.lost_topics.extend(topics.iter().cloned());
                let logs = self.log_ids.iter().filter(|(partition, _)| topics.contains(&partition.topic)).map(|(_, log)| *log);
                for log in Vec::from_iter(logs) {
                    self.logs[log].leader = Some((LOST_EPOCH, node));
                    self.add(Op::Log { log, change: LogChange::Lead { epoch: LOST_EPOCH, ranges: [].into() } });
                }
            }
            Fact::TopicDeleted { topic } => {
                self.lost_topics.remove(topic);
                let logs = self.log_ids.range(TopicPartition::new(topic, 0)..=TopicPartition::new(topic, i32::MAX));
                for (partition, log) in Vec::from_iter(logs.map(|(partition, log)| (partition.clone(), *log))) {
                    let unsafe_from = if self.leaders.is_offline(&partition) { self.logs[log].replicated_to } else { i64::MAX };
                    if self.logs[log].deleted_at.is_none() {
                        self.logs[log].deleted_at = Some(self.current.0);
                        self.add(Op::Log { log, change: LogChange::Delete { unsafe_from } });
                    }
                }
            }
            Fact::BecameLeader { partition, topic_id, leader_epoch, history, .. } => {
                let mut log = self.log_with_id(partition, Some(*topic_id));
                // A controller that fails at the wrong moment does not report the creation.
                if self.logs[log].deleted_at.is_some() && self.logs[log].topic_id < Some(*topic_id) {
                    log = self.new_log(partition);
                }
                let state = &mut self.logs[log];
                state.leaders.insert(node);
                // A broker that was paused can become the leader for an epoch that has ended.
                if state.deleted_at.is_none() && state.leader.is_none_or(|(epoch, _)| epoch <= *leader_epoch) {
                    (state.leader, state.topic_id) = (Some((*leader_epoch, node)), Some(*topic_id));
                    self.add(Op::Log { log, change: LogChange::Lead { epoch: *leader_epoch, ranges: history.clone() } });
                }
            }
            Fact::MarkerAppended { partition, offset, leader_epoch, commit, producer_id } => {
                let (log, position) = (self.led_log(partition), OffsetAndEpoch { epoch: *leader_epoch, offset: *offset });
                self.add(Op::Log { log, change: LogChange::Mark { position, producer_id: *producer_id, is_commit: *commit } });
            }
            Fact::DataLost { partition, to, .. } => {
                let log = self.log(partition);
                self.logs[log].replicated_to = self.logs[log].replicated_to.min(*to);
            }
            Fact::HighWatermarkAdvanced { partition, .. }
            | Fact::RecordsRemoved { partition, .. }
            | Fact::LogCompacted { partition, .. } => {
                // A deposed leader changes only its own log.
                let log = self.log(partition);
                match fact {
                    _ if self.logs[log].deleted_at.is_some() || self.logs[log].leader.is_none_or(|(_, leader)| leader != node) => {}
                    Fact::HighWatermarkAdvanced { to, .. } => self.logs[log].replicated_to = *to,
                    Fact::RecordsRemoved { to, .. } => self.add(Op::Log { log, change: LogChange::Remove { to: *to } }),
                    Fact::LogCompacted { removed, .. } => self.add(Op::Log { log, change: LogChange::Compact(removed.clone()) }),
                    _ => {}
                }
            }
            _ => {}
        }
    }
}

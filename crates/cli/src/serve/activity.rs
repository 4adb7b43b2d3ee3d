//! Notes what the clients of a test do: which requests they send about what, and what happens once a fault has struck.

use kafka_playground::cluster::trace::TraceEntry;
use kafka_playground::kafka::fact::Fact;
use kafka_playground::kafka::protocol::Request;
use kafka_playground::kafka::protocol::group::GroupRequest;
use kafka_playground::kafka::record::{TopicPartition, is_internal};
use kafka_playground::sim::{Micros, NodeId, Origin};
use kafka_playground::world::World;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;

/// At most this many facts are kept after a fault.
const MAX_FACTS: usize = 200_000;

/// What a request or a fact is about.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Subject {
    Topic(Rc<str>),
    Partition(TopicPartition),
    Group(Rc<str>),
    Transaction(Rc<str>),
}

/// Something that an `on` line can wait for: the client, the name of the request or fact, and its subject.
pub(crate) type Occurrence = (Rc<str>, &'static str, Subject);

/// The state of the cluster when the test command exited.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Exit {
    pub(crate) at: Micros,
    /// Whether a partition was offline, a link was cut, or a node was paused.
    pub(crate) was_down: bool,
    /// Whether an `after` line was still waiting, such as the end of a fault.
    pub(crate) had_deferred_commands: bool,
}

#[derive(Default)]
pub(crate) struct Activity {
    pub(crate) counts: BTreeMap<Occurrence, u64>,
    /// The client that has most recently sent a request for each group.
    members: BTreeMap<Rc<str>, Rc<str>>,
    /// The latest offset that each group has committed, and one past the highest offset that has been read.
    pub(crate) committed: BTreeMap<(Rc<str>, TopicPartition), i64>,
    pub(crate) read_to: BTreeMap<TopicPartition, i64>,
    /// One past the highest offset that has been acknowledged with acks=all.
    acknowledged_to: BTreeMap<TopicPartition, i64>,
    /// The time of each partition's latest read, if a new leader's high watermark had not reached `acknowledged_to` yet (KIP-207).
    pub(crate) read_too_early: BTreeMap<TopicPartition, Micros>,
    /// `read_to` when the first fault struck.
    pub(crate) read_before_fault: BTreeMap<TopicPartition, i64>,
    /// The clients that write with acks=0 or acks=1, each with that value.
    pub(crate) weak_acks: BTreeMap<Rc<str>, i16>,
    /// The ids of the commands that inject faults.
    pub(crate) fault_ids: Range<u64>,
    /// The clients that the scenario had when the test began.
    pub(crate) earlier_clients: BTreeSet<NodeId>,
    /// The time at which the test began.
    pub(crate) began_at: Micros,
    /// How long after that time each client connected for the first time.
    pub(crate) startup_times: BTreeMap<NodeId, Micros>,
    /// The time at which each open transaction began, until the test exits.
    pub(crate) open_transactions: BTreeMap<Rc<str>, Micros>,
    /// The time at which each unfinished rebalance began, until the test exits.
    pub(crate) open_rebalances: BTreeMap<Rc<str>, Micros>,
    /// The latest read or commit before the first fault.
    pub(crate) before_fault: Option<TraceEntry>,
    /// The facts from the first fault until the exit of the test, without those of replication.
    pub(crate) since_fault: Vec<TraceEntry>,
    pub(crate) exit: Option<Exit>,
}

impl Activity {
    pub(super) fn on_request(&mut self, client: Rc<str>, request: &Request) {
        if let Request::Produce { acks: acks @ 0.., .. } = request {
            self.weak_acks.insert(client.clone(), *acks);
        }
        let subjects = match request {
            Request::Produce { batches, .. } => partition_subjects(batches.iter().map(|(partition, _)| partition)),
            Request::Fetch(fetch) => partition_subjects(fetch.partitions.iter().map(|asked| &asked.partition)),
            Request::ListOffsets { partitions, .. } => partition_subjects(partitions.iter().map(|(partition, ..)| partition)),
            Request::Group(GroupRequest::FindCoordinator { .. }) => return,
            Request::Group(request) => request.group().cloned().map(Subject::Group).into_iter().collect(),
            Request::Share(request) => {
                &BTreeSet::from([Subject::Group(request.group().clone())]) | &partition_subjects(request.added_partitions())
            }
            Request::Transaction(request) => [Subject::Transaction(request.id().clone())].into(),
            _ => return,
        };
        if let Some(Subject::Group(group)) = subjects.first() {
            self.members.insert(group.clone(), client.clone());
        }
        request.apis().for_each(|api| self.count(&client, api.name(), subjects.clone()));
    }

    fn count(&mut self, client: &Rc<str>, name: &'static str, subjects: BTreeSet<Subject>) {
        subjects.into_iter().for_each(|subject| *self.counts.entry((client.clone(), name, subject)).or_default() += 1);
    }

    pub(super) fn on_fact(&mut self, world: &World, entry: &TraceEntry) {
        let name: &'static str = (&entry.fact).into();
        match &entry.fact {
            Fact::RecordsRead { partition, last_offset, .. } if world.outside_client(entry.node).is_some() => {
                self.count(&world.name(entry.node), name, partition_subjects([partition].into_iter()));
                let read_to = self.read_to.entry(partition.clone()).or_default();
                *read_to = (last_offset + 1).max(*read_to);
                self.on_read(world, partition);
            }
            Fact::Connected => _ = self.startup_times.entry(entry.node).or_insert(entry.at - self.began_at),
            Fact::TransactionExtended { id, began: true, .. } if self.exit.is_none() => {
                _ = self.open_transactions.insert(id.clone(), entry.at)
            }
            Fact::TransactionDecided { id, .. } if self.exit.is_none() => _ = self.open_transactions.remove(id),
            Fact::RebalanceStarted { group, .. } if self.exit.is_none() => {
                _ = self.open_rebalances.entry(group.clone()).or_insert(entry.at)
            }
            Fact::GroupStable { group, .. } | Fact::GroupEmpty { group } if self.exit.is_none() => _ = self.open_rebalances.remove(group),
            Fact::PositionReset { partition, .. } => self.on_read(world, partition),
            Fact::BatchAcknowledged { partition, last_offset, acks: -1, .. } => {
                self.acknowledged_to.insert(partition.clone(), last_offset + 1);
            }
            Fact::OffsetsCommitted { group, offsets, .. } => {
                self.committed.extend(offsets.iter().map(|(partition, offset)| ((group.clone(), partition.clone()), *offset)));
                if let Some(client) = self.members.get(group).cloned() {
                    self.count(&client, name, [Subject::Group(group.clone())].into());
                }
            }
            _ => {}
        }
        // The command that starts a rival producer has no fact of its own.
        let is_rival = matches!(entry.fact, Fact::ProducerIdAssigned { .. })
            && world.outside_client(entry.node).is_none()
            && !self.earlier_clients.contains(&entry.node);
        let is_fault = is_rival || matches!(entry.origin, Origin::Command(id) if self.fault_ids.contains(&id));
        let is_replication = matches!(
            entry.fact,
            Fact::Replicated { .. }
                | Fact::HighWatermarkAdvanced { .. }
                | Fact::HighWatermarkLearned { .. }
                | Fact::InternalRecordsCommitted { .. }
        );
        if self.since_fault.is_empty() && !is_fault {
            if matches!(entry.fact, Fact::RecordsRead { .. } | Fact::OffsetsCommitted { .. }) {
                self.before_fault = Some(entry.clone());
            }
        } else if self.exit.is_none() && !is_replication && !entry.fact.is_internal() && self.since_fault.len() < MAX_FACTS {
            if self.since_fault.is_empty() {
                self.read_before_fault = self.read_to.clone();
            }
            self.since_fault.push(entry.clone());
        }
    }

    fn on_read(&mut self, world: &World, partition: &TopicPartition) {
        let leader = world.leader(partition).and_then(|leader| world.brokers.get(&leader)?.replicas.get(partition));
        let acknowledged_to = self.acknowledged_to.get(partition).copied().unwrap_or(0);
        if leader.is_some_and(|leader| leader.high_watermark < acknowledged_to && acknowledged_to <= leader.log.end_offset()) {
            self.read_too_early.insert(partition.clone(), world.now);
        } else {
            self.read_too_early.remove(partition);
        }
    }

    pub(super) fn on_exit(&mut self, world: &World, has_offline: bool) {
        let mut nodes = world.brokers.keys().map(|id| NodeId(*id)).chain(world.clients.keys().copied());
        let was_down = has_offline || world.network.changed_links().any(|(_, link)| link.cut) || nodes.any(|node| world.is_paused(node));
        self.exit = Some(Exit { at: world.now, was_down, had_deferred_commands: world.deferred_times().next().is_some() });
    }
}

/// These partitions and their topics.
fn partition_subjects<'a>(partitions: impl Iterator<Item = &'a TopicPartition>) -> BTreeSet<Subject> {
    let own = partitions.filter(|partition| !is_internal(&partition.topic));
    own.flat_map(|partition| [Subject::Topic(partition.topic.clone()), Subject::Partition(partition.clone())]).collect()
}

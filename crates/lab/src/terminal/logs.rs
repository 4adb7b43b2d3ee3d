//! The logs of the containers: the lines that real brokers, controllers and clients write when something notable happens.

use super::process::{Activity, INTERRUPTED, Io, Program};
use super::{History, Subject, files, names};
use crate::cluster::Cluster;
use crate::cluster::trace::TraceEntry;
use crate::kafka::clients::consumer::listener::ErrorHandler;
use crate::kafka::errors::{ErrorCode, error_message};
use crate::kafka::fact::{Fact, FactSubject, Recovery, RemovalReason, StorageFailure};
use crate::kafka::group::partition_for;
use crate::kafka::metadata::registration::PartitionRegistration;
use crate::kafka::record::{OFFSETS_TOPIC, TopicId, TopicPartition};
use crate::language::print::joined;
use crate::sim::{MILLISECOND, Micros, NodeId};
use chrono::DateTime;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// How many entries are kept for all containers together.
const MAX_ENTRIES: usize = 20_000;

const GROUPS: &str = "org.apache.kafka.coordinator.group.GroupMetadataManager";
const REPLICATION: &str = "org.apache.kafka.controller.ReplicationControlManager";
const UNIFIED_LOG: &str = "org.apache.kafka.storage.internals.log.UnifiedLog";
const LIFECYCLE: &str = "org.apache.kafka.server.BrokerLifecycleManager";
const CONSUMER: &str = "org.apache.kafka.clients.consumer.internals";

/// A line in the layout of Kafka's `log4j2.yaml`.
pub(super) fn log_line(at: Micros, level: &str, message: &str, logger: &str) -> String {
    let time = DateTime::from_timestamp_micros(at).unwrap_or_default().format("%F %T,%3f");
    format!("[{time}] {level} {message} ({logger})")
}

/// A fact, with what its line says about the state at that instant.
#[derive(Debug)]
struct Entry {
    at: Micros,
    node: NodeId,
    fact: Fact,
    partition: Option<(TopicId, Rc<PartitionRegistration>)>,
    /// The high watermark and the end of the node's replica.
    offsets: (i64, i64),
    /// The id, the end offset and the time of the last catch-up of each follower that is leaving the ISR.
    laggards: Vec<(i32, i64, Micros)>,
    /// An epoch, a generation or a minimum, depending on the fact.
    number: i64,
    /// Whether the fact's group uses the classic protocol.
    is_classic: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Logs {
    entries: History<Rc<Entry>>,
    /// The last start or end of each server.
    lifecycle: Rc<BTreeMap<NodeId, (Micros, Fact)>>,
}

impl Logs {
    pub(super) fn last_lifecycle_event(&self, node: NodeId) -> Option<&(Micros, Fact)> {
        self.lifecycle.get(&node)
    }

    pub(super) fn on_fact(&mut self, cluster: &Cluster, TraceEntry { at, node, fact, .. }: &TraceEntry) {
        use Fact as F;
        match fact {
            F::ConsumerStarted { .. } => _ = Rc::make_mut(&mut self.lifecycle).insert(*node, (*at, F::Started)),
            F::Started | F::Stopped | F::Killed | F::PowerLost | F::DiskLost => {
                Rc::make_mut(&mut self.lifecycle).insert(*node, (*at, fact.clone()));
                // The only voter reports no election.
                if let Some(controller) = cluster.controllers.get(&node.0).filter(|_| *fact == F::Started && cluster.controllers.len() == 1)
                {
                    let activated = F::ControllerActivated { epoch: controller.quorum.epoch };
                    self.entries.push(Entry::new(cluster, *at, *node, &activated).into(), MAX_ENTRIES);
                }
            }
            F::BrokerRunning { .. } | F::BrokerRegistered { .. } | F::BrokerFenced { .. } | F::BrokerUnfenced { .. } => {}
            F::ShutdownStarted { .. } | F::ControllerActivated { .. } | F::TopicCreated { .. } => {}
            F::BecameLeader { .. } | F::BecameFollower { .. } | F::IsrProposed { .. } | F::LeaderElected { unclean: true, .. } => {}
            F::Truncated { .. } | F::RecordsRemoved { .. } | F::ProduceRefused { .. } | F::DirectoryFailed { .. } => {}
            F::MemberJoined { .. } | F::MemberLeft { .. } | F::RebalanceStarted { .. } | F::GroupStable { .. } | F::GroupEmpty { .. } => {}
            F::PartitionsAssigned { .. } | F::PartitionsRevoked { .. } | F::PositionReset { .. } | F::PollOverdue { .. } => {}
            F::BatchRetried { .. } | F::ConnectionLost { .. } | F::IsrChanged { .. } => {}
            F::DirectoryOffline { .. } | F::ListenerFailed { .. } => {}
            _ => return,
        }
        if !fact.is_internal() {
            self.entries.push(Entry::new(cluster, *at, *node, fact).into(), MAX_ENTRIES);
        }
    }
}

impl Entry {
    fn new(cluster: &Cluster, at: Micros, node: NodeId, fact: &Fact) -> Entry {
        let broker = cluster.brokers.get(&node.0);
        let image = broker.map(|broker| &broker.image).or_else(|| cluster.metadata());
        let replica = fact.partition().and_then(|partition| broker?.replicas.get(partition));
        let partition = fact.partition().and_then(|of| Some((image?.topics.get(&of.topic)?.id, image?.partition(of)?.clone())));
        let group = if let Some(FactSubject::Group(group)) = fact.subject() { broker.and_then(|of| of.groups.group(group)) } else { None };
        let mut laggards = Vec::new();
        let number = match fact {
            Fact::IsrProposed { from, to, .. } => {
                let followers = replica.and_then(|replica| replica.leader_state()).into_iter().flat_map(|leader| &leader.followers);
                let leaving = followers.filter(|(id, _)| from.contains(id) && !to.contains(id));
                laggards.extend(leaving.map(|(id, follower)| (*id, follower.log_end_offset, follower.last_caught_up_at)));
                None
            }
            Fact::BrokerFenced { broker, .. } | Fact::BrokerUnfenced { broker } => {
                image.and_then(|image| Some(image.brokers.get(broker)?.epoch))
            }
            Fact::ControllerActivated { .. } => image.map(|image| image.end_offset),
            Fact::ProduceRefused { partition, .. } | Fact::IsrChanged { partition, .. } => {
                Some(cluster.min_insync_replicas(&partition.topic).into())
            }
            _ => group.map(|group| group.generation().into()),
        };
        let offsets = replica.map_or((0, 0), |replica| (replica.high_watermark, replica.log.end_offset()));
        let is_classic = group.is_some_and(|group| group.as_classic_group().is_some());
        Entry { at, node, fact: fact.clone(), partition, offsets, laggards, number: number.unwrap_or(0), is_classic }
    }
}

/// `docker logs`.
#[derive(Clone, Debug)]
pub(super) struct LogReader {
    nodes: Vec<NodeId>,
    /// How many of the existing lines are printed.
    last_lines: Option<usize>,
    follows: bool,
    next_entry: usize,
    /// The leader and the leader epoch that each broker last had for a partition.
    leaders: BTreeMap<(NodeId, TopicPartition), (i32, i32)>,
    /// Why each group's next rebalance begins.
    reasons: BTreeMap<Rc<str>, String>,
    /// The partitions whose leader has proposed another ISR.
    proposed: BTreeSet<TopicPartition>,
}

/// The lines for one entry, each with the node that writes it.
struct Lines<'a> {
    entry: &'a Entry,
    lines: Vec<(NodeId, String)>,
}

impl Lines<'_> {
    fn at(&mut self, node: NodeId, level: &str, message: &str, logger: &str) {
        self.lines.push((node, log_line(self.entry.at, level, message, logger)));
    }

    fn info(&mut self, message: &str, logger: &str) {
        self.at(self.entry.node, "INFO", message, logger);
    }
}

impl LogReader {
    pub(super) fn new(nodes: Vec<NodeId>, last_lines: Option<usize>, follows: bool) -> LogReader {
        LogReader {
            nodes,
            last_lines,
            follows,
            next_entry: 0,
            leaders: BTreeMap::new(),
            reasons: BTreeMap::new(),
            proposed: BTreeSet::new(),
        }
    }

    fn server_lines(&mut self, cluster: &Cluster, out: &mut Lines) {
        let entry = out.entry;
        let (id, number, is_broker) = (entry.node.0, entry.number, cluster.brokers.contains_key(&entry.node.0));
        let controller = format!("[QuorumController id={}]", cluster.process_of(entry.node).0);
        let heartbeats = "org.apache.kafka.controller.BrokerHeartbeatManager";
        match &entry.fact {
            Fact::Started if is_broker => {
                self.leaders.retain(|(node, _), _| *node != entry.node);
                out.info(&format!("[BrokerServer id={id}] Transition from SHUTDOWN to STARTING"), "kafka.server.BrokerServer");
            }
            Fact::Stopped if is_broker => out.info(&format!("[BrokerServer id={id}] shut down completed"), "kafka.server.BrokerServer"),
            Fact::BrokerRunning { .. } if cluster.zookeeper.is_some() => {
                out.info(&format!("[KafkaServer id={id}] started"), "kafka.server.KafkaServer")
            }
            Fact::BrokerRunning { .. } => {
                out.info(
                    &format!("[BrokerLifecycleManager id={id}] The broker has been unfenced. Transitioning from RECOVERY to RUNNING."),
                    LIFECYCLE,
                );
                out.info(&format!("[KafkaRaftServer nodeId={id}] Kafka Server started"), "kafka.server.KafkaRaftServer");
            }
            Fact::DirectoryFailed { directory, .. } => {
                out.at(
                    entry.node,
                    "WARN",
                    &format!("[ReplicaManager broker={id}] Stopping serving replicas in dir {directory}"),
                    "kafka.server.ReplicaManager",
                );
            }
            Fact::DirectoryOffline { directory, cause } => {
                let Some(broker) = cluster.brokers.get(&id) else { return };
                let path = files::log_dir(broker, directory);
                let (doing, exception) = match cause {
                    StorageFailure::MissingFile => ("deleting segments", "java.nio.file.NoSuchFileException"),
                    StorageFailure::Full | StorageFailure::WasFull => ("appending records", "java.io.IOException: No space left on device"),
                };
                let channel = "org.apache.kafka.storage.internals.log.LogDirFailureChannel";
                out.at(entry.node, "ERROR", &format!("Error while {doing} in dir {path}"), channel);
                out.lines.push((entry.node, exception.to_owned()));
                let stopping = format!("[ReplicaManager broker={id}] Stopping serving replicas in dir {path}");
                out.at(entry.node, "WARN", &stopping, "kafka.server.ReplicaManager");
                if broker.disk.directories.len() == 1 {
                    out.at(
                        entry.node,
                        "ERROR",
                        &format!("Shutdown broker because all log dirs in {path} have failed"),
                        "kafka.log.LogManager",
                    );
                }
            }
            // The controller of a ZooKeeper cluster has other lines.
            _ if is_broker => {}
            Fact::BrokerRegistered { broker, epoch } => {
                let message =
                    format!("[BrokerLifecycleManager id={broker}] Successfully registered broker {broker} with broker epoch {epoch}");
                out.at(NodeId(*broker), "INFO", &message, LIFECYCLE);
            }
            Fact::BrokerUnfenced { broker } => {
                let why = format!("it has caught up with the offset of its register broker record {number}");
                out.info(&format!("{controller} The request from broker {broker} to unfence has been granted because {why}."), heartbeats);
            }
            Fact::BrokerFenced { broker, silent: Some(_) } => {
                out.info(
                    &format!("{controller} Fencing broker {broker} at epoch {number} because its session has timed out."),
                    REPLICATION,
                );
            }
            Fact::ShutdownStarted { broker } => {
                out.at(NodeId(*broker), "INFO", &format!("[BrokerLifecycleManager id={broker}] Beginning controlled shutdown."), LIFECYCLE);
                out.info(
                    &format!("{controller} Unfenced broker {broker} has requested and been granted a controlled shutdown."),
                    heartbeats,
                );
            }
            Fact::ControllerActivated { epoch } => {
                let message = format!("{controller} Becoming the active controller at epoch {epoch}, next write offset {number}.");
                out.info(&message, "org.apache.kafka.controller.QuorumController");
            }
            Fact::TopicCreated { topic, id, .. } => {
                out.info(
                    &format!("{controller} Replayed TopicRecord for topic {topic} with topic ID {}.", names::uuid(cluster.topic_uuid(*id))),
                    REPLICATION,
                );
            }
            Fact::LeaderElected { partition, from, to, leader_epoch, .. } => {
                let topic_id = names::uuid(cluster.topic_uuid(entry.partition.as_ref().map(|(id, _)| *id).unwrap_or_default()));
                let changes = format!("leader: {from} -> {to}, leaderEpoch: {} -> {leader_epoch}", leader_epoch - 1);
                out.info(
                    &format!("{controller} UNCLEAN partition change for {partition} with topic ID {topic_id}: {changes}"),
                    REPLICATION,
                );
            }
            _ => {}
        }
    }

    fn replica_lines(&mut self, cluster: &Cluster, out: &mut Lines) {
        let entry = out.entry;
        let (Some(partition), Some((topic_id, known))) = (entry.fact.partition(), &entry.partition) else { return };
        let (id, (high_watermark, end), epoch) = (entry.node.0, entry.offsets, known.partition_epoch);
        let topic_id = names::uuid(cluster.topic_uuid(*topic_id));
        let mut previous =
            |leader: i32, leader_epoch: i32| match self.leaders.insert((entry.node, partition.clone()), (leader, leader_epoch)) {
                Some((leader, epoch)) => format!("Previous leader Some({leader}) and previous leader epoch was {epoch}."),
                None => "Previous leader None and previous leader epoch was -1.".to_owned(),
            };
        let log = || {
            let directory = cluster.brokers.get(&id).and_then(|broker| files::log_dir_of(broker, partition));
            format!("[UnifiedLog partition={partition}, dir={}]", directory.as_deref().unwrap_or(files::DEFAULT_LOG_DIR))
        };
        match &entry.fact {
            Fact::BecameLeader { leader_epoch, .. } => {
                let [isr, adding, removing] = [&known.isr, &known.adding_replicas, &known.removing_replicas].map(|ids| joined(ids, ","));
                let message = format!(
                    "[Broker id={id}] Leader {partition} with topic id Some({topic_id}) starts at leader epoch {leader_epoch} from offset {end} \
                     with partition epoch {epoch}, high watermark {high_watermark}, ISR [{isr}], adding replicas [{adding}] and removing \
                     replicas [{removing}] . {}",
                    previous(id, *leader_epoch)
                );
                out.info(&message, "state.change.logger");
            }
            Fact::BecameFollower { leader, leader_epoch, .. } => {
                let message = format!(
                    "[Broker id={id}] Follower {partition} starts at leader epoch {leader_epoch} from offset {end} with partition epoch {epoch} \
                     and high watermark {high_watermark}. Current leader is {leader}. {}",
                    previous(*leader, *leader_epoch)
                );
                out.info(&message, "state.change.logger");
            }
            Fact::IsrProposed { from, to, .. } if to.len() < from.len() => {
                let laggard = |(id, end, at): &(i32, i64, Micros)| {
                    format!("(brokerId: {id}, endOffset: {end}, lastCaughtUpTimeMs: {})", at / MILLISECOND)
                };
                let message = format!(
                    "[Partition {partition} broker={id}] Shrinking ISR from {} to {}. Leader: (highWatermark: {high_watermark}, endOffset: {end}). \
                     Out of sync replicas: {}.",
                    joined(from, ","),
                    joined(to, ","),
                    Vec::from_iter(entry.laggards.iter().map(laggard)).join(" ")
                );
                out.info(&message, "kafka.cluster.Partition");
                self.proposed.insert(partition.clone());
            }
            Fact::IsrProposed { .. } => _ = self.proposed.insert(partition.clone()),
            // A leader logs only the changes that it has proposed itself.
            Fact::IsrChanged { to, .. } if self.proposed.remove(partition) => {
                let warning = if (to.len() as i64) < entry.number { "(under-min-isr)" } else { "" };
                let message = format!(
                    "[Partition {partition} broker={}] ISR updated to {} {warning} and version updated to {epoch}",
                    known.leader,
                    joined(to, ",")
                );
                out.at(NodeId(known.leader), "INFO", &message, "kafka.cluster.Partition");
            }
            Fact::Truncated { to, .. } => out.info(&format!("{} Truncating to offset {to}", log()), UNIFIED_LOG),
            Fact::RecordsRemoved { to, by, .. } => {
                let why = if *by == RemovalReason::Retention { "segment deletion" } else { "client delete records request" };
                out.info(&format!("{} Incremented log start offset to {to} due to {why}", log()), UNIFIED_LOG);
            }
            Fact::ProduceRefused { error, .. } if !error.is_invalid_metadata() && *error != ErrorCode::MessageTooLarge => {
                let message = format!("[ReplicaManager broker={id}] Error processing append operation on partition {topic_id}:{partition}");
                out.at(entry.node, "ERROR", &message, "kafka.server.ReplicaManager");
                let why = match error {
                    ErrorCode::NotEnoughReplicas => format!(
                        "The size of the current ISR : {} is insufficient to satisfy the min.isr requirement of {} for partition {partition}, \
                         live replica(s) broker.id are : Set({})",
                        known.isr.len(),
                        entry.number,
                        joined(&known.isr, ", ")
                    ),
                    _ => error_message(error.code()).unwrap_or_default().to_owned(),
                };
                out.lines.push((entry.node, format!("{}: {why}", error.exception_class())));
            }
            _ => {}
        }
    }

    fn group_lines(&mut self, cluster: &Cluster, out: &mut Lines) {
        let entry = out.entry;
        let Some(FactSubject::Group(group)) = entry.fact.subject().filter(|_| cluster.brokers.contains_key(&entry.node.0)) else { return };
        let count = cluster.metadata().and_then(|image| image.topics.get(OFFSETS_TOPIC)).map_or(1, |topic| topic.partitions.len().max(1));
        let prefix =
            format!("[GroupCoordinator id={} topic={OFFSETS_TOPIC} partition={}]", entry.node.0, partition_for(group, count as u32));
        let mut because = |reason: String| _ = self.reasons.insert(group.clone(), reason);
        let message = match (&entry.fact, entry.is_classic) {
            (Fact::MemberJoined { member, .. }, true) => {
                because(format!(
                    "Adding new member {member} with group instance id null; client reason: need to re-join with the given member-id: {member}"
                ));
                return;
            }
            (Fact::MemberLeft { member, expired: false, .. }, true) => {
                because(format!("explicit `LeaveGroup` request for ({member}) members."));
                format!(
                    "[Group {group}] Member {member} has left group through explicit `LeaveGroup` request; client reason: the consumer is being closed"
                )
            }
            (Fact::MemberLeft { member, .. }, true) => {
                because(format!("removing member {member} on heartbeat expiration."));
                format!("Member {member} in group {group} has failed, removing it from the group.")
            }
            (Fact::RebalanceStarted { generation, .. }, true) => {
                let reason = self.reasons.remove(group).unwrap_or_else(|| "Updating metadata for a member".to_owned());
                format!(
                    "Preparing to rebalance group {group} in state PreparingRebalance with old generation {generation} (reason: {reason})."
                )
            }
            (Fact::GroupStable { generation, members, .. }, true) => {
                format!("Stabilized group {group} generation {generation} with {members} members.")
            }
            (Fact::GroupEmpty { .. }, true) => format!("Group {group} with generation {} is now empty.", entry.number),
            (Fact::MemberJoined { member, .. }, false) => {
                format!("[GroupId {group}] Member {member} joins the consumer group using the consumer protocol.")
            }
            (Fact::MemberLeft { member, expired: true, .. }, false) => {
                format!("[GroupId {group}] Member {member} fenced from the group because the member session expired.")
            }
            (Fact::MemberLeft { member, .. }, false) => format!("[GroupId {group}] Member {member} left the consumer group."),
            _ => return,
        };
        out.info(&format!("{prefix} {message}"), GROUPS);
    }

    fn client_lines(cluster: &Cluster, out: &mut Lines) {
        let entry = out.entry;
        let name = cluster.name(entry.node);
        let prefix = match cluster.clients.get(&entry.node).and_then(|client| client.group()) {
            _ if cluster.producer(entry.node).is_some() => format!("[Producer clientId={name}]"),
            group => format!("[Consumer clientId={name}, groupId={}]", group.map_or("null", |group| group)),
        };
        let listener = format!("{CONSUMER}.ConsumerRebalanceListenerInvoker");
        let (level, message, logger) = match &entry.fact {
            Fact::PartitionsAssigned { partitions, .. } => {
                ("INFO", format!("Adding newly assigned partitions: [{}]", joined(partitions, ", ")), listener)
            }
            Fact::PartitionsRevoked { partitions, .. } => {
                ("INFO", format!("Revoke previously assigned partitions [{}]", joined(partitions, ", ")), listener)
            }
            Fact::PositionReset { partition, offset } => (
                "INFO",
                format!("Resetting offset for partition {partition} to position FetchPosition{{offset={offset}}}."),
                format!("{CONSUMER}.SubscriptionState"),
            ),
            Fact::PollOverdue { .. } => {
                let why = "the time between subsequent calls to poll() was longer than the configured max.poll.interval.ms";
                ("WARN", format!("consumer poll timeout has expired. This means {why}."), format!("{CONSUMER}.ConsumerCoordinator"))
            }
            Fact::ListenerFailed { partition, offset, attempt, recovery } => {
                let record = format!("{partition}@{offset}");
                let is_logging = |node| {
                    cluster.consumer(node).and_then(|it| it.client.listener()).is_some_and(|it| it.config.handler == ErrorHandler::Skip)
                };
                out.at(entry.node, "ERROR", &format!("Could not process {record}, attempt {attempt}"), "Listener");
                let (level, message, logger) = match recovery {
                    Recovery::Retry => ("INFO", "Record in retry and not yet recovered".to_owned(), "KafkaMessageListenerContainer"),
                    Recovery::Skip if is_logging(entry.node) => {
                        ("ERROR", format!("Error occurred while processing: {record}"), "CommonLoggingErrorHandler")
                    }
                    Recovery::Skip => ("ERROR", format!("Backoff exhausted for {record}"), "DefaultErrorHandler"),
                    Recovery::Forward(topic) => ("INFO", format!("Publishing {record} to {topic}"), "DeadLetterPublishingRecoverer"),
                    Recovery::Crash => return out.at(entry.node, "ERROR", "Exiting with status 1", "Listener"),
                };
                return out.at(entry.node, level, &message, &format!("org.springframework.kafka.listener.{logger}"));
            }
            Fact::ConnectionLost { to, .. } => ("INFO", format!("Node {} disconnected.", to.0), super::tools::NETWORK_CLIENT.to_owned()),
            Fact::BatchRetried { partition, error, .. } => (
                "WARN",
                format!("Got error produce response on topic-partition {partition}, retrying. Error: {error}"),
                super::tools::SENDER.to_owned(),
            ),
            _ => return,
        };
        out.at(entry.node, level, &format!("{prefix} {message}"), &logger);
    }
}

impl Program for LogReader {
    fn poll(&mut self, io: &mut Io) -> Option<u8> {
        if io.is_interrupted {
            return Some(INTERRUPTED);
        }
        let (entries, cluster) = (&io.host.logs.entries, &*io.cluster);
        let mut printed = Vec::new();
        for entry in entries.range(std::mem::replace(&mut self.next_entry, entries.end())..entries.end()) {
            let mut out = Lines { entry, lines: Vec::new() };
            if cluster.clients.contains_key(&entry.node) {
                LogReader::client_lines(cluster, &mut out);
            } else {
                self.server_lines(cluster, &mut out);
                self.replica_lines(cluster, &mut out);
                self.group_lines(cluster, &mut out);
            }
            for (node, line) in out.lines.into_iter().filter(|(node, _)| self.nodes.contains(&cluster.process_of(*node))) {
                let subject = match entry.fact.subject() {
                    Some(FactSubject::Group(group)) => Subject::Group(group.clone()),
                    _ => entry.fact.partition().cloned().map_or(Subject::Broker(node.0), Subject::Partition),
                };
                let name = if self.nodes.len() > 1 { format!("{}  | ", names::container_name(cluster, node)) } else { String::new() };
                printed.push((format!("{name}{line}\n"), subject));
            }
        }
        let skipped = printed.len().saturating_sub(self.last_lines.take().unwrap_or(usize::MAX));
        printed.into_iter().skip(skipped).for_each(|(line, subject)| io.write(line, Some(subject.into())));
        (!self.follows || io.is_unread).then_some(0)
    }

    fn activity(&self) -> Activity {
        Activity::Listening
    }
}

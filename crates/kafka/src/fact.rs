//! What can happen: the closed list of facts that nodes state.

mod identity;

use super::config::ConfigError;
use super::errors::{ErrorCode, Exception};
use super::fault::Fault;
use super::protocol::{Api, Broken};
use super::record::{RecordId, Topic, TopicPartition, is_internal};
use crate::sim::{Micros, NodeId};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::ops::Range;
use std::rc::Rc;
use strum::{IntoStaticStr, VariantNames};

/// How a record's partition was chosen (KafkaProducer.partition).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum PartitionChoice {
    /// The record named its partition.
    Explicit,
    /// By the murmur2 hash of the key, made positive, modulo the number of partitions.
    Key { hash: i32, partitions: i32 },
    /// The sticky partition (KIP-794).
    Sticky,
    /// The next partition in turn.
    RoundRobin,
}

/// Why records were removed from the start of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum RemovedBy {
    /// `retention.ms` or `retention.bytes`.
    Retention,
    /// An administrator.
    DeleteRecords,
}

/// Who ended a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum TransactionEnd {
    /// Its producer.
    Asked,
    /// A new producer with the same transactional id.
    Fenced,
    /// The coordinator, after `transaction.timeout.ms`.
    TimedOut,
}

/// What became of records that a share group reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ShareChange {
    /// A member got them; `deliveries` counts how often somebody has.
    Acquired { deliveries: i32 },
    /// A member has accepted them.
    Accepted,
    /// A member gave them back.
    Released,
    /// A member needs more time.
    Renewed,
    /// A member wants nobody to get them again.
    Rejected,
    /// A member had them for too long.
    LockExpired,
    /// A member is gone that had them.
    MemberGone,
    /// They were delivered as often as allowed, and nobody gets them again.
    Archived { deliveries: i32 },
    /// They are in the dead-letter queue.
    DeadLettered,
}

/// Something that happened at a node. The trace adds when and why.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, IntoStaticStr, VariantNames)]
pub enum Fact {
    // ---- producers
    /// A record got a partition and waits to be sent.
    RecordSent { record: RecordId, partition: TopicPartition, key: Option<Rc<str>>, choice: PartitionChoice },
    /// The leader acknowledged a record; `offset` is `None` with acks=0.
    RecordAcknowledged { record: RecordId, partition: TopicPartition, offset: Option<i64>, sent_at: Micros },
    /// A client outside of the simulation has sent a batch, and waits for its ack.
    BatchSent { partition: TopicPartition, records: i32 },
    /// A client outside of the simulation got the ack for a batch.
    BatchAcknowledged {
        partition: TopicPartition,
        base_offset: i64,
        last_offset: i64,
        leader_epoch: i32,
        acks: i16,
        /// The transactional id, if it belongs to a transaction.
        transaction: Option<Rc<str>>,
    },
    /// A client outside of the simulation got an error. Without one, it closed the connection before there was an answer.
    RequestFailed { request: Api, partition: Option<TopicPartition>, error: Option<ErrorCode> },
    /// The producer gave up on a record.
    RecordFailed { record: RecordId, partition: Option<TopicPartition>, error: Exception, sent_at: Micros },
    /// A batch is sent again.
    BatchRetried { partition: TopicPartition, records: i32, error: ErrorCode },
    /// An idempotent producer got its id.
    ProducerIdAssigned { producer_id: i64, epoch: i16 },
    /// A producer began a transaction.
    TransactionBegun { id: Rc<str> },
    /// A producer's transaction failed: it has to be aborted or, if `fatal`, the producer can do nothing more.
    TransactionFailed { id: Rc<str>, error: Exception, fatal: bool },
    // ---- consumers
    /// Records were received.
    RecordsRead { partition: TopicPartition, first_offset: i64, last_offset: i64, records: i32 },
    /// A consumer passed over offsets that hold no records for it: transaction markers, and what was aborted or compacted.
    OffsetsSkipped { partition: TopicPartition, from: i64, to: i64 },
    /// A consumer's position was set by `auto.offset.reset`, or after it detected a truncation.
    PositionReset { partition: TopicPartition, offset: i64 },
    /// A consumer lost partitions.
    PartitionsRevoked { group: Rc<str>, partitions: Vec<TopicPartition> },
    /// A consumer got partitions.
    PartitionsAssigned { group: Rc<str>, generation: i32, partitions: Vec<TopicPartition> },
    /// The application no longer calls `poll()`.
    PollingStopped,
    /// The application calls `poll()` again.
    PollingResumed,
    /// A consumer leaves its group because the application hasn't called `poll()` for `max.poll.interval.ms`.
    PollOverdue { group: Rc<str> },
    /// `poll` threw an exception.
    ConsumerFailed { error: Exception },
    // ---- group coordinators
    /// A member joined.
    MemberJoined { group: Rc<str>, member: Rc<str> },
    /// A member left, or its session expired.
    MemberLeft { group: Rc<str>, member: Rc<str>, expired: bool },
    /// A static member is away for a while.
    MemberAway { group: Rc<str>, member: Rc<str> },
    /// A member did not finish its part of a rebalance in time.
    RebalanceOverdue { group: Rc<str>, member: Rc<str> },
    /// A coordinator assigned a group's partitions anew.
    TargetAssigned { group: Rc<str>, epoch: i32, assignor: Rc<str> },
    /// A group went over to another protocol: `classic` or `consumer`.
    ProtocolChanged { group: Rc<str>, protocol: Cow<'static, str> },
    /// A group prepares a rebalance.
    RebalanceStarted { group: Rc<str>, generation: i32 },
    /// Every member has its assignment.
    GroupStable { group: Rc<str>, generation: i32, protocol: Rc<str>, members: i32 },
    /// The last member left.
    GroupEmpty { group: Rc<str> },
    /// Offsets were committed.
    OffsetsCommitted { group: Rc<str>, offsets: Vec<(TopicPartition, i64)> },
    // ---- transaction coordinators
    /// Partitions were added to a transaction, or to a new one.
    TransactionExtended { id: Rc<str>, partitions: Vec<TopicPartition>, began: bool },
    /// The outcome of a transaction is certain.
    TransactionDecided { id: Rc<str>, commit: bool, by: TransactionEnd },
    /// Every partition of a transaction has its marker.
    TransactionCompleted { id: Rc<str>, commit: bool },
    /// A leader handed out records to a member of a share group, or took them back. `member` is the one that had or got them.
    RecordsShared {
        group: Rc<str>,
        partition: TopicPartition,
        first_offset: i64,
        last_offset: i64,
        member: Option<Rc<str>>,
        change: ShareChange,
    },
    // ---- replicas
    /// A leader appended a batch. One from outside of the simulation has a `client` and no `records`.
    Appended {
        partition: TopicPartition,
        base_offset: i64,
        last_offset: i64,
        leader_epoch: i32,
        records: Rc<[RecordId]>,
        client: Option<NodeId>,
    },
    /// A leader appended the marker that ends a transaction.
    MarkerAppended { partition: TopicPartition, offset: i64, leader_epoch: i32, commit: bool },
    /// A leader recognised a duplicate batch and returned its former offsets.
    DuplicateFound { partition: TopicPartition, base_offset: i64 },
    /// A leader refused a batch.
    ProduceRefused { partition: TopicPartition, error: ErrorCode },
    /// A follower copied batches.
    Replicated { partition: TopicPartition, base_offset: i64, last_offset: i64 },
    /// A follower got records for a fetch that was out of date, and left them (`AbstractFetcherThread.processFetchRequest`). `leads` if it is the
    /// leader by now.
    FetchIgnored { partition: TopicPartition, base_offset: i64, last_offset: i64, from: i32, leads: bool },
    /// A leader advanced its high watermark.
    HighWatermarkAdvanced { partition: TopicPartition, from: i64, to: i64 },
    /// A follower learned a newer high watermark.
    HighWatermarkLearned { partition: TopicPartition, from: i64, to: i64 },
    /// A replica became the leader.
    BecameLeader { partition: TopicPartition, leader_epoch: i32, start_offset: i64 },
    /// A replica became a follower.
    BecameFollower { partition: TopicPartition, leader: i32, leader_epoch: i32 },
    /// Old records were removed from the start of a log.
    RecordsRemoved { partition: TopicPartition, from: i64, to: i64, by: RemovedBy },
    /// Compaction removed records whose key has a later one.
    LogCompacted { partition: TopicPartition, records: i32 },
    /// A replica truncated its log.
    Truncated { partition: TopicPartition, from: i64, to: i64 },
    /// A follower stopped fetching a partition until the leader changes or the broker restarts.
    ReplicaFailed { partition: TopicPartition },
    /// A leader proposed another ISR to the controller.
    IsrProposed { partition: TopicPartition, from: Vec<i32>, to: Vec<i32> },
    // ---- brokers
    /// A broker began to serve.
    BrokerRunning { broker: i32 },
    /// A broker found no controller to register with, and gave up.
    RegistrationTimedOut { broker: i32 },
    // ---- the controllers' quorum
    /// A voter started an election in a new epoch of the quorum.
    QuorumElectionStarted { epoch: i32 },
    /// A controller became the active one.
    ControllerActivated { epoch: i32 },
    /// A controller is no longer the active one.
    ControllerRenounced { epoch: i32 },
    /// A voter removed metadata records that were never committed.
    MetadataTruncated { from: i64, to: i64 },
    // ---- controllers
    /// A broker registered.
    BrokerRegistered { broker: i32, epoch: i64 },
    /// The controller refused a registration.
    RegistrationRefused { broker: i32, error: ErrorCode },
    /// A broker was fenced. `silent` is how long it had sent no heartbeat, if its session expired.
    BrokerFenced { broker: i32, silent: Option<Micros> },
    /// A broker reported failed log directories to the controller.
    DirectoriesOffline { broker: i32, directories: i32 },
    /// A broker was unfenced.
    BrokerUnfenced { broker: i32 },
    /// A broker began its controlled shutdown.
    ShutdownStarted { broker: i32 },
    /// A broker's ZooKeeper session ended, and with it the broker's ephemeral nodes; `silent` as in `BrokerFenced`.
    SessionEnded { broker: i32, silent: Option<Micros> },
    /// A broker couldn't register because the node of its former session still exists.
    BrokerNodeExists { broker: i32 },
    /// A broker became the controller of a ZooKeeper cluster.
    ControllerElected { broker: i32, epoch: i32 },
    /// A broker is no longer the controller of a ZooKeeper cluster.
    ControllerResigned { broker: i32, epoch: i32 },
    /// An administrator unregistered a broker.
    BrokerUnregistered { broker: i32 },
    /// A partition got another leader, or none (-1), or a new leader epoch.
    LeaderElected { partition: TopicPartition, from: i32, to: i32, leader_epoch: i32, unclean: bool },
    /// The ISR of a partition changed.
    IsrChanged { partition: TopicPartition, from: Vec<i32>, to: Vec<i32> },
    /// A topic was created.
    TopicCreated { topic: Topic, partitions: i32, replication_factor: i32 },
    /// A topic was deleted.
    TopicDeleted { topic: Topic },
    /// A topic got more partitions.
    PartitionsAdded { topic: Topic, from: i32, to: i32 },
    /// A configuration changed, or got its default back.
    ConfigChanged { resource: Rc<str>, name: Rc<str>, value: Option<Rc<str>> },
    /// Kafka accepts this configuration, but the simulation doesn't act on it.
    ConfigNotSimulated { name: Rc<str>, value: Rc<str> },
    /// An administrator's request was refused; `config` is the configuration that was wrong, if one was.
    AdminRefused { request: Api, error: ErrorCode, config: Option<Rc<ConfigError>> },
    // ---- hosts and links
    /// A process started.
    Started,
    /// A process was killed.
    Killed,
    /// A process ended by itself.
    Stopped,
    /// A program outside had no open connection, and has one now.
    Connected,
    /// A program outside has closed its last connection. It may still run.
    Disconnected,
    /// A host lost power: its process died, and the contents of its page cache are gone.
    PowerLost,
    /// An empty disk replaced a host's disk.
    DiskLost,
    /// A replica lost the end of its log.
    DataLost { partition: TopicPartition, from: i64, to: i64 },
    /// A log directory failed.
    DirectoryFailed { broker: i32, directory: Rc<str> },
    /// Each write to a disk now takes this long.
    DiskSlowed { latency: Micros },
    /// A process was paused.
    Paused,
    /// A process was resumed.
    Resumed,
    /// Two nodes can't reach each other.
    LinkCut { from: NodeId, to: NodeId, both_ways: bool },
    /// Packets between two nodes now take this long.
    LinkSlowed { from: NodeId, to: NodeId, latency: Micros },
    /// Two nodes can reach each other again.
    LinkHealed { from: NodeId, to: NodeId },
    /// A connection broke.
    ConnectionLost { to: NodeId, why: Broken },
    /// Somebody asked for this to happen to a client's request.
    FaultInjected { api: Api, client: NodeId, fault: Fault },
}

/// What a fact is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject<'a> {
    /// Records of a partition, by their offsets.
    Records(&'a TopicPartition, Range<i64>),
    /// A partition as a whole, or a record of it that has no offset yet.
    Partition(&'a TopicPartition),
    Topic(&'a Topic),
    Group(&'a Rc<str>),
    /// A transactional id.
    Transaction(&'a Rc<str>),
    Node(NodeId),
}

/// How much a fact matters to somebody who follows a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Something broke, or was broken on purpose.
    Fault,
    /// A controller is elected, or decides who leads, who is in sync or who is in the cluster.
    Decision,
    /// Anything else that changes the cluster, its clients or its groups.
    Cluster,
    /// Something happened to records.
    Records,
    /// It follows from other facts, or is everyday life of an internal topic.
    Detail,
}

impl Fact {
    /// What it is about; `None` if that is the node that states it.
    pub fn subject(&self) -> Option<Subject<'_>> {
        self.about().0
    }

    /// How much it matters.
    pub fn kind(&self) -> Kind {
        let is_everyday = matches!(
            self,
            Fact::LeaderElected { .. }
                | Fact::IsrChanged { .. }
                | Fact::IsrProposed { .. }
                | Fact::BecameLeader { .. }
                | Fact::RecordsRead { .. }
                | Fact::RecordsShared { .. }
        );
        if is_everyday && self.is_internal() { Kind::Detail } else { self.about().1 }
    }

    /// The partition that it is about.
    pub fn partition(&self) -> Option<&TopicPartition> {
        match self.subject()? {
            Subject::Records(partition, _) | Subject::Partition(partition) => Some(partition),
            _ => None,
        }
    }

    /// Whether it is about the record at an offset.
    pub fn is_about_record(&self, of: &TopicPartition, offset: i64) -> bool {
        matches!(self.subject(), Some(Subject::Records(partition, offsets)) if partition == of && offsets.contains(&offset))
    }

    /// Whether it is about a partition of an internal topic.
    pub fn is_internal(&self) -> bool {
        self.partition().is_some_and(|partition| is_internal(&partition.topic))
    }

    /// Its subject and its kind. This is the only list of them, and without a wildcard: the compiler asks for every new fact.
    fn about(&self) -> (Option<Subject<'_>>, Kind) {
        let node = |id: i32| Some(Subject::Node(NodeId(id)));
        match self {
            Fact::Appended { partition, base_offset: first, last_offset: last, .. }
            | Fact::BatchAcknowledged { partition, base_offset: first, last_offset: last, .. }
            | Fact::Replicated { partition, base_offset: first, last_offset: last }
            | Fact::RecordsRead { partition, first_offset: first, last_offset: last, .. }
            | Fact::RecordsShared { partition, first_offset: first, last_offset: last, .. } => {
                (Some(Subject::Records(partition, *first..last + 1)), Kind::Records)
            }
            Fact::RecordAcknowledged { partition, offset: Some(offset), .. } | Fact::MarkerAppended { partition, offset, .. } => {
                (Some(Subject::Records(partition, *offset..offset + 1)), Kind::Records)
            }
            Fact::HighWatermarkAdvanced { partition, from, to } => (Some(Subject::Records(partition, *from..*to)), Kind::Records),
            Fact::FetchIgnored { partition, base_offset: first, last_offset: last, .. } => {
                (Some(Subject::Records(partition, *first..last + 1)), Kind::Detail)
            }
            Fact::HighWatermarkLearned { partition, from, to } | Fact::OffsetsSkipped { partition, from, to } => {
                (Some(Subject::Records(partition, *from..*to)), Kind::Detail)
            }
            Fact::RecordsRemoved { partition, from, to, .. } => (Some(Subject::Records(partition, *from..*to)), Kind::Cluster),
            // The log loses its end.
            Fact::Truncated { partition, from, to } | Fact::DataLost { partition, from, to } => {
                (Some(Subject::Records(partition, *to..*from)), Kind::Cluster)
            }
            Fact::RecordSent { partition, .. }
            | Fact::RecordAcknowledged { partition, offset: None, .. }
            | Fact::RecordFailed { partition: Some(partition), .. }
            | Fact::RequestFailed { partition: Some(partition), .. }
            | Fact::BatchRetried { partition, .. }
            | Fact::DuplicateFound { partition, .. }
            | Fact::ProduceRefused { partition, .. } => (Some(Subject::Partition(partition)), Kind::Records),
            Fact::LeaderElected { partition, .. } | Fact::IsrChanged { partition, .. } => {
                (Some(Subject::Partition(partition)), Kind::Decision)
            }
            Fact::BatchSent { partition, .. } => (Some(Subject::Partition(partition)), Kind::Detail),
            Fact::IsrProposed { partition, .. }
            | Fact::BecameLeader { partition, .. }
            | Fact::PositionReset { partition, .. }
            | Fact::LogCompacted { partition, .. }
            | Fact::ReplicaFailed { partition } => (Some(Subject::Partition(partition)), Kind::Cluster),
            Fact::BecameFollower { partition, .. } => (Some(Subject::Partition(partition)), Kind::Detail),
            Fact::TopicCreated { topic, .. } | Fact::TopicDeleted { topic } | Fact::PartitionsAdded { topic, .. } => {
                (Some(Subject::Topic(topic)), Kind::Cluster)
            }
            Fact::PartitionsRevoked { group, .. }
            | Fact::PartitionsAssigned { group, .. }
            | Fact::PollOverdue { group }
            | Fact::MemberJoined { group, .. }
            | Fact::MemberLeft { group, .. }
            | Fact::MemberAway { group, .. }
            | Fact::RebalanceOverdue { group, .. }
            | Fact::TargetAssigned { group, .. }
            | Fact::ProtocolChanged { group, .. }
            | Fact::RebalanceStarted { group, .. }
            | Fact::GroupStable { group, .. }
            | Fact::GroupEmpty { group } => (Some(Subject::Group(group)), Kind::Cluster),
            Fact::OffsetsCommitted { group, .. } => (Some(Subject::Group(group)), Kind::Detail),
            Fact::TransactionBegun { id } | Fact::TransactionFailed { id, .. } | Fact::TransactionDecided { id, .. } => {
                (Some(Subject::Transaction(id)), Kind::Records)
            }
            Fact::TransactionExtended { id, .. } | Fact::TransactionCompleted { id, .. } => (Some(Subject::Transaction(id)), Kind::Detail),
            Fact::BrokerFenced { broker, .. }
            | Fact::BrokerUnfenced { broker }
            | Fact::SessionEnded { broker, .. }
            | Fact::ControllerElected { broker, .. }
            | Fact::ControllerResigned { broker, .. } => (node(*broker), Kind::Decision),
            Fact::BrokerRunning { broker }
            | Fact::RegistrationTimedOut { broker }
            | Fact::BrokerRegistered { broker, .. }
            | Fact::RegistrationRefused { broker, .. }
            | Fact::DirectoriesOffline { broker, .. }
            | Fact::ShutdownStarted { broker }
            | Fact::BrokerNodeExists { broker }
            | Fact::BrokerUnregistered { broker } => (node(*broker), Kind::Cluster),
            Fact::DirectoryFailed { broker, .. } => (node(*broker), Kind::Fault),
            Fact::LinkCut { to, .. } | Fact::LinkSlowed { to, .. } => (node(to.0), Kind::Fault),
            Fact::LinkHealed { to, .. } => (node(to.0), Kind::Cluster),
            Fact::ConnectionLost { to, .. } => (node(to.0), Kind::Detail),
            Fact::Killed | Fact::PowerLost | Fact::DiskLost | Fact::DiskSlowed { .. } | Fact::Paused | Fact::FaultInjected { .. } => {
                (None, Kind::Fault)
            }
            Fact::QuorumElectionStarted { .. } | Fact::ControllerActivated { .. } | Fact::ControllerRenounced { .. } => {
                (None, Kind::Decision)
            }
            Fact::RecordFailed { partition: None, .. } | Fact::RequestFailed { partition: None, .. } => (None, Kind::Records),
            Fact::ProducerIdAssigned { .. }
            | Fact::PollingStopped
            | Fact::PollingResumed
            | Fact::ConsumerFailed { .. }
            | Fact::MetadataTruncated { .. }
            | Fact::ConfigChanged { .. }
            | Fact::ConfigNotSimulated { .. }
            | Fact::AdminRefused { .. }
            | Fact::Started
            | Fact::Stopped
            | Fact::Connected
            | Fact::Disconnected
            | Fact::Resumed => (None, Kind::Cluster),
        }
    }
}

//! Facts: everything that a node can report as having happened.

mod identity;

use super::config::ConfigError;
use super::errors::{ErrorCode, Exception};
use super::fault::RequestFault;
use super::protocol::{Api, CallError, Isolation};
use super::record::{
    BatchKind, BatchRecords, Digests, NO_PRODUCER_ID, OffsetRange, RecordBatch, RecordId, Topic, TopicId, TopicPartition, is_internal,
};
use crate::sim::{Micros, NodeId, ShortVec};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::ops::Range;
use std::rc::Rc;
use strum::{IntoStaticStr, VariantNames};

/// How a record's partition was chosen (KafkaProducer.partition).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum PartitionChoice {
    /// The application specified the record's partition.
    Explicit,
    /// The partition is the murmur2 hash of the key, made positive, modulo the number of partitions.
    Key { hash: i32, partitions: i32 },
    /// The sticky partition (KIP-794).
    Sticky,
    /// The next partition in round-robin order.
    RoundRobin,
}

/// Why records were removed from the start of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum RemovalReason {
    /// `retention.ms` or `retention.bytes`.
    Retention,
    /// A DeleteRecords request from an administrator.
    DeleteRecords,
}

/// The reason why a transaction ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum TransactionEndReason {
    /// The producer committed or aborted the transaction.
    Asked,
    /// A new producer with the same transactional id fenced the old one.
    Fenced,
    /// The coordinator aborted the transaction after `transaction.timeout.ms`.
    TimedOut,
    /// A new coordinator found the decision in the log. The previous one may or may not have lived to report it.
    Loaded,
}

/// The response from which a client concludes that a batch is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum AckSource {
    /// The response to the batch's own request.
    OwnResponse,
    /// The batch's own request has failed, and the client takes the ack of a later batch for it.
    LaterBatch {
        /// Whether the client may have run out of retries for the batch before that ack.
        may_be_given_up: bool,
    },
}

/// A state change of records in a share group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ShareChange {
    /// A member acquired the records; `deliveries` is their delivery count.
    Acquired { deliveries: i32 },
    /// A member accepted the records.
    Accepted,
    /// A member released the records for redelivery.
    Released,
    /// A member renewed its acquisition lock to get more time.
    Renewed,
    /// A member rejected the records, so they are not delivered again.
    Rejected,
    /// The acquisition lock expired.
    LockExpired,
    /// The share session of the member that held the records ended.
    MemberGone,
    /// The records reached the delivery count limit and are not delivered again.
    Archived { deliveries: i32 },
    /// The records were written to the dead-letter queue.
    DeadLettered,
    /// The write to the dead-letter queue has failed for good. The records are archived anyway.
    DeadLetterFailed,
}

/// Why a log directory has gone offline although its disk works.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum StorageFailure {
    /// A write found no space.
    Full,
    /// A write found no space, and there is some again.
    WasFull,
    /// A segment that was due for deletion had no file.
    MissingFile,
}

/// A limit of a broker's machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Resource {
    DiskSize,
    DiskRate,
    NetworkRate,
}

/// What an application does with a record on which it has failed.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Recovery {
    /// It reads the record again. The records behind it wait.
    Retry,
    /// It logs the record and goes on.
    Skip,
    /// It writes the record to this retry topic or dead-letter topic, and goes on.
    Forward(Topic),
    Crash,
}

/// An event that a node reports. The trace adds the event's time and cause.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, IntoStaticStr, VariantNames)]
pub enum Fact {
    // ---- producers
    /// A record was assigned a partition and is waiting to be sent. `sent_at` is earlier if the producer had to wait for metadata.
    RecordSent { record: RecordId, partition: TopicPartition, key: Option<Rc<str>>, choice: PartitionChoice, sent_at: Micros },
    /// The leader acknowledged a record; `offset` is `None` with acks=0. The record was written in `leader_epoch`.
    RecordAcknowledged { record: RecordId, partition: TopicPartition, offset: Option<i64>, leader_epoch: i32, sent_at: Micros },
    /// An external client sent a batch. Unless `acks` is 0, it waits for the acknowledgement. `producer_id` is -1 without idempotence.
    BatchSent {
        partition: TopicPartition,
        records: i32,
        acks: i16,
        connection: u64,
        producer_id: i64,
        max_timestamp_ms: i64,
        /// How long ago the smallest timestamp was. Never negative.
        age: Micros,
        /// Whether the client's library may have set the timestamps only after a wait.
        may_be_older: bool,
        /// The transactional id under which the batch is sent.
        transaction: Option<Rc<str>>,
        digests: Digests,
    },
    /// An external client, or a broker that writes to a dead-letter queue, received the acknowledgement for a batch.
    BatchAcknowledged {
        partition: TopicPartition,
        base_offset: i64,
        last_offset: i64,
        leader_epoch: i32,
        acks: i16,
        /// The transactional id, if the batch belongs to a transaction.
        transaction: Option<Rc<str>>,
        digests: Digests,
        source: AckSource,
    },
    /// An external client takes the ack of a later batch, at `next_offset`, for a failed one that the leader does not have.
    /// `is_certain` is false if the client's library is unknown, or if the client may have given the batch up by then.
    BatchAssumedStored {
        partition: TopicPartition,
        records: i32,
        next_offset: i64,
        is_transactional: bool,
        is_certain: bool,
        digests: Digests,
    },
    /// A request of an external client failed. `error` is `None` if the client closed the connection before the response arrived.
    RequestFailed { request: Api, partition: Option<TopicPartition>, error: Option<ErrorCode> },
    /// The producer gave up on a record.
    RecordFailed { record: RecordId, partition: Option<TopicPartition>, error: Exception, sent_at: Micros },
    /// The producer retries a batch.
    BatchRetried { partition: TopicPartition, records: i32, error: ErrorCode },
    /// An idempotent producer got its id.
    ProducerIdAssigned { producer_id: i64, epoch: i16 },
    /// A producer began a transaction. That of an external client begins with its first batch.
    TransactionBegun { id: Rc<str> },
    /// A producer asked for the commit of its transaction. `max_block` is a simulated producer's `max.block.ms`.
    CommitRequested { id: Rc<str>, max_block: Option<Micros> },
    /// A producer learned that its transaction is committed.
    CommitConfirmed { id: Rc<str> },
    /// An external producer with a transactional id got a producer id or a new epoch (`InitProducerId`).
    TransactionsInitialized { id: Rc<str> },
    /// An external producer got a new epoch, which aborted its transaction, and its library may not tell the application.
    EpochBumpedSilently { id: Rc<str> },
    /// A simulated consumer was created. `assigned` lists the partitions that it assigns itself.
    ConsumerStarted { group: Option<Rc<str>>, assigned: Vec<TopicPartition>, resets_to_latest: bool },
    /// An external client has fetched the committed offsets of a group for the first time, other than as a member.
    OffsetsLookedUp { group: Rc<str> },
    /// A consumer that assigns its partitions itself keeps their offsets in a group.
    ReadsForGroup { group: Rc<str>, partitions: Vec<TopicPartition> },
    /// An operator, or a client that does not read these partitions, asked to set a group's offsets.
    ResetRequested { group: Rc<str>, offsets: Vec<(TopicPartition, i64)> },
    /// A producer's transaction failed and must be aborted. If `fatal`, the producer can no longer be used.
    TransactionFailed { id: Rc<str>, error: Exception, fatal: bool },
    // ---- consumers
    /// A consumer received records.
    RecordsRead {
        partition: TopicPartition,
        /// The id of the topic from which the records were fetched. It is not reported for a member of a share group.
        topic_id: Option<TopicId>,
        first_offset: i64,
        last_offset: i64,
        records: i32,
        /// The records that the application got. Transaction markers and hidden aborted records lie between the ranges.
        ranges: Rc<[OffsetRange]>,
        isolation: Isolation,
        /// The connection on which an external client fetched the records. Several consumers can share its client id.
        connection: Option<u64>,
    },
    /// A consumer skipped offsets that have no readable record: transaction markers, aborted records, or records removed by compaction.
    OffsetsSkipped { partition: TopicPartition, from: i64, to: i64, isolation: Isolation },
    /// A consumer's position was set by `auto.offset.reset`, or after it detected a truncation.
    PositionReset { partition: TopicPartition, offset: i64 },
    /// An external consumer with `assign` closed the connection on which it had fetched a partition. The consumer may have ended.
    FetchConnectionClosed { partition: TopicPartition },
    /// An external consumer fetches from the offset that `ListOffsets` has just returned. It has either moved its position there, or only
    /// measured its lag.
    ListedOffsetFetched { partition: TopicPartition, offset: i64 },
    /// Partitions were revoked from a consumer.
    PartitionsRevoked { group: Rc<str>, partitions: Vec<TopicPartition> },
    /// Partitions were assigned to a consumer.
    PartitionsAssigned { group: Rc<str>, generation: i32, partitions: Vec<TopicPartition> },
    /// The application no longer calls `poll()`.
    PollingStopped,
    /// The application calls `poll()` again.
    PollingResumed,
    /// A consumer leaves its group because the application hasn't called `poll()` for `max.poll.interval.ms`.
    PollOverdue { group: Rc<str> },
    /// `poll` or a commit threw an exception.
    ConsumerFailed { error: Exception },
    // ---- group coordinators
    /// A member joined.
    MemberJoined { group: Rc<str>, member: Rc<str> },
    /// A member left, or its session expired. `stays_at_close` is set if it also expires after a clean shutdown: for a static
    /// member (KIP-345), and for Kafka Streams (`internal.leave.group.on.close`).
    MemberLeft { group: Rc<str>, member: Rc<str>, expired: bool, stays_at_close: bool },
    /// A static member left temporarily.
    MemberAway { group: Rc<str>, member: Rc<str> },
    /// A member did not finish its part of a rebalance in time.
    RebalanceOverdue { group: Rc<str>, member: Rc<str> },
    /// A coordinator computed a new target assignment for a group.
    TargetAssigned { group: Rc<str>, epoch: i32, assignor: Rc<str> },
    /// A group switched protocol, to `classic` or `consumer`.
    ProtocolChanged { group: Rc<str>, protocol: Cow<'static, str> },
    /// A group began to prepare a rebalance.
    RebalanceStarted { group: Rc<str>, generation: i32 },
    /// A group became stable: every member has received its assignment.
    GroupStable { group: Rc<str>, generation: i32, protocol: Rc<str>, members: i32 },
    /// A group became empty because its last member left.
    GroupEmpty { group: Rc<str> },
    /// Offsets were committed. `producer_id` is set if a transaction of that producer committed them.
    OffsetsCommitted { group: Rc<str>, offsets: Vec<(TopicPartition, i64)>, producer_id: Option<i64> },
    /// A coordinator removed committed offsets: they had expired, their topic was deleted, or an admin client had asked for it.
    OffsetsRemoved { group: Rc<str>, partitions: Vec<TopicPartition> },
    // ---- transaction coordinators
    /// Partitions were added to a transaction. `began` is true if this started the transaction.
    TransactionExtended { id: Rc<str>, partitions: Vec<TopicPartition>, began: bool },
    /// The coordinator decided to commit or abort a transaction.
    TransactionDecided { id: Rc<str>, producer_id: i64, commit: bool, by: TransactionEndReason },
    /// The markers of a transaction were written to all its partitions.
    TransactionCompleted { id: Rc<str>, commit: bool },
    /// A leader has loaded a share group's state of a partition. The group goes on from `offset`. `is_reset` says that no offset was
    /// stored, so that `share.auto.offset.reset` has chosen it.
    SharePositionLoaded { group: Rc<str>, partition: TopicPartition, offset: i64, is_reset: bool },
    /// A leader has handed these records to a member of a share group. Up to `end`, it has also passed markers and aborted records.
    ShareRecordsDelivered { group: Rc<str>, partition: TopicPartition, ranges: Rc<[OffsetRange]>, end: i64, isolation: Isolation },
    /// Records of a share group changed state at the partition leader. `member` is the group member that acquired or held the records.
    RecordsShared {
        group: Rc<str>,
        partition: TopicPartition,
        first_offset: i64,
        last_offset: i64,
        member: Option<Rc<str>>,
        change: ShareChange,
    },
    // ---- replicas
    /// A leader appended a batch. For a batch from an external client, `client` is set and `records` is empty.
    Appended {
        partition: TopicPartition,
        base_offset: i64,
        last_offset: i64,
        leader_epoch: i32,
        records: Rc<[RecordId]>,
        client: Option<NodeId>,
        /// The producer id if the batch belongs to a transaction, and otherwise -1.
        transactional_producer_id: i64,
        /// A simulated client's batch has digests only if it belongs to a transaction.
        digests: Digests,
    },
    /// A leader appended the marker that ends a transaction.
    MarkerAppended { partition: TopicPartition, offset: i64, leader_epoch: i32, commit: bool, producer_id: i64 },
    /// A leader detected a duplicate batch and returned the offsets of the original.
    DuplicateFound { partition: TopicPartition, base_offset: i64 },
    /// A leader refused a batch.
    ProduceRefused {
        partition: TopicPartition,
        error: ErrorCode,
        /// Whether the leader could not verify the batch's transaction. It reports some of these failures as NOT_ENOUGH_REPLICAS.
        is_unverified: bool,
    },
    /// A follower copied batches from the leader.
    Replicated { partition: TopicPartition, base_offset: i64, last_offset: i64 },
    /// A follower discarded the records of a stale fetch response (`AbstractFetcherThread.processFetchRequest`). `leads` is true if the
    /// replica has become the leader in the meantime.
    FetchIgnored { partition: TopicPartition, base_offset: i64, last_offset: i64, from: i32, leads: bool },
    /// A leader advanced its high watermark.
    HighWatermarkAdvanced { partition: TopicPartition, from: i64, to: i64 },
    /// The leader of an internal partition advanced its high watermark. Appends to such a partition are not reported.
    InternalRecordsCommitted { partition: TopicPartition, to: i64 },
    /// A follower learned a newer high watermark.
    HighWatermarkLearned { partition: TopicPartition, from: i64, to: i64 },
    /// A replica became the leader. `history` is its log's `appended_ranges`.
    BecameLeader { partition: TopicPartition, topic_id: TopicId, leader_epoch: i32, start_offset: i64, history: Rc<[OffsetRange]> },
    /// A replica became a follower.
    BecameFollower { partition: TopicPartition, leader: i32, leader_epoch: i32 },
    /// A leader deleted its replica without becoming a follower first, after a reassignment or the deletion of its topic.
    LeaderReplicaDeleted { partition: TopicPartition },
    /// Old records were removed from the start of a log.
    RecordsRemoved { partition: TopicPartition, from: i64, to: i64, by: RemovalReason },
    /// Compaction removed records that were superseded by later records with the same key. Each range is one record.
    LogCompacted { partition: TopicPartition, removed: Rc<[OffsetRange]> },
    /// A replica truncated its log.
    Truncated { partition: TopicPartition, from: i64, to: i64 },
    /// A follower stopped fetching a partition until the leader changes or the broker restarts.
    ReplicaFailed { partition: TopicPartition },
    /// A leader proposed a new ISR to the controller.
    IsrProposed { partition: TopicPartition, from: Vec<i32>, to: Vec<i32> },
    // ---- brokers
    /// A broker began to serve requests.
    BrokerRunning { broker: i32 },
    /// A broker gave up registering because it found no controller in time.
    RegistrationTimedOut { broker: i32 },
    // ---- the controllers' quorum
    /// A voter started an election in a new epoch of the quorum.
    QuorumElectionStarted { epoch: i32 },
    /// A controller became the active one.
    ControllerActivated { epoch: i32 },
    /// A controller is no longer the active one.
    ControllerRenounced { epoch: i32 },
    /// A voter removed metadata records that the leader lacks. They were never committed, unless controllers have lost their disks.
    MetadataTruncated { from: i64, to: i64 },
    /// Committed metadata is gone, because controllers have lost their disks. `topics` are the topics that no longer exist.
    MetadataLost { topics: Vec<Topic> },
    /// A broker or a voter found that the quorum leader lacks metadata that was committed, and exits.
    MetadataDiverged,
    // ---- controllers
    /// A broker registered.
    BrokerRegistered { broker: i32, epoch: i64 },
    /// The controller refused a registration.
    RegistrationRefused { broker: i32, error: ErrorCode },
    /// A broker was fenced. If its session expired, `silent` is the time since its last heartbeat.
    BrokerFenced { broker: i32, silent: Option<Micros> },
    /// A broker reported failed log directories to the controller.
    DirectoriesOffline { broker: i32, directories: i32 },
    /// A broker was unfenced.
    BrokerUnfenced { broker: i32 },
    /// A broker began its controlled shutdown.
    ShutdownStarted { broker: i32 },
    /// A broker's ZooKeeper session ended, which deleted its ephemeral nodes. If the session expired, `silent` is the session timeout.
    SessionEnded { broker: i32, silent: Option<Micros> },
    /// A broker couldn't register because the ephemeral node of its previous session still exists.
    BrokerNodeExists { broker: i32 },
    /// A broker became the controller of a ZooKeeper cluster.
    ControllerElected { broker: i32, epoch: i32 },
    /// A broker is no longer the controller of a ZooKeeper cluster.
    ControllerResigned { broker: i32, epoch: i32 },
    /// An administrator unregistered a broker.
    BrokerUnregistered { broker: i32 },
    /// A partition's leader or leader epoch changed. `to` is -1 if there is no leader.
    LeaderElected { partition: TopicPartition, from: i32, to: i32, leader_epoch: i32, unclean: bool },
    /// The ISR of a partition changed.
    IsrChanged { partition: TopicPartition, from: Vec<i32>, to: Vec<i32> },
    /// A topic was created.
    TopicCreated { topic: Topic, id: TopicId, partitions: i32, replication_factor: i32 },
    /// A topic was deleted.
    TopicDeleted { topic: Topic },
    /// A topic got more partitions.
    PartitionsAdded { topic: Topic, from: i32, to: i32 },
    /// A configuration value changed. `value` is `None` if it was reset to its default.
    ConfigChanged { resource: Rc<str>, name: Rc<str>, value: Option<Rc<str>> },
    /// A configuration was set that Kafka accepts but the simulation ignores.
    ConfigNotSimulated { name: Rc<str>, value: Rc<str> },
    /// An admin request was rejected. `config` is set if an invalid configuration was the reason.
    AdminRefused { request: Api, error: ErrorCode, config: Option<Rc<ConfigError>> },
    /// The preceding deletion or change of retention came from a request that a later one had replaced. `resource` is named as in
    /// `ConfigChanged`. No real node knows this.
    AdminRequestOutdated { resource: Rc<str> },
    // ---- hosts and links
    /// A process started.
    Started,
    /// A process was killed.
    Killed,
    /// A process ended by itself.
    Stopped,
    /// An external client opened a connection, and had no other connection open.
    Connected,
    /// An external client closed its last connection. Its process may still be running.
    Disconnected,
    /// An external client is to be asked to exit (SIGTERM). Its connections stay open.
    StopRequested,
    /// The process of an external client was killed, and not only its connections.
    ProcessKilled,
    /// A client's group sessions were made to expire early.
    SessionsExpired,
    /// A host lost power: its process died, and the contents of its page cache are gone.
    PowerLost,
    /// A host's disk was replaced with an empty one.
    DiskLost,
    /// A replica lost the end of its log.
    DataLost { partition: TopicPartition, from: i64, to: i64 },
    /// A log directory failed. The broker no longer serves the `partitions` that were in it.
    DirectoryFailed { broker: i32, directory: Rc<str>, partitions: Vec<TopicPartition> },
    /// A disk's write latency changed.
    DiskSlowed { latency: Micros },
    /// A process was paused.
    Paused,
    /// A process was resumed.
    Resumed,
    /// The network link between two nodes was cut, in one direction or in both. If this `isolates` the node `from`, new clients can't
    /// reach it either.
    LinkCut { from: NodeId, to: NodeId, both_ways: bool, isolates: bool },
    /// The latency between two nodes changed.
    LinkSlowed { from: NodeId, to: NodeId, latency: Micros },
    /// Two nodes can reach each other again.
    LinkHealed { from: NodeId, to: NodeId },
    /// A connection broke.
    ConnectionLost { to: NodeId, why: CallError },
    /// A fault was injected into a client's request.
    FaultInjected { api: Api, client: NodeId, fault: RequestFault },
    // ---- further facts of clients; new variants come last, so that stored worlds stay readable
    /// A producer asked to add a group's offsets to its transaction. `max_block` is a simulated producer's `max.block.ms`.
    OffsetsRequested { id: Rc<str>, max_block: Option<Micros> },
    /// A producer learned that its transaction includes these offsets.
    OffsetsConfirmed { id: Rc<str> },
    /// A simulated consumer wants to read these topics for a group, from its start or after a `subscribe` command.
    Subscribed { group: Rc<str>, topics: Vec<Topic> },
    /// The coordinator deleted a consumer group and its offsets, because an admin client had asked for it.
    GroupDeleted { group: Rc<str> },
    /// A limit of a broker's machine changed. It is in bytes, or in bytes per second. `None` means no limit.
    LimitSet { resource: Resource, limit: Option<i64> },
    /// A leader's log got history at the offsets `from..to`.
    HistoryAdded { partition: TopicPartition, from: i64, to: i64, bytes: i64 },
    /// A broker stopped using a log directory whose files are intact.
    DirectoryOffline { directory: Rc<str>, cause: StorageFailure },
    /// Someone deleted the file of a segment.
    SegmentUnlinked { partition: TopicPartition, base_offset: i64 },
    /// A broker made a client wait, because it had exceeded a quota.
    ClientThrottled { client: NodeId, api: Api, time: Micros },
    /// An application threw an exception for a record. `attempt` counts from 1, across retry topics.
    ListenerFailed { partition: TopicPartition, offset: i64, attempt: u32, recovery: Recovery },
}

/// The entity that a fact is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FactSubject<'a> {
    /// Records of a partition, by their offsets.
    Records(&'a TopicPartition, Range<i64>),
    /// A whole partition, or a record in it that has no offset yet.
    Partition(&'a TopicPartition),
    Topic(&'a Topic),
    Group(&'a Rc<str>),
    /// A transactional id.
    Transaction(&'a Rc<str>),
    Node(NodeId),
}

/// The category of a fact. It indicates how important the fact is to a user watching a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FactKind {
    /// A failure, including an injected one.
    Fault,
    /// A controller election, or a controller's decision about leaders, ISRs or cluster membership.
    Decision,
    /// Any other change to the cluster, its clients or its groups. Faults and controller decisions have their own categories.
    Cluster,
    /// An event that concerns individual records.
    Records,
    /// A consequence of other facts, or routine activity on an internal topic.
    Detail,
}

impl Fact {
    /// The fact that a leader appended `batch`, which has its offsets. `sender` is `None` if the broker wrote the batch itself.
    pub fn appended(partition: &TopicPartition, batch: &RecordBatch, sender: Option<NodeId>) -> Fact {
        let RecordBatch { base_offset, last_offset, leader_epoch, producer_id, kind, .. } = *batch;
        let partition = partition.clone();
        if let BatchKind::Commit | BatchKind::Abort = kind {
            return Fact::MarkerAppended { partition, offset: base_offset, leader_epoch, commit: kind == BatchKind::Commit, producer_id };
        }
        let ids: ShortVec<_> = batch.records.simulated().iter().filter_map(|(_, record)| record.id).collect();
        let (is_external, is_transactional) = (matches!(batch.records, BatchRecords::Raw(_)), kind == BatchKind::Transactional);
        Fact::Appended {
            partition,
            base_offset,
            last_offset,
            leader_epoch,
            records: ids[..].into(),
            client: sender.filter(|_| is_external),
            transactional_producer_id: if is_transactional { producer_id } else { NO_PRODUCER_ID },
            digests: if is_external || is_transactional { batch.digests() } else { None },
        }
    }

    /// The entity that the fact is about, or `None` if the fact is about the reporting node itself.
    pub fn subject(&self) -> Option<FactSubject<'_>> {
        self.subject_and_kind().0
    }

    /// The fact's category. Routine facts about internal topics count as details.
    pub fn kind(&self) -> FactKind {
        let is_everyday = matches!(
            self,
            Fact::LeaderElected { .. }
                | Fact::IsrChanged { .. }
                | Fact::IsrProposed { .. }
                | Fact::BecameLeader { .. }
                | Fact::RecordsRead { .. }
                | Fact::RecordsShared { .. }
        );
        if is_everyday && self.is_internal() { FactKind::Detail } else { self.subject_and_kind().1 }
    }

    /// The fact that a member of a share group has read these records.
    pub fn shared_records_read(partition: TopicPartition, range @ OffsetRange { from, to, .. }: OffsetRange) -> Fact {
        // The isolation level is a setting of the group, which the member does not know.
        let (ranges, isolation) = ([range].into(), Isolation::HighWatermark);
        Fact::RecordsRead {
            partition,
            topic_id: None,
            first_offset: from,
            last_offset: to - 1,
            records: (to - from) as i32,
            ranges,
            isolation,
            connection: None,
        }
    }

    /// The partition that the fact is about, if any.
    pub fn partition(&self) -> Option<&TopicPartition> {
        match self.subject()? {
            FactSubject::Records(partition, _) | FactSubject::Partition(partition) => Some(partition),
            _ => None,
        }
    }

    /// Whether this is the deletion of a partition's topic. Later facts about that name are about another partition.
    pub fn deletes(&self, partition: &TopicPartition) -> bool {
        matches!(self, Fact::TopicDeleted { topic } if *topic == partition.topic)
    }

    /// Whether the fact is about the record at `offset` in the given partition.
    pub fn is_about_record(&self, of: &TopicPartition, offset: i64) -> bool {
        matches!(self.subject(), Some(FactSubject::Records(partition, offsets)) if partition == of && offsets.contains(&offset))
    }

    /// Whether the fact is about a partition of an internal topic.
    pub fn is_internal(&self) -> bool {
        self.partition().is_some_and(|partition| is_internal(&partition.topic))
    }

    /// Classifies the fact. The match has no wildcard arm, so the compiler requires an entry for every new fact.
    fn subject_and_kind(&self) -> (Option<FactSubject<'_>>, FactKind) {
        let node = |id: i32| Some(FactSubject::Node(NodeId(id)));
        match self {
            Fact::Appended { partition, base_offset: first, last_offset: last, .. }
            | Fact::BatchAcknowledged { partition, base_offset: first, last_offset: last, .. }
            | Fact::Replicated { partition, base_offset: first, last_offset: last }
            | Fact::RecordsRead { partition, first_offset: first, last_offset: last, .. }
            | Fact::RecordsShared { partition, first_offset: first, last_offset: last, .. } => {
                (Some(FactSubject::Records(partition, *first..last + 1)), FactKind::Records)
            }
            Fact::RecordAcknowledged { partition, offset: Some(offset), .. } | Fact::MarkerAppended { partition, offset, .. } => {
                (Some(FactSubject::Records(partition, *offset..offset + 1)), FactKind::Records)
            }
            Fact::HighWatermarkAdvanced { partition, from, to } => (Some(FactSubject::Records(partition, *from..*to)), FactKind::Records),
            Fact::FetchIgnored { partition, base_offset: first, last_offset: last, .. } => {
                (Some(FactSubject::Records(partition, *first..last + 1)), FactKind::Detail)
            }
            Fact::HighWatermarkLearned { partition, from, to } | Fact::OffsetsSkipped { partition, from, to, .. } => {
                (Some(FactSubject::Records(partition, *from..*to)), FactKind::Detail)
            }
            Fact::RecordsRemoved { partition, from, to, .. } => (Some(FactSubject::Records(partition, *from..*to)), FactKind::Cluster),
            // The log shrinks, so `to` is less than `from`.
            Fact::Truncated { partition, from, to } | Fact::DataLost { partition, from, to } => {
                (Some(FactSubject::Records(partition, *to..*from)), FactKind::Cluster)
            }
            Fact::RecordSent { partition, .. }
            | Fact::RecordAcknowledged { partition, offset: None, .. }
            | Fact::RecordFailed { partition: Some(partition), .. }
            | Fact::RequestFailed { partition: Some(partition), .. }
            | Fact::BatchRetried { partition, .. }
            | Fact::DuplicateFound { partition, .. }
            | Fact::ProduceRefused { partition, .. } => (Some(FactSubject::Partition(partition)), FactKind::Records),
            Fact::LeaderElected { partition, .. } | Fact::IsrChanged { partition, .. } => {
                (Some(FactSubject::Partition(partition)), FactKind::Decision)
            }
            Fact::BatchSent { partition, .. }
            | Fact::SharePositionLoaded { partition, .. }
            | Fact::ShareRecordsDelivered { partition, .. } => (Some(FactSubject::Partition(partition)), FactKind::Detail),
            Fact::IsrProposed { partition, .. }
            | Fact::BecameLeader { partition, .. }
            | Fact::PositionReset { partition, .. }
            | Fact::BatchAssumedStored { partition, .. }
            | Fact::FetchConnectionClosed { partition }
            | Fact::ListedOffsetFetched { partition, .. }
            | Fact::LogCompacted { partition, .. }
            | Fact::ReplicaFailed { partition } => (Some(FactSubject::Partition(partition)), FactKind::Cluster),
            Fact::BecameFollower { partition, .. } | Fact::LeaderReplicaDeleted { partition } => {
                (Some(FactSubject::Partition(partition)), FactKind::Detail)
            }
            Fact::TopicCreated { topic, .. } | Fact::TopicDeleted { topic } | Fact::PartitionsAdded { topic, .. } => {
                (Some(FactSubject::Topic(topic)), FactKind::Cluster)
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
            | Fact::GroupDeleted { group }
            | Fact::GroupEmpty { group } => (Some(FactSubject::Group(group)), FactKind::Cluster),
            Fact::OffsetsCommitted { group, .. }
            | Fact::OffsetsRemoved { group, .. }
            | Fact::ReadsForGroup { group, .. }
            | Fact::Subscribed { group, .. }
            | Fact::ResetRequested { group, .. } => (Some(FactSubject::Group(group)), FactKind::Detail),
            Fact::TransactionBegun { id } | Fact::TransactionFailed { id, .. } | Fact::TransactionDecided { id, .. } => {
                (Some(FactSubject::Transaction(id)), FactKind::Records)
            }
            Fact::TransactionExtended { id, .. }
            | Fact::TransactionCompleted { id, .. }
            | Fact::OffsetsRequested { id, .. }
            | Fact::OffsetsConfirmed { id }
            | Fact::CommitRequested { id, .. }
            | Fact::CommitConfirmed { id }
            | Fact::TransactionsInitialized { id }
            | Fact::EpochBumpedSilently { id } => (Some(FactSubject::Transaction(id)), FactKind::Detail),
            Fact::ConsumerStarted { .. } | Fact::OffsetsLookedUp { .. } | Fact::ProcessKilled | Fact::InternalRecordsCommitted { .. } => {
                (None, FactKind::Detail)
            }
            Fact::BrokerFenced { broker, .. }
            | Fact::BrokerUnfenced { broker }
            | Fact::SessionEnded { broker, .. }
            | Fact::ControllerElected { broker, .. }
            | Fact::ControllerResigned { broker, .. } => (node(*broker), FactKind::Decision),
            Fact::BrokerRunning { broker }
            | Fact::RegistrationTimedOut { broker }
            | Fact::BrokerRegistered { broker, .. }
            | Fact::RegistrationRefused { broker, .. }
            | Fact::DirectoriesOffline { broker, .. }
            | Fact::ShutdownStarted { broker }
            | Fact::BrokerNodeExists { broker }
            | Fact::BrokerUnregistered { broker } => (node(*broker), FactKind::Cluster),
            Fact::HistoryAdded { partition, .. } => (Some(FactSubject::Partition(partition)), FactKind::Cluster),
            Fact::SegmentUnlinked { partition, .. } => (Some(FactSubject::Partition(partition)), FactKind::Fault),
            Fact::ListenerFailed { partition, offset, .. } => {
                (Some(FactSubject::Records(partition, *offset..offset + 1)), FactKind::Cluster)
            }
            Fact::ClientThrottled { client, .. } => (node(client.0), FactKind::Records),
            Fact::LimitSet { .. } => (None, FactKind::Cluster),
            Fact::DirectoryOffline { .. } => (None, FactKind::Fault),
            Fact::DirectoryFailed { broker, .. } => (node(*broker), FactKind::Fault),
            Fact::LinkCut { to, .. } | Fact::LinkSlowed { to, .. } => (node(to.0), FactKind::Fault),
            Fact::LinkHealed { to, .. } => (node(to.0), FactKind::Cluster),
            Fact::ConnectionLost { to, .. } => (node(to.0), FactKind::Detail),
            Fact::Killed | Fact::PowerLost | Fact::DiskLost | Fact::DiskSlowed { .. } | Fact::Paused | Fact::FaultInjected { .. } => {
                (None, FactKind::Fault)
            }
            Fact::MetadataLost { .. } | Fact::MetadataDiverged | Fact::StopRequested | Fact::SessionsExpired => (None, FactKind::Fault),
            Fact::QuorumElectionStarted { .. } | Fact::ControllerActivated { .. } | Fact::ControllerRenounced { .. } => {
                (None, FactKind::Decision)
            }
            Fact::RecordFailed { partition: None, .. } | Fact::RequestFailed { partition: None, .. } => (None, FactKind::Records),
            Fact::ProducerIdAssigned { .. }
            | Fact::PollingStopped
            | Fact::PollingResumed
            | Fact::ConsumerFailed { .. }
            | Fact::MetadataTruncated { .. }
            | Fact::ConfigChanged { .. }
            | Fact::ConfigNotSimulated { .. }
            | Fact::AdminRefused { .. }
            | Fact::AdminRequestOutdated { .. }
            | Fact::Started
            | Fact::Stopped
            | Fact::Connected
            | Fact::Disconnected
            | Fact::Resumed => (None, FactKind::Cluster),
        }
    }
}

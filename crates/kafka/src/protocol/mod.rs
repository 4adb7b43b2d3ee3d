//! The requests and responses between nodes, reduced to the fields that the simulation uses. Nodes learn about each other only through
//! these messages.

mod api;
pub mod group;
mod payload;
pub mod share;
pub mod subscription;
pub mod transaction;
pub mod zk;

pub use api::Api;

use crate::config::{ConfigError, Configs};
use crate::errors::ErrorCode;
use crate::metadata::registration::{NO_LEADER, PartitionRegistration};
use crate::metadata::{ConfigResource, MetadataBatch};
use crate::record::{self, DirectoryId, RecordBatch, Topic, TopicId, TopicPartition};
use crate::sim::{Micros, SortedMap};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The reason why a call failed without a response (`NetworkClient`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum CallError {
    /// No connection could be made, so the request was never sent. It is safe to try again.
    Unreachable,
    /// The connection closed after the request was sent (NETWORK_EXCEPTION). The request may or may not have taken effect.
    Disconnected,
    /// A request on the connection timed out (REQUEST_TIMED_OUT). The request may or may not have taken effect.
    TimedOut,
}

/// Deserializes the last field of a request, which recordings from before that field existed do not have.
fn default_if_missing<'a, D: serde::Deserializer<'a>, T: Deserialize<'a> + Default>(from: D) -> Result<T, D::Error> {
    Ok(T::deserialize(from).unwrap_or_default())
}

pub type PartitionError = (TopicPartition, ErrorCode);

/// How far a fetch may read (FetchIsolation).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Isolation {
    /// Up to the log end offset. Followers use this.
    LogEnd,
    /// `read_uncommitted`: up to the high watermark.
    HighWatermark,
    /// `read_committed`: up to the last stable offset.
    LastStable,
}

/// A broker id with its broker epoch, which distinguishes the current registration from earlier ones (KIP-903).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct BrokerEpoch {
    pub id: i32,
    /// The broker epoch, or -1 if it isn't known.
    pub epoch: i64,
}

/// One partition in a Fetch request.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct FetchPartition {
    pub partition: TopicPartition,
    pub topic_id: TopicId,
    /// The fetcher's own leader epoch, or -1.
    pub current_leader_epoch: i32,
    pub fetch_offset: i64,
    /// The leader epoch of the fetcher's last record, or -1 if the fetcher is a consumer or its log is empty.
    pub last_fetched_epoch: i32,
    /// The start of the fetcher's own log; -1 for consumers.
    pub log_start_offset: i64,
}

/// A Fetch request from a follower or a consumer.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct FetchRequest {
    /// The follower that is fetching, or `None` for a consumer.
    pub replica: Option<BrokerEpoch>,
    /// How long the leader may wait for data.
    pub max_wait: Micros,
    /// The minimum number of bytes that the leader waits for.
    pub min_bytes: i32,
    /// The size limit for the whole response.
    pub max_bytes: i32,
    /// The size limit for each partition.
    pub partition_max_bytes: i32,
    pub isolation: Isolation,
    /// A consumer's `client.rack` (KIP-392).
    pub rack: Option<Rc<str>>,
    /// The fetch session epoch; 0 starts a session. Later requests in the session list only the partitions that changed (KIP-227).
    pub session_epoch: i32,
    pub partitions: Vec<FetchPartition>,
    /// Partitions of the session that are no longer fetched.
    pub forgotten: Vec<TopicPartition>,
}

/// One partition in a Fetch response.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct FetchedPartition {
    pub partition: TopicPartition,
    /// The id of the topic that the batches come from.
    pub topic_id: TopicId,
    pub error: ErrorCode,
    /// The leader's high watermark, or -1 if there is an error. The value is read before this fetch can advance it
    /// (ReplicaManager.readFromLog).
    pub high_watermark: i64,
    pub last_stable_offset: i64,
    /// The start of the leader's log.
    pub log_start_offset: i64,
    /// The epoch and end offset where the fetcher's log diverges from the leader's (KIP-595).
    pub diverging: Option<(i32, i64)>,
    /// The leader, if the error says that the client has asked the wrong broker (KIP-951).
    pub current_leader: Option<LeaderIdAndEpoch>,
    /// The producer id and first offset of each aborted transaction in the returned batches. Only filled for `read_committed` fetches.
    pub aborted: Vec<(i64, i64)>,
    /// The replica that the consumer should fetch from instead (KIP-392).
    pub preferred_read_replica: Option<i32>,
    pub batches: Vec<Rc<RecordBatch>>,
}

/// Which offset a ListOffsets request looks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum OffsetQuery {
    /// The log start offset.
    Earliest,
    /// The high watermark, or with `read_committed` the last stable offset.
    Latest,
    /// The first record at or after this time, in milliseconds.
    At(i64),
}

/// A broker in a Metadata response.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct BrokerInfo {
    pub id: i32,
    pub rack: Option<Rc<str>>,
}

/// A partition in a Metadata response.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PartitionMetadata {
    /// The partition's error code, which is LEADER_NOT_AVAILABLE if it has no leader.
    pub error: ErrorCode,
    pub partition: i32,
    /// The leader's broker id, or -1 if there is no leader.
    pub leader: i32,
    pub leader_epoch: i32,
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
}

/// A topic in a Metadata response.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TopicMetadata {
    pub error: ErrorCode,
    pub topic: Topic,
    pub topic_id: TopicId,
    /// The topic's partitions, sorted by number.
    pub partitions: Vec<PartitionMetadata>,
}

/// The response to a Metadata request.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MetadataResponse {
    /// The live brokers, as far as the responding broker knows.
    pub brokers: Vec<BrokerInfo>,
    /// The controller of a ZooKeeper cluster, or -1.
    pub controller: i32,
    /// The requested topics.
    pub topics: Vec<TopicMetadata>,
}

/// How the replicas of a new topic are assigned to brokers.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Placement {
    /// The controller chooses the brokers.
    Automatic { partitions: i32, replication_factor: i16 },
    /// An explicit list of brokers for each partition.
    Manual(Vec<Vec<i32>>),
    /// Copies the partition state of another cluster, including leaders and ISRs. Kafka has no such request.
    Existing(Vec<PartitionRegistration>),
}

/// A topic in a CreateTopics request.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CreatableTopic {
    pub topic: Topic,
    pub placement: Placement,
    pub configs: Configs,
}

/// The type of election in an ElectLeaders request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ElectionType {
    /// Elect the first assigned replica.
    Preferred,
    /// Accept a leader outside the ISR if no in-sync replica is available.
    Unclean,
}

/// An ISR change that a leader proposes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct AlterPartitionItem {
    pub partition: TopicPartition,
    pub(crate) topic_id: TopicId,
    pub leader_epoch: i32,
    pub partition_epoch: i32,
    pub new_isr: Vec<BrokerEpoch>,
}

/// The controller's response to a proposed ISR change, with the partition's current state.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct AlteredPartition {
    pub partition: TopicPartition,
    pub error: ErrorCode,
    pub leader: i32,
    pub(crate) leader_epoch: i32,
    pub isr: Vec<i32>,
    pub partition_epoch: i32,
}

impl AlteredPartition {
    /// Builds the response for one partition. `current` is the partition's state, or `None` if the partition doesn't exist.
    pub(crate) fn new(partition: &TopicPartition, error: ErrorCode, current: Option<&Rc<PartitionRegistration>>) -> AlteredPartition {
        AlteredPartition {
            partition: partition.clone(),
            error,
            leader: current.map_or(NO_LEADER, |r| r.leader),
            leader_epoch: current.map_or(-1, |r| r.leader_epoch),
            isr: current.map(|r| r.isr.clone()).unwrap_or_default(),
            partition_epoch: current.map_or(-1, |r| r.partition_epoch),
        }
    }
}

/// The epoch and leader of the controller quorum, as known to one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct QuorumLeader {
    pub epoch: i32,
    pub leader: Option<i32>,
}

/// A fetch of the metadata log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct FetchMetadataRequest {
    /// The voter or the broker that fetches.
    pub(crate) replica: i32,
    /// The quorum's epoch as far as the fetcher knows, or -1.
    pub epoch: i32,
    pub(crate) offset: i64,
    /// The epoch of the fetcher's last record; -1 for brokers, which hold only committed records.
    pub(crate) last_fetched_epoch: i32,
    /// The high watermark as far as the fetcher knows.
    pub(crate) high_watermark: i64,
    /// How long the leader may wait for new records.
    pub(crate) max_wait: Micros,
}

/// The response to a fetch of the metadata log.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct FetchMetadataResponse {
    pub(crate) error: ErrorCode,
    pub(crate) quorum: QuorumLeader,
    /// The leader's high watermark, or -1 on an error.
    pub(crate) high_watermark: i64,
    /// The epoch and end offset where the fetcher's log diverges from the leader's.
    pub(crate) diverging: Option<(i32, i64)>,
    pub batches: Vec<MetadataBatch>,
}

/// A broker's request to register with the controller.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct BrokerRegistrationRequest {
    pub(crate) broker: i32,
    /// Identifies the process that registers.
    pub(crate) incarnation: u64,
    pub rack: Option<Rc<str>>,
    /// The broker epoch of the last clean shutdown, or -1 (KIP-966).
    pub(crate) previous_epoch: i64,
    /// The log directories that are online.
    pub(crate) directories: Rc<[DirectoryId]>,
}

/// A request from one node to another. Large, rare payloads are boxed, since an enum is as large as its largest variant.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Request {
    /// Asks for the brokers and the given topics. If `topics` is empty, asks only for the brokers.
    Metadata { topics: Vec<Topic>, allow_auto_topic_creation: bool },
    /// A read-only request from a stock client. The response carries no data; the server for stock clients reads the data directly from the
    /// broker's state.
    Inquiry(ReadOnlyApi),
    /// Writes batches. `acks` is -1 (all), 0 or 1. `transactional_id` is set only in a transaction.
    Produce {
        transactional_id: Option<Rc<str>>,
        /// Whether the partition leaders add their partitions to the transaction. Before version 12, the producer does this itself
        /// (KIP-890).
        adds_partitions: bool,
        acks: i16,
        timeout: Micros,
        /// The topic ids known to the client. A recreated topic has a new id (KIP-516).
        topic_ids: SortedMap<Topic, TopicId>,
        #[serde(with = "record::recorded")]
        batches: Vec<(TopicPartition, RecordBatch)>,
    },
    /// Reads records.
    Fetch(FetchRequest),
    /// Looks up offsets; each partition comes with the client's leader epoch, or -1.
    ListOffsets { isolation: Isolation, partitions: Vec<(TopicPartition, i32, OffsetQuery)> },
    /// Asks for an epoch's end offset. Each entry is (partition, the client's current leader epoch, the requested epoch).
    OffsetForLeaderEpoch { partitions: Vec<(TopicPartition, i32, i32)> },
    /// Asks for a producer id.
    InitProducerId,
    /// A request to a group coordinator.
    Group(group::GroupRequest),
    /// A request about a transaction.
    Transaction(transaction::TransactionRequest),
    /// A request about a share group.
    Share(share::ShareRequest),
    /// An admin request. Brokers forward most of these to the controller.
    Admin(AdminRequest),
    /// Registers a broker with the controller.
    BrokerRegistration(BrokerRegistrationRequest),
    /// Keeps a broker's session alive, and requests fencing, unfencing or shutdown.
    BrokerHeartbeat {
        broker: BrokerEpoch,
        metadata_offset: i64,
        want_fence: bool,
        want_shut_down: bool,
        offline_directories: Vec<DirectoryId>,
    },
    /// Proposes ISR changes to the controller.
    AlterPartition { broker: BrokerEpoch, changes: Vec<AlterPartitionItem> },
    /// Reports which log directory holds each replica (KIP-858).
    AssignReplicasToDirs { broker: BrokerEpoch, replicas: Vec<(TopicPartition, TopicId, DirectoryId)> },
    /// Fetches `__cluster_metadata`. Both voters and brokers send this request.
    FetchMetadata(FetchMetadataRequest),
    /// Asks for a vote. With `pre_vote`, only asks whether the vote would be granted, without starting a new epoch (KIP-996).
    Vote { epoch: i32, candidate: i32, last_epoch: i32, end_offset: i64, pre_vote: bool },
    /// Announces the quorum's new leader.
    BeginQuorumEpoch { epoch: i32, leader: i32 },
    /// Announces that the quorum's leader resigns. `successors` lists the preferred next leaders, most up to date first.
    EndQuorumEpoch { epoch: i32, leader: i32, successors: Vec<i32> },
    /// Asks the controller for a block of producer ids.
    AllocateProducerIds { broker: BrokerEpoch },
    /// A request to ZooKeeper.
    Zk(zk::ZkRequest),
    /// A request from the controller to a broker in ZooKeeper mode.
    Control(zk::ControlRequest),
    /// Asks the controller of a ZooKeeper cluster to move partition leadership away from a broker that is shutting down.
    ControlledShutdown { broker: BrokerEpoch },
    /// A read-only request from a stock client that needs the state of another broker, or of the controller if `broker` is `None`. It
    /// succeeds once that node has responded to an [`Request::Inquiry`].
    Relay { broker: Option<i32>, api: ReadOnlyApi },
}

/// Read-only APIs that stock clients use and simulated clients don't.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ReadOnlyApi {
    ApiVersions,
    DescribeCluster,
    DescribeConfigs,
    DescribeGroups,
    DescribeLogDirs,
    DescribeProducers,
    DescribeQuorum,
    DescribeTopicPartitions,
    DescribeTransactions,
    ListGroups,
    ListPartitionReassignments,
    ListTransactions,
    /// Any other API. It is not simulated and gets an error response.
    Other,
}

impl ReadOnlyApi {
    /// The API that the request belongs to.
    pub(crate) fn api(self) -> Api {
        match self {
            ReadOnlyApi::ApiVersions => Api::ApiVersions,
            ReadOnlyApi::DescribeCluster => Api::DescribeCluster,
            ReadOnlyApi::DescribeConfigs => Api::DescribeConfigs,
            ReadOnlyApi::DescribeGroups => Api::DescribeGroups,
            ReadOnlyApi::DescribeLogDirs => Api::DescribeLogDirs,
            ReadOnlyApi::DescribeProducers => Api::DescribeProducers,
            ReadOnlyApi::DescribeQuorum => Api::DescribeQuorum,
            ReadOnlyApi::DescribeTopicPartitions => Api::DescribeTopicPartitions,
            ReadOnlyApi::DescribeTransactions => Api::DescribeTransactions,
            ReadOnlyApi::ListGroups => Api::ListGroups,
            ReadOnlyApi::ListPartitionReassignments => Api::ListPartitionReassignments,
            ReadOnlyApi::ListTransactions => Api::ListTransactions,
            ReadOnlyApi::Other => Api::Other,
        }
    }
}

/// An operation in an IncrementalAlterConfigs request (`AlterConfigOp`).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum AlterConfigOp {
    Set(Rc<str>),
    /// Resets the value to its default.
    Delete,
    /// Adds items to a list.
    Append(Rc<str>),
    /// Removes items from a list.
    Subtract(Rc<str>),
}

/// A request of the admin client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum AdminRequest {
    /// Creates topics.
    CreateTopics(Vec<CreatableTopic>),
    /// Adds partitions; `count` is the new total. If `replicas` is `None`, the controller places the new partitions.
    CreatePartitions { topic: Topic, count: i32, replicas: Option<Vec<Vec<i32>>> },
    /// Deletes topics.
    DeleteTopics(Vec<Topic>),
    /// Removes the records before an offset; goes to the partition's leader.
    DeleteRecords { partition: TopicPartition, offset: i64 },
    /// Sets a committed offset; becomes an OffsetCommit to the group's coordinator.
    AlterConsumerGroupOffsets { group: Rc<str>, partition: TopicPartition, offset: i64 },
    /// Sets the start offset of a share group; goes to the group's coordinator.
    AlterShareGroupOffsets { group: Rc<str>, partition: TopicPartition, offset: i64 },
    /// Changes configurations.
    AlterConfigs { resource: ConfigResource, configs: Vec<(Rc<str>, AlterConfigOp)> },
    /// Elects a leader.
    ElectLeaders { election: ElectionType, partition: TopicPartition },
    /// Moves a partition to these replicas; `None` cancels a running reassignment.
    AlterPartitionReassignments { partition: TopicPartition, replicas: Option<Vec<i32>> },
    /// Removes the registration of a broker that has left the cluster.
    UnregisterBroker { broker: i32 },
    /// Asks whether a request would succeed (`validateOnly`).
    Validate(Box<AdminRequest>),
}

/// The error of a rejected admin request (`ApiError`).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct AdminError {
    pub error: ErrorCode,
    /// Kafka's error message, if it adds anything to the error code.
    pub message: Option<Rc<str>>,
    /// The invalid configuration, if that was the cause.
    pub config: Option<Rc<ConfigError>>,
}

impl AdminError {
    /// The message that Kafka sends with the error, or `None` if it sends none.
    pub fn kafka_message(&self) -> Option<String> {
        self.message.as_deref().map(str::to_owned).or_else(|| self.config.as_deref().map(ConfigError::kafka_message))
    }

    /// Builds the error for an invalid topic name (`Topic.detectInvalidTopic`).
    pub fn invalid_topic_name(name: &str) -> AdminError {
        let reason = match name {
            "" => "the empty string is not allowed".to_owned(),
            "." | ".." => format!("'{name}' is not allowed"),
            _ if name.len() > 249 => format!("the length of '{name}' is longer than the max allowed length 249"),
            _ => format!("'{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"),
        };
        (ErrorCode::InvalidTopicException, format!("Topic name is invalid: {reason}")).into()
    }
}

impl From<ErrorCode> for AdminError {
    fn from(error: ErrorCode) -> AdminError {
        AdminError { error, message: None, config: None }
    }
}

impl From<(ErrorCode, String)> for AdminError {
    fn from((error, message): (ErrorCode, String)) -> AdminError {
        AdminError { error, message: Some(message.into()), config: None }
    }
}

/// One partition of a Produce response (`PartitionProduceResponse`).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ProducedPartition {
    pub partition: TopicPartition,
    pub error: ErrorCode,
    /// The offset of the batch's first record, or -1 if there is an error.
    pub base_offset: i64,
    /// The leader epoch in which the batch was written. Kafka does not send it; it tells observers which records were acknowledged.
    pub leader_epoch: i32,
    /// The partition's current leader. It accompanies NOT_LEADER_OR_FOLLOWER if the broker knows the leader (KIP-951).
    pub current_leader: Option<LeaderIdAndEpoch>,
    /// The response's `throttle_time_ms`: how long the broker does not read from the connection, because a quota is exceeded.
    pub throttle_time: Micros,
}

impl ProducedPartition {
    /// The response for a batch that was not appended.
    pub fn failed(partition: TopicPartition, error: ErrorCode) -> ProducedPartition {
        ProducedPartition { partition, error, base_offset: -1, leader_epoch: -1, current_leader: None, throttle_time: 0 }
    }
}

/// A partition's current leader and leader epoch. Sent as a hint to a client that contacted the wrong broker (KIP-951).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LeaderIdAndEpoch {
    pub leader_id: i32,
    pub leader_epoch: i32,
}

/// One partition of a ListOffsets response (`ListOffsetsPartitionResponse`).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ListedOffset {
    pub partition: TopicPartition,
    pub error: ErrorCode,
    /// The offset that was found, or -1 if there is an error or no record matches.
    pub offset: i64,
    /// The leader epoch of the offset, or -1 if it has none.
    pub leader_epoch: i32,
}

impl ListedOffset {
    /// The response for a partition that cannot be read.
    pub(crate) fn failed(partition: TopicPartition, error: ErrorCode) -> ListedOffset {
        ListedOffset { partition, error, offset: -1, leader_epoch: -1 }
    }
}

/// A response from one node to another. Large, rare payloads are boxed, since responses are moved more often than read.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Response {
    /// Confirms that an acks=0 request was written to the socket. The peer sends no response, so this one is generated locally.
    Written,
    /// The request failed as a whole.
    Error(ErrorCode),
    /// The brokers and the requested topics.
    Metadata(Box<MetadataResponse>),
    /// The response to a stock client's read-only request. It carries no data: the server for stock clients now reads the data from the
    /// broker's state.
    Inquiry,
    /// The outcome for each partition.
    Produce(Vec<ProducedPartition>),
    /// The records of each partition.
    Fetch(Vec<FetchedPartition>),
    /// The offset that was asked for in each partition.
    ListOffsets(Vec<ListedOffset>),
    /// One entry per partition: (partition, error, leader epoch, end offset of that epoch). Epoch and offset are -1 if undefined.
    OffsetForLeaderEpoch(Vec<(TopicPartition, ErrorCode, i32, i64)>),
    /// A producer id and its epoch.
    InitProducerId { error: ErrorCode, producer_id: i64, epoch: i16 },
    /// A response from a group coordinator.
    Group(Box<group::GroupResponse>),
    /// A response about a transaction.
    Transaction(transaction::TransactionResponse),
    /// A response about a share group.
    Share(Box<share::ShareResponse>),
    /// An administrator's request succeeded.
    Admin,
    /// The controller refused an administrator's request.
    Refused(Box<AdminError>),
    /// The epoch of the registered broker.
    BrokerRegistration { epoch: i64 },
    /// The broker's state as the controller sees it.
    BrokerHeartbeat { is_caught_up: bool, is_fenced: bool, should_shut_down: bool },
    /// The present state of each partition.
    AlterPartition { partitions: Vec<AlteredPartition> },
    /// The controller has recorded the directory assignments.
    AssignReplicasToDirs,
    /// Records of the metadata log, and the current quorum leader.
    FetchMetadata(Box<FetchMetadataResponse>),
    /// Whether the vote was granted.
    Vote { error: ErrorCode, quorum: QuorumLeader, granted: bool },
    /// Acknowledges the new leader.
    BeginQuorumEpoch { error: ErrorCode, quorum: QuorumLeader },
    /// Acknowledges the leader's resignation.
    EndQuorumEpoch { error: ErrorCode, quorum: QuorumLeader },
    /// A response from ZooKeeper.
    Zk(Box<zk::ZkResponse>),
    /// A broker's response to the controller in ZooKeeper mode, with an error code for each partition.
    Control { error: ErrorCode, partitions: Vec<PartitionError> },
    /// How many partitions the broker still leads.
    ControlledShutdown { remaining: i32 },
    /// A block of producer ids.
    AllocateProducerIds { first: i64, count: i32 },
    /// A Fetch response without partitions, because the client has exceeded its quota. It holds the throttle time.
    Throttled(Micros),
}

impl Request {
    /// Whether clients may send this request, as opposed to only cluster nodes.
    pub fn is_from_client(&self) -> bool {
        match self {
            Request::Produce { batches, .. } => batches.iter().all(|(_, batch)| batch.is_unmodified_client_batch()),
            Request::Share(request) => request.is_from_client(),
            Request::Admin(request) => request.is_from_client(),
            Request::Metadata { .. }
            | Request::Inquiry(_)
            | Request::Relay { .. }
            | Request::Fetch(_)
            | Request::ListOffsets { .. }
            | Request::OffsetForLeaderEpoch { .. }
            | Request::InitProducerId
            | Request::Group(_)
            | Request::Transaction(_) => true,
            _ => false,
        }
    }

    /// The APIs whose work the request does. Unless a share consumer commits explicitly, its ShareFetch also acknowledges records.
    pub fn apis(&self) -> impl Iterator<Item = Api> {
        let acknowledges = matches!(self, Request::Share(share::ShareRequest::Fetch(fetch)) if !fetch.acknowledgements.is_empty());
        [self.api()].into_iter().chain(acknowledges.then_some(Api::ShareAcknowledge))
    }

    /// The API that the request belongs to.
    pub fn api(&self) -> Api {
        match self {
            Request::Metadata { .. } => Api::Metadata,
            Request::Inquiry(api) | Request::Relay { api, .. } => api.api(),
            Request::Produce { .. } => Api::Produce,
            Request::Fetch(_) | Request::FetchMetadata(_) => Api::Fetch,
            Request::ListOffsets { .. } => Api::ListOffsets,
            Request::OffsetForLeaderEpoch { .. } => Api::OffsetForLeaderEpoch,
            Request::InitProducerId => Api::InitProducerId,
            Request::Group(request) => request.api(),
            Request::Transaction(request) => request.api(),
            Request::Share(request) => request.api(),
            Request::Admin(request) => request.api(),
            Request::BrokerRegistration { .. } => Api::BrokerRegistration,
            Request::BrokerHeartbeat { .. } => Api::BrokerHeartbeat,
            Request::AlterPartition { .. } => Api::AlterPartition,
            Request::AssignReplicasToDirs { .. } => Api::AssignReplicasToDirs,
            Request::AllocateProducerIds { .. } => Api::AllocateProducerIds,
            Request::Vote { .. } => Api::Vote,
            Request::BeginQuorumEpoch { .. } => Api::BeginQuorumEpoch,
            Request::EndQuorumEpoch { .. } => Api::EndQuorumEpoch,
            Request::Zk(request) => request.api(),
            Request::Control(request) => request.api(),
            Request::ControlledShutdown { .. } => Api::ControlledShutdown,
        }
    }
}

impl Response {
    /// Whether this is a valid type of response to a client's `request`. Always `false` for requests between cluster nodes.
    pub fn is_response_to(&self, request: &Request) -> bool {
        match (request, self) {
            (Request::Group(request), Response::Group(response)) => response.is_response_to(request),
            (Request::Transaction(request), Response::Transaction(response)) => response.is_response_to(request),
            (Request::Share(request), Response::Share(response)) => response.is_response_to(request),
            (Request::Metadata { .. }, Response::Metadata(_))
            | (Request::Inquiry(_) | Request::Relay { .. }, Response::Inquiry)
            | (Request::Produce { .. }, Response::Produce(_))
            | (Request::Fetch(_), Response::Fetch(_) | Response::Throttled(_))
            | (Request::ListOffsets { .. }, Response::ListOffsets(_))
            | (Request::OffsetForLeaderEpoch { .. }, Response::OffsetForLeaderEpoch(_))
            | (Request::InitProducerId, Response::InitProducerId { .. })
            | (Request::Admin(_), Response::Admin | Response::Refused(_)) => true,
            // These requests can fail as a whole. Other requests get an error for each partition or topic.
            (
                Request::Fetch(_)
                | Request::Group(_)
                | Request::Transaction(_)
                | Request::Share(_)
                | Request::Admin(_)
                | Request::Relay { .. },
                Response::Error(_),
            ) => true,
            _ => false,
        }
    }
}

impl AdminRequest {
    fn is_from_client(&self) -> bool {
        match self {
            AdminRequest::CreateTopics(topics) => topics.iter().all(|topic| !matches!(topic.placement, Placement::Existing(_))),
            AdminRequest::Validate(request) => request.is_from_client(),
            _ => true,
        }
    }

    /// Wraps the request in `Validate` if `validate_only` is set.
    pub fn with_validate_only(self, validate_only: bool) -> AdminRequest {
        if validate_only { AdminRequest::Validate(Box::new(self)) } else { self }
    }

    /// The API that the request belongs to.
    pub(crate) fn api(&self) -> Api {
        match self {
            AdminRequest::CreateTopics(_) => Api::CreateTopics,
            AdminRequest::CreatePartitions { .. } => Api::CreatePartitions,
            AdminRequest::DeleteTopics(_) => Api::DeleteTopics,
            AdminRequest::DeleteRecords { .. } => Api::DeleteRecords,
            AdminRequest::AlterConsumerGroupOffsets { .. } => Api::OffsetCommit,
            AdminRequest::AlterShareGroupOffsets { .. } => Api::AlterShareGroupOffsets,
            AdminRequest::AlterConfigs { .. } => Api::IncrementalAlterConfigs,
            AdminRequest::ElectLeaders { .. } => Api::ElectLeaders,
            AdminRequest::AlterPartitionReassignments { .. } => Api::AlterPartitionReassignments,
            AdminRequest::UnregisterBroker { .. } => Api::UnregisterBroker,
            AdminRequest::Validate(request) => request.api(),
        }
    }
}

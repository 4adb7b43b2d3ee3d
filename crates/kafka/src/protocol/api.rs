//! The APIs of Kafka's protocol (`ApiKeys`), and the operations of ZooKeeper.

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::fmt;
use strum::{IntoStaticStr, VariantArray};

/// The API that a request belongs to. Variants have the names that Kafka's protocol guide uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, IntoStaticStr, VariantArray)]
pub enum Api {
    Produce,
    Fetch,
    ListOffsets,
    Metadata,
    OffsetForLeaderEpoch,
    FindCoordinator,
    JoinGroup,
    SyncGroup,
    Heartbeat,
    LeaveGroup,
    ConsumerGroupHeartbeat,
    OffsetCommit,
    OffsetFetch,
    OffsetDelete,
    DeleteGroups,
    InitProducerId,
    AddPartitionsToTxn,
    TxnOffsetCommit,
    EndTxn,
    WriteTxnMarkers,
    ShareGroupHeartbeat,
    ShareFetch,
    ShareAcknowledge,
    AlterShareGroupOffsets,
    DeleteShareGroupOffsets,
    InitializeShareGroupState,
    ReadShareGroupState,
    WriteShareGroupState,
    DeleteShareGroupState,
    CreateTopics,
    DeleteTopics,
    CreatePartitions,
    DeleteRecords,
    IncrementalAlterConfigs,
    ElectLeaders,
    AlterPartitionReassignments,
    UnregisterBroker,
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
    BrokerRegistration,
    BrokerHeartbeat,
    AlterPartition,
    AssignReplicasToDirs,
    AllocateProducerIds,
    ControlledShutdown,
    Vote,
    BeginQuorumEpoch,
    EndQuorumEpoch,
    // This API and all those below it cannot be used in a scenario's `on` trigger.
    LeaderAndIsr,
    UpdateMetadata,
    StopReplica,
    #[strum(serialize = "createSession")]
    ZkCreateSession,
    #[strum(serialize = "closeSession")]
    ZkCloseSession,
    #[strum(serialize = "create /brokers/ids")]
    ZkRegisterBroker,
    #[strum(serialize = "create /controller")]
    ZkElectController,
    #[strum(serialize = "ping")]
    ZkPing,
    #[strum(serialize = "create /log_dir_event_notification")]
    ZkLogDirEvent,
    #[strum(serialize = "multi")]
    ZkMulti,
    #[strum(serialize = "other")]
    Other,
}

impl Api {
    /// The name in scenarios and logs, such as `Produce`.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// The APIs that a scenario can wait for with `on`.
    pub fn awaitable() -> impl Iterator<Item = Api> + Clone {
        Api::VARIANTS.iter().copied().take_while(|api| *api < Api::LeaderAndIsr)
    }

    /// Looks up an API by name among those that a scenario can wait for ([`Api::awaitable`]).
    pub fn find_awaitable(name: &str) -> Option<Api> {
        Api::awaitable().find(|api| api.name() == name)
    }
}

impl fmt::Display for Api {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

// An API is stored by its name, so that adding one does not invalidate stored worlds.
impl Serialize for Api {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for Api {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Api, D::Error> {
        let name = String::deserialize(deserializer)?;
        Api::VARIANTS.iter().copied().find(|api| api.name() == name).ok_or_else(|| de::Error::custom("unknown API"))
    }
}

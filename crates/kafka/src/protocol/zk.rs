//! The messages of ZooKeeper mode: between brokers and ZooKeeper, and from the controller to brokers.

use super::Api;
use crate::metadata::registration::PartitionRegistration;
use crate::metadata::znodes::ZkWrite;
use crate::metadata::{BrokerRegistration, MetadataImage};
use crate::record::{Topic, TopicId, TopicPartition};
use crate::sim::Micros;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// For each watched node, the zxid of the last change that a client has seen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct WatchedZxids {
    /// `/controller`.
    pub(crate) controller: i64,
    /// The children of `/brokers/ids`.
    pub(crate) brokers: i64,
    /// `/config/changes`.
    pub(crate) configs: i64,
    /// `/log_dir_event_notification`.
    pub(crate) log_dirs: i64,
}

/// A broker's request to ZooKeeper. There are no read requests: when a watch fires, its response carries the data.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ZkRequest {
    /// Creates a session if `session` is 0, or resumes an existing one.
    Connect { session: u64, timeout: Micros },
    /// Ends a session; its ephemeral nodes disappear at once.
    Close { session: u64 },
    /// Creates the ephemeral node `/brokers/ids/N`.
    Register { session: u64, broker: i32, rack: Option<Rc<str>> },
    /// Creates the ephemeral node `/controller` and increments `/controller_epoch`.
    Elect { session: u64, broker: i32 },
    /// A ping. ZooKeeper responds as soon as a watched node has changed, or after `max_wait` at the latest.
    Ping { session: u64, seen: WatchedZxids, max_wait: Micros },
    /// Creates a notification in `/log_dir_event_notification`.
    LogDirFailed { session: u64, broker: i32 },
    /// A set of writes from the controller with epoch `controller_epoch`. Either all of the writes take effect or none does.
    Multi { session: u64, controller_epoch: i32, writes: Rc<[ZkWrite]> },
}

impl ZkRequest {
    /// The API that the request belongs to.
    pub(crate) fn api(&self) -> Api {
        match self {
            ZkRequest::Connect { .. } => Api::ZkCreateSession,
            ZkRequest::Close { .. } => Api::ZkCloseSession,
            ZkRequest::Register { .. } => Api::ZkRegisterBroker,
            ZkRequest::Elect { .. } => Api::ZkElectController,
            ZkRequest::Ping { .. } => Api::ZkPing,
            ZkRequest::LogDirFailed { .. } => Api::ZkLogDirEvent,
            ZkRequest::Multi { .. } => Api::ZkMulti,
        }
    }

    /// The request's session id, or 0 if it creates a session.
    pub(crate) fn session(&self) -> u64 {
        match self {
            ZkRequest::Connect { session, .. }
            | ZkRequest::Close { session }
            | ZkRequest::Register { session, .. }
            | ZkRequest::Elect { session, .. }
            | ZkRequest::Ping { session, .. }
            | ZkRequest::LogDirFailed { session, .. }
            | ZkRequest::Multi { session, .. } => *session,
        }
    }
}

/// The response to a [`ZkRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ZkResponse {
    /// The session is established.
    Session { session: u64 },
    /// The session no longer exists.
    Expired,
    /// The session ended as requested.
    Closed,
    /// The broker is registered. Its broker epoch is the zxid of its ZooKeeper node.
    Registered { epoch: i64, image: Rc<MetadataImage> },
    /// The broker's node from a previous session still exists.
    NodeExists,
    /// The broker is now the controller. The response has all of ZooKeeper's metadata, and the topics marked for deletion.
    Elected { controller_epoch: i32, seen: WatchedZxids, image: Rc<MetadataImage>, deletions: Vec<Topic> },
    /// Another broker is the controller.
    NotElected,
    /// The state of the watched nodes.
    Watched { controller: i32, seen: WatchedZxids, image: Rc<MetadataImage>, log_dirs: Vec<i32> },
    /// The writes took effect.
    Written,
    /// The notification was created.
    NotificationCreated,
    /// Another controller has a higher epoch.
    ControllerMoved,
}

impl ZkResponse {
    /// Whether this is a watch response that reports no changes beyond the zxids in `seen`.
    pub fn is_unchanged_since(&self, seen: &WatchedZxids) -> bool {
        matches!(self, ZkResponse::Watched { seen: now, .. } if now == seen)
    }
}

/// A partition's state in a LeaderAndIsr or UpdateMetadata request.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PartitionState {
    pub partition: TopicPartition,
    pub(crate) topic_id: TopicId,
    pub(crate) registration: Rc<PartitionRegistration>,
}

/// A request from the controller to a broker.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ControlRequest {
    pub(crate) controller: i32,
    pub(crate) controller_epoch: i32,
    /// The epoch of the target broker.
    pub(crate) broker_epoch: i64,
    pub control: ControlRequestBody,
}

/// The API-specific part of a [`ControlRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ControlRequestBody {
    /// Tells the broker to become the leader or a follower of these partitions.
    LeaderAndIsr(Vec<PartitionState>),
    /// Replace the list of live brokers and the state of these partitions, and remove the deleted partitions.
    UpdateMetadata { brokers: Vec<(i32, BrokerRegistration)>, partitions: Vec<PartitionState>, deleted: Vec<TopicPartition> },
    /// Tells the broker to stop these replicas. The `bool` says whether to delete the replica's log too.
    StopReplica(Vec<(TopicPartition, bool)>),
}

impl ControlRequest {
    /// The API that the request belongs to.
    pub(crate) fn api(&self) -> Api {
        match self.control {
            ControlRequestBody::LeaderAndIsr(_) => Api::LeaderAndIsr,
            ControlRequestBody::UpdateMetadata { .. } => Api::UpdateMetadata,
            ControlRequestBody::StopReplica(_) => Api::StopReplica,
        }
    }
}

//! The broker configurations of the group coordinator.

use super::assignor::ServerAssignor;
use crate::sim::{Micros, SECOND};
use serde::{Deserialize, Serialize};

/// The group coordinator's configuration (GroupCoordinatorConfig).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct GroupConfig {
    /// `offsets.topic.num.partitions`.
    pub offsets_topic_num_partitions: i32,
    /// `group.initial.rebalance.delay.ms`.
    pub initial_rebalance_delay_ms: i64,
    /// `group.min.session.timeout.ms`.
    pub min_session_timeout_ms: i32,
    /// `group.max.session.timeout.ms`.
    pub max_session_timeout_ms: i32,
    /// `group.max.size`.
    pub max_size: i32,
    /// The settings for the consumer protocol (KIP-848), or `None` if the broker doesn't support that protocol.
    pub consumer: Option<ConsumerGroupConfig>,
    /// `offset.metadata.max.bytes`.
    pub offset_metadata_max_bytes: usize,
    /// `offsets.commit.timeout.ms`, which limits every write of the coordinator.
    pub commit_timeout: Micros,
    /// `offsets.retention.minutes`.
    pub offsets_retention_minutes: i64,
    /// `offsets.retention.check.interval.ms`.
    pub offsets_retention_check_interval_ms: i64,
}

impl GroupConfig {
    /// Whether this is the coordinator of Kafka 4 (CoordinatorRuntime), which came with the consumer protocol.
    pub(crate) fn has_runtime(&self) -> bool {
        self.consumer.is_some()
    }
}

impl Default for GroupConfig {
    fn default() -> Self {
        GroupConfig {
            offsets_topic_num_partitions: 50,
            initial_rebalance_delay_ms: 3_000,
            min_session_timeout_ms: 6_000,
            max_session_timeout_ms: 1_800_000,
            max_size: i32::MAX,
            consumer: Some(ConsumerGroupConfig::default()),
            offset_metadata_max_bytes: 4096,
            commit_timeout: 5 * SECOND,
            offsets_retention_minutes: 10_080,
            offsets_retention_check_interval_ms: 600_000,
        }
    }
}

/// The settings for groups that use the consumer protocol (`group.consumer.*`). A group can override some of them.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ConsumerGroupConfig {
    /// `group.consumer.session.timeout.ms`.
    pub session_timeout_ms: i32,
    /// `group.consumer.heartbeat.interval.ms`.
    pub heartbeat_interval_ms: i32,
    /// `group.consumer.assignment.interval.ms`: the minimum time between two target assignments (KIP-1263, since 4.3).
    pub assignment_interval_ms: i64,
    /// Whether an offset commit may carry an older member epoch (KIP-1251, since 4.3). The member must already have owned the committed
    /// partitions in that epoch.
    pub has_assignment_epochs: bool,
    /// `group.consumer.assignors`; the first is the default.
    pub assignors: Vec<ServerAssignor>,
    /// `group.consumer.max.size`.
    pub max_size: i32,
    /// `group.consumer.migration.policy`: whether a classic group is upgraded when a member joins with the consumer protocol.
    pub can_upgrade: bool,
    /// Whether a group goes back to the classic protocol once only classic members are left.
    pub can_downgrade: bool,
}

impl Default for ConsumerGroupConfig {
    fn default() -> Self {
        ConsumerGroupConfig {
            session_timeout_ms: 45_000,
            heartbeat_interval_ms: 5_000,
            assignment_interval_ms: 1_000,
            has_assignment_epochs: true,
            assignors: vec![ServerAssignor::Uniform, ServerAssignor::Range],
            max_size: i32::MAX,
            can_upgrade: true,
            can_downgrade: true,
        }
    }
}

/// How long a new member may wait in JoinGroup, in milliseconds (GroupMetadataManager.classicGroupNewMemberJoinTimeoutMs).
pub(crate) const NEW_MEMBER_JOIN_TIMEOUT_MS: i64 = 300_000;

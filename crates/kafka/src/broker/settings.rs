//! A broker's configuration, parsed and converted to the units used here.

use super::share::ShareSettings;
use super::truncation::TruncationProtocol;
use super::zk::ZkSettings;
use crate::config::Config;
use crate::group::config::GroupConfig;
use crate::sim::Micros;
use crate::transaction::config::TransactionConfig;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// A broker's static configuration. Most fields are named after their property in `server.properties`.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct BrokerSettings {
    pub heartbeat_interval: Micros,
    pub heartbeat_timeout: Micros,
    pub initial_registration_timeout: Micros,
    pub session_timeout: Micros,
    pub request_timeout: Micros,
    pub controller_socket_timeout: Micros,
    pub quorum_request_timeout: Micros,
    pub controlled_shutdown_enable: bool,
    pub replica_lag_time_max: Micros,
    pub replica_fetch_wait_max: Micros,
    pub replica_fetch_min_bytes: i32,
    pub replica_fetch_max_bytes: i32,
    pub replica_fetch_response_max_bytes: i32,
    pub replica_fetch_backoff: Micros,
    pub replica_socket_timeout: Micros,
    pub high_watermark_checkpoint_interval: Micros,
    pub start_offset_checkpoint_interval: Micros,
    pub min_insync_replicas: i32,
    /// Whether consumers are sent to a replica in their own rack (`replica.selector.class=…RackAwareReplicaSelector`).
    pub selects_replicas_by_rack: bool,
    pub auto_create_topics_enable: bool,
    pub num_partitions: i32,
    pub default_replication_factor: i16,
    pub offsets_topic_num_partitions: i32,
    pub offsets_topic_replication_factor: i16,
    pub offsets_topic_segment_bytes: i32,
    pub log_dirs: Vec<Rc<str>>,
    pub log_dir_failure_timeout: Micros,
    pub initial_task_delay: Micros,
    pub flush_scheduler_interval: Micros,
    pub retention_check_interval: Micros,
    /// `log.cleaner.backoff.ms`, or `None` if the log cleaner is off.
    pub cleaner_backoff: Option<Micros>,
    /// `server.properties`.
    pub server: Rc<Config>,
    /// The topic configuration defaults derived from `server.properties`.
    pub topic_defaults: Rc<Config>,
    /// Whether the high watermark stops advancing while the ISR is smaller than `min.insync.replicas`, as it does since Kafka 3.7.
    /// The same change limits that setting to the number of replicas (KAFKA-15583).
    pub min_isr_gates_high_watermark: bool,
    pub truncation: TruncationProtocol,
    pub groups: GroupConfig,
    pub transactions: TransactionConfig,
    pub share: ShareSettings,
    /// The ZooKeeper settings; `None` in KRaft mode.
    pub zk: Option<ZkSettings>,
}

//! The broker's transaction settings.

use crate::sim::{MILLISECOND, Micros, SECOND};
use serde::{Deserialize, Serialize};

/// The settings for transactions (TransactionLogConfig, AddPartitionsToTxnConfig). Both the transaction coordinator and partition leaders
/// use them.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TransactionConfig {
    /// `transaction.state.log.num.partitions`.
    pub num_partitions: i32,
    /// `transaction.state.log.replication.factor`.
    pub replication_factor: i16,
    /// `transaction.state.log.min.isr`.
    pub min_isr: i32,
    /// `transaction.state.log.segment.bytes`.
    pub segment_bytes: i32,
    /// `transaction.max.timeout.ms`.
    pub max_timeout_ms: i32,
    /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`.
    pub abort_interval: Micros,
    /// `add.partitions.to.txn.retry.backoff.ms`.
    pub add_partitions_backoff: Micros,
    /// `add.partitions.to.txn.retry.backoff.max.ms`.
    pub add_partitions_backoff_max: Micros,
    /// Whether a marker that comes too late is refused (since 4.2, KIP-1228).
    pub refuses_late_markers: bool,
}

impl Default for TransactionConfig {
    fn default() -> Self {
        TransactionConfig {
            num_partitions: 50,
            replication_factor: 3,
            min_isr: 2,
            segment_bytes: 104_857_600,
            max_timeout_ms: 900_000,
            abort_interval: 10 * SECOND,
            add_partitions_backoff: 20 * MILLISECOND,
            add_partitions_backoff_max: 100 * MILLISECOND,
            refuses_late_markers: true,
        }
    }
}

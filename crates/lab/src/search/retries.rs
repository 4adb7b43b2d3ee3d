//! Notes the retries and failures of a run's producers. Even if they did no harm, they can with other timing or more traffic.

use crate::kafka::errors::{ErrorCode, Exception};
use crate::kafka::fact::Fact;
use crate::world::World;
use crate::world::trace::TraceEntry;

/// What has happened to the writes of producers without transactions.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Retries {
    has_retry: bool,
    /// Whether a batch was retried although its producer's settings let a later batch overtake it.
    pub(super) can_reorder: bool,
    /// Whether a batch that may be stored was sent again, in a way that a broker can't recognize.
    pub(super) can_duplicate: bool,
    /// Whether a producer has given up on a record, and whether a record was acknowledged after that.
    pub(super) has_failure: bool,
    pub(super) has_ack_after_failure: bool,
}

impl Retries {
    pub(super) fn on_fact(&mut self, world: &World, TraceEntry { node, fact, .. }: &TraceEntry) {
        let config = || world.producer(*node).map(|producer| producer.client.config()).filter(|config| config.transactional_id.is_none());
        match fact {
            Fact::BatchRetried { error, .. } => {
                let Some(config) = config() else { return };
                self.has_retry = true;
                self.can_reorder |= !config.idempotence && config.max_in_flight > 1;
                self.can_duplicate |= !config.idempotence && *error != ErrorCode::NotEnoughReplicas;
            }
            Fact::RecordFailed { error, .. } => {
                let Some(config) = config() else { return };
                self.has_failure = true;
                // After a refusal, the batches in flight are sent again with a new epoch (`TransactionManager.handleFailedBatch`).
                self.can_duplicate |= config.idempotence && self.has_retry && *error != Exception::TimedOut;
            }
            Fact::RecordAcknowledged { .. } => self.has_ack_after_failure |= self.has_failure,
            _ => {}
        }
    }
}

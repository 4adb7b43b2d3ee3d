//! Notes the retries and failures of a run's producers. Even if they did no harm, they can with other timing or more traffic.

use crate::cluster::trace::TraceEntry;
use crate::kafka::clients::producer::ProducerConfig;
use crate::kafka::errors::{ErrorCode, Exception};
use crate::kafka::fact::Fact;
use crate::kafka::record::{RecordId, TopicPartition};
use crate::sim::{MILLISECOND, NodeId, SortedMap};
use crate::world::World;
use std::collections::BTreeSet;

/// How many more attempts a batch may need with other timing.
const RETRY_MARGIN: i32 = 2;

/// What has happened to the writes of producers. Duplicates, order and failures are noted only for those without transactions.
#[derive(Clone, Debug, Default)]
pub(super) struct Retries {
    has_retry: bool,
    /// How many retries each producer has made for a partition since its latest ack there.
    consecutive: SortedMap<(NodeId, TopicPartition), i32>,
    /// Whether such a number has come close to the producer's `retries`.
    pub(super) is_near_limit: bool,
    /// Whether a partition has fallen below its minimum ISR while a producer with few retries wrote to it. A request that waits for its
    /// ack blocks the connection, so the producer's other writes may not have reached the leader in that time.
    pub(super) can_be_refused: bool,
    /// For each producer without idempotence, the batches appended since its latest retry, each identified by its first record.
    stored_since_retry: SortedMap<NodeId, BTreeSet<RecordId>>,
    /// Whether a batch was retried although a later batch could overtake it, or could overtake its first attempt.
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
            Fact::BatchRetried { partition, error, .. } => {
                let count = self.consecutive.entry((*node, partition.clone())).or_default();
                *count += 1;
                self.is_near_limit |= world.producer(*node).is_some_and(|of| of.client.config().retries - *count < RETRY_MARGIN);
                let Some(config) = config() else { return };
                self.has_retry = true;
                self.stored_since_retry.extend((!config.idempotence).then(|| (*node, BTreeSet::new())));
                self.can_reorder |= !config.idempotence && config.max_in_flight > 1;
                self.can_duplicate |= !config.idempotence && *error != ErrorCode::NotEnoughReplicas;
            }
            // A request that has timed out can stay in its old connection, so one request in flight does not keep the order.
            Fact::Appended { partition, records, .. } if !self.stored_since_retry.is_empty() && world.leader(partition) == Some(node.0) => {
                let Some(first) = records.first() else { return };
                self.can_reorder |= self.stored_since_retry.get_mut(&NodeId(first.producer)).is_some_and(|stored| !stored.insert(*first));
            }
            Fact::IsrChanged { partition, to, .. } => {
                self.can_be_refused |= world.producers().any(|(node, of)| {
                    has_few_retries(of.client.config())
                        && is_below_min_isr(world, partition, to.len())
                        && world.ledger.recent_sends(*node).any(|sent| sent.partition == *partition)
                });
            }
            Fact::RecordFailed { error, .. } => {
                let Some(config) = config() else { return };
                self.has_failure = true;
                // After a refusal, the batches in flight are sent again with a new epoch (`TransactionManager.handleFailedBatch`).
                self.can_duplicate |= config.idempotence && self.has_retry && *error != Exception::TimedOut;
            }
            Fact::RecordAcknowledged { partition, .. } => {
                self.consecutive.remove(&(*node, partition.clone()));
                self.has_ack_after_failure |= self.has_failure;
            }
            _ => {}
        }
    }
}

/// Whether a producer that gets NOT_ENOUGH_REPLICAS can run out of retries while one request may still be waiting.
fn has_few_retries(config: &ProducerConfig) -> bool {
    config.acks < 0 && config.client.retry_backoff.max(MILLISECOND).saturating_mul(config.retries.into()) < config.client.request_timeout
}

/// Whether some replica would refuse writes as the leader of an ISR of this size. Brokers can differ in their minimum.
fn is_below_min_isr(world: &World, partition: &TopicPartition, size: usize) -> bool {
    world.brokers.values().any(|broker| {
        let configured = world.log_config(broker, &partition.topic).min_insync_replicas;
        broker.replicas.get(partition).is_some_and(|replica| size < replica.effective_min_isr(configured, &broker.settings))
    })
}

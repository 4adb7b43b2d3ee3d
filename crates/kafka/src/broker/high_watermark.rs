//! Advances a partition's high watermark (Partition.maybeIncrementLeaderHW).

use super::Broker;
use crate::effect::Effects;
use crate::fact::Fact;
use crate::record::{TopicPartition, is_internal};
use crate::sim::Micros;

impl Broker {
    /// If this broker leads the partition, advances the high watermark to the lowest log end offset of the in-sync replicas, and completes
    /// the requests waiting for it.
    pub(super) fn advance_high_watermark(&mut self, now: Micros, partition: &TopicPartition, out: &mut Effects) {
        let Some(replica) = self.replicas.get(partition).filter(|r| r.high_watermark < r.log.end_offset()) else { return };
        let Some(to) = replica.next_high_watermark(now, self.settings.replica_lag_time_max, &*self.image) else { return };
        let gated = self.settings.min_isr_gates_high_watermark;
        let min_isr = if gated { self.log_config(&partition.topic).min_insync_replicas } else { 0 };
        let Some(replica) = self.replicas.get_mut(partition) else { return };
        if replica.leader_state().is_none_or(|leader| leader.isr.len() < replica.effective_min_isr(min_isr, &self.settings)) {
            return;
        }
        let from = std::mem::replace(&mut replica.high_watermark, to);
        replica.log.producers.on_high_watermark_updated(to);
        out.fact(match is_internal(&partition.topic) {
            true => Fact::InternalRecordsCommitted { partition: partition.clone(), to },
            false => Fact::HighWatermarkAdvanced { partition: partition.clone(), from, to },
        });
        self.complete_produces(now, partition, out);
        self.complete_fetches(now, partition, out);
        self.complete_share_fetches(now, partition, out);
    }
}

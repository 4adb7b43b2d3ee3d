//! Adds history to logs in an instant, as if it had been written earlier. Kafka has no such request.

use super::Broker;
use crate::effect::Effects;
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::record::{History, RecordBatch, TopicPartition};
use crate::sim::Micros;
use std::rc::Rc;

impl Broker {
    /// The number of segments that `history` takes in a partition's log.
    pub fn history_segments(&self, partition: &TopicPartition, history: &History) -> i64 {
        let policy = self.read_log_config(&partition.topic).flush;
        history.total() / history.records_per_segment(policy.segment_bytes, policy.segment_ms) + 1
    }

    /// The batches that would continue the log of a partition that this broker leads.
    ///
    /// # Errors
    /// Fails as a Produce request would: if the broker is not the leader, or if the topic is compacted, because history has no keys.
    pub fn history_batches(&self, partition: &TopicPartition, history: &History) -> Result<Vec<Rc<RecordBatch>>, ErrorCode> {
        let (replica, config) = (self.leader_replica(partition, -1)?, self.read_log_config(&partition.topic));
        if config.is_compacted() {
            return Err(ErrorCode::InvalidRecord);
        }
        let per_batch = history.records_per_segment(config.flush.segment_bytes, config.flush.segment_ms);
        Ok(history.batches(per_batch, replica.log.end_offset(), replica.leader_epoch).map(Rc::new).collect())
    }

    /// Appends history if the replica is in the epoch of the batches, and ends where they begin. Otherwise it will have to fetch them.
    ///
    /// # Errors
    /// Fails if the history does not fit on the disk, and then appends nothing.
    pub fn append_history(
        &mut self,
        now: Micros,
        partition: &TopicPartition,
        history: &History,
        batches: &[Rc<RecordBatch>],
        out: &mut Effects,
    ) -> Result<(), ErrorCode> {
        let next = batches.first().map(|first| (first.base_offset, first.leader_epoch));
        let replica = self.replicas.get(partition).filter(|replica| next == Some((replica.log.end_offset(), replica.leader_epoch)));
        let Some((from, directory)) = replica.map(|replica| (replica.log.end_offset(), replica.log.directory)) else { return Ok(()) };
        if !self.has_space(now, directory, history.total_bytes()) {
            return Err(ErrorCode::KafkaStorageError);
        }
        let policy = self.log_config(&partition.topic).flush;
        let Some(replica) = self.replicas.get_mut(partition) else { return Ok(()) };
        batches.iter().for_each(|batch| replica.log.append_and_flush(batch.clone(), policy));
        replica.log.flush();
        if replica.leader_state().is_some() {
            out.fact(Fact::HistoryAdded { partition: partition.clone(), from, to: replica.log.end_offset(), bytes: history.total_bytes() });
            // The waiting fetches of the followers ask for what those are about to have.
            self.end_follower_sessions(out);
            self.advance_high_watermark(now, partition, out);
        }
        Ok(())
    }
}

//! Removes old records: by retention, by compaction, and on a DeleteRecords request.

use super::Broker;
use crate::effect::Effects;
use crate::errors::ErrorCode;
use crate::fact::{Fact, RemovalReason, StorageFailure};
use crate::protocol::Response;
use crate::record::{TopicPartition, is_internal};
use crate::sim::network::Ticket;
use crate::sim::{MILLISECOND, Micros};
use crate::timer::BrokerTimer;
use serde::{Deserialize, Serialize};

/// A DeleteRecords request that waits until every replica has advanced its log start offset (`DelayedDeleteRecords`).
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct DelayedDelete {
    ticket: Ticket,
    partition: TopicPartition,
    offset: i64,
}

impl Broker {
    /// Deletes old segments of the logs that are not compacted (`LogManager.cleanupLogs`).
    pub(super) fn check_retention(&mut self, now: Micros, out: &mut Effects) {
        self.clean(now, false, out);
        self.set_timer(now + self.settings.retention_check_interval.max(MILLISECOND), BrokerTimer::Retention, out);
    }

    /// Writes the log start offsets to disk (`LogManager.checkpointLogStartOffsets`).
    pub(super) fn checkpoint_start_offsets(&mut self, now: Micros, out: &mut Effects) {
        self.replicas.iter_mut().for_each(|(_, replica)| replica.log.checkpoint_start());
        self.set_timer(now + self.settings.start_offset_checkpoint_interval.max(MILLISECOND), BrokerTimer::StartOffsetCheckpoint, out);
    }

    /// Compacts logs (`LogCleaner.CleanerThread`). Also deletes the old segments of logs whose policy is both `compact` and `delete`.
    pub(super) fn run_cleaner(&mut self, now: Micros, out: &mut Effects) {
        self.clean(now, true, out);
        if let Some(backoff) = self.settings.cleaner_backoff {
            self.set_timer(now + backoff.max(MILLISECOND), BrokerTimer::Cleaner, out);
        }
    }

    fn clean(&mut self, now: Micros, compacted: bool, out: &mut Effects) {
        let partitions: Vec<TopicPartition> = self.replicas.keys().cloned().collect();
        for partition in partitions {
            let config = self.log_config(&partition.topic);
            let Some(replica) = self.replicas.get_mut(&partition).filter(|_| config.compaction.is_some() == compacted) else { continue };
            let now_ms = now / MILLISECOND;
            let (from, bytes, directory) = (replica.log.start_offset(), replica.log.size_bytes(), replica.log.directory);
            let removed = config.compaction.map(|c| replica.log.compact_if_dirty(now_ms, replica.last_stable_offset(), c));
            let deleted = replica.log.delete_old_segments(now_ms, replica.high_watermark, config.retention);
            let (to, freed, leads) = (replica.log.start_offset(), bytes - replica.log.size_bytes(), replica.leader_state().is_some());
            self.delete_files_later(now, config.file_delete_delay, directory, freed);
            if deleted.is_err() {
                self.report_storage_failure(now, directory, StorageFailure::MissingFile, out);
            }
            if !leads || is_internal(&partition.topic) {
                continue;
            }
            if let Some(removed) = removed.filter(|removed| !removed.is_empty()) {
                out.fact(Fact::LogCompacted { partition: partition.clone(), removed: removed.into() });
            }
            if to > from {
                out.fact(Fact::RecordsRemoved { partition, from, to, by: RemovalReason::Retention });
            }
        }
    }

    /// Advances the start offset of a log that this broker leads (`Partition.deleteRecordsOnLeader`).
    pub(super) fn on_delete_records(&mut self, ticket: Ticket, partition: &TopicPartition, offset: i64, out: &mut Effects) {
        match self.delete_records(partition, offset, out) {
            Ok(offset) => {
                self.deletes.push(DelayedDelete { ticket, partition: partition.clone(), offset });
                self.complete_delayed_deletes(out);
            }
            Err(error) => out.respond(ticket, Response::Error(error)),
        }
    }

    fn delete_records(&mut self, partition: &TopicPartition, offset: i64, out: &mut Effects) -> Result<i64, ErrorCode> {
        if is_internal(&partition.topic) {
            return Err(ErrorCode::InvalidTopicException);
        }
        let allowed = self.log_config(&partition.topic).allows_delete_records();
        let missing = self.missing_replica_error(partition);
        let replica = self.replicas.get_mut(partition).ok_or(missing)?;
        replica.leader_state().ok_or(ErrorCode::NotLeaderOrFollower)?;
        if !allowed {
            return Err(ErrorCode::PolicyViolation);
        }
        let offset = if offset == -1 { replica.high_watermark } else { offset };
        if !(0..=replica.high_watermark).contains(&offset) {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        let from = replica.log.start_offset();
        replica.log.advance_start_to(offset);
        if offset > from {
            out.fact(Fact::RecordsRemoved { partition: partition.clone(), from, to: offset, by: RemovalReason::DeleteRecords });
        }
        Ok(offset)
    }

    /// Completes each DeleteRecords request once all live replicas have advanced their log start offset to the requested offset
    /// (`Partition.lowWatermarkIfLeader`).
    pub(super) fn complete_delayed_deletes(&mut self, out: &mut Effects) {
        let deletes = std::mem::take(&mut self.deletes);
        for delete in deletes {
            let leader = self.replicas.get(&delete.partition).and_then(|replica| replica.leader_state());
            let Some(leader) = leader else {
                out.respond(delete.ticket, Response::Error(ErrorCode::NotLeaderOrFollower));
                continue;
            };
            let is_live = |id: &i32| self.image.brokers.get(id).is_some_and(|broker| !broker.fenced);
            if leader.followers.iter().all(|(id, follower)| follower.log_start_offset >= delete.offset || !is_live(id)) {
                out.respond(delete.ticket, Response::Admin);
            } else {
                self.deletes.push(delete);
            }
        }
    }
}

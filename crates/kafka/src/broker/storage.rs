//! The space on a broker's disk: what its logs take, and what happens when a log directory is full or a file is missing.

use super::{Broker, LogDirectory};
use crate::effect::Effects;
use crate::errors::ErrorCode;
use crate::fact::{Fact, StorageFailure};
use crate::log::Log;
use crate::record::{DirectoryId, TopicPartition};
use crate::sim::Micros;
use crate::timer::BrokerTimer;
use std::ops::Range;

impl Broker {
    /// All logs in a directory, whether they are open or only on disk.
    pub fn logs_in(&self, directory: DirectoryId) -> impl Iterator<Item = (&TopicPartition, &Log)> {
        let open = self.replicas.iter().map(|(partition, replica)| (partition, &replica.log));
        open.chain(self.disk.logs.iter().map(|(partition, (_, log))| (partition, log))).filter(move |(_, log)| log.directory == directory)
    }

    /// The bytes that are in use in a log directory. Deleted segments count until their files are gone.
    pub fn used_bytes(&self, now: Micros, directory: &LogDirectory) -> i64 {
        let used = self.logs_in(directory.id).map(|(_, log)| log.size_bytes()).sum::<i64>() + self.disk.deleted_bytes(now, directory.id);
        // The write that failed has taken the rest.
        self.disk.capacity.filter(|_| directory.failure == Some(StorageFailure::Full)).map_or(used, |capacity| used.max(capacity))
    }

    /// Whether `bytes` more fit into a directory.
    pub(super) fn has_space(&self, now: Micros, directory: DirectoryId, bytes: i64) -> bool {
        let Some(capacity) = self.disk.capacity else { return true };
        self.disk.directories.iter().any(|known| known.id == directory && self.used_bytes(now, known) + bytes <= capacity)
    }

    /// Checks that a write fits into the directory of a partition. Otherwise that directory is about to fail.
    pub(super) fn reserve_space(
        &mut self,
        now: Micros,
        partition: &TopicPartition,
        bytes: i64,
        out: &mut Effects,
    ) -> Result<(), ErrorCode> {
        let Some(directory) = self.disk.capacity.and_then(|_| self.log(partition)).map(|log| log.directory) else { return Ok(()) };
        if bytes == 0 || self.has_space(now, directory, bytes) {
            return Ok(());
        }
        self.report_storage_failure(now, directory, StorageFailure::Full, out);
        Err(ErrorCode::KafkaStorageError)
    }

    /// Lets the directory fail once the present handler has returned (`LogDirFailureChannel`).
    pub(super) fn report_storage_failure(&mut self, now: Micros, directory: DirectoryId, failure: StorageFailure, out: &mut Effects) {
        self.disk.directories.iter_mut().filter(|known| known.id == directory).for_each(|known| known.failure = Some(failure));
        self.set_timer(now, BrokerTimer::StorageFailure, out);
    }

    pub(super) fn on_storage_failure(&mut self, now: Micros, out: &mut Effects) {
        while let Some(index) = self.disk.directories.iter().position(|directory| directory.online && directory.failure.is_some()) {
            if !self.take_directory_offline(now, index, out) {
                return out.exit();
            }
        }
    }

    /// Returns false if the process can't start, because it can't write its metadata log.
    pub(super) fn can_write_metadata(&self, out: &mut Effects) -> bool {
        let full = self.disk.directories.first().filter(|directory| directory.failure == Some(StorageFailure::Full) && self.zk.is_none());
        full.inspect(|full| out.fact(Fact::DirectoryOffline { directory: full.name.clone(), cause: StorageFailure::Full })).is_none()
    }

    /// Notes segments that have been deleted. Their files stay for `file.delete.delay.ms`.
    pub(super) fn delete_files_later(&mut self, now: Micros, delay: Micros, directory: DirectoryId, bytes: i64) {
        self.disk.deleted.retain(|(gone_at, ..)| *gone_at > now);
        self.disk.deleted.extend((bytes > 0).then_some((now.saturating_add(delay), directory, bytes)));
    }

    /// Changes the size of each log directory. `None` means that they have no limit.
    pub fn set_capacity(&mut self, capacity: Option<i64>) {
        if capacity.is_none_or(|capacity| self.disk.capacity.is_none_or(|before| capacity > before)) {
            self.disk.directories.iter_mut().for_each(LogDirectory::on_space_freed);
        }
        self.disk.capacity = capacity;
    }

    /// Deletes the file of the segment that holds an offset. Returns the segment's base offset, or `None` if there is no such file.
    pub fn unlink_segment(&mut self, partition: &TopicPartition, offset: i64) -> Option<i64> {
        let open = self.replicas.get_mut(partition).map(|replica| &mut replica.log);
        open.or_else(|| self.disk.logs.get_mut(partition).map(|(_, log)| log))?.unlink_segment(offset)
    }

    /// Drops the deleted segments of the logs that are not open, and returns the offsets that are lost with them.
    pub fn drop_unlinked_segments(&mut self) -> Vec<(TopicPartition, Range<i64>)> {
        let mut lost = Vec::new();
        for (partition, (_, log)) in &mut self.disk.logs {
            for offsets in log.drop_unlinked() {
                self.disk.directories.iter_mut().filter(|known| known.id == log.directory).for_each(LogDirectory::on_space_freed);
                lost.push((partition.clone(), offsets));
            }
        }
        lost
    }
}

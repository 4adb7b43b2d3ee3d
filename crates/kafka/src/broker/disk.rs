//! A broker's disk: log directories, directory failures, power loss, latency and bandwidth.

use super::replica::ReplicaRole;
use super::{Broker, BrokerState};
use crate::effect::{Channel, Effects, Incoming, Reply};
use crate::fact::{Fact, StorageFailure};
use crate::log::Log;
use crate::metadata::registration::NO_LEADER;
use crate::protocol::{Request, Response};
use crate::record::{DirectoryId, TopicId, TopicPartition};
use crate::sim::network::{Payload, Ticket};
use crate::sim::{MILLISECOND, Micros, SortedMap, transfer_time};
use crate::timer::BrokerTimer;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// How long a broker collects directory assignments before it sends them in one AssignReplicasToDirs request
/// (`AssignmentsManagerDeadlineFunction`).
const ASSIGNMENT_DELAY: Micros = 100 * MILLISECOND;

/// A directory of `log.dirs`.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct LogDirectory {
    pub name: Rc<str>,
    /// The `directory.id` in its `meta.properties`.
    pub id: DirectoryId,
    pub online: bool,
    /// Whether the directory's failure has been reported to the controller.
    reported: bool,
    /// The error that has taken the directory offline with its files intact. `None` if it is online, or if its files are lost.
    pub failure: Option<StorageFailure>,
}

impl LogDirectory {
    fn new(name: Rc<str>, id: DirectoryId) -> LogDirectory {
        LogDirectory { name, id, online: true, reported: false, failure: None }
    }

    pub(super) fn on_space_freed(&mut self) {
        if self.failure == Some(StorageFailure::Full) {
            self.failure = Some(StorageFailure::WasFull);
        }
    }
}

/// The persistent state of a broker, which survives a restart.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Disk {
    /// The logs that are not open in a running broker process.
    pub(crate) logs: SortedMap<TopicPartition, (TopicId, Log)>,
    /// The `replication-offset-checkpoint`.
    pub high_watermarks: SortedMap<TopicPartition, i64>,
    /// The broker epoch stored by a clean shutdown, or `None` after an unclean shutdown. A stored epoch proves that no records were lost
    /// (`CleanShutdownFileHandler`).
    pub(crate) clean_shutdown_epoch: Option<i64>,
    /// The log directories. The first one holds the metadata log.
    pub directories: Vec<LogDirectory>,
    /// Time that each write takes.
    pub latency: Micros,
    formatted_count: u32,
    /// The bytes per second that the disk can write, or read from outside the page cache.
    pub rate: Option<i64>,
    /// The size of each log directory.
    pub capacity: Option<i64>,
    /// The segments whose files are about to be deleted: when, where, and their size.
    pub(super) deleted: Vec<(Micros, DirectoryId, i64)>,
}

impl Disk {
    /// An empty disk with formatted log directories.
    pub(crate) fn formatted(broker: i32, names: &[Rc<str>]) -> Disk {
        let mut disk = Disk::default();
        for name in names {
            let id = disk.new_id(broker);
            disk.directories.push(LogDirectory::new(name.clone(), id));
        }
        disk
    }

    fn new_id(&mut self, broker: i32) -> DirectoryId {
        self.formatted_count += 1;
        DirectoryId((u64::from(broker.unsigned_abs()) << 32) | u64::from(self.formatted_count))
    }

    /// Replaces the disk with an empty one whose directories have new ids. Returns (partition, log end offset, log start offset) for each
    /// partition that lost records.
    pub fn replace(&mut self, broker: i32) -> Vec<(TopicPartition, i64, i64)> {
        let lost = self.logs.iter().map(|(p, (_, log))| (p.clone(), log.end_offset(), log.start_offset()));
        let lost = lost.filter(|(_, end, start)| end > start).collect();
        let names: Vec<Rc<str>> = self.directories.iter().map(|d| d.name.clone()).collect();
        let formatted = self.formatted_count;
        *self = Disk { formatted_count: formatted, rate: self.rate, capacity: self.capacity, ..Disk::default() };
        for name in names {
            let id = self.new_id(broker);
            self.directories.push(LogDirectory::new(name, id));
        }
        lost
    }

    /// Discards all unflushed data. `keep` overrides this: it lists the partitions that lose records, each with its first lost offset.
    /// Returns (partition, old log end offset, new log end offset) for each partition that lost records.
    pub fn lose_power(&mut self, keep: Option<&[(TopicPartition, i64)]>) -> Vec<(TopicPartition, i64, i64)> {
        let mut lost = Vec::new();
        for (partition, (_, log)) in &mut self.logs {
            let from = log.end_offset();
            match keep {
                None => log.lose_power(None),
                Some(keep) => match keep.iter().find(|(p, _)| p == partition) {
                    Some((_, records)) => log.lose_power(Some(*records)),
                    None => continue,
                },
            }
            if log.end_offset() < from {
                lost.push((partition.clone(), from, log.end_offset()));
            }
        }
        lost
    }

    /// Replaces failed directories by empty ones, as an administrator does before restarting the broker. Intact ones stay.
    fn replace_failed(&mut self, broker: i32) {
        for i in 0..self.directories.len() {
            if self.directories[i].failure.is_some() {
                self.directories[i] = LogDirectory::new(self.directories[i].name.clone(), self.directories[i].id);
            } else if !self.directories[i].online {
                let id = self.new_id(broker);
                let directory = &mut self.directories[i];
                (directory.id, directory.online, directory.reported) = (id, true, false);
            }
        }
    }

    /// Whether a log directory is offline with its files intact.
    pub fn has_storage_failure(&self) -> bool {
        self.directories.iter().any(|directory| directory.failure.is_some())
    }

    /// Whether a log directory is offline because a write found no space.
    pub fn has_been_full(&self) -> bool {
        self.directories.iter().any(|directory| matches!(directory.failure, Some(StorageFailure::Full | StorageFailure::WasFull)))
    }

    /// The size of the deleted segments whose files are still in a directory.
    pub fn deleted_bytes(&self, now: Micros, directory: DirectoryId) -> i64 {
        self.deleted.iter().filter(|(gone_at, id, _)| *id == directory && *gone_at > now).map(|(.., bytes)| bytes).sum()
    }

    fn online_ids(&self) -> Rc<[DirectoryId]> {
        self.directories.iter().filter(|d| d.online).map(|d| d.id).collect()
    }

    fn offline_ids(&self) -> Vec<DirectoryId> {
        self.directories.iter().filter(|d| !d.online).map(|d| d.id).collect()
    }
}

/// Something that waits for a slow disk.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) enum DiskWrite {
    Request(Incoming),
    Reply(Reply),
    /// A fetch response whose records are not in the page cache.
    Response(Ticket, Response),
}

impl DiskWrite {
    fn bytes(&self) -> i64 {
        match self {
            DiskWrite::Request(incoming) => incoming.request.record_bytes(),
            DiskWrite::Reply(reply) => reply.result.as_ref().map_or(0, Payload::record_bytes),
            DiskWrite::Response(_, response) => response.record_bytes(),
        }
    }
}

impl Broker {
    pub(super) fn mount_disk(&mut self) {
        self.disk.replace_failed(self.id);
        // Loading the logs removes the files that were waiting for their deletion (`LogLoader.removeTempFilesAndCollectSwapFiles`).
        self.disk.deleted.clear();
    }

    /// Loads the logs on the disk before the broker serves requests.
    pub(super) fn load_logs(&mut self) {
        for (_, (_, log)) in &mut self.disk.logs {
            log.load();
        }
    }

    /// The online log directories to list in the broker's registration.
    pub(super) fn registered_directories(&self) -> Rc<[DirectoryId]> {
        self.disk.online_ids()
    }

    /// The failed log directories for the next heartbeat.
    pub(super) fn offline_directories(&self) -> Vec<DirectoryId> {
        self.disk.offline_ids()
    }

    /// Marks these failed directories as reported, after the controller has received them in a heartbeat.
    pub(super) fn mark_directories_reported(&mut self, reported: &[DirectoryId]) {
        for directory in self.disk.directories.iter_mut().filter(|d| reported.contains(&d.id)) {
            directory.reported = true;
        }
    }

    /// Chooses a directory for a new log: `assigned` if it is online, otherwise the one with the fewest logs (`LogManager.nextLogDirs`).
    pub(super) fn directory_for(&self, assigned: DirectoryId) -> DirectoryId {
        let mut best: Option<(usize, DirectoryId)> = None;
        for directory in self.disk.directories.iter().filter(|d| d.online) {
            if directory.id == assigned || self.disk.directories.len() == 1 {
                return directory.id;
            }
            let held = self.replicas.values().filter(|r| r.log.directory == directory.id).count();
            let waiting = self.disk.logs.values().filter(|(_, log)| log.directory == directory.id).count();
            if best.is_none_or(|(count, _)| held + waiting < count) {
                best = Some((held + waiting, directory.id));
            }
        }
        best.map_or(DirectoryId::UNASSIGNED, |(_, id)| id)
    }

    /// Fails a log directory, whose files are lost. Returns false if the broker must stop.
    pub fn fail_directory(&mut self, now: Micros, name: &str, out: &mut Effects) -> bool {
        self.disk.directories.iter().position(|d| *d.name == *name).is_none_or(|index| self.take_directory_offline(now, index, out))
    }

    /// Stops using a log directory (`ReplicaManager.handleLogDirFailure`). Returns false if the broker must stop, because the directory was
    /// the last one online or holds the metadata log.
    pub(super) fn take_directory_offline(&mut self, now: Micros, index: usize, out: &mut Effects) -> bool {
        let LogDirectory { id, name: directory, failure, .. } = self.disk.directories[index].clone();
        self.disk.directories[index].online = false;
        self.disk.clean_shutdown_epoch = None;
        self.disk.logs.retain(|_, (_, log)| log.directory != id || failure.is_some());
        let gone: Vec<TopicPartition> =
            self.replicas.iter().filter(|(_, r)| r.log.directory == id).map(|(partition, _)| partition.clone()).collect();
        out.fact(match failure {
            Some(cause) => Fact::DirectoryOffline { directory, cause },
            None => Fact::DirectoryFailed { broker: self.id, directory, partitions: gone.clone() },
        });
        for partition in gone {
            let was_leader = self.replicas.get(&partition).is_some_and(|r| r.leader_state().is_some());
            if let Some(replica) = self.replicas.get_mut(&partition) {
                self.offline.insert(partition.clone(), (replica.topic_id, id));
                let (from, to) = (replica.log.end_offset(), replica.log.start_offset());
                if from > to && failure.is_none() {
                    out.fact(Fact::DataLost { partition: partition.clone(), from, to });
                }
                replica.role = ReplicaRole::Follower { leader: NO_LEADER };
            }
            self.on_leadership_lost(now, &partition, was_leader, out);
            match self.replicas.remove(&partition).filter(|_| failure.is_some()) {
                Some(mut replica) => {
                    replica.log.crash();
                    self.disk.logs.insert(partition, (replica.topic_id, replica.log));
                }
                None => _ = self.disk.high_watermarks.remove(&partition),
            }
        }
        let has_metadata_log = index == 0 && self.zk.is_none();
        if has_metadata_log || self.disk.directories.iter().all(|d| !d.online) {
            return false;
        }
        if self.zk.is_some() {
            self.report_log_dir_failure(out);
            return true;
        }
        if self.state != BrokerState::NotRunning && self.epoch >= 0 {
            self.schedule_heartbeat(now, 0, out);
        }
        self.set_timer(now + self.settings.log_dir_failure_timeout, BrokerTimer::DirectoryFailure, out);
        true
    }

    /// Stops the broker if it could not report a failed directory to the controller in time (`BrokerLifecycleManager`).
    pub(super) fn on_directory_deadline(&mut self, now: Micros, out: &mut Effects) {
        if self.disk.directories.iter().any(|d| !d.online && !d.reported) {
            self.stop(now, out);
        }
    }

    /// Queues a directory assignment for a replica, because the controller's metadata lists a different log directory for it.
    pub(super) fn queue_directory_assignment(&mut self, partition: &TopicPartition) {
        if !self.unassigned.contains(partition) {
            self.unassigned.push(partition.clone());
        }
    }

    /// Schedules an AssignReplicasToDirs request if any assignments are queued.
    pub(super) fn schedule_assignment(&self, now: Micros, out: &mut Effects) {
        if !self.unassigned.is_empty() {
            self.set_timer(now + ASSIGNMENT_DELAY, BrokerTimer::AssignDirectories, out);
        }
    }

    /// Sends the queued directory assignments to the controller. As in `AssignmentsManager`, only one request is in flight at a time.
    pub(super) fn assign_directories(&mut self, out: &mut Effects) {
        if self.assignment_in_flight || self.epoch < 0 || self.unassigned.is_empty() {
            return;
        }
        // If no controller is known, the assignments stay queued until metadata from the next controller arrives.
        let Some(controller) = self.controller() else { return };
        let image = self.image.clone();
        let mut replicas = Vec::new();
        for partition in std::mem::take(&mut self.unassigned) {
            // The directory may have failed meanwhile. The controller then takes the replica out of the ISR.
            let online = self.replicas.get(&partition).map(|replica| (replica.topic_id, replica.log.directory));
            let Some((topic_id, directory)) = online.or(self.offline.get(&partition).copied()) else { continue };
            let known = image.partition(&partition).map_or(DirectoryId::UNASSIGNED, |r| r.directory(self.id));
            if known != directory {
                replicas.push((partition, topic_id, directory));
            }
        }
        if replicas.is_empty() {
            return;
        }
        self.assignment_in_flight = true;
        let request = Request::AssignReplicasToDirs { broker: self.identity(), replicas };
        out.call(controller, Channel::Control, request, self.settings.controller_socket_timeout);
    }

    pub(super) fn on_assign_directories_reply(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        self.assignment_in_flight = false;
        let Request::AssignReplicasToDirs { replicas, .. } = &*reply.request else { return };
        if !matches!(reply.result, Ok(Response::AssignReplicasToDirs)) {
            self.unassigned.extend(replicas.iter().map(|(partition, ..)| partition.clone()));
        }
        self.schedule_assignment(now, out);
    }

    /// Flushes the logs that have waited for `flush.ms` (`LogManager.flushDirtyLogs`).
    pub(super) fn flush_dirty_logs(&mut self, now: Micros, out: &mut Effects) {
        let partitions: Vec<TopicPartition> = self.replicas.keys().cloned().collect();
        for partition in partitions {
            let interval = self.log_config(&partition.topic).flush_interval;
            let Some(replica) = self.replicas.get_mut(&partition) else { continue };
            if now - replica.log.flushed_at >= interval {
                replica.log.flush();
                replica.log.flushed_at = now;
            }
        }
        self.set_timer(now.saturating_add(self.settings.flush_scheduler_interval), BrokerTimer::Flush, out);
    }

    /// Queues a write if the disk is slow. Otherwise returns the write, for the caller to perform immediately.
    pub(super) fn wait_for_disk(&mut self, now: Micros, write: DiskWrite, out: &mut Effects) -> Option<DiskWrite> {
        // The page cache and read-ahead hide the time of one transfer, so each waits only for those before it.
        let transferred_at = self.disk.rate.map_or(now, |rate| {
            let free_at = self.disk_free_at.max(now);
            self.disk_free_at = free_at.saturating_add(transfer_time(write.bytes(), rate));
            free_at
        });
        if self.disk.latency == 0 && self.writes.is_empty() && transferred_at == now {
            return Some(write);
        }
        // A disk performs writes sequentially.
        let free_at = self.writes.back().map_or(now, |(due, _)| *due);
        let due = free_at.max(transferred_at) + self.disk.latency;
        self.writes.push_back((due, write));
        self.set_timer(due, BrokerTimer::Write, out);
        None
    }

    pub(super) fn finish_writes(&mut self, now: Micros, out: &mut Effects) {
        while self.writes.front().is_some_and(|(due, _)| *due <= now) {
            let Some((_, write)) = self.writes.pop_front() else { return };
            match write {
                DiskWrite::Request(incoming) => self.dispatch_request(now, incoming, out),
                DiskWrite::Reply(reply) => self.on_fetch_reply(now, &reply, out),
                DiskWrite::Response(ticket, response) => out.respond(ticket, response),
            }
        }
    }
}

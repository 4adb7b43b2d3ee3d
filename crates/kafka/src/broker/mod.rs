//! A broker's state, in memory and on disk. The submodules handle its requests, replies and timers.

mod apis;
mod cleanup;
mod coordinator;
pub mod describe_configs;
mod disk;
pub use disk::{Disk, LogDirectory};
mod fetch;
mod fetcher;
mod high_watermark;
mod history;
mod isr;
mod lifecycle;
pub mod log_config;
mod metadata;
mod produce;
mod quota;
mod rate;
mod refuse;
pub mod replica;
pub mod settings;
pub mod share;
mod storage;
pub mod throttle;
pub mod traffic;
mod transactions;
pub mod truncation;
pub mod zk;

use crate::effect::{CallId, Effects};
use crate::errors::ErrorCode;
use crate::fetch_session::FetchSession;
use crate::group::coordinator::GroupCoordinator;
use crate::log::Log;
use crate::metadata::MetadataImage;
use crate::protocol::{BrokerEpoch, QuorumLeader, Request};
use crate::record::{DirectoryId, Topic, TopicId, TopicPartition};
use crate::sim::network::Ticket;
use crate::sim::{Micros, NodeId, Observed, SortedMap};
use crate::timer::{Alarm, BrokerTimer, Timer};
use crate::transaction::coordinator::TransactionCoordinator;
use fetch::DelayedFetch;
use fetcher::Fetcher;
pub use log_config::LogConfig;
use log_config::LogConfigCache;
use produce::DelayedProduce;
use replica::Replica;
use serde::{Deserialize, Serialize};
use settings::BrokerSettings;
use share::BrokerShareState;
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;
use zk::ZkClient;

/// The state of a broker's process (`BrokerState`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum BrokerState {
    NotRunning,
    /// Registering, or catching up with the metadata log.
    Starting,
    Running,
    /// The broker is moving its partition leaderships to other brokers before it stops.
    ControlledShutdown,
}

/// A request being forwarded to the controller.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct Forwarded {
    ticket: Ticket,
    deadline: Micros,
}

/// A Kafka broker: the state of its process, and its disk.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Broker {
    pub id: i32,
    pub rack: Option<Rc<str>>,
    pub settings: BrokerSettings,
    pub state: BrokerState,
    /// How many times the process has started.
    pub incarnation: u64,
    /// The broker epoch from the current registration, or -1 if the broker is not registered.
    pub epoch: i64,
    /// The cluster metadata, as far as this broker has read the metadata log.
    pub image: Rc<MetadataImage>,
    /// The quorum epoch of the last record in `image`.
    metadata_epoch: i32,
    pub disk: Disk,
    /// The replicas that this broker hosts. While the process is down, the map is empty and the logs are in `disk`.
    /// They are boxed, so that a lookup among hundreds touches little memory.
    pub replicas: SortedMap<TopicPartition, Box<Replica>>,
    pub groups: GroupCoordinator,
    pub transactions: TransactionCoordinator,
    /// State for share groups.
    pub share: Box<BrokerShareState>,
    /// Whether the broker is fenced, according to the last heartbeat response.
    pub fenced: bool,
    /// State for ZooKeeper mode; `None` in KRaft mode.
    pub zk: Option<Box<ZkClient>>,
    /// The last known leader of the controller quorum.
    pub quorum: QuorumLeader,
    /// The node ids of all controllers. While the quorum leader is unknown or unresponsive, the broker fetches metadata from each in turn.
    controllers: Vec<NodeId>,
    /// The controller in the same process. The broker reads its metadata log, and learns of a new leader from it.
    pub combined_controller: Option<NodeId>,
    bootstrap_index: usize,
    leader_is_unresponsive: bool,
    lifecycle_timer_id: u32,
    caught_up: bool,
    publishing: bool,
    #[serde(skip)]
    log_configs: LogConfigCache,
    fetchers: SortedMap<i32, Fetcher>,
    fetches: SortedMap<Ticket, DelayedFetch>,
    /// The fetch sessions, keyed by connection id. After a failure, a client opens a new connection and so starts a new session.
    fetch_sessions: SortedMap<u64, FetchSession>,
    requests_due: Alarm,
    produces: SortedMap<Ticket, DelayedProduce>,
    /// The injected errors that replace the acknowledgements of these produce requests.
    errors_after_append: SortedMap<Ticket, ErrorCode>,
    deletes: Vec<cleanup::DelayedDelete>,
    alter_in_flight: bool,
    /// Whether the timer that sends the next AlterPartition request is set.
    alter_timer_set: bool,
    /// Whether an ISR change may be waiting to be sent.
    has_unsent_isr_change: bool,
    forwarded: SortedMap<CallId, Forwarded>,
    waiting_forwards: Vec<(Forwarded, Rc<Request>)>,
    forward_timer_set: bool,
    coordinator_appends: VecDeque<coordinator::UncommittedAppend>,
    transactional: transactions::PendingTransactionWork,
    producer_ids: std::ops::Range<i64>,
    pending_producer_id_requests: Vec<Ticket>,
    auto_creating: BTreeSet<Topic>,
    /// Partitions whose log directory has failed (KAFKA_STORAGE_ERROR), each with the ids of its topic and of that directory.
    offline: SortedMap<TopicPartition, (TopicId, DirectoryId)>,
    /// Partitions to mark as failed as soon as this broker becomes their follower.
    partitions_to_fail: BTreeSet<TopicPartition>,
    /// Replicas whose log directory has not been reported to the controller yet.
    unassigned: Vec<TopicPartition>,
    assignment_in_flight: bool,
    /// Writes queued for a slow disk, each with its completion time.
    writes: VecDeque<(Micros, disk::DiskWrite)>,
    /// When the disk has transferred all bytes that it was given.
    disk_free_at: Micros,
    quotas: quota::ClientQuotas,
    throttled: throttle::ThrottledTraffic,
    #[serde(skip)]
    pub traffic: Observed<traffic::Traffic>,
}

impl Broker {
    /// Creates a broker that has never run.
    pub fn new(id: i32, rack: Option<Rc<str>>, settings: BrokerSettings, controllers: Vec<NodeId>) -> Broker {
        let groups = GroupCoordinator::new(settings.groups.clone());
        let transactions = TransactionCoordinator::new(settings.transactions.clone());
        let zk = settings.zk.clone().map(|zk| Box::new(ZkClient::new(zk)));
        let disk = Disk::formatted(id, &settings.log_dirs);
        // A single controller is always the leader.
        let leader = if let [only] = controllers[..] { Some(only.0) } else { None };
        Broker {
            id,
            rack,
            settings,
            state: BrokerState::NotRunning,
            incarnation: 0,
            epoch: -1,
            image: Rc::default(),
            metadata_epoch: 0,
            disk,
            replicas: SortedMap::new(),
            groups,
            transactions,
            share: Box::default(),
            fenced: true,
            zk,
            quorum: QuorumLeader { epoch: -1, leader },
            controllers,
            combined_controller: None,
            bootstrap_index: 0,
            leader_is_unresponsive: false,
            lifecycle_timer_id: 0,
            caught_up: false,
            publishing: false,
            log_configs: LogConfigCache::default(),
            fetchers: SortedMap::new(),
            fetches: SortedMap::new(),
            fetch_sessions: SortedMap::new(),
            requests_due: Alarm::default(),
            produces: SortedMap::new(),
            errors_after_append: SortedMap::new(),
            deletes: Vec::new(),
            alter_in_flight: false,
            alter_timer_set: false,
            has_unsent_isr_change: false,
            forwarded: SortedMap::new(),
            waiting_forwards: Vec::new(),
            forward_timer_set: false,
            coordinator_appends: VecDeque::new(),
            transactional: transactions::PendingTransactionWork::default(),
            producer_ids: 0..0,
            pending_producer_id_requests: Vec::new(),
            auto_creating: BTreeSet::new(),
            offline: SortedMap::new(),
            partitions_to_fail: BTreeSet::new(),
            unassigned: Vec::new(),
            assignment_in_flight: false,
            writes: VecDeque::new(),
            disk_free_at: 0,
            quotas: Default::default(),
            throttled: Default::default(),
            traffic: Observed::default(),
        }
    }

    /// Replaces the settings (`server.properties`) of a stopped broker.
    pub fn reconfigure(&mut self, settings: BrokerSettings) {
        self.zk = settings.zk.clone().map(|zk| Box::new(ZkClient::new(zk)));
        self.settings = settings;
        self.log_configs = LogConfigCache::default();
    }

    /// The broker's id and current broker epoch.
    pub(crate) fn identity(&self) -> BrokerEpoch {
        BrokerEpoch { id: self.id, epoch: self.epoch }
    }

    /// All logs of this broker, whether they are open or only on disk.
    pub fn logs_mut(&mut self) -> impl Iterator<Item = &mut Log> {
        let open = self.replicas.iter_mut().map(|(_, replica)| &mut replica.log);
        open.chain(self.disk.logs.iter_mut().map(|(_, (_, log))| log))
    }

    /// A partition's log, whether it is open or only on disk.
    pub fn log(&self, partition: &TopicPartition) -> Option<&Log> {
        self.replicas.get(partition).map(|r| &r.log).or_else(|| self.disk.logs.get(partition).map(|(_, log)| log))
    }

    /// Kills the process. Its in-memory state is lost, but the disk and the operating system's page cache are kept.
    pub fn crash(&mut self) {
        for (partition, mut replica) in std::mem::take(&mut self.replicas) {
            replica.log.crash();
            self.disk.logs.insert(partition, (replica.topic_id, replica.log));
        }
        let mut cold = Broker::new(self.id, self.rack.clone(), self.settings.clone(), std::mem::take(&mut self.controllers));
        cold.disk = std::mem::take(&mut self.disk);
        cold.incarnation = self.incarnation;
        cold.combined_controller = self.combined_controller;
        *self = cold;
    }

    pub fn on_timer(&mut self, now: Micros, timer: BrokerTimer, out: &mut Effects) {
        if self.state == BrokerState::NotRunning {
            return;
        }
        match timer {
            BrokerTimer::Lifecycle(number) => {
                if number == self.lifecycle_timer_id {
                    self.on_lifecycle_timer(now, out);
                }
            }
            BrokerTimer::RegistrationDeadline => self.on_registration_deadline(out),
            BrokerTimer::ShutdownDeadline => self.on_shutdown_deadline(now, out),
            BrokerTimer::Metadata => self.fetch_metadata(out),
            BrokerTimer::Fetcher(leader) => self.run_fetcher(now, leader, out),
            BrokerTimer::RequestsDue => {
                self.requests_due.on_fired(now);
                let mut due: Vec<_> = self.deadlines().filter(|(at, _)| *at <= now).collect();
                due.sort();
                for (_, ticket) in due {
                    self.expire_produce(now, ticket, out);
                    self.try_complete_fetch(now, ticket, true, out);
                }
                self.expire_coordinator_appends(now, out);
                let appends = self.coordinator_appends.iter().filter_map(|append| append.deadline);
                if let Some(next) = self.deadlines().map(|(at, _)| at).chain(appends).min() {
                    self.set_request_timer(next, out);
                }
            }
            BrokerTimer::IsrCheck => self.check_isrs(now, out),
            BrokerTimer::HighWatermarkCheckpoint => {
                self.checkpoint_high_watermarks();
                self.set_timer(now + self.settings.high_watermark_checkpoint_interval, BrokerTimer::HighWatermarkCheckpoint, out);
            }
            BrokerTimer::StartOffsetCheckpoint => self.checkpoint_start_offsets(now, out),
            BrokerTimer::AlterPartition => self.on_alter_partition_timer(now, out),
            BrokerTimer::Write => self.finish_writes(now, out),
            BrokerTimer::Unmute => self.unmute_connections(now, out),
            BrokerTimer::StorageFailure => self.on_storage_failure(now, out),
            BrokerTimer::Flush => self.flush_dirty_logs(now, out),
            BrokerTimer::Retention => self.check_retention(now, out),
            BrokerTimer::Cleaner => self.run_cleaner(now, out),
            BrokerTimer::DirectoryFailure => self.on_directory_deadline(now, out),
            BrokerTimer::AssignDirectories => self.assign_directories(out),
            BrokerTimer::Forward => {
                self.forward_timer_set = false;
                self.retry_forwards(now, out);
            }
            BrokerTimer::Group(timer) => self.on_group_timer(now, timer, out),
            BrokerTimer::Transaction(timer) => self.on_transaction_timer(now, timer, out),
            BrokerTimer::Share => self.on_share_timer(now, out),
            BrokerTimer::Zk(timer) => self.on_zk_timer(now, timer, out),
        }
    }

    /// Ends a connection's fetch session and share sessions, after the client has closed the connection or died.
    pub fn on_connection_closed(&mut self, now: Micros, connection: u64, out: &mut Effects) {
        self.fetch_sessions.remove(&connection);
        self.quotas.on_connection_closed(connection);
        self.end_share_sessions(now, connection, out);
    }

    fn set_timer(&self, at: Micros, timer: BrokerTimer, out: &mut Effects) {
        out.set_timer(at, Timer::Broker(timer));
    }

    /// The deadlines of all delayed fetch and produce requests.
    fn deadlines(&self) -> impl Iterator<Item = (Micros, Ticket)> {
        let fetches = self.fetches.iter().map(|(ticket, fetch)| (fetch.deadline, *ticket));
        fetches.chain(self.produces.iter().map(|(ticket, produce)| (produce.deadline, *ticket)))
    }

    /// Ensures that the request timer fires by `deadline`. Most requests complete before their deadline, so they all share one timer.
    fn set_request_timer(&mut self, deadline: Micros, out: &mut Effects) {
        if self.requests_due.set(deadline) {
            self.set_timer(deadline, BrokerTimer::RequestsDue, out);
        }
    }

    /// The active controller, as far as this broker knows.
    fn controller(&self) -> Option<NodeId> {
        let known = self.zk.as_ref().map_or(self.quorum.leader, |zk| Some(zk.controller_id).filter(|id| *id >= 0));
        known.map(NodeId)
    }
}

//! What a node can ask to be woken for. Nothing is ever cancelled: a node ignores its stale timers.

use crate::sim::Micros;
use crate::sim::network::Ticket;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// When a timer that a node sets again and again will fire.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Alarm {
    /// The latest first.
    set_for: VecDeque<Micros>,
}

impl Alarm {
    /// Whether the node has to set the timer for `at`, because it won't fire by then anyway.
    pub fn set(&mut self, at: Micros) -> bool {
        let needed = self.set_for.back().is_none_or(|next| at < *next);
        if needed {
            self.set_for.push_back(at);
        }
        needed
    }

    /// The timer has fired.
    pub fn fired(&mut self, now: Micros) {
        self.set_for.retain(|at| *at > now);
    }
}

/// A timer of some node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Timer {
    /// A broker's.
    Broker(BrokerTimer),
    /// A controller's.
    Controller(ControllerTimer),
    /// ZooKeeper's.
    ZooKeeper(ZooKeeperTimer),
    /// A producer's.
    Producer(ProducerTimer),
    /// A consumer's.
    Consumer(ConsumerTimer),
    /// The admin client's.
    Admin(AdminTimer),
}

/// A broker's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum BrokerTimer {
    /// Register or send the next heartbeat; the number tells a stale timer from the current one.
    Lifecycle(u32),
    /// The controller should have registered the broker by now.
    RegistrationDeadline,
    /// The broker has waited long enough for the controller's leave to stop.
    ShutdownDeadline,
    /// Fetch metadata again.
    Metadata,
    /// Fetch again from this leader after a backoff.
    Fetcher(i32),
    /// A delayed fetch or produce may have expired.
    RequestsDue,
    /// Look for followers that fell behind.
    IsrCheck,
    /// Write the high watermarks to disk.
    HighWatermarkCheckpoint,
    /// Propose ISR changes again.
    AlterPartition,
    /// Retry the requests that wait for a controller to forward them to.
    Forward,
    /// A slow disk may have finished a write.
    Write,
    /// Flush the logs that are due.
    Flush,
    /// Delete old segments.
    Retention,
    /// Compact the logs that need it.
    Cleaner,
    /// The controller should know by now that a log directory failed.
    DirectoryFailure,
    /// Tell the controller again which directories hold the replicas.
    AssignDirectories,
    /// The group coordinator's.
    Group(GroupTimer),
    /// Those around transactions.
    Transaction(TransactionTimer),
    /// Something that concerns share groups is due.
    Share,
    /// The timers of ZooKeeper mode.
    Zk(ZkTimer),
}

/// A group coordinator's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum GroupTimer {
    /// The session of a member, or of an id that was handed out but never used, may have expired.
    Session { group: u32, member: u32 },
    /// The join phase ends, or the initial delay is over.
    Join { group: u32, stamp: u32 },
    /// Every member of the generation should have synced by now.
    Sync { group: u32, generation: i32 },
    /// A member of the consumer protocol should have given up its partitions by now.
    Rebalance { group: u32, member: u32 },
    /// Look for expired offsets.
    OffsetRetention,
}

/// A broker's timers around transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum TransactionTimer {
    /// Look for transactions that have taken too long.
    AbortTimedOut,
    /// Send markers again that weren't written.
    Markers,
    /// Ask coordinators again that were busy with the end of the last transaction.
    Verify,
}

/// The timers of a broker's ZooKeeper client and of the controller inside the broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ZkTimer {
    /// Connect to ZooKeeper; the number tells a stale timer from the current one.
    Connect(u32),
    /// Repeat the write whose answer was lost.
    Write,
    /// Check for leaders that are not the preferred ones; set by the controller of this epoch.
    Balance(i32),
    /// Send to this broker again.
    Send(i32),
    /// Ask for the controlled shutdown again.
    Shutdown,
    /// The process ends.
    End,
}

/// A controller's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ControllerTimer {
    /// Fence a broker whose session expired.
    FenceStaleBroker(u32),
    /// Elect preferred leaders; set in this epoch of the quorum.
    ElectPreferred(i32),
    /// Elect unclean leaders where that is allowed; set in this epoch of the quorum.
    ElectUnclean(i32),
    /// A delayed fetch of the metadata log has expired.
    FetchDue(Ticket),
    /// The election or fetch timeout of this voter may have expired; with the instant it was set for.
    Quorum(Micros),
    /// Send BeginQuorumEpoch again to the voters that do not fetch yet.
    BeginQuorumEpoch(i32),
    /// Fetch again from the leader of this epoch.
    Fetch(i32),
    /// A leader that is shutting down has waited long enough.
    Exit,
}

/// ZooKeeper's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ZooKeeperTimer {
    /// Sessions may have expired.
    Expire,
    /// A ping has waited long enough for its answer.
    PingDue(Ticket),
}

/// A producer's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ProducerTimer {
    /// The sender has something to do.
    Poll,
}

/// A consumer's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ConsumerTimer {
    /// There is something to do.
    Poll,
}

/// The admin client's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum AdminTimer {
    /// Send the request of this number again.
    Retry(u64),
    /// The request of this number has expired.
    Deadline(u64),
}

//! The timers that nodes can set. Timers are never cancelled: a node ignores stale ones.

use crate::sim::Micros;
use crate::sim::network::Ticket;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// Tracks the pending firing times of one timer. A node uses it to avoid setting a timer when an earlier firing is already pending.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(crate) struct Alarm {
    /// The pending firing times, latest first.
    set_for: VecDeque<Micros>,
}

impl Alarm {
    /// Requests a wake-up no later than `at`. Returns true if the caller must set the timer, or false if a pending timer fires early
    /// enough.
    pub(crate) fn set(&mut self, at: Micros) -> bool {
        let needed = self.set_for.back().is_none_or(|next| at < *next);
        if needed {
            self.set_for.push_back(at);
        }
        needed
    }

    /// Removes the firing times up to `now`. Call this when the timer fires.
    pub(crate) fn on_fired(&mut self, now: Micros) {
        self.set_for.retain(|at| *at > now);
    }
}

/// A timer, tagged with the type of node that set it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Timer {
    Broker(BrokerTimer),
    Controller(ControllerTimer),
    ZooKeeper(ZooKeeperTimer),
    Producer(ProducerTimer),
    Consumer(ConsumerTimer),
    Admin(AdminTimer),
}

/// A broker's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum BrokerTimer {
    /// Send the broker's registration or its next heartbeat. The value is a timer id, used to detect stale timers.
    Lifecycle(u32),
    /// The deadline for registering with the controller has passed.
    RegistrationDeadline,
    /// The deadline for the controller to approve a controlled shutdown has passed.
    ShutdownDeadline,
    /// Fetch metadata again.
    Metadata,
    /// Fetch again from this leader after a backoff.
    Fetcher(i32),
    /// A delayed fetch or produce, or a write of a coordinator, may have expired.
    RequestsDue,
    /// Check for lagging followers to remove from the ISR.
    IsrCheck,
    /// Write the high watermarks to disk.
    HighWatermarkCheckpoint,
    /// Write the log start offsets to disk.
    StartOffsetCheckpoint,
    /// Propose ISR changes again.
    AlterPartition,
    /// Retry the requests that are waiting to be forwarded to a controller.
    Forward,
    /// A slow disk may have finished a write.
    Write,
    /// Flush the logs that are due.
    Flush,
    /// Delete old segments.
    Retention,
    /// Compact the logs that need it.
    Cleaner,
    /// The deadline for reporting a failed log directory to the controller.
    DirectoryFailure,
    /// Send pending replica-to-directory assignments to the controller.
    AssignDirectories,
    Group(GroupTimer),
    Transaction(TransactionTimer),
    /// A share group deadline is due: a member session, a record lock, a delayed fetch or a retry.
    Share,
    /// The timers of ZooKeeper mode.
    Zk(ZkTimer),
    /// The throttle time of a connection is over.
    Unmute,
    /// A write or a deletion has failed in a log directory.
    StorageFailure,
}

/// A group coordinator's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum GroupTimer {
    /// A member's session may have expired. This timer also expires a member id that was assigned but never used.
    Session { group: u32, member: u32 },
    /// The join phase of a rebalance has timed out, or the group's initial rebalance delay is over.
    Join { group: u32, stamp: u32 },
    /// The deadline for all members of the generation to send SyncGroup has passed.
    Sync { group: u32, generation: i32 },
    /// The deadline for a member to revoke its partitions has passed. Only the consumer protocol uses this timer.
    Rebalance { group: u32, member: u32 },
    /// Look for expired offsets.
    OffsetRetention,
}

/// A broker's transaction timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum TransactionTimer {
    /// Abort transactions that have timed out.
    AbortTimedOut,
    /// Retry the markers that weren't written.
    Markers,
    /// Retry the verifications that failed because the previous transaction was still ending.
    Verify,
}

/// The timers of a broker's ZooKeeper client and of the controller inside the broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ZkTimer {
    /// Connect to ZooKeeper. The value is a timer id, used to detect stale timers.
    Connect(u32),
    /// Retry the write whose response was lost.
    Write,
    /// Check for partitions that are not led by their preferred replica. Holds the controller epoch in which the timer was set.
    Balance(i32),
    /// Retry the controller's request to the broker with this id.
    Send(i32),
    /// Retry the ControlledShutdown request.
    Shutdown,
    /// End the broker's process.
    End,
}

/// A controller's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ControllerTimer {
    /// Fence a broker whose session expired.
    FenceStaleBroker(u32),
    /// Elect preferred leaders. Holds the quorum epoch in which the timer was set.
    ElectPreferred(i32),
    /// Elect unclean leaders where that is allowed. Holds the quorum epoch in which the timer was set.
    ElectUnclean(i32),
    /// A delayed fetch of the metadata log has expired.
    FetchDue(Ticket),
    /// This voter's election or fetch timeout may have expired. Holds the time that the timer was set for.
    Quorum(Micros),
    /// Resend BeginQuorumEpoch to the voters that have not started fetching yet.
    BeginQuorumEpoch(i32),
    /// Fetch again from the leader of this epoch.
    Fetch(i32),
    /// The shutdown timeout of a quorum leader has expired.
    Exit,
}

/// ZooKeeper's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ZooKeeperTimer {
    /// Sessions may have expired.
    Expire,
    /// The maximum wait of a pending ping has expired.
    PingDue(Ticket),
}

/// A producer's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ProducerTimer {
    /// Run the producer's sender loop.
    Poll,
}

/// A consumer's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ConsumerTimer {
    /// Run the consumer's poll loop.
    Poll,
}

/// The admin client's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum AdminTimer {
    /// Retry the request with this number.
    Retry(u64),
    /// The request with this number has timed out.
    Deadline(u64),
}

//! A replica of a partition as leader or follower: its high watermark and its ISR (Partition).

use super::BrokerSettings;
use super::traffic::CatchUp;
use crate::errors::ErrorCode;
use crate::log::Log;
use crate::log::producer_state::VerificationState;
use crate::protocol::BrokerEpoch;
use crate::record::{TopicId, TopicPartition};
use crate::sim::network::Ticket;
use crate::sim::{Micros, Observed, SortedMap};
use serde::{Deserialize, Serialize};

/// What a leader knows about a follower (ReplicaState).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct FollowerState {
    /// The offset of the follower's last fetch, or -1 if unknown.
    pub log_end_offset: i64,
    pub(crate) log_start_offset: i64,
    /// The leader's log end offset at the time of the follower's last fetch.
    pub(crate) last_fetch_leader_log_end_offset: i64,
    pub(crate) last_fetch_at: Micros,
    /// The last time at which the follower had all of the leader's records.
    pub last_caught_up_at: Micros,
    /// The broker epoch in the follower's last fetch, or -1 if unknown.
    pub(crate) broker_epoch: i64,
}

impl FollowerState {
    fn unknown(last_caught_up_at: Micros) -> FollowerState {
        FollowerState {
            log_end_offset: -1,
            log_start_offset: -1,
            last_fetch_leader_log_end_offset: 0,
            last_fetch_at: 0,
            last_caught_up_at,
            broker_epoch: -1,
        }
    }

    /// Whether the follower has all of the leader's records now, or had them at most `lag_max` ago (`Replica.isCaughtUp`).
    pub(crate) fn is_caught_up(&self, now: Micros, leader_end_offset: i64, lag_max: Micros) -> bool {
        self.log_end_offset == leader_end_offset || now - self.last_caught_up_at <= lag_max
    }
}

/// An ISR change that the controller hasn't decided yet (PendingPartitionChange).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PendingIsr {
    pub(crate) isr: Vec<BrokerEpoch>,
    /// The replica being added, or `None` if the change shrinks the ISR.
    pub(crate) added: Option<i32>,
    /// Whether the controller rejected the change because the leader's metadata is outdated. The change then waits for newer metadata.
    pub(crate) awaits_metadata: bool,
    pub in_flight: bool,
}

/// The state that a replica has only while it is the leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LeaderState {
    /// The log end offset when the current leader epoch began.
    pub(crate) epoch_start_offset: i64,
    /// The ISR as the controller knows it.
    pub isr: Vec<i32>,
    /// The ISR change proposed to the controller, if any.
    pub pending: Option<PendingIsr>,
    pub followers: SortedMap<i32, FollowerState>,
}

/// Whether a replica is the leader or a follower.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ReplicaRole {
    Leader(LeaderState),
    /// The replica follows the broker with the id `leader`, which is -1 if the partition has no leader.
    Follower {
        leader: i32,
    },
}

/// Uses the cluster metadata to check whether a follower may join the ISR.
pub(crate) trait IsrEligibility {
    /// Whether a broker is unfenced, is not in controlled shutdown, and has the epoch `broker_epoch`. An epoch of -1 matches any epoch
    /// (`Partition.isReplicaIsrEligible`).
    fn is_eligible(&self, broker: i32, broker_epoch: i64) -> bool;
}

/// A broker's local replica of a partition (`Partition`).
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Replica {
    pub partition: TopicPartition,
    pub topic_id: TopicId,
    pub log: Log,
    /// The high watermark as known to this replica. Followers learn it from the leader.
    pub high_watermark: i64,
    /// The ids of the brokers assigned to the partition.
    pub(crate) replicas: Vec<i32>,
    pub leader_epoch: i32,
    /// The partition epoch, or -1 until the first metadata is applied.
    pub partition_epoch: i32,
    pub role: ReplicaRole,
    /// The Produce requests that wait for the high watermark, oldest first.
    pub waiting_produces: Vec<Ticket>,
    /// The transactions that are being verified, by producer id.
    pub(crate) verifications: SortedMap<i64, VerificationState>,
    /// The earliest time at which the follower may fetch again after an error.
    pub(crate) fetch_not_before: Micros,
    /// Whether fetching is stopped for this partition until the metadata changes.
    pub fetch_failed: bool,
    /// Whether the follower must send OffsetForLeaderEpoch before it fetches. The response gives the end offset of the follower's latest
    /// epoch in the leader's log (KIP-101, KIP-279).
    pub(crate) needs_epoch_end_offset: bool,
    #[serde(skip)]
    pub catch_up: Observed<CatchUp>,
}

impl Replica {
    /// Compares the leader epoch in a request with this replica's. -1 means that the sender knows none.
    pub(super) fn check_leader_epoch(&self, epoch: i32) -> Result<(), ErrorCode> {
        match epoch {
            _ if epoch == -1 || epoch == self.leader_epoch => Ok(()),
            _ if epoch < self.leader_epoch => Err(ErrorCode::FencedLeaderEpoch),
            _ => Err(ErrorCode::UnknownLeaderEpoch),
        }
    }

    /// Creates a replica with no leader yet. Its high watermark is `checkpoint`, clamped to the log's offset range.
    pub(crate) fn new(partition: TopicPartition, topic_id: TopicId, log: Log, checkpoint: i64) -> Replica {
        let high_watermark = checkpoint.clamp(log.start_offset(), log.end_offset());
        Replica {
            partition,
            topic_id,
            log,
            high_watermark,
            replicas: Vec::new(),
            leader_epoch: -1,
            partition_epoch: -1,
            role: ReplicaRole::Follower { leader: -1 },
            waiting_produces: Vec::new(),
            verifications: SortedMap::new(),
            fetch_not_before: 0,
            fetch_failed: false,
            needs_epoch_end_offset: false,
            catch_up: Observed::default(),
        }
    }

    /// Returns the leader-only state, or `None` if this replica is a follower.
    pub fn leader_state(&self) -> Option<&LeaderState> {
        match &self.role {
            ReplicaRole::Leader(state) => Some(state),
            ReplicaRole::Follower { .. } => None,
        }
    }

    pub(crate) fn leader_state_mut(&mut self) -> Option<&mut LeaderState> {
        match &mut self.role {
            ReplicaRole::Leader(state) => Some(state),
            ReplicaRole::Follower { .. } => None,
        }
    }

    /// The first offset of the earliest open transaction, or the high watermark if there is none (`UnifiedLog.lastStableOffset`).
    pub fn last_stable_offset(&self) -> i64 {
        let unstable = self.log.producers.first_unstable_offset(self.high_watermark);
        unstable.map_or(self.high_watermark, |offset| offset.max(self.log.start_offset()).min(self.high_watermark))
    }

    /// Makes this replica the leader (`Partition.makeLeader`). Returns whether the leader epoch is new.
    pub(crate) fn become_leader(
        &mut self,
        now: Micros,
        me: i32,
        replicas: &[i32],
        isr: &[i32],
        leader_epoch: i32,
        partition_epoch: i32,
    ) -> bool {
        let is_new_epoch = leader_epoch > self.leader_epoch;
        let end = self.log.end_offset();
        let was = match std::mem::replace(&mut self.role, ReplicaRole::Follower { leader: -1 }) {
            ReplicaRole::Leader(state) => Some(state),
            ReplicaRole::Follower { .. } => None,
        };
        let is_new_leader = was.is_none();
        let mut state = match was {
            Some(mut state) if !is_new_epoch => {
                state.isr = isr.to_vec();
                state.pending = None;
                state
            }
            was => {
                self.log.epochs.assign(leader_epoch, end);
                let followers = was.map(|s| s.followers).unwrap_or_default();
                LeaderState { epoch_start_offset: end, isr: isr.to_vec(), pending: None, followers }
            }
        };
        state.followers.retain(|id, _| replicas.contains(id));
        for &id in replicas.iter().filter(|&&id| id != me) {
            let caught_up_at = if isr.contains(&id) { now } else { 0 };
            let follower = state.followers.entry(id).or_insert_with(|| FollowerState::unknown(caught_up_at));
            if is_new_leader {
                *follower = FollowerState::unknown(caught_up_at);
            } else if is_new_epoch {
                follower.last_fetch_at = caught_up_at;
                follower.last_caught_up_at = caught_up_at;
                follower.last_fetch_leader_log_end_offset = 0;
            }
        }
        self.role = ReplicaRole::Leader(state);
        self.replicas = replicas.to_vec();
        self.leader_epoch = leader_epoch;
        self.partition_epoch = partition_epoch;
        self.fetch_failed = false;
        self.needs_epoch_end_offset = false;
        is_new_epoch
    }

    /// Makes this replica a follower (`Partition.makeFollower`). Returns whether the leader epoch is new.
    pub(crate) fn become_follower(&mut self, leader: i32, replicas: &[i32], leader_epoch: i32, partition_epoch: i32) -> bool {
        let is_new_epoch = leader_epoch > self.leader_epoch;
        self.role = ReplicaRole::Follower { leader };
        self.replicas = replicas.to_vec();
        self.leader_epoch = leader_epoch;
        self.partition_epoch = partition_epoch;
        if is_new_epoch {
            self.fetch_not_before = 0;
            self.fetch_failed = false;
        }
        is_new_epoch
    }

    /// `min.insync.replicas`, but since Kafka 3.7 at most the number of replicas (Partition.effectiveMinIsr).
    pub fn effective_min_isr(&self, min_insync_replicas: i32, settings: &BrokerSettings) -> usize {
        let configured = usize::try_from(min_insync_replicas).unwrap_or(0);
        if settings.min_isr_gates_high_watermark { configured.min(self.replicas.len()) } else { configured }
    }

    /// Computes the high watermark from the followers' log end offsets. Returns `None` if it would not advance
    /// (`Partition.maybeIncrementLeaderHW`).
    pub(crate) fn next_high_watermark(&self, now: Micros, lag_max: Micros, cluster: &dyn IsrEligibility) -> Option<i64> {
        let ReplicaRole::Leader(state) = &self.role else { return None };
        let end = self.log.end_offset();
        let mut candidate = end;
        for (id, follower) in &state.followers {
            let in_maximal_isr = state.isr.contains(id) || state.pending.as_ref().is_some_and(|p| p.added == Some(*id));
            let held_by =
                || in_maximal_isr || (follower.is_caught_up(now, end, lag_max) && cluster.is_eligible(*id, follower.broker_epoch));
            if follower.log_end_offset < candidate && held_by() {
                candidate = follower.log_end_offset;
            }
        }
        (candidate > self.high_watermark).then_some(candidate)
    }

    /// Updates a follower's state from its fetch (`Partition.updateFollowerFetchState`). Returns whether the follower is an assigned
    /// replica.
    pub(crate) fn update_follower_state(
        &mut self,
        now: Micros,
        follower: BrokerEpoch,
        fetch_offset: i64,
        log_start_offset: i64,
        leader_end_offset: i64,
    ) -> bool {
        let Some(state) = self.leader_state_mut() else { return false };
        let Some(f) = state.followers.get_mut(&follower.id) else { return false };
        if fetch_offset >= leader_end_offset {
            f.last_caught_up_at = f.last_caught_up_at.max(now);
        } else if fetch_offset >= f.last_fetch_leader_log_end_offset {
            f.last_caught_up_at = f.last_caught_up_at.max(f.last_fetch_at);
        }
        f.log_end_offset = fetch_offset;
        f.log_start_offset = log_start_offset;
        f.last_fetch_leader_log_end_offset = leader_end_offset;
        f.last_fetch_at = now;
        f.broker_epoch = follower.epoch;
        true
    }

    /// Proposes to add a follower to the ISR once it has caught up (Partition.maybeExpandIsr).
    pub(crate) fn maybe_expand_isr(&mut self, me: BrokerEpoch, follower: i32, cluster: &dyn IsrEligibility) -> Option<PendingIsr> {
        let high_watermark = self.high_watermark;
        let state = self.leader_state_mut()?;
        let f = state.followers.get(&follower)?;
        let may = state.pending.is_none()
            && !state.isr.contains(&follower)
            && f.log_end_offset >= high_watermark
            && f.log_end_offset >= state.epoch_start_offset
            && cluster.is_eligible(follower, f.broker_epoch);
        if !may {
            return None;
        }
        let ids: Vec<i32> = state.isr.iter().copied().chain([follower]).collect();
        let pending = state.propose(me, &ids, Some(follower));
        Some(pending)
    }

    /// Proposes to remove the followers that fell behind from the ISR (Partition.maybeShrinkIsr).
    pub(crate) fn maybe_shrink_isr(&mut self, now: Micros, me: BrokerEpoch, lag_max: Micros) -> Option<PendingIsr> {
        let end = self.log.end_offset();
        let state = self.leader_state_mut()?;
        if state.pending.is_some() {
            return None;
        }
        let stays = |id: &i32| *id == me.id || state.followers.get(id).is_none_or(|f| f.is_caught_up(now, end, lag_max));
        let ids: Vec<i32> = state.isr.iter().copied().filter(stays).collect();
        if ids.len() == state.isr.len() {
            return None;
        }
        Some(state.propose(me, &ids, None))
    }
}

impl LeaderState {
    fn propose(&mut self, me: BrokerEpoch, ids: &[i32], added: Option<i32>) -> PendingIsr {
        let epoch_of = |id: i32| if id == me.id { me.epoch } else { self.followers.get(&id).map_or(-1, |f| f.broker_epoch) };
        let isr = ids.iter().map(|&id| BrokerEpoch { id, epoch: epoch_of(id) }).collect();
        let pending = PendingIsr { isr, added, awaits_metadata: false, in_flight: false };
        self.pending = Some(pending.clone());
        pending
    }

    /// The size of the ISR, including the replica that a pending change adds.
    pub(crate) fn maximal_isr_len(&self) -> usize {
        self.isr.len() + usize::from(self.pending.as_ref().is_some_and(|p| p.added.is_some()))
    }
}

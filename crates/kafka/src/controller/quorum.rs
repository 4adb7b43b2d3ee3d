//! A voter's state in the quorum: epoch, vote, leader, and how far the other voters have read (QuorumState).

use super::log::MetadataLog;
use crate::effect::CallId;
use crate::protocol::QuorumLeader;
use crate::sim::Micros;
use crate::sim::rng::Rng;
use serde::{Deserialize, Serialize};

/// The `controller.quorum.*` settings.
#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize)]
pub struct QuorumSettings {
    pub election_timeout: Micros,
    pub fetch_timeout: Micros,
    pub election_backoff_max: Micros,
    pub request_timeout: Micros,
    pub retry_backoff: Micros,
}

/// The state of a voter (EpochState).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum QuorumRole {
    /// The voter knows of no leader. It may have voted.
    Unattached,
    Follower,
    /// The voter runs a pre-vote to check whether it would win an election, without starting a new epoch (KIP-996).
    Prospective,
    /// The voter is requesting votes.
    Candidate,
    Leader,
    /// The voter was the leader in this epoch and has stepped down.
    Resigned,
}

impl QuorumRole {
    /// The state's name in Kafka.
    pub const fn name(self) -> &'static str {
        match self {
            QuorumRole::Unattached => "unattached",
            QuorumRole::Follower => "follower",
            QuorumRole::Prospective => "prospective",
            QuorumRole::Candidate => "candidate",
            QuorumRole::Leader => "leader",
            QuorumRole::Resigned => "resigned",
        }
    }
}

/// What the leader knows about another voter (LeaderState.ReplicaState).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct VoterProgress {
    pub id: i32,
    /// The voter's log end offset at its last fetch, or -1 if unknown.
    pub end_offset: i64,
    /// The time of the voter's last fetch, or 0 if it hasn't fetched in this epoch.
    pub last_fetch_at: Micros,
    /// Whether this voter has fetched since the leader last confirmed that it still has a majority.
    counted: bool,
}

/// One voter's Raft state (`QuorumState`).
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Quorum {
    id: i32,
    /// All voters, including this one, in ascending order.
    pub(crate) voters: Vec<i32>,
    /// The current epoch. Survives a restart.
    pub epoch: i32,
    /// The candidate that this voter voted for in this epoch. Survives a restart.
    pub voted: Option<i32>,
    /// The leader of this epoch, if known. Survives a restart.
    pub leader: Option<i32>,
    pub role: QuorumRole,
    /// The offset below which this voter knows all records to be committed.
    pub high_watermark: i64,
    /// Whether this process has learned the high watermark. Kafka does not store it, so a restarted voter truncates whatever its leader
    /// lacks.
    pub(super) knows_high_watermark: bool,
    /// The progress of the other voters, while this voter is the leader.
    pub others: Vec<VoterProgress>,
    /// The time at which the current role times out. Depending on the role, this is the election timeout, the follower's fetch timeout, or
    /// the leader's check-quorum timeout.
    pub(super) deadline: Micros,
    /// The time at which the pending timer fires.
    pub(super) timer_at: Option<Micros>,
    pub(super) granted: Vec<i32>,
    pub(super) rejected: Vec<i32>,
    pub(super) epoch_start: i64,
    pub(super) has_fetched: bool,
    pub(super) fetch_call: Option<CallId>,
    /// Whether this voter is shutting down. Its process exits as soon as the other voters know that it has resigned.
    pub(super) stopping: bool,
}

impl Quorum {
    pub(super) fn new(id: i32, voters: Vec<i32>) -> Quorum {
        Quorum {
            id,
            voters,
            epoch: 0,
            voted: None,
            leader: None,
            role: QuorumRole::Unattached,
            high_watermark: 0,
            knows_high_watermark: false,
            others: Vec::new(),
            deadline: 0,
            timer_at: None,
            granted: Vec::new(),
            rejected: Vec::new(),
            epoch_start: 0,
            has_fetched: false,
            fetch_call: None,
            stopping: false,
        }
    }

    /// Whether the quorum has only this voter.
    pub(crate) fn is_single_voter(&self) -> bool {
        self.voters.len() < 2
    }

    pub(super) fn is_majority(&self, voters: usize) -> bool {
        voters * 2 > self.voters.len()
    }

    /// The current epoch and leader, as this voter reports them in responses.
    pub fn known_leader(&self) -> QuorumLeader {
        QuorumLeader { epoch: self.epoch, leader: self.leader }
    }

    pub(super) fn peers(&self) -> impl Iterator<Item = i32> {
        let me = self.id;
        self.voters.clone().into_iter().filter(move |id| *id != me)
    }

    /// A random election timeout, up to twice the configured one.
    pub(super) fn random_timeout(settings: &QuorumSettings, rng: &mut Rng) -> Micros {
        settings.election_timeout + rng.up_to(settings.election_timeout)
    }

    /// Whether this voter can grant a vote to `candidate` (`EpochState.canGrantVote`).
    pub(super) fn can_grant_vote(&self, candidate: i32, is_up_to_date: bool, pre_vote: bool) -> bool {
        match self.role {
            QuorumRole::Leader => false,
            QuorumRole::Follower => pre_vote && is_up_to_date && !self.has_fetched,
            QuorumRole::Candidate | QuorumRole::Resigned => pre_vote && is_up_to_date,
            QuorumRole::Unattached | QuorumRole::Prospective if pre_vote => is_up_to_date,
            QuorumRole::Unattached | QuorumRole::Prospective => match (self.voted, self.leader) {
                (Some(voted), _) => voted == candidate,
                (None, Some(_)) => false,
                (None, None) => is_up_to_date,
            },
        }
    }

    /// Returns the leader's next high watermark: the offset that a majority of voters has reached. The high watermark advances only once a
    /// majority has a record from the leader's own epoch (`LeaderState.maybeUpdateHighWatermark`).
    pub(super) fn next_high_watermark(&self, log: &MetadataLog) -> Option<i64> {
        let mut ends = vec![log.end_offset()];
        ends.extend(self.others.iter().map(|o| o.end_offset));
        ends.sort();
        let offset = *ends.get((ends.len() - 1) / 2)?;
        (offset > self.epoch_start && offset > self.high_watermark).then_some(offset)
    }

    /// Records a voter's fetch (`LeaderState.updateReplicaState`). Returns true once a majority of voters has fetched, and then starts
    /// counting again.
    pub(super) fn record_fetch(&mut self, now: Micros, voter: i32, offset: i64) -> bool {
        let Some(other) = self.others.iter_mut().find(|o| o.id == voter) else { return false };
        // The offset goes back if the voter has lost its disk.
        other.end_offset = offset;
        other.last_fetch_at = now;
        other.counted = true;
        let counted = 1 + self.others.iter().filter(|o| o.counted).count();
        if !self.is_majority(counted) {
            return false;
        }
        for other in &mut self.others {
            other.counted = false;
        }
        true
    }

    /// Discards all but the persistent state after a crash. The high watermark is kept, since committed records remain committed.
    pub(super) fn crash(&mut self) {
        let mut cold = Quorum::new(self.id, std::mem::take(&mut self.voters));
        (cold.epoch, cold.voted, cold.leader) = (self.epoch, self.voted, self.leader);
        cold.high_watermark = self.high_watermark;
        *self = cold;
    }

    pub(super) fn become_leader(&mut self, epoch_start: i64) {
        self.role = QuorumRole::Leader;
        self.leader = Some(self.id);
        self.epoch_start = epoch_start;
        self.others = self.peers().map(|id| VoterProgress { id, end_offset: -1, last_fetch_at: 0, counted: false }).collect();
    }
}

//! A voter's state in the quorum: epoch, vote, leader, and how far the other voters have read (QuorumState).

use super::log::MetadataLog;
use crate::effect::CallId;
use crate::protocol::QuorumLeader;
use crate::sim::Micros;
use crate::sim::rng::Rng;
use serde::{Deserialize, Serialize};

/// `controller.quorum.*`.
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
    /// It knows no leader; it may have voted.
    Unattached,
    Follower,
    /// It asks whether it would win an election, without a new epoch (KIP-996).
    Prospective,
    /// It asks for votes.
    Candidate,
    Leader,
    /// It was the leader in this epoch, and won't be again.
    Resigned,
}

impl QuorumRole {
    /// Kafka's name for it.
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
    /// The end of its log at its last fetch, or -1.
    pub end_offset: i64,
    /// 0 if it hasn't fetched in this epoch.
    pub last_fetch_at: Micros,
    /// Whether it has fetched since the last time that a majority had.
    counted: bool,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Quorum {
    id: i32,
    /// All voters, including this one, in ascending order.
    pub voters: Vec<i32>,
    /// Persistent.
    pub epoch: i32,
    /// The candidate that it voted for in this epoch. Persistent.
    pub voted: Option<i32>,
    /// The leader in this epoch, as far as it knows. Persistent.
    pub leader: Option<i32>,
    pub role: QuorumRole,
    /// The end of what it knows to be committed.
    pub high_watermark: i64,
    /// The other voters, while it leads.
    pub others: Vec<VoterProgress>,
    /// When the election, the leader's silence or the followers' silence has lasted too long.
    pub(super) deadline: Micros,
    /// When the pending timer fires.
    pub(super) timer_at: Option<Micros>,
    pub(super) granted: Vec<i32>,
    pub(super) rejected: Vec<i32>,
    pub(super) epoch_start: i64,
    pub(super) has_fetched: bool,
    pub(super) fetch_call: Option<CallId>,
    /// Whether it leaves as soon as the others know of its resignation.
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

    /// Whether it is the only voter.
    pub fn is_alone(&self) -> bool {
        self.voters.len() < 2
    }

    pub(super) fn is_majority(&self, voters: usize) -> bool {
        voters * 2 > self.voters.len()
    }

    /// The leader as it tells others.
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

    /// Whether it grants a vote (EpochState.canGrantVote).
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

    /// The leader's next high watermark: what a majority holds, once that includes a record of its own epoch
    /// (LeaderState.maybeUpdateHighWatermark).
    pub(super) fn next_high_watermark(&self, log: &MetadataLog) -> Option<i64> {
        let mut ends = vec![log.end_offset()];
        ends.extend(self.others.iter().map(|o| o.end_offset));
        ends.sort();
        let offset = *ends.get((ends.len() - 1) / 2)?;
        (offset > self.epoch_start && offset > self.high_watermark).then_some(offset)
    }

    /// Takes note of a voter's fetch (LeaderState.updateReplicaState). Returns whether a majority has now fetched again.
    pub(super) fn note_fetch(&mut self, now: Micros, voter: i32, offset: i64) -> bool {
        let Some(other) = self.others.iter_mut().find(|o| o.id == voter) else { return false };
        other.end_offset = other.end_offset.max(offset);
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

    /// The process died: only the persistent state is left. The high watermark stays, since committed records remain committed.
    pub(super) fn crash(&mut self) {
        let mut cold = Quorum::new(self.id, std::mem::take(&mut self.voters));
        (cold.epoch, cold.voted, cold.leader) = (self.epoch, self.voted, self.leader);
        cold.high_watermark = self.high_watermark;
        *self = cold;
    }

    pub(super) fn lead(&mut self, epoch_start: i64) {
        self.role = QuorumRole::Leader;
        self.leader = Some(self.id);
        self.epoch_start = epoch_start;
        self.others = self.peers().map(|id| VoterProgress { id, end_offset: -1, last_fetch_at: 0, counted: false }).collect();
    }
}

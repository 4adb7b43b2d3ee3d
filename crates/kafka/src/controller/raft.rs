//! The Raft protocol: voters elect a leader and replicate its log (`KafkaRaftClient`).

use super::quorum::{Quorum, QuorumRole};
use super::{Controller, DelayedMetadataFetch};
use crate::effect::{Channel, Effects, Reply};
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::metadata::MetadataRecord;
use crate::protocol::{FetchMetadataRequest, FetchMetadataResponse, QuorumLeader, Request, Response};
use crate::sim::network::Ticket;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::timer::ControllerTimer;
use std::rc::Rc;

/// How long the leader may delay a fetch (KafkaRaftClient.MAX_FETCH_WAIT_MS).
const FETCH_MAX_WAIT: Micros = 500 * MILLISECOND;
/// How long a leader waits during shutdown for the other voters to learn of its resignation (`KafkaRaftManager.shutdown`).
const SHUTDOWN_TIMEOUT: Micros = 5 * SECOND;

impl Controller {
    // ---- start and stop

    /// Resumes from the persistent quorum state (`QuorumState.initialize`).
    pub(super) fn initialize_quorum(&mut self, now: Micros, out: &mut Effects) {
        if self.quorum.is_single_voter() {
            self.quorum.epoch += 1;
            self.become_leader(now, out);
            return;
        }
        match self.quorum.leader {
            Some(leader) if leader == self.id => self.become_resigned(now, out),
            Some(leader) => self.follow(now, QuorumLeader { epoch: self.quorum.epoch, leader: Some(leader) }, out),
            None => {
                self.quorum.role = QuorumRole::Unattached;
                self.reset_election_timeout(now, out);
            }
        }
    }

    /// Stops the process. A leader first sends EndQuorumEpoch to the other voters.
    pub fn stop(&mut self, now: Micros, out: &mut Effects) {
        if !self.running {
            return;
        }
        if self.quorum.role == QuorumRole::Leader && !self.quorum.is_single_voter() {
            self.quorum.stopping = true;
            self.renounce(out);
            self.become_resigned(now, out);
            self.set_timer(now + SHUTDOWN_TIMEOUT, ControllerTimer::Exit, out);
        } else {
            out.exit();
        }
    }

    // ---- timers

    fn reset_deadline(&mut self, now: Micros, timeout: Micros, out: &mut Effects) {
        self.quorum.deadline = now + timeout;
        self.arm_quorum_timer(out);
    }

    fn reset_election_timeout(&mut self, now: Micros, out: &mut Effects) {
        let timeout = Quorum::random_timeout(&self.settings.quorum, out.rng);
        self.reset_deadline(now, timeout, out);
    }

    /// Schedules a timer for the quorum deadline, unless an earlier timer is pending. The earlier timer schedules the next one when it
    /// fires.
    fn arm_quorum_timer(&mut self, out: &mut Effects) {
        let deadline = self.quorum.deadline;
        if self.quorum.timer_at.is_none_or(|at| deadline < at) {
            self.quorum.timer_at = Some(deadline);
            self.set_timer(deadline, ControllerTimer::Quorum(deadline), out);
        }
    }

    pub(super) fn on_quorum_timer(&mut self, now: Micros, set_for: Micros, out: &mut Effects) {
        if self.quorum.timer_at != Some(set_for) {
            return;
        }
        self.quorum.timer_at = None;
        if now < self.quorum.deadline {
            self.arm_quorum_timer(out);
            return;
        }
        match self.quorum.role {
            QuorumRole::Unattached | QuorumRole::Follower | QuorumRole::Candidate => self.become_prospective(now, out),
            QuorumRole::Prospective => self.end_pre_vote(now, out),
            QuorumRole::Leader => {
                // The leader has had no fetches from a majority for 1.5 times the fetch timeout, so another leader may already have been
                // elected.
                self.renounce(out);
                self.become_resigned(now, out);
            }
            QuorumRole::Resigned => {
                self.maybe_transition(now, QuorumLeader { epoch: self.quorum.epoch + 1, leader: None }, out);
            }
        }
    }

    /// Sends BeginQuorumEpoch again to voters that don't fetch.
    pub(super) fn on_begin_quorum_epoch_timer(&mut self, now: Micros, epoch: i32, out: &mut Effects) {
        if self.quorum.role != QuorumRole::Leader || self.quorum.epoch != epoch {
            return;
        }
        let period = self.settings.quorum.fetch_timeout / 2;
        let silent: Vec<i32> = self.quorum.others.iter().filter(|o| now - o.last_fetch_at > period).map(|o| o.id).collect();
        for id in silent {
            self.send_to_voter(id, Request::BeginQuorumEpoch { epoch, leader: self.id }, out);
        }
        self.set_timer(now + period, ControllerTimer::BeginQuorumEpoch(epoch), out);
    }

    fn send_to_voter(&self, voter: i32, request: Request, out: &mut Effects) {
        out.call(NodeId(voter), Channel::Control, request, self.settings.quorum.request_timeout);
    }

    // ---- states

    fn become_prospective(&mut self, now: Micros, out: &mut Effects) {
        self.quorum.role = QuorumRole::Prospective;
        self.ask_for_votes(now, true, out);
    }

    fn become_candidate(&mut self, now: Micros, out: &mut Effects) {
        self.quorum.epoch += 1;
        self.quorum.leader = None;
        self.quorum.voted = Some(self.id);
        self.quorum.role = QuorumRole::Candidate;
        out.fact(Fact::QuorumElectionStarted { epoch: self.quorum.epoch });
        self.ask_for_votes(now, false, out);
    }

    fn ask_for_votes(&mut self, now: Micros, pre_vote: bool, out: &mut Effects) {
        self.quorum.granted = vec![self.id];
        self.quorum.rejected.clear();
        self.reset_election_timeout(now, out);
        let (epoch, last_epoch, end_offset) = (self.quorum.epoch, self.log.last_epoch(), self.log.end_offset());
        for id in self.quorum.peers() {
            self.send_to_voter(id, Request::Vote { epoch, candidate: self.id, last_epoch, end_offset, pre_vote }, out);
        }
    }

    /// Ends a failed pre-vote: the voter becomes a follower again, or unattached if it knows no leader.
    fn end_pre_vote(&mut self, now: Micros, out: &mut Effects) {
        if self.quorum.leader.is_some_and(|l| l != self.id) {
            self.follow(now, self.quorum.known_leader(), out);
        } else {
            self.quorum.role = QuorumRole::Unattached;
            if self.quorum.deadline > now {
                self.arm_quorum_timer(out);
            } else {
                self.reset_election_timeout(now, out);
            }
        }
    }

    fn become_leader(&mut self, now: Micros, out: &mut Effects) {
        let epoch = self.quorum.epoch;
        self.quorum.become_leader(self.log.end_offset());
        if self.quorum.is_single_voter() {
            self.quorum.voted = Some(self.id);
        } else {
            self.committed = Some(self.image.clone());
        }
        // The log may end with uncommitted records of earlier leaders; the new leader applies them.
        let image = Rc::make_mut(&mut self.image);
        for batch in self.log.batches(image.end_offset, self.log.end_offset()) {
            for record in &*batch.records {
                image.apply(record);
            }
        }
        if self.quorum.is_single_voter() {
            // A single voter needn't wait for replication.
            self.quorum.high_watermark = self.log.end_offset();
            self.activate(now, out);
        } else {
            self.write(MetadataRecord::LeaderChange { leader: self.id });
            self.commit(now, out);
            self.reset_deadline(now, self.settings.quorum.fetch_timeout * 3 / 2, out);
            for id in self.quorum.peers() {
                self.send_to_voter(id, Request::BeginQuorumEpoch { epoch, leader: self.id }, out);
            }
            self.set_timer(now + self.settings.quorum.fetch_timeout / 2, ControllerTimer::BeginQuorumEpoch(epoch), out);
        }
    }

    fn become_resigned(&mut self, now: Micros, out: &mut Effects) {
        let epoch = self.quorum.epoch;
        let mut others = std::mem::take(&mut self.quorum.others);
        others.sort_by_cached_key(|o| std::cmp::Reverse(o.end_offset));
        self.quorum.role = QuorumRole::Resigned;
        self.quorum.granted.clear();
        self.reset_election_timeout(now, out);
        for id in self.quorum.peers() {
            let successors = others.iter().map(|o| o.id).collect();
            self.send_to_voter(id, Request::EndQuorumEpoch { epoch, leader: self.id, successors }, out);
        }
    }

    fn follow(&mut self, now: Micros, quorum: QuorumLeader, out: &mut Effects) {
        self.quorum.role = QuorumRole::Follower;
        self.quorum.leader = quorum.leader;
        self.quorum.has_fetched = false;
        self.reset_deadline(now, self.settings.quorum.fetch_timeout, out);
        self.quorum.fetch_call = None;
        self.fetch(out);
    }

    /// Changes role on learning of a newer epoch, or of the current epoch's leader (`KafkaRaftClient.maybeTransition`).
    fn maybe_transition(&mut self, now: Micros, heard: QuorumLeader, out: &mut Effects) {
        let newer = heard.epoch > self.quorum.epoch;
        let news = heard.epoch == self.quorum.epoch && self.quorum.leader.is_none() && heard.leader.is_some_and(|l| l != self.id);
        if !newer && !news {
            return;
        }
        if newer {
            self.renounce(out);
            self.quorum.voted = None;
            self.quorum.leader = None;
            self.quorum.epoch = heard.epoch;
            if self.quorum.stopping {
                out.exit();
                return;
            }
        }
        if heard.leader.is_some_and(|l| l != self.id) {
            self.follow(now, heard, out);
            return;
        }
        let waits = matches!(self.quorum.role, QuorumRole::Unattached | QuorumRole::Prospective | QuorumRole::Candidate);
        self.quorum.role = QuorumRole::Unattached;
        if !waits || self.quorum.deadline <= now {
            self.reset_election_timeout(now, out);
        }
    }

    // ---- requests

    /// Handles the requests of voters and observers; returns false for any other request.
    pub(super) fn on_quorum_request(&mut self, now: Micros, ticket: Ticket, request: &Request, out: &mut Effects) -> bool {
        match request {
            Request::FetchMetadata(fetch) => self.on_fetch(now, ticket, fetch, out),
            Request::Vote { epoch, candidate, last_epoch, end_offset, pre_vote } => {
                let error = self.validate_epoch(*epoch);
                let mut granted = false;
                if error.is_none() {
                    self.maybe_transition(now, QuorumLeader { epoch: *epoch, leader: None }, out);
                    let is_up_to_date = (*last_epoch, *end_offset) >= (self.log.last_epoch(), self.log.end_offset());
                    granted = self.quorum.can_grant_vote(*candidate, is_up_to_date, *pre_vote);
                    if granted && !pre_vote && self.quorum.voted.is_none() {
                        self.quorum.voted = Some(*candidate);
                        self.reset_election_timeout(now, out);
                    }
                }
                out.respond(ticket, Response::Vote { error, quorum: self.quorum.known_leader(), granted });
            }
            Request::BeginQuorumEpoch { epoch, leader } => {
                let error = self.validate_epoch(*epoch);
                if error.is_none() {
                    self.maybe_transition(now, QuorumLeader { epoch: *epoch, leader: Some(*leader) }, out);
                }
                out.respond(ticket, Response::BeginQuorumEpoch { error, quorum: self.quorum.known_leader() });
            }
            Request::EndQuorumEpoch { epoch, leader, successors } => {
                let error = self.validate_epoch(*epoch);
                if error.is_none() {
                    self.maybe_transition(now, QuorumLeader { epoch: *epoch, leader: Some(*leader) }, out);
                    if self.quorum.role == QuorumRole::Follower && self.quorum.leader == Some(*leader) {
                        let place = successors.iter().position(|id| *id == self.id);
                        let backoff = self.election_backoff(place, successors.len());
                        self.reset_deadline(now, backoff, out);
                    }
                }
                out.respond(ticket, Response::EndQuorumEpoch { error, quorum: self.quorum.known_leader() });
            }
            _ => return false,
        }
        true
    }

    /// How long a voter waits before it starts an election: zero for the first successor, and exponentially longer for later ones
    /// (`KafkaRaftClient.strictExponentialElectionBackoffMs`).
    fn election_backoff(&self, place: Option<usize>, successors: usize) -> Micros {
        let max = self.settings.quorum.election_backoff_max;
        match place {
            Some(0) => 0,
            None if successors == 0 => 0,
            None => max,
            Some(place) => ((max >> (successors - 1)) << (place - 1)).min(max),
        }
    }

    /// The error for a request from an earlier epoch or during shutdown; otherwise `ErrorCode::None`.
    fn validate_epoch(&self, epoch: i32) -> ErrorCode {
        if epoch < self.quorum.epoch {
            ErrorCode::FencedLeaderEpoch
        } else if self.quorum.stopping {
            ErrorCode::BrokerNotAvailable
        } else {
            ErrorCode::None
        }
    }

    fn on_fetch(&mut self, now: Micros, ticket: Ticket, fetch: &FetchMetadataRequest, out: &mut Effects) {
        let error = match fetch.epoch {
            _ if self.combined_broker == Some(fetch.replica) && self.quorum.knows_high_watermark => ErrorCode::None,
            epoch if epoch >= 0 && epoch < self.quorum.epoch => ErrorCode::FencedLeaderEpoch,
            epoch if epoch > self.quorum.epoch => ErrorCode::UnknownLeaderEpoch,
            _ if self.quorum.role != QuorumRole::Leader => ErrorCode::NotLeaderOrFollower,
            _ => ErrorCode::None,
        };
        if !error.is_none() {
            self.refuse_fetch(ticket, error, out);
            return;
        }
        let (epoch, end) = self.log.end_of_epoch(fetch.last_fetched_epoch);
        let diverging = (epoch != fetch.last_fetched_epoch || end < fetch.offset).then_some((epoch, end));
        if diverging.is_none() && self.quorum.voters.contains(&fetch.replica) {
            if self.quorum.record_fetch(now, fetch.replica, fetch.offset) {
                self.reset_deadline(now, self.settings.quorum.fetch_timeout * 3 / 2, out);
            }
            self.advance_high_watermark(now, out);
        }
        let delayed = DelayedMetadataFetch { fetch: *fetch, ticket };
        if diverging.is_some() || self.can_complete_fetch(fetch) {
            self.complete_fetch(&delayed, diverging, out);
        } else {
            self.delayed_fetches.push(delayed);
            self.set_timer(now + fetch.max_wait, ControllerTimer::FetchDue(ticket), out);
        }
    }

    /// Whether a fetch can be answered now, because there are new records or a newer high watermark (KIP-1166).
    fn can_complete_fetch(&self, fetch: &FetchMetadataRequest) -> bool {
        if self.quorum.voters.contains(&fetch.replica) {
            self.log.end_offset() > fetch.offset || self.quorum.high_watermark > fetch.high_watermark
        } else {
            self.quorum.high_watermark > fetch.offset
        }
    }

    pub(super) fn complete_delayed_fetches(&mut self, out: &mut Effects) {
        let mut waiting = std::mem::take(&mut self.delayed_fetches);
        waiting.retain(|delayed| {
            let can_answer = self.can_complete_fetch(&delayed.fetch);
            if can_answer {
                self.complete_fetch(delayed, None, out);
            }
            !can_answer
        });
        self.delayed_fetches = waiting;
    }

    pub(super) fn on_fetch_due(&mut self, ticket: Ticket, out: &mut Effects) {
        if let Some(at) = self.delayed_fetches.iter().position(|p| p.ticket == ticket) {
            let delayed = self.delayed_fetches.remove(at);
            self.complete_fetch(&delayed, None, out);
        }
    }

    /// Responds to a fetch. Voters get records up to the log end. Brokers get only committed records, since they can't apply uncommitted
    /// ones.
    fn complete_fetch(&self, delayed: &DelayedMetadataFetch, diverging: Option<(i32, i64)>, out: &mut Effects) {
        let fetch = &delayed.fetch;
        let is_voter = self.quorum.voters.contains(&fetch.replica);
        let to = if is_voter { self.log.end_offset() } else { self.quorum.high_watermark };
        let batches = if diverging.is_some() { Vec::new() } else { self.log.batches(fetch.offset, to).to_vec() };
        let fetched = FetchMetadataResponse {
            error: ErrorCode::None,
            quorum: self.quorum.known_leader(),
            high_watermark: self.quorum.high_watermark,
            diverging,
            batches,
        };
        out.respond(delayed.ticket, Response::FetchMetadata(Box::new(fetched)));
    }

    pub(super) fn refuse_fetch(&self, ticket: Ticket, error: ErrorCode, out: &mut Effects) {
        let fetched =
            FetchMetadataResponse { error, quorum: self.quorum.known_leader(), high_watermark: -1, diverging: None, batches: Vec::new() };
        out.respond(ticket, Response::FetchMetadata(Box::new(fetched)));
    }

    // ---- responses

    pub(super) fn fetch(&mut self, out: &mut Effects) {
        let Some(leader) = self.quorum.leader.filter(|_| self.quorum.role == QuorumRole::Follower) else { return };
        let request = FetchMetadataRequest {
            replica: self.id,
            epoch: self.quorum.epoch,
            offset: self.log.end_offset(),
            last_fetched_epoch: self.log.last_epoch(),
            high_watermark: self.quorum.high_watermark,
            max_wait: FETCH_MAX_WAIT,
        };
        let timeout = self.settings.quorum.request_timeout;
        self.quorum.fetch_call = Some(out.call(NodeId(leader), Channel::Metadata, Request::FetchMetadata(request), timeout));
    }

    pub fn on_reply(&mut self, now: Micros, reply: Reply, out: &mut Effects) {
        match (&*reply.request, &reply.result) {
            (Request::FetchMetadata(asked), result) if self.quorum.fetch_call == Some(reply.call) => {
                self.quorum.fetch_call = None;
                match result {
                    Ok(Response::FetchMetadata(fetched)) => self.on_fetched(now, asked, fetched, out),
                    _ => self.fetch_later(now, out),
                }
            }
            (Request::Vote { epoch, pre_vote, .. }, Ok(Response::Vote { error, quorum, granted })) => {
                self.maybe_transition(now, *quorum, out);
                let role = if *pre_vote { QuorumRole::Prospective } else { QuorumRole::Candidate };
                if error.is_none() && *epoch == self.quorum.epoch && self.quorum.role == role {
                    self.count_vote(now, reply.from.0, *granted, out);
                }
            }
            (Request::Vote { epoch, pre_vote, .. }, Err(_)) => {
                // Retry a failed Vote request while the election is still running.
                let role = if *pre_vote { QuorumRole::Prospective } else { QuorumRole::Candidate };
                if *epoch == self.quorum.epoch && self.quorum.role == role && now < self.quorum.deadline {
                    out.call(reply.from, Channel::Control, (*reply.request).clone(), self.settings.quorum.request_timeout);
                }
            }
            (Request::BeginQuorumEpoch { .. }, Ok(Response::BeginQuorumEpoch { quorum, .. })) => self.maybe_transition(now, *quorum, out),
            (Request::EndQuorumEpoch { epoch, .. }, result) => {
                if let Ok(Response::EndQuorumEpoch { quorum, .. }) = result {
                    self.maybe_transition(now, *quorum, out);
                }
                if *epoch == self.quorum.epoch && self.quorum.stopping && self.quorum.role == QuorumRole::Resigned {
                    self.quorum.granted.push(reply.from.0);
                    if self.quorum.granted.len() + 1 >= self.quorum.voters.len() {
                        out.exit();
                    }
                }
            }
            _ => {}
        }
        self.commit(now, out);
    }

    fn count_vote(&mut self, now: Micros, voter: i32, granted: bool, out: &mut Effects) {
        let votes = if granted { &mut self.quorum.granted } else { &mut self.quorum.rejected };
        if !votes.contains(&voter) {
            votes.push(voter);
        }
        let (is_candidate, quorum) = (self.quorum.role == QuorumRole::Candidate, &self.quorum);
        if quorum.is_majority(quorum.granted.len()) {
            if is_candidate {
                self.become_leader(now, out);
            } else {
                self.become_candidate(now, out);
            }
        } else if quorum.is_majority(quorum.rejected.len()) && !is_candidate {
            // A candidate waits for the end of its election; otherwise two candidates could keep each other from winning.
            self.end_pre_vote(now, out);
        }
    }

    fn fetch_later(&mut self, now: Micros, out: &mut Effects) {
        self.set_timer(now + self.settings.quorum.retry_backoff, ControllerTimer::Fetch(self.quorum.epoch), out);
    }

    pub(super) fn on_fetch_timer(&mut self, epoch: i32, out: &mut Effects) {
        if epoch == self.quorum.epoch && self.quorum.fetch_call.is_none() {
            self.fetch(out);
        }
    }

    fn on_fetched(&mut self, now: Micros, asked: &FetchMetadataRequest, fetched: &FetchMetadataResponse, out: &mut Effects) {
        let before = (self.quorum.epoch, self.quorum.role);
        self.maybe_transition(now, fetched.quorum, out);
        if before != (self.quorum.epoch, self.quorum.role) || asked.epoch != self.quorum.epoch {
            return;
        }
        if !fetched.error.is_none() || self.quorum.role != QuorumRole::Follower || asked.offset != self.log.end_offset() {
            self.fetch_later(now, out);
            return;
        }
        if let Some((epoch, end)) = fetched.diverging {
            // "The leader requested truncation to offset …, which is below the current high watermark" (`handleFetchResponse`).
            if self.quorum.knows_high_watermark && end < self.quorum.high_watermark {
                out.fact(Fact::MetadataDiverged);
                return out.exit();
            }
            let (from, (_, own_end)) = (self.log.end_offset(), self.log.end_of_epoch(epoch));
            self.log.truncate_to(end.min(own_end));
            if self.log.end_offset() < self.quorum.high_watermark {
                (self.quorum.high_watermark, self.image) = (self.log.end_offset(), Rc::default());
                self.apply_committed();
            }
            out.fact(Fact::MetadataTruncated { from, to: self.log.end_offset() });
        }
        for batch in &fetched.batches {
            self.log.append(batch.epoch, batch.records.clone());
        }
        self.quorum.has_fetched = true;
        self.reset_deadline(now, self.settings.quorum.fetch_timeout, out);
        let known = fetched.high_watermark.min(self.log.end_offset());
        self.quorum.knows_high_watermark |= fetched.diverging.is_none() && known >= self.quorum.high_watermark;
        if fetched.diverging.is_none() && known > self.quorum.high_watermark {
            self.quorum.high_watermark = known;
            self.apply_committed();
            self.complete_delayed_fetches(out);
        }
        self.fetch(out);
    }
}

//! Follower log truncation. In current Kafka, the leader's fetch response contains the offset to truncate to. Older protocols can be
//! selected to demonstrate their flaws.

use super::Broker;
use super::replica::{Replica, ReplicaRole};
use crate::effect::{CallId, Channel, Effects, Reply};
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::protocol::{Request, Response};
use crate::record::TopicPartition;
use crate::sim::{Micros, NodeId};
use serde::{Deserialize, Serialize};

/// The protocol that a follower uses to find the offset to truncate its log to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum TruncationProtocol {
    /// `hw`: the follower truncates to its high watermark, as before Kafka 0.11.
    HighWatermark,
    /// `kip101`: the follower asks the leader where the follower's latest leader epoch ends, and truncates to that offset.
    Kip101,
    /// `kip279`: like `kip101`, but the leader's response also names the epoch that the offset belongs to.
    Kip279,
    /// `kip320`: the Fetch request carries the follower's last epoch, from which the leader detects where the logs diverge.
    #[default]
    Kip320,
}

impl TruncationProtocol {
    /// Whether Fetch requests carry the current leader epoch, so that the leader can reject requests with an outdated epoch.
    pub(crate) fn fences_stale_fetches(self) -> bool {
        self == TruncationProtocol::Kip320
    }
}

impl Broker {
    /// Starts truncation when a replica becomes a follower in a new leader epoch. Depending on the protocol, this truncates to the high
    /// watermark, schedules an OffsetForLeaderEpoch request, or does nothing (KIP-320).
    pub(super) fn begin_truncation(&mut self, partition: &TopicPartition, is_new_leader: bool, out: &mut Effects) {
        let how = self.settings.truncation;
        let Some(r) = self.replicas.get_mut(partition) else { return };
        match how {
            TruncationProtocol::HighWatermark if is_new_leader => truncate(r, r.high_watermark, out),
            TruncationProtocol::Kip101 | TruncationProtocol::Kip279 if r.log.latest_epoch() < 0 => truncate(r, r.high_watermark, out),
            TruncationProtocol::Kip101 | TruncationProtocol::Kip279 => r.needs_epoch_end_offset = true,
            TruncationProtocol::HighWatermark | TruncationProtocol::Kip320 => {}
        }
    }

    /// Sends OffsetForLeaderEpoch to `leader` for those of its `followers` that need an epoch end offset. Returns `None` if none does.
    pub(super) fn request_epoch_end_offsets(&self, now: Micros, leader: i32, followers: &[&Replica], out: &mut Effects) -> Option<CallId> {
        let due = followers.iter().filter(|r| r.needs_epoch_end_offset && r.fetch_not_before <= now);
        let partitions = Vec::from_iter(due.map(|r| (r.partition.clone(), -1, r.log.latest_epoch())));
        if partitions.is_empty() {
            return None;
        }
        let request = Request::OffsetForLeaderEpoch { partitions };
        Some(out.call(NodeId(leader), Channel::Data, request, self.settings.replica_socket_timeout))
    }

    /// Truncates logs to the epoch end offsets in the leader's response (`AbstractFetcherThread.getOffsetTruncationState`).
    pub(super) fn on_epoch_end_offsets(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        let (leader, how) = (reply.from.0, self.settings.truncation);
        let Request::OffsetForLeaderEpoch { partitions: asked } = &*reply.request else { return };
        let answer: &[_] = match &reply.result {
            Ok(Response::OffsetForLeaderEpoch(answer)) => answer,
            _ => &[],
        };
        for (at, (partition, _, epoch)) in asked.iter().enumerate() {
            let Some(r) = self.replicas.get_mut(partition) else { continue };
            let same = r.needs_epoch_end_offset
                && r.log.latest_epoch() == *epoch
                && matches!(r.role, ReplicaRole::Follower { leader: l } if l == leader);
            if !same {
                continue;
            }
            let Some((_, ErrorCode::None, found, end)) = answer.get(at) else {
                r.fetch_not_before = now + self.settings.replica_fetch_backoff;
                continue;
            };
            r.needs_epoch_end_offset = false;
            let own_end = r.log.end_offset();
            let to = match how {
                _ if *end < 0 => r.high_watermark,
                TruncationProtocol::Kip279 => {
                    let (own, _) = r.log.epochs.end_offset_for(*found, own_end);
                    // If this replica's log lacks the epoch that the leader returned, truncate to an earlier epoch and ask again.
                    r.needs_epoch_end_offset = own >= 0 && own != *found;
                    truncation_offset(r, *found, *end)
                }
                _ => (*end).min(own_end),
            };
            truncate(r, to, out);
        }
    }
}

/// Returns the offset to truncate a follower's log to, given the diverging epoch and its end offset as reported by the leader.
pub(super) fn truncation_offset(r: &Replica, epoch: i32, end: i64) -> i64 {
    let own_end = r.log.end_offset();
    match r.log.epochs.end_offset_for(epoch, own_end) {
        (found, _) if found < 0 => end.min(own_end),
        (found, own) if found != epoch => own.min(own_end),
        (_, own) => own.min(end).min(own_end),
    }
}

pub(super) fn truncate(r: &mut Replica, to: i64, out: &mut Effects) {
    let from = r.log.end_offset();
    r.log.truncate_to(to);
    r.high_watermark = r.high_watermark.min(r.log.end_offset());
    if r.log.end_offset() < from {
        out.fact(Fact::Truncated { partition: r.partition.clone(), from, to: r.log.end_offset() });
    }
}

//! The `fill` command, which gives a topic its history.

use super::Cluster;
use super::apply::Refusal;
use crate::kafka::errors::ErrorCode;
use crate::kafka::record::{History, TopicPartition, is_internal};
use crate::language::command::Fill;
use crate::sim::{MILLISECOND, NodeId};

/// The most segments that one command adds to a topic. Each takes memory, whatever its size.
const MAX_SEGMENTS: i64 = 100_000;

fn refusal(error: ErrorCode) -> Refusal {
    Refusal::Answered(error.name().to_owned())
}

impl Cluster {
    /// Adds history to each leader, and to the running followers in its ISR that have all of its log. The others have to fetch it.
    pub(super) fn fill(&mut self, fill: &Fill) -> Result<(), Refusal> {
        let topic = self.topic_name(&fill.topic);
        let mut partitions = self.partitions(&topic);
        partitions.retain(|partition| fill.partition.is_none_or(|wanted| wanted == partition.partition));
        if partitions.is_empty() || is_internal(&topic) {
            return Err(refusal(if partitions.is_empty() { ErrorCode::UnknownTopicOrPartition } else { ErrorCode::InvalidTopicException }));
        }
        let (count, now_ms) = (fill.records_each(partitions.len()), self.now / MILLISECOND);
        let history = History::new(count, fill.value_bytes(), now_ms, (fill.age.unwrap_or(0) / MILLISECOND).min(now_ms));
        let max_segments = (MAX_SEGMENTS / partitions.len() as i64).max(2);
        partitions.iter().try_for_each(|partition| self.fill_partition(partition, &history, max_segments))
    }

    fn fill_partition(&mut self, partition: &TopicPartition, history: &History, max_segments: i64) -> Result<(), Refusal> {
        let state = self.metadata().and_then(|image| image.partition(partition)).cloned();
        let leader = state.as_ref().and_then(|state| self.brokers.get(&state.leader)).filter(|leader| self.is_running(leader.id));
        let (Some(leader), Some(state)) = (leader, state) else { return Err(refusal(ErrorCode::LeaderNotAvailable)) };
        if leader.history_segments(partition, history) > max_segments {
            return Err(Refusal::TooManySegments(MAX_SEGMENTS));
        }
        let batches = leader.history_batches(partition, history).map_err(refusal)?;
        let followers = Vec::from_iter(state.isr.iter().copied().filter(|id| *id != state.leader && self.is_running(*id)));
        for id in followers.into_iter().chain([state.leader]) {
            let appended = self.act(NodeId(id), |cluster, now, out| {
                cluster.brokers.get_mut(&id).map_or(Ok(()), |broker| broker.append_history(now, partition, history, &batches, out))
            });
            appended.map_err(refusal)?;
        }
        Ok(())
    }
}

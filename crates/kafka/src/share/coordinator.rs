//! A broker's share coordinator (ShareCoordinatorShard). It stores the state of share partitions in the `__share_group_state` partitions
//! that the broker leads.
//!
//! Kafka writes deltas with periodic snapshots. Here every record is a full snapshot, which gives the same result on replay.

use crate::errors::ErrorCode;
use crate::group;
use crate::protocol::share::ShareRequest;
use crate::record::coordinator::CoordinatorRecord;
use crate::record::share::{ShareKey, ShareState, StateBatch};
use crate::record::{Record, TopicPartition};
use crate::sim::SortedMap;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// Returns the `__share_group_state` partition that stores the state for `key`. `partitions` is that topic's partition count
/// (SharePartitionKey.asCoordinatorKey).
pub(crate) fn partition_for(key: &ShareKey, partitions: usize) -> i32 {
    let text = format!("{}:{}:{}", key.group, key.topic_id.0, key.partition.partition);
    group::partition_for(&text, partitions as u32) as i32
}

/// The persisted share partition states in the `__share_group_state` partitions that this broker leads.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct ShareCoordinator {
    /// The states, by the partition of `__share_group_state` that holds them.
    led_partitions: SortedMap<i32, SortedMap<ShareKey, ShareState>>,
}

impl ShareCoordinator {
    /// The states of a group's partitions.
    pub fn states<'a>(&'a self, group: &'a str) -> impl Iterator<Item = (&'a ShareKey, &'a ShareState)> {
        self.led_partitions.values().flatten().filter(move |(key, _)| *key.group == *group)
    }

    /// The partition of `__share_group_state` that holds a group's state for `partition`, if this broker leads it.
    pub fn partition_with(&self, group: &str, partition: &TopicPartition) -> Option<i32> {
        let is_it = |key: &ShareKey| *key.group == *group && key.partition == *partition;
        self.led_partitions.iter().find(|(_, states)| states.keys().any(is_it)).map(|(index, _)| *index)
    }

    /// Loads a `__share_group_state` partition from its records. The last record for each key wins.
    pub(crate) fn load<'r>(&mut self, partition: i32, records: impl Iterator<Item = &'r Record>) {
        let mut states = SortedMap::new();
        for record in records {
            if let Some(CoordinatorRecord::ShareState { key, state }) = record.coordinator.as_deref() {
                match state {
                    Some(state) => states.insert(key.clone(), state.clone()),
                    None => states.remove(key),
                };
            }
        }
        self.led_partitions.insert(partition, states);
    }

    /// Unloads a `__share_group_state` partition that this broker no longer leads.
    pub(crate) fn resign(&mut self, partition: i32) {
        self.led_partitions.remove(&partition);
    }

    /// Whether this broker has loaded this partition of `__share_group_state`.
    pub(crate) fn leads(&self, partition: i32) -> bool {
        self.led_partitions.contains_key(&partition)
    }

    pub(crate) fn state(&self, partition: i32, key: &ShareKey) -> Option<&ShareState> {
        self.led_partitions.get(&partition)?.get(key)
    }

    /// Computes the state of a share partition after a request, without storing it.
    ///
    /// # Errors
    ///
    /// Fails if this broker is not the coordinator, the request has a fenced epoch, or the share partition is not initialized.
    pub(crate) fn next_state(&self, partition: i32, request: &ShareRequest) -> Result<ShareState, ErrorCode> {
        let states = self.led_partitions.get(&partition).ok_or(ErrorCode::NotCoordinator)?;
        match request {
            ShareRequest::InitializeState { key, state_epoch, start_offset } => {
                let known = states.get(key);
                if known.is_some_and(|known| known.state_epoch > *state_epoch) {
                    return Err(ErrorCode::FencedStateEpoch);
                }
                let leader_epoch = known.map_or(-1, |known| known.leader_epoch);
                Ok(ShareState { start_offset: *start_offset, state_epoch: *state_epoch, leader_epoch, batches: Vec::new() })
            }
            ShareRequest::ReadState { key, leader_epoch } => {
                // The share coordinator responds with INVALID_REQUEST, which `SharePartition.fetchPersisterError` does not pass on.
                let known = states.get(key).ok_or(ErrorCode::UnknownServerError)?;
                if known.leader_epoch > *leader_epoch {
                    return Err(ErrorCode::FencedLeaderEpoch);
                }
                Ok(ShareState { leader_epoch: *leader_epoch, ..known.clone() })
            }
            ShareRequest::WriteState { key, state_epoch, leader_epoch, start_offset, batches, .. } => {
                let known = states.get(key).ok_or(ErrorCode::InvalidRequest)?;
                if known.leader_epoch > *leader_epoch {
                    return Err(ErrorCode::FencedLeaderEpoch);
                }
                if known.state_epoch > *state_epoch {
                    return Err(ErrorCode::FencedStateEpoch);
                }
                let batches = combine(&known.batches, batches, *start_offset);
                Ok(ShareState { start_offset: *start_offset, state_epoch: *state_epoch, leader_epoch: *leader_epoch, batches })
            }
            _ => Err(ErrorCode::InvalidRequest),
        }
    }

    /// Stores the state for `key` while its record is being written. A `state` of `None` removes the key.
    pub(crate) fn put(&mut self, partition: i32, key: &ShareKey, state: Option<ShareState>) {
        if let Some(states) = self.led_partitions.get_mut(&partition) {
            match state {
                Some(state) => states.insert(key.clone(), state),
                None => states.remove(key),
            };
        }
    }

    /// Returns the keys of a topic's share partitions, each with the `__share_group_state` partition that stores it.
    pub(crate) fn keys_of_topic(&self, topic: &str) -> Vec<(i32, ShareKey)> {
        let of = |(partition, states): (&i32, &SortedMap<ShareKey, ShareState>)| {
            let keys = states.keys().filter(|key| *key.partition.topic == *topic);
            keys.map(|key| (*partition, key.clone())).collect::<Vec<_>>()
        };
        self.led_partitions.iter().flat_map(of).collect()
    }
}

/// Builds the record that stores a state, or a tombstone if `state` is `None`.
pub(crate) fn state_record(key: &ShareKey, state: Option<&ShareState>, timestamp_ms: i64) -> Record {
    let value =
        state.map(|state| format!("start={} epoch={} batches={}", state.start_offset, state.state_epoch, state.batches.len()).into());
    let typed = CoordinatorRecord::ShareState { key: key.clone(), state: state.cloned() };
    let name = format!("{} {}", key.group, key.partition).into();
    Record { id: None, key: Some(name), value, timestamp_ms, coordinator: Some(Rc::new(typed)), headers: None, filler_bytes: 0 }
}

/// Overlays new state batches on old ones and drops everything below the start offset (PersisterStateBatchCombiner).
fn combine(old: &[StateBatch], new: &[StateBatch], start_offset: i64) -> Vec<StateBatch> {
    let mut batches = old.to_vec();
    for batch in new {
        let cut = |old: StateBatch| {
            let before = StateBatch { last: old.last.min(batch.first - 1), ..old };
            let after = StateBatch { first: old.first.max(batch.last + 1), ..old };
            [before, after].into_iter().filter(|part| part.first <= part.last)
        };
        batches = batches.into_iter().flat_map(cut).collect();
        batches.push(*batch);
    }
    batches.retain(|batch| batch.last >= start_offset);
    batches.sort_by_cached_key(|batch| batch.first);
    let mut combined: Vec<StateBatch> = Vec::new();
    for mut batch in batches {
        batch.first = batch.first.max(start_offset);
        match combined.last_mut() {
            Some(before) if (before.last + 1, before.state, before.delivery_count) == (batch.first, batch.state, batch.delivery_count) => {
                before.last = batch.last;
            }
            _ => combined.push(batch),
        }
    }
    combined
}

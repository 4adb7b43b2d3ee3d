//! How a producer chooses a partition: by key, by the built-in sticky partitioner, or round robin.

use crate::java;
use serde::{Deserialize, Serialize};

/// The 32-bit murmur2 hash with Kafka's seed (Utils.murmur2).
pub fn murmur2(bytes: &[u8]) -> i32 {
    const M: u32 = 0x5bd1_e995;
    let mut hash = 0x9747_b28c ^ bytes.len() as u32;
    let (words, tail) = bytes.as_chunks::<4>();
    for word in words {
        let mut k = u32::from_le_bytes(*word).wrapping_mul(M);
        k ^= k >> 24;
        hash = hash.wrapping_mul(M) ^ k.wrapping_mul(M);
    }
    if !tail.is_empty() {
        for (i, byte) in tail.iter().enumerate() {
            hash ^= u32::from(*byte) << (8 * i);
        }
        hash = hash.wrapping_mul(M);
    }
    hash ^= hash >> 13;
    hash = hash.wrapping_mul(M);
    (hash ^ (hash >> 15)) as i32
}

fn crc32(bytes: &[u8]) -> u32 {
    let step = |crc: u32, _| (crc >> 1) ^ (0xedb8_8320 & (crc & 1).wrapping_neg());
    !bytes.iter().fold(!0, |crc, byte| (0..8).fold(crc ^ u32::from(*byte), step))
}

fn fnv1a(bytes: &[u8]) -> u32 {
    bytes.iter().fold(0x811c_9dc5, |hash: u32, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193))
}

/// The hash function that a client applies to keys. Some non-Java clients use a different one, so the same key can go to different
/// partitions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum KeyHash {
    #[default]
    Murmur2,
    Crc32,
    Fnv1a,
}

impl KeyHash {
    /// The hash function for each librdkafka partitioner name (`consistent_random` is the default) and for other client libraries.
    pub const CLIENTS: &[(&str, KeyHash)] = &[
        ("consistent_random", KeyHash::Crc32),
        ("murmur2_random", KeyHash::Murmur2),
        ("fnv1a_random", KeyHash::Fnv1a),
        ("kafka-python", KeyHash::Murmur2),
        ("kafkajs", KeyHash::Murmur2),
        ("sarama", KeyHash::Fnv1a),
    ];

    /// Whether this key determines the partition. Only librdkafka's `consistent_random` treats an empty key as no key.
    pub(crate) fn uses_key(self, key: &[u8]) -> bool {
        self != KeyHash::Crc32 || !key.is_empty()
    }

    pub fn hash(self, key: &[u8]) -> i32 {
        match self {
            KeyHash::Murmur2 => murmur2(key),
            KeyHash::Crc32 => crc32(key) as i32,
            KeyHash::Fnv1a => fnv1a(key) as i32,
        }
    }

    pub fn name(self) -> &'static str {
        match self {
            KeyHash::Murmur2 => "murmur2",
            KeyHash::Crc32 => "crc32",
            KeyHash::Fnv1a => "fnv1a",
        }
    }

    /// Returns the key's hash as a non-negative number. The conversion matches the client library that uses this hash function.
    pub fn positive_hash(self, key: &[u8]) -> u32 {
        let hash = self.hash(key);
        match self {
            KeyHash::Murmur2 => java::to_positive(hash),
            KeyHash::Crc32 => hash as u32,
            KeyHash::Fnv1a => hash.unsigned_abs(),
        }
    }

    /// Returns the partition for a key, chosen from all `n` partitions, including unavailable ones. Returns 0 if `n` is 0.
    pub fn partition(self, key: &[u8], n: u32) -> u32 {
        self.positive_hash(key).checked_rem(n).unwrap_or(0)
    }
}

/// Orders a topic's available partitions as the Java client does, which is the iteration order of a `HashMap`. The map's size depends on
/// `in_metadata`, the number of partitions in the metadata response.
pub fn order_available_partitions(topic: &str, with_leader: &[i32], in_metadata: usize) -> Vec<i32> {
    let size = java::table_size(in_metadata, in_metadata);
    java::order_in_table(with_leader.iter().map(|p| (java::topic_partition_hash(topic, *p), *p)), size)
}

/// Uses the random number `draw` to pick one of the `available` partitions. If none is available, picks from all `partitions`.
fn pick(available: &[i32], partitions: u32, draw: u32) -> i32 {
    match draw.checked_rem(available.len() as u32) {
        Some(index) => available.get(index as usize).copied().unwrap_or(0),
        None => draw.checked_rem(partitions).unwrap_or(0) as i32,
    }
}

/// The number of batches queued for a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartitionQueue {
    pub partition: i32,
    pub batches: u32,
}

/// Cumulative weights of the partitions: the shorter the queue, the higher the weight.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct LoadTable {
    partitions: Vec<i32>,
    cumulative: Vec<u32>,
}

impl LoadTable {
    /// Builds the table, or returns `None` if all partitions should be equally likely. `queues` is the number of batch queues in the whole
    /// topic, including partitions that aren't candidates.
    fn new(candidates: &[PartitionQueue], queues: usize) -> Option<LoadTable> {
        let longest = candidates.iter().map(|c| c.batches).max()?;
        let all_equal = candidates.iter().all(|c| c.batches == longest);
        if queues < 2 || (all_equal && candidates.len() == queues) {
            return None;
        }
        let weights = candidates.iter().map(|c| longest - c.batches + 1);
        let cumulative = weights.scan(0u32, |sum, weight| {
            *sum = sum.saturating_add(weight);
            Some(*sum)
        });
        Some(LoadTable { partitions: candidates.iter().map(|c| c.partition).collect(), cumulative: cumulative.collect() })
    }

    fn pick(&self, draw: u32) -> Option<i32> {
        let draw = draw.checked_rem(*self.cumulative.last()?)?;
        let index = self.cumulative.partition_point(|sum| *sum <= draw);
        self.partitions.get(index).copied()
    }
}

/// The partition that records without a key currently go to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Sticky {
    partition: i32,
    produced_bytes: u64,
}

/// The built-in partitioner of one topic, for records without a key (BuiltInPartitioner).
///
/// The methods' `draw` parameter supplies 32 random bits, of which the sign bit is ignored.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct StickyPartitioner {
    sticky_batch_size: u64,
    current: Option<Sticky>,
    load: Option<LoadTable>,
}

impl StickyPartitioner {
    /// Creates a partitioner that switches to another partition about every `batch_size` bytes.
    pub fn new(batch_size: u32) -> Self {
        StickyPartitioner { sticky_batch_size: u64::from(batch_size.max(1)), current: None, load: None }
    }

    pub fn current_partition(&self) -> Option<i32> {
        self.current.map(|sticky| sticky.partition)
    }

    /// Returns the partition for the next record. `available` lists the partitions with a leader, as ordered by
    /// [`order_available_partitions`]. `partitions` is the topic's partition count.
    pub fn partition(&mut self, available: &[i32], partitions: u32, draw: &mut dyn FnMut() -> u32) -> i32 {
        match self.current {
            Some(sticky) => sticky.partition,
            None => self.switch(available, partitions, draw),
        }
    }

    /// Counts the appended bytes, and picks a new partition after `batch_size` bytes. While a batch is incomplete, the limit is twice
    /// `batch_size`. Returns true if a partition was picked, even if it equals the previous partition.
    pub fn update(
        &mut self,
        appended_bytes: u32,
        enable_switch: bool,
        available: &[i32],
        partitions: u32,
        draw: &mut dyn FnMut() -> u32,
    ) -> bool {
        let Some(sticky) = &mut self.current else { return false };
        sticky.produced_bytes += u64::from(appended_bytes);
        let produced = sticky.produced_bytes;
        let full = produced >= self.sticky_batch_size;
        if (full && enable_switch) || produced >= 2 * self.sticky_batch_size {
            self.switch(available, partitions, draw);
            return true;
        }
        false
    }

    /// Rebuilds the load table. `queues` is the number of batch queues in the topic. With adaptive partitioning, the sender calls this
    /// method in every loop iteration once all partitions have a queue.
    pub fn update_load(&mut self, candidates: &[PartitionQueue], queues: usize) {
        self.load = LoadTable::new(candidates, queues);
    }

    /// Returns the partition that the partitioner would switch to now, given the random number `draw`.
    pub fn next_partition(&self, available: &[i32], partitions: u32, draw: u32) -> i32 {
        let draw = java::to_positive(draw as i32);
        self.load.as_ref().and_then(|load| load.pick(draw)).unwrap_or_else(|| pick(available, partitions, draw))
    }

    fn switch(&mut self, available: &[i32], partitions: u32, draw: &mut dyn FnMut() -> u32) -> i32 {
        let partition = self.next_partition(available, partitions, draw());
        self.current = Some(Sticky { partition, produced_bytes: 0 });
        partition
    }
}

/// The RoundRobinPartitioner of one topic; it ignores keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RoundRobinPartitioner {
    counter: i32,
}

impl RoundRobinPartitioner {
    /// Returns the partition for the next record. The parameters are the same as for [`StickyPartitioner::partition`].
    pub fn partition(&mut self, available: &[i32], partitions: u32) -> i32 {
        let draw = java::to_positive(self.counter);
        self.counter = self.counter.wrapping_add(1);
        pick(available, partitions, draw)
    }
}

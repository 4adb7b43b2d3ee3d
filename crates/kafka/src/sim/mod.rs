//! Building blocks for simulating a distributed system: time, an event queue, random numbers and a network. Independent of Kafka.

mod hasher;
pub mod network;
pub mod queue;
pub mod rng;
mod sorted_map;

pub use hasher::PortableHasher;
pub use sorted_map::SortedMap;

use serde::{Deserialize, Serialize};
use std::hash::{Hash, Hasher};

/// Virtual time in microseconds: an instant or a duration.
pub type Micros = i64;

/// A vector for temporary lists that are usually short. Up to four items need no heap allocation.
pub(crate) type ShortVec<T> = smallvec::SmallVec<[T; 4]>;

pub const MILLISECOND: Micros = 1_000;
pub const SECOND: Micros = 1_000_000;

/// The start time of every simulation: 2024-01-01T00:00:00Z. Kafka treats a timestamp of 0 as "never", so the clock must start far from it.
pub const EPOCH: Micros = 1_704_067_200 * SECOND;

/// The cause of an event: either a command or a fact, identified by its number in the run. If a node reported several facts together, the
/// first fact stands for all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Origin {
    Command(u64),
    Fact(u64),
}

/// Hashes nothing: an origin only records why something happened, so it must not affect the state hash.
impl Hash for Origin {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// Identifies a node, which is a process on its own host: a broker, a controller, ZooKeeper or a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct NodeId(pub i32);

/// How long `bytes` take at `rate` bytes per second, rounded up.
pub fn transfer_time(bytes: i64, rate: i64) -> Micros {
    (bytes.saturating_mul(SECOND) as u64).div_ceil(rate.max(1) as u64) as Micros
}

/// A measurement for those who watch a node. It has no effect on what the node does, so it is left out of the state's hash.
#[derive(Clone, Copy, Debug, Default)]
pub struct Observed<T>(pub T);

impl<T> std::hash::Hash for Observed<T> {
    fn hash<H: std::hash::Hasher>(&self, _: &mut H) {}
}

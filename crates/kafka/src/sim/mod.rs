//! What any simulated distributed system needs: time, an event queue, random numbers and a network. Knows nothing of Kafka.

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

/// A list that is mostly short and lasts for one event. Up to four items need no allocation.
pub type Few<T> = smallvec::SmallVec<[T; 4]>;

pub const MILLISECOND: Micros = 1_000;
pub const SECOND: Micros = 1_000_000;

/// When every world begins: 2024-01-01T00:00:00Z. Kafka reads a timestamp of 0 as "never", so the clock must start far from it.
pub const EPOCH: Micros = 1_704_067_200 * SECOND;

/// The command that led to something, or the first of the facts that a node reported together; by its number in the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Origin {
    Command(u64),
    Fact(u64),
}

/// Where something came from is history: it makes no difference to the state.
impl Hash for Origin {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// A process on a host of its own: a broker, a controller, ZooKeeper or a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct NodeId(pub i32);

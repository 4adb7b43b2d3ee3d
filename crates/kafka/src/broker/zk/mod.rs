//! ZooKeeper mode as of Kafka 3.9: a broker's session with ZooKeeper, and the controller that runs inside one of the brokers.

mod admin;
mod channel;
mod client;
mod context;
mod controller;
mod deletion;
mod partitions;
mod reassignment;
mod state_change;

pub use client::{ZkClient, ZkSettings};
pub use controller::ZkController;

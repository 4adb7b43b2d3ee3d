//! Data for the detail views of an opened client, group or partition: its current internal state and the history that led to it.

pub mod compared;
pub mod keys;
pub mod members;
pub mod ownership;
pub mod producer;
pub mod rebalance;
pub mod share;
pub mod transaction;

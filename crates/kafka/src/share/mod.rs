//! The broker side of share groups (KIP-932): share partitions, which deliver records, and the share coordinator, which persists their
//! state.

pub(crate) mod coordinator;
pub mod partition;

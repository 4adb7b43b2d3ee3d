//! What brokers need for share groups (KIP-932): the partitions whose records they hand out, and what a share coordinator remembers of them.

pub mod coordinator;
pub mod partition;

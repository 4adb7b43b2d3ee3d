//! The transaction coordinator. Every transaction ends in an epoch of its own (`transaction.version=2`, KIP-890).

mod change;
pub mod config;
pub mod coordinator;

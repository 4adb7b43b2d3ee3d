//! The transaction coordinator. The producer epoch is bumped at the end of every transaction (`transaction.version=2`, KIP-890).

mod change;
pub mod config;
pub mod coordinator;

//! Kafka's clients: the producer, the consumer and the admin client, and the cluster metadata they share.

pub mod admin;
pub mod consumer;
mod coordinator;
mod delivery;
pub mod library;
pub mod metadata;
pub mod producer;
pub mod share_consumer;

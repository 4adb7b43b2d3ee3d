//! Kafka's rules as pure state machines: they take the time, random numbers and messages as arguments, and produce effects and facts.
//!
//! Read `record`, `metadata` and `protocol` first; the other modules build on them. There are no cyclic dependencies between modules.
#![forbid(unsafe_code)]

pub mod broker;
pub mod clients;
pub mod config;
pub mod controller;
pub mod effect;
pub mod errors;
pub mod fact;
pub mod fault;
pub mod fetch_session;
pub mod group;
pub mod java;
pub mod log;
pub mod metadata;
pub mod protocol;
pub mod record;
pub mod share;
pub mod sim;
pub mod timer;
pub mod transaction;
pub mod zookeeper;

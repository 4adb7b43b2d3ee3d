//! Kafka's rules as pure state machines: time, random numbers and messages come in as arguments, effects and facts go out.
//!
//! Read `record`, `metadata` and `protocol` first; the rest builds on them. No modules depend on each other in a circle.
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

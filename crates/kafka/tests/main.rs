//! Tests of single state machines, linked as one program because linking is slow.

mod configuration;
mod conformance;
mod consumer;
mod errors;
mod fetch_session;
mod group;
mod network;
mod producer;
mod storage;
mod transactions;

//! Kafka Playground: a deterministic simulation of Apache Kafka 4.4, and everything about it that needs no browser.
//!
//! Modules in reading order; each may use those above it and never those below: `sim`, `kafka`, `world`, `lab`, `search`, `incident`, `scene`,
//! `text`, `question`, `story`. `tests/tidy.rs` checks these directions.
#![forbid(unsafe_code)]

pub mod incident;
pub mod kafka;
pub mod lab;
pub mod question;
pub mod scene;
pub mod search;
pub mod sim;
pub mod story;
pub mod text;
pub mod world;

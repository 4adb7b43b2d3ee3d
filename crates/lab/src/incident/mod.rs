//! A real cluster's past, read from its metadata log: what its brokers and partitions were at every offset, what hurt, and why.
//!
//! `source`, `wire`, `dump` and `record` read files; `reader` puts them in order; `past` keeps every state. `report` finds what hurt, and `why`
//! what led to it.

mod dump;
pub mod events;
pub mod past;
pub mod reader;
pub mod record;
pub mod replica;
pub mod report;
pub mod simulate;
pub mod source;
pub mod why;
mod wire;

pub use past::{Incident, Moment, Subject};
pub use reader::{Reader, Refused};
pub use source::{Damage, Fault, File};

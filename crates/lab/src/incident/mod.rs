//! Reconstructs a real cluster's history from its metadata log: the state of brokers and partitions at every offset, the outages, and their
//! causes.
//!
//! `source`, `wire`, `dump` and `record` parse the files, `reader` orders them, and `past` stores every state. `report` finds outages,
//! `election` finds risky elections, and `why` finds their causes.

mod dump;
pub mod election;
pub mod events;
mod min_isr;
pub mod past;
pub mod reader;
pub(crate) mod record;
pub mod replica;
pub mod report;
pub mod simulate;
pub mod source;
pub mod why;
mod wire;

pub use past::{ChangeSubject, Incident, IndexedPartition, MetadataChange};
pub use reader::{MetadataLogReader, ReadLogError};
pub use source::{DamageKind, FileDamage, InputFile};

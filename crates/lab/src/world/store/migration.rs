//! Reads the worlds that earlier releases stored.
//!
//! A stored world is positional, so it can only be read with the layout of its version. Each layout is a file in the notation of
//! `serde-reflection`. `current.json` has all types, and each other file those that differ from the next version's. A world is read with
//! its own layout into JSON, and written with the current one.
//!
//! An old layout uses today's names. A field that its version lacked has a JSON value in place of a type's name, and takes no bytes.

use super::{LoadWorldError, StoredWorld, version_6};
use crate::kafka::log::shared::SharedChunks;
use serde::Deserializer;
use serde::de::DeserializeSeed;
use serde_json::Value;
use serde_reflection::json_converter::{
    DeserializationContext, DeserializationEnvironment, EmptyEnvironment, SerializationContext, SymbolTableEnvironment,
};
use serde_reflection::{Format, Registry};

const CURRENT: &str = include_str!("current.json");
/// The versions that releases have stored, newest first.
const EARLIER: [(u8, &str); 2] = [(35, include_str!("35.json")), (6, include_str!("6.json"))];

/// Supplies the values of the fields that an earlier version lacked.
struct Constants;

impl SymbolTableEnvironment for Constants {}

impl<'de> DeserializationEnvironment<'de> for Constants {
    fn deserialize<D: Deserializer<'de>>(&self, name: String, _: D) -> Result<Value, String> {
        serde_json::from_str(&name).map_err(|error| error.to_string())
    }
}

struct Layouts {
    version: u8,
    stored: Registry,
    current: Registry,
}

impl Layouts {
    fn new(version: u8) -> Option<Layouts> {
        let current: Registry = serde_json::from_str(CURRENT).ok()?;
        let mut stored = current.clone();
        for (_, differences) in &EARLIER[..=EARLIER.iter().position(|(earlier, _)| *earlier == version)?] {
            stored.extend(serde_json::from_str::<Registry>(differences).ok()?);
        }
        Some(Layouts { version, stored, current })
    }

    /// Converts the value at the start of `bytes`. Returns it with the bytes that follow it.
    fn convert<'a>(&self, format: &Format, bytes: &'a [u8], complete: fn(&mut Value)) -> Option<(Vec<u8>, &'a [u8])> {
        let mut reader = postcard::Deserializer::from_bytes(bytes);
        let context = DeserializationContext { format: format.clone(), registry: &self.stored, environment: &Constants };
        let mut value = context.deserialize(&mut reader).ok()?;
        complete(&mut value);
        let context = SerializationContext { value: &value, format, registry: &self.current, environment: &EmptyEnvironment };
        Some((postcard::to_allocvec(&context).ok()?, reader.finalize().ok()?))
    }

    fn read(&self, bytes: &[u8]) -> Option<(StoredWorld, SharedChunks)> {
        let complete: fn(&mut Value) = if self.version == 6 { version_6::complete } else { |_| {} };
        let (world, rest) = self.convert(&Format::TypeName("StoredWorld".into()), bytes, complete)?;
        // JSON takes far more memory, so the logs are converted a chunk at a time.
        let mut logs: SharedChunks = postcard::from_bytes(rest).ok()?;
        let batches = Format::Seq(Box::new(Format::TypeName("RecordBatch".into())));
        for chunk in &mut logs.chunks {
            *chunk = self.convert(&batches, chunk, |_| {})?.0.into();
        }
        Some((postcard::from_bytes(&world).ok()?, logs))
    }
}

/// Reads the decompressed bytes of a world of an earlier version.
pub(super) fn read(version: u8, bytes: &[u8]) -> Result<(StoredWorld, SharedChunks), LoadWorldError> {
    Layouts::new(version).ok_or(LoadWorldError::Version)?.read(bytes).ok_or(LoadWorldError::Damaged)
}

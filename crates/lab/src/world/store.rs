//! Serializes a world as text. A run can begin with this text instead of a `cluster` command, so the live page can do without the cluster's
//! earlier history.
//!
//! A checksum detects corruption, but the state is not validated. A hand-crafted world can be in a state that no cluster reaches, and may
//! then fail an assertion.

mod migration;
mod version_6;

use crate::cluster::Cluster;
use crate::cluster::apply::LoadWorldError;
use crate::kafka::log::shared::SharedChunks;
use crate::ledger::RecordLedger;
use crate::world::World;
use crate::world::answers::CommandTracker;
use crate::world::later::DeferredCommands;
use crate::world::roles::StruckRoles;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use miniz_oxide::deflate::compress_to_vec;
use miniz_oxide::inflate::decompress_to_vec_with_limit;
use serde::{Deserialize, Serialize};

/// The format version. A change to a type in the state needs a new one, and a migration; `tests/stored` checks this.
const VERSION: u8 = 36;
/// The maximum decompressed size, so that a short shared URL cannot exhaust memory.
const MAX_UNPACKED_BYTES: usize = 256 << 20;
/// The compression level. A higher level would shrink the text further, but take ten times as long.
const DEFLATE_LEVEL: u8 = 1;

/// What a `world` line holds. The [`SharedChunks`] of its logs follow it.
#[doc(hidden)]
#[derive(Serialize, Deserialize)]
pub struct StoredWorld {
    cluster: Cluster,
    ledger: RecordLedger,
    answers: CommandTracker,
    later: DeferredCommands,
    roles: StruckRoles,
}

impl World {
    /// Serializes all state needed to continue the run, for [`pack`]. It has no keys, values or headers of stock clients.
    pub fn store(&self) -> Vec<u8> {
        let World { mut cluster, ledger, answers, later, roles, .. } = self.clone();
        let chunks = SharedChunks::take_from(cluster.logs_mut());
        postcard::to_allocvec(&(StoredWorld { cluster, ledger, answers, later, roles }, chunks)).expect("all of the state can be stored")
    }

    /// Loads a world from the text that [`pack`] produced.
    pub(crate) fn from_stored(text: &str) -> Result<World, LoadWorldError> {
        let data = URL_SAFE_NO_PAD.decode(text).map_err(|_| LoadWorldError::Damaged)?;
        let [version, a, b, c, d, deflated @ ..] = &data[..] else { return Err(LoadWorldError::Damaged) };
        if crc32c::crc32c(deflated) != u32::from_be_bytes([*a, *b, *c, *d]) {
            return Err(LoadWorldError::Damaged);
        }
        let bytes = decompress_to_vec_with_limit(deflated, MAX_UNPACKED_BYTES).map_err(|_| LoadWorldError::Damaged)?;
        let (StoredWorld { mut cluster, ledger, answers, later, roles }, chunks) = match *version {
            VERSION => postcard::from_bytes(&bytes).map_err(|_| LoadWorldError::Damaged)?,
            version => migration::read(version, &bytes)?,
        };
        chunks.restore_into(cluster.logs_mut()).ok_or(LoadWorldError::Damaged)?;
        Ok(World { cluster, ledger, answers, later, roles, ..World::new() })
    }
}

/// Compresses and encodes a stored world as the argument of the `world` command.
pub fn pack(stored: &[u8]) -> String {
    let deflated = compress_to_vec(stored, DEFLATE_LEVEL);
    let checksum = crc32c::crc32c(&deflated).to_be_bytes();
    URL_SAFE_NO_PAD.encode([&[VERSION], &checksum[..], &deflated].concat())
}

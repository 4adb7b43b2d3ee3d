//! Stores a world as text, with which a run can begin in place of `cluster`. So a recording need not go back to the start.
//!
//! A checksum finds damage. What it lets pass is taken as it is: whoever makes a world by hand can make one that no cluster comes to, and then an
//! assertion may end the run.

use super::World;
use super::answers::Answers;
use super::cluster::Cluster;
use super::fate::RecordLedger;
use super::later::Later;
use crate::kafka::log::shared::SharedChunks;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use miniz_oxide::deflate::compress_to_vec;
use miniz_oxide::inflate::decompress_to_vec_with_limit;
use serde::{Deserialize, Serialize};

/// To be increased whenever a type of the state changes. `tests/stored.rs` notices.
const VERSION: u8 = 6;
/// The most bytes that a text may unpack to: a short link can't fill the memory.
const MOST: usize = 256 << 20;
/// Half as small again would take ten times as long.
const DEFLATE_LEVEL: u8 = 1;

#[derive(Serialize, Deserialize)]
struct Stored {
    cluster: Cluster,
    ledger: RecordLedger,
    answers: Answers,
    later: Later,
    chunks: SharedChunks,
}

/// Why a text is no world.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unreadable {
    /// It is damaged, or was never one.
    Damaged,
    /// Another version of this program has stored it.
    Version,
}

impl World {
    /// Everything that the run depends on from here on, for [`pack`]. Most records of stock clients are left out.
    pub fn store(&self) -> Vec<u8> {
        let World { mut cluster, ledger, answers, later, .. } = self.clone();
        let chunks = SharedChunks::take_from(cluster.logs_mut());
        postcard::to_allocvec(&Stored { cluster, ledger, answers, later, chunks }).expect("all of the state can be stored")
    }

    /// The world that was stored as this text.
    pub(super) fn stored(text: &str) -> Result<World, Unreadable> {
        let data = URL_SAFE_NO_PAD.decode(text).map_err(|_| Unreadable::Damaged)?;
        let [version, a, b, c, d, deflated @ ..] = &data[..] else { return Err(Unreadable::Damaged) };
        if crc32c::crc32c(deflated) != u32::from_be_bytes([*a, *b, *c, *d]) {
            return Err(Unreadable::Damaged);
        }
        if *version != VERSION {
            return Err(Unreadable::Version);
        }
        let bytes = decompress_to_vec_with_limit(deflated, MOST).map_err(|_| Unreadable::Damaged)?;
        let Stored { mut cluster, ledger, answers, later, chunks } = postcard::from_bytes(&bytes).map_err(|_| Unreadable::Damaged)?;
        chunks.put_into(cluster.logs_mut()).ok_or(Unreadable::Damaged)?;
        Ok(World { cluster, ledger, answers, later, ..World::new() })
    }
}

/// The text of a stored world, for the command `world`.
pub fn pack(stored: &[u8]) -> String {
    let deflated = compress_to_vec(stored, DEFLATE_LEVEL);
    let checksum = crc32c::crc32c(&deflated).to_be_bytes();
    URL_SAFE_NO_PAD.encode([&[VERSION], &checksum[..], &deflated].concat())
}

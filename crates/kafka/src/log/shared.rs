//! Deduplicates log chunks when a world is stored, since the replicas of a partition hold the same batches.

use super::{Chunk, Log};
use crate::record::{BatchRecords, RecordBatch};
use crate::sim::PortableHasher;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::rc::Rc;

/// The chunks of all logs in a cluster, with each distinct chunk serialized once.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct SharedChunks {
    /// The serialized batches of each distinct chunk.
    pub chunks: Vec<Bytes>,
    /// For each log, the indices of its chunks in `chunks`.
    logs: Vec<Vec<u32>>,
}

/// Cached serialization and hash of a chunk. Chunks are immutable, so a server with millions of batches computes these only once.
#[derive(Debug, Default)]
pub(super) struct ChunkCache {
    stored: OnceCell<Bytes>,
    /// The cached hash, or `None` if the chunk has records of simulated clients. The hash of such records depends on the current time, so
    /// it can't be cached.
    hash: OnceCell<Option<u64>>,
}

/// The cache is derived from the chunk's batches, so it doesn't affect equality.
impl PartialEq for ChunkCache {
    fn eq(&self, _: &ChunkCache) -> bool {
        true
    }
}

impl Eq for ChunkCache {}

impl Hash for Chunk {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let compute = || {
            let mut state = PortableHasher::default();
            self.batches.hash(&mut state);
            state.finish()
        };
        let is_timeless = || self.batches.iter().all(|batch| matches!(batch.records, BatchRecords::Raw(_)));
        match self.computed.hash.get_or_init(|| is_timeless().then(compute)) {
            Some(hash) => hash.hash(state),
            None => self.batches.hash(state),
        }
    }
}

impl SharedChunks {
    /// Moves the chunks out of logs that are about to be serialized.
    pub fn take_from<'a>(logs: impl Iterator<Item = &'a mut Log>) -> SharedChunks {
        let (mut chunks, mut places): (Vec<Rc<Chunk>>, Vec<Vec<u32>>) = (Vec::new(), Vec::new());
        // Chunk indices, keyed by the address of the chunk's first batch.
        let mut known = BTreeMap::new();
        for log in logs {
            let place = |chunk: Rc<Chunk>| {
                let place = *known.entry(chunk.batches.first().map(Rc::as_ptr)).or_insert(chunks.len() as u32);
                match chunks.get(place as usize) {
                    Some(same) if same.has_the_same_batches(&chunk) => place,
                    _ => {
                        chunks.push(chunk);
                        chunks.len() as u32 - 1
                    }
                }
            };
            places.push(std::mem::take(&mut log.sealed).into_iter().map(place).collect());
        }
        SharedChunks { chunks: chunks.iter().map(|chunk| chunk.stored()).collect(), logs: places }
    }

    /// Restores the chunks that `take_from` removed. `logs` must yield the same logs in the same order. Returns `None` if chunks are
    /// missing or corrupt.
    pub fn restore_into<'a>(&self, logs: impl Iterator<Item = &'a mut Log>) -> Option<()> {
        let read = |stored: &Bytes| postcard::from_bytes(stored).ok().map(|batches| Rc::new(Chunk::new(batches)));
        let chunks: Vec<Rc<Chunk>> = self.chunks.iter().map(read).collect::<Option<_>>()?;
        let mut places = self.logs.iter();
        for log in logs {
            log.sealed = places.next()?.iter().map(|place| chunks.get(*place as usize).cloned()).collect::<Option<_>>()?;
        }
        Some(())
    }
}

impl Chunk {
    pub(super) fn new(batches: Vec<Rc<RecordBatch>>) -> Chunk {
        Chunk { batches, computed: ChunkCache::default() }
    }

    fn has_the_same_batches(&self, other: &Chunk) -> bool {
        self.batches.len() == other.batches.len() && self.batches.iter().zip(&other.batches).all(|(a, b)| Rc::ptr_eq(a, b))
    }

    fn stored(&self) -> Bytes {
        let store = || postcard::to_allocvec(&self.batches).expect("record batches are always serializable").into();
        self.computed.stored.get_or_init(store).clone()
    }
}

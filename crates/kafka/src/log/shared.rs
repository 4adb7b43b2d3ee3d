//! What the logs of a cluster have in common, so that a stored world has it once: replicas hold the same batches.

use super::{Chunk, Log};
use crate::record::{RecordBatch, Records};
use crate::sim::PortableHasher;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::rc::Rc;

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct SharedChunks {
    /// The batches of each.
    chunks: Vec<Bytes>,
    /// For each log the chunks that it had.
    logs: Vec<Vec<u32>>,
}

/// What was computed from the batches of a chunk. They never change, so a server that looks at millions of them now and then does it only once.
#[derive(Debug, Default)]
pub(super) struct Computed {
    stored: OnceCell<Bytes>,
    /// `None` if it depends on the instant: records of simulated clients have timestamps.
    hash: OnceCell<Option<u64>>,
}

/// It only repeats what the chunk has.
impl PartialEq for Computed {
    fn eq(&self, _: &Computed) -> bool {
        true
    }
}

impl Eq for Computed {}

impl Hash for Chunk {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let compute = || {
            let mut state = PortableHasher::default();
            self.batches.hash(&mut state);
            state.finish()
        };
        let is_timeless = || self.batches.iter().all(|batch| matches!(batch.records, Records::Sent(_)));
        match self.computed.hash.get_or_init(|| is_timeless().then(compute)) {
            Some(hash) => hash.hash(state),
            None => self.batches.hash(state),
        }
    }
}

impl SharedChunks {
    /// Takes the chunks out of logs that are to be stored.
    pub fn take_from<'a>(logs: impl Iterator<Item = &'a mut Log>) -> SharedChunks {
        let (mut chunks, mut places): (Vec<Rc<Chunk>>, Vec<Vec<u32>>) = (Vec::new(), Vec::new());
        // By the first of their batches.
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

    /// Puts them back into the same logs; `None` if some are missing or damaged.
    pub fn put_into<'a>(&self, logs: impl Iterator<Item = &'a mut Log>) -> Option<()> {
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
        Chunk { batches, computed: Computed::default() }
    }

    fn has_the_same_batches(&self, other: &Chunk) -> bool {
        self.batches.len() == other.batches.len() && self.batches.iter().zip(&other.batches).all(|(a, b)| Rc::ptr_eq(a, b))
    }

    fn stored(&self) -> Bytes {
        let store = || postcard::to_allocvec(&self.batches).expect("all batches can be stored").into();
        self.computed.stored.get_or_init(store).clone()
    }
}

//! The hash by which a search compares states. It is never stored, so it need not be the same on all machines.

use std::hash::{DefaultHasher, Hash, Hasher};

pub(super) fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

//! A hasher that gives the same results natively and in WebAssembly.

use std::hash::{DefaultHasher, Hasher};

/// A `DefaultHasher` that hashes `usize` and `isize` as 64 bits on every platform.
#[derive(Default)]
pub struct PortableHasher(DefaultHasher);

impl Hasher for PortableHasher {
    fn write(&mut self, bytes: &[u8]) {
        self.0.write(bytes);
    }

    // `usize` has 32 bits in WebAssembly, but the page must compute the same state hash as a server.
    fn write_usize(&mut self, value: usize) {
        self.0.write_u64(value as u64);
    }

    fn write_isize(&mut self, value: isize) {
        self.0.write_u64(value as u64);
    }

    fn finish(&self) -> u64 {
        self.0.finish()
    }
}

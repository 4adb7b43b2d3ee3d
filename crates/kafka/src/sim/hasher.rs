//! A hasher that comes to the same natively and in a browser.

use std::hash::{DefaultHasher, Hasher};

#[derive(Default)]
pub struct PortableHasher(DefaultHasher);

impl Hasher for PortableHasher {
    fn write(&mut self, bytes: &[u8]) {
        self.0.write(bytes);
    }

    // A browser's `usize` has 32 bits. The page must find the state that a server has.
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

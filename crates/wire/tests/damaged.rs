//! Fuzzes the decoder with corrupted frames. `FRAMES=10000000 cargo test --release -p kafka-wire --test damaged` tests ten million.

mod kafka;

use kafka::Frame;
use kafka_wire::{Request, RequestHeader, Response};
use stats_alloc::{INSTRUMENTED_SYSTEM, Region, StatsAlloc};
use std::alloc::System;

#[global_allocator]
static MEMORY: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

/// A deterministic pseudo-random number generator (xorshift64).
struct XorShift(u64);

impl XorShift {
    fn below(&mut self, end: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 11) as usize % end
    }

    fn damage(&mut self, bytes: &mut Vec<u8>) {
        let at = self.below(bytes.len());
        match self.below(4) {
            0 => bytes[at] = self.below(256) as u8,
            1 => bytes[at] = [0, 0x7f, 0x80, 0xff][self.below(4)],
            2 => bytes[at..].iter_mut().take(4).for_each(|byte| *byte = 0x7f),
            _ => bytes.truncate(at + 1),
        }
    }
}

#[test]
fn decoding_allocates_memory_in_proportion_to_the_frame_size() {
    // Why: frames are untrusted. Allocating for a bogus length would crash the process, and the cluster with it, for all clients.
    let frames = kafka::frames();
    let count = std::env::var("FRAMES").map_or(50_000, |count| count.parse().expect("a number"));
    let (mut dice, mut accepted) = (XorShift(42), 0);
    for _ in 0..count {
        let Frame { is_request, header, bytes } = &frames[dice.below(frames.len())];
        let mut bytes = bytes.to_vec();
        (0..=dice.below(4)).for_each(|_| dice.damage(&mut bytes));
        let (length, mut bytes) = (bytes.len(), bytes.into());
        let memory = Region::new(MEMORY);
        let is_accepted = if *is_request {
            RequestHeader::decode(&mut bytes).and_then(|header| Request::decode(&header, bytes)).is_ok()
        } else {
            Response::decode(header, bytes).is_ok()
        };
        let taken = memory.change().bytes_allocated;
        assert!(taken < 4_000 + 100 * length, "{taken} bytes for a frame of {length}: {header:?}");
        accepted += usize::from(is_accepted);
    }
    assert!((count / 20..count / 2).contains(&accepted), "{accepted} of {count} were decoded: too few or too many are corrupted");
}

//! Seeded random integers, with an independent stream for each purpose.

use serde::{Deserialize, Serialize};

/// A SplitMix64 generator. The same seed and label give the same stream everywhere.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Rng {
    state: u64,
}

impl Rng {
    /// Creates the stream for `seed` and the purpose named by `label`.
    pub fn stream(seed: u64, label: &str) -> Rng {
        let mut state = seed ^ 0x9e37_79b9_7f4a_7c15;
        for byte in label.bytes() {
            state = (state ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3);
        }
        let mut rng = Rng { state };
        rng.next_u64();
        rng
    }

    /// Returns the next random 64-bit value.
    pub fn next_u64(&mut self) -> u64 {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.state;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// A number in `0..n`, or 0 if `n` is 0.
    pub fn below(&mut self, n: u64) -> u64 {
        ((u128::from(self.next_u64()) * u128::from(n)) >> 64) as u64
    }

    /// Returns true with probability `numerator / denominator`; always false if the denominator is 0.
    pub fn ratio(&mut self, numerator: u64, denominator: u64) -> bool {
        numerator > 0 && denominator > 0 && self.below(denominator) < numerator
    }

    /// A uniformly random duration in `0..=span`.
    pub fn up_to(&mut self, span: i64) -> i64 {
        if span <= 0 { 0 } else { self.below(span as u64 + 1) as i64 }
    }

    /// Returns the duration `base`·2^`attempts` with ±20 % jitter, capped at `max` (Kafka's `ExponentialBackoff`).
    pub(crate) fn backoff(&mut self, base: i64, max: i64, attempts: u32) -> i64 {
        let term = base.saturating_mul(1 << attempts.min(30)).min(max);
        let spread = term / 5;
        (term - spread + self.up_to(2 * spread)).min(max)
    }

    /// A random duration in `0..=span`, skewed towards short ones: the median is about `span / 14`.
    pub fn skewed_up_to(&mut self, span: i64) -> i64 {
        (0..3).fold(span, |span, _| self.up_to(span))
    }
}

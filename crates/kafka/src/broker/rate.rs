//! The byte rate that quotas and throttles compare with their limit (`SampledStat`, with the default of 11 samples of one second).

use crate::sim::{MILLISECOND, Micros, SECOND};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

const SAMPLES: i64 = 11;
/// The time for which a client may save up its quota (`ClientQuotaManager.getMaxValueInQuotaWindow`).
pub(super) const QUOTA_WINDOW_SECONDS: i64 = SAMPLES - 1;

#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize)]
struct Sample {
    began_at: Micros,
    last_at: Micros,
    bytes: i64,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct ByteRate(VecDeque<Sample>);

impl ByteRate {
    pub(super) fn record(&mut self, now: Micros, bytes: i64) {
        match self.0.back_mut().filter(|sample| now - sample.began_at < SECOND) {
            Some(sample) => (sample.last_at, sample.bytes) = (now, sample.bytes + bytes),
            None => self.0.push_back(Sample { began_at: now, last_at: now, bytes }),
        }
        if self.0.len() > SAMPLES as usize + 1 {
            self.0.pop_front();
        }
    }

    /// The bytes in the samples that have not expired, and the time since the oldest began.
    fn measure(&self, now: Micros) -> (i128, Micros) {
        let recent = self.0.iter().filter(|sample| now - sample.last_at < SAMPLES * SECOND);
        recent.fold((0, 0), |(bytes, elapsed), sample| (bytes + i128::from(sample.bytes), elapsed.max(now - sample.began_at)))
    }

    /// Whether replication is above its throttle (`SimpleRate`).
    pub(super) fn exceeds(&self, now: Micros, limit: i64) -> bool {
        let (bytes, elapsed) = self.measure(now);
        bytes * i128::from(SECOND) > i128::from(limit) * i128::from(elapsed.max(SECOND))
    }

    /// How long a client must wait until it is within its quota (`Rate.windowSize`, `QuotaUtils.throttleTime`). The first samples count as
    /// a whole window, which allows a burst.
    pub(super) fn throttle_time(&self, now: Micros, quota: i64) -> Micros {
        let (bytes, elapsed) = self.measure(now);
        let window = elapsed + (QUOTA_WINDOW_SECONDS - elapsed / SECOND).max(0) * SECOND;
        let time = (bytes * i128::from(SECOND) / i128::from(quota.max(1)) - i128::from(window)) / i128::from(MILLISECOND);
        time.clamp(0, i32::MAX.into()) as Micros * MILLISECOND
    }
}

//! What a broker measures for its operator: the bytes that pass through it, and how a follower is catching up.

use crate::log::Log;
use crate::sim::{Micros, SECOND};

/// A follower's pace is measured over one to two of these intervals. Throttled replication comes in bursts, up to 11 s apart.
const PACE_INTERVAL: Micros = 30 * SECOND;
/// A follower that is behind for a shorter time has no pace yet.
const MIN_PACE_INTERVAL: Micros = SECOND / 2;

/// Totals since the process started (`BrokerTopicMetrics`).
#[derive(Clone, Copy, Debug, Default)]
pub struct Traffic {
    pub bytes_in: i64,
    pub bytes_out: i64,
    pub replication_bytes_in: i64,
}

/// Two earlier instants since a follower has fallen behind the high watermark, each with the offsets from and to which it lacked records.
#[derive(Clone, Copy, Debug, Default)]
pub struct CatchUp(Option<[(Micros, i64, i64); 2]>);

impl CatchUp {
    pub(super) fn record(&mut self, now: Micros, end: i64, high_watermark: i64) {
        let present = (now, end, high_watermark);
        let [older, newer] = self.0.unwrap_or([present; 2]);
        self.0 = (end < high_watermark).then_some(if now - newer.0 >= PACE_INTERVAL { [newer, present] } else { [older, newer] });
    }

    /// What the follower's recent pace means for the `missing` bytes of its leader's log. `None` if it has not been behind for long.
    pub fn forecast(&self, now: Micros, leader: &Log, missing: i64) -> Option<Forecast> {
        let [(since, from, to), _] = self.0.filter(|[(since, ..), _]| now - since >= MIN_PACE_INTERVAL)?;
        let gained = leader.bytes_between(from, to) - missing;
        let left = || (i128::from(now - since) * i128::from(missing) / i128::from(gained)).min((Micros::MAX / 2).into()) as Micros;
        Some(match gained > 0 {
            true => Forecast::SecondsLeft(left() / SECOND + 1),
            false if now - since < PACE_INTERVAL / 2 => Forecast::Unknown,
            false => Forecast::Never,
        })
    }
}

/// When a follower will have caught up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Forecast {
    Unknown,
    SecondsLeft(i64),
    /// It is not gaining on the leader.
    Never,
}

//! What a broker measures for its operator: the bytes that pass through it, and how a follower is catching up.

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

/// Two earlier instants since a follower has fallen behind the high watermark, each with the number of records that it lacked then.
#[derive(Clone, Copy, Debug, Default)]
pub struct CatchUp(Option<[(Micros, i64); 2]>);

impl CatchUp {
    pub(super) fn record(&mut self, now: Micros, lag: i64) {
        let [older, newer] = self.0.unwrap_or([(now, lag); 2]);
        self.0 = (lag > 0).then_some(if now - newer.0 >= PACE_INTERVAL { [newer, (now, lag)] } else { [older, newer] });
    }

    /// What the follower's recent pace means for `lag` records. `None` if it has not been behind for long.
    pub fn forecast(&self, now: Micros, lag: i64) -> Option<Forecast> {
        let [(since, before), _] = self.0.filter(|[(since, _), _]| now - since >= MIN_PACE_INTERVAL)?;
        let left = || (i128::from(now - since) * i128::from(lag) / i128::from(before - lag)).min((Micros::MAX / 2).into()) as Micros;
        Some(match before > lag {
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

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
    pub replication_bytes_out: i64,
    /// The batches that the broker has refused.
    pub failed_produces: i64,
}

/// Two earlier instants since a follower has fallen behind the high watermark, each with the number of records that it lacked then.
#[derive(Clone, Copy, Debug, Default)]
pub struct CatchUp(Option<[(Micros, i64); 2]>);

impl CatchUp {
    pub(super) fn record(&mut self, now: Micros, lag: i64) {
        let [older, newer] = self.0.unwrap_or([(now, lag); 2]);
        self.0 = (lag > 0).then_some(if now - newer.0 >= PACE_INTERVAL { [newer, (now, lag)] } else { [older, newer] });
    }

    /// How long the follower still needs for `lag` records at its recent pace. The inner `None` means that it is not gaining on the
    /// leader, and the outer one that it is too early to say.
    pub fn time_left(&self, now: Micros, lag: i64) -> Option<Option<Micros>> {
        let [(since, before), _] = self.0.filter(|[(since, _), _]| now - since >= MIN_PACE_INTERVAL)?;
        let left = || (i128::from(now - since) * i128::from(lag) / i128::from(before - lag)).min(Micros::MAX.into()) as Micros;
        Some((before > lag).then(left))
    }
}

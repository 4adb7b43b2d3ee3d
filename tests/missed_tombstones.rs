//! Tests that "What if" and the odds see a deleted key that comes back, because a follower has missed its tombstone.

use kafka_playground::search::odds::{OddsPlan, OddsSampler};
use kafka_playground::search::report::Shard;

/// Key `gone` is deleted and its tombstone expires. If `is_missed`, broker 2 is down meanwhile.
fn scenario(is_missed: bool) -> String {
    let (stop, start) = if is_missed { ("stop 2", "start 2") } else { ("wait 1s", "wait 1s") };
    format!(
        "cluster brokers=2 log.cleaner.backoff.ms=500\n\
         topic t replicas=1,2 cleanup.policy=compact segment.ms=1000 min.cleanable.dirty.ratio=0.01 delete.retention.ms=1000\n\
         producer p\nproduce p t key=gone value=1\nwait 3s\n{stop}\nproduce p t key=gone\nwait 2s\nproduce p t key=b value=1\nwait 3s\n\
         produce p t key=b value=2\nwait 3s\nproduce p t key=b value=3\nwait 5s\n{start}\nwait 8s\n"
    )
}

#[test]
fn the_odds_count_a_tombstone_from_before_the_restarts() {
    // Why: they counted only the records that a log drops, and gave "0 of 1000" for restarts that all bring the key back.
    for is_missed in [true, false] {
        let plan = OddsPlan { rate: Some(1), ..OddsPlan::RESTART };
        let mut odds = OddsSampler::new(&scenario(is_missed), &plan, Shard::ALL).expect("a plan");
        while odds.outcomes().is_empty() {
            odds.advance(100_000);
        }
        let outcome = &odds.outcomes()[0];
        assert_eq!((outcome.lost_at.is_some(), outcome.is_lost_in_compaction), (is_missed, is_missed));
    }
}

//! Tests that every kind of verdict sees a deleted key that comes back, because a follower has missed its tombstone.

use crate::verdicts::{assert_verdict, run};
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::player::Player;
use kafka_playground::search::odds::{OddsPlan, OddsSampler};
use kafka_playground::search::report::Shard;
use kafka_playground::search::what_if::{BrokerFailure, WhatIfTable};
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::{Broken, Kept};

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
fn a_stale_replica_that_has_led_for_a_while_has_lost_data() {
    // Why: only the last leader was checked, although consumers had read the deleted value from the one before.
    let handover = "stop 1\nwait 3s\nstart 1\nwait 8s\nelect preferred t-0\nwait 3s";
    assert_verdict(&(scenario(true) + handover), "nothing-lost", (Broken, Some(Finding::LostInCompaction)));
    assert_verdict(&(scenario(false) + handover), "nothing-lost", (Kept, None));
    let rewritten = scenario(true) + handover + "\nproduce p t key=gone value=2";
    assert_verdict(&rewritten, "nothing-lost", (Broken, Some(Finding::LostInCompaction)));
    // This broker has led only before it missed the tombstone.
    let early = scenario(true).replace("replicas=1,2", "replicas=2,1");
    assert_verdict(&early, "nothing-lost", (Kept, None));
}

#[test]
fn a_deposed_leader_may_have_compacted_more_than_its_successor() {
    // Why: it had replaced an acknowledged record with one that the unclean election then dropped. That counted as a loss of the first.
    let scenario = "cluster brokers=3 log.cleaner.backoff.ms=500 · topic t replicas=1,2 cleanup.policy=compact segment.ms=1000 \
        min.cleanable.dirty.ratio=0.01 unclean.leader.election.enable=true · producer p · producer z acks=0 · produce p t key=k value=1 \
        · wait 2s · stop 1 · produce z t key=k value=2 · wait 2s · produce z t key=z value=2 · wait 3s · kill 2 · start 1 · wait 15s";
    assert_verdict(scenario, "nothing-lost", (Kept, None));
}

#[test]
fn what_if_counts_a_tombstone_from_before_the_failure() {
    // Why: a row knew only the records of its own fork, and said that no acknowledged record would be lost.
    for (is_missed, expected) in [(true, [1, 0]), (false, [0, 0])] {
        let lab = Player::open(&scenario(is_missed)).expect("a scenario").lab;
        let mut table = WhatIfTable::with_traffic(&lab, BrokerFailure::default());
        while table.advance(0..2, 100_000) {}
        assert_eq!([0, 1].map(|row| table.rows[row].outcome.as_ref().expect("an outcome").report.lost_count()), expected);
    }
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

#[test]
fn a_record_is_lost_with_the_one_that_replaced_it() {
    // Why: the old leader had compacted it, so it did not count, although the new leader has no value for its key.
    let scenario = |writes: &str| {
        format!(
            "cluster brokers=3 log.cleaner.backoff.ms=1000 · topic t replicas=1,2 unclean.leader.election.enable=true cleanup.policy=compact \
             segment.ms=1000 min.cleanable.dirty.ratio=0.01 delete.retention.ms=1000 · producer p · producer z acks=0 · produce p t key=j value=1 \
             · {writes} · produce z t key=k value=B · wait 2s · produce z t key=m value=1 · wait 20s · kill 1 · start 2 · wait 20s"
        )
    };
    let unreplicated = scenario("stop 2 · produce p t key=k value=A");
    for end in ["start 1 · wait 20s", "produce p t key=n value=1 count=3"] {
        assert_eq!(assert_verdict(&format!("{unreplicated} · {end}"), "nothing-lost", (Broken, Some(Finding::LostInCompaction))), 1);
    }
    let expired = "produce p t key=k · wait 2s · produce p t key=n value=1 · wait 20s · produce p t key=o value=1 · wait 20s · stop 2";
    for harmless in ["produce p t key=k value=A · stop 2", expired].map(scenario) {
        assert_verdict(&harmless, "nothing-lost", (Kept, None));
        let lab = run(&harmless);
        let log = lab.world().brokers[&1].log(&TopicPartition::new(&"t".into(), 0)).expect("broker 1 is a replica");
        assert!(log.batches(1, 2).flat_map(|batch| batch.iter()).all(|(offset, _)| offset != 1), "compaction has removed the record");
    }
}

#[test]
fn what_the_old_leader_has_removed_does_not_hide_the_loss_in_an_unclean_election() {
    let scenario = |writes: &str| {
        format!(
            "cluster brokers=3 log.cleaner.backoff.ms=1000 · topic t replicas=1,2 unclean.leader.election.enable=true cleanup.policy=compact \
             segment.ms=1000 min.cleanable.dirty.ratio=0.01 delete.retention.ms=3000 · producer p enable.idempotence=false · producer z acks=0 \
             · produce p t key=k value=A · {writes} · wait 2s · produce z t key=m value=C · wait 20s · produce z t key=m value=D · wait 20s \
             · kill 1 · start 2 · wait 20s"
        )
    };
    // Why: the tombstone had expired on the old leader, and the new one, which serves the deleted value, never reached its offset.
    for end in ["wait 1s", "produce p t key=n value=1 count=3"] {
        let deleted = format!("{} · {end}", scenario("stop 2 · produce p t key=k"));
        assert_eq!(assert_verdict(&deleted, "nothing-lost", (Broken, Some(Finding::LostInCompaction))), 1);
    }
    // Why: the first copy of a retried record stood for the lost one, although the only broker that had it had removed it.
    let retried = "on Produce t lose response · produce p t key=j value=B";
    assert_eq!(assert_verdict(&scenario(&format!("stop 2 · {retried}")), "nothing-lost", (Broken, Some(Finding::Lost))), 1);
    assert_verdict(&scenario(&format!("{retried} · produce p t key=k · stop 2")), "nothing-lost", (Kept, None));
    let emptied = format!(
        "cluster brokers=3 · topic t replicas=1 · producer p enable.idempotence=false · {retried} · delete-records t-0 1 · lose-disk 1 \
         · start 1 · wait 20s"
    );
    assert_verdict(&emptied, "nothing-lost", (Broken, Some(Finding::Lost)));
}

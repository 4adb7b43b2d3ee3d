//! Tests that a comparison of two runs counts what the report counts, and that the odds say what they are based on.

use super::{WITH_GROUP, WITH_PRODUCER, assert_says, run};
use kafka_playground::lab::change::Change;
use kafka_playground::lab::comparison::{DifferenceKind, RunDigest};
use kafka_playground::lab::twin::Twin;
use kafka_playground::search::odds::{Disruption, OddsPlan};
use kafka_playground::text::odds::describe_conditions;
use kafka_playground::text::{Lang, twin};
use std::collections::BTreeSet;

#[test]
fn a_comparison_counts_the_records_that_acks_0_loses() {
    // Why: without acks nothing counts as acknowledged, so "no acknowledged record is lost" would always hold.
    let scenario = WITH_PRODUCER.replace("producer p1", "producer p1 acks=0")
        + " · produce p1 orders value=a · cut p1 1 · send p1 orders value=b · wait 5s";
    let lab = run(&scenario);
    let acks = Change::parse("acks=1", lab.commands()).expect("a change");
    assert_eq!(
        Twin::simulate_to_playhead(&lab, acks).expect("a twin").compare(&lab).metrics.map(|metrics| metrics.missing_without_ack),
        [1, 0]
    );
}

#[test]
fn a_comparison_counts_the_records_that_a_group_skips() {
    // Why: records that a group never reads are what most people call loss, although Kafka still had them or deleted them on purpose.
    let gone = format!(
        "{WITH_GROUP} · produce p1 orders value=a · close c1 · produce p1 orders value=b count=3 · delete-records orders-0 2 \
         · consumer c2 topics=orders group=g auto.offset.reset=latest · wait 1m"
    );
    let lab = run(&gone);
    let cure = Change::parse("auto.offset.reset=earliest", lab.commands()).expect("a change");
    let comparison = Twin::simulate_to_playhead(&lab, cure).expect("a twin").compare(&lab);
    assert_eq!(comparison.metrics.each_ref().map(|metrics| metrics.skipped), [3, 1]);
    assert!(twin::summarize_comparison(Lang::En, &comparison).contains("skipped by a reader 1"));
}

#[test]
fn an_ack_is_early_also_if_its_record_is_never_committed() {
    // Why: the comparison said that only the run without the crash gets its ack before the commit.
    let lab = run(&(WITH_PRODUCER.replace("producer p1", "producer p1 acks=1")
        + " · cut 1 2 · cut 1 3 · produce p1 orders value=a · kill 1 · heal · wait 1m"));
    let change = Change::parse("without kill 1", lab.commands()).expect("a change");
    let comparison = Twin::simulate_to_playhead(&lab, change).expect("a twin").compare(&lab);
    assert!(comparison.differences.iter().all(|difference| difference.kind != DifferenceKind::EarlyAck), "{comparison:?}");
}

#[test]
fn a_comparison_counts_acknowledged_records_as_the_report_does() {
    // Why: it included those of an open transaction, so half of the records seemed to have survived the loss of all logs.
    let transactions = "begin p · produce p t value=1 · commit p · begin p · produce p t value=2 count=3 · wait 5s";
    let lab = run(&format!("cluster brokers=3 · topic t replicas=1,2,3 · producer p transactional.id=t · {transactions}"));
    assert_says(&lab, &["1 record acknowledged"]);
    assert_eq!(RunDigest::from_run(&lab).metrics().acknowledged, 1);
}

#[test]
fn the_odds_of_a_loss_name_their_conditions() {
    // Why: the same question gave 16 %, 2 % and 0 %, because the disruption, its start and the traffic differed.
    let conditions = |event, rate, clock| describe_conditions(Lang::En, &OddsPlan { event, rate }, "p1", clock).text();
    let all = [
        conditions(Disruption::RollingRestart, None, "0:08"),
        conditions(Disruption::RollingRestart, None, "0:20"),
        conditions(Disruption::RollingRestart, Some(10), "0:08"),
        conditions(Disruption::RollingRestart, Some(100), "0:08"),
        conditions(Disruption::RackOutage("a".to_owned()), None, "0:08"),
    ];
    assert_eq!(BTreeSet::from_iter(&all).len(), all.len(), "{all:?}");
}

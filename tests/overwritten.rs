//! Tests the verdicts on runs in which a leader loses records and writes new ones at the same offsets, in the same leader epoch.

use crate::verdicts::{assert_says, assert_verdict, run};
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::{Broken, Kept, NotTested};

const ONE_BROKER: &str = "cluster brokers=1 profile=3.9-zk · topic t replicas=1 · producer p enable.idempotence=false";
const OUTAGE: &str = "power-loss 1 · wait 30s · start 1 · wait 30s";

#[test]
fn a_new_record_does_not_stand_for_the_lost_one_at_its_offset() {
    // Why: records were told apart by offset and epoch alone, and the report said that all promises were kept.
    let scenario = format!("{ONE_BROKER} · produce p t value=old · {OUTAGE} · on Produce t lose response · produce p t value=new");
    assert_eq!(assert_verdict(&scenario, "nothing-lost", (Broken, Some(Finding::Lost))), 1);
    assert_verdict(&scenario, "stored-once", (Broken, Some(Finding::StoredTwice)));
    assert_says(&run(&scenario), &["value=old", "power-loss 1"]);
    let twice = format!("{ONE_BROKER} · produce p t value=a · {OUTAGE} · produce p t value=b · {OUTAGE} · produce p t value=c");
    assert_eq!(assert_verdict(&twice, "nothing-lost", (Broken, Some(Finding::Lost))), 2);
}

#[test]
fn a_new_record_does_not_inherit_the_loss_at_its_offset() {
    // Why: the report called an acknowledged record lost that was in the log.
    let scenario = format!("{ONE_BROKER} · producer q acks=0 · produce q t value=old · wait 1s · {OUTAGE} · produce p t value=new");
    assert_eq!(assert_verdict(&scenario, "nothing-lost", (Kept, None)), 1);
}

#[test]
fn a_group_has_not_read_the_new_records_at_offsets_that_it_has_passed() {
    // Why: its committed offset is still valid, so it skips them without any error.
    let scenario = format!(
        "{ONE_BROKER} · consumer c topics=t group=g · wait 5s · produce p t value=old count=2 · wait 6s · close c · {OUTAGE} \
         · produce p t value=new count=2 · consumer d topics=t group=g auto.offset.reset=latest · wait 20s · produce p t value=last · wait 1s"
    );
    assert_eq!(assert_verdict(&scenario, "read-all", (Broken, Some(Finding::Skipped))), 2);
}

#[test]
fn replicas_that_differ_are_no_all_clear() {
    // Why: a follower that kept the old record never notices the new one, which is lost once that follower leads.
    let scenario = "cluster brokers=2 profile=3.9-zk · topic t replicas=1,2 · producer q acks=0 · producer p acks=1 · produce q t value=old \
        · wait 1s · kill 2 · power-loss 1 · wait 30s · on Fetch t from=2 delay request 10s · after 1ms start 2 · start 1 \
        · produce p t value=new · wait 1m";
    assert_verdict(scenario, "nothing-lost", (NotTested, Some(Finding::DivergedReplicas)));
}

#[test]
fn overwritten_records_that_the_next_leader_has_kept_are_not_called_lost() {
    // Why: the report named records as lost that the leader had, and judged the other promises by the log of the dead broker.
    let scenario = "cluster brokers=2 profile=3.9-zk · topic t replicas=1,2 · producer q · producer p acks=1 · produce q t value=old \
        · wait 1s · kill 2 · power-loss 1 · wait 30s · on Fetch t from=2 delay request 10s · after 1ms start 2 · start 1 \
        · produce p t value=new · wait 1m · stop 1 · wait 5s";
    assert_verdict(scenario, "nothing-lost", (NotTested, Some(Finding::DivergedReplicas)));
    assert_verdict(scenario, "stored-once", (NotTested, Some(Finding::DivergedReplicas)));
}

#[test]
fn the_leader_of_a_deleted_topic_overwrites_nothing() {
    // Why: it appends in the same epoch as the leader of the new topic, whose records were then called lost.
    let scenario = "cluster brokers=3 · topic t replicas=3 · producer q acks=0 · produce q t value=old · wait 1s · cut 3 3001 · delete t \
        · topic t replicas=2,1 · producer p · produce p t value=new count=5 · produce q t value=stale · wait 1s · heal · wait 20s · stop 2 · wait 20s";
    assert_eq!(assert_verdict(scenario, "nothing-lost", (Kept, None)), 5);
}

#[test]
fn an_ack_from_the_leader_of_a_deleted_topic_is_no_all_clear() {
    // Why: the new topic had another record at the same offset and epoch, which hid the loss.
    let scenario = "cluster brokers=3 · topic t replicas=3 · producer q acks=1 · produce q t value=old · cut 3 3001 · delete t \
        · topic t replicas=2 · producer p · produce p t value=new count=5 · produce q t value=stale · heal · wait 20s";
    assert_eq!(assert_verdict(scenario, "nothing-lost", (NotTested, Some(Finding::WrittenToDeletedTopic))), 1);
}

#[test]
fn a_record_that_an_election_brings_back_is_read_twice() {
    // Why: the first election made the judge forget the read, because other records could have taken the offset.
    let scenario = |meanwhile| {
        format!(
            "cluster brokers=3 · topic t replicas=1,2 unclean.leader.election.enable=true · producer p \
             · consumer c topics=t group=g auto.offset.reset=earliest · wait 5s · stop 2 · produce p t value=first · wait 1s · stop 1 \
             · start 2 · wait 10s · {meanwhile} · wait 10s"
        )
    };
    assert_eq!(assert_verdict(&scenario("stop 2 · start 1"), "read-once", (Broken, Some(Finding::ReadTwice))), 1);
    assert_verdict(&scenario("produce p t value=other"), "read-once", (Kept, None));
}

#[test]
fn a_record_that_the_epoch_cache_has_forgotten_is_not_lost() {
    // Why: the log held epoch 2 and then epoch 0, and the judge asked only the cache.
    let scenario = "cluster brokers=4 seed=1 unclean.leader.election.enable=true truncate=kip101 · topic a replicas=2,4 · producer p1 \
        · producer t · consumer c1 topics=a group=g · produce t a key=t value=t1 · produce t a key=t value=t2 · after 1ms reassign a-0 4,3 \
        · send p1 a key=k value=v3 · lose-disk 4 · pause 2 · wait 40s · resume 2 · kill 3 · start 3 · start 4 · wait 60s";
    assert_eq!(assert_verdict(scenario, "nothing-lost", (Broken, Some(Finding::Lost))), 1);
    assert_verdict(scenario, "nothing-read-lost", (Kept, None));
}

//! Tests the verdicts on runs that delete a topic or its records, and create the topic again, as test suites do.

use crate::verdicts::assert_verdict;
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::{Broken, Kept, NotTested};

const CLUSTER: &str = "cluster brokers=3 · topic t replicas=1,2,3 · producer p";

#[test]
fn the_records_of_a_new_topic_wait_for_the_readers_of_the_deleted_one() {
    // Why: their wait began only with the first read.
    for reader in ["topics=t group=g", "assign=t-0 group=g", "assign=t-0"] {
        let scenario = |pause| {
            format!(
                "{CLUSTER} · consumer c {reader} auto.offset.reset=earliest · wait 5s · produce p t value=v count=3 · wait 6s · poll c off \
                 · delete t · topic t replicas=1,2,3 · produce p t value=w count=2 · wait {pause} · poll c on · wait 30s"
            )
        };
        assert_verdict(&scenario("100s"), "read-within 50s", (Broken, Some(Finding::ReadDelay)));
        assert_verdict(&scenario("1s"), "read-within 50s", (Kept, None));
    }
}

#[test]
fn a_running_group_has_to_read_the_additional_partitions_of_a_new_topic() {
    // Why: the group was expected to read only the partition indexes of the deleted topic from their beginning.
    let scenario = format!(
        "{CLUSTER} · consumer c topics=t group=g metadata.max.age.ms=5000 · wait 8s · produce p t value=v count=3 · wait 6s · delete t \
         · topic t partitions=2 replication=3 · producer q · produce q t partition=1 value=w count=2 · wait 30s \
         · produce q t partition=1 value=x · wait 30s"
    );
    assert_eq!(assert_verdict(&scenario, "read-all", (Broken, Some(Finding::Skipped))), 2);
}

#[test]
fn a_consumer_with_assign_that_has_ended_begins_anew_in_a_new_topic() {
    // Why: no coordinator reports its end, so it counted as running.
    for (before, after) in [("close c", "wait 1s"), ("wait 1s", "close c")] {
        let scenario = format!(
            "{CLUSTER} · consumer c assign=t-0 group=g allow.auto.create.topics=false · wait 5s · produce p t value=v count=3 \
             · wait 6s · {before} · delete t · {after} \
             · wait 5s · topic t replicas=1,2,3 · produce p t value=w count=2 · wait 5s · start c · wait 10s · produce p t value=x · wait 5s"
        );
        assert_verdict(&scenario, "read-all", (Kept, None));
    }
}

#[test]
fn records_that_were_deleted_before_a_group_began_are_not_skipped() {
    // Why: the group's first position was 0, although the log began at 3.
    let scenario = |first, second| {
        format!(
            "{CLUSTER} · produce p t value=v count=5 · {first} · wait 10s · {second} \
             · consumer c topics=t group=g auto.offset.reset=earliest · wait 10s"
        )
    };
    assert_verdict(&scenario("delete-records t-0 3", "reset g t-0@0"), "read-all", (Kept, None));
    assert_verdict(&scenario("reset g t-0@0", "delete-records t-0 3"), "read-all", (Broken, Some(Finding::Skipped)));
}

#[test]
fn the_partitions_of_a_deleted_topic_have_been_online() {
    // Why: a test that cleaned up at its end failed, because nothing seemed to be tested.
    assert_verdict(&format!("{CLUSTER} · produce p t · stop 1 · wait 20s · delete t · wait 2s"), "online-within 30s", (Kept, None));
}

#[test]
fn a_killed_consumer_with_assign_is_expected_to_read_a_new_topic() {
    // Why: unlike one that was closed, it is meant to come back.
    for group in ["", "group=g"] {
        let scenario = format!(
            "{CLUSTER} · consumer c assign=t-0 {group} auto.offset.reset=earliest · wait 5s · produce p t value=v count=3 · wait 6s · kill c \
             · delete t · topic t replicas=1,2,3 · produce p t value=w count=2 · wait 60s · start c · wait 10s"
        );
        assert_verdict(&scenario, "read-within 10s", (Broken, Some(Finding::ReadDelay)));
    }
}

#[test]
fn no_record_of_a_new_topic_waits_for_a_group_that_reads_only_others() {
    // Why: the group still has a member, but the only one that wanted this topic has left.
    let scenario = format!(
        "{CLUSTER} · topic u · consumer c topics=t group=g · consumer d topics=u group=g · wait 8s · produce p t value=v · wait 6s \
         · close c · wait 10s · delete t · topic t replicas=1,2,3 · produce p t value=w · wait 60s"
    );
    assert_verdict(&scenario, "read-within 10s", (Kept, None));
}

#[test]
fn a_wait_in_a_deleted_topic_is_judged_by_the_transactions_of_that_topic() {
    // Why: an abort at the same offsets of the new topic excused it, and an abort in the deleted one did not.
    let start =
        format!("{CLUSTER} · producer x transactional.id=x · consumer c assign=t-0 isolation.level=read_committed · wait 5s · produce p t");
    let late = "wait 1s · poll c off · wait 2s · produce p t · wait 1s · produce p t · wait 60s · close c · delete t · wait 2s \
        · topic t replicas=1,2,3 · begin x · produce x t count=5 · abort x · wait 2s";
    assert_verdict(&format!("{start} · {late}"), "read-within 10s", (Broken, Some(Finding::ReadDelay)));
    let open = format!("{start} · wait 1s · begin x · produce x t · wait 20s · close c");
    assert_verdict(&format!("{open} · abort x · wait 2s · delete t · wait 1s"), "read-within 10s", (Kept, None));
    assert_verdict(&format!("{open} · delete t · wait 1s"), "read-within 10s", (NotTested, Some(Finding::PendingReads)));
}

#[test]
fn no_record_of_a_new_topic_waits_for_a_consumer_with_assign_that_reads_another() {
    // Why: it has the name, or the group, of one that has read the deleted topic.
    for (first, second) in
        [("assign=t-0", "c assign=u-0"), ("assign=t-0 group=g", "c assign=u-0 group=g"), ("topics=t group=g", "d assign=u-0 group=g")]
    {
        let scenario = format!(
            "{CLUSTER} · topic u · consumer e topics=u group=g · consumer c {first} · wait 8s · produce p t · wait 6s · close c · wait 10s \
             · consumer {second} · wait 2s · delete t · topic t replicas=1,2,3 · produce p t · wait 60s"
        );
        assert_verdict(&scenario, "read-within 10s", (Kept, None));
    }
}

#[test]
fn a_record_that_is_deleted_with_its_topic_is_not_lost() {
    // Why: a leader acknowledges records until it learns of the deletion, and those were called lost.
    let start = "cluster brokers=3 auto.create.topics.enable=false · topic t replicas=1,2,3 · producer p acks=1 · produce p t value=first";
    for end in ["wait 20s", "topic t replicas=2,3 · produce p t value=new count=3 · wait 20s"] {
        let after_deletion = format!("{start} · cut 1 3001 · delete t · produce p t value=late · heal · wait 5s · {end}");
        assert_verdict(&after_deletion, "nothing-lost", (Kept, None));
    }
    let with_late_ack = format!(
        "{start} · on Produce t delay response 5s · after 1s delete t · after 2s topic t replicas=2 · produce p t value=late · wait 20s"
    );
    assert_verdict(&with_late_ack, "nothing-lost", (Kept, None));
    // The new topic has taken the name, so the producer has every reason to expect its record there.
    let after_creation = format!("{start} · cut 1 3001 · delete t · topic t replicas=2,3 · produce p t value=late · heal · wait 20s");
    assert_eq!(assert_verdict(&after_creation, "nothing-lost", (Broken, Some(Finding::Lost))), 1);
}

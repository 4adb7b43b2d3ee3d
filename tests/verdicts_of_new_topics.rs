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
    let start = "cluster brokers=3 auto.create.topics.enable=false · topic t replicas=3,2,1 · producer p acks=1 · produce p t value=first";
    for end in ["wait 20s", "topic t replicas=2,1 · produce p t value=new count=3 · wait 20s"] {
        let after_deletion = format!("{start} · cut 3 3001 · delete t · produce p t value=late · heal · wait 5s · {end}");
        assert_verdict(&after_deletion, "nothing-lost", (Kept, None));
    }
    let with_late_ack = format!(
        "{start} · on Produce t delay response 5s · after 1s delete t · after 2s topic t replicas=2 · produce p t value=late \
         · produce p t value=new · wait 20s"
    );
    assert_verdict(&with_late_ack, "nothing-lost", (Kept, None));
    // The new topic has taken the name, so the producer has every reason to expect its record there.
    let after_creation = format!("{start} · cut 3 3001 · delete t · topic t replicas=2,1 · produce p t value=late · heal · wait 20s");
    assert_eq!(assert_verdict(&after_creation, "nothing-lost", (Broken, Some(Finding::Lost))), 1);
}

#[test]
fn a_late_leader_of_a_deleted_topic_does_not_lead_the_new_one() {
    // Why: its higher epoch made all records of the new topic look lost, which also hid their duplicates.
    let start = "cluster brokers=3 · topic t replicas=1,2,3 · producer p enable.idempotence=false · produce p t value=old count=3 \
        · reassign t-0 2,1,3 · wait 2s · slow 3001 2 latency=50ms · elect preferred t-0 · delete t";
    for pause in ["1ms", "5s"] {
        let scenario = format!(
            "{start} · wait {pause} · topic t replicas=1,2,3 · wait 1s · produce p t value=first · on Produce t-0 lose response \
             · produce p t value=new · wait 30s"
        );
        assert_verdict(&scenario, "nothing-lost", (Kept, None));
        assert_verdict(&scenario, "stored-once", (Broken, Some(Finding::StoredTwice)));
    }
}

#[test]
fn a_read_after_the_deletion_counts_for_the_deleted_topic() {
    // Why: it counted for the next topic with that name, whose records then seemed to be read twice.
    let scenario = "cluster brokers=3 auto.create.topics.enable=false · topic t replicas=1,2,3 · producer p \
        · consumer c topics=t group=g auto.offset.reset=earliest process=100ms · wait 8s · produce p t value=old count=10 · wait 300ms \
        · delete t · wait 5s · topic t replicas=1,2,3 · wait 10s · produce p t value=new count=20 · wait 30s";
    assert_eq!(assert_verdict(scenario, "read-once", (Kept, None)), 30);
    assert_verdict(scenario, "read-all", (Kept, None));
}

#[test]
fn a_transaction_can_outlive_one_of_its_topics() {
    // Why: its record there was said to be committed without a request, and its abort hid the loss of a record in the new topic.
    let start = format!(
        "{CLUSTER} transactional.id=x · topic in replicas=1,2,3 · topic out replicas=1,2,3 · producer q acks=1 \
         · consumer c topics=in group=g auto.offset.reset=earliest isolation.level=read_committed enable.auto.commit=false \
         · produce q in value=1 · wait 8s · begin p · produce p out value=o · produce p t value=d · offsets p c · delete t"
    );
    assert_verdict(&format!("{start} · commit p · wait 30s"), "effect-once", (Kept, None));
    let lost = format!(
        "{start} · topic t replicas=2,3 · wait 1s · cut 2 3 · produce q t value=new · after 1ms abort p · wait 1s · kill 2 · wait 30s"
    );
    assert_verdict(&lost, "nothing-lost", (Broken, Some(Finding::Lost)));
}

#[test]
fn with_zookeeper_a_topic_ends_when_its_deletion_begins() {
    // Why: a broker that is down holds up the deletion, and the topic then counted as offline.
    let scenario = "cluster brokers=3 profile=3.9-zk auto.create.topics.enable=false · topic t replicas=1,2,3 · producer p \
        · produce p t value=a · stop 3 · produce p t value=b · delete t · wait 5s · stop 1 · stop 2 · wait 60s";
    assert_verdict(scenario, "online-within 10s", (Kept, None));
    assert_verdict(scenario, "nothing-lost", (Kept, None));
}

#[test]
fn a_share_group_is_expected_to_read_a_new_topic_whatever_it_did_before() {
    // Why: only the very first assignment made a share group count as running.
    for history in ["share s topics=t group=g · wait 15s · close s · wait 1s", "share s topics=u group=g · wait 15s"] {
        let scenario = format!(
            "cluster brokers=3 · topic t replicas=1,2,3 · topic u replicas=2,3,1 · producer p · {history} · share s2 topics=t group=g \
             · wait 15s · produce p t count=3 · wait 2s · delete t · topic t replicas=1,2,3 · producer q · produce q t count=3 · wait 20s \
             · produce q t · wait 5s"
        );
        assert_eq!(assert_verdict(&scenario, "read-all", (Broken, Some(Finding::Skipped))), 3);
    }
}

#[test]
fn a_share_group_need_not_read_a_new_topic_whose_member_has_closed() {
    // Why: a member for another topic must not make the group count as running on this one.
    let scenario = "cluster brokers=3 auto.create.topics.enable=false · topic t replicas=1,2,3 · topic u replicas=1,2,3 · producer p \
        · share k topics=u group=g · wait 15s · share c topics=t group=g · wait 15s · produce p t count=2 · wait 5s · close c · wait 15s \
        · delete t · wait 5s · topic t replicas=1,2,3 · produce p t count=3 · share d topics=t group=g · wait 20s · produce p t · wait 5s";
    assert_verdict(scenario, "read-all", (Kept, None));
}

#[test]
fn a_running_group_that_begins_a_late_topic_at_its_end_gets_no_all_clear() {
    // Why: the group seemed to have had the topic since its subscription.
    for consumer in ["consumer c topics=t,late group=g group.protocol=consumer", "share c topics=t,late group=g"] {
        let scenario = format!(
            "cluster brokers=3 auto.create.topics.enable=false · topic t replicas=1,2,3 · producer p · {consumer} · wait 15s · produce p t \
             · wait 2s · topic late replicas=1,2,3 · produce p late count=3 · wait 20s · produce p late · wait 2s"
        );
        assert_verdict(&scenario, "read-all", (NotTested, Some(Finding::LateStart)));
    }
}

#[test]
fn a_group_that_resumes_at_the_offset_of_a_deleted_topic_skips_records() {
    // Why: that offset was taken for the first position that the group had chosen.
    let scenario = |consumer: &str, reset: &str, deletion: &str| {
        format!(
            "cluster brokers=3 auto.create.topics.enable=false · topic t replicas=1,2,3 · producer p · produce p t count=3 \
             · consumer c {consumer} group=g auto.offset.reset=earliest · wait 10s · close c · {deletion} · topic t replicas=1,2,3 \
             · produce p t count=3 · consumer d {consumer} group=g auto.offset.reset={reset} · wait 30s · produce p t · wait 5s"
        )
    };
    let missed = "kill coordinator:g · delete t · wait 15s · start coordinator:g · wait 10s";
    for consumer in ["topics=t", "assign=t-0"] {
        assert_eq!(assert_verdict(&scenario(consumer, "earliest", missed), "read-all", (Broken, Some(Finding::Skipped))), 3);
        assert_verdict(
            &scenario(consumer, "latest", "stop 3 · wait 5s · start 3 · wait 20s · delete t · wait 5s"),
            "read-all",
            (Kept, None),
        );
    }
}

#[test]
fn a_consumer_that_has_dropped_out_of_its_group_is_still_expected_to_read_a_new_topic() {
    // Why: a short fault broke the promise, and a longer one kept it.
    for time in ["20s", "60s"] {
        let scenario = format!(
            "cluster brokers=3 auto.create.topics.enable=false · topic t replicas=1,2,3 · producer p · consumer c topics=t group=g \
             · wait 10s · produce p t count=3 · wait 10s · isolate c · wait {time} · delete t · wait 5s · topic t replicas=1,2,3 \
             · produce p t count=5 · heal · wait 30s · produce p t · wait 5s"
        );
        assert_verdict(&scenario, "read-all", (Broken, Some(Finding::Skipped)));
    }
}

#[test]
fn a_group_without_a_position_can_skip_the_records_of_an_added_partition() {
    // Why: it was expected to read the partition only from its first position on, and that position was not checked for being late.
    let add = "partitions t 2 · producer q · wait 5s · produce q t partition=1 value=a";
    let end = "produce q t partition=1 value=b · wait 30s";
    let by_duration = "consumer c topics=t group=g group.protocol=consumer auto.offset.reset=by_duration:PT15S";
    let cut_off = "consumer c topics=t group=g · wait 1s · cut 1 c · wait 10s";
    for running in [format!("{by_duration} · wait 10s · {add} · wait 47s"), format!("{cut_off} · {add} · wait 60s · heal · wait 400s")]
    {
        assert_verdict(
            &format!("cluster brokers=3 · topic t replicas=1 · {running} · {end}"),
            "read-all",
            (Broken, Some(Finding::Skipped)),
        );
    }
    let returned = format!(
        "cluster brokers=3 · topic t replicas=1 · {cut_off} · close c · wait 60s · partitions t 2 · producer q · consumer d topics=t group=g \
         · isolate d · wait 5s · produce q t partition=1 value=a · wait 60s · heal · wait 60s · {end}"
    );
    assert_verdict(&returned, "read-all", (NotTested, Some(Finding::LateStart)));
}

#[test]
fn a_record_that_expires_before_a_late_first_position_is_not_read_in_time() {
    // Why: its wait ended with its removal, within the limit, although the group never got it.
    let scenario = "cluster brokers=3 seed=229 offsets.topic.num.partitions=1 share.coordinator.state.topic.num.partitions=1 \
        log.retention.check.interval.ms=2000 · topic t replicas=1,2,3/2,3,1 retention.ms=20000 · config group=g share.auto.offset.reset=earliest \
        · producer p · share c1 topics=t group=g · share c2 topics=t group=g · wait 1s · pause 2 · produce p t partition=1 value=a · wait 45s \
        · produce p t partition=1 value=b · wait 10s";
    for promise in ["read-all", "read-within 20s"] {
        assert_verdict(scenario, promise, (NotTested, Some(Finding::RemovedUnread)));
    }
}

#[test]
fn a_share_group_can_wait_long_for_its_first_position() {
    // Why: only the age of the record that it passed was compared with the limit, and not the wait of the group.
    let scenario = |wait: &str| {
        format!(
            "{CLUSTER} · share c topics=t group=g · {wait} · produce p t value=a · wait 1s · heal · wait 60s · produce p t value=b · wait 1s"
        )
    };
    assert_verdict(&scenario("isolate c · wait 80s"), "read-all", (NotTested, Some(Finding::LateStart)));
    assert_verdict(&scenario("wait 1ms"), "read-all", (Kept, None));
}

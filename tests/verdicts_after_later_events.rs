//! Tests that a later event, such as a deletion or a new definition of a client, does not change the verdict on what came before it.

use crate::verdicts::{assert_verdict, run};
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::{Broken, Kept, NotTested};

const CLUSTER: &str = "cluster brokers=3 log.retention.check.interval.ms=5000 log.cleaner.backoff.ms=500";
const COMPACTED: &str = "cleanup.policy=compact segment.ms=1000 min.cleanable.dirty.ratio=0.01 delete.retention.ms=1000";

#[test]
fn removing_a_backlog_does_not_hide_a_reader_that_could_not_start() {
    // Why: the reader began at the new start of the log, so the run passed although it failed with a longer retention.
    let scenario = |consumer: &str| {
        format!(
            "{CLUSTER} · topic t replicas=1,2,3 retention.ms=30000 · producer p · produce p t count=5 \
             · consumer c {consumer} auto.offset.reset=earliest · isolate c · wait 2m · heal c · wait 3s · produce p t · wait 12s"
        )
    };
    assert_verdict(&scenario("topics=t group=g"), "read-all", (NotTested, Some(Finding::RemovedBeforeStart)));
    assert_verdict(&scenario("topics=t group=g"), "read-within 20s", (NotTested, Some(Finding::DelayedJoin)));
    assert_verdict(&scenario("assign=t-0"), "read-within 20s", (NotTested, Some(Finding::DelayedJoin)));
}

#[test]
fn records_that_are_removed_before_their_group_is_back_fail_the_run() {
    // Why: the skip is certain, although the group has not passed the records yet.
    let scenario = |end: &str| {
        format!(
            "{CLUSTER} · topic t replicas=1,2,3 retention.ms=30000 · producer p · consumer c topics=t group=g auto.offset.reset=earliest \
             · produce p t · wait 12s · {end} c · produce p t count=5 · wait 2m"
        )
    };
    assert_eq!(assert_verdict(&scenario("kill"), "read-all", (NotTested, Some(Finding::RemovedUnread))), 5);
    assert_eq!(["kill", "close"].map(|end| run(&scenario(end)).review().has_passed()), [false, true]);
}

#[test]
fn deleting_a_topic_does_not_hide_a_group_that_never_began_to_read_it() {
    // Why: only consumers without any assignment were noticed.
    let scenario = format!(
        "{CLUSTER} · topic t replicas=1 · topic u replicas=2 · producer p · consumer c topics=u group=g auto.offset.reset=earliest \
         · produce p u · wait 10s · produce p t count=3 · isolate c · subscribe c topics=u,t · wait 60s · delete t"
    );
    assert_verdict(&scenario, "read-all", (NotTested, Some(Finding::NeverStarted)));
}

#[test]
fn deleting_a_topic_does_not_hide_a_missed_tombstone() {
    // Why: tests delete their topics when they end, and the logs that showed the loss were gone.
    let scenario = |leader_change: &str| {
        format!(
            "{CLUSTER} · topic t replicas=1,2 {COMPACTED} · producer p · produce p t key=gone value=1 · wait 3s · stop 2 · produce p t key=gone \
             · {} · wait 2s · start 2 · wait 8s · {leader_change} · wait 3s · delete t",
            ["wait 2s · produce p t key=b value=1 · wait 1s"; 4].join(" · ")
        )
    };
    assert_verdict(&scenario("stop 1"), "nothing-lost", (NotTested, Some(Finding::DeletedAfterCompaction)));
    assert_verdict(&scenario("stop 2"), "nothing-lost", (Kept, None));
}

#[test]
fn compaction_does_not_hide_the_lag_of_a_share_group() {
    // Why: only the records that were still in the log counted.
    let scenario = format!(
        "{CLUSTER} · topic t replicas=1,2,3 {COMPACTED} · config group=g share.auto.offset.reset=earliest · producer p \
         · share c topics=t group=g · produce p t key=a value=1 · wait 12s · close c · produce p t key=k value=1 · wait 60s \
         · produce p t key=k value=2 · wait 2s · produce p t key=z value=2 · wait 3s · share c topics=t group=g · wait 10s"
    );
    assert_verdict(&scenario, "read-within 20s", (Broken, Some(Finding::ReadDelay)));
}

#[test]
fn a_commit_is_judged_by_the_limit_of_the_process_that_made_it() {
    // Why: the limit of the last producer with that name was applied to all commits.
    let scenario = |first: u32, second: u32| {
        format!(
            "{CLUSTER} · topic t replicas=1,2,3 · producer p transactional.id=x max.block.ms={first} · begin p · produce p t \
             · on EndTxn x delay request 8s · commit p · wait 15s · close p · producer p transactional.id=x max.block.ms={second} · wait 2s"
        )
    };
    assert_verdict(&scenario(3_000, 60_000), "write-within 20s", (Broken, Some(Finding::TransactionFailed)));
    assert_verdict(&scenario(60_000, 3_000), "write-within 20s", (Kept, None));
}

#[test]
fn a_consumer_without_a_group_keeps_its_skips_when_it_is_defined_again() {
    // Why: only the last definition decided whether the consumer had a group.
    let scenario = format!(
        "{CLUSTER} · topic t replicas=1,2,3 · topic u replicas=1 · producer p · consumer c assign=t-0 auto.offset.reset=earliest · produce p t \
         · wait 1s · freeze c · produce p t · wait 1s · produce p t count=3 · delete-records t-0 4 · thaw c · wait 3s · close c \
         · consumer c topics=u group=g · wait 5s"
    );
    assert_verdict(&scenario, "read-within 20s", (Broken, Some(Finding::SkippedWithoutGroup)));
}

#[test]
fn a_reader_does_not_miss_a_record_that_is_written_and_lost_after_it_has_gone() {
    // Why: nothing waits for a closed consumer without a group, or for a group that has unsubscribed.
    for (consumer, leave) in [("assign=t-0", "close c"), ("topics=t group=g", "subscribe c topics=u")] {
        let scenario = format!(
            "{CLUSTER} · topic t replicas=1,2,3 · topic u replicas=2 · producer p acks=1 · consumer c {consumer} · wait 8s · produce p t \
             · wait 6s · {leave} · wait 15s · cut 1 2 · cut 1 3 · produce p t · kill 1 · wait 20s"
        );
        assert_verdict(&scenario, "nothing-lost", (Broken, Some(Finding::Lost)));
        assert_verdict(&scenario, "read-within 20s", (Kept, None));
    }
}

#[test]
fn a_leader_whose_links_lose_their_packets_is_cut_off() {
    // Why: the run ended just before the election that loses these records.
    let links = ["2", "3", "3001"].map(|other| format!("slow 1 {other} latency=1ms loss=1/1")).join(" · ");
    let scenario =
        format!("{CLUSTER} · topic t replicas=1,2,3 · producer p acks=1 · produce p t · {links} · produce p t count=3 · wait 5s");
    assert_verdict(&scenario, "nothing-lost", (NotTested, Some(Finding::Unreplicated)));
}

#[test]
fn a_teardown_before_the_election_is_no_all_clear() {
    // Why: the same test lost its records if it did not delete its topic.
    let scenario = format!(
        "{CLUSTER} · topic t replicas=3,1,2 · producer p acks=1 · produce p t · wait 1s · cut 3 1 · cut 3 2 · produce p t count=2 · kill 3 \
         · delete t · wait 20s"
    );
    assert_eq!(assert_verdict(&scenario, "nothing-lost", (NotTested, Some(Finding::DeletedUnreplicated))), 2);
    assert_verdict(&scenario, "online-within 30s", (NotTested, Some(Finding::DeletedOffline)));
    assert_verdict(&scenario.replace("cut 3 1 · cut 3 2 · produce p t count=2", "wait 1s"), "nothing-lost", (Kept, None));
}

#[test]
fn a_deleted_group_is_not_blamed_for_later_records() {
    // Why: test suites delete their groups between tests, and were told that these had skipped records or were still behind.
    let reused = include_str!("runs/group-deleted-and-reused.txt");
    assert_eq!(assert_verdict(reused, "read-all", (NotTested, Some(Finding::PassedWhileDeleted))), 5);
    assert!(run(reused).review().has_passed());
    for promise in ["read-all", "read-within 30s"] {
        assert_verdict(include_str!("runs/group-per-test.txt"), promise, (Kept, None));
    }
}

#[test]
fn fencing_a_leader_that_is_cut_off_does_not_end_the_doubt() {
    // Why: the clients still reached it, and the metadata named no leader whose links could be checked. An unclean election may follow.
    let scenario = "cluster brokers=3 controllers=1 · topic t replicas=3,2 unclean.leader.election.enable=true · producer p · produce p t \
                    · isolate 3 · wait 12s · produce p t · wait 1s · isolate 3001";
    for wait in ["1s", "40s"] {
        assert_verdict(&format!("{scenario} · wait {wait}"), "nothing-lost", (NotTested, Some(Finding::Unreplicated)));
    }
}

#[test]
fn compaction_does_not_hide_an_earlier_skip() {
    // Why: the skipped record was the value of its key for ten minutes, and was excused because another one replaced it after that.
    let scenario = "cluster brokers=3 \
        · topic t replicas=1,2,3 min.insync.replicas=2 cleanup.policy=compact segment.ms=1000 min.cleanable.dirty.ratio=0.01 \
        · producer p · consumer c topics=t group=g · wait 4s · kill c · produce p t key=k value=old · expire c · start c · wait 10s \
        · produce p t key=x value=x · wait 10m · produce p t key=k value=new · wait 2s · produce p t key=y value=y · wait 60s";
    assert_eq!(assert_verdict(scenario, "read-within 30s", (Broken, Some(Finding::Skipped))), 1);
    let scenario = "cluster brokers=3 \
        · topic t replicas=1,2,3 min.insync.replicas=2 cleanup.policy=compact segment.ms=1000 min.cleanable.dirty.ratio=0.01 · topic o \
        · producer i · producer p transactional.id=x · consumer c topics=t group=g auto.offset.reset=earliest enable.auto.commit=false \
        · produce i t key=a value=a · wait 5s · begin p · produce p o value=A · offsets p c · commit p · poll c off \
        · produce i t key=b value=b · produce i t key=c value=c · seek c t-0 2 · poll c on · wait 2s · begin p · produce p o value=C \
        · offsets p c · commit p · wait 10m · close c · produce i t key=b value=b2 · wait 2s · produce i t key=z value=z · wait 60s";
    assert_eq!(assert_verdict(scenario, "effect-once", (Broken, Some(Finding::SkippedInput))), 1);
}

#[test]
fn an_abort_does_not_hide_the_wait_before_it() {
    // Why: a record waited for 100 s, and the report said "each within 30 ms".
    let scenario = "cluster brokers=3 · topic t replicas=1 · producer p transactional.id=x · begin p · produce p t value=a · commit p \
        · wait 1s · stop 1 · wait 5s · begin p · send p t value=b · wait 100s · abort p · await p · start 1 · wait 15s";
    assert_verdict(scenario, "write-within 30s", (Broken, Some(Finding::WriteDelay)));
}

#[test]
fn compaction_does_not_hide_what_a_restarted_consumer_has_passed() {
    // Why: the promise was broken before the restart, and kept once the record had been replaced.
    let start =
        format!("{CLUSTER} · topic t {COMPACTED} · producer p · consumer c assign=t-0 · wait 8s · kill c · produce p t key=a · wait 40s");
    let scenario = format!("{start} · start c · wait 5s · produce p t key=a · wait 2s · produce p t key=b · wait 9s");
    assert_verdict(&scenario, "read-within 20s", (Broken, Some(Finding::SkippedWithoutGroup)));
}

#[test]
fn a_shorter_retention_does_not_hide_a_late_start() {
    // Why: records that were removed within the usual time of a start were forgiven, although the group began two minutes later.
    let scenario = "cluster brokers=3 log.retention.check.interval.ms=1000 log.initial.task.delay.ms=100 · topic t retention.ms=3000 \
        · producer p · consumer c topics=t group=g auto.offset.reset=earliest · isolate c · produce p t count=3 · wait 2m · heal \
        · wait 40s · produce p t · wait 2s";
    assert_verdict(scenario, "read-all", (NotTested, Some(Finding::RemovedUnread)));
    assert!(!run(scenario).review().has_passed());
}

#[test]
fn a_reset_that_moves_nothing_excuses_no_second_read() {
    // Why: the uncommitted records would have been read again without it too.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 · producer p \
        · consumer c topics=t group=g auto.offset.reset=earliest enable.auto.commit=false · wait 8s · produce p t value=a · wait 1s \
        · commit c · produce p t value=b count=3 · wait 1s · close c · describe group g · reset g t-0@1 · describe group g · start c \
        · wait 20s";
    assert_verdict(scenario, "read-once", (Broken, Some(Finding::ReadTwice)));
}

#[test]
fn removed_records_count_for_a_group_that_never_begins() {
    // Why: the run failed if the group began late, but passed if it never began.
    let start = "cluster brokers=3 · topic t · producer p · consumer c topics=t group=g auto.offset.reset=earliest · isolate c \
        · produce p t count=2 · wait 1s · delete-records t-0 2";
    for (end, passes) in [("wait 1m", false), ("wait 1m · close c", false), ("wait 1s", true)] {
        assert_eq!(run(&format!("{start} · {end}")).review().has_passed(), passes, "{end}");
    }
}

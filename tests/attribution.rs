//! Tests the verdicts for which the cluster has to infer what clients did: who read or committed for a group, and what waited or was stored.

use crate::verdicts::{assert_says, assert_verdict, run};
use kafka_playground::kafka::fact::Fact;
use kafka_playground::lab::runner;
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::{Broken, Kept, NotTested};

#[test]
fn a_consumer_that_never_commits_may_have_read_for_the_group() {
    // Why: an application that processed every record was told that it had skipped some.
    for recording in [include_str!("runs/assign-pods.txt"), include_str!("runs/assign-worker.txt")] {
        assert_verdict(recording, "read-all", (NotTested, Some(Finding::PossibleSkip)));
        assert_verdict(recording, "read-within 1m", (NotTested, Some(Finding::PossibleSkip)));
        assert!(!run(recording).review().has_passed(), "the other consumer may only be watching");
    }
}

#[test]
fn a_consumer_that_fills_a_gap_may_have_read_for_the_group() {
    // Why: the records were "never read", although a second consumer of the group had read them just after the member's seek.
    for recording in [include_str!("runs/backfill.txt"), include_str!("runs/backfill-after-lookup.txt")] {
        assert_verdict(recording, "read-all", (NotTested, Some(Finding::PossibleSkip)));
    }
    // A test that reads the whole topic afterwards does not hide the skip.
    assert_eq!(assert_verdict(include_str!("runs/skip-then-audit.txt"), "read-all", (Broken, Some(Finding::Skipped))), 5);
}

#[test]
fn a_consumers_own_lower_commit_is_no_reset() {
    // Why: a consumer with `assign` is no member, so its stale commit passed for an operator's reset and excused the records read again.
    assert_eq!(assert_verdict(include_str!("runs/assign-stale-commit.txt"), "read-once", (Broken, Some(Finding::ReadTwice))), 2);
    assert_verdict(include_str!("runs/assign-reset.txt"), "read-once", (Kept, None));
    let consumer = |name| format!("consumer {name} assign=in-0 group=g auto.offset.reset=earliest enable.auto.commit=false · wait 2s");
    let scenario = |lower| {
        format!(
            "cluster brokers=1 · topic in · producer p · produce p in value=v count=4 · {} · commit c · {lower} · {}",
            consumer("c"),
            consumer("d")
        )
    };
    assert_verdict(&scenario("poll c off · seek c in-0 2 · commit c · kill c"), "read-once", (Broken, Some(Finding::ReadTwice)));
    assert_verdict(&scenario("kill c · reset g in-0@2"), "read-once", (Kept, None));
}

#[test]
fn a_wait_inside_the_client_gets_no_all_clear() {
    // Why: the time counted from the first request, which a client sends only once it has reached the broker.
    for recording in [include_str!("runs/held-commit.txt"), include_str!("runs/held-write.txt"), include_str!("runs/late-timestamp.txt")] {
        assert_verdict(recording, "write-within 3s", (NotTested, Some(Finding::HeldBack)));
        assert_verdict(recording, "write-within 20s", (Kept, None));
    }
}

#[test]
fn a_group_is_not_late_for_a_topic_that_it_has_left() {
    // Why: the subscription was looked up at the end of the run, when the group had no members.
    assert_verdict(include_str!("runs/unsubscribed.txt"), "read-within 2s", (NotTested, Some(Finding::PendingReads)));
}

#[test]
fn a_record_that_is_stored_long_after_it_failed_leaves_no_gap() {
    // Why: the independent checker found the record in the log. Its append had come after the judge had stopped looking for it.
    let scenario = "cluster brokers=2 broker.session.timeout.ms=2000 broker.heartbeat.interval.ms=500 · topic t replicas=1,2 \
        · producer p acks=1 enable.idempotence=false retries=0 batch.size=1 request.timeout.ms=3000 max.in.flight.requests.per.connection=1 \
        · produce p t key=a value=first · wait 1s · pause 1 · send p t key=a value=failed · wait 100ms · send p t key=a value=next · wait 8s";
    assert_verdict(scenario, "key-order", (Broken, Some(Finding::Gap)));
    let revived = "produce p t key=b value=later · kill 2 · wait 5s · resume 1 · wait 10s · elect unclean t-0 · wait 5s";
    assert_verdict(&format!("{scenario} · {revived}"), "key-order", (Kept, None));
}

#[test]
fn a_transaction_is_judged_as_its_producer_saw_it() {
    // Why: a delayed EndTxn ends the next transaction (KAFKA-17754). The markers alone made that look like the application's decision.
    let late_abort = include_str!("runs/late-abort.txt");
    assert_eq!(assert_verdict(late_abort, "nothing-lost", (Broken, Some(Finding::Lost))), 1);
    assert_says(&run(late_abort), &["ABORT", "is committed"]);
    assert_eq!(assert_verdict(include_str!("runs/late-commit.txt"), "no-aborted-read", (Broken, Some(Finding::AbortedRead))), 1);
    // A simulated producer gets a new epoch with each transaction (KIP-890), so the coordinator rejects the late request.
    let scenario = "cluster brokers=3 · topic t · producer p transactional.id=x request.timeout.ms=1000 · begin p · produce p t value=a \
        · on EndTxn delay request 8s · abort p · begin p · produce p t value=debit · wait 10s · produce p t value=credit · commit p · wait 1s";
    assert_eq!(assert_verdict(scenario, "nothing-lost", (Kept, None)), 2);
}

#[test]
fn a_missed_tombstone_is_a_skip() {
    // Why: every record that compaction had removed was excused, although no later record replaces a tombstone.
    assert_eq!(assert_verdict(include_str!("runs/missed-tombstone.txt"), "read-all", (Broken, Some(Finding::Skipped))), 1);
}

#[test]
fn a_record_of_an_aborted_transaction_stays_aborted_in_the_next_one() {
    // Why: the log shows it before a commit marker, but the application had aborted it.
    assert_eq!(assert_verdict(include_str!("runs/late-produce.txt"), "no-aborted-read", (Broken, Some(Finding::AbortedRead))), 1);
}

#[test]
fn an_earlier_equal_record_does_not_excuse_a_mistaken_ack() {
    // Why: on, off, on ended as "off" in the log, and the first "on" passed for the last.
    assert_verdict(include_str!("runs/swallowed-equal.txt"), "nothing-lost", (NotTested, Some(Finding::UncertainLoss)));
}

#[test]
fn an_attempt_that_arrives_after_its_retry_is_a_duplicate() {
    // Why: it passed for a record that the application repeats on purpose, so no duplicate in the topic was certain any more.
    assert_eq!(assert_verdict(include_str!("runs/queued-attempt.txt"), "stored-once", (Broken, Some(Finding::StoredTwice))), 18);
}

#[test]
fn a_commit_of_offsets_does_not_commit_the_aborted_transaction_before_it() {
    // Why: only a batch began a transaction, so a correct filter was told that it had lost its aborted output.
    let recording = include_str!("runs/offsets-only.txt");
    assert_eq!(assert_verdict(recording, "nothing-lost", (Kept, None)), 3);
}

#[test]
fn a_leader_that_acknowledges_records_is_not_offline() {
    // Why: the report said that clients could not reach it for two minutes, in which every write was acknowledged.
    let scenario = |cluster, replicas, fault| {
        format!(
            "cluster {cluster} · topic t replicas={replicas} · producer p · rate p t 1/s · wait 8s · {fault} · wait 2m · heal · wait 30s"
        )
    };
    assert_verdict(&scenario("brokers=4 combined=4", "1,2,3", "isolate 4"), "online-within 20s", (Kept, None));
    assert_verdict(&scenario("brokers=2", "1", "cut 1 3001"), "online-within 20s", (NotTested, Some(Finding::PartlyOffline)));
}

#[test]
fn a_share_group_can_skip_records() {
    // Why: only consumer groups were checked, so "every group reads every record" was kept while a share group lost records.
    let start =
        "cluster brokers=3 · topic t replicas=1,2,3 · producer p · consumer c topics=t group=g · share s topics=t group=s · wait 15s";
    let scenario = |absence| format!("{start} · produce p t value=a · wait 1s · close s · {absence} · wait 1s · start s · wait 15s");
    let away = "produce p t value=b count=3 · wait 1s";
    assert_verdict(&scenario(away), "read-all", (Kept, None));
    assert_eq!(assert_verdict(&scenario(&format!("{away} · delete-records t-0 3")), "read-all", (Broken, Some(Finding::Skipped))), 2);
    assert_verdict(&format!("{start} · close s · {away} · wait 2s"), "read-all", (NotTested, Some(Finding::Unread)));
}

#[test]
fn start_restarts_a_client() {
    // Why: the command was accepted and did nothing, so the records after it were never read.
    let scenario = "cluster brokers=1 · topic t · producer p · consumer c topics=t group=g · wait 8s · produce p t value=a · wait 6s \
        · kill c · kill p · start c · start p · produce p t value=b · wait 1m";
    assert_eq!(assert_verdict(scenario, "read-all", (Kept, None)), 2);
}

#[test]
fn a_record_waits_for_the_group_of_a_consumer_with_assign() {
    // Why: each such consumer waited on its own, so a record was late although a successor had read it, and on time if none had.
    let first = |how| format!("cluster brokers=1 · topic t · producer p · consumer c {how} group=g · wait 6s · produce p t · wait 6s");
    for (how, end) in [("assign=t-0", "kill"), ("assign=t-0", "close"), ("topics=t", "kill"), ("topics=t", "close")] {
        let scenario = |gap| format!("{} · {end} c · produce p t · wait {gap} · consumer d assign=t-0 group=g · wait 1m", first(how));
        assert_verdict(&scenario("1s"), "read-within 20s", (Kept, None));
        assert_verdict(&scenario("100s"), "read-within 20s", (Broken, Some(Finding::ReadDelay)));
    }
    let visit = "consumer d topics=t group=g · wait 6s · close d · produce p t · wait 6s";
    assert_verdict(&format!("{} · {visit}", first("assign=t-0")), "read-all", (Kept, None));
    assert_verdict(include_str!("runs/assign-restart.txt"), "read-within 4s", (Broken, Some(Finding::ReadDelay)));
    assert_verdict(include_str!("runs/assign-then-subscribe.txt"), "read-within 4s", (Kept, None));
    assert_verdict(include_str!("runs/subscribe-then-assign.txt"), "read-within 4s", (Kept, None));
}

#[test]
fn a_transaction_marker_neither_hides_a_wait_nor_causes_one() {
    // Why: the wait was looked up at the next offset, which held a marker. A share group seemed to wait for that marker for ever.
    let scenario = |consumer, rest| {
        format!(
            "cluster brokers=3 · topic t replicas=1,2,3 · producer p · producer x transactional.id=x · {consumer} topics=t group=g · wait 15s \
             · begin x · produce x t · commit x · wait 1s · {rest} · wait 1m"
        )
    };
    let reread = scenario("consumer c", "seek c t-0 0 · pause c · produce p t · wait 9s · resume c");
    assert_verdict(&reread, "read-within 5s", (Broken, Some(Finding::ReadDelay)));
    assert_verdict(&scenario("share s", "stop 1"), "read-within 5s", (Kept, None));
}

#[test]
fn a_long_backlog_does_not_hide_a_wait() {
    // Why: only the latest 10,000 batches had a time, so the oldest and slowest records were not measured.
    let scenario = "cluster brokers=1 · topic t · producer p linger.ms=0 · consumer c assign=t-0 · wait 1s · produce p t · wait 1s \
        · poll c off · rate p t 200/s · wait 90s · rate p off · poll c on · wait 10s";
    assert_verdict(scenario, "read-within 70s", (Broken, Some(Finding::ReadDelay)));
}

#[test]
fn a_report_names_the_uncommitted_records_that_were_read_or_passed() {
    // Why: these records were silently left out of both promises, although a `read_uncommitted` consumer processes them like any other.
    let open = "cluster brokers=3 · topic t replicas=1 flush.messages=2 · producer p transactional.id=t · consumer c topics=t group=g · wait 10s \
        · begin p · produce p t · commit p · wait 1s";
    let lost = format!("{open} · begin p · produce p t · wait 1s · power-loss 1 · start 1 · wait 2m");
    assert_says(&run(&format!("{lost} · promise nothing-read-lost")), &["Not checked: 1 record that consumers read from open or aborted"]);
    let passed = format!("{open} · close c · begin p · produce p t · reset g t-0@3 · start c · wait 10s");
    assert_verdict(&passed, "read-all", (NotTested, Some(Finding::Unread)));
}

#[test]
fn a_second_copy_that_was_read_is_not_called_uncommitted() {
    // Why: the report spoke of open or aborted transactions in a run without any.
    let run = run("cluster brokers=3 · topic t replicas=1 · producer p enable.idempotence=false · consumer c topics=t group=g · wait 10s \
        · on Produce t lose response · produce p t · wait 1m · promise nothing-read-lost · promise stored-once");
    assert_says(&run, &["1 duplicate stored", "1 record read, none lost.\n"]);
}

#[test]
fn a_log_that_continues_in_a_lower_epoch_is_out_of_order() {
    // Why: the order of a log was taken from its epochs. Here the leader ends with `0e3 new · 1e3 new · 2e3 new · 3e2 old`.
    let scenario = "cluster brokers=3 profile=2.3-zk truncate=kip101 unclean.leader.election.enable=true uneven=on seed=40 \
        offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 · topic t replicas=1,2 · producer p1 \
        · producer p2 transactional.id=x · begin p2 · produce p2 t key=k value=one · commit p2 · begin p2 · produce p2 t key=k value=two \
        · power-loss 1 · start 1 · produce p1 t key=k value=old · kill 2 · produce p1 t key=k value=new count=3 \
        · start 2 · stop 1 · start 1 · wait 5m";
    assert_verdict(scenario, "key-order", (Broken, Some(Finding::OutOfOrder)));
}

#[test]
fn a_leader_whose_log_directory_has_failed_is_no_leader() {
    // Why: the broker keeps running and stays the leader in the metadata, so the partition counted as online while it refused every write.
    for record in ["", "· produce p a partition=1"] {
        let scenario = format!(
            "cluster brokers=3 log.dirs=a,b · topic a replicas=1,2,3/1,2,3 · producer p · wait 10s {record} \
            · kill 3001 · lose-dir 1 b · wait 25s · start 3001 · wait 30s"
        );
        assert_verdict(&scenario, "online-within 10s", (Broken, Some(Finding::Offline)));
        assert_verdict(&scenario, "online-within 40s", (Kept, None));
    }
}

#[test]
fn a_record_of_a_deleted_topic_does_not_count_for_the_new_one() {
    // Why: a consumer that had fetched `old` at offset 0 was credited with offset 0 of the new topic. That hid a skip, or feigned a reread.
    let recreated = "cluster brokers=3 · topic t replicas=1,2,3 · producer p · consumer c topics=t group=g auto.offset.reset=earliest \
        · wait 8s · freeze c · produce p t value=old · delete t · topic t replicas=1,2,3";
    let skipped = format!("{recreated} · produce p t value=new count=2 · thaw c · wait 1m");
    for promise in ["read-all", "read-within 10s"] {
        assert_verdict(&skipped, promise, (Broken, Some(Finding::Skipped)));
    }
    let each_once = format!("{recreated} · wait 1s · thaw c · wait 1s · produce p t value=new · wait 1m");
    assert_verdict(&each_once, "read-all", (Kept, None));
    for promise in ["read-once", "read-within 10s"] {
        assert_verdict(&each_once, promise, (NotTested, Some(Finding::ReadOfFormerTopic)));
    }
}

#[test]
fn deleting_a_topic_does_not_erase_the_wait_of_its_unread_records() {
    // Why: a record had waited for a minute, and `read-within 10s` was kept because the run deleted the topic at its end.
    let scenario = |fault: &str, wait: &str| {
        format!(
            "cluster brokers=3 · topic t replicas=1,2,3 · producer p · consumer c topics=t group=g auto.offset.reset=earliest · wait 8s \
            · produce p t · wait 1s · {fault} · produce p t · wait {wait} · delete t · wait 1m"
        )
    };
    assert_verdict(&scenario("kill c", "1m"), "read-within 10s", (Broken, Some(Finding::ReadDelay)));
    assert_verdict(&scenario("kill c", "3s"), "read-within 10s", (NotTested, Some(Finding::PendingReads)));
    assert_verdict(&scenario("wait 1s", "3s"), "read-within 10s", (Kept, None));
}

#[test]
fn a_retry_can_follow_an_ack_that_the_client_did_not_read() {
    // Why: it was taken for an equal record that was written on purpose, so four stored records were reported as lost.
    assert_eq!(assert_verdict(include_str!("runs/unread-ack.txt"), "nothing-lost", (Broken, Some(Finding::Lost))), 1);
}

#[test]
fn a_consumer_that_never_began_gets_no_all_clear_when_it_or_its_topic_is_gone() {
    // Why: only running consumers and existing topics were checked, so the reads of another group kept the promise.
    let start = "cluster brokers=3 · topic t replicas=1,2,3 · topic u · producer p · consumer other topics=u group=h auto.offset.reset=earliest \
        · wait 6s · produce p u · consumer c topics=t group=g auto.offset.reset=earliest";
    let recreate = "delete t · wait 2s · topic t replicas=1,2,3 · produce p t · wait 1m";
    for rest in ["kill c · produce p t · wait 1m", "pause c · produce p t · wait 1m · delete t"] {
        assert_verdict(&format!("{start} · {rest}"), "read-within 10s", (NotTested, Some(Finding::NeverStarted)));
    }
    assert_verdict(&format!("{start} · wait 6s · kill c · {recreate}"), "read-within 10s", (Broken, Some(Finding::ReadDelay)));
    assert_verdict(&format!("{start} · wait 6s · close c · {recreate}"), "read-within 10s", (Kept, None));
}

#[test]
fn a_share_group_reads_again_when_a_new_leader_has_forgotten_the_delivery() {
    // Why: only a delivery count above 1 was noticed, and the new leader counts from 1.
    let scenario = "cluster brokers=3 · topic a replicas=1,2,3 · producer p · config group=g share.auto.offset.reset=earliest \
        · share s topics=a group=g · wait 15s · cut s -> 1 · produce p a · wait 100ms · kill 1 · wait 1m";
    assert_eq!(assert_verdict(scenario, "read-once", (Broken, Some(Finding::ReadTwice))), 1);
    assert_says(&run(&format!("{scenario} · promise read-once")), &["that a share group got again is a-0@0", "What led to it"]);
}

#[test]
fn a_slow_ack_explains_the_retries_of_the_records_behind_it() {
    // Why: the last request of the queue was answered at once, so all 17 duplicates passed for equal records written on purpose.
    assert_eq!(assert_verdict(include_str!("runs/slow-acks.txt"), "stored-once", (Broken, Some(Finding::StoredTwice))), 17);
}

#[test]
fn before_3_7_a_topic_with_too_few_replicas_refuses_every_write() {
    // Why: the writes were acknowledged as in 4.4, so a setting that stops an older cluster seemed harmless.
    let scenario =
        |profile| format!("cluster brokers=3 {profile} · topic t replicas=1 min.insync.replicas=2 · producer p · send p t · wait 20s");
    assert_eq!(run(&format!("{} · promise write-within 10s", scenario("profile=3.4-kraft"))).review().verdicts[0].outcome, Broken);
    assert_verdict(&scenario("profile=3.9-kraft"), "write-within 10s", (Kept, None));
}

#[test]
fn a_restarted_application_may_send_its_records_in_another_order() {
    // Why: the batch of a killed process was never stored. Its successor read the input partitions in another order, and was blamed for it.
    assert_verdict(include_str!("runs/restart-in-another-order.txt"), "key-order", (NotTested, Some(Finding::UncertainOrder)));
}

#[test]
fn a_retry_of_a_request_that_the_cluster_never_read_may_be_out_of_order() {
    // Why: Java sent two batches to a broker that had just failed, and retried them in reverse order. `key-order` was kept.
    assert_verdict(include_str!("runs/unseen-first-attempt.txt"), "key-order", (NotTested, Some(Finding::OlderTimestamp)));
}

#[test]
fn a_lost_record_may_not_have_left_the_buffer_of_its_consumer() {
    // Why: KafkaJS fetched two records and rejoined before it delivered them. They were lost then, but `read-all` was kept.
    assert_verdict(include_str!("runs/fetched-and-lost.txt"), "read-all", (NotTested, Some(Finding::FetchedAndLost)));
}

#[test]
fn a_group_that_begins_a_partition_long_after_its_start_gets_no_all_clear() {
    // Why: with `auto.offset.reset=latest`, these groups never got records that were written while they ran, and "none skipped" was the verdict.
    let late = (NotTested, Some(Finding::LateStart));
    let cut_off = "cluster brokers=3 · topic a replicas=1,2,3/2,3,1 · producer p · consumer c topics=a group=g · cut c 1 · wait 20s \
        · produce p a partition=0 value=0 · wait 60s · heal · wait 60s · produce p a partition=0 value=1 · wait 3s";
    assert_verdict(cut_off, "read-all", late);
    let new_topic = "cluster brokers=1 · topic a1 · producer p · consumer c topics=a1 group=g · wait 5s \
        · produce p a1 value=0 · topic a2 · produce p a2 value=1 · wait 60s · subscribe c topics=a1,a2 · wait 20s";
    assert_verdict(new_topic, "read-all", late);
    assert_verdict(&new_topic.replace("wait 60s", "wait 1s"), "read-all", late);
    let prompt = "cluster brokers=1 · topic a · producer p · consumer c topics=a group=g · produce p a value=0 · wait 20s \
        · produce p a value=1 · wait 3s";
    assert_verdict(prompt, "read-all", (Kept, None));
}

#[test]
fn a_report_names_the_settings_that_are_not_simulated() {
    // Why: a setting that the simulation ignores may matter on a real cluster, and the all-clear did not mention it.
    let scenario = "cluster brokers=1 producer.id.expiration.ms=1000 · topic a · producer p · produce p a value=0";
    assert_says(&run(scenario), &["Not simulated, and so without effect here: producer.id.expiration.ms."]);
}

#[test]
fn a_transaction_is_committed_although_its_coordinator_died_in_the_commit() {
    // Why: only the first coordinator's decision counted, so the records of a commit that its successor finished could be lost unnoticed.
    let scenario = |outcome| {
        format!(
            "cluster brokers=4 transaction.state.log.num.partitions=1 \
            · topic __transaction_state replicas=1,2,3 min.insync.replicas=2 cleanup.policy=compact · topic a replicas=4 \
            · producer p transactional.id=t · begin p · produce p a value=paid · cut 1 3 · after 1s kill 1 · {outcome} p · wait 30s \
            · lose-disk 4 · wait 15s"
        )
    };
    assert_verdict(&scenario("commit"), "nothing-lost", (Broken, Some(Finding::Lost)));
    assert_verdict(&scenario("abort"), "nothing-lost", (NotTested, None));
}

#[test]
fn a_record_that_compaction_has_removed_cannot_be_lost_later() {
    // Why: a lost disk made a group that had read everything "miss" a replaced record, and the count of lost records included it.
    let scenario = |then| {
        format!(
            "cluster brokers=3 log.cleaner.backoff.ms=1000 · topic t cleanup.policy=compact segment.ms=1000 min.cleanable.dirty.ratio=0.01 \
            replicas=1 · producer p · consumer c topics=t group=g auto.offset.reset=earliest · wait 10s · produce p t key=z value=0 · wait 6s \
            · close c · produce p t key=a value=1 · produce p t key=a value=2 · wait 3s · produce p t key=b value=3 · wait 40s · {then} · wait 20s"
        )
    };
    let lost_disk = scenario("start c · wait 20s · lose-disk 1");
    assert_verdict(&lost_disk, "read-all", (Kept, None));
    assert_eq!(assert_verdict(&lost_disk, "nothing-lost", (Broken, Some(Finding::Lost))), 3);
    // Without a leader, every skip in a compacted partition was excused.
    assert_verdict(&scenario("reset g t-0@3 · start c · wait 20s · kill 1"), "read-all", (Broken, Some(Finding::Skipped)));
}

#[test]
fn a_change_counts_if_the_next_controller_commits_it_and_only_then() {
    // Why: a deletion that outlived its controller was reported as a loss, and partitions were announced that no quorum had committed.
    let cluster = "cluster brokers=3 controllers=3 · topic a replicas=1,2,3 · producer p · produce p a value=1 · wait 8s";
    let deleted = format!(
        "{cluster} · slow 3001 3002 latency=100ms · slow 3001 3003 latency=100ms · slow 3002 3003 latency=100ms · wait 1s \
        · after 150ms kill controller:active · delete a · wait 20s · produce p a value=2 · wait 5s"
    );
    assert_eq!(run(&deleted).review().count(Broken), 0);
    let retried = format!("{cluster} · cut 3001 3002 · cut 3001 3003 · after 100ms kill 3001 · after 0ms partitions a 3 · wait 60s");
    let facts = runner::run(&retried.replace(" · ", "\n")).facts;
    assert_eq!(facts.iter().filter(|entry| matches!(entry.fact, Fact::PartitionsAdded { .. })).count(), 1);
}

#[test]
fn a_consumer_without_a_group_may_not_skip_either() {
    // Why: it missed the records that were written during its restart, and no promise showed that.
    let scenario = |reset| {
        format!(
            "cluster brokers=1 · topic a · producer p · produce p a value=0 · consumer c assign=a-0 auto.offset.reset={reset} · wait 2s \
            · produce p a value=1 · wait 1s · close c · produce p a value=2 · start c · wait 2s · produce p a value=3 · wait 2s"
        )
    };
    assert_eq!(assert_verdict(&scenario("latest"), "read-within 1m", (Broken, Some(Finding::SkippedWithoutGroup))), 1);
    assert_verdict(&scenario("earliest"), "read-within 1m", (Kept, None));
    assert_verdict(include_str!("runs/passed-without-group.txt"), "read-within 1m", (NotTested, Some(Finding::PassedWithoutGroup)));
}

#[test]
fn a_record_that_a_share_group_acquired_waits_until_a_member_has_it() {
    // Why: the response to the member's last fetch never arrived, and both promises were kept.
    let scenario = "cluster brokers=3 · topic a replicas=1,2,3 · producer p · share s topics=a group=g · wait 15s · produce p a value=0 \
        · wait 1s · isolate s · produce p a value=1 · wait 100s";
    assert_verdict(scenario, "read-within 10s", (Broken, Some(Finding::ReadDelay)));
    assert_verdict(scenario, "read-all", (NotTested, Some(Finding::Undelivered)));
    assert_verdict(&format!("{scenario} · delete a · wait 5s"), "read-all", (NotTested, Some(Finding::Undelivered)));
}

#[test]
fn a_jump_over_records_that_were_only_fetched_ahead_gets_no_all_clear() {
    // Why: the application had processed three of ten fetched records when it ended. An operator's reset passed for its own commit, and
    // a consumer with `assign` for one that had only reconnected.
    let (reset, restart) = (include_str!("runs/reset-after-prefetch.txt"), include_str!("runs/assign-restart-at-end.txt"));
    for recording in [reset, restart, include_str!("runs/commit-end-at-start.txt"), include_str!("runs/assign-restart-shared-id.txt")] {
        assert_verdict(recording, "read-all", (NotTested, Some(Finding::PossiblyDropped)));
    }
}

#[test]
fn two_groups_that_join_at_once_under_one_client_id_are_told_apart() {
    // Why: both assignments were credited to the group that had joined last, so the reads of one group hid the skip of the other.
    let recording = include_str!("runs/two-groups-one-id.txt");
    assert_verdict(recording, "read-all", (NotTested, Some(Finding::SharedClientId)));
}

#[test]
fn an_event_time_is_no_wait_if_the_partition_was_online() {
    // Why: long after a lost response, a record with an old timestamp was acknowledged within 6 ms, and broke the promise.
    assert_verdict(include_str!("runs/event-time.txt"), "write-within 3s", (NotTested, Some(Finding::HeldBack)));
}

#[test]
fn a_member_does_not_hide_the_skip_of_a_consumer_with_its_client_id() {
    // Why: the commits of a consumer with `assign` were ignored, because a member of another group had the same default id.
    assert_eq!(assert_verdict(include_str!("runs/assign-beside-member.txt"), "read-all", (Broken, Some(Finding::Skipped))), 3);
}

#[test]
fn a_group_does_not_wait_for_a_topic_that_only_its_client_id_has_read() {
    // Why: each group had read all of its own topic, and was reported to be late for that of the other consumer.
    assert_verdict(include_str!("runs/two-assigning-groups.txt"), "read-within 3s", (Kept, None));
    assert_verdict(include_str!("runs/loader-beside-member.txt"), "read-within 3s", (Kept, None));
}

#[test]
fn two_groups_that_assign_one_partition_under_one_client_id_get_no_verdict() {
    // Why: each group read each record once, and one was reported to have read them twice.
    assert_verdict(include_str!("runs/two-groups-assign.txt"), "read-once", (NotTested, Some(Finding::SharedClientId)));
}

#[test]
fn a_routine_error_of_a_transaction_is_no_reason_to_send_again() {
    // Why: ON, OFF, ON in three transactions broke the promise without a fault, because one of them met CONCURRENT_TRANSACTIONS.
    assert_verdict(include_str!("runs/equal-transactions.txt"), "stored-once", (NotTested, Some(Finding::EqualContents)));
}

#[test]
fn the_ack_of_a_later_batch_does_not_prove_that_a_write_succeeded() {
    // Why: librdkafka had run out of retries and reported the failure, and every write was said to have succeeded.
    assert_verdict(include_str!("runs/retries-exhausted.txt"), "write-within 10s", (NotTested, Some(Finding::AcknowledgedImplicitly)));
}

#[test]
fn a_second_tombstone_without_an_ack_is_no_duplicate() {
    // Why: a job that wrote and deleted a key in each of its two runs broke the promise without any retry.
    assert_verdict(include_str!("runs/tombstones-without-acks.txt"), "stored-once", (NotTested, Some(Finding::EqualContents)));
}

#[test]
fn the_reads_of_a_partition_count_once_when_its_first_commit_comes() {
    // Why: they were credited to the group at the commit of another partition, and again at their own.
    assert_verdict(include_str!("runs/late-second-commit.txt"), "read-once", (Kept, None));
}

#[test]
fn a_repeated_read_before_the_first_commit_of_a_partition_gets_no_verdict() {
    // Why: beside a member with the same client id it was overlooked, and beside another group with `assign` it was blamed on that group.
    for recording in [include_str!("runs/restart-beside-member.txt"), include_str!("runs/presumed-group.txt")] {
        assert_verdict(recording, "read-once", (NotTested, Some(Finding::RestartedBeforeCommit)));
    }
}

#[test]
fn the_restart_of_a_pipelines_consumer_is_no_seek() {
    // Why: its producer had the same client id and stayed connected, so the new consumer seemed to go back on purpose.
    assert_verdict(include_str!("runs/pipeline-assign-restart.txt"), "read-once", (Broken, Some(Finding::ReadTwice)));
}

#[test]
fn an_expired_member_with_the_owners_client_id_does_not_pass_for_a_seek() {
    // Why: a process woke up and delivered records that its successor had committed, and the promise was kept.
    assert_verdict(include_str!("runs/expired-member-one-id.txt"), "read-once", (NotTested, Some(Finding::SeekOrOtherConsumer)));
}

#[test]
fn a_killed_member_does_not_turn_a_reset_into_a_repeated_read() {
    // Why: it still counted as reading, so the commit of an admin client with its id was not taken for an operator's reset.
    assert_verdict(include_str!("runs/reset-after-killed-member.txt"), "read-once", (Kept, None));
}

#[test]
fn the_deletion_of_a_group_does_not_excuse_the_records_that_it_left_unread() {
    // Why: the teardown of a test ended the wait of a stuck consumer, and the promise was kept.
    assert_verdict(include_str!("runs/stuck-and-deleted.txt"), "read-within 5s", (NotTested, Some(Finding::PendingReads)));
}

#[test]
fn a_member_that_closes_may_not_have_delivered_what_it_has_fetched() {
    // Why: the application got each record once, and the promise was broken.
    for recording in [include_str!("runs/closed-with-prefetch.txt"), include_str!("runs/handover-after-expiry.txt")] {
        assert_verdict(recording, "read-once", (NotTested, Some(Finding::FetchedAgain)));
    }
}

#[test]
fn a_subscribed_topic_that_is_never_assigned_is_not_read() {
    // Why: only the assigned partitions were expected to be read, so half of the records were unread and all promises were kept.
    for promise in ["read-all", "read-within 3s"] {
        for teardown in ["", "delete refunds · wait 1s"] {
            let recording = format!("{}{teardown}", include_str!("runs/unassigned-topic.txt"));
            assert_verdict(&recording, promise, (NotTested, Some(Finding::NeverStarted)));
        }
    }
}

#[test]
fn a_share_consumer_can_release_what_it_has_only_fetched() {
    // Why: the application got each record once, and the promise was broken.
    assert_verdict(include_str!("runs/share-closed-with-prefetch.txt"), "read-once", (NotTested, Some(Finding::FetchedAgain)));
}

#[test]
fn a_send_can_wait_for_longer_than_the_outage() {
    // Why: newer records were acknowledged while it paused, so every write seemed to have taken less than a millisecond.
    let recording = include_str!("runs/overlapping-sends.txt");
    assert_verdict(recording, "write-within 12s", (NotTested, Some(Finding::HeldBack)));
    assert!(!crate::verdicts::report(&run(&format!("{recording}promise write-within 1m"))).contains("µs"));
}

#[test]
fn a_share_group_that_never_gets_a_subscribed_topic_gets_no_all_clear() {
    // Why: the group had read its other topic, and only consumer groups were checked for a missing assignment.
    assert_verdict(include_str!("runs/share-unassigned-topic.txt"), "read-all", (NotTested, Some(Finding::NeverStarted)));
}

#[test]
fn a_second_consumer_with_the_same_client_id_does_not_pass_for_a_seek() {
    // Why: the application got each record twice, and the promise was kept.
    assert_verdict(include_str!("runs/two-instances-one-id.txt"), "read-once", (NotTested, Some(Finding::SeekOrOtherConsumer)));
}

#[test]
fn a_producer_with_the_same_client_id_does_not_hide_the_restart_of_a_consumer() {
    // Why: the end of the consumer was noticed only if it had a fetch in flight.
    assert_verdict(include_str!("runs/restart-beside-producer.txt"), "read-once", (NotTested, Some(Finding::SeekOrOtherConsumer)));
    assert_verdict(include_str!("runs/skip-beside-producer.txt"), "read-all", (NotTested, Some(Finding::PossiblyDropped)));
}

#[test]
fn the_ack_of_one_tombstone_does_not_count_for_the_next() {
    // Why: both promises were kept, although the deletion of the key was overtaken in one run and refused in the other.
    assert_verdict(include_str!("runs/tombstone-overtakes-retry.txt"), "key-order", (NotTested, Some(Finding::UncertainOrder)));
    assert_verdict(include_str!("runs/second-tombstone-refused.txt"), "write-within 10s", (Broken, Some(Finding::WriteFailed)));
}

#[test]
fn a_second_tombstone_is_no_retry_of_one_that_is_in_flight() {
    // Why: it was reported as a duplicate that had arrived out of order.
    let recording = include_str!("runs/two-tombstones-in-flight.txt");
    assert_verdict(recording, "stored-once", (NotTested, Some(Finding::EqualContents)));
    assert_verdict(recording, "key-order", (NotTested, Some(Finding::OldValueRepeated)));
}

#[test]
fn a_record_that_is_fetched_again_may_have_waited_until_then() {
    // Why: the application got the record after 7 s, and the report said that each was read within about 100 ms.
    for recording in [include_str!("runs/paused-with-prefetch.txt"), include_str!("runs/late-restart-with-prefetch.txt")] {
        assert_verdict(recording, "read-within 3s", (NotTested, Some(Finding::RefetchDelay)));
        assert_verdict(recording, "read-within 20s", (Kept, None));
    }
}

#[test]
fn a_producer_that_is_refused_at_once_gets_no_all_clear() {
    // Why: only a wait of more than a second counted, but a client does not repeat a request after a fatal error.
    for recording in [include_str!("runs/refused-producer-id.txt"), include_str!("runs/invalid-topic-name.txt")] {
        assert_verdict(recording, "write-within 2s", (NotTested, Some(Finding::DelayedStart)));
    }
}

#[test]
fn librdkafka_takes_an_ack_also_for_the_failed_batches_before_it() {
    // Why: the application was told that its record was delivered, and the report called it a failed write.
    for recording in [include_str!("runs/implicit-ack.txt"), include_str!("runs/implicit-ack-in-transaction.txt")] {
        assert_verdict(recording, "write-within 3s", (Kept, None));
        assert_eq!(assert_verdict(recording, "nothing-lost", (Kept, None)), 3);
    }
}

#[test]
fn a_refused_batch_that_librdkafka_reports_as_delivered_is_lost() {
    // Why: the promise was kept, although the application had a delivery report for a record that no log has ever held.
    let recording = include_str!("runs/implicit-ack-of-refused-batch.txt");
    assert_eq!(assert_verdict(recording, "nothing-lost", (Broken, Some(Finding::AssumedStored))), 1);
    // Why: a program can replace the name of the library that it embeds, and the same loss was then kept.
    let named = |library| recording.replace("confluent-kafka-python 2.16.2-rdkafka-2.16.0", library);
    assert_verdict(&named("ClickHouse v24.8.1"), "nothing-lost", (NotTested, Some(Finding::PossiblyAssumedStored)));
    assert_verdict(&named("apache-kafka-java 4.4.0"), "nothing-lost", (Kept, None));
    // Why: this error is not retriable, so the batch was taken for given up, and the same loss was kept.
    let recording = include_str!("runs/implicit-ack-after-unknown-producer-id.txt");
    assert_eq!(assert_verdict(recording, "nothing-lost", (Broken, Some(Finding::AssumedStored))), 1);
}

#[test]
fn an_ack_does_not_stand_for_a_batch_of_an_aborted_transaction() {
    // Why: the record had failed in the client, but the next transaction's ack counted for it too, and it was called lost.
    assert_eq!(assert_verdict(include_str!("runs/abort-after-last-retry.txt"), "nothing-lost", (Kept, None)), 1);
}

#[test]
fn a_transaction_that_kafka_python_aborts_by_itself_gets_no_all_clear() {
    // Why: the application's commit succeeded, `read_committed` consumers never got its records, and all promises were kept.
    let recording = include_str!("runs/transaction-aborted-by-epoch-bump.txt");
    assert_eq!(assert_verdict(recording, "nothing-lost", (NotTested, Some(Finding::SilentAbort))), 1);
    // An epoch bump alone is no doubt: librdkafka also bumps its epoch, but makes the application abort.
    assert_verdict(&recording.replace("kafka-python 3.0.13", "librdkafka 2.16.0"), "nothing-lost", (Kept, None));
}

#[test]
fn a_transaction_that_is_aborted_after_a_failed_write_is_no_successful_write() {
    // Why: the commit had thrown, but the application sent the record again in its next transaction, and that ack kept the promise.
    assert_verdict(include_str!("runs/abort-after-refused-write.txt"), "write-within 10s", (Broken, Some(Finding::TransactionFailed)));
    let recording = include_str!("runs/abort-during-retries.txt");
    assert_verdict(recording, "write-within 10s", (NotTested, Some(Finding::AbortedWhileWaiting)));
}

#[test]
fn a_transactional_write_that_waits_for_a_coordinator_gets_no_all_clear() {
    // Why: a producer sends no record before the coordinator has added its partition, so only the prompt writes before the fault counted.
    for recording in [
        include_str!("runs/transaction-coordinator-killed.txt"),
        include_str!("runs/transaction-coordinator-paused.txt"),
        include_str!("runs/abort-without-group-coordinator.txt"),
    ] {
        assert_verdict(recording, "write-within 3s", (NotTested, Some(Finding::DelayedStart)));
    }
    for recording in
        [include_str!("runs/transaction-coordinator-restarted.txt"), include_str!("runs/offsets-wait-for-group-coordinator.txt")]
    {
        assert_verdict(recording, "write-within 3s", (NotTested, Some(Finding::HeldBack)));
        assert_verdict(recording, "write-within 30s", (Kept, None));
    }
}

#[test]
fn a_consumer_without_a_valid_position_gets_no_all_clear() {
    // Why: it polled for 4 s and got nothing, but only a healthy group beside it was judged.
    for recording in [include_str!("runs/assigned-out-of-range.txt"), include_str!("runs/assigned-without-offset.txt")] {
        assert_verdict(recording, "read-within 2s", (NotTested, Some(Finding::NeverStarted)));
        assert_verdict(recording, "read-all", (NotTested, Some(Finding::NeverStarted)));
    }
}

#[test]
fn a_retry_in_another_partition_ends_the_wait() {
    // Why: every send took less than a second, but the wait went on until the next record for the first partition, 10 s later.
    let recording = include_str!("runs/retry-in-other-partition.txt");
    assert_verdict(recording, "write-within 5s", (NotTested, Some(Finding::HeldBack)));
    assert_verdict(recording, "write-within 100ms", (Broken, Some(Finding::WriteDelay)));
}

#[test]
fn a_record_without_an_ack_can_wait_in_its_client_too() {
    // Why: it was held for 6 s, and only the other producer was timed.
    let recording = include_str!("runs/linger-without-acks.txt");
    assert_verdict(recording, "write-within 3s", (NotTested, Some(Finding::HeldBack)));
    assert_verdict(recording, "write-within 9s", (Kept, None));
}

#[test]
fn a_slow_write_that_a_new_producer_overtakes_leaves_the_order_in_doubt() {
    // Why: no write had failed, so the two producers were taken for independent ones, and a key ended with its old value.
    assert_verdict(include_str!("runs/replaced-producer-writes-last.txt"), "key-order", (NotTested, Some(Finding::UncertainOrder)));
}

#[test]
fn a_lost_record_that_has_an_equal_one_leaves_the_promises_about_reading_in_doubt() {
    // Why: two payments of the same amount counted as one record, so the loss of the second left only `nothing-lost` in doubt.
    for promise in ["nothing-read-lost", "read-all", "read-within 30s"] {
        assert_verdict(include_str!("runs/equal-record-read-and-lost.txt"), promise, (NotTested, Some(Finding::UncertainLoss)));
    }
}

#[test]
fn a_report_says_when_it_has_taken_equal_records_for_duplicates() {
    // Why: an application wrote two equal payments on purpose, and read "1 duplicate stored" without a hint at the reason.
    assert_says(&run(include_str!("runs/equal-record-skipped.txt")), &["1 duplicate stored", "the same key and value were counted"]);
}

#[test]
fn a_key_that_returns_to_an_earlier_value_during_a_fault_leaves_the_order_in_doubt() {
    // Why: an idempotent producer wrote ON, OFF, ON in this order, and the second ON was called a late duplicate.
    assert_verdict(include_str!("runs/value-returns.txt"), "key-order", (NotTested, Some(Finding::OldValueRepeated)));
    // Why: ON, OFF was stored as OFF, ON, but that OFF was taken for a harmless duplicate of an earlier one.
    assert_verdict(include_str!("runs/returning-value-overtakes.txt"), "key-order", (NotTested, Some(Finding::UncertainOrder)));
}

#[test]
fn a_refused_batch_that_may_have_expired_in_librdkafka_is_not_called_lost() {
    // Why: the application had got `_MSG_TIMED_OUT` for it, but the report said that it was reported as delivered.
    assert_verdict(include_str!("runs/refused-batch-expires.txt"), "nothing-lost", (NotTested, Some(Finding::PossiblyAssumedStored)));
    // Why: the same was said of a record whose last attempt was in flight together with the next record.
    assert_verdict(include_str!("runs/last-attempt-overtaken.txt"), "nothing-lost", (NotTested, Some(Finding::PossiblyAssumedStored)));
    // Why: the same was said of a record that had run out of retries before the next one was even sent.
    for promise in ["nothing-lost", "read-all", "read-within 30s"] {
        assert_verdict(include_str!("runs/retries-run-out.txt"), promise, (NotTested, Some(Finding::PossiblyAssumedStored)));
    }
}

#[test]
fn a_removed_member_can_take_the_response_to_its_last_fetch() {
    // Why: the application got 25 records just before it learned of its removal, and the report called them skipped.
    assert_verdict(include_str!("runs/read-while-removed.txt"), "read-all", (NotTested, Some(Finding::PossiblyDropped)));
}

#[test]
fn a_member_that_closes_without_leaving_has_not_crashed() {
    // Why: static members and Kafka Streams never leave, so the records that they had only fetched ahead were reported as read twice.
    assert_verdict(include_str!("runs/streams-closes.txt"), "read-once", (NotTested, Some(Finding::FetchedAgain)));
    assert_verdict(include_str!("runs/static-member-closes.txt"), "read-once", (NotTested, Some(Finding::FetchedAgain)));
}

#[test]
fn records_can_expire_while_their_producer_backs_off() {
    // Why: 60 records expired unsent after 12 s. The outage was shorter than 11 s, and so was the wait of every later record.
    let recording = include_str!("runs/expired-during-backoff.txt");
    assert_verdict(recording, "write-within 11s", (NotTested, Some(Finding::HeldBack)));
    assert_verdict(recording, "write-within 15s", (Kept, None));
    // The same holds if the producer never writes after the crash at 2.4 s.
    let is_later_write = |line: &&str| line.contains(" Produce ") && line[1..].split('.').next().and_then(|s| s.parse().ok()) > Some(2);
    let silent = Vec::from_iter(recording.lines().filter(|line| !is_later_write(line))).join("\n");
    assert_verdict(&silent, "write-within 11s", (NotTested, Some(Finding::HeldBack)));
}

#[test]
fn an_abort_ends_the_wait_of_its_records() {
    // Why: the record was withdrawn after 50 ms, but was said to have waited for the rest of the run.
    // Nor does it wait during the pause before the next transaction.
    for recording in [include_str!("runs/abort-before-retry.txt"), include_str!("runs/pause-after-abort.txt")] {
        assert_verdict(recording, "write-within 5s", (NotTested, Some(Finding::AbortedWhileWaiting)));
    }
}

#[test]
fn a_write_that_waited_for_the_metadata_of_a_new_partition_is_not_said_to_be_fast() {
    // Why: Java's send() blocked for 8.7 s before it set the timestamp, and the report said "each within 111 ms".
    assert_verdict(include_str!("runs/wait-for-new-partition.txt"), "write-within 4s", (NotTested, Some(Finding::HeldBack)));
}

#[test]
fn the_commit_of_a_removed_member_does_not_count_its_reads_again() {
    // Why: aiokafka committed without a generation, so it was taken for a new consumer with `assign` that had read everything again.
    let verdict = run(include_str!("runs/commit-after-removal.txt")).review().verdicts.remove(0);
    assert_ne!(verdict.outcome, Broken, "{verdict:?}");
}

/// A pipeline that has processed its first input.
const PIPELINE: &str = "cluster brokers=3 · topic in replicas=1,2,3 · topic out replicas=1,2,3 · producer feed · producer p transactional.id=t \
    · consumer c topics=in group=g auto.offset.reset=earliest isolation.level=read_committed enable.auto.commit=false · wait 5s \
    · produce feed in value=a · wait 1s · begin p · produce p out value=A · offsets p c · commit p · wait 1s";

#[test]
fn output_that_is_lost_with_its_producer_is_no_all_clear() {
    // Why: the coordinator had not heard of the transaction, so there was no abort, and the promise was kept without an output for b.
    let scenario = format!(
        "{PIPELINE} · produce feed in value=b · wait 1s · begin p · cut p 1 · send p out value=B · wait 1s · kill p · heal \
        · producer p transactional.id=t · produce feed in value=c · wait 1s · begin p · produce p out value=C · offsets p c · commit p · wait 1s"
    );
    assert_verdict(&scenario, "effect-once", (NotTested, Some(Finding::PossibleOmission)));
}

#[test]
fn an_aborted_output_is_not_taken_for_that_of_an_input_that_was_read_later() {
    // Why: its producer had died before the input was read, and only the append came after that.
    let scenario = format!(
        "{PIPELINE} · slow p 1 latency=500ms · begin p · send p out value=tick · wait 100ms · produce feed in value=b · wait 100ms · kill p \
        · wait 5s · producer p transactional.id=t · begin p · offsets p c · commit p · wait 1s"
    );
    assert_verdict(&scenario, "effect-once", (NotTested, Some(Finding::UncertainEffect)));
}

#[test]
fn output_that_never_left_a_replaced_producer_is_no_all_clear() {
    // Why: the leader was dead, so the cluster saw no request of the transaction. The promise was kept although one output was missing.
    assert_verdict(include_str!("runs/output-never-sent.txt"), "effect-once", (NotTested, Some(Finding::PossibleOmission)));
}

#[test]
fn output_that_is_committed_without_offsets_is_no_all_clear() {
    // Why: a shutdown path wrote its last outputs again, and each input was said to take effect once.
    let keyed = PIPELINE.replace("value=", "key=k value=");
    let again = |producer: &str, key: &str| {
        format!(
            "{keyed} · producer q transactional.id=u · begin {producer} · produce {producer} out key={key} value=again · commit {producer} · wait 1s"
        )
    };
    assert_verdict(&again("p", "k"), "effect-once", (NotTested, Some(Finding::PossibleRepeat)));
    assert_verdict(&again("p", "new"), "effect-once", (NotTested, Some(Finding::UncertainEffect)));
    assert_verdict(&again("q", "k"), "effect-once", (NotTested, Some(Finding::UncertainEffect)));
    assert_verdict(&again("q", "new"), "effect-once", (Kept, None));
}

#[test]
fn a_commit_that_follows_both_reads_was_not_ignored() {
    // Why: the report said that the group had resumed from before its committed offset, although it had none yet. The standby had not
    // even polled the records that it was said to have read.
    assert_verdict(include_str!("runs/assign-standby.txt"), "read-once", (NotTested, Some(Finding::FetchedAgain)));
    assert_says(&run(&format!("{}\npromise read-once", include_str!("runs/assign-from-start.txt"))), &["The offset was committed"]);
}

#[test]
fn outputs_that_one_transaction_repeats_after_going_back_fail_the_run() {
    // Why: only a first copy from before the seek counted, so the run passed with two duplicates.
    let recording = include_str!("runs/buffer-kept-after-abort.txt");
    assert_verdict(recording, "effect-once", (NotTested, Some(Finding::PossibleRepeat)));
    assert!(!run(recording).review().has_passed());
}

#[test]
fn a_pause_before_the_first_commit_counts_for_the_group() {
    // Why: until then, the consumer seemed to have no group and to be free to pause. Records that waited 11 s were read "within 0 µs".
    assert_verdict(include_str!("runs/assign-pauses-before-commit.txt"), "read-within 6s", (Broken, Some(Finding::ReadDelay)));
}

#[test]
fn a_seek_that_commits_its_offset_is_no_lost_commit() {
    // Why: KafkaJS seeks by committing the offset and fetching it back, so the group seemed to resume from before its commit.
    assert_verdict(include_str!("runs/kafkajs-seeks-back.txt"), "read-once", (Kept, None));
}

#[test]
fn the_commit_that_follows_an_offset_out_of_range_is_no_seek() {
    // Why: KafkaJS went back to the start of a truncated log, and delivered three committed records again. That counted as deliberate.
    assert_eq!(assert_verdict(include_str!("runs/kafkajs-out-of-range.txt"), "read-once", (Broken, Some(Finding::ReadTwice))), 3);
}

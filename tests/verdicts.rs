//! Tests the verdicts on runs that once got a false all-clear or a false alarm. People ship on these sentences.

use crate::stock_clients::{TestServer, batch, fetch, partition, produce, produce_to, seal};
use crate::verdicts_of_pipelines::PIPELINE;
use kafka_playground::kafka::fact::Fact;
use kafka_playground::kafka::protocol::group::{GroupRequest, OffsetAndMetadata};
use kafka_playground::kafka::protocol::{FetchRequest, Isolation, Request};
use kafka_playground::lab::Lab;
use kafka_playground::lab::change::Change;
use kafka_playground::lab::comparison::{DifferenceKind, RunDigest};
use kafka_playground::lab::player::Player;
use kafka_playground::lab::twin::Twin;
use kafka_playground::search::odds::{Disruption, OddsPlan};
use kafka_playground::sim::{MILLISECOND, SECOND};
use kafka_playground::text::odds::describe_conditions;
use kafka_playground::text::report::format_report;
use kafka_playground::text::{Lang, twin};
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::{self, Broken, Kept, NotTested};
use std::collections::BTreeSet;

const A: &str = "cluster brokers=3 · topic orders replicas=1,2,3 min.insync.replicas=2 · producer p1 · wait 8s";
const GROUP: &str = "cluster brokers=3 · topic orders replicas=1,2,3 · producer p1 · consumer c1 topics=orders group=g · wait 6s";

/// Runs a scenario whose lines are separated by ` · `.
pub(crate) fn run(scenario: &str) -> Lab {
    Player::open(&scenario.replace(" · ", "\n")).unwrap_or_else(|error| panic!("{error}\n{scenario}")).lab
}

pub(crate) fn report(lab: &Lab) -> String {
    let review = lab.review();
    format_report(Lang::En, &review, lab.world(), &review.causes(lab), None)
}

#[track_caller]
pub(crate) fn assert_verdict(scenario: &str, promise: &str, expected: (Outcome, Option<Finding>)) -> u64 {
    let lab = run(&format!("{scenario} · promise {promise}"));
    let review = lab.review();
    let verdict = &review.verdicts[0];
    assert_eq!((verdict.outcome, verdict.finding), expected, "{}", report(&lab));
    assert_eq!(review.has_passed(), verdict.outcome == Kept);
    verdict.records
}

#[track_caller]
pub(crate) fn assert_says(lab: &Lab, parts: &[&str]) {
    let report = report(lab);
    parts.iter().for_each(|part| assert!(report.contains(part), "{part:?} is not in:\n{report}"));
}

#[test]
fn a_promise_with_nothing_to_check_is_not_tested() {
    // Why: an idle cluster keeps every promise, which says nothing about the application.
    let promises = "nothing-lost,nothing-read-lost,stored-once,key-order,read-all,read-once,no-aborted-read,effect-once,read-within 1s,write-within 1s";
    promises.split(',').for_each(|promise| _ = assert_verdict(A, promise, (NotTested, None)));
    assert_verdict("cluster brokers=1", "online-within 1s", (NotTested, None));
    assert!(!run(A).review().has_passed());
    assert_says(&run(A), &["Nothing was tested.", "Based on 0 records acknowledged and 0 read, 0 partitions written, and 0 faults."]);
}

#[test]
fn records_that_acks_0_loses_are_reported() {
    // Why: without acks nothing counts as acknowledged, so "no acknowledged record is lost" would always hold.
    let scenario =
        A.replace("producer p1", "producer p1 acks=0") + " · produce p1 orders value=a · cut p1 1 · send p1 orders value=b · wait 5s";
    assert_verdict(&scenario, "nothing-lost", (NotTested, None));
    assert_says(&run(&scenario), &["1 record sent with acks=0 went missing."]);
    let lab = run(&scenario);
    let acks = Change::parse("acks=1", lab.commands()).expect("a change");
    assert_eq!(
        Twin::simulate_to_playhead(&lab, acks).expect("a twin").compare(&lab).metrics.map(|metrics| metrics.missing_without_ack),
        [1, 0]
    );
}

#[test]
fn an_ack_is_early_also_if_its_record_is_never_committed() {
    // Why: the comparison said that only the run without the crash gets its ack before the commit.
    let lab =
        run(&(A.replace("producer p1", "producer p1 acks=1")
            + " · cut 1 2 · cut 1 3 · produce p1 orders value=a · kill 1 · heal · wait 1m"));
    let change = Change::parse("without kill 1", lab.commands()).expect("a change");
    let comparison = Twin::simulate_to_playhead(&lab, change).expect("a twin").compare(&lab);
    assert!(comparison.differences.iter().all(|difference| difference.kind != DifferenceKind::EarlyAck), "{comparison:?}");
}

#[test]
fn a_fault_that_does_not_strike_fails_the_run() {
    // Why: a test with a misspelt or late fault would pass without proving anything.
    let with = |fault: &str| run(&format!("{A} · {fault} · produce p1 orders value=a · wait 2s"));
    for (fault, reason) in [
        ("on Produce orders kill 9", "was refused."),
        ("on Produce orders kill ap", "was refused."),
        ("after 1s kill 9", "was refused."),
        ("after 10s kill 1", "was never triggered."),
        ("on Produce orders after 10s kill 1", "was never triggered."),
    ] {
        assert!(!with(fault).review().has_passed(), "{fault}");
        assert_says(&with(fault), &["Not tested: 1 command had no effect.", &format!("{fault} {reason}")]);
    }
    assert!(with("after 1s kill 3 · after 10s start 3").review().has_passed(), "a restart need not happen");
}

#[test]
fn a_group_that_skips_records_breaks_a_promise() {
    // Why: records that a group never reads are what most people call loss, although Kafka still had them or deleted them on purpose.
    let gone = format!(
        "{GROUP} · produce p1 orders value=a · close c1 · produce p1 orders value=b count=3 · delete-records orders-0 2 \
         · consumer c2 topics=orders group=g auto.offset.reset=latest · wait 1m"
    );
    assert_eq!(assert_verdict(&gone, "read-all", (Broken, Some(Finding::Skipped))), 3);
    assert_verdict(&gone, "read-within 30s", (Broken, Some(Finding::Skipped)));
    assert_says(&run(&gone), &["3 records never read. Group g missed orders-0@1 first.", "delete-records"]);
    let lab = run(&gone);
    let cure = Change::parse("auto.offset.reset=earliest", lab.commands()).expect("a change");
    let comparison = Twin::simulate_to_playhead(&lab, cure).expect("a twin").compare(&lab);
    assert_eq!(comparison.metrics.each_ref().map(|metrics| metrics.skipped), [3, 1]);
    assert!(twin::summarize_comparison(Lang::En, &comparison).contains("skipped by a reader 1"));

    let sought = format!("{GROUP} · poll c1 off · produce p1 orders value=a count=3 · seek c1 orders-0 2 · poll c1 on · wait 2s");
    assert_eq!(assert_verdict(&sought, "read-all", (Broken, Some(Finding::Skipped))), 2);
    let added = GROUP.replace("group=g", "group=g auto.offset.reset=latest metadata.max.age.ms=20000")
        + " · partitions orders 2 · producer p2 · produce p2 orders partition=1 value=a · wait 1m";
    assert_eq!(assert_verdict(&added, "read-all", (Broken, Some(Finding::Skipped))), 1);
}

#[test]
fn a_group_need_not_read_what_came_before_it() {
    // Why: starting at the end is Kafka's default, and must not raise an alarm. But a group that is behind has not shown that it reads all.
    let late = format!(
        "{A} · produce p1 orders value=a · consumer c1 topics=orders group=g auto.offset.reset=latest · wait 6s · produce p1 orders value=b · wait 1s"
    );
    assert_eq!(assert_verdict(&late, "read-all", (Kept, None)), 1);
    let behind = format!("{late} · close c1 · produce p1 orders value=c");
    assert_verdict(&behind, "read-all", (NotTested, Some(Finding::Unread)));
    assert!(run(&behind).review().has_passed());
}

#[test]
fn a_group_is_not_blamed_for_its_coordinator_or_a_truncation() {
    // Why: an expired member still reads for its group, and records from before the group's start stay irrelevant when they are lost.
    let expired = GROUP.replace("topics=orders group=g", "topics=orders group=g session.timeout.ms=6000")
        + " · produce p1 orders value=a · wait 1s · cut c1 3 · wait 10s · produce p1 orders value=b · heal · wait 30s · produce p1 orders value=c · wait 1s";
    assert_eq!(assert_verdict(&expired, "read-all", (Kept, None)), 3);
    let truncated = "cluster brokers=1 · topic t replicas=1 · producer p · produce p t value=old count=2 · consumer c topics=t group=g · wait 8s \
        · power-loss 1 · start 1 · wait 60s · produce p t value=a count=3 · wait 10s";
    assert_eq!(assert_verdict(truncated, "read-all", (Kept, None)), 3);
}

#[test]
fn a_key_in_several_partitions_has_no_order() {
    // Why: adding partitions moves keys, and each partition's log still looks in order.
    let moved = "cluster brokers=1 · topic t replicas=1/1 · producer p · produce p t partition=0 key=a value=1 · produce p t partition=1 key=a value=2";
    assert_verdict(moved, "key-order", (NotTested, Some(Finding::KeyInSeveralPartitions)));
}

#[test]
fn a_refused_setting_fails_the_run() {
    // Why: a topic with a misspelt setting is refused, and the producer then creates one with a single replica.
    let lab = run("cluster brokers=3 · topic t replicas=1,2,3 min.insync.replica=2 · producer p · produce p t value=a");
    assert!(!lab.review().has_passed());
    assert_says(&lab, &["min.insync.replica=2 was refused. Found min.insync.replica=2"]);
    for refused in ["topic u replication=4", "reassign orders-0 1,9", "config u retention.ms=1", "after 1s delete-records orders-0 9"] {
        let lab = run(&format!("{A} · {refused} · produce p1 orders value=a · wait 2s"));
        assert_says(&lab, &["Not tested: 1 command had no effect.", " was refused. Kafka answered"]);
    }
    let lab = run(&format!("{A} · producer q acks=2 · produce p1 orders value=a"));
    assert_says(&lab, &["Not tested: 1 command had no effect.", " was refused. Found acks=2, expected one of all"]);
    assert!(run(&format!("{A} · elect preferred orders-0 · produce p1 orders value=a")).review().has_passed());
}

#[test]
fn an_owner_that_never_fetches_is_late() {
    // Why: a member can hold its partitions with heartbeats alone.
    let scenario = format!("{A} · produce p1 orders value=a count=5 · consumer c1 topics=orders group=g auto.offset.reset=none · wait 12s");
    assert_verdict(&scenario, "read-within 2s", (Broken, Some(Finding::ReadDelay)));
}

#[test]
fn a_reset_is_no_reread() {
    // Why: the operator asked for these records again, whether or not the group had committed them.
    for commits in [true, false] {
        let consumer = format!("topics=orders group=g enable.auto.commit={commits}");
        let scenario = format!(
            "{A} · consumer c1 {consumer} · wait 6s · produce p1 orders value=a · wait 1s · close c1 · reset g orders-0@0 · consumer c2 {consumer} · wait 6s"
        );
        assert_verdict(&scenario, "read-once", (Kept, None));
    }
}

#[test]
fn a_leader_that_clients_cannot_reach_is_no_leader() {
    // Why: without a controller, the metadata names a dead leader for ever.
    for fault in ["kill 1", "pause 1", "cut p1 1"] {
        assert_verdict(&format!("{A} · kill 3001 · {fault} · wait 10m"), "online-within 30s", (Broken, Some(Finding::Offline)));
    }
    assert_verdict(&format!("{A} · kill 1 · wait 2s"), "online-within 30s", (NotTested, Some(Finding::StillOffline)));
    assert_verdict(&format!("{A} · kill 1 · wait 20s"), "online-within 30s", (Kept, None));
}

#[test]
fn the_time_without_an_ack_goes_on_when_records_are_given_up() {
    // Why: otherwise no outage would seem longer than `delivery.timeout.ms`.
    let outage =
        A.replace("producer p1", "producer p1 delivery.timeout.ms=35000") + " · rate p1 orders 1/s · wait 5s · stop 1 · stop 2 · wait 90s";
    let wait = |scenario: &str| run(scenario).review().report.clients[0].tally.longest_ack_wait.clone().expect("a wait");
    let ended = format!("{outage} · start 1 · start 2 · wait 30s");
    assert!((90..100).contains(&(wait(&ended).duration() / SECOND)) && !wait(&ended).is_ongoing, "{:?}", wait(&ended));
    assert!(wait(&outage).duration() >= 88 * SECOND && wait(&outage).is_ongoing, "{:?}", wait(&outage));
    // All records of a batch expire together, so the next one is sent only after their failure.
    let hasty = A.replace("producer p1", "producer p1 request.timeout.ms=3000 delivery.timeout.ms=5000");
    let batched = wait(&format!("{hasty} · rate p1 orders 5/s · wait 2100ms · kill 1 · wait 30s"));
    assert!(batched.duration() > 8 * SECOND, "{batched:?}");
    assert_verdict(&ended, "write-within 60s", (Broken, Some(Finding::WriteDelay)));
    assert_verdict(&ended, "write-within 5m", (Broken, Some(Finding::WriteFailed)));
    assert_verdict(&format!("{A} · rate p1 orders 1/s · wait 5s · kill 1 · wait 30s"), "write-within 15s", (Kept, None));
}

#[test]
fn a_loss_counts_without_an_election_and_after_a_deletion() {
    // Why: a test may end before the controller notices, and may delete its topics or records at the end.
    let lost = "cluster brokers=2 · topic t replicas=1 · topic u replicas=2 · producer p1 · produce p1 u value=a · produce p1 t value=a · lose-disk 1";
    for end in [
        "wait 1s",
        "wait 30s",
        "start 1 · wait 10s · delete t",
        "start 1 · wait 10s · produce p1 t value=b count=3 · delete-records t-0 2 · stop 1 · start 1 · wait 5s",
    ] {
        assert_eq!(assert_verdict(&format!("{lost} · {end}"), "nothing-lost", (Broken, Some(Finding::Lost))), 1, "{end}");
    }
    assert_says(&run(&format!("{lost} · wait 30s")), &["lose-disk 1"]);
    assert_says(&run(&format!("{lost} · wait 30s · promise online-within 5m")), &["Not promised, but observed:\n  1 record lost"]);
    let undecided = A.replace("producer p1", "producer p1 acks=1") + " · cut 1 2 · cut 1 3 · produce p1 orders value=a · kill 1";
    assert_verdict(&undecided, "nothing-lost", (NotTested, Some(Finding::Unreplicated)));
}

#[test]
fn a_loss_is_explained_although_its_topic_is_created_again() {
    // Why: the new topic has another record at the same position, and the report told that record's history.
    let lab =
        run("cluster brokers=2 · topic t replicas=1 · producer p · produce p t value=a · lose-disk 1 · start 1 · wait 10s · delete t \
        · wait 5s · topic t replicas=2 · producer q · produce q t value=b");
    assert_says(&lab, &["produce p t value=a", "broker-1 loses t-0@0"]);
    assert!(!report(&lab).contains("value=b"), "{}", report(&lab));
}

#[test]
fn only_a_promised_record_without_another_copy_is_lost() {
    // Why: an application relies neither on an uncommitted transaction nor on the offset at which a retry put its record.
    let open =
        "cluster brokers=2 · topic t replicas=1 · producer x transactional.id=x · begin x · produce x t value=a · lose-disk 1 · wait 5s";
    assert_verdict(open, "nothing-lost", (NotTested, None));
    let retried = "cluster brokers=1 · topic t replicas=1 · producer p enable.idempotence=false · on Produce t lose response \
        · produce p t value=a · power-loss 1 keep=t-0:1 · start 1 · wait 30s";
    assert_eq!(assert_verdict(retried, "nothing-lost", (Kept, None)), 1);
    assert_eq!(run(retried).world().lost_records(), []);
}

#[test]
fn an_ack_counts_if_the_log_changes_while_it_is_in_flight() {
    // Why: the application believes the ack whatever has happened to the broker since it was sent.
    let mut server = TestServer::new();
    server.connect(1, "app", 1);
    ["cut 1 2", "cut 1 3", "slow app 1 latency=1s", "after 1500ms lose-disk 1"].into_iter().for_each(|line| server.apply_line(line));
    server.request(1, 1, produce(1, &["a"]));
    server.run(30 * SECOND);
    assert_eq!(server.take_reply_summary().split(' ').next(), Some("1:1"));
    assert_eq!(server.open_recording().review().report.lost_count(), 1);
}

#[test]
fn the_cause_of_a_loss_names_the_power_losses() {
    // Why: with `acks=all` the same records are lost, so blaming the acks would lead to a useless remedy.
    let lab = run(&format!(
        "{A} · produce p1 orders value=a · power-loss 1 · power-loss 2 · power-loss 3 · start 1 · start 2 · start 3 · wait 1m"
    ));
    assert_says(&lab, &["1 record lost", "power-loss 1", "power-loss 2", "power-loss 3"]);
    // The search finds this one. Broker 2 never has the record, so it is not to blame.
    let found = "send p1 orders value=a · power-loss 2 · @8.071 power-loss 3 · @9.053 start 2 · @9.071 start 3 · @17.08 power-loss 1 \
        · @18.08 start 1 · wait 10s";
    let lab = run(&format!("{A} · {found}"));
    assert_says(&lab, &["1 record lost", "You power-loss 1", "broker-1 loses orders-0@0"]);
    assert!(!report(&lab).contains("broker-2 loses"), "{}", report(&lab));
}

#[test]
fn a_stock_clients_records_are_identified_by_their_content() {
    // Why: a client may split and merge its batches when it retries, so neither checksums nor timestamps identify a record. The records
    // are too large for the recording to keep.
    let large = |number: usize| format!("key={number}{}", "x".repeat(600));
    let run = |batches: &[&[usize]]| {
        let mut server = TestServer::new();
        server.connect(1, "app", 1);
        server.apply_line("on Produce orders nth=2 error NOT_ENOUGH_REPLICAS");
        for (call, numbers) in (0..).zip(batches) {
            let records: Vec<String> = numbers.iter().copied().map(large).collect();
            let mut request = produce_to("orders", -1, batch(&records.iter().map(String::as_str).collect::<Vec<_>>()));
            if let Request::Produce { batches, .. } = &mut request {
                batches[0].1.add_digests();
            }
            server.request(1, call, request);
            server.run(50 * MILLISECOND);
        }
        server.open_recording()
    };
    let reordered = run(&[&[0], &[1], &[2], &[1, 3]]);
    assert_says(
        &reordered,
        &["1 record arrived out of order; the first is orders-0@2.", "NOT_ENOUGH_REPLICAS", "The cluster sees only requests"],
    );
    assert_eq!(reordered.review().other_harm, []);
    assert!(run(&[&[0], &[1], &[1, 2], &[3]]).review().has_passed());
}

#[test]
fn a_record_that_reuses_a_sequence_number_is_lost() {
    // Why: KafkaJS reuses the sequence number of a record that it has given up. The leader acknowledges the new record and drops it.
    let mut server = TestServer::new();
    server.connect(1, "app", 1);
    for (call, value) in (0..).zip(["a", "b"]) {
        let mut idempotent = batch(&[value]);
        // The producer id, its epoch and the first sequence number.
        idempotent[43..57].fill(0);
        seal(&mut idempotent);
        server.request(1, call, produce_to("orders", -1, idempotent));
        server.run(SECOND);
    }
    assert_says(
        &server.open_recording(),
        &["1 record acknowledged and never stored. The producer reused the sequence number of orders-0@0"],
    );
}

#[test]
fn records_without_recorded_contents_leave_duplicates_open() {
    // Why: plain serving does not look into large batches.
    let mut server = TestServer::new();
    server.apply_line("promise stored-once");
    server.connect(1, "app", 1);
    server.request(1, 1, produce(-1, &[&"x".repeat(600)]));
    server.run(SECOND);
    let verdict = server.open_recording().review().verdicts.remove(0);
    assert_eq!((verdict.outcome, verdict.finding), (NotTested, Some(Finding::UnknownContents)));
}

#[test]
fn a_stock_consumer_does_not_read_aborted_records() {
    // Why: the response contains them, and the client drops them.
    let mut server = TestServer::new();
    for line in [
        "producer tx transactional.id=t",
        "begin tx",
        "send tx orders partition=0 value=a",
        "abort tx",
        "begin tx",
        "send tx orders partition=0 value=b",
        "commit tx",
    ] {
        server.apply_line(line);
        server.run(3 * SECOND);
    }
    server.connect(1, "app", 1);
    let Request::Fetch(request) = fetch(&server, 0) else { panic!("not a fetch") };
    server.request(1, 1, Request::Fetch(FetchRequest { isolation: Isolation::LastStable, ..request }));
    server.run(SECOND);
    assert_says(&server.open_recording(), &["The brokers marked 1 record as aborted.", "Based on 1 record acknowledged and 1 read"]);
}

#[test]
fn a_report_mentions_what_is_stuck_and_what_kill_did() {
    // Why: none of these breaks a promise, but each explains a test that hangs or proves less than it seems to.
    let mut server = TestServer::with("cluster brokers=4");
    ["kill 4", "reassign orders-0 1,2,4"].into_iter().for_each(|line| server.apply_line(line));
    server.connect(1, "app", 1);
    for call in 0..1_000 {
        server.request(1, call, crate::stock_clients::API_VERSIONS_REQUEST);
        server.run(10 * MILLISECOND);
    }
    server.apply_line("kill app");
    let notes = [
        "kill only closed the connections of app.",
        "app sent the same ApiVersions request 1000 times",
        "The reassignment of orders-0 had not",
    ];
    assert_says(&server.open_recording(), &notes);
}

#[test]
fn a_consumer_that_outlives_its_topic_skips_records() {
    // Why: it keeps its position, and applies it to the new topic.
    let scenario = GROUP.replace("group=g", "group=g auto.offset.reset=earliest")
        + " · produce p1 orders value=a · wait 1s · poll c1 off · delete orders · topic orders replicas=1,2,3 · wait 1s \
           · produce p1 orders value=b count=2 · poll c1 on · wait 15s";
    assert_eq!(assert_verdict(&scenario, "read-all", (Broken, Some(Finding::Skipped))), 1);
}

#[test]
fn a_group_need_not_read_a_topic_that_it_has_left() {
    // Why: no application wants these records.
    let scenario = format!(
        "{A} · topic u · consumer c topics=orders,u group=g · wait 6s · produce p1 orders value=a · subscribe c topics=orders · wait 10s \
         · produce p1 u value=b · wait 1m"
    );
    ["read-within 20s", "read-all"].into_iter().for_each(|promise| _ = assert_verdict(&scenario, promise, (Kept, None)));
}

#[test]
fn a_consumer_that_assigns_its_partitions_reads_for_its_group() {
    // Why: its commits counted for the group, and its reads did not.
    let own =
        "produce p1 orders value=a · wait 1s · close c1 · produce p1 orders value=b count=2 · consumer d assign=orders-0 group=g · wait 6s";
    let next = "close d · produce p1 orders value=c · consumer e topics=orders group=g · wait 6s";
    assert_eq!(assert_verdict(&format!("{GROUP} · {own} · {next}"), "read-all", (Kept, None)), 4);
    let skips = format!("{GROUP} · {own} · poll d off · produce p1 orders value=x count=2 · seek d orders-0 4 · poll d on · wait 2s");
    assert_verdict(&skips, "read-all", (Broken, Some(Finding::Skipped)));
}

#[test]
fn acknowledged_records_above_the_high_watermark_are_unread() {
    // Why: with too few in-sync replicas, acks=1 acknowledges records that no consumer gets.
    let scenario = "cluster brokers=3 · topic t replicas=1,2 min.insync.replicas=2 · producer p acks=1 \
        · consumer c topics=t group=g auto.offset.reset=earliest · wait 6s · produce p t · kill 2 · wait 15s · produce p t count=5 · wait 1m";
    assert_verdict(scenario, "read-all", (NotTested, Some(Finding::Unread)));
}

#[test]
fn deleting_records_hides_no_loss_and_no_order_of_later_ones() {
    // Why: after an unclean election, new records take offsets that another replica has deleted. The independent checker found both.
    let deleted = "cluster brokers=2 · topic t replicas=1,2 unclean.leader.election.enable=true · producer p acks=1 · wait 8s · stop 2 \
        · produce p t key=k value=a count=3 · wait 1s · delete-records t-0 3 · stop 1 · start 2 · wait 30s · elect unclean t-0 \
        · produce p t key=k value=b";
    assert_verdict(deleted, "key-order", (Kept, None));
    let back = format!("{deleted} · stop 2 · start 1 · wait 30s · elect unclean t-0 · wait 1s");
    assert_eq!(assert_verdict(&back, "nothing-lost", (Broken, Some(Finding::Lost))), 1);
}

#[test]
fn reading_an_open_transaction_does_not_test_a_group() {
    // Why: nothing has been promised for these records yet.
    let scenario = format!("{GROUP} · producer tx transactional.id=t · begin tx · produce tx orders value=a · wait 1s");
    assert_verdict(&scenario, "read-all", (NotTested, None));
}

#[test]
fn a_closed_consumer_does_not_read_what_its_last_fetch_gets() {
    // Why: the broker answers a waiting fetch when the next record arrives, but the consumer never gets that response.
    let mut server = TestServer::new();
    server.connect(1, "app", 1);
    server.request(1, 1, fetch(&server, 0));
    server.run(10 * MILLISECOND);
    server.close(1);
    server.connect(2, "seed", 1);
    server.request(2, 1, produce(-1, &["a"]));
    server.run(SECOND);
    assert_says(&server.open_recording(), &["Based on 1 record acknowledged and 0 read"]);
}

#[test]
fn every_broken_promise_is_explained_from_its_fault_on() {
    // Why: these three once had an empty explanation.
    let plain = A.replace("producer p1", "producer p1 enable.idempotence=false batch.size=1");
    let twice = format!("{plain} · on Produce lose response · produce p1 orders value=a · promise stored-once");
    assert_says(&run(&twice), &["the response is lost", "p1 retries a batch", "broker-1 appends orders-0@1"]);
    let reordered = format!("{plain} · on Produce error NOT_ENOUGH_REPLICAS · send p1 orders key=k value=a count=3 · wait 5s");
    assert_says(&run(&reordered), &["broker-1 refuses p1's Produce request", "p1 retries a batch", "broker-1 appends orders-0@2"]);
    let next = "consumer c2 topics=orders group=g auto.offset.reset=earliest · wait 1m · promise read-once";
    let reread =
        format!("{GROUP} · produce p1 orders · wait 100ms · kill c1 · {next}").replacen("group=g", "group=g enable.auto.commit=false", 1);
    assert_says(&run(&reread), &["You kill c1", "its session timed out", "c2 reads orders-0@0"]);
}

#[test]
fn an_error_takes_one_line_for_all_clients() {
    // Why: Kafka Connect has twenty clients.
    let scenario = format!("{A} · producer p2 · on Produce error NOT_ENOUGH_REPLICAS · produce p1 orders");
    assert_says(
        &run(&format!("{scenario} · on Produce error NOT_ENOUGH_REPLICAS · produce p2 orders")),
        &["2 NOT_ENOUGH_REPLICAS (p1, p2)"],
    );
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

#[test]
fn a_compacted_record_is_not_lost() {
    // Why: a replica that copies the log after compaction never sees the record, and may then become the leader.
    let scenario = "cluster brokers=4 · topic orders replicas=1,2,3 cleanup.policy=compact segment.ms=1000 · producer p1 \
        · produce p1 orders key=a value=1 · produce p1 orders key=a value=2 · wait 2s · produce p1 orders key=b value=1 · wait 60s \
        · reassign orders-0 4,3,2 · wait 30s";
    assert_verdict(scenario, "nothing-lost", (Kept, None));
    let destroyed = format!("{scenario} · lose-disk 2 · lose-disk 3 · lose-disk 4 · wait 30s");
    assert_verdict(&destroyed, "nothing-lost", (Broken, Some(Finding::Lost)));
}

#[test]
fn a_topic_that_is_deleted_through_zookeeper_loses_nothing() {
    // Why: there, the brokers delete their logs before the topic is gone.
    let scenario = "cluster brokers=3 profile=3.9-zk · topic orders · producer p1 · produce p1 orders · delete orders · wait 5s";
    assert_verdict(scenario, "nothing-lost", (Kept, None));
}

#[test]
fn a_group_that_loses_its_offsets_reads_twice() {
    // Why: this is the usual cause of mass reprocessing, and it looked like a deliberate reset.
    let scenario = "cluster brokers=3 offsets.topic.replication.factor=1 · topic orders replicas=1,2,3 · producer p1 \
        · consumer c1 topics=orders group=g auto.offset.reset=earliest · wait 5s · produce p1 orders count=3 · wait 6s \
        · power-loss coordinator:g · wait 1s · start coordinator:g · wait 90s";
    assert_eq!(assert_verdict(scenario, "read-once", (Broken, Some(Finding::ReadTwice))), 3);
}

#[test]
fn a_consumer_that_assigns_its_partitions_can_read_twice() {
    // Why: its reads counted for `read-all`, but not for `read-once`.
    let consumer = "consumer c2 assign=orders-0 group=b auto.offset.reset=earliest";
    let scenario = |end| format!("{A} · {consumer} · produce p1 orders · wait 1s · {end} c2 · {consumer} · wait 10s");
    assert_verdict(&scenario("kill"), "read-once", (Broken, Some(Finding::ReadTwice)));
    assert_verdict(&scenario("close"), "read-once", (Kept, None));
}

#[test]
fn a_late_reader_stays_late_when_it_catches_up() {
    // Why: the records that had waited longest were never read, so no read showed their wait.
    let latest = "cluster brokers=3 · topic orders replicas=1/2 · producer p1 · consumer c1 topics=orders group=g · cut c1 2 · wait 15s \
        · produce p1 orders partition=0 · produce p1 orders partition=1 · wait 1m · heal · wait 1m";
    assert_verdict(latest, "read-within 10s", (Broken, Some(Finding::ReadDelay)));
    let alone = "consumer c assign=orders-0";
    let restarted = format!("{A} · {alone} · wait 1s · produce p1 orders · kill c · produce p1 orders · wait 150s · {alone} · wait 1s");
    assert_verdict(&restarted, "read-within 30s", (Broken, Some(Finding::SkippedWithoutGroup)));
    let consumer = "consumer c1 topics=orders group=g";
    let compacted = format!(
        "cluster brokers=1 · topic orders cleanup.policy=compact segment.ms=1000 · producer p1 · {consumer} · wait 6s \
        · rate p1 orders 1/s key=a,b · wait 10s · kill c1 · wait 5m · {consumer} · wait 10s"
    );
    assert_verdict(&compacted, "read-within 30s", (Broken, Some(Finding::ReadDelay)));
}

#[test]
fn a_fault_of_a_misspelt_client_fails_the_run() {
    // Why: the name is accepted because such a client could still connect, and the run counted it as a fault that struck.
    let mut server = TestServer::new();
    ["cut 2 app", "cut 1 biling"].into_iter().for_each(|line| server.apply_line(line));
    server.connect(1, "app", 1);
    server.request(1, 1, produce(-1, &["a"]));
    server.run(SECOND);
    assert_says(&server.open_recording(), &["1 command had no effect", "cut 1 biling was never triggered."]);
}

#[test]
fn a_producer_closes_after_its_commit_has_timed_out() {
    // Why: its abort is refused then, and it asked again until the stack overflowed.
    let scenario = "cluster brokers=1 · topic t · producer p transactional.id=x max.block.ms=2000 · wait 5s · begin p · produce p t \
        · pause 1 · send p t · commit p · wait 3m · close p · wait 1s";
    let lab = run(scenario);
    assert!(lab.world().client("p").is_some_and(|producer| !lab.world().is_up(producer)));
}

#[test]
fn a_former_owner_reads_again_what_its_successor_has_committed() {
    // Why: a read below the committed offset was taken for a deliberate seek.
    let zombie =
        "consumer c2 topics=orders group=g · wait 8s · freeze c1 · produce p1 orders value=v count=3 · wait 55s · thaw c1 · wait 10s";
    assert_eq!(assert_verdict(&format!("{GROUP} · {zombie}"), "read-once", (Broken, Some(Finding::ReadTwice))), 3);
    assert_says(&run(&format!("{GROUP} · {zombie} · promise read-once")), &["c2 had read orders-0@", "not knowing yet"]);
}

#[test]
fn a_record_below_a_truncated_position_is_unread() {
    // Why: the group's old position was beyond the new record, so the record seemed to have been read.
    let scenario = "cluster brokers=3 · topic t replicas=1 · producer p · consumer c topics=t group=g auto.offset.reset=earliest \
        · produce p t value=v count=3 · wait 10s · kill c · power-loss 1 · start 1 · wait 15s · produce p t value=new · wait 100s";
    assert_verdict(scenario, "read-within 10s", (Broken, Some(Finding::ReadDelay)));
}

#[test]
fn a_leader_goes_on_until_a_broker_learns_that_it_is_revoked() {
    // Why: a controller that is cut off fences every broker, while the clients notice nothing.
    assert_verdict(&format!("{A} · isolate 3001 · wait 60s"), "online-within 30s", (Kept, None));
    let alone = "cluster brokers=2 · topic t replicas=1 · producer p · isolate 3001 · wait 20s · heal 2 3001 · wait 60s";
    assert_verdict(alone, "online-within 30s", (Broken, Some(Finding::Offline)));
}

fn read_for_group(server: &mut TestServer, connection: u64, client: &str, from: i64, commit: i64) {
    let coordinator = server.world.coordinator("g").expect("a coordinator");
    server.connect(connection, client, 1);
    server.connect(connection + 1, client, coordinator);
    server.request(connection, 1, fetch(server, from));
    server.run(SECOND);
    let offsets = vec![(partition(), OffsetAndMetadata { offset: commit, leader_epoch: -1, metadata: None })];
    let (group, member_id) = ("g".into(), "".into());
    let request = GroupRequest::OffsetCommit { group, generation: -1, member_id, instance_id: None, retention_ms: None, offsets };
    server.request(connection + 1, 1, Request::Group(request));
    server.run(SECOND);
    [connection, connection + 1].into_iter().for_each(|connection| server.close(connection));
}

#[test]
fn reads_before_a_consumers_first_commit_count_for_its_group() {
    // Why: an external consumer with `assign` reveals its group only when it commits, after it has read the records again.
    let mut server = TestServer::new();
    ["consumer other topics=orders group=h", "producer p", "send p orders partition=0 count=3", "promise read-once"]
        .into_iter()
        .for_each(|line| server.apply_line(line));
    server.run(8 * SECOND);
    read_for_group(&mut server, 1, "first", 0, 3);
    read_for_group(&mut server, 3, "second", 1, 3);
    assert_says(&server.open_recording(), &["2 records read again", "second read it again"]);
}

#[test]
fn a_consumer_that_comes_and_goes_makes_no_equal_record_a_retry() {
    // Why: its disconnect counted as a failure, so a value that came again was a duplicate. A reread can really cause one.
    for (reads_again, verdict) in [(false, "NOT TESTED  No record is stored twice"), (true, "BROKEN      No record is stored twice")] {
        let mut server = TestServer::new();
        ["consumer other topics=orders group=h", "promise stored-once"].into_iter().for_each(|line| server.apply_line(line));
        server.run(8 * SECOND);
        server.connect(9, "app", 1);
        server.request(9, 1, produce(-1, &["on", "off"]));
        server.run(SECOND);
        read_for_group(&mut server, 1, "reader", 0, 2);
        if reads_again {
            read_for_group(&mut server, 3, "reader", 0, 2);
        }
        server.run(SECOND);
        server.request(9, 2, produce(-1, &["on"]));
        server.run(SECOND);
        assert_says(&server.open_recording(), &[verdict]);
    }
}

#[test]
fn no_client_waits_after_the_application_has_ended() {
    // Why: the cluster runs on after a test, and that time was reported as a wait.
    let mut server = TestServer::new();
    ["promise write-within 5s", "on Produce orders error MESSAGE_TOO_LARGE"].into_iter().for_each(|line| server.apply_line(line));
    server.connect(1, "app", 1);
    server.request(1, 1, produce(-1, &["a"]));
    server.run(SECOND);
    server.close(1);
    server.run(20 * SECOND);
    assert_says(&server.open_recording(), &["BROKEN      Every write succeeds within 5 s", "1 record failed"]);
}

#[test]
fn a_record_that_is_not_late_yet_is_not_in_time_either() {
    // Why: the wait of a record that no consumer had read was reported as the time that a read took.
    let read = format!("{GROUP} · produce p1 orders value=a · wait 1s");
    for end in ["kill c1 · produce p1 orders value=b", "poll c1 off · produce p1 orders value=b · produce p1 orders value=c · wait 5s"]
    {
        assert_verdict(&format!("{read} · {end}"), "read-within 30s", (NotTested, Some(Finding::PendingReads)));
    }
}

#[test]
fn a_transaction_commits_for_a_consumer_that_assigns_its_partitions() {
    // Why: the producer sends those offsets, so the consumer's reads did not count for the group.
    assert_eq!(assert_verdict(include_str!("runs/assign-stored.txt"), "effect-once", (Kept, None)), 2);
    assert_verdict(include_str!("runs/assign-rivals.txt"), "effect-once", (NotTested, Some(Finding::UnattributedReads)));
    assert_verdict(include_str!("runs/assign-twice.txt"), "effect-once", (Broken, Some(Finding::EffectTwice)));
}

#[test]
fn a_stock_producers_transaction_can_fail() {
    // Why: only simulated producers reported that.
    assert_verdict(include_str!("runs/fenced.txt"), "write-within 2s", (Broken, Some(Finding::TransactionFailed)));
}

#[test]
fn an_offset_that_moves_back_is_no_second_processing() {
    // Why: the report claimed that an input took effect twice, although nothing was read or written again.
    assert_verdict(include_str!("runs/stale-offset.txt"), "effect-once", (NotTested, Some(Finding::UncertainEffect)));
}

#[test]
fn few_outputs_after_an_abort_need_not_be_an_omission() {
    // Why: a correct summarizer was called broken. It looks like a pipeline that forgets, unless other transactions show the difference.
    let summarizer = include_str!("runs/summarizer.txt");
    assert_verdict(summarizer, "effect-once", (NotTested, Some(Finding::PossibleOmission)));
    assert!(!run(summarizer).review().has_passed(), "a possible loss is no all-clear");
    assert_verdict(include_str!("runs/dead-letter.txt"), "effect-once", (NotTested, Some(Finding::PossibleOmission)));
    // This one does drop its input, but a filter that repeats its work from memory sends the same requests. The run fails all the same.
    assert_verdict(include_str!("runs/no-rewind.txt"), "effect-once", (NotTested, Some(Finding::PossibleOmission)));
    assert!(!run(include_str!("runs/no-rewind.txt")).review().has_passed());
}

#[test]
fn an_order_needs_two_records_with_the_same_key() {
    // Why: the promise was kept although there was nothing to compare.
    let distinct = format!("{A} · produce p1 orders key=a value=1 · produce p1 orders key=b value=2");
    assert_verdict(&distinct, "key-order", (NotTested, None));
    assert_verdict(&format!("{distinct} · produce p1 orders key=a value=3"), "key-order", (Kept, None));
}

#[test]
fn a_restart_under_another_client_id_hides_nothing() {
    // Why: a consumer with `assign` reveals its group only when it commits, so its earlier reads did not count.
    assert_verdict(include_str!("runs/assign-from-start.txt"), "read-once", (Broken, Some(Finding::ReadTwice)));
    assert_verdict(include_str!("runs/assign-uncommitted.txt"), "read-once", (NotTested, Some(Finding::UnattributedReads)));
    assert_verdict(include_str!("runs/assign-after-abort.txt"), "effect-once", (NotTested, Some(Finding::UncertainEffect)));
}

#[test]
fn a_first_read_below_the_highest_offset_is_no_repetition() {
    // Why: only the highest offset was remembered, so the report quoted a read that had never happened.
    let scenario = format!(
        "{A} · topic out · producer tx transactional.id=t · produce p1 orders value=old count=10 \
         · consumer c topics=orders group=g enable.auto.commit=false max.poll.records=1 process=1s · wait 5s · produce p1 orders value=new · wait 2s"
    );
    let successor = "close c · consumer d topics=orders group=g auto.offset.reset=earliest max.poll.records=1 process=1s";
    assert_verdict(&format!("{scenario} · {successor} · wait 6s"), "read-once", (Kept, None));
    assert_eq!(assert_verdict(&format!("{scenario} · {successor} · wait 20s"), "read-once", (Broken, Some(Finding::ReadTwice))), 1);
    let process = |value| format!("begin tx · produce tx out value={value} · offsets tx c · commit tx");
    let backwards = format!("{scenario} · {} · seek c orders-0 0 · wait 700ms · poll c off · {}", process("NEW"), process("OLD"));
    assert_verdict(&backwards, "effect-once", (NotTested, Some(Finding::UncertainEffect)));
}

#[test]
fn a_leader_that_a_reassignment_removes_does_not_lead_any_more() {
    // Why: it never becomes a follower, so it counted as the leader while its successor was dead or paused.
    for profile in ["", "profile=3.9-zk"] {
        let scenario = format!("cluster brokers=4 {profile} · topic t replicas=1,2,3 · wait 1s · kill 2 · reassign t-0 2,3 · wait 30s");
        assert_verdict(&scenario, "online-within 5s", (Broken, Some(Finding::Offline)));
    }
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 · producer p acks=1 · produce p t value=w · pause 2 \
        · produce p t value=x count=3 · reassign t-0 2,3 · wait 3s";
    assert_verdict(scenario, "nothing-lost", (NotTested, Some(Finding::Unreplicated)));
}

#[test]
fn a_report_names_the_internal_partition_that_has_lost_committed_offsets() {
    // Why: only "What if" did, because a whole run had no fact about the high watermark of an internal partition.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 flush.messages=1 · producer p · consumer c topics=t group=g · rate p t 5/s \
        · wait 12s · close c · power-loss 1 · power-loss 2 · power-loss 3 · wait 20s · start 1 · start 2 · start 3 · wait 60s";
    assert_says(&run(scenario), &["__consumer_offsets-"]);
}

#[test]
fn a_run_that_stops_short_of_the_harm_is_no_all_clear() {
    // Why: in each of these runs, nothing has gone wrong only because a leader, a consumer or a commit has not got that far.
    let isolated =
        A.replace("producer p1", "producer p1 acks=1") + " · cut 1 2 · cut 1 3 · cut 1 3001 · produce p1 orders value=a · wait 5s";
    assert_verdict(&isolated, "nothing-lost", (NotTested, Some(Finding::Unreplicated)));
    assert!(!run(&isolated).review().has_passed());
    let absent = format!("{GROUP} · consumer d topics=orders group=h · isolate d · produce p1 orders value=a · wait 2m");
    assert_verdict(&absent, "read-all", (NotTested, Some(Finding::NeverStarted)));
    let added =
        format!("{GROUP} · produce p1 orders value=a · partitions orders 2 · producer q · produce q orders partition=1 value=b · wait 1m");
    assert_verdict(&added, "read-all", (NotTested, Some(Finding::Unread)));
    assert_verdict(&added, "read-within 10s", (Broken, Some(Finding::ReadDelay)));
    let killed = format!(
        "{A} · consumer c assign=orders-0 · wait 1s · produce p1 orders value=a · wait 1s · kill c · produce p1 orders value=b · wait 1m"
    );
    assert_verdict(&killed, "read-within 10s", (Broken, Some(Finding::ReadDelay)));
    assert_verdict(PIPELINE, "write-within 10s", (NotTested, Some(Finding::OpenTransaction)));
}

#[test]
fn a_wait_begins_when_the_application_begins_to_wait() {
    // Why: a consumer that cannot join its group and a producer that waits for its commit have no record in flight, but both are stuck.
    let late =
        "consumer c topics=orders group=g auto.offset.reset=earliest · isolate c · produce p1 orders value=a · wait 1m · heal · wait 1m";
    assert_verdict(&format!("{A} · {late}"), "read-within 30s", (Broken, Some(Finding::ReadDelay)));
    assert_verdict(
        &format!("{A} · {}", late.replace("topics=orders group=g", "assign=orders-0")),
        "read-within 30s",
        (Broken, Some(Finding::ReadDelay)),
    );
    let slow = format!("{PIPELINE} · on EndTxn delay response 20s · commit tx · wait 2s");
    assert_verdict(&slow, "write-within 10s", (Broken, Some(Finding::CommitDelay)));
    assert_verdict(&slow, "write-within 25s", (Kept, None));
}

#[test]
fn work_that_is_left_undone_is_no_all_clear() {
    // Why: a write without an outcome, a commit without a marker and a record without a reader have not failed yet, and may never succeed.
    let pending = format!("{A} · produce p1 orders value=a · kill 1 · kill 2 · kill 3 · send p1 orders value=b · wait 20s");
    for end in ["wait 1s", "kill p1 · wait 1m"] {
        assert_verdict(&format!("{pending} · {end}"), "write-within 30s", (NotTested, Some(Finding::PendingWrites)));
    }
    let hanging = "cluster brokers=3 transaction.state.log.replication.factor=1 transaction.state.log.min.isr=1 transaction.state.log.num.partitions=1 \
        · topic t replicas=2,3 · producer p transactional.id=x · begin p · produce p t value=a · cut 1 2 · commit p · lose-disk 1 · heal · start 1 · wait 1m";
    assert_verdict(hanging, "nothing-lost", (NotTested, Some(Finding::HangingTransaction)));
    let closed = format!("{GROUP} · produce p1 orders value=a · wait 1s · close c1 · produce p1 orders value=b · wait 1m");
    assert_verdict(&closed, "read-within 10s", (NotTested, Some(Finding::PendingReads)));
    assert_verdict(
        &format!("{closed} · consumer c2 topics=orders group=g · wait 6s"),
        "read-within 10s",
        (Broken, Some(Finding::ReadDelay)),
    );
    let again = "kill c1 · consumer c2 topics=in group=g enable.auto.commit=false auto.offset.reset=earliest · wait 1m · begin tx";
    let twice = format!("{PIPELINE} · commit tx · {again} · produce tx out value=A · offsets tx c2 · commit tx · wait 1s");
    assert_verdict(&twice, "effect-once", (NotTested, Some(Finding::PossibleRepeat)));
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
fn a_kept_key_order_names_the_duplicates_that_it_leaves_out() {
    // Why: the log read 0, 1, 2, 1, 3, and the report said only "5 records in order".
    let lab = run("cluster brokers=3 · topic t replicas=1,2,3 · producer p enable.idempotence=false request.timeout.ms=1000 · \
        produce p t key=k value=0 · on Produce t delay request 3s · produce p t key=k value=1 · produce p t key=k value=2 · wait 10s · \
        produce p t key=k value=3 · promise key-order");
    assert_says(&lab, &["Only first copies count: 1 duplicate can come after later records"]);
}

#[test]
fn a_report_says_that_an_old_profile_runs_the_new_transaction_protocol() {
    // Why: with profile=3.4-kraft, a producer failed with an error that depends on KIP-890, and the verdict did not mention that.
    let with = |profile: &str| report(&run(&format!("cluster brokers=3 {profile} · producer p transactional.id=t · wait 3s")));
    assert!(with("profile=3.4-kraft").contains("Not simulated, and so without effect here: transaction.version=0"));
    assert!(!with("").contains("transaction.version"));
}

#[test]
fn a_broker_gives_up_on_a_paused_controller_after_one_heartbeat_interval() {
    // Why: brokers waited for half of their own session timeout, and the next controller fenced them all. Kafka 4.4.0 fenced none.
    let restarts = String::from_iter((1..=3).map(|id| format!("stop {id} · start {id} broker.session.timeout.ms=45000 · ")));
    let fences_a_broker = |profile: &str| {
        let rest = "topic t replicas=1,2,3 · wait 9100ms · pause controller:active · wait 40s";
        let lab = run(&format!("cluster brokers=3 controllers=3 {profile} · {restarts}{rest}"));
        let mut since_pause = lab.facts().newest_first().take_while(|entry| !matches!(entry.fact, Fact::Paused));
        since_pause.any(|entry| matches!(entry.fact, Fact::BrokerFenced { .. }))
    };
    assert_eq!(["", "profile=3.9-kraft"].map(fences_a_broker), [false, true]);
}

#[test]
fn a_kept_promise_names_the_records_that_a_joining_group_has_passed() {
    // Why: the first record was acknowledged after the consumer's start and never read, but the report only said "none skipped".
    let report_with = |reset: &str, promise: &str| {
        report(&run(&format!(
            "cluster brokers=3 · topic t replicas=1,2,3 · producer p · consumer c topics=t group=g auto.offset.reset={reset} · wait 1s \
             · produce p t value=a · wait 20s · produce p t value=b · wait 2s · promise {promise}"
        )))
    };
    for promise in ["read-all", "read-within 5s"] {
        let text = report_with("latest", promise);
        assert!(text.starts_with("All promises kept") && text.contains("Not checked: records such as t-0@0"), "{text}");
        assert!(!report_with("earliest", promise).contains("Not checked"));
    }
}

#[test]
fn an_outdated_admin_request_that_removes_records_is_no_all_clear() {
    // Why: a paused or cut-off broker forwarded it after the operator had gone on. The records were gone, as on Kafka 4.4.0, and the report
    // said "none lost".
    let start = "cluster brokers=3 · topic t replicas=2,3 · producer p · produce p t value=old";
    let purges = ["delete t · topic t replicas=2,3", "config t retention.ms=1000 · config t retention.ms=604800000"];
    for purge in purges {
        for (fault, repair) in [("pause 1", "resume 1"), ("cut 1 3001", "heal")] {
            let scenario = format!("{start} · {fault} · {purge} · produce p t value=paid count=3 · {repair} · wait 60s");
            assert_verdict(&scenario, "nothing-lost", (NotTested, Some(Finding::OutdatedRemoval)));
        }
        assert_verdict(&format!("{start} · {purge} · produce p t value=paid count=3 · wait 60s"), "nothing-lost", (Kept, None));
    }
    // A request that is late, but still the latest, does what was asked for. Two requests can also be on their way at once.
    for lines in
        ["pause 1 · config t retention.ms=1000 · resume 1", "after 1ms config t retention.ms=1000 · after 2ms config t retention.ms=2000"]
    {
        assert_verdict(&format!("{start} · {lines} · wait 60s"), "nothing-lost", (Kept, None));
    }
}

//! Tests the sentences of a report. People ship on them.

use super::{WITH_GROUP, WITH_PRODUCER, assert_says, report, run};
use crate::stock_clients::{API_VERSIONS_REQUEST, TestServer, batch, fetch, produce, produce_to, seal};
use kafka_playground::kafka::protocol::{FetchRequest, Isolation, Request};
use kafka_playground::lab::diagnosis::Cause;
use kafka_playground::sim::{MILLISECOND, SECOND};

#[test]
fn a_report_of_an_idle_cluster_says_that_nothing_was_tested() {
    // Why: an idle cluster keeps every promise, which says nothing about the application.
    assert_says(
        &run(WITH_PRODUCER),
        &["Nothing was tested.", "Based on 0 records acknowledged and 0 read, 0 partitions written, and 0 faults."],
    );
}

#[test]
fn records_that_acks_0_loses_are_reported() {
    // Why: without acks nothing counts as acknowledged, so "no acknowledged record is lost" would always hold.
    let scenario = WITH_PRODUCER.replace("producer p1", "producer p1 acks=0")
        + " · produce p1 orders value=a · cut p1 1 · send p1 orders value=b · wait 5s · kill 1";
    assert_says(&run(&scenario), &["1 record sent with acks=0 went missing."]);
}

#[test]
fn a_report_names_the_first_record_that_a_group_has_skipped() {
    // Why: records that a group never reads are what most people call loss, although Kafka still had them or deleted them on purpose.
    let gone = format!(
        "{WITH_GROUP} · produce p1 orders value=a · close c1 · produce p1 orders value=b count=3 · delete-records orders-0 2 \
         · consumer c2 topics=orders group=g auto.offset.reset=latest · wait 1m"
    );
    assert_says(&run(&gone), &["3 records never read. Group g missed orders-0@1 first.", "delete-records"]);
}

#[test]
fn a_report_mentions_a_loss_that_no_promise_covers() {
    // Why: a run that promises only something else would look like an all-clear.
    let lost = "cluster brokers=2 · topic t replicas=1 · topic u replicas=2 · producer p1 · produce p1 u value=a · produce p1 t value=a \
        · lose-disk 1 · wait 30s";
    assert_says(&run(lost), &["lose-disk 1"]);
    assert_says(&run(&format!("{lost} · promise online-within 5m")), &["Not promised, but observed:\n  1 record lost"]);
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
    assert_says(&server.open_recording(), &["1 record acknowledged and never stored in orders-0. A sequence number was used twice"]);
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
        server.request(1, call, API_VERSIONS_REQUEST);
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
fn an_error_takes_one_line_for_all_clients() {
    // Why: Kafka Connect has twenty clients.
    let scenario = format!("{WITH_PRODUCER} · producer p2 · on Produce error NOT_ENOUGH_REPLICAS · produce p1 orders");
    assert_says(
        &run(&format!("{scenario} · on Produce error NOT_ENOUGH_REPLICAS · produce p2 orders")),
        &["2 NOT_ENOUGH_REPLICAS (p1, p2)"],
    );
}

#[test]
fn a_report_names_the_internal_partition_that_has_lost_committed_offsets() {
    // Why: only "What if" did, because a whole run had no fact about the high watermark of an internal partition.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 flush.messages=1 · producer p · consumer c topics=t group=g · rate p t 5/s \
        · wait 12s · close c · power-loss 1 · power-loss 2 · power-loss 3 · wait 20s · start 1 · start 2 · start 3 · wait 60s";
    assert_says(&run(scenario), &["__consumer_offsets-"]);
}

#[test]
fn a_report_says_that_an_old_profile_runs_the_new_transaction_protocol() {
    // Why: with profile=3.4-kraft, a producer failed with an error that depends on KIP-890, and the verdict did not mention that.
    let with = |profile: &str| report(&run(&format!("cluster brokers=3 {profile} · producer p transactional.id=t · wait 3s")));
    assert!(with("profile=3.4-kraft").contains("Not simulated, and so without effect here: transaction.version=0"));
    assert!(!with("").contains("transaction.version"));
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
        assert!(
            text.starts_with("All promises kept") && text.contains("Not checked: 1 record written while a reader was joining"),
            "{text}"
        );
        assert!(!report_with("earliest", promise).contains("Not checked"));
    }
}

#[test]
fn a_second_copy_that_was_read_is_not_called_uncommitted() {
    // Why: the report spoke of open or aborted transactions in a run without any.
    let run = run("cluster brokers=3 · topic t replicas=1 · producer p enable.idempotence=false · consumer c topics=t group=g · wait 10s \
        · on Produce t lose response · produce p t · wait 1m · promise nothing-read-lost · promise stored-once");
    assert_says(&run, &["1 duplicate stored", "1 record read, none lost.\n"]);
}

#[test]
fn a_report_names_the_settings_that_are_not_simulated() {
    // Why: a setting that the simulation ignores may matter on a real cluster, and the all-clear did not mention it.
    let scenario = "cluster brokers=1 producer.id.expiration.ms=1000 · topic a · producer p · produce p a value=0";
    assert_says(&run(scenario), &["Not simulated, and so without effect here: producer.id.expiration.ms."]);
}

#[test]
fn a_report_says_when_it_has_taken_equal_records_for_duplicates() {
    // Why: an application wrote two equal payments on purpose, and read "1 duplicate stored" without a hint at the reason.
    assert_says(&run(include_str!("../runs/equal-record-skipped.txt")), &["1 duplicate stored", "the same key and value were counted"]);
}

#[test]
fn a_report_names_the_partitions_that_end_without_a_leader() {
    // Why: "All promises kept" did not mention that the only copy of the records is on a broker that is down.
    let scenario = "cluster brokers=2 · topic t replicas=1 · producer p · produce p t value=a · kill 1 · wait 20s";
    assert_says(&run(scenario), &["All promises kept", "At the end, clients could not reach a leader of t-0."]);
}

#[test]
fn the_longest_wait_of_a_kept_promise_includes_commits() {
    // Why: the search repeats a run at other times only if this wait is near the limit.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 · producer p transactional.id=p · promise write-within 10s \
        · begin p · produce p t value=a · on EndTxn delay response 3s · commit p";
    assert_says(&run(scenario), &["1 record acknowledged, each within 3"]);
}

#[test]
fn a_wait_is_blamed_on_open_connections_only_if_a_broker_stops_answering_clients() {
    // Why: the page gave that explanation after any pause or cut, also of a controller, to which no producer connects.
    for (fault, is_blamed) in [("pause 1", true), ("isolate 1", true), ("pause 3001 · kill 1", false), ("cut 1 2", false)] {
        let lab = run(&format!("cluster brokers=2 · topic t replicas=1,2 · producer p · rate p t 1/s · wait 2s · {fault} · wait 70s"));
        let causes = lab.causes_in(&lab.review().report);
        assert_eq!(causes.iter().any(|cause| matches!(cause, Cause::SilentBroker { .. })), is_blamed, "{fault}: {causes:?}");
    }
}

#[test]
fn an_aborted_read_has_its_own_time_if_its_offset_was_used_before() {
    // Why: the report gave the time at which a committed record had been read at that offset, more than a minute earlier.
    let lab = run(
        "cluster brokers=3 seed=92 broker.session.timeout.ms=3000 broker.heartbeat.interval.ms=500 replica.lag.time.max.ms=4000 \
        offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 transaction.state.log.min.isr=1 unclean.leader.election.enable=true \
        · topic orders replicas=2/2 min.insync.replicas=1 · producer p1 transactional.id=t transaction.timeout.ms=20000 request.timeout.ms=3000 \
        · consumer c1 topics=orders group=g auto.offset.reset=earliest isolation.level=read_committed · wait 6s \
        · begin p1 · send p1 orders partition=0 key=k1 value=v1 · wait 100ms · kill p1 · start p1 \
        · begin p1 · send p1 orders partition=0 key=k6 value=v6 · commit p1 · lose-disk 2 · start 2 \
        · begin p1 · send p1 orders partition=0 key=k8 value=v8 · send p1 orders partition=0 key=k9 value=v9 · commit p1 \
        · power-loss 2 keep=orders-0:6 · start 2 · send p1 orders partition=0 key=k11 value=v11 · wait 4s",
    );
    assert_says(&lab, &["reads nothing that was aborted (1:13.588)"]);
}

#[test]
fn a_report_mentions_a_dead_letter_that_is_given_up() {
    // Why: the broker archives the original anyway, and no client learns of the failure.
    let lab = run("cluster brokers=4 · topic t replicas=1,2,3 · topic dlq.x replicas=4 errors.deadletterqueue.group.enable=true \
        · config group=g errors.deadletterqueue.topic.name=dlq.x · producer p · share s topics=t group=g share.acknowledgement.mode=explicit \
        · wait 20s · produce p t · wait 1s · on Produce dlq.x error NOT_ENOUGH_REPLICAS · acknowledge s all reject · wait 60s");
    assert_says(&lab, &["dead-letter queue"]);
}

#[test]
fn a_default_report_says_where_a_transaction_is_committed_and_where_it_is_aborted() {
    // Why: it said "All promises kept".
    let lab = run(include_str!("all-or-nothing/coordinator-reports-commit-that-it-loses.txt"));
    assert_says(&lab, &["1 of ", "committed in debit-0 and aborted in credit-0"]);
    assert!(!lab.review().has_passed());
}

#[test]
fn harm_that_shows_only_while_the_run_settles_is_marked_and_explained() {
    // Why: nobody could find that loss in the run itself, which ends before the election.
    let lab =
        run("cluster brokers=3 · topic t replicas=1,2,3 · producer p acks=1 · wait 1s · cut 1 2 · cut 1 3 · produce p t value=a · kill 1");
    assert_says(&lab, &["1 record lost", "That showed after the end", "What led to it", "kill 1"]);
}

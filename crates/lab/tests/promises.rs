//! Tests promises, the guarantees that a run is checked against. A broken promise fails the user's build, so there must be no false
//! positives or false negatives.

use crate::stock_clients::{TestServer, batch, fetch, produce, produce_to, seal};
use kafka_lab::kafka::protocol::{FetchRequest, Request};
use kafka_lab::lab::player::Player;
use kafka_lab::lab::review::RunReview;
use kafka_lab::sim::{MILLISECOND, SECOND};
use kafka_lab::world::account::{Finding, ReportedClient};
use kafka_lab::world::promise::Outcome::{Broken, Kept, NotTested};
use kafka_lab::world::promise::PromiseVerdict;

/// Runs a scenario and evaluates its promises.
fn review(scenario: &str) -> RunReview {
    Player::open(scenario).unwrap_or_else(|error| panic!("{error}\n{scenario}")).lab.review()
}

/// Runs `scenario` with `promise` inserted after its `cluster` line, and returns the verdict.
fn verdict_for(promise: &str, scenario: &str) -> PromiseVerdict {
    let (cluster, rest) = scenario.split_once('\n').expect("a cluster");
    let mut verdicts = review(&format!("{cluster}\npromise {promise}\n{rest}")).verdicts;
    assert_eq!(verdicts.len(), 1);
    verdicts.remove(0)
}

#[test]
fn acknowledged_records_that_are_lost_break_a_promise() {
    // Why: most users take it for granted that an acknowledged record is never lost, but `acks=1` does not guarantee that.
    let scenario = |acks: &str| {
        format!(
            "cluster brokers=3 seed=5 broker.session.timeout.ms=3000\ntopic orders replicas=1,2,3 min.insync.replicas=2
             producer p1 acks={acks}\nproduce p1 orders value=a\ncut 1 2\ncut 1 3\ncut 1 3001
             send p1 orders value=b\nwait 1s\nsend p1 orders value=c\nwait 10s\nheal\nwait 30s"
        )
    };
    let broken = verdict_for("nothing-lost", &scenario("1"));
    let worst = broken.worst.as_ref().expect("a record");
    assert_eq!((broken.outcome, broken.records, worst.offset), (Broken, 2, 1), "{broken:?}");
    assert!(broken.worst_case_fact().is_some());
    let kept = verdict_for("nothing-lost", &scenario("all"));
    assert_eq!((kept.outcome, kept.records, kept.worst), (Kept, 3, None));
}

#[test]
fn a_record_that_is_stored_twice_breaks_a_promise() {
    // Why: a producer that gets no response retries, and the broker detects the duplicate only if the producer is idempotent.
    let scenario = |idempotence: &str| {
        format!(
            "cluster brokers=3 seed=5\ntopic orders replicas=1,2,3
             producer p1 enable.idempotence={idempotence} request.timeout.ms=1000 retry.backoff.ms=100\nproduce p1 orders value=a
             cut 1 -> p1\nsend p1 orders value=b\nwait 1500ms\nheal\nwait 20s"
        )
    };
    let broken = verdict_for("stored-once", &scenario("false"));
    assert!(broken.outcome == Broken && broken.records > 0, "{broken:?}");
    assert!(broken.worst.as_ref().is_some_and(|worst| worst.offset > 1) && broken.worst_case_fact().is_some(), "{broken:?}");
    let kept = verdict_for("stored-once", &scenario("true"));
    assert!(kept.outcome == Kept && kept.records > 0, "it was sent again, and stored once: {kept:?}");
}

#[test]
fn reordered_records_of_a_key_break_a_promise() {
    // Why: in-flight requests can be reordered. A newly elected leader can reject request 1, accept request 2, and then accept the retry of
    // request 1. The topic `other` gives the producer a fast connection for its metadata.
    let scenario = |in_flight: u32| {
        format!(
            "cluster brokers=3\ntopic logs replicas=3,1,2\nproducer p1 linger.ms=0 enable.idempotence=false max.in.flight.requests.per.connection={in_flight}
             topic other replicas=1,2,3\nproduce p1 logs value=old\nproduce p1 other value=old\nslow p1 3 latency=20ms\nslow 3001 3 latency=35ms\nwait 3s\nsend p1 logs value=new
             topic orders replicas=3,1,2 min.insync.replicas=2\nsend p1 orders key=apple value=created\nwait 10ms
             send p1 orders key=apple value=paid\nwait 5s"
        )
    };
    let (broken, kept) = (verdict_for("key-order", &scenario(5)), verdict_for("key-order", &scenario(1)));
    assert!(broken.outcome == Broken && broken.worst_case_time().is_some(), "{broken:?}");
    assert!(kept.outcome == Kept, "{kept:?}");
}

#[test]
fn a_failed_record_followed_by_a_stored_one_leaves_a_gap() {
    // Why: a missing record breaks a key's history even if nothing is reordered, for example if "paid" is stored without "created". A
    // record that timed out may have been stored anyway, so it is not always missing.
    let scenario = |fault: &str, key: &str, apart: &str| {
        format!(
            "cluster brokers=1\ntopic orders replicas=1\nproducer p1 linger.ms=0 enable.idempotence=false retries=0 max.in.flight.requests.per.connection=1
             produce p1 orders key=cherry value=first count=2\nslow p1 1 latency=20ms\non Produce orders {fault}\nsend p1 orders key=apple value=created\nwait {apart}
             send p1 orders key={key} value=paid\nwait 5s"
        )
    };
    let refused = "error NOT_ENOUGH_REPLICAS";
    let broken = verdict_for("key-order", &scenario(refused, "apple", "10ms"));
    assert!(broken.outcome == Broken && broken.finding == Some(Finding::Gap) && broken.worst_case_fact().is_some(), "{broken:?}");
    assert_eq!((broken.records, broken.worst.map(|worst| worst.offset)), (1, Some(2)));
    assert!(verdict_for("key-order", &scenario(refused, "lemon", "10ms")).outcome == Kept, "it is another key");
    assert!(verdict_for("key-order", &scenario(refused, "apple", "1s")).outcome == Kept, "the failure was reported before the next send");
    assert!(verdict_for("key-order", &scenario("lose response", "apple", "10ms")).outcome == Kept, "it was stored");
}

#[test]
fn a_record_that_is_lost_after_it_was_read_breaks_a_promise() {
    // Why: if a record is lost after a consumer has acted on it, a later read of the topic gives a different result. This can happen even
    // to a record that was never acknowledged.
    let scenario = |unclean: bool| {
        format!(
            "cluster brokers=2 broker.session.timeout.ms=3000\ntopic orders replicas=1,2 unclean.leader.election.enable={unclean}
             producer p1 acks=0\nconsumer c1 assign=orders-0\nwait 2s\nstop 2\nsend p1 orders value=a\nwait 2s\nkill 1\nwait 5s\nstart 2\nwait 5s"
        )
    };
    let broken = verdict_for("nothing-read-lost", &scenario(true));
    assert!(broken.outcome == Broken && broken.records == 1 && broken.worst_case_fact().is_some(), "{broken:?}");
    assert_eq!(verdict_for("nothing-lost", &scenario(true)).outcome, NotTested, "nothing was acknowledged");
    assert!(verdict_for("nothing-read-lost", &scenario(false)).outcome != Broken);
}

#[test]
fn records_have_to_be_read_in_time() {
    // Why: a consumer that is cut off keeps its partitions until its session expires, and the first symptom is that records are read late.
    let scenario = "cluster brokers=3 seed=5\ntopic orders partitions=2 replication=3\nproducer p1\nconsumer c1 topics=orders group=g
         consumer c2 topics=orders group=g\nwait 8s\nrate p1 orders 5/s key=a,b,c,d\nwait 5s\ncut 1 c2\ncut 2 c2\ncut 3 c2\nwait 70s\n";
    let broken = verdict_for("read-within 20s", scenario);
    let worst = broken.worst.clone().expect("the longest wait");
    assert!(broken.outcome == Broken && (40..60).contains(&(worst.duration() / SECOND)), "{broken:?}");
    assert_eq!(worst.client, Some(ReportedClient::Group("g".into())));
    assert!(worst.from < worst.at() && worst.at() < worst.to, "while it waits");
    assert!(verdict_for("read-within 60s", scenario).outcome == Kept);
    // Records that are still unread at the end of the run count as late.
    let frozen = scenario.replace("wait 70s\n", "freeze c1\nfreeze c2\nwait 30s\n");
    assert!(verdict_for("read-within 20s", &frozen).outcome == Broken);
    // A group that has read everything and then closes is not late with later records, but has not shown that it reads them either.
    let closed =
        scenario.replace("cut 1 c2\ncut 2 c2\ncut 3 c2\n", "rate p1 off\nwait 2s\nclose c1\nclose c2\nwait 1s\nrate p1 orders 5/s\n");
    assert!(verdict_for("read-within 20s", &closed).outcome == NotTested);
}

#[test]
fn partitions_have_to_be_back_in_time() {
    let scenario = "cluster brokers=3 seed=5\ntopic orders replicas=1\nwait 3s\nkill 1\nwait 30s\nstart 1\nwait 10s";
    let broken = verdict_for("online-within 10s", scenario);
    let worst = broken.worst.clone().expect("the time without a leader");
    // Clients have no leader from the crash on, although the controller notices only after nine seconds.
    assert!(broken.outcome == Broken && (30..35).contains(&(worst.duration() / SECOND)), "{broken:?}");
    assert!(verdict_for("online-within 35s", scenario).outcome == Kept);
    assert!(
        verdict_for("online-within 10s", &scenario.replace("start 1\n", "")).outcome == Broken,
        "the partition still has no leader at the end"
    );
}

#[test]
fn work_that_is_done_twice_breaks_a_promise() {
    // Why: if a consumer dies before it commits, the next consumer processes its records again.
    let scenario = "cluster brokers=3 seed=5\ntopic orders replicas=1,2,3\nproducer p1
         consumer c1 topics=orders group=g session.timeout.ms=6000 heartbeat.interval.ms=1000 auto.commit.interval.ms=60000
         wait 8s\nproduce p1 orders value=a count=3\nwait 1s\nkill c1\nconsumer c2 topics=orders group=g auto.offset.reset=earliest\nwait 20s";
    let broken = verdict_for("read-once", scenario);
    let again = broken.again.clone().expect("the records that were read again");
    assert_eq!((broken.outcome, broken.records, again.first, again.last), (Broken, 3, 0, 2), "{broken:?}");
    assert!(verdict_for("read-once", &scenario.replace("kill c1", "commit c1\nclose c1")).outcome == Kept);
}

#[test]
fn a_promise_can_match_the_output_of_a_command() {
    // Why: users must be able to express application-specific guarantees in the scenario language.
    let scenario = "cluster brokers=3 seed=5\ntopic orders replicas=1,2,3/2,3,1\nwait 1s";
    let promise = r#"describe topic orders answer="orders-0 leader=1 * isr=1,2,3\norders-1 * isr=1,2,3""#;
    assert!(verdict_for(promise, scenario).outcome == Kept);
    let broken = verdict_for(promise, &format!("{scenario}\nkill 3\nwait 15s"));
    assert!(broken.outcome == Broken && broken.answer.len() == 2, "{broken:?}");
}

#[test]
fn a_run_without_promises_gets_the_default_promises() {
    let review = review("cluster brokers=1\ntopic orders replicas=1\nproducer p1\nproduce p1 orders value=a count=2");
    let promises: Vec<String> = review.verdicts.iter().map(|verdict| verdict.promise.to_string()).collect();
    assert_eq!(promises, ["promise nothing-lost", "promise key-order"], "the others have nothing to check");
    assert!(review.has_passed());
}

/// Builds a Produce request whose records have a timestamp `milliseconds` after the current time.
fn produce_with_timestamp(server: &TestServer, records: &[&str], milliseconds: i64) -> Request {
    let mut sent = batch(records);
    let created = (server.world.now / MILLISECOND + milliseconds).to_be_bytes();
    sent[27..35].copy_from_slice(&created);
    sent[35..43].copy_from_slice(&created);
    seal(&mut sent);
    produce_to("orders", 1, sent)
}

#[test]
fn duplicates_from_stock_clients_are_detected() {
    // Why: a batch has no retry flag, so duplicates must be detected from the records' contents.
    let mut server = TestServer::new();
    server.connect(1, "checkout", 1);
    let (first, second, third) = (
        produce_with_timestamp(&server, &["a=1"], 0),
        produce_with_timestamp(&server, &["a=2"], 1),
        produce_with_timestamp(&server, &["b=3"], 2),
    );
    // The responses are lost with the connection, and the client retries the first batch.
    server.apply_line("cut 1 -> checkout");
    server.request(1, 1, first.clone());
    server.request(1, 2, second);
    server.run(SECOND);
    server.close(1);
    server.apply_line("heal");
    server.connect(2, "checkout", 1);
    server.request(2, 1, first);
    server.run(SECOND);
    server.request(2, 2, third);
    server.run(SECOND);
    let review = server.open_recording().review();
    let harm: Vec<_> = review.other_harm.iter().map(|verdict| (verdict.promise.to_string(), verdict.records)).collect();
    assert_eq!(harm, [("promise stored-once".to_owned(), 1)]);
    assert!(review.has_passed(), "an at-least-once application may store a record twice");
    assert_eq!(review.report.total(|tally| tally.acknowledged), 2, "the other records were never acknowledged");
}

#[test]
fn a_stock_clients_retry_after_later_records_breaks_key_order() {
    // Why: with several requests in flight, the first can fail while the second succeeds. If both have the same key, "shipped" is stored
    // before "paid".
    let run = |later: &str| {
        let mut server = TestServer::new();
        server.connect(1, "checkout", 1);
        server.connect(2, "checkout", 2);
        let (first, second) = (produce_with_timestamp(&server, &["apple=paid"], 0), produce_with_timestamp(&server, &[later], 5));
        server.request(2, 1, first.clone());
        server.request(1, 1, second);
        server.run(SECOND);
        server.request(1, 2, first);
        server.run(SECOND);
        server.open_recording().review()
    };
    let (broken, kept) = (run("apple=shipped"), run("lemon=shipped"));
    assert_eq!(
        broken.first_timed_violation().map(|verdict| (verdict.promise.to_string(), verdict.records)),
        Some(("promise key-order".to_owned(), 1))
    );
    assert!(kept.has_passed(), "they share no key: {kept:?}");
}

#[test]
fn equal_batches_in_the_same_millisecond_are_not_duplicates() {
    // Why: under load, a non-idempotent client can send many identical batches at once. They must not be mistaken for retries.
    let mut server = TestServer::new();
    server.connect(1, "load", 1);
    for call in 0..20 {
        server.request(1, call, produce_with_timestamp(&server, &["x"], 0));
    }
    server.run(SECOND);
    assert!(server.open_recording().review().has_passed());
    server.apply_line("promise stored-once");
    let verdict = server.open_recording().review().verdicts.remove(0);
    assert_eq!((verdict.outcome, verdict.finding), (NotTested, Some(Finding::EqualContents)));
}

#[test]
fn a_stock_consumer_that_stops_fetching_is_detected() {
    // Why: a worker that hangs reports no error, so the promise must detect the hang. But a consumer without a group that has read
    // everything may simply be done, like the restore consumer of Kafka Streams.
    let verdict = |max_bytes: i32| {
        let mut server = TestServer::new();
        server.apply_line("promise read-within 5s");
        server.connect(1, "worker", 1);
        server.connect(2, "checkout", 1);
        server.request(2, 1, produce(-1, &["a"]));
        server.request(2, 2, produce(-1, &["b"]));
        server.run(SECOND);
        let Request::Fetch(first) = fetch(&server, 0) else { panic!("not a fetch") };
        server.request(1, 1, Request::Fetch(FetchRequest { partition_max_bytes: max_bytes, ..first }));
        server.run(SECOND);
        server.request(2, 3, produce(-1, &["c"]));
        server.run(19 * SECOND);
        server.open_recording().review().verdicts.remove(0)
    };
    let hung = verdict(1);
    assert_eq!((hung.outcome, hung.worst.map(|worst| (worst.offset, worst.duration() / SECOND))), (Broken, Some((1, 20))));
    assert_eq!(verdict(1 << 20).outcome, Kept);
}

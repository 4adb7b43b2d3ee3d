//! Tests the verdicts of runs in which records, commits or partitions have to wait.

use crate::stock_clients::{TestServer, produce};
use crate::verdicts::{assert_says, assert_verdict, run};
use kafka_playground::kafka::protocol::Request;
use kafka_playground::kafka::protocol::group::GroupRequest;
use kafka_playground::sim::SECOND;
use kafka_playground::text::{Lang, wait_explanations};
use kafka_playground::world::account::{ClientAccounting, Finding};
use kafka_playground::world::promise::Outcome::{Broken, Kept, NotTested};

#[test]
fn a_record_on_a_leader_without_followers_is_not_on_its_way() {
    // Why: a run that ended right after the ack was kept, although the record could not reach any follower.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 · producer p acks=1 · produce p t value=0 · wait 1s · cut 1 2";
    assert_verdict(&format!("{scenario} · produce p t value=1"), "nothing-lost", (Kept, None));
    assert_verdict(&format!("{scenario} · cut 1 3 · produce p t value=1"), "nothing-lost", (NotTested, Some(Finding::Unreplicated)));
}

#[test]
fn a_commit_counts_once_whenever_the_group_coordinator_dies() {
    // Why: if it died after its followers had the marker, no coordinator reported the commit, and the judge left that input out.
    for delay in (6..20).map(|ms| format!("{ms}ms")) {
        let scenario = format!(
            "cluster brokers=3 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 · topic i replicas=1,2,3 \
             · topic o replicas=1,2,3 · producer p · producer t transactional.id=t \
             · consumer c topics=i group=g auto.offset.reset=earliest enable.auto.commit=false · produce p i value=in · wait 6s · read c \
             · begin t · produce t o value=out · offsets t c · after {delay} kill coordinator:g · commit t · wait 40s"
        );
        assert_eq!(assert_verdict(&scenario, "effect-once", (Kept, None)), 1, "{delay}");
    }
}

#[test]
fn a_record_before_the_window_of_by_duration_is_not_late() {
    // Why: the consumer gets no position in such a partition, as on Kafka 4.4.0, and the old record was counted as waiting for it.
    let scenario = "cluster brokers=1 · topic o partitions=2 · producer p · produce p o partition=1 value=old · wait 60s \
        · produce p o partition=0 value=new · consumer c topics=o group=g auto.offset.reset=by_duration:PT30S · wait 60s";
    assert_verdict(scenario, "read-within 30s", (NotTested, Some(Finding::PendingReads)));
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
fn a_leader_that_is_cut_off_from_the_controller_leaves_a_loss_open() {
    // Why: these runs kept the promise, and lost the records a few seconds later.
    let with_follower = "topic t replicas=1,2,3 min.insync.replicas=2 · producer p acks=1 · produce p t value=a · isolate 1,2,p \
        · produce p t value=b";
    let unclean = "topic t replicas=1,2 unclean.leader.election.enable=true · producer p · cut 1 2 · wait 50s · produce p t value=a \
        · cut 1 3001 · wait 5s";
    for scenario in [with_follower, unclean].map(|lines| format!("cluster brokers=3 · {lines}")) {
        assert_verdict(&scenario, "nothing-lost", (NotTested, Some(Finding::Unreplicated)));
        assert_verdict(&format!("{scenario} · wait 20s"), "nothing-lost", (Broken, Some(Finding::Lost)));
    }
}

#[test]
fn a_blocked_send_has_waited_until_its_producer_was_killed() {
    // Why: the kill erased a wait of 40 s.
    let scenario = "cluster brokers=1 · topic t replicas=1 · producer p · produce p t value=a · kill 1 · producer q · send q t value=b";
    assert_verdict(&format!("{scenario} · wait 40s · kill q"), "write-within 5s", (Broken, Some(Finding::WriteDelay)));
    assert_verdict(&format!("{scenario} · kill q · wait 40s"), "write-within 5s", (Kept, None));
}

#[test]
fn a_share_group_that_never_started_has_not_read_everything() {
    // Why: it was left out of the verdict, although a consumer group in the same situation was not.
    let scenario = "cluster brokers=1 · topic t replicas=1 · producer p · consumer c topics=t group=g · wait 8s · isolate s \
        · share s topics=t group=h · produce p t value=a · wait 60s";
    assert_verdict(scenario, "read-all", (NotTested, Some(Finding::NeverStarted)));
}

#[test]
fn an_application_that_has_ended_does_not_wait_while_a_simulated_producer_runs() {
    // Why: a test of half a second broke `write-within` or `read-within`, because the scenario's producer outlived it.
    let mut server = TestServer::new();
    server.apply_line("producer p");
    server.apply_line("on Produce orders from=app error NOT_ENOUGH_REPLICAS");
    server.connect(1, "app", 1);
    server.request(1, 1, produce(-1, &["k=0"]));
    server.run(SECOND);
    server.close(1);
    server.run(60 * SECOND);
    assert!(server.open_recording().review().report.findings.longest(Finding::WriteDelay) < 2 * SECOND);
}

#[test]
fn only_a_link_that_can_depose_the_leader_leaves_a_loss_open() {
    // Why: a cut to a standby controller left the promise open for good, and a link with 30 s of latency counted as working.
    let topic = "topic t replicas=1,2,3 · producer p acks=1 · wait 5s";
    assert_verdict(
        &format!("cluster brokers=3 combined=1,2,3 · {topic} · isolate 3 · produce p t value=a · wait 1m"),
        "nothing-lost",
        (Kept, None),
    );
    let slow = "slow 1 2 latency=30s · slow 1 3 latency=30s · slow 1 3001 latency=30s";
    let scenario = format!("cluster brokers=3 · {topic} · {slow} · produce p t value=a");
    assert_verdict(&scenario, "nothing-lost", (NotTested, Some(Finding::Unreplicated)));
}

#[test]
fn a_dead_client_does_not_keep_a_partition_online() {
    // Why: a fault of its link made it count as running again.
    let scenario = "cluster brokers=3 · topic t replicas=1,2 · producer p · consumer c topics=t group=g · produce p t value=a · wait 5s \
        · kill c · isolate 3 · cut 1 p · wait 1m";
    assert_verdict(scenario, "online-within 30s", (Broken, Some(Finding::Offline)));
}

#[test]
fn a_commit_that_never_returns_has_waited_too() {
    // Why: its wait was forgotten once the producer was replaced, so the worse outcome got the better verdict.
    let scenario = |setting: &str, wait: &str| {
        format!(
            "cluster brokers=1 · topic t replicas=1 · producer q · produce q t value=a · producer p transactional.id=x {setting} · begin p \
             · produce p t value=b · isolate p · after 1ms commit p · wait {wait} · kill p · wait 5s"
        )
    };
    let replaced = format!("{} · producer r transactional.id=x · wait 1s", scenario("", "45s"));
    assert_verdict(&replaced, "write-within 10s", (Broken, Some(Finding::CommitDelay)));
    assert_verdict(&scenario("", "6s"), "write-within 10s", (NotTested, Some(Finding::OpenTransaction)));
    assert_verdict(&scenario("max.block.ms=5000", "6s"), "write-within 10s", (Broken, Some(Finding::TransactionFailed)));
}

#[test]
fn the_wait_for_the_offsets_of_a_transaction_counts() {
    // Why: a pipeline stood still for 45 s, and each write was said to take 51 ms.
    let scenario = "cluster brokers=1 · topic i replicas=1 · producer p · produce p i value=a · producer t transactional.id=t \
        · consumer c topics=i group=g auto.offset.reset=earliest enable.auto.commit=false · wait 8s · begin t \
        · on TxnOffsetCommit delay response 20s · offsets t c · commit t";
    assert_verdict(scenario, "write-within 10s", (Broken, Some(Finding::CommitDelay)));
    assert_verdict(scenario, "write-within 30s", (Kept, None));
}

#[test]
fn a_record_waits_until_its_group_unsubscribes() {
    // Why: a promise that was already broken became kept when the group later moved on to another topic.
    let start = "cluster brokers=1 · topic t replicas=1 · topic u replicas=1 · producer p \
        · consumer c topics=t,u group=g auto.offset.reset=earliest · produce p t value=a · wait 10s";
    let (write, leave) = ("produce p t value=b · wait 100s", "subscribe c topics=u");
    let late = (Broken, Some(Finding::ReadDelay));
    assert_verdict(&format!("{start} · poll c off · {write} · {leave} · poll c on · wait 10s"), "read-within 20s", late);
    assert_verdict(&format!("{start} · kill c · {write} · consumer d topics=u group=g · wait 10s"), "read-within 20s", late);
    assert_verdict(&format!("{start} · {leave} · wait 10s · {write}"), "read-within 20s", (Kept, None));
}

#[test]
fn a_group_wants_a_topic_from_its_subscription_until_it_unsubscribes() {
    // Why: only the coordinator's members at the end of the run counted, and a wait began only with the assignment.
    let start = "cluster brokers=1 · topic t replicas=1 · topic u replicas=1 · producer p \
        · consumer c topics=t group=g auto.offset.reset=earliest · produce p t value=a · wait 10s";
    let late = (Broken, Some(Finding::ReadDelay));
    let crashed = format!("{start} · consumer d topics=u group=g · wait 10s · kill c · produce p t value=b · wait 100s");
    assert_verdict(&crashed, "read-all", (NotTested, Some(Finding::Unread)));
    assert_verdict(&crashed, "read-within 20s", late);
    for (lines, expected) in [
        ("subscribe c topics=t,u · isolate c · produce p u value=b · wait 100s · heal · wait 30s", late),
        ("close c · partitions t 2 · producer q · produce q t partition=1 value=b · wait 100s · start c · wait 10s", late),
        ("kill c · produce p t value=b · wait 100s · reset g t-0@0 · start c · wait 10s", late),
        ("subscribe c topics=u · wait 10s · produce p t value=b · wait 100s · close c", (Kept, None)),
        ("subscribe c topics=u · wait 10s · partitions t 2 · producer q · produce q t partition=1 value=b · wait 100s", (Kept, None)),
        ("subscribe c topics=u · wait 10s · produce p t value=b · subscribe c topics=t · kill c · wait 100s", late),
        ("consumer d assign=t-0 auto.offset.reset=earliest · wait 1s · close d", (Kept, None)),
    ] {
        assert_verdict(&format!("{start} · {lines}"), "read-within 20s", expected);
    }
}

#[test]
fn an_isolated_leader_is_offline_also_without_clients() {
    // Why: a node that was isolated together with it stood in for the clients.
    for steps in [
        "brokers=4 racks=a,a,b,b combined=1,2,3 · topic t replicas=1,3 · isolate 1,2",
        "brokers=3 combined=1,2,3 · topic t replicas=1,2,3 · isolate 1 · heal 1 2",
    ] {
        assert_verdict(&format!("cluster {steps} · wait 60s"), "online-within 5s", (Broken, Some(Finding::Offline)));
    }
}

#[test]
fn a_write_with_acks_0_can_wait_too_long() {
    // Why: only the acks of the other producer were timed.
    let scenario = |outage| {
        format!(
            "cluster brokers=3 · topic t replicas=2,3 · topic u replicas=1 · producer p · producer q acks=0 · produce p t · produce q u \
             · wait 3s · kill 1 · wait 100ms · send q u · wait {outage} · start 1 · wait 20s"
        )
    };
    assert_verdict(&scenario("50s"), "write-within 30s", (Broken, Some(Finding::WriteDelay)));
    assert_verdict(&scenario("1s"), "write-within 30s", (Kept, None));
}

#[test]
fn a_transaction_that_the_next_producer_aborts_has_failed() {
    // Why: it counted only if the coordinator's timer was faster than the restart.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 · producer p transactional.id=x · begin p · produce p t · commit p \
        · begin p · produce p t · kill p · wait 5s · start p · wait 10s";
    assert_verdict(scenario, "write-within 20s", (Broken, Some(Finding::TransactionFailed)));
}

/// The recording of a run in which another client writes and reads normally, and `late` sends a request every second for ten seconds.
fn with_retrying_client(fault: &str, request: &Request, then: &[&str]) -> String {
    let mut server = TestServer::with("cluster brokers=3 seed=5 offsets.topic.num.partitions=1 auto.create.topics.enable=false");
    ["producer p enable.idempotence=false", "consumer c topics=orders group=g"].into_iter().for_each(|line| server.apply_line(line));
    server.run(8 * SECOND);
    server.apply_line("send p orders value=a");
    server.run(SECOND);
    server.apply_line(fault);
    server.connect(1, "late", 1);
    for call in 0..10 {
        server.request(1, call, request.clone());
        server.run(SECOND);
    }
    for (call, line) in (10..).zip(then) {
        server.apply_line(line);
        server.run(2 * SECOND);
        server.request(1, call, request.clone());
        server.run(SECOND);
    }
    server.close(1);
    server.recording
}

#[test]
fn a_producer_that_cannot_begin_leaves_write_within_open() {
    // Why: its records timed out inside the client, and the writes of another producer gave "kept".
    let stuck = (NotTested, Some(Finding::DelayedStart));
    let metadata = |topic: &str| Request::Metadata { topics: vec![topic.into()], allow_auto_topic_creation: true };
    assert_verdict(&with_retrying_client("kill 3001", &Request::InitProducerId, &[]), "write-within 5s", stuck);
    assert_verdict(&with_retrying_client("kill 3001", &metadata("missing"), &[]), "write-within 5s", stuck);
    assert_verdict(&with_retrying_client("cut 1 late", &metadata("orders"), &[]), "write-within 5s", stuck);
    assert_verdict(&with_retrying_client("kill 3001", &metadata("orders"), &[]), "write-within 5s", (Kept, None));
    let late = with_retrying_client("cut 1 late", &metadata("orders"), &["heal"]);
    assert_verdict(&late, "write-within 5s", (NotTested, Some(Finding::HeldBack)));
    assert_verdict(&late, "write-within 30s", (Kept, None));
}

#[test]
fn a_consumer_that_cannot_reach_its_coordinator_has_not_read_everything() {
    // Why: it never sent a JoinGroup, so the reads of another group gave "kept".
    let lookup = Request::Group(GroupRequest::FindCoordinator { group: "billing".into() });
    let fault = "on FindCoordinator from=late times=10 error COORDINATOR_NOT_AVAILABLE";
    assert_verdict(&with_retrying_client(fault, &lookup, &[]), "read-all", (NotTested, Some(Finding::NeverStarted)));
    let late = with_retrying_client(fault, &lookup, &["heal"]);
    assert_verdict(&late, "read-all", (Kept, None));
    assert_verdict(&late, "read-within 5s", (NotTested, Some(Finding::DelayedJoin)));
}

#[test]
fn a_group_has_not_read_a_topic_that_was_missing_when_it_subscribed() {
    // Why: librdkafka joined with its other topic alone, and read none of the new topic's 15 records.
    assert_verdict(include_str!("runs/missing-topic.txt"), "read-all", (NotTested, Some(Finding::NeverStarted)));
}

#[test]
fn an_application_that_joins_late_with_latest_has_not_read_everything() {
    // Why: its group passed 20 of 30 records while the coordinator was away, and the report said "none skipped".
    assert_verdict(include_str!("runs/late-join.txt"), "read-all", (NotTested, Some(Finding::LateStart)));
}

#[test]
fn output_in_an_abandoned_transaction_has_not_taken_effect() {
    // Why: a test that ended before that transaction timed out kept `effect-once`, although the group had committed past the input.
    assert_verdict(include_str!("runs/abandoned-producer.txt"), "effect-once", (NotTested, Some(Finding::PassedOpenOutput)));
    let first_attempt = "cluster brokers=3 · topic i replicas=1,2,3 · topic o replicas=1,2,3 · producer p · producer a transactional.id=a \
        · producer b transactional.id=b · consumer c topics=i group=g auto.offset.reset=earliest enable.auto.commit=false · wait 5s \
        · produce p i value=1 · wait 1s · begin a · produce a o value=1 · kill a · produce p i value=2 · wait 1s · begin b \
        · produce b o value=2 · offsets b c · commit b · wait 1s";
    assert_verdict(first_attempt, "effect-once", (NotTested, Some(Finding::PassedOpenOutput)));
}

#[test]
fn a_client_that_is_cut_off_from_one_leader_leaves_its_promise_open() {
    // Why: another broker had answered it, so its wait seemed over. 22 of the producer's 28 records timed out, and the consumer read none.
    assert_verdict(include_str!("runs/unreached-leader.txt"), "write-within 5s", (NotTested, Some(Finding::DelayedStart)));
    assert_verdict(include_str!("runs/unreached-leader-assign.txt"), "read-all", (NotTested, Some(Finding::NeverStarted)));
}

#[test]
fn a_consumer_without_its_first_position_has_not_begun_to_read() {
    // Why: it had found its coordinator, and needed no assignment.
    let fetch =
        Request::Group(GroupRequest::OffsetFetch { group: "billing".into(), member: None, partitions: None, require_stable: false });
    let fault = "on OffsetFetch from=late times=always error COORDINATOR_LOAD_IN_PROGRESS";
    assert_verdict(&with_retrying_client(fault, &fetch, &[]), "read-all", (NotTested, Some(Finding::NeverStarted)));
}

#[test]
fn only_a_client_that_keeps_asking_for_a_missing_topic_may_be_a_stuck_producer() {
    // Why: a test that checked that a topic is absent left `write-within` open. But a producer that may not create its topic sends the same
    // request until its records time out.
    let check = Request::Metadata { topics: vec!["missing".into()], allow_auto_topic_creation: false };
    let repeated = with_retrying_client("heal", &check, &[]);
    assert_verdict(&repeated, "write-within 5s", (NotTested, Some(Finding::DelayedStart)));
    let once = repeated.lines().filter(|line| !line.contains(" request ") || line.contains(" request 0 "));
    assert_verdict(&Vec::from_iter(once).join("\n"), "write-within 5s", (Kept, None));
}

#[test]
fn output_that_is_about_to_be_lost_leaves_its_effect_open() {
    // Why: only `nothing-lost` waited for the election that decides it.
    let scenario = "cluster brokers=5 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 · topic i replicas=1,2,3 \
        · topic o replicas=4,5 unclean.leader.election.enable=true · stop 5 · producer p · producer t transactional.id=t \
        · consumer c topics=i group=g auto.offset.reset=earliest enable.auto.commit=false · wait 5s · produce p i value=a · wait 1s \
        · begin t · produce t o value=A · offsets t c · commit t · wait 1s · kill 4 · start 5 · wait 2s";
    assert_verdict(scenario, "effect-once", (NotTested, Some(Finding::Unreplicated)));
    assert_verdict(&format!("{scenario} · wait 30s"), "effect-once", (Broken, Some(Finding::LostOutput)));
}

#[test]
fn a_producer_notices_a_timeout_as_late_as_kafkas_does() {
    // Why: it noticed each at once, so a promise was kept that Kafka breaks. The waits were measured on 4.4.0.
    let start =
        |settings| format!("cluster brokers=3 seed=2 · topic t replicas=1,2,3/2,3,1 · producer p {settings} · produce p t partition=1");
    let paused = |settings| format!("{} · produce p t partition=0 · pause 1", start(settings));
    let (send, single) = ("send p t partition=0", "max.in.flight.requests.per.connection=1");
    let large = |bytes| format!("{send} value={}", "x".repeat(bytes));
    let unconnected = start("enable.idempotence=false");
    let moved = format!("{} · produce p t partition=0 · reassign t-0 2,3,1 · wait 1s · elect preferred t-0 · wait 1s", start(""));
    for (why, scenario, seconds) in [
        (
            "a send that waits for metadata wakes it",
            "cluster brokers=2 seed=3 · topic t replicas=2 · pause 1 · wait 12s · producer p acks=1 request.timeout.ms=5000 · wait 3s · send p t"
                .to_owned(),
            5..6,
        ),
        ("a new batch wakes it", format!("{} · {send} · wait 20s · {send}", paused("")), 50..51),
        ("a record that joins one does not", format!("{} · {send} · wait 5s · {send} · wait 15s · {send}", paused(single)), 35..36),
        ("unless a batch is full", format!("{}{}", paused(""), format!(" · {} · wait 1s", large(800)).repeat(32)), 30..32),
        ("a batch stays open until it is connected", format!("{unconnected} · pause 1 · {send} · wait 20s · {send}"), 30..31),
        (
            "it does not sleep while a retry is held back",
            format!(
                "{moved} · cut p 2 · pause 1 · {send} · wait 200ms · {send} · wait 200ms · resume 1 · wait 2s · stop 2 · wait 15s · {send}"
            ),
            30..32,
        ),
        ("it also gives up connecting late", format!("{unconnected} · cut p 1 · stop 1 · {send} · wait 7s · send p t partition=1"), 15..20),
    ] {
        println!("{why}");
        let scenario = format!("{scenario} · await p");
        assert_verdict(&scenario, &format!("write-within {}s", seconds.start), (Broken, Some(Finding::WriteDelay)));
        assert_verdict(&scenario, &format!("write-within {}s", seconds.end), (Kept, None));
    }
}

#[test]
fn a_producer_that_wakes_up_sends_nothing_on_a_connection_that_has_timed_out() {
    // Why: a sixth batch reached the leader, which then no longer knew the first for a duplicate, and refused its retries for two minutes.
    let scenario = "cluster brokers=3 replica.lag.time.max.ms=12500 · topic t replicas=1,2,3 · producer p request.timeout.ms=6250 \
        · produce p t · @6.303998 cut 1 3 · rate p t 1/s · wait 32s · heal · wait 10s";
    assert_verdict(scenario, "write-within 25s", (Kept, None));
}

#[test]
fn a_deposed_leader_does_not_stand_in_for_a_successor_that_never_takes_office() {
    // Why: the partition "always had a leader" while it refused every write for ten minutes, as it does on Kafka 3.9.1.
    for (cluster, faults) in
        [("brokers=4 profile=3.9-zk", "cut 2 4 · cut 1 zk"), ("brokers=4", "slow 2 3001 latency=1500ms · wait 12s · cut 1 3001")]
    {
        let scenario = format!("cluster {cluster} · topic t replicas=1,2,3 · producer p · rate p t 1/s · {faults} · wait 2m");
        assert_verdict(&scenario, "online-within 25s", (NotTested, Some(Finding::PartlyOffline)));
    }
    let prompt_failover = "cluster brokers=3 · topic t replicas=1,2,3 · cut 1 3001 · wait 1m";
    assert_verdict(prompt_failover, "online-within 1s", (Kept, None));
}

#[test]
fn an_outage_counts_also_if_it_began_before_the_accounting() {
    // Why: "What if" and the page's summary begin in the middle of a run, and took the elected broker for the leader.
    let elected = "cluster brokers=4 profile=3.9-zk · topic t replicas=1,2,3 · producer p · wait 1s · cut 2 4";
    for (fault, finding) in [("cut 1 zk", Finding::PartlyOffline), ("kill 1", Finding::Offline)] {
        let mut world = run(&format!("{elected} · {fault} · wait 30s")).world().clone();
        let mut account = ClientAccounting::begin(&world);
        world.advance_to(world.now + 20 * SECOND);
        let facts = world.drain_facts();
        account.on_facts(&world, &facts);
        assert_eq!(account.report(&world).findings.longest(finding), 20 * SECOND, "{fault}");
    }
}

#[test]
fn a_wait_is_blamed_on_open_connections_only_if_a_broker_stops_answering_clients() {
    // Why: the page gave that explanation after any pause or cut, also of a controller, to which no producer connects.
    for (fault, is_blamed) in [("pause 1", true), ("isolate 1", true), ("pause 3001 · kill 1", false), ("cut 1 2", false)] {
        let lab = run(&format!("cluster brokers=2 · topic t replicas=1,2 · producer p · rate p t 1/s · wait 2s · {fault} · wait 70s"));
        let explanations = wait_explanations(Lang::En, &lab.review().report);
        assert_eq!(explanations.iter().any(|why| why.text().contains("does not close its connections")), is_blamed, "{fault}");
    }
}

#[test]
fn a_commit_that_has_failed_is_not_waiting() {
    // Why: the report said that the producer had waited for its commit until the end of the run.
    let scenario = "cluster brokers=1 · topic t replicas=1 · producer p transactional.id=x · on EndTxn error INVALID_TXN_STATE \
        · begin p · produce p t · commit p · wait 30s";
    assert_verdict(scenario, "write-within 15s", (Broken, Some(Finding::TransactionFailed)));
}

#[test]
fn a_write_that_dies_with_its_producer_after_a_second_is_not_tested() {
    // Why: after exactly one second, it counted as too recent to be late.
    let scenario = "cluster brokers=1 · topic t replicas=1 · producer p · produce p t · isolate p · send p t · wait 1s · kill p · wait 30s";
    assert_verdict(scenario, "write-within 10s", (NotTested, Some(Finding::PendingWrites)));
}

#[test]
fn a_record_that_dies_with_its_producer_during_an_outage_has_no_outcome() {
    // Why: it was left out because it was younger than a second, although the outage had held it back.
    let scenario =
        "cluster brokers=3 · topic t replicas=1,2,3 · producer p · produce p t · kill 1 · send p t · wait 500ms · kill p · wait 60s";
    assert_verdict(scenario, "write-within 30s", (NotTested, Some(Finding::PendingWrites)));
}

#[test]
fn an_earlier_response_does_not_hide_a_leader_that_cannot_be_reached() {
    // Why: the promise was kept whenever the producer had happened to bootstrap from the broker that led later.
    assert_verdict(include_str!("runs/cut-from-bootstrap-broker.txt"), "write-within 3s", (NotTested, Some(Finding::DelayedStart)));
}

#[test]
fn a_paused_client_does_not_keep_a_partition_online() {
    // Why: the only working client was cut off for 100 s, and the promise was kept.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 · producer p · produce p t · producer q · pause q · cut 1 p · wait 100s";
    assert_verdict(scenario, "online-within 30s", (Broken, Some(Finding::Offline)));
}

#[test]
fn a_client_that_has_not_come_yet_sees_no_outage() {
    // Why: its name in a `cut` made it the only client, so the time that the test took to start broke the promise.
    assert_verdict(include_str!("runs/cut-before-first-client.txt"), "online-within 3s", (Kept, None));
    let simulated = "cluster brokers=3 · topic t replicas=1,2,3 · producer p · cut 1 p · send p t value=a · wait 10s";
    assert_verdict(simulated, "online-within 3s", (Broken, Some(Finding::Offline)));
}

#[test]
fn a_stream_keeps_its_rate_during_an_outage() {
    // Why: it silently stopped at 1,000 waiting records, so the producer's buffer never filled, and every write succeeded.
    let outage = |rate, settings| {
        format!(
            "cluster brokers=2 · topic t replicas=1,2 · producer p {settings} · rate p t {rate}/s · wait 100ms · kill 1 · wait 12s · rate p off · wait 3s"
        )
    };
    assert_verdict(&outage(1_000, "buffer.memory=65536 max.block.ms=1000"), "write-within 30s", (Broken, Some(Finding::WriteFailed)));
    assert_verdict(&outage(3_000, ""), "write-within 30s", (NotTested, Some(Finding::OmittedFromStream)));
}

#[test]
fn a_stream_continues_after_its_producer_has_restarted() {
    // Why: it ended with the process, so nothing was written during the later outage, and the promise was kept.
    let stream = "cluster brokers=2 · topic t replicas=1,2 min.insync.replicas=2 · producer p · rate p t 2/s · wait 2100ms";
    let outage = "wait 1100ms · stop 2 · wait 30s";
    for restart in ["kill p · start p", "close p · producer p linger.ms=0"] {
        assert_verdict(&format!("{stream} · {restart} · {outage}"), "write-within 20s", (Broken, Some(Finding::WriteDelay)));
    }
    assert_eq!(assert_verdict(&format!("{stream} · kill p · rate p off · start p · {outage}"), "write-within 20s", (Kept, None)), 5);
}

#[test]
fn a_stream_ends_with_a_transactional_producer() {
    // Why: it continued without a transaction, so each of its records failed.
    let scenario = "cluster brokers=1 · topic t replicas=1 · producer p transactional.id=x · begin p · rate p t 1/s · wait 2500ms · commit p \
        · close p · start p · wait 5s";
    assert_verdict(scenario, "write-within 20s", (Kept, None));
}

#[test]
fn a_consumer_reads_nothing_while_its_commit_blocks() {
    // Why: it went on polling during `commitSync`, so no outage of `__consumer_offsets` showed in `read-within`.
    for protocol in ["classic", "consumer"] {
        let scenario = format!(
            "cluster brokers=3 min.insync.replicas=3 · topic t replicas=1,2,3 min.insync.replicas=2 · producer p \
             · consumer c topics=t group=g group.protocol={protocol} enable.auto.commit=false auto.offset.reset=earliest \
             · produce p t value=a · wait 8s · stop 2 · wait 5s · after 1s send p t value=b · commit c · wait 5s"
        );
        assert_verdict(&scenario, "read-within 30s", (Broken, Some(Finding::ReadDelay)));
        assert_eq!(assert_verdict(&scenario, "read-within 70s", (Kept, None)), 2, "{protocol}");
    }
}

#[test]
fn a_producer_spends_no_retries_on_a_broker_that_is_starting() {
    // Why: the broker refused each attempt while it waited for its old session to expire. Kafka 4.4.0 stores the record after that wait.
    let scenario = "cluster brokers=3 broker.session.timeout.ms=30000 · topic o replicas=1,2,3 min.insync.replicas=2 · producer p retries=3 \
        · produce p o value=a · kill 1 · wait 1s · send p o value=b · start 1 · await p · promise write-within 60s";
    assert_verdict(scenario, "write-within 60s", (Kept, None));
}

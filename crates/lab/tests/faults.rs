//! Tests fault injection at exact points: an `on` command waits for a request or an event, then injects a fault or runs a command.
//!
//! Why: a test that kills a broker "after two seconds" is flaky. Once in a hundred runs it fails for a reason unrelated to its purpose.

use crate::stock_clients::{API_VERSIONS_REQUEST, TestServer, partition, produce};
use kafka_lab::cluster::OutsideReply;
use kafka_lab::kafka::errors::ErrorCode;
use kafka_lab::kafka::fact::Fact;
use kafka_lab::kafka::fault::injectable_errors;
use kafka_lab::kafka::log::Log;
use kafka_lab::kafka::protocol::Api;
use kafka_lab::kafka::protocol::Response;
use kafka_lab::lab::link;
use kafka_lab::lab::player::Player;
use kafka_lab::lab::runner::{ScenarioResult, run};
use kafka_lab::lab::why::{CauseKind, WhyTarget, cause_chain};
use kafka_lab::language::command::Command;
use kafka_lab::sim::{MILLISECOND, SECOND};
use kafka_lab::world::canon;
use std::collections::BTreeSet;

/// A cluster with one producer, in which broker 1 leads `orders-0`.
const SCENE: &str = "cluster brokers=3 seed=3\ntopic orders replicas=1,2,3/2,3,1 min.insync.replicas=2\nproducer p1\n";

/// Runs `lines` after `SCENE`. Returns the result and the output of those lines, joined with ` | `.
fn run_after_scene(lines: &str) -> (ScenarioResult, String) {
    let outcome = run(&format!("{SCENE}{lines}"));
    assert_eq!(outcome.stopped, None, "{lines}");
    let answers = outcome.answers.iter().skip(SCENE.lines().count()).filter(|answer| !answer.is_empty());
    let answers: Vec<String> = answers.map(|answer| answer.join(" ")).collect();
    (outcome, answers.join(" | "))
}

/// Counts the facts with this variant name.
fn count(outcome: &ScenarioResult, name: &str) -> usize {
    outcome.facts.iter().filter(|entry| <&str>::from(&entry.fact) == name).count()
}

// Why: exact timing is the purpose of `on`. Broker 1 dies before it handles the third produce request, so it never stores that record.
#[test]
fn a_command_is_applied_exactly_when_a_request_arrives() {
    let (outcome, answers) = run_after_scene(
        "on Produce orders-0 nth=3 kill 1
         produce p1 orders partition=0 value=a count=4
         describe log orders-0",
    );
    assert!(answers.contains("orders-0@0 orders-0@1 orders-0@2 orders-0@3"), "{answers}");
    assert!(answers.contains("1 [down] start=0 end=2 epochs=0:0 | 0e0 -=a0 · 1e0 -=a1"), "{answers}");
    assert_eq!(count(&outcome, "Killed"), 1);
}

// Why: these two errors cause duplicates on real clusters, because the batch is in the log although the producer is told to retry.
#[test]
fn errors_after_an_append_leave_the_batch_in_the_log() {
    for error in ["REQUEST_TIMED_OUT", "NOT_ENOUGH_REPLICAS_AFTER_APPEND"] {
        for (idempotence, offset) in [(false, 1), (true, 0)] {
            let (outcome, answers) = run_after_scene(&format!(
                "producer p2 enable.idempotence={idempotence}\non Produce orders error {error}\nproduce p2 orders partition=0 value=a"
            ));
            assert_eq!(answers, format!("orders-0@{offset}"), "{error}");
            assert_eq!((count(&outcome, "BatchRetried"), count(&outcome, "Appended")), (1, offset + 1), "{error}");
        }
    }
}

#[test]
fn event_triggers_match_on_their_subject() {
    let (outcome, _) = run_after_scene(
        "topic other replicas=1,2,3
         on LeaderElected other-0 disk 2 latency=5ms
         on IsrShrink orders-0 config orders retention.ms=60000
         on BrokerFenced 1 after 5s start 1
         kill 1
         wait on BrokerUnfenced 1",
    );
    let at = |name: &str| outcome.facts.iter().find(|entry| <&str>::from(&entry.fact) == name).map(|entry| entry.at);
    let (fenced, started) = (at("BrokerFenced").expect("fenced"), outcome.facts.iter().rfind(|entry| entry.fact == Fact::Started));
    assert_eq!(started.map(|entry| entry.at - fenced), Some(5 * SECOND));
    let elected =
        outcome.facts.iter().find(|entry| matches!(&entry.fact, Fact::LeaderElected { partition, .. } if *partition.topic == *"other"));
    assert_eq!(elected.map(|entry| entry.at), at("DiskSlowed"));
    assert!(at("ConfigChanged").is_some(), "the ISR has shrunk");
}

// Why: a broker that responds with an injected error must not process the request. The producer retries if the error is retriable.
#[test]
fn an_injected_error_is_returned_and_the_request_is_not_processed() {
    let (outcome, answers) = run_after_scene(
        "on Produce orders-0 times=2 error NOT_ENOUGH_REPLICAS
         produce p1 orders partition=0 value=a
         on Produce orders-0 error TOPIC_AUTHORIZATION_FAILED
         produce p1 orders partition=0 value=b
         produce p1 orders partition=0 value=c
         describe log orders-0",
    );
    assert!(answers.starts_with("orders-0@0 | TOPIC_AUTHORIZATION_FAILED | orders-0@1 | "), "{answers}");
    assert!(answers.contains("2 start=0 end=2 epochs=0:0 | 0e0 -=a · 1e0 -=c"), "{answers}");
    assert_eq!((count(&outcome, "FaultInjected"), count(&outcome, "BatchRetried")), (3, 2));
}

// Why: a lost response is how duplicates arise in real clusters. Only an idempotent producer prevents them.
#[test]
fn a_lost_response_makes_the_client_retry() {
    let lost = "on Produce orders-0 lose response\nproduce PRODUCER orders partition=0 value=a\ndescribe log orders-0";
    let (outcome, answers) = run_after_scene(&lost.replace("PRODUCER", "p1"));
    assert!(answers.contains("2 start=0 end=1 epochs=0:0 | 0e0 -=a"), "{answers}");
    assert_eq!(count(&outcome, "DuplicateFound"), 1);
    let (outcome, answers) = run_after_scene(&format!("producer p2 enable.idempotence=false\n{}", lost.replace("PRODUCER", "p2")));
    assert!(answers.contains("0e0 -=a · 1e0 -=a"), "{answers}");
    assert_eq!(count(&outcome, "DuplicateFound"), 0);
    let (_, answers) = run_after_scene(&lost.replace("PRODUCER", "p1").replace("response", "request"));
    assert!(answers.contains("2 start=0 end=1 epochs=0:0 | 0e0 -=a"), "{answers}");
}

// Why: a delayed request must delay both the append and the ack, while a delayed response must delay only the ack.
#[test]
fn requests_and_responses_can_be_delayed() {
    let late = |part: &str| {
        let (outcome, _) = run_after_scene(&format!(
            "produce p1 orders partition=0 value=first
             on Produce orders-0 delay {part} 2s
             produce p1 orders partition=0 value=a"
        ));
        let at = |name: &str| outcome.facts.iter().rfind(|entry| <&str>::from(&entry.fact) == name).expect(name).at;
        let sent = at("RecordSent");
        (at("Appended") - sent, at("RecordAcknowledged") - sent)
    };
    let (appended, acknowledged) = late("request");
    assert!(appended >= 2 * SECOND && acknowledged < appended + 20 * MILLISECOND);
    let (appended, acknowledged) = late("response");
    assert!(appended < 20 * MILLISECOND && (2 * SECOND..2 * SECOND + 20 * MILLISECOND).contains(&acknowledged));
}

// Why: incremental requests in a fetch session don't list their partitions, and followers use the same Fetch API as consumers.
#[test]
fn a_fault_can_target_the_fetches_of_one_client() {
    let (outcome, answers) = run_after_scene(
        "consumer c1 topics=orders group=g auto.offset.reset=earliest
         consumer c2 topics=orders group=h auto.offset.reset=earliest
         wait 6s
         on Fetch orders-0 from=c1 times=always lose request
         wait 1s
         produce p1 orders partition=0 value=a
         wait 3s
         read c1
         read c2
         on Fetch orders-0 from=c1 off
         wait 3s
         read c1",
    );
    assert_eq!(answers, "orders-0@0 | nothing | orders-0@0 -=a | orders-0@0 -=a");
    let clients =
        outcome.facts.iter().filter_map(|entry| if let Fact::FaultInjected { client, .. } = entry.fact { Some(client) } else { None });
    assert_eq!(clients.collect::<BTreeSet<_>>().len(), 1, "fetches of followers are not affected");
}

#[test]
fn a_fault_can_target_the_commits_of_one_group() {
    let (outcome, answers) = run_after_scene(
        "consumer c1 topics=orders group=g enable.auto.commit=false
         wait 6s
         on OffsetCommit g error UNKNOWN_MEMBER_ID
         on OffsetCommit other error UNKNOWN_MEMBER_ID
         commit c1
         wait 6s
         commit c1",
    );
    assert_eq!((count(&outcome, "FaultInjected"), answers.contains("CommitFailedException")), (1, true), "{answers}");
}

// Why: losing a message is modeled as a broken connection, after which the producer retries the record.
#[test]
fn in_flight_messages_can_be_lost_and_delayed() {
    for (line, is_duplicate) in
        [("lose request", false), ("lose response", true), ("delay request 1s", false), ("delay response 1s", false)]
    {
        let (outcome, answers) = run_after_scene(&format!(
            "produce p1 orders partition=0 value=first
             send p1 orders partition=0 value=a
             wait 6ms
             {line} p1 broker-1
             await p1
             describe log orders-0"
        ));
        assert!(
            answers.starts_with("orders-0@0 | orders-0@1 | ") && answers.contains("0e0 -=first · 1e0 -=a\n".trim()),
            "{line}: {answers}"
        );
        assert_eq!(count(&outcome, "DuplicateFound") == 1, is_duplicate, "{line}");
        let late = outcome.facts.iter().rfind(|entry| matches!(entry.fact, Fact::RecordAcknowledged { .. })).expect("an ack");
        if let Fact::RecordAcknowledged { sent_at, .. } = late.fact {
            assert_eq!(late.at - sent_at >= SECOND, line.starts_with("delay"), "{line}");
        }
    }
    let refused = run(&format!("{SCENE}lose request p1 1")).stopped.expect("no request is in flight").cause.to_string();
    assert!(refused.contains("No request from \"p1\" is on its way to broker-1."), "{refused}");
}

// Why: the page offers these commands for the message that the user has selected, which may be one of several similar messages.
#[test]
fn a_selected_message_has_its_commands() {
    let (outcome, _) = run_after_scene("produce p1 orders partition=0 value=a\nsend p1 orders partition=0 value=b\nwait 6ms");
    let world = outcome.world;
    let (flight, ..) = world.messages().find(|(_, request, _)| request.api() == Api::Produce).expect("a request in flight");
    let in_hand = world.fault_commands_for(flight.id).expect("commands");
    let duplicate = in_hand.duplicate.expect("it gets a response").to_string();
    assert_eq!(
        [in_hand.lose.to_string(), in_hand.delay.to_string(), duplicate],
        ["lose request p1 1", "delay request 1s p1 1", "lose response p1 1"]
    );
}

// Why: `on` commands that trigger each other must not loop forever at one instant.
#[test]
fn mutually_triggering_commands_do_not_stop_time() {
    let (outcome, _) = run_after_scene(
        "on Killed 2 times=always start 2
         on Started 2 times=always kill 2
         producer p0 acks=0
         on RecordAcknowledged orders times=always send p0 orders
         produce p0 orders
         kill 2
         wait 1s",
    );
    assert!(outcome.world.step > 0);
}

// Why: a test in any language can arm a fault, let its application trigger it, inspect the result, and then resume the cluster.
#[test]
fn a_test_can_pause_the_cluster_at_an_exact_point() {
    let mut server = TestServer::new();
    server.connect(1, "checkout", 1);
    server.apply_line("on Produce orders-0 nth=2 pause 1");
    server.apply_line("wait on");
    let waiting = server.world.pending_command_count();
    server.request(1, 1, produce(1, &["a"]));
    server.run(SECOND);
    assert_eq!((server.take_reply_summary().as_str(), server.world.pending_command_count()), ("1:1", waiting));
    server.request(1, 2, produce(1, &["b"]));
    server.run(SECOND);
    assert_eq!(
        (server.take_reply_summary().as_str(), server.world.pending_command_count()),
        ("", waiting - 1),
        "the broker is paused, and `wait on` has completed"
    );
    server.apply_line("resume 1");
    server.run(SECOND);
    assert_eq!(server.take_reply_summary(), "1:2");
}

// Why: stock clients react differently to an error, a missing response and a closed connection.
#[test]
fn faults_also_apply_to_stock_clients() {
    let mut server = TestServer::new();
    for (connection, line) in (1..).zip([
        "on Produce orders from=checkout error NOT_LEADER_OR_FOLLOWER",
        "on Produce orders from=checkout lose request",
        "on Produce orders from=checkout lose response",
        "on Produce orders from=checkout delay response 2s",
        "on Produce orders from=checkout delay request 2s",
    ]) {
        server.connect(connection, "checkout", 1);
        server.connect(connection + 100, "billing", 1);
        server.apply_line(line);
        let stored = |server: &TestServer| server.world.brokers.get(&1).and_then(|broker| broker.log(&partition())).map(Log::end_offset);
        let before = stored(&server);
        server.request(connection + 100, 1, API_VERSIONS_REQUEST);
        server.request(connection, 1, produce(1, &["a"]));
        server.run(SECOND);
        let error = server.replies.iter().find_map(|reply| match reply {
            OutsideReply::Response { response: Response::Produce(produced), .. } => Some(produced[0].error),
            _ => None,
        });
        let told = server.take_reply_summary();
        let now = format!("{}:1 ", connection + 100);
        let (expected, is_stored) = match connection {
            1 => (format!("{now}1:1"), false),
            2 => (format!("{now}2:closed"), false),
            3 => (format!("{now}3:closed"), true),
            _ => (now.trim().to_owned(), connection == 4),
        };
        assert_eq!((told, stored(&server) > before), (expected, is_stored), "{line}");
        assert_eq!(error, (connection == 1).then_some(ErrorCode::NotLeaderOrFollower));
        server.run(2 * SECOND);
        let later = if connection > 3 { format!("{connection}:1") } else { String::new() };
        assert_eq!(server.take_reply_summary(), later, "{line}");
    }
    assert_eq!(server.replay().state_hash(), server.world.state_hash(), "replaying the recording gives the same cluster");
}

// Why: a paused process can't respond, so a queued request gets its injected error only after the broker resumes.
#[test]
fn a_paused_broker_returns_the_error_after_resuming() {
    let mut server = TestServer::new();
    server.connect(1, "checkout", 1);
    server.apply_line("pause 1");
    server.apply_line("on Produce orders error MESSAGE_TOO_LARGE");
    server.request(1, 1, produce(1, &["a"]));
    server.run(SECOND);
    assert_eq!(server.take_reply_summary(), "");
    server.apply_line("resume 1");
    server.run(SECOND);
    let [OutsideReply::Response { response: Response::Produce(produced), .. }] = &server.replies[..] else {
        panic!("{:?}", server.replies)
    };
    assert_eq!(produced[0].error, ErrorCode::MessageTooLarge);
}

// Why: a user who sees an injected error must be able to find out that it was injected, and by which command.
#[test]
fn why_traces_an_injected_error_to_its_command() {
    let line = "on Produce orders-0 error INVALID_RECORD";
    let player = Player::open(&format!("{SCENE}{line}\nproduce p1 orders partition=0 value=a")).expect("a run");
    let (failed, _) = player.lab.facts().since(0).find(|(_, entry)| matches!(entry.fact, Fact::RecordFailed { .. })).expect("a failure");
    let told: Vec<String> = cause_chain(&player.lab, &WhyTarget::Fact(failed))
        .iter()
        .map(|moment| match &moment.what {
            CauseKind::Command(command) => command.to_string(),
            CauseKind::Fact(entry) => canon::format_fact(player.lab.world(), &entry.fact),
            other => format!("{other:?}"),
        })
        .collect();
    assert_eq!(told[0], line);
    assert!(told.iter().any(|told| told == "FaultInjected error INVALID_RECORD api=Produce client=p1"), "{told:?}");
}

// Why: the recipient of a shared URL must see the same run as the sender.
#[test]
fn a_run_with_faults_replays_from_its_text_and_its_link() {
    let lines = "on Produce orders-0 nth=2 lose response
                 on LeaderElected orders-0 delay request 3s p1 2
                 on IsrShrink orders-0 times=always after 300ms start 1
                 rate p1 orders 20/s
                 after 1s kill 1
                 wait 20s";
    let player = Player::open(&format!("{SCENE}{lines}")).expect("a run");
    let text = player.lab.scenario();
    let again = run(&text);
    assert_eq!(again.stopped, None);
    let state = player.lab.world().state_hash();
    assert_eq!(again.world.state_hash(), state);
    let opened = link::open(&link::encode_link(&player.lab, "", "")).expect("a link");
    assert_eq!((opened.mismatch.is_none(), opened.player.lab.world().state_hash()), (true, state));
    let mut back = player.clone();
    back.lab.seek(player.lab.now() - 15 * SECOND);
    back.lab.seek_position(player.lab.playhead_position());
    assert_eq!(back.lab.world().state_hash(), state, "a snapshot includes the pending triggers");
}

// Why: `on` can only wait for requests listed in `APIS`, so that list must be complete. For each request, `on` must also accept every error
// that Kafka can return.
#[test]
fn every_request_can_be_waited_for() {
    let outcome = run(&format!(
        "{SCENE}consumer c1 topics=orders group=g\nconsumer c2 topics=orders group=h group.protocol=consumer\nshare s1 topics=orders group=s
         producer tx transactional.id=tx\nbegin tx\nproduce tx orders\nwait 8s\noffsets tx c1\ncommit tx\nkill 3001\nstart 3001\nwait 5s"
    ));
    assert_eq!(outcome.stopped, None);
    let mut world = outcome.world;
    let mut names = BTreeSet::new();
    for _ in 0..20_000 {
        world.step();
        names.extend(world.messages().map(|(_, request, _)| request.api().name()));
    }
    assert!(names.len() >= 6 && names.iter().all(|name| Api::find_awaitable(name).is_some()), "{names:?}");
    for api in Api::awaitable() {
        for error in injectable_errors(api) {
            assert!(Command::parse(&format!("on {api} error {error}")).is_ok(), "{api} {error}");
        }
    }
}

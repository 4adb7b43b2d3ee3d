//! Tests that the search's own traffic reaches every partition, and every state of a group, in which a promise can break, and that
//! its results describe what was run.

use crate::search_verdicts::{remedies, remedy, search, spec};
use kafka_playground::lab::player::Player;
use kafka_playground::language::command::{Command, Promise};
use kafka_playground::search::evidence::SearchOutcome;
use kafka_playground::search::fault::{FaultDuration, FaultKind, NodeSelector};
use kafka_playground::search::report::{SearchReport, SearchSpec, Shard};
use kafka_playground::search::traffic::writes;
use kafka_playground::sim::SECOND;
use kafka_playground::text::Lang;
use kafka_playground::text::search::{describe_late_writes, describe_no_violation, describe_remedy_result};

const TWO_PAIRS: &str = "cluster brokers=4\ntopic t replicas=1,2/3,4\nproducer p\nwait 1s\n";

fn outcome(scenario: &str, promise: Promise, kind: FaultKind, nodes: &str) -> SearchOutcome {
    let nodes = nodes.split(',').map(|name| NodeSelector::from(name.to_owned())).collect();
    search(SearchSpec { promise, nodes, ..spec(scenario, &[kind], 1) }).outcome()
}

#[test]
fn a_partition_without_a_leader_is_written_to() {
    // Why: it was left out in silence, so writes were said to succeed, and its last replica never failed once it was back.
    let offline = format!("{TWO_PAIRS}kill 4\nwait 15s\nstop 3\nwait 2s\n");
    for nodes in ["brokers", "1,2"] {
        assert_eq!(outcome(&offline, Promise::WriteWithin(60 * SECOND), FaultKind::Kill, nodes), SearchOutcome::Broken, "{nodes}");
    }
    let returning = format!("{offline}after 10s start 3\n");
    assert_eq!(outcome(&returning, Promise::NothingLost, FaultKind::LoseDisk, "brokers"), SearchOutcome::Broken);
}

#[test]
fn a_promise_about_writes_covers_the_partitions_that_nobody_reads() {
    // Why: only the partition of the consumer was written to, although the other one has no second replica left.
    let scenario = format!("{TWO_PAIRS}consumer c assign=t-0\nkill 4\nwait 15s\n");
    assert_eq!(outcome(&scenario, Promise::WriteWithin(60 * SECOND), FaultKind::Kill, "brokers"), SearchOutcome::Broken);
}

#[test]
fn a_group_is_also_tested_after_its_first_commit() {
    // Why: a group that has stored nothing yet begins at the log's end after a crash, and so never got a record again.
    let cluster = "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p\n";
    for (reader, nodes) in [("share s topics=t group=g\nwait 12s\n", "brokers"), ("consumer c topics=t group=g\nwait 8s\n", "clients")] {
        assert_eq!(outcome(&format!("{cluster}{reader}"), Promise::ReadOnce, FaultKind::Kill, nodes), SearchOutcome::Broken, "{reader}");
    }
}

#[test]
fn a_refused_retry_is_no_all_clear_for_stored_once() {
    // Why: the producer then sends its other batches again with a new epoch. One more record before the fault gave three duplicates.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2 message.timestamp.before.max.ms=40000\nproducer p\n";
    assert_ne!(outcome(scenario, Promise::StoredOnce, FaultKind::Cut, "brokers"), SearchOutcome::Kept);
}

#[test]
fn a_wait_is_repeated_with_other_random_numbers() {
    // Why: only luck found the run in which the producer gives up connecting just before the leader is fenced, and so tries it again.
    let scenario = "cluster brokers=3 controllers=3 seed=2\ntopic o replicas=3,1,2\nproducer p1 request.timeout.ms=5000\nwait 20s\n";
    assert_eq!(outcome(scenario, Promise::WriteWithin(25 * SECOND), FaultKind::Isolate, "3"), SearchOutcome::Broken);
}

#[test]
fn a_paused_producer_is_named_and_gets_no_traffic() {
    // Why: the search refused to start, and blamed an option that the user had not given.
    let report = search(spec(&format!("{TWO_PAIRS}producer q\npause q\n"), &[FaultKind::Kill], 1));
    assert_eq!(report.left_out.stopped_producers, ["q"]);
}

#[test]
fn a_partition_that_stays_without_a_leader_is_no_all_clear() {
    // Why: no fault can lose a record that was never acknowledged, so the other partition alone would give "No loss found".
    let report = search(spec(&format!("{TWO_PAIRS}kill 3\nkill 4\nwait 15s\n"), &[FaultKind::Kill], 1));
    assert!(describe_no_violation(Lang::En, &report).contains("no record was acknowledged in t-1"), "{:?}", report.outcome());
}

#[test]
fn later_writes_are_claimed_only_if_they_were_tried() {
    // Why: they were listed although a transaction that never ends had left no room for them.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p transactional.id=p\nproducer q\n";
    let late_writes = |lines: &[&str]| {
        let meanwhile = lines.iter().map(|line| Command::parse(line).expect("a command")).collect();
        let search_spec = SearchSpec { promise: Promise::StoredOnce, meanwhile, ..spec(scenario, &[FaultKind::Kill], 1) };
        describe_late_writes(Lang::En, &search(search_spec))
    };
    assert!(late_writes(&["send q t partition=0 value=a"]).is_some());
    assert!(late_writes(&["send q t partition=0 value=a", "begin p"]).is_none());
    let without_faults = SearchSpec { promise: Promise::StoredOnce, ..spec(scenario, &[FaultKind::Kill], 0) };
    assert!(describe_late_writes(Lang::En, &search(without_faults)).is_none());
}

#[test]
fn a_wait_that_the_scenario_causes_is_not_blamed_on_a_fault() {
    // Why: the run without faults ended before the limit, so the restart of an unrelated broker seemed to break the promise.
    let cluster = "cluster brokers=3\ntopic a replicas=1,2,3\ntopic b replicas=3\nproducer p\nproduce p a value=1\n";
    let consumers = "consumer c topics=a group=g\nconsumer d topics=a group=h\nwait 8s\nkill d\n";
    for (lines, promise) in [("kill 3\nwait 20s\n", Promise::OnlineWithin(120 * SECOND)), (consumers, Promise::ReadWithin(120 * SECOND))] {
        let report = search(SearchSpec { promise, ..spec(&format!("{cluster}{lines}"), &[FaultKind::Stop], 1) });
        assert_eq!(report.found.map(|found| found.steps), Some(Vec::new()), "{lines}");
    }
}

#[test]
fn an_all_clear_for_a_time_limit_gives_the_longest_wait() {
    // Why: the times of the faults are a sample, so an operator needs to see how close the search came to the limit.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nwait 8s\n";
    let within = |seconds| {
        let lasts = vec![FaultDuration::For(15 * SECOND)];
        search(SearchSpec { promise: Promise::OnlineWithin(seconds * SECOND), lasts, ..spec(scenario, &[FaultKind::Kill], 1) })
    };
    let kept = within(60);
    assert!((8 * SECOND..12 * SECOND).contains(&kept.evidence.longest_wait), "a session lasts 9 s: {}", kept.evidence.longest_wait);
    assert!(describe_no_violation(Lang::En, &kept).contains("The longest wait was"));
    let all = remedies(&within(8));
    let shorter_session = remedy(&all, "broker.session.timeout.ms=4000 broker.heartbeat.interval.ms=1000");
    assert!(describe_remedy_result(Lang::En, shorter_session).contains("The longest wait was 4"), "{shorter_session:?}");
}

#[test]
fn a_wait_that_outlasts_a_retention_is_no_all_clear() {
    // Why: the fault fell between two periodic checks. Three minutes later, the same fault made the group skip records.
    let headline = |cluster: &str, topic: &str, reset: &str| {
        let scenario = format!(
            "cluster brokers=1 {cluster}\ntopic t replicas=1 {topic}\nproducer p\nconsumer c topics=t group=g auto.offset.reset={reset}\n\
             wait 8s\nproduce p t value=a\nwait 6s\n"
        );
        let nodes = vec![NodeSelector::from("c".to_owned())];
        describe_no_violation(Lang::En, &search(SearchSpec { promise: Promise::ReadAll, nodes, ..spec(&scenario, &[FaultKind::Stop], 1) }))
    };
    assert!(headline("log.initial.task.delay.ms=1000", "retention.ms=30000", "earliest").contains("retention.ms or exceeded it"));
    assert!(headline("log.initial.task.delay.ms=1000", "retention.bytes=100", "earliest").contains("retention.bytes or exceeded it"));
    assert!(headline("offsets.retention.minutes=1", "", "latest").contains("offsets.retention.minutes or exceeded it"));
    assert!(headline("offsets.retention.minutes=1", "retention.ms=600000", "earliest").starts_with("No violation found"));
}

#[test]
fn a_long_outage_is_no_all_clear_for_read_within() {
    // Why: the few records of the search had always been read before their only broker went down.
    let scenario = |topics| format!("cluster brokers=2\ntopic a replicas=2\ntopic b replicas=2\ntopic t replicas=1\nproducer p\n{topics}");
    let within = |topics| outcome(&scenario(topics), Promise::ReadWithin(30 * SECOND), FaultKind::Kill, "2");
    assert_ne!(within("consumer c assign=b-0\nwait 8s\n"), SearchOutcome::Kept);
}

#[test]
fn a_broker_that_is_down_can_come_back() {
    // Why: it stayed down in every run, so the unclean election that it would have won never took place.
    let topic = "topic t leader=1 replicas=1,2 isr=1 unclean.leader.election.enable=true";
    let report = search(spec(&format!("cluster brokers=2 elr=off\nwait 1s\nstop 2\n{topic}\nproducer p\n"), &[FaultKind::Kill], 2));
    let steps = report.found.expect("a loss").steps;
    assert!(steps.iter().any(|step| step.line == "start 2"), "{steps:?}");
}

#[test]
fn the_keys_of_the_search_keep_their_order() {
    // Why: the search sent one key to every partition of a compacted topic, and then blamed the cluster.
    let scenario = "cluster brokers=2\ntopic t replicas=1,2/2,1 cleanup.policy=compact\nproducer p\n\
                    consumer c topics=t group=g auto.offset.reset=earliest\nwait 12s\n";
    let (promise, lasts) = (Promise::KeyOrder, vec![FaultDuration::For(SECOND)]);
    let report = search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Kill], 1) });
    assert_eq!((report.evidence.written.len(), report.outcome()), (2, SearchOutcome::Kept));
}

#[test]
fn the_replay_of_a_scenario_that_ends_with_an_answer_has_its_faults() {
    // Why: the faults were read as part of the answer, and the replay kept every promise.
    let scenario = "cluster brokers=1\ntopic t replicas=1\nproducer p\nproduce p t value=a\n----\nt-0@0\n";
    let found = search(spec(scenario, &[FaultKind::LoseDisk], 1)).found.expect("a loss");
    assert_eq!(Player::open(&found.scenario).expect("a scenario").lab.review().report.fault_count(), 1);
}

#[test]
fn a_client_can_be_cut_off() {
    // Why: the kind was accepted, and neither tried nor listed as left out.
    let consumer = |name| format!("consumer {name} topics=t group=g auto.offset.reset=earliest\n");
    let scenario = format!("cluster brokers=1\ntopic t replicas=1\nproducer p\n{}{}wait 12s\n", consumer("c"), consumer("d"));
    assert_eq!(outcome(&scenario, Promise::ReadOnce, FaultKind::Isolate, "c,d"), SearchOutcome::Broken);
    assert_eq!(search(spec(&scenario, &[FaultKind::Cut, FaultKind::Kill], 1)).tried_kinds(), [FaultKind::Kill]);
}

#[test]
fn a_topic_with_a_short_retention_is_examined_separately() {
    // Why: a topic with the default retention stood for it.
    let scenario = "cluster brokers=1\ntopic a replicas=1\ntopic b replicas=1 retention.ms=30000\ntopic c replicas=1 retention.ms=86400000\n\
                    producer p\n";
    assert_eq!(search(spec(scenario, &[FaultKind::Kill], 0)).evidence.written, ["a-0", "b-0"]);
    let inherited =
        "cluster brokers=1 log.flush.interval.messages=1\ntopic a replicas=1\ntopic b replicas=1 flush.messages=1000000\nproducer p\n";
    assert_eq!(search(spec(inherited, &[FaultKind::Kill], 0)).evidence.written, ["a-0", "b-0"]);
}

#[test]
fn the_waiting_lines_of_a_scenario_are_not_passed_over() {
    // Why: a reassignment that Kafka refused and a producer that started later both gave a plain "No loss found".
    let with = |line| search(spec(&format!("{TWO_PAIRS}after 1s {line}\n"), &[FaultKind::Kill], 1));
    assert!(describe_no_violation(Lang::En, &with("reassign t-0 4,5")).contains("Kafka refused"));
    assert_eq!(with("producer q acks=1").left_out.stopped_producers, ["q"]);
}

#[test]
fn shards_of_different_sizes_must_leave_no_gap() {
    // Why: the first third and the second half counted as the whole search.
    let report = search(spec(TWO_PAIRS, &[FaultKind::Kill], 0));
    let covers = |shards: &[(u64, u64)]| {
        let shares = shards.iter().map(|&(index, of)| Shard { index, of }).collect();
        SearchReport { shares, ..report.clone() }.covers_all_shards()
    };
    assert!(!covers(&[(0, 3), (1, 2), (2, 3)]) && !covers(&[(1, 2)]));
    assert!(covers(&[(0, 2), (1, 3), (2, 3)]) && covers(&[(0, 1)]));
}

#[test]
fn random_runs_stay_within_the_scope() {
    // Why: they sent outside of transactions, and paused a broker for 6 s although each fault was said to last 1 s.
    for (producer, limit) in [("transactional.id=t", 300), ("", 8)] {
        let scenario = format!("cluster brokers=3\ntopic t replicas=1,2,3\nproducer p {producer}\nwait 8s\n");
        let (promise, lasts) = (Promise::WriteWithin(limit * SECOND), vec![FaultDuration::For(SECOND)]);
        assert_eq!(search(SearchSpec { promise, lasts, random: 20, ..spec(&scenario, &[FaultKind::Pause], 1) }).found, None, "{producer}");
    }
}

#[test]
fn a_stream_follows_a_fault_whatever_else_is_sent() {
    // Why: the stream of another producer, or a send without a partition, turned a violation into an all-clear.
    let cluster = "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\ntopic u replicas=2,3\nproducer p\nproducer q linger.ms=20\n\
                   produce p t value=a\nproduce q u value=a\nwait 8s\n";
    for (line, meanwhile) in [("rate q u 1/s\n", None), ("", Some("send p t"))] {
        let (promise, lasts) = (Promise::WriteWithin(10 * SECOND), vec![FaultDuration::For(15 * SECOND)]);
        let nodes = ["1", "3001"].map(|name| NodeSelector::from(name.to_owned())).into();
        let meanwhile = Vec::from_iter(meanwhile.map(|line| Command::parse(line).expect("a command")));
        let report = search(SearchSpec { promise, lasts, nodes, meanwhile, ..spec(&format!("{cluster}{line}"), &[FaultKind::Cut], 1) });
        assert_eq!(report.outcome(), SearchOutcome::Broken, "{line}");
    }
}

#[test]
fn a_broker_that_is_cut_off_can_come_back() {
    // Why: only one that was stopped or paused did.
    let scenario = "cluster brokers=2\ntopic t replicas=1,2 unclean.leader.election.enable=true\nproducer p\nwait 1s\nisolate 2\nwait 1m\n";
    let lasts = vec![FaultDuration::For(15 * SECOND)];
    assert_eq!(search(SearchSpec { lasts, ..spec(scenario, &[FaultKind::Kill], 2) }).outcome(), SearchOutcome::Broken);
}

#[test]
fn a_client_that_is_slow_to_close_comes_back() {
    // Why: its restart was refused while it was still closing, and the search blamed the cluster for the unread records.
    let scenario =
        "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nconsumer c topics=t group=g auto.offset.reset=earliest\nwait 1s\n";
    let (nodes, lasts) = (vec![NodeSelector::from("c".to_owned())], vec![FaultDuration::For(SECOND)]);
    let report = search(SearchSpec { promise: Promise::ReadWithin(30 * SECOND), nodes, lasts, ..spec(scenario, &[FaultKind::Stop], 1) });
    assert!(!describe_no_violation(Lang::En, &report).contains("remained in doubt") && report.found.is_none(), "{:?}", report.outcome());
}

#[test]
fn a_long_duration_is_tried_even_if_the_cluster_has_settled() {
    // Why: it was listed, but a shorter one stood for it. The offsets of an idle group expire only after many minutes.
    let consumer = |name, topic| format!("consumer {name} topics={topic} group={name} auto.offset.reset=earliest\n");
    let scenario = format!(
        "cluster brokers=1 offsets.retention.minutes=5\ntopic t replicas=1\ntopic u replicas=1\nproducer p\n{}{}wait 5s\n\
         produce p u value=x\nwait 8s\n",
        consumer("c", "t"),
        consumer("d", "u")
    );
    let (nodes, meanwhile) = (vec![NodeSelector::from("d".to_owned())], vec![Command::parse("send p t").expect("a command")]);
    let lasts = [60, 1_200].map(|seconds| FaultDuration::For(seconds * SECOND)).into();
    let report = search(SearchSpec { promise: Promise::ReadOnce, nodes, meanwhile, lasts, ..spec(&scenario, &[FaultKind::Stop], 1) });
    assert_eq!(report.outcome(), SearchOutcome::Broken);
}

#[test]
fn it_matters_which_replica_hosts_the_active_controller() {
    // Why: one of these partitions stood for the other, so the result depended on their order.
    for replicas in ["1,2/2,1", "2,1/1,2"] {
        let scenario = format!("cluster brokers=3 combined=1,2,3\ntopic t replicas={replicas}\nproducer p acks=1\nwait 8s\n");
        assert_eq!(search(spec(&scenario, &[FaultKind::Cut], 0)).evidence.written, ["t-0", "t-1"]);
    }
}

#[test]
fn a_share_consumer_can_crash_before_its_acknowledgement() {
    // Why: the simulated one sends it in the step of its poll, so no crash made it get a record again.
    let scenario = "cluster brokers=1\ntopic t replicas=1\nconfig group=s share.auto.offset.reset=earliest\nproducer p\n\
                    share s topics=t group=s\nwait 12s\nproduce p t value=x\nwait 5s\n";
    assert_eq!(outcome(scenario, Promise::ReadOnce, FaultKind::Kill, "s"), SearchOutcome::Broken);
}

#[test]
fn records_are_written_after_a_slow_shutdown() {
    // Why: with a distant controller, the follower copied all of the traffic before it left, so no run had a record to lose.
    let scenario = "cluster brokers=2 unclean.leader.election.enable=true\ntopic t replicas=1,2\nproducer p\nproduce p t value=a\n\
                    slow 1 3001 latency=50ms\nslow 2 3001 latency=50ms\nwait 5s\n";
    let lasts = [15, 50].map(|seconds| FaultDuration::For(seconds * SECOND)).into();
    assert_eq!(search(SearchSpec { lasts, ..spec(scenario, &[FaultKind::Stop], 2) }).outcome(), SearchOutcome::Broken);
}

#[test]
fn a_fault_can_strike_while_a_commit_is_on_its_way() {
    // Why: it was tried only once the commit was replicated. A stalled commit holds up the heartbeats, and the member is removed.
    let scenario = "cluster brokers=3 offsets.topic.num.partitions=1 offsets.commit.timeout.ms=20000\ntopic t replicas=1,2,3\nproducer p\n\
                    consumer c topics=t group=g auto.offset.reset=earliest session.timeout.ms=6000 auto.commit.interval.ms=30000\nwait 15s\n";
    let (promise, lasts) = (Promise::ReadOnce, vec![FaultDuration::For(50 * SECOND)]);
    assert_eq!(search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Pause], 1) }).outcome(), SearchOutcome::Broken);
}

#[test]
fn a_transaction_that_outlives_its_timeout_is_no_all_clear() {
    // Why: it fell between two checks of its coordinator. Three seconds later, the same crash aborted it.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p transactional.id=x transaction.timeout.ms=5000\nwait 7s\n";
    assert_ne!(outcome(scenario, Promise::WriteWithin(60 * SECOND), FaultKind::Kill, "brokers"), SearchOutcome::Kept);
}

#[test]
fn a_topic_whose_retention_a_fault_outlasts_is_written_to() {
    // Why: twenty minutes counted as the default of seven days, so only the other topic got records.
    let scenario = "cluster brokers=1\ntopic a replicas=1\ntopic b replicas=1 retention.ms=1200000\nproducer p\n\
                    consumer c topics=a,b group=g auto.offset.reset=earliest\nwait 8s\n";
    let (nodes, lasts) = (vec![NodeSelector::from("c".to_owned())], vec![FaultDuration::For(2_400 * SECOND)]);
    let spec = SearchSpec { promise: Promise::ReadAll, nodes, lasts, ..spec(scenario, &[FaultKind::Kill], 1) };
    assert_eq!(search(spec).outcome(), SearchOutcome::Broken);
}

#[test]
fn one_request_in_flight_does_not_keep_the_order_without_idempotence() {
    // Why: on Kafka 4.4.0, a request that had timed out arrived after its retry and the later records, and its old value won.
    let scenario = |idempotence| {
        format!(
            "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p enable.idempotence={idempotence} \
             max.in.flight.requests.per.connection=1 delivery.timeout.ms=2147483647\nwait 8s\n"
        )
    };
    assert_ne!(outcome(&scenario(false), Promise::KeyOrder, FaultKind::Cut, "1,p"), SearchOutcome::Kept);
    assert_eq!(outcome(&scenario(false), Promise::KeyOrder, FaultKind::Kill, "1"), SearchOutcome::Kept);
    assert_eq!(outcome(&scenario(true), Promise::KeyOrder, FaultKind::Cut, "1,p"), SearchOutcome::Kept);
}

#[test]
fn each_member_of_a_share_group_gets_records() {
    // Why: all members counted as readers of all partitions, so only one partition was written, and the others' faults did no harm.
    let members = String::from_iter(["s1", "s2", "s3"].map(|name| format!("share {name} topics=t group=g\n")));
    let scenario = format!("cluster brokers=1\ntopic t replicas=1/1/1\nproducer p\n{members}wait 20s\n");
    for member in ["s1", "s2", "s3"] {
        assert_eq!(outcome(&scenario, Promise::ReadWithin(20 * SECOND), FaultKind::Pause, member), SearchOutcome::Broken, "{member}");
    }
}

#[test]
fn a_member_that_is_still_joining_gets_records() {
    // Why: its future partition looked like those of the first member, so only one of these was written to.
    for settings in
        ["", "group.protocol=consumer", "partition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor"]
    {
        let member = |name| format!("consumer {name} topics=t group=g auto.offset.reset=earliest {settings}\n");
        for pause in ["", "wait 20s\n"] {
            let scenario = format!("cluster brokers=1\ntopic t replicas=1/1/1\nproducer p\n{}{pause}{}", member("c1"), member("c2"));
            let spec = SearchSpec { promise: Promise::ReadWithin(20 * SECOND), ..spec(&scenario, &[FaultKind::Pause], 1) };
            let (nodes, lasts) = (vec![NodeSelector::from("c2".to_owned())], vec![FaultDuration::For(50 * SECOND)]);
            assert_eq!(search(SearchSpec { nodes, lasts, ..spec }).outcome(), SearchOutcome::Broken, "{scenario}");
        }
    }
}

#[test]
fn partitions_differ_in_their_share_coordinator() {
    // Why: a broker without a replica keeps a share group's state of only some partitions, and none of those was written to.
    let scenario = "cluster brokers=6\ntopic a replicas=1,2,3/1,2,3/1,2,3/1,2,3 min.insync.replicas=2\n\
                    config group=g share.auto.offset.reset=earliest\nproducer p1\nshare c1 topics=a group=g\nwait 20s\n";
    assert_eq!(outcome(scenario, Promise::ReadWithin(5 * SECOND), FaultKind::Kill, "6"), SearchOutcome::Broken);
}

#[test]
fn partitions_differ_in_the_commits_of_a_group_that_is_down() {
    // Why: the group skips what is written to the new partitions before it is back, but an old partition stood for them.
    let scenario = "cluster brokers=3\ntopic t partitions=3 replication=3\nproducer p\nconsumer c topics=t group=g\nwait 14s\nclose c\n\
                    partitions t 6\nwait 1s\nafter 2s start c\n";
    assert_eq!(outcome(scenario, Promise::ReadAll, FaultKind::Pause, "1"), SearchOutcome::Broken);
}

#[test]
fn a_batch_that_reaches_flush_messages_is_no_all_clear() {
    // Why: with more linger or latency, all records of the search were flushed together. A single record is not.
    for (linger, link) in [(150, ""), (5, "slow p 1 latency=100ms\n")] {
        let scenario = format!("cluster brokers=1\ntopic t replicas=1 flush.messages=2\nproducer p linger.ms={linger}\n{link}wait 8s\n");
        assert_eq!(outcome(&scenario, Promise::NothingLost, FaultKind::PowerLoss, "1"), SearchOutcome::Broken, "{scenario}");
    }
}

#[test]
fn an_idempotent_producer_that_has_not_written_yet_differs_from_one_that_has() {
    // Why: a leader accepts any first sequence number from it, so its second batch can overtake the first.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3/1,2,3\nproducer old\nproduce old t partition=0\nproduce old t partition=1\n\
        producer new\nproduce new t partition=1\nwait 2s\n";
    let writers = |promise| writes(&search(SearchSpec { promise, ..spec(scenario, &[], 0) }).traffic).len();
    assert_eq!((writers(Promise::KeyOrder), writers(Promise::NothingLost)), (2, 1));
}

#[test]
fn acks_1_can_break_read_within_by_losing_a_record() {
    // Why: the all-clear only gave the longest wait, and a loss got only shorter timeouts as remedies.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p acks=1\n\
                    consumer c topics=t group=g auto.offset.reset=earliest\nwait 8s\n";
    let with = |kind| {
        let (promise, lasts) = (Promise::ReadWithin(60 * SECOND), vec![FaultDuration::For(15 * SECOND)]);
        search(SearchSpec { promise, lasts, ..spec(scenario, &[kind], 1) })
    };
    let headline = describe_no_violation(Lang::En, &with(FaultKind::Cut));
    assert!(headline.contains("With acks=1") && headline.contains("The longest wait"), "{headline}");
    assert_eq!(remedy(&remedies(&with(FaultKind::Stop)), "acks=all").helps(), Some(true));
}

#[test]
fn a_partition_whose_consumer_is_past_the_end_gets_traffic() {
    // Why: it passed for one of its healthy neighbours, although the consumer resets its position and skips the next records.
    let scenario = "cluster brokers=3\ntopic orders partitions=12 replication=3 min.insync.replicas=2\nproducer p1\n\
        consumer c1 topics=orders group=g\nwait 8s\nseek c1 orders-11 100\n";
    assert_eq!(outcome(scenario, Promise::ReadAll, FaultKind::Kill, "brokers"), SearchOutcome::Broken);
}

#[test]
fn the_searchs_own_writes_to_other_leaders_do_not_hide_a_stuck_producer() {
    // Why: they opened connections to healthy brokers. A producer that has none keeps asking a paused leader for metadata, as in Kafka.
    let scenario = "cluster brokers=3 seed=7\ntopic t replicas=1,2,3/2,3,1/3,1,2 min.insync.replicas=2\n\
                    producer p enable.idempotence=false max.in.flight.requests.per.connection=1 metadata.max.age.ms=30000\n\
                    consumer c topics=t group=g\nrate p t 1/s partition=0 key=a\nwait 8s\n";
    let (nodes, lasts) = (vec![NodeSelector::Name("1".into())], vec![FaultDuration::For(150 * SECOND)]);
    let report = search(SearchSpec { promise: Promise::WriteWithin(60 * SECOND), nodes, lasts, ..spec(scenario, &[FaultKind::Pause], 1) });
    assert!(report.found.is_some());
}

#[test]
fn a_write_just_before_a_request_timeout_doubles_the_wait() {
    // Why: the producer notices a timeout only when it wakes up, and a new batch puts it to sleep anew. Kafka 4.4.0 took 50 s for a
    // write at 20 s, where `write-within 35s` was said to be kept.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p\nproduce p t\nwait 1s\n";
    for (other, limit, expected) in
        [("", 58, SearchOutcome::Broken), ("", 70, SearchOutcome::Kept), ("producer x transactional.id=x\n", 58, SearchOutcome::Broken)]
    {
        assert_eq!(
            outcome(&format!("{scenario}{other}"), Promise::WriteWithin(limit * SECOND), FaultKind::Pause, "1"),
            expected,
            "{other}{limit} s"
        );
    }
}

#[test]
fn stored_once_is_searched_with_two_batches_in_flight() {
    // Why: both records shared a batch, and a restarted broker recognizes the retry of its last one.
    for producer in ["linger.ms=20\nproduce p t", ""] {
        let scenario = format!("cluster brokers=1\ntopic t replicas=1\nproducer p {producer}\n");
        let (nodes, lasts) = (["1", "p"].map(|name| name.to_owned().into()).to_vec(), vec![FaultDuration::For(15 * SECOND)]);
        let faults = spec(&scenario, &[FaultKind::CutOneWay, FaultKind::Stop], 2);
        assert_eq!(
            search(SearchSpec { promise: Promise::StoredOnce, nodes, lasts, ..faults }).outcome(),
            SearchOutcome::Broken,
            "{producer}"
        );
    }
}

#[test]
fn write_within_is_searched_in_a_partition_that_is_new_to_the_producer() {
    // Why: one that the producer had written to stood for it. Only in a new one does an overtaken batch fail (KAFKA-15591).
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3/2,3,1/3,1,2/1,2,3 min.insync.replicas=2\nproducer q\nproduce q t partition=3\n\
        close q\nproducer p metadata.max.age.ms=5000\nproduce p t partition=0\nproduce p t partition=1\nproduce p t partition=2\n";
    let (promise, lasts) = (Promise::WriteWithin(100 * SECOND), vec![FaultDuration::For(50 * SECOND)]);
    assert_eq!(search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Pause], 1) }).outcome(), SearchOutcome::Broken);
}

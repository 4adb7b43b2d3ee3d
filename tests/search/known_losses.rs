//! The search must find the known ways to lose records, with the right number of faults, and find no loss once each is fixed.

use super::{SHORT_TIMEOUTS, commands, search, search_spec};
use kafka_playground::lab::link;
use kafka_playground::lab::player::Player;
use kafka_playground::language::command::Promise;
use kafka_playground::search::fault::{FaultDuration, FaultKind, NodeClass, NodeSelector};
use kafka_playground::search::report::SearchSpec;
use kafka_playground::sim::SECOND;

/// Returns the kinds of faults in the failing run that the search finds, the most severe first. Empty if it finds none.
fn found_fault_kinds(question: SearchSpec) -> Vec<FaultKind> {
    search(question).found.map(|found| found.kinds).unwrap_or_default()
}

#[test]
fn a_planned_restart_loses_records_with_acks_1() {
    // Why: a planned restart can lose a record although no broker fails, so users don't expect the loss (KAFKA-20554).
    let scenario = |acks: &str| {
        format!(
            "cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2\nproducer p acks={acks} linger.ms=0\nproduce p t value=x\nwait 2s\n"
        )
    };
    let report = search(search_spec(&scenario("1"), &[FaultKind::Stop], 1));
    let found = report.found.expect("a run that loses a record");
    assert_eq!(found.steps.len(), 1);
    assert_eq!(found.steps[0].line, "stop 1");
    // The run that was found opens both as a scenario and as a link.
    let player = Player::open(&found.scenario).expect("a scenario");
    let linked = link::open(&link::encode_link(&player.lab, "", "")).expect("a link").player;
    for player in [player, linked] {
        assert_eq!(player.lab.review().report.lost_count(), 1, "{}", found.scenario);
    }
    let report = search(search_spec(&scenario("all"), &[FaultKind::Stop], 1));
    assert_eq!(report.found, None);
    let level = report.levels[1];
    assert!(level.is_done && level.cases > 10 && level.tried == level.cases, "{level:?}");
}

#[test]
fn an_unclean_election_loses_records() {
    let scenario = |unclean: &str| {
        format!(
            "cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2 unclean.leader.election.enable={unclean}\nproducer p\nproduce p t value=x\nwait 2s\n"
        )
    };
    assert_eq!(found_fault_kinds(search_spec(&scenario("true"), &[FaultKind::Kill], 2)), [FaultKind::Kill, FaultKind::Kill]);
    assert_eq!(found_fault_kinds(search_spec(&scenario("false"), &[FaultKind::Kill], 2)), []);
}

#[test]
fn the_last_replica_standing_loses_records_without_elr() {
    // Why: without ELR, a replica that came back with an empty log can win a clean election (KIP-966).
    let with = |elr: &str| {
        let scenario = format!(
            "cluster brokers=2 elr={elr} {SHORT_TIMEOUTS}\ntopic t replicas=1,2 min.insync.replicas=2\nproducer p\nproduce p t value=x\nwait 2s\n"
        );
        // If both brokers lose power, no setting helps, so exclude a power loss of broker 2.
        let spared = vec!["power-loss 2".to_owned()];
        found_fault_kinds(SearchSpec { spared, ..search_spec(&scenario, &[FaultKind::Stop, FaultKind::PowerLoss], 2) })
    };
    assert_eq!(with("off"), [FaultKind::PowerLoss, FaultKind::Stop]);
    assert_eq!(with("on"), []);
}

#[test]
fn truncation_to_the_high_watermark_loses_records() {
    // Why: a follower learns the high watermark one fetch late, so two planned restarts can lose committed records (KIP-101).
    let with = |truncate: &str| {
        let scenario = format!(
            "cluster brokers=3 truncate={truncate} elr=off {SHORT_TIMEOUTS}\ntopic t replicas=3,1,2 min.insync.replicas=2\nproducer p linger.ms=0\n\
             produce p t value=x\nwait 2s\n"
        );
        found_fault_kinds(search_spec(&scenario, &[FaultKind::Stop], 2))
    };
    assert_eq!(with("hw"), [FaultKind::Stop, FaultKind::Stop]);
    assert_eq!(with("kip101"), []);
}

#[test]
fn logs_that_differ_lose_records_with_the_next_restart() {
    // Why: after two quick failovers, an OffsetForLeaderEpoch response without its epoch leaves the two logs diverged (KIP-279).
    let with = |truncate: &str| {
        let scenario = format!(
            "cluster brokers=2 truncate={truncate} elr=off {SHORT_TIMEOUTS}\ntopic t replicas=1,2 unclean.leader.election.enable=true\n\
             producer p acks=1 request.timeout.ms=2000 delivery.timeout.ms=4000\nproduce p t value=m0\nwait 2s\ncut 1 2\nproduce p t value=m1\n\
             pause 1\nwait 8s\nproducer q acks=1 request.timeout.ms=2000 delivery.timeout.ms=8000\nproduce q t value=m2\nkill 2\nheal\nresume 1\n\
             wait 12s\nproduce p t value=m3\nstart 2\nwait 8s\n"
        );
        found_fault_kinds(SearchSpec { meanwhile: commands(&["wait 1s"]), ..search_spec(&scenario, &[FaultKind::Stop], 1) })
    };
    assert_eq!(with("kip101"), [FaultKind::Stop]);
    assert_eq!(with("kip279"), []);
}

#[test]
fn a_slow_link_leaves_a_gap_in_the_key_order() {
    // Why: a new partition accepts any initial sequence number from a producer. If the second record is stored first, the first record is
    // rejected forever (KAFKA-15591). The topic `other` gives the producer a fast connection for its metadata.
    let scenario = "cluster brokers=3\ntopic logs replicas=3,1,2\ntopic other replicas=1,2,3\nproducer p linger.ms=0\n\
        produce p logs value=old\nproduce p other value=old\nslow p 3 latency=20ms\nwait 3s\n";
    let meanwhile = [
        "send p logs value=new",
        "topic orders replicas=3,1,2 min.insync.replicas=2",
        "after 17ms send p orders value=created",
        "after 27ms send p orders value=paid",
    ];
    let question = SearchSpec {
        promise: Promise::KeyOrder,
        nodes: vec![NodeSelector::Role(NodeClass::Brokers), NodeSelector::Role(NodeClass::Controllers)],
        meanwhile: commands(&meanwhile),
        ..search_spec(scenario, &[FaultKind::Slow], 1)
    };
    let found = search(question).found.expect("a hole");
    assert_eq!(found.steps.iter().map(|step| &*step.line).collect::<Vec<_>>(), ["slow 3 3001 latency=40ms"]);
}

#[test]
fn no_two_crashes_restarts_pauses_or_cuts_lose_records_with_acks_all() {
    // Why: acks=all promises that no acknowledged record is lost, given min.insync.replicas=2 and clean elections.
    let scenario = format!(
        "cluster brokers=3 {SHORT_TIMEOUTS}\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p linger.ms=0\nproduce p t value=x\nwait 2s\n"
    );
    let report = search(search_spec(&scenario, &[FaultKind::Stop, FaultKind::Pause, FaultKind::Cut, FaultKind::Kill], 2));
    assert_eq!(report.found, None);
    let level = report.levels[2];
    assert!(level.is_done && level.tally.run > 500 && level.tried == level.cases, "{level:?}");
}

#[test]
fn a_restart_is_tried_again_while_messages_cross() {
    // Why: with acks=1, a restart can lose a record in a short window: the next leader is elected, but the old leader doesn't know yet. The
    // search must not skip this window, although the states before and after it look the same.
    let scenario = format!("cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2\nproducer p acks=1\nproduce p t value=x\nwait 1s\n");
    assert_eq!(found_fault_kinds(search_spec(&scenario, &[FaultKind::Stop], 1)), [FaultKind::Stop]);
}

#[test]
fn fault_instants_are_spaced_according_to_the_latency() {
    // Why: the window in which a restart loses a record is only one message latency long. In a fast network, trying a fault every 2 ms
    // missed it.
    for (seed, latency) in (1..=5).flat_map(|seed| ["200us", "2ms", "10ms"].map(|latency| (seed, latency))) {
        let scenario = format!("cluster brokers=2 seed={seed} latency={latency}\ntopic t replicas=1,2\nproducer p acks=1\nwait 1200ms\n");
        assert_eq!(found_fault_kinds(search_spec(&scenario, &[FaultKind::Stop], 1)), [FaultKind::Stop], "{scenario}");
    }
}

#[test]
fn producers_with_different_acks_are_all_searched() {
    // Why: a single old service with acks=1 can lose records, even if the producers that were created first are safe.
    let scenario = format!(
        "cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2\nproducer p\nproducer old acks=1\nproduce p t value=x\nproduce old t value=x\nwait 1s\n"
    );
    assert_eq!(found_fault_kinds(search_spec(&scenario, &[FaultKind::Stop], 1)), [FaultKind::Stop]);
}

#[test]
fn a_consumer_that_crashes_comes_back_and_does_its_work_twice() {
    // Why: a consumer that stayed dead would never read a record twice, and the promise would seem to hold.
    let scenario = "cluster brokers=1 offsets.topic.num.partitions=1 offsets.topic.replication.factor=1\ntopic t replicas=1\nproducer p
        consumer c topics=t group=g\nwait 12s\n";
    let with = |kind: FaultKind| {
        let (promise, meanwhile) = (Promise::ReadOnce, commands(&["send p t value=x"]));
        found_fault_kinds(SearchSpec {
            promise,
            meanwhile,
            nodes: vec![NodeSelector::Role(NodeClass::Clients)],
            ..search_spec(scenario, &[kind], 1)
        })
    };
    assert_eq!(with(FaultKind::Kill), [FaultKind::Kill]);
    assert_eq!(with(FaultKind::Stop), []);
}

#[test]
fn records_of_compacted_topics_are_lost_as_well() {
    // Why: a compacted topic rejects records without a key. If nothing is written during the faults, "no loss found" is meaningless.
    let scenario = format!(
        "cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2 cleanup.policy=compact\nproducer p acks=1\nproduce p t key=k value=x\nwait 1s\n"
    );
    assert_eq!(found_fault_kinds(search_spec(&scenario, &[FaultKind::Stop], 1)), [FaultKind::Stop]);
}

#[test]
fn the_reduced_search_finds_the_same_faults_as_a_full_search() {
    // Why: "no loss" means something only if the instants and the states that the search skips are redundant.
    let scenario =
        format!("cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2\nproducer p acks=1 linger.ms=0\nproduce p t value=x\nwait 2s\n");
    let (mut losses, mut fewer_runs, mut runs) = (0, 0, 0);
    for (kind, node) in [FaultKind::Stop, FaultKind::Pause, FaultKind::Kill].into_iter().flat_map(|kind| [(kind, "1"), (kind, "2")]) {
        let (lasts, nodes) = ([SECOND, 5 * SECOND].map(FaultDuration::For).into(), vec![NodeSelector::Name(node.into())]);
        let usual = SearchSpec { lasts, nodes, ..search_spec(&scenario, &[kind], 1) };
        let (reduced, full) = (search(usual.clone()), search(SearchSpec { every_step: true, equal_states: true, ..usual }));
        assert_eq!(reduced.outcome(), full.outcome(), "{kind:?} {node}");
        losses += usize::from(full.found.is_some());
        (fewer_runs, runs) = (fewer_runs + reduced.levels[1].tally.run, runs + full.levels[1].tally.run);
    }
    assert!(losses > 0 && fewer_runs * 2 < runs, "{fewer_runs} of {runs} runs");
}

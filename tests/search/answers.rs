//! Tests what a search answers: when it has tested nothing, which clients and faults it uses by default, and what it names as unsafe.

use super::{SAFE, commands, found_faults, search, search_spec};
use kafka_playground::lab::player::Player;
use kafka_playground::language::command::Promise;
use kafka_playground::scenario::error::ScenarioError;
use kafka_playground::search::evidence::{NotTestedReason, SearchOutcome};
use kafka_playground::search::fault::{FaultDuration, FaultKind, NodeSelector};
use kafka_playground::search::report::{SearchReport, SearchSpec, Shard};
use kafka_playground::search::risks::{self, RiskKind};
use kafka_playground::search::{FaultSearch, SearchError};
use kafka_playground::sim::SECOND;
use kafka_playground::text::Lang;
use kafka_playground::text::search::{describe_no_violation, describe_own_clients, untried_labels};
use kafka_playground::world::World;

fn with_short_crashes(scenario: &str) -> SearchSpec {
    SearchSpec { lasts: vec![FaultDuration::For(SECOND)], ..search_spec(scenario, &[FaultKind::Kill], 1) }
}

#[test]
fn a_safe_cluster_survives_every_kind_of_single_fault() {
    // Why: the default answer once left out power loss and lost disks, which are the faults that destroy data.
    let report = search(SearchSpec { random_within_scope: 40, ..SearchSpec::new(SAFE) });
    assert_eq!((report.outcome(), report.tried_kinds().len(), &report.risks[..]), (SearchOutcome::Kept, FaultKind::ALL.len(), &[][..]));
    let runs = report.levels[1].tally.run + report.random.run - report.evidence.open_runs;
    assert_eq!(describe_no_violation(Lang::En, &report), format!("No loss in {runs} runs"));
    assert!(untried_labels(Lang::En, &report).contains(&"faults of controllers".to_owned()));
}

#[test]
fn a_cluster_without_clients_is_searched_with_those_of_the_search() {
    // Why: a pasted cluster has none, and its weak topic need not be the first.
    let pasted = "cluster brokers=3\ntopic orders partitions=3 replication=3 min.insync.replicas=2\ntopic audit replicas=2/3\n";
    for clients in ["", "producer p\nproduce p orders\n"] {
        let report = search(search_spec(&format!("{pasted}{clients}"), &[FaultKind::PowerLoss], 1));
        assert_eq!(found_faults(&report), ["power-loss 2"], "{clients}");
        assert!(describe_own_clients(Lang::En, &report).is_some());
        let replay = Player::open(&report.found.expect("a loss").scenario).expect("a scenario");
        assert!(replay.lab.review().report.lost_count() > 0);
    }
    let report = search(SearchSpec { promise: Promise::NothingReadLost, ..with_short_crashes(SAFE) });
    assert_eq!((report.outcome(), report.own_clients.len()), (SearchOutcome::Kept, 1));
}

#[test]
fn the_mildest_fault_is_found_first() {
    // Why: "a lost disk is enough" would hide that a planned restart is.
    let report = search(SearchSpec::new(&SAFE.replace("producer p1", "producer p1 acks=1")));
    assert_eq!(found_faults(&report), ["stop 1"]);
    assert_eq!(report.levels[1].tally.broken, 1);
}

#[test]
fn a_search_that_has_tested_nothing_says_so() {
    // Why: a pipeline takes "no loss" for an all-clear.
    let reason = |spec| match search(spec).outcome() {
        SearchOutcome::NotTested(reason) => reason,
        outcome => panic!("{outcome:?}"),
    };
    let refused = with_short_crashes(&format!("{SAFE}topic other replication=5\n"));
    assert!(matches!(reason(refused.clone()), NotTestedReason::Refused(_)));
    assert_eq!(search(SearchSpec { ignores_refusals: true, ..refused }).outcome(), SearchOutcome::Kept);
    assert_eq!(reason(with_short_crashes("cluster brokers=3\n")), NotTestedReason::NothingWritten);
    assert_eq!(reason(with_short_crashes(&SAFE.replace("p1", "p1 acks=0"))), NotTestedReason::NothingWritten);
    assert_eq!(reason(SearchSpec { promise: Promise::EffectOnce, ..with_short_crashes(SAFE) }), NotTestedReason::NothingToCheck);
    assert_eq!(reason(search_spec(SAFE, &[], 1)), NotTestedReason::NoFaultStruck);
    let mut stopped = FaultSearch::new(with_short_crashes(SAFE), Shard::ALL).expect("a search");
    while stopped.report().evidence.kept_runs < 3 && stopped.advance(1_000) {}
    assert_eq!(stopped.report().outcome(), SearchOutcome::NotTested(NotTestedReason::Unfinished));
}

#[test]
fn earlier_harm_is_not_held_against_a_changed_cluster() {
    // Why: after watching the loss and setting acks=all, the user got "Not tested: the promise was already broken".
    let found = search(search_spec(&SAFE.replace("p1", "p1 acks=1"), &[FaultKind::Stop], 1)).found.expect("a loss");
    let end = found.scenario.lines().last().expect("the time of its end");
    let changed = format!("{}{end} close p1\n{end} producer p2 acks=all\nwait 5s\n", found.scenario);
    assert_eq!(search(with_short_crashes(&changed)).outcome(), SearchOutcome::Kept);
}

#[test]
fn unsafe_settings_are_named_from_the_configuration() {
    // Why: most of them need two faults, so a search with single faults finds no loss.
    let scenario = "cluster brokers=4 racks=a,a,b,b offsets.topic.replication.factor=1\ntopic safe replicas=1,3,4 min.insync.replicas=2\ntopic alone replicas=1\n\
        topic local replicas=1,2 min.insync.replicas=2\ntopic lax replicas=1,3 unclean.leader.election.enable=true\n\
        producer all\nproducer one acks=1\nproducer none acks=0\nconsumer c topics=safe group=g\nwait 1s\n";
    let found = Vec::from_iter(
        risks::find(&World::from_scenario(scenario).expect("a scenario")).into_iter().map(|it| (it.kind, it.names.join(","))),
    );
    let expected = [
        (RiskKind::NoAcks, "none"),
        (RiskKind::LeaderAcks, "one"),
        (RiskKind::OneReplica, "alone"),
        (RiskKind::OneInternalReplica, "__consumer_offsets"),
        (RiskKind::OneRack, "local"),
        (RiskKind::UncleanElections, "lax"),
        (RiskKind::MinIsrOfOne, "lax"),
    ];
    assert_eq!(found, expected.map(|(kind, names)| (kind, names.to_owned())));
}

#[test]
fn only_the_brokers_that_a_partition_depends_on_fail_systematically() {
    // Why: failing every broker and link of a large cluster takes hours, and shows nothing that three of its brokers do not show.
    let scenario = "cluster brokers=12\ntopic orders partitions=60 replication=3 min.insync.replicas=2\nproducer p1\nwait 8s\n";
    let search = FaultSearch::new(search_spec(scenario, &[FaultKind::Cut, FaultKind::Kill], 1), Shard::ALL).expect("a search");
    assert_eq!((search.report().faults.len(), search.report().left_out.brokers), (6, 9));
}

#[test]
fn faults_outlast_each_timeout() {
    // Why: a fault that ends before a timeout never shows what happens after that timeout.
    let seconds = |scenario: &str| {
        let search = FaultSearch::new(search_spec(scenario, &[], 0), Shard::ALL).expect("a search");
        Vec::from_iter(search.report().durations.iter().filter_map(|lasts| Some(lasts.finite()? / SECOND)))
    };
    assert_eq!(seconds(SAFE), [1, 15, 50, 150]);
    assert!(seconds(&SAFE.replace("brokers=3", "brokers=3 replica.lag.time.max.ms=200000")).contains(&330));
    // A timeout of 25 days is meant never to expire.
    assert_eq!(seconds(&SAFE.replace("p1", "p1 delivery.timeout.ms=2147483647")), [1, 15, 50]);
}

#[test]
fn shards_of_different_sizes_must_leave_no_gap() {
    // Why: the first third and the second half counted as the whole search.
    let report = search(search_spec(SAFE, &[FaultKind::Kill], 0));
    let covers = |shards: &[(u64, u64)]| {
        let shares = shards.iter().map(|&(index, of)| Shard { index, of }).collect();
        SearchReport { shares, ..report.clone() }.covers_all_shards()
    };
    assert!(!covers(&[(0, 3), (1, 2), (2, 3)]) && !covers(&[(1, 2)]));
    assert!(covers(&[(0, 2), (1, 3), (2, 3)]) && covers(&[(0, 1)]));
}

#[test]
fn random_runs_beyond_the_scope_have_more_faults() {
    // Why: this loss needs two, and the search was allowed none.
    let scenario = "cluster brokers=2\ntopic t replicas=1,2 unclean.leader.election.enable=true\nproducer p\nwait 2s\n";
    let report = search(SearchSpec { random: 200, ..search_spec(scenario, &[FaultKind::Kill], 0) });
    assert!(found_faults(&report).len() >= 2 && report.random.broken == 1 && report.levels.len() == 1, "{:?}", report.found);
}

#[test]
fn the_replay_of_a_scenario_that_ends_with_an_answer_has_its_faults() {
    // Why: the faults were read as part of the answer, and the replay kept every promise.
    let scenario = "cluster brokers=1\ntopic t replicas=1\nproducer p\nproduce p t value=a\n----\nt-0@0\n";
    let found = search(search_spec(scenario, &[FaultKind::LoseDisk], 1)).found.expect("a loss");
    assert_eq!(Player::open(&found.scenario).expect("a scenario").lab.review().report.fault_count(), 1);
}

#[test]
fn an_invalid_search_spec_is_rejected_with_a_reason() {
    let wrong = |question: SearchSpec| FaultSearch::new(question, Shard::ALL).err();
    assert!(matches!(wrong(SearchSpec::new("")), Some(SearchError::Scenario(ScenarioError { line: 1, .. }))));
    assert!(matches!(wrong(SearchSpec::new("cluster brokers=2\nkil 1")), Some(SearchError::Scenario(ScenarioError { line: 2, .. }))));
    let usual = SearchSpec::new("cluster brokers=2");
    assert!(matches!(wrong(SearchSpec { nodes: vec![NodeSelector::Name("5".into())], ..usual.clone() }), Some(SearchError::Nodes(_))));
    assert!(matches!(wrong(SearchSpec { meanwhile: commands(&["send p t"]), ..usual }), Some(SearchError::Meanwhile(_, _))));
    assert!(matches!(kafka_playground::search::parse_promise("promise nothing").err(), Some(SearchError::Promise(_, _))));
}

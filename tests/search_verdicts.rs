//! Tests what the search concludes: when it is an all-clear and when not, and which faults and traffic are in its scope.

use kafka_playground::lab::player::Player;
use kafka_playground::language::command::Promise;
use kafka_playground::search::FaultSearch;
use kafka_playground::search::evidence::{NotTestedReason, SearchOutcome};
use kafka_playground::search::fault::{FaultDuration, FaultKind, NodeSelector};
use kafka_playground::search::report::{SearchReport, SearchSpec, Shard};
use kafka_playground::search::trials::{RemedyResult, RemedyTrials};
use kafka_playground::sim::SECOND;
use kafka_playground::text::Lang;
use kafka_playground::text::search::{describe_no_violation, describe_search_evidence};

pub(crate) const SAFE: &str = "cluster brokers=3\ntopic orders replicas=1,2,3 min.insync.replicas=2\nproducer p1\nwait 8s\n";
pub(crate) const UNCLEAN: &str = "cluster brokers=2\ntopic orders replicas=1,2 unclean.leader.election.enable=true\nproducer p1\nwait 8s\n";
pub(crate) const ONE_REPLICA: &str = "cluster brokers=1\ntopic orders replicas=1\nproducer p1\nwait 8s\n";

/// A search with few random runs, because they take longer than the systematic cases.
pub(crate) fn spec(scenario: &str, kinds: &[FaultKind], faults: usize) -> SearchSpec {
    SearchSpec { kinds: kinds.to_vec(), faults, random_within_scope: 12, ..SearchSpec::new(scenario) }
}

/// Runs the search to its end, or until it finds the first broken promise.
pub(crate) fn search(spec: SearchSpec) -> SearchReport {
    let mut search = FaultSearch::new(spec, Shard::ALL).expect("a search");
    while search.level().tally.broken == 0 && search.advance(100_000) {}
    search.finish();
    search.report().clone()
}

pub(crate) fn found_faults(report: &SearchReport) -> Vec<&str> {
    report.found.iter().flat_map(|found| &found.steps).map(|step| &*step.line).collect()
}

pub(crate) fn headline(spec: SearchSpec) -> String {
    describe_no_violation(Lang::En, &search(spec))
}

pub(crate) fn remedies(report: &SearchReport) -> Vec<RemedyResult> {
    let mut trials = RemedyTrials::new(report, Shard::ALL).expect("a search");
    while trials.advance(100_000) {}
    trials.results()
}

pub(crate) fn remedy<'a>(all: &'a [RemedyResult], setting: &str) -> &'a RemedyResult {
    all.iter().find(|result| result.setting == setting).unwrap_or_else(|| panic!("{setting} is not among {all:#?}"))
}

/// Completes the trial of only one remedy. Searching again with each of the others can take minutes.
pub(crate) fn try_remedy(report: &SearchReport, setting: &str) -> RemedyResult {
    let mut all = RemedyTrials::new(report, Shard::ALL).expect("a search");
    while all.results().iter().all(|result| result.setting != setting) && all.advance(100_000) {}
    let shard = Shard { index: remedy(&all.results(), setting).index as u64, of: u64::MAX };
    let mut one = RemedyTrials::new(report, shard).expect("a search");
    while one.advance(100_000) {}
    remedy(&one.results(), setting).clone()
}

#[test]
fn a_search_that_rests_on_nothing_is_no_all_clear() {
    // Why: each of these once said "No loss found".
    let kill = |scenario: &str| spec(scenario, &[FaultKind::Kill], 1);
    let refused = headline(kill("cluster brokers=2\ntopic orders partitions=6 replication=3\nproducer p1 acks=1\n"));
    assert!(
        refused.starts_with("Not tested: Kafka refused “topic orders partitions=6 replication=3” with INVALID_REPLICATION"),
        "{refused}"
    );
    let unanswered = headline(kill(&SAFE.replace("producer p1", "producer p1 acks=0")));
    assert!(
        unanswered.starts_with("Not tested: records that are sent with acks=0 are never acknowledged, and the faults lost"),
        "{unanswered}"
    );
    assert_eq!(headline(SearchSpec { promise: Promise::ReadOnce, ..kill(SAFE) }), "Not tested: no consumer reads the records");
    assert_eq!(headline(kill(&SAFE.replace("producer p1\n", ""))), "Not tested: no producer sends records");
    let rejected = headline(kill(&format!("{SAFE}stop 2\nstop 3\n")));
    assert_eq!(rejected, "Not tested: even without a fault, no record was acknowledged in orders-0");
    assert_eq!(
        headline(kill(&format!("{SAFE}on Produce order kill 1\n"))),
        "Not tested: “on Produce order kill 1” had no effect in any run"
    );
    let unsafe_one = headline(kill(&format!("{SAFE}producer q acks=1 max.request.size=10\n")));
    assert_eq!(unsafe_one, "Not tested: even without a fault, no record of q was acknowledged");
    let elsewhere = SearchSpec { nodes: vec![NodeSelector::Name("3".into())], ..kill(&UNCLEAN.replace("brokers=2", "brokers=3")) };
    assert_eq!(search(elsewhere).outcome(), SearchOutcome::NotTested(NotTestedReason::NoFaultStruck));
}

#[test]
fn a_search_that_is_stopped_is_no_all_clear() {
    // Why: the cases that lose a record may be the ones that were not reached.
    let mut search = FaultSearch::new(SearchSpec::new(SAFE), Shard::ALL).expect("a search");
    while search.level().faults < 2 && search.level().tally.run < 5 && search.advance(1_000) {}
    search.finish();
    assert_eq!(search.report().outcome(), SearchOutcome::NotTested(NotTestedReason::Unfinished));

    // One shard can finish before another has begun.
    let shard = |index| FaultSearch::new(spec(SAFE, &[FaultKind::Kill], 1), Shard { index, of: 2 }).expect("a search");
    let mut finished = shard(0);
    while finished.advance(100_000) {}
    let mut merged = finished.report().clone();
    merged.merge(shard(1).report().clone()).expect("shards of one search");
    assert_eq!(merged.outcome(), SearchOutcome::NotTested(NotTestedReason::Unfinished));
}

#[test]
fn an_all_clear_says_what_it_rests_on_and_what_it_left_out() {
    // Why: a topic with one replica survives all default faults, because none of them destroys data.
    let report = search(spec(ONE_REPLICA, &FaultKind::DEFAULTS, 1));
    assert_eq!(report.outcome(), SearchOutcome::Kept);
    assert_eq!(
        describe_no_violation(Lang::En, &report),
        "No loss found, but power loss and lost disks, which destroy data, were not tried"
    );
    let evidence = describe_search_evidence(Lang::En, &report);
    assert!(evidence.starts_with("Without a fault: 2 records acknowledged in orders-0, 0 read. 4 of 4 faults struck."), "{evidence}");
    assert_eq!(headline(spec(SAFE, &FaultKind::DESTRUCTIVE, 1)), "No loss found");
    let with_stopped = format!("{ONE_REPLICA}producer late acks=1\nkill late");
    assert_eq!(search(spec(&with_stopped, &[FaultKind::Stop], 1)).left_out.stopped_producers, ["late"]);
}

#[test]
fn a_transactional_producer_writes_in_a_transaction() {
    // Why: without `begin`, none of its sends succeeded, and so nothing could be lost.
    let scenario = ONE_REPLICA.replace("producer p1", "producer p1 transactional.id=t");
    assert_eq!(found_faults(&search(spec(&scenario, &[FaultKind::LoseDisk], 2))), ["lose-disk 1"]);
}

#[test]
fn a_leader_is_killed_after_the_isr_has_shrunk() {
    // Why: the records are acknowledged only once the ISR has shrunk to the leader, and the ack must reach the producer before the leader
    // dies. The search missed that instant, and its default faults were too short to shrink an ISR. Real Kafka loses these records too.
    for lasts in [vec![FaultDuration::For(60 * SECOND)], Vec::new()] {
        let report = search(SearchSpec { spared: vec!["kill 2".into()], lasts, ..spec(UNCLEAN, &[FaultKind::Cut, FaultKind::Kill], 2) });
        assert_eq!(found_faults(&report), ["cut 1 2", "kill 1"]);
        let replayed = Player::open(&report.found.expect("a loss").scenario).expect("a scenario");
        assert!(replayed.lab.world().ledger.lost_after_ack().count() > 0);
    }
}

#[test]
fn faults_outlast_each_timeout_and_can_be_permanent() {
    // Why: a fault that ends before a timeout never shows what happens after that timeout.
    let seconds =
        |scenario: &str| Vec::from_iter(search(spec(scenario, &[], 0)).durations.iter().map(|lasts| Some(lasts.finite()? / SECOND)));
    assert_eq!(seconds(SAFE), [Some(1), Some(15), Some(50), Some(150), None]);
    assert!(seconds(&SAFE.replace("brokers=3", "brokers=3 replica.lag.time.max.ms=200000")).contains(&Some(330)));
    let promise = Promise::OnlineWithin(100 * SECOND);
    let found = search(SearchSpec { promise, ..spec(ONE_REPLICA, &[FaultKind::Kill], 1) }).found.expect("a long outage");
    assert!(found.steps[0].lasts > FaultDuration::For(100 * SECOND), "{:?}", found.steps);
}

#[test]
fn a_rack_and_an_isolated_broker_are_one_fault_each() {
    // Why: both happen at once in real life, but took several faults in the search. Only the second partition is in a single rack.
    let racks = "cluster brokers=4 racks=a,a,b,b\ntopic orders replicas=1,3/3,4 min.insync.replicas=2\nproducer p1\nwait 8s\n";
    assert_eq!(found_faults(&search(spec(racks, &[FaultKind::PowerLoss], 1))), ["power-loss rack b"]);
    let without = SearchSpec { spared: vec!["rack b".into()], ..spec(racks, &[FaultKind::PowerLoss], 1) };
    assert_eq!(search(without).outcome(), SearchOutcome::Kept);
    let early_acks = SAFE.replace("producer p1", "producer p1 acks=1");
    assert_eq!(found_faults(&search(spec(&early_acks, &[FaultKind::Isolate], 1))), ["isolate 1"]);
}

#[test]
fn traffic_goes_to_partitions_that_the_faults_can_hurt() {
    // Why: the search wrote to the first partition, whichever brokers were allowed to fail.
    let scenario = "cluster brokers=3\ntopic orders replicas=1/2/3\nproducer p1\nproduce p1 orders partition=0 value=a\n";
    let report = search(SearchSpec { nodes: vec![NodeSelector::Name("3".into())], ..spec(scenario, &[FaultKind::LoseDisk], 1) });
    assert_eq!((found_faults(&report), &report.evidence.written[..]), (vec!["lose-disk 3"], &["orders-2".to_owned()][..]));
}

#[test]
fn only_the_brokers_that_a_partition_depends_on_fail() {
    // Why: failing every broker and link of a large cluster takes hours, and shows nothing that three of its brokers do not show.
    let scenario = "cluster brokers=12\ntopic orders partitions=60 replication=3 min.insync.replicas=2\nproducer p1\nwait 8s\n";
    let search = FaultSearch::new(SearchSpec::new(scenario), Shard::ALL).expect("a search");
    assert_eq!((search.report().faults.len(), search.report().left_out.brokers), (15, 9));
}

#[test]
fn the_found_faults_are_in_scope_and_a_milder_form_is_separate() {
    // Why: the search showed two planned restarts, and listed planned restarts as not tried.
    let report = search(spec(UNCLEAN, &[FaultKind::Cut, FaultKind::Kill], 2));
    assert!(report.found.expect("a loss").kinds.iter().all(|kind| report.question.kinds.contains(kind)));
    assert!(report.milder.expect("a milder form").kinds.contains(&FaultKind::Stop));
}

#[test]
fn a_site_fails_with_its_controllers() {
    // Why: two data centres look safe as long as the controllers are in neither of them.
    let sites = "cluster brokers=4 racks=a,a,b,b controllers=3 controller-racks=a,a,b\n\
                 topic orders replicas=1,3,2,4 min.insync.replicas=2\nproducer p1\nwait 8s\n";
    for promise in [Promise::OnlineWithin(30 * SECOND), Promise::WriteWithin(30 * SECOND)] {
        assert_eq!(found_faults(&search(SearchSpec { promise, ..spec(sites, &[FaultKind::Kill], 1) })), ["kill rack a"]);
    }
    let (promise, lasts) = (Promise::OnlineWithin(30 * SECOND), vec![FaultDuration::For(40 * SECOND)]);
    let report = search(SearchSpec { promise, lasts, ..spec(sites, &[FaultKind::Kill], 1) });
    assert_eq!(try_remedy(&report, "controllers=3 controller-racks=a,b,new-1").helps(), Some(true));
}

#[test]
fn an_all_clear_says_that_rack_failures_spared_the_controllers() {
    // Why: the operator took "kill rack a" for the failure of a site, which would also have taken its controllers.
    let warns = |racks: &str| {
        let scenario = format!("cluster brokers=4 controllers=3 {racks}\ntopic orders replicas=1,3,2,4\nproducer p1\nwait 8s\n");
        let said = headline(SearchSpec { lasts: vec![FaultDuration::For(SECOND)], ..spec(&scenario, &[FaultKind::Kill], 1) });
        assert!(said.starts_with("No loss found"), "{said}");
        said.contains("assumed to be elsewhere")
    };
    assert_eq!(["racks=a,a,b,b", "racks=a,a,b,b controller-racks=a,a,b", ""].map(warns), [true, false, false]);
}

#[test]
fn acks_1_is_never_called_safe() {
    // Why: a single fault loses such a record only if its ack wins a race, which it may never do in the runs that are tried.
    for seed in 0..8 {
        let scenario = format!("cluster brokers=3 combined=1,2,3 seed={seed}\ntopic orders replicas=1,2,3\nproducer p1 acks=1\nwait 8s\n");
        assert_eq!(found_faults(&search(spec(&scenario, &[FaultKind::Isolate], 1))), ["isolate 1"], "seed {seed}");
    }
    let headline = headline(spec(&SAFE.replace("producer p1", "producer p1 acks=1"), &[FaultKind::Cut], 1));
    assert!(headline.ends_with("so other timing can lose them"), "{headline}");
}

#[test]
fn partitions_differ_if_their_brokers_do() {
    // Why: only the first of two partitions was examined, although a setting or a fault in force made the second one unsafe.
    let lasts = || vec![FaultDuration::For(15 * SECOND)];
    let flushes = "cluster brokers=2\ntopic t replicas=1/2\nconfig broker=1 log.flush.interval.messages=1\nproducer p\nwait 1s\n";
    assert_eq!(found_faults(&search(SearchSpec { lasts: lasts(), ..spec(flushes, &[FaultKind::PowerLoss], 1) })), ["power-loss 2"]);
    let moves = "cluster brokers=3\ntopic t replicas=1,2/1,2\nproducer p\nafter 1s reassign t-1 3\n";
    assert_eq!(found_faults(&search(SearchSpec { lasts: lasts(), ..spec(moves, &[FaultKind::LoseDisk], 1) })), ["lose-disk 3"]);
    for fault in ["cut 3 4", "fail 4 t-1", "kill 4"] {
        let scenario = format!("cluster brokers=4\ntopic t replicas=1,2/3,4\nwait 1s\n{fault}\nproducer p\nwait 1s\n");
        assert_eq!(found_faults(&search(SearchSpec { lasts: lasts(), ..spec(&scenario, &[FaultKind::LoseDisk], 1) })), ["lose-disk 3"]);
    }
}

#[test]
fn a_broker_that_is_stopped_briefly_comes_back() {
    // Why: its shutdown takes longer than the fault, so the start was refused and the broker stayed down.
    let brief = spec(&SAFE.replace("1,2,3 min.insync.replicas=2", "1"), &[FaultKind::Stop], 1);
    let spec = SearchSpec { promise: Promise::OnlineWithin(30 * SECOND), lasts: vec![FaultDuration::For(SECOND)], ..brief };
    assert_eq!(search(spec).outcome(), SearchOutcome::Kept);
}

#[test]
fn a_wait_is_tried_at_other_times_of_a_periodic_check() {
    // Why: the leader looks for lagging followers every 15 s, so the verdict depended on how long the scenario happened to wait.
    let (promise, lasts) = (Promise::WriteWithin(40 * SECOND), vec![FaultDuration::For(50 * SECOND)]);
    let report = search(SearchSpec { promise, lasts, ..spec(SAFE, &[FaultKind::Cut], 1) });
    let replay = Player::open(&report.found.expect("a violation").scenario).expect("a scenario");
    assert!(!replay.lab.review().has_passed());
    // The time until the controller notices a crash depends on the last heartbeat.
    for wait in ["5s", "6s"] {
        let scope = spec(&SAFE.replace("8s", wait), &[FaultKind::Kill], 1);
        assert_eq!(found_faults(&search(SearchSpec { promise: Promise::WriteWithin(10 * SECOND), ..scope })), ["kill 1"], "{wait}");
    }
}

#[test]
fn faults_are_also_tried_after_what_the_scenario_has_set_in_motion() {
    // Why: the runs ended before a reassignment had finished, and before a cut link had shrunk the ISR.
    let moves = format!("{}produce p1 orders value=a\nslow 1 4 latency=2s\nreassign orders-0 4\n", SAFE.replace("brokers=3", "brokers=4"));
    let lasts = vec![FaultDuration::For(50 * SECOND)];
    assert_eq!(found_faults(&search(SearchSpec { lasts: lasts.clone(), ..spec(&moves, &[FaultKind::LoseDisk], 1) })), ["lose-disk 4"]);
    let cut = "cluster brokers=3\ntopic orders replicas=1,2\nproducer p1 acks=1\nwait 8s\ncut 1 2\n";
    let promise = Promise::OnlineWithin(20 * SECOND);
    assert_eq!(found_faults(&search(SearchSpec { promise, lasts, ..spec(cut, &[FaultKind::Kill], 1) })), ["kill 1"]);
}

#[test]
fn a_producer_that_can_fail_has_traffic_of_its_own() {
    // Why: an equal producer wrote in its place, so its fault hit nothing.
    let (nodes, lasts) = (vec![NodeSelector::Name("p2".into())], vec![FaultDuration::For(50 * SECOND)]);
    let scope = spec(&format!("{SAFE}producer p2\n"), &[FaultKind::Pause], 1);
    assert_eq!(found_faults(&search(SearchSpec { promise: Promise::WriteWithin(20 * SECOND), nodes, lasts, ..scope })), ["pause p2"]);
}

#[test]
fn controllers_with_empty_disks_may_win_the_election() {
    // Why: they do so in one run of twenty, and the search tried too few to see it.
    let scenario = "cluster brokers=3 racks=a,a,b combined=1,2,3\ntopic orders replicas=1,3 min.insync.replicas=2\nproducer p1\nwait 8s\n";
    assert_eq!(found_faults(&search(spec(scenario, &[FaultKind::LoseDisk], 1))), ["lose-disk rack a"]);
    let unharmed = SearchSpec { promise: Promise::StoredOnce, ..spec(scenario, &[FaultKind::LoseDisk], 1) };
    assert_eq!(search(unharmed).outcome(), SearchOutcome::NotTested(NotTestedReason::ElectionRace));
}

#[test]
fn a_flushed_partition_does_not_stand_for_one_with_unflushed_records() {
    // Why: both had the same settings, so the only broker with something to lose never failed.
    let scenario = "cluster brokers=2\ntopic orders replicas=1/2\nproducer p1\nproduce p1 orders partition=1 value=old\n\
        config orders flush.messages=1\nproduce p1 orders partition=0 value=new\nwait 8s\n";
    assert_eq!(found_faults(&search(spec(scenario, &[FaultKind::PowerLoss], 1))), ["power-loss 2"]);
}

#[test]
fn a_fault_also_strikes_while_a_request_is_on_its_way() {
    // Why: no fact marks the sending of a request, so the search went from `send()` straight to the append.
    let scenario = "cluster brokers=5 seed=1007 offsets.topic.num.partitions=3\ntopic o replicas=2,5,3/1,2,3\nproducer p retries=0\n\
        consumer c topics=o group=g group.protocol=consumer\nwait 12s\n";
    let lasts = vec![FaultDuration::For(50 * SECOND)];
    let report = search(SearchSpec { promise: Promise::KeyOrder, lasts, ..spec(scenario, &[FaultKind::PowerLoss], 1) });
    assert_eq!(report.outcome(), SearchOutcome::Broken);
    // TCP repeats the opening of a connection after one second and after three, so a short outage can triple.
    let (scenario, lasts) = ("cluster brokers=3\ntopic o replicas=2\nproducer p\nwait 12s\n", vec![FaultDuration::For(SECOND)]);
    let report = search(SearchSpec { promise: Promise::WriteWithin(2 * SECOND), lasts, ..spec(scenario, &[FaultKind::Isolate], 1) });
    assert_eq!(report.outcome(), SearchOutcome::Broken);
}

#[test]
fn the_search_writes_behind_an_open_transaction() {
    // Why: the plain records always came first, so a transactional producer that crashed seemed to delay no one.
    let scenario =
        format!("{SAFE}producer tx transactional.id=t\nconsumer c topics=orders group=g isolation.level=read_committed\nwait 10s\n");
    let nodes = vec![NodeSelector::Name("tx".into())];
    let report = search(SearchSpec { promise: Promise::ReadWithin(20 * SECOND), nodes, ..spec(&scenario, &[FaultKind::Kill], 1) });
    assert_eq!(found_faults(&report), ["kill tx"]);
}

#[test]
fn a_wait_that_began_in_the_scenario_goes_on_in_the_search() {
    // Why: the clock began anew at the scenario's end, so a wait of 37 s kept a promise of 30 s.
    let (limit, reader) = (30 * SECOND, "consumer c topics=orders group=g\nwait 10s\npoll c off\nproduce p1 orders");
    for (promise, fault, end) in [
        (Promise::WriteWithin(limit), "cut 1 p1\nsend p1 orders", "heal"),
        (Promise::OnlineWithin(limit), "kill 1", "start 1"),
        (Promise::ReadWithin(limit), reader, "poll c on"),
    ] {
        let report = search(SearchSpec { promise, ..spec(&format!("{ONE_REPLICA}{fault}\nwait 25s\nafter 10s {end}\n"), &[], 0) });
        assert_eq!(report.outcome(), SearchOutcome::Broken, "{fault}");
    }
}

#[test]
fn the_search_finds_a_record_that_waits_for_flush_messages() {
    // Why: a new producer put both of its records into one batch, which was flushed before the ack.
    for count in 2..=6 {
        for acks in ["1", "all"] {
            let scenario = format!("cluster brokers=1\ntopic t flush.messages={count}\nproducer p acks={acks}\nwait 8s\n");
            assert_eq!(search(spec(&scenario, &[FaultKind::PowerLoss], 1)).outcome(), SearchOutcome::Broken, "{scenario}");
        }
    }
}

#[test]
fn a_fault_is_tested_with_writes_that_follow_its_timeouts() {
    // Why: a leader that is cut off from the controller works as usual until it is fenced, nine seconds after the first traffic is over. On
    // Kafka 4.4.0, a write with acks=all then timed out after two minutes.
    let reader = "consumer c topics=orders group=g auto.offset.reset=earliest\nwait 6s\n";
    for (producer, promise) in
        [("", "write-within 20s"), ("", "read-within 60s"), ("transactional.id=t", "write-within 20s"), ("acks=1", "nothing-lost")]
    {
        let earlier = if producer.starts_with("transactional") { "" } else { "produce p1 orders value=a\n" };
        let scenario = SAFE.replace("producer p1", &format!("producer p1 {producer}")) + earlier + reader;
        let report = search(SearchSpec {
            promise: kafka_playground::search::parse_promise(&format!("promise {promise}")).expect("a promise"),
            nodes: ["1", "3001"].map(|name| NodeSelector::from(name.to_owned())).to_vec(),
            ..spec(&scenario, &[FaultKind::Cut], 1)
        });
        assert_eq!(found_faults(&report), ["cut 1 3001"], "{producer}, {promise}");
        let found = report.found.expect("a run").scenario;
        let is_late = found.contains("-late") || found.contains("rate p1");
        assert!(is_late && !Player::open(&found).expect("a scenario").lab.review().has_passed(), "{found}");
    }
}

#[test]
fn a_short_crash_ends_with_zookeeper_too() {
    // Why: the one start came while the old session lived, so the broker exited, and "for 10 s" was for good.
    let scenario = "cluster brokers=3 profile=3.9-zk\ntopic t replicas=1,2,3 min.insync.replicas=3\nproducer p\nwait 8s\n";
    let (promise, lasts) = (Promise::WriteWithin(60 * SECOND), vec![FaultDuration::For(10 * SECOND)]);
    assert_eq!(search(SearchSpec { promise, lasts, ..spec(scenario, &[FaultKind::Kill], 1) }).outcome(), SearchOutcome::Kept);
}

#[test]
fn the_traffic_of_a_transactional_producer_raises_no_false_alarm() {
    // Why: a producer once refused the transaction that followed a delayed commit, and never made a commit that was due during its pause.
    let scenario = SAFE.replace("producer p1", "producer p1 transactional.id=t");
    for (kind, nodes) in [(FaultKind::Stop, "brokers"), (FaultKind::Pause, "clients")] {
        let (nodes, lasts) = (vec![NodeSelector::from(nodes.to_owned())], vec![FaultDuration::For(SECOND)]);
        let report = search(SearchSpec { promise: Promise::WriteWithin(30 * SECOND), nodes, lasts, ..spec(&scenario, &[kind], 1) });
        assert_eq!(report.outcome(), SearchOutcome::Kept, "{:?}", report.found);
    }
    let paused =
        "pause p1\nafter 1s begin p1\nafter 2s send p1 orders\nafter 3s commit p1\nwait 4s\nresume p1\nwait 2s\npromise nothing-lost\n";
    assert!(Player::open(&format!("{scenario}{paused}")).expect("a scenario").lab.review().has_passed());
}

#[test]
fn partitions_differ_if_their_clients_depend_on_other_replicas() {
    // Why: only the partition that was led by the coordinator, or read from its leader, was examined, and it hid the harm to the others.
    let topic = "topic a replicas=1,2,3/2,3,1/3,1,2 min.insync.replicas=2";
    let transactional = format!("cluster brokers=3\n{topic}\nproducer p transactional.id=x\nwait 5s\n");
    let report = search(SearchSpec { promise: Promise::WriteWithin(100 * SECOND), ..spec(&transactional, &[FaultKind::Isolate], 1) });
    assert_eq!(found_faults(&report), ["isolate 1"]);
    let near = format!(
        "cluster brokers=3 racks=a,b,c replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector\n{topic}\n\
         producer p\nconsumer c topics=a group=g auto.offset.reset=earliest client.rack=a\nwait 10s\n"
    );
    let report = search(SearchSpec { promise: Promise::ReadWithin(60 * SECOND), ..spec(&near, &[FaultKind::Cut], 1) });
    assert_eq!(report.outcome(), SearchOutcome::Broken);
}

#[test]
fn a_transaction_that_waits_for_the_previous_one_is_no_failed_write() {
    // Why: the search writes one transaction to each partition, and a short pause delays the first beyond the beginning of the second.
    let scenario = "cluster brokers=3\ntopic a replicas=1,2,3/2,3,1 min.insync.replicas=2\nproducer p transactional.id=x\nwait 5s\n";
    let short = SearchSpec { lasts: vec![FaultDuration::For(2 * SECOND)], ..spec(scenario, &[FaultKind::Pause], 1) };
    let report = search(SearchSpec { promise: Promise::WriteWithin(10 * SECOND), ..short });
    assert_eq!((report.outcome(), &report.evidence.written[..]), (SearchOutcome::Kept, &["a-0", "a-1"].map(String::from)[..]));
}

#[test]
fn the_traffic_follows_the_faults_that_the_scenario_has_left_behind() {
    // Why: the records were replicated before these faults had shrunk the ISR, so no further fault could lose one.
    for rest in ["fail 2 orders-0", "after 3s stop 2\nafter 60s start 2", "after 3s cut 1 2"] {
        let report = search(spec(&format!("{UNCLEAN}{rest}\n"), &[FaultKind::Kill], 1));
        assert_eq!(found_faults(&report), ["kill 1"], "{rest}");
    }
    let closed = search(spec(&format!("{SAFE}after 3s close p1\n"), &[FaultKind::Kill], 1));
    assert_eq!(closed.outcome(), SearchOutcome::Kept);
}

#[test]
fn a_scenario_with_more_changes_than_the_traffic_can_follow_is_no_all_clear() {
    // Why: the search writes nothing after the twelfth change, so it does not test the time in which broker 2 is stopped.
    let harmless: String = (1..=13).map(|second| format!("after {second}s cut p1 2\nafter {second}s heal\n")).collect();
    let scope = spec(&format!("{UNCLEAN}{harmless}after 20s stop 2\nafter 60s start 2\n"), &[FaultKind::Kill], 1);
    let outcome = search(SearchSpec { lasts: vec![FaultDuration::For(SECOND)], ..scope }).outcome();
    assert_eq!(outcome, SearchOutcome::NotTested(NotTestedReason::TooManyChanges));
}

#[test]
fn a_run_waits_for_the_markers_of_a_decided_transaction() {
    // Why: a marker is written some seconds after the link has healed, and the search took the healthy cluster for one that never recovers.
    let scenario = "cluster brokers=3\ntopic orders partitions=3 min.insync.replicas=2\nproducer p transactional.id=t\n";
    for lasts in [FaultDuration::For(15 * SECOND), FaultDuration::Forever] {
        assert_eq!(
            search(SearchSpec { lasts: vec![lasts], ..spec(scenario, &[FaultKind::Cut], 1) }).outcome(),
            SearchOutcome::Kept,
            "{lasts:?}"
        );
    }
}

#[test]
fn a_follower_that_has_missed_a_tombstone_must_not_lead() {
    // Why: the search knew only its own records, so a deleted key came back unnoticed. It comes back on Kafka 4.4.0 too.
    let scenario = |fault: &str| {
        format!(
            "cluster brokers=2 log.cleaner.backoff.ms=500\n\
             topic t replicas=1,2 cleanup.policy=compact segment.ms=1000 min.cleanable.dirty.ratio=0.01 delete.retention.ms=1000\n\
             producer p\nproduce p t key=a value=1\nwait 3s\n{fault}\nproduce p t key=a\nwait 2s\nproduce p t key=b value=1\nwait 3s\n\
             produce p t key=b value=2\nwait 3s\nproduce p t key=b value=3\nwait 5s\n"
        )
    };
    let stop = |scenario: &str| search(SearchSpec { lasts: vec![FaultDuration::For(SECOND)], ..spec(scenario, &[FaultKind::Stop], 1) });
    assert_eq!(found_faults(&stop(&(scenario("stop 2") + "start 2\nwait 8s\n"))), ["stop 1"]);
    assert_eq!(stop(&scenario("")).outcome(), SearchOutcome::Kept);
}

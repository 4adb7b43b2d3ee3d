//! Tests that a remedy is offered only if it helps, and that the changed cluster holds when it is searched again.

use super::{SAFE, found_faults, search, search_spec};
use kafka_playground::language::command::Promise;
use kafka_playground::search::evidence::SearchOutcome;
use kafka_playground::search::fault::{FaultDuration, FaultKind};
use kafka_playground::search::job::{Job, JobControl, JobProgress, JobRequest};
use kafka_playground::search::remedy::Fix;
use kafka_playground::search::report::{SearchSpec, Shard};
use kafka_playground::search::trials::{RemedyResult, RemedyTrials};
use kafka_playground::sim::SECOND;
use kafka_playground::text::Lang;
use kafka_playground::text::search::describe_remedy;
use std::cell::Cell;

/// The remedy that the page would offer.
fn offered(spec: SearchSpec) -> RemedyResult {
    let mut job = Job::new(JobRequest::Search(spec)).expect("a search");
    match std::iter::from_fn(|| job.advance(|| 0)).last() {
        Some(JobProgress::Remedy(Some(remedy))) => remedy,
        other => panic!("{other:?}"),
    }
}

#[test]
fn each_weakness_gets_its_remedy_and_the_remedy_holds() {
    // Why: the button applies it, and the user then sees the next answer.
    for (lines, kind, faults, fixes) in [
        ("cluster brokers=3 · topic t replicas=1,2,3 · producer p acks=1", FaultKind::Stop, 1, &[Fix::AllAcks][..]),
        ("cluster brokers=3 · topic t leader=2/3 replicas=2/3 isr=2/3", FaultKind::LoseDisk, 1, &[Fix::ThreeReplicas]),
        ("cluster brokers=1 · producer p · produce p t", FaultKind::PowerLoss, 1, &[Fix::ThreeReplicas]),
        ("cluster brokers=4 racks=a,a,a,b · topic t replicas=1,2,3", FaultKind::LoseDisk, 1, &[Fix::SecondRack]),
        ("cluster brokers=3 · topic t replicas=1 · producer p acks=1", FaultKind::LoseDisk, 1, &[Fix::AllAcks, Fix::ThreeReplicas]),
    ] {
        let lasts = vec![FaultDuration::For(15 * SECOND)];
        let spec = SearchSpec { lasts, ..search_spec(&format!("{}\nwait 2s\n", lines.replace(" · ", "\n")), &[kind], faults) };
        let remedy = offered(spec.clone());
        assert_eq!(remedy.fixes, fixes, "{lines}");
        assert_eq!(search(SearchSpec { scenario: remedy.scenario, ..spec }).outcome(), SearchOutcome::Kept, "{lines}");
    }
}

#[test]
fn no_remedy_for_a_loss_leaves_acks_at_1() {
    // Why: min.insync.replicas has no effect on writes with acks=1, although a short search can miss the loss.
    let report = search(search_spec("cluster brokers=3\ntopic t replicas=1,2,3\nproducer p acks=1\nwait 2s\n", &[FaultKind::Stop], 1));
    let mut trials = RemedyTrials::new(&report, Shard::ALL);
    while trials.results().len() < 2 && trials.advance(100_000) {}
    let lines = Vec::from_iter(trials.results().iter().map(|remedy| describe_remedy(Lang::En, &Promise::NothingLost, remedy).text()));
    assert!(lines[0].starts_with("acks=all lost nothing in") && lines[0].contains("A write then takes"), "{lines:?}");
    assert!(lines[1].starts_with("acks=all min.insync.replicas=2 lost nothing in"), "{lines:?}");
}

#[test]
fn a_promise_about_a_time_gets_a_shorter_timeout() {
    // Why: more replicas do not end an outage sooner.
    let (promise, lasts) = (Promise::OnlineWithin(7 * SECOND), vec![FaultDuration::For(15 * SECOND)]);
    assert_eq!(offered(SearchSpec { promise, lasts, ..search_spec(SAFE, &[FaultKind::Kill], 1) }).fixes, [Fix::ShortBrokerSession]);
}

#[test]
fn two_faults_with_unclean_elections_get_a_remedy() {
    // Why: the random runs with two faults come before the systematic ones, which would take minutes to get there.
    let scenario = "cluster brokers=2\ntopic t replicas=1,2 unclean.leader.election.enable=true\nproducer p\nwait 2s\n";
    let report = search(SearchSpec { random_within_scope: 400, lasts: Vec::new(), ..search_spec(scenario, &[FaultKind::Kill], 2) });
    assert_eq!((found_faults(&report).len(), report.random.broken), (2, 1));
    let mut trials = RemedyTrials::new(&report, Shard { index: 1, of: u64::MAX });
    while trials.advance(100_000) {}
    assert!(matches!(trials.results(), [only] if only.fixes == [Fix::CleanElections] && only.helps()), "{:?}", trials.results());
}

#[test]
fn a_job_can_be_stopped_and_resumed() {
    // Why: a search with several faults can take minutes.
    let (mut job, clock) = (Job::new(JobRequest::Search(SearchSpec::new(SAFE))).expect("a search"), Cell::new(0));
    let mut runs_after = |control| {
        job.on_control(control);
        let progress = job.advance(|| clock.replace(clock.get() + SECOND / 100));
        progress.map(|progress| if let JobProgress::Searched(report) = progress { report.evidence.kept_runs } else { 0 })
    };
    let first = runs_after(JobControl::GoOn);
    assert_eq!(runs_after(JobControl::Stop), None);
    assert!(first.is_some() && (0..100).any(|_| runs_after(JobControl::GoOn) > first));
}

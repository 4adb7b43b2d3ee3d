//! Tests that `search odds` does not count runs that could not have shown a loss.

use crate::search_verdicts::{search, spec};
use kafka_playground::search::counting::LossCount;
use kafka_playground::search::evidence::{NotTestedReason, SearchOutcome};
use kafka_playground::search::fault::FaultKind;
use kafka_playground::search::odds::{OddsPlan, OddsSampler};
use kafka_playground::search::report::Shard;

const STREAM: &str = "cluster brokers=2\ntopic t replicas=1,2\nproducer p acks=1\nrate p t 5/s\nwait 2s\n";

fn restarts(scenario: &str, runs: usize) -> OddsSampler {
    let mut odds = OddsSampler::new(scenario, &OddsPlan::RESTART, Shard::ALL).expect("a scenario");
    while odds.outcomes().len() < runs {
        odds.advance(usize::MAX);
    }
    odds
}

#[test]
fn a_broker_that_starts_after_the_scenario_leaves_the_odds_untested() {
    // Why: it was never restarted, and none of 1,000 runs lost a record where a fifth should have.
    let late = Some(NotTestedReason::LateNode("broker-3".into()));
    for lines in ["after 1s broker 3", "on Stopped broker 3", "broker 3\nstop 3\nafter 1s start 3"] {
        assert_eq!(OddsPlan::RESTART.obstacle(&format!("{STREAM}{lines}\n")), late, "{lines}");
    }
    assert_eq!(OddsPlan::RESTART.obstacle(&format!("{STREAM}after 1s broker 3\nwait 5s\n")), None);
}

#[test]
fn the_odds_do_not_depend_on_when_a_slow_stream_last_wrote() {
    // Why: every restart began within a second of the scenario's end. That gave 0 % after `wait 2s`, and 20 % after `wait 9500ms`.
    // Restarts at uniformly random times lose a record in about 5 % of the runs.
    for wait in ["2s", "9500ms"] {
        let scenario =
            format!("cluster brokers=2\ntopic t replicas=1,2\nslow 1 2 latency=200ms\nproducer p acks=1\nrate p t 6/m\nwait {wait}\n");
        let lost = restarts(&scenario, 200).outcomes().iter().filter(|run| run.lost_at.is_some()).count();
        assert!((3..=20).contains(&lost), "wait {wait}: {lost} of 200");
    }
}

#[test]
fn a_refused_config_counts_also_if_it_was_deferred() {
    // Why: the typo left the topic safe, and the search said "No loss found" without a word about the refusal.
    let scenario = "cluster brokers=1\ntopic t replicas=1 flush.messages=1\nproducer p\nwait 2s\nafter 1s config t flush.messages=1k\n";
    assert!(matches!(OddsPlan::RESTART.obstacle(scenario), Some(NotTestedReason::Refused(_))));
    let outcome = search(spec(scenario, &[FaultKind::PowerLoss], 1)).outcome();
    assert!(matches!(outcome, SearchOutcome::NotTested(NotTestedReason::Refused(_))), "{outcome:?}");
}

#[test]
fn a_line_that_is_refused_whenever_its_trigger_fires_has_had_no_effect() {
    // Why: once its trigger had fired, it counted as applied.
    for command in ["config t flush.messages=1k", "reassign t-0 1,9"] {
        let scenario = format!("{}on LeaderElected t-0 {command}\n", STREAM.replace("acks=1", "acks=all"));
        assert_eq!(restarts(&scenario, 1).outcomes()[0].idle_lines, [command]);
        let outcome = search(spec(&scenario, &[FaultKind::Stop], 1)).outcome();
        assert!(matches!(outcome, SearchOutcome::NotTested(_)), "{command}: {outcome:?}");
    }
}

#[test]
fn a_run_with_a_slow_stream_lasts_until_its_next_write() {
    // Why: a run that ended before it counted as stalled, and only the runs with a loss were left.
    let odds = restarts(&STREAM.replace("5/s", "1/m"), 20);
    assert!(odds.outcomes().iter().all(|run| !run.is_stalled && run.acknowledged > 0));
}

#[test]
fn a_loss_is_not_unavoidable_while_the_restart_may_still_begin_later() {
    // Why: every fork began its restart within a second, so all of them met the same write.
    let odds = restarts("cluster brokers=2\ntopic t replicas=1,2\nslow 1 2 latency=2s\nproducer p acks=1\nrate p t 3/m\nwait 39s\n", 40);
    let first = odds.outcomes().iter().filter(|run| run.lost_at.is_some()).min_by_key(|run| run.lost_at).expect("a loss");
    let stop = first.scenario.lines().find_map(|line| line.strip_prefix('@')?.strip_suffix(" stop 1")).expect("a stop");
    let stopped_at = stop.split('+').next().and_then(|at| at.parse::<f64>().ok()).expect("a time");
    let unavoidable_at = odds.point_of_no_return(first).expect("a point of no return") as f64 / 1e6;
    assert!(unavoidable_at > stopped_at - 0.001, "{unavoidable_at} is before {stopped_at}");
}

#[test]
fn a_stream_that_begins_during_the_restarts_leaves_the_odds_untested() {
    // Why: its leader had been restarted by then, and 0 of 20 runs lost a record where all should have.
    let scenario = format!("{}producer fast acks=1\nafter 20s rate fast t 5/s\n", STREAM.replace("acks=1", "acks=all"));
    assert_eq!(OddsPlan::RESTART.obstacle(&scenario), Some(NotTestedReason::LateStream("t".into())));
    assert_eq!(OddsPlan::RESTART.obstacle(&format!("{scenario}wait 21s\n")), None);
}

#[test]
fn a_deferred_config_for_an_unknown_broker_is_awaited_until_it_times_out() {
    // Why: a mistyped broker id left the cluster as it was, and the search said "No loss found" about that cluster.
    let scenario = "cluster brokers=1\ntopic t replicas=1\nproducer p\nwait 2s\nafter 1s config broker=9 log.flush.interval.messages=5\n";
    assert!(matches!(OddsPlan::RESTART.obstacle(scenario), Some(NotTestedReason::Refused(_))));
    let outcome = search(spec(scenario, &[FaultKind::Kill], 1)).outcome();
    assert!(matches!(outcome, SearchOutcome::NotTested(NotTestedReason::Refused(_))), "{outcome:?}");
}

#[test]
fn a_restart_includes_the_return_of_the_preferred_leader() {
    // Why: broker 2 learns late that broker 3 leads again. That lost a record after every restart, but none of 100 runs had got that far.
    let cluster = |configs: &str| {
        format!(
            "cluster brokers=3 {configs}\ntopic t replicas=3,2,1\nproducer p acks=1\nslow 2 3001 latency=100ms\nrate p t 20/s\nwait 2s\n"
        )
    };
    let losses = |configs| restarts(&cluster(configs), 10).outcomes().iter().filter(|run| run.lost_at.is_some()).count();
    assert_eq!([losses(""), losses("auto.leader.rebalance.enable=false")], [10, 0]);
}

#[test]
fn the_odds_reach_a_weak_partition_and_name_those_that_they_miss() {
    // Why: the 26 fixed keys never reached partition 7 of 12, and "No loss" did not say so.
    let unwritten = |partitions: i32| {
        let scenario = format!("cluster brokers=2\ntopic t partitions={partitions} replication=2\nproducer p\nwait 2s\n");
        let mut odds = OddsSampler::new(&scenario, &OddsPlan { rate: Some(100), ..OddsPlan::RESTART }, Shard::ALL).expect("a scenario");
        while odds.outcomes().is_empty() {
            odds.advance(usize::MAX);
        }
        LossCount::new("", odds.outcomes()).unwritten.len()
    };
    assert_eq!([12, 24, 60].map(unwritten), [0, 0, 10]);
}

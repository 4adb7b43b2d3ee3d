//! Tests "How likely is it?": it counts the losses of many runs, and no run that could not have shown one.

use super::SHORT_TIMEOUTS;
use kafka_playground::lab::player::Player;
use kafka_playground::search::counting::LossCount;
use kafka_playground::search::evidence::NotTestedReason;
use kafka_playground::search::job::{Job, JobControl, JobProgress, JobRequest};
use kafka_playground::search::odds::{Disruption, OddsPlan, OddsSampler};
use kafka_playground::search::report::Shard;
use kafka_playground::sim::{MILLISECOND, SECOND};
use kafka_playground::text::Lang;
use kafka_playground::text::odds::{confidence_interval_label, describe_records_per_run, describe_result};
use std::cell::Cell;

const STREAM: &str = "cluster brokers=2\ntopic t replicas=1,2\nproducer p acks=1\nrate p t 5/s\nwait 2s\n";

fn count_restarts(scenario: &str, runs: usize) -> LossCount {
    LossCount::new("", restarts(scenario, runs).outcomes())
}

#[test]
fn a_rolling_restart_loses_records_now_and_then() {
    // Why: with acks=1, a rolling restart succeeds often enough for users to trust it.
    let outcomes = |acks: &str, most: usize| {
        let scenario = format!(
            "cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2\nproducer p acks={acks} linger.ms=0\nwait 2s\nrate p t 200/s\nwait 1s\n"
        );
        let mut odds = OddsSampler::new(&scenario, &OddsPlan::RESTART, Shard::ALL).expect("a plan");
        while odds.outcomes().len() < most && odds.outcomes().iter().all(|outcome| outcome.lost_at.is_none()) {
            odds.advance(100_000);
        }
        odds
    };
    let odds = outcomes("1", 10);
    let lost = odds.outcomes().last().filter(|outcome| outcome.lost_at.is_some()).expect("a run that loses a record");
    let replayed = Player::open(&lost.scenario).expect("a scenario");
    assert!(replayed.lab.world().ledger.lost_after_ack().count() > 0);
    assert!(outcomes("all", 1).outcomes().iter().all(|outcome| outcome.lost_at.is_none()));
    // The loss becomes inevitable when the leader acknowledges a record that no follower has. Shortly afterwards, the next leader takes
    // over without the record.
    let (decided_at, lost_at) = (odds.point_of_no_return(lost).expect("an instant"), lost.lost_at.expect("a loss"));
    assert!((lost_at - SECOND..=lost_at).contains(&decided_at), "{decided_at} of {lost_at}");
}

#[test]
fn odds_use_the_same_traffic_whenever_they_are_computed() {
    // Why: the probability of a loss depends on the partition and the send rate, and both were once wrong. Records without keys all went to
    // the sticky partition, and a reopened producer sent at twice the configured rate.
    let start = format!("cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2/2,1\nproducer p acks=1\nrate p t 1/3s\nwait 1s\n");
    for since in ["", "wait 7s\n", "close p\nproducer p acks=1\n"] {
        let mut odds =
            OddsSampler::new(&format!("{start}{since}"), &OddsPlan { rate: Some(10), ..OddsPlan::RESTART }, Shard::ALL).expect("a plan");
        while odds.outcomes().is_empty() {
            odds.advance(100_000);
        }
        let lab = Player::open(&odds.outcomes()[0].scenario).expect("a scenario").lab;
        let rates = lab.commands().iter().rev().filter(|given| given.command.to_string().starts_with("rate"));
        let [ended, began] = Vec::from_iter(rates.take(2).map(|given| given.when.at))[..] else { panic!("no stream that ends") };
        let expected = ((ended - began) * 10 / SECOND) as u64;
        let world = lab.world();
        let acknowledged: Vec<u64> =
            world.partitions(&"t".into()).iter().map(|partition| world.ledger.acknowledged_count(partition)).collect();
        assert!(acknowledged.iter().sum::<u64>().abs_diff(expected) < 10, "{since}: {acknowledged:?} of {expected}");
        assert!(acknowledged.iter().all(|count| *count > expected / 4), "{since}: {acknowledged:?}");
    }
}

#[test]
fn the_bars_are_named_after_the_acks_that_producers_have_now() {
    // Why: after a producer was switched to acks=1, the bars that show its results had no heading.
    let settings = |producers: &str| {
        let scenario = format!("cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2\n{producers}\nwait 1s\n");
        let mut inquiry = Job::new(JobRequest::Odds { scenario, plan: OddsPlan::RESTART, runs: 1 }).expect("a plan");
        let Some(JobProgress::Counted { counts, .. }) = inquiry.advance(|| 0) else { panic!("no counts") };
        counts.into_iter().map(|count| count.setting).collect::<Vec<_>>()
    };
    assert_eq!(settings("producer p\nclose p\nproducer p acks=1"), ["acks=1", "acks=all"]);
    assert_eq!(settings("producer p acks=1\nclose p\nproducer p"), ["acks=all", "acks=1"]);
    assert_eq!(settings("producer p\nproducer q acks=0"), ["acks=0, acks=all", "acks=all"]);
    assert_eq!(settings("producer p enable.idempotence=true"), ["acks=all"]);
}

#[test]
fn a_result_says_how_precise_it_is() {
    // Why: "6 of 37" and "2 of 130" look like contradictory results, unless each shows its confidence interval.
    let count = LossCount { runs: 37, acknowledged: 3_700, lost_at: vec![SECOND; 6], ..LossCount::default() };
    assert_eq!(describe_result(Lang::En, &count), "16.2% of 37 runs lost a record");
    assert_eq!(describe_records_per_run(Lang::En, &count), "about 100 records acknowledged per run");
    assert_eq!(describe_result(Lang::En, &LossCount { runs: 50, ..LossCount::default() }), "Not tested: no record was acknowledged");
    let count_of = |lost, runs| LossCount { runs, lost_at: vec![0; lost], ..LossCount::default() };
    assert_eq!(confidence_interval_label(Lang::En, &count_of(6, 37)), "95% confidence interval: 7.7% to 31.1%");
    assert_eq!(confidence_interval_label(Lang::Ko, &count_of(0, 1_000)), "95% 신뢰 구간: 0%~0.4%");
}

#[test]
fn a_rack_is_back_before_its_failure_is_judged() {
    // Why: returning brokers truncate their logs to match the leader's, so a loss may become visible only after they are back.
    let scenario = format!("cluster brokers=2 racks=a,b {SHORT_TIMEOUTS}\ntopic t replicas=1,2\nproducer p linger.ms=0\nwait 2s\n");
    let plan = OddsPlan { event: Disruption::RackOutage("a".into()), rate: Some(1) };
    let mut odds = OddsSampler::new(&scenario, &plan, Shard::ALL).expect("a plan");
    while odds.outcomes().is_empty() {
        odds.advance(100_000);
    }
    let run = &odds.outcomes()[0];
    assert!(run.scenario.contains("kill 1"), "{}", run.scenario);
    let player = Player::open(&run.scenario).expect("a scenario");
    let topics = &player.lab.world().metadata().expect("a controller").topics;
    assert!(topics.values().flat_map(|topic| &topic.partitions).all(|partition| partition.isr.len() == 2));
}

#[test]
fn the_odds_are_measured_on_a_topic_that_the_disruption_can_harm() {
    // Why: the producer wrote to a leftover topic with one replica, or to one in other racks, so no run lost a record.
    let scenario = "cluster brokers=3 racks=a,b,c\ntopic leftover replicas=2\ntopic orders replicas=1,3\n\
        topic payments replicas=2,3,1\nproducer p\n";
    let player = Player::open(scenario).expect("a scenario");
    let topic = |event| OddsPlan { event, rate: Some(1) }.streams(player.lab.world())[0].1.to_string();
    assert_eq!([Disruption::RollingRestart, Disruption::RackOutage("b".into())].map(topic), ["orders", "payments"]);
}

#[test]
fn the_brokers_of_a_rack_fail_together() {
    // Why: they failed one by one in the order of their ids. With the leader first, acks=1 never lost a record.
    let scenario = "cluster brokers=3 racks=a,a,b\ntopic t replicas=1,2\nproducer p acks=1\nwait 2s\n";
    let plan = OddsPlan { event: Disruption::RackOutage("a".into()), rate: Some(1) };
    let mut odds = OddsSampler::new(scenario, &plan, Shard::ALL).expect("a plan");
    while odds.outcomes().is_empty() {
        odds.advance(100_000);
    }
    let kills = odds.outcomes()[0].scenario.lines().filter(|line| line.contains(" kill "));
    let times = Vec::from_iter(kills.filter_map(|line| line.split([' ', '+']).next()));
    assert!(times.len() == 2 && times[0] == times[1], "{times:?}");
}

#[test]
fn the_page_counts_runs_and_opens_one_of_each_kind() {
    // Why: a count alone is not convincing. Users compare the settings, watch a run, and ask when the loss became inevitable.
    let scenario = format!("cluster brokers=2 {SHORT_TIMEOUTS}\ntopic t replicas=1,2\nproducer p acks=1 linger.ms=0\nwait 2s\n");
    let plan = OddsPlan { event: Disruption::RollingRestart, rate: Some(200) };
    let mut inquiry = Job::new(JobRequest::Odds { scenario, plan, runs: 12 }).expect("a plan");
    let clock = Cell::new(0);
    let mut next = |wish: Option<JobControl>| {
        wish.into_iter().for_each(|wish| inquiry.on_control(wish));
        // The fake clock advances on every read, so that each time slice ends.
        inquiry.advance(|| clock.replace(clock.get() + 20 * MILLISECOND))
    };
    let Some(JobProgress::Counted { counts, goes_on: true }) = next(None) else { panic!("no progress after the first time slice") };
    assert!(counts.iter().all(|count| count.runs < 12));
    assert_eq!(next(Some(JobControl::Stop)), None);
    let mut told = next(Some(JobControl::GoOn));
    while let Some(JobProgress::Counted { goes_on: true, .. }) = told {
        told = next(None);
    }
    let Some(JobProgress::Counted { counts, .. }) = told else { panic!("{told:?}") };
    let [one, all] = &counts[..] else { panic!("{counts:?}") };
    assert_eq!([&*one.setting, &*all.setting], ["acks=1", "acks=all"]);
    assert_eq!([one.runs, all.runs], [12, 12]);
    assert!(!one.lost_at.is_empty() && all.lost_at.is_empty(), "{counts:?}");

    for (of, loses) in [(0, true), (1, false)] {
        let Some(JobProgress::Opened(run)) = next(Some(JobControl::OpenRun { of, loses })) else { panic!("no run") };
        let player = Player::open(&run.scenario).expect("a scenario");
        assert_eq!(player.lab.world().ledger.lost_after_ack().count() > 0, loses, "{}", run.scenario);
        let mut decided = None;
        while let Some(JobProgress::Decided(at)) = next(None) {
            decided = at;
        }
        assert_eq!(decided.is_some(), loses);
        assert!(decided <= run.lost_at);
    }
}

#[test]
fn a_rolling_restart_that_cannot_finish_has_no_odds() {
    // Why: the first run waited for ever for a broker that a waiting line had killed.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nrate p t 1/s\non Stopped from=1 kill 2\nwait 1s\n";
    let count = count_restarts(scenario, 2);
    assert!(!count.is_tested());
    assert!(describe_result(Lang::En, &count).starts_with("Not tested: 2 of 2 runs stalled"));
    let mixed = LossCount { runs: 10, stalled: 8, lost_at: vec![0], ..count };
    // A stalled run may or may not have lost a record later. Leaving it out would overstate the share, because a run with a loss always counts.
    assert_eq!(describe_result(Lang::En, &mixed), "At least 10% of 10 runs lost a record");
    assert_eq!(confidence_interval_label(Lang::En, &mixed), "95% confidence interval: 1.8% to 98.2%");
}

#[test]
fn the_odds_count_a_loss_in_a_topic_that_is_deleted_later() {
    // Why: the world forgets the records of a deleted topic, so a loss before the deletion was not counted.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p acks=1\nrate p t 200/s\nwait 1s\n";
    let kept = count_restarts(scenario, 5).lost_at;
    assert!(!kept.is_empty());
    assert_eq!(count_restarts(&format!("{scenario}on Stopped from=3 delete t\n"), 5).lost_at.first(), kept.first());
}

#[test]
fn the_odds_are_not_tested_if_the_writes_end_early() {
    // Why: the leader was restarted last, when nothing was written any more, and the result was "0 of 20".
    let count =
        count_restarts("cluster brokers=3\ntopic t replicas=3,1,2\nproducer p acks=1\nrate p t 50/s\non Stopped from=1 rate p off\n", 2);
    assert!(count.acknowledged > 0 && !count.is_tested(), "{count:?}");
}

#[test]
fn a_rack_outage_is_counted_after_the_leaders_have_moved() {
    // Why: the runs ended ten seconds after the rack was back, before the new controller had fenced the old leader.
    let scenario = "cluster brokers=3 racks=a,a,b controllers=3 controller-racks=a,a,b broker.session.timeout.ms=18000\n\
        topic t replicas=1,3\nproducer p acks=1\nslow 1 3 latency=40ms\nrate p t 20/s key=a,b,c\nwait 2s\n";
    let plan = OddsPlan { event: Disruption::RackOutage("a".into()), rate: None };
    let mut odds = OddsSampler::new(scenario, &plan, Shard::ALL).expect("a valid scenario");
    while odds.outcomes().len() < 5 {
        odds.advance(100_000);
    }
    assert!(odds.outcomes().iter().any(|outcome| outcome.lost_at.is_some()));
}

fn restarts(scenario: &str, runs: usize) -> OddsSampler {
    let mut odds = OddsSampler::new(scenario, &OddsPlan::RESTART, Shard::ALL).expect("a scenario");
    while odds.outcomes().len() < runs {
        odds.advance(usize::MAX);
    }
    odds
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

#[test]
fn a_refused_config_counts_also_if_it_was_deferred() {
    // Why: a typo left the cluster as it was, and the result was about that cluster.
    for line in ["config t flush.messages=1k", "config broker=9 log.flush.interval.messages=5"] {
        assert!(matches!(restarts(&format!("{STREAM}after 1s {line}\n"), 0).obstacle(), Some(NotTestedReason::Refused(_))), "{line}");
    }
}

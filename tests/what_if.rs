//! Tests "What if" and the run report that it is built on. Users rely on these results to decide whether they can take a broker down.

use kafka_playground::kafka::errors::Exception;
use kafka_playground::kafka::fact::Fact;
use kafka_playground::lab::Lab;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::storm::Storm;
use kafka_playground::language::command::Command;
use kafka_playground::scene::summary::{ImpactTracker, latest_outage_start};
use kafka_playground::search::what_if::{BrokerFailure, FailureImpact, FailureMode, Fork, QuorumImpact, WhatIfTable};
use kafka_playground::sim::rng::Rng;
use kafka_playground::sim::{Micros, NodeId, SECOND};
use kafka_playground::text::{Lang, describe_loss_doubt, describe_shared_harm, what_if_caption};
use kafka_playground::world::account::{ClientImpactReport, ClientStats, ClientWait, ReportedClient};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

fn run_scenario(scenario: &str) -> Lab {
    Player::open(scenario).unwrap_or_else(|error| panic!("{error}")).lab
}

fn apply_line(lab: &mut Lab, line: &str) {
    let command = Command::parse(line).unwrap_or_else(|error| panic!("{line}: {error}"));
    lab.apply(&command).unwrap_or_else(|refusal| panic!("{line}: {refusal:?}"));
}

fn outcome(lab: &Lab, failure: BrokerFailure, brokers: &[i32]) -> FailureImpact {
    let mut fork = Fork::new(lab.world(), lab.earlier_run(lab.world()), failure, brokers);
    loop {
        if let Some(outcome) = fork.advance(100_000) {
            return outcome;
        }
    }
}

fn tally_of<'a>(report: &'a ClientImpactReport, name: &str) -> &'a ClientStats {
    &report.clients.iter().find(|client| &*client.name == name).unwrap_or_else(|| panic!("no {name}")).tally
}

fn seconds(wait: &Option<ClientWait>) -> i64 {
    wait.as_ref().map_or(0, |wait| wait.duration() / SECOND)
}

/// Applies the commands of a table row to the real run, and returns the report that the page shows afterwards.
fn apply_failure(lab: &mut Lab, failure: BrokerFailure, brokers: &[i32], until: Micros) -> ClientImpactReport {
    let first = lab.commands().len();
    for command in failure.commands(lab.world(), brokers) {
        apply_line(lab, &command.to_string());
    }
    // Advance in frames, as the page does.
    while lab.now() < until {
        let next = (lab.now() + 333_333).min(until);
        assert!(lab.advance_to(next, usize::MAX));
    }
    ImpactTracker::default().updated_report(lab, first).expect("a report")
}

#[test]
fn a_row_predicts_the_real_outcome() {
    // Why: if the table predicts that no acknowledged record would be lost, applying the failure must lose none, whatever state the cluster
    // is in.
    let seeds = std::env::var("SEEDS").ok().and_then(|seeds| seeds.parse().ok()).unwrap_or(24);
    let (mut lost, mut waited) = (0, 0);
    for seed in 0..seeds {
        let mut storm = Storm::new(seed).unwrap_or_else(|why| panic!("{why}"));
        storm.inject_faults(1_500 + seed % 7 * 500).unwrap_or_else(|why| panic!("{why}"));
        let mut lab = run_scenario(&storm.script);
        let mut rng = Rng::stream(seed, "what if");
        let mode = [FailureMode::Crash, FailureMode::PowerLoss, FailureMode::DiskLoss, FailureMode::CutOff][rng.below(4) as usize];
        let failure = BrokerFailure { mode, duration: [Some(20 * SECOND), Some(60 * SECOND), None][rng.below(3) as usize] };
        let table = WhatIfTable::new(Rc::new(lab.world().clone()), failure);
        if table.rows.is_empty() {
            continue;
        }
        let brokers = table.rows[rng.below(table.rows.len() as u64) as usize].nodes();
        let outcome = outcome(&lab, failure, &brokers);
        let began = lab.fact_count_at_playhead();
        let report = apply_failure(&mut lab, failure, &brokers, outcome.report.until);
        assert_eq!(report, outcome.report, "seed {seed}, {failure:?} of {brokers:?}\n{}", storm.script);
        recount(&lab, began, &report, seed);
        lost += report.lost_count();
        waited += report.clients.iter().filter(|client| seconds(&client.tally.longest_ack_wait) > 5).count();
    }
    println!("{lost} lost records, {waited} producers that waited");
    assert!(waited > 0, "the failures did nothing");
}

/// Checks each producer's ack count and longest wait in `report` by recomputing them from the facts.
fn recount(lab: &Lab, began: usize, report: &ClientImpactReport, seed: u64) {
    let world = lab.world();
    let mut waits: BTreeMap<i32, Micros> = BTreeMap::new();
    let mut acknowledged: BTreeMap<i32, u64> = BTreeMap::new();
    // The first send and the latest failure of each series of failed records.
    let mut failing = BTreeMap::new();
    for entry in lab.all_facts().range(began..lab.fact_count_at_playhead()) {
        let since = match &entry.fact {
            Fact::RecordAcknowledged { offset: Some(_), sent_at, record, partition, .. } => {
                *acknowledged.entry(record.producer).or_default() += 1;
                let series = [Some(partition.clone()), None].map(|partition| failing.remove(&(entry.node, partition)));
                series
                    .into_iter()
                    .flatten()
                    .filter(|(since, failed_at)| {
                        let (pause, waited) = (sent_at - failed_at, entry.at - sent_at);
                        pause <= waited || (waited > SECOND && pause <= failed_at - report.since.max(*since))
                    })
                    .map(|(since, _)| since)
                    .fold(*sent_at, Micros::min)
            }
            Fact::RecordAcknowledged { offset: None, sent_at, .. } => *sent_at,
            Fact::RecordFailed { sent_at, partition, error, .. } if *error != Exception::TransactionAborted => {
                let series = failing.entry((entry.node, partition.clone())).or_insert((*sent_at, entry.at));
                *series = (series.0.min(*sent_at), entry.at);
                series.0
            }
            _ => continue,
        };
        let wait = waits.entry(entry.node.0).or_default();
        *wait = (*wait).max(entry.at - since.max(report.since));
    }
    for client in &report.clients {
        if let ReportedClient::Producer(node) = client.client {
            let tally = &client.tally;
            let acks = acknowledged.get(&node.0).copied().unwrap_or(0);
            // The records of aborted transactions are left out.
            let may_abort = world.producer(node).is_some_and(|producer| producer.client.config().transactional_id.is_some());
            assert!(tally.acknowledged == acks || may_abort && tally.acknowledged < acks, "seed {seed}: acks of {}", client.name);
            let longest = tally.longest_ack_wait.as_ref().map_or(0, ClientWait::duration);
            let answered = waits.get(&node.0).copied().unwrap_or(0);
            // A record that is still pending at the end also counts as waiting.
            let is_open = tally.longest_ack_wait.as_ref().is_some_and(|wait| wait.to == report.until);
            assert!(
                longest == answered || (is_open && longest > answered) || !world.is_up(node),
                "seed {seed}: {} {longest} {answered}",
                client.name
            );
        }
    }
}

#[test]
fn a_dead_follower_holds_up_every_write() {
    // Why: the page once said "everything would go on" for this cluster, although every write with acks=all stalled for ten seconds.
    let lab = run_scenario(
        "cluster brokers=3\ntopic orders replicas=1,2,3 min.insync.replicas=2\nproducer p1 acks=all\nproducer p2 acks=1\n\
         consumer c1 topics=orders group=g\nwait 5s\nrate p1 orders 5/s\nrate p2 orders 5/s\nwait 3s\n",
    );
    let outcome = outcome(&lab, BrokerFailure { mode: FailureMode::Crash, duration: Some(60 * SECOND) }, &[2]);
    assert!(outcome.healed);
    assert!((8..=10).contains(&seconds(&tally_of(&outcome.report, "p1").longest_ack_wait)), "{:?}", tally_of(&outcome.report, "p1"));
    // With acks=1, p2 needs only its healthy leader. But consumers can't read the records until they are committed.
    assert_eq!(seconds(&tally_of(&outcome.report, "p2").longest_ack_wait), 0);
    assert!((8..=10).contains(&seconds(&tally_of(&outcome.report, "g").unread)));
    assert_eq!(outcome.report.lost_count(), 0);
}

#[test]
fn disks_of_brokers_that_are_down_can_be_lost_too() {
    // Why: the table once predicted no loss for brokers "1, 3" after simulating a different failure, and then 27 records were lost.
    let lab = run_scenario(
        "cluster brokers=3\ntopic orders replicas=1,2,3 min.insync.replicas=2\nproducer p1\nwait 3s\nrate p1 orders 5/s\nwait 5s\n\
         kill 2\nwait 15s\nkill 3\nwait 15s\nrate p1 off\nwait 5s\n",
    );
    let failure = BrokerFailure { mode: FailureMode::DiskLoss, duration: Some(30 * SECOND) };
    let table = WhatIfTable::new(Rc::new(lab.world().clone()), failure);
    assert!(table.rows.iter().any(|row| row.brokers == [1, 3]));
    let commands: Vec<String> = failure.commands(lab.world(), &[1, 3]).iter().map(Command::to_string).collect();
    assert_eq!(commands, ["lose-disk 1", "lose-disk 3", "after 30s start 1", "after 30s start 2", "after 30s start 3"]);
    let report = outcome(&lab, failure, &[1, 3]).report;
    assert!(report.lost_count() > 20, "{report:?}");
}

#[test]
fn a_paused_broker_that_takes_over_too_late_loses_nothing() {
    // Why: broker 3 was elected while paused. When it resumed, it acted as leader although another broker had taken over. The real leader's
    // records were once reported as lost.
    let lab = run_scenario(
        "cluster brokers=3\ntopic orders replicas=1,3,2 min.insync.replicas=2\nproducer p1\nwait 8s\nrate p1 orders 1/s\npause 1\nwait 3s\npause 3\n\
         wait 12s\nresume 1\nwait 3s\nresume 3\nwait 30s\n",
    );
    assert_eq!(lab.world().ledger.lost_after_ack().count(), 0);
}

#[test]
fn racks_and_pairs_are_included() {
    let lab = run_scenario("cluster brokers=4 racks=a,a,b,b seed=1 broker.session.timeout.ms=3000\ntopic t partitions=4 replication=2\n");
    let table = WhatIfTable::new(Rc::new(lab.world().clone()), BrokerFailure::default());
    let rows: Vec<Vec<i32>> = table.rows.into_iter().map(|row| row.brokers).collect();
    let pairs = [[1, 2], [1, 3], [1, 4], [2, 3], [2, 4], [3, 4]].map(|p| p.to_vec());
    let expected = [vec![1], vec![2], vec![3], vec![4], vec![1, 2], vec![3, 4]].into_iter().chain(pairs).collect::<Vec<_>>();
    assert_eq!(rows, expected);
}

#[test]
fn a_site_fails_with_its_controllers() {
    // Why: with two data centres, one of them has the majority of the voters. Without its controllers, its failure took only 9.6 s.
    let rack_row = |quorum: &str, rack: &str, mode: FailureMode| {
        let lab = run_scenario(&format!(
            "cluster brokers=4 racks=a,a,b,b {quorum}\ntopic t replicas=1,3,2,4/3,1,4,2 min.insync.replicas=2\nproducer p1\nwait 8s\n\
             rate p1 t 2/s key=a,b,c,d\nwait 2s\n"
        ));
        let failure = BrokerFailure { mode, duration: Some(60 * SECOND) };
        let mut table = WhatIfTable::new(Rc::new(lab.world().clone()), failure);
        let at = table.rows.iter().position(|row| row.rack.as_deref() == Some(rack)).expect("a row for the rack");
        while table.advance([at], 100_000) {}
        let (row, outcome) = (&table.rows[at], table.rows[at].outcome.as_ref().expect("an outcome"));
        assert!(outcome.healed, "{quorum}, {rack}, {mode:?}");
        let (_, because) = what_if_caption(Lang::En, failure, row).expect("a caption");
        (seconds(&tally_of(&outcome.report, "p1").longest_ack_wait) >= 59, row.quorum, because.text().contains("assumed to be elsewhere"))
    };
    for mode in [FailureMode::Crash, FailureMode::CutOff] {
        for quorum in ["combined=1,2,3", "controllers=3 controller-racks=a,a,b"] {
            assert_eq!(rack_row(quorum, "a", mode), (true, QuorumImpact::MajorityLost, false), "{quorum}, {mode:?}");
            assert_eq!(rack_row(quorum, "b", mode), (false, QuorumImpact::Kept, false), "{quorum}, {mode:?}");
        }
        assert_eq!(rack_row("controllers=3 combined=1,3 controller-racks=c", "a", mode), (false, QuorumImpact::Kept, false));
        assert_eq!(rack_row("controllers=3", "a", mode), (false, QuorumImpact::AssumedElsewhere, true));
    }
}

#[test]
fn the_table_leaves_the_run_alone() {
    // Why: computing the table must not change the user's cluster.
    let lab = run_scenario("cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nproduce p t value=a\n");
    let before = (lab.world().step, lab.all_facts().len());
    let mut table = WhatIfTable::new(Rc::new(lab.world().clone()), BrokerFailure::default());
    while table.advance(0..3, 100_000) {}
    assert!(table.rows.iter().take(3).all(|row| row.outcome.is_some()));
    assert_eq!((lab.world().step, lab.all_facts().len()), before);
}

#[test]
fn work_done_twice_and_order_are_counted() {
    // Why: a slow group reads most of its records twice, and the page once recommended a protocol that caused even more rereads.
    let slow = "process=1s max.poll.interval.ms=10000 auto.offset.reset=earliest";
    let mut lab = run_scenario(&format!(
        "cluster brokers=3\ntopic orders partitions=2 replication=3 min.insync.replicas=2\nproducer p1\n\
         consumer c1 topics=orders group=g {slow}\nconsumer c2 topics=orders group=g {slow}\nwait 8s\nrate p1 orders 20/s key=a,b,c,d\nwait 60s\n"
    ));
    let report = ImpactTracker::default().updated_report(&lab, 0).expect("a report");
    let group = tally_of(&report, "g");
    // Count from the facts how many records were delivered more than once.
    let (mut seen, mut twice) = (BTreeSet::new(), 0);
    let members: BTreeSet<NodeId> = ["c1", "c2"].iter().filter_map(|name| lab.world().client(name)).collect();
    for entry in lab.all_facts().iter().filter(|entry| members.contains(&entry.node)) {
        if let Fact::RecordsRead { partition, first_offset, last_offset, .. } = &entry.fact {
            twice += (*first_offset..=*last_offset).filter(|offset| !seen.insert((partition.clone(), *offset))).count() as u64;
        }
    }
    assert_eq!(group.read_twice, twice);
    assert_eq!(group.out_of_order, 0);
    assert_eq!(latest_outage_start(&lab), None, "nothing has failed");
    apply_line(&mut lab, "kill 1");
    assert_eq!(latest_outage_start(&lab), Some(lab.commands().len() - 1));
}

#[test]
fn partitions_added_later_break_the_order_of_keys() {
    // Why: in practice, the order of a key's records is lost when the key moves to a new partition, and that partition is read first.
    let lab = run_scenario(
        "cluster brokers=1\ntopic t partitions=1 replication=1\nproducer p metadata.max.age.ms=1000\n\
         consumer c assign=t-0,t-1 auto.offset.reset=earliest max.poll.records=5 process=100ms\nwait 2s\n\
         send p t key=a value=v count=100\nwait 1s\npartitions t 2\nwait 3s\nsend p t key=a value=w count=20\nwait 30s\n",
    );
    let report = ImpactTracker::default().updated_report(&lab, 0).expect("a report");
    let moved = lab.world().ledger.acknowledged_count(&kafka_playground::kafka::record::TopicPartition::new(&"t".into(), 1));
    assert!(moved == 0 || tally_of(&report, "c").out_of_order > 0, "{:?}", tally_of(&report, "c"));
}

#[test]
fn a_rack_that_fails_for_good_stops_the_acks() {
    // Why: a record that was given up once ended the wait, so the outage seemed to be over.
    let lab = run_scenario(
        "cluster brokers=4 racks=a,a,b,b\ntopic t replicas=1,2,3,4 min.insync.replicas=3\nproducer p1\nwait 8s\nrate p1 t 2/s\nwait 2s\n",
    );
    let failure = BrokerFailure { mode: FailureMode::Crash, duration: None };
    let mut table = WhatIfTable::new(Rc::new(lab.world().clone()), failure);
    let at = table.rows.iter().position(|row| row.rack.as_deref() == Some("a")).expect("a row for the rack");
    while table.advance([at], 100_000) {}
    let (said, because) = what_if_caption(Lang::En, failure, &table.rows[at]).expect("a caption");
    let caption = format!("{} {}", said.text(), because.text());
    assert!(caption.contains("would get no more acks"), "{caption}");
}

#[test]
fn an_empty_log_is_no_evidence_that_nothing_is_lost() {
    // Why: a pasted cluster has no records, so the loss of the only disk showed 0 lost.
    let mut lab = run_scenario("cluster brokers=3\ntopic t replicas=1\ntopic u replicas=2\nproducer p\nwait 3s\n");
    let failure = BrokerFailure { mode: FailureMode::DiskLoss, duration: Some(10 * SECOND) };
    let mut table = WhatIfTable::with_traffic(&lab, failure);
    while table.advance(0..3, 100_000) {}
    let outcome = |row: usize| table.rows[row].outcome.clone().expect("an outcome");
    assert_eq!(
        [0, 1, 2].map(|row| (outcome(row).report.lost_count() > 0, outcome(row).untested.len())),
        [(true, 0), (false, 1), (false, 0)]
    );
    let (_, because) = what_if_caption(Lang::En, failure, &table.rows[1]).expect("a caption");
    assert!(because.text().contains("Not tested: 1 partition without records, such as u-0"), "{because:?}");
    // ▶ must lose the same records.
    table.commands(0).iter().for_each(|command| apply_line(&mut lab, &command.to_string()));
    lab.advance_to(outcome(0).report.until, usize::MAX);
    assert_eq!(lab.review().report.lost, outcome(0).report.lost);
}

#[test]
fn a_transactional_producer_gets_no_assumed_traffic() {
    // Why: it refuses records outside a transaction, so even the failure of an unused broker showed an outage.
    let lab = run_scenario("cluster brokers=4\ntopic t replicas=1,2,3\nproducer tx transactional.id=a\nproducer p\nwait 3s\n");
    let mut table = WhatIfTable::with_traffic(&lab, BrokerFailure::default());
    while table.advance([3], 100_000) {}
    let report = &table.rows[3].outcome.as_ref().expect("an outcome").report;
    assert!(tally_of(report, "p").acknowledged > 0);
    assert!(report.clients.iter().all(|client| client.tally.given_up == 0 && seconds(&client.tally.longest_ack_wait) == 0), "{report:?}");
}

#[test]
fn a_row_includes_the_harm_that_comes_after_the_cluster_looks_healthy() {
    // Why: a consumer waits for a host that has lost power until its request times out. The table once stopped measuring before that, and
    // showed an outage of 17 s as 372 ms, and skipped records not at all.
    let harm = |report: &ClientImpactReport| {
        let of_client = |tally: &ClientStats| {
            let waits = [&tally.longest_ack_wait, &tally.unread].map(seconds);
            (waits, tally.given_up, tally.skipped, tally.read_twice)
        };
        (report.lost_count(), report.clients.iter().map(|client| of_client(&client.tally)).collect::<Vec<_>>())
    };
    let setups = [
        ("", "", ""),
        ("offsets.topic.replication.factor=1", "", ""),
        ("", "acks=1", "group.protocol=consumer"),
        ("profile=3.9-zk", "acks=0", "session.timeout.ms=10000"),
        ("", "request.timeout.ms=60000 acks=1", "request.timeout.ms=90000"),
    ];
    let (mut longest_stall, mut skipped) = (0, 0);
    for (cluster, producer, consumer) in setups {
        let scenario = format!(
            "cluster brokers=3 {cluster}\ntopic a replicas=1,2,3 min.insync.replicas=2\nproducer p {producer}\n\
             consumer c topics=a group=g {consumer}\nrate p a 5/s\nwait 12s\n"
        );
        for mode in [FailureMode::Crash, FailureMode::PowerLoss, FailureMode::DiskLoss, FailureMode::CutOff] {
            for broker in 1..=3 {
                let (mut lab, failure) = (run_scenario(&scenario), BrokerFailure { mode, duration: Some(10 * SECOND) });
                let row = outcome(&lab, failure, &[broker]);
                let later = apply_failure(&mut lab, failure, &[broker], row.report.until + 90 * SECOND);
                // A partition whose only replica has lost its disk may have no leader for minutes.
                assert!(row.healed || (row.is_unfinished && mode == FailureMode::DiskLoss), "{mode:?} of {broker}\n{scenario}");
                assert_eq!(harm(&row.report), harm(&later), "{mode:?} of {broker}\n{scenario}");
                longest_stall = longest_stall.max(seconds(&tally_of(&later, "g").unread));
                skipped += tally_of(&later, "g").skipped;
            }
        }
    }
    assert!(longest_stall >= 17 && skipped > 0, "{longest_stall} s, {skipped} skipped");
}

#[test]
fn a_row_waits_for_a_group_without_a_coordinator() {
    // Why: the group gets a coordinator only after five minutes, and then skips records. The table once showed a plain 0 for that.
    let lab = run_scenario(
        "cluster brokers=3 offsets.topic.replication.factor=1\ntopic a replicas=1,2,3\nproducer p\nconsumer c topics=a group=g\n\
         wait 8s\nrate p a 5/s\nwait 8s\n",
    );
    let row = outcome(&lab, BrokerFailure { mode: FailureMode::DiskLoss, duration: Some(10 * SECOND) }, &[3]);
    assert!(tally_of(&row.report, "g").skipped > 0 && !row.is_unfinished, "{row:?}");
    // If the coordinator never comes back, the measurement cannot tell what the group will do. Another broker is not missed.
    let for_good = BrokerFailure { mode: FailureMode::Crash, duration: None };
    let rows = [3, 2].map(|broker| outcome(&lab, for_good, &[broker]));
    assert_eq!(rows.map(|row| (row.is_unfinished, describe_loss_doubt(Lang::En, &row).is_some())), [(true, true), (false, false)]);
}

#[test]
fn a_share_group_waits_from_the_start_of_a_failure() {
    // Why: its wait began only with its first read, so an outage of two minutes showed as 4 ms.
    let lab = run_scenario(
        "cluster brokers=3\ntopic orders replicas=1,2,3 min.insync.replicas=3\nproducer p1 acks=1\nshare s1 topics=orders group=s\n\
         rate p1 orders 5/s\nwait 20100ms\n",
    );
    let impact = outcome(&lab, BrokerFailure::default(), &[2]);
    assert!(seconds(&tally_of(&impact.report, "s").unread) >= 119, "{:?}", impact.report.clients);
}

#[test]
fn a_row_is_marked_if_an_idle_partition_loses_its_leader() {
    // Why: the row of its only broker looked like that of a harmless one.
    let lab = run_scenario("cluster brokers=3\ntopic busy replicas=1,2\ntopic idle replicas=3\nproducer p\nrate p busy 5/s\nwait 5s\n");
    let doubt = |broker| describe_loss_doubt(Lang::En, &outcome(&lab, BrokerFailure { duration: None, ..Default::default() }, &[broker]));
    assert_eq!(doubt(3).map(|doubt| doubt.text()).as_deref(), Some("Not tested: writes to idle-0, which has no traffic here."));
    assert!(doubt(2).is_none());
}

#[test]
fn the_assumed_traffic_avoids_a_topic_that_is_already_offline() {
    // Why: every broker was blamed for an outage that none of them had caused.
    let lab = run_scenario("cluster brokers=3\ntopic orders replicas=2,3\ntopic test replicas=1\nproducer p\nkill 1\nwait 15s\n");
    let table = WhatIfTable::with_traffic(&lab, BrokerFailure::default());
    assert!(table.assumed[0].to_string().starts_with("rate p orders "), "{}", table.assumed[0]);
    assert_eq!(table.stopped_brokers(), [1]);
}

#[test]
fn a_row_is_marked_if_chance_decides_whether_the_metadata_survives() {
    // Why: one seed showed 70 lost records, and the next an unmarked 0.
    let lab = run_scenario("cluster brokers=3 combined=1,2,3 seed=2\ntopic a replicas=1,2,3\nproducer p\nrate p a 5/s\nwait 5s\n");
    let failure = BrokerFailure { mode: FailureMode::DiskLoss, duration: Some(10 * SECOND) };
    let doubt = |brokers| describe_loss_doubt(Lang::En, &outcome(&lab, failure, brokers)).map(|doubt| doubt.text()).unwrap_or_default();
    assert!(doubt(&[1, 2]).contains("Chance then decides"));
    assert_eq!(doubt(&[1]), "");
}

#[test]
fn a_broker_comes_back_from_a_short_crash_with_zookeeper_too() {
    // Why: it was started while its old session lived, so it exited, and the cluster never recovered.
    let lab = run_scenario("cluster brokers=3 profile=3.9-zk\ntopic t replicas=1,2,3\nproducer p\nrate p t 1/s\nwait 3s\n");
    assert!(outcome(&lab, BrokerFailure { mode: FailureMode::Crash, duration: Some(10 * SECOND) }, &[1]).healed);
}

#[test]
fn an_idle_partition_that_falls_below_its_minimum_isr_is_named() {
    // Why: it refuses writes as an offline one does, but the row showed a few milliseconds and no doubt.
    let doubt = |minimum: i32| {
        let lab = run_scenario(&format!(
            "cluster brokers=3\ntopic t replicas=1,2,3\ntopic idle replicas=1,2 min.insync.replicas={minimum}\nproducer p\nrate p t 1/s\nwait 3s\n"
        ));
        describe_loss_doubt(Lang::En, &outcome(&lab, BrokerFailure::default(), &[2])).map(|doubt| doubt.text())
    };
    assert_eq!([1, 2].map(doubt), [None, Some("Not tested: writes to idle-0, which has no traffic here.".to_owned())]);
}

#[test]
fn the_caption_counts_the_records_that_were_sent_without_an_ack() {
    // Why: it said that no client was writing, while the details counted the missing records.
    let lab = run_scenario("cluster brokers=1\ntopic t replicas=1\nproducer p acks=0\nrate p t 5/s\nwait 2s\n");
    let failure = BrokerFailure { mode: FailureMode::PowerLoss, duration: Some(10 * SECOND) };
    let mut table = WhatIfTable::with_traffic(&lab, failure);
    while table.advance([0], 100_000) {}
    let (said, _) = what_if_caption(Lang::En, failure, &table.rows[0]).expect("a caption");
    assert!(said.text().contains("would go missing"), "{said:?}");
}

#[test]
fn a_record_that_no_replica_has_is_lost_before_any_election() {
    // Why: the page called it "Committed and safe", beside a counter that showed it as lost.
    let lab = run_scenario("cluster brokers=1\ntopic t replicas=1\nproducer p\nproduce p t value=a\nlose-disk 1\n");
    let (partition, position) = &lab.world().lost_records()[0];
    assert!(lab.world().fate(partition, *position).lost);
}

#[test]
fn the_impact_of_an_outage_outlasts_the_facts_that_a_long_run_drops() {
    // Why: six minutes after a crash, the page said that every ack had come within 30 ms.
    let mut lab = run_scenario("cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nrate p t 100/s\nwait 1s\n");
    let kill = lab.applied_count();
    lab.apply(&Command::parse("kill 1").expect("a command")).expect("a running broker");
    lab.advance_to(lab.now() + 400 * SECOND, usize::MAX);
    assert!(lab.facts().first_number() > 10_000, "the run has dropped the outage");
    let report = ImpactTracker::default().updated_report(&lab, kill).expect("a report");
    assert!(seconds(&tally_of(&report, "p").longest_ack_wait) >= 8);
}

#[test]
fn a_group_that_never_began_to_read_is_among_the_affected_clients() {
    // Why: it had neither a position nor a wait, so the page left it out.
    let lab = run_scenario(
        "cluster brokers=1\ntopic t replicas=1\nproducer p\nproduce p t value=a\nisolate c\nconsumer c topics=t group=g\nwait 30s\n",
    );
    let report = lab.review().report;
    let group = report.top_level_clients().find(|client| &*client.name == "g").expect("the group");
    assert!(kafka_playground::text::client_lines(Lang::En, group)[0].is_trouble);
}

#[test]
fn a_crash_between_two_sends_with_acks_1_is_no_all_clear() {
    // Why: "No acknowledged record would be lost" held only for that instant.
    let doubt = |acks: &str, broker| {
        let lab = run_scenario(&format!("cluster brokers=3\ntopic t replicas=1,2,3\nproducer p acks={acks}\nrate p t 5/s\nwait 2100ms"));
        describe_loss_doubt(Lang::En, &outcome(&lab, BrokerFailure::default(), &[broker])).map(|doubt| doubt.text())
    };
    assert!(doubt("1", 1).is_some_and(|text| text.contains("But t is written with acks=1")));
    assert_eq!((doubt("1", 2), doubt("all", 1)), (None, None));
}

#[test]
fn a_row_is_marked_if_it_harms_the_offsets_of_a_stopped_group() {
    // Why: no client waited and no record was lost, so the row looked harmless. The group then read everything again, or never resumed.
    let doubt = |replicas: i32, mode, duration| {
        let lab = run_scenario(&format!(
            "cluster brokers=3 offsets.topic.replication.factor={replicas}\ntopic t replicas=1,2,3\nproducer p\n\
             consumer c topics=t group=g auto.offset.reset=earliest\nproduce p t count=5\nwait 15s\nclose c\nwait 2s\n"
        ));
        let coordinator = lab.world().coordinator("g").expect("a coordinator");
        describe_loss_doubt(Lang::En, &outcome(&lab, BrokerFailure { mode, duration }, &[coordinator])).map(|doubt| doubt.text())
    };
    let briefly = Some(10 * SECOND);
    assert!(doubt(1, FailureMode::PowerLoss, briefly).is_some_and(|text| text.starts_with("__consumer_offsets-3 lost committed records")));
    assert!(doubt(1, FailureMode::Crash, None).is_some_and(|text| text.contains("__consumer_offsets-3 had no running leader")));
    assert_eq!(doubt(1, FailureMode::Crash, briefly), None);
    assert_eq!([briefly, None].map(|duration| doubt(3, FailureMode::DiskLoss, duration)), [None, None]);
}

#[test]
fn a_row_is_in_doubt_if_an_outdated_replica_can_be_back_first() {
    // Why: both brokers start at once, and the row showed no loss although every second run has one.
    let doubts = |cluster: &str, unclean: bool| {
        let scenario = format!(
            "cluster brokers=3 {cluster}\ntopic a replicas=1,2 unclean.leader.election.enable={unclean}\nproducer p\nrate p a 2/s\n\
             wait 10s\nstop 2\nwait 10s\n"
        );
        let impact = outcome(&run_scenario(&scenario), BrokerFailure::default(), &[1]);
        impact.report.lost_count() > 0 || describe_loss_doubt(Lang::En, &impact).is_some()
    };
    for cluster in ["", "seed=1", "seed=3", "seed=4", "profile=3.9-zk"] {
        assert!(doubts(cluster, true), "{cluster}");
    }
    assert!(!doubts("", false));
}

#[test]
fn an_unclean_election_in_a_partition_without_records_is_not_tested() {
    // Why: a pasted topic has no records, so the one broker that must not fail showed a plain 0.
    let lab = run_scenario(
        "cluster brokers=3\ntopic busy replicas=1,2,3\ntopic pay replicas=1,2 unclean.leader.election.enable=true\nproducer p\n\
         rate p busy 2/s\ncut 1 2\nwait 60s\n",
    );
    let doubt = describe_loss_doubt(Lang::En, &outcome(&lab, BrokerFailure::default(), &[1])).expect("a doubt").text();
    assert!(doubt.contains("pay-0"), "{doubt}");
}

#[test]
fn a_power_loss_is_in_doubt_if_timing_decides_which_log_survives() {
    // Why: each of these rows showed a plain 0, and lost records with another seed or a moment later.
    let without_quorum = "cluster brokers=4 controllers=3 controller-racks=a,a,b racks=a,a,b,b profile=3.9-kraft\n\
        topic t partitions=6 replication=3 min.insync.replicas=2\nproducer p\nrate p t 5/s key=a,b,c,d,e,f\nwait 8s\n";
    let one_flushed =
        "cluster brokers=3 profile=3.9-kraft\ntopic t replicas=1,2\nproducer p\nproduce p t value=1\nstop 2\nstart 2\nwait 23s\n";
    let flushed_in_pairs = "cluster brokers=3\ntopic t replicas=1,2 min.insync.replicas=2 flush.messages=2\nproducer p\n\
        produce p t value=1\nproduce p t value=2\nwait 1s\n";
    for (scenario, nodes) in [(without_quorum, &[1, 2, 3001, 3002][..]), (one_flushed, &[1, 2]), (flushed_in_pairs, &[1, 2])] {
        let impact = outcome(&run_scenario(scenario), BrokerFailure { mode: FailureMode::PowerLoss, duration: Some(10 * SECOND) }, nodes);
        assert!(impact.timing_risk.is_some(), "{scenario}");
        assert!(impact.report.lost_count() > 0 || describe_loss_doubt(Lang::En, &impact).is_some(), "{scenario}");
    }
}

#[test]
fn a_row_is_in_doubt_if_another_instant_can_lose_more() {
    // Why: each of these rows showed a plain 0.
    let doubt = |scenario: &str, failure, nodes: &[i32]| {
        let impact = outcome(&run_scenario(scenario), failure, nodes);
        describe_loss_doubt(Lang::En, &impact).map(|doubt| doubt.text()).unwrap_or_default()
    };
    let flushed_in_pairs = "cluster brokers=3\ntopic t replicas=1 flush.messages=2\nproducer p\nproduce p t value=1 count=2\nwait 1s\n";
    let for_good = BrokerFailure { mode: FailureMode::PowerLoss, duration: None };
    assert!(doubt(flushed_in_pairs, for_good, &[1]).contains("t-0 may lose"));
    let slow_stream = "cluster brokers=3\ntopic t partitions=3 replication=3\nproducer p acks=0\nproduce p t partition=0\nwait 1s\n";
    assert!(doubt(slow_stream, BrokerFailure::default(), &[2]).contains("acks=0"));
    // The rack has one replica of the offsets, and most controllers.
    let offsets = "cluster brokers=3 controllers=3 controller-racks=a,a,b racks=a,b,c profile=3.9-kraft\ntopic t replicas=2,3\nproducer p\n\
        consumer c topics=t group=g auto.offset.reset=earliest\nproduce p t\nwait 15s\n";
    let power_loss = BrokerFailure { mode: FailureMode::PowerLoss, duration: Some(10 * SECOND) };
    assert!(doubt(offsets, power_loss, &[1, 3001, 3002]).contains("__consumer_offsets"));
}

#[test]
fn a_row_is_in_doubt_if_a_consumer_has_no_position_yet() {
    // Why: the group waited half a minute for its first position or began after the waiting records, and the row showed 26 ms.
    let start = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nrate p t 5/s\nwait 1s\n";
    for consumer in ["consumer c topics=t group=g", "share c topics=t group=g", "after 20s consumer c topics=t group=g"] {
        let doubt = |wait| {
            describe_loss_doubt(
                Lang::En,
                &outcome(&run_scenario(&format!("{start}{consumer}\nwait {wait}\n")), BrokerFailure::default(), &[3]),
            )
        };
        assert!(doubt("1s").is_some_and(|doubt| doubt.text().contains("no position")), "{consumer}");
        assert_eq!(doubt("40s"), None, "{consumer}");
    }
    let grown = run_scenario(&format!("{start}consumer c topics=t group=g\nwait 10s\npartitions t 4\n"));
    assert!(outcome(&grown, BrokerFailure::default(), &[1]).unpositioned.is_some());
}

#[test]
fn a_topic_that_flushes_every_record_survives_a_power_loss_without_doubt() {
    // Why: the topic's configuration was read from the broker that was down, which has no metadata.
    let lab = run_scenario("cluster brokers=3\ntopic t replicas=1 flush.messages=1\nproducer p\nrate p t 1/s\nwait 3s\n");
    assert_eq!(outcome(&lab, BrokerFailure { mode: FailureMode::PowerLoss, duration: Some(10 * SECOND) }, &[1]).timing_risk, None);
}

#[test]
fn a_share_group_reads_again_what_it_had_read_before_the_failure() {
    // Why: the fork did not know the earlier read, so the row had no `+`.
    let lab = run_scenario(
        "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nshare c topics=t group=g\nwait 15s\nproduce p t\nwait 1s\nsend p t\nwait on RecordsRead\n",
    );
    let impact = outcome(&lab, BrokerFailure { mode: FailureMode::Crash, duration: Some(10 * SECOND) }, &[1]);
    assert!(tally_of(&impact.report, "g").read_twice > 0);
}

#[test]
fn a_row_counts_the_wait_for_a_first_position() {
    // Why: the group read nothing for more than half a minute, and the row showed 26 ms or no wait at all.
    let lab = run_scenario(
        "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nrate p t 5/s\nwait 30s\n\
         consumer c topics=t group=g auto.offset.reset=earliest\nwait 1s\n",
    );
    let failure = BrokerFailure { mode: FailureMode::PowerLoss, duration: Some(120 * SECOND) };
    // Broker 1 is the leader, and broker 3 the coordinator.
    for broker in [1, 3] {
        assert!(seconds(&tally_of(&outcome(&lab, failure, &[broker]).report, "g").unread) > 30, "{broker}");
    }
}

#[test]
fn a_row_counts_the_skips_and_the_reordering_after_a_topic_has_grown() {
    // Why: the fork did not know of the growth, so the row had no `+` although the report of the same run had two broken promises.
    let lab = run_scenario(
        "cluster brokers=3\ntopic orders replicas=1,2,3 min.insync.replicas=2\nproducer p1\nconsumer c1 topics=orders group=g\nwait 10s\n\
         rate p1 orders 5/s key=a,b,c\nwait 10s\npartitions orders 4\n",
    );
    let impact = outcome(&lab, BrokerFailure::default(), &[1]);
    let group = tally_of(&impact.report, "g");
    assert!(group.skipped > 0 && group.out_of_order > 0, "{group:?}");
}

#[test]
fn a_row_is_in_doubt_if_an_idle_partition_is_offline_during_the_failure() {
    // Why: without ELR the last replica stays in the ISR, and the partition was online again when the row was measured.
    let lab =
        run_scenario("cluster brokers=4 profile=4.0\ntopic t replicas=1,2,3\ntopic idle replicas=4\nproducer p\nrate p t 5/s\nwait 5s\n");
    let doubt = describe_loss_doubt(Lang::En, &outcome(&lab, BrokerFailure::default(), &[4]));
    assert!(doubt.is_some_and(|doubt| doubt.text().contains("idle-0")));
}

#[test]
fn the_impact_on_clients_includes_a_slow_commit() {
    // Why: it said only that every ack had come within 35 ms.
    let lab = run_scenario(
        "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p transactional.id=x\nbegin p\nproduce p t\nisolate p\nafter 20s heal\ncommit p\nwait 30s\n",
    );
    let harm = describe_shared_harm(Lang::En, &lab.review().report);
    assert!(harm.iter().any(|harm| harm.text().starts_with("p waited")), "{harm:?}");
}

#[test]
fn records_that_a_consumer_without_a_group_skips_are_reported() {
    // Why: only the promise `read-within` showed them. Elsewhere they looked like a delay.
    let lab = run_scenario(
        "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nconsumer c assign=t-0\nwait 5s\nproduce p t\nwait 1s\nkill c\nproduce p t count=3\n\
         start c\nwait 5s\nproduce p t\nwait 1s\n",
    );
    let review = lab.review();
    assert_eq!(tally_of(&review.report, "c").skipped, 3);
    assert_eq!(Vec::from_iter(review.other_harm.iter().map(|harm| harm.records)), [3]);
}

#[test]
fn a_topic_that_kafka_refused_puts_every_row_in_doubt() {
    // Why: the table showed no loss for a cluster that lacked the topic in question.
    let doubt = |replicas| {
        let lab = run_scenario(&format!("cluster brokers=3\ntopic t partitions=1 replication={replicas}\nwait 5s\n"));
        describe_loss_doubt(Lang::En, &outcome(&lab, BrokerFailure::default(), &[1])).map(|doubt| doubt.text()).unwrap_or_default()
    };
    assert_eq!(doubt(4), "Not tested: Kafka refused the line topic t with INVALID_REPLICATION_FACTOR.");
    assert!(!doubt(3).contains("refused"), "{}", doubt(3));
}

#[test]
fn a_failure_is_not_blamed_for_a_consumer_that_had_ended_before() {
    // Why: every row showed a minute without reads, even that of a broker without a replica.
    for end in ["close", "kill"] {
        let lab = run_scenario(&format!(
            "cluster brokers=4\ntopic orders replicas=1,2,3\nproducer p\nconsumer c topics=orders group=g\nrate p orders 50/s\nwait 8s\n\
             {end} c\nwait 3s\n"
        ));
        let impact = outcome(&lab, BrokerFailure { mode: FailureMode::Crash, duration: Some(10 * SECOND) }, &[4]);
        assert!(impact.report.clients.iter().all(|client| seconds(&client.tally.unread) == 0), "{end}: {:?}", impact.report.clients);
    }
}

#[test]
fn a_row_is_marked_if_a_slow_stream_misses_the_outage() {
    // Why: no record was sent during the nine seconds without a leader, so the row showed a few milliseconds and no doubt.
    let lab = run_scenario("cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nrate p t 1/m\nwait 70s\n");
    let doubt = |broker| describe_loss_doubt(Lang::En, &outcome(&lab, BrokerFailure::default(), &[broker])).map(|doubt| doubt.text());
    assert!(doubt(1).is_some_and(|doubt| doubt.starts_with("t-0 would be offline")), "{:?}", doubt(1));
    let mut table = WhatIfTable::with_traffic(&lab, BrokerFailure::default());
    while table.advance([0], 100_000) {}
    let (headline, _) = what_if_caption(Lang::En, BrokerFailure::default(), &table.rows[0]).expect("a caption");
    assert!(headline.text().contains("could not be written for more than a second"), "{headline:?}");
}

#[test]
fn a_row_is_marked_if_a_stream_reaches_a_partition_only_after_the_failure() {
    // Why: orders-1 refused all writes for two minutes. The stream without keys came to it ten seconds later, and the row showed 16 ms.
    let lab = run_scenario(
        "cluster brokers=4\ntopic orders replicas=1,2/3,4 min.insync.replicas=2\nproducer p1\nrate p1 orders 5/s\nwait 5s\nwait 120s\n",
    );
    let doubt = describe_loss_doubt(Lang::En, &outcome(&lab, BrokerFailure::default(), &[4])).map(|doubt| doubt.text());
    assert!(doubt.as_ref().is_some_and(|doubt| doubt.starts_with("orders-1 would be offline or below")), "{doubt:?}");
}

#[test]
fn the_assumed_traffic_reaches_the_weakest_of_many_partitions() {
    // Why: a stream has too few keys for 100 partitions, and the one with the smallest ISR is the one that loses records.
    let lab = run_scenario(&format!("cluster brokers=3\ntopic t replicas={}1,3\nproducer p\nstop 3\nwait 3s\n", "1,2/".repeat(99)));
    let mut table = WhatIfTable::with_traffic(&lab, BrokerFailure::default());
    while table.advance([0], 100_000) {}
    let impact = table.rows[0].outcome.clone().expect("an outcome");
    assert!(impact.report.clients.iter().any(|client| seconds(&client.tally.longest_ack_wait) > 60), "{:?}", impact.report.clients);
}

#[test]
fn some_producers_give_up_if_the_rack_of_its_leader_is_cut_off() {
    // Why: so did 47 of 180 producers on Kafka 4.4.0, but only one in sixty here, and the row showed a wait of 31 s without a mark.
    let cut_off = BrokerFailure { mode: FailureMode::CutOff, duration: None };
    let impacts = Vec::from_iter((1..=150).map(|seed| {
        let cluster = format!("cluster brokers=6 racks=a,b,c seed={seed}\ntopic t replicas=2,3,1 min.insync.replicas=2");
        outcome(&run_scenario(&format!("{cluster}\nproducer q\nrate q t 1/s\nwait 10s\n")), cut_off, &[2, 5])
    }));
    let failed = impacts.iter().filter(|impact| seconds(&tally_of(&impact.report, "q").longest_ack_wait) >= 120).count();
    assert!((8..=50).contains(&failed), "{failed} of 150");
    assert!(impacts.iter().all(|impact| describe_loss_doubt(Lang::En, impact).is_some()));
}

#[test]
fn a_row_is_in_doubt_if_a_group_could_not_commit() {
    // Why: the consumer kept reading, so the row showed no harm although all its commits failed.
    let lab = run_scenario(
        "cluster brokers=4 offsets.topic.num.partitions=1\ntopic orders replicas=1,2,3\n\
         topic __consumer_offsets replicas=1,2,4 min.insync.replicas=3\nproducer p\nrate p orders 5/s\nconsumer c topics=orders group=g\nwait 20s\n",
    );
    let doubt = |broker| describe_loss_doubt(Lang::En, &outcome(&lab, BrokerFailure::default(), &[broker])).map(|doubt| doubt.text());
    assert!(doubt(4).is_some_and(|doubt| doubt.contains("can store no commit")));
    assert_eq!(doubt(3), None);
}

//! Tests the summary of a run's impact on its clients.

use kafka_playground::judge::{ClientImpactReport, ClientStats, ClientWait, Harm};
use kafka_playground::kafka::fact::Fact;
use kafka_playground::lab::Lab;
use kafka_playground::lab::player::Player;
use kafka_playground::language::command::Command;
use kafka_playground::scene::summary::{ImpactTracker, latest_outage_start};
use kafka_playground::sim::{NodeId, SECOND};
use kafka_playground::text::{Lang, describe_shared_harm};
use std::collections::BTreeSet;

fn run_scenario(scenario: &str) -> Lab {
    Player::open(scenario).unwrap_or_else(|error| panic!("{error}")).lab
}

fn apply_line(lab: &mut Lab, line: &str) {
    let command = Command::parse(line).unwrap_or_else(|error| panic!("{line}: {error}"));
    lab.apply(&command).unwrap_or_else(|refusal| panic!("{line}: {refusal:?}"));
}

fn tally_of<'a>(report: &'a ClientImpactReport, name: &str) -> &'a ClientStats {
    &report.clients.iter().find(|client| &*client.name == name).unwrap_or_else(|| panic!("no {name}")).tally
}

fn seconds(wait: &Option<ClientWait>) -> i64 {
    wait.as_ref().map_or(0, |wait| wait.duration() / SECOND)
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
        "cluster brokers=1\ntopic t replicas=1\nproducer p\nproduce p t value=a\nisolate c\n\
         consumer c topics=t group=g auto.offset.reset=earliest\nwait 30s\n",
    );
    let report = lab.review().report;
    let group = report.top_level_clients().find(|client| &*client.name == "g").expect("the group");
    assert!(kafka_playground::text::client_lines(Lang::En, group)[0].is_trouble);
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
    assert_eq!(review.other_harm, [Harm::Skipped]);
}

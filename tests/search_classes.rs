//! Tests that the search does not let a harmless partition or producer stand for one that can be hurt.

use crate::search_scope::of_node;
use crate::search_verdicts::{search, spec};
use kafka_playground::language::command::{Command, Promise};
use kafka_playground::search::evidence::SearchOutcome::Broken;
use kafka_playground::search::fault::{FaultDuration, FaultKind};
use kafka_playground::search::report::SearchSpec;
use kafka_playground::sim::SECOND;

const WRITE_WITHIN: Promise = Promise::WriteWithin(30 * SECOND);

fn assert_broken(scenario: &str, promise: Promise, kind: FaultKind, node: &str, seconds: i64) {
    assert_eq!(search(of_node(&scenario.replace(" · ", "\n"), promise, kind, node, seconds)).outcome(), Broken, "{scenario}");
}

#[test]
fn partitions_differ_if_a_waiting_line_destroys_the_log_directory_of_one() {
    // Why: the partition in the other directory stood for both.
    for directory in ["a", "b"] {
        let scenario =
            format!("cluster brokers=3 log.dirs=a,b\ntopic t replicas=1,2/1,2\nproducer p\nwait 8s\nafter 3s lose-dir 1 {directory}\n");
        assert_eq!(search(of_node(&scenario, Promise::NothingLost, FaultKind::LoseDisk, "2", 15)).outcome(), Broken, "{directory}");
    }
}

#[test]
fn partitions_differ_in_their_next_replicas() {
    // Why: both partitions list the same replicas, although only one of them keeps a second leader to elect.
    let moving =
        "cluster brokers=3 · topic t replicas=1,2/1,2 · producer p · stop 3 · reassign t-0 3,1,2 · reassign t-1 3 · after 2s start 3";
    assert_broken(moving, Promise::NothingLost, FaultKind::LoseDisk, "3", 1);
    let eligible =
        "cluster brokers=3 · topic t leader=1/1 replicas=1,2,3/1,2,3 isr=1/1 elr=2/ min.insync.replicas=2 · producer p acks=1 · wait 1s";
    assert_broken(eligible, WRITE_WITHIN, FaultKind::Kill, "1", 90);
}

#[test]
fn writes_differ_in_what_their_producer_knows_about_the_leader() {
    // Why: a producer with current metadata stood for one that has to fetch it first, or that writes to a former leader.
    let cold = "cluster brokers=3 · topic t replicas=1,2,3 · producer p1 max.block.ms=2000 · producer p2 max.block.ms=2000 · produce p1 t · wait 2s";
    let lasts = vec![FaultDuration::For(15 * SECOND)];
    assert_eq!(
        search(SearchSpec { promise: WRITE_WITHIN, lasts, ..spec(&cold.replace(" · ", "\n"), &[FaultKind::Pause], 1) }).outcome(),
        Broken
    );
    let outdated = "cluster brokers=3 · topic t replicas=1,2,3/2,3,1 · producer p retries=0 enable.idempotence=false · produce p t partition=1 \
        · produce p t partition=0 · reassign t-1 3,2,1 · elect preferred t-1 · wait 5s";
    assert_broken(outdated, WRITE_WITHIN, FaultKind::Kill, "3001", 1);
}

#[test]
fn a_leader_needs_its_link_to_the_transaction_coordinator() {
    // Why: links to brokers without a replica did not count, so a partition that can't get its markers looked healthy.
    let scenario = "cluster brokers=5 · topic orders replicas=1,3/4,3 · producer p1 transactional.id=t · begin p1 · produce p1 orders partition=1 \
        · produce p1 orders partition=0 · commit p1 · wait 1s · cut 5 4";
    assert_broken(scenario, WRITE_WITHIN, FaultKind::Kill, "3001", 1);
}

#[test]
fn the_brokers_of_every_stream_fail() {
    // Why: with many written partitions, one with acks=all stood for the only one with acks=1.
    let scenario = format!(
        "cluster brokers=6\ntopic a replicas={}\ntopic b replicas=4,5,6\nproducer safe\nproducer fast acks=1\nwait 2s\n",
        ["1,2,3"; 8].join("/")
    );
    let streams = ["rate safe a 20/s key=a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q,r,s,t,u,v,w,x,y,z", "rate fast b 5/s"];
    let (meanwhile, lasts) = (streams.map(|line| Command::parse(line).expect("a command")).into(), vec![FaultDuration::For(15 * SECOND)]);
    assert_eq!(search(SearchSpec { meanwhile, lasts, ..spec(&scenario, &[FaultKind::Stop], 1) }).outcome(), Broken);
}

#[test]
fn a_partition_with_a_stale_follower_is_examined_whatever_its_number() {
    // Why: a healthy partition on other brokers stood for the one whose follower had missed a tombstone.
    let to_both = |record: &str| format!("produce p t partition=0 {record}\nproduce p t partition=1 {record}\nwait 3s\n");
    for partition in [0, 1] {
        let scenario = format!(
            "cluster brokers=4 log.cleaner.backoff.ms=500\n\
             topic t replicas=1,2/3,4 cleanup.policy=compact segment.ms=1000 min.cleanable.dirty.ratio=0.01 delete.retention.ms=1000\n\
             producer p\n{}stop 2\nstop 4\nproduce p t partition={partition} key=gone\nwait 2s\n{}start 2\nstart 4\nwait 8s\n",
            to_both("key=gone value=1"),
            to_both("key=b value=1").repeat(4)
        );
        let lasts = vec![FaultDuration::For(SECOND)];
        assert_eq!(search(SearchSpec { lasts, ..spec(&scenario, &[FaultKind::Stop], 1) }).outcome(), Broken, "{partition}");
    }
}

#[test]
fn a_partition_without_a_record_to_lose_does_not_stand_for_one_with_such_a_record() {
    // Why: the brokers of the second partition never failed, because the first had been emptied, or its tail was not acknowledged.
    let outcome = |scenario: &str, kind| {
        search(SearchSpec { lasts: vec![FaultDuration::For(15 * SECOND)], ..spec(&scenario.replace(" · ", "\n"), &[kind], 1) }).outcome()
    };
    let emptied = "cluster brokers=5 · topic a replicas=1,2,3 · topic t replicas=4/5 · producer old · produce old t partition=0 \
        · produce old t partition=1 · close old · delete-records t-0 1 · producer p · produce p a · wait 2s";
    assert_eq!(outcome(emptied, FaultKind::LoseDisk), Broken);
    let unacknowledged = "cluster brokers=7 · topic a replicas=5,6,7 · topic t replicas=1,2/3,4 · producer q acks=1 · producer r \
        · produce q t partition=0 · produce q t partition=1 · producer p · produce p a · wait 1s · cut 1 2 · cut 3 4 \
        · produce q t partition=1 · send r t partition=0 · wait 200ms · kill q · kill r";
    assert_eq!(outcome(unacknowledged, FaultKind::Kill), Broken);
}

#[test]
fn the_commands_during_the_search_tell_partitions_apart() {
    // Why: a reassignment in `--meanwhile` left one replica of a partition whose brokers never failed.
    let scenario = "cluster brokers=4\ntopic t replicas=1,2/3,4\nproducer p\nproduce p t partition=0\nproduce p t partition=1\nwait 2s\n";
    let meanwhile = ["send p t partition=0", "reassign t-1 3"].map(|line| Command::parse(line).expect("a command")).into();
    assert_eq!(search(SearchSpec { meanwhile, ..spec(scenario, &[FaultKind::LoseDisk], 1) }).outcome(), Broken);
}

#[test]
fn a_restarted_producer_is_new_to_the_partitions_of_its_predecessor() {
    // Why: it has another producer id, so its second batch can overtake the first (KAFKA-15591).
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3/1,2,3 min.insync.replicas=2 · producer p linger.ms=0 · produce p t partition=1 \
        · stop p · wait 1s · start p · produce p t partition=0 · wait 2s";
    let report = search(SearchSpec { promise: Promise::KeyOrder, ..spec(&scenario.replace(" · ", "\n"), &[], 0) });
    assert_eq!(report.evidence.written, ["t-0", "t-1"]);
}

#[test]
fn a_short_outage_does_not_stand_for_one_that_outlasts_a_tombstone() {
    // Why: compaction changes no offset of a log, so both runs had the same outline, and listing a shorter duration hid the loss.
    let scenario = "cluster brokers=3 log.cleaner.backoff.ms=500\ntopic t replicas=1,2 cleanup.policy=compact segment.ms=1000 \
        min.cleanable.dirty.ratio=0.01 delete.retention.ms=1000 min.compaction.lag.ms=20000\nproducer p\nproduce p t key=gone value=1\nwait 8s\n";
    let sends = ["send p t key=gone", "after 12s send p t key=b value=1", "after 14s send p t key=b value=2"];
    let meanwhile = sends.map(|line| Command::parse(line).expect("a command")).into();
    let lasts = vec![FaultDuration::For(15 * SECOND), FaultDuration::For(50 * SECOND)];
    assert_eq!(search(SearchSpec { meanwhile, lasts, ..spec(scenario, &[FaultKind::Kill], 2) }).outcome(), Broken);
}

#[test]
fn partitions_differ_in_the_minimum_isr_that_their_leader_applies() {
    // Why: a topic with its own minimum stood for one that inherits a lower one from its leader. In KRaft, a broker's file had no effect.
    for profile in ["3.9-zk", "3.9-kraft"] {
        let scenario = format!(
            "cluster brokers=3 profile={profile} min.insync.replicas=2 · wait 1s · stop 2 · start 2 min.insync.replicas=1 \
             · topic audit replicas=2,3 min.insync.replicas=2 · topic orders replicas=2,3 · producer p · wait 1s · stop 3"
        );
        let report = search(of_node(&scenario.replace(" · ", "\n"), Promise::NothingLost, FaultKind::LoseDisk, "2", 15));
        assert_eq!(report.outcome(), Broken, "{profile}");
    }
}

#[test]
fn a_partition_in_a_single_rack_is_among_the_few_that_are_written_to() {
    // Why: six other classes came first, so the search found no loss when that rack lost its disks.
    let others = "1,2,3/2,3,4/3,4,5/1,4,2/2,5,3/3,6,1/1,2,4/2,3,5/3,1,6/1,2,5/2,3,6/3,1,4/4,5,6/5,6,7";
    let scenario =
        format!("cluster brokers=9 controllers=3 racks=a,b,c controller-racks=a,b,c\ntopic t replicas={others}/3,6,9/7,8,9\nproducer p\n");
    let lasts = vec![FaultDuration::For(15 * SECOND)];
    let report = search(SearchSpec { lasts, random_within_scope: 0, ..spec(&scenario, &[FaultKind::LoseDisk], 1) });
    assert_eq!(report.outcome(), Broken);
    assert!(!report.left_out.partitions.is_empty(), "the topic must have more classes than the search examines");
}

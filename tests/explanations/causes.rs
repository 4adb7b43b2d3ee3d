//! Tests that "What led to it" names the faults that contributed to a harm, and no others.

use crate::verdicts::{report, run};

const CLUSTER: &str = "cluster brokers=4 · topic o replicas=1,2,3 min.insync.replicas=2 · producer p · produce p o value=1";

#[track_caller]
fn assert_causes(scenario: &str, named: &[&str], left_out: &[&str]) {
    let report = report(&run(scenario));
    let (_, causes) = report.split_once("What led to it:").unwrap_or_else(|| panic!("no causes in:\n{report}"));
    named.iter().for_each(|command| assert!(causes.contains(command), "{command:?} is not in:\n{report}"));
    left_out.iter().for_each(|command| assert!(!causes.contains(command), "{command:?} is in:\n{report}"));
}

#[test]
fn a_fault_without_which_the_harm_stays_is_not_blamed() {
    // Why: the latest faults were listed as causes, although they struck a broker without a replica or had been healed long before.
    let stuck = format!("{CLUSTER} · fail 2 o-0 · send p o value=2 · wait 1s · cut 4 p · wait 70s · promise write-within 5s");
    assert_causes(&stuck, &["fail 2 o-0"], &["cut 4 p", "may be unrelated"]);
    let idle = "consumer c topics=o group=g auto.offset.reset=earliest · wait 10s · poll c off · produce p o value=2 · wait 1s";
    assert_causes(
        &format!("{CLUSTER} · {idle} · stop 4 · wait 20s · poll c on · wait 5s · promise read-within 5s"),
        &["poll c off", "poll c on"],
        &["stop 4"],
    );
    let early = CLUSTER.replace("producer p", "producer p acks=1") + " · cut 1 2 · wait 1s · heal · wait 20s";
    let lost = format!("{early} · slow 1 2 latency=2s · slow 1 3 latency=2s · produce p o value=2 · reassign o-0 2,3 · wait 30s");
    assert_causes(&lost, &["reassign o-0 2,3"], &["cut 1 2"]);
}

#[test]
fn a_fault_that_prolongs_an_outage_is_named() {
    // Why: only the crash of the leader was, which alone costs ten seconds and not seventy.
    let outage = "pause 1 · wait 1s · resume 1 · wait 20s · kill 3001 · kill 1 · wait 60s · start 3001 · wait 30s";
    assert_causes(&format!("{CLUSTER} · {outage} · promise online-within 5s"), &["kill 3001", "kill 1"], &["pause 1"]);
}

#[test]
fn a_fault_whose_effect_is_unknown_is_marked() {
    // Why: a run with external clients can't be repeated without the fault.
    let recording = include_str!("../runs/reset-by-member.txt").replace("connect ops", "connect shop");
    let with_fault = recording.replace("topic t replicas=1,2,3\n", "topic t replicas=1,2,3\ndisk 3 latency=1us\npromise read-once\n");
    assert_causes(&with_fault, &["disk 3 latency=1us (may be unrelated)"], &[]);
}

#[test]
fn weak_acks_are_not_blamed_for_the_loss_of_a_committed_record() {
    // Why: both in-sync replicas had the record, and acks=all loses it in the same unclean election.
    let scenario = "cluster brokers=3 · topic o replicas=1,2,3 unclean.leader.election.enable=true · producer p acks=1 · stop 3 \
        · produce p o value=b · wait 5s · kill 2 · kill 1 · start 3 · wait 20s · start 1 · start 2 · wait 20s";
    assert_causes(scenario, &["an unclean election"], &["acks=1 does not wait"]);
}

#[test]
fn a_leader_that_restarted_before_it_was_fenced_is_blamed_for_its_crash() {
    // Why: the leader was running again when it lost the partition, so the chain named no fault of that broker.
    for downtime in ["1ms", "1s"] {
        let scenario = format!(
            "cluster brokers=2 · topic t replicas=1,2 · producer p acks=1 · produce p t · wait 1s · cut 1 2 · wait 1s \
            · produce p t · produce p t · kill 1 · wait {downtime} · start 1 · heal 1 2 · wait 20s"
        );
        assert_causes(&scenario, &["kill 1"], &[]);
    }
}

#[test]
fn a_skip_is_blamed_on_the_command_that_moved_the_position() {
    // Why: a commit that waited for a replica was blamed on the start of that replica, and a later read on the start of its consumer.
    let (classic, share) = ("consumer c topics=t group=g", "share c topics=t group=g");
    for (reader, pause, jump, rest) in [
        (classic, "close c", "reset g t-0@6", "wait 15s · start c"),
        (share, "close c", "reset g t-0@6", "wait 15s · start c"),
        (classic, "poll c off", "seek c t-0 6", "commit c · wait 15s · poll c on"),
        (classic, "poll c off", "seek c t-0 6", "poll c on"),
    ] {
        let scenario = format!(
            "cluster brokers=3 offsets.topic.num.partitions=1 · topic t replicas=1,2,3 · producer p · {reader} · wait 15s · produce p t \
            · wait 6s · {pause} · produce p t count=9 · kill 2 · wait 3s · start 2 · wait 2s · {jump} · {rest} · wait 30s"
        );
        assert_causes(&scenario, &[jump], &["kill 2", "start 2"]);
    }
}

#[test]
fn a_skip_is_traced_to_the_removal_of_the_committed_offset() {
    // Why: only the restart of the consumer was named, which skips nothing while the offset exists.
    let scenario = "cluster brokers=1 offsets.retention.minutes=1 offsets.retention.check.interval.ms=5000 · topic t · producer p \
        · consumer c topics=t group=g · wait 8s · produce p t · wait 6s · close c · produce p t · wait 90s · start c · wait 20s";
    assert_causes(scenario, &["removes the committed offsets of group g"], &[]);
}

#[test]
fn an_earlier_outage_does_not_hide_the_fault_behind_a_later_one() {
    // Why: the run had an almost equal wait without that fault, so the fault seemed to make no difference.
    let kraft = "cluster brokers=4 seed=8 offsets.topic.num.partitions=1 · topic t replicas=1,2 · producer p enable.idempotence=false \
        · promise write-within 8s · @15 rate p t 2/s key=a · @17.278 power-loss 2 · @20.278 start 2 · @48.433 kill 1 · @60.433 start 1 · @90";
    assert_causes(kraft, &["kill 1"], &["power-loss 2", "start 2"]);
    let zookeeper = "cluster brokers=4 seed=46 offsets.topic.num.partitions=1 profile=3.9-zk · topic t replicas=1,2 · producer p \
        · promise write-within 8s · @15 rate p t 2/s key=a · @24.673 pause 1 · @36.673 resume 1 · @41.799 power-loss 2 · @42.799 start 2 · @90";
    assert_causes(zookeeper, &["power-loss 2"], &["pause 1", "start 2"]);
}

#[test]
fn a_late_read_is_blamed_on_the_transaction_that_blocked_it() {
    // Why: only the abort was named, which had ended the wait.
    let scenario = "cluster brokers=1 · topic t · producer p · producer x transactional.id=x · promise read-within 5s \
        · consumer c topics=t group=g auto.offset.reset=earliest isolation.level=read_committed · wait 8s \
        · begin x · produce x t value=open · produce p t value=late · wait 20s · abort x · wait 5s";
    assert_causes(scenario, &["produce x t value=open"], &[]);
}

#[test]
fn a_transaction_is_not_blamed_for_a_record_that_waited_for_replication() {
    // Why: its marker became readable together with the record, so it seemed to have blocked it.
    let scenario = "cluster brokers=3 · topic t replicas=1,2 · producer p acks=1 enable.idempotence=false · producer x transactional.id=x \
        · promise read-within 5s · consumer c topics=t group=g auto.offset.reset=earliest isolation.level=read_committed · wait 8s \
        · begin x · produce x t value=open · fail 2 t-0 · produce p t value=late · abort x · wait 60s";
    assert_causes(scenario, &["fail 2 t-0"], &["produce x t value=open"]);
}

#[test]
fn an_early_ack_is_not_blamed_for_the_loss_of_the_only_replica() {
    // Why: the partition has no leader afterwards, so the record did not count as lost in this sentence.
    let scenario =
        "cluster brokers=3 · topic t replicas=1 · producer p acks=1 · produce p t value=a · wait 5s · lose-disk 1 · start 1 · wait 40s";
    assert_causes(scenario, &["lose-disk 1"], &["does not wait for followers"]);
}

#[test]
fn the_send_of_the_lost_record_is_named() {
    // Why: the latest send was named, although its record was safe in another partition.
    let scenario = |partition| {
        format!(
            "cluster brokers=3 · topic o replicas=1/2 · producer p · wait 1s · send p o partition=1 key=bob value=a \
             · send p o partition={partition} key=alice value=b · wait 1s · lose-disk 2 · start 2 · wait 20s"
        )
    };
    assert_causes(&scenario(0), &["key bob"], &["key alice"]);
    assert_causes(&scenario(1), &["key bob"], &[]);
}

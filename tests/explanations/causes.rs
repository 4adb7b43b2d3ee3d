//! Tests that "What led to it" names the faults that contributed to a harm, and no others.

use crate::judge::{WITH_GROUP, WITH_PRODUCER, assert_says, report, run};
use kafka_playground::kafka::fact::Fact;
use kafka_playground::lab::why::{CauseKind, CauseStep, WhyTarget, cause_chain};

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
    let recording = include_str!("../runs/restart-beside-producer.txt");
    let with_fault =
        recording.replace("topic orders replicas=1,2,3\n", "topic orders replicas=1,2,3\ndisk 3 latency=1us\npromise read-once\n");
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

#[test]
fn a_loss_is_explained_although_its_topic_is_created_again() {
    // Why: the new topic has another record at the same position, and the report told that record's history.
    let lab =
        run("cluster brokers=2 · topic t replicas=1 · producer p · produce p t value=a · lose-disk 1 · start 1 · wait 10s · delete t \
        · wait 5s · topic t replicas=2 · producer q · produce q t value=b");
    assert_says(&lab, &["produce p t value=a", "broker-1 loses t-0@0"]);
    assert!(!report(&lab).contains("value=b"), "{}", report(&lab));
}

#[test]
fn the_cause_of_a_loss_names_the_power_losses() {
    // Why: with `acks=all` the same records are lost, so blaming the acks would lead to a useless remedy.
    let lab = run(&format!(
        "{WITH_PRODUCER} · produce p1 orders value=a · power-loss 1 · power-loss 2 · power-loss 3 · start 1 · start 2 · start 3 · wait 1m"
    ));
    assert_says(&lab, &["1 record lost", "power-loss 1", "power-loss 2", "power-loss 3"]);
    // The search finds this one. Broker 2 never has the record, so it is not to blame.
    let found = "send p1 orders value=a · power-loss 2 · @8.071 power-loss 3 · @9.053 start 2 · @9.071 start 3 · @17.08 power-loss 1 \
        · @18.08 start 1 · wait 10s";
    let lab = run(&format!("{WITH_PRODUCER} · {found}"));
    assert_says(&lab, &["1 record lost", "You power-loss 1", "broker-1 loses orders-0@0"]);
    assert!(!report(&lab).contains("broker-2 loses"), "{}", report(&lab));
}

#[test]
fn every_broken_promise_is_explained_from_its_fault_on() {
    // Why: these three once had an empty explanation.
    let plain = WITH_PRODUCER.replace("producer p1", "producer p1 enable.idempotence=false batch.size=1");
    let twice = format!("{plain} · on Produce lose response · produce p1 orders value=a · promise stored-once");
    assert_says(&run(&twice), &["the response is lost", "p1 retries a batch", "broker-1 appends orders-0@1"]);
    let reordered = format!("{plain} · on Produce error NOT_ENOUGH_REPLICAS · send p1 orders key=k value=a count=3 · wait 5s");
    assert_says(&run(&reordered), &["broker-1 refuses p1's Produce request", "p1 retries a batch", "broker-1 appends orders-0@2"]);
    let next = "consumer c2 topics=orders group=g auto.offset.reset=earliest · wait 1m · promise read-once";
    let reread = format!("{WITH_GROUP} · produce p1 orders · wait 100ms · kill c1 · {next}").replacen(
        "group=g",
        "group=g enable.auto.commit=false",
        1,
    );
    assert_says(&run(&reread), &["You kill c1", "its session timed out", "c2 reads orders-0@0"]);
}

#[test]
fn the_second_read_of_a_former_owner_is_explained() {
    // Why: a read below the committed offset was taken for a deliberate seek.
    let zombie =
        "consumer c2 topics=orders group=g · wait 8s · freeze c1 · produce p1 orders value=v count=3 · wait 55s · thaw c1 · wait 10s";
    assert_says(&run(&format!("{WITH_GROUP} · {zombie} · promise read-once")), &["c2 had read orders-0@", "not knowing yet"]);
}

#[test]
fn the_second_delivery_to_a_share_group_is_explained() {
    // Why: only a delivery count above 1 was noticed, and the new leader counts from 1.
    let scenario = "cluster brokers=3 · topic a replicas=1,2,3 · producer p · config group=g share.auto.offset.reset=earliest \
        · share s topics=a group=g · wait 15s · cut s -> 1 · produce p a · wait 100ms · kill 1 · wait 1m";
    assert_says(&run(&format!("{scenario} · promise read-once")), &["delivered again; the first is a-0@0", "What led to it"]);
}

#[test]
fn a_loss_by_a_delayed_abort_names_the_marker() {
    // Why: a delayed EndTxn ends the next transaction (KAFKA-17754), which looks like a decision of the application.
    assert_says(&run(include_str!("../runs/late-abort.txt")), &["ABORT", "is committed"]);
}

#[test]
fn a_second_read_names_the_commit_that_was_ignored() {
    // Why: the remedy differs from that for a commit that was never made.
    assert_says(&run(&format!("{}\npromise read-once", include_str!("../runs/assign-from-start.txt"))), &["The offset was committed"]);
}

#[test]
fn a_loss_is_explained_although_a_new_record_has_its_offset_and_epoch() {
    // Why: records were told apart by offset and epoch alone.
    let lab = run("cluster brokers=1 profile=3.9-zk · topic t replicas=1 · producer p enable.idempotence=false · produce p t value=old \
        · power-loss 1 · wait 30s · start 1 · wait 30s · on Produce t lose response · produce p t value=new");
    assert_says(&lab, &["value=old", "power-loss 1"]);
}

#[test]
fn a_loss_keeps_its_time_when_the_topic_is_deleted() {
    // Why: the verdict gave the end of the run as the time of the loss.
    let loss =
        "cluster brokers=2 · topic t replicas=1,2 · producer p acks=1 · produce p t · wait 1s · cut 1 2 · produce p t · kill 1 · wait 15s";
    let time = |then| run(&format!("{loss} · {then} · promise nothing-lost")).review().verdicts[0].harmed_at().expect("a loss");
    assert_eq!(time("delete t · wait 5s"), time("wait 5s"));
}

#[test]
fn a_second_unclean_election_is_named_as_the_cause_of_a_loss() {
    // Why: the partition was still recovering from the first one, and the new leader had another record at that offset.
    let lab = run(
        "cluster brokers=2 broker.session.timeout.ms=4000 · topic t replicas=1,2 unclean.leader.election.enable=true · producer p \
        · kill 1 · wait 10s · produce p t value=first · kill 2 · start 1 · wait 10s · produce p t value=second · kill 1 · start 2 · wait 20s",
    );
    let (partition, position) =
        lab.world().lost_records().into_iter().rfind(|(_, position)| position.epoch > 1).expect("the second record is lost");
    let is_election = |fact: &Fact| matches!(fact, Fact::LeaderElected { to: 2, unclean: true, .. });
    let is_cause = |step: &CauseStep| matches!(&step.what, CauseKind::Fact(entry) if is_election(&entry.fact));
    assert!(cause_chain(&lab, &WhyTarget::Record(partition, position)).iter().any(is_cause));
}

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
    let recording = include_str!("runs/reset-by-member.txt").replace("connect ops", "connect shop");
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

//! Tests behaviour of the simulated cluster and clients on which verdicts depend.

use super::{assert_says, run};
use kafka_playground::kafka::fact::{Fact, ShareChange};
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::runner;
use kafka_playground::language::command::Command;

#[test]
fn a_producer_closes_after_its_commit_has_timed_out() {
    // Why: its abort is refused then, and it asked again until the stack overflowed.
    let scenario = "cluster brokers=1 · topic t · producer p transactional.id=x max.block.ms=2000 · wait 5s · begin p · produce p t \
        · pause 1 · send p t · commit p · wait 3m · close p · wait 1s";
    let lab = run(scenario);
    assert!(lab.world().client("p").is_some_and(|producer| !lab.world().is_up(producer)));
}

#[test]
fn a_broker_gives_up_on_a_paused_controller_after_one_heartbeat_interval() {
    // Why: brokers waited for half of their own session timeout, and the next controller fenced them all. Kafka 4.4.0 fenced none.
    let restarts = String::from_iter((1..=3).map(|id| format!("stop {id} · start {id} broker.session.timeout.ms=45000 · ")));
    let fences_a_broker = |profile: &str| {
        let rest = "topic t replicas=1,2,3 · wait 9100ms · pause controller:active · wait 40s";
        let lab = run(&format!("cluster brokers=3 controllers=3 {profile} · {restarts}{rest}"));
        let mut since_pause = lab.facts().newest_first().take_while(|entry| !matches!(entry.fact, Fact::Paused));
        since_pause.any(|entry| matches!(entry.fact, Fact::BrokerFenced { .. }))
    };
    assert_eq!(["", "profile=3.9-kraft"].map(fences_a_broker), [false, true]);
}

#[test]
fn a_change_counts_only_if_a_controller_commits_it() {
    // Why: partitions were announced that no quorum had committed.
    let cluster = "cluster brokers=3 controllers=3 · topic a replicas=1,2,3 · producer p · produce p a value=1 · wait 8s";
    let retried = format!("{cluster} · cut 3001 3002 · cut 3001 3003 · after 100ms kill 3001 · after 0ms partitions a 3 · wait 60s");
    let facts = runner::run(&retried.replace(" · ", "\n")).facts;
    assert_eq!(facts.iter().filter(|entry| matches!(entry.fact, Fact::PartitionsAdded { .. })).count(), 1);
}

#[test]
fn expire_ends_the_session_and_the_locks_of_a_share_member() {
    // Why: it said so and did nothing. `explore` then blamed a correct application for the wait, and never saw a redelivery.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nshare s topics=t group=g share.acknowledgement.mode=explicit\n\
                    wait 20s\nproduce p t\nwait 1s\npause s\nexpire s\nwait 100ms";
    let facts = runner::run(scenario).facts;
    assert!(facts.iter().any(|entry| matches!(entry.fact, Fact::MemberLeft { expired: true, .. })));
    assert!(facts.iter().any(|entry| matches!(entry.fact, Fact::RecordsShared { change: ShareChange::LockExpired, .. })));
}

#[test]
fn a_trigger_finds_the_acknowledgements_in_a_share_fetch() {
    // Why: by default, a share consumer sends no request of their own for them, so no fault could strike there.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nshare s topics=t group=g\n\
                    on ShareAcknowledge g lose request\nwait 20s\nproduce p t\nwait 5s";
    let facts = runner::run(scenario).facts;
    let struck = facts.iter().position(|entry| matches!(entry.fact, Fact::FaultInjected { .. })).expect("the fault strikes");
    assert!(facts[..struck].iter().any(|entry| matches!(entry.fact, Fact::RecordsRead { .. })));
}

#[test]
fn an_error_that_producers_take_for_a_success_cannot_be_injected() {
    // Why: the record was neither stored nor failed, and the report took it for one that was sent with acks=0.
    let parse = |error| Command::parse(&format!("on Produce t error {error}"));
    assert!(parse("OUT_OF_ORDER_SEQUENCE_NUMBER").is_ok() && parse("DUPLICATE_SEQUENCE_NUMBER").is_err());
}

#[test]
fn no_batch_of_a_transaction_overtakes_one_with_an_injected_error() {
    // Why: the later batches were accepted, so a correct application lost a record. A leader that is short of replicas refuses them.
    assert_says(&run(include_str!("../runs/first-batch-of-transaction-refused.txt")), &["2 OUT_OF_ORDER_SEQUENCE_NUMBER (app)"]);
}

#[test]
fn a_leader_compacts_while_its_follower_is_down() {
    // Why: the cases in which a deposed leader has compacted more than its successor test nothing otherwise.
    let scenario = |writes: &str| {
        format!(
            "cluster brokers=3 log.cleaner.backoff.ms=1000 · topic t replicas=1,2 unclean.leader.election.enable=true cleanup.policy=compact \
             segment.ms=1000 min.cleanable.dirty.ratio=0.01 delete.retention.ms=1000 · producer p · producer z acks=0 · produce p t key=j value=1 \
             · {writes} · produce z t key=k value=B · wait 2s · produce z t key=m value=1 · wait 20s · kill 1 · start 2 · wait 20s"
        )
    };
    let expired = "produce p t key=k · wait 2s · produce p t key=n value=1 · wait 20s · produce p t key=o value=1 · wait 20s · stop 2";
    for scenario in ["produce p t key=k value=A · stop 2", expired].map(scenario) {
        let lab = run(&scenario);
        let log = lab.world().brokers[&1].log(&TopicPartition::new(&"t".into(), 0)).expect("broker 1 is a replica");
        assert!(log.batches(1, 2).flat_map(|batch| batch.iter()).all(|(offset, _)| offset != 1), "compaction has removed the record");
    }
}

//! Tests when a run passes, and that it fails if one of its commands had no effect.

use super::{WITH_GROUP, WITH_PRODUCER, assert_says, run};
use crate::stock_clients::{TestServer, produce};
use kafka_playground::sim::SECOND;

#[test]
fn a_run_passes_only_if_something_was_tested_and_its_own_promises_were_kept() {
    // Why: the exit code decides whether a build is released.
    let passes = |lines: &str| run(lines).review().has_passed();
    let written = format!("{WITH_PRODUCER} · produce p1 orders value=a");
    assert!(!passes(WITH_PRODUCER), "nothing was tested");
    assert!(passes(&written), "a default promise need not be tested");
    assert!(passes(&format!("{written} · promise nothing-lost")));
    assert!(!passes(&format!("{written} · promise nothing-lost · promise read-all")), "its own promises must be");
    assert!(!passes(&format!("{written} · lose-disk 1 · lose-disk 2 · lose-disk 3 · wait 30s")));
}

#[test]
fn a_group_that_has_closed_does_not_fail_a_run_without_promises() {
    // Why: tests often end their consumers before their producers.
    let behind = format!("{WITH_GROUP} · produce p1 orders value=a · wait 1s · close c1 · produce p1 orders value=b");
    assert!(run(&behind).review().has_passed());
}

#[test]
fn a_run_without_promises_gets_the_default_promises() {
    // Why: most tests declare none, and must still fail on a loss.
    let review = run("cluster brokers=1\ntopic orders replicas=1\nproducer p1\nproduce p1 orders value=a count=2").review();
    let promises: Vec<String> = review.verdicts.iter().map(|verdict| verdict.promise.to_string()).collect();
    assert_eq!(promises, ["promise nothing-lost", "promise key-order"], "the others have nothing to check");
    assert!(review.has_passed());
}

#[test]
fn a_promise_can_match_the_output_of_a_command() {
    // Why: users must be able to express application-specific guarantees in the scenario language.
    let promise = r#"promise describe topic orders answer="orders-0 leader=1 * isr=1,2,3\norders-1 * isr=1,2,3""#;
    let scenario = format!("cluster brokers=3 seed=5 · {promise} · topic orders replicas=1,2,3/2,3,1 · wait 1s");
    assert!(run(&scenario).review().has_passed());
    let broken = run(&format!("{scenario} · kill 3 · wait 15s"));
    assert!(!broken.review().has_passed());
    assert_says(&broken, &["BROKEN", "orders-0 leader=1", "orders-1 leader=2"]);
}

#[test]
fn a_fault_that_does_not_strike_fails_the_run() {
    // Why: a test with a misspelt or late fault would pass without proving anything.
    let with = |fault: &str| run(&format!("{WITH_PRODUCER} · {fault} · produce p1 orders value=a · wait 2s"));
    for (fault, reason) in [
        ("on Produce orders kill 9", "was refused."),
        ("on Produce orders kill ap", "was refused."),
        ("after 1s kill 9", "was refused."),
        ("after 10s kill 1", "was never triggered."),
        ("on Produce orders after 10s kill 1", "was never triggered."),
    ] {
        assert!(!with(fault).review().has_passed(), "{fault}");
        assert_says(&with(fault), &["Not tested: 1 command had no effect.", &format!("{fault} {reason}")]);
    }
    assert!(with("after 1s kill 3 · after 10s start 3").review().has_passed(), "a restart need not happen");
}

#[test]
fn a_refused_setting_fails_the_run() {
    // Why: a topic with a misspelt setting is refused, and the producer then creates one with a single replica.
    let lab = run("cluster brokers=3 · topic t replicas=1,2,3 min.insync.replica=2 · producer p · produce p t value=a");
    assert!(!lab.review().has_passed());
    assert_says(&lab, &["min.insync.replica=2 was refused. Found min.insync.replica=2"]);
    for refused in ["topic u replication=4", "reassign orders-0 1,9", "config u retention.ms=1", "after 1s delete-records orders-0 9"] {
        let lab = run(&format!("{WITH_PRODUCER} · {refused} · produce p1 orders value=a · wait 2s"));
        assert_says(&lab, &["Not tested: 1 command had no effect.", " was refused. Kafka answered"]);
    }
    let lab = run(&format!("{WITH_PRODUCER} · producer q acks=2 · produce p1 orders value=a"));
    assert_says(&lab, &["Not tested: 1 command had no effect.", " was refused. Found acks=2, expected one of all"]);
    assert!(run(&format!("{WITH_PRODUCER} · elect preferred orders-0 · produce p1 orders value=a")).review().has_passed());
}

#[test]
fn a_fault_of_a_misspelt_client_fails_the_run() {
    // Why: the name is accepted because such a client could still connect, and the run counted it as a fault that struck.
    let mut server = TestServer::new();
    ["cut 2 app", "cut 1 biling"].into_iter().for_each(|line| server.apply_line(line));
    server.connect(1, "app", 1);
    server.request(1, 1, produce(-1, &["a"]));
    server.run(SECOND);
    assert_says(&server.open_recording(), &["1 command had no effect", "cut 1 biling was never triggered."]);
}

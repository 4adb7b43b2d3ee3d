//! Tests the exit codes and the output of `kafka-playground report`, `lost` and `compare`.
#![allow(clippy::unwrap_used)]

use kafka_playground::lab::change::Change;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::twin::Twin;
use std::fs;
use std::path::Path;
use std::process::Command;

const ONE_REPLICA: &str = "cluster brokers=1\ntopic t replicas=1\nproducer p1\n";

/// Runs a subcommand on a scenario, and returns its exit code and output.
fn run(subcommand: &str, scenario: &str) -> (Option<i32>, String) {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let file = tempfile::NamedTempFile::new_in(folder).unwrap();
    fs::write(&file, scenario).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_kafka-playground"));
    let output = command.args(subcommand.split(' ')).arg(file.path()).env("TMPDIR", folder).output().unwrap();
    (output.status.code(), String::from_utf8(output.stdout).unwrap())
}

#[test]
fn lost_and_report_agree() {
    // Why: `lost` was silent about a record that no replica has while its partition has no leader.
    for (lines, code) in [("produce p1 t value=a\nlose-disk 1\nwait 30s", 1), ("produce p1 t value=a", 0), ("wait 1s", 1)] {
        let scenario = format!("{ONE_REPLICA}{lines}\n");
        let (lost, report) = (run("lost", &scenario), run("report", &scenario));
        assert_eq!((lost.0, report.0), (Some(code), Some(code)), "{lines}");
        assert_eq!(lost.1.contains("t-0@0 was acknowledged and lost"), report.1.contains("1 record lost"), "{lines}");
    }
}

#[test]
fn lost_names_the_faults_that_the_report_names() {
    // Why: it left out the stop of the second replica, without which nothing is lost.
    let scenario = "cluster brokers=3 profile=3.9-kraft\ntopic t replicas=1,2\nproducer p1\nproduce p1 t value=a\nwait 5s\nstop 2\nwait 5s\n\
                    power-loss 1\nstart 1\nwait 30s\nstart 2\nwait 40s\n";
    for (_, said) in ["lost", "report"].map(|subcommand| run(subcommand, scenario)) {
        assert!(said.contains("You stop 2") && said.contains("You power-loss 1"), "{said}");
    }
}

#[test]
fn a_long_link_goes_to_a_file() {
    // Why: thousands of characters would push the verdict off the screen.
    let writes = String::from_iter((1..300_u64).map(|number| format!("produce p1 t value={:x}\n", number.pow(7))));
    let outdated = Path::new(env!("CARGO_TARGET_TMPDIR")).join("kafka-playground-link-outdated.txt");
    fs::File::create(&outdated).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    let (_, said) = run("report", &format!("{ONE_REPLICA}{writes}lose-disk 1\n"));
    assert!(said.lines().all(|line| line.len() < 300), "{said}");
    let (_, file) = said.trim_end().rsplit_once("URL: ").unwrap();
    #[cfg(unix)]
    assert_eq!(std::os::unix::fs::MetadataExt::mode(&fs::metadata(file).unwrap()) & 0o077, 0, "only its owner can read it");
    assert!(!outdated.exists());
    // The page copies a link together with its own URL.
    for url in ["", "http://127.0.0.1:8080/lab.html"] {
        let (_, replayed) = run("report", &format!("{url}{}", fs::read_to_string(file).unwrap()));
        assert!(replayed.contains("299 records lost"), "{url}: {replayed}");
    }
}

#[test]
fn compare_warns_of_a_change_that_helps_only_by_its_timing() {
    // Why: a ZooKeeper cluster starts more slowly, so the twin's faults came before its write. That looked like a cure.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2\nproducer p acks=1\ncut 1 2\nproduce p t value=a\nkill 1\nwait 30s\nheal\nstart 1\nwait 30s\n";
    let (_, said) = run("compare", scenario);
    let (_, warnings) = said.split_once("the outcome is worse:").unwrap();
    assert!(warnings.contains("profile=3.9-zk: acknowledged 1, lost after ack 1"), "{said}");
    assert!(!warnings.contains("without cut 1 2"), "{said}");
    // Here, the cuts once came before the leader had the new topic's metadata, so that the run acknowledged nothing.
    let (_, said) = run("compare", &scenario.replace("replicas=1,2", "replicas=1,2,3").replace("cut 1 2", "cut 1 2\ncut 1 3"));
    assert!(said.contains("  profile=3.9-zk: acknowledged 1, lost after ack 1"), "{said}");
}

#[test]
fn compare_notices_reads_in_the_last_second() {
    // Why: it found no difference between a consumer that read five records and one that never read any.
    let scenario = format!("{ONE_REPLICA}produce p1 t value=a count=5\nconsumer c assign=t-0 auto.offset.reset=earliest\nwait 500ms\n");
    let (_, said) = run("compare", &scenario);
    assert!(said.contains("auto.offset.reset=latest: read 0"), "{said}");
}

#[test]
fn compare_shows_the_records_that_are_left_unread() {
    // Why: without its `start`, the consumer skipped nothing, which looked like a cure.
    let consumer = "consumer c topics=t group=g\nwait 8s\nproduce p1 t value=a\nkill c\nproduce p1 t value=b\nstart c\nwait 60s\n";
    let (_, said) = run("compare", &format!("{ONE_REPLICA}{consumer}"));
    assert!(said.lines().any(|line| line.contains("without start c") && line.contains("still unread")), "{said}");
}

#[test]
fn compare_handles_a_replica_that_begins_after_deleted_records() {
    // Why: its log grew when it was truncated to the leader's start offset, and the comparison panicked.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2\nproducer p\nproduce p t value=a count=3\ndelete-records t-0 2\nreassign t-0 3\nwait 20s\n";
    let (_, said) = run("compare", scenario);
    assert!(said.contains("seed=1"), "{said}");
}

#[test]
fn compare_drops_no_command_in_silence() {
    // Why: a twin without its fault looked like a cure, and one whose broker never came back lost 190 records.
    let cluster = "cluster brokers=2 controllers=3\ntopic t replicas=1,2\nproducer p acks=1\nwait 10s\n";
    let (_, said) = run("compare", &format!("{cluster}isolate 1,3002,p\nproduce p t value=a\nwait 40s\nheal\nwait 20s\n"));
    assert!(said.lines().any(|line| line.contains("profile=3.9-zk") && line.contains("is refused")), "{said}");
    let (_, said) =
        run("compare", &format!("{cluster}after 1s isolate 1,3002,p\nwait 2s\nproduce p t value=a\nwait 40s\nheal\nwait 20s\n"));
    assert!(said.lines().any(|line| line.contains("profile=3.9-zk") && line.contains("without effect 1")), "{said}");
    let restart =
        format!("{}rate p t 5/s\nwait 2s\nkill 1\nstart 1\nwait 30s\nlose-disk 2\nstart 2\nwait 30s\n", cluster.replace(" acks=1", ""));
    let lab = Player::open(&restart).unwrap().lab;
    let twin = Twin::simulate_to_playhead(&lab, Change::parse("stop 1 instead of kill 1", lab.commands()).unwrap()).unwrap();
    assert_eq!(twin.compare(&lab).metrics.map(|of| of.lost), [0, 0]);
}

#[test]
fn compare_warns_of_a_newly_broken_promise_although_another_one_is_broken_anyway() {
    // Why: all broken promises counted as one kind of harm, so acks=all looked like a plain improvement.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p acks=1\ncut 1 2\ncut 1 3\nproduce p t value=a\nkill 1\nwait 15s\n\
                    heal\nstart 1\nwait 15s\npromise write-within 20s\npromise online-within 5s\n";
    let (_, said) = run("compare", scenario);
    let (_, warnings) = said.split_once("the outcome is worse:").unwrap();
    assert!(warnings.contains("acks=all: acknowledged 1, lost after ack 0, promises broken 2"), "{said}");
}

#[test]
fn compare_warns_of_a_write_that_fails_only_if_it_is_awaited() {
    // Why: the twin's brokers came back in time, so acks=all seemed to cost nothing.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p acks=1\nstop 2\nstop 3\nproduce p t\n\
                    start 2\nstart 3\nwait 15s\n";
    let (_, said) = run("compare", scenario);
    let (_, warnings) = said.split_once("the outcome is worse:").unwrap();
    assert!(warnings.contains("acks=all: acknowledged 0"), "{said}");
}

#[test]
fn the_odds_name_a_partition_that_a_stream_without_keys_leaves_out() {
    // Why: the stream stuck to the healthy partition, and no run lost a record where all would have with the other one.
    let scenario = "cluster brokers=3\ntopic t replicas=1,2/3,2\nproducer p\nrate p t 1/s\nwait 2s\n";
    let (_, said) = run("search odds --runs 1", scenario);
    assert!(said.contains("Not tested: 1 partition that got no record, such as t-"), "{said}");
}

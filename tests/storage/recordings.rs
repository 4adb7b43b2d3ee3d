//! Tests what a stored run of real clients holds, and that it is whole or known not to be.

use crate::stock_clients::{TestServer, batch, produce, produce_to, seal};
use kafka_playground::judge::{Flaw, Gap, Outcome};
use kafka_playground::kafka::record::RecordDigest;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::{Lab, Mismatch, link};
use kafka_playground::scenario::stamp;
use kafka_playground::sim::{MILLISECOND, SECOND};
use std::fs;
use std::path::Path;

fn open(text: &str) -> Lab {
    Player::open(text).unwrap_or_else(|error| panic!("{error}\n{text}")).lab
}

/// A server that has acknowledged two records.
fn two_writes() -> TestServer {
    let mut server = TestServer::new();
    server.connect(1, "checkout", 1);
    for (call, record) in [(1, "card=4111"), (2, "card=5500")] {
        server.request(1, call, produce(-1, &[record]));
        server.run(SECOND);
    }
    server
}

#[test]
fn a_recording_that_is_cut_anywhere_opens_and_keeps_no_promise() {
    // Why: a server that was killed left a file that said "All promises kept", and a full disk one that could not be read.
    let server = two_writes();
    let unversioned = format!("{}{}\n", server.recording, server.world.when());
    let versioned = format!("{}{unversioned}{}", stamp::first_line(stamp::Wholeness::Cut), stamp::end_of_recording());
    for (whole, end) in [(&unversioned, server.recording.len()), (&versioned, versioned.len() - 2)] {
        assert!(open(whole).review().has_passed());
        for cut in (whole.find(" request ").expect("a request")..=end).step_by(7).chain([end]) {
            // Without a version, the first digits of a line look like the time that ends a recording.
            if whole == &unversioned && whole[..cut].lines().next_back().is_some_and(|line| !line.trim().contains(' ')) {
                continue;
            }
            let lab = open(&whole[..cut]);
            // A copy of it is no more complete.
            for lab in [open(&lab.stored_scenario()), link::open(&link::encode_link(&lab, "", "")).expect("a link").player.lab, lab] {
                let review = lab.review();
                assert!(!review.has_passed() && review.verdicts.iter().all(|verdict| verdict.gap == Some(Gap::PartialRecording)), "{cut}");
            }
        }
    }
}

#[test]
fn a_run_that_ends_otherwise_than_it_was_stored_says_so() {
    // Why: a later release may simulate the same commands differently. The checksums of another end stand for that here.
    let spoil = |text: &str, name: &str| {
        let at = text.find(name).expect("a checksum") + name.len();
        format!("{}{}{}", &text[..at], if &text[at..=at] == "0" { 1 } else { 0 }, &text[at + 1..])
    };
    let stored = two_writes().open_recording().stored_scenario();
    assert!(stored.starts_with(&format!("#! format=1 release={}\n", env!("CARGO_PKG_VERSION"))), "{stored}");
    assert_eq!(open(&stored.replace('\n', " \r\n")).mismatch(), None);
    assert_eq!(open(&spoil(&stored, "verdicts=")).mismatch(), Some(Mismatch::Verdicts));
    let astray = open(&spoil(&stored, "state=").replace('\n', "\r\n"));
    assert_eq!(astray.mismatch(), Some(Mismatch::End));
    assert_eq!((astray.review().count(Outcome::Kept), astray.review().has_passed()), (0, false));
    assert_eq!(open(&astray.stored_scenario()).flaw(), Some(Flaw::ReplayedDifferently));
    // Whoever edits a file expects another end.
    assert_eq!(open(&format!("{stored}lose-disk 1\nwait 20s\n")).mismatch(), None);
}

#[test]
fn a_later_format_is_refused_with_its_release() {
    // Why: its commands may mean something else.
    let error = Player::open("#! format=2 release=9.1.0\ncluster brokers=1\n").expect_err("it is too new").to_string();
    assert!(error.contains("9.1.0"), "{error}");
}

#[test]
fn a_password_in_a_scenario_is_not_passed_on() {
    // Why: people copy settings from their real cluster.
    let lab = open(
        "cluster brokers=1 ssl.key.password=hunter2\nproducer p sasl.jaas.config=hunter2 acks=1\nafter 9s producer q ssl.key.password=hunter2\n",
    );
    for text in [lab.stored_scenario(), link::decode(&link::encode_link(&lab, "", "")).expect("a link").scenario] {
        assert!(text.contains("acks=1") && !text.contains("hunter2"), "{text}");
        assert_eq!(open(&text).mismatch(), None);
    }
}

#[test]
fn compaction_needs_no_contents() {
    // Why: a stored run has no keys, yet its replay must remove the same records.
    let mut server = TestServer::with("cluster brokers=3 log.cleaner.backoff.ms=1000");
    server.apply_line("topic latest replicas=1 cleanup.policy=compact segment.ms=1 min.cleanable.dirty.ratio=0");
    server.run(SECOND);
    server.connect(1, "checkout", 1);
    let large = format!("c={}", "x".repeat(1_000));
    for (call, records) in (1..).zip([&["a=secret", "b=secret", &large][..], &["a=secret2", "b="], &["d=secret"], &["d=secret"]]) {
        // A segment is closed by the timestamp in a batch's header.
        let mut sent = batch(records);
        sent[35..43].copy_from_slice(&(server.world.now / MILLISECOND).to_be_bytes());
        seal(&mut sent);
        server.request(1, call, produce_to("latest", -1, sent));
        server.run(20 * SECOND);
    }
    let copy = open(&server.open_recording().stored_scenario());
    assert_eq!(copy.world().state_hash(), server.world.state_hash());
    let log = crate::stock_clients::log(&mut copy.world().clone(), "latest");
    assert!(log.contains("0-2e0 1 records") && !log.contains("secret"), "{log}");
}

#[test]
fn no_verdict_needs_the_contents_of_records() {
    // Why: a recording without them must be as good a witness as one with them.
    let files = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/runs")).expect("the folder");
    let files = Vec::from_iter(files.map(|entry| entry.expect("an entry").path()).filter(|path| path.extension() == Some("txt".as_ref())));
    assert!(files.len() > 200);
    for file in files {
        let lab = open(&fs::read_to_string(&file).expect("a text"));
        let copy = open(&lab.stored_scenario());
        assert_eq!((copy.flaw(), copy.review().verdicts), (None, lab.review().verdicts), "{}", file.display());
    }
}

#[test]
fn the_digest_of_a_record_never_changes() {
    // Why: recordings hold digests, and the standard library does not promise to keep the hash function behind them.
    assert_eq!(
        RecordDigest::new(Some(b"key"), Some(b"value")),
        RecordDigest { content: 11_207_302_203_190_999_505, key: 3_598_990_882_577_836_209 }
    );
}

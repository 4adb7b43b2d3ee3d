//! Tests the pictures of a disk that fills up, a replica that is being copied, and a record that fails.

use super::runs::open_file;
use super::{TestResult, open_paused};

#[test]
fn the_scene_shows_a_disk_a_copy_and_a_failing_record() -> TestResult {
    let (browser, _site) = open_paused()?;
    let scenario = "cluster brokers=2\ntopic t replicas=1\ndisk 1 size=2GB\nfill t 1.01GB\nnetwork 2 rate=10MB/s\nreassign t-0 1,2\nproducer p\n\
                    service app topics=t fails=bad on-error=dead-letter attempts=3 backoff=5s\nwait 10s\nproduce p t value=bad\nwait 20s\n";
    open_file(&browser, "strain", scenario)?;
    let shows = |seconds: i64, pattern: &str| {
        browser.js(&format!("playground.pause(); playground.seek({seconds}_000_000)"))?;
        browser.wait_for(&format!("return /{pattern}/.test(document.body.textContent)")).map(drop)
    };
    shows(17, "disk 50%")?;
    shows(17, r"1\d% copied · \d+ s left")?;
    shows(17, "failed 2× ↻ tries again")?;
    shows(25, "failed 3× → t-dlt")
}

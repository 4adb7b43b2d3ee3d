//! Tests "Can this lose my data?" and "How likely is it?" on the page.

use super::compare::LOST_RECORD_SCENARIO;
use super::runs::open_file;
use super::{TestResult, advance_seconds, click_tool, ensure, number, open, open_paused};
use crate::driver::{Browser, Options, Site, WAIT_TIMEOUT, key};
use serde_json::json;

/// Starts a small cluster with short timeouts, so that a search takes only seconds.
fn start_small_cluster(browser: &Browser, topic: &str, acks: &str) -> TestResult {
    let scenario = format!(
        "cluster brokers=2 broker.session.timeout.ms=3000 broker.heartbeat.interval.ms=500\ntopic t replicas=1,2 {topic}\n\
         producer p acks={acks} linger.ms=0\nproduce p t value=x\nwait 2s"
    );
    browser.js_with("playground.apply(arguments[0]); playground.pause()", &[json!(scenario)])?;
    browser.wait_for("return !!playground.state().topics.t && hits('b').length === 2").map(|_| ())
}

fn open_search(browser: &Browser) -> TestResult {
    browser.click("one('button', 'What if')")?;
    browser.wait_for("return !!section('Can this lose my data?')").map(|_| ())
}

fn open_form(browser: &Browser) -> TestResult {
    open_search(browser)?;
    browser.js("document.querySelector('[data-fold=other]').open = true").map(|_| ())
}

/// Clicks a button of the search. The table above it can grow at any moment, so a click at its coordinates could miss.
fn press(browser: &Browser, name: &str) -> TestResult {
    browser
        .wait_for(&format!("const button = one('button', '{name}', section('Can this lose my data?')); button?.click(); return !!button"))
        .map(|_| ())
}

/// Waits for the search to show the `expected` verdict, and returns its text.
fn verdict(browser: &Browser, expected: &str) -> Result<String, String> {
    // On a busy machine, a search of the opening scene can take longer than the usual timeout.
    let told = browser.wait_up_to(WAIT_TIMEOUT * 4, &format!("return document.querySelector('[data-verdict={expected}]')?.textContent"));
    let shown = || browser.js("return document.querySelector('[data-verdict]')?.textContent");
    let told = told.map_err(|error| format!("{error}\n  the search says: {:?}", shown()))?;
    Ok(told.as_str().unwrap_or_default().to_owned())
}

#[test]
fn a_loss_is_found_watched_and_remedied() -> TestResult {
    // Why: after the replay and a change of acks, the old answer came back at once, and a remedy had no button.
    let (browser, _site) = open_paused()?;
    start_small_cluster(&browser, "min.insync.replicas=2", "1")?;
    open_search(&browser)?;
    browser.wait_for("return document.querySelector('[data-remedy=found]')?.textContent.includes('acks=all lost nothing in')")?;
    let told = verdict(&browser, "found")?;
    ensure(told.contains("Yes. A planned restart is enough.") && told.contains("With acks=1"), || format!("the verdict is {told:?}"))?;

    press(&browser, "Watch it")?;
    browser
        .wait_for("return !!one('button', 'Runs: Found: stop 1') && one('group', 'Cluster').querySelectorAll('[data-step]').length > 0")?;
    browser.js("playground.pause()")?;
    advance_seconds(&browser, 8)?;
    browser.wait_for("return !!one('button', '1 lost after ack')")?;

    press(&browser, "Apply acks=all and ask again")?;
    let told = verdict(&browser, "none")?;
    ensure(told.contains("No loss in"), || format!("the verdict is {told:?}"))?;
    browser.wait_for("return !!one('button', 'Runs: acks=all')").map(|_| ())
}

#[test]
fn the_found_run_can_be_shared() -> TestResult {
    // Why: an engineer wants to show the loss to others.
    let (browser, _site) = open_paused()?;
    start_small_cluster(&browser, "", "1")?;
    open_search(&browser)?;
    verdict(&browser, "found")?;
    browser.js(
        "navigator.clipboard.writeText = async (text) => { window.copied = text }; section('Can this lose my data?').querySelector('details').open = true",
    )?;
    press(&browser, "Copy link")?;
    let link = browser.wait_for("return window.copied")?;
    click_tool(&browser, "Start over")?;
    browser.wait_for("return !!playground.state().topics.orders")?;
    browser.js_with("location.hash = new URL(arguments[0]).hash", &[link])?;
    browser.wait_for("return !!playground.state().topics.t && !!section('1 of 1 promise broken')").map(|_| ())
}

#[test]
fn the_answer_follows_the_cluster() -> TestResult {
    // Why: "No loss" stayed on the page after a producer with acks=1 had been added.
    let (browser, _site) = open_paused()?;
    start_small_cluster(&browser, "min.insync.replicas=2", "all")?;
    open_search(&browser)?;
    verdict(&browser, "none")?;
    browser.js("playground.apply('producer other acks=1')")?;
    verdict(&browser, "found").map(|_| ())
}

#[test]
fn leads_from_the_opening_scene_to_a_loss() -> TestResult {
    // Why: a newcomer must be able to see a loss without filling in a form.
    let (browser, _site) = open_paused()?;
    open_search(&browser)?;
    verdict(&browser, "none")?;
    press(&browser, "Try acks=1")?;
    verdict(&browser, "found").map(|_| ())
}

#[test]
fn explains_the_loss_that_it_found_and_not_an_earlier_one() -> TestResult {
    // Why: users often search right after losing a record. The page used to show that record's explanation below the search's verdict.
    let (browser, _site) = open_paused()?;
    open_file(&browser, "lost", LOST_RECORD_SCENARIO)?;
    open_search(&browser)?;
    verdict(&browser, "found")?;
    let story = browser.js("return section('Can this lose my data?').querySelector('ol').textContent")?.to_string();
    ensure(story.contains("kafka-2 appends") && !story.contains("kafka-1 appends"), || story.clone())
}

#[test]
fn a_long_search_can_be_stopped_and_resumed() -> TestResult {
    // Why: a search with several faults can take minutes.
    let (browser, _site) = open_paused()?;
    open_form(&browser)?;
    browser.js(
        "document.querySelector('input[name=faults][value=\"3\"]').click(); document.querySelector('input[name=power-loss]').click()",
    )?;
    browser
        .js("document.querySelector('input[name=lose-disk]').click(); document.querySelector('[data-fold=other] form').requestSubmit()")?;
    browser.wait_for("return /runs so far/.test(document.querySelector('[data-verdict=searching]')?.textContent)")?;
    press(&browser, "Stop")?;
    verdict(&browser, "stopped")?;
    press(&browser, "Continue")?;
    verdict(&browser, "searching").map(|_| ())
}

/// A JavaScript expression that finds a bar of the chart. The bar counts the runs with `setting` that lost a record (if `loses`) or lost
/// none. It is a button only once its count is positive.
fn bar(setting: &str, loses: bool) -> String {
    format!("one('group', '{setting}')?.querySelector('button[data-loses={loses}]')")
}

/// The number of runs with this setting that did or did not lose a record.
fn run_count(browser: &Browser, setting: &str, loses: bool) -> Result<i64, String> {
    Ok(number(&browser.js(&format!("return parseInt({}?.textContent ?? 0)", bar(setting, loses)))?, ""))
}

#[test]
fn counts_how_often_a_rolling_restart_loses_a_record() -> TestResult {
    // Why: one successful restart proves nothing. A user who plans a restart must see how often it loses data, which setting helps, and why
    // a particular run failed.
    let (browser, _site) = open_paused()?;
    start_small_cluster(&browser, "", "1")?;
    open_form(&browser)?;
    browser.click("one('button', 'How likely is it?')")?;
    browser.click("one('input', '100 records a second')")?;
    browser.js("document.activeElement.blur()")?;
    browser.press(&[key::ENTER])?;
    browser.wait_for(&format!("return !!{}", bar("acks=1", true)))?;
    browser.click("one('button', 'Stop', section('How likely is it?'))")?;
    browser.wait_for("return !!one('button', 'Continue', section('How likely is it?'))")?;
    // The worker's last counts can arrive while the four bars are being read, so read them until they stay the same.
    let bars = [("acks=1", true), ("acks=1", false), ("acks=all", true), ("acks=all", false)];
    let (mut counts, mut previous) = ([0; 4], None);
    while previous.replace(counts) != Some(counts) {
        for (count, (setting, loses)) in counts.iter_mut().zip(bars) {
            *count = run_count(&browser, setting, loses)?;
        }
    }
    let [lost, kept, lost_by_all, kept_by_all] = counts;
    let is_fair = lost > 0 && lost_by_all == 0 && (kept_by_all - lost - kept).abs() <= 1;
    ensure(is_fair, || format!("acks=1: {lost} lose, {kept} don't; acks=all: {lost_by_all} and {kept_by_all}"))?;

    browser.click(&bar("acks=1", true))?;
    browser.wait_for("return !!one('button', 'Runs: Rolling restart')")?;
    browser.wait_for("return all('listitem', '', one('list', 'How it happens')).length > 1")?;
    // The losses of the other runs are charted above the timeline.
    browser.wait_for("return !!document.querySelector('[data-chart^=\"acks=1: runs that had lost a record\"]')")?;
    browser.wait_for("return !!one('button', 'From 0:', section('How likely is it?'))")?;
    browser.click("one('button', 'From 0:', section('How likely is it?'))")?;
    browser.wait_for("return caption().textContent.includes('as good as lost')")?;
    ensure(browser.js("return lost() === 0")? == json!(true), || "the record is already lost".into())?;
    advance_seconds(&browser, 5)?;
    browser.wait_for("return lost() > 0").map(|_| ())
}

#[test]
fn says_in_korean_that_no_run_lost_anything() -> TestResult {
    // Why: a result without any loss must claim nothing beyond the runs that were counted. The test uses only the keyboard.
    let (browser, _site): (Browser, Site) = open(&Options { language: "ko-KR", ..Options::default() })?;
    browser.js("playground.pause()")?;
    super::keep_sending(&browser)?;
    browser.js("one('button', '장애 영향').focus()")?;
    browser.press(&[key::ENTER])?;
    browser.wait_for("const fold = document.querySelector('[data-fold=other] > summary'); fold?.focus(); return !!fold")?;
    browser.press(&[key::ENTER])?;
    browser.wait_for("const way = one('button', '얼마나 자주 일어날까요?'); way?.focus(); return !!way")?;
    browser.press(&[key::ENTER])?;
    browser.wait_for("const chosen = document.querySelector('input[name=rate]:checked'); chosen?.focus(); return !!chosen")?;
    ensure(browser.js("return !document.querySelector('input[name=event]')")? == json!(true), || "a choice has one option".into())?;
    browser.press(&[key::ENTER])?;
    let kept = bar("acks=all", false);
    browser.wait_for(&format!("const stop = one('button', '멈추기'); stop?.focus(); return !!stop && !!{kept}"))?;
    browser.press(&[key::ENTER])?;
    browser.wait_for("return /\\d+회 실행에서 유실 없음/.test(one('group', 'acks=all').textContent)")?;
    browser.js(&format!("{kept}.focus()"))?;
    browser.press(&[key::ENTER])?;
    browser.wait_for("return !!one('list', '이 실행의 명령')").map(|_| ())
}

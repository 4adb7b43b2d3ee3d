//! Tests of the search "Can this lose my data?" on the page. They use pointer and keyboard in both languages, and they stop, resume, replay
//! and share a search.

use super::compare::LOST_RECORD_SCENARIO;
use super::runs::open_file;
use super::{IS_READY_SCRIPT, TestResult, advance_seconds, click_tool, ensure, number, open, open_paused, state, time};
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
    browser.click("one('button', 'Can this lose my data?')")?;
    browser.wait_for("return !!section('Can this lose my data?')").map(|_| ())
}

fn open_form(browser: &Browser) -> TestResult {
    open_search(browser)?;
    // A result can arrive at any moment and move the button, so a click at its coordinates could miss.
    browser.wait_for("const button = one('button', 'Change the options'); button?.click(); return !!button")?;
    browser.wait_for("return !!document.querySelector('input[name=promise]')").map(|_| ())
}

/// Whether simulated time advances within 700 ms.
fn is_playing(browser: &Browser) -> Result<bool, String> {
    let before = time(browser)?;
    std::thread::sleep(std::time::Duration::from_millis(700));
    Ok(time(browser)? != before)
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
fn leads_from_the_opening_scene_to_a_loss_and_back() -> TestResult {
    // Why: a newcomer must be able to search without filling in a form. The scene stays at the time that the result refers to. Closing the
    // comparison returns to the result and to the searched run.
    let (browser, _site) = open_paused()?;
    browser.js("playground.play()")?;
    open_search(&browser)?;
    let told = verdict(&browser, "none")?;
    ensure(told.contains("No loss found") && !is_playing(&browser)?, || format!("playback is running, or the verdict is {told:?}"))?;
    browser.click("one('button', 'Try acks=1')")?;
    let told = verdict(&browser, "found")?;
    ensure(told.contains("in a copy of the run") && !is_playing(&browser)?, || format!("playback is running, or the verdict is {told:?}"))?;
    let searched_at = time(&browser)?;
    browser.wait_for("return !!one('button', 'Runs: acks=1') && !!one('button', 'compare acks=all')")?;
    // The results of other remedies replace the button, so a click at its coordinates could miss.
    browser.wait_for("const button = one('button', 'compare acks=all'); button?.click(); return !!button")?;
    browser.wait_for("return !!one('row', 'lost after ack10', section('acks=all'))")?;
    let colours = "const colour = (element) => getComputedStyle(element).color, cells = one('row', 'lost after ack10', section('acks=all')).cells; \
                   return [cells[1], one('button', 'lost', one('group', 'A: ')), cells[2]].map(colour)";
    let colours = browser.js(colours)?;
    ensure(colours[0] == colours[1] && colours[0] != colours[2], || format!("a loss has no colour of its own: {colours}"))?;
    browser.click("one('button', 'Close', section('acks=all'))")?;
    verdict(&browser, "found")?;
    browser.wait_for("return !!one('button', 'Runs: acks=1')")?;
    ensure(time(&browser)? == searched_at, || "the run is at another instant".into())
}

#[test]
fn playback_pauses_while_the_form_is_open() -> TestResult {
    // Why: the form once announced 119 cases on one partition, but the result had 141 cases on another. The run had advanced before the
    // search started.
    let (browser, _site) = open_paused()?;
    browser.js("playground.apply('rate p1 orders 1/s key=a,b,c,d'); playground.play()")?;
    open_form(&browser)?;
    let cases = browser.wait_for("return one('input', '1 fault').closest('label').textContent.match(/fault([\\d,]+ cases)/)?.[1]")?;
    let traffic = browser.js("return section('Can this lose my data?').textContent.match(/p1 sends a few records to orders-\\d/)[0]")?;
    browser.click("one('button', 'Search', section('Can this lose my data?'))")?;
    verdict(&browser, "none")?;
    let told = browser.js("return section('Can this lose my data?').textContent")?.to_string();
    let has = |words: &serde_json::Value| words.as_str().is_some_and(|words| told.contains(words));
    ensure(has(&cases) && has(&traffic), || format!("the form said {cases} and {traffic}, the result {told}"))?;
    browser.click("one('button', 'Close', section('Can this lose my data?'))")?;
    ensure(is_playing(&browser)?, || "the run is still paused".into())
}

#[test]
fn finds_how_a_record_is_lost_and_what_would_have_saved_it() -> TestResult {
    // Why: an engineer wants to watch the loss, show it to others, and know which setting to change.
    let (browser, _site) = open_paused()?;
    start_small_cluster(&browser, "", "1")?;
    open_form(&browser)?;
    // Each option shows its estimated number of cases and duration.
    browser.wait_for(
        "return /[1-9]\\d* cases.*up to/.test(all('radio', '1 fault').concat(all('input', '1 fault'))[0]?.closest('label').textContent)",
    )?;
    browser.js("playground.play(); document.activeElement.blur()")?;
    browser.press(&[key::ENTER])?;
    let told = verdict(&browser, "found")?;
    ensure(told.contains("Yes. A planned restart is enough.") && told.contains("t-0@"), || format!("the verdict is {told:?}"))?;
    let levels = browser.js("return [...document.querySelectorAll('[data-faults]')].map((level) => level.textContent)")?;
    let is_statement = |at: usize, end: &str| levels[at].as_str().is_some_and(|level| level.contains(end));
    ensure(is_statement(0, "no loss found") && is_statement(1, "with a lost record"), || format!("the levels say {levels}"))?;

    browser.wait_for("return document.querySelectorAll('[data-helps]').length > 1 && !all('listitem', '', one('list', 'What would have saved it?')).some((item) => !item.dataset.helps)")?;
    let helps = "return Object.fromEntries(all('listitem', '', one('list', 'What would have saved it?')).map((item) => [item.querySelector('code').textContent, item.dataset.helps]))";
    let helps = browser.js(helps)?;
    ensure(helps["acks=all"] == json!("true") && helps["min.insync.replicas=2"] == json!("false"), || format!("what helps: {helps}"))?;

    browser.click("one('button', 'Replay', section('Can this lose my data?'))")?;
    browser.wait_for("return !!one('button', 'Runs: Found: stop 1')")?;
    browser.wait_for("return one('group', 'Cluster').querySelectorAll('[data-step]').length > 0")?;
    browser.js("playground.pause()")?;
    advance_seconds(&browser, 8)?;
    browser.wait_for("return !!one('button', '1 lost after ack')")?;

    browser.js("navigator.clipboard.writeText = async (text) => { window.copied = text }")?;
    browser.click("one('button', 'Copy link', section('Can this lose my data?'))")?;
    let link = browser.wait_for("return window.copied")?;
    click_tool(&browser, "Start over")?;
    browser.wait_for("return !!playground.state().topics.orders")?;
    browser.js_with("location.hash = new URL(arguments[0]).hash", &[link])?;
    browser.wait_for("return !!playground.state().topics.t && !!section('1 of 1 promise broken')").map(|_| ())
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
    browser.wait_for("const way = one('button', '데이터를 잃을 수 있을까요?'); way?.focus(); return !!way")?;
    browser.press(&[key::ENTER])?;
    browser.wait_for("const way = one('button', '얼마나 자주 일어날까요?'); way?.focus(); return !!way")?;
    browser.press(&[key::ENTER])?;
    browser.wait_for("const chosen = document.querySelector('input[name=rate]:checked'); chosen?.focus(); return !!chosen")?;
    ensure(browser.js("return !document.querySelector('input[name=event]')")? == json!(true), || "a choice has one option".into())?;
    browser.press(&[key::ENTER])?;
    let kept = bar("acks=all", false);
    browser.wait_for(&format!("const stop = one('button', '멈추기'); stop?.focus(); return !!stop && !!{kept}"))?;
    browser.press(&[key::ENTER])?;
    browser.wait_for("return /\\d+번 실행에서 유실 없음/.test(one('group', 'acks=all').textContent)")?;
    browser.js(&format!("{kept}.focus()"))?;
    browser.press(&[key::ENTER])?;
    browser.wait_for("return !!one('list', '이 실행의 명령')").map(|_| ())
}

#[test]
fn excluded_nodes_are_listed_and_can_be_searched_next() -> TestResult {
    // Why: if the search excludes faults of the leader, it finds no loss, and the user must not mistake that for a complete result.
    let (browser, _site) = open_paused()?;
    start_small_cluster(&browser, "", "1")?;
    open_form(&browser)?;
    browser.click("document.querySelector('[data-ring=broker-1]')")?;
    browser.click("one('button', 'Exclude nodes')")?;
    browser.wait_for("return !one('checkbox', 'broker-1').checked && playground.state().brokers[1].running")?;
    browser.click("one('input', '1 fault')?.closest('label')")?;
    browser.click("one('button', 'Search', section('Can this lose my data?'))")?;
    verdict(&browser, "none")?;
    browser.wait_for("return ['controllers', 'clients'].every((who) => one('button', `faults in ${who}`, one('list', 'Not tried')))")?;
    browser.wait_for("return !one('button', 'faults in broker-1').disabled")?;
    browser.click("one('button', 'faults in broker-1')")?;
    verdict(&browser, "found").map(|_| ())
}

#[test]
fn explains_the_loss_that_it_found_and_not_an_earlier_one() -> TestResult {
    // Why: users often search right after losing a record. The page used to show that record's explanation below the search's verdict.
    let (browser, _site) = open_paused()?;
    open_file(&browser, "lost", LOST_RECORD_SCENARIO)?;
    open_search(&browser)?;
    verdict(&browser, "found")?;
    let story = browser.js("return one('list', 'How it happens').textContent")?.to_string();
    ensure(story.contains("broker-2 appends") && !story.contains("broker-1 appends"), || story.clone())
}

#[test]
fn a_case_in_the_grid_opens_its_run() -> TestResult {
    // Why: the grid shows how many cases lose data, and the user can watch each of its runs.
    let (browser, _site) = open_paused()?;
    start_small_cluster(&browser, "", "1")?;
    open_search(&browser)?;
    verdict(&browser, "found")?;
    let broken = browser.js("return document.querySelectorAll('td [data-outcome=broken]').length")?;
    ensure(number(&broken, "") > 1, || format!("{broken} cases break the promise"))?;
    browser.js("document.querySelector('td [data-outcome]').focus()")?;
    browser.press(&[key::RIGHT, key::ENTER])?;
    browser.wait_for("return !!one('button', 'Runs: Found: ')")?;
    Ok(())
}

#[test]
fn runs_in_the_background_and_can_be_stopped_and_resumed() -> TestResult {
    // Why: a search can take minutes. The user should not have to wait for it, or lose its progress.
    const KEPT: &str = "document.querySelectorAll('td [data-outcome=kept]').length";
    let (browser, _site) = open_paused()?;
    start_small_cluster(&browser, "min.insync.replicas=2", "all")?;
    open_form(&browser)?;
    browser.click("one('input', '2 faults')?.closest('label')")?;
    browser.click("one('button', 'Search', section('Can this lose my data?'))")?;
    browser.wait_for(&format!("return !!document.querySelector('[data-faults=\"2\"]') && {KEPT} > 0"))?;
    // Closing the panel leaves the search running, and the page stays usable.
    browser.press(&[key::ESCAPE])?;
    browser.wait_for("return !section('Can this lose my data?')")?;
    browser.js("playground.play()")?;
    let before = number(&state(&browser)?, "/time");
    browser.wait_for(&format!("return playground.state().time > {before}"))?;
    browser.js("playground.pause()")?;
    open_search(&browser)?;
    browser.click("one('button', 'Stop', section('Can this lose my data?'))")?;
    verdict(&browser, "stopped")?;
    let kept = number(&browser.js(&format!("return {KEPT}"))?, "");
    browser.click("one('button', 'Continue', section('Can this lose my data?'))")?;
    browser.wait_for(&format!("return !!document.querySelector('[data-verdict=searching]') && {KEPT} > {kept}"))?;
    browser.click("one('button', 'Stop', section('Can this lose my data?'))")?;
    verdict(&browser, "stopped")?;
    browser.click("one('button', 'Change the options')")?;

    browser.click("one('input', '1 fault')?.closest('label')")?;
    browser.click("one('button', 'Search', section('Can this lose my data?'))")?;
    let told = verdict(&browser, "none")?;
    ensure(told.contains("No loss found"), || format!("the verdict is {told:?}"))?;
    // Untried faults are listed as prominently as the verdict, and one click searches them.
    browser.click("one('button', 'power loss', one('list', 'Not tried'))")?;
    browser.wait_for("return all('definition').some((tried) => tried.textContent.includes('power loss'))").map(|_| ())
}

#[test]
fn an_invalid_promise_is_rejected() -> TestResult {
    // Why: a user who writes a custom promise must learn what is wrong with it, and where. The test uses Korean and only the keyboard.
    let (browser, _site): (Browser, Site) = open(&Options { language: "ko-KR", ..Options::default() })?;
    browser.wait_for(IS_READY_SCRIPT)?;
    start_small_cluster(&browser, "", "1")?;
    browser.js("one('button', '장애 영향').focus()")?;
    browser.press(&[key::ENTER])?;
    browser.wait_for("const way = one('button', '데이터를 잃을 수 있을까요?'); way?.focus(); return !!way")?;
    browser.press(&[key::ENTER])?;
    browser.wait_for("const way = one('button', '옵션 바꾸기'); way?.focus(); return !!way")?;
    browser.press(&[key::ENTER])?;
    browser.wait_for("const first = document.querySelector('input[name=promise]'); first?.focus(); return !!first")?;
    browser.press(&[key::DOWN; 6])?;
    // Tab skips the field until it is rendered.
    browser.wait_for("return document.querySelector('input[name=own]').checkVisibility()")?;
    browser.press(&[key::TAB])?;
    browser.wait_for("return document.activeElement.name === 'own'")?;
    browser.js("document.activeElement.select()")?;
    browser.press(&["n", "o", "t", "h", "i", "n", "g"])?;
    let why = browser.wait_for("return one('alert')?.textContent")?;
    ensure(why.as_str().is_some_and(|why| why.contains("nothing") && why.contains("nothing-lost") && why.contains("중 하나")), || {
        format!("the error message is {why}")
    })?;
    browser.press(&["-", "l", "o", "s", "t", key::ENTER])?;
    let told = verdict(&browser, "found")?;
    ensure(told.contains("네, 잃을 수 있습니다. 계획된 재시작"), || format!("the verdict is {told:?}"))
}

#[test]
fn a_result_is_marked_once_the_cluster_has_changed() -> TestResult {
    // Why: "No loss found" stayed on the page after the producer had been switched to acks=1.
    let (browser, _site) = open_paused()?;
    start_small_cluster(&browser, "min.insync.replicas=2", "all")?;
    open_form(&browser)?;
    browser.click("one('input', '1 fault')?.closest('label')")?;
    browser.click("one('button', 'Search', section('Can this lose my data?'))")?;
    verdict(&browser, "none")?;
    ensure(browser.js("return !one('button', 'Search again')")? == json!(true), || "a new result is outdated".into())?;
    browser.js("playground.apply('producer other acks=1')")?;
    browser.wait_for("return !!one('button', 'Search again')").map(|_| ())
}

//! Tests that reloads, undo, links and files restore saved runs, and that the page works in an iframe.

use super::driver::{Browser, Options, Site};
use super::{IS_READY_SCRIPT, SECOND, TestResult, advance_seconds, click_tool, ensure, ensure_matches_native, open_paused, state};
use kafka_playground::lab::link;
use kafka_playground::lab::player::Player;
use kafka_playground::sim::EPOCH;
use serde_json::{Value, json};

/// Seeks to the end of the run and returns the state there.
fn end(browser: &Browser) -> Result<Value, String> {
    browser.js("playground.seek(playground.state().end)")?;
    state(browser)
}

/// A script that returns the names in the list of runs.
const RUN_NAMES_SCRIPT: &str = "return all('listitem', '', section('Runs')).map((run) => run.querySelector('button').title)";

/// Sends a record, kills a broker and seeks back a little. Returns the state at the playhead.
fn go_into_the_past(browser: &Browser) -> Result<Value, String> {
    browser.click("one('button', 'Send')")?;
    advance_seconds(browser, 2)?;
    browser.js("playground.apply('kill 2')")?;
    advance_seconds(browser, 12)?;
    browser.js("playground.seek(playground.state().time - 5_000_000)")?;
    state(browser)
}

fn open_list(browser: &Browser) -> TestResult {
    browser.js("if (!section('Runs')) one('button', 'Runs:').click()")?;
    browser.wait_for("return !!one('listitem', '', section('Runs'))").map(|_| ())
}

#[test]
fn a_reload_restores_the_run() -> TestResult {
    // Why: closing the tab by mistake must not lose the user's run, playhead or selection.
    let (browser, _site) = open_paused()?;
    let before = go_into_the_past(&browser)?;
    browser.press(&["b", "b"])?;
    browser.wait_for("return one('region', 'Selected')?.querySelector('h2').textContent.includes('kafka-2')")?;
    browser.reload()?;
    browser.wait_for(IS_READY_SCRIPT)?;
    browser.wait_for("return one('region', 'Selected')?.querySelector('h2').textContent.includes('kafka-2')")?;
    let after = state(&browser)?;
    ensure(before == after, || format!("a reload changed\n{before}\nto\n{after}"))?;
    let last = end(&browser)?;
    ensure(last["time"] == before["end"] && last["brokers"]["2"]["running"] == json!(false), || format!("the run ends with {last}"))
}

#[test]
fn three_undos_lose_nothing() -> TestResult {
    // Why: people experiment only if they can undo everything.
    let (browser, _site) = open_paused()?;
    for line in ["send p1 orders key=apple value=1", "kill 2", "send p1 orders key=apple value=2"] {
        browser.js_with("playground.apply(arguments[0])", &[json!(line)])?;
        advance_seconds(&browser, 3)?;
    }
    let before = state(&browser)?;
    for _ in 0..3 {
        browser.js("one('button', 'Undo').click()")?;
    }
    browser.wait_for("return playground.state().brokers['2'].running")?;
    open_list(&browser)?;
    let names = browser.js(RUN_NAMES_SCRIPT)?;
    let names: Vec<&str> = names.as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    ensure(names.len() == 2 && names[1].starts_with("send p1 orders key=apple value=2 at 0:"), || format!("the runs are {names:?}"))?;
    browser.js("all('listitem', '', section('Runs'))[1].querySelector('button').click()")?;
    browser.wait_for("return !playground.state().brokers['2'].running")?;
    let again = state(&browser)?;
    ensure(before == again, || format!("three undos changed\n{before}\nto\n{again}"))
}

#[test]
fn acting_in_the_past_starts_a_branch() -> TestResult {
    // Why: people compare two continuations of a run, so both are kept, under different names.
    let (browser, _site) = open_paused()?;
    advance_seconds(&browser, 10)?;
    let later = state(&browser)?;
    browser.js("playground.seek(playground.state().time - 8_000_000); playground.apply('kill 1')")?;
    open_list(&browser)?;
    browser.wait_for("return section('Runs')?.querySelector('[aria-current]')?.title.startsWith('kill 1 at 0:')")?;
    // A run can be renamed by keyboard, and a reload keeps the name.
    browser.js("one('button', 'Rename', section('Runs').querySelector('[aria-current]').parentElement).click()")?;
    browser.wait_for("return document.activeElement.name === 'name'")?;
    browser.press(&["M", "i", "n", "e", super::key::ENTER])?;
    browser.wait_for("return !!one('button', 'Runs: Mine')")?;
    browser.reload()?;
    browser.wait_for(IS_READY_SCRIPT)?;
    open_list(&browser)?;
    ensure(browser.js(RUN_NAMES_SCRIPT)? == json!(["Opening scene", "Mine"]), || "the names are gone".into())?;
    // The other run is unchanged.
    browser.js("all('listitem', '', section('Runs'))[0].querySelector('button').click()")?;
    browser.wait_for("return playground.state().brokers['1'].running")?;
    let again = end(&browser)?;
    ensure(later == again, || format!("the run that was left was\n{later}\nand is\n{again}"))?;
    browser.js("all('button', 'Rename')[1].click()")?;
    browser.js("one('button', 'Delete').click()")?;
    browser.wait_for("return all('listitem', '', section('Runs')).length === 1").map(|_| ())
}

#[test]
fn browser_back_returns_to_the_previous_run() -> TestResult {
    // Why: users press Back when they end up somewhere unexpected.
    let (browser, _site) = open_paused()?;
    advance_seconds(&browser, 10)?;
    browser.js("playground.seek(playground.state().time - 8_000_000); playground.apply('kill 1')")?;
    browser.wait_for("return !playground.state().brokers['1'].running")?;
    for (step, runs) in [("back", "true"), ("forward", "false"), ("back", "true")] {
        browser.js(&format!("history.{step}()"))?;
        browser.wait_for(&format!("return playground.state().brokers['1'].running === {runs}"))?;
    }
    Ok(())
}

#[test]
fn two_tabs_keep_their_own_runs() -> TestResult {
    // Why: users compare runs in two tabs, and the tab that saved last must not overwrite the other tab's run.
    let (browser, site) = open_paused()?;
    let running = "return ['1', '2'].map((id) => playground.state().brokers[id].running)";
    browser.js("playground.apply('kill 1')")?;
    browser.wait_for("return Object.keys(localStorage).some((key) => localStorage[key].includes('kill 1'))")?;
    let first = browser.new_tab()?;
    browser.navigate(&site.lab_url())?;
    browser.wait_for(IS_READY_SCRIPT)?;
    ensure(browser.js(running)? == json!([false, true]), || "a new tab did not restore the last run".into())?;
    browser.js("playground.apply('kill 2')")?;
    browser.wait_for("return Object.keys(localStorage).some((key) => localStorage[key].includes('kill 2'))")?;
    browser.go_to_tab(&first)?;
    browser.js("playground.apply('start 1')")?;
    advance_seconds(&browser, 1)?;
    browser.reload()?;
    browser.wait_for(IS_READY_SCRIPT)?;
    ensure(browser.js(running)? == json!([true, true]), || "the other tab changed this one's run".into())?;
    open_list(&browser)?;
    let names = browser.js(RUN_NAMES_SCRIPT)?;
    ensure(names.as_array().is_some_and(|names| names.len() == 2), || format!("the runs are {names}"))
}

#[test]
fn full_storage_is_reported_once() -> TestResult {
    // Why: private windows and full disks store nothing, and the page must work without storage.
    let (browser, _site) = open_paused()?;
    browser.js("Storage.prototype.setItem = () => { throw new DOMException('full', 'QuotaExceededError') }")?;
    browser.js("playground.apply('kill 1')")?;
    browser.wait_for("return section('Runs')?.textContent.includes('This browser refuses to store runs')")?;
    browser.js("one('button', 'Close', section('Runs')).click()")?;
    browser.js("playground.apply('kill 2')")?;
    advance_seconds(&browser, 3)?;
    browser.wait_for("return all('switch').filter((power) => power.ariaChecked === 'false').length === 2 && !section('Runs')").map(|_| ())
}

#[test]
fn a_run_that_panicked_is_listed_but_not_reopened() -> TestResult {
    // Why: if a run that makes the program panic were restored at every load, the page could never be used again.
    let (browser, _site) = open_paused()?;
    browser.js("playground.apply('kill 2')")?;
    advance_seconds(&browser, 1)?;
    browser.js(super::PANIC_SCRIPT)?;
    browser.wait_for("return !document.getElementById('trouble').hidden")?;
    browser.reload()?;
    browser.wait_for(IS_READY_SCRIPT)?;
    ensure(state(&browser)?["brokers"]["2"]["running"] == json!(true), || "the run that broke the program is open again".into())?;
    browser
        .wait_for("return section('Runs')?.textContent.includes('The last run crashed the program') && all('listitem', '', section('Runs')).length === 2")?;
    Ok(())
}

/// Opens a scenario as a file with this name, and goes to its end unless it has a report.
pub(super) fn open_file(browser: &Browser, name: &str, scenario: &str) -> TestResult {
    choose_file(browser, name, scenario)?;
    let to_end = "const notice = all('alert').find((alert) => alert.textContent.includes('paused at')); \
                  if (notice) { playground.seek(playground.state().end); one('button', 'Close', notice).click() }";
    browser.js(to_end).map(drop)
}

#[test]
fn a_file_opens_before_its_first_action() -> TestResult {
    // Why: it opened at its end, so a class saw the result first.
    let (browser, _site) = open_paused()?;
    choose_file(&browser, "failover", "cluster brokers=3\ntopic orders replicas=1,2,3\nkill 1\nwait 12s\n")?;
    browser.wait_for("return playground.state().topics.orders[0].leader === 1")?;
    browser.click("one('button', 'Play', one('alert', 'failover'))")?;
    browser.wait_for("return caption().textContent.includes('kafka-1') && playground.state().topics.orders[0].leader === 1")?;
    browser.wait_for("return playground.state().topics.orders[0].leader === 2").map(drop)
}

fn choose_file(browser: &Browser, name: &str, scenario: &str) -> TestResult {
    open_list(browser)?;
    let choose = "const files = new DataTransfer(), field = section('Runs').querySelector('input[type=file]'); \
                  files.items.add(new File([arguments[1]], arguments[0] + '.txt')); field.files = files.files; \
                  field.dispatchEvent(new Event('change', { bubbles: true }))";
    browser.js_with(choose, &[json!(name), json!(scenario)])?;
    browser.wait_for(&format!("return !!one('button', 'Runs: {name}')")).map(|_| ())
}

#[test]
fn an_application_without_acks_leads_to_the_broker_that_was_killed() -> TestResult {
    // Why: the user's own application has stalled. Its card must show the same error as its log, and explain the cause.
    let (browser, _site) = open_paused()?;
    open_file(&browser, "A broker is killed", include_str!("../clients/killed.txt"))?;
    browser.js("playground.seek(13_000_000)")?;
    let card = "hits('outside').find((card) => card.textContent.includes('checkout-service'))";
    browser.wait_for(&format!("return !!{card}?.textContent.includes('NETWORK_EXCEPTION')"))?;
    ensure(browser.js("return !!one('button', 'Send')")? == json!(false), || "a real client's card has a Send button".into())?;
    browser.click("one('button', 'checkout-service')")?;
    browser.wait_for("return !!one('heading', 'Why does no ack come?', one('region', 'Selected'))")?;
    let chain = browser.js(super::CHAIN_STEPS_SCRIPT)?.to_string();
    for reason in ["You kill 1", "its own log shows NETWORK_EXCEPTION"] {
        ensure(chain.contains(reason), || format!("{reason:?} is missing in {chain}"))?;
    }
    let before = browser.js("return playground.state().end")?;
    browser.press(&["s"])?;
    ensure(browser.js("return playground.state().end")? == before, || "S sent something".into())?;
    browser.click("one('button', 'Cut off', one('region', 'Selected'))")?;
    browser.wait_for("return hits('l').some((link) => link.ariaLabel === 'link checkout-service – kafka-2: cut')").map(|_| ())
}

#[test]
fn a_recorded_run_of_a_stock_client_is_explained() -> TestResult {
    // Why: the user's own application has lost records, and the page must replay the same run as the server that recorded it.
    let (browser, _site) = open_paused()?;
    let recording = include_str!("../clients/cut-off.txt");
    let mut native = Player::open(recording).map_err(|error| format!("{error}"))?.lab;
    open_file(&browser, "A leader is cut off", recording)?;
    let last = native.end_at() - EPOCH;
    for at in [last, 2 * SECOND, 7 * SECOND, SECOND, last] {
        browser.js_with("playground.seek(arguments[0])", &[json!(at)])?;
        ensure(super::time(&browser)? == at, || format!("seeking to {at} ended elsewhere"))?;
        ensure_matches_native(&browser, &mut native)?;
    }
    browser.wait_for("return !!one('button', '3 lost after ack')")?;
    browser.click("one('button', '3 lost after ack')")?;
    browser.click("one('button', 'orders-0@3', one('complementary', 'Details'))")?;
    browser.wait_for("return one('region', 'Selected')?.textContent.includes('Lost after acknowledgement')")?;
    let chain = browser.js(super::CHAIN_STEPS_SCRIPT)?.to_string();
    for reason in ["You cut 1 2", "checkout sends Produce", "acks=1 does not wait for followers", "kafka-1 truncates orders-0"] {
        ensure(chain.contains(reason), || format!("{reason:?} is missing in {chain}"))?;
    }
    Ok(())
}

#[test]
fn a_finished_run_opens_with_its_broken_promises() -> TestResult {
    // Why: after a build has failed, the developer opens the recorded run to see what went wrong first.
    let scenario =
        "cluster brokers=3 seed=5 broker.session.timeout.ms=3000\ntopic orders replicas=1,2,3\npromise stored-once\npromise nothing-lost
producer p1 acks=1\nproduce p1 orders value=a\ncut 1 2\ncut 1 3\ncut 1 3001\nsend p1 orders value=b\nwait 10s\nheal\nwait 20s\n";
    let native = Player::open(scenario).map_err(|error| format!("{error}"))?.lab;
    let worst = native.review().first_timed_violation().and_then(|verdict| verdict.harmed_at()).ok_or("every promise was kept")? - EPOCH;
    let (browser, _site) = open_paused()?;
    open_file(&browser, "failed", scenario)?;
    browser.wait_for("return !!section('1 of 2 promises broken')")?;
    ensure(super::time(&browser)? == worst, || format!("the playhead is not at the worst moment, {worst}"))?;
    browser.js("playground.seek(playground.state().end)")?;
    browser.click("one('button', 'No acknowledged record is lost', section('1 of 2 promises broken'))")?;
    browser.wait_for(&format!("return playground.state().time === {worst}")).map(|_| ())
}

#[test]
fn a_link_opens_the_same_state_elsewhere() -> TestResult {
    // Why: users share their findings with colleagues, who use a different browser.
    let (browser, _site) = open_paused()?;
    let before = go_into_the_past(&browser)?;
    browser.press(&["b", "b"])?;
    browser.wait_for("return one('region', 'Selected')?.querySelector('h2').textContent.includes('kafka-2')")?;
    let link = browser.js("return playground.link()")?;
    let link = link.as_str().ok_or("the link is not a string")?;
    let other = Browser::start(&Options::default())?;
    other.navigate(link)?;
    other.wait_for(IS_READY_SCRIPT)?;
    other.wait_for("return one('region', 'Selected')?.querySelector('h2').textContent.includes('kafka-2')")?;
    let there = state(&other)?;
    ensure(before == there, || format!("the link changed\n{before}\nto\n{there}"))?;
    // A truncated link is rejected and changes nothing.
    other.js_with("location.hash = arguments[0]", &[json!(&link[link.find('#').unwrap_or(0)..link.len() - 30])])?;
    other.wait_for("return !!one('alert', 'This link cannot be read.')")?;
    ensure(state(&other)? == there, || "a link that can't be read changed something".into())
}

#[test]
fn a_link_shows_its_title_and_adds_only_one_run() -> TestResult {
    // Why: a user who opens a link to a paused run must see which run it is. Opening the link again must not add a copy to the list of
    // runs.
    let (browser, _site) = open_paused()?;
    advance_seconds(&browser, 2)?;
    open_list(&browser)?;
    browser.js("one('button', 'Rename', section('Runs').querySelector('[aria-current]').parentElement).click()")?;
    browser.wait_for("return document.activeElement.name === 'name'")?;
    browser.press(&["M", "i", "n", "e", super::key::ENTER])?;
    browser.wait_for("return !!one('button', 'Runs: Mine')")?;
    let link = browser.js("return playground.link()")?;
    let link = link.as_str().ok_or("the link is not a string")?;
    let other = Browser::start(&Options::default())?;
    other.navigate(link)?;
    other.wait_for(IS_READY_SCRIPT)?;
    for _ in 0..2 {
        other.wait_for("return !!one('alert', 'Mine, paused at 0:')")?;
        other.click("one('button', 'Play', one('alert'))")?;
        other.wait_for("return playground.state().playing && !one('alert')")?;
        other.js_with("location.hash = arguments[0]", &[json!(&link[link.find('#').unwrap_or(0)..])])?;
    }
    other.wait_for("return !!one('alert')")?;
    open_list(&other)?;
    ensure(other.js(RUN_NAMES_SCRIPT)? == json!(["Mine", "Opening scene"]), || "the same link made several runs".into())
}

#[test]
fn a_cluster_command_from_the_api_starts_a_new_run() -> TestResult {
    // Why: the JavaScript API uses the same language as the console, so it must accept the same lines.
    let (browser, _site) = open_paused()?;
    browser.js("return playground.apply('cluster brokers=1\\ntopic small partitions=1')")?;
    browser.wait_for("return hits('b').length === 1 && !!playground.state().topics.small")?;
    open_list(&browser)?;
    ensure(browser.js(RUN_NAMES_SCRIPT)? == json!(["New cluster", "Opening scene"]), || "the previous run is gone".into())
}

#[test]
fn an_embedded_page_shrinks_its_scene_to_fit() -> TestResult {
    // Why: a teacher embeds the page in a slide, where the Play button cannot be scrolled into view.
    let site = Site::serve(&super::site())?;
    let browser = Browser::start(&Options::default())?;
    browser.navigate(&format!("{}?embed", site.lab_url()))?;
    browser.wait_for(super::IS_READY_SCRIPT)?;
    for (width, height) in [(1280, 720), (1200, 560), (800, 450), (720, 780)] {
        browser.resize(width, height)?;
        browser.wait_for(
            "const bottom = (what) => what.getBoundingClientRect().bottom; \
             return bottom(one('button', 'Play')) < innerHeight && bottom(one('group', 'Cluster')) <= bottom(one('main')) && document.scrollingElement.scrollHeight <= innerHeight",
        )
        .map_err(|error| format!("{width} × {height}: {error}"))?;
    }
    Ok(())
}

#[test]
fn an_embedded_page_is_controlled_by_its_parent() -> TestResult {
    // Why: blogs and courses embed runs in their text, and the page's content security policy must allow that.
    let site = Site::serve(&super::site())?;
    let busy = Player::open(include_str!("../busy.txt")).map_err(|error| format!("{error}"))?;
    let folder = std::env::temp_dir().join(format!("kafka-playground-frame-{}", std::process::id()));
    let page = format!(
        "<!doctype html><title>A blog</title><link rel=icon href=data:,><script>heard = []; onmessage = ({{ data }}) => heard.push(data)</script>\
         <iframe width=720 height=560 src=\"{}?embed#{}\"></iframe>",
        site.lab_url(),
        link::encode_link(&busy.lab, "", "")
    );
    std::fs::create_dir_all(&folder).and_then(|()| std::fs::write(folder.join("index.html"), page)).map_err(|e| e.to_string())?;
    let blog = Site::serve(&folder)?;
    let browser = Browser::start(&Options::default())?;
    browser.navigate(&blog.address)?;
    browser.wait_for("return heard.some((message) => message.playground === 'ready')")?;
    let events =
        |least: i64| format!("return heard.flatMap((message) => message.events ?? []).filter((event) => event.time >= {least}).length");
    std::thread::sleep(std::time::Duration::from_millis(500));
    ensure(browser.js(&events(0))? == json!(0), || "playback started before the parent page requested it".into())?;
    let post = |message: Value| browser.js_with("frames[0].postMessage(arguments[0], '*')", &[message]);
    post(json!({"playground": "seek", "time": 15 * SECOND}))?;
    // The scenario's producer sends a record every three seconds.
    browser.wait_for(&events(11 * SECOND))?;
    post(json!({"playground": "play"}))?;
    browser.wait_for(&events(15 * SECOND))?;
    post(json!({"playground": "pause"}))?;
    let said = browser.take_console_messages()?;
    let _ = std::fs::remove_dir_all(&folder);
    ensure(said.is_empty(), || format!("the console says {said:#?}"))
}

#[test]
fn a_client_name_that_links_cannot_encode_is_rejected() -> TestResult {
    // Why: a client name with a space used to be accepted, after which the run could be neither shared nor restored.
    let (browser, _site) = open_paused()?;
    click_tool(&browser, "Add")?;
    browser.wait_for("return !!one('heading', 'Add a producer')")?;
    browser.js(
        "const form = one('heading', 'Add a producer').closest('form'); form.elements.name.value = 'old service'; form.requestSubmit()",
    )?;
    browser.wait_for("return all('alert').some((why) => why.textContent.includes('old service'))")?;
    let is_there = browser.js("return one('group', 'Cluster').textContent.includes('old service')")?;
    ensure(is_there == json!(false), || "the client was added".into())
}

#[test]
fn a_file_opens_however_it_was_saved() -> TestResult {
    // Why: PowerShell writes UTF-16, which the page read as UTF-8. A file that holds a link opened as an empty scenario.
    let (browser, _site) = open_paused()?;
    let drop_file = |bytes: Vec<u8>| {
        let script = "const files = new DataTransfer(); files.items.add(new File([new Uint8Array(arguments[0])], 'saved.txt')); \
                      window.dispatchEvent(new DragEvent('drop', { dataTransfer: files }))";
        browser.js_with(script, &[json!(bytes)])
    };
    let powershell = |text: &str| Vec::from_iter(format!("\u{feff}{text}\r\n").encode_utf16().flat_map(u16::to_le_bytes));
    drop_file(powershell("cluster brokers=1\r\ntopic 'typed'"))?;
    browser.wait_for("return !!playground.state().topics.typed")?;
    drop_file(b"cluster brokers=1\n# \xc1\xd6\xb9\xae\n".to_vec())?;
    browser.wait_for("return all('alert').some((alert) => alert.textContent.includes('Line 2: This is not UTF-8'))")?;
    let linked = Player::open("cluster brokers=1\ntopic linked\n").map_err(|error| error.to_string())?;
    let fragment = link::encode_link(&linked.lab, "", "");
    drop_file(powershell(&format!("#{fragment}")))?;
    // The error of the previous file is gone.
    browser
        .wait_for("return !!playground.state().topics.linked && !all('alert').some((alert) => alert.textContent.includes('UTF-8'))")
        .map(|_| ())
}

#[test]
fn copy_all_copies_the_commands_that_are_not_shown() -> TestResult {
    // Why: it copied only the first 120 blocks, so a cut could lack its heal.
    let (browser, _site) = open_paused()?;
    open_file(&browser, "long", &format!("cluster brokers=2\ncut 1 2\n{}heal\n", "describe brokers\n".repeat(130)))?;
    browser.press(&["i"])?;
    browser.js("navigator.clipboard.writeText = async (text) => { window.copied = text }")?;
    browser.wait_for("return !!one('button', 'Copy all')")?;
    browser.click("one('button', 'Copy all')")?;
    browser.wait_for("return window.copied?.includes('iptables -D INPUT')").map(|_| ())
}

#[test]
fn share_copies_no_link_that_cannot_be_opened() -> TestResult {
    // Why: it said "Copied the link", and the recipient got an error.
    let (browser, _site) = open_paused()?;
    let drop_file = "const files = new DataTransfer(); files.items.add(new File([arguments[0]], 'large.txt')); \
                     window.dispatchEvent(new DragEvent('drop', { dataTransfer: files }))";
    let large = format!("send p large value={}\n", "x".repeat(600_000)).repeat(2);
    browser.js_with(drop_file, &[json!(format!("cluster brokers=1\ntopic large\nproducer p\n{large}"))])?;
    browser.wait_for("return !!playground.state().topics.large")?;
    browser.click("one('button', 'Share')")?;
    browser.wait_for("return !!one('button', 'Save file', one('alert', 'This run does not fit into a link.') ?? document.head)")?;
    let thrown = browser.js("try { playground.link() } catch (error) { return error.message }")?;
    ensure(thrown.as_str().is_some_and(|why| why.contains("megabyte")), || format!("link() threw {thrown}"))
}

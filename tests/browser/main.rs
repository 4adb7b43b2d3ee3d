//! Tests of the page in headless Chromium. `cargo xtask test` builds the site and runs them; plain `cargo test` skips them.

mod axe;
mod calm;
mod captions;
mod compare;
#[allow(dead_code)] // xtask uses the rest
mod driver;
mod forms;
mod groups;
mod incident;
mod inside;
mod live;
mod loading;
#[path = "../../crates/lab/tests/long.rs"]
mod long;
mod questions;
mod runs;
mod search;
mod served;
#[allow(dead_code)] // xtask uses the rest
mod server;
mod space_time;
mod storage;
mod story;
mod strain;
mod terminal;
mod what_if;

use driver::{Browser, Options, Site, key};
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::player::{DEFAULT_SCENARIO, Player};
use kafka_playground::lab::{Lab, golden, runner};
use kafka_playground::scenario::script::answer_matches;
use kafka_playground::sim::EPOCH;
use kafka_playground::world::canon;
use long::short_or_long;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// A script that returns true once the wasm program has rendered the cluster. The placeholder picture in lab.html does not count.
const IS_READY_SCRIPT: &str = "return !!window.playground && hits('b').length === 3";
const SECOND: i64 = 1_000_000;
/// A script that returns the text of each step in the open "Why?" chain, without its time.
const CHAIN_STEPS_SCRIPT: &str =
    "return all('listitem', '', one('list', 'Why?')).map((step) => step.querySelector('time').previousElementSibling.textContent)";
/// A script that makes the program panic, by re-entering it while it paints.
const PANIC_SCRIPT: &str = "for (const name of ['fillRect', 'clearRect', 'setTransform']) CanvasRenderingContext2D.prototype[name] = () => playground.seek(0); \
                     playground.play()";

type TestResult = Result<(), String>;

fn site() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("target/page")
}

/// Opens the lab in a new browser. Keep the returned `Site` alive while the page loads files.
fn open(options: &Options) -> Result<(Browser, Site), String> {
    let site = Site::serve(&site())?;
    let browser = Browser::start(options)?;
    browser.navigate(&site.lab_url())?;
    browser.wait_for(IS_READY_SCRIPT)?;
    Ok((browser, site))
}

/// Opens the lab and pauses it, so that only the test advances time.
fn open_paused() -> Result<(Browser, Site), String> {
    let (browser, site) = open(&Options::default())?;
    browser.js("playground.pause()")?;
    Ok((browser, site))
}

/// Clicks a button in the "Tools" menu, in either language.
fn click_tool(browser: &Browser, name: &str) -> TestResult {
    let menu = "(section('Tools') ?? section('도구'))";
    browser.js(&format!("if (!{menu}) (one('button', 'Tools') ?? one('button', '도구')).click()"))?;
    browser.wait_for(&format!("return !!one('button', {name:?}, {menu})"))?;
    browser.click(&format!("one('button', {name:?}, {menu})"))
}

/// Expands one of the page's collapsed sections: "Terminal", "Details", "Events" or "Timeline".
fn unfold(browser: &Browser, part: &str) -> TestResult {
    browser.js(&format!("const toggle = one('button', '{part}'); if (toggle.ariaPressed === 'false') toggle.click()"))?;
    browser.wait_for(&format!("return one('button', '{part}').ariaPressed === 'true'")).map(|_| ())
}

/// Runs a command line in the page's terminal.
fn type_line(browser: &Browser, line: &str) -> TestResult {
    unfold(browser, "Terminal")?;
    let submit = "const field = document.getElementById('terminal-line'); field.value = arguments[0]; field.form.requestSubmit()";
    browser.js_with(submit, &[json!(line)]).map(|_| ())
}

/// Makes the opening scene's producer send a record every three seconds.
fn keep_sending(browser: &Browser) -> TestResult {
    browser.click("one('checkbox', '', hits('producer')[0])")?;
    browser.wait_for("return one('checkbox', '', hits('producer')[0]).checked").map(|_| ())
}

fn state(browser: &Browser) -> Result<Value, String> {
    browser.js("return playground.state()")
}

fn time(browser: &Browser) -> Result<i64, String> {
    state(browser)?["time"].as_f64().map(|t| t as i64).ok_or_else(|| "a state without a time".into())
}

/// Advances simulated time by `seconds`, and returns the new time in microseconds.
fn advance_seconds(browser: &Browser, seconds: i64) -> Result<i64, String> {
    let until = time(browser)? + seconds * SECOND;
    browser.js_with("playground.seek(arguments[0])", &[json!(until)])?;
    let now = time(browser)?;
    if now == until { Ok(until) } else { Err(format!("seeking to {until} ended at {now}")) }
}

fn ensure(holds: bool, what: impl FnOnce() -> String) -> TestResult {
    if holds { Ok(()) } else { Err(what()) }
}

fn facts(browser: &Browser) -> Result<Vec<String>, String> {
    let facts = browser.js("return playground.facts(0).map((fact) => fact.text)")?;
    Ok(facts.as_array().into_iter().flatten().map(|f| f.as_str().unwrap_or("").to_owned()).collect())
}

/// Checks that the page and a native run have the same facts up to the playhead, and the same state at the playhead.
fn ensure_matches_native(browser: &Browser, native: &mut Lab) -> TestResult {
    native.seek(EPOCH + time(browser)?);
    let said = facts(browser)?;
    let expected: Vec<String> =
        native.all_facts().iter().take(native.fact_count_at_playhead()).map(|e| canon::format_entry(native.world(), e)).collect();
    let differs = expected.iter().zip(&said).position(|(a, b)| a != b);
    ensure(differs.is_none() && expected.len() == said.len(), || {
        let at = differs.unwrap_or(expected.len().min(said.len()));
        format!("fact {at} of {} / {}: natively {:?}, here {:?}", expected.len(), said.len(), expected.get(at), said.get(at))
    })?;
    let (hash, here) = (format!("{:016x}", native.world().state_hash()), state(browser)?["hash"].clone());
    ensure(here == json!(hash), || format!("the state's hash is {hash} natively, and {here} here"))
}

/// The number at a JSON pointer in `state`, or -1 if there is none.
fn number(state: &Value, pointer: &str) -> i64 {
    state.pointer(pointer).and_then(Value::as_f64).map_or(-1, |n| n as i64)
}

#[test]
fn loads_cleanly_from_its_own_origin() -> TestResult {
    // Why: console errors, content security policy violations and requests to other hosts each break the page for some users.
    let (browser, site) = open(&Options { service_worker: true, ..Options::default() })?;
    ensure(browser.js("return hits('p').length")? == json!(4), || "the page doesn't show four partitions".into())?;
    ensure(browser.js("return hits('r').length")? == json!(12), || "the page doesn't show twelve replicas".into())?;
    ensure(browser.js("return !!one('button', 'Send')")? == json!(true), || "there is no Send button".into())?;
    let began = time(&browser)?;
    browser.click("one('button', 'Send')")?;
    browser.wait_for(&format!("return playground.state().time > {began}"))?;
    let asked = browser.js("return performance.getEntriesByType('resource').map((r) => r.name)")?;
    for name in asked.as_array().into_iter().flatten().filter_map(Value::as_str) {
        ensure(name.starts_with(&site.address), || format!("the page asked for {name}"))?;
    }
    let said = browser.take_console_messages()?;
    ensure(said.is_empty(), || format!("the console says {said:#?}"))
}

#[test]
fn scenarios_pass_in_wasm() -> TestResult {
    // Why: the native tests only cover the page if wasm gives the same results.
    let (browser, _site) = open_paused()?;
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests");
    let mut files = Vec::new();
    for folder in ["kafka/scenarios", "kafka/ours", "lessons"] {
        for entry in std::fs::read_dir(root.join(folder)).map_err(|e| format!("{folder}: {e}"))? {
            files.push(entry.map_err(|e| e.to_string())?.path());
        }
    }
    files.retain(|f| f.extension().is_some_and(|e| e == "txt"));
    files.sort();
    let (mut held, mut wrong) = (0, Vec::new());
    for file in files.into_iter().step_by(short_or_long(8, 1)) {
        let name = file.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let text = std::fs::read_to_string(&file).map_err(|e| format!("{name}: {e}"))?;
        let native = runner::run(&text);
        let script = native.script.as_ref().ok_or_else(|| format!("{name} cannot be read"))?;
        let ran =
            browser.js_with("try { return playground.run(arguments[0]) } catch (e) { return 'Error: ' + e.message }", &[json!(text)])?;
        let ran = ran.as_str().unwrap_or("").to_owned();
        let holds = script.steps.iter().zip(&native.answers).all(|(s, a)| answer_matches(&s.expected.clone().unwrap_or_default(), a));
        if ran == script.print(&native.answers) && holds {
            held += 1;
        } else {
            wrong.push(format!("{name}:\n{ran}"));
        }
    }
    println!("{held} scenarios hold in wasm");
    ensure(wrong.is_empty() && held > 0, || wrong.join("\n"))
}

#[test]
fn wasm_run_matches_native_run() -> TestResult {
    // Why: shared links and all comparisons with native runs rely on wasm and native runs being identical.
    let (browser, _site) = open_paused()?;
    let here = browser.js("return playground.fingerprint()")?;
    let native = format!("{:016x}", golden::golden_fingerprint());
    ensure(here == json!(native), || format!("the browser's fingerprint is {here}, the native one {native}"))
}

#[test]
fn a_cluster_command_in_the_terminal_starts_a_new_run() -> TestResult {
    // Why: users get three controllers or ZooKeeper with a `cluster` command, which must not discard their current run.
    let (browser, _site) = open_paused()?;
    let submit = |line: &str| type_line(&browser, line);
    // A rejected command shows an error and leaves the run unchanged.
    submit("cluster brokers=0")?;
    browser
        .wait_for("return /0/.test(document.getElementById('terminal-error')?.textContent ?? '') && !!playground.state().topics.orders")?;
    submit("cluster brokers=3 controllers=3")?;
    browser.wait_for("return hits('c').length === 3")?;
    submit("cluster brokers=3 profile=3.9-zk")?;
    browser.wait_for("return /ZooKeeper|zk/.test(one('group', 'Cluster').textContent)")?;
    ensure(browser.js("return playground.state().topics.orders === undefined")? == json!(true), || "the new run is not empty".into())
}

/// The commands that the user issues in the failover test, with the time of each.
struct Acts(Vec<(i64, &'static str)>);

#[test]
fn failover_by_clicks_loses_no_acknowledged_record() -> TestResult {
    // Why: this is the page's main use case: send a record, see it arrive, kill the leader, see a new one elected, and lose nothing.
    let (browser, _site) = open_paused()?;
    // Move past the instant at which the opening scene ends, because events due at exactly that instant may or may not have run.
    advance_seconds(&browser, 1)?;
    let mut acts = Acts(Vec::new());

    acts.0.push((time(&browser)?, "rate p1 orders 1/3s key=lemon,apple,lime,banana,cherry,mango,plum,fig"));
    keep_sending(&browser)?;
    advance_seconds(&browser, 1)?;

    // Send a record. The producer's card has the key `apple`, which maps to orders-1.
    acts.0.push((time(&browser)?, "send p1 orders key=apple value=1"));
    browser.click("one('button', 'Send')")?;
    advance_seconds(&browser, 2)?;
    browser.wait_for("return /orders-1@\\d+/.test(one('list', 'Outcomes')?.textContent)")?;
    let after_send = state(&browser)?;
    let end = number(&after_send, "/brokers/2/logs/orders-1/highWatermark");
    ensure(end >= 1, || format!("orders-1 has a high watermark of {end} after the send"))?;
    let consumers = after_send["consumers"].as_object().ok_or("no consumers")?;
    let readers = consumers.values().filter(|c| c["positions"].get("orders-1").and_then(Value::as_f64) == Some(end as f64)).count();
    ensure(readers == 2, || format!("{readers} groups have read orders-1 up to {end}: {consumers:?}"))?;
    let shown = format!("return all('row', 'orders-1').filter((tr) => tr.cells?.[1].textContent === '{end}').length === 2");
    browser.wait_for(&shown)?;

    // Kill the leader.
    let leader = number(&after_send, "/topics/orders/1/leader");
    ensure(leader == 2, || format!("broker {leader} leads orders-1"))?;
    acts.0.push((time(&browser)?, "kill 2"));
    browser.click("hit('power/2')")?;
    browser.wait_for("return hit('power/2').ariaChecked === 'false'")?;
    advance_seconds(&browser, 13)?;
    let failed_over = state(&browser)?;
    let next = number(&failed_over, "/topics/orders/1/leader");
    ensure(next != 2 && next > 0, || format!("broker {next} leads orders-1 after 2 was killed"))?;
    ensure(failed_over["brokers"]["2"]["running"] == json!(false), || "broker 2 still runs".into())?;
    browser.wait_for("return all('switch').filter((power) => power.ariaChecked === 'false').length === 1")?;

    // Send again, to the new leader. Two brokers are enough for acks=all with min.insync.replicas=2.
    acts.0.push((time(&browser)?, "send p1 orders key=apple value=2"));
    browser.click("one('button', 'Send')")?;
    advance_seconds(&browser, 3)?;

    // Start the broker again. It rejoins the ISR.
    acts.0.push((time(&browser)?, "start 2"));
    browser.click("hit('power/2')")?;
    advance_seconds(&browser, 12)?;
    let healed = state(&browser)?;
    for partition in 0..4 {
        let isr = &healed["topics"]["orders"][partition]["isr"];
        let isr: BTreeSet<i64> = isr.as_array().into_iter().flatten().filter_map(Value::as_f64).map(|n| n as i64).collect();
        ensure(isr == BTreeSet::from([1, 2, 3]), || format!("the ISR of orders-{partition} is {isr:?}"))?;
    }
    browser.wait_for("return all('switch').every((power) => power.ariaChecked === 'true')")?;

    // No acknowledged record is lost: each is below the high watermark on every replica, and the second group has read it.
    browser.click("one('checkbox', 'Keep sending')")?;
    acts.0.push((time(&browser)?, "rate p1 off"));
    advance_seconds(&browser, 5)?;
    let said = facts(&browser)?;
    let acknowledged: BTreeSet<(String, i64)> = said
        .iter()
        .filter(|f| f.contains(" RecordAcknowledged "))
        .filter_map(|f| {
            let partition = f.split_whitespace().nth(3)?.to_owned();
            let offset = f.split_whitespace().find_map(|w| w.strip_prefix("offset="))?.parse().ok()?;
            Some((partition, offset))
        })
        .collect();
    ensure(acknowledged.len() >= 10, || format!("only {} records were acknowledged", acknowledged.len()))?;
    let last = state(&browser)?;
    for (partition, offset) in &acknowledged {
        for broker in 1..=3 {
            let end = number(&last, &format!("/brokers/{broker}/logs/{partition}/highWatermark"));
            ensure(end > *offset, || format!("{partition}@{offset} was acknowledged; broker {broker} has a high watermark of {end}"))?;
        }
    }
    let read = browser.js("return playground.apply('read c3')")?;
    acts.0.push((time(&browser)?, "read c3"));
    let read: BTreeSet<String> =
        read.as_array().into_iter().flatten().filter_map(|l| Some(l.as_str()?.split(' ').next()?.to_owned())).collect();
    for (partition, offset) in &acknowledged {
        ensure(read.contains(&format!("{partition}@{offset}")), || format!("c3 never read {partition}@{offset}: {read:?}"))?;
    }
    browser.wait_for("return document.querySelector('header').textContent.includes('All healthy')")?;

    // The same actions give exactly the same facts natively.
    let mut native = Player::open(DEFAULT_SCENARIO).map_err(|error| format!("the opening scene: {error}"))?;
    for (at, line) in &acts.0 {
        native.lab.seek(EPOCH + at);
        native.execute_line(line).map_err(|e| format!("{line}: {e}"))?;
    }
    ensure_matches_native(&browser, &mut native.lab)
}

#[test]
fn the_lab_works_by_keyboard_alone() -> TestResult {
    // Why: people who can't use a pointer must be able to do everything.
    let (browser, _site) = open_paused()?;
    let at = time(&browser)?;
    browser.press(&["s"])?;
    advance_seconds(&browser, 2)?;
    browser.wait_for("return /orders-1@\\d+/.test(one('list', 'Outcomes')?.textContent)")?;
    // Space plays and pauses.
    browser.press(&[" "])?;
    browser.wait_for("return playground.state().playing")?;
    browser.press(&[" "])?;
    browser.wait_for("return !playground.state().playing")?;
    // The arrow keys step through the run, and stepping back restores the earlier state.
    // Yew yields to the browser after a slow render, so a key can take effect after its event has been delivered.
    let first = number(&state(&browser)?, "/steps");
    for (key, steps) in [(key::RIGHT, first + 1), (key::RIGHT, first + 2), (key::LEFT, first + 1), (key::LEFT, first)] {
        browser.press(&[key])?;
        browser.wait_for(&format!("return playground.state().steps === {steps}"))?;
    }
    ensure(time(&browser)? > at, || "no time has passed".into())?;
    // B selects a broker, and K kills or starts it.
    browser.press(&["b", "k"])?;
    browser.wait_for("return playground.state().brokers['1'].running === false")?;
    browser.press(&["k"])?;
    browser.wait_for("return playground.state().brokers['1'].running === true")?;
    // The slash key opens the terminal.
    browser.press(&["/"])?;
    browser.wait_for("return document.activeElement.id === 'terminal-line'")?;
    // Tab reaches every kind of control, and each has a visible focus ring.
    browser.js("document.activeElement?.blur()")?;
    let kinds = ["skip", "send", "play", "power", "grid", "link", "terminal", "playhead", "language", "other"];
    let mut reached = BTreeSet::new();
    for _ in 0..120 {
        if reached.len() == kinds.len() {
            break;
        }
        browser.press(&[key::TAB])?;
        let kind = browser.js(
            "const e = document.activeElement; if (!e || e === document.body) return null; \
             const kinds = { skip: '[href=\"#stage\"]', power: '[role=switch]', grid: '[role=grid] *', link: '[data-hit^=\"l/\"]', terminal: '#terminal-line', \
               playhead: '[role=slider]', language: '[lang]' }; \
             const name = ['Send', 'Play'].find((name) => nameOf(e).startsWith(name))?.toLowerCase(); \
             return Object.keys(kinds).find((kind) => e.matches(kinds[kind])) ?? name ?? 'other'",
        )?;
        let Some(kind) = kind.as_str() else { continue };
        if reached.insert(kind.to_owned()) {
            let (ring, outline) = focus_ring(&browser)?;
            ensure(ring >= outline, || format!("the focus of {kind} changes {ring} pixels visibly, of an outline of {outline}"))?;
        }
    }
    for kind in kinds {
        ensure(reached.contains(kind), || format!("Tab does not reach {kind}: {reached:?}"))?;
    }
    Ok(())
}

/// Measures the focus ring of the focused element, and then removes the focus. Returns the ring's area and the element's perimeter, both in
/// pixels. Only ring pixels with a contrast ratio of at least 3 count.
fn focus_ring(browser: &Browser) -> Result<(i64, i64), String> {
    const COUNT: &str = "
        const [focused, blurred] = await Promise.all([...arguments].map(async (png) => {
            const image = new Image();
            image.src = `data:image/png;base64,${png}`;
            await image.decode();
            const canvas = new OffscreenCanvas(image.width, image.height).getContext('2d');
            canvas.drawImage(image, 0, 0);
            return canvas.getImageData(0, 0, image.width, image.height).data;
        }));
        const linear = (value) => (value <= 10 ? value / 3294.6 : ((value / 255 + 0.055) / 1.055) ** 2.4);
        const luminance = (data, at) => 0.2126 * linear(data[at]) + 0.7152 * linear(data[at + 1]) + 0.0722 * linear(data[at + 2]) + 0.05;
        let count = 0;
        for (let at = 0; at < focused.length; at += 4) {
            const [a, b] = [luminance(focused, at), luminance(blurred, at)];
            if (Math.max(a, b) / Math.min(a, b) >= 3) count++;
        }
        return count;";
    let area = browser.js("const { x, y, width, height } = document.activeElement.getBoundingClientRect(); \
         return { x: x - 8, y: y - 8, width: width + 16, height: height + 16, scale: 1 }")?;
    let picture = || Ok::<_, String>(browser.devtools_command("Page.captureScreenshot", &json!({"clip": area}))?["data"].clone());
    let focused = picture()?;
    browser.js("document.activeElement.blur()")?;
    let changed = browser.js_with(COUNT, &[focused, picture()?])?;
    Ok((number(&changed, ""), 2 * (number(&area, "/width") + number(&area, "/height") - 32)))
}

#[test]
fn language_and_theme_follow_the_browser_until_chosen() -> TestResult {
    // Why: the page follows the browser's language and theme, but remembers the user's own choice.
    let (browser, _site) = open(&Options { language: "ko-KR", dark: true, ..Options::default() })?;
    ensure(browser.js("return document.documentElement.lang")? == json!("ko"), || {
        "the page is not in the browser's language, Korean".into()
    })?;
    browser.wait_for("return /[가-힣]/.test(hits('producer')[0].textContent)")?;
    let light = "const [r, g, b] = getComputedStyle(document.body).backgroundColor.match(/\\d+/g).map(Number); return (r + g + b) / 3";
    let brightness =
        |b: &Browser| -> Result<f64, String> { b.js(light)?.as_f64().ok_or_else(|| "the page has no background colour".into()) };
    ensure(brightness(&browser)? < 100.0, || "the page is light, but the browser prefers dark".into())?;
    browser.set_media_preferences(false, false)?;
    ensure(brightness(&browser)? > 180.0, || "the page is dark, but the browser prefers light".into())?;
    browser.click("one('button', 'English')")?;
    browser.wait_for("return document.documentElement.lang === 'en' && !/[가-힣]/.test(hits('producer')[0].textContent)")?;
    browser.reload()?;
    browser.wait_for(IS_READY_SCRIPT)?;
    ensure(browser.js("return document.documentElement.lang")? == json!("en"), || "a reload forgot the chosen language".into())?;
    let said = browser.take_console_messages()?;
    ensure(said.is_empty(), || format!("the console says {said:#?}"))
}

#[test]
fn reduced_motion_starts_paused() -> TestResult {
    // Why: for people who prefer reduced motion, nothing moves until they press Play.
    let (browser, _site) = open(&Options { reduced_motion: true, ..Options::default() })?;
    browser.click("one('button', 'Send')")?;
    let (before, playing) = (time(&browser)?, state(&browser)?["playing"].clone());
    ensure(playing == json!(false), || "playback is running".into())?;
    std::thread::sleep(std::time::Duration::from_millis(500));
    ensure(time(&browser)? == before, || "time advanced while paused".into())
}

#[test]
fn an_api_call_resolves_when_the_playhead_reaches_its_result() -> TestResult {
    // Why: a script that waits for a command's result must neither block the page nor skip simulated time. A parse error must say what was
    // found and what was expected.
    let (browser, _site) = open_paused()?;
    let at = time(&browser)?;
    browser
        .js("window.answer = null; playground.apply('wait 3s').then((lines) => { window.answer = [playground.state().time, lines] })")?;
    std::thread::sleep(std::time::Duration::from_millis(300));
    ensure(browser.js("return window.answer")? == Value::Null, || "`wait 3s` was answered before time ran".into())?;
    browser.js("playground.play()")?;
    browser.wait_for("return !!window.answer")?;
    browser.js("playground.pause()")?;
    let answered = browser.js("return window.answer[0]")?.as_f64().unwrap_or(0.0) as i64;
    ensure(answered >= at + 3 * SECOND, || format!("`wait 3s` given at {at} was answered at {answered}"))?;
    let refused = browser.js("return playground.apply('kil kafka-1').then(() => 'done', (error) => error.message)")?;
    let refused = refused.as_str().unwrap_or("");
    ensure(refused.contains("Found \"kil\"") && refused.contains("expected"), || format!("a bad line is refused with {refused:?}"))?;
    // Seeking back and forth leads to the same state.
    let here = state(&browser)?;
    let now = time(&browser)?;
    for far in [9 * SECOND, now - 1, 10 * SECOND + 123_456, now] {
        browser.js_with("playground.seek(arguments[0])", &[json!(far)])?;
    }
    let again = state(&browser)?;
    ensure(here == again, || format!("seeking back and forth changed\n{here}\nto\n{again}"))?;
    // Leaving a run rejects the JavaScript promises that are still pending.
    browser.js("window.left = null; playground.apply('wait 3s').then(() => { window.left = 'answered' }, (error) => { window.left = error.message })")?;
    click_tool(&browser, "Start over")?;
    let left = browser.wait_for("return window.left")?;
    ensure(left.as_str().is_some_and(|why| why.contains("was left")), || format!("after leaving the run, the pending call returned {left}"))
}

#[test]
fn the_log_follows_the_playhead() -> TestResult {
    // Why: after seeking, the user wants to see the newest fact.
    let (browser, _site) = open_paused()?;
    unfold(&browser, "Events")?;
    keep_sending(&browser)?;
    let wait_until_below = |condition: &str| {
        browser.wait_for(&format!(
            "const list = one('region', 'Events', one('region', 'Events'));
             await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
             await untilRendered();
             const hidden = [...list.querySelectorAll('li')].at(-1).getBoundingClientRect().bottom - list.getBoundingClientRect().bottom;
             return {condition}"
        ))
    };
    for seconds in [1, 30, 60] {
        advance_seconds(&browser, seconds)?;
        wait_until_below("hidden >= -300 && hidden < 4")?;
    }
    // If the user has scrolled up, the scroll position is kept.
    browser.js("const list = one('region', 'Events', one('region', 'Events')); list.scrollBy(0, -100_000); await new Promise(requestAnimationFrame)")?;
    advance_seconds(&browser, 1)?;
    browser.js("return new Promise((done) => setTimeout(done, 300))")?;
    wait_until_below("hidden > 100").map(drop)
}

#[test]
fn opens_without_a_network() -> TestResult {
    // Why: once loaded, the page must work offline.
    let (browser, site) = open(&Options { service_worker: true, ..Options::default() })?;
    browser.js("return navigator.serviceWorker.ready.then(() => true)")?;
    browser.wait_for("return caches.keys().then((names) => names.length > 0)")?;
    let address = site.lab_url();
    drop(site);
    let gone = browser.js("return fetch('not-kept-anywhere', { cache: 'no-store' }).then(() => false, () => true)")?;
    ensure(gone == json!(true), || format!("{address} still answers"))?;
    let _ = browser.take_console_messages()?;
    browser.reload()?;
    browser.wait_for(IS_READY_SCRIPT)?;
    let began = time(&browser)?;
    browser.click("one('button', 'Send')")?;
    browser.wait_for(&format!("return playground.state().time > {began}"))?;
    Ok(())
}

#[test]
fn shows_an_error_when_the_program_cannot_be_loaded() -> TestResult {
    // Why: if loading fails without a message, users keep waiting in front of the placeholder picture.
    let site = Site::serve(&site())?;
    let browser = Browser::start(&Options::default())?;
    browser.block_urls("*/app*.js")?;
    browser.navigate(&site.lab_url())?;
    browser.wait_for("return document.getElementById('app').hidden && document.getElementById('not-loaded').checkVisibility()").map(|_| ())
}

#[test]
fn fits_every_width() -> TestResult {
    // Why: users should not have to scroll sideways, on a phone or at 400% zoom.
    for language in ["en-US", "ko-KR"] {
        let (browser, _site) = open(&Options { language, ..Options::default() })?;
        for (width, height) in [(1440, 900), (1024, 768), (768, 1024), (360, 780), (320, 640)] {
            browser.resize(width, height)?;
            browser.js("return new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(done, 200))))")?;
            let fits = browser.js("return [document.scrollingElement.scrollWidth, innerWidth]")?;
            let (content, window) = (number(&fits, "/0"), number(&fits, "/1"));
            ensure(content <= window, || format!("{language} at {width}: {content} px of content in {window} px"))?;
            let stands = browser.js("return hits('b').length")?;
            ensure(stands == json!(3), || format!("{language} at {width}: {stands} brokers are drawn"))?;
        }
    }
    Ok(())
}

#[test]
fn draws_exactly_the_messages_in_flight() -> TestResult {
    // Why: the page must draw exactly the messages that the simulation has in flight.
    let (browser, _site) = open_paused()?;
    keep_sending(&browser)?;
    browser.js("playground.apply('send p1 orders key=apple value=1')")?;
    let mut seen = 0;
    for step in 0..120 {
        browser.js_with("playground.seek(playground.state().time + arguments[0])", &[json!(700 + 37 * step)])?;
        browser.js("return new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")?;
        let both = browser.js("const drawn = playground.drawn(); return [drawn, playground.state().messages.map((m) => m.id)]")?;
        let set = |value: &Value| -> BTreeSet<i64> {
            value.as_array().into_iter().flatten().filter_map(Value::as_f64).map(|n| n as i64).collect()
        };
        let (drawn, messages) = (set(&both[0]), set(&both[1]));
        seen += drawn.len();
        ensure(drawn == messages, || format!("in step {step} the page draws {drawn:?}, the world has {messages:?}"))?;
    }
    ensure(seen > 50, || format!("only {seen} flights were seen"))
}

#[test]
fn the_state_uses_kafka_partition_names() -> TestResult {
    // Why: scripts look up a partition by its Kafka name, such as `orders-3`.
    let (browser, _site) = open_paused()?;
    let name = TopicPartition { topic: "orders".into(), partition: 3 }.to_string();
    ensure(state(&browser)?["brokers"]["1"]["logs"].get(&name).is_some(), || format!("the logs of kafka-1 have no {name}"))
}

#[test]
fn a_panic_shows_a_scenario_that_reproduces_it() -> TestResult {
    // Why: after a panic, users need to know what happened, and we need a scenario that reproduces it.
    let (browser, _site) = open_paused()?;
    browser.js("playground.apply('send p1 orders key=apple value=1')")?;
    advance_seconds(&browser, 1)?;
    browser.js("playground.apply('kill 2')")?;
    browser.js(PANIC_SCRIPT)?;
    let shown = "const place = document.getElementById('trouble'); return !place.hidden && place.querySelector('pre').textContent";
    let text = browser.wait_for(shown)?;
    let text = text.as_str().unwrap_or("");
    ensure(text.starts_with("# panicked at src/app/"), || format!("the page says {text:?}"))?;
    ensure([" send p1 orders key=apple value=1\n", " kill 2\n"].iter().all(|act| text.contains(act)), || {
        format!("the scenario is {text:?}")
    })?;
    ensure(browser.js("return document.getElementById('app').hidden")? == json!(true), || "the broken page is still visible".into())?;
    let outcome = runner::run(text);
    ensure(outcome.stopped.is_none(), || format!("the scenario stops at {:?}", outcome.stopped))
}

#[test]
fn the_sheet_grows_without_dragging() -> TestResult {
    // Why: on a phone, the panels are in a sheet below the scene. People who can't swipe need buttons to enlarge it, and to close it again.
    let (browser, _site) = open_paused()?;
    browser.resize(360, 780)?;
    let height = "return one('complementary', 'Details').getBoundingClientRect().height / innerHeight";
    let part = |b: &Browser| -> Result<f64, String> { b.js(height)?.as_f64().ok_or_else(|| "no sheet".into()) };
    browser.wait_for("return !one('complementary', 'Details')")?;
    browser.click("one('button', 'Tools')")?;
    browser.wait_for("return !!section('Tools')")?;
    let (half, full) = ((0.45, 0.55), (0.85, 1.0));
    let tab = "all('tab').find((tab) => tab.ariaSelected === 'true')";
    let handle = "one('button', 'Show', one('complementary', 'Details'))";
    for (button, (least, most)) in [(tab, full), (handle, half)] {
        browser.click(button)?;
        let now = part(&browser)?;
        ensure((least..=most).contains(&now), || format!("{button}: {now} of the window, not {least} to {most}"))?;
    }
    // When closed, the sheet is below the dock.
    browser.click(handle)?;
    browser.wait_for(
        "return one('complementary', 'Details').getBoundingClientRect().top >= one('group', 'Timeline').getBoundingClientRect().bottom",
    )?;
    // Selecting something opens the sheet.
    browser.click("hits('p')[0]")?;
    browser.wait_for("return one('region', 'Selected')?.querySelector('h2').textContent.includes('orders-')")?;
    let now = part(&browser)?;
    ensure((half.0..=half.1).contains(&now), || format!("the sheet takes {now} of the window"))?;
    Ok(())
}

#[test]
fn back_and_the_cluster_button_return_to_the_cluster() -> TestResult {
    // Why: on a phone the views have no tabs. Users used to get stuck in the Keys view, and the browser's Back button left the site.
    let (browser, _site) = open_paused()?;
    browser.resize(360, 780)?;
    let is_shown = |there: bool| format!("return !!section('Where do my keys go?') === {there}");
    for back in ["history.back()", "one('button', 'Cluster').click()"] {
        click_tool(&browser, "Keys")?;
        browser.wait_for(&is_shown(true))?;
        ensure(browser.js("return !section('Tools')")? == json!(true), || "the menu covers the view".into())?;
        browser.js(back)?;
        browser.wait_for(&is_shown(false))?;
    }
    Ok(())
}

#[test]
fn the_overview_magnifies_partitions_that_are_too_narrow() -> TestResult {
    // Why: with three hundred partitions a column is a pixel wide, but every replica must be within reach of pointer and keyboard.
    let (browser, _site) = open_paused()?;
    browser.js("playground.apply('topic big partitions=300 replication=3')")?;
    advance_seconds(&browser, 4)?;
    browser.wait_for("return !!document.querySelector('[data-overview]')")?;
    browser.js("const field = document.querySelector('[data-overview] rect'), b = field.getBoundingClientRect(); \
         field.dispatchEvent(new MouseEvent('click', { bubbles: true, clientX: b.left + b.width * 0.6, clientY: b.top + 2 }))")?;
    browser.wait_for("return !!document.querySelector('[role=gridcell][tabindex=\"0\"]')")?;
    let at = browser.js("const cell = document.querySelector('[role=gridcell][tabindex=\"0\"]'); cell.focus(); return cell.dataset.hit")?;
    // A page of the grid has about forty columns, so fifty key presses reach the next page.
    browser.press(&[key::RIGHT; 50])?;
    browser.wait_for(&format!(
        "return document.activeElement.getAttribute('role') === 'gridcell' && document.activeElement.dataset.hit !== {at}"
    ))?;
    Ok(())
}

#[test]
fn every_fault_has_a_shortcut_and_a_button() -> TestResult {
    // Why: most people never use the terminal, so the panels must offer every fault.
    let (browser, _site) = open_paused()?;
    let on = |count: usize| {
        format!("return all('button', '', one('region', 'Selected')).filter((fault) => fault.ariaPressed === 'true').length === {count}")
    };
    // Broker faults: slow down and restore the disk, pause and resume, cut the power, start again, and lose the disk.
    browser.press(&["b", "D"])?;
    browser.wait_for(&on(1))?;
    browser.wait_for("return hit('b/1').textContent.includes('slow disk')")?;
    browser.press(&["D"])?;
    browser.wait_for(&on(0))?;
    browser.press(&["p"])?;
    browser.wait_for("return all('rowheader').filter((broker) => broker.ariaLabel?.includes(', paused,')).length === 1")?;
    browser.press(&["p", "l"])?;
    browser.wait_for("return playground.state().brokers['1'].running === false")?;
    advance_seconds(&browser, 12)?;
    browser.press(&["k"])?;
    browser.wait_for("return playground.state().brokers['1'].running === true")?;
    advance_seconds(&browser, 12)?;
    browser.press(&["d"])?;
    browser.wait_for("return playground.state().brokers['1'].running === false")?;
    // Network link faults: add latency, add packet loss, cut each direction in turn, and heal. Buttons and shortcuts have the same effect.
    browser.press(&["n", "d"])?;
    browser.wait_for(&on(1))?;
    browser.press(&["l"])?;
    browser.wait_for(&on(2))?;
    let cut = "return all('definition', '', one('region', 'Selected')).map((dd) => dd.textContent === 'cut').join()";
    browser.press(&["X"])?;
    browser.wait_for(&format!("return (() => {{ {cut} }})() === 'true,false,false'"))?;
    browser.press(&["X"])?;
    browser.wait_for(&format!("return (() => {{ {cut} }})() === 'false,true,false'"))?;
    browser.press(&["x"])?;
    browser.wait_for(&on(2))?;
    browser.js("for (const back of all('button', 'Back to normal').reverse()) back.click()")?;
    browser.wait_for(&on(0))?;
    Ok(())
}

#[test]
fn a_click_on_a_link_only_selects_it() -> TestResult {
    // Why: users click a network link's line to find out what it is, and do not expect the click to cut the link.
    let (browser, _site) = open_paused()?;
    browser.js("hit('l/1/2').dispatchEvent(new MouseEvent('click', { bubbles: true }))")?;
    browser.wait_for("return one('region', 'Selected')?.querySelector('h2').textContent.includes('1 ↔ 2')")?;
    ensure(browser.js("return hit('l/1/2').ariaLabel.endsWith(': up')")? == json!(true), || "one click cuts the link".into())?;
    browser.js("all('button').find((act) => act.querySelector('code')?.textContent === 'cut 1 2').click()")?;
    browser.wait_for("return hit('l/1/2').ariaLabel.endsWith(': cut')").map(|_| ())
}

#[test]
fn the_control_plane_has_a_view() -> TestResult {
    // Why: operators first ask which controller is active, how far each node has read the metadata log, and which session is about to
    // expire.
    let (browser, _site) = open_paused()?;
    browser.js("hits('c')[0].dispatchEvent(new MouseEvent('click', { bubbles: true }))")?;
    browser.wait_for("return all('rowheader', '', one('table', 'metadata log')).length === 4 && all('listitem', '', one('list', 'Sessions')).length === 3")?;
    browser.js("playground.apply('pause 3')")?;
    advance_seconds(&browser, 6)?;
    browser.wait_for("return /What comes next.*kafka-3/.test(one('region', 'Selected')?.textContent)")?;
    advance_seconds(&browser, 6)?;
    browser.wait_for("return one('list', 'Last decisions')?.textContent.includes('kafka-3')")?;
    // A partition's panel says which replicas are eligible to lead.
    browser.js("playground.apply('kill 2')")?;
    advance_seconds(&browser, 15)?;
    browser.click("hits('p')[0]")?;
    browser.wait_for("return all('term').map((dt) => dt.textContent).join().includes('replicas,isr,elr')")?;
    Ok(())
}

#[test]
fn metrics_are_charted_above_the_timeline() -> TestResult {
    // Why: people know these metrics from their Kafka dashboards.
    let (browser, _site) = open_paused()?;
    click_tool(&browser, "Metrics")?;
    browser.wait_for("return document.querySelectorAll('[data-chart]').length === 4")?;
    browser.js("playground.apply('kill 2')")?;
    advance_seconds(&browser, 13)?;
    browser.wait_for(
        "const [chart] = document.querySelectorAll('[data-chart]'); return chart.textContent.startsWith('54') && !!chart.querySelector('rect')",
    )?;
    browser.js("all('checkbox', '', section('Metrics'))[2].click()")?;
    browser.wait_for("return document.querySelectorAll('[data-chart]').length === 5")?;
    let at = browser.js("const charts = one('slider', 'Metrics'); charts.focus(); return Number(charts.ariaValueNow)")?;
    browser.press(&[key::LEFT, key::LEFT])?;
    browser.wait_for(&format!("return Number(one('slider', 'Metrics').ariaValueNow) < {at}"))?;
    browser.click("one('button', 'Metrics')")?;
    browser.wait_for("return !document.querySelector('[data-chart]')")?;
    Ok(())
}

#[test]
fn a_card_sends_to_the_topic_that_it_names() -> TestResult {
    // Why: a cluster often has several topics, and the Send button must not always send to the first topic.
    let (browser, _site) = open_paused()?;
    browser.js("playground.apply('topic payments partitions=3 replication=3')")?;
    advance_seconds(&browser, 2)?;
    let choose = "const to = one('combobox', 'topic', hits('producer')[0]); \
        to.value = 'payments'; to.dispatchEvent(new Event('change', { bubbles: true }))";
    browser.wait_for("return !!one('combobox', 'topic', hits('producer')[0])")?;
    browser.js(choose)?;
    browser.click("one('button', 'Send')")?;
    advance_seconds(&browser, 2)?;
    let is_sent = facts(&browser)?.iter().any(|fact| fact.contains("RecordSent payments-"));
    ensure(is_sent, || "nothing was sent to payments".into())
}

#[test]
fn a_pasted_cluster_is_loaded() -> TestResult {
    // Why: users paste a description of their own cluster. An invalid line must get a helpful error, and the other lines must still be
    // loaded.
    let (browser, _site) = open_paused()?;
    browser.press(&["i"])?;
    browser.wait_for("return !!one('textbox', 'Pasted text')")?;
    let scripts = browser.js("return all('listitem', '', one('list', 'Commands')).map((script) => script.textContent).join('\\n')")?;
    ensure(scripts.as_str().is_some_and(|text| text.contains("bin/kafka-topics.sh --bootstrap-server $B --create")), || {
        format!("the exported commands are: {scripts}")
    })?;
    let pasted = "Topic: orders PartitionCount: 2 ReplicationFactor: 2 Configs: min.insync.replicas=1\\n\
                  Topic: orders Partition: 0 Leader: 102 Replicas: 101,102 Isr: 101;102\\n\
                  Topic: orders Partition: 1 Leader: 102 Replicas: 102,103 Isr: 102\\n";
    browser.js(&format!(
        "const field = document.getElementById('paste'); field.value = '{pasted}'; field.dispatchEvent(new InputEvent('input', {{ bubbles: true }}))"
    ))?;
    browser.wait_for("return one('list', 'Lines').textContent.split('✕').length === 2 && all('img').some((cluster) => cluster.textContent.includes('?'))")?;
    browser.wait_for("return one('button', 'Load this cluster').ariaDisabled === 'false'")?;
    browser.click("one('button', 'Use', one('list', 'Lines'))")?;
    browser.wait_for("return !one('list', 'Lines').textContent.includes('✕')")?;
    browser.click("one('button', 'Load this cluster')")?;
    browser.wait_for("return hits('b').length === 3 && !one('button', 'Load this cluster')")?;
    let described = browser.js("return playground.apply('describe topic orders')")?;
    let lines = described.to_string();
    ensure(lines.contains("orders-0 leader=102") && lines.contains("replicas=101,102 isr=101,102"), || lines.clone())?;
    ensure(lines.contains("orders-1 leader=102") && lines.contains("replicas=102,103 isr=102\""), || lines.clone())?;
    // Return to the previous run.
    browser.click("one('button', 'Runs:')")?;
    browser.wait_for("return all('listitem', '', section('Runs')).length === 2")?;
    browser.js("all('listitem', '', section('Runs'))[1].querySelector('button').click()")?;
    browser.wait_for("return !!playground.state().brokers['1'] && !playground.state().brokers['101']")?;
    Ok(())
}

//! Tests that every form shows why Kafka refuses its input, and that other controls say what stands in their way.

use super::driver::{Browser, Options};
use super::{TestResult, advance_seconds, axe, click_tool, ensure, open, open_paused, type_line};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;

/// How many forms each source file has. A new form belongs in `every_form_shows_a_refusal_and_keeps_its_input`, or else gets a reason here.
const FORMS: &[(&str, usize)] = &[
    // The third is used for each of the five things that can be added.
    ("panels/forms.rs", 3),
    // Any text is a pattern of keys.
    ("panels/keys/view.rs", 1),
    ("panels/new_cluster.rs", 1),
    ("panels/search/form.rs", 1),
    // It has only radio buttons.
    ("panels/search/odds/view.rs", 1),
    ("panels/selection/config.rs", 2),
    ("panels/selection/faults.rs", 1),
    ("panels/selection/partition.rs", 1),
    // A shell answers any line, and any text is a file.
    ("panels/terminal/input.rs", 1),
    ("panels/terminal/view.rs", 1),
    // Any text is a name for a run.
    ("session/runs/view.rs", 1),
    // The component that the others use.
    ("ui/form.rs", 1),
];

fn count_forms(root: &Path, folder: &Path, found: &mut BTreeMap<String, usize>) -> std::io::Result<()> {
    for entry in std::fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            count_forms(root, &path, found)?;
            continue;
        }
        let text = std::fs::read_to_string(&path)?;
        let count = text.matches("</form>").count() + text.matches("</CommandForm>").count();
        if count > 0 {
            found.insert(path.strip_prefix(root).unwrap_or(&path).to_string_lossy().replace('\\', "/"), count);
        }
    }
    Ok(())
}

#[test]
fn no_form_is_left_out() -> TestResult {
    // Why: a form that no test submits can swallow refusals again.
    let (root, mut found) = (Path::new(env!("CARGO_MANIFEST_DIR")).join("src/app"), BTreeMap::new());
    count_forms(&root, &root, &mut found).map_err(|error| error.to_string())?;
    ensure(found.iter().map(|(file, count)| (file.as_str(), *count)).eq(FORMS.iter().copied()), || format!("the forms are {found:#?}"))
}

/// An expression for the form with this heading.
fn titled(heading: &str) -> String {
    format!("one('heading', '{heading}')?.closest('form')")
}

/// An expression for the form with a text field of this name.
fn with_field(label: &str) -> String {
    format!("one('textbox', '{label}')?.form")
}

/// Enters the values, and submits the form that the expression `form` finds.
fn submit(browser: &Browser, form: &str, values: &Value) -> TestResult {
    browser.wait_for(&format!("for (const part of document.querySelectorAll('aside details')) part.open = true; return !!{form}"))?;
    let script = format!(
        "const form = {form};
        for (const [name, value] of Object.entries(arguments[0])) {{
            form.elements[name].value = value;
            form.elements[name].dispatchEvent(new Event('input', {{ bubbles: true }}));
        }}
        form.requestSubmit()"
    );
    browser.js_with(&script, std::slice::from_ref(values)).map(drop)
}

/// Submits the values, and expects the form to keep them and to give a reason that contains `reason`. The run must not change.
fn refuses(browser: &Browser, form: &str, values: &Value, reason: &str) -> TestResult {
    let before = browser.js("return playground.facts(0).length")?;
    submit(browser, form, values)?;
    browser.wait_for(&format!("return one('alert', '', {form} ?? null)?.textContent.includes({reason:?})"))?;
    let script = format!("return Object.fromEntries(Object.keys(arguments[0]).map((name) => [name, {form}.elements[name].value]))");
    let kept = browser.js_with(&script, std::slice::from_ref(values))?;
    ensure(kept == *values, || format!("{form} has {kept} instead of {values}"))?;
    ensure(browser.js("return playground.facts(0).length")? == before, || format!("{values} changed the run"))
}

/// Fails if the open panel has a form that shows no refusal.
fn all_refused(browser: &Browser) -> TestResult {
    let left =
        browser.js("return all('form', '', section('Add')).filter((form) => !one('alert', '', form)).map((form) => form.textContent)")?;
    ensure(left == json!([]), || format!("these forms were not tested: {left}"))
}

fn select(browser: &Browser, thing: &str) -> TestResult {
    browser.wait_for(&format!("return !!{thing}"))?;
    browser.js(&format!("{thing}.dispatchEvent(new MouseEvent('click', {{ bubbles: true }}))")).map(drop)
}

#[test]
fn every_form_shows_a_refusal_and_keeps_its_input() -> TestResult {
    // Why: forms said nothing when Kafka refused their input, and cleared themselves.
    let (browser, _site) = open_paused()?;
    let browser = &browser;
    browser.js(
        "for (const line of ['topic small partitions=1', 'producer tx transactional.id=t', 'disk 1 latency=1ms']) playground.apply(line)",
    )?;
    advance_seconds(browser, 5)?;

    click_tool(browser, "Add")?;
    refuses(browser, &titled("Add a producer"), &json!({"name": "p1"}), "already in use")?;
    refuses(browser, &titled("Add a producer"), &json!({"name": "p9", "linger.ms": "soon"}), "linger.ms=soon")?;
    refuses(browser, &titled("Add a consumer"), &json!({"session.timeout.ms": "4000"}), "from 6000 to 1800000")?;
    refuses(browser, &titled("Add a topic"), &json!({"name": "my topic"}), "ASCII letters")?;
    refuses(browser, &titled("Add a topic"), &json!({"name": "orders"}), "already exists")?;
    refuses(browser, &titled("Add a topic"), &json!({"name": "new", "min": "two"}), "min.insync.replicas=two")?;
    refuses(browser, &titled("Add partitions"), &json!({"count": "2"}), "at least 5")?;
    refuses(browser, &titled("Add a broker"), &json!({"id": "2"}), "already in use")?;
    all_refused(browser)?;
    axe::inject(browser)?;
    let violations = axe::violations(browser)?;
    ensure(violations.is_empty(), || violations.join("\n"))?;

    browser.click("one('button', 'New cluster', section('Add'))")?;
    refuses(browser, "one('button', 'Create')?.form", &json!({"topic-1": "my topic"}), "ASCII letters")?;
    refuses(browser, "one('button', 'Create')?.form", &json!({"topic-1": "orders", "replication-1": "4"}), "from 1 to 3")?;

    select(browser, "hits('producer')[0]")?;
    refuses(browser, "all('form', '', one('region', 'Selected'))[0]", &json!({"topic": "small", "partition": "3"}), "no partition 3")?;
    refuses(browser, &with_field("acks"), &json!({"value": "2"}), "acks=2")?;
    select(browser, "hits('producer')[1]")?;
    browser.wait_for("return !!one('heading', 'producer tx') && !one('alert')")?;
    refuses(browser, "one('button', 'Start', one('region', 'Selected'))?.form", &json!({"rate": "5"}), "begin tx")?;

    select(browser, "hit('t/orders')")?;
    refuses(browser, &with_field("min.insync.replicas"), &json!({"value": "0"}), "at least 1")?;
    let promise = browser.js(&format!("return {}.innerText.includes('takes effect')", with_field("min.insync.replicas")))?;
    ensure(promise == json!(false), || "a refused value is said to take effect".into())?;
    refuses(browser, "document.querySelector('[list]')?.form", &json!({"name": "retention.ms", "value": "1d"}), "milliseconds")?;

    select(browser, "hit('p/orders/0')")?;
    refuses(browser, &with_field("reassign"), &json!({"value": "1,2,9"}), "brokers are 1,2,3")?;

    select(browser, "hit('b/1')")?;
    refuses(browser, "one('button', 'Back to normal')?.form", &json!({"value": "slow"}), "250ms")?;
    refuses(
        browser,
        "document.querySelector('[list]')?.form",
        &json!({"name": "replica.lag.time.max.ms", "value": "soon"}),
        "milliseconds",
    )?;

    click_tool(browser, "Can this lose my data?")?;
    browser.wait_for("const fold = document.querySelector('[data-fold=other]'); if (fold) fold.open = true; return !!fold")?;
    browser.wait_for("const own = Array.from(document.getElementsByName('promise')).at(-1); own?.click(); return !!own")?;
    refuses(browser, "document.querySelector('[name=own]')?.form", &json!({"own": "nonsense"}), "nonsense")?;

    type_line(browser, "config orders min.insync.replicas=0")?;
    advance_seconds(browser, 1)?;
    browser.wait_for("return one('log')?.textContent.includes('at least 1')").map(drop)
}

#[test]
fn a_form_shows_a_late_refusal_and_is_cleared_only_once_accepted() -> TestResult {
    // Why: without a controller, Kafka's answer comes half a minute after the click.
    let (browser, _site) = open_paused()?;
    let form = titled("Add a topic");
    browser.js("playground.apply('kill 3001')")?;
    click_tool(&browser, "Add")?;
    submit(&browser, &form, &json!({"name": "late"}))?;
    browser.wait_for(&format!("return {form}.textContent.includes('Waiting for Kafka')"))?;
    advance_seconds(&browser, 35)?;
    browser.wait_for(&format!(
        "return one('alert', '', {form})?.textContent.includes('TIMED_OUT') && {form}.elements.name.value === 'late'"
    ))?;
    browser.js("playground.apply('start 3001')")?;
    advance_seconds(&browser, 30)?;
    submit(&browser, &form, &json!({"name": "later"}))?;
    advance_seconds(&browser, 5)?;
    browser.wait_for(&format!("return !!hit('t/later') && !one('alert') && {form}.elements.name.value === 'topic1'")).map(drop)
}

#[test]
fn a_rolling_restart_says_what_it_waits_for_and_can_be_cancelled() -> TestResult {
    // Why: while a partition was under-replicated, the click seemed to do nothing, and brokers stopped by surprise after the repair.
    const STOPS: &str = "playground.facts(0).filter((fact) => fact.text.includes('Stopped')).length";
    for is_cancelled in [true, false] {
        let (browser, _site) = open(&Options::default())?;
        browser.js("playground.pause(); playground.apply('kill 3')")?;
        advance_seconds(&browser, 15)?;
        select(&browser, "hit('b/1')")?;
        browser.wait_for(
            "one('button', 'Rolling restart')?.click(); return one('status', 'The rolling restart is waiting')?.textContent.includes('54')",
        )?;
        if is_cancelled {
            browser.click("one('button', 'Cancel the restart')")?;
        }
        browser.js("playground.apply('start 3')")?;
        advance_seconds(&browser, 20)?;
        browser.wait_for("return !one('status', 'The rolling restart is waiting')")?;
        browser.js("return new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")?;
        advance_seconds(&browser, 10)?;
        let stops = browser.js(&format!("return {STOPS}"))?;
        ensure((stops == json!(0)) == is_cancelled, || format!("{stops} brokers stopped; cancelled: {is_cancelled}"))?;
    }
    Ok(())
}

#[test]
fn share_warns_of_a_link_that_is_too_long_for_a_chat() -> TestResult {
    // Why: the warning began at 8,000 characters, four times what Discord takes, and the Share button never showed it.
    let (browser, _site) = open_paused()?;
    browser.js("navigator.clipboard.writeText = async (text) => { window.copied = text }")?;
    let share = |records: u32| {
        let send = "for (let n = 1; n <= arguments[0]; n++) playground.apply(`send p1 orders value=${Math.sin(n)}`); window.copied = ''";
        browser.js_with(send, &[json!(records)])?;
        browser.click("one('button', 'Share')")?;
        browser.wait_for("const said = one('button', 'Share').textContent; return window.copied && said.includes('Copied') && [window.copied.length, said]")
    };
    for (records, lengths, is_long) in [(1, 0..2_000, false), (250, 2_001..8_000, true)] {
        let shared = share(records)?;
        let has_warning = shared[1].to_string().contains("2,000 characters");
        ensure(lengths.contains(&shared[0].as_u64().unwrap_or(0)) && has_warning == is_long, || format!("{records} records: {shared}"))?;
    }
    Ok(())
}

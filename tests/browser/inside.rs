//! Tests of the inside views of transactions and share groups, using only the page's controls.

use super::driver::Browser;
use super::{TestResult, advance_seconds, click_tool, ensure, open_paused};
use serde_json::json;

/// Fills in and submits the form with this heading.
fn fill(browser: &Browser, heading: &str, fields: &[(&str, &str)]) -> TestResult {
    click_tool(browser, "Add")?;
    let script = "const form = one('heading', arguments[0]).closest('form'); \
                  for (const [name, value] of arguments[1]) form.elements[name].value = value; form.querySelector('button').click()";
    browser.wait_for(&format!("return !!one('heading', '{heading}')"))?;
    browser.js_with(script, &[json!(heading), json!(fields)]).map(|_| ())
}

#[test]
fn one_transaction_is_committed_and_one_aborted() -> TestResult {
    // Why: people learn what read_committed hides by ending transactions themselves, and by seeing that transaction markers occupy offsets.
    let (browser, _site) = open_paused()?;
    fill(&browser, "Add a producer", &[("name", "pay"), ("transactional.id", "pay")])?;
    advance_seconds(&browser, 2)?;
    for end in ["Commit", "Abort"] {
        browser.click("one('button', 'pay')")?;
        browser.wait_for("return !!one('button', 'Begin')")?;
        browser.js("one('button', 'Begin').click()")?;
        browser.js("one('button', 'Send', hits('producer')[1]).click()")?;
        advance_seconds(&browser, 1)?;
        // The key on the producer's card belongs to orders-1.
        browser.js("hit('p/orders/1').dispatchEvent(new MouseEvent('click', { bubbles: true }))")?;
        browser.wait_for("return !!one('button', 'Open', one('region', 'Selected'))")?;
        browser.click("one('button', 'Open', one('region', 'Selected'))")?;
        browser
            .wait_for("const inside = section('partition orders-1'); return all('button', '', inside).filter((record) => record.ariaLabel?.endsWith('undecided')).length > 0 && !!inside.querySelector('[title^=open]')")?;
        let said = browser.js("return caption().textContent")?;
        ensure(said.as_str().is_some_and(|said| said.starts_with("pay hides 1 offset of orders-1")), || format!("it says {said}"))?;
        // The partition view links to the producer, and stays open while time advances.
        browser.js("one('button', 'pay', section('partition orders-1')).click()")?;
        browser.wait_for("return !!one('button', 'Commit')")?;
        browser.js(&format!("one('button', '{end}').click()"))?;
        advance_seconds(&browser, 1)?;
        browser.wait_for("return !section('partition orders-1').querySelector('[title^=open]')")?;
        browser.click("one('button', 'Cluster', section('partition orders-1'))")?;
        browser.wait_for("return !section('partition orders-1')")?;
    }
    browser.js("hit('p/orders/1').dispatchEvent(new MouseEvent('click', { bubbles: true }))")?;
    browser.wait_for("return !!one('button', 'Open', one('region', 'Selected'))")?;
    browser.click("one('button', 'Open', one('region', 'Selected'))")?;
    let marks = "return all('button', '', section('partition orders-1')).map((record) => record.ariaLabel?.split(' marker')[1]).join('')";
    browser.wait_for(marks)?;
    let marks = browser.js(marks)?;
    ensure(marks == json!("✓✕"), || format!("the markers are {marks}"))?;
    let aborted = browser
        .js("return all('button', '', section('partition orders-1')).filter((record) => record.ariaLabel?.endsWith('aborted')).length")?;
    ensure(aborted == json!(1), || format!("{aborted} records were aborted"))
}

/// Builds a script that finds the displayed share group's records in the given `state`. `rest` is JavaScript that is appended to the array
/// expression, such as `[0].click()`.
fn records(state: &str, rest: &str) -> String {
    format!("return all('button', '', section('group mailers')).filter((record) => record.ariaLabel?.includes(', {state},')){rest}")
}

#[test]
fn a_shared_record_is_delivered_twice() -> TestResult {
    // Why: users ask why their group got a record again. The view shows which member held it, for how long, and how each delivery ended.
    let (browser, _site) = open_paused()?;
    fill(&browser, "Add a consumer", &[("name", "s1"), ("group", "mailers"), ("group.protocol", "share")])?;
    advance_seconds(&browser, 20)?;
    browser.js("one('button', 'group mailers').click()")?;
    browser.wait_for("return !!one('button', 'Open', one('region', 'Selected'))")?;
    browser.click("one('button', 'Open', one('region', 'Selected'))")?;
    browser.wait_for("return !!one('button', 'Answer by hand')")?;
    browser.click("one('button', 'Answer by hand')")?;
    // The consumer leaves and rejoins. Records sent while the group is empty are never delivered.
    advance_seconds(&browser, 1)?;
    advance_seconds(&browser, 20)?;
    browser.wait_for("return !one('button', 'Answer by hand')")?;
    // The Send button is only in the cluster view.
    browser.click("one('button', 'Cluster', section('group mailers'))")?;
    browser.click("one('button', 'Send')")?;
    advance_seconds(&browser, 2)?;
    browser.click("one('button', 'Open', one('region', 'Selected'))")?;
    browser.wait_for(&records("acquired", ".length > 0"))?;
    browser.js("one('button', 'Release', one('group', 's1')).click()")?;
    advance_seconds(&browser, 2)?;
    browser.wait_for("return /delivery 2 of at most 5/.test(caption().textContent)")?;
    let words = "return all('columnheader', '', section('group mailers')).map((step) => step.innerText.split('\\n')[0])";
    let ends = browser.js(words)?;
    ensure(ends == json!(["delivery 1", "released", "delivery 2"]), || format!("the deliveries are {ends}"))?;
    // The keyboard shortcuts have the same effect as the buttons.
    browser.js(&records("acquired", "[0].click()"))?;
    browser.press(&["a"])?;
    advance_seconds(&browser, 2)?;
    browser.wait_for(&records("accepted", ".length > 0"))?;
    browser.wait_for(&records("acquired", ".length === 0")).map(|_| ())
}

//! Tests of the group views and the Keys view, using only the page's controls.

use super::{TestResult, advance_seconds, click_tool, ensure, open_paused};
use serde_json::json;

#[test]
fn a_rebalance_is_shown_under_three_protocols() -> TestResult {
    // Why: a user must be able to learn why a group stops consuming just by adding a consumer and watching.
    let (browser, _site) = open_paused()?;
    browser.click("one('button', 'group g')")?;
    browser.click("one('button', 'Open', one('region', 'Selected'))")?;
    let shown = "return all('region', '', section('group g')).length === 3 && all('term', 'members stopped').length === 3";
    browser.wait_for(shown)?;
    browser.click("one('button', 'consumer', section('group g'))")?;
    advance_seconds(&browser, 20)?;
    browser.wait_for("return all('term', 'c4 reads').length === 3")?;
    let stopped = browser.js("return all('term', 'members stopped').map((term) => term.nextElementSibling.textContent)")?;
    let all = |at: usize| stopped[at].as_str().unwrap_or("").to_owned();
    ensure(all(0) != "none" && all(1) == "none" && all(2) == "none", || format!("members that stopped: {stopped}"))?;
    // Each member has a one-sentence label, and the arrow keys move between the bars.
    let names = browser.accessible_names("all('listitem', '', all('region', '', section('group g'))[0])")?;
    ensure(names.iter().any(|name| name.starts_with("c4 joins, and starts reading after")), || format!("the rows are called {names:?}"))?;
    browser.js("document.querySelector('[data-roam][tabindex=\"0\"]').focus()")?;
    let first = browser.js("return document.activeElement.getAttribute('aria-label')")?;
    browser.press(&[super::key::DOWN])?;
    let next = browser.js("return document.activeElement.getAttribute('aria-label')")?;
    ensure(first != next && next.is_string(), || format!("from {first} to {next}"))?;
    browser.press(&["w"])?;
    browser.wait_for("return all('listitem', '', one('list', 'Why?')).length > 1")?;
    // Close the added consumer. The other members take over its partitions.
    browser.js("one('button', 'c4', section('group g')).dispatchEvent(new MouseEvent('click', { bubbles: true }))")?;
    browser.click("one('button', 'Close', section('group g'))")?;
    advance_seconds(&browser, 8)?;
    browser.wait_for("return all('term', 'all read after').length === 3")?;
    ensure(browser.js("return playground.state().consumers.c4?.running ?? false")? == json!(false), || "c4 still runs".into())
}

#[test]
fn pasted_keys_are_placed_by_two_clients() -> TestResult {
    // Why: otherwise, users only find out in production that two clients put the same key in different partitions.
    let (browser, _site) = open_paused()?;
    click_tool(&browser, "Keys")?;
    browser.wait_for("return all('button', '', one('group', 'Keys by partition')).length > 10")?;
    let paste = |keys: &str| {
        let script = "const field = document.getElementById('keys'); field.value = arguments[0]; \
                      field.dispatchEvent(new InputEvent('input', { bubbles: true }))";
        browser.js_with(script, &[json!(keys)])
    };
    // The list of other clients is collapsed at first.
    ensure(browser.js("return !one('input', 'second client')")? == json!(true), || "the list of clients is expanded at first".into())?;
    browser.click("one('button', 'Compare with another client')")?;
    browser.click("all('input', 'second client')[1].closest('label')")?;
    // Java and librdkafka agree on the second key only.
    paste("TT0124\nTT0124\nglobex\numbrella\n")?;
    browser.wait_for("return all('button', '', one('group', 'Keys by partition')).length === 3")?;
    let rows = browser.accessible_names("all('button', '', one('group', 'Keys by partition'))")?;
    ensure(rows[0].starts_with("TT0124, 2 records"), || format!("{rows:?}"))?;
    let differ = rows.iter().filter(|row| !row.contains("with both clients")).count();
    let said = browser.js("return section('Where do my keys go?').querySelector('p').textContent")?;
    ensure(said.as_str().is_some_and(|said| said.starts_with(&format!("{differ} of 3 keys"))), || format!("{said} of {rows:?}"))?;
    let moves = browser.js("return section('More partitions').textContent.match(/\\d of 3 keys move/g)")?;
    ensure(moves == json!(["3 of 3 keys move", "2 of 3 keys move"]), || format!("the two clients have {moves}"))?;
    // If both clients use the same library, they agree on every key.
    browser.js("all('input', 'second client')[2].click()")?;
    browser.wait_for("return section('Where do my keys go?').querySelector('p').textContent.startsWith('Both clients agree')")?;
    // The view handles ten thousand keys, and can add partitions to the cluster.
    paste(&(0..10_000).map(|number| format!("user-{number}\n")).collect::<String>())?;
    browser.wait_for("return /10000 keys/.test(section('Where do my keys go?').querySelector('footer').textContent)")?;
    browser.click("one('button', 'Apply to the cluster')")?;
    advance_seconds(&browser, 1)?;
    browser.wait_for("return playground.state().topics.orders.length === 6")?;
    browser.wait_for("return section('More partitions').querySelector('b').textContent === '6'").map(|_| ())
}

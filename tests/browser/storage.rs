//! Tests that the lab loses nothing in browser storage: after an upgrade, when a run is unreadable, and with two tabs.

use super::driver::{Browser, Options, Site, key};
use super::{TestResult, axe, ensure, open, open_paused, site};
use serde_json::{Value, json};

const READY: &str = "return !!window.playground";
const RUNS: &str = "all('listitem', '', section('Runs'))";
/// Keeps storage events from the page, as in a tab that is frozen or in the back/forward cache.
const MISS_STORAGE_EVENTS: &str = "Object.defineProperty(StorageEvent.prototype, 'key', { get: () => null })";

/// Opens the lab in a browser whose local storage has these keys and values.
fn open_with(storage: &Value) -> Result<(Browser, Site), String> {
    let (site, browser) = (Site::serve(&site())?, Browser::start(&Options::default())?);
    browser.navigate(&format!("{}differences.html", site.address))?;
    browser.js_with("Object.assign(localStorage, arguments[0])", std::slice::from_ref(storage))?;
    browser.navigate(&site.lab_url())?;
    browser.wait_for(READY)?;
    Ok((browser, site))
}

fn open_list(browser: &Browser) -> TestResult {
    browser.wait_for(&format!("if (!section('Runs')) one('button', 'Runs:')?.click(); return {RUNS}.length")).map(|_| ())
}

fn rename(browser: &Browser, name: &str) -> TestResult {
    open_list(browser)?;
    browser.js("one('button', 'Rename', section('Runs').querySelector('[aria-current]').parentElement).click()")?;
    browser.wait_for("return document.activeElement.name === 'name'")?;
    browser.press(&[name, key::ENTER])?;
    browser.wait_for(&format!("return !!one('button', 'Runs: {name}')")).map(|_| ())
}

#[test]
fn the_storage_of_earlier_releases_opens() -> TestResult {
    // Why: after an update of the site, users must find their last run, their list of runs, their progress and their settings.
    let fixtures = [
        (include_str!("../stored/05a76af/browser-storage.json"), include_str!("../stored/05a76af/browser-expected.json")),
        (include_str!("../stored/7aed534e/browser-storage.json"), include_str!("../stored/7aed534e/browser-expected.json")),
    ];
    for (storage, expected) in fixtures {
        let [storage, expected] = [storage, expected].map(|text| serde_json::from_str::<Value>(text).unwrap_or_default());
        let (browser, _site) = open_with(&storage)?;
        browser.wait_for(&format!("return {RUNS}.length"))?;
        let found = browser.js(&format!(
            "const {{ time, topics }} = playground.state(), partitions = Object.entries(topics).filter(([name]) => !name.startsWith('__'));
             return {{
                 time,
                 leaders: Object.fromEntries(partitions.flatMap(([name, all]) => all.map(({{ leader }}, number) => [`${{name}}-${{number}}`, leader]))),
                 theme: document.documentElement.dataset.theme,
                 titles: {RUNS}.map((run) => run.querySelector('button').title).sort(),
                 progress: one('button', 'Test yourself').textContent.match(/\\d+\\/\\d+/)?.[0],
             }}"
        ))?;
        let mut titles: Vec<&str> =
            expected["runs"].as_object().into_iter().flatten().filter_map(|(_, run)| run["title"].as_str()).collect();
        titles.sort_unstable();
        let (present, progress) = (&expected["present"], format!("2/{}", expected["question_count"]));
        let wanted =
            json!({"time": present["time"], "leaders": present["leaders"], "theme": "dark", "titles": titles, "progress": progress});
        ensure(found == wanted, || format!("found {found}\nexpected {wanted}"))?;
    }
    Ok(())
}

#[test]
fn an_unreadable_run_stays_in_the_list_and_can_be_exported() -> TestResult {
    // Why: such a run used to vanish without a word, although its text is all that is needed to recover it.
    let run = |id: u32, scenario: &str| {
        let time = kafka_playground::sim::EPOCH;
        json!({"id": id, "source": "Cluster", "scenario": scenario, "playhead": time, "end": time, "used": 0, "picture": {}}).to_string()
    };
    let runs = json!({
        "run.1": r#"{"id":1,"name":"Cut sh"#,
        "run.2": r#"{"format":2,"release":"9.0.0","name":"From the future"}"#,
        "run.3": run(3, "cluster brokers=3\nkil 1\n"),
        "run.4": run(4, "cluster brokers=3\ntopic orders\nkill 7\n"),
    });
    let mut storage = runs.clone();
    storage["present"] = json!(r#"{"run":4,"playhead":0,"end":0,"is_playing":false,"fixed":null}"#);
    let (browser, _site) = open_with(&storage)?;
    let causes = format!(
        "return ['damaged', 'Release 9.0.0', 'Line 2', 'Line 3'].every((cause) => {RUNS}.some((run) => run.textContent.includes(cause)))"
    );
    browser.wait_for(&causes)?;
    axe::inject(&browser)?;
    let violations = axe::violations(&browser)?;
    ensure(violations.is_empty(), || violations.join("\n"))?;

    // More runs than the browser keeps without a name.
    browser.js("for (let run = 0; run < 22; run++) await playground.apply(`cluster brokers=1 seed=${run}`)")?;
    open_list(&browser)?;
    browser.wait_for(&causes)?;
    let kept = browser.js("return Object.fromEntries([1, 2, 3, 4].map((id) => [`run.${id}`, localStorage[`run.${id}`]]))")?;
    ensure(kept == runs, || format!("the storage has {kept}"))?;

    let future = format!("{RUNS}.find((run) => run.textContent.includes('From the future'))");
    browser.js("URL.createObjectURL = (blob) => (window.exported = blob, ''); HTMLAnchorElement.prototype.click = () => {}")?;
    browser.click(&format!("one('button', 'Export', {future})"))?;
    let exported = browser.wait_for("return window.exported?.text()")?;
    ensure(exported == runs["run.2"], || format!("the exported file has {exported}"))?;
    browser.click(&format!("one('button', 'Delete', {future})"))?;
    browser.wait_for(&format!("return !{future} && !localStorage['run.2'] && !!localStorage['run.1']")).map(|_| ())
}

#[test]
fn a_tab_that_slept_does_not_overwrite_the_run_of_another() -> TestResult {
    // Why: browsers freeze tabs in the background, and such a tab learns nothing of what the others save.
    let (browser, site) = open_paused()?;
    let is_saved = |line: &str| format!("return Object.values(localStorage).some((text) => text.includes('{line}'))");
    browser.js(&format!("playground.apply('kill 1'); {MISS_STORAGE_EVENTS}"))?;
    browser.wait_for(&is_saved("kill 1"))?;
    let first = browser.new_tab()?;
    browser.navigate(&site.lab_url())?;
    browser.wait_for(READY)?;
    browser.js(&format!("playground.apply('kill 2'); {MISS_STORAGE_EVENTS}"))?;
    browser.go_to_tab(&first)?;
    browser.devtools_command("Page.bringToFront", &json!({}))?;
    browser.wait_for(&is_saved("kill 2"))?;
    browser.js("playground.apply('kill 3')")?;
    browser.wait_for(&is_saved("kill 3"))?;
    ensure(browser.js(&is_saved("kill 2"))? == true, || "the other tab's run is gone".into())
}

#[test]
fn a_second_tab_keeps_the_progress_in_questions() -> TestResult {
    // Why: a tab that was opened earlier erased the answers given in another when it opened the list of questions.
    let (browser, site) = open(&Options::default())?;
    browser.js(MISS_STORAGE_EVENTS)?;
    let first = browser.new_tab()?;
    browser.devtools_command("Page.bringToFront", &json!({}))?;
    browser.set_media_preferences(false, true)?;
    browser.navigate(&format!("{}?open=questions", site.lab_url()))?;
    browser.wait_for(
        "document.querySelector('[data-folder=order]')?.click(); return !!document.querySelector('[data-folder=order], [data-question]')",
    )?;
    browser.wait_for("return !!document.querySelector('[data-question=asks]')")?;
    browser.press(&["1"])?;
    browser.wait_for("return !!document.querySelector('[data-question=decided]')")?;
    browser.go_to_tab(&first)?;
    browser.devtools_command("Page.bringToFront", &json!({}))?;
    browser.click("one('button', 'Test yourself')")?;
    browser.wait_for("return !!document.querySelector('[data-folder=order]')")?;
    browser.reload()?;
    browser.wait_for("return !!document.querySelector('[data-folder=order]')?.textContent.toLowerCase().includes('answered')").map(|_| ())
}

#[test]
fn naming_a_run_asks_for_persistent_storage() -> TestResult {
    // Why: a browser may clear the storage of a site that has not asked. Firefox then prompts the user, so the page must not ask earlier.
    let (browser, _site) = open_paused()?;
    browser.js("window.requests = 0; navigator.storage.persist = async () => { requests++; return false }; playground.apply('kill 1')")?;
    open_list(&browser)?;
    ensure(browser.js("return requests")? == 0, || "the page asked before a run had a name".into())?;
    rename(&browser, "A")?;
    browser.wait_for("return requests === 1")?;
    // Browsers have no such API on an insecure origin.
    browser.js("Object.defineProperty(navigator, 'storage', { value: undefined })")?;
    rename(&browser, "B")?;
    let messages = browser.take_console_messages()?;
    ensure(messages.is_empty(), || messages.join("\n"))
}

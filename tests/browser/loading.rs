//! Tests what happens when a part of the site can't be loaded: offline, after an update, in a worker, and in an old browser.

use super::driver::{Browser, Options, Site};
use super::{IS_READY_SCRIPT, TestResult, open, server, site};
use kafka_playground::question::lesson_link;
use serde_json::json;
use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::sync::Arc;

const IS_CONTROLLED: &str = "return !!navigator.serviceWorker.controller";

fn copy_folder(from: &Path, to: &Path) -> std::io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.path().is_dir() { copy_folder(&entry.path(), &target)? } else { _ = fs::copy(entry.path(), target)? }
    }
    Ok(())
}

#[test]
fn embedded_figures_and_questions_open_offline() -> TestResult {
    // Why: a class that has loaded the front page once must be able to follow all its links without a network.
    let (site, browser) = (Site::serve(&site())?, Browser::start(&Options { service_worker: true, ..Options::default() })?);
    browser.navigate(&site.address)?;
    browser.wait_for(IS_CONTROLLED)?;
    let address = site.address.clone();
    drop(site);
    browser.navigate(&format!("{address}ko/figures/keys.html"))?;
    browser.wait_for("return document.documentElement.dataset.program === 'ready'")?;
    browser.navigate(&format!("{address}lab.html?lang=en&open=questions"))?;
    browser.wait_for("return !!document.querySelector('[data-folder=acks]')")?;
    browser.click("document.querySelector('[data-folder=acks]')")?;
    browser.wait_for("return !!document.querySelector('[data-question=asks]')").map(|_| ())
}

#[test]
fn an_update_breaks_neither_open_tabs_nor_offline_use() -> TestResult {
    // Why: GitHub Pages lets browsers cache pages for ten minutes. A new service worker used to store the old page from that cache, and
    // to delete the files that the old page and open tabs needed.
    let failed = |error: std::io::Error| error.to_string();
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("updated-site");
    _ = fs::remove_dir_all(&folder);
    copy_folder(&site(), &folder).map_err(failed)?;
    let listener = TcpListener::bind("127.0.0.1:0").map_err(failed)?;
    let lab = format!("http://{}/lab.html", listener.local_addr().map_err(failed)?);
    let is_online = Arc::new(());
    let (served, online) = (folder.clone(), Arc::downgrade(&is_online));
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten().filter(|_| online.strong_count() > 0) {
            let served = served.clone();
            std::thread::spawn(move || server::respond(stream, "/", &served, "max-age=600"));
        }
    });
    let browser = Browser::start(&Options { service_worker: true, ..Options::default() })?;
    browser.navigate(&lab)?;
    browser.wait_for(IS_CONTROLLED)?;

    let worker = browser.js("return document.querySelector('meta[name=worker]').content")?;
    let worker = worker.as_str().unwrap_or_default();
    fs::rename(folder.join(worker), folder.join("worker.next.js")).map_err(failed)?;
    for file in ["lab.html", "sw.js"].map(|file| folder.join(file)) {
        let text = fs::read_to_string(&file).map_err(failed)?;
        fs::write(file, text.replace(worker, "worker.next.js").replace("OURS + \"", "OURS + \"next ")).map_err(failed)?;
    }
    browser.js("await (await navigator.serviceWorker.ready).update()")?;
    browser.wait_for(
        "const { installing, active } = await navigator.serviceWorker.ready; return !installing && active.state === 'activated'",
    )?;
    drop(is_online);
    browser.devtools_command("Network.clearBrowserCache", &json!({}))?;
    browser.wait_for(&format!("return (await fetch('{worker}')).ok"))?;
    browser.navigate(&lab)?;
    browser.wait_for(IS_READY_SCRIPT)?;
    browser.wait_for("return document.querySelector('meta[name=worker]').content === 'worker.next.js'").map(|_| ())
}

#[test]
fn a_worker_that_cannot_start_ends_the_search() -> TestResult {
    // Why: a phone may lack the memory for a second instance of the program. The search then waited for ever.
    for broken_message in ["[new Uint8Array(8), task]", "[program, 'no task']"] {
        let (browser, _site) = open(&Options::default())?;
        browser.js(&format!(
            "const post = Worker.prototype.postMessage;
             Worker.prototype.postMessage = function ([program, task]) {{ post.call(this, {broken_message}) }}"
        ))?;
        super::click_tool(&browser, "Can this lose my data?")?;
        browser.wait_for("return !!one('alert', 'The search stopped unexpectedly')")?;
    }
    Ok(())
}

#[test]
fn a_question_that_cannot_be_opened_names_the_cause() -> TestResult {
    // Why: a teacher with a typo in a lesson was told to check the connection.
    let (browser, _site) = open(&Options::default())?;
    browser
        .js_with("location.hash = arguments[0]", &[json!(lesson_link("=== scenario.txt\nclutser brokers=3\n=== en.txt\ntitle: A\n"))])?;
    browser.wait_for(
        "return /mistake.*line 2.*clutser/.test(one('alert')?.textContent) && !one('alert').textContent.includes('connection')",
    )?;
    browser.wait_for("return !!document.querySelector('[data-folder=acks]')")?;
    browser.js("window.fetch = () => Promise.reject(new TypeError('offline'))")?;
    browser.click("document.querySelector('[data-folder=acks]')")?;
    browser.wait_for("return !!one('alert')?.textContent.includes('Check your connection')").map(|_| ())
}

#[test]
fn a_browser_without_the_has_selector_is_told_that_it_is_too_old() -> TestResult {
    // Why: the style sheets need `:has()`, which Firefox 120 lacks although it has `light-dark()`.
    let (site, browser) = (Site::serve(&site())?, Browser::start(&Options::default())?);
    let source = "const { supports } = CSS; CSS.supports = (...query) => !query.join().includes(':has(') && supports(...query)";
    browser.devtools_command("Page.addScriptToEvaluateOnNewDocument", &json!({"source": source}))?;
    for address in [site.address.clone(), site.lab_url()] {
        browser.navigate(&address)?;
        browser.wait_for("return document.body.innerText.includes('This browser is too old')")?;
    }
    Ok(())
}

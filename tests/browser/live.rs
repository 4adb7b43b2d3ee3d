//! Tests of live mode, in which the page shows the cluster that its server runs for real applications.

use crate::driver::{Browser, Options, key};
use crate::served::ServedCluster;
use crate::{IS_READY_SCRIPT, TestResult, axe, ensure};
use serde_json::json;
use std::io::{Read, Write};
use std::net::TcpStream;

/// A JavaScript expression for the text of the notice bar above the scene; empty if there is no bar.
const NOTICE_TEXT: &str = "((one('note') ?? one('alert'))?.textContent ?? '')";

fn open(cluster: &ServedCluster) -> Result<Browser, String> {
    let browser = Browser::start(&Options::default())?;
    browser.navigate(&cluster.page)?;
    browser.wait_for(IS_READY_SCRIPT)?;
    Ok(browser)
}

/// Connects like a Kafka client, by sending an ApiVersions request.
fn connect(cluster: &ServedCluster, client: &str) -> Result<TcpStream, String> {
    let mut request = vec![0, 18, 0, 0, 0, 0, 0, 7, 0, client.len() as u8];
    request.extend(client.as_bytes());
    let mut socket = TcpStream::connect(&cluster.bootstrap).map_err(|e| e.to_string())?;
    let asked = socket.write_all(&(request.len() as u32).to_be_bytes()).and_then(|()| socket.write_all(&request));
    asked.and_then(|()| socket.read_exact(&mut [0; 8])).map_err(|e| e.to_string())?;
    Ok(socket)
}

#[test]
fn a_click_in_one_tab_is_seen_in_all_tabs() -> TestResult {
    // Why: a click must affect the server's cluster and not a copy on the page, and a colleague may be watching in another window.
    let cluster = ServedCluster::start()?;
    let browser = open(&cluster)?;
    let first = browser.new_tab()?;
    browser.navigate(&cluster.page)?;
    browser.wait_for(IS_READY_SCRIPT)?;
    browser.click("hit('power/2')")?;
    let is_killed = "const { 1: one, 2: two } = playground.state().brokers; return one.running && !two.running";
    browser.wait_for(is_killed)?;
    browser.go_to_tab(&first)?;
    browser.wait_for(is_killed)?;
    browser.reload()?;
    browser.wait_for(IS_READY_SCRIPT)?;
    browser.wait_for(is_killed)?;
    // Console commands go to the same cluster, and their responses come back.
    let told = browser.js("return playground.apply('describe brokers')")?;
    ensure(told.to_string().contains("1 active"), || format!("the cluster says {told}"))?;
    // By this time the page has compared its fingerprint with the server's, or is about to.
    browser.wait_for("return playground.state().time > 8_000_000")?;
    ensure(browser.js(&format!("return {NOTICE_TEXT}"))? == json!(""), || "the page is not live".into())
}

#[test]
fn hidden_tabs_leave_connections_for_commands() -> TestResult {
    // Why: a browser has six connections to a server. Each tab kept one, so the sixth tab's commands hung, and a seventh did not load.
    let cluster = ServedCluster::start()?;
    let browser = open(&cluster)?;
    browser.wait_for("return playground.state().time > 1_000_000")?;
    browser.press(&[" "])?;
    browser.wait_for(&format!("return {NOTICE_TEXT}.includes('ago')"))?;
    let (stood, mut tabs) = (browser.js("return playground.state().time")?, Vec::new());
    for _ in 0..6 {
        tabs.push(browser.new_tab()?);
        browser.navigate(&cluster.page)?;
        browser.wait_for(IS_READY_SCRIPT)?;
    }
    browser.js("return playground.apply('kill 2')")?;
    // The first tab gets what it has missed, and stays where it was paused.
    browser.go_to_tab(&tabs[0])?;
    let end = browser.js("return playground.state().end")?;
    browser.wait_for(&format!("return playground.state().end > {end} + 500_000"))?;
    ensure(browser.js("return playground.state().time")? == stood, || "the playhead moved".into())?;
    browser.click("one('button', 'Back to live')")?;
    browser.wait_for(&format!("return !playground.state().brokers[2].running && {NOTICE_TEXT} === ''")).map(|_| ())
}

#[test]
fn pausing_the_page_does_not_pause_the_live_cluster() -> TestResult {
    // Why: users look back at what happened to their application. That must not stop the cluster, and they must be able to return to live.
    let cluster = ServedCluster::start()?;
    let browser = open(&cluster)?;
    browser.wait_for("return playground.state().time > 3_000_000")?;
    browser.press(&[" "])?;
    browser.wait_for(&format!("return {NOTICE_TEXT}.includes('ago')"))?;
    let stood = browser.js("return playground.state().time")?;
    browser.wait_for("const { time, end } = playground.state(); return end > time + 1_000_000")?;
    ensure(browser.js("return playground.state().time")? == stood, || "the playhead moved".into())?;

    // A command issued in the past starts a local simulation.
    browser.js("playground.apply('kill 1')")?;
    browser.wait_for("return !!one('button', 'Runs: Simulation: kill 1')")?;
    browser.click("one('button', 'Back to live')")?;
    browser.wait_for("return playground.state().brokers[1].running && !playground.state().brokers[2].paused")?;
    browser.wait_for(&format!("return {NOTICE_TEXT} === ''"))?;

    // The R key replays the latest events, and playback then returns to live mode.
    browser.js("playground.apply('kill 3')")?;
    browser.wait_for("return !playground.state().brokers[3].running")?;
    browser.press(&["r"])?;
    browser.wait_for(&format!("return {NOTICE_TEXT}.includes('ago')"))?;
    browser.press(&["r"])?;
    browser.wait_for(&format!("return {NOTICE_TEXT} === ''")).map(|_| ())
}

#[test]
fn the_connect_panel_closes_when_an_application_connects() -> TestResult {
    // Why: after starting a cluster, a user needs to see its address. Later, the user needs that screen space to watch the application.
    let cluster = ServedCluster::start()?;
    let browser = open(&cluster)?;
    browser.wait_for(&format!("return section('Connect your application')?.textContent.includes('{}')", cluster.bootstrap))?;
    let client = connect(&cluster, "checkout")?;
    browser.wait_for("return !section('Connect your application') && one('group', 'Cluster').textContent.includes('checkout')")?;
    drop(client);
    Ok(())
}

#[test]
fn the_user_picks_the_topics_in_view() -> TestResult {
    // Why: a real application has more topics than the scene has room for. The user must be able to bring any of them into view, also by
    // keyboard, and a small cluster must not get a control that it does not need.
    const TOPICS: &str = "hits('t').map((head) => head.dataset.hit.slice(2)).join()";
    let cluster = ServedCluster::start()?;
    let browser = open(&cluster)?;
    let create = |names: &str| {
        browser
            .js(&format!("return (async () => {{ for (const name of {names}) await playground.apply(`topic ${{name}} partitions=3`) }})()"))
    };
    create("['orders', 'payments']")?;
    browser.wait_for(&format!("return {TOPICS} === 'orders,payments' && !one('button', '2 of')"))?;
    create("Array.from({ length: 10 }, (_, number) => `eos-counts-store-${number}-changelog`)")?;
    browser.wait_for("const button = one('button', '2 of 12 topics'); button?.focus(); return document.activeElement === button")?;
    browser.press(&[key::ENTER])?;
    browser.wait_for("return document.activeElement === one('textbox', 'Find a topic')")?;
    browser.press(&["-", "7"])?;
    browser.wait_for("return all('checkbox', '', section('Topics in view')).length === 1")?;
    browser.press(&[key::TAB, key::ENTER])?;
    browser.wait_for(&format!("return {TOPICS} === 'eos-counts-store-7-changelog' && !!one('button', '1 of 12 topics')"))?;
    browser.wait_for("return !!hit('r/1/eos-counts-store-7-changelog/2') && !hit('r/1/orders/0')")?;

    browser.click("one('button', 'Automatic')")?;
    browser.wait_for("return !!one('button', '2 of 12 topics')")?;
    browser.click("one('checkbox', 'eos-counts-store-7')")?;
    browser.wait_for(&format!("return {TOPICS} === 'orders,payments,eos-counts-store-7-changelog'"))?;
    let names = browser.accessible_names("hits('t').slice(-1)")?;
    ensure(names == ["topic eos-counts-store-7-changelog"], || format!("a screen reader says {names:?} for a shortened name"))?;
    axe::inject(&browser)?;
    let violations = axe::violations(&browser)?;
    ensure(violations.is_empty(), || violations.join("\n"))?;
    browser.press(&[key::ESCAPE, key::ESCAPE])?;
    browser.wait_for("return !section('Topics in view') && document.activeElement === one('button', '3 of 12 topics')").map(|_| ())
}

#[test]
fn the_page_reconnects_to_a_restarted_server() -> TestResult {
    // Why: people stop the cluster and start it again all day, and leave the page open.
    let cluster = ServedCluster::start()?;
    let browser = open(&cluster)?;
    let port = cluster.page.rsplit(':').next().unwrap_or_default().to_owned();
    browser.js("playground.apply('kill 2')")?;
    browser.wait_for("return !playground.state().brokers[2].running")?;
    drop(cluster);
    browser.wait_for(&format!("return {NOTICE_TEXT}.includes(\"is not responding\")"))?;
    let _again = ServedCluster::start_with(&["--page", &port])?;
    browser.wait_for("return playground.state().brokers[2].running")?;
    browser.wait_for(&format!("return {NOTICE_TEXT} === ''")).map(|_| ())
}

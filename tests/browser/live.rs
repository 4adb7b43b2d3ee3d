//! Tests of live mode, in which the page follows the cluster that its server runs for real applications.

use crate::driver::{Browser, Options};
use crate::served::Cluster;
use crate::{Outcome, STANDS, ensure};
use serde_json::json;
use std::io::{Read, Write};
use std::net::TcpStream;

/// A JavaScript expression for the text of the notice bar above the scene; empty if there is no bar.
const BAR: &str = "((one('note') ?? one('alert'))?.textContent ?? '')";

fn open(cluster: &Cluster) -> Result<Browser, String> {
    let browser = Browser::start(&Options::default())?;
    browser.go(&cluster.page)?;
    browser.wait_for(STANDS)?;
    Ok(browser)
}

/// Connects like a Kafka client, by sending an ApiVersions request.
fn connect(cluster: &Cluster, client: &str) -> Result<TcpStream, String> {
    let mut request = vec![0, 18, 0, 0, 0, 0, 0, 7, 0, client.len() as u8];
    request.extend(client.as_bytes());
    let mut socket = TcpStream::connect(&cluster.bootstrap).map_err(|e| e.to_string())?;
    let asked = socket.write_all(&(request.len() as u32).to_be_bytes()).and_then(|()| socket.write_all(&request));
    asked.and_then(|()| socket.read_exact(&mut [0; 8])).map_err(|e| e.to_string())?;
    Ok(socket)
}

#[test]
fn everybody_sees_what_somebody_clicks() -> Outcome {
    // Why: a click must affect the server's cluster and not a copy on the page, and a colleague may be watching in another window.
    let cluster = Cluster::start()?;
    let browser = open(&cluster)?;
    let first = browser.new_tab()?;
    browser.go(&cluster.page)?;
    browser.wait_for(STANDS)?;
    browser.click("hit('power/2')")?;
    let is_killed = "const { 1: one, 2: two } = playground.state().brokers; return one.running && !two.running";
    browser.wait_for(is_killed)?;
    browser.go_to_tab(&first)?;
    browser.wait_for(is_killed)?;
    browser.reload()?;
    browser.wait_for(STANDS)?;
    browser.wait_for(is_killed)?;
    // Console commands go to the same cluster, and their responses come back.
    let told = browser.js("return playground.apply('describe brokers')")?;
    ensure(told.to_string().contains("1 active"), || format!("the cluster says {told}"))?;
    // By this time the page has compared its fingerprint with the server's, or is about to.
    browser.wait_for("return playground.state().time > 8_000_000")?;
    ensure(browser.js(&format!("return {BAR}"))? == json!(""), || "the page is not live".into())
}

#[test]
fn the_past_stands_still_while_the_cluster_goes_on() -> Outcome {
    // Why: users look back at what happened to their application. That must not stop the cluster, and they must be able to return to live.
    let cluster = Cluster::start()?;
    let browser = open(&cluster)?;
    browser.wait_for("return playground.state().time > 3_000_000")?;
    browser.press(&[" "])?;
    browser.wait_for(&format!("return {BAR}.includes('ago')"))?;
    let stood = browser.js("return playground.state().time")?;
    browser.wait_for("const { time, end } = playground.state(); return end > time + 1_000_000")?;
    ensure(browser.js("return playground.state().time")? == stood, || "the playhead moved".into())?;

    // A command issued in the past starts a local simulation.
    browser.js("playground.apply('kill 1')")?;
    browser.wait_for("return !!one('button', 'Runs: Simulation: kill 1')")?;
    browser.click("one('button', 'Back to live')")?;
    browser.wait_for("return playground.state().brokers[1].running && !playground.state().brokers[2].paused")?;
    browser.wait_for(&format!("return {BAR} === ''"))?;

    // R replays the latest events, and playback then returns to live.
    browser.js("playground.apply('kill 3')")?;
    browser.wait_for("return !playground.state().brokers[3].running")?;
    browser.press(&["r"])?;
    browser.wait_for(&format!("return {BAR}.includes('ago')"))?;
    browser.press(&["r"])?;
    browser.wait_for(&format!("return {BAR} === ''")).map(|_| ())
}

#[test]
fn the_first_application_makes_room() -> Outcome {
    // Why: a user who starts a cluster first needs its address, and then needs that space to watch the application.
    let cluster = Cluster::start()?;
    let browser = open(&cluster)?;
    browser.wait_for(&format!("return section('Connect your application')?.textContent.includes('{}')", cluster.bootstrap))?;
    let client = connect(&cluster, "checkout")?;
    browser.wait_for("return !section('Connect your application') && one('group', 'Cluster').textContent.includes('checkout')")?;
    drop(client);
    Ok(())
}

#[test]
fn a_cluster_that_was_started_anew_is_followed_again() -> Outcome {
    // Why: people stop the cluster and start it again all day, and leave the page open.
    let cluster = Cluster::start()?;
    let browser = open(&cluster)?;
    let port = cluster.page.rsplit(':').next().unwrap_or_default().to_owned();
    browser.js("playground.apply('kill 2')")?;
    browser.wait_for("return !playground.state().brokers[2].running")?;
    drop(cluster);
    browser.wait_for(&format!("return {BAR}.includes(\"is not responding\")"))?;
    let _again = Cluster::start_with(&["--page", &port])?;
    browser.wait_for("return playground.state().brokers[2].running")?;
    browser.wait_for(&format!("return {BAR} === ''")).map(|_| ())
}

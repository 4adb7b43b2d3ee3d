//! Tests of the page as `kafka-playground serve` serves it, in a browser that also has other sites open.

use super::{IS_READY_SCRIPT, TestResult, ensure};
use crate::driver::{Browser, Options, Site};
use serde_json::json;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

/// A `kafka-playground serve` process: a cluster for real clients, and its page. `cargo xtask test` builds the binary.
pub(crate) struct ServedCluster {
    process: Child,
    pub(crate) bootstrap: String,
    /// The page's address.
    pub(crate) page: String,
}

impl ServedCluster {
    pub(crate) fn start() -> Result<ServedCluster, String> {
        ServedCluster::start_with(&["--page", "0"])
    }

    pub(crate) fn start_with(arguments: &[&str]) -> Result<ServedCluster, String> {
        let program = Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("kafka-playground");
        let mut serve = Command::new(&program);
        serve.args(["serve", "--port", "0"]).args(arguments).stdin(Stdio::null()).stdout(Stdio::piped());
        let mut process = serve.spawn().map_err(|e| format!("{}: {e}; run: cargo xtask test", program.display()))?;
        let mut lines = process.stdout.take().into_iter().flat_map(|out| BufReader::new(out).lines().map_while(Result::ok));
        let mut after = |name: &str| lines.next().and_then(|line| line.strip_prefix(name).map(str::to_owned)).ok_or(format!("no {name}"));
        let (bootstrap, page) = (after("bootstrap.servers=")?, after("page=")?);
        Ok(ServedCluster { process, bootstrap, page })
    }
}

impl Drop for ServedCluster {
    fn drop(&mut self) {
        _ = self.process.kill();
        _ = self.process.wait();
    }
}

#[test]
fn other_sites_get_nothing_and_change_nothing() -> TestResult {
    // Why: any site that the user visits while a cluster is running can send requests to this machine. Such requests must not read records
    // or kill brokers.
    const ATTACK: &str = "return (async (server) => {
        const get = await fetch(server + '/run').then((answer) => answer.status, () => 'blocked');
        const events = await new Promise((done) => {
            const source = new EventSource(server + '/run');
            source.addEventListener('begin', () => done('read'));
            source.onerror = () => { source.close(); done('blocked'); };
        });
        const post = await fetch(server + '/command', { method: 'POST', body: 'kill 1' }).then((answer) => answer.status, () => 'blocked');
        await fetch(server + '/command', { method: 'POST', body: 'kill 1', mode: 'no-cors' });
        return [get, events, post];
    })(arguments[0])";
    let cluster = ServedCluster::start()?;
    let browser = Browser::start(&Options::default())?;

    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("another-site");
    fs::create_dir_all(&folder).and_then(|()| fs::write(folder.join("index.html"), "<!doctype html>")).map_err(|e| e.to_string())?;
    let other = Site::serve(&folder)?;
    browser.navigate(&other.address)?;
    let got = browser.js_with(ATTACK, &[json!(cluster.page)])?;
    ensure(got == json!(["blocked", "blocked", "blocked"]), || format!("another site got {got}"))?;

    // Browsers resolve every subdomain of localhost to this machine, which simulates a DNS rebinding attack.
    let rebound = cluster.page.replace("127.0.0.1", "evil.localhost");
    browser.navigate(&rebound)?;
    let got = browser.js_with(ATTACK, &[json!(rebound)])?;
    ensure(got == json!([403, "blocked", 403]), || format!("a rebound name got {got}"))?;

    browser.navigate(&cluster.page)?;
    browser.wait_for(IS_READY_SCRIPT)?;
    let port = cluster.bootstrap.rsplit(':').next().unwrap_or_default();
    browser.wait_for(&format!("return hit('b/1').textContent.includes(':{port}')"))?;
    let run = browser.js("return new Promise((done) => {
            const source = new EventSource('/run');
            source.addEventListener('begin', ({ data }) => { source.close(); done(data); });
        })")?;
    ensure(run.as_str().is_some_and(|run| run.starts_with("cluster ") && !run.contains("kill")), || format!("the run is {run}"))
}

#[test]
fn the_page_is_sent_compressed() -> TestResult {
    // Why: the page is several megabytes of WebAssembly, and the server may run on another machine.
    let cluster = ServedCluster::start()?;
    let browser = Browser::start(&Options::default())?;
    browser.navigate(&cluster.page)?;
    browser.wait_for(IS_READY_SCRIPT)?;
    let sizes = browser.js("const { encodedBodySize, decodedBodySize } =
            performance.getEntriesByType('resource').find(({ name }) => name.endsWith('.wasm'));
        return [encodedBodySize, decodedBodySize]")?;
    let is_compressed = sizes[0].as_u64().zip(sizes[1].as_u64()).is_some_and(|(sent, whole)| sent < whole / 2);
    ensure(is_compressed, || format!("the sent and the whole size are {sizes}"))
}

#[test]
fn the_page_of_a_container_opens_with_its_token_and_shows_the_advertised_address() -> TestResult {
    // Why: the token must not stay in the URL, which people share. The page once took only IP addresses, and showed none for a name.
    let cluster = ServedCluster::start_with(&["--page", "0", "--listen", "0.0.0.0", "--advertise", "kafka:19092"])?;
    let browser = Browser::start(&Options::default())?;
    browser.navigate(&cluster.page)?;
    browser.wait_for(IS_READY_SCRIPT)?;
    browser.wait_for("return section('Connect your application')?.textContent.includes('kafka:19092')")?;
    let url = browser.js("return location.href")?;
    ensure(cluster.page.contains("token") && !url.to_string().contains("token"), || format!("the URL is {url}"))
}

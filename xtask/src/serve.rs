//! `cargo xtask serve`: builds the page, serves it on localhost with or without a cluster, and rebuilds it when a source file changes.

use crate::{build, server};
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, SystemTime};

pub struct ServeOptions {
    pub port: u16,
    pub open_browser: bool,
    pub watch: bool,
    pub is_release: bool,
}

impl ServeOptions {
    /// Builds the page and, with `--watch`, starts a thread that rebuilds it on changes.
    fn build(&self, generator_profile: &'static str) -> Result<(), String> {
        let profile = if self.is_release { build::SITE_PROFILE } else { build::QUICK_PROFILE };
        build::build_site(&build::quick_site_dir(), profile, generator_profile)?;
        if self.watch {
            println!("· watching the sources");
            std::thread::spawn(move || watch_sources(&build::quick_site_dir(), profile, generator_profile));
        }
        Ok(())
    }

    fn open(&self, address: &str) {
        if self.open_browser {
            let opener = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };
            let _ = Command::new(opener).arg(address).spawn();
        }
    }
}

/// Serves the page together with a simulated cluster, until the cluster is stopped.
pub fn serve_with_cluster(options: &ServeOptions, arguments: &[String]) -> Result<(), String> {
    options.build(build::TEST_PROFILE)?;
    let program =
        build::build_binary_with_page(&build::quick_site_dir(), if options.is_release { "release" } else { build::TEST_PROFILE }, None)?;
    let mut serve = Command::new(&program);
    serve.args(["serve", "--page", &options.port.to_string()]).args(arguments).stdout(Stdio::piped());
    let mut cluster = serve.spawn().map_err(|e| format!("{}: {e}", program.display()))?;
    // Forward Ctrl-C instead of exiting, so that the cluster can print its summary.
    let id = cluster.id().to_string();
    ctrlc::set_handler(move || _ = Command::new("kill").args(["-INT", &id]).status()).map_err(|e| e.to_string())?;
    for line in cluster.stdout.take().into_iter().flat_map(|out| BufReader::new(out).lines().map_while(Result::ok)) {
        println!("{line}");
        if let Some(address) = line.strip_prefix("page=") {
            options.open(address);
        }
    }
    let status = cluster.wait().map_err(|e| e.to_string())?;
    if status.success() { Ok(()) } else { Err(format!("the cluster exited with {status}")) }
}

/// Serves the page without a cluster, until the process is stopped.
pub fn serve_without_cluster(options: &ServeOptions) -> Result<(), String> {
    options.build(build::DEV_PROFILE)?;
    let port = options.port;
    let free = |p| TcpListener::bind(("127.0.0.1", p)).ok();
    let listener = (port..=port.saturating_add(100)).find_map(free).ok_or(format!("no free port at or above {port}"))?;
    let address = format!("http://{}/", listener.local_addr().map_err(|e| e.to_string())?);
    println!("· serving {address} (Ctrl-C stops it)");
    options.open(&address);
    server::serve(&listener, &build::quick_site_dir());
    Ok(())
}

/// Rebuilds the page whenever a source has changed.
fn watch_sources(out: &Path, profile: &str, generator_profile: &str) {
    let mut built = latest_source_change(&build::root());
    loop {
        std::thread::sleep(Duration::from_millis(500));
        let now = latest_source_change(&build::root());
        if now > built {
            built = now;
            if let Err(why) = build::build_site(out, profile, generator_profile) {
                eprintln!("xtask: {why}");
            } else {
                println!("· rebuilt; reload the page");
            }
        }
    }
}

fn latest_source_change(root: &Path) -> Option<SystemTime> {
    let mut folders = vec![root.join("src"), root.join("www"), root.join("crates/kafka/src"), root.join("crates/lab/src")];
    let mut newest = std::fs::metadata(root.join("index.html")).and_then(|m| m.modified()).ok();
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
            if entry.path().is_dir() {
                folders.push(entry.path());
            } else {
                newest = newest.max(entry.metadata().and_then(|m| m.modified()).ok());
            }
        }
    }
    newest
}

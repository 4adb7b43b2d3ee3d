//! `cargo xtask test` and `cargo xtask lint`: run the native tests, the browser tests and the lints. A missing tool is installed or
//! reported.

use crate::build::{self, QUICK_PROFILE, WASM_TARGET, run_command as step};
use crate::driver::{Browser, Options};
use crate::{Arguments, script_lints};
use std::env;
use std::io::{BufRead, BufReader};
use std::panic::resume_unwind;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::thread;
use std::time::Instant;

fn is_there(program: &str) -> bool {
    Command::new(program).arg("--version").output().is_ok_and(|o| o.status.success())
}

/// Runs the `install` command unless the tool is already there. If the command fails, the error says how to install the tool.
fn ensure_tool(what: &str, is_there: bool, install: &[&str]) -> Result<(), String> {
    if is_there {
        return Ok(());
    }
    let command = install.join(" ");
    println!("· {what} is missing: {command}");
    let (program, arguments) = install.split_first().ok_or("nothing to install with")?;
    let done = Command::new(program).args(arguments).status().is_ok_and(|s| s.success());
    if done { Ok(()) } else { Err(format!("{what} is missing and could not be installed; install it with: {command}")) }
}

fn provide_linters() -> Result<(), String> {
    let has = |args: &[&str]| build::cargo().args(args).output().is_ok_and(|o| o.status.success());
    ensure_tool("rustfmt", has(&["fmt", "--version"]), &["rustup", "component", "add", "rustfmt"])?;
    ensure_tool("clippy", has(&["clippy", "--version"]), &["rustup", "component", "add", "clippy"])
}

/// Makes sure that Chrome or Chromium can be driven, and can draw Korean text.
pub fn ensure_browser() -> Result<(), String> {
    let browsers = ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable"];
    let apps = ["/Applications/Google Chrome.app", "/Applications/Chromium.app"];
    if env::var_os("CHROME").is_none() && !browsers.into_iter().any(is_there) && !apps.iter().any(|app| Path::new(app).exists()) {
        install("Chrome or Chromium (set CHROME if it is not on the PATH)", &["chromium"], "brew install --cask google-chrome")?;
    }
    if !is_there("chromedriver") {
        install("chromedriver, in the version of your browser", &["chromium-driver"], "brew install --cask chromedriver")?;
    }
    // macOS comes with a Korean font.
    if !cfg!(target_os = "macos") && !Command::new("fc-list").arg(":lang=ko").output().is_ok_and(|o| !o.stdout.is_empty()) {
        install("a Korean font", &["fontconfig", "fonts-noto-cjk"], "")?;
    }
    // Fail now, and not after minutes of compiling, if the driver does not match the browser.
    Browser::start(&Options::default()).map(|_| ()).map_err(|why| {
        format!("the browser does not start: {why}\nchromedriver must have the browser's version: https://googlechromelabs.github.io/chrome-for-testing/")
    })
}

/// Installs axe, the accessibility checker that the browser tests use.
fn ensure_axe() -> Result<(), String> {
    let folder = build::root().join("target/axe");
    if folder.join("node_modules/axe-core/axe.min.js").exists() {
        return Ok(());
    }
    if !is_there("npm") {
        install("npm", &["npm"], "brew install node")?;
    }
    step("installing axe", Command::new("npm").args(["install", "--no-audit", "--no-fund", "axe-core@4.14.1", "--prefix"]).arg(folder))
}

/// Installs Debian packages. This requires running as root on Debian, as in a CI container. Elsewhere, returns an error that gives the
/// install command.
fn install(what: &str, packages: &[&str], on_macos: &str) -> Result<(), String> {
    let is_root = Command::new("id").arg("-u").output().is_ok_and(|o| o.stdout == b"0\n");
    if !is_root || !Path::new("/usr/bin/apt-get").exists() {
        let on_debian = format!("sudo apt-get install {} (on Debian)", packages.join(" "));
        let command = if cfg!(target_os = "macos") { on_macos } else { &on_debian };
        return Err(format!(
            "missing: {what}\nInstall it with: {command}\nOr run the tests that need no browser: cargo xtask test --native"
        ));
    }
    step("updating the package lists", Command::new("apt-get").args(["update", "-qq"]))?;
    step(
        &format!("installing {what}"),
        Command::new("apt-get").args(["install", "-y"]).args(packages).env("DEBIAN_FRONTEND", "noninteractive"),
    )
}

/// A check with its duration and result.
struct Check {
    what: &'static str,
    seconds: u64,
    result: Result<(), String>,
}

fn check(what: &'static str, run: impl FnOnce() -> Result<(), String>) -> Check {
    let start = Instant::now();
    let result = run();
    Check { what, seconds: start.elapsed().as_secs(), result }
}

/// Runs the examples in the API documentation.
fn doctests() -> Check {
    let what = "examples in the documentation";
    check(what, || step(what, build::cargo().args(["test", "--doc"])))
}

/// Each test's duration in seconds, and its name.
type Times = Mutex<Vec<(f64, String)>>;

/// Runs tests, and notes how long each takes. With `is_long`, the random tests use all their seeds.
fn tests(what: &'static str, arguments: &[&str], is_long: bool, times: &Times) -> Check {
    // On stable Rust, tests report their times only if `RUSTC_BOOTSTRAP` is set. Set it only for the test programs, because setting it for
    // Cargo would trigger a full rebuild.
    const RUNNER: &str = r#"target."cfg(unix)".runner = ["env", "RUSTC_BOOTSTRAP=1"]"#;
    check(what, || {
        println!("· {what}");
        let mut cargo = build::cargo();
        cargo.envs(is_long.then_some(("LONG_TESTS", "1")));
        cargo.args(["--config", RUNNER, "test", "--no-fail-fast"]).args(arguments).args(["--", "-Zunstable-options", "--report-time"]);
        let mut running = cargo.current_dir(build::root()).stdout(Stdio::piped()).spawn().map_err(|e| format!("cargo: {e}"))?;
        for line in running.stdout.take().into_iter().flat_map(|out| BufReader::new(out).lines().map_while(Result::ok)) {
            println!("{line}");
            // Parse lines such as `test captions::some_name ... ok <1.234s>`.
            let time = line.strip_suffix("s>").and_then(|line| line.rsplit_once(" <"));
            if let Some((test, seconds)) = time.and_then(|(test, seconds)| Some((test.strip_prefix("test ")?, seconds.parse().ok()?)))
                && let Ok(mut times) = times.lock()
            {
                times.push((seconds, test.split(" ... ").next().unwrap_or(test).to_owned()));
            }
        }
        let status = running.wait().map_err(|e| format!("cargo: {e}"))?;
        if status.success() { Ok(()) } else { Err("see above".into()) }
    })
}

/// Builds the site and tests it. Native tests run meanwhile, because a browser mostly waits.
fn page(is_long: bool, times: &Times) -> Vec<Check> {
    let site = check("the site", || {
        build::build_site(&build::quick_site_dir(), QUICK_PROFILE, build::TEST_PROFILE)?;
        build::build_binary_with_page(&build::quick_site_dir(), build::TEST_PROFILE, None).map(|_| ())
    });
    // Skip the tests if the build failed, because they would check an old site.
    let tests = site.result.is_ok().then(|| tests("the page in a headless browser", &["--test", "browser"], is_long, times));
    [site].into_iter().chain(tests).collect()
}

/// Lints Python and JavaScript. Without `--scripts`, also checks the formatting and Clippy's lints for the native and wasm targets.
/// `--long` adds the links in the API documentation, for which every library is checked twice more.
pub fn lint(given: &Arguments) -> Result<(), String> {
    let scripts = [check("ruff", script_lints::ruff), check("mypy", script_lints::mypy), check("ESLint", script_lints::eslint)];
    if given.has("--scripts") {
        return summarize(&scripts);
    }
    build::ensure_target(build::WASM_TARGET)?;
    provide_linters()?;
    // Cargo locks its build folder. With a folder of their own, the lints can run while another command builds.
    let lint = |what, arguments: &str| {
        let mut cargo = build::cargo();
        cargo.args(arguments.split(' ')).env("CARGO_TARGET_DIR", build::target_dir().join("lint")).env("RUSTDOCFLAGS", "-D warnings");
        check(what, || step(what, &mut cargo))
    };
    // With one profile for both targets, their build scripts and procedural macros are compiled only once.
    let mut checks = Vec::from(scripts);
    checks.extend([
        lint("format", "fmt --all --check"),
        lint("native lints", "clippy --quiet --all-targets --test browser --all-features -- -D warnings"),
        lint("lints for the browser", &format!("clippy --quiet --bin app --bin front --target {WASM_TARGET} -- -D warnings")),
    ]);
    checks.extend(given.has("--long").then(|| lint("API documentation", "doc --quiet --no-deps --lib")));
    summarize(&checks)
}

/// Runs all tests, even if some fail, and prints the results at the end. `--native` skips the tests that need a browser.
pub fn run(given: &Arguments) -> Result<(), String> {
    let (native, is_long) = (given.has("--native"), given.has("--long"));
    if !native {
        ensure_browser()?;
        ensure_axe()?;
    }
    let times = Times::default();
    // The page has its own build folders, so Cargo can build for both targets at once.
    let checks = thread::scope(|scope| {
        let page = scope.spawn(|| if native { Vec::new() } else { page(is_long, &times) });
        let mut checks = vec![tests("native tests", &["--tests"], is_long, &times), doctests()];
        checks.extend(page.join().unwrap_or_else(|panic| resume_unwind(panic)));
        checks
    });
    let mut times = times.into_inner().unwrap_or_default();
    times.sort_by(|(a, _), (b, _)| b.total_cmp(a));
    println!("\nthe slowest tests");
    for (seconds, test) in times.iter().take(20) {
        println!("{seconds:>8.1} s  {test}");
    }
    if native {
        println!("\nskipped: the page in a headless browser");
    }
    summarize(&checks)
}

/// Prints a line for each check, and fails if any check failed.
fn summarize(checks: &[Check]) -> Result<(), String> {
    println!();
    for Check { what, seconds, result } in checks {
        match result {
            Ok(()) => println!("    ok {seconds:>4} s  {what}"),
            Err(why) => println!("FAILED {seconds:>4} s  {what}: {why}"),
        }
    }
    let failed = checks.iter().filter(|check| check.result.is_err()).count();
    if failed > 0 { Err(format!("{failed} of {} checks failed", checks.len())) } else { Ok(()) }
}

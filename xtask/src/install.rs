//! `cargo xtask install-test`: installs the last commit from its git URL as a user does, and uses the program in a browser.

use crate::build::{self, run_command, with_path};
use crate::driver::{Browser, Options};
use crate::test::ensure_browser;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{env, fs, thread};

/// Installs the program into an empty folder and tries it. With `program`, tries that one.
pub fn run(program: Option<&str>) -> Result<(), String> {
    ensure_browser()?;
    let folder = build::target_dir().join("install-test");
    _ = fs::remove_dir_all(&folder);
    with_path(&folder, fs::create_dir_all(&folder))?;
    if let Some(program) = program {
        return try_program(Path::new(program), &folder);
    }
    let mut cargo = build::cargo();
    cargo.args(["install", "--locked", "--git", &format!("file://{}", build::root().display()), "kafka-playground-cli", "--root"]);
    // Without a target folder, Cargo deletes what it has built, so the program can't depend on it.
    run_command("installing the program", cargo.arg(&folder).env_remove("PAGE").env_remove("CARGO_TARGET_DIR"))?;
    try_program(&folder.join("bin/kafka-playground"), &folder)
}

fn try_program(program: &Path, folder: &Path) -> Result<(), String> {
    let opener = folder.join("xdg-open");
    with_path(&opener, fs::write(&opener, "#!/bin/sh\nprintf %s \"$1\" > \"$OPENED\"\n"))?;
    run_command("standing in for the program that opens a browser on Linux", Command::new("chmod").arg("+x").arg(&opener))?;
    let (opened, path) = (folder.join("opened.txt"), format!("{}:{}", folder.display(), env::var("PATH").unwrap_or_default()));
    let mut server = with_path(program, Command::new(program).env("PATH", path).env("OPENED", &opened).stdout(Stdio::piped()).spawn())?;
    let said = server.stdout.as_mut().and_then(|out| BufReader::new(out).lines().next()?.ok()).unwrap_or_default();
    let result = match said.strip_prefix("The playground is at ") {
        Some(url) => try_site(url).and_then(|()| if cfg!(target_os = "linux") { expect_opened(&opened, url) } else { Ok(()) }),
        None => Err(format!("the program printed {said:?}, expected its address")),
    };
    _ = server.kill();
    _ = server.wait();
    result
}

fn expect_opened(file: &Path, url: &str) -> Result<(), String> {
    for _ in 0..100 {
        if fs::read_to_string(file).is_ok_and(|opened| opened == url) {
            return Ok(());
        }
        thread::sleep(Duration::from_millis(100));
    }
    Err(format!("the program did not open {url} in the browser"))
}

fn try_site(url: &str) -> Result<(), String> {
    const FIGURE: &str = "document.querySelector('[data-figure=first]')";
    for (language, tag) in [("en-US", "en"), ("ko-KR", "ko")] {
        let browser = Browser::start(&Options { language, ..Options::default() })?;
        browser.navigate(url)?;
        browser.wait_for(&format!(
            "const {{ lang, dataset }} = document.documentElement; return lang === '{tag}' && dataset.program === 'ready'"
        ))?;
        let has_record = format!("return [...{FIGURE}.querySelectorAll('[role=img]')].some((part) => part.ariaLabel?.includes('apple'))");
        if browser.js(&has_record)? != false {
            return Err("the figure shows the record before it is sent".into());
        }
        browser.click(&format!("[...{FIGURE}.querySelectorAll('[data-press=send]')].find((one) => one.getClientRects().length)"))?;
        browser.wait_for(&has_record)?;
        browser.navigate(&format!("{url}lab.html"))?;
        browser.wait_for("return !!window.playground?.state()")?;
        println!("· {tag}: the front page sends a record, and the lab starts");
    }
    Ok(())
}

//! `cargo xtask pictures`: captures the top of the front page to make the README's animation and the preview images.

use crate::driver::{Browser, Options, Site};
use crate::{build, needs, test};
use std::fs;
use std::path::Path;
use std::process::Command;

/// The time between two frames of the animation, in milliseconds.
const FRAME_MS: u32 = 100;
/// The animation plays this many times faster than the page.
const SPEEDUP: u32 = 2;
/// A script that replaces the page's animation clock, so that slow screenshots drop no frames. `advance(ms)` returns true while the page is
/// still animating.
const FAKE_CLOCK_SCRIPT: &str = "
    let [now, waiting] = [0, []];
    window.requestAnimationFrame = (draw) => waiting.push(draw);
    window.advance = async (ms) => {
        for (const end = now + ms; now < end; ) {
            now += 50;
            waiting.splice(0).forEach((draw) => draw(now));
            await new Promise((done) => setTimeout(done));
        }
        return waiting.length > 0;
    };";

pub fn run() -> Result<(), String> {
    if let Some(missing) = needs::missing_programs(&[("convert", "imagemagick")]).first() {
        return Err(format!("{missing} is missing; install it"));
    }
    test::ensure_browser()?;
    build::build_site(&build::quick_site_dir(), build::QUICK_PROFILE, build::DEV_PROFILE)?;
    let site = Site::serve(&build::quick_site_dir())?;
    let www = build::root().join("www");
    for (address, language) in [("", "en"), ("ko/", "ko")] {
        let browser = open(&format!("{}{address}", site.address), (1200, 630))?;
        press(&browser, "send")?;
        // Advance to the second caption, while the record is being replicated.
        browser.js("const first = caption().textContent; while (caption().textContent === first) await advance(50); await advance(450)")?;
        save(&browser, &www.join(format!("preview-{language}.png")))?;
    }

    let (browser, folder) = (open(&site.address, (1100, 680))?, build::target_dir().join("frames"));
    _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).map_err(|e| format!("{}: {e}", folder.display()))?;
    let mut convert = Command::new("convert");
    let mut count = 0;
    let mut frame = |shown_ms: u32| {
        let file = folder.join(format!("{count}.png"));
        count += 1;
        convert.args(["-delay", &(shown_ms / 10).to_string()]).arg(&file);
        save(&browser, &file)
    };
    frame(1_500)?;
    for control in ["send", "switch-2"] {
        press(&browser, control)?;
        while browser.js(&format!("return advance({})", FRAME_MS * SPEEDUP))? == true {
            frame(FRAME_MS)?;
        }
        frame(2_500)?;
    }
    build::run_command(
        "writing the animation",
        convert.args(["+dither", "-fuzz", "2%", "-layers", "optimize"]).arg(www.join("first-screen.gif")),
    )
}

fn open(address: &str, size: (u32, u32)) -> Result<Browser, String> {
    let browser = Browser::start(&Options { size, ..Options::default() })?;
    browser.navigate(address)?;
    browser.wait_for("return document.documentElement.dataset.program === 'ready'")?;
    browser.js(FAKE_CLOCK_SCRIPT)?;
    Ok(browser)
}

fn press(browser: &Browser, control: &str) -> Result<(), String> {
    browser.js(&format!("document.querySelector('[data-press={control}]').click()")).map(|_| ())
}

fn save(browser: &Browser, file: &Path) -> Result<(), String> {
    fs::write(file, browser.screenshot()?).map_err(|e| format!("{}: {e}", file.display()))
}

//! Tests of the front page: its first screen, the whole story, loading, and its links into the lab.

use super::driver::{Browser, Options, Site, key};
use super::{IS_READY_SCRIPT, TestResult, axe, ensure, site};
use kafka_playground::lab::link;
use kafka_playground::lab::player::{DEFAULT_SCENARIO, Player};
use kafka_playground::text::Lang;
use serde_json::json;

const READY: &str = "return document.documentElement.dataset.program === 'ready'";
/// JavaScript helpers. `figure(name)` finds a figure. `control(name, press)` finds one of the figure's visible controls. `said(name)`
/// returns the figure's caption.
const FIGURE_HELPERS: &str = "
    const figure = (name) => document.querySelector(`[data-figure='${name}']`);
    const control = (name, press) => [...figure(name).querySelectorAll(`[data-press='${press}']`)].find((one) => one.getClientRects().length);
    const said = (name) => figure(name).querySelector('[data-caption]').textContent;";

fn options(lang: Lang) -> Options {
    Options { language: lang.pick("en-US", "ko-KR"), ..Options::default() }
}

/// Opens the site's root, which redirects a Korean browser to the Korean page.
fn open(options: &Options) -> Result<(Browser, Site), String> {
    let (site, browser) = (Site::serve(&site())?, Browser::start(options)?);
    browser.navigate(&site.address)?;
    browser.wait_for(READY)?;
    Ok((browser, site))
}

fn wait(browser: &Browser, condition: &str) -> TestResult {
    browser.wait_for(&format!("{FIGURE_HELPERS} return !!({condition})")).map(|_| ())
}

/// Presses a control of a figure with the keyboard.
fn press(browser: &Browser, figure: &str, control: &str) -> TestResult {
    let control = format!("control('{figure}', '{control}')");
    wait(browser, &format!("({control}?.focus(), document.activeElement === {control})"))?;
    browser.press(&[" "])
}

#[test]
fn the_first_screen_is_small_and_needs_no_scrolling() -> TestResult {
    // Why: a first-time visitor leaves if the first screen is crowded with controls.
    const COUNT: &str = "
        const isInView = (area) => area.width > 1 && area.top < innerHeight;
        const controls = [...document.querySelectorAll('a, button, input')].filter((control) => isInView(control.getBoundingClientRect()));
        const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
        let words = 0;
        while (texts.nextNode()) {
            const { data, parentElement } = texts.currentNode;
            const isShown = parentElement.checkVisibility({ visibilityProperty: true }) && isInView(parentElement.getBoundingClientRect());
            if (isShown) words += data.match(/[^\\s.,]+/g)?.length ?? 0;
        }
        const fits = figure('first').getBoundingClientRect().bottom <= innerHeight + 1 && document.documentElement.scrollWidth <= innerWidth;
        return [controls.length, words, fits];";
    for lang in [Lang::En, Lang::Ko] {
        for size in [(1366, 768), (390, 664)] {
            let (browser, _site) = open(&Options { size, ..options(lang) })?;
            wait(&browser, &format!("document.documentElement.lang === '{}'", lang.tag()))?;
            let counted = browser.js(&format!("{FIGURE_HELPERS} {COUNT}"))?;
            let (controls, words) = (counted[0].as_u64().unwrap_or(0), counted[1].as_u64().unwrap_or(0));
            println!("{lang:?} at {size:?}: {controls} controls, {words} words");
            ensure((8..=15).contains(&controls) && (40..=90).contains(&words) && counted[2] == true, || {
                format!("{lang:?} {size:?}: {counted}")
            })?;
        }
    }
    Ok(())
}

#[test]
fn a_record_flows_and_survives_its_leader() -> TestResult {
    // Why: sending a record in the first figure is the front page's main use case.
    let (browser, _site) = open(&Options { service_worker: true, ..Options::default() })?;
    press(&browser, "first", "send")?;
    wait(&browser, "said('first').startsWith('apple goes to broker 2.') && figure('first').querySelector('[data-lane=\"1\"]')")?;
    wait(
        &browser,
        "said('first').startsWith('Each follower') && all('img', 'Broker 2')[0].ariaLabel.includes('leader: apple (not committed)')",
    )?;
    wait(&browser, "one('img', 'Producer: apple stored') && all('img', 'Consumer, has read: apple', figure('first')).length === 2")?;
    press(&browser, "first", "switch-2")?;
    wait(&browser, "said('first').startsWith('Broker 2 has gone silent.') && one('img', 'Controller waits') && one('button', 'Skip')")?;
    press(&browser, "first", "step")?;
    wait(&browser, "said('first').startsWith('Broker 3 takes over') && one('img', 'Broker 3').ariaLabel.includes('1, leader: apple')")?;
    ensure(browser.take_console_messages()?.is_empty(), || "the console is not empty".into())?;

    browser.click("one('a', 'Open this in the lab')")?;
    browser.wait_for(IS_READY_SCRIPT)?;
    browser.wait_for("const { playing, topics } = playground.state(); return !playing && topics.orders[1].leader === 3").map(|_| ())
}

/// Plays every figure by keyboard with reduced motion. Runs the axe accessibility checks at the start, at each quiz, and at the end.
fn whole_story(lang: Lang, options: &Options) -> TestResult {
    // Each entry holds a figure's name, the controls to press, and its last caption. "Next" and step buttons are pressed until they
    // disappear.
    let figures: [(&str, &[&str], [&str; 2]); 10] = [
        ("first", &["choose-1", "send", "switch-1", "switch-1"], ["Broker 1 is back", "1번 브로커가 돌아왔고"]),
        ("log", &["send", "again"], ["The bookmark goes back", "책갈피를 0번으로"]),
        ("alone", &["switch-1", "send", "switch-1", "send"], ["plum is stored and read", "plum 레코드가 저장되고"]),
        ("copies", &["send"], ["Only now does the producer", "이제야 프로듀서가"]),
        ("failover", &["step"], ["It follows now", "팔로워가 되어"]),
        ("keys", &["choose-3", "send"], ["mango is in partition 1", "mango 레코드는 2번 브로커"]),
        ("no-key", &["send", "choose-1", "send"], ["Each went to another", "모두 다른 파티션으로"]),
        ("groups", &["step", "send"], ["Billing got each order once", "billing도 shipping도"]),
        ("acks", &["step"], ["plum is gone for good", "plum은 완전히"]),
        ("poison", &["choose-1"], ["fig and plum got through", "fig와 plum이 처리됐습니다"]),
    ];
    let (browser, _site) = open(&Options { reduced_motion: true, ..options.clone() })?;
    axe::inject(&browser)?;
    let mut broken = axe::violations(&browser)?;
    for (name, presses, [en, ko]) in figures {
        for control in presses {
            press(&browser, name, control)?;
            for _ in 0..30 {
                // On a slow machine Yew continues its work in a timer, so the last press may not be rendered yet.
                let offered = format!(
                    "{FIGURE_HELPERS} await new Promise((done) => setTimeout(done));
                     return figure('{name}').querySelector('[data-answer]') ? 'answer' : control('{name}', 'step') ? 'step' : ''"
                );
                match browser.js(&offered)?.as_str() {
                    Some("answer") => {
                        // The pressed button has been removed, and the focus has moved to the first answer.
                        wait(&browser, "document.activeElement.hasAttribute('data-answer')")?;
                        broken.extend(axe::violations(&browser)?);
                        browser.press(&[key::ENTER])?;
                    }
                    Some("step") => press(&browser, name, "step")?,
                    _ => break,
                }
            }
        }
        wait(&browser, &format!("said('{name}').includes('{}') && figure('{name}').contains(document.activeElement)", lang.pick(en, ko)))?;
    }
    broken.extend(axe::violations(&browser)?);
    broken.extend(browser.take_console_messages()?);
    ensure(broken.is_empty(), || broken.join("\n"))
}

#[test]
fn the_whole_story_in_english_by_keyboard() -> TestResult {
    whole_story(Lang::En, &options(Lang::En))
}

#[test]
fn the_whole_story_in_korean_on_a_dark_phone() -> TestResult {
    whole_story(Lang::Ko, &Options { size: (360, 780), dark: true, ..options(Lang::Ko) })
}

/// Double-clicks a control of a figure, without moving the pointer between the clicks.
fn double_click(browser: &Browser, figure: &str, control: &str) -> TestResult {
    let point = browser.js(&format!(
        "{FIGURE_HELPERS} const button = control('{figure}', '{control}');
         button.scrollIntoView({{ block: 'nearest', behavior: 'instant' }});
         const {{ x, y, height }} = button.getBoundingClientRect();
         return [x + 20, y + height / 2]"
    ))?;
    for count in [1, 2] {
        for kind in ["mousePressed", "mouseReleased"] {
            let event = json!({"type": kind, "x": point[0], "y": point[1], "button": "left", "clickCount": count});
            browser.devtools_command("Input.dispatchMouseEvent", &event)?;
        }
        browser.js("await new Promise((done) => requestAnimationFrame(() => setTimeout(done)))")?;
    }
    Ok(())
}

#[test]
fn a_double_click_does_not_press_what_has_moved_under_the_pointer() -> TestResult {
    // Why: the second click changed `acks` and so reset the figure, or followed a link a whole screen down.
    let (browser, _site) = open(&Options::default())?;
    double_click(&browser, "first", "send")?;
    wait(&browser, "one('img', 'Broker 2').ariaLabel.includes('apple, apple')")?;
    press(&browser, "first", "switch-2")?;
    wait(&browser, "one('button', 'Skip')")?;
    double_click(&browser, "first", "step")?;
    wait(&browser, "said('first').includes('takes over') && location.hash === '' && !one('button', 'Continue')")?;
    double_click(&browser, "acks", "step")?;
    wait(&browser, "one('button', 'Switch the leader off', figure('acks')) && control('acks', 'choose-0').checked")
}

#[test]
fn no_record_leaves_the_list_of_the_first_chapter() -> TestResult {
    // Why: at the fifth record, the first one left the picture above the words "It takes nothing out of the list".
    let (browser, _site) = open(&Options { reduced_motion: true, ..Options::default() })?;
    for sent in 1..=6 {
        press(&browser, "log", "send")?;
        wait(&browser, "(control('log', 'step')?.click(), said('log').includes('takes nothing out') && !control('log', 'step'))")?;
        let offsets = browser.js(&format!(
            "{FIGURE_HELPERS} const labels = all('text', '', one('img', 'Broker', figure('log'))).map((text) => text.textContent.match(/^(\\d+)(?:–(\\d+))?$/));
             return labels.filter(Boolean).flatMap(([, first, last = first]) => Array.from({{ length: last - first + 1 }}, (_, index) => +first + index))"
        ))?;
        ensure(offsets == json!(Vec::from_iter(0..sent)), || format!("after {sent} records, the picture has the offsets {offsets}"))?;
    }
    Ok(())
}

#[test]
fn the_closing_card_searches_the_opening_scene() -> TestResult {
    // Why: it used to search whichever figure had last been opened in the lab, and answered "Not tested".
    let (browser, site) = open(&Options::default())?;
    press(&browser, "alone", "switch-1")?;
    browser.js(&format!("{FIGURE_HELPERS} one('a', 'Open this in the lab', figure('alone')).focus()"))?;
    browser.press(&[key::ENTER])?;
    browser.wait_for("return !!window.playground && hits('b').length === 1")?;
    browser.navigate(&site.address)?;
    browser.js("one('a', 'Can this lose my data?').click()")?;
    browser.wait_for(IS_READY_SCRIPT)?;
    browser.wait_for("return !!section('Can this lose my data?') && !!one('button', 'Runs: Opening scene')")?;
    browser.click("one('button', 'Runs:')")?;
    browser.wait_for("return !!one('button', 'One machine is not enough', section('Runs'))").map(|_| ())
}

#[test]
fn the_focus_moves_to_a_quiz_on_a_slow_machine() -> TestResult {
    // Why: after 16 ms of work Yew yields to the browser, even between a render and `rendered`. A message that arrived in that gap made
    // the figure forget that it had the focus, and a keyboard user was sent back to the top of the page.
    const SLOW_MACHINE: &str = "
        const now = Date.now;
        let delay = 0;
        Date.now = () => now() + (delay += 20);
        const sendMessage = () => figure('failover').querySelector('a[href*=lab]').dispatchEvent(new Event('pointerdown', { bubbles: true }));
        new MutationObserver(sendMessage).observe(figure('failover'), { childList: true, subtree: true });
        for (let presses = 0; presses < 30 && control('failover', 'step'); presses++) {
            control('failover', 'step').focus();
            control('failover', 'step').click();
            await new Promise((done) => setTimeout(done, 50));
        }";
    let (browser, _site) = open(&Options { reduced_motion: true, ..Options::default() })?;
    wait(&browser, "control('failover', 'step')")?;
    browser.js(&format!("{FIGURE_HELPERS} {SLOW_MACHINE}"))?;
    wait(&browser, "document.activeElement.hasAttribute('data-answer')")
}

#[test]
fn the_story_can_be_read_without_javascript() -> TestResult {
    // Why: search engines and readers who disable JavaScript get the text, the pictures, and each figure's captions.
    let (site, browser) = (Site::serve(&site())?, Browser::start(&Options::default())?);
    browser.devtools_command("Emulation.setScriptExecutionDisabled", &json!({"value": true}))?;
    for (address, title, caption) in
        [("", "How Kafka works", "plum is gone for good"), ("ko/", "Kafka는 어떻게", "plum은 완전히 사라졌습니다")]
    {
        browser.navigate(&format!("{}{address}", site.address))?;
        let found = browser.js(&format!(
            "const pictures = [...document.querySelectorAll('figure')].filter((figure) => all('img', '', figure).length > 1);
             const preview = document.querySelector('[property=\"og:image\"]').content.endsWith(`preview-${{document.documentElement.lang}}.png`);
             return [pictures.length, all('button').length, document.title.startsWith('{title}'), document.body.innerText.includes('{caption}'), preview]"
        ))?;
        ensure(found == json!([10, 0, true, true, true]), || format!("/{address}: {found}"))?;
    }
    Ok(())
}

#[test]
fn a_figure_out_of_view_requests_no_animation_frames() -> TestResult {
    // Why: a figure that is scrolled out of view must not drain the battery, or play captions that the reader would miss.
    const FRAMES: &str = "
        const frame = window.requestAnimationFrame;
        let asked = 0;
        await new Promise((done) => setTimeout(done, 500));
        window.requestAnimationFrame = (draw) => (asked++, frame(draw));
        await new Promise((done) => setTimeout(done, 700));
        window.requestAnimationFrame = frame;
        return asked;";
    let (browser, _site) = open(&Options::default())?;
    ensure(browser.js(FRAMES)? == 0, || "an untouched page asks for frames".into())?;
    press(&browser, "first", "send")?;
    browser.wait_for(FRAMES)?;
    browser.js("scrollTo({ top: 5000, behavior: 'instant' })")?;
    browser.wait_for(&FRAMES.replace("return asked", "return asked === 0"))?;
    wait(&browser, "!one('img', 'Producer: apple stored')")?;
    browser.js("scrollTo({ top: 0, behavior: 'instant' })")?;
    wait(&browser, "one('img', 'Producer: apple stored')")
}

#[test]
fn loading_shows_its_progress_and_keeps_a_press() -> TestResult {
    // Why: on a slow connection the page must not look broken, and an early click on Send must not be lost.
    let (site, browser) = (Site::serve(&site())?, Browser::start(&Options::default())?);
    let line = |bytes: i64| json!({"offline": false, "latency": 0, "downloadThroughput": bytes, "uploadThroughput": -1});
    browser.devtools_command("Network.enable", &json!({}))?;
    browser.devtools_command("Network.emulateNetworkConditions", &line(500_000))?;
    browser.navigate(&site.address)?;
    wait(&browser, "/Loading [1-9]/.test(control('first', 'send')?.textContent) && figure('first').innerText.includes('on its way')")?;
    press(&browser, "first", "choose-2")?;
    press(&browser, "first", "send")?;
    browser.devtools_command("Network.emulateNetworkConditions", &line(-1))?;
    wait(&browser, "one('img', 'Producer: fig') && document.activeElement === control('first', 'send')")
}

#[test]
fn a_failed_load_shows_an_error_and_can_be_retried() -> TestResult {
    let (site, browser) = (Site::serve(&site())?, Browser::start(&Options::default())?);
    browser.block_urls("*.wasm")?;
    browser.navigate(&site.address)?;
    wait(&browser, "figure('first').innerText.includes('could not be loaded')")?;
    browser.block_urls("nothing")?;
    browser.click("one('button', 'Try again')")?;
    browser.wait_for(READY).map(|_| ())
}

#[test]
fn old_links_and_frames_lead_to_the_lab() -> TestResult {
    // Why: links to runs were shared while the lab was still at the front page's URL.
    let (site, browser) = (Site::serve(&site())?, Browser::start(&options(Lang::Ko))?);
    let player = Player::open(&format!("{DEFAULT_SCENARIO}kill 2\nwait 12s\n")).map_err(|error| format!("{error}"))?;
    for query in ["", "?embed"] {
        browser.navigate("about:blank")?;
        browser.navigate(&format!("{}{query}#{}", site.address, link::encode_link(&player.lab, "", "")))?;
        browser.wait_for(IS_READY_SCRIPT)?;
        browser.wait_for(&format!("return playground.state().topics.orders[1].leader === 3 && location.search === '{query}'"))?;
    }
    Ok(())
}

#[test]
fn the_front_page_caches_the_lab_for_offline_use() -> TestResult {
    let (browser, site) = open(&Options { service_worker: true, ..Options::default() })?;
    browser.wait_for("return !!navigator.serviceWorker.controller")?;
    let (korean, lab) = (format!("{}ko/", site.address), site.lab_url());
    drop(site);
    browser.navigate(&korean)?;
    browser.wait_for(&format!("{READY} && document.documentElement.lang === 'ko'"))?;
    browser.navigate(&format!("{lab}?lang=ko"))?;
    browser.wait_for(IS_READY_SCRIPT).map(|_| ())
}

#[test]
fn a_figure_has_a_page_for_embedding() -> TestResult {
    let (browser, site) = open(&Options::default())?;
    browser.js(&format!("{FIGURE_HELPERS} one('a', 'Embed', figure('keys')).click()"))?;
    let frame = format!("<iframe src=\"{}figures/keys.html\"", site.address);
    wait(
        &browser,
        &format!("one('textbox', 'Paste this')?.value.startsWith('{frame}') && document.documentElement.dataset.program === 'ready'"),
    )?;
    press(&browser, "keys", "send")?;
    wait(&browser, "said('keys').startsWith('The producer turns apple')")
}

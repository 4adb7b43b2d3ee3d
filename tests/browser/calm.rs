//! Tests that the lab's first screen is simple: few elements are visible, time is stopped, and everything else opens on request.

use super::driver::{Browser, Options, Site};
use super::{IS_READY_SCRIPT, TestResult, advance_seconds, ensure, facts, number, open, open_paused, state, time, unfold};
use kafka_playground::lab::link;
use kafka_playground::lab::player::{DEFAULT_SCENARIO, Player};
use serde_json::json;
use std::collections::BTreeSet;
use std::time::Duration;

/// A script that counts the focusable controls and the words inside the viewport. Offsets and other bare numbers do not count as words.
const COUNT_VISIBLE_SCRIPT: &str = r"
    const isInView = (element) => {
        const { top, bottom, width, height } = element.getBoundingClientRect();
        return element.checkVisibility({ visibilityProperty: true }) && width > 1 && height > 1 && bottom > 0 && top < innerHeight;
    };
    const controls = [...document.querySelectorAll('a[href], button, input, select, [tabindex]')].filter((one) => one.tabIndex >= 0 && isInView(one));
    const [words, texts] = [[], document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT)];
    while (texts.nextNode()) {
        const { data, parentElement: place } = texts.currentNode;
        if (isInView(place.selected ? place.parentElement : place)) words.push(...data.split(/\s+/).filter((word) => /\p{L}/u.test(word)));
    }
    words.push(...controls.filter((one) => one.type === 'text' && one.value).map((one) => one.value));
    return { controls: controls.length, words: words.length, text: words.join(' ') }";

fn words_in_view(browser: &Browser) -> Result<String, String> {
    Ok(browser.js(COUNT_VISIBLE_SCRIPT)?["text"].as_str().unwrap_or_default().to_lowercase())
}

#[test]
fn the_first_screen_has_few_controls_and_words() -> TestResult {
    // Why: the lab once opened with every control visible, and beginners left within seconds. The first screen must still name the parts of
    // Kafka.
    const MAX_CONTROLS: i64 = 40;
    const MAX_WORDS: i64 = 130;
    let english = ["producer", "topic", "leader", "follower", "consumer", "apple", "test yourself", "what if"];
    let korean = ["프로듀서", "토픽", "리더", "팔로워", "컨슈머", "apple", "퀴즈", "장애 영향"];
    for (language, needed) in [("en-US", english), ("ko-KR", korean)] {
        for size in [(1440, 900), (768, 1024), (390, 664)] {
            let (browser, _site) = open(&Options { language, size, ..Options::default() })?;
            browser.wait_for("return !!caption()?.textContent")?;
            let (seen, text) = (browser.js(COUNT_VISIBLE_SCRIPT)?, words_in_view(&browser)?);
            let (controls, words) = (number(&seen, "/controls"), number(&seen, "/words"));
            println!("{language} {size:?}: {controls} controls, {words} words");
            ensure(controls <= MAX_CONTROLS && words <= MAX_WORDS, || format!("{language} {size:?}: {seen}"))?;
            ensure(needed.iter().all(|word| text.contains(word)), || format!("{language} {size:?} lacks one of {needed:?}: {text}"))?;
            ensure(["hw", "leo", "murmur2", "metadata"].iter().all(|word| !text.split(' ').any(|seen| seen == *word)), || text.clone())?;
            // Nothing covers the caption or the Play button, and both are visible without scrolling.
            let is_free = "return [caption(), one('button', 'Play') ?? one('button', '재생')].every((element) => {
                const { x, width, top, bottom } = element.getBoundingClientRect();
                return [top + 3, bottom - 3].every((y) => element.contains(document.elementFromPoint(x + width / 2, y)));
            })";
            ensure(browser.js(is_free)? == json!(true), || format!("{language} {size:?}: the caption or Play is hidden"))?;
        }
    }
    Ok(())
}

#[test]
fn time_is_stopped_until_the_first_command() -> TestResult {
    // Why: without traffic, simulated minutes pass in seconds. The controller used to move the leaders of a pasted cluster before the user
    // saw them.
    let (browser, _site) = open(&Options::default())?;
    for pasted in [None, Some("Topic: orders Partition: 0 Leader: 2 Replicas: 1,2,3 Isr: 1,2,3")] {
        if let Some(text) = pasted {
            browser.press(&["i"])?;
            browser.wait_for("return !!one('textbox', 'Pasted text')")?;
            let paste = "const field = one('textbox', 'Pasted text'); field.value = arguments[0]; field.dispatchEvent(new InputEvent('input', { bubbles: true }))";
            browser.js_with(paste, &[json!(text)])?;
            browser.wait_for("return one('button', 'Load this cluster').ariaDisabled === 'false'")?;
            browser.click("one('button', 'Load this cluster')")?;
            browser.wait_for("return playground.state().topics.orders.length === 1")?;
        }
        let began = time(&browser)?;
        std::thread::sleep(Duration::from_millis(700));
        ensure(time(&browser)? == began, || format!("time runs by itself after {pasted:?}"))?;
        browser.js("playground.apply('cut 1 3')")?;
        browser.wait_for(&format!("return playground.state().time > {began}"))?;
    }
    Ok(())
}

#[test]
fn expanded_panels_survive_a_reload() -> TestResult {
    // Why: an operator wants the details on every visit, without having to expand them again.
    let (browser, _site) = open_paused()?;
    let watermarks = |count: usize| -> TestResult {
        let seen = words_in_view(&browser)?.split(' ').filter(|word| *word == "hw").count();
        ensure(seen == count, || format!("{seen} high watermarks are in view, not {count}"))
    };
    // A selected partition shows its own details.
    browser.click("hits('p')[0]")?;
    browser.click("one('button', 'Close', one('region', 'Selected'))")?;
    browser.wait_for("return !one('complementary')")?;
    watermarks(0)?;
    for part in ["Details", "Events", "Timeline"] {
        unfold(&browser, part)?;
    }
    browser.reload()?;
    browser.wait_for(IS_READY_SCRIPT)?;
    browser
        .wait_for("return !!one('region', 'Events') && !!one('textbox') && !!one('combobox', 'Speed') && !!one('button', 'Step back')")?;
    watermarks(4)
}

#[test]
fn without_a_key_both_partitioners_can_be_seen() -> TestResult {
    // Why: blog posts say that records without a key are distributed round-robin, so four records in one partition look like a bug.
    let (browser, _site) = open_paused()?;
    browser.js("const key = one('textbox', 'key'); key.value = ''; key.dispatchEvent(new InputEvent('input', { bubbles: true }))")?;
    browser.wait_for("return !!one('note', 'Without a key, Kafka no longer takes turns')")?;
    let partitions_of_four = || -> Result<usize, String> {
        let before = facts(&browser)?.len();
        for _ in 0..4 {
            browser.click("one('button', 'Send')")?;
            advance_seconds(&browser, 1)?;
        }
        let said = facts(&browser)?;
        let acknowledged = said[before..].iter().filter(|fact| fact.contains(" RecordAcknowledged "));
        Ok(acknowledged.filter_map(|fact| fact.split_whitespace().nth(3)).collect::<BTreeSet<_>>().len())
    };
    ensure(partitions_of_four()? == 1, || "the sticky partitioner doesn't stick".into())?;
    browser.click("one('button', 'round robin')")?;
    advance_seconds(&browser, 1)?;
    browser.wait_for("return one('button', 'round robin').ariaPressed === 'true'")?;
    ensure(partitions_of_four()? == 4, || "round robin does not use every partition".into())
}

#[test]
fn the_tools_open_while_a_question_waits_on_a_phone() -> TestResult {
    // Why: the "Tools" menu used to stay hidden until the open question was answered, and then covered the result.
    let (browser, _site) = open(&Options { size: (390, 800), ..Options::default() })?;
    browser.click("hit('power/2')")?;
    browser.wait_for("return !!document.querySelector('[data-question=asks]')")?;
    browser.click("one('button', 'Tools')")?;
    browser.wait_for("return !!section('Tools')").map(|_| ())
}

#[test]
fn the_front_page_links_to_a_language_a_panel_and_a_run() -> TestResult {
    // Why: the story ends with links into the lab, and "Open this in the lab" opens a figure's run there.
    let site = Site::serve(&super::site())?;
    let browser = Browser::start(&Options::default())?;
    let mut player = Player::open(DEFAULT_SCENARIO).map_err(|error| format!("{error}"))?;
    player.execute_line("kill 2").map_err(|error| error.to_string())?;
    let run = link::encode_link(&player.lab, "", "");
    for (query, is_open, home) in [
        ("lang=ko&open=questions".to_owned(), "document.querySelector('[data-folder]')", "ko/"),
        ("lang=en&open=application".to_owned(), "section('Your application')", "./"),
        (format!("lang=en&open=search#{run}"), "section('Can this lose my data?')", "./"),
    ] {
        browser.navigate(&format!("{}?{query}", site.lab_url()))?;
        browser.wait_for(IS_READY_SCRIPT)?;
        browser.wait_for(&format!("return !!{is_open}"))?;
        let found = browser.js("return [document.querySelector('h1 a').getAttribute('href'), location.href]")?;
        ensure(found == json!([home, site.lab_url()]), || format!("{query}: the link home and the address are {found}"))?;
    }
    let linked = state(&browser)?;
    ensure(linked["playing"] == json!(false) && linked["brokers"]["2"]["running"] == json!(false), || format!("the run is {linked}"))
}

#[test]
fn shows_a_loading_message() -> TestResult {
    // Why: on a slow connection, the empty drawing looked broken for many seconds.
    let site = Site::serve(&super::site())?;
    let browser = Browser::start(&Options::default())?;
    browser.devtools_command("Network.enable", &json!({}))?;
    browser.devtools_command(
        "Network.emulateNetworkConditions",
        &json!({"offline": false, "latency": 0, "downloadThroughput": 400_000, "uploadThroughput": -1}),
    )?;
    browser.js_with("location.href = arguments[0]", &[json!(format!("{}?lang=ko", site.lab_url()))])?;
    browser.wait_for("return !window.playground && /불러오는 중… \\(\\d.\\d MB\\).*프로듀서/.test(document.body?.innerText)").map(|_| ())
}

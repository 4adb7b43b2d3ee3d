//! Tests of the terminal in the page. Its output is compared with Kafka's in `crates/lab/tests/terminal.rs`.

use super::driver::{Browser, Options, Site, key};
use super::{IS_READY_SCRIPT, TestResult, axe, ensure, open, open_paused};
use serde_json::json;

const SERVER: &str = "--bootstrap-server localhost:9092";
/// The bit of the Control key in the DevTools protocol.
const CONTROL: u8 = 2;

/// Opens the terminal's own address.
fn open_terminal(options: &Options) -> Result<(Browser, Site), String> {
    let (browser, site) = open(options)?;
    browser.navigate(&format!("{}?open=terminal", site.lab_url()))?;
    browser.wait_for(IS_READY_SCRIPT)?;
    browser.wait_for("return document.activeElement.id === 'terminal-line' && Object.keys(playground.state().topics).length === 0")?;
    Ok((browser, site))
}

/// Types into whatever has the focus, and presses Enter.
fn enter(browser: &Browser, line: &str) -> TestResult {
    browser.js("")?;
    browser.devtools_command("Input.insertText", &json!({"text": line}))?;
    browser.press(&[key::ENTER])
}

fn press_control(browser: &Browser, letter: &str, code: &str) -> TestResult {
    browser.js("")?;
    browser
        .devtools_command("Input.dispatchKeyEvent", &json!({"type": "keyDown", "modifiers": CONTROL, "key": letter, "code": code}))
        .map(drop)
}

/// Waits until the first or the second visible terminal has a text.
fn wait_for_output(browser: &Browser, pane: usize, text: &str) -> TestResult {
    browser.wait_for(&format!("return all('log')[{pane}].innerText.includes({text:?})")).map(drop)
}

fn ensure_accessible(browser: &Browser) -> TestResult {
    axe::inject(browser)?;
    let broken = axe::violations(browser)?;
    ensure(broken.is_empty(), || broken.join("\n"))
}

#[test]
fn korean_text_goes_from_one_terminal_to_another_by_keyboard_alone() -> TestResult {
    let (browser, _site) = open_terminal(&Options { reduced_motion: true, ..Options::default() })?;
    enter(&browser, &format!("kafka-topics.sh {SERVER} --create --topic greetings"))?;
    wait_for_output(&browser, 0, "Created topic greetings.")?;
    enter(&browser, &format!("kafka-console-consumer.sh {SERVER} --topic greetings"))?;
    wait_for_output(&browser, 0, "KIP-848")?;
    // The consumer keeps its terminal, so this line opens another.
    enter(&browser, &format!("kafka-console-producer.sh {SERVER} --topic greetings"))?;
    wait_for_output(&browser, 1, "Each line that you type is one record")?;

    // While a syllable is being composed, the arrow keys belong to the input method.
    browser.devtools_command("Input.imeSetComposition", &json!({"text": "안", "selectionStart": 1, "selectionEnd": 1}))?;
    browser
        .js("document.activeElement.dispatchEvent(new KeyboardEvent('keydown', { key: 'ArrowUp', isComposing: true, bubbles: true }))")?;
    enter(&browser, "안녕")?;
    wait_for_output(&browser, 0, "\n안녕")?;
    browser.wait_for("return one('grid').textContent.includes('안녕') && hits('consumer')[0].textContent.includes('안녕')")?;
    ensure_accessible(&browser)?;

    // With a Korean layout, the key of Ctrl-C is a Hangul letter.
    press_control(&browser, "ㅊ", "KeyC")?;
    browser.wait_for("return hits('producer').length === 0 && !!one('button', '2 · shell')")?;
    browser.press(&[key::UP, key::UP])?;
    browser.wait_for("return document.activeElement.value.startsWith('kafka-console-producer.sh')")?;
    browser.js("one('textbox', 'Command', one('group', 'Terminal 1')).focus()")?;
    press_control(&browser, "c", "KeyC")?;
    wait_for_output(&browser, 0, "Processed a total of 1 messages")?;
    press_control(&browser, "l", "KeyL")?;
    browser.wait_for("return all('log')[0].innerText === ''")?;
    browser.devtools_command("Input.insertText", &json!({"text": "kafka-top"}))?;
    browser.press(&[key::TAB])?;
    browser.wait_for("return document.activeElement.value === 'kafka-topics.sh '").map(drop)
}

#[test]
fn pasted_lines_run_in_turn_and_the_picture_answers() -> TestResult {
    let (browser, _site) = open_terminal(&Options::default())?;
    let pasted = format!(
        "# a topic\r\n$ bin/kafka-topics.sh --create \\\r\n  --topic t --replica-assignment 1:2,2:3 {SERVER}\r\nstop 2\r\n\
         kafka-topics.sh --zookeeper localhost:2181 --describe\r\nvi a.txt"
    );
    let paste = "const clipboardData = new DataTransfer(); clipboardData.setData('text/plain', arguments[0]); \
                 document.activeElement.dispatchEvent(new ClipboardEvent('paste', { clipboardData, bubbles: true, cancelable: true }))";
    browser.js_with(paste, &[json!(pasted)])?;
    wait_for_output(&browser, 0, "Kafka 4 has no ZooKeeper")?;

    browser.press(&[key::ENTER])?;
    browser.wait_for("return document.activeElement === one('textbox', '/')")?;
    browser.devtools_command("Input.insertText", &json!({"text": "one\n  <b>two</b>"}))?;
    browser.click("one('button', 'Save', one('region', 'Terminal'))")?;
    browser.wait_for("return document.activeElement === one('textbox', 'Command')")?;
    enter(&browser, "cat a.txt")?;
    wait_for_output(&browser, 0, "one\n  <b>two</b>")?;

    browser.js("one('button', 'kafka-topics.sh --bootstrap-server').click()")?;
    wait_for_output(&browser, 0, "Partition: 1\tLeader: 3")?;
    browser.click("[...all('log')[0].children].at(-1)")?;
    browser.wait_for("return /kafka-3 leads partition 1.*it lacks kafka-2/.test(caption().textContent)")?;
    browser.click("hit('power/2')")?;
    wait_for_output(&browser, 0, "$ docker start kafka-2")?;

    browser.reload()?;
    wait_for_output(&browser, 0, "Created topic t.")
}

#[test]
fn a_phone_needs_no_keys_but_letters() -> TestResult {
    let (browser, _site) = open_terminal(&Options { language: "ko-KR", dark: true, size: (390, 664), ..Options::default() })?;
    for (step, output) in [("토픽 만들기", "Created topic hello."), ("레코드 쓰기", "한 줄이 레코드 하나")] {
        browser.click(&format!("one('button', '{step}')"))?;
        browser.click("one('button', '명령 실행')")?;
        wait_for_output(&browser, 0, output)?;
    }
    ensure_accessible(&browser)?;
    browser.click("one('button', '중단')")?;
    browser.wait_for("return !!one('button', '1 · shell')")?;
    let fits = "const field = document.activeElement.getBoundingClientRect(); \
                return field.height > 0 && field.bottom <= innerHeight && document.documentElement.scrollWidth <= innerWidth";
    browser.wait_for(fits).map(drop)
}

#[test]
fn a_learner_sees_their_own_record_arrive() -> TestResult {
    let (browser, _site) = open_paused()?;
    for (field, text) in [("key", "kim"), ("value", "hi there")] {
        browser.js(&format!("const field = one('textbox', '{field}'); field.focus(); field.select()"))?;
        browser.devtools_command("Input.insertText", &json!({"text": text}))?;
    }
    browser.click("one('button', 'Send')")?;
    super::advance_seconds(&browser, 6)?;
    browser.wait_for("return hits('consumer').filter((card) => card.textContent.includes('hi there')).length === 2")?;
    browser.click("[...document.querySelectorAll('[data-offset]')].find((cell) => cell.textContent.startsWith('hi'))")?;
    browser.wait_for("return all('definition').map((entry) => entry.textContent).join().includes('kim,hi there')")?;

    browser.js("playground.apply('close c3')")?;
    super::advance_seconds(&browser, 1)?;
    browser.click("one('button', 'group audit') ?? one('button', 'Group audit')")?;
    browser.click("one('button', 'Read again from the start')")?;
    browser.js("playground.play()")?;
    browser
        .wait_for("return all('row', 'orders-', one('complementary')).map((row) => row.cells[1].textContent).join() === '0,0,0,0'")
        .map(drop)
}

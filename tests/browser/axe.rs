//! axe checks the page against WCAG 2.2 AA, on a way through its views that takes only the keyboard.

use super::compare::LOST;
use super::driver::{Browser, Options, key};
use super::{Outcome, ensure, open};
use kafka_playground::lab::link;
use kafka_playground::lab::player::Player;
use kafka_playground::text::{Lang, Word};
use std::path::Path;

/// Returns each broken rule with the first element that breaks it.
const CHECK: &str = "const { violations } = await axe.run({ runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa'], resultTypes: ['violations'] });
    return violations.map(({ id, nodes }) => `${id}, ${nodes.length} times: ${nodes[0].html} ${nodes[0].failureSummary}`)";

/// Puts axe into the open page.
pub(crate) fn load(browser: &Browser) -> Outcome {
    let axe = Path::new(env!("CARGO_MANIFEST_DIR")).join("target/axe/node_modules/axe-core/axe.min.js");
    browser.js(&std::fs::read_to_string(&axe).map_err(|e| format!("{}: {e}; run: cargo xtask test", axe.display()))?).map(|_| ())
}

pub(crate) fn violations(browser: &Browser) -> Result<Vec<String>, String> {
    Ok(browser.js(CHECK)?.as_array().into_iter().flatten().map(|rule| rule.to_string()).collect())
}

/// Waits for a button, and presses it.
fn press(browser: &Browser, name: &str) -> Outcome {
    browser.wait_for(&format!("const button = one('button', {name:?}); button?.focus(); return document.activeElement === button"))?;
    browser.press(&[key::ENTER])
}

fn finds_nothing(lang: Lang, options: &Options) -> Outcome {
    let (browser, site) = open(options)?;
    load(&browser)?;
    let mut broken = Vec::new();
    let mut check = |view: &str, is_there: &str| -> Outcome {
        browser.wait_for(&format!("return !!({is_there})"))?;
        broken.extend(violations(&browser)?.iter().map(|rule| format!("{view}: {rule}")));
        Ok(())
    };
    check("the opening scene", "caption()")?;

    let player = Player::open(LOST).map_err(|error| format!("{error}"))?;
    browser.go(&format!("{}#{}", site.lab(), link::link(&player.lab, "", "")))?;
    browser.wait_for("return playground.state().topics.orders?.length === 1")?;
    press(&browser, Word::Menu.of(lang))?;
    check("the tools", &format!("section({:?})", Word::Menu.of(lang)))?;
    press(&browser, Word::Compare.of(lang))?;
    check("what could have been different", "one('button', 'acks=all')?.disabled === false")?;
    press(&browser, "acks=all")?;
    check("two racks", "one('group', 'B: ') && one('row', '', section('acks=all'))")?;
    browser.press(&[key::ESCAPE, key::ESCAPE])?;

    press(&browser, Word::WhatIf.of(lang))?;
    press(&browser, Word::CanItLose.of(lang))?;
    browser.wait_for("return !!document.querySelector('[data-verdict]')")?;
    press(&browser, Word::AskSomethingElse.of(lang))?;
    check("the question of a search", "document.querySelector('[data-ring]')")?;
    press(&browser, Word::BeginSearch.of(lang))?;
    check("its answer", "document.querySelector('[data-verdict=found]')")?;
    browser.press(&[key::ESCAPE])?;

    for part in [Word::Details, Word::Facts, Word::Timeline] {
        press(&browser, part.of(lang))?;
    }
    check("everything unfolded", "document.getElementById('console').checkVisibility()")?;
    press(&browser, Word::SpaceTime.of(lang))?;
    check("space-time", "document.querySelector('[data-line]')")?;
    browser.js("document.querySelector('[data-line][tabindex=\"0\"]').focus()")?;
    browser.press(&[key::ENTER])?;
    check("a message in hand", "document.querySelector('[data-line][aria-pressed=true]')")?;
    ensure(broken.is_empty(), || broken.join("\n"))
}

#[test]
fn finds_nothing_in_english_by_day() -> Outcome {
    // Why: whoever sees well and has a mouse doesn't notice a button without a name, or text that is too pale.
    finds_nothing(Lang::En, &Options { still: true, ..Options::default() })
}

#[test]
fn finds_nothing_in_korean_by_night() -> Outcome {
    // Why: names and colours are all different there.
    finds_nothing(Lang::Ko, &Options { language: "ko-KR", dark: true, still: true, ..Options::default() })
}

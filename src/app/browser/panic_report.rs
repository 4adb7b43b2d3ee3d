//! The report that the user sees after a panic: the panic message and a scenario that reproduces it.
#![allow(unreachable_pub)] // wasm-bindgen exports what is `pub`

use crate::app::browser::storage;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::{Prefix, Recorded, scenario_of};
use kafka_playground::sim::{Micros, SECOND};
use kafka_playground::world::command::When;
use std::cell::{Cell, RefCell};
use wasm_bindgen::prelude::*;

/// How far the replay continues past the playhead. A frame lasts at most 100 ms, and playback runs at most 100 times as fast as real time.
const BEYOND: Micros = 10 * SECOND;
/// A session storage key that is set from when a run is opened until the run has proved not to crash the program.
const DOUBT: &str = "doubt";

/// A copy of the run from before the current frame or action. The session itself can't be read after a panic, because the code that
/// panicked has borrowed it.
#[derive(Default)]
struct Last {
    commands: Vec<Recorded>,
    in_turn: usize,
    playhead: When,
    given: Option<String>,
}

thread_local! {
    static LAST: RefCell<Last> = RefCell::default();
    static IS_SHOWN: Cell<bool> = const { Cell::new(false) };
}

/// Saves the commands and the playhead needed to replay the player's run.
pub(crate) fn remember(player: &Player) {
    let commands = &player.lab.commands()[..player.lab.applied()];
    LAST.with_borrow_mut(|last| {
        // Copy only the new commands: stock clients add hundreds per second.
        let known = last.commands.len().min(commands.len());
        if !Prefix::of(&last.commands[..known]).begins(commands) {
            last.commands.clear();
        }
        last.commands.truncate(known);
        last.commands.extend_from_slice(&commands[last.commands.len()..]);
        last.in_turn = player.lab.in_turn();
        last.playhead = player.lab.world().when();
        last.given = None;
    });
}

/// Saves the command line that is about to be applied.
pub(crate) fn about_to(line: &str) {
    LAST.with_borrow_mut(|last| last.given = Some(line.to_owned()));
}

/// Marks the current run as a possible cause of a crash. It should not be reopened automatically until [`clear_suspect`] is called.
pub(crate) fn doubt() {
    let _ = storage::tab().map(|tab| tab.set_item(DOUBT, "yes"));
}

pub(crate) fn is_doubted() -> bool {
    storage::tab().is_some_and(|tab| tab.get_item(DOUBT).is_ok_and(|doubt| doubt.is_some()))
}

pub(crate) fn trust() {
    let _ = storage::tab().map(|tab| tab.remove_item(DOUBT));
}

/// Whether the program has panicked. Its state is unreliable from then on.
pub(crate) fn is_here() -> bool {
    IS_SHOWN.get()
}

/// Installs the hook that shows the panic report. Yew would otherwise install its own hook.
pub(crate) fn watch() {
    yew::set_custom_panic_hook(Box::new(|panic| {
        let panic = panic.to_string();
        web_sys::console::error_1(&panic.as_str().into());
        trouble(&panic);
    }));
}

/// Returns the scenario that leads to the panic, as far as it was saved.
fn replay() -> String {
    LAST.with(|last| {
        let Ok(last) = last.try_borrow() else { return String::new() };
        let script = scenario_of(&last.commands, last.in_turn);
        let given = last.given.as_ref().map(|line| format!("{} {line}\n", last.playhead)).unwrap_or_default();
        format!("{script}{given}{}\n", When { at: last.playhead.at + BEYOND, steps: None })
    })
}

/// Shows the first panic, with the scenario that replays it.
#[wasm_bindgen]
pub fn trouble(why: &str) {
    if IS_SHOWN.replace(true) {
        return;
    }
    doubt();
    let Some(document) = web_sys::window().and_then(|w| w.document()) else { return };
    let comment: String = why.lines().map(|line| format!("# {line}\n")).collect();
    if let Some(place) = document.get_element_by_id("trouble") {
        if let Ok(Some(text)) = place.query_selector("pre") {
            text.set_text_content(Some(&format!("{comment}{}", replay())));
        }
        let _ = place.remove_attribute("hidden");
    }
    if let Some(app) = document.get_element_by_id("app") {
        let _ = app.set_attribute("hidden", "");
    }
}

//! What a person sees after a panic: what happened, and the scenario that replays it.
#![allow(unreachable_pub)] // wasm-bindgen exports what is `pub`

use crate::app::browser::storage;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::{Prefix, Recorded, scenario_of};
use kafka_playground::sim::{Micros, SECOND};
use kafka_playground::world::command::When;
use std::cell::{Cell, RefCell};
use wasm_bindgen::prelude::*;

/// How far the replay goes beyond the playhead. A frame lasts at most a tenth of a second, and time runs at most a hundred times as fast.
const BEYOND: Micros = 10 * SECOND;
/// This tab keeps this name from when a run is opened until it has shown that it doesn't break the program.
const DOUBT: &str = "doubt";

/// The run before the present frame or act. The session itself can't be read after a panic, because the code that panicked has borrowed it.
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

/// Keeps what replays a player's run.
pub(crate) fn remember(player: &Player) {
    let commands = &player.lab.commands()[..player.lab.applied()];
    LAST.with_borrow_mut(|last| {
        // Real clients give hundreds of commands a second.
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

/// Keeps the line that is about to be given.
pub(crate) fn about_to(line: &str) {
    LAST.with_borrow_mut(|last| last.given = Some(line.to_owned()));
}

/// From now on until [`trust`], nobody should open the present run again unasked.
pub(crate) fn doubt() {
    let _ = storage::tab().map(|tab| tab.set_item(DOUBT, "yes"));
}

pub(crate) fn is_doubted() -> bool {
    storage::tab().is_some_and(|tab| tab.get_item(DOUBT).is_ok_and(|doubt| doubt.is_some()))
}

pub(crate) fn trust() {
    let _ = storage::tab().map(|tab| tab.remove_item(DOUBT));
}

/// Whether the program is broken. Nothing that it says of itself can be relied on then.
pub(crate) fn is_here() -> bool {
    IS_SHOWN.get()
}

/// Shows every panic from now on. Yew would set a hook of its own otherwise.
pub(crate) fn watch() {
    yew::set_custom_panic_hook(Box::new(|panic| {
        let panic = panic.to_string();
        web_sys::console::error_1(&panic.as_str().into());
        trouble(&panic);
    }));
}

/// The scenario that leads to the panic, as far as it is known.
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

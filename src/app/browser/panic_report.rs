//! The report that the user sees after a panic: the panic message and a scenario that reproduces it.
#![allow(unreachable_pub)] // wasm-bindgen exports what is `pub`

use crate::app::browser::storage;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::{CommandPrefix, RecordedCommand, format_scenario};
use kafka_playground::language::command::When;
use kafka_playground::sim::{Micros, SECOND};
use std::cell::{Cell, RefCell};
use wasm_bindgen::prelude::*;

/// How far a crash replay runs past the saved playhead. This covers one frame: a frame lasts at most 100 ms, and playback is at most 100
/// times as fast as real time.
const REPLAY_EXTRA_DURATION: Micros = 10 * SECOND;
/// The session storage key that marks a run as a possible cause of a crash. The key is set when the run is opened, and removed once the run
/// has been open for a while without a panic.
const SUSPECT_RUN_KEY: &str = "doubt";

/// A copy of the run from before the current frame or action. The session itself can't be read after a panic, because the code that
/// panicked has borrowed it.
#[derive(Default)]
struct RunCopy {
    commands: Vec<RecordedCommand>,
    in_turn: usize,
    playhead: When,
    pending_line: Option<String>,
}

thread_local! {
    static LAST_RUN: RefCell<RunCopy> = RefCell::default();
    static IS_SHOWN: Cell<bool> = const { Cell::new(false) };
}

/// Saves the commands and the playhead needed to replay the player's run.
pub(crate) fn remember_run(player: &Player) {
    let commands = &player.lab.commands()[..player.lab.applied_count()];
    LAST_RUN.with_borrow_mut(|last| {
        // Copy only the new commands: stock clients add hundreds per second.
        let known = last.commands.len().min(commands.len());
        if !CommandPrefix::from_commands(&last.commands[..known]).is_prefix_of(commands) {
            last.commands.clear();
        }
        last.commands.truncate(known);
        last.commands.extend_from_slice(&commands[last.commands.len()..]);
        last.in_turn = player.lab.sequential_len();
        last.playhead = player.lab.world().when();
        last.pending_line = None;
    });
}

/// Saves the command line that is about to be applied.
pub(crate) fn remember_pending_line(line: &str) {
    LAST_RUN.with_borrow_mut(|last| last.pending_line = Some(line.to_owned()));
}

/// Marks the current run as a possible cause of a crash. The run should not be reopened automatically until [`clear_suspect`] is called.
pub(crate) fn mark_suspect() {
    let _ = storage::session_storage().map(|tab| tab.set_item(SUSPECT_RUN_KEY, "yes"));
}

pub(crate) fn is_suspect() -> bool {
    storage::session_storage().is_some_and(|tab| tab.get_item(SUSPECT_RUN_KEY).is_ok_and(|doubt| doubt.is_some()))
}

pub(crate) fn clear_suspect() {
    let _ = storage::session_storage().map(|tab| tab.remove_item(SUSPECT_RUN_KEY));
}

/// Whether the program has panicked. Its state is unreliable from then on.
pub(crate) fn has_panicked() -> bool {
    IS_SHOWN.get()
}

/// Installs the hook that shows the panic report. Yew would otherwise install its own hook.
pub(crate) fn install_hook() {
    yew::set_custom_panic_hook(Box::new(|panic| {
        let panic = panic.to_string();
        web_sys::console::error_1(&panic.as_str().into());
        trouble(&panic);
    }));
}

/// Returns the scenario that leads to the panic, as far as it was saved.
fn replay() -> String {
    LAST_RUN.with(|last| {
        let Ok(last) = last.try_borrow() else { return String::new() };
        let script = format_scenario(&Vec::from_iter(last.commands.iter().map(RecordedCommand::without_contents)), last.in_turn);
        let given = last.pending_line.as_ref().map(|line| format!("{} {line}\n", last.playhead)).unwrap_or_default();
        format!("{script}{given}{}\n", When { at: last.playhead.at + REPLAY_EXTRA_DURATION, steps: None })
    })
}

/// Shows the panic message `why` and a scenario that reproduces the panic. Only the first call has an effect.
#[wasm_bindgen]
pub fn trouble(why: &str) {
    if IS_SHOWN.replace(true) {
        return;
    }
    mark_suspect();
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

//! The fault buttons of nodes and network links. Each button shows its scenario command and shortcut key, and can undo its fault.

use crate::app::act::{Act, Submission};
use crate::app::ui::form::CommandForm;
use crate::app::ui::{FormFields, Ui};
use kafka_playground::language::command::{Command, NodeName};
use kafka_playground::text::Word;
use yew::prelude::*;

pub(super) const NO_DISK_ICON: &str = "M3 4c0-2.5 10-2.5 10 0v8c0 2.5-10 2.5-10 0zM3 4c0 2.5 10 2.5 10 0M6.200 8.5l3.6 3.6m0-3.6l-3.6 3.6";
pub(super) const CROSS_ICON: &str = "M4 4l8 8M12 4l-8 8";
pub(super) const DOWN_ARROW_ICON: &str = "M8 2.5v10M4.5 9L8 12.5 11.5 9";
pub(super) const PAUSE_ICON: &str = "M5.5 3.5v9M10.5 3.5v9";
pub(super) const PLAY_ICON: &str = "M5 3v10l8-5z";
const BOLT_ICON: &str = "M9 1.5L3.5 9H8l-1 5.5L12.5 7H8z";

/// A button that injects or removes a fault.
pub(super) struct FaultButton {
    /// The SVG path data of the icon.
    pub(super) icon: &'static str,
    pub(super) name: Word,
    pub(super) why: Word,
    /// The keyboard shortcut, or an empty string if there is none.
    pub(super) key: &'static str,
    pub(super) line: String,
    pub(super) act: Act,
    pub(super) is_on: bool,
    pub(super) value: Option<FaultParameter>,
}

/// An editable parameter of an active fault, such as a delay. Submitting a new value runs the command `before` + value + `after`.
pub(super) struct FaultParameter {
    pub(super) before: String,
    pub(super) value: String,
    pub(super) after: String,
}

impl FaultButton {
    /// Creates a button that applies `command`.
    pub(super) fn new(icon: &'static str, name: Word, why: Word, key: &'static str, command: Command) -> FaultButton {
        FaultButton { icon, name, why, key, line: command.to_string(), act: Act::Do(command), is_on: false, value: None }
    }

    pub(super) fn row(self, ui: &Ui) -> Html {
        let onclick = ui.callback(self.act);
        html! {
            <li class={classes!("fault", self.is_on.then_some("is-on"))}>
                <button type="button" class="action" aria-pressed={self.is_on.then_some("true")} onclick={&onclick}>
                    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true"><path class="icon-line" d={self.icon} /></svg>
                    <b>{ ui.translate(self.name) }</b>
                    <code>{ self.line }</code>
                    if !self.key.is_empty() {
                        <kbd>{ self.key }</kbd>
                    }
                    <span class="dim">{ ui.translate(self.why) }</span>
                </button>
                if let Some(value) = self.value {
                    { value_form(ui, value, onclick) }
                }
            </li>
        }
    }
}

fn value_form(ui: &Ui, FaultParameter { before, value, after }: FaultParameter, back: Callback<MouseEvent>) -> Html {
    let key = before.clone();
    let submission = move |fields: FormFields| Some(Submission::Line(format!("{before}{}{after}", fields.text("value")).into()));
    html! {
        <CommandForm {key} {ui} class="fault-value" {submission}>
            <input
                class="mono"
                name="value"
                autocomplete="off"
                autocapitalize="off"
                spellcheck="false"
                ~defaultValue={value}
                aria-label={ui.translate(Word::Value)}
            />
            <button type="button" class="button" onclick={back}>{ ui.translate(Word::BackToNormal) }</button>
        </CommandForm>
    }
}

/// Renders the fault buttons that apply to any server process: start, kill, stop, power loss and pause.
pub(super) fn process_faults(ui: &Ui, node: &NodeName, is_up: bool, is_paused: bool) -> Html {
    let node = || node.clone();
    if !is_up {
        return FaultButton::new(PLAY_ICON, Word::Start, Word::StartWhy, "K", Command::Start { node: node(), configs: Vec::new() }).row(ui);
    }
    let pause = if is_paused {
        FaultButton { is_on: true, ..FaultButton::new(PLAY_ICON, Word::Resume, Word::ResumeWhy, "P", Command::Resume { node: node() }) }
    } else {
        FaultButton::new(PAUSE_ICON, Word::Pause, Word::PauseWhy, "P", Command::Pause { node: node() })
    };
    html! {
        <>
            { FaultButton::new(CROSS_ICON, Word::Kill, Word::KillWhy, "K", Command::Kill { node: node() }).row(ui) }
            { FaultButton::new(DOWN_ARROW_ICON, Word::Stop, Word::StopWhy, "⇧K", Command::Stop { node: node() }).row(ui) }
            { FaultButton::new(BOLT_ICON, Word::PowerFails, Word::PowerLossWhy, "L", Command::PowerLoss { node: node(), keep: None }).row(ui) }
            { pause.row(ui) }
        </>
    }
}

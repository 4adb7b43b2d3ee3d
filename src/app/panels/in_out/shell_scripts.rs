//! Renders the run as calls of Kafka's shell scripts, which the user can copy individually or all at once.

use crate::app::act::Act;
use crate::app::ui::{Ui, icon, rich};
use kafka_playground::text::{Word, format_clock_short, in_out};
use kafka_playground::world::shell_scripts::ShellBlock;
use yew::prelude::*;

/// The maximum number of scripts that are shown. More would only slow down rendering.
const MAX_SHOWN_BLOCKS: usize = 120;

pub(super) fn scripts(ui: &Ui, blocks: &[ShellBlock]) -> Html {
    html! {
        <>
            <ol class="scripts" tabindex="0" aria-label={ui.translate(Word::Scripts)}>
                { for blocks.iter().take(MAX_SHOWN_BLOCKS).enumerate().map(|(at, block)| script(ui, at, block)) }
                if blocks.len() > MAX_SHOWN_BLOCKS {
                    <li class="dim">{ in_out::and_more_label(ui.lang, blocks.len() - MAX_SHOWN_BLOCKS) }</li>
                }
            </ol>
            <p class="dim scripts-foot">{ rich(&in_out::fill_in_note(ui.lang)) }</p>
        </>
    }
}

fn script(ui: &Ui, at: usize, block: &ShellBlock) -> Html {
    html! {
        <li key={at} class="script">
            <div class="script-head">
                <time class="num">{ format_clock_short(block.at) }</time>
                <span class="script-note">{ in_out::describe_export_note(ui.lang, &block.note) }</span>
                { copy_button(ui, "", Word::Copy) }
            </div>
            <pre class="mono">
                for piece in &block.text {
                    if piece.is_placeholder { <span class="script-gap">{ &piece.text }</span> } else { { &piece.text } }
                }
            </pre>
        </li>
    }
}

/// Renders a copy button, whose clicks `boot.js` handles. The button copies the text of the elements that match `selector`. If `selector`
/// is empty, it copies the script that contains the button.
pub(super) fn copy_button(ui: &Ui, selector: &'static str, label: Word) -> Html {
    html! {
        <button type="button" class="text-button bordered" data-copy={selector} onclick={ui.callback(Act::Announce(ui.translate(Word::CopiedText)))}>
            { icon("copy") }{ ui.translate(label) }
        </button>
    }
}

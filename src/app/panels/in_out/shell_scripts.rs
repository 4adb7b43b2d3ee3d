//! Renders the run as calls of Kafka's shell scripts, which the user can copy individually or all at once.

use crate::app::act::Act;
use crate::app::browser::files;
use crate::app::ui::{Ui, icon, rich};
use kafka_playground::shell_scripts::ShellBlock;
use kafka_playground::text::{Word, format_clock_short, in_out};
use std::rc::Rc;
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
                { copy_button(ui) }
            </div>
            <pre class="mono">
                for piece in &block.text {
                    if piece.is_placeholder { <span class="script-gap">{ &piece.text }</span> } else { { &piece.text } }
                }
            </pre>
        </li>
    }
}

/// Renders a button that copies the script that contains it. `boot.js` handles its clicks.
fn copy_button(ui: &Ui) -> Html {
    html! {
        <button type="button" class="text-button bordered" data-copy="" onclick={ui.callback(Act::Announce(ui.translate(Word::CopiedText)))}>
            { icon("copy") }{ ui.translate(Word::Copy) }
        </button>
    }
}

/// Renders a button that copies all scripts, including those that are not shown. Without a clipboard, it downloads them.
pub(super) fn copy_all_button(ui: &Ui, blocks: &Rc<Vec<ShellBlock>>) -> Html {
    let (blocks, lang, announce) = (blocks.clone(), ui.lang, ui.callback(Act::Announce(ui.translate(Word::CopiedText))));
    let onclick = move |_: MouseEvent| {
        let heading = |block: &ShellBlock| format!("{} {}", format_clock_short(block.at), in_out::describe_export_note(lang, &block.note));
        let text = Vec::from_iter(blocks.iter().map(|block| block.to_text_below(&heading(block)))).join("\n");
        let (saved, announce) = (text.clone(), announce.clone());
        files::copy(
            &text,
            Callback::from(move |is_copied| if is_copied { announce.emit(()) } else { _ = files::save("commands.txt", &saved) }),
        );
    };
    html! { <button type="button" class="text-button bordered" {onclick}>{ icon("copy") }{ ui.translate(Word::CopyAll) }</button> }
}

//! The view shown before a log is loaded: a privacy note, instructions for getting the log, the drop zone, and reading progress.

use super::SAMPLES;
use super::log_files::{fetch_sample, files_with_paths, read};
use crate::app::act::{Act, IncidentAct, MainView};
use crate::app::ui::{Ui, icon};
use kafka_playground::incident::{InputFile, MetadataLogReader};
use kafka_playground::text::{Word, format_time_of_day, incident as text};
use std::rc::Rc;
use wasm_bindgen::JsCast;
use web_sys::{Event, HtmlInputElement, HtmlTextAreaElement, InputEvent};
use yew::prelude::*;

pub(super) fn view(ui: &Ui, reading: Option<&(Rc<str>, MetadataLogReader)>, refused: Option<&str>) -> Html {
    html! {
        <div class="view incident-drop">
            <section class="view-part" aria-labelledby="in-title">
                <header><h2 id="in-title">{ ui.translate(Word::SeeYourOutage) }</h2><span class="grow" />{ ui.icon_button("x", Word::Close, Act::ShowView(MainView::Cluster)) }</header>
                <p class="dim">{ ui.translate(Word::OutageWhy) }</p>
                <p class="incident-stays">{ icon("shield") }<span><b>{ ui.translate(Word::NothingLeaves) }</b>{ " " }{ ui.translate(Word::NothingLeavesWhy) }</span></p>
                if let Some(refused) = refused {
                    <p class="verdict" role="alert">{ refused }</p>
                }
                <h3><b class="incident-step">{ "1" }</b>{ ui.translate(Word::FetchFolder) }</h3>
                <ol class="incident-fetch"><li>
                    <pre class="mono">{ text::FETCH_COMMAND }</pre>
                    <button type="button" class="text-button" data-copy="" onclick={ui.callback(Act::Announce(ui.translate(Word::CopiedText)))}>
                        { icon("copy") }{ ui.translate(Word::Copy) }
                    </button>
                </li></ol>
                <p class="dim small">{ crate::app::ui::rich(&text::log_location_hint(ui.lang)) }</p>
                <h3><b class="incident-step">{ "2" }</b>{ ui.translate(Word::DropHere) }</h3>
                <div class="incident-zone">
                    <p><b>{ ui.translate(Word::DropAnywhere) }</b><span>{ ui.translate(Word::OrItsFiles) }</span></p>
                    <div>{ file_input(ui, Word::ChooseFolder, true) }{ file_input(ui, Word::ChooseFiles, false) }</div>
                </div>
                <h3><label for="dump">{ ui.translate(Word::PasteDump) }</label></h3>
                <textarea id="dump" class="mono" rows="3" wrap="off" spellcheck="false" autocomplete="off" placeholder={text::DUMP_COMMAND} oninput={on_paste(ui)} />
            </section>
            <div class="incident-drop-beside">
                { reading.map(|(name, reader)| progress(ui, name, reader)) }
                <section class="view-part" aria-labelledby="in-samples">
                    <header><h2 id="in-samples">{ ui.translate(Word::NoLogAtHand) }</h2></header>
                    <p class="dim">{ ui.translate(Word::RealLogs) }</p>
                    <ol class="actions">{ for (0..SAMPLES.len()).map(|number| sample(ui, number)) }</ol>
                </section>
            </div>
        </div>
    }
}

fn sample(ui: &Ui, number: usize) -> Html {
    let (name, on) = (SAMPLES[number], ui.on.clone());
    html! {
        <li>
            <button type="button" class="action" onclick={move |_| fetch_sample(name, on.clone())}>
                <b>{ name }</b><span class="dim">{ text::sample_title(ui.lang, number) }</span>
            </button>
        </li>
    }
}

/// A file input that looks like a button.
fn file_input(ui: &Ui, word: Word, is_folder: bool) -> Html {
    let on = ui.on.clone();
    let onchange = Callback::from(move |event: Event| {
        let input = event.target().and_then(|target| target.dyn_into::<HtmlInputElement>().ok());
        let Some(files) = input.and_then(|input| input.files()).map(|list| files_with_paths(&list)) else { return };
        let name = files.first().and_then(|(path, _)| path.split('/').next()).unwrap_or_default().to_owned();
        read(name, files, on.clone());
    });
    html! {
        <label class={classes!("button", is_folder.then_some("is-primary"))}>
            { icon("open") }{ ui.translate(word) }
            <input type="file" class="visually-hidden" multiple=true webkitdirectory={is_folder} {onchange} />
        </label>
    }
}

fn on_paste(ui: &Ui) -> Callback<InputEvent> {
    ui.filter_callback(|event: InputEvent| {
        let text = event.target()?.dyn_into::<HtmlTextAreaElement>().ok()?.value();
        let file = InputFile { path: "dump.txt".to_owned(), data: text.into_bytes() };
        (!file.data.is_empty()).then(|| Act::Incident(IncidentAct::Read("dump".into(), Rc::new(vec![file]))))
    })
}

fn progress(ui: &Ui, name: &str, reader: &MetadataLogReader) -> Html {
    let (read, size) = reader.progress();
    let known = reader.history_so_far();
    html! {
        <section class="view-part" aria-labelledby="in-reading">
            <header>
                <h2 id="in-reading">{ ui.translate(Word::Reading) }{ " " }<span class="mono">{ name }</span></h2>
                <button type="button" class="button" onclick={ui.callback(Act::Incident(IncidentAct::Leave))}>{ ui.translate(Word::Cancel) }{ " " }<kbd>{ "Esc" }</kbd></button>
            </header>
            <progress value={read.to_string()} max={size.max(1).to_string()} />
            <p class="num dim">{ text::progress_label(ui.lang, read, size, known.records) }{ " · " }{ format_time_of_day(known.times.1) }</p>
        </section>
    }
}

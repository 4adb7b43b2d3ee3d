//! Import and export: copies text to the clipboard, downloads it as a file, and opens a file as a run.

use crate::app::act::{Act, IncidentAct, QuestionAct, RunAct};
use js_sys::{Array, Uint8Array};
use kafka_playground::incident::{self, source::is_dump};
use kafka_playground::question::{is_lesson, lesson_link};
use kafka_playground::scenario::input::{decode, link_in};
use std::rc::Rc;
use wasm_bindgen::JsCast;
use wasm_bindgen_futures::{JsFuture, spawn_local};
use web_sys::{Blob, File, HtmlAnchorElement, Url};
use yew::Callback;

/// Copies `text` to the clipboard and calls `on` with whether that succeeded.
pub(crate) fn copy(text: &str, on: Callback<bool>) {
    // The clipboard API exists only in a secure context.
    let window = web_sys::window().filter(|window| window.is_secure_context());
    let copying = window.map(|window| window.navigator().clipboard().write_text(text));
    spawn_local(async move {
        let is_copied = match copying {
            Some(copying) => JsFuture::from(copying).await.is_ok(),
            None => false,
        };
        on.emit(is_copied);
    });
}

/// Saves `text` as a browser download with the file name `name`.
pub(crate) fn save(name: &str, text: &str) -> Option<()> {
    let blob = Blob::new_with_str_sequence(&Array::of1(&text.into())).ok()?;
    let address = Url::create_object_url_with_blob(&blob).ok()?;
    let link = web_sys::window()?.document()?.create_element("a").ok()?.dyn_into::<HtmlAnchorElement>().ok()?;
    link.set_href(&address);
    link.set_download(name);
    link.click();
    Url::revoke_object_url(&address).ok()
}

/// Opens a file according to its content. A log dump from Kafka's tool opens as an incident. A lesson opens at its first question. A
/// link opens as it does from the address bar. Any other file opens as a run.
pub(crate) fn open(file: File, on: Callback<Act>) {
    spawn_local(async move {
        let bytes = JsFuture::from(file.array_buffer()).await.map(|buffer| Uint8Array::new(&buffer).to_vec());
        let text = match decode(&bytes.unwrap_or_default()) {
            Ok(text) => text,
            Err(error) => return on.emit(Act::Run(RunAct::Unreadable(error))),
        };
        if let (Some(link), Some(window)) = (link_in(&text), web_sys::window()) {
            _ = window.location().set_hash(link);
            return;
        }
        let name = file.name();
        let name = name.strip_suffix(".txt").unwrap_or(&name);
        if is_dump(&text) {
            let files = vec![incident::InputFile { path: file.name(), data: text.into_bytes() }];
            return on.emit(Act::Incident(IncidentAct::Read(name.into(), Rc::new(files))));
        }
        if is_lesson(&text) {
            return on.emit(Act::Questions(QuestionAct::Open(format!("{}/1", lesson_link(&text)).into())));
        }
        on.emit(Act::Run(RunAct::File(name.into(), text.into())));
    });
}

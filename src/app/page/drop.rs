//! Handles files that are dropped on the page.

use crate::app::act::Act;
use crate::app::browser::files::open;
use crate::app::browser::listener::Listener;
use crate::app::incident::log_files::read_dropped;
use wasm_bindgen::JsCast;
use web_sys::{DataTransfer, DragEvent, Event};
use yew::Callback;

/// Registers the listeners that open files dropped on the page. A metadata log's folder or files open as an incident. Otherwise the first
/// file opens as a run.
pub(crate) fn listen_for_drops(on: Callback<Act>) -> Option<[Listener; 2]> {
    let window = web_sys::window()?;
    let transfer = |event: &Event| event.dyn_ref::<DragEvent>().and_then(DragEvent::data_transfer);
    let has_files = |dragged: &DataTransfer| dragged.types().includes(&"Files".into(), 0);
    let over = move |event: Event| {
        if transfer(&event).as_ref().is_some_and(has_files) {
            event.prevent_default();
        }
    };
    let dropped = move |event: Event| {
        let Some(transfer) = transfer(&event) else { return };
        if read_dropped(&transfer, &on) {
            event.prevent_default();
        } else if let Some(file) = transfer.files().and_then(|files| files.get(0)) {
            event.prevent_default();
            open(file, on.clone());
        }
    };
    Some([Listener::new(&window, "dragover", over), Listener::new(&window, "drop", dropped)])
}

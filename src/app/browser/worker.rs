//! Runs a second instance of the page's wasm module in a web worker.

use super::listener::Listener;
use js_sys::Array;
use serde::Serialize;
use serde::de::DeserializeOwned;
use wasm_bindgen::JsCast;
use web_sys::{Event, MessageEvent};
use yew::Callback;

/// A web worker that is terminated on drop.
pub(crate) struct Worker {
    worker: web_sys::Worker,
    _listeners: [Listener; 2],
}

impl Worker {
    /// Starts a worker and sends it `task`. `on` receives each message from the worker, or `None` if the worker fails or a message can't be
    /// deserialized.
    pub(crate) fn start<N: DeserializeOwned + 'static>(task: &impl Serialize, on: Callback<Option<N>>) -> Option<Worker> {
        // The build gives the script a new name whenever it changes.
        let script = web_sys::window()?.document()?.query_selector("meta[name=worker]").ok()??.get_attribute("content")?;
        let worker = web_sys::Worker::new(&script).ok()?;
        let told = on.clone();
        let listeners = [
            Listener::new(&worker, "message", move |event: Event| {
                let news = event.dyn_ref::<MessageEvent>().map(MessageEvent::data);
                told.emit(news.and_then(|news| serde_wasm_bindgen::from_value(news).ok()));
            }),
            Listener::new(&worker, "error", move |_| on.emit(None)),
        ];
        let task = serde_wasm_bindgen::to_value(task).ok()?;
        worker.post_message(&Array::of2(&wasm_bindgen::module(), &task)).ok()?;
        Some(Worker { worker, _listeners: listeners })
    }

    /// Posts a message to the worker.
    pub(crate) fn send(&self, word: &impl Serialize) {
        let _ = serde_wasm_bindgen::to_value(word).map(|word| self.worker.post_message(&word));
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.worker.terminate();
    }
}

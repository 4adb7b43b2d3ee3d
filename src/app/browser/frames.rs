//! The browser's frames: they come one after another until nobody needs them.

use kafka_playground::lab::player::LONGEST_FRAME;
use std::cell::Cell;
use std::rc::Rc;
use wasm_bindgen::JsCast;
use wasm_bindgen::closure::Closure;
use web_sys::Window;
use yew::Callback;

/// How many milliseconds of a frame the work of the background may take.
const SPARE: f64 = 7.0;

/// Does a long work for a frame, portion by portion, until there is none left. True if there was any: its last results must be shown too.
pub(crate) fn work(mut portion: impl FnMut() -> bool) -> bool {
    let clock = web_sys::window().and_then(|window| window.performance());
    let now = || clock.as_ref().map_or(SPARE, |clock| clock.now());
    let began = now();
    let had_work = portion();
    while had_work && now() - began < SPARE && portion() {}
    had_work
}

/// The frame that was asked for, and when the last one came.
#[derive(Default)]
struct PendingFrame {
    handle: Cell<Option<i32>>,
    last: Cell<Option<f64>>,
}

pub(crate) struct Frames {
    window: Window,
    asked: Rc<PendingFrame>,
    closure: Closure<dyn FnMut(f64)>,
}

impl Frames {
    /// Frames that say how many real microseconds passed since the last one; the first comes after [`Frames::wake`].
    pub(crate) fn new(on_frame: Callback<i64>) -> Option<Frames> {
        let asked = Rc::new(PendingFrame::default());
        let came = asked.clone();
        let closure = Closure::new(move |at: f64| {
            came.handle.set(None);
            let last = came.last.replace(Some(at));
            on_frame.emit(last.map_or(0.0, |last| ((at - last) * 1_000.0).clamp(0.0, LONGEST_FRAME as f64)) as i64);
        });
        Some(Frames { window: web_sys::window()?, asked, closure })
    }

    /// Asks for the next frame.
    pub(crate) fn wake(&self) {
        if self.asked.handle.get().is_none() {
            self.asked.handle.set(self.window.request_animation_frame(self.closure.as_ref().unchecked_ref()).ok());
        }
    }

    /// Nothing moves: the time until the next frame doesn't count.
    pub(crate) fn rest(&self) {
        self.asked.last.set(None);
    }
}

impl Drop for Frames {
    fn drop(&mut self) {
        if let Some(handle) = self.asked.handle.take() {
            let _ = self.window.cancel_animation_frame(handle);
        }
    }
}

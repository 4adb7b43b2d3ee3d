//! The `requestAnimationFrame` loop, which runs only while there is something to update.

use kafka_playground::lab::player::LONGEST_FRAME;
use std::cell::Cell;
use std::rc::Rc;
use wasm_bindgen::JsCast;
use wasm_bindgen::closure::Closure;
use web_sys::Window;
use yew::Callback;

/// Time per frame that background work may use.
const SPARE: f64 = 7.0;

/// Calls `portion` until it returns false or the frame's time budget is spent. Returns true if there was any work, because its last results
/// still have to be rendered.
pub(crate) fn work(mut portion: impl FnMut() -> bool) -> bool {
    let clock = web_sys::window().and_then(|window| window.performance());
    let now = || clock.as_ref().map_or(SPARE, |clock| clock.now());
    let began = now();
    let had_work = portion();
    while had_work && now() - began < SPARE && portion() {}
    had_work
}

/// The handle of the requested animation frame, and the timestamp of the previous frame.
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
    /// Creates a loop that calls `on_frame` with the real microseconds since the previous frame. Call `wake` to request the first frame.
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

    /// Requests the next frame, unless one is already pending.
    pub(crate) fn wake(&self) {
        if self.asked.handle.get().is_none() {
            self.asked.handle.set(self.window.request_animation_frame(self.closure.as_ref().unchecked_ref()).ok());
        }
    }

    /// Marks the loop as idle, so that the next frame reports no elapsed time.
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

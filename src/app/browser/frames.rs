//! The `requestAnimationFrame` loop, which runs only while there is something to update.

use kafka_playground::lab::player::MAX_FRAME_DURATION;
use std::cell::Cell;
use std::rc::Rc;
use wasm_bindgen::JsCast;
use wasm_bindgen::closure::Closure;
use web_sys::Window;
use yew::Callback;

/// Time per frame that background work may use.
const WORK_BUDGET_MS: f64 = 7.0;

/// Calls `portion` until it returns false or the frame's time budget is spent. Returns true if there was any work, because its last results
/// still have to be rendered.
pub(crate) fn run_within_budget(mut portion: impl FnMut() -> bool) -> bool {
    let clock = web_sys::window().and_then(|window| window.performance());
    let now = || clock.as_ref().map_or(WORK_BUDGET_MS, |clock| clock.now());
    let began = now();
    let had_work = portion();
    while had_work && now() - began < WORK_BUDGET_MS && portion() {}
    had_work
}

/// The handle of the requested animation frame, and the timestamp of the previous frame.
#[derive(Default)]
struct PendingFrame {
    handle: Cell<Option<i32>>,
    last: Cell<Option<f64>>,
}

pub(crate) struct FrameLoop {
    window: Window,
    pending: Rc<PendingFrame>,
    closure: Closure<dyn FnMut(f64)>,
}

impl FrameLoop {
    /// Creates a loop that calls `on_frame` with the real microseconds since the previous frame. Call `wake` to request the first frame.
    pub(crate) fn new(on_frame: Callback<i64>) -> Option<FrameLoop> {
        let asked = Rc::new(PendingFrame::default());
        let came = asked.clone();
        let closure = Closure::new(move |at: f64| {
            came.handle.set(None);
            let last = came.last.replace(Some(at));
            on_frame.emit(last.map_or(0.0, |last| ((at - last) * 1_000.0).clamp(0.0, MAX_FRAME_DURATION as f64)) as i64);
        });
        Some(FrameLoop { window: web_sys::window()?, pending: asked, closure })
    }

    /// Requests the next frame, unless one is already pending.
    pub(crate) fn wake(&self) {
        if self.pending.handle.get().is_none() {
            self.pending.handle.set(self.window.request_animation_frame(self.closure.as_ref().unchecked_ref()).ok());
        }
    }

    /// Marks the loop as idle, so that the next frame reports no elapsed time.
    pub(crate) fn set_idle(&self) {
        self.pending.last.set(None);
    }
}

impl Drop for FrameLoop {
    fn drop(&mut self) {
        if let Some(handle) = self.pending.handle.take() {
            let _ = self.window.cancel_animation_frame(handle);
        }
    }
}

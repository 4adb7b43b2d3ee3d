//! Spatial keyboard navigation: arrow keys move the focus between shapes or buttons according to their position on screen.

use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlElement};
use yew::prelude::*;

/// Moves the focus to the nearest `data-roam` element in the direction of the arrow key. Only one `data-roam` element needs to be in the
/// tab order.
pub(crate) fn move_focus_by_arrow_key(event: KeyboardEvent) {
    let Some(here) = event.target_dyn_into::<Element>().and_then(|target| target.closest("[data-roam]").ok().flatten()) else { return };
    let way = match event.key().as_str() {
        "ArrowLeft" => (-1.0, 0.0),
        "ArrowRight" => (1.0, 0.0),
        "ArrowUp" => (0.0, -1.0),
        "ArrowDown" => (0.0, 1.0),
        _ => return,
    };
    event.prevent_default();
    event.stop_propagation();
    let next = here.closest(".roam").ok().flatten().and_then(|all| nearest(&all, &here, way));
    if let Some(next) = next {
        // The cast is unchecked because SVG elements have the same `focus` method.
        let _ = next.unchecked_ref::<HtmlElement>().focus();
    }
}

fn nearest(all: &Element, here: &Element, (right, down): (f64, f64)) -> Option<Element> {
    let shapes = all.query_selector_all("[data-roam]").ok()?;
    let from = here.get_bounding_client_rect();
    let distance = |shape: &Element| {
        let to = shape.get_bounding_client_rect();
        let (x, y) = (to.left() - from.left(), to.top() + to.height() / 2.0 - from.top() - from.height() / 2.0);
        // Weight sideways distance more heavily, to prefer elements that are straight ahead.
        let (ahead, aside) = (x * right + y * down, (x * down + y * right).abs());
        (ahead > 1.0).then_some(ahead + aside * 8.0)
    };
    let found = (0..shapes.length()).filter_map(|at| shapes.get(at)?.dyn_into::<Element>().ok());
    let reachable = found.filter_map(|shape| Some((distance(&shape)?, shape)));
    reachable.min_by(|(one, _), (other, _)| one.total_cmp(other)).map(|(_, shape)| shape)
}

/// Returns whether the key activates the focused shape. If it does, the key's default action is prevented. The W key ("Why?") counts as an
/// activation key, because selecting a shape shows its explanation.
pub(crate) fn is_activation_key(event: &KeyboardEvent) -> bool {
    let presses = matches!(event.key().as_str(), "Enter" | " " | "w" | "W");
    if presses {
        event.prevent_default();
    }
    presses
}

//! A hook that freezes a part of the page while the user interacts with it, so that a click target does not move during playback.

use crate::app::browser::listener::Listener;
use web_sys::Element;
use yew::prelude::*;

/// Returns `newest`, except while the user is interacting with the element `place` (as reported by `is_used`). During the interaction, the
/// previously returned value is kept. A kept value is replaced as soon as `is_outdated` returns true for it.
#[hook]
pub(crate) fn use_frozen<T: Clone + 'static>(
    place: &NodeRef,
    newest: &T,
    is_used: fn(&Element) -> bool,
    is_outdated: impl FnOnce(&T) -> bool,
) -> T {
    let shown = use_mut_ref(|| newest.clone());
    let update = use_force_update();
    let watched = place.clone();
    use_effect_with((), move |()| {
        let listeners = watched.cast::<Element>().map(|place| {
            ["pointerleave", "focusout", "scroll"].map(|event| {
                let (watched, update) = (place.clone(), update.clone());
                let left = move |_| {
                    if !is_used(&watched) {
                        update.force_update();
                    }
                };
                Listener::new(&place, event, left)
            })
        });
        move || drop(listeners)
    });
    let mut shown = shown.borrow_mut();
    if is_outdated(&shown) || !place.cast::<Element>().is_some_and(|place| is_used(&place)) {
        *shown = newest.clone();
    }
    shown.clone()
}

/// Whether an element or one of its descendants matches one of the selectors.
pub(crate) fn matches_or_contains(place: &Element, selectors: &str) -> bool {
    place.matches(selectors).unwrap_or(false) || place.query_selector(selectors).is_ok_and(|found| found.is_some())
}

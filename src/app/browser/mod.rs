//! What the browser offers, and nothing of Kafka: frames, events, files, storage, and a report after a panic.

pub(crate) mod fetch;
pub(crate) mod files;
pub(crate) mod frames;
pub(crate) mod listener;
pub(crate) mod panic_report;
pub(crate) mod storage;
pub(crate) mod worker;

/// The window's width in CSS pixels.
pub(crate) fn window_width() -> f64 {
    web_sys::window().and_then(|window| window.inner_width().ok()?.as_f64()).unwrap_or(1440.0)
}

/// The value of a parameter in the page's address; empty for one without a value, such as `?embed`.
pub(crate) fn parameter(name: &str) -> Option<String> {
    let query = web_sys::window()?.location().search().ok()?;
    let mut pairs = query.trim_start_matches('?').split('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    pairs.find(|(other, _)| *other == name).map(|(_, value)| value.to_owned())
}

/// Whether a media query fits the browser.
pub(crate) fn prefers(query: &str) -> bool {
    web_sys::window().and_then(|w| w.match_media(query).ok().flatten()).is_some_and(|media| media.matches())
}

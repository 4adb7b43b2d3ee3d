//! Wrappers for browser APIs, independent of Kafka: animation frames, events, files, storage, and the panic report.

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

/// Returns the value of a query parameter of the page's URL. A parameter without a value, such as `?embed`, yields an empty string.
pub(crate) fn query_parameter(name: &str) -> Option<String> {
    let query = web_sys::window()?.location().search().ok()?;
    let mut pairs = query.trim_start_matches('?').split('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    pairs.find(|(other, _)| *other == name).map(|(_, value)| value.to_owned())
}

/// Whether a media query matches.
pub(crate) fn matches_media(query: &str) -> bool {
    web_sys::window().and_then(|w| w.match_media(query).ok().flatten()).is_some_and(|media| media.matches())
}

/// Whether a URL is too long to share safely. A message in Discord has at most 2,000 characters.
pub(crate) fn is_long_link(url: &str) -> bool {
    url.len() > 2_000
}

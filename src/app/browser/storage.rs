//! Access to the browser's local storage, if available. It holds the user's settings and saved runs.

use js_sys::Promise;
use kafka_playground::saved;
use serde::Serialize;
use serde::de::DeserializeOwned;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::{JsFuture, spawn_local};
use web_sys::Storage;

fn storage() -> Option<Storage> {
    web_sys::window()?.local_storage().ok()?
}

pub(crate) fn get(name: &str) -> Option<String> {
    storage()?.get_item(name).ok()?
}

/// Stores a value. Returns false if the browser refuses, for example because the storage is full.
pub(crate) fn set(name: &str, value: &str) -> bool {
    storage().is_some_and(|storage| storage.set_item(name, value).is_ok())
}

/// Stores a setting, and the format that settings have.
pub(crate) fn set_setting(name: &str, value: &str) {
    _ = set(name, value) && set(saved::SETTINGS_KEY, &saved::settings_format());
}

/// Reads a boolean that [`set_flag`] stored.
pub(crate) fn read_flag(name: &str, default: bool) -> bool {
    get(name).map_or(default, |value| value == "on")
}

/// Stores a boolean and returns it.
pub(crate) fn set_flag(name: &str, is_on: bool) -> bool {
    set_setting(name, if is_on { "on" } else { "off" });
    is_on
}

pub(crate) fn remove(name: &str) {
    if let Some(storage) = storage() {
        let _ = storage.remove_item(name);
    }
}

/// The keys that start with `prefix`, with their values.
pub(crate) fn entries(prefix: &str) -> Vec<(String, String)> {
    let Some(storage) = storage() else { return Vec::new() };
    let names = (0..storage.length().unwrap_or(0)).filter_map(|index| storage.key(index).ok()?);
    names.filter(|name| name.starts_with(prefix)).filter_map(|name| get(&name).map(|value| (name, value))).collect()
}

/// Asks the browser not to clear this site's storage on its own. The browser may refuse, and has no such API on an insecure origin.
pub(crate) fn request_persistence() {
    #[wasm_bindgen]
    extern "C" {
        #[wasm_bindgen(js_namespace = ["navigator", "storage"], catch)]
        fn persist() -> Result<Promise, JsValue>;
    }
    if let Ok(request) = persist() {
        spawn_local(async { _ = JsFuture::from(request).await });
    }
}

/// Reads a value stored by [`write_for_tab`]. Prefers this tab's value and falls back to the last value from any tab.
pub(crate) fn read_for_tab<T: DeserializeOwned>(name: &str) -> Option<T> {
    let own = session_storage().and_then(|storage| storage.get_item(name).ok()?);
    saved::decode(&own.or_else(|| get(name))?).ok()
}

/// Stores a value in this tab's session storage, and in local storage as the default for new tabs.
pub(crate) fn write_for_tab<T: Serialize>(name: &str, value: &T) -> bool {
    let text = saved::encode(value);
    if let Some(storage) = session_storage() {
        let _ = storage.set_item(name, &text);
    }
    set(name, &text)
}

/// The browser's session storage, which is private to this tab.
pub(crate) fn session_storage() -> Option<Storage> {
    web_sys::window()?.session_storage().ok()?
}

pub(crate) fn from_json<T: DeserializeOwned>(text: &str) -> Option<T> {
    serde_wasm_bindgen::from_value(js_sys::JSON::parse(text).ok()?).ok()
}

pub(crate) fn to_json<T: Serialize>(value: &T) -> Option<String> {
    let json = value.serialize(&serde_wasm_bindgen::Serializer::json_compatible()).ok()?;
    js_sys::JSON::stringify(&json).ok()?.as_string()
}

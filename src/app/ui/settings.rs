//! A person's choices about the page itself; the browser remembers them.

use crate::app::act::Setting;
use crate::app::browser::{prefers, storage};
use kafka_playground::text::Lang;

pub(crate) struct Settings {
    pub(crate) lang: Lang,
    /// None: as the system is.
    is_dark: Option<bool>,
    pub(crate) has_background: bool,
    pub(crate) has_single_keys: bool,
    /// The person prefers no motion.
    pub(crate) is_still: bool,
    /// The page stands in a frame of another one: `?embed`.
    pub(crate) is_embedded: bool,
}

impl Settings {
    pub(crate) fn remembered() -> Settings {
        let language = storage::get("lang").or_else(|| web_sys::window()?.navigator().language()).unwrap_or_default();
        Settings {
            lang: Lang::from_tag(&language),
            is_dark: storage::get("theme").map(|theme| theme == "dark"),
            has_background: true,
            has_single_keys: storage::get("keys").is_none_or(|keys| keys != "off"),
            is_still: prefers("(prefers-reduced-motion: reduce)"),
            is_embedded: is_embedded(),
        }
    }

    pub(crate) fn set(&mut self, setting: Setting) {
        match setting {
            Setting::Language(lang) => {
                self.lang = lang;
                _ = storage::set("lang", lang.tag());
            }
            Setting::Theme => {
                let is_dark = !self.is_dark.unwrap_or_else(|| prefers("(prefers-color-scheme: dark)"));
                self.is_dark = Some(is_dark);
                _ = storage::set("theme", theme(is_dark));
            }
            Setting::Background(is_shown) => self.has_background = is_shown,
            Setting::SingleKeys(is_on) => {
                self.has_single_keys = is_on;
                _ = storage::set("keys", if is_on { "on" } else { "off" });
            }
        }
        self.apply_theme();
    }

    /// Puts language and theme on the document's root, where styles and screen readers look for them.
    pub(crate) fn apply_theme(&self) {
        let Some(root) = web_sys::window().and_then(|w| w.document()).and_then(|d| d.document_element()) else { return };
        let _ = root.set_attribute("lang", self.lang.tag());
        let _ = root.toggle_attribute_with_force("data-embed", self.is_embedded);
        let _ = match self.is_dark {
            Some(is_dark) => root.set_attribute("data-theme", theme(is_dark)),
            None => root.remove_attribute("data-theme"),
        };
    }
}

fn is_embedded() -> bool {
    let query = web_sys::window().and_then(|window| window.location().search().ok()).unwrap_or_default();
    query.trim_start_matches('?').split('&').any(|word| word == "embed")
}

fn theme(is_dark: bool) -> &'static str {
    if is_dark { "dark" } else { "light" }
}

//! Turns the bytes of a user's file into text, however an editor or a shell has saved them.

use crate::scenario::error::{LineError, ScenarioError};
use std::borrow::Cow;

/// Decodes UTF-8, or UTF-16 that has a byte order mark. The result is [normalized](normalize).
///
/// # Errors
/// Returns the first line that is not valid text.
pub fn decode(bytes: &[u8]) -> Result<String, ScenarioError> {
    let (text, _, is_malformed) = encoding_rs::UTF_8.decode(bytes);
    let text = normalize(&text);
    // Binary data and UTF-16 without a byte order mark can be valid UTF-8, but they contain zero bytes.
    match text.find(|letter| letter == '\0' || (is_malformed && letter == char::REPLACEMENT_CHARACTER)) {
        Some(at) => Err(LineError::NotText.at_line(text[..at].matches('\n').count() + 1)),
        None => Ok(text.into_owned()),
    }
}

/// Removes a byte order mark, and converts every line ending to `\n`.
pub fn normalize(text: &str) -> Cow<'_, str> {
    let text = text.trim_start_matches('\u{feff}');
    if text.contains('\r') { text.replace("\r\n", "\n").replace('\r', "\n").into() } else { text.into() }
}

/// If a text is nothing but a link, with or without the page's address, returns the fragment of that link.
pub fn link_in(text: &str) -> Option<&str> {
    let text = text.trim();
    let (_, fragment) = text.split_once('#').filter(|_| !text.contains(char::is_whitespace))?;
    fragment.starts_with(|letter: char| letter.is_ascii_digit()).then_some(fragment)
}

//! Writes text for a shell in such a way that it stays text, also when it is pasted into a terminal.

use std::fmt::Write;

fn is_bare(letter: char) -> bool {
    letter.is_alphanumeric() || "._-=:,/@%+".contains(letter)
}

/// Whether a terminal would act on a character or hide it, as with a line break, an escape or a change of the writing direction.
fn is_invisible(letter: char) -> bool {
    letter.is_control() || (!letter.is_ascii() && letter.escape_debug().len() > 1)
}

/// Quotes a word, if necessary. The result is one line of visible characters.
pub(super) fn quoted(text: &str) -> String {
    // zsh expands a word that begins with `=`.
    if !text.is_empty() && !text.starts_with('=') && text.chars().all(is_bare) {
        return text.to_owned();
    }
    if !text.chars().any(is_invisible) {
        return format!("'{}'", text.replace('\'', "'\\''"));
    }
    let mut escaped = String::new();
    for letter in text.chars() {
        // A shell without `$'…'` would end the word at `\'`, so a quote is written as a number too.
        if is_invisible(letter) || matches!(letter, '\'' | '\\') {
            letter.encode_utf8(&mut [0; 4]).bytes().for_each(|byte| _ = write!(escaped, "\\x{byte:02x}"));
        } else {
            escaped.push(letter);
        }
    }
    format!("$'{escaped}'")
}

/// An option of Kafka's scripts with its value. A value that looks like an option is attached to the name.
pub(super) fn option(name: &str, value: &str) -> String {
    format!("--{name}{}{}", if value.starts_with('-') { '=' } else { ' ' }, quoted(value))
}

/// A comment of one line. An interactive zsh runs comments as commands by default, so the text is quoted if the shell would expand it.
pub(super) fn comment(text: &str) -> String {
    let is_inert = text.split(' ').all(|word| word.is_empty() || quoted(word) == word);
    format!("# {}", if is_inert { text.to_owned() } else { quoted(text) })
}

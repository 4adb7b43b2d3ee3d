//! Tests of what the page says, in both languages.

mod captions;
mod formatting;
pub(crate) mod narration;

//! Scenario files: their decoding, their commands with expected output, their stamp and their errors.

pub mod error;
pub mod input;
pub mod script;
pub mod stamp;

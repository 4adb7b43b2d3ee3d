//! Tests that saved files, links and browser storage open again.

mod browser;
mod recordings;
mod releases;

//! All tests that need no browser, in one binary, because each additional test binary would link the library again.

mod explanations;
mod incident;
mod judge;
mod language;
#[path = "../crates/lab/tests/long.rs"]
mod long;
mod missed_tombstones;
mod scene;
mod search;
#[allow(dead_code)] // the tests of `kafka-lab` use the rest
#[path = "../crates/lab/tests/stock_clients.rs"]
mod stock_clients;
mod storage;
mod story;
mod text;
mod tidy;
mod what_if;

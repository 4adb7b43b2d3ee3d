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
mod search_application;
mod search_blind_spots;
mod search_classes;
mod search_coverage;
mod search_odds;
mod search_order;
mod search_power_loss;
mod search_random;
mod search_readers;
mod search_remedies;
mod search_scope;
mod search_traffic;
mod search_transactions;
mod search_trials;
mod search_verdicts;
#[allow(dead_code)] // the tests of `kafka-lab` use the rest
#[path = "../crates/lab/tests/stock_clients.rs"]
mod stock_clients;
mod storage;
mod story;
mod text;
mod tidy;
mod what_if;

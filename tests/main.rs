//! All tests that need no browser, in one binary, because each additional test binary would link the library again.

mod attribution;
mod captions;
mod grammar;
mod incident;
mod incident_random;
mod inside;
mod inside_groups;
mod large_application;
mod layout;
mod missed_tombstones;
mod narration;
mod outside_cards;
mod outside_reports;
mod overwritten;
mod paste;
mod questions;
mod scene;
mod search;
mod search_classes;
mod search_coverage;
mod search_order;
mod search_power_loss;
mod search_readers;
mod search_remedies;
mod search_scope;
mod search_traffic;
mod search_trials;
mod search_verdicts;
mod space_time;
#[allow(dead_code)] // the tests of `kafka-lab` use the rest
#[path = "../crates/lab/tests/stock_clients.rs"]
mod stock_clients;
mod story;
mod story_captions;
mod text;
mod tidy;
mod twins;
mod verdicts;
mod verdicts_after_loss;
mod verdicts_of_injected_errors;
mod verdicts_of_keys;
mod verdicts_of_new_topics;
mod verdicts_of_reads;
mod verdicts_of_waits;
mod what_if;
mod why;

//! All tests that need no browser, in one binary, because each additional test binary would link the library again.

mod attribution;
mod attribution_of_pipelines;
mod explanations;
mod incident;
mod judge;
mod language;
mod missed_tombstones;
mod overwritten;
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
mod verdicts;
mod verdicts_after_later_events;
mod verdicts_after_loss;
mod verdicts_of_dead_letters;
mod verdicts_of_former_leaders;
mod verdicts_of_injected_errors;
mod verdicts_of_keys;
mod verdicts_of_new_topics;
mod verdicts_of_pipelines;
mod verdicts_of_prefetch;
mod verdicts_of_reads;
mod verdicts_of_waits;
mod what_if;

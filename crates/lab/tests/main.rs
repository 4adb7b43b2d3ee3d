//! Tests of whole clusters. They are built as a single test binary, because linking is slow.

mod determinism;
mod faults;
mod follow;
mod invariants;
mod links;
mod long;
mod outside;
mod quorum;
mod races;
mod roles;
mod routine;
mod rules;
mod scenarios;
mod script;
mod shell_scripts;
mod sites;
mod stock_clients;
mod stored;
mod strain;
mod terminal;

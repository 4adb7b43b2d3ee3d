//! The scenario language: commands, and how a line of text is parsed and printed.

pub mod command;
pub mod grammar;
pub mod limits;
pub mod print;
pub mod service;
pub mod size;

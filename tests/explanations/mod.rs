//! Tests of the answers to "why did this happen?": causal chains, contributing faults, and twins of a run.

mod causes;
mod outside_reports;
mod twins;
mod why;

//! Tests of the incident report, which is made from a cluster's metadata log.

mod random;
mod real_logs;

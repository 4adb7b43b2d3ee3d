//! Tests of what users type or paste to set up a cluster.

mod grammar;
mod paste;

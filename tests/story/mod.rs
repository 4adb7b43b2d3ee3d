//! Tests of the stories, their figures, and the questions.

mod build;
mod captions;
mod questions;

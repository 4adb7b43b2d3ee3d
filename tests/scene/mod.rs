//! Tests of what the page draws: the scene, its layout, and the views beside it.

mod elements;
pub(crate) mod health;
mod impact;
mod inside;
mod inside_groups;
mod large_application;
mod layout;
mod outside_cards;
mod refusals;
pub(crate) mod space_time;
mod strain;

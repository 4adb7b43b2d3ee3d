//! Turns a world into a picture: nodes, messages in flight, their layout, and the playback speed. Nothing here modifies a world.

pub mod caption;
pub mod complete;
pub mod compose;
pub mod control;
pub mod cursor;
pub mod difference;
pub mod director;
pub mod flight;
pub mod health;
pub mod inside;
pub mod journey;
pub mod layout;
pub mod losses;
pub mod measure;
pub mod memory;
pub mod metrics;
pub mod names;
pub mod narrator;
pub mod outside;
pub mod pacer;
pub mod path;
pub mod place;
pub mod pulse;
pub mod read;
pub mod refusal;
mod share;
pub mod space_time;
mod strain;
pub mod summary;
pub mod terminal;
pub mod theme;
pub mod timeline;
mod topics;
pub mod view;
pub mod waiting;

/// Computes `value * by / of` without intermediate overflow. The result saturates.
fn scaled(value: i64, by: i64, of: i64) -> i64 {
    let exact = i128::from(value) * i128::from(by) / i128::from(of);
    exact.clamp(i64::MIN.into(), i64::MAX.into()) as i64
}

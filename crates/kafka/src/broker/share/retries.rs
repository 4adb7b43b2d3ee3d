//! A retry queue with exponential backoff (`ExponentialBackoffManager`).

use crate::sim::{Micros, SECOND};
use serde::{Deserialize, Serialize};

const INITIAL_BACKOFF: Micros = SECOND;
const MAX_ATTEMPTS: u32 = 5;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct Retries<T>(Vec<Retry<T>>);

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct Retry<T> {
    at: Micros,
    attempts: u32,
    item: T,
}

impl<T> Default for Retries<T> {
    fn default() -> Retries<T> {
        Retries(Vec::new())
    }
}

impl<T> Retries<T> {
    /// Schedules a retry of an item. Returns the item in `Err` if `attempts` has reached `MAX_ATTEMPTS`.
    pub(super) fn add(&mut self, now: Micros, attempts: u32, what: T) -> Result<(), T> {
        if attempts >= MAX_ATTEMPTS {
            return Err(what);
        }
        self.0.push(Retry { at: now + (INITIAL_BACKOFF << attempts), attempts: attempts + 1, item: what });
        Ok(())
    }

    /// Removes and returns the items that are due, each with its attempt count.
    pub(super) fn take_due(&mut self, now: Micros) -> Vec<(T, u32)> {
        let (due, later) = std::mem::take(&mut self.0).into_iter().partition(|retry| retry.at <= now);
        self.0 = later;
        let due: Vec<Retry<T>> = due;
        due.into_iter().map(|retry| (retry.item, retry.attempts)).collect()
    }

    pub(super) fn next_due_at(&self) -> Option<Micros> {
        self.0.iter().map(|retry| retry.at).min()
    }
}

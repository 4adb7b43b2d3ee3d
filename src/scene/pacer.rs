//! Pauses simulated time until the caption has been read, so that a caption never describes an outdated state. Shared by the lab and the
//! front page's figures.

use crate::sim::Micros;

/// The caption on screen, with its remaining reading time.
#[derive(Clone, Debug)]
pub struct Pacer<C> {
    caption: Option<C>,
    /// The remaining reading time, in real microseconds.
    reading_time_left: Micros,
}

impl<C> Default for Pacer<C> {
    fn default() -> Self {
        Pacer { caption: None, reading_time_left: 0 }
    }
}

impl<C: PartialEq> Pacer<C> {
    pub fn caption(&self) -> Option<&C> {
        self.caption.as_ref()
    }

    /// Shows a caption that takes `reading_time` real microseconds to read. Showing the same caption again does not restart that time.
    pub fn show(&mut self, caption: C, reading_time: Micros) {
        if self.caption.as_ref() != Some(&caption) {
            *self = Pacer { caption: Some(caption), reading_time_left: reading_time };
        }
    }

    /// Replaces the caption with an updated version, such as one with a smaller countdown, without restarting the reading time.
    pub fn update(&mut self, caption: C) {
        self.caption = Some(caption);
    }

    /// The remaining reading time, in real microseconds.
    pub fn reading_time_left(&self) -> Micros {
        self.reading_time_left
    }

    /// Subtracts `real` microseconds from the remaining reading time.
    pub fn elapse(&mut self, real: Micros) {
        self.reading_time_left = (self.reading_time_left - real).max(0);
    }

    /// Marks the caption as read.
    pub fn skip(&mut self) {
        self.reading_time_left = 0;
    }

    pub fn is_read(&self) -> bool {
        self.reading_time_left == 0
    }

    /// Returns the instant at which playback must stop (for [`Player::limit`](crate::lab::player::Player::limit)), or `None` once the
    /// caption has been read. `last_true_at` is the last instant at which the caption is true.
    pub fn limit(&self, last_true_at: Micros) -> Option<Micros> {
        (!self.is_read()).then_some(last_true_at)
    }
}

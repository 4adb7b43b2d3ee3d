//! A view of a run's facts, indexed by fact number.

use crate::cluster::trace::TraceEntry;
use std::collections::VecDeque;
use std::ops::Range;
use std::rc::Rc;

/// The facts of a run up to some instant. Fact numbers are stable, even after the oldest facts have been dropped.
#[derive(Clone, Copy, Debug)]
pub struct Facts<'a> {
    retained: &'a VecDeque<Rc<TraceEntry>>,
    /// The number of the oldest retained fact.
    first: u64,
    /// One past the number of the last fact.
    end: u64,
}

impl<'a> Facts<'a> {
    /// A view of the first `count` retained facts. `forgotten` is the number of facts dropped before them.
    pub(super) fn new(known: &'a VecDeque<Rc<TraceEntry>>, forgotten: u64, count: usize) -> Facts<'a> {
        Facts { retained: known, first: forgotten, end: forgotten + count.min(known.len()) as u64 }
    }

    /// The number of the oldest retained fact.
    pub fn first_number(self) -> u64 {
        self.first
    }

    /// The number that the next fact will have.
    pub fn next_number(self) -> u64 {
        self.end
    }

    pub fn get(self, number: u64) -> Option<&'a Rc<TraceEntry>> {
        self.retained.get(number.checked_sub(self.first)? as usize).filter(|_| number < self.end)
    }

    /// The facts with these numbers, oldest first.
    pub(crate) fn range(self, numbers: Range<u64>) -> impl DoubleEndedIterator<Item = (u64, &'a Rc<TraceEntry>)> + Clone {
        let to = numbers.end.clamp(self.first, self.end);
        let from = numbers.start.clamp(self.first, to);
        let known = self.retained.range((from - self.first) as usize..(to - self.first) as usize);
        known.enumerate().map(move |(index, entry)| (from + index as u64, entry))
    }

    /// The facts from `number` on, oldest first.
    pub fn since(self, number: u64) -> impl DoubleEndedIterator<Item = (u64, &'a Rc<TraceEntry>)> + Clone {
        self.range(number..self.end)
    }

    /// The facts emitted in one simulation step.
    pub fn in_step(self, step: u64) -> impl Iterator<Item = (u64, &'a Rc<TraceEntry>)> {
        let before = self.retained.partition_point(|entry| entry.step < step);
        self.since(self.first + before as u64).take_while(move |(_, entry)| entry.step == step)
    }

    /// All facts, newest first.
    pub fn newest_first(self) -> impl Iterator<Item = &'a Rc<TraceEntry>> {
        self.since(0).rev().map(|(_, entry)| entry)
    }
}

//! The facts of a run by their numbers: what happened, for whoever asks what became of something or why.

use crate::world::trace::Entry;
use std::collections::VecDeque;
use std::ops::Range;
use std::rc::Rc;

/// The facts of a run up to some moment. Each keeps its number, although the oldest are forgotten in the end.
#[derive(Clone, Copy, Debug)]
pub struct Facts<'a> {
    known: &'a VecDeque<Rc<Entry>>,
    /// The number of the first that is known.
    first: u64,
    /// The number after the last.
    end: u64,
}

impl<'a> Facts<'a> {
    /// The first `count` facts that are known; `forgotten` facts came before them.
    pub(super) fn new(known: &'a VecDeque<Rc<Entry>>, forgotten: u64, count: usize) -> Facts<'a> {
        Facts { known, first: forgotten, end: forgotten + count.min(known.len()) as u64 }
    }

    /// The number of the first that is not forgotten.
    pub fn first(self) -> u64 {
        self.first
    }

    /// The number that the next fact will have.
    pub fn end(self) -> u64 {
        self.end
    }

    pub fn get(self, number: u64) -> Option<&'a Rc<Entry>> {
        self.known.get(number.checked_sub(self.first)? as usize).filter(|_| number < self.end)
    }

    /// Those with these numbers, oldest first.
    pub fn range(self, numbers: Range<u64>) -> impl DoubleEndedIterator<Item = (u64, &'a Rc<Entry>)> + Clone {
        let to = numbers.end.clamp(self.first, self.end);
        let from = numbers.start.clamp(self.first, to);
        let known = self.known.range((from - self.first) as usize..(to - self.first) as usize);
        known.enumerate().map(move |(index, entry)| (from + index as u64, entry))
    }

    /// Those from a number on, oldest first.
    pub fn since(self, number: u64) -> impl DoubleEndedIterator<Item = (u64, &'a Rc<Entry>)> + Clone {
        self.range(number..self.end)
    }

    /// Those of one step of the world.
    pub fn of_step(self, step: u64) -> impl Iterator<Item = (u64, &'a Rc<Entry>)> {
        let before = self.known.partition_point(|entry| entry.step < step);
        self.since(self.first + before as u64).take_while(move |(_, entry)| entry.step == step)
    }

    /// All of them, latest first.
    pub fn latest(self) -> impl Iterator<Item = &'a Rc<Entry>> {
        self.since(0).rev().map(|(_, entry)| entry)
    }
}

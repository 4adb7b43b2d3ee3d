//! A cursor over a run's facts that detects when the run was rewound or replaced.

use crate::cluster::trace::TraceEntry;
use crate::lab::facts::Facts;
use std::rc::Rc;

/// The position of a reader in a run's facts.
#[derive(Clone, Debug, Default)]
pub struct FactCursor {
    /// The number of the first unread fact.
    next: u64,
    last: Option<Rc<TraceEntry>>,
}

impl FactCursor {
    /// Whether the run was rewound or replaced, so that reading must start over.
    pub fn is_stale(&self, facts: Facts) -> bool {
        self.next_unread(facts).is_none()
    }

    /// Returns the unread facts with their numbers, and advances the cursor past them.
    pub fn read<'a>(&mut self, facts: Facts<'a>) -> impl Iterator<Item = (u64, &'a Rc<TraceEntry>)> + use<'a> {
        let unread = facts.since(self.next);
        *self = FactCursor::after(facts);
        unread
    }

    /// Creates a cursor whose first unread fact has the number `next`.
    pub fn before(next: u64) -> FactCursor {
        FactCursor { next, last: None }
    }

    /// Creates a cursor that has already read all of `facts`.
    pub fn after(facts: Facts) -> FactCursor {
        FactCursor { next: facts.next_number(), last: facts.newest_first().next().cloned() }
    }

    /// The number of the first unread fact. `None` if the run was rewound or replaced, so that reading must start over.
    pub fn next_unread(&self, facts: Facts) -> Option<u64> {
        // A different run may have the same number of facts, so also check that the last fact read is still the same object.
        let is_known = |last| self.last.as_ref().is_some_and(|known| Rc::ptr_eq(known, last));
        let is_last_known = || self.next.checked_sub(1).and_then(|last| facts.get(last)).is_some_and(is_known);
        ((facts.first_number()..=facts.next_number()).contains(&self.next) && (self.next == facts.first_number() || is_last_known()))
            .then_some(self.next)
    }
}

//! Judges what a run was to keep, by its account: kept or broken, with the proof and the instant.
//!
//! Whatever asks that uses this: a test run's report, the page, and the search for failures that break a promise. So it needs no text.

use super::account::{Again, Case, Client, Report};
use super::command::Promise;
use super::{World, describe};
use crate::sim::{Micros, SECOND};
use crate::world::script::answer_matches;

/// How a promise was kept or broken.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verdict {
    pub promise: Promise,
    pub is_kept: bool,
    /// How many records speak against it; of a kept promise, how many it was judged by.
    pub records: u64,
    /// The worst case, also of a promise that was kept in spite of it.
    pub worst: Option<Case>,
    /// Whether these records are missing before later ones. The worst case is the record behind the first hole.
    pub has_holes: bool,
    /// What was read again.
    pub again: Option<Again>,
    /// What the command answered in the end.
    pub answer: Vec<String>,
}

impl Verdict {
    /// The instant at which it was at its worst.
    pub fn at(&self) -> Option<Micros> {
        self.again.as_ref().map(|again| again.at).or_else(|| self.worst.as_ref().map(Case::at))
    }

    /// The number of the fact behind it.
    pub fn fact(&self) -> Option<u64> {
        self.again.as_ref().map(|again| again.fact).or_else(|| self.worst.as_ref()?.fact)
    }
}

impl Promise {
    /// What holds for every application that works with Kafka's guarantees. These count where a run has no promises of its own.
    pub const USUAL: [Promise; 3] = [Promise::NothingLost, Promise::StoredOnce, Promise::KeyOrder];

    /// Judges a run by its account and the world in which it ended.
    pub fn judge(&self, report: &Report, world: &World) -> Verdict {
        let worst = &report.worst;
        let acknowledged = || report.all(|tally| tally.acknowledged);
        let verdict = |wrong: u64, judged: u64, worst: &Option<Case>| {
            let (is_kept, records) = (wrong == 0, if wrong > 0 { wrong } else { judged });
            Verdict { promise: self.clone(), is_kept, records, worst: worst.clone(), has_holes: false, again: None, answer: Vec::new() }
        };
        let lasts_longer = |case: &Option<Case>, than: Micros| u64::from(case.as_ref().is_some_and(|case| case.lasts() > than));
        match self {
            Promise::NothingLost => verdict(report.lost(), acknowledged(), &worst.lost),
            Promise::NothingReadLost => {
                verdict(report.all(|tally| tally.lost_after_read), report.all(|tally| tally.read), &worst.lost_after_read)
            }
            Promise::StoredOnce => {
                verdict(report.all(|tally| tally.stored_twice), report.all(|tally| tally.retried.values().sum()), &worst.stored_twice)
            }
            Promise::KeyOrder if worst.hole.is_some() => {
                Verdict { has_holes: true, ..verdict(report.all(|tally| tally.holes), 0, &worst.hole) }
            }
            Promise::KeyOrder => {
                let wrong = report.independent().map(|client| client.tally.out_of_order).sum();
                verdict(wrong, acknowledged(), &worst.out_of_order)
            }
            Promise::ReadWithin(span) => verdict(lasts_longer(&worst.unread, *span), report.all(|tally| tally.read), &worst.unread),
            Promise::OnlineWithin(span) => verdict(lasts_longer(&worst.offline, *span), report.partitions.len() as u64, &worst.offline),
            Promise::ReadOnce => {
                let groups =
                    || report.clients.iter().filter(|client| matches!(client.client, Client::Group(_))).map(|client| &client.tally);
                let verdict = verdict(groups().map(|tally| tally.read_twice).sum(), groups().map(|tally| tally.read).sum(), &None);
                Verdict { again: worst.read_twice.clone(), ..verdict }
            }
            Promise::Answer { what, answer: expected } => {
                let answer = describe::describe(world, what);
                Verdict { is_kept: answer_matches(expected, &answer), answer, ..verdict(0, 0, &None) }
            }
        }
    }

    /// Whether it says nothing of a run without consumers.
    pub fn needs_readers(&self) -> bool {
        matches!(self, Promise::NothingReadLost | Promise::ReadWithin(_) | Promise::ReadOnce)
    }

    /// How long a run has to go on after its last act, until it is certain whether the promise is kept.
    pub fn patience(&self) -> Micros {
        match self {
            Promise::ReadWithin(span) | Promise::OnlineWithin(span) => *span,
            // The cluster settles.
            Promise::Answer { .. } => SECOND,
            _ => 0,
        }
    }
}

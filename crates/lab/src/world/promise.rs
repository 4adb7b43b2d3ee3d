//! Evaluates a run's promises from its `ClientAccounting`. Each verdict says whether the promise was kept, with the evidence and its time.
//!
//! This module returns data and no text, because test reports, the page and the fault search all share it.

use super::account::{ClientImpactReport, ReportedClient, Reread, WorstCase};
use super::command::Promise;
use super::{World, describe};
use crate::sim::{Micros, SECOND};
use crate::world::script::answer_matches;

/// Whether a promise was kept, with the evidence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PromiseVerdict {
    pub promise: Promise,
    pub is_kept: bool,
    /// For a broken promise, the number of violating records. For a kept promise, the number of records checked.
    pub records: u64,
    /// The worst case, which may be set even if the promise was kept.
    pub worst: Option<WorstCase>,
    /// Whether `records` counts holes. A hole is a failed record that is missing although later records were acknowledged. If this flag is
    /// set, `worst` is the record after the first hole.
    pub has_holes: bool,
    /// The largest range of records that was read twice.
    pub again: Option<Reread>,
    /// For [`Promise::Answer`], the output of `describe` at the end of the run.
    pub answer: Vec<String>,
}

impl PromiseVerdict {
    /// The instant of the worst case.
    pub fn worst_case_time(&self) -> Option<Micros> {
        self.again.as_ref().map(|again| again.at).or_else(|| self.worst.as_ref().map(WorstCase::at))
    }

    /// The number of the fact that shows the worst case.
    pub fn worst_case_fact(&self) -> Option<u64> {
        self.again.as_ref().map(|again| again.fact).or_else(|| self.worst.as_ref()?.fact)
    }
}

impl Promise {
    /// The promises that are checked if a run declares none. They cover the Kafka guarantees that every application relies on.
    pub(crate) const DEFAULTS: [Promise; 3] = [Promise::NothingLost, Promise::StoredOnce, Promise::KeyOrder];

    /// Evaluates the promise against a run's report and its final world.
    pub(crate) fn evaluate(&self, report: &ClientImpactReport, world: &World) -> PromiseVerdict {
        let worst = &report.worst;
        let acknowledged = || report.total(|tally| tally.acknowledged);
        let verdict = |wrong: u64, judged: u64, worst: &Option<WorstCase>| {
            let (is_kept, records) = (wrong == 0, if wrong > 0 { wrong } else { judged });
            PromiseVerdict {
                promise: self.clone(),
                is_kept,
                records,
                worst: worst.clone(),
                has_holes: false,
                again: None,
                answer: Vec::new(),
            }
        };
        let lasts_longer = |case: &Option<WorstCase>, than: Micros| u64::from(case.as_ref().is_some_and(|case| case.duration() > than));
        match self {
            Promise::NothingLost => verdict(report.lost_count(), acknowledged(), &worst.lost),
            Promise::NothingReadLost => {
                verdict(report.total(|tally| tally.lost_after_read), report.total(|tally| tally.read), &worst.lost_after_read)
            }
            Promise::StoredOnce => {
                verdict(report.total(|tally| tally.stored_twice), report.total(|tally| tally.retried.values().sum()), &worst.stored_twice)
            }
            Promise::KeyOrder if worst.hole.is_some() => {
                PromiseVerdict { has_holes: true, ..verdict(report.total(|tally| tally.holes), 0, &worst.hole) }
            }
            Promise::KeyOrder => {
                let wrong = report.top_level_clients().map(|client| client.tally.out_of_order).sum();
                verdict(wrong, acknowledged(), &worst.out_of_order)
            }
            Promise::ReadWithin(span) => verdict(lasts_longer(&worst.unread, *span), report.total(|tally| tally.read), &worst.unread),
            Promise::OnlineWithin(span) => verdict(lasts_longer(&worst.offline, *span), report.partitions.len() as u64, &worst.offline),
            Promise::ReadOnce => {
                let groups =
                    || report.clients.iter().filter(|client| matches!(client.client, ReportedClient::Group(_))).map(|client| &client.tally);
                let verdict = verdict(groups().map(|tally| tally.read_twice).sum(), groups().map(|tally| tally.read).sum(), &None);
                PromiseVerdict { again: worst.read_twice.clone(), ..verdict }
            }
            Promise::Answer { what, answer: expected } => {
                let answer = describe::describe(world, what);
                PromiseVerdict { is_kept: answer_matches(expected, &answer), answer, ..verdict(0, 0, &None) }
            }
        }
    }

    /// Whether the promise is meaningful only for a run with consumers.
    pub fn needs_readers(&self) -> bool {
        matches!(self, Promise::NothingReadLost | Promise::ReadWithin(_) | Promise::ReadOnce)
    }

    /// How long a run must continue after its last action before the verdict is certain.
    pub fn required_wait(&self) -> Micros {
        match self {
            Promise::ReadWithin(span) | Promise::OnlineWithin(span) => *span,
            // Give the cluster time to settle.
            Promise::Answer { .. } => SECOND,
            _ => 0,
        }
    }
}

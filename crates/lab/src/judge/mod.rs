//! The judge: decides whether a run has kept its promises, and measures what its clients experienced.
//!
//! 1. A [`Recorder`] turns the facts of a run into a history of operations.
//! 2. [`settle`] lets a fork of the run recover from its faults.
//! 3. A [`Judgement`] reads the logs to their end, and checks each promise as a predicate on the history and those logs.
//!
//! The predicates see no simulator and no library's name. A wrong verdict is a reason to correct a definition, or to list a limit in
//! `docs/reference/promises.md`. It is no reason for another [`Gap`].

mod history;
mod impact;
mod index;
mod logs;
mod promises;
mod readings;
mod recorder;
mod report;
mod settle;
mod timeline;
mod verdict;

pub use history::Flaw;
pub use recorder::Recorder;
pub use report::{ClientErrorCount, ClientImpactReport, ClientReport, ClientStats, ClientWait, Note, ReportedClient, Reread};
pub use settle::{Settled, settle};
pub use timeline::ActivityTimeline;
pub use verdict::{Gap, Harm, Outcome, Verdict, Witness};

use crate::language::command::Promise;
use crate::scenario::script::answer_matches;
use crate::world::{World, describe};
use index::Index;
use readings::Reading;

impl Promise {
    /// The promises that are checked if a run declares none. Every correct at-least-once or exactly-once application keeps them.
    pub const DEFAULTS: [Promise; 6] =
        [Promise::NothingLost, Promise::KeyOrder, Promise::ReadAll, Promise::NoAbortedRead, Promise::AllOrNothing, Promise::EffectOnce];
}

/// The verdicts and statistics of a run as it stands. Those of a [`Settled`] run are final.
pub struct Judgement<'a> {
    recorder: &'a Recorder,
    world: &'a World,
    index: Index<'a>,
    readings: Vec<Reading>,
}

impl<'a> Judgement<'a> {
    /// Judges the run that `recorder` has followed up to `world`. This takes time in proportion to the number of records.
    pub fn new(recorder: &'a Recorder, world: &'a World) -> Judgement<'a> {
        let history = &recorder.history;
        let index = Index::new(history, &logs::read(history, world), logs::stalls(world, history.ended_at.unwrap_or(world.now)), world.now);
        Judgement { recorder, world, readings: readings::collect(&index), index }
    }

    /// Takes the notes of the report and the output of `describe` from the world in which the run had ended before it settled.
    pub fn ended_in(self, world: &'a World) -> Judgement<'a> {
        Judgement { world, ..self }
    }

    /// Checks a promise.
    pub fn verdict(&self, promise: &Promise) -> Verdict {
        let verdict = Verdict::new(promise, promises::check(promise, &self.index, &self.readings), self.recorder.history.ended_at);
        match (promise, self.recorder.flaw(self.world)) {
            (Promise::Answer { what, answer: expected }, _) => {
                let answer = describe::describe(self.world, what);
                let outcome = if answer_matches(expected, &answer) { Outcome::Kept } else { Outcome::Broken };
                Verdict { outcome, answer, gap: None, ..verdict }
            }
            // A replay that has diverged can show harm that did not happen in the recorded run.
            (_, Some(flaw)) if flaw == Flaw::ReplayedDifferently || verdict.outcome != Outcome::Broken => {
                Verdict::not_tested(promise, Gap::PartialRecording)
            }
            _ => verdict,
        }
    }
}

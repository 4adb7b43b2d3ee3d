//! A run in which the search found a broken promise, prepared for replay together with its chain of causes.

use crate::app::stage::why::ChainLine;
use kafka_playground::lab::link::{LinkError, checked_link};
use kafka_playground::lab::player::Player;
use kafka_playground::lab::why::{CauseKind, CauseStep, cause_chain};
use kafka_playground::lab::{Lab, RecordedCommand};
use kafka_playground::language::command::{Command, Promise};
use kafka_playground::search::schedule::ReportedRun;
use kafka_playground::text::search::{describe_violation, describe_violation_evidence, found_run_name};
use kafka_playground::text::{Lang, Rich};
use std::rc::Rc;

pub(super) struct FoundRun {
    /// The run's player. Its playhead is at the search's start time.
    pub(super) player: Player,
    pub(super) name: String,
    pub(super) view: Rc<FoundView>,
}

#[derive(PartialEq)]
pub(crate) struct FoundView {
    pub(super) headline: String,
    pub(super) proof: Rich,
    /// The chain of causes. While the run is displayed, its steps are also numbered on the scene and the timeline.
    pub(super) steps: Rc<Vec<ChainLine>>,
}

impl FoundRun {
    /// Simulates the found scenario and explains it. `first` is the index of the first command that the search added.
    pub(super) fn new(lang: Lang, run: &ReportedRun, promise: &Promise, first: usize) -> Option<FoundRun> {
        let mut player = Player::open(&run.scenario).ok()?;
        // Ignore records that were lost before the search began.
        let (lab, before) = (&player.lab, player.lab.world_before(first)?);
        let review = lab.review_since(&before);
        let question = review.why_target(promise);
        let mut moments: Vec<CauseStep> =
            question.into_iter().flat_map(|question| cause_chain(lab, &question)).map(without_delay).collect();
        // Add any commands from the search that are missing from the chain of causes. The chain may be empty, or may omit a fault that only
        // enabled another fault.
        let others = commands_from(lab, first).into_iter().map(without_delay).filter(|moment| match &moment.what {
            CauseKind::Command(command) => {
                moments.is_empty() || command.is_fault() && !moments.iter().any(|known| known.what == moment.what)
            }
            _ => false,
        });
        let others: Vec<CauseStep> = others.collect();
        moments.extend(others);
        moments.sort_by_cached_key(|moment| moment.at);
        let view = FoundView {
            headline: describe_violation(lang, promise, run),
            proof: describe_violation_evidence(lang, promise, &review, lab.world()),
            steps: Rc::new(moments.into_iter().map(|moment| ChainLine::scripted(lang, lab.world(), &moment)).collect()),
        };
        player.lab.seek_command(first);
        Some(FoundRun { player, name: found_run_name(lang, &run.steps), view: Rc::new(view) })
    }

    /// The URL fragment that opens this run.
    pub(super) fn link(&self) -> Result<String, LinkError> {
        checked_link(&self.player.lab, &self.name, "")
    }
}

/// The commands from index `first` on, ordered by when they take effect.
fn commands_from(lab: &Lab, first: usize) -> Vec<CauseStep> {
    let delay = |command: &Command| if let Command::After { delay, .. } = command { *delay } else { 0 };
    let moment =
        |(_, given): (_, &RecordedCommand)| CauseStep { at: given.when.at + delay(&given.command), ..CauseStep::from_command(lab, given) };
    let mut moments: Vec<CauseStep> = lab.user_actions(first).map(moment).collect();
    moments.sort_by_cached_key(|moment| moment.at);
    moments
}

/// Unwraps an `after` command. The delay is redundant, because the chain of causes lists the command at the time at which it takes effect.
fn without_delay(moment: CauseStep) -> CauseStep {
    let CauseKind::Command(given) = &moment.what else { return moment };
    let Command::After { command, .. } = &**given else { return moment };
    CauseStep { what: CauseKind::Command(command.clone()), ..moment }
}

//! Carries out a form's input, unless Kafka would refuse it.

use crate::app::act::{Act, FormStatus, RunAct, Submission};
use crate::app::panels::selection::configure::config_routine;
use crate::app::screen::Screen;
use kafka_playground::language::command::Command;
use kafka_playground::scenario::error::LineError;
use kafka_playground::scene::refusal::{InputRefusal, check_commands, check_draft};
use yew::Callback;

/// Carries out a submission. `reply` is told what becomes of it.
pub(super) fn submit(screen: &mut Screen, submission: Submission, reply: &Callback<FormStatus>) {
    if let Err(refusal) = try_submit(screen, submission, reply) {
        reply.emit(FormStatus::Refused(refusal));
    }
}

fn try_submit(screen: &mut Screen, submission: Submission, reply: &Callback<FormStatus>) -> Result<(), InputRefusal> {
    let routine = match submission {
        Submission::Commands(routine) => routine,
        Submission::Line(line) => [Command::parse(&line).map_err(|error| InputRefusal::Line(LineError::Unreadable(error)))?].into(),
        Submission::Configure { of, name, value } => config_routine(screen.run.session.borrow().player.lab.world(), &of, &name, &value),
        Submission::Cluster(draft) => {
            check_draft(&draft)?;
            screen.ui.on.emit(Act::Run(RunAct::New(draft.scenario().into())));
            return Ok(());
        }
    };
    check_commands(screen.run.session.borrow().player.lab.world(), routine.commands())?;
    reply.emit(FormStatus::Waiting);
    screen.run.continue_routine(routine, Some(reply.clone()));
    Ok(())
}

//! Runs a scenario: applies each command at its timestamp, or as soon as the previous commands have completed.

use super::Lab;
use crate::cluster::apply::{CommandId, Refusal};
use crate::cluster::trace::TraceEntry;
use crate::judge::Recorder;
use crate::language::command::{Command, When};
use crate::language::limits::SentVolume;
use crate::scenario::error::{LineError, ScenarioError};
use crate::scenario::script::{Script, ScriptStep};
use crate::sim::Micros;
use crate::world::World;
use std::collections::VecDeque;

/// The default step budget of a run. Using it up takes seconds of real time, even in a browser.
pub const DEFAULT_STEP_BUDGET: u64 = 10_000_000;

/// The number of steps charged to the budget for each record that a command sends. Without this charge, one short command could send an
/// unlimited number of records.
const STEPS_PER_RECORD: u64 = 100;

/// The number of steps that each recorded request of a real client adds to the budget, so that the budget grows with a recording.
const STEPS_PER_RECORDED_REQUEST: u64 = 200;

/// The simulation that a scenario runs in: a [`World`], or a [`Lab`] that records one.
pub trait ScenarioTarget {
    fn world(&self) -> &World;
    fn apply(&mut self, command: &Command) -> Result<CommandId, Refusal>;
    fn take_answer(&mut self, id: CommandId) -> Option<Vec<String>>;
    fn step(&mut self) -> bool;
    fn idle_to(&mut self, at: Micros);
}

impl ScenarioTarget for World {
    fn world(&self) -> &World {
        self
    }

    fn apply(&mut self, command: &Command) -> Result<CommandId, Refusal> {
        self.apply(command)
    }

    fn take_answer(&mut self, id: CommandId) -> Option<Vec<String>> {
        self.take_answer(id)
    }

    fn step(&mut self) -> bool {
        self.step()
    }

    fn idle_to(&mut self, at: Micros) {
        self.idle_to(at);
    }
}

impl ScenarioTarget for Lab {
    fn world(&self) -> &World {
        self.world()
    }

    fn apply(&mut self, command: &Command) -> Result<CommandId, Refusal> {
        self.apply(command)
    }

    fn take_answer(&mut self, id: CommandId) -> Option<Vec<String>> {
        self.take_answer(id)
    }

    fn step(&mut self) -> bool {
        self.step()
    }

    fn idle_to(&mut self, at: Micros) {
        self.idle_to(at);
    }
}

/// Applies commands one after another, each when it is due.
#[derive(Clone, Debug)]
pub struct Runner<T> {
    pub target: T,
    /// The output of each command, in order. The list ends before the first command that has not completed.
    pub answers: Vec<Vec<String>>,
    /// The commands whose output has not been collected yet.
    waiting: VecDeque<CommandId>,
    step_budget: u64,
    steps_left: u64,
    sent_at_start: SentVolume,
}

impl<T: ScenarioTarget> Runner<T> {
    /// Creates a runner with a budget of `steps` steps.
    pub fn new(target: T, steps: u64) -> Runner<T> {
        let sent_at_start = target.world().sent;
        Runner { target, answers: Vec::new(), waiting: VecDeque::new(), step_budget: steps, steps_left: steps, sent_at_start }
    }

    /// Runs a whole scenario.
    ///
    /// # Errors
    /// Returns the line number and the reason if a command is rejected or the step budget runs out.
    pub fn run(&mut self, script: &Script) -> Result<(), ScenarioError> {
        let mut line = 1;
        for (index, step) in script.steps.iter().enumerate() {
            self.run_until(step.when).map_err(|why| why.at_line(line))?;
            line = step.line_no;
            self.apply(&step.command).map_err(|why| refused_client(&script.steps[..index], &why).unwrap_or(why.at_line(line)))?;
        }
        self.run_until(script.end).map_err(|why| why.at_line(line))?;
        // Commands can still be pending here only if the scenario ends with a timestamp.
        self.answers.extend(self.waiting.drain(..).map(|id| self.target.take_answer(id).unwrap_or_default()));
        Ok(())
    }

    /// Applies a command immediately.
    pub fn apply(&mut self, command: &Command) -> Result<(), LineError> {
        let records = match command {
            Command::Send { send, .. } | Command::Produce { send, .. } => send.count.unwrap_or(1),
            _ => 0,
        };
        if let Command::Outside(_) = command {
            self.steps_left = self.steps_left.saturating_add(STEPS_PER_RECORDED_REQUEST);
        }
        self.spend(u64::from(records) * STEPS_PER_RECORD)?;
        self.waiting.push_back(self.target.apply(command).map_err(LineError::Refused)?);
        Ok(())
    }

    /// Simulates up to the position `when`, unless the run is already past it. If `when` is `None`, simulates until every command has
    /// completed.
    pub fn run_until(&mut self, when: Option<When>) -> Result<(), LineError> {
        self.take_answers();
        if let Some(when) = when {
            while self.target.world().is_due_before(when) {
                self.step()?;
            }
            self.target.idle_to(when.at);
            return Ok(());
        }
        while !self.waiting.is_empty() {
            self.step()?;
            self.take_answers();
        }
        Ok(())
    }

    fn take_answers(&mut self) {
        while let Some(answer) = self.waiting.front().and_then(|id| self.target.take_answer(*id)) {
            self.answers.push(answer);
            self.waiting.pop_front();
        }
    }

    fn step(&mut self) -> Result<(), LineError> {
        self.spend(0)?;
        if self.target.step() { Ok(()) } else { Err(LineError::NoAnswer { steps: self.step_budget }) }
    }

    /// Charges the budget for one simulation step or command, plus `steps` extra steps.
    fn spend(&mut self, steps: u64) -> Result<(), LineError> {
        // Each step or command scans all pending commands, so its cost grows with their number.
        let steps = steps + self.target.world().pending_command_count().max(1) as u64;
        self.steps_left = self.steps_left.checked_sub(steps).ok_or(LineError::NoAnswer { steps: self.step_budget })?;
        self.target.world().sent.exceeded_limit(self.sent_at_start).map_or(Ok(()), |limit| Err(LineError::TooLarge(limit)))
    }
}

/// If a command fails because its client never started, returns the error in that client's configuration, at the line that has it.
fn refused_client(earlier: &[ScriptStep], error: &LineError) -> Option<ScenarioError> {
    let LineError::Refused(Refusal::Unknown { found, .. }) = error else { return None };
    let opening = earlier.iter().rfind(|step| match &step.command {
        Command::Producer { producer: name, .. } | Command::Consumer { consumer: name, .. } | Command::Share { consumer: name, .. } => {
            **name == **found
        }
        _ => false,
    })?;
    Some(LineError::Refused(Refusal::Config(opening.command.config_error()?)).at_line(opening.line_no))
}

/// The result of running a scenario.
#[derive(Clone, Debug)]
pub struct ScenarioResult {
    /// The scenario, up to the first line that cannot be parsed.
    pub script: Option<Script>,
    /// The output of each executed command.
    pub answers: Vec<Vec<String>>,
    pub facts: Vec<TraceEntry>,
    /// The world at the end.
    pub world: World,
    /// The line at which the run stopped, and why. `None` if it ran to the end.
    pub stopped: Option<ScenarioError>,
}

/// Runs the scenario `text` in a new world. An unparsable line stops the run only when it is reached, so earlier answers are kept.
pub fn run(text: &str) -> ScenarioResult {
    run_with_budget(DEFAULT_STEP_BUDGET, text)
}

/// Like [`run`], but with a budget of `steps` instead of [`DEFAULT_STEP_BUDGET`].
pub fn run_with_budget(steps: u64, text: &str) -> ScenarioResult {
    let mut unreadable = None;
    let script = Script::parse(text).or_else(|error| {
        // Running the first part of a scenario that is too large would take long.
        let line = if matches!(error.cause, LineError::TooLarge(_)) { 1 } else { error.line };
        unreadable = Some(error);
        Script::parse_above(text, line)
    });
    let script = script.ok();
    let mut runner = Runner::new(World::new(), steps);
    let stopped = script.as_ref().and_then(|script| runner.run(script).err()).or(unreadable);
    let Runner { target: mut world, answers, .. } = runner;
    let stopped = stopped.or_else(|| world.created.is_none().then(|| LineError::Refused(Refusal::ClusterFirst).at_line(1)));
    ScenarioResult { script, answers, facts: world.drain_facts(), world, stopped }
}

impl World {
    /// Runs a scenario, and returns the world at its end. The facts reported until then are dropped.
    ///
    /// # Errors
    /// Returns the first line that cannot be parsed, is refused or does not finish. A scenario without `cluster` fails at line 1.
    pub fn from_scenario(scenario: &str) -> Result<World, ScenarioError> {
        run(scenario).into_world()
    }
}

impl ScenarioResult {
    /// The history of the whole scenario.
    pub fn recorder(&self) -> Recorder {
        let mut recorder = Recorder::default();
        recorder.on_facts(&self.world, &self.facts);
        recorder
    }

    /// The world at the end of the scenario.
    ///
    /// # Errors
    /// See [`World::from_scenario`].
    pub fn into_world(self) -> Result<World, ScenarioError> {
        match self.stopped {
            Some(error) => Err(error),
            None => Ok(self.world),
        }
    }
}

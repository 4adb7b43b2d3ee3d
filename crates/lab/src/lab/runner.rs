//! Runs a scenario: gives each command at its instant, or when those before it have their answers.

use crate::world::error::{LineError, ScenarioError};
use super::Lab;
use crate::sim::Micros;
use crate::world::World;
use crate::world::apply::{CommandId, Refusal};
use crate::world::command::{Command, When};
use crate::world::script::Script;
use crate::world::trace::Entry;
use std::collections::VecDeque;

/// The most steps a run takes by default: seconds of real time, in a browser too.
pub const STEPS: u64 = 10_000_000;

/// What each record costs that a command sends, in steps. A short line can send many.
const RECORD: u64 = 100;

/// What a scenario runs in: a world, or a lab that records one.
pub trait Target {
    fn world(&self) -> &World;
    fn apply(&mut self, command: &Command) -> Result<CommandId, Refusal>;
    fn take_answer(&mut self, id: CommandId) -> Option<Vec<String>>;
    fn step(&mut self) -> bool;
    fn idle_to(&mut self, at: Micros);
}

impl Target for World {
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

impl Target for Lab {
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

/// Gives commands one after another, each when it is due.
#[derive(Clone, Debug)]
pub struct Runner<T> {
    pub target: T,
    /// In the order of the commands, as far as every one has come.
    pub answers: Vec<Vec<String>>,
    /// The commands without an answer yet.
    waiting: VecDeque<CommandId>,
    steps: u64,
    /// How much more it may do, in steps.
    left: u64,
}

impl<T: Target> Runner<T> {
    /// A runner that stops after so many steps.
    pub fn new(target: T, steps: u64) -> Runner<T> {
        Runner { target, answers: Vec::new(), waiting: VecDeque::new(), steps, left: steps }
    }

    /// Runs a whole scenario. If it stops early, says at which line and why.
    pub fn run(&mut self, script: &Script) -> Result<(), ScenarioError> {
        let mut line = 1;
        for step in &script.steps {
            self.run_until(step.when).map_err(|why| why.at(line))?;
            line = step.line_no;
            self.give(&step.command).map_err(|why| why.at(line))?;
        }
        self.run_until(script.end).map_err(|why| why.at(line))?;
        // Only a run that ends at an instant can leave commands without an answer.
        self.answers.extend(self.waiting.drain(..).map(|id| self.target.take_answer(id).unwrap_or_default()));
        Ok(())
    }

    /// Gives a command at once.
    pub fn give(&mut self, command: &Command) -> Result<(), LineError> {
        let records = match command {
            Command::Send { send, .. } | Command::Produce { send, .. } => send.count.unwrap_or(1),
            _ => 0,
        };
        self.spend(u64::from(records) * RECORD)?;
        self.waiting.push_back(self.target.apply(command).map_err(LineError::Refused)?);
        Ok(())
    }

    /// Lets time run up to an instant or, without one, until every command has its answer. If the instant has passed, time stands still.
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
        if self.target.step() { Ok(()) } else { Err(LineError::NoAnswer { steps: self.steps }) }
    }

    /// Takes the cost of a step or command off what is left, and `steps` more.
    fn spend(&mut self, steps: u64) -> Result<(), LineError> {
        // Each looks at all commands that wait for their answers.
        let steps = steps + self.target.world().waiting().max(1) as u64;
        self.left = self.left.checked_sub(steps).ok_or(LineError::NoAnswer { steps: self.steps })?;
        Ok(())
    }
}

/// The outcome of a scenario.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The scenario, up to the first line that cannot be parsed.
    pub script: Option<Script>,
    /// One for each command that was done.
    pub answers: Vec<Vec<String>>,
    pub facts: Vec<Entry>,
    /// The world at the end.
    pub world: World,
    /// The line where it stopped and why; `None` if it ran to its end.
    pub stopped: Option<ScenarioError>,
}

/// Runs the scenario `text` in a new world. An unparsable line stops the run only when it is reached, so earlier answers are kept.
pub fn run(text: &str) -> Outcome {
    run_within(STEPS, text)
}

/// The same, with a limit other than [`STEPS`].
pub fn run_within(steps: u64, text: &str) -> Outcome {
    let mut unreadable = None;
    let script = Script::parse(text).or_else(|error| {
        let before: String = text.split_inclusive('\n').take(error.line.saturating_sub(1)).collect();
        unreadable = Some(error);
        Script::parse(&before)
    });
    let script = script.ok();
    let mut runner = Runner::new(World::new(), steps);
    let stopped = script.as_ref().and_then(|script| runner.run(script).err()).or(unreadable);
    let Runner { target: mut world, answers, .. } = runner;
    Outcome { script, answers, facts: world.drain_facts(), world, stopped }
}

impl World {
    /// Runs a scenario, and returns the world at its end. The facts reported until then are dropped.
    ///
    /// # Errors
    /// The first line that cannot be parsed, is refused or does not finish. A scenario without `cluster` fails at line 1.
    pub fn from_scenario(scenario: &str) -> Result<World, ScenarioError> {
        let Outcome { world, stopped, .. } = run(scenario);
        match stopped {
            Some(error) => Err(error),
            None if world.created.is_none() => Err(LineError::Refused(Refusal::ClusterFirst).at(1)),
            None => Ok(world),
        }
    }
}

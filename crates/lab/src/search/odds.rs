//! "How likely is it?" Many runs of one plan, such as a rolling restart. In each, whoever carries it out is a little faster or slower. Some lose a
//! record, and by when.

use super::SearchError;
use super::report::Share;
use super::traffic::streams;
use crate::lab::routine::{OUTAGE, Routine};
use crate::sim::rng::Rng;
use crate::sim::{EPOCH, Micros, SECOND};
use crate::world::World;
use crate::world::account::lost;
use crate::world::apply::CommandId;
use crate::world::command::{Command, TopicPartition, When};
use crate::world::fate::OffsetAndEpoch;
use serde::{Deserialize, Serialize};
use std::fmt::Write;

/// How long people and their tools take at most until they give the next command.
const HESITATION: Micros = SECOND;
/// How long a run goes on after its last command: until the last broker has caught up, and others have taken over.
const AFTERWARDS: Micros = 10 * SECOND;
/// How many continuations of a run are tried from an instant.
pub const FORKS: u64 = 20;

/// What is done in every run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    RollingRestart,
    /// All brokers of this rack are killed, and start again after a while.
    RackOutage(String),
}

/// What is done in every run, and what is sent meanwhile.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    pub event: Event,
    /// How many records a second the [`streams`] have; with `None`, producers go on as they are.
    pub rate: Option<u32>,
}

impl Plan {
    /// A rolling restart while clients go on as they do.
    pub const RESTART: Plan = Plan { event: Event::RollingRestart, rate: None };

    fn routine(&self, world: &World) -> Routine {
        let event = match &self.event {
            Event::RollingRestart => Routine::rolling_restart(world, &Vec::new()),
            Event::RackOutage(rack) => Routine::rack_outage(world, rack, OUTAGE).then([Command::Wait { duration: OUTAGE }].into()),
        };
        self.rate.into_iter().flat_map(|count| streams(world, count)).collect::<Routine>().then(event)
    }
}

/// How a run of the plan went.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    /// The same number gives the same run.
    pub number: u64,
    /// When it lost the first record that it never got back, since the run began.
    pub lost_at: Option<Micros>,
    /// The whole run, to be opened like any other.
    pub scenario: String,
}

type Lost = Vec<(TopicPartition, OffsetAndEpoch)>;

#[derive(Clone, Debug)]
struct Attempt {
    world: World,
    plan: Routine,
    rng: Rng,
    given: Vec<(When, Command)>,
    waits_for: Option<CommandId>,
    /// When the next command is given or, if there is none, the run ends.
    next_at: Micros,
    /// Whether every command was given.
    is_done: bool,
    lost_at: Option<Micros>,
}

/// Runs a plan again and again, from the end of a scenario on.
#[derive(Clone, Debug)]
pub struct Odds {
    scenario: String,
    base: World,
    lost: Lost,
    plan: Routine,
    share: Share,
    attempt: Option<Attempt>,
    outcomes: Vec<Outcome>,
}

impl Odds {
    /// Prepares one share of the runs.
    ///
    /// # Errors
    /// A line of the scenario.
    pub fn new(scenario: &str, plan: &Plan, share: Share) -> Result<Odds, SearchError> {
        let base = World::from_scenario(scenario)?;
        let (lost, plan) = (lost(&base), plan.routine(&base));
        Ok(Odds { scenario: scenario.to_owned(), lost, base, plan, share, attempt: None, outcomes: Vec::new() })
    }

    /// The world in which all runs begin.
    pub(super) fn base(&self) -> &World {
        &self.base
    }

    /// Those of the runs that have ended.
    pub fn outcomes(&self) -> &[Outcome] {
        &self.outcomes
    }

    /// Goes on for at most so many steps.
    pub fn advance(&mut self, steps: usize) {
        let number = self.share.index + self.outcomes.len() as u64 * self.share.of;
        let attempt = self.attempt.get_or_insert_with(|| Attempt::new(&self.base, &self.plan, number));
        for _ in 0..steps {
            if attempt.step(&self.lost) {
                continue;
            }
            let mut scenario = format!("{}\n", self.scenario.trim_end());
            // Writing into a String cannot fail.
            attempt.given.iter().for_each(|(when, command)| _ = writeln!(scenario, "{when} {command}"));
            _ = writeln!(scenario, "{}", When { at: attempt.world.now, steps: None });
            self.outcomes.push(Outcome { number, lost_at: attempt.lost_at.map(|at| at - EPOCH), scenario });
            self.attempt = None;
            return;
        }
    }

    /// From when on nothing could save the first record that a run has lost: each of [`FORKS`] continuations loses it too. This is counted, and
    /// takes as long as some ten runs.
    pub fn decided_at(&self, outcome: &Outcome) -> Option<Micros> {
        let mut turn = self.turn(outcome)?;
        while self.narrow(&mut turn) {}
        Some(turn.at)
    }

    /// Begins to look for that instant, portion by portion.
    pub(super) fn turn(&self, outcome: &Outcome) -> Option<PointOfNoReturn> {
        let lost_at = outcome.lost_at? + EPOCH;
        let mut run = Attempt::new(&self.base, &self.plan, outcome.number);
        let mut steps = 0;
        while run.world.now < lost_at || run.lost_at.is_none() {
            run.step(&self.lost).then(|| steps += 1)?;
        }
        let record = lost(&run.world).into_iter().find(|record| !self.lost.contains(record))?;
        let turn = PointOfNoReturn { number: outcome.number, lost_at, record, open: 0, decided: steps, at: run.world.now - EPOCH };
        self.is_decided(&turn, steps).map(|at| PointOfNoReturn { at, ..turn })
    }

    /// Halves the stretch in which the instant can be. False once it is known.
    pub(super) fn narrow(&self, turn: &mut PointOfNoReturn) -> bool {
        if turn.open + 1 >= turn.decided {
            return false;
        }
        // Whatever is decided stays so.
        let middle = (turn.open + turn.decided) / 2;
        match self.is_decided(turn, middle) {
            Some(at) => (turn.decided, turn.at) = (middle, at),
            None => turn.open = middle,
        }
        true
    }

    /// When so many steps of the run were done, if every continuation from there loses the record.
    fn is_decided(&self, turn: &PointOfNoReturn, after: usize) -> Option<Micros> {
        let mut run = Attempt::new(&self.base, &self.plan, turn.number);
        (0..after).for_each(|_| _ = run.step(&self.lost));
        let loses = |number| {
            let mut fork = run.fork(number);
            let is_lost = |fork: &Attempt| fork.lost_at.is_some() && lost(&fork.world).contains(&turn.record);
            // Who hesitates longer loses it later.
            while fork.world.now < turn.lost_at + 2 * HESITATION && !is_lost(&fork) && fork.step(&self.lost) {}
            is_lost(&fork)
        };
        (0..FORKS).all(loses).then_some(run.world.now - EPOCH)
    }
}

/// The instant from which on nothing could save a record, as far as it is known.
#[derive(Clone, Debug)]
pub(super) struct PointOfNoReturn {
    number: u64,
    lost_at: Micros,
    record: (TopicPartition, OffsetAndEpoch),
    /// After so many steps of the run, it could still be saved.
    open: usize,
    /// After so many, it could not; and when that was.
    decided: usize,
    pub(super) at: Micros,
}

impl Attempt {
    fn new(base: &World, plan: &Routine, number: u64) -> Attempt {
        let mut rng = Rng::stream(number, "odds");
        let next_at = base.now + rng.up_to(HESITATION);
        Attempt { world: base.clone(), plan: plan.clone(), rng, given: Vec::new(), waits_for: None, next_at, is_done: false, lost_at: None }
    }

    /// The same run until now, and another one from here on.
    fn fork(&self, number: u64) -> Attempt {
        let mut fork = self.clone();
        fork.rng = Rng::stream(number, "fork");
        fork.world.change_chance(number);
        if !fork.is_done && fork.waits_for.is_none() {
            fork.next_at = fork.world.now + fork.rng.up_to(HESITATION);
        }
        fork
    }

    /// Does one step, or gives the next command. False once the run is over.
    fn step(&mut self, lost_before: &Lost) -> bool {
        if let Some(id) = self.waits_for {
            if self.world.take_answer(id).is_none() {
                return self.world.step() && self.look(lost_before);
            }
            self.waits_for = None;
            self.next_at = self.world.now + self.rng.up_to(HESITATION);
        }
        if self.world.next_at().is_some_and(|next| next <= self.next_at) {
            return self.world.step() && self.look(lost_before);
        }
        self.world.idle_to(self.next_at);
        match self.plan.next(&self.world) {
            Some(command) => {
                let when = self.world.when();
                // What somebody else did meanwhile is left out.
                if let Ok(id) = self.world.apply(&command) {
                    self.given.push((when, command));
                    self.waits_for = Some(id);
                }
                true
            }
            None if self.is_done => false,
            None => {
                (self.is_done, self.next_at) = (true, self.next_at + AFTERWARDS);
                true
            }
        }
    }

    /// Takes note of when a record is lost, and of when it is back.
    fn look(&mut self, lost_before: &Lost) -> bool {
        if !self.world.facts.is_empty() {
            self.world.facts.clear();
            let is_lost = self.world.ledger.lost().next().is_some() && lost(&self.world).iter().any(|record| !lost_before.contains(record));
            self.lost_at = if is_lost { self.lost_at.or(Some(self.world.now)) } else { None };
        }
        true
    }
}

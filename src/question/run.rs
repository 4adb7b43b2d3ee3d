//! Runs a question and evaluates it: which option is correct, when that is decided, and what happened to the records.

use super::scenario::{Directive, Goal, Scenario, scenario_error};
use super::{AxisChoice, Question, QuestionError, SceneObject};
use crate::cluster::apply::Refusal;
use crate::judge::{ClientReport, ReportedClient};
use crate::kafka::fact::{Fact, ShareChange};
use crate::lab::change::Change;
use crate::lab::runner::Runner;
use crate::lab::{Lab, why};
use crate::scenario::script::{answer_matches, is_separator};
use crate::scene::summary::ImpactTracker;
use crate::sim::{MILLISECOND, Micros};
use crate::text::{Lang, Word};
use crate::world::World;
use std::fmt::Write;

/// Time allowed for a decision of a leader, controller or coordinator to reach all affected nodes.
const PROPAGATION_DELAY: Micros = 10 * MILLISECOND;
/// The step limit for a question's run. Questions are untrusted input and must not block the page for long.
const MAX_STEPS: u64 = 2_000_000;

/// A question's run, recorded to its end.
#[derive(Clone, Debug)]
pub struct QuestionRun {
    /// The recorded run, with the playhead at the instant when the question is asked. Playing on reveals the outcome. Applying a command
    /// starts a new branch, as in any run.
    pub lab: Lab,
    pub asked_at: Micros,
    /// The first instant at which the outcome can be seen.
    pub decided_at: Micros,
    /// The sequence number of the fact that decides the question. `None` if the goal was already met when the question was asked.
    pub deciding_fact: Option<u64>,
    /// The index of the correct option; `None` for an open question without options.
    pub correct_option: Option<usize>,
    /// For each option, the object to click on the scene; `None` if the option is a button.
    pub click_targets: Vec<Option<SceneObject>>,
    captions: Vec<(Micros, String)>,
    /// The instants at which the cluster stopped waiting for a node and continued without it.
    waits_ended_at: Vec<Micros>,
    highlights: Vec<(Micros, SceneObject)>,
    /// The change that turns this run into its twin run, if there is a twin. After answering, the user can view both runs side by side.
    pub twin: Option<Change>,
}

impl QuestionRun {
    /// Returns the key of the caption shown at `at`, and the last instant at which that caption is shown. A caption ends when the next
    /// caption starts, when the outcome is decided, or when the cluster stops waiting for a node.
    pub fn caption_at(&self, at: Micros) -> Option<(&str, Micros)> {
        let (since, key) = self.captions.iter().rfind(|(from, _)| *from <= at)?;
        let ends = self.captions.iter().map(|(from, _)| from).chain(&self.waits_ended_at).filter(|end| since < *end);
        let end = ends.fold(self.decided_at, |first, end| first.min(*end));
        (at < end).then_some((key.as_str(), end - 1))
    }

    /// The object that is highlighted at `at`.
    pub fn highlight_at(&self, at: Micros) -> Option<&SceneObject> {
        latest_highlight(&self.highlights, at)
    }
}

fn latest_highlight(shows: &[(Micros, SceneObject)], at: Micros) -> Option<&SceneObject> {
    shows.iter().rfind(|(from, _)| *from <= at).map(|(_, thing)| thing)
}

/// What happened to the records of a run. The variants are ordered from best to worst, and a run reports the worst one that applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DeliveryResult {
    /// All records were acknowledged and are in order.
    Kept,
    /// A record was written ahead of a record that was sent earlier to the same partition.
    OrderChanged,
    /// A producer is still waiting for a response.
    Unanswered,
    /// A producer gave up with this error.
    Failed(&'static str),
    /// A record that was sent with acks=0 is missing from every log, and its producer is unaware of the loss.
    Gone,
    LostAfterAck,
}

impl DeliveryResult {
    pub fn label(self, lang: Lang) -> &'static str {
        match self {
            DeliveryResult::Kept => Word::Kept.of(lang),
            DeliveryResult::OrderChanged => Word::OrderChanged.of(lang),
            DeliveryResult::Unanswered => Word::Unanswered.of(lang),
            DeliveryResult::Failed(error) => error,
            DeliveryResult::Gone => Word::Gone.of(lang),
            DeliveryResult::LostAfterAck => Word::LostAfterAck.of(lang),
        }
    }
}

/// The result of one run in the "Try it" grid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VariantRun {
    pub ending: DeliveryResult,
    /// The index of the answer option that is correct in this run, if any.
    pub option: Option<usize>,
    /// The scenario text that reproduces this run.
    pub text: String,
}

impl Question {
    /// Runs the question with its default values.
    ///
    /// # Errors
    /// Fails if a command fails or returns an unexpected answer, or if no goal holds. Also fails if an option names neither a key in the
    /// wording nor an object on the scene.
    pub fn run(&self) -> Result<QuestionRun, QuestionError> {
        let scenario = Scenario::parse(&self.scenario(self.default_choice()))?;
        let Execution { runner, asked, verdict, unmet, captions: says, highlights: shows, twin } = play(&scenario, true)?;
        if verdict.is_none() && !scenario.options.is_empty() {
            return Err(scenario_error(scenario.ask_line, format!("found no goal that holds, expected one. The answers are:{unmet}")));
        }
        let mut lab = runner.target;
        let went_on = lab.all_facts().iter().filter(|entry| ends_wait(&entry.fact)).map(|entry| entry.at).collect();
        lab.seek_command(asked);
        let asked_at = lab.now();
        let (decided_at, outcome) = match &verdict {
            // An open question has no goal, so the whole run is the answer.
            None => (lab.end_at(), None),
            // The goal was met from the start. Treat it as decided just before the next command, which may make the goal false.
            Some(Verdict { goal, at, .. }) if goal.holds(lab.world()) => ((at - 1).max(asked_at), None),
            Some(Verdict { goal, at, .. }) => {
                let since = first_instant_holding(&mut lab, goal, asked_at, *at);
                lab.seek(since);
                ((since + PROPAGATION_DELAY).min(*at), deciding_fact(&lab, latest_highlight(&shows, since)))
            }
        };
        lab.seek_command(asked);
        let thing = |option: &String| {
            if self.words.iter().all(|(_, words)| words.get(option).is_some()) {
                return Ok(None);
            }
            let expected = "its text in every language, or something on the scene, as `broker-1`";
            let missing = || scenario_error(scenario.ask_line, format!("found `{option}`, expected {expected}"));
            SceneObject::find(lab.world(), option).map(Some).ok_or_else(missing)
        };
        let things = self.options().iter().map(thing).collect::<Result<_, _>>()?;
        let right = verdict.map(|verdict| verdict.goal.option);
        Ok(QuestionRun {
            lab,
            asked_at,
            decided_at,
            deciding_fact: outcome,
            correct_option: right,
            click_targets: things,
            captions: says,
            waits_ended_at: went_on,
            highlights: shows,
            twin,
        })
    }

    /// Runs the scenario with one combination of values from the "Try it" grid.
    pub fn run_variant(&self, choice: AxisChoice) -> Result<VariantRun, QuestionError> {
        let scenario = Scenario::parse(&self.scenario(choice))?;
        let played = play(&scenario, false)?;
        let text = scenario
            .script
            .print(&[])
            .lines()
            .filter(|line| !line.trim().is_empty() && !is_separator(line))
            .map(|line| format!("{line}\n"))
            .collect();
        Ok(VariantRun {
            ending: worst_delivery_result(&played.runner.target),
            option: played.verdict.map(|verdict| verdict.goal.option),
            text,
        })
    }
}

/// Whether the fact means that the cluster stopped waiting for a node and continued without it.
fn ends_wait(fact: &Fact) -> bool {
    match fact {
        Fact::BrokerFenced { .. } | Fact::MemberLeft { .. } => true,
        Fact::LeaderElected { from, to, .. } => from != to && !fact.is_internal(),
        Fact::IsrChanged { from, to, .. } => to.len() < from.len() && !fact.is_internal(),
        Fact::RecordsShared { change, .. } => matches!(change, ShareChange::LockExpired | ShareChange::MemberGone),
        _ => false,
    }
}

#[derive(Debug)]
struct Verdict<'a> {
    goal: &'a Goal,
    at: Micros,
    /// The number of commands applied before the goal is checked. Goals with the same count are checked together.
    command_count: usize,
}

struct Execution<'a> {
    runner: Runner<Lab>,
    /// The number of commands applied before the `ask` line.
    asked: usize,
    verdict: Option<Verdict<'a>>,
    /// The actual command output of each unmet goal, for the error message.
    unmet: String,
    captions: Vec<(Micros, String)>,
    highlights: Vec<(Micros, SceneObject)>,
    twin: Option<Change>,
}

fn play(scenario: &Scenario, check_answers: bool) -> Result<Execution<'_>, QuestionError> {
    let runner = Runner::new(Lab::new(), MAX_STEPS);
    let (says, shows) = Default::default();
    let mut played = Execution { runner, asked: 0, verdict: None, unmet: String::new(), captions: says, highlights: shows, twin: None };
    let steps = &scenario.script.steps;
    let mut marks = scenario.directives.iter().peekable();
    for (index, step) in steps.iter().enumerate() {
        while let Some((line, mark)) = marks.next_if(|(line, _)| *line < step.line_no) {
            played.mark(*line, mark, scenario)?;
        }
        let next = steps.get(index + 1).map_or(scenario.script.end, |next| next.when);
        let given = played.runner.apply(&step.command).and_then(|()| played.runner.run_until(next));
        given.map_err(|error| scenario_error(step.line_no, error.to_string()))?;
    }
    for (line, mark) in marks {
        played.mark(*line, mark, scenario)?;
    }
    for (step, answer) in steps.iter().zip(&played.runner.answers).filter(|_| check_answers) {
        if let Some(expected) = step.expected.as_ref().filter(|expected| !answer_matches(expected, answer)) {
            return Err(scenario_error(
                step.line_no,
                format!("found the answer `{}`, expected `{}`", answer.join("\n"), expected.join("\n")),
            ));
        }
    }
    Ok(played)
}

impl<'a> Execution<'a> {
    fn mark(&mut self, line: usize, mark: &'a Directive, scenario: &Scenario) -> Result<(), QuestionError> {
        let lab = &mut self.runner.target;
        let now = lab.now();
        let place = lab.commands().len();
        // The commands before the first directive are setup.
        if lab.setup_len() == 0 {
            lab.mark_sequential_setup(place.min(scenario.script.setup_len()));
        }
        match mark {
            Directive::Say(key) => self.captions.push((now, key.clone())),
            Directive::Show(name) => self.highlights.push((now, self.find(line, name)?)),
            Directive::Twin(change) => {
                let change = Change::parse(change, lab.commands()).map_err(|error| scenario_error(line, format!("`{change}`: {error}")))?;
                self.twin = Some(change);
            }
            Directive::Ask => self.asked = place,
            Directive::Goal(goal) => {
                let answer = goal.answer(lab.world()).map_err(|refusal| scenario_error(line, refusal.to_string()))?;
                let holds = answer_matches(&goal.answer, &answer);
                match &self.verdict {
                    None if holds => self.verdict = Some(Verdict { goal, at: now, command_count: place }),
                    None => _ = write!(self.unmet, "\nline {line}: {}\n{}", goal.command, answer.join("\n")),
                    Some(verdict) if holds && verdict.command_count == place && verdict.goal.option != goal.option => {
                        let both = [verdict.goal, goal].map(|goal| scenario.options[goal.option].as_str()).join("` and `");
                        return Err(scenario_error(line, format!("found that `{both}` both come true, expected one of them")));
                    }
                    Some(_) => {}
                }
            }
        }
        Ok(())
    }

    fn find(&self, line: usize, name: &str) -> Result<SceneObject, QuestionError> {
        let expected = "something on the scene, as `broker-1`, `orders-0`, `orders-0@6`, `p1` or a group";
        SceneObject::find(self.runner.target.world(), name)
            .ok_or_else(|| scenario_error(line, format!("found `{name}`, expected {expected}")))
    }
}

impl Goal {
    /// Runs the goal's command on a clone of the world and returns the answer.
    pub(crate) fn answer(&self, world: &World) -> Result<Vec<String>, Refusal> {
        let mut world = world.clone();
        let id = world.apply(&self.command)?;
        Ok(world.take_answer(id).unwrap_or_default())
    }

    pub(crate) fn holds(&self, world: &World) -> bool {
        self.answer(world).is_ok_and(|answer| answer_matches(&self.answer, &answer))
    }
}

/// Returns the sequence number of the latest fact. If the last simulation step emitted several facts, a fact about the highlighted
/// partition is preferred.
fn deciding_fact(lab: &Lab, shown: Option<&SceneObject>) -> Option<u64> {
    let (latest, last) = lab.facts().since(0).next_back()?;
    let mut of_step = lab.facts().since(0).rev().take_while(|(_, entry)| entry.step == last.step);
    let question = match shown {
        Some(SceneObject::Partition(partition)) => Some(why::WhyTarget::Partition(partition.clone())),
        _ => None,
    };
    let of_it = question.and_then(|question| of_step.find(|(_, entry)| question.is_affected_by(entry)));
    Some(of_it.map_or(latest, |(number, _)| number))
}

/// Binary search for the first instant at which `goal` holds. The goal must be false at `before` and true at `after`.
fn first_instant_holding(lab: &mut Lab, goal: &Goal, mut before: Micros, mut after: Micros) -> Micros {
    while after - before > 1 {
        let middle = before + (after - before) / 2;
        lab.seek(middle);
        if goal.holds(lab.world()) { after = middle } else { before = middle }
    }
    after
}

/// The worst delivery result of any producer.
fn worst_delivery_result(lab: &Lab) -> DeliveryResult {
    let Some(report) = ImpactTracker::default().updated_report(lab, 0) else { return DeliveryResult::Kept };
    let of = |client: &ClientReport| {
        let tally = &client.tally;
        match (&client.client, tally.errors.keys().next()) {
            (ReportedClient::Producer(_), _) if tally.lost > 0 => DeliveryResult::LostAfterAck,
            (ReportedClient::Producer(_), Some(error)) if tally.given_up > 0 => DeliveryResult::Failed(error),
            (ReportedClient::Producer(_), _) if tally.unacked > 0 => DeliveryResult::Unanswered,
            (ReportedClient::Producer(_), _) if tally.out_of_order > 0 => DeliveryResult::OrderChanged,
            _ => DeliveryResult::Kept,
        }
    };
    let world = lab.world();
    let mut sends = world.producers().flat_map(|(node, _)| world.ledger.recent_sends(*node));
    let gone = if sends.any(|sent| world.is_silently_lost(sent)) { DeliveryResult::Gone } else { DeliveryResult::Kept };
    report.clients.iter().map(of).chain([gone]).max().unwrap_or(DeliveryResult::Kept)
}

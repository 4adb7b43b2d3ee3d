//! Validates a figure when its story is built: its wording matches its scenario, it is small enough to draw, and its runs end as its
//! `check` lines expect.

use super::StoryError;
use super::caption::{CaptionTrigger, Sentences};
use super::figure::{Figure, FigureCheck, FigureDetail};
use super::playback::{ControlPress, MAX_STEPS, Playback};
use crate::kafka::config::nearest::nearest_word;
use crate::lab::runner::Runner;
use crate::question::Wording;
use crate::question::scenario::Directive;
use crate::scenario::script::answer_matches;
use crate::sim::NodeId;
use crate::text::Lang;
use std::rc::Rc;
use strum::IntoEnumIterator;

/// The maximum number of brokers in a figure, so that the figure fits on a phone. The limits below have the same purpose.
const MAX_BROKERS: usize = 5;
const MAX_PARTITIONS: usize = 4;
const MAX_CONSUMERS: usize = 3;
const MAX_KEYS: usize = 4;

/// Returns the captions shown during a figure's first `check`. Without JavaScript, the page shows these captions instead of the figure's
/// controls.
///
/// # Errors
/// Returns the line number of the `check` if one of its button presses fails.
pub fn transcript(start: &Playback) -> Result<Vec<Sentences>, StoryError> {
    let Some(check) = start.figure().checks.first() else { return Ok(Vec::new()) };
    let mut captions = play(start, check)?.1;
    captions.retain(|caption| !caption.0.is_empty());
    captions.dedup();
    Ok(captions)
}

impl Figure {
    /// Validates the figure and its wording. The wording starts after line number `line` of `file`.
    ///
    /// # Errors
    /// Returns the file and line of the first error.
    pub fn check(self: &Rc<Figure>, words: &Rc<Wording>, lang: Lang, file: &str, line: usize) -> Result<(), StoryError> {
        self.check_words(words).map_err(|(at, why)| StoryError::new(file, at.unwrap_or(line), why))?;
        for choice in 0..self.variants.len() {
            // Every control has to work, whether or not a check presses it.
            let mut playback = Playback::with_choice(self.clone(), words.clone(), lang, choice)?;
            self.check_size(&playback)?;
            for press in (0..self.actions().len()).map(ControlPress::Action).chain(self.switches.iter().copied().map(ControlPress::Switch))
            {
                playback.press_and_finish(press)?;
                self.check_size(&playback)?;
            }
        }
        let start = Playback::new(self.clone(), words.clone(), lang)?;
        for check in &self.checks {
            let mut lab = play(&start, check)?.0.lab().clone();
            lab.branch();
            let mut runner = Runner::new(lab, MAX_STEPS);
            runner
                .apply(&check.command)
                .and_then(|()| runner.run_until(None))
                .map_err(|error| self.error(check.line, error.to_string()))?;
            let answer = runner.answers.concat();
            if !answer_matches(&check.answer, &answer) {
                let (found, expected) = (answer.join("\n"), check.answer.join("\n"));
                return Err(self.error(check.line, format!("found the answer\n{found}\nexpected\n{expected}")));
            }
        }
        Ok(())
    }

    fn check_size(&self, playback: &Playback) -> Result<(), StoryError> {
        let cluster = playback.figure_view().cluster;
        // On a phone, a card with attempts takes the whole width.
        let max_consumers = if self.has_detail(FigureDetail::Attempts) { 1 } else { MAX_CONSUMERS };
        let counts = [
            ("brokers", cluster.brokers.len(), 1..=MAX_BROKERS),
            ("topics", cluster.topics.len(), 1..=1),
            ("partitions", cluster.partitions().count(), 1..=MAX_PARTITIONS),
            ("producers", cluster.producers.len(), 1..=1),
            ("consumers", cluster.consumers().count(), 0..=max_consumers),
            ("keys to choose from", if self.choice_restarts { 0 } else { self.choices.len() }, 0..=MAX_KEYS),
        ];
        match counts.into_iter().find(|(_, count, room)| !room.contains(count)) {
            Some((what, count, room)) => Err(self.error(1, format!("found {count} {what}, expected {} to {}", room.start(), room.end()))),
            None => Ok(()),
        }
    }

    /// Checks the wording. The error has the line of the faulty text, or `None` if a text is missing.
    fn check_words(&self, words: &Wording) -> Result<(), (Option<usize>, String)> {
        let mut needed = vec!["start".to_owned()];
        let mut optional = Vec::new();
        needed.extend(self.choices.iter().filter(|_| self.choice_restarts).cloned());
        for action in self.actions() {
            needed.extend(action.options().iter().chain([&action.key]).cloned());
            optional.extend(action.options().iter().map(|option| format!("wrong.{option}")));
            for (_, mark) in &action.scenario.directives {
                match mark {
                    Directive::Say(key) => needed.push(key.clone()),
                    Directive::Ask => needed.extend(["ask".to_owned(), "why".to_owned()]),
                    _ => {}
                }
            }
        }
        let has = |key: &str| words.get(key).is_some();
        let has_for_each_choice = |key: &str| !self.choices.is_empty() && self.choices.iter().all(|choice| has(&format!("{key}.{choice}")));
        if let Some(key) = needed.iter().find(|key| !has(key) && !has_for_each_choice(key)) {
            return Err((None, format!("found no `{key}` for the figure `{}`, expected a line `{key}: …`", self.name)));
        }
        let known =
            || needed.iter().chain(&optional).map(String::as_str).chain(CaptionTrigger::iter().map(|moment| -> &str { moment.key() }));
        for (key, line, text) in words.iter() {
            let plain =
                key.rsplit_once('.').filter(|(_, choice)| self.choices.iter().any(|name| name == choice)).map_or(key, |(key, _)| key);
            if known().all(|known| known != plain) {
                let meant = nearest_word(plain, known()).map_or(String::new(), |near| format!("; the nearest is `{near}`"));
                return Err((Some(line), format!("found `{key}`, expected a key that the figure uses, or a moment{meant}")));
            }
            let is_said = needed.iter().any(|needed| needed == plain);
            let allowed = CaptionTrigger::iter().find(|moment| moment.key() == plain).map_or(&[][..], CaptionTrigger::placeholders);
            if is_said && CaptionTrigger::iter().any(|moment| moment.key() == plain) {
                return Err((
                    Some(line),
                    format!("found `{plain}`, which is the name of a moment; expected another key for a button or `say`"),
                ));
            }
            let text = text.text();
            let mut placeholders = text.split('{').skip(1).map(|rest| rest.split('}').next().unwrap_or_default());
            if let Some(name) = placeholders.find(|name| !allowed.contains(name)) {
                let expected =
                    if allowed.is_empty() { "no placeholder here".to_owned() } else { format!("one of `{{{}}}`", allowed.join("}`, `{")) };
                return Err((Some(line), format!("found `{{{name}}}`, expected {expected}")));
            }
        }
        Ok(())
    }
}

/// Performs the button presses of a check, and plays each to its end before the next. Returns the final playback and the captions shown.
fn play(start: &Playback, check: &FigureCheck) -> Result<(Playback, Vec<Sentences>), StoryError> {
    let (mut playback, mut captions) = (start.clone(), Vec::new());
    let figure = start.figure();
    for name in &check.presses {
        let is_switch = |broker: &&i32| {
            let effect = if playback.lab().world().is_up(NodeId(**broker)) { "off" } else { "on" };
            *name == format!("{effect}-{broker}")
        };
        let press = (figure.actions().iter().position(|action| action.key == *name).map(ControlPress::Action))
            .or_else(|| figure.choices.iter().position(|choice| choice == name).map(ControlPress::Choose))
            .or_else(|| figure.switches.iter().find(is_switch).copied().map(ControlPress::Switch));
        let wrong = || figure.error(check.line, format!("found `{name}`, expected a button, a choice, or a switch as `off-1` or `on-1`"));
        let (press, commands) = (press.ok_or_else(wrong)?, playback.lab().commands().len());
        let shown = playback.press_and_finish(press)?;
        if !matches!(press, ControlPress::Choose(_)) {
            if playback.lab().commands().len() == commands {
                return Err(figure.error(check.line, format!("found `{name}`, expected the steps in their order, each once")));
            }
            captions.extend(shown);
        }
    }
    Ok((playback, captions))
}

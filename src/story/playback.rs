//! Plays a figure: handles button presses, and advances time while there are captions to show.

use super::StoryError;
use super::caption::{CaptionTrigger, FigureCaption, Sentences, lookup};
use super::figure::{Figure, FigureAction, FigureDetail, sent_by};
use super::forecast::{CaptionFocus, Horizon, forecast};
use super::picture::LastRecordStatus;
use super::plan::{ActionScript, Motion, PlaybackPlan, TimedCaption};
use crate::kafka::record::RecordId;
use crate::lab::player::Player;
use crate::lab::runner::Runner;
use crate::lab::{Lab, link};
use crate::language::command::Command;
use crate::question::Wording;
use crate::question::scenario::Directive;
use crate::scenario::error::ScenarioError;
use crate::scene::memory::SceneHistory;
use crate::scene::pacer::Pacer;
use crate::sim::{Micros, NodeId};
use crate::text::{Lang, reading_time};
use crate::world::World;
use std::rc::Rc;

/// The maximum number of simulation steps for the setup or for one button press.
pub(super) const MAX_STEPS: u64 = 200_000;
/// In reduced-motion mode, a message is frozen at this long before its arrival. That is about halfway along its route.
const HALF_FLIGHT_DURATION: Micros = 1_200;

/// A press of one of a figure's controls. A press that doesn't apply in the current state is ignored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ControlPress {
    /// A button or step, by its index in [`Figure::actions`].
    Action(usize),
    /// Switches a broker off or on.
    Switch(i32),
    /// Picks one of [`Figure::choices`].
    Choose(usize),
    /// Picks one of [`Quiz::options`].
    Answer(usize),
    Next,
    Back,
    /// Pauses or resumes.
    Pause,
    /// Ends the wait for the controller, or for the producer's timeout.
    Skip,
    Restart,
}

/// The playback control that is offered at the current instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlaybackControl {
    Pause,
    Resume,
    Skip,
    Next,
    /// The next step, by its index in [`Figure::actions`].
    Step(usize),
}

/// A question that a figure has asked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Quiz {
    /// The keys of the answer options.
    pub options: Vec<String>,
    pub guess: Option<usize>,
    /// The index of the correct option; `None` until the run has revealed it.
    pub correct_option: Option<usize>,
}

/// A figure together with its run and playback state.
#[derive(Clone, Debug)]
pub struct Playback {
    figure: Rc<Figure>,
    words: Rc<Wording>,
    lang: Lang,
    longest_caption: Sentences,
    /// Whether the user prefers reduced motion. If so, each caption waits for "Next" and the picture changes without animation.
    pub reduced_motion: bool,
    choice: usize,
    player: Player,
    pub(super) memory: SceneHistory,
    pub(super) focus: CaptionFocus,
    /// For each action, the number of times that its button was pressed.
    presses: Vec<usize>,
    pub(super) plan: PlaybackPlan,
    /// The time at which the commands of the last button press complete.
    script_end: Micros,
    /// The run and the script that the plan was made from, until [`Playback::wait_for_timeout`] has extended the plan.
    planned_from: Option<Rc<(Lab, ActionScript)>>,
    /// The index of the current caption in the plan.
    beat: usize,
    pacer: Pacer<usize>,
    /// The current question. Its correct option is set here even before it is revealed to the user.
    quiz: Option<Quiz>,
    /// Whether any broker has been off at some point in the run.
    pub(super) has_had_failure: bool,
}

impl Playback {
    /// Sets up the figure's cluster. Time does not advance until the first button press.
    ///
    /// # Errors
    /// Returns the line of the setup that the cluster refused.
    pub fn new(figure: Rc<Figure>, words: Rc<Wording>, lang: Lang) -> Result<Playback, StoryError> {
        let choice = figure.first_choice;
        Playback::with_choice(figure, words, lang, choice)
    }

    pub(super) fn with_choice(figure: Rc<Figure>, words: Rc<Wording>, lang: Lang, choice: usize) -> Result<Playback, StoryError> {
        let setup = &figure.variants[choice].setup;
        let mut runner = Runner::new(Lab::from_world(World::without_loader()), MAX_STEPS);
        runner.run(setup).map_err(|ScenarioError { line, cause: error }| figure.error(line, error.to_string()))?;
        let mut player = Player::from_lab(runner.target);
        player.lab.mark_sequential_setup(setup.setup_len());
        player.playing = true;
        let now = player.lab.now();
        let mut playback = Playback {
            presses: vec![0; figure.actions().len()],
            longest_caption: words
                .iter()
                .map(|(.., text)| text.to_markdown())
                .max_by_key(String::len)
                .map(|text| Sentences::split(&text))
                .unwrap_or_default(),
            figure,
            words,
            lang,
            reduced_motion: false,
            choice,
            player,
            memory: SceneHistory::default(),
            focus: CaptionFocus::default(),
            plan: PlaybackPlan::start(now),
            script_end: now,
            planned_from: None,
            beat: 0,
            pacer: Pacer::default(),
            quiz: None,
            has_had_failure: false,
        };
        playback.catch_up();
        Ok(playback)
    }

    // ---- getters

    pub fn figure(&self) -> &Rc<Figure> {
        &self.figure
    }

    pub fn wording(&self) -> &Rc<Wording> {
        &self.words
    }

    pub fn lang(&self) -> Lang {
        self.lang
    }

    pub fn lab(&self) -> &Lab {
        &self.player.lab
    }

    /// The index of the selected entry of [`Figure::choices`].
    pub fn choice(&self) -> usize {
        self.choice
    }

    pub fn caption(&self) -> &FigureCaption {
        &self.current_beat().caption
    }

    pub fn caption_sentences(&self) -> Sentences {
        self.caption().sentences(&self.words, self.choice_name())
    }

    /// The figure's longest caption text, with its placeholders not filled in.
    pub fn longest_caption(&self) -> &Sentences {
        &self.longest_caption
    }

    /// The 1-based number of the current caption, and the total number of captions for the last button press.
    pub fn progress(&self) -> (usize, usize) {
        (self.beat + 1, self.plan.beats.len())
    }

    /// Whether the user has changed the run.
    pub fn is_modified(&self) -> bool {
        self.lab().commands().len() > self.lab().setup_len()
    }

    /// Whether all effects of the last button press have been shown.
    pub fn is_finished(&self) -> bool {
        self.beat + 1 == self.plan.beats.len() && self.lab().now() >= self.plan.end
    }

    /// Whether [`Playback::advance`] would change anything.
    pub fn needs_frames(&self) -> bool {
        let is_waiting =
            self.waits_for_press() && self.pacer.limit(self.current_beat().until).is_some_and(|limit| self.lab().now() >= limit);
        self.player.playing && !self.reduced_motion && !self.is_finished() && !is_waiting
    }

    pub fn control(&self) -> Option<PlaybackControl> {
        if self.is_finished() {
            let is_next = |(action, presses): (&FigureAction, &usize)| action.is_step && *presses == 0;
            return self.figure.actions().iter().zip(&self.presses).position(is_next).map(PlaybackControl::Step);
        }
        match self.motion() {
            _ if self.is_asking() => None,
            _ if self.waits_for_next() => (self.beat + 1 < self.plan.beats.len() || self.reduced_motion).then_some(PlaybackControl::Next),
            _ if !self.player.playing => Some(PlaybackControl::Resume),
            Some(Motion::Countdown) => Some(PlaybackControl::Skip),
            _ => Some(PlaybackControl::Pause),
        }
    }

    /// Whether each caption waits for "Next".
    pub fn waits_for_next(&self) -> bool {
        self.figure.waits_for_next || self.reduced_motion
    }

    pub fn can_go_back(&self) -> bool {
        self.waits_for_next() && self.beat > 0 && self.plan.beats[self.beat - 1].caption != FigureCaption::Ask
    }

    /// The quiz question of the last button press, or `None` if no question has been asked yet.
    pub fn quiz(&self) -> Option<Quiz> {
        let quiz = self.quiz.as_ref().filter(|quiz| quiz.guess.is_some() || self.is_asking())?;
        Some(Quiz { correct_option: quiz.correct_option.filter(|_| self.is_finished()), ..quiz.clone() })
    }

    /// The URL fragment that opens the run, up to the current instant, in the lab.
    pub fn url_fragment(&self, title: &str) -> String {
        let mut lab = self.lab().clone();
        lab.branch();
        link::encode_figure(&lab, title)
    }

    pub(super) fn motion(&self) -> Option<Motion> {
        self.plan.segment_at(self.lab().now()).map(|stretch| stretch.motion)
    }

    fn current_beat(&self) -> &TimedCaption {
        &self.plan.beats[self.beat]
    }

    fn choice_name(&self) -> &str {
        self.figure.choices.get(self.choice).map_or("", String::as_str)
    }

    fn is_asking(&self) -> bool {
        *self.caption() == FigureCaption::Ask
    }

    fn waits_for_press(&self) -> bool {
        self.waits_for_next() || self.is_asking()
    }

    // ---- time

    /// Advances playback by `real` microseconds of real time.
    pub fn advance(&mut self, real: Micros) {
        if !self.needs_frames() {
            return;
        }
        if !self.waits_for_press() {
            self.pacer.elapse(real);
        }
        let next_from = self.plan.beats.get(self.beat + 1).map(|next| next.from);
        if let Some(stretch) = self.plan.segment_at(self.lab().now()) {
            let limit = self.pacer.limit(self.current_beat().until).or(next_from).unwrap_or(self.plan.end);
            self.player.limit = Some(limit.min(stretch.until));
            self.player.advance_frame(real, stretch.rate);
        }
        if self.pacer.is_read() && next_from.is_some_and(|from| self.lab().now() >= from) {
            self.show(self.beat + 1);
        }
        self.wait_for_timeout();
        self.catch_up();
    }

    /// If the plan has ended with the record still waiting, extends it until the producer gives up. That takes minutes to happen, and most
    /// users press something earlier, so it is not simulated at every press.
    fn wait_for_timeout(&mut self) {
        let is_waiting = self.is_finished() && self.last_record().is_some_and(|(_, status)| status == LastRecordStatus::Waiting);
        if !is_waiting || !self.has_words(CaptionTrigger::Failed) {
            return;
        }
        let Some((lab, script)) = self.planned_from.take().map(Rc::unwrap_or_clone) else { return };
        // The run is deterministic, so the longer plan begins with the same captions.
        self.plan = self.plan_from(&lab, script, Horizon::ProducerTimeout);
        self.beat = self.beat.min(self.plan.beats.len() - 1);
    }

    /// Shows the caption with this index in the plan, and moves the playhead to it.
    fn show(&mut self, beat: usize) {
        self.beat = beat;
        let reading_time =
            if *self.caption() == FigureCaption::Blank { 1 } else { reading_time(self.lang, &self.caption_sentences().joined()) };
        self.pacer.show(beat, reading_time);
        let at = if self.reduced_motion { self.still_instant() } else { self.current_beat().from };
        self.player.lab.seek(at);
    }

    /// The instant at which the picture is frozen for the current caption in reduced-motion mode.
    fn still_instant(&self) -> Micros {
        let beat = self.current_beat();
        match (&beat.caption, beat.arrival()) {
            _ if self.beat + 1 == self.plan.beats.len() => self.plan.end,
            (FigureCaption::Moment(CaptionTrigger::Appended | CaptionTrigger::Copied, _), Some(arrival)) => {
                (arrival - HALF_FLIGHT_DURATION).max(beat.from)
            }
            (_, Some(arrival)) => arrival,
            _ => beat.from,
        }
    }

    /// Updates the scene history and `has_had_failure` to match the playhead.
    fn catch_up(&mut self) {
        let lab = &self.player.lab;
        self.memory.catch_up(lab.facts());
        self.has_had_failure |= lab.world().brokers.keys().any(|broker| !lab.world().is_up(NodeId(*broker)));
    }

    // ---- presses

    /// Handles the user's press of a control.
    ///
    /// # Errors
    /// Returns the line of a command that the cluster refused. The run is then left unchanged.
    pub fn press(&mut self, press: ControlPress) -> Result<(), StoryError> {
        self.apply_press(press)?;
        self.wait_for_timeout();
        Ok(())
    }

    /// Handles a press and skips to the end of its plan, without waiting for the producer's timeout. Returns the captions on the way.
    pub(super) fn press_and_finish(&mut self, press: ControlPress) -> Result<Vec<Sentences>, StoryError> {
        self.apply_press(press)?;
        let captions = self.plan.beats[self.beat..].iter().map(|beat| beat.caption.sentences(&self.words, self.choice_name())).collect();
        self.beat = self.plan.beats.len() - 1;
        self.player.lab.seek(self.plan.end);
        Ok(captions)
    }

    fn apply_press(&mut self, press: ControlPress) -> Result<(), StoryError> {
        match press {
            ControlPress::Action(index) => match self.figure.actions().get(index) {
                Some(action) if !action.is_step || self.control() == Some(PlaybackControl::Step(index)) => self.act(index)?,
                _ => {}
            },
            ControlPress::Switch(broker) if self.figure.switches.contains(&broker) => self.switch(broker)?,
            ControlPress::Choose(choice) if choice < self.figure.choices.len() && self.figure.choice_restarts => self.restart(choice)?,
            ControlPress::Choose(choice) if choice < self.figure.choices.len() => self.choice = choice,
            ControlPress::Answer(option) if self.is_asking() => {
                if let Some(quiz) = self.quiz.as_mut().filter(|quiz| option < quiz.options.len()) {
                    quiz.guess = Some(option);
                    self.show(self.beat + 1);
                }
            }
            ControlPress::Next if self.control() == Some(PlaybackControl::Next) => {
                self.show((self.beat + 1).min(self.plan.beats.len() - 1))
            }
            ControlPress::Back if self.can_go_back() => self.show(self.beat - 1),
            ControlPress::Pause if !self.waits_for_next() => self.player.playing ^= true,
            ControlPress::Skip if self.control() == Some(PlaybackControl::Skip) => self.skip(),
            ControlPress::Restart => self.restart(self.choice)?,
            _ => {}
        }
        self.catch_up();
        Ok(())
    }

    fn restart(&mut self, choice: usize) -> Result<(), StoryError> {
        *self = Playback {
            reduced_motion: self.reduced_motion,
            ..Playback::with_choice(self.figure.clone(), self.words.clone(), self.lang, choice)?
        };
        Ok(())
    }

    fn skip(&mut self) {
        let Some(at) = self.plan.countdown_end(self.lab().now()) else { return };
        // If captions begin at exactly `at`, show the first of them, so that none is skipped.
        match self.plan.beats.iter().position(|beat| beat.from >= at).filter(|beat| self.plan.beats[*beat].from == at) {
            Some(beat) => self.show(beat),
            None => {
                self.show(self.plan.beats.iter().rposition(|beat| beat.from < at).unwrap_or(self.beat));
                self.player.lab.seek(at);
            }
        }
    }

    /// Returns a copy of the run, ready for the next button press. The copy first completes the previous button's commands, because the
    /// captions assume that two buttons' scenarios never overlap.
    fn run_for_press(&self) -> Lab {
        let mut lab = self.lab().clone();
        lab.advance_to(self.script_end.max(lab.now()), usize::MAX);
        lab.branch();
        lab
    }

    fn switch(&mut self, broker: i32) -> Result<(), StoryError> {
        let mut lab = self.run_for_press();
        let line = format!("{} {broker}", if lab.world().is_up(NodeId(broker)) { "kill" } else { "start" });
        let refused =
            |why: String| self.figure.error(self.figure.switch_line, format!("found a switch that does not work, `{line}`: {why}"));
        let command = Command::parse(&line).map_err(|error| refused(error.to_string()))?;
        lab.apply(&command).map_err(|refusal| refused(refusal.to_string()))?;
        self.focus.broker = Some(broker);
        self.focus.is_record_older = true;
        self.quiz = None;
        let script = ActionScript { captions: Vec::new(), end: lab.now(), stops: false };
        self.play(lab, script);
        Ok(())
    }

    /// Records an action's commands ahead of the playhead, and plays them.
    fn act(&mut self, index: usize) -> Result<(), StoryError> {
        let figure = self.figure.clone();
        let action = &figure.variants[self.choice].actions[index];
        let lab = self.run_for_press();
        let (start, first_command, first_record) = (lab.now(), lab.commands().len(), next_record_id(lab.world()));
        let mut runner = Runner::new(lab, MAX_STEPS);
        let (mut captions, mut right, mut key) = (Vec::new(), None, None);
        let mut marks = action.scenario.directives.iter().peekable();
        for step in action.scenario.script.steps.iter().map(Some).chain([None]) {
            let lab = &runner.target;
            while let Some((_, mark)) = marks.next_if(|(line, _)| step.is_none_or(|step| *line < step.line_no)) {
                match mark {
                    Directive::Say(key) => captions.push((lab.now(), FigureCaption::Text(key.clone()))),
                    Directive::Ask => captions.push((lab.now(), FigureCaption::Ask)),
                    Directive::Goal(goal) if right.is_none() && goal.holds(lab.world()) => right = Some(goal.option),
                    _ => {}
                }
            }
            let Some(step) = step else { break };
            let command = with_rotated_key(&step.command, self.presses[index]);
            key = sent_by(&command).map_or(key, |send| send.key.clone());
            runner.apply(&command).and_then(|()| runner.run_until(None)).map_err(|error| figure.error(step.line_no, error.to_string()))?;
        }
        let (mut lab, line) = (runner.target, action.scenario.ask_line);
        let end = lab.now();
        if line > 0 {
            right.ok_or_else(|| figure.error(line, format!("found no goal that holds, expected one{}", answers(action, lab.world()))))?;
            captions.push((end, FigureCaption::Text("why".into())));
        }
        self.quiz = right.map(|_| Quiz { options: action.options().to_vec(), guess: None, correct_option: right });
        self.presses[index] += 1;

        let sent = first_record
            .zip(next_record_id(lab.world()))
            .map(|(first, end)| (first.number..end.number).map(move |number| RecordId { number, ..first }));
        let records: Vec<RecordId> = sent.into_iter().flatten().collect();
        self.focus = match records.is_empty() {
            true => CaptionFocus { is_record_older: true, broker: None, ..self.focus.clone() },
            false => CaptionFocus { records, key, broker: None, is_record_older: false },
        };
        if end > start {
            lab.seek_command(first_command);
        }
        self.play(lab, ActionScript { captions, end, stops: action.is_step });
        Ok(())
    }

    /// Builds the playback plan from the playhead of `lab` onwards, and shows its first caption.
    fn play(&mut self, lab: Lab, script: ActionScript) {
        self.script_end = script.end;
        self.planned_from = (!script.stops).then(|| Rc::new((lab.clone(), script.clone())));
        self.plan = self.plan_from(&lab, script, Horizon::Idle);
        self.player = Player::from_lab(lab);
        self.player.playing = true;
        self.pacer = Pacer::default();
        self.show(0);
    }

    fn plan_from(&self, lab: &Lab, script: ActionScript, horizon: Horizon) -> PlaybackPlan {
        let forecast = forecast(lab, &self.focus, script.end, horizon);
        let counts_down = self.figure.has_detail(FigureDetail::Controller) || self.figure.has_detail(FigureDetail::Heartbeats);
        PlaybackPlan::new(lab.now(), script, forecast, |moment| self.has_words(moment), counts_down)
    }

    fn has_words(&self, moment: CaptionTrigger) -> bool {
        lookup(&self.words, moment.key(), self.choice_name()).is_some()
    }
}

/// The id that the figure's producer will give to its next record. A service's own producer is part of another process.
fn next_record_id(world: &World) -> Option<RecordId> {
    world.producers().find(|(node, _)| world.process_of(**node) == **node).map(|(_, producer)| producer.client.next_record_id())
}

/// Replaces `key=a,b,c` with one of those keys. Each button press picks the next key, round-robin.
fn with_rotated_key(command: &Command, presses: usize) -> Command {
    let mut command = command.clone();
    if let Command::Send { send, .. } | Command::Produce { send, .. } = &mut command {
        send.key = send.key.as_deref().and_then(|keys| keys.split(',').nth(presses % keys.split(',').count())).map(Rc::from);
    }
    command
}

/// Formats the actual output of an action's goal commands, for an error message.
fn answers(action: &FigureAction, world: &World) -> String {
    let answer = |(line, goal): (usize, &crate::question::scenario::Goal)| {
        format!("\nline {line}, at the end: {}\n{}", goal.command, goal.answer(world).unwrap_or_default().join("\n"))
    };
    action.goals().map(answer).collect()
}

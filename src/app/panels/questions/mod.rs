//! The state of the Questions feature: the list of questions and the open question, whose run temporarily replaces the user's own.

mod acts;
mod foot;
mod own;
mod panel;
mod shelf;
mod trials;

use crate::app::act::Selected;
use crate::app::browser::storage;
use crate::app::panels::selection::names::to_selected;
use crate::app::screen::Screen;
use crate::app::session::Session;
use crate::app::session::runs::{RunId, RunSource};
use crate::app::stage::Hint;
use crate::app::stage::narration::Narration;
use crate::app::stage::targets::AnswerTargets;
use crate::app::stage::why::ChainLine;
use crate::app::timeline::Horizon;
use crate::app::ui::set_if_changed;
pub(crate) use acts::open;
use foot::QuestionFooter;
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::why::{CauseStep, WhyTarget as Cause, cause_chain};
use kafka_playground::lab::{CommandPrefix, Lab};
use kafka_playground::question::index::{self, IndexEntry, IndexSection, titles};
use kafka_playground::question::{AxisChoice, Question, QuestionError, QuestionFiles, QuestionRun, SceneObject};
use kafka_playground::saved::{QuestionProgress, QuestionStatus, is_of_lesson};
use kafka_playground::sim::Micros;
use kafka_playground::text::{Lang, Rich, Word, question_number_label, result_announcement};
use kafka_playground::world::World;
use own::OwnRunQuestion;
use panel::{QuestionPanel, QuestionView};
use std::rc::Rc;
use trials::{Trials, TrialsView};
use yew::{AttrValue, Html, html};

/// Why a question or the list of questions was not opened.
#[derive(Clone, Debug, PartialEq, Eq)]
enum LoadError {
    IndexNotFetched,
    /// The files of the question with this name could not be fetched.
    QuestionNotFetched(Rc<str>),
    /// A file has a mistake.
    Invalid(QuestionError),
}

/// The progress of an open question.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum QuestionPhase {
    /// The run is paused until the user guesses.
    #[default]
    Asking,
    /// The run plays up to the instant that decides the answer.
    Playing,
    Decided,
}

/// A change in the open question's state that the page must react to.
enum QuestionEvent {
    /// The question about the user's own run entered a new phase.
    OwnPhaseChanged,
    /// The run has reached the point that determines the answer. `outcome` is the number of the deciding fact, if any. `is_judged` is false
    /// for a demonstration, which has no right answer.
    Decided { outcome: Option<u64>, is_judged: bool },
    /// The user applied a command to the cluster, which started a separate run and suspended the question.
    Left,
}

struct OpenQuestion {
    /// The question's folder, or its name in a lesson.
    folder: Rc<str>,
    question: Question,
    run: QuestionRun,
    phase: QuestionPhase,
    guess: Option<usize>,
    trials: Trials,
    /// The chain of causes of the deciding fact.
    causes: Vec<CauseStep>,
    /// The "Try it" parameter values of the displayed run.
    choice: AxisChoice,
    shown: Lab,
    /// The run that was displayed before the question opened, and whether that run was playing.
    previous_run: (RunId, bool),
    /// How much of the run the user has seen. Used only after the answer is revealed.
    seen: Horizon,
}

#[derive(Default)]
pub(crate) struct QuestionsState {
    shelf: Rc<Vec<IndexSection>>,
    /// The lesson that was opened last.
    lesson: Rc<Vec<IndexSection>>,
    progress: Rc<QuestionProgress>,
    /// The error from the last question or question list that failed to load.
    error: Option<LoadError>,
    asked: Option<OpenQuestion>,
    /// The open question about the user's own run, if any. The user is asked this question only once (see `has_asked_own`).
    own: Option<OwnRunQuestion>,
    has_asked_own: bool,
    view: Rc<QuestionView>,
    /// The time until which the question's custom caption is shown, or `None` if there is no custom caption at the playhead.
    custom_caption_until: Option<Micros>,
}

impl QuestionsState {
    /// Creates the state with the progress that earlier visits saved in the browser.
    pub(crate) fn load() -> QuestionsState {
        let mut state = QuestionsState::default();
        state.sync_progress();
        state
    }

    /// Adds the progress in browser storage, where other tabs save theirs too.
    pub(crate) fn sync_progress(&mut self) {
        let progress = Rc::make_mut(&mut self.progress);
        storage::entries(QuestionProgress::KEY_PREFIX).iter().for_each(|(key, text)| progress.merge(key, text));
    }

    // ---- the list

    /// The number of answered questions and the total number of questions.
    pub(crate) fn answered_and_total(&self) -> (usize, usize) {
        (self.progress.answered_count(), self.progress.total)
    }

    fn has_shelf(&self) -> bool {
        !self.shelf.is_empty()
    }

    fn on_index_fetched(&mut self, text: Option<&str>) {
        match text.map(index::parse_index) {
            Some(Ok(shelf)) => {
                self.error.take_if(|error| *error == LoadError::IndexNotFetched);
                let folders = shelf.iter().flat_map(|section| &section.entries).map(|entry| entry.folder.clone()).collect();
                let (key, text) = Rc::make_mut(&mut self.progress).set_questions(folders);
                storage::set(key, &text);
                self.shelf = Rc::new(shelf);
            }
            Some(Err(wrong)) => self.error = Some(LoadError::Invalid(wrong)),
            // The list also opens to show a question's error, which is the more useful one.
            None => _ = self.error.get_or_insert(LoadError::IndexNotFetched),
        }
    }

    /// Returns the questions of the open lesson in order, or the built-in questions if the open question is not from a lesson.
    fn entries(&self) -> impl Iterator<Item = &IndexEntry> {
        let is_of_lesson = self.asked.as_ref().is_some_and(|asked| is_of_lesson(&asked.folder));
        if is_of_lesson { &self.lesson } else { &self.shelf }.iter().flat_map(|section| &section.entries)
    }

    /// The 1-based position of the open question, and the number of questions.
    fn position(&self) -> (usize, usize) {
        let open = self.asked.as_ref().map(|asked| &*asked.folder);
        let place = self.entries().position(|entry| Some(&*entry.folder) == open);
        (place.map_or(0, |place| place + 1), self.entries().count())
    }

    /// Returns the question that follows the open one. In a lesson this is the next in order. Otherwise it is the next unanswered built-in
    /// question, wrapping around.
    fn next(&self) -> Option<&IndexEntry> {
        let open = self.asked.as_ref().map(|asked| &*asked.folder);
        let (place, _) = self.position();
        if open.is_some_and(is_of_lesson) {
            return self.entries().nth(place);
        }
        let mut rest = self.entries().skip(place).chain(self.entries().take(place));
        rest.find(|entry| !self.progress.is_answered(&entry.folder) && Some(&*entry.folder) != open)
    }

    fn next_folder(&self) -> Option<Rc<str>> {
        self.next().map(|entry| entry.folder.as_str().into())
    }

    // ---- the open question

    fn phase(&self) -> Option<QuestionPhase> {
        self.asked.as_ref().map(|asked| asked.phase)
    }

    /// Parses a question and runs it. For a question from a lesson, also loads the lesson's list of questions.
    fn read(&mut self, name: &str, texts: &QuestionFiles) -> Result<(Question, QuestionRun), QuestionError> {
        let read = || {
            let question = Question::parse(texts)?;
            question.run().map(|run| (question, run))
        };
        let Some((link, _)) = name.rsplit_once('/') else { return read() };
        self.lesson = Rc::new(vec![IndexSection::from_lesson_link(link)?]);
        read().map_err(QuestionError::without_file_name)
    }

    /// Opens a question in a separate run and suspends the current run. Returns false if the question can't be loaded.
    fn ask(&mut self, folder: Rc<str>, texts: Option<&QuestionFiles>, session: &mut Session) -> bool {
        let (question, run) = match texts.map(|texts| self.read(&folder, texts)) {
            Some(Ok(read)) => read,
            Some(Err(wrong)) => {
                self.error = Some(LoadError::Invalid(wrong));
                return false;
            }
            None => {
                self.error = Some(LoadError::QuestionNotFetched(folder));
                return false;
            }
        };
        (self.error, self.own) = (None, None);
        let before = self.close(session).unwrap_or((session.runs.current_id(), session.player.playing));
        let shown = run.lab.clone();
        let source = RunSource::Question { folder: folder.to_string(), title: titles(&question), shared: shown.commands().len() };
        session.open(Player::from_lab(shown.clone()), source);
        let (trials, choice) = (Trials::for_question(&question), question.default_choice());
        // Save the status as paused now, so that it is correct if the user closes the page before seeing the outcome.
        save_status(&mut self.progress, &folder, QuestionStatus::Paused);
        let (phase, guess, causes, seen) = (QuestionPhase::Asking, None, Vec::new(), Horizon::at_playhead(&shown, false));
        self.asked = Some(OpenQuestion { folder, question, run, phase, guess, trials, causes, choice, shown, previous_run: before, seen });
        true
    }

    /// Records `option` as the user's guess and starts playback. Returns false if no guess is expected.
    fn guess(&mut self, option: usize, session: &mut Session) -> bool {
        if let Some(own) = &mut self.own {
            return own.guess(option, &mut session.player);
        }
        let asked = self.asked.as_mut().filter(|asked| asked.phase == QuestionPhase::Asking && option < asked.question.options().len());
        let Some(asked) = asked else { return false };
        (asked.guess, asked.phase) = (Some(option), QuestionPhase::Playing);
        session.player.playing = true;
        true
    }

    /// Called when the user takes down a broker. On the first such failure, asks the user which broker will lead next. Users who have
    /// already opened the questions are not asked.
    fn on_broker_failed(&mut self, broker: i32, session: &mut Session) {
        // A live run can't pause for a guess, because real applications keep running.
        let can_wait = !session.player.lab.is_remote();
        if can_wait && self.asked.is_none() && self.progress.total == 0 && !self.has_asked_own {
            self.own = OwnRunQuestion::for_failed_broker(&session.player.lab, broker);
            self.has_asked_own = true;
            session.player.playing &= self.own.is_none();
        }
    }

    /// Whether to show the hint that points to the questions. New users see it after the introductory hints.
    pub(crate) fn should_show_hint(&self) -> bool {
        self.has_asked_own && self.own.is_none() && self.progress.total == 0
    }

    /// Whether the user is being asked which broker leads next in their own run.
    fn is_asking_own(&self) -> bool {
        self.own.as_ref().is_some_and(|own| own.phase() == QuestionPhase::Asking)
    }

    /// Asks the open question again.
    fn ask_again(&mut self, session: &mut Session) {
        if let Some(asked) = &mut self.asked {
            (asked.phase, asked.guess) = (QuestionPhase::Asking, None);
            asked.show(asked.question.default_choice(), asked.run.lab.clone(), session);
        }
    }

    /// Shows the run for the "Try it" values in `choice`, with the playhead at the end. The question's original run is shown at the instant
    /// that decides the answer.
    fn show(&mut self, choice: AxisChoice, session: &mut Session) {
        let Some(asked) = &mut self.asked else { return };
        if choice == asked.question.default_choice() {
            let mut lab = asked.run.lab.clone();
            lab.seek(asked.run.decided_at);
            asked.show(choice, lab, session);
        } else if let Some(player) = asked.trials.result(choice).and_then(|square| Player::open(&square.text).ok()) {
            asked.show(choice, player.lab, session);
        }
    }

    /// Dismisses the question about the user's own run. Returns false if it wasn't open.
    fn leave_own(&mut self) -> bool {
        self.own.take().is_some()
    }

    /// Closes the open question. An unfinished question stays marked as paused. Returns the run that was displayed before the question, and
    /// whether that run was playing.
    pub(crate) fn close(&mut self, session: &mut Session) -> Option<(RunId, bool)> {
        let asked = self.asked.take()?;
        asked.end(session);
        Some(asked.previous_run)
    }

    /// Closes the open question and returns to the previous run.
    fn leave(&mut self, session: &mut Session) {
        if let Some((run, was_playing)) = self.close(session) {
            // Ignore the result: this run loaded successfully before, so it can't fail now.
            _ = session.return_to(run);
            session.player.playing = was_playing;
        }
    }

    /// The name of the open question, for use in a shareable URL. `None` unless the question's original run is displayed.
    pub(crate) fn linkable_question(&self) -> Option<&str> {
        self.asked.as_ref().filter(|asked| asked.choice == asked.question.default_choice()).map(|asked| &*asked.folder)
    }

    /// The name of the open question, if it is still undecided.
    pub(crate) fn undecided_question(&self) -> Option<&str> {
        self.asked.as_ref().filter(|asked| asked.phase != QuestionPhase::Decided).map(|asked| &*asked.folder)
    }

    /// Updates the question's phase from the run. Pauses playback when the question is asked and again when the answer is known. A command
    /// from the user suspends the question.
    fn advance(&mut self, session: &mut Session) -> Option<QuestionEvent> {
        if let Some(own) = &mut self.own {
            let before = own.phase();
            // A command has no visible effect while the question holds the clock.
            session.player.playing |= own.take_new_command(&session.player.lab) && !session.is_paused_by_user;
            if !own.update_from_run(&mut session.player) {
                self.own = None;
                return Some(QuestionEvent::Left);
            }
            return (own.phase() != before).then_some(QuestionEvent::OwnPhaseChanged);
        }
        let asked = self.asked.as_mut()?;
        let player = &mut session.player;
        if !is_same_run(&player.lab, &asked.shown) {
            self.asked = None;
            return Some(QuestionEvent::Left);
        }
        match asked.phase {
            // Pressing Play skips the guess.
            QuestionPhase::Asking if player.playing => asked.phase = QuestionPhase::Playing,
            QuestionPhase::Asking if player.lab.now() > asked.run.asked_at => player.lab = asked.run.lab.clone(),
            QuestionPhase::Playing if player.lab.now() >= asked.run.decided_at => {
                player.lab.seek(asked.run.decided_at);
                player.playing = false;
                (asked.phase, asked.seen) = (QuestionPhase::Decided, Horizon::at_playhead(&player.lab, false));
                let outcome = asked.run.deciding_fact;
                // If the question is about a whole topic, the causes of a single record don't explain the answer, so show the scenario's
                // commands instead.
                let traced = outcome.filter(|_| !matches!(asked.run.highlight_at(player.lab.now()), Some(SceneObject::Topic(_))));
                asked.causes = traced.map(|fact| cause_chain(&player.lab, &Cause::Fact(fact))).unwrap_or_default();
                save_status(&mut self.progress, &asked.folder, QuestionStatus::Answered);
                return Some(QuestionEvent::Decided { outcome, is_judged: asked.run.correct_option.is_some() });
            }
            QuestionPhase::Decided if player.lab.now() > asked.seen.at => asked.seen = Horizon::at_playhead(&player.lab, false),
            _ => {}
        }
        None
    }

    /// Runs the next "Try it" case while playback is paused. Returns true if there was one left.
    pub(crate) fn run_next_trial(&mut self, screen: &Screen) -> bool {
        let is_still = !screen.run.session.borrow().player.playing;
        self.asked
            .as_mut()
            .filter(|asked| is_still && asked.phase == QuestionPhase::Decided)
            .is_some_and(|asked| asked.trials.run_one(&asked.question))
    }

    /// How much of the run the timeline may show without revealing the answer.
    fn horizon(&self, lab: &Lab) -> Option<Horizon> {
        if self.is_asking_own() {
            return Some(Horizon::at_playhead(lab, true));
        }
        let asked = self.asked.as_ref()?;
        match asked.phase {
            QuestionPhase::Asking => Some(Horizon::at_playhead(&asked.run.lab, true)),
            QuestionPhase::Playing => Some(Horizon::at_playhead(lab, false)),
            // Hide the unseen rest of the run, which would look like part of the outcome.
            QuestionPhase::Decided => Some(asked.seen),
        }
    }

    /// The item that the question highlights at the current instant.
    fn highlighted(&self, world: &World) -> Option<Selected> {
        let asked = self.asked.as_ref()?;
        asked.run.highlight_at(world.now).map(|thing| to_selected(thing, world))
    }

    /// The text that screen readers announce when the question is asked or its answer is revealed.
    fn announcement(&self, lang: Lang) -> Option<String> {
        if let Some(own) = &self.own {
            return Some(own.view(lang).caption.text());
        }
        let asked = self.asked.as_ref()?;
        let words = asked.question.wording(lang);
        let text = |key: &str| words.get(key).unwrap_or_default().text();
        let label = |option: usize| asked.question.option_label(lang, option).text();
        Some(match asked.phase {
            QuestionPhase::Asking => Rich::join_sentences(["intro", "ask"].map(|key| words.get(key).unwrap_or_default())).text(),
            QuestionPhase::Playing => return None,
            QuestionPhase::Decided => match asked.run.correct_option {
                Some(right) => result_announcement(lang, asked.guess.map(label), &label(right), &text("why")),
                None => text("why"),
            },
        })
    }

    /// A neutral name for the open question's run. It replaces the question's title while the title could reveal the answer.
    fn alias(&self, lang: Lang) -> Option<String> {
        self.asked.as_ref().filter(|asked| !asked.shows_title(lang))?;
        let (number, total) = self.position();
        Some(question_number_label(lang, number, total))
    }

    /// Refreshes the question's panels and its overlays on the run.
    pub(crate) fn refresh(&mut self, screen: &mut Screen) {
        let (run, lang) = (&mut screen.run, screen.ui.lang);
        self.refresh_view(lang, &run.session.borrow().player.lab, &run.narration);
        let phase = self.phase();
        // A selected topic's chain of causes explains only how the topic was created, not what happened to its records, so don't use it.
        let is_explained =
            phase == Some(QuestionPhase::Decided) && !run.why.lines.is_empty() && !matches!(run.selected, Some(Selected::Topic(_)));
        run.overlay.name = self.alias(lang).map(AttrValue::from);
        run.overlay.targets = self.targets().map(Rc::new);
        run.overlay.chain = phase.filter(|_| !is_explained).map(|_| self.view.steps.clone());
        run.overlay.hint = match phase {
            Some(_) => Some(Hint::None),
            None => self.is_asking_own().then_some(Hint::Guess),
        };
        // The answer has told what the narrator's caption says.
        if self.view().is_some_and(|view| view.phase == QuestionPhase::Decided) {
            run.narration.narrator.skip();
        }
        run.narration.set_question_caption(lang, self.custom_caption_until.map(|until| (&self.view.caption, until)));
    }

    /// Rebuilds the open question's view. `narration` is the fallback caption for when the question has none of its own.
    fn refresh_view(&mut self, lang: Lang, lab: &Lab, narration: &Narration) {
        self.custom_caption_until = None;
        let narrated = || Rich::join_sentences([Rich::clone(&narration.headline), Rich::clone(&narration.because)]);
        if let Some(own) = &self.own {
            let mut view = own.view(lang);
            if view.phase == QuestionPhase::Playing {
                view.caption = narrated();
            }
            set_if_changed(&mut self.view, view);
        }
        let Some(asked) = &self.asked else { return };
        let words = asked.question.wording(lang);
        let text = |key: &str| words.get(key).unwrap_or_default();
        let caption = match asked.phase {
            QuestionPhase::Asking => text("ask"),
            QuestionPhase::Playing => {
                let (said, until) = asked.run.caption_at(lab.now()).and_then(|(key, until)| Some((words.get(key)?, until))).unzip();
                self.custom_caption_until = until;
                // A remark about the idle cluster would distract from the question.
                said.unwrap_or_else(|| if narration.is_idle { Rich::plain(Word::TimePasses.of(lang)) } else { narrated() })
            }
            QuestionPhase::Decided => text("why"),
        };
        let is_decided = asked.phase == QuestionPhase::Decided;
        let mistake = asked.guess.filter(|guess| is_decided && Some(*guess) != asked.run.correct_option);
        let (number, total) = self.position();
        let view = QuestionView {
            number,
            total,
            title: asked.shows_title(lang).then(|| text("title")),
            intro: words.get("intro"),
            caption,
            options: (0..asked.question.options().len()).map(|option| asked.question.option_label(lang, option)).collect(),
            phase: asked.phase,
            guess: asked.guess,
            right: asked.run.correct_option.filter(|_| is_decided),
            comment: mistake.and_then(|guess| words.get(&format!("wrong.{}", asked.question.options().get(guess)?))),
            takeaway: text("core"),
            steps: Rc::new(if is_decided && !asked.causes.is_empty() {
                asked.causes.iter().map(|told| ChainLine::scripted(lang, lab.world(), told)).collect()
            } else {
                steps(lang, lab)
            }),
            has_next: self.next().is_some(),
            trials: is_decided.then(|| TrialsView::build(lang, &asked.question, &asked.trials, asked.choice)).flatten(),
            twin: asked.run.twin.clone().filter(|_| is_decided && asked.choice == asked.question.default_choice()),
            is_own_run: asked.choice == asked.question.default_choice(),
        };
        set_if_changed(&mut self.view, view);
    }

    /// The view of the open question, if one is open.
    fn view(&self) -> Option<&Rc<QuestionView>> {
        (self.asked.is_some() || self.own.is_some()).then_some(&self.view)
    }

    /// The items on the scene that the user can click as an answer.
    fn targets(&self) -> Option<AnswerTargets> {
        if let Some(own) = &self.own {
            return self.is_asking_own().then(|| own.targets());
        }
        let asked = self.asked.as_ref().filter(|asked| asked.phase == QuestionPhase::Asking)?;
        let things = asked.run.click_targets.iter().enumerate().filter_map(|(option, thing)| Some((option, thing.clone()?))).collect();
        Some(AnswerTargets { options: things, partition: partition(asked.run.highlight_at(asked.run.asked_at)) })
    }

    /// Renders the open question's panel in the rail.
    pub(crate) fn panel(&self, Screen { ui, run, .. }: &Screen) -> Html {
        let panel = |view: &Rc<QuestionView>| html! { <QuestionPanel {ui} {view} why={run.chain()} /> };
        self.view().map(panel).unwrap_or_default()
    }

    /// Renders the open question below the scene, if its original run is displayed.
    pub(crate) fn footer(&self, Screen { ui, run, .. }: &Screen) -> Option<Html> {
        let view = self.view().filter(|view| view.is_own_run)?;
        Some(html! { <QuestionFooter {ui} {view} place={&run.narration.place} /> })
    }
}

impl OpenQuestion {
    /// Whether the question's title may be shown. The title can reveal the answer, so a question without an introduction hides it until the
    /// answer is known.
    fn shows_title(&self, lang: Lang) -> bool {
        self.phase == QuestionPhase::Decided || self.question.options().is_empty() || self.question.wording(lang).get("intro").is_some()
    }

    fn show(&mut self, choice: AxisChoice, lab: Lab, session: &mut Session) {
        (self.choice, self.shown, self.seen) = (choice, lab.clone(), Horizon::at_playhead(&lab, false));
        session.replace_player(Player::from_lab(lab));
    }

    /// Called when the user leaves the question. If the answer is known, cuts the run at the last instant that the user saw, so that the
    /// user can continue from there.
    fn end(&self, session: &mut Session) {
        let lab = &mut session.player.lab;
        if self.phase == QuestionPhase::Decided && is_same_run(lab, &self.shown) {
            lab.seek(self.seen.at);
            lab.branch();
            session.runs.set_question_commands(lab.commands().len());
        }
    }
}

fn save_status(progress: &mut Rc<QuestionProgress>, folder: &str, status: QuestionStatus) {
    if let Some((key, text)) = Rc::make_mut(progress).set_status(folder, status, storage::get) {
        storage::set(&key, &text);
    }
}

/// Whether `lab` still holds the recorded run, possibly played further.
fn is_same_run(lab: &Lab, recorded: &Lab) -> bool {
    CommandPrefix::from_commands(lab.commands()) == CommandPrefix::from_commands(recorded.commands()) && lab.end_at() >= recorded.end_at()
}

fn steps(lang: Lang, lab: &Lab) -> Vec<ChainLine> {
    let given = lab.user_actions(lab.setup_len()).take_while(|(index, _)| *index < lab.applied_count());
    given.map(|(_, given)| ChainLine::scripted(lang, lab.world(), &CauseStep::from_command(lab, given))).collect()
}

fn partition(thing: Option<&SceneObject>) -> Option<TopicPartition> {
    match thing {
        Some(SceneObject::Partition(partition) | SceneObject::Record(partition, _)) => Some(partition.clone()),
        _ => None,
    }
}

//! The state of the Questions feature: the list of questions and the open question, whose run temporarily replaces the user's own.

mod acts;
mod foot;
mod own;
mod panel;
mod progress;
mod shelf;
mod trials;

use crate::app::act::Selected;
use crate::app::panels::selection::names::selected;
use crate::app::screen::Screen;
use crate::app::session::Session;
use crate::app::session::runs::{RunId, Source};
use crate::app::stage::Hint;
use crate::app::stage::targets::Targets;
use crate::app::stage::why::Line;
use crate::app::timeline::Horizon;
use crate::app::ui::set_if_changed;
pub(crate) use acts::open;
use foot::Foot;
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::why::{CauseStep, Question as Cause, why};
use kafka_playground::lab::{Lab, Prefix};
use kafka_playground::question::index::{self, Entry, Section, titles};
use kafka_playground::question::{Choice, Question, QuestionError, Run, Texts, Thing};
use kafka_playground::sim::Micros;
use kafka_playground::text::{Lang, Rich, question_decided, question_of};
use kafka_playground::world::World;
use own::OwnRunQuestion;
use panel::{AskedView, Panel};
use progress::{Attempt, Progress};
use std::rc::Rc;
use trials::{Trials, TrialsView};
use yew::{AttrValue, Html, html};

/// Whether a question belongs to a lesson rather than to the built-in list.
fn is_of_lesson(name: &str) -> bool {
    name.contains('/')
}

/// The progress of an open question.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    /// The run is paused until the user guesses.
    #[default]
    Asks,
    /// The run plays up to the instant that decides the answer.
    Plays,
    Decided,
}

/// A change in the open question's state that the page must react to.
enum QuestionEvent {
    /// The question about the user's own run entered a new phase.
    Shown,
    /// The answer is decided. `outcome` is the number of the deciding fact, if any. `is_judged` is false for a demonstration that has no
    /// right answer.
    Decided { outcome: Option<u64>, is_judged: bool },
    /// The user acted on the cluster. That started a separate run and suspended the question.
    Left,
}

struct OpenQuestion {
    /// The question's folder, or its name in a lesson.
    folder: Rc<str>,
    question: Question,
    run: Run,
    phase: Phase,
    guess: Option<usize>,
    trials: Trials,
    /// The chain of causes of the deciding fact.
    causes: Vec<CauseStep>,
    /// The "Try it" values of the displayed run. `shown` is that run as it was recorded.
    choice: Choice,
    shown: Lab,
    /// The run that the user came from, and whether it was playing.
    before: (RunId, bool),
    /// How much of the run the user has seen, once the question is decided.
    seen: Horizon,
}

#[derive(Default)]
pub(crate) struct QuestionsState {
    shelf: Rc<Vec<Section>>,
    /// The lesson that was opened last.
    lesson: Rc<Vec<Section>>,
    progress: Rc<Progress>,
    /// Why the last question or list could not be used. An empty string means that it could not be fetched.
    trouble: Option<Rc<str>>,
    asked: Option<OpenQuestion>,
    /// The open question about the user's own run, if any. It is asked only once: see `has_asked_own`.
    own: Option<OwnRunQuestion>,
    has_asked_own: bool,
    view: Rc<AskedView>,
    /// If the question supplies its own caption for the current instant, the last instant at which that caption applies.
    own_words_until: Option<Micros>,
}

impl QuestionsState {
    /// Creates the state with the progress that earlier visits saved in the browser.
    pub(crate) fn remembered() -> QuestionsState {
        QuestionsState { progress: Rc::new(Progress::remembered()), ..QuestionsState::default() }
    }

    // ---- the list

    /// The number of answered questions and the total number of questions.
    pub(crate) fn answered(&self) -> (usize, usize) {
        (self.progress.answered(), self.progress.total)
    }

    fn has_shelf(&self) -> bool {
        !self.shelf.is_empty()
    }

    fn put_on_shelf(&mut self, text: Option<&str>) {
        match text.map(index::parse) {
            Some(Ok(shelf)) => {
                self.trouble.take_if(|trouble| trouble.is_empty());
                Rc::make_mut(&mut self.progress).list(shelf.iter().flat_map(|section| &section.entries).map(|entry| &*entry.folder));
                self.shelf = Rc::new(shelf);
            }
            Some(Err(wrong)) => self.refused(&wrong),
            None => self.trouble = Some(Rc::default()),
        }
    }

    /// Records the error that prevents a question from being asked.
    fn refused(&mut self, wrong: &QuestionError) {
        self.trouble = Some(wrong.to_string().into());
    }

    /// The questions in order: the lesson's if the open question belongs to a lesson, otherwise the built-in ones.
    fn entries(&self) -> impl Iterator<Item = &Entry> {
        let is_of_lesson = self.asked.as_ref().is_some_and(|asked| is_of_lesson(&asked.folder));
        if is_of_lesson { &self.lesson } else { &self.shelf }.iter().flat_map(|section| &section.entries)
    }

    /// The 1-based position of the open question, and the number of questions.
    fn place(&self) -> (usize, usize) {
        let open = self.asked.as_ref().map(|asked| &*asked.folder);
        let place = self.entries().position(|entry| Some(&*entry.folder) == open);
        (place.map_or(0, |place| place + 1), self.entries().count())
    }

    /// The lesson's next question, or the next unanswered built-in question after the open one, wrapping around.
    fn next(&self) -> Option<&Entry> {
        let open = self.asked.as_ref().map(|asked| &*asked.folder);
        let (place, _) = self.place();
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

    fn phase(&self) -> Option<Phase> {
        self.asked.as_ref().map(|asked| asked.phase)
    }

    /// Parses a question and runs it. For a question from a lesson, also loads the lesson's list of questions.
    fn read(&mut self, name: &str, texts: &Texts) -> Result<(Question, Run), QuestionError> {
        let read = || {
            let question = Question::parse(texts)?;
            question.run().map(|run| (question, run))
        };
        let Some((link, _)) = name.rsplit_once('/') else { return read() };
        self.lesson = Rc::new(vec![Section::of_lesson(link)?]);
        read().map_err(QuestionError::in_lesson)
    }

    /// Opens a question in a separate run and suspends the current run. Returns false if the question can't be loaded.
    fn ask(&mut self, folder: Rc<str>, texts: Option<&Texts>, session: &mut Session) -> bool {
        let (question, run) = match texts.map(|texts| self.read(&folder, texts)) {
            Some(Ok(read)) => read,
            Some(Err(wrong)) => {
                self.refused(&wrong);
                return false;
            }
            None => {
                self.trouble = Some(Rc::default());
                return false;
            }
        };
        (self.trouble, self.own) = (None, None);
        let before = self.close(session).unwrap_or((session.runs.present(), session.player.playing));
        let shown = run.lab.clone();
        let source = Source::Question { folder: folder.to_string(), title: titles(&question), shared: shown.commands().len() };
        session.open(Player::of(shown.clone()), source);
        let (trials, choice) = (Trials::of(&question), question.own());
        // Mark the question as paused until its outcome is seen, even if the page is closed first.
        Rc::make_mut(&mut self.progress).note(&folder, Attempt::Paused);
        let (phase, guess, causes, seen) = (Phase::Asks, None, Vec::new(), Horizon::of(&shown, false));
        self.asked = Some(OpenQuestion { folder, question, run, phase, guess, trials, causes, choice, shown, before, seen });
        true
    }

    /// Records `option` as the user's guess and starts playback. Returns false if no guess is expected.
    fn guess(&mut self, option: usize, session: &mut Session) -> bool {
        if let Some(own) = &mut self.own {
            return own.guess(option, &mut session.player);
        }
        let asked = self.asked.as_mut().filter(|asked| asked.phase == Phase::Asks && option < asked.question.options().len());
        let Some(asked) = asked else { return false };
        (asked.guess, asked.phase) = (Some(option), Phase::Plays);
        session.player.playing = true;
        true
    }

    /// Called when the user takes down a broker. A user who hasn't opened the questions yet is asked, once, which broker leads next.
    fn broker_failed(&mut self, broker: i32, session: &mut Session) {
        // A live run can't pause for a guess, because real applications keep running.
        let can_wait = !session.player.lab.is_followed();
        if can_wait && self.asked.is_none() && self.progress.total == 0 && !self.has_asked_own {
            self.own = OwnRunQuestion::about(&session.player.lab, broker);
            self.has_asked_own = true;
            session.player.playing &= self.own.is_none();
        }
    }

    /// Whether to point a new user, who has followed the first hints, to the questions.
    pub(crate) fn is_hinted(&self) -> bool {
        self.has_asked_own && self.own.is_none() && self.progress.total == 0
    }

    /// Whether the user is being asked which broker leads next in their own run.
    fn asks_own(&self) -> bool {
        self.own.as_ref().is_some_and(|own| own.phase() == Phase::Asks)
    }

    /// Asks the open question again.
    fn again(&mut self, session: &mut Session) {
        if let Some(asked) = &mut self.asked {
            (asked.phase, asked.guess) = (Phase::Asks, None);
            asked.show(asked.question.own(), asked.run.lab.clone(), session);
        }
    }

    /// Shows a "Try it" run at its end, or the question's original run at the deciding instant.
    fn show(&mut self, choice: Choice, session: &mut Session) {
        let Some(asked) = &mut self.asked else { return };
        if choice == asked.question.own() {
            let mut lab = asked.run.lab.clone();
            lab.seek(asked.run.decided_at);
            asked.show(choice, lab, session);
        } else if let Some(player) = asked.trials.square(choice).and_then(|square| Player::open(&square.text).ok()) {
            asked.show(choice, player.lab, session);
        }
    }

    /// Dismisses the question about the user's own run. Returns false if it wasn't open.
    fn leave_own(&mut self) -> bool {
        self.own.take().is_some()
    }

    /// Closes the open question, which stays marked as paused if it is undecided. Returns the run that the user came from, and whether it
    /// was playing.
    pub(crate) fn close(&mut self, session: &mut Session) -> Option<(RunId, bool)> {
        let asked = self.asked.take()?;
        asked.end(session);
        Some(asked.before)
    }

    /// Closes the open question and returns to the previous run.
    fn leave(&mut self, session: &mut Session) {
        if let Some((run, was_playing)) = self.close(session) {
            // Ignore the result: this run loaded before, so it loads again.
            _ = session.return_to(run);
            session.player.playing = was_playing;
        }
    }

    /// The name of the open question for use in a link, if its original run is displayed.
    pub(crate) fn shared(&self) -> Option<&str> {
        self.asked.as_ref().filter(|asked| asked.choice == asked.question.own()).map(|asked| &*asked.folder)
    }

    /// The name of the open question, if it is still undecided.
    pub(crate) fn waiting(&self) -> Option<&str> {
        self.asked.as_ref().filter(|asked| asked.phase != Phase::Decided).map(|asked| &*asked.folder)
    }

    /// Updates the question's phase from the run. Playback stops at the asking instant and at the deciding instant, and a user command
    /// leaves the question.
    fn advance(&mut self, session: &mut Session) -> Option<QuestionEvent> {
        if let Some(own) = &mut self.own {
            let before = own.phase();
            if !own.follow(&mut session.player) {
                self.own = None;
                return Some(QuestionEvent::Left);
            }
            return (own.phase() != before).then_some(QuestionEvent::Shown);
        }
        let asked = self.asked.as_mut()?;
        let player = &mut session.player;
        if !is_same_run(&player.lab, &asked.shown) {
            self.asked = None;
            return Some(QuestionEvent::Left);
        }
        match asked.phase {
            // Pressing Play skips the guess.
            Phase::Asks if player.playing => asked.phase = Phase::Plays,
            Phase::Asks if player.lab.now() > asked.run.asked_at => player.lab = asked.run.lab.clone(),
            Phase::Plays if player.lab.now() >= asked.run.decided_at => {
                player.lab.seek(asked.run.decided_at);
                player.playing = false;
                (asked.phase, asked.seen) = (Phase::Decided, Horizon::of(&player.lab, false));
                let outcome = asked.run.outcome;
                // The causes of one record don't explain an answer about a whole topic, so keep the scenario's steps in that case.
                let traced = outcome.filter(|_| !matches!(asked.run.shows(player.lab.now()), Some(Thing::Topic(_))));
                asked.causes = traced.map(|fact| why(&player.lab, &Cause::Fact(fact))).unwrap_or_default();
                Rc::make_mut(&mut self.progress).note(&asked.folder, Attempt::Answered);
                return Some(QuestionEvent::Decided { outcome, is_judged: asked.run.right.is_some() });
            }
            Phase::Decided if player.lab.now() > asked.seen.at => asked.seen = Horizon::of(&player.lab, false),
            _ => {}
        }
        None
    }

    /// Runs the next "Try it" case while playback is paused. Returns true if there was one left.
    pub(crate) fn try_one(&mut self, screen: &Screen) -> bool {
        let is_still = !screen.run.session.borrow().player.playing;
        self.asked
            .as_mut()
            .filter(|asked| is_still && asked.phase == Phase::Decided)
            .is_some_and(|asked| asked.trials.run_one(&asked.question))
    }

    /// How much of the run the timeline may reveal.
    fn horizon(&self, lab: &Lab) -> Option<Horizon> {
        if self.asks_own() {
            return Some(Horizon::of(lab, true));
        }
        let asked = self.asked.as_ref()?;
        match asked.phase {
            Phase::Asks => Some(Horizon::of(&asked.run.lab, true)),
            Phase::Plays => Some(Horizon::of(lab, false)),
            // Hide the unseen rest of the run, which would look like part of the outcome.
            Phase::Decided => Some(asked.seen),
        }
    }

    /// The item that the question highlights at the current instant.
    fn points_at(&self, world: &World) -> Option<Selected> {
        let asked = self.asked.as_ref()?;
        asked.run.shows(world.now).map(|thing| selected(thing, world))
    }

    /// The screen reader announcement for when the question is asked and when it is decided.
    fn aloud(&self, lang: Lang) -> Option<String> {
        if let Some(own) = &self.own {
            return Some(own.view(lang).caption.text());
        }
        let asked = self.asked.as_ref()?;
        let words = asked.question.words(lang);
        let text = |key: &str| words.get(key).unwrap_or_default().text();
        let label = |option: usize| asked.question.label(lang, option).text();
        Some(match asked.phase {
            Phase::Asks => Rich::sentences(["intro", "ask"].map(|key| words.get(key).unwrap_or_default())).text(),
            Phase::Plays => return None,
            Phase::Decided => match asked.run.right {
                Some(right) => question_decided(lang, asked.guess.map(label), &label(right), &text("why")),
                None => text("why"),
            },
        })
    }

    /// A neutral name for the open question's run, used while the title is hidden because it could reveal the answer.
    fn alias(&self, lang: Lang) -> Option<String> {
        self.asked.as_ref().filter(|asked| !asked.shows_title(lang))?;
        let (number, total) = self.place();
        Some(question_of(lang, number, total))
    }

    /// Refreshes the question's panels and its overlays on the run.
    pub(crate) fn refresh(&mut self, screen: &mut Screen) {
        let (run, lang) = (&mut screen.run, screen.ui.lang);
        self.refresh_view(lang, &run.session.borrow().player.lab, [&run.narration.headline, &run.narration.because]);
        let phase = self.phase();
        // The explanation of how a topic was created doesn't explain what happened to its records.
        let is_explained = phase == Some(Phase::Decided) && !run.why.lines.is_empty() && !matches!(run.selected, Some(Selected::Topic(_)));
        run.overlay.name = self.alias(lang).map(AttrValue::from);
        run.overlay.targets = self.targets().map(Rc::new);
        run.overlay.chain = phase.filter(|_| !is_explained).map(|_| self.view.steps.clone());
        run.overlay.hint = match phase {
            Some(_) => Some(Hint::None),
            None => self.asks_own().then_some(Hint::Guess),
        };
        // A question that is asking or decided pauses the run itself, so the narrator need not hold it.
        let has_stopped = self.view().is_some_and(|view| view.phase != Phase::Plays);
        if has_stopped {
            run.narration.narrator.skip();
        }
        run.narration.recite(lang, self.own_words_until.map(|until| (&self.view.caption, until)));
    }

    /// Rebuilds the open question's view. `narration` is the fallback caption for when the question has none of its own.
    fn refresh_view(&mut self, lang: Lang, lab: &Lab, narration: [&Rich; 2]) {
        self.own_words_until = None;
        if let Some(own) = &self.own {
            let mut view = own.view(lang);
            if view.phase == Phase::Plays {
                view.caption = Rich::sentences(narration.map(Rich::clone));
            }
            set_if_changed(&mut self.view, view);
        }
        let Some(asked) = &self.asked else { return };
        let words = asked.question.words(lang);
        let text = |key: &str| words.get(key).unwrap_or_default();
        let caption = match asked.phase {
            Phase::Asks => text("ask"),
            Phase::Plays => {
                let (said, until) = asked.run.says(lab.now()).and_then(|(key, until)| Some((words.get(key)?, until))).unzip();
                self.own_words_until = until;
                said.unwrap_or_else(|| Rich::sentences(narration.map(Rich::clone)))
            }
            Phase::Decided => text("why"),
        };
        let is_decided = asked.phase == Phase::Decided;
        let mistake = asked.guess.filter(|guess| is_decided && Some(*guess) != asked.run.right);
        let (number, total) = self.place();
        let view = AskedView {
            number,
            total,
            title: asked.shows_title(lang).then(|| text("title")),
            intro: words.get("intro"),
            caption,
            options: (0..asked.question.options().len()).map(|option| asked.question.label(lang, option)).collect(),
            phase: asked.phase,
            guess: asked.guess,
            right: asked.run.right.filter(|_| is_decided),
            comment: mistake.and_then(|guess| words.get(&format!("wrong.{}", asked.question.options().get(guess)?))),
            core: text("core"),
            steps: Rc::new(if is_decided && !asked.causes.is_empty() {
                asked.causes.iter().map(|told| Line::of_story(lang, lab.world(), told)).collect()
            } else {
                steps(lang, lab)
            }),
            has_next: self.next().is_some(),
            trials: is_decided.then(|| TrialsView::of(lang, &asked.question, &asked.trials, asked.choice)).flatten(),
            twin: asked.run.twin.clone().filter(|_| is_decided && asked.choice == asked.question.own()),
            is_own_run: asked.choice == asked.question.own(),
        };
        set_if_changed(&mut self.view, view);
    }

    /// The view of the open question, if one is open.
    fn view(&self) -> Option<&Rc<AskedView>> {
        (self.asked.is_some() || self.own.is_some()).then_some(&self.view)
    }

    /// The items on the scene that the user can click as an answer.
    fn targets(&self) -> Option<Targets> {
        if let Some(own) = &self.own {
            return self.asks_own().then(|| own.targets());
        }
        let asked = self.asked.as_ref().filter(|asked| asked.phase == Phase::Asks)?;
        let things = asked.run.things.iter().enumerate().filter_map(|(option, thing)| Some((option, thing.clone()?))).collect();
        Some(Targets { things, partition: partition(asked.run.shows(asked.run.asked_at)) })
    }

    /// Renders the open question's panel in the rail.
    pub(crate) fn panel(&self, Screen { ui, run, .. }: &Screen) -> Html {
        let panel = |view: &Rc<AskedView>| html! { <Panel {ui} {view} why={run.chain()} /> };
        self.view().map(panel).unwrap_or_default()
    }

    /// Renders the open question below the scene, if its original run is displayed.
    pub(crate) fn foot(&self, Screen { ui, run, .. }: &Screen) -> Option<Html> {
        let view = self.view().filter(|view| view.is_own_run)?;
        Some(html! { <Foot {ui} {view} place={&run.narration.place} /> })
    }
}

impl OpenQuestion {
    /// Whether the title may be shown without revealing the answer. A question without an intro may rely on its title being hidden.
    fn shows_title(&self, lang: Lang) -> bool {
        self.phase == Phase::Decided || self.question.options().is_empty() || self.question.words(lang).get("intro").is_some()
    }

    fn show(&mut self, choice: Choice, lab: Lab, session: &mut Session) {
        (self.choice, self.shown, self.seen) = (choice, lab.clone(), Horizon::of(&lab, false));
        session.show(Player::of(lab));
    }

    /// Called when the user leaves the question. A decided run is kept up to the last instant seen, and can be continued from there.
    fn end(&self, session: &mut Session) {
        let lab = &mut session.player.lab;
        if self.phase == Phase::Decided && is_same_run(lab, &self.shown) {
            lab.seek(self.seen.at);
            lab.branch();
            session.runs.share(lab.commands().len());
        }
    }
}

/// Whether `lab` still holds the recorded run, possibly played further.
fn is_same_run(lab: &Lab, recorded: &Lab) -> bool {
    Prefix::of(lab.commands()) == Prefix::of(recorded.commands()) && lab.end_at() >= recorded.end_at()
}

fn steps(lang: Lang, lab: &Lab) -> Vec<Line> {
    let given = lab.acts(lab.opening()).take_while(|(index, _)| *index < lab.applied());
    given.map(|(_, given)| Line::of_story(lang, lab.world(), &CauseStep::given(lab, given))).collect()
}

fn partition(thing: Option<&Thing>) -> Option<TopicPartition> {
    match thing {
        Some(Thing::Partition(partition) | Thing::Record(partition, _)) => Some(partition.clone()),
        _ => None,
    }
}

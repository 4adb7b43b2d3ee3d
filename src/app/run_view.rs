//! One displayed run: its session, scene, timeline, selection and caption. A twin can be shown side by side with it.

use crate::app::act::{Act, FormStatus, MainView, NextRecord, RailPage, Reply, Selected, TimeAct};
use crate::app::browser::{matches_media, window_width};
use crate::app::session::runs::{RunId, RunSource};
use crate::app::session::{PendingOutput, Session, SharedSession};
use crate::app::stage::caption::CaptionBar;
use crate::app::stage::inside;
use crate::app::stage::narration::Narration;
use crate::app::stage::scene::{PaintOptions, Scene};
use crate::app::stage::side_by_side;
use crate::app::stage::space_time;
use crate::app::stage::supposed::WhatIfOverlay;
use crate::app::stage::targets::AnswerTargets;
use crate::app::stage::why::{CauseChain, ChainLine};
use crate::app::stage::{Hint, NextRecords, Stage, count_clicks, producer_card};
use crate::app::timeline::charts::{ChartView, ChartsView};
use crate::app::timeline::rhythm::ActivityLanes;
use crate::app::timeline::{self, ExpandedSections, is_waiting_for_clients, pending_command};
use crate::app::ui::open::OpenPanels;
use crate::app::ui::settings::Settings;
use crate::app::ui::{Ui, icon, rich};
use kafka_playground::cluster::apply::Refusal;
use kafka_playground::kafka::record::Topic;
use kafka_playground::lab::change::Change;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::review::{RunReview, promises};
use kafka_playground::lab::routine::Routine;
use kafka_playground::lab::twin::Twin;
use kafka_playground::lab::{CommandPrefix, is_user_action};
use kafka_playground::language::command::{Command, NodeName, Rate, SendSpec};
use kafka_playground::scenario::error::LineError;
use kafka_playground::scene::layout::{Layout, LayoutMode};
use kafka_playground::scene::read::ViewOptions;
use kafka_playground::scene::refusal::InputRefusal;
use kafka_playground::scene::terminal::named_topic;
use kafka_playground::scene::view::ClusterView;
use kafka_playground::sim::{Micros, NodeId, SECOND};
use kafka_playground::text::{self, Word};
use std::cell::RefCell;
use std::rc::Rc;
use wasm_bindgen_futures::spawn_local;
use yew::{AttrValue, Callback, Html, html};

/// The record keys that "Keep sending" uses. In the default scenario they cover every partition.
const STREAM_KEYS: &str = "lemon,apple,lime,banana,cherry,mango,plum,fig";

pub(crate) struct RunView {
    pub(crate) session: SharedSession,
    pub(crate) scene: Scene,
    /// The scene that the stage renders. It is not updated while another view hides it.
    last_visible: (Rc<ClusterView>, Rc<Layout>),
    pub(crate) timeline: timeline::TimelineState,
    pub(crate) narration: Narration,
    pub(crate) selected: Option<Selected>,
    /// The topics that the user has picked for the scene, or `None` for the automatic choice.
    pub(crate) picked_topics: Option<Rc<[Topic]>>,
    /// The chain of causes for the selected item.
    pub(crate) why: CauseChain,
    pub(crate) inside: inside::InsideState,
    /// The side-by-side comparison with a twin.
    pub(crate) side_by_side: side_by_side::SideBySideState,
    space_time: space_time::SpaceTimeState,
    pub(crate) overlay: Overlay,
    cards: Rc<NextRecords>,
    /// The number of clicks on Send buttons, and the number of clicks on brokers' power buttons.
    clicks: (u32, u32),
    /// The error and the text of the last command, if it was rejected.
    pub(crate) refused: Option<(LineError, Rc<str>)>,
    /// The rolling restart that is waiting for replicas to get in sync.
    waiting_routine: Option<WaitingRoutine>,
    on: Callback<Act>,
    /// The broker that the user has just taken down.
    pub(crate) failed_broker: Option<i32>,
    /// The index of the command that started the user's outage, if there is one. The summary starts at that command.
    pub(crate) outage: Option<usize>,
    /// Whether the playhead has jumped, rather than advanced by playback, since the panels were last refreshed.
    pub(crate) has_moved: bool,
    /// The cached results of checking the run's promises. The first two elements are the cache key: the run's commands and its end time.
    review: Option<(CommandPrefix, Micros, Rc<RunReview>)>,
}

struct WaitingRoutine {
    routine: Routine,
    reply: Reply,
    /// The run in which the routine was started.
    run: RunId,
}

/// Extra content that panels draw over a run's scene and timeline. Each panel updates its own fields when it refreshes.
#[derive(Default)]
pub(crate) struct Overlay {
    /// A replacement for the run's name.
    pub(crate) name: Option<AttrValue>,
    /// The hypothetical failure of the expanded "What if" row.
    pub(crate) supposed: Option<Rc<WhatIfOverlay>>,
    /// The items that the user can click to answer a question.
    pub(crate) targets: Option<Rc<AnswerTargets>>,
    /// The item that a line of the terminal is about, while the user points at that line.
    pub(crate) pointed: Option<Selected>,
    /// Overrides the hint for new users.
    pub(crate) hint: Option<Hint>,
    /// Overrides the selected item's chain of causes.
    pub(crate) chain: Option<Rc<Vec<ChainLine>>>,
    /// Timeline lanes that show acknowledgements and reads. They replace the usual cluster and record lanes.
    pub(crate) rhythm: Option<Rc<ActivityLanes>>,
    /// The charts above the timeline, and the number of selected metrics (`None` while the charts are hidden).
    pub(crate) charts: (Rc<ChartsView>, Option<usize>),
    /// An extra chart from the odds panel, shown above the others.
    pub(crate) odds: Option<ChartView>,
}

impl RunView {
    /// Creates the view of `session`. `on_size` receives the stage's size in CSS pixels. `on_rack_size` receives the size of one
    /// side-by-side pane.
    pub(crate) fn new(session: Session, on_size: Callback<(f64, f64)>, on_rack_size: &Callback<(f64, f64)>, on: &Callback<Act>) -> RunView {
        RunView {
            side_by_side: side_by_side::SideBySideState::new(on_rack_size, on),
            scene: Scene::new(session.drawn.clone(), on_size),
            clicks: count_clicks(&session.player.lab),
            session: Rc::new(RefCell::new(session)),
            last_visible: Default::default(),
            timeline: timeline::TimelineState::default(),
            narration: Narration::default(),
            selected: None,
            picked_topics: None,
            why: CauseChain::default(),
            inside: inside::InsideState::default(),
            space_time: space_time::SpaceTimeState::default(),
            overlay: Overlay::default(),
            cards: Rc::default(),
            refused: None,
            waiting_routine: None,
            on: on.clone(),
            failed_broker: None,
            outage: None,
            has_moved: false,
            review: None,
        }
    }

    /// Checks whether the run kept its promises. Returns `None` if the run has no promises or has not ended. The result is cached, because
    /// the check is slow.
    pub(crate) fn review(&mut self) -> Option<Rc<RunReview>> {
        let player = &self.session.borrow().player;
        let lab = &player.lab;
        if promises(lab.commands()).is_empty() {
            return None;
        }
        let commands = CommandPrefix::from_commands(lab.commands());
        let is_known = self.review.as_ref().is_some_and(|(known, end, _)| *known == commands && *end == lab.end_at());
        if !is_known {
            if lab.is_remote() || (player.playing && !lab.is_in_past()) {
                return None;
            }
            self.review = Some((commands, lab.end_at(), Rc::new(lab.review())));
        }
        self.review.as_ref().map(|(.., review)| review.clone())
    }

    // ---- time

    /// Advances the run by one animation frame that lasted `real` wall-clock microseconds. Returns true if anything may have changed.
    pub(crate) fn advance_frame(&mut self, real: i64) -> bool {
        let mut session = self.session.borrow_mut();
        let may_differ = self.timeline.advance(&mut session, &mut self.narration.narrator, real);
        session.deliver_outputs();
        let may_differ = may_differ | self.inside.advance_twins(&session.player) | self.side_by_side.advance(&session.player, real);
        drop(session);
        may_differ | self.resume_routine()
    }

    /// Whether the caption must be refreshed now to match the next painted frame.
    pub(crate) fn is_caption_outdated(&self) -> bool {
        self.narration.narrator.is_outdated(&self.session.borrow().player.lab)
    }

    /// Rebuilds the scene, caption and timeline for the playhead.
    pub(crate) fn refresh(&mut self, ui: &Ui, open: &OpenPanels, settings: &Settings) {
        let session = self.session.borrow();
        let (player, lang, window) = (&session.player, ui.lang, window_width());
        let record = match &self.selected {
            Some(Selected::Record(partition, position)) => Some((partition.clone(), *position)),
            _ => self.narration.survivor.clone(),
        };
        // An embedded page on a slide uses the wide layout at any size, and the scene is scaled down.
        let is_slide = settings.is_embedded && matches_media("(orientation: landscape)");
        let fold = if is_slide { LayoutMode::Wide } else { LayoutMode::for_window_width(window) };
        let picked_topics = self.picked_topics.clone();
        let has_own_text = player.lab.world().terminals.iter().next().is_some() || self.cards.values().any(|next| next.value.is_some());
        let options = ViewOptions {
            record,
            ports: session.ports(),
            topics_fit: Some(fold),
            picked_topics,
            named_topic: named_topic(&player.lab).filter(|_| !self.timeline.is_question_run),
            shows_text: has_own_text && !settings.has_details,
            is_above_panel: settings.has_terminal || self.timeline.is_question_run,
            ..ViewOptions::default()
        };
        self.scene.refresh(&player.lab, fold, options);
        if !self.is_hidden(open) {
            self.last_visible = (self.scene.view.clone(), self.scene.layout.clone());
        }
        let cluster = &*self.scene.view;
        let (is_space_time, told) = (open.main == MainView::SpaceTime, self.narration.subject.clone());
        self.narration.refresh(lang, player, cluster);
        if self.narration.is_question {
            crate::app::ui::set_if_changed(&mut self.cards, producer_card::last_keys(&player.lab));
        }
        // In the space-time diagram, select each new record or failure that the caption describes. After a rewind, keep the user's
        // selection.
        if is_space_time && self.narration.subject != told && !player.lab.is_in_past() && !self.narration.is_question {
            self.selected = self.narration.subject.clone();
        }
        let selected = self.selected.as_ref();
        let asks_why = is_space_time || matches!(open.page, RailPage::Selection | RailPage::Question);
        self.side_by_side.refresh(lang, player, selected, window);
        let answers = self.side_by_side.selected_twin().map_or(&player.lab, |(twin, _)| twin);
        self.why.refresh(lang, answers, selected.filter(|_| asks_why));
        if is_space_time {
            let end_at = self.timeline.horizon.map_or(player.lab.end_at(), |horizon| horizon.at);
            let chain = self.overlay.chain.as_ref().unwrap_or(&self.why.lines);
            self.space_time.refresh(lang, &player.lab, cluster, (chain, selected), end_at);
        } else {
            self.space_time = space_time::SpaceTimeState::default();
        }
        self.timeline.close_up = is_space_time.then(|| self.space_time.magnified_ranges(window, inside::stage_width(window)));
        self.timeline.refresh(lang, player, cluster, window);
        self.inside.refresh(player, selected, window);
        self.timeline.refresh_twin(
            lang,
            player.lab.now(),
            self.side_by_side.pair().filter(|_| self.side_by_side.is_open() && !is_space_time),
        );
        if let Some(command) = pending_command(player) {
            let (headline, because) = text::queued_command_caption(lang, player.lab.world(), command);
            self.narration.set_caption(headline, because);
        } else if is_waiting_for_clients(player) {
            let (headline, because) = text::no_clients_caption(lang);
            self.narration.set_caption(headline, because);
        } else if let Some((headline, because)) = self.space_time.late_record_caption(&player.lab) {
            self.narration.set_caption(headline, because);
            // The diagram and the rail already show the explanation.
            self.narration.why = None;
        }
    }

    /// Paints the moving parts of the scene on the canvas.
    pub(crate) fn paint(&mut self, open: &OpenPanels, settings: &Settings) {
        let is_beside = self.side_by_side.is_open();
        if open.main != MainView::Cluster || self.inside.opened().is_some() {
            return;
        }
        let player = &self.session.borrow().player;
        let options = PaintOptions {
            rate: self.timeline.pace.rate,
            is_paused: !player.playing,
            is_live: player.is_live(),
            is_still: settings.prefers_reduced_motion,
            has_background: settings.has_background && !is_beside,
            selected: match self.selected {
                Some(Selected::Message(id)) => Some(id),
                _ => None,
            },
        };
        if is_beside {
            self.side_by_side.paint(&player.lab, &options);
        } else {
            self.scene.paint(&player.lab, &options);
        }
    }

    /// Called after each render, which may have replaced the canvas element.
    pub(crate) fn on_rendered(&mut self) {
        self.scene.on_rendered();
        self.side_by_side.on_rendered();
    }

    /// Reloads the canvas colours after a theme change.
    pub(crate) fn apply_theme(&mut self) {
        self.scene.apply_theme();
        self.side_by_side.apply_theme();
    }

    /// Whether another view replaces the scene.
    pub(crate) fn is_hidden(&self, open: &OpenPanels) -> bool {
        open.main != MainView::Cluster || self.inside.opened().is_some() || self.side_by_side.is_open()
    }

    /// Called when the playhead has jumped, rather than advanced by playback.
    pub(crate) fn on_seek(&mut self) {
        self.timeline.on_seek();
        self.narration.on_seek();
        self.has_moved = true;
    }

    /// Clears the selection and the caption after the run was replaced.
    pub(crate) fn on_run_replaced(&mut self) {
        (self.selected, self.outage) = (None, None);
        self.inside.open(None);
        self.compare(None);
        self.on_seek();
        self.narration.subject = None;
        self.narration.narrator.reset_reading_history();
    }

    // ---- user actions

    /// Moves the playhead, or changes the playback speed.
    pub(crate) fn apply_time_act(&mut self, time: TimeAct) {
        let mut session = self.session.borrow_mut();
        let before = session.player.lab.playhead_position();
        self.timeline.apply_action(&mut session, time);
        if matches!(time, TimeAct::Toggle | TimeAct::Steps(_)) {
            session.is_paused_by_user = !session.player.playing;
        }
        let has_moved = session.player.lab.playhead_position() != before;
        drop(session);
        if has_moved {
            self.on_seek();
        }
    }

    /// Undoes the last action.
    pub(crate) fn undo(&mut self) {
        self.cancel_routine();
        self.session.borrow_mut().undo();
        self.on_seek();
    }

    /// Applies a command. If it is rejected, the terminal shows the error.
    pub(crate) fn apply(&mut self, command: &Command) -> Option<PendingOutput> {
        let mut session = self.session.borrow_mut();
        let is_in_past = session.player.lab.is_in_past();
        let given = session.apply(command);
        // If the user acted while the playhead was in the past, start playback to show the action's effect.
        session.player.playing |= is_in_past && given.is_ok() && is_user_action(command);
        drop(session);
        self.record_result(given, &command.to_string())
    }

    /// Stores the error of a failed command line for the terminal, or clears the stored error on success. Returns the success value.
    pub(crate) fn record_result<T>(&mut self, given: Result<T, LineError>, line: &str) -> Option<T> {
        let (given, refused) = match given {
            Ok(given) => (Some(given), None),
            Err(error) => (None, Some((error, line.into()))),
        };
        self.refused = refused;
        given
    }

    /// Applies a command that the user chose, and records which broker it takes down, if any.
    pub(crate) fn apply_user_command(&mut self, command: &Command) {
        let fails = match command {
            Command::Kill { node: NodeName::Node(id) }
            | Command::PowerLoss { node: NodeName::Node(id), .. }
            | Command::LoseDisk { node: NodeName::Node(id) } => Some(*id).filter(|id| self.is_up(*id)),
            _ => None,
        };
        let answer = self.apply(command);
        self.failed_broker = fails.filter(|_| answer.is_some());
        if let Some(answer) = answer {
            self.await_answer(answer, None, None);
        }
    }

    fn is_up(&self, broker: i32) -> bool {
        self.session.borrow().player.lab.world().is_up(NodeId(broker))
    }

    /// Kills a running broker, or starts a stopped one. Returns true if the broker was killed.
    pub(crate) fn press_power(&mut self, broker: i32) -> bool {
        self.clicks.1 += 1;
        let (node, is_up) = (NodeName::Node(broker), self.is_up(broker));
        self.apply_user_command(&if is_up { Command::Kill { node } } else { Command::Start { node, configs: Vec::new() } });
        is_up
    }

    /// Applies a routine's next command. The remaining commands continue once that command has completed.
    pub(crate) fn continue_routine(&mut self, mut routine: Routine, reply: Reply) {
        let session = self.session.borrow();
        let (world, run) = (session.player.lab.world(), session.runs.current_id());
        if routine.awaited_partitions(world) > 0 {
            drop(session);
            self.cancel_routine();
            self.waiting_routine = Some(WaitingRoutine { routine, reply, run });
            return;
        }
        let next = routine.next_command(world);
        drop(session);
        let Some(command) = next else { return reply.iter().for_each(|reply| reply.emit(FormStatus::Accepted)) };
        match self.apply(&command) {
            Some(answer) => self.await_answer(answer, Some(routine), reply),
            None => {
                if let Some(reply) = reply
                    && let Some((error, _)) = self.refused.take()
                {
                    reply.emit(FormStatus::Refused(InputRefusal::Line(error)));
                }
            }
        }
    }

    /// Reports the error with which a command answers, or else continues with `rest`. The commands of forms and buttons have no other
    /// output.
    fn await_answer(&self, answer: PendingOutput, rest: Option<Routine>, reply: Reply) {
        let (on, is_live) = (self.on.clone(), self.session.borrow().player.is_live());
        spawn_local(async move {
            match (answer.await.map(|lines| lines.join(" ")), reply) {
                (Ok(error), reply) if error.is_empty() => rest.into_iter().for_each(|rest| on.emit(Act::Routine(rest, reply.clone()))),
                (Ok(error), Some(reply)) => reply.emit(FormStatus::Refused(Refusal::Answered(error).into())),
                (Ok(error), None) => on.emit(Act::Refused(error.into())),
                (Err(_), Some(reply)) => reply.emit(if is_live { FormStatus::Unreachable } else { FormStatus::Idle }),
                (Err(_), None) => {}
            }
        });
    }

    /// Continues the waiting routine if the replicas are in sync, or cancels it if the user has left its run. Returns true in both cases.
    fn resume_routine(&mut self) -> bool {
        let Some(waiting) = &self.waiting_routine else { return false };
        let session = self.session.borrow();
        let lab = &session.player.lab;
        let is_left = waiting.run != session.runs.current_id();
        // In the past, a command would start a branch that the user has not asked for.
        let is_present = if lab.is_remote() { session.player.is_live() } else { !lab.is_in_past() };
        let is_due = is_present && waiting.routine.awaited_partitions(lab.world()) == 0;
        drop(session);
        if is_left {
            self.cancel_routine();
        } else if let Some(WaitingRoutine { routine, reply, .. }) = self.waiting_routine.take_if(|_| is_due) {
            self.continue_routine(routine, reply);
        }
        is_left || is_due
    }

    pub(crate) fn cancel_routine(&mut self) {
        if let Some(reply) = self.waiting_routine.take().and_then(|waiting| waiting.reply) {
            reply.emit(FormStatus::Idle);
        }
    }

    /// Sends the record that is configured on a producer's card.
    pub(crate) fn send(&mut self, producer: NodeId) {
        let (view, next) = (self.scene.view.clone(), self.cards.get(&producer).cloned().unwrap_or_default());
        let (Some(topic), Some(card)) = (next.topic(&view), view.producer(producer)) else { return };
        self.clicks.0 += 1;
        let value = next.value.or_else(|| Some(self.clicks.0.to_string().into()));
        let send = SendSpec { topic: topic.name.clone(), partition: None, key: next.key, value, count: None, size: None };
        _ = self.apply(&Command::Send { producer: card.name.clone(), send });
    }

    /// Starts a producer's stream, or stops it.
    pub(crate) fn toggle_stream(&mut self, producer: NodeId) {
        let (view, next) = (self.scene.view.clone(), self.cards.get(&producer).cloned().unwrap_or_default());
        let (Some(topic), Some(card)) = (next.topic(&view), view.producer(producer)) else { return };
        let (producer, key) = (card.name.clone(), next.key.map(|_| STREAM_KEYS.into()));
        let send = SendSpec { topic: topic.name.clone(), partition: None, key, value: None, count: None, size: None };
        let rate = Rate { count: 1, per: 3 * SECOND };
        _ = self.apply(&if card.rate.is_some() { Command::RateOff { producer } } else { Command::Rate { producer, rate, send } });
    }

    /// Sets the record that a producer's card sends next.
    pub(crate) fn set_next_record(&mut self, producer: NodeId, next: NextRecord) {
        Rc::make_mut(&mut self.cards).insert(producer, next);
    }

    pub(crate) fn has_inside_view(&self, thing: &Selected) -> bool {
        inside::can_open(self.session.borrow().player.lab.world(), thing)
    }

    /// Shows this run side by side with a twin that has `change`. `None` closes the comparison.
    pub(crate) fn compare(&mut self, change: Option<Change>) {
        self.side_by_side.open(&self.session.borrow().player.lab, change);
    }

    /// Switches to a twin run that the inside view shows for comparison. `change` identifies the twin.
    pub(crate) fn open_twin(&mut self, change: &Change) {
        let Some(mut twin) = self.inside.twin(change).cloned() else { return };
        // Bring the twin up to date first. Its simulation stops after the last event that affects the opened item, so it may be behind.
        while twin.catch_up(&self.session.borrow().player.lab, usize::MAX) {}
        self.switch_to_twin(twin);
    }

    /// Switches to the twin that is shown side by side with this run.
    pub(crate) fn keep_twin(&mut self) {
        if let Some(twin) = self.side_by_side.take_twin() {
            self.switch_to_twin(twin);
        }
    }

    fn switch_to_twin(&mut self, twin: Twin) {
        let mut session = self.session.borrow_mut();
        let (change, shared, opening) = (twin.change.to_string(), twin.lab.commands().len(), twin.lab.setup_len());
        let source = RunSource::Twin { change, shared, opening };
        let mut player = Player::from_lab(twin.lab);
        player.playing = session.player.playing;
        session.open(player, source);
        drop(session);
        self.on_seek();
    }

    // ---- rendering

    pub(crate) fn name(&self) -> AttrValue {
        self.overlay.name.clone().unwrap_or_else(|| self.session.borrow().runs.view.name.clone())
    }

    /// The chain of causes whose steps are shown as numbers on the scene and on the timeline.
    pub(crate) fn chain(&self) -> &Rc<Vec<ChainLine>> {
        self.overlay.chain.as_ref().unwrap_or(&self.why.lines)
    }

    pub(crate) fn stage(&self, ui: &Ui) -> Html {
        let (view, layout) = &self.last_visible;
        let for_newcomers = || {
            let session = self.session.borrow();
            if is_waiting_for_clients(&session.player) {
                Hint::Connect
            } else if session.runs.is_from_default_scenario() && !view.is_above_panel {
                Hint::for_clicks(self.clicks)
            } else {
                Hint::None
            }
        };
        html! {
            <>
                { self.waiting_routine_notice(ui) }
                <Stage
                    {ui}
                    {view}
                    {layout}
                    selected={self.overlay.pointed.clone().or_else(|| self.selected.clone())}
                    cards={&self.cards}
                    survivor={self.narration.survivor.clone()}
                    why={self.chain()}
                    supposed={&self.overlay.supposed}
                    targets={&self.overlay.targets}
                    hint={self.overlay.hint.unwrap_or_else(for_newcomers)}
                    canvas={&self.scene.canvas}
                    probe={&self.scene.probe}
                    on_size={&self.scene.on_size}
                />
            </>
        }
    }

    /// Renders a note that explains the partitioner. It appears only if a producer's next record has no key, or if the producer uses
    /// round-robin partitioning.
    pub(crate) fn partitioner_note(&self, ui: &Ui) -> Option<Html> {
        let mut producers = self.cards.iter().filter_map(|(node, next)| Some((self.scene.view.producer(*node)?, next)));
        let (producer, _) = producers.find(|(producer, next)| next.key.is_none() || producer.is_round_robin)?;
        Some(producer_card::partitioner_note(ui, producer))
    }

    /// Renders a notice that says what a rolling restart is waiting for, with a button that cancels it.
    fn waiting_routine_notice(&self, ui: &Ui) -> Option<Html> {
        let partitions = self.waiting_routine.as_ref()?.routine.awaited_partitions(self.session.borrow().player.lab.world());
        (partitions > 0).then(|| {
            html! {
                <div class="notice" role="status">
                    { icon("flag") }
                    <p class="grow">{ rich(&text::describe_waiting_restart(ui.lang, partitions)) }</p>
                    <button type="button" class="text-button bordered nowrap" onclick={ui.callback(Act::CancelRoutine)}>{ ui.translate(Word::CancelRestart) }</button>
                </div>
            }
        })
    }

    /// Renders the run as a space-time diagram.
    pub(crate) fn space_time(&self, ui: &Ui) -> Html {
        let at = (self.timeline.width_px(), self.session.borrow().player.lab.now());
        self.space_time.view(ui, &self.timeline.axes, at, self.selected.as_ref(), self.scene.layout.mode == LayoutMode::Narrow)
    }

    /// Renders the caption below the scene.
    pub(crate) fn caption(&self, ui: &Ui, has_background: bool) -> Html {
        let Narration { headline, because, why, earlier, place, .. } = &self.narration;
        html! { <CaptionBar {ui} {headline} {because} why={why.clone()} earlier={*earlier} {has_background} has_outside={self.scene.view.has_outside_clients()} {place} /> }
    }

    pub(crate) fn dock(&self, ui: &Ui, settings: &Settings, open: &OpenPanels) -> Html {
        let unfolded = ExpandedSections {
            terminal: settings.has_terminal,
            details: settings.has_details,
            events: open.is_event_list_visible(),
            timeline: settings.has_timeline,
        };
        self.timeline.view(ui, &self.session.borrow(), &self.overlay.charts, &self.overlay.rhythm, self.chain(), unfolded)
    }
}

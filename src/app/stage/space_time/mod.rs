//! Shows the run as a space-time diagram in place of the scene: one lane per node, and messages as lines between lanes. It shares its axis
//! with the timeline below.

mod labels;
mod view;

use crate::app::act::{Act, MainView, Selected};
use crate::app::stage::why::ChainLine;
use crate::app::ui::{Ui, aria_bool, set_if_changed};
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::Lab;
use kafka_playground::lab::messages::DeliveryStatus;
use kafka_playground::lab::why::CauseStep;
use kafka_playground::scene::cursor::FactCursor;
use kafka_playground::scene::layout::LayoutMode;
use kafka_playground::scene::space_time::{self, DiagramInput, SpaceTime, may_move_leader, time_ranges_around};
use kafka_playground::scene::timeline::{CloseUp, TIMELINE_WIDTH, TimelineLayout};
use kafka_playground::scene::view::ClusterView;
use kafka_playground::sim::{Micros, NodeId};
use kafka_playground::text::{self, Lang, Rich, Word};
use std::rc::Rc;
use view::Diagram;
use yew::{Html, classes, html};

/// The distance from the left edge to the start of the timeline's axis. It does not apply to the narrow (phone) layout.
const LEFT_MARGIN_PX: f64 = 92.0;
const RIGHT_MARGIN_PX: f64 = 24.0;

/// The diagram's view model, including its text.
#[derive(Debug, Default, PartialEq)]
struct DiagramView {
    run: SpaceTime,
    partition: Option<TopicPartition>,
    /// For each lane, the item that a click on its name selects.
    lane_targets: Vec<Selected>,
    /// The label beside each step of the causal chain.
    step_labels: Vec<Option<Rich>>,
}

#[derive(Default)]
pub(crate) struct SpaceTimeState {
    stretches: Vec<(Micros, Micros)>,
    /// The nodes whose lanes are kept when the diagram is rebuilt.
    nodes: Vec<NodeId>,
    partition: Option<TopicPartition>,
    chain: Rc<Vec<ChainLine>>,
    lang: Lang,
    /// The position up to which the facts have been read.
    cursor: FactCursor,
    end_at: Micros,
    shown: Rc<DiagramView>,
}

impl SpaceTimeState {
    /// Rebuilds the diagram if the causal chain has changed or there are new events to draw. Events after `end_at` are left out.
    pub(crate) fn refresh(
        &mut self,
        lang: Lang,
        lab: &Lab,
        cluster: &ClusterView,
        (chain, selected): (&Rc<Vec<ChainLine>>, Option<&Selected>),
        end_at: Micros,
    ) {
        let moments: Vec<&CauseStep> = chain.iter().map(|line| &line.moment).collect();
        let is_same = Rc::ptr_eq(&self.chain, chain) && self.lang == lang;
        if !is_same && !chain.is_empty() {
            let is_message = matches!(selected, Some(Selected::Message(_)));
            let instants = moments.iter().map(|moment| moment.at).chain(is_message.then(|| lab.now()));
            // Keep the time ranges and lanes when the user clicks a message in the diagram, so that nothing moves.
            let is_shown = |at: Micros| self.stretches.iter().any(|(from, to)| (*from..=*to).contains(&at));
            if !is_message || !instants.clone().all(is_shown) {
                self.stretches = time_ranges_around(instants.collect());
                self.nodes.clear();
            } else {
                self.nodes = self.shown.run.lanes.iter().map(|lane| lane.node).collect();
            }
            self.partition = space_time::partition_of_chain(&moments).cloned().or(self.partition.take());
        }
        if self.stretches.is_empty() {
            self.stretches = time_ranges_around(vec![end_at]);
        }
        // The diagram grows until its last time range has ended and the last message in flight has arrived.
        let flying = self.shown.run.lines.iter().filter(|line| line.way == DeliveryStatus::Flying).map(|line| line.arrives_at);
        let grows_until = flying.chain(self.stretches.last().map(|(_, to)| *to)).max().unwrap_or(end_at);
        let is_grown = self.end_at.min(grows_until) == end_at.min(grows_until);
        let (facts, partition) = (lab.first_facts(usize::MAX), self.partition.as_ref());
        let is_other = self.cursor.is_stale(facts);
        let is_moved = self.cursor.read(facts).any(|(_, entry)| partition.is_some_and(|partition| may_move_leader(entry, partition)));
        if is_same && !is_other && !is_moved && is_grown {
            return;
        }
        (self.chain, self.lang, self.end_at) = (chain.clone(), lang, end_at);
        let run =
            SpaceTime::build(&DiagramInput { lab, chain: &moments, partition, stretches: &self.stretches, nodes: &self.nodes, end_at });
        let things = run.lanes.iter().map(|lane| lane_target(cluster, lane.node)).collect();
        let beside = moments.iter().map(|moment| text::space_time::step_label(lang, lab.world(), moment)).collect();
        set_if_changed(&mut self.shown, DiagramView { run, partition: self.partition.clone(), lane_targets: things, step_labels: beside });
    }

    /// The time ranges that the timeline magnifies to match the diagram. `window` and `stage` are widths in CSS pixels.
    pub(crate) fn magnified_ranges(&self, window: f64, stage: f64) -> CloseUp {
        let share = if LayoutMode::for_window_width(window) == LayoutMode::Narrow {
            0.96
        } else {
            (stage - LEFT_MARGIN_PX - RIGHT_MARGIN_PX) / (window - LEFT_MARGIN_PX - 20.0)
        };
        CloseUp { stretches: self.stretches.clone(), width: (share.clamp(0.2, 0.96) * f64::from(TIMELINE_WIDTH)) as u32 }
    }

    /// The caption about a record that arrived too late. `None` if no record has arrived too late up to the playhead.
    pub(crate) fn late_record_caption(&self, lab: &Lab) -> Option<(Rich, Rich)> {
        self.shown
            .run
            .too_late
            .as_ref()
            .filter(|late| late.at <= lab.now())
            .map(|late| text::space_time::late_record_caption(self.lang, lab.world(), late))
    }

    /// Renders the diagram. `track` is the timeline's width in CSS pixels, and `head` is the position of the playhead.
    pub(crate) fn view(
        &self,
        ui: &Ui,
        timeline: &TimelineLayout,
        (track, head): (u32, Micros),
        selected: Option<&Selected>,
        is_down: bool,
    ) -> Html {
        let message = if let Some(Selected::Message(id)) = selected { Some(*id) } else { None };
        html! {
            <Diagram
                {ui}
                shown={&self.shown}
                axis={timeline.axis.clone()}
                ticks={timeline.ticks.clone()}
                folds={timeline.gaps.clone()}
                {track}
                head={timeline.axis.x_at(head)}
                end={timeline.end}
                {message}
                {is_down}
            />
        }
    }
}

/// The item that a click on a lane's name selects.
fn lane_target(cluster: &ClusterView, node: NodeId) -> Selected {
    if cluster.broker(node.0).is_some() {
        Selected::Broker(node.0)
    } else if cluster.producer(node).is_some() {
        Selected::Producer(node)
    } else if cluster.outside_client(node).is_some() {
        Selected::Outside(node)
    } else if cluster.consumer(node).is_some() {
        Selected::Consumer(node)
    } else {
        Selected::Controller(node.0)
    }
}

/// The toggle between the cluster view and the space-time diagram.
pub(crate) fn view_toggle(ui: &Ui, now: MainView) -> Html {
    let choice = |word: Word, main: MainView| {
        let is_on = now == main;
        html! {
            <button type="button" class={classes!(is_on.then_some("is-on"))} aria-pressed={aria_bool(is_on)} onclick={ui.callback(Act::ShowView(main))}>
                { ui.translate(word) }
            </button>
        }
    };
    html! {
        <div class="segmented scene-switch" role="group" aria-label={ui.translate(Word::HowToSee)}>
            { choice(Word::RackView, MainView::Cluster) }
            { choice(Word::SpaceTime, MainView::SpaceTime) }
        </div>
    }
}

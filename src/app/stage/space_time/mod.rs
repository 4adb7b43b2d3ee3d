//! The run as a space-time diagram in the scene's place: lanes of nodes, and messages as lines between them. The timeline below has the same axis.

mod labels;
mod view;

use crate::app::act::{Act, MainView, Selected};
use crate::app::stage::why::Line;
use crate::app::ui::{Ui, aria, set_if_changed};
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::Lab;
use kafka_playground::lab::messages::Way;
use kafka_playground::lab::why::CauseStep;
use kafka_playground::scene::cursor::Cursor;
use kafka_playground::scene::layout::Fold;
use kafka_playground::scene::space_time::{self, DiagramInput, SpaceTime, may_move_leader, stretches};
use kafka_playground::scene::timeline::{CloseUp, Timeline, WIDTH};
use kafka_playground::scene::view::ClusterView;
use kafka_playground::sim::{Micros, NodeId};
use kafka_playground::text::{self, Lang, Rich, Word};
use std::rc::Rc;
use view::Diagram;
use yew::{Html, classes, html};

/// Where the timeline's track begins in a window that is no phone's, and what is left free at the right, in CSS pixels.
const LEFT: f64 = 92.0;
const RIGHT: f64 = 24.0;

/// What the diagram shows, with its words.
#[derive(Debug, Default, PartialEq)]
struct Shown {
    run: SpaceTime,
    partition: Option<TopicPartition>,
    /// What each lane selects.
    things: Vec<Selected>,
    /// What stands beside each moment.
    beside: Vec<Option<Rich>>,
}

#[derive(Default)]
pub(crate) struct SpaceTimeState {
    stretches: Vec<(Micros, Micros)>,
    /// The lanes that stay.
    nodes: Vec<NodeId>,
    partition: Option<TopicPartition>,
    chain: Rc<Vec<Line>>,
    lang: Lang,
    /// How far the facts and the run were read.
    cursor: Cursor,
    end_at: Micros,
    shown: Rc<Shown>,
}

impl SpaceTimeState {
    /// Reads the run again if the chain is another one, or if something happened that the diagram shows. Nothing after `end_at` is shown.
    pub(crate) fn refresh(
        &mut self,
        lang: Lang,
        lab: &Lab,
        cluster: &ClusterView,
        (chain, selected): (&Rc<Vec<Line>>, Option<&Selected>),
        end_at: Micros,
    ) {
        let moments: Vec<&CauseStep> = chain.iter().map(|line| &line.moment).collect();
        let is_same = Rc::ptr_eq(&self.chain, chain) && self.lang == lang;
        if !is_same && !chain.is_empty() {
            let is_message = matches!(selected, Some(Selected::Message(_)));
            let instants = moments.iter().map(|moment| moment.at).chain(is_message.then(|| lab.now()));
            // Whoever clicks a message in the diagram wants to find it, and everything else, where it was.
            let is_shown = |at: Micros| self.stretches.iter().any(|(from, to)| (*from..=*to).contains(&at));
            if !is_message || !instants.clone().all(is_shown) {
                self.stretches = stretches(instants.collect());
                self.nodes.clear();
            } else {
                self.nodes = self.shown.run.lanes.iter().map(|lane| lane.node).collect();
            }
            self.partition = space_time::partition(&moments).cloned().or(self.partition.take());
        }
        if self.stretches.is_empty() {
            self.stretches = stretches(vec![end_at]);
        }
        // The diagram grows until its last stretch is over, and the last message on its way has arrived.
        let flying = self.shown.run.lines.iter().filter(|line| line.way == Way::Flying).map(|line| line.arrives_at);
        let grows_until = flying.chain(self.stretches.last().map(|(_, to)| *to)).max().unwrap_or(end_at);
        let is_grown = self.end_at.min(grows_until) == end_at.min(grows_until);
        let (facts, partition) = (lab.first_facts(usize::MAX), self.partition.as_ref());
        let is_other = self.cursor.is_lost(facts);
        let is_moved = self.cursor.read(facts).any(|(_, entry)| partition.is_some_and(|partition| may_move_leader(entry, partition)));
        if is_same && !is_other && !is_moved && is_grown {
            return;
        }
        (self.chain, self.lang, self.end_at) = (chain.clone(), lang, end_at);
        let run =
            SpaceTime::read(&DiagramInput { lab, chain: &moments, partition, stretches: &self.stretches, nodes: &self.nodes, end_at });
        let things = run.lanes.iter().map(|lane| thing(cluster, lane.node)).collect();
        let beside = moments.iter().map(|moment| text::space_time::beside(lang, lab.world(), moment)).collect();
        set_if_changed(&mut self.shown, Shown { run, partition: self.partition.clone(), things, beside });
    }

    /// What the timeline shows too, in a window of this width; `stage` is the stage's.
    pub(crate) fn close_up(&self, window: f64, stage: f64) -> CloseUp {
        let share = if Fold::of_window(window) == Fold::Narrow { 0.96 } else { (stage - LEFT - RIGHT) / (window - LEFT - 20.0) };
        CloseUp { stretches: self.stretches.clone(), width: (share.clamp(0.2, 0.96) * f64::from(WIDTH)) as u32 }
    }

    /// The sentence about a record that came too late.
    pub(crate) fn too_late(&self, lab: &Lab) -> Option<(Rich, Rich)> {
        self.shown
            .run
            .too_late
            .as_ref()
            .filter(|late| late.at <= lab.now())
            .map(|late| text::space_time::too_late(self.lang, lab.world(), late))
    }

    /// `track` is the timeline's width in CSS pixels, and `head` the playhead.
    pub(crate) fn view(
        &self,
        ui: &Ui,
        timeline: &Timeline,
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
                head={timeline.axis.x(head)}
                end={timeline.end}
                {message}
                {is_down}
            />
        }
    }
}

/// What a click on a lane's name selects.
fn thing(cluster: &ClusterView, node: NodeId) -> Selected {
    if cluster.broker(node.0).is_some() {
        Selected::Broker(node.0)
    } else if cluster.producer(node).is_some() {
        Selected::Producer(node)
    } else if cluster.outside(node).is_some() {
        Selected::Outside(node)
    } else if cluster.consumer(node).is_some() {
        Selected::Consumer(node)
    } else {
        Selected::Controller(node.0)
    }
}

/// Switches between the two ways to see a run.
pub(crate) fn switch(ui: &Ui, now: MainView) -> Html {
    let choice = |word: Word, main: MainView| {
        let is_on = now == main;
        html! {
            <button type="button" class={classes!(is_on.then_some("is-on"))} aria-pressed={aria(is_on)} onclick={ui.act(Act::Go(main))}>
                { ui.say(word) }
            </button>
        }
    };
    html! {
        <div class="segmented scene-switch" role="group" aria-label={ui.say(Word::HowToSee)}>
            { choice(Word::RackView, MainView::Cluster) }
            { choice(Word::SpaceTime, MainView::SpaceTime) }
        </div>
    }
}

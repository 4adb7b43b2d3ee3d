//! The scene's state: reads the cluster and its messages in flight from the world, lays them out, and paints the moving parts.

use super::painter::Painter;
use kafka_playground::lab::Lab;
use kafka_playground::scene::compose::{Composer, DisplayList, FrameInput, MessageKind, NodeIndex};
use kafka_playground::scene::flight::{FlightView, messages_in_flight};
use kafka_playground::scene::layout::{Layout, LayoutInput, LayoutMode, SceneCounts};
use kafka_playground::scene::losses::LossCounter;
use kafka_playground::scene::memory::SceneHistory;
use kafka_playground::scene::path::Point;
use kafka_playground::scene::pulse::{leader_change_arrow, pulses};
use kafka_playground::scene::read::{ViewOptions, build_cluster_view};
use kafka_playground::scene::view::ClusterView;
use kafka_playground::sim::{MILLISECOND, Micros};
use std::cell::RefCell;
use std::rc::Rc;
use web_sys::HtmlCanvasElement;
use yew::{Callback, NodeRef};

/// Kinds of messages that are background traffic.
const BACKGROUND_KINDS: &[MessageKind] = &[MessageKind::Heartbeat, MessageKind::Metadata, MessageKind::Fetch, MessageKind::Group];
/// The maximum number of leadership changes that are drawn at once.
const MAX_LEADER_MOVES: usize = 8;

/// In a live run, messages with a shorter flight time are hidden, because they would only flicker.
const MIN_VISIBLE_FLIGHT_DURATION: Micros = 100 * MILLISECOND;

pub(crate) struct Scene {
    pub(crate) view: Rc<ClusterView>,
    pub(crate) memory: SceneHistory,
    pub(crate) losses: LossCounter,
    pub(crate) layout: Rc<Layout>,
    /// The stage's size in CSS pixels.
    size: (f64, f64),
    node_index: NodeIndex,
    composer: Composer,
    /// The messages in flight as of the last refresh, cached for the next paint.
    pub(crate) flights: Option<Vec<FlightView>>,
    drawn: Rc<RefCell<DisplayList>>,
    /// Returns the id of the message drawn at a point.
    pub(crate) probe: Callback<Point, Option<u64>>,
    pub(crate) on_size: Callback<(f64, f64)>,
    pub(crate) canvas: NodeRef,
    painter: Option<Painter>,
}

/// Options for painting the moving parts of the scene.
pub(crate) struct PaintOptions {
    /// The playback speed. 1,000,000 is real time.
    pub(crate) rate: u64,
    pub(crate) is_paused: bool,
    /// Whether the run follows a live cluster in real time.
    pub(crate) is_live: bool,
    pub(crate) is_still: bool,
    pub(crate) has_background: bool,
    /// The id of the selected message.
    pub(crate) selected: Option<u64>,
}

impl Scene {
    pub(crate) fn new(drawn: Rc<RefCell<DisplayList>>, on_size: Callback<(f64, f64)>) -> Scene {
        let probed = drawn.clone();
        Scene {
            view: Rc::default(),
            memory: SceneHistory::default(),
            losses: LossCounter::default(),
            layout: Rc::default(),
            size: (1116.0, 556.0),
            node_index: NodeIndex::default(),
            composer: Composer::default(),
            flights: None,
            drawn,
            probe: Callback::from(move |point| probed.borrow().message_at(point)),
            on_size,
            canvas: NodeRef::default(),
            painter: None,
        }
    }

    /// Sets the stage's size and returns whether it changed. A zero width, reported while another view replaces the stage, is ignored.
    pub(crate) fn resize(&mut self, size: (f64, f64)) -> bool {
        let is_new = self.size != size && size.0 >= 1.0;
        if is_new {
            self.size = size;
        }
        is_new
    }

    /// Reads the cluster state and the messages in flight, and updates the layout. If the new layout shows a different number of records
    /// per replica, the cluster is read a second time.
    pub(crate) fn refresh(&mut self, lab: &Lab, fold: LayoutMode, options: ViewOptions) {
        self.memory.catch_up(lab.facts());
        self.losses.catch_up(lab);
        let slots = self.layout.slots;
        let mut view = build_cluster_view(lab.world(), &self.memory, &ViewOptions { slots: slots.max(2), ..options.clone() });
        view.health.lost_after_ack = self.losses.lost().len();
        if *self.view != view {
            self.view = Rc::new(view);
            self.node_index = NodeIndex::from_view(&self.view);
        }
        let plan = LayoutInput { mode: fold, size: self.size, counts: SceneCounts::from_view(&self.view) };
        if self.layout.input != plan {
            self.layout = Rc::new(Layout::new(plan));
            self.composer.layout_changed();
            if self.layout.slots != slots {
                return self.refresh(lab, fold, options);
            }
        }
        self.flights = Some(messages_in_flight(lab.world()));
    }

    /// Called after each render, which may have replaced or removed the canvas element.
    pub(crate) fn on_rendered(&mut self) {
        let canvas = self.canvas.cast::<HtmlCanvasElement>();
        if self.painter.as_ref().map(|painter| &painter.canvas) != canvas.as_ref() {
            self.painter = canvas.and_then(Painter::new);
        }
    }

    /// Reloads the canvas colours after a theme change.
    pub(crate) fn apply_theme(&mut self) {
        if let Some(painter) = &mut self.painter {
            painter.reload_colours();
        }
    }

    /// Paints the moving parts of the scene as they are at the playhead.
    pub(crate) fn paint(&mut self, lab: &Lab, options: &PaintOptions) {
        let Some(painter) = &mut self.painter else { return };
        if self.layout.mode == LayoutMode::Strip {
            // This layout has no room for messages between its rows.
            return painter.paint(&DisplayList::default(), &self.layout);
        }
        let mut flights = self.flights.take().unwrap_or_else(|| messages_in_flight(lab.world()));
        if options.is_live {
            flights.retain(|flight| flight.held || flight.arrives_at - flight.sent_at >= MIN_VISIBLE_FLIGHT_DURATION);
        }
        let (now, rate) = (lab.now(), options.rate);
        let pulses = if options.is_still {
            Vec::new()
        } else {
            pulses(lab.facts().newest_first(), now, rate, &self.layout, &self.view, &self.node_index)
        };
        let moves = self.memory.leader_changes().rev().take(MAX_LEADER_MOVES);
        let moved: Vec<_> = moves.filter_map(|moved| leader_change_arrow(moved, now, rate, &self.layout, &self.node_index)).collect();
        let list = self.composer.compose(&FrameInput {
            view: &self.view,
            layout: &self.layout,
            node_index: &self.node_index,
            flights: &flights,
            pulses: &pulses,
            leader_arrows: &moved,
            at: now,
            selected: options.selected,
            hidden: if options.has_background { &[] } else { BACKGROUND_KINDS },
            reduced_motion: options.is_still,
            paused: options.is_paused,
        });
        painter.paint(&list, &self.layout);
        *self.drawn.borrow_mut() = list;
    }
}

//! The static part of the scene in SVG: the grid of brokers and partitions, the links, the controller quorum, and the client cards.

pub(crate) mod caption;
mod face;
pub(crate) mod group_card;
mod hints;
mod hit;
mod input;
pub(crate) mod inside;
mod links;
pub(crate) mod narration;
pub(crate) mod outside_card;
pub(crate) mod painter;
pub(crate) mod pieces;
pub(crate) mod producer_card;
mod quorum;
mod replica;
mod rows;
pub(crate) mod scene;
pub(crate) mod side_by_side;
pub(crate) mod space_time;
pub(crate) mod supposed;
pub(crate) mod targets;
pub(crate) mod why;

use crate::app::act::{Act, NextRecord, RailPage, Selected};
use crate::app::ui::{Ui, XHTML, icon};
use group_card::{GroupCard, MemberStyle, ungrouped_card};
pub(crate) use hints::{Hint, count_clicks};
use hit::HitTarget;
use input::{FocusTarget, GridCell};
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::ledger::OffsetAndEpoch;
use kafka_playground::scene::compose::NodeIndex;
use kafka_playground::scene::layout::{GroupBox, Layout, LayoutMode, Rect, Zoom};
use kafka_playground::scene::path::{Point, svg_number};
use kafka_playground::scene::view::{ClusterView, OutsideView};
use kafka_playground::sim::NodeId;
use kafka_playground::text::{Word, outside};
use outside_card::OutsideCard;
use pieces::rect;
use producer_card::ProducerCard;
use rows::BrokerGrid;
use side_by_side::side::{SideView, render_side, side_name};
use std::collections::BTreeMap;
use std::rc::Rc;
use supposed::{WhatIfOverlay, what_if_overlay};
use targets::{AnswerTargets, render_answer_targets};
use wasm_bindgen::JsCast;
use wasm_bindgen::closure::Closure;
use web_sys::{Element, ResizeObserver};
use why::ChainLine;
use yew::prelude::*;

/// The next record to send, by producer. A producer has an entry only if the user has changed the record on its card.
pub(crate) type NextRecords = BTreeMap<NodeId, NextRecord>;

#[derive(Clone, PartialEq, Properties)]
pub(crate) struct StageProps {
    pub(crate) ui: Ui,
    /// The cluster state to draw.
    pub(crate) view: Rc<ClusterView>,
    /// The positions of the scene's elements.
    pub(crate) layout: Rc<Layout>,
    pub(crate) selected: Option<Selected>,
    #[prop_or_default]
    pub(crate) cards: Rc<NextRecords>,
    /// The acknowledged record that survived a failover.
    #[prop_or_default]
    pub(crate) survivor: Option<(TopicPartition, OffsetAndEpoch)>,
    /// The chain of causes for the selected item.
    #[prop_or_default]
    pub(crate) why: Rc<Vec<ChainLine>>,
    /// The hypothetical failure of the expanded "What if" row.
    #[prop_or_default]
    pub(crate) supposed: Option<Rc<WhatIfOverlay>>,
    /// The items that the user can click to answer a question.
    #[prop_or_default]
    pub(crate) targets: Option<Rc<AnswerTargets>>,
    #[prop_or_default]
    pub(crate) hint: Hint,
    /// In a side-by-side comparison, the run that this stage shows. `None` if only one run is shown.
    #[prop_or_default]
    pub(crate) side: Option<Rc<SideView>>,
    /// The canvas over the stage, on which `Painter` draws the moving parts.
    pub(crate) canvas: NodeRef,
    /// Returns the id of the message drawn at a point of the scene.
    pub(crate) probe: Callback<Point, Option<u64>>,
    /// Receives the scene's size in CSS pixels whenever it changes.
    pub(crate) on_size: Callback<(f64, f64)>,
}

pub(crate) enum StageMsg {
    Click(MouseEvent),
    Key(KeyboardEvent),
    Focus(FocusEvent),
}

pub(crate) struct Stage {
    svg: NodeRef,
    /// The grid cell at which the Tab key stops.
    cell: GridCell,
    /// The network link at which the Tab key stops, as an index into the drawn links.
    link: usize,
    /// The element to focus after the next render. In a large cluster, its part of the grid may not be rendered yet.
    next_focus: Option<FocusTarget>,
    node_index: NodeIndex,
    observer: Option<(ResizeObserver, Closure<dyn FnMut()>)>,
}

impl Component for Stage {
    type Message = StageMsg;
    type Properties = StageProps;

    fn create(ctx: &Context<Self>) -> Self {
        Stage {
            svg: NodeRef::default(),
            cell: (1, 0),
            link: 0,
            next_focus: None,
            node_index: NodeIndex::from_view(&ctx.props().view),
            observer: None,
        }
    }

    fn changed(&mut self, ctx: &Context<Self>, _: &Self::Properties) -> bool {
        let StageProps { view, layout, .. } = ctx.props();
        self.node_index = NodeIndex::from_view(view);
        self.cell = (self.cell.0.min(layout.rows.len()), self.cell.1.min(layout.columns.len()));
        true
    }

    fn rendered(&mut self, ctx: &Context<Self>, first: bool) {
        if let Some(focus) = self.next_focus.take() {
            self.move_focus(focus);
        }
        if first && let Some(svg) = self.svg.cast::<Element>() {
            let on_size = ctx.props().on_size.clone();
            let watched = svg.clone();
            let closure = Closure::new(move || {
                let bounds = watched.get_bounding_client_rect();
                on_size.emit((bounds.width(), bounds.height()));
            });
            if let Ok(observer) = ResizeObserver::new(closure.as_ref().unchecked_ref()) {
                observer.observe(&svg);
                self.observer = Some((observer, closure));
            }
        }
    }

    fn destroy(&mut self, _: &Context<Self>) {
        if let Some((observer, _)) = self.observer.take() {
            observer.disconnect();
        }
    }

    fn update(&mut self, ctx: &Context<Self>, msg: StageMsg) -> bool {
        match msg {
            StageMsg::Click(event) => self.on_click(ctx.props(), &event),
            StageMsg::Key(event) => self.on_key(ctx.props(), &event),
            StageMsg::Focus(event) => self.on_focus(&event),
        }
    }

    fn view(&self, ctx: &Context<Self>) -> Html {
        let StageProps { ui, layout, side, canvas, hint, .. } = ctx.props();
        let link = ctx.link();
        let fold = match layout.mode {
            LayoutMode::Wide => "fold-wide",
            LayoutMode::Middle => "fold-middle",
            LayoutMode::Narrow => "fold-narrow",
            LayoutMode::Half => "fold-half",
            LayoutMode::Strip => "fold-strip",
        };
        html! {
            <>
                <svg
                    class="drawing"
                    ref={self.svg.clone()}
                    viewBox={layout.view_box()}
                    role="group"
                    aria-label={side.as_ref().map_or_else(|| ui.translate(Word::Cluster).to_owned(), |side| side_name(side))}
                    onclick={link.callback(StageMsg::Click)}
                    onkeydown={link.callback(StageMsg::Key)}
                    onfocusin={link.callback(StageMsg::Focus)}
                >
                    <g class={classes!(fold, (*hint == Hint::Guess).then_some("is-asking"))}>
                        { match side {
                            Some(side) => render_side(ctx.props(), side, self.cell),
                            None => self.scene(ctx.props()),
                        } }
                        <g class="flight-labels" aria-hidden="true">
                            for _ in 0..3 {
                                <g class="flight-label" visibility="hidden">
                                    <rect class="flight-label-ground" y="-10" height="20" rx="4" />
                                    <text class="text-11 mono" y="4" />
                                </g>
                            }
                        </g>
                    </g>
                </svg>
                <canvas ref={canvas} aria-hidden="true" />
            </>
        }
    }
}

impl Stage {
    /// Renders the broker grid and all static elements around it.
    fn scene(&self, props: &StageProps) -> Html {
        let StageProps { ui, view, layout, selected, .. } = props;
        let lines = links::link_lines(view, layout, &self.node_index);
        html! {
            <>
                { topic_picker_button(props) }
                { lanes(props) }
                { links::client_lines(ui, &lines, layout) }
                { quorum::card(ui, view, layout, selected) }
                { BrokerGrid { ui, view, layout, selected, tab_stop: self.cell, first_row_and_column: (0, 0), differences: None }.draw() }
                { quorum::controller_line(view, layout) }
                { links::server_lines(ui, &lines, layout) }
                { links::handles(ui, view, &lines, self.link, selected) }
                { links::plugs(view, layout) }
                { outside_cards(props) }
                { producers(props) }
                { consumers(props) }
                { hints::survivor_callout(props, &self.node_index).unwrap_or_default() }
                if let Some(of) = &props.supposed {
                    { what_if_overlay(ui, view, layout, of) }
                }
                if let Some(of) = &props.targets {
                    { render_answer_targets(ui, view, layout, &self.node_index, of) }
                }
                { hints::hints(props, &self.node_index) }
                { hints::chain_numbers(props, &self.node_index) }
            </>
        }
    }
}

/// Renders the partition lanes behind the broker rows, and the topic names above them.
fn lanes(props: &StageProps) -> Html {
    let StageProps { ui, view, layout, selected, .. } = props;
    let chosen = chosen_partition(selected);
    html! {
        <>
            if layout.zoom <= Zoom::Bars {
                for (column, partition) in layout.columns.iter().zip(view.columns()) {
                    { rect(classes!("lane", (chosen == Some(&partition.partition)).then_some("is-selected")), column.lane, "6") }
                    if partition.leader.is_none() {
                        { rect("lane is-off", column.lane, "6") }
                    }
                }
            }
            for (head, topic) in layout.topics.iter().zip(view.topics_in_view()) {
                { rows::render_topic_heading(ui, head, topic, layout, *selected == Some(Selected::Topic(topic.name.clone()))) }
            }
            if view.topics.is_empty() && !layout.rows.is_empty() {
                { empty_card(Rect::new(layout.rack.middle_x() - 70.0, layout.rack.y - 34.0, 140.0, 28.0), ui.translate(Word::AddTopic)) }
            }
        </>
    }
}

/// Renders the button that says how many topics are in view, and opens the list from which the user picks them.
fn topic_picker_button(props: &StageProps) -> Html {
    let StageProps { ui, view, layout, .. } = props;
    let Some(at) = layout.topic_picker else { return Html::default() };
    let label = outside::topics_in_view_label(ui.lang, view.topics_in_view().count(), view.topics.len());
    html_box(
        at,
        html! {
            <button type="button" class="text-button bordered topic-picker-button" title={ui.translate(Word::TopicsInView)} onclick={ui.callback(Act::Open(RailPage::Topics))}>
                { label }{ icon("down") }
            </button>
        },
    )
}

/// Renders the button that counts the cards for which there is no room, and opens the list of all clients.
fn more_clients_button(ui: &Ui, at: Rect, count: usize) -> Html {
    let onclick = ui.callback(Act::Open(RailPage::Clients));
    html_box(at, html! { <button type="button" class="more-clients" {onclick}>{ outside::more_label(ui.lang, count) }</button> })
}

/// The partition whose lane is highlighted.
fn chosen_partition(selected: &Option<Selected>) -> Option<&TopicPartition> {
    match selected {
        Some(Selected::Partition(partition) | Selected::Record(partition, _)) => Some(partition),
        _ => None,
    }
}

/// Returns the producer that sends a record when the user presses S. This is the selected producer, or else the first running producer.
pub(crate) fn shortcut_producer(view: &ClusterView, selected: Option<&Selected>) -> Option<NodeId> {
    match selected {
        Some(Selected::Producer(node)) => Some(*node),
        // The page can't send on behalf of an external application.
        Some(Selected::Outside(_)) => None,
        _ => view.producers.iter().find(|producer| producer.up).map(|producer| producer.node),
    }
}

/// Renders the cards of the external applications that are producers or are still idle.
fn outside_cards(props: &StageProps) -> Html {
    let StageProps { ui, view, layout, selected, .. } = props;
    let more = layout.outside.get(view.outside.len()).filter(|_| view.more_outside > 0);
    let is_selected =
        |card: &OutsideView| matches!(selected, Some(Selected::Outside(node)) if *node == card.node || card.others.contains(node));
    html! {
        <>
            for (client, at) in view.outside.iter().zip(&layout.outside) {
                <foreignObject key={&*client.application.name} x={svg_number(at.x)} y={svg_number(at.y)} width={svg_number(at.w)} height={svg_number(at.h)}>
                    <div xmlns={XHTML}>
                        <OutsideCard {ui} view={client} card={layout.outside_card} is_selected={is_selected(client)} />
                    </div>
                </foreignObject>
            }
            if let Some(at) = more {
                { more_clients_button(ui, *at, view.more_outside) }
            }
        </>
    }
}

/// The position and size of the placeholder cards, as (distance below the top of the broker grid, height). The cards are shown until
/// applications connect.
const PLACEHOLDER_OFFSET_AND_HEIGHT: (f64, f64) = (36.0, 172.0);

fn producers(props: &StageProps) -> Html {
    let StageProps { ui, view, layout, selected, cards, hint, .. } = props;
    let is_awaited = *hint == Hint::Connect;
    let vacant = match layout.mode {
        LayoutMode::Wide if is_awaited => {
            Rect::new(20.0, layout.rack.y + PLACEHOLDER_OFFSET_AND_HEIGHT.0, 148.0, PLACEHOLDER_OFFSET_AND_HEIGHT.1)
        }
        LayoutMode::Wide => Rect::new(20.0, layout.rack.middle_y() - 22.0, 148.0, 44.0),
        LayoutMode::Middle => Rect::new(30.0, 18.0, 528.0, 44.0),
        LayoutMode::Narrow | LayoutMode::Half | LayoutMode::Strip => Rect::new(16.0, 14.0, 328.0, 44.0),
    };
    let sends = shortcut_producer(view, selected.as_ref());
    let topics: Rc<[_]> = view.topics.iter().map(|topic| (topic.name.clone(), topic.partitions.len().max(1) as u32)).collect();
    html! {
        <>
            for (producer, at) in view.producers.iter().zip(&layout.producers) {
                <foreignObject key={producer.node.0} x={svg_number(at.x)} y={svg_number(at.y)} width={svg_number(at.w)} height={svg_number(at.h)}>
                    <div xmlns={XHTML}>
                        <ProducerCard
                            {ui}
                            view={producer}
                            next={cards.get(&producer.node).cloned().unwrap_or_default()}
                            is_default={!cards.contains_key(&producer.node)}
                            topics={topics.clone()}
                            card={layout.producer_card}
                            is_selected={*selected == Some(Selected::Producer(producer.node))}
                            has_key={sends == Some(producer.node)}
                        />
                    </div>
                </foreignObject>
            }
            if view.producers.is_empty() && view.outside.is_empty() {
                if is_awaited {
                    { hints::placeholder_card(vacant, ui.translate(Word::ProducersAppear)) }
                } else {
                    { empty_card(vacant, ui.translate(Word::AddProducer)) }
                }
            }
        </>
    }
}

/// Renders the groups with their members, and a box for consumers without a group.
fn consumers(props: &StageProps) -> Html {
    let StageProps { ui, view, layout, selected, hint, .. } = props;
    let names_topics = layout.input.counts.names_consumed_topics;
    let style = |at: &GroupBox| MemberStyle { card: layout.consumer_card, listed: at.listed, names_topics };
    let ungrouped = layout.groups.get(view.groups.len()).filter(|_| !view.ungrouped.is_empty());
    let is_awaited = *hint == Hint::Connect && layout.mode == LayoutMode::Wide && view.consumers().next().is_none();
    html! {
        <>
            if is_awaited {
                { hints::placeholder_card(Rect::new(layout.rack.right() + 48.0, layout.rack.y + PLACEHOLDER_OFFSET_AND_HEIGHT.0, 156.0, PLACEHOLDER_OFFSET_AND_HEIGHT.1), ui.translate(Word::ConsumersAppear)) }
            }
            for (group, at) in view.groups.iter().zip(&layout.groups) {
                { group_box(at.rect, layout.mode, html! { <GroupCard {ui} view={group} cards={style(at)} selected={selected.clone()} /> }) }
            }
            if let Some(at) = ungrouped {
                { group_box(at.rect, layout.mode, ungrouped_card(ui, &view.ungrouped, style(at), selected)) }
            }
            if let Some(at) = layout.more_groups {
                { more_clients_button(ui, at, view.groups.len().saturating_sub(layout.groups.len()) + view.ungrouped.len()) }
            }
        </>
    }
}

fn group_box(at: Rect, fold: LayoutMode, inside: Html) -> Html {
    html! { <>{ rect("group-box", at, if fold == LayoutMode::Wide { "10" } else { "8" }) }{ html_box(at, inside) }</> }
}

/// Renders HTML in a rectangle of the scene.
fn html_box(at: Rect, inside: Html) -> Html {
    html! {
        <foreignObject x={svg_number(at.x)} y={svg_number(at.y)} width={svg_number(at.w)} height={svg_number(at.h)}>
            <div xmlns={XHTML}>{ inside }</div>
        </foreignObject>
    }
}

/// Renders a dashed placeholder card that opens the Add panel.
fn empty_card(at: Rect, word: &'static str) -> Html {
    html! {
        <g class="empty-card" role="button" tabindex="0" aria-label={word} data-hit={HitTarget::Add.to_string()}>
            { rect("", at, "8") }
            <text class="text-12" text-anchor="middle" x={svg_number(at.middle_x())} y={svg_number(at.middle_y() + 4.0)}>{ "+ " }{ word }</text>
        </g>
    }
}

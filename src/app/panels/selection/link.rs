//! The panel of a network link, which shows its faults and the state of each direction. Also renders the list of a broker's links.

use super::faults::{FaultButton, FaultParameter};
use super::link_faults;
use super::pieces::{labelled_value, select_button};
use crate::app::act::LinkFault;
use crate::app::act::{Act, Selected};
use crate::app::ui::Ui;
use kafka_playground::cluster::ADMIN;
use kafka_playground::language::command::{Fraction, NodeName};
use kafka_playground::language::print::DisplayDuration;
use kafka_playground::scene::view::{ClusterView, LinkDirection};
use kafka_playground::sim::{Micros, NodeId};
use kafka_playground::text::{Word, format_duration_us};
use kafka_playground::world::World;
use std::rc::Rc;
use yew::prelude::*;

pub(super) const CUT_ICON: &str = "M1 8h4.5M10.5 8H15M6 4.5v7M10 4.5v7";
const ONE_WAY_ICON: &str = "M1 8h6M11 8h4M9 4.5v7M5 5.5L7.5 8 5 10.5";
pub(super) const DASHES_ICON: &str = "M1 8h3.5M6.5 8h3.5M12 8h3";
pub(super) const DOTS_ICON: &str = "M2 8h.1M5 8h.1M8 8h.1M11 8h.1M14 8h.1";
pub(super) const LINE_ICON: &str = "M1 8h14";

#[derive(Debug, PartialEq)]
pub(crate) struct LinkStatus {
    from: NodeId,
    to: NodeId,
    forward: LinkDirection,
    backward: LinkDirection,
    /// The link's latency when it has no fault.
    normal_latency: Micros,
}

impl LinkStatus {
    /// Returns the status of the network link between two nodes, with its ends in the order in which the scene draws them.
    pub(super) fn between(world: &World, cluster: &ClusterView, a: NodeId, b: NodeId) -> LinkStatus {
        let is_drawn_back = cluster.links.iter().any(|link| (link.from, link.to) == (b, a));
        let (from, to) = if is_drawn_back { (b, a) } else { (a, b) };
        let way = |from, to| {
            let link = world.network.link(from, to);
            LinkDirection { cut: link.cut, latency: link.latency, loss: link.loss }
        };
        LinkStatus {
            from,
            to,
            forward: way(from, to),
            backward: way(to, from),
            normal_latency: world.network.default_link(from, to).latency,
        }
    }

    fn is_cut(&self) -> bool {
        self.forward.cut || self.backward.cut
    }

    fn is_cut_one_way(&self) -> bool {
        self.forward.cut != self.backward.cut
    }

    fn is_slow(&self) -> bool {
        self.forward.latency != self.normal_latency
    }

    fn is_lossy(&self) -> bool {
        self.forward.loss.0 > 0
    }
}

#[derive(Debug, PartialEq)]
pub(crate) struct LinkPanel {
    link: LinkStatus,
    /// The description of what the link is used for.
    purpose: Word,
    /// The names of the two ends in the scenario language.
    names: (NodeName, NodeName),
    /// The number of messages that are held back because the link is cut.
    held: usize,
    /// For each fault, the scenario commands that toggle it.
    lines: Vec<(LinkFault, String)>,
}

pub(super) fn read_panel(world: &World, cluster: &ClusterView, a: NodeId, b: NodeId) -> LinkPanel {
    let link = LinkStatus::between(world, cluster, a, b);
    let line = |fault| {
        let commands = link_faults::toggle_commands(world, link.from, link.to, fault);
        (fault, commands.iter().map(ToString::to_string).collect::<Vec<_>>().join(" · "))
    };
    LinkPanel {
        purpose: purpose(world, link.from, link.to),
        names: (world.node_name(link.from), world.node_name(link.to)),
        held: world.messages().filter(|(f, ..)| f.held && [(a, b), (b, a)].contains(&(f.from, f.to))).count(),
        lines: [LinkFault::Cut, LinkFault::OneWay, LinkFault::Slow, LinkFault::Lossy].map(line).into(),
        link,
    }
}

fn purpose(world: &World, from: NodeId, to: NodeId) -> Word {
    let is_one = |is: &dyn Fn(NodeId) -> bool| is(from) || is(to);
    if is_one(&|node| node == ADMIN) {
        Word::LinkAdmin
    } else if is_one(&|node| world.outside_client(node).is_some()) {
        Word::LinkOutside
    } else if is_one(&|node| world.producer(node).is_some()) {
        Word::LinkProducer
    } else if is_one(&|node| world.consumer(node).is_some() || world.share_consumer(node).is_some()) {
        Word::LinkConsumer
    } else if [from, to].iter().all(|node| world.brokers.contains_key(&node.0)) {
        Word::LinkBrokers
    } else if is_one(&|node| world.brokers.contains_key(&node.0)) {
        Word::LinkController
    } else {
        Word::LinkControllers
    }
}

pub(super) fn panel(ui: &Ui, panel: &LinkPanel) -> Html {
    let (from, to) = &panel.names;
    html! {
        <>
            { ui.selection_header(ui.translate(Word::Link), &format!("{from} ↔ {to}"), false) }
            <p>{ ui.translate(panel.purpose) }</p>
            <dl class="figures">
                { direction(ui, from, to, panel.link.forward) }
                { direction(ui, to, from, panel.link.backward) }
                { labelled_value(ui.translate(Word::Held), panel.held) }
            </dl>
            <h3>{ ui.translate(Word::WhatCanHappen) }</h3>
            <ul class="actions">{ for faults(panel).into_iter().map(|fault| fault.row(ui)) }</ul>
            <div class="note"><b>{ ui.translate(Word::CutIsSilent) }</b><p>{ ui.translate(Word::CutIsSilentWhy) }</p></div>
        </>
    }
}

fn direction(ui: &Ui, from: &NodeName, to: &NodeName, way: LinkDirection) -> Html {
    html! {
        <div>
            <dt>{ format!("{from} → {to}") }</dt>
            if way.cut {
                <dd class="bad">{ ui.translate(Word::CutState) }</dd>
            } else {
                <dd>{ ui.translate(Word::Passes) }<span class="dim num">{ " " }{ format_duration_us(ui.lang, way.latency) }</span></dd>
            }
        </div>
    }
}

fn faults(panel: &LinkPanel) -> [FaultButton; 4] {
    let (link, (from, to)) = (&panel.link, &panel.names);
    let fault = |fault, icon, name, why, key| {
        let line = panel.lines.iter().find(|(of, _)| *of == fault).map(|(_, line)| line.clone()).unwrap_or_default();
        FaultButton { icon, name, why, key, line, act: Act::Link(link.from, link.to, fault), is_on: false, value: None }
    };
    let cut = if link.is_cut() {
        fault(LinkFault::Cut, LINE_ICON, Word::Heal, Word::HealWhy, "X")
    } else {
        fault(LinkFault::Cut, CUT_ICON, Word::Cut, Word::CutWhy, "X")
    };
    let latency = DisplayDuration(link.forward.latency);
    let loss = Fraction { part: link.forward.loss.0, of: link.forward.loss.1 };
    let slow_value = FaultParameter {
        before: format!("slow {from} {to} latency="),
        value: latency.to_string(),
        after: if link.is_lossy() { format!(" loss={loss}") } else { String::new() },
    };
    let loss_value =
        FaultParameter { before: format!("slow {from} {to} latency={latency} loss="), value: loss.to_string(), after: String::new() };
    [
        FaultButton { is_on: link.is_cut() && !link.is_cut_one_way(), ..cut },
        FaultButton { is_on: link.is_cut_one_way(), ..fault(LinkFault::OneWay, ONE_WAY_ICON, Word::CutOneWay, Word::CutOneWayWhy, "⇧X") },
        FaultButton {
            is_on: link.is_slow(),
            value: link.is_slow().then_some(slow_value),
            ..fault(LinkFault::Slow, DASHES_ICON, Word::SlowLink, Word::SlowLinkWhy, "D")
        },
        FaultButton {
            is_on: link.is_lossy(),
            value: link.is_lossy().then_some(loss_value),
            ..fault(LinkFault::Lossy, DOTS_ICON, Word::Lossy, Word::LossyWhy, "L")
        },
    ]
}

/// Renders a broker's network links, each labelled with the node at the other end and with buttons to select, cut and heal it.
pub(super) fn list(ui: &Ui, links: &[(Rc<str>, LinkStatus)]) -> Html {
    let row = |(name, link): &(Rc<str>, LinkStatus)| {
        let state = state_word(link);
        let toggle = ui.translate(if link.is_cut() { Word::Heal } else { Word::Cut });
        html! {
            <li>
                { select_button(ui, Selected::Link(link.from, link.to), "", html! { <>{ "↔ " }<b>{ &**name }</b></> }) }
                <span class={if state == Word::UpState { "dim" } else { "bad" }}>{ ui.translate(state) }</span>
                <button
                    type="button"
                    class="button"
                    aria-label={format!("{toggle} {name}")}
                    onclick={ui.callback(Act::Link(link.from, link.to, LinkFault::Cut))}
                >
                    { toggle }
                </button>
            </li>
        }
    };
    html! { <ul class="broker-links">{ for links.iter().map(row) }</ul> }
}

fn state_word(link: &LinkStatus) -> Word {
    match (link.forward.cut, link.backward.cut) {
        (true, true) => Word::CutState,
        (false, false) if link.is_slow() => Word::SlowState,
        (false, false) if link.is_lossy() => Word::LossyState,
        (false, false) => Word::UpState,
        _ => Word::CutOneWayState,
    }
}

//! A broker's panel: its state, its session with the controller, its partitions, and its network links.

use super::faults::{CROSS_ICON, FaultButton, FaultParameter, NO_DISK_ICON, process_faults};
use super::link::{self, LinkStatus};
use super::pieces::{labelled_value, partition_buttons};
use crate::app::act::{Act, OddsAct};
use crate::app::ui::{Ui, description_entry, label};
use kafka_playground::kafka::record::{TopicPartition, is_internal};
use kafka_playground::kafka::zookeeper::ZOOKEEPER;
use kafka_playground::lab::routine::{DEFAULT_OUTAGE_DURATION, Routine};
use kafka_playground::language::command::{Command, NodeName};
use kafka_playground::language::print::DisplayDuration;
use kafka_playground::scene::names::broker_name;
use kafka_playground::scene::names::node_name;
use kafka_playground::scene::view::{BrokerStatus, BrokerView, ClusterView};
use kafka_playground::search::odds::Disruption;
use kafka_playground::sim::{MILLISECOND, Micros, NodeId};
use kafka_playground::text::{Lang, Word, format_duration_us};
use kafka_playground::world::World;
use std::rc::Rc;
use yew::prelude::*;

const DISK_ICON: &str = "M3 4c0-2.5 10-2.5 10 0v8c0 2.5-10 2.5-10 0zM3 4c0 2.5 10 2.5 10 0";

const RESTART_ICON: &str = "M13 8a5 5 0 1 1-1.500-3.500M13 2v3h-3";

/// The default latency that a slow disk adds to every write.
pub(crate) const SLOW_DISK_DELAY: Micros = 50 * MILLISECOND;

#[derive(Debug, PartialEq)]
pub(crate) struct BrokerPanel {
    view: BrokerView,
    /// The broker epoch, or `None` until the broker has registered.
    epoch: Option<i64>,
    /// The time until the broker's session expires, formatted for display.
    session: Option<String>,
    /// The offset of the last metadata record that the broker has applied.
    metadata_offset: Option<i64>,
    follows: Vec<TopicPartition>,
    /// The log directories that are online.
    directories: Vec<Rc<str>>,
    /// The broker's network links, each with the name of the node at the other end.
    links: Vec<(Rc<str>, LinkStatus)>,
    rolling_restart: Routine,
    /// The commands that take down the broker's whole rack. `None` if the broker is down or has no rack.
    rack_outage: Option<Routine>,
}

impl BrokerPanel {
    pub(super) fn id(&self) -> i32 {
        self.view.id
    }
}

pub(super) fn read_panel(lang: Lang, world: &World, cluster: &ClusterView, id: i32) -> Option<BrokerPanel> {
    let view = cluster.broker(id)?.clone();
    let broker = world.brokers.get(&id)?;
    let node = NodeId(id);
    let follows = broker.replicas.values().filter(|r| r.leader_state().is_none() && !is_internal(&r.partition.topic));
    let nodes = world.brokers.keys().map(|id| NodeId(*id)).chain(world.dedicated_controllers());
    let zookeeper = world.zookeeper.is_some().then_some(ZOOKEEPER);
    let clients = cluster.clients().map(|(node, _)| node);
    let others = nodes.chain(zookeeper).filter(|other| *other != node).chain(clients);
    let rack = view.rack.as_ref().filter(|_| world.is_up(node));
    Some(BrokerPanel {
        rolling_restart: Routine::rolling_restart(world, &Vec::new()),
        rack_outage: rack.map(|rack| Routine::rack_outage(world, rack, DEFAULT_OUTAGE_DURATION)),
        view,
        epoch: (broker.epoch >= 0).then_some(broker.epoch),
        session: world.session_ends_at(id).filter(|at| *at > world.now).map(|at| format_duration_us(lang, at - world.now)),
        metadata_offset: world.is_up(node).then_some(broker.image.end_offset - 1),
        follows: follows.map(|r| r.partition.clone()).collect(),
        directories: broker.disk.directories.iter().filter(|d| d.online).map(|d| d.name.clone()).collect(),
        links: others.map(|other| (node_name(world, other), LinkStatus::between(world, cluster, node, other))).collect(),
    })
}

pub(super) fn panel(ui: &Ui, panel: &BrokerPanel) -> Html {
    let view = &panel.view;
    let (state, why) = state_words(view.state);
    let number_if = |label, value: Option<String>| labelled_value(ui.translate(label), value.as_deref().unwrap_or("–"));
    html! {
        <>
            { ui.selection_header(ui.translate(Word::Broker), &broker_name(view.id), false) }
            <p>
                <b class={(view.state == BrokerStatus::Down).then_some("bad")}>{ label(ui.translate(state)) }</b>
                <span class="dim">{ " · " }{ ui.translate(why) }</span>
            </p>
            <dl class="figures">
                { number_if(Word::BrokerEpoch, panel.epoch.map(|epoch| epoch.to_string())) }
                { number_if(Word::MetadataOffset, panel.metadata_offset.map(|offset| offset.to_string())) }
                { number_if(Word::SessionLeft, panel.session.clone()) }
            </dl>
            <dl class="pairs">
                { description_entry(ui.translate(Word::Leads), partition_buttons(ui, &view.leads)) }
                { description_entry(ui.translate(Word::Follows), partition_buttons(ui, &panel.follows)) }
                if let Some(controller) = view.combined_with {
                    { description_entry(ui.translate(Word::SameProcessAs), html! { <code>{ format!("controller-{controller}") }</code> }) }
                }
                if let Some(rack) = &view.rack {
                    { description_entry("broker.rack", html! { <code>{ &**rack }</code> }) }
                }
            </dl>
            <h3>{ ui.translate(Word::WhatCanHappen) }</h3>
            { faults(ui, panel) }
            <h3>{ ui.translate(Word::WithOthers) }</h3>
            <ul class="actions">
                if let Some(outage) = &panel.rack_outage {
                    { routine_fault(CROSS_ICON, Word::RackOutage, Word::RackOutageWhy, outage).row(ui) }
                }
                { routine_fault(RESTART_ICON, Word::RollingRestart, Word::RollingRestartWhy, &panel.rolling_restart).row(ui) }
            </ul>
            <p>
                <button type="button" class="link-button" onclick={ui.callback(Act::Odds(OddsAct::Ask(Disruption::RollingRestart)))}>
                    { ui.translate(Word::HowLikelyRestart) }
                </button>
            </p>
            if !panel.links.is_empty() {
                <h3>{ ui.translate(Word::Links) }</h3>
                { link::list(ui, &panel.links) }
            }
        </>
    }
}

/// Builds the button for an operation that affects several brokers.
fn routine_fault(icon: &'static str, name: Word, why: Word, routine: &Routine) -> FaultButton {
    FaultButton { icon, name, why, key: "", line: routine.to_string(), act: Act::Routine(routine.clone(), None), is_on: false, value: None }
}

fn state_words(state: BrokerStatus) -> (Word, Word) {
    match state {
        BrokerStatus::Alive => (Word::Alive, Word::AliveWhy),
        BrokerStatus::Starting => (Word::Starting, Word::StartingWhy),
        BrokerStatus::Fenced => (Word::Fenced, Word::FencedWhy),
        BrokerStatus::Paused => (Word::Paused, Word::PausedWhy),
        BrokerStatus::Stopping => (Word::Stopping, Word::StoppingWhy),
        BrokerStatus::Down => (Word::Down, Word::DownWhy),
    }
}

fn faults(ui: &Ui, panel: &BrokerPanel) -> Html {
    let view = &panel.view;
    let node = || NodeName::Node(view.id);
    let is_down = view.state == BrokerStatus::Down;
    let lose_dir = |dir: &Rc<str>| {
        let command = Command::LoseDir { node: node(), dir: dir.clone() };
        FaultButton::new(NO_DISK_ICON, Word::LoseDir, Word::LoseDirWhy, "", command).row(ui)
    };
    html! {
        <ul class="actions">
            { process_faults(ui, &node(), !is_down, view.state == BrokerStatus::Paused) }
            if is_down {
                { FaultButton::new(CROSS_ICON, Word::Unregister, Word::UnregisterWhy, "", Command::Unregister { broker: view.id }).row(ui) }
            } else {
                { FaultButton::new(NO_DISK_ICON, Word::LoseDisk, Word::LoseDiskWhy, "D", Command::LoseDisk { node: node() }).row(ui) }
                if panel.directories.len() > 1 {
                    { for panel.directories.iter().map(lose_dir) }
                }
            }
            { slow_disk(view).row(ui) }
        </ul>
    }
}

fn slow_disk(view: &BrokerView) -> FaultButton {
    let is_on = view.disk_latency > 0;
    let command = Command::disk_latency(NodeName::Node(view.id), if is_on { 0 } else { SLOW_DISK_DELAY });
    let value = is_on.then(|| FaultParameter {
        before: format!("disk {} latency=", view.id),
        value: DisplayDuration(view.disk_latency).to_string(),
        after: String::new(),
    });
    FaultButton { is_on, value, ..FaultButton::new(DISK_ICON, Word::SlowDisk, Word::SlowDiskWhy, "⇧D", command) }
}

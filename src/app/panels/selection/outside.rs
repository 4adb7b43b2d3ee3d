//! The panel of an external application: its writes and reads as inferred from its requests, and faults that affect only this client.

use super::faults::FaultButton;
use super::link::{CUT_ICON, DASHES_ICON, DOTS_ICON, LINE_ICON};
use super::link_faults;
use super::pieces::select_button;
use crate::app::act::{Act, LinkFault, Selected};
use crate::app::panels::clients::client_list;
use crate::app::stage::group_card::positions_table;
use crate::app::stage::outside_card::write_outcomes;
use crate::app::ui::{Ui, description_entry};
use kafka_playground::kafka::fact::Fact;
use kafka_playground::lab::Lab;
use kafka_playground::lab::routine::Routine;
use kafka_playground::scene::names::{ClientName, MAX_WHOLE_NAME_CHARS};
use kafka_playground::scene::outside::{ack, latest_writes, reader};
use kafka_playground::scene::view::{AckView, Activity, ApplicationView, ClusterView, PositionView, WriteView};
use kafka_playground::sim::{Micros, NodeId, SECOND};
use kafka_playground::text::{Word, outside};
use std::rc::Rc;
use yew::prelude::*;

/// The window over which the record rate is averaged.
const RATE_WINDOW_DURATION: Micros = 5 * SECOND;

#[derive(Debug, PartialEq)]
pub(crate) struct OutsidePanel {
    node: NodeId,
    name: Rc<str>,
    /// The client's application, if it has other clients too.
    application: Option<Rc<ApplicationView>>,
    library: Option<String>,
    is_up: bool,
    group: Option<Rc<str>>,
    /// The `acks` setting of the client's latest write, and the number of records acknowledged per second.
    sends: Option<(i16, i64)>,
    ack: AckView,
    writes: Vec<WriteView>,
    reads: Vec<PositionView>,
    /// Each fault, whether it is active, and the commands that toggle it.
    faults: Vec<(LinkFault, bool, Routine)>,
}

impl OutsidePanel {
    /// Whether the client is waiting for write acknowledgements that are not arriving.
    pub(super) fn is_missing_acks(&self) -> bool {
        matches!(self.ack, AckView::Missing(_))
    }
}

pub(super) fn read_panel(lab: &Lab, cluster: &ClusterView, node: NodeId) -> Option<OutsidePanel> {
    let world = lab.world();
    let client = world.outside_client(node)?;
    let is_up = cluster.outside_client(node).is_some_and(|client| client.activity != Activity::Ended);
    let is_shared =
        |application: &&Rc<ApplicationView>| application.clients.len() > 1 && application.clients.iter().any(|client| client.node == node);
    let records = |fact: &Fact| match fact {
        Fact::BatchAcknowledged { base_offset, last_offset, .. } => last_offset - base_offset + 1,
        _ => 0,
    };
    let lately =
        lab.facts().newest_first().take_while(|entry| entry.at > world.now - RATE_WINDOW_DURATION).filter(|entry| entry.node == node);
    let per_second = (lately.map(|entry| records(&entry.fact)).sum::<i64>() + 2) / (RATE_WINDOW_DURATION / SECOND);
    let fault = |fault| {
        let (is_on, commands) = link_faults::client_toggle_commands(world, node, fault);
        (fault, is_on, commands.into_iter().collect())
    };
    Some(OutsidePanel {
        node,
        name: client.name.clone(),
        library: client.library.as_ref().map(ToString::to_string),
        application: cluster.applications.iter().find(is_shared).cloned(),
        is_up,
        group: client.group.clone(),
        sends: client.writes.values().next().map(|write| (write.acks, per_second)),
        ack: ack(world.now, client),
        writes: latest_writes(world, &[(node, client)]),
        reads: reader(world, node, client, is_up).positions,
        faults: [LinkFault::Cut, LinkFault::Slow, LinkFault::Lossy].map(fault).into(),
    })
}

/// Renders the panel. `why` explains why writes are not being acknowledged. If writes are succeeding, `why` explains the latest event
/// instead.
pub(super) fn panel(ui: &Ui, panel: &OutsidePanel, why: Html) -> Html {
    let group = |name: &Rc<str>| select_button(ui, Selected::Group(name.clone()), "mono", html! { &**name });
    let is_long = panel.name.chars().count() > MAX_WHOLE_NAME_CHARS;
    let title = if is_long { ClientName::parse(&panel.name).application } else { &panel.name };
    html! {
        <>
            { ui.selection_header(ui.translate(Word::YourApplication), title, false) }
            <dl class="pairs">
                if is_long {
                    { description_entry(ui.translate(Word::ClientName), html! { <b>{ &*panel.name }</b> }) }
                }
                { description_entry(ui.translate(Word::ClientLibrary), html! { panel.library.as_deref().unwrap_or("–") }) }
                if let Some((acks, per_second)) = panel.sends {
                    { description_entry(ui.translate(Word::Writes), html! { outside::acks_and_rate_label(ui.lang, acks, per_second) }) }
                }
                if let Some((label, time)) = outside::ack_status_label(ui.lang, panel.ack) {
                    { description_entry(label, html! { <b class={panel.is_missing_acks().then_some("bad")}>{ time }</b> }) }
                }
                if let Some(name) = &panel.group {
                    { description_entry(ui.translate(Word::Group), group(name)) }
                }
            </dl>
            if let Some(application) = &panel.application {
                <details class="application-clients">
                    <summary>{ outside::application_size_label(ui.lang, application) }</summary>
                    { client_list(ui, application, Some(panel.node)) }
                </details>
            }
            { write_outcomes(ui, &panel.writes, usize::MAX) }
            if !panel.reads.is_empty() {
                { positions_table(ui, &panel.reads) }
            }
            { why }
            if panel.is_up {
                <h3>{ ui.translate(Word::FaultsForClient) }</h3>
                <ul class={classes!("actions", is_long.then_some("has-long-commands"))}>{ for panel.faults.iter().map(|fault| row(ui, fault)) }</ul>
            } else {
                <p class="dim">{ ui.translate(Word::EndedWhy) }</p>
            }
        </>
    }
}

fn row(ui: &Ui, (fault, is_on, commands): &(LinkFault, bool, Routine)) -> Html {
    let (icon, name, why) = match fault {
        LinkFault::Cut | LinkFault::OneWay if *is_on => (LINE_ICON, Word::Heal, Word::HealWhy),
        LinkFault::Cut | LinkFault::OneWay => (CUT_ICON, Word::CutClient, Word::CutWhy),
        LinkFault::Slow => (DASHES_ICON, Word::SlowLink, Word::SlowLinkWhy),
        LinkFault::Lossy => (DOTS_ICON, Word::Lossy, Word::LossyWhy),
    };
    let (line, act) = (commands.to_string(), Act::Routine(commands.clone(), None));
    FaultButton { icon, name, why, key: "", line, act, is_on: *is_on, value: None }.row(ui)
}

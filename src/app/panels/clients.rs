//! The list of all external clients by application. It also reaches the clients for which the scene has no room.

use crate::app::act::{Act, Selected};
use crate::app::stage::pieces::client_name;
use crate::app::ui::{Ui, aria_bool};
use kafka_playground::scene::view::{Activity, ApplicationView, ClusterView};
use kafka_playground::sim::NodeId;
use kafka_playground::text::{Word, outside};
use yew::prelude::*;

pub(super) fn panel(ui: &Ui, cluster: &ClusterView) -> Html {
    let mut simulated = cluster.consumers().filter(|consumer| !consumer.is_outside).peekable();
    html! {
        <section class="panel clients" aria-label={ui.translate(Word::AllClients)}>
            { ui.panel_header(Word::AllClients, Html::default()) }
            if cluster.has_outside_clients() {
                <p class="dim">{ ui.translate(Word::AllClientsWhy) }</p>
            }
            for application in &cluster.applications {
                <div key={&*application.name}>
                    <h3>
                        { &*application.name }
                        if application.clients.len() > 1 {
                            <span class="dim">{ outside::application_size_label(ui.lang, application) }</span>
                        }
                    </h3>
                    { client_list(ui, application, None) }
                </div>
            }
            if simulated.peek().is_some() {
                <h3>{ ui.translate(Word::SimulatedConsumers) }</h3>
                <ul class="client-list">
                    for consumer in simulated {
                        <li><button type="button" onclick={ui.callback(Act::Select(Some(Selected::Consumer(consumer.node))))}>{ &*consumer.name }</button></li>
                    }
                </ul>
            }
        </section>
    }
}

/// Renders the clients of an application, each as a button that selects it.
pub(crate) fn client_list(ui: &Ui, application: &ApplicationView, selected: Option<NodeId>) -> Html {
    html! {
        <ul class="client-list">
            for client in &application.clients {
                <li key={client.node.0}>
                    <button
                        type="button"
                        title={client.name.to_string()}
                        aria-current={aria_bool(selected == Some(client.node))}
                        onclick={ui.callback(Act::Select(Some(Selected::Outside(client.node))))}
                    >
                        { client_name(&client.name, &application.name) }{ " " }
                        <span class={if client.activity == Activity::NoAck { "bad" } else { "dim" }}>{ ui.translate(outside::activity_label(client.activity)) }</span>
                    </button>
                </li>
            }
        </ul>
    }
}

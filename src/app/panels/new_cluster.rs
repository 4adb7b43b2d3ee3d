//! The form for creating a cluster, with a preview of the generated scenario.

use crate::app::act::Submission;
use crate::app::ui::form::CommandForm;
use crate::app::ui::{FormFields, Ui, choice_field, icon, number_field, text_field};
use kafka_playground::lab::draft::{ClusterDraft, DraftTopic, MAX_BROKERS};
use kafka_playground::text::Word;
use yew::prelude::*;

/// The form field names for each topic.
const TOPIC_FIELDS: [[&str; 3]; 4] = [
    ["topic-1", "partitions-1", "replication-1"],
    ["topic-2", "partitions-2", "replication-2"],
    ["topic-3", "partitions-3", "replication-3"],
    ["topic-4", "partitions-4", "replication-4"],
];

#[derive(PartialEq, Properties)]
pub(crate) struct NewClusterProps {
    pub(crate) ui: Ui,
}

#[function_component]
pub(crate) fn NewCluster(NewClusterProps { ui }: &NewClusterProps) -> Html {
    let (draft, topics) = (use_state(ClusterDraft::default), use_state(|| 1));
    let scenario = draft.scenario();
    let on_edit = move |fields: FormFields| draft.set(read(&fields));
    let submission = |fields: FormFields| Some(Submission::Cluster(read(&fields)));
    let another = {
        let topics = topics.clone();
        move |_: MouseEvent| topics.set(*topics + 1)
    };
    let default = ClusterDraft::default();
    let count = |name: &'static str, word: Word, value: i32, min: i32, max: i32| number_field(name, ui.translate(word), value, min, max);
    let roles = [("dedicated", Word::InOwnProcesses), ("combined", Word::InBrokerProcesses)];
    let roles = roles.map(|(value, word)| (value.into(), ui.translate(word).into()));
    html! {
        <section class="panel forms">
            { ui.panel_header(Word::NewCluster, Html::default()) }
            <CommandForm {ui} class="form new-cluster" {on_edit} {submission}>
                { count("brokers", Word::Brokers, default.brokers, 1, MAX_BROKERS) }
                { count("racks", Word::Racks, default.racks, 1, 9) }
                { count("controllers", Word::Controllers, default.controllers, 1, 9) }
                <div class="new-cluster-roles">{ choice_field("roles", ui.translate(Word::ControllersRun), roles.into_iter()) }</div>
                for ([name, partitions, replication], at) in TOPIC_FIELDS.into_iter().zip(0..*topics) {
                    <fieldset key={at}>
                        { text_field(name, ui.translate(Word::Topic), if at == 0 { "orders" } else { "" }, false) }
                        { count(partitions, Word::Partitions, 4, 1, 50) }
                        { count(replication, Word::Replication, 3, 1, MAX_BROKERS) }
                    </fieldset>
                }
                if *topics < TOPIC_FIELDS.len() {
                    <button type="button" class="text-button" onclick={another}>{ icon("plus") }{ ui.translate(Word::AnotherTopic) }</button>
                }
                { count("producers", Word::Producers, default.producers, 0, 9) }
                { count("consumers", Word::Consumers, default.consumers, 0, 50) }
                <button class="send-button">{ ui.translate(Word::Create) }</button>
            </CommandForm>
            <h3>{ ui.translate(Word::ItsScenario) }</h3>
            <pre class="new-cluster-scenario mono" tabindex="0">{ scenario }</pre>
        </section>
    }
}

fn read(fields: &FormFields) -> ClusterDraft {
    let number = |name: &str| fields.number(name).unwrap_or(1);
    let topic = |[name, partitions, replication]: [&str; 3]| {
        Some(DraftTopic { name: fields.non_empty(name)?, partitions: number(partitions), replication: number(replication) })
    };
    ClusterDraft {
        brokers: number("brokers"),
        racks: number("racks"),
        controllers: number("controllers"),
        is_combined: fields.non_empty("roles").as_deref() == Some("combined"),
        topics: TOPIC_FIELDS.into_iter().filter_map(topic).collect(),
        producers: fields.number("producers").unwrap_or(0),
        consumers: fields.number("consumers").unwrap_or(0),
    }
}

//! A topic's panel: its partition count and replication settings, its partitions, and a delete button.

use super::pieces::{command_button, labelled_value, partition_buttons};
use crate::app::ui::{Ui, description_entry};
use kafka_playground::language::command::Command;
use kafka_playground::scene::view::TopicColumnsView;
use kafka_playground::text::Word;
use yew::prelude::*;

pub(super) fn panel(ui: &Ui, topic: &TopicColumnsView) -> Html {
    let delete = Command::Delete { topic: topic.name.clone() };
    html! {
        <>
            { ui.selection_header(ui.translate(Word::Topic), &topic.name, true) }
            <dl class="figures">
                { labelled_value(ui.translate(Word::Partitions), topic.partitions.len()) }
                { labelled_value(ui.translate(Word::Replication), topic.replication_factor) }
                { labelled_value("min ISR", topic.min_insync_replicas) }
            </dl>
            <dl class="pairs">
                { description_entry(ui.translate(Word::ItsPartitions), partition_buttons(ui, topic.partitions.iter().map(|one| &one.partition))) }
            </dl>
            <ul class="actions">{ command_button(ui, Word::DeleteTopic, Word::DeleteTopicWhy, delete) }</ul>
        </>
    }
}

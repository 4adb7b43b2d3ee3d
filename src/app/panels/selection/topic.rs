//! A topic's panel: its partition count and replication settings, its partitions, and a delete button.

use super::pieces::{action, number, partitions};
use crate::app::ui::{Ui, pair};
use kafka_playground::scene::view::TopicColumnsView;
use kafka_playground::text::Word;
use kafka_playground::world::command::Command;
use yew::prelude::*;

pub(super) fn panel(ui: &Ui, topic: &TopicColumnsView) -> Html {
    let delete = Command::Delete { topic: topic.name.clone() };
    html! {
        <>
            { ui.heading(ui.say(Word::Topic), &topic.name, true) }
            <dl class="figures">
                { number(ui.say(Word::Partitions), topic.partitions.len()) }
                { number(ui.say(Word::Replication), topic.replication_factor) }
                { number("min ISR", topic.min_insync_replicas) }
            </dl>
            <dl class="pairs">
                { pair(ui.say(Word::ItsPartitions), partitions(ui, topic.partitions.iter().map(|one| &one.partition))) }
            </dl>
            <ul class="actions">{ action(ui, Word::DeleteTopic, Word::DeleteTopicWhy, delete) }</ul>
        </>
    }
}

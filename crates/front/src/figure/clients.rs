//! Draws the clients of a figure: the producer, the consumers with their groups, and their connections to the brokers.

use super::brokers::noun_with_name;
use super::layout::{FAILURE_HEIGHT, FigureLayout, Rect};
use super::shapes::{check_mark, circle, cross, path, record, rect, text};
use kafka_playground::scene::path::Point;
use kafka_playground::scene::view::{BrokerStatus, ConsumerView};
use kafka_playground::story::FigureDetail;
use kafka_playground::story::picture::{FailedRecordView, FigureView, LastRecordStatus, RecordKey};
use kafka_playground::text::story::{self, StoryLabel};
use kafka_playground::text::{Lang, format_list};
use yew::prelude::*;

pub(super) fn connection_lines(layout: &FigureLayout, picture: &FigureView) -> Html {
    let cluster = &picture.cluster;
    let lines = cluster.brokers.iter().map(|broker| {
        let class = if broker.state == BrokerStatus::Down { "link is-off" } else { "link" };
        // Connect a group member only to the leaders that it reads from, so that the lines show the group's assignment.
        let reads_here = |consumer: &ConsumerView| consumer.positions.iter().any(|position| broker.leads.contains(&position.partition));
        let consumers =
            layout.consumers.iter().filter(|(node, _)| cluster.groups.is_empty() || cluster.consumer(*node).is_some_and(reads_here));
        let d = consumers.fold(layout.producer_link(broker.id).d, |d, (_, card)| d + &layout.consumer_link(broker.id, *card).d);
        let writers = layout.consumers.iter().filter(|_| layout.has_dead_letters);
        path(class, writers.fold(d, |d, (_, card)| d + &layout.dead_letter_link(broker.id, *card).d))
    });
    html! { <g aria-hidden="true">{ for lines }</g> }
}

pub(super) fn producer(layout: &FigureLayout, picture: &FigureView, lang: Lang) -> Html {
    let card = layout.producer;
    let has_keys = layout.key_choices > 0;
    let (name, note) = match (layout.is_narrow, has_keys) {
        (false, _) => (Point::new(16.0, card.y + 28.0), Point::new(16.0, card.bottom() - 24.0)),
        (true, true) => (Point::new(22.0, 15.0), Point::new(100.0, 15.0)),
        (true, false) => (Point::new(22.0, 17.0), Point::new(22.0, 41.0)),
    };
    let size = layout.pick(14.0, 12.5);
    let status = picture.last_record.as_ref().map(|(key, status)| {
        let label = match status {
            LastRecordStatus::Waiting => StoryLabel::Waiting,
            LastRecordStatus::Stored => StoryLabel::Stored,
            LastRecordStatus::Failed => StoryLabel::Failed,
        };
        let words = key.as_deref().into_iter().chain([label.text(lang)]).collect::<Vec<_>>().join(" ");
        let (chip, mark) = (
            Rect::new(note.x, note.y - layout.pick(12.0, 10.0), layout.pick(54.0, 44.0), layout.pick(24.0, 20.0)),
            Point::new(note.x + 8.0, note.y),
        );
        let drawn = match status {
            LastRecordStatus::Waiting => {
                html! { <>{ record("record is-new", chip, 2.0, key) }{ text("pale", chip.right() + 7.0, note.y, size, label.text(lang)) }</> }
            }
            LastRecordStatus::Stored => html! { <>{ check_mark(mark) }{ text("plain", note.x + 22.0, note.y, size, &words) }</> },
            LastRecordStatus::Failed => html! { <>{ cross(mark, 4.5) }{ text("state is-off", note.x + 22.0, note.y, size, &words) }</> },
        };
        (words, drawn)
    });
    let topic = picture.cluster.topics.first().filter(|_| layout.is_narrow && has_keys && status.is_none());
    let description = std::iter::once(StoryLabel::Producer.text(lang))
        .chain(status.as_ref().map(|(words, _)| words.as_str()))
        .collect::<Vec<_>>()
        .join(": ");
    html! {
        <g class="producer" role="img" aria-label={description}>
            { rect("card", card, layout.pick(12.0, 10.0)) }
            { text("label", name.x, name.y, layout.pick(18.0, 13.5), StoryLabel::Producer.text(lang)) }
            if let Some(topic) = topic { <g class="to-left">{ text("pale", 256.0, 15.0, 12.0, noun_with_name(StoryLabel::Topic.text(lang), &topic.name)) }</g> }
            { for status.map(|(_, drawn)| drawn) }
            if !layout.is_narrow { { circle("port", Point::new(card.right(), card.center().y), 3.3) } }
        </g>
    }
}

pub(super) fn consumers(layout: &FigureLayout, picture: &FigureView, lang: Lang) -> Html {
    let groups = picture.cluster.groups.iter().zip(&layout.groups).map(|(group, area)| {
        html! {
            <g class="group">
                { rect("frame", *area, 14.0) }
                { text("label", area.x + layout.pick(12.0, 8.0), area.y + layout.pick(22.0, 15.0), layout.pick(16.0, 12.5), noun_with_name(StoryLabel::Group.text(lang), &group.name)) }
            </g>
        }
    });
    let cards = layout.consumers.iter().filter_map(|(node, card)| {
        let reads = picture.reads.iter().find(|(reader, _)| reader == node).map(|(_, keys)| keys)?;
        let group = picture.cluster.groups.iter().find(|group| group.members.iter().any(|member| member.node == *node));
        let failure = picture.failure.as_ref().filter(|failure| failure.consumer == *node && layout.shows_detail(FigureDetail::Attempts));
        Some(consumer(layout, *card, picture.cluster.consumer(*node)?, group.map(|group| &*group.name), reads, failure, lang))
    });
    html! { <>{ for groups }{ for cards }</> }
}

fn consumer(
    layout: &FigureLayout,
    card: Rect,
    consumer: &ConsumerView,
    group: Option<&str>,
    reads: &[RecordKey],
    failure: Option<&FailedRecordView>,
    lang: Lang,
) -> Html {
    let numbers: Vec<i32> = consumer.positions.iter().map(|position| position.partition.partition).collect();
    let partitions = group.map(|_| story::partitions_label(lang, &numbers));
    let is_flat = layout.is_narrow && group.is_none();
    let (inset, gap, height) = layout.pick((12.0, 4.0, 27.0), (6.0, 3.0, 22.0));
    // Records are drawn beside the name on a flat card, and below the name otherwise.
    let records_area = match (is_flat, group.is_some()) {
        (true, _) => Rect::new(card.x + 86.0, card.y + 6.0, card.width - 92.0, height),
        (false, has_group) => {
            let top = card.y + layout.pick(if has_group { 57.0 } else { 52.0 }, 45.0);
            let below = if layout.shows_detail(FigureDetail::Attempts) { layout.pick(FAILURE_HEIGHT, 0.0) } else { 0.0 };
            Rect::new(card.x + inset, top, card.width - 2.0 * inset, card.bottom() - below - top)
        }
    };
    let columns = ((records_area.width + gap) / 46.0).floor().clamp(1.0, if is_flat { 4.0 } else { 2.0 });
    let width = ((records_area.width + gap) / columns - gap).min(62.0);
    let room = (columns * ((records_area.height + gap) / (height + gap)).floor().max(1.0)) as usize;
    let shown = &reads[reads.len().saturating_sub(room)..];
    let place = |index: usize| {
        let (column, row) = (index as f64 % columns, (index as f64 / columns).floor());
        Rect::new(records_area.x + column * (width + gap), records_area.y + row * (height + gap), width, height)
    };
    let keys = format_list(shown.iter().map(|key| key.as_deref().unwrap_or(StoryLabel::NoKey.text(lang))));
    let name = StoryLabel::Consumer.text(lang);
    let parts = [Some(name.to_owned()), group.map(|group| format!("{} {group}", StoryLabel::Group.text(lang))), partitions.clone()];
    let description =
        format_list(parts.into_iter().flatten().chain((!shown.is_empty()).then(|| format!("{}: {keys}", StoryLabel::HasRead.text(lang)))));
    let attempt = failure.map(|failure| (failure, story::failed_attempt_label(lang, failure.attempts)));
    let description = match &attempt {
        Some((failure, words)) if failure.attempts > 0 => {
            format!("{description}. {}: {words}", failure.key.as_deref().unwrap_or(StoryLabel::NoKey.text(lang)))
        }
        _ => description,
    };
    let attempt = attempt.map(|(failure, words)| {
        let corner = layout.pick(Point::new(records_area.x, records_area.bottom()), Point::new(card.center().x, records_area.y));
        let chip = Rect::new(corner.x, corner.y, width, height);
        if failure.attempts == 0 {
            return record("record is-committed", chip, 3.0, &failure.key);
        }
        html! {
            <>
                { record("record is-failed", chip, 3.0, &failure.key) }
                { cross(Point::new(chip.right() + 14.0, chip.center().y), 5.0) }
                { text("state is-off", chip.x, chip.bottom() + layout.pick(16.0, 14.0), 13.5, words) }
            </>
        }
    });
    let name_y = if is_flat { card.center().y } else { card.y + layout.pick(if group.is_some() { 20.0 } else { 28.0 }, 15.0) };
    html! {
        <g class="consumer" role="img" aria-label={description}>
            { rect("card", card, layout.pick(12.0, 9.0)) }
            { text("label", card.x + layout.pick(12.0, 9.0), name_y, layout.pick(if group.is_some() { 16.0 } else { 18.0 }, 13.0), name) }
            if let Some(partitions) = partitions {
                { text("plain", card.x + layout.pick(12.0, 9.0), name_y + layout.pick(21.0, 17.0), layout.pick(14.0, 12.0), partitions) }
            }
            if shown.is_empty() { { rect("vacant", place(0), 3.0) } }
            { for shown.iter().enumerate().map(|(index, key)| record("record is-read", place(index), 3.0, key)) }
            { for attempt }
            if !layout.is_narrow { { circle("port", Point::new(card.x, card.center().y), 3.3) } }
        </g>
    }
}

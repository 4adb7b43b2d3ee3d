//! The inside view of a share group. A record is acquired by one member at a time, and is drawn in that member's row.

use super::pieces::{Bar, StepRow, footer, grid, step_table, tab_index};
use crate::app::act::{Act, ConfigTarget, Selected};
use crate::app::ui::{Ui, aria_bool, format_run_time, rich};
use kafka_playground::kafka::record::share::RecordState;
use kafka_playground::language::command::Acknowledgement;
use kafka_playground::scene::inside::share::{
    AcquiredRange, DeliveryAttempt, DeliveryHistory, ShareCell, ShareInside, ShareMemberView, SharePartitionView,
};
use kafka_playground::sim::Micros;
use kafka_playground::text::{Word, format_duration_us, inside as say};
use std::collections::BTreeSet;
use std::rc::Rc;
use yew::prelude::*;

/// The record states listed in the legend.
const LEGEND_STATES: [Option<RecordState>; 5] =
    [None, Some(RecordState::Available), Some(RecordState::Acquired), Some(RecordState::Acknowledged), Some(RecordState::Archived)];

fn class_of(state: Option<RecordState>) -> &'static str {
    match state {
        None => "share-not-yet",
        Some(RecordState::Available) => "share-available",
        Some(RecordState::Acquired) => "share-acquired",
        Some(RecordState::Acknowledged) => "share-acknowledged",
        Some(RecordState::Archiving | RecordState::Archived) => "share-archived",
    }
}

pub(super) fn render(ui: &Ui, view: &ShareInside) -> Html {
    let legend = LEGEND_STATES.map(|state| (class_of(state), say::record_state_label(ui.lang, state)));
    html! {
        <>
            <section class="inside-card">
                <h3>{ ui.translate(Word::SharedRecords) }<span class="kicker">{ ui.translate(Word::ShareRows) }</span></h3>
                { for view.partitions.iter().map(|one| partition(ui, view, one)) }
                if view.others > 0 {
                    <p class="dim">{ say::other_partitions_label(ui.lang, view.others as i64) }</p>
                }
                { for implicit_members(view).map(|name| explicit_mode_prompt(ui, name)) }
            </section>
            if let Some(story) = &view.selected_record {
                { delivery_history(ui, view, story) }
            }
            if let Some((headline, because)) = view.selected_record.as_ref().map(|story| say::describe_share_record(ui.lang, story, view.delivery_limit)) {
                { footer(&headline, &because, &legend) }
            }
        </>
    }
}

/// The names of the members that use implicit acknowledgement, in which each poll accepts the records of the previous poll.
fn implicit_members(view: &ShareInside) -> impl Iterator<Item = &Rc<str>> {
    let names = view.partitions.iter().flat_map(|one| &one.members).filter(|member| !member.explicit).map(|member| &member.name);
    names.collect::<BTreeSet<_>>().into_iter()
}

fn explicit_mode_prompt(ui: &Ui, name: &Rc<str>) -> Html {
    let change =
        Act::Configure { of: ConfigTarget::Client(name.clone()), name: "share.acknowledgement.mode".into(), value: "explicit".into() };
    html! {
        <p class="share-by-hand">
            <span>{ rich(&say::implicit_ack_note(ui.lang, name)) }</span>
            <button type="button" class="button" title={ui.translate(Word::AnswerByHandWhy)} onclick={ui.callback(change)}>
                { ui.translate(Word::AnswerByHand) }<span class="visually-hidden">{ " (" }{ &**name }{ ")" }</span>
            </button>
        </p>
    }
}

fn partition(ui: &Ui, view: &ShareInside, one: &SharePartitionView) -> Html {
    // With several partitions, hide members that hold no record: their rows would push the others off screen.
    let is_alone = view.partitions.len() == 1;
    let shown = one.members.iter().filter(|member| is_alone || !member.holds.is_empty());
    let rows = html! {
        <>
            <tr class="offsets-log" aria-label={say::share_partition_label(ui.lang, one)}>
                <th scope="row">
                    <b class="mono">{ one.partition.to_string() }</b>
                    <span class="dim">{ ui.translate(Word::Leader) }{ " " }{ one.leader }</span>
                </th>
                { for one.cells.iter().map(|cell| html! { <td>{ record(ui, view, one, cell) }</td> }) }
            </tr>
            { for shown.map(|holder| member(ui, view, one, holder)) }
            if let Some(topic) = view.dead_letters.as_ref().filter(|_| one.cells.iter().any(|cell| cell.is_dead_letter)) {
                { dead_letters(ui, one, topic) }
            }
        </>
    };
    html! {
        <div class="share-partition">
            { grid("offsets", ui.translate(Word::SharedRecords), rows) }
            if one.idle > 0 && is_alone {
                <p class="dim">{ say::idle_members_label(ui.lang, one.idle as i64) }</p>
            }
        </div>
    }
}

/// A record's cell, with its delivery count below the offset.
fn record(ui: &Ui, view: &ShareInside, of: &SharePartitionView, cell: &ShareCell) -> Html {
    let is_picked = view.selected_record.as_ref().is_some_and(|story| story.partition == of.partition && story.offset == cell.at.offset);
    let sign = match cell.state {
        Some(RecordState::Acknowledged) => "✓",
        Some(RecordState::Archiving | RecordState::Archived) => "✕",
        None | Some(RecordState::Available | RecordState::Acquired) => "",
    };
    html! {
        <button
            type="button"
            tabindex={tab_index(&of.cells, cell)}
            class={classes!("record", class_of(cell.state))}
            aria-pressed={aria_bool(is_picked)}
            aria-label={say::share_record_label(ui.lang, cell, view.delivery_limit)}
            onclick={ui.callback(Act::Select(Some(Selected::Record(of.partition.clone(), cell.at))))}
        >
            { cell.at.offset % 1_000 }<small>{ sign }</small>
            if view.delivery_limit <= 6 {
                <span class="share-deliveries">
                    for at in 0..view.delivery_limit {
                        <i class={(at < cell.deliveries).then_some(if cell.deliveries * 2 > view.delivery_limit { "is-many" } else { "is-on" })} />
                    }
                </span>
            } else {
                <span class="share-deliveries">{ cell.deliveries }</span>
            }
        </button>
    }
}

/// A member's row: the records it has acquired, with the time left on each lock.
fn member(ui: &Ui, view: &ShareInside, of: &SharePartitionView, member: &ShareMemberView) -> Html {
    let column = |offset: i64| of.cells.partition_point(|cell| cell.at.offset < offset);
    let (mut cells, mut at) = (Vec::new(), 0);
    let gap = |from: usize, to: usize| html! { if to > from { <td colspan={(to - from).to_string()}></td> } };
    for one in &member.holds {
        let (from, to) = (column(one.first).max(at), column(one.last + 1));
        if to > from {
            cells.push(gap(at, from));
            cells.push(html! { <td colspan={(to - from).to_string()}>{ lock(ui, view, one) }</td> });
            at = to;
        }
    }
    cells.push(gap(at, of.cells.len()));
    let act = ui.callback(Act::Select(Some(Selected::Consumer(member.node))));
    let count: i64 = member.holds.iter().map(|held| held.last - held.first + 1).sum();
    html! {
        <tr key={member.node.0} aria-label={say::share_member_label(ui.lang, member)}>
            <th scope="row">
                <button type="button" class="link-button" onclick={act}>{ &*member.name }</button>
                <span class="dim num">{ say::held_records_label(ui.lang, count) }</span>
            </th>
            { for cells }
        </tr>
    }
}

fn lock(ui: &Ui, view: &ShareInside, held: &AcquiredRange) -> Html {
    let part = (held.left * 100 / view.lock_duration.max(1)).clamp(0, 100);
    html! {
        <span class={classes!("share-lock", (part < 20).then_some("is-ending"))}>
            { format_duration_us(ui.lang, held.left) }
            <svg viewBox="0 0 100 4" preserveAspectRatio="none" aria-hidden="true"><rect width={part.to_string()} height="4" /></svg>
        </span>
    }
}

fn dead_letters(ui: &Ui, of: &SharePartitionView, topic: &Rc<str>) -> Html {
    let sent = |cell: &ShareCell| html! { <td>if cell.is_dead_letter { <span class="record record-counts is-small">{ cell.at.offset % 1_000 }</span> }</td> };
    html! {
        <tr>
            <th scope="row"><b class="mono">{ &**topic }</b><span class="dim">{ ui.translate(Word::DeadLetters) }</span></th>
            { for of.cells.iter().map(sent) }
        </tr>
    }
}

/// Renders the delivery attempts of one record, and buttons to acknowledge the record on behalf of the member that holds it.
fn delivery_history(ui: &Ui, view: &ShareInside, story: &DeliveryHistory) -> Html {
    let now = story.now;
    let title = ui.translate(if story.deliveries.len() < 2 { Word::Deliveries } else { Word::WhyAgain });
    let mut heads: Vec<(Micros, Html)> = Vec::new();
    for one in &story.deliveries {
        heads.push((
            one.at,
            html! { <span>{ ui.translate(Word::NthDelivery) }{ " " }{ one.number }<small>{ &*format_run_time(one.at) }</small></span> },
        ));
        if let Some((at, change)) = one.ended {
            let end = html! { <span>{ say::delivery_end_label(ui.lang, change) }<small>{ &*format_run_time(at) }</small></span> };
            heads.push((at, end));
        }
    }
    // A record can be released and redelivered at the same instant.
    heads.dedup_by(|later, earlier| {
        later.0 == earlier.0 && {
            std::mem::swap(later, earlier);
            true
        }
    });
    let mut names: Vec<Option<&Rc<str>>> = story.deliveries.iter().map(|one| one.member.as_ref()).collect();
    names.sort();
    names.dedup();
    let rows = names.into_iter().map(|name| member_deliveries(ui, story, name)).collect();
    html! {
        <section class="inside-card">
            <h3>
                { title }
                <span class="kicker"><code>{ format!("{}@{}", story.partition, story.offset) }</code></span>
                { acknowledge_buttons(ui, story) }
            </h3>
            if !heads.is_empty() {
                { step_table(title.to_owned(), heads, now + 1, rows) }
            }
            <p class="dim">
                <code>{ "share.record.lock.duration.ms" }</code>{ " " }{ format_duration_us(ui.lang, view.lock_duration) }{ " · " }
                <code>{ "share.delivery.count.limit" }</code>{ " " }{ view.delivery_limit }
            </p>
        </section>
    }
}

fn member_deliveries(ui: &Ui, story: &DeliveryHistory, name: Option<&Rc<str>>) -> StepRow {
    let word = name.map_or(ui.translate(Word::FormerMember), |name| name);
    let own: Vec<&DeliveryAttempt> = story.deliveries.iter().filter(|one| one.member.as_ref() == name).collect();
    let bar = |one: &&DeliveryAttempt| {
        let to = one.ended.map_or(story.now, |(at, _)| at);
        let class = if one.ended.is_some() { "is-over" } else { "is-held" };
        Bar {
            from: one.at,
            to: if one.ended.is_some() { to } else { to + 1 },
            class,
            text: html! { format_duration_us(ui.lang, to - one.at) },
        }
    };
    StepRow {
        name: html! { <b>{ word }</b> },
        label: say::delivery_row_label(ui.lang, word, own.len() as i64),
        bars: own.iter().map(bar).collect(),
        tail: Html::default(),
    }
}

/// Buttons that acknowledge the record, if its holder uses explicit acknowledgement.
fn acknowledge_buttons(ui: &Ui, story: &DeliveryHistory) -> Html {
    let Some(holder) = story.holder.as_ref().filter(|holder| holder.explicit) else { return Html::default() };
    let answer = |word: Word, why: Word, key: &'static str, answer: Acknowledgement| {
        html! {
            <button type="button" class="button" title={ui.translate(why)} onclick={ui.callback(Act::Acknowledge(answer))}>
                { ui.translate(word) }
                if !key.is_empty() {
                    <kbd aria-hidden="true">{ key }</kbd>
                }
            </button>
        }
    };
    html! {
        <span class="share-answers" role="group" aria-label={holder.name.clone()}>
            { answer(Word::Accept, Word::AcceptWhy, "A", Acknowledgement::Accept) }
            { answer(Word::Release, Word::ReleaseWhy, "R", Acknowledgement::Release) }
            { answer(Word::Reject, Word::RejectWhy, "J", Acknowledgement::Reject) }
            { answer(Word::Renew, Word::RenewWhy, "", Acknowledgement::Renew) }
        </span>
    }
}

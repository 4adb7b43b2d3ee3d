//! A record's panel: whether it is safe, which brokers store it, and its lifecycle from producer to consumer.

use crate::app::act::Act;
use crate::app::ui::{Ui, format_run_time, rich};
use kafka_playground::cluster::trace::TraceEntry;
use kafka_playground::kafka::fact::Fact;
use kafka_playground::kafka::record::{RecordId, RecordsUnavailable, TopicPartition};
use kafka_playground::lab::Lab;
use kafka_playground::ledger::{Fate, OffsetAndEpoch, RecordVerdict};
use kafka_playground::scene::view::ClusterView;
use kafka_playground::sim::{Micros, NodeId};
use kafka_playground::text::{Word, describe_record_locations, explain_stored_twice, explain_unreadable_content, record_verdict_label};
use std::collections::BTreeSet;
use std::rc::Rc;
use yew::prelude::*;

#[derive(Debug, PartialEq)]
pub(crate) struct RecordPanel {
    partition: TopicPartition,
    position: OffsetAndEpoch,
    fate: Fate,
    /// How many replicas the partition has.
    replicas: usize,
    /// The brokers whose logs contain the record.
    stored_on: Vec<i32>,
    /// The partition's leader, if it stores the record.
    leader: Option<i32>,
    key: Option<Rc<str>>,
    /// The record's value, or `None` if no log contains the record any more.
    value: Option<Rc<str>>,
    headers: Vec<(Rc<str>, Option<Rc<str>>)>,
    /// Why the record's contents can't be shown.
    closed: Option<RecordsUnavailable>,
    life: RecordLifecycle,
    /// The `acks` setting of the record's producer.
    acks: Option<i16>,
}

/// The times at which a record reached each stage of its lifecycle.
#[derive(Debug, Default, PartialEq)]
struct RecordLifecycle {
    /// The id that the record got when its producer sent it.
    id: Option<RecordId>,
    key: Option<Rc<str>>,
    sent: Option<Micros>,
    appended: Option<Micros>,
    /// The leader that appended the record and the followers that replicated it.
    copies: BTreeSet<NodeId>,
    committed: Option<Micros>,
    read: Option<Micros>,
    acknowledged: Option<Micros>,
}

pub(super) fn read_panel(lab: &Lab, cluster: &ClusterView, partition: &TopicPartition, position: OffsetAndEpoch) -> Option<RecordPanel> {
    let world = lab.world();
    let OffsetAndEpoch { epoch, offset } = position;
    let column = cluster.partition(partition)?;
    let batch = |id: i32| {
        let mut batches = world.brokers.get(&id)?.log(partition)?.batches(offset, offset + 1);
        batches.find(|batch| batch.leader_epoch == epoch && batch.iter_from(offset).next().is_some_and(|(at, _)| at == offset))
    };
    let on: Vec<i32> = column.logs.iter().map(|log| log.broker).filter(|id| batch(*id).is_some()).collect();
    let record = on.first().and_then(|id| batch(*id)?.record_at(offset));
    let closed = record.as_ref().and_then(|record| record.as_ref().err().copied());
    let record = record.and_then(Result::ok);
    let life = RecordLifecycle::of(lab, partition, position, record.as_ref().and_then(|record| record.id));
    Some(RecordPanel {
        partition: partition.clone(),
        position,
        fate: world.fate(partition, position),
        replicas: column.replicas.len(),
        leader: column.leader.filter(|leader| on.contains(leader)),
        stored_on: on,
        key: record.as_ref().map_or_else(|| life.key.clone(), |record| record.key.clone()),
        headers: record.as_ref().map(|record| record.headers().to_vec()).unwrap_or_default(),
        value: record.and_then(|record| record.value),
        closed,
        acks: life.id.and_then(|id| Some(world.producer(NodeId(id.producer))?.client.config().acks)),
        life,
    })
}

impl RecordLifecycle {
    /// Reconstructs the lifecycle of the record at a log position from the run's facts. Pass `None` as `id` if no log contains the record
    /// any more. The id is then taken from the facts.
    fn of(
        lab: &Lab,
        partition: &TopicPartition,
        OffsetAndEpoch { epoch, offset }: OffsetAndEpoch,
        id: Option<RecordId>,
    ) -> RecordLifecycle {
        let facts = || lab.facts().since(0).map(|(_, entry)| entry);
        let is_of_it = |fact: &Fact| fact.is_about_record(partition, offset);
        let appended = |entry: &Rc<TraceEntry>| match &entry.fact {
            Fact::Appended { base_offset, leader_epoch, records, .. } if *leader_epoch == epoch && is_of_it(&entry.fact) => {
                records.get((offset - base_offset) as usize).copied()
            }
            _ => None,
        };
        let id = id.or_else(|| facts().find_map(appended));
        let mut life = RecordLifecycle { id, ..RecordLifecycle::default() };
        for entry in facts() {
            let at = Some(entry.at);
            match &entry.fact {
                Fact::RecordSent { record, key, .. } if Some(*record) == id => {
                    life.sent = at;
                    life.key.clone_from(key);
                }
                // Prefer the send time in the acknowledgement, because the record may have waited for metadata before `RecordSent` was
                // emitted.
                Fact::RecordAcknowledged { record, sent_at, .. } if Some(*record) == id => {
                    (life.sent, life.acknowledged) = (Some(*sent_at), at);
                }
                fact if !is_of_it(fact) => {}
                Fact::BatchAcknowledged { leader_epoch, .. } if *leader_epoch == epoch => life.acknowledged = at,
                Fact::Appended { leader_epoch, .. } if *leader_epoch == epoch => {
                    life = RecordLifecycle { appended: at, copies: BTreeSet::from([entry.node]), committed: None, read: None, ..life };
                }
                // Another record now has this offset, so later facts refer to that record.
                Fact::Appended { leader_epoch, .. } if *leader_epoch > epoch => break,
                Fact::Replicated { .. } => _ = life.copies.insert(entry.node),
                Fact::HighWatermarkAdvanced { .. } => life.committed = life.committed.or(at),
                Fact::RecordsRead { .. } => life.read = life.read.or(at),
                _ => {}
            }
        }
        life
    }
}

pub(super) fn panel(ui: &Ui, panel: &RecordPanel) -> Html {
    let judged = panel.fate.verdict();
    let class = match judged {
        RecordVerdict::Safe => "verdict is-good",
        RecordVerdict::Pending | RecordVerdict::Failed | RecordVerdict::Aborted => "verdict is-pending",
        RecordVerdict::LostAfterAck | RecordVerdict::Vanished | RecordVerdict::Lost => "verdict",
    };
    let text =
        |text: &Option<Rc<str>>| text.as_ref().map_or_else(|| html! { <span class="dim">{ "null" }</span> }, |text| html! { &**text });
    let headers = panel.headers.iter().map(|(name, value)| html! { <div>{ &**name }{ ": " }{ text(value) }</div> });
    html! {
        <>
            <header>
                <h2>
                    <span class="kicker">{ ui.translate(Word::Record) }</span>
                    <span class="mono">{ format!("{}@{}", panel.partition, panel.position.offset) }</span>
                    <span class="record-epoch mono">{ format!("e{}", panel.position.epoch) }</span>
                    { for panel.closed.map(|why| html! { <span class="record-epoch">{ explain_unreadable_content(ui.lang, why) }</span> }) }
                </h2>
                { ui.icon_button("x", Word::Close, Act::Select(None)) }
            </header>
            if panel.closed.is_none() {
                <dl class="record-content">
                    <dt>{ ui.translate(Word::Key) }</dt><dd>{ text(&panel.key) }</dd>
                    if !panel.stored_on.is_empty() {
                        <dt>{ ui.translate(Word::Value) }</dt><dd>{ text(&panel.value) }</dd>
                    }
                    if !panel.headers.is_empty() {
                        <dt>{ ui.translate(Word::Headers) }</dt><dd>{ for headers }</dd>
                    }
                </dl>
            }
            <div {class}>
                <b>{ record_verdict_label(ui.lang, judged) }</b>
                <p>{ rich(&describe_record_locations(ui.lang, &panel.stored_on, panel.leader, panel.fate.read)) }</p>
                if panel.fate.duplicated {
                    <p>{ rich(&explain_stored_twice(ui.lang)) }</p>
                }
            </div>
            { lifecycle(ui, panel) }
        </>
    }
}

/// Renders the stages of the record's lifecycle. A pin marks the stage at which the producer got its acknowledgement. A dimmed pin marks
/// the stage at which `acks=all` would have acknowledged the record.
fn lifecycle(ui: &Ui, panel: &RecordPanel) -> Html {
    let life = &panel.life;
    let acked_with = panel.acks.filter(|_| life.acknowledged.is_some());
    let pin = |word| match (word, acked_with) {
        // With `acks=0` there is no response.
        (Word::Sent, Some(0)) => html! { <span class="lifeline-pin dim">{ "acks=0" }</span> },
        (Word::Appended, Some(1)) | (Word::CommittedStep, Some(-1)) => {
            html! { <span class="lifeline-pin">{ ui.translate(Word::Acked) }</span> }
        }
        (Word::CommittedStep, Some(_)) => html! { <span class="lifeline-pin dim">{ "acks=all" }</span> },
        _ => Html::default(),
    };
    let step = |word, is_reached: bool, detail: &str| {
        html! {
            <li class={is_reached.then_some("is-on")}>
                { pin(word) }
                <span>{ ui.translate(word) }</span><span class="dim num">{ detail }</span>
            </li>
        }
    };
    // The time of a reached stage may be unknown, because old facts are discarded. `is_so` marks the stage as reached even without a time.
    let time = |word, at: Option<Micros>, is_so: bool| step(word, is_so || at.is_some(), &at.map(format_run_time).unwrap_or_default());
    html! {
        <ol class="lifeline" aria-label={ui.translate(Word::Life)}>
            { time(Word::Sent, life.sent, false) }
            { time(Word::Appended, life.appended, true) }
            { step(Word::Copied, life.copies.len() > 1, &format!("{}/{}", life.copies.len(), panel.replicas)) }
            { time(Word::CommittedStep, life.committed, panel.fate.committed) }
            { time(Word::ReadStep, life.read, panel.fate.read) }
        </ol>
    }
}

//! The panels of producers and consumers: their traffic, and the faults that the user can inject.

use super::faults::{CROSS_ICON, DOWN_ARROW_ICON, FaultButton, PAUSE_ICON, PLAY_ICON};
use super::pieces::{labelled_value, select_button};
use crate::app::act::Selected;
use crate::app::panels::forms::{FormsView, SendForm};
use crate::app::stage::group_card::positions_table;
use crate::app::stage::inside::crew::move_to_group_selector;
use crate::app::stage::producer_card::Outcomes;
use crate::app::ui::{Ui, description_entry};
use kafka_playground::kafka::clients::producer::TransactionStatus;
use kafka_playground::kafka::record::RecordId;
use kafka_playground::language::command::{Acknowledgement, Command, NodeName};
use kafka_playground::scene::view::{ConsumerView, OutcomeView, ProducerView};
use kafka_playground::text::{Word, send_rate_label};
use std::rc::Rc;
use yew::prelude::*;

pub(super) fn producer_panel(
    ui: &Ui,
    producer: &ProducerView,
    sent: &[(RecordId, OutcomeView)],
    forms: &Rc<FormsView>,
    notes: Html,
) -> Html {
    html! {
        <>
            { ui.selection_header(ui.translate(Word::Producer), &producer.name, false) }
            <dl class="figures">
                { description_entry("acks", html! { <code>{ &*producer.acks }</code> }) }
                { labelled_value(ui.translate(Word::Waiting), producer.pending) }
                if let Some(rate) = producer.rate {
                    { labelled_value(ui.translate(Word::SendRate), send_rate_label(ui.lang, rate.count, rate.per)) }
                }
            </dl>
            <Outcomes {ui} list={sent.to_vec()} />
            { notes }
            if producer.up {
                <SendForm {ui} view={forms} producer={&producer.name} has_rate={producer.rate.is_some()} />
                { transaction(ui, producer) }
                { faults(ui, &producer.name, producer.paused, (Word::CloseProducerWhy, Word::KillProducerWhy), None) }
            } else {
                <p class="dim">{ ui.translate(Word::Down) }</p>
            }
        </>
    }
}

pub(super) fn consumer_panel(ui: &Ui, consumer: &ConsumerView, group: Option<&Rc<str>>, others: &[Rc<str>], notes: Html) -> Html {
    html! {
        <>
            { ui.selection_header(ui.translate(Word::Consumer), &consumer.name, false) }
            <dl class="figures">
                if let Some(group) = group {
                    { description_entry(ui.translate(Word::Group), select_button(ui, Selected::Group(group.clone()), "mono", html! { &**group })) }
                }
                { labelled_value(ui.translate(Word::ReadStep), consumer.received) }
            </dl>
            { positions_table(ui, &consumer.positions) }
            { notes }
            if consumer.up {
                { move_to_group_selector(ui, others, &consumer.name) }
                if consumer.unanswered > 0 {
                    { acknowledgements(ui, consumer) }
                }
                { faults(ui, &consumer.name, consumer.paused, (Word::CloseConsumerWhy, Word::KillConsumerWhy), Some(consumer.polling)) }
            } else {
                <p class="dim">{ ui.translate(Word::Down) }</p>
            }
        </>
    }
}

/// Renders the transaction commands that are valid in the producer's current state.
fn transaction(ui: &Ui, producer: &ProducerView) -> Html {
    let producer_name = || producer.name.clone();
    let begin =
        || FaultButton::new(PLAY_ICON, Word::BeginTransaction, Word::BeginTransactionWhy, "", Command::Begin { producer: producer_name() });
    let commit = || {
        FaultButton::new(
            DOWN_ARROW_ICON,
            Word::CommitTransaction,
            Word::CommitTransactionWhy,
            "",
            Command::Commit { client: producer_name() },
        )
    };
    let abort = || {
        FaultButton::new(CROSS_ICON, Word::AbortTransaction, Word::AbortTransactionWhy, "", Command::Abort { producer: producer_name() })
    };
    let next = match producer.transaction {
        Some(TransactionStatus::Ready) => vec![begin()],
        Some(TransactionStatus::InTransaction) => vec![commit(), abort()],
        Some(TransactionStatus::AbortableError) => vec![abort()],
        _ => return Html::default(),
    };
    html! {
        <>
            <h3>{ ui.translate(Word::Transaction) }</h3>
            <ul class="actions">{ for next.into_iter().map(|act| act.row(ui)) }</ul>
        </>
    }
}

/// Renders the buttons that acknowledge all records held by a share consumer.
fn acknowledgements(ui: &Ui, consumer: &ConsumerView) -> Html {
    let answer = |icon, word, why, answer| {
        FaultButton::new(icon, word, why, "", Command::Acknowledge { consumer: consumer.name.clone(), records: None, answer }).row(ui)
    };
    html! {
        <>
            <h3>{ ui.translate(Word::HeldRecords) }{ " " }<span class="num">{ consumer.unanswered }</span></h3>
            <ul class="actions">
                { answer(DOWN_ARROW_ICON, Word::Accept, Word::AcceptWhy, Acknowledgement::Accept) }
                { answer(PLAY_ICON, Word::Release, Word::ReleaseWhy, Acknowledgement::Release) }
                { answer(CROSS_ICON, Word::Reject, Word::RejectWhy, Acknowledgement::Reject) }
                { answer(PAUSE_ICON, Word::Renew, Word::RenewWhy, Acknowledgement::Renew) }
            </ul>
        </>
    }
}

/// Renders a client's fault buttons. `polling` is `None` for producers.
fn faults(ui: &Ui, name: &Rc<str>, is_paused: bool, (close_why, kill_why): (Word, Word), polling: Option<bool>) -> Html {
    let client = || name.clone();
    let pause = if is_paused {
        FaultButton { is_on: true, ..FaultButton::new(PLAY_ICON, Word::Resume, Word::ResumeWhy, "", Command::Thaw { client: client() }) }
    } else {
        FaultButton::new(PAUSE_ICON, Word::Pause, Word::PauseWhy, "", Command::Freeze { client: client() })
    };
    let poll = polling.map(|polling| {
        let (icon, word, why) =
            if polling { (PAUSE_ICON, Word::StopPolling, Word::StopPollingWhy) } else { (PLAY_ICON, Word::PollAgain, Word::PollAgainWhy) };
        FaultButton { is_on: !polling, ..FaultButton::new(icon, word, why, "", Command::Poll { consumer: client(), on: !polling }) }
    });
    html! {
        <>
            <h3>{ ui.translate(Word::WhatCanHappen) }</h3>
            <ul class="actions">
                { FaultButton::new(DOWN_ARROW_ICON, Word::Close, close_why, "", Command::Close { client: client() }).row(ui) }
                { FaultButton::new(CROSS_ICON, Word::Kill, kill_why, "", Command::Kill { node: NodeName::Client(client()) }).row(ui) }
                { pause.row(ui) }
                { for poll.filter(|_| !is_paused).map(|poll| poll.row(ui)) }
            </ul>
        </>
    }
}

//! The panels of producers and consumers: their traffic, and the faults that the user can inject.

use super::faults::{BARS, CROSS, DOWN, Fault, PLAY};
use super::pieces::{number, select};
use crate::app::act::Selected;
use crate::app::panels::forms::{FormsView, SendForm};
use crate::app::stage::group_card::positions;
use crate::app::stage::inside::crew::move_to;
use crate::app::stage::producer_card::Outcomes;
use crate::app::ui::{Ui, pair};
use kafka_playground::kafka::clients::producer::TransactionStatus;
use kafka_playground::kafka::record::RecordId;
use kafka_playground::scene::view::{ConsumerView, OutcomeView, ProducerView};
use kafka_playground::text::{Word, send_rate};
use kafka_playground::world::command::{Acknowledgement, Command, NodeName};
use std::rc::Rc;
use yew::prelude::*;

pub(super) fn producer(ui: &Ui, producer: &ProducerView, sent: &[(RecordId, OutcomeView)], forms: &Rc<FormsView>, notes: Html) -> Html {
    html! {
        <>
            { ui.heading(ui.say(Word::Producer), &producer.name, false) }
            <dl class="figures">
                { pair("acks", html! { <code>{ &*producer.acks }</code> }) }
                { number(ui.say(Word::Waiting), producer.pending) }
                if let Some(rate) = producer.rate {
                    { number(ui.say(Word::SendRate), send_rate(ui.lang, rate.count, rate.per)) }
                }
            </dl>
            <Outcomes {ui} list={sent.to_vec()} />
            { notes }
            if producer.up {
                <SendForm {ui} view={forms} producer={&producer.name} has_rate={producer.rate.is_some()} />
                { transaction(ui, producer) }
                { faults(ui, &producer.name, producer.paused, (Word::CloseProducerWhy, Word::KillProducerWhy), None) }
            } else {
                <p class="dim">{ ui.say(Word::Down) }</p>
            }
        </>
    }
}

pub(super) fn consumer(ui: &Ui, consumer: &ConsumerView, group: Option<&Rc<str>>, others: &[Rc<str>], notes: Html) -> Html {
    html! {
        <>
            { ui.heading(ui.say(Word::Consumer), &consumer.name, false) }
            <dl class="figures">
                if let Some(group) = group {
                    { pair(ui.say(Word::Group), select(ui, Selected::Group(group.clone()), "mono", html! { &**group })) }
                }
                { number(ui.say(Word::ReadStep), consumer.received) }
            </dl>
            { positions(ui, &consumer.positions) }
            { notes }
            if consumer.up {
                { move_to(ui, others, &consumer.name) }
                if consumer.unanswered > 0 {
                    { answers(ui, consumer) }
                }
                { faults(ui, &consumer.name, consumer.paused, (Word::CloseConsumerWhy, Word::KillConsumerWhy), Some(consumer.polling)) }
            } else {
                <p class="dim">{ ui.say(Word::Down) }</p>
            }
        </>
    }
}

/// Renders the transaction commands that are valid in the producer's current state.
fn transaction(ui: &Ui, producer: &ProducerView) -> Html {
    let producer_name = || producer.name.clone();
    let begin = || Fault::new(PLAY, Word::BeginTransaction, Word::BeginTransactionWhy, "", Command::Begin { producer: producer_name() });
    let commit = || Fault::new(DOWN, Word::CommitTransaction, Word::CommitTransactionWhy, "", Command::Commit { client: producer_name() });
    let abort = || Fault::new(CROSS, Word::AbortTransaction, Word::AbortTransactionWhy, "", Command::Abort { producer: producer_name() });
    let next = match producer.transaction {
        Some(TransactionStatus::Ready) => vec![begin()],
        Some(TransactionStatus::InTransaction) => vec![commit(), abort()],
        Some(TransactionStatus::AbortableError) => vec![abort()],
        _ => return Html::default(),
    };
    html! {
        <>
            <h3>{ ui.say(Word::Transaction) }</h3>
            <ul class="actions">{ for next.into_iter().map(|act| act.row(ui)) }</ul>
        </>
    }
}

/// Renders the buttons that acknowledge all records held by a share consumer.
fn answers(ui: &Ui, consumer: &ConsumerView) -> Html {
    let answer = |icon, word, why, answer| {
        Fault::new(icon, word, why, "", Command::Acknowledge { consumer: consumer.name.clone(), records: None, answer }).row(ui)
    };
    html! {
        <>
            <h3>{ ui.say(Word::HeldRecords) }{ " " }<span class="num">{ consumer.unanswered }</span></h3>
            <ul class="actions">
                { answer(DOWN, Word::Accept, Word::AcceptWhy, Acknowledgement::Accept) }
                { answer(PLAY, Word::Release, Word::ReleaseWhy, Acknowledgement::Release) }
                { answer(CROSS, Word::Reject, Word::RejectWhy, Acknowledgement::Reject) }
                { answer(BARS, Word::Renew, Word::RenewWhy, Acknowledgement::Renew) }
            </ul>
        </>
    }
}

/// Renders a client's fault buttons. `polling` is `None` for producers.
fn faults(ui: &Ui, name: &Rc<str>, is_paused: bool, (close_why, kill_why): (Word, Word), polling: Option<bool>) -> Html {
    let client = || name.clone();
    let pause = if is_paused {
        Fault { is_on: true, ..Fault::new(PLAY, Word::Resume, Word::ResumeWhy, "", Command::Thaw { client: client() }) }
    } else {
        Fault::new(BARS, Word::Pause, Word::PauseWhy, "", Command::Freeze { client: client() })
    };
    let poll = polling.map(|polling| {
        let (icon, word, why) =
            if polling { (BARS, Word::StopPolling, Word::StopPollingWhy) } else { (PLAY, Word::PollAgain, Word::PollAgainWhy) };
        Fault { is_on: !polling, ..Fault::new(icon, word, why, "", Command::Poll { consumer: client(), on: !polling }) }
    });
    html! {
        <>
            <h3>{ ui.say(Word::WhatCanHappen) }</h3>
            <ul class="actions">
                { Fault::new(DOWN, Word::Close, close_why, "", Command::Close { client: client() }).row(ui) }
                { Fault::new(CROSS, Word::Kill, kill_why, "", Command::Kill { node: NodeName::Client(client()) }).row(ui) }
                { pause.row(ui) }
                { for poll.filter(|_| !is_paused).map(|poll| poll.row(ui)) }
            </ul>
        </>
    }
}

//! The notice bar above the scene: the result of opening a shared link, or a description of a simulated incident.

use crate::app::act::{Act, RunAct, TimeAct};
use crate::app::ui::{Ui, icon, rich};
use kafka_playground::incident::simulate::IncidentSimulation;
use kafka_playground::lab::Mismatch;
use kafka_playground::lab::link::LinkError;
use kafka_playground::text::report::describe_mismatch;
use kafka_playground::text::{Rich, Word, describe_link_error, incident, shared_run_notice};
use std::rc::Rc;
use yew::prelude::*;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Notice {
    /// The shared URL could not be decoded.
    Unreadable(LinkError),
    /// A run was opened from a shared URL and is paused. `at` is the formatted time of the playhead.
    Shared { title: Rc<str>, at: Rc<str>, mismatch: Option<Mismatch> },
    /// A run that was opened from a file differs from the one that was stored.
    Mismatch(Mismatch),
    /// The run is too long to be shared as a URL.
    NoLink(LinkError),
    /// The run is a simulation that continues from an incident.
    Simulated(IncidentSimulation),
}

#[derive(PartialEq, Properties)]
pub(crate) struct NoticeProps {
    pub(crate) ui: Ui,
    pub(crate) notice: Notice,
    /// The headline of the current caption, repeated here because on a phone the caption may be off screen.
    pub(crate) headline: Rc<Rich>,
}

#[function_component]
pub(crate) fn NoticeBar(NoticeProps { ui, notice, headline }: &NoticeProps) -> Html {
    let text = match notice {
        Notice::Unreadable(error) => html! {
            <><b>{ ui.translate(Word::LinkUnreadable) }</b>{ " " }{ rich(&describe_link_error(ui.lang, error)) }{ " " }{ ui.translate(Word::NothingOpened) }</>
        },
        Notice::Shared { title, at, mismatch } => html! {
            <>
                { rich(&shared_run_notice(ui.lang, title, at)) }
                <span class="notice-headline">{ " " }{ rich(headline) }</span>
                if let Some(mismatch) = mismatch {
                    { " " }{ describe_mismatch(ui.lang, *mismatch) }
                }
            </>
        },
        Notice::Mismatch(mismatch) => describe_mismatch(ui.lang, *mismatch).into(),
        Notice::NoLink(error) => html! {
            <><b>{ ui.translate(Word::NoLink) }</b>{ " " }{ rich(&describe_link_error(ui.lang, error)) }</>
        },
        Notice::Simulated(simulation) => rich(&incident::simulation_intro(ui.lang, simulation)),
    };
    let is_bad = matches!(notice, Notice::Unreadable(_) | Notice::NoLink(_));
    html! {
        <div class={classes!("notice", is_bad.then_some("is-bad"))} role="alert">
            { icon(if is_bad { "x" } else { "flag" }) }
            <p class="grow">{ text }</p>
            if matches!(notice, Notice::Shared { .. }) {
                <button type="button" class="button is-primary" onclick={ui.callback(Act::Time(TimeAct::Toggle))}>
                    { icon("play") }{ ui.translate(Word::Play) }
                </button>
            }
            if matches!(notice, Notice::NoLink(_)) {
                <button type="button" class="button" onclick={ui.callback(Act::Run(RunAct::Save))}>{ ui.translate(Word::SaveFile) }</button>
            }
            { ui.icon_button("x", Word::Close, Act::CloseNotice) }
        </div>
    }
}

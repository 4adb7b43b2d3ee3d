//! The menu: what the bar has no room for on narrow windows; and the page's settings.

use super::counted::numbers;
use crate::app::act::{Act, MainView, RailPage, Setting};
use crate::app::ui::settings::Settings;
use crate::app::ui::{Ui, aria, checked, icon};
use kafka_playground::scene::view::Health;
use kafka_playground::text::{Lang, Word};
use yew::prelude::*;

pub(crate) fn menu(ui: &Ui, settings: &Settings, main: MainView, health: Health) -> Html {
    let item = |name: &'static str, word: Word, act: Act| {
        html! { <button type="button" class="text-button" onclick={ui.act(act)}>{ icon(name) }{ ui.say(word) }</button> }
    };
    html! {
        <section class="panel menu">
            { ui.title(Word::Menu, Html::default()) }
            if main != MainView::Cluster {
                { item("back", Word::Cluster, Act::Go(MainView::Cluster)) }
            }
            { numbers(ui, health, RailPage::Menu) }
            { languages(ui) }
            { item("plus", Word::Add, Act::Open(RailPage::Add)) }
            { item("help", Word::Questions, Act::Open(RailPage::Questions)) }
            { item("fork", Word::WhatIf, Act::Open(RailPage::WhatIf)) }
            { item("shield", Word::CanItLose, Act::Open(RailPage::Search)) }
            { item("compare", Word::Compare, Act::Open(RailPage::Alternatives)) }
            { item("enter", Word::WhichPartition, Act::Go(MainView::Keys)) }
            { item("copy", Word::InOut, Act::Go(MainView::InOut)) }
            { item("open", Word::YourIncident, Act::Go(MainView::Incident)) }
            { item("theme", Word::Theme, Act::Set(Setting::Theme)) }
            { item("again", Word::StartOver, Act::StartOver) }
            { item("chart", Word::Metrics, Act::Metrics) }
            { item("help", Word::HowToRead, Act::Open(RailPage::Reading)) }
            <button type="button" class="text-button" onclick={ui.act(Act::Open(RailPage::Help))}>
                <svg class="icon is-small" aria-hidden="true"><use href="#i-help" /></svg>
                { ui.say(Word::Help) }
            </button>
            { switches(ui, settings) }
        </section>
    }
}

/// The page's settings that are on or off.
pub(crate) fn switches(ui: &Ui, settings: &Settings) -> Html {
    let switch = |word: Word, is_on: bool, setting: fn(bool) -> Setting| {
        let onchange = ui.act_of(move |event: Event| checked(&event).map(|is_on| Act::Set(setting(is_on))));
        html! { <label class="switch"><input type="checkbox" checked={is_on} {onchange} />{ ui.say(word) }</label> }
    };
    html! {
        <>
            { switch(Word::Background, settings.has_background, Setting::Background) }
            { switch(Word::SingleKeys, settings.has_single_keys, Setting::SingleKeys) }
        </>
    }
}

pub(crate) fn languages(ui: &Ui) -> Html {
    let button = |lang: Lang| {
        let onclick = ui.act(Act::Set(Setting::Language(lang)));
        html! { <button type="button" lang={lang.tag()} aria-pressed={aria(ui.lang == lang)} {onclick}>{ lang.name() }</button> }
    };
    html! {
        <div class="languages" role="group" aria-label={ui.say(Word::Language)}>{ button(Lang::En) }{ button(Lang::Ko) }</div>
    }
}

//! The "Tools" menu. It lists the views and panels that have no button in the top bar, and has switches for optional parts of the page.

use super::counted::health_counters;
use crate::app::act::{Act, MainView, PageSetting, RailPage};
use crate::app::screen::Screen;
use crate::app::ui::{Ui, icon, is_checked};
use kafka_playground::scene::view::HealthCounts;
use kafka_playground::text::{Lang, Word};
use yew::prelude::*;

pub(crate) fn menu(Screen { ui, settings, open, .. }: &Screen, health: Option<HealthCounts>) -> Html {
    let item = |(name, word, act): (&'static str, Word, Act)| {
        html! { <button type="button" class="text-button" onclick={ui.callback(act)}>{ icon(name) }{ ui.translate(word) }</button> }
    };
    let tools = [
        ("plus", Word::Add, Act::Open(RailPage::Add)),
        ("branch", Word::Runs, Act::Open(RailPage::Runs)),
        ("again", Word::StartOver, Act::StartOver),
        ("next", Word::SpaceTime, Act::ShowView(MainView::SpaceTime)),
        ("enter", Word::WhichPartition, Act::ShowView(MainView::Keys)),
        ("chart", Word::Metrics, Act::Metrics),
        ("compare", Word::Compare, Act::Open(RailPage::Alternatives)),
        ("flag", Word::Summary, Act::Open(RailPage::Summary)),
        ("shield", Word::CanItLose, Act::Open(RailPage::WhatIf)),
        ("plug", Word::OwnApplication, Act::Open(RailPage::Connect)),
        ("open", Word::YourIncident, Act::ShowView(MainView::Incident)),
        ("copy", Word::InOut, Act::ShowView(MainView::InOut)),
        ("help", Word::HowToRead, Act::Open(RailPage::Reading)),
        ("help", Word::Help, Act::Open(RailPage::Help)),
        ("theme", Word::Theme, Act::Set(PageSetting::Theme)),
    ];
    html! {
        <section class="panel menu">
            { ui.panel_header(Word::Menu, Html::default()) }
            { health_counters(ui, health, RailPage::Menu) }
            <div class="menu-tools">{ for tools.into_iter().map(item) }{ language_button(ui) }</div>
            <h3>{ ui.translate(Word::Show) }</h3>
            { setting_checkbox(ui, Word::Details, settings.has_details, PageSetting::Details) }
            { setting_checkbox(ui, Word::Facts, open.has_events, PageSetting::Events) }
            { setting_checkbox(ui, Word::Timeline, settings.has_timeline, PageSetting::Timeline) }
        </section>
    }
}

/// Renders a checkbox for a boolean setting.
pub(crate) fn setting_checkbox(ui: &Ui, word: Word, is_on: bool, setting: fn(bool) -> PageSetting) -> Html {
    let onchange = ui.filter_callback(move |event: Event| is_checked(&event).map(|is_on| Act::Set(setting(is_on))));
    html! { <label class="switch"><input type="checkbox" checked={is_on} {onchange} />{ ui.translate(word) }</label> }
}

/// The button that switches to the other language.
pub(crate) fn language_button(ui: &Ui) -> Html {
    let (lang, name) = ui.lang.pick((Lang::Ko, "한국어"), (Lang::En, "English"));
    html! { <button type="button" class="text-button language" lang={lang.tag()} onclick={ui.callback(Act::Set(PageSetting::Language(lang)))}>{ name }</button> }
}

//! The top bar: the title, the run's name, the health counters, and buttons for questions, "What if", tools, language, theme and help.

use crate::app::act::PageSetting;
use crate::app::act::{Act, MainView, RailPage, RunAct, ShareFormat};
use crate::app::browser::is_long_link;
use crate::app::panels::counted::health_counters;
use crate::app::panels::menu::language_button;
use crate::app::session::runs::view::CopiedText;
use crate::app::ui::{Ui, aria_bool, front_page_url, icon};
use kafka_playground::scene::view::HealthCounts;
use kafka_playground::text::{self, Word};
use yew::prelude::*;

#[derive(PartialEq, Properties)]
pub(crate) struct BarProps {
    pub(crate) ui: Ui,
    /// The current run's name.
    pub(crate) run: AttrValue,
    /// Whether the run is the live cluster of this page's server.
    pub(crate) is_live: bool,
    /// Whether the title links to the front page.
    pub(crate) has_front_page: bool,
    /// The cluster's health counters, or `None` while the cluster is healthy.
    pub(crate) health: Option<HealthCounts>,
    /// The page that is open in the rail (side panel). The top bar marks that page's button as expanded.
    pub(crate) page: RailPage,
    /// The view that the stage shows.
    pub(crate) main: MainView,
    /// The number of answered questions and the total number of questions.
    pub(crate) answered: (usize, usize),
    /// The text that was just copied for sharing, if any.
    pub(crate) copied: Option<CopiedText>,
    /// Whether the Questions button is highlighted as a hint for a new user.
    pub(crate) is_hinted: bool,
}

#[function_component]
pub(crate) fn TopBar(props: &BarProps) -> Html {
    let BarProps { ui, run, is_live, has_front_page, health, page, main, answered, copied, is_hinted } = props;
    let is_open = |target: RailPage| aria_bool(*page == target);
    let open = |target: RailPage| ui.callback(Act::Open(if *page == target { RailPage::None } else { target }));
    let help = ui.translate(Word::Help);
    html! {
        <header class="bar">
            <h1>
                <a class="bar-home" href={has_front_page.then(|| front_page_url(ui.lang))}>
                    { logo() }<b>{ "Kafka " }<span>{ "Playground" }</span></b>
                </a>
            </h1>
            <button type="button" class="text-button bar-run" aria-expanded={is_open(RailPage::Runs)} onclick={open(RailPage::Runs)}>
                <span class="visually-hidden">{ ui.translate(Word::Runs) }{ ": " }</span>
                if *is_live {
                    <i class="live-dot" aria-hidden="true" />
                }
                <span class="run-name">{ run }</span>
                { icon("down") }
            </button>
            { share(ui, copied.as_ref()) }
            if !matches!(main, MainView::Cluster | MainView::SpaceTime) {
                <button type="button" class="button bar-back" onclick={ui.callback(Act::ShowView(MainView::Cluster))}>{ icon("back") }{ ui.translate(Word::Cluster) }</button>
            }
            <span class="grow" />
            { health_counters(ui, *health, *page) }
            <button type="button" class="button bar-questions" aria-expanded={is_open(RailPage::Questions)} onclick={open(RailPage::Questions)}>
                if *is_hinted {
                    <i class="bar-hint" aria-hidden="true" />
                }
                { ui.translate(Word::Questions) }
                if answered.0 > 0 {
                    <span class="num">{ " " }{ answered.0 }{ "/" }{ answered.1 }</span>
                }
            </button>
            <button type="button" class="button bar-what-if" aria-expanded={is_open(RailPage::WhatIf)} onclick={open(RailPage::WhatIf)}>
                { ui.translate(Word::WhatIf) }
            </button>
            <button type="button" class="text-button bar-menu" aria-expanded={is_open(RailPage::Menu)} onclick={open(RailPage::Menu)}>
                { icon("menu") }<span>{ ui.translate(Word::Menu) }</span>
            </button>
            { language_button(ui) }
            <span class="bar-theme">{ ui.icon_button("theme", Word::Theme, Act::Set(PageSetting::Theme)) }</span>
            <button
                type="button"
                class="icon-button bar-help"
                aria-expanded={is_open(RailPage::Help)}
                aria-label={help}
                title={help}
                onclick={open(RailPage::Help)}
            >
                <b>{ "?" }</b>
            </button>
        </header>
    }
}

/// Renders the button that copies a URL for the current playhead position, and a confirmation after copying.
fn share(ui: &Ui, copied: Option<&CopiedText>) -> Html {
    let copied = copied.filter(|copied| copied.what == ShareFormat::Link && copied.is_copied);
    html! {
        <button type="button" class="text-button bar-share" title={ui.translate(Word::ShareWhy)} onclick={ui.callback(Act::Run(RunAct::Share(ShareFormat::Link)))}>
            { icon(if copied.is_some() { "check" } else { "link" }) }<span>{ ui.translate(Word::Share) }</span>
            if let Some(copied) = copied {
                <b class="bar-copied">
                    { text::link_copied_notice(ui.lang, &copied.at) }
                    if is_long_link(&copied.text) {
                        <br />{ ui.translate(Word::LongLink) }
                    }
                </b>
            }
        </button>
    }
}

fn logo() -> Html {
    html! {
        <svg class="logo" viewBox="0 0 26 18" aria-hidden="true">
            <rect class="logo-leader" x="0" y="2" width="5" height="14" rx="1" />
            <rect class="logo-leader" x="6" y="2" width="5" height="14" rx="1" />
            <rect class="logo-record" x="14" y="2" width="5" height="14" rx="1" />
            <rect class="logo-slot" x="20.5" y="2.5" width="4" height="13" rx="1" />
            <path class="logo-watermark" d="M12.5 0v18" />
        </svg>
    }
}

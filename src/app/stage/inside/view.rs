//! The frame around an inside view: the back button, the title, the tabs and the body.

use super::InsideBody;
use super::{members, producer, rebalance, share, transaction};
use crate::app::act::{Act, InsideTab};
use crate::app::ui::{Ui, ViewProps, focus, icon};
use kafka_playground::text::Word;
use std::rc::Rc;
use yew::prelude::*;

#[derive(Debug, PartialEq)]
pub(super) struct OpenedView {
    pub(super) kind: Word,
    pub(super) name: Rc<str>,
    pub(super) tabs: &'static [InsideTab],
    pub(super) tab: Option<InsideTab>,
    pub(super) body: InsideBody,
}

impl Default for OpenedView {
    fn default() -> OpenedView {
        OpenedView { kind: Word::Cluster, name: Rc::default(), tabs: &[], tab: None, body: InsideBody::Nothing }
    }
}

fn tab_label(tab: InsideTab) -> Word {
    match tab {
        InsideTab::Batches => Word::Batches,
        InsideTab::Rebalance => Word::Rebalance,
        InsideTab::Members => Word::Members,
        InsideTab::Transactions => Word::Transactions,
        InsideTab::Records => Word::SharedRecords,
    }
}

fn body(ui: &Ui, body: &InsideBody) -> Html {
    match body {
        InsideBody::Batches(view) => producer::render(ui, view),
        InsideBody::Rebalance(view, crew, width) => rebalance::render(ui, view, crew, *width),
        InsideBody::Members(view, crew, options) => members::render(ui, view, crew, *options),
        InsideBody::Transactions(view) => transaction::render(ui, view),
        InsideBody::Records(view) => share::render(ui, view),
        InsideBody::Nothing => html! { <p class="dim">{ ui.translate(Word::NotHereNow) }</p> },
    }
}

#[function_component]
pub(super) fn Opened(ViewProps { ui, view }: &ViewProps<OpenedView>) -> Html {
    // Opening this view removed the scene and with it the focused element, so focus the back button.
    let back = use_node_ref();
    let way = back.clone();
    use_effect_with((view.kind, view.name.clone()), move |_| focus(&way));
    // Radio buttons with the same name form one group across the whole document, so the name must be unique.
    let group = use_memo((), |()| js_sys::Math::random().to_string());
    let name = format!("{} {}", ui.translate(view.kind), view.name);
    html! {
        <section class="inside" aria-label={name.clone()}>
            <header>
                <button ref={back} type="button" class="button inside-back" onclick={ui.callback(Act::OpenInside(None))}>
                    { icon("back") }<span>{ ui.translate(Word::Cluster) }</span><kbd aria-hidden="true">{ "Esc" }</kbd>
                </button>
                <h2><span class="kicker">{ ui.translate(view.kind) }</span>{ " " }<span class="mono">{ &*view.name }</span></h2>
                if view.tabs.len() > 1 {
                    { tabs(ui, view, &group, name) }
                }
            </header>
            { body(ui, &view.body) }
        </section>
    }
}

fn tabs(ui: &Ui, view: &OpenedView, group: &str, label: String) -> Html {
    let choice = |tab: &InsideTab| {
        let is_on = view.tab == Some(*tab);
        html! {
            <label class={is_on.then_some("is-on")}>
                <input type="radio" name={group.to_owned()} class="visually-hidden" checked={is_on} onchange={ui.callback(Act::Inside(*tab))} />
                { ui.translate(tab_label(*tab)) }
            </label>
        }
    };
    html! { <div class="segmented" role="radiogroup" aria-label={label}>{ for view.tabs.iter().map(choice) }</div> }
}

//! Renders the Keys view (the key list, the two clients, and added partitions) and the rail's details for a selected key.

use super::moves::more_partitions;
use super::table::table;
use crate::app::act::{Act, KeyFilter, KeysAct, MainView};
use crate::app::ui::{Ui, ViewProps, rich, selected_value, text_field};
use kafka_playground::kafka::clients::producer::partitioner::KeyHash;
use kafka_playground::scene::inside::keys::{CLIENTS, KeyCounts, KeyMovement, KeyPlacement};
use kafka_playground::text::{Word, keys as say};
use std::rc::Rc;
use wasm_bindgen::JsCast;
use web_sys::HtmlTextAreaElement;
use yew::prelude::*;

#[derive(Debug, Default, PartialEq)]
pub(crate) struct KeysView {
    pub(super) text: AttrValue,
    pub(super) keys: Rc<KeyCounts>,
    /// The two compared clients, as indexes into `CLIENTS`.
    pub(super) clients: [usize; 2],
    /// For each client, the number of keys on which it agrees with the first compared client. Two clients agree if they choose the same
    /// partition.
    pub(super) agree: Vec<usize>,
    pub(super) topics: Vec<Rc<str>>,
    pub(super) topic: Option<Rc<str>>,
    pub(super) placed: Rc<KeyPlacement>,
    /// How the keys move with each of the two clients.
    pub(super) moved: Rc<[KeyMovement; 2]>,
    pub(super) which: KeyFilter,
    /// The rendered keys. Each entry has the key's index and, for each client, its partition and its new partition if the key moves.
    pub(super) listed: Vec<(usize, [u32; 2], [Option<u32>; 2])>,
    /// How many keys match the filter but are not rendered.
    pub(super) hidden: usize,
    pub(super) selected: Option<usize>,
    /// The maximum number of keys to render.
    pub(super) rows: usize,
    /// The window's width in CSS pixels.
    pub(super) window: f64,
}

#[function_component]
pub(crate) fn KeysMain(ViewProps { ui, view }: &ViewProps<KeysView>) -> Html {
    let oninput = ui.filter_callback(|event: InputEvent| {
        let field = event.target()?.dyn_into::<HtmlTextAreaElement>().ok()?;
        Some(Act::Keys(KeysAct::Paste(field.value().into())))
    });
    let generate = ui.submit_callback(|fields| Some(Act::Keys(KeysAct::Generate(fields.text("pattern").into()))));
    html! {
        <div class="view keys">
            <section class="view-part" aria-labelledby="keys-go">
                <header>
                    <h2 id="keys-go">{ ui.translate(Word::WhereKeysGo) }</h2>
                    <p class="keys-summary">
                        if view.clients[0] == view.clients[1] {
                            { ui.translate(Word::KeyDecides) }
                        } else {
                            { rich(&say::describe_differing_keys(ui.lang, &view.placed)) }
                        }
                    </p>
                </header>
                <div class="keys-input">
                    <textarea
                        class="mono"
                        id="keys"
                        rows="3"
                        wrap="off"
                        spellcheck="false"
                        autocomplete="off"
                        autocapitalize="off"
                        aria-label={ui.translate(Word::PastedKeys)}
                        placeholder={ui.translate(Word::PastedKeys)}
                        value={&view.text}
                        {oninput}
                    />
                    <form class="keys-generate" onsubmit={generate}>
                        { text_field("pattern", ui.translate(Word::KeyPattern), "user-{1..200}", true) }
                        <button type="submit" class="text-button bordered">{ ui.translate(Word::GenerateKeys) }</button>
                    </form>
                </div>
                { table(ui, view) }
                <footer class="keys-foot">
                    <span>{ say::key_count_label(ui.lang, &view.keys) }</span>
                    { filter_buttons(ui, view.which) }
                </footer>
            </section>
            <div class="keys-beside">
                <section class="view-part" aria-labelledby="keys-more">{ more_partitions(ui, view) }</section>
                <details class="view-part">{ clients(ui, view) }</details>
            </div>
        </div>
    }
}

fn filter_buttons(ui: &Ui, now: KeyFilter) -> Html {
    let option = |which: KeyFilter, word: Word| {
        let pick = ui.callback(Act::Keys(KeysAct::List(which)));
        html! {
            <label class={(which == now).then_some("is-on")}>
                <input type="radio" name="which" class="visually-hidden" checked={which == now} onchange={pick} />
                { ui.translate(word) }
            </label>
        }
    };
    html! {
        <div class="segmented" role="radiogroup" aria-label={ui.translate(Word::KeysListed)}>
            { option(KeyFilter::All, Word::AllKeys) }
            { option(KeyFilter::Differ, Word::KeysDiffer) }
            { option(KeyFilter::Move, Word::KeysMove) }
        </div>
    }
}

/// Renders the symbol of the first (0) or second (1) client.
pub(super) fn client_symbol(which: usize) -> Html {
    html! {
        <svg class="keys-mark" viewBox="0 0 14 14" aria-hidden="true">
            if which == 0 {
                <rect class="keys-first" x="2" y="2" width="10" height="10" rx="1.5" />
            } else {
                <circle class="keys-second" cx="7" cy="7" r="5" />
            }
        </svg>
    }
}

fn clients(ui: &Ui, view: &KeysView) -> Html {
    let all = view.keys.rows.len();
    let pick = |which: usize, client: usize| {
        let name = say::client_label(&CLIENTS[client]);
        let label = format!("{}: {name}", ui.translate(if which == 0 { Word::FirstClient } else { Word::SecondClient }));
        let onchange = ui.callback(Act::Keys(KeysAct::Client(which, client)));
        let group = if which == 0 { "client-1" } else { "client-2" };
        html! {
            <label class="keys-pick">
                <input type="radio" name={group} aria-label={label} checked={view.clients[which] == client} {onchange} />
                { client_symbol(which) }
            </label>
        }
    };
    html! {
        <>
            <summary>{ ui.translate(Word::Clients) }</summary>
            <p class="dim">{ ui.translate(Word::KeysWhy) }</p>
            <p class="dim keys-agree nowrap">{ ui.translate(Word::AgreesWith) }{ client_symbol(0) }</p>
            <ol class="keys-clients">
                for (at, client) in CLIENTS.iter().enumerate() {
                    <li class="keys-client">
                        { pick(0, at) }
                        { pick(1, at) }
                        <span><b>{ client.name }</b>{ " " }<code>{ client.partitioner }</code><small class="dim">{ client.also }</small></span>
                        <span class="num">{ view.agree.get(at).copied().unwrap_or(0) }{ " / " }{ all }</span>
                    </li>
                }
            </ol>
        </>
    }
}

/// Renders the selector for the topic whose partitions are used.
pub(super) fn topic_selector(ui: &Ui, view: &KeysView) -> Html {
    let onchange = ui.filter_callback(|event: Event| Some(Act::Keys(KeysAct::Topic(selected_value(&event)?.into()))));
    html! {
        <select aria-label={ui.translate(Word::Topic)} {onchange}>
            for topic in &view.topics {
                <option value={topic.to_string()} selected={view.topic.as_ref() == Some(topic)}>{ &**topic }</option>
            }
        </select>
    }
}

#[function_component]
pub(crate) fn KeyDetail(ViewProps { ui, view }: &ViewProps<KeysView>) -> Html {
    let close = ui.icon_button("x", Word::Close, Act::ShowView(MainView::Cluster));
    let key = view.selected.and_then(|at| view.keys.rows.get(at).zip(view.placed.places.get(at)));
    let Some((row, places)) = key else {
        return html! {
            <section class="panel reading">
                <header><h2>{ ui.translate(Word::WhichPartition) }</h2>{ close }</header>
                <p>{ ui.translate(Word::KeysHow) }</p>
            </section>
        };
    };
    let (headline, why) = say::describe_agreement(ui.lang, places[0] == places[1]);
    let topic = view.topic.as_deref().unwrap_or_default();
    let count = if view.clients[0] == view.clients[1] { 1 } else { 2 };
    let hashes = view.clients.map(|client| CLIENTS[client].hash());
    html! {
        <section class="panel selection">
            <header>
                <h2><span class="kicker">{ ui.translate(Word::Key) }</span><span class="mono">{ &*row.key }</span></h2>
                { ui.icon_button("x", Word::Close, Act::Keys(KeysAct::Select(None))) }
            </header>
            if count > 1 {
                <div class={if places[0] == places[1] { "verdict is-good" } else { "verdict" }}><b>{ headline }</b><p>{ why }</p></div>
            }
            <ol class="keys-hashes">
                for (which, hash) in hashes.into_iter().enumerate().take(count) {
                    <li>
                        { client_symbol(which) }
                        <b>{ say::client_label(&CLIENTS[view.clients[which]]) }</b>
                        <code>{ topic }{ "-" }{ places[which] }</code>
                        <span class="mono">{ format_calculation(hash, &row.key, view.placed.partitions) }</span>
                    </li>
                }
            </ol>
            if places[0] != places[1] && hashes.contains(&KeyHash::Crc32) {
                <div class="note"><b>{ ui.translate(Word::MakeThemAgree) }</b><p>{ rich(&say::partitioner_fix_hint(ui.lang)) }</p></div>
            }
        </section>
    }
}

/// Formats the steps from a key's hash to its partition, for display.
fn format_calculation(hash: KeyHash, key: &str, partitions: u32) -> String {
    let key = key.as_bytes();
    let positive = match hash {
        KeyHash::Murmur2 => format!("{} & 0x7fffffff = {}", hash.hash(key), hash.positive_hash(key)),
        KeyHash::Fnv1a => format!("|{}| = {}", hash.hash(key), hash.positive_hash(key)),
        KeyHash::Crc32 => hash.positive_hash(key).to_string(),
    };
    format!("{} = {positive}, mod {partitions} = {}", hash.name(), hash.partition(key, partitions))
}

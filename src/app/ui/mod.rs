//! Building blocks shared by all components: the current language, the callback for user actions, and small pieces of markup.

pub(crate) mod arrow_keys;
pub(crate) mod form;
pub(crate) mod gloss;
pub(crate) mod notice;
pub(crate) mod open;
pub(crate) mod settings;
pub(crate) mod still;

use crate::app::act::{Act, RailPage, Selected};
use kafka_playground::scene::names::shorten_name;
use kafka_playground::scene::path::svg_number;
use kafka_playground::sim::{EPOCH, Micros};
use kafka_playground::text::{Lang, PieceStyle, Rich, Term, Word, format_clock};
use std::rc::Rc;
use wasm_bindgen::JsCast;
use web_sys::{FormData, HtmlElement, HtmlFormElement, HtmlInputElement, HtmlSelectElement};
use yew::html::ImplicitClone;
use yew::prelude::*;

/// The HTML namespace. Content of a `foreignObject` must declare it, because Yew lets children inherit the SVG namespace.
pub(crate) const XHTML: &str = "http://www.w3.org/1999/xhtml";

/// A longer name is shortened in a sentence, so that a caption keeps to its lines. Its tooltip has the whole name.
const MAX_NAME_CHARS: usize = 40;

/// The page's language and the callback that receives the user's actions.
#[derive(Clone, PartialEq)]
pub(crate) struct Ui {
    pub(crate) lang: Lang,
    pub(crate) on: Callback<Act>,
}

impl ImplicitClone for Ui {}

/// The properties of a component that only renders a view model.
#[derive(PartialEq, Properties)]
pub(crate) struct ViewProps<T: PartialEq> {
    pub(crate) ui: Ui,
    pub(crate) view: Rc<T>,
}

impl Ui {
    /// Translates a label into the page's language.
    pub(crate) fn translate(&self, word: Word) -> &'static str {
        word.of(self.lang)
    }

    /// A callback that emits `act` on every event.
    pub(crate) fn callback<E>(&self, act: Act) -> Callback<E> {
        let on = self.on.clone();
        Callback::from(move |_| on.emit(act.clone()))
    }

    /// A click handler that selects `thing`. If `thing` is already selected, a keyboard click opens the detail view of `thing` instead.
    pub(crate) fn select_callback(&self, thing: Selected, is_selected: bool) -> Callback<MouseEvent> {
        // Keyboard activation produces a click event with `detail` 0.
        self.filter_callback(move |event: MouseEvent| {
            let thing = Some(thing.clone());
            Some(if is_selected && event.detail() == 0 { Act::OpenInside(thing) } else { Act::Select(thing) })
        })
    }

    /// A callback that maps an event to an optional [`Act`] and emits it.
    pub(crate) fn filter_callback<E: 'static>(&self, make: impl Fn(E) -> Option<Act> + 'static) -> Callback<E> {
        let on = self.on.clone();
        Callback::from(move |event| {
            if let Some(act) = make(event) {
                on.emit(act);
            }
        })
    }

    /// A submit handler that maps the form's fields to an optional [`Act`] and emits it.
    pub(crate) fn submit_callback(&self, make: impl Fn(&FormFields) -> Option<Act> + 'static) -> Callback<SubmitEvent> {
        self.filter_callback(move |event: SubmitEvent| {
            event.prevent_default();
            let form = event.target()?.dyn_into::<HtmlFormElement>().ok()?;
            make(&FormFields::from_form(form)?)
        })
    }

    /// A square button with an icon.
    pub(crate) fn icon_button(&self, name: &'static str, label: Word, act: Act) -> Html {
        let label = self.translate(label);
        html! { <button type="button" class="icon-button" aria-label={label} title={label} onclick={self.callback(act)}>{ icon(name) }</button> }
    }

    /// The header of a side panel page: its title, extra content after the title, and a close button.
    pub(crate) fn panel_header(&self, name: Word, beside: Html) -> Html {
        html! { <header><h2>{ self.translate(name) }{ beside }</h2>{ self.icon_button("x", Word::Close, Act::Open(RailPage::None)) }</header> }
    }

    /// Like `panel_header`, but for a title that is computed at run time.
    pub(crate) fn panel_header_with_text(&self, name: &str) -> Html {
        html! { <header><h2>{ name }</h2>{ self.icon_button("x", Word::Close, Act::Open(RailPage::None)) }</header> }
    }

    /// The header of the selection panel: the item's kind and name, and a close button.
    pub(crate) fn selection_header(&self, kind: &'static str, name: &str, is_mono: bool) -> Html {
        html! {
            <header>
                <h2 title={name.to_owned()}>
                    if !kind.is_empty() {
                        <span class="kicker">{ kind }</span>{ " " }
                    }
                    <span class={is_mono.then_some("mono")}><bdi>{ name }</bdi></span>
                </h2>
                { self.icon_button("x", Word::Close, Act::Select(None)) }
            </header>
        }
    }
}

/// Formats a boolean for `aria-pressed`, `aria-expanded` and similar attributes, which need the string "true" or "false".
pub(crate) fn aria_bool(is_so: bool) -> &'static str {
    if is_so { "true" } else { "false" }
}

/// The relative URL of the front page in the given language.
pub(crate) fn front_page_url(lang: Lang) -> &'static str {
    lang.pick("./", "ko/")
}

/// Renders the named icon from the SVG sprite in `lab.html`.
pub(crate) fn icon(name: &'static str) -> Html {
    html! { <svg class="icon" aria-hidden="true"><use href={format!("#i-{name}")} /></svg> }
}

/// Renders rich text, with names in bold and code in monospace.
pub(crate) fn rich(sentence: &Rich) -> Html {
    render_pieces(sentence, |text| html! { text })
}

/// Like [`rich`], but Kafka terms get tooltips. Do not use it inside a button or link, which cannot contain focusable elements.
pub(crate) fn rich_with_tooltips(sentence: &Rich) -> Html {
    render_pieces(sentence, with_term_tooltips)
}

fn render_pieces(sentence: &Rich, plain: fn(&str) -> Html) -> Html {
    let piece = |piece: &kafka_playground::text::RichPiece| {
        let text = &*piece.text;
        let set = match piece.kind {
            PieceStyle::Plain => plain(text),
            PieceStyle::Name | PieceStyle::Strong => bold_name(text),
            PieceStyle::Code if text.split(' ').any(is_long_name) => {
                html! { <code class="long-name" title={text.to_owned()}>{ shorten_names(text) }</code> }
            }
            PieceStyle::Code => html! { <code>{ text }</code> },
        };
        match piece.kind {
            PieceStyle::Plain | PieceStyle::Code | PieceStyle::Strong if piece.tail.is_empty() => set,
            _ => html! { <span class="nowrap">{ set }{ &piece.tail }</span> },
        }
    };
    sentence.0.iter().map(piece).collect()
}

/// Renders a name, or a list of names, in bold. Long names are shortened.
pub(crate) fn bold_name(text: &str) -> Html {
    if text.split(' ').any(is_long_name) {
        html! { <b class="long-name" title={text.to_owned()}>{ shorten_names(text) }</b> }
    } else {
        html! { <b>{ text }</b> }
    }
}

/// Whether a word is the long name of a client or a topic. The names of configs have no hyphens, and are never shortened.
fn is_long_name(word: &str) -> bool {
    word.len() > MAX_NAME_CHARS && word.contains('-') && !word.contains('=')
}

fn shorten_names(text: &str) -> String {
    let shorten = |word: &str| if is_long_name(word) { shorten_name(word, MAX_NAME_CHARS) } else { word.to_owned() };
    text.split(' ').map(shorten).collect::<Vec<_>>().join(" ")
}

/// Renders the numbered SVG badge for one step of a "Why?" causal chain. The last step is the event being explained.
pub(crate) fn badge(number: usize, x: f64, y: f64, is_last: bool) -> Html {
    html! {
        <g class={classes!("badge", is_last.then_some("is-last"))} data-step={number.to_string()}>
            <circle cx={svg_number(x)} cy={svg_number(y)} r="8" />
            <text x={svg_number(x)} y={svg_number(y + 4.0)} text-anchor="middle">{ number }</text>
        </g>
    }
}

/// Renders plain text with a tooltip on each Kafka term.
fn with_term_tooltips(text: &str) -> Html {
    let piece = |(piece, found): (&str, Option<Term>)| found.map_or_else(|| html! { piece }, |found| term(found, piece));
    Term::split_marked(text).into_iter().map(piece).collect()
}

/// Returns the `data-term` attribute value for `term`. The `gloss` module uses that attribute to choose the tooltip.
pub(crate) fn term_name(term: Term) -> String {
    (term as usize).to_string()
}

/// Renders a word that shows the term's definition on hover, focus and tap.
pub(crate) fn term(term: Term, word: &str) -> Html {
    html! { <dfn tabindex="0" data-term={term_name(term)} aria-describedby="gloss">{ word }</dfn> }
}

/// Renders a label, with a tooltip if it is a Kafka term.
pub(crate) fn label(label: &'static str) -> Html {
    Term::from_label(label).map_or_else(|| html! { label }, |found| term(found, label))
}

/// An entry of a description list: a label above a value.
pub(crate) fn description_entry(name: &'static str, value: Html) -> Html {
    html! { <div><dt>{ label(name) }</dt><dd>{ value }</dd></div> }
}

/// The values of a form's fields.
pub(crate) struct FormFields {
    data: FormData,
}

impl FormFields {
    pub(crate) fn from_form(form: HtmlFormElement) -> Option<FormFields> {
        Some(FormFields { data: FormData::new_with_form(&form).ok()? })
    }

    /// A field's text, with surrounding whitespace trimmed.
    pub(crate) fn text(&self, name: &str) -> String {
        self.data.get(name).as_string().unwrap_or_default().trim().to_owned()
    }

    /// A field's trimmed text, or `None` if it is empty.
    pub(crate) fn non_empty(&self, name: &str) -> Option<Rc<str>> {
        Some(self.text(name)).filter(|text| !text.is_empty()).map(Rc::from)
    }

    /// A field's text parsed as a number.
    pub(crate) fn number(&self, name: &str) -> Option<i32> {
        self.text(name).parse().ok()
    }
}

/// A labelled text field. It sets `defaultValue` because `value` would overwrite the user's input on every render.
pub(crate) fn text_field(name: &'static str, label: &'static str, value: &str, required: bool) -> Html {
    html! {
        <label class="field">
            <span>{ label }</span>
            <input class="mono" autocomplete="off" autocapitalize="off" spellcheck="false" {name} ~defaultValue={value} {required} />
        </label>
    }
}

/// A labelled number field.
pub(crate) fn number_field(name: &'static str, label: &'static str, value: i32, min: i32, max: i32) -> Html {
    html! {
        <label class="field">
            <span>{ label }</span>
            <input class="num" type="number" inputmode="numeric" {name} ~defaultValue={value.to_string()} min={min.to_string()} max={max.to_string()} required=true />
        </label>
    }
}

/// An option for [`choice_field`] whose label is its value.
pub(crate) fn choice_option(value: impl Into<AttrValue>) -> (AttrValue, AttrValue) {
    let value = value.into();
    (value.clone(), value)
}

/// A labelled `<select>` of (value, label) options. The first option is selected.
pub(crate) fn choice_field(name: &'static str, label: &'static str, options: impl Iterator<Item = (AttrValue, AttrValue)>) -> Html {
    html! {
        <label class="field">
            <span>{ label }</span>
            <select {name}>
                { for options.enumerate().map(|(at, (value, word))| html! { <option {value} selected={at == 0}>{ word }</option> }) }
            </select>
        </label>
    }
}

/// The value of the `<select>` that fired the event.
pub(crate) fn selected_value(event: &Event) -> Option<String> {
    event.target()?.dyn_into::<HtmlSelectElement>().ok().map(|select| select.value())
}

/// Whether the `<input>` that fired the event is checked.
pub(crate) fn is_checked(event: &Event) -> Option<bool> {
    event.target()?.dyn_into::<HtmlInputElement>().ok().map(|input| input.checked())
}

/// Focuses an element, if it is mounted.
pub(crate) fn focus(place: &NodeRef) {
    if let Some(element) = place.cast::<HtmlElement>() {
        let _ = element.focus();
    }
}

/// Focuses an element only if nothing else has focus, as happens when the focused element was removed.
pub(crate) fn focus_if_lost(place: &NodeRef) {
    let document = web_sys::window().and_then(|window| window.document());
    let holder = document.and_then(|document| document.active_element());
    if holder.is_none_or(|holder| holder.tag_name() == "BODY") {
        focus(place);
    }
}

/// Focuses the first element that matches a selector. Use it only for elements that occur once on the page.
pub(crate) fn focus_first(selector: &str) {
    let found = web_sys::window().and_then(|window| window.document()?.query_selector(selector).ok()?);
    if let Some(element) = found.and_then(|found| found.dyn_into::<HtmlElement>().ok()) {
        let _ = element.focus();
    }
}

/// Formats an instant as the time since the start of the run.
pub(crate) fn format_run_time(at: Micros) -> Rc<str> {
    format_clock(at - EPOCH).into()
}

/// Stores `value` in `kept` only if the two differ. Keeping the old `Rc` avoids re-rendering the components that use it.
pub(crate) fn set_if_changed<T: PartialEq>(kept: &mut Rc<T>, value: T) {
    if **kept != value {
        *kept = Rc::new(value);
    }
}

/// Renders a list of Kafka terms with tooltips. Use it in panels whose text is inside buttons, because buttons can't contain tooltips.
pub(crate) fn terms(ui: &Ui, terms: &[Term]) -> Html {
    html! { <p class="terms dim">{ ui.translate(Word::Terms) }{ for terms.iter().map(|of| html! { <>{ " " }{ term(*of, of.name(ui.lang)) }</> }) }</p> }
}

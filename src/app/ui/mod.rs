//! What every panel is made of: the language it speaks, where its acts go, and small pieces of markup.

pub(crate) mod arrow_keys;
pub(crate) mod gloss;
pub(crate) mod notice;
pub(crate) mod open;
pub(crate) mod settings;
pub(crate) mod still;

use crate::app::act::{Act, RailPage, Selected};
use kafka_playground::scene::path::n;
use kafka_playground::sim::{EPOCH, Micros};
use kafka_playground::text::{Kind, Lang, Rich, Term, Word, clock};
use std::rc::Rc;
use wasm_bindgen::JsCast;
use web_sys::{FormData, HtmlElement, HtmlFormElement, HtmlInputElement, HtmlSelectElement};
use yew::html::ImplicitClone;
use yew::prelude::*;

/// HTML's namespace: what stands in a `foreignObject` must name it, since Yew lets children inherit SVG's.
pub(crate) const XHTML: &str = "http://www.w3.org/1999/xhtml";

/// The language of the page, and where a person's acts go.
#[derive(Clone, PartialEq)]
pub(crate) struct Ui {
    pub(crate) lang: Lang,
    pub(crate) on: Callback<Act>,
}

impl ImplicitClone for Ui {}

/// The properties of a component that only draws a value.
#[derive(PartialEq, Properties)]
pub(crate) struct ViewProps<T: PartialEq> {
    pub(crate) ui: Ui,
    pub(crate) view: Rc<T>,
}

impl Ui {
    /// A label in the page's language.
    pub(crate) fn say(&self, word: Word) -> &'static str {
        word.of(self.lang)
    }

    /// Sends an act whenever an event comes.
    pub(crate) fn act<E>(&self, act: Act) -> Callback<E> {
        let on = self.on.clone();
        Callback::from(move |_| on.emit(act.clone()))
    }

    /// Selects a thing, and opens it when a key presses the button once more.
    pub(crate) fn select(&self, thing: Selected, is_selected: bool) -> Callback<MouseEvent> {
        // A key press comes as a click without a place.
        self.act_of(move |event: MouseEvent| {
            let thing = Some(thing.clone());
            Some(if is_selected && event.detail() == 0 { Act::OpenInside(thing) } else { Act::Select(thing) })
        })
    }

    /// Sends the act that an event makes, if it makes one.
    pub(crate) fn act_of<E: 'static>(&self, make: impl Fn(E) -> Option<Act> + 'static) -> Callback<E> {
        let on = self.on.clone();
        Callback::from(move |event| {
            if let Some(act) = make(event) {
                on.emit(act);
            }
        })
    }

    /// Sends the act that a submitted form's fields make, if they make one.
    pub(crate) fn submit(&self, make: impl Fn(&Fields) -> Option<Act> + 'static) -> Callback<SubmitEvent> {
        self.act_of(move |event: SubmitEvent| {
            event.prevent_default();
            let form = event.target()?.dyn_into::<HtmlFormElement>().ok()?;
            make(&Fields::of(form)?)
        })
    }

    /// A square button with an icon.
    pub(crate) fn icon_button(&self, name: &'static str, label: Word, act: Act) -> Html {
        let label = self.say(label);
        html! { <button type="button" class="icon-button" aria-label={label} title={label} onclick={self.act(act)}>{ icon(name) }</button> }
    }

    /// The heading of a page of the rail: its name, what stands beside it, and a way to close the page.
    pub(crate) fn title(&self, name: Word, beside: Html) -> Html {
        html! { <header><h2>{ self.say(name) }{ beside }</h2>{ self.icon_button("x", Word::Close, Act::Open(RailPage::None)) }</header> }
    }

    /// The same with words of the moment.
    pub(crate) fn titled(&self, name: &str) -> Html {
        html! { <header><h2>{ name }</h2>{ self.icon_button("x", Word::Close, Act::Open(RailPage::None)) }</header> }
    }

    /// The heading of what is selected: its kind, its name, and a way to close it.
    pub(crate) fn heading(&self, kind: &'static str, name: &str, is_mono: bool) -> Html {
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

/// `aria-pressed`, `aria-expanded` and the like want the word, not the attribute's presence.
pub(crate) fn aria(is_so: bool) -> &'static str {
    if is_so { "true" } else { "false" }
}

/// The address of the front page in a language.
pub(crate) fn front_page(lang: Lang) -> &'static str {
    lang.pick("./", "ko/")
}

/// An icon of the sprite in `lab.html`.
pub(crate) fn icon(name: &'static str) -> Html {
    html! { <svg class="icon" aria-hidden="true"><use href={format!("#i-{name}")} /></svg> }
}

/// A sentence with its names and code.
pub(crate) fn rich(sentence: &Rich) -> Html {
    set(sentence, |text| html! { text })
}

/// The same with Kafka's words explained. Where it can be pressed as a whole, it can't hold anything to press.
pub(crate) fn explained(sentence: &Rich) -> Html {
    set(sentence, words)
}

fn set(sentence: &Rich, plain: fn(&str) -> Html) -> Html {
    let piece = |piece: &kafka_playground::text::Piece| {
        let text = &*piece.text;
        let set = match piece.kind {
            Kind::Plain => plain(text),
            Kind::Name | Kind::Strong => html! { <b>{ text }</b> },
            Kind::Code => html! { <code>{ text }</code> },
        };
        match piece.kind {
            Kind::Plain | Kind::Code | Kind::Strong if piece.tail.is_empty() => set,
            _ => html! { <span class="nowrap">{ set }{ &piece.tail }</span> },
        }
    };
    sentence.0.iter().map(piece).collect()
}

/// A number of a chain that answers "Why?", drawn in SVG. The last is what was asked about.
pub(crate) fn badge(number: usize, x: f64, y: f64, is_last: bool) -> Html {
    html! {
        <g class={classes!("badge", is_last.then_some("is-last"))} data-step={number.to_string()}>
            <circle cx={n(x)} cy={n(y)} r="8" />
            <text x={n(x)} y={n(y + 4.0)} text-anchor="middle">{ number }</text>
        </g>
    }
}

/// A text with Kafka's words explained.
fn words(text: &str) -> Html {
    let piece = |(piece, found): (&str, Option<Term>)| found.map_or_else(|| html! { piece }, |found| term(found, piece));
    Term::marked(text).into_iter().map(piece).collect()
}

/// The value of `data-term` on whatever stands for a term: `gloss` explains it.
pub(crate) fn term_name(term: Term) -> String {
    (term as usize).to_string()
}

/// A word that says what it means, on hover, focus and tap.
pub(crate) fn term(term: Term, word: &str) -> Html {
    html! { <dfn tabindex="0" data-term={term_name(term)} aria-describedby="gloss">{ word }</dfn> }
}

/// A label, explained if it is a word of Kafka's.
pub(crate) fn label(label: &'static str) -> Html {
    Term::named(label).map_or_else(|| html! { label }, |found| term(found, label))
}

/// A label over a value.
pub(crate) fn pair(name: &'static str, value: Html) -> Html {
    html! { <div><dt>{ label(name) }</dt><dd>{ value }</dd></div> }
}

/// What stands in a form's fields.
pub(crate) struct Fields {
    data: FormData,
    form: HtmlFormElement,
}

impl Fields {
    pub(crate) fn of(form: HtmlFormElement) -> Option<Fields> {
        Some(Fields { data: FormData::new_with_form(&form).ok()?, form })
    }

    /// Gives every field its default again.
    pub(crate) fn reset(&self) {
        self.form.reset();
    }

    /// A field's text without blanks around it.
    pub(crate) fn text(&self, name: &str) -> String {
        self.data.get(name).as_string().unwrap_or_default().trim().to_owned()
    }

    /// The same, none when empty.
    pub(crate) fn given(&self, name: &str) -> Option<Rc<str>> {
        Some(self.text(name)).filter(|text| !text.is_empty()).map(Rc::from)
    }

    /// A field's number.
    pub(crate) fn number(&self, name: &str) -> Option<i32> {
        self.text(name).parse().ok()
    }
}

/// A labelled text field. It keeps what is typed: `value` would be written into it again whenever something else on the page changes.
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

/// An option that reads as the value it stands for.
pub(crate) fn option(value: impl Into<AttrValue>) -> (AttrValue, AttrValue) {
    let value = value.into();
    (value.clone(), value)
}

/// A labelled choice: values with their words; the first is chosen.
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

/// What a select that changed now says.
pub(crate) fn chosen(event: &Event) -> Option<String> {
    event.target()?.dyn_into::<HtmlSelectElement>().ok().map(|select| select.value())
}

/// What an input that changed now says, as a switch.
pub(crate) fn checked(event: &Event) -> Option<bool> {
    event.target()?.dyn_into::<HtmlInputElement>().ok().map(|input| input.checked())
}

/// Gives the focus to an element, if it is on the page.
pub(crate) fn focus(place: &NodeRef) {
    if let Some(element) = place.cast::<HtmlElement>() {
        let _ = element.focus();
    }
}

/// The same, if nothing has the focus: what had it is gone.
pub(crate) fn focus_unless_held(place: &NodeRef) {
    let document = web_sys::window().and_then(|window| window.document());
    let holder = document.and_then(|document| document.active_element());
    if holder.is_none_or(|holder| holder.tag_name() == "BODY") {
        focus(place);
    }
}

/// Gives the focus to the first element that fits a selector. Only for what stands once on the page.
pub(crate) fn focus_first(selector: &str) {
    let found = web_sys::window().and_then(|window| window.document()?.query_selector(selector).ok()?);
    if let Some(element) = found.and_then(|found| found.dyn_into::<HtmlElement>().ok()) {
        let _ = element.focus();
    }
}

/// An instant as the clock shows it: the time since the run began.
pub(crate) fn clock_at(at: Micros) -> Rc<str> {
    clock(at - EPOCH).into()
}

/// Keeps a value that panels share, and replaces it only by one that differs: a panel whose values are the same isn't drawn again.
pub(crate) fn set_if_changed<T: PartialEq>(kept: &mut Rc<T>, value: T) {
    if **kept != value {
        *kept = Rc::new(value);
    }
}

/// The words that a panel uses where it can't explain them: in lines that can be pressed.
pub(crate) fn terms(ui: &Ui, terms: &[Term]) -> Html {
    html! { <p class="terms dim">{ ui.say(Word::Terms) }{ for terms.iter().map(|of| html! { <>{ " " }{ term(*of, of.name(ui.lang)) }</> }) }</p> }
}

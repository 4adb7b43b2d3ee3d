//! Tooltips for Kafka terms. The whole page shares one tooltip card, which appears on hover, focus and tap.

use super::{Ui, term_name};
use crate::app::browser::listener::Listener;
use kafka_playground::text::Term;
use wasm_bindgen::JsCast;
use web_sys::{DomRect, Element, Event, HtmlElement, KeyboardEvent};
use yew::prelude::*;

#[derive(PartialEq, Properties)]
pub(crate) struct TermTooltipProps {
    pub(crate) ui: Ui,
}

pub(crate) enum TermTooltipMsg {
    /// The pointer is over an element, or a finger touched it.
    Over(Element),
    /// An element received focus.
    Focus(Element),
    Hide,
}

pub(crate) struct TermTooltip {
    /// The term being explained, and the bounds of its word on screen.
    shown: Option<(Term, DomRect)>,
    card: NodeRef,
    _listeners: Vec<Listener>,
}

impl Component for TermTooltip {
    type Message = TermTooltipMsg;
    type Properties = TermTooltipProps;

    fn create(ctx: &Context<Self>) -> Self {
        let element = |event: &Event| event.target()?.dyn_into::<Element>().ok();
        let over = ctx.link().batch_callback(move |event: Event| element(&event).map(TermTooltipMsg::Over));
        let focus = ctx.link().batch_callback(move |event: Event| element(&event).map(TermTooltipMsg::Focus));
        let escape = ctx.link().batch_callback(|event: Event| {
            event.dyn_into::<KeyboardEvent>().ok().filter(|event| event.key() == "Escape").map(|_| TermTooltipMsg::Hide)
        });
        let listeners = web_sys::window().map(|window| {
            vec![
                Listener::new(&window, "pointerover", move |event| over.emit(event)),
                Listener::new(&window, "focusin", move |event| focus.emit(event)),
                Listener::new(&window, "keydown", move |event| escape.emit(event)),
            ]
        });
        TermTooltip { shown: None, card: NodeRef::default(), _listeners: listeners.unwrap_or_default() }
    }

    fn update(&mut self, _: &Context<Self>, msg: TermTooltipMsg) -> bool {
        let before = self.shown.as_ref().map(|(term, _)| *term);
        match msg {
            // Keep the card open while the pointer is over it, so that it can be read with a screen magnifier.
            TermTooltipMsg::Over(element) if before.is_some() && element.closest(".gloss").ok().flatten().is_some() => {}
            TermTooltipMsg::Over(element) => self.shown = term_at(&element),
            // A tap is followed by a focus event, which must not hide the card.
            TermTooltipMsg::Focus(element) => {
                if element.has_attribute("data-term") {
                    self.shown = term_at(&element);
                }
            }
            TermTooltipMsg::Hide => self.shown = None,
        }
        before != self.shown.as_ref().map(|(term, _)| *term)
    }

    fn view(&self, ctx: &Context<Self>) -> Html {
        let lang = ctx.props().ui.lang;
        let card = |(term, _): &(Term, DomRect)| {
            html! {
                <div key={term_name(*term)} ref={&self.card} class="gloss" id="gloss" role="tooltip">
                    <b>{ term.name(lang) }</b>{ " " }{ term.meaning(lang) }
                </div>
            }
        };
        self.shown.as_ref().map(card).unwrap_or_default()
    }

    /// Positions the card below the word, or above it if the word is in the lower half of the window.
    fn rendered(&mut self, _: &Context<Self>, _: bool) {
        let Some(((_, word), card)) = self.shown.as_ref().zip(self.card.cast::<HtmlElement>()) else { return };
        let size = |size: fn(&web_sys::Window) -> Option<f64>| web_sys::window().and_then(|window| size(&window)).unwrap_or_default();
        let (width, height) = (size(|w| w.inner_width().ok()?.as_f64()), size(|w| w.inner_height().ok()?.as_f64()));
        let (own_width, own_height) = (f64::from(card.offset_width()), f64::from(card.offset_height()));
        let left = (word.left() + word.width() / 2.0 - own_width / 2.0).min(width - own_width - 8.0).max(8.0);
        // In the lower half of the window, a card below the word would cover the rest of the sentence.
        let top = if word.top() < height / 2.0 { word.bottom() + 6.0 } else { (word.top() - own_height - 6.0).max(8.0) };
        _ = card.style().set_property("left", &format!("{left:.0}px"));
        _ = card.style().set_property("top", &format!("{top:.0}px"));
    }
}

/// Finds the Kafka term on `element` or on its nearest ancestor that has one. Returns the term and the bounds of the element that has it.
fn term_at(element: &Element) -> Option<(Term, DomRect)> {
    let word = element.closest("[data-term]").ok().flatten()?;
    let term = Term::ALL.get(word.get_attribute("data-term")?.parse::<usize>().ok()?)?;
    Some((*term, word.get_bounding_client_rect()))
}

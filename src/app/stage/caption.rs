//! Renders the area below the scene: the current caption, buttons for earlier captions, and the legend of message shapes. `scene::caption`
//! chooses the caption, and `text::caption` produces its text.

use crate::app::act::PageSetting;
use crate::app::act::{Act, Selected, TimeAct};
use crate::app::stage::narration::CaptionHistory;
use crate::app::ui::{Ui, aria_bool, format_run_time, icon, rich_with_tooltips};
use kafka_playground::lab::why::WhyTarget;
use kafka_playground::text::{Rich, Word};
use std::rc::Rc;
use yew::prelude::*;

#[derive(PartialEq, Properties)]
pub(crate) struct CaptionBarProps {
    pub(crate) ui: Ui,
    /// What is happening now.
    pub(crate) headline: Rc<Rich>,
    /// The explanation of the headline.
    pub(crate) because: Rc<Rich>,
    pub(crate) why: Option<WhyTarget>,
    pub(crate) earlier: CaptionHistory,
    pub(crate) has_background: bool,
    /// Whether the scene has cards of external applications.
    pub(crate) has_outside: bool,
    /// The caption element.
    pub(crate) place: NodeRef,
}

#[function_component]
pub(crate) fn CaptionBar(props: &CaptionBarProps) -> Html {
    let CaptionBarProps { ui, headline, because, why, earlier, has_background, has_outside, place } = props;
    let ask = |question: &WhyTarget| {
        let onclick = ui.callback(Act::Select(Some(Selected::Why(question.clone()))));
        html! { <>{ " " }<button type="button" class="link-button" {onclick}>{ ui.translate(Word::Why) }</button></> }
    };
    let CaptionHistory { count, back, at } = *earlier;
    let page = |name: &'static str, word: Word, to: Option<usize>| {
        let (label, act) = (ui.translate(word), Act::ShowEarlierCaption(to.unwrap_or(back)));
        html! {
            <button type="button" class="icon-button" aria-label={label} title={label} disabled={to.is_none()} onclick={ui.callback(act)}>{ icon(name) }</button>
        }
    };
    html! {
        <div class="stage-foot">
            <div class="caption-pages">
                { page("stepb", Word::EarlierSentence, (back < count).then_some(back + 1)) }
                <p ref={place} class="caption" data-caption="true">
                    if back > 0 {
                        <button type="button" class="link-button num" title={ui.translate(Word::GoThere)} onclick={ui.callback(Act::Time(TimeAct::At(at)))}>{ &*format_run_time(at) }</button>
                        { " " }
                    }
                    { rich_with_tooltips(headline) }{ " " }<span class="caption-why">{ rich_with_tooltips(because) }</span>{ why.as_ref().map(ask) }
                </p>
                { page("stepf", Word::LaterSentence, back.checked_sub(1)) }
            </div>
            { legend(ui, *has_background, *has_outside) }
        </div>
    }
}

fn legend(ui: &Ui, has_background: bool, has_outside: bool) -> Html {
    let entry = |word: Word, shape: Html| html! { <li class="legend-entry">{ legend_icon(shape) }{ ui.translate(word) }</li> };
    // These legend entries are buttons that toggle background traffic.
    let switch = |word: Word, shape: Html| {
        let onclick = ui.callback(Act::Set(PageSetting::Background(!has_background)));
        html! {
            <li>
                <button type="button" class="legend-entry" aria-pressed={aria_bool(has_background)} {onclick}>
                    { legend_icon(shape) }{ ui.translate(word) }
                </button>
            </li>
        }
    };
    let ack = html! {
        <>
            <rect class="flight-ack" x="3" y="3" width="14" height="14" rx="3" />
            <path class="tick" d="M6.6 10.2l2.4 2.6l4.4 -5" />
        </>
    };
    let fetch_response = html! {
        <>
            <rect class="flight-response" x="0.8" y="2" width="18.4" height="16" rx="6" />
            <rect class="flight-copy" x="6" y="5.5" width="8" height="9" rx="1" />
        </>
    };
    html! {
        <ul class="legend detail" aria-label={ui.translate(Word::LegendSwitch)}>
            { entry(Word::Record, html! { <rect class="flight-record" x="4" y="4" width="12" height="12" rx="1.5" /> }) }
            { entry(Word::Ack, ack) }
            { entry(Word::Fetch, html! { <path class="flight-fetch" d="M7 5l5 5l-5 5" /> }) }
            { entry(Word::FetchResponse, fetch_response) }
            { switch(Word::Metadata, html! { <path class="flight-metadata" d="M10 3.5l6.5 6.5l-6.5 6.5l-6.5 -6.5z" /> }) }
            { switch(Word::Heartbeat, html! { <circle class="flight-heartbeat" cx="10" cy="10" r="3.2" /> }) }
            { entry(Word::Group, html! { <path class="flight-group" d="M10 3l6 3.5v7l-6 3.5l-6 -3.5v-7z" /> }) }
            if has_outside {
                { entry(Word::YourApplication, html! { <><rect class="flight-ack" x="3" y="4" width="14" height="12" rx="2" /><path class="plug" d="M3 4h14v5h-14z" /></> }) }
            }
        </ul>
    }
}

fn legend_icon(shape: Html) -> Html {
    html! { <svg class="legend-sign" viewBox="0 0 20 20" aria-hidden="true">{ shape }</svg> }
}

//! The banner above the scene that says how the displayed run differs from the server's live cluster. The live view itself has no banner.

use crate::app::act::{Act, Run, Time};
use crate::app::session::Session;
use crate::app::session::runs::RunId;
use crate::app::ui::{Ui, icon, rich};
use kafka_playground::sim::{EPOCH, Micros};
use kafka_playground::text::{self, Word, clock_short, span};
use yew::prelude::*;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Apart {
    /// The playhead is `ago` behind the live cluster, whose time is `now`.
    Past { ago: Micros, now: Micros },
    /// Another run is displayed. `live` is the id of the server's run.
    Simulation { live: RunId },
    /// The connection to the server was lost at this instant of its run.
    Lost { since: Micros },
    /// The local simulation's state diverged from the server's, at or before this instant.
    Differs { since: Micros },
}

impl Session {
    /// How the displayed run differs from the live cluster. `None` if it doesn't, or if the page has no server.
    pub(crate) fn apart(&self) -> Option<Apart> {
        let (live, lab) = (self.live.as_ref()?, &self.player.lab);
        let now = lab.end_at();
        if !lab.is_followed() {
            return self.runs.live().map(|live| Apart::Simulation { live }).or(live.is_lost.then_some(Apart::Lost { since: now }));
        }
        if let Some(since) = lab.differs_since() {
            return Some(Apart::Differs { since });
        }
        if !self.player.is_live() {
            return Some(Apart::Past { ago: now - lab.now(), now });
        }
        live.is_lost.then_some(Apart::Lost { since: now })
    }

    /// Renders the banner, if one is needed, and returns it with the CSS class for the stage.
    pub(crate) fn bar(&self, ui: &Ui) -> Option<(&'static str, Html)> {
        let (apart, lang) = (self.apart()?, ui.lang);
        let address = self.live.as_ref().map(|live| live.address()).unwrap_or_default();
        let (name, headline, because) = match apart {
            Apart::Past { ago, now } => ("again", text::ago(lang, &span(lang, ago)), text::live_is_at(lang, &clock_short(now - EPOCH))),
            Apart::Simulation { .. } => ("fork", ui.say(Word::Simulation).to_owned(), text::goes_on_live(lang, &address)),
            Apart::Lost { since } => ("x", text::not_heard(lang, &address), text::heard_until(lang, &clock_short(since - EPOCH))),
            Apart::Differs { since } => ("x", text::differs_since(lang, &clock_short(since - EPOCH)), text::reload_to_follow(lang)),
        };
        let back = match apart {
            Apart::Past { .. } => Some(Act::Time(Time::Last)),
            Apart::Simulation { live } => Some(Act::Run(Run::Return(live))),
            Apart::Lost { .. } | Apart::Differs { .. } => None,
        };
        let is_past = matches!(apart, Apart::Past { .. });
        let html = html! {
            <div class={classes!("live-bar", back.is_none().then_some("is-bad"))} role={if back.is_none() { "alert" } else { "note" }}>
                { icon(name) }
                <b class="num">{ headline }</b>
                <span class="grow">{ rich(&because) }</span>
                if let Some(back) = back {
                    <button type="button" class="live-back" onclick={ui.act(back)}>
                        <i class="live-dot" aria-hidden="true" />{ ui.say(Word::BackToLive) }
                        if is_past {
                            <kbd aria-hidden="true">{ "End" }</kbd>
                        }
                    </button>
                }
            </div>
        };
        Some((if is_past { "is-apart is-past" } else { "is-apart" }, html))
    }
}

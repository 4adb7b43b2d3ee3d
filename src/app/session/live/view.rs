//! The banner above the scene that says how the displayed run differs from the server's live cluster. No banner is shown if there is no
//! difference.

use crate::app::act::{Act, RunAct, TimeAct};
use crate::app::session::Session;
use crate::app::session::runs::RunId;
use crate::app::ui::{Ui, icon, rich};
use kafka_playground::sim::{EPOCH, Micros};
use kafka_playground::text::{self, Word, format_clock_short, format_duration_us};
use yew::prelude::*;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum LiveDeviation {
    /// The playhead is in the past. `now` is the live cluster's time, and `ago` is how far the playhead is behind it.
    Past { ago: Micros, now: Micros },
    /// Another run is displayed. `live` is the id of the server's run.
    Simulation { live: RunId },
    /// The connection to the server was lost at this instant of its run.
    Lost { since: Micros },
    /// The local simulation's state diverged from the server's, at or before this instant.
    Differs { since: Micros },
}

impl Session {
    /// How the displayed run differs from the live cluster. `None` if there is no difference, or if the page has no server.
    pub(crate) fn live_deviation(&self) -> Option<LiveDeviation> {
        let (live, lab) = (self.live.as_ref()?, &self.player.lab);
        let now = lab.end_at();
        if !lab.is_remote() {
            return self
                .runs
                .live_run_id()
                .map(|live| LiveDeviation::Simulation { live })
                .or(live.is_disconnected.then_some(LiveDeviation::Lost { since: now }));
        }
        if let Some(since) = lab.diverged_at() {
            return Some(LiveDeviation::Differs { since });
        }
        if !self.player.is_live() {
            return Some(LiveDeviation::Past { ago: now - lab.now(), now });
        }
        live.is_disconnected.then_some(LiveDeviation::Lost { since: now })
    }

    /// Renders the banner, if one is needed, and returns it with the CSS class for the stage.
    pub(crate) fn live_banner(&self, ui: &Ui) -> Option<(&'static str, Html)> {
        let (apart, lang) = (self.live_deviation()?, ui.lang);
        let address = self.live.as_ref().map(|live| live.address()).unwrap_or_default();
        let (name, headline, because) = match apart {
            LiveDeviation::Past { ago, now } => (
                "again",
                text::time_ago_label(lang, &format_duration_us(lang, ago)),
                text::describe_live_time(lang, &format_clock_short(now - EPOCH)),
            ),
            LiveDeviation::Simulation { .. } => {
                ("fork", ui.translate(Word::Simulation).to_owned(), text::live_unaffected_note(lang, &address))
            }
            LiveDeviation::Lost { since } => {
                ("x", text::unreachable_headline(lang, &address), text::last_received_note(lang, &format_clock_short(since - EPOCH)))
            }
            LiveDeviation::Differs { since } => {
                ("x", text::divergence_headline(lang, &format_clock_short(since - EPOCH)), text::reload_hint(lang))
            }
        };
        let back = match apart {
            LiveDeviation::Past { .. } => Some(Act::Time(TimeAct::Last)),
            LiveDeviation::Simulation { live } => Some(Act::Run(RunAct::Return(live))),
            LiveDeviation::Lost { .. } | LiveDeviation::Differs { .. } => None,
        };
        let is_past = matches!(apart, LiveDeviation::Past { .. });
        let html = html! {
            <div class={classes!("live-bar", back.is_none().then_some("is-bad"))} role={if back.is_none() { "alert" } else { "note" }}>
                { icon(name) }
                <b class="num">{ headline }</b>
                <span class="grow">{ rich(&because) }</span>
                if let Some(back) = back {
                    <button type="button" class="live-back" onclick={ui.callback(back)}>
                        <i class="live-dot" aria-hidden="true" />{ ui.translate(Word::BackToLive) }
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

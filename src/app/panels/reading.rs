//! The "How to read" panel, which explains the scene. It is shown until the user closes it or selects something.

use crate::app::ui::{Ui, rich};
use kafka_playground::text::{Word, how_to_read_text};
use yew::prelude::*;

pub(crate) fn how_to_read_panel(ui: &Ui) -> Html {
    let [topic, leader, followers] = how_to_read_text(ui.lang);
    html! {
        <section class="panel reading">
            { ui.panel_header(Word::HowToRead, Html::default()) }
            <p>
                { rich(&topic) }
                <span class="nowrap"><span class="role-sign is-leader" /><b class="reading-leader">{ ui.translate(Word::Leader) }</b></span>
                { rich(&leader) }
                <span class="nowrap"><span class="role-sign is-follower" /><b class="reading-followers">{ ui.translate(Word::Followers) }</b></span>
                { rich(&followers) }
            </p>
            { figure(ui) }
            <p><span class="yours-sign" />{ ui.translate(Word::YoursWhy) }</p>
        </section>
    }
}

/// The offset of the last record in the illustration's leader log. The follower is about to receive that record.
const LAST_OFFSET: i32 = 5;

fn figure(ui: &Ui) -> Html {
    html! {
        <svg class="reading-figure" viewBox="0 0 284 150" role="img" aria-label={ui.translate(Word::FigureName)}>
            { for (0..=LAST_OFFSET).map(|offset| cell("log-leader", offset, (47, 30, 2))) }
            <rect class="log-end" x="152.5" y="47.5" width="22.5" height="29" rx="2" />
            { for (0..LAST_OFFSET).map(|offset| cell("log-follower", offset, (120, 24, 6))) }
            <rect class="log-end" x="127.5" y="120.5" width="22.5" height="23" rx="6" />
            <path class="log-watermark" d="M126.2 38V81M126.2 116V148" />
            <path class="log-watermark-flag" d="M121.7 34h9l-4.5 6z" />
            <text class="reading-label" x="282" y="14" text-anchor="end">{ ui.translate(Word::FigureWatermark) }</text>
            <path class="reading-line" d="M126.2 34V20M177.8 62H192" />
            <text class="reading-label" x="198" y="58">{ ui.translate(Word::FigureEnd) }</text>
            <text class="reading-label dim" x="198" y="73">{ ui.translate(Word::FigureSlot) }</text>
            <path class="flight-path" d="M138.8 79V118" />
            <rect class="flight-response" x="126.8" y="82" width="24" height="32" rx="8" />
            <rect class="flight-record" x="131.8" y="88" width="14" height="20" rx="1.5" />
            <text class="log-offset is-pending" x="138.8" y="102" text-anchor="middle">{ LAST_OFFSET }</text>
            <text class="reading-label" x="172" y="95">{ ui.translate(Word::FigureFetch) }</text>
            <text class="reading-label dim" x="172" y="110">{ ui.translate(Word::FigureYet) }</text>
        </svg>
    }
}

fn cell(class: &'static str, offset: i32, (y, height, rx): (i32, i32, i32)) -> Html {
    let x = 2 + offset * 25;
    let uncommitted = (offset == LAST_OFFSET).then_some("is-pending");
    html! {
        <g {class}>
            <rect
                class={classes!("log-record", uncommitted)}
                x={x.to_string()}
                y={y.to_string()}
                width="23.5"
                height={height.to_string()}
                rx={rx.to_string()}
            />
            <text
                class={classes!("log-offset", "is-large", uncommitted)}
                x={(x + 12).to_string()}
                y={(y + height / 2 + 4).to_string()}
                text-anchor="middle"
            >
                { offset }
            </text>
        </g>
    }
}

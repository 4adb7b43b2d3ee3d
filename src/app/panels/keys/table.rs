//! The table of keys by partition. A square marks the partition that the first client chooses, and a circle marks the second client's
//! choice. A line joins the two marks if they differ.

use super::view::KeysView;
use crate::app::act::{Act, KeysAct};
use crate::app::ui::Ui;
use crate::app::ui::arrow_keys::{is_activation_key, move_focus_by_arrow_key};
use kafka_playground::scene::inside::keys::CLIENTS;
use kafka_playground::scene::measure::{FontFace, truncate_name};
use kafka_playground::scene::path::svg_number;
use kafka_playground::text::{Word, keys as say};
use yew::prelude::*;

const ROW_HEIGHT_PX: f64 = 25.0;
/// The height of the header, which shows each partition's name and record count.
const HEADER_HEIGHT_PX: f64 = 128.0;
const MAX_BAR_HEIGHT_PX: f64 = 62.0;
/// The minimum column width at which a partition's full name is shown.
const MIN_LANE_FOR_NAME_PX: f64 = 70.0;
const MIN_LANE_FOR_NUMBER_PX: f64 = 18.0;
/// The minimum column width at which the record counts are shown above the bars.
const MIN_LANE_FOR_COUNT_PX: f64 = 56.0;

/// The horizontal layout of the table, in CSS pixels.
struct Columns {
    width: f64,
    left: f64,
    lane: f64,
}

impl Columns {
    fn new(view: &KeysView) -> Columns {
        let rail = if view.window >= 1200.0 { 324.0 } else { 0.0 };
        let stage = view.window - rail;
        let width = match view.window {
            1200.0.. => (stage - 52.0) * 0.6 - 34.0,
            900.0.. => stage - 340.0 - 86.0,
            _ => stage - 66.0,
        };
        let left = if width >= 480.0 { 190.0 } else { 118.0 };
        Columns { width, left, lane: (width - left) / view.placed.partitions.max(1) as f64 }
    }

    fn middle(&self, partition: u32) -> f64 {
        self.left + (f64::from(partition) + 0.5) * self.lane
    }
}

pub(super) fn table(ui: &Ui, view: &KeysView) -> Html {
    let at = Columns::new(view);
    let height = HEADER_HEIGHT_PX + ROW_HEIGHT_PX * view.listed.len() as f64 + 6.0;
    html! {
        <div class="keys-list" tabindex="-1">
            <svg
                class="drawing keys-table roam"
                viewBox={format!("0 0 {} {}", svg_number(at.width), svg_number(height))}
                role="group"
                aria-label={ui.translate(Word::KeysByPartition)}
                onkeydown={move_focus_by_arrow_key}
            >
                { head(ui, view, &at, height) }
                for (nth, listed) in view.listed.iter().enumerate() {
                    { row(ui, view, &at, HEADER_HEIGHT_PX + ROW_HEIGHT_PX * nth as f64, *listed, nth == 0) }
                }
            </svg>
            if view.hidden > 0 {
                <button type="button" class="text-button bordered" onclick={ui.callback(Act::Keys(KeysAct::MoreRows))}>
                    { say::more_keys_label(ui.lang, view.hidden) }
                </button>
            }
        </div>
    }
}

fn head(ui: &Ui, view: &KeysView, at: &Columns, height: f64) -> Html {
    let placed = &view.placed;
    let most = placed.records.iter().flatten().copied().max().unwrap_or(1).max(1);
    let topic = view.topic.as_deref().unwrap_or("-");
    let name = |partition: u32| {
        if at.lane >= MIN_LANE_FOR_NAME_PX && topic.len() < 8 { format!("{topic}-{partition}") } else { partition.to_string() }
    };
    let bar = |partition: u32, which: usize, records: u32| {
        let tall = MAX_BAR_HEIGHT_PX * f64::from(records) / f64::from(most);
        let wide = (at.lane * 0.3).min(28.0);
        let x = at.middle(partition) + if which == 0 { -wide - 2.0 } else { 2.0 };
        html! {
            <>
                <rect class={if which == 0 { "keys-first" } else { "keys-second-bar" }} x={svg_number(x)} y={svg_number(HEADER_HEIGHT_PX - 20.0 - tall)} width={svg_number(wide)} height={svg_number(tall)} rx="1.5" />
                if at.lane >= MIN_LANE_FOR_COUNT_PX {
                    <text class="text-11 num" x={svg_number(x + wide / 2.0)} y={svg_number(HEADER_HEIGHT_PX - 24.0 - tall)} text-anchor="middle">{ records }</text>
                }
            </>
        }
    };
    html! {
        <g aria-hidden="true">
            for (partition, records) in (0..).zip(&placed.records) {
                if at.lane >= 8.0 {
                    <rect
                        class="lane"
                        x={svg_number(at.middle(partition) - at.lane / 2.0 + at.lane * 0.04)}
                        y="0"
                        width={svg_number(at.lane * 0.92)}
                        height={svg_number(height)}
                        rx="6"
                    />
                }
                if at.lane >= MIN_LANE_FOR_NUMBER_PX {
                    <text class="text-12 mono strong" x={svg_number(at.middle(partition))} y="18" text-anchor="middle">{ name(partition) }</text>
                }
                { bar(partition, 0, records[0]) }
                if view.clients[0] != view.clients[1] {
                    { bar(partition, 1, records[1]) }
                }
            }
            <text class="text-11 dim" x="0" y="18">{ ui.translate(Word::RecordsAPartition) }</text>
            <text class="text-10 dim" x={svg_number(at.left - 6.0)} y={svg_number(HEADER_HEIGHT_PX - 16.0)} text-anchor="end">
                { say::movement_diagram_label(ui.lang, view.moved[0].from, view.moved[0].to) }
            </text>
            <path class="hairline" d={format!("M0 {}H{}", svg_number(HEADER_HEIGHT_PX - 8.0), svg_number(at.width))} />
        </g>
    }
}

fn row(ui: &Ui, view: &KeysView, at: &Columns, y: f64, (key, places, moves): (usize, [u32; 2], [Option<u32>; 2]), is_first: bool) -> Html {
    let Some(row) = view.keys.rows.get(key) else { return Html::default() };
    let clients = view.clients.map(|client| &CLIENTS[client]);
    let label = say::key_row_label(ui.lang, row, clients, places, moves);
    let is_selected = view.selected == Some(key);
    let select = Act::Keys(KeysAct::Select(Some(key)));
    let by_key = select.clone();
    let [one, other] = places.map(|place| at.middle(place));
    let middle = y + ROW_HEIGHT_PX / 2.0;
    let target = |to: Option<u32>| to.map_or_else(|| "–".to_owned(), |to| to.to_string());
    let (targets, moves_width) = match view.clients[0] == view.clients[1] {
        true => (target(moves[0]), 36.0),
        false => (moves.map(target).join("/"), 50.0),
    };
    let name = truncate_name(&row.key, FontFace::Mono, 12.0, at.left - moves_width - 38.0);
    html! {
        <g class={classes!("keys-row", is_selected.then_some("is-on"))}>
            <rect class="keys-row-ground" x="0" y={svg_number(y)} width={svg_number(at.width)} height={svg_number(ROW_HEIGHT_PX - 1.0)} rx="4" />
            <text class="text-12 mono" x="6" y={svg_number(middle + 4.0)} aria-hidden="true">{ name }</text>
            <text class="text-11 dim num" aria-hidden="true" x={svg_number(at.left - moves_width)} y={svg_number(middle + 4.0)} text-anchor="end">{ "×" }{ row.records }</text>
            if moves.iter().any(Option::is_some) {
                <text class="text-11 fault-text num" aria-hidden="true" x={svg_number(at.left - 6.0)} y={svg_number(middle + 4.0)} text-anchor="end">{ "→" }{ targets }</text>
            }
            if places[0] != places[1] {
                <path class="keys-differ" d={format!("M{} {}H{}", svg_number(one), svg_number(middle), svg_number(other))} />
            }
            <rect class="keys-first" x={svg_number(one - 5.0)} y={svg_number(middle - 5.0)} width="10" height="10" rx="1.5" />
            if places[0] != places[1] {
                <circle class="keys-second" cx={svg_number(other)} cy={svg_number(middle)} r="5.5" />
            } else if view.clients[0] != view.clients[1] {
                <circle class="keys-second is-same" cx={svg_number(other)} cy={svg_number(middle)} r="9" />
            }
            <g
                role="button"
                tabindex={if is_selected || (is_first && view.selected.is_none()) { "0" } else { "-1" }}
                data-roam="true"
                aria-pressed={if is_selected { "true" } else { "false" }}
                aria-label={label}
                onclick={ui.callback(select)}
                onkeydown={ui.filter_callback(move |event: KeyboardEvent| is_activation_key(&event).then(|| by_key.clone()))}
            >
                <rect class="hit-area" x="0" y={svg_number(y)} width={svg_number(at.width)} height={svg_number(ROW_HEIGHT_PX - 1.0)} rx="4" />
            </g>
        </g>
    }
}

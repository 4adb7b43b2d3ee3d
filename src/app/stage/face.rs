//! A broker's "face", the header at the left of its row: name, state, the partitions it leads, and the power button.

use super::hit::HitTarget;
use super::input::{FocusTarget, tab_index};
use super::pieces::{cross, format_number_ranges, gauge, hexagon, rect};
use super::replica::role_or_isr_status;
use super::rows::BrokerGrid;
use crate::app::ui::aria_bool;
use kafka_playground::scene::layout::{LayoutMode, Rect, Zoom};
use kafka_playground::scene::measure::{FontFace, estimate_text_width, truncate_to_width};
use kafka_playground::scene::names::broker_name;
use kafka_playground::scene::path::svg_number;
use kafka_playground::scene::view::{BrokerStatus, BrokerView};
use kafka_playground::text::bytes::disk_use_label;
use kafka_playground::text::{
    Word, broker_state_label, count_of_total, describe_stale_leader, leads_partitions_label, led_partitions_label, partition_numbers_label,
    power_button_label,
};
use yew::prelude::*;

/// The default interval between broker heartbeats, in units of 1/40 of the session timeout.
const HEARTBEAT_GAP_FORTIETHS: u8 = 10;

/// The size of a disk's gauge, and the use in percent from which it is drawn as a fault.
const DISK_GAUGE: (f64, f64) = (64.0, 14.0);
const ALARMING_DISK_USE: u8 = 85;

impl BrokerGrid<'_> {
    pub(super) fn broker_header(&self, row: usize, at: Rect, broker: &BrokerView) -> Html {
        let BrokerGrid { ui, layout, .. } = self;
        let (anatomy, cell) = (layout.row_geometry, (row, 0));
        if anatomy.height < 10.0 {
            return Html::default();
        }
        // A broker that is down and fenced leads nothing, so show "fenced" instead of an empty list.
        let is_counted_out = broker.state == BrokerStatus::Down && broker.fenced;
        let describe = |list: &str| match broker.state {
            _ if is_counted_out => ui.translate(Word::Fenced).to_owned(),
            BrokerStatus::Down if !list.is_empty() => led_partitions_label(ui.lang, list),
            _ => leads_partitions_label(ui.lang, list),
        };
        let [list, short_list] = self.lead_lists(broker);
        let spoken =
            (broker.state == BrokerStatus::Down && !is_counted_out && !list.is_empty()).then(|| describe_stale_leader(ui.lang, &list));
        let duty = describe(&list);
        let mut label =
            format!("{}, {}, {}", broker_name(broker.id), ui.translate(broker_state_label(broker.state)), spoken.as_ref().unwrap_or(&duty));
        if broker.controller || broker.combined_with.is_some() {
            label = format!("{label}, {}", ui.translate(Word::Controller));
        }
        if let Some(rack) = &broker.rack {
            label = format!("{label}, {} {rack}", ui.translate(Word::Rack));
        }
        if let Some(percent) = broker.disk_use {
            label = format!("{label}, {}", disk_use_label(ui.lang, percent));
        }
        // The text may slightly exceed the header's width: the estimate assumes a wide font, and the first column has some spare room.
        let room = match layout.mode {
            LayoutMode::Narrow => 140.0,
            // In a low row, the power button is beside the text.
            _ if anatomy.power.w > 0.0 && anatomy.power.y < anatomy.leads => anatomy.power.x - anatomy.text_x,
            _ => anatomy.face.w + 10.0,
        };
        let duty = if estimate_text_width(&duty, FontFace::Sans, 10.5) <= room { duty } else { describe(&short_list) };
        let Rect { x, y, w, h } = anatomy.face;
        html! {
            <>
                <g
                    class="broker-face"
                    data-focus={FocusTarget::Cell(cell).to_string()}
                    role="rowheader"
                    tabindex={tab_index(cell == self.tab_stop)}
                    aria-label={label}
                >
                    { rect("hit-area", Rect { x: at.x + x, y: at.y + y, w, h }, "6") }
                    { match layout.zoom {
                        Zoom::Glyphs | Zoom::Pixels => {
                            let class = if broker.state == BrokerStatus::Down { "text-11 num fault-text" } else { "text-11 num dim" };
                            let (x, y) = (at.x + 14.0, svg_number(at.y + anatomy.name));
                            let after = x + estimate_text_width(&format!("{} ", broker.id), FontFace::Sans, 11.0);
                            html! {
                                <>
                                    <text {class} x={svg_number(x)} y={y.clone()}>{ broker.id }</text>
                                    <text class="text-10 dim" x={svg_number(after)} {y}>{ self.rack_label(broker, layout.columns.first().map_or(at.right(), |column| column.lane.x) - after - 2.0) }</text>
                                </>
                            }
                        }
                        Zoom::Bars => html! {
                            <>
                                <text class="text-12 strong" x={svg_number(at.x + anatomy.text_x)} y={svg_number(at.y + anatomy.name)}>
                                    { broker_name(broker.id) }
                                </text>
                                { self.state(at, broker) }
                            </>
                        },
                        Zoom::Cells if layout.mode == LayoutMode::Narrow => self.headline(at, broker, duty),
                        Zoom::Cells if layout.mode == LayoutMode::Strip => self.name_and_role(at, broker),
                        Zoom::Cells => self.full_face(at, broker, duty),
                    } }
                </g>
                if layout.zoom <= Zoom::Bars && anatomy.power.w > 0.0 {
                    { self.power(at, broker) }
                }
            </>
        }
    }

    /// Renders the status lamp and the state's name.
    fn state(&self, at: Rect, broker: &BrokerView) -> Html {
        let anatomy = self.layout.row_geometry;
        let x = at.x + anatomy.text_x;
        let state = self.ui.translate(broker_state_label(broker.state));
        // A short row has room for either the rack or the state. Show the rack, because the lamp already shows the state.
        let has_rack = broker.rack.is_some() && self.layout.zoom == Zoom::Bars;
        let words = if has_rack { self.rack_label(broker, at.x + anatomy.power.x - x - 15.0) } else { state.to_owned() };
        let disk = self.disk_gauge(broker, x - 3.0, at.y + anatomy.state + 1.0);
        if let Some(disk) = disk.filter(|_| self.layout.zoom == Zoom::Bars && broker.state == BrokerStatus::Alive) {
            return disk;
        }
        html! {
            <>
                { lamp(broker.state, x + 4.0, at.y + anatomy.lamp) }
                <text class={classes!(state_class(broker.state), self.state_differs(broker))} x={svg_number(x + 13.0)} y={svg_number(at.y + anatomy.state)}>{ words }</text>
            </>
        }
    }

    /// Renders the use of a disk that has a limit, in place of a text that would begin at `x` and `baseline`.
    fn disk_gauge(&self, broker: &BrokerView, x: f64, baseline: f64) -> Option<Html> {
        let (percent, (w, h)) = (broker.disk_use?, DISK_GAUGE);
        let at = Rect { x, y: baseline - 10.5, w, h };
        Some(gauge(at, percent, disk_use_label(self.ui.lang, percent), percent >= ALARMING_DISK_USE))
    }

    /// The label of the broker's rack, shortened to fit `room` pixels even at the largest font size. Empty if the broker has no rack.
    fn rack_label(&self, broker: &BrokerView, room: f64) -> String {
        let Some(rack) = broker.rack.as_deref() else { return String::new() };
        let full = format!("{} {rack}", self.ui.translate(Word::Rack));
        if estimate_text_width(&full, FontFace::Sans, 12.0) <= room { full } else { truncate_to_width(rack, FontFace::Sans, 12.0, room) }
    }

    /// Renders the broker's header for phones, as one line of text above the replicas.
    fn headline(&self, at: Rect, broker: &BrokerView, duty: String) -> Html {
        let anatomy = self.layout.row_geometry;
        let (class, last) = match broker.state {
            BrokerStatus::Alive => ("text-11 dim detail", duty),
            state => (state_class(state), self.ui.translate(broker_state_label(state)).to_owned()),
        };
        // If the broker has a rack, show the rack instead of the port, because it is more informative.
        let room = anatomy.power.x
            - 16.0
            - anatomy.text_x
            - estimate_text_width("broker-0000 ", FontFace::Strong, 12.0)
            - estimate_text_width(&last, FontFace::Sans, 11.0);
        let more = if broker.rack.is_some() { format!(" {}", self.rack_label(broker, room)) } else { port(broker) };
        let after_name = at.x + anatomy.text_x + estimate_text_width(&format!("{} ", broker_name(broker.id)), FontFace::Strong, 12.0);
        let disk = self.disk_gauge(broker, after_name + 2.0, at.y + anatomy.name);
        let more = if disk.is_some() { String::new() } else { more };
        html! {
            <>
                { disk }
                { lamp(broker.state, at.x + 14.0, at.y + anatomy.lamp) }
                <text class="text-12" x={svg_number(at.x + anatomy.text_x)} y={svg_number(at.y + anatomy.name)}>
                    <tspan class="strong">{ broker_name(broker.id) }</tspan>
                    <tspan class={classes!("dim", broker.rack.is_none().then_some("detail"))}>{ more }</tspan>
                </text>
                <text {class} text-anchor="end" x={svg_number(at.right() - 42.0)} y={svg_number(at.y + anatomy.leads)}>{ last }</text>
            </>
        }
    }

    /// The CSS class that highlights the broker's state if it differs in the side-by-side run.
    fn state_differs(&self, broker: &BrokerView) -> Option<&'static str> {
        self.differences.filter(|differs| differs.brokers.contains(&broker.id)).map(|_| "is-different")
    }

    /// Renders the broker's header for a scene with a single partition: the broker's name, followed by its replica's role.
    fn name_and_role(&self, at: Rect, broker: &BrokerView) -> Html {
        let anatomy = self.layout.row_geometry;
        let replica = self.view.partitions().next().and_then(|partition| partition.replica_on(broker.id));
        let role = replica.map_or(Word::None, |replica| role_or_isr_status(replica));
        let differs = self.differences.and_then(|differs| differs.replicas.get(&(broker.id, replica?.partition.clone())));
        let (x, y) = (at.x + anatomy.text_x, svg_number(at.y + anatomy.name));
        let after = x + estimate_text_width(&format!("{} ", broker_name(broker.id)), FontFace::Strong, 12.0) + 3.0;
        let class = classes!("text-11", "dim", differs.filter(|differs| differs.role).map(|_| "is-different"));
        html! {
            <>
                <text class="text-12 strong" x={svg_number(x)} y={y.clone()}>{ broker_name(broker.id) }</text>
                <text {class} x={svg_number(after)} {y}>{ self.ui.translate(role) }</text>
            </>
        }
    }

    fn full_face(&self, at: Rect, broker: &BrokerView, duty: String) -> Html {
        let (layout, anatomy) = (self.layout, self.layout.row_geometry);
        let (x, last) = (svg_number(at.x + anatomy.text_x), at.y + anatomy.leads);
        let (class, words) = match broker.disk_latency {
            0 if broker.state == BrokerStatus::Alive => ("text-10 dim detail", duty),
            0 => ("text-10 dim", duty),
            _ => ("text-11 fault-text", self.ui.translate(Word::SlowDiskState).to_owned()),
        };
        html! {
            <>
                <text class="text-13" x={x.clone()} y={svg_number(at.y + anatomy.name)}>
                    <tspan class="strong">{ broker_name(broker.id) }</tspan>
                    if layout.mode != LayoutMode::Half {
                        <tspan class="dim text-12 detail">{ port(broker) }</tspan>
                    }
                </text>
                { self.state(at, broker) }
                if broker.controller {
                    { hexagon(at.x + 104.0, at.y + anatomy.state - 4.0, 1.0, "controller-sign") }
                } else if broker.combined_with.is_some() && broker.state != BrokerStatus::Down {
                    { hexagon(at.x + 104.0, at.y + anatomy.state - 4.0, 0.8, "controller-sign is-follower") }
                }
                if let Some(disk) = self.disk_gauge(broker, at.x + anatomy.text_x - 1.0, last).filter(|_| broker.disk_latency == 0) {
                    { disk }
                } else {
                    <text {class} x={x.clone()} y={svg_number(last)}>{ words }</text>
                }
                if let Some(passed) = broker.session.filter(|passed| *passed > 0) {
                    <g class={(passed <= HEARTBEAT_GAP_FORTIETHS && broker.state == BrokerStatus::Alive).then_some("detail")}>
                        <rect class="session" x={x.clone()} y={svg_number(last + 6.0)} width="48" height="4" rx="2" />
                        <rect class="session-passed" x={x.clone()} y={svg_number(last + 6.0)} width={svg_number(f64::from(passed) * 1.2)} height="4" rx="2" />
                    </g>
                }
                if broker.rack.is_some() && anatomy.leads + 24.0 <= anatomy.height {
                    <text class="text-11 dim" {x} y={svg_number(last + 24.0)}>{ self.rack_label(broker, anatomy.power.x - anatomy.text_x - 3.0) }</text>
                }
            </>
        }
    }

    fn power(&self, at: Rect, broker: &BrokerView) -> Html {
        let BrokerGrid { ui, layout, .. } = self;
        let Rect { x, y, w, h } = layout.row_geometry.power;
        let button = Rect { x: at.x + x, y: at.y + y, w, h };
        let (x, y) = (button.middle_x(), button.middle_y());
        let is_down = broker.state == BrokerStatus::Down;
        // A touch target needs 44 pixels. There is room for that only in the portrait layouts.
        let reach = if layout.mode == LayoutMode::Wide || layout.zoom != Zoom::Cells { 18.0 } else { 22.0 };
        html! {
            <g role="gridcell">
                <g
                    class={classes!("power", is_down.then_some("is-down"))}
                    role="switch"
                    tabindex="0"
                    aria-checked={aria_bool(!is_down)}
                    aria-label={power_button_label(ui.lang, broker.id, !is_down)}
                    data-hit={HitTarget::Power(broker.id).to_string()}
                >
                    <title>{ power_button_label(ui.lang, broker.id, !is_down) }</title>
                    { rect("hit-area", Rect { x: x - reach, y: y - reach, w: 2.0 * reach, h: 2.0 * reach }, "6") }
                    { rect("power-frame", button, "6") }
                    <path class="power-icon" d={format!("M{} {}v6M{} {}a5.4 5.4 0 1 0 7.6 0", svg_number(x), svg_number(y - 6.0), svg_number(x - 3.8), svg_number(y - 3.4))} />
                </g>
            </g>
        }
    }

    /// Describes the partitions that a broker leads, in a long and a short form. With one topic, the text lists ranges of partition
    /// numbers. With several topics, it gives a count out of the total.
    fn lead_lists(&self, broker: &BrokerView) -> [String; 2] {
        let (lang, count) = (self.ui.lang, broker.leads.len());
        if count == 0 {
            return Default::default();
        }
        if self.view.topics.len() > 1 {
            let share = count_of_total(lang, count, self.view.partitions().count());
            return [share, format!("{count}/{}", self.view.partitions().count())];
        }
        let numbers = format_number_ranges(broker.leads.iter().map(|partition| partition.partition), 3);
        [partition_numbers_label(lang, &numbers, count), numbers]
    }
}

fn state_class(state: BrokerStatus) -> &'static str {
    match state {
        BrokerStatus::Down => "text-12 fault-text strong",
        BrokerStatus::Fenced => "text-12 control-text",
        _ => "text-12 dim",
    }
}

fn lamp(state: BrokerStatus, x: f64, y: f64) -> Html {
    let path = |class: &'static str, left: f64, top: f64, shape: &str| {
        html! { <path {class} d={format!("M{} {}{shape}", svg_number(x - left), svg_number(y - top))} /> }
    };
    let circle = |class: &'static str| html! { <circle {class} cx={svg_number(x)} cy={svg_number(y)} r="4" /> };
    match state {
        BrokerStatus::Alive => circle("lamp-running"),
        BrokerStatus::Starting => circle("lamp-starting"),
        BrokerStatus::Fenced => html! { <>{ circle("lamp-fenced") }{ path("lamp-fenced-half", 0.0, 4.0, "a4 4 0 0 0 0 8z") }</> },
        BrokerStatus::Paused => path("lamp-running", 3.5, 4.0, "h2.5v8h-2.5zm4.5 0h2.5v8h-2.5z"),
        BrokerStatus::Stopping => path("lamp-stopping", 0.0, 4.5, "v9m-3.6 -3.6l3.6 3.6l3.6 -3.6"),
        BrokerStatus::Down => cross(x - 4.0, y - 4.5, "role-down"),
    }
}

fn port(broker: &BrokerView) -> String {
    broker.port.map(|port| format!(":{port}")).unwrap_or_default()
}

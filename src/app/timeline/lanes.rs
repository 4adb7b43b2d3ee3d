//! The timeline's lanes: the ruler, the compressed idle periods, and one lane of marks each for user commands, the cluster, brokers and
//! records.

use super::beside::{self, TwinLanes};
use super::read::{Interval, Mark, MarkKind, TimelineView, ValueBar, X};
use super::rhythm::{self, ActivityLanes};
use crate::app::ui::badge;
use kafka_playground::scene::timeline::TIMELINE_WIDTH;
use std::rc::Rc;
use yew::prelude::*;

/// The distance from the end of the run to the "skip ahead" line, in timeline axis units. That vertical line marks the target of the jump.
const SKIP_LINE_OFFSET: X = 600;

/// Formats an axis position as a CSS percentage of the width.
pub(crate) fn format_percent(x: X) -> String {
    format!("{}.{:02}%", x / 100, x % 100)
}

#[derive(PartialEq, Properties)]
pub(crate) struct LanesProps {
    pub(crate) view: Rc<TimelineView>,
    #[prop_or_default]
    pub(crate) rhythm: Option<Rc<ActivityLanes>>,
    #[prop_or_default]
    pub(crate) beside: Option<Rc<TwinLanes>>,
}

/// The static part of the timeline: everything that does not move with the playhead.
#[function_component]
pub(crate) fn Lanes(LanesProps { view, rhythm, beside }: &LanesProps) -> Html {
    let rows = view.broker_downtimes.len();
    let is_of_record = |kind: MarkKind| matches!(kind, MarkKind::Acknowledged | MarkKind::Pending | MarkKind::Lost);
    let is_shown =
        |mark: &&Mark| (rhythm.is_none() || mark.kind == MarkKind::UserCommand) && (beside.is_none() || !is_of_record(mark.kind));
    html! {
        <svg class="timeline-lanes" width="100%" height="100%" aria-hidden="true">
            <line class="timeline-rule" x1="0" x2="100%" y1="15.5" y2="15.5" />
            { for view.gaps.iter().map(gap) }
            { for view.ticks.iter().map(tick) }
            if rhythm.is_none() {
                { for view.rebalances.iter().map(group) }
            }
            if let Some(beside) = beside {
                { beside::render_lanes(beside) }
            } else {
                { for view.broker_downtimes.iter().enumerate().map(|(row, downs)| broker(row, rows, downs, view.simulated_until)) }
            }
            if let Some(words) = &view.next_event_label {
                <svg x={format_percent(view.simulated_until)} overflow="visible">
                    <rect class="timeline-next" x="34" y="39.5" width="52" height="9" rx="2" />
                    <text class="timeline-note" x="14" y="29">{ &**words }</text>
                </svg>
            }
            if view.shows_skip_target {
                <line class="timeline-skip" x1={format_percent(view.simulated_until + SKIP_LINE_OFFSET)} x2={format_percent(view.simulated_until + SKIP_LINE_OFFSET)} y1="16" y2="88" />
            }
            { for view.levels.iter().map(level) }
            { for view.marks.iter().filter(is_shown).map(mark) }
            { rhythm.as_deref().map(rhythm::render_lanes) }
        </svg>
    }
}

fn gap(gap: &Interval) -> Html {
    html! {
        <>
            <rect class="timeline-gap" x={format_percent(gap.from)} y="16" width={format_percent(gap.to - gap.from)} height="72" />
            <text class="timeline-gap-length" x={format_percent((gap.from + gap.to) / 2)} y="29" text-anchor="middle">{ &*gap.label }</text>
        </>
    }
}

fn level(level: &ValueBar) -> Html {
    let height = 4 + level.share * 9 / 100;
    html! {
        <>
            <rect class="timeline-leaderless" x={format_percent(level.from)} y={(87 - height).to_string()} width={format_percent(level.to - level.from)} height={height.to_string()} />
            <svg x={format_percent(level.from)} overflow="visible"><text class="timeline-label is-leaderless" x="5" y="85">{ &*level.label }</text></svg>
        </>
    }
}

fn tick((x, words): &(X, Rc<str>)) -> Html {
    html! {
        <svg x={format_percent(*x)} overflow="visible">
            <path class="timeline-tick" d="M.5 3v12" />
            <text x="5" y="11">{ &**words }</text>
        </svg>
    }
}

fn group(group: &Interval) -> Html {
    html! {
        <>
            <rect class="timeline-group" x={format_percent(group.from)} y="39.5" width={format_percent(group.to - group.from)} height="9" rx="4.5" />
            <svg x={format_percent(group.to)} overflow="visible"><text class="timeline-note" x="10" y="48">{ &*group.label }</text></svg>
        </>
    }
}

/// Draws a broker's horizontal line and its downtimes. With more than five brokers the lines would merge, so only the first and last
/// brokers get a line.
fn broker(row: usize, rows: usize, downs: &[(X, X)], lived: X) -> Html {
    let y = if rows <= 1 { 61 } else { 56 + row * 10 / (rows - 1) }.to_string();
    let line = |class: &'static str, from: String, to: X| {
        html! { <line {class} x1={from} x2={format_percent(to)} y1={y.clone()} y2={y.clone()} /> }
    };
    html! {
        <>
            if rows <= 5 || row == 0 || row + 1 == rows {
                { line("timeline-broker", "0".to_owned(), lived) }
            }
            { for downs.iter().map(|(from, to)| line("timeline-broker is-down", format_percent(*from), *to)) }
        </>
    }
}

fn mark(mark: &Mark) -> Html {
    let label = |words: &Rc<str>| {
        let (x, y) = match mark.kind {
            MarkKind::UserCommand => ("12", "29"),
            MarkKind::Title => ("0", "29"),
            _ => ("12", "48"),
        };
        html! { <text class="timeline-label" {x} {y}>{ &**words }</text> }
    };
    html! { <svg x={format_percent(mark.x)} overflow="visible">{ mark_symbol(mark.kind) }{ mark.label.as_ref().map(label) }</svg> }
}

/// Draws each step number of a causal chain at the step's time. Steps that are user commands go in a separate lane. Overlapping numbers are
/// shifted to the right.
pub(super) fn render_step_numbers(why: &[(X, bool)], track: u32) -> Html {
    const NUMBER_SPACING_PX: f64 = 17.0;
    // The first free x coordinate in each lane, in CSS pixels.
    let mut taken = [0.0; 2];
    let number = |(index, (x, is_yours)): (usize, &(X, bool))| {
        let at = f64::from(*x) * f64::from(track) / f64::from(TIMELINE_WIDTH);
        let taken = &mut taken[usize::from(*is_yours)];
        let moved = (*taken - at).max(0.0);
        *taken = at + moved + NUMBER_SPACING_PX;
        html! {
            <svg x={format_percent(*x)} overflow="visible">
                { badge(index + 1, 15.0 + moved, if *is_yours { 24.0 } else { 44.0 }, index + 1 == why.len()) }
            </svg>
        }
    };
    html! { <svg class="timeline-lanes timeline-heads" width="100%" height="100%" aria-hidden="true">{ for why.iter().enumerate().map(number) }</svg> }
}

/// The SVG symbol of a mark, in coordinates where (0, 44) is the centre of the cluster lane.
pub(crate) fn mark_symbol(kind: MarkKind) -> Html {
    match kind {
        MarkKind::UserCommand => html! {
            <>
                <path class="mark-pole" d="M0 17v14" />
                <path class="mark-flag" d="M0 17.5h8.5L6 20.6l2.5 3.200H0z" />
            </>
        },
        MarkKind::Election => html! { <path class="mark-election" d="M0 38l6 6l-6 6l-6 -6z" /> },
        MarkKind::Fence => html! { <path class="mark-fence" d="M-4.5 39.5h9v9h-9zM-2.5 41.5l5 5m0 -5l-5 5" /> },
        MarkKind::Unclean => html! { <path class="mark-unclean" d="M0 38l6 6l-6 6l-6 -6z" /> },
        MarkKind::BrokerRejoined => html! { <path class="mark-fence" d="M-4.5 39.5h9v9h-9z" /> },
        MarkKind::Title => Html::default(),
        MarkKind::IsrShrinks => html! { <path class="mark-isr" d="M-6 40h12l-6 9z" /> },
        MarkKind::IsrGrows => html! { <path class="mark-isr" d="M-6 49h12l-6 -9z" /> },
        MarkKind::Acknowledged => html! { <rect class="mark-record" x="-1.5" y="75" width="3" height="11" rx="1" /> },
        MarkKind::Pending => html! { <rect class="mark-record is-pending" x="-2" y="75" width="4" height="11" rx="1" /> },
        MarkKind::Lost => html! { <path class="mark-lost" d="M-4 76.5l8 8m0 -8l-8 8" /> },
    }
}

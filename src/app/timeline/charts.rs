//! The metric charts above the timeline, which share its time axis. A gauge is drawn as a step chart and a meter as a bar chart. Tall
//! charts also print their values.

use super::lanes::format_percent;
use super::read::X;
use kafka_playground::scene::metrics::{Metric, Metrics, Unit};
use kafka_playground::scene::timeline::{TIMELINE_WIDTH, TimeAxis};
use kafka_playground::sim::Micros;
use kafka_playground::text::bytes::format_value;
use yew::prelude::*;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ChartView {
    pub(crate) name: AttrValue,
    pub(crate) is_meter: bool,
    pub(crate) unit: Unit,
    /// Whether any value above zero indicates a problem.
    pub(crate) indicates_problem: bool,
    /// The height, in multiples of a small chart's height.
    pub(crate) rows: usize,
    /// The data points as (axis position, value). A gauge's value holds until the next point. A meter's value is an event count.
    pub(crate) points: Vec<(X, i64)>,
    /// The value at the playhead.
    pub(crate) value_at_playhead: i64,
    /// A highlighted instant and its label.
    pub(crate) mark: Option<(X, AttrValue)>,
}

/// The charts from top to bottom, and their time axis.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct ChartsView {
    pub(crate) charts: Vec<ChartView>,
    pub(crate) axis: TimeAxis,
}

impl ChartsView {
    /// The total height, in multiples of a small chart's height.
    pub(crate) fn height_in_rows(&self) -> usize {
        self.charts.iter().map(|chart| chart.rows).sum()
    }
}

/// Builds one chart for each metric in `chosen`.
pub(crate) fn build_charts(metrics: &Metrics, chosen: &[Metric], axis: &TimeAxis, now: Micros) -> ChartsView {
    let chart = |metric: &Metric| {
        let mut points: Vec<(X, i64)> = Vec::new();
        for (at, value) in metrics.points(*metric) {
            let x = axis.x_at(*at);
            match points.last_mut().filter(|(before, _)| *before == x) {
                Some((_, count)) if metric.is_meter() => *count += value,
                Some((_, last)) => *last = *value,
                None => points.push((x, *value)),
            }
        }
        ChartView {
            name: metric.jmx_names().0.into(),
            is_meter: metric.is_meter(),
            unit: metric.unit(),
            indicates_problem: metric.indicates_problem(),
            rows: 1,
            points,
            value_at_playhead: metrics.value_at(*metric, now),
            mark: None,
        }
    };
    ChartsView { charts: chosen.iter().map(chart).collect(), axis: axis.clone() }
}

impl ChartView {
    /// A gauge's value at `x`, or a meter's total count up to `x`.
    fn at(&self, x: X) -> i64 {
        if self.is_meter {
            return self.points.iter().filter(|(there, _)| *there <= x).map(|(_, count)| count).sum();
        }
        self.points.iter().take_while(|(from, _)| *from <= x).last().map_or(0, |(_, value)| *value)
    }

    fn highest(&self) -> i64 {
        self.points.iter().map(|(_, value)| *value).max().unwrap_or(0).max(1)
    }

    fn colour(&self) -> Option<&'static str> {
        self.indicates_problem.then_some("bad")
    }

    /// The chart's height in CSS pixels.
    fn height(&self) -> i64 {
        ROW_HEIGHT_PX * self.rows as i64
    }

    /// The `y` and `height` of the bar for a value, in CSS pixels.
    fn bar_extent(&self, value: i64) -> (i64, i64) {
        let height = (value * (self.height() - HEADROOM_PX * self.rows as i64) / self.highest()).max(3);
        (self.height() - 1 - height, height)
    }
}

/// The height of a small chart.
const ROW_HEIGHT_PX: i64 = 33;
/// The free space above a chart's highest value, per row of chart height. A tall chart prints two lines of text in this space.
const HEADROOM_PX: i64 = 17;
/// The minimum width of a labelled segment in a step chart, in timeline axis units. Narrower segments don't show their value.
const MIN_LABELLED_STEP_WIDTH: X = 400;

/// Renders the charts, each with its value at position `looks_at` (or at the playhead if `None`). The part after the playhead is dimmed.
/// Tall charts are never dimmed, because their data comes from other runs.
pub(crate) fn render_charts(view: &ChartsView, head: X, lived: X, looks_at: Option<X>) -> Html {
    let line = |class: &'static str, x: X| html! { <line {class} x1={format_percent(x)} x2={format_percent(x)} y1="0" y2="100%" /> };
    let clear = ROW_HEIGHT_PX * view.charts.iter().filter(|chart| chart.rows > 1).map(|chart| chart.rows as i64).sum::<i64>();
    html! {
        <>
            { for view.charts.iter().map(|one| chart(one, lived, looks_at)) }
            <svg class="charts-heads" width="100%" height={(ROW_HEIGHT_PX * view.height_in_rows() as i64).to_string()} aria-hidden="true">
                if lived > head {
                    <rect class="timeline-future" x={format_percent(head)} y={clear.to_string()} width={format_percent(lived - head)} height="100%" />
                }
                { line("playhead-line", head) }
                { looks_at.map(|x| line("charts-cursor", x)) }
            </svg>
        </>
    }
}

fn chart(chart: &ChartView, lived: X, looks_at: Option<X>) -> Html {
    let value = looks_at.map_or(chart.value_at_playhead, |x| chart.at(x));
    let is_bad = value > 0 && chart.indicates_problem;
    let ground = (chart.height() - 1).to_string();
    let mark = |(x, words): &(X, AttrValue)| {
        let (side, anchor) = if *x < TIMELINE_WIDTH / 2 { ("6", "start") } else { ("-6", "end") };
        html! {
            <svg class="chart-mark" x={format_percent(*x)} overflow="visible">
                <line y1="16" y2={chart.height().to_string()} />
                <text x={side} y="27" text-anchor={anchor}>{ words }</text>
            </svg>
        }
    };
    html! {
        <div class={classes!("chart", (chart.rows > 1).then_some("is-tall"))} data-chart={&chart.name}>
            <b class={classes!("num", is_bad.then_some("bad"))}>{ format_value(chart.unit, value) }</b>
            <svg width="100%" height={chart.height().to_string()} aria-hidden="true">
                <line class="timeline-rule" x1="0" x2="100%" y1={ground.clone()} y2={ground} />
                { if chart.is_meter { bars(chart) } else if chart.rows > 1 { area(chart, lived) } else { steps(chart, lived) } }
                { chart.mark.as_ref().map(mark) }
                <text class={(chart.rows == 1).then_some("mono")} x="0" y="11">
                    { &chart.name }
                    if chart.is_meter {
                        <tspan class="chart-unit">{ " Count" }</tspan>
                    }
                </text>
            </svg>
        </div>
    }
}

/// Draws a meter as one bar per data point.
fn bars(chart: &ChartView) -> Html {
    let bar = |(x, count): &(X, i64)| {
        let (y, height) = chart.bar_extent(*count);
        html! {
            <svg x={format_percent(*x)} overflow="visible">
                <rect class={classes!("chart-meter", chart.colour())} x="-1.5" y={y.to_string()} width="3" height={height.to_string()} />
            </svg>
        }
    };
    chart.points.iter().map(bar).collect()
}

/// Draws a gauge: each value extends to the next point.
fn steps(chart: &ChartView, lived: X) -> Html {
    let step = |(at, (x, value)): (usize, &(X, i64))| {
        let end = chart.points.get(at + 1).map_or(lived, |(next, _)| *next);
        let (y, height) = chart.bar_extent(*value);
        let wide = format_percent(end.saturating_sub(*x));
        html! {
            <rect class={classes!("chart-gauge", chart.colour())} x={format_percent(*x)} y={y.to_string()} width={wide} height={height.to_string()} />
        }
    };
    chart.points.iter().enumerate().filter(|(_, (_, value))| *value > 0).map(step).collect()
}

/// Draws a gauge as a single path, since there can be hundreds of steps. Wide steps are labelled with their value.
fn area(chart: &ChartView, lived: X) -> Html {
    let (height, ground) = (chart.height(), chart.height() - 1);
    let path: String = chart.points.iter().map(|(x, value)| format!("H{x}V{}", chart.bar_extent(*value).0)).collect();
    let line = format!("M0 {ground}{path}H{lived}");
    let value = |(at, (x, value)): (usize, &(X, i64))| {
        let end = chart.points.get(at + 1).map_or(lived, |(next, _)| *next);
        let wide = end.saturating_sub(*x);
        let y = (chart.bar_extent(*value).0 - 4).to_string();
        (wide >= MIN_LABELLED_STEP_WIDTH)
            .then(|| html! { <text class="chart-value" x={format_percent(x + wide / 2)} {y} text-anchor="middle">{ value }</text> })
    };
    html! {
        <>
            <svg class="chart-area" width="100%" height={height.to_string()} viewBox={format!("0 0 {TIMELINE_WIDTH} {height}")} preserveAspectRatio="none">
                <path d={format!("{line}V{ground}Z")} />
                <path class="chart-line" vector-effect="non-scaling-stroke" d={line} />
            </svg>
            { for chart.points.iter().enumerate().filter_map(value) }
        </>
    }
}

//! The metrics panel: lets the user choose Kafka JMX metrics and charts them over the timeline.

use crate::app::act::{Act, RailPage};
use crate::app::screen::Screen;
use crate::app::timeline::charts;
use crate::app::ui::open::OpenPanels;
use crate::app::ui::{Ui, set_if_changed};
use kafka_playground::scene::metrics::{Metric, Metrics};
use kafka_playground::text::bytes::format_value;
use kafka_playground::text::{Word, explain_metric};
use yew::prelude::*;

const MAX_CHARTS: usize = 6;

pub(crate) struct MetricsState {
    metrics: Metrics,
    has_charts: bool,
    chosen: Vec<Metric>,
    /// The metric whose description is shown below the list.
    described: Metric,
    /// Each metric's value, and its rate if it is a meter.
    values: Vec<(i64, Option<f64>)>,
    /// The value of each broker or group, for the chosen metrics that have them.
    parts: Vec<Vec<(String, i64)>>,
}

impl Default for MetricsState {
    fn default() -> MetricsState {
        MetricsState {
            metrics: Metrics::default(),
            has_charts: false,
            chosen: vec![
                Metric::UnderReplicatedPartitions,
                Metric::UnderMinIsrPartitionCount,
                Metric::FailedProduceRequestsPerSec,
                Metric::IsrExpandsPerSec,
            ],
            described: Metric::UnderReplicatedPartitions,
            values: Vec::new(),
            parts: Vec::new(),
        }
    }
}

impl MetricsState {
    /// Shows or hides the charts together with the list of metrics.
    pub(crate) fn toggle(&mut self, open: &mut OpenPanels) {
        self.has_charts = !self.has_charts;
        if self.has_charts {
            open.show_page(RailPage::Metrics);
        } else if open.page == RailPage::Metrics {
            open.show_page(RailPage::None);
        }
    }

    /// Adds the metric's chart, or removes it if it is already shown.
    pub(crate) fn toggle_metric(&mut self, metric: Metric) {
        self.described = metric;
        if let Some(at) = self.chosen.iter().position(|chosen| *chosen == metric) {
            self.chosen.remove(at);
        } else if self.chosen.len() < MAX_CHARTS {
            self.chosen.push(metric);
            self.chosen.sort_by_cached_key(|metric| *metric as usize);
        }
    }

    pub(crate) fn refresh(&mut self, screen: &mut Screen) {
        let run = &mut screen.run;
        let lab = &run.session.borrow().player.lab;
        if self.has_charts || screen.open.page == RailPage::Metrics {
            self.metrics.catch_up(lab.first_facts(usize::MAX), lab.world());
            self.metrics.read_samples(lab.samples());
            let latest = lab.samples().windows(2).rfind(|pair| pair[1].at <= lab.now());
            let parts = |metric: &Metric| latest.filter(|_| self.chosen.contains(metric)).and_then(|pair| metric.parts(&pair[0], &pair[1]));
            self.parts = Metric::ALL.iter().map(|metric| parts(metric).unwrap_or_default()).collect();
            let rate = |metric: Metric| metric.is_meter().then(|| self.metrics.rate_at(metric, lab.now()));
            self.values = Metric::ALL.iter().map(|metric| (self.metrics.value_at(*metric, lab.now()), rate(*metric))).collect();
        }
        let chosen: &[Metric] = if self.has_charts { &self.chosen } else { &[] };
        let (charts, shown) = &mut run.overlay.charts;
        let mut read = charts::build_charts(&self.metrics, chosen, &run.timeline.axes.axis, lab.now());
        read.charts.splice(..0, run.overlay.odds.take());
        set_if_changed(charts, read);
        *shown = self.has_charts.then_some(chosen.len());
    }

    /// Renders the panel.
    pub(crate) fn view(&self, ui: &Ui) -> Html {
        let (name, bean) = self.described.jmx_names();
        html! {
            <section class="panel metrics">
                { ui.panel_header(Word::Metrics, html! { <span class="kicker">{ ui.translate(Word::MetricsLead) }</span> }) }
                <ul class="metrics-list">
                    for ((metric, value), parts) in Metric::ALL.iter().zip(&self.values).zip(&self.parts) {
                        { row(ui, &self.chosen, *metric, *value) }
                        for (name, value) in parts {
                            <li class="metrics-part dim"><span class="mono">{ name }</span><span class="num">{ format_value(metric.unit(), *value) }</span></li>
                        }
                    }
                </ul>
                <div class="note"><b>{ name }</b><p class="mono">{ bean }</p><p>{ explain_metric(ui.lang, self.described) }</p></div>
            </section>
        }
    }
}

fn row(ui: &Ui, chosen: &[Metric], metric: Metric, (value, rate): (i64, Option<f64>)) -> Html {
    let is_on = chosen.contains(&metric);
    let is_bad = value > 0 && metric.indicates_problem();
    html! {
        <li>
            <label class="switch">
                <input
                    type="checkbox"
                    checked={is_on}
                    disabled={!is_on && chosen.len() >= MAX_CHARTS}
                    onclick={ui.callback(Act::Metric(metric))}
                />
                <span class="mono">{ metric.jmx_names().0 }</span>
            </label>
            <span class={classes!("metrics-value", "num", is_bad.then_some("bad"))}>
                if let Some(rate) = rate {
                    <b>{ format!("{rate:.1}/{}", ui.lang.pick("s", "초")) }</b>
                    <small class="dim">{ ui.translate(Word::InTotal) }{ ": " }{ value }</small>
                } else {
                    <b>{ format_value(metric.unit(), value) }</b>
                }
            </span>
        </li>
    }
}

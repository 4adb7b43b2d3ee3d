//! The summary panel: how the latest outage or the whole run affected each client, and whether a finished run kept its promises.

mod report;

use crate::app::act::{Act, RailPage, SummaryRange as Of};
use crate::app::screen::Screen;
use crate::app::timeline::rhythm;
use crate::app::ui::{Ui, aria_bool, bold_name, format_run_time, rich, set_if_changed};
use kafka_playground::judge::{ClientImpactReport, ReportedClient};
use kafka_playground::lab::diagnosis::Cause;
use kafka_playground::scene::summary::{ImpactTracker, describe_faults_at, latest_outage_start};
use kafka_playground::sim::Micros;
use kafka_playground::text::diagnosis::describe_cause;
use kafka_playground::text::{ReportLine, Word, client_lines, describe_shared_harm, loss_line, since_label};
use report::ReportView;
use std::rc::Rc;
use yew::prelude::*;

#[derive(Default)]
pub(crate) struct SummaryState {
    of: Of,
    summary: ImpactTracker,
    /// What the causes were found for. That means seeking in the run, so it is repeated only when a wait has doubled or ended.
    explained: (Micros, u64, Vec<(Micros, u32, bool)>),
    view: Rc<SummaryView>,
}

#[derive(Clone, Default, PartialEq)]
pub(crate) struct SummaryView {
    of: Of,
    /// The start time of the latest outage, and the commands that caused it.
    outage: Option<(AttrValue, AttrValue)>,
    report: ClientImpactReport,
    causes: Vec<Cause>,
    /// The results of the run's promises, if there are any to report.
    promised: Option<ReportView>,
}

impl SummaryState {
    pub(crate) fn set_range(&mut self, of: Of) {
        self.of = of;
    }

    /// Updates the summary up to the playhead.
    pub(crate) fn refresh(&mut self, screen: &mut Screen) {
        screen.run.overlay.rhythm = None;
        if screen.open.page != RailPage::Summary {
            return;
        }
        let review = screen.run.review();
        let (timeline, name) = (&screen.run.timeline, screen.run.name());
        screen.run.overlay.rhythm = review
            .as_ref()
            .map(|review| Rc::new(rhythm::build_activity_lanes(screen.ui.lang, &review.report, &timeline.axes.axis, timeline.width_px())));
        let lab = &screen.run.session.borrow().player.lab;
        // A live run discards its oldest commands, which invalidates stored command indexes.
        let outage =
            screen.run.outage.filter(|first| !lab.is_remote() && *first < lab.applied_count()).or_else(|| latest_outage_start(lab));
        let first = outage.filter(|_| self.of == Of::Outage).unwrap_or(0);
        let Some(report) = self.summary.updated_report(lab, first) else { return };
        let began = outage.and_then(|index| lab.commands().get(index));
        let began = began.map(|recorded| (format_run_time(recorded.when.at).into(), describe_faults_at(lab, outage.unwrap_or(0)).into()));
        let promised = review.map(|review| report::build_view(screen.ui.lang, &review, lab.world(), &name));
        let outages = report.longest_outages().into_iter().map(|(_, wait)| (wait.from, wait.duration().ilog2(), wait.is_ongoing));
        let harm = (report.since, report.lost_count(), outages.collect());
        let causes = if self.explained == harm { self.view.causes.clone() } else { lab.causes_in(&report) };
        self.explained = harm;
        set_if_changed(&mut self.view, SummaryView { of: self.of, outage: began, report, causes, promised });
    }

    /// Renders the panel.
    pub(crate) fn view(&self, ui: &Ui) -> Html {
        let view = &self.view;
        let choice = |of: Of, words: String| {
            html! { <button type="button" aria-pressed={aria_bool(view.of == of)} onclick={ui.callback(Act::Summary(of))}>{ words }</button> }
        };
        html! {
            <section class="panel summary">
                if let Some(promised) = &view.promised {
                    { ui.panel_header_with_text(&promised.title) }
                    { report::view(ui, promised) }
                    <h3>{ ui.translate(Word::Summary) }</h3>
                } else {
                    { ui.panel_header(Word::Summary, Html::default()) }
                }
                if let Some((at, _)) = &view.outage {
                    <div class="segmented" role="group" aria-label={ui.translate(Word::Summary)}>
                        { choice(Of::Outage, since_label(ui.lang, at)) }
                        { choice(Of::Run, ui.translate(Word::WholeRun).to_owned()) }
                    </div>
                    if view.of == Of::Outage {
                        <p class="dim"><code>{ view.outage.as_ref().map(|(_, command)| command) }</code></p>
                    }
                }
                { client_impacts(ui, &view.report, &view.causes) }
            </section>
        }
    }
}

/// Renders the effects on each client, listed by client name, and then their causes.
fn client_impacts(ui: &Ui, report: &ClientImpactReport, causes: &[Cause]) -> Html {
    let line = |ReportLine { text: said, is_trouble }: ReportLine| html! { <dd class={is_trouble.then_some("bad")}>{ rich(&said) }</dd> };
    let kind = |client: &ReportedClient| match client {
        ReportedClient::Producer(_) => Word::Producer,
        ReportedClient::Group(_) => Word::Group,
        ReportedClient::Consumer(_) => Word::Consumer,
    };
    let losses = loss_line(ui.lang, report);
    html! {
        <div class="account">
            <p class={losses.is_trouble.then_some("bad")}><b>{ rich(&losses.text) }</b></p>
            for harm in describe_shared_harm(ui.lang, report) {
                <p class="bad">{ rich(&harm) }</p>
            }
            <dl>
                for client in report.top_level_clients() {
                    <dt><span class="dim">{ ui.translate(kind(&client.client)) }</span>{ " " }{ bold_name(&client.name) }</dt>
                    { for client_lines(ui.lang, client).into_iter().map(line) }
                }
            </dl>
            for cause in causes {
                <p>{ rich(&describe_cause(ui.lang, cause, &[])) }</p>
            }
        </div>
    }
}

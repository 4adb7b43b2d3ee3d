//! The open question's panel in the rail. Before the answer, it lists the commands so far. After the answer, it offers other values to try
//! and lists the causes of the outcome.

use super::QuestionPhase;
use super::foot::navigation_buttons;
use super::trials::{TrialsView, trials_section};
use crate::app::act::{Act, QuestionAct};
use crate::app::stage::why::{ChainLine, render_row};
use crate::app::ui::{Ui, icon, rich};
use kafka_playground::lab::change::Change;
use kafka_playground::text::twin::side_by_side_button_label;
use kafka_playground::text::{Rich, Word, question_number_label};
use std::rc::Rc;
use yew::prelude::*;

/// The open question's data for the rail panel and for the footer.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct QuestionView {
    /// The question's 1-based position in the list, or 0 for the question about the user's own run.
    pub(crate) number: usize,
    pub(crate) total: usize,
    /// The question's title, or `None` while the title could reveal the answer.
    pub(crate) title: Option<Rich>,
    /// The explanation shown before the question.
    pub(crate) intro: Option<Rich>,
    pub(crate) caption: Rich,
    pub(crate) options: Vec<Rich>,
    pub(crate) phase: QuestionPhase,
    pub(crate) guess: Option<usize>,
    /// The index of the correct option, once the question is decided.
    pub(crate) right: Option<usize>,
    /// Feedback on the user's wrong guess.
    pub(crate) comment: Option<Rich>,
    /// The one-sentence takeaway.
    pub(crate) takeaway: Rich,
    /// The numbered steps that the panel, the scene and the timeline show. They are the scenario's commands until the answer is known, and
    /// the causes of the outcome afterwards.
    pub(crate) steps: Rc<Vec<ChainLine>>,
    pub(crate) has_next: bool,
    pub(crate) trials: Option<TrialsView>,
    /// The changed setting of a twin run that the user can open side by side, if the question offers one.
    pub(crate) twin: Option<Change>,
    /// Whether the displayed run is the question's original run rather than a "Try it" variant.
    pub(crate) is_own_run: bool,
}

#[derive(PartialEq, Properties)]
pub(crate) struct PanelProps {
    pub(crate) ui: Ui,
    pub(crate) view: Rc<QuestionView>,
    /// The chain of causes of the outcome.
    pub(crate) why: Rc<Vec<ChainLine>>,
}

#[function_component]
pub(crate) fn QuestionPanel(PanelProps { ui, view, why }: &PanelProps) -> Html {
    html! {
        <section class="panel question">
            <header>
                <h2 class="kicker">{ question_number_label(ui.lang, view.number, view.total) }</h2>
                { ui.icon_button("x", Word::LeaveForNow, Act::Questions(QuestionAct::Leave)) }
            </header>
            if view.phase == QuestionPhase::Decided {
                { experiments(ui, view, why) }
            } else if !view.steps.is_empty() {
                <h3>{ ui.translate(Word::SoFar) }</h3>
                <ol class="chain">{ for view.steps.iter().enumerate().map(|line| render_row(ui, line)) }</ol>
            }
        </section>
    }
}

/// Renders the options for exploring further once the answer is known.
fn experiments(ui: &Ui, view: &QuestionView, why: &[ChainLine]) -> Html {
    html! {
        <>
            if let Some(view) = &view.trials {
                { trials_section(ui, view) }
            }
            if let Some(change) = &view.twin {
                <button type="button" class="button question-twin" onclick={ui.callback(Act::Compare(Some(change.clone())))}>
                    { icon("compare") }<span>{ rich(&side_by_side_button_label(ui.lang, change)) }</span>
                </button>
            }
            if !why.is_empty() {
                <details class="question-trace">
                    <summary>{ ui.translate(Word::StepByStep) }</summary>
                    <ol class="chain" aria-label={ui.translate(Word::StepByStep)}>{ for why.iter().enumerate().map(|line| render_row(ui, line)) }</ol>
                </details>
            }
            // A "Try it" run shows a normal caption instead of the question's footer, so repeat the footer's buttons here.
            if !view.is_own_run {
                { navigation_buttons(ui, view.has_next) }
            }
        </>
    }
}

//! The open question in the rail: the story up to where it asks; then other values to try, and the steps that led to the outcome.

use super::Phase;
use super::foot::onward;
use super::trials::{TrialsView, trials};
use crate::app::act::{Act, Questions};
use crate::app::stage::why::{Line, row};
use crate::app::ui::{Ui, icon, rich};
use kafka_playground::lab::change::Change;
use kafka_playground::text::twin::see_beside;
use kafka_playground::text::{Rich, Word, question_of};
use std::rc::Rc;
use yew::prelude::*;

/// The open question as both of its panels show it.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct AskedView {
    /// Its place in the list, and how many there are; 0 for the one about the person's own run.
    pub(crate) number: usize,
    pub(crate) total: usize,
    /// None as long as it could give the answer away.
    pub(crate) title: Option<Rich>,
    /// What is taught before the question is asked.
    pub(crate) intro: Option<Rich>,
    pub(crate) caption: Rich,
    pub(crate) options: Vec<Rich>,
    pub(crate) phase: Phase,
    pub(crate) guess: Option<usize>,
    /// What proved right, once that is decided.
    pub(crate) right: Option<usize>,
    /// A word about the mistake that was made.
    pub(crate) comment: Option<Rich>,
    /// The sentence to remember.
    pub(crate) core: Rich,
    /// The commands of the story so far, then what led to the outcome: numbered on the scene and on the timeline too.
    pub(crate) steps: Rc<Vec<Line>>,
    pub(crate) has_next: bool,
    pub(crate) trials: Option<TrialsView>,
    /// What is different in the run that can be seen beside this one.
    pub(crate) twin: Option<Change>,
    /// The run is the question's own, not one of "Try it".
    pub(crate) is_own_run: bool,
}

#[derive(PartialEq, Properties)]
pub(crate) struct PanelProps {
    pub(crate) ui: Ui,
    pub(crate) view: Rc<AskedView>,
    /// The chain that led to the outcome.
    pub(crate) why: Rc<Vec<Line>>,
}

#[function_component]
pub(crate) fn Panel(PanelProps { ui, view, why }: &PanelProps) -> Html {
    html! {
        <section class="panel question">
            <header>
                <h2 class="kicker">{ question_of(ui.lang, view.number, view.total) }</h2>
                { ui.icon_button("x", Word::LeaveForNow, Act::Questions(Questions::Leave)) }
            </header>
            if view.phase == Phase::Decided {
                { experiments(ui, view, why) }
            } else if !view.steps.is_empty() {
                <h3>{ ui.say(Word::SoFar) }</h3>
                <ol class="chain">{ for view.steps.iter().enumerate().map(|line| row(ui, line)) }</ol>
            }
        </section>
    }
}

/// What there is to explore once the answer is known.
fn experiments(ui: &Ui, view: &AskedView, why: &[Line]) -> Html {
    html! {
        <>
            if let Some(view) = &view.trials {
                { trials(ui, view) }
            }
            if let Some(change) = &view.twin {
                <button type="button" class="button question-twin" onclick={ui.act(Act::Compare(Some(change.clone())))}>
                    { icon("compare") }<span>{ rich(&see_beside(ui.lang, change)) }</span>
                </button>
            }
            if !why.is_empty() {
                <details class="question-trace">
                    <summary>{ ui.say(Word::StepByStep) }</summary>
                    <ol class="chain" aria-label={ui.say(Word::StepByStep)}>{ for why.iter().enumerate().map(|line| row(ui, line)) }</ol>
                </details>
            }
            // Under a run of "Try it" stands its caption, not the question with its buttons.
            if !view.is_own_run {
                { onward(ui, view.has_next) }
            }
        </>
    }
}

//! "Try it": reruns the question with other parameter values and shows one cell per combination.

use crate::app::act::{Act, QuestionAct};
use crate::app::ui::arrow_keys::move_focus_by_arrow_key;
use crate::app::ui::{Ui, aria_bool, rich};
use kafka_playground::question::{AxisChoice, DeliveryResult, Question, VariantRun};
use kafka_playground::text::{Lang, Rich, Word, variant_name};
use std::rc::Rc;
use yew::prelude::*;

/// The maximum number of cases in a list. Any larger number of cases is shown as a grid.
const MAX_LISTED_CASES: usize = 4;

/// Each combination of values, with its result once it has been run.
pub(super) struct Trials(Vec<(AxisChoice, Option<VariantRun>)>);

impl Trials {
    pub(super) fn for_question(question: &Question) -> Trials {
        let choices = question.choices().map(|choice| (choice, None));
        Trials(if question.axes().is_empty() { Vec::new() } else { choices.collect() })
    }

    /// Runs the next case. Returns false if all are done.
    pub(super) fn run_one(&mut self, question: &Question) -> bool {
        let next = self.0.iter().position(|(_, square)| square.is_none());
        let Some((choice, square)) = next.and_then(|next| self.0.get_mut(next)) else { return false };
        match question.run_variant(*choice) {
            Ok(done) => *square = Some(done),
            // Built-in questions are checked in advance. For other questions, drop a case that fails to run.
            Err(_) => _ = self.0.remove(next.unwrap_or_default()),
        }
        true
    }

    pub(super) fn result(&self, choice: AxisChoice) -> Option<&VariantRun> {
        self.0.iter().find(|(of, _)| *of == choice)?.1.as_ref()
    }
}

/// The data shown for one "Try it" case.
#[derive(Clone, Debug, PartialEq)]
struct TrialView {
    choice: AxisChoice,
    /// What happened to the records in this case, or `None` until the case has been run.
    ending: Option<DeliveryResult>,
    /// The correct answer for this case.
    option: Option<Rich>,
    name: Rc<str>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct TrialsView {
    title: Rich,
    /// The labels of the parameters that the columns and the rows vary.
    axes: Vec<Rich>,
    /// The column headings. In a grid, a unit that is common to all headings is omitted.
    columns: Vec<Rc<str>>,
    rows: Vec<Rc<str>>,
    cases: Vec<TrialView>,
    shown: AxisChoice,
}

impl TrialsView {
    pub(super) fn build(lang: Lang, question: &Question, trials: &Trials, shown: AxisChoice) -> Option<TrialsView> {
        let values = |axis: usize| question.axes().get(axis).map(|axis| &axis.values[..]).unwrap_or_default();
        let words = |key: &str| question.wording(lang).get(key);
        let square = |(choice, square): &(AxisChoice, Option<VariantRun>)| {
            let values = [1, 0].into_iter().filter_map(|axis| values(axis).get(choice[axis]).map(String::as_str));
            let (ending, option) = square.as_ref().map_or((None, None), |done| (Some(done.ending), done.option));
            let name = variant_name(lang, &values.collect::<Vec<_>>().join(", "), ending.map(|ending| ending.label(lang)));
            TrialView { choice: *choice, ending, option: option.map(|option| question.option_label(lang, option)), name: name.into() }
        };
        let is_listed = trials.0.len() <= MAX_LISTED_CASES;
        let (columns, unit) =
            if is_listed { (values(0).iter().map(|value| value.as_str().into()).collect(), "") } else { without_unit(values(0)) };
        let across = words("across").map(|words| if unit.is_empty() { words } else { words.append(Rich::plain(&format!(" ({unit})"))) });
        Some(TrialsView {
            title: words("try")?,
            axes: across.into_iter().chain(words("down")).collect(),
            columns,
            rows: values(1).iter().map(|value| value.as_str().into()).collect(),
            cases: trials.0.iter().map(square).collect(),
            shown,
        })
    }
}

/// Strips the unit that all values share, and returns the bare numbers and that unit.
fn without_unit(values: &[String]) -> (Vec<Rc<str>>, &str) {
    let unit = values.first().map_or("", |value| value.trim_start_matches(|c: char| c.is_ascii_digit()));
    let bare: Option<Vec<Rc<str>>> =
        values.iter().map(|value| value.strip_suffix(unit).filter(|bare| bare.parse::<u64>().is_ok()).map(Rc::from)).collect();
    bare.map_or_else(|| (values.iter().map(|value| value.as_str().into()).collect(), ""), |bare| (bare, unit))
}

pub(super) fn trials_section(ui: &Ui, view: &TrialsView) -> Html {
    let is_listed = view.cases.len() <= MAX_LISTED_CASES;
    html! {
        <>
            <h3>{ rich(&view.title) }</h3>
            { if is_listed { list(ui, view) } else { grid(ui, view) } }
        </>
    }
}

/// Renders a few cases as a list, each with its values and its correct answer.
fn list(ui: &Ui, view: &TrialsView) -> Html {
    let heads: Vec<String> = view.axes.iter().map(Rich::text).collect();
    let values = |of: AxisChoice| {
        [view.columns.get(of[0]), view.rows.get(of[1])].into_iter().flatten().map(|value| &**value).collect::<Vec<_>>().join(", ")
    };
    html! {
        <>
            <p class="trials-axis">{ heads.join(", ") }</p>
            <ul class="trials-list">
                for square in &view.cases {
                    <li>
                        <button type="button" aria-pressed={aria_bool(square.choice == view.shown)} disabled={square.ending.is_none()} aria-busy={aria_bool(square.ending.is_none())} onclick={ui.callback(Act::Questions(QuestionAct::Try(square.choice)))}>
                            <code>{ values(square.choice) }</code>
                            <span>{ square.option.as_ref().map(rich) }</span>
                            { ending_label(ui, square.ending) }
                        </button>
                    </li>
                }
            </ul>
        </>
    }
}

/// Renders many cases as a grid. The arrow keys move between cells.
fn grid(ui: &Ui, view: &TrialsView) -> Html {
    let square = |square: &TrialView| {
        let choice = square.choice;
        let is_shown = choice == view.shown;
        html! {
            <td>
                <button
                    type="button"
                    data-roam="true"
                    class={ending_class(square.ending)}
                    tabindex={if is_shown { "0" } else { "-1" }}
                    aria-label={square.name.clone()}
                    title={square.name.clone()}
                    aria-pressed={aria_bool(is_shown)}
                    aria-busy={aria_bool(square.ending.is_none())}
                    onclick={ui.callback(Act::Questions(QuestionAct::Try(choice)))}
                >
                    { square.ending.map(glyph) }
                </button>
            </td>
        }
    };
    let row = |(at, squares): (usize, &[TrialView])| {
        html! { <tr><th scope="row"><code>{ view.rows.get(at).map(|row| row.to_string()) }</code></th>{ for squares.iter().map(square) }</tr> }
    };
    let mut endings: Vec<DeliveryResult> = view.cases.iter().filter_map(|square| square.ending).collect();
    endings.sort();
    endings.dedup();
    html! {
        <>
            <p class="trials-axis">{ view.axes.first().map(rich) }</p>
            <table class="trials-grid roam" onkeydown={move_focus_by_arrow_key}>
                <thead>
                    <tr>
                        <td>{ view.axes.get(1).map(rich) }</td>
                        for column in &view.columns {
                            <th scope="col" class="num">{ &**column }</th>
                        }
                    </tr>
                </thead>
                <tbody>{ for view.cases.chunks(view.columns.len().max(1)).enumerate().map(row) }</tbody>
            </table>
            <p class="trials-key">
                for ending in endings {
                    <span><i class={ending_class(Some(ending))}>{ glyph(ending) }</i>{ ending.label(ui.lang) }</span>
                }
                <span><i class="trials-here" />{ ui.translate(Word::ThisRun) }</span>
            </p>
        </>
    }
}

fn ending_class(ending: Option<DeliveryResult>) -> &'static str {
    match ending {
        None => "ending-running",
        Some(DeliveryResult::Kept) => "ending-kept",
        Some(DeliveryResult::LostAfterAck | DeliveryResult::Gone) => "ending-lost",
        Some(DeliveryResult::OrderChanged | DeliveryResult::Unanswered | DeliveryResult::Failed(_)) => "ending-odd",
    }
}

fn glyph(ending: DeliveryResult) -> Html {
    let path = match ending {
        DeliveryResult::Kept => return Html::default(),
        DeliveryResult::OrderChanged => "M1.500 3.400h6M6 1.800l1.600 1.600L6 5M8.500 6.800h-6M4 5.200L2.400 6.800 4 8.400",
        DeliveryResult::Unanswered => "M2 5h.01M5 5h.01M8 5h.01",
        DeliveryResult::Failed(_) => "M5 1.500v4.500M5 8.500v.01",
        DeliveryResult::LostAfterAck | DeliveryResult::Gone => "M2 2l6 6m0-6l-6 6",
    };
    html! { <svg viewBox="0 0 10 10" aria-hidden="true"><path d={path} /></svg> }
}

/// Renders a case's outcome as text.
fn ending_label(ui: &Ui, ending: Option<DeliveryResult>) -> Html {
    let words = ending.map_or(ui.translate(Word::Running), |ending| ending.label(ui.lang));
    html! { <small class={ending_class(ending)}>{ words }</small> }
}

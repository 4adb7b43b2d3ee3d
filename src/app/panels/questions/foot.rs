//! Renders the open question below the scene, in place of the caption and legend. It shows the introduction and the question first, and
//! later the answer and its explanation.

use super::QuestionPhase;
use super::panel::QuestionView;
use crate::app::act::{Act, QuestionAct, RailPage, SheetSize, TimeAct};
use crate::app::ui::{Ui, focus, icon, rich, rich_with_tooltips};
use kafka_playground::text::{Rich, Word, question_number_label};
use std::rc::Rc;
use yew::prelude::*;

#[derive(PartialEq, Properties)]
pub(crate) struct FootProps {
    pub(crate) ui: Ui,
    pub(crate) view: Rc<QuestionView>,
    /// The caption element.
    pub(crate) place: NodeRef,
}

#[function_component]
pub(crate) fn QuestionFooter(FootProps { ui, view, place }: &FootProps) -> Html {
    // Focus the caption, so that the keyboard shortcuts for answers work and a screen reader continues from the question or the result.
    let caption = place.clone();
    use_effect_with((view.number, view.phase), move |(number, _)| {
        if *number > 0 {
            focus(&caption);
        }
    });
    let answer = |(index, label): (usize, &Rich)| {
        let is_guess = view.guess == Some(index);
        if view.phase == QuestionPhase::Asking {
            let onclick = ui.callback(Act::Questions(QuestionAct::Guess(index)));
            return html! {
                <button type="button" class="button" {onclick}><kbd aria-hidden="true">{ index + 1 }</kbd><span>{ rich(label) }</span></button>
            };
        }
        let is_right = view.right == Some(index);
        html! {
            <span class={classes!("button", is_guess.then_some("is-yours"), is_right.then_some("is-right"))} data-right={is_right.then_some("true")}>
                if is_right {
                    { icon("check") }<span class="visually-hidden">{ ui.translate(Word::Happened) }</span>
                }
                if is_guess {
                    <b class="question-yours">{ ui.translate(Word::YourGuess) }{ ":" }</b>
                }
                <span>{ rich(label) }</span>
            </span>
        }
    };
    let is_told = view.phase == QuestionPhase::Decided;
    let phase = match view.phase {
        QuestionPhase::Asking => "asks",
        QuestionPhase::Playing => "plays",
        QuestionPhase::Decided => "decided",
    };
    let is_own = view.number == 0;
    let play = html! {
        <button type="button" class="button" onclick={ui.callback(Act::Time(TimeAct::Toggle))}>{ icon("play") }{ ui.translate(Word::LetTimeRun) }</button>
    };
    let note =
        |label: Word, text: &Rich| html! { <p class="question-note"><b>{ ui.translate(label) }</b>{ " " }{ rich_with_tooltips(text) }</p> };
    html! {
        <div class={classes!("stage-foot", "question-foot", is_told.then_some("is-decided"), (!is_own).then_some("is-listed"))} data-question={phase}>
            if !is_own {
                <h2 class="question-heading">
                    <span>{ question_number_label(ui.lang, view.number, view.total) }</span>
                    if let Some(title) = &view.title {
                        <b data-title="true">{ rich(title) }</b>
                    }
                </h2>
            }
            <div class="question-text">
                if let Some(intro) = view.intro.as_ref().filter(|_| view.phase == QuestionPhase::Asking) {
                    <p class="question-note" data-intro="true">{ rich_with_tooltips(intro) }</p>
                }
                <p ref={place} class="caption" data-caption="true" tabindex="-1">{ rich_with_tooltips(&view.caption) }</p>
                if let Some(comment) = &view.comment {
                    { note(Word::AboutYourGuess, comment) }
                }
                if is_told && !is_own {
                    { note(Word::Remember, &view.takeaway) }
                }
            </div>
            <div class="question-answers" role="group" aria-label={ui.translate(Word::YourGuess)}>
                { for view.options.iter().enumerate().map(answer) }
                if view.phase == QuestionPhase::Asking && view.options.is_empty() {
                    { play }
                } else if is_told && is_own {
                    { play }
                    <button type="button" class="button" onclick={ui.callback(Act::Open(RailPage::Questions))}>{ ui.translate(Word::MoreQuestions) }</button>
                } else if is_told {
                    { navigation_buttons(ui, view.has_next) }
                }
            </div>
            <div class="question-leave">{ links(ui, view) }</div>
        </div>
    }
}

/// Renders the buttons for asking the question again and for going to the next one.
pub(super) fn navigation_buttons(ui: &Ui, has_next: bool) -> Html {
    let again = ui.translate(Word::AskAgain);
    let (next, act) = if has_next { (Word::NextQuestion, QuestionAct::Next) } else { (Word::BackToMyRun, QuestionAct::Leave) };
    html! {
        <div class="question-next">
            <button type="button" class="button" aria-label={again} title={again} onclick={ui.callback(Act::Questions(QuestionAct::Again))}>
                { icon("again") }
            </button>
            <button type="button" class="button is-primary" onclick={ui.callback(Act::Questions(act))}>{ ui.translate(next) }</button>
        </div>
    }
}

/// Renders three text buttons: continue without a guess, open the collapsed rail, and return to the previous run.
fn links(ui: &Ui, view: &QuestionView) -> Html {
    let link = |class: Option<&'static str>, word: Word, act: Act| {
        html! { <button type="button" class={classes!("link-button", class)} onclick={ui.callback(act)}>{ ui.translate(word) }</button> }
    };
    html! {
        <>
            if view.phase == QuestionPhase::Asking && !view.options.is_empty() {
                { link(None, Word::WithoutGuess, Act::Time(TimeAct::Toggle)) }
            }
            if view.number > 0 && (view.phase == QuestionPhase::Decided || view.phase == QuestionPhase::Asking && !view.steps.is_empty()) {
                { link(Some("question-more"), Word::LookCloser, Act::Sheet(SheetSize::Half)) }
            }
            if view.phase != QuestionPhase::Decided || view.has_next {
                { link(None, Word::LeaveForNow, Act::Questions(QuestionAct::Leave)) }
            }
        </>
    }
}

//! The console component: an input field for scenario lines, and their output.

use crate::app::act::Act;
use crate::app::ui::{Ui, icon, rich};
use js_sys::Reflect;
use kafka_playground::lab::is_complete_scenario;
use kafka_playground::scenario::error::LineError;
use kafka_playground::scene::complete::{Completion, complete};
use kafka_playground::scene::view::ClusterView;
use kafka_playground::text::{Word, describe_line_error};
use std::rc::Rc;
use wasm_bindgen::JsCast;
use web_sys::{DataTransfer, HtmlElement, HtmlInputElement};
use yew::html::Scope;
use yew::prelude::*;

const MAX_COMPLETIONS: usize = 20;

/// A line in the console's history.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ConsoleLine {
    pub(crate) number: u64,
    pub(crate) line: Rc<str>,
    /// The line's output, or `None` if the simulation has not produced it yet.
    pub(crate) answer: Option<Rc<str>>,
}

/// Why the last line was rejected.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ConsoleError {
    pub(crate) error: LineError,
    /// A suggested correction of the line.
    pub(crate) suggestion: Option<Rc<str>>,
}

#[derive(PartialEq, Properties)]
pub(crate) struct ConsoleProps {
    pub(crate) ui: Ui,
    /// The last lines, oldest first.
    pub(crate) lines: Rc<Vec<ConsoleLine>>,
    /// The error for the line in the input field.
    pub(crate) error: Option<Rc<ConsoleError>>,
    /// The cluster whose node and topic names are offered for tab completion.
    pub(crate) cluster: Rc<ClusterView>,
}

pub(crate) enum ConsoleMsg {
    /// The user pressed Enter or the submit button.
    Enter,
    /// Recall the previous line from the history, like ↑ in a shell.
    Earlier,
    /// Recall the next line from the history.
    Later,
    /// Replace the content of the input field.
    Replace(Rc<str>),
    /// Apply a tab completion.
    Complete(Completion),
    /// The line in the field changed.
    Typed,
    /// Hide the output.
    Close,
}

pub(crate) struct Console {
    field: NodeRef,
    answers: NodeRef,
    /// How many lines back in the history the user has gone with the arrow keys, or 0 if no line is recalled.
    recalled: usize,
    /// The candidates from the last tab completion.
    choices: Vec<String>,
    /// Whether the next render must scroll to the newest line or its output.
    needs_scroll: bool,
    /// The number of the newest line whose output the user has hidden.
    closed: u64,
}

impl Console {
    fn input(&self) -> Option<HtmlInputElement> {
        self.field.cast()
    }

    /// Puts the history entry from `back` lines ago into the input field.
    fn recall(&mut self, lines: &[ConsoleLine], input: &HtmlInputElement, back: usize) {
        self.recalled = back.min(lines.len());
        let line = lines.get(lines.len() - self.recalled);
        input.set_value(line.map_or("", |line| &line.line));
    }
}

impl Component for Console {
    type Message = ConsoleMsg;
    type Properties = ConsoleProps;

    fn create(_: &Context<Self>) -> Self {
        Console { field: NodeRef::default(), answers: NodeRef::default(), recalled: 0, choices: Vec::new(), needs_scroll: false, closed: 0 }
    }

    fn update(&mut self, ctx: &Context<Self>, msg: ConsoleMsg) -> bool {
        let Some(input) = self.input() else { return false };
        let props = ctx.props();
        if matches!(msg, ConsoleMsg::Close) {
            self.closed = props.lines.last().map_or(0, |line| line.number);
            return true;
        }
        let had_choices = !std::mem::take(&mut self.choices).is_empty();
        match msg {
            ConsoleMsg::Enter => {
                let line = input.value();
                if !line.trim().is_empty() {
                    self.recalled = 0;
                    props.ui.on.emit(Act::Line(line.into()));
                }
            }
            ConsoleMsg::Earlier => self.recall(&props.lines, &input, self.recalled + 1),
            ConsoleMsg::Later => self.recall(&props.lines, &input, self.recalled.saturating_sub(1)),
            ConsoleMsg::Replace(line) => {
                input.set_value(&line);
                let _ = input.focus();
            }
            ConsoleMsg::Complete(completion) => {
                input.set_value(&completion.line);
                self.choices = completion.choices;
            }
            ConsoleMsg::Typed | ConsoleMsg::Close => {}
        }
        had_choices || !self.choices.is_empty()
    }

    /// Clears the input field once its line is accepted. A rejected line stays so that the user can correct it.
    fn changed(&mut self, ctx: &Context<Self>, old: &ConsoleProps) -> bool {
        let newest = |props: &ConsoleProps| props.lines.last().map(|line| line.number);
        if newest(ctx.props()) != newest(old)
            && let (Some(input), Some(line)) = (self.input(), ctx.props().lines.last())
            && input.value() == *line.line
        {
            input.set_value("");
        }
        self.needs_scroll = ctx.props().lines.last() != old.lines.last();
        true
    }

    /// Scrolls to the start of the newest output, so that long output is read from the top.
    fn rendered(&mut self, _: &Context<Self>, _: bool) {
        if std::mem::take(&mut self.needs_scroll)
            && let Some(answers) = self.answers.cast::<HtmlElement>()
            && let Some(newest) = answers.first_element_child().and_then(|newest| newest.dyn_into::<HtmlElement>().ok())
        {
            answers.set_scroll_top(newest.offset_top() - answers.offset_top());
        }
    }

    fn view(&self, ctx: &Context<Self>) -> Html {
        let ConsoleProps { ui, lines, error, cluster } = ctx.props();
        let names = cluster.producers.first().zip(cluster.topics.first());
        let example = names.map(|(producer, topic)| format!("produce {} {} key=apple value=1", producer.name, topic.name));
        let onsubmit = ctx.link().callback(|event: SubmitEvent| {
            event.prevent_default();
            ConsoleMsg::Enter
        });
        // The input field holds a single line, so a pasted multi-line scenario is submitted directly.
        let onpaste = ui.filter_callback(|event: Event| {
            let pasted = Reflect::get(&event, &"clipboardData".into()).ok()?.dyn_into::<DataTransfer>().ok()?.get_data("text").ok()?;
            let is_scenario = pasted.trim().contains('\n') && is_complete_scenario(&pasted);
            is_scenario.then(|| {
                event.prevent_default();
                Act::Line(pasted.into())
            })
        });
        let (cluster, choices) = (cluster.clone(), self.choices.clone());
        let onkey = move |event| key(&event, &cluster, &choices);
        html! {
            <section class="console" aria-label={ui.translate(Word::Console)}>
                if lines.last().is_some_and(|line| line.number > self.closed) {
                    <ol ref={&self.answers} class="console-answers" tabindex="0" aria-label={ui.translate(Word::Console)}>
                        { for lines.iter().rev().filter(|line| line.number > self.closed).map(|line| history_entry(ui, line)) }
                    </ol>
                    <button
                        type="button"
                        class="icon-button"
                        aria-label={ui.translate(Word::Close)}
                        title={ui.translate(Word::Close)}
                        onclick={ctx.link().callback(|_| ConsoleMsg::Close)}
                    >
                        { icon("x") }
                    </button>
                }
                if let Some(error) = error {
                    { error_view(ui, ctx.link(), error) }
                }
                if !self.choices.is_empty() {
                    <p class="console-choices" role="status">
                        { for self.choices.iter().take(MAX_COMPLETIONS).map(|word| html! { <><code>{ word }</code>{ " " }</> }) }
                        { if self.choices.len() > MAX_COMPLETIONS { "…" } else { "" } }
                    </p>
                }
                <form class="console-form" {onsubmit}>
                    <span class="console-prompt" aria-hidden="true">{ "›" }</span>
                    <input
                        ref={&self.field}
                        class="console-field mono"
                        id="console"
                        autocomplete="off"
                        autocapitalize="off"
                        spellcheck="false"
                        aria-label={ui.translate(Word::ConsoleLine)}
                        aria-invalid={error.is_some().then_some("true")}
                        aria-describedby={error.is_some().then_some("console-error")}
                        placeholder={example}
                        oninput={ctx.link().callback(|_| ConsoleMsg::Typed)}
                        onkeydown={ctx.link().batch_callback(onkey)}
                        {onpaste}
                    />
                    <button class="icon-button" aria-label={ui.translate(Word::SendLine)}>{ icon("enter") }</button>
                </form>
            </section>
        }
    }
}

fn key(event: &KeyboardEvent, cluster: &ClusterView, choices: &[String]) -> Option<ConsoleMsg> {
    match event.key().as_str() {
        "Tab" if !event.shift_key() => {
            let line = event.target()?.dyn_into::<HtmlInputElement>().ok()?.value();
            let completion = complete(&line, cluster);
            // If there is nothing new to complete or list, let Tab move the focus as usual.
            if completion.line == line && (completion.choices.is_empty() || completion.choices == choices) {
                return None;
            }
            event.prevent_default();
            Some(ConsoleMsg::Complete(completion))
        }
        "ArrowUp" => Some(ConsoleMsg::Earlier),
        "ArrowDown" => Some(ConsoleMsg::Later),
        "Escape" => {
            let _ = event.target()?.dyn_into::<HtmlElement>().ok()?.blur();
            Some(ConsoleMsg::Close)
        }
        _ => None,
    }
}

fn history_entry(ui: &Ui, line: &ConsoleLine) -> Html {
    html! {
        <li key={line.number}>
            <code>{ &*line.line }</code>
            if let Some(answer) = &line.answer {
                <pre>{ &**answer }</pre>
            } else {
                <i>{ ui.translate(Word::Pending) }</i>
            }
        </li>
    }
}

fn error_view(ui: &Ui, link: &Scope<Console>, error: &ConsoleError) -> Html {
    let instead = |line: &Rc<str>| {
        let replacement = line.clone();
        let onclick = link.callback(move |_| ConsoleMsg::Replace(replacement.clone()));
        html! { <>{ " " }<button type="button" class="text-button" {onclick}><code>{ &**line }</code></button></> }
    };
    html! { <p class="console-error" id="console-error" role="alert">{ rich(&describe_line_error(ui.lang, &error.error)) }{ error.suggestion.as_ref().map(instead) }</p> }
}

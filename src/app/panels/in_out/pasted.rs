//! The paste area of the import view: the text field, each line's parse result, a summary, and the load button.

use crate::app::act::Act;
use crate::app::ui::{Ui, aria_bool, icon, rich};
use kafka_playground::paste::{LineStatus, PasteError, PastedCluster, PastedLine};
use kafka_playground::text::{Word, in_out};
use wasm_bindgen::JsCast;
use web_sys::HtmlTextAreaElement;
use yew::prelude::*;

/// The maximum number of valid lines that are shown. More would only slow down rendering.
const MAX_SHOWN_LINES: usize = 240;
/// The maximum number of summary entries shown per category.
const MAX_REMARKS: usize = 12;

const EXAMPLE: &str = "Topic: orders  PartitionCount: 4  ReplicationFactor: 3  Configs: min.insync.replicas=2";

pub(super) fn paste_field(ui: &Ui, text: &AttrValue, place: &NodeRef) -> Html {
    let oninput = ui.filter_callback(|event: InputEvent| {
        let field = event.target()?.dyn_into::<HtmlTextAreaElement>().ok()?;
        Some(Act::Paste(field.value().into()))
    });
    html! {
        <textarea
            ref={place}
            class="mono"
            id="paste"
            spellcheck="false"
            autocomplete="off"
            autocapitalize="off"
            wrap="off"
            rows={if text.is_empty() { "9" } else { "3" }}
            aria-label={ui.translate(Word::PastedText)}
            aria-describedby="paste-why"
            placeholder={EXAMPLE}
            value={text}
            {oninput}
        />
    }
}

/// Renders every invalid line with its error, and the other lines up to `MAX_SHOWN_LINES`.
pub(super) fn parsed_lines(ui: &Ui, paste: &PastedCluster) -> Html {
    let mut rows = Vec::new();
    let mut left = 0;
    for (at, line) in paste.lines.iter().enumerate() {
        match &line.status {
            LineStatus::Wrong(problem) => {
                rows.push(row(at, line));
                rows.push(problem_row(ui, at, problem));
            }
            LineStatus::Blank => {}
            _ if rows.len() < MAX_SHOWN_LINES => rows.push(row(at, line)),
            _ => left += 1,
        }
    }
    html! {
        <ol class="pasted-lines" tabindex="0" aria-label={ui.translate(Word::PastedLines)}>
            { rows }
            if left > 0 {
                <li class="pasted-line"><span class="pasted-number" /><span /><span class="dim">{ in_out::and_more_label(ui.lang, left) }</span></li>
            }
        </ol>
    }
}

fn row(at: usize, line: &PastedLine) -> Html {
    let (class, mark) = match line.status {
        LineStatus::Wrong(_) => ("pasted-line bad", "✕"),
        LineStatus::LeftOut => ("pasted-line is-out", "–"),
        _ => ("pasted-line", "✓"),
    };
    let text = match &line.status {
        LineStatus::Wrong(problem) if !problem.found.is_empty() => underlined(&line.text, problem),
        _ => html! { &*line.text },
    };
    html! {
        <li {class}><span class="pasted-number num">{ at + 1 }</span><span class="pasted-mark">{ mark }</span><span class="pasted-text mono">{ text }</span></li>
    }
}

fn underlined(line: &str, problem: &PasteError) -> Html {
    let (before, rest) = line.split_at_checked(problem.at).unwrap_or((line, ""));
    let (found, after) = rest.split_at_checked(problem.found.len()).unwrap_or((rest, ""));
    html! { <>{ before }<u>{ found }</u>{ after }</> }
}

fn problem_row(ui: &Ui, at: usize, problem: &PasteError) -> Html {
    let mend = |instead: &String| {
        html! {
            <button type="button" class="text-button bordered" onclick={ui.callback(Act::CorrectLine(at))}>
                { ui.translate(Word::Mend) }{ " " }<code>{ instead }</code>
            </button>
        }
    };
    html! {
        <li class="pasted-error">
            <span>{ rich(&in_out::describe_paste_error(ui.lang, at + 1, problem)) }</span>
            { problem.suggestion.as_ref().map(mend) }
        </li>
    }
}

/// Renders the summary: the parsed brokers and topics, how the simulation will differ, and the partitions that failed to parse.
pub(super) fn summary(ui: &Ui, paste: &PastedCluster) -> Html {
    let lang = ui.lang;
    let brokers = (!paste.brokers.is_empty()).then(|| in_out::describe_brokers(lang, &paste.brokers));
    let voters = (!paste.voters.is_empty()).then(|| in_out::describe_voters(lang, paste.voters.len()));
    let topics = paste.topics.iter().map(|topic| in_out::describe_topic(lang, topic));
    let understood = brokers.into_iter().chain(voters).chain(topics);
    let unknown = paste.topics.iter().flat_map(|topic| {
        let partitions = topic.partitions.iter().filter(|partition| partition.state.is_none());
        partitions
            .map(|partition| in_out::describe_unknown_partition(lang, &format!("{}-{}", topic.name, partition.number), partition.line + 1))
    });
    html! {
        <ul class="understood-list">
            for said in understood.take(MAX_REMARKS) {
                <li>{ icon("check") }<span>{ rich(&said) }</span></li>
            }
            for remark in paste.remarks.iter().take(MAX_REMARKS) {
                <li><i>{ "i" }</i><span>{ rich(&in_out::describe_import_note(lang, remark)) }</span></li>
            }
            if paste.remarks.len() > MAX_REMARKS {
                <li><i /><span>{ in_out::and_more_label(lang, paste.remarks.len() - MAX_REMARKS) }</span></li>
            }
            for said in unknown.take(MAX_REMARKS) {
                <li class="bad">{ icon("x") }<span>{ rich(&said) }</span></li>
            }
        </ul>
    }
}

pub(super) fn load_button(ui: &Ui, paste: &PastedCluster, is_scenario: bool, refused: Option<&str>) -> Html {
    let why = if is_scenario && refused.is_none() {
        html! { ui.translate(Word::WholeScenario) }
    } else {
        rich(&in_out::describe_load_status(ui.lang, paste, refused))
    };
    html! {
        <div class="pasted-load">
            <button
                type="button"
                class="send-button"
                aria-describedby="paste-why"
                aria-disabled={aria_bool(!is_scenario && !paste.describes_cluster())}
                onclick={ui.callback(Act::Load)}
            >
                { ui.translate(Word::LoadCluster) }
            </button>
            <span id="paste-why">{ why }</span>
        </div>
    }
}

//! The list of questions. Each entry has a thumbnail of the cluster at the time of the question.

use super::{LoadError, QuestionsState};
use crate::app::act::{Act, QuestionAct};
use crate::app::ui::{Ui, icon};
use kafka_playground::question::index::{IndexEntry, IndexSection, ThumbnailCell};
use kafka_playground::saved::{QuestionProgress, QuestionStatus};
use kafka_playground::scene::path::svg_number;
use kafka_playground::text::{Word, answered_count_label};
use std::rc::Rc;
use yew::prelude::*;

#[derive(PartialEq, Properties)]
pub(crate) struct QuestionListProps {
    ui: Ui,
    lesson: Rc<Vec<IndexSection>>,
    sections: Rc<Vec<IndexSection>>,
    progress: Rc<QuestionProgress>,
    next: Option<Rc<str>>,
    trouble: Option<LoadError>,
}

impl QuestionsState {
    /// Renders the list of questions in the rail.
    pub(crate) fn list_panel(&self, ui: &Ui) -> Html {
        let (next, trouble) = (self.next_folder(), self.error.clone());
        html! { <QuestionList {ui} lesson={&self.lesson} sections={&self.shelf} progress={&self.progress} {next} {trouble} /> }
    }
}

#[function_component]
pub(crate) fn QuestionList(QuestionListProps { ui, lesson, sections, progress, next, trouble }: &QuestionListProps) -> Html {
    let entries = || sections.iter().flat_map(|section| &section.entries);
    let dot = |entry: &IndexEntry| {
        let class = if progress.is_answered(&entry.folder) { Some("is-on") } else { is_next(entry, next).then_some("is-next") };
        html! { <li {class} /> }
    };
    let section = |section: &IndexSection| {
        let answered = section.entries.iter().filter(|entry| progress.is_answered(&entry.folder)).count();
        html! {
            <>
                <h3>{ section.title(ui.lang) }<span class="num">{ answered }{ "/" }{ section.entries.len() }</span></h3>
                <ol>{ for section.entries.iter().map(|entry| row(ui, entry, progress, is_next(entry, next))) }</ol>
            </>
        }
    };
    let explain = |error: &LoadError| match error {
        LoadError::Invalid(mistake) => html! { <>{ ui.translate(Word::QuestionInvalid) }{ " " }<code>{ mistake.to_string() }</code></> },
        LoadError::QuestionNotFetched(name) if !sections.is_empty() && entries().all(|entry| *entry.folder != **name) => {
            html! { <>{ ui.translate(Word::QuestionUnknown) }{ " " }<code>{ &**name }</code></> }
        }
        LoadError::QuestionNotFetched(_) | LoadError::IndexNotFetched => html! { ui.translate(Word::QuestionUnavailable) },
    };
    html! {
        <section class="panel shelf">
            { ui.panel_header(Word::Questions, html! { <span class="kicker num">{ answered_count_label(ui.lang, progress.answered_count(), progress.total) }</span> }) }
            if let Some(trouble) = trouble {
                <p class="bad" role="alert">{ explain(trouble) }</p>
            }
            <ol class="shelf-progress" aria-hidden="true">{ for entries().map(dot) }</ol>
            <div class="shelf-list">{ for lesson.iter().chain(&**sections).map(section) }</div>
        </section>
    }
}

fn is_next(entry: &IndexEntry, next: &Option<Rc<str>>) -> bool {
    next.as_deref() == Some(&*entry.folder)
}

fn row(ui: &Ui, entry: &IndexEntry, progress: &QuestionProgress, is_next: bool) -> Html {
    let standing = progress.status(&entry.folder);
    let class = if standing == Some(QuestionStatus::Answered) { Some("is-answered") } else { is_next.then_some("is-next") };
    let state = match standing {
        Some(QuestionStatus::Answered) => {
            html! { <>{ icon("check") }<span class="visually-hidden">{ ui.translate(Word::Answered) }</span></> }
        }
        Some(QuestionStatus::Paused) => html! { ui.translate(Word::Waits) },
        None if is_next => html! { ui.translate(Word::Next) },
        None => Html::default(),
    };
    html! {
        <li {class}>
            <button type="button" data-folder={entry.folder.clone()} onclick={ui.callback(Act::Questions(QuestionAct::Open(entry.folder.as_str().into())))}>
                { picture(&entry.thumbnail) }<span>{ entry.title(ui.lang) }</span><span class="shelf-state">{ state }</span>
            </button>
        </li>
    }
}

/// Renders a thumbnail of brokers by partitions, or of group members by partitions. Questions from a lesson have none.
fn picture(rows: &[Vec<ThumbnailCell>]) -> Html {
    const SIZE: (f64, f64) = (38.0, 30.0);
    if rows.is_empty() {
        return html! { <span /> };
    }
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let step = (SIZE.0 / columns.max(1) as f64).min(SIZE.1 / rows.len().max(1) as f64).min(9.0);
    let (left, top) = ((SIZE.0 - step * columns as f64) / 2.0, (SIZE.1 - step * rows.len() as f64) / 2.0);
    let cells = rows.iter().enumerate().flat_map(|(row, cells)| cells.iter().enumerate().map(move |(column, cell)| (row, column, *cell)));
    let drawn = |(row, column, cell): (usize, usize, ThumbnailCell)| {
        let (x, y, r) = (left + step * (column as f64 + 0.5), top + step * (row as f64 + 0.5), step * 0.36);
        let square = |class: &'static str| html! { <rect {class} x={svg_number(x - r)} y={svg_number(y - r)} width={svg_number(2.0 * r)} height={svg_number(2.0 * r)} /> };
        let circle = |class: &'static str, r: f64| html! { <circle {class} cx={svg_number(x)} cy={svg_number(y)} r={svg_number(r)} /> };
        match cell {
            ThumbnailCell::Leader => square("role-leader"),
            ThumbnailCell::InSync => circle("role-in-sync", r),
            ThumbnailCell::OutOfSync => circle("role-follower is-out", r),
            ThumbnailCell::WasLeader | ThumbnailCell::WasFollower => {
                let [left, right, top, bottom] = [x - r, x + r, y - r, y + r].map(svg_number);
                html! { <path class="role-down-small" d={format!("M{left} {top}L{right} {bottom}M{right} {top}L{left} {bottom}")} /> }
            }
            ThumbnailCell::Read => square("shelf-picture-read"),
            ThumbnailCell::Nothing => circle("shelf-picture-nothing", 1.0),
        }
    };
    html! {
        <svg class="shelf-picture" viewBox="0 0 38 30" aria-hidden="true">
            <rect class="shelf-picture-ground" width="38" height="30" rx="4" />
            { for cells.map(drawn) }
        </svg>
    }
}

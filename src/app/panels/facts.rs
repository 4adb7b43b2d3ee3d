//! The event log: one sentence per fact, newest last. It also feeds the announcements for screen readers.

use crate::app::act::{Act, FactFilter, Selected};
use crate::app::screen::Screen;
use crate::app::stage::why::{render_statement, subject_class};
use crate::app::ui::arrow_keys::move_focus_by_arrow_key;
use crate::app::ui::still::{matches_or_contains, use_frozen};
use crate::app::ui::{Ui, format_run_time, selected_value, set_if_changed};
use kafka_playground::cluster::trace::TraceEntry;
use kafka_playground::kafka::fact::{Fact, FactKind};
use kafka_playground::lab::comparison::Side;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::why::WhyTarget;
use kafka_playground::scene::names::node_name;
use kafka_playground::sim::NodeId;
use kafka_playground::text::twin::side_letter;
use kafka_playground::text::{Lang, Rich, SubjectRole, Word, describe_fact, new_facts_label};
use kafka_playground::world::World;
use std::rc::Rc;
use web_sys::{Element, HtmlInputElement};
use yew::prelude::*;

/// How many facts are shown until the user asks for earlier ones.
const INITIAL_ROWS: usize = 120;
/// The maximum number of rows shown during playback, when the list moves too fast to scroll through.
const MAX_ROWS_WHILE_PLAYING: usize = 40;
/// A search has to word each fact, so it covers only the latest ones.
const MAX_SEARCHED_FACTS: usize = 5_000;
/// Minimum real time between list updates during playback. Faster updates would be unreadable, and this is the slowest panel to render.
const REFRESH_INTERVAL_MICROS: i64 = 300_000;
/// Minimum real time between announcements of the newest fact in the ARIA live region.
const ANNOUNCE_INTERVAL_MICROS: i64 = 1_000_000;

/// One row of the event log.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct FactRow {
    /// The fact's sequence number in the run. It is the row's key, so a fact keeps its DOM element.
    number: u64,
    fact: Rc<TraceEntry>,
    pub(crate) clock: Rc<str>,
    voice: SubjectRole,
    /// The name of the sentence's subject, usually a node.
    pub(crate) who: Rc<str>,
    pub(crate) said: Rich,
}

#[derive(Default)]
pub(crate) struct FactsState {
    pub(crate) filter: FactFilter,
    /// The text that a row must contain, in lower case.
    pub(crate) query: Rc<str>,
    /// The displayed rows, oldest first.
    rows: Rc<Vec<Rc<FactRow>>>,
    /// How many times the user has asked for earlier facts.
    expansions: u32,
    /// Real microseconds since the rows were last updated.
    since_refresh: i64,
}

impl FactsState {
    /// Pauses playback and extends the list with earlier facts.
    pub(crate) fn show_earlier(&mut self, screen: &mut Screen) {
        screen.run.session.borrow_mut().player.playing = false;
        self.expansions += 1;
    }

    pub(crate) fn refresh(&mut self, screen: &mut Screen, passed: i64) {
        let session = screen.run.session.borrow();
        let player = &session.player;
        if screen.run.has_moved {
            self.expansions = 0;
        }
        self.since_refresh += passed;
        // After a user action (`passed == 0`), update immediately.
        if passed == 0 || !player.playing || self.since_refresh >= REFRESH_INTERVAL_MICROS {
            self.since_refresh = 0;
            let room = INITIAL_ROWS.saturating_mul(4_usize.saturating_pow(self.expansions));
            let rows = facts(screen.ui.lang, player, (self.filter, &self.query, room), &self.rows);
            set_if_changed(&mut self.rows, rows);
        }
        screen.status.1 += passed;
        // Don't announce facts while a question is paused: the question has announced its own, more detailed text.
        let is_story = screen.run.timeline.is_question_run;
        // Don't announce the facts from the scenario's setup.
        let is_untouched = player.lab.user_actions(player.setup_len()).next().is_none();
        let is_due = passed > 0 && screen.status.1 >= ANNOUNCE_INTERVAL_MICROS && (player.playing || !is_story && !is_untouched);
        drop(session);
        if let Some(said) = self.rows.last().filter(|_| is_due).map(|row| format!("{} {}", row.who, row.said.text()))
            && *said != *screen.status.0
        {
            screen.announce(said);
        }
    }

    pub(crate) fn view(&self, screen: &Screen) -> Html {
        let total = screen.run.session.borrow().player.lab.facts().next_number();
        html! { <Facts ui={&screen.ui} rows={&self.rows} {total} filter={self.filter} query={&self.query} is_beside={screen.run.side_by_side.is_open()} /> }
    }
}

/// Returns rows for the newest facts that pass the filter, oldest first. While playback is paused, `room` limits the number of rows. Rows
/// in `shown` are reused instead of being formatted again.
fn facts(lang: Lang, player: &Player, (filter, query, room): (FactFilter, &str, usize), shown: &[Rc<FactRow>]) -> Vec<Rc<FactRow>> {
    let lab = &player.lab;
    let passing = lab.facts().since(0).rev().filter(|(_, entry)| passes(filter, &entry.fact));
    let mut rows: Vec<Rc<FactRow>> = passing
        .take(if query.is_empty() { usize::MAX } else { MAX_SEARCHED_FACTS })
        .map(|(number, entry)| {
            let known = shown.iter().find(|row| row.number == number && Rc::ptr_eq(&row.fact, entry));
            known.cloned().unwrap_or_else(|| fact_row(lang, player.lab.world(), number, entry))
        })
        .filter(|row| query.is_empty() || format!("{} {}", row.who, row.said.text()).to_lowercase().contains(query))
        .take(if player.playing { MAX_ROWS_WHILE_PLAYING } else { room })
        .collect();
    rows.reverse();
    rows
}

pub(crate) fn fact_row(lang: Lang, world: &World, number: u64, entry: &Rc<TraceEntry>) -> Rc<FactRow> {
    let name = |node: NodeId| node_name(world, node).to_string();
    let told = describe_fact(lang, &entry.fact, &name(entry.node), entry.at, &name);
    Rc::new(FactRow {
        number,
        fact: entry.clone(),
        clock: format_run_time(entry.at),
        voice: told.voice,
        who: told.who.into(),
        said: told.said,
    })
}

fn passes(filter: FactFilter, fact: &Fact) -> bool {
    // A truncation matches both the record filter and the cluster filter.
    let is_record = fact.kind() == FactKind::Records || matches!(fact, Fact::Truncated { .. }) && !fact.is_internal();
    let is_cluster = !matches!(fact.kind(), FactKind::Records | FactKind::Detail);
    match filter {
        FactFilter::All => true,
        FactFilter::Records => is_record,
        FactFilter::Cluster => is_cluster,
        FactFilter::Main => (is_record && !is_step_of_write(fact)) || is_cluster,
    }
}

/// Whether a fact is one of the steps around the append of a record. The append, its outcome and the reads tell the story without them.
fn is_step_of_write(fact: &Fact) -> bool {
    matches!(fact, Fact::RecordSent { .. } | Fact::Replicated { .. } | Fact::HighWatermarkAdvanced { .. })
}

#[derive(PartialEq, Properties)]
pub(crate) struct FactsProps {
    pub(crate) ui: Ui,
    /// The displayed rows, oldest first.
    pub(crate) rows: Rc<Vec<Rc<FactRow>>>,
    /// The total number of facts in the run.
    pub(crate) total: u64,
    pub(crate) filter: FactFilter,
    pub(crate) query: Rc<str>,
    /// Whether a second run is shown side by side with this one.
    pub(crate) is_beside: bool,
}

#[function_component]
pub(crate) fn Facts(props: &FactsProps) -> Html {
    let FactsProps { ui, rows: newest, total, filter, query, is_beside } = props;
    let place = use_node_ref();
    let (_, _, rows) = &use_frozen(&place, &((*filter, query.clone()), ui.lang, newest.clone()), is_being_read, |(of, lang, shown)| {
        let has_earlier = newest.first().map(|row| row.number) < shown.first().map(|row| row.number);
        (&of.0, &of.1, lang) != (filter, query, &ui.lang) || has_earlier || !is_continuation(shown, newest)
    });
    let last = rows.last().map(|row| row.number);
    let waiting = newest.iter().rev().take_while(|row| Some(row.number) > last).count();
    let to_newest = {
        let place = place.clone();
        move |_: MouseEvent| {
            if let Some(list) = place.cast::<Element>() {
                list.set_scroll_top(0);
            }
        }
    };
    let oninput = ui.filter_callback(|event: InputEvent| {
        Some(Act::SearchFacts(event.target_dyn_into::<HtmlInputElement>()?.value().trim().to_lowercase().into()))
    });
    let choose = ui.filter_callback(|event: Event| {
        let index: usize = selected_value(&event)?.parse().ok()?;
        FactFilter::ALL.get(index).copied().map(Act::Filter)
    });
    html! {
        <section class="panel facts">
            <header>
                <h2>{ ui.translate(Word::Facts) }</h2>
                if *is_beside {
                    <b class="run-letter">{ side_letter(Side::A) }</b>
                }
                <span class="count num">{ *total }</span>
                <span class="grow" />
                if waiting > 0 {
                    <button type="button" class="text-button" onclick={to_newest}>{ new_facts_label(ui.lang, waiting, waiting == newest.len()) }</button>
                }
                <select class="text-button picker" aria-label={ui.translate(Word::FactsFilter)} onchange={choose}>
                    for (index, one) in FactFilter::ALL.into_iter().enumerate() {
                        <option value={index.to_string()} selected={one == *filter}>{ ui.translate(filter_word(one)) }</option>
                    }
                </select>
            </header>
            <input ~defaultValue={query.to_string()} type="search" class="facts-search" aria-label={ui.translate(Word::SearchFacts)} placeholder={ui.translate(Word::SearchFacts)} {oninput} />
            // A reversed flex column stays scrolled to its end, unless the user has scrolled up.
            <div ref={place} class="facts-lines" tabindex="0" role="region" aria-label={ui.translate(Word::Facts)}>
                <ol class="roam" onkeydown={move_focus_by_arrow_key}>{ for rows.iter().enumerate().map(|(at, row)| line(ui, row, at + 1 == rows.len())) }</ol>
                if rows.first().is_some_and(|row| row.number > 0) && rows.len() >= MAX_ROWS_WHILE_PLAYING {
                    <button type="button" class="text-button facts-earlier" onclick={ui.callback(Act::EarlierFacts)}>{ ui.translate(Word::EarlierFacts) }</button>
                }
            </div>
        </section>
    }
}

/// Whether the user is hovering over the list, has keyboard focus in it, or has scrolled back.
fn is_being_read(list: &Element) -> bool {
    list.scroll_top() < 0 || matches_or_contains(list, ":hover, :focus-visible")
}

/// Whether the rows in `newest` come from the same run as the rows in `before`, and continue that list.
fn is_continuation(before: &[Rc<FactRow>], newest: &[Rc<FactRow>]) -> bool {
    let Some(last) = before.last() else { return false };
    let same = newest.iter().find(|row| row.number == last.number);
    same.map_or_else(|| newest.first().is_some_and(|first| first.number > last.number), |same| Rc::ptr_eq(&same.fact, &last.fact))
}

/// Renders one row. Only the newest row is a tab stop; the arrow keys move between rows.
fn line(ui: &Ui, row: &FactRow, is_newest: bool) -> Html {
    let why = ui.callback(Act::Select(Some(Selected::Why(WhyTarget::Fact(row.number)))));
    html! {
        <li key={row.number} class={subject_class(row.voice)}>
            <button type="button" data-roam="true" tabindex={if is_newest { "0" } else { "-1" }} title={ui.translate(Word::Why)} onclick={why}>
                <time>{ &*row.clock }</time>
                <span class="facts-said">{ render_statement(ui, &row.who, &row.said) }</span>
            </button>
        </li>
    }
}

fn filter_word(filter: FactFilter) -> Word {
    match filter {
        FactFilter::Main => Word::FilterMain,
        FactFilter::Records => Word::FilterRecords,
        FactFilter::Cluster => Word::FilterCluster,
        FactFilter::All => Word::FilterAll,
    }
}

//! The log of facts in words: one line each, newest last; it is the screen reader's account too.

use crate::app::act::{Act, Filter, Selected};
use crate::app::screen::Screen;
use crate::app::stage::why::{statement, voice_class};
use crate::app::ui::arrow_keys::roam;
use crate::app::ui::still::{has, use_still};
use crate::app::ui::{Ui, chosen, clock_at, set_if_changed};
use kafka_playground::kafka::fact::{Fact, Kind};
use kafka_playground::lab::comparison::Side;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::why::Question;
use kafka_playground::sim::NodeId;
use kafka_playground::text::twin::letter_of;
use kafka_playground::text::{Lang, Rich, Voice, Word, new_facts, tell};
use kafka_playground::world::World;
use kafka_playground::world::trace::Entry;
use std::rc::Rc;
use web_sys::Element;
use yew::prelude::*;

/// How many facts are shown, until somebody wants to see earlier ones.
const ROOM: usize = 120;
/// How many while time runs: nobody scrolls through lines that run away.
const ROOM_WHILE_PLAYING: usize = 40;
/// While time runs, there are new lines at most this often, in real microseconds: more of them nobody reads, and no other panel takes as long
/// to draw.
const READ_EVERY: i64 = 300_000;
/// The live region says the newest fact at most this often, in real microseconds.
const SAY_EVERY: i64 = 1_000_000;

/// A line of the log.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct FactRow {
    /// The fact's place in the run: the same fact keeps its line.
    number: u64,
    fact: Rc<Entry>,
    pub(crate) clock: Rc<str>,
    voice: Voice,
    /// The speaker's name.
    pub(crate) who: Rc<str>,
    pub(crate) said: Rich,
}

#[derive(Default)]
pub(crate) struct FactsState {
    pub(crate) filter: Filter,
    /// Oldest first.
    rows: Rc<Vec<Rc<FactRow>>>,
    /// How often somebody wanted to see earlier ones.
    earlier: u32,
    /// How long ago there were new lines, in real microseconds.
    since: i64,
}

impl FactsState {
    /// Stops time, and lists more.
    pub(crate) fn show_earlier(&mut self, screen: &mut Screen) {
        screen.run.session.borrow_mut().player.playing = false;
        self.earlier += 1;
    }

    pub(crate) fn refresh(&mut self, screen: &mut Screen, passed: i64) {
        let session = screen.run.session.borrow();
        let player = &session.player;
        if screen.run.has_moved {
            self.earlier = 0;
        }
        self.since += passed;
        // Whoever acts sees what it did at once.
        if passed == 0 || !player.playing || self.since >= READ_EVERY {
            self.since = 0;
            let room = ROOM.saturating_mul(4_usize.saturating_pow(self.earlier));
            let rows = facts(screen.ui.lang, player, (self.filter, room), &self.rows);
            set_if_changed(&mut self.rows, rows);
        }
        screen.status.1 += passed;
        // A question that stands still has said more.
        let is_story = screen.run.timeline.is_story;
        // What set the scene up is no news.
        let is_untouched = player.lab.acts(player.opening()).next().is_none();
        let is_due = passed > 0 && screen.status.1 >= SAY_EVERY && (player.playing || !is_story && !is_untouched);
        drop(session);
        if let Some(said) = self.rows.last().filter(|_| is_due).map(|row| format!("{} {}", row.who, row.said.text()))
            && *said != *screen.status.0
        {
            screen.say(said);
        }
    }

    pub(crate) fn view(&self, screen: &Screen) -> Html {
        let total = screen.run.session.borrow().player.lab.facts().end();
        html! { <Facts ui={&screen.ui} rows={&self.rows} {total} filter={self.filter} is_beside={screen.run.racks.is_open()} /> }
    }
}

/// The newest facts that pass the filter, at most `room` while time stands still, oldest first. Those that were shown before are not told
/// again.
fn facts(lang: Lang, player: &Player, (filter, room): (Filter, usize), shown: &[Rc<FactRow>]) -> Vec<Rc<FactRow>> {
    let lab = &player.lab;
    let passing = lab.facts().since(0).rev().filter(|(_, entry)| passes(filter, &entry.fact));
    let mut rows: Vec<Rc<FactRow>> = passing
        .take(if player.playing { ROOM_WHILE_PLAYING } else { room })
        .map(|(number, entry)| {
            let known = shown.iter().find(|row| row.number == number && Rc::ptr_eq(&row.fact, entry));
            known.cloned().unwrap_or_else(|| row(lang, player.lab.world(), number, entry))
        })
        .collect();
    rows.reverse();
    rows
}

pub(crate) fn row(lang: Lang, world: &World, number: u64, entry: &Rc<Entry>) -> Rc<FactRow> {
    let name = |node: NodeId| world.name(node).to_string();
    let told = tell(lang, &entry.fact, &name(entry.node), entry.at, &name);
    Rc::new(FactRow { number, fact: entry.clone(), clock: clock_at(entry.at), voice: told.voice, who: told.who.into(), said: told.said })
}

fn passes(filter: Filter, fact: &Fact) -> bool {
    // A truncated log concerns both.
    let is_record = fact.kind() == Kind::Records || matches!(fact, Fact::Truncated { .. }) && !fact.is_internal();
    let is_cluster = !matches!(fact.kind(), Kind::Records | Kind::Detail);
    match filter {
        Filter::All => true,
        Filter::Records => is_record,
        Filter::Cluster => is_cluster,
        Filter::Main => is_record || is_cluster,
    }
}

#[derive(PartialEq, Properties)]
pub(crate) struct FactsProps {
    pub(crate) ui: Ui,
    /// Oldest first.
    pub(crate) rows: Rc<Vec<Rc<FactRow>>>,
    /// How many facts the run has in all.
    pub(crate) total: u64,
    pub(crate) filter: Filter,
    /// Another run stands beside this one.
    pub(crate) is_beside: bool,
}

#[function_component]
pub(crate) fn Facts(props: &FactsProps) -> Html {
    let FactsProps { ui, rows: newest, total, filter, is_beside } = props;
    let place = use_node_ref();
    let (_, _, rows) = &use_still(&place, &(*filter, ui.lang, newest.clone()), is_read, |(of, lang, shown)| {
        let has_earlier = newest.first().map(|row| row.number) < shown.first().map(|row| row.number);
        (of, lang) != (filter, &ui.lang) || has_earlier || !goes_on(shown, newest)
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
    let choose = ui.act_of(|event: Event| {
        let index: usize = chosen(&event)?.parse().ok()?;
        Filter::ALL.get(index).copied().map(Act::Filter)
    });
    html! {
        <section class="panel facts">
            <header>
                <h2>{ ui.say(Word::Facts) }</h2>
                if *is_beside {
                    <b class="run-letter">{ letter_of(Side::A) }</b>
                }
                <span class="count num">{ *total }</span>
                <span class="grow" />
                if waiting > 0 {
                    <button type="button" class="text-button" onclick={to_newest}>{ new_facts(ui.lang, waiting, waiting == newest.len()) }</button>
                }
                <select class="text-button picker" aria-label={ui.say(Word::FactsFilter)} onchange={choose}>
                    for (index, one) in Filter::ALL.into_iter().enumerate() {
                        <option value={index.to_string()} selected={one == *filter}>{ ui.say(filter_word(one)) }</option>
                    }
                </select>
            </header>
            // A reversed column keeps its end in sight by itself, unless the reader has scrolled up.
            <div ref={place} class="facts-lines" tabindex="0" role="region" aria-label={ui.say(Word::Facts)}>
                <ol class="roam" onkeydown={roam}>{ for rows.iter().enumerate().map(|(at, row)| line(ui, row, at + 1 == rows.len())) }</ol>
                if rows.first().is_some_and(|row| row.number > 0) && rows.len() >= ROOM_WHILE_PLAYING {
                    <button type="button" class="text-button facts-earlier" onclick={ui.act(Act::EarlierFacts)}>{ ui.say(Word::EarlierFacts) }</button>
                }
            </div>
        </section>
    }
}

/// Whether somebody points at a line, walks through them by keyboard, or has scrolled back.
fn is_read(list: &Element) -> bool {
    list.scroll_top() < 0 || has(list, ":hover, :focus-visible")
}

/// Whether the newest facts belong to the same run as those before, and come after them.
fn goes_on(before: &[Rc<FactRow>], newest: &[Rc<FactRow>]) -> bool {
    let Some(last) = before.last() else { return false };
    let same = newest.iter().find(|row| row.number == last.number);
    same.map_or_else(|| newest.first().is_some_and(|first| first.number > last.number), |same| Rc::ptr_eq(&same.fact, &last.fact))
}

/// Tab reaches the newest line alone; arrow keys go on from there.
fn line(ui: &Ui, row: &FactRow, is_newest: bool) -> Html {
    let why = ui.act(Act::Select(Some(Selected::Why(Question::Fact(row.number)))));
    html! {
        <li key={row.number} class={voice_class(row.voice)}>
            <button type="button" data-roam="true" tabindex={if is_newest { "0" } else { "-1" }} title={ui.say(Word::Why)} onclick={why}>
                <time>{ &*row.clock }</time>
                <span class="facts-said">{ statement(ui, &row.who, &row.said) }</span>
            </button>
        </li>
    }
}

fn filter_word(filter: Filter) -> Word {
    match filter {
        Filter::Main => Word::FilterMain,
        Filter::Records => Word::FilterRecords,
        Filter::Cluster => Word::FilterCluster,
        Filter::All => Word::FilterAll,
    }
}

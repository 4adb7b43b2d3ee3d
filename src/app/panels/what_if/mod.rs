//! The "What if" panel's state: measures how the failure of a broker, a rack or a pair of brokers would affect each client, by simulating
//! forks of the run over many frames.

pub(crate) mod view;

use crate::app::act::{RailPage, Time, WhatIf};
use crate::app::browser::frames::work;
use crate::app::screen::Screen;
use crate::app::stage::supposed::Supposed;
use crate::app::ui::{Ui, clock_at, set_if_changed};
use kafka_playground::lab::player::{Player, REAL_TIME, Rate};
use kafka_playground::lab::what_if::{Failure, Row, Table};
use kafka_playground::scene::view::{BrokerState, ClusterView};
use kafka_playground::search::traffic::{has_something_to_lose, has_stream, streams};
use kafka_playground::text::{self, Lang, Rich};
use kafka_playground::world::ClientNode;
use kafka_playground::world::command::Command;
use std::rc::Rc;
use view::WhatIfView;
use yew::{Html, html};

/// How many steps the forks simulate between two checks of the frame's time budget.
const STEPS: usize = 500;
/// The playback speed after the user applies a failure.
const OUTAGE_SPEED: Rate = 10 * REAL_TIME;
/// The rate that is assumed if no producer sends continuously. Without traffic, no wait can be measured.
const ASSUMED_RATE: u32 = 5;

#[derive(Default)]
pub(crate) struct WhatIfState {
    failure: Failure,
    table: Option<Table>,
    /// The commands that start the traffic that the table assumes.
    assumed: Vec<Command>,
    /// The rows of the previous table, shown until they are recomputed.
    counted: Vec<Row>,
    standing: ReplicaHealth,
    /// The expanded row, which the scene also illustrates.
    selected: Option<usize>,
    has_pairs: bool,
    view: Rc<WhatIfView>,
}

/// The state that the results depend on: each broker's state, and each partition's leader and ISR.
type ReplicaHealth = (Vec<BrokerState>, Vec<(Option<i32>, Vec<i32>)>);

impl WhatIfState {
    pub(crate) fn act(&mut self, act: &WhatIf) {
        match act {
            WhatIf::Fail(failure) => {
                self.failure = *failure;
                self.table = None;
                self.counted.clear();
            }
            WhatIf::Select(row) => self.selected = row.filter(|row| self.selected != Some(*row)),
            WhatIf::Pairs(has_pairs) => self.has_pairs = *has_pairs,
            WhatIf::Do(_) => {}
        }
    }

    /// Applies a row's failure to the actual run at the table's instant, and opens the summary so that the user can watch the effect on
    /// clients.
    pub(crate) fn make_happen(&self, row: usize, screen: &mut Screen) {
        let Some(table) = &self.table else { return };
        screen.notice = None;
        screen.open.page(RailPage::Summary);
        let run = &mut screen.run;
        run.session.borrow_mut().branch_at(table.at());
        let first = run.session.borrow().player.lab.commands().len();
        run.outage = Some(first);
        for command in self.assumed.iter().chain(&table.commands(row)) {
            _ = run.give(command);
        }
        run.session.borrow_mut().player.lab.was_one_act(first);
        // An outage lasts minutes, so play it at a fixed speed instead of record by record.
        run.time(Time::Fixed(OUTAGE_SPEED));
        run.moved();
    }

    /// Discards the outdated table. Its rows stay visible until they are recomputed.
    fn moved(&mut self) {
        if let Some(table) = self.table.take() {
            self.counted = table.rows;
        }
    }

    /// Simulates forks for one frame's time budget. Returns true if there was work left.
    pub(crate) fn count(&mut self, screen: &Screen) -> bool {
        if screen.open.page != RailPage::WhatIf {
            return false;
        }
        let player = &screen.run.session.borrow().player;
        let world = player.lab.world();
        // During playback, keep the table for one fixed instant. Restart only when paused.
        if self.table.as_ref().is_some_and(|table| !player.playing && table.at() != world.now) {
            self.moved();
        }
        let table = self.table.get_or_insert_with(|| {
            self.assumed = if has_stream(world) { Vec::new() } else { streams(world, ASSUMED_RATE) };
            let mut base = world.clone();
            self.assumed.retain(|stream| base.apply(stream).is_ok());
            Table::new(Rc::new(base), self.failure)
        });
        let shown = if self.has_pairs { table.rows.len() } else { table.rows.iter().take_while(|row| !row.is_pair()).count() };
        let wanted = || self.selected.into_iter().chain(0..shown);
        work(|| table.advance(wanted(), STEPS))
    }

    pub(crate) fn refresh(&mut self, screen: &mut Screen) {
        if screen.run.has_moved {
            self.moved();
        }
        if screen.open.page != RailPage::WhatIf {
            (self.table, self.selected) = (None, None);
        }
        let run = &mut screen.run;
        let shown = self.read(screen.ui.lang, &run.session.borrow().player, &run.scene.view);
        let (supposed, said) = shown.unzip();
        run.overlay.supposed = supposed.map(Rc::new);
        if let Some((headline, because)) = said.flatten() {
            run.narration.say(headline, because);
        }
    }

    /// Rebuilds the table's view. Returns the scene overlay for the expanded row, and its caption.
    fn read(&mut self, lang: Lang, player: &Player, cluster: &ClusterView) -> Option<(Supposed, Option<(Rich, Rich)>)> {
        let standing: ReplicaHealth =
            (cluster.brokers.iter().map(|b| b.state).collect(), cluster.partitions().map(|p| (p.leader, p.isr.clone())).collect());
        if self.standing != standing {
            self.standing = standing;
            self.moved();
        }
        let table = self.table.as_ref()?;
        let mut rows = table.rows.clone();
        for row in &mut rows {
            let before = || self.counted.iter().find(|before| before.brokers == row.brokers && before.rack == row.rack);
            row.outcome = row.outcome.take().or_else(|| before()?.outcome.clone());
        }
        let rack_of = |id: &i32| cluster.broker(*id).and_then(|b| b.rack.as_deref()).unwrap_or_default();
        let note = |row: &Row| match row.rack {
            Some(_) => text::list(&row.brokers),
            None => row.brokers.iter().map(rack_of).collect(),
        };
        let senders =
            self.assumed.iter().filter_map(|stream| if let Command::Rate { producer, .. } = stream { Some(producer) } else { None });
        let view = WhatIfView {
            at: clock_at(table.at()).into(),
            failure: self.failure,
            notes: rows.iter().map(|row| note(row).into()).collect(),
            rows,
            selected: self.selected,
            has_pairs: self.has_pairs,
            assumed: (!self.assumed.is_empty()).then(|| text::assumed_traffic(lang, &text::list(senders), ASSUMED_RATE)),
            is_empty: !has_something_to_lose(player.lab.world()),
            has_outside: player.lab.world().clients.values().any(|client| matches!(client, ClientNode::Outside(_))),
            is_counting: table.rows.iter().any(|row| row.outcome.is_none() && !row.is_pair()),
            is_old: table.at() != player.lab.now(),
        };
        set_if_changed(&mut self.view, view);
        let row = self.view.rows.get(self.selected?)?;
        let outcome = row.outcome.as_ref()?;
        let impacts = cluster.partitions().map(|column| text::impact(lang, &outcome.report, &column.partition)).collect();
        Some((Supposed { brokers: row.brokers.clone(), impacts }, text::what_if(lang, self.failure, row)))
    }

    /// Renders the panel.
    pub(crate) fn view(&self, ui: &Ui) -> Html {
        html! { <view::WhatIf {ui} view={&self.view} /> }
    }
}

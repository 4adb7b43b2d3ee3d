//! The "What if" panel's state: measures how the failure of a broker, a rack or a pair of brokers would affect each client, by simulating
//! forks of the run over many frames.

pub(crate) mod view;

use crate::app::act::{RailPage, TimeAct, WhatIfAct};
use crate::app::browser::frames::run_within_budget;
use crate::app::screen::Screen;
use crate::app::stage::supposed::WhatIfOverlay;
use crate::app::ui::{Ui, format_run_time, set_if_changed};
use kafka_playground::cluster::ClientNode;
use kafka_playground::lab::player::{PlaybackRate, Player, REAL_TIME};
use kafka_playground::language::command::Command;
use kafka_playground::scene::view::{BrokerStatus, ClusterView};
use kafka_playground::search::traffic::{has_something_to_lose, transactional_producers};
use kafka_playground::search::what_if::{ASSUMED_RECORDS_PER_SECOND, BrokerFailure, WhatIfRow, WhatIfTable};
use kafka_playground::text::{self, Lang, Rich};
use std::rc::Rc;
use view::WhatIfView;
use yew::{Html, html};

/// How many steps the forks simulate between two checks of the frame's time budget.
const STEPS_PER_SLICE: usize = 500;
/// The playback speed after the user applies a failure.
const OUTAGE_SPEED: PlaybackRate = 10 * REAL_TIME;

#[derive(Default)]
pub(crate) struct WhatIfState {
    failure: BrokerFailure,
    table: Option<WhatIfTable>,
    /// The rows of the previous table, shown until they are recomputed.
    previous_rows: Vec<WhatIfRow>,
    cluster_state: ReplicationState,
    /// How many commands had been applied at the last refresh. A new one may have changed a setting.
    applied_count: usize,
    /// The expanded row, which the scene also illustrates.
    selected: Option<usize>,
    has_pairs: bool,
    view: Rc<WhatIfView>,
}

/// The cluster state that the results depend on: each broker's status, and each partition's leader and ISR.
type ReplicationState = (Vec<BrokerStatus>, Vec<(Option<i32>, Vec<i32>)>);

impl WhatIfState {
    pub(crate) fn handle_action(&mut self, act: &WhatIfAct) {
        match act {
            WhatIfAct::Fail(failure) => {
                self.failure = *failure;
                self.table = None;
                self.previous_rows.clear();
            }
            WhatIfAct::Select(row) => self.selected = row.filter(|row| self.selected != Some(*row)),
            WhatIfAct::Pairs(has_pairs) => self.has_pairs = *has_pairs,
            WhatIfAct::Do(_) => {}
        }
    }

    /// Applies a row's failure to the real run, at the instant for which the table was computed. Then opens the summary, so that the user
    /// can watch the effect on clients.
    pub(crate) fn apply_row(&self, row: usize, screen: &mut Screen) {
        let Some(table) = &self.table else { return };
        screen.notice = None;
        screen.open.show_page(RailPage::Summary);
        let run = &mut screen.run;
        run.session.borrow_mut().branch_at(table.start_time());
        let first = run.session.borrow().player.lab.commands().len();
        run.outage = Some(first);
        for command in &table.commands(row) {
            _ = run.apply(command);
        }
        run.session.borrow_mut().player.lab.group_for_undo(first);
        // An outage lasts minutes, so play it at a fixed speed instead of record by record.
        run.apply_time_act(TimeAct::Fixed(OUTAGE_SPEED));
        run.on_seek();
    }

    /// Discards the outdated table. Its rows stay visible until they are recomputed.
    fn invalidate(&mut self) {
        if let Some(table) = self.table.take() {
            self.previous_rows = table.rows;
        }
    }

    /// Simulates forks for one frame's time budget. Returns true if there was work left.
    pub(crate) fn advance(&mut self, screen: &Screen) -> bool {
        if screen.open.page != RailPage::WhatIf {
            return false;
        }
        let player = &screen.run.session.borrow().player;
        let world = player.lab.world();
        // During playback, keep the existing table. Recompute it for the new playhead position only when paused.
        if self.table.as_ref().is_some_and(|table| !player.playing && table.start_time() != world.now) {
            self.invalidate();
        }
        let table = self.table.get_or_insert_with(|| WhatIfTable::with_traffic(&player.lab, self.failure));
        let shown = if self.has_pairs { table.rows.len() } else { table.rows.iter().take_while(|row| !row.is_pair()).count() };
        let wanted = || self.selected.into_iter().chain(0..shown);
        run_within_budget(|| table.advance(wanted(), STEPS_PER_SLICE))
    }

    pub(crate) fn refresh(&mut self, screen: &mut Screen) {
        if screen.run.has_moved {
            self.invalidate();
        }
        if screen.open.page != RailPage::WhatIf {
            (self.table, self.selected) = (None, None);
        }
        let run = &mut screen.run;
        let shown = self.read(screen.ui.lang, &run.session.borrow().player, &run.scene.view);
        let (supposed, said) = shown.unzip();
        run.overlay.supposed = supposed.map(Rc::new);
        if let Some((headline, because)) = said.flatten() {
            run.narration.set_caption(headline, because);
        }
    }

    /// Rebuilds the table's view. Returns the scene overlay for the expanded row, and its caption.
    fn read(&mut self, lang: Lang, player: &Player, cluster: &ClusterView) -> Option<(WhatIfOverlay, Option<(Rich, Rich)>)> {
        let standing: ReplicationState =
            (cluster.brokers.iter().map(|b| b.state).collect(), cluster.partitions().map(|p| (p.leader, p.isr.clone())).collect());
        if self.cluster_state != standing || self.applied_count != player.lab.applied_count() {
            (self.cluster_state, self.applied_count) = (standing, player.lab.applied_count());
            self.invalidate();
        }
        let table = self.table.as_ref()?;
        let mut rows = table.rows.clone();
        for row in &mut rows {
            let before = || self.previous_rows.iter().find(|before| before.brokers == row.brokers && before.rack == row.rack);
            row.outcome = row.outcome.take().or_else(|| before()?.outcome.clone());
        }
        let rack_of = |id: &i32| cluster.broker(*id).and_then(|b| b.rack.as_deref()).unwrap_or_default();
        let note = |row: &WhatIfRow| match row.rack {
            Some(_) => text::format_list(row.nodes()),
            None => row.brokers.iter().map(rack_of).collect(),
        };
        let senders = table.assumed.iter().filter_map(|stream| match stream {
            Command::Rate { producer, send, .. } => Some(format!("{producer} ({})", send.topic)),
            _ => None,
        });
        let transactional = transactional_producers(player.lab.world());
        let view = WhatIfView {
            at: format_run_time(table.start_time()).into(),
            failure: self.failure,
            notes: rows.iter().map(|row| note(row).into()).collect(),
            rows,
            selected: self.selected,
            has_pairs: self.has_pairs,
            assumed: (!table.assumed.is_empty())
                .then(|| text::describe_assumed_traffic(lang, &text::format_list(senders), ASSUMED_RECORDS_PER_SECOND)),
            stopped: text::describe_stopped_brokers(lang, &table.stopped_brokers()),
            untested: (!transactional.is_empty()).then(|| text::describe_untested_transactions(lang, &text::format_list(transactional))),
            is_empty: !has_something_to_lose(player.lab.world()),
            has_outside: player.lab.world().clients.values().any(|client| matches!(client, ClientNode::Outside(_))),
            is_counting: table.rows.iter().any(|row| row.outcome.is_none() && !row.is_pair()),
            is_stale: table.start_time() != player.lab.now(),
        };
        set_if_changed(&mut self.view, view);
        let row = self.view.rows.get(self.selected?)?;
        let outcome = row.outcome.as_ref()?;
        let impacts = cluster.columns().map(|column| text::partition_impact(lang, &outcome.report, &column.partition)).collect();
        Some((WhatIfOverlay { brokers: row.brokers.clone(), impacts }, text::what_if_caption(lang, self.failure, row)))
    }

    /// Renders the panel.
    pub(crate) fn view(&self, ui: &Ui) -> Html {
        html! { <view::WhatIf {ui} view={&self.view} /> }
    }
}

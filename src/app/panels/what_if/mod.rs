//! The state of the "What if" panel: its question, and the table that is measured over many frames.

mod view;

use crate::app::act::{RailPage, TimeAct, WhatIfAct};
use crate::app::browser::frames::run_within_budget;
use crate::app::screen::Screen;
use crate::app::stage::supposed::WhatIfOverlay;
use crate::app::ui::{Ui, set_if_changed};
use kafka_playground::lab::diagnosis::Remedy;
use kafka_playground::lab::player::{PlaybackRate, REAL_TIME};
use kafka_playground::lab::{CommandPrefix, Lab};
use kafka_playground::scene::view::{BrokerStatus, ClusterView};
use kafka_playground::text::what_if::partition_impact_label;
use kafka_playground::what_if::{Failure, FailureScope, WhatIfRow, WhatIfTable};
use std::rc::Rc;
use view::WhatIfView;
use yew::{Html, html};

/// How many steps a fork simulates between two checks of the frame's time budget.
const STEPS_PER_SLICE: u64 = 300;
/// An outage lasts minutes, so it is played at a fixed speed instead of record by record.
const OUTAGE_SPEED: PlaybackRate = 10 * REAL_TIME;

#[derive(Default)]
pub(crate) struct WhatIfState {
    failure: Failure,
    table: Option<WhatIfTable>,
    basis: Basis,
    /// The expanded row, which the scene also illustrates.
    selected: Option<usize>,
    /// The latest remedy, and the commands of the run once it was applied.
    applied: Option<(Remedy, CommandPrefix)>,
    view: Rc<WhatIfView>,
}

/// What the table depends on: the number of commands, each broker's status, and each partition's leader and ISR.
type Basis = (usize, Vec<BrokerStatus>, Vec<(Option<i32>, Vec<i32>)>);

fn basis(lab: &Lab, cluster: &ClusterView) -> Basis {
    // The requests of real clients are commands too, and would restart the table all the time.
    let commands = if lab.is_remote() { 0 } else { lab.applied_count() };
    let partitions = cluster.partitions().map(|partition| (partition.leader, partition.isr.clone()));
    (commands, cluster.brokers.iter().map(|broker| broker.state).collect(), partitions.collect())
}

impl WhatIfState {
    pub(crate) fn handle_action(&mut self, act: WhatIfAct, screen: &mut Screen) {
        match act {
            WhatIfAct::Ask(failure) => (self.failure, self.table, self.selected) = (failure, None, None),
            WhatIfAct::Select(row) => self.selected = Some(row).filter(|row| self.selected != Some(*row)),
            WhatIfAct::Watch(row) => self.watch(row, screen),
            WhatIfAct::Remedy(remedy) => {
                let Some(table) = self.table.take() else { return };
                let commands = change_run(screen, &table, |lab| {
                    remedy.apply(lab);
                    CommandPrefix::from_commands(lab.commands())
                });
                self.applied = Some((remedy, commands));
                screen.run.session.borrow_mut().player.playing = false;
            }
        }
    }

    /// Repeats the fork of a row in a branch of the run, and plays it from the instant of the failure.
    fn watch(&self, row: usize, screen: &mut Screen) {
        let Some((table, impact)) = self.table.as_ref().and_then(|table| Some((table, table.rows.get(row)?.impact.as_ref()?))) else {
            return;
        };
        screen.run.outage = Some(change_run(screen, table, |lab| impact.replay(lab)));
        screen.open.show_page(RailPage::Summary);
        screen.run.apply_time_act(TimeAct::Fixed(OUTAGE_SPEED));
    }

    /// Simulates for one frame's time budget. Returns true if there was work left.
    pub(crate) fn advance(&mut self, screen: &Screen) -> bool {
        if screen.open.page != RailPage::WhatIf {
            return false;
        }
        let player = &screen.run.session.borrow().player;
        let world = player.lab.world();
        // During playback, the table stays. It is measured for the new instant when the run is paused.
        self.table.take_if(|table| !player.playing && table.world.now != world.now);
        if self.failure.scope == FailureScope::Rack && world.racks().is_empty() {
            self.failure.scope = FailureScope::Broker;
        }
        let is_new = self.table.is_none();
        let table = self.table.get_or_insert_with(|| WhatIfTable::new(world, self.failure));
        run_within_budget(|| table.advance(STEPS_PER_SLICE)) || is_new
    }

    pub(crate) fn refresh(&mut self, screen: &mut Screen) {
        let run = &mut screen.run;
        run.overlay.supposed = None;
        if screen.open.page != RailPage::WhatIf {
            (self.table, self.selected) = (None, None);
            return;
        }
        let lab = &run.session.borrow().player.lab;
        let basis = basis(lab, &run.scene.view);
        if run.has_moved || self.basis != basis {
            (self.basis, self.table) = (basis, None);
        }
        // An empty table is cheap, and shows its rows at once.
        let table = self.table.get_or_insert_with(|| WhatIfTable::new(lab.world(), self.failure));
        let world = &table.world;
        let remedy = |row: &WhatIfRow| row.impact.as_ref()?.causes().into_iter().find_map(|cause| cause.remedy(world));
        let applied =
            self.applied.as_ref().filter(|(_, commands)| *commands == CommandPrefix::from_commands(&lab.commands()[..lab.applied_count()]));
        let view = WhatIfView {
            applied: applied.map(|(remedy, _)| remedy.clone()),
            down: table.down_brokers(),
            lagging: table.lagging_brokers(),
            failure: self.failure,
            remedies: table.rows.iter().map(remedy).collect(),
            rows: table.rows.clone(),
            selected: self.selected,
            has_topics: world.user_topics().next().is_some(),
            has_racks: !world.racks().is_empty(),
            has_controllers_without_rack: world.has_controllers_without_rack(),
            has_outside_clients: world.outside_clients().next().is_some(),
        };
        set_if_changed(&mut self.view, view);
        run.overlay.supposed = self.selected.and_then(|row| table.rows.get(row)).map(|row| {
            let stats = |partition| row.impact.as_ref()?.report.partition(partition);
            let label = |partition| stats(partition).map(|stats| partition_impact_label(screen.ui.lang, stats)).unwrap_or_default();
            let impacts = run.scene.view.columns().map(|column| label(&column.partition)).collect();
            Rc::new(WhatIfOverlay { brokers: row.nodes.clone(), impacts })
        });
    }

    pub(crate) fn view(&self, ui: &Ui) -> Html {
        html! { <view::WhatIf {ui} view={&self.view} /> }
    }
}

/// Starts a branch of the run at the instant of the table, and changes it. One Undo reverts the whole change.
fn change_run<T>(screen: &mut Screen, table: &WhatIfTable, change: impl FnOnce(&mut Lab) -> T) -> T {
    (screen.notice, screen.paused_by_panel) = (None, None);
    let mut session = screen.run.session.borrow_mut();
    session.branch_at(table.world.now);
    let lab = &mut session.player.lab;
    let first = lab.commands().len();
    let result = change(lab);
    lab.group_for_undo(first);
    drop(session);
    screen.run.on_seek();
    result
}

//! Dispatches each user action to the component that handles it.

use super::Page;
use crate::app::act::{Act, MainView, RailPage, Run, Summary, WhatIf};
use crate::app::panels::runs;
use crate::app::panels::selection::{configure::configure, link_faults};
use crate::app::stage::inside::crew;
use crate::app::ui::notice::Notice;
use kafka_playground::lab::comparison::Side;

impl Page {
    pub(super) fn act(&mut self, act: Act) {
        let Page { screen, panels, .. } = self;
        let act = if screen.open.main == MainView::Incident { panels.incident.takes(act) } else { Some(act) };
        let Some(act) = act else { return };
        let run = &mut screen.run;
        match act {
            // The displayed run.
            Act::Do(command) => run.give_by_hand(&command),
            Act::Routine(routine) => run.go_on(routine, &screen.ui.on),
            Act::Send(producer) => run.send(producer),
            Act::KeepSending(producer) => run.toggle_stream(producer),
            Act::Next(producer, next) => run.choose(producer, next),
            Act::Power(broker) => {
                if run.press_power(broker) {
                    screen.open.sum_up();
                }
            }
            Act::Link(a, b, fault) => link_faults::toggle(run, a, b, fault),
            Act::Configure { of, name, value } => configure(screen, &of, &name, &value),
            Act::Time(time) => {
                // Using the playback controls dismisses the notice about the shared link.
                screen.notice.take_if(|notice| matches!(notice, Notice::Shared { .. }));
                screen.paused_by_panel = None;
                run.time(time);
            }
            Act::Undo => run.undo(),
            Act::StartOver => {
                run.session.borrow_mut().start_over();
                if screen.open.page == RailPage::Menu {
                    screen.open.page(RailPage::None);
                }
                screen.begin_again();
            }
            Act::Reread(back) => run.narration.reread(back),
            Act::Inside(tab) => run.inside.tab(tab),
            Act::Glance(only) => run.inside.dim_all_but(only),
            Act::Answer(answer) => _ = run.inside.answer(answer).and_then(|command| run.give(&command)),
            Act::Join(consumer, group) => {
                let commands = crew::join(run.session.borrow().player.lab.world(), consumer.as_ref(), &group);
                run.go_on(commands.into_iter().collect(), &screen.ui.on);
            }
            Act::OpenTwin(change) => run.open_twin(&change),
            Act::Compare(None) => {
                let from = screen.compared_from.take();
                screen.compare(None);
                if let Some((page, run)) = from {
                    if screen.run.session.borrow().runs.has(run) {
                        runs::act(Run::Return(run), &mut panels.questions, screen);
                    }
                    screen.open.page(page);
                } else if panels.questions.shared().is_some() {
                    screen.open.page(RailPage::Question);
                }
            }
            Act::Compare(change) => screen.compare(change),
            Act::KeepTwin => {
                run.keep_twin();
                screen.compared_from = None;
            }

            // Navigation and selection.
            Act::Open(RailPage::None) | Act::Select(None) if screen.open.page == RailPage::Question => panels.questions.go_back(screen),
            Act::Select(thing) => screen.select(thing),
            Act::SelectInTwin(thing) => {
                screen.select(Some(thing));
                screen.run.racks.ask(Side::B);
            }
            Act::OpenInside(thing) => screen.open_inside(thing),
            Act::Open(page) => {
                screen.open(page);
                match page {
                    RailPage::Questions => panels.questions.open_shelf(screen),
                    RailPage::Search => panels.search.open(screen),
                    _ => {}
                }
            }
            Act::Go(main) => screen.go(main),
            Act::GoInOut => screen.open.main = if screen.open.main == MainView::InOut { MainView::Cluster } else { MainView::InOut },
            Act::Tab(tab) => screen.open.tab(tab),
            Act::Sheet(sheet) => screen.open.sheet = sheet,
            Act::CloseNotice => screen.notice = None,
            Act::Say(words) => screen.say(words),
            Act::CopyAddress => panels.connect.copy(screen),
            Act::AddressCopied(is_copied) => panels.connect.copied(is_copied, screen),
            Act::Set(setting) => screen.set(setting),

            // The panels, and the views that replace the scene.
            Act::Line(line) => panels.console.line(&line, screen),
            Act::Answered(number, answer) => panels.console.answered(number, answer),
            Act::Filter(filter) => panels.facts.filter = filter,
            Act::EarlierFacts => panels.facts.show_earlier(screen),
            Act::Metrics => panels.metrics.toggle(&mut screen.open),
            Act::Metric(metric) => panels.metrics.choose(metric),
            Act::WhatIf(WhatIf::Do(row)) => {
                panels.what_if.make_happen(row, screen);
                panels.summary.choose(Summary::Outage);
            }
            Act::WhatIf(act) => panels.what_if.act(&act),
            Act::Search(act) => panels.search.act(&act, screen),
            Act::Odds(act) => panels.odds.act(&act, screen),
            Act::Summary(of) => panels.summary.choose(of),
            Act::Questions(act) => panels.questions.act(act, screen),
            Act::Run(act) => runs::act(act, &mut panels.questions, screen),
            Act::Keys(act) => panels.keys.act(act, screen),
            Act::Paste(text) => panels.in_out.paste(&text),
            Act::Mend(line) => panels.in_out.mend(line),
            Act::Load => panels.in_out.load(screen),
            Act::Incident(act) => panels.incident.act(&act, screen),
        }
        screen.resume_after_panel();
    }
}

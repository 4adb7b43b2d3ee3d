//! Keyboard shortcuts. A single key is a shortcut only if the focused element doesn't use that key itself.

use crate::app::act::LinkFault;
use crate::app::act::{Act, IncidentAct, OddsAct, PageSetting, QuestionAct, RailPage, Selected, TimeAct};
use crate::app::panels::selection::broker::SLOW_DISK_DELAY;
use crate::app::screen::Screen;
use crate::app::stage::shortcut_producer;
use kafka_playground::cluster::MessageFaultCommands;
use kafka_playground::language::command::{Acknowledgement, Command, NodeName};
use kafka_playground::scene::view::{BrokerStatus, ClusterView};
use kafka_playground::sim::NodeId;
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlElement, KeyboardEvent};

/// Returns the action for a key event, if the key is a shortcut in the current context.
pub(crate) fn act_for_key(event: &KeyboardEvent, screen: &Screen) -> Option<Act> {
    let (run, has_single_keys) = (&screen.run, screen.settings.has_single_keys);
    let (view, selected, is_inside) = (&run.scene.view, run.selected.as_ref(), run.inside.opened().is_some());
    let is_of_twin = run.side_by_side.selected_twin().is_some();
    // With a question open, Enter goes to the next question instead of opening the selection.
    let enters = selected.filter(|thing| !run.timeline.is_question_run && !is_of_twin && run.has_inside_view(thing));
    let target = event.target().and_then(|target| target.dyn_into::<Element>().ok());
    let tag = target.as_ref().map(Element::tag_name).unwrap_or_default();
    let is_field = matches!(tag.as_str(), "INPUT" | "SELECT" | "TEXTAREA");
    let key = event.key();
    if event.default_prevented() {
        return None;
    }
    if event.ctrl_key() || event.meta_key() || event.alt_key() {
        return (key == "z" && !is_field && !event.alt_key() && !event.shift_key()).then_some(Act::Undo);
    }
    if key == "Escape" {
        if is_field {
            let _ = target?.dyn_into::<HtmlElement>().ok()?.blur();
            return None;
        }
        if is_inside {
            return Some(Act::OpenInside(None));
        }
        return Some(match selected {
            Some(_) => Act::Select(None),
            None if run.side_by_side.is_open() => Act::Compare(None),
            None => Act::Open(RailPage::None),
        });
    }
    let is_control = matches!(tag.as_str(), "BUTTON" | "A" | "SUMMARY")
        || target.is_some_and(|target| target.has_attribute("role") && target.has_attribute("tabindex"));
    if is_field || !has_single_keys || (is_control && matches!(key.as_str(), " " | "Enter" | "ArrowLeft" | "ArrowRight")) {
        return None;
    }
    if key == "Enter" && screen.open.page == RailPage::Odds {
        return Some(Act::Odds(OddsAct::Begin));
    }
    if let Some(thing) = enters.filter(|_| key == "Enter") {
        return Some(Act::OpenInside(Some(thing.clone())));
    }
    if let Some(answer) = acknowledgement(&key).filter(|_| is_inside && matches!(selected, Some(Selected::Record(..)))) {
        return Some(Act::Acknowledge(answer));
    }
    let is_live = run.session.borrow().player.lab.is_remote().then(|| run.session.borrow().player.is_live());
    match (key.as_str(), is_live) {
        ("c" | "C", _) if screen.open.page == RailPage::Connect => return Some(Act::CopyAddress),
        ("]", _) if run.side_by_side.is_open() => {
            return run.side_by_side.comparison.next_difference_at.map(|at| Act::Time(TimeAct::At(at)));
        }
        ("r" | "R", Some(is_live)) => return Some(Act::Time(if is_live { TimeAct::Replay } else { TimeAct::Last })),
        _ => {}
    }
    let of_selected = match selected {
        Some(Selected::Broker(id)) => broker(&key, *id, view),
        Some(Selected::Link(a, b)) => link(&key, *a, *b),
        Some(Selected::Message(id)) if !is_of_twin => {
            run.session.borrow().player.lab.world().fault_commands_for(*id).and_then(|in_hand| message(&key, in_hand))
        }
        _ => None,
    };
    of_selected.or_else(|| global_shortcut(&key, selected, view))
}

/// Returns the share consumer acknowledgement that a keyboard shortcut stands for.
fn acknowledgement(key: &str) -> Option<Acknowledgement> {
    Some(match key {
        "a" | "A" => Acknowledgement::Accept,
        "r" | "R" => Acknowledgement::Release,
        "j" | "J" => Acknowledgement::Reject,
        _ => return None,
    })
}

/// Returns the fault that a keyboard shortcut injects on the selected broker.
fn broker(key: &str, id: i32, view: &ClusterView) -> Option<Act> {
    let node = NodeName::Node(id);
    let broker = view.broker(id)?;
    Some(Act::Do(match key {
        "k" => return Some(Act::Power(id)),
        "K" => Command::Stop { node },
        "p" | "P" if broker.state == BrokerStatus::Paused => Command::Resume { node },
        "p" | "P" => Command::Pause { node },
        "l" | "L" => Command::PowerLoss { node, keep: None },
        "d" => Command::LoseDisk { node },
        "D" => Command::disk_latency(node, if broker.disk_latency > 0 { 0 } else { SLOW_DISK_DELAY }),
        _ => return None,
    }))
}

/// Returns the fault that a keyboard shortcut injects on the selected network link.
fn link(key: &str, a: NodeId, b: NodeId) -> Option<Act> {
    let fault = match key {
        "x" => LinkFault::Cut,
        "X" => LinkFault::OneWay,
        "d" | "D" => LinkFault::Slow,
        "l" | "L" => LinkFault::Lossy,
        _ => return None,
    };
    Some(Act::Link(a, b, fault))
}

/// Returns the fault that a keyboard shortcut injects on the selected message.
fn message(key: &str, in_hand: MessageFaultCommands) -> Option<Act> {
    match key {
        "l" | "L" => Some(Act::Do(in_hand.lose)),
        "d" | "D" => Some(Act::Do(in_hand.delay)),
        "u" | "U" => in_hand.duplicate.map(Act::Do),
        _ => None,
    }
}

fn global_shortcut(key: &str, selected: Option<&Selected>, view: &ClusterView) -> Option<Act> {
    Some(match key {
        " " => Act::Time(TimeAct::Toggle),
        "ArrowLeft" => Act::Time(TimeAct::Steps(-1)),
        "ArrowRight" => Act::Time(TimeAct::Steps(1)),
        "End" => Act::Time(TimeAct::Last),
        "[" => Act::Time(TimeAct::PreviousMark),
        "]" => Act::Time(TimeAct::NextMark),
        "s" | "S" => Act::Send(shortcut_producer(view, selected)?),
        "b" | "B" => {
            let is_selected = |id| selected == Some(&Selected::Broker(id));
            let next = view.brokers.iter().position(|broker| is_selected(broker.id)).map_or(0, |at| at + 1);
            Act::Select(Some(Selected::Broker(view.brokers.get(next).or(view.brokers.first())?.id)))
        }
        "n" | "N" => {
            let is_selected = |a, b| selected == Some(&Selected::Link(a, b));
            let next = view.links.iter().position(|link| is_selected(link.from, link.to)).map_or(0, |at| at + 1);
            let link = view.links.get(next).or(view.links.first())?;
            Act::Select(Some(Selected::Link(link.from, link.to)))
        }
        "i" | "I" => Act::ToggleImportExport,
        "w" | "W" => Act::Incident(IncidentAct::Why),
        "q" | "Q" => Act::Open(RailPage::Questions),
        "1" | "2" | "3" | "4" => Act::Questions(QuestionAct::Guess(key.parse::<usize>().ok()? - 1)),
        "Enter" => Act::Questions(QuestionAct::Next),
        "?" => Act::Open(RailPage::Help),
        "/" => Act::Set(PageSetting::Terminal(true)),
        _ => return None,
    })
}

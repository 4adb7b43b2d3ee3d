//! Pointer and keyboard input on the stage, with one delegated handler for all of its elements.
//!
//! The Tab key stops at only one grid cell and one network link. The arrow keys reach the others.

use super::hit::HitTarget;
use super::links;
use super::{Stage, StageProps};
use crate::app::act::{Act, LinkFault, Selected};
use kafka_playground::ledger::OffsetAndEpoch;
use kafka_playground::scene::path::Point;
use std::fmt;
use wasm_bindgen::JsCast;
use web_sys::{Element, SvgElement};
use yew::prelude::*;

/// The minimum size of a touch target.
const MIN_TOUCH_TARGET_PX: f64 = 24.0;

/// A row and a column of the grid. Row 0 holds the partition headers, and column 0 the broker headers.
pub(super) type GridCell = (usize, usize);

/// An element that the arrow keys can focus. The element names it in the `data-focus` attribute.
#[derive(Clone, Copy)]
pub(super) enum FocusTarget {
    Cell(GridCell),
    /// A network link, as an index into the drawn links.
    Link(usize),
}

impl fmt::Display for FocusTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FocusTarget::Cell((row, column)) => write!(f, "g-{row}-{column}"),
            FocusTarget::Link(at) => write!(f, "l-{at}"),
        }
    }
}

impl FocusTarget {
    /// Parses the format written by `Display`.
    fn parse(name: &str) -> Option<FocusTarget> {
        let number = |word: &str| word.parse().ok();
        match *name.split('-').collect::<Vec<_>>() {
            ["g", row, column] => Some(FocusTarget::Cell((number(row)?, number(column)?))),
            ["l", at] => Some(FocusTarget::Link(number(at)?)),
            _ => None,
        }
    }
}

/// Returns an element's `tabindex`. Elements that are not tab stops are reachable only with the arrow keys.
pub(super) fn tab_index(is_tab_stop: bool) -> &'static str {
    if is_tab_stop { "0" } else { "-1" }
}

impl Stage {
    /// Handles a click. A message in flight takes priority over the static element below it. Returns true if the click moved the visible
    /// part of the grid.
    pub(super) fn on_click(&mut self, props: &StageProps, event: &MouseEvent) -> bool {
        let Some(target) = event.target_dyn_into::<Element>() else { return false };
        let is_card = closest(&target, "foreignObject").is_some();
        if is_card && closest(&target, "button, select, label").is_some() {
            return false;
        }
        if let Some(svg) = self.svg.cast::<Element>().filter(|_| !is_card) {
            let bounds = svg.get_bounding_client_rect();
            let at = Point::new(f64::from(event.client_x()) - bounds.left(), f64::from(event.client_y()) - bounds.top());
            let at = props.layout.to_scene(at);
            if closest(&target, "[data-overview]").is_some() {
                self.cell = props.layout.grid_position(at);
                return true;
            }
            // A key press arrives as a click event without a pointer position.
            if event.detail() > 0
                && let Some(message) = props.probe.emit(at)
            {
                props.ui.on.emit(Act::Select(Some(Selected::Message(message))));
                return false;
            }
        }
        if let Some(hit) = hit_of(&target) {
            // If record cells are too small for touch, select the partition instead. Its panel has larger cells.
            let is_touch = event.dyn_ref::<PointerEvent>().is_some_and(|event| event.pointer_type() == "touch");
            let can_aim = !is_touch || props.layout.slot_width * props.layout.scale >= MIN_TOUCH_TARGET_PX;
            props.ui.on.emit(hit.act(record_of(&target).filter(|_| can_aim)));
        }
        false
    }

    /// Handles a key press on the stage. Returns true if it moved the focus.
    pub(super) fn on_key(&mut self, props: &StageProps, event: &KeyboardEvent) -> bool {
        let Some(target) = event.target_dyn_into::<Element>() else { return false };
        if event.ctrl_key() || event.alt_key() || event.meta_key() {
            return false;
        }
        let (key, focus) = (event.key(), focus_of(&target));
        let next = match focus {
            Some(FocusTarget::Cell(cell)) => {
                next_cell(&key, cell, (props.layout.rows.len(), props.layout.columns.len())).map(FocusTarget::Cell)
            }
            Some(FocusTarget::Link(at)) => {
                next_link(&key, at, links::link_lines(&props.view, &props.layout, &self.node_index).len()).map(FocusTarget::Link)
            }
            None => None,
        };
        if let Some(next) = next {
            self.set_tab_stop(next);
            self.next_focus = (!self.move_focus(next)).then_some(next);
        } else if let Some(act) = act_of(props, event, focus, &target) {
            props.ui.on.emit(act);
        } else {
            return false;
        }
        event.prevent_default();
        event.stop_propagation();
        next.is_some()
    }

    /// Makes the focused element the tab stop, even if a click focused it. Returns true if the tab stop changed.
    pub(super) fn on_focus(&mut self, event: &FocusEvent) -> bool {
        let focus = event.target_dyn_into::<Element>().and_then(|target| focus_of(&target));
        focus.is_some_and(|focus| self.set_tab_stop(focus))
    }

    fn set_tab_stop(&mut self, focus: FocusTarget) -> bool {
        let before = (self.cell, self.link);
        match focus {
            FocusTarget::Cell(cell) => self.cell = cell,
            FocusTarget::Link(at) => self.link = at,
        }
        before != (self.cell, self.link)
    }

    /// Focuses a grid cell or a network link. Returns false if the target isn't rendered.
    pub(super) fn move_focus(&self, to: FocusTarget) -> bool {
        let found = self.svg.cast::<Element>().and_then(|svg| svg.query_selector(&format!("[data-focus={to}]")).ok().flatten());
        found.and_then(|element| element.dyn_into::<SvgElement>().ok()).is_some_and(|element| element.focus().is_ok())
    }
}

/// The grid cell that `key` moves the focus to.
fn next_cell(key: &str, (row, column): GridCell, (last_row, last_column): GridCell) -> Option<GridCell> {
    let next = match key {
        "ArrowUp" => (row.saturating_sub(1), column),
        "ArrowDown" => ((row + 1).min(last_row), column),
        "ArrowLeft" => (row, column.saturating_sub(1)),
        "ArrowRight" => (row, (column + 1).min(last_column)),
        "Home" => (row, 0),
        "End" => (row, last_column),
        _ => return None,
    };
    // The top left corner has no cell.
    Some(match next {
        (0, 0) if row == 0 => (0, last_column.min(1)),
        (0, 0) => (1, 0),
        next => next,
    })
}

/// Returns the index of the network link that pressing `key` moves the focus to. `count` is the number of links.
fn next_link(key: &str, at: usize, count: usize) -> Option<usize> {
    let count = count.max(1);
    match key {
        "ArrowRight" | "ArrowDown" => Some((at + 1) % count),
        "ArrowLeft" | "ArrowUp" => Some((at + count - 1) % count),
        _ => None,
    }
}

/// The action for a key on the focused element. Grid cells are activated by Enter but not by the space bar.
fn act_of(props: &StageProps, event: &KeyboardEvent, focus: Option<FocusTarget>, target: &Element) -> Option<Act> {
    let is_click = match (focus, event.key().as_str()) {
        (Some(FocusTarget::Cell((row, _))), "k") => return Some(Act::Power(props.view.brokers.get(row.checked_sub(1)?)?.id)),
        (Some(FocusTarget::Link(_)), "x") => match hit_of(target)? {
            HitTarget::Link(from, to) => return Some(Act::Link(from, to, LinkFault::Cut)),
            _ => false,
        },
        (Some(FocusTarget::Cell(_)), " ") => false,
        (_, "Enter" | " ") => true,
        _ => false,
    };
    let act = hit_of(target).filter(|_| is_click)?.act(None);
    Some(match act {
        Act::Select(Some(thing)) if props.selected.as_ref() == Some(&thing) => Act::OpenInside(Some(thing)),
        act => act,
    })
}

fn closest(target: &Element, selector: &str) -> Option<Element> {
    target.closest(selector).ok().flatten()
}

fn focus_of(target: &Element) -> Option<FocusTarget> {
    FocusTarget::parse(&target.get_attribute("data-focus")?)
}

fn hit_of(target: &Element) -> Option<HitTarget> {
    HitTarget::parse(&closest(target, "[data-hit]")?.get_attribute("data-hit")?)
}

/// The record under the pointer.
fn record_of(target: &Element) -> Option<OffsetAndEpoch> {
    let cell = closest(target, "[data-offset]")?;
    let number = |name| cell.get_attribute(name)?.parse::<i64>().ok();
    let epoch = number("data-epoch").filter(|epoch| *epoch >= 0)?;
    Some(OffsetAndEpoch { epoch: epoch as i32, offset: number("data-offset")? })
}

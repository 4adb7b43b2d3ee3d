//! Pointer and keyboard on the stage: one handler for everything that stands there.
//!
//! Tab reaches one cell of the grid and one link; arrow keys go on from there.

use super::hit::Hit;
use super::links;
use super::{Stage, StageProps};
use crate::app::act::{Act, LinkFault, Selected};
use kafka_playground::scene::path::Point;
use kafka_playground::world::fate::OffsetAndEpoch;
use std::fmt;
use wasm_bindgen::JsCast;
use web_sys::{Element, SvgElement};
use yew::prelude::*;

/// The least size of what a finger aims at, in CSS pixels.
const FINGER: f64 = 24.0;

/// A row and a column of the grid: row 0 has the headers, column 0 the brokers' faces.
pub(super) type GridCell = (usize, usize);

/// What arrow keys walk through. The attribute `data-focus` of an element names it.
#[derive(Clone, Copy)]
pub(super) enum Focus {
    Cell(GridCell),
    /// A link by its place among those drawn.
    Link(usize),
}

impl fmt::Display for Focus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Focus::Cell((row, column)) => write!(f, "g-{row}-{column}"),
            Focus::Link(at) => write!(f, "l-{at}"),
        }
    }
}

impl Focus {
    /// Reads what `Display` wrote.
    fn parse(name: &str) -> Option<Focus> {
        let number = |word: &str| word.parse().ok();
        match *name.split('-').collect::<Vec<_>>() {
            ["g", row, column] => Some(Focus::Cell((number(row)?, number(column)?))),
            ["l", at] => Some(Focus::Link(number(at)?)),
            _ => None,
        }
    }
}

/// The `tabindex` of something that Tab reaches, or arrow keys alone.
pub(super) fn tab_index(is_tab_stop: bool) -> &'static str {
    if is_tab_stop { "0" } else { "-1" }
}

impl Stage {
    /// A click hits a message first, then what stands there; true when the lens moved.
    pub(super) fn click(&mut self, props: &StageProps, event: &MouseEvent) -> bool {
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
            // A key press comes as a click without a place.
            if event.detail() > 0
                && let Some(message) = props.probe.emit(at)
            {
                props.ui.on.emit(Act::Select(Some(Selected::Message(message))));
                return false;
            }
        }
        if let Some(hit) = hit_of(&target) {
            // A finger can't aim at a small cell: it takes the partition, whose panel has larger ones.
            let is_touch = event.dyn_ref::<PointerEvent>().is_some_and(|event| event.pointer_type() == "touch");
            let can_aim = !is_touch || props.layout.slot * props.layout.scale >= FINGER;
            props.ui.on.emit(hit.act(record_of(&target).filter(|_| can_aim)));
        }
        false
    }

    /// A key on the stage; true when it moves the focus.
    pub(super) fn key(&mut self, props: &StageProps, event: &KeyboardEvent) -> bool {
        let Some(target) = event.target_dyn_into::<Element>() else { return false };
        if event.ctrl_key() || event.alt_key() || event.meta_key() {
            return false;
        }
        let (key, focus) = (event.key(), focus_of(&target));
        let next = match focus {
            Some(Focus::Cell(cell)) => next_cell(&key, cell, (props.layout.rows.len(), props.layout.columns.len())).map(Focus::Cell),
            Some(Focus::Link(at)) => next_link(&key, at, links::lines(&props.view, &props.layout, &self.node_index).len()).map(Focus::Link),
            None => None,
        };
        if let Some(next) = next {
            self.stop_at(next);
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

    /// Tab comes back to what was focused last, by pointer too; true when that is new.
    pub(super) fn focused(&mut self, event: &FocusEvent) -> bool {
        let focus = event.target_dyn_into::<Element>().and_then(|target| focus_of(&target));
        focus.is_some_and(|focus| self.stop_at(focus))
    }

    fn stop_at(&mut self, focus: Focus) -> bool {
        let before = (self.cell, self.link);
        match focus {
            Focus::Cell(cell) => self.cell = cell,
            Focus::Link(at) => self.link = at,
        }
        before != (self.cell, self.link)
    }

    /// Focuses a cell or a link; false when it isn't drawn.
    pub(super) fn move_focus(&self, to: Focus) -> bool {
        let found = self.svg.cast::<Element>().and_then(|svg| svg.query_selector(&format!("[data-focus={to}]")).ok().flatten());
        found.and_then(|element| element.dyn_into::<SvgElement>().ok()).is_some_and(|element| element.focus().is_ok())
    }
}

/// Where a key leads from a cell of the grid.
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
    // Nothing stands where faces and headers cross.
    Some(match next {
        (0, 0) if row == 0 => (0, last_column.min(1)),
        (0, 0) => (1, 0),
        next => next,
    })
}

/// Where a key leads from one of so many links.
fn next_link(key: &str, at: usize, count: usize) -> Option<usize> {
    let count = count.max(1);
    match key {
        "ArrowRight" | "ArrowDown" => Some((at + 1) % count),
        "ArrowLeft" | "ArrowUp" => Some((at + count - 1) % count),
        _ => None,
    }
}

/// What a key does to the element that has the focus. Cells answer to Enter, not to the space bar.
fn act_of(props: &StageProps, event: &KeyboardEvent, focus: Option<Focus>, target: &Element) -> Option<Act> {
    let is_click = match (focus, event.key().as_str()) {
        (Some(Focus::Cell((row, _))), "k") => return Some(Act::Power(props.view.brokers.get(row.checked_sub(1)?)?.id)),
        (Some(Focus::Link(_)), "x") => match hit_of(target)? {
            Hit::Link(from, to) => return Some(Act::Link(from, to, LinkFault::Cut)),
            _ => false,
        },
        (Some(Focus::Cell(_)), " ") => false,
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

fn focus_of(target: &Element) -> Option<Focus> {
    Focus::parse(&target.get_attribute("data-focus")?)
}

fn hit_of(target: &Element) -> Option<Hit> {
    Hit::parse(&closest(target, "[data-hit]")?.get_attribute("data-hit")?)
}

/// The record under the pointer.
fn record_of(target: &Element) -> Option<OffsetAndEpoch> {
    let cell = closest(target, "[data-offset]")?;
    let number = |name| cell.get_attribute(name)?.parse::<i64>().ok();
    let epoch = number("data-epoch").filter(|epoch| *epoch >= 0)?;
    Some(OffsetAndEpoch { epoch: epoch as i32, offset: number("data-offset")? })
}

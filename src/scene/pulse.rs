//! Fading rings that mark recent facts, and the arrow that shows a leader change.

use super::compose::NodeIndex;
use super::layout::{Endpoint, Layout};
use super::memory::LeaderChange;
use super::path::{Path, Point};
use super::scaled;
use super::theme::{Ink, LEADER_ARROW_DURATION, PULSE_DURATION, SCREEN_SECOND};
use super::view::ClusterView;
use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::Fact;
use crate::sim::Micros;
use std::rc::Rc;

/// A fading ring.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Pulse {
    pub at: Point,
    pub ink: Ink,
    /// The elapsed fraction of the ring's lifetime, from 0 to 1.
    pub age: f64,
}

/// Converts the simulated time between `at` and `now` to real microseconds. `rate` is the playback rate in millionths.
pub fn screen_age(at: Micros, now: Micros, rate: u64) -> i64 {
    scaled(now - at, SCREEN_SECOND, rate.max(1) as i64)
}

/// Builds the rings for the latest facts. `facts` must be ordered latest first.
pub fn pulses<'a>(
    facts: impl Iterator<Item = &'a Rc<TraceEntry>>,
    now: Micros,
    rate: u64,
    layout: &Layout,
    view: &ClusterView,
    node_index: &NodeIndex,
) -> Vec<Pulse> {
    let mut found = Vec::new();
    for entry in facts.take(200) {
        let age = screen_age(entry.at, now, rate);
        if age >= PULSE_DURATION || found.len() >= 12 {
            break;
        }
        if age < 0 {
            continue;
        }
        if let Some((at, ink)) = place(entry, layout, view, node_index) {
            let pulse = Pulse { at, ink, age: age as f64 / PULSE_DURATION as f64 };
            if !found.iter().any(|p: &Pulse| p.at == at) {
                found.push(pulse);
            }
        }
    }
    found
}

fn place(entry: &TraceEntry, layout: &Layout, view: &ClusterView, node_index: &NodeIndex) -> Option<(Point, Ink)> {
    let replica = |partition, broker: i32, offset: i64| {
        let column = node_index.column(partition)?;
        let row = node_index.row(broker)?;
        let base = view.partition(partition)?.base_offset_on(broker);
        Some(Point::new(layout.offset_x(column, base, offset), layout.cells_y(row)))
    };
    match &entry.fact {
        Fact::RecordsRead { partition, .. } if node_index.column(partition).is_some() => match node_index.endpoint(entry.node)? {
            Endpoint::Consumer(index) => {
                let leader = node_index.row(view.partition(partition)?.leader?)?;
                Some((layout.client_line(Endpoint::Consumer(index), leader).end(), Ink::Consumer))
            }
            _ => None,
        },
        Fact::RecordAcknowledged { .. } | Fact::BatchAcknowledged { .. } => match node_index.producer_endpoint(entry.node)? {
            writer @ (Endpoint::Producer(_) | Endpoint::Outside(_)) => Some((layout.client_line(writer, 0).at(0.0), Ink::Record)),
            _ => None,
        },
        Fact::Truncated { partition, to, .. } | Fact::DataLost { partition, to, .. } => {
            Some((replica(partition, entry.node.0, *to)?, Ink::Fault))
        }
        Fact::LeaderElected { partition, to, .. } if *to >= 0 => {
            let column = layout.columns.get(node_index.column(partition)?)?;
            let row = layout.rows.get(node_index.row(*to)?)?;
            Some((Point::new(column.cells_left + 4.0, row.y + role_y(layout)), Ink::Control))
        }
        Fact::IsrChanged { partition, .. } => {
            let column = layout.columns.get(node_index.column(partition)?)?;
            Some((Point::new(column.lane.right() - 16.0, column.head.middle_y()), Ink::Control))
        }
        _ => None,
    }
}

/// The y offset of a replica's role label within its row. In rows too small for a label, this is the y offset of the cells.
fn role_y(layout: &Layout) -> f64 {
    layout.row_geometry.strip.0 + 11.0
}

/// Returns the arrow from the old leader's row to the new leader's row, and the arrow's opacity. Returns `None` if the change is too old or
/// there was no old leader.
pub fn leader_change_arrow(moved: &LeaderChange, now: Micros, rate: u64, layout: &Layout, node_index: &NodeIndex) -> Option<(Path, f64)> {
    let age = screen_age(moved.at, now, rate);
    if !(0..LEADER_ARROW_DURATION).contains(&age) || layout.zoom > super::layout::Zoom::Bars {
        return None;
    }
    let column = layout.columns.get(node_index.column(&moved.partition)?)?;
    let (from, to) = (layout.rows.get(node_index.row(moved.from)?)?, layout.rows.get(node_index.row(moved.to)?)?);
    let (a, b) = (from.y + role_y(layout), to.y + role_y(layout));
    let x = column.lane.x;
    let down = if b > a { 1.0 } else { -1.0 };
    let far = x - 14.0;
    let path = Path::from(x, a)
        .curve((far, a + 6.0 * down), (far, a + 30.0 * down), (far, a + 50.0 * down))
        .line(far, b - 50.0 * down)
        .curve((far, b - 20.0 * down), (far, b), (x - 1.0, b));
    // The arrow fades out during the last quarter of its lifetime.
    let alpha = ((LEADER_ARROW_DURATION - age) as f64 / (LEADER_ARROW_DURATION as f64 / 4.0)).min(1.0);
    Some((path, alpha))
}

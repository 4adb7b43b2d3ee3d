//! Computes the route of a message across the stage.

use crate::scene::layout::{End, Layout};
use crate::scene::path::{Path, Point};

/// Which lines a route is made of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Way {
    /// Between a client and a port, or between two nodes.
    Line,
    /// From a client to a broker's port, then down into the log.
    Drop,
    /// Out of the log to a broker's port, then to a consumer.
    Rise,
    /// Along the partition's lane.
    Lane,
}

/// The path of a message, and the distance at which a cut link holds it.
#[derive(Debug)]
pub(super) struct Route {
    pub(super) path: Path,
    pub(super) cut_at: f64,
}

/// A held message stops this far before the middle of the line, where a cut shows as a gap.
const BEFORE_GAP: f64 = 16.0;

impl Route {
    /// A route along one line.
    fn along(path: Path) -> Route {
        let cut_at = (path.length() / 2.0 - BEFORE_GAP).max(0.0);
        Route { path, cut_at }
    }

    /// The route between two nodes. `x` is the record's position in the log, and is ignored for `RouteKind::Line`.
    pub(super) fn new(layout: &Layout, from: End, to: End, way: Way, x: f64) -> Route {
        match (from, to) {
            (one, other) if one == other => {
                let stop = match one {
                    End::Broker(row) => Point::new(layout.rack.x, layout.wire_y(row)),
                    _ => start(layout, one),
                };
                Route::along(Path::from(stop.x, stop.y))
            }
            (End::Broker(a), End::Broker(b)) if way == Way::Lane => Route::along(layout.lane_line(x, a, b)),
            (End::Broker(a), End::Broker(b)) => {
                let line = layout.mesh_line(a, b);
                Route::along(if a < b { line } else { line.reversed() })
            }
            (End::Controller(controller), End::Broker(row)) => Route::along(layout.control_line(controller, row)),
            (End::Broker(row), End::Controller(controller)) => Route::along(layout.control_line(controller, row).reversed()),
            (End::Controller(a), End::Controller(b)) => Route::along(layout.voter_line(a, b)),
            (client @ End::Consumer(_), End::Broker(row)) => Route::along(layout.client_line(client, row).reversed()),
            (End::Broker(row), client @ End::Consumer(_)) => {
                let line = layout.client_line(client, row);
                if way != Way::Rise {
                    return Route::along(line);
                }
                let rise = layout.rise_line(row, x);
                let cut_at = (rise.length() + line.length() / 2.0 - BEFORE_GAP).max(0.0);
                Route { path: rise.then(&line), cut_at }
            }
            (client, End::Broker(row)) => {
                let Route { path, cut_at } = Route::along(layout.client_line(client, row));
                Route { path: if way == Way::Drop { path.then(&layout.drop_line(row, x)) } else { path }, cut_at }
            }
            (End::Broker(row), client) => Route::along(layout.client_line(client, row).reversed()),
            (one, other) => {
                let (from, to) = (start(layout, one), start(layout, other));
                Route::along(Path::from(from.x, from.y).line(to.x, to.y))
            }
        }
    }
}

/// Where the lines of a controller or client begin.
fn start(layout: &Layout, end: End) -> Point {
    match end {
        End::Controller(controller) => layout.control_line(controller, 0).at(0.0),
        client => layout.client_line(client, 0).at(0.0),
    }
}

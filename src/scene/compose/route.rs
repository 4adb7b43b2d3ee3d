//! Computes the route of a message across the stage.

use crate::scene::layout::{Endpoint, Layout};
use crate::scene::path::{Path, Point};

/// Which lines a route is made of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RouteKind {
    /// A route between a client and a broker's port, or between two nodes.
    Line,
    /// From a client to a broker's port, then down into the log.
    IntoLog,
    /// Out of the log to a broker's port, then to a consumer.
    OutOfLog,
    /// A route along the partition's lane.
    Lane,
}

/// The path of a message. Also holds the point on the path at which the message stops if the network link is cut.
#[derive(Debug)]
pub(super) struct Route {
    pub(super) path: Path,
    pub(super) cut_at: f64,
}

/// A cut network link is drawn with a gap in its middle. A held message stops this far before the middle, in scene units.
const HOLD_DISTANCE: f64 = 16.0;

impl Route {
    /// A route along one line.
    fn along(path: Path) -> Route {
        let cut_at = (path.length() / 2.0 - HOLD_DISTANCE).max(0.0);
        Route { path, cut_at }
    }

    /// The route between two nodes. `x` is the record's position in the log, and is ignored for `RouteKind::Line`.
    pub(super) fn new(layout: &Layout, from: Endpoint, to: Endpoint, way: RouteKind, x: f64) -> Route {
        match (from, to) {
            (one, other) if one == other => {
                let stop = match one {
                    Endpoint::Broker(row) => Point::new(layout.rack.x, layout.wire_y(row)),
                    _ => start(layout, one),
                };
                Route::along(Path::from(stop.x, stop.y))
            }
            (Endpoint::Broker(a), Endpoint::Broker(b)) if way == RouteKind::Lane => Route::along(layout.lane_line(x, a, b)),
            (Endpoint::Broker(a), Endpoint::Broker(b)) => {
                let line = layout.broker_line(a, b);
                Route::along(if a < b { line } else { line.reversed() })
            }
            (Endpoint::Controller(controller), Endpoint::Broker(row)) => Route::along(layout.control_line(controller, row)),
            (Endpoint::Broker(row), Endpoint::Controller(controller)) => Route::along(layout.control_line(controller, row).reversed()),
            (Endpoint::Controller(a), Endpoint::Controller(b)) => Route::along(layout.voter_line(a, b)),
            (client @ Endpoint::Consumer(_), Endpoint::Broker(row)) => Route::along(layout.client_line(client, row).reversed()),
            (Endpoint::Broker(row), client @ Endpoint::Consumer(_)) => {
                let line = layout.client_line(client, row);
                if way != RouteKind::OutOfLog {
                    return Route::along(line);
                }
                let rise = layout.out_of_log_line(row, x);
                let cut_at = (rise.length() + line.length() / 2.0 - HOLD_DISTANCE).max(0.0);
                Route { path: rise.then(&line), cut_at }
            }
            (client, Endpoint::Broker(row)) => {
                let Route { path, cut_at } = Route::along(layout.client_line(client, row));
                Route { path: if way == RouteKind::IntoLog { path.then(&layout.into_log_line(row, x)) } else { path }, cut_at }
            }
            (Endpoint::Broker(row), client) => Route::along(layout.client_line(client, row).reversed()),
            (one, other) => {
                let (from, to) = (start(layout, one), start(layout, other));
                Route::along(Path::from(from.x, from.y).line(to.x, to.y))
            }
        }
    }
}

/// The point at which the drawn lines of a controller or client begin.
fn start(layout: &Layout, end: Endpoint) -> Point {
    match end {
        Endpoint::Controller(controller) => layout.control_line(controller, 0).at(0.0),
        client => layout.client_line(client, 0).at(0.0),
    }
}

//! The lines between nodes, along which messages travel.

use super::{CardSize, Endpoint, Layout, LayoutMode, Zoom};
use crate::scene::path::{Path, Point};

impl Layout {
    /// The line between a client and a broker's port, in the direction that records travel.
    pub fn client_line(&self, client: Endpoint, row: usize) -> Path {
        let y = self.wire_y(row);
        match client {
            Endpoint::Consumer(index) => {
                let card = self.consumer(index).unwrap_or(self.rack);
                if self.mode == LayoutMode::Wide {
                    let at = if self.consumer_card == CardSize::Full { card.y + ((card.h - 1.0) / 2.0).floor() } else { card.middle_y() };
                    let middle = (self.rack.right() + card.x) / 2.0;
                    return Path::from(self.rack.right(), y).curve((middle, y), (middle, at), (card.x, at));
                }
                self.portrait_consumer_line(card.middle_x(), index, y)
            }
            Endpoint::Admin => self.admin_line(self.rack.x, y),
            Endpoint::Controller(_) | Endpoint::Broker(_) | Endpoint::Producer(_) | Endpoint::Outside(_) => {
                let card = match client {
                    Endpoint::Producer(i) => self.producers.get(i).copied().unwrap_or(self.rack),
                    Endpoint::Outside(i) => self.outside.get(i).copied().unwrap_or(self.rack),
                    _ => self.rack,
                };
                match self.mode {
                    LayoutMode::Wide => {
                        let (x, at) = (card.right(), card.middle_y());
                        let middle = (x + self.rack.x) / 2.0;
                        Path::from(x, at).curve((middle, at), (middle, y), (self.rack.x, y))
                    }
                    LayoutMode::Middle => Path::from(card.x, card.bottom() - 16.0)
                        .corner(14.0, card.bottom() - 16.0, 14.0, y, 16.0)
                        .corner(14.0, y, self.rack.x, y, 8.0)
                        .line(self.rack.x, y),
                    LayoutMode::Narrow | LayoutMode::Half | LayoutMode::Strip => {
                        let rail = self.rack.x - 9.0;
                        Path::from(card.x, card.middle_y())
                            .corner(rail, card.middle_y(), rail, y, 9.0)
                            .corner(rail, y, self.rack.x, y, 5.0)
                            .line(self.rack.x, y)
                    }
                }
            }
        }
    }

    fn portrait_consumer_line(&self, x: f64, index: usize, y: f64) -> Path {
        let mut member = 0;
        let group = self.groups.iter().find(|g| {
            member += g.members.len();
            index < member
        });
        let top = group.map_or(self.rack.bottom() + 16.0, |g| g.rect.y);
        let (rail, run) = match self.mode {
            LayoutMode::Narrow | LayoutMode::Half => (self.rack.right() + 9.0, top - 8.0),
            _ => (self.rack.right() + 16.0, top - 14.0),
        };
        Path::from(self.rack.right(), y)
            .corner(rail, y, rail, run, 6.0)
            .corner(rail, run, x, run, 6.0)
            .corner(x, run, x, top, 6.0)
            .line(x, top)
    }

    /// The line along which the user's admin requests travel. It passes the quorum's card and ends at the port at (x, y).
    fn admin_line(&self, x: f64, y: f64) -> Path {
        let card = self.quorum;
        match self.mode {
            LayoutMode::Wide => {
                let from = Point::new(card.x + 12.0, card.bottom());
                Path::from(from.x, from.y)
                    .corner(from.x, from.y + 10.0, x - 14.0, from.y + 10.0, 6.0)
                    .corner(x - 14.0, from.y + 10.0, x - 14.0, y, 6.0)
                    .corner(x - 14.0, y, x, y, 4.0)
                    .line(x, y)
            }
            _ => {
                let rail = if self.mode == LayoutMode::Narrow { 7.0 } else { 14.0 };
                Path::from(card.x, card.bottom() - 4.0)
                    .corner(rail, card.bottom() - 4.0, rail, y, 6.0)
                    .corner(rail, y, x, y, 5.0)
                    .line(x, y)
            }
        }
    }

    /// The line from a controller to a broker's point on the control rail.
    pub fn control_line(&self, controller: usize, row: usize) -> Path {
        let to = self.control_rail_point(row);
        self.control_rail_to(controller, to.y)
    }

    /// The line between two quorum voters, drawn beside the quorum's card.
    pub fn voter_line(&self, one: usize, other: usize) -> Path {
        let (a, b) = (self.control_rail_to(one, 0.0).at(0.0), self.control_rail_to(other, 0.0).at(0.0));
        Path::from(a.x, a.y).curve((a.x + 20.0, a.y), (b.x + 20.0, b.y), (b.x, b.y))
    }

    /// The control rail: a dotted line that runs from the active controller past every broker.
    pub fn control_rail(&self, controller: usize) -> Path {
        let last = self.rows.len().saturating_sub(1);
        self.control_rail_to(controller, self.control_rail_point(last).y)
    }

    fn control_rail_to(&self, controller: usize, y: f64) -> Path {
        let card = self.controllers.get(controller).copied().unwrap_or(self.quorum);
        match self.mode {
            LayoutMode::Wide => {
                let from = Point::new(self.quorum.right(), card.y + (card.h / 2.0).min(22.0));
                Path::from(from.x, from.y).corner(self.control_rail_x, from.y, self.control_rail_x, y, 8.0).line(self.control_rail_x, y)
            }
            LayoutMode::Middle => {
                let x = card.x + 20.0;
                let run = self.columns.first().map_or(self.rack.y - 43.0, |c| c.lane.y - 9.0);
                Path::from(x, self.quorum.bottom())
                    .corner(x, run, self.control_rail_x, run, 8.0)
                    .corner(self.control_rail_x, run, self.control_rail_x, y, 8.0)
                    .line(self.control_rail_x, y)
            }
            LayoutMode::Narrow | LayoutMode::Half | LayoutMode::Strip => {
                let x = card.x + 20.0;
                let run = self.rack.y - 34.0;
                Path::from(x, self.quorum.bottom())
                    .corner(x, run, self.control_rail_x, run, 5.0)
                    .corner(self.control_rail_x, run, self.control_rail_x, y, 5.0)
                    .line(self.control_rail_x, y)
            }
        }
    }

    /// The point at which the control rail reaches a broker.
    pub fn control_rail_point(&self, row: usize) -> Point {
        let inset = match (self.mode, self.zoom) {
            (LayoutMode::Wide, Zoom::Cells) => 76.0,
            (LayoutMode::Middle, Zoom::Cells) => 68.0,
            (LayoutMode::Narrow, Zoom::Cells) => self.row_geometry.wire,
            _ => self.row_geometry.height / 2.0,
        };
        Point::new(self.control_rail_x, self.rows.get(row).map_or(0.0, |r| r.y + inset))
    }

    /// The line for requests between two brokers, from the upper row to the lower.
    pub fn broker_line(&self, row: usize, other: usize) -> Path {
        let (upper, lower) = (row.min(other), row.max(other));
        let far = usize::from(lower - upper > 1) as f64;
        let h = self.row_geometry.height;
        let (from, to) = match self.zoom {
            Zoom::Cells if self.mode == LayoutMode::Middle => (68.0 - 10.0 * far, 36.0 + 10.0 * far),
            Zoom::Cells => (h - 26.0 - 10.0 * far, (36.0 + 10.0 * far).min(h - 8.0)),
            _ => (h / 2.0, h / 2.0),
        };
        let x = self.broker_rail_x - 8.0 * far;
        let y = |row: usize, inset: f64| self.rows.get(row).map_or(0.0, |r| r.y + inset);
        Path::from(x, y(upper, from)).line(x, y(lower, to))
    }

    /// The vertical line at `x` within a partition's lane, from the cells of row `from` to the cells of row `to`.
    pub fn lane_line(&self, x: f64, from: usize, to: usize) -> Path {
        let (a, b) = (self.row_geometry.leader, self.row_geometry.follower);
        let top = |row: usize| self.rows.get(row).map_or(0.0, |r| r.y);
        if from < to {
            Path::from(x, top(from) + a.0 + a.1).line(x, top(to) + b.0)
        } else {
            Path::from(x, top(from) + a.0).line(x, top(to) + b.0 + b.1)
        }
    }

    /// The line on which records enter a broker: from its left port along its row, then down into the log at `x`.
    pub fn into_log_line(&self, row: usize, x: f64) -> Path {
        let y = self.wire_y(row);
        let top = self.rows.get(row).map_or(y, |r| r.y + self.row_geometry.leader.0);
        Path::from(self.rack.x, y).corner(x, y, x, top.max(y), 4.0).line(x, top.max(y))
    }

    /// The line on which records leave a broker: from the log at `x` along the broker's row to its right port.
    pub fn out_of_log_line(&self, row: usize, x: f64) -> Path {
        let y = self.wire_y(row);
        let top = self.rows.get(row).map_or(y, |r| r.y + self.row_geometry.leader.0);
        Path::from(x, top.max(y)).corner(x, y, self.rack.right(), y, 4.0).line(self.rack.right(), y)
    }
}

//! The lines between nodes, along which messages travel.

use super::{Card, End, Fold, Layout, Zoom};
use crate::scene::path::{Path, Point};

impl Layout {
    /// The line between a client and a broker's port, in the direction that records travel.
    pub fn client_line(&self, client: End, row: usize) -> Path {
        let y = self.wire_y(row);
        match client {
            End::Consumer(index) => {
                let card = self.consumer(index).unwrap_or(self.rack);
                if self.fold == Fold::Wide {
                    let at = if self.consumer_card == Card::Full { card.y + ((card.h - 1.0) / 2.0).floor() } else { card.middle_y() };
                    let middle = (self.rack.right() + card.x) / 2.0;
                    return Path::from(self.rack.right(), y).curve((middle, y), (middle, at), (card.x, at));
                }
                self.consumer_fold(card.middle_x(), index, y)
            }
            End::Admin => self.admin_line(self.rack.x, y),
            End::Controller(_) | End::Broker(_) | End::Producer(_) | End::Outside(_) => {
                let card = match client {
                    End::Producer(i) => self.producers.get(i).copied().unwrap_or(self.rack),
                    End::Outside(i) => self.outside.get(i).copied().unwrap_or(self.rack),
                    _ => self.rack,
                };
                match self.fold {
                    Fold::Wide => {
                        let (x, at) = (card.right(), card.middle_y());
                        let middle = (x + self.rack.x) / 2.0;
                        Path::from(x, at).curve((middle, at), (middle, y), (self.rack.x, y))
                    }
                    Fold::Middle => Path::from(card.x, card.bottom() - 16.0)
                        .corner(14.0, card.bottom() - 16.0, 14.0, y, 16.0)
                        .corner(14.0, y, self.rack.x, y, 8.0)
                        .line(self.rack.x, y),
                    Fold::Narrow | Fold::Half | Fold::Strip => {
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

    fn consumer_fold(&self, x: f64, index: usize, y: f64) -> Path {
        let mut member = 0;
        let group = self.groups.iter().find(|g| {
            member += g.members.len();
            index < member
        });
        let top = group.map_or(self.rack.bottom() + 16.0, |g| g.rect.y);
        let (rail, run) = match self.fold {
            Fold::Narrow | Fold::Half => (self.rack.right() + 9.0, top - 8.0),
            _ => (self.rack.right() + 16.0, top - 14.0),
        };
        Path::from(self.rack.right(), y)
            .corner(rail, y, rail, run, 6.0)
            .corner(rail, run, x, run, 6.0)
            .corner(x, run, x, top, 6.0)
            .line(x, top)
    }

    /// From the user at the console, past the quorum's card, to a port.
    fn admin_line(&self, x: f64, y: f64) -> Path {
        let card = self.quorum;
        match self.fold {
            Fold::Wide => {
                let from = Point::new(card.x + 12.0, card.bottom());
                Path::from(from.x, from.y)
                    .corner(from.x, from.y + 10.0, x - 14.0, from.y + 10.0, 6.0)
                    .corner(x - 14.0, from.y + 10.0, x - 14.0, y, 6.0)
                    .corner(x - 14.0, y, x, y, 4.0)
                    .line(x, y)
            }
            _ => {
                let rail = if self.fold == Fold::Narrow { 7.0 } else { 14.0 };
                Path::from(card.x, card.bottom() - 4.0)
                    .corner(rail, card.bottom() - 4.0, rail, y, 6.0)
                    .corner(rail, y, x, y, 5.0)
                    .line(x, y)
            }
        }
    }

    /// The line from a controller to a broker's point on the control rail.
    pub fn control_line(&self, controller: usize, row: usize) -> Path {
        let to = self.bus_stop(row);
        self.bus_to(controller, to.y)
    }

    /// Between two voters, beside their card.
    pub fn voter_line(&self, one: usize, other: usize) -> Path {
        let (a, b) = (self.bus_to(one, 0.0).at(0.0), self.bus_to(other, 0.0).at(0.0));
        Path::from(a.x, a.y).curve((a.x + 20.0, a.y), (b.x + 20.0, b.y), (b.x, b.y))
    }

    /// The dotted control rail: from the active controller past every broker.
    pub fn bus_line(&self, controller: usize) -> Path {
        let last = self.rows.len().saturating_sub(1);
        self.bus_to(controller, self.bus_stop(last).y)
    }

    fn bus_to(&self, controller: usize, y: f64) -> Path {
        let card = self.controllers.get(controller).copied().unwrap_or(self.quorum);
        match self.fold {
            Fold::Wide => {
                let from = Point::new(self.quorum.right(), card.y + (card.h / 2.0).min(22.0));
                Path::from(from.x, from.y).corner(self.bus, from.y, self.bus, y, 8.0).line(self.bus, y)
            }
            Fold::Middle => {
                let x = card.x + 20.0;
                let run = self.columns.first().map_or(self.rack.y - 43.0, |c| c.lane.y - 9.0);
                Path::from(x, self.quorum.bottom())
                    .corner(x, run, self.bus, run, 8.0)
                    .corner(self.bus, run, self.bus, y, 8.0)
                    .line(self.bus, y)
            }
            Fold::Narrow | Fold::Half | Fold::Strip => {
                let x = card.x + 20.0;
                let run = self.rack.y - 34.0;
                Path::from(x, self.quorum.bottom())
                    .corner(x, run, self.bus, run, 5.0)
                    .corner(self.bus, run, self.bus, y, 5.0)
                    .line(self.bus, y)
            }
        }
    }

    /// Where the control rail reaches a broker.
    pub fn bus_stop(&self, row: usize) -> Point {
        let inset = match (self.fold, self.zoom) {
            (Fold::Wide, Zoom::Cells) => 76.0,
            (Fold::Middle, Zoom::Cells) => 68.0,
            (Fold::Narrow, Zoom::Cells) => self.anatomy.wire,
            _ => self.anatomy.height / 2.0,
        };
        Point::new(self.bus, self.rows.get(row).map_or(0.0, |r| r.y + inset))
    }

    /// The line for requests between two brokers, from the upper row to the lower.
    pub fn mesh_line(&self, row: usize, other: usize) -> Path {
        let (upper, lower) = (row.min(other), row.max(other));
        let far = usize::from(lower - upper > 1) as f64;
        let h = self.anatomy.height;
        let (from, to) = match self.zoom {
            Zoom::Cells if self.fold == Fold::Middle => (68.0 - 10.0 * far, 36.0 + 10.0 * far),
            Zoom::Cells => (h - 26.0 - 10.0 * far, (36.0 + 10.0 * far).min(h - 8.0)),
            _ => (h / 2.0, h / 2.0),
        };
        let x = self.mesh - 8.0 * far;
        let y = |row: usize, inset: f64| self.rows.get(row).map_or(0.0, |r| r.y + inset);
        Path::from(x, y(upper, from)).line(x, y(lower, to))
    }

    /// Along a partition's lane at one offset, from one row's cells to another's.
    pub fn lane_line(&self, x: f64, from: usize, to: usize) -> Path {
        let (a, b) = (self.anatomy.leader, self.anatomy.follower);
        let top = |row: usize| self.rows.get(row).map_or(0.0, |r| r.y);
        if from < to {
            Path::from(x, top(from) + a.0 + a.1).line(x, top(to) + b.0)
        } else {
            Path::from(x, top(from) + a.0).line(x, top(to) + b.0 + b.1)
        }
    }

    /// From a broker's left port along its wire and down into the log.
    pub fn drop_line(&self, row: usize, x: f64) -> Path {
        let y = self.wire_y(row);
        let top = self.rows.get(row).map_or(y, |r| r.y + self.anatomy.leader.0);
        Path::from(self.rack.x, y).corner(x, y, x, top.max(y), 4.0).line(x, top.max(y))
    }

    /// Out of the log and along the wire to a broker's right port.
    pub fn rise_line(&self, row: usize, x: f64) -> Path {
        let y = self.wire_y(row);
        let top = self.rows.get(row).map_or(y, |r| r.y + self.anatomy.leader.0);
        Path::from(x, top.max(y)).corner(x, y, self.rack.right(), y, 4.0).line(self.rack.right(), y)
    }
}

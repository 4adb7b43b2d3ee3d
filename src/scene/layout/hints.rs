//! Places the hints for new users. A hint goes beside its target and must not cover any text or button.

use super::{Layout, LayoutMode, Rect, Zoom};
use crate::scene::path::Point;

const HEIGHT: f64 = 28.0;
/// The minimum height at which a hint is legible.
const MIN_HEIGHT: f64 = 20.0;

/// A hint's speech bubble: its rectangle and the position of its pointer's tip.
pub type HintBubble = (Rect, Point);

impl Layout {
    /// Places a hint of the given width at a producer's Send button.
    pub fn send_hint(&self, width: f64) -> Option<HintBubble> {
        if self.mode == LayoutMode::Wide {
            let card = self.producers.first()?;
            let at = Rect::new(card.x, card.y - 44.0, width.max(card.w), HEIGHT);
            return (at.y >= self.quorum.bottom() + 4.0).then(|| (at, Point::new(card.middle_x(), card.y - 2.0)));
        }
        // On a tablet, the Send button is at the card's right end and the short topic names leave room below it. A phone has no room for
        // the hint.
        let (card, head) = (self.producers.last().filter(|_| self.mode == LayoutMode::Middle)?, self.columns.first()?.head);
        let (tip, top) = (Point::new(card.right() - 64.0, card.bottom() - 2.0), card.bottom() + 6.0);
        let height = (head.y - top - 2.0).min(HEIGHT);
        (height >= MIN_HEIGHT).then(|| (Rect::new(tip.x - width / 2.0, top, width, height), tip))
    }

    /// Places a hint of the given width at the power button of a row's broker.
    pub fn power_hint(&self, row: usize, width: f64) -> Option<HintBubble> {
        let at = *self.rows.get(row).filter(|_| self.zoom == Zoom::Cells)?;
        let button = self.row_geometry.power;
        let x = at.x + button.middle_x();
        if self.mode == LayoutMode::Narrow {
            // The power button is at the row's upper edge, so place the hint above the row.
            let tip = Point::new(x, at.y + button.y);
            let (top, bottom) = (self.rows.get(row.checked_sub(1)?)?.bottom(), at.y);
            return Some((Rect::new(self.rack.right() - width, top + 2.0, width, bottom - top - 4.0), tip));
        }
        let tip = Point::new(x, at.y + button.bottom() + 1.0);
        let below = match (self.rows.get(row + 1), self.mode) {
            (Some(next), _) => next.y,
            (None, LayoutMode::Wide) => self.size.1 - self.origin.y,
            _ => self.groups.first().map_or(self.size.1, |group| group.rect.y),
        };
        let room = below - at.bottom();
        let height = (room - 2.0).min(HEIGHT);
        let left = (x - 95.0).clamp(at.x, (at.right() - width).max(at.x));
        (height >= MIN_HEIGHT).then(|| (Rect::new(left, at.bottom() + (room - height) / 2.0, width, height), tip))
    }
}

//! The positions of the parts of a broker row, for each zoom level and layout mode.

use super::{LayoutMode, Rect, Zoom};

/// The positions of the parts of a broker's row, as offsets from the row's upper left corner. Text is placed by its baseline.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct RowGeometry {
    pub height: f64,
    /// The y offset at which network lines attach.
    pub wire: f64,
    /// The left edge of the broker's name.
    pub text_x: f64,
    /// The baseline of the broker's name.
    pub name: f64,
    /// The centre of the status indicator.
    pub lamp: f64,
    /// The baseline of the broker's status label.
    pub state: f64,
    /// The baseline of the label that lists the partitions the broker leads ("leads 0, 3").
    pub leads: f64,
    /// The clickable area around the broker's name and status.
    pub face: Rect,
    /// The power button.
    pub power: Rect,
    /// The clickable area of a replica: upper edge and height.
    pub strip: (f64, f64),
    /// The baseline of a replica's role label. The label is above the cells, or below them on a phone.
    pub role: f64,
    /// A leader's cells: upper edge and height.
    pub leader: (f64, f64),
    /// A follower's cells: upper edge and height.
    pub follower: (f64, f64),
    /// The baseline of the offsets in cells.
    pub digits: f64,
    /// The text baseline of the labels for the high watermark (`HW 5`), the log end offset (`LEO 6`) and the first visible offset.
    pub marks: f64,
}

impl RowGeometry {
    /// Sets the height of rows at the `Pixels` level.
    pub(super) fn set_pixel_height(&mut self, height: f64) {
        self.height = height;
        self.strip = (0.0, height);
        self.leader = (0.0, height);
        self.follower = (0.0, height);
    }

    pub fn cells_middle(&self) -> f64 {
        self.leader.0 + self.leader.1 / 2.0
    }
}

const WIDE: RowGeometry = RowGeometry {
    height: 102.0,
    wire: 16.0,
    text_x: 26.0,
    name: 38.0,
    lamp: 50.0,
    state: 54.0,
    leads: 69.0,
    face: Rect { x: 19.0, y: 20.0, w: 99.0, h: 78.0 },
    power: Rect { x: 81.0, y: 73.0, w: 28.0, h: 25.0 },
    strip: (24.0, 75.0),
    role: 39.0,
    leader: (49.5, 27.0),
    follower: (53.0, 20.0),
    digits: 66.85,
    marks: 94.0,
};
/// The rows of a wide scene that shares its height with a terminal or a question.
pub(super) const LOW: RowGeometry = RowGeometry {
    height: 74.0,
    wire: 8.0,
    name: 28.0,
    lamp: 40.0,
    state: 44.0,
    leads: 59.0,
    face: Rect { x: 19.0, y: 12.0, w: 99.0, h: 59.0 },
    power: Rect { x: 90.0, y: 46.0, w: 28.0, h: 25.0 },
    strip: (11.0, 61.0),
    role: 24.0,
    leader: (32.0, 23.0),
    follower: (33.5, 20.0),
    digits: 47.35,
    marks: 70.0,
    ..WIDE
};
const MIDDLE: RowGeometry = RowGeometry {
    height: 94.0,
    wire: 15.0,
    text_x: 26.0,
    name: 34.0,
    lamp: 45.0,
    state: 49.0,
    leads: 63.0,
    face: Rect { x: 19.0, y: 19.0, w: 91.0, h: 71.0 },
    power: Rect { x: 79.0, y: 67.0, w: 28.0, h: 24.0 },
    strip: (21.0, 70.0),
    role: 36.0,
    leader: (45.5, 25.0),
    follower: (48.5, 19.0),
    digits: 61.85,
    marks: 87.0,
};
const NARROW: RowGeometry = RowGeometry {
    height: 74.0,
    wire: 24.0,
    text_x: 25.0,
    name: 16.0,
    lamp: 12.0,
    state: 16.0,
    leads: 16.0,
    face: Rect { x: 2.0, y: 2.0, w: 0.0, h: 22.0 },
    power: Rect { x: 0.0, y: -2.0, w: 28.0, h: 28.0 },
    strip: (26.0, 45.0),
    role: 70.0,
    leader: (33.0, 22.0),
    follower: (36.0, 16.0),
    digits: 47.3,
    marks: 0.0,
};
const EMPTY_RECT: Rect = Rect { x: 0.0, y: 0.0, w: 0.0, h: 0.0 };
const HALF: RowGeometry = RowGeometry { text_x: 12.0, face: Rect { x: 5.0, y: 19.0, w: 80.0, h: 71.0 }, power: EMPTY_RECT, ..MIDDLE };
/// The row geometry of the strip layout, in which the replica's role is drawn beside the broker's name.
const STRIP: RowGeometry = RowGeometry {
    height: 34.0,
    wire: 0.0,
    text_x: 10.0,
    name: 21.5,
    lamp: 0.0,
    state: 0.0,
    leads: 0.0,
    face: Rect { x: 3.0, y: 3.0, w: 126.0, h: 28.0 },
    power: EMPTY_RECT,
    strip: (2.0, 30.0),
    role: 0.0,
    leader: (5.0, 24.0),
    follower: (8.0, 18.0),
    digits: 21.0,
    marks: 0.0,
};
const BARS: RowGeometry = RowGeometry {
    height: 40.0,
    wire: 5.0,
    text_x: 26.0,
    name: 18.0,
    lamp: 28.0,
    state: 32.0,
    leads: 0.0,
    face: Rect { x: 19.0, y: 6.0, w: 99.0, h: 32.0 },
    power: Rect { x: 88.0, y: 7.0, w: 28.0, h: 28.0 },
    strip: (8.0, 30.0),
    role: 0.0,
    leader: (16.0, 14.0),
    follower: (18.5, 9.0),
    digits: 0.0,
    marks: 0.0,
};
const GLYPHS: RowGeometry = RowGeometry {
    height: 16.0,
    wire: 0.0,
    text_x: 18.0,
    name: 12.0,
    lamp: 8.0,
    state: 0.0,
    leads: 0.0,
    face: Rect { x: 14.0, y: 0.0, w: 60.0, h: 16.0 },
    power: Rect { x: 60.0, y: 0.0, w: 16.0, h: 16.0 },
    strip: (0.0, 16.0),
    role: 0.0,
    leader: (3.5, 9.0),
    follower: (4.0, 8.0),
    digits: 0.0,
    marks: 0.0,
};
/// The row geometry for portrait layouts at the `Glyphs` zoom level. The rows are tall enough to be touch targets.
const PORTRAIT_GLYPHS: RowGeometry = RowGeometry {
    height: 24.0,
    name: 16.0,
    lamp: 12.0,
    face: Rect { h: 24.0, ..GLYPHS.face },
    strip: (0.0, 24.0),
    leader: (7.5, 9.0),
    follower: (8.0, 8.0),
    ..GLYPHS
};

/// The geometry of a row of `rack`.
pub(super) fn anatomy(fold: LayoutMode, zoom: Zoom, rack: Rect) -> RowGeometry {
    let mut anatomy = match (zoom, fold) {
        (Zoom::Cells, LayoutMode::Wide) => WIDE,
        (Zoom::Cells, LayoutMode::Middle) => MIDDLE,
        (Zoom::Cells, LayoutMode::Narrow) => NARROW,
        (Zoom::Cells, LayoutMode::Half) => HALF,
        (Zoom::Cells, LayoutMode::Strip) => STRIP,
        (Zoom::Bars, LayoutMode::Half) => RowGeometry { text_x: 12.0, power: EMPTY_RECT, ..BARS },
        (Zoom::Bars, _) => BARS,
        (Zoom::Glyphs, LayoutMode::Wide | LayoutMode::Half) => GLYPHS,
        (Zoom::Glyphs, _) => PORTRAIT_GLYPHS,
        (Zoom::Pixels, _) => {
            return RowGeometry { height: 2.0, strip: (0.0, 2.0), leader: (0.0, 2.0), follower: (0.0, 2.0), ..RowGeometry::default() };
        }
    };
    if (zoom, fold) == (Zoom::Cells, LayoutMode::Narrow) {
        anatomy.face.w = rack.w - 4.0;
        anatomy.power.x = rack.w - 30.0;
    }
    anatomy
}

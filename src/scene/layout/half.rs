//! Layouts for comparing two runs: side by side, or stacked where there is no room for that. Each run's name is shown above it.

use super::arrange::LaneShape;
use super::{
    GroupBox, Layout, LayoutMode, Rect, SceneCounts, ZOOM_LEVELS, Zoom, anatomy, column_width, row_gap, rows, zoom_for_column_width,
};
use crate::scene::path::{Point, round_to_hundredths};

/// The height reserved for the run's name above its scene, in scene units.
const NAME_HEIGHT: f64 = 30.0;
/// The height of a client's row in the client list.
const LINE_HEIGHT: f64 = 28.0;
const LINE_PITCH: f64 = 32.0;
/// With more clients than this, several clients share a row.
const MAX_CLIENT_LINES: usize = 4;
/// The height of the partition headers, including the margin above them.
const HEADER_HEIGHT: f64 = 34.0;

pub(super) fn half_layout(width: f64, height: f64, counts: &SceneCounts) -> Layout {
    const WIDTH: f64 = 530.0;
    const MARGIN: f64 = 12.0;
    const MAX_COLUMN_WIDTH: f64 = 132.0;
    const BESIDE_COLUMNS: f64 = 4.0;
    let readers: usize = counts.groups.iter().chain([&counts.ungrouped]).map(Vec::len).sum();
    let lines = |clients: usize| clients.min(MAX_CLIENT_LINES) as f64 * LINE_PITCH;
    let (top, below) = (NAME_HEIGHT + lines(counts.producers) + HEADER_HEIGHT, 16.0 + lines(readers));
    let count = counts.brokers.max(1) as f64;
    let measures = |level: Zoom| anatomy(LayoutMode::Half, level, Rect::default());
    let needed = |level: Zoom| top + count * measures(level).height + (count - 1.0) * row_gap(level, LayoutMode::Half).0 + below;
    let face = |level: Zoom| if level <= Zoom::Bars { 86.0 } else { 60.0 };
    let mut scale = (width / WIDTH).min(1.25);
    let room = |scale: f64, level: Zoom| width / scale - 2.0 * MARGIN - face(level) - BESIDE_COLUMNS;
    // Shrink the scene a little before switching to a coarser zoom level.
    let finest = zoom_for_column_width(column_width(room(scale, Zoom::Cells), counts, MAX_COLUMN_WIDTH));
    let zoom = ZOOM_LEVELS.into_iter().find(|level| *level >= finest && height / needed(*level) >= 0.8 * scale).unwrap_or(Zoom::Pixels);
    scale = scale.min(height / needed(zoom)).max(0.3);
    let (w, h) = (width / scale, height / scale);
    let mut anatomy = measures(zoom);
    if zoom == Zoom::Pixels {
        anatomy.set_pixel_height(((h - top - below) / count).floor().clamp(2.0, 16.0));
    }
    let (least, usual) = row_gap(zoom, LayoutMode::Half);
    let gap = if count > 1.0 { ((h - top - below - count * anatomy.height) / (count - 1.0)).min(usual).max(least) } else { usual };
    let rack_width = w - 2.0 * MARGIN;
    let rows = rows(MARGIN, top, rack_width, anatomy.height, gap, counts.brokers);
    let bottom = rows.last().map_or(top + anatomy.height, Rect::bottom);
    let rack = Rect::new(MARGIN, top, rack_width, bottom - top);
    let mut layout = Layout {
        mode: LayoutMode::Half,
        zoom,
        scale,
        origin: Point::new(0.0, round_to_hundredths(((h - bottom - below) / 2.0).max(0.0))),
        size: (w, h),
        rack,
        rows,
        row_geometry: anatomy,
        control_rail_x: MARGIN,
        broker_rail_x: rack.right(),
        ..Layout::default()
    };
    let lanes = LaneShape {
        inset: 1.5,
        pad: 4.0,
        tail: 3.5,
        min_slot_width: 13.7,
        top: top - 28.0,
        bottom: bottom + 6.0,
        bracket: None,
        text: None,
    };
    layout.place_columns(MARGIN + face(zoom), room(scale, zoom), MAX_COLUMN_WIDTH, counts, &lanes);
    layout.producers = stacked(counts.producers, Rect::new(MARGIN, NAME_HEIGHT, rack_width, LINE_HEIGHT));
    let mut readers = stacked(readers, Rect::new(MARGIN, bottom + 16.0, rack_width, LINE_HEIGHT)).into_iter();
    for members in counts.groups.iter().chain((!counts.ungrouped.is_empty()).then_some(&counts.ungrouped)) {
        let members: Vec<Rect> = readers.by_ref().take(members.len()).collect();
        layout.groups.push(GroupBox { rect: members.first().copied().unwrap_or_default(), listed: members.len(), members });
    }
    layout
}

/// Returns `count` rectangles stacked downwards from `first`, in several columns if there are too many for one.
fn stacked(count: usize, first: Rect) -> Vec<Rect> {
    const GAP: f64 = 6.0;
    let columns = count.div_ceil(MAX_CLIENT_LINES).max(1);
    let w = (first.w - GAP * (columns as f64 - 1.0)) / columns as f64;
    (0..count)
        .map(|at| Rect::new(first.x + (at % columns) as f64 * (w + GAP), first.y + (at / columns) as f64 * LINE_PITCH, w, first.h))
        .collect()
}

pub(super) fn strip_layout(width: f64, counts: &SceneCounts) -> Layout {
    const WIDTH: f64 = 360.0;
    const MARGIN: f64 = 16.0;
    const FACE_WIDTH: f64 = 132.0;
    let scale = (width / WIDTH).min(1.25);
    let w = width / scale;
    let anatomy = anatomy(LayoutMode::Strip, Zoom::Cells, Rect::default());
    let rows = rows(MARGIN, NAME_HEIGHT, w - 2.0 * MARGIN, anatomy.height, row_gap(Zoom::Cells, LayoutMode::Strip).1, counts.brokers);
    let bottom = rows.last().map_or(NAME_HEIGHT + anatomy.height, Rect::bottom);
    let rack = Rect::new(MARGIN, NAME_HEIGHT, w - 2.0 * MARGIN, bottom - NAME_HEIGHT);
    let mut layout = Layout {
        mode: LayoutMode::Strip,
        scale,
        origin: Point::new(0.0, 6.0),
        size: (w, bottom + 12.0),
        rack,
        rows,
        row_geometry: anatomy,
        control_rail_x: MARGIN,
        broker_rail_x: rack.right(),
        ..Layout::default()
    };
    let lanes = LaneShape { inset: 0.0, pad: 8.0, tail: 6.0, min_slot_width: 20.0, top: NAME_HEIGHT, bottom, bracket: None, text: None };
    let room = rack.w - FACE_WIDTH;
    layout.place_columns(MARGIN + FACE_WIDTH, room, room, counts, &lanes);
    layout
}

//! Computes the position of everything on the scene. The inputs are the stage's size and the node and partition counts. The HTML, SVG and
//! canvas layers all use the same layout.
//!
//! Coordinates are in scene units: a design box of 1116 × 556 (wide), 768 wide (middle) or 360 wide (narrow), scaled to the stage.

mod anatomy;
mod arrange;
mod half;
mod hints;
mod lines;

pub use self::anatomy::RowGeometry;
use self::anatomy::anatomy;
use self::arrange::LaneShape;
pub use self::hints::HintBubble;
use super::path::{Point, round_to_hundredths};
use super::view::{ClusterView, ConsumerView};

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Rect {
    pub x: f64,
    pub y: f64,
    pub w: f64,
    pub h: f64,
}

impl Rect {
    pub fn new(x: f64, y: f64, w: f64, h: f64) -> Rect {
        Rect { x: round_to_hundredths(x), y: round_to_hundredths(y), w: round_to_hundredths(w), h: round_to_hundredths(h) }
    }

    pub fn right(&self) -> f64 {
        self.x + self.w
    }

    pub fn bottom(&self) -> f64 {
        self.y + self.h
    }

    pub fn middle_x(&self) -> f64 {
        self.x + self.w / 2.0
    }

    pub fn middle_y(&self) -> f64 {
        self.y + self.h / 2.0
    }

    pub fn contains(&self, p: Point) -> bool {
        p.x >= self.x && p.x <= self.right() && p.y >= self.y && p.y <= self.bottom()
    }

    /// Whether two rectangles overlap. Touching edges don't count.
    pub fn overlaps(&self, other: &Rect) -> bool {
        self.x < other.right() && other.x < self.right() && self.y < other.bottom() && other.y < self.bottom()
    }
}

/// How the clients are arranged around the rack, which is the block of broker rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum LayoutMode {
    /// Producers on the left, consumers on the right.
    #[default]
    Wide,
    /// A portrait window: producers are above the brokers and consumers below.
    Middle,
    /// A phone: the broker's name and status move to a header above its replicas.
    Narrow,
    /// The layout for one of two runs shown side by side. Each client gets a single row, which can be selected but has no buttons.
    Half,
    /// The layout for one of two vertically stacked runs. It shows a single partition, with one row per broker.
    Strip,
}

impl LayoutMode {
    /// The layout mode for a window of this width in CSS pixels.
    pub fn for_window_width(width: f64) -> LayoutMode {
        if width < 560.0 {
            LayoutMode::Narrow
        } else if width < 900.0 {
            LayoutMode::Middle
        } else {
            LayoutMode::Wide
        }
    }
}

/// The level of detail at which replicas are drawn.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Zoom {
    /// Cells with their offsets.
    #[default]
    Cells,
    /// A bar for the log and a line for the high watermark.
    Bars,
    /// A symbol for the role.
    Glyphs,
    Pixels,
}

/// The level of detail of a client's card.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum CardSize {
    #[default]
    Full,
    /// A compact card. A producer shows its name, one control and its last outcome. A consumer shows its partitions on one line.
    Short,
    Line,
}

/// The counts that a layout must make room for: nodes, partitions, and lines of text on the cards.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SceneCounts {
    pub brokers: usize,
    /// The partition count of each topic in view.
    pub partitions: Vec<usize>,
    /// Whether the scene has the button with which the user picks the topics in view.
    pub has_topic_picker: bool,
    pub controllers: usize,
    pub producers: usize,
    /// The number of cards for external clients. They are placed with the producers.
    pub outside: usize,
    /// The number of text lines on each group member's card, indexed by group and then by member. A card has one line per partition, plus
    /// one for the library name of an external client.
    pub groups: Vec<Vec<usize>>,
    /// For each consumer without a group, the number of text lines on its card.
    pub ungrouped: Vec<usize>,
    /// Whether the compact cards of consumers have a second line that names their topics.
    pub names_consumed_topics: bool,
    /// Whether a record's cell must have room for a word.
    pub shows_text: bool,
    pub is_above_panel: bool,
}

impl SceneCounts {
    pub fn from_view(view: &ClusterView) -> SceneCounts {
        let lines = |member: &ConsumerView| {
            member.positions.len().max(1)
                + usize::from(member.is_outside || member.last_value.is_some())
                + 2 * usize::from(member.failure.is_some())
        };
        SceneCounts {
            brokers: view.brokers.len(),
            partitions: view.topics_in_view().map(|t| t.partitions.len()).collect(),
            has_topic_picker: view.has_topic_picker,
            controllers: view.controllers.len(),
            producers: view.producers.len(),
            // External clients without a card of their own share one overflow card.
            outside: view.outside.len() + usize::from(view.more_outside > 0),
            groups: view.groups.iter().map(|g| g.members.iter().map(lines).collect()).collect(),
            ungrouped: view.ungrouped.iter().map(lines).collect(),
            names_consumed_topics: view.names_consumed_topics(),
            shows_text: view.shows_text,
            is_above_panel: view.is_above_panel,
        }
    }

    /// The gap between two topics. It shrinks if the user picks many topics, so that the gaps do not take the room of the columns.
    fn topic_gap(&self) -> f64 {
        if self.has_topic_picker { TOPIC_GAP.min(MAX_TOTAL_TOPIC_GAP / self.partitions.len() as f64) } else { TOPIC_GAP }
    }

    /// Whether the user has picked so many topics that their names do not fit above their columns in a layout of this mode.
    fn needs_vertical_names(&self, mode: LayoutMode) -> bool {
        let column = typical_column_width(mode, self.partitions.len(), self.partitions.iter().sum());
        self.has_topic_picker && self.partitions.iter().any(|partitions| column * (*partitions as f64) < MIN_TOPIC_HEADING_WIDTH)
    }
}

/// A partition's column.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Column {
    /// The index of the column's topic.
    pub topic: usize,
    /// The index of the partition within its topic.
    pub partition: usize,
    /// The column's whole area, from the header to below the last row.
    pub lane: Rect,
    /// The area of the column's header.
    pub head: Rect,
    /// The x coordinate of the left edge of the first record slot.
    pub cells_left: f64,
}

/// The heading above a topic's columns.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TopicHead {
    /// The x coordinate of the left edge of the topic's columns.
    pub left: f64,
    pub right: f64,
    /// The y coordinate of the bracket over the columns.
    pub bracket: Option<f64>,
    /// The position at which the topic's name starts, or `None` if there is no room for the name.
    pub text: Option<Point>,
    /// The room for the name if it runs downwards below the columns, or `None` if it is written above them.
    pub vertical_length: Option<f64>,
}

/// The box around the members of a consumer group, or around the consumers that have no group.
#[derive(Clone, Debug, PartialEq)]
pub struct GroupBox {
    pub rect: Rect,
    /// The rectangle of each member's card. The members that are only counted share one rectangle.
    pub members: Vec<Rect>,
    /// How many members have a card of their own. The others are counted.
    pub listed: usize,
}

/// One end of a line between nodes, identified by the node's index in the view.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Endpoint {
    Controller(usize),
    Broker(usize),
    Producer(usize),
    /// An external client, by the index of its producer card.
    Outside(usize),
    /// A consumer, by index. Group members are numbered before consumers without a group.
    Consumer(usize),
    /// The user at the terminal.
    Admin,
}

/// Everything a layout depends on.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LayoutInput {
    pub mode: LayoutMode,
    /// The stage's size in CSS pixels. In portrait layouts the height is ignored and computed from the contents instead.
    pub size: (f64, f64),
    pub counts: SceneCounts,
}

/// The positions and sizes of everything on the scene, in scene units.
#[derive(Clone, Debug, Default)]
pub struct Layout {
    /// The input from which this layout was computed.
    pub input: LayoutInput,
    pub mode: LayoutMode,
    pub zoom: Zoom,
    /// The number of CSS pixels per scene unit.
    pub scale: f64,
    /// The offset of the scene's coordinate origin within the stage.
    pub origin: Point,
    /// The stage's size in scene units. In portrait layouts the height is computed from the contents.
    pub size: (f64, f64),
    /// The rectangle around all broker rows. Network lines attach to its left and right sides.
    pub rack: Rect,
    pub rows: Vec<Rect>,
    /// The positions of the parts within a broker row.
    pub row_geometry: RowGeometry,
    pub columns: Vec<Column>,
    pub topics: Vec<TopicHead>,
    /// The button with which the user picks the topics in view, if it is needed.
    pub topic_picker: Option<Rect>,
    /// The number of record slots drawn per replica: the latest records, plus one slot for the next record.
    pub slots: usize,
    pub slot_width: f64,
    /// The area of the lens: a magnified part of the broker grid, drawn below the grid. The area is empty unless the zoom level is
    /// `Pixels`.
    pub lens: Rect,
    /// The area of the controller quorum's card.
    pub quorum: Rect,
    /// The row of each controller on the quorum's card.
    pub controllers: Vec<Rect>,
    pub producers: Vec<Rect>,
    /// How producers are drawn.
    pub producer_card: CardSize,
    /// The cards of external clients, above the producers.
    pub outside: Vec<Rect>,
    pub outside_card: CardSize,
    /// The groups' boxes, followed by a box for consumers without a group, if there are any.
    pub groups: Vec<GroupBox>,
    /// The place that counts the groups for which `groups` has no room, if there are any.
    pub more_groups: Option<Rect>,
    /// How consumers are drawn.
    pub consumer_card: CardSize,
    /// The x coordinate of the dotted vertical line for control-plane traffic.
    pub control_rail_x: f64,
    /// The x coordinate of the vertical line for requests between neighbouring brokers. Other broker pairs use a line 8 units to its left.
    pub broker_rail_x: f64,
}

impl PartialEq for Layout {
    fn eq(&self, other: &Layout) -> bool {
        self.input == other.input
    }
}

const FACE_WIDTH: f64 = 123.5;
const RAIL_WIDTH: f64 = 26.5;
const TOPIC_GAP: f64 = 12.0;
const MAX_TOTAL_TOPIC_GAP: f64 = 96.0;
/// The width of all columns together in the wide layout, at its design size.
const WIDE_COLUMNS_WIDTH: f64 = 528.0;
/// The width that a column wants if its records show their text.
const MIN_TEXT_WIDTH: f64 = 200.0;
/// A narrower heading has room for fewer than eleven characters of a topic's name.
const MIN_TOPIC_HEADING_WIDTH: f64 = 80.0;
/// The least and the greatest length of topic names that run downwards.
const VERTICAL_NAME_LENGTH: (f64, f64) = (80.0, 280.0);

impl Layout {
    pub fn new(plan: LayoutInput) -> Layout {
        let (width, height) = (plan.size.0.max(240.0), plan.size.1.max(160.0));
        let mut layout = match plan.mode {
            LayoutMode::Wide => wide(width, height, &plan.counts),
            LayoutMode::Middle | LayoutMode::Narrow => portrait(plan.mode, width, &plan.counts),
            LayoutMode::Half => half::half_layout(width, height, &plan.counts),
            LayoutMode::Strip => half::strip_layout(width, &plan.counts),
        };
        layout.input = plan;
        layout
    }

    /// Lays out the magnifying lens, which shows the rows and columns around the 1-based grid position `at` at the `Glyphs` zoom level.
    /// Returns the layout and the first row and column shown, or `None` if there is no lens.
    pub fn lens_layout(&self, at: (usize, usize)) -> Option<(Layout, (usize, usize))> {
        const HEAD: f64 = 26.0;
        const ROW: f64 = 18.0;
        const COLUMN: f64 = 12.0;
        if self.lens.h < HEAD + ROW {
            return None;
        }
        let (face, rail) = if self.mode == LayoutMode::Narrow { (64.0, 20.0) } else { (78.0, 86.0) };
        let rows = ((self.lens.h - HEAD) / ROW).floor().max(1.0) as usize;
        let columns = ((self.lens.w - face - rail) / COLUMN).floor().max(1.0) as usize;
        let first = (at.0.saturating_sub(1) / rows * rows, at.1.saturating_sub(1) / columns * columns);
        let count = self.rows.len().saturating_sub(first.0).min(rows);
        let top = self.lens.y + HEAD;
        let mut page = Layout {
            mode: self.mode,
            zoom: Zoom::Glyphs,
            scale: self.scale,
            size: self.size,
            rack: Rect::new(self.lens.x, top, self.lens.w, count as f64 * ROW),
            // The lens uses the row height of a wide window in every layout mode.
            row_geometry: anatomy(LayoutMode::Wide, Zoom::Glyphs, self.lens),
            topics: self.topics.clone(),
            slots: 7,
            slot_width: COLUMN / 7.0,
            ..Layout::default()
        };
        page.rows = (0..count).map(|i| Rect::new(self.lens.x, top + i as f64 * ROW, self.lens.w, ROW - 2.0)).collect();
        for (i, column) in self.columns.iter().skip(first.1).take(columns).enumerate() {
            let x = self.lens.x + face + i as f64 * COLUMN;
            let lane = Rect::new(x, top, COLUMN, page.rack.h);
            page.columns.push(Column { lane, head: Rect::new(x, top - 16.0, COLUMN, 16.0), cells_left: lane.x, ..*column });
        }
        Some((page, first))
    }

    /// Converts a point in the broker grid to a 1-based grid position.
    pub fn grid_position(&self, p: Point) -> (usize, usize) {
        let row = self.rows.iter().take_while(|r| r.y <= p.y).count();
        let column = self.columns.iter().take_while(|c| c.lane.x <= p.x).count();
        (row.max(1), column)
    }

    /// The SVG `viewBox` that covers the stage.
    pub fn view_box(&self) -> String {
        let (origin, size) = (Point::new(-self.origin.x, -self.origin.y), Point::new(self.size.0, self.size.1));
        format!("{origin} {size}")
    }

    /// Converts scene units to CSS pixels of the stage.
    pub fn to_stage(&self, p: Point) -> Point {
        Point::new((p.x + self.origin.x) * self.scale, (p.y + self.origin.y) * self.scale)
    }

    /// Converts CSS pixels of the stage to scene units.
    pub fn to_scene(&self, p: Point) -> Point {
        Point::new(p.x / self.scale - self.origin.x, p.y / self.scale - self.origin.y)
    }

    /// The y coordinate at which network lines attach to a row.
    pub fn wire_y(&self, row: usize) -> f64 {
        self.rows.get(row).map_or(0.0, |r| r.y + self.row_geometry.wire)
    }

    /// The y coordinate of the centre of a row's record cells.
    pub fn cells_y(&self, row: usize) -> f64 {
        self.rows.get(row).map_or(0.0, |r| r.y + self.row_geometry.cells_middle())
    }

    /// The x coordinate of the centre of the slot that shows `offset`. `base` is the offset in the first slot. An offset outside the
    /// visible range maps to the first or last slot.
    pub fn offset_x(&self, column: usize, base: i64, offset: i64) -> f64 {
        let Some(column) = self.columns.get(column) else { return self.rack.middle_x() };
        let slot = (offset - base).clamp(0, self.slots.saturating_sub(1) as i64);
        round_to_hundredths((column.cells_left + slot as f64 * self.slot_width + (self.slot_width - 1.0) / 2.0).min(column.lane.right()))
    }

    /// The card of the consumer with this index. Group members are numbered before consumers without a group.
    pub fn consumer(&self, index: usize) -> Option<Rect> {
        self.groups.iter().flat_map(|g| &g.members).nth(index).copied()
    }

    /// Whether a node is on the stage.
    pub fn contains_endpoint(&self, end: Endpoint) -> bool {
        match end {
            Endpoint::Controller(i) => i < self.controllers.len(),
            Endpoint::Broker(i) => i < self.rows.len(),
            Endpoint::Producer(i) => i < self.producers.len(),
            Endpoint::Outside(i) => i < self.outside.len(),
            Endpoint::Consumer(i) => self.consumer(i).is_some(),
            Endpoint::Admin => true,
        }
    }
}

/// The minimum and the preferred gap between rows.
fn row_gap(zoom: Zoom, fold: LayoutMode) -> (f64, f64) {
    match (zoom, fold) {
        (Zoom::Cells, LayoutMode::Wide) => (24.0, 78.0),
        (Zoom::Cells, LayoutMode::Middle) => (24.0, 44.0),
        (Zoom::Cells, LayoutMode::Narrow) => (22.0, 22.0),
        (Zoom::Cells, LayoutMode::Half) => (12.0, 40.0),
        (Zoom::Cells, LayoutMode::Strip) => (4.0, 4.0),
        (Zoom::Bars, LayoutMode::Wide) => (8.0, 140.0),
        (Zoom::Glyphs, LayoutMode::Wide) => (2.0, 24.0),
        (Zoom::Bars, _) => (8.0, 28.0),
        (Zoom::Glyphs, _) => (2.0, 4.0),
        (Zoom::Pixels, _) => (0.0, 0.0),
    }
}

/// The zoom level for columns of this width.
pub fn zoom_for_column_width(column_width: f64) -> Zoom {
    match column_width {
        w if w >= 76.0 => Zoom::Cells,
        w if w >= 28.0 => Zoom::Bars,
        w if w >= 8.0 => Zoom::Glyphs,
        _ => Zoom::Pixels,
    }
}

const ZOOM_LEVELS: [Zoom; 4] = [Zoom::Cells, Zoom::Bars, Zoom::Glyphs, Zoom::Pixels];

fn face_width(zoom: Zoom) -> f64 {
    match zoom {
        Zoom::Cells | Zoom::Bars => FACE_WIDTH,
        Zoom::Glyphs => 78.0,
        Zoom::Pixels => 44.0,
    }
}

/// The width reserved to the right of the columns. It holds the lines between brokers and, at coarse zoom levels, each broker's leader
/// count.
fn rail_width(zoom: Zoom) -> f64 {
    match zoom {
        Zoom::Cells | Zoom::Bars => RAIL_WIDTH,
        Zoom::Glyphs | Zoom::Pixels => 86.0,
    }
}

/// The width of one column when the total width `room` is divided among all columns.
fn column_width(room: f64, counts: &SceneCounts, most: f64) -> f64 {
    let columns: usize = counts.partitions.iter().sum();
    let gaps = counts.partitions.len().saturating_sub(1) as f64 * counts.topic_gap();
    if columns == 0 { most.min(room) } else { ((room - gaps) / columns as f64).min(most).max(0.05) }
}

/// The room for one column at the design size of a layout. Unlike the real width, it does not change when a panel opens.
pub(super) fn typical_column_width(mode: LayoutMode, topics: usize, columns: usize) -> f64 {
    let room = if mode == LayoutMode::Narrow { 230.0 } else { WIDE_COLUMNS_WIDTH };
    (room - topics.saturating_sub(1) as f64 * TOPIC_GAP) / columns.max(1) as f64
}

fn wide(width: f64, height: f64, counts: &SceneCounts) -> Layout {
    const BOX: (f64, f64) = (1116.0, 556.0);
    const LOW_BOX_HEIGHT: f64 = 340.0;
    const COLUMNS: f64 = WIDE_COLUMNS_WIDTH;
    const TOP: f64 = 76.0;
    let n = counts.brokers.max(1) as f64;
    // Above a terminal or a question, lower rows keep the text readable.
    let is_low = counts.is_above_panel && height < BOX.1 * (width / BOX.0).min(1.0);
    let anatomy =
        |level: Zoom, rack: Rect| if is_low && level == Zoom::Cells { anatomy::LOW } else { anatomy(LayoutMode::Wide, level, rack) };
    let row_gap = |level: Zoom| if is_low && level == Zoom::Cells { (12.0, 30.0) } else { row_gap(level, LayoutMode::Wide) };
    let mut scale = (width / BOX.0).min(height / if is_low { LOW_BOX_HEIGHT } else { BOX.1 }).min(if is_low { 1.15 } else { 1.5 });
    let needed = |level: Zoom| TOP + n * anatomy(level, Rect::default()).height + (n - 1.0) * row_gap(level).0 + 18.0;
    // To fit a few more brokers, shrink the scene a little before switching to a coarser zoom level.
    let finest = zoom_for_column_width(column_width(COLUMNS + (width / scale - BOX.0).max(0.0), counts, 132.0));
    let levels = [Zoom::Cells, Zoom::Bars].into_iter().filter(|level| *level >= finest);
    let shrunk = levels.map(|level| height / needed(level)).find(|shrunk| *shrunk >= 0.8_f64.min(scale));
    scale = scale.min(shrunk.unwrap_or(scale));
    let (w, h) = (width / scale, height / scale);
    let extra = (w - BOX.0).max(0.0);
    let columns: usize = counts.partitions.iter().sum();
    let gaps = counts.partitions.len().saturating_sub(1) as f64 * counts.topic_gap();
    // Once the scene has reached its maximum scale, use any extra width for more record slots per column.
    let most = if scale >= 1.5 { 132.0 + 17.0 * ((extra / columns.max(1) as f64) / 17.0).floor().min(7.0) } else { 132.0 };
    let most = if counts.shows_text { most.max(MIN_TEXT_WIDTH).max(COLUMNS / columns.max(1) as f64) } else { most };
    let wanted = (columns as f64 * most + gaps).max(COLUMNS);
    let room = wanted.min(COLUMNS + extra);
    let mut zoom = zoom_for_column_width(column_width(room, counts, most));
    if let Some(level) = ZOOM_LEVELS.into_iter().find(|level| *level >= zoom && (needed(*level) <= h + 0.5 || *level == Zoom::Pixels)) {
        zoom = level;
    }
    let (face, rail) = (face_width(zoom), rail_width(zoom));
    let rack_width = FACE_WIDTH + room + RAIL_WIDTH;
    let room = rack_width - face - rail;
    let origin_x = ((w - (BOX.0 + room.max(0.0) + face + rail - FACE_WIDTH - RAIL_WIDTH - COLUMNS)) / 2.0).max(0.0);
    let mut anatomy = anatomy(zoom, Rect::new(218.0, TOP, rack_width, 0.0));
    if zoom == Zoom::Pixels {
        // Make the rows as tall as possible while leaving room for the lens.
        anatomy.set_pixel_height(((h - TOP - 220.0) / n).floor().clamp(2.0, 28.0));
    }
    let (least, usual) = row_gap(zoom);
    let lens_room = if zoom == Zoom::Pixels { 50.0 + 18.0 * n } else { 0.0 };
    let spare = (h.min(BOX.1) - TOP - 18.0 - n * anatomy.height - (n - 1.0) * least - lens_room).min(VERTICAL_NAME_LENGTH.1);
    let names = if counts.needs_vertical_names(LayoutMode::Wide) && spare >= VERTICAL_NAME_LENGTH.0 { spare } else { 0.0 };
    let gap = if n > 1.0 { ((h - TOP - 18.0 - names - n * anatomy.height) / (n - 1.0)).min(usual).max(least) } else { usual };
    let rows = rows(218.0, TOP, rack_width, anatomy.height, gap, counts.brokers);
    let rack_bottom = rows.last().map_or(TOP + 102.0, Rect::bottom);
    let content = (rack_bottom + names + 18.0).max(BOX.1.min(h));
    let origin_y = ((h - content) / 2.0).max(0.0);
    let rack = Rect::new(218.0, TOP, rack_width, rack_bottom - TOP);
    let mut layout = Layout {
        mode: LayoutMode::Wide,
        zoom,
        scale,
        origin: Point::new(round_to_hundredths(origin_x), round_to_hundredths(origin_y)),
        size: (w, h),
        rack,
        rows,
        row_geometry: anatomy,
        control_rail_x: 230.0,
        broker_rail_x: rack.right() - 12.0 - (rail - RAIL_WIDTH),
        ..Layout::default()
    };
    if zoom == Zoom::Pixels {
        let top = rack_bottom + names + 24.0;
        layout.lens = Rect::new(218.0, top, rack_width, (content - 10.0 - top).min(26.0 + 18.0 * n).max(0.0));
    }
    let lanes = LaneShape {
        inset: 3.0,
        pad: 7.0,
        tail: 6.0,
        min_slot_width: 17.0,
        top: TOP - 34.0,
        bottom: rack_bottom + 8.0,
        bracket: Some(TOP - 48.0),
        text: Some(TOP - 56.0),
    };
    layout.place_columns(218.0 + face, room, most, counts, &lanes);
    layout.place_names_below(names);
    layout.topic_picker = counts.has_topic_picker.then(|| Rect::new(rack.right() + 48.0, 16.0, 156.0, 30.0));
    layout.place_quorum(Rect::new(20.0, 16.0, 166.0, 44.0), 24.0, counts.controllers);
    let space = Rect::new(20.0, layout.quorum.bottom() + 16.0, 148.0, 0.0);
    layout.place_producers_beside(space, rack_bottom, content - 10.0, counts);
    layout.place_consumers_beside(rack.right() + 48.0, TOP, rack_bottom.max(content - 18.0), counts);
    layout
}

fn portrait(fold: LayoutMode, width: f64, counts: &SceneCounts) -> Layout {
    let narrow = fold == LayoutMode::Narrow;
    let units = if narrow { 360.0 } else { 768.0 };
    let scale = width / units;
    let rack_x = if narrow { 16.0 } else { 30.0 };
    let rack_width = if narrow { 328.0 } else { 706.0 };
    let lines = (counts.outside + counts.producers).clamp(1, 3) as f64 - 1.0;
    // On a phone a single topic's name shares a line with the controller; several names get a line of their own.
    let names = if counts.partitions.len() > 1 || counts.has_topic_picker { 20.0 } else { 0.0 };
    let picker = if counts.has_topic_picker { 38.0 } else { 0.0 };
    let top = if narrow { 128.0 + 68.0 * lines + names + picker / 4.0 } else { 146.0 + 76.0 * lines + picker };
    let room = if narrow { 328.0 } else { 564.0 };
    let usual = match (counts.shows_text, narrow) {
        (true, _) => room,
        (false, true) => 82.0,
        (false, false) => 141.0,
    };
    let column = column_width(room, counts, usual);
    // Phones show cells in somewhat narrower columns.
    let mut zoom = zoom_for_column_width(if narrow && column >= 62.0 { column.max(76.0) } else { column });
    if counts.brokers > 6 {
        zoom = zoom.max(if counts.brokers > 40 { Zoom::Pixels } else { Zoom::Glyphs });
    }
    let (face, rail) = match (narrow, zoom) {
        (true, Zoom::Cells) => (0.0, 0.0),
        (true, Zoom::Bars) => (98.0, 0.0),
        (true, _) => (76.0, 20.0),
        (false, Zoom::Cells | Zoom::Bars) => (115.5, RAIL_WIDTH),
        (false, _) => (78.0, 60.0),
    };
    let room = rack_width - face - rail;
    let mut anatomy = anatomy(fold, zoom, Rect::new(rack_x, top, rack_width, 0.0));
    if narrow && zoom == Zoom::Bars {
        anatomy.power = Rect::new(68.0, 6.0, 28.0, 28.0);
        anatomy.text_x = 12.0;
        anatomy.face = Rect::new(6.0, 4.0, 90.0, 32.0);
    }
    if zoom == Zoom::Pixels {
        anatomy.set_pixel_height((200.0 / counts.brokers.max(1) as f64).floor().clamp(2.0, 16.0));
    }
    let gap = row_gap(zoom, fold).1;
    let rows = rows(rack_x, top, rack_width, anatomy.height, gap, counts.brokers);
    let rack_bottom = rows.last().map_or(top + anatomy.height, Rect::bottom);
    let rack = Rect::new(rack_x, top, rack_width, rack_bottom - top);
    let mut layout = Layout {
        mode: fold,
        zoom,
        scale,
        rack,
        rows,
        row_geometry: anatomy,
        control_rail_x: if narrow { rack_x - 4.5 } else { rack_x + 12.0 },
        broker_rail_x: if narrow { rack.right() + 4.5 } else { rack.right() - 8.0 },
        ..Layout::default()
    };
    let lanes = if narrow {
        LaneShape {
            inset: -0.8,
            pad: 3.2,
            tail: 3.2,
            min_slot_width: 15.0,
            top: top - 30.0,
            bottom: rack_bottom + 8.0,
            bracket: None,
            text: Some(top - 38.0),
        }
    } else {
        LaneShape {
            inset: 2.3,
            pad: 6.3,
            tail: 5.2,
            min_slot_width: 17.0,
            top: top - 34.0,
            bottom: rack_bottom + 8.0,
            bracket: None,
            text: Some(top - 56.0),
        }
    };
    layout.place_columns(rack_x + face, room, usual, counts, &lanes);
    let has_vertical_names = counts.needs_vertical_names(fold) && layout.has_room_between_topics();
    let names_below = if has_vertical_names { 180.0 } else { 0.0 };
    layout.place_names_below(names_below);
    let picker = if narrow { Rect::new(16.0, top - 83.0, 190.0, 28.0) } else { Rect::new(30.0, top - 104.0, 190.0, 28.0) };
    layout.topic_picker = counts.has_topic_picker.then_some(picker);
    if narrow {
        layout.place_quorum(Rect::new(218.0, top - 56.0 - names, 126.0, 22.0), 0.0, counts.controllers);
        if let ([topic], false) = (&mut layout.topics[..], counts.has_topic_picker) {
            topic.right = layout.quorum.x - 8.0;
        }
        layout.place_producers_above(Rect::new(16.0, 4.0, 328.0, 64.0), 68.0, counts);
    } else {
        layout.place_quorum(Rect::new(574.0, 16.0, 164.0, 44.0), 0.0, counts.controllers);
        // Shorten topic headings that the vertical control line would cross.
        let rail = layout.quorum.x + 20.0;
        for topic in layout.topics.iter_mut().filter(|topic| zoom <= Zoom::Bars && topic.left < rail && topic.right > rail) {
            // Picked topics tend to have long names, so they get the wider side of the line.
            match &mut topic.text {
                Some(_) if has_vertical_names => {}
                Some(text) if counts.has_topic_picker && topic.right - rail > rail - topic.left => {
                    (topic.left, text.x) = (rail + 8.0, rail + 8.0)
                }
                _ => topic.right = rail - 8.0,
            }
        }
        layout.place_producers_above(Rect::new(30.0, 6.0, 528.0, 68.0), 76.0, counts);
    }
    let mut below = rack_bottom + names_below + if narrow { 14.0 } else { 16.0 };
    if zoom == Zoom::Pixels {
        layout.lens = Rect::new(rack_x, rack_bottom + names_below + 16.0, rack_width, 26.0 + 18.0 * counts.brokers.min(8) as f64);
        below = layout.lens.bottom() + 16.0;
    }
    let bottom = layout.place_consumers_below(below, counts);
    layout.size = (units, bottom + if narrow { 4.0 } else { 8.0 });
    layout
}

fn rows(x: f64, top: f64, w: f64, h: f64, gap: f64, count: usize) -> Vec<Rect> {
    (0..count).map(|i| Rect::new(x, top + i as f64 * (h + gap), w, h)).collect()
}

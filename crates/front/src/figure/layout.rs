//! Computes the positions of a figure's parts and the lines between them. As in the lab, a broker is a row and a partition is a column.
//!
//! The broad layout has the producer on the left and the consumers on the right; the narrow layout has them above and below.

use kafka_playground::scene::path::{Path, Point};
use kafka_playground::scene::view::{PartitionView, ReplicaView};
use kafka_playground::sim::NodeId;
use kafka_playground::story::picture::FigureView;
use kafka_playground::story::{Figure, FigureDetail};

/// The number of log slots that a record occupies when its key is drawn. Applies to figures with several partitions.
const SLOTS_PER_KEYED_RECORD: usize = 3;
/// The height of a failed record with its attempt count, on a consumer's card in the broad layout.
pub(super) const FAILURE_HEIGHT: f64 = 62.0;

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Rect {
    pub(super) x: f64,
    pub(super) y: f64,
    pub(super) width: f64,
    pub(super) height: f64,
}

impl Rect {
    pub(super) fn new(x: f64, y: f64, width: f64, height: f64) -> Rect {
        Rect { x, y, width, height }
    }

    pub(super) fn around(center: Point, width: f64, height: f64) -> Rect {
        Rect::new(center.x - width / 2.0, center.y - height / 2.0, width, height)
    }

    pub(super) fn right(self) -> f64 {
        self.x + self.width
    }

    pub(super) fn bottom(self) -> f64 {
        self.y + self.height
    }

    pub(super) fn center(self) -> Point {
        Point::new(self.x + self.width / 2.0, self.y + self.height / 2.0)
    }
}

/// The geometry of a figure, in the units of the drawing's `viewBox`, which are CSS pixels at full size.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct FigureLayout {
    pub(super) is_narrow: bool,
    pub(super) width: f64,
    pub(super) height: f64,
    pub(super) producer: Rect,
    /// The controller's card, or `None` if there is no room for it. Without the card, the session countdown is drawn in the broker's row.
    pub(super) controller: Option<Rect>,
    /// The id and rectangle of each broker's row.
    pub(super) rows: Vec<(i32, Rect)>,
    pub(super) consumers: Vec<(NodeId, Rect)>,
    /// The box of each consumer group, in the order of the cluster's groups.
    pub(super) groups: Vec<Rect>,
    pub(super) partitions: usize,
    /// Whether replicas are labelled as leader or follower.
    pub(super) has_roles: bool,
    /// Whether a dead-letter log is drawn below the broker's log. Both are then labelled with their topics.
    pub(super) has_dead_letters: bool,
    /// The number of record keys that the user can choose from on the producer's card.
    pub(super) key_choices: usize,
    pub(super) has_send_button: bool,
    pub(super) has_switches: bool,
    pub(super) details: Vec<FigureDetail>,
    /// The width reserved for a broker's name, to the left of its replicas.
    name_width: f64,
    column_width: f64,
}

/// The range of a replica's offsets that is visible in the figure.
pub(super) struct VisibleRecords {
    /// The offset shown in the first slot.
    pub(super) first: i64,
    /// The first offset whose record is drawn with its key. All later records show their keys too.
    first_keyed: i64,
}

impl FigureLayout {
    /// Computes the layout. Set `is_roomy` for a figure that fills the window, to give the rows more space.
    pub(super) fn new(figure: &Figure, picture: &FigureView, is_roomy: bool, is_narrow: bool) -> FigureLayout {
        let cluster = &picture.cluster;
        let mut layout = FigureLayout {
            is_narrow,
            partitions: cluster.partitions().count(),
            has_roles: cluster.partitions().any(|partition| partition.replicas.len() > 1),
            has_dead_letters: picture.dead_letters.is_some(),
            key_choices: if figure.choice_restarts { 0 } else { figure.choices.len() },
            has_send_button: figure.send_button_index().is_some(),
            has_switches: !figure.switches.is_empty(),
            details: figure.details.clone(),
            ..FigureLayout::default()
        };
        if is_narrow {
            layout.arrange_narrow(picture);
        } else {
            layout.arrange_broad(picture, is_roomy);
        }
        layout
    }

    pub(super) fn shows_detail(&self, detail: FigureDetail) -> bool {
        self.details.contains(&detail)
    }

    /// Returns `narrow` in the narrow layout, and `broad` otherwise.
    pub(super) fn pick<T>(&self, broad: T, narrow: T) -> T {
        if self.is_narrow { narrow } else { broad }
    }

    pub(super) fn has_lanes(&self) -> bool {
        self.partitions > 1
    }

    fn has_controller(&self) -> bool {
        self.shows_detail(FigureDetail::Controller) || self.shows_detail(FigureDetail::Heartbeats)
    }

    /// The height of the offset labels below a replica.
    pub(super) fn offsets_height(&self) -> f64 {
        if self.shows_detail(FigureDetail::Offsets) { self.pick(22.0, 16.0) } else { 0.0 }
    }

    fn bookmark_height(&self) -> f64 {
        if self.shows_detail(FigureDetail::Bookmark) { 26.0 } else { 0.0 }
    }

    fn replica_height(&self) -> f64 {
        self.pick(69.0, 46.0)
    }

    /// How far the dead-letter log is below the broker's other log.
    pub(super) fn dead_letter_shift(&self) -> f64 {
        self.replica_height() + self.offsets_height() + self.bookmark_height() + self.pick(18.0, 12.0)
    }

    /// The height reserved below a replica for the offset labels, the consumer's bookmark and the dead-letter log.
    fn room_below(&self) -> f64 {
        self.offsets_height() + if self.has_dead_letters { self.dead_letter_shift() } else { self.bookmark_height() }
    }

    fn stack_rows(&mut self, picture: &FigureView, first: Rect, gap: f64) -> f64 {
        let rows = picture.cluster.brokers.iter().enumerate();
        self.rows = rows.map(|(index, broker)| (broker.id, Rect { y: first.y + index as f64 * (first.height + gap), ..first })).collect();
        self.rows.last().map_or(first.y, |(_, row)| row.bottom())
    }

    fn arrange_broad(&mut self, picture: &FigureView, is_roomy: bool) {
        let cluster = &picture.cluster;
        let has_consumers = cluster.consumers().next().is_some();
        let is_large = self.has_lanes() || self.key_choices > 0;
        let (producer_width, left) = if is_large { (184.0, 244.0) } else { (160.0, 220.0) };
        (self.name_width, self.column_width) = match (self.has_lanes(), has_consumers) {
            (true, _) => (140.0, 164.0),
            // A group's box takes its room from the log.
            (false, true) => (140.0, if cluster.groups.is_empty() { 410.0 } else { 380.0 }),
            (false, false) => (140.0, 590.0),
        };
        let top = if self.has_lanes() { 62.0 } else { 0.0 } + if self.has_controller() && !self.has_lanes() { 52.0 } else { 0.0 };
        let row = Rect::new(left, top, self.name_width + self.partitions as f64 * self.column_width + 10.0, 110.0 + self.room_below());
        let bottom = self.stack_rows(picture, row, if is_roomy || !self.has_lanes() { 44.0 } else { 34.0 });
        let middle = (top + bottom) / 2.0;

        let keys = self.key_choices.div_ceil(2) as f64 * 44.0;
        let hash = if self.shows_detail(FigureDetail::Hash) { 84.0 } else { 0.0 };
        let height = 52.0 + keys + if self.has_send_button { 56.0 } else { 0.0 } + hash + 40.0;
        let below_controller = if self.has_controller() { 84.0 } else { 0.0 };
        self.producer = Rect::new(0.0, (middle - height / 2.0).max(below_controller), producer_width, height);
        self.controller = self.has_controller().then(|| Rect::new(0.0, 0.0, producer_width, 68.0));

        let (x, width) = (row.right() + if cluster.groups.is_empty() { 58.0 } else { 84.0 }, 140.0);
        let mut y = if cluster.groups.is_empty() { 0.0 } else { (top - 44.0).max(0.0) };
        for group in &cluster.groups {
            let (group_top, height) = (y, if group.members.len() > 1 { 96.0 } else { 128.0 });
            let height = height + if self.shows_detail(FigureDetail::Attempts) { FAILURE_HEIGHT } else { 0.0 };
            y += 40.0;
            for member in &group.members {
                self.consumers.push((member.node, Rect::new(x, y, width, height)));
                y += height + 8.0;
            }
            self.groups.push(Rect::new(x - 8.0, group_top, width + 16.0, y - group_top));
            y += 14.0;
        }
        let height = if cluster.ungrouped.len() > 1 { 96.0 } else { 128.0 };
        y = y.max(middle - (cluster.ungrouped.len() as f64 * (height + 36.0) - 36.0) / 2.0);
        for consumer in &cluster.ungrouped {
            self.consumers.push((consumer.node, Rect::new(x, y, width, height)));
            y += height + 36.0;
        }
        let cards = || self.consumers.iter().map(|(_, card)| *card).chain(self.groups.iter().copied()).chain([self.producer, row]);
        self.width = cards().map(Rect::right).fold(0.0, f64::max);
        self.height = cards().map(Rect::bottom).fold(bottom + 10.0, f64::max);
    }

    fn arrange_narrow(&mut self, picture: &FigureView) {
        let cluster = &picture.cluster;
        let (left, full) = (10.0, 354.0);
        (self.width, self.name_width, self.column_width) = (374.0, 3.0, 348.0 / self.partitions.max(1) as f64);
        self.controller = (self.has_controller() && !self.has_send_button).then(|| Rect::new(214.0, 0.0, 150.0, 60.0));
        let height = if self.key_choices > 0 { 78.0 } else { 60.0 } + if self.shows_detail(FigureDetail::Hash) { 26.0 } else { 0.0 };
        self.producer = Rect::new(left, 0.0, if self.controller.is_some() { 196.0 } else { full }, height);
        let row = Rect::new(left, height + if self.has_lanes() { 32.0 } else { 16.0 }, full, 88.0 + self.room_below());
        let bottom = self.stack_rows(picture, row, if self.has_lanes() { 14.0 } else { 26.0 });

        let count = cluster.consumers().count().max(1) as f64;
        let (mut x, y) = (left, bottom + 16.0);
        let boxes = (cluster.groups.len() + cluster.ungrouped.len()) as f64;
        let width =
            (full - 6.0 * (boxes - 1.0) - 4.0 * cluster.groups.iter().map(|group| group.members.len() + 1).sum::<usize>() as f64) / count;
        for group in &cluster.groups {
            let group_left = x;
            for member in &group.members {
                self.consumers.push((member.node, Rect::new(x + 4.0, y + 28.0, width, 100.0)));
                x += width + 4.0;
            }
            self.groups.push(Rect::new(group_left, y, x + 4.0 - group_left, 132.0));
            x += 10.0;
        }
        for consumer in &cluster.ungrouped {
            self.consumers.push((consumer.node, Rect::new(x, y, width, 34.0)));
            x += width + 6.0;
        }
        self.height =
            self.consumers.iter().map(|(_, card)| *card).chain(self.groups.iter().copied()).map(Rect::bottom).fold(bottom + 6.0, f64::max);
    }

    // ---- brokers and logs

    pub(super) fn row(&self, broker: i32) -> Rect {
        self.rows.iter().find(|(id, _)| *id == broker).map(|(_, row)| *row).unwrap_or_default()
    }

    /// The y coordinate at which messages travel along a broker's row.
    pub(super) fn wire_y(&self, broker: i32) -> f64 {
        self.row(broker).y + self.pick(15.0, 31.0)
    }

    /// A partition's column, from its heading to below the last broker.
    pub(super) fn lane(&self, partition: i32) -> Rect {
        let (Some((_, first)), Some((_, last))) = (self.rows.first(), self.rows.last()) else { return Rect::default() };
        let (margin, top) = (self.pick(3.0, 1.5), first.y - self.pick(40.0, 24.0));
        let x = first.x + self.name_width + f64::from(partition) * self.column_width;
        Rect::new(x + margin, top, self.column_width - 2.0 * margin, last.bottom() + self.pick(10.0, 4.0) - top)
    }

    pub(super) fn replica(&self, broker: i32, partition: i32) -> Rect {
        let (row, margin) = (self.row(broker), self.pick(8.0, if self.has_lanes() { 3.0 } else { 6.0 }));
        let x = row.x + self.name_width + f64::from(partition) * self.column_width;
        Rect::new(x + margin, row.y + self.pick(28.0, 36.0), self.column_width - 2.0 * margin, self.replica_height())
    }

    /// The height of the strip that shows a replica's role (leader or follower) or its topic.
    pub(super) fn band_height(&self) -> f64 {
        if self.has_roles || self.has_dead_letters { self.pick(24.0, 18.0) } else { 0.0 }
    }

    pub(super) fn slot_count(&self) -> usize {
        match (self.has_lanes(), self.column_width > 500.0) {
            (true, _) => self.pick(6, 5),
            (false, true) => 7,
            (false, false) => 5,
        }
    }

    fn slots_per_key(&self) -> i64 {
        if self.has_lanes() { SLOTS_PER_KEYED_RECORD as i64 } else { 1 }
    }

    /// The rectangle that covers `count` adjacent slots of a log, starting at slot `first`.
    pub(super) fn slot_rect(&self, broker: i32, partition: i32, first: i64, count: i64) -> Rect {
        let (replica, inset, gap) = (self.replica(broker, partition), self.pick(8.0, 4.0), if self.has_lanes() { 2.5 } else { 5.0 });
        let pitch = (replica.width - 2.0 * inset + gap) / self.slot_count() as f64;
        let height = if self.band_height() > 0.0 { self.pick(30.0, 19.0) } else { self.pick(44.0, 32.0) };
        let y = replica.y + self.band_height() + (replica.height - self.band_height() - height) / 2.0;
        Rect::new(replica.x + inset + first as f64 * pitch, y, count as f64 * pitch - gap, height)
    }

    /// The visible records of a replica. Replicas of a partition show the same offsets in the same slots, unless one is far behind.
    pub(super) fn visible_records(&self, partition: &PartitionView, log: &ReplicaView, at_least: i64) -> VisibleRecords {
        let end_of = |log: &ReplicaView| log.cells.last().map_or(log.end_offset, |cell| cell.offset + 1);
        let common_end = partition.logs.iter().map(|log| end_of(log)).fold(at_least, i64::max);
        let has_keys = partition.logs.iter().flat_map(|log| &log.cells).all(|cell| cell.key.is_some());
        let window = |end: i64| {
            // The bookmark needs a free slot after the last record.
            let places = self.slot_count() as i64 - i64::from(self.shows_detail(FigureDetail::Bookmark));
            let extra = if has_keys { self.slots_per_key() - 1 } else { 0 };
            let count = end.min(places - extra);
            let keyed = match extra {
                _ if !has_keys => 0,
                0 => count,
                _ if self.shows_detail(FigureDetail::Keys) => ((places - count) / extra).min(count),
                _ => count.min(1),
            };
            VisibleRecords { first: end - count, first_keyed: end - keyed }
        };
        let common = window(common_end);
        if common.first > 0 && end_of(log) <= common.first { window(end_of(log)) } else { common }
    }

    /// The rectangle of the record at `offset`, and whether the record shows its key.
    pub(super) fn cell(&self, log: &ReplicaView, window: &VisibleRecords, offset: i64) -> (Rect, bool) {
        let is_keyed = offset >= window.first_keyed;
        let first = self.slots_before(window, offset).min(self.slot_count() as i64 - if is_keyed { self.slots_per_key() } else { 1 });
        (self.slot_rect(log.broker, log.partition.partition, first, if is_keyed { self.slots_per_key() } else { 1 }), is_keyed)
    }

    /// How many slots the visible records before `offset` occupy.
    pub(super) fn slots_before(&self, window: &VisibleRecords, offset: i64) -> i64 {
        (offset - window.first).max(0) + (offset - window.first_keyed).max(0) * (self.slots_per_key() - 1)
    }

    // ---- lines

    /// The line from the producer to the left end of a broker's row.
    pub(super) fn producer_link(&self, broker: i32) -> Path {
        let (card, x, y) = (self.producer, self.row(broker).x, self.wire_y(broker));
        let from = Point::new(self.pick(card.right(), card.x), card.center().y);
        let start = Path::from(from.x, from.y);
        match self.is_narrow {
            true => start.corner(2.0, from.y, 2.0, y, 8.0).corner(2.0, y, x, y, 8.0),
            false => start.curve(((from.x + x) / 2.0, from.y), ((from.x + x) / 2.0, y), (x, y)),
        }
    }

    /// The line from a consumer's card to the dead-letter log.
    pub(super) fn dead_letter_link(&self, broker: i32, card: Rect) -> Path {
        let y = self.slot_rect(broker, 0, 0, 1).center().y + self.dead_letter_shift();
        if self.is_narrow {
            return Path::from(card.center().x, card.y).line(card.center().x, y);
        }
        let (from, x) = (Point::new(card.x, card.center().y), self.row(broker).right());
        Path::from(from.x, from.y).curve(((from.x + x) / 2.0, from.y), ((from.x + x) / 2.0, y), (x, y))
    }

    /// The line from the right end of a broker's row to a consumer's card.
    pub(super) fn consumer_link(&self, broker: i32, card: Rect) -> Path {
        let (x, y) = (self.row(broker).right(), self.wire_y(broker));
        let start = Path::from(x, y);
        if self.is_narrow {
            let (side, bus) = (x + 8.0, self.rows.last().map_or(y, |(_, row)| row.bottom()) + 10.0);
            // Route the line past the group's name.
            let end = if self.groups.is_empty() { card.center().x } else { card.right() - 8.0 };
            return start
                .corner(side, y, side, bus, 8.0)
                .corner(side, bus, end, bus, 8.0)
                .corner(end, bus, end, card.y, 6.0)
                .line(end, card.y);
        }
        let to = Point::new(card.x, card.center().y);
        start.curve(((x + to.x) / 2.0, y), ((x + to.x) / 2.0, to.y), (to.x, to.y))
    }
}

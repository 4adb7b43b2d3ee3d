//! Tests that the layout matches the design, at any size and with any number of brokers, partitions and clients.

use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::scene::layout::{CardSize, Endpoint, Layout, LayoutInput, LayoutMode, Rect, SceneCounts, Zoom};
use kafka_playground::scene::measure::{FontFace, estimate_text_width, truncate_partition_name, truncate_to_width};
use kafka_playground::scene::path::Point;

fn first_visit() -> SceneCounts {
    SceneCounts {
        brokers: 3,
        partitions: vec![4],
        controllers: 1,
        producers: 1,
        groups: vec![vec![2, 2], vec![4]],
        ..SceneCounts::default()
    }
}

/// At the sizes used in the design, the layout must have exactly the design's coordinates.
#[test]
fn the_first_visit_matches_the_design() {
    let wide = Layout::new(LayoutInput { mode: LayoutMode::Wide, size: (1116.0, 610.0), counts: first_visit() });
    assert_eq!(wide.view_box(), "0 -27 1116 610");
    assert_eq!(wide.rack, Rect::new(218.0, 76.0, 678.0, 462.0));
    assert_eq!(wide.rows, [76.0, 256.0, 436.0].map(|y| Rect::new(218.0, y, 678.0, 102.0)));
    let lanes: Vec<Rect> = wide.columns.iter().map(|c| c.lane).collect();
    assert_eq!(lanes, [344.5, 476.5, 608.5, 740.5].map(|x| Rect::new(x, 42.0, 126.0, 504.0)));
    assert_eq!((wide.slots, wide.slot_width, wide.columns[0].cells_left), (7, 17.0, 348.5));
    assert_eq!(wide.quorum, Rect::new(20.0, 16.0, 166.0, 44.0));
    assert_eq!(wide.producers, [Rect::new(20.0, 192.0, 148.0, 228.0)]);
    let groups: Vec<Rect> = wide.groups.iter().map(|g| g.rect).collect();
    assert_eq!(groups, [Rect::new(944.0, 76.0, 156.0, 228.0), Rect::new(944.0, 370.0, 156.0, 167.0)]);
    assert_eq!(wide.client_line(Endpoint::Producer(0), 0).d, "M168 306C193 306 193 92 218 92");
    assert_eq!(wide.client_line(Endpoint::Consumer(0), 0).d, "M896 92C924 92 924 149 952 149");
    assert_eq!(wide.control_rail(0).d, "M186 38L222 38Q230 38 230 46L230 512");
    assert_eq!([wide.broker_line(0, 1).d, wide.broker_line(0, 2).d], ["M884 152L884 292", "M876 142L876 482"]);

    let middle = Layout::new(LayoutInput { mode: LayoutMode::Middle, size: (768.0, 0.0), counts: first_visit() });
    assert_eq!(middle.size, (768.0, 598.0));
    assert_eq!(middle.rows, [146.0, 284.0, 422.0].map(|y| Rect::new(30.0, y, 706.0, 94.0)));
    assert_eq!((middle.slots, middle.slot_width), (7, 18.5));
    assert_eq!(middle.groups[0].rect, Rect::new(30.0, 532.0, 424.0, 58.0));
    assert_eq!(middle.groups[1].rect, Rect::new(474.0, 532.0, 264.0, 58.0));

    let narrow = Layout::new(LayoutInput { mode: LayoutMode::Narrow, size: (360.0, 0.0), counts: first_visit() });
    assert_eq!(narrow.size, (360.0, 464.0));
    assert_eq!(narrow.rows, [128.0, 224.0, 320.0].map(|y| Rect::new(16.0, y, 328.0, 74.0)));
    assert_eq!((narrow.slots, narrow.columns[1].cells_left), (5, 101.2));
    assert_eq!(narrow.groups[0].rect, Rect::new(16.0, 408.0, 210.0, 52.0));
    assert_eq!(narrow.groups[1].rect, Rect::new(234.0, 408.0, 110.0, 52.0));
}

/// Covers screens from 320 px to 4K, and clusters from one broker to a hundred.
#[test]
fn nothing_overlaps_at_any_size() {
    for (fold, w, h) in [
        (LayoutMode::Wide, 1116.0, 610.0),
        (LayoutMode::Wide, 1024.0, 478.0),
        (LayoutMode::Wide, 920.0, 420.0),
        (LayoutMode::Wide, 1500.0, 760.0),
        (LayoutMode::Wide, 3420.0, 1870.0),
        (LayoutMode::Middle, 768.0, 0.0),
        (LayoutMode::Middle, 600.0, 0.0),
        (LayoutMode::Narrow, 360.0, 0.0),
        (LayoutMode::Narrow, 320.0, 0.0),
    ] {
        for brokers in [1, 2, 3, 4, 5, 7, 10, 100] {
            for partitions in [vec![], vec![1], vec![4], vec![3, 6], vec![1, 2, 3, 4], vec![50], vec![1000]] {
                for clients in [0, 1, 2, 4, 12] {
                    let counts = SceneCounts {
                        brokers,
                        partitions: partitions.clone(),
                        controllers: 1,
                        producers: clients,
                        outside: clients / 2,
                        groups: vec![vec![2; clients], vec![4]],
                        ungrouped: vec![1; clients / 2],
                        ..SceneCounts::default()
                    };
                    let layout = Layout::new(LayoutInput { mode: fold, size: (w, h), counts: counts.clone() });
                    let label = format!("{fold:?} {w}x{h} {counts:?}");
                    let mut solid: Vec<Rect> = layout.rows.clone();
                    solid.push(layout.quorum);
                    solid.extend(&layout.producers);
                    solid.extend(&layout.outside);
                    solid.extend(layout.groups.iter().map(|g| g.rect));
                    for (i, a) in solid.iter().enumerate() {
                        assert!(solid[i + 1..].iter().all(|b| !a.overlaps(b)), "{label}: {a:?} overlaps another of {solid:?}");
                        let right = layout.size.0 - layout.origin.x + 0.1;
                        assert!(a.x >= -layout.origin.x && a.right() <= right, "{label}: {a:?} leaves the stage");
                        if fold != LayoutMode::Wide {
                            assert!(a.bottom() <= layout.size.1, "{label}: {a:?} leaves the stage below");
                        }
                    }
                    for pair in layout.columns.windows(2) {
                        assert!(pair[1].cells_left > pair[0].cells_left, "{label}: columns are not in order");
                    }
                    if let Some(last) = layout.columns.last() {
                        assert!(last.lane.right() <= layout.rack.right() + 1.0, "{label}: the last lane leaves the rack");
                    }
                    assert_eq!(layout.columns.len(), partitions.iter().sum::<usize>());
                }
            }
        }
    }
}

/// Why: side by side, each run has half the space. Every element must still be visible.
#[test]
fn two_runs_fit_side_by_side() {
    for (fold, w, h) in [
        (LayoutMode::Half, 500.0, 380.0),
        (LayoutMode::Half, 558.0, 610.0),
        (LayoutMode::Half, 960.0, 900.0),
        (LayoutMode::Strip, 360.0, 0.0),
        (LayoutMode::Strip, 999.0, 0.0),
    ] {
        for brokers in [1, 3, 5, 10, 50] {
            for partitions in [vec![], vec![1], vec![4], vec![3, 6], vec![50], vec![1000]] {
                for clients in [0, 1, 3, 12] {
                    let partitions = if fold == LayoutMode::Strip { vec![1] } else { partitions.clone() };
                    let counts = SceneCounts {
                        brokers,
                        partitions,
                        producers: clients,
                        groups: vec![vec![2; clients], vec![4]],
                        ..SceneCounts::default()
                    };
                    let layout = Layout::new(LayoutInput { mode: fold, size: (w, h), counts: counts.clone() });
                    let label = format!("{fold:?} {w}x{h} {counts:?}");
                    let readers = layout.groups.iter().flat_map(|group| &group.members);
                    let things: Vec<Rect> = layout.rows.iter().chain(&layout.producers).chain(readers).copied().collect();
                    for (i, a) in things.iter().enumerate() {
                        assert!(things[i + 1..].iter().all(|b| !a.overlaps(b)), "{label}: {a:?} overlaps another of {things:?}");
                        let bottom = layout.size.1 - layout.origin.y + 0.1;
                        assert!(a.x >= 0.0 && a.right() <= layout.size.0 && a.bottom() <= bottom, "{label}: {a:?} leaves the rack");
                    }
                    let last = layout.columns.last().map_or(0.0, |column| column.lane.right());
                    assert!(last <= layout.rack.right() + 1.0, "{label}: the last lane leaves the rack");
                }
            }
        }
    }
}

/// Why: a new user must be able to see the element that a hint points at. On a phone, a hint once hid two replicas of a record.
#[test]
fn hints_cover_nothing() {
    for (fold, w, h) in [
        (LayoutMode::Wide, 1116.0, 610.0),
        (LayoutMode::Wide, 900.0, 420.0),
        (LayoutMode::Middle, 768.0, 0.0),
        (LayoutMode::Narrow, 360.0, 0.0),
        (LayoutMode::Narrow, 320.0, 0.0),
    ] {
        for brokers in [1, 3, 5] {
            for producers in 1..=3 {
                let layout =
                    Layout::new(LayoutInput { mode: fold, size: (w, h), counts: SceneCounts { brokers, producers, ..first_visit() } });
                let hints = layout.send_hint(100.0).into_iter().chain((0..brokers).filter_map(|row| layout.power_hint(row, 150.0)));
                let hints: Vec<Rect> = hints.map(|(at, _)| at).collect();
                // A phone shows its hint between two brokers, so a cluster with one broker gets no hint. The caption then says what to do.
                assert!(
                    !hints.is_empty() || producers > 1 || layout.zoom > Zoom::Cells || (fold, brokers) == (LayoutMode::Narrow, 1),
                    "{fold:?}, {brokers} brokers: no room for any hint"
                );
                let groups = layout.groups.iter().map(|group| group.rect);
                let heads = layout.columns.iter().map(|column| column.head);
                let things: Vec<Rect> =
                    layout.rows.iter().chain(&layout.producers).chain([&layout.quorum]).copied().chain(groups).chain(heads).collect();
                for hint in hints {
                    let hidden = things.iter().find(|thing| thing.overlaps(&hint));
                    assert_eq!(hidden, None, "{fold:?}, {brokers} brokers, {producers} producers: {hint:?}");
                }
            }
        }
    }
}

/// Why: real topic names are wider than their columns. The partition number must stay, because it distinguishes the columns.
#[test]
fn long_names_are_shortened_to_fit() {
    let partition = TopicPartition::new(&"payments-completed-v2".into(), 11);
    for room in [60.0, 80.0, 126.0, 200.0] {
        let name = truncate_partition_name(&partition, FontFace::Mono, 12.0, room);
        assert!(estimate_text_width(&name, FontFace::Mono, 12.0) <= room, "{name:?} is wider than {room}");
        assert!(name.ends_with("-11") && name.starts_with("pa"), "{name:?}");
        assert_eq!(name.contains('…'), name != partition.to_string());
    }
    assert_eq!(truncate_to_width("한국어 이름", FontFace::Sans, 10.0, 1_000.0), "한국어 이름");
}

/// Replicas are drawn as glyphs with 10 brokers and 50 partitions, and as pixels with 100 brokers and 1,000 partitions. Adding a second
/// topic of four partitions turns cells into bars.
#[test]
fn zoom_follows_the_width_of_a_column() {
    let zoom = |brokers, partitions: &[usize]| {
        Layout::new(LayoutInput {
            mode: LayoutMode::Wide,
            size: (1116.0, 610.0),
            counts: SceneCounts { brokers, partitions: partitions.to_vec(), ..first_visit() },
        })
        .zoom
    };
    assert_eq!(zoom(3, &[4]), Zoom::Cells);
    assert_eq!(zoom(3, &[3, 3]), Zoom::Cells);
    assert_eq!(zoom(3, &[4, 4]), Zoom::Bars);
    assert_eq!(zoom(5, &[4]), Zoom::Cells);
    assert_eq!(zoom(12, &[12, 6]), Zoom::Bars, "a dozen brokers still have names and logs");
    assert_eq!(zoom(10, &[50]), Zoom::Glyphs);
    assert_eq!(zoom(100, &[1000]), Zoom::Pixels);
}

/// A stock client's card has no Send button, so it needs less height. When space runs out, producers' cards are shortened first.
#[test]
fn stock_clients_are_placed_above_the_producers() {
    let layout = |outside| {
        Layout::new(LayoutInput { mode: LayoutMode::Wide, size: (1116.0, 610.0), counts: SceneCounts { outside, ..first_visit() } })
    };
    let one = layout(1);
    assert_eq!((one.outside_card, one.producer_card), (CardSize::Full, CardSize::Full));
    assert!(one.outside[0].bottom() < one.producers[0].y && one.outside[0].h < one.producers[0].h);
    let two = layout(2);
    assert_eq!((two.outside_card, two.producer_card), (CardSize::Full, CardSize::Short));
    assert_eq!(layout(4).outside_card, CardSize::Short);
}

/// With many clients, each card shows less so that all cards fit on the stage.
#[test]
fn many_clients_get_shorter_cards() {
    let layout = Layout::new(LayoutInput {
        mode: LayoutMode::Wide,
        size: (1116.0, 610.0),
        counts: SceneCounts { producers: 4, groups: vec![vec![1; 6]], ..first_visit() },
    });
    assert_eq!((layout.producer_card, layout.consumer_card), (CardSize::Short, CardSize::Short));
}

/// A thousand columns are too small to read, so the magnifying lens must be able to show each of them.
#[test]
fn the_lens_reaches_every_replica() {
    let counts = SceneCounts { brokers: 100, partitions: vec![1000], ..first_visit() };
    for (fold, w, h) in [(LayoutMode::Wide, 1116.0, 610.0), (LayoutMode::Middle, 768.0, 0.0), (LayoutMode::Narrow, 360.0, 0.0)] {
        let layout = Layout::new(LayoutInput { mode: fold, size: (w, h), counts: counts.clone() });
        assert_eq!(layout.zoom, Zoom::Pixels);
        let mut seen = 0;
        for row in 1..=100 {
            for column in 1..=1000 {
                let (page, first) = layout.lens_layout((row, column)).expect("a lens");
                let within = |at: usize, first: usize, many: usize| at > first && at <= first + many;
                assert!(within(row, first.0, page.rows.len()) && within(column, first.1, page.columns.len()), "{fold:?} {row} {column}");
                seen = seen.max(page.rows.len() * page.columns.len());
            }
        }
        assert!(seen >= 50, "{fold:?}: the lens shows only {seen} replicas");
        let position = |row: usize, column: usize| {
            let (r, c) = (layout.rows[row - 1], layout.columns[column - 1].lane);
            layout.grid_position(Point::new(c.x + c.w / 2.0, r.y + r.h / 2.0))
        };
        assert_eq!((position(1, 1), position(100, 1000), position(38, 500)), ((1, 1), (100, 1000), (38, 500)));
    }
}

//! Tests that the caption describes the picture at every frame: playback waits for the caption, and the visitor's own record has priority.
//!
//! The tests parse the English captions and compare them with the picture, the logs and the facts. They use neither `scene::journey` nor
//! `RecordLedger`, because the captions are derived from those.

use crate::long::short_or_long;
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::fact::Fact;
use kafka_playground::kafka::protocol::{ProducedPartition, Request, Response};
use kafka_playground::kafka::record::{RecordBatch, RecordId, TopicPartition};
use kafka_playground::lab::player::{DEFAULT_SCENARIO, PlaybackRate, Player, REAL_TIME};
use kafka_playground::question::{FILE_NAMES, Question, QuestionFiles};
use kafka_playground::scene::caption::Caption;
use kafka_playground::scene::director::Director;
use kafka_playground::scene::flight::{FlightView, Payload, messages_in_flight};
use kafka_playground::scene::memory::SceneHistory;
use kafka_playground::scene::narrator::{CaptionOverride, Narrator};
use kafka_playground::scene::read::{ViewOptions, build_cluster_view};
use kafka_playground::scene::view::{BrokerStatus, ClusterView, PartitionView};
use kafka_playground::sim::rng::Rng;
use kafka_playground::sim::{MILLISECOND, Micros, NodeId, SECOND};
use kafka_playground::text::{self, Lang, Rich};
use kafka_playground::world::World;
use std::collections::BTreeSet;
use std::path::Path;

const FRAME: Micros = 20 * MILLISECOND;
const STREAM: &str = "rate p1 orders 1/3s key=banana,cherry,mango";

/// A model of the lab page without a DOM. It calls the library in the same way as the real page.
#[derive(Clone)]
pub(crate) struct HeadlessPage {
    pub(crate) player: Player,
    pub(crate) narrator: Narrator,
    director: Director,
    memory: SceneHistory,
    pub(crate) caption: Caption,
    pub(crate) lang: Lang,
    fixed_rate: Option<PlaybackRate>,
    /// The interval at which the page refreshes the view and the caption. The narrator can request an earlier refresh. The interval is
    /// longer on a slow machine.
    refresh_interval: Micros,
    since_refresh: Micros,
}

impl HeadlessPage {
    pub(crate) fn new(mut player: Player) -> HeadlessPage {
        player.playing = true;
        let (narrator, director, memory) = Default::default();
        let (caption, lang, look_every) = (Caption::NoTopic, Lang::En, 100 * MILLISECOND);
        let mut screen = HeadlessPage {
            player,
            narrator,
            director,
            memory,
            caption,
            lang,
            fixed_rate: None,
            refresh_interval: look_every,
            since_refresh: 0,
        };
        screen.refresh();
        screen
    }

    pub(crate) fn with_opening_scene() -> HeadlessPage {
        HeadlessPage::new(Player::open(DEFAULT_SCENARIO).expect("the opening scene"))
    }

    fn view(&mut self) -> ClusterView {
        self.memory.catch_up(self.player.lab.facts());
        build_cluster_view(self.player.lab.world(), &self.memory, &ViewOptions::default())
    }

    fn refresh(&mut self) {
        let view = self.view();
        self.caption = self.narrator.refresh(&self.player, &view, &|caption| text::caption_reading_time(self.lang, caption));
        self.since_refresh = 0;
    }

    pub(crate) fn apply_line(&mut self, line: &str) {
        self.player.execute_line(line).unwrap_or_else(|error| panic!("{line}: {error}"));
        self.refresh();
    }

    fn frame(&mut self, real: Micros) {
        if self.player.playing {
            self.narrator.play(&mut self.player, &mut self.director, self.fixed_rate, real);
            self.since_refresh += real;
            if self.since_refresh >= self.refresh_interval || self.narrator.is_outdated(&self.player.lab) {
                self.refresh();
            }
        }
    }

    fn caption_text(&self) -> String {
        let (headline, because) = text::describe_caption(Lang::En, &self.caption, false);
        Rich::join_sentences([headline, because]).text()
    }

    /// Plays for `seconds` of real time. Returns each caption in its final form, with how long it was shown.
    pub(crate) fn play_for(&mut self, seconds: i64) -> Vec<(Caption, Micros)> {
        let mut told: Vec<(Caption, Micros)> = Vec::new();
        let headline = |caption: &Caption| text::describe_caption(Lang::En, caption, false).0;
        for _ in 0..seconds * SECOND / FRAME {
            match told.last_mut().filter(|(last, _)| headline(last) == headline(&self.caption)) {
                Some((last, shown)) => (*last, *shown) = (self.caption.clone(), *shown + FRAME),
                None => told.push((self.caption.clone(), FRAME)),
            }
            self.frame(FRAME);
        }
        told
    }

    /// Plays for `seconds` of real time. Returns the headlines that were shown long enough to be read.
    fn readable_headlines(&mut self, seconds: i64) -> Vec<String> {
        let told =
            self.play_for(seconds).into_iter().filter(|(caption, shown)| *shown >= text::caption_reading_time(self.lang, caption).headline);
        told.map(|(caption, _)| text::describe_caption(Lang::En, &caption, false).0.text()).collect()
    }
}

const APPLE_HEADLINES: [&str; 5] = [
    "p1 sends apple to broker-2, the leader of orders-1.",
    "The followers fetch apple from the leader, broker-2.",
    "A follower's next fetch tells broker-2 that it has apple.",
    "The ack for apple is on its way from broker-2 to p1.",
    "p1 has the ack for apple.",
];

#[test]
fn the_newest_record_is_narrated_step_by_step_to_its_ack() {
    // Why: after a click on Send, the caption used to describe other records, and lagged seconds behind the picture.
    for (lang, before) in
        [(Lang::En, None), (Lang::Ko, None), (Lang::En, Some(STREAM)), (Lang::En, Some("send p1 orders key=lime value=1"))]
    {
        let mut screen = HeadlessPage { lang, ..HeadlessPage::with_opening_scene() };
        if let Some(line) = before {
            screen.apply_line(line);
            screen.play_for(4);
        }
        screen.apply_line("send p1 orders key=apple value=1");
        assert!(screen.caption_text().contains("apple"), "{}", screen.caption_text());
        assert_eq!(screen.readable_headlines(25)[..5], APPLE_HEADLINES, "{lang:?} after {before:?}");
    }
}

#[test]
fn a_stream_does_not_wait_for_captions() {
    // Why: if playback paused for every hop of every record in a stream, the lab would be far too slow.
    let mut screen = HeadlessPage::with_opening_scene();
    screen.apply_line(STREAM);
    screen.play_for(30);
    let before = screen.player.lab.now();
    assert_eq!(screen.readable_headlines(30), ["p1 keeps sending records. Every replica is in sync."]);
    assert!(screen.player.lab.now() - before > 12 * SECOND, "{} ms", (screen.player.lab.now() - before) / MILLISECOND);
}

#[test]
fn a_lost_message_is_narrated_with_its_retry() {
    // Why: losing a message is meant to demonstrate the retry, which used to appear only in the log.
    for (step, part) in [(0, "A Produce request from p1 was lost."), (3, "The response to a Produce request from p1 was lost.")] {
        let mut screen = HeadlessPage::with_opening_scene();
        screen.apply_line("send p1 orders key=apple value=1");
        while !screen.caption_text().starts_with(APPLE_HEADLINES[step]) {
            screen.frame(FRAME);
        }
        let hint = text::describe_caption(Lang::En, &screen.caption, true).1.text();
        assert_eq!(hint.contains("Click a record in flight"), step == 0, "{hint}");
        screen.apply_line(["lose request p1 2", "lose response p1 2"][step.min(1)]);
        let story = screen.readable_headlines(40);
        assert_eq!(story[0], part);
        assert!(story.contains(&"p1 sends apple again, to broker-2, the leader of orders-1.".to_owned()), "{story:#?}");
        assert!(story.contains(&"The retry worked: p1 has the ack for apple.".to_owned()), "{story:#?}");
    }
}

#[test]
fn a_record_that_waits_for_a_dead_leader_is_narrated_with_the_election() {
    // Why: captions about the visitor's record have priority. But they make no sense unless the leader election is narrated too.
    let mut screen = HeadlessPage::with_opening_scene();
    screen.apply_line("kill 2");
    screen.apply_line("send p1 orders key=apple value=1");
    let story = screen.readable_headlines(45);
    let elected = "The controller (not ZooKeeper) chose broker-3 to lead orders-1. Nothing acknowledged was lost.";
    let place = |sentence: &str| story.iter().position(|told| told.ends_with(sentence)).unwrap_or_else(|| panic!("{sentence}: {story:#?}"));
    let places = ["p1 is waiting for the ack for apple.", elected, "broker-3, the leader of orders-1.", APPLE_HEADLINES[4]].map(place);
    assert!(places.is_sorted(), "{story:#?}");
}

#[test]
fn a_record_lost_with_acks_0_is_reported() {
    // Why: with acks=0 the producer never learns of the loss, so only the caption can tell the visitor about it.
    let mut screen = HeadlessPage::with_opening_scene();
    for line in ["producer p0 acks=0", "produce p0 orders key=apple value=1"] {
        screen.apply_line(line);
    }
    screen.readable_headlines(15);
    screen.apply_line("send p0 orders key=apple value=2");
    while !screen.caption_text().starts_with("p0 sends apple to broker-2") {
        screen.frame(FRAME);
    }
    screen.apply_line("kill 2");
    let story = screen.readable_headlines(60);
    assert_eq!(story.last().map(String::as_str), Some("Gone: 1 record sent to orders-1 with acks=0."), "{story:#?}");
}

#[test]
fn a_return_to_the_preferred_leader_is_not_narrated_as_a_failover() {
    // Why: five minutes after a restart, leaders move while every broker is healthy. Visitors mistook that for another failure.
    let mut screen = HeadlessPage::with_opening_scene();
    screen.apply_line("kill 3");
    screen.readable_headlines(30);
    screen.apply_line("start 3");
    let story = screen.readable_headlines(60);
    assert!(
        story.iter().any(|told| told.starts_with("The controller chose broker-3, the preferred leader, to lead orders-2.")),
        "{story:#?}"
    );
}

#[test]
fn a_broker_that_returns_to_offline_partitions_is_not_said_to_catch_up() {
    // Why: with every partition offline, captions said that it catches up with the leader, and that it had fallen out of sync. It had crashed.
    let mut screen = HeadlessPage::with_opening_scene();
    for line in ["kill 1", "kill 2", "kill 3"] {
        screen.apply_line(line);
    }
    screen.play_for(20);
    screen.apply_line("start 1");
    let captions = screen.play_for(20);
    let is_barred = |caption: &Caption| matches!(caption, Caption::Offline { barred, .. } if *barred == [1]);
    assert!(captions.iter().any(|(caption, _)| is_barred(caption)), "{captions:#?}");
    assert!(captions.iter().all(|(caption, _)| !matches!(caption, Caption::Unfenced { .. })), "{captions:#?}");
}

#[test]
fn a_new_cluster_opens_without_a_caption_about_its_start() {
    // Why: a pasted cluster once opened with the caption "The controller unfences broker-1. As a follower…", although the picture showed
    // broker-1 as the leader.
    let mut screen = HeadlessPage::new(Player::open("cluster brokers=3\ntopic t replicas=1,2,3\n").expect("a scenario"));
    screen.frame(FRAME);
    assert!(screen.caption.is_idle(), "{}", screen.caption_text());
}

/// The state of the visitor's newest record, reconstructed from facts.
#[derive(Clone, Debug)]
struct NewestRecord {
    id: RecordId,
    key: String,
    partition: TopicPartition,
    retried: bool,
    acknowledged: Option<i64>,
    failed: bool,
}

#[derive(Default)]
struct NarrationOracle {
    newest: Option<NewestRecord>,
    /// The partitions for which a write was refused.
    refused: BTreeSet<TopicPartition>,
    seen: usize,
}

/// The contents of the screen in one frame, together with the `World` that the frame shows.
struct FrameState<'a> {
    world: &'a World,
    view: &'a ClusterView,
    flights: &'a [FlightView],
}

impl FrameState<'_> {
    /// Returns whether a message that matches `is_it` is drawn in flight.
    fn shows_in_flight(&self, is_it: impl Fn(&FlightView, &Request, Option<&Response>) -> bool) -> bool {
        let drawn = |id: u64| self.flights.iter().find(|drawn| drawn.id == id && !drawn.held && !drawn.will_be_discarded);
        self.world.messages().any(|(flight, request, response)| drawn(flight.id).is_some_and(|drawn| is_it(drawn, request, response)))
    }

    fn state(&self, broker: i32) -> Option<BrokerStatus> {
        self.view.broker(broker).map(|broker| broker.state)
    }

    fn offset_on(&self, broker: i32, record: &NewestRecord) -> Option<i64> {
        let log = self.world.brokers.get(&broker)?.log(&record.partition)?;
        log.batches(0, log.end_offset()).flat_map(|batch| batch.iter()).find(|(_, stored)| stored.id == Some(record.id)).map(|(at, _)| at)
    }
}

fn carries(request: &Request, partition: Option<&TopicPartition>, record: Option<&NewestRecord>) -> bool {
    let Request::Produce { batches, .. } = request else { return false };
    let has = |batch: &RecordBatch| record.is_none_or(|record| batch.iter().any(|(_, sent)| sent.id == Some(record.id)));
    batches.iter().any(|(of, batch)| partition.is_none_or(|partition| of == partition) && has(batch))
}

impl NarrationOracle {
    fn follow(&mut self, player: &Player) {
        for entry in player.lab.all_facts().range(self.seen..player.lab.fact_count_at_playhead()) {
            match (&entry.fact, &mut self.newest) {
                (Fact::RecordSent { record, partition, key, .. }, newest) if key.as_ref().is_none_or(|key| !STREAM.contains(&**key)) => {
                    let (key, partition) = (key.as_deref().unwrap_or("the record").to_owned(), partition.clone());
                    *newest = Some(NewestRecord { id: *record, key, partition, retried: false, acknowledged: None, failed: false });
                }
                (Fact::BatchRetried { partition, .. }, Some(newest)) => newest.retried |= *partition == newest.partition,
                (Fact::RecordAcknowledged { record, offset, .. }, Some(newest)) if *record == newest.id => newest.acknowledged = *offset,
                (Fact::RecordFailed { record, .. }, Some(newest)) => newest.failed |= *record == newest.id,
                (Fact::ProduceRefused { partition, .. }, _) => _ = self.refused.insert(partition.clone()),
                _ => {}
            }
        }
        self.seen = player.lab.fact_count_at_playhead();
    }

    /// Returns every known caption phrase, paired with whether the phrase is true. Phrases are evaluated for the brokers, partition and
    /// record named in the caption `said`.
    fn claims(&self, picture: &FrameState, said: &str) -> Vec<(&'static str, bool)> {
        let FrameState { view, .. } = picture;
        let words: Vec<&str> = said.split([' ', ',', '.', ':']).collect();
        let brokers: Vec<i32> = words.iter().filter_map(|word| word.strip_prefix("broker-")?.parse().ok()).collect();
        let (first, last) = (brokers.first().copied().unwrap_or(0), brokers.last().copied().unwrap_or(0));
        let offset: Option<i64> = words.iter().find_map(|word| word.split_once('@')?.1.parse().ok());
        let mine =
            self.newest.as_ref().filter(|newest| format!("{said} ").replace(['.', ',', ':'], " ").contains(&format!(" {} ", newest.key)));
        // A caption that gives an offset or a record count is not about the visitor's record. Looking for the record's key is not enough,
        // because some captions just say "the record".
        let is_other = offset.is_some() || words.windows(2).any(|pair| pair[0].parse::<u32>().is_ok() && pair[1].starts_with("record"));
        let mine = mine.filter(|_| !is_other);
        let named = words.iter().find_map(|word| view.partitions().find(|p| word.split('@').next() == Some(&p.partition.to_string())));
        let column = named.or_else(|| view.partition(&mine?.partition));
        let partition = column.map(|column| &column.partition);
        let is_column = |test: &dyn Fn(&PartitionView) -> bool| column.is_some_and(test);
        let leads = |broker: i32| is_column(&|column| column.leader == Some(broker));
        let is_down = |broker: i32| picture.state(broker) == Some(BrokerStatus::Down);
        let is_fenced = |broker: i32| view.broker(broker).is_some_and(|broker| broker.fenced);
        let is_known = is_other || mine.is_some_and(|mine| partition == Some(&mine.partition));
        let is_open = is_known && mine.is_some_and(|mine| mine.acknowledged.is_none() && !mine.failed);
        let offset = offset.or_else(|| picture.offset_on(last, mine?));
        let fetched = |flight: &FlightView| {
            let Payload::FetchResponse(spans) = &flight.payload else { return false };
            let has = |from: i64, count: i64| offset.is_some_and(|offset| (from..from + count).contains(&offset));
            flight.from.0 == last
                && spans.iter().any(|span| Some(&span.partition) == partition && has(span.offset.unwrap_or(0), span.records))
        };
        let answers = |is_good: bool| {
            picture.shows_in_flight(|flight, request, response| {
                let Some(Response::Produce(answers)) = response else { return false };
                let is_it = |ProducedPartition { partition: of, error, .. }: &ProducedPartition| {
                    carries(request, Some(of), mine) && is_good == (*error == ErrorCode::None)
                };
                flight.from.0 == first && answers.iter().any(is_it)
            })
        };
        let confirms = picture.shows_in_flight(|flight, request, response| {
            let Request::Fetch(fetch) = request else { return false };
            let asks_on = fetch.partitions.iter().any(|p| Some(&p.partition) == partition && offset.is_some_and(|at| at < p.fetch_offset));
            response.is_none() && flight.to.0 == first && view.broker(flight.from.0).is_some() && asks_on
        });
        let is_sent = picture
            .shows_in_flight(|flight, request, response| response.is_none() && flight.to.0 == first && carries(request, partition, mine));
        let has_number = |before: &str, number: i64| said.contains(&format!("{before} {number}."));
        let is_retried = mine.is_some_and(|mine| mine.retried);
        vec![
            ("p1 is sending ", is_open),
            ("p1 sends ", is_known && is_sent),
            (" again, to ", is_retried),
            (", the leader of ", leads(first)),
            (" no longer leads ", !leads(first)),
            (
                " from the leader, ",
                is_known && leads(last) && !is_down(last) && picture.shows_in_flight(|f, _, _| fetched(f) && view.broker(f.to.0).is_some()),
            ),
            (" fetches ", picture.shows_in_flight(|flight, _, _| fetched(flight) && flight.to.0 == first)),
            (" gets its ack once ", is_open),
            (" next fetch tells ", is_known && leads(first) && confirms),
            (" is on its way from ", is_known && answers(true)),
            (" that writing ", is_known && answers(false)),
            (
                " reads ",
                picture
                    .shows_in_flight(|flight, _, _| fetched(flight) && view.client_name(flight.to).is_some_and(|name| **name == *words[0])),
            ),
            (
                " has the ack for ",
                is_known && mine.and_then(|mine| mine.acknowledged).is_some_and(|offset| has_number("at offset", offset)),
            ),
            ("The retry worked", is_retried),
            (" so it tries again", is_open && is_retried),
            (" is waiting for the ack ", is_open),
            (" does not answer", is_down(first)),
            (" still counts as in sync ", is_down(first) && is_column(&|column| column.isr.contains(&first)) && !leads(first)),
            (" and has only ", is_column(&|column| column.under_min_isr && has_number("has only", column.isr.len() as i64))),
            (" has given up on ", mine.is_some_and(|mine| mine.failed)),
            (" has no leader", is_column(&|column| column.leader.is_none())),
            (" chose ", leads(first) && !is_down(first)),
            (" is down", is_down(first)),
            (" are down", brokers.iter().all(|broker| is_down(*broker))),
            (" does not know it yet", !is_fenced(first)),
            (" still listed as leader of orders", leads(first)),
            ("controller fences ", is_fenced(first)),
            ("controller unfences ", !is_fenced(first) && !is_down(first)),
            (" is starting", picture.state(first) == Some(BrokerStatus::Starting)),
            (" left the ISR of ", is_column(&|column| !column.isr.contains(&first))),
            (" in the ISR of ", is_column(&|column| brokers.iter().all(|broker| column.isr.contains(broker)))),
            (" truncated its log of ", is_column(&|column| column.replica_on(first).is_some())),
            (" was refused", partition.is_some_and(|partition| self.refused.contains(partition))),
            (" under-replicated.", view.health.under_replicated > 0),
            (" is rebalancing", view.groups.iter().any(|group| group.is_rebalancing() || group.state.is_none())),
            ("Every replica is in sync", view.health.under_replicated == 0 && view.brokers.iter().all(|broker| !is_down(broker.id))),
            (" keeps sending", view.producers[0].rate.is_some()),
        ]
    }

    /// Returns a description of the caption's first error, if any. Adds the phrases that were checked to `compared`.
    fn find_false_claim(&self, picture: &FrameState, said: &str, compared: &mut BTreeSet<&'static str>) -> Option<String> {
        let mut claims = self.claims(picture, said);
        claims.retain(|(phrase, _)| said.contains(phrase));
        compared.extend(claims.iter().map(|(phrase, _)| phrase));
        if let Some((phrase, _)) = claims.iter().find(|(_, holds)| !holds) {
            return Some(format!("{phrase:?} is false"));
        }
        let is_flying = |newest: &&NewestRecord| {
            picture.shows_in_flight(|flight, request, response| {
                carries(request, None, Some(newest)) && (response.is_some() || picture.world.is_up(flight.to))
            })
        };
        // Retries that are rejected repeatedly are not narrated individually.
        let is_hopeless =
            |newest: &NewestRecord| newest.retried && picture.view.partition(&newest.partition).is_some_and(|of| of.under_min_isr);
        match self.newest.as_ref().filter(is_flying).filter(|newest| !is_hopeless(newest)) {
            Some(newest) if !said.contains(&newest.key) => Some(format!("{} is in flight", newest.key)),
            _ => claims.is_empty().then(|| "the test knows no phrase of it".to_owned()),
        }
    }
}

/// Presses a random control of the opening scene. Returns a description of the action.
fn press_any(screen: &mut HeadlessPage, rng: &mut Rng) -> String {
    let world = screen.player.lab.world();
    let line = match rng.below(12) {
        0..=4 => format!("send p1 orders {}value=1", ["key=apple ", "key=lime ", "key=fig ", "key=plum ", ""][rng.below(5) as usize]),
        5..=8 => {
            let broker = 1 + rng.below(3) as i32;
            format!("{} {broker}", if world.is_up(NodeId(broker)) { "kill" } else { "start" })
        }
        9 => if screen.view().producers[0].rate.is_some() { "rate p1 off" } else { STREAM }.to_owned(),
        _ => {
            screen.player.playing = !screen.player.playing;
            screen.refresh();
            return "pause or play".to_owned();
        }
    };
    screen.apply_line(&line);
    line
}

/// Phrases that appear only after a rare sequence of button presses, or after a wait of several minutes.
const RARE_PHRASES: &[&str] =
    &[" no longer leads ", " has given up on ", " truncated its log of ", " under-replicated.", " is rebalancing"];

#[test]
fn whatever_is_pressed_the_caption_describes_the_picture() {
    // Why: visitors press controls in any order and at any moment, and they trust the caption.
    let opening = HeadlessPage::with_opening_scene();
    let (mut compared, mut wrong, mut frames) = (BTreeSet::new(), Vec::new(), 0);
    'runs: for seed in 0..short_or_long(100, 2_000) {
        let mut rng = Rng::stream(seed, "presses");
        let (mut screen, mut script) = (opening.clone(), Vec::new());
        let mut witness = NarrationOracle { seen: screen.player.lab.fact_count_at_playhead(), ..NarrationOracle::default() };
        // The buttons alone hardly ever make a broker refuse a write. Here, the producer does not know yet that a leader has moved.
        if seed % 50 == 0 {
            for line in ["send p1 orders value=1", "reassign orders-0 2,3,1", "elect preferred orders-0"] {
                screen.apply_line(line);
                screen.player.lab.seek(screen.player.lab.now() + SECOND);
            }
            screen.refresh();
        }
        // At a fixed speed, playback does not wait for captions, but each caption must still be true.
        screen.fixed_rate = [None, None, None, Some(REAL_TIME / 250), Some(REAL_TIME), Some(3 * REAL_TIME)][rng.below(6) as usize];
        screen.refresh_interval = (100 + 300 * rng.below(2) as i64) * MILLISECOND;
        let mut checked = (0, Caption::NoTopic);
        for _ in 0..2 + rng.below(6) {
            let pressed = press_any(&mut screen, &mut rng);
            let wait = [3, 30, 120][rng.below(3) as usize];
            let wait = rng.below(wait);
            script.push(format!("{pressed}, {wait} frames"));
            for frame in 0..=wait {
                if frame > 0 {
                    screen.frame([FRAME, 5 * FRAME, 5 * FRAME][rng.below(3) as usize]);
                }
                let step = screen.player.lab.world().step;
                if frame > 0 && (step, &screen.caption) == (checked.0, &checked.1) {
                    continue;
                }
                (checked, frames) = ((step, screen.caption.clone()), frames + 1);
                witness.follow(&screen.player);
                let (view, said, world) = (screen.view(), screen.caption_text(), screen.player.lab.world());
                if let Some(why) =
                    witness.find_false_claim(&FrameState { world, view: &view, flights: &messages_in_flight(world) }, &said, &mut compared)
                {
                    wrong.push(format!("seed {seed}, speed {:?}: {said:?}: {why}, in frame {frame} after {script:?}", screen.fixed_rate));
                    continue 'runs;
                }
            }
        }
    }
    println!("{frames} different frames");
    assert!(wrong.is_empty(), "{} runs have a false caption:\n{}", wrong.len(), wrong[..wrong.len().min(12)].join("\n"));
    // Every phrase must appear in some run of the long test. Otherwise a reworded caption would silently go unchecked.
    let mut screen = opening;
    let (view, world) = (screen.view(), screen.player.lab.world());
    let phrases =
        NarrationOracle::default().claims(&FrameState { world, view: &view, flights: &[] }, "").into_iter().map(|(phrase, _)| phrase);
    let unsaid: Vec<_> = phrases.filter(|phrase| !compared.contains(phrase) && !RARE_PHRASES.contains(phrase)).collect();
    assert!(short_or_long(unsaid.len() < compared.len(), unsaid.is_empty()), "no run says {unsaid:?}");
}

#[test]
fn no_question_plays_with_a_false_or_too_brief_caption() {
    // Why: while a consumer's assignment was in flight, the caption once said that the consumer had nothing to read. That suggested the
    // wrong answer to the quiz question.
    let shelf = std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("www/questions")).expect("the questions");
    let (mut wrong, mut played) = (BTreeSet::new(), 0);
    for folder in shelf.map(|entry| entry.expect("a folder").path()).filter(|path| path.is_dir()) {
        let question =
            Question::parse(&QuestionFiles(FILE_NAMES.map(|file| std::fs::read_to_string(folder.join(file)).ok()))).expect("a question");
        let (run, name) = (question.run().expect("its run"), folder.file_name().unwrap_or_default().display().to_string());
        let mut screen = HeadlessPage::new(Player::from_lab(run.lab.clone()));
        let (mut real, mut reciting) = (0, None::<(CaptionOverride, Micros)>);
        while screen.player.lab.now() < run.decided_at {
            let own = run.caption_at(screen.player.lab.now()).and_then(|(key, last_true_at)| {
                Some(CaptionOverride { reading_time: text::reading_time(Lang::En, &question.wording(Lang::En).get(key)?), last_true_at })
            });
            if let Some((before, since)) = reciting.take_if(|(before, _)| Some(*before) != own)
                && real - since < before.reading_time
            {
                wrong.insert(format!("{name}: its own sentence is gone after {} ms", (real - since) / MILLISECOND));
            }
            reciting = reciting.or(own.map(|own| (own, real)));
            screen.narrator.set_override(own);
            let said = screen.caption_text();
            if ["Click", "Add ", "witch a broker", "button"].iter().any(|hint| said.contains(hint)) {
                wrong.insert(format!("{name}: {said}"));
            }
            if let Some((consumer, _)) = said.split_once(" has nothing to read") {
                // This caption is false if an assignment is in flight to the consumer.
                let mut world = screen.player.lab.world().clone();
                world.advance_to(world.now + 10 * MILLISECOND);
                let later = build_cluster_view(&world, &SceneHistory::default(), &ViewOptions::default());
                let was_told = screen.player.lab.world().messages().any(|(flight, ..)| *world.name(flight.to) == *consumer);
                let reads = later.consumers().any(|other| *other.name == *consumer && !other.positions.is_empty());
                if reads && was_told || said.contains("None of the topics") && !later.topics.is_empty() {
                    wrong.insert(format!("{name}: {said}"));
                }
            }
            screen.frame(5 * FRAME);
            real += 5 * FRAME;
            assert!(real < 600 * SECOND, "{name} does not end");
        }
        played += 1;
    }
    assert!(played >= 30 && wrong.is_empty(), "of {played} questions: {wrong:#?}");
}

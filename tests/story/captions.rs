//! Checks the captions of the front page's figures under random button presses at random times.
//!
//! Why: visitors press any button at any time, and trust the caption below the picture. The figures plan their captions on a fork of the
//! run. These tests ignore that plan, and compare each caption with the picture and the run in every frame.

use super::build::{front_page, start_figure};
use crate::long::short_or_long;
use kafka_playground::kafka::broker::BrokerState;
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::ledger::SendStatus;
use kafka_playground::scene::view::{BrokerStatus, CellView, PartitionView};
use kafka_playground::sim::rng::Rng;
use kafka_playground::sim::{MILLISECOND, Micros, NodeId, SECOND};
use kafka_playground::story::picture::{FigureView, LastRecordStatus, MessageToken, MessageTokenPayload};
use kafka_playground::story::{CaptionSubject, CaptionTrigger, ControlPress, FigureCaption, Playback, PlaybackControl};
use kafka_playground::text::{Lang, reading_time};
use kafka_playground::world::World;
use std::collections::BTreeSet;

/// The longest frame duration that the page allows. Long frames make the test faster, and skip the most simulation states.
const FRAME: Micros = 100 * MILLISECOND;
/// The longest real time that a figure may keep playing after a button press.
const MAX_PLAY_DURATION: Micros = 90 * SECOND;

macro_rules! ensure {
    ($holds:expr) => {
        if !$holds {
            return Err(format!("not true: {}", stringify!($holds)));
        }
    };
}

/// The contents of a figure in one frame.
struct FigureFrame<'a> {
    playback: &'a Playback,
    picture: FigureView,
    tokens: Vec<MessageToken>,
}

impl FigureFrame<'_> {
    fn of(playback: &Playback) -> FigureFrame<'_> {
        let picture = playback.figure_view();
        FigureFrame { playback, tokens: playback.messages_in_flight(&picture), picture }
    }

    fn column(&self, partition: i32) -> &PartitionView {
        self.picture.cluster.partitions().find(|column| column.partition.partition == partition).expect("a partition in the picture")
    }

    fn is_off(&self, broker: i32) -> bool {
        let is_drawn_off = self.picture.cluster.broker(broker).expect("a broker in the picture").state == BrokerStatus::Down;
        assert_eq!(is_drawn_off, !self.playback.lab().world().is_up(NodeId(broker)), "the picture differs from the run");
        is_drawn_off
    }

    fn is_fenced(&self, broker: i32) -> bool {
        self.picture.cluster.broker(broker).is_some_and(|broker| broker.fenced)
    }

    fn cells(&self, partition: i32, broker: i32) -> &[CellView] {
        self.column(partition).replica_on(broker).map_or(&[], |log| &log.cells)
    }

    /// The record keys in a broker's replica of the first partition, excluding lost records.
    fn keys(&self, broker: i32) -> Vec<&str> {
        self.cells(0, broker).iter().filter(|cell| cell.mark.is_none()).filter_map(|cell| cell.key.as_deref()).collect()
    }

    fn status(&self) -> Option<LastRecordStatus> {
        self.picture.last_record.as_ref().map(|(_, status)| *status)
    }

    /// Checks the current caption. `is_over` means that the caption's display time has ended. By then, the event that the caption announces
    /// must have happened.
    fn check(&self, is_over: bool) -> Result<(), String> {
        let text = self.playback.caption_sentences().joined().text();
        ensure!(!text.is_empty() && !text.contains(['{', '–']) && !text.contains("-1"));
        match self.playback.caption() {
            FigureCaption::Moment(moment, subject) => {
                ensure!(subject.partition == self.picture.lane);
                if subject.record.is_some() { self.check_record(*moment, subject, is_over) } else { self.check_cluster(*moment, subject) }
            }
            FigureCaption::Text(key) => self.check_authored_caption(key, is_over),
            FigureCaption::Ask => {
                ensure!(self.is_off(2) && self.column(0).leader == Some(2) && self.status() == Some(LastRecordStatus::Waiting));
                Ok(())
            }
            FigureCaption::Blank => Err("no caption".into()),
        }
    }

    fn check_record(&self, moment: CaptionTrigger, subject: &CaptionSubject, is_over: bool) -> Result<(), String> {
        let world = self.playback.lab().world();
        let (_, producer) = world.producers().next().expect("a producer");
        // The caption must be about the visitor's last record, and the producer's card must show that record.
        ensure!(subject.record.map(|record| record.number + 1) == Some(producer.client.next_record_id().number));
        ensure!(self.picture.last_record.as_ref().is_some_and(|(key, _)| *key == subject.key));
        if let Some((key, partition)) = subject.key.as_ref().zip(subject.partition) {
            let count = self.picture.cluster.partitions().count() as u32;
            ensure!(producer.client.config().key_hash.partition(key.as_bytes(), count) as i32 == partition);
        }
        let all = || self.picture.cluster.brokers.iter().map(|broker| broker.id);
        match moment {
            CaptionTrigger::Sent => return Ok(()),
            CaptionTrigger::Searching => {
                ensure!(self.status() == Some(LastRecordStatus::Waiting));
                return Ok(());
            }
            CaptionTrigger::Failed => {
                ensure!(self.status() == Some(LastRecordStatus::Failed));
                return Ok(());
            }
            CaptionTrigger::Waiting | CaptionTrigger::Refused | CaptionTrigger::Delayed | CaptionTrigger::Lagging => {
                ensure!(self.status() == Some(LastRecordStatus::Waiting));
                let column = subject.partition.map(|partition| self.column(partition));
                match (moment, column) {
                    (CaptionTrigger::Delayed, _) => ensure!(self.is_starting(subject.broker)),
                    (CaptionTrigger::Lagging, Some(column)) => {
                        ensure!(column.under_min_isr && subject.broker.is_some_and(|id| !self.is_off(id)))
                    }
                    (CaptionTrigger::Refused, Some(column)) => ensure!(column.under_min_isr && all().any(|id| self.is_off(id))),
                    (_, Some(column)) if column.leader.is_some() => ensure!(column.isr.iter().any(|id| self.is_off(*id))),
                    (_, Some(_)) => ensure!(all().any(|id| self.is_off(id))),
                    (_, None) => ensure!(all().all(|id| self.is_off(id))),
                }
                return Ok(());
            }
            _ => {}
        }
        let (Some(partition), Some(leader), Some(offset)) = (subject.partition, subject.broker, subject.offset) else {
            return Err("no place".into());
        };
        let column = self.column(partition);
        ensure!(column.leader == Some(leader) && !self.is_off(leader));
        let cell = |broker| self.cells(partition, broker).iter().find(|cell| cell.offset == offset && cell.record == subject.record);
        ensure!(cell(leader).is_none_or(|cell| cell.key == subject.key));
        let followers = || column.replicas.iter().copied().filter(|id| *id != leader && !self.is_fenced(*id));
        match moment {
            CaptionTrigger::Appended => {
                ensure!(cell(leader).is_some() || !is_over);
                // The caption of the figure `copies` says: "It is orange: not safe yet."
                ensure!(self.playback.figure().name != "copies" || cell(leader).is_none_or(|cell| cell.pending));
            }
            CaptionTrigger::Copied => {
                ensure!(cell(leader).is_some() && followers().count() > 0 && followers().all(|id| !self.is_off(id)));
                ensure!(!is_over || followers().all(|id| cell(id).is_some()));
            }
            CaptionTrigger::Committed => {
                ensure!(cell(leader).is_some_and(|cell| !cell.pending || !is_over));
                ensure!(!is_over || column.isr.iter().all(|id| cell(*id).is_some()));
            }
            CaptionTrigger::Delivered => {
                ensure!(cell(leader).is_some_and(|cell| !cell.pending));
                let mut positions = self.picture.cluster.consumers().flat_map(|consumer| &consumer.positions);
                let is_read = positions.all(|position| position.partition != column.partition || position.next > Some(offset));
                ensure!(!is_over || is_read && self.status() == Some(LastRecordStatus::Stored));
            }
            _ => return Err("a caption about the cluster names a record".into()),
        }
        Ok(())
    }

    fn is_starting(&self, broker: Option<i32>) -> bool {
        broker.and_then(|id| self.picture.cluster.broker(id)).is_some_and(|broker| broker.state == BrokerStatus::Starting)
    }

    fn check_cluster(&self, moment: CaptionTrigger, subject: &CaptionSubject) -> Result<(), String> {
        let (cluster, broker) = (&self.picture.cluster, subject.broker.unwrap_or(-1));
        let is_in_sync = |broker: i32| {
            let has_all = |column: &PartitionView| {
                let leader = column.leader.and_then(|leader| column.replica_on(leader));
                column.replica_on(broker).zip(leader).is_some_and(|(own, leader)| own.end_offset >= leader.high_watermark)
            };
            cluster.partitions().all(|column| column.isr.contains(&broker) && has_all(column))
        };
        // The captions claim: "Nothing that was stored is lost."
        ensure!(cluster.health.lost_after_ack == 0);
        match moment {
            CaptionTrigger::Silent => ensure!(self.is_off(broker) && !self.is_fenced(broker)),
            CaptionTrigger::Fenced | CaptionTrigger::Down => ensure!(self.is_off(broker) && self.is_fenced(broker)),
            CaptionTrigger::Elected => {
                ensure!(!self.is_off(broker) && subject.partition.is_some_and(|of| self.column(of).leader == Some(broker)))
            }
            CaptionTrigger::Offline => {
                ensure!(subject.partition.is_some_and(|of| self.column(of).leader.is_none()));
                ensure!(cluster.brokers.iter().any(|broker| self.is_off(broker.id)));
            }
            CaptionTrigger::Starting => ensure!(self.is_starting(subject.broker)),
            CaptionTrigger::Behind => ensure!(!self.is_off(broker) && !self.is_starting(subject.broker) && !is_in_sync(broker)),
            CaptionTrigger::Synced => ensure!(!self.is_off(broker) && is_in_sync(broker)),
            CaptionTrigger::Together | CaptionTrigger::Apart | CaptionTrigger::Split => {
                let sends = self.playback.lab().world().ledger.recent_sends(cluster.producers[0].node);
                let partitions: BTreeSet<i32> = sends.rev().take(4).map(|sent| sent.partition.partition).collect();
                let expected = [(CaptionTrigger::Together, 1..=1), (CaptionTrigger::Split, 2..=3), (CaptionTrigger::Apart, 4..=4)];
                ensure!(expected.iter().any(|(of, count)| *of == moment && count.contains(&partitions.len())));
                ensure!(moment != CaptionTrigger::Together || partitions.first().copied() == subject.partition);
            }
            _ => return Err("a caption about a record names no record".into()),
        }
        Ok(())
    }

    /// Checks the claims of the captions that the story's author wrote for specific figures.
    fn check_authored_caption(&self, key: &str, is_over: bool) -> Result<(), String> {
        let figure = self.playback.figure();
        let is_acks_1 = figure.choices.get(self.playback.choice()).is_some_and(|choice| choice == "1");
        let leader = self.column(0).leader;
        let holders = (1..=self.picture.cluster.brokers.len() as i32).filter(|broker| self.keys(*broker).contains(&"plum"));
        let holders: Vec<i32> = holders.collect();
        let lags = || self.picture.cluster.consumers().flat_map(|consumer| &consumer.positions).map(|position| position.lag);
        match (figure.name.as_str(), key) {
            (_, "start") => {
                ensure!(!self.playback.is_modified() && self.tokens.is_empty());
                let text = self.playback.caption_sentences().joined().text();
                let mut other_keys = figure.choices.iter().enumerate().filter(|(index, _)| *index != self.playback.choice());
                ensure!(figure.choice_restarts || other_keys.all(|(_, key)| !text.contains(key)));
            }
            ("log", "reread") => ensure!(!is_over || lags().all(|lag| lag == 0)),
            ("no-key" | "groups", "sending") if is_over => {
                let sends = self.playback.lab().world().ledger.recent_sends(self.picture.cluster.producers[0].node);
                let partitions: Vec<i32> = sends.rev().take(4).map(|sent| sent.partition.partition).collect();
                ensure!(partitions.len() == 4 && (figure.name != "groups" || BTreeSet::from_iter(partitions).len() == 4));
            }
            // The caption appears before the first of the four records is sent.
            ("no-key" | "groups", "sending") => ensure!(self.playback.is_modified()),
            ("groups", "received") => ensure!(self.picture.cluster.producers[0].pending == 0 && lags().all(|lag| lag == 0)),
            ("groups", "joining") => ensure!(self.picture.cluster.groups[0].members.len() == 2),
            ("groups", "joined") => ensure!(self.picture.cluster.groups[0].members.iter().map(|member| member.positions.len()).eq([2, 2])),
            ("failover" | "acks", "silence") => ensure!(self.is_off(2) && leader == Some(2)),
            ("failover", "why") => {
                ensure!(leader == Some(3) && self.keys(3) == ["apple", "lime", "fig"] && self.status() == Some(LastRecordStatus::Stored))
            }
            ("acks", "cutting") => ensure!(holders.iter().all(|broker| *broker == 2) && (!is_over || holders == [2])),
            ("acks", "stored") => {
                ensure!(
                    holders == [2] && self.status() == Some(if is_acks_1 { LastRecordStatus::Stored } else { LastRecordStatus::Waiting })
                )
            }
            ("acks", "after") if is_acks_1 => ensure!(leader == Some(3) && holders == [2]),
            ("acks", "after") => ensure!(leader == Some(3) && (!is_over || holders == [1, 2, 3])),
            ("acks", "returning") => ensure!(leader == Some(3) && !self.is_off(2)),
            ("acks", "end") if is_acks_1 => ensure!(holders.is_empty() && self.status() == Some(LastRecordStatus::Stored)),
            ("acks", "end") => ensure!((1..=3).all(|broker| self.keys(broker) == ["apple", "lime", "plum"])),
            ("poison", _) => return self.check_poison_caption(key, is_over),
            _ => return Err("a sentence whose claim this test doesn't know".into()),
        }
        Ok(())
    }

    fn check_poison_caption(&self, key: &str, is_over: bool) -> Result<(), String> {
        let sets_aside = self.playback.figure().choices[self.playback.choice()] == "aside";
        let handled: Vec<&str> = self.picture.reads[0].1.iter().filter_map(Option::as_deref).collect();
        let dead_letters = self.picture.dead_letters.iter().flat_map(|partition| &partition.logs).flat_map(|log| &log.cells);
        let dead_letters: Vec<&str> = dead_letters.filter_map(|cell| cell.key.as_deref()).collect();
        let failure = self.picture.failure.as_ref().filter(|failure| failure.key.as_deref() == Some("lime"));
        let attempts = failure.map_or(0, |failure| failure.attempts);
        let is_blocked =
            failure.is_some_and(|failure| failure.is_blocking && failure.offset == 1) && handled == ["apple"] && dead_letters.is_empty();
        let has_all = self.keys(1) == ["apple", "lime", "fig", "plum"];
        // While the records behind lime wait, they must not be seen on their way to the consumer.
        for token in self.tokens.iter().filter(|token| is_blocked && token.from == NodeId(1)) {
            if let MessageTokenPayload::Records { keys, .. } = &token.load {
                ensure!(keys.iter().all(|key| key.as_deref() == Some("lime")));
            }
        }
        match key {
            "sending" => ensure!(attempts == 0 && (!is_over || handled == ["apple"])),
            "first" => ensure!(attempts == 1 && is_blocked && (!is_over || has_all)),
            "second" => ensure!(attempts == 2 && is_blocked && has_all),
            "third" if sets_aside => ensure!(attempts == 3 && (!is_over || dead_letters == ["lime"])),
            "end" if sets_aside => ensure!(has_all && handled == ["apple", "fig", "plum"] && dead_letters == ["lime"]),
            "third" => ensure!(attempts >= 3 && is_blocked),
            "end" => ensure!(attempts > 3 && is_blocked && has_all),
            _ => return Err("a sentence whose claim this test doesn't know".into()),
        }
        Ok(())
    }
}

/// An English sentence of the first screen, read as a visitor reads it: from its words alone.
struct Sentence<'a> {
    playback: &'a Playback,
    text: String,
}

/// Whether a sentence is true of the cluster.
type Claim = fn(&Sentence) -> bool;

/// The phrases that say something about the cluster, and what each means.
const CLAIMS: [(&str, Claim); 14] = [
    ("It leads partition", |it| it.leader(it.world()) == it.broker() && it.state() == BrokerState::Running),
    ("takes over partition", |it| it.leader(it.world()) == it.broker() && it.state() == BrokerState::Running),
    ("nothing that was stored is lost", |it| it.has_stored_records(Some(it.partition().partition))),
    ("It has everything that was stored", |it| it.state() == BrokerState::Running && it.has_stored_records(None)),
    ("has gone silent", |it| it.state() == BrokerState::NotRunning),
    ("gives up on broker", |it| it.state() == BrokerState::NotRunning && it.leaders().iter().all(|leader| *leader != it.broker())),
    ("is starting", |it| it.state() == BrokerState::Starting),
    ("is still starting", |it| it.state() == BrokerState::Starting),
    ("is running again", |it| it.state() == BrokerState::Running),
    ("does not count as in sync yet", |it| it.state() == BrokerState::Running && it.isrs().iter().any(|isr| !isr.contains(&it.broker()))),
    ("has to wait", |it| !it.is_stored(it.world())),
    ("A broker that it needs is off", |it| it.brokers_on() < 3),
    ("has no leader", |it| it.leader(it.world()) < 0),
    ("demands two copies", |it| it.brokers_on() < 2),
];

/// The phrases that ask the visitor to act. They are true only if the problem would not go away by itself.
const ADVICE: [(&str, Claim); 2] = [
    ("Switch a broker on", |it| !it.is_stored(&it.left_alone())),
    ("Switch the brokers back on", |it| it.brokers_on() < 3 && it.leader(&it.left_alone()) < 0),
];

impl Sentence<'_> {
    fn world(&self) -> &World {
        self.playback.lab().world()
    }

    /// The cluster half a minute later, if the visitor does nothing.
    fn left_alone(&self) -> World {
        let mut lab = self.playback.lab().clone();
        lab.advance_to(lab.now() + 30 * SECOND, usize::MAX);
        lab.world().clone()
    }

    fn number_after(&self, noun: &str) -> i32 {
        let text = self.text.to_lowercase();
        text.split(noun).skip(1).find_map(|rest| rest.get(1..2)?.parse().ok()).expect("a number after the noun")
    }

    fn broker(&self) -> i32 {
        self.number_after("broker")
    }

    fn partition(&self) -> TopicPartition {
        TopicPartition::new(&"orders".into(), self.number_after("partition"))
    }

    fn state(&self) -> BrokerState {
        self.world().brokers.get(&self.broker()).expect("a broker").state
    }

    fn brokers_on(&self) -> usize {
        (1..=3).filter(|broker| self.world().is_up(NodeId(*broker))).count()
    }

    fn leader(&self, world: &World) -> i32 {
        world.metadata().and_then(|image| image.partition(&self.partition())).expect("a partition").leader
    }

    fn leaders(&self) -> Vec<i32> {
        self.playback.figure_view().cluster.partitions().filter_map(|partition| partition.leader).collect()
    }

    fn isrs(&self) -> Vec<Vec<i32>> {
        self.playback.figure_view().cluster.partitions().map(|partition| partition.isr.to_vec()).collect()
    }

    /// Whether the producer has its ack for the last record.
    fn is_stored(&self, world: &World) -> bool {
        let (node, producer) = world.producers().next().expect("a producer");
        let last = world.ledger.recent_sends(*node).find(|sent| sent.record.number + 1 == producer.client.next_record_id().number);
        last.is_some_and(|sent| matches!(sent.status, SendStatus::Acknowledged(_)))
    }

    /// Whether the broker's logs have every acknowledged record of one partition, or of all.
    fn has_stored_records(&self, partition: Option<i32>) -> bool {
        let world = self.world();
        let (node, _) = world.producers().next().expect("a producer");
        world.ledger.recent_sends(*node).filter(|sent| partition.is_none_or(|only| only == sent.partition.partition)).all(|sent| {
            let SendStatus::Acknowledged(at) = sent.status else { return true };
            let log = world.brokers.get(&self.broker()).and_then(|broker| broker.log(&sent.partition));
            log.is_some_and(|log| at.offset < log.end_offset() && log.epochs.epoch_for_offset(at.offset) == Some(at.epoch))
        })
    }
}

/// A simulated visitor's session with one figure.
struct Visit {
    playback: Playback,
    /// How long the caption has been on the screen, in real microseconds.
    shown_for: Micros,
    /// The button presses and waits so far, for failure messages.
    history: String,
    seen: BTreeSet<CaptionTrigger>,
    /// The phrases of [`CLAIMS`] and [`ADVICE`] that were checked.
    phrases: BTreeSet<&'static str>,
    /// The caption whose advice was checked last. Each check simulates half a minute, so it is not repeated in every frame.
    advised: String,
    /// Whether a caption said that a broker is back while one of its logs was shorter than the leader's.
    was_back_but_behind: bool,
}

impl Visit {
    fn new(playback: Playback) -> Visit {
        Visit {
            playback,
            shown_for: 0,
            history: String::new(),
            seen: BTreeSet::new(),
            phrases: BTreeSet::new(),
            advised: String::new(),
            was_back_but_behind: false,
        }
    }

    fn check_words(&mut self, playback: &Playback) -> Result<(), String> {
        if playback.figure().name != "first" {
            return Ok(());
        }
        let sentence = Sentence { playback, text: playback.caption_sentences().joined().text() };
        let advice = if self.advised == sentence.text { &[][..] } else { &ADVICE[..] };
        for (phrase, holds) in CLAIMS.iter().chain(advice).filter(|(phrase, _)| sentence.text.contains(phrase)) {
            self.phrases.insert(phrase);
            if !holds(&sentence) {
                return Err(format!("not true: {phrase:?} in {:?}", sentence.text));
            }
        }
        self.was_back_but_behind |= sentence.text.contains("is back")
            && playback.figure_view().cluster.partitions().any(|partition| {
                let end = |broker: i32| partition.replica_on(broker).map(|log| log.end_offset);
                partition.leader.is_some_and(|leader| end(sentence.broker()) < end(leader))
            });
        self.advised = sentence.text;
        Ok(())
    }

    /// Whether the figure shows nothing but the minutes until the producer gives up.
    fn waits_for_timeout(&self) -> bool {
        self.playback.control() == Some(PlaybackControl::Skip) && self.playback.figure_view().countdown.is_none()
    }

    /// Presses a control, and watches all that follows from it. Skips the controller's waits, which show one caption for many frames.
    fn press_and_watch(&mut self, press: ControlPress) {
        self.press(press);
        while self.playback.needs_frames() && !self.waits_for_timeout() {
            self.watch(SECOND);
            if self.playback.figure_view().countdown.is_some() {
                self.press(ControlPress::Skip);
            }
        }
    }

    fn verify(&mut self, playback: &Playback, is_over: bool) {
        if let Err(why) = FigureFrame::of(playback).check(is_over).and_then(|()| self.check_words(playback)) {
            let (caption, at) = (playback.caption(), playback.lab().now() - kafka_playground::sim::EPOCH);
            panic!("{}: {why}\n{caption:?} at {at}\nafter{}\n{}", playback.figure().name, self.history, playback.lab().scenario_so_far());
        }
        if let FigureCaption::Moment(moment, _) = playback.caption() {
            self.seen.insert(*moment);
        }
    }

    fn press(&mut self, press: ControlPress) {
        self.history += &format!(" {press:?}");
        let before = self.playback.progress();
        self.playback.press(press).expect("a press that works");
        if matches!(press, ControlPress::Action(_) | ControlPress::Switch(_)) || self.playback.progress() != before {
            self.shown_for = Micros::MIN;
        }
        self.verify(&self.playback.clone(), self.playback.is_finished());
    }

    /// Plays for `real` microseconds of real time, or until the figure stops or waits for the producer's timeout, and checks the caption in every frame.
    fn watch(&mut self, real: Micros) {
        self.history += &format!(" {}ms", real / MILLISECOND);
        let mut left = real;
        while left > 0 && self.playback.needs_frames() && !self.waits_for_timeout() {
            let (step, needed) =
                (self.playback.progress().0, reading_time(self.playback.lang(), &self.playback.caption_sentences().joined()));
            let mut playback = self.playback.clone();
            playback.advance(left.min(FRAME));
            self.shown_for = self.shown_for.saturating_add(left.min(FRAME));
            left -= FRAME;
            if playback.progress().0 != step {
                // A button press may have shortened the first caption's display time. In that case, `shown_for` is negative.
                assert!(self.shown_for < 0 || self.shown_for >= needed, "time did not wait for a caption, after{}", self.history);
                self.shown_for = 0;
                // The event that the previous caption announced must have happened by now.
                match self.playback.caption() {
                    FigureCaption::Moment(moment, subject) if subject.offset.is_some() => {
                        let checked = FigureFrame::of(&playback).check_record(*moment, subject, true);
                        assert_eq!(checked, Ok(()), "{moment:?} did not come true, after{}", self.history);
                    }
                    FigureCaption::Text(_) if self.playback.lab().now() + 1 >= playback.lab().now() => {
                        self.verify(&self.playback.clone(), true)
                    }
                    _ => {}
                }
            }
            // When the figure waits for "Next", the picture must already show the event that the caption describes.
            let is_over = playback.is_finished() || !playback.needs_frames() && playback.control() == Some(PlaybackControl::Next);
            self.verify(&playback, is_over);
            self.playback = playback;
        }
    }
}

/// Presses a figure's controls in random order, once per seed. Returns the triggers of the captions that appeared.
fn visit(name: &str, seeds: std::ops::Range<u64>) -> BTreeSet<CaptionTrigger> {
    let starts = [Lang::En, Lang::Ko].map(|lang| start_figure(&front_page(lang), name));
    let figure = starts[0].figure().clone();
    let mut presses: Vec<ControlPress> = (0..figure.actions().len()).map(ControlPress::Action).collect();
    presses = presses.repeat(3);
    presses.extend(figure.switches.iter().flat_map(|broker| [ControlPress::Switch(*broker); 2]));
    presses.extend((0..figure.choices.len().min(if figure.choice_restarts { 2 } else { 4 })).map(ControlPress::Choose));
    let mut seen = BTreeSet::new();
    for seed in seeds {
        let mut rng = Rng::stream(seed, name);
        let mut below = |count: usize| rng.up_to(count as i64 - 1) as usize;
        let mut playback = starts[below(2)].clone();
        playback.reduced_motion = below(8) == 0;
        let mut visit = Visit { history: format!(" seed {seed}:"), seen, ..Visit::new(playback) };
        for _ in 0..2 + below(11) {
            let offered = match visit.playback.control() {
                Some(PlaybackControl::Pause | PlaybackControl::Resume) => ControlPress::Pause,
                Some(PlaybackControl::Skip) => ControlPress::Skip,
                Some(PlaybackControl::Next) => [ControlPress::Next, ControlPress::Next, ControlPress::Back][below(3)],
                Some(PlaybackControl::Step(step)) => ControlPress::Action(step),
                None => ControlPress::Answer(below(3)),
            };
            visit.press(if below(4) == 0 { offered } else { presses[below(presses.len())] });
            let longest = [0, 300, 2_000, 6_000, 25_000][below(5)];
            visit.watch(below(longest + 1) as Micros * MILLISECOND);
        }
        // After any sequence of button presses, the figure must finish with a true caption.
        for _ in 0..50 {
            visit.watch(MAX_PLAY_DURATION);
            match visit.playback.control() {
                _ if visit.playback.is_finished() => break,
                Some(PlaybackControl::Resume) => visit.press(ControlPress::Pause),
                Some(PlaybackControl::Next) => visit.press(ControlPress::Next),
                Some(PlaybackControl::Skip) if visit.waits_for_timeout() => visit.press(ControlPress::Skip),
                None => visit.press(ControlPress::Answer(0)),
                _ => panic!("{name} plays for too long, after{}", visit.history),
            }
        }
        assert!(visit.playback.is_finished() && !visit.playback.needs_frames(), "{name} doesn't end, after{}", visit.history);
        seen = visit.seen;
    }
    seen
}

#[test]
fn the_first_screen_tells_the_truth() {
    use CaptionTrigger::*;
    let seen = visit("first", 0..short_or_long(120, 2_000));
    // All these caption triggers must occur. Otherwise the random button presses cover too little to prove anything.
    let expected = [
        Appended, Copied, Committed, Delivered, Waiting, Delayed, Lagging, Refused, Failed, Silent, Elected, Fenced, Down, Offline,
        Starting, Behind, Synced,
    ];
    assert_eq!(
        expected.iter().filter(|moment| !seen.contains(moment)).collect::<Vec<_>>(),
        [] as [&CaptionTrigger; 0],
        "these moments never appeared"
    );
}

#[test]
fn every_order_of_switching_three_brokers_off_and_on_is_told_truthfully() {
    // In a third of these orders, the first screen asked for a third broker that the record did not need. In half of them, it said that a
    // broker was still starting after it had taken over.
    const ORDERS: [[i32; 3]; 6] = [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]];
    let start = start_figure(&front_page(Lang::En), "first");
    let mut phrases = BTreeSet::new();
    for off in ORDERS {
        let mut outage = Visit::new(start.clone());
        outage.press_and_watch(ControlPress::Action(0));
        off.into_iter().for_each(|broker| outage.press_and_watch(ControlPress::Switch(broker)));
        outage.press_and_watch(ControlPress::Action(0));
        for on in ORDERS {
            let mut visit = Visit { history: outage.history.clone(), ..Visit::new(outage.playback.clone()) };
            on.into_iter().for_each(|broker| visit.press_and_watch(ControlPress::Switch(broker)));
            assert_eq!(FigureFrame::of(&visit.playback).status(), Some(LastRecordStatus::Stored), "after{}", visit.history);
            phrases.extend(visit.phrases);
        }
        phrases.extend(outage.phrases);

        // The same order with a record after each switch, which meets a silent leader, or too few copies.
        let mut visit = Visit::new(start.clone());
        for broker in off {
            visit.press(ControlPress::Switch(broker));
            visit.press_and_watch(ControlPress::Action(0));
            visit.press_and_watch(ControlPress::Switch(broker));
            visit.press_and_watch(ControlPress::Switch(broker));
        }
        phrases.extend(visit.phrases);
    }
    // A sentence that is reworded needs its claim reworded too.
    let unchecked: Vec<_> = CLAIMS.iter().chain(&ADVICE).map(|(phrase, _)| phrase).filter(|phrase| !phrases.contains(*phrase)).collect();
    assert!(unchecked.is_empty(), "no caption said {unchecked:?}");
}

#[test]
fn a_broker_that_is_back_has_what_its_caption_says() {
    // A follower rejoins the ISR once it has the committed records, while its leader may have more. The caption once called it up to date.
    let start = start_figure(&front_page(Lang::En), "first");
    let mut was_behind_its_leader = false;
    for seed in short_or_long(24, 0)..27 {
        let mut rng = Rng::stream(seed, "back");
        let mut visit = Visit { history: format!(" seed {seed}:"), ..Visit::new(start.clone()) };
        visit.press_and_watch(ControlPress::Action(0));
        let first = rng.up_to(2) as i32;
        let switches = [first + 1, (first + 1) % 3 + 1].map(ControlPress::Switch);
        for switch in switches.into_iter().chain(switches) {
            for _ in 0..rng.up_to(2) {
                visit.press(ControlPress::Choose(rng.up_to(3) as usize));
                visit.press(ControlPress::Action(0));
                visit.watch(rng.up_to(2 * SECOND));
            }
            visit.press_and_watch(switch);
        }
        was_behind_its_leader |= visit.was_back_but_behind;
    }
    assert!(was_behind_its_leader, "these seeds miss the case that the test is about");
}

#[test]
fn the_error_that_the_second_chapter_promises_comes() {
    // The text says that the producer "tries for a minute or two, then reports an error". The figure's clock used to stop before that.
    for reduced_motion in [false, true] {
        let mut playback = start_figure(&front_page(Lang::En), "alone");
        playback.reduced_motion = reduced_motion;
        playback.press(ControlPress::Switch(1)).and_then(|()| playback.press(ControlPress::Action(0))).expect("a press");
        let (sent_at, mut watched) = (playback.lab().now(), 0);
        while !playback.caption_sentences().joined().text().starts_with("The producer gives up") {
            assert!(!playback.is_finished(), "the figure stops at {:?}", playback.caption());
            playback.press(ControlPress::Next).expect("a press");
            playback.advance(FRAME);
            watched += FRAME;
        }
        assert!((60 * SECOND..=121 * SECOND).contains(&(playback.lab().now() - sent_at)));
        assert_eq!(FigureFrame::of(&playback).status(), Some(LastRecordStatus::Failed));
        assert!(reduced_motion || watched > 45 * SECOND, "the visitor has no time to switch the broker on");
    }
}

#[test]
fn every_chapter_tells_the_truth() {
    for worded in front_page(Lang::En).figures().skip(1) {
        let seeds = short_or_long(8, 100);
        visit(&worded.figure.name, 0..if worded.figure.switches.is_empty() { seeds } else { 4 * seeds });
    }
}

#[test]
fn a_record_that_always_fails_is_seen_on_each_of_its_ways() {
    // Random presses may miss one of the two endings. The retries and the copy have to be drawn in flight, or the picture only jumps.
    let start = start_figure(&front_page(Lang::En), "poison");
    for (choice, attempts, is_set_aside) in [(0, 6, false), (1, 3, true)] {
        let mut visit = Visit::new(start.clone());
        visit.press(ControlPress::Choose(choice));
        visit.press(ControlPress::Action(0));
        let (mut fetched_after, mut is_copy_seen) = (BTreeSet::new(), false);
        while visit.playback.needs_frames() {
            visit.watch(FRAME);
            let screen = FigureFrame::of(&visit.playback);
            for token in &screen.tokens {
                match &token.load {
                    MessageTokenPayload::DeadLetters(_) => is_copy_seen |= screen.picture.cluster.consumer(token.from).is_some(),
                    MessageTokenPayload::Records { offset: Some(1), .. } => {
                        fetched_after.insert(screen.picture.failure.as_ref().map_or(0, |failure| failure.attempts));
                    }
                    _ => {}
                }
            }
        }
        assert_eq!((fetched_after, is_copy_seen), ((0..attempts).collect(), is_set_aside));
    }
}

#[test]
fn ten_quick_clicks_make_ten_records_flow() {
    // The Send button never blocks: each record is drawn on its way to the leader, and all records arrive.
    let mut playback = start_figure(&front_page(Lang::En), "first");
    let mut flown = BTreeSet::new();
    for frame in 0..3_000 {
        if frame < 100 && frame % 10 == 0 {
            playback.press(ControlPress::Choose(frame / 10 % 4)).and_then(|()| playback.press(ControlPress::Action(0))).expect("a press");
        }
        playback.advance(16_667);
        let screen = FigureFrame::of(&playback);
        for token in screen.tokens.iter().filter(|token| screen.picture.cluster.consumer(token.to).is_some()) {
            if let MessageTokenPayload::Records { partition, offset: Some(first), keys, .. } = &token.load {
                flown.extend((*first..).take(keys.len()).map(|offset| (token.to, *partition, offset)));
            }
        }
    }
    assert!(playback.is_finished());
    assert_eq!(flown.len(), 20, "each of two consumers is seen to get ten records");
}

#[test]
fn a_delivered_record_is_not_narrated_again_after_an_election() {
    // This is the button sequence that the page suggests. It once made a caption about the earlier record replace the election's caption.
    let playback = start_figure(&front_page(Lang::En), "first");
    let mut visit = Visit::new(playback);
    for press in [ControlPress::Action(0), ControlPress::Switch(2)] {
        visit.press(press);
        visit.watch(MAX_PLAY_DURATION);
    }
    assert!(matches!(visit.playback.caption(), FigureCaption::Moment(CaptionTrigger::Elected, _)), "{:?}", visit.playback.caption());
}

#[test]
fn a_producer_that_gives_up_says_so() {
    // A visitor who keeps switching brokers off and on can exceed `delivery.timeout.ms` (two minutes). Random button presses rarely reach
    // that timeout.
    let playback = start_figure(&front_page(Lang::En), "first");
    let mut visit = Visit::new(playback);
    let presses =
        [ControlPress::Action(0), ControlPress::Switch(2), ControlPress::Switch(3), ControlPress::Switch(1), ControlPress::Action(0)];
    for press in presses.into_iter().chain([ControlPress::Switch(3); 40]) {
        visit.press(press);
        visit.watch(MAX_PLAY_DURATION);
    }
    assert!(visit.seen.contains(&CaptionTrigger::Failed));
}

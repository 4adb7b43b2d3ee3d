//! Chooses the caption to show, and pauses simulated time until the caption has been read. The user's own record has priority, then recent
//! changes to the cluster, then the cluster's state.

use super::caption::{self, Caption, is_cluster_change};
use super::cursor::FactCursor;
use super::director::{Director, PaceReason, PlaybackPace};
use super::journey::{self, FollowedRecord, Journey, JourneyRecords, JourneyStep};
use super::pacer::Pacer;
use super::view::ClusterView;
use crate::cluster::trace::{TraceCause, TraceEntry};
use crate::kafka::fact::Fact;
use crate::lab::Lab;
use crate::lab::lookahead::last_instant_before;
use crate::lab::player::{MAX_FRAME_DURATION, PlaybackRate, Player, REAL_TIME};
use crate::sim::{Micros, SECOND};
use crate::world::World;
use std::collections::VecDeque;
use std::mem::{Discriminant, discriminant};
use std::rc::Rc;

/// The maximum number of past captions kept for the user to reread.
const MAX_PAST_CAPTIONS: usize = 8;
/// The maximum number of new facts read in one call. Only high playback speeds and seeks produce more.
const MAX_FACTS_READ: u64 = 1_000;
/// A fact that is still waiting for its caption is dropped after this much simulated time.
const MAX_PENDING_FACT_AGE: Micros = SECOND;
/// The highest fixed playback speed at which each message stays in flight long enough to get its own caption.
const MAX_SLOW_MOTION_RATE: PlaybackRate = REAL_TIME / 200;

/// The time needed to read a caption, in real microseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReadingTime {
    pub headline: Micros,
    /// The time for both the headline and the reason.
    pub whole: Micros,
}

/// A caption that was shown earlier, and the fact that it explains.
#[derive(Clone, Debug)]
pub struct PastCaption {
    pub caption: Caption,
    pub entry: Rc<TraceEntry>,
}

/// The timing of a text that is temporarily shown instead of the caption, such as a question or an earlier caption.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CaptionOverride {
    /// The time needed to read the text, in real microseconds.
    pub reading_time: Micros,
    pub last_true_at: Micros,
}

/// Identifies a kind of caption. Two captions of the same kind differ only in the names and numbers that they mention.
type CaptionKind = (Discriminant<Caption>, Option<Discriminant<JourneyStep>>);

fn kind(caption: &Caption) -> CaptionKind {
    (discriminant(caption), caption.journey().map(|journey| discriminant(&journey.step)))
}

/// Whether the caption reports an election that the new leader has not completed yet. Until then, any data loss is unknown.
fn is_unfinished(caption: &Caption) -> bool {
    matches!(caption, Caption::Elected { failover: None, .. })
}

/// Chooses the caption under the scene and paces playback so that it can be read.
#[derive(Clone, Debug, Default)]
pub struct Narrator {
    pacer: Pacer<Caption>,
    aside: Pacer<CaptionOverride>,
    /// The fact that the caption explains, if it explains one.
    explains: Option<Rc<TraceEntry>>,
    /// Whether playback waits until the caption is read. False for descriptions of the cluster's state.
    blocks_playback: bool,
    /// The last instant at which the caption is known to be true. Stored with the run's command count at the time of that calculation.
    last_true: Option<(Micros, usize)>,
    /// Whether the caption is hovered or focused. If so, it stays on screen until it becomes false or the user issues a command.
    pub is_held: bool,
    /// The fixed playback speed of the last frame, or `None` if the director chose the speed.
    fixed: Option<PlaybackRate>,
    /// The latest manually sent record, with the journey steps that the user has already read about.
    followed: Option<(FollowedRecord, Vec<JourneyStep>)>,
    pending_facts: Vec<Rc<TraceEntry>>,
    cursor: FactCursor,
    past: VecDeque<PastCaption>,
    /// The kinds of caption that the user has already read in full. When such a caption recurs, playback waits only for its headline.
    read_kinds: Vec<CaptionKind>,
}

impl Narrator {
    /// Plays a frame of `real` microseconds. If `fixed` gives a speed, playback uses that speed and never waits for captions. Otherwise the
    /// director chooses the speed.
    pub fn play(&mut self, player: &mut Player, director: &mut Director, fixed: Option<PlaybackRate>, real: Micros) -> PlaybackPace {
        self.fixed = fixed;
        let pace = if player.is_live() {
            self.fixed = Some(REAL_TIME);
            PlaybackPace { rate: REAL_TIME, reason: PaceReason::Live }
        } else if let Some(rate) = fixed {
            player.advance_frame(real, rate);
            PlaybackPace { rate, reason: PaceReason::Fixed }
        } else {
            (player.limit, director.reading_time_left) = self.limit(&player.lab);
            let pace = director.drive(player, real);
            player.limit = None;
            pace
        };
        self.pacer.elapse(real.min(MAX_FRAME_DURATION));
        self.aside.elapse(real.min(MAX_FRAME_DURATION));
        pace
    }

    /// Returns the instant at which playback must stop (for [`Player::limit`]), and the remaining reading time.
    fn limit(&mut self, lab: &Lab) -> (Option<Micros>, Micros) {
        if let Some(aside) = self.aside.caption() {
            return (self.aside.limit(aside.last_true_at), self.aside.reading_time_left());
        }
        let is_awaited = self.blocks_playback && !self.pacer.is_read();
        if !is_awaited && self.followed.is_none() {
            return (None, 0);
        }
        let known = self.last_true.filter(|(at, commands)| lab.now() <= *at && *commands == lab.commands().len());
        let at = known.map_or_else(|| self.find_last_true(lab), |(at, _)| at);
        self.last_true = Some((at, lab.commands().len()));
        // After the caption has been read, still end the frame at the record's next journey step, so that no step is skipped.
        self.pacer.limit(at).filter(|_| is_awaited).map_or((Some(at + 1), 0), |limit| (Some(limit), self.pacer.reading_time_left()))
    }

    /// Simulates ahead until a record takes its next step, or until something happens that may make the caption false.
    fn find_last_true(&self, lab: &Lab) -> Micros {
        let before = self.journey(lab.world());
        let is_told_with_it = |entry: &TraceEntry| {
            let is_alike =
                |told: &Rc<TraceEntry>| discriminant(&told.fact) == discriminant(&entry.fact) && told.subject() != entry.subject();
            entry.cause != TraceCause::Command && self.explains.as_ref().is_some_and(is_alike)
        };
        // The caption of a message in flight depends on nothing but the journey.
        let is_in_flight = self.pacer.caption().and_then(Caption::journey).is_some_and(|journey| journey.step.is_in_flight());
        last_instant_before(lab, &|world, facts| {
            let interrupts = |entry: &TraceEntry| {
                record_to_follow(world, entry).is_some() || !is_in_flight && is_cluster_change(&entry.fact) && !is_told_with_it(entry)
            };
            facts.iter().any(interrupts) || self.journey(world) != before
        })
    }

    /// The record journey that is currently being captioned.
    fn journey(&self, world: &World) -> Option<Journey> {
        match &self.followed {
            Some((followed, _)) => journey::followed_journey(world, followed),
            None => self.pacer.caption()?.journey()?.refreshed(world),
        }
    }

    /// Whether [`Narrator::refresh`] must be called before the next frame is shown. This is cheap enough to call on every frame.
    pub fn is_outdated(&self, lab: &Lab) -> bool {
        let (world, facts) = (lab.world(), lab.facts());
        let Some(next) = self.cursor.next_unread(facts) else { return true };
        let has_moved_on = match self.pacer.caption() {
            Some(Caption::Record(shown)) => shown.refreshed(world).as_ref() != Some(shown),
            Some(Caption::Injected { .. }) => false,
            _ => self.journey(world).is_some_and(|journey| journey.step.is_in_flight()),
        };
        has_moved_on
            || self.aside.is_read() && self.aside.caption().is_some_and(|aside| aside.last_true_at < lab.now())
            || self.last_true.is_some_and(|(at, _)| at < lab.now())
            || facts.since(next).any(|(_, entry)| is_cluster_change(&entry.fact) || record_to_follow(world, entry).is_some())
    }

    /// Chooses the caption for the playhead. `view` must be the view at the playhead.
    pub fn refresh(&mut self, player: &Player, view: &ClusterView, reading: &dyn Fn(&Caption) -> ReadingTime) -> Caption {
        let world = player.lab.world();
        self.last_true.take_if(|(at, _)| *at < world.now);
        self.note_read();
        self.read_facts(player);
        let present = self.pacer.caption().and_then(|shown| shown.refreshed(world, view));
        if let Some((entry, shown)) = self.explains.clone().zip(present.as_ref().filter(|shown| !is_unfinished(shown))) {
            self.drop_covered_facts(world, view, &entry, shown);
        }
        let (caption, explains, is_awaited) = self.choose(player, view, present);
        let is_same_entry = explains.as_ref().map(Rc::as_ptr) == self.explains.as_ref().map(Rc::as_ptr);
        if is_same_entry && self.pacer.caption().is_some_and(|shown| shown.is_continued_by(&caption)) {
            self.pacer.update(caption.clone());
            return caption;
        }
        self.dismiss_caption();
        let (time, is_known) = (reading(&caption), self.read_kinds.contains(&kind(&caption)));
        self.pacer.show(caption.clone(), if is_known { time.headline } else { time.whole });
        // A steady stream of records is refused over and over, so playback waits for the `Refused` caption only the first time.
        let is_passing = is_known && matches!(caption, Caption::Refused { .. }) || is_unfinished(&caption);
        (self.explains, self.blocks_playback) = (explains, is_awaited && !is_passing);
        caption
    }

    /// Returns the caption to show, the fact that it explains, and whether playback waits for it. `present` is the current caption, if it
    /// still holds.
    fn choose(&mut self, player: &Player, view: &ClusterView, present: Option<Caption>) -> (Caption, Option<Rc<TraceEntry>>, bool) {
        let world = player.lab.world();
        let journey = self.followed.as_ref().and_then(|(followed, _)| journey::followed_journey(world, followed));
        let is_read = |journey: &Journey| self.followed.as_ref().is_some_and(|(_, read)| read.contains(&journey.step));
        let is_unread =
            journey.as_ref().is_some_and(|journey| !is_read(journey) && journey.step != JourneyStep::Pending { retried: false });
        let is_in_flight = journey.as_ref().is_some_and(|journey| journey.step.is_in_flight());
        let journey = journey.filter(|journey| is_unread || !journey.step.is_final());
        if journey.is_none() {
            self.followed = None;
        }
        let news = self.next_explanation(world, view, journey.as_ref());
        let is_act = |entry: &Rc<TraceEntry>| entry.cause == TraceCause::Command;
        let stays = self.is_held || !self.pacer.is_read() && (self.explains.is_some() || self.blocks_playback);
        let present = present.filter(|_| stays && !news.as_ref().is_some_and(|(entry, _)| is_act(entry)));
        // The followed record's caption has priority, unless the user has just injected a fault into a message.
        let is_injected = |caption: &Caption| matches!(caption, Caption::Injected { .. });
        let is_about_message = present.as_ref().is_some_and(is_injected) && !self.pacer.is_read()
            || news.as_ref().is_some_and(|(entry, caption)| is_act(entry) && is_injected(caption));
        // While the record is idle, show changes to the cluster instead: they often explain why the record can continue.
        let is_idle = journey.as_ref().is_some_and(|journey| matches!(journey.step, JourneyStep::Pending { .. }));
        let is_new = self.followed.as_ref().is_some_and(|(_, read)| read.is_empty());
        let is_first = (is_unread && !is_idle || is_in_flight || is_new) && !is_about_message;
        match (journey, present, news) {
            (Some(journey), ..) if is_first => (Caption::Record(journey), None, is_unread),
            (_, Some(present), _) if self.explains.is_some() => (present, self.explains.clone(), true),
            (None, Some(present), _) => (present, None, self.blocks_playback),
            (.., Some((entry, caption))) => (caption, Some(entry), true),
            (Some(journey), ..) => (Caption::Record(journey), None, is_unread),
            (None, ..) => {
                // Records other than the followed one pass too quickly to caption every message, so playback waits only once for each kind
                // of journey step.
                let is_slow = !player.playing || self.fixed.is_some_and(|rate| rate <= MAX_SLOW_MOTION_RATE);
                let caption =
                    caption::fallback_caption(world, view, &|hop| is_slow || self.fixed.is_none() && !self.read_kinds.contains(&kind(hop)));
                let is_awaited = caption.journey().is_some();
                (caption, None, is_awaited)
            }
        }
    }

    /// Shows another text instead of the caption; `None` restores the caption. Playback waits until that text has been read.
    pub fn set_override(&mut self, aside: Option<CaptionOverride>) {
        match aside {
            Some(aside) => self.aside.show(aside, aside.reading_time),
            None => self.aside = Pacer::default(),
        }
    }

    pub fn is_override_read(&self) -> bool {
        self.aside.is_read()
    }

    /// Marks the caption as read. Call this if its content was explained elsewhere while playback was paused.
    pub fn skip(&mut self) {
        self.pacer.skip();
    }

    /// The earlier captions, latest first.
    pub fn past(&self) -> impl Iterator<Item = &PastCaption> {
        self.past.iter().rev()
    }

    /// Forgets the current caption. Call this after the playhead was moved.
    pub fn on_seek(&mut self) {
        self.dismiss_caption();
        let (past, known) = (std::mem::take(&mut self.past), std::mem::take(&mut self.read_kinds));
        *self = Narrator { past, read_kinds: known, fixed: self.fixed, ..Narrator::default() };
    }

    /// Forgets which kinds of caption the user has read, so that each gets its full reading time again. Call this when another run is
    /// played.
    pub fn reset_reading_history(&mut self) {
        self.read_kinds.clear();
    }

    /// Remembers the caption once its reading time is over.
    fn note_read(&mut self) {
        let Some(shown) = self.pacer.caption() else { return };
        let is_read = self.pacer.is_read();
        if is_read && !self.read_kinds.contains(&kind(shown)) {
            self.read_kinds.push(kind(shown));
        }
        if let Some((Journey { records: JourneyRecords::Followed(told), step, .. }, (followed, read))) =
            shown.journey().zip(self.followed.as_mut())
            && told == followed
            && (is_read || !self.blocks_playback)
            && !read.contains(step)
        {
            read.push(step.clone());
        }
    }

    /// Removes the current caption. If it explains a fact, it is added to the past captions.
    fn dismiss_caption(&mut self) {
        let shown = std::mem::take(&mut self.pacer).caption().cloned();
        self.last_true = None;
        let Some((caption, entry)) = shown.zip(self.explains.take()) else { return };
        // After a rewind, the same fact may have been captioned twice.
        self.past.retain(|past| !Rc::ptr_eq(&past.entry, &entry));
        let place = self.past.partition_point(|past| past.entry.step <= entry.step);
        self.past.insert(place, PastCaption { caption, entry });
        if self.past.len() > MAX_PAST_CAPTIONS {
            self.past.pop_front();
        }
    }

    /// Reads the facts since the last call. After a seek, only recent facts count.
    fn read_facts(&mut self, player: &Player) {
        let (lab, facts) = (&player.lab, player.lab.facts());
        let next = self.cursor.next_unread(facts).filter(|_| self.pacer.caption().is_some());
        let is_recent = |entry: &Rc<TraceEntry>| lab.now() - entry.at <= MAX_PENDING_FACT_AGE;
        self.pending_facts.retain(|entry| next.is_some() && is_recent(entry));
        self.followed.take_if(|_| next.is_none());
        // Facts from the scenario's setup get no captions.
        let last_of_setup = player.setup_len().checked_sub(1).and_then(|last| lab.commands().get(last));
        let is_after_setup = |entry: &TraceEntry| {
            last_of_setup.is_none_or(|last| entry.step > last.step || entry.step == last.step && entry.cause == TraceCause::Command)
        };
        let first = next.unwrap_or(0).max(facts.next_number().saturating_sub(MAX_FACTS_READ));
        for (_, entry) in facts.since(first).filter(|(_, entry)| is_after_setup(entry)) {
            let is_seen = next.is_some() || is_recent(entry);
            if let Some(followed) = record_to_follow(lab.world(), entry) {
                (self.followed, self.last_true) = (Some((followed, Vec::new())), None);
            }
            match &entry.fact {
                Fact::RecordAcknowledged { record, .. } | Fact::RecordFailed { record, .. } if !is_seen => {
                    self.followed.take_if(|(followed, _)| followed.id == *record);
                }
                fact if is_seen && (is_cluster_change(fact) || matches!(fact, Fact::ProduceRefused { .. })) => {
                    self.pending_facts.push(entry.clone())
                }
                _ => {}
            }
        }
        self.cursor = FactCursor::after(facts);
    }

    /// Returns the pending fact with the highest priority, and its caption. On a tie, a fact about the followed record's partition wins.
    fn next_explanation(&self, world: &World, view: &ClusterView, journey: Option<&Journey>) -> Option<(Rc<TraceEntry>, Caption)> {
        let explained = |entry: &Rc<TraceEntry>| {
            Some((entry.clone(), caption::caption_for_fact(world, view, &self.pending_facts, entry)?.refreshed(world, view)?))
        };
        let concerns = |entry: &TraceEntry| journey.is_some_and(|journey| entry.fact.partition() == Some(&journey.partition));
        // Skip refusals in the followed record's partition: the record's own caption already reports them.
        let all = self.pending_facts.iter().rev().filter(|entry| !(concerns(entry) && matches!(entry.fact, Fact::ProduceRefused { .. })));
        all.filter_map(explained).max_by_key(|(entry, caption)| (caption.priority(), concerns(entry)))
    }

    /// Drops the pending facts that `caption` already explains. These are facts from the same simulation step or with the same kind of
    /// caption. Facts caused directly by another command are kept.
    fn drop_covered_facts(&mut self, world: &World, view: &ClusterView, entry: &Rc<TraceEntry>, caption: &Caption) {
        let all = std::mem::take(&mut self.pending_facts);
        let is_told = |news: &Rc<TraceEntry>| {
            let is_same = |other: Caption| kind(&other) == kind(caption);
            let comes_with = || news.step == entry.step || caption::caption_for_fact(world, view, &all, news).is_some_and(is_same);
            Rc::ptr_eq(news, entry) || news.cause != TraceCause::Command && comes_with()
        };
        self.pending_facts = all.iter().filter(|news| !is_told(news)).cloned().collect();
    }
}

/// The record to follow, if the fact reports a manually sent record.
fn record_to_follow(world: &World, entry: &TraceEntry) -> Option<FollowedRecord> {
    let Fact::RecordSent { record, key, .. } = &entry.fact else { return None };
    world.is_sent_manually(*record).then(|| FollowedRecord { id: *record, key: key.clone() })
}

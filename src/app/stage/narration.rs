//! The state of the caption below the scene, which says what is happening and why. The user can page back through recent captions.

use crate::app::act::Selected;
use crate::app::browser::matches_media;
use crate::app::ui::set_if_changed;
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::Lab;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::why::WhyTarget;
use kafka_playground::ledger::OffsetAndEpoch;
use kafka_playground::scene::caption::Caption;
use kafka_playground::scene::narrator::{CaptionOverride, Narrator, PastCaption};
use kafka_playground::scene::space_time;
use kafka_playground::scene::view::ClusterView;
use kafka_playground::sim::Micros;
use kafka_playground::text::{self, Lang, Rich};
use std::rc::Rc;
use web_sys::Element;
use yew::NodeRef;

/// The user's position in the history of captions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct CaptionHistory {
    pub(crate) count: usize,
    /// How many captions back the user has paged. 0 is the current caption.
    pub(crate) back: usize,
    /// The instant that the displayed caption describes, while the user is viewing an earlier caption.
    pub(crate) at: Micros,
}

#[derive(Default)]
pub(crate) struct Narration {
    pub(crate) narrator: Narrator,
    pub(crate) headline: Rc<Rich>,
    pub(crate) because: Rc<Rich>,
    /// The target of the "Why?" button beside the caption.
    pub(crate) why: Option<WhyTarget>,
    /// The acknowledged record that survived a failover. `None` unless the current caption is about such a record.
    pub(crate) survivor: Option<(TopicPartition, OffsetAndEpoch)>,
    pub(crate) earlier: CaptionHistory,
    /// The caption element.
    pub(crate) place: NodeRef,
    /// Whether the run belongs to a question, in which case captions suggest no actions.
    pub(crate) is_question: bool,
    /// Whether the caption only says that nothing is happening.
    pub(crate) is_idle: bool,
    /// The subject of the most recent caption that was about a failure or about a record that the user sent.
    pub(crate) subject: Option<Selected>,
}

impl Narration {
    /// Called after a seek, so that the next caption is shown immediately.
    pub(crate) fn on_seek(&mut self) {
        self.narrator.on_seek();
        self.earlier = CaptionHistory::default();
    }

    /// Goes back by `back` captions and shows that caption. 0 returns to the current caption.
    pub(crate) fn show_earlier(&mut self, back: usize) {
        self.earlier.back = back;
        self.narrator.set_override(None);
    }

    /// Chooses the caption for the current instant.
    pub(crate) fn refresh(&mut self, lang: Lang, player: &Player, cluster: &ClusterView) {
        // Hold the caption while it is hovered or focused: the user is reading it or about to click "Why?". Questions are exempt, because
        // they focus the caption themselves.
        self.narrator.is_held = !self.is_question
            && matches_media("(hover: hover)")
            && self.place.cast::<Element>().is_some_and(|place| place.matches(":is(:hover, :focus-within)").unwrap_or(false));
        let present = self.narrator.refresh(player, cluster, &|caption| text::caption_reading_time(lang, caption));
        self.subject = match space_time::subject_for_caption(player.lab.world(), &present) {
            Some(WhyTarget::Record(partition, position)) => Some(Selected::Record(partition, position)),
            Some(WhyTarget::Partition(partition)) => Some(Selected::Partition(partition)),
            Some(question) => Some(Selected::Why(question)),
            None => self.subject.take(),
        };
        self.survivor = match &present {
            Caption::Elected { partition, failover: Some(failover), .. } if failover.lost == 0 && self.earlier.back == 0 => {
                failover.kept.map(|position| (partition.clone(), position))
            }
            _ => None,
        };
        let caption = self.earlier_caption(lang, player).unwrap_or(present);
        (self.why, self.is_idle) = (caption.why_target(), caption.is_idle());
        let (headline, because) = text::describe_caption(lang, &caption, !self.is_question);
        self.set_caption(headline, because);
    }

    /// Returns the earlier caption that the user paged back to, if any. During playback, that caption expires once the user has had time to
    /// read it.
    fn earlier_caption(&mut self, lang: Lang, player: &Player) -> Option<Caption> {
        let happened: Vec<&PastCaption> = self.narrator.past().filter(|past| has_happened(&player.lab, past)).collect();
        let (count, back) = (happened.len(), self.earlier.back);
        self.earlier = CaptionHistory { count, ..CaptionHistory::default() };
        let PastCaption { caption, entry } = (*happened.get(back.checked_sub(1)?)?).clone();
        self.narrator
            .set_override(Some(CaptionOverride { reading_time: text::caption_reading_time(lang, &caption).whole, last_true_at: entry.at }));
        if player.playing && self.narrator.is_override_read() {
            return None;
        }
        self.earlier = CaptionHistory { count, back, at: entry.at };
        Some(caption)
    }

    pub(crate) fn set_caption(&mut self, headline: Rich, because: Rich) {
        set_if_changed(&mut self.headline, headline);
        set_if_changed(&mut self.because, because);
    }

    /// Sets or clears a question's custom caption. `words` holds the text and the time until which it is shown. Playback allows reading
    /// time for this text instead of for the normal caption.
    pub(crate) fn set_question_caption(&mut self, lang: Lang, words: Option<(&Rich, Micros)>) {
        if self.earlier.back == 0 {
            self.narrator.set_override(
                words.map(|(words, last_true_at)| CaptionOverride { reading_time: text::reading_time(lang, words), last_true_at }),
            );
        }
    }
}

/// Whether a past caption belongs to this run and precedes the playhead.
fn has_happened(lab: &Lab, told: &PastCaption) -> bool {
    lab.facts().in_step(told.entry.step).any(|(_, entry)| Rc::ptr_eq(entry, &told.entry))
}

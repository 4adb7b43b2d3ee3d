//! The sentence under the scene: what happens now, and why. The last explanations can be read again.

use crate::app::act::Selected;
use crate::app::browser::prefers;
use crate::app::ui::set_if_changed;
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::Lab;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::why::Question;
use kafka_playground::scene::caption::Caption;
use kafka_playground::scene::narrator::{Aside, Narrator, PastCaption};
use kafka_playground::scene::space_time;
use kafka_playground::scene::view::ClusterView;
use kafka_playground::sim::Micros;
use kafka_playground::text::{self, Lang, Rich};
use kafka_playground::world::fate::OffsetAndEpoch;
use std::rc::Rc;
use web_sys::Element;
use yew::NodeRef;

/// Which explanations can be read again, and which one is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Earlier {
    pub(crate) count: usize,
    /// How many explanations back; 0: the present sentence.
    pub(crate) back: usize,
    /// When that happened.
    pub(crate) at: Micros,
}

#[derive(Default)]
pub(crate) struct Narration {
    pub(crate) narrator: Narrator,
    pub(crate) headline: Rc<Rich>,
    pub(crate) because: Rc<Rich>,
    /// What "Why?" beside it asks.
    pub(crate) why: Option<Question>,
    /// The acknowledged record that a fail-over did not lose, while the sentence speaks of it.
    pub(crate) survivor: Option<(TopicPartition, OffsetAndEpoch)>,
    pub(crate) earlier: Earlier,
    /// Where it stands.
    pub(crate) place: NodeRef,
    /// The run is a question's, so the sentence suggests nothing to do.
    pub(crate) is_question: bool,
    /// The visitor's record or the failure that was told last.
    pub(crate) subject: Option<Selected>,
}

impl Narration {
    /// The playhead was moved: the next sentence is shown at once.
    pub(crate) fn moved(&mut self) {
        self.narrator.moved();
        self.earlier = Earlier::default();
    }

    /// Shows the explanation so many back; 0: the present sentence again.
    pub(crate) fn reread(&mut self, back: usize) {
        self.earlier.back = back;
        self.narrator.set_aside(None);
    }

    /// Chooses the sentence of this instant.
    pub(crate) fn refresh(&mut self, lang: Lang, player: &Player, cluster: &ClusterView) {
        // The pointer is on a sentence while it is read, or before a click on "Why?". A question puts the focus there itself.
        self.narrator.is_held = !self.is_question
            && prefers("(hover: hover)")
            && self.place.cast::<Element>().is_some_and(|place| place.matches(":is(:hover, :focus-within)").unwrap_or(false));
        let present = self.narrator.refresh(player, cluster, &|caption| text::caption_time(lang, caption));
        self.subject = match space_time::subject_of(player.lab.world(), &present) {
            Some(Question::Record(partition, position)) => Some(Selected::Record(partition, position)),
            Some(Question::Partition(partition)) => Some(Selected::Partition(partition)),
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
        self.why = caption.question();
        let (headline, because) = text::caption(lang, &caption, !self.is_question);
        self.say(headline, because);
    }

    /// The earlier explanation that is asked for. Time waits until it is read, and then it gives way to the present one.
    fn earlier_caption(&mut self, lang: Lang, player: &Player) -> Option<Caption> {
        let happened: Vec<&PastCaption> = self.narrator.past().filter(|past| has_happened(&player.lab, past)).collect();
        let (count, back) = (happened.len(), self.earlier.back);
        self.earlier = Earlier { count, ..Earlier::default() };
        let PastCaption { caption, entry } = (*happened.get(back.checked_sub(1)?)?).clone();
        self.narrator.set_aside(Some(Aside { reading_time: text::caption_time(lang, &caption).whole, last_true_at: entry.at }));
        if player.playing && self.narrator.is_aside_read() {
            return None;
        }
        self.earlier = Earlier { count, back, at: entry.at };
        Some(caption)
    }

    pub(crate) fn say(&mut self, headline: Rich, because: Rich) {
        set_if_changed(&mut self.headline, headline);
        set_if_changed(&mut self.because, because);
    }

    /// A question shows `words` of its own until an instant, or none. Time waits for them instead of the sentence.
    pub(crate) fn recite(&mut self, lang: Lang, words: Option<(&Rich, Micros)>) {
        if self.earlier.back == 0 {
            self.narrator
                .set_aside(words.map(|(words, last_true_at)| Aside { reading_time: text::reading_time(lang, words), last_true_at }));
        }
    }
}

/// Whether an explanation is about this run and lies behind the playhead.
fn has_happened(lab: &Lab, told: &PastCaption) -> bool {
    lab.facts().of_step(told.entry.step).any(|(_, entry)| Rc::ptr_eq(entry, &told.entry))
}

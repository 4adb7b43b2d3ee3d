//! The sentence under the rack: what happens now, and why. The last explanations can be read again.

use crate::app::browser::prefers;
use crate::app::ui::set_if_changed;
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::Lab;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::why::Question;
use kafka_playground::scene::caption::{Caption, Narrator, PastCaption, Reading};
use kafka_playground::scene::flight::FlightView;
use kafka_playground::scene::view::ClusterView;
use kafka_playground::sim::{EPOCH, Micros};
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
    narrator: Narrator,
    pub(crate) headline: Rc<Rich>,
    pub(crate) because: Rc<Rich>,
    /// What "Why?" beside it asks.
    pub(crate) why: Option<Question>,
    /// The acknowledged record that a fail-over did not lose, while the sentence speaks of it.
    pub(crate) survivor: Option<(TopicPartition, OffsetAndEpoch)>,
    pub(crate) earlier: Earlier,
    /// Where it stands.
    pub(crate) place: NodeRef,
    /// For how long the sentence of a question has been there, or one that is read again.
    read: (Rich, Micros),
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
        self.read = Default::default();
    }

    /// Chooses the sentence of this instant, `passed` real microseconds after the last one.
    pub(crate) fn refresh(
        &mut self,
        lang: Lang,
        player: &Player,
        (cluster, flights): (&ClusterView, &[FlightView]),
        rate: u64,
        passed: i64,
    ) {
        let lab = &player.lab;
        self.survivor = None;
        if self.shows_earlier(lang, player, passed) {
            return;
        }
        // What made the opening scene was lived before anybody looked.
        let opened_at = player.opening().checked_sub(1).and_then(|last| lab.commands().get(last)).map_or(EPOCH, |last| last.when.at);
        let latest = lab.facts().latest().take_while(|entry| entry.at >= opened_at);
        // Whoever points at a sentence reads it, or is about to press "Why?".
        self.narrator.is_held = prefers("(hover: hover)")
            && self.place.cast::<Element>().is_some_and(|place| place.matches(":is(:hover, :focus-within)").unwrap_or(false));
        let reading = |caption: &Caption| -> Reading { text::caption_time(lang, caption) };
        let caption = self.narrator.say(lab.world(), (cluster, flights), latest, (rate, passed), &reading).clone();
        if let Caption::Elected { partition, failover: Some(failover), .. } = &caption
            && failover.lost == 0
        {
            self.survivor = failover.kept.map(|position| (partition.clone(), position));
        }
        self.tell(lang, &caption);
    }

    /// Shows an earlier explanation, if one is asked for; while time runs, until it can have been read.
    fn shows_earlier(&mut self, lang: Lang, player: &Player, passed: i64) -> bool {
        let happened: Vec<&PastCaption> = self.narrator.told().filter(|told| has_happened(&player.lab, told)).collect();
        let (count, back) = (happened.len(), self.earlier.back);
        let told = back.checked_sub(1).and_then(|back| happened.get(back)).map(|told| (told.caption.clone(), told.entry.at));
        self.earlier = Earlier { count, ..Earlier::default() };
        let Some((caption, at)) = told else { return false };
        self.read.1 += passed;
        if player.playing && self.read.1 >= text::caption_time(lang, &caption).whole {
            return false;
        }
        self.earlier = Earlier { count, back, at };
        self.tell(lang, &caption);
        true
    }

    fn tell(&mut self, lang: Lang, caption: &Caption) {
        self.why = caption.question();
        let (headline, because) = text::caption(lang, caption);
        self.say(headline, because);
    }

    pub(crate) fn say(&mut self, headline: Rich, because: Rich) {
        set_if_changed(&mut self.headline, headline);
        set_if_changed(&mut self.because, because);
    }

    /// A question said the same while time stood still.
    pub(crate) fn was_read(&mut self) {
        self.narrator.was_read();
    }

    /// Whether time should stand nearly still, so that what is on the screen can be read: a question's own `words`, or else the present sentence.
    pub(crate) fn needs_time(&mut self, lang: Lang, words: Option<&Rich>, passed: i64) -> bool {
        let Some(words) = words else { return self.earlier.back > 0 || self.narrator.needs_time() };
        if self.read.0 != *words {
            self.read = (words.clone(), 0);
        }
        self.read.1 += passed;
        self.read.1 < text::reading_time(lang, words)
    }
}

/// Whether an explanation is about this run and lies behind the playhead.
fn has_happened(lab: &Lab, told: &PastCaption) -> bool {
    lab.facts().of_step(told.entry.step).any(|(_, entry)| Rc::ptr_eq(entry, &told.entry))
}

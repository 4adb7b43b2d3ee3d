//! The situations that a figure's caption can describe, and how a caption is filled in from a story's wording.

use crate::kafka::record::RecordId;
use crate::question::Wording;
use crate::text::{Rich, fill_template};
use std::rc::Rc;
use strum::{EnumIter, IntoStaticStr};

/// A situation that a figure detects in its run. The caption's key in the story's wording is the variant's name in lower case. Without a
/// text for that key, no caption is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum CaptionTrigger {
    // ---- the stages of the user's record (each caption is shown while the record travels towards that stage)
    /// The producer has chosen the record's partition.
    Sent,
    /// The leader appends the record.
    Appended,
    /// Every follower that is not fenced fetches the record.
    Copied,
    /// The high watermark passes the record.
    Committed,
    /// The producer has its ack, and every consumer of the partition has read the record.
    Delivered,
    /// The producer gives up on the record.
    Failed,

    // ---- how the records were partitioned, if one button press sent several
    /// All records are in one partition.
    Together,
    /// Each record is in a different partition.
    Apart,
    /// Some records share a partition, but not all.
    Split,

    // ---- why the record is delayed
    /// The producer has not reached the leader yet. This caption is shown only if no other caption applies.
    Searching,
    /// The record needs a broker that is off.
    Waiting,
    /// The record needs a broker that is starting.
    Delayed,
    /// The record needs a broker that runs again, but is not in sync yet.
    Lagging,
    /// Fewer of the brokers with the record's partition are on than `min.insync.replicas` demands.
    Refused,

    // ---- brokers
    /// A broker is off, and the controller has not fenced it yet.
    Silent,
    /// A running broker takes a partition over.
    Elected,
    /// The controller fences a broker that is switched off. The broker was not the leader of any partition.
    Fenced,
    /// A broker is switched off and has already been fenced.
    Down,
    /// A partition has no leader, and a broker is off.
    Offline,
    /// A broker is on, but doesn't serve requests yet.
    Starting,
    /// A broker runs again, but is not in sync yet.
    Behind,
    /// A broker is back in the ISR of all its partitions. It has every committed record, but may lack newer ones.
    Synced,
}

impl CaptionTrigger {
    pub fn key(self) -> &'static str {
        self.into()
    }

    /// The placeholders that the trigger's text may use.
    pub(super) fn placeholders(self) -> &'static [&'static str] {
        use CaptionTrigger::*;
        match self {
            Sent | Refused => &["key", "partition"],
            Appended | Copied | Committed | Delivered => &["key", "partition", "offset", "broker"],
            Failed | Searching | Waiting => &["key"],
            Delayed | Lagging => &["key", "broker"],
            Together | Offline => &["partition"],
            Apart | Split => &[],
            Elected => &["partition", "broker"],
            Silent | Fenced | Down | Starting | Behind | Synced => &["broker"],
        }
    }
}

/// The record, partition and broker that a caption names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CaptionSubject {
    pub record: Option<RecordId>,
    pub key: Option<Rc<str>>,
    pub partition: Option<i32>,
    pub offset: Option<i64>,
    /// The broker that the caption names. For a record in flight, this is the leader of the record's partition.
    pub broker: Option<i32>,
}

/// The content of a figure's caption, independent of language.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FigureCaption {
    /// The text under this key: `start`, `why`, or a key given by `say` in the scenario.
    Text(String),
    /// The question posed by an `ask` line in the scenario.
    Ask,
    Moment(CaptionTrigger, CaptionSubject),
    /// The story has no text for the current state.
    Blank,
}

/// A caption's text, split into its first sentence and the rest.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sentences(pub Rich, pub Rich);

impl FigureCaption {
    /// Looks up the caption's text, preferring `KEY.CHOICE` to `KEY`, and fills in its placeholders. Empty if there is no text.
    pub fn sentences(&self, words: &Wording, choice: &str) -> Sentences {
        let key = match self {
            FigureCaption::Text(key) => key,
            FigureCaption::Ask => "ask",
            FigureCaption::Moment(moment, _) => moment.key(),
            FigureCaption::Blank => return Sentences::default(),
        };
        let mut text = lookup(words, key, choice).unwrap_or_default().to_markdown();
        if let FigureCaption::Moment(_, CaptionSubject { key, partition, offset, broker, .. }) = self {
            let numbers = [("{partition}", partition.map(i64::from)), ("{offset}", *offset), ("{broker}", broker.map(i64::from))];
            for (placeholder, number) in numbers {
                text = text.replace(placeholder, &number.unwrap_or(-1).to_string());
            }
            text = text.replace("{key}", key.as_deref().unwrap_or("–"));
        }
        Sentences::split(&text)
    }
}

pub(super) fn lookup(words: &Wording, key: &str, choice: &str) -> Option<Rich> {
    words.get(&format!("{key}.{choice}")).or_else(|| words.get(key))
}

impl Sentences {
    /// Splits a text with `**` and backtick markup after its first sentence.
    pub fn split(text: &str) -> Sentences {
        let text = text.replace('\'', "’");
        let is_end = |at: &usize| {
            let (before, after) = text.split_at(*at);
            // In Korean a sentence continues after a quoted question.
            let ends_quote =
                before.ends_with(".”") || before.ends_with("?”") && after.trim_start().starts_with(|c: char| c.is_ascii_uppercase());
            (before.ends_with(['.', '?', '!']) || ends_quote) && before.matches("**").count() % 2 == 0
        };
        let end = text.match_indices(' ').map(|(at, _)| at).find(is_end).unwrap_or(text.len());
        Sentences(fill_template(&text[..end], &[]), fill_template(text[end..].trim_start(), &[]))
    }

    /// Both parts as one text.
    pub fn joined(&self) -> Rich {
        Rich::join_sentences([self.0.clone(), self.1.clone()])
    }
}

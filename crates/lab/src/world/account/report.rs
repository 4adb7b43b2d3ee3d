//! What an account says: how it went for each client and each partition.

use super::lane::Lane;
use crate::kafka::record::TopicPartition;
use crate::sim::{Micros, NodeId, SortedMap};
use std::rc::Rc;

/// Somebody who writes or reads. The members of a group read as one, and each for itself.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Client {
    Producer(NodeId),
    Group(Rc<str>),
    Consumer(NodeId),
}

/// A time in which a client waited.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    /// `None` while a record has no partition, because its producer knows no metadata.
    pub partition: Option<TopicPartition>,
    pub from: Micros,
    pub to: Micros,
}

impl Wait {
    pub fn lasts(&self) -> Micros {
        self.to - self.from
    }
}

/// Records that a group read again, although nobody had asked for that: they were not committed in between.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Again {
    pub partition: TopicPartition,
    pub first: i64,
    pub last: i64,
    pub before: NodeId,
    pub before_at: Micros,
    pub by: NodeId,
    pub at: Micros,
    /// Whether the partition was its own then. A member that was paused reads on until it hears of its loss.
    pub is_owner: bool,
    /// The fact that says so, by its number in the run.
    pub fact: u64,
}

/// The worst case of something that went wrong: what it was about, and when.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Case {
    pub partition: TopicPartition,
    /// The first record concerned, or -1 if it is about the partition as a whole.
    pub offset: i64,
    /// Who read it, or should have.
    pub reader: Option<Client>,
    pub from: Micros,
    pub to: Micros,
    /// The fact that says so, by its number in the run.
    pub fact: Option<u64>,
}

impl Case {
    pub fn lasts(&self) -> Micros {
        self.to - self.from
    }

    /// When it was at its worst: something that lasts, just before it ends.
    pub fn at(&self) -> Micros {
        if self.from < self.to { self.to - 1 } else { self.to }
    }

    /// Keeps the one that came first.
    pub(super) fn keep_first(known: &mut Option<Case>, new: Case) {
        if known.as_ref().is_none_or(|known| new.to < known.to) {
            *known = Some(new);
        }
    }

    /// Keeps the one that lasts longest.
    pub(super) fn keep_longest(known: &mut Option<Case>, new: Case) {
        if new.lasts() > known.as_ref().map_or(0, Case::lasts) {
            *known = Some(new);
        }
    }
}

/// The worst of each kind, over all partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Worst {
    /// The first acknowledged record that is gone, and when it went.
    pub lost: Option<Case>,
    /// The first record that was read and is gone, and when it went.
    pub lost_after_read: Option<Case>,
    /// The record behind the first hole, and when the missing one was given up.
    pub hole: Option<Case>,
    /// The first record that was stored once more.
    pub stored_twice: Option<Case>,
    /// The first record that came behind a later one.
    pub out_of_order: Option<Case>,
    /// The longest time from storing a record until a group, or a consumer without one, had read it.
    pub unread: Option<Case>,
    /// The longest time that a partition was offline.
    pub offline: Option<Case>,
    /// The most that was read twice at once.
    pub read_twice: Option<Again>,
}

/// An error that a client got.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seen {
    pub error: &'static str,
    pub client: Rc<str>,
    pub count: u64,
}

/// What a client, or all clients of a partition, went through.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// The longest that a record waited for its ack, or for its producer to give it up.
    pub unanswered: Option<Wait>,
    /// The longest time in which nothing was read although there was something to read.
    pub unread: Option<Wait>,
    pub acknowledged: u64,
    /// Records that were sent with acks=0.
    pub unasked: u64,
    pub read: u64,
    /// Attempts to write that were refused or got no answer, and were made again: records by error.
    pub retried: SortedMap<&'static str, u64>,
    /// Errors that the application got.
    pub errors: SortedMap<&'static str, u64>,
    /// Records that the producer gave up.
    pub given_up: u64,
    /// Acknowledged records that are gone.
    pub lost: u64,
    /// Records that a consumer has read, and that are gone.
    pub lost_after_read: u64,
    /// Records that were given up and never stored, while a later one with their key was acknowledged.
    pub holes: u64,
    /// Records that were stored once more, because a producer sent them again.
    pub stored_twice: u64,
    pub read_twice: u64,
    /// Records that are still without an answer.
    pub open: u64,
    /// Of a producer, records that a log has behind later ones; of a reader, those it read after a later one with the same key.
    pub out_of_order: u64,
    /// The latest of what was read twice.
    pub again: Option<Again>,
}

impl Tally {
    pub(super) fn add(counts: &mut SortedMap<&'static str, u64>, error: &'static str, count: u64) {
        *counts.entry(error).or_default() += count;
    }
}

/// Keeps the longest wait.
pub(super) fn longest(known: &mut Option<Wait>, partition: Option<&TopicPartition>, from: Micros, to: Micros) {
    if from < to && known.as_ref().is_none_or(|wait| wait.lasts() < to - from) {
        *known = Some(Wait { partition: partition.cloned(), from, to });
    }
}

/// How a stretch of a run went.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    pub since: Micros,
    pub until: Micros,
    /// Producers, groups, and consumers, in this order.
    pub clients: Vec<ClientReport>,
    pub partitions: Vec<(TopicPartition, Tally)>,
    /// Partitions without a leader in the end.
    pub offline: Vec<TopicPartition>,
    /// The longest time in which no broker led a partition, from the death or resignation of one leader until the next took over.
    pub leaderless: Micros,
    /// Brokers whose session ended because they were silent.
    pub expired: Vec<i32>,
    /// Whether a host lost power or a link was cut: nobody is told of that.
    pub is_untold: bool,
    pub worst: Worst,
    /// By error, then by client.
    pub errors: Vec<Seen>,
    pub acks: Lane,
    pub reads: Lane,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientReport {
    pub client: Client,
    pub name: Rc<str>,
    /// Whether it reads for a group, which has a report of its own.
    pub is_member: bool,
    pub tally: Tally,
}

impl Report {
    pub fn client(&self, client: &Client) -> Option<&Tally> {
        self.clients.iter().find(|report| report.client == *client).map(|report| &report.tally)
    }

    pub fn partition(&self, partition: &TopicPartition) -> Option<&Tally> {
        self.partitions.iter().find(|(other, _)| other == partition).map(|(_, tally)| tally)
    }

    /// Producers, groups, and consumers that read for themselves: what they went through adds up to everything.
    pub fn independent(&self) -> impl Iterator<Item = &ClientReport> {
        self.clients.iter().filter(|report| !report.is_member)
    }

    /// How many acknowledged records are gone.
    pub fn lost(&self) -> u64 {
        self.all(|tally| tally.lost)
    }

    /// A count over all partitions.
    pub fn all(&self, count: impl Fn(&Tally) -> u64) -> u64 {
        self.partitions.iter().map(|(_, tally)| count(tally)).sum()
    }
}

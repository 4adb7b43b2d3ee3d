//! The report that `ClientAccounting` produces: the statistics of each client and each partition.

use super::lane::ActivityTimeline;
use crate::kafka::record::TopicPartition;
use crate::sim::{Micros, NodeId, SortedMap};
use std::rc::Rc;

/// A producer, group or consumer in a report. A group member's reads count both for the group and for the member.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReportedClient {
    Producer(NodeId),
    Group(Rc<str>),
    Consumer(NodeId),
}

/// An interval during which a client waited.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientWait {
    /// The partition that the client waited on. `None` if the producer has no metadata yet, and so has not chosen a partition.
    pub partition: Option<TopicPartition>,
    pub from: Micros,
    pub to: Micros,
}

impl ClientWait {
    pub fn duration(&self) -> Micros {
        self.to - self.from
    }
}

/// Records that a group read a second time because their offsets were not committed after the first read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reread {
    pub partition: TopicPartition,
    pub first: i64,
    pub last: i64,
    pub previous_reader: NodeId,
    pub previous_read_at: Micros,
    pub reader: NodeId,
    pub at: Micros,
    /// Whether the consumer owned the partition when it reread the records. This can be false, because a paused member keeps reading until
    /// it learns that it lost the partition.
    pub is_owner: bool,
    /// The number of the fact that reports the second read.
    pub fact: u64,
}

/// The worst instance of one kind of problem: the affected record or partition, and the time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WorstCase {
    pub partition: TopicPartition,
    /// The offset of the first affected record, or -1 if the whole partition is affected.
    pub offset: i64,
    /// The client that read the record, or should have read it.
    pub reader: Option<ReportedClient>,
    pub from: Micros,
    pub to: Micros,
    /// The number of the fact that shows the problem.
    pub(crate) fact: Option<u64>,
}

impl WorstCase {
    pub fn duration(&self) -> Micros {
        self.to - self.from
    }

    /// The instant at which the problem was worst. For an interval, this is just before its end.
    pub fn at(&self) -> Micros {
        if self.from < self.to { self.to - 1 } else { self.to }
    }

    /// Keeps whichever of `known` and `new` ended first.
    pub(super) fn keep_first(known: &mut Option<WorstCase>, new: WorstCase) {
        if known.as_ref().is_none_or(|known| new.to < known.to) {
            *known = Some(new);
        }
    }

    /// Keeps whichever of `known` and `new` lasted longer.
    pub(super) fn keep_longest(known: &mut Option<WorstCase>, new: WorstCase) {
        if new.duration() > known.as_ref().map_or(0, WorstCase::duration) {
            *known = Some(new);
        }
    }
}

/// The worst instance of each kind of problem, over all partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WorstCases {
    /// The first acknowledged record that was lost, with the time of the loss.
    pub(crate) lost: Option<WorstCase>,
    /// The first record that was lost after being read, with the time of the loss.
    pub(crate) lost_after_read: Option<WorstCase>,
    /// The first hole: a record that was acknowledged although an earlier record with the same key failed. The time is that of the failure.
    pub(crate) hole: Option<WorstCase>,
    /// The first record that was stored a second time.
    pub(crate) stored_twice: Option<WorstCase>,
    /// The first record that was stored or read out of order.
    pub(crate) out_of_order: Option<WorstCase>,
    /// The longest delay between storing a record and reading it. Each group and each standalone consumer counts as a reader.
    pub(crate) unread: Option<WorstCase>,
    /// The longest time that a partition was offline.
    pub(crate) offline: Option<WorstCase>,
    /// The largest range of records that was read twice.
    pub(crate) read_twice: Option<Reread>,
}

/// How often a client received an error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientErrorCount {
    pub error: &'static str,
    pub client: Rc<str>,
    pub count: u64,
}

/// The statistics of one client, or of all clients of one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClientStats {
    /// The longest time that a record waited for its ack or its failure.
    pub longest_ack_wait: Option<ClientWait>,
    /// The longest time in which nothing was read although records were available.
    pub unread: Option<ClientWait>,
    pub acknowledged: u64,
    /// Records that were sent with acks=0.
    pub sent_without_ack: u64,
    pub read: u64,
    /// The number of retried records, by error. A record is retried after a rejection or a missing response.
    pub retried: SortedMap<&'static str, u64>,
    /// The errors reported to the application, with their counts.
    pub errors: SortedMap<&'static str, u64>,
    /// Records that the producer reported as failed.
    pub given_up: u64,
    /// Acknowledged records that were lost.
    pub lost: u64,
    /// Records that were lost after a consumer had read them.
    pub(crate) lost_after_read: u64,
    /// Records that failed and were never stored, although a later record with the same key was acknowledged.
    pub(crate) holes: u64,
    /// Records that were stored a second time because a producer retried.
    pub stored_twice: u64,
    pub read_twice: u64,
    /// Records that have been neither acknowledged nor failed yet.
    pub unacked: u64,
    /// For a producer, the records stored after later ones. For a reader, the records read after a later one with the same key.
    pub out_of_order: u64,
    /// The most recent range of records that was read twice.
    pub last_reread: Option<Reread>,
}

impl ClientStats {
    pub(super) fn add(counts: &mut SortedMap<&'static str, u64>, error: &'static str, count: u64) {
        *counts.entry(error).or_default() += count;
    }
}

pub(super) fn keep_longest_wait(known: &mut Option<ClientWait>, partition: Option<&TopicPartition>, from: Micros, to: Micros) {
    if from < to && known.as_ref().is_none_or(|wait| wait.duration() < to - from) {
        *known = Some(ClientWait { partition: partition.cloned(), from, to });
    }
}

/// The client impact over an interval of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClientImpactReport {
    pub since: Micros,
    pub until: Micros,
    /// Producers, groups, and consumers, in this order.
    pub clients: Vec<ClientReport>,
    pub partitions: Vec<(TopicPartition, ClientStats)>,
    /// The partitions without a leader at the end of the interval.
    pub offline: Vec<TopicPartition>,
    /// The longest time that any partition had no leader. It is measured from the death or resignation of one leader until the next took
    /// over.
    pub leaderless: Micros,
    /// The brokers whose session timed out.
    pub expired: Vec<i32>,
    /// Whether a host lost power or a link was cut. Peers are not notified of such a failure.
    pub has_silent_failure: bool,
    pub(crate) worst: WorstCases,
    /// Sorted by error, then by client.
    pub errors: Vec<ClientErrorCount>,
    pub acks: ActivityTimeline,
    pub reads: ActivityTimeline,
}

/// The statistics of one producer, group or consumer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientReport {
    pub client: ReportedClient,
    pub name: Rc<str>,
    /// Whether the client is a member of a group. The group has a separate report.
    pub(crate) is_member: bool,
    pub tally: ClientStats,
}

impl ClientImpactReport {
    pub fn client(&self, client: &ReportedClient) -> Option<&ClientStats> {
        self.clients.iter().find(|report| report.client == *client).map(|report| &report.tally)
    }

    pub fn partition(&self, partition: &TopicPartition) -> Option<&ClientStats> {
        self.partitions.iter().find(|(other, _)| other == partition).map(|(_, tally)| tally)
    }

    /// The reports of all clients except group members: producers, groups and standalone consumers. Summing their statistics counts nothing
    /// twice.
    pub fn top_level_clients(&self) -> impl Iterator<Item = &ClientReport> {
        self.clients.iter().filter(|report| !report.is_member)
    }

    /// The number of acknowledged records that were lost.
    pub fn lost_count(&self) -> u64 {
        self.total(|tally| tally.lost)
    }

    /// The sum of `count` over all partitions.
    pub fn total(&self, count: impl Fn(&ClientStats) -> u64) -> u64 {
        self.partitions.iter().map(|(_, tally)| count(tally)).sum()
    }
}

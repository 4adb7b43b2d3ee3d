//! What the clients of a run have experienced: the statistics of each client and each partition.

use super::history::Flaw;
use super::timeline::ActivityTimeline;
use super::verdict::{Harm, Witness};
use crate::kafka::protocol::Api;
use crate::kafka::record::TopicPartition;
use crate::ledger::OffsetAndEpoch;
use crate::sim::{Micros, NodeId, SortedMap};
use std::collections::BTreeMap;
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
    /// Whether the client was still waiting at the end of the report.
    pub is_ongoing: bool,
}

impl ClientWait {
    /// Replaces `known` if this wait is longer, or as long and still ongoing.
    pub(super) fn keep_if_longest(&self, known: &mut Option<ClientWait>) {
        let rank = |wait: &ClientWait| (wait.duration(), wait.is_ongoing);
        if self.duration() > 0 && known.as_ref().is_none_or(|known| rank(known) < rank(self)) {
            *known = Some(self.clone());
        }
    }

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
    /// Whether the group had committed beyond the first record, and then resumed from an earlier offset.
    pub was_committed: bool,
    /// The number of the fact that reports the second read.
    pub fact: u64,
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
    /// The longest time in which records waited and none was acknowledged. With acks=0, a record waits only until it is sent.
    pub longest_ack_wait: Option<ClientWait>,
    /// For a producer that has written, the longest wait for the commit of a transaction or of its offsets.
    pub longest_commit_wait: Option<ClientWait>,
    /// The longest time in which nothing was read although records were available.
    pub unread: Option<ClientWait>,
    /// For a partition, the longest time in which clients could not reach a leader.
    pub longest_outage: Option<ClientWait>,
    /// Acknowledged records, without those of aborted transactions.
    pub acknowledged: u64,
    /// Records that were sent with acks=0.
    pub sent_without_ack: u64,
    /// Those of them that are not stored.
    pub missing_without_ack: u64,
    pub read: u64,
    /// The number of retried records, by error. A record is retried after a rejection or a missing response.
    pub retried: SortedMap<&'static str, u64>,
    /// The errors reported to the application, with their counts.
    pub errors: SortedMap<&'static str, u64>,
    /// Records that the producer reported as failed.
    pub given_up: u64,
    /// Acknowledged records that were lost.
    pub lost: u64,
    /// Records that a group, or a simulated consumer without one, passed without reading them.
    pub skipped: u64,
    /// Records that were stored a second time.
    pub stored_twice: u64,
    pub read_twice: u64,
    /// Records that have been neither acknowledged nor failed yet.
    pub unacked: u64,
    /// The records that a producer stored, or that a reader read, after a later one with the same key.
    pub out_of_order: u64,
    /// The most recent range of records that was read twice.
    pub last_reread: Option<Reread>,
}

/// The client impact over an interval of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClientImpactReport {
    pub since: Micros,
    pub until: Micros,
    /// Producers, groups, and consumers, in this order.
    pub clients: Vec<ClientReport>,
    pub partitions: Vec<(TopicPartition, ClientStats)>,
    /// The partitions in which clients cannot reach a leader at the end of the interval.
    pub offline: Vec<TopicPartition>,
    /// Each kind of harm, with the number of records and the first of them. For a wait, it is the longest, whatever was promised.
    pub(super) harms: BTreeMap<Harm, (u64, Witness)>,
    /// The distinct records that were acknowledged, and those that were read. Records of transactions count once they are committed.
    pub acknowledged: u64,
    pub read: u64,
    /// The acknowledged records of which it is not known whether they are stored.
    pub maybe_lost: u64,
    /// The records that groups have yet to read, except those that are on their way.
    pub unread: u64,
    /// The partitions that records were appended to.
    pub written_partitions: u64,
    pub has_external_clients: bool,
    /// Whether records of real clients were counted as one record because their keys and values are equal.
    pub has_merged_records: bool,
    /// Whether others were counted as distinct although they are equal.
    pub has_equal_records: bool,
    /// Whether a real client has fetched records again that it may have dropped.
    pub has_refetched: bool,
    /// The acknowledged records that a log has dropped, including those of topics that were deleted afterwards.
    pub lost: Vec<(TopicPartition, OffsetAndEpoch)>,
    /// The time and the number of the first fact of each fault that struck.
    pub(crate) faults: Vec<(Micros, u64)>,
    pub notes: Vec<Note>,
    /// Sorted by error, then by client.
    pub errors: Vec<ClientErrorCount>,
    pub acks: ActivityTimeline,
    pub reads: ActivityTimeline,
}

/// Something that breaks no promise, but that the reader of a report should know.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Note {
    /// The recording is not the whole run.
    Partial(Flaw),
    /// Brokers gave up writing this many records to dead-letter queues.
    DeadLettersFailed(u64),
    /// `kill` closed the connections of this external client. Its process went on.
    OnlyDisconnected(Rc<str>),
    /// An external client sent the same request this many times in a row.
    RepeatedRequest { client: Rc<str>, api: Api, count: u64 },
    /// Clients could not reach a leader of these partitions at the end.
    Offline(Vec<TopicPartition>),
    /// These partitions of internal topics have lost committed records.
    CoordinatorStateLost(Vec<TopicPartition>),
    /// These partitions of internal topics have records, and had no leader or no running in-sync replica at the end.
    CoordinatorStateOffline(Vec<TopicPartition>),
    /// The reassignment of these partitions had not finished.
    Reassigning(Vec<TopicPartition>),
    /// These configurations were set, and the simulation ignores them.
    NotSimulated(Vec<String>),
}

impl Note {
    /// Whether committed offsets or the state of transactions or share groups are lost or offline.
    pub fn is_about_coordinator(&self) -> bool {
        matches!(self, Note::CoordinatorStateLost(_) | Note::CoordinatorStateOffline(_))
    }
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
    /// The number of records that have this harm.
    pub fn count(&self, harm: Harm) -> u64 {
        self.harms.get(&harm).map_or(0, |(count, _)| *count)
    }

    /// The first case of a harm, or the longest of a wait.
    pub fn witness(&self, harm: Harm) -> Option<&Witness> {
        self.harms.get(&harm).map(|(_, witness)| witness)
    }

    /// The longest wait of this kind, or 0.
    pub fn longest(&self, wait: Harm) -> Micros {
        self.witness(wait).map_or(0, Witness::duration)
    }

    pub fn client(&self, client: &ReportedClient) -> Option<&ClientStats> {
        self.clients.iter().find(|report| report.client == *client).map(|report| &report.tally)
    }

    /// The name of a producer or consumer of the report.
    pub fn name(&self, node: NodeId) -> Rc<str> {
        let is_node = |it: &&ClientReport| [ReportedClient::Producer(node), ReportedClient::Consumer(node)].contains(&it.client);
        self.clients.iter().find(is_node).map(|client| client.name.clone()).unwrap_or_default()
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
        self.count(Harm::Lost) + self.count(Harm::Unstored) + self.count(Harm::LostInCompaction)
    }

    /// The number of faults that struck.
    pub fn fault_count(&self) -> usize {
        self.faults.len()
    }

    /// The sum of `count` over all partitions.
    pub fn total(&self, count: impl Fn(&ClientStats) -> u64) -> u64 {
        self.partitions.iter().map(|(_, tally)| count(tally)).sum()
    }
}

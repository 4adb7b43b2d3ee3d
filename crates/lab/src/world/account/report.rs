//! The report that `ClientAccounting` produces: the statistics of each client and each partition.

use super::finding::{Finding, Findings};
use super::history::FactAt;
use super::lane::ActivityTimeline;
use crate::kafka::protocol::Api;
use crate::kafka::record::TopicPartition;
use crate::ledger::OffsetAndEpoch;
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
    /// Whether the client was still waiting at the end of the report.
    pub is_ongoing: bool,
}

impl ClientWait {
    pub(super) fn new(partition: Option<&TopicPartition>, from: Micros, to: Micros) -> ClientWait {
        ClientWait { partition: partition.cloned(), from, to, is_ongoing: false }
    }

    pub(super) fn ongoing(self) -> ClientWait {
        ClientWait { is_ongoing: true, ..self }
    }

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
    /// The longest time without an ack. It goes on when the producer gives a record up, until a later record is acknowledged.
    /// With acks=0, a record waits only until it is sent.
    pub longest_ack_wait: Option<ClientWait>,
    /// For a producer that has written, the longest wait for the commit of a transaction or of its offsets.
    pub longest_commit_wait: Option<ClientWait>,
    /// The longest time in which nothing was read although records were available.
    pub unread: Option<ClientWait>,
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
    /// The partitions with records that a group or a consumer has not begun to read.
    pub unstarted: u64,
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

impl ClientStats {
    pub(super) fn add(counts: &mut SortedMap<&'static str, u64>, error: &'static str, count: u64) {
        *counts.entry(error).or_default() += count;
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
    /// The partitions in which clients cannot reach a leader at the end of the interval.
    pub offline: Vec<TopicPartition>,
    /// The brokers whose session timed out.
    pub expired: Vec<i32>,
    /// Whether a broker lost power, was paused, or was cut off from a client. Clients are not notified of such a failure.
    pub has_silent_failure: bool,
    pub findings: Findings,
    pub coverage: Coverage,
    /// The acknowledged records that were lost, including those of topics that were deleted afterwards.
    pub lost: Vec<(TopicPartition, OffsetAndEpoch)>,
    /// The largest range of records that was read twice.
    pub(crate) largest_reread: Option<Reread>,
    /// The first fact of each fault that struck.
    pub(crate) faults: Vec<FactAt>,
    pub notes: Vec<Note>,
    /// Sorted by error, then by client.
    pub errors: Vec<ClientErrorCount>,
    pub acks: ActivityTimeline,
    pub reads: ActivityTimeline,
}

/// How much a run gave the promises to check. A promise without any is not tested.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// The stored records, without lost ones and those of transactions that are not committed.
    pub stored: u64,
    /// Whether two of them have the same producer, partition and key, or may have.
    pub has_repeated_key: bool,
    /// Whether records of external clients were counted as one record because their keys and values are equal.
    pub has_merged_records: bool,
    /// The distinct records that were acknowledged, and those that were read. Records of transactions count once they are committed.
    pub acknowledged: u64,
    pub read: u64,
    /// The records of open or aborted transactions that were read. `read` does not include them.
    pub uncommitted_reads: u64,
    /// The partitions that records were appended to.
    pub written_partitions: u64,
    /// The partitions that were watched for a leader.
    pub partitions: u64,
    /// The distinct records that groups read, summed over the groups.
    pub read_by_groups: u64,
    /// The aborted records that a `read_committed` consumer came to.
    pub aborted_before_readers: u64,
    /// The input records whose offsets were committed in transactions.
    pub transactional_inputs: u64,
    /// The records that a pipeline has read beyond those.
    pub uncommitted_inputs: u64,
    /// The records that were stored in the last second and that a running group has yet to read, once for each group.
    pub in_flight_to_groups: u64,
    /// Whether an external client connected, and whether one wrote.
    pub has_external_clients: bool,
    pub has_external_writes: bool,
}

/// Something that breaks no promise, but that the reader of a report should know.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Note {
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
    /// The number of acknowledged records of which it is not known whether they are stored.
    pub fn maybe_lost_count(&self) -> u64 {
        Finding::LOSS_DOUBTS.iter().map(|doubt| self.findings.count(*doubt)).sum()
    }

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
        let others = [Finding::Discarded, Finding::AssumedStored, Finding::LostInCompaction];
        self.lost.len() as u64 + others.into_iter().map(|finding| self.findings.count(finding)).sum::<u64>()
    }

    /// The longest time in which clients could not reach a leader of some partition.
    pub fn leaderless(&self) -> Micros {
        self.findings.longest(Finding::Offline)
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

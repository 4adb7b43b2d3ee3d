//! Compares two runs: their metrics, and the facts that occur in only one of them. Timing alone is not a difference.

mod records;

use super::Lab;
use super::group_protocol::client_id_of;
use super::review::promises;
use super::why::is_informative;
use crate::cluster::trace::{TraceCause, TraceEntry};
use crate::cluster::{Cluster, FIRST_CLIENT};
use crate::judge::{Harm, Judgement, Note, Outcome, Recorder};
use crate::kafka::fact::{Fact, FactKind, FactSubject};
use crate::kafka::record::{TopicPartition, is_internal};
use crate::language::command::Promise;
use crate::sim::{Micros, NodeId, Origin, SECOND};
use crate::world::{World, canon};
use records::RecordIndex;
pub use records::ResentRecord;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;

/// Facts in the last `GRACE_DURATION` of a comparison are not reported as differences, because the other run may still produce them.
const GRACE_DURATION: Micros = SECOND;

/// One of two compared runs: `A` is the main run, and `B` is its twin or another recording.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Side {
    A,
    B,
}

impl Side {
    pub fn other(self) -> Side {
        if self == Side::A { Side::B } else { Side::A }
    }
}

/// The summary metrics by which two runs are compared.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RunMetrics {
    /// The promises that the run declares and breaks. The other metrics show what breaks a default promise.
    pub broken_promises: Vec<Promise>,
    /// The declared promises that are not tested.
    pub untested_promises: Vec<Promise>,
    /// As in the report, the records of a transaction count once it is committed.
    pub acknowledged: u64,
    pub read: u64,
    /// Acknowledged records that were lost.
    pub lost: u64,
    /// Acknowledged records whose loss the run can't rule out, for example because the failover is not over.
    pub maybe_lost: u64,
    /// Records that were sent with acks=0 and are not stored.
    pub missing_without_ack: u64,
    /// Records that a producer gave up on, and transactions that failed.
    pub failed: u64,
    /// The partitions of internal topics that have lost committed records.
    pub coordinator_losses: u64,
    /// Records that a group, or a consumer without one, passed without reading them.
    pub skipped: u64,
    /// Records that a reader has yet to read, except those that are on their way to it.
    pub unread: u64,
    pub stored_twice: u64,
    pub out_of_order: u64,
    /// Records that a group consumed more than once.
    pub read_twice: u64,
    /// Uncommitted records that a `read_committed` consumer read.
    pub aborted_reads: u64,
    /// Input records of a pipeline that took effect twice or not at all, and transactions with a wrong outcome.
    pub wrong_effects: u64,
    /// The faults that have not struck, and the commands that Kafka refused.
    pub unapplied: u64,
    /// The longest time for which a partition had no leader.
    pub leaderless: Micros,
    /// The longest time without an acknowledgement, of a record or of a commit.
    pub slowest_ack: Micros,
    /// The longest time for which a record waited for its reader, or 0 if that was less than a second.
    pub slowest_read: Micros,
}

impl RunMetrics {
    fn new(judgement: &Judgement, world: &World, promises: &[Promise]) -> RunMetrics {
        let (report, verdicts) = (judgement.report(), Vec::from_iter(promises.iter().map(|promise| judgement.verdict(promise))));
        let with_outcome = |outcome| verdicts.iter().filter(|verdict| verdict.outcome == outcome).map(|it| it.promise.clone()).collect();
        let count = |harms: &[Harm]| harms.iter().map(|harm| report.count(*harm)).sum::<u64>();
        let coordinator_losses = |note: &Note| if let Note::CoordinatorStateLost(partitions) = note { partitions.len() as u64 } else { 0 };
        let dead_letters = |note: &Note| if let Note::DeadLettersFailed(count) = note { *count } else { 0 };
        RunMetrics {
            broken_promises: with_outcome(Outcome::Broken),
            untested_promises: with_outcome(Outcome::NotTested),
            failed: count(&[Harm::WriteFailed, Harm::TransactionFailed]) + report.notes.iter().map(dead_letters).sum::<u64>(),
            coordinator_losses: report.notes.iter().map(coordinator_losses).sum(),
            unapplied: world.unapplied_commands().count() as u64,
            acknowledged: report.acknowledged,
            read: report.total(|tally| tally.read),
            lost: report.lost_count(),
            maybe_lost: report.maybe_lost,
            aborted_reads: report.count(Harm::AbortedRead),
            wrong_effects: count(&[Harm::EffectTwice, Harm::NoEffect, Harm::HalfCommitted, Harm::AbortUndone]),
            slowest_read: Some(report.longest(Harm::ReadDelay)).filter(|delay| *delay >= SECOND).unwrap_or(0),
            missing_without_ack: report.count(Harm::MissingWithoutAck),
            skipped: report.count(Harm::Skipped),
            unread: report.unread,
            stored_twice: report.count(Harm::StoredTwice),
            out_of_order: report.count(Harm::OutOfOrder),
            read_twice: report.count(Harm::ReadTwice),
            leaderless: report.longest(Harm::Offline),
            slowest_ack: report.longest(Harm::WriteDelay).max(report.longest(Harm::CommitDelay)),
        }
    }

    /// Whether this run has a kind of harm that the other one lacks. Each promise is a kind of its own.
    pub fn has_harm_beyond(&self, other: &RunMetrics) -> bool {
        let harms = |of: &RunMetrics| {
            let losses = [of.lost, of.lost + of.maybe_lost, of.missing_without_ack, of.failed, of.skipped, of.coordinator_losses];
            losses.into_iter().chain([of.stored_twice, of.out_of_order, of.read_twice, of.aborted_reads, of.wrong_effects])
        };
        let is_not_broken = |promise: &&Promise| !other.broken_promises.contains(promise);
        harms(self).zip(harms(other)).any(|(own, others)| own > 0 && others == 0)
            || self.broken_promises.iter().any(|promise| is_not_broken(&promise))
            || self.untested_promises.iter().filter(is_not_broken).any(|promise| !other.untested_promises.contains(promise))
    }

    /// Whether the two sets of metrics have equal record counts, and none of their durations differ significantly.
    pub fn is_similar_to(&self, other: &RunMetrics) -> bool {
        let counts = |of: &RunMetrics| RunMetrics { leaderless: 0, slowest_ack: 0, slowest_read: 0, ..of.clone() };
        counts(self) == counts(other)
            && !durations_differ_significantly(self.leaderless, other.leaderless)
            && !durations_differ_significantly(self.slowest_ack, other.slowest_ack)
            && !durations_differ_significantly(self.slowest_read, other.slowest_read)
    }
}

/// Whether two durations differ by more than random variation: one is 5 s longer, or twice as long and at least 10 ms longer.
pub fn durations_differ_significantly(one: Micros, other: Micros) -> bool {
    let (short, long) = (one.min(other), one.max(other));
    long - short >= 5 * SECOND || (long >= 2 * short && long - short >= SECOND / 100)
}

/// The kind of difference between two runs. In the variants, "this run" is the run that contains the fact.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DifferenceKind {
    /// The other run has no such fact.
    OnlyHere,
    /// Both runs acknowledge this record, but this run did so before the record was committed.
    EarlyAck,
    /// An external client produces with this `acks` setting in this run only.
    Acks(i16),
    /// Both runs contain this producer's records, but from `offset` on they are in a different order.
    Order {
        producer: NodeId,
        offset: i64,
        /// Whether the producer also sent the records in a different order.
        is_send_order_different: bool,
    },
    /// In this run the producer resent the record. In the other run the record was lost.
    SentAgain(ResentRecord),
}

/// A fact that occurs in only one of two runs.
#[derive(Clone, Debug, PartialEq)]
pub struct RunDifference {
    pub side: Side,
    /// The fact's number within the run that `side` names.
    pub number: u64,
    pub entry: Rc<TraceEntry>,
    pub kind: DifferenceKind,
    /// The corresponding fact of the other run, if any.
    pub instead: Option<Rc<TraceEntry>>,
}

/// The result of comparing two runs.
#[derive(Clone, Debug, PartialEq)]
pub struct Comparison {
    /// The metrics of run A and run B.
    pub metrics: [RunMetrics; 2],
    /// The differences in chronological order. For facts about records, only the first difference of each kind is listed, because later
    /// ones follow from it.
    pub differences: Vec<RunDifference>,
    /// Whether the change is too recent for its effects to be reported as differences. The other run may still produce the same facts.
    pub is_change_recent: bool,
    /// The configurations of either run that the simulation ignores. They could make a difference on a real cluster.
    pub unsimulated: Option<Note>,
}

/// The error for two recordings that have no topic in common. Holds the topics of each.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NoCommonTopicError(pub [Vec<Rc<str>>; 2]);

impl Comparison {
    /// Checks that two recordings share a topic, or that neither has any.
    ///
    /// # Errors
    /// Returns the topics of both recordings if they have no topic in common.
    pub fn check_comparable(runs: [&Lab; 2]) -> Result<(), NoCommonTopicError> {
        let topics = runs.map(|run| {
            let topics = run.world().metadata().into_iter().flat_map(|image| image.topics.keys());
            topics.filter(|topic| !is_internal(topic)).cloned().collect::<Vec<Rc<str>>>()
        });
        let is_common = topics[0].iter().any(|topic| topics[1].contains(topic));
        if is_common || topics.iter().all(Vec::is_empty) { Ok(()) } else { Err(NoCommonTopicError(topics)) }
    }

    /// Compares two runs that have ended. What the longer one does after the end of the other one is a difference too.
    pub fn of_finished(runs: [&Lab; 2]) -> Comparison {
        let until = runs[0].now().max(runs[1].now());
        let [a, b] = runs.map(|run| RunDigest { until, ..RunDigest::from_run(run) });
        Comparison::new([&a, &b], &Default::default())
    }

    /// Compares the digests of two runs. `changed` holds the ids of each run's changed commands, which are not reported as differences.
    pub fn new(runs: [&RunDigest; 2], changed: &[Vec<u64>; 2]) -> Comparison {
        let is_recent = |side: usize| {
            runs[side].occurrences.values().flatten().any(|Occurrence { entry, .. }| {
                entry.at > runs[side].until - GRACE_DURATION && matches!(entry.origin, Origin::Command(id) if changed[side].contains(&id))
            })
        };
        let unsimulated: BTreeSet<_> = runs.iter().flat_map(|run| run.unsimulated.iter().cloned()).collect();
        Comparison {
            unsimulated: (!unsimulated.is_empty()).then(|| Note::NotSimulated(unsimulated.into_iter().collect())),
            is_change_recent: is_recent(0) || is_recent(1),
            metrics: runs.map(|run| run.metrics.clone()),
            differences: differences(runs, changed),
        }
    }
}

/// One occurrence of a fact in a run.
#[derive(Clone, Debug)]
struct Occurrence {
    number: u64,
    entry: Rc<TraceEntry>,
    /// The offsets of the fact's records. They are needed because the other run may split the same records into different ranges.
    offsets: Range<i64>,
    /// The kind of difference to report if the other run lacks this occurrence.
    kind: DifferenceKind,
}

/// A digest of a run's facts, for comparing it with another run.
#[derive(Clone, Debug, Default)]
pub struct RunDigest {
    metrics: RunMetrics,
    /// The promises that the metrics count.
    promises: Vec<Promise>,
    recorder: Recorder,
    /// The configurations that the simulation ignores.
    unsimulated: Vec<String>,
    /// The occurrences of each fact, keyed by the fact's text without times and counters.
    occurrences: BTreeMap<String, Vec<Occurrence>>,
    records: RecordIndex,
    /// The highest high watermark that each partition has had. The maximum is needed because a new leader's high watermark starts lower and
    /// advances over committed records again.
    committed: BTreeMap<TopicPartition, i64>,
    /// The number of the next fact.
    next: u64,
    until: Micros,
}

impl RunDigest {
    /// Digests all facts of a run up to its playhead.
    pub fn from_run(run: &Lab) -> RunDigest {
        let mut heard = RunDigest::default();
        while heard.update(run, usize::MAX) {}
        heard
    }

    pub fn metrics(&self) -> &RunMetrics {
        &self.metrics
    }

    /// Processes at most `limit` further facts of a run, up to its playhead. Returns true if more facts remain.
    pub(crate) fn update(&mut self, run: &Lab, limit: usize) -> bool {
        let (facts, world) = (run.facts(), run.world());
        if self.next < facts.first_number() {
            run.replay_dropped_facts(|number, entry| self.on_fact(world, number, entry));
            self.next = facts.first_number();
        }
        let new = facts.range(self.next..self.next.saturating_add(limit as u64));
        new.for_each(|(number, entry)| self.on_fact(world, number, entry));
        if self.next < facts.next_number() {
            return true;
        }
        self.unsimulated = self.recorder.unsimulated_configs(world);
        let promises = promises(&run.commands()[..run.applied_count()]);
        if self.until != world.now || self.promises != promises {
            self.metrics = RunMetrics::new(&Judgement::new(&self.recorder, world), world, &promises);
            (self.until, self.promises) = (world.now, promises);
            self.records.update_lost(world);
        }
        false
    }

    fn on_fact(&mut self, world: &World, number: u64, entry: &Rc<TraceEntry>) {
        self.next = number + 1;
        self.recorder.on_fact(number, entry);
        self.records.on_fact(world, number, entry);
        if let Fact::BatchAcknowledged { acks, .. } = entry.fact {
            let first = Occurrence { number, entry: entry.clone(), offsets: 0..1, kind: DifferenceKind::Acks(acks) };
            self.add(format!("acks={acks} {}", world.name(entry.node)), first, true);
        }
        match &entry.fact {
            Fact::RecordAcknowledged { partition, offset: Some(offset), .. }
            | Fact::BatchAcknowledged { partition, last_offset: offset, .. }
                if self.committed.get(partition).is_none_or(|committed| offset >= committed) =>
            {
                let early = Occurrence { number, entry: entry.clone(), offsets: 0..1, kind: DifferenceKind::EarlyAck };
                self.add(format!("early {}", world.name(entry.node)), early, true);
            }
            Fact::HighWatermarkAdvanced { partition, to, .. } => {
                let committed = self.committed.entry(partition.clone()).or_default();
                *committed = (*to).max(*committed);
            }
            // Compare appends record by record, because a retried record can end up in a different batch.
            Fact::Appended { partition, records, client: None, .. } => {
                for record in records.iter() {
                    let one = Occurrence { number, entry: entry.clone(), offsets: 0..1, kind: DifferenceKind::OnlyHere };
                    self.add(format!("Appended {partition} {}", self.records.name(&canon::format_record_id(world, record))), one, false);
                }
                return;
            }
            _ => {}
        }
        if let Some((words, offsets)) = comparison_key(world, entry, &self.records) {
            self.add(
                words,
                Occurrence { number, entry: entry.clone(), offsets, kind: DifferenceKind::OnlyHere },
                is_recurring(&entry.fact),
            );
        }
    }

    /// Adds an occurrence. For a recurring fact only the earliest occurrence is kept, because the count does not matter.
    fn add(&mut self, words: String, new: Occurrence, happens_again: bool) {
        let known = self.occurrences.entry(words).or_default();
        match known.first_mut().filter(|_| happens_again) {
            Some(first) if new.number < first.number => *first = new,
            Some(_) => {}
            None => known.push(new),
        }
    }
}

/// Whether a fact recurs, so that its count depends on timing.
fn is_recurring(fact: &Fact) -> bool {
    let is_range = matches!(fact.subject(), Some(FactSubject::Records(..)));
    let is_retry =
        matches!(fact, Fact::BatchRetried { .. } | Fact::ProduceRefused { .. } | Fact::DuplicateFound { .. } | Fact::RequestFailed { .. });
    is_retry || (fact.kind() == FactKind::Cluster && !is_range)
}

/// Returns a fact's text without times and counters, and the offsets that the fact covers. Returns `None` for a fact that is only a
/// consequence of other facts.
fn comparison_key(cluster: &Cluster, entry: &TraceEntry, records: &RecordIndex) -> Option<(String, Range<i64>)> {
    let fact = &entry.fact;
    let follows = fact.kind() == FactKind::Detail
        || !is_informative(fact)
        || matches!(fact, Fact::Replicated { .. } | Fact::HighWatermarkAdvanced { .. } | Fact::ConfigNotSimulated { .. });
    if follows {
        return None;
    }
    let offsets = match fact.subject() {
        // An ack is identified by its record, which may have a different offset in the other run.
        Some(FactSubject::Records(_, offsets)) if !matches!(fact, Fact::RecordAcknowledged { .. }) => Some(offsets),
        _ => None,
    };
    // Leave the node out of the key if it doesn't matter which leader, controller or coordinator emitted the fact.
    let is_own = fact.subject().is_none()
        || entry.node.0 >= FIRST_CLIENT
        || matches!(fact, Fact::Truncated { .. } | Fact::DataLost { .. } | Fact::ReplicaFailed { .. });
    let node = if is_own { cluster.name(entry.node) } else { Rc::default() };
    // Member ids end in a random UUID, and records have other sequence numbers in the other run.
    let mut identity = fact.identity();
    if let Fact::MemberJoined { member, .. }
    | Fact::MemberLeft { member, .. }
    | Fact::MemberAway { member, .. }
    | Fact::RebalanceOverdue { member, .. }
    | Fact::RecordsShared { member: Some(member), .. } = &mut identity
    {
        *member = client_id_of(member).into();
    }
    let record = match fact {
        Fact::RecordSent { record, .. } | Fact::RecordAcknowledged { record, .. } | Fact::RecordFailed { record, .. } => {
            records.name(&canon::format_record_id(cluster, record))
        }
        _ => Rc::default(),
    };
    let words = format!("{node} {} {record}", canon::format_fact(cluster, &identity));
    // An empty follower is "truncated" to the leader's start offset, which concerns no records.
    Some((words, offsets.filter(|offsets| !offsets.is_empty()).unwrap_or(0..1)))
}

fn differences(runs: [&RunDigest; 2], changed: &[Vec<u64>; 2]) -> Vec<RunDifference> {
    let mut all: Vec<(Side, &Occurrence)> = Vec::new();
    let mut words = BTreeSet::new();
    runs.iter().for_each(|run| words.extend(run.occurrences.keys()));
    for words in words {
        let both = runs.map(|run| run.occurrences.get(words).map_or(&[][..], Vec::as_slice));
        let [only_a, only_b] = unpaired(both);
        all.extend(only_a.into_iter().map(|index| (Side::A, &both[0][index])));
        all.extend(only_b.into_iter().map(|index| (Side::B, &both[1][index])));
    }
    all.retain(|(side, Occurrence { entry, .. })| {
        let until = runs[side.other() as usize].until;
        // A command is applied at the same instant in both runs, so it needs no grace period.
        let could_be_seen = entry.at <= if entry.cause == TraceCause::Command { until } else { until - GRACE_DURATION };
        let is_changed = matches!(entry.origin, Origin::Command(id) if changed[*side as usize].contains(&id));
        // These facts only restate the change itself, but a loss is its result.
        let repeats = is_changed && (entry.cause == TraceCause::Command || matches!(entry.fact, Fact::ConfigChanged { .. }));
        could_be_seen && (!repeats || matches!(entry.fact, Fact::DataLost { .. }))
    });
    all.sort_by_cached_key(|(side, one)| (one.entry.at, *side, one.number));
    let mut told: Vec<RunDifference> = Vec::new();
    let name = |entry: &TraceEntry| <&'static str>::from(&entry.fact);
    for (side, Occurrence { number, entry, kind: contrast, .. }) in all {
        let is_of_records = entry.fact.kind() == FactKind::Records;
        let is_alike = |known: &RunDifference| {
            let is_same_sort = known.kind == *contrast && known.entry.node == entry.node && name(&known.entry) == name(entry);
            is_of_records && known.side == side && is_same_sort
        };
        // Both runs made a decision about the same subject, with different results.
        let is_counterpart = |known: &&mut RunDifference| {
            let is_same_thing = known.entry.subject() == entry.subject() && name(&known.entry) == name(entry);
            !is_of_records && known.side != side && known.instead.is_none() && is_same_thing
        };
        if let Some(counterpart) = told.iter_mut().find(is_counterpart) {
            counterpart.instead = Some(entry.clone());
        } else if !told.iter().any(is_alike) {
            told.push(RunDifference { side, number: *number, entry: entry.clone(), kind: contrast.clone(), instead: None });
        }
    }
    let records = runs.map(|run| &run.records);
    for found in [records::find_reordered(records), records::find_resent(records)].into_iter().flatten() {
        // Replace any existing difference for the same fact, because the new difference is more specific.
        told.retain(|known| (known.side, known.number) != (found.side, found.number));
        let place = told.partition_point(|known| known.entry.at <= found.entry.at);
        told.insert(place, found);
    }
    told
}

/// Returns, for each run, the indexes of the occurrences that have no partner in the other run. All occurrences have the same key. For each
/// offset, an occurrence is paired with the one nearest in time.
fn unpaired(runs: [&[Occurrence]; 2]) -> [BTreeSet<usize>; 2] {
    let mut borders: Vec<i64> = runs.iter().flat_map(|run| run.iter()).flat_map(|one| [one.offsets.start, one.offsets.end]).collect();
    borders.sort_unstable();
    borders.dedup();
    // Between two adjacent range boundaries, every offset is covered by the same occurrences.
    let mut pieces = vec![[Vec::new(), Vec::new()]; borders.len()];
    for (side, run) in runs.iter().enumerate() {
        for (index, one) in run.iter().enumerate() {
            let from = borders.partition_point(|border| *border < one.offsets.start);
            let to = borders.partition_point(|border| *border < one.offsets.end);
            pieces[from..to].iter_mut().for_each(|piece| piece[side].push(index));
        }
    }
    let mut only: [BTreeSet<usize>; 2] = Default::default();
    for piece in &pieces {
        let more = usize::from(piece[1].len() > piece[0].len());
        let (more_of, less_of) = (&piece[more], &piece[1 - more]);
        let mut spare = more_of.len() - less_of.len();
        let mut next = 0;
        for other in less_of {
            let distance = |index: usize| (runs[more][more_of[index]].entry.at - runs[1 - more][*other].entry.at).abs();
            while spare > 0 && distance(next + 1) < distance(next) {
                only[more].insert(more_of[next]);
                (next, spare) = (next + 1, spare - 1);
            }
            next += 1;
        }
        only[more].extend(&more_of[next..]);
    }
    only
}

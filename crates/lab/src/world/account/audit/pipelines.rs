//! Checks that a transactional pipeline processes each input record in exactly one committed transaction.
//!
//! The cluster cannot see which input led to which output. It sees when a group reads and commits, and whether outputs come again.

mod omissions;
mod repeats;
mod sizes;

use super::groups::{GroupProgress, TransactionalCommit};
use super::records::RefusedRecord;
use super::transactions::{Decision, OutputWrite, TransactionOutcome, TransactionalBatch};
use crate::kafka::record::{RecordDigest, TopicPartition};
use crate::ledger::record_set::RecordSet;
use crate::world::account::finding::{Finding, Findings, WorstCase};
use crate::world::account::history::FactAt;
use crate::world::account::report::ReportedClient;
use sizes::TransactionSizes;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;

/// What is known about the records of an input topic.
pub(super) struct InputRecords {
    /// The digests of their keys, each with its partition, and the offset of the latest record that has it.
    pub(super) keys: BTreeMap<(i32, u64), i64>,
    pub(super) has_repeated_key: bool,
    pub(super) has_repeated_content: bool,
}

/// A group's progress in an input partition.
pub(super) struct Input<'a> {
    partition: TopicPartition,
    group: &'a Rc<str>,
    pub(super) progress: &'a GroupProgress,
    /// Whether a consumer whose group is unknown has read the same records. It may have repeated aborted work.
    has_unattributed_reads: bool,
    /// The records that the group has read and the log has lost. Other records can have their offsets now.
    lost_reads: RecordSet,
    /// The stored records that the group fetched before an interruption, and then passed without another fetch.
    abandoned_records: RecordSet,
    records: Rc<InputRecords>,
    /// The ids of the producers that have committed its offsets.
    pub(super) producers: BTreeSet<i64>,
    /// The commits that move the offset forward, in their order, each with the producer whose output it stands for.
    advances: Vec<(i64, &'a TransactionalCommit)>,
}

impl<'a> Input<'a> {
    pub(super) fn new(
        partition: TopicPartition,
        group: &'a Rc<str>,
        progress: &'a GroupProgress,
        has_unattributed_reads: bool,
        lost_reads: RecordSet,
        abandoned_records: RecordSet,
        records: Rc<InputRecords>,
    ) -> Input<'a> {
        let producers: BTreeSet<i64> = progress.transactional_commits.iter().map(|commit| commit.producer_id).collect();
        // A commit outside of a transaction passes input whether or not its output is committed, unless a transaction takes it up again.
        let is_final = |plain: &&TransactionalCommit| !progress.transactional_commits.iter().any(|later| later.takes_up(plain, progress));
        let plain = progress.plain_commits.iter().filter(is_final).flat_map(|commit| producers.iter().map(move |id| (*id, commit)));
        let transactional = progress.transactional_commits.iter().filter(|commit| !commit.offsets.is_empty());
        let mut advances: Vec<_> = plain.chain(transactional.map(|commit| (commit.producer_id, commit))).collect();
        advances.sort_by_cached_key(|(_, commit)| commit.when.fact);
        Input { partition, group, progress, has_unattributed_reads, lost_reads, abandoned_records, records, producers, advances }
    }

    fn has_key(&self, key: u64) -> bool {
        self.records.keys.contains_key(&(self.partition.partition, key))
    }

    /// The offset up to which the group has committed at the end of the run.
    fn committed_to(&self) -> i64 {
        self.advances.last().map_or(0, |(_, commit)| commit.offsets.end)
    }

    /// Whether records have this key, and the group has committed past all of them.
    fn has_committed_key(&self, key: u64) -> bool {
        self.records.keys.get(&(self.partition.partition, key)).is_some_and(|latest| *latest < self.committed_to())
    }

    fn uncommitted_reads(&self) -> RecordSet {
        self.progress.read.within(self.committed_to()..i64::MAX)
    }

    /// Whether the group began to read records again within a range of fact numbers.
    fn has_gone_back_in(&self, facts: Range<u64>) -> bool {
        self.progress.rewinds.iter().any(|rewind| facts.contains(rewind))
    }

    fn report(&self, findings: &mut Findings, finding: Finding, offsets: Range<i64>, commit: &TransactionalCommit) {
        self.report_at(findings, finding, offsets, commit.when);
    }

    /// Reports the first record that the group has read and not committed.
    fn report_uncommitted(&self, findings: &mut Findings, finding: Finding, when: FactAt) {
        if let Some(first) = self.uncommitted_reads().lowest() {
            self.report_at(findings, finding, first.offset..first.offset + 1, when);
        }
    }

    fn report_at(&self, findings: &mut Findings, finding: Finding, offsets: Range<i64>, when: FactAt) {
        let case = WorstCase::of_record(&self.partition, offsets.start, Some(when), when.at);
        findings.add(finding, offsets.count() as u64, Some(WorstCase { client: Some(ReportedClient::Group(self.group.clone())), ..case }));
    }
}

/// The inputs and outputs of all pipelines.
pub(super) struct Pipelines<'a> {
    inputs: &'a [Input<'a>],
    /// Every transactional batch.
    outputs: &'a [(&'a TransactionalBatch, TransactionOutcome)],
    refused: &'a [RefusedRecord<'a>],
    decisions: &'a [Decision],
    /// The fact numbers of each producer's decisions, and of its commits of offsets.
    decided: BTreeMap<i64, BTreeSet<u64>>,
    offset_commits: BTreeMap<i64, BTreeSet<u64>>,
    /// The producers that have committed offsets for a partition which that group does not read.
    misdirected_producers: &'a BTreeSet<i64>,
    /// The committed outputs by their content, and by their key.
    by_content: Copies<'a>,
    by_key: Copies<'a>,
    sizes: TransactionSizes,
}

/// For each digest, the committed batches that hold it, in the order of their appends. A batch is listed once for each record.
struct Copies<'a>(BTreeMap<u64, Vec<&'a TransactionalBatch>>);

impl<'a> Copies<'a> {
    fn new(batches: &[&'a TransactionalBatch], digest_of: fn(&RecordDigest) -> u64) -> Copies<'a> {
        let mut copies = BTreeMap::<_, Vec<_>>::new();
        for batch in batches {
            digests(batch).for_each(|digest| copies.entry(digest_of(digest)).or_default().push(*batch));
        }
        Copies(copies)
    }

    /// Whether a committed output takes the place of an aborted or refused one. An earlier record in another topic may be its input,
    /// and that of another producer may belong to another pipeline.
    fn replaces(&self, digest: u64, aborted: OutputWrite) -> bool {
        self.0.get(&digest).into_iter().flatten().rev().any(|copy| match copy.topic == *aborted.topic {
            true => copy.incarnation == aborted.incarnation,
            false => copy.appended.fact > aborted.fact && (copy.producer_id == aborted.producer_id || copy.sender == aborted.sender),
        })
    }

    /// Whether a later committed output in the same topic has this digest.
    fn restores(&self, digest: u64, aborted: &TransactionalBatch) -> bool {
        let mut later = self.0.get(&digest).into_iter().flatten().rev().take_while(|copy| copy.appended.fact > aborted.appended.fact);
        later.any(|copy| (&copy.topic, copy.incarnation) == (&aborted.topic, aborted.incarnation))
    }

    /// Each output that repeats one in the same topic, as its digest, the previous batch and its own.
    fn repeats(&self) -> impl Iterator<Item = (u64, &'a TransactionalBatch, &'a TransactionalBatch)> {
        self.0.iter().filter(|(_, copies)| copies.len() > 1).flat_map(|(digest, copies)| {
            let mut latest = BTreeMap::new();
            copies.iter().filter_map(move |copy| Some((*digest, latest.insert((&copy.topic, copy.incarnation), *copy)?, *copy)))
        })
    }
}

fn digests(batch: &TransactionalBatch) -> impl Iterator<Item = &RecordDigest> {
    batch.digests.iter().flat_map(|digests| digests.iter())
}

pub(super) fn record_count(batch: &TransactionalBatch) -> u64 {
    (batch.offsets.to - batch.offsets.from) as u64
}

impl<'a> Pipelines<'a> {
    pub(super) fn new(
        inputs: &'a [Input<'a>],
        outputs: &'a [(&'a TransactionalBatch, TransactionOutcome)],
        refused: &'a [RefusedRecord<'a>],
        decisions: &'a [Decision],
        misdirected_producers: &'a BTreeSet<i64>,
    ) -> Pipelines<'a> {
        let (mut decided, mut offset_commits) = (BTreeMap::<_, BTreeSet<_>>::new(), BTreeMap::<_, BTreeSet<_>>::new());
        for decision in decisions.iter().filter(|decision| !decision.is_presumed) {
            decided.entry(decision.producer_id).or_default().insert(decision.facts.end);
        }
        for commit in inputs.iter().flat_map(|input| &input.progress.transactional_commits) {
            offset_commits.entry(commit.producer_id).or_default().insert(commit.when.fact);
        }
        let mut committed: Vec<_> = with_outcome(outputs, TransactionOutcome::Committed).collect();
        committed.sort_by_cached_key(|batch| batch.appended.fact);
        let (by_content, by_key) = (Copies::new(&committed, |digest| digest.content), Copies::new(&committed, |digest| digest.key));
        let sizes = TransactionSizes::new(inputs, outputs);
        Pipelines { inputs, outputs, refused, decisions, decided, offset_commits, misdirected_producers, by_content, by_key, sizes }
    }

    /// Adds the findings about input that has not taken effect exactly once.
    pub(super) fn summarize(&self, findings: &mut Findings) {
        self.find_repeats(findings);
        self.find_omissions(findings);
        self.inputs.iter().for_each(|input| self.find_unreplaced_output(input, findings));
        self.inputs.iter().for_each(|input| self.find_dropped_input(input, findings));
    }

    fn batches(&self, wanted: TransactionOutcome) -> impl Iterator<Item = &'a TransactionalBatch> + Clone + use<'a> {
        with_outcome(self.outputs, wanted)
    }

    /// The fact number of the commit of offsets in the same transaction as a batch.
    fn commit_of(&self, batch: &TransactionalBatch) -> Option<u64> {
        let next = *self.offset_commits.get(&batch.producer_id)?.range(batch.appended.fact..).next()?;
        let second_decision = self.decided.get(&batch.producer_id).and_then(|decided| decided.range(batch.appended.fact..next).nth(1));
        second_decision.is_none().then_some(next)
    }

    /// Whether every record of an aborted batch was committed in another transaction.
    fn is_sent_again(&self, batch: &TransactionalBatch) -> bool {
        batch.digests.is_some() && digests(batch).all(|digest| self.by_content.replaces(digest.content, batch.write()))
    }

    /// Whether a producer that never commits offsets wrote a batch to a topic that the group reads.
    fn is_source(&self, group: &Rc<str>, batch: &TransactionalBatch) -> bool {
        !self.offset_commits.contains_key(&batch.producer_id)
            && self.inputs.iter().any(|input| input.group == group && input.partition.topic == batch.topic)
    }
}

fn with_outcome<'a>(
    outputs: &'a [(&'a TransactionalBatch, TransactionOutcome)],
    wanted: TransactionOutcome,
) -> impl Iterator<Item = &'a TransactionalBatch> + Clone {
    outputs.iter().filter(move |(_, outcome)| *outcome == wanted).map(|(batch, _)| *batch)
}

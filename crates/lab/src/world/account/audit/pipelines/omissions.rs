//! Finds the input that a transactional pipeline has, or may have, passed without an effect.

use super::{Input, Pipelines, digests};
use crate::ledger::record_set::RecordSet;
use crate::sim::SortedMap;
use crate::world::account::audit::prefetch::Interruption;
use crate::world::account::audit::transactions::{Decision, TransactionOutcome, TransactionalBatch};
use crate::world::account::finding::{Finding, Findings};
use std::collections::BTreeSet;

/// What an abort has discarded, or is going to discard.
#[derive(Clone, Copy)]
enum Aborted<'a> {
    /// A batch that was not sent again.
    Batch(&'a TransactionalBatch),
    /// A record that no log has held, and whose key no committed output has. This is the digest of that key.
    RefusedKey(u64),
    /// A transaction that had stored records, or that is only presumed. The application may not have sent all of its output yet.
    Transaction,
    /// A transaction whose output was refused, or had not left the client.
    EmptyTransaction,
}

impl<'a> Pipelines<'a> {
    /// Finds input that has or may have had no effect. After an abort, an application has to read its input again or send its output again
    /// (KAFKA-17582).
    pub(super) fn find_omissions(&self, findings: &mut Findings) {
        let (sizes, aborted) = (&self.sizes, self.batches(TransactionOutcome::Aborted));
        let unrepeated = aborted.clone().filter(|batch| !self.is_sent_again(batch));
        let aborts: Vec<_> = self.decisions.iter().filter(|decision| !decision.commit).collect();
        let abort_ends = Vec::from_iter(aborts.iter().filter(|abort| !abort.is_presumed).map(|abort| abort.facts.end));
        let mut appends = SortedMap::<i64, BTreeSet<u64>>::new();
        aborted.for_each(|batch| _ = appends.entry(batch.producer_id).or_default().insert(batch.appended.fact));
        let transactions = aborts.iter().map(|Decision { producer_id, facts, is_presumed, .. }| {
            match appends.get(producer_id).and_then(|appends| appends.range(facts.clone()).next()) {
                Some(_) => (*producer_id, facts.end, Aborted::Transaction),
                None if *is_presumed => (*producer_id, facts.start, Aborted::Transaction),
                None => (*producer_id, facts.start, Aborted::EmptyTransaction),
            }
        });
        // A transaction without a decision is aborted once it times out, and a test usually ends before that.
        let is_open = |batch: &TransactionalBatch| {
            self.decided.get(&batch.producer_id).is_none_or(|decided| decided.last() < Some(&batch.appended.fact))
        };
        let open = self.batches(TransactionOutcome::Open).filter(|batch| is_open(batch) && !self.is_sent_again(batch));
        let batches = unrepeated.chain(open).map(|of| (of.producer_id, of.appended.fact, Aborted::Batch(of)));
        let refused = self.refused.iter().filter(|of| !self.by_key.replaces(of.key, of.write));
        let refused = refused.map(|of| (of.write.producer_id, of.write.fact, Aborted::RefusedKey(of.key)));
        let mut reported = BTreeSet::new();
        for (aborting, number, aborted) in batches.chain(refused).chain(transactions) {
            // Another producer may take over the input. If the aborting one has never committed, any input can be its own.
            let may_be_unrelated = !self.offset_commits.contains_key(&aborting);
            let is_concerned = |input: &&Input| match aborted {
                Aborted::Batch(batch) if may_be_unrelated => !self.is_source(input.group, batch),
                Aborted::RefusedKey(key) => input.producers.contains(&aborting) && input.has_key(key),
                _ => may_be_unrelated || input.producers.contains(&aborting),
            };
            for input in self.inputs.iter().filter(|input| !input.has_unattributed_reads).filter(is_concerned) {
                let next = input.advances.get(input.advances.partition_point(|(_, commit)| commit.when.fact < number));
                let sent_by = if let Aborted::Batch(batch) = aborted { batch.sent_by } else { number };
                let Some((producer, commit)) = next.filter(|(_, commit)| commit.read_in.is_some_and(|read_in| read_in < sent_by)) else {
                    continue;
                };
                let aborting = if may_be_unrelated { *producer } else { aborting };
                let (own, _) = sizes.compare(*producer, commit, aborting);
                let lacks_output = sizes.lacks_output(*producer, commit, aborting);
                let may_lack_output = lacks_output || sizes.may_lack_output(*producer, commit, aborting);
                let has_lost_key = |batch| self.has_lost_key(input, batch);
                let is_certain = |batch| !own.has_other_topic && self.is_certainly_omitted(input, *producer, batch);
                // The aborted transaction may have processed only another partition, which the group then read again.
                let next_abort = abort_ends.get(abort_ends.partition_point(|end| *end < number) + 1).copied().unwrap_or(u64::MAX);
                let others = self.inputs.iter().filter(|other| other.group == input.group && other.partition != input.partition);
                let reread: Vec<_> = others.filter(|other| other.has_gone_back_in(number..next_abort)).collect();
                let has_other_gone_back = !reread.is_empty();
                let is_own_key = |key| input.has_key(key) && !reread.iter().any(|other| other.has_key(key));
                let may_be_reread = |batch| has_other_gone_back && !has_lost_key(batch) && !digests(batch).any(|of| is_own_key(of.key));
                let finding = match aborted {
                    Aborted::Batch(batch) if batch.digests.is_none() => Finding::UncertainEffect,
                    Aborted::Batch(batch) if batch.is_external && may_be_reread(batch) => Finding::UncertainEffect,
                    Aborted::Batch(batch) if may_be_unrelated && !(lacks_output && self.may_write_to(*producer, batch)) => {
                        Finding::UncertainEffect
                    }
                    Aborted::Batch(batch) if lacks_output && !may_be_unrelated && is_certain(batch) => Finding::NoEffect,
                    Aborted::Batch(batch) if !may_lack_output && !has_lost_key(batch) => Finding::UncertainEffect,
                    Aborted::Batch(_) | Aborted::RefusedKey(_) => Finding::PossibleOmission,
                    Aborted::Transaction | Aborted::EmptyTransaction if sizes.has_usual_output(*producer, commit, aborting) => continue,
                    Aborted::EmptyTransaction if lacks_output && !may_be_unrelated && !has_other_gone_back => Finding::PossibleOmission,
                    Aborted::Transaction | Aborted::EmptyTransaction => Finding::UncertainEffect,
                };
                let finding = match (aborted, finding) {
                    (Aborted::Batch(batch), Finding::NoEffect | Finding::PossibleOmission) if is_open(batch) => Finding::PassedOpenOutput,
                    _ => finding,
                };
                if reported.insert((finding, commit.when.fact)) {
                    input.report(findings, finding, commit.offsets.clone(), commit);
                }
            }
        }
    }

    /// Whether an aborted batch has a key of the input that no later output has. Any other key may be generated anew for each attempt.
    fn has_lost_key(&self, input: &Input, batch: &'a TransactionalBatch) -> bool {
        digests(batch).any(|digest| input.has_key(digest.key) && !self.by_key.replaces(digest.key, batch.write()))
    }

    /// Like [`Self::has_lost_key`], for the keys of the input whose offsets are committed.
    fn has_lost_committed_key(&self, input: &Input, batch: &'a TransactionalBatch) -> bool {
        digests(batch).any(|digest| input.has_committed_key(digest.key) && !self.by_key.replaces(digest.key, batch.write()))
    }

    /// Whether no later output can stand for an aborted batch. That is never certain for an application, which may merge the aborted input
    /// into another output, or store it outside of a transaction.
    fn is_certainly_omitted(&self, input: &Input, producer: i64, batch: &'a TransactionalBatch) -> bool {
        let later = self.batches(TransactionOutcome::Committed).filter(|later| later.appended.fact > batch.appended.fact);
        let elsewhere = later.filter(|later| later.topic != batch.topic);
        // Another producer may have written the batch to a dead-letter topic.
        let is_dead_letter = || digests(batch).all(|aborted| elsewhere.clone().flat_map(digests).any(|digest| digest.key == aborted.key));
        if batch.is_external || (self.has_lost_key(input, batch) && is_dead_letter()) {
            return false;
        }
        // The batch may also come from input that is still uncommitted, or from no input.
        let has_open_input = self.inputs.iter().any(|other| other.group == input.group && !other.uncommitted_reads().is_empty());
        self.has_lost_committed_key(input, batch) || (!has_open_input && self.may_write_to(producer, batch))
    }

    /// Finds aborted output that has not come again. Reading the input again does not help if the application then drops it, or had already
    /// committed its offset. Only a fixed number of outputs per input shows that other records have taken its place.
    pub(super) fn find_unreplaced_output(&self, input: &Input, findings: &mut Findings) {
        let is_restored =
            |batch: &TransactionalBatch| batch.digests.is_some() && digests(batch).all(|of| self.by_content.restores(of.content, batch));
        let mut aborted = self.batches(TransactionOutcome::Aborted).filter(|batch| input.producers.contains(&batch.producer_id));
        let has_refused_output = findings.count(Finding::NeverStored) + findings.count(Finding::WriteFailed) > 0
            && self.decisions.iter().any(|decision| !decision.commit && input.producers.contains(&decision.producer_id));
        let suspect = match aborted.clone().find(|batch| self.has_lost_committed_key(input, batch)) {
            Some(batch) => input.advances.iter().rfind(|(_, commit)| commit.when.fact < batch.appended.fact).or(input.advances.first()),
            None if !has_refused_output && aborted.all(is_restored) => None,
            None => input.advances.iter().find(|(producer, commit)| !self.sizes.has_usual_output(*producer, commit, *producer)),
        };
        if let Some((_, commit)) = suspect {
            input.report(findings, Finding::UncertainEffect, commit.offsets.clone(), commit);
        }
    }

    /// Finds input that was fetched before its consumer was interrupted, and that a transaction has then committed past. The application
    /// may have processed it before the interruption or kept it in memory, and a filter has few outputs too, so their number is only a sign.
    pub(super) fn find_dropped_input(&self, input: &Input, findings: &mut Findings) {
        let mut reported = SortedMap::<Finding, RecordSet>::new();
        for abandoned in &input.progress.prefetch.abandoned {
            let mut commits = input.progress.transactional_commits.iter();
            let Some(commit) = abandoned.passed_in.and_then(|when| commits.find(|commit| commit.when.fact == when.fact)) else { continue };
            let (producer, is_dropped) = (commit.producer_id, abandoned.interruption >= Interruption::Dropped);
            let lacks_output = self.sizes.lacks_output(producer, commit, producer);
            let was_committed_before_fetch = abandoned.passed().start < commit.offsets.start;
            let finding = if is_dropped && was_committed_before_fetch {
                Finding::SkippedInput
            } else if (is_dropped && !self.sizes.has_usual_output(producer, commit, producer))
                || (abandoned.interruption == Interruption::LookedUp && lacks_output)
            {
                Finding::PossiblyDroppedInput
            } else {
                Finding::UncertainEffect
            };
            let known = reported.entry(finding).or_default();
            let records = input.abandoned_records.within(abandoned.passed()).without(known);
            records.ranges().for_each(|range| input.report(findings, finding, range.from..range.to, commit));
            known.add_all(&records);
        }
    }

    /// Whether a producer has committed output to the topic of a batch, or none at all.
    fn may_write_to(&self, producer: i64, batch: &TransactionalBatch) -> bool {
        let mut own = self.batches(TransactionOutcome::Committed).filter(|own| own.producer_id == producer).peekable();
        own.peek().is_none() || own.any(|own| own.topic == batch.topic)
    }
}

//! Counts the inputs and outputs of each committed transaction, to find those that have unusually few or many outputs.

use super::{Input, digests, record_count, with_outcome};
use crate::world::account::audit::groups::TransactionalCommit;
use crate::world::account::audit::transactions::{TransactionOutcome, TransactionalBatch};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Default)]
pub(super) struct TransactionSize {
    inputs: u64,
    outputs: u64,
    /// The digests of the outputs' keys.
    keys: BTreeSet<u64>,
    /// Whether it wrote to a topic without aborted records, such as a dead-letter topic.
    pub(super) has_other_topic: bool,
    /// Whether its producer has had output aborted since its previous commit.
    follows_abort: bool,
}

/// The size of each committed transaction, by its producer id and the number of its commit's fact.
pub(super) struct TransactionSizes(BTreeMap<(i64, u64), TransactionSize>);

impl TransactionSizes {
    pub(super) fn new(inputs: &[Input], outputs: &[(&TransactionalBatch, TransactionOutcome)]) -> TransactionSizes {
        let mut sizes = BTreeMap::<_, TransactionSize>::new();
        for Input { progress, advances, .. } in inputs {
            for (producer, commit) in advances {
                let size = sizes.entry((*producer, commit.when.fact)).or_default();
                size.inputs += progress.read.within(commit.offsets.clone()).len();
            }
        }
        let aborted_topics: BTreeSet<_> = with_outcome(outputs, TransactionOutcome::Aborted).map(|batch| &batch.topic).collect();
        for (batch, outcome) in outputs {
            let mut later = sizes.range_mut((batch.producer_id, batch.appended.fact)..(batch.producer_id, u64::MAX));
            let Some((_, size)) = later.next() else { continue };
            size.follows_abort |= *outcome == TransactionOutcome::Aborted;
            if *outcome == TransactionOutcome::Committed {
                size.outputs += record_count(batch);
                size.keys.extend(digests(batch).map(|digest| digest.key));
                size.has_other_topic |= !aborted_topics.contains(&batch.topic);
            }
        }
        TransactionSizes(sizes)
    }

    /// The size of a transaction, and those of the other transactions of its producer and of the one that aborted.
    pub(super) fn compare(
        &self,
        producer: i64,
        commit: &TransactionalCommit,
        aborting: i64,
    ) -> (TransactionSize, impl Iterator<Item = &TransactionSize> + Clone) {
        let own = (producer, commit.when.fact);
        let others = self.0.iter().filter(move |(key, _)| **key != own && [producer, aborting].contains(&key.0));
        (self.0.get(&own).cloned().unwrap_or_default(), others.map(|(_, size)| size))
    }

    /// Whether a transaction of this producer has more outputs than inputs, and either no whole number of them per input, or more per
    /// input than some other transaction.
    pub(super) fn has_surplus(&self, producer: i64) -> bool {
        let mut own = self.0.range((producer, 0)..(producer, u64::MAX)).map(|(_, size)| size).filter(|size| size.outputs > size.inputs);
        own.any(|size| {
            size.outputs.checked_rem(size.inputs).is_some_and(|rest| rest > 0)
                || self.0.values().any(|other| other.outputs > 0 && size.outputs * other.inputs > other.outputs * size.inputs)
        })
    }

    /// Whether each transaction of this producer has as many outputs as inputs.
    pub(super) fn is_one_to_one(&self, producer: i64) -> bool {
        self.0.range((producer, 0)..(producer, u64::MAX)).all(|(_, size)| size.outputs == size.inputs)
    }

    /// The number of inputs that a transaction commits, in all partitions.
    pub(super) fn inputs(&self, commit: &TransactionalCommit) -> u64 {
        self.0.get(&(commit.producer_id, commit.when.fact)).map_or(0, |size| size.inputs)
    }

    /// Whether a transaction has more outputs than its inputs explain, if `repeated` of those are left out. An input explains one output,
    /// or as many as an input had in an earlier transaction of the same pipeline.
    pub(super) fn exceeds_new_input(&self, input: &Input, commit: &TransactionalCommit, repeated: u64) -> bool {
        let Some(size) = self.0.get(&(commit.producer_id, commit.when.fact)) else { return true };
        let new = size.inputs.saturating_sub(repeated);
        let earlier = input.producers.iter().flat_map(|producer| self.0.range((*producer, 0)..(*producer, commit.when.fact)));
        let mut earlier = earlier.map(|(_, other)| other).filter(|other| other.inputs > 0);
        size.outputs > new && (new == 0 || earlier.all(|other| size.outputs * other.inputs > other.outputs * new))
    }

    /// Whether a transaction of this producer may have written the outputs of the previous one again, besides its own. It then has all of
    /// their keys, and more outputs per input.
    pub(super) fn repeats_keys(&self, producer: i64) -> bool {
        let own = self.0.range((producer, 0)..(producer, u64::MAX)).map(|(_, size)| size).filter(|size| size.outputs > 0);
        own.clone().zip(own.skip(1)).any(|(previous, size)| {
            size.outputs > previous.outputs
                && size.outputs * previous.inputs > previous.outputs * size.inputs
                && previous.keys.is_subset(&size.keys)
        })
    }

    /// Whether a transaction has outputs for all of its inputs, judging by the fixed number per input that all other transactions have.
    pub(super) fn has_usual_output(&self, producer: i64, commit: &TransactionalCommit, aborting: i64) -> bool {
        let (own, mut others) = self.compare(producer, commit, aborting);
        let per_input = others.clone().find_map(|other| other.outputs.checked_div(other.inputs)).unwrap_or(1);
        own.outputs >= per_input * own.inputs && others.all(|other| other.outputs == per_input * other.inputs)
    }

    /// Whether a transaction has too few outputs for its inputs. An application may have repeated aborted work from memory, with outputs
    /// that differ. So the other transactions must show how many outputs to expect.
    pub(super) fn lacks_output(&self, producer: i64, commit: &TransactionalCommit, aborting: i64) -> bool {
        let (own, others) = self.compare(producer, commit, aborting);
        own.is_short_of(others)
    }

    /// Like [`Self::lacks_output`], but ignores the other transactions that follow an abort, because they may lack output too.
    pub(super) fn may_lack_output(&self, producer: i64, commit: &TransactionalCommit, aborting: i64) -> bool {
        let (own, others) = self.compare(producer, commit, aborting);
        let undisturbed = others.filter(|other| !other.follows_abort);
        undisturbed.clone().next().is_some() && own.is_short_of(undisturbed)
    }
}

impl TransactionSize {
    /// Whether it has fewer outputs per input than the fixed number that all `others` have, or none although they all have some.
    fn is_short_of<'a>(&self, mut others: impl Iterator<Item = &'a TransactionSize> + Clone) -> bool {
        let per_input = others.clone().find_map(|other| other.outputs.checked_div(other.inputs)).unwrap_or(1);
        match self.outputs {
            0 => others.all(|other| other.outputs > 0),
            outputs => outputs < per_input * self.inputs && others.all(|other| other.outputs == per_input * other.inputs),
        }
    }
}

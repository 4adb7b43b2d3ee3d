//! Evaluates a run's promises from its `ClientAccounting`. Each verdict says whether the promise was kept, broken or not tested, and why.
//!
//! This module returns data and no text, because test reports, the page and the fault search all share it.

use crate::language::command::Promise;
use crate::scenario::script::answer_matches;
use crate::sim::{Micros, SECOND};
use crate::world::account::{ClientImpactReport, Finding, ReportedClient, Reread, WorstCase};
use crate::world::{World, describe};

/// The time in which the controller replaces a dead leader, with room for an election of the controller itself.
const FAILOVER_DURATION: Micros = 30 * SECOND;

/// What a run says about a promise. The order is that of importance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outcome {
    Broken,
    /// Nothing happened that the promise is about, or the run does not show whether it was kept.
    NotTested,
    Kept,
}

/// The outcome for a promise, with the evidence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PromiseVerdict {
    pub promise: Promise,
    pub outcome: Outcome,
    /// The harm that breaks the promise, or the doubt that leaves it open. `None` if it was kept, or if there was nothing to check.
    pub finding: Option<Finding>,
    /// The number of records that the finding affects. For a kept promise, the number of records or partitions checked.
    pub records: u64,
    /// The worst case of the finding. For a kept promise about a time, the longest wait.
    pub worst: Option<WorstCase>,
    /// The largest range of records that was read twice.
    pub again: Option<Reread>,
    /// For [`Promise::NothingLost`], the number of records that were sent with acks=0 and are not stored.
    pub missing_without_ack: u64,
    /// The number of records that the verdict does not cover. For [`Promise::NothingReadLost`], their transaction was never committed.
    /// For a kept [`Promise::EffectOnce`], no transaction has committed their offsets. For a kept [`Promise::ReadAll`], they are too new.
    /// For a kept [`Promise::KeyOrder`], they are duplicates.
    pub unchecked: u64,
    /// For a kept [`Promise::ReadAll`] or [`Promise::ReadWithin`], a record that a reader passed because it was still joining.
    pub passed_while_joining: Option<WorstCase>,
    /// For [`Promise::Answer`], the output of `describe` at the end of the run.
    pub answer: Vec<String>,
}

impl PromiseVerdict {
    /// The instant of the worst case.
    pub fn worst_case_time(&self) -> Option<Micros> {
        self.again.as_ref().map(|again| again.at).or_else(|| self.worst.as_ref().map(WorstCase::at))
    }

    /// For a kept promise about a time, the longest wait. Otherwise 0.
    pub(crate) fn longest_wait(&self) -> Micros {
        self.worst.as_ref().filter(|_| self.outcome == Outcome::Kept).map_or(0, WorstCase::duration)
    }

    /// The number of the fact that shows the worst case.
    pub fn worst_case_fact(&self) -> Option<u64> {
        self.again.as_ref().map(|again| again.fact).or_else(|| self.worst.as_ref()?.fact)
    }
}

impl Promise {
    /// Evaluates the promise against a run's report and its final world.
    pub(crate) fn evaluate(&self, report: &ClientImpactReport, world: &World) -> PromiseVerdict {
        let (findings, checked) = (&report.findings, self.checked_count(report));
        let (harms, _) = self.findings();
        // A replay that has diverged can show harm that did not happen in the recorded run.
        let is_faithful = findings.count(Finding::ReplayedDifferently) == 0;
        let (outcome, finding) =
            match (harms.iter().copied().find(|harm| is_faithful && self.is_found(*harm, report)), self.doubts(report).next()) {
                (Some(harm), _) => (Outcome::Broken, Some(harm)),
                (None, None) if checked > 0 => (Outcome::Kept, None),
                (None, doubt) => (Outcome::NotTested, doubt),
            };
        let shown = finding.map(|finding| if finding == Finding::HiddenWait { Finding::Offline } else { finding });
        // The time that a verdict gives must include what the application may have waited inside its client.
        let unseen = match self {
            Promise::WriteWithin(_) => Some(&Finding::HeldBack),
            Promise::ReadWithin(_) => Some(&Finding::RefetchDelay),
            _ => None,
        };
        // Without a finding, the only harms with a case are waits within the limit.
        let longest_wait = || harms.iter().chain(unseen).filter_map(|harm| findings.worst(*harm)).max_by_key(|wait| wait.duration());
        let mut verdict = PromiseVerdict {
            promise: self.clone(),
            outcome,
            finding,
            records: finding
                .map_or(checked, |finding| if finding == Finding::Lost { report.lost_count() } else { findings.count(finding) }),
            worst: shown.map_or_else(longest_wait, |finding| findings.worst(finding)).cloned(),
            again: report.largest_reread.clone().filter(|_| finding == Some(Finding::ReadTwice)),
            missing_without_ack: if *self == Promise::NothingLost { findings.count(Finding::MissingWithoutAck) } else { 0 },
            unchecked: match self {
                Promise::NothingReadLost => report.coverage.uncommitted_reads,
                Promise::EffectOnce if outcome == Outcome::Kept => report.coverage.uncommitted_inputs,
                Promise::ReadAll if outcome == Outcome::Kept => report.coverage.in_flight_to_groups,
                Promise::KeyOrder if outcome == Outcome::Kept => findings.count(Finding::StoredTwice),
                _ => 0,
            },
            passed_while_joining: findings
                .worst(Finding::PassedWhileJoining)
                .filter(|_| outcome == Outcome::Kept && matches!(self, Promise::ReadAll | Promise::ReadWithin(_)))
                .cloned(),
            answer: Vec::new(),
        };
        if let Promise::Answer { what, answer: expected } = self {
            verdict.answer = describe::describe(world, what);
            verdict.outcome = if answer_matches(expected, &verdict.answer) { Outcome::Kept } else { Outcome::Broken };
        }
        verdict
    }

    /// The findings of the run that leave the promise open, in the order of importance.
    pub(crate) fn doubts(&self, report: &ClientImpactReport) -> impl Iterator<Item = Finding> {
        let of_run = Finding::RUN_DOUBTS.into_iter().filter(|_| !matches!(self, Promise::Answer { .. }));
        of_run.chain(self.findings().1.iter().copied()).filter(|doubt| self.is_found(*doubt, report))
    }

    /// Whether the retries and failures of a producer can break the promise.
    pub(crate) fn is_about_writes(&self) -> bool {
        matches!(self, Promise::StoredOnce | Promise::KeyOrder | Promise::WriteWithin(_))
    }

    /// Whether the loss of an acknowledged record that no consumer has read breaks the promise.
    pub(crate) fn is_about_loss(&self) -> bool {
        matches!(self, Promise::NothingLost | Promise::ReadAll | Promise::ReadWithin(_))
    }

    /// Whether the run has this finding, to a degree that matters for the promise.
    fn is_found(&self, finding: Finding, report: &ClientImpactReport) -> bool {
        let findings = &report.findings;
        let belongs_to_other_promise = || {
            let lists = [Promise::NothingLost, Promise::ReadAll, Promise::ReadOnce].map(|promise| promise.findings());
            lists.iter().any(|(harms, doubts)| harms.contains(&finding) || doubts.contains(&finding))
        };
        match (self.wait_limit(), finding) {
            (Some((wait, limit)), _) if wait == finding => findings.longest(wait) > limit,
            (
                Some((_, limit)),
                Finding::CommitDelay
                | Finding::HeldBack
                | Finding::DelayedJoin
                | Finding::PartlyOffline
                | Finding::PossibleRestart
                | Finding::RefetchDelay,
            ) => findings.longest(finding) > limit,
            (Some((_, limit)), Finding::HiddenWait) => report.coverage.has_external_writes && report.leaderless() > limit,
            // Without a pipeline, only the other promises report a possible loss or a possible second read.
            _ if *self == Promise::EffectOnce && self.checked_count(report) == 0 && belongs_to_other_promise() => false,
            _ => findings.count(finding) > 0,
        }
    }

    /// The findings that break the promise, and those that leave it open. Each list is in the order of importance.
    fn findings(&self) -> (&'static [Finding], &'static [Finding]) {
        use Finding as F;
        match self {
            Promise::NothingLost => (&[F::Lost, F::Discarded, F::AssumedStored, F::LostInCompaction], &F::LOSS_DOUBTS),
            Promise::NothingReadLost => (
                &[F::LostAfterRead],
                &[
                    F::OutdatedRemoval,
                    F::UncertainLoss,
                    F::LostInCompaction,
                    F::DeletedAfterCompaction,
                    F::Unreplicated,
                    F::UnreplicatedRead,
                    F::HangingTransaction,
                ],
            ),
            Promise::StoredOnce => (&[F::StoredTwice], &[F::EqualContents, F::OpenDuplicate, F::RepeatedDeadLetter, F::UnknownContents]),
            Promise::KeyOrder => (
                &[F::Gap, F::OutOfOrder],
                &[F::Overtaken, F::OldValueRepeated, F::PossibleGap, F::UncertainOrder, F::OlderTimestamp, F::KeyInSeveralPartitions],
            ),
            Promise::ReadAll => (
                &[F::Skipped],
                &[
                    F::OutdatedRemoval,
                    F::PossibleSkip,
                    F::PassedEqualRecord,
                    F::RemovedUnread,
                    F::UncertainLoss,
                    F::PossiblyAssumedStored,
                    F::SharedClientId,
                    F::Unread,
                    F::Undelivered,
                    F::NeverStarted,
                    F::LateStart,
                    F::RemovedBeforeStart,
                    F::PassedWhileDeleted,
                    F::PossibleSkipAtRestart,
                    F::PassedWithoutCommit,
                    F::PossiblyDropped,
                    F::FetchedAndLost,
                    F::PendingRefetch,
                ],
            ),
            Promise::NoAbortedRead => (&[F::AbortedRead], &[F::AbortUndone]),
            Promise::EffectOnce => (
                &[F::EffectTwice, F::NoEffect, F::SkippedInput, F::LostOutput, F::AbortedOutputCommitted],
                &[
                    F::OutdatedRemoval,
                    F::MissingFromCommit,
                    F::SilentAbort,
                    F::UncertainLoss,
                    F::PossiblyAssumedStored,
                    F::Unreplicated,
                    F::DeletedUnreplicated,
                    F::WrittenToDeletedTopic,
                    F::HangingTransaction,
                    F::UnknownKeys,
                    F::DeletedAfterCompaction,
                    F::SeparateCommit,
                    F::PossibleOmission,
                    F::PossiblyDroppedInput,
                    F::PassedOpenOutput,
                    F::PossibleRepeat,
                    F::PossibleSkip,
                    F::PassedEqualRecord,
                    F::RemovedUnread,
                    F::AbortedInput,
                    F::LostInCompaction,
                    F::RemovedBeforeStart,
                    F::PassedWhileDeleted,
                    F::LateStart,
                    F::PossibleSkipAtRestart,
                    F::PassedWithoutCommit,
                    F::PlainCommit,
                    F::UncertainEffect,
                    F::SharedClientId,
                    F::UnattributedReads,
                ],
            ),
            Promise::ReadOnce => (
                &[F::ReadTwice, F::RetryReadAgain],
                &[
                    F::SharedClientId,
                    F::FetchedAgain,
                    F::UnattributedReads,
                    F::RestartedBeforeCommit,
                    F::SeekOrOtherConsumer,
                    F::ReadOfFormerTopic,
                ],
            ),
            Promise::WriteWithin(_) => (
                &[F::WriteDelay, F::CommitDelay, F::WriteFailed, F::TransactionFailed, F::DeadLetterFailed],
                &[
                    F::HiddenWait,
                    F::DelayedStart,
                    F::HeldBack,
                    F::AbortedWhileWaiting,
                    F::AcknowledgedImplicitly,
                    F::OpenTransaction,
                    F::PendingWrites,
                ],
            ),
            Promise::ReadWithin(_) => (
                &[F::Skipped, F::SkippedWithoutGroup, F::ReadDelay],
                &[
                    F::OutdatedRemoval,
                    F::PossibleSkip,
                    F::PassedEqualRecord,
                    F::UncertainLoss,
                    F::PossiblyAssumedStored,
                    F::SharedClientId,
                    F::NeverStarted,
                    F::LateStart,
                    F::PassedWithoutGroup,
                    F::PassedWhileDeleted,
                    F::RestartedBeforeCommit,
                    F::PossibleSkipAtRestart,
                    F::PassedWithoutCommit,
                    F::PossibleRestart,
                    F::DelayedJoin,
                    F::Undelivered,
                    F::PendingReads,
                    F::RemovedUnread,
                    F::RemovedBeforeStart,
                    F::ReadOfFormerTopic,
                    F::RefetchDelay,
                    F::PossiblyDropped,
                    F::FetchedAndLost,
                    F::PendingRefetch,
                ],
            ),
            Promise::OnlineWithin(_) => (&[F::Offline], &[F::PartlyOffline, F::StillOffline, F::DeletedOffline]),
            Promise::Answer { .. } | Promise::AllOrNothing | Promise::Pipeline(_) => (&[], &[]),
        }
    }

    /// For a promise about a time, the wait that it limits and the limit.
    fn wait_limit(&self) -> Option<(Finding, Micros)> {
        match *self {
            Promise::WriteWithin(limit) => Some((Finding::WriteDelay, limit)),
            Promise::ReadWithin(limit) => Some((Finding::ReadDelay, limit)),
            Promise::OnlineWithin(limit) => Some((Finding::Offline, limit)),
            _ => None,
        }
    }

    /// How many records or partitions the run gives the promise to check.
    pub(crate) fn checked_count(&self, report: &ClientImpactReport) -> u64 {
        let coverage = &report.coverage;
        match self {
            Promise::NothingLost => coverage.acknowledged,
            Promise::WriteWithin(_) => report.total(|tally| tally.acknowledged),
            Promise::KeyOrder if !coverage.has_repeated_key => 0,
            Promise::StoredOnce | Promise::KeyOrder => coverage.stored,
            Promise::NothingReadLost => coverage.read,
            Promise::ReadWithin(_) => report.total(|tally| tally.read),
            Promise::ReadAll => coverage.read_by_groups,
            Promise::ReadOnce => {
                report.clients.iter().filter(|of| matches!(of.client, ReportedClient::Group(_))).map(|of| of.tally.read).sum()
            }
            Promise::NoAbortedRead => coverage.aborted_before_readers,
            Promise::EffectOnce => coverage.transactional_inputs,
            Promise::OnlineWithin(_) => coverage.partitions,
            Promise::Answer { .. } => 1,
            Promise::AllOrNothing | Promise::Pipeline(_) => 0,
        }
    }

    /// For a promise about a time, the longest wait that it allows.
    pub(crate) fn limit(&self) -> Option<Micros> {
        self.wait_limit().map(|(_, limit)| limit)
    }

    /// Whether the promise is meaningful only for a run with consumers.
    pub fn needs_readers(&self) -> bool {
        use Promise::{EffectOnce, NoAbortedRead, NothingReadLost, ReadAll, ReadOnce, ReadWithin};
        matches!(self, NothingReadLost | ReadWithin(_) | ReadOnce | ReadAll | NoAbortedRead | EffectOnce)
    }

    /// How long a run may have to continue after its last action before the verdict is certain.
    pub fn required_wait(&self) -> Micros {
        match self {
            Promise::NothingLost | Promise::NothingReadLost => FAILOVER_DURATION,
            // Give the cluster time to settle.
            Promise::Answer { .. } => SECOND,
            _ => self.wait_limit().map_or(0, |(_, limit)| limit + 1),
        }
    }
}

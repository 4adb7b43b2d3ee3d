//! Judges one run: whether its fault struck, whether it did harm, and what the cluster saw of it.

use super::mistakes::{Mistake, Signs, diagnose};
use super::plan::{Plan, innermost, is_selected};
use crate::serve::activity::Subject;
use crate::serve::test::FinishedTest;
use kafka_playground::cluster::trace::TraceEntry;
use kafka_playground::judge::{self, Gap, Note, Outcome, ReportedClient};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::fact::{Fact, FactKind, ShareChange};
use kafka_playground::kafka::fault::RequestFault;
use kafka_playground::kafka::protocol::Api;
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::language::command::{Command, Promise};
use kafka_playground::sim::{EPOCH, Micros, NodeId, SECOND};
use kafka_playground::text::describe_fact;
use kafka_playground::text::promise::{describe_evidence, describe_harm, describe_promise};
use kafka_playground::text::report::{describe_note, describe_unapplied, format_report};
use kafka_playground::text::{Lang, format_clock};
use std::collections::BTreeSet;

const MAX_TIMELINE_LINES: usize = 9;
/// A rebalance that has taken this long is waiting for a member that is gone.
const STALLED_REBALANCE_DURATION: Micros = 2 * SECOND;
/// A read this shortly before the test ended is part of its final check. A consumer that is stuck keeps the test waiting for longer.
const FINAL_CHECK_DURATION: Micros = 2 * SECOND;
/// How much longer than its first start a restart of the application may take, for example on a busy machine.
const RESTART_MARGIN: Micros = 2 * SECOND;

/// The result of one run.
#[derive(Clone)]
pub(super) enum Verdict {
    Passed,
    /// The fault never struck, for this reason.
    NotStruck(String),
    /// A fault of a client's process is not possible, for this reason.
    NoProcess(&'static str),
    /// The run failed with this output, but that shows no harm to the application, for this reason.
    Unclear {
        reason: &'static str,
        output: String,
    },
    NotTested(Doubt),
    Harm(Box<Harm>),
    /// The run was stopped because the exploration ended.
    Cancelled,
}

impl Verdict {
    pub(super) fn harm(&self) -> Option<&Harm> {
        if let Verdict::Harm(harm) = self { Some(harm) } else { None }
    }

    pub(super) fn doubt(&self) -> Option<&Doubt> {
        if let Verdict::NotTested(doubt) = self { Some(doubt) } else { self.harm()?.doubt.as_ref() }
    }
}

/// Why a run counts as neither passed nor harmful. Usually a promise was not tested, so that `serve` would fail the run whatever the
/// test says. `nothing-lost` is also in doubt if records with acks=0 are missing.
#[derive(Clone)]
pub(super) struct Doubt {
    pub(super) reason: String,
    /// The test's output. If a promise is in doubt, the report follows.
    pub(super) output: String,
}

/// What went wrong in a run.
#[derive(Clone)]
pub(super) struct Harm {
    pub(super) failure: Option<String>,
    /// The broken promises, each with its evidence.
    pub(super) broken: Vec<String>,
    pub(super) doubt: Option<Doubt>,
    pub(super) timeline: Vec<String>,
    pub(super) hints: Vec<String>,
    pub(super) mistakes: Vec<&'static Mistake>,
    /// The lines of the plan that had no effect.
    pub(super) idle_lines: Vec<String>,
    pub(super) decisive_at: Micros,
    pub(super) recording: String,
    pub(super) output: String,
}

/// A finished run with faults, and the clients that count as the application.
pub(super) struct Judge<'a> {
    pub(super) test: &'a FinishedTest,
    pub(super) plan: &'a Plan,
    pub(super) clients: &'a [String],
}

impl Judge<'_> {
    pub(super) fn verdict(&self, output: String) -> Verdict {
        let (test, facts) = (self.test, self.facts());
        if let Some((client, is_test)) = test.unreached.first_key_value() {
            if cfg!(target_os = "linux") && !is_test {
                return Verdict::NotStruck(format!("The process of {client} had already ended."));
            }
            let reason = if cfg!(target_os = "linux") { "it runs in the test's own process; see --app" } else { "that needs Linux" };
            return Verdict::NoProcess(reason);
        }
        let (broken, of_spared): (Vec<_>, Vec<_>) =
            test.review.verdicts.iter().filter(|of| of.outcome == Outcome::Broken).partition(|verdict| !self.harms_only_spared(verdict));
        let is_required = |line: &str| self.plan.required.iter().any(|required| required.ends_with(line));
        if let Some((line, error)) = test.review.unapplied.iter().find(|(line, _)| is_required(line)).filter(|_| broken.is_empty()) {
            return Verdict::NotStruck(describe_unapplied(Lang::En, line, error.as_ref()).text());
        }
        // Missing records with acks=0 break no promise, but such a run must not count as harmless.
        let has_missing = test.review.report.count(judge::Harm::MissingWithoutAck) > 0;
        let is_in_doubt = |it: &&judge::Verdict| {
            (it.outcome == Outcome::NotTested && test.review.fails_run(it)) || (has_missing && it.promise == Promise::NothingLost)
        };
        let doubt = test.review.verdicts.iter().find(is_in_doubt).map(|of| Doubt {
            reason: of.promise.to_string(),
            output: format!("{output}\n{}", format_report(Lang::En, &test.review, &test.world, None, None)),
        });
        if broken.is_empty() {
            let has_passed = test.failure.is_none() && of_spared.is_empty();
            // KafkaJS has an assignor of its own, so its groups refuse the member that a fault starts.
            let refusal = Fact::ConsumerFailed { error: ErrorCode::InconsistentGroupProtocol.into() };
            if let Some(refused) = facts.iter().find(|entry| entry.fact == refusal).filter(|_| has_passed && doubt.is_none()) {
                return Verdict::NotStruck(format!("The group refused {}, because they share no assignor.", test.world.name(refused.node)));
            }
            if let Some(reason) = self.missed_effect().filter(|_| has_passed && doubt.is_none()) {
                return Verdict::NotStruck(reason.to_owned());
            }
            if has_passed {
                // A fault of several steps may do its harm only with the last one, such as the crash of a leader that is cut off.
                // `expire` only saves time, and is refused for a client without a session.
                let is_missing_step = |(line, error): &&(String, Option<_>)| match Command::parse(line).map(innermost) {
                    Ok(Command::Expire { .. }) => error.is_none(),
                    command => command.is_ok_and(|command| command.is_fault()),
                };
                let missing = test.review.unapplied.iter().find(is_missing_step);
                let unfinished = missing.map(|(line, error)| Verdict::NotStruck(describe_unapplied(Lang::En, line, error.as_ref()).text()));
                return doubt.map(Verdict::NotTested).or(unfinished).unwrap_or(Verdict::Passed);
            }
            if self.last_ended_process().is_some_and(|gone| !self.has_reconnected(gone) && !self.had_time_to_restart(gone)) {
                let reason = "the application did not connect again after it was ended; if nothing restarts it, see --app";
                return doubt.map_or(Verdict::Unclear { reason, output }, Verdict::NotTested);
            }
            if test.may_have_ended_test {
                let reason = "the process that was ended was not started again, and may have been the test itself; see --app";
                return doubt.map_or(Verdict::Unclear { reason, output }, Verdict::NotTested);
            }
            let has_harmed_test = !of_spared.is_empty() || self.has_stuck_test_consumer();
            if let Some(reason) = has_harmed_test.then_some("the fault harmed the test's own clients").or(self.excuse()) {
                return doubt.map_or(Verdict::Unclear { reason, output }, Verdict::NotTested);
            }
        }
        let (signs, name) = (self.signs(), |node| test.world.name(node));
        let describe = |of: &&judge::Verdict| {
            format!("{}. {}", describe_promise(Lang::En, &of.promise).text(), describe_evidence(Lang::En, of, name).text())
        };
        let is_idle = |line: &&String| test.review.unapplied.iter().any(|(idle, _)| line.ends_with(idle));
        Verdict::Harm(Box::new(Harm {
            failure: test.failure.clone(),
            broken: broken.iter().map(describe).collect(),
            doubt,
            timeline: self.timeline(broken.iter().find_map(|verdict| verdict.witness.as_ref()?.partition.as_ref())),
            hints: self.hints(&signs, &broken),
            mistakes: diagnose(&signs, &self.plan.exposes),
            idle_lines: self.plan.lines.iter().filter(is_idle).cloned().collect(),
            decisive_at: broken.iter().find_map(|of| of.harmed_at()).or(facts.first().map(|first| first.at)).unwrap_or(test.world.now),
            recording: test.recording.clone(),
            output,
        }))
    }

    fn facts(&self) -> &[TraceEntry] {
        &self.test.activity.since_fault
    }

    fn is_application(&self, node: NodeId) -> bool {
        self.test.world.outside_client(node).is_some_and(|client| is_selected(self.clients, &client.name))
    }

    /// The facts of the application's clients since the fault.
    fn own_facts(&self) -> impl DoubleEndedIterator<Item = &TraceEntry> {
        self.facts().iter().filter(|entry| self.is_application(entry.node))
    }

    fn has_after(&self, at: Micros, is_wanted: impl Fn(&TraceEntry) -> bool) -> bool {
        self.facts().iter().any(|entry| entry.at > at && is_wanted(entry))
    }

    /// Why a fault that was applied has not reached the application, if the cluster can tell.
    fn missed_effect(&self) -> Option<&'static str> {
        let has_rival = self.plan.lines.iter().any(|line| line.contains("transactional.id="));
        let is_refusal = |later: &TraceEntry| matches!(later.fact, Fact::RequestFailed { .. }) && self.is_application(later.node);
        self.facts().iter().find_map(|entry| match &entry.fact {
            Fact::ProducerIdAssigned { epoch: 1.., .. } if has_rival && !self.has_after(entry.at - 1, is_refusal) => {
                Some("No request of the application failed after it was fenced.")
            }
            Fact::PartitionsAdded { topic, from, .. } => {
                let is_new = |of: &TopicPartition| of.topic == *topic && of.partition >= *from;
                let is_write = |later: &TraceEntry| matches!(&later.fact, Fact::Appended { partition, .. } if is_new(partition));
                (!self.has_after(entry.at, is_write)).then_some("No record was written to a new partition.")
            }
            _ => None,
        })
    }

    /// The last time that a fault crashed the process of a client or sent it SIGTERM.
    fn last_ended_process(&self) -> Option<&TraceEntry> {
        self.facts().iter().rfind(|entry| matches!(entry.fact, Fact::ProcessKilled | Fact::StopRequested))
    }

    fn has_reconnected(&self, gone: &TraceEntry) -> bool {
        // There is no `Connected` if the new process connects before the cluster has closed the old one's last connection.
        let is_active = |fact: &Fact| matches!(fact, Fact::Connected | Fact::PartitionsAssigned { .. });
        self.has_after(gone.at, |entry| is_active(&entry.fact) && self.is_application(entry.node))
    }

    /// Whether `--app` was started again, and the test then went on for clearly longer than the client had needed for its first start.
    fn had_time_to_restart(&self, gone: &TraceEntry) -> bool {
        let (activity, has_restarted) = (&self.test.activity, self.test.was_app_restarted);
        let times = activity.exit.zip(activity.startup_times.get(&gone.node));
        has_restarted && times.is_some_and(|(exit, startup)| exit.at - gone.at > 2 * startup + RESTART_MARGIN)
    }

    /// What shows that a promise was not tested for this reason.
    fn gap(&self, promise: &Promise, gap: Gap) -> Option<&judge::Witness> {
        self.test.review.verdicts.iter().find(|verdict| verdict.promise == *promise && verdict.gap == Some(gap))?.witness.as_ref()
    }

    fn is_spared(&self, client: &ReportedClient) -> bool {
        match client {
            ReportedClient::Producer(node) => !self.is_application(*node),
            ReportedClient::Group(group) => {
                let users = self.test.activity.counts.keys().filter(|(.., subject)| matches!(subject, Subject::Group(of) if of == group));
                users.map(|(client, ..)| !is_selected(self.clients, client)).reduce(|all, one| all && one).unwrap_or(false)
            }
            _ => false,
        }
    }

    fn harms_only_spared(&self, verdict: &judge::Verdict) -> bool {
        let harmed = self.test.review.report.clients.iter().filter(|of| match verdict.harm {
            Some(judge::Harm::Lost) => of.tally.lost > 0,
            Some(judge::Harm::OutOfOrder) => of.tally.out_of_order > 0,
            Some(judge::Harm::Skipped) => of.tally.skipped > 0,
            _ => false,
        });
        harmed.map(|of| self.is_spared(&of.client)).reduce(|all, one| all && one).unwrap_or(false)
    }

    /// Whether only groups of the test are behind, and one of its consumers has read nothing since a request for its position failed.
    fn has_stuck_test_consumer(&self) -> bool {
        let report = &self.test.review.report;
        let waiting = report.top_level_clients().filter(|of| of.tally.unread.as_ref().is_some_and(|wait| wait.to >= report.until));
        let groups = waiting.map(|of| &of.client).filter(|client| matches!(client, ReportedClient::Group(_)));
        let stalled = self.gap(&Promise::ReadAll, Gap::Unfinished).and_then(|case| case.client.as_ref());
        let behind = Vec::from_iter(groups.chain(stalled.filter(|client| matches!(client, ReportedClient::Group(_)))));
        let is_stuck = |failed: &TraceEntry| {
            matches!(failed.fact, Fact::RequestFailed { request: Api::OffsetFetch | Api::ListOffsets, .. })
                && !self.is_application(failed.node)
                && !self.has_after(failed.at, |later| later.node == failed.node && matches!(later.fact, Fact::RecordsRead { .. }))
        };
        !behind.is_empty() && behind.iter().all(|group| self.is_spared(group)) && self.facts().iter().any(is_stuck)
    }

    /// Why a correct application could not have passed the test by the time it ended, if the cluster can tell.
    fn excuse(&self) -> Option<&'static str> {
        let (exit, facts) = (self.test.activity.exit?, self.facts());
        let is_delayed = |entry: &TraceEntry| matches!(entry.fact, Fact::FaultInjected { fault: RequestFault::Delay(_, by), .. } if entry.at + by > exit.at);
        // If the application has stopped trying and the test has then begun to read, the test has not merely given up.
        let last_failure = self.own_facts().rfind(|entry| matches!(entry.fact, Fact::RequestFailed { .. }));
        // A delayed request fails only if the application gives up on it.
        let is_waiting =
            last_failure.is_none() && facts.iter().any(is_delayed) && self.own_facts().all(|entry| entry.fact != Fact::Disconnected);
        let since = last_failure.or(facts.first())?.at;
        let has_checked = !is_waiting && self.has_after(since, |entry| matches!(entry.fact, Fact::PositionReset { .. }));
        // An application with a new transactional id for each process does not abort the transaction of its predecessor.
        let has_restarted = self.last_ended_process().is_some() || self.test.was_app_restarted;
        let is_successor = |entry: &TraceEntry| match entry.fact {
            Fact::Connected => has_restarted && self.is_application(entry.node),
            Fact::ProducerIdAssigned { epoch: 0, .. } => self.is_application(entry.node),
            _ => false,
        };
        let is_abandoned = |began: &Micros| self.has_after(*began, is_successor);
        let is_stalled = |began: &Micros| exit.at - began > STALLED_REBALANCE_DURATION;
        let is_undiscovered = |entry: &TraceEntry| {
            match &entry.fact {
            Fact::PartitionsAdded { topic, from, .. } => !self.has_after(entry.at, |later| {
                matches!(&later.fact, Fact::PartitionsAssigned { partitions, .. } if partitions.iter().any(|of| of.topic == *topic && of.partition >= *from))
            }),
            _ => false,
        }
        };
        if exit.was_down || ((exit.had_deferred_commands || facts.iter().any(is_delayed)) && !has_checked && !self.has_stopped_consuming())
        {
            Some("the test gave up before the fault had ended")
        } else if self.test.activity.read_too_early.values().any(|at| exit.at - at < FINAL_CHECK_DURATION) {
            Some("the test read a partition before its new leader had made the last acknowledged records readable")
        } else if self.test.activity.open_transactions.values().any(is_abandoned) {
            Some("the test gave up while the ended process's transaction was open; a stable transactional.id aborts it at the restart")
        } else if self.test.activity.open_rebalances.values().any(is_stalled) || self.has_dead_share_member() {
            Some("the test gave up while the group waited for a member's session timeout")
        } else {
            facts
                .iter()
                .any(is_undiscovered)
                .then_some("the test gave up before the consumer had refreshed its metadata; shorten that interval")
        }
    }

    /// Whether a process has ended, no member has left its share group since, and the group still has records to acknowledge. Such a
    /// group does not rebalance, so the partitions of the dead member wait without any sign.
    fn has_dead_share_member(&self) -> bool {
        let Some(gone) = self.last_ended_process().filter(|gone| self.is_application(gone.node)) else { return false };
        let (world, counts) = (&self.test.world, &self.test.activity.counts);
        let client = world.name(gone.node);
        let subjects = |api: Api| counts.keys().filter(move |(_, name, _)| *name == api.name());
        let is_behind = |group: &str, partition| {
            let log = world.leader(partition).and_then(|leader| world.brokers.get(&leader)?.log(partition));
            log.zip(world.share_partition(group, partition)).is_none_or(|(log, shared)| shared.start_offset() < log.end_offset())
        };
        subjects(Api::ShareGroupHeartbeat).any(|(member, _, subject)| match subject {
            Subject::Group(group) if *member == client => {
                !self.has_after(gone.at - 1, |entry| matches!(&entry.fact, Fact::MemberLeft { group: of, .. } if of == group))
                    && subjects(Api::ShareFetch).any(|(.., of)| matches!(of, Subject::Partition(of) if is_behind(group, of)))
            }
            _ => false,
        })
    }

    /// Whether a commit was refused for good, and the consumer then neither committed nor was assigned partitions again.
    fn has_stopped_consuming(&self) -> bool {
        let is_refused = |entry: &&TraceEntry| matches!(entry.fact, Fact::RequestFailed { request: Api::OffsetCommit, error: Some(error), .. } if !error.is_retriable());
        let goes_on = |entry: &TraceEntry| match entry.fact {
            Fact::PartitionsAssigned { .. } => self.is_application(entry.node),
            ref fact => matches!(fact, Fact::OffsetsCommitted { .. }),
        };
        self.own_facts().find(is_refused).is_some_and(|refused| !self.has_after(refused.at, goes_on))
    }

    fn signs(&self) -> Signs {
        let (activity, report) = (&self.test.activity, &self.test.review.report);
        let has = |harm| report.count(harm) > 0;
        let is_write_failure = |entry: &&TraceEntry| {
            matches!(
                entry.fact,
                Fact::RequestFailed { request: Api::Produce | Api::EndTxn | Api::AddPartitionsToTxn | Api::TxnOffsetCommit, .. }
            )
        };
        let is_ack = |entry: &TraceEntry| matches!(entry.fact, Fact::BatchAcknowledged { .. }) && self.is_application(entry.node);
        let fatal = [ErrorCode::ProducerFenced, ErrorCode::InvalidProducerEpoch, ErrorCode::OutOfOrderSequenceNumber];
        let got_error = |errors: &[ErrorCode]| {
            self.own_facts().any(|of| matches!(of.fact, Fact::RequestFailed { error: Some(error), .. } if errors.contains(&error)))
        };
        let is_one_too_low = |((_, partition), offset): (&(_, _), &i64)| activity.read_to.get(partition) == Some(&(offset + 1));
        let assumed_stored = self.facts().iter().any(|entry| matches!(entry.fact, Fact::BatchAssumedStored { .. }));
        Signs {
            lost_with_weak_acks: has(judge::Harm::MissingWithoutAck) || (has(judge::Harm::Lost) && self.weakest_acks().is_some()),
            lost_with_acks_all: has(judge::Harm::Lost) && activity.weak_acks.is_empty(),
            reused_sequence: has(judge::Harm::Unstored) && !assumed_stored,
            assumed_stored,
            reordered: has(judge::Harm::OutOfOrder),
            stored_twice: has(judge::Harm::StoredTwice),
            has_equal_records: report.has_equal_records,
            never_stored: has(judge::Harm::NeverStored),
            skipped: has(judge::Harm::Skipped) && !has(judge::Harm::Lost),
            reread: has(judge::Harm::ReadTwice) || report.has_refetched || self.rereads().is_some(),
            commits_one_too_low: !activity.committed.is_empty() && activity.committed.iter().all(is_one_too_low),
            passed_aborted_input: has(judge::Harm::NoEffect) || self.gap(&Promise::EffectOnce, Gap::InsideClient).is_some(),
            aborted: self.facts().iter().any(|entry| matches!(entry.fact, Fact::TransactionDecided { commit: false, .. })),
            was_restarted: self.own_facts().any(|entry| matches!(entry.fact, Fact::ProcessKilled | Fact::StopRequested)),
            has_finished: self.test.has_app_finished,
            stopped_after_refused_commit: self.has_stopped_consuming(),
            stopped_writing: self.own_facts().rfind(is_write_failure).is_some_and(|failure| !self.has_after(failure.at, is_ack)),
            had_fatal_error: got_error(&fatal),
            had_unreleased_instance_id: got_error(&[ErrorCode::UnreleasedInstanceId]),
            has_failed_promise: self.test.review.verdicts.iter().any(|verdict| self.test.review.fails_run(verdict)),
            loops: report.notes.iter().any(|note| matches!(note, Note::RepeatedRequest { .. })),
        }
    }

    /// The application's `acks`, if it is 0 or 1.
    fn weakest_acks(&self) -> Option<i16> {
        self.test.activity.weak_acks.iter().filter(|(client, _)| is_selected(self.clients, client)).map(|(_, acks)| *acks).min()
    }

    /// The first read of the application at an offset that it had fetched before. Unlike `read-once`, this also counts a restart.
    fn rereads(&self) -> Option<&TraceEntry> {
        let is_handed_over = |entry: &&TraceEntry| match entry.fact {
            Fact::PartitionsAssigned { .. } => self.is_application(entry.node),
            ref fact => matches!(fact, Fact::RecordsShared { change: ShareChange::Acquired { deliveries: 2.. }, .. }),
        };
        let assigned = self.facts().iter().find(is_handed_over)?;
        let read_before = |partition| self.test.activity.read_before_fault.get(partition).copied().unwrap_or(0);
        self.own_facts().filter(|entry| entry.at >= assigned.at).find(
            |entry| matches!(&entry.fact, Fact::RecordsRead { partition, first_offset, .. } if *first_offset < read_before(partition)),
        )
    }

    /// What the cluster saw besides the broken promises.
    fn hints(&self, signs: &Signs, broken: &[&judge::Verdict]) -> Vec<String> {
        let (world, report) = (&self.test.world, &self.test.review.report);
        let kinds = [judge::Harm::NeverStored, judge::Harm::MissingWithoutAck, judge::Harm::StoredTwice];
        let unpromised = kinds.into_iter().filter(|kind| broken.iter().all(|verdict| verdict.harm != Some(*kind)));
        let mut hints: Vec<String> = unpromised.filter_map(|kind| Some(describe_harm(Lang::En, report, kind)?.text())).collect();
        let untested = self.test.review.verdicts.iter().filter(|verdict| verdict.gap.is_some_and(|gap| gap != Gap::NothingToCheck));
        hints.extend(untested.map(|verdict| describe_evidence(Lang::En, verdict, |node| world.name(node)).text()));
        if let Some(Fact::RecordsRead { partition, first_offset, .. }) = self.rereads().map(|entry| &entry.fact) {
            hints
                .push(format!("From {partition}@{first_offset} on, the application fetched records that it had fetched before the fault."));
        }
        let observed = [
            (signs.commits_one_too_low, "Each last commit names the last record, and not the offset after it."),
            (signs.stopped_after_refused_commit, "After its commit was refused, the consumer never committed or rejoined."),
            (signs.stopped_writing, "After its last failed request, the application got nothing acknowledged."),
            (signs.has_finished, "The application exited with code 0, so it was not started again."),
        ];
        hints.extend(observed.into_iter().filter(|(is_seen, _)| *is_seen).map(|(_, hint)| hint.to_owned()));
        hints.extend(self.weakest_acks().map(|acks| format!("The application writes with acks={acks}.")));
        hints.extend(report.notes.iter().map(|note| describe_note(Lang::En, note).text()));
        hints
    }

    /// The fault, and the first of each thing that the application did next.
    fn timeline(&self, harmed: Option<&TopicPartition>) -> Vec<String> {
        let (world, facts) = (&self.test.world, self.facts());
        // One fault can move many leaders, and only one election is shown.
        let elected =
            harmed.filter(|of| facts.iter().any(|e| matches!(&e.fact, Fact::LeaderElected { partition, .. } if partition == *of)));
        let is_shown = |entry: &&TraceEntry| match &entry.fact {
            Fact::LeaderElected { partition, .. } => elected.is_none_or(|elected| elected == partition),
            Fact::Killed => !self.is_application(entry.node),
            Fact::ProcessKilled | Fact::PartitionsAdded { .. } | Fact::OffsetsCommitted { .. } => true,
            Fact::TransactionDecided { .. } | Fact::MemberJoined { .. } | Fact::ShutdownStarted { .. } | Fact::RecordsRemoved { .. } => {
                true
            }
            Fact::RequestFailed { .. } | Fact::BatchAcknowledged { .. } | Fact::RecordsRead { .. } | Fact::BatchRetried { .. } => {
                self.is_application(entry.node)
            }
            Fact::Disconnected => self.is_application(entry.node),
            fact => fact.kind() == FactKind::Fault,
        };
        let mut kinds = BTreeSet::new();
        let is_new = |entry: &&TraceEntry| {
            kinds.insert((<&str>::from(&entry.fact), matches!(entry.fact, Fact::TransactionDecided { commit: true, .. })))
        };
        let before = self.test.activity.before_fault.iter().filter(|before| facts.first().is_some_and(|first| first.at == before.at));
        let name = |node| world.name(node).to_string();
        let line = |entry: &TraceEntry| {
            let told = describe_fact(Lang::En, &entry.fact, &name(entry.node), entry.at, &name);
            format!("{}  {} {}", format_clock(entry.at - EPOCH), told.who, told.said.text())
        };
        before.chain(facts.iter().filter(is_shown).filter(is_new)).take(MAX_TIMELINE_LINES).map(line).collect()
    }
}

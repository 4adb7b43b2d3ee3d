//! Measures how long producers go without an acknowledgement.

use super::finding::{Finding, WorstCase};
use super::history::FactAt;
use super::leaders::Leaders;
use super::report::{ClientStats, ClientWait, ReportedClient};
use super::{ClientAccounting, Tallies};
use crate::cluster::trace::TraceEntry;
use crate::kafka::errors::{ErrorCode, Exception};
use crate::kafka::fact::{AckSource, Fact, TransactionEndReason};
use crate::kafka::protocol::Api;
use crate::kafka::record::{RecordDigest, TopicPartition, is_internal};
use crate::sim::{EPOCH, Micros, NodeId, SECOND};
use crate::world::World;
use std::collections::{BTreeSet, VecDeque};
use std::ops::Range;
use std::rc::Rc;

/// With exponential backoff and jitter, a write can take this many times as long as the outage that delays it. In KafkaJS each `send()`
/// has its own backoff, so an old one can still wait while newer ones are acknowledged.
pub(super) const MAX_BACKOFF_FACTOR: Micros = 3;

/// A sent record that has been neither acknowledged nor failed.
#[derive(Clone, Debug)]
pub(super) struct UnackedRecord {
    pub(super) partition: TopicPartition,
    pub(super) key: Option<Rc<str>>,
    pub(super) since: Micros,
    /// Whether a leader has appended the record.
    pub(super) is_stored: bool,
}

/// The writes of an external client to one partition. Only its requests are visible, not the records buffered in the client.
#[derive(Clone, Debug, Default)]
pub(super) struct ExternalWrites {
    /// The number of batches without a response.
    pub(super) open: u32,
    /// The time at which the client started waiting for an ack, or `None` if it is not waiting.
    pub(super) waits_since: Option<Micros>,
    /// The time at which the client's connection to the leader broke. The client's next send resets this to `None`.
    pub(super) cut_off_at: Option<Micros>,
    /// The earliest time at which the application may have handed the oldest waiting record to the client.
    pub(super) created_at: Option<Micros>,
    pub(super) acknowledged_at: Micros,
    /// For each batch without a response, its timestamp, or else the time at which it was sent.
    pub(super) timestamps: VecDeque<Micros>,
    /// The contents of the records that have no ack. `None` stands for records whose contents are not known.
    pub(super) unacked_contents: BTreeSet<Option<u64>>,
    /// The transactional id of the latest batch, until that transaction is aborted.
    pub(super) transaction: Option<Rc<str>>,
    /// Whether the latest response had an error that is not retriable.
    pub(super) is_refused: bool,
}

impl ExternalWrites {
    fn remove_contents(&mut self, acknowledged: &[RecordDigest]) {
        acknowledged.iter().for_each(|digest| _ = self.unacked_contents.remove(&Some(digest.content)));
    }

    /// Ends the oldest open request, and returns the timestamp of its batch.
    fn on_response(&mut self) -> Option<Micros> {
        self.open = self.open.saturating_sub(1);
        self.timestamps.pop_front()
    }
}

impl ClientAccounting {
    /// Processes a fact about a producer. `first_sent` is the time at which an external client first sent the records of an ack.
    pub(super) fn on_write_fact(&mut self, when: FactAt, TraceEntry { node, fact, .. }: &TraceEntry, first_sent: Option<Micros>) {
        let (at, node) = (when.at, *node);
        let producer = || Some(ReportedClient::Producer(node));
        match fact {
            Fact::RecordSent { record, partition, key, sent_at, .. } if !is_internal(&partition.topic) => {
                self.tallies.producer(node);
                self.unacked.insert(
                    *record,
                    UnackedRecord { partition: partition.clone(), key: key.clone(), since: self.since.max(*sent_at), is_stored: false },
                );
            }
            Fact::RecordAcknowledged { record, partition, offset, sent_at, .. } => {
                self.unacked.remove(record);
                match offset {
                    Some(_) => self.on_ack(node, partition, *sent_at, when, 1),
                    // With acks=0 the producer waits for no ack, but a record can wait for a leader.
                    None => {
                        self.tallies.count(partition, producer(), |tally| tally.sent_without_ack += 1);
                        self.tallies.add_ack_wait(node, ClientWait::new(Some(partition), self.since.max(*sent_at), at), Some(when.fact));
                    }
                }
            }
            Fact::BatchSent { partition, records, acks: 0, age, .. } => {
                if at - age >= self.since.max(EPOCH) {
                    self.tallies.add_producer_wait(Finding::HeldBack, node, at - age..at, Some(when.fact));
                }
                self.has_external_writes = true;
                self.tallies.count(partition, producer(), |tally| tally.sent_without_ack += *records as u64);
            }
            Fact::FaultInjected {
                api: Api::ApiVersions | Api::Metadata | Api::InitProducerId | Api::AddPartitionsToTxn, client, ..
            } => {
                self.delayed_starts.insert(*client);
            }
            Fact::BatchSent { partition, age, may_be_older, transaction, digests, .. } => {
                self.has_external_writes = true;
                self.tallies.producer(node);
                let writes = self.writes.entry((node, partition.clone())).or_default();
                writes.open += 1;
                writes.transaction = transaction.clone();
                match digests {
                    Some(digests) => writes.unacked_contents.extend(digests.iter().map(|digest| Some(digest.content))),
                    None => _ = writes.unacked_contents.insert(None),
                }
                // A batch that was created between the loss of the connection and the end of the outage has waited for a new connection.
                // Any other timestamp may be an event time.
                let was_cut_off = writes.cut_off_at.take().is_some_and(|cut_off_at| cut_off_at <= at - age);
                let since = if was_cut_off && self.leaders.was_offline_since(partition, at - age) { at - age } else { at };
                // A timestamp from before the run is an event time. Without a reliable one, any fault may have held the record back.
                let timestamp = Some(at - age).filter(|timestamp| *timestamp >= self.since.max(EPOCH));
                writes.timestamps.push_back(timestamp.unwrap_or(at));
                if writes.waits_since.is_none() {
                    let first_fault = self.faults.first().map(|fault| fault.at).filter(|_| *may_be_older || timestamp.is_none());
                    // Each ack ends the time without one.
                    let from = timestamp.into_iter().chain(first_fault).min().map(|from| from.max(writes.acknowledged_at));
                    let may_back_off = |from| *may_be_older && self.leaders.was_offline_since(partition, from);
                    writes.created_at = from.map(|from| if may_back_off(from) { at - MAX_BACKOFF_FACTOR * (at - from) } else { from });
                }
                writes.waits_since.get_or_insert(since);
            }
            // A broker has written to a dead-letter queue. No client waits for that.
            Fact::BatchAcknowledged { partition, base_offset, last_offset, .. } if !self.outside.contains(&node) => {
                self.tallies.count(partition, None, |tally| tally.acknowledged += (last_offset - base_offset + 1) as u64);
            }
            Fact::BatchAcknowledged { partition, base_offset, last_offset, transaction, source, digests, .. } => {
                if let AckSource::LaterBatch { may_be_given_up: true } = source {
                    let case = WorstCase::of_record(partition, *base_offset, None, at);
                    self.tallies.findings.add(Finding::AcknowledgedImplicitly, 1, Some(case));
                }
                let writes = self.writes.entry((node, partition.clone())).or_default();
                let timestamp = if *source == AckSource::OwnResponse { writes.on_response() } else { None };
                let since = std::mem::replace(&mut writes.waits_since, (writes.open > 0).then_some(at)).unwrap_or(at);
                writes.acknowledged_at = at;
                writes.is_refused = false;
                let digests = digests.as_deref().unwrap_or_default();
                writes.remove_contents(digests);
                // A batch can also have waited in the client while others were acknowledged.
                if let Some(created_at) = writes.created_at.take().into_iter().chain(timestamp).min() {
                    self.tallies.add_producer_wait(Finding::HeldBack, node, created_at..at, Some(when.fact));
                }
                if let Some(id) = transaction {
                    self.transaction_acks.insert((node, id.clone()), at);
                }
                self.on_ack(node, partition, since.min(first_sent.unwrap_or(at)), when, (last_offset - base_offset + 1) as u64);
                self.end_rerouted_writes(partition, digests, when);
            }
            Fact::RequestFailed { request: Api::Produce, partition: Some(partition), error } => {
                let writes = self.writes.entry((node, partition.clone())).or_default();
                writes.on_response();
                let since = writes.waits_since.unwrap_or(at);
                writes.is_refused = error.is_some_and(|error| !error.is_retriable());
                // After a retriable error the client retries the batch, so its wait continues.
                if writes.open == 0 && writes.is_refused {
                    writes.waits_since = None;
                }
                self.on_failure(node, Some(partition), since, when);
            }
            // A simulated producer reports this itself.
            Fact::RequestFailed { request: Api::AddPartitionsToTxn | Api::TxnOffsetCommit | Api::EndTxn, error: Some(error), .. }
                if self.outside.contains(&node) && !error.is_retriable() =>
            {
                self.tallies.add_failed_transaction(when);
            }
            Fact::ConnectionLost { to, .. } if self.outside.contains(&node) => {
                self.count_error(node, ErrorCode::NetworkException.name());
                let ClientAccounting { writes, partitions, .. } = self;
                for ((_, partition), writes) in writes.iter_mut().filter(|((client, _), _)| *client == node) {
                    if partitions.get(partition).is_some_and(|of| of.leader == Some(*to)) {
                        writes.cut_off_at.get_or_insert(at);
                    }
                }
            }
            Fact::RecordFailed { record, partition, error, sent_at } => {
                self.unacked.remove(record);
                self.count_error(node, error.name());
                let give_up = |tally: &mut ClientStats| {
                    tally.given_up += 1;
                    ClientStats::add(&mut tally.errors, error.name(), 1);
                };
                match partition {
                    Some(partition) => self.tallies.count(partition, producer(), give_up),
                    None => give_up(self.tallies.producer(node)),
                }
                // The application itself withdrew the records of a transaction that it aborted, but they have waited until now.
                if *error == Exception::TransactionAborted {
                    self.tallies.add_ack_wait(node, ClientWait::new(partition.as_ref(), self.since.max(*sent_at), at), Some(when.fact));
                } else {
                    let case =
                        partition.as_ref().map(|of| WorstCase { client: producer(), ..WorstCase::of_record(of, -1, Some(when), at) });
                    self.tallies.findings.add(Finding::WriteFailed, 1, case);
                    self.on_failure(node, partition.as_ref(), *sent_at, when);
                }
            }
            Fact::BatchRetried { partition, records, error } => {
                self.tallies.count(partition, producer(), |tally| ClientStats::add(&mut tally.retried, error.name(), *records as u64));
                if !self.outside.contains(&node) {
                    self.count_error(node, error.name());
                }
            }
            Fact::CommitRequested { id, max_block } => {
                self.commit_limits.extend(max_block.map(|limit| (node, limit)));
                self.adding_offsets.remove(&(node, id.clone()));
                self.committing.entry((node, id.clone())).or_insert(at);
            }
            Fact::OffsetsRequested { id, max_block } => {
                self.commit_limits.extend(max_block.map(|limit| (node, limit)));
                self.adding_offsets.insert((node, id.clone()));
                self.committing.entry((node, id.clone())).or_insert(at);
            }
            Fact::OffsetsConfirmed { id } if self.adding_offsets.remove(&(node, id.clone())) => {
                self.end_commits(when, |producer, other| producer == node && other == id);
            }
            // The first batch of an external client's transaction can follow its offsets.
            Fact::TransactionBegun { id } if self.adding_offsets.contains(&(node, id.clone())) && self.outside.contains(&node) => {}
            Fact::CommitConfirmed { id } => {
                self.end_commits(when, |producer, other| producer == node && other == id);
                // A client that can't reach a coordinator sends no EndTxn, so the commit may have begun right after the last ack.
                if let Some(from) = self.transaction_acks.remove(&(node, id.clone())).filter(|_| !self.faults.is_empty()) {
                    self.tallies.add_producer_wait(Finding::HeldBack, node, from..at, Some(when.fact));
                }
            }
            // The call throws, so the application is not waiting any more.
            Fact::TransactionFailed { .. } => _ = self.end_commits(when, |producer, _| producer == node),
            // A loaded decision may concern the previous transaction, so it must not end the wait for the current commit.
            Fact::TransactionDecided { by: TransactionEndReason::Loaded, .. } => {}
            Fact::TransactionBegun { id } | Fact::TransactionDecided { id, commit: false, .. } => {
                // An external client that begins anew has given up on its commit.
                let has_given_up = self.outside.contains(&node) && self.committing.contains_key(&(node, id.clone()));
                let is_aborted =
                    !self.end_commits(when, |_, other| other == id).is_empty() && matches!(fact, Fact::TransactionDecided { .. });
                if has_given_up || is_aborted {
                    self.tallies.add_failed_transaction(when);
                }
                if matches!(fact, Fact::TransactionDecided { .. }) {
                    self.abort_external_writes(id, when);
                }
                self.transaction_acks.retain(|(_, other), _| other != id);
            }
            Fact::Killed | Fact::Stopped | Fact::Disconnected => {
                for wait in self.end_commits(when, |producer, _| producer == node) {
                    self.tallies.add_pending(node, &wait, &self.leaders);
                }
                for (_, wait) in self.ack_waits(at).into_iter().filter(|(waiting, _)| *waiting == node) {
                    self.tallies.add_pending(node, &wait, &self.leaders);
                    self.tallies.add_ack_wait(node, wait, Some(when.fact));
                }
                self.unacked.retain(|record, _| record.producer != node.0);
                self.writes.retain(|(client, _), _| *client != node);
            }
            _ => {}
        }
    }

    /// Handles the abort of an external client's transaction. A client that has seen a write fail sends no commit, so only that write
    /// shows that the transaction has failed.
    fn abort_external_writes(&mut self, id: &Rc<str>, when: FactAt) {
        for ((node, partition), writes) in &mut self.writes {
            if writes.transaction.take_if(|of| of == id).is_none() {
                continue;
            }
            if writes.is_refused {
                self.tallies.add_failed_transaction(when);
            } else if let Some(since) = writes.waits_since {
                self.tallies.add_ack_wait(*node, ClientWait::new(Some(partition), since.max(self.since), when.at), Some(when.fact));
                // No retry follows, so a pause before the next transaction is no wait.
                writes.waits_since.take_if(|_| writes.open == 0);
                self.tallies.findings.add(Finding::AbortedWhileWaiting, 1, Some(WorstCase::of_record(partition, -1, Some(when), when.at)));
            }
        }
    }

    /// Ends the commits, of transactions or of their offsets, that `which` selects by producer and transactional id. Returns their waits.
    fn end_commits(&mut self, when: FactAt, which: impl Fn(NodeId, &Rc<str>) -> bool) -> Vec<ClientWait> {
        let mut waits = Vec::new();
        for ((node, _), from) in self.committing.iter().filter(|((node, id), _)| which(*node, id)) {
            let wait = ClientWait::new(None, *from, when.at);
            self.tallies.add_commit_wait(*node, &wait, Some(when.fact));
            let has_timed_out = self.exceeds_max_block(*node, when.at - from);
            self.tallies.findings.add(Finding::TransactionFailed, u64::from(has_timed_out), None);
            waits.push(wait);
        }
        self.committing.retain(|(node, id), _| !which(*node, id));
        self.adding_offsets.retain(|(node, id)| !which(*node, id));
        waits
    }

    /// After `max.block.ms`, a commit throws a `TimeoutException`, even if it succeeds later.
    fn exceeds_max_block(&self, producer: NodeId, wait: Micros) -> bool {
        self.commit_limits.get(&producer).is_some_and(|limit| wait >= *limit)
    }

    /// Handles the acknowledgement of `count` records. It ends the producer's series of failures in this partition.
    fn on_ack(&mut self, node: NodeId, partition: &TopicPartition, sent_at: Micros, when: FactAt, count: u64) {
        let mut from = sent_at;
        if !self.failing.is_empty() {
            let ended = [Some(partition.clone()), None].map(|of| self.failing.remove(&(node, of)));
            let continued = ended.into_iter().flatten().filter(|failures| continues_series(failures, sent_at..when.at));
            from = continued.fold(from, |from, failures| from.min(failures.from));
        }
        self.tallies.acks.record_event(when.at);
        self.tallies.count(partition, Some(ReportedClient::Producer(node)), |tally| tally.acknowledged += count);
        self.tallies.add_ack_wait(node, ClientWait::new(Some(partition), from.max(self.since), when.at), Some(when.fact));
    }

    /// Ends each series of failures whose records have all been acknowledged now, in another partition of the topic or to another
    /// producer. KafkaJS chooses the partition anew for a retry.
    fn end_rerouted_writes(&mut self, acknowledged_in: &TopicPartition, digests: &[RecordDigest], when: FactAt) {
        self.failing.retain(|(node, partition), failures| {
            let partition = partition.as_ref().filter(|partition| partition.topic == acknowledged_in.topic);
            let Some(writes) = partition.and_then(|partition| self.writes.get_mut(&(*node, partition.clone()))) else { return true };
            writes.remove_contents(digests);
            let is_waiting = writes.open > 0 || !writes.unacked_contents.is_empty();
            if !is_waiting {
                if let Some(created_at) = writes.created_at.take() {
                    self.tallies.add_producer_wait(Finding::HeldBack, *node, created_at..when.at, Some(when.fact));
                }
                writes.waits_since = None;
                self.tallies.add_ack_wait(*node, ClientWait::new(partition, failures.from, when.at), Some(when.fact));
            }
            is_waiting
        });
    }

    /// Handles a failed write. The time without an ack goes on from the first failed write of the series.
    fn on_failure(&mut self, node: NodeId, partition: Option<&TopicPartition>, sent_at: Micros, when: FactAt) {
        let own = ClientWait::new(partition, sent_at.max(self.since), when.at);
        let failures = self.failing.entry((node, partition.cloned())).or_insert_with(|| own.clone());
        (failures.from, failures.to) = (failures.from.min(own.from), own.to);
        self.tallies.add_ack_wait(node, failures.clone(), Some(when.fact));
    }

    /// The wait of each record or external batch that has no outcome, measured until `now`.
    fn ack_waits(&self, now: Micros) -> Vec<(NodeId, ClientWait)> {
        let simulated = self.unacked.iter().map(|(record, open)| (NodeId(record.producer), &open.partition, open.since));
        let open = self.writes.iter().filter(|(_, writes)| writes.open > 0);
        let external = open.map(|((node, partition), writes)| (*node, partition, writes.waits_since.unwrap_or(now)));
        let wait = |(node, partition, since): (NodeId, &TopicPartition, Micros)| {
            let failures = self.failing.get(&(node, Some(partition.clone()))).filter(|failures| continues_series(failures, since..now));
            (node, ClientWait::new(Some(partition), failures.map_or(since, |failures| failures.from.min(since)), now))
        };
        simulated.chain(external).map(wait).collect()
    }

    /// Adds the waits of the producers that have no ack at `now`.
    pub(super) fn add_ongoing_ack_waits(&self, world: &World, now: Micros, tallies: &mut Tallies) {
        let failing =
            self.failing.iter().filter(|((node, _), _)| world.is_up(*node)).map(|((node, _), failures)| (*node, failures.clone()));
        let blocked = world.producers().filter_map(|(node, of)| {
            let since = of.client.blocked_since()?.max(self.since);
            let until = if world.is_up(*node) { now } else { *self.killed.get(node).filter(|at| **at >= since)? };
            Some((*node, ClientWait::new(None, since, until)))
        });
        let pending: Vec<_> = self.ack_waits(now).into_iter().chain(blocked).collect();
        pending.iter().for_each(|(node, wait)| tallies.add_pending(*node, wait, &self.leaders));
        for (node, wait) in pending.into_iter().chain(failing) {
            tallies.add_ack_wait(node, if world.is_up(node) { wait.ongoing() } else { wait }, None);
        }
        self.committing
            .iter()
            .for_each(|((node, _), from)| tallies.add_commit_wait(*node, &ClientWait::new(None, *from, now).ongoing(), None));
        let has_timed_out = self.committing.iter().any(|((node, _), from)| self.exceeds_max_block(*node, now - from));
        tallies.findings.add(Finding::TransactionFailed, u64::from(has_timed_out), None);
        let delayed = self.delayed_starts.iter().filter(|node| self.outside.contains(node));
        let delayed = delayed.filter(|node| self.tallies.clients.contains_key(&ReportedClient::Producer(**node)));
        tallies.findings.add(Finding::DelayedStart, delayed.count() as u64, None);
        for (record, open) in &self.unacked {
            tallies.count(&open.partition, Some(ReportedClient::Producer(NodeId(record.producer))), |tally| tally.unacked += 1);
        }
        for ((node, partition), writes) in self.writes.iter().filter(|(_, writes)| writes.open > 0) {
            tallies.count(partition, Some(ReportedClient::Producer(*node)), |tally| tally.unacked += u64::from(writes.open));
        }
    }
}

impl Tallies {
    pub(super) fn add_failed_transaction(&mut self, when: FactAt) {
        self.findings.add(Finding::TransactionFailed, 1, Some(WorstCase::of_record(&no_partition(), -1, Some(when), when.at)));
    }

    /// Notes a write without an outcome, unless it is so recent that nothing has delayed it.
    fn add_pending(&mut self, node: NodeId, wait: &ClientWait, leaders: &Leaders) {
        let (partition, client) = (wait.partition.clone().unwrap_or_else(no_partition), Some(ReportedClient::Producer(node)));
        let case = WorstCase { partition, offset: -1, client, from: wait.from, to: wait.to, fact: None };
        let is_delayed = wait.duration() >= SECOND || leaders.was_offline_since(&case.partition, wait.from);
        self.findings.add(Finding::PendingWrites, u64::from(is_delayed), Some(case));
    }

    pub(super) fn add_producer_wait(&mut self, finding: Finding, node: NodeId, wait: Range<Micros>, fact: Option<u64>) {
        let (partition, client) = (no_partition(), Some(ReportedClient::Producer(node)));
        self.findings.add_wait(finding, WorstCase { partition, offset: -1, client, from: wait.start, to: wait.end, fact });
    }

    fn add_commit_wait(&mut self, node: NodeId, wait: &ClientWait, fact: Option<u64>) {
        if let Some(tally) = self.clients.get_mut(&ReportedClient::Producer(node)) {
            wait.keep_if_longest(&mut tally.longest_commit_wait);
        }
        self.add_producer_wait(Finding::CommitDelay, node, wait.from..wait.to, fact);
    }

    fn add_ack_wait(&mut self, node: NodeId, wait: ClientWait, fact: Option<u64>) {
        wait.keep_if_longest(&mut self.producer(node).longest_ack_wait);
        if let Some(partition) = &wait.partition {
            wait.keep_if_longest(&mut self.partition(partition).longest_ack_wait);
        }
        if wait.duration() > self.findings.longest(Finding::WriteDelay) {
            let partition = wait.partition.clone().unwrap_or_else(no_partition);
            let client = Some(ReportedClient::Producer(node));
            self.findings.add_wait(Finding::WriteDelay, WorstCase { partition, offset: -1, client, from: wait.from, to: wait.to, fact });
        }
        self.acks.record_stall(wait);
    }
}

/// Whether the wait of a record belongs to the same outage as the failed writes before it. A producer that pauses after a failure is not
/// waiting for an ack, so a pause counts only if the next record has to wait too.
fn continues_series(failures: &ClientWait, wait: Range<Micros>) -> bool {
    let (pause, waited) = (wait.start - failures.to, wait.end - wait.start);
    pause <= waited || (waited > SECOND && pause <= failures.duration())
}

/// Stands for the partition of a wait that has none. A producer without metadata has not chosen one yet.
pub(super) fn no_partition() -> TopicPartition {
    TopicPartition::new(&"".into(), -1)
}

//! The invariants that must hold in every cluster under any fault, and a checker that reports which event violated which invariant.

mod groups;
mod quorum;
mod shares;

use crate::cluster::Cluster;
use crate::cluster::trace::TraceEntry;
use crate::kafka::broker::replica::ReplicaRole;
use crate::kafka::fact::Fact;
use crate::kafka::log::Log;
use crate::kafka::metadata::registration::{NO_LEADER, PartitionRegistration};
use crate::kafka::record::{BatchKind, RecordBatch, RecordId, TRANSACTION_TOPIC, Topic, TopicId, TopicPartition};
use crate::sim::{NodeId, SortedMap};
use crate::world::canon;
use quorum::QuorumCheckState;
use shares::ShareCheckState;
use std::collections::BTreeSet;
use std::fmt;
use std::rc::Rc;

/// A property that must always hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Invariant {
    /// If two logs have a batch with the same offset and leader epoch, all batches before it are equal too.
    LogMatching,
    /// The offsets of a log are contiguous, and its leader epochs never decrease.
    LogOrder,
    /// A high watermark is within its log.
    HighWatermarkWithinLog,
    /// A leader's high watermark never decreases within a leader epoch.
    HighWatermarkMonotone,
    /// A partition's leader epoch and partition epoch never decrease.
    EpochMonotone,
    /// Two brokers never lead a partition in the same leader epoch.
    OneLeaderPerEpoch,
    /// The leader is in the ISR, the ISR is part of the assignment, and ISR and ELR don't overlap.
    Registration,
    /// With clean elections and `min.insync.replicas` of at least 2, every member of ISR and ELR has every committed record.
    CommittedPrefix,
    /// After all faults have ended, every partition has a leader again.
    HasLeader,
    /// After all faults have ended, every replica is in sync and has the same log as the leader.
    ReplicasAgree,
    /// Every record acknowledged with acks=all is still in the log at its acknowledged offset. This requires clean elections and
    /// `min.insync.replicas` of at least 2.
    AcknowledgedIsThere,
    /// A record of an idempotent producer is in the log only once.
    Once,
    /// A partition has at most one owner in a group.
    OneOwner,
    /// A group member never commits an offset beyond the highest high watermark that the partition has had.
    OffsetWithinLog,
    /// The records of an idempotent producer appear in the log in the order in which they were sent.
    InOrder,
    /// A consumer with `read_committed` gets every record of committed transactions, and none of an aborted or undecided one.
    OnlyCommitted,
    /// Every open transaction that holds back the last stable offset is known to a coordinator.
    NoHangingTransaction,
    /// A leader never lets two members of a share group hold the same record at the same time.
    OneMemberPerRecord,
    /// Two controllers never lead the quorum in the same epoch.
    OneQuorumLeaderPerEpoch,
    /// Committed metadata is on a majority of the voters and on every active controller, and is never lost.
    MetadataCommitted,
}

/// A violated invariant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    pub(crate) invariant: Invariant,
    pub(crate) partition: TopicPartition,
    pub(crate) found: String,
    /// The simulation step at which the violation was found.
    pub(crate) step: u64,
    /// The fact that caused the violation, as a line of text. Empty if the violation is not tied to a fact.
    pub(crate) event: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} of {} broken at step {}: {}", self.invariant, self.partition, self.step, self.found)?;
        if self.event.is_empty() { Ok(()) } else { write!(f, "\n  by {}", self.event) }
    }
}

/// The checker's state for one partition.
#[derive(Clone, Debug, Default)]
struct PartitionCheckState {
    leader_epoch: i32,
    partition_epoch: i32,
    /// For each leader epoch, the leader's id and its highest high watermark.
    leaders: SortedMap<i32, (i32, i64)>,
    /// All committed batches. They end at `committed_to`, the highest high watermark that any leader has reached.
    committed: Vec<Rc<RecordBatch>>,
    committed_to: i64,
    /// Whether committed records may be lost, because of an unclean election, `min.insync.replicas` below 2, or a former replica in
    /// the ELR.
    may_lose: bool,
    /// The highest offset up to which a replica has compacted its log. Each does so by itself, so their logs can differ before it.
    compacted_to: i64,
    acknowledged: Vec<(i64, RecordId)>,
    /// The brokers that lost data, each with its incarnation at the time of the loss. An entry is removed when the broker registers again,
    /// because the controller then learns of the loss.
    lost: Vec<(i32, u64)>,
}

/// Checks a cluster after every step.
#[derive(Clone, Debug, Default)]
pub struct Checker {
    partitions: SortedMap<(TopicId, i32), PartitionCheckState>,
    quorum: QuorumCheckState,
    shares: ShareCheckState,
    /// Deleted topics. If such a topic is recreated, members may still commit offsets from the deleted topic.
    deleted: BTreeSet<Topic>,
    /// Whether committed metadata was lost. Epochs and ids are then used a second time, and Kafka guarantees nothing.
    has_lost_metadata: bool,
}

type CheckResult = Result<(), (Invariant, String)>;

impl Checker {
    pub fn new() -> Checker {
        Checker::default()
    }

    /// Checks the facts of the last step. The cost depends on what has changed, not on the size of the cluster.
    ///
    /// # Errors
    /// Returns the first violation found.
    pub fn check(&mut self, cluster: &Cluster, facts: &[TraceEntry]) -> Result<(), Violation> {
        let metadata = |(invariant, found), event| {
            let partition = TopicPartition::new(&"__cluster_metadata".into(), 0);
            Violation { invariant, partition, found, step: cluster.step, event }
        };
        if cluster.has_lost_controller_disk() {
            self.has_lost_metadata |= facts.iter().any(|entry| matches!(entry.fact, Fact::MetadataLost { .. }));
        } else {
            self.quorum.check(cluster).map_err(|e| metadata(e, String::new()))?;
            for entry in facts {
                let controller = cluster.controllers.get(&entry.node.0);
                self.quorum.check_fact(cluster, controller, &entry.fact).map_err(|e| metadata(e, canon::format_entry(cluster, entry)))?;
            }
        }
        if self.has_lost_metadata {
            return Ok(());
        }
        for entry in facts {
            if let Fact::TopicDeleted { topic } = &entry.fact {
                self.deleted.insert(topic.clone());
            }
            let committed_to = |topic: &Topic, id, index| match self.partitions.get(&(id, index)) {
                _ if self.deleted.contains(topic) => i64::MAX,
                memory => memory.map_or(0, |memory| memory.committed_to),
            };
            let found = groups::check_fact(cluster, &entry.fact)
                .and_then(|()| groups::check_commit(cluster, &entry.fact, committed_to))
                .and_then(|()| self.shares.check_fact(entry));
            if let Err((invariant, partition, found)) = found {
                return Err(Violation { invariant, partition, found, step: cluster.step, event: canon::format_entry(cluster, entry) });
            }
            let Some(partition) = entry.fact.partition() else {
                match entry.fact {
                    Fact::ConfigChanged { .. } => self.note_configs(cluster),
                    Fact::BrokerRegistered { broker, .. } => self.note_registration(cluster, broker),
                    _ => {}
                }
                continue;
            };
            let found = self.check_fact(cluster, entry, partition);
            if let Err((invariant, found)) = found {
                let event = canon::format_entry(cluster, entry);
                return Err(Violation { invariant, partition: partition.clone(), found, step: cluster.step, event });
            }
        }
        Ok(())
    }

    fn check_fact(&mut self, cluster: &Cluster, entry: &TraceEntry, partition: &TopicPartition) -> CheckResult {
        let Some(image) = cluster.metadata() else { return Ok(()) };
        let Some((topic_id, registration)) = image.topics.get(&partition.topic).and_then(|t| {
            let index = usize::try_from(partition.partition).ok()?;
            Some((t.id, t.partitions.get(index)?))
        }) else {
            return Ok(());
        };
        let replica = cluster.brokers.get(&entry.node.0).and_then(|b| b.replicas.get(partition)).filter(|r| r.topic_id == topic_id);
        let new = !self.partitions.contains_key(&(topic_id, partition.partition));
        let memory = self.partitions.entry((topic_id, partition.partition)).or_default();
        if new {
            memory.may_lose = cluster.min_insync_replicas(&partition.topic) < 2 || registration.replicas.len() < 2;
        }
        let logs = cluster.brokers.values().filter_map(|broker| broker.log(partition));
        memory.compacted_to = logs.fold(memory.compacted_to, |to, log| to.max(log.clean_to()));
        match &entry.fact {
            Fact::LeaderElected { unclean, .. } => {
                memory.may_lose |= unclean;
                memory.check_registration(registration)?;
                memory.check_members(cluster, partition, registration, 0)
            }
            Fact::IsrChanged { .. } => {
                memory.check_registration(registration)?;
                memory.check_members(cluster, partition, registration, 0)
            }
            Fact::BecameLeader { leader_epoch, .. } => {
                let (broker, _) = *memory.leaders.entry(*leader_epoch).or_insert((entry.node.0, 0));
                if broker != entry.node.0 {
                    return Err((Invariant::OneLeaderPerEpoch, format!("{broker} and {} lead in epoch {leader_epoch}", entry.node.0)));
                }
                Ok(())
            }
            Fact::Appended { base_offset, .. }
            | Fact::Replicated { base_offset, .. }
            | Fact::MarkerAppended { offset: base_offset, .. } => {
                let Some(replica) = replica else { return Ok(()) };
                check_order(&replica.log, *base_offset)?;
                if let Fact::Appended { .. } = entry.fact {
                    check_producer(&replica.log, *base_offset)?;
                }
                for (id, other) in &cluster.brokers {
                    if *id != entry.node.0
                        && registration.replicas.contains(id)
                        && let Some(log) = other.log(partition)
                    {
                        check_matching(entry.node.0, &replica.log, *id, log, *base_offset, memory.compacted_to)?;
                    }
                }
                check_high_watermark(replica.high_watermark, &replica.log)
            }
            Fact::Truncated { .. } => {
                if let Some(replica) = replica {
                    check_high_watermark(replica.high_watermark, &replica.log)?;
                }
                memory.check_members(cluster, partition, registration, 0)
            }
            Fact::DataLost { .. } => {
                let id = entry.node.0;
                memory.lost.push((id, cluster.brokers.get(&id).map_or(0, |b| b.incarnation)));
                // Without an ELR, the controller ignores whether a shutdown was clean.
                memory.may_lose |= cluster.created.as_ref().is_some_and(|c| !c.elr.unwrap_or(c.profile.has_elr()));
                Ok(())
            }
            Fact::HighWatermarkAdvanced { to, .. } => {
                let Some(replica) = replica else { return Ok(()) };
                check_high_watermark(replica.high_watermark, &replica.log)?;
                if let ReplicaRole::Leader(_) = replica.role {
                    let known = &mut memory.leaders.entry(replica.leader_epoch).or_insert((entry.node.0, 0)).1;
                    if *to < *known {
                        let found = format!("{to} after {known} in leader epoch {}", replica.leader_epoch);
                        return Err((Invariant::HighWatermarkMonotone, found));
                    }
                    *known = *to;
                    let from = memory.committed_to;
                    memory.commit(&replica.log, *to);
                    return memory.check_members(cluster, partition, registration, from);
                }
                Ok(())
            }
            Fact::RecordsRead { first_offset, last_offset, records, .. } => {
                let committed = cluster.consumer(entry.node).is_some_and(|c| c.client.is_read_committed());
                let compacted = cluster.is_compacted(&partition.topic);
                let log = cluster.brokers.get(&registration.leader).and_then(|b| b.log(partition));
                match log.filter(|log| committed && !compacted && !memory.may_lose && log.start_offset() <= *first_offset) {
                    Some(log) => check_committed_read(log, *first_offset, *last_offset, *records),
                    None => Ok(()),
                }
            }
            Fact::HighWatermarkLearned { .. } => replica.map_or(Ok(()), |r| check_high_watermark(r.high_watermark, &r.log)),
            Fact::RecordAcknowledged { record, offset: Some(offset), .. } if acknowledges_all(cluster, *record) => {
                memory.acknowledged.push((*offset, *record));
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Sets `may_lose` for every partition whose `min.insync.replicas` is now below 2.
    fn note_configs(&mut self, cluster: &Cluster) {
        let Some(image) = cluster.metadata() else { return };
        for (topic, t) in &image.topics {
            for index in 0..t.partitions.len() as i32 {
                if let Some(memory) = self.partitions.get_mut(&(t.id, index)) {
                    memory.may_lose |= cluster.min_insync_replicas(topic) < 2;
                }
            }
        }
    }

    /// Handles a broker registration. The registration tells the controller that the broker's previous incarnation may have lost data.
    fn note_registration(&mut self, cluster: &Cluster, broker: i32) {
        let Some(registered) = cluster.metadata().and_then(|m| m.brokers.get(&broker)) else { return };
        for (_, memory) in &mut self.partitions {
            memory.lost.retain(|(id, incarnation)| *id != broker || registered.incarnation <= *incarnation);
        }
    }

    /// Checks the invariants that must hold once all faults have ended and the cluster has recovered.
    ///
    /// # Errors
    /// Returns the first violation found.
    pub(crate) fn check_settled(&self, cluster: &Cluster) -> Result<(), Violation> {
        let Some(image) = cluster.metadata().filter(|_| !self.has_lost_metadata) else { return Ok(()) };
        for (topic, t) in &image.topics {
            for (index, registration) in (0..).zip(&t.partitions) {
                let partition = TopicPartition::new(topic, index);
                let memory = self.partitions.get(&(t.id, index));
                if let Some(found) = self.hanging_transaction(cluster, &partition, registration) {
                    let invariant = Invariant::NoHangingTransaction;
                    return Err(Violation { invariant, partition, found, step: cluster.step, event: String::new() });
                }
                if let Err((invariant, found)) = check_partition(cluster, &partition, registration, memory) {
                    return Err(Violation { invariant, partition, found, step: cluster.step, event: String::new() });
                }
            }
        }
        Ok(())
    }

    /// Finds an open transaction that no coordinator knows. Skipped if the partition or the transaction log may have lost data.
    fn hanging_transaction(&self, cluster: &Cluster, partition: &TopicPartition, r: &PartitionRegistration) -> Option<String> {
        let image = cluster.metadata()?;
        let state = image.topics.get(TRANSACTION_TOPIC)?;
        let may_lose = |id: TopicId, index: i32| self.partitions.get(&(id, index)).is_none_or(|memory| memory.may_lose);
        if may_lose(image.topics.get(&partition.topic)?.id, partition.partition)
            || (0..state.partitions.len() as i32).any(|index| may_lose(state.id, index))
        {
            return None;
        }
        let replica = cluster.brokers.get(&r.leader)?.replicas.get(partition)?;
        let stable = replica.last_stable_offset();
        let known = cluster.brokers.values().any(|b| b.transactions.transactions().any(|(_, t)| t.partitions.contains(partition)));
        (stable < replica.high_watermark && !known).then(|| format!("from {stable} on"))
    }

    /// The number of acknowledged records that are guaranteed not to be lost.
    pub(crate) fn guaranteed_record_count(&self) -> usize {
        self.partitions.values().filter(|m| !m.may_lose).map(|m| m.acknowledged.len()).sum()
    }
}

impl PartitionCheckState {
    fn check_registration(&mut self, r: &PartitionRegistration) -> CheckResult {
        if r.leader_epoch < self.leader_epoch || r.partition_epoch < self.partition_epoch {
            let found = format!(
                "leader epoch {} after {}, partition epoch {} after {}",
                r.leader_epoch, self.leader_epoch, r.partition_epoch, self.partition_epoch
            );
            return Err((Invariant::EpochMonotone, found));
        }
        (self.leader_epoch, self.partition_epoch) = (r.leader_epoch, r.partition_epoch);
        // Kafka leaves a replica in the ELR when a reassignment removes it, although it deletes its log.
        self.may_lose |= r.elr.iter().any(|id| !r.replicas.contains(id));
        let leads = r.leader == NO_LEADER || r.isr.contains(&r.leader);
        let assigned = r.isr.iter().all(|id| r.replicas.contains(id));
        let apart = r.isr.iter().all(|id| !r.elr.contains(id));
        if leads && assigned && apart {
            return Ok(());
        }
        let found = format!("leader={} isr={:?} elr={:?} replicas={:?}", r.leader, r.isr, r.elr, r.replicas);
        Err((Invariant::Registration, found))
    }

    fn commit(&mut self, log: &Log, to: i64) {
        if to > self.committed_to {
            self.committed.extend(written(log, self.committed_to, to).cloned());
            self.committed_to = to;
        }
    }

    /// Checks that every member of the ISR and the ELR has all committed records, starting at the offset `from`.
    fn check_members(&self, cluster: &Cluster, partition: &TopicPartition, r: &PartitionRegistration, from: i64) -> CheckResult {
        if self.may_lose || self.committed_to == 0 {
            return Ok(());
        }
        for id in r.isr.iter().chain(&r.elr) {
            let Some(broker) = cluster.brokers.get(id).filter(|_| self.lost.iter().all(|(lost, _)| lost != id)) else { continue };
            let Some(log) = broker.log(partition) else {
                return Err((Invariant::CommittedPrefix, format!("{id} has no log, {} is committed", self.committed_to)));
            };
            let from = from.max(log.start_offset()).max(self.compacted_to);
            let first = self.committed.partition_point(|b| b.last_offset < from);
            if log.end_offset() < self.committed_to && self.committed.last().is_none_or(|last| last.next_offset() < self.committed_to) {
                return Err((Invariant::CommittedPrefix, format!("{id} ends at {}, {} is committed", log.end_offset(), self.committed_to)));
            }
            let mut held = written(log, from, self.committed_to);
            for batch in &self.committed[first..] {
                if held.next().is_none_or(|b| !same(b, batch)) {
                    let found = format!("{id} lacks offset {} of epoch {}", batch.base_offset, batch.leader_epoch);
                    return Err((Invariant::CommittedPrefix, found));
                }
            }
        }
        Ok(())
    }
}

/// The batches that are not history. Replicas can have cut that into different batches.
fn written(log: &Log, from: i64, to: i64) -> impl Iterator<Item = &Rc<RecordBatch>> {
    log.batches(from, to).filter(|batch| !batch.is_history())
}

fn same(a: &Rc<RecordBatch>, b: &Rc<RecordBatch>) -> bool {
    Rc::ptr_eq(a, b) || a == b || (a.is_history() && b.is_history() && a.leader_epoch == b.leader_epoch)
}

fn check_high_watermark(high_watermark: i64, log: &Log) -> CheckResult {
    if (0..=log.end_offset()).contains(&high_watermark) {
        return Ok(());
    }
    Err((Invariant::HighWatermarkWithinLog, format!("high watermark {high_watermark}, log end {}", log.end_offset())))
}

/// Checks that the batches starting at the offset `from` are in order.
fn check_order(log: &Log, from: i64) -> CheckResult {
    // A batch of history can have grown past `from`.
    let mut before: Option<&Rc<RecordBatch>> =
        log.batches((from - 1).max(0), from).next().filter(|batch| batch.last_offset < from || !batch.is_history());
    for batch in log.batches(from, log.end_offset()) {
        if let Some(b) = before
            && (batch.base_offset < b.next_offset() || batch.leader_epoch < b.leader_epoch)
        {
            let found = format!("{}e{} behind {}e{}", batch.base_offset, batch.leader_epoch, b.last_offset, b.leader_epoch);
            return Err((Invariant::LogOrder, found));
        }
        before = Some(batch);
    }
    Ok(())
}

/// Checks that a new batch of an idempotent producer was sent after the producer's previous batch in the log.
fn check_producer(log: &Log, base_offset: i64) -> CheckResult {
    let at = |offset: i64| log.batches(offset, offset + 1).next();
    let Some(batch) = at(base_offset).filter(|batch| batch.producer_id >= 0) else { return Ok(()) };
    let known = log.producers.get(batch.producer_id);
    let before = known.and_then(|known| known.batches.iter().rev().find(|b| b.last_offset < base_offset));
    let last = before.and_then(|before| at(before.last_offset)?.records.simulated().last()?.1.id);
    match (last, batch.records.simulated().first().and_then(|(_, record)| record.id)) {
        (Some(last), Some(next)) if last.producer == next.producer && last.number >= next.number => {
            Err((Invariant::InOrder, format!("send {} comes behind {}", next.number, last.number)))
        }
        _ => Ok(()),
    }
}

/// Checks that a `read_committed` consumer received the right number of records between two offsets.
fn check_committed_read(log: &Log, first: i64, last: i64, records: i32) -> CheckResult {
    let batches: Vec<&Rc<RecordBatch>> = log.batches(first, log.end_offset()).collect();
    let mut ends: SortedMap<i64, BatchKind> = SortedMap::new();
    let mut expected = 0;
    for batch in batches.iter().rev() {
        let counts = match batch.kind {
            BatchKind::Commit | BatchKind::Abort => {
                ends.insert(batch.producer_id, batch.kind);
                false
            }
            BatchKind::Transactional => ends.get(&batch.producer_id) == Some(&BatchKind::Commit),
            BatchKind::Data => true,
        };
        if counts {
            expected += batch.iter_from(first).take_while(|(offset, _)| *offset <= last).count();
        }
    }
    if expected as i64 == i64::from(records) {
        return Ok(());
    }
    Err((Invariant::OnlyCommitted, format!("{records} records from {first} to {last}, of which {expected} are committed")))
}

/// Checks the `LogMatching` invariant for two logs. If a new batch in `a` has the same offset and epoch as a batch in `b`, those batches
/// and their predecessors must be equal, unless they lie before `compacted_to`.
fn check_matching(a_id: i32, a: &Log, b_id: i32, b: &Log, from: i64, compacted_to: i64) -> CheckResult {
    for batch in a.batches(from.max(compacted_to), a.end_offset().min(b.end_offset())) {
        let twin = |log: &Log, offset: i64| log.batches(offset, offset + 1).next().cloned();
        let Some(other) = twin(b, batch.base_offset) else { continue };
        if other.base_offset != batch.base_offset || other.leader_epoch != batch.leader_epoch {
            continue;
        }
        let before = batch.base_offset - 1;
        let matches = same(batch, &other)
            && (before < a.start_offset().max(b.start_offset()).max(compacted_to)
                || match (twin(a, before), twin(b, before)) {
                    (Some(x), Some(y)) => same(&x, &y),
                    (x, y) => x.is_none() == y.is_none(),
                });
        if !matches {
            let found = format!("{a_id} and {b_id} differ at or before {}e{}", batch.base_offset, batch.leader_epoch);
            return Err((Invariant::LogMatching, found));
        }
    }
    Ok(())
}

fn check_partition(
    cluster: &Cluster,
    partition: &TopicPartition,
    r: &PartitionRegistration,
    memory: Option<&PartitionCheckState>,
) -> CheckResult {
    let held = |id: i32| cluster.brokers.get(&id).and_then(|b| b.log(partition));
    if r.leader == NO_LEADER {
        return Err((Invariant::HasLeader, format!("leader=none isr={:?} elr={:?}", r.isr, r.elr)));
    }
    let Some(log) = held(r.leader) else { return Err((Invariant::HasLeader, format!("{} has no log", r.leader))) };
    for id in &r.replicas {
        let Some(other) = held(*id) else { return Err((Invariant::ReplicasAgree, format!("{id} has no log"))) };
        let from = log.start_offset().max(other.start_offset());
        let mut pairs = written(log, from, log.end_offset()).zip(written(other, from, other.end_offset()));
        if !r.isr.contains(id) || other.end_offset() != log.end_offset() || !pairs.all(|(a, b)| same(a, b)) {
            let found = format!("{id} ends at {}, the leader {} at {}, isr={:?}", other.end_offset(), r.leader, log.end_offset(), r.isr);
            return Err((Invariant::ReplicasAgree, found));
        }
    }
    let mut seen = BTreeSet::new();
    for batch in log.batches(log.start_offset(), log.end_offset()) {
        for id in batch.records.simulated().iter().filter_map(|(_, record)| record.id) {
            if batch.producer_id >= 0 && !seen.insert(id) {
                return Err((Invariant::Once, format!("{} is in the log twice", canon::format_record_id(cluster, &id))));
            }
        }
    }
    let Some(memory) = memory.filter(|m| !m.may_lose) else { return Ok(()) };
    for (offset, id) in &memory.acknowledged {
        let there = log.batches(*offset, offset + 1).flat_map(|b| b.iter()).any(|(at, record)| at == *offset && record.id == Some(*id));
        if !there {
            return Err((Invariant::AcknowledgedIsThere, format!("{} is not at {offset}", canon::format_record_id(cluster, id))));
        }
    }
    Ok(())
}

fn acknowledges_all(cluster: &Cluster, record: RecordId) -> bool {
    let Some(producer) = cluster.producer(NodeId(record.producer)) else { return false };
    producer.configs.iter().rfind(|(name, _)| &**name == "acks").is_none_or(|(_, acks)| matches!(&**acks, "all" | "-1"))
}

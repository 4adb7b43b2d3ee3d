//! Begins a history in the middle of a run, with the events that describe the state of its logs and clients.

use super::Recorder;
use super::coordinator_state::CoordinatorState;
use super::leaders::Leaders;
use super::producers::key_digest;
use crate::judge::history::{Contents, Delivery, Failure, Group, LogChange, LogId, Mover, Op, Reach, TransactionStep, Write};
use crate::judge::logs;
use crate::kafka::clients::consumer::OffsetReset;
use crate::kafka::log::Log;
use crate::kafka::record::{BatchKind, OffsetRange, RecordId, TopicPartition};
use crate::ledger::OffsetAndEpoch;
use crate::sim::NodeId;
use crate::world::World;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

impl Recorder {
    /// Begins at the present state of `world`. Only harm from then on counts, also that to the records which are in the logs already.
    pub fn begin(world: &World) -> Recorder {
        let mut recorder = Recorder { leaders: Leaders::begin(world), omitted_before: world.omitted_stream_records, ..Recorder::default() };
        (recorder.current, recorder.next_fact) = ((world.now, world.fact_count, 0), world.fact_count);
        recorder.remarks.coordinator_state = CoordinatorState::begin(world);
        recorder.external.extend(world.outside_clients().map(|(node, _)| *node));
        for (node, producer) in world.producers() {
            recorder.producers.transactional_ids.extend(producer.client.config().transactional_id.clone().map(|id| (*node, id)));
        }
        let mut written = BTreeSet::new();
        for partition in world.user_topics().flat_map(|topic| world.partitions(topic)) {
            let log = recorder.log(&partition);
            let state = &mut recorder.logs[log];
            state.leader = logs::acting_leader(world, &partition).map(|leader| (0, NodeId(leader)));
            state.leaders.extend(world.brokers.keys().map(|id| NodeId(*id)));
            if let Some((_, stored)) = logs::replicas(world, &partition).pop() {
                recorder.logs[log].replicated_to = stored.end_offset();
                recorder.add_records(world, log, stored, &mut written);
            }
            if recorder.leaders.is_offline(&partition) {
                recorder.add(Op::Log { log, change: LogChange::Reach(Reach::Offline) });
            }
        }
        for (node, producer) in world.producers().filter(|(node, _)| world.is_up(**node)) {
            let pending = world.ledger.recent_sends(*node).filter(|sent| !sent.is_complete() && producer.client.has_sent(sent.record));
            for sent in pending.filter(|sent| !written.contains(&sent.record)) {
                let transaction = recorder.transaction_of_write(*node, producer.client.config().transactional_id.clone());
                let (id, log, contents) =
                    (sent.record, Some(recorder.log(&sent.partition)), Contents::Unique { key: key_digest(sent.key.as_deref()) });
                recorder.add_for(
                    *node,
                    Op::Write(Write { id, log, contents, producer_id: -1, transaction, wants_ack: true, created_at: world.now }),
                );
            }
        }
        recorder.add_readers(world);
        (recorder.history.first, recorder.history.began_at) = (recorder.history.events.len(), world.now);
        recorder
    }

    fn add_records(&mut self, world: &World, log: LogId, stored: &Log, written: &mut BTreeSet<RecordId>) {
        let partition = self.history.logs[log].clone();
        let last_markers = stored.batches(0, i64::MAX).filter(|batch| matches!(batch.kind, BatchKind::Commit | BatchKind::Abort));
        let last_markers: BTreeMap<i64, i64> = last_markers.map(|batch| (batch.producer_id, batch.base_offset)).collect();
        let mut transactions = BTreeMap::new();
        for batch in stored.batches(0, i64::MAX).filter(|batch| !batch.is_history()) {
            let (epoch, producer_id) = (batch.leader_epoch, batch.producer_id);
            let first = OffsetAndEpoch { epoch, offset: batch.base_offset };
            if let BatchKind::Commit | BatchKind::Abort = batch.kind {
                let is_commit = batch.kind == BatchKind::Commit;
                if let Some(transaction) = transactions.remove(&producer_id).filter(|_| is_commit) {
                    self.add(Op::Transaction { transaction, step: TransactionStep::Call { is_commit, limit: None } });
                    self.add(Op::Transaction { transaction, step: TransactionStep::Confirmed { is_commit } });
                }
                self.add(Op::Log { log, change: LogChange::Mark { position: first, producer_id, is_commit } });
                continue;
            }
            let producer = world.ledger.producer_of(&partition, first).unwrap_or(NodeId(0));
            let transaction = match batch.kind {
                BatchKind::Transactional if last_markers.get(&producer_id) > Some(&batch.base_offset) => {
                    let new = self.new_transaction();
                    Some(*transactions.entry(producer_id).or_insert(new))
                }
                // The first marker tells the outcome of an open transaction, whose commit may have been requested already.
                _ => None,
            };
            let mut parts = Vec::new();
            for (delta, record) in batch.records.simulated().iter().filter(|(_, record)| record.id.is_some()) {
                let (id, contents) =
                    (record.id.unwrap_or(RecordId { producer: 0, number: 0 }), Contents::Unique { key: key_digest(record.key.as_deref()) });
                let write = Write { id, log: Some(log), contents, producer_id: -1, transaction, wants_ack: true, created_at: world.now };
                self.add_for(NodeId(id.producer), Op::Write(write));
                written.insert(id);
                parts.push((id, batch.base_offset + i64::from(*delta), 1));
            }
            if parts.is_empty() {
                let count = batch.next_offset() - batch.base_offset;
                let digests = batch.digests().filter(|digests| digests.len() as i64 == count && self.external.contains(&producer));
                let contents =
                    digests.map_or(Contents::Unknown { count: count as u64, timestamp_ms: batch.base_offset }, Contents::Digests);
                parts.push((self.add_unseen_write(producer, log, contents, transaction), batch.base_offset, count));
            }
            for (write, offset, count) in parts.into_iter().filter(|(_, offset, count)| offset + count > stored.start_offset()) {
                let (offsets, position) = (OffsetRange { epoch, from: offset, to: offset + count }, OffsetAndEpoch { epoch, offset });
                let producer_id = (batch.kind == BatchKind::Transactional).then_some(producer_id);
                self.add(Op::Log { log, change: LogChange::Append { offsets, writes: [write].into(), producer_id, digests: None } });
                let is_pending =
                    || world.ledger.recent_sends(NodeId(write.producer)).any(|sent| sent.record == write && !sent.is_complete());
                if world.ledger.fate(&partition, position).acknowledged {
                    self.add(Op::Ack { write, position: Some(position) });
                } else if !is_pending() {
                    self.add(Op::Fail { write, failure: Failure::Withdrawn });
                }
            }
        }
    }

    fn add_readers(&mut self, world: &World) {
        let mut positions: Vec<(NodeId, Option<Group>, TopicPartition, i64)> = Vec::new();
        for (node, consumer) in world.consumers().filter(|(node, _)| world.is_up(**node)) {
            let from_start = matches!(consumer.client.config().auto_offset_reset, OffsetReset::Earliest | OffsetReset::None);
            self.consumers.simulated.insert(*node, (consumer.group.clone(), from_start));
            self.want(*node, consumer.group.clone(), Some(consumer.subscription.assigned().into()));
            let known = consumer.client.positions().filter_map(|(partition, position)| Some((partition.clone(), position.valid_offset()?)));
            positions.extend(known.map(|(partition, offset)| (*node, consumer.group.clone(), partition, offset)));
        }
        for (node, member) in world.share_consumers().filter(|(node, _)| world.is_up(**node)) {
            self.consumers.simulated.insert(*node, (Some(member.group.clone()), false));
            for partition in member.topics.iter().flat_map(|topic| world.partitions(topic)) {
                let Some(shared) = world.share_partition(&member.group, &partition).filter(|shared| shared.is_loaded) else { continue };
                let end = shared.records().filter(|record| record.delivery_count > 0).last().map(|record| record.offset + 1);
                positions.push((*node, Some(member.group.clone()), partition, end.unwrap_or(shared.start_offset())));
            }
        }
        for (node, client) in world.clients.iter().filter(|(node, _)| world.is_up(**node)) {
            if let Some((group, topics)) = client.subscription() {
                self.want(*node, Some(group.clone()), Some(topics.iter().map(|topic| TopicPartition::new(topic, -1)).collect()));
            }
        }
        for (node, client) in world.outside_clients().filter(|(node, _)| world.is_up(**node)) {
            for (partition, read) in &client.reads {
                self.consumers.assignments.extend(client.group.clone().map(|group| ((*node, partition.clone()), vec![(group, true)])));
                positions.extend(read.next.map(|offset| (*node, client.group.clone(), partition.clone(), offset)));
            }
        }
        // A group that is between two assignments goes on from its committed offsets.
        let groups = BTreeSet::from_iter(world.clients.values().filter_map(|client| client.group().cloned()));
        let committed = |group: &Group| Some(world.brokers.get(&world.coordinator(group)?)?.groups.describe(group)?.committed);
        for (group, (partition, committed)) in
            groups.iter().flat_map(|group| committed(group).into_iter().flatten().map(move |it| (group, it)))
        {
            let Some(log) = self.log_ids.get(&partition).copied() else { continue };
            self.add(Op::Move { group: Some(group.clone()), log, offset: committed.offset, by: Mover::Commit(None) });
        }
        for (node, group, partition, offset) in positions {
            let Some(log) = self.log_ids.get(&partition).copied() else { continue };
            let ranges: Rc<[OffsetRange]> = world.ledger.read_before(&partition, offset).into();
            let delivery =
                Delivery { ranges, is_read_committed: false, is_acquisition: false, term: 0, connection: None, is_ambiguous: false };
            let position = Op::Move { group: group.clone(), log, offset, by: Mover::Consumer };
            [position.clone(), Op::Deliver { group, log, delivery }, position].into_iter().for_each(|op| self.add_for(node, op));
        }
    }
}

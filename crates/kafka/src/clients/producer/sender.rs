//! Sends batches and handles the responses (`Sender`).

use super::accumulator::{Accumulator, BatchId, ProducerBatch};
use super::transaction::TransactionManager;
use super::{InFlightProduce, Producer};
use crate::effect::{Channel, Effects, Reply};
use crate::errors::{ErrorCode, Exception};
use crate::fact::Fact;
use crate::protocol::{CallError, LeaderIdAndEpoch, ProducedPartition, Request, Response};
use crate::record::TopicPartition;
use crate::sim::{Micros, NodeId};
use std::collections::BTreeSet;

/// Maps an error code to the exception that scenarios print. An expired batch fails with a `TimeoutException`.
pub(super) fn batch_exception(error: ErrorCode) -> Exception {
    if error == ErrorCode::RequestTimedOut { Exception::TimedOut } else { error.into() }
}

impl Producer {
    /// Fails the batches that are older than `delivery.timeout.ms`. Returns the time at which the next batch expires.
    pub(super) fn expire_batches(&mut self, now: Micros, out: &mut Effects) -> Option<Micros> {
        let timeout = self.config.delivery_timeout;
        let next = |accumulator: &Accumulator| accumulator.batches().map(|(_, batch)| batch.created_at + timeout).min();
        let at = next(&self.accumulator);
        if at.is_none_or(|at| at > now) {
            return at;
        }
        let expired: Vec<BatchId> =
            self.accumulator.batches().filter(|(_, batch)| batch.created_at + timeout <= now).map(|(id, _)| id).collect();
        for id in expired {
            let Some(batch) = self.accumulator.get(id) else { continue };
            if batch.base_sequence >= 0 && (batch.in_retry || batch.in_flight) {
                let next = super::accumulator::sequence_after(batch.last_sequence(), 1);
                let partition = batch.partition.clone();
                self.identity.mark_unresolved(&partition, next);
            }
            self.fail_batch(now, id, ErrorCode::RequestTimedOut, false, out);
        }
        next(&self.accumulator)
    }

    /// Requests a producer id if the producer has none. Returns the time of the next attempt.
    pub(super) fn poll_producer_id(&mut self, now: Micros, out: &mut Effects) -> Option<Micros> {
        if !self.config.idempotence || self.transactions.is_some() {
            return None;
        }
        if self.identity.bump_epoch_if_needed(&mut self.accumulator)
            && let Some((producer_id, epoch)) = self.identity.producer()
        {
            out.fact(Fact::ProducerIdAssigned { producer_id, epoch });
        }
        if self.identity.producer().is_some() || self.identity.request.is_some() {
            return None;
        }
        if now < self.identity.retry_at {
            return Some(self.identity.retry_at);
        }
        let Some(to) = self.metadata.least_loaded_node(now, out.rng) else {
            self.identity.retry_at = now + self.config.client.retry_backoff;
            return Some(self.identity.retry_at);
        };
        let call = self.metadata.call(out, to, Request::InitProducerId, self.config.client.request_timeout);
        self.identity.request = Some((call, to));
        None
    }

    pub(super) fn on_init_producer_id(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        self.identity.request = None;
        match reply.result {
            Ok(Response::InitProducerId { error: ErrorCode::None, producer_id, epoch }) => {
                self.identity.attempts = 0;
                self.identity.set_producer_id_and_epoch(producer_id, epoch);
                self.identity.restart_waiting_partitions(&mut self.accumulator);
                out.fact(Fact::ProducerIdAssigned { producer_id, epoch });
            }
            _ => {
                let client = &self.config.client;
                self.identity.retry_at = now + out.rng.backoff(client.retry_backoff, client.retry_backoff_max, self.identity.attempts);
                self.identity.attempts += 1;
            }
        }
    }

    /// Sends all batches that are ready. Returns the time at which the next batch can be sent.
    pub(super) fn send_ready(&mut self, now: Micros, out: &mut Effects) -> Option<Micros> {
        let at_once = self.closing || self.waits_for_memory || self.transactions.as_ref().is_some_and(TransactionManager::is_completing);
        let sendable = self.accumulator.check_ready(now, self.config.linger, at_once, &self.metadata);
        if sendable.leaderless {
            self.metadata.request_update();
        }
        let mut next = sendable.next_at;
        let mut sooner = |at: Micros| next = Some(next.map_or(at, |n| n.min(at)));
        self.update_load();
        for node in sendable.leaders {
            let partitions = self.accumulator.partitions_led_by(node, &self.metadata);
            let free = self.can_send_to(node);
            self.partitioners.update_latency_stats(now, node, free);
            loop {
                let in_flight = self.metadata.in_flight_count(node);
                let room = if self.metadata.is_connected(node) { self.config.max_in_flight } else { 1 };
                if in_flight >= room {
                    break;
                }
                let ready_at = self.metadata.ready_at(node);
                if ready_at > now {
                    sooner(ready_at);
                    break;
                }
                if !self.send_one(now, node, &partitions, out) {
                    break;
                }
            }
        }
        next
    }

    /// Whether the connection to `node` is open and has room for another request.
    pub(super) fn can_send_to(&self, node: NodeId) -> bool {
        self.metadata.is_connected(node) && self.metadata.in_flight_count(node) < self.config.max_in_flight
    }

    /// Whether a batch must wait for earlier ones, or for its transaction (`RecordAccumulator.shouldStopDrainBatchesForPartition`).
    pub(super) fn is_held_back(&self, batch: &ProducerBatch) -> bool {
        (self.config.idempotence && self.identity.must_wait(&batch.partition, batch.base_sequence))
            || self.transactions.as_ref().is_some_and(|transactions| !transactions.may_send_to(&batch.partition))
    }

    /// Sends one Produce request with at most one batch per partition. Returns false if there was nothing to send.
    fn send_one(&mut self, now: Micros, node: NodeId, partitions: &[TopicPartition], out: &mut Effects) -> bool {
        let mut size_bytes = 0;
        let mut batches = Vec::new();
        let first = self.accumulator.next_drain_index(node, partitions.len());
        for partition in partitions.iter().cycle().skip(first).take(partitions.len()) {
            let Some((id, batch)) = self.accumulator.drainable_batch(now, partition) else { continue };
            if size_bytes > 0 && size_bytes + batch.size_bytes > self.config.max_request_size {
                break;
            }
            if self.is_held_back(batch) {
                continue;
            }
            size_bytes += batch.size_bytes;
            if self.config.idempotence {
                self.identity.assign_sequence(id, &mut self.accumulator);
            }
            self.accumulator.drain(partition);
            if self.config.max_in_flight == 1 {
                self.accumulator.mute(partition);
            }
            batches.push((partition.clone(), id));
        }
        if batches.is_empty() {
            return false;
        }
        let transactional_id = self.config.transactional_id.clone();
        let to_batch = |id| Some(self.accumulator.get(id)?.to_record_batch(transactional_id.is_some()));
        let sent = batches.iter().filter_map(|(partition, id)| Some((partition.clone(), to_batch(*id)?))).collect();
        let timeout = self.config.client.request_timeout;
        let topic_id = |(partition, _): &(TopicPartition, _)| Some((partition.topic.clone(), self.metadata.topic(&partition.topic)?.id));
        let topic_ids = batches.iter().filter_map(topic_id).collect();
        let (adds_partitions, acks) = (transactional_id.is_some(), self.config.acks);
        let request = Request::Produce { transactional_id, adds_partitions, acks, timeout, topic_ids, batches: sent };
        let call = match self.config.acks {
            0 => self.metadata.send_one_way(out, node, request),
            _ => self.metadata.call(out, node, request, timeout),
        };
        for (_, id) in &batches {
            if let Some(batch) = self.accumulator.get_mut(*id) {
                batch.record_attempt(now, node);
            }
        }
        self.calls.insert(call, InFlightProduce { to: node, batches });
        true
    }

    /// Cancels pending connection attempts to former leaders, so that batches can go to the new leader without waiting for the connection
    /// setup timeout.
    pub(super) fn cancel_connects_to_old_leaders(&self, out: &mut Effects) {
        let metadata = &self.metadata;
        let moved = |(partition, _): &(TopicPartition, BatchId), to| metadata.leader(partition).is_some_and(|(leader, _)| leader != to);
        let nodes: BTreeSet<NodeId> = self
            .calls
            .values()
            .filter(|call| !metadata.is_connected(call.to) && call.batches.iter().any(|batch| moved(batch, call.to)))
            .map(|call| call.to)
            .collect();
        nodes.into_iter().for_each(|node| out.cancel_connect(node, Channel::Data));
    }

    pub(super) fn on_produce_response(&mut self, now: Micros, in_flight: InFlightProduce, reply: &Reply, out: &mut Effects) {
        let attempt = in_flight.batches.first().and_then(|(_, id)| self.accumulator.get_mut(*id)?.requests.last());
        if let (Some(attempt), Ok(Response::Produce(_))) = (attempt, &reply.result) {
            self.responses.0 = (self.responses.0.0 + 1, self.responses.0.1 + now - attempt.sent_at);
        }
        for (partition, id) in in_flight.batches {
            self.accumulator.unmute(&partition);
            let without_offset = |error| ProducedPartition::failed(partition.clone(), error);
            let produced = match &reply.result {
                Ok(Response::Written) => without_offset(ErrorCode::None),
                Ok(Response::Produce(results)) => {
                    let produced = results.iter().find(|produced| produced.partition == partition);
                    produced.cloned().unwrap_or_else(|| without_offset(ErrorCode::UnknownServerError))
                }
                Ok(Response::Error(error)) => without_offset(*error),
                Ok(_) => without_offset(ErrorCode::UnknownServerError),
                Err(CallError::Unreachable) => {
                    // The request was never sent, so the batch is re-enqueued without counting an attempt.
                    if let Some(batch) = self.accumulator.get_mut(id) {
                        batch.requests.pop();
                        self.accumulator.reenqueue(id);
                    }
                    continue;
                }
                Err(CallError::Disconnected) => without_offset(ErrorCode::NetworkException),
                Err(CallError::TimedOut) => without_offset(ErrorCode::RequestTimedOut),
            };
            if let Some(LeaderIdAndEpoch { leader_id, leader_epoch }) = produced.current_leader {
                self.metadata.apply_leader_hint(&partition, leader_id, leader_epoch);
            }
            self.complete(now, id, &produced, out);
        }
    }

    fn complete(&mut self, now: Micros, id: BatchId, produced: &ProducedPartition, out: &mut Effects) {
        let ProducedPartition { ref partition, error, base_offset, leader_epoch, .. } = *produced;
        if error.is_invalid_metadata() {
            self.metadata.request_update();
        }
        // A batch that expired while it was in flight already has its outcome.
        let Some(batch) = self.accumulator.get(id) else { return };
        let (base_sequence, last_sequence, sequence_reset) = (batch.base_sequence, batch.last_sequence(), batch.sequence_reset);
        let (records, attempts, expired) = (batch.records.len(), batch.attempts, batch.created_at + self.config.delivery_timeout <= now);
        match error {
            ErrorCode::None => {
                self.identity.on_acknowledged(partition, id, base_sequence, last_sequence);
                let base_offset = (base_offset >= 0).then_some(base_offset);
                self.acknowledge(now, id, base_offset, leader_epoch, out);
            }
            ErrorCode::MessageTooLarge if records > 1 && !expired => {
                let parts = self.accumulator.split(id);
                self.identity.replace(partition, (base_sequence, id), &parts, &self.accumulator);
            }
            _ => {
                let left = attempts < self.config.retries.unsigned_abs();
                let retry = left
                    && !expired
                    && match self.config.idempotence {
                        true => self.identity.can_retry(error, partition, base_sequence, sequence_reset, self.transactions.is_some()),
                        false => error.is_retriable(),
                    };
                if !retry {
                    self.fail_batch(now, id, error, left, out);
                    return;
                }
                out.fact(Fact::BatchRetried { partition: partition.clone(), records: records as i32, error });
                let client = &self.config.client;
                let wait = out.rng.backoff(client.retry_backoff, client.retry_backoff_max, attempts);
                if let Some(batch) = self.accumulator.get_mut(id) {
                    batch.attempts += 1;
                    batch.retry_at = now + wait;
                    batch.record_failure(now, error, now + wait);
                }
                self.accumulator.reenqueue(id);
            }
        }
    }

    fn acknowledge(&mut self, now: Micros, id: BatchId, base_offset: Option<i64>, leader_epoch: i32, out: &mut Effects) {
        let Some(batch) = self.accumulator.remove(id) else { return };
        let batch = self.record_completed(now, batch, None);
        for (delta, appended) in batch.records.iter().enumerate() {
            let (record, sent_at) = (appended.id, appended.sent_at);
            let offset = base_offset.map(|base| base + delta as i64);
            out.fact(Fact::RecordAcknowledged { record, partition: batch.partition.clone(), offset, leader_epoch, sent_at });
        }
    }

    fn fail_batch(&mut self, now: Micros, id: BatchId, error: ErrorCode, renumber: bool, out: &mut Effects) {
        if let (true, true, Some(batch)) = (renumber, self.transactions.is_some(), self.accumulator.get(id))
            && batch.base_sequence >= 0
        {
            let (partition, base_sequence, records) = (batch.partition.clone(), batch.base_sequence, batch.records.len() as i32);
            self.identity.close_gap(&partition, base_sequence, records, &mut self.accumulator);
        }
        self.on_batch_failure(error, out);
        // An earlier batch that used up its retries has left a gap, which only a new epoch closes (`TransactionManager.handleFailedBatch`).
        let has_gap = renumber || error == ErrorCode::OutOfOrderSequenceNumber;
        self.complete_with_error(now, id, batch_exception(error), has_gap && self.transactions.is_none(), out);
    }

    /// Drops a batch of a transaction that has failed or is aborted.
    pub(super) fn drop_batch(&mut self, now: Micros, id: BatchId, error: Exception, out: &mut Effects) {
        self.complete_with_error(now, id, error, false, out);
    }

    fn complete_with_error(&mut self, now: Micros, id: BatchId, error: Exception, renumber: bool, out: &mut Effects) {
        let Some(batch) = self.accumulator.remove(id) else { return };
        if batch.base_sequence >= 0 {
            self.identity.on_failed(&batch.partition, id, batch.base_sequence, renumber);
        }
        let batch = self.record_completed(now, batch, Some(error));
        for appended in &batch.records {
            let (record, sent_at) = (appended.id, appended.sent_at);
            out.fact(Fact::RecordFailed { record, partition: Some(batch.partition.clone()), error, sent_at });
        }
    }
}

//! A broker's transaction handling. The broker connects the transaction coordinator to its log, asks coordinators whether appends belong to
//! a transaction (`AddPartitionsToTxnManager`), and sends transaction markers (`TransactionMarkerChannelManager`).

use super::Broker;
use super::coordinator::AppendCallback;
use super::produce::{DelayedProduce, ProducePartitionStatus};
use crate::effect::{CallId, Channel, Effects, Incoming, Reply};
use crate::errors::ErrorCode;
use crate::group::coordinator::group_error_response;
use crate::group::effects::AppendId;
use crate::log::producer_state::VerificationState;
use crate::metadata::registration::NO_LEADER;
use crate::protocol::group::GroupRequest;
use crate::protocol::transaction::{EndMarkers, TransactionRequest, TransactionResponse};
use crate::protocol::{Request, Response};
use crate::record::coordinator::{CoordinatorRecord, ProducerIdAndEpoch};
use crate::record::{BatchKind, OFFSETS_TOPIC, Record, RecordBatch, TRANSACTION_TOPIC, TopicPartition};
use crate::sim::network::Ticket;
use crate::sim::{MILLISECOND, Micros, NodeId, SortedMap};
use crate::timer::{BrokerTimer, TransactionTimer};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The delay before unwritten transaction markers are retried. Kafka retries immediately, but a partition rarely gets a new leader within
/// this time.
const MARKER_BACKOFF: Micros = 50 * MILLISECOND;

/// A request that waits for the transaction coordinator to verify or add its partitions.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct Verification {
    incoming: Incoming,
    id: Rc<str>,
    producer: ProducerIdAndEpoch,
    partitions: Vec<TopicPartition>,
    refused: Vec<(TopicPartition, ErrorCode)>,
    /// Whether the coordinator should only verify the partitions, because the producer has already added them to the transaction.
    verify_only: bool,
    since: Micros,
}

/// Verifications that wait for a transaction coordinator, and markers that wait to be sent to leaders.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct PendingTransactionWork {
    in_flight: SortedMap<CallId, Verification>,
    /// Verifications to retry after CONCURRENT_TRANSACTIONS.
    to_retry: Vec<Verification>,
    markers: Vec<EndMarkers>,
    markers_timer_set: bool,
    abort_timer_set: bool,
}

impl Broker {
    pub(super) fn on_transaction_request(&mut self, now: Micros, ticket: Ticket, request: &TransactionRequest, out: &mut Effects) {
        match request {
            TransactionRequest::FindCoordinator { id } => {
                let (error, broker) = match self.find_transaction_coordinator(now, id, out) {
                    Some(broker) => (ErrorCode::None, broker),
                    None => (ErrorCode::CoordinatorNotAvailable, -1),
                };
                out.respond(ticket, Response::Transaction(TransactionResponse::FindCoordinator { error, broker }));
            }
            TransactionRequest::WriteMarkers(markers) => self.write_markers(now, ticket, markers, out),
            _ => {
                let mut effects = Default::default();
                let ids = &mut self.producer_ids;
                self.transactions.on_request(now, ticket, request, &mut || ids.next(), &mut effects);
                self.apply_transaction_effects(now, effects, out);
            }
        }
    }

    /// Returns the leader of the transactional id's `__transaction_state` partition. If the topic is missing, requests its creation.
    fn find_transaction_coordinator(&mut self, now: Micros, id: &str, out: &mut Effects) -> Option<i32> {
        let image = self.image.clone();
        let Some(topic) = image.topics.get(TRANSACTION_TOPIC) else {
            self.auto_create_topic(now, &TRANSACTION_TOPIC.into(), Vec::new(), out);
            return None;
        };
        let partition = self.transactions.partition_for(id) as usize;
        topic.partitions.get(partition).map(|r| r.leader).filter(|l| *l != NO_LEADER && image.brokers.contains_key(l))
    }

    pub(super) fn load_transactions<'r>(
        &mut self,
        now: Micros,
        partition: i32,
        leader_epoch: i32,
        records: impl Iterator<Item = &'r Record>,
        out: &mut Effects,
    ) {
        let mut effects = Default::default();
        self.transactions.load(now, partition, leader_epoch, records, &mut effects);
        self.apply_transaction_effects(now, effects, out);
        if !std::mem::replace(&mut self.transactional.abort_timer_set, true) {
            self.set_transaction_timer(now + self.settings.transactions.abort_interval, TransactionTimer::AbortTimedOut, out);
        }
    }

    pub(super) fn resign_transactions(&mut self, now: Micros, partition: i32, out: &mut Effects) {
        let mut effects = Default::default();
        self.transactions.resign(partition, &mut effects);
        self.apply_transaction_effects(now, effects, out);
    }

    pub(super) fn on_transaction_append_result(&mut self, now: Micros, append: AppendId, result: Result<(), ErrorCode>, out: &mut Effects) {
        let mut effects = Default::default();
        match result {
            Ok(()) => self.transactions.append_done(now, append, &mut effects),
            Err(error) => self.transactions.append_failed(append, error, &mut effects),
        }
        self.apply_transaction_effects(now, effects, out);
    }

    pub(super) fn on_transaction_timer(&mut self, now: Micros, timer: TransactionTimer, out: &mut Effects) {
        let mut effects = Default::default();
        match timer {
            TransactionTimer::AbortTimedOut => {
                self.transactions.abort_timed_out(now, &mut effects);
                self.set_transaction_timer(now + self.settings.transactions.abort_interval, TransactionTimer::AbortTimedOut, out);
            }
            TransactionTimer::Markers => {
                self.transactional.markers_timer_set = false;
                self.transactions.retry_completions(now, &mut effects);
                effects.markers.append(&mut self.transactional.markers);
            }
            TransactionTimer::Verify => {
                for verification in std::mem::take(&mut self.transactional.to_retry) {
                    self.send_verification(now, verification, out);
                }
            }
        }
        self.apply_transaction_effects(now, effects, out);
    }

    fn set_transaction_timer(&self, at: Micros, timer: TransactionTimer, out: &mut Effects) {
        self.set_timer(at, BrokerTimer::Transaction(timer), out);
    }

    fn apply_transaction_effects(&mut self, now: Micros, effects: crate::transaction::coordinator::TransactionEffects, out: &mut Effects) {
        for fact in effects.facts {
            out.fact(fact);
        }
        for (ticket, response) in effects.answers {
            out.respond(ticket, Response::Transaction(response));
        }
        if effects.lacks_producer_id && self.pending_producer_id_requests.is_empty() {
            self.request_producer_ids(out);
        }
        if effects.retry {
            self.retry_markers(now, None, out);
        }
        for append in effects.appends {
            self.append_records(now, &TRANSACTION_TOPIC.into(), append, out);
        }
        for markers in effects.markers {
            self.send_markers(now, markers, out);
        }
    }

    // ---- markers, at the coordinator

    /// Sends markers to the leaders of their partitions. A partition without a leader gets its marker later.
    fn send_markers(&mut self, now: Micros, markers: EndMarkers, out: &mut Effects) {
        if !self.transactions.needs_markers(&markers) {
            return;
        }
        let image = self.image.clone();
        let mut by_leader: SortedMap<i32, Vec<TopicPartition>> = SortedMap::new();
        let mut deleted = Vec::new();
        for partition in &markers.partitions {
            match image.partition(partition) {
                Some(r) if image.brokers.get(&r.leader).is_some_and(|b| !b.fenced) => {
                    by_leader.entry(r.leader).or_default().push(partition.clone());
                }
                Some(_) => by_leader.entry(NO_LEADER).or_default().push(partition.clone()),
                None => deleted.push(partition.clone()),
            }
        }
        for (leader, partitions) in by_leader {
            let markers = EndMarkers { partitions, ..markers.clone() };
            if leader == NO_LEADER {
                self.retry_markers(now, Some(markers), out);
            } else {
                let request = Request::Transaction(TransactionRequest::WriteMarkers(markers));
                out.call(NodeId(leader), Channel::Markers, request, self.settings.request_timeout);
            }
        }
        if !deleted.is_empty() {
            self.on_markers_written(now, &markers, &deleted, out);
        }
    }

    fn retry_markers(&mut self, now: Micros, markers: Option<EndMarkers>, out: &mut Effects) {
        self.transactional.markers.extend(markers);
        if !std::mem::replace(&mut self.transactional.markers_timer_set, true) {
            self.set_transaction_timer(now + MARKER_BACKOFF, TransactionTimer::Markers, out);
        }
    }

    fn on_markers_written(&mut self, now: Micros, markers: &EndMarkers, partitions: &[TopicPartition], out: &mut Effects) {
        let mut effects = Default::default();
        self.transactions.markers_written(now, markers, partitions, &mut effects);
        self.apply_transaction_effects(now, effects, out);
    }

    pub(super) fn on_transaction_reply(&mut self, now: Micros, request: &TransactionRequest, reply: &Reply, out: &mut Effects) {
        match request {
            TransactionRequest::AddPartitions { .. } => self.on_verified(now, reply, out),
            TransactionRequest::WriteMarkers(markers) => {
                let Ok(Response::Transaction(TransactionResponse::WriteMarkers(results))) = &reply.result else {
                    return self.retry_markers(now, Some(markers.clone()), out);
                };
                // A newer coordinator has taken over, or the producer has a newer epoch.
                if results.iter().any(|(_, e)| matches!(e, ErrorCode::InvalidProducerEpoch | ErrorCode::TransactionCoordinatorFenced)) {
                    return;
                }
                let (written, missing): (Vec<_>, Vec<_>) = results.iter().partition(|(_, error)| error.is_none());
                if !missing.is_empty() {
                    let partitions = missing.into_iter().map(|(partition, _)| partition.clone()).collect();
                    self.retry_markers(now, Some(EndMarkers { partitions, ..markers.clone() }), out);
                }
                let written: Vec<TopicPartition> = written.into_iter().map(|(partition, _)| partition.clone()).collect();
                self.on_markers_written(now, markers, &written, out);
            }
            _ => {}
        }
    }

    // ---- markers, at the leaders

    fn write_markers(&mut self, now: Micros, ticket: Ticket, markers: &EndMarkers, out: &mut Effects) {
        let EndMarkers { producer, commit, coordinator_epoch, .. } = *markers;
        let marker = CoordinatorRecord::EndMarker { producer_id: producer.id, commit, coordinator_epoch };
        let record = Record {
            id: None,
            key: None,
            value: None,
            timestamp_ms: now / MILLISECOND,
            coordinator: Some(Rc::new(marker)),
            headers: None,
            filler_bytes: 0,
        };
        let kind = if commit { BatchKind::Commit } else { BatchKind::Abort };
        let batch = RecordBatch { producer_id: producer.id, producer_epoch: producer.epoch, kind, ..RecordBatch::new([record]) };
        let strict = self.settings.transactions.refuses_late_markers && markers.bumps_epoch;
        let mut statuses = Vec::with_capacity(markers.partitions.len());
        for partition in &markers.partitions {
            let known = self.replicas.get(partition).filter(|replica| replica.leader_state().is_some());
            let refused = known.and_then(|replica| replica.log.producers.marker_error(producer, coordinator_epoch, strict));
            let done = match refused {
                Some(error) => Err(error),
                None => self.append(now, partition, &batch, true, None, out),
            };
            if let Ok(appended) = &done
                && &*partition.topic == OFFSETS_TOPIC
            {
                let append = self.groups.end_transaction(partition.partition, producer.id, commit);
                self.await_append(AppendCallback::Append(append), partition, appended.last_offset + 1, None, out);
            }
            statuses.push(ProducePartitionStatus::new(partition, done, true));
        }
        let delayed = DelayedProduce { statuses, deadline: now + self.settings.request_timeout, is_write_txn_markers: true };
        self.await_produce(ticket, delayed, out);
        for partition in &markers.partitions {
            self.advance_high_watermark(now, partition, out);
            self.complete_fetches(now, partition, out);
            self.check_coordinator_appends(now, partition, out);
        }
    }

    // ---- verification

    /// Asks the transaction coordinator to verify or add each partition that is new to this transaction. The request is processed
    /// afterwards.
    pub(super) fn verify_transaction(&mut self, now: Micros, incoming: Incoming, out: &mut Effects) {
        let (id, producer, adds, wanted) = match &*incoming.request {
            Request::Produce { transactional_id: Some(id), adds_partitions, batches, .. } => {
                let transactional = || batches.iter().filter(|(_, batch)| batch.kind == BatchKind::Transactional);
                // `KafkaApis.handleProduceRequest` has taken out the partitions that do not exist.
                let first = transactional().find(|(partition, _)| self.image.partition(partition).is_some()).or(transactional().next());
                let first = first.map(|(_, batch)| ProducerIdAndEpoch { id: batch.producer_id, epoch: batch.producer_epoch });
                let Some(producer) = first else { return self.on_produce(now, &incoming, &[], out) };
                (
                    id.clone(),
                    producer,
                    *adds_partitions,
                    transactional().map(|(partition, batch)| (partition.clone(), batch.base_sequence)).collect(),
                )
            }
            Request::Group(request @ GroupRequest::TxnOffsetCommit { id, producer, group, adds_partition, offsets, .. }) => {
                // A request that is rejected in any case does not begin a transaction.
                if group.is_empty() || offsets.iter().all(|(partition, _)| self.image.partition(partition).is_none()) {
                    return self.on_group_request(now, incoming.ticket, request, out);
                }
                (
                    id.clone(),
                    *producer,
                    *adds_partition,
                    vec![(TopicPartition::new(&OFFSETS_TOPIC.into(), self.groups.partition_for(group)), -1)],
                )
            }
            _ => return,
        };
        let (partitions, refused) = (Vec::new(), Vec::new());
        let mut verification = Verification { incoming, id, producer, partitions, refused, verify_only: !adds, since: now };
        for (partition, sequence) in wanted {
            match self.start_verification(&partition, producer, sequence, adds) {
                Ok(is_needed) => verification.partitions.extend(is_needed.then_some(partition)),
                Err(error) => verification.refused.push((partition, error)),
            }
        }
        if verification.partitions.is_empty() {
            self.finish_verification(now, verification, out)
        } else {
            self.send_verification(now, verification, out)
        }
    }

    /// Returns whether the partition is new to the producer's transaction. If so, no later batch may overtake the one with this sequence
    /// number (`UnifiedLog.maybeStartTransactionVerification`).
    pub(super) fn start_verification(
        &mut self,
        partition: &TopicPartition,
        producer: ProducerIdAndEpoch,
        sequence: i32,
        bumps_epoch: bool,
    ) -> Result<bool, ErrorCode> {
        let Some(replica) = self.replicas.get_mut(partition) else { return Err(self.missing_replica_error(partition)) };
        replica.leader_state().ok_or(ErrorCode::NotLeaderOrFollower)?;
        if replica.log.producers.get(producer.id).is_some_and(|known| producer.epoch < known.epoch) {
            return Err(ErrorCode::InvalidProducerEpoch);
        }
        if replica.log.producers.has_transaction(producer) {
            return Ok(false);
        }
        let state = VerificationState { epoch: producer.epoch, lowest_sequence: sequence, bumps_epoch };
        let known = replica.verifications.entry(producer.id).or_insert(state);
        if producer.epoch > known.epoch || (producer.epoch == known.epoch && sequence < known.lowest_sequence) {
            *known = VerificationState { bumps_epoch: known.bumps_epoch, ..state };
        }
        Ok(true)
    }

    fn send_verification(&mut self, now: Micros, verification: Verification, out: &mut Effects) {
        let Some(coordinator) = self.find_transaction_coordinator(now, &verification.id, out) else {
            return self.refuse_all(now, verification, ErrorCode::CoordinatorNotAvailable, out);
        };
        let Verification { id, producer, partitions, verify_only, .. } = &verification;
        let (id, partitions) = (id.clone(), partitions.clone());
        let request = TransactionRequest::AddPartitions { id, producer: *producer, verify_only: *verify_only, partitions };
        let call = out.call(NodeId(coordinator), Channel::Verification, Request::Transaction(request), self.settings.request_timeout);
        self.transactional.in_flight.insert(call, verification);
    }

    fn on_verified(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        let Some(mut verification) = self.transactional.in_flight.remove(&reply.call) else { return };
        let config = &self.settings.transactions;
        let error = match &reply.result {
            Ok(Response::Transaction(TransactionResponse::AddPartitions { error, missing })) => {
                verification.refused.extend(missing.iter().map(|partition| (partition.clone(), ErrorCode::TransactionAbortable)));
                *error
            }
            Ok(_) => ErrorCode::UnknownServerError,
            Err(_) => ErrorCode::NetworkException,
        };
        let may_wait = !verification.verify_only && matches!(&*verification.incoming.request, Request::Produce { .. });
        match error {
            ErrorCode::None => self.finish_verification(now, verification, out),
            // The previous transaction is still completing. That does not take long, so retry.
            ErrorCode::ConcurrentTransactions if may_wait && now - verification.since < config.add_partitions_backoff_max => {
                if self.transactional.to_retry.is_empty() {
                    self.set_transaction_timer(now + config.add_partitions_backoff, TransactionTimer::Verify, out);
                }
                self.transactional.to_retry.push(verification);
            }
            error => self.refuse_all(now, verification, error, out),
        }
    }

    fn refuse_all(&mut self, now: Micros, mut verification: Verification, error: ErrorCode, out: &mut Effects) {
        let partitions = std::mem::take(&mut verification.partitions);
        verification.refused.extend(partitions.into_iter().map(|partition| (partition, error)));
        self.finish_verification(now, verification, out);
    }

    /// Processes a request after verification. Partitions that failed verification get an error.
    fn finish_verification(&mut self, now: Micros, verification: Verification, out: &mut Effects) {
        use ErrorCode as E;
        let Verification { incoming, mut refused, verify_only, .. } = verification;
        match &*incoming.request {
            Request::Produce { .. } => {
                for (_, error) in &mut refused {
                    *error = match *error {
                        E::ProducerFenced => E::InvalidProducerEpoch,
                        E::ConcurrentTransactions if verify_only => E::NotEnoughReplicas,
                        // Report NOT_ENOUGH_REPLICAS, which makes producers retry without refreshing their metadata
                        // (`ReplicaManager.handleProduceAppend`).
                        E::NetworkException | E::CoordinatorLoadInProgress | E::CoordinatorNotAvailable | E::NotCoordinator => {
                            E::NotEnoughReplicas
                        }
                        error => error,
                    };
                }
                self.on_produce(now, &incoming, &refused, out);
            }
            Request::Group(request) => match refused.first() {
                None => self.on_group_request(now, incoming.ticket, request, out),
                Some((_, error)) => {
                    let error = match error {
                        E::ProducerFenced => E::InvalidProducerEpoch,
                        E::NetworkException => E::CoordinatorLoadInProgress,
                        E::NotLeaderOrFollower | E::KafkaStorageError => E::NotCoordinator,
                        E::UnknownTopicOrPartition => E::CoordinatorNotAvailable,
                        error => *error,
                    };
                    out.respond(incoming.ticket, Response::Group(Box::new(group_error_response(request, error))));
                }
            },
            _ => {}
        }
    }
}

//! A broker's transaction coordinator. It manages the transactions stored in the `__transaction_state` partitions that the broker leads.
//!
//! Like the group coordinator, it never accesses a log directly. Every change is written first and takes effect once it is committed. Until
//! then, requests for that transactional id get CONCURRENT_TRANSACTIONS.

use super::config::TransactionConfig;
use crate::errors::ErrorCode;
use crate::fact::{Fact, TransactionEndReason};
use crate::group;
use crate::group::effects::{AppendId, CoordinatorAppend};
use crate::protocol::transaction::{EndMarkers, TransactionRequest, TransactionResponse};
use crate::record::coordinator::{CoordinatorRecord, ProducerIdAndEpoch, TransactionMetadata, TransactionState};
use crate::record::{Record, TopicPartition};
use crate::sim::network::Ticket;
use crate::sim::{MILLISECOND, Micros, SortedMap};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The responses, writes, markers and facts that the transaction coordinator returns for its broker to process.
#[derive(Debug, Default)]
pub struct TransactionEffects {
    pub answers: Vec<(Ticket, TransactionResponse)>,
    pub appends: Vec<CoordinatorAppend>,
    /// Transaction markers to send to the leaders of their partitions.
    pub markers: Vec<EndMarkers>,
    pub(crate) facts: Vec<Fact>,
    /// Whether a request failed because the broker had no unused producer id.
    pub(crate) lacks_producer_id: bool,
    /// Whether the write that completes a transaction failed. Call [`TransactionCoordinator::retry_completions`] later to retry.
    pub(crate) retry: bool,
}

/// The coordinator's state for one transactional id.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct TransactionEntry {
    metadata: TransactionMetadata,
    /// Whether a state change is being written.
    pending: bool,
}

impl TransactionEntry {
    /// Whether a transition is pending, so that requests must be retried. A prepared transaction is pending until all markers are written
    /// (TransactionMetadata.prepareComplete).
    fn is_changing(&self) -> bool {
        self.pending || self.metadata.state.is_prepared()
    }
}

/// The reason for a write, with the request to respond to once it is committed.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum WritePurpose {
    NewProducer(Ticket),
    Partitions(Ticket),
    /// The transaction moves to PrepareCommit or PrepareAbort.
    Prepare(EndTrigger),
    Complete,
}

/// The reason why a transaction is being ended.
#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize)]
enum EndTrigger {
    /// The producer sent EndTxn.
    Producer(Ticket),
    /// A new producer with the same transactional id sent InitProducerId. The open transaction is aborted, and the new producer must then
    /// retry.
    Successor(Ticket),
    /// The transaction exceeded its timeout.
    Timeout,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct PendingWrite {
    id: Rc<str>,
    partition: i32,
    metadata: TransactionMetadata,
    purpose: WritePurpose,
}

/// The transition to write, or the error code to respond with immediately. `Err(ErrorCode::None)` means success without a write.
type TransitionResult = Result<(TransactionMetadata, WritePurpose), ErrorCode>;

/// The transactional ids that one broker coordinates, and their pending writes (TransactionCoordinator).
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct TransactionCoordinator {
    config: TransactionConfig,
    /// The partitions of `__transaction_state` that the broker leads, with their leader epochs.
    led_partitions: SortedMap<i32, i32>,
    transactions: SortedMap<Rc<str>, TransactionEntry>,
    writes: SortedMap<AppendId, PendingWrite>,
    next_append: u64,
}

impl TransactionCoordinator {
    pub fn new(config: TransactionConfig) -> Self {
        TransactionCoordinator {
            config,
            led_partitions: SortedMap::new(),
            transactions: SortedMap::new(),
            writes: SortedMap::new(),
            next_append: 0,
        }
    }

    /// The transactional ids that this broker coordinates.
    pub fn transactions(&self) -> impl Iterator<Item = (&Rc<str>, &TransactionMetadata)> {
        self.transactions.iter().map(|(id, transaction)| (id, &transaction.metadata))
    }

    /// Returns the metadata of a transactional id, or `None` if the id is unknown.
    ///
    /// # Errors
    ///
    /// Fails if the id is empty or this broker is not its coordinator.
    pub fn get(&self, id: &str) -> Result<Option<&TransactionMetadata>, ErrorCode> {
        Ok(self.lookup(id)?.map(|transaction| &transaction.metadata))
    }

    /// Sets the number of partitions of `__transaction_state`. Call this before any partition is loaded.
    pub(crate) fn set_num_partitions(&mut self, partitions: i32) {
        self.config.num_partitions = partitions;
    }

    pub(crate) fn partition_for(&self, id: &str) -> i32 {
        group::partition_for(id, u32::try_from(self.config.num_partitions).unwrap_or(0)) as i32
    }

    /// Loads the transactions of a partition that this broker now leads, and resends the markers of prepared transactions.
    pub fn load<'r>(
        &mut self,
        now: Micros,
        partition: i32,
        leader_epoch: i32,
        records: impl Iterator<Item = &'r Record>,
        out: &mut TransactionEffects,
    ) {
        self.unload(partition);
        self.led_partitions.insert(partition, leader_epoch);
        for record in records {
            if let Some(CoordinatorRecord::Transaction { id, metadata }) = record.coordinator.as_deref() {
                self.transactions.insert(id.clone(), TransactionEntry { metadata: metadata.clone(), pending: false });
            }
        }
        let prepared = self.transactions().filter(|(id, of)| of.state.is_prepared() && self.partition_for(id) == partition);
        for (id, producer_id, state) in Vec::from_iter(prepared.map(|(id, of)| (id.clone(), of.producer.id, of.state))) {
            let (commit, by) = (state == TransactionState::PrepareCommit, TransactionEndReason::Loaded);
            out.facts.push(Fact::TransactionDecided { id: id.clone(), producer_id, commit, by });
            self.send_markers(&id, out);
            self.complete(now, &id, out);
        }
    }

    /// Unloads the transactions of a partition that this broker no longer leads. Waiting requests get NOT_COORDINATOR.
    pub(crate) fn resign(&mut self, partition: i32, out: &mut TransactionEffects) {
        self.led_partitions.remove(&partition);
        for (_, write) in self.writes.iter().filter(|(_, write)| write.partition == partition) {
            respond_with_error(&write.purpose, ErrorCode::NotCoordinator, out);
        }
        self.unload(partition);
    }

    fn unload(&mut self, partition: i32) {
        self.writes.retain(|_, write| write.partition != partition);
        let mut transactions = std::mem::take(&mut self.transactions);
        transactions.retain(|id, _| self.partition_for(id) != partition);
        self.transactions = transactions;
    }

    /// Handles InitProducerId, AddPartitionsToTxn and EndTxn; the broker handles other requests itself. `fresh_id` returns an unused
    /// producer id if the broker has one.
    pub fn on_request(
        &mut self,
        now: Micros,
        ticket: Ticket,
        request: &TransactionRequest,
        fresh_id: &mut dyn FnMut() -> Option<i64>,
        out: &mut TransactionEffects,
    ) {
        let (id, changed) = match request {
            TransactionRequest::InitProducerId { id, timeout_ms, known } => {
                (id, self.init_producer(ticket, id, *timeout_ms, *known, fresh_id))
            }
            TransactionRequest::AddPartitions { id, producer, verify_only: true, partitions } => {
                let (error, missing) = match self.missing_partitions(id, *producer, partitions) {
                    Ok(missing) => (ErrorCode::None, missing),
                    Err(error) => (error, Vec::new()),
                };
                return out.answers.push((ticket, TransactionResponse::AddPartitions { error, missing }));
            }
            TransactionRequest::AddPartitions { id, producer, partitions, .. } => {
                (id, self.add_partitions(now, ticket, id, *producer, partitions))
            }
            TransactionRequest::EndTxn { id, producer, commit, bumps_epoch: true } => {
                (id, self.end(now, ticket, id, *producer, *commit, fresh_id))
            }
            TransactionRequest::EndTxn { id, producer, commit, .. } => (id, self.end_in_same_epoch(ticket, id, *producer, *commit)),
            TransactionRequest::FindCoordinator { .. } | TransactionRequest::WriteMarkers(_) => return,
        };
        match changed {
            Ok((metadata, purpose)) => self.write(now, id, metadata, purpose, out),
            Err(error) => {
                out.lacks_producer_id |= error == ErrorCode::CoordinatorLoadInProgress;
                let repeated = self.transactions.get(id).map(|transaction| transaction.metadata.producer).filter(|_| error.is_none());
                let answer = match request {
                    TransactionRequest::AddPartitions { .. } => TransactionResponse::AddPartitions { error, missing: Vec::new() },
                    _ => TransactionResponse::Producer { error, producer: repeated },
                };
                out.answers.push((ticket, answer));
            }
        }
    }

    fn lookup(&self, id: &str) -> Result<Option<&TransactionEntry>, ErrorCode> {
        if id.is_empty() {
            return Err(ErrorCode::InvalidRequest);
        }
        if !self.led_partitions.contains_key(&self.partition_for(id)) {
            return Err(ErrorCode::NotCoordinator);
        }
        Ok(self.transactions.get(id))
    }

    /// TransactionCoordinator.handleInitProducerId.
    fn init_producer(
        &mut self,
        ticket: Ticket,
        id: &Rc<str>,
        timeout_ms: i32,
        known: Option<ProducerIdAndEpoch>,
        fresh_id: &mut dyn FnMut() -> Option<i64>,
    ) -> TransitionResult {
        if !(1..=self.config.max_timeout_ms).contains(&timeout_ms) {
            return Err(ErrorCode::InvalidTransactionTimeout);
        }
        if self.lookup(id)?.is_none() {
            let producer_id = fresh_id().ok_or(ErrorCode::CoordinatorLoadInProgress)?;
            self.transactions
                .insert(id.clone(), TransactionEntry { metadata: TransactionMetadata::new(producer_id, timeout_ms), pending: false });
        }
        let Some(TransactionEntry { metadata, pending: false }) = self.transactions.get(id) else {
            return Err(ErrorCode::ConcurrentTransactions);
        };
        if known.is_some_and(|known| !metadata.is_valid_producer_id(known)) {
            return Err(ErrorCode::ProducerFenced);
        }
        match metadata.state {
            TransactionState::PrepareCommit | TransactionState::PrepareAbort => Err(ErrorCode::ConcurrentTransactions),
            // Abort the open transaction first, with an epoch bump that fences the old producer.
            TransactionState::Ongoing => Ok((metadata.prepared(false, None), WritePurpose::Prepare(EndTrigger::Successor(ticket)))),
            _ => {
                let needs_id = metadata.is_epoch_exhausted() && known.is_none_or(|known| known.epoch == metadata.producer.epoch);
                let fresh_id = match needs_id {
                    true => Some(fresh_id().ok_or(ErrorCode::CoordinatorLoadInProgress)?),
                    false => None,
                };
                Ok((metadata.with_new_producer(timeout_ms, known, fresh_id)?, WritePurpose::NewProducer(ticket)))
            }
        }
    }

    /// TransactionCoordinator.handleAddPartitionsToTransaction.
    fn add_partitions(
        &self,
        now: Micros,
        ticket: Ticket,
        id: &Rc<str>,
        producer: ProducerIdAndEpoch,
        partitions: &[TopicPartition],
    ) -> TransitionResult {
        let transaction = self.lookup(id)?.ok_or(ErrorCode::InvalidProducerIdMapping)?;
        if transaction.is_changing() {
            return Err(ErrorCode::ConcurrentTransactions);
        }
        let metadata = &transaction.metadata;
        if metadata.producer.id != producer.id {
            return Err(ErrorCode::InvalidProducerIdMapping);
        }
        if metadata.producer.epoch != producer.epoch {
            return Err(ErrorCode::ProducerFenced);
        }
        if metadata.state == TransactionState::Ongoing && partitions.iter().all(|partition| metadata.partitions.contains(partition)) {
            return Err(ErrorCode::None);
        }
        Ok((metadata.with_partitions(now / MILLISECOND, partitions), WritePurpose::Partitions(ticket)))
    }

    /// The partitions that don't belong to the transaction (TransactionCoordinator.handleVerifyPartitionsInTransaction).
    fn missing_partitions(
        &self,
        id: &str,
        producer: ProducerIdAndEpoch,
        partitions: &[TopicPartition],
    ) -> Result<Vec<TopicPartition>, ErrorCode> {
        let metadata = &self.lookup(id)?.ok_or(ErrorCode::InvalidProducerIdMapping)?.metadata;
        if metadata.producer.id != producer.id {
            return Err(ErrorCode::InvalidProducerIdMapping);
        }
        if metadata.producer.epoch != producer.epoch {
            return Err(ErrorCode::ProducerFenced);
        }
        if metadata.state.is_prepared() {
            return Err(ErrorCode::ConcurrentTransactions);
        }
        Ok(partitions.iter().filter(|partition| !metadata.partitions.contains(*partition)).cloned().collect())
    }

    /// TransactionCoordinator.endTransactionWithTV1, for producers that keep their epoch.
    fn end_in_same_epoch(&self, ticket: Ticket, id: &Rc<str>, producer: ProducerIdAndEpoch, commit: bool) -> TransitionResult {
        use TransactionState as S;
        let transaction = self.lookup(id)?.ok_or(ErrorCode::InvalidProducerIdMapping)?;
        let metadata = &transaction.metadata;
        if metadata.producer.id != producer.id {
            return Err(ErrorCode::InvalidProducerIdMapping);
        }
        if metadata.producer.epoch != producer.epoch {
            return Err(ErrorCode::ProducerFenced);
        }
        match (metadata.state, commit) {
            _ if transaction.pending => Err(ErrorCode::ConcurrentTransactions),
            (S::Ongoing, _) => Ok((metadata.prepared_in_same_epoch(commit), WritePurpose::Prepare(EndTrigger::Producer(ticket)))),
            // The producer is retrying a request that already succeeded.
            (S::CompleteCommit, true) | (S::CompleteAbort, false) => Err(ErrorCode::None),
            (S::PrepareCommit, true) | (S::PrepareAbort, false) => Err(ErrorCode::ConcurrentTransactions),
            _ => Err(ErrorCode::InvalidTxnState),
        }
    }

    /// Handles EndTxn with an epoch bump (TransactionCoordinator.endTransaction). A retried request still carries the previous epoch.
    fn end(
        &self,
        now: Micros,
        ticket: Ticket,
        id: &Rc<str>,
        producer: ProducerIdAndEpoch,
        commit: bool,
        fresh_id: &mut dyn FnMut() -> Option<i64>,
    ) -> TransitionResult {
        use TransactionState as S;
        let transaction = self.lookup(id)?.ok_or(ErrorCode::InvalidProducerIdMapping)?;
        if transaction.is_changing() {
            return Err(ErrorCode::ConcurrentTransactions);
        }
        let metadata = &transaction.metadata;
        let present = metadata.producer;
        let rotated = metadata.previous_id == producer.id && producer.epoch == i16::MAX - 1 && present.epoch == 0;
        let repeated = rotated || present.epoch == producer.epoch.saturating_add(1);
        if present.id != producer.id && !rotated {
            return Err(ErrorCode::InvalidProducerIdMapping);
        }
        let has_ended = matches!(metadata.state, S::CompleteCommit | S::CompleteAbort);
        if present.epoch != producer.epoch && !(repeated && has_ended) {
            return Err(ErrorCode::ProducerFenced);
        }
        match (metadata.state, commit) {
            (S::Ongoing, _) => {}
            (S::CompleteCommit, true) | (S::CompleteAbort, false) if repeated => return Err(ErrorCode::None),
            // An abort is valid even if the transaction wrote nothing.
            (S::Empty | S::CompleteCommit | S::CompleteAbort, false) if !repeated => {}
            _ => return Err(ErrorCode::InvalidTxnState),
        }
        let next_id = match metadata.is_epoch_exhausted() {
            true => Some(fresh_id().ok_or(ErrorCode::CoordinatorLoadInProgress)?),
            false => None,
        };
        let mut prepared = metadata.prepared(commit, next_id);
        if metadata.state != S::Ongoing {
            prepared.started_at_ms = now / MILLISECOND;
        }
        Ok((prepared, WritePurpose::Prepare(EndTrigger::Producer(ticket))))
    }

    /// Aborts the transactions that have taken longer than their producers' `transaction.timeout.ms`.
    pub fn abort_timed_out(&mut self, now: Micros, out: &mut TransactionEffects) {
        let is_late = |t: &TransactionEntry| {
            !t.pending
                && t.metadata.state == TransactionState::Ongoing
                && t.metadata.started_at_ms + i64::from(t.metadata.timeout_ms) < now / MILLISECOND
        };
        let late: Vec<_> = self.transactions.iter().filter(|(_, t)| is_late(t)).map(|(id, t)| (id.clone(), t.metadata.clone())).collect();
        for (id, metadata) in late {
            self.write(now, &id, metadata.prepared(false, None), WritePurpose::Prepare(EndTrigger::Timeout), out);
        }
    }

    // ---- writing

    fn write(&mut self, now: Micros, id: &Rc<str>, metadata: TransactionMetadata, purpose: WritePurpose, out: &mut TransactionEffects) {
        let Some(transaction) = self.transactions.get_mut(id) else { return };
        transaction.pending = true;
        self.next_append += 1;
        let append = AppendId(self.next_append);
        let partition = self.partition_for(id);
        let record = Record {
            id: None,
            key: Some(id.clone()),
            value: Some(text_of(&metadata).into()),
            timestamp_ms: now / MILLISECOND,
            coordinator: Some(Rc::new(CoordinatorRecord::Transaction { id: id.clone(), metadata: metadata.clone() })),
            headers: None,
            filler_bytes: 0,
        };
        self.writes.insert(append, PendingWrite { id: id.clone(), partition, metadata, purpose });
        out.appends.push(CoordinatorAppend { id: append, partition, records: vec![record] });
    }

    /// Applies a state change whose write is committed.
    pub fn append_done(&mut self, now: Micros, append: AppendId, out: &mut TransactionEffects) {
        let Some(PendingWrite { id, metadata, purpose, .. }) = self.writes.remove(&append) else { return };
        let Some(transaction) = self.transactions.get_mut(&id) else { return };
        let producer = metadata.producer;
        let began = transaction.metadata.state != metadata.state;
        let partitions: Vec<TopicPartition> = metadata.partitions.difference(&transaction.metadata.partitions).cloned().collect();
        *transaction = TransactionEntry { metadata, pending: false };
        let none = ErrorCode::None;
        match purpose {
            WritePurpose::NewProducer(ticket) => {
                out.answers.push((ticket, TransactionResponse::Producer { error: none, producer: Some(producer) }));
            }
            WritePurpose::Partitions(ticket) => {
                out.facts.push(Fact::TransactionExtended { id, partitions, began });
                out.answers.push((ticket, TransactionResponse::AddPartitions { error: none, missing: Vec::new() }));
            }
            WritePurpose::Prepare(asker) => {
                let commit = transaction.metadata.state == TransactionState::PrepareCommit;
                let next = transaction.metadata.completed().producer;
                let by = match asker {
                    EndTrigger::Producer(ticket) => {
                        out.answers.push((ticket, TransactionResponse::Producer { error: none, producer: Some(next) }));
                        TransactionEndReason::Asked
                    }
                    EndTrigger::Successor(ticket) => {
                        let error = ErrorCode::ConcurrentTransactions;
                        out.answers.push((ticket, TransactionResponse::Producer { error, producer: None }));
                        TransactionEndReason::Fenced
                    }
                    EndTrigger::Timeout => TransactionEndReason::TimedOut,
                };
                out.facts.push(Fact::TransactionDecided { id: id.clone(), producer_id: transaction.metadata.producer.id, commit, by });
                self.send_markers(&id, out);
                self.complete(now, &id, out);
            }
            WritePurpose::Complete => {
                let commit = transaction.metadata.state == TransactionState::CompleteCommit;
                out.facts.push(Fact::TransactionCompleted { id, commit });
            }
        }
    }

    /// Discards a state change whose write failed. Only the write that completes a transaction is retried.
    pub(crate) fn append_failed(&mut self, append: AppendId, error: ErrorCode, out: &mut TransactionEffects) {
        let Some(PendingWrite { id, purpose, .. }) = self.writes.remove(&append) else { return };
        if let Some(transaction) = self.transactions.get_mut(&id) {
            transaction.pending = false;
        }
        // As in TransactionStateManager.appendTransactionToLog.
        let error = match error {
            ErrorCode::NotLeaderOrFollower | ErrorCode::KafkaStorageError => ErrorCode::NotCoordinator,
            ErrorCode::MessageTooLarge => ErrorCode::UnknownServerError,
            _ => ErrorCode::CoordinatorNotAvailable,
        };
        out.retry |= matches!(purpose, WritePurpose::Complete);
        respond_with_error(&purpose, error, out);
    }

    // ---- markers

    fn send_markers(&self, id: &Rc<str>, out: &mut TransactionEffects) {
        let Some(TransactionEntry { metadata, .. }) = self.transactions.get(id) else { return };
        let Some(coordinator_epoch) = self.led_partitions.get(&self.partition_for(id)) else { return };
        out.markers.push(EndMarkers {
            id: id.clone(),
            producer: metadata.producer,
            commit: metadata.state == TransactionState::PrepareCommit,
            coordinator_epoch: *coordinator_epoch,
            bumps_epoch: metadata.bumps_epoch,
            partitions: metadata.partitions.iter().cloned().collect(),
        });
    }

    /// Whether these markers still have to be written.
    pub(crate) fn needs_markers(&self, markers: &EndMarkers) -> bool {
        let led = self.led_partitions.get(&self.partition_for(&markers.id)) == Some(&markers.coordinator_epoch);
        let is_it = |t: &TransactionEntry| t.metadata.state.is_prepared() && t.metadata.producer == markers.producer;
        led && self.transactions.get(&markers.id).is_some_and(is_it)
    }

    /// Records that each of `partitions` has received its marker or no longer exists. Completes the transaction if no partition still needs
    /// a marker.
    pub fn markers_written(&mut self, now: Micros, markers: &EndMarkers, partitions: &[TopicPartition], out: &mut TransactionEffects) {
        if self.needs_markers(markers)
            && let Some(transaction) = self.transactions.get_mut(&markers.id)
        {
            transaction.metadata.partitions.retain(|partition| !partitions.contains(partition));
            self.complete(now, &markers.id, out);
        }
    }

    /// Ends a transaction once every partition has its marker.
    fn complete(&mut self, now: Micros, id: &Rc<str>, out: &mut TransactionEffects) {
        if let Some(TransactionEntry { metadata, pending: false }) = self.transactions.get(id)
            && metadata.state.is_prepared()
            && metadata.partitions.is_empty()
        {
            self.write(now, id, metadata.completed(), WritePurpose::Complete, out);
        }
    }

    /// Retries completing the transactions whose final write failed.
    pub(crate) fn retry_completions(&mut self, now: Micros, out: &mut TransactionEffects) {
        let prepared: Vec<Rc<str>> = self.transactions().filter(|(_, t)| t.state.is_prepared()).map(|(id, _)| id.clone()).collect();
        for id in prepared {
            self.complete(now, &id, out);
        }
    }
}

fn respond_with_error(purpose: &WritePurpose, error: ErrorCode, out: &mut TransactionEffects) {
    match purpose {
        WritePurpose::NewProducer(ticket) | WritePurpose::Prepare(EndTrigger::Producer(ticket) | EndTrigger::Successor(ticket)) => {
            out.answers.push((*ticket, TransactionResponse::Producer { error, producer: None }));
        }
        WritePurpose::Partitions(ticket) => out.answers.push((*ticket, TransactionResponse::AddPartitions { error, missing: Vec::new() })),
        WritePurpose::Prepare(EndTrigger::Timeout) | WritePurpose::Complete => {}
    }
}

fn text_of(metadata: &TransactionMetadata) -> String {
    let partitions: Vec<String> = metadata.partitions.iter().map(TopicPartition::to_string).collect();
    let ProducerIdAndEpoch { id, epoch } = metadata.producer;
    format!("{} producer={id} epoch={epoch} partitions={}", metadata.state.name(), partitions.join(","))
}

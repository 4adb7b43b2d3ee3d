//! The state machine of a transactional producer, and its queue of requests to the coordinators (`TransactionManager`).

use crate::effect::CallId;
use crate::errors::{ErrorCode, Exception};
use crate::record::TopicPartition;
use crate::sim::{Micros, NodeId, SortedMap};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

/// A transactional API call. The application blocks until the call completes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum TransactionCall {
    /// `initTransactions`.
    Init,
    /// `beginTransaction`.
    Begin,
    /// `sendOffsetsToTransaction`.
    SendOffsets(GroupOffsets),
    /// `commitTransaction` if `commit` is true, otherwise `abortTransaction`.
    End { commit: bool },
}

/// A consumer's positions, with the group's metadata.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct GroupOffsets {
    pub(crate) group: Rc<str>,
    /// The generation with the classic protocol, or the member epoch with the consumer protocol.
    pub generation: i32,
    pub(crate) member_id: Rc<str>,
    /// The `group.instance.id` of a static member.
    pub(crate) instance_id: Option<Rc<str>>,
    pub(crate) offsets: Vec<(TopicPartition, i64)>,
}

/// The state of a transactional producer (`TransactionManager.State`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum TransactionStatus {
    Uninitialized,
    Initializing,
    Ready,
    InTransaction,
    Committing,
    Aborting,
    /// The transaction can only be aborted.
    AbortableError,
    /// The producer is unusable and must be closed.
    FatalError,
}

impl TransactionStatus {
    fn can_transition_from(self, from: TransactionStatus) -> bool {
        use TransactionStatus as S;
        match self {
            S::Uninitialized => matches!(from, S::Ready | S::AbortableError),
            S::Initializing => from == S::Uninitialized,
            S::Ready => matches!(from, S::Initializing | S::Committing | S::Aborting),
            S::InTransaction => from == S::Ready,
            S::Committing => from == S::InTransaction,
            S::Aborting => matches!(from, S::InTransaction | S::AbortableError),
            S::AbortableError => matches!(from, S::InTransaction | S::Committing | S::AbortableError | S::Initializing),
            S::FatalError => true,
        }
    }
}

/// The id of the result that a transactional call waits for. A call repeated after a timeout reuses the same id.
pub(super) type ResultId = u64;

/// A request to a coordinator. The variants are in descending order of priority (`TransactionManager.Priority`).
#[derive(Clone, Debug, PartialEq, Hash, Serialize, Deserialize)]
pub(super) enum TxnRequestKind {
    FindCoordinator,
    FindGroupCoordinator(Rc<str>),
    InitProducerId,
    CommitOffsets(GroupOffsets),
    End { commit: bool },
}

impl TxnRequestKind {
    fn priority(&self) -> u8 {
        match self {
            TxnRequestKind::FindCoordinator | TxnRequestKind::FindGroupCoordinator(_) => 0,
            TxnRequestKind::InitProducerId => 1,
            TxnRequestKind::CommitOffsets(_) => 2,
            TxnRequestKind::End { .. } => 3,
        }
    }
}

/// A queued coordinator request and the result that it completes (`TransactionManager.TxnRequestHandler`).
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct TxnRequestHandler {
    pub(super) kind: TxnRequestKind,
    pub(super) result: ResultId,
    /// Whether this is a retry, which waits for `retry.backoff.ms` before it is sent.
    pub(super) is_retry: bool,
}

/// The transactional state of a producer with a `transactional.id` (`TransactionManager`).
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct TransactionManager {
    pub(crate) id: Rc<str>,
    pub status: TransactionStatus,
    /// The exception that caused the current error status.
    pub last_error: Option<Exception>,
    pub(super) coordinator: Option<NodeId>,
    pub(super) group_coordinator: Option<NodeId>,
    queue: Vec<TxnRequestHandler>,
    /// The next request to send, paired with its send time.
    pub(super) next: Option<(Micros, TxnRequestHandler)>,
    pub(super) in_flight: Option<(CallId, NodeId, TxnRequestHandler)>,
    partitions: BTreeSet<TopicPartition>,
    /// Whether any record or offset was added to the transaction. If so, the coordinator may know about the transaction.
    started: bool,
    /// The result id and target status of the last call that changed the status. It is kept until the application takes the result
    /// (`PendingStateTransition`).
    transition: Option<(ResultId, TransactionStatus)>,
    results: SortedMap<ResultId, Option<Exception>>,
    /// Calls that have to wait until an earlier `send` returns.
    pub(super) calls: VecDeque<(u64, TransactionCall)>,
    waits: SortedMap<u64, ResultId>,
    last_number: u64,
}

impl TransactionManager {
    pub(super) fn new(id: Rc<str>) -> Self {
        TransactionManager {
            id,
            status: TransactionStatus::Uninitialized,
            last_error: None,
            coordinator: None,
            group_coordinator: None,
            queue: Vec::new(),
            next: None,
            in_flight: None,
            partitions: BTreeSet::new(),
            started: false,
            transition: None,
            results: SortedMap::new(),
            calls: VecDeque::new(),
            waits: SortedMap::new(),
            last_number: 0,
        }
    }

    // ---- calls from the application

    fn next_id(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    pub(super) fn enqueue_call(&mut self, call: TransactionCall) -> u64 {
        let number = self.next_id();
        self.calls.push_back((number, call));
        number
    }

    /// Removes and returns the result of a call: `None` while it is pending, `Some(None)` if it succeeded, and the exception if it failed.
    pub(super) fn take_result(&mut self, call: u64) -> Option<Option<Exception>> {
        let result = *self.waits.get(&call)?;
        let ended = *self.results.get(&result)?;
        self.waits.remove(&call);
        self.results.remove(&result);
        self.transition = self.transition.filter(|(id, _)| *id != result);
        Some(ended)
    }

    /// Starts a transactional API call. The call completes immediately unless it needs a request to a coordinator.
    /// Returns whether the call has to wait for its result.
    pub(super) fn begin_call(&mut self, number: u64, call: TransactionCall) -> bool {
        let result = match call {
            TransactionCall::Init => self.begin_transition(TransactionStatus::Initializing, TxnRequestKind::InitProducerId),
            TransactionCall::Begin => self.begin().map(|()| None),
            TransactionCall::SendOffsets(offsets) => self.send_offsets(offsets),
            TransactionCall::End { commit: true } => {
                self.begin_transition(TransactionStatus::Committing, TxnRequestKind::End { commit: true })
            }
            TransactionCall::End { commit: false } => {
                self.begin_transition(TransactionStatus::Aborting, TxnRequestKind::End { commit: false })
            }
        };
        let is_pending = matches!(result, Ok(Some(_)));
        let waits_for = match result {
            Ok(Some(result)) => result,
            Ok(None) => self.completed_result(None),
            Err(exception) => self.completed_result(Some(exception)),
        };
        self.waits.insert(number, waits_for);
        is_pending
    }

    fn completed_result(&mut self, exception: Option<Exception>) -> ResultId {
        let result = self.next_id();
        self.results.insert(result, exception);
        result
    }

    fn begin(&mut self) -> Result<(), Exception> {
        self.require_no_transition()?;
        self.fail_with_error()?;
        self.transition_to(TransactionStatus::InTransaction)
    }

    fn send_offsets(&mut self, offsets: GroupOffsets) -> Result<Option<ResultId>, Exception> {
        if offsets.generation > 0 && offsets.member_id.is_empty() {
            return Err(Exception::IllegalArgument);
        }
        if offsets.offsets.is_empty() {
            return Ok(None);
        }
        self.require_no_transition()?;
        self.fail_with_error()?;
        if self.status != TransactionStatus::InTransaction {
            return Err(Exception::IllegalState);
        }
        self.started = true;
        Ok(Some(self.enqueue(TxnRequestKind::CommitOffsets(offsets))))
    }

    /// Begins a call that changes the status and then waits for a coordinator (`handleCachedTransactionRequestResult`).
    fn begin_transition(&mut self, to: TransactionStatus, ask: TxnRequestKind) -> Result<Option<ResultId>, Exception> {
        match self.transition {
            // The application is retrying a call that timed out.
            Some((result, status)) if status == to => return Ok(Some(result)),
            Some(_) => return Err(Exception::IllegalState),
            None => {}
        }
        if to != TransactionStatus::Aborting || self.status != TransactionStatus::AbortableError {
            self.fail_with_error()?;
        }
        self.transition_to(to)?;
        let result = self.enqueue(ask);
        self.transition = Some((result, to));
        Ok(Some(result))
    }

    fn require_no_transition(&self) -> Result<(), Exception> {
        if self.transition.is_some() { Err(Exception::IllegalState) } else { Ok(()) }
    }

    /// Returns an exception if the producer is in an error state (`maybeFailWithError`).
    fn fail_with_error(&self) -> Result<(), Exception> {
        match self.last_error.filter(|_| self.has_error()) {
            None => Ok(()),
            Some(same @ (Exception::Error(ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch) | Exception::IllegalState)) => {
                Err(same)
            }
            Some(_) => Err(Exception::Kafka),
        }
    }

    fn transition_to(&mut self, to: TransactionStatus) -> Result<(), Exception> {
        if !to.can_transition_from(self.status) {
            return Err(Exception::IllegalState);
        }
        self.status = to;
        self.last_error = None;
        Ok(())
    }

    /// Adds a partition to the transaction, or fails if records cannot be sent now (`maybeAddPartition`).
    pub(super) fn add_partition(&mut self, partition: &TopicPartition) -> Result<(), Exception> {
        self.fail_with_error()?;
        self.require_no_transition()?;
        if self.status != TransactionStatus::InTransaction {
            return Err(Exception::IllegalState);
        }
        if !self.partitions.contains(partition) {
            self.partitions.insert(partition.clone());
        }
        self.started = true;
        Ok(())
    }

    // ---- getters

    /// The exception that `send` throws before it buffers the record, if the producer is in an error state.
    pub(super) fn send_error(&self) -> Option<Exception> {
        self.fail_with_error().err()
    }

    /// Whether batches of this partition may be sent.
    pub(super) fn may_send_to(&self, partition: &TopicPartition) -> bool {
        self.status != TransactionStatus::FatalError && self.partitions.contains(partition)
    }

    pub(super) fn has_error(&self) -> bool {
        matches!(self.status, TransactionStatus::AbortableError | TransactionStatus::FatalError)
    }

    /// Whether the transaction is being committed or aborted, so that all batches must be flushed.
    pub(super) fn is_completing(&self) -> bool {
        matches!(self.status, TransactionStatus::Committing | TransactionStatus::Aborting)
    }

    /// Whether a transaction is open or completing. Closing the producer must then abort it or wait for it.
    pub(super) fn is_ongoing(&self) -> bool {
        self.is_completing() || matches!(self.status, TransactionStatus::InTransaction | TransactionStatus::AbortableError)
    }

    /// Whether an error would fail a transaction in the producer's current status.
    pub(super) fn can_fail(&self) -> bool {
        self.status == TransactionStatus::Aborting || TransactionStatus::AbortableError.can_transition_from(self.status)
    }

    // ---- errors

    /// Marks the transaction as one that must be aborted (`transitionToAbortableError`). Returns whether the status changed.
    pub(super) fn fail_transaction(&mut self, exception: Exception) -> bool {
        if self.status == TransactionStatus::Aborting {
            return false;
        }
        if !self.can_fail() {
            // An invalid state transition on the sender thread is fatal (KAFKA-14831).
            return self.fail_fatally(Exception::IllegalState);
        }
        let is_new = self.status != TransactionStatus::AbortableError;
        self.status = TransactionStatus::AbortableError;
        self.last_error = Some(exception);
        is_new
    }

    /// Makes the producer unusable (`transitionToFatalError`). Returns whether the status changed.
    pub(super) fn fail_fatally(&mut self, exception: Exception) -> bool {
        let is_new = self.status != TransactionStatus::FatalError;
        self.status = TransactionStatus::FatalError;
        self.last_error = Some(exception);
        if let Some((result, _)) = self.transition {
            self.results.entry(result).or_insert(Some(exception));
        }
        is_new
    }

    /// Enters the error state for a failed batch or request (`maybeTransitionToErrorState`). Returns whether the status changed.
    pub(super) fn on_failure(&mut self, error: ErrorCode) -> bool {
        match error {
            ErrorCode::ProducerFenced | ErrorCode::InvalidProducerIdMapping | ErrorCode::UnsupportedVersion => {
                self.fail_fatally(error.into())
            }
            // A retriable error gets here only when the batch can no longer be retried.
            error if error.is_retriable() || error == ErrorCode::InvalidTxnState => {
                self.fail_transaction(ErrorCode::TransactionAbortable.into())
            }
            error => self.fail_transaction(error.into()),
        }
    }

    // ---- requests

    fn enqueue(&mut self, ask: TxnRequestKind) -> ResultId {
        let result = self.next_id();
        self.queue.push(TxnRequestHandler { kind: ask, result, is_retry: false });
        result
    }

    pub(super) fn retry(&mut self, handler: TxnRequestHandler) {
        self.queue.push(TxnRequestHandler { is_retry: true, ..handler });
    }

    pub(super) fn finish(&mut self, handler: &TxnRequestHandler, exception: Option<Exception>) {
        if !matches!(handler.kind, TxnRequestKind::FindCoordinator | TxnRequestKind::FindGroupCoordinator(_)) {
            self.results.entry(handler.result).or_insert(exception);
        }
    }

    /// Clears the cached coordinator and queues a FindCoordinator request, which is sent before any other request.
    pub(super) fn find_coordinator(&mut self, ask: TxnRequestKind) {
        match &ask {
            TxnRequestKind::FindCoordinator => self.coordinator = None,
            _ => self.group_coordinator = None,
        }
        self.enqueue(ask);
    }

    /// Dequeues the next request to send (`nextRequest`). EndTxn waits until all batches have completed.
    pub(super) fn next_request(&mut self, has_batches: bool) -> Option<TxnRequestHandler> {
        loop {
            let first = (0..self.queue.len()).min_by_key(|at| self.queue.get(*at).map(|handler| handler.kind.priority()))?;
            let is_end = matches!(self.queue.get(first)?.kind, TxnRequestKind::End { .. });
            if is_end && has_batches {
                return None;
            }
            let handler = self.queue.remove(first);
            let may_look = self.status == TransactionStatus::AbortableError && handler.kind.priority() == 0;
            if self.has_error() && !may_look {
                self.finish(&handler, self.last_error);
            } else if is_end && !self.started {
                // Skip EndTxn: the transaction is empty, so the coordinator doesn't know about it.
                self.reset();
                self.finish(&handler, None);
            } else {
                return Some(handler);
            }
        }
    }

    /// Returns to `Ready` after the producer got its id or a transaction ended (`resetTransactionState`).
    pub(super) fn reset(&mut self) {
        if self.transition_to(TransactionStatus::Ready).is_err() {
            self.fail_fatally(Exception::IllegalState);
        }
        self.started = false;
        self.partitions.clear();
    }
}

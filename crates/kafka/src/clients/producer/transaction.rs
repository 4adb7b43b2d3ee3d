//! What a transactional producer may do, and its requests to the coordinators (`TransactionManager`).

use crate::effect::CallId;
use crate::errors::{ErrorCode, Exception};
use crate::record::TopicPartition;
use crate::sim::{Micros, NodeId, SortedMap};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

/// What the application calls. It blocks until the call has ended.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum TransactionCall {
    /// `initTransactions`.
    Init,
    /// `beginTransaction`.
    Begin,
    /// `sendOffsetsToTransaction`.
    SendOffsets(GroupOffsets),
    /// `commitTransaction`, or `abortTransaction`.
    End { commit: bool },
}

/// A consumer's positions, with the group's metadata.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct GroupOffsets {
    pub group: Rc<str>,
    /// Of the classic protocol, or the member's epoch.
    pub generation: i32,
    pub member_id: Rc<str>,
    /// Only static members have one.
    pub instance_id: Option<Rc<str>>,
    pub offsets: Vec<(TopicPartition, i64)>,
}

/// `TransactionManager.State`.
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
    /// The producer can do nothing more.
    FatalError,
}

impl TransactionStatus {
    fn may_follow(self, from: TransactionStatus) -> bool {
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

/// Identifies a result that calls wait for. After a timeout, the same call can wait for it again.
pub(super) type ResultId = u64;

/// A request to a coordinator, the most urgent kind first (`TransactionManager.Priority`).
#[derive(Clone, Debug, PartialEq, Hash, Serialize, Deserialize)]
pub(super) enum Ask {
    FindCoordinator,
    FindGroupCoordinator(Rc<str>),
    InitProducerId,
    CommitOffsets(GroupOffsets),
    End { commit: bool },
}

impl Ask {
    fn priority(&self) -> u8 {
        match self {
            Ask::FindCoordinator | Ask::FindGroupCoordinator(_) => 0,
            Ask::InitProducerId => 1,
            Ask::CommitOffsets(_) => 2,
            Ask::End { .. } => 3,
        }
    }
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct Handler {
    pub(super) ask: Ask,
    pub(super) result: ResultId,
    /// It waits for `retry.backoff.ms` before it is sent.
    pub(super) is_retry: bool,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Transactions {
    pub id: Rc<str>,
    pub status: TransactionStatus,
    /// Why the status is an error.
    pub last_error: Option<Exception>,
    pub(super) coordinator: Option<NodeId>,
    pub(super) group_coordinator: Option<NodeId>,
    queue: Vec<Handler>,
    /// The next request, and when to send it.
    pub(super) next: Option<(Micros, Handler)>,
    pub(super) in_flight: Option<(CallId, NodeId, Handler)>,
    partitions: BTreeSet<TopicPartition>,
    /// Whether anything was sent in the transaction, so that the coordinator may know of it.
    started: bool,
    /// The last call that changes the status, until the application has seen its result (`PendingStateTransition`).
    transition: Option<(ResultId, TransactionStatus)>,
    results: SortedMap<ResultId, Option<Exception>>,
    /// Calls that have to wait until an earlier `send` returns.
    pub(super) calls: VecDeque<(u64, TransactionCall)>,
    waits: SortedMap<u64, ResultId>,
    last_number: u64,
}

impl Transactions {
    pub(super) fn new(id: Rc<str>) -> Self {
        Transactions {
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

    // ---- calls of the application

    fn number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    pub(super) fn enqueue_call(&mut self, call: TransactionCall) -> u64 {
        let number = self.number();
        self.calls.push_back((number, call));
        number
    }

    /// How a call ended, once it has: with an exception, or well.
    pub(super) fn take_result(&mut self, call: u64) -> Option<Option<Exception>> {
        let result = *self.waits.get(&call)?;
        let ended = *self.results.get(&result)?;
        self.waits.remove(&call);
        self.results.remove(&result);
        self.transition = self.transition.filter(|(id, _)| *id != result);
        Some(ended)
    }

    /// Carries out a call. What takes time goes into the queue.
    pub(super) fn begin_call(&mut self, number: u64, call: TransactionCall) {
        let result = match call {
            TransactionCall::Init => self.change(TransactionStatus::Initializing, Ask::InitProducerId),
            TransactionCall::Begin => self.begin().map(|()| None),
            TransactionCall::SendOffsets(offsets) => self.send_offsets(offsets),
            TransactionCall::End { commit: true } => self.change(TransactionStatus::Committing, Ask::End { commit: true }),
            TransactionCall::End { commit: false } => self.change(TransactionStatus::Aborting, Ask::End { commit: false }),
        };
        let waits_for = match result {
            Ok(Some(result)) => result,
            Ok(None) => self.ended(None),
            Err(exception) => self.ended(Some(exception)),
        };
        self.waits.insert(number, waits_for);
    }

    fn ended(&mut self, exception: Option<Exception>) -> ResultId {
        let result = self.number();
        self.results.insert(result, exception);
        result
    }

    fn begin(&mut self) -> Result<(), Exception> {
        self.require_no_transition()?;
        self.fail_with_error()?;
        self.change_to(TransactionStatus::InTransaction)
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
        Ok(Some(self.enqueue(Ask::CommitOffsets(offsets))))
    }

    /// Begins a call that changes the status and then waits for a coordinator (`handleCachedTransactionRequestResult`).
    fn change(&mut self, to: TransactionStatus, ask: Ask) -> Result<Option<ResultId>, Exception> {
        match self.transition {
            // It timed out before, and the application tries again.
            Some((result, status)) if status == to => return Ok(Some(result)),
            Some(_) => return Err(Exception::IllegalState),
            None => {}
        }
        if to != TransactionStatus::Aborting || self.status != TransactionStatus::AbortableError {
            self.fail_with_error()?;
        }
        self.change_to(to)?;
        let result = self.enqueue(ask);
        self.transition = Some((result, to));
        Ok(Some(result))
    }

    fn require_no_transition(&self) -> Result<(), Exception> {
        if self.transition.is_some() { Err(Exception::IllegalState) } else { Ok(()) }
    }

    /// Fails as long as there is an error (`maybeFailWithError`).
    fn fail_with_error(&self) -> Result<(), Exception> {
        match self.last_error.filter(|_| self.has_error()) {
            None => Ok(()),
            Some(same @ (Exception::Error(ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch) | Exception::IllegalState)) => {
                Err(same)
            }
            Some(_) => Err(Exception::Kafka),
        }
    }

    fn change_to(&mut self, to: TransactionStatus) -> Result<(), Exception> {
        if !to.may_follow(self.status) {
            return Err(Exception::IllegalState);
        }
        self.status = to;
        self.last_error = None;
        Ok(())
    }

    /// Whether a record may be sent to a partition now; if so, the partition belongs to the transaction (`maybeAddPartition`).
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

    /// Why `send` fails at once, without leaving the record in the buffer.
    pub(super) fn error_of_send(&self) -> Option<Exception> {
        self.fail_with_error().err()
    }

    /// Whether batches of this partition may be sent.
    pub(super) fn allows(&self, partition: &TopicPartition) -> bool {
        self.status != TransactionStatus::FatalError && self.partitions.contains(partition)
    }

    pub(super) fn has_error(&self) -> bool {
        matches!(self.status, TransactionStatus::AbortableError | TransactionStatus::FatalError)
    }

    /// Whether everything has to be sent at once, because the transaction ends.
    pub(super) fn is_completing(&self) -> bool {
        matches!(self.status, TransactionStatus::Committing | TransactionStatus::Aborting)
    }

    /// Whether closing the producer has to wait, and to abort first.
    pub(super) fn is_ongoing(&self) -> bool {
        self.is_completing() || matches!(self.status, TransactionStatus::InTransaction | TransactionStatus::AbortableError)
    }

    /// Whether there is a transaction that can fail.
    pub(super) fn can_fail(&self) -> bool {
        self.status == TransactionStatus::Aborting || TransactionStatus::AbortableError.may_follow(self.status)
    }

    // ---- errors

    /// The transaction has to be aborted (`transitionToAbortableError`). Returns whether that is news.
    pub(super) fn fail_transaction(&mut self, exception: Exception) -> bool {
        if self.status == TransactionStatus::Aborting {
            return false;
        }
        if !self.can_fail() {
            // Such a change can't be undone when the sender's thread makes it (KAFKA-14831).
            return self.fail_for_good(Exception::IllegalState);
        }
        let is_new = self.status != TransactionStatus::AbortableError;
        self.status = TransactionStatus::AbortableError;
        self.last_error = Some(exception);
        is_new
    }

    /// The producer can do nothing more (`transitionToFatalError`). Returns whether that is news.
    pub(super) fn fail_for_good(&mut self, exception: Exception) -> bool {
        let is_new = self.status != TransactionStatus::FatalError;
        self.status = TransactionStatus::FatalError;
        self.last_error = Some(exception);
        if let Some((result, _)) = self.transition {
            self.results.entry(result).or_insert(Some(exception));
        }
        is_new
    }

    /// A batch failed, or a request (`maybeTransitionToErrorState`). Returns whether that is news.
    pub(super) fn on_failure(&mut self, error: ErrorCode) -> bool {
        match error {
            ErrorCode::ProducerFenced | ErrorCode::InvalidProducerIdMapping | ErrorCode::UnsupportedVersion => {
                self.fail_for_good(error.into())
            }
            // All retries are used up.
            error if error.is_retriable() || error == ErrorCode::InvalidTxnState => {
                self.fail_transaction(ErrorCode::TransactionAbortable.into())
            }
            error => self.fail_transaction(error.into()),
        }
    }

    // ---- requests

    fn enqueue(&mut self, ask: Ask) -> ResultId {
        let result = self.number();
        self.queue.push(Handler { ask, result, is_retry: false });
        result
    }

    pub(super) fn retry(&mut self, handler: Handler) {
        self.queue.push(Handler { is_retry: true, ..handler });
    }

    pub(super) fn finish(&mut self, handler: &Handler, exception: Option<Exception>) {
        if !matches!(handler.ask, Ask::FindCoordinator | Ask::FindGroupCoordinator(_)) {
            self.results.entry(handler.result).or_insert(exception);
        }
    }

    /// Looks for a coordinator before anything else is sent to it.
    pub(super) fn find_coordinator(&mut self, ask: Ask) {
        match &ask {
            Ask::FindCoordinator => self.coordinator = None,
            _ => self.group_coordinator = None,
        }
        self.enqueue(ask);
    }

    /// The next request to be sent (`nextRequest`). The end of a transaction waits until all batches are done.
    pub(super) fn next_request(&mut self, has_batches: bool) -> Option<Handler> {
        loop {
            let first = (0..self.queue.len()).min_by_key(|at| self.queue.get(*at).map(|handler| handler.ask.priority()))?;
            let is_end = matches!(self.queue.get(first)?.ask, Ask::End { .. });
            if is_end && has_batches {
                return None;
            }
            let handler = self.queue.remove(first);
            let may_look = self.status == TransactionStatus::AbortableError && handler.ask.priority() == 0;
            if self.has_error() && !may_look {
                self.finish(&handler, self.last_error);
            } else if is_end && !self.started {
                // The coordinator doesn't know of the transaction.
                self.reset();
                self.finish(&handler, None);
            } else {
                return Some(handler);
            }
        }
    }

    /// The producer has its id, or a transaction has ended (`resetTransactionState`).
    pub(super) fn reset(&mut self) {
        if self.change_to(TransactionStatus::Ready).is_err() {
            self.fail_for_good(Exception::IllegalState);
        }
        self.started = false;
        self.partitions.clear();
    }
}

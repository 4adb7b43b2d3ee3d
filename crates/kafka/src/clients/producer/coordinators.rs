//! Sends a transactional producer's requests to the coordinators and handles their responses
//! (`Sender.maybeSendAndPollTransactionalRequest`, `TransactionManager.TxnRequestHandler`).

use super::Producer;
use super::transaction::{TransactionCall, TransactionManager, TransactionStatus, TxnRequestHandler, TxnRequestKind};
use crate::effect::{Effects, Reply};
use crate::errors::{ErrorCode, Exception};
use crate::fact::Fact;
use crate::protocol::group::{GroupRequest, GroupResponse, OffsetAndMetadata};
use crate::protocol::transaction::{TransactionRequest, TransactionResponse};
use crate::protocol::{Request, Response};
use crate::record::coordinator::ProducerIdAndEpoch;
use crate::sim::{MILLISECOND, Micros, NodeId};

/// Whether the sender has to wait for a coordinator, and until when.
pub(super) enum CoordinatorWait {
    Idle,
    Busy(Option<Micros>),
}

/// How to proceed after a coordinator's response.
enum RequestOutcome {
    Success,
    Retry,
    /// Look up the coordinator again, then retry.
    FindCoordinatorAndRetry,
    /// The transaction has to be aborted.
    Abortable(Exception),
    Fatal(Exception),
}

impl Producer {
    /// Starts a transactional API call and returns its id for `take_call_result`. Returns `None` if the producer has no `transactional.id`.
    pub fn start_transaction_call(&mut self, now: Micros, call: TransactionCall, out: &mut Effects) -> Option<u64> {
        let number = self.transactions.as_mut()?.enqueue_call(call);
        self.wake(now, out);
        Some(number)
    }

    /// Removes and returns the result of a call: `None` while it is pending, `Some(None)` if it succeeded, and the exception if it failed.
    pub fn take_call_result(&mut self, call: u64) -> Option<Option<Exception>> {
        self.transactions.as_mut()?.take_result(call)
    }

    /// The producer's transaction manager, or `None` if it has no `transactional.id`.
    pub fn transaction_manager(&self) -> Option<&TransactionManager> {
        self.transactions.as_ref()
    }

    /// Starts the queued transactional calls, unless a `send` is still blocked.
    pub(super) fn begin_calls(&mut self, out: &mut Effects) {
        let Some(transactions) = &mut self.transactions else { return };
        while self.waiting.is_empty()
            && let Some((number, call)) = transactions.calls.pop_front()
        {
            let (before, adds_offsets) = (transactions.status, matches!(call, TransactionCall::SendOffsets(_)));
            if transactions.begin_call(number, call) && adds_offsets {
                out.fact(Fact::OffsetsRequested { id: transactions.id.clone(), max_block: Some(self.config.max_block) });
            }
            match transactions.status {
                status if status == before => {}
                TransactionStatus::InTransaction => out.fact(Fact::TransactionBegun { id: transactions.id.clone() }),
                TransactionStatus::Committing => {
                    out.fact(Fact::CommitRequested { id: transactions.id.clone(), max_block: Some(self.config.max_block) })
                }
                _ => {}
            }
        }
    }

    /// Sends the next request to a coordinator. No records are sent until its response arrives.
    pub(super) fn poll_coordinators(&mut self, now: Micros, out: &mut Effects) -> CoordinatorWait {
        let Some(transactions) = &self.transactions else { return CoordinatorWait::Idle };
        if transactions.status != TransactionStatus::FatalError && self.identity.resolve_sequences() {
            self.fail_transaction(Exception::Kafka, out);
        }
        self.drop_batches(now, out);
        let has_batches = !self.accumulator.is_empty();
        let Some(transactions) = &mut self.transactions else { return CoordinatorWait::Idle };
        if transactions.in_flight.is_some() {
            return CoordinatorWait::Busy(None);
        }
        if transactions.next.is_none() {
            let before = transactions.status;
            let handler = transactions.next_request(has_batches);
            // An empty transaction is committed without a request.
            if (before, transactions.status) == (TransactionStatus::Committing, TransactionStatus::Ready) {
                out.fact(Fact::CommitConfirmed { id: transactions.id.clone() });
            }
            let Some(handler) = handler else { return CoordinatorWait::Idle };
            let wait = if handler.is_retry { self.config.client.retry_backoff } else { 0 };
            transactions.next = Some((now + wait, handler));
        }
        match transactions.next.take() {
            Some((at, handler)) if at > now => {
                transactions.next = Some((at, handler));
                CoordinatorWait::Busy(Some(at))
            }
            Some((_, handler)) => self.send_to_coordinator(now, handler, out),
            None => CoordinatorWait::Idle,
        }
    }

    fn send_to_coordinator(&mut self, now: Micros, handler: TxnRequestHandler, out: &mut Effects) -> CoordinatorWait {
        let Some(transactions) = &mut self.transactions else { return CoordinatorWait::Idle };
        let to = match handler.kind {
            TxnRequestKind::FindCoordinator | TxnRequestKind::FindGroupCoordinator(_) => self.metadata.least_loaded_node(now, out.rng),
            TxnRequestKind::CommitOffsets(_) => transactions.group_coordinator,
            TxnRequestKind::InitProducerId | TxnRequestKind::End { .. } => transactions.coordinator,
        };
        let Some(to) = to else {
            match coordinator_lookup(&handler.kind) {
                Some(ask) => {
                    transactions.find_coordinator(ask);
                    transactions.retry(handler);
                    return self.poll_coordinators(now, out);
                }
                None => {
                    let at = now + self.config.client.retry_backoff;
                    transactions.next = Some((at, handler));
                    self.metadata.request_update();
                    return CoordinatorWait::Busy(Some(at));
                }
            }
        };
        let id = transactions.id.clone();
        let producer =
            self.identity.producer().map_or(ProducerIdAndEpoch { id: -1, epoch: -1 }, |(id, epoch)| ProducerIdAndEpoch { id, epoch });
        let request = match &handler.kind {
            TxnRequestKind::FindCoordinator => Request::Transaction(TransactionRequest::FindCoordinator { id }),
            TxnRequestKind::FindGroupCoordinator(group) => Request::Group(GroupRequest::FindCoordinator { group: group.clone() }),
            TxnRequestKind::InitProducerId => {
                let timeout_ms = i32::try_from(self.config.transaction_timeout / MILLISECOND).unwrap_or(i32::MAX);
                if timeout_ms == 0 {
                    // Send nothing: in Kafka, building this request fails if the timeout is zero (InitProducerIdRequest.Builder.build).
                    return CoordinatorWait::Idle;
                }
                Request::Transaction(TransactionRequest::InitProducerId { id, timeout_ms, known: None })
            }
            TxnRequestKind::CommitOffsets(of) => Request::Group(GroupRequest::TxnOffsetCommit {
                id,
                producer,
                group: of.group.clone(),
                generation: of.generation,
                member_id: of.member_id.clone(),
                instance_id: of.instance_id.clone(),
                adds_partition: true,
                offsets: of.offsets.iter().map(|(partition, offset)| (partition.clone(), OffsetAndMetadata::new(*offset, -1))).collect(),
            }),
            TxnRequestKind::End { commit } => {
                Request::Transaction(TransactionRequest::EndTxn { id, producer, commit: *commit, bumps_epoch: true })
            }
        };
        let call = self.metadata.call(out, to, request, self.config.client.request_timeout);
        transactions.in_flight = Some((call, to, handler));
        CoordinatorWait::Busy(None)
    }

    /// Handles `reply` if it belongs to the in-flight coordinator request. Returns whether it did.
    pub(super) fn on_coordinator_reply(&mut self, reply: &Reply, out: &mut Effects) -> bool {
        let Some(transactions) = &mut self.transactions else { return false };
        if transactions.in_flight.as_ref().is_none_or(|(call, ..)| *call != reply.call) {
            return false;
        }
        let Some((_, _, handler)) = transactions.in_flight.take() else { return false };
        let ended = match &reply.result {
            Ok(response) => self.handle_coordinator_response(&handler, response, out),
            Err(_) => RequestOutcome::FindCoordinatorAndRetry,
        };
        let Some(transactions) = &mut self.transactions else { return true };
        match ended {
            RequestOutcome::Success => {
                match handler.kind {
                    TxnRequestKind::End { commit: true } => out.fact(Fact::CommitConfirmed { id: transactions.id.clone() }),
                    TxnRequestKind::CommitOffsets(_) => out.fact(Fact::OffsetsConfirmed { id: transactions.id.clone() }),
                    _ => {}
                }
                transactions.finish(&handler, None)
            }
            RequestOutcome::Retry => transactions.retry(handler),
            RequestOutcome::FindCoordinatorAndRetry => {
                if let Some(ask) = coordinator_lookup(&handler.kind) {
                    transactions.find_coordinator(ask);
                }
                transactions.retry(handler);
            }
            RequestOutcome::Abortable(exception) => {
                transactions.finish(&handler, Some(exception));
                self.fail_transaction(exception, out);
            }
            RequestOutcome::Fatal(exception) => {
                transactions.finish(&handler, Some(exception));
                self.fail_fatally(exception, out);
            }
        }
        true
    }

    fn handle_coordinator_response(&mut self, handler: &TxnRequestHandler, response: &Response, out: &mut Effects) -> RequestOutcome {
        match (&handler.kind, response) {
            (TxnRequestKind::FindCoordinator, Response::Transaction(TransactionResponse::FindCoordinator { error, broker })) => {
                self.on_find_coordinator(false, *error, *broker)
            }
            (TxnRequestKind::FindGroupCoordinator(_), Response::Group(answer)) => match &**answer {
                GroupResponse::FindCoordinator { error, broker } => self.on_find_coordinator(true, *error, *broker),
                _ => RequestOutcome::Fatal(Exception::Kafka),
            },
            (
                TxnRequestKind::InitProducerId | TxnRequestKind::End { .. },
                Response::Transaction(TransactionResponse::Producer { error, producer }),
            ) => match (error, producer) {
                (ErrorCode::None, Some(producer)) => {
                    self.set_producer_id_and_epoch(*producer, out);
                    RequestOutcome::Success
                }
                (error, _) => classify_error(&handler.kind, *error),
            },
            (TxnRequestKind::CommitOffsets(_), Response::Group(answer)) => match &**answer {
                GroupResponse::OffsetCommit(results) => {
                    let failed = results.iter().map(|(_, error)| *error).find(|error| !error.is_none());
                    failed.map_or(RequestOutcome::Success, classify_offset_commit_error)
                }
                _ => RequestOutcome::Fatal(Exception::Kafka),
            },
            (_, Response::Error(error)) if error.is_retriable() => RequestOutcome::Retry,
            _ => RequestOutcome::Fatal(Exception::Kafka),
        }
    }

    fn on_find_coordinator(&mut self, of_group: bool, error: ErrorCode, broker: i32) -> RequestOutcome {
        if let (true, Some(transactions)) = (error.is_none(), &mut self.transactions) {
            let known = if of_group { &mut transactions.group_coordinator } else { &mut transactions.coordinator };
            *known = Some(NodeId(broker));
        }
        match error {
            ErrorCode::None => RequestOutcome::Success,
            error if error.is_retriable() => RequestOutcome::Retry,
            _ => RequestOutcome::Fatal(Exception::Kafka),
        }
    }

    /// Adopts a new producer id and epoch. Each transaction has its own epoch, in which every partition restarts at sequence number 0.
    fn set_producer_id_and_epoch(&mut self, producer: ProducerIdAndEpoch, out: &mut Effects) {
        let ProducerIdAndEpoch { id: producer_id, epoch } = producer;
        if self.identity.producer().is_none_or(|(id, _)| id != producer_id) {
            out.fact(Fact::ProducerIdAssigned { producer_id, epoch });
        }
        self.identity.restart_all(producer_id, epoch);
        if let Some(transactions) = &mut self.transactions {
            transactions.reset();
        }
    }

    /// Aborts an open transaction before the producer closes. Returns true while the producer must keep waiting: until the transaction ends
    /// or the close deadline passes.
    pub(super) fn abort_to_close(&mut self, now: Micros, out: &mut Effects) -> bool {
        let Some(transactions) = self.transactions.as_mut().filter(|transactions| transactions.is_ongoing()) else { return false };
        if now >= self.close_deadline {
            return false;
        }
        if !transactions.is_completing() && transactions.calls.is_empty() {
            transactions.enqueue_call(TransactionCall::End { commit: false });
            self.begin_calls(out);
            // The abort is refused while an earlier call is unfinished. The producer then closes without it (`Sender.run`).
            if !self.transactions.as_ref().is_some_and(TransactionManager::is_completing) {
                return false;
            }
            self.poll(now, out);
        }
        true
    }

    // ---- errors

    fn fail_transaction(&mut self, exception: Exception, out: &mut Effects) {
        if let Some(transactions) = &mut self.transactions {
            let is_news = transactions.fail_transaction(exception);
            emit_transaction_failed(transactions, is_news, out);
        }
    }

    fn fail_fatally(&mut self, exception: Exception, out: &mut Effects) {
        if let Some(transactions) = &mut self.transactions {
            let is_news = transactions.fail_fatally(exception);
            emit_transaction_failed(transactions, is_news, out);
        }
    }

    /// Fails the current transaction because one of its batches failed.
    pub(super) fn on_batch_failure(&mut self, error: ErrorCode, out: &mut Effects) {
        if let Some(transactions) = &mut self.transactions {
            let is_news = transactions.on_failure(error);
            emit_transaction_failed(transactions, is_news, out);
        }
    }

    /// Fails the current transaction after a `send` failed to append its record. If no transaction can be failed, returns the exception for
    /// `send` to throw, and the producer stays usable (`KafkaProducer.doSend`).
    pub(super) fn on_send_failure(&mut self, error: ErrorCode, out: &mut Effects) -> Option<Exception> {
        if let Some(transactions) = &self.transactions
            && !transactions.can_fail()
        {
            return Some(Exception::IllegalState);
        }
        self.on_batch_failure(error, out);
        None
    }

    /// Drops the batches of a failed or aborted transaction. After a non-fatal error, a batch that may have been written is kept until it
    /// completes.
    fn drop_batches(&mut self, now: Micros, out: &mut Effects) {
        let Some(transactions) = &self.transactions else { return };
        let (reason, all) = match transactions.status {
            TransactionStatus::FatalError => (transactions.last_error.unwrap_or(Exception::Kafka), true),
            TransactionStatus::AbortableError => (transactions.last_error.unwrap_or(Exception::Kafka), false),
            TransactionStatus::Aborting => (Exception::TransactionAborted, false),
            _ => return,
        };
        // Kafka assigns a sequence only once it is connected (`Sender.sendProducerData`). Here, a batch gets one with the attempt to connect.
        let dropped = self.accumulator.batches().filter(|(_, b)| all || b.base_sequence < 0 || b.requests.is_empty());
        let dropped: Vec<_> = dropped.map(|(id, _)| id).collect();
        for id in dropped {
            self.drop_batch(now, id, reason, out);
        }
    }
}

fn emit_transaction_failed(transactions: &TransactionManager, is_news: bool, out: &mut Effects) {
    if let (true, Some(error)) = (is_news, transactions.last_error) {
        let fatal = transactions.status == TransactionStatus::FatalError;
        out.fact(Fact::TransactionFailed { id: transactions.id.clone(), error, fatal });
    }
}

/// Returns the FindCoordinator request needed before retrying `ask`, or `None` if any broker can handle `ask`.
fn coordinator_lookup(ask: &TxnRequestKind) -> Option<TxnRequestKind> {
    match ask {
        TxnRequestKind::FindCoordinator | TxnRequestKind::FindGroupCoordinator(_) => None,
        TxnRequestKind::CommitOffsets(offsets) => Some(TxnRequestKind::FindGroupCoordinator(offsets.group.clone())),
        TxnRequestKind::InitProducerId | TxnRequestKind::End { .. } => Some(TxnRequestKind::FindCoordinator),
    }
}

/// Classifies an error as `InitProducerIdHandler` and `EndTxnHandler` do.
fn classify_error(ask: &TxnRequestKind, error: ErrorCode) -> RequestOutcome {
    use ErrorCode as E;
    let ends = matches!(ask, TxnRequestKind::End { .. });
    match error {
        E::NotCoordinator | E::CoordinatorNotAvailable => RequestOutcome::FindCoordinatorAndRetry,
        error if error.is_retriable() => RequestOutcome::Retry,
        E::InvalidProducerEpoch | E::ProducerFenced => RequestOutcome::Fatal(E::ProducerFenced.into()),
        E::InvalidTxnState | E::InvalidProducerIdMapping if ends => RequestOutcome::Fatal(error.into()),
        E::TransactionAbortable if *ask != (TxnRequestKind::End { commit: false }) => RequestOutcome::Abortable(error.into()),
        _ => RequestOutcome::Fatal(Exception::Kafka),
    }
}

/// Classifies an error as `TxnOffsetCommitHandler` does.
fn classify_offset_commit_error(error: ErrorCode) -> RequestOutcome {
    use ErrorCode as E;
    match error {
        E::NotCoordinator | E::CoordinatorNotAvailable | E::RequestTimedOut => RequestOutcome::FindCoordinatorAndRetry,
        error if error.is_retriable() => RequestOutcome::Retry,
        E::FencedInstanceId | E::TransactionAbortable => RequestOutcome::Abortable(error.into()),
        E::UnknownMemberId | E::IllegalGeneration | E::StaleMemberEpoch => RequestOutcome::Abortable(Exception::CommitFailed),
        E::InvalidProducerEpoch | E::ProducerFenced => RequestOutcome::Fatal(E::ProducerFenced.into()),
        _ => RequestOutcome::Fatal(Exception::Kafka),
    }
}

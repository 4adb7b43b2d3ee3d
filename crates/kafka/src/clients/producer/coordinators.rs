//! Sends a transactional producer's requests to the coordinators and handles their responses
//! (`Sender.maybeSendAndPollTransactionalRequest`, `TransactionManager.TxnRequestHandler`).

use super::Producer;
use super::transaction::{Ask, Handler, TransactionCall, TransactionStatus, Transactions};
use crate::effect::{Effects, Reply};
use crate::errors::{ErrorCode, Exception};
use crate::fact::Fact;
use crate::protocol::group::{GroupRequest, GroupResponse, OffsetAndMetadata};
use crate::protocol::transaction::{TransactionRequest, TransactionResponse};
use crate::protocol::{Request, Response};
use crate::record::coordinator::ProducerIdAndEpoch;
use crate::sim::{MILLISECOND, Micros, NodeId};

/// Whether the sender has to wait for a coordinator, and until when.
pub(super) enum Coordinators {
    Idle,
    Busy(Option<Micros>),
}

/// How to proceed after a coordinator's response.
enum Ended {
    Well,
    Again,
    /// Look up the coordinator again, then retry.
    LookAgain,
    /// The transaction has to be aborted.
    Abortable(Exception),
    Fatal(Exception),
}

impl Producer {
    /// Starts a transactional API call and returns its id for `take_call_result`. Returns `None` if the producer has no `transactional.id`.
    pub fn call(&mut self, now: Micros, call: TransactionCall, out: &mut Effects) -> Option<u64> {
        let number = self.transactions.as_mut()?.enqueue_call(call);
        self.poll(now, out);
        Some(number)
    }

    /// Removes and returns the result of a call: `None` while it is pending, `Some(None)` if it succeeded, and the exception if it failed.
    pub fn take_call(&mut self, call: u64) -> Option<Option<Exception>> {
        self.transactions.as_mut()?.take_result(call)
    }

    /// `None` without a `transactional.id`.
    pub fn transactions(&self) -> Option<&Transactions> {
        self.transactions.as_ref()
    }

    /// Starts the queued transactional calls, unless a `send` is still blocked.
    pub(super) fn begin_calls(&mut self, out: &mut Effects) {
        let Some(transactions) = &mut self.transactions else { return };
        while self.waiting.is_empty()
            && let Some((number, call)) = transactions.calls.pop_front()
        {
            let begins = call == TransactionCall::Begin;
            let before = transactions.status;
            transactions.begin_call(number, call);
            if begins && before != transactions.status {
                out.fact(Fact::TransactionBegun { id: transactions.id.clone() });
            }
        }
    }

    /// Sends the next request to a coordinator. No records are sent until its response arrives.
    pub(super) fn poll_coordinators(&mut self, now: Micros, out: &mut Effects) -> Coordinators {
        let Some(transactions) = &self.transactions else { return Coordinators::Idle };
        if transactions.status != TransactionStatus::FatalError && self.identity.has_gap() {
            self.fail_transaction(Exception::Kafka, out);
        }
        self.drop_batches(now, out);
        let has_batches = !self.accumulator.is_empty();
        let Some(transactions) = &mut self.transactions else { return Coordinators::Idle };
        if transactions.in_flight.is_some() {
            return Coordinators::Busy(None);
        }
        if transactions.next.is_none() {
            let Some(handler) = transactions.next_request(has_batches) else { return Coordinators::Idle };
            let wait = if handler.is_retry { self.config.client.retry_backoff } else { 0 };
            transactions.next = Some((now + wait, handler));
        }
        match transactions.next.take() {
            Some((at, handler)) if at > now => {
                transactions.next = Some((at, handler));
                Coordinators::Busy(Some(at))
            }
            Some((_, handler)) => self.send_to_coordinator(now, handler, out),
            None => Coordinators::Idle,
        }
    }

    fn send_to_coordinator(&mut self, now: Micros, handler: Handler, out: &mut Effects) -> Coordinators {
        let Some(transactions) = &mut self.transactions else { return Coordinators::Idle };
        let to = match handler.ask {
            Ask::FindCoordinator | Ask::FindGroupCoordinator(_) => self.metadata.least_loaded(now, out.rng),
            Ask::CommitOffsets(_) => transactions.group_coordinator,
            Ask::InitProducerId | Ask::End { .. } => transactions.coordinator,
        };
        let Some(to) = to else {
            match look_up(&handler.ask) {
                Some(ask) => {
                    transactions.find_coordinator(ask);
                    transactions.retry(handler);
                    return self.poll_coordinators(now, out);
                }
                None => {
                    let at = now + self.config.client.retry_backoff;
                    transactions.next = Some((at, handler));
                    self.metadata.request_update();
                    return Coordinators::Busy(Some(at));
                }
            }
        };
        let id = transactions.id.clone();
        let producer =
            self.identity.producer().map_or(ProducerIdAndEpoch { id: -1, epoch: -1 }, |(id, epoch)| ProducerIdAndEpoch { id, epoch });
        let request = match &handler.ask {
            Ask::FindCoordinator => Request::Transaction(TransactionRequest::FindCoordinator { id }),
            Ask::FindGroupCoordinator(group) => Request::Group(GroupRequest::FindCoordinator { group: group.clone() }),
            Ask::InitProducerId => {
                let timeout_ms = i32::try_from(self.config.transaction_timeout / MILLISECOND).unwrap_or(i32::MAX);
                if timeout_ms == 0 {
                    // Kafka cannot build a request with a zero timeout, and the sender drops it (InitProducerIdRequest.Builder.build).
                    return Coordinators::Idle;
                }
                Request::Transaction(TransactionRequest::InitProducerId { id, timeout_ms, known: None })
            }
            Ask::CommitOffsets(of) => Request::Group(GroupRequest::TxnOffsetCommit {
                id,
                producer,
                group: of.group.clone(),
                generation: of.generation,
                member_id: of.member_id.clone(),
                instance_id: of.instance_id.clone(),
                adds_partition: true,
                offsets: of.offsets.iter().map(|(partition, offset)| (partition.clone(), OffsetAndMetadata::new(*offset, -1))).collect(),
            }),
            Ask::End { commit } => Request::Transaction(TransactionRequest::EndTxn { id, producer, commit: *commit, bumps_epoch: true }),
        };
        let call = self.metadata.call(out, to, request, self.config.client.request_timeout);
        transactions.in_flight = Some((call, to, handler));
        Coordinators::Busy(None)
    }

    /// Handles `reply` if it belongs to the in-flight coordinator request. Returns whether it did.
    pub(super) fn on_coordinator(&mut self, reply: &Reply, out: &mut Effects) -> bool {
        let Some(transactions) = &mut self.transactions else { return false };
        if transactions.in_flight.as_ref().is_none_or(|(call, ..)| *call != reply.call) {
            return false;
        }
        let Some((_, _, handler)) = transactions.in_flight.take() else { return false };
        let ended = match &reply.result {
            Ok(response) => self.judge(&handler, response, out),
            Err(_) => Ended::LookAgain,
        };
        let Some(transactions) = &mut self.transactions else { return true };
        match ended {
            Ended::Well => transactions.finish(&handler, None),
            Ended::Again => transactions.retry(handler),
            Ended::LookAgain => {
                if let Some(ask) = look_up(&handler.ask) {
                    transactions.find_coordinator(ask);
                }
                transactions.retry(handler);
            }
            Ended::Abortable(exception) => {
                transactions.finish(&handler, Some(exception));
                self.fail_transaction(exception, out);
            }
            Ended::Fatal(exception) => {
                transactions.finish(&handler, Some(exception));
                self.fail_for_good(exception, out);
            }
        }
        true
    }

    /// Retries the in-flight coordinator request if it was sent to `node`, whose connection was closed.
    pub(super) fn lose_coordinator(&mut self, node: NodeId) {
        let Some(transactions) = &mut self.transactions else { return };
        if let Some((_, _, handler)) = transactions.in_flight.take_if(|(_, to, _)| *to == node) {
            transactions.retry(handler);
        }
    }

    fn judge(&mut self, handler: &Handler, response: &Response, out: &mut Effects) -> Ended {
        match (&handler.ask, response) {
            (Ask::FindCoordinator, Response::Transaction(TransactionResponse::FindCoordinator { error, broker })) => {
                self.note_coordinator(false, *error, *broker)
            }
            (Ask::FindGroupCoordinator(_), Response::Group(answer)) => match &**answer {
                GroupResponse::FindCoordinator { error, broker } => self.note_coordinator(true, *error, *broker),
                _ => Ended::Fatal(Exception::Kafka),
            },
            (Ask::InitProducerId | Ask::End { .. }, Response::Transaction(TransactionResponse::Producer { error, producer })) => {
                match (error, producer) {
                    (ErrorCode::None, Some(producer)) => {
                        self.take_identity(*producer, out);
                        Ended::Well
                    }
                    (error, _) => judge_error(&handler.ask, *error),
                }
            }
            (Ask::CommitOffsets(_), Response::Group(answer)) => match &**answer {
                GroupResponse::OffsetCommit(results) => {
                    let failed = results.iter().map(|(_, error)| *error).find(|error| !error.is_none());
                    failed.map_or(Ended::Well, judge_offsets)
                }
                _ => Ended::Fatal(Exception::Kafka),
            },
            (_, Response::Error(error)) if error.is_retriable() => Ended::Again,
            _ => Ended::Fatal(Exception::Kafka),
        }
    }

    fn note_coordinator(&mut self, of_group: bool, error: ErrorCode, broker: i32) -> Ended {
        if let (true, Some(transactions)) = (error.is_none(), &mut self.transactions) {
            let known = if of_group { &mut transactions.group_coordinator } else { &mut transactions.coordinator };
            *known = Some(NodeId(broker));
        }
        match error {
            ErrorCode::None => Ended::Well,
            error if error.is_retriable() => Ended::Again,
            _ => Ended::Fatal(Exception::Kafka),
        }
    }

    /// Adopts a new producer id and epoch. Each transaction has its own epoch, in which every partition restarts at sequence number 0.
    fn take_identity(&mut self, producer: ProducerIdAndEpoch, out: &mut Effects) {
        let ProducerIdAndEpoch { id: producer_id, epoch } = producer;
        if self.identity.producer().is_none_or(|(id, _)| id != producer_id) {
            out.fact(Fact::ProducerIdAssigned { producer_id, epoch });
        }
        self.identity.restart_all(producer_id, epoch);
        if let Some(transactions) = &mut self.transactions {
            transactions.reset();
        }
    }

    /// Aborts an open transaction before the producer closes. Returns `false` once no transaction is open or the close deadline has passed.
    pub(super) fn abort_to_close(&mut self, now: Micros, out: &mut Effects) -> bool {
        let Some(transactions) = self.transactions.as_mut().filter(|transactions| transactions.is_ongoing()) else { return false };
        if now >= self.close_by {
            return false;
        }
        if !transactions.is_completing() && transactions.calls.is_empty() {
            self.call(now, TransactionCall::End { commit: false }, out);
        }
        true
    }

    // ---- errors

    fn fail_transaction(&mut self, exception: Exception, out: &mut Effects) {
        if let Some(transactions) = &mut self.transactions {
            let is_news = transactions.fail_transaction(exception);
            state_failure(transactions, is_news, out);
        }
    }

    fn fail_for_good(&mut self, exception: Exception, out: &mut Effects) {
        if let Some(transactions) = &mut self.transactions {
            let is_news = transactions.fail_for_good(exception);
            state_failure(transactions, is_news, out);
        }
    }

    /// Fails the current transaction because one of its batches failed.
    pub(super) fn on_batch_failure(&mut self, error: ErrorCode, out: &mut Effects) {
        if let Some(transactions) = &mut self.transactions {
            let is_news = transactions.on_failure(error);
            state_failure(transactions, is_news, out);
        }
    }

    /// Handles a `send` that failed before its record was appended to a batch, which also fails the transaction. If no transaction can be
    /// failed, returns the exception that `send` throws instead, and the producer stays usable (`KafkaProducer.doSend`).
    pub(super) fn on_send_failure(&mut self, error: ErrorCode, out: &mut Effects) -> Option<Exception> {
        if let Some(transactions) = &self.transactions
            && !transactions.can_fail()
        {
            return Some(Exception::IllegalState);
        }
        self.on_batch_failure(error, out);
        None
    }

    /// Drops the batches of a failed or aborted transaction. Unless the error is fatal, batches that may have been written are kept until
    /// they complete.
    fn drop_batches(&mut self, now: Micros, out: &mut Effects) {
        let Some(transactions) = &self.transactions else { return };
        let (reason, all) = match transactions.status {
            TransactionStatus::FatalError => (transactions.last_error.unwrap_or(Exception::Kafka), true),
            TransactionStatus::AbortableError => (transactions.last_error.unwrap_or(Exception::Kafka), false),
            TransactionStatus::Aborting => (Exception::TransactionAborted, false),
            _ => return,
        };
        let dropped: Vec<_> = self.accumulator.batches().filter(|(_, b)| all || b.base_sequence < 0).map(|(id, _)| id).collect();
        for id in dropped {
            self.drop_batch(now, id, reason, out);
        }
    }
}

fn state_failure(transactions: &Transactions, is_news: bool, out: &mut Effects) {
    if let (true, Some(error)) = (is_news, transactions.last_error) {
        let fatal = transactions.status == TransactionStatus::FatalError;
        out.fact(Fact::TransactionFailed { id: transactions.id.clone(), error, fatal });
    }
}

/// Returns the FindCoordinator request needed before retrying `ask`, or `None` if any broker can handle `ask`.
fn look_up(ask: &Ask) -> Option<Ask> {
    match ask {
        Ask::FindCoordinator | Ask::FindGroupCoordinator(_) => None,
        Ask::CommitOffsets(offsets) => Some(Ask::FindGroupCoordinator(offsets.group.clone())),
        Ask::InitProducerId | Ask::End { .. } => Some(Ask::FindCoordinator),
    }
}

/// Classifies an error as `InitProducerIdHandler` and `EndTxnHandler` do.
fn judge_error(ask: &Ask, error: ErrorCode) -> Ended {
    use ErrorCode as E;
    let ends = matches!(ask, Ask::End { .. });
    match error {
        E::NotCoordinator | E::CoordinatorNotAvailable => Ended::LookAgain,
        error if error.is_retriable() => Ended::Again,
        E::InvalidProducerEpoch | E::ProducerFenced => Ended::Fatal(E::ProducerFenced.into()),
        E::InvalidTxnState | E::InvalidProducerIdMapping if ends => Ended::Fatal(error.into()),
        E::TransactionAbortable if *ask != (Ask::End { commit: false }) => Ended::Abortable(error.into()),
        _ => Ended::Fatal(Exception::Kafka),
    }
}

/// Classifies an error as `TxnOffsetCommitHandler` does.
fn judge_offsets(error: ErrorCode) -> Ended {
    use ErrorCode as E;
    match error {
        E::NotCoordinator | E::CoordinatorNotAvailable | E::RequestTimedOut => Ended::LookAgain,
        error if error.is_retriable() => Ended::Again,
        E::FencedInstanceId | E::TransactionAbortable => Ended::Abortable(error.into()),
        E::UnknownMemberId | E::IllegalGeneration | E::StaleMemberEpoch => Ended::Abortable(Exception::CommitFailed),
        E::InvalidProducerEpoch | E::ProducerFenced => Ended::Fatal(E::ProducerFenced.into()),
        _ => Ended::Fatal(Exception::Kafka),
    }
}

//! Collects what a report tells beside the verdicts: faults, errors, retries and notes.

use super::coordinator_state::CoordinatorState;
use crate::cluster::FIRST_CLIENT;
use crate::cluster::trace::{TraceCause, TraceEntry};
use crate::judge::report::ReportedClient;
use crate::kafka::errors::ErrorCode;
use crate::kafka::fact::{Fact, FactKind, ShareChange};
use crate::kafka::fault::{CallPart, RequestFault};
use crate::kafka::protocol::Api;
use crate::kafka::record::TopicPartition;
use crate::sim::{Micros, NodeId, Origin};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

#[derive(Clone, Debug, Default)]
pub(in crate::judge) struct Remarks {
    /// The time and the number of the first fact of each fault.
    pub(in crate::judge) faults: Vec<(Micros, u64)>,
    last_fault_origin: Option<Origin>,
    /// A fault of a link, by the end with the higher id: the command's name, and the other end.
    pub(in crate::judge) link_faults: BTreeMap<NodeId, (&'static str, NodeId)>,
    /// The time until which a fault delays a request.
    pub(in crate::judge) delayed_until: Micros,
    /// The clients that were killed and have not come back. A real one is left out once its process has ended.
    pub(in crate::judge) killed: BTreeSet<NodeId>,
    /// How often each client got each error, and how often its application did.
    pub(in crate::judge) errors: BTreeMap<(&'static str, NodeId), u64>,
    pub(in crate::judge) application_errors: BTreeMap<(ReportedClient, &'static str), u64>,
    /// How many records each producer has retried in each partition, by error.
    pub(in crate::judge) retries: BTreeMap<(NodeId, TopicPartition, &'static str), u64>,
    /// The records of share groups that no broker could write to a dead-letter queue.
    pub(in crate::judge) failed_dead_letters: BTreeSet<(Rc<str>, TopicPartition, i64)>,
    pub(in crate::judge) unsimulated: BTreeSet<Rc<str>>,
    pub(in crate::judge) coordinator_state: CoordinatorState,
}

impl Remarks {
    /// Returns whether the fact is trouble, after which an application may write a record again.
    pub(super) fn on_fact(&mut self, number: u64, entry: &TraceEntry, is_external: bool, is_settling: bool) -> bool {
        let TraceEntry { at, node, ref fact, .. } = *entry;
        self.coordinator_state.on_fact(fact);
        if is_settling {
            return false;
        }
        let mut count = |error: &'static str, application: Option<fn(NodeId) -> ReportedClient>| {
            *self.errors.entry((error, node)).or_default() += 1;
            application.into_iter().for_each(|client| *self.application_errors.entry((client(node), error)).or_default() += 1);
        };
        match fact {
            // A network error is counted once for its connection, not for each request on it.
            Fact::RequestFailed { error: Some(error), .. } if *error != ErrorCode::NetworkException => count(error.name(), None),
            Fact::ConnectionLost { .. } if is_external => count(ErrorCode::NetworkException.name(), None),
            Fact::RecordFailed { error, .. } | Fact::TransactionFailed { error, .. } => count(error.name(), Some(ReportedClient::Producer)),
            Fact::ConsumerFailed { error } => count(error.name(), Some(ReportedClient::Consumer)),
            Fact::BatchRetried { partition, records, error } => {
                (!is_external).then(|| count(error.name(), None));
                *self.retries.entry((node, partition.clone(), error.name())).or_default() += *records as u64;
            }
            Fact::RecordsShared { group, partition, first_offset, last_offset, change, .. } => {
                for original in (*first_offset..=*last_offset).map(|offset| (group.clone(), partition.clone(), offset)) {
                    match change {
                        ShareChange::DeadLetterFailed => _ = self.failed_dead_letters.insert(original),
                        ShareChange::DeadLettered => _ = self.failed_dead_letters.remove(&original),
                        _ => break,
                    }
                }
            }
            Fact::ConfigNotSimulated { name, .. } => _ = self.unsimulated.insert(name.clone()),
            Fact::FaultInjected { fault: RequestFault::Delay(CallPart::Request, by), .. } => {
                self.delayed_until = self.delayed_until.max(at + by)
            }
            Fact::Killed => _ = self.killed.insert(node),
            Fact::ProcessKilled | Fact::Stopped => _ = self.killed.remove(&node),
            Fact::LinkCut { from, to, .. } | Fact::LinkSlowed { from, to, .. } => {
                let is_cut = matches!(fact, Fact::LinkCut { .. });
                self.link_faults.insert(*from.max(to), (if is_cut { "cut" } else { "slow" }, *from.min(to)));
            }
            _ => {}
        }
        let is_fault = match fact {
            Fact::Stopped => node.0 < FIRST_CLIENT,
            Fact::ReplicaFailed { .. } => entry.cause == TraceCause::Command,
            _ => fact.kind() == FactKind::Fault,
        };
        // One command, such as `isolate`, can cause several facts.
        if is_fault
            && (self.last_fault_origin.replace(entry.origin) != Some(entry.origin) || self.faults.last().is_none_or(|it| it.0 != at))
        {
            self.faults.push((at, number));
        }
        match fact {
            // A healthy cluster returns these errors too, and client libraries retry them without telling the application.
            Fact::RequestFailed { error: Some(ErrorCode::ConcurrentTransactions | ErrorCode::CoordinatorLoadInProgress), .. } => false,
            Fact::RequestFailed { request, .. } => {
                matches!(request, Api::InitProducerId | Api::AddPartitionsToTxn | Api::TxnOffsetCommit | Api::EndTxn)
            }
            Fact::ConnectionLost { .. } => is_external,
            _ => is_fault,
        }
    }
}

//! The conditions on which commands complete.

use crate::kafka::errors::Exception;
use crate::kafka::record::{RecordId, TopicPartition};
use crate::language::command::{Condition, SendSpec};
use crate::sim::{Micros, NodeId};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::rc::Rc;

/// The result of sending a record.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum SendOutcome {
    /// The record was acknowledged. With acks=0, `offset` is `None`.
    Acknowledged {
        partition: TopicPartition,
        offset: Option<i64>,
    },
    Failed {
        error: Exception,
    },
}

/// Formats the outcome as `orders-0@7`, as `orders-0@?` if the offset is unknown, or as the name of the error.
impl fmt::Display for SendOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SendOutcome::Acknowledged { partition, offset: Some(offset) } => write!(f, "{partition}@{offset}"),
            SendOutcome::Acknowledged { partition, offset: None } => write!(f, "{partition}@?"),
            SendOutcome::Failed { error } => write!(f, "{error}"),
        }
    }
}

/// Records in the order in which they were sent, each with its outcome once there is one.
pub(crate) type SendOutcomes = Vec<(RecordId, Option<SendOutcome>)>;

/// The condition on which a command completes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum PendingCommand {
    /// Waits until these brokers are active or the deadline has passed. There is no deadline while a new cluster is starting.
    Active { brokers: Vec<i32>, since: Micros, deadline: Option<Micros> },
    /// Waits until the admin client's call has completed.
    Admin { id: u64 },
    /// Sends `count` records one after another, and waits until each has an outcome.
    Produce { node: NodeId, send: SendSpec, count: u32, records: SendOutcomes },
    /// Completes immediately. The records are kept for a later `await`.
    Sent { node: NodeId, records: SendOutcomes },
    /// Waits until all previously sent records have an outcome.
    Await { node: NodeId, records: SendOutcomes },
    /// Waits until a consumer's offset commit has completed.
    Commit { node: NodeId },
    /// Waits until a consumer knows all its positions, and then adds them to the producer's transaction.
    Positions { node: NodeId, producer: Rc<str>, consumer: Rc<str>, epoch: Option<i32>, until: Micros },
    /// Waits until a call of a transactional producer has completed or exceeded `max.block.ms`.
    Transaction { node: NodeId, call: u64, deadline: Micros },
    /// Waits until a share consumer's acknowledgements have completed.
    Acknowledge { node: NodeId },
    /// Waits until the node's process has exited.
    Stop { node: NodeId },
    /// Waits until the clock has reached `until`.
    Wait { until: Micros },
    /// Waits until the deferred commands with these ids have finished.
    Later { ids: Vec<u64> },
    /// Waits until the time `at`, and then returns the output `answer`.
    Answered { answer: Vec<String>, at: Micros },
    /// Waits until a terminal has dealt with a typed line.
    Typed,
    /// Waits until a condition holds. It is checked next at `check_at`.
    Until { condition: Condition, since: Micros, check_at: Micros },
}

//! Finds out whether Kafka refuses a form's input, and why, by trying the form's commands in a copy of the world.
//!
//! The copy answers at once, even while time is paused. A refused input then leaves no trace in the run, and no client or broker is
//! stopped for a change with which it could not start again.

use crate::cluster::apply::Refusal;
use crate::kafka::config::{Config, Scope};
use crate::kafka::errors::{ErrorCode, Exception};
use crate::kafka::fact::Fact;
use crate::kafka::protocol::Response;
use crate::kafka::record::{Topic, is_valid_topic_name};
use crate::lab::draft::ClusterDraft;
use crate::lab::player::Player;
use crate::language::command::{Command, NodeName, Placement, SendSpec};
use crate::scenario::error::LineError;
use crate::sim::{Micros, NodeId, SECOND};
use crate::world::World;
use std::rc::Rc;

/// How long the copy waits for an answer, in simulated time and in steps. An answer that takes longer is held up by a fault, which the
/// user should be able to watch.
const MAX_TRIAL_DURATION: Micros = 5 * SECOND;
const MAX_TRIAL_STEPS: usize = 20_000;

/// Why an input is refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InputRefusal {
    /// The command can't be read, can't be applied, or has an invalid configuration. Or Kafka gave no more than an error's name.
    Line(LineError),
    /// Kafka refused the request with the error `answer`, and gave this reason.
    Message {
        answer: String,
        message: Rc<str>,
    },
    TopicName(Topic),
    TopicExists(Topic),
    ClientName(Rc<str>),
    /// The topic already has `partitions` partitions, and the new count is not higher.
    PartitionCount {
        topic: Topic,
        partitions: usize,
    },
    /// The topic has only `partitions` partitions. A real producer would wait for `max.block.ms` and then report a timeout.
    NoPartition {
        topic: Topic,
        partition: i32,
        partitions: usize,
    },
    /// The replication factor is higher than the number of brokers.
    ReplicationFactor {
        found: i16,
        brokers: usize,
    },
    /// The replicas are not distinct brokers out of `brokers`.
    Replicas {
        brokers: Vec<i32>,
    },
    /// A consumer's `session.timeout.ms` is outside the range that the brokers allow.
    SessionTimeout {
        min: i64,
        max: i64,
    },
    /// A record is larger than its producer allows.
    RecordSize,
    /// A transactional producer has no open transaction.
    NoTransaction {
        producer: Rc<str>,
    },
}

impl From<Refusal> for InputRefusal {
    fn from(refusal: Refusal) -> InputRefusal {
        InputRefusal::Line(LineError::Refused(refusal))
    }
}

/// Tries commands one after another, without changing `world`.
///
/// # Errors
/// Returns the reason for the first refusal.
pub fn check_commands<'a>(world: &World, commands: impl IntoIterator<Item = &'a Command>) -> Result<(), InputRefusal> {
    let mut copy = world.clone();
    commands.into_iter().try_for_each(|command| try_command(&mut copy, command))
}

/// Tries the topics of a new cluster.
///
/// # Errors
/// Returns the reason for the first refusal.
pub fn check_draft(draft: &ClusterDraft) -> Result<(), InputRefusal> {
    let empty = ClusterDraft { topics: Vec::new(), producers: 0, consumers: 0, ..draft.clone() };
    let player = Player::open(&empty.scenario()).map_err(|error| InputRefusal::Line(error.cause))?;
    let topics = draft.topics.iter().map(|topic| {
        let placement = Placement::Automatic { partitions: topic.partitions, replication_factor: topic.replication as i16 };
        Command::Topic { topic: topic.name.clone(), placement, configs: Vec::new() }
    });
    check_commands(player.lab.world(), &topics.collect::<Vec<_>>())
}

fn try_command(world: &mut World, command: &Command) -> Result<(), InputRefusal> {
    check_text(command)?;
    if let Some(error) = command.config_error() {
        return Err(Refusal::Config(error).into());
    }
    world.drain_facts();
    match command {
        // Only the start that follows can be refused, so the copy does not wait for a clean shutdown.
        Command::Stop { node } => _ = world.apply(&Command::Kill { node: node.clone() }),
        Command::Close { client } => _ = world.apply(&Command::Kill { node: NodeName::Client(client.clone()) }),
        Command::Start { .. } => _ = world.apply(command)?,
        Command::Send { producer, send } | Command::Rate { producer, send, .. } => try_send(world, command, producer, send)?,
        Command::Consumer { consumer, .. } | Command::Share { consumer, .. } => try_consumer(world, command, consumer)?,
        _ => try_request(world, command)?,
    }
    Ok(())
}

/// Checks that the command can be written as a scenario line, which is how runs are saved and shared.
fn check_text(command: &Command) -> Result<(), InputRefusal> {
    match command {
        Command::Topic { topic, .. } if !is_valid_topic_name(topic) => return Err(InputRefusal::TopicName(topic.clone())),
        Command::Producer { producer: name, .. } | Command::Consumer { consumer: name, .. } | Command::Share { consumer: name, .. } => {
            let close = Command::Close { client: name.clone() };
            if Command::parse(&close.to_string()).ok() != Some(close) {
                return Err(InputRefusal::ClientName(name.clone()));
            }
        }
        _ => {}
    }
    Command::parse(&command.to_string()).map(drop).map_err(|error| InputRefusal::Line(LineError::Unreadable(error)))
}

/// Simulates until `look` has a result or the trial's limits are reached.
fn run_until<T>(world: &mut World, mut look: impl FnMut(&mut World) -> Option<T>) -> Option<T> {
    let until = world.now + MAX_TRIAL_DURATION;
    for _ in 0..MAX_TRIAL_STEPS {
        let found = look(world);
        if found.is_some() || world.now > until || !world.step() {
            return found;
        }
    }
    None
}

fn partition_count(world: &World, topic: &Topic) -> Option<usize> {
    Some(world.metadata()?.topics.get(topic)?.partitions.len())
}

/// Refuses a record that its producer does not take. What happens to a record after that is shown by the scene.
fn try_send(world: &mut World, command: &Command, producer: &Rc<str>, send: &SendSpec) -> Result<(), InputRefusal> {
    if let Some((partition, partitions)) = send.partition.zip(partition_count(world, &send.topic))
        && partition >= partitions as i32
    {
        return Err(InputRefusal::NoPartition { topic: send.topic.clone(), partition, partitions });
    }
    let first = world.client(producer).and_then(|node| world.producer(node)).map(|node| node.client.next_record_id());
    world.apply(command)?;
    let error = run_until(world, |world| {
        let facts = world.drain_facts();
        let failure = facts.iter().find_map(|entry| match entry.fact {
            Fact::RecordFailed { record, error, .. } if Some(record) == first => Some(error),
            _ => None,
        });
        let is_taken = facts.iter().any(|entry| matches!(entry.fact, Fact::RecordSent { record, .. } if Some(record) == first));
        (failure.is_some() || is_taken).then_some(failure)
    });
    match error.flatten() {
        None | Some(Exception::TimedOut) => Ok(()),
        Some(Exception::Error(ErrorCode::MessageTooLarge)) => Err(InputRefusal::RecordSize),
        Some(Exception::IllegalState) => Err(InputRefusal::NoTransaction { producer: producer.clone() }),
        Some(error) => Err(Refusal::Answered(error.to_string()).into()),
    }
}

/// Refuses a consumer that its coordinator does not admit.
fn try_consumer(world: &mut World, command: &Command, name: &Rc<str>) -> Result<(), InputRefusal> {
    world.apply(command)?;
    let node: Option<NodeId> = world.client(name);
    let error = run_until(world, |world| {
        world.drain_facts().iter().filter(|entry| Some(entry.node) == node).find_map(|entry| match entry.fact {
            Fact::ConsumerFailed { error: Exception::Error(error) } => Some(Some(error)),
            Fact::PartitionsAssigned { .. } => Some(None),
            _ => None,
        })
    });
    match error.flatten() {
        None => Ok(()),
        Some(ErrorCode::InvalidSessionTimeout) => {
            let properties = world.brokers.keys().next().map(|id| world.properties(*id)).unwrap_or_default();
            let config = Config::new(Scope::Broker, &properties).map_err(Refusal::Config)?;
            let (min, max) = (config.long("group.min.session.timeout.ms"), config.long("group.max.session.timeout.ms"));
            Err(InputRefusal::SessionTimeout { min, max })
        }
        Some(error) => Err(Refusal::Answered(error.name().to_owned()).into()),
    }
}

/// Refuses a command that answers with an error. The answer is only the error's name, so the details are taken from the response.
fn try_request(world: &mut World, command: &Command) -> Result<(), InputRefusal> {
    let id = world.apply(command)?;
    let (mut refused, mut message) = (None, None);
    let answer = run_until(world, |world| {
        for entry in world.drain_facts() {
            if let Fact::AdminRefused { error, config, .. } = entry.fact {
                refused = Some((error, config));
            }
        }
        for (.., response) in world.messages() {
            if let Some(Response::Refused(error)) = response {
                message.clone_from(&error.message);
            }
        }
        world.take_answer(id)
    });
    let Some(answer) = answer.filter(|answer| !answer.is_empty()).map(|answer| answer.join(" ")) else { return Ok(()) };
    let brokers: Vec<i32> = world.metadata().into_iter().flat_map(|image| image.brokers.keys().copied()).collect();
    Err(match (refused, command, message) {
        (Some((_, Some(config))), ..) => Refusal::Config((*config).clone()).into(),
        (Some((ErrorCode::TopicAlreadyExists, _)), Command::Topic { topic, .. }, _) => InputRefusal::TopicExists(topic.clone()),
        (Some((ErrorCode::InvalidPartitions, _)), Command::Partitions { topic, .. }, _) => {
            InputRefusal::PartitionCount { topic: topic.clone(), partitions: partition_count(world, topic).unwrap_or(0) }
        }
        (
            Some((ErrorCode::InvalidReplicationFactor, _)),
            Command::Topic { placement: Placement::Automatic { replication_factor, .. }, .. },
            _,
        ) if *replication_factor as usize > brokers.len() => {
            InputRefusal::ReplicationFactor { found: *replication_factor, brokers: brokers.len() }
        }
        (Some((ErrorCode::InvalidReplicaAssignment, _)), Command::Reassign { .. }, _) => InputRefusal::Replicas { brokers },
        (.., Some(message)) => InputRefusal::Message { answer, message },
        (.., None) => Refusal::Answered(answer).into(),
    })
}

//! The change that removes a cause: as commands for a running cluster, and as a setting for a repetition of the run.

use super::{Cause, replication_setting};
use crate::kafka::record::{TopicPartition, is_internal};
use crate::lab::Lab;
use crate::lab::change::Change;
use crate::language::command::{Command, ConfigResource, NodeName};
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::World;
use std::rc::Rc;

/// The replication factor that survives the loss of a broker with `min.insync.replicas=2`.
const USUAL_REPLICATION_FACTOR: usize = 3;
/// How long a command of a remedy may take, and then its reassignments.
const MAX_REMEDY_DURATION: Micros = 60 * SECOND;

/// A change to a running cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// Starts a broker that is down, and lets it catch up.
    Start {
        broker: i32,
    },
    /// Restarts a running broker that does not fetch one of its partitions.
    Restart {
        broker: i32,
    },
    /// Gives each partition of a topic this many replicas on running brokers, in as many racks as possible.
    Replicate {
        topic: Rc<str>,
        replicas: usize,
    },
    /// Keeps the number of replicas, and moves them to running brokers in as many racks as possible.
    Move {
        topic: Rc<str>,
    },
    ConfigureTopic {
        topic: Rc<str>,
        name: &'static str,
        value: Rc<str>,
    },
    /// Restarts the producers that have another value of `acks`.
    AcksAll,
}

impl Cause {
    /// The change that removes this cause from `world`, which is the cluster before the fault. `None` if no command does.
    pub fn remedy(&self, world: &World) -> Option<Remedy> {
        let configure = |partition: &TopicPartition, name, value: &dyn ToString| Remedy::ConfigureTopic {
            topic: partition.topic.clone(),
            name,
            value: value.to_string().into(),
        };
        match self {
            Cause::ReplicasDown { partition, .. } | Cause::InSyncReplicasDown { partition, .. } => replica_remedy(world, partition),
            // With a minimum of 1, a write could be acknowledged with a single copy.
            Cause::BelowMinIsr { partition, replicas, min, .. } => replica_remedy(world, partition)
                .or_else(|| (min >= replicas && *replicas > 2).then(|| configure(partition, "min.insync.replicas", &(replicas - 1)))),
            Cause::EarlyAck { .. } | Cause::NoAck => Some(Remedy::AcksAll),
            Cause::UncleanElection { partition, is_enabled: true, .. } => {
                Some(configure(partition, "unclean.leader.election.enable", &false))
            }
            Cause::CopiesDestroyed { partition, brokers, replicas, is_disk_lost } => replica_remedy(world, partition).or_else(|| {
                let is_unguarded = brokers.len() == 1 && *replicas > 1 && world.min_insync_replicas(&partition.topic) < 2;
                let guard = is_unguarded.then(|| configure(partition, "min.insync.replicas", &2));
                guard.or_else(|| (!is_disk_lost).then(|| configure(partition, "flush.messages", &1)))
            }),
            _ => None,
        }
    }

    /// The setting with which a repetition of the run may not have this cause.
    pub fn change(&self, world: &World) -> Option<Change> {
        let of_topic = |topic: &Rc<str>, setting: String| Change::Setting { of: Some(topic.clone()), setting: setting.into() };
        let halved = |name: &str, timeout: Micros| Change::setting(format!("{name}={}", timeout / 2 / MILLISECOND));
        let replicas = USUAL_REPLICATION_FACTOR.min(world.brokers.len());
        Some(match self {
            Cause::ReplicasDown { partition, brokers, .. } | Cause::CopiesDestroyed { partition, brokers, .. }
                if brokers.len() < replicas && is_internal(&partition.topic) =>
            {
                Change::setting(format!("{}={replicas}", replication_setting(&partition.topic)))
            }
            Cause::ReplicasDown { partition, brokers, .. } if brokers.len() < replicas => {
                of_topic(&partition.topic, format!("replication={replicas}"))
            }
            Cause::BelowMinIsr { partition, in_sync, .. } if !is_internal(&partition.topic) => {
                of_topic(&partition.topic, format!("min.insync.replicas={in_sync}"))
            }
            Cause::NotCreated { setting, brokers, .. } => Change::setting(format!("{setting}={brokers}")),
            Cause::UnknownTopic { .. } => Change::setting("auto.create.topics.enable=true"),
            Cause::Failover { setting, timeout } => halved(setting, *timeout),
            Cause::LaggingFollower { timeout, .. } => halved("replica.lag.time.max.ms", *timeout),
            Cause::EarlyAck { .. } | Cause::NoAck => Change::setting("acks=all"),
            Cause::UncleanElection { is_enabled: true, .. } => Change::setting("unclean.leader.election.enable=false"),
            Cause::CopiesDestroyed { is_disk_lost: false, .. } => Change::setting("flush.messages=1"),
            _ => return None,
        })
    }
}

/// The repair of a replica that is down or out of sync, or else the reassignment of the topic, if that improves this partition of it.
fn replica_remedy(world: &World, partition: &TopicPartition) -> Option<Remedy> {
    let (state, topic) = (world.metadata()?.partition(partition)?, partition.topic.clone());
    let present = &state.replicas;
    if let Some(broker) = present.iter().copied().find(|id| world.brokers.contains_key(id) && !world.is_up(NodeId(*id))) {
        return Some(Remedy::Start { broker });
    }
    if let Some(broker) = present.iter().copied().find(|id| world.is_running(*id) && !state.isr.contains(id)) {
        return Some(Remedy::Restart { broker });
    }
    let better = place(world, partition, present, USUAL_REPLICATION_FACTOR);
    match better.len().cmp(&present.len()) {
        std::cmp::Ordering::Greater => Some(Remedy::Replicate { topic, replicas: better.len() }),
        std::cmp::Ordering::Equal if better.iter().any(|id| !present.contains(id)) => Some(Remedy::Move { topic }),
        _ => None,
    }
}

/// Whether a broker has a replica that is not in its ISR.
pub(crate) fn is_out_of_sync(world: &World, broker: i32) -> bool {
    let mut partitions = world.metadata().into_iter().flat_map(|image| image.topics.values()).flat_map(|topic| &topic.partitions);
    partitions.any(|partition| partition.replicas.contains(&broker) && !partition.isr.contains(&broker))
}

/// Chooses at least `count` running brokers for a partition, if there are so many. It prefers another rack, and then a present replica.
fn place(world: &World, partition: &TopicPartition, present: &[i32], count: usize) -> Vec<i32> {
    let mut others = Vec::from_iter(world.member_brokers().filter(|id| !present.contains(id)));
    let turn = (partition.partition as usize).checked_rem(others.len()).unwrap_or(0);
    others.rotate_left(turn);
    let mut candidates = Vec::from_iter(present.iter().copied().chain(others).filter(|id| world.is_running(*id)));
    let mut chosen: Vec<i32> = Vec::new();
    while chosen.len() < count.max(present.len()) {
        let in_same_rack = |id: i32| chosen.iter().filter(|other| world.rack_of(NodeId(**other)) == world.rack_of(NodeId(id))).count();
        let Some(best) = (0..candidates.len()).min_by_key(|at| in_same_rack(candidates[*at])) else { break };
        chosen.push(candidates.remove(best));
    }
    chosen
}

impl Remedy {
    pub fn commands(&self, world: &World) -> Vec<Command> {
        let reassign = |topic: &Rc<str>, count| {
            let changed = world.partitions(topic).into_iter().filter_map(|partition| {
                let present = &world.metadata()?.partition(&partition)?.replicas;
                let replicas = place(world, &partition, present, count);
                let is_better = replicas.len() >= present.len() && replicas.iter().any(|id| !present.contains(id));
                is_better.then_some(Command::Reassign { partition, replicas: Some(replicas) })
            });
            changed.collect()
        };
        match self {
            Remedy::Start { broker } => vec![Command::Start { node: NodeName::Node(*broker), configs: Vec::new() }],
            Remedy::Restart { broker } => {
                [vec![Command::Stop { node: NodeName::Node(*broker) }], Remedy::Start { broker: *broker }.commands(world)].concat()
            }
            Remedy::Replicate { topic, replicas } => reassign(topic, *replicas),
            Remedy::Move { topic } => reassign(topic, 0),
            Remedy::ConfigureTopic { topic, name, value } => {
                vec![Command::Config { resource: ConfigResource::Topic(topic.clone()), configs: vec![((*name).into(), value.clone())] }]
            }
            Remedy::AcksAll => {
                let producers = world.producers().filter(|(_, producer)| producer.client.config().acks >= 0);
                let restarts = producers.flat_map(|(node, producer)| {
                    let others = producer.configs.iter().filter(|(name, _)| &**name != "acks").cloned();
                    let open = Command::Producer {
                        producer: producer.name.clone(),
                        configs: others.chain([("acks".into(), "all".into())]).collect(),
                    };
                    world.is_up(*node).then(|| Command::Close { client: producer.name.clone() }).into_iter().chain([open])
                });
                restarts.collect()
            }
        }
    }

    /// Applies the commands one after another, and lets time pass until they have taken effect.
    pub fn apply(&self, lab: &mut Lab) {
        let run_while = |lab: &mut Lab, is_busy: &dyn Fn(&World) -> bool| {
            let deadline = lab.now() + MAX_REMEDY_DURATION;
            while is_busy(lab.world()) && lab.now() < deadline {
                lab.advance_to(lab.now() + 10 * MILLISECOND, usize::MAX);
            }
        };
        for command in self.commands(lab.world()) {
            if let Ok(id) = lab.apply(&command) {
                run_while(lab, &|world| world.is_pending(id));
            }
        }
        let is_behind =
            |world: &World| matches!(self, Remedy::Start { broker } | Remedy::Restart { broker } if is_out_of_sync(world, *broker));
        run_while(lab, &|world| world.reassigning_partitions().next().is_some() || is_behind(world));
    }
}

//! Operations that consist of several commands, such as a rolling restart or a rack outage. Each command is applied once the previous one
//! has completed.

use crate::kafka::config::Configs;
use crate::language::command::{Command, ElectionType, NO_LEADER, NodeName, PartitionRegistration};
use crate::sim::{Micros, NodeId, SECOND};
use crate::world::World;
use std::collections::VecDeque;
use std::fmt;
use std::rc::Rc;

/// The default duration of a rack outage.
pub const DEFAULT_OUTAGE_DURATION: Micros = 120 * SECOND;
/// How long replicas may take to catch up before the preferred leaders are elected without them.
const MAX_CATCH_UP_DURATION: Micros = 30 * SECOND;

#[derive(Clone, Debug, PartialEq, Eq)]
enum RoutineStep {
    Apply(Command),
    /// Waits until no partition is under-replicated.
    AwaitInSync,
    /// Gives the replicas time to catch up, and then elects the preferred leaders.
    ElectPreferred,
}

/// A queue of commands to be applied in order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Routine {
    steps: VecDeque<RoutineStep>,
    /// How long the routine has been waiting for replicas to catch up.
    waited: Micros,
}

impl Routine {
    /// Shuts a node down gracefully and starts it with changed configurations. A node that is already down is only started.
    pub fn restart(id: i32, configs: &Configs) -> Routine {
        let node = NodeName::Node(id);
        [Command::Stop { node: node.clone() }, Command::Start { node, configs: configs.clone() }].into()
    }

    /// Restarts all running brokers one by one, waiting before each restart until every replica is back in its ISR. Dedicated
    /// controllers are restarted only if `configs` is not empty.
    pub fn rolling_restart(world: &World, configs: &Configs) -> Routine {
        let controllers = world.dedicated_controllers().map(|node| node.0).filter(|_| !configs.is_empty());
        let running = controllers.chain(world.brokers.keys().copied()).filter(|id| world.is_up(NodeId(*id)));
        let steps = running.flat_map(|id| [RoutineStep::AwaitInSync].into_iter().chain(Routine::restart(id, configs).steps)).collect();
        Routine { steps, waited: 0 }
    }

    /// Kills the brokers and controllers of a rack, and starts them again later.
    pub fn rack_outage(world: &World, rack: &str, duration: Micros) -> Routine {
        let running = world.rack_nodes(rack).into_iter().filter(|node| world.is_up(*node));
        let nodes: Vec<NodeName> = running.map(|node| world.node_name(node)).collect();
        let kills = nodes.iter().map(|node| Command::Kill { node: node.clone() });
        let starts = nodes.iter().map(|node| Command::Start { node: node.clone(), configs: Vec::new() });
        let returns = starts.map(|start| Command::After { delay: duration, command: Rc::new(start) });
        kills.chain(returns).collect()
    }

    /// Moves the leaders of the written partitions back to their preferred replicas. The controller would do so within
    /// `leader.imbalance.check.interval.seconds`, so the routine is empty if `auto.leader.rebalance.enable` is off.
    pub(crate) fn leader_rebalance(world: &World) -> Routine {
        let of_zookeeper = world.brokers.values().filter_map(|broker| Some(&broker.zk.as_ref()?.settings.controller));
        let mut settings = of_zookeeper.chain(world.controllers.values().map(|controller| &controller.settings));
        let is_enabled = settings.any(|of| of.auto_leader_rebalance_enable);
        Routine { steps: is_enabled.then_some(RoutineStep::ElectPreferred).into_iter().collect(), waited: 0 }
    }

    /// Appends the steps of `next` to this routine.
    #[must_use]
    pub(crate) fn then(mut self, next: Routine) -> Routine {
        self.steps.extend(next.steps);
        self
    }

    /// The commands that remain to be applied.
    pub fn commands(&self) -> impl Iterator<Item = &Command> {
        self.steps.iter().filter_map(|step| if let RoutineStep::Apply(command) = step { Some(command) } else { None })
    }

    /// How many partitions have to get their replicas back in sync before the routine can go on.
    pub fn awaited_partitions(&self, world: &World) -> usize {
        if self.steps.front() == Some(&RoutineStep::AwaitInSync) { out_of_sync_partitions(world) } else { 0 }
    }

    /// The next command to apply. Skips starting or stopping a node that is already in that state.
    pub fn next_command(&mut self, world: &World) -> Option<Command> {
        loop {
            match self.steps.pop_front()? {
                RoutineStep::AwaitInSync if out_of_sync_partitions(world) > 0 => {
                    self.steps.push_front(RoutineStep::AwaitInSync);
                    // Back off exponentially, because a replica never catches up if its broker is not restarted.
                    let duration = self.waited.max(SECOND);
                    self.waited += duration;
                    return Some(Command::Wait { duration });
                }
                RoutineStep::AwaitInSync => self.waited = 0,
                RoutineStep::ElectPreferred if out_of_sync_partitions(world) > 0 && self.waited < MAX_CATCH_UP_DURATION => {
                    self.steps.push_front(RoutineStep::ElectPreferred);
                    self.waited += SECOND;
                    return Some(Command::Wait { duration: SECOND });
                }
                RoutineStep::ElectPreferred => *self = Routine::from_iter(preferred_elections(world)).then(std::mem::take(self)),
                RoutineStep::Apply(command) if !is_redundant(world, &command) => return Some(command),
                RoutineStep::Apply(_) => {}
            }
        }
    }
}

impl FromIterator<Command> for Routine {
    fn from_iter<T: IntoIterator<Item = Command>>(commands: T) -> Routine {
        Routine { steps: commands.into_iter().map(RoutineStep::Apply).collect(), waited: 0 }
    }
}

impl<const N: usize> From<[Command; N]> for Routine {
    fn from(commands: [Command; N]) -> Routine {
        commands.into_iter().collect()
    }
}

/// How many commands the `Display` output lists.
const MAX_DISPLAYED_COMMANDS: usize = 6;

/// Lists the routine's commands, at most `MAX_DISPLAYED_COMMANDS` of them.
impl fmt::Display for Routine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lines: Vec<String> = self.commands().map(ToString::to_string).collect();
        let more = if lines.len() > MAX_DISPLAYED_COMMANDS { " · …" } else { "" };
        write!(f, "{}{more}", lines[..lines.len().min(MAX_DISPLAYED_COMMANDS)].join(" · "))
    }
}

/// Whether the command would start a node that is already up, or stop or kill one that is already down.
fn is_redundant(world: &World, command: &Command) -> bool {
    let is_up = |node: &NodeName| matches!(node, NodeName::Node(id) if world.is_up(NodeId(*id)));
    match command {
        Command::Start { node, .. } => is_up(node),
        Command::Stop { node } | Command::Kill { node } => !is_up(node),
        _ => false,
    }
}

fn out_of_sync_partitions(world: &World) -> usize {
    let topics = world.metadata().into_iter().flat_map(|image| image.topics.values());
    topics.flat_map(|topic| &topic.partitions).filter(|partition| partition.isr.len() < partition.replicas.len()).count()
}

/// An election for each partition with acknowledged records whose preferred replica is an in-sync follower.
fn preferred_elections(world: &World) -> impl Iterator<Item = Command> {
    let is_movable = |of: &Rc<PartitionRegistration>| {
        of.leader != NO_LEADER && of.replicas.first().is_some_and(|preferred| *preferred != of.leader && of.isr.contains(preferred))
    };
    world
        .user_topics()
        .flat_map(|topic| world.partitions(topic))
        .filter(|partition| world.ledger.acknowledged_count(partition) > 0)
        .filter(move |partition| world.metadata().and_then(|image| image.partition(partition)).is_some_and(is_movable))
        .map(|partition| Command::Elect { election: ElectionType::Preferred, partition })
}

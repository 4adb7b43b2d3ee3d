//! The rebalance protocol and assignor of a consumer group, and the facts that concern its assignment.

use super::Lab;
use crate::cluster::ConsumerNode;
use crate::cluster::trace::TraceEntry;
use crate::kafka::clients::consumer::assignor::Assignor;
use crate::kafka::fact::{Fact, FactSubject};
use crate::kafka::group::assignor::ServerAssignor;
use crate::language::command::{Command, SubscriptionSpec};
use crate::world::World;

/// A group's rebalance protocol and assignor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupProtocol {
    /// One of the members computes the assignment (`group.protocol=classic`).
    Classic(Assignor),
    /// The coordinator computes the assignment (`group.protocol=consumer`, KIP-848).
    Consumer(ServerAssignor),
}

impl GroupProtocol {
    /// The protocol of the group's newest member, or `None` if no consumer has ever subscribed.
    pub fn for_group(world: &World, group: &str) -> Option<GroupProtocol> {
        let member = members(world, group).last()?;
        let config = member.client.config();
        if config.uses_consumer_protocol {
            let assignor = config.remote_assignor.as_deref().and_then(ServerAssignor::from_name);
            return Some(GroupProtocol::Consumer(assignor.unwrap_or(ServerAssignor::Uniform)));
        }
        let chosen = member.client.membership().and_then(|membership| Assignor::from_name(membership.protocol.as_deref()?));
        Some(GroupProtocol::Classic(chosen.or(config.assignors.first().copied()).unwrap_or(Assignor::Range)))
    }

    /// The assignor's name in the protocol.
    pub fn assignor(self) -> &'static str {
        match self {
            GroupProtocol::Classic(assignor) => assignor.name(),
            GroupProtocol::Consumer(assignor) => assignor.name(),
        }
    }

    /// Whether members keep their partitions while the group rebalances.
    pub fn keeps_partitions(self) -> bool {
        matches!(self, GroupProtocol::Classic(Assignor::CooperativeSticky) | GroupProtocol::Consumer(_))
    }

    /// The consumer configurations that select this protocol and assignor.
    pub(crate) fn configs(self) -> [(&'static str, String); 2] {
        match self {
            GroupProtocol::Classic(assignor) => {
                [("group.protocol", "classic".to_owned()), ("partition.assignment.strategy", assignor.qualified_class_name())]
            }
            GroupProtocol::Consumer(assignor) => {
                [("group.protocol", "consumer".to_owned()), ("group.remote.assignor", assignor.name().to_owned())]
            }
        }
    }

    /// Whether the consumer setting `config` must be removed to use this protocol. Either Kafka would reject the setting, or it would
    /// select another protocol or assignor.
    fn conflicts_with(self, config: &str) -> bool {
        let classic = ["session.timeout.ms", "heartbeat.interval.ms"];
        matches!(config, "group.protocol" | "partition.assignment.strategy" | "group.remote.assignor")
            || (matches!(self, GroupProtocol::Consumer(_)) && classic.contains(&config))
    }

    /// Rewrites a command that opens a member of `group` to use this protocol. Returns `None` for any other command.
    pub(super) fn apply_to(self, group: &str, command: &Command) -> Option<Command> {
        let mut command = Some(command).filter(|command| opens_member(command, group))?.clone();
        if let Command::Consumer { configs, .. } = &mut command {
            configs.retain(|(name, _)| !self.conflicts_with(name));
            configs.extend(self.configs().map(|(name, value)| (name.into(), value.into())));
        }
        Some(command)
    }
}

/// The index of the command that opened the group's first member.
pub fn first_member_command_index(lab: &Lab, group: &str) -> Option<usize> {
    lab.commands().iter().take(lab.applied_count()).position(|recorded| opens_member(&recorded.command, group))
}

fn opens_member(command: &Command, of: &str) -> bool {
    matches!(command, Command::Consumer { subscription: SubscriptionSpec::Topics(_), group: Some(group), .. } if **group == *of)
}

/// The consumers that subscribe as members of a group, in the order of their nodes.
pub fn members<'a>(world: &'a World, group: &str) -> impl Iterator<Item = &'a ConsumerNode> {
    let is_member = move |consumer: &&ConsumerNode| {
        consumer.group.as_deref() == Some(group) && matches!(consumer.subscription, SubscriptionSpec::Topics(_))
    };
    world.consumers().map(|(_, consumer)| consumer).filter(is_member)
}

/// The client id within a member id. With the classic protocol, a member id is the client id followed by a UUID.
pub fn client_id_of(member: &str) -> &str {
    match member.len().checked_sub(37).map(|cut| member.split_at_checked(cut)) {
        Some(Some((client, uuid))) if uuid.starts_with('-') && uuid.bytes().filter(|&b| b == b'-').count() == 5 => client,
        _ => member,
    }
}

/// Whether the member id belongs to the client called `name`.
pub fn is_member_of_client(member: &str, name: &str) -> bool {
    member == name || client_id_of(member) == name
}

/// Whether a fact changes or explains the group's partition assignment.
pub fn concerns_assignment(world: &World, group: &str, entry: &TraceEntry) -> bool {
    match &entry.fact {
        Fact::PollingStopped | Fact::PollingResumed | Fact::Paused | Fact::Resumed | Fact::Killed | Fact::Stopped => {
            world.consumer(entry.node).is_some_and(|consumer| consumer.group.as_deref() == Some(group))
        }
        // These facts do not change which member reads which partition.
        Fact::OffsetsCommitted { .. }
        | Fact::MemberAway { .. }
        | Fact::RebalanceOverdue { .. }
        | Fact::TargetAssigned { .. }
        | Fact::ProtocolChanged { .. } => false,
        fact => matches!(fact.subject(), Some(FactSubject::Group(of)) if **of == *group),
    }
}

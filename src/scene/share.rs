//! Builds the views of share groups: each member with its partitions, the group's start offset in them, and its unacknowledged records.

use super::read::{self, unknown_group_state};
use super::view::{ConsumerView, GroupView};
use crate::cluster::ShareNode;
use crate::kafka::group::state::GroupState;
use crate::kafka::record::TopicPartition;
use crate::kafka::share::partition::SharePartition;
use crate::sim::{NodeId, SortedMap};
use crate::world::World;
use std::rc::Rc;

/// Builds the share group views. `outside` has the external members, each with its group's name.
pub(super) fn groups(world: &World, outside: Vec<(Rc<str>, ConsumerView)>) -> Vec<Rc<GroupView>> {
    let mut groups: SortedMap<Rc<str>, Vec<ConsumerView>> = SortedMap::new();
    for (node, share) in world.share_consumers().filter(|(node, _)| !world.has_group_type_conflict(**node)) {
        groups.entry(share.group.clone()).or_default().push(member(world, *node, share));
    }
    for (name, reader) in outside {
        groups.entry(name).or_default().push(reader);
    }
    groups.into_iter().map(|(name, members)| Rc::new(group(world, name, members))).collect()
}

fn group(world: &World, name: Rc<str>, mut members: Vec<ConsumerView>) -> GroupView {
    let known = world.share_group(&name);
    let coordinator = world.coordinator(&name);
    members.sort_by_cached_key(|member| member.node);
    let state = match known.map(|group| group.members().is_empty()) {
        None => unknown_group_state(world, coordinator, members.iter().map(|member| member.node)),
        Some(true) => Some(GroupState::Empty),
        Some(false) => Some(GroupState::Stable),
    };
    GroupView { state, generation: known.map_or(-1, |group| group.epoch()), coordinator, members, missing: Vec::new(), unread: 0, name }
}

pub(super) fn member(world: &World, node: NodeId, share: &ShareNode) -> ConsumerView {
    let position = |partition: &TopicPartition| {
        let next = world.share_partition(&share.group, partition).filter(|shared| shared.is_loaded).map(SharePartition::start_offset);
        read::position(world, partition, next)
    };
    ConsumerView {
        last_value: None,
        failure: None,
        node,
        name: share.name.clone(),
        is_outside: false,
        members: 1,
        library: None,
        up: world.is_up(node),
        paused: world.is_paused(node),
        missing: false,
        polling: share.client.is_polling(),
        positions: share.client.assignment().iter().map(position).collect(),
        received: share.client.received().total_count(),
        unanswered: share.client.unacknowledged_count(),
    }
}

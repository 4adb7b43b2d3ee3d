//! The sticky assignor: balances the assignment while members keep as many of their partitions as possible (AbstractStickyAssignor).

mod constrained;
mod general;

use super::{AssignmentByMember, Subscriber, TopicRacks, rack_of, use_racks};
use crate::java;
use crate::protocol::subscription;
use crate::record::format::FieldReader;
use crate::record::{Topic, TopicPartition};
use crate::sim::SortedMap;
use std::collections::BTreeSet;
use std::rc::Rc;

/// The assignment that the group should converge to.
pub(super) struct Target {
    pub(super) assignment: AssignmentByMember,
    /// Maps each partition that changes owners to its new owner, or `None` if the transfers weren't computed.
    pub(super) transferring: Option<SortedMap<TopicPartition, Rc<str>>>,
}

/// Encodes a member's last assignment as subscription user data. The member revokes all partitions before it joins, so the subscription's
/// owned partitions are empty (StickyAssignor).
pub fn encode_user_data((assignment, generation): &(Vec<TopicPartition>, i32)) -> Vec<u8> {
    let mut bytes = Vec::new();
    subscription::put_partitions(assignment, &mut bytes);
    bytes.extend(generation.to_be_bytes());
    bytes
}

/// Decodes the assignment and generation that [`encode_user_data`] encoded.
pub fn decode_user_data(user_data: &[u8], known: &[Topic]) -> Option<(Vec<TopicPartition>, i32)> {
    let mut fields = FieldReader(user_data);
    Some((subscription::read_partitions(&mut fields, known)?, fields.int32()?))
}

/// Assigns every partition of `topics`. Each topic must have partitions and subscribers.
pub(crate) fn assign(topics: &TopicRacks, members: &[Subscriber]) -> AssignmentByMember {
    target(topics, members).assignment
}

pub(super) fn target(topics: &TopicRacks, members: &[Subscriber]) -> Target {
    let group = Group::new(topics, members);
    let claims = Claims::new(&group);
    let (lists, transferring) = if group.subscriptions_equal() {
        let (lists, transferring) = constrained::build(&group, claims);
        (lists, Some(transferring))
    } else {
        (general::build(&group, claims), None)
    };
    let id = |member: usize| group.members[member].member_id.clone();
    Target {
        assignment: lists.into_iter().enumerate().map(|(member, list)| (id(member), list)).collect(),
        transferring: transferring.map(|all| all.into_iter().map(|(partition, member)| (partition, id(member))).collect()),
    }
}

/// The assignor's input: the topics, and the members in the iteration order of a Java `HashMap` keyed by member id.
struct Group<'a> {
    topics: &'a TopicRacks,
    members: Vec<&'a Subscriber>,
    /// The position of each member when sorted by id.
    rank: Vec<usize>,
    rack_aware: bool,
    members_in_rack: SortedMap<&'a Rc<str>, usize>,
}

impl<'a> Group<'a> {
    fn new(topics: &'a TopicRacks, members: &'a [Subscriber]) -> Self {
        let hashed = members.iter().map(|member| (java::string_hash(&member.member_id), member));
        let members = java::hash_map_order(hashed, java::DEFAULT_CAPACITY);
        let mut by_id: Vec<usize> = (0..members.len()).collect();
        by_id.sort_by(|a, b| java::compare(&members[*a].member_id, &members[*b].member_id));
        let mut rank = vec![0; members.len()];
        for (place, member) in by_id.into_iter().enumerate() {
            rank[member] = place;
        }
        let mut members_in_rack: SortedMap<&Rc<str>, usize> = SortedMap::new();
        for rack in members.iter().filter_map(|member| rack_of(member)) {
            *members_in_rack.entry(rack).or_default() += 1;
        }
        let racks: BTreeSet<&Rc<str>> = members_in_rack.keys().copied().collect();
        let rack_aware = use_racks(&racks, &topics.values().flatten().collect::<Vec<_>>());
        Group { topics, members, rank, rack_aware, members_in_rack }
    }

    /// Whether all members subscribe to the same topics. As in Kafka, empty subscriptions at the start of the member list are ignored.
    fn subscriptions_equal(&self) -> bool {
        let mut wanted: BTreeSet<&Topic> = BTreeSet::new();
        self.members.iter().all(|member| {
            let topics = &member.subscription.topics;
            if wanted.is_empty() {
                wanted.extend(topics);
                return true;
            }
            topics.len() == wanted.len() && topics.iter().all(|topic| wanted.contains(topic))
        })
    }

    fn generation(&self, member: usize) -> i32 {
        self.members[member].subscription.generation
    }

    fn partition_count(&self) -> usize {
        self.topics.values().map(Vec::len).sum()
    }

    /// All partitions of these topics, in the given order.
    fn partitions<'t>(&self, topics: impl IntoIterator<Item = &'t Topic>) -> Vec<TopicPartition> {
        let of_topic = |topic: &Topic| {
            let count = self.topics.get(topic).map_or(0, Vec::len) as i32;
            (0..count).map(|partition| TopicPartition::new(topic, partition)).collect::<Vec<_>>()
        };
        topics.into_iter().flat_map(of_topic).collect()
    }

    fn racks_of(&self, partition: &TopicPartition) -> Option<&BTreeSet<Rc<str>>> {
        self.topics.get(&partition.topic)?.get(usize::try_from(partition.partition).ok()?)
    }

    /// The member's rack, or `None` if the assignment is not rack-aware.
    fn rack(&self, member: usize) -> Option<&Rc<str>> {
        rack_of(self.members[member]).filter(|_| self.rack_aware)
    }

    fn in_rack(&self, member: usize, partition: &TopicPartition) -> bool {
        self.rack(member).is_some_and(|rack| self.racks_of(partition).is_some_and(|racks| racks.contains(rack)))
    }

    /// Whether the assignment is rack-aware and the member's rack has no replica of the partition.
    fn racks_mismatch(&self, member: usize, partition: &TopicPartition) -> bool {
        self.rack(member).is_some() && !self.in_rack(member, partition)
    }

    /// The number of members that share a rack with a replica of this partition.
    fn members_in_replica_racks(&self, partition: &TopicPartition) -> usize {
        let racks = self.racks_of(partition).into_iter().flatten();
        racks.filter_map(|rack| self.members_in_rack.get(rack)).sum()
    }
}

/// The partitions that each member claims to own. If two members claim a partition, the claim from the later generation wins. If the
/// generations are equal, both claims are dropped.
struct Claims {
    owned: Vec<Vec<TopicPartition>>,
    /// Partitions that were claimed twice in one generation.
    disputed: BTreeSet<TopicPartition>,
}

impl Claims {
    fn new(group: &Group<'_>) -> Self {
        let mut claims = Claims { owned: vec![Vec::new(); group.members.len()], disputed: BTreeSet::new() };
        let mut owner: SortedMap<&TopicPartition, usize> = SortedMap::new();
        for (member, joined) in group.members.iter().enumerate() {
            // Ignore claims to partitions that don't exist. Kafka checks only the topic, so its members would keep such partitions after a
            // topic was recreated with fewer partitions.
            for partition in joined.subscription.owned.iter().filter(|p| group.racks_of(p).is_some()) {
                let Some(other) = owner.get(partition).copied() else {
                    claims.owned[member].push(partition.clone());
                    owner.insert(partition, member);
                    continue;
                };
                let (mine, others) = (group.generation(member), group.generation(other));
                if mine < others {
                    continue;
                }
                if mine == others {
                    claims.disputed.insert(partition.clone());
                } else {
                    claims.owned[member].push(partition.clone());
                }
                claims.owned[other].retain(|p| p != partition);
                owner.insert(partition, member);
            }
        }
        claims
    }
}

//! An overview of a group's members: their partitions, their lag, and whether they are idle or falling behind. Also shows how other
//! assignors would have assigned the same partitions.

use super::compared::ProtocolComparison;
use super::ownership::OwnershipHistory;
use crate::kafka::clients::consumer::assignor::Assignor;
use crate::kafka::fact::Fact;
use crate::kafka::group::assignor::ServerAssignor;
use crate::kafka::record::TopicPartition;
use crate::lab::Lab;
use crate::lab::group_protocol::{GroupProtocol, members};
use crate::lab::twin::TwinStopReason;
use crate::scene::memory::LAG_WINDOW_DURATION;
use crate::scene::read::position;
use crate::scene::view::PositionView;
use crate::sim::{NodeId, SortedMap};
use crate::world::World;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// A lag of up to this many records is normal, because some records are always in flight.
const MAX_NORMAL_LAG: i64 = 5;

/// A partition in a member's tile.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionLag {
    pub partition: TopicPartition,
    /// The next offset that the member will read, or `None` if it has no position yet.
    pub next: Option<i64>,
    pub lag: i64,
    /// Whether the lag is above the normal level and has grown recently.
    pub is_growing: bool,
}

/// A member, drawn as a tile.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberTile {
    pub node: NodeId,
    pub name: Rc<str>,
    pub up: bool,
    pub reads: Vec<PartitionLag>,
    /// The number of records recently committed to the member's partitions.
    pub arrived: i64,
    pub read: i64,
}

impl MemberTile {
    pub fn is_lag_growing(&self) -> bool {
        self.reads.iter().any(|reads| reads.is_growing)
    }

    pub fn lag(&self) -> i64 {
        self.reads.iter().map(|reads| reads.lag).sum()
    }
}

/// A category by which members are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MemberCategory {
    /// Members with this number of partitions; 0 means idle.
    Partitions(usize),
    /// Members whose lag is growing.
    LagGrowing,
}

impl MemberCategory {
    pub fn includes(self, tile: &MemberTile) -> bool {
        match self {
            MemberCategory::Partitions(count) => tile.reads.len() == count,
            MemberCategory::LagGrowing => tile.is_lag_growing(),
        }
    }
}

/// A summary of the assignment that a group protocol produces: how many partitions the members get.
#[derive(Clone, Debug, PartialEq)]
pub struct AssignmentSummary {
    /// The protocols that produce this assignment.
    pub protocols: Vec<GroupProtocol>,
    pub is_this_run: bool,
    pub stopped: Option<TwinStopReason>,
    /// How far the twin run has been simulated, in percent.
    pub progress: u8,
    /// Whether all partitions have been assigned. Until then `member_counts` is not meaningful.
    pub is_settled: bool,
    /// The members counted by assignment size, as `(number of partitions, number of members with that many)`.
    pub member_counts: Vec<(usize, usize)>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct MembersInside {
    /// One tile per member, sorted by name.
    pub tiles: Vec<MemberTile>,
    pub partitions: usize,
    pub topics: usize,
    pub lag: i64,
    pub max_lag: i64,
    /// The number of members in each category.
    pub category_counts: Vec<(MemberCategory, usize)>,
    pub assignments: Vec<AssignmentSummary>,
}

/// The protocols to compare with `own`, the protocol that the group uses.
pub fn other_protocols(own: GroupProtocol) -> Vec<GroupProtocol> {
    let classic = Assignor::ALL.iter().map(|assignor| GroupProtocol::Classic(*assignor));
    classic.chain([GroupProtocol::Consumer(ServerAssignor::Uniform)]).filter(|other| *other != own).collect()
}

/// Builds the overview of a group's members at the playhead; `None` if the group never had members.
pub fn build_members_view(compared: &mut ProtocolComparison, lab: &Lab, group: &Rc<str>) -> Option<MembersInside> {
    compared.catch_up(lab, group);
    let world = lab.world();
    let own = GroupProtocol::for_group(world, group)?;
    let (arrived, read) = recent_counts(lab);
    let mut tiles: Vec<MemberTile> =
        members(world, group).filter_map(|member| tile(world, &compared.this_run.ownership, &member.name, &arrived, &read)).collect();
    tiles.sort_by_cached_key(|tile| natural_sort_key(&tile.name));
    let all = || tiles.iter().flat_map(|tile| &tile.reads);
    let partitions: BTreeSet<&TopicPartition> = all().map(|reads| &reads.partition).collect();
    let topics: BTreeSet<&str> = partitions.iter().map(|partition| &*partition.topic).collect();
    let mut glances: BTreeMap<MemberCategory, usize> = BTreeMap::new();
    glances.extend([(MemberCategory::Partitions(0), 0), (MemberCategory::LagGrowing, 0)]);
    for tile in tiles.iter().filter(|tile| tile.up) {
        *glances.entry(MemberCategory::Partitions(tile.reads.len())).or_default() += 1;
        *glances.entry(MemberCategory::LagGrowing).or_default() += usize::from(tile.is_lag_growing());
    }
    Some(MembersInside {
        partitions: partitions.len(),
        topics: topics.len(),
        lag: all().map(|reads| reads.lag).sum(),
        max_lag: all().map(|reads| reads.lag).max().unwrap_or(0),
        category_counts: glances.into_iter().collect(),
        assignments: assignment_summaries(compared, lab, group, own),
        tiles,
    })
}

/// A key for natural sort order: `w-9` comes before `w-10`.
fn natural_sort_key(name: &str) -> (String, u64) {
    let number = name.len() - name.bytes().rev().take_while(u8::is_ascii_digit).count();
    (name[..number].to_owned(), name[number..].parse().unwrap_or(0))
}

fn tile(world: &World, owned: &OwnershipHistory, name: &Rc<str>, arrived: &CommittedCounts, read: &ConsumedCounts) -> Option<MemberTile> {
    let node = world.client(name)?;
    let up = world.is_up(node);
    let client = &world.consumer(node)?.client;
    let mut tile = MemberTile { node, name: name.clone(), up, reads: Vec::new(), arrived: 0, read: 0 };
    for (partition, at) in client.positions().filter(|_| up && !owned.is_evicted(node)) {
        let PositionView { next, lag, .. } = position(world, partition, at.valid_offset());
        let arrived = arrived.get(partition).copied().unwrap_or(0);
        let read = read.get(&(node, partition)).copied().unwrap_or(0);
        tile.arrived += arrived;
        tile.read += read;
        tile.reads.push(PartitionLag { partition: partition.clone(), next, lag, is_growing: lag > MAX_NORMAL_LAG && arrived > read });
    }
    Some(tile)
}

type CommittedCounts<'a> = BTreeMap<&'a TopicPartition, i64>;
type ConsumedCounts<'a> = BTreeMap<(NodeId, &'a TopicPartition), i64>;

/// Counts the recently committed records per partition, and the recently read records per consumer.
fn recent_counts(lab: &Lab) -> (CommittedCounts<'_>, ConsumedCounts<'_>) {
    let (mut arrived, mut read) = (CommittedCounts::new(), ConsumedCounts::new());
    let since = lab.now() - LAG_WINDOW_DURATION;
    for entry in lab.facts().newest_first().take_while(|entry| entry.at > since) {
        match &entry.fact {
            Fact::HighWatermarkAdvanced { partition, from, to } => *arrived.entry(partition).or_default() += to - from,
            Fact::RecordsRead { partition, records, .. } => *read.entry((entry.node, partition)).or_default() += i64::from(*records),
            _ => {}
        }
    }
    (arrived, read)
}

/// Counts the members by their number of partitions. A member that left after a poll timeout counts as having no partitions, even though it
/// still holds its old assignment.
fn member_counts(world: &World, owned: &OwnershipHistory, group: &str) -> Vec<(usize, usize)> {
    let mut shares: SortedMap<usize, usize> = SortedMap::new();
    for member in members(world, group).filter(|member| world.client(&member.name).is_some_and(|node| world.is_up(node))) {
        let is_out = world.client(&member.name).is_some_and(|node| owned.is_evicted(node));
        *shares.entry(if is_out { 0 } else { member.client.positions().count() }).or_default() += 1;
    }
    shares.into_iter().collect()
}

fn assignment_summaries(compared: &ProtocolComparison, lab: &Lab, group: &str, own: GroupProtocol) -> Vec<AssignmentSummary> {
    let this = AssignmentSummary {
        protocols: vec![own],
        is_this_run: true,
        stopped: None,
        progress: 100,
        is_settled: compared.this_run.ownership.is_settled(lab.now()),
        member_counts: member_counts(lab.world(), &compared.this_run.ownership, group),
    };
    let mut all = vec![this];
    for protocol in other_protocols(own) {
        let Some((twin, owned, progress)) = compared.twin(lab, protocol) else { continue };
        let shares = if progress == 100 { member_counts(twin.lab.world(), owned, group) } else { Vec::new() };
        let is_settled = owned.is_settled(twin.lab.now());
        let one = AssignmentSummary {
            protocols: vec![protocol],
            is_this_run: false,
            stopped: twin.stopped.clone(),
            progress,
            is_settled,
            member_counts: shares,
        };
        let outcome = |one: &AssignmentSummary| (one.member_counts.clone(), one.stopped.clone(), one.progress, one.is_settled);
        let same = |other: &&mut AssignmentSummary| !other.is_this_run && outcome(other) == outcome(&one);
        match all.iter_mut().find(same) {
            Some(same) if progress == 100 => same.protocols.push(protocol),
            _ => all.push(one),
        }
    }
    all
}

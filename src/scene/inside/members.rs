//! An overview of a group's members: their partitions and lag, which are idle or falling behind, and how other assignors would have
//! assigned the same partitions.

use super::compared::Compared;
use super::ownership::Ownership;
use crate::kafka::clients::consumer::assignor::Assignor;
use crate::kafka::fact::Fact;
use crate::kafka::group::assignor::ServerAssignor;
use crate::kafka::record::TopicPartition;
use crate::lab::Lab;
use crate::lab::group_protocol::{GroupProtocol, members};
use crate::lab::twin::Stopped;
use crate::scene::read::position;
use crate::scene::view::PositionView;
use crate::sim::{Micros, NodeId, SECOND, SortedMap};
use crate::world::World;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The time window used to decide whether a lag is growing.
pub const LATELY: Micros = 5 * SECOND;
/// A lag of up to this many records is normal, because some records are always in flight.
const FEW: i64 = 5;

/// A partition in a member's tile.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reads {
    pub partition: TopicPartition,
    /// The next offset it will read, once it has a position.
    pub next: Option<i64>,
    pub lag: i64,
    /// Whether more records arrived recently than were read, and the lag is above the normal level.
    pub grows: bool,
}

/// A member, drawn as a tile.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tile {
    pub node: NodeId,
    pub name: Rc<str>,
    pub up: bool,
    pub reads: Vec<Reads>,
    /// The number of records recently committed to its partitions. `read` is the number that it read in the same time.
    pub arrived: i64,
    pub read: i64,
}

impl Tile {
    pub fn grows(&self) -> bool {
        self.reads.iter().any(|reads| reads.grows)
    }

    pub fn lag(&self) -> i64 {
        self.reads.iter().map(|reads| reads.lag).sum()
    }
}

/// A category by which members are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Glance {
    /// Members with this number of partitions; 0 means idle.
    Partitions(usize),
    /// Members whose lag is growing.
    Grows,
}

impl Glance {
    pub fn counts(self, tile: &Tile) -> bool {
        match self {
            Glance::Partitions(count) => tile.reads.len() == count,
            Glance::Grows => tile.grows(),
        }
    }
}

/// How a protocol distributes the partitions over the members.
#[derive(Clone, Debug, PartialEq)]
pub struct Dealt {
    /// The protocols that lead to this distribution.
    pub protocols: Vec<GroupProtocol>,
    pub is_this_run: bool,
    pub stopped: Option<Stopped>,
    /// The twin's progress in percent.
    pub progress: u8,
    /// Whether all partitions have been assigned. Until then `shares` is not meaningful.
    pub is_settled: bool,
    /// `(number of partitions, number of members that have that many)`.
    pub shares: Vec<(usize, usize)>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct MembersInside {
    /// In the order of their names.
    pub tiles: Vec<Tile>,
    pub partitions: usize,
    pub topics: usize,
    pub lag: i64,
    pub most_lag: i64,
    /// The number of members in each category.
    pub glances: Vec<(Glance, usize)>,
    pub dealt: Vec<Dealt>,
}

/// The protocols to compare with the group's `own`.
pub fn others(own: GroupProtocol) -> Vec<GroupProtocol> {
    let classic = Assignor::ALL.iter().map(|assignor| GroupProtocol::Classic(*assignor));
    classic.chain([GroupProtocol::Consumer(ServerAssignor::Uniform)]).filter(|other| *other != own).collect()
}

/// The members at the playhead; `None` if the group never had any.
pub fn read(compared: &mut Compared, lab: &Lab, group: &Rc<str>) -> Option<MembersInside> {
    compared.follow(lab, group);
    let world = lab.world();
    let own = GroupProtocol::of(world, group)?;
    let (arrived, read) = lately(lab);
    let mut tiles: Vec<Tile> =
        members(world, group).filter_map(|member| tile(world, &compared.this.owned, &member.name, &arrived, &read)).collect();
    tiles.sort_by_cached_key(|tile| natural(&tile.name));
    let all = || tiles.iter().flat_map(|tile| &tile.reads);
    let partitions: BTreeSet<&TopicPartition> = all().map(|reads| &reads.partition).collect();
    let topics: BTreeSet<&str> = partitions.iter().map(|partition| &*partition.topic).collect();
    let mut glances: BTreeMap<Glance, usize> = BTreeMap::from([(Glance::Partitions(0), 0), (Glance::Grows, 0)]);
    for tile in tiles.iter().filter(|tile| tile.up) {
        *glances.entry(Glance::Partitions(tile.reads.len())).or_default() += 1;
        *glances.entry(Glance::Grows).or_default() += usize::from(tile.grows());
    }
    Some(MembersInside {
        partitions: partitions.len(),
        topics: topics.len(),
        lag: all().map(|reads| reads.lag).sum(),
        most_lag: all().map(|reads| reads.lag).max().unwrap_or(0),
        glances: glances.into_iter().collect(),
        dealt: dealt(compared, lab, group, own),
        tiles,
    })
}

/// A key for natural sort order: `w-9` comes before `w-10`.
fn natural(name: &str) -> (String, u64) {
    let number = name.len() - name.bytes().rev().take_while(u8::is_ascii_digit).count();
    (name[..number].to_owned(), name[number..].parse().unwrap_or(0))
}

fn tile(world: &World, owned: &Ownership, name: &Rc<str>, arrived: &Arrived, read: &Read) -> Option<Tile> {
    let node = world.client(name)?;
    let up = world.is_up(node);
    let client = &world.consumer(node)?.client;
    let mut tile = Tile { node, name: name.clone(), up, reads: Vec::new(), arrived: 0, read: 0 };
    for (partition, at) in client.positions().filter(|_| up && !owned.is_out(node)) {
        let PositionView { next, lag, .. } = position(world, partition, at.known());
        let arrived = arrived.get(partition).copied().unwrap_or(0);
        let read = read.get(&(node, partition)).copied().unwrap_or(0);
        tile.arrived += arrived;
        tile.read += read;
        tile.reads.push(Reads { partition: partition.clone(), next, lag, grows: lag > FEW && arrived > read });
    }
    Some(tile)
}

type Arrived<'a> = BTreeMap<&'a TopicPartition, i64>;
type Read<'a> = BTreeMap<(NodeId, &'a TopicPartition), i64>;

/// How many records of each partition were committed recently, and how many each consumer read.
fn lately(lab: &Lab) -> (Arrived<'_>, Read<'_>) {
    let (mut arrived, mut read) = (Arrived::new(), Read::new());
    let since = lab.now() - LATELY;
    for entry in lab.facts().latest().take_while(|entry| entry.at > since) {
        match &entry.fact {
            Fact::HighWatermarkAdvanced { partition, from, to } => *arrived.entry(partition).or_default() += to - from,
            Fact::RecordsRead { partition, records, .. } => *read.entry((entry.node, partition)).or_default() += i64::from(*records),
            _ => {}
        }
    }
    (arrived, read)
}

/// Counts the members by their number of partitions. A member that left after a poll timeout counts as having none, although it still has
/// its old assignment.
fn shares(world: &World, owned: &Ownership, group: &str) -> Vec<(usize, usize)> {
    let mut shares: SortedMap<usize, usize> = SortedMap::new();
    for member in members(world, group).filter(|member| world.client(&member.name).is_some_and(|node| world.is_up(node))) {
        let is_out = world.client(&member.name).is_some_and(|node| owned.is_out(node));
        *shares.entry(if is_out { 0 } else { member.client.positions().count() }).or_default() += 1;
    }
    shares.into_iter().collect()
}

fn dealt(compared: &Compared, lab: &Lab, group: &str, own: GroupProtocol) -> Vec<Dealt> {
    let this = Dealt {
        protocols: vec![own],
        is_this_run: true,
        stopped: None,
        progress: 100,
        is_settled: compared.this.owned.is_settled(lab.now()),
        shares: shares(lab.world(), &compared.this.owned, group),
    };
    let mut all = vec![this];
    for protocol in others(own) {
        let Some((twin, owned, progress)) = compared.twin(lab, protocol) else { continue };
        let shares = if progress == 100 { shares(twin.lab.world(), owned, group) } else { Vec::new() };
        let is_settled = owned.is_settled(twin.lab.now());
        let one = Dealt { protocols: vec![protocol], is_this_run: false, stopped: twin.stopped.clone(), progress, is_settled, shares };
        let outcome = |one: &Dealt| (one.shares.clone(), one.stopped.clone(), one.progress, one.is_settled);
        let same = |other: &&mut Dealt| !other.is_this_run && outcome(other) == outcome(&one);
        match all.iter_mut().find(same) {
            Some(same) if progress == 100 => same.protocols.push(protocol),
            _ => all.push(one),
        }
    }
    all
}

//! The detail view of a group's latest rebalance: which members own and revoke which partitions, and how long they stop consuming. The view
//! compares this run with twin runs that use other protocols.

use super::compared::ProtocolComparison;
use super::ownership::OwnershipHistory;
use crate::judge::ClientStats;
use crate::kafka::clients::consumer::assignor::Assignor;
use crate::kafka::group::assignor::ServerAssignor;
use crate::kafka::record::TopicPartition;
use crate::lab::Lab;
use crate::lab::group_protocol::{GroupProtocol, is_member_of_client, members};
use crate::lab::twin::TwinStopReason;
use crate::lab::why::root_cause_time;
use crate::sim::{Micros, NodeId};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// With more partitions than this, partitions that have the same owner and history are drawn as one line.
const MAX_UNMERGED_PARTITIONS: usize = 12;
/// With more members than this, only members affected by the rebalance are shown.
const MAX_UNFILTERED_MEMBERS: usize = 6;
const MAX_SHOWN_MEMBERS: usize = 12;

/// A wait is ignored if it is no longer than `longest wait / NEGLIGIBLE_WAIT_DIVISOR`.
pub const NEGLIGIBLE_WAIT_DIVISOR: Micros = 20;

/// What a partition without a reader is waiting for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UnreadReason {
    /// This member must call `poll()` again.
    Poll(Rc<str>),
    /// The session of this dead member must expire.
    Session(Rc<str>),
    /// All members must rejoin.
    Joins,
    /// The partition will be assigned in a member's next heartbeat response. The value is that member's name, or `None` if the response has
    /// not arrived yet.
    Heartbeat(Option<Rc<str>>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SegmentKind {
    /// The partition's owner keeps it, or gets it back.
    Stays,
    /// The partition moves to another member.
    Moves,
    Unread(UnreadReason),
}

/// A period of time on a partition's line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LineSegment {
    pub from: Micros,
    pub to: Micros,
    pub bar: SegmentKind,
    /// The sequence number of the fact that assigned the partitions, or `None` in a twin run.
    pub fact: Option<u64>,
}

/// A line in the rebalance chart. It represents one or more partitions that a member owns or is about to receive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionLine {
    pub partitions: Vec<TopicPartition>,
    pub stretches: Vec<LineSegment>,
}

/// A member's row in the chart, with the lines of its partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberRow {
    pub node: NodeId,
    pub name: Rc<str>,
    /// The time at which the member joined, or `None` if it did not join during this rebalance.
    pub joined: Option<Micros>,
    /// The time at which the member's process ended.
    pub ended: Option<Micros>,
    pub lines: Vec<PartitionLine>,
    /// The periods in which the member did not call `poll()`.
    pub busy: Vec<(Micros, Micros)>,
    /// How long the member was without partitions after it revoked its previous assignment.
    pub stopped: Micros,
}

/// A partition moving between members. `from` and `to` are `(member index, line index)`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionHandover {
    pub at: Micros,
    pub from: (usize, usize),
    pub to: (usize, usize),
}

/// A member that joined in a rebalance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Newcomer {
    pub name: Rc<str>,
    /// How long after the start of the rebalance the member received its first partition and its last partition.
    pub reads: Option<(Micros, Micros)>,
}

/// The statistics of a rebalance. Waits that are far shorter than the longest wait are left out (see [`NEGLIGIBLE_WAIT_DIVISOR`]).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RebalanceStats {
    /// The members that had to stop reading, each with the duration of its stop, longest first.
    pub stopped: Vec<(Rc<str>, Micros)>,
    /// The number of partitions that were without a reader for a while.
    pub unread: usize,
    pub partitions: usize,
    pub longest: Micros,
    pub newcomers: Vec<Newcomer>,
    /// How long it took until every partition had a reader again, or `None` if some partition still has no reader.
    pub duration: Option<Micros>,
}

/// How the rebalance went with one protocol.
#[derive(Clone, Debug, PartialEq)]
pub struct ProtocolRebalance {
    pub protocol: GroupProtocol,
    pub is_this_run: bool,
    /// The reason why the twin run stopped early, if it did. A stopped twin has no statistics.
    pub stopped: Option<TwinStopReason>,
    /// How far the twin run has been simulated, in percent.
    pub progress: u8,
    pub members: Vec<MemberRow>,
    /// The number of members that are not shown.
    pub others: usize,
    pub handovers: Vec<PartitionHandover>,
    pub stats: RebalanceStats,
    /// The group's statistics over the whole run.
    pub tally: ClientStats,
}

#[derive(Clone, Debug, PartialEq)]
pub struct RebalanceInside {
    /// The time of the command or timer that started the rebalance.
    pub began: Micros,
    /// The start of the time axis, which ends at `to`.
    pub from: Micros,
    pub to: Micros,
    /// The results for the eager, cooperative and KIP-848 protocols, in that order.
    pub by_protocol: Vec<ProtocolRebalance>,
}

/// Returns three protocols to compare: one eager, one cooperative and one KIP-848. `own`, the run's protocol, is always one of the three.
fn compared_protocols(own: GroupProtocol) -> [GroupProtocol; 3] {
    let is_eager = !own.keeps_partitions();
    let is_modern = matches!(own, GroupProtocol::Consumer(_));
    [
        if is_eager { own } else { GroupProtocol::Classic(Assignor::Range) },
        GroupProtocol::Classic(Assignor::CooperativeSticky),
        if is_modern { own } else { GroupProtocol::Consumer(ServerAssignor::Uniform) },
    ]
}

/// The protocols to compare with `own`, the run's protocol. Each needs a twin run.
pub fn other_protocols(own: GroupProtocol) -> Vec<GroupProtocol> {
    compared_protocols(own).into_iter().filter(|way| *way != own).collect()
}

/// The latest rebalance before the playhead; `None` if the group never had one.
pub fn build_rebalance_view(compared: &mut ProtocolComparison, lab: &Lab, group: &Rc<str>) -> Option<RebalanceInside> {
    compared.catch_up(lab, group);
    let (world, now) = (lab.world(), lab.now());
    let own = GroupProtocol::for_group(world, group)?;
    let began = root_cause_time(lab, *compared.this_run.group_facts.numbers.get(compared.this_run.ownership.began?)?)?;
    let clients = members(world, group).filter_map(|member| Some((world.client(&member.name)?, member.name.clone())));
    let clients: Vec<(NodeId, Rc<str>)> = clients.collect();
    let all = compared.twins.iter().map(|(.., course)| &course.ownership).chain([&compared.this_run.ownership]);
    let ends = all.filter_map(last_change).fold(began, Micros::max);
    let length = (if compared.this_run.ownership.is_settled(now) { ends } else { now } - began).max(1);
    let (from, to) = (began - length / 12, (began + length + length / 6).min(now));
    let window = RebalanceWindow { from, began, now, to };
    let (tally, tallies) = compared.client_stats(lab, group);
    let lived = |protocol: GroupProtocol| {
        if protocol == own {
            let rows = window.rows(&compared.this_run.ownership, protocol, &clients, Some(&compared.this_run.group_facts.numbers));
            return ProtocolRebalance { is_this_run: true, tally: tally.clone(), ..rows };
        }
        let Some((twin, owned, progress)) = compared.twin(lab, protocol) else { return ProtocolRebalance::empty(protocol) };
        let rows = if progress == 100 { window.rows(owned, protocol, &clients, None) } else { ProtocolRebalance::empty(protocol) };
        let tally = tallies.iter().find(|(of, _)| *of == protocol).map(|(_, tally)| tally.clone()).unwrap_or_default();
        ProtocolRebalance { stopped: twin.stopped.clone(), progress, tally, ..rows }
    };
    Some(RebalanceInside { began, from, to, by_protocol: compared_protocols(own).into_iter().map(lived).collect() })
}

/// The last time at which any partition was assigned or revoked.
fn last_change(owned: &OwnershipHistory) -> Option<Micros> {
    owned.holdings.iter().flat_map(|held| [Some(held.from), held.to]).flatten().max()
}

impl ProtocolRebalance {
    fn empty(protocol: GroupProtocol) -> ProtocolRebalance {
        ProtocolRebalance {
            protocol,
            is_this_run: false,
            stopped: None,
            progress: 0,
            members: Vec::new(),
            others: 0,
            handovers: Vec::new(),
            stats: RebalanceStats::default(),
            tally: ClientStats::default(),
        }
    }
}

/// The time window of a rebalance. The statistics cover `began` (the start of the rebalance) to `now`. The chart covers `from` to `to`; it
/// starts slightly before `began` and may end before `now`.
#[derive(Clone, Copy, Debug)]
struct RebalanceWindow {
    from: Micros,
    began: Micros,
    now: Micros,
    to: Micros,
}

/// A partition's readers in the window, in order, as `(member, from, to, index of the assigning fact)`.
type Readers = Vec<(NodeId, Micros, Micros, usize)>;

impl RebalanceWindow {
    /// The readers of each of the group's partitions in the window.
    fn readers(&self, owned: &OwnershipHistory) -> BTreeMap<TopicPartition, Readers> {
        let mut readers: BTreeMap<TopicPartition, Readers> = BTreeMap::new();
        for held in &owned.holdings {
            let of_one = readers.entry(held.partition.clone()).or_default();
            // Keep at most one reader from before the rebalance: the last one. Drop that reader too if it had already been replaced when
            // the rebalance began.
            of_one.retain(|(_, _, to, _)| *to >= self.began || held.from > self.began);
            of_one.push((held.member, held.from, held.to.unwrap_or(self.now), held.fact));
        }
        let is_over = owned.is_settled(self.now);
        readers.retain(|_, readers| !is_over || readers.iter().any(|(_, _, to, _)| *to >= self.began));
        readers
    }

    /// The periods in which a partition has no reader, each with the next reader if there is one.
    fn gaps(&self, readers: &Readers) -> Vec<(Micros, Micros, Option<NodeId>)> {
        let mut gaps = Vec::new();
        let mut read_until = readers.first().map_or(self.began, |(_, _, to, _)| self.began.min(*to));
        for (member, from, to, _) in readers {
            if *from > read_until {
                gaps.push((read_until, *from, Some(*member)));
            }
            read_until = read_until.max(*to);
        }
        if read_until < self.now {
            gaps.push((read_until, self.now, None));
        }
        gaps
    }

    fn rows(
        &self,
        owned: &OwnershipHistory,
        protocol: GroupProtocol,
        clients: &[(NodeId, Rc<str>)],
        numbers: Option<&Vec<u64>>,
    ) -> ProtocolRebalance {
        let readers = self.readers(owned);
        let name = |node: NodeId| clients.iter().find(|(client, _)| *client == node).map_or_else(|| "?".into(), |(_, name)| name.clone());
        let number = |fact: usize| numbers?.get(fact).copied();
        let is_single = readers.len() <= MAX_UNMERGED_PARTITIONS;
        let mut rows: Vec<MemberRow> = clients.iter().map(|(node, name)| self.row(owned, *node, name)).collect();
        let mut handed: Vec<(TopicPartition, Micros, NodeId, NodeId)> = Vec::new();
        let mut figures = RebalanceStats { partitions: readers.len(), duration: Some(0), ..RebalanceStats::default() };
        let mut unread: Vec<Micros> = Vec::new();
        for (partition, readers) in &readers {
            let moves = readers.iter().any(|(member, ..)| *member != readers[0].0);
            let mut stretches: Vec<(NodeId, LineSegment)> = Vec::new();
            for (member, from, to, fact) in readers {
                let bar = if moves { SegmentKind::Moves } else { SegmentKind::Stays };
                stretches.push((*member, LineSegment { from: *from, to: *to, bar, fact: number(*fact) }));
            }
            for pair in readers.windows(2).filter(|pair| pair[0].0 != pair[1].0) {
                handed.push((partition.clone(), pair[0].2, pair[0].0, pair[1].0));
            }
            let gaps = self.gaps(readers);
            unread.extend(gaps.iter().map(|(from, to, _)| to - self.began.max(*from)).max());
            for (from, to, next) in gaps {
                figures.duration = figures.duration.filter(|_| next.is_some()).map(|over| over.max(to - self.began));
                let before = readers.iter().rev().find(|(_, _, until, _)| *until <= from);
                let Some(member) = next.or(before.map(|(member, ..)| *member)) else { continue };
                let waits = self.waits(owned, protocol, (from, to), before.map(|(member, ..)| *member), next, &name);
                let fact = readers.iter().find(|(_, since, ..)| *since == to).and_then(|(_, _, _, fact)| number(*fact));
                stretches.push((member, LineSegment { from, to, bar: SegmentKind::Unread(waits), fact }));
            }
            stretches.retain(|(_, stretch)| stretch.to >= self.from);
            stretches.sort_by_cached_key(|(_, stretch)| stretch.from);
            for row in &mut rows {
                let own: Vec<LineSegment> =
                    stretches.iter().filter(|(member, _)| *member == row.node).map(|(_, one)| one.clone()).collect();
                if own.is_empty() {
                    continue;
                }
                match row.lines.iter_mut().find(|line| !is_single && has_same_history(&line.stretches, &own)) {
                    Some(line) => line.partitions.push(partition.clone()),
                    None => row.lines.push(PartitionLine { partitions: vec![partition.clone()], stretches: own }),
                }
            }
        }
        for row in &mut rows {
            // A member's previous partitions come before those that it receives.
            row.lines.sort_by_cached_key(|line| line.stretches.first().map(|first| first.from > self.began));
        }
        figures.stopped = rows.iter().filter(|row| row.stopped > 0).map(|row| (row.name.clone(), row.stopped)).collect();
        figures.stopped.sort_by_cached_key(|(_, stopped)| -stopped);
        figures.longest = unread.iter().copied().max().unwrap_or(0);
        let least = figures.stopped.first().map_or(0, |(_, stopped)| *stopped).max(figures.longest) / NEGLIGIBLE_WAIT_DIVISOR;
        figures.unread = unread.iter().filter(|lasts| **lasts > least).count();
        figures.stopped.retain(|(_, stopped)| *stopped > least);
        let newcomers = rows.iter().filter(|row| row.joined.is_some());
        figures.newcomers = newcomers.map(|row| Newcomer { name: row.name.clone(), reads: self.first_read(owned, row.node) }).collect();
        let all = rows.len();
        let changes = |row: &MemberRow| {
            row.joined.is_some()
                || row.stopped > 0
                || row.lines.iter().flat_map(|line| &line.stretches).any(|one| one.bar != SegmentKind::Stays)
        };
        let is_there = |row: &MemberRow| !row.lines.is_empty() || row.ended.is_none_or(|ended| ended >= self.began);
        rows.retain(|row| is_there(row));
        let gone = all - rows.len();
        if rows.len() > MAX_UNFILTERED_MEMBERS {
            rows.retain(|row| changes(row));
            rows.truncate(MAX_SHOWN_MEMBERS);
        }
        let others = all - gone - rows.len();
        let place = |member: NodeId, partition: &TopicPartition| {
            let at = rows.iter().position(|row| row.node == member)?;
            Some((at, rows[at].lines.iter().position(|line| line.partitions.contains(partition))?))
        };
        let handover = |(partition, at, from, to): &(TopicPartition, Micros, NodeId, NodeId)| {
            Some(PartitionHandover { at: *at, from: place(*from, partition)?, to: place(*to, partition)? })
        };
        let mut handovers: Vec<PartitionHandover> =
            handed.iter().filter(|(_, at, ..)| (self.began..=self.to).contains(at)).filter_map(handover).collect();
        handovers.dedup();
        ProtocolRebalance { progress: 100, members: rows, others, handovers, stats: figures, ..ProtocolRebalance::empty(protocol) }
    }

    /// Builds a member's row, without its partition lines yet.
    fn row(&self, owned: &OwnershipHistory, node: NodeId, name: &Rc<str>) -> MemberRow {
        let busy = owned.busy.iter().filter(|busy| busy.member == node);
        let busy = busy.map(|busy| (busy.from, busy.to.unwrap_or(self.now))).filter(|(_, to)| *to >= self.began);
        let ended = owned.ended.iter().rev().find(|(member, _)| *member == node).map(|(_, at)| *at);
        let joined =
            owned.joined.iter().rev().find(|(member, at)| *at >= self.began && is_member_of_client(member, name)).map(|(_, at)| *at);
        let had =
            owned.holdings.iter().any(|held| held.member == node && held.from < self.began && held.to.is_none_or(|to| to >= self.began));
        MemberRow {
            node,
            name: name.clone(),
            // A member that was removed and rejoins isn't a newcomer.
            joined: joined.filter(|_| !had),
            ended,
            lines: Vec::new(),
            busy: busy.collect(),
            stopped: self.stopped(owned, node),
        }
    }

    /// How long a member had nothing to read: from revoking its last partition until its next assignment.
    fn stopped(&self, owned: &OwnershipHistory, node: NodeId) -> Micros {
        let held: Vec<_> = owned.holdings.iter().filter(|held| held.member == node).collect();
        let given_up: BTreeSet<Micros> = held.iter().filter_map(|held| held.to).filter(|to| *to >= self.began).collect();
        let reads_at = |at: Micros| held.iter().any(|held| held.from <= at && held.to.is_none_or(|to| to > at));
        let ended = |at: Micros| owned.ended.iter().any(|(member, ended)| *member == node && *ended == at);
        let stops = given_up.into_iter().filter(|at| !reads_at(*at) && !ended(*at));
        let told =
            |at: Micros| owned.assigned_at.iter().filter(|(member, _)| *member == node).map(|(_, told)| *told).find(|told| *told >= at);
        stops
            .map(|at| match told(at) {
                Some(told) => told - at,
                // A member without partitions in a stable group is idle, not stopped.
                None if owned.is_settled(self.now) && !owned.is_evicted(node) => 0,
                None => self.now - at,
            })
            .sum()
    }

    /// How long a new member waited for its first partition and for its last partition.
    fn first_read(&self, owned: &OwnershipHistory, node: NodeId) -> Option<(Micros, Micros)> {
        let held = owned.holdings.iter().filter(|held| held.member == node && held.from >= self.began).map(|held| held.from - self.began);
        held.clone().min().zip(held.max())
    }

    fn waits(
        &self,
        owned: &OwnershipHistory,
        protocol: GroupProtocol,
        (from, to): (Micros, Micros),
        before: Option<NodeId>,
        next: Option<NodeId>,
        name: &dyn Fn(NodeId) -> Rc<str>,
    ) -> UnreadReason {
        // The other members waited for the member that resumed polling last.
        let is_modern = matches!(protocol, GroupProtocol::Consumer(_));
        let silent = owned.busy.iter().filter(|busy| busy.from < to && busy.to.is_none_or(|until| until > from));
        let silent = silent.filter(|busy| !is_modern || next == Some(busy.member)).max_by_key(|busy| busy.to.unwrap_or(Micros::MAX));
        let died = before.filter(|before| owned.ended.iter().any(|(member, at)| member == before && *at == from));
        let expired = |node: &NodeId| {
            let name = name(*node);
            let mut expired = owned.expired.iter();
            expired.any(|(member, at)| (from..=to).contains(at) && is_member_of_client(member, &name)) || next.is_none()
        };
        // A member that left after a poll timeout gets the partition back with its next poll, unless another member takes it.
        let out = before.filter(|before| owned.overdue.contains(&(*before, from)) && next.is_none_or(|next| next == *before));
        match (died.filter(expired), silent, next) {
            (None, None, _) if out.is_some() => UnreadReason::Poll(out.map(name).unwrap_or_default()),
            (Some(dead), ..) => UnreadReason::Session(name(dead)),
            (None, Some(silent), _) => UnreadReason::Poll(name(silent.member)),
            (None, None, next) if is_modern => UnreadReason::Heartbeat(next.map(name)),
            _ => UnreadReason::Joins,
        }
    }
}

/// Whether two partitions of a member have the same ownership history.
fn has_same_history(one: &[LineSegment], other: &[LineSegment]) -> bool {
    one.len() == other.len() && one.iter().zip(other).all(|(one, other)| (one.from, one.to, &one.bar) == (other.from, other.to, &other.bar))
}

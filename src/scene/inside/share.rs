//! The detail view of a share group: which member holds each record's lock and for how long, and each record's delivery history.

use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::{Fact, ShareChange};
use crate::kafka::record::TopicPartition;
use crate::kafka::record::share::RecordState;
use crate::lab::Lab;
use crate::ledger::OffsetAndEpoch;
use crate::sim::{Micros, NodeId};
use crate::world::World;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::rc::Rc;

/// The maximum number of partitions shown.
const MAX_PARTITIONS: usize = 8;
/// The maximum number of member rows per partition.
const MAX_MEMBER_ROWS: usize = 6;
/// How many of the latest facts are searched for changes to records.
const MAX_SEARCHED_FACTS: u64 = 50_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareInside {
    pub group: Rc<str>,
    pub partitions: Vec<SharePartitionView>,
    /// The number of partitions that are not shown.
    pub others: usize,
    /// `share.delivery.count.limit`.
    pub delivery_limit: i32,
    /// `share.record.lock.duration.ms`.
    pub lock_duration: Micros,
    /// The group's dead-letter topic.
    pub dead_letters: Option<Rc<str>>,
    /// The record that is shown in detail.
    pub selected_record: Option<DeliveryHistory>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharePartitionView {
    pub partition: TopicPartition,
    pub leader: i32,
    pub cells: Vec<ShareCell>,
    pub older: bool,
    pub members: Vec<ShareMemberView>,
    /// The number of members that have no row, normally because they hold no records of this partition.
    pub idle: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShareCell {
    pub at: OffsetAndEpoch,
    /// The record's state. `None` if the group has not reached the record yet, or if the record precedes the group's starting offset.
    pub state: Option<RecordState>,
    /// How many times the record was delivered.
    pub deliveries: i32,
    /// Whether the record is in the dead-letter queue.
    pub is_dead_letter: bool,
}

/// A member, with the records of one partition that it has acquired.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareMemberView {
    pub node: NodeId,
    pub name: Rc<str>,
    /// Whether the member's application acknowledges each record explicitly. If not, the next `poll()` accepts the records.
    pub explicit: bool,
    pub holds: Vec<AcquiredRange>,
}

/// Consecutive acquired records whose locks expire together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AcquiredRange {
    pub first: i64,
    pub last: i64,
    /// The time until the lock expires.
    pub left: Micros,
}

/// The delivery history of one record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeliveryHistory {
    pub partition: TopicPartition,
    pub offset: i64,
    pub state: Option<RecordState>,
    pub deliveries: Vec<DeliveryAttempt>,
    /// The member that has acquired the record and must acknowledge it.
    pub holder: Option<LockHolder>,
    pub now: Micros,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeliveryAttempt {
    /// The member that received the record, or `None` if that member no longer exists.
    pub member: Option<Rc<str>>,
    pub number: i32,
    pub at: Micros,
    pub ended: Option<(Micros, ShareChange)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LockHolder {
    pub name: Rc<str>,
    /// Whether the member's application acknowledges each record explicitly. If not, the next `poll()` accepts the record.
    pub explicit: bool,
    /// The time until the lock expires.
    pub left: Micros,
}

/// A state change of a range of records in a share group.
struct RangeChange<'a> {
    at: Micros,
    partition: &'a TopicPartition,
    offsets: RangeInclusive<i64>,
    member: Option<&'a Rc<str>>,
    change: ShareChange,
}

/// The state changes of a group's records, oldest first.
fn changes<'a>(lab: &'a Lab, of: &str) -> Vec<RangeChange<'a>> {
    let facts = lab.facts();
    let change = |(_, entry): (u64, &'a Rc<TraceEntry>)| match &entry.fact {
        Fact::RecordsShared { group, partition, first_offset, last_offset, member, change } if **group == *of => {
            Some(RangeChange { at: entry.at, partition, offsets: *first_offset..=*last_offset, member: member.as_ref(), change: *change })
        }
        _ => None,
    };
    facts.since(facts.next_number().saturating_sub(MAX_SEARCHED_FACTS)).filter_map(change).collect()
}

/// Builds the detail view of a share group. `picked` is the record to show in detail, and `room` is the number of offsets that fit in a
/// row.
pub fn build_share_group_view(lab: &Lab, group: &Rc<str>, picked: Option<(&TopicPartition, i64)>, room: usize) -> Option<ShareInside> {
    let world = lab.world();
    let members: Vec<_> = world.share_consumers().filter(|(_, share)| share.group == *group).collect();
    let topics: BTreeSet<&Rc<str>> = members.iter().flat_map(|(_, share)| &share.topics).collect();
    let all: Vec<TopicPartition> = topics.into_iter().flat_map(|topic| world.partitions(topic)).collect();
    let past = changes(lab, group);
    let mut partitions: Vec<SharePartitionView> =
        all.iter().filter_map(|partition| read_partition(world, group, partition, &past, room)).collect();
    // If not all partitions fit, prefer the picked one, then those with records.
    let is_picked = |one: &SharePartitionView| picked.is_some_and(|(partition, _)| one.partition == *partition);
    partitions.sort_by_cached_key(|one| (!is_picked(one), one.cells.is_empty()));
    partitions.truncate(MAX_PARTITIONS);
    partitions.sort_by_cached_key(|one| all.iter().position(|partition| *partition == one.partition));
    let limits = world.brokers.values().find(|broker| world.is_up(NodeId(broker.id)))?.share_limits(group);
    let resource = crate::kafka::metadata::ConfigResource::Group(group.clone());
    let configs = world.metadata().and_then(|image| image.configs.get(&resource));
    let picked = picked.map(|(partition, offset)| (partition.clone(), offset)).or_else(|| most_delivered(&partitions));
    Some(ShareInside {
        group: group.clone(),
        others: all.len() - partitions.len(),
        delivery_limit: limits.max_deliveries,
        lock_duration: limits.lock_duration,
        dead_letters: configs.and_then(|configs| configs.get("errors.deadletterqueue.topic.name")).cloned(),
        selected_record: picked.and_then(|(partition, offset)| delivery_history(world, group, &partition, offset, &past, &partitions)),
        partitions,
    })
}

/// The record to show by default: prefers acquired records, then the highest delivery count.
fn most_delivered(partitions: &[SharePartitionView]) -> Option<(TopicPartition, i64)> {
    let cells = partitions.iter().flat_map(|one| one.cells.iter().map(move |cell| (&one.partition, cell)));
    let (partition, cell) = cells.max_by_key(|(_, cell)| (cell.state == Some(RecordState::Acquired), cell.deliveries))?;
    (cell.deliveries > 0).then(|| (partition.clone(), cell.at.offset))
}

fn read_partition(
    world: &World,
    group: &Rc<str>,
    partition: &TopicPartition,
    past: &[RangeChange],
    room: usize,
) -> Option<SharePartitionView> {
    let leader = world.metadata()?.partition(partition)?.leader;
    let log = &world.brokers.get(&leader).filter(|_| world.is_up(NodeId(leader)))?.replicas.get(partition)?.log;
    let shared = world.share_partition(group, partition);
    let known: BTreeMap<i64, (RecordState, i32)> = shared
        .into_iter()
        .flat_map(|shared| shared.records())
        .map(|record| (record.offset, (record.state, record.delivery_count)))
        .collect();
    let start = shared.filter(|shared| shared.is_loaded).map(|shared| shared.start_offset());
    // Keep the unfinished records visible, with a few earlier ones.
    let newest = (log.end_offset() - room as i64).max(0);
    let first = newest.min((start.unwrap_or(newest) - room as i64 / 4).max(0)).max(log.start_offset());
    let settled = latest_changes(past, partition);
    let cell = |(epoch, offset): (i32, i64)| {
        let (change, deliveries, is_dead_letter) = settled.get(&offset).copied().unwrap_or((None, 0, false));
        let told = || match change {
            Some(ShareChange::Accepted) => Some(RecordState::Acknowledged),
            Some(ShareChange::Rejected | ShareChange::Archived { .. }) => Some(RecordState::Archived),
            Some(_) => Some(RecordState::Available),
            None => start.filter(|start| offset >= *start).map(|_| RecordState::Available),
        };
        let (state, deliveries) =
            known.get(&offset).map_or_else(|| (told(), deliveries), |(state, deliveries)| (Some(*state), *deliveries));
        ShareCell { at: OffsetAndEpoch { epoch, offset }, state, deliveries, is_dead_letter }
    };
    let in_sight =
        log.batches(first, log.end_offset()).flat_map(|batch| batch.iter_from(first).map(|(offset, _)| (batch.leader_epoch, offset)));
    let cells: Vec<ShareCell> = in_sight.take(room).map(cell).collect();
    let mut held: BTreeMap<&Rc<str>, Vec<AcquiredRange>> = BTreeMap::new();
    for record in shared.into_iter().flat_map(|shared| shared.records()) {
        let Some((member, until)) = record.held else { continue };
        let (held, left) = (held.entry(member).or_default(), (until - world.now).max(0));
        match held.last_mut() {
            Some(last) if last.last + 1 == record.offset && last.left == left => last.last = record.offset,
            _ => held.push(AcquiredRange { first: record.offset, last: record.offset, left }),
        }
    }
    let of_group = world.share_consumers().filter(|(node, share)| share.group == *group && world.is_up(**node));
    let reads = of_group.filter(|(_, share)| share.client.assignment().contains(partition));
    let mut members: Vec<ShareMemberView> = reads
        .map(|(node, share)| ShareMemberView {
            node: *node,
            name: share.name.clone(),
            explicit: share.client.uses_explicit_acknowledgement(),
            holds: held.get(share.client.member_id()).cloned().unwrap_or_default(),
        })
        .collect();
    let all = members.len();
    if all > MAX_MEMBER_ROWS {
        members.retain(|member| !member.holds.is_empty());
        members.truncate(MAX_MEMBER_ROWS);
    }
    Some(SharePartitionView {
        partition: partition.clone(),
        leader,
        older: first > log.start_offset(),
        cells,
        idle: all - members.len(),
        members,
    })
}

/// For each offset: its last state change, its delivery count, and whether it is in the dead-letter queue.
fn latest_changes(past: &[RangeChange], partition: &TopicPartition) -> BTreeMap<i64, (Option<ShareChange>, i32, bool)> {
    let mut all: BTreeMap<i64, (Option<ShareChange>, i32, bool)> = BTreeMap::new();
    for one in past.iter().filter(|one| one.partition == partition) {
        for offset in one.offsets.clone() {
            let known = all.entry(offset).or_default();
            match one.change {
                ShareChange::Acquired { deliveries } => known.1 = deliveries,
                ShareChange::DeadLettered => known.2 = true,
                ShareChange::DeadLetterFailed => {}
                change => known.0 = Some(change),
            }
        }
    }
    all
}

fn delivery_history(
    world: &World,
    group: &Rc<str>,
    partition: &TopicPartition,
    offset: i64,
    past: &[RangeChange],
    partitions: &[SharePartitionView],
) -> Option<DeliveryHistory> {
    let cells = partitions.iter().filter(|one| one.partition == *partition).flat_map(|one| &one.cells);
    let state = cells.into_iter().find(|cell| cell.at.offset == offset)?.state;
    let name = |member: &Rc<str>| Some(world.share_consumer(world.share_member(member)?)?.name.clone());
    let mut deliveries: Vec<DeliveryAttempt> = Vec::new();
    for RangeChange { at, member, change, .. } in past.iter().filter(|one| one.partition == partition && one.offsets.contains(&offset)) {
        match (*change, deliveries.last_mut().filter(|last| last.ended.is_none())) {
            (ShareChange::Acquired { deliveries: number }, _) => {
                deliveries.push(DeliveryAttempt { member: member.and_then(name), number, at: *at, ended: None });
            }
            (ShareChange::Renewed | ShareChange::DeadLettered | ShareChange::DeadLetterFailed, _) | (_, None) => {}
            (change, Some(last)) => last.ended = Some((*at, change)),
        }
    }
    let held = world.share_partition(group, partition).and_then(|shared| shared.records().find(|record| record.offset == offset)?.held);
    let holder = held.and_then(|(member, until)| {
        let share = world.share_consumer(world.share_member(member)?)?;
        Some(LockHolder {
            name: share.name.clone(),
            explicit: share.client.uses_explicit_acknowledgement(),
            left: (until - world.now).max(0),
        })
    });
    Some(DeliveryHistory { partition: partition.clone(), offset, state, deliveries, holder, now: world.now })
}

//! Derives from a run's facts which member of a group owned which partition, and when.

use crate::cluster::trace::TraceEntry;
use crate::kafka::fact::Fact;
use crate::kafka::record::TopicPartition;
use crate::lab::Lab;
use crate::lab::group_protocol::{concerns_assignment, is_member_of_client};
use crate::scene::cursor::FactCursor;
use crate::sim::{Micros, NodeId, SECOND};
use std::collections::BTreeMap;
use std::rc::Rc;

/// The facts of a run about one group, up to the playhead.
#[derive(Clone, Debug, Default)]
pub struct GroupFacts {
    group: Option<Rc<str>>,
    cursor: FactCursor,
    pub facts: Vec<Rc<TraceEntry>>,
    /// For each entry of `facts`, its sequence number among all facts of the run.
    pub numbers: Vec<u64>,
}

impl GroupFacts {
    /// Updates the facts to match the playhead, whether it has moved forwards or backwards.
    pub fn update(&mut self, lab: &Lab, group: &Rc<str>) {
        let facts = lab.facts();
        if self.group.as_ref() != Some(group) || self.cursor.is_stale(facts) {
            *self = GroupFacts { group: Some(group.clone()), ..GroupFacts::default() };
        }
        for (number, entry) in self.cursor.read(facts).filter(|(_, entry)| concerns_assignment(lab.world(), group, entry)) {
            self.facts.push(entry.clone());
            self.numbers.push(number);
        }
    }
}

/// A period in which a member owned a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnershipPeriod {
    pub member: NodeId,
    pub partition: TopicPartition,
    pub from: Micros,
    /// The time at which the ownership ended, or `None` if the member still owns the partition.
    pub to: Option<Micros>,
    /// The index of the fact that assigned the partition.
    pub fact: usize,
}

/// A period in which a member does not call `poll()`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BusyPeriod {
    pub member: NodeId,
    pub from: Micros,
    pub to: Option<Micros>,
}

/// The time within which a stable group assigns all its partitions: two heartbeat intervals.
pub(super) const GROUP_SETTLE_DURATION: Micros = 10 * SECOND;

/// The history of a group's membership and partition ownership.
#[derive(Clone, Debug, Default)]
pub struct OwnershipHistory {
    /// The ownership periods, in the order in which they began.
    pub holdings: Vec<OwnershipPeriod>,
    pub busy: Vec<BusyPeriod>,
    /// The times at which members received an assignment, including empty assignments.
    pub assigned_at: Vec<(NodeId, Micros)>,
    /// The times at which the members' processes ended.
    pub ended: Vec<(NodeId, Micros)>,
    /// The id and join time of each member that joined.
    pub joined: Vec<(Rc<str>, Micros)>,
    /// Members that left because they did not poll in time.
    pub overdue: Vec<(NodeId, Micros)>,
    /// Members whose session expired.
    pub expired: Vec<(Rc<str>, Micros)>,
    /// The index of the fact that began the latest rebalance.
    pub began: Option<usize>,
    /// Maps each currently owned partition, with its owner, to the index of its ownership period in `holdings`.
    held: BTreeMap<(NodeId, TopicPartition), usize>,
    /// The current number of readers per partition. A partition that has never had a reader has no entry.
    readers: BTreeMap<TopicPartition, usize>,
    /// The time at which the coordinator last marked the group stable, or `None` during a rebalance.
    stable_since: Option<Micros>,
    /// Whether a consumer has died and the coordinator has not noticed yet.
    has_undetected_death: bool,
    /// The number of facts read so far.
    read: usize,
    last: Option<Rc<TraceEntry>>,
}

impl OwnershipHistory {
    /// Reads the facts up to `until`, starting over after a rewind. `name` returns the name of a client.
    pub fn update(&mut self, facts: &[Rc<TraceEntry>], until: Micros, name: &dyn Fn(NodeId) -> Rc<str>) {
        let is_known = |last: &Rc<TraceEntry>| last.at <= until && facts.get(self.read - 1).is_some_and(|entry| Rc::ptr_eq(entry, last));
        if !self.last.as_ref().is_none_or(is_known) {
            *self = OwnershipHistory::default();
        }
        for entry in facts.iter().skip(self.read).take_while(|entry| entry.at <= until) {
            self.add(entry, name);
            self.read += 1;
            self.last = Some(entry.clone());
        }
    }

    fn add(&mut self, entry: &TraceEntry, name: &dyn Fn(NodeId) -> Rc<str>) {
        let (at, node) = (entry.at, entry.node);
        let is_trouble = match entry.fact {
            Fact::MemberJoined { .. }
            | Fact::MemberLeft { .. }
            | Fact::RebalanceStarted { .. }
            | Fact::PartitionsRevoked { .. }
            | Fact::PollOverdue { .. } => true,
            Fact::Killed | Fact::Stopped => self.held.keys().any(|(member, _)| *member == node),
            _ => false,
        };
        // Some protocols need several rounds. All rounds count as one rebalance, until every partition has a reader again.
        if is_trouble && (self.began.is_none() || self.is_settled(at)) {
            self.began = Some(self.read);
        }
        match &entry.fact {
            Fact::PartitionsAssigned { partitions, .. } => {
                self.assigned_at.push((node, at));
                partitions.iter().for_each(|partition| self.hold(node, partition, at));
            }
            Fact::PartitionsRevoked { partitions, .. } => self.release(node, at, |partition| partitions.contains(partition)),
            // The consumer has left the group, even if it is still processing records.
            Fact::PollOverdue { .. } => {
                self.overdue.push((node, at));
                self.release(node, at, |_| true);
            }
            Fact::Killed | Fact::Stopped => {
                self.has_undetected_death |= entry.fact == Fact::Killed;
                self.release(node, at, |_| true);
                self.ended.push((node, at));
                self.end_busy(node, at);
            }
            Fact::MemberJoined { member, .. } => {
                self.stable_since = None;
                self.joined.push((member.clone(), at));
            }
            Fact::MemberLeft { member, expired, .. } => {
                (self.stable_since, self.has_undetected_death) = (None, false);
                if *expired {
                    self.expired.push((member.clone(), at));
                    let gone = self.held.keys().map(|(holder, _)| *holder).find(|holder| is_member_of_client(member, &name(*holder)));
                    if let Some(gone) = gone {
                        self.release(gone, at, |_| true);
                    }
                }
            }
            Fact::RebalanceStarted { .. } => self.stable_since = None,
            Fact::GroupStable { .. } => self.stable_since = Some(at),
            Fact::GroupEmpty { .. } => {
                self.stable_since = Some(at);
                self.readers.clear();
            }
            Fact::PollingStopped | Fact::Paused => self.busy.push(BusyPeriod { member: node, from: at, to: None }),
            Fact::PollingResumed | Fact::Resumed => self.end_busy(node, at),
            _ => {}
        }
    }

    fn hold(&mut self, member: NodeId, partition: &TopicPartition, from: Micros) {
        let key = (member, partition.clone());
        if !self.held.contains_key(&key) {
            self.held.insert(key, self.holdings.len());
            *self.readers.entry(partition.clone()).or_default() += 1;
            self.holdings.push(OwnershipPeriod { member, partition: partition.clone(), from, to: None, fact: self.read });
        }
    }

    fn release(&mut self, member: NodeId, at: Micros, which: impl Fn(&TopicPartition) -> bool) {
        let (holdings, readers) = (&mut self.holdings, &mut self.readers);
        self.held.retain(|(holder, partition), index| {
            let is_kept = *holder != member || !which(partition);
            if !is_kept {
                holdings.get_mut(*index).into_iter().for_each(|held| held.to = Some(at));
                readers.entry(partition.clone()).and_modify(|count| *count = count.saturating_sub(1));
            }
            is_kept
        });
    }

    fn end_busy(&mut self, member: NodeId, at: Micros) {
        self.busy.iter_mut().filter(|busy| busy.member == member && busy.to.is_none()).for_each(|busy| busy.to = Some(at));
    }

    /// Whether a member left because it did not poll in time, and has received no assignment since.
    pub fn is_evicted(&self, member: NodeId) -> bool {
        let latest = |list: &[(NodeId, Micros)]| list.iter().rev().find(|(node, _)| *node == member).map(|(_, at)| *at);
        latest(&self.overdue).is_some_and(|at| latest(&self.assigned_at).is_none_or(|told| told < at))
    }

    /// Whether the group is stable and every partition has a reader. A partition that stays unassigned for long enough is ignored, because
    /// its topic may have no subscribers left.
    pub fn is_settled(&self, now: Micros) -> bool {
        let is_read = || self.readers.values().all(|count| *count > 0);
        self.stable_since.is_some_and(|since| is_read() || (!self.has_undetected_death && now - since > GROUP_SETTLE_DURATION))
    }
}

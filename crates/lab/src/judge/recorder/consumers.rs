//! Records what consumers want, get and commit, and for which group.
//!
//! A real client reads for the group that has assigned it the partition. Without an assignment, it claims a group with a commit.

use super::Recorder;
use crate::judge::history::{Delivery, Group, Mover, Op};
use crate::kafka::errors::ErrorCode;
use crate::kafka::fact::Fact;
use crate::kafka::protocol::{Api, Isolation};
use crate::kafka::record::{TopicPartition, is_internal};
use crate::sim::NodeId;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

#[derive(Clone, Debug, Default)]
pub(super) struct Consumers {
    /// The group of each simulated consumer, and whether it begins at the start of a log.
    pub(super) simulated: BTreeMap<NodeId, (Option<Group>, bool)>,
    /// The groups that have assigned each partition to a real client, the latest last. Each has whether its member may still be there.
    pub(super) assignments: BTreeMap<(NodeId, TopicPartition), Vec<(Group, bool)>>,
    /// The number of the fact with which each client last began anew or got an assignment.
    terms: BTreeMap<NodeId, u64>,
    /// The real clients that have looked up a group's offsets.
    lookups: BTreeSet<(Group, NodeId)>,
    /// The partitions in which a consumer has taken a position since they were last assigned.
    positioned: BTreeSet<TopicPartition>,
    /// The offsets that operators have asked for.
    resets: BTreeSet<(Group, TopicPartition, i64)>,
    /// The groups whose latest member to go has left by itself, and those with a real member that has disconnected without leaving.
    left: BTreeSet<Group>,
    disconnected: BTreeSet<Group>,
}

impl Recorder {
    fn group_of(&self, partition: &TopicPartition) -> Option<Group> {
        let assigned = || Some(self.consumers.assignments.get(&(self.node(), partition.clone()))?.last()?.0.clone());
        if self.is_external() { assigned() } else { self.consumers.simulated.get(&self.node())?.0.clone() }
    }

    pub(super) fn want(&mut self, node: NodeId, group: Option<Group>, partitions: Option<Rc<[TopicPartition]>>) {
        let from_start = !self.external.contains(&node) && self.consumers.simulated.get(&node).is_some_and(|(_, from_start)| *from_start);
        self.add_for(node, Op::Want { group, partitions, from_start });
    }

    fn add_move(&mut self, group: Option<Group>, partition: &TopicPartition, offset: i64, by: Mover) {
        if !is_internal(&partition.topic) {
            let log = self.log(partition);
            self.add(Op::Move { group, log, offset, by });
        }
    }

    fn is_reset(&mut self, group: &Group, partition: &TopicPartition, offset: i64) -> bool {
        self.consumers.resets.remove(&(group.clone(), partition.clone(), offset))
    }

    pub(super) fn on_consumer_fact(&mut self, fact: &Fact) {
        let (node, number) = (self.node(), self.current.1);
        match fact {
            Fact::ConsumerStarted { group, assigned, resets_to_latest } => {
                let earlier = self.consumers.simulated.insert(node, (group.clone(), !resets_to_latest));
                earlier.into_iter().for_each(|(group, _)| self.want(node, group, Some([].into())));
                self.consumers.terms.insert(node, number);
                self.want(node, group.clone(), Some(assigned[..].into()));
            }
            Fact::Subscribed { group, topics } => {
                self.consumers.simulated.entry(node).or_default().0 = Some(group.clone());
                self.want(node, Some(group.clone()), Some(topics.iter().map(|topic| TopicPartition::new(topic, -1)).collect()));
            }
            Fact::Stopped if !self.is_external() => {
                let Some((group, _)) = self.consumers.simulated.get(&node).cloned() else { return };
                self.want(node, group, None);
            }
            Fact::PartitionsAssigned { group, partitions, .. } => {
                self.consumers.terms.insert(node, number);
                if self.is_external() {
                    for partition in partitions {
                        self.consumers.positioned.remove(partition);
                        let groups = self.consumers.assignments.entry((node, partition.clone())).or_default();
                        groups.retain(|(other, _)| other != group);
                        groups.push((group.clone(), true));
                    }
                    self.want(node, Some(group.clone()), Some(partitions[..].into()));
                }
            }
            Fact::RecordsRead { partition, topic_id, ranges, isolation, connection, .. } => {
                let groups = self.consumers.assignments.get(&(node, partition.clone())).into_iter().flatten();
                let delivery = Delivery {
                    ranges: ranges.clone(),
                    is_read_committed: *isolation == Isolation::LastStable,
                    is_acquisition: false,
                    term: self.consumers.terms.get(&node).copied().unwrap_or(0),
                    connection: *connection,
                    is_ambiguous: groups.filter(|(_, is_live)| *is_live).count() > 1,
                };
                let (group, log) = (self.group_of(partition), self.log_with_id(partition, *topic_id));
                self.add(Op::Deliver { group, log, delivery });
            }
            Fact::ShareRecordsDelivered { group, partition, ranges, end, isolation } => {
                let (log, is_read_committed) = (self.led_log(partition), *isolation == Isolation::LastStable);
                let delivery = Delivery {
                    ranges: ranges.clone(),
                    is_read_committed,
                    is_acquisition: true,
                    term: 0,
                    connection: None,
                    is_ambiguous: false,
                };
                self.add(Op::Deliver { group: Some(group.clone()), log, delivery });
                self.add(Op::Move { group: Some(group.clone()), log, offset: *end, by: Mover::Fetch { from: *end, is_read_committed } });
            }
            Fact::OffsetsSkipped { partition, from, to, isolation } => {
                let by = Mover::Fetch { from: *from, is_read_committed: *isolation == Isolation::LastStable };
                self.add_move(self.group_of(partition), partition, *to, by);
            }
            Fact::PositionReset { partition, offset } | Fact::ListedOffsetFetched { partition, offset } => {
                self.consumers.positioned.insert(partition.clone());
                // A real client reports a new position also for a seek.
                self.consumers.terms.extend((!self.is_external()).then_some((node, number)));
                self.add_move(self.group_of(partition), partition, *offset, Mover::Consumer);
            }
            Fact::SharePositionLoaded { group, partition, offset, .. } => {
                let by = if self.is_reset(group, partition, *offset) { Mover::Operator } else { Mover::Consumer };
                self.add_move(Some(group.clone()), partition, *offset, by);
            }
            Fact::ResetRequested { group, offsets } => {
                self.consumers.resets.extend(offsets.iter().map(|(partition, offset)| (group.clone(), partition.clone(), *offset)))
            }
            Fact::OffsetsLookedUp { group } => {
                self.consumers.lookups.insert((group.clone(), node));
                self.add(Op::Lookup { group: group.clone() });
            }
            Fact::FetchConnectionClosed { .. }
            | Fact::RequestFailed { request: Api::Fetch, error: Some(ErrorCode::OffsetOutOfRange), .. } => {
                self.consumers.terms.insert(node, number);
            }
            Fact::ReadsForGroup { group, partitions } if self.is_external() => partitions.iter().for_each(|it| self.claim(node, group, it)),
            Fact::OffsetsCommitted { group, offsets, producer_id } => {
                let decided = producer_id.and_then(|id| self.producers.decided.get(&id).copied());
                for (partition, offset) in offsets {
                    // The admin client of KafkaJS joins the group, and commits a negative offset for the start of the log without a fetch.
                    let is_reset = decided.is_none()
                        && (self.is_reset(group, partition, *offset) || (*offset < 0 && !self.consumers.positioned.contains(partition)));
                    let by = if is_reset { Mover::Operator } else { Mover::Commit(decided.map(|(_, transaction)| transaction)) };
                    // A transaction names no consumer. It is the one that has looked up the group's offsets, or has the producer's id.
                    let is_assigned =
                        self.consumers.assignments.iter().any(|((_, it), all)| it == partition && all.iter().any(|it| it.0 == *group));
                    let lookups = self.consumers.lookups.iter().filter(|(other, _)| other == group).map(|(_, client)| *client);
                    let clients = decided.filter(|_| !is_assigned).map(|(producer, _)| Vec::from_iter(lookups.chain([producer])));
                    clients.into_iter().flatten().for_each(|client| self.claim(client, group, partition));
                    self.add_move(Some(group.clone()), partition, *offset, by);
                }
            }
            Fact::MemberLeft { group, expired, stays_at_close, .. } => {
                _ = if *expired { self.consumers.left.remove(group) } else { self.consumers.left.insert(group.clone()) };
                if self.consumers.disconnected.remove(group) && *expired && !stays_at_close {
                    self.add(Op::Crash { group: group.clone() });
                }
            }
            Fact::Disconnected | Fact::Killed | Fact::ProcessKilled if self.is_external() => {
                self.consumers.terms.insert(node, number);
                for (group, is_live) in
                    self.consumers.assignments.iter_mut().filter(|((client, _), _)| *client == node).flat_map(|(_, it)| it)
                {
                    self.consumers.disconnected.extend(std::mem::take(is_live).then(|| group.clone()));
                }
            }
            Fact::GroupEmpty { group } | Fact::GroupDeleted { group } => {
                let is_deleted = matches!(fact, Fact::GroupDeleted { .. });
                // A member whose session has expired goes on until it learns of that.
                let is_over = self.consumers.left.remove(group) || is_deleted;
                let mut members = BTreeSet::new();
                for ((client, _), groups) in &mut self.consumers.assignments {
                    groups.iter_mut().filter(|(other, _)| other == group).for_each(|(_, is_live)| *is_live = false);
                    members.extend(groups.extract_if(.., |(other, _)| is_over && other == group).map(|_| *client));
                }
                members.into_iter().for_each(|member| self.want(member, Some(group.clone()), None));
                if is_deleted {
                    self.add(Op::Forget { group: group.clone() });
                }
            }
            _ => {}
        }
    }

    fn claim(&mut self, client: NodeId, group: &Group, partition: &TopicPartition) {
        if self.external.contains(&client) && !is_internal(&partition.topic) {
            let log = self.log(partition);
            self.add_for(client, Op::Claim { group: group.clone(), log });
        }
    }
}

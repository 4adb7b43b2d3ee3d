//! Determines how far a record has travelled from its producer towards its acknowledgement. The result depends only on the world, so the
//! caller can run a copy of the world to find out how long a stage of the journey will last.

use crate::kafka::errors::{ErrorCode, Exception};
use crate::kafka::protocol::{Request, Response};
use crate::kafka::record::{RecordBatch, RecordId, TopicPartition, is_internal};
use crate::ledger::{LedgerSend, OffsetAndEpoch, SendStatus};
use crate::scene::names::node_name;
use crate::sim::NodeId;
use crate::world::World;
use std::rc::Rc;

/// The record that the captions follow through the cluster. It is always a record sent by a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FollowedRecord {
    pub id: RecordId,
    pub key: Option<Rc<str>>,
}

/// Identifies the records that a caption is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JourneyRecords {
    Followed(FollowedRecord),
    /// Records that have no offset yet, identified only by their count.
    Count(usize),
    /// A record identified by its offset.
    At(i64),
}

/// One or more records, and the step of their journey that the scene shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Journey {
    pub records: JourneyRecords,
    pub partition: TopicPartition,
    /// The producer's name, or the consumer's name in [`JourneyStep::Reading`]. During replication, only the [`FollowedRecord`] has a
    /// client name; for other records it is empty.
    pub client: Rc<str>,
    pub step: JourneyStep,
}

/// How far a record has travelled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JourneyStep {
    /// A produce request is in flight. `leads` is false if the broker is no longer the leader and the producer doesn't know yet.
    Sending {
        to: i32,
        leads: bool,
        retried: bool,
    },
    /// A fetch response is carrying the record to a follower. `only` is that follower's id if it is the sole follower to have or receive
    /// the record so far. `waits` is true if the acknowledgement depends on replication.
    Copying {
        leader: i32,
        only: Option<i32>,
        waits: bool,
    },
    /// A fetch request is in flight, which tells the leader that the follower has the record.
    Confirming {
        leader: i32,
    },
    /// The produce response is in flight.
    Answering {
        broker: i32,
        error: ErrorCode,
    },
    /// A fetch response is in flight to a consumer.
    Reading {
        broker: i32,
    },
    /// The record is neither in flight nor blocked at this instant. `retried` is true if an earlier attempt failed.
    Pending {
        retried: bool,
    },
    Blocked(Obstacle),
    Acknowledged {
        position: Option<OffsetAndEpoch>,
        retried: bool,
    },
    /// The record was sent with acks=0, so no ack is expected.
    Unasked,
    Failed(Exception),
}

/// The reason why a record cannot be acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    NoLeader,
    /// The leader is down or paused.
    Leader(i32),
    /// The network link between the producer and this leader is cut.
    Link(i32),
    /// This ISR follower cannot fetch the record, because it is down, paused or cut off.
    Follower(i32),
    /// The ISR is smaller than `min.insync.replicas`.
    MinIsr {
        isr: usize,
        min: usize,
    },
}

impl JourneyStep {
    pub fn is_in_flight(&self) -> bool {
        matches!(
            self,
            JourneyStep::Sending { .. }
                | JourneyStep::Copying { .. }
                | JourneyStep::Confirming { .. }
                | JourneyStep::Answering { .. }
                | JourneyStep::Reading { .. }
        )
    }

    pub fn is_final(&self) -> bool {
        matches!(self, JourneyStep::Acknowledged { .. } | JourneyStep::Unasked | JourneyStep::Failed(_))
    }

    /// The order of precedence for captions. If several messages are in flight, the caption describes the one with the lowest rank.
    fn rank(&self) -> u8 {
        match self {
            JourneyStep::Answering { .. } => 0,
            JourneyStep::Sending { .. } => 1,
            JourneyStep::Copying { .. } => 2,
            JourneyStep::Confirming { .. } => 3,
            _ => 4,
        }
    }
}

impl Journey {
    /// Returns this journey updated to the state of `world`.
    pub fn refreshed(&self, world: &World) -> Option<Journey> {
        if let JourneyRecords::Followed(followed) = &self.records { followed_journey(world, followed) } else { most_notable_journey(world) }
    }
}

/// Returns the current journey of the followed record. Returns `None` if its producer is gone, or if the record was lost after being
/// acknowledged.
pub fn followed_journey(world: &World, followed: &FollowedRecord) -> Option<Journey> {
    let node = NodeId(followed.id.producer);
    let producer = world.producer(node).filter(|producer| world.is_up(node) && producer.client.has_sent(followed.id))?;
    let sent = world.ledger.recent_sends(node).rfind(|sent| sent.record == followed.id)?;
    let (retried, needs_all) = (producer.client.has_retried(followed.id), producer.client.config().acks == -1);
    let flying = in_flight(world, Some(sent)).map(|journey| match journey.step {
        JourneyStep::Sending { to, leads, .. } => JourneyStep::Sending { to, leads, retried },
        JourneyStep::Copying { leader, only, .. } => JourneyStep::Copying { leader, only, waits: needs_all },
        step => step,
    });
    let step = match sent.status {
        SendStatus::Acknowledged(position) if world.fate(&sent.partition, position).lost => return None,
        SendStatus::Acknowledged(position) => JourneyStep::Acknowledged { position: Some(position), retried },
        SendStatus::Failed { error } => JourneyStep::Failed(error),
        SendStatus::NoAckRequested => flying.filter(|step| matches!(step, JourneyStep::Sending { .. })).unwrap_or(JourneyStep::Unasked),
        SendStatus::Sent { .. } | SendStatus::Appended(_) => match (flying, obstacle(world, sent, needs_all)) {
            (Some(step @ JourneyStep::Answering { error: ErrorCode::None, .. }), _) => step,
            // Every retry fails for the same reason, so report the reason instead of each retry.
            (Some(_), Some(obstacle @ Obstacle::MinIsr { .. })) if retried => JourneyStep::Blocked(obstacle),
            (Some(step), _) => step,
            (None, Some(obstacle)) => JourneyStep::Blocked(obstacle),
            (None, None) => JourneyStep::Pending { retried },
        },
    };
    Some(Journey {
        records: JourneyRecords::Followed(followed.clone()),
        partition: sent.partition.clone(),
        client: producer.name.clone(),
        step,
    })
}

/// Finds the most notable in-flight message about any record, and returns that record's journey.
pub fn most_notable_journey(world: &World) -> Option<Journey> {
    in_flight(world, None)
}

fn obstacle(world: &World, sent: &LedgerSend, needs_all: bool) -> Option<Obstacle> {
    let registration = world.metadata()?.partition(&sent.partition)?;
    let (leader, isr) = (registration.leader, &registration.isr);
    let is_silent = |broker: i32| !world.is_up(NodeId(broker)) || world.is_paused(NodeId(broker));
    let is_cut = |node: i32| world.network.link(NodeId(node), NodeId(leader)).cut || world.network.link(NodeId(leader), NodeId(node)).cut;
    let min = world.required_isr_size(&sent.partition.topic, registration.replicas.len());
    if leader < 0 {
        Some(Obstacle::NoLeader)
    } else if is_silent(leader) {
        Some(Obstacle::Leader(leader))
    } else if is_cut(sent.record.producer) {
        Some(Obstacle::Link(leader))
    } else if needs_all && isr.len() < min {
        Some(Obstacle::MinIsr { isr: isr.len(), min })
    } else {
        let position = sent.appended.filter(|position| needs_all && !world.ledger.is_committed(&sent.partition, *position))?;
        let state = world.brokers.get(&leader)?.replicas.get(&sent.partition)?.leader_state()?;
        let is_unconfirmed = |id: i32| state.followers.get(&id).is_some_and(|follower| follower.log_end_offset <= position.offset);
        let follower = isr.iter().copied().find(|id| *id != leader && (is_silent(*id) || is_cut(*id)) && is_unconfirmed(*id));
        follower.filter(|_| has_offset(world, leader, &sent.partition, position.offset)).map(Obstacle::Follower)
    }
}

/// Whether a broker's log reaches beyond an offset.
fn has_offset(world: &World, broker: i32, partition: &TopicPartition, offset: i64) -> bool {
    world.brokers.get(&broker).and_then(|broker| broker.log(partition)).is_some_and(|log| log.end_offset() > offset)
}

/// The most notable message in flight that concerns `sent`, or any record if `sent` is `None`.
fn in_flight(world: &World, sent: Option<&LedgerSend>) -> Option<Journey> {
    let is_wanted = |partition: &TopicPartition| sent.map_or(!is_internal(&partition.topic), |sent| sent.partition == *partition);
    let carries = |batch: &RecordBatch| sent.is_none_or(|sent| batch.records.simulated().iter().any(|(_, r)| r.id == Some(sent.record)));
    let leads = |broker: NodeId, partition: &TopicPartition| {
        world.is_up(broker) && world.metadata().and_then(|image| image.partition(partition)).is_some_and(|of| of.leader == broker.0)
    };
    let mut found: Vec<(Journey, NodeId)> = Vec::new();
    for (flight, request, response) in world.messages().filter(|(flight, ..)| !flight.held && world.network.is_receiver_open(flight)) {
        let (from, to) = (flight.from, flight.to);
        let mut add = |partition: &TopicPartition, records: JourneyRecords, client: Option<NodeId>, step: JourneyStep| {
            let client = client.map(|client| node_name(world, client)).unwrap_or_default();
            found.push((Journey { records, partition: partition.clone(), client, step }, to));
        };
        match (request, response) {
            (Request::Produce { batches, .. }, _) => {
                for (partition, batch) in batches.iter().filter(|(partition, batch)| is_wanted(partition) && carries(batch)) {
                    let records = JourneyRecords::Count(batch.records.len());
                    match response {
                        None if world.is_up(to) => {
                            add(
                                partition,
                                records,
                                Some(from),
                                JourneyStep::Sending { to: to.0, leads: leads(to, partition), retried: false },
                            );
                        }
                        Some(Response::Produce(answers)) => {
                            if let Some(produced) = answers.iter().find(|produced| produced.partition == *partition) {
                                add(partition, records, Some(to), JourneyStep::Answering { broker: from.0, error: produced.error });
                            }
                        }
                        _ => {}
                    }
                }
            }
            (Request::Fetch(fetch), Some(Response::Fetch(fetched))) if world.is_up(to) => {
                for fetched in fetched.iter().filter(|fetched| is_wanted(&fetched.partition) && !super::flight::is_bulk(fetched)) {
                    let (partition, Some(batch)) = (&fetched.partition, fetched.batches.iter().find(|batch| carries(batch))) else {
                        continue;
                    };
                    // A batch may begin before the fetch offset.
                    let asked = fetch.partitions.iter().find(|of| of.partition == *partition).map_or(0, |of| of.fetch_offset);
                    let records = JourneyRecords::At(batch.base_offset.max(asked));
                    if fetch.replica.is_some() && leads(from, partition) {
                        add(partition, records, None, JourneyStep::Copying { leader: from.0, only: Some(to.0), waits: false });
                    } else if fetch.replica.is_none() && sent.is_none() {
                        add(partition, records, Some(to), JourneyStep::Reading { broker: from.0 });
                    }
                }
            }
            (Request::Fetch(fetch), None) if fetch.replica.is_some() && world.is_up(from) => {
                for asked in fetch.partitions.iter().filter(|asked| is_wanted(&asked.partition) && leads(to, &asked.partition)) {
                    let Some(replica) = world.brokers.get(&to.0).and_then(|leader| leader.replicas.get(&asked.partition)) else { continue };
                    let offset = sent.map_or(Some(asked.fetch_offset - 1), |sent| Some(sent.appended?.offset));
                    let confirmed = replica.high_watermark..asked.fetch_offset.min(replica.log.end_offset());
                    if let Some(offset) = offset.filter(|offset| confirmed.contains(offset)) {
                        add(&asked.partition, JourneyRecords::At(offset), None, JourneyStep::Confirming { leader: to.0 });
                    }
                }
            }
            _ => {}
        }
    }
    let (mut journey, to) = found.iter().min_by_key(|(journey, _)| journey.step.rank())?.clone();
    if let (JourneyStep::Copying { leader, only, .. }, JourneyRecords::At(offset)) = (&mut journey.step, &journey.records) {
        let partition = &journey.partition;
        let is_sent_to = |id: i32| found.iter().any(|(other, to)| to.0 == id && other.partition == *partition && other.step.rank() == 2);
        let copies = |id: &i32| ![*leader, to.0].contains(id) && (is_sent_to(*id) || has_offset(world, *id, partition, *offset));
        if world.brokers.keys().any(copies) {
            *only = None;
        }
    }
    Some(journey)
}

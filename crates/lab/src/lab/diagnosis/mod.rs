//! Names the cause of a wait or a loss: the state or the setting that an operator would have to change.
//!
//! The cause of a wait is found by following what the client depends on: its coordinator or the leader, then the state of that broker's
//! partition, then the controllers. The cause of a loss is found by following the copies of the record.

mod loss;
mod remedy;
mod wait;

pub use remedy::Remedy;
pub(crate) use remedy::is_out_of_sync;
pub use wait::replication_setting;

use crate::judge::{ClientImpactReport, ClientReport, ClientWait, Harm, ReportedClient, Witness};
use crate::kafka::record::TopicPartition;
use crate::lab::Lab;
use crate::sim::{Micros, SECOND};
use crate::world::World;
use std::borrow::Borrow;
use std::rc::Rc;

/// A shorter wait is no outage, and gets no cause.
pub(crate) const MIN_OUTAGE_DURATION: Micros = SECOND;
/// At how many instants a wait of a recorded run is examined.
const SAMPLE_COUNT: Micros = 7;

/// Why a client waited, or why a record was lost. A partition of an internal topic stands for the coordinator that depends on it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cause {
    // ---- the state of a partition
    /// All replicas are on brokers that have failed. `rack` is set if there are several, and one rack has them all.
    ReplicasDown {
        partition: TopicPartition,
        brokers: Vec<i32>,
        rack: Option<Rc<str>>,
    },
    /// The replicas that are left were not in sync, so none of them may lead.
    InSyncReplicasDown {
        partition: TopicPartition,
        behind: Vec<i32>,
    },
    BelowMinIsr {
        partition: TopicPartition,
        in_sync: usize,
        replicas: usize,
        min: usize,
    },
    /// A failed broker stays the leader, or stays in the ISR, until its session has expired. `setting` is the name of that timeout.
    Failover {
        setting: &'static str,
        timeout: Micros,
    },
    /// A running follower does not fetch, and stays in the ISR for `timeout`.
    LaggingFollower {
        partition: TopicPartition,
        broker: i32,
        timeout: Micros,
    },
    /// Too few controllers are left to change a leader or an ISR. `voters` is 0 if ZooKeeper is down.
    NoQuorum {
        running: usize,
        voters: usize,
    },
    /// Kafka can't create a topic, because `setting` asks for more replicas than there are brokers.
    NotCreated {
        topic: Rc<str>,
        setting: &'static str,
        replicas: usize,
        brokers: usize,
    },
    /// The topic does not exist, and `auto.create.topics.enable` is off.
    UnknownTopic {
        topic: Rc<str>,
    },
    SlowDisk {
        broker: i32,
    },
    // ---- the way from a client to a broker
    /// The link is cut, slow or lossy.
    BadLink {
        client: Rc<str>,
        broker: i32,
    },
    /// The client waits for a broker that has failed without closing its connections.
    SilentBroker {
        broker: i32,
    },
    // ---- a client and its group
    /// The client is down or paused, or its application does not poll.
    IdleClient {
        client: Rc<str>,
    },
    NoMember {
        group: Rc<str>,
    },
    /// A member that is down or paused keeps its partitions until its session expires.
    MemberSession {
        group: Rc<str>,
        member: Rc<str>,
    },
    Rebalance {
        group: Rc<str>,
    },
    /// The consumer has not learned of the partition yet.
    UnknownPartition {
        client: Rc<str>,
        partition: TopicPartition,
    },
    OpenTransaction {
        partition: TopicPartition,
    },
    // ---- losses
    /// The record was acknowledged before it was replicated (`acks=1`).
    EarlyAck {
        partition: TopicPartition,
    },
    /// Someone has deleted a segment file of the partition on this broker.
    SegmentDeleted {
        partition: TopicPartition,
        broker: i32,
    },
    /// The record was sent with `acks=0`.
    NoAck,
    /// A replica that lacked the record became the leader. `is_enabled` says whether `unclean.leader.election.enable` allowed that.
    UncleanElection {
        partition: TopicPartition,
        broker: i32,
        is_enabled: bool,
    },
    /// The brokers that had the record lost it, with their disks or else with their power. `replicas` counts the other ones too.
    CopiesDestroyed {
        partition: TopicPartition,
        brokers: Vec<i32>,
        replicas: usize,
        is_disk_lost: bool,
    },
    /// The controllers have lost the topic.
    MetadataLost {
        topic: Rc<str>,
    },
}

/// Who waits for what.
#[derive(Clone, Copy, Debug)]
pub struct Waiter<'a> {
    /// `None` stands for any client of the partition.
    pub client: Option<&'a ReportedClient>,
    /// `None` for a commit, or if the producer has not learned the partitions of its topic.
    pub partition: Option<&'a TopicPartition>,
}

impl Cause {
    /// Whether even a well-configured cluster has this cause.
    pub fn is_routine(&self) -> bool {
        matches!(self, Cause::Failover { .. })
    }

    /// What held a client longest. `worlds` are evenly spaced instants of its wait.
    pub fn of_long_wait(waiter: Waiter, worlds: impl Iterator<Item = impl Borrow<World>>) -> Option<Cause> {
        let causes = Vec::from_iter(worlds.filter_map(|world| Cause::of_wait(world.borrow(), waiter)));
        causes.iter().max_by_key(|cause| causes.iter().filter(|other| other == cause).count()).cloned()
    }
}

impl Lab {
    /// What held a client longest between two instants of the run.
    pub fn cause_of_wait(&self, waiter: Waiter, from: Micros, to: Micros) -> Option<Cause> {
        let mut lab = self.clone();
        let worlds = (0..SAMPLE_COUNT).map(|sample| {
            lab.seek(from + (to - from) * (2 * sample + 1) / (2 * SAMPLE_COUNT));
            lab.world().clone()
        });
        Cause::of_long_wait(waiter, worlds)
    }

    /// What held a client longest during a wait of its report.
    pub fn cause_of_stall(&self, client: &ReportedClient, wait: &ClientWait) -> Option<Cause> {
        self.cause_of_wait(Waiter { client: Some(client), partition: wait.partition.as_ref() }, wait.from, wait.to)
    }

    /// The different causes of the first loss and of the longest outages in a report on the run.
    pub fn causes_in(&self, report: &ClientImpactReport) -> Vec<Cause> {
        let losses = [Harm::Lost, Harm::MissingWithoutAck].map(|harm| self.cause_of_harm(harm, report.witness(harm)?));
        let waits = report.longest_outages().into_iter().map(|(client, wait)| self.cause_of_stall(client, wait));
        let all = Vec::from_iter(losses.into_iter().chain(waits).flatten());
        all.iter().enumerate().filter(|(at, cause)| !all[..*at].contains(cause)).map(|(_, cause)| cause.clone()).collect()
    }

    /// The cause of a harm of the run, if that is a wait, a write that failed while it waited, or a loss.
    pub fn cause_of_harm(&self, harm: Harm, witness: &Witness) -> Option<Cause> {
        let waiter = Waiter { client: witness.client.as_ref(), partition: witness.partition.as_ref() };
        match harm {
            Harm::WriteDelay | Harm::CommitDelay | Harm::ReadDelay | Harm::Offline => self.cause_of_wait(waiter, witness.from, witness.to),
            Harm::WriteFailed | Harm::TransactionFailed => self.cause_of_wait(waiter, witness.to - 1, witness.to - 1),
            Harm::Lost | Harm::LostAfterRead => {
                let facts = self.all_facts().iter().map(|entry| &**entry);
                Cause::of_loss(&self.world_at_end(), facts, waiter.partition?, witness.position?)
            }
            Harm::MissingWithoutAck => Some(Cause::NoAck),
            _ => None,
        }
    }
}

impl ClientImpactReport {
    /// The longest wait for an ack, for a commit and for a read, each with its client, as far as they are outages.
    pub fn longest_outages(&self) -> Vec<(&ReportedClient, &ClientWait)> {
        let longest = |kind: usize| {
            let waits = self.top_level_clients().filter_map(|ClientReport { client, tally, .. }| {
                Some((client, [&tally.longest_ack_wait, &tally.longest_commit_wait, &tally.unread][kind].as_ref()?))
            });
            waits.max_by_key(|(_, wait)| wait.duration()).filter(|(_, wait)| wait.duration() >= MIN_OUTAGE_DURATION)
        };
        (0..3).filter_map(longest).collect()
    }
}

//! The values the page draws. They implement `PartialEq`, so a panel re-renders only when what it shows has changed.

use crate::kafka::broker::traffic::Forecast;
use crate::kafka::clients::library::Library;
use crate::kafka::clients::producer::TransactionStatus;
use crate::kafka::clients::producer::partitioner::KeyHash;
use crate::kafka::controller::quorum::QuorumRole;
use crate::kafka::fact::Recovery;
use crate::kafka::group::state::GroupState;
use crate::kafka::record::{BatchKind, RecordId, Topic, TopicPartition};
use crate::ledger::OffsetAndEpoch;
use crate::sim::{Micros, NodeId};
use std::rc::Rc;

/// A controller of the quorum, or ZooKeeper in a ZooKeeper cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControllerView {
    pub id: i32,
    pub up: bool,
    pub paused: bool,
    /// Whether this is the active controller. False for a deposed leader that still has the role `Leader` because it has not learned of its
    /// successor.
    pub active: bool,
    pub role: QuorumRole,
    /// The latest quorum epoch that this controller knows.
    pub epoch: i32,
    /// The quorum leader in `epoch`, if this controller knows it.
    pub leader: Option<i32>,
    /// The candidate that this controller voted for in `epoch`.
    pub voted: Option<i32>,
    /// The last offset in this controller's metadata log.
    pub metadata_offset: i64,
    /// This controller's high watermark for the metadata log.
    pub high_watermark: i64,
    /// The id of the broker that ZooKeeper lists as the controller, or -1 if there is none. `None` for a KRaft controller.
    pub zookeeper: Option<i32>,
    pub rack: Option<Rc<str>>,
    /// The broker in whose process this controller runs, if it is part of a combined node.
    pub combined_with: Option<i32>,
}

impl ControllerView {
    pub fn name(&self) -> Rc<str> {
        match self.zookeeper {
            Some(_) => "ZooKeeper".into(),
            None => format!("controller-{}", self.id).into(),
        }
    }
}

/// What a broker is doing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokerStatus {
    Alive,
    /// Registering, or catching up with the metadata log.
    Starting,
    /// Running, but fenced by the controller.
    Fenced,
    Paused,
    /// Handing its leaderships over (controlled shutdown).
    Stopping,
    Down,
}

/// A broker, drawn as a row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerView {
    pub id: i32,
    /// The broker's listener port, or `None` if the port that external clients used is no longer known.
    pub port: Option<u16>,
    pub state: BrokerStatus,
    /// Whether the controller has fenced the broker, regardless of whether the broker is running. A stopped broker without a registration
    /// counts as fenced, because the controller is not waiting for it either.
    pub fenced: bool,
    /// Whether this broker is the controller of a ZooKeeper cluster.
    pub controller: bool,
    /// The controller that runs in this broker's process, if it is a combined node.
    pub combined_with: Option<i32>,
    pub rack: Option<Rc<str>>,
    /// The partitions that this broker leads, excluding those of internal topics.
    pub leads: Vec<TopicPartition>,
    /// The time since the broker's last heartbeat, in 40ths of the session timeout, or `None` if the broker has no session.
    pub session: Option<u8>,
    /// The latency added to each of the broker's disk writes.
    pub disk_latency: Micros,
    /// How much of its fullest log directory is in use, in percent. `None` if the disk has no limit.
    pub disk_use: Option<u8>,
}

/// A topic, drawn as neighbouring columns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicColumnsView {
    pub name: Topic,
    pub replication_factor: i32,
    pub min_insync_replicas: i32,
    /// Whether the scene draws the topic's columns. Counters and captions also cover the other topics.
    pub is_in_view: bool,
    pub partitions: Vec<PartitionView>,
}

/// A partition, drawn as a column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionView {
    pub partition: TopicPartition,
    /// The leader according to the controller; `None` when the partition is offline.
    pub leader: Option<i32>,
    pub leader_epoch: i32,
    pub partition_epoch: i32,
    /// The in-sync replicas, in the order of `replicas`.
    pub isr: Vec<i32>,
    /// The replicas in assignment order, so the preferred leader comes first.
    pub replicas: Vec<i32>,
    /// The eligible leader replicas (KIP-966).
    pub elr: Vec<i32>,
    /// The last known leader, which is recorded once the ISR and the ELR are both empty.
    pub last_known_elr: Vec<i32>,
    /// Replicas added by a reassignment.
    pub adding: Vec<i32>,
    /// Replicas removed by a reassignment.
    pub removing: Vec<i32>,
    /// Whether the ISR is smaller than `min.insync.replicas`.
    pub under_min_isr: bool,
    /// The counters in the top bar that count this partition.
    pub counted_in: Vec<HealthCounter>,
    pub logs: Vec<Rc<ReplicaView>>,
}

impl PartitionView {
    pub fn is_under_replicated(&self) -> bool {
        self.isr.len() < self.replicas.len()
    }

    /// The replicas that may win a clean election (ISR and ELR). If there are none, returns the last known leader.
    pub fn eligible_leaders(&self) -> Vec<i32> {
        let elr = self.elr.iter().filter(|id| !self.isr.contains(id));
        let eligible: Vec<i32> = self.isr.iter().chain(elr).copied().collect();
        if eligible.is_empty() { self.last_known_elr.clone() } else { eligible }
    }

    pub fn replica_on(&self, broker: i32) -> Option<&Rc<ReplicaView>> {
        self.logs.iter().find(|l| l.broker == broker)
    }

    /// The offset shown in the first slot of the replica on `broker`.
    pub fn base_offset_on(&self, broker: i32) -> i64 {
        self.replica_on(broker).map_or(0, |log| log.base)
    }
}

/// A replica's role, as it is drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DisplayedRole {
    Leader,
    Follower,
    /// The replica was the leader when its broker stopped.
    WasLeader,
    /// The replica was a follower when its broker stopped.
    WasFollower,
    /// The broker is running but has not received its role yet.
    Unknown,
}

/// A replica's status in the controller's metadata for the partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaListing {
    InIsr,
    InElr,
    /// The replica is the last known leader, and the ISR and the ELR are empty.
    LastKnown,
    /// Being added by a reassignment.
    Adding,
    Out,
}

/// Why a record is highlighted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CellMark {
    /// The record is acknowledged, and is either selected or the subject of the caption.
    Safe,
    /// Just truncated.
    Truncated,
}

/// A record in a replica's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CellView {
    pub offset: i64,
    /// The record's leader epoch, or -1 for a truncated record that was never acknowledged.
    pub leader_epoch: i32,
    /// The id under which a producer sent the record, used to trace it through the cluster.
    pub record: Option<RecordId>,
    pub key: Option<Rc<str>>,
    pub value: Option<Rc<str>>,
    /// Distinguishes data records from COMMIT and ABORT markers.
    pub kind: BatchKind,
    /// Whether the record is not committed yet.
    pub pending: bool,
    /// Whether the user sent the record manually.
    pub is_manual: bool,
    pub mark: Option<CellMark>,
}

/// A replica's log, drawn where its broker's row crosses its partition's column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaView {
    pub broker: i32,
    pub partition: TopicPartition,
    pub role: DisplayedRole,
    /// Whether the replica is a follower that asks a running leader for records, and can reach it.
    pub is_fetching: bool,
    pub leader_epoch: i32,
    /// Whether the controller lists this replica in the ISR.
    pub in_isr: bool,
    pub listing: ReplicaListing,
    pub start_offset: i64,
    /// The log end offset (LEO).
    pub end_offset: i64,
    /// The high watermark as this replica knows it.
    pub high_watermark: i64,
    /// Leader epochs with their start offsets.
    pub epochs: Vec<(i32, i64)>,
    /// The offset shown in the first slot. All replicas use the same value, except a replica whose log ends before the visible range.
    pub base: i64,
    /// How far this log is behind the leader's, in offsets. Set only if the log ends before the visible offset range, and 0 otherwise.
    pub behind: i64,
    /// The records from `base` on, ascending; compaction leaves gaps.
    pub cells: Vec<CellView>,
    /// Whether the log has records before `base`.
    pub has_older_records: bool,
    /// The progress of a follower that has been far behind for a while.
    pub copy: Option<CopyView>,
    /// The offsets on which an application is stuck, if this is the leader.
    pub failing: Vec<i64>,
}

/// How far a follower has got in copying its leader's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CopyView {
    pub percent: u8,
    pub forecast: Forecast,
}

/// The latest record on which an application has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailureView {
    pub partition: TopicPartition,
    pub offset: i64,
    pub attempts: u32,
    pub recovery: Recovery,
}

impl ReplicaView {
    /// Whether the replica's broker is down, so that only the contents of its disk are shown.
    pub fn is_frozen(&self) -> bool {
        matches!(self.role, DisplayedRole::WasLeader | DisplayedRole::WasFollower)
    }
}

/// The outcome of a record that a producer sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OutcomeView {
    /// The record is in flight to the leader. `retried` is true if an earlier attempt failed.
    Sent {
        partition: TopicPartition,
        retried: bool,
    },
    /// Appended by the leader, which has not answered yet.
    Waiting {
        partition: TopicPartition,
        offset: i64,
    },
    Acknowledged {
        partition: TopicPartition,
        offset: Option<i64>,
    },
    /// The record was sent with acks=0, so no ack is expected. `offset` is set if a leader appended the record. `gone` is true if the
    /// record is neither in a leader's log nor in flight.
    Unasked {
        partition: TopicPartition,
        offset: Option<i64>,
        gone: bool,
    },
    /// The producer gave up; `error` is Kafka's name for the error.
    Failed {
        partition: Option<TopicPartition>,
        error: Rc<str>,
    },
    /// The connection closed before a response arrived. The client library's name for this error is unknown.
    Unanswered {
        partition: TopicPartition,
    },
    /// The record was acknowledged, but its transaction was aborted.
    Aborted {
        partition: TopicPartition,
        offset: Option<i64>,
    },
    /// Acknowledged, and later lost from the log.
    Lost {
        partition: TopicPartition,
        offset: Option<i64>,
    },
}

impl OutcomeView {
    /// The record's partition, if one was chosen.
    pub fn partition(&self) -> Option<&TopicPartition> {
        match self {
            OutcomeView::Sent { partition, .. }
            | OutcomeView::Waiting { partition, .. }
            | OutcomeView::Acknowledged { partition, .. }
            | OutcomeView::Unasked { partition, .. }
            | OutcomeView::Unanswered { partition }
            | OutcomeView::Aborted { partition, .. }
            | OutcomeView::Lost { partition, .. } => Some(partition),
            OutcomeView::Failed { partition, .. } => partition.as_ref(),
        }
    }
}

/// A producer's steady send rate: `count` records in each interval of length `per`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RateView {
    pub count: u32,
    pub per: Micros,
}

/// A producer, drawn as a card on the left.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProducerView {
    pub node: NodeId,
    pub name: Rc<str>,
    /// `acks` as configured: `all`, `1` or `0`.
    pub acks: Rc<str>,
    /// The hash function that the producer applies to keys.
    pub key_hash: KeyHash,
    /// Whether it uses the round-robin partitioner, which ignores keys.
    pub is_round_robin: bool,
    /// The status of the producer's transaction, or `None` if it has no `transactional.id`.
    pub transaction: Option<TransactionStatus>,
    pub up: bool,
    pub paused: bool,
    /// The outcomes of the producer's last three records, newest last.
    pub outcomes: Vec<(RecordId, OutcomeView)>,
    /// The number of records that have no outcome yet.
    pub pending: usize,
    pub rate: Option<RateView>,
    /// The terminal whose tool this producer is.
    pub terminal: Option<u8>,
}

/// The outcome of an external client's latest write to a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WriteView {
    pub client: NodeId,
    /// The position of the write's last record, if a leader has appended it.
    pub position: Option<OffsetAndEpoch>,
    pub outcome: OutcomeView,
}

impl WriteView {
    pub fn is_problem(&self) -> bool {
        !matches!(self.outcome, OutcomeView::Acknowledged { .. } | OutcomeView::Unasked { .. } | OutcomeView::Sent { retried: false, .. })
    }
}

/// The ack status of an external client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AckView {
    /// The client has received no ack, and none is overdue.
    None,
    /// The time since the last ack.
    Last(Micros),
    /// How long the client has been waiting without receiving any ack.
    Missing(Micros),
}

/// What an external client is doing. Lists of clients are sorted in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Activity {
    /// The client is waiting for an overdue ack.
    NoAck,
    Writing,
    Reading,
    /// The client is connected, but neither writes nor reads records.
    Idle,
    Ended,
}

/// An external client in the list of its application.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientView {
    pub node: NodeId,
    pub name: Rc<str>,
    pub activity: Activity,
}

/// The external clients whose names say that they belong together ([`super::names`]).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApplicationView {
    pub name: Rc<str>,
    /// The clients, active ones first.
    pub clients: Vec<ClientView>,
}

/// A card on the left. It stands for those external clients of one application that produce, or that neither produce nor consume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutsideView {
    /// The client that a click on the card selects: one that is waiting for an ack, or else the first active one.
    pub node: NodeId,
    pub name: Rc<str>,
    /// The other clients that the card stands for.
    pub others: Vec<NodeId>,
    pub application: Rc<ApplicationView>,
    /// The client library; `None` if the client doesn't report it.
    pub library: Option<Library>,
    pub up: bool,
    pub paused: bool,
    pub ack: AckView,
    /// The latest write to each partition, problems first.
    pub writes: Vec<WriteView>,
}

/// How an external client's request failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RequestFailure {
    /// An error, under the name that the client's own log uses.
    Error(Rc<str>),
    /// The connection closed. The client library's name for this error is unknown.
    Ended,
}

/// A partition that a consumer reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PositionView {
    pub partition: TopicPartition,
    /// The next offset that the consumer will read, or `None` if it has no position yet.
    pub next: Option<i64>,
    /// The number of records between `next` and the partition's high watermark.
    pub lag: i64,
    /// Whether an external consumer without a group has stopped fetching the partition. It then has no lag.
    pub has_stopped: bool,
    /// Why the last fetch failed, if it did. Known only for external clients.
    pub failed: Option<RequestFailure>,
}

/// A consumer, drawn as a card on the right.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumerView {
    pub node: NodeId,
    pub name: Rc<str>,
    /// Whether this consumer is an external client. The simulation sees only the requests of such a client.
    pub is_outside: bool,
    /// How many group members this card represents: external clients can share a client id.
    pub members: usize,
    /// The client library, if this is an external client that reports it.
    pub library: Option<Library>,
    pub up: bool,
    pub paused: bool,
    /// Whether the consumer's application is calling `poll()`.
    pub polling: bool,
    /// Whether a rebalance is waiting for this consumer to join.
    pub missing: bool,
    pub positions: Vec<PositionView>,
    pub received: u64,
    /// How many share group records are waiting for this consumer's explicit acknowledgement.
    pub unanswered: usize,
    /// The value of the last record that the consumer got, if the scene shows the text of records.
    pub last_value: Option<Rc<str>>,
    pub failure: Option<FailureView>,
}

impl ConsumerView {
    /// The sum of the lags in all partitions.
    pub fn lag(&self) -> i64 {
        self.positions.iter().map(|position| position.lag).sum()
    }

    /// The partitions that the consumer is reading, by topic.
    pub fn partitions_by_topic(&self) -> Vec<(&Topic, Vec<i32>)> {
        let mut topics: Vec<(&Topic, Vec<i32>)> = Vec::new();
        for PositionView { partition, .. } in self.positions.iter().filter(|position| !position.has_stopped) {
            match topics.last_mut() {
                Some((topic, numbers)) if **topic == partition.topic => numbers.push(partition.partition),
                _ => topics.push((&partition.topic, vec![partition.partition])),
            }
        }
        topics
    }
}

/// A consumer group, drawn as a dashed box around its members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupView {
    pub name: Rc<str>,
    /// The group's state, or `None` if no coordinator has loaded the group.
    pub state: Option<GroupState>,
    pub generation: i32,
    pub coordinator: Option<i32>,
    pub members: Vec<ConsumerView>,
    /// The members a rebalance is waiting for.
    pub missing: Vec<Rc<str>>,
    /// The number of records that the group has not read yet. Computed only for a group without members, and 0 otherwise.
    pub unread: i64,
}

impl GroupView {
    pub fn is_rebalancing(&self) -> bool {
        matches!(self.state, Some(GroupState::PreparingRebalance | GroupState::CompletingRebalance))
    }
}

/// One direction of a network link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkDirection {
    pub cut: bool,
    pub latency: Micros,
    /// The packet loss rate: `loss.0` out of every `loss.1` packets are lost.
    pub loss: (u32, u32),
}

/// A network link, drawn as a line between two nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinkView {
    /// The first node of the pair. Clients are ordered before brokers, brokers before controllers, and brokers among themselves by id.
    pub from: NodeId,
    pub to: NodeId,
    pub forward: LinkDirection,
    pub backward: LinkDirection,
    /// Whether the link's settings differ from the defaults.
    pub changed: bool,
    /// Whether either node is down.
    pub is_down: bool,
}

/// A counter in the top bar.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HealthCounter {
    UnderReplicated,
    Offline,
    UnderMinIsr,
    /// Acknowledged records that were lost.
    LostAfterAck,
    /// The unread records of consumers that do not keep up.
    Lag,
}

/// A group, or a consumer without a group, that does not keep up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LaggingReader {
    pub name: Rc<str>,
    /// The consumer, or `None` if the reader is a group.
    pub consumer: Option<NodeId>,
    pub lag: i64,
}

/// The counters in the top bar.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HealthCounts {
    pub under_replicated: usize,
    pub offline: usize,
    pub under_min_isr: usize,
    /// Acknowledged records that were lost.
    pub lost_after_ack: usize,
    /// The total lag of [`ClusterView::lagging`].
    pub lag: usize,
}

/// Everything on the stage except the messages in flight.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterView {
    pub controllers: Vec<ControllerView>,
    pub brokers: Vec<BrokerView>,
    /// The topics, except internal ones.
    pub topics: Vec<TopicColumnsView>,
    /// Whether there are too many topics to draw all of them with their names, so that the user can pick the topics in view.
    pub has_topic_picker: bool,
    /// Whether records are labelled with their values, and not with their offsets.
    pub shows_text: bool,
    /// Whether a terminal or a question takes the lower part of the stage.
    pub is_above_panel: bool,
    pub producers: Vec<Rc<ProducerView>>,
    /// All external clients, by application. Active applications come first.
    pub applications: Vec<Rc<ApplicationView>>,
    /// The cards on the left for external clients, active ones first.
    pub outside: Vec<Rc<OutsideView>>,
    /// The number of further cards that didn't fit into `outside`.
    pub more_outside: usize,
    /// The groups, in the order in which their first members were created.
    pub groups: Vec<Rc<GroupView>>,
    /// Consumers without a group.
    pub ungrouped: Vec<ConsumerView>,
    pub links: Vec<LinkView>,
    pub lagging: Vec<LaggingReader>,
    pub health: HealthCounts,
}

impl ClusterView {
    /// Whether every health counter is 0 and no fault is in effect. Faults are checked separately, because the counters stay at 0 until the
    /// controller notices a fault.
    pub fn is_healthy(&self) -> bool {
        self.health == HealthCounts::default()
            && self.brokers.iter().all(|broker| broker.state == BrokerStatus::Alive && broker.disk_latency == 0)
            && self.controllers.iter().all(|controller| controller.up && !controller.paused)
            && !self.links.iter().any(|link| link.changed)
    }

    pub fn partitions(&self) -> impl Iterator<Item = &PartitionView> {
        self.topics.iter().flat_map(|t| &t.partitions)
    }

    pub fn topics_in_view(&self) -> impl Iterator<Item = &TopicColumnsView> {
        self.topics.iter().filter(|topic| topic.is_in_view)
    }

    /// The partitions that the scene draws, from left to right.
    pub fn columns(&self) -> impl Iterator<Item = &PartitionView> {
        self.topics_in_view().flat_map(|topic| &topic.partitions)
    }

    pub fn partition(&self, partition: &TopicPartition) -> Option<&PartitionView> {
        self.partitions().find(|p| p.partition == *partition)
    }

    pub fn broker(&self, id: i32) -> Option<&BrokerView> {
        self.brokers.iter().find(|b| b.id == id)
    }

    /// All consumers, members of groups first.
    pub fn consumers(&self) -> impl Iterator<Item = &ConsumerView> {
        self.groups.iter().flat_map(|g| &g.members).chain(&self.ungrouped)
    }

    pub fn consumer(&self, node: NodeId) -> Option<&ConsumerView> {
        self.consumers().find(|c| c.node == node)
    }

    /// Whether the compact cards of consumers name their topics. Partition numbers alone are ambiguous if a consumer reads several topics.
    /// They are also not enough for an external consumer, whose subscription the user has not chosen on this page.
    pub fn names_consumed_topics(&self) -> bool {
        self.topics.len() > 1 && self.consumers().any(|consumer| consumer.is_outside || consumer.partitions_by_topic().len() > 1)
    }

    pub fn producer(&self, node: NodeId) -> Option<&Rc<ProducerView>> {
        self.producers.iter().find(|p| p.node == node)
    }

    /// All external clients, including those without a card.
    pub fn outside_clients(&self) -> impl Iterator<Item = &ClientView> {
        self.applications.iter().flat_map(|application| &application.clients)
    }

    pub fn outside_client(&self, node: NodeId) -> Option<&ClientView> {
        self.outside_clients().find(|client| client.node == node)
    }

    /// The producers, the external clients and the consumers with their names, each once.
    pub fn clients(&self) -> impl Iterator<Item = (NodeId, &Rc<str>)> {
        let producers = self.producers.iter().map(|producer| (producer.node, &producer.name));
        let consumers = self.consumers().filter(|consumer| !consumer.is_outside).map(|consumer| (consumer.node, &consumer.name));
        producers.chain(self.outside_clients().map(|client| (client.node, &client.name))).chain(consumers)
    }

    pub fn client_name(&self, node: NodeId) -> Option<&Rc<str>> {
        self.clients().find(|(client, _)| *client == node).map(|(_, name)| name)
    }

    /// Whether any external client is shown.
    pub fn has_outside_clients(&self) -> bool {
        !self.applications.is_empty()
    }

    /// Whether any client on the scene produces records.
    pub fn has_writer(&self) -> bool {
        !self.producers.is_empty() || self.outside.iter().any(|outside| outside.up && !outside.writes.is_empty())
    }
}

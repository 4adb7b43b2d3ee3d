//! The cluster and its clients: nodes, the network between them and an event queue. It takes commands and emits facts.
//!
//! The cluster keeps no history and no command output. The observers of a `World` track those.

pub mod apply;
mod client;
mod disk;
mod fault;
mod fill;
mod health;
mod late_requests;
mod links;
mod metadata_loss;
mod node;
mod outside;
pub(crate) mod pending;
mod process;
mod roles;
mod service;
mod settings;
mod state;
mod step;
pub mod trace;
mod uneven;

use crate::cluster::trace::{TraceCause, TraceEntry};
use crate::kafka::broker::{Broker, LogConfig};
use crate::kafka::clients::admin::AdminClient;
use crate::kafka::config::{Config, Scope};
use crate::kafka::controller::Controller;
use crate::kafka::effect::{Effect, Incoming};
use crate::kafka::errors::ErrorCode;
use crate::kafka::group::partition_for;
use crate::kafka::log::Log;
use crate::kafka::metadata::MetadataImage;
use crate::kafka::metadata::registration::NO_LEADER;
use crate::kafka::protocol::{Request, Response};
use crate::kafka::record::{OFFSETS_TOPIC, TopicId, TopicPartition, is_internal};
use crate::kafka::share::partition::SharePartition;
use crate::kafka::timer::Timer;
use crate::kafka::zookeeper::ZooKeeper;
pub use crate::language::command::FIRST_CONTROLLER;
use crate::language::command::{Configs, NewCluster, NodeName, Outside};
use crate::sim::network::{Flight, FlightBody, Network, NetworkDelivery, NetworkEvent};
use crate::sim::queue::Queue;
use crate::sim::rng::Rng;
use crate::sim::{EPOCH, Micros, NodeId, Origin, SortedMap};
pub(crate) use client::RateStream;
pub use client::{ClientNode, ConsumerNode, ProducerNode, ShareNode};
pub use fault::MessageFaultCommands;
use metadata_loss::CommittedMetadata;
use node::NodeKind;
pub(crate) use outside::Prerequisite;
pub use outside::{OutsideFailure, OutsideNode, OutsideReply, OutsideWrite, OutsideWriteResult};
pub(crate) use process::ZK_BROKER_LOAD_DELAY;
use serde::{Deserialize, Serialize};
pub use service::{Service, Services};
use std::collections::BTreeSet;
use std::rc::Rc;

/// The admin client's node.
pub const ADMIN: NodeId = NodeId(-3);
/// The node id of the first client. Further clients are numbered in the order in which they are declared.
pub const FIRST_CLIENT: i32 = 10_001;

#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize)]
pub(crate) enum Event {
    Network(NetworkEvent),
    Timer {
        node: NodeId,
        process: u64,
        timer: Timer,
        origin: Origin,
    },
    Rate {
        node: NodeId,
        number: u64,
        origin: Origin,
    },
    /// A server that was started has finished booting, or an instance of a service is due to restart.
    Start {
        node: NodeId,
        origin: Origin,
    },
    /// A wake-up call that makes the observers check pending and deferred commands. It has no effect on the cluster.
    Alarm {
        origin: Origin,
    },
}

/// An input that is queued until a paused process resumes. The actions of a paused external client are queued in the same way.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum DeferredInput {
    Delivery(Origin, NetworkDelivery<Request, Response>),
    Timer(Origin, Timer),
    Network(NetworkEvent),
    Outside(Origin, Outside),
    /// A request that the process must reject with this error.
    Refusal(Origin, Incoming, ErrorCode),
}

/// The state of a node's operating system process.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(crate) struct Process {
    pub(crate) up: bool,
    number: u64,
    rng: Rng,
    deferred: Vec<DeferredInput>,
}

/// A cluster with its clients at one instant.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Cluster {
    /// The current simulated time, in microseconds since 1970.
    pub now: Micros,
    /// How many events have been handled.
    pub step: u64,
    /// How many events had been handled before the clock reached `now`.
    steps_before_now: u64,
    /// The seed of all random number generators.
    pub(crate) seed: u64,
    /// The command that created the cluster.
    pub created: Option<NewCluster>,
    pub controllers: SortedMap<i32, Controller>,
    /// Set once a controller has lost its disk.
    committed_metadata: Option<CommittedMetadata>,
    pub zookeeper: Option<ZooKeeper>,
    pub brokers: SortedMap<i32, Broker>,
    pub clients: SortedMap<NodeId, ClientNode>,
    pub network: Network<Request, Response>,
    /// How many facts have been emitted.
    pub fact_count: u64,
    /// How many records of streams were not sent, because their producer held too many already.
    pub(crate) omitted_stream_records: u64,
    /// The links that were healed or on which a request was struck, each with the end of that fault. A backoff can last much longer.
    pub(crate) disturbed_links: SortedMap<(NodeId, NodeId), Micros>,
    requested_removals: late_requests::RequestedRemovals,
    /// The facts that have not been passed to the observers yet.
    #[serde(skip)]
    unreported_facts: Vec<TraceEntry>,
    pub(crate) admin: AdminClient,
    config: Config,
    /// Per-node configurations, for the nodes that were started with their own settings.
    node_configs: SortedMap<NodeId, Config>,
    processes: SortedMap<NodeId, Process>,
    paused: BTreeSet<NodeId>,
    names: SortedMap<Rc<str>, NodeId>,
    /// The number of each producer's next record. Numbering continues if the producer is reopened.
    next_records: SortedMap<NodeId, u32>,
    queue: Queue<Event>,
    /// The open external connections, each with its client and its broker.
    connections: SortedMap<u64, (NodeId, NodeId)>,
    /// The replies to external clients from the current step or command.
    #[serde(skip)]
    pub(crate) replies: Vec<OutsideReply>,
    /// The connections that could not be established in the current step, each as (client, server). The terminal's tools print these.
    #[serde(skip)]
    pub(crate) failed_connects: Vec<(NodeId, NodeId)>,
    network_rng: Rng,
    next_call: u64,
    next_client: i32,
    next_process: u64,
    cause: TraceCause,
    /// The origin of the input that is being handled.
    origin: Origin,
    #[serde(skip)]
    buffer: Vec<Effect>,
    pub services: Services,
}

impl Default for Cluster {
    /// A cluster before the command that creates it.
    fn default() -> Self {
        Cluster {
            now: EPOCH,
            step: 0,
            steps_before_now: 0,
            seed: 0,
            created: None,
            controllers: SortedMap::new(),
            committed_metadata: None,
            zookeeper: None,
            brokers: SortedMap::new(),
            clients: SortedMap::new(),
            network: Network::default(),
            fact_count: 0,
            disturbed_links: SortedMap::new(),
            requested_removals: Default::default(),
            unreported_facts: Vec::new(),
            admin: AdminClient::default(),
            node_configs: SortedMap::new(),
            config: Config::defaults(Scope::Broker),
            processes: SortedMap::new(),
            paused: BTreeSet::new(),
            names: SortedMap::new(),
            next_records: SortedMap::new(),
            omitted_stream_records: 0,
            queue: Queue::default(),
            connections: SortedMap::new(),
            replies: Vec::new(),
            failed_connects: Vec::new(),
            network_rng: Rng::stream(0, "network"),
            next_call: 0,
            next_client: FIRST_CLIENT,
            next_process: 0,
            cause: TraceCause::Command,
            origin: Origin::Command(0),
            buffer: Vec::new(),
            services: Services::default(),
        }
    }
}

impl Cluster {
    /// A topic's `min.insync.replicas`. Falls back to the broker setting if the topic does not override it.
    pub fn min_insync_replicas(&self, topic: &Rc<str>) -> i32 {
        let name = "min.insync.replicas";
        let set = self.metadata().and_then(|image| image.topic_config(topic, name).or_else(|| image.broker_config(None, name)));
        let set = set.and_then(|value| value.parse().ok());
        set.unwrap_or_else(|| self.brokers.values().next().map_or(1, |b| b.settings.min_insync_replicas))
    }

    /// The log configuration of a topic on a broker. A broker that is down has no metadata, so that of the controller is used.
    pub(crate) fn log_config(&self, broker: &Broker, topic: &Rc<str>) -> LogConfig {
        self.metadata().map_or_else(|| broker.read_log_config(topic), |image| broker.log_config_with(image, topic))
    }

    /// Whether a broker can acknowledge a record of a topic before it has flushed it.
    pub(crate) fn flushes_late(&self, broker: &Broker, topic: &Rc<str>) -> bool {
        self.log_config(broker, topic).flush.messages > 1
    }

    /// Whether some controller would hold an unclean election in a topic.
    pub(crate) fn allows_unclean_elections(&self, topic: &Rc<str>) -> bool {
        let name = "unclean.leader.election.enable";
        let set = self.metadata().and_then(|image| image.topic_config(topic, name).or_else(|| image.broker_config(None, name)));
        let of_zookeeper = self.brokers.values().filter_map(|broker| Some(&broker.zk.as_ref()?.settings.controller));
        let mut controllers = self.controllers.values().map(|controller| &controller.settings).chain(of_zookeeper);
        controllers.any(|settings| settings.allows_unclean_elections(set))
    }

    /// The smallest ISR with which a partition accepts writes with `acks=all`. Since Kafka 3.7, it is at most the number of `replicas`.
    pub fn required_isr_size(&self, topic: &Rc<str>, replicas: usize) -> usize {
        let configured = usize::try_from(self.min_insync_replicas(topic)).unwrap_or(0);
        if self.brokers.values().all(|broker| broker.settings.min_isr_gates_high_watermark) { configured.min(replicas) } else { configured }
    }

    /// Whether a topic is compacted.
    pub(crate) fn is_compacted(&self, topic: &Rc<str>) -> bool {
        let image = self.metadata();
        let set =
            image.and_then(|image| image.topic_config(topic, "cleanup.policy").or_else(|| image.broker_config(None, "log.cleanup.policy")));
        set.unwrap_or_else(|| self.config.text("log.cleanup.policy")).contains("compact")
    }

    pub(crate) fn logs_mut(&mut self) -> impl Iterator<Item = &mut Log> {
        self.brokers.iter_mut().flat_map(|(_, broker)| broker.logs_mut())
    }

    /// The time at which the next event is due, or `None` if the queue is empty.
    pub fn next_at(&self) -> Option<Micros> {
        self.queue.next_at()
    }

    pub(crate) fn reseed(&mut self, number: u64) {
        self.network_rng = Rng::stream(self.seed ^ number, "other network");
        for (_, process) in self.processes.iter_mut() {
            process.rng = Rng::stream(self.network_rng.next_u64(), "process");
        }
    }

    /// The cluster's id. It depends on when the cluster was started, so a cluster from a saved run keeps its id.
    pub fn uuid(&self) -> u128 {
        let (start_ms, seed) = self.created.as_ref().map_or((1, 0), |of| (of.start_ms.unwrap_or(1), of.seed.unwrap_or(0)));
        let mixed = (u128::from(seed) << 64 ^ start_ms as u128).wrapping_mul(u128::from_be_bytes(*b"kafka-playground") | 1);
        // Kafka avoids ids whose base64 begins with a dash, which shells take for an option.
        mixed >> 1
    }

    /// The UUID that clients see for a topic. Topics of different clusters have different UUIDs.
    pub fn topic_uuid(&self, id: TopicId) -> u128 {
        if id == TopicId::default() { 0 } else { self.uuid() ^ u128::from(id.0) }
    }

    /// Looks up a client's node id by the client's name.
    pub fn client(&self, name: &str) -> Option<NodeId> {
        self.names.get(name).copied()
    }

    /// A node's name: `broker-1`, `controller-3001`, `p1`, `admin`.
    pub fn name(&self, node: NodeId) -> Rc<str> {
        match NodeKind::from_id(node) {
            NodeKind::Admin => "admin".into(),
            NodeKind::ZooKeeper => "zk".into(),
            NodeKind::Broker => format!("broker-{}", node.0).into(),
            NodeKind::Controller => format!("controller-{}", node.0).into(),
            NodeKind::Client => match self.names.iter().find(|(_, client)| **client == node) {
                Some((name, _)) => name.clone(),
                None => format!("client-{}", node.0).into(),
            },
        }
    }

    /// Converts a node id to the `NodeName` that commands use for the node.
    pub fn node_name(&self, node: NodeId) -> NodeName {
        match NodeKind::from_id(node) {
            NodeKind::ZooKeeper => NodeName::Zk,
            NodeKind::Broker | NodeKind::Controller => NodeName::Node(node.0),
            NodeKind::Admin | NodeKind::Client => NodeName::Client(self.name(node)),
        }
    }

    /// The active controller. If two consider themselves active, the one with the higher epoch.
    pub fn active_controller(&self) -> Option<&Controller> {
        self.controllers.values().filter(|c| c.is_active).max_by_key(|c| c.quorum.epoch)
    }

    /// How long a broker may miss heartbeats before it is fenced or, in ZooKeeper mode, its session expires.
    pub fn session_timeout(&self) -> Micros {
        let zookeeper = self.brokers.values().find_map(|b| b.zk.as_ref()).map(|zk| zk.settings.session_timeout);
        zookeeper.or_else(|| self.controllers.values().map(|c| c.settings.session_timeout).max()).unwrap_or(0)
    }

    /// The time at which a broker's session expires unless the broker sends another heartbeat.
    pub fn session_ends_at(&self, broker: i32) -> Option<Micros> {
        if let Some(zookeeper) = &self.zookeeper {
            return zookeeper.sessions.iter().find(|s| s.client == NodeId(broker)).map(|s| s.expires_at);
        }
        let c = self.active_controller()?;
        Some(c.contacts.get(&broker)?.last_at + c.settings.session_timeout)
    }

    /// The committed KRaft metadata, or the metadata in ZooKeeper. It is authoritative for leaders and ISRs, even if no broker has read it
    /// yet.
    pub fn metadata(&self) -> Option<&Rc<MetadataImage>> {
        let committed = || match &self.committed_metadata {
            Some(committed) => Some(&committed.image),
            None => self.best_informed_controller().map(Controller::committed_image),
        };
        self.zookeeper.as_ref().map(|zookeeper| &zookeeper.image).or_else(committed)
    }

    /// The requests and responses in flight. Each item is `(message, request, response)`, where `response` is `None` if the message is a
    /// request. Packets that open or close connections are left out.
    pub fn messages(&self) -> impl Iterator<Item = (&Flight<Request, Response>, &Request, Option<&Response>)> {
        self.network.flights().filter_map(|flight| match &flight.body {
            FlightBody::Request { request, .. } => Some((flight, &**request, None)),
            FlightBody::Response { request, response, .. } => Some((flight, &**request, Some(response))),
            FlightBody::Open | FlightBody::Accept | FlightBody::Refuse | FlightBody::Close => None,
        })
    }

    /// The state that the partition's leader keeps for a share group.
    pub fn share_partition(&self, group: &str, partition: &TopicPartition) -> Option<&SharePartition> {
        let leader = self.metadata()?.partition(partition)?.leader;
        let partitions = &self.brokers.get(&leader)?.share.partitions;
        partitions.iter().find(|(key, _)| *key.group == *group && key.partition == *partition).map(|(_, shared)| shared)
    }

    /// Whether a node's process is running. A paused process counts as running.
    pub fn is_up(&self, node: NodeId) -> bool {
        self.processes.get(&node).is_some_and(|p| p.up)
    }

    /// The entries of a broker's `server.properties`: first the cluster-wide ones, then this broker's own.
    pub fn properties(&self, broker: i32) -> Configs {
        let cluster = self.created.iter().flat_map(|cluster| cluster.configs.iter().cloned());
        let own = self.node_configs.get(&NodeId(broker)).into_iter().flat_map(|config| &config.set);
        let own = own.filter(|(name, value)| self.config.set.get(*name) != Some(*value));
        let rack = self.brokers.get(&broker).and_then(|broker| broker.rack.clone()).map(|rack| ("broker.rack".into(), rack));
        cluster.chain(own.map(|(name, value)| (name.clone(), value.clone()))).chain(rack).collect()
    }

    pub fn is_paused(&self, node: NodeId) -> bool {
        self.paused.contains(&node)
    }

    /// All topics except Kafka's internal ones.
    pub fn user_topics(&self) -> impl Iterator<Item = &Rc<str>> {
        self.metadata().into_iter().flat_map(|image| image.topics.keys()).filter(|topic| !is_internal(topic))
    }

    /// All partitions of a topic; none if it doesn't exist.
    pub fn partitions(&self, topic: &Rc<str>) -> Vec<TopicPartition> {
        let count = self.metadata().and_then(|m| m.topics.get(topic)).map_or(0, |t| t.partitions.len());
        (0..count as i32).map(|p| TopicPartition::new(topic, p)).collect()
    }

    /// The broker that coordinates a group, according to the metadata log.
    pub fn coordinator(&self, group: &str) -> Option<i32> {
        let partition = self.coordinator_partition(OFFSETS_TOPIC, group)?;
        Some(self.metadata()?.partition(&partition)?.leader).filter(|leader| *leader != NO_LEADER)
    }

    /// The partition of an internal topic that holds the state of a group or a transactional id.
    pub(crate) fn coordinator_partition(&self, topic: &str, key: &str) -> Option<TopicPartition> {
        let count = self.metadata()?.topics.get(topic)?.partitions.len();
        Some(TopicPartition::new(&topic.into(), partition_for(key, count as u32) as i32))
    }
}

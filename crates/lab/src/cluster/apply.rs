//! Applies commands to the cluster, and returns the condition on which each one completes.

use super::process::BROKER_START_TIMEOUT;
use super::{ADMIN, ClientNode, Cluster, ConsumerNode, Event, FIRST_CONTROLLER, ProducerNode, RateStream, ShareNode, settings, uneven};
use crate::cluster::pending::PendingCommand;
use crate::cluster::trace::TraceCause;
use crate::kafka::broker::Broker;
use crate::kafka::clients::admin::ToolCall;
use crate::kafka::clients::consumer::{self, Consumer, ConsumerConfig};
use crate::kafka::clients::producer::{Producer, TransactionCall};
use crate::kafka::clients::share_consumer::ShareConsumer;
use crate::kafka::config::nearest::nearest_word;
use crate::kafka::config::{self, Config, ConfigError, ConfigRequirement, Configs, Scope};
use crate::kafka::controller::Controller;
use crate::kafka::controller::configs::report_not_simulated;
use crate::kafka::effect::Effects;
use crate::kafka::errors::ErrorCode;
use crate::kafka::fact::Fact;
use crate::kafka::protocol::{AdminRequest, AlterConfigOp, CreatableTopic, Request};
use crate::kafka::record::{ProducerRecord, RecordId, TopicPartition};
use crate::kafka::zookeeper::{ZOOKEEPER, ZooKeeper};
use crate::language::command::{Command, NO_LEADER, NewCluster, NodeName, PartitionRegistration, Placement, SendSpec, SubscriptionSpec};
use crate::sim::rng::Rng;
use crate::sim::{MILLISECOND, Micros, NodeId, Origin, SECOND};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// A stream leaves records out while its producer holds this many, so that memory stays bounded. The verdicts are then in doubt.
const MAX_PENDING_STREAM_RECORDS: usize = 20_000;

/// The delay between a command's result and the next command. It models the reaction time of a user of a real cluster.
const REACTION_DELAY: Micros = 20 * MILLISECOND;
/// The delay between the registrations of a new ZooKeeper cluster's brokers.
const ZK_REGISTRATION_INTERVAL: Micros = 20 * MILLISECOND;

/// Why a command was refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Refusal {
    /// The first command must be `cluster`, and `cluster` may not appear again.
    ClusterFirst,
    /// There is no such node or client.
    Unknown { found: String, nearest: Option<String> },
    /// The client name or broker id is already in use.
    Taken { found: String },
    /// The command names a node, partition or directory of the wrong kind or in the wrong state.
    Unexpected { found: String, expected: Requirement },
    /// Kafka refuses this configuration.
    Config(ConfigError),
    /// The command was accepted, but Kafka or its client answered with this error.
    Answered(String),
    /// The argument of `world` cannot be loaded.
    World(LoadWorldError),
    /// `fill` would add more segments than this.
    TooManySegments(i64),
}

/// The condition that a command requires of a node, a partition or a log directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Requirement {
    Running,
    Stopped,
    Paused,
    Unpaused,
    /// A running producer.
    Producer,
    Consumer,
    /// A running coordinator must know the client as a member of a group.
    Member,
    Broker,
    /// A valid broker id.
    BrokerId,
    /// A node with a disk: a broker or a controller.
    Disk,
    /// The two ends of a link must be different nodes.
    TwoNodes,
    /// An external client must run in a process that the server may signal.
    Application,
    /// Some node must have the role.
    Held,
    /// The named node must have a replica of the partition.
    Replica(Rc<str>),
    /// The named broker must be a follower of the partition.
    Follower(Rc<str>),
    /// One of these log directories.
    Directory(Vec<Rc<str>>),
    /// The client must have a request in flight to the named node.
    Request(Rc<str>),
    /// The client must be waiting for a response from the named node.
    Response(Rc<str>),
    /// A service that exists. A new one needs its topics.
    Service,
}

/// Identifies an accepted command. Pass it to `World::take_answer` to get the command's output.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CommandId(pub u64);

/// Why a stored world cannot be loaded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LoadWorldError {
    /// The text is corrupt or is not a stored world.
    Damaged,
    /// The world was stored by a later release, or by a build between two releases.
    Version,
}

impl Cluster {
    /// Makes the command with this id the origin of subsequent facts and messages.
    pub(crate) fn attribute_to(&mut self, id: u64) {
        (self.cause, self.origin) = (TraceCause::Command, Origin::Command(id));
        self.network.set_origin(self.origin);
    }

    /// Schedules an event at `at`, so that pending and deferred commands are checked then.
    pub(crate) fn set_alarm(&mut self, at: Micros) {
        self.queue.push(at, Event::Alarm { origin: self.origin });
    }

    /// Returns a pending command that completes with the output `answer` after [`REACTION_DELAY`].
    pub(crate) fn answer_later(&mut self, answer: Vec<String>) -> PendingCommand {
        let at = self.now + REACTION_DELAY;
        self.set_alarm(at);
        PendingCommand::Answered { answer, at }
    }

    /// Executes a command, and returns its completion condition if it has one.
    pub(crate) fn apply(&mut self, command: &Command) -> Result<Option<PendingCommand>, Refusal> {
        match command {
            Command::Cluster(cluster) => self.make_cluster(cluster).map(Some),
            // `World` handles this command by replacing itself.
            Command::World(_) => Ok(None),
            Command::Broker { broker, rack } => self.add_broker(*broker, rack.clone()),
            Command::Topic { topic, placement, configs } => {
                let topic = CreatableTopic { topic: topic.clone(), placement: placement.clone(), configs: configs.clone() };
                if let Placement::Existing(partitions) = placement {
                    return Ok(Some(self.adopt_topic(&topic, partitions)));
                }
                Ok(Some(self.send_admin_request(AdminRequest::CreateTopics(vec![topic]))))
            }
            Command::Partitions { topic, count } => {
                Ok(Some(self.send_admin_request(AdminRequest::CreatePartitions { topic: topic.clone(), count: *count, replicas: None })))
            }
            Command::Delete { topic } => Ok(Some(self.send_admin_request(AdminRequest::DeleteTopics(vec![topic.clone()])))),
            Command::Config { resource, configs } => {
                let configs = configs.iter().map(|(name, value)| (name.clone(), AlterConfigOp::Set(value.clone()))).collect();
                Ok(Some(self.send_admin_request(AdminRequest::AlterConfigs { resource: resource.clone(), configs })))
            }
            Command::DeleteRecords { partition, offset } => {
                Ok(Some(self.send_admin_request(AdminRequest::DeleteRecords { partition: partition.clone(), offset: *offset })))
            }
            Command::Reset { group, partition, offset } => {
                let (group, partition, offset) = (group.clone(), partition.clone(), *offset);
                self.add_fact(ADMIN, Fact::ResetRequested { group: group.clone(), offsets: vec![(partition.clone(), offset)] });
                let request = match self.share_group(&group) {
                    Some(_) => AdminRequest::AlterShareGroupOffsets { group, partition, offset },
                    None => AdminRequest::AlterConsumerGroupOffsets { group, partition, offset },
                };
                Ok(Some(self.send_admin_request(request)))
            }
            Command::Elect { election, partition } => {
                Ok(Some(self.send_admin_request(AdminRequest::ElectLeaders { election: *election, partition: partition.clone() })))
            }
            Command::Reassign { partition, replicas } => {
                let request = AdminRequest::AlterPartitionReassignments { partition: partition.clone(), replicas: replicas.clone() };
                Ok(Some(self.send_admin_request(request)))
            }
            Command::Unregister { broker } => Ok(Some(self.send_admin_request(AdminRequest::UnregisterBroker { broker: *broker }))),
            Command::Producer { .. } | Command::Consumer { .. } | Command::Share { .. } => {
                self.start_client(command, self.bootstrap_servers())
            }
            Command::Produce { producer, send } => {
                let node = self.running_producer(producer)?;
                self.require_unpaused(node)?;
                let records = self.send(node, send, 0).map(|record| (record, None)).into_iter().collect();
                Ok(Some(PendingCommand::Produce { node, send: send.clone(), count: send.count.unwrap_or(1), records }))
            }
            Command::Send { producer, send } => {
                let node = self.running_producer(producer)?;
                self.require_unpaused(node)?;
                let records = (0..send.count.unwrap_or(1)).filter_map(|number| Some((self.send(node, send, number)?, None))).collect();
                Ok(Some(PendingCommand::Sent { node, records }))
            }
            Command::Await { producer } => {
                let node = self.running_producer(producer)?;
                Ok(Some(PendingCommand::Await { node, records: Vec::new() }))
            }
            Command::Rate { producer, rate, send } => {
                let node = self.running_producer(producer)?;
                let topic = self.topic_name(&send.topic);
                let keys = send.key.iter().flat_map(|keys| keys.split(',')).map(Rc::from).collect();
                self.start_stream(node, RateStream { rate: *rate, send: SendSpec { topic, ..send.clone() }, keys });
                Ok(None)
            }
            Command::RateOff { producer } => {
                let is_interrupted = |node: &NodeId| self.producer(*node).is_some_and(|of| of.interrupted_rate.is_some());
                let node = self.client(producer).filter(is_interrupted).map_or_else(|| self.running_producer(producer), Ok)?;
                if let Some(p) = self.producer_mut(node) {
                    p.set_rate(None);
                }
                Ok(None)
            }
            Command::Read { consumer } => self.any_consumer(consumer).map(|_| None),
            Command::Seek { consumer, partition, offset } => {
                let node = self.group_consumer(consumer)?;
                self.require_responsive_consumer(node)?;
                if *offset < 0 {
                    return Ok(Some(self.answer_later(vec!["IllegalArgumentException".into()])));
                }
                let mut assigned = false;
                self.act(node, |cluster, now, out| {
                    assigned = cluster.consumer_mut(node).is_some_and(|c| c.client.seek(now, partition, *offset, out));
                });
                Ok(if assigned { None } else { Some(self.answer_later(vec!["IllegalStateException".into()])) })
            }
            Command::Subscribe { consumer, topics } => {
                let node = self.any_consumer(consumer)?;
                self.require_responsive_consumer(node)?;
                let names = topics.iter().map(|topic| self.topic_name(topic)).collect();
                let done = self.act(node, |cluster, now, out| match cluster.clients.get_mut(&node)? {
                    ClientNode::Producer(_) | ClientNode::Outside(_) => None,
                    ClientNode::Consumer(consumer) => {
                        let done = consumer.client.subscribe(now, names, out);
                        if done.is_ok() {
                            consumer.subscription = SubscriptionSpec::Topics(topics.clone());
                        }
                        done.err()
                    }
                    ClientNode::Share(share) => {
                        share.topics = topics.clone();
                        share.client.subscribe(now, names, out);
                        None
                    }
                });
                self.report_subscription(node);
                Ok(done.map(|error| self.answer_later(vec![error.to_string()])))
            }
            Command::Poll { consumer, on } => {
                let node = self.any_consumer(consumer)?;
                self.require_responsive_consumer(node)?;
                self.act(node, |cluster, now, out| match cluster.clients.get_mut(&node) {
                    Some(ClientNode::Consumer(consumer)) => consumer.client.set_polling(now, *on, out),
                    Some(ClientNode::Share(share)) => share.client.set_polling(now, *on, out),
                    _ => {}
                });
                Ok(None)
            }
            Command::Acknowledge { consumer, records, answer } => {
                let node = self.client(consumer).ok_or_else(|| self.unknown_name_refusal(consumer))?;
                if self.share_consumer(node).is_none() {
                    return Err(self.requirement_refusal(node, Requirement::Consumer));
                }
                self.require_responsive_consumer(node)?;
                let done = self.act(node, |cluster, now, out| {
                    Some(cluster.share_consumer_mut(node)?.client.acknowledge(now, records.as_deref(), *answer, out))
                });
                Ok(Some(match done {
                    Some(Err(error)) => self.answer_later(vec![error.to_string()]),
                    _ => PendingCommand::Acknowledge { node },
                }))
            }
            Command::Begin { producer } => self.transact(producer, TransactionCall::Begin),
            Command::Abort { producer } => self.transact(producer, TransactionCall::End { commit: false }),
            Command::Offsets { producer, consumer, epoch } => self.send_offsets(producer, consumer, *epoch),
            Command::Commit { client } if self.client(client).is_some_and(|node| self.producer(node).is_some()) => {
                self.transact(client, TransactionCall::End { commit: true })
            }
            Command::Commit { client } => {
                let node = self.group_consumer(client)?;
                self.require_responsive_consumer(node)?;
                self.act(node, |cluster, now, out| {
                    if let Some(c) = cluster.consumer_mut(node) {
                        c.client.commit(now, out);
                    }
                });
                Ok(Some(PendingCommand::Commit { node }))
            }
            Command::Close { client } => {
                let node = self.client(client).ok_or_else(|| self.unknown_name_refusal(client))?;
                self.require_unpaused(node)?;
                if self.is_up(node) {
                    self.with_node(node, |node, now, out| node.stop(now, out));
                }
                Ok(Some(PendingCommand::Stop { node }))
            }
            // An instance that waits for its restart stays down.
            Command::Kill { node } | Command::Stop { node }
                if self.process(node).is_ok_and(|node| self.services.cancel_restart(node) && !self.is_up(node)) =>
            {
                Ok(None)
            }
            Command::Kill { node } => {
                let node = self.process(node)?;
                self.require_up(node)?;
                self.kill(node);
                Ok(None)
            }
            Command::Stop { node } => self.stop_process(self.process(node)?),
            Command::Start { node, configs } => {
                let node = self.process(node)?;
                if self.services.is_instance(node) {
                    return self.restart_instance(node).map(|()| None);
                }
                // A client keeps nothing from its previous process, so it is opened anew with the same settings.
                match self.clients.get(&node).and_then(ClientNode::to_command).filter(|_| !self.is_up(node)) {
                    Some(open @ (Command::Producer { .. } | Command::Consumer { .. } | Command::Share { .. })) => self.apply(&open),
                    Some(_) => Err(self.requirement_refusal(node, Requirement::Service)),
                    None => self.restart_process(node, configs).map(Some),
                }
            }
            Command::Pause { node } => self.set_paused(self.process(node)?, true),
            Command::Resume { node } => self.set_paused(self.process(node)?, false),
            Command::Freeze { client } => {
                let node = self.client(client).ok_or_else(|| self.unknown_name_refusal(client))?;
                self.set_paused(node, true)
            }
            Command::Thaw { client } => {
                let node = self.client(client).ok_or_else(|| self.unknown_name_refusal(client))?;
                self.set_paused(node, false)
            }
            Command::Cut { from, to, one_way } => self.cut(from, to, *one_way).map(|()| None),
            Command::Isolate { nodes } => self.isolate(nodes).map(|()| None),
            Command::Heal { between } => self.heal(between.as_ref()).map(|()| None),
            Command::HealNodes { nodes } => self.heal_nodes(nodes).map(|()| None),
            Command::Slow { from, to, latency, jitter, loss } => self.slow_link(from, to, *latency, *jitter, *loss).map(|()| None),
            Command::Outside(input) => {
                match self.with_kept_records(input) {
                    Some(input) => self.on_outside(&input),
                    None => self.on_outside(input),
                }
                Ok(None)
            }
            Command::Reseed(number) => {
                self.reseed(*number);
                Ok(None)
            }
            Command::Wait { duration } => Ok(Some(PendingCommand::Wait { until: self.now + *duration })),
            Command::Fault { fault, call: Some(call) } => self.inject_in_flight(*fault, call).map(|()| None),
            // `World` handles these commands itself.
            Command::After { .. }
            | Command::On { .. }
            | Command::Off(_)
            | Command::WaitOn(_)
            | Command::Fault { call: None, .. }
            | Command::Describe(_)
            | Command::Type { .. }
            | Command::Clock
            | Command::Promise(_) => Ok(None),
            Command::PowerLoss { node, keep } => self.lose_power(node, keep.as_deref()),
            Command::LoseDisk { node } => self.lose_disk(node),
            Command::LoseDir { node, dir } => self.lose_directory(node, dir),
            Command::Disk { nodes, latency, size, rate } => {
                nodes.iter().try_for_each(|node| self.change_disk(node, *latency, *size, *rate)).map(|()| None)
            }
            Command::Network { nodes, rate } => nodes.iter().try_for_each(|node| self.limit_network(node, *rate)).map(|()| None),
            Command::LoseSegment { node, partition, offset } => self.lose_segment(node, partition, *offset),
            Command::Fill(fill) => self.fill(fill).map(|()| Some(self.answer_later(Vec::new()))),
            Command::Service { service, instances, settings } => self.change_service(service, *instances, settings).map(|()| None),
            Command::WaitUntil(condition) => {
                Ok(Some(PendingCommand::Until { condition: condition.clone(), since: self.now, check_at: self.now }))
            }
            Command::Fail { node, partition } => {
                let node = self.node(node)?;
                self.require_up(node)?;
                if self.brokers.get_mut(&node.0).is_some_and(|b| b.fail_partition(partition)) {
                    self.add_fact(node, Fact::ReplicaFailed { partition: partition.clone() });
                    return Ok(None);
                }
                Err(Refusal::Unexpected { found: partition.to_string(), expected: Requirement::Follower(self.name(node)) })
            }
            Command::Expire { node } => self.expire_sessions(self.node(node)?).map(|()| None),
        }
    }

    // ---- names

    pub(super) fn unknown_name_refusal(&self, found: &str) -> Refusal {
        let nodes: Vec<Rc<str>> = self.brokers.keys().chain(self.controllers.keys()).map(|id| self.name(NodeId(*id))).collect();
        let nearest = nearest_word(found, self.names.keys().chain(&nodes).map(|name| &**name));
        Refusal::Unknown { found: found.to_string(), nearest: nearest.map(str::to_string) }
    }

    pub(super) fn requirement_refusal(&self, node: NodeId, expected: Requirement) -> Refusal {
        Refusal::Unexpected { found: self.name(node).to_string(), expected }
    }

    fn running_producer(&self, name: &str) -> Result<NodeId, Refusal> {
        match self.client(name) {
            Some(node) if self.producer(node).is_some() && self.is_up(node) => Ok(node),
            Some(node) => Err(self.requirement_refusal(node, Requirement::Producer)),
            None => Err(self.unknown_name_refusal(name)),
        }
    }

    pub(super) fn require_unpaused(&self, node: NodeId) -> Result<(), Refusal> {
        if self.is_paused(node) { Err(self.requirement_refusal(node, Requirement::Unpaused)) } else { Ok(()) }
    }

    /// Fails if the consumer is paused or not running.
    fn require_responsive_consumer(&self, node: NodeId) -> Result<(), Refusal> {
        self.require_up(node)?;
        self.require_unpaused(node)
    }

    /// Looks up a regular consumer or a share consumer by name.
    fn any_consumer(&self, name: &str) -> Result<NodeId, Refusal> {
        match self.client(name) {
            Some(node) if matches!(self.clients.get(&node), Some(ClientNode::Consumer(_) | ClientNode::Share(_))) => Ok(node),
            Some(node) => Err(self.requirement_refusal(node, Requirement::Consumer)),
            None => Err(self.unknown_name_refusal(name)),
        }
    }

    /// Looks up a regular consumer by name. Share consumers are rejected, because they have no positions of their own.
    fn group_consumer(&self, name: &str) -> Result<NodeId, Refusal> {
        let node = self.any_consumer(name)?;
        if self.consumer(node).is_some() { Ok(node) } else { Err(self.requirement_refusal(node, Requirement::Consumer)) }
    }

    /// The node that has this name. For a role or a pattern, the first of its nodes.
    pub(crate) fn node(&self, name: &NodeName) -> Result<NodeId, Refusal> {
        match name {
            NodeName::Node(id) if self.brokers.contains_key(id) || self.controllers.contains_key(id) => Ok(NodeId(*id)),
            NodeName::Node(id) => Err(Refusal::Unknown { found: self.name(NodeId(*id)).to_string(), nearest: None }),
            NodeName::Client(client) => self.nodes(name).first().copied().ok_or_else(|| self.unknown_name_refusal(client)),
            NodeName::Role(role) => self
                .nodes(name)
                .first()
                .copied()
                .ok_or_else(|| Refusal::Unexpected { found: role.to_string(), expected: Requirement::Held }),
            NodeName::Zk if self.zookeeper.is_some() => Ok(ZOOKEEPER),
            NodeName::Zk => Err(self.unknown_name_refusal("zk")),
        }
    }

    pub(super) fn client_node(&mut self, name: &Rc<str>) -> NodeId {
        if let Some(node) = self.names.get(name) {
            return *node;
        }
        let node = NodeId(self.next_client);
        self.next_client += 1;
        self.names.insert(name.clone(), node);
        self.cut_from_isolated(node);
        node
    }

    pub(super) fn require_up(&self, node: NodeId) -> Result<(), Refusal> {
        if self.is_up(node) { Ok(()) } else { Err(self.requirement_refusal(node, Requirement::Running)) }
    }

    // ---- the cluster

    fn make_cluster(&mut self, cluster: &NewCluster) -> Result<PendingCommand, Refusal> {
        let is_unknown = |name: &str| config::lookup(Scope::Broker, name).is_some_and(|key| !cluster.profile.supports_config(key));
        if let Some((name, value)) = cluster.configs.iter().find(|(name, _)| is_unknown(name)) {
            let expected = ConfigRequirement::Name { scope: Scope::Broker, nearest: None };
            return Err(Refusal::Config(ConfigError { name: name.clone(), found: value.clone(), expected }));
        }
        let mut config = Config::defaults(Scope::Broker);
        let given = cluster.configs.iter().map(|(name, value)| (&**name, &**value));
        for (name, value) in cluster.size_defaults().into_iter().chain(cluster.profile.default_overrides().iter().copied()).chain(given) {
            config.set(name, value).map_err(Refusal::Config)?;
        }
        config::check_broker(&config).map_err(Refusal::Config)?;
        self.config = config;
        self.seed = cluster.seed.unwrap_or(7);
        self.network_rng = Rng::stream(self.seed, "network");
        self.created = Some(cluster.clone());
        if let Some(latency) = cluster.latency {
            self.network.set_local_latency(latency);
        }
        if cluster.uneven {
            self.network.set_max_processing_delay(uneven::MAX_MESSAGE_DELAY);
        }
        self.new_process(ADMIN);
        let first = if cluster.profile.is_zookeeper() { ZOOKEEPER } else { NodeId(FIRST_CONTROLLER) };
        let mut nodes = vec![first];
        if cluster.profile.is_zookeeper() {
            self.zookeeper = Some(ZooKeeper::default());
            self.admin.route_to_controller();
        } else {
            let voters: Vec<i32> = cluster.controller_ids().collect();
            nodes = voters.iter().map(|id| NodeId(*id)).collect();
            for id in &voters {
                let mut controller = Controller::new(*id, voters.clone(), settings::controller_settings(&self.config, cluster));
                controller.combined_broker = cluster.combined_broker(*id);
                self.controllers.insert(*id, controller);
            }
        }
        for node in &nodes {
            self.network.set_local(*node);
        }
        for node in nodes {
            self.start(node);
        }
        self.act(first, |_, _, out| report_not_simulated(Scope::Broker, &cluster.configs, out));
        let ids = cluster.broker_ids();
        for (at, id) in ids.iter().enumerate() {
            // Brokers register in reverse order, and the first to register becomes the controller.
            self.new_broker(*id, cluster.rack(at), (ids.len() - 1 - at) as Micros * ZK_REGISTRATION_INTERVAL);
        }
        self.admin.set_brokers(self.bootstrap_servers());
        Ok(PendingCommand::Active { brokers: ids, since: self.now, deadline: None })
    }

    fn new_broker(&mut self, id: i32, rack: Option<Rc<str>>, delay: Micros) {
        let controllers = self.controllers.keys().map(|id| NodeId(*id)).collect();
        let Some(cluster) = &self.created else { return };
        let rack = rack.or_else(|| self.config.get("broker.rack").filter(|rack| !rack.is_empty()).map(Rc::from));
        let mut broker = Broker::new(id, rack, settings::broker_settings(&self.config, cluster), controllers);
        broker.combined_controller = self.combined_controller(NodeId(id));
        if let Some(zk) = &mut broker.zk {
            zk.first_start_delay = delay + 1;
        }
        self.brokers.insert(id, broker);
        self.network.set_local(NodeId(id));
        self.cut_from_isolated(NodeId(id));
        self.start(NodeId(id));
    }

    fn add_broker(&mut self, id: i32, rack: Option<Rc<str>>) -> Result<Option<PendingCommand>, Refusal> {
        if !(0..FIRST_CONTROLLER).contains(&id) {
            return Err(Refusal::Unexpected { found: id.to_string(), expected: Requirement::BrokerId });
        }
        if self.brokers.contains_key(&id) {
            return Err(Refusal::Taken { found: id.to_string() });
        }
        self.new_broker(id, rack, 0);
        self.admin.set_brokers(self.bootstrap_servers());
        Ok(Some(PendingCommand::Active { brokers: vec![id], since: self.now, deadline: Some(self.now + BROKER_START_TIMEOUT) }))
    }

    /// Creates a topic with partition states copied from another cluster. Running followers outside the ISR stop fetching. Otherwise they
    /// would rejoin the ISR at once, because all logs are empty.
    fn adopt_topic(&mut self, topic: &CreatableTopic, partitions: &[PartitionRegistration]) -> PendingCommand {
        let pending = if self.zookeeper.is_some() {
            self.send_admin_request(AdminRequest::CreateTopics(vec![topic.clone()]))
        } else {
            let Some(controller) = self.active_controller().map(|controller| controller.id) else {
                return self.answer_later(vec![ErrorCode::NotController.name().into()]);
            };
            let adopt = |cluster: &mut Cluster, now: Micros, out: &mut Effects| match cluster.controllers.get_mut(&controller) {
                Some(controller) => controller.create_topic_directly(now, topic, out),
                None => Err(ErrorCode::NotController),
            };
            if let Err(error) = self.act(NodeId(controller), adopt) {
                return self.answer_later(vec![error.name().into()]);
            }
            PendingCommand::Wait { until: self.now + SECOND }
        };
        for (number, partition) in (0..).zip(partitions).filter(|(_, partition)| partition.leader != NO_LEADER) {
            for id in partition.replicas.iter().filter(|id| !partition.isr.contains(id)) {
                if self.is_up(NodeId(*id))
                    && let Some(broker) = self.brokers.get_mut(id)
                {
                    broker.fail_partition_later(TopicPartition::new(&topic.topic, number));
                }
            }
        }
        pending
    }

    pub(super) fn bootstrap_servers(&self) -> Vec<NodeId> {
        self.brokers.keys().map(|id| NodeId(*id)).collect()
    }

    pub(super) fn send_admin_request(&mut self, request: AdminRequest) -> PendingCommand {
        let id = self.act(ADMIN, |cluster, now, out| cluster.admin.submit(now, Request::Admin(request), None, out));
        PendingCommand::Admin { id }
    }

    /// Sends a request for one of the terminal's tools, and returns the id of the call.
    pub(crate) fn send_tool_request(&mut self, request: Request, call: ToolCall) -> u64 {
        self.act(ADMIN, |cluster, now, out| cluster.admin.submit(now, request, Some(call), out))
    }

    // ---- clients

    pub(super) fn require_free_name(&self, name: &Rc<str>) -> Result<(), Refusal> {
        match self.client(name) {
            Some(node) if self.is_up(node) => Err(Refusal::Taken { found: name.to_string() }),
            _ => Ok(()),
        }
    }

    /// Executes a command that starts a client, which at first knows only the brokers in `bootstrap`.
    pub(crate) fn start_client(&mut self, command: &Command, bootstrap: Vec<NodeId>) -> Result<Option<PendingCommand>, Refusal> {
        match command {
            Command::Producer { producer, configs } => self.add_producer(producer, configs, bootstrap),
            Command::Consumer { consumer, subscription, group, process, configs } => {
                self.add_consumer(consumer, subscription, group.clone(), *process, configs, bootstrap)
            }
            Command::Share { consumer, topics, group, configs } => self.add_share_consumer(consumer, topics, group, configs, bootstrap),
            _ => Ok(None),
        }
    }

    fn add_producer(&mut self, name: &Rc<str>, configs: &Configs, bootstrap: Vec<NodeId>) -> Result<Option<PendingCommand>, Refusal> {
        self.require_free_name(name)?;
        let Ok(config) = settings::producer_config(configs) else { return Ok(Some(self.config_exception())) };
        let node = self.client_node(name);
        let first_number = self.next_records.get(&node).copied().unwrap_or(0);
        let client = Producer::new(node, config, bootstrap, first_number);
        // Continue the closed producer's stream numbering, because one of its stream events may still be queued. If that event matched a
        // new stream, the stream would send at twice the rate.
        let rate_number = self.producer(node).map_or(0, |closed| closed.rate_number);
        let (stream, rate_count) =
            self.producer(node).and_then(|closed| Some((closed.interrupted_rate.clone()?, closed.rate_count))).unzip();
        let (configs, rate_count) = (configs.clone(), rate_count.unwrap_or(0));
        let is_transactional = configs.iter().any(|(name, _)| &**name == "transactional.id");
        let producer = ProducerNode { name: name.clone(), configs, client, rate: None, interrupted_rate: None, rate_number, rate_count };
        self.open(node, ClientNode::Producer(producer));
        // A stream of a transactional producer belongs to a transaction that the new producer does not have.
        if let Some(stream) = stream.filter(|_| !is_transactional) {
            self.start_stream(node, stream);
        }
        if is_transactional { self.transact(name, TransactionCall::Init) } else { Ok(None) }
    }

    fn config_exception(&self) -> PendingCommand {
        PendingCommand::Answered { answer: vec![ConfigError::EXCEPTION.to_string()], at: self.now }
    }

    /// Starts a client, replacing any earlier client with the same name.
    fn open(&mut self, node: NodeId, client: ClientNode) {
        let configs = client.configs().map(|(scope, configs)| (scope, configs.clone()));
        self.clients.insert(node, client);
        self.services.release(node);
        self.network.set_outside(node, false);
        self.start(node);
        if let Some((scope, configs)) = configs {
            self.act(node, |_, _, out| report_not_simulated(scope, &configs, out));
        }
    }

    /// Makes a transactional API call on a producer. The command completes when the call does.
    fn transact(&mut self, name: &Rc<str>, call: TransactionCall) -> Result<Option<PendingCommand>, Refusal> {
        let node = self.running_producer(name)?;
        self.require_unpaused(node)?;
        let begun = self.act(node, |cluster, now, out| {
            let client = &mut cluster.producer_mut(node)?.client;
            Some((client.start_transaction_call(now, call, out)?, now + client.config().max_block))
        });
        // Without a transactional.id there are no transactions.
        let Some((call, deadline)) = begun else { return Ok(Some(self.answer_later(vec!["IllegalStateException".into()]))) };
        Ok(Some(PendingCommand::Transaction { node, call, deadline }))
    }

    /// Adds a consumer's positions to a producer's transaction. `epoch` overrides the consumer's member epoch. Like a real application, the
    /// command first waits until the consumer knows all its positions.
    pub(crate) fn send_offsets(
        &mut self,
        producer: &Rc<str>,
        consumer: &Rc<str>,
        epoch: Option<i32>,
    ) -> Result<Option<PendingCommand>, Refusal> {
        let node = self.group_consumer(consumer)?;
        if let Some(until) = self.consumer(node).and_then(|c| c.client.position_deadline(self.now)) {
            self.running_producer(producer)?;
            return Ok(Some(PendingCommand::Positions { node, producer: producer.clone(), consumer: consumer.clone(), epoch, until }));
        }
        let Some(mut offsets) = self.consumer(node).and_then(|c| c.client.group_offsets()) else {
            return Ok(Some(self.answer_later(vec!["INVALID_GROUP_ID".into()])));
        };
        offsets.generation = epoch.unwrap_or(offsets.generation);
        self.transact(producer, TransactionCall::SendOffsets(offsets))
    }

    fn add_consumer(
        &mut self,
        name: &Rc<str>,
        subscription: &SubscriptionSpec,
        group: Option<Rc<str>>,
        process: Option<Micros>,
        configs: &Configs,
        bootstrap: Vec<NodeId>,
    ) -> Result<Option<PendingCommand>, Refusal> {
        self.require_free_name(name)?;
        let Ok(config) = settings::consumer_config(group.as_ref(), configs) else { return Ok(Some(self.config_exception())) };
        let config = ConsumerConfig { processing_time: process.unwrap_or(0), ..config };
        let node = self.client_node(name);
        let reads = match subscription.clone() {
            SubscriptionSpec::Topics(topics) => {
                consumer::ConsumerSubscription::Topics(topics.iter().map(|topic| self.topic_name(topic)).collect())
            }
            SubscriptionSpec::Partitions(partitions) => {
                let shared = |p: TopicPartition| TopicPartition { topic: self.topic_name(&p.topic), ..p };
                consumer::ConsumerSubscription::Assigned(partitions.into_iter().map(shared).collect())
            }
        };
        let resets_to_latest = !matches!(config.auto_offset_reset, consumer::OffsetReset::Earliest | consumer::OffsetReset::None);
        let client = Consumer::new(name.clone(), config, reads, bootstrap);
        let consumer = ConsumerNode {
            name: name.clone(),
            configs: configs.clone(),
            group: group.clone(),
            process,
            subscription: subscription.clone(),
            client,
        };
        self.open(node, ClientNode::Consumer(consumer));
        self.add_fact(node, Fact::ConsumerStarted { group: group.clone(), assigned: subscription.assigned().to_vec(), resets_to_latest });
        self.report_subscription(node);
        if let (SubscriptionSpec::Partitions(partitions), Some(group)) = (subscription, group) {
            self.add_fact(node, Fact::ReadsForGroup { group, partitions: partitions.clone() });
        }
        Ok(None)
    }

    fn add_share_consumer(
        &mut self,
        name: &Rc<str>,
        topics: &[Rc<str>],
        group: &Rc<str>,
        configs: &Configs,
        bootstrap: Vec<NodeId>,
    ) -> Result<Option<PendingCommand>, Refusal> {
        self.require_free_name(name)?;
        let Ok(config) = settings::share_consumer_config(configs) else { return Ok(Some(self.config_exception())) };
        let node = self.client_node(name);
        let topics: Vec<Rc<str>> = topics.iter().map(|topic| self.topic_name(topic)).collect();
        let client = ShareConsumer::new(name.clone(), group.clone(), config, topics.clone(), bootstrap);
        self.open(
            node,
            ClientNode::Share(ShareNode { name: name.clone(), configs: configs.clone(), group: group.clone(), topics, client }),
        );
        self.report_subscription(node);
        Ok(None)
    }

    fn report_subscription(&mut self, node: NodeId) {
        if let Some((group, topics)) = self.clients.get(&node).and_then(ClientNode::subscription) {
            self.add_fact(node, Fact::Subscribed { group: group.clone(), topics: topics.to_vec() });
        }
    }

    /// The cluster's interned copy of a topic name, if it has one. Comparing a shared string with itself is cheap.
    pub(crate) fn topic_name(&self, topic: &Rc<str>) -> Rc<str> {
        self.metadata().and_then(|image| image.topics.keys().find(|name| *name == topic)).unwrap_or(topic).clone()
    }

    pub(crate) fn send(&mut self, node: NodeId, send: &SendSpec, number: u32) -> Option<RecordId> {
        let value = match (send.count, &send.value) {
            (None | Some(1), value) => value.clone(),
            (Some(_), value) => Some(format!("{}{number}", value.as_deref().unwrap_or("v")).into()),
        };
        // A record with a size is no tombstone.
        let value = value.or_else(|| send.size.map(|_| "".into()));
        let filler_bytes = send.size.unwrap_or(0).saturating_sub(value.as_deref().map_or(0, str::len) as u32);
        let SendSpec { topic, partition, key, .. } = send.clone();
        self.send_record(node, ProducerRecord { topic, partition, key, value, headers: None, filler_bytes })
    }

    pub(crate) fn send_record(&mut self, node: NodeId, record: ProducerRecord) -> Option<RecordId> {
        let at = self.now + self.interruption_duration();
        let record = self.act(node, |cluster, now, out| Some(cluster.producer_mut(node)?.client.send(now, at, record, out)))?;
        self.next_records.insert(node, record.number + 1);
        Some(record)
    }

    fn start_stream(&mut self, node: NodeId, stream: RateStream) {
        let Some(producer) = self.producer_mut(node) else { return };
        producer.set_rate(Some(stream));
        let number = producer.rate_number;
        self.queue.push(self.now, Event::Rate { node, number, origin: self.origin });
    }

    /// Sends the next record of a steady stream.
    pub(super) fn send_next_stream_record(&mut self, node: NodeId, number: u64) {
        let Some(p) = self.producer_mut(node).filter(|p| p.rate_number == number) else { return };
        let Some(stream) = p.rate.clone() else { return };
        let (count, is_full) = (p.rate_count as u32, p.client.pending_records() >= MAX_PENDING_STREAM_RECORDS);
        p.rate_count += 1;
        let pause = (stream.rate.per / Micros::from(stream.rate.count.max(1))).max(1);
        self.queue.push(self.now + pause, Event::Rate { node, number, origin: self.origin });
        if self.is_paused(node) {
            return;
        }
        if is_full {
            self.omitted_stream_records += 1;
        } else {
            let key = stream.keys.get(count as usize % stream.keys.len().max(1)).cloned();
            self.send(node, &SendSpec { key, count: Some(u32::MAX), ..stream.send }, count);
        }
    }
}

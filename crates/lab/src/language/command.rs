//! The commands that a world accepts. Each command prints as one canonical line of text, which the `grammar` module can parse.

mod display;

use crate::kafka::config::{ConfigKey, KafkaVersions};
use crate::kafka::record::History;
use crate::language::print::Positional;
use crate::language::service::ServiceSettings;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::fmt;
use std::ops::Range;
use std::rc::Rc;

pub use crate::kafka::broker::truncation::TruncationProtocol;
pub use crate::kafka::clients::library::Library;
pub use crate::kafka::config::Configs;
pub use crate::kafka::fault::{CallPart, RequestFault};
pub use crate::kafka::metadata::ConfigResource;
pub use crate::kafka::metadata::registration::{NO_LEADER, PartitionRegistration};
use crate::kafka::protocol::Request;
pub use crate::kafka::protocol::share::Acknowledgement;
pub use crate::kafka::protocol::{ElectionType, Placement};
pub use crate::kafka::record::TopicPartition;
pub use crate::sim::Micros;

/// The node id of the first controller.
pub const FIRST_CONTROLLER: i32 = 3_001;

/// A position in a run, at which a command is applied or the run ends.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct When {
    /// The simulated time.
    pub at: Micros,
    /// How many simulation steps have already run at the time `at`. `None` means all steps that are due at that time.
    pub steps: Option<u64>,
}

/// How a command names a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum NodeName {
    /// The id of a broker or a controller. Controller ids start at 3001.
    Node(i32),
    /// A client. A name with `*` stands for all clients that match it.
    Client(Rc<str>),
    /// ZooKeeper, in profiles that have it.
    Zk,
    Role(Role),
}

/// Names servers by what they do at the moment. The names of topics and groups may be patterns.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Role {
    Leader(TopicPartition),
    /// The first running follower, preferably one in the ISR.
    Follower(TopicPartition),
    /// All running followers.
    Followers(TopicPartition),
    GroupCoordinator(Rc<str>),
    /// The coordinator of this transactional id.
    TransactionCoordinator(Rc<str>),
    ActiveController,
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Role::Leader(partition) => format!("leader:{partition}"),
            Role::Follower(partition) => format!("follower:{partition}"),
            Role::Followers(partition) => format!("followers:{partition}"),
            Role::GroupCoordinator(group) => format!("coordinator:{group}"),
            Role::TransactionCoordinator(id) => format!("transaction-coordinator:{id}"),
            Role::ActiveController => "controller:active".to_owned(),
        };
        Positional(&text).fmt(f)
    }
}

/// Which version of Kafka a cluster behaves like.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Profile {
    #[default]
    Kafka44,
    Kafka41,
    Kafka40,
    Kafka39Kraft,
    Kafka39Zk,
    Kafka38Kraft,
    Kafka34Kraft,
    Kafka23Zk,
}

impl Profile {
    /// Whether the cluster has ZooKeeper and not a KRaft quorum.
    pub fn is_zookeeper(self) -> bool {
        matches!(self, Profile::Kafka39Zk | Profile::Kafka23Zk)
    }

    /// Whether brokers of this version support a configuration key.
    pub(crate) fn supports_config(self, key: &ConfigKey) -> bool {
        match key.versions {
            KafkaVersions::All => true,
            KafkaVersions::Before40 => !matches!(self, Profile::Kafka44 | Profile::Kafka41 | Profile::Kafka40),
            KafkaVersions::Before42 => self != Profile::Kafka44,
            KafkaVersions::Since42 => self == Profile::Kafka44,
        }
    }

    /// Whether clusters of this version have eligible leader replicas by default (KIP-966).
    pub(crate) fn has_elr(self) -> bool {
        matches!(self, Profile::Kafka44 | Profile::Kafka41)
    }

    /// Whether brokers know the consumer protocol of KIP-848 (`group.version` 1).
    pub(crate) fn has_consumer_protocol(self) -> bool {
        matches!(self, Profile::Kafka44 | Profile::Kafka41 | Profile::Kafka40)
    }

    /// Whether clusters of this version have the transaction protocol of KIP-890 (since 4.0).
    pub(crate) fn has_transaction_version_2(self) -> bool {
        matches!(self, Profile::Kafka44 | Profile::Kafka41 | Profile::Kafka40)
    }

    /// Whether a broker's heartbeat times out after one interval, and not after half a session (since 4.0.1, KAFKA-19294).
    pub(crate) fn has_short_heartbeat_timeout(self) -> bool {
        matches!(self, Profile::Kafka44 | Profile::Kafka41 | Profile::Kafka40)
    }

    /// Whether a new controller fences silent brokers although no broker has contacted it (since 4.0).
    pub(crate) fn checks_sessions_at_once(self) -> bool {
        matches!(self, Profile::Kafka44 | Profile::Kafka41 | Profile::Kafka40)
    }

    /// Whether the high watermark stops advancing while the ISR is smaller than `min.insync.replicas` (since 3.7).
    pub(crate) fn min_isr_gates_high_watermark(self) -> bool {
        !matches!(self, Profile::Kafka34Kraft | Profile::Kafka23Zk)
    }

    /// Whether the controller obeys `unclean.leader.election.enable`. In KRaft, it has done so only since 3.9 (KAFKA-12670).
    pub(crate) fn has_automatic_unclean_elections(self) -> bool {
        !matches!(self, Profile::Kafka38Kraft | Profile::Kafka34Kraft)
    }

    /// Whether a late transaction marker is rejected (since 4.2, KIP-1228).
    pub(crate) fn refuses_late_markers(self) -> bool {
        self == Profile::Kafka44
    }

    /// Whether a shrinking ISR increases the leader epoch in KRaft (before metadata version 3.6).
    pub(crate) fn bumps_leader_epoch_on_isr_shrink(self) -> bool {
        self == Profile::Kafka34Kraft
    }

    /// The broker defaults that this version does not share with current Kafka. KIP-537 changed them in 2.5.
    pub(crate) fn default_overrides(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Profile::Kafka23Zk => &[("replica.lag.time.max.ms", "10000"), ("zookeeper.session.timeout.ms", "6000")],
            _ => &[],
        }
    }
}

/// A fraction between 0 and 1, such as `1/10`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Fraction {
    /// The numerator. It is never greater than the denominator.
    pub part: u32,
    /// The denominator. It is never 0.
    pub of: u32,
}

/// A number of records per time interval, such as `5/s`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Rate {
    /// The number of records per interval, at least 1.
    pub count: u32,
    pub per: Micros,
}

/// The arguments of `cluster`, the command that creates the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct NewCluster {
    pub brokers: i32,
    /// One id per broker, or empty for the ids 1 to `brokers`.
    pub(crate) ids: Vec<i32>,
    /// The number of controllers. Their ids begin at 3001. Ignored in ZooKeeper profiles.
    pub controllers: i32,
    /// The brokers that are also controllers (`process.roles=broker,controller`). The first runs controller 3001, the second 3002, and so
    /// on. The remaining controllers are dedicated: each has a process of its own.
    pub(crate) combined: Vec<i32>,
    /// The rack of each dedicated controller, in order. The list repeats like `racks`.
    pub(crate) controller_racks: Vec<Rc<str>>,
    /// The rack of each broker, in order. The list repeats if there are more brokers than entries. An empty name means no rack.
    pub(crate) racks: Vec<Rc<str>>,
    pub profile: Profile,
    /// The seed of all random numbers.
    pub seed: Option<u64>,
    /// Whether to have eligible leader replicas; `None` for the profile's default.
    pub elr: Option<bool>,
    /// How followers truncate their logs.
    pub truncate: TruncationProtocol,
    /// The start time of the run on the clocks of external clients, in milliseconds since 1970. The cluster's own clock always starts at a
    /// fixed time.
    pub start_ms: Option<i64>,
    /// How long a message takes between brokers or controllers.
    pub latency: Option<Micros>,
    /// Whether processing and network times vary widely, as on busy machines.
    pub(crate) uneven: bool,
    /// Broker configurations, in the order written.
    pub configs: Configs,
}

impl NewCluster {
    /// The defaults of the internal topics, which depend on the number of brokers so that a small cluster works.
    pub(crate) fn size_defaults(&self) -> [(&'static str, &'static str); 5] {
        let (replicas, min_isr) = match self.brokers {
            ..=1 => ("1", "1"),
            2 => ("2", "2"),
            _ => ("3", "2"),
        };
        [
            ("offsets.topic.replication.factor", replicas),
            ("transaction.state.log.replication.factor", replicas),
            ("transaction.state.log.min.isr", min_isr),
            ("share.coordinator.state.topic.replication.factor", replicas),
            ("share.coordinator.state.topic.min.isr", min_isr),
        ]
    }

    /// The ids of the brokers, in the order in which racks are assigned to them.
    pub fn broker_ids(&self) -> Vec<i32> {
        if self.ids.is_empty() { (1..=self.brokers).collect() } else { self.ids.clone() }
    }

    /// The rack of the broker at an index of [`NewCluster::broker_ids`].
    pub fn rack(&self, at: usize) -> Option<Rc<str>> {
        rack_at(&self.racks, at)
    }

    /// The ids of the controllers, combined or dedicated.
    pub fn controller_ids(&self) -> Range<i32> {
        FIRST_CONTROLLER..FIRST_CONTROLLER + if self.profile.is_zookeeper() { 0 } else { self.controllers }
    }

    /// The broker in whose process a controller runs, or `None` if `controller` is not the controller of a combined node.
    pub fn combined_broker(&self, controller: i32) -> Option<i32> {
        self.controller_ids().zip(&self.combined).find(|(id, _)| *id == controller).map(|(_, broker)| *broker)
    }

    /// The controller that runs in the process of a broker, or `None` if `broker` is not a combined node.
    pub fn combined_controller(&self, broker: i32) -> Option<i32> {
        self.controller_ids().zip(&self.combined).find(|(_, id)| **id == broker).map(|(controller, _)| controller)
    }

    /// The rack of a dedicated controller.
    pub fn controller_rack(&self, controller: i32) -> Option<Rc<str>> {
        rack_at(&self.controller_racks, self.controller_ids().skip(self.combined.len()).position(|id| id == controller)?)
    }
}

fn rack_at(racks: &[Rc<str>], at: usize) -> Option<Rc<str>> {
    racks.get(at.checked_rem(racks.len())?).filter(|rack| !rack.is_empty()).cloned()
}

/// The records that a `send`, `produce` or `rate` command sends.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SendSpec {
    pub topic: Rc<str>,
    /// The target partition, or `None` to let the partitioner choose.
    pub partition: Option<i32>,
    pub key: Option<Rc<str>>,
    /// The record's value, or `None` for a tombstone. If `count` is set, this field is instead a prefix for the numbered values, and `None`
    /// means no prefix.
    pub value: Option<Rc<str>>,
    /// The number of records to send. Their values are `value` followed by 0, 1, 2 and so on.
    pub count: Option<u32>,
    /// The size to which each value is filled up.
    pub size: Option<u32>,
}

/// The arguments of `fill`, which adds history to a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fill {
    pub topic: Rc<str>,
    /// The partition that gets it all, or `None` to divide it among all partitions.
    pub partition: Option<i32>,
    pub bytes: i64,
    /// The size of each value.
    pub record: Option<u32>,
    /// The age of the first record. The last one is new.
    pub age: Option<Micros>,
}

impl Fill {
    pub fn value_bytes(&self) -> u32 {
        self.record.unwrap_or(1_000)
    }

    /// The number of records in each of `partitions`.
    pub fn records_each(&self, partitions: usize) -> i64 {
        (self.bytes / partitions.max(1) as i64 / History::record_bytes(self.value_bytes())).max(1)
    }
}

/// A state of the cluster that `wait` can wait for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Condition {
    /// All replicas of a topic are in sync, and none is being reassigned.
    InSync(Rc<str>),
    /// A group has committed the end of each partition of a topic.
    CaughtUp { group: Rc<str>, topic: Rc<str> },
}

/// The topics or partitions that a consumer reads.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum SubscriptionSpec {
    /// Topics to `subscribe()` to. Their partitions are divided among the group's members.
    Topics(Vec<Rc<str>>),
    /// Partitions to `assign()` manually.
    Partitions(Vec<TopicPartition>),
}

impl SubscriptionSpec {
    /// The partitions that the consumer assigns itself.
    pub(crate) fn assigned(&self) -> &[TopicPartition] {
        match self {
            SubscriptionSpec::Topics(_) => &[],
            SubscriptionSpec::Partitions(partitions) => partitions,
        }
    }
}

/// The subject of a `describe` command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DescribeTarget {
    /// Leaders, replicas and ISRs of a topic's partitions.
    Topic(Rc<str>),
    /// The log of a partition on each of its replicas.
    Log(TopicPartition),
    /// A group's members and committed offsets.
    Group(Rc<str>),
    /// The state of each broker according to the controller.
    Brokers,
    /// Each node's view of the quorum, and how much of the metadata log it has. No Kafka tool shows this.
    Quorum,
    /// The records that are unacknowledged or missing from an in-sync replica. The list is truncated unless `all` is set. No Kafka tool
    /// shows this.
    Records { all: bool },
}

/// A guarantee that a run is expected to keep. It is evaluated at the end, over the whole run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Promise {
    /// No acknowledged record is lost.
    NothingLost,
    /// No record is lost after a consumer has read it.
    NothingReadLost,
    /// No record is stored twice.
    StoredOnce,
    /// The records of a key are stored and read in the order in which they were sent, and none is missing in between.
    KeyOrder,
    /// Every group reads every record, from its first position in each partition on.
    ReadAll,
    /// A `read_committed` consumer reads only records of committed transactions.
    NoAbortedRead,
    /// In a pipeline that commits its offsets in transactions, each input record is processed by exactly one committed transaction.
    EffectOnce,
    /// Each record of one topic has one record in another.
    Pipeline(Pipeline),
    /// A transaction is committed or aborted as a whole.
    AllOrNothing,
    /// Every write is acknowledged within this time.
    WriteWithin(Micros),
    /// Every record is read within this time of being stored. This applies to each group and to each consumer without a group.
    ReadWithin(Micros),
    /// Every partition that loses its leader has a new one within this time.
    OnlineWithin(Micros),
    /// A group never reads a record twice. Records that it reads again because its offsets were reset do not count.
    ReadOnce,
    /// At the end of the run, `describe` prints these lines. `*` matches any text within a line.
    Answer { what: DescribeTarget, answer: Vec<String> },
}

/// The topics of a pipeline that has one output for each input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pipeline {
    pub input: Rc<str>,
    pub output: Rc<str>,
    /// Whether an output has the key of its input. Otherwise only the numbers are compared.
    pub is_by_key: bool,
}

/// An input from an external client, such as a stock Kafka client. The caller assigns the connection ids.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Outside {
    /// Opens a connection to a broker. `library` is `None` if the client does not report it.
    Connect { connection: u64, client: Rc<str>, broker: i32, library: Option<Library> },
    /// Sends a request. `call` is an id that is returned with the response.
    Request { connection: u64, call: i32, request: Rc<Request> },
    /// Closes a connection. The client is down once its last connection has closed.
    Close { connection: u64 },
    /// The server has killed the process of this client, after a `kill` command.
    Killed { client: Rc<str> },
}

/// The trigger of an `on` command: a request that reaches its server, or a fact.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trigger {
    /// The name of the request's API, or of the fact.
    pub name: Cow<'static, str>,
    /// The topic, partition, group, transactional id or node that the request or fact must concern.
    pub(crate) about: Option<Rc<str>>,
    /// The node that sends the request or emits the fact.
    pub(crate) from: Option<NodeName>,
    /// The node that receives the request.
    pub(crate) to: Option<NodeName>,
    /// The trigger fires on the Nth matching request or fact, counting from 1.
    pub(crate) nth: u32,
}

/// Selects one of a client's in-flight requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestSelector {
    pub(crate) client: NodeName,
    pub(crate) server: NodeName,
    /// Which of the outstanding requests from `client` to `server` is selected, counting from 1.
    pub(crate) nth: u32,
}

type PartitionListAccessor = fn(&mut PartitionRegistration) -> &mut Vec<i32>;

/// The broker lists of a partition, such as its replicas and its ISR. Each list is paired with its name in the output of `describe topic`.
pub(crate) const PARTITION_LISTS: [(&str, PartitionListAccessor); 6] = [
    ("replicas", |p| &mut p.replicas),
    ("isr", |p| &mut p.isr),
    ("elr", |p| &mut p.elr),
    ("lastKnownElr", |p| &mut p.last_known_elr),
    ("adding", |p| &mut p.adding_replicas),
    ("removing", |p| &mut p.removing_replicas),
];

impl Command {
    /// The command that sets the latency of a broker's disk.
    pub fn disk_latency(node: NodeName, latency: Micros) -> Command {
        Command::Disk { nodes: vec![node], latency: Some(latency), size: None, rate: None }
    }

    /// Whether the command injects a fault, now or later.
    pub fn is_fault(&self) -> bool {
        use Command::{Cut, Disk, Expire, Fail, Fault, Freeze, Isolate, Kill, LoseDir, LoseDisk, Pause, PowerLoss, Slow, Stop};
        match self {
            Command::After { command, .. } | Command::On { command, .. } => command.is_fault(),
            Kill { .. } | Stop { .. } | PowerLoss { .. } | LoseDisk { .. } | LoseDir { .. } | Pause { .. } | Freeze { .. } => true,
            Cut { .. } | Isolate { .. } | Slow { .. } | Fault { .. } | Fail { .. } | Expire { .. } | Command::LoseSegment { .. } => true,
            Disk { latency, .. } => latency.is_some(),
            _ => false,
        }
    }

    /// The command without the `after` and `on` that defer it.
    pub(crate) fn undeferred(&self) -> &Command {
        match self {
            Command::After { command, .. } | Command::On { command, .. } => command.undeferred(),
            command => command,
        }
    }

    /// The topic that the command creates, now or later.
    pub(crate) fn declared_topic(&self) -> Option<&Rc<str>> {
        let Command::Topic { topic, .. } = self.undeferred() else { return None };
        Some(topic)
    }

    /// The nodes whose process, disk or links the command changes.
    pub fn nodes(&self) -> Vec<NodeName> {
        self.clone().nodes_mut().into_iter().map(|name| name.clone()).collect()
    }

    /// Like [`Command::nodes`], for changing them.
    pub fn nodes_mut(&mut self) -> Vec<&mut NodeName> {
        match self {
            Command::Kill { node }
            | Command::Stop { node }
            | Command::Start { node, .. }
            | Command::Pause { node }
            | Command::Resume { node }
            | Command::PowerLoss { node, .. }
            | Command::LoseDisk { node }
            | Command::LoseDir { node, .. }
            | Command::Fail { node, .. }
            | Command::Expire { node }
            | Command::LoseSegment { node, .. } => vec![node],
            Command::Fault { call: Some(RequestSelector { client, server, .. }), .. } => vec![client, server],
            Command::Cut { from, to, .. } | Command::Slow { from, to, .. } | Command::Heal { between: Some((from, to)) } => vec![from, to],
            Command::Isolate { nodes } | Command::HealNodes { nodes } | Command::Disk { nodes, .. } | Command::Network { nodes, .. } => {
                nodes.iter_mut().collect()
            }
            _ => Vec::new(),
        }
    }

    /// Whether the command can be deferred with `after` or `on`. A command cannot be deferred if it creates the cluster, prints output,
    /// waits, or comes from an external client.
    pub fn can_be_delayed(&self) -> bool {
        use Command::{Await, Cluster, Describe, Outside, Produce, Promise, Read, Type, Wait, WaitOn, World};
        let is_now = matches!(
            self,
            Cluster(_)
                | World(_)
                | Await { .. }
                | Describe(_)
                | Outside(_)
                | Produce { .. }
                | Promise(_)
                | Read { .. }
                | Type { .. }
                | Wait { .. }
                | WaitOn(_)
                | Command::WaitUntil(_)
                | Command::Clock
        );
        !is_now
    }
}

impl From<Command> for String {
    fn from(command: Command) -> String {
        command.to_string()
    }
}

impl TryFrom<String> for Command {
    type Error = &'static str;

    fn try_from(line: String) -> Result<Command, &'static str> {
        Command::parse_printed(&line).ok_or("a command")
    }
}

/// A command that a world accepts. Configuration entries in a command keep the order in which they were written.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub enum Command {
    /// Creates the cluster.
    Cluster(NewCluster),
    /// Loads a world that was stored as this text, by `World::store`.
    World(Rc<str>),
    /// Adds a broker.
    Broker { broker: i32, rack: Option<Rc<str>> },
    /// Removes a stopped broker from the cluster.
    Unregister { broker: i32 },
    /// Creates a topic. With -1 partitions or replicas, the brokers' defaults apply.
    Topic { topic: Rc<str>, placement: Placement, configs: Configs },
    /// Increases the number of partitions.
    Partitions { topic: Rc<str>, count: i32 },
    /// Changes the configuration of a topic, a group, a broker, or all brokers.
    Config { resource: ConfigResource, configs: Configs },
    /// Deletes a topic.
    Delete { topic: Rc<str> },
    /// DeleteRecords: removes everything before an offset.
    DeleteRecords { partition: TopicPartition, offset: i64 },
    /// Starts a producer.
    Producer { producer: Rc<str>, configs: Configs },
    /// Sends records one at a time, each after the previous one has completed, and waits for all outcomes.
    Produce { producer: Rc<str>, send: SendSpec },
    /// Sends records without waiting.
    Send { producer: Rc<str>, send: SendSpec },
    /// Waits for the outcomes of all records sent so far.
    Await { producer: Rc<str> },
    /// Keeps sending records at a steady rate. `send.count` is always `None` here.
    Rate { producer: Rc<str>, rate: Rate, send: SendSpec },
    /// Stops sending at a steady rate.
    RateOff { producer: Rc<str> },
    /// Begins a transaction.
    Begin { producer: Rc<str> },
    /// Commits a producer's transaction, or a consumer's positions.
    Commit { client: Rc<str> },
    /// Aborts a transaction.
    Abort { producer: Rc<str> },
    /// Adds a consumer's positions to the producer's transaction. `epoch` overrides the consumer's current member epoch.
    Offsets { producer: Rc<str>, consumer: Rc<str>, epoch: Option<i32> },
    /// Starts a consumer, which keeps polling. `process` is the application's processing time per record.
    Consumer { consumer: Rc<str>, subscription: SubscriptionSpec, group: Option<Rc<str>>, process: Option<Micros>, configs: Configs },
    /// Changes a consumer's subscription.
    Subscribe { consumer: Rc<str>, topics: Vec<Rc<str>> },
    /// Stops or resumes the application's calls to `poll()`. The consumer keeps sending heartbeats either way.
    Poll { consumer: Rc<str>, on: bool },
    /// Starts a member of a share group, which keeps polling.
    Share { consumer: Rc<str>, topics: Vec<Rc<str>>, group: Rc<str>, configs: Configs },
    /// Acknowledges records that a share consumer holds. `None` means all of them.
    Acknowledge { consumer: Rc<str>, records: Option<Vec<(TopicPartition, i64)>>, answer: Acknowledgement },
    /// Sets a group's committed offset without being a member of the group.
    Reset { group: Rc<str>, partition: TopicPartition, offset: i64 },
    /// Prints the records that a consumer has received since the last `read`.
    Read { consumer: Rc<str> },
    /// Moves a consumer's position.
    Seek { consumer: Rc<str>, partition: TopicPartition, offset: i64 },
    /// Closes a client cleanly.
    Close { client: Rc<str> },
    /// Pauses a client's process.
    Freeze { client: Rc<str> },
    /// Resumes a client's process.
    Thaw { client: Rc<str> },
    /// Kills a process.
    Kill { node: NodeName },
    /// Shuts a node down cleanly.
    Stop { node: NodeName },
    /// Starts a process again on the same disk, with changed configurations if there are any.
    Start { node: NodeName, configs: Configs },
    /// Pauses a process.
    Pause { node: NodeName },
    /// Resumes a paused process.
    Resume { node: NodeName },
    /// Kills a node and discards all its unflushed data. If `keep` is set, only the listed partitions lose records: each log is cut to the
    /// given number of records.
    PowerLoss { node: NodeName, keep: Option<Vec<(TopicPartition, i64)>> },
    /// Kills a broker or a controller and empties its disk.
    LoseDisk { node: NodeName },
    /// Fails one log directory of a running broker.
    LoseDir { node: NodeName, dir: Rc<str> },
    /// Drops all packets between two nodes. If `one_way` is set, only packets sent by `from` are dropped.
    Cut { from: NodeName, to: NodeName, one_way: bool },
    /// Drops all packets between these nodes and all others, including those that are added later.
    Isolate { nodes: Vec<NodeName> },
    /// Heals all links of these nodes, except those to other isolated nodes. This ends [`Command::Isolate`].
    HealNodes { nodes: Vec<NodeName> },
    /// Heals the link between two nodes, or all links.
    Heal { between: Option<(NodeName, NodeName)> },
    /// Sets the latency, jitter and packet loss of the network link between two nodes, in both directions.
    Slow { from: NodeName, to: NodeName, latency: Micros, jitter: Micros, loss: Option<Fraction> },
    /// Makes a follower stop fetching a partition (`AbstractFetcherThread.markPartitionFailed`) until its leader changes or the broker
    /// restarts.
    Fail { node: NodeName, partition: TopicPartition },
    /// Lets a client's sessions in its consumer groups expire now, as if it had missed its heartbeats.
    Expire { node: NodeName },
    /// Changes those properties of brokers' disks that are `Some`: the latency of a write, the size of each log directory, and the bytes per
    /// second. An inner `None` removes the limit.
    Disk { nodes: Vec<NodeName>, latency: Option<Micros>, size: Option<Option<i64>>, rate: Option<Option<i64>> },
    /// Sets the bytes per second that each of these brokers can send, and receive.
    Network { nodes: Vec<NodeName>, rate: Option<i64> },
    /// Adds history to a topic.
    Fill(Fill),
    /// Deletes the file of the segment that holds an offset on a broker.
    LoseSegment { node: NodeName, partition: TopicPartition, offset: i64 },
    /// Starts a service, or changes it.
    Service { service: Rc<str>, instances: Option<u32>, settings: Rc<ServiceSettings> },
    /// Lets time pass until a condition holds.
    WaitUntil(Condition),
    /// Prints the time since the previous `clock`.
    Clock,
    /// Triggers a leader election (the `ElectLeaders` API).
    Elect { election: ElectionType, partition: TopicPartition },
    /// Reassigns a partition (the `AlterPartitionReassignments` API). `None` cancels the reassignment.
    Reassign { partition: TopicPartition, replicas: Option<Vec<i32>> },
    /// Applies another command after a delay, regardless of what happens in between.
    After { delay: Micros, command: Rc<Command> },
    /// Applies another command each time the trigger occurs. `times` limits the number of repetitions; `None` means no limit.
    On { occurrence: Trigger, times: Option<u32>, command: Rc<Command> },
    /// Cancels every `On` with this trigger. `None` cancels all of them, and the faults that `After` has yet to inject.
    Off(Option<Trigger>),
    /// Delays, drops or fails a request. `call` selects an outstanding request. If it is `None`, the fault applies to the request that
    /// triggered the enclosing `On`.
    Fault { fault: RequestFault, call: Option<RequestSelector> },
    /// Lets time pass.
    Wait { duration: Micros },
    /// Lets time pass until the trigger occurs. Without a trigger, waits until all `On` commands have reached their `times` limit. Commands
    /// without a limit are ignored.
    WaitOn(Option<Trigger>),
    /// Prints part of the cluster's state.
    Describe(DescribeTarget),
    /// Declares a guarantee to check at the end of the run. It does not affect the cluster.
    Promise(Promise),
    /// Applies an input from an external client.
    Outside(Outside),
    /// Gives the network and the running nodes other random numbers from now on.
    Reseed(u64),
    /// Types a line into a terminal. Terminals are numbered from 1. `^C` and `^D` stand for those keys.
    Type { terminal: u8, line: Rc<str> },
}

//! Answers "What if?": how would a broker failure affect each client? The failure is injected into a fork of the run, and the fork is
//! simulated until the cluster has recovered. [`ClientAccounting`] measures the impact.

use super::durations;
use super::evidence::{RefusedLine, refused_line, risky_writes};
use super::run::causes_election_race;
use super::traffic::{after, has_stream, stream_commands, streaming_producers};
use super::trouble::{GROUP_RECOVERY_DURATION, Trouble};
use crate::judge::{ClientImpactReport, Harm, Judgement, Recorder};
use crate::kafka::fact::Fact;
use crate::kafka::record::{OFFSETS_TOPIC, TopicPartition, is_internal};
use crate::lab::Lab;
use crate::language::command::{Command, NodeName};
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND, SortedMap};
use crate::world::World;
use crate::world::account::{ClientAccounting, EarlierRun};
use std::collections::BTreeSet;
use std::ops::Range;
use std::rc::Rc;

/// A cluster with at least this many brokers counts as large. In a large cluster, a pair of brokers is examined only if they share a
/// partition, or are both controllers too.
pub(crate) const LARGE_CLUSTER_BROKERS: usize = 13;
/// The longest timeout of a client or broker that a fork waits for after the brokers have come back.
const MAX_SETTLING_TIME: Micros = 300 * SECOND;
/// How much longer a fork then waits for a cluster that has not recovered.
const RECOVERY_TIMEOUT: Micros = 40 * SECOND;
/// How long a fork runs if the brokers never come back. Producers give up after two minutes.
const PERMANENT_FAILURE_DURATION: Micros = 150 * SECOND;
/// How long all clients must go without waiting before the cluster counts as recovered.
const QUIET_DURATION: Micros = 2 * SECOND;
/// The send rate to simulate if no producer sends continuously. Client wait times can't be measured without traffic.
pub const ASSUMED_RECORDS_PER_SECOND: u32 = 5;
/// How long that traffic runs before the failure, so that there are records to lose. It ends between two sends.
const ASSUMED_LEAD: Micros = 2100 * MILLISECOND;

/// How brokers fail.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FailureMode {
    /// The process dies; everything written is kept, because the host stays up.
    #[default]
    Crash,
    /// The host stops responding, and all data that was not flushed is lost.
    PowerLoss,
    /// Everything on the disk is lost.
    DiskLoss,
    /// The failing brokers keep running, but are cut off from all other nodes.
    CutOff,
}

/// A failure to examine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BrokerFailure {
    pub mode: FailureMode,
    /// How long the failure lasts, or `None` if it is permanent.
    pub duration: Option<Micros>,
}

impl Default for BrokerFailure {
    fn default() -> BrokerFailure {
        BrokerFailure { mode: FailureMode::Crash, duration: Some(120 * SECOND) }
    }
}

impl BrokerFailure {
    /// Whether the failure can affect a node. A node that is down can only lose its disk.
    fn can_affect(self, world: &World, node: i32) -> bool {
        self.mode == FailureMode::DiskLoss || world.is_up(NodeId(node))
    }

    /// The time until the brokers are started again, if the failure `lasts` this long. A broker exits while ZooKeeper still holds its
    /// previous session, so a service manager gets it running only after that.
    fn start_delay(self, world: &World, lasts: Micros) -> Micros {
        if world.zookeeper.is_some() && self.mode != FailureMode::CutOff { lasts.max(world.session_timeout()) } else { lasts }
    }

    /// Returns the commands that inject this failure into `nodes` now. These are brokers and dedicated controllers. When the failure ends,
    /// they are started again, and so are the brokers that were already down.
    pub fn commands(self, world: &World, nodes: &[i32]) -> Vec<Command> {
        let hit: Vec<i32> = nodes.iter().copied().filter(|id| self.can_affect(world, *id)).collect();
        let names = || hit.iter().map(|id| NodeName::Node(*id));
        let is_cut = self.mode == FailureMode::CutOff && !hit.is_empty();
        let mut commands: Vec<Command> = match self.mode {
            FailureMode::Crash => names().map(|node| Command::Kill { node }).collect(),
            FailureMode::PowerLoss => names().map(|node| Command::PowerLoss { node, keep: None }).collect(),
            FailureMode::DiskLoss => names().map(|node| Command::LoseDisk { node }).collect(),
            FailureMode::CutOff => is_cut.then(|| Command::Isolate { nodes: names().collect() }).into_iter().collect(),
        };
        let Some(delay) = self.duration else { return commands };
        let heal = is_cut.then(|| Command::HealNodes { nodes: names().collect() });
        let controllers = hit.iter().copied().filter(|id| world.controllers.contains_key(id));
        let is_stopped = |id: &i32| !world.is_up(NodeId(*id)) || (hit.contains(id) && !is_cut);
        let stopped = controllers.chain(world.member_brokers()).filter(is_stopped);
        let starts = stopped.map(|id| Command::Start { node: NodeName::Node(id), configs: Vec::new() });
        let start_delay = self.start_delay(world, delay);
        commands.extend(heal.map(|heal| after(delay, heal)).into_iter().chain(starts.map(|start| after(start_delay, start))));
        commands
    }
}

/// What a failure does to the controllers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QuorumImpact {
    /// The failure does not take the majority away.
    Kept,
    /// No majority of the voters is left outside the failure.
    MajorityLost,
    /// A rack fails, and it is not known where all controllers are. They are assumed to be elsewhere.
    AssumedElsewhere,
}

/// The impact of a failure, measured in a fork.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailureImpact {
    pub report: ClientImpactReport,
    /// A line that Kafka has refused, so that the cluster is not the one that the user described.
    pub refused: Option<RefusedLine>,
    /// Whether the cluster recovered. If not, `report` describes the state when the fork timed out.
    pub healed: bool,
    /// Whether the fork timed out although the failure had ended, or while a consumer was not in its group. More harm may then follow.
    pub is_unfinished: bool,
    /// The partitions that had no acknowledged record, and that were damaged in every in-sync replica or had an unclean election.
    pub untested: Vec<TopicPartition>,
    /// The partitions whose ISR became too small for writes with `acks=all`.
    pub below_min_isr: BTreeSet<TopicPartition>,
    /// The partitions that could not be written for more than a second, and for more than twice the longest wait for an ack.
    pub long_unwritable: Vec<TopicPartition>,
    /// Whether most controllers lose their disks and come back. Whether the metadata survives is then a matter of chance.
    pub has_election_race: bool,
    /// A topic that loses a leader, and that a producer writes to with acks=1. A failure at another instant can lose its records.
    pub early_acks: Option<Rc<str>>,
    /// A topic that loses a leader, and that a producer writes to with acks=0.
    pub no_acks: Option<Rc<str>>,
    /// A partition whose reader had no position when the failure began, or started during it. The records before its first
    /// position are not counted as skipped.
    pub unpositioned: Option<TopicPartition>,
    /// A partition that may lose records with other timing, for example if the wrong replica is back first when the failure ends.
    pub timing_risk: Option<TopicPartition>,
    /// A client that loses a leader and may then ask another silent broker for metadata. Chance decides how long it waits.
    pub metadata_risk: Option<Rc<str>>,
    /// The partition of a running group's offsets, if its ISR was too small for more than a second.
    pub blocked_coordinator: Option<TopicPartition>,
}

/// A row of the "What if" table: a set of nodes that fail together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WhatIfRow {
    /// The rack, if the brokers are a whole rack.
    pub rack: Option<Rc<str>>,
    /// The ids of the failing brokers, in ascending order.
    pub brokers: Vec<i32>,
    /// The ids of the dedicated controllers that fail with the rack.
    pub controllers: Vec<i32>,
    pub quorum: QuorumImpact,
    /// The impact of the failure, or `None` until it has been simulated.
    pub outcome: Option<Rc<FailureImpact>>,
}

impl WhatIfRow {
    fn new(world: &World, rack: Option<Rc<str>>, nodes: Vec<i32>) -> WhatIfRow {
        let fails = |id: &i32| nodes.contains(&world.process_of(NodeId(*id)).0);
        let quorum = if world.controllers.keys().any(fails) && !keeps_quorum(world, &nodes) {
            QuorumImpact::MajorityLost
        } else if rack.is_some() && world.has_controllers_without_rack() {
            QuorumImpact::AssumedElsewhere
        } else {
            QuorumImpact::Kept
        };
        let (brokers, controllers) = nodes.iter().partition(|id| world.brokers.contains_key(id));
        WhatIfRow { rack, brokers, controllers, quorum, outcome: None }
    }

    /// The failing brokers and dedicated controllers.
    pub fn nodes(&self) -> Vec<i32> {
        [&self.brokers[..], &self.controllers].concat()
    }

    /// Whether the row is a pair of brokers, as opposed to a single broker or a whole rack.
    pub fn is_pair(&self) -> bool {
        self.rack.is_none() && self.brokers.len() > 1
    }
}

/// The "What if" table for one instant, filled in row by row.
#[derive(Clone, Debug)]
pub struct WhatIfTable {
    pub(crate) failure: BrokerFailure,
    /// The rows, in this order: single brokers, racks that are more than one broker, pairs of brokers.
    pub rows: Vec<WhatIfRow>,
    /// The commands that start the assumed traffic, if the run has no traffic of its own.
    pub assumed: Vec<Command>,
    /// The instant of the run for which the table was made.
    start_time: Micros,
    /// The world in which the failures begin.
    base: Rc<World>,
    earlier_run: Option<EarlierRun>,
    /// The fork being simulated, with the index of its row.
    fork: Option<(usize, Fork)>,
}

/// A copy of the world into which a failure has been injected.
#[derive(Clone, Debug)]
pub struct Fork {
    pub(crate) world: World,
    account: ClientAccounting,
    recorder: Recorder,
    /// The time by which every timeout that began during the failure has expired, or `None` if the failure is permanent. Until then, a
    /// client can be waiting for a host that has forgotten its request, although the cluster looks healthy.
    settles_at: Option<Micros>,
    ends_at: Micros,
    /// Whether `ends_at` has been postponed for a consumer that is not in its group.
    awaits_members: bool,
    checked_at: Micros,
    /// How many dedicated controllers were down before the failure, and are not started when it ends.
    controllers_left_down: usize,
    initial_trouble: Trouble,
    untested: Vec<TopicPartition>,
    /// When each partition first fell below its minimum ISR, and when it last recovered. The end is `Micros::MAX` until then.
    below_min_isr: SortedMap<TopicPartition, Range<Micros>>,
    has_election_race: bool,
    early_acks: Option<Rc<str>>,
    no_acks: Option<Rc<str>>,
    unpositioned: Option<TopicPartition>,
    timing_risk: Option<TopicPartition>,
    metadata_risk: Option<Rc<str>>,
}

/// Whether a majority of the controllers is running outside of `nodes`. Always true with ZooKeeper.
fn keeps_quorum(world: &World, nodes: &[i32]) -> bool {
    let left = world.controllers.keys().filter(|id| !nodes.contains(&world.process_of(NodeId(**id)).0) && world.is_running(**id));
    world.controllers.is_empty() || left.count() * 2 > world.controllers.len()
}

/// Finds a partition that may lose committed records if the failure of the nodes `failed` has other timing. `base` and `world` are the
/// states just before and after it. The rules err on the side of doubt: they ignore that ELR can select the right replica.
fn find_timing_risk(base: &World, world: &World, failure: BrokerFailure, failed: &[i32]) -> Option<TopicPartition> {
    let is_stopped = |id: &i32| !world.is_up(NodeId(*id));
    let destroys_data = matches!(failure.mode, FailureMode::PowerLoss | FailureMode::DiskLoss);
    // A new controller can fence the surviving brokers together with the failed ones, and then elect any of them.
    let has_lost_quorum = !keeps_quorum(base, failed);
    let image = world.metadata()?;
    let topics = world.user_topics().chain(image.topics.keys().filter(|topic| is_internal(topic)));
    topics.flat_map(|topic| world.partitions(topic)).find(|partition| {
        let Some(state) = image.partition(partition) else { return false };
        // The ledger does not follow the records of the coordinators.
        let high_watermarks = base.brokers.values().filter_map(|broker| Some(broker.replicas.get(partition)?.high_watermark));
        let internal_end = high_watermarks.max().filter(|_| is_internal(&partition.topic)).unwrap_or(0);
        let has_records = internal_end > 0 || world.ledger.acknowledged_count(partition) > 0;
        let lacks_record = |id: &i32| {
            let log = world.brokers.get(id).and_then(|broker| broker.log(partition));
            is_stopped(id)
                && log.map_or(has_records, |log| log.end_offset() < internal_end || world.ledger.acknowledged_in(partition, log)[1])
        };
        let has_lost_isr = state.isr.iter().all(|id| failed.contains(id) || is_stopped(id));
        let may_elect_wrong_replica =
            (has_lost_isr && world.allows_unclean_elections(&partition.topic) && state.replicas.iter().any(lacks_record))
                || (destroys_data && (has_lost_isr || has_lost_quorum) && state.isr.iter().any(lacks_record));
        // At another instant, the latest record is not flushed yet.
        let flushes_late = || world.brokers.values().any(|broker| world.flushes_late(broker, &partition.topic));
        (failure.duration.is_some() && may_elect_wrong_replica)
            || (failure.mode == FailureMode::PowerLoss && has_records && has_lost_isr && flushes_late())
    })
}

/// Finds a client that uses one of the `failed` brokers, and that may send its next metadata request to another one. It prefers a broker to
/// which it is connected (`NetworkClient.leastLoadedNode`).
fn find_metadata_risk(base: &World, failure: BrokerFailure, failed: &[i32]) -> Option<Rc<str>> {
    let is_silent = matches!(failure.mode, FailureMode::PowerLoss | FailureMode::CutOff);
    let is_short = failure.duration.is_some_and(|lasts| lasts <= base.session_timeout() + SECOND);
    let (silent, spared): (Vec<i32>, _) = base.member_brokers().partition(|id| failed.contains(id));
    if !is_silent || is_short || silent.len() < 2 || spared.is_empty() {
        return None;
    }
    let producers = base.producers().map(|(node, of)| (*node, of.client.metadata()));
    let mut clients = producers.chain(base.consumers().map(|(node, of)| (*node, of.client.metadata())));
    let (node, _) = clients.find(|(node, metadata)| {
        let (lost, kept): (Vec<NodeId>, _) = metadata.connected_brokers().partition(|broker| silent.contains(&broker.0));
        base.is_up(*node) && (lost.len() > 1 || (lost.len() == 1 && kept.is_empty()))
    })?;
    Some(base.name(node).to_string().into())
}

impl Fork {
    pub fn new(base: &World, earlier_run: Option<EarlierRun>, failure: BrokerFailure, nodes: &[i32]) -> Fork {
        let (mut world, account) = (base.clone(), ClientAccounting::begin_after(base, earlier_run));
        for command in failure.commands(base, nodes) {
            let given = world.apply(&command);
            debug_assert!(given.is_ok(), "{command}: {given:?}");
        }
        let settles_at = failure
            .duration
            .map(|lasts| base.now + failure.start_delay(base, lasts) + durations::settling_time(base).min(MAX_SETTLING_TIME));
        let ends_at = settles_at.map_or(base.now + PERMANENT_FAILURE_DURATION, |at| at + RECOVERY_TIMEOUT);
        let controllers_left_down =
            base.dedicated_controllers().filter(|node| !base.is_running(node.0) && !nodes.contains(&node.0)).count();
        let destroys_data = matches!(failure.mode, FailureMode::PowerLoss | FailureMode::DiskLoss);
        let is_untested = |partition: &TopicPartition| {
            let state = base.metadata().and_then(|image| image.partition(partition));
            let is_exposed = state.is_some_and(|state| !state.isr.is_empty() && state.isr.iter().all(|id| nodes.contains(id)));
            destroys_data && is_exposed && base.ledger.acknowledged_count(partition) == 0
        };
        let untested = base.user_topics().flat_map(|topic| base.partitions(topic)).filter(is_untested).collect();
        let initial_trouble = Trouble::count(base, true);
        let has_election_race = failure.mode == FailureMode::DiskLoss
            && failure.duration.is_some()
            && causes_election_race(base, nodes.iter().copied().map(NodeId));
        // The partitioner can move on to any partition of the topic.
        let loses_leader = |topic: &&Rc<str>| base.partitions(topic).iter().any(|of| base.leader(of).is_some_and(|id| nodes.contains(&id)));
        let topic_at_risk = |acks| {
            let written = risky_writes(base, acks).filter(|(node, _)| base.is_up(*node)).map(|(_, of)| &of.topic);
            BTreeSet::from_iter(written).into_iter().find(loses_leader).cloned()
        };
        let mut fork = Fork {
            unpositioned: account.partition_without_position(base),
            timing_risk: find_timing_risk(base, &world, failure, nodes),
            metadata_risk: find_metadata_risk(base, failure, nodes),
            world,
            account,
            recorder: Recorder::begin(base),
            settles_at,
            ends_at,
            awaits_members: false,
            checked_at: base.now,
            controllers_left_down,
            initial_trouble,
            untested,
            below_min_isr: SortedMap::new(),
            has_election_race,
            early_acks: topic_at_risk(1),
            no_acks: topic_at_risk(0),
        };
        fork.collect_facts();
        fork
    }

    /// Drains the world's new facts and passes them to the account.
    fn collect_facts(&mut self) {
        let facts = self.world.drain_facts();
        self.account.on_facts(&self.world, &facts);
        self.recorder.on_facts(&self.world, &facts);
        for entry in facts {
            if matches!(entry.fact, Fact::ConsumerStarted { .. } | Fact::Subscribed { .. }) && self.unpositioned.is_none() {
                self.unpositioned = self.account.partition_without_position(&self.world);
            }
            if let Fact::LeaderElected { partition, unclean: true, .. } = &entry.fact
                && !is_internal(&partition.topic)
                && self.world.ledger.acknowledged_count(partition) == 0
                && !self.untested.contains(partition)
            {
                self.untested.push(partition.clone());
            }
            if let Fact::IsrChanged { partition, from, to } = entry.fact
                && let Some(state) = self.world.metadata().and_then(|image| image.partition(&partition))
            {
                let required = self.world.required_isr_size(&partition.topic, state.replicas.len());
                if to.len() < required.min(from.len()) {
                    self.below_min_isr.entry(partition).or_insert(entry.at..entry.at).end = Micros::MAX;
                } else if let Some(time) = self.below_min_isr.get_mut(&partition).filter(|_| to.len() >= required) {
                    time.end = time.end.min(entry.at);
                }
            }
        }
    }

    /// Simulates at most `steps` steps. Returns the impact once the cluster has recovered or the fork has timed out.
    pub fn advance(&mut self, steps: usize) -> Option<FailureImpact> {
        for _ in 0..steps {
            let look_at = (self.checked_at + SECOND).min(self.ends_at);
            if !self.world.step_until(look_at) {
                self.checked_at = look_at;
                if look_at == self.ends_at && !self.awaits_members && self.has_removed_members() {
                    (self.ends_at, self.awaits_members) = (self.ends_at + GROUP_RECOVERY_DURATION, true);
                }
                let healed = self.is_settled();
                if healed || look_at == self.ends_at {
                    let is_unfinished = !healed && (self.settles_at.is_some() || self.has_removed_members());
                    let report = Judgement::new(&self.recorder, &self.world).report();
                    return Some(FailureImpact {
                        long_unwritable: self.unwritable_longer_than((2 * report.longest(Harm::WriteDelay)).max(SECOND)),
                        report,
                        refused: refused_line(&self.world),
                        healed,
                        is_unfinished,
                        untested: self.untested.clone(),
                        below_min_isr: self.below_min_isr.keys().filter(|partition| !is_internal(&partition.topic)).cloned().collect(),
                        has_election_race: self.has_election_race,
                        early_acks: self.early_acks.clone(),
                        no_acks: self.no_acks.clone(),
                        unpositioned: self.unpositioned.clone(),
                        timing_risk: self.timing_risk.clone(),
                        metadata_risk: self.metadata_risk.clone(),
                        blocked_coordinator: self.blocked_coordinator(),
                    });
                }
                continue;
            }
            self.collect_facts();
        }
        None
    }

    fn time_below_min_isr(&self, partition: &TopicPartition) -> Micros {
        self.below_min_isr.get(partition).map_or(0, |time| time.end.min(self.world.now) - time.start)
    }

    fn blocked_coordinator(&self) -> Option<TopicPartition> {
        let groups = self.world.consumers().filter(|(node, _)| self.world.is_up(**node)).filter_map(|(_, of)| of.group.as_ref());
        let mut partitions = groups.filter_map(|group| self.world.coordinator_partition(OFFSETS_TOPIC, group));
        partitions.find(|partition| self.time_below_min_isr(partition) > SECOND)
    }

    fn unwritable_longer_than(&self, limit: Micros) -> Vec<TopicPartition> {
        let (now, needs_isr) = (self.world.now, self.world.producers().any(|(_, producer)| producer.client.config().acks < 0));
        let is_refusing = |partition: &_| needs_isr && self.time_below_min_isr(partition) > limit;
        let partitions = self.world.user_topics().flat_map(|topic| self.world.partitions(topic));
        partitions.filter(|partition| self.account.longest_outage(partition, now) > limit || is_refusing(partition)).collect()
    }

    /// Whether a consumer's group has no coordinator, or has removed the consumer without its knowledge.
    fn has_removed_members(&self) -> bool {
        Trouble::count(&self.world, true).removed_members > self.initial_trouble.removed_members
    }

    /// Whether all brokers are back, every replica is in sync, every consumer is in its group, and no client has had to wait recently.
    fn is_settled(&self) -> bool {
        let world = &self.world;
        self.settles_at.is_some_and(|at| at < world.now)
            && world.has_healed(self.controllers_left_down)
            && !Trouble::count(world, true).exceeds(&self.initial_trouble)
            && !self.account.has_waited_since(world.now - QUIET_DURATION)
    }
}

impl WhatIfTable {
    /// An empty table for a world.
    pub fn new(base: Rc<World>, failure: BrokerFailure) -> WhatIfTable {
        let mut rows = Vec::new();
        if let Some(image) = base.metadata() {
            let mut add = |rack: Option<Rc<str>>, nodes: Vec<i32>| rows.push(WhatIfRow::new(&base, rack, nodes));
            let ids: Vec<i32> = base.member_brokers().filter(|id| failure.can_affect(&base, *id)).collect();
            for id in &ids {
                add(None, vec![*id]);
            }
            for rack in base.racks() {
                let is_controller = |id: &i32| base.controllers.contains_key(id);
                let is_hit = |id: &i32| ids.contains(id) || (is_controller(id) && failure.can_affect(&base, *id));
                let nodes: Vec<i32> = base.rack_nodes(&rack).into_iter().map(|node| node.0).filter(is_hit).collect();
                if nodes.len() > 1 || nodes.iter().any(is_controller) {
                    add(Some(rack), nodes);
                }
            }
            let few = ids.len() < LARGE_CLUSTER_BROKERS;
            let share = |a: i32, b: i32| {
                let mut all = image.topics.values().flat_map(|topic| &topic.partitions);
                all.any(|partition| partition.replicas.contains(&a) && partition.replicas.contains(&b))
            };
            let is_voter = |id: i32| base.combined_controller(NodeId(id)).is_some();
            for (i, a) in ids.iter().enumerate() {
                for b in ids.iter().skip(i + 1).filter(|b| few || (is_voter(*a) && is_voter(**b)) || share(*a, **b)) {
                    add(None, vec![*a, *b]);
                }
            }
        }
        WhatIfTable { failure, rows, assumed: Vec::new(), start_time: base.now, base, earlier_run: None, fork: None }
    }

    /// An empty table for the playhead of a run. If no producer sends continuously, they start to, and the failures begin two seconds later.
    pub fn with_traffic(lab: &Lab, failure: BrokerFailure) -> WhatIfTable {
        let (world, mut earlier_run) = (lab.world(), None::<EarlierRun>);
        let is_online = |replicas: &[i32]| replicas.iter().any(|id| world.is_up(NodeId(*id)));
        let mut assumed = if has_stream(world) {
            Vec::new()
        } else {
            stream_commands(world, streaming_producers(world, is_online), ASSUMED_RECORDS_PER_SECOND)
        };
        let mut base = world.clone();
        assumed.retain(|stream| base.apply(stream).is_ok());
        while !assumed.is_empty() && base.step_until(world.now + ASSUMED_LEAD) {
            let facts = base.drain_facts();
            earlier_run.iter_mut().for_each(|earlier| earlier.on_facts(&base, &facts));
        }
        let earlier_run = earlier_run.map(|earlier| earlier.extended_to(&base));
        WhatIfTable { assumed, earlier_run, start_time: world.now, ..WhatIfTable::new(Rc::new(base), failure) }
    }

    /// The brokers that are down before the failures begin.
    pub fn stopped_brokers(&self) -> Vec<i32> {
        self.base.member_brokers().filter(|id| !self.base.is_up(NodeId(*id))).collect()
    }

    /// The instant of the run for which the table was made.
    pub fn start_time(&self) -> Micros {
        self.start_time
    }

    /// Finds the first row in `wanted` that has no outcome yet, and simulates it for at most `steps` steps. Returns false if there is no
    /// such row.
    pub fn advance(&mut self, wanted: impl IntoIterator<Item = usize>, steps: usize) -> bool {
        let is_open = |at: &usize| self.rows.get(*at).is_some_and(|row| row.outcome.is_none());
        let Some(at) = wanted.into_iter().find(is_open) else { return false };
        // Start a new fork if a different row now has priority.
        if self.fork.as_ref().is_none_or(|(of, _)| *of != at) {
            self.fork = Some((at, Fork::new(&self.base, self.earlier_run.clone(), self.failure, &self.rows[at].nodes())));
        }
        if let Some((_, fork)) = &mut self.fork
            && let Some(outcome) = fork.advance(steps)
        {
            self.rows[at].outcome = Some(Rc::new(outcome));
            self.fork = None;
        }
        true
    }

    /// The commands that start the assumed traffic and inject the failure of a row, if they are applied at the start time.
    pub fn commands(&self, row: usize) -> Vec<Command> {
        let lead = self.base.now - self.start_time;
        let delayed = |command| match command {
            Command::After { delay, command } => Command::After { delay: lead + delay, command },
            command => after(lead, command),
        };
        let failure = self.rows.get(row).into_iter().flat_map(|row| self.failure.commands(&self.base, &row.nodes()));
        self.assumed.iter().cloned().chain(failure.map(delayed)).collect()
    }
}

//! A client's cached cluster metadata and connection states, and the rules for refreshing the metadata (Metadata, NetworkClient).

use crate::config::{Config, Scope};
use crate::effect::{CallId, Channel, Effects, Reply};
use crate::errors::ErrorCode;
use crate::protocol::{CallError, MetadataResponse, PartitionMetadata, Request, Response};
use crate::record::{Topic, TopicId, TopicPartition, compare_topics};
use crate::sim::rng::Rng;
use crate::sim::{MILLISECOND, Micros, NodeId, SortedMap};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::rc::Rc;

/// The configurations that all clients share.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ClientConfig {
    /// `retry.backoff.ms`.
    pub retry_backoff: Micros,
    /// `retry.backoff.max.ms`.
    pub retry_backoff_max: Micros,
    /// `reconnect.backoff.ms`.
    pub(crate) reconnect_backoff: Micros,
    /// `reconnect.backoff.max.ms`.
    pub(crate) reconnect_backoff_max: Micros,
    /// `request.timeout.ms`.
    pub request_timeout: Micros,
    /// `metadata.max.age.ms`.
    pub metadata_max_age: Micros,
    /// Whether `metadata.recovery.strategy` is `rebootstrap`.
    pub(crate) rebootstrap: bool,
    /// `metadata.recovery.rebootstrap.trigger.ms`.
    pub(crate) rebootstrap_trigger: Micros,
    /// `allow.auto.create.topics`. Always true for producers.
    pub(crate) allow_auto_create_topics: bool,
}

impl ClientConfig {
    pub(crate) fn new(config: &Config) -> Self {
        ClientConfig {
            retry_backoff: config.micros("retry.backoff.ms"),
            retry_backoff_max: config.micros("retry.backoff.max.ms"),
            reconnect_backoff: config.micros("reconnect.backoff.ms"),
            reconnect_backoff_max: config.micros("reconnect.backoff.max.ms"),
            request_timeout: config.micros("request.timeout.ms"),
            metadata_max_age: config.micros("metadata.max.age.ms"),
            rebootstrap: config.text("metadata.recovery.strategy").eq_ignore_ascii_case("rebootstrap"),
            rebootstrap_trigger: config.micros("metadata.recovery.rebootstrap.trigger.ms"),
            allow_auto_create_topics: config.scope != Scope::Consumer || config.bool("allow.auto.create.topics"),
        }
    }
}

/// A topic's entry in the client's metadata cache.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct CachedTopic {
    pub(crate) id: TopicId,
    /// The metadata of the topic's partitions, sorted by partition number.
    pub(crate) partitions: Vec<PartitionMetadata>,
}

/// The client's state for its connection to one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct NodeState {
    connected: bool,
    /// Whether the connection has only served to bootstrap. Kafka's client knows it under a negative node id, and never uses it again.
    is_bootstrap: bool,
    in_flight: usize,
    /// The number of calls that failed with a lost connection. Each call is counted until its failure reply reaches the client.
    broken: usize,
    failures: u32,
    retry_at: Micros,
    /// The end of the throttle time in the node's last response.
    throttled_until: Micros,
}

/// The effect of a reply on the metadata cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MetadataEvent {
    /// The reply doesn't belong to a metadata request.
    Unrelated,
    Updated,
    /// The request failed and will be retried.
    Failed,
}

/// A client's metadata cache and connection states.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct ClientMetadata {
    config: ClientConfig,
    bootstrap: Vec<NodeId>,
    brokers: Vec<NodeId>,
    racks: SortedMap<i32, Rc<str>>,
    topics: SortedMap<Topic, CachedTopic>,
    errors: SortedMap<Topic, ErrorCode>,
    tracked_topics: BTreeSet<Topic>,
    epochs: SortedMap<TopicPartition, (TopicId, i32)>,
    nodes: SortedMap<NodeId, NodeState>,
    update_requested: bool,
    tracked_topics_changed: bool,
    last_refresh: Option<Micros>,
    last_success: Option<Micros>,
    attempt_started: Option<Micros>,
    attempts: u32,
    equivalent_responses: u32,
    retry_at: Micros,
    in_flight: Option<(CallId, NodeId)>,
    version: u64,
}

impl ClientMetadata {
    /// A client that knows only its bootstrap servers.
    pub(crate) fn new(config: ClientConfig, bootstrap: Vec<NodeId>) -> Self {
        ClientMetadata {
            config,
            brokers: bootstrap.clone(),
            bootstrap,
            racks: SortedMap::new(),
            topics: SortedMap::new(),
            errors: SortedMap::new(),
            tracked_topics: BTreeSet::new(),
            epochs: SortedMap::new(),
            nodes: SortedMap::new(),
            update_requested: true,
            tracked_topics_changed: false,
            last_refresh: None,
            last_success: None,
            attempt_started: None,
            attempts: 0,
            equivalent_responses: 0,
            retry_at: 0,
            in_flight: None,
            version: 0,
        }
    }

    // ---- getters

    /// A counter that increases whenever the metadata is updated.
    pub fn version(&self) -> u64 {
        self.version
    }

    pub(crate) fn topic(&self, topic: &Topic) -> Option<&CachedTopic> {
        self.topics.get_by(|known| compare_topics(known, topic))
    }

    /// The topic's error in the last metadata response.
    pub fn topic_error(&self, topic: &Topic) -> Option<ErrorCode> {
        self.errors.get(topic).copied()
    }

    pub(crate) fn partition(&self, partition: &TopicPartition) -> Option<&PartitionMetadata> {
        let index = usize::try_from(partition.partition).ok()?;
        self.topic(&partition.topic)?.partitions.get(index)
    }

    /// The leader and its epoch, if the client knows them.
    pub fn leader(&self, partition: &TopicPartition) -> Option<(NodeId, i32)> {
        let known = self.partition(partition)?;
        (known.leader >= 0).then_some((NodeId(known.leader), known.leader_epoch))
    }

    /// How many partitions of a topic the client knows, or `None` if it has no metadata of the topic.
    pub fn partition_count(&self, topic: &Topic) -> Option<i32> {
        self.topic(topic).map(|view| view.partitions.len() as i32)
    }

    /// The total number of cached partitions, which determines the size of the Java client's `HashMap` of partitions.
    pub(crate) fn total_partition_count(&self) -> usize {
        self.topics.values().map(|view| view.partitions.len()).sum()
    }

    /// The topics that the client asks for, whether they exist or not.
    pub fn tracked_topics(&self) -> impl Iterator<Item = &Topic> {
        self.tracked_topics.iter()
    }

    pub(crate) fn has_broker(&self, broker: NodeId) -> bool {
        self.brokers.contains(&broker)
    }

    pub fn rack(&self, broker: NodeId) -> Option<&Rc<str>> {
        self.racks.get(&broker.0)
    }

    /// For each partition of a topic, returns the set of racks that are known to host its replicas.
    pub(crate) fn replica_racks(&self, topic: &Topic) -> Option<Vec<BTreeSet<Rc<str>>>> {
        let racks_of = |p: &PartitionMetadata| p.replicas.iter().filter_map(|id| self.racks.get(id).cloned()).collect();
        Some(self.topic(topic)?.partitions.iter().map(racks_of).collect())
    }

    /// Returns the cached topics that the client still tracks. Other topics may stay cached for a while and are ignored
    /// (ConsumerCoordinator.MetadataSnapshot).
    pub(crate) fn topics(&self) -> impl Iterator<Item = (&Topic, &CachedTopic)> {
        self.topics.iter().filter(|(topic, _)| self.tracked_topics.contains(*topic))
    }

    /// Whether the client believes that it is connected to this node.
    pub(crate) fn is_connected(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|state| state.connected)
    }

    /// The brokers to which the client has a connection that it can use for a metadata request.
    pub fn connected_brokers(&self) -> impl Iterator<Item = NodeId> {
        self.nodes.iter().filter(|(_, state)| state.connected && !state.is_bootstrap).map(|(node, _)| *node)
    }

    /// Whether a metadata request is waiting for its connection to open.
    pub(crate) fn awaits_connection(&self) -> bool {
        self.in_flight.is_some_and(|(_, node)| !self.is_connected(node))
    }

    /// The number of in-flight requests to this node.
    pub fn in_flight_count(&self, node: NodeId) -> usize {
        self.nodes.get(&node).map_or(0, |state| state.in_flight)
    }

    /// The earliest time at which the client can send to this node: the end of its throttle time, or of the reconnect backoff.
    pub(crate) fn ready_at(&self, node: NodeId) -> Micros {
        self.nodes.get(&node).map_or(0, |state| if state.connected { state.throttled_until } else { state.retry_at })
    }

    // ---- tracked topics

    /// Adds a topic to the set whose metadata is fetched.
    pub(crate) fn track_topic(&mut self, topic: &Topic) {
        if self.tracked_topics.insert(topic.clone()) {
            self.request_now();
        }
    }

    /// Stops fetching a topic's metadata, and drops it from the cache. Its leader epochs are kept.
    pub(crate) fn forget_topic(&mut self, topic: &Topic) {
        self.tracked_topics.remove(topic);
        self.topics.remove(topic);
        self.errors.remove(topic);
    }

    /// Replaces the set of topics whose metadata is fetched.
    pub(crate) fn set_tracked_topics(&mut self, topics: BTreeSet<Topic>) {
        let more = topics.iter().any(|topic| !self.tracked_topics.contains(topic));
        self.tracked_topics = topics;
        if more {
            self.request_now();
        }
    }

    fn request_now(&mut self) {
        self.update_requested = true;
        self.tracked_topics_changed = true;
        self.equivalent_responses = 0;
        self.retry_at = 0;
    }

    /// Requests fresh metadata after the backoff (Metadata.requestUpdate).
    pub(crate) fn request_update(&mut self) {
        self.update_requested = true;
    }

    // ---- connections

    /// Sends a request on the client's connection to `to`.
    pub(crate) fn call(&mut self, out: &mut Effects, to: NodeId, request: Request, timeout: Micros) -> CallId {
        self.count_request(to);
        out.call(to, Channel::Data, request, timeout)
    }

    /// Sends a request that gets no response.
    pub(crate) fn send_one_way(&mut self, out: &mut Effects, to: NodeId, request: Request) -> CallId {
        self.count_request(to);
        out.send_one_way(to, Channel::Data, request)
    }

    fn count_request(&mut self, to: NodeId) {
        let state = self.nodes.entry(to).or_default();
        state.in_flight += 1;
        state.is_bootstrap = false;
    }

    /// Updates the connection state for the reply to a `call` or `send_one_way`. Must be called before any other handling of the reply.
    pub(crate) fn update_connection(&mut self, now: Micros, reply: &Reply) {
        let state = self.nodes.entry(reply.from).or_default();
        let broken = state.broken > 0 && (reply.result.is_err() || state.in_flight == 0);
        let count = if broken { &mut state.broken } else { &mut state.in_flight };
        *count = count.saturating_sub(1);
        match reply.result {
            Ok(ref response) => {
                state.throttled_until = Some(response.throttle_time()).filter(|time| *time > 0).map_or(0, |time| now + time);
                state.connected = true;
                state.failures = 0;
            }
            Err(CallError::Unreachable) if state.connected => {}
            Err(why) => self.record_connection_failure(now, reply.from, why),
        }
    }

    fn record_connection_failure(&mut self, now: Micros, node: NodeId, why: CallError) {
        let config = &self.config;
        let state = self.nodes.entry(node).or_default();
        // All calls on a connection fail together and count as one failure.
        if state.connected || state.retry_at <= now {
            state.failures = if why == CallError::Unreachable { state.failures + 1 } else { 1 };
            let doubled = config.reconnect_backoff.saturating_mul(1 << (state.failures - 1).min(20));
            state.retry_at = now + doubled.min(config.reconnect_backoff_max);
            state.connected = false;
        }
        self.update_requested = true;
    }

    /// Handles a lost connection. Stale metadata may be the cause, so this requests an update (NetworkClient.handleServerDisconnect).
    pub(crate) fn on_connection_lost(&mut self, now: Micros, node: NodeId, why: CallError) {
        let state = self.nodes.entry(node).or_default();
        state.broken += std::mem::take(&mut state.in_flight);
        // While an update waits for a connection, each lost one counts as a failed update. The backoff for metadata then outgrows that
        // for reconnecting, so the client is always connecting to its old leader again when it picks a broker, and picks that one.
        if self.awaits_connection() && self.in_flight.is_some_and(|(_, asked)| asked != node) {
            self.attempts += 1;
        }
        self.record_connection_failure(now, node, why);
    }

    /// Picks a broker for a request that any broker can handle (`NetworkClient.leastLoadedNode`). Prefers an idle connection, then a busy
    /// one, then one being established, then a closed one. Returns `None` if all brokers are in reconnect backoff.
    pub(crate) fn least_loaded_node(&self, now: Micros, rng: &mut Rng) -> Option<NodeId> {
        let count = self.brokers.len();
        let first = rng.below(count as u64) as usize;
        let nodes = (0..count).map(|i| self.brokers[(first + i) % count]);
        nodes
            .filter_map(|node| {
                let state = self.nodes.get(&node).cloned().unwrap_or_default();
                let rank = match state {
                    NodeState { connected: true, is_bootstrap: true, .. } => (2, 0),
                    NodeState { connected: true, in_flight, .. } => (0, in_flight as Micros),
                    NodeState { in_flight, .. } if in_flight > 0 => (1, 0),
                    // Among disconnected nodes, prefer the one whose backoff ended first.
                    NodeState { retry_at, .. } if retry_at <= now => (2, retry_at),
                    _ => return None,
                };
                Some((rank, node))
            })
            .min_by_key(|(rank, _)| *rank)
            .map(|(_, node)| node)
    }

    // ---- fetching metadata

    /// Sends a metadata request if one is due. Returns the time at which to poll again.
    pub(crate) fn poll(&mut self, now: Micros, out: &mut Effects) -> Option<Micros> {
        if self.in_flight.is_some() {
            return None;
        }
        let learned = !self.topics.is_empty() || self.brokers != self.bootstrap;
        if self.config.rebootstrap && self.update_requested && learned && self.least_loaded_node(now, out.rng).is_none() {
            self.rebootstrap(now);
        }
        let expires = self.last_success.map_or(now, |at| at + self.config.metadata_max_age);
        let due = if self.update_requested { now } else { expires }.max(self.retry_at);
        if due > now {
            return Some(due);
        }
        let started = *self.attempt_started.get_or_insert(now);
        if self.config.rebootstrap && now - started > self.config.rebootstrap_trigger {
            self.rebootstrap(now);
        }
        let mut to = self.least_loaded_node(now, out.rng);
        if to.is_none() && self.config.rebootstrap {
            self.rebootstrap(now);
            to = self.least_loaded_node(now, out.rng);
        }
        let Some(to) = to else {
            let next = self.brokers.iter().map(|node| self.ready_at(*node)).min();
            return next.map(|at| at.max(now + MILLISECOND));
        };
        let topics = self.tracked_topics.iter().cloned().collect();
        let request = Request::Metadata { topics, allow_auto_topic_creation: self.config.allow_auto_create_topics };
        self.tracked_topics_changed = false;
        self.in_flight = Some((self.call(out, to, request, self.config.request_timeout), to));
        None
    }

    /// Clears the cached brokers and topics, and starts again from the bootstrap servers (KIP-899). The cached leader epochs are kept.
    fn rebootstrap(&mut self, now: Micros) {
        self.brokers = self.bootstrap.clone();
        for node in &self.brokers {
            if let Some(state) = self.nodes.get_mut(node) {
                state.retry_at = 0;
            }
        }
        self.topics.clear();
        self.errors.clear();
        self.update_requested = true;
        self.attempt_started = Some(now);
        self.version += 1;
    }

    pub(crate) fn on_reply(&mut self, now: Micros, reply: &Reply, out: &mut Effects) -> MetadataEvent {
        if self.in_flight.is_none_or(|(call, _)| call != reply.call) {
            return MetadataEvent::Unrelated;
        }
        self.in_flight = None;
        self.last_refresh = Some(now);
        match &reply.result {
            Ok(Response::Metadata(response)) if !response.brokers.is_empty() => {
                self.attempts = 0;
                self.attempt_started = None;
                self.last_success = Some(now);
                self.update_requested = self.tracked_topics_changed;
                let before = (self.brokers.clone(), self.topics.clone());
                self.apply(response);
                let same = before.0 == self.brokers && before.1 == self.topics;
                self.equivalent_responses = if same { self.equivalent_responses + 1 } else { 0 };
                let wait =
                    out.rng.backoff(self.config.retry_backoff, self.config.retry_backoff_max, self.equivalent_responses.saturating_sub(1));
                self.retry_at = if self.tracked_topics_changed { 0 } else { now + wait };
                self.version += 1;
                MetadataEvent::Updated
            }
            _ => {
                self.update_requested = true;
                let wait = out.rng.backoff(self.config.retry_backoff, self.config.retry_backoff_max, self.attempts);
                self.attempts += 1;
                self.retry_at = now + wait;
                MetadataEvent::Failed
            }
        }
    }

    fn apply(&mut self, response: &MetadataResponse) {
        self.brokers = response.brokers.iter().map(|broker| NodeId(broker.id)).collect();
        self.racks = response.brokers.iter().filter_map(|broker| Some((broker.id, broker.rack.clone()?))).collect();
        self.errors.clear();
        let mut topics = SortedMap::new();
        for topic in &response.topics {
            if !topic.error.is_none() {
                self.errors.insert(topic.topic.clone(), topic.error);
                // Request another update for a missing topic, but not for an invalid topic name.
                self.update_requested |= topic.error.is_invalid_metadata();
                continue;
            }
            let old = self.topics.get(&topic.topic).filter(|old| old.id == topic.topic_id);
            let mut partitions = topic.partitions.clone();
            for new in &mut partitions {
                let key = TopicPartition::new(&topic.topic, new.partition);
                let last = self.epochs.get(&key).filter(|(id, _)| *id == topic.topic_id).map_or(-1, |(_, epoch)| *epoch);
                if new.leader_epoch < last {
                    // The responding broker's metadata for this partition is stale, so keep the cached entry.
                    let known = usize::try_from(new.partition).ok().and_then(|index| old.and_then(|old| old.partitions.get(index)));
                    match known {
                        Some(known) => *new = known.clone(),
                        None => new.leader = -1,
                    }
                } else {
                    self.epochs.insert(key, (topic.topic_id, new.leader_epoch));
                }
                self.update_requested |= new.error.is_invalid_metadata();
            }
            topics.insert(topic.topic.clone(), CachedTopic { id: topic.topic_id, partitions });
        }
        // An application that sends right after creating its client learns the topic from a bootstrap server. One that waits opens another
        // connection for that, but closes it later (`connections.max.idle.ms`). So neither has a spare connection for long.
        if self.topics.is_empty() && !topics.is_empty() {
            self.nodes.iter_mut().for_each(|(_, state)| state.is_bootstrap = state.connected);
        }
        self.topics = topics;
    }

    /// Applies the leader hint from an error response if its epoch is newer (KIP-951). Returns whether the hint was applied.
    pub(crate) fn apply_leader_hint(&mut self, partition: &TopicPartition, leader: i32, leader_epoch: i32) -> bool {
        let Some(index) = usize::try_from(partition.partition).ok() else { return false };
        let Some(view) = self.topics.get_mut(&partition.topic) else { return false };
        let Some(known) = view.partitions.get_mut(index) else { return false };
        if leader < 0 || leader_epoch <= known.leader_epoch {
            return false;
        }
        known.leader = leader;
        known.leader_epoch = leader_epoch;
        known.error = ErrorCode::None;
        self.epochs.insert(partition.clone(), (view.id, leader_epoch));
        self.version += 1;
        true
    }

    /// Records a newer leader epoch for a partition and requests a metadata update. Metadata with an older epoch is ignored from now on
    /// (`Metadata.updateLastSeenEpochIfNewer`).
    pub(crate) fn update_last_seen_epoch(&mut self, partition: &TopicPartition, leader_epoch: i32) {
        let Some(id) = self.topics.get(&partition.topic).map(|view| view.id) else { return };
        let known = self.epochs.entry(partition.clone()).or_insert((id, -1));
        if known.0 == id && leader_epoch > known.1 {
            known.1 = leader_epoch;
            self.update_requested = true;
        }
    }
}

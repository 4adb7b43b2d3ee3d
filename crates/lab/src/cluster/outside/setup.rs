//! Measures how long an external client waits for what it needs before it can write or read. Its records wait inside the client meanwhile,
//! so no other request shows the delay.

use crate::cluster::Cluster;
use crate::kafka::errors::ErrorCode;
use crate::kafka::protocol::group::{GroupRequest, GroupResponse};
use crate::kafka::protocol::share::{ShareRequest, ShareResponse};
use crate::kafka::protocol::subscription::{CONSUMER_PROTOCOL_TYPE, Subscription};
use crate::kafka::protocol::transaction::{TransactionRequest, TransactionResponse};
use crate::kafka::protocol::{Api, Request, Response};
use crate::kafka::record::{Topic, TopicPartition, is_internal};
use crate::sim::{Micros, NodeId, SECOND};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// A client that does not repeat a failed request within this time has given up.
const MAX_RETRY_DELAY: Micros = 5 * SECOND;
/// The maximum number of waits, and of satisfied prerequisites, that are kept per client. Further ones are not measured.
const MAX_WAITS: usize = 1_000;

/// Something that a client needs before it can write or read.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum Prerequisite {
    /// A response from any broker.
    Contact,
    /// A response from a broker that leads a partition of the user's topics.
    Leader(NodeId),
    /// The metadata of a topic. `may_create` is the request's `allow_auto_topic_creation`, which producers set by default.
    Topic {
        topic: Topic,
        may_create: bool,
    },
    ProducerId,
    /// A coordinator that a transactional producer can reach: that of its transaction, or that of the group whose offsets it commits.
    TransactionCoordinator,
    /// The response to `AddPartitionsToTxn`. Before KIP-890, a producer holds the records for a partition back until it has that.
    /// After `AddOffsetsToTxn`, the wait lasts until the producer sends the offsets, because it may be waiting for a known coordinator.
    TransactionPartitions,
    /// A group coordinator that the client can reach.
    GroupCoordinator,
    /// The first admission to a group.
    Membership(Rc<str>),
    /// The offset at which a consumer with `assign` begins.
    Position,
    /// Another offset, after the fetched one was out of range or `group` had committed none. With `auto.offset.reset=none`, the consumer
    /// does not ask for one.
    OffsetReset {
        group: Option<Rc<str>>,
        partition: TopicPartition,
    },
    /// The assignment of a subscribed topic's partitions. Any member can get them, so only the group's reads show whether the wait is over.
    /// Each request with the subscription is an attempt that ends at once.
    Assignment {
        group: Rc<str>,
        topic: Topic,
    },
}

impl Prerequisite {
    /// Whether every transaction can need it again.
    fn is_for_transaction(&self) -> bool {
        matches!(self, Prerequisite::TransactionCoordinator | Prerequisite::TransactionPartitions)
    }
}

/// A series of attempts to get a prerequisite.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(crate) struct SetupWait {
    pub(crate) prerequisite: Prerequisite,
    pub(crate) since: Micros,
    /// The time at which the latest attempt ended, or `None` while it has no response.
    pub(crate) until: Option<Micros>,
    /// Whether the client has got the prerequisite, or has begun another series of attempts.
    pub(crate) is_over: bool,
}

/// The waits of one client id. They are kept when the client disconnects.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(crate) struct Setup {
    /// The waits that are not over, and the longest one for each prerequisite.
    pub(crate) waits: Vec<SetupWait>,
    /// Whether the client has written or asked for a producer id.
    pub(crate) is_producer: bool,
    /// Whether the client has looked for a transaction coordinator.
    is_transactional: bool,
    /// Whether the client has fetched or looked for the coordinator of a group that it has not joined yet.
    pub(crate) is_consumer: bool,
    /// The prerequisites that the client has obtained and does not need again.
    satisfied: Vec<Prerequisite>,
}

impl Setup {
    /// The state after a reconnect. Memberships stay satisfied, because the delay of a later join shows in the group's reads.
    pub(super) fn reconnected(&self) -> Setup {
        let mut setup = self.clone();
        setup.satisfied.retain(|of| matches!(of, Prerequisite::Membership(_)));
        setup
    }

    pub(super) fn has_contact(&self, broker: NodeId) -> bool {
        self.satisfied.contains(&Prerequisite::Leader(broker))
    }

    /// A producer that opens a connection or refreshes its metadata may hold records back until it gets a response, even if the broker has
    /// answered before. A consumer's delay shows in its reads.
    pub(super) fn forget_contact_before(&mut self, request: &Request, broker: NodeId) {
        if self.is_producer && matches!(request.api(), Api::ApiVersions | Api::Metadata) {
            self.satisfied.retain(|of| ![Prerequisite::Contact, Prerequisite::Leader(broker)].contains(of));
        }
    }

    /// Handles a connection to a broker, or a request to it.
    pub(super) fn on_contact_attempt(&mut self, now: Micros, broker: NodeId, is_leader: bool) {
        self.begin_attempt(now, Prerequisite::Contact);
        if is_leader {
            self.begin_attempt(now, Prerequisite::Leader(broker));
        }
    }

    /// Handles a response from a broker, or the end of a connection without one.
    pub(super) fn on_contact_result(&mut self, now: Micros, broker: NodeId, has_responded: bool) {
        [Prerequisite::Contact, Prerequisite::Leader(broker)].into_iter().for_each(|wanted| self.on_result(now, wanted, has_responded));
    }

    /// Handles a request. `is_active` says whether the client already reads or makes transactions. If so, a missing coordinator or position
    /// delays its reads and commits, which are measured themselves.
    pub(super) fn on_request(&mut self, now: Micros, request: &Request, is_active: bool) {
        if request.api() == Api::InitProducerId {
            self.satisfied.retain(|of| *of != Prerequisite::ProducerId);
        }
        if request.api() == Api::TxnOffsetCommit {
            self.end_attempt(now, &Prerequisite::TransactionCoordinator, true);
            self.end_attempt(now, &Prerequisite::TransactionPartitions, true);
        }
        self.is_transactional |= matches!(request, Request::Transaction(TransactionRequest::FindCoordinator { .. }));
        if self.is_transactional && request.api() == Api::FindCoordinator {
            self.begin_attempt(now, Prerequisite::TransactionCoordinator);
        }
        let wanted =
            prerequisite_of(request).filter(|of| !is_active || !matches!(of, Prerequisite::GroupCoordinator | Prerequisite::Position));
        self.is_producer |= wanted == Some(Prerequisite::ProducerId) || request.api() == Api::Produce;
        self.is_consumer |= wanted == Some(Prerequisite::GroupCoordinator) || matches!(request.api(), Api::Fetch | Api::ListOffsets);
        wanted.into_iter().for_each(|wanted| self.begin_attempt(now, wanted));
        for wanted in assignments_of(request) {
            self.begin_attempt(now, wanted.clone());
            self.end_attempt(now, &wanted, false);
        }
    }

    /// Handles a request whose connection has ended.
    pub(super) fn on_unanswered(&mut self, now: Micros, request: &Request) {
        self.on_outcome(now, request, false);
    }

    /// Handles a response. `has_succeeded` says whether it has no error and [gives the client its prerequisite](Cluster::completes_setup).
    pub(super) fn on_response(&mut self, now: Micros, request: &Request, response: &Response, has_succeeded: bool) {
        if let (Request::Metadata { allow_auto_topic_creation: may_create, .. }, Response::Metadata(metadata)) = (request, response) {
            for of in &metadata.topics {
                let wanted = |may_create| Prerequisite::Topic { topic: of.topic.clone(), may_create };
                if of.error.is_none() {
                    [true, false].into_iter().for_each(|may_create| self.end_attempt(now, &wanted(may_create), true));
                } else {
                    self.begin_attempt(now, wanted(*may_create));
                    self.end_attempt(now, &wanted(*may_create), false);
                }
            }
        }
        self.waits
            .retain(|wait| !matches!(&wait.prerequisite, Prerequisite::OffsetReset { partition, .. } if has_offset(response, partition)));
        for wanted in needed_resets(request, response) {
            self.begin_attempt(now, wanted.clone());
            self.end_attempt(now, &wanted, false);
        }
        self.on_outcome(now, request, has_succeeded);
    }

    fn on_outcome(&mut self, now: Micros, request: &Request, has_succeeded: bool) {
        // A producer can reconnect to a restarted coordinator without another lookup.
        if request.api() == Api::FindCoordinator || (has_succeeded && matches!(request, Request::Transaction(_))) {
            self.on_result(now, Prerequisite::TransactionCoordinator, has_succeeded);
        }
        let is_first_step = match request {
            Request::Transaction(TransactionRequest::FindCoordinator { .. }) => true,
            Request::Transaction(TransactionRequest::AddPartitions { partitions, .. }) => {
                partitions.iter().any(|of| is_internal(&of.topic))
            }
            _ => false,
        };
        prerequisite_of(request).into_iter().for_each(|wanted| self.on_result(now, wanted, has_succeeded && !is_first_step));
    }

    fn on_result(&mut self, now: Micros, wanted: Prerequisite, has_succeeded: bool) {
        self.end_attempt(now, &wanted, has_succeeded);
        let is_lasting = !wanted.is_for_transaction() && !matches!(wanted, Prerequisite::GroupCoordinator | Prerequisite::Position);
        if has_succeeded && is_lasting && !self.satisfied.contains(&wanted) && self.satisfied.len() < MAX_WAITS {
            self.satisfied.push(wanted);
        }
    }

    fn begin_attempt(&mut self, now: Micros, wanted: Prerequisite) {
        if self.satisfied.contains(&wanted) {
            return;
        }
        // librdkafka looks for a missing transaction coordinator at growing intervals.
        let needs_retries =
            !wanted.is_for_transaction() && !matches!(wanted, Prerequisite::Assignment { .. } | Prerequisite::OffsetReset { .. });
        let given_up_at = self.current(&wanted).and_then(|wait| wait.until).filter(|until| needs_retries && now - until > MAX_RETRY_DELAY);
        given_up_at.into_iter().for_each(|at| self.end_attempt(at, &wanted, true));
        if let Some(wait) = self.current(&wanted) {
            wait.until = None;
        } else if self.waits.len() < MAX_WAITS {
            self.waits.push(SetupWait { prerequisite: wanted, since: now, until: None, is_over: false });
        }
    }

    fn end_attempt(&mut self, now: Micros, wanted: &Prerequisite, is_over: bool) {
        let Some(wait) = self.current(wanted) else { return };
        (wait.until, wait.is_over) = (Some(now), is_over);
        let ended = self.waits.iter().enumerate().filter(|(_, wait)| wait.is_over && wait.prerequisite == *wanted);
        if let Some((shorter, _)) = ended.clone().min_by_key(|(_, wait)| wait.until.map(|until| until - wait.since))
            && ended.count() > 1
        {
            self.waits.remove(shorter);
        }
    }

    fn current(&mut self, wanted: &Prerequisite) -> Option<&mut SetupWait> {
        self.waits.iter_mut().find(|wait| !wait.is_over && wait.prerequisite == *wanted)
    }
}

/// What a member asks for with its subscription. It may be refused or close too early, and the leader of a classic group can leave out a topic.
fn assignments_of(request: &Request) -> impl Iterator<Item = Prerequisite> {
    let subscription = match request {
        Request::Group(GroupRequest::JoinGroup(join)) if *join.protocol_type == *CONSUMER_PROTOCOL_TYPE => {
            join.protocols.first().and_then(|(_, metadata)| Subscription::decode(metadata, &[])).map(|(of, _)| (&join.group, of.topics))
        }
        Request::Group(GroupRequest::ConsumerGroupHeartbeat(heartbeat)) => {
            heartbeat.topics.clone().map(|topics| (&heartbeat.group, topics))
        }
        Request::Share(ShareRequest::Heartbeat { group, topics, .. }) => topics.clone().map(|topics| (group, topics)),
        _ => None,
    };
    subscription
        .into_iter()
        .flat_map(|(group, topics)| topics.into_iter().map(|topic| Prerequisite::Assignment { group: group.clone(), topic }))
}

/// The resets that a consumer needs because of this response.
fn needed_resets(request: &Request, response: &Response) -> Vec<Prerequisite> {
    let reset = |group: Option<&Rc<str>>, partition: &TopicPartition| Prerequisite::OffsetReset {
        group: group.cloned(),
        partition: partition.clone(),
    };
    match (request, response) {
        (_, Response::Fetch(all)) => {
            all.iter().filter(|of| of.error == ErrorCode::OffsetOutOfRange).map(|of| reset(None, &of.partition)).collect()
        }
        (Request::Group(request), Response::Group(response)) => {
            let GroupResponse::OffsetFetch { offsets, .. } = &**response else { return Vec::new() };
            offsets.iter().filter(|(_, committed)| matches!(committed, Ok(None))).map(|(of, _)| reset(request.group(), of)).collect()
        }
        _ => Vec::new(),
    }
}

/// Whether a response gives the client a valid offset in a partition, or confirms one.
fn has_offset(response: &Response, partition: &TopicPartition) -> bool {
    match response {
        Response::Fetch(all) => all.iter().any(|of| of.partition == *partition && of.error.is_none()),
        Response::ListOffsets(all) => all.iter().any(|of| of.partition == *partition && of.error.is_none()),
        _ => false,
    }
}

fn prerequisite_of(request: &Request) -> Option<Prerequisite> {
    match request {
        Request::InitProducerId
        | Request::Transaction(TransactionRequest::FindCoordinator { .. } | TransactionRequest::InitProducerId { .. }) => {
            Some(Prerequisite::ProducerId)
        }
        Request::Transaction(TransactionRequest::AddPartitions { .. }) => Some(Prerequisite::TransactionPartitions),
        Request::Group(GroupRequest::FindCoordinator { .. }) => Some(Prerequisite::GroupCoordinator),
        Request::Group(GroupRequest::JoinGroup(join)) if *join.protocol_type != *CONSUMER_PROTOCOL_TYPE => None,
        Request::Group(
            request @ (GroupRequest::JoinGroup(_) | GroupRequest::SyncGroup { .. } | GroupRequest::ConsumerGroupHeartbeat(_)),
        ) => request.group().cloned().map(Prerequisite::Membership),
        Request::Share(ShareRequest::Heartbeat { group, .. }) => Some(Prerequisite::Membership(group.clone())),
        _ => matches!(request.api(), Api::OffsetFetch | Api::ListOffsets).then_some(Prerequisite::Position),
    }
}

impl Cluster {
    /// Whether a broker leads a partition of the user's topics.
    pub(crate) fn leads_user_partition(&self, broker: NodeId) -> bool {
        let mut topics = self.metadata().into_iter().flat_map(|image| &image.topics);
        topics.any(|(name, topic)| !is_internal(name) && topic.partitions.iter().any(|partition| partition.leader == broker.0))
    }

    /// Whether a response gives a client its prerequisite, and not only a step towards it. The caller checks the errors that are
    /// reported as failed requests.
    pub(super) fn completes_setup(&self, client: NodeId, response: &Response) -> bool {
        let is_reachable = |broker| {
            self.is_up(broker)
                && !self.is_paused(broker)
                && !self.network.link(client, broker).cut
                && !self.network.link(broker, client).cut
        };
        match response {
            Response::Group(response) => match &**response {
                GroupResponse::FindCoordinator { error, broker } => error.is_none() && is_reachable(NodeId(*broker)),
                response => !matches!(response, GroupResponse::JoinGroup { .. }),
            },
            Response::Share(response) => matches!(**response, ShareResponse::Heartbeat { .. }),
            Response::Transaction(TransactionResponse::FindCoordinator { error, broker }) => {
                error.is_none() && is_reachable(NodeId(*broker))
            }
            Response::Error(_) => false,
            _ => true,
        }
    }
}

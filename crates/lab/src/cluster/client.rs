//! The client nodes of a cluster: the settings that each was opened with, and its Kafka client.

use super::{Cluster, OutsideNode};
use crate::kafka::clients::consumer::Consumer;
use crate::kafka::clients::producer::Producer;
use crate::kafka::clients::share_consumer::ShareConsumer;
use crate::kafka::config::Scope;
use crate::kafka::group::share::ShareGroup;
use crate::language::command::{Command, Configs, NodeName, Rate, SendSpec, SubscriptionSpec};
use crate::sim::{Micros, NodeId};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// A client of any kind. Its name can later be reused by a client of another kind.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub enum ClientNode {
    Producer(ProducerNode),
    Consumer(ConsumerNode),
    Share(ShareNode),
    Outside(OutsideNode),
}

/// A producer and its steady stream.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct ProducerNode {
    pub name: Rc<str>,
    pub configs: Configs,
    pub client: Producer,
    /// The stream that the running producer sends.
    pub rate: Option<RateStream>,
    /// The stream that continues when a producer with this name is started again.
    pub(super) interrupted_rate: Option<RateStream>,
    pub(super) rate_number: u64,
    pub(super) rate_count: u64,
}

/// A steady stream of records (`rate`).
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct RateStream {
    pub rate: Rate,
    pub send: SendSpec,
    /// The record keys that the stream cycles through.
    pub(crate) keys: Rc<[Rc<str>]>,
}

/// A consumer and the settings that it was opened with.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct ConsumerNode {
    pub name: Rc<str>,
    pub configs: Configs,
    pub group: Option<Rc<str>>,
    pub subscription: SubscriptionSpec,
    /// The application's processing time per record.
    pub process: Option<Micros>,
    pub client: Consumer,
}

/// A member of a share group.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct ShareNode {
    pub name: Rc<str>,
    pub configs: Configs,
    pub group: Rc<str>,
    pub topics: Vec<Rc<str>>,
    pub client: ShareConsumer,
}

impl ProducerNode {
    /// Whether a stream runs, or continues when the producer is started again.
    pub(crate) fn has_stream(&self) -> bool {
        self.rate.is_some() || self.interrupted_rate.is_some()
    }
}

impl ClientNode {
    /// The group and the topics of a simulated consumer that subscribes to topics.
    pub(crate) fn subscription(&self) -> Option<(&Rc<str>, &[Rc<str>])> {
        match self {
            ClientNode::Consumer(ConsumerNode { group: Some(group), subscription: SubscriptionSpec::Topics(topics), .. })
            | ClientNode::Share(ShareNode { group, topics, .. }) => Some((group, topics)),
            _ => None,
        }
    }

    /// The client's configuration, or `None` for an external client.
    pub(crate) fn configs(&self) -> Option<(Scope, &Configs)> {
        match self {
            ClientNode::Producer(producer) => Some((Scope::Producer, &producer.configs)),
            ClientNode::Consumer(consumer) => Some((Scope::Consumer, &consumer.configs)),
            ClientNode::Share(share) => Some((Scope::Consumer, &share.configs)),
            ClientNode::Outside(_) => None,
        }
    }

    /// The command that would open this client with its current settings, or `None` for an external client.
    pub fn to_command(&self) -> Option<Command> {
        Some(match self {
            ClientNode::Producer(of) => Command::Producer { producer: of.name.clone(), configs: of.configs.clone() },
            ClientNode::Consumer(of) if of.client.listener().is_some() => {
                Command::Start { node: NodeName::Client(of.name.clone()), configs: Vec::new() }
            }
            ClientNode::Consumer(of) => Command::Consumer {
                consumer: of.name.clone(),
                subscription: of.subscription.clone(),
                group: of.group.clone(),
                process: of.process,
                configs: of.configs.clone(),
            },
            ClientNode::Share(of) => Command::Share {
                consumer: of.name.clone(),
                topics: of.topics.clone(),
                group: of.group.clone(),
                configs: of.configs.clone(),
            },
            ClientNode::Outside(_) => return None,
        })
    }

    /// The group that the client is a member of, or commits offsets for.
    pub fn group(&self) -> Option<&Rc<str>> {
        match self {
            ClientNode::Producer(_) => None,
            ClientNode::Outside(outside) => outside.group.as_ref(),
            ClientNode::Consumer(consumer) => consumer.group.as_ref(),
            ClientNode::Share(share) => Some(&share.group),
        }
    }

    fn as_producer(&self) -> Option<&ProducerNode> {
        if let ClientNode::Producer(producer) = self { Some(producer) } else { None }
    }

    fn as_consumer(&self) -> Option<&ConsumerNode> {
        if let ClientNode::Consumer(consumer) = self { Some(consumer) } else { None }
    }

    fn as_outside(&self) -> Option<&OutsideNode> {
        if let ClientNode::Outside(outside) = self { Some(outside) } else { None }
    }

    fn as_share_consumer(&self) -> Option<&ShareNode> {
        if let ClientNode::Share(share) = self { Some(share) } else { None }
    }
}

impl ProducerNode {
    /// Starts a steady stream, or stops it if `rate` is `None`.
    pub(super) fn set_rate(&mut self, rate: Option<RateStream>) {
        (self.rate, self.interrupted_rate) = (rate, None);
        self.rate_number += 1;
    }

    /// Suspends the stream of a producer that is closing or has crashed.
    pub(super) fn interrupt_rate(&mut self) {
        self.interrupted_rate = self.rate.take().or(self.interrupted_rate.take());
        self.rate_number += 1;
    }
}

impl Cluster {
    pub fn producers(&self) -> impl Iterator<Item = (&NodeId, &ProducerNode)> {
        self.clients.iter().filter_map(|(node, client)| Some((node, client.as_producer()?)))
    }

    /// The consumers that aren't members of share groups.
    pub fn consumers(&self) -> impl Iterator<Item = (&NodeId, &ConsumerNode)> {
        self.clients.iter().filter_map(|(node, client)| Some((node, client.as_consumer()?)))
    }

    pub fn share_consumers(&self) -> impl Iterator<Item = (&NodeId, &ShareNode)> {
        self.clients.iter().filter_map(|(node, client)| Some((node, client.as_share_consumer()?)))
    }

    /// The external clients, including those that have disconnected.
    pub fn outside_clients(&self) -> impl Iterator<Item = (&NodeId, &OutsideNode)> {
        self.clients.iter().filter_map(|(node, client)| Some((node, client.as_outside()?)))
    }

    /// The `client.id` of a client, or `None` if the node is not one.
    pub fn client_id(&self, node: NodeId) -> Option<Rc<str>> {
        let client = self.clients.get(&node)?;
        let set = || Some(client.configs()?.1.iter().find(|(name, _)| **name == *"client.id")?.1.clone());
        Some(client.as_outside().map(|outside| outside.client_id.clone()).or_else(set).unwrap_or_else(|| self.name(node)))
    }

    pub fn outside_client(&self, node: NodeId) -> Option<&OutsideNode> {
        self.clients.get(&node)?.as_outside()
    }

    pub(super) fn outside_mut(&mut self, node: NodeId) -> Option<&mut OutsideNode> {
        if let ClientNode::Outside(outside) = self.clients.get_mut(&node)? { Some(outside) } else { None }
    }

    pub fn producer(&self, node: NodeId) -> Option<&ProducerNode> {
        self.clients.get(&node)?.as_producer()
    }

    pub fn consumer(&self, node: NodeId) -> Option<&ConsumerNode> {
        self.clients.get(&node)?.as_consumer()
    }

    pub fn share_consumer(&self, node: NodeId) -> Option<&ShareNode> {
        self.clients.get(&node)?.as_share_consumer()
    }

    pub(crate) fn producer_mut(&mut self, node: NodeId) -> Option<&mut ProducerNode> {
        if let ClientNode::Producer(producer) = self.clients.get_mut(&node)? { Some(producer) } else { None }
    }

    pub(crate) fn consumer_mut(&mut self, node: NodeId) -> Option<&mut ConsumerNode> {
        if let ClientNode::Consumer(consumer) = self.clients.get_mut(&node)? { Some(consumer) } else { None }
    }

    pub(crate) fn share_consumer_mut(&mut self, node: NodeId) -> Option<&mut ShareNode> {
        if let ClientNode::Share(share) = self.clients.get_mut(&node)? { Some(share) } else { None }
    }

    /// A share group, as its coordinator knows it.
    pub fn share_group(&self, group: &str) -> Option<&ShareGroup> {
        self.brokers.get(&self.coordinator(group)?)?.share.groups.get(group)
    }

    /// Whether the client's group has the wrong type for it. Share consumers and regular consumers cannot be in the same group.
    pub fn has_group_type_conflict(&self, node: NodeId) -> bool {
        match self.clients.get(&node) {
            Some(ClientNode::Consumer(consumer)) => consumer.group.as_ref().is_some_and(|group| self.share_group(group).is_some()),
            Some(ClientNode::Share(share)) => {
                let coordinator = self.coordinator(&share.group).and_then(|id| self.brokers.get(&id));
                coordinator.is_some_and(|broker| broker.groups.group(&share.group).is_some())
            }
            _ => false,
        }
    }

    /// The node of a member of a share group.
    pub fn share_member(&self, member: &str) -> Option<NodeId> {
        self.share_consumers().find(|(_, share)| **share.client.member_id() == *member).map(|(node, _)| *node)
    }
}

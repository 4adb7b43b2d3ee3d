//! The kinds of nodes, and the state machine behind each.

use super::{ADMIN, ClientNode, Cluster, ConsumerNode, FIRST_CLIENT, FIRST_CONTROLLER, OutsideNode, ProducerNode, ShareNode};
use crate::kafka::broker::Broker;
use crate::kafka::clients::admin::AdminClient;
use crate::kafka::controller::Controller;
use crate::kafka::effect::{Effects, Incoming, Reply};
use crate::kafka::errors::ErrorCode;
use crate::kafka::protocol::{CallError, Response};
use crate::kafka::timer::Timer;
use crate::kafka::zookeeper::{ZOOKEEPER, ZooKeeper};
use crate::sim::{Micros, NodeId};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NodeKind {
    Admin,
    ZooKeeper,
    Broker,
    Controller,
    Client,
}

impl NodeKind {
    /// The kind of a node, derived from its id.
    pub(super) fn from_id(node: NodeId) -> NodeKind {
        match node {
            ADMIN => NodeKind::Admin,
            ZOOKEEPER => NodeKind::ZooKeeper,
            NodeId(..FIRST_CONTROLLER) => NodeKind::Broker,
            NodeId(..FIRST_CLIENT) => NodeKind::Controller,
            _ => NodeKind::Client,
        }
    }
}

pub(super) enum Node<'a> {
    Admin(&'a mut AdminClient),
    ZooKeeper(&'a mut ZooKeeper),
    Broker(&'a mut Broker),
    Controller(&'a mut Controller),
    Producer(&'a mut ProducerNode),
    Consumer(&'a mut ConsumerNode),
    Share(&'a mut ShareNode),
    /// An external client, whose behavior is not simulated.
    Outside(&'a mut OutsideNode),
}

impl Cluster {
    pub(super) fn node_mut(&mut self, node: NodeId) -> Option<Node<'_>> {
        match NodeKind::from_id(node) {
            NodeKind::Admin => Some(Node::Admin(&mut self.admin)),
            NodeKind::ZooKeeper => self.zookeeper.as_mut().map(Node::ZooKeeper),
            NodeKind::Broker => self.brokers.get_mut(&node.0).map(Node::Broker),
            NodeKind::Controller => self.controllers.get_mut(&node.0).map(Node::Controller),
            NodeKind::Client => self.clients.get_mut(&node).map(|client| match client {
                ClientNode::Producer(producer) => Node::Producer(producer),
                ClientNode::Consumer(consumer) => Node::Consumer(consumer),
                ClientNode::Share(share) => Node::Share(share),
                ClientNode::Outside(outside) => Node::Outside(outside),
            }),
        }
    }
}

impl Node<'_> {
    pub(super) fn start(self, now: Micros, out: &mut Effects) {
        match self {
            Node::Admin(_) | Node::Outside(_) => {}
            Node::ZooKeeper(zookeeper) => zookeeper.start(now, out),
            Node::Broker(broker) => broker.start(now, out),
            Node::Controller(controller) => controller.start(now, out),
            Node::Producer(producer) => producer.client.start(now, out),
            Node::Consumer(consumer) => consumer.client.start(now, out),
            Node::Share(consumer) => consumer.client.start(now, out),
        }
    }

    /// Asks a process to stop; it exits once it has cleaned up.
    pub(super) fn stop(self, now: Micros, out: &mut Effects) {
        match self {
            Node::Admin(_) => {}
            Node::Outside(_) => out.exit(),
            Node::ZooKeeper(zookeeper) => zookeeper.stop(out),
            Node::Broker(broker) => broker.stop(now, out),
            Node::Controller(controller) => controller.stop(now, out),
            Node::Producer(producer) => {
                producer.interrupt_rate();
                producer.client.close(now, out);
            }
            Node::Consumer(consumer) => consumer.client.close(now, out),
            Node::Share(consumer) => consumer.client.close(now, out),
        }
    }

    /// Drops the node's in-memory state.
    pub(super) fn crash(self) {
        match self {
            Node::Admin(_) | Node::Consumer(_) | Node::Share(_) | Node::Outside(_) => {}
            Node::ZooKeeper(zookeeper) => zookeeper.crash(),
            Node::Broker(broker) => broker.crash(),
            Node::Controller(controller) => controller.crash(),
            Node::Producer(producer) => producer.interrupt_rate(),
        }
    }

    pub(super) fn on_request(self, now: Micros, incoming: Incoming, out: &mut Effects) {
        match self {
            Node::ZooKeeper(zookeeper) => zookeeper.on_request(now, incoming, out),
            Node::Broker(broker) => broker.on_request(now, incoming, out),
            Node::Controller(controller) => controller.on_request(now, incoming, out),
            Node::Admin(_) | Node::Producer(_) | Node::Consumer(_) | Node::Share(_) | Node::Outside(_) => {}
        }
    }

    /// Responds to a request with an injected error.
    pub(super) fn refuse(self, now: Micros, incoming: &Incoming, error: ErrorCode, out: &mut Effects) {
        match self {
            Node::Broker(broker) => broker.refuse(now, incoming, error, out),
            _ => out.respond(incoming.ticket, Response::Error(error)),
        }
    }

    pub(super) fn on_reply(self, now: Micros, reply: Reply, out: &mut Effects) {
        match self {
            Node::Admin(admin) => admin.on_reply(now, reply, out),
            Node::ZooKeeper(_) => {}
            Node::Outside(outside) => outside.on_reply(now, &reply, out),
            Node::Broker(broker) => broker.on_reply(now, reply, out),
            Node::Controller(controller) => controller.on_reply(now, reply, out),
            Node::Producer(producer) => producer.client.on_reply(now, reply, out),
            Node::Consumer(consumer) => consumer.client.on_reply(now, reply, out),
            Node::Share(consumer) => consumer.client.on_reply(now, reply, out),
        }
    }

    /// Handles a broken connection. The failure of each request on that connection is reported separately.
    pub(super) fn on_connection_lost(self, now: Micros, peer: NodeId, why: CallError, out: &mut Effects) {
        match self {
            Node::Admin(admin) => admin.on_connection_lost(out),
            Node::Producer(producer) => producer.client.on_connection_lost(now, peer, why, out),
            Node::Consumer(consumer) => consumer.client.on_connection_lost(now, peer, why, out),
            Node::Share(consumer) => consumer.client.on_connection_lost(now, peer, why, out),
            Node::ZooKeeper(_) | Node::Broker(_) | Node::Controller(_) | Node::Outside(_) => {}
        }
    }

    /// Handles a client closing a connection to this node.
    pub(super) fn on_closed(self, now: Micros, connection: u64, out: &mut Effects) {
        if let Node::Broker(broker) = self {
            broker.on_connection_closed(now, connection, out);
        }
    }

    pub(super) fn on_timer(self, now: Micros, timer: Timer, out: &mut Effects) {
        match (self, timer) {
            (Node::Admin(admin), Timer::Admin(timer)) => admin.on_timer(now, timer, out),
            (Node::ZooKeeper(zookeeper), Timer::ZooKeeper(timer)) => zookeeper.on_timer(now, timer, out),
            (Node::Broker(broker), Timer::Broker(timer)) => broker.on_timer(now, timer, out),
            (Node::Controller(controller), Timer::Controller(timer)) => controller.on_timer(now, timer, out),
            (Node::Producer(producer), Timer::Producer(timer)) => producer.client.on_timer(now, timer, out),
            (Node::Consumer(consumer), Timer::Consumer(timer)) => consumer.client.on_timer(now, timer, out),
            (Node::Share(consumer), Timer::Consumer(timer)) => consumer.client.on_timer(now, timer, out),
            // Ignore a stale timer. It was set by an earlier client with the same name but of a different kind.
            _ => {}
        }
    }
}

//! Starts, stops, kills and pauses processes, and says which nodes share a process or a rack.
//!
//! A combined node (`process.roles=broker,controller`) is simulated as a broker and a controller that share one process. The controller
//! keeps an id of its own, and a command that names either of them affects both.

use super::apply::{Refusal, Requirement};
use super::node::Node;
use super::{Cluster, Event, Process, settings};
use crate::cluster::pending::PendingCommand;
use crate::kafka::config::Scope;
use crate::kafka::config::check_broker;
use crate::kafka::controller::configs::report_not_simulated;
use crate::kafka::fact::Fact;
use crate::language::command::{Configs, NodeName};
use crate::language::grammar::client_name;
use crate::sim::rng::Rng;
use crate::sim::{Micros, NodeId, SECOND};
use std::collections::BTreeSet;
use std::rc::Rc;

// How long the `start` command waits. The first limit is for a broker to be unfenced, and the second for a controller to start.
pub(super) const BROKER_START_TIMEOUT: Micros = 20 * SECOND;
const CONTROLLER_START_DELAY: Micros = 5 * SECOND;
/// How long a restarted broker loads before it registers with ZooKeeper. Five seconds after an election, the controller moves leadership
/// back to preferred replicas. This delay keeps a quickly restarted broker from registering before that move.
pub(crate) const ZK_BROKER_LOAD_DELAY: Micros = 3 * SECOND;

impl Cluster {
    /// The node that stands for a node's process: the broker of a combined node, the main consumer of a service's instance, and otherwise
    /// `node` itself.
    pub fn process_of(&self, node: NodeId) -> NodeId {
        let broker = self.created.as_ref().and_then(|cluster| cluster.combined_broker(node.0));
        broker.map(NodeId).or_else(|| self.services.instance_of(node)).unwrap_or(node)
    }

    /// The controller that runs in the process of this broker, if the broker is a combined node.
    pub fn combined_controller(&self, broker: NodeId) -> Option<NodeId> {
        self.created.as_ref()?.combined_controller(broker.0).map(NodeId)
    }

    /// The controllers that have a process of their own.
    pub fn dedicated_controllers(&self) -> impl Iterator<Item = NodeId> {
        self.controllers.keys().map(|id| NodeId(*id)).filter(|node| self.process_of(*node) == *node)
    }

    /// ZooKeeper, the dedicated controllers, and the brokers that have not been unregistered.
    pub(crate) fn servers(&self) -> impl Iterator<Item = NodeId> {
        let zookeeper = self.zookeeper.is_some().then_some(crate::kafka::zookeeper::ZOOKEEPER);
        zookeeper.into_iter().chain(self.dedicated_controllers()).chain(self.member_brokers().map(NodeId))
    }

    /// The rack of a broker or a controller.
    pub fn rack_of(&self, node: NodeId) -> Option<Rc<str>> {
        match self.brokers.get(&self.process_of(node).0) {
            Some(broker) => broker.rack.clone(),
            None => self.created.as_ref()?.controller_rack(node.0),
        }
    }

    /// The names of all racks that have a broker or a controller.
    pub fn racks(&self) -> BTreeSet<Rc<str>> {
        self.brokers.keys().chain(self.controllers.keys()).filter_map(|id| self.rack_of(NodeId(*id))).collect()
    }

    /// The nodes that fail with a rack, running or not: its brokers, then its dedicated controllers. There is one for each process, so a
    /// combined node is listed once, as its broker.
    pub fn rack_nodes(&self, rack: &str) -> Vec<NodeId> {
        let servers = self.brokers.keys().map(|id| NodeId(*id)).chain(self.dedicated_controllers());
        servers.filter(|node| self.rack_of(*node).as_deref() == Some(rack)).collect()
    }

    /// Whether ZooKeeper or a controller is in no known rack. The failure of a rack then spares it, which a real failure might not.
    pub fn has_controllers_without_rack(&self) -> bool {
        self.zookeeper.is_some() || self.controllers.keys().any(|id| self.rack_of(NodeId(*id)).is_none())
    }

    /// The nodes of a node's process, in the order in which they start: the controller, then the broker (`KafkaRaftServer.startup`).
    pub(super) fn roles(&self, node: NodeId) -> impl Iterator<Item = NodeId> + use<> {
        let node = self.process_of(node);
        let companions = self.services.companions(node).into_iter().filter(|companion| self.is_up(*companion));
        self.combined_controller(node).into_iter().chain([node]).chain(Vec::from_iter(companions))
    }

    /// Looks up the process that a command names.
    pub(super) fn process(&self, name: &NodeName) -> Result<NodeId, Refusal> {
        self.node(name).map(|node| self.process_of(node))
    }

    pub(super) fn new_process(&mut self, node: NodeId) {
        self.next_process += 1;
        let number = self.next_process;
        let rng = Rng::stream(self.seed ^ (number << 32), "process");
        self.processes.insert(node, Process { up: true, number, rng, deferred: Vec::new() });
        self.paused.remove(&node);
        self.network.mark_running(self.now, node);
    }

    /// Starts one node.
    pub(super) fn start(&mut self, node: NodeId) {
        self.new_process(node);
        if let Some(zk) = self.brokers.get_mut(&node.0).and_then(|b| b.zk.as_mut()).filter(|zk| zk.first_start_delay == 0) {
            zk.first_start_delay = ZK_BROKER_LOAD_DELAY;
        }
        self.with_node(node, |node, now, out| node.start(now, out));
    }

    /// Starts all nodes of a stopped process.
    pub(super) fn start_process(&mut self, node: NodeId) {
        for role in self.roles(node) {
            // The controller of a combined node may still be resigning after its broker has stopped.
            if self.is_up(role) {
                self.process_ended(role);
            }
            self.start(role);
        }
    }

    /// Executes the `start` command.
    pub(super) fn restart_process(&mut self, node: NodeId, configs: &Configs) -> Result<PendingCommand, Refusal> {
        if self.is_up(node) {
            return Err(self.requirement_refusal(node, Requirement::Stopped));
        }
        self.roles(node).try_for_each(|role| self.reconfigure(role, configs))?;
        let starts_at = self.now + self.boot_time();
        if starts_at > self.now {
            self.queue.push(starts_at, Event::Start { node, origin: self.origin });
        } else {
            self.start_process(node);
        }
        Ok(if self.brokers.contains_key(&node.0) {
            PendingCommand::Active { brokers: vec![node.0], since: self.now, deadline: Some(starts_at + BROKER_START_TIMEOUT) }
        } else {
            PendingCommand::Wait { until: starts_at + CONTROLLER_START_DELAY }
        })
    }

    /// Edits the `server.properties` of a stopped node.
    fn reconfigure(&mut self, node: NodeId, configs: &[(Rc<str>, Rc<str>)]) -> Result<(), Refusal> {
        if configs.is_empty() {
            return Ok(());
        }
        let mut config = self.node_configs.get(&node).unwrap_or(&self.config).clone();
        for (name, value) in configs {
            config.set(name, value).map_err(Refusal::Config)?;
        }
        check_broker(&config).map_err(Refusal::Config)?;
        let cluster = self.created.clone().unwrap_or_default();
        match self.node_mut(node) {
            Some(Node::Broker(broker)) => {
                broker.reconfigure(settings::broker_settings(&config, &cluster));
                if config.is_set("broker.rack") {
                    broker.rack = Some(config.text("broker.rack").into()).filter(|rack: &Rc<str>| !rack.is_empty());
                }
            }
            Some(Node::Controller(controller)) => controller.settings = settings::controller_settings(&config, &cluster),
            _ => {}
        }
        self.node_configs.insert(node, config);
        self.act(node, |_, _, out| report_not_simulated(Scope::Broker, &configs.to_vec(), out));
        Ok(())
    }

    /// Executes the `stop` command. It completes when the last node of the process has stopped.
    pub(super) fn stop_process(&mut self, node: NodeId) -> Result<Option<PendingCommand>, Refusal> {
        self.require_up(node)?;
        self.require_unpaused(node)?;
        // A real program decides itself when it exits.
        if self.outside_client(node).is_some() {
            self.add_fact(node, Fact::StopRequested);
            return Ok(None);
        }
        self.with_node(node, |node, now, out| node.stop(now, out));
        Ok(Some(PendingCommand::Stop { node: self.combined_controller(node).unwrap_or(node) }))
    }

    /// Executes the `expire` command.
    pub(super) fn expire_sessions(&mut self, client: NodeId) -> Result<(), Refusal> {
        if !self.clients.contains_key(&client) || self.producer(client).is_some() {
            return Err(self.requirement_refusal(client, Requirement::Consumer));
        }
        let own_id = self.outside_client(client).map_or_else(|| self.name(client), |outside| outside.client_id.clone());
        let coordinators: Vec<i32> = self.brokers.keys().copied().filter(|id| self.is_running(*id)).collect();
        let is_meant = |client_id: &str| *client_id == *own_id || (client_id.is_empty() && client_name(client_id) == *own_id);
        // The leaders hold the locks of a share group, and know its members only by their ids.
        let members = self.brokers.values().flat_map(|broker| broker.share.groups.iter()).flat_map(|(_, group)| group.members().iter());
        let share_members: Vec<_> = members.filter(|(_, member)| is_meant(&member.client_id)).map(|(id, _)| id.clone()).collect();
        let coordinates = |id: &i32| self.brokers.get(id).is_some_and(|of| of.groups.groups().any(|(_, group)| group.has_client(is_meant)));
        if share_members.is_empty() && !coordinators.iter().any(coordinates) {
            return Err(self.requirement_refusal(client, Requirement::Member));
        }
        self.add_fact(client, Fact::SessionsExpired);
        for id in coordinators {
            self.act(NodeId(id), |cluster, now, out| {
                if let Some(broker) = cluster.brokers.get_mut(&id) {
                    broker.expire_group_sessions(now, &is_meant, out);
                    broker.expire_share_sessions(now, &share_members, out);
                }
            });
        }
        Ok(())
    }

    /// Ends one node, if it is running.
    pub(super) fn take_down(&mut self, node: NodeId) {
        let Some(process) = self.processes.get_mut(&node).filter(|process| process.up) else { return };
        process.up = false;
        process.deferred.clear();
        self.paused.remove(&node);
        self.close_outside(node);
        self.network.mark_stopped(self.now, &mut self.network_rng, node);
        if let Some(node) = self.node_mut(node) {
            node.crash();
        }
        self.drop_unlinked_segments(node);
    }

    pub(super) fn kill(&mut self, node: NodeId) {
        for role in self.roles(node) {
            self.add_fact(role, Fact::Killed);
            self.take_down(role);
        }
    }

    /// Handles a node that exited on its own. A combined node stops its controller only after its broker, whose controlled shutdown may
    /// need that controller (`KafkaRaftServer.shutdown`).
    pub(super) fn process_ended(&mut self, node: NodeId) {
        self.add_fact(node, Fact::Stopped);
        self.take_down(node);
        if let Some(controller) = self.combined_controller(node) {
            self.with_node(controller, |node, now, out| node.stop(now, out));
        } else if self.is_up(self.process_of(node)) {
            // A fatal error of the controller halts the whole process.
            self.process_ended(self.process_of(node));
        }
    }

    pub(super) fn set_paused(&mut self, node: NodeId, paused: bool) -> Result<Option<PendingCommand>, Refusal> {
        self.require_up(node)?;
        if self.is_paused(node) == paused {
            return Err(self.requirement_refusal(node, if paused { Requirement::Unpaused } else { Requirement::Paused }));
        }
        for role in self.roles(node) {
            if paused {
                self.paused.insert(role);
                self.network.pause(role);
                self.add_fact(role, Fact::Paused);
            } else if self.paused.remove(&role) {
                self.network.resume(role);
                self.add_fact(role, Fact::Resumed);
                self.handle_deferred_inputs(role);
            }
        }
        Ok(None)
    }
}

//! Network faults: cut and slow links, and nodes that are isolated from all others.

use super::apply::{Refusal, Requirement};
use super::node::NodeKind;
use super::{ADMIN, Cluster};
use crate::kafka::fact::Fact;
use crate::kafka::zookeeper::ZOOKEEPER;
use crate::language::command::{Fraction, NodeName};
use crate::sim::network::NetworkLink;
use crate::sim::{Micros, NodeId};

/// Whether two nodes ever exchange messages. Clients talk only to brokers.
fn can_talk(a: NodeId, b: NodeId) -> bool {
    let kinds = [a, b].map(NodeKind::from_id);
    kinds.contains(&NodeKind::Broker) || kinds == [NodeKind::Controller; 2]
}

impl Cluster {
    pub(super) fn cut(&mut self, from: &NodeName, to: &NodeName, one_way: bool) -> Result<(), Refusal> {
        for (a, b) in self.links_between(from, to)? {
            self.cut_link(a, b, one_way);
        }
        Ok(())
    }

    /// Cuts the named nodes off from all others. They still reach each other, as the machines of a disconnected site do.
    pub(super) fn isolate(&mut self, names: &[NodeName]) -> Result<(), Refusal> {
        let inside = self.link_ends(names)?;
        let outside: Vec<NodeId> = self.link_nodes().filter(|node| !inside.contains(node)).collect();
        for node in inside {
            self.change_link(node, ADMIN, false, |link| link.cut = true);
            for other in outside.iter().filter(|other| can_talk(node, **other)) {
                self.cut_link(node, *other, false);
            }
        }
        Ok(())
    }

    /// Whether `isolate` has cut a node off. No other command can cut the link to the admin client, so that link tells.
    pub fn is_isolated(&self, node: NodeId) -> bool {
        self.network.link(node, ADMIN).cut
    }

    /// Cuts a new node off from the nodes that are isolated.
    pub(super) fn cut_from_isolated(&mut self, new: NodeId) {
        let isolated: Vec<NodeId> = self.link_nodes().filter(|node| self.is_isolated(*node) && can_talk(*node, new)).collect();
        for node in isolated {
            self.cut_link(node, new, false);
        }
    }

    /// Heals the links between two nodes, or all links.
    pub(super) fn heal(&mut self, between: Option<&(NodeName, NodeName)>) -> Result<(), Refusal> {
        let Some((from, to)) = between else {
            self.heal_links(self.network.changed_links().map(|(ends, _)| *ends).collect());
            return Ok(());
        };
        let links = self.links_between(from, to)?;
        self.heal_links(links.into_iter().flat_map(|(a, b)| [(a, b), (b, a)]).collect());
        // A node whose links were healed one by one is no longer isolated.
        for name in [from, to].map(std::slice::from_ref) {
            let roles = self.link_ends(name)?;
            if !self.network.changed_links().any(|((a, b), link)| link.cut && roles.contains(a) && *b != ADMIN) {
                self.heal_links(roles.into_iter().flat_map(|role| [(role, ADMIN), (ADMIN, role)]).collect());
            }
        }
        Ok(())
    }

    /// Heals all links of the named nodes, except those to other nodes that are isolated.
    pub(super) fn heal_nodes(&mut self, names: &[NodeName]) -> Result<(), Refusal> {
        let nodes = self.link_ends(names)?;
        let is_meant = |(a, b): &(NodeId, NodeId)| {
            [a, b].iter().any(|end| nodes.contains(end)) && [a, b].iter().all(|end| nodes.contains(end) || !self.is_isolated(**end))
        };
        self.heal_links(self.network.changed_links().map(|(ends, _)| *ends).filter(is_meant).collect());
        Ok(())
    }

    pub(super) fn slow_link(
        &mut self,
        from: &NodeName,
        to: &NodeName,
        latency: Micros,
        jitter: Micros,
        loss: Option<Fraction>,
    ) -> Result<(), Refusal> {
        let loss = loss.map_or((0, 1), |loss| (loss.part, loss.of));
        for (a, b) in self.links_between(from, to)? {
            self.change_link(a, b, false, |link| *link = NetworkLink { latency, jitter, loss, cut: link.cut });
            self.add_fact(a, Fact::LinkSlowed { from: a, to: b, latency });
        }
        Ok(())
    }

    fn cut_link(&mut self, from: NodeId, to: NodeId, one_way: bool) {
        self.change_link(from, to, one_way, |link| link.cut = true);
        self.add_fact(from, Fact::LinkCut { from, to, both_ways: !one_way, isolates: self.is_isolated(from) });
    }

    fn heal_links(&mut self, links: Vec<(NodeId, NodeId)>) {
        for (from, to) in links {
            if self.network.link(from, to).cut {
                self.change_link(from, to, true, |link| link.cut = false);
                if from != ADMIN && to != ADMIN {
                    self.add_fact(from, Fact::LinkHealed { from, to });
                }
            }
        }
    }

    fn change_link(&mut self, a: NodeId, b: NodeId, one_way: bool, change: impl Fn(&mut NetworkLink)) {
        for (from, to) in [(a, b), (b, a)].into_iter().take(if one_way { 1 } else { 2 }) {
            let mut link = self.network.link(from, to);
            change(&mut link);
            self.network.set_link(self.now, from, to, link);
        }
    }

    /// Every server, and every client that has been named so far.
    fn link_nodes(&self) -> impl Iterator<Item = NodeId> {
        let servers = self.brokers.keys().chain(self.controllers.keys()).map(|id| NodeId(*id));
        servers.chain(self.zookeeper.is_some().then_some(ZOOKEEPER)).chain(self.names.values().copied())
    }

    /// The links between the processes of two nodes. There are several if a node is combined.
    fn links_between(&mut self, one: &NodeName, other: &NodeName) -> Result<Vec<(NodeId, NodeId)>, Refusal> {
        let named = (self.link_end(one)?, self.link_end(other)?);
        if self.process_of(named.0) == self.process_of(named.1) {
            return Err(Refusal::Unexpected { found: one.to_string(), expected: Requirement::TwoNodes });
        }
        let links = self.roles(named.0).flat_map(|a| self.roles(named.1).map(move |b| (a, b)));
        Ok(links.filter(|(a, b)| (*a, *b) == named || can_talk(*a, *b)).collect())
    }

    /// All nodes of the named processes.
    fn link_ends(&mut self, names: &[NodeName]) -> Result<Vec<NodeId>, Refusal> {
        let named = names.iter().map(|name| self.link_end(name)).collect::<Result<Vec<_>, _>>()?;
        Ok(named.into_iter().flat_map(|node| self.roles(node)).collect())
    }

    /// The node at one end of a link. A broker or a controller must exist, but a client may be declared later.
    fn link_end(&mut self, name: &NodeName) -> Result<NodeId, Refusal> {
        match name {
            NodeName::Client(name) => Ok(self.client_node(name)),
            server => self.node(server),
        }
    }
}

//! Builds the commands that toggle faults on a network link.

use crate::app::act::LinkFault;
use crate::app::run_view::RunView;
use kafka_playground::language::command::{Command, Fraction};
use kafka_playground::sim::{MILLISECOND, NodeId};
use kafka_playground::world::World;

/// Injects a fault on a network link, or removes the fault if it is active.
pub(crate) fn toggle_link_fault(run: &mut RunView, a: NodeId, b: NodeId, fault: LinkFault) {
    let commands = toggle_commands(run.session.borrow().player.lab.world(), a, b, fault);
    commands.iter().for_each(|command| _ = run.apply(command));
}

/// Checks `fault` on the network links between a client and all brokers. Returns whether the fault is active on any link, and the commands
/// that toggle it on every link.
pub(super) fn client_toggle_commands(world: &World, client: NodeId, fault: LinkFault) -> (bool, Vec<Command>) {
    let brokers = || world.brokers.keys().map(|id| NodeId(*id));
    let is_there = |broker: &NodeId| {
        let (there, back) = (world.network.link(client, *broker), world.network.link(*broker, client));
        match fault {
            LinkFault::Cut | LinkFault::OneWay => there.cut || back.cut,
            LinkFault::Slow => there.latency != world.network.default_link(client, *broker).latency,
            LinkFault::Lossy => there.loss.0 > 0,
        }
    };
    let is_on = brokers().any(|broker| is_there(&broker));
    let changed = brokers().filter(|broker| is_there(broker) == is_on);
    (is_on, changed.flat_map(|broker| toggle_commands(world, client, broker, fault)).collect())
}

/// Returns the commands that inject a fault on a network link, or that remove the fault if it is active.
pub(crate) fn toggle_commands(world: &World, a: NodeId, b: NodeId, fault: LinkFault) -> Vec<Command> {
    let (there, back) = (world.network.link(a, b), world.network.link(b, a));
    let usual = world.network.default_link(a, b);
    let (from, to) = (world.node_name(a), world.node_name(b));
    let heal = Command::Heal { between: Some((from.clone(), to.clone())) };
    let loss = (there.loss.0 > 0).then_some(Fraction { part: there.loss.0, of: there.loss.1 });
    match fault {
        LinkFault::Cut if there.cut || back.cut => vec![heal],
        LinkFault::Cut => vec![Command::Cut { from, to, one_way: false }],
        LinkFault::OneWay if there.cut && !back.cut => vec![heal, Command::Cut { from: to, to: from, one_way: true }],
        LinkFault::OneWay if there.cut || back.cut => vec![heal, Command::Cut { from, to, one_way: true }],
        LinkFault::OneWay => vec![Command::Cut { from, to, one_way: true }],
        LinkFault::Slow if there.latency != usual.latency => {
            vec![Command::Slow { from, to, latency: usual.latency, jitter: usual.jitter, loss }]
        }
        LinkFault::Slow => vec![Command::Slow { from, to, latency: 200 * MILLISECOND, jitter: 0, loss }],
        LinkFault::Lossy => {
            let loss = if loss.is_some() { None } else { Some(Fraction { part: 1, of: 10 }) };
            vec![Command::Slow { from, to, latency: there.latency, jitter: there.jitter, loss }]
        }
    }
}

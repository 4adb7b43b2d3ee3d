//! The table of remedies: the changes that operators commonly make to keep a promise, and how each is applied to a scenario.

use super::application::Application;
use super::partitions::replicas_of;
use super::risks::{self, RiskKind, is_in_one_rack};
use super::run::{SearchRun, continued_scenario};
use super::traffic::{is_about_reads, transactional_producers};
use crate::judge::Recorder;
use crate::kafka::clients::consumer::OffsetReset;
use crate::kafka::record::TopicPartition;
use crate::language::command::{Command, Promise};
use crate::scenario::script::Script;
use crate::sim::{NodeId, SECOND};
use crate::world::World;
use serde::{Deserialize, Serialize};
use std::fmt::Write;
use std::rc::Rc;

const ACKS_1: &str = "acks=1";
const ACKS_ALL: &str = "acks=all";
/// The replication factor that is recommended for production.
const USUAL_REPLICATION_FACTOR: usize = 3;

/// One change of a cluster or its clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fix {
    AllAcks,
    ThreeReplicas,
    /// A partition whose replicas are in one rack gets another one elsewhere.
    SecondRack,
    CleanElections,
    MinIsrOfTwo,
    EligibleLeaders,
    Flush,
    Idempotence,
    UnlimitedRetries,
    ResetToEarliest,
    ShareFromEarliest,
    ReadCommitted,
    ThreeControllers,
    ShortBrokerSession,
    ShortZooKeeperSession,
    ShortReplicaLag,
    ShortRequestTimeout,
    ShortMemberSession,
    ShortTransactionTimeout,
}

impl Fix {
    /// The fixes that keep records, from the most to the least usual. Each closes another way to lose one, so they are also tried together.
    const DURABLE: [Fix; 5] = [Fix::AllAcks, Fix::ThreeReplicas, Fix::SecondRack, Fix::CleanElections, Fix::MinIsrOfTwo];
    /// The fixes that end an outage sooner. They are also tried together.
    const FAST: [Fix; 6] = [
        Fix::ShortBrokerSession,
        Fix::ShortZooKeeperSession,
        Fix::ShortReplicaLag,
        Fix::ShortRequestTimeout,
        Fix::ShortMemberSession,
        Fix::ShortTransactionTimeout,
    ];
    const OTHERS: [Fix; 8] = [
        Fix::EligibleLeaders,
        Fix::Idempotence,
        Fix::UnlimitedRetries,
        Fix::ResetToEarliest,
        Fix::ShareFromEarliest,
        Fix::ReadCommitted,
        Fix::ThreeControllers,
        Fix::Flush,
    ];

    /// The settings of this fix, separated by spaces. Empty if it is no setting.
    pub fn settings(self) -> &'static str {
        match self {
            Fix::AllAcks => ACKS_ALL,
            Fix::ThreeReplicas => "replication.factor=3",
            Fix::SecondRack => "",
            Fix::CleanElections => "unclean.leader.election.enable=false",
            Fix::MinIsrOfTwo => "min.insync.replicas=2",
            Fix::EligibleLeaders => "elr=on",
            Fix::Flush => "flush.messages=1",
            Fix::Idempotence => "acks=all enable.idempotence=true",
            Fix::UnlimitedRetries => "retries=2147483647",
            Fix::ResetToEarliest => "auto.offset.reset=earliest",
            Fix::ShareFromEarliest => "share.auto.offset.reset=earliest",
            Fix::ReadCommitted => "isolation.level=read_committed",
            Fix::ThreeControllers => "controllers=3",
            Fix::ShortBrokerSession => "broker.heartbeat.interval.ms=1000 broker.session.timeout.ms=4000",
            // ZooKeeper grants no session shorter than twice its `tickTime`, which is 3 s by default.
            Fix::ShortZooKeeperSession => "zookeeper.session.timeout.ms=6000",
            Fix::ShortReplicaLag => "replica.lag.time.max.ms=10000",
            Fix::ShortRequestTimeout => "request.timeout.ms=10000",
            Fix::ShortMemberSession => "session.timeout.ms=10000",
            Fix::ShortTransactionTimeout => "transaction.timeout.ms=15000",
        }
    }

    /// The unsafe settings that this fix removes.
    pub fn removes(self, risk: RiskKind) -> bool {
        self == match risk {
            RiskKind::NoAcks | RiskKind::LeaderAcks => Fix::AllAcks,
            RiskKind::OneReplica | RiskKind::OneInternalReplica => Fix::ThreeReplicas,
            RiskKind::OneRack => Fix::SecondRack,
            RiskKind::UncleanElections => Fix::CleanElections,
            RiskKind::MinIsrOfOne => Fix::MinIsrOfTwo,
        }
    }

    /// Whether the cluster lacks this fix, and the fix has to do with the promise.
    fn applies(self, world: &World, promise: &Promise) -> bool {
        let mut producers = world.producers().map(|(_, producer)| producer.client.config());
        let mut consumers = world.consumers().map(|(_, consumer)| consumer.client.config()).filter(|_| is_about_reads(promise));
        let is_about_retries = matches!(promise, Promise::StoredOnce | Promise::KeyOrder | Promise::WriteWithin(_));
        let is_timed = promise.time_limit().is_some();
        let is_about_clients = is_timed && !matches!(promise, Promise::OnlineWithin(_));
        match self {
            Fix::AllAcks | Fix::SecondRack | Fix::CleanElections | Fix::MinIsrOfTwo => {
                risks::find(world).iter().any(|it| self.removes(it.kind))
            }
            Fix::ThreeReplicas => all_partitions(world).any(|partition| replicas_of(world, &partition).len() < USUAL_REPLICATION_FACTOR),
            Fix::EligibleLeaders => world.created.as_ref().is_some_and(|cluster| cluster.to_string().contains("elr=off")),
            Fix::Flush => {
                !is_timed
                    && world
                        .brokers
                        .values()
                        .any(|broker| world.user_topics().any(|topic| world.log_config(broker, topic).flush.messages > 1))
            }
            Fix::Idempotence => is_about_retries && producers.any(|it| !it.idempotence),
            Fix::UnlimitedRetries => is_about_retries && producers.any(|it| it.retries < i32::MAX),
            Fix::ResetToEarliest => consumers.any(|it| it.auto_offset_reset != OffsetReset::Earliest),
            Fix::ShareFromEarliest => is_about_reads(promise) && world.share_consumers().next().is_some(),
            Fix::ReadCommitted => is_about_reads(promise) && !transactional_producers(world).is_empty(),
            Fix::ThreeControllers => is_timed && (1..3).contains(&world.controllers.len()),
            Fix::ShortBrokerSession => is_timed && world.zookeeper.is_none() && world.session_timeout() > 4 * SECOND,
            Fix::ShortZooKeeperSession => is_timed && world.zookeeper.is_some() && world.session_timeout() > 6 * SECOND,
            Fix::ShortReplicaLag => is_about_clients && world.brokers.values().all(|it| it.settings.replica_lag_time_max > 10 * SECOND),
            Fix::ShortRequestTimeout => is_about_clients && producers.all(|it| it.client.request_timeout > 10 * SECOND),
            Fix::ShortMemberSession => is_timed && consumers.any(|it| !it.uses_consumer_protocol && it.session_timeout > 10 * SECOND),
            Fix::ShortTransactionTimeout => {
                is_timed
                    && is_about_reads(promise)
                    && producers.any(|it| it.transactional_id.is_some() && it.transaction_timeout > 15 * SECOND)
            }
        }
    }

    /// Returns the scenario with this fix, or `None` if the scenario is invalid. A setting is written into the lines that accept it. New
    /// replicas come from reassignments at the end, as in a running cluster.
    fn apply(self, scenario: &str) -> Option<String> {
        let (script, world) = (Script::parse(scenario).ok()?, World::from_scenario(scenario).ok()?);
        let parse = |lines: Vec<String>| Vec::from_iter(lines.iter().filter_map(|line| Command::parse(line).ok()));
        match self {
            Fix::ThreeReplicas => {
                let first = world.brokers.keys().next_back()? + 1;
                let running = world.brokers.keys().filter(|id| world.is_running(**id)).count();
                let rack = |id: i32| world.racks().first().map(|_| format!("new-{id}").into());
                let brokers = (first..)
                    .take(USUAL_REPLICATION_FACTOR.saturating_sub(running))
                    .map(|id| Command::Broker { broker: id, rack: rack(id) });
                let scenario = with_commands(scenario, &Vec::from_iter(brokers))?;
                with_more_replicas(&scenario, |_, replicas| replicas.len() < USUAL_REPLICATION_FACTOR)
            }
            Fix::SecondRack => with_more_replicas(scenario, |world, replicas| replicas.len() > 1 && is_in_one_rack(world, replicas)),
            Fix::CleanElections | Fix::MinIsrOfTwo | Fix::Flush => {
                let risks = risks::find(&world);
                let has_risk =
                    |topic: &str| risks.iter().any(|risk| self.removes(risk.kind) && risk.names.iter().any(|name| name == topic));
                let topics = Vec::from_iter(world.user_topics().filter(|topic| self == Fix::Flush || has_risk(topic)));
                let change =
                    |command: Command| topics.iter().fold(command, |command, topic| with_settings(command, Some(topic), self.settings()));
                // A topic that a producer has created has no line of its own.
                let is_declared = |topic: &Rc<str>| script.steps.iter().any(|step| step.command.declared_topic() == Some(topic));
                let lines = topics.iter().filter(|topic| !is_declared(topic)).map(|topic| format!("config {topic} {}", self.settings()));
                with_commands(&rewrite(&script, change), &parse(lines.collect()))
            }
            Fix::ShareFromEarliest => {
                let lines = world.share_consumers().map(|(_, member)| format!("config group={} {}", member.group, self.settings()));
                with_commands(scenario, &parse(lines.collect()))
            }
            _ => Some(rewrite(&script, |command| with_settings(command, None, self.settings()))),
        }
    }
}

/// Returns the remedies to try for a promise in this cluster. Each is a fix, or several that are applied together.
pub(super) fn remedies(world: &World, promise: &Promise) -> Vec<Vec<Fix>> {
    let applying = |fixes: &[Fix]| Vec::from_iter(fixes.iter().copied().filter(|fix| fix.applies(world, promise)));
    // While a leader answers before its followers have the record, no other fix keeps it, although a short search may miss that.
    let is_about_loss = matches!(promise, Promise::NothingLost | Promise::ReadAll);
    let needs_acks = is_about_loss && Fix::AllAcks.applies(world, promise);
    let with_acks = |fix: Fix| Vec::from_iter((needs_acks && fix != Fix::AllAcks).then_some(Fix::AllAcks).into_iter().chain([fix]));
    let alone = |fixes: &[Fix]| Vec::from_iter(applying(fixes).into_iter().map(with_acks));
    let together = |fixes: &[Fix]| Vec::from_iter(Some(applying(fixes)).filter(|fixes| fixes.len() > 1));
    let mut all = [alone(&Fix::DURABLE), together(&Fix::DURABLE), alone(&Fix::OTHERS), alone(&Fix::FAST), together(&Fix::FAST)].concat();
    all.dedup();
    all
}

/// Returns the scenario with these fixes, or `None` if they change nothing or make it invalid.
pub(super) fn apply(fixes: &[Fix], scenario: &str) -> Option<String> {
    let unchanged = rewrite(&Script::parse(scenario).ok()?, |command| command);
    fixes.iter().try_fold(unchanged.clone(), |scenario, fix| fix.apply(&scenario)).filter(|changed| *changed != unchanged)
}

/// The partitions of all topics, including the internal ones.
fn all_partitions(world: &World) -> impl Iterator<Item = TopicPartition> {
    world.metadata().into_iter().flat_map(|image| image.topics.keys()).flat_map(|topic| world.partitions(topic))
}

/// Adds replicas to each partition for as long as it `needs_more`. Each goes to the rack with the fewest replicas of that partition.
fn with_more_replicas(scenario: &str, needs_more: impl Fn(&World, &[i32]) -> bool) -> Option<String> {
    let world = World::from_scenario(scenario).ok()?;
    let mut brokers = Vec::from_iter(world.brokers.keys().copied().filter(|id| world.is_running(*id)));
    let mut commands = Vec::new();
    for partition in all_partitions(&world) {
        let mut replicas = replicas_of(&world, &partition).to_vec();
        let count = replicas.len();
        while needs_more(&world, &replicas) {
            let in_same_rack = |id: &i32| replicas.iter().filter(|it| world.rack_of(NodeId(**it)) == world.rack_of(NodeId(*id))).count();
            let Some(id) = brokers.iter().copied().filter(|id| !replicas.contains(id)).min_by_key(in_same_rack) else { break };
            replicas.push(id);
            // The next partition begins with another broker, which spreads the load.
            brokers.rotate_left(1);
        }
        commands.extend((replicas.len() > count).then_some(Command::Reassign { partition, replicas: Some(replicas) }));
    }
    with_commands(scenario, &commands)
}

/// Continues a scenario with these commands, until they have had their effect.
fn with_commands(scenario: &str, commands: &[Command]) -> Option<String> {
    if commands.is_empty() {
        return Some(scenario.to_owned());
    }
    let world = World::from_scenario(scenario).ok()?;
    let mut run = SearchRun::new(world, Recorder::default(), &Promise::NothingLost, Application::default());
    run.change_cluster(commands);
    Some(continued_scenario(scenario, run.commands(), run.world.now))
}

/// Applies settings, which are separated by spaces, to a command that accepts them. With `name`, only to that topic or client.
pub(super) fn with_settings(command: Command, name: Option<&str>, settings: &str) -> Command {
    let apply = |command: Command, setting| command.with_setting(name, setting).and_then(Result::ok).unwrap_or(command);
    let changed = settings.split_whitespace().fold(command.clone(), apply);
    // Share consumers, and those of the consumer protocol, refuse some settings that the others need.
    if changed.config_error().is_some() { command } else { changed }
}

/// Renders the script with `change` applied to every command.
fn rewrite(script: &Script, change: impl Fn(Command) -> Command) -> String {
    let mut text = String::new();
    for step in &script.steps {
        let when = step.when.map(|when| format!("{when} ")).unwrap_or_default();
        // Writing into a String cannot fail.
        _ = writeln!(text, "{when}{}", change(step.command.clone()));
    }
    script.end.iter().for_each(|end| _ = writeln!(text, "{end}"));
    text
}

/// The `acks` of the running producers, such as `acks=1` or `acks=1, acks=all`.
pub(crate) fn current_acks(world: &World) -> String {
    let is_used = |acks| world.producers().any(|(node, producer)| world.is_up(*node) && producer.client.config().acks == acks);
    let settings = [(0, "acks=0"), (1, ACKS_1), (-1, ACKS_ALL)];
    Vec::from_iter(settings.into_iter().filter(|(acks, _)| is_used(*acks)).map(|(_, setting)| setting)).join(", ")
}

/// Returns the opposite `acks` setting, and the scenario with it. It is `acks=1` if all running producers use `acks=all`, and `acks=all`
/// otherwise. Returns `None` if no producer is running, or if a producer cannot use the new setting.
pub fn with_opposite_acks(scenario: &str, world: &World) -> Option<(&'static str, String)> {
    let script = Script::parse(scenario).ok()?;
    let setting = match &*current_acks(world) {
        "" => return None,
        ACKS_ALL => ACKS_1,
        _ => ACKS_ALL,
    };
    let mut changed = script.steps.iter().filter_map(|step| step.command.with_setting(None, setting)?.ok());
    changed.all(|it| it.config_error().is_none()).then(|| (setting, rewrite(&script, |command| with_settings(command, None, setting))))
}

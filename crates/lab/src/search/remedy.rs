//! Answers "What would have saved it?" by listing the settings that operators commonly change to prevent data loss. Not all of them help.

use super::fault::FaultKind;
use super::hash::hash;
use super::partitions::controller_role;
use super::schedule::Schedule;
use super::scope::Scope;
use crate::kafka::config;
use crate::kafka::metadata::ConfigResource;
use crate::kafka::protocol::Placement;
use crate::kafka::record::{OFFSETS_TOPIC, TRANSACTION_TOPIC, TopicPartition, is_internal};
use crate::lab::change::Change;
use crate::language::command::{Command, Profile, Promise};
use crate::scenario::script::Script;
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::World;
use std::collections::BTreeSet;
use std::fmt::Write;
use std::rc::Rc;

pub const ACKS_1: &str = "acks=1";
const MIN_ISR: &str = "min.insync.replicas";
const ACKS_ALL: &str = "acks=all";
/// The default, with which only `delivery.timeout.ms` limits the attempts (KIP-91).
const UNLIMITED_RETRIES: &str = "retries=2147483647";
/// The replication factor that is recommended for production.
const USUAL_REPLICATION_FACTOR: usize = 3;
const USUAL_QUORUM_SIZE: usize = 3;
/// No remedy proposes a shorter timeout, because a brief pause of a process would already count as a failure.
const MIN_TIMEOUT: Micros = 2 * SECOND;
/// ZooKeeper grants no session shorter than twice its `tickTime`, which is 3 s by default (`ZooKeeperServer.setMinSessionTimeout`).
const MIN_ZOOKEEPER_SESSION: Micros = 6 * SECOND;
/// The highest value that Kafka accepts for `group.share.min.record.lock.duration.ms`.
const MAX_MIN_LOCK_DURATION_MS: i64 = 30_000;
const HEARTBEATS_PER_SESSION: Micros = 4;
/// The internal topics, each with the configuration of its replication factor.
const INTERNAL_TOPICS: [(&str, &str); 3] = [
    (OFFSETS_TOPIC, "offsets.topic.replication.factor"),
    (TRANSACTION_TOPIC, "transaction.state.log.replication.factor"),
    ("__share_group_state", "share.coordinator.state.topic.replication.factor"),
];

/// A scenario with one thing changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remedy {
    /// The changed setting, such as `acks=all`, followed by any settings that it requires.
    pub setting: String,
    /// Whether `setting` is a single setting that [`Change::setting`] can apply.
    pub can_compare: bool,
    pub scenario: String,
}

impl Remedy {
    /// Applies the settings to a command that follows the scenario, such as one that restarts a client.
    pub(super) fn apply_to(&self, command: &Command) -> Command {
        change_command(command.clone(), &|command| apply_settings(command, &self.setting))
    }

    /// The topics that have fewer replicas than the remedy's minimum ISR. Before Kafka 3.7, that can include `__consumer_offsets`.
    pub(super) fn topics_with_too_few_replicas<'a>(&self, world: &'a World) -> impl Iterator<Item = &'a Rc<str>> + use<'a> {
        let min_isr = self.setting.split(' ').find_map(|setting| setting.strip_prefix(MIN_ISR)?.strip_prefix('=')?.parse().ok());
        let has_no_cap = world.brokers.values().any(|broker| !broker.settings.min_isr_gates_high_watermark);
        let offsets = world
            .metadata()
            .into_iter()
            .flat_map(|image| image.topics.keys())
            .filter(move |topic| has_no_cap && ***topic == *OFFSETS_TOPIC);
        world.user_topics().chain(offsets).filter(move |topic| min_isr.is_some() && replication_factor(world, topic) < min_isr)
    }

    /// Whether `command` has one of the settings.
    pub(super) fn is_set_by(&self, command: &Command) -> bool {
        let mut settings = self.setting.split(' ').filter_map(|setting| setting.split_once('='));
        settings.any(|(name, value)| command.setting(name).is_some_and(|set| set == value))
    }
}

/// Returns one variant of the scenario for each setting that may keep the promise and that the scenario does not use yet. `harmed` is the
/// topic that the `found` run harms. `has_skip` says whether a reader misses a record in that run. Each variant applies its setting to
/// every command that accepts it.
pub(super) fn remedies(scenario: &str, scope: &Scope, found: &Schedule, harmed: Option<&Rc<str>>, has_skip: bool) -> Vec<Remedy> {
    let (world, promise) = (&scope.world_with_later_topics(), &scope.promise);
    let harmed = harmed.filter(|harmed| world.user_topics().any(|topic| topic == *harmed));
    let harmed: Vec<&Rc<str>> = world.user_topics().filter(|topic| harmed.is_none_or(|harmed| harmed == *topic)).collect();
    let Ok(script) = Script::parse(scenario).map(|script| with_explicit_defaults(script, world)) else { return Vec::new() };
    let is_too_slow = promise.limit().is_some() && !has_skip;
    let settings = if is_too_slow { faster_settings(world, promise, found) } else { safer_settings(&script, world, scope, found, &harmed) };
    let failed = || found.injections.iter().flat_map(|injection| &injection.fault.nodes);
    // Against a fault of a client, more replicas could help only by chance, because they change the timing.
    let hits_server = found.injections.is_empty() || failed().any(|node| !world.clients.contains_key(node));
    let hits_controller = world.zookeeper.is_none() && failed().any(|node| controller_role(world, *node).is_some());
    let quorum = hits_controller.then(|| with_safer_quorum(&script, world, found.fails_a_rack())).flatten();
    let internal = internal_topics_with_few_replicas(world).filter_map(|(topic, name)| {
        let count = USUAL_REPLICATION_FACTOR;
        // The configuration applies only when the topic is created, so it has no effect on a pasted one.
        if !is_declared(&script, topic) {
            let script = with_all_brokers_from_the_start(&script);
            return Some(with_settings(&script, with_enough_brokers(&script, world, name, count)));
        }
        let remedy = with_replicas(&script, world, count, |other| other == topic)?;
        Some(Remedy { setting: format!("{topic}: {}", remedy.setting), ..remedy })
    });
    let more_replicas = with_more_replicas(&script, world, &harmed, settings.iter().any(|setting| setting == ACKS_ALL));
    // A rack or a combined node can take both the majority of the controllers and too many replicas with it.
    let hits_broker = failed().any(|node| world.brokers.contains_key(&node.0));
    let both = more_replicas.first().filter(|_| quorum.is_some() && (found.fails_a_rack() || hits_broker)).and_then(|replicas| {
        let quorum = with_safer_quorum(&Script::parse(&replicas.scenario).ok()?, world, true)?;
        Some(Remedy { setting: format!("{} {}", replicas.setting, quorum.setting), can_compare: false, ..quorum })
    });
    let more_replicas = more_replicas.into_iter().chain(internal).chain(with_replicas_everywhere(&script, world));
    let mut known = BTreeSet::from([hash(rewrite(&script, |command| command))]);
    let all = settings
        .into_iter()
        .map(|setting| with_small_topics_spared(with_settings(&script, setting), &scope.trial.world))
        .chain(more_replicas.filter(|_| hits_server))
        .chain(quorum)
        .chain(both)
        .map(|remedy| with_internal_topics_in_place(&remedy, &script, world).unwrap_or(remedy))
        .chain((*promise == Promise::ReadAll).then(|| with_share_groups_from_earliest(&script)));
    all.filter(|remedy| known.insert(hash(&remedy.scenario))).collect()
}

/// Writes out the defaults that depend on the number of brokers. Otherwise a remedy that adds brokers would silently change them. A topic
/// that a producer has created has no line of its own, so it needs the brokers' minimum ISR for a remedy to change.
fn with_explicit_defaults(mut script: Script, world: &World) -> Script {
    let min_isr = world.user_topics().any(|topic| !is_declared(&script, topic)).then_some((MIN_ISR, "1"));
    for step in &mut script.steps {
        let Command::Cluster(cluster) = &mut step.command else { continue };
        for (name, value) in cluster.size_defaults().into_iter().chain(min_isr) {
            let is_known = config::lookup(config::Scope::Broker, name).is_some_and(|key| cluster.profile.supports_config(key));
            if is_known && cluster.configs.iter().all(|(other, _)| **other != *name) {
                cluster.configs.push((name.into(), value.into()));
            }
        }
    }
    script
}

/// The settings that protect records.
fn safer_settings(script: &Script, world: &World, scope: &Scope, found: &Schedule, harmed: &[&Rc<str>]) -> Vec<String> {
    let promise = &scope.promise;
    let commands = || script.steps.iter().map(|step| &step.command);
    let is_set =
        |name: &str, value: &str| commands().any(|command| command.setting(name).is_some_and(|set| set.eq_ignore_ascii_case(value)));
    // A producer may start only during the search.
    let running = || [world, &scope.trial.world].into_iter().flat_map(|world| world.producers().filter(|(node, _)| world.is_up(**node)));
    let producers = || running().map(|(_, producer)| producer.client.config());
    let consumers = || commands().filter(|command| *promise != Promise::NothingLost && matches!(command, Command::Consumer { .. }));
    let consumer_lacks =
        |name: &str, value: &str| consumers().any(|command| command.setting(name).is_none_or(|set| !set.eq_ignore_ascii_case(value)));
    let has_few_acks = producers().any(|config| config.acks >= 0);
    // Idempotence needs acks=all, retries, and at most five requests in flight (`ProducerConfig.postProcessAndValidateIdempotenceConfigs`).
    let idempotence = [
        Some("enable.idempotence=true"),
        has_few_acks.then_some(ACKS_ALL),
        producers().any(|config| config.retries == 0).then_some(UNLIMITED_RETRIES),
        producers().any(|config| config.max_in_flight > 5).then_some("max.in.flight.requests.per.connection=5"),
    ];
    let can_ask_for_more =
        |topic: &&Rc<str>| replication_factor(world, topic).is_some_and(|count| count as i32 > world.min_insync_replicas(topic));
    let min_isr = harmed.iter().copied().filter(can_ask_for_more).map(|topic| world.min_insync_replicas(topic) + 1).min();
    let flush_messages = |topic| world.metadata().and_then(|image| image.topic_config(topic, "flush.messages"));
    // A topic's own value overrides that of the brokers.
    let overrides_flush = world.user_topics().filter_map(flush_messages).any(|count| count != "1");
    let flush_everywhere = format!("log.flush.interval.messages=1{}", if overrides_flush { " flush.messages=1" } else { "" });
    // A topic that a producer has created has the brokers' defaults.
    let created: Vec<&Rc<str>> = world.user_topics().filter(|topic| !is_declared(script, topic)).collect();
    let has_few_replicas = |world, topic: &Rc<str>| replication_factor(world, topic).is_some_and(|count| count < USUAL_REPLICATION_FACTOR);
    let is_recreated =
        |command: &Command| matches!(command.undeferred(), Command::Delete { topic } if has_few_replicas(&scope.trial.world, topic));
    let has_small_default = created.iter().any(|topic| has_few_replicas(world, topic)) || commands().any(is_recreated);
    let may_have_lost_coordinator_log = found.injections.iter().any(|injection| injection.fault.kind == FaultKind::PowerLoss)
        && scope.partitions.iter().any(|partition| is_internal(&partition.topic));
    let is_about_writes = matches!(promise, Promise::StoredOnce | Promise::KeyOrder);
    let has_transactions = producers().any(|config| config.transactional_id.is_some());
    let open = |settings: Vec<(bool, String)>| Vec::from_iter(settings.into_iter().filter_map(|(is_open, one)| is_open.then_some(one)));
    let mut settings = open(vec![
        // In Java, acks=all also turns on idempotence. Other clients need the remedy that says so.
        (has_few_acks && (!is_about_writes || is_set("enable.idempotence", "false")), ACKS_ALL.to_owned()),
        (min_isr.is_some(), format!("min.insync.replicas={}", min_isr.unwrap_or_default())),
        (is_set("unclean.leader.election.enable", "true"), "unclean.leader.election.enable=false".into()),
        (is_set("elr", "off") && commands().any(supports_elr), "elr=on".into()),
    ]);
    // Each of these closes another way to lose a record, so often none is enough alone.
    let together = (settings.len() > 1).then(|| settings.join(" "));
    settings.extend(open(vec![
        (is_about_writes && producers().any(|config| !config.idempotence), Vec::from_iter(idempotence.into_iter().flatten()).join(" ")),
        (*promise == Promise::KeyOrder && producers().any(|config| config.retries < i32::MAX), UNLIMITED_RETRIES.into()),
        (producers().any(|config| config.max_in_flight > 1), "max.in.flight.requests.per.connection=1".into()),
        (world.user_topics().any(|topic| flush_messages(topic) != Some("1")), "flush.messages=1".into()),
        (!created.is_empty() || may_have_lost_coordinator_log, flush_everywhere),
        (has_small_default, with_enough_brokers(script, world, "default.replication.factor", USUAL_REPLICATION_FACTOR)),
        (consumer_lacks("auto.offset.reset", "earliest"), "auto.offset.reset=earliest".into()),
        (has_transactions && consumer_lacks("isolation.level", "read_committed"), "isolation.level=read_committed".into()),
    ]));
    settings.extend(together);
    settings
}

/// Whether `command` starts a cluster whose Kafka version can have eligible leader replicas. In 4.0, they are off by default.
fn supports_elr(command: &Command) -> bool {
    matches!(command, Command::Cluster(cluster) if cluster.profile.has_elr() || cluster.profile == Profile::Kafka40)
}

/// The settings that end an outage sooner, or let a producer outlast it. Those that risk losing records, such as unclean elections, are
/// left out.
fn faster_settings(world: &World, promise: &Promise, found: &Schedule) -> Vec<String> {
    // The timeout can expire once for each fault, and the recovery may take as long again.
    let parts = found.injections.len().max(1) as Micros + 1;
    let target = (promise.limit().unwrap_or_default() / parts).max(MIN_TIMEOUT);
    let (ms, heartbeat_ms) = (target / MILLISECOND, target / MILLISECOND / HEARTBEATS_PER_SESSION);
    let mut settings = Vec::new();
    match world.zookeeper {
        _ if world.session_timeout() <= target => {}
        Some(_) if world.session_timeout() <= MIN_ZOOKEEPER_SESSION => {}
        Some(_) => settings.push(format!("zookeeper.session.timeout.ms={}", ms.max(MIN_ZOOKEEPER_SESSION / MILLISECOND))),
        None => settings.push(format!("broker.session.timeout.ms={ms} broker.heartbeat.interval.ms={heartbeat_ms}")),
    }
    if !matches!(promise, Promise::OnlineWithin(_)) {
        if world.brokers.values().any(|broker| broker.settings.replica_lag_time_max > target) {
            // A follower must not count as lagging while its fetch is waiting (`KafkaConfig.validateValues`).
            let waits_longer = world.brokers.values().any(|broker| broker.settings.replica_fetch_wait_max > target / 2);
            settings.push(format!("replica.lag.time.max.ms={ms}{}", if waits_longer { " replica.fetch.wait.max.ms=500" } else { "" }));
        }
        // A producer can notice a request's timeout up to `request.timeout.ms` late.
        let target = if promise.needs_readers() { target } else { (target / 2).max(MIN_TIMEOUT) };
        let ms = target / MILLISECOND;
        let consumers = world.consumers().filter(|_| promise.needs_readers()).map(|(_, of)| of.client.config().client.request_timeout);
        if world.producers().map(|(_, of)| of.client.config().client.request_timeout).chain(consumers).any(|timeout| timeout > target) {
            // A fetch that waits for records must not time out.
            let waits_longer = world.consumers().any(|(_, of)| of.client.config().fetch_max_wait > target / 2);
            settings.push(format!("request.timeout.ms={ms}{}", if waits_longer { " fetch.max.wait.ms=500" } else { "" }));
        }
    }
    if matches!(promise, Promise::WriteWithin(_)) && world.producers().any(|(_, of)| of.client.config().retries < i32::MAX) {
        settings.push(UNLIMITED_RETRIES.into());
    }
    let member_ms = world.brokers.values().map(|broker| broker.settings.groups.min_session_timeout_ms.into()).fold(ms, i64::max);
    let members = || world.consumers().map(|(_, consumer)| consumer.client.config()).filter(|config| !config.uses_consumer_protocol);
    if matches!(promise, Promise::ReadWithin(_)) && members().any(|config| config.session_timeout > member_ms * MILLISECOND) {
        // A session must outlast several heartbeats, and Kafka refuses one that is not longer than their interval.
        let is_too_slow = members().any(|config| config.heartbeat_interval * 2 > member_ms * MILLISECOND);
        let heartbeat = if is_too_slow { format!(" heartbeat.interval.ms={}", member_ms / HEARTBEATS_PER_SESSION) } else { String::new() };
        settings.push(format!("session.timeout.ms={member_ms}{heartbeat}"));
    }
    if matches!(promise, Promise::ReadWithin(_)) {
        settings.extend(shorter_group_timeouts(world, ms));
        let mut producers = world.producers().map(|(_, producer)| producer.client.config());
        if producers.any(|config| config.transactional_id.is_some() && config.transaction_timeout > target) {
            settings.push(format!("transaction.timeout.ms={ms}"));
        }
    }
    settings.extend((settings.len() > 1).then(|| settings.join(" ")));
    settings
}

/// The settings that shorten to `ms` those timeouts of consumer protocol groups and of share groups that are longer.
fn shorter_group_timeouts(world: &World, ms: i64) -> Vec<String> {
    let Some(settings) = world.brokers.values().next().map(|broker| &broker.settings) else { return Vec::new() };
    let shorten = |kind: &str, name: &str, current: i64, new: i64| {
        // A group's own value overrides that of the brokers.
        let own_name = format!("{kind}.{name}.ms");
        let configs = world.metadata().into_iter().flat_map(|image| image.configs.values().flatten());
        let own = configs.filter(|(name, _)| ***name == *own_name).filter_map(|(_, value)| value.parse::<i64>().ok()).min();
        let of_group = own.map(|_| format!(" {own_name}={new}")).unwrap_or_default();
        (own.unwrap_or(current) > new).then(|| format!("group.{kind}.{name}.ms={new} group.{kind}.min.{name}.ms={new}{of_group}"))
    };
    let sessions = |kind, session, heartbeat| {
        let session = shorten(kind, "session.timeout", session, ms);
        let heartbeat = session.as_ref().and_then(|_| shorten(kind, "heartbeat.interval", heartbeat, ms / HEARTBEATS_PER_SESSION));
        session.into_iter().chain(heartbeat)
    };
    let has_members = world.consumers().any(|(_, consumer)| consumer.client.config().uses_consumer_protocol);
    let consumer = settings.groups.consumer.iter().filter(|_| has_members);
    let consumer = consumer.flat_map(|of| sessions("consumer", of.session_timeout_ms.into(), of.heartbeat_interval_ms.into()));
    let (share, lock) = (&settings.share.group, settings.share.record_lock_duration / MILLISECOND);
    let share = sessions("share", share.session_timeout / MILLISECOND, share.heartbeat_interval / MILLISECOND)
        .chain(shorten("share", "record.lock.duration", lock, ms).filter(|_| ms <= MAX_MIN_LOCK_DURATION_MS))
        .filter(|_| world.share_consumers().next().is_some());
    [Vec::from_iter(consumer), share.collect()].into_iter().filter(|all| !all.is_empty()).map(|all| all.join(" ")).collect()
}

/// Gives the topics that have fewer replicas than a remedy's minimum ISR their old minimum back. Before Kafka 3.7, they would refuse all
/// writes with acks=all.
fn with_small_topics_spared(remedy: Remedy, world: &World) -> Remedy {
    let small = Vec::from_iter(remedy.topics_with_too_few_replicas(world));
    let Some(script) = Script::parse(&remedy.scenario).ok().filter(|_| !small.is_empty()) else { return remedy };
    let scenario = rewrite(&script, |command| {
        let spared = match &command {
            Command::Topic { topic, .. } | Command::Config { resource: ConfigResource::Topic(topic), .. } => {
                small.iter().find(|of| **of == topic)
            }
            // A topic that a producer creates has the brokers' default.
            Command::Cluster(_) | Command::Config { resource: ConfigResource::Broker(_), .. } => {
                small.iter().find(|of| !is_declared(&script, of))
            }
            _ => None,
        };
        let old = spared.map(|topic| format!("{MIN_ISR}={}", world.min_insync_replicas(topic)));
        old.and_then(|old| command.with_setting(None, &old)?.ok()).unwrap_or(command)
    });
    Remedy { scenario, can_compare: false, ..remedy }
}

/// Lets share groups start at the earliest offset. This is a setting of the group, so it needs a line of its own.
fn with_share_groups_from_earliest(script: &Script) -> Remedy {
    let setting = "share.auto.offset.reset=earliest";
    let has_line = |command: &Command| script.steps.iter().any(|step| step.command == *command);
    let mut changed = script.clone();
    for (index, step) in script.steps.iter().enumerate().rev() {
        if let Command::Share { group, .. } = &step.command
            && let Ok(command) = Command::parse(&format!("config group={group} {setting}"))
            && !has_line(&command)
        {
            changed.steps.insert(index, step.clone());
            changed.steps[index].command = command;
        }
    }
    Remedy { setting: setting.into(), can_compare: false, scenario: rewrite(&changed, |command| command) }
}

/// Gives the cluster three dedicated controllers. If it has racks, they get a rack each, because a controller in no rack never fails with one.
fn with_safer_quorum(script: &Script, world: &World, has_rack_failed: bool) -> Option<Remedy> {
    if !has_rack_failed && world.controllers.len() >= USUAL_QUORUM_SIZE {
        return None;
    }
    let mut racks: Vec<Rc<str>> = world.racks().into_iter().collect();
    let mut setting = format!("controllers={USUAL_QUORUM_SIZE}");
    if !racks.is_empty() {
        racks.extend(["new-1".into(), "new-2".into()]);
        racks.truncate(USUAL_QUORUM_SIZE);
        setting += &format!(" controller-racks={}", racks.join(","));
    }
    if let Some(combined) = script.steps.iter().find_map(|step| step.command.setting("combined")) {
        setting += &format!(" instead of combined={combined}");
    }
    let scenario = rewrite(script, |mut command| {
        if let Command::Cluster(cluster) = &mut command {
            (cluster.controllers, cluster.combined, cluster.controller_racks) = (USUAL_QUORUM_SIZE as i32, Vec::new(), racks.clone());
        }
        command
    });
    Some(Remedy { can_compare: !setting.contains(' '), setting, scenario })
}

/// Whether a `topic` command creates the topic.
fn is_declared(script: &Script, topic: &str) -> bool {
    script.steps.iter().filter_map(|step| step.command.declared_topic()).any(|name| **name == *topic)
}

/// The smallest number of replicas of a topic's partitions once their reassignments have ended, or `None` if the topic does not exist.
fn replication_factor(world: &World, topic: &str) -> Option<usize> {
    world.metadata()?.topics.get(topic)?.partitions.iter().map(|of| of.replicas.len().saturating_sub(of.removing_replicas.len())).min()
}

/// Formats the setting of a replication factor, followed by the number of brokers, their ids and their racks if the cluster has too few.
fn with_enough_brokers(script: &Script, world: &World, name: &str, count: usize) -> String {
    let needed = brokers_needed(world, count);
    let brokers = if world.brokers.len() < needed { format!(" brokers={needed}") } else { String::new() };
    let cluster = script.steps.first().filter(|_| !brokers.is_empty()).map(|step| with_new_ids(step.command.clone(), &brokers));
    let ids = cluster.and_then(|cluster| cluster.setting("ids")).map(|ids| format!(" ids={ids}")).unwrap_or_default();
    let racks = racks_of_more_brokers(script, world, needed).map(|racks| format!(" racks={}", racks.join(","))).unwrap_or_default();
    format!("{name}={count}{brokers}{ids}{racks}")
}

/// The brokers that can be given a replica. The controller refuses one that is not registered, as a stopped one is in ZooKeeper mode.
fn registered_brokers(world: &World) -> impl Iterator<Item = i32> {
    world.brokers.keys().copied().filter(|id| world.metadata().is_none_or(|image| image.brokers.contains_key(id)))
}

/// How many brokers the cluster needs for `count` of them to be registered.
fn brokers_needed(world: &World, count: usize) -> usize {
    count + world.brokers.len() - registered_brokers(world).count()
}

/// The racks of all brokers once there are `count` of them. Returns `None` if none has to be added, or if some have no rack. A new broker
/// joins the smallest rack. If that rack would then hold most brokers, the broker gets a new rack instead.
fn racks_of_more_brokers(script: &Script, world: &World, count: usize) -> Option<Vec<Rc<str>>> {
    let mut racks: Vec<Rc<str>> = script.steps.iter().flat_map(|step| broker_racks(&step.command)).collect();
    if racks.len() != world.brokers.len() || racks.len() >= count {
        return None;
    }
    while racks.len() < count {
        let (size, rack) = racks.iter().map(|rack| (racks.iter().filter(|other| *other == rack).count(), rack.clone())).min()?;
        racks.push(if 2 * (size + 1) > racks.len() + 1 { format!("new-{}", racks.len() + 1).into() } else { rack });
    }
    Some(racks)
}

/// Starts the brokers of `broker` lines together with the cluster, so that the topics that are created before these lines can use them.
fn with_all_brokers_from_the_start(script: &Script) -> Script {
    let mut script = script.clone();
    let Some((first, rest)) = script.steps.split_first_mut() else { return script };
    let Command::Cluster(cluster) = &mut first.command else { return script };
    for step in rest {
        let Command::Broker { broker, rack } = &step.command else { continue };
        let ids = cluster.broker_ids();
        if !ids.contains(broker) && rack.is_some() != cluster.racks.is_empty() {
            cluster.racks = (0..ids.len()).filter_map(|at| cluster.rack(at)).chain(rack.clone()).collect();
            (cluster.ids, cluster.brokers) = ([ids, vec![*broker]].concat(), cluster.brokers + 1);
            step.command = Command::Wait { duration: MILLISECOND };
        }
    }
    script
}

/// Gives the `harmed` topics one more replica, and at least three. Adds brokers if there are too few. If they lack that many and a producer
/// `has_few_acks`, a second remedy changes both.
fn with_more_replicas(script: &Script, world: &World, harmed: &[&Rc<str>], has_few_acks: bool) -> Vec<Remedy> {
    let Some(fewest) = harmed.iter().filter_map(|topic| replication_factor(world, topic)).min() else { return Vec::new() };
    let Some(alone) = with_replicas(script, world, (fewest + 1).max(USUAL_REPLICATION_FACTOR), |topic| !is_internal(topic)) else {
        return Vec::new();
    };
    let changed = Script::parse(&alone.scenario).ok().filter(|_| has_few_acks && fewest < USUAL_REPLICATION_FACTOR);
    let setting = format!("{ACKS_ALL} {}", alone.setting);
    let both = changed.map(|changed| Remedy { setting, can_compare: false, ..with_settings(&changed, ACKS_ALL.into()) });
    [alone].into_iter().chain(both).collect()
}

/// Keeps the replicas of the internal topics where they are, unless the remedy is about them. With more brokers, the controller would place
/// them anew, and that would count as an effect of the remedy. Returns `None` if the remedy adds no broker, or adds a rack.
fn with_internal_topics_in_place(remedy: &Remedy, original: &Script, world: &World) -> Option<Remedy> {
    let brokers =
        |script: &Script| if let Command::Cluster(cluster) = &script.steps.first()?.command { Some(cluster.brokers) } else { None };
    let mut script = Script::parse(&remedy.scenario).ok().filter(|script| brokers(script) != brokers(original))?;
    // A new rack helps only if the internal topics use it too. The rollout names them.
    let [old_racks, racks] = [original, &script].map(|script| broker_racks(&script.steps[0].command));
    let image = world.metadata().filter(|_| racks.iter().all(|rack| old_racks.contains(rack)))?;
    // No internal topic exists before the first client.
    let is_client = |command: &Command| matches!(command, Command::Producer { .. } | Command::Consumer { .. } | Command::Share { .. });
    let index = script.steps.iter().position(|step| is_client(step.command.undeferred()))?;
    for (topic, _) in INTERNAL_TOPICS.into_iter().filter(|(topic, name)| !is_declared(original, topic) && !remedy.setting.contains(name)) {
        let lists = Vec::from_iter(image.topics.get(topic).iter().flat_map(|of| &of.partitions).map(|of| of.replicas.to_vec()));
        // The lists of a new topic must be equally long.
        if lists.first().is_some_and(|first| lists.iter().all(|list| list.len() == first.len())) {
            let configs = image.configs.get(&ConfigResource::Topic(topic.into())).into_iter().flat_map(|configs| configs.iter());
            let configs = configs.map(|(name, value)| (name.clone(), value.clone())).collect();
            let mut step = script.steps[index].clone();
            step.command = Command::Topic { topic: topic.into(), placement: Placement::Manual(lists), configs };
            script.steps.insert(index, step);
        }
    }
    Some(Remedy { scenario: rewrite(&script, |command| command), ..remedy.clone() })
}

/// The internal topics that exist and have fewer replicas than usual, each with the configuration of its replication factor.
fn internal_topics_with_few_replicas(world: &World) -> impl Iterator<Item = (&'static str, &'static str)> {
    INTERNAL_TOPICS.into_iter().filter(|(topic, _)| replication_factor(world, topic).is_some_and(|count| count < USUAL_REPLICATION_FACTOR))
}

/// Gives the user's topics and the internal ones the usual number of replicas, if no other remedy covers all that have fewer.
fn with_replicas_everywhere(script: &Script, world: &World) -> Option<Remedy> {
    let count = USUAL_REPLICATION_FACTOR;
    let internal = Vec::from_iter(internal_topics_with_few_replicas(world).map(|(_, name)| format!("{name}={count}"))).join(" ");
    if internal.is_empty() {
        return None;
    }
    if world.user_topics().all(|topic| replication_factor(world, topic) >= Some(count)) {
        let created = internal_topics_with_few_replicas(world).filter(|(topic, _)| !is_declared(script, topic));
        return (created.count() > 1).then(|| with_settings(&with_all_brokers_from_the_start(script), internal));
    }
    let script = Script::parse(&with_settings(script, internal.clone()).scenario).ok()?;
    let remedy = with_replicas(&script, world, count, |_| true)?;
    Some(Remedy { setting: format!("{internal} {}", remedy.setting), ..remedy })
}

/// Gives each of the chosen topics at least `count` replicas, which begin in sync.
fn with_replicas(script: &Script, world: &World, count: usize, is_chosen: impl Fn(&str) -> bool) -> Option<Remedy> {
    let (original, script) = (script, &with_all_brokers_from_the_start(script));
    let mut brokers: Vec<i32> = registered_brokers(world).collect();
    let first_new = world.brokers.keys().next_back()? + 1;
    let added: Vec<i32> = (first_new..).take(count.saturating_sub(brokers.len())).collect();
    let racks = racks_of_more_brokers(script, world, brokers_needed(world, count));
    brokers.extend(&added);
    // A new replica goes to a running broker, and to a rack that has none yet, if there is one.
    let is_down = |id: i32| !added.contains(&id) && !world.is_running(id);
    let extend = |replicas: &mut Vec<i32>| {
        while replicas.len() < count {
            let in_same_rack =
                |id: &&i32| replicas.iter().filter(|other| world.rack_of(NodeId(**other)) == world.rack_of(NodeId(**id))).count();
            let Some(id) = brokers.iter().filter(|id| !replicas.contains(id)).min_by_key(|id| (is_down(**id), in_same_rack(id))) else {
                return;
            };
            replicas.push(*id);
        }
    };
    // A topic that a producer has created gets its replicas from the brokers' default.
    let is_created = |topic: &Rc<str>| is_chosen(topic) && !is_declared(script, topic) && replication_factor(world, topic) < Some(count);
    let default = world.user_topics().any(is_created).then(|| format!("default.replication.factor={count}"));
    let scenario = rewrite(script, |command| {
        let mut command = default.iter().fold(command, |command, default| apply_settings(command, default));
        // The existing replicas stay where they are. With a higher replication factor, the controller would place all of them anew.
        if let Command::Topic { topic, placement, .. } = &mut command
            && let Placement::Automatic { partitions, .. } = *placement
            && is_chosen(topic)
            && replication_factor(world, topic) < Some(count)
            && let earlier = before_reassignment(original, topic)
            && let Some(existing) = earlier.as_ref().unwrap_or(world).metadata().and_then(|image| image.topics.get(topic))
        {
            let created = existing.partitions.iter().take(usize::try_from(partitions).unwrap_or(usize::MAX));
            // The lists of a new topic must be equally long. A `reassign` line that has lengthened one does so again.
            *placement = Placement::Manual(created.map(|of| of.replicas.iter().copied().take(count).collect()).collect());
        }
        match &mut command {
            Command::Cluster(cluster) => {
                cluster.brokers += added.len() as i32;
                racks.iter().for_each(|racks| cluster.racks.clone_from(racks));
                if !cluster.ids.is_empty() {
                    cluster.ids.extend(&added);
                }
            }
            Command::Topic { topic, .. } | Command::Reassign { partition: TopicPartition { topic, .. }, .. } if !is_chosen(topic) => {}
            Command::Reassign { replicas: Some(replicas), .. } => extend(replicas),
            Command::Topic { placement: Placement::Manual(lists), .. } => lists.iter_mut().for_each(extend),
            Command::Topic { placement: Placement::Existing(partitions), .. } => {
                for partition in partitions {
                    let known = partition.replicas.len();
                    extend(&mut partition.replicas);
                    partition.isr.extend(&partition.replicas[known..]);
                }
            }
            _ => {}
        }
        command
    });
    let setting = Vec::from_iter([with_enough_brokers(script, world, "replication.factor", count)].into_iter().chain(default)).join(" ");
    Some(Remedy { setting, can_compare: false, scenario })
}

/// The world right after the line that creates `topic`, or `None` if the script never reassigns one of its partitions.
fn before_reassignment(script: &Script, topic: &str) -> Option<World> {
    let created = script.steps.iter().position(|step| matches!(&step.command, Command::Topic { topic: name, .. } if **name == *topic))?;
    // The text of a line includes the command that it defers with `after` or `on`.
    script.steps.iter().find(|step| step.command.to_string().contains(&format!("reassign {topic}-")))?;
    let mut start = script.clone();
    start.steps.truncate(created + 1);
    start.end = None;
    World::from_scenario(&rewrite(&start, |command| command)).ok()
}

/// The racks of the brokers that a `cluster` command starts, in their order.
fn broker_racks(command: &Command) -> Vec<Rc<str>> {
    let Command::Cluster(cluster) = command else { return Vec::new() };
    (0..cluster.broker_ids().len()).filter_map(|at| cluster.rack(at)).collect()
}

/// The `acks` of the running producers, such as `acks=1` or `acks=1, acks=all`.
pub(crate) fn current_acks(world: &World) -> String {
    let is_used = |acks| world.producers().any(|(node, producer)| world.is_up(*node) && producer.client.config().acks == acks);
    let settings = [(0, "acks=0"), (1, ACKS_1), (-1, ACKS_ALL)];
    Vec::from_iter(settings.into_iter().filter(|(acks, _)| is_used(*acks)).map(|(_, setting)| setting)).join(", ")
}

/// Returns the scenario with the opposite `acks` setting. The new setting is `acks=1` if all running producers use `acks=all`, and
/// `acks=all` otherwise. Returns `None` if no producer is running, or if a producer cannot use the new setting.
pub fn with_opposite_acks(scenario: &str, world: &World) -> Option<Remedy> {
    let script = Script::parse(scenario).ok()?;
    let setting = match &*current_acks(world) {
        "" => return None,
        ACKS_ALL => ACKS_1,
        _ => ACKS_ALL,
    };
    let mut changed = script.steps.iter().filter_map(|step| step.command.with_setting(None, setting)?.ok());
    changed.all(|command| command.config_error().is_none()).then(|| with_settings(&script, setting.into()))
}

/// Returns the scenario with another `seed=`, or `None` if it is invalid.
pub(super) fn with_seed(scenario: &str, seed: u64) -> Option<String> {
    Some(with_settings(&Script::parse(scenario).ok()?, format!("seed={seed}")).scenario)
}

/// Applies settings, which are separated by spaces, to every command that accepts them.
fn with_settings(script: &Script, settings: String) -> Remedy {
    let scenario = rewrite(script, |command| apply_settings(command, &settings));
    Remedy { can_compare: !settings.contains(' '), setting: settings, scenario }
}

fn apply_settings(command: Command, settings: &str) -> Command {
    let apply = |command: Rc<Command>, setting: &str| {
        // A remedy raises minimum ISRs and shortens timeouts. A line that already goes further stays as it is.
        let name = setting.split('=').next().unwrap_or_default();
        let value = |command: &Command| command.setting(name).and_then(|value| value.parse::<i64>().ok());
        let is_worse = |changed: &Command| {
            value(&command)
                .zip(value(changed))
                .is_some_and(|(old, new)| if name == MIN_ISR { new < old } else { name.ends_with(".ms") && new > old })
        };
        Change::setting(setting).apply_to(&command).ok().flatten().filter(|changed| !is_worse(changed)).unwrap_or(command)
    };
    let changed = Rc::unwrap_or_clone(settings.split(' ').fold(Rc::new(with_new_ids(command.clone(), settings)), apply));
    // Share consumers, and those of the consumer protocol, refuse some settings that the others need.
    if matches!(command, Command::Consumer { .. } | Command::Share { .. }) && changed.config_error().is_some() { command } else { changed }
}

/// If `settings` add brokers to a cluster that lists its ids, gives them the next ids.
fn with_new_ids(mut command: Command, settings: &str) -> Command {
    if let Command::Cluster(cluster) = &mut command
        && let Some(last) = cluster.ids.iter().copied().max()
        && let Some(count) = settings.split(' ').find_map(|setting| setting.strip_prefix("brokers=")?.parse().ok())
    {
        cluster.ids.extend(last + 1..=last + count - cluster.brokers);
        cluster.brokers = count;
    }
    command
}

/// Applies `change` to a command, or to the one that it defers.
fn change_command(command: Command, change: &impl Fn(Command) -> Command) -> Command {
    match &command {
        Command::After { command: deferred, .. } | Command::On { command: deferred, .. } => {
            command.deferring(change_command(Command::clone(deferred), change))
        }
        _ => change(command),
    }
}

/// Renders the script with `change` applied to every command.
fn rewrite(script: &Script, change: impl Fn(Command) -> Command) -> String {
    let mut text = String::new();
    for step in &script.steps {
        let command = change_command(step.command.clone(), &change);
        // Writing into a String cannot fail.
        _ = match step.when {
            Some(when) => writeln!(text, "{when} {command}"),
            None => writeln!(text, "{command}"),
        };
    }
    if let Some(end) = script.end {
        _ = writeln!(text, "{end}");
    }
    text
}

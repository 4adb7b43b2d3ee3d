//! Services: applications that run as several containers, which are started again when they crash.
//!
//! Instance N of `billing` is one process with up to three clients: the consumer `billing-N`, the producer `billing-N-producer` for the
//! records that it forwards, and the consumer `billing-N-retry` of its retry topics.

use super::apply::{Refusal, Requirement};
use super::{Cluster, Event, settings};
use crate::kafka::clients::consumer::listener::{DEAD_LETTER_SUFFIX, ErrorHandler, Listener, ListenerConfig, RETRY_SUFFIX};
use crate::kafka::fact::{Fact, Recovery};
use crate::kafka::protocol::{AdminRequest, CreatableTopic, Placement};
use crate::kafka::record::{RecordId, TopicPartition};
use crate::language::command::{Command, Configs, SubscriptionSpec};
use crate::language::service::{ALWAYS, ServiceSettings};
use crate::sim::{Micros, NodeId, SECOND, SortedMap};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::rc::Rc;

/// How long a container takes from its exit until its consumer starts again.
const RESTART_TIME: Micros = 3 * SECOND;
const PRODUCER_SUFFIX: &str = "-producer";

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Service {
    pub instances: u32,
    pub settings: Rc<ServiceSettings>,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Services {
    all: SortedMap<Rc<str>, Service>,
    /// The service and the number of each instance that has ever run, by the node of its main consumer.
    instances: SortedMap<NodeId, (Rc<str>, u32)>,
    /// The instance to which each of the other clients belongs.
    companions: SortedMap<NodeId, NodeId>,
    /// The instances that are started again once they have exited.
    restarting: BTreeSet<NodeId>,
    /// The consumer that waits for each forwarded record.
    forwarded: SortedMap<RecordId, NodeId>,
    /// The facts to which an instance has yet to react. There are none between two steps.
    #[serde(skip)]
    events: Vec<(NodeId, Fact)>,
}

impl Services {
    pub fn get(&self, name: &str) -> Option<&Service> {
        self.all.get(name)
    }

    pub fn names(&self) -> impl Iterator<Item = &Rc<str>> {
        self.all.keys()
    }

    /// The name of the service that a client belongs to.
    pub fn service_of(&self, client: NodeId) -> Option<&Rc<str>> {
        self.instances.get(&self.instance_of(client).unwrap_or(client)).map(|(service, _)| service)
    }

    /// The instances that a service is meant to have, running or not.
    pub fn instances(&self, service: &str) -> impl Iterator<Item = NodeId> {
        let count = self.get(service).map_or(0, |service| service.instances);
        self.instances.iter().filter(move |(_, (name, number))| **name == *service && *number <= count).map(|(node, _)| *node)
    }

    pub fn is_restarting(&self, instance: NodeId) -> bool {
        self.restarting.contains(&instance)
    }

    pub(super) fn is_instance(&self, node: NodeId) -> bool {
        self.instances.contains_key(&node)
    }

    /// The instance of a client that is not a main consumer.
    pub(super) fn instance_of(&self, companion: NodeId) -> Option<NodeId> {
        self.companions.get(&companion).copied()
    }

    pub(super) fn companions(&self, instance: NodeId) -> Vec<NodeId> {
        self.companions.iter().filter(|(_, of)| **of == instance).map(|(node, _)| *node).collect()
    }

    /// Returns whether the instance was going to restart.
    pub(super) fn cancel_restart(&mut self, instance: NodeId) -> bool {
        self.restarting.remove(&instance)
    }

    /// Forgets a client whose name another one takes.
    pub(super) fn release(&mut self, node: NodeId) {
        self.instances.remove(&node);
        self.companions.retain(|companion, instance| ![*companion, *instance].contains(&node));
        self.restarting.remove(&node);
        self.forwarded.retain(|_, consumer| *consumer != node);
    }

    pub(super) fn on_fact(&mut self, node: NodeId, fact: &Fact) {
        let concerns = match fact {
            Fact::ListenerFailed { recovery: Recovery::Crash | Recovery::Forward(_), .. } => true,
            Fact::RecordAcknowledged { .. } | Fact::RecordFailed { .. } => self.companions.contains_key(&node),
            Fact::Stopped => self.is_instance(node),
            _ => false,
        };
        self.events.extend(concerns.then(|| (node, fact.clone())));
    }
}

impl ServiceSettings {
    /// The listener container commits the offsets itself.
    pub(super) fn consumer_configs(&self) -> Configs {
        let configs = self.configs.iter().filter(|(name, _)| **name != *"enable.auto.commit").cloned();
        configs.chain([("enable.auto.commit".into(), "false".into())]).collect()
    }
}

impl Cluster {
    /// Executes the `service` command. Running instances restart if the settings have changed.
    pub(super) fn change_service(&mut self, name: &Rc<str>, instances: Option<u32>, changes: &ServiceSettings) -> Result<(), Refusal> {
        // The instances would have the names of the servers.
        if ["kafka", "broker", "controller"].contains(&&**name) {
            return Err(Refusal::Taken { found: name.to_string() });
        }
        let before = self.services.get(name).cloned();
        let settings = before.as_ref().map_or_else(|| changes.clone(), |before| before.settings.changed_by(changes));
        if settings.topics.is_none() {
            return Err(Refusal::Unexpected { found: name.to_string(), expected: Requirement::Service });
        }
        settings::consumer_config(Some(name), &settings.consumer_configs()).map_err(Refusal::Config)?;
        let (count, has_changed) = before.map_or((0, false), |before| (before.instances, *before.settings != settings));
        let instances = instances.unwrap_or(if self.services.get(name).is_some() { count } else { 1 });
        self.services.all.insert(name.clone(), Service { instances, settings: settings.into() });
        for number in 1..=instances.max(count) {
            let node = self.client(&format!("{name}-{number}")).filter(|node| self.services.is_instance(*node));
            let running = node.filter(|node| self.is_up(*node));
            match running {
                None if number > instances => _ = node.map(|node| self.services.cancel_restart(node)),
                None if number > count => self.start_instance(name, number)?,
                Some(node) if number > instances || number > count || has_changed => {
                    self.services.cancel_restart(node);
                    self.services.restarting.extend((number <= instances).then_some(node));
                    if self.is_paused(node) {
                        self.set_paused(node, false)?;
                    }
                    self.with_node(node, |node, now, out| node.stop(now, out));
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Starts a stopped instance with the present settings of its service.
    pub(super) fn restart_instance(&mut self, node: NodeId) -> Result<(), Refusal> {
        let instance = self.services.instances.get(&node).cloned().filter(|_| !self.is_up(node));
        let (service, number) = instance.ok_or_else(|| self.requirement_refusal(node, Requirement::Stopped))?;
        self.start_instance(&service, number)
    }

    fn start_instance(&mut self, service: &Rc<str>, number: u32) -> Result<(), Refusal> {
        let Some(Service { settings, .. }) = self.services.get(service).cloned() else { return Ok(()) };
        let (name, handler) = (format!("{service}-{number}"), settings.on_error.unwrap_or_default());
        let (topics, group) = (settings.topics.clone().unwrap_or_default(), settings.group.clone().unwrap_or_else(|| service.clone()));
        for companion in self.client(&name).map(|node| self.services.companions(node)).unwrap_or_default() {
            if self.is_up(companion) {
                self.process_ended(companion);
            }
        }
        let node = self.start_listener(&name, &topics, &group, "", &settings)?;
        self.services.instances.insert(node, (service.clone(), number));
        if matches!(handler, ErrorHandler::DeadLetter | ErrorHandler::RetryTopics) {
            let producer: Rc<str> = format!("{name}{PRODUCER_SUFFIX}").into();
            self.start_client(&Command::Producer { producer: producer.clone(), configs: Vec::new() }, self.bootstrap_servers())?;
            let producer = self.client_node(&producer);
            self.services.companions.insert(producer, node);
        }
        if handler == ErrorHandler::RetryTopics {
            self.create_retry_topics(if number == 1 { &topics } else { &[] });
            let retry = self.start_listener(&name, &topics, &group, RETRY_SUFFIX, &settings)?;
            self.services.companions.insert(retry, node);
        }
        Ok(())
    }

    /// Creates the missing retry topics and dead-letter topics with the brokers' defaults, as Spring's `KafkaAdmin` does.
    fn create_retry_topics(&mut self, topics: &[Rc<str>]) {
        let names = topics.iter().flat_map(|topic| [RETRY_SUFFIX, DEAD_LETTER_SUFFIX].map(|suffix| Rc::from(format!("{topic}{suffix}"))));
        let placement = Placement::Automatic { partitions: -1, replication_factor: -1 };
        let missing = names.filter(|topic| self.partitions(topic).is_empty());
        let missing = Vec::from_iter(missing.map(|topic| CreatableTopic { topic, placement: placement.clone(), configs: Vec::new() }));
        if !missing.is_empty() {
            self.send_admin_request(AdminRequest::CreateTopics(missing));
        }
    }

    /// Starts a consumer whose name, topics and group all end with `suffix`.
    fn start_listener(
        &mut self,
        name: &str,
        topics: &[Rc<str>],
        group: &str,
        suffix: &str,
        settings: &ServiceSettings,
    ) -> Result<NodeId, Refusal> {
        let suffixed = |name: &str| Rc::<str>::from(format!("{name}{suffix}"));
        let (name, handler) = (suffixed(name), settings.on_error.unwrap_or_default());
        let (attempts, backoff) = handler.defaults();
        let config = ListenerConfig {
            fails_on: settings.fails.clone().filter(|pattern| !pattern.is_empty()),
            failures: settings.times.unwrap_or(ALWAYS),
            handler,
            attempts: settings.attempts.unwrap_or(attempts),
            backoff: settings.backoff.unwrap_or(backoff),
            reads_retry_topics: !suffix.is_empty(),
        };
        let failed = self.client(&name).and_then(|node| Some(self.consumer(node)?.client.listener()?.failed.clone())).unwrap_or_default();
        let command = Command::Consumer {
            consumer: name.clone(),
            subscription: SubscriptionSpec::Topics(topics.iter().map(|topic| suffixed(topic)).collect()),
            group: Some(suffixed(group)),
            process: settings.process,
            configs: settings.consumer_configs(),
        };
        self.start_client(&command, self.bootstrap_servers())?;
        let node = self.client_node(&name);
        self.consumer_mut(node)
            .into_iter()
            .for_each(|consumer| consumer.client.set_listener(Listener::new(config.clone(), failed.clone())));
        Ok(node)
    }

    /// Lets an instance react to the next fact that concerns it. Returns false if there is none.
    pub(super) fn handle_service_event(&mut self) -> bool {
        if self.services.events.is_empty() {
            return false;
        }
        let (node, fact) = self.services.events.remove(0);
        let instance = self.process_of(node);
        match fact {
            Fact::ListenerFailed { recovery: Recovery::Crash, .. } => {
                self.kill(instance);
                self.services.restarting.insert(instance);
                self.queue.push(self.now + RESTART_TIME, Event::Start { node: instance, origin: self.origin });
            }
            Fact::ListenerFailed { .. } => self.forward_record(node, instance),
            Fact::RecordAcknowledged { record, .. } | Fact::RecordFailed { record, .. } => {
                if let Some(consumer) = self.services.forwarded.remove(&record).filter(|consumer| self.is_up(*consumer)) {
                    self.finish_forwarding(consumer, matches!(fact, Fact::RecordAcknowledged { .. }));
                }
            }
            _ => {
                for companion in self.services.companions(instance) {
                    if self.is_up(companion) {
                        self.with_node(companion, |node, now, out| node.stop(now, out));
                    }
                }
                if self.services.is_restarting(instance) {
                    self.queue.push(self.now + RESTART_TIME, Event::Start { node: instance, origin: self.origin });
                }
            }
        }
        true
    }

    fn forward_record(&mut self, consumer: NodeId, instance: NodeId) {
        let Some(mut record) = self.consumer(consumer).and_then(|of| of.client.listener()?.record_to_forward()) else { return };
        record.topic = self.topic_name(&record.topic);
        // The producer chooses if the topic lacks the record's partition (`DeadLetterPublishingRecoverer.checkPartition`).
        let exists = |partition: &i32| {
            self.metadata().is_some_and(|image| image.partition(&TopicPartition::new(&record.topic, *partition)).is_some())
        };
        record.partition = record.partition.filter(exists);
        let producer = self.services.companions(instance).into_iter().find(|node| self.producer(*node).is_some() && self.is_up(*node));
        match producer.and_then(|producer| self.send_record(producer, record)) {
            Some(id) => _ = self.services.forwarded.insert(id, consumer),
            None => self.finish_forwarding(consumer, false),
        }
    }

    fn finish_forwarding(&mut self, consumer: NodeId, is_written: bool) {
        self.act(consumer, |cluster, now, out| cluster.consumer_mut(consumer).map(|of| of.client.on_forwarded(now, is_written, out)));
    }
}

//! The controller in ZooKeeper mode, which runs inside one of the brokers (`KafkaController`). It handles one event at a time: after
//! ZooKeeper has accepted an event's writes, the controller applies the event's effects and takes the next event.

use super::channel::BrokerChannel;
use super::context::{BrokerRequestBatch, EventEffects};
use super::deletion::Deletion;
use super::partitions::ElectionStrategy;
use crate::broker::Broker;
use crate::controller::ControllerSettings;
use crate::effect::{self, Effects};
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::metadata::MetadataImage;
use crate::metadata::registration::LeaderRecoveryState;
use crate::metadata::znodes::ZkWrite;
use crate::protocol::zk::ZkRequest;
use crate::protocol::{AdminRequest, AlterPartitionItem, AlteredPartition, BrokerEpoch, Request, Response};
use crate::record::{Topic, TopicPartition};
use crate::sim::network::Ticket;
use crate::sim::{Micros, SECOND, SortedMap};
use crate::timer::{BrokerTimer, ZkTimer};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::rc::Rc;

/// The delay between a controller's election and its first check for leader imbalance.
const FIRST_LEADER_BALANCE_DELAY: Micros = 5 * SECOND;

/// An event in the controller's queue (`ControllerEvent`).
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) enum ControllerEvent {
    /// This broker has just been elected.
    Failover { deletions: Vec<Topic> },
    /// The children of `/brokers/ids` changed.
    BrokerChange { image: Rc<MetadataImage> },
    /// Brokers notified the controller that a log directory failed.
    LogDirsFailed { brokers: Vec<i32> },
    /// A broker responded to LeaderAndIsr. `failed` lists the partitions in failed log directories. `healthy` lists the partitions that had
    /// no error.
    LeaderAndIsrResponse { broker: i32, failed: Vec<TopicPartition>, healthy: Vec<TopicPartition> },
    /// The periodic check for leader imbalance is due. It finds partitions that are not led by their preferred replica.
    Balance,
    /// A broker or an administrator sent a request.
    Request { ticket: Ticket, request: Rc<Request> },
    /// A broker deleted replicas in response to StopReplica.
    Deleted { broker: i32, partitions: Vec<TopicPartition> },
}

/// The state of a broker that is the controller.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct ZkController {
    /// The id of the broker that runs this controller.
    pub(crate) id: i32,
    pub epoch: i32,
    /// Live brokers, topics, partitions and configurations.
    pub(crate) image: Rc<MetadataImage>,
    pub(super) settings: ControllerSettings,
    pub(super) imbalance_percentage: i32,
    pub(super) shutting_down: Vec<i32>,
    /// The replicas in failed log directories, as pairs of broker id and partition.
    pub(super) replicas_in_failed_dirs: Vec<(i32, TopicPartition)>,
    pub(super) offline: Vec<TopicPartition>,
    pub(super) deletions: Vec<Deletion>,
    pub(super) batch: BrokerRequestBatch,
    pub(super) effects: EventEffects,
    pub(super) channels: SortedMap<i32, BrokerChannel>,
    queue: VecDeque<ControllerEvent>,
    /// The writes that ZooKeeper hasn't acknowledged yet.
    in_flight_writes: Option<Rc<[ZkWrite]>>,
}

impl Broker {
    pub(super) fn become_controller(&mut self, now: Micros, epoch: i32, image: Rc<MetadataImage>, deletions: &[Topic], out: &mut Effects) {
        let Some(zk) = &mut self.zk else { return };
        let settings = zk.settings.controller.clone();
        zk.controller_id = self.id;
        let balance = settings.auto_leader_rebalance_enable;
        zk.active_controller = Some(Box::new(ZkController {
            id: self.id,
            epoch,
            image,
            settings,
            imbalance_percentage: zk.settings.leader_imbalance_per_broker_percentage,
            shutting_down: Vec::new(),
            replicas_in_failed_dirs: Vec::new(),
            offline: Vec::new(),
            deletions: Vec::new(),
            batch: BrokerRequestBatch::default(),
            effects: EventEffects::default(),
            channels: SortedMap::new(),
            queue: VecDeque::new(),
            in_flight_writes: None,
        }));
        self.enqueue_event(now, ControllerEvent::Failover { deletions: deletions.to_vec() }, out);
        if balance {
            self.set_timer(now + FIRST_LEADER_BALANCE_DELAY, BrokerTimer::Zk(ZkTimer::Balance(epoch)), out);
        }
    }

    /// Stops being the controller, and forgets everything in progress.
    pub(super) fn resign_controller(&mut self, out: &mut Effects) {
        let Some(active) = self.zk.as_mut().and_then(|zk| zk.active_controller.take()) else { return };
        out.fact(Fact::ControllerResigned { broker: self.id, epoch: active.epoch });
        for (ticket, _) in active.effects.responses {
            out.respond(ticket, Response::Error(ErrorCode::NotController));
        }
        for event in active.queue {
            if let ControllerEvent::Request { ticket, .. } = event {
                out.respond(ticket, Response::Error(ErrorCode::NotController));
            }
        }
    }

    pub(super) fn enqueue_event(&mut self, now: Micros, event: ControllerEvent, out: &mut Effects) {
        let Some(active) = self.zk.as_mut().and_then(|zk| zk.active_controller.as_mut()) else { return };
        active.queue.push_back(event);
        self.run_controller(now, out);
    }

    /// Handles a request that only the controller can serve. If this broker is not the controller, it responds with NOT_CONTROLLER.
    pub(in crate::broker) fn on_controller_request(&mut self, now: Micros, ticket: Ticket, request: Rc<Request>, out: &mut Effects) {
        if self.is_zk_controller() {
            self.enqueue_event(now, ControllerEvent::Request { ticket, request }, out);
        } else {
            out.respond(ticket, Response::Error(ErrorCode::NotController));
        }
    }

    /// Whether this broker is the controller, as far as it knows.
    pub fn is_zk_controller(&self) -> bool {
        self.zk.as_ref().is_some_and(|zk| zk.active_controller.is_some())
    }

    pub(super) fn on_balance_timer(&mut self, now: Micros, epoch: i32, out: &mut Effects) {
        let Some(active) = self.zk.as_mut().and_then(|zk| zk.active_controller.as_mut()).filter(|a| a.epoch == epoch) else { return };
        let interval = active.settings.leader_imbalance_check_interval;
        self.enqueue_event(now, ControllerEvent::Balance, out);
        self.set_timer(now + interval, BrokerTimer::Zk(ZkTimer::Balance(epoch)), out);
    }

    /// Processes queued controller events until an event has to wait for a ZooKeeper write.
    fn run_controller(&mut self, now: Micros, out: &mut Effects) {
        loop {
            let Some(active) = self.zk.as_mut().and_then(|zk| zk.active_controller.as_mut()) else { return };
            if active.in_flight_writes.is_some() {
                return;
            }
            let Some(event) = active.queue.pop_front() else { return };
            active.process(event, out);
            if active.effects.writes.is_empty() {
                self.apply_event_effects(now, out);
            } else {
                active.in_flight_writes = Some(active.effects.writes.clone().into());
                self.send_zk_writes(out);
            }
        }
    }

    /// Sends or resends the writes that ZooKeeper has not acknowledged yet, if there are any.
    pub(super) fn send_zk_writes(&mut self, out: &mut Effects) {
        let Some(zk) = &self.zk else { return };
        let Some((epoch, Some(writes))) = zk.active_controller.as_ref().map(|a| (a.epoch, a.in_flight_writes.clone())) else { return };
        let request = ZkRequest::Multi { session: zk.session, controller_epoch: epoch, writes };
        self.call_zk(effect::Channel::Control, request, out);
    }

    pub(super) fn on_zk_written(&mut self, now: Micros, writes: &Rc<[ZkWrite]>, out: &mut Effects) {
        let Some(active) = self.zk.as_mut().and_then(|zk| zk.active_controller.as_mut()) else { return };
        if active.in_flight_writes.as_ref() != Some(writes) {
            return;
        }
        active.in_flight_writes = None;
        self.apply_event_effects(now, out);
        self.run_controller(now, out);
    }

    /// Applies the effects of the current event: reports its facts, and sends its requests and responses.
    fn apply_event_effects(&mut self, now: Micros, out: &mut Effects) {
        let Some(active) = self.zk.as_mut().and_then(|zk| zk.active_controller.as_mut()) else { return };
        let plan = std::mem::take(&mut active.effects);
        for fact in plan.facts {
            out.fact(fact);
        }
        for (broker, request) in plan.sends {
            self.queue_control_request(now, broker, request, out);
        }
        for (ticket, response) in plan.responses {
            out.respond(ticket, response);
        }
    }
}

impl ZkController {
    fn process(&mut self, event: ControllerEvent, out: &mut Effects) {
        match event {
            ControllerEvent::Failover { deletions } => self.on_failover(deletions),
            ControllerEvent::BrokerChange { image } => self.on_broker_change(&image),
            ControllerEvent::LogDirsFailed { brokers } => self.on_log_dirs_failed(&brokers),
            ControllerEvent::LeaderAndIsrResponse { broker, failed, healthy: well } => {
                self.on_leader_and_isr_response(broker, failed, &well)
            }
            ControllerEvent::Balance => self.balance(),
            ControllerEvent::Deleted { broker, partitions } => self.on_replicas_deleted(broker, &partitions),
            ControllerEvent::Request { ticket, request } => {
                let answer = match &*request {
                    Request::AlterPartition { broker, changes } => self.alter_partitions(*broker, changes),
                    Request::ControlledShutdown { broker } => self.controlled_shutdown(*broker),
                    Request::AllocateProducerIds { broker } => self.allocate_producer_ids(*broker),
                    Request::Admin(request) => self.on_admin(request, out),
                    _ => Err(ErrorCode::UnsupportedVersion),
                };
                self.effects.responses.push((ticket, answer.unwrap_or_else(Response::Error)));
            }
        }
    }

    fn broker_ids(&self) -> Vec<i32> {
        self.image.brokers.keys().copied().collect()
    }

    /// Sends UpdateMetadata to all brokers, removes dead brokers from the ISRs, then elects leaders
    /// (`KafkaController.onControllerFailover`).
    fn on_failover(&mut self, deletions: Vec<Topic>) {
        self.deletions = deletions.into_iter().map(Deletion::new).collect();
        let everyone = self.broker_ids();
        self.send_metadata(&everyone, &[]);
        for broker in &everyone {
            for partition in self.replicas_on(*broker) {
                self.add_leader_and_isr(&[*broker], &partition);
            }
        }
        self.send_batch();
        let mut dead = Vec::new();
        for t in self.image.topics.values() {
            for r in &t.partitions {
                for id in r.replicas.iter().filter(|id| !everyone.contains(id)) {
                    if !dead.contains(id) {
                        dead.push(*id);
                    }
                }
            }
        }
        dead.sort();
        for broker in dead {
            let partitions = self.replicas_on(broker);
            self.take_offline(broker, &partitions);
        }
        self.send_batch();
        self.mark_partitions_offline();
        self.bring_partitions_online(None);
        self.resume_reassignments(|_| true);
        self.resume_deletions();
    }

    fn on_broker_change(&mut self, image: &MetadataImage) {
        let known = self.broker_ids();
        let (mut added, mut bounced) = (Vec::new(), Vec::new());
        for (id, b) in &image.brokers {
            match self.image.brokers.get(id) {
                None => added.push(*id),
                Some(before) if b.epoch > before.epoch => bounced.push(*id),
                Some(_) => {}
            }
        }
        let dead: Vec<i32> = known.into_iter().filter(|id| !image.brokers.contains_key(id)).collect();
        for id in bounced.iter().chain(&dead) {
            self.channels.remove(id);
        }
        if !added.is_empty() {
            self.add_brokers(&added, image);
        }
        if !bounced.is_empty() {
            self.remove_brokers(&bounced);
            self.add_brokers(&bounced, image);
        }
        if !dead.is_empty() {
            self.remove_brokers(&dead);
        }
    }

    /// Sends metadata to newly started brokers and brings their replicas online (`KafkaController.onBrokerStartup`).
    fn add_brokers(&mut self, ids: &[i32], image: &MetadataImage) {
        let existing = self.broker_ids();
        self.replicas_in_failed_dirs.retain(|(id, _)| !ids.contains(id));
        let brokers = &mut Rc::make_mut(&mut self.image).brokers;
        for id in ids {
            if let Some(b) = image.brokers.get(id) {
                brokers.insert(*id, b.clone());
            }
        }
        self.send_metadata(&existing, &[]);
        let all = self.partitions_where(|_, _| true);
        self.send_metadata(ids, &all);
        for id in ids {
            for partition in self.replicas_on(*id) {
                self.add_leader_and_isr(&[*id], &partition);
            }
        }
        self.send_batch();
        self.bring_partitions_online(None);
        self.resume_reassignments(|r| r.replicas.iter().any(|id| ids.contains(id) && !r.removing_replicas.contains(id)));
        self.retry_deletions(ids);
    }

    /// Sends LeaderAndIsr to the brokers to find out which of their replicas are still online (`KafkaController.onBrokerLogDirFailure`).
    fn on_log_dirs_failed(&mut self, brokers: &[i32]) {
        for broker in brokers {
            for partition in self.replicas_on(*broker) {
                self.add_leader_and_isr(&[*broker], &partition);
            }
        }
        self.send_batch();
        self.write(ZkWrite::ClearLogDirEvents);
    }

    /// Takes newly failed replicas offline (KafkaController.processLeaderAndIsrResponseReceived).
    fn on_leader_and_isr_response(&mut self, broker: i32, mut failed: Vec<TopicPartition>, well: &[TopicPartition]) {
        self.replicas_in_failed_dirs.retain(|(id, p)| *id != broker || !well.contains(p));
        failed.retain(|p| !self.replicas_in_failed_dirs.iter().any(|(id, known)| *id == broker && known == p));
        if failed.is_empty() {
            return;
        }
        self.replicas_in_failed_dirs.extend(failed.iter().map(|p| (broker, p.clone())));
        self.mark_partitions_offline();
        self.bring_partitions_online(None);
        self.take_offline(broker, &failed);
        self.send_batch();
    }

    /// Elects new leaders first, then takes the replicas of the dead brokers offline (KafkaController.onBrokerFailure).
    fn remove_brokers(&mut self, ids: &[i32]) {
        let brokers = &mut Rc::make_mut(&mut self.image).brokers;
        for id in ids {
            brokers.remove(id);
        }
        self.shutting_down.retain(|id| !ids.contains(id));
        self.replicas_in_failed_dirs.retain(|(id, _)| !ids.contains(id));
        let writes = self.effects.writes.len();
        self.mark_partitions_offline();
        self.bring_partitions_online(None);
        let mut any = false;
        for id in ids {
            let mut partitions = self.replicas_on(*id);
            partitions.retain(|p| !self.is_deleting(p));
            any |= !partitions.is_empty();
            self.take_offline(*id, &partitions);
        }
        self.send_batch();
        self.fail_deletions(ids);
        if !any && self.effects.writes.len() == writes {
            let everyone = self.broker_ids();
            self.send_metadata(&everyone, &[]);
        }
    }

    /// Runs preferred leader elections for each imbalanced broker. A broker is imbalanced if it leads too few of its preferred partitions
    /// (`KafkaController.checkAndTriggerAutoLeaderRebalance`).
    fn balance(&mut self) {
        let mut preferred: Vec<i32> = Vec::new();
        for t in self.image.topics.values() {
            preferred.extend(t.partitions.iter().filter_map(|r| r.replicas.first()));
        }
        preferred.sort();
        preferred.dedup();
        for broker in preferred {
            let its = self.partitions_where(|p, r| r.replicas.first() == Some(&broker) && !self.is_deleting(p));
            let led_by_others: Vec<TopicPartition> =
                its.iter().filter(|p| self.partition_state(p).is_some_and(|r| r.leader != broker)).cloned().collect();
            if led_by_others.len() as i64 * 100 > its.len() as i64 * i64::from(self.imbalance_percentage) {
                for partition in led_by_others {
                    let _ = self.elect(&partition, ElectionStrategy::Preferred);
                }
                self.send_batch();
            }
        }
    }

    fn has_epoch(&self, broker: BrokerEpoch) -> bool {
        self.image.brokers.get(&broker.id).is_some_and(|b| b.epoch == broker.epoch)
    }

    fn alter_partitions(&mut self, broker: BrokerEpoch, changes: &[AlterPartitionItem]) -> Result<Response, ErrorCode> {
        if !self.has_epoch(broker) {
            return Err(ErrorCode::StaleBrokerEpoch);
        }
        let mut partitions = Vec::with_capacity(changes.len());
        for item in changes {
            let error = self.alter_partition(broker, item).err().unwrap_or(ErrorCode::None);
            partitions.push(AlteredPartition::new(&item.partition, error, self.partition_state(&item.partition)));
            self.add_update_metadata(&item.partition);
        }
        self.send_batch();
        for altered in &partitions {
            if altered.error.is_none() {
                self.maybe_complete_reassignment(&altered.partition);
            }
        }
        Ok(Response::AlterPartition { partitions })
    }

    fn alter_partition(&mut self, broker: BrokerEpoch, item: &AlterPartitionItem) -> Result<(), ErrorCode> {
        if self.image.topics.get(&item.partition.topic).is_none_or(|t| t.id != item.topic_id) {
            return Err(ErrorCode::UnknownTopicId);
        }
        let Some(was) = self.partition_state(&item.partition).cloned() else { return Err(ErrorCode::UnknownTopicOrPartition) };
        if item.partition_epoch > was.partition_epoch || item.leader_epoch > was.leader_epoch {
            return Err(ErrorCode::NotController);
        }
        if item.leader_epoch < was.leader_epoch {
            return Err(ErrorCode::FencedLeaderEpoch);
        }
        let isr: Vec<i32> = item.new_isr.iter().map(|b| b.id).collect();
        if was.leader == broker.id && isr == was.isr && was.leader_recovery_state == LeaderRecoveryState::Recovered {
            return Ok(());
        }
        if item.partition_epoch < was.partition_epoch {
            return Err(ErrorCode::InvalidUpdateVersion);
        }
        if isr.iter().any(|id| !self.is_live(*id)) {
            return Err(ErrorCode::IneligibleReplica);
        }
        self.write_partition_state(&item.partition, broker.id, item.leader_epoch, isr, LeaderRecoveryState::Recovered);
        Ok(())
    }

    /// Moves a broker's partition leaderships to other brokers, and removes it from the ISRs of the partitions that it follows. The
    /// response has the number of partitions that the broker still leads (`KafkaController.doControlledShutdown`).
    fn controlled_shutdown(&mut self, broker: BrokerEpoch) -> Result<Response, ErrorCode> {
        let id = broker.id;
        match self.image.brokers.get(&id) {
            None => return Err(ErrorCode::BrokerNotAvailable),
            Some(b) if broker.epoch < b.epoch => return Err(ErrorCode::StaleBrokerEpoch),
            Some(_) => {}
        }
        if !self.shutting_down.contains(&id) {
            self.shutting_down.push(id);
            self.effects.facts.push(Fact::ShutdownStarted { broker: id });
        }
        let mut partitions = self.replicas_on(id);
        partitions.retain(|p| self.partition_state(p).is_some_and(|r| r.replicas.len() > 1) && !self.is_deleting(p));
        let (mut led, mut followed) = (Vec::new(), Vec::new());
        for partition in partitions {
            let leads = self.partition_state(&partition).is_some_and(|r| r.leader == id);
            if leads { led.push(partition) } else { followed.push(partition) }
        }
        for partition in &led {
            let _ = self.elect(partition, ElectionStrategy::ControlledShutdown);
        }
        self.send_batch();
        self.take_offline(id, &followed);
        self.send_batch();
        let still = led.iter().filter(|p| self.partition_state(p).is_some_and(|r| r.leader == id)).count();
        Ok(Response::ControlledShutdown { remaining: still as i32 })
    }

    fn allocate_producer_ids(&mut self, broker: BrokerEpoch) -> Result<Response, ErrorCode> {
        if !self.has_epoch(broker) {
            return Err(ErrorCode::StaleBrokerEpoch);
        }
        let first = self.image.next_producer_id;
        self.write(ZkWrite::ProducerIds { next: first + 1000 });
        Ok(Response::AllocateProducerIds { first, count: 1000 })
    }

    fn on_admin(&mut self, request: &AdminRequest, out: &mut Effects) -> Result<Response, ErrorCode> {
        let done = self.on_admin_request(request, out).map_err(|refused| {
            self.effects.facts.push(Fact::AdminRefused { request: request.api(), error: refused.error, config: refused.config });
            refused.error
        });
        self.send_batch();
        done.map(|()| Response::Admin)
    }
}

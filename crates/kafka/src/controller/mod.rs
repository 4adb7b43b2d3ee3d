//! A KRaft controller: a quorum voter that, while it is the leader, manages the cluster and writes its decisions to the metadata log
//! (`QuorumController`).

mod apis;
mod brokers;
pub mod configs;
mod directories;
pub(crate) mod log;
pub mod partition_change;
mod partitions;
pub mod placement;
pub mod quorum;
mod raft;
pub mod reassignment;
mod topics;

pub use topics::MAX_NEW_PARTITIONS;

use crate::config::{self, Config};
use crate::effect::{Effects, Incoming};
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::metadata::registration::LeaderRecoveryState::Recovering;
use crate::metadata::registration::PartitionRegistration;
use crate::metadata::{ConfigResource, MetadataImage, MetadataRecord};
use crate::protocol::{CreatableTopic, FetchMetadataRequest, Response};
use crate::record::{Topic, TopicPartition};
use crate::sim::network::Ticket;
use crate::sim::{Micros, SortedMap};
use crate::timer::{ControllerTimer, Timer};
use log::MetadataLog;
use quorum::{Quorum, QuorumRole, QuorumSettings};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// A controller's static configuration.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct ControllerSettings {
    pub session_timeout: Micros,
    pub auto_leader_rebalance_enable: bool,
    pub leader_imbalance_check_interval: Micros,
    pub unclean_leader_election_interval: Micros,
    pub unclean_leader_election_enable: bool,
    /// Whether that setting has any effect, on the cluster or on a topic. Before Kafka 3.9, it has none.
    pub has_automatic_unclean_elections: bool,
    pub min_insync_replicas: i32,
    pub elr_enabled: bool,
    pub bump_leader_epoch_on_isr_shrink: bool,
    /// Whether the controller has two bugs of Kafka 4.1: a reassignment also waits for the retained replicas (KAFKA-19975), and the report
    /// of a replica's directory clears the ELR.
    pub is_4_1_or_older: bool,
    /// Whether a new active controller checks the brokers' sessions at once. Before Kafka 4.0, it begins when a broker contacts it.
    pub checks_sessions_at_once: bool,
    pub num_partitions: i32,
    pub default_replication_factor: i16,
    pub quorum: QuorumSettings,
    /// The contents of `server.properties`, which set the limits for group configurations.
    pub server: Rc<Config>,
}

impl ControllerSettings {
    /// Whether the controller holds unclean elections in a topic with this dynamic value of `unclean.leader.election.enable`.
    pub fn allows_unclean_elections(&self, dynamic_value: Option<&str>) -> bool {
        self.has_automatic_unclean_elections && dynamic_value.map_or(self.unclean_leader_election_enable, config::is_true)
    }
}

/// The heartbeat state that the active controller keeps for a broker (`BrokerHeartbeatManager`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct BrokerContact {
    /// The broker epoch in the broker's last request.
    pub epoch: i64,
    pub last_at: Micros,
    /// The metadata offset that the broker last reported.
    pub(crate) metadata_offset: i64,
    /// The offset of the latest metadata record when the broker began its controlled shutdown.
    pub(crate) controlled_shutdown_offset: Option<i64>,
}

/// A fetch of the metadata log that waits for new records.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct DelayedMetadataFetch {
    ticket: Ticket,
    fetch: FetchMetadataRequest,
}

/// A fact or response that is held back until all records written before it are committed.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum DeferredOutput {
    Fact(Fact),
    Response(Ticket, Response),
}

/// A fact about records that a leader wrote in `epoch`, up to `end_offset`, and did not see committed.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct UnreportedFact {
    epoch: i32,
    end_offset: i64,
    pub fact: Fact,
}

impl UnreportedFact {
    /// Whether a controller's log has the records.
    pub fn is_in_log_of(&self, controller: &Controller) -> bool {
        let (epoch, end_offset) = controller.log.end_of_epoch(self.epoch);
        epoch == self.epoch && end_offset >= self.end_offset
    }
}

/// A KRaft controller node (`QuorumController`).
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Controller {
    pub id: i32,
    pub settings: ControllerSettings,
    /// The broker in the same process, which reads this voter's log instead of keeping its own (`SharedServer`).
    pub combined_broker: Option<i32>,
    pub(crate) running: bool,
    /// The cluster metadata. The active controller has applied records up to its log end, and standby controllers up to their high
    /// watermark.
    pub(crate) image: Rc<MetadataImage>,
    /// The heartbeat state of each broker. Only the active controller has it, and only in memory.
    pub contacts: SortedMap<i32, BrokerContact>,
    pub quorum: Quorum,
    /// Whether this is the active controller: it leads the quorum, and all records from earlier epochs are committed.
    pub is_active: bool,
    log: MetadataLog,
    /// The committed metadata, which may lag behind `image`. It is set only while this controller leads a quorum of several voters.
    committed: Option<Rc<MetadataImage>>,
    batch: Vec<MetadataRecord>,
    delayed_fetches: Vec<DelayedMetadataFetch>,
    deferred: Vec<(i64, DeferredOutput)>,
    /// The facts that were still deferred when this controller stopped leading. A successor may yet commit their records.
    unreported: Vec<UnreportedFact>,
    fence_timer_id: u32,
    /// Whether the active controller has begun to check the brokers' sessions.
    checks_sessions: bool,
}

impl Controller {
    /// Creates a controller that has never run. Its log starts with the bootstrap record from formatting the storage (`BootstrapMetadata`),
    /// which sets the cluster's `min.insync.replicas` only with ELR. Without that value, each broker uses its own.
    pub fn new(id: i32, voters: Vec<i32>, settings: ControllerSettings) -> Controller {
        // Without ELR, the record sets nothing. It is still written, so that the offsets of the metadata log do not depend on ELR.
        let min_isr = settings.elr_enabled.then(|| Rc::from(settings.min_insync_replicas.to_string()));
        let mut controller = Controller {
            id,
            settings,
            combined_broker: None,
            running: false,
            image: Rc::default(),
            contacts: SortedMap::new(),
            quorum: Quorum::new(id, voters),
            is_active: false,
            log: MetadataLog::default(),
            committed: None,
            batch: Vec::new(),
            delayed_fetches: Vec::new(),
            deferred: Vec::new(),
            unreported: Vec::new(),
            fence_timer_id: 0,
            checks_sessions: false,
        };
        let record = MetadataRecord::Config { resource: ConfigResource::Broker(None), name: "min.insync.replicas".into(), value: min_isr };
        Rc::make_mut(&mut controller.image).apply(&record);
        controller.log.append(0, Rc::from(vec![record]));
        controller.quorum.high_watermark = controller.log.end_offset();
        controller
    }

    /// The metadata that this controller knows to be committed.
    pub fn committed_image(&self) -> &Rc<MetadataImage> {
        self.committed.as_ref().unwrap_or(&self.image)
    }

    pub fn log(&self) -> &MetadataLog {
        &self.log
    }

    pub fn start(&mut self, now: Micros, out: &mut Effects) {
        self.running = true;
        out.fact(Fact::Started);
        self.initialize_quorum(now, out);
    }

    /// Becomes the active controller, and restarts the session of every unfenced broker.
    fn activate(&mut self, now: Micros, out: &mut Effects) {
        self.is_active = true;
        let epoch = self.quorum.epoch;
        if !self.quorum.is_single_voter() {
            out.fact(Fact::ControllerActivated { epoch });
        }
        for (id, broker) in &self.image.brokers {
            if !broker.fenced {
                let contact = BrokerContact { epoch: broker.epoch, last_at: now, metadata_offset: -1, controlled_shutdown_offset: None };
                self.contacts.insert(*id, contact);
            }
        }
        self.checks_sessions = false;
        if self.settings.checks_sessions_at_once {
            self.begin_session_checks(now, self.fence_interval(), out);
        }
        if self.settings.auto_leader_rebalance_enable {
            self.set_timer(now + self.settings.leader_imbalance_check_interval, ControllerTimer::ElectPreferred(epoch), out);
        }
        self.set_timer(now + self.settings.unclean_leader_election_interval, ControllerTimer::ElectUnclean(epoch), out);
    }

    /// Stops leading the quorum. Uncommitted changes are reverted, and pending requests get NOT_CONTROLLER (`QuorumController.renounce`).
    fn renounce(&mut self, out: &mut Effects) {
        if self.quorum.role != QuorumRole::Leader {
            return;
        }
        if self.is_active {
            out.fact(Fact::ControllerRenounced { epoch: self.quorum.epoch });
        }
        self.is_active = false;
        self.fence_timer_id += 1;
        self.contacts.clear();
        self.batch.clear();
        if let Some(committed) = self.committed.take() {
            self.image = committed;
        }
        self.set_deferred_facts_aside();
        for (_, deferred) in std::mem::take(&mut self.deferred) {
            if let DeferredOutput::Response(ticket, _) = deferred {
                out.respond(ticket, Response::Error(ErrorCode::NotController));
            }
        }
        for delayed in std::mem::take(&mut self.delayed_fetches) {
            self.refuse_fetch(delayed.ticket, ErrorCode::NotLeaderOrFollower, out);
        }
    }

    /// Kills the process. The metadata log and the persistent quorum state survive.
    pub fn crash(&mut self) {
        self.running = false;
        self.is_active = false;
        self.fence_timer_id += 1;
        if let Some(committed) = self.committed.take() {
            self.image = committed;
        }
        self.set_deferred_facts_aside();
        self.quorum.crash();
        self.contacts.clear();
        self.delayed_fetches.clear();
        self.deferred.clear();
        self.batch.clear();
    }

    /// Replaces the disk of a stopped controller with a newly formatted one. The voter forgets its log, its epoch and its vote.
    pub fn replace_disk(&mut self) {
        let empty = Controller::new(self.id, self.quorum.voters.clone(), self.settings.clone());
        *self = Controller { combined_broker: self.combined_broker, unreported: std::mem::take(&mut self.unreported), ..empty };
    }

    fn set_deferred_facts_aside(&mut self) {
        for (end_offset, output) in std::mem::take(&mut self.deferred) {
            match output {
                // A refusal has no records.
                DeferredOutput::Fact(Fact::AdminRefused { .. } | Fact::RegistrationRefused { .. }) => {}
                DeferredOutput::Fact(fact) => self.unreported.push(UnreportedFact { epoch: self.quorum.epoch, end_offset, fact }),
                response => self.deferred.push((end_offset, response)),
            }
        }
    }

    /// Takes the facts that this controller could not report as the leader of an epoch before `epoch`. No real node knows these; they only
    /// keep the observers of a simulation informed.
    pub fn take_unreported_facts(&mut self, epoch: i32) -> Vec<UnreportedFact> {
        if self.quorum.epoch < epoch {
            self.set_deferred_facts_aside();
        }
        self.unreported.extract_if(.., |of| of.epoch < epoch).collect()
    }

    pub fn on_request(&mut self, now: Micros, incoming: Incoming, out: &mut Effects) {
        if !self.on_quorum_request(now, incoming.ticket, &incoming.request, out) {
            self.on_controller_request(now, incoming, out);
        }
        self.commit(now, out);
    }

    /// Creates a topic directly, without a CreateTopics request.
    pub fn create_topic_directly(&mut self, now: Micros, topic: &CreatableTopic, out: &mut Effects) -> Result<(), ErrorCode> {
        let created = self.create_topic(topic, out).map_err(|refused| refused.error);
        self.commit(now, out);
        created
    }

    pub fn on_timer(&mut self, now: Micros, timer: ControllerTimer, out: &mut Effects) {
        if !self.running {
            return;
        }
        match timer {
            ControllerTimer::FenceStaleBroker(number) => {
                if number == self.fence_timer_id {
                    self.fence_stale_broker(now, out);
                }
            }
            ControllerTimer::ElectPreferred(epoch) => {
                if self.is_active && epoch == self.quorum.epoch {
                    self.elect_preferred_leaders();
                    self.set_timer(now + self.settings.leader_imbalance_check_interval, timer, out);
                }
            }
            ControllerTimer::ElectUnclean(epoch) => {
                if self.is_active && epoch == self.quorum.epoch {
                    self.elect_unclean_leaders();
                    self.set_timer(now + self.settings.unclean_leader_election_interval, timer, out);
                }
            }
            ControllerTimer::FetchDue(ticket) => self.on_fetch_due(ticket, out),
            ControllerTimer::Quorum(set_for) => self.on_quorum_timer(now, set_for, out),
            ControllerTimer::BeginQuorumEpoch(epoch) => self.on_begin_quorum_epoch_timer(now, epoch, out),
            ControllerTimer::Fetch(epoch) => self.on_fetch_timer(epoch, out),
            ControllerTimer::Exit => out.exit(),
        }
        self.commit(now, out);
    }

    fn set_timer(&self, at: Micros, timer: ControllerTimer, out: &mut Effects) {
        out.set_timer(at, Timer::Controller(timer));
    }

    /// Reports a fact once all records written so far are committed.
    fn defer_fact(&mut self, fact: Fact) {
        self.deferred.push((self.image.end_offset, DeferredOutput::Fact(fact)));
    }

    /// Writes a record. This controller's image changes immediately; other nodes apply the record when they fetch it.
    fn write(&mut self, record: MetadataRecord) {
        let before = match &record {
            MetadataRecord::PartitionChange { partition, .. } => self.image.partition(partition).cloned(),
            _ => None,
        };
        Rc::make_mut(&mut self.image).apply(&record);
        if let (Some(before), MetadataRecord::PartitionChange { partition, .. }) = (before, &record)
            && let Some(after) = self.image.partition(partition).cloned()
        {
            self.report_partition_changes(partition, &before, &after);
        }
        self.batch.push(record);
    }

    /// Appends the current batch to the log, and releases the facts and responses that are now committed. With a single voter, every write
    /// commits immediately.
    fn commit(&mut self, now: Micros, out: &mut Effects) {
        let wrote = !self.batch.is_empty();
        if wrote {
            let batch: Rc<[MetadataRecord]> = std::mem::take(&mut self.batch).into();
            self.log.append(self.quorum.epoch, batch);
            self.advance_high_watermark(now, out);
        }
        self.release_deferred(out);
        if wrote {
            self.complete_delayed_fetches(out);
        }
    }

    /// Advances the high watermark to the offset that a majority of voters has reached.
    fn advance_high_watermark(&mut self, now: Micros, out: &mut Effects) {
        if self.quorum.role == QuorumRole::Leader
            && let Some(offset) = self.quorum.next_high_watermark(&self.log)
        {
            (self.quorum.high_watermark, self.quorum.knows_high_watermark) = (offset, true);
            self.apply_committed();
            if !self.is_active {
                self.activate(now, out);
            }
            self.release_deferred(out);
            self.complete_delayed_fetches(out);
        }
    }

    /// Applies newly committed records to the committed state.
    fn apply_committed(&mut self) {
        let image = match &mut self.committed {
            Some(committed) => committed,
            None if self.quorum.role == QuorumRole::Leader => return,
            None => &mut self.image,
        };
        let image = Rc::make_mut(image);
        for batch in self.log.batches(image.end_offset, self.quorum.high_watermark) {
            for record in &*batch.records {
                image.apply(record);
            }
        }
    }

    fn release_deferred(&mut self, out: &mut Effects) {
        let committed = self.quorum.high_watermark;
        // A voter that is not the leader hasn't written anything, so its responses needn't wait.
        let ready = if self.quorum.role == QuorumRole::Leader {
            self.deferred.partition_point(|(offset, _)| *offset <= committed)
        } else {
            self.deferred.len()
        };
        for (_, deferred) in self.deferred.drain(..ready) {
            match deferred {
                DeferredOutput::Fact(fact) => out.fact(fact),
                DeferredOutput::Response(ticket, response) => out.respond(ticket, response),
            }
        }
    }

    fn report_partition_changes(&mut self, partition: &TopicPartition, before: &PartitionRegistration, after: &PartitionRegistration) {
        if before.leader_epoch != after.leader_epoch {
            // A partition can still be recovering from an earlier unclean election.
            let was_eligible = after.leader < 0 || before.isr.contains(&after.leader) || before.elr.contains(&after.leader);
            let unclean = after.leader_recovery_state == Recovering && (before.leader_recovery_state != Recovering || !was_eligible);
            self.defer_fact(Fact::LeaderElected {
                partition: partition.clone(),
                from: before.leader,
                to: after.leader,
                leader_epoch: after.leader_epoch,
                unclean,
            });
        }
        // Sort the ISR in the order of the replica assignment, so that the first live replica is the next leader.
        let in_order = |ids: &[i32]| {
            let mut ids = ids.to_vec();
            ids.sort_by_cached_key(|id| (after.replicas.iter().position(|replica| replica == id).unwrap_or(usize::MAX), *id));
            ids
        };
        let (from, to) = (in_order(&before.isr), in_order(&after.isr));
        if from != to {
            self.defer_fact(Fact::IsrChanged { partition: partition.clone(), from, to });
        }
    }

    /// A topic's configuration value, falling back to the dynamic value of this node, and then to that of the cluster.
    fn topic_value(&self, topic: &Topic, name: &str) -> Option<&str> {
        // A combined node has one id, so its broker's configuration is also the controller's (`currentControllerConfig`).
        self.image.topic_config(topic, name).or_else(|| self.image.broker_config(self.combined_broker, name))
    }
}

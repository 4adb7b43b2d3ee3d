//! Share groups on a broker (KIP-932). The broker delivers records of the partitions that it leads (`SharePartitionManager`), coordinates
//! groups, and stores share partition state as a share coordinator.

mod dead_letters;
mod fetch;
mod groups;
mod retries;
mod states;

use super::{Broker, BrokerState};
use crate::effect::{Effects, Reply};
use crate::errors::ErrorCode;
use crate::fact::{Fact, ShareChange};
use crate::group::share::{ShareGroupConfig, ShareGroups};
use crate::metadata::ConfigResource;
use crate::protocol::share::{ShareRequest, ShareResponse};
use crate::protocol::{Isolation, Response};
use crate::record::share::ShareKey;
use crate::record::{OFFSETS_TOPIC, TopicPartition};
use crate::share::coordinator::ShareCoordinator;
use crate::share::partition::{ShareLimits, SharePartition};
use crate::sim::network::Ticket;
use crate::sim::{MILLISECOND, Micros, SortedMap};
use crate::timer::{Alarm, BrokerTimer};
use serde::{Deserialize, Serialize};
pub(super) use states::{PendingShareResponse, STATE_TOPIC, respond_after_write};
use std::rc::Rc;

/// The broker-level configuration of share groups. A group's own configuration overrides it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ShareSettings {
    pub group: ShareGroupConfig,
    /// `group.share.record.lock.duration.ms`.
    pub record_lock_duration: Micros,
    /// `group.share.delivery.count.limit`.
    pub delivery_count_limit: i32,
    /// `group.share.partition.max.record.locks`.
    pub partition_max_record_locks: i64,
    /// `share.coordinator.state.topic.num.partitions`.
    pub state_topic_num_partitions: i32,
    /// `share.coordinator.state.topic.replication.factor`.
    pub state_topic_replication_factor: i16,
    /// `share.coordinator.state.topic.min.isr`.
    pub state_topic_min_isr: i32,
    /// `share.coordinator.write.timeout.ms`.
    pub write_timeout: Micros,
    /// `errors.deadletterqueue.topic.name.prefix`.
    pub dead_letter_prefix: Rc<str>,
    /// `errors.deadletterqueue.auto.create.topics.enable`.
    pub creates_dead_letter_topics: bool,
}

/// A broker's state for share groups.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct BrokerShareState {
    /// The share groups that this broker coordinates.
    pub groups: ShareGroups,
    /// Each share group's delivery state for each partition that this broker leads.
    pub partitions: SortedMap<ShareKey, SharePartition>,
    /// The share partition state that this broker stores as a share coordinator.
    pub coordinator: ShareCoordinator,
    sessions: SortedMap<fetch::SessionKey, fetch::ShareSession>,
    pending: SortedMap<Ticket, fetch::PendingShareRequest>,
    states: states::StatePersister,
    dead_letters: dead_letters::DeadLetters,
    alarm: Alarm,
}

impl Broker {
    /// Serves a request about a share group.
    pub(super) fn on_share_request(&mut self, now: Micros, ticket: Ticket, request: &ShareRequest, out: &mut Effects) {
        match request {
            ShareRequest::Heartbeat { .. } => self.on_share_heartbeat(now, ticket, request, out),
            ShareRequest::AlterOffsets { group, partition, offset } => {
                self.on_alter_share_offsets(now, ticket, group, partition, *offset, out)
            }
            ShareRequest::DeleteOffsets { group, topic } => self.on_delete_share_offsets(now, ticket, group, topic.as_ref(), out),
            ShareRequest::Fetch(fetch) => self.on_share_fetch(now, ticket, fetch, out),
            ShareRequest::Acknowledge { group, member_id, session_epoch, acknowledgements } => {
                self.on_share_acknowledge(now, ticket, (group.clone(), member_id.clone()), *session_epoch, acknowledgements, out);
            }
            ShareRequest::InitializeState { key, .. }
            | ShareRequest::DeleteState { key }
            | ShareRequest::ReadState { key, .. }
            | ShareRequest::WriteState { key, .. } => self.on_state_request(now, ticket, key, request, out),
        }
        self.set_share_timer(out);
    }

    /// Handles the reply of a share coordinator.
    pub(super) fn on_share_reply(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        self.on_state_reply(now, reply, out);
        self.set_share_timer(out);
    }

    pub(super) fn on_share_timer(&mut self, now: Micros, out: &mut Effects) {
        self.share.alarm.on_fired(now);
        self.expire_share_members(now, out);
        self.expire_locks(now, out);
        self.expire_share_fetches(now, out);
        self.retry_state_requests(now, out);
        self.retry_dead_letters(now, out);
        self.set_share_timer(out);
    }

    /// Lets the group sessions and the acquisition locks of these members expire now, as after a long silence.
    pub fn expire_share_sessions(&mut self, now: Micros, members: &[Rc<str>], out: &mut Effects) {
        self.share.groups.shorten_sessions(now, members);
        self.share.partitions.iter_mut().for_each(|(_, shared)| shared.shorten_locks(now, members));
        self.expire_share_members(now, out);
        self.expire_locks(now, out);
        self.set_share_timer(out);
    }

    /// Sets the single share group timer to the earliest pending deadline.
    fn set_share_timer(&mut self, out: &mut Effects) {
        let share = &mut self.share;
        let locks = share.partitions.values().filter_map(SharePartition::next_lock_expiry).min();
        let fetches = share.pending.values().filter_map(fetch::PendingShareRequest::deadline).min();
        let next =
            [share.groups.next_expiry(), locks, fetches, share.states.retries.next_due_at(), share.dead_letters.retries.next_due_at()];
        if let Some(at) = next.into_iter().flatten().min()
            && share.alarm.set(at)
        {
            out.set_timer(at, crate::timer::Timer::Broker(BrokerTimer::Share));
        }
    }

    /// Drops the share state of a partition that this broker no longer leads, and completes the share fetches waiting for it.
    pub(super) fn on_share_leadership_lost(&mut self, now: Micros, partition: &TopicPartition, out: &mut Effects) {
        match &*partition.topic {
            OFFSETS_TOPIC => self.share.groups.resign(partition.partition),
            states::STATE_TOPIC => self.share.coordinator.resign(partition.partition),
            _ => {}
        }
        // A broker in controlled shutdown keeps the acquired records, so that its last write can release them. In Kafka,
        // `ReplicaManager.applyLocalFollowersDelta` likewise sends no notification in this case.
        if self.state != BrokerState::ControlledShutdown {
            self.share.partitions.retain(|key, _| key.partition != *partition);
        }
        self.complete_share_fetches(now, partition, out);
    }

    /// Loads share groups or share state from an internal partition after this broker becomes the partition's leader.
    pub(super) fn on_share_leadership_gained(&mut self, now: Micros, partition: &TopicPartition, out: &mut Effects) {
        let is_offsets = *partition.topic == *OFFSETS_TOPIC;
        if !is_offsets && *partition.topic != *states::STATE_TOPIC {
            return;
        }
        let Some(replica) = self.replicas.get(partition) else { return };
        let batches: Vec<_> = replica.log.batches(replica.log.start_offset(), replica.log.end_offset()).cloned().collect();
        let records = batches.iter().flat_map(|batch| batch.records.simulated().iter().map(|(_, record)| record));
        if is_offsets {
            let (image, settings) = (&self.image, &self.settings.share.group);
            self.share.groups.load(now, partition.partition, records, &|group| group_config(image, settings, group));
            self.set_share_timer(out);
        } else {
            self.share.coordinator.load(partition.partition, records);
        }
    }

    /// Deletes the share group state of a deleted topic.
    pub(super) fn delete_topic_share_state(&mut self, now: Micros, topic: &str, out: &mut Effects) {
        for group in self.share.groups.forget_topic(topic) {
            self.store_share_group(now, &group, None, out);
        }
        for (partition, key) in self.share.coordinator.keys_of_topic(topic) {
            self.store_state(now, partition, &key, None, None, out);
        }
    }

    /// Returns a share group's limits. A limit that the group does not configure comes from the broker's settings.
    pub fn share_limits(&self, group: &Rc<str>) -> ShareLimits {
        let settings = &self.settings.share;
        let own = |name: &str| self.group_config(group, name);
        let number = |name: &str| own(name).and_then(|value| value.parse::<i64>().ok());
        ShareLimits {
            lock_duration: number("share.record.lock.duration.ms").map_or(settings.record_lock_duration, |ms| ms * MILLISECOND),
            max_deliveries: number("share.delivery.count.limit").map_or(settings.delivery_count_limit, |count| count as i32),
            max_record_locks: number("share.partition.max.record.locks").unwrap_or(settings.partition_max_record_locks),
            renewable: own("share.renew.acknowledge.enable").is_none_or(|value| !value.eq_ignore_ascii_case("false")),
            dead_letters: own("errors.deadletterqueue.topic.name").is_some_and(|name| !name.is_empty()),
        }
    }

    fn share_isolation(&self, group: &Rc<str>) -> Isolation {
        match self.group_config(group, "share.isolation.level") {
            Some("read_committed") => Isolation::LastStable,
            _ => Isolation::HighWatermark,
        }
    }

    fn group_config(&self, group: &Rc<str>, name: &str) -> Option<&str> {
        self.image.config(&ConfigResource::Group(group.clone()), name)
    }

    /// Reports a state change of the records at offsets `first..=last`.
    fn report_share_change(&self, key: &ShareKey, member: Option<&Rc<str>>, first: i64, last: i64, change: ShareChange, out: &mut Effects) {
        let (group, partition) = (key.group.clone(), key.partition.clone());
        out.fact(Fact::RecordsShared { group, partition, first_offset: first, last_offset: last, member: member.cloned(), change });
    }
}

/// A group's configuration, with the broker's settings as defaults.
fn group_config(image: &crate::metadata::MetadataImage, settings: &ShareGroupConfig, group: &Rc<str>) -> ShareGroupConfig {
    let millis = |name: &str| image.config(&ConfigResource::Group(group.clone()), name)?.parse::<i64>().ok();
    let micros = |name: &str, otherwise: Micros| millis(name).map_or(otherwise, |ms| ms * MILLISECOND);
    ShareGroupConfig {
        session_timeout: micros("share.session.timeout.ms", settings.session_timeout),
        heartbeat_interval: micros("share.heartbeat.interval.ms", settings.heartbeat_interval),
        assignment_interval: micros("share.assignment.interval.ms", settings.assignment_interval),
        max_size: settings.max_size,
    }
}

fn respond(ticket: Ticket, response: Result<ShareResponse, ErrorCode>, out: &mut Effects) {
    out.respond(ticket, response.map_or_else(Response::Error, |response| Response::Share(Box::new(response))));
}

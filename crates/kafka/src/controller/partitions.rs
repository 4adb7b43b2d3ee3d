//! Applies cluster events to the affected partitions, and handles requests about leaders, ISRs and reassignments
//! (ReplicationControlManager).

use super::partition_change::{self, Election, ElectionRules, IsrProposal};
use super::{Controller, placement, reassignment};
use crate::errors::ErrorCode;
use crate::metadata::MetadataRecord;
use crate::metadata::registration::{NO_LEADER, PartitionChange, PartitionRegistration};
use crate::protocol::{AdminError, AlterPartitionItem, AlteredPartition, BrokerEpoch, ElectionType, Response};
use crate::record::{Topic, TopicPartition};
use std::rc::Rc;

/// How many preferred leaders one periodic run may elect (ReplicationControlManager.MAX_ELECTIONS_PER_IMBALANCE).
const MAX_ELECTIONS: usize = 1000;

impl Controller {
    pub(super) fn election_rules(&self, topic: &Topic) -> ElectionRules {
        let number = |name| self.topic_value(topic, name).and_then(|v| v.parse().ok());
        let unclean = self.settings.allows_unclean_elections(self.topic_value(topic, "unclean.leader.election.enable"));
        let first = self.image.topics.get(topic).and_then(|topic| topic.partitions.first());
        let replication_factor = first.map_or(i32::MAX, |first| first.replicas.len() as i32);
        ElectionRules {
            elr_enabled: self.settings.elr_enabled,
            bump_leader_epoch_on_isr_shrink: self.settings.bump_leader_epoch_on_isr_shrink,
            reassignment_awaits_all: self.settings.is_4_1_or_older,
            unclean_leader_election_enable: unclean,
            min_insync_replicas: number("min.insync.replicas").unwrap_or(self.settings.min_insync_replicas).min(replication_factor),
        }
    }

    pub(super) fn change_partition(&mut self, partition: &TopicPartition, mut change: PartitionChange) {
        if let (Some(replicas), Some(was)) = (&change.replicas, self.image.partition(partition)) {
            change.directories = Some(self.directories(replicas, was));
        }
        self.write(MetadataRecord::PartitionChange { partition: partition.clone(), change: Rc::new(change) });
    }

    /// Applies an event to every partition (ReplicationControlManager.generateLeaderAndIsrUpdates).
    pub(super) fn change_partitions(
        &mut self,
        event: impl Fn(&PartitionRegistration, &ElectionRules, &dyn Fn(i32) -> bool) -> Option<PartitionChange>,
    ) {
        let image = self.image.clone();
        for (topic, t) in &image.topics {
            let rules = self.election_rules(topic);
            for (index, registration) in t.partitions.iter().enumerate() {
                let active = |id: i32| image.may_lead(id, registration);
                if let Some(change) = event(registration, &rules, &active) {
                    self.change_partition(&TopicPartition::new(topic, index as i32), change);
                }
            }
        }
    }

    /// Fails if an event would elect a last known leader that is no longer a replica. See [`check_new_leader`].
    pub(super) fn check_partition_changes(
        &self,
        event: impl Fn(&PartitionRegistration, &ElectionRules, &dyn Fn(i32) -> bool) -> Option<PartitionChange>,
    ) -> Result<(), ErrorCode> {
        for (topic, t) in &self.image.topics {
            for registration in t.partitions.iter().filter(|of| of.last_known_elr.iter().any(|id| !of.replicas.contains(id))) {
                let change = event(registration, &self.election_rules(topic), &|id| self.image.may_lead(id, registration));
                change.map_or(Ok(()), |change| check_new_leader(registration, &change))?;
            }
        }
        Ok(())
    }

    pub(super) fn alter_partitions(&mut self, broker: BrokerEpoch, changes: &[AlterPartitionItem]) -> Result<Response, ErrorCode> {
        if self.image.brokers.get(&broker.id).is_none_or(|b| b.epoch != broker.epoch) {
            return Err(ErrorCode::StaleBrokerEpoch);
        }
        let partitions = changes.iter().map(|change| self.alter_partition(broker, change)).collect();
        Ok(Response::AlterPartition { partitions })
    }

    fn alter_partition(&mut self, broker: BrokerEpoch, item: &AlterPartitionItem) -> AlteredPartition {
        let error = self.try_alter_partition(broker, item).err().unwrap_or(ErrorCode::None);
        AlteredPartition::new(&item.partition, error, self.image.partition(&item.partition))
    }

    fn try_alter_partition(&mut self, broker: BrokerEpoch, item: &AlterPartitionItem) -> Result<(), ErrorCode> {
        let image = self.image.clone();
        if image.topics.get(&item.partition.topic).is_none_or(|t| t.id != item.topic_id) {
            return Err(ErrorCode::UnknownTopicId);
        }
        let registration = image.partition(&item.partition).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let ids: Vec<i32> = item.new_isr.iter().map(|m| m.id).collect();
        let recovery_state = Default::default();
        let proposal = IsrProposal {
            sender: broker.id,
            leader_epoch: item.leader_epoch,
            partition_epoch: item.partition_epoch,
            new_isr: &ids,
            recovery_state,
        };
        let eligible = |id: i32| {
            let epoch = item.new_isr.iter().find(|m| m.id == id).map_or(-1, |m| m.epoch);
            image.brokers.get(&id).is_some_and(|b| b.is_active() && (epoch == -1 || epoch == b.epoch))
        };
        partition_change::check_alter_partition(registration, &proposal, &eligible)?;
        let active = |id: i32| image.may_lead(id, registration);
        let rules = self.election_rules(&item.partition.topic);
        if let Some(change) = partition_change::alter_partition(registration, &ids, recovery_state, &rules, &active) {
            self.change_partition(&item.partition, change);
        }
        let after = self.image.partition(&item.partition);
        if after.is_some_and(|r| r.leader_epoch != registration.leader_epoch && r.leader != broker.id) {
            return Err(ErrorCode::NewLeaderElected);
        }
        Ok(())
    }

    pub(super) fn elect_leaders(&mut self, election: ElectionType, partition: &TopicPartition) -> Result<(), AdminError> {
        let image = self.image.clone();
        let unknown = || match image.topics.contains_key(&partition.topic) {
            true => (ErrorCode::UnknownTopicOrPartition, format!("No such partition as {partition}")),
            false => (ErrorCode::UnknownTopicOrPartition, format!("No such topic as {}", partition.topic)),
        };
        let registration = image.partition(partition).ok_or_else(unknown)?;
        let election = match election {
            ElectionType::Preferred => Election::Preferred,
            ElectionType::Unclean => Election::Unclean,
        };
        let change = partition_change::elect_leader(registration, election, &self.election_rules(&partition.topic), &|id| {
            image.may_lead(id, registration)
        })?;
        self.change_partition(partition, change);
        Ok(())
    }

    /// Runs the periodic election of preferred leaders (ReplicationControlManager.maybeBalancePartitionLeaders).
    pub(super) fn elect_preferred_leaders(&mut self) {
        self.elect_where(Election::Preferred, |r| r.leader != r.replicas.first().copied().unwrap_or(NO_LEADER));
    }

    /// Runs the periodic unclean leader election for partitions that allow it (ReplicationControlManager.maybeElectUncleanLeaders).
    pub(super) fn elect_unclean_leaders(&mut self) {
        self.elect_where(Election::Unclean, |r| r.leader == NO_LEADER);
    }

    fn elect_where(&mut self, election: Election, wanted: impl Fn(&PartitionRegistration) -> bool) {
        let image = self.image.clone();
        let mut elections = 0;
        for (topic, t) in &image.topics {
            let rules = self.election_rules(topic);
            if election == Election::Unclean && !rules.unclean_leader_election_enable {
                continue;
            }
            for (index, registration) in t.partitions.iter().enumerate().filter(|(_, r)| wanted(r)) {
                if elections == MAX_ELECTIONS {
                    return;
                }
                let change = partition_change::elect_leader(registration, election, &rules, &|id| image.may_lead(id, registration));
                if let Ok(change) = change
                    && change.leader.is_some_and(|l| l != registration.leader)
                {
                    elections += 1;
                    self.change_partition(&TopicPartition::new(topic, index as i32), change);
                }
            }
        }
    }

    pub(super) fn reassign(&mut self, partition: &TopicPartition, target: Option<&[i32]>) -> Result<(), AdminError> {
        let image = self.image.clone();
        let TopicPartition { topic, partition: index } = partition;
        let unknown = || match image.topics.contains_key(topic) {
            true => (ErrorCode::UnknownTopicOrPartition, format!("Unable to find partition {topic}:{index}.")),
            false => (ErrorCode::UnknownTopicOrPartition, format!("Unable to find a topic named {topic}.")),
        };
        let registration = image.partition(partition).ok_or_else(unknown)?;
        let rules = self.election_rules(topic);
        let active = |id: i32| image.may_lead(id, registration);
        let explain = |error: ErrorCode| match error {
            ErrorCode::InvalidReplicaAssignment => AdminError::from((
                error,
                format!("Unable to revert partition assignment for {topic}:{index} because it would require an unclean leader election."),
            )),
            error => error.into(),
        };
        let change = match target {
            None => reassignment::cancel(registration, &rules, &active).map_err(explain)?,
            Some(target) => {
                placement::check_manual_replicas(target, None, &|id| image.brokers.contains_key(&id))?;
                reassignment::start(registration, target, &rules, &active)
            }
        };
        if let Some(change) = change {
            check_new_leader(registration, &change)?;
            self.change_partition(partition, change);
        }
        Ok(())
    }
}

/// A former replica can remain in the ELR, or be the last known leader. When it is to be elected, Kafka fails to look up its directory
/// (`LeaderAcceptor.test`), and the whole request has no effect.
fn check_new_leader(partition: &PartitionRegistration, change: &PartitionChange) -> Result<(), ErrorCode> {
    match change.leader {
        Some(leader) if leader != NO_LEADER && !partition.replicas.contains(&leader) => Err(ErrorCode::UnknownServerError),
        _ => Ok(()),
    }
}

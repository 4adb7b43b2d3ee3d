//! Builds the scenario that recreates a pasted cluster, with the same ids, racks, assignments, leaders, ISRs and sizes.

use super::{ImportNote, PastedCluster, PastedPartition, PastedTopic};
use crate::cluster::FIRST_CONTROLLER;
use crate::kafka::config::{Config, Scope};
use crate::kafka::metadata::registration::{NO_LEADER, PartitionRegistration};
use crate::kafka::record::{OFFSETS_TOPIC, TRANSACTION_TOPIC};
use crate::language::command::{Command, NewCluster, NodeName, PARTITION_LISTS, Placement};
use crate::language::grammar::{MAX_BROKER_ID, MAX_CONTROLLERS};
use crate::sim::{MILLISECOND, Micros, SECOND};

/// How long to wait after stopping a voter, which may have been the active controller.
const ELECTION_DURATION: Micros = 5 * SECOND;
/// Kafka's internal topics, each with the broker configuration that sets its partition count.
const INTERNAL_TOPICS: [(&str, &str); 3] = [
    (OFFSETS_TOPIC, "offsets.topic.num.partitions"),
    (TRANSACTION_TOPIC, "transaction.state.log.num.partitions"),
    ("__share_group_state", "share.coordinator.state.topic.num.partitions"),
];

impl PastedCluster {
    /// The scenario that recreates the cluster, or `None` if no broker is known.
    pub fn scenario(&self) -> Option<String> {
        if !self.describes_cluster() {
            return None;
        }
        let mut whole = self.clone();
        whole.add_missing_partitions();
        whole.renumber_brokers();
        Some(whole.commands().iter().map(|command| format!("{command}\n")).collect())
    }

    /// Adds the partitions that are missing from the text or could not be parsed. Each gets as many replicas as the nearest described
    /// partition, on its brokers if they run. They are assumed to be in sync, because `--under-replicated-partitions` omits healthy partitions.
    fn add_missing_partitions(&mut self) {
        let down = self.down_brokers();
        let running = Vec::from_iter(self.brokers.iter().map(|broker| broker.id).filter(|id| !down.contains(id)));
        for topic in &mut self.topics {
            let known: Vec<(i32, PartitionRegistration)> = topic.partitions.drain(..).filter_map(|p| Some((p.number, p.state?))).collect();
            let assumed = |number: i32| {
                let (_, nearest) = known.iter().min_by_key(|(other, p)| (p.leader == NO_LEADER, other.abs_diff(number)))?;
                // If all described partitions are offline, use any running broker.
                let leader = match (nearest.leader, running.first()) {
                    (NO_LEADER, None) => return Some(nearest.clone()),
                    (NO_LEADER, Some(running)) => *running,
                    (leader, _) => leader,
                };
                // A replica is on a stopped broker only if too few are running.
                let mut replicas = nearest.replicas.clone();
                replicas.extend(running.iter().filter(|id| !nearest.replicas.contains(id)));
                replicas.sort_by_cached_key(|id| (*id != leader, down.contains(id)));
                replicas.truncate(nearest.replicas.len().saturating_sub(nearest.adding_replicas.len()).max(1));
                let isr = replicas.iter().copied().filter(|id| *id == leader || !down.contains(id)).collect();
                Some(PartitionRegistration { leader, isr, replicas, ..PartitionRegistration::default() })
            };
            let state = |number: i32| match known.binary_search_by_key(&number, |(number, _)| *number) {
                Ok(at) => Some(known[at].1.clone()),
                Err(_) => assumed(number),
            };
            let size = known.last().map_or(0, |(last, _)| last + 1).max(topic.count.unwrap_or(0));
            topic.partitions = (0..size).map(|number| PastedPartition { number, line: 0, state: state(number) }).collect();
        }
    }

    /// Renumbers all brokers from 1 if any id exceeds the simulation's maximum of 3000.
    pub(crate) fn renumber_brokers(&mut self) {
        if self.brokers.iter().all(|broker| broker.id <= MAX_BROKER_ID) {
            return;
        }
        let ids: Vec<i32> = self.brokers.iter().map(|broker| broker.id).collect();
        let number = |id: &mut i32| *id = ids.iter().position(|other| other == id).map_or(*id, |at| at as i32 + 1);
        self.brokers.iter_mut().for_each(|broker| number(&mut broker.id));
        self.running.iter_mut().chain(&mut self.combined).for_each(number);
        for (mut id, configs) in std::mem::take(&mut self.own_configs) {
            number(&mut id);
            self.own_configs.insert(id, configs);
        }
        for state in self.topics.iter_mut().flat_map(|topic| &mut topic.partitions).filter_map(|partition| partition.state.as_mut()) {
            number(&mut state.leader);
            PARTITION_LISTS.iter().for_each(|(_, ids)| ids(state).iter_mut().for_each(number));
        }
    }

    /// Adds the remarks about brokers and partitions.
    pub(super) fn add_partition_remarks(&mut self) {
        let down = self.down_brokers();
        let mut remarks: Vec<ImportNote> = down.iter().map(|broker| ImportNote::Stopped { broker: *broker }).collect();
        for topic in &self.topics {
            for (number, state) in topic.partitions.iter().filter_map(|p| Some((p.number, p.state.as_ref()?))) {
                let name = || format!("{}-{number}", topic.name);
                let preferred = state.replicas.first().copied().unwrap_or(NO_LEADER);
                if state.leader == NO_LEADER {
                    continue;
                }
                if state.leader != preferred {
                    let is_in_isr = state.isr.contains(&preferred);
                    remarks.push(ImportNote::NotPreferred { partition: name(), leader: state.leader, preferred, is_in_isr });
                }
                if !state.adding_replicas.is_empty() {
                    remarks.push(ImportNote::Reassigning { partition: name() });
                }
                let out: Vec<i32> = state.replicas.iter().filter(|id| !state.isr.contains(id) && !down.contains(id)).copied().collect();
                if !out.is_empty() {
                    remarks.push(ImportNote::OutOfIsr { partition: name(), brokers: out });
                }
            }
        }
        self.remarks.append(&mut remarks);
    }

    /// The brokers that are assumed to be down. These brokers have replicas, but no online partition lists them in its ISR or among its
    /// adding replicas.
    pub(super) fn down_brokers(&self) -> Vec<i32> {
        let of = |id: i32| self.partition_states().filter(move |state| state.replicas.contains(&id));
        let lives = |id: i32| of(id).any(|p| p.leader != NO_LEADER && (p.isr.contains(&id) || p.adding_replicas.contains(&id)));
        let ids = self.brokers.iter().map(|broker| broker.id);
        ids.filter(|id| of(*id).next().is_some() && !lives(*id) && !self.running.contains(id)).collect()
    }

    /// The states of all partitions that were parsed successfully.
    pub fn partition_states(&self) -> impl Iterator<Item = &PartitionRegistration> {
        self.topics.iter().flat_map(|topic| &topic.partitions).filter_map(|partition| partition.state.as_ref())
    }

    /// Whether eligible leader replicas (ELR) are enabled, or `None` if the text does not show it. They are disabled if the tools print
    /// `N/A`, or if all ELRs are empty while some ISR is below `min.insync.replicas` or that setting has no cluster-wide value.
    pub(super) fn shown_elr(&self) -> Option<bool> {
        let default = self.defaults().int("min.insync.replicas");
        let (mut short, mut kept) = (false, false);
        for topic in &self.topics {
            let own = topic.configs.iter().find(|(name, _)| &**name == "min.insync.replicas").and_then(|(_, value)| value.parse().ok());
            let least = own.unwrap_or(default).max(1) as usize;
            for p in topic.partitions.iter().filter_map(|partition| partition.state.as_ref()) {
                kept |= !p.elr.is_empty() || !p.last_known_elr.is_empty();
                short |= p.isr.len() < least.min(p.replicas.len()) || (p.leader == NO_LEADER && !p.isr.is_empty());
            }
        }
        let is_disabled = !self.topics.is_empty() && (!self.has_elr_column || short || self.lacks_cluster_wide_min_isr);
        self.elr_feature.or(kept.then_some(true)).or(is_disabled.then_some(false))
    }

    fn commands(&self) -> Vec<Command> {
        let cluster = self.cluster();
        // The topics can only be created while a majority of the voters runs. Combined nodes beyond that stop afterwards.
        let (voters, mut down): (Vec<i32>, Vec<i32>) = self.down_brokers().into_iter().partition(|id| cluster.combined.contains(id));
        let (spare_voters, needed_voters) = voters.split_at(voters.len().min((cluster.controllers as usize - 1) / 2));
        down.extend(spare_voters);
        let stop = |broker: &i32| Command::Stop { node: NodeName::Node(*broker) };
        let mut commands = vec![Command::Cluster(cluster)];
        // Wait first, because a broker that has only just started would stop without a controlled shutdown.
        let wait = || Command::Wait { duration: SECOND };
        // A broker can register again only after its old session has expired. `start` may return before a long session has.
        let session = |config: Config| config.long("broker.session.timeout.ms") * MILLISECOND;
        let long_session = Some(session(self.defaults())).filter(|own| *own > session(Config::defaults(Scope::Broker)));
        for (broker, configs) in &self.own_configs {
            commands.extend([wait(), stop(broker)]);
            commands.extend(long_session.map(|duration| Command::Wait { duration }));
            commands.push(Command::Start { node: NodeName::Node(*broker), configs: configs.clone() });
        }
        if !down.is_empty() {
            commands.push(wait());
            commands.extend(down.iter().map(stop));
        }
        if !spare_voters.is_empty() {
            commands.push(Command::Wait { duration: ELECTION_DURATION });
        }
        for topic in &self.topics {
            let partitions: Vec<PartitionRegistration> = topic.partitions.iter().filter_map(|partition| partition.state.clone()).collect();
            if !partitions.is_empty() {
                let placement = Placement::Existing(partitions);
                commands.push(Command::Topic {
                    topic: topic.name.clone(),
                    placement,
                    configs: topic.configs.iter().filter(|(name, _)| self.is_supported_topic_config(name)).cloned().collect(),
                });
            }
        }
        let sizes = self.size_commands();
        // A new partition's leader needs a moment to create its log.
        commands.extend((!sizes.is_empty()).then(wait).into_iter().chain(sizes));
        commands.extend(needed_voters.iter().map(stop));
        let process_of = |controller: &i32| self.combined.get((controller - FIRST_CONTROLLER) as usize).copied().unwrap_or(*controller);
        commands.extend(self.stopped_controllers.iter().map(|controller| stop(&process_of(controller))));
        if !self.stopped_controllers.is_empty() {
            commands.push(Command::Wait { duration: ELECTION_DURATION });
        }
        commands
    }

    fn defaults(&self) -> Config {
        let mut config = Config::defaults(Scope::Broker);
        for (name, value) in &self.configs {
            // The values were checked when they were parsed.
            let _ = config.set(name, value);
        }
        config
    }

    fn cluster(&self) -> NewCluster {
        let ids: Vec<i32> = self.brokers.iter().map(|b| b.id).collect();
        let is_counted = (1..).zip(&ids).all(|(number, id)| number == *id);
        let mut racks = Vec::new();
        if self.brokers.iter().any(|b| b.rack.is_some()) {
            racks = self.brokers.iter().map(|b| b.rack.clone().unwrap_or_default()).collect();
        }
        let mut configs = self.configs.clone();
        for (name, count) in INTERNAL_TOPICS {
            let size = self.topics.iter().find(|topic| &*topic.name == name).map_or(0, PastedTopic::partition_count);
            if size > 0 && self.defaults().long(count) != size as i64 {
                configs.retain(|(other, _)| **other != *count);
                configs.push((count.into(), size.to_string().into()));
            }
        }
        let controllers = (self.voters.len() as i32).clamp(1, MAX_CONTROLLERS);
        let combined: Vec<i32> = self.combined.iter().copied().take(controllers as usize).collect();
        let has_controller_racks = combined.len() < controllers as usize && self.controller_racks.iter().any(|rack| !rack.is_empty());
        NewCluster {
            brokers: ids.len() as i32,
            ids: if is_counted { Vec::new() } else { ids },
            controllers,
            combined,
            controller_racks: if has_controller_racks { self.controller_racks.clone() } else { Vec::new() },
            racks,
            profile: self.profile(),
            truncate: self.truncation(),
            elr: self.shown_elr().filter(|is_enabled| !is_enabled && self.profile().has_elr()),
            configs,
            ..NewCluster::default()
        }
    }
}

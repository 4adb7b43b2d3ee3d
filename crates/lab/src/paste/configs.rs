//! Finds the version of a pasted cluster and the configuration of each of its brokers, in the output of `kafka-configs.sh --describe`.

use super::{ImportNote, LineStatus, Part, PasteExpected, PasteResult, PastedCluster, Section};
use crate::kafka::broker::truncation::TruncationProtocol;
use crate::kafka::config::{self, KafkaVersions, Scope};
use crate::language::command::Profile;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The first version in which the high watermark waits for `min.insync.replicas`. The profiles differ mainly in this.
const GATING_VERSION: (u32, u32) = (3, 7);
/// The first version whose KRaft controller obeys `unclean.leader.election.enable`.
const UNCLEAN_KRAFT_VERSION: (u32, u32) = (3, 9);
/// A text that names this many broker configurations is the whole output of `--all`, which has more than 300.
const WHOLE_LISTING_LEN: usize = 250;
/// What the tool prints for a configuration without a value.
const UNSET: &str = "null";

/// A value that is shown for a broker configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ShownConfig {
    /// The broker, or `None` for the dynamic default of all brokers.
    broker: Option<i32>,
    name: Rc<str>,
    value: Rc<str>,
    /// Whether it was set at run time for this broker alone. Other values come from files that the brokers usually share.
    is_override: bool,
}

/// Parses the major and minor version of a text such as `3.9-IV0`.
pub(super) fn parse_version(text: &str) -> Option<(u32, u32)> {
    let mut numbers = text.split(['.', '-']).map(|number| number.parse().ok());
    numbers.next().flatten().zip(numbers.next().flatten())
}

impl PastedCluster {
    /// Parses `  name=value sensitive=false synonyms={SOURCE:name=value, …}`.
    pub(super) fn config(&mut self, line: &str, section: &Section) -> PasteResult<LineStatus> {
        let begin = line.len() - line.trim_start().len();
        let end = line.rfind(" sensitive=").unwrap_or(line.len());
        let piece = Part { at: begin, text: line.get(begin..end).unwrap_or("") };
        let Some((name, value)) = piece.text.split_once('=') else { return Err(piece.error(PasteExpected::Config, None)) };
        let rest = Part { at: end + 1, text: line.get(end + 1..).unwrap_or("").trim_end() };
        let Some(synonyms) = rest.text.split_once("synonyms={").and_then(|(_, synonyms)| synonyms.strip_suffix('}')) else {
            return Err(rest.error(PasteExpected::Config, None));
        };
        let source = synonyms.split(':').next().unwrap_or("");
        let value_from = |source: &str| synonyms.split(", ").find_map(|one| one.strip_prefix(&format!("{source}:{name}=")));
        // A broker's entry that was written by hand often has no synonyms.
        let is_by_hand = source.is_empty() && !value.is_empty() && matches!(section, Section::Broker(_));
        let is_set = (is_by_hand || !matches!(source, "DEFAULT_CONFIG" | "")) && value != UNSET;
        if let Section::Broker(_) = section {
            self.config_names.insert(name.into());
            self.note_format_version(name, value);
        }
        // The synonyms of a broker or a topic end with Kafka's default. With ELR, `min.insync.replicas` always has a cluster-wide
        // value, and never a dynamic value for one broker (KIP-966).
        let lacks_cluster_wide_value = value_from("DEFAULT_CONFIG").is_some() && value_from("DYNAMIC_DEFAULT_BROKER_CONFIG").is_none();
        self.lacks_cluster_wide_min_isr |=
            name == "min.insync.replicas" && (lacks_cluster_wide_value || value_from("DYNAMIC_BROKER_CONFIG").is_some());
        match section {
            Section::Other => return Ok(LineStatus::LeftOut),
            Section::None | Section::Replication | Section::Nodes { .. } => return Err(piece.error(PasteExpected::Section, None)),
            // `retention.ms` has no synonyms if it is inherited from `log.retention.hours`.
            Section::Topic(topic) if is_set || (source.is_empty() && differs_from_topic_default(name, value)) => {
                self.topic_overrides.entry(topic.clone()).or_default().extend((source == "DYNAMIC_TOPIC_CONFIG").then(|| name.into()));
                let topic = self.topic(topic);
                self.topic_config(topic, piece, name, value)?;
            }
            Section::Topic(_) => {}
            // Its default is the version of the broker. Kafka 4.0 removed it.
            Section::Broker(_) if name == "inter.broker.protocol.version" => {
                self.version = self.version.into_iter().chain(value_from("DEFAULT_CONFIG").and_then(parse_version)).min();
                self.protocol_version = self.protocol_version.into_iter().chain(parse_version(value)).min();
            }
            Section::Broker(Some(id))
                if is_set && self.node_property(Some(*id), name, Part { at: begin + name.len() + 1, text: value })? => {}
            Section::Broker(broker) => {
                if is_set && config::lookup(Scope::Broker, name).is_none_or(|key| !key.simulated) {
                    self.unsimulated.insert(name.into());
                }
                let is_override = source == "DYNAMIC_BROKER_CONFIG";
                // An override hides the value that the other brokers have.
                let hidden = value_from("DYNAMIC_DEFAULT_BROKER_CONFIG").or(value_from("STATIC_BROKER_CONFIG")).filter(|_| is_override);
                if let Some(hidden) = hidden {
                    self.broker_config(*broker, piece, (name, hidden), false)?;
                }
                self.broker_config(*broker, piece, (name, value), is_override)?;
            }
        }
        Ok(LineStatus::Understood)
    }

    /// Keeps a broker configuration if the simulation supports it. Host-specific configurations are skipped.
    fn broker_config(&mut self, broker: Option<i32>, piece: Part<'_>, (name, value): (&str, &str), is_override: bool) -> PasteResult<()> {
        let is_read = config::lookup(Scope::Broker, name).is_some_and(|key| key.simulated);
        if !is_read || matches!(name, "node.id" | "broker.id" | "log.dirs" | "log.dir" | "broker.rack" | "process.roles") {
            return Ok(());
        }
        let value = if value == UNSET { Some(value.into()) } else { self.value(Scope::Broker, piece, name, value)? };
        let Some(value) = value else { return Ok(()) };
        let mut earlier = self.shown_configs.iter().filter(|of| (of.broker, &*of.name, of.is_override) == (broker, name, is_override));
        if earlier.any(|of| of.value != value) {
            self.remark(ImportNote::Contradictory { name: name.to_owned() });
        }
        self.shown_configs.push(ShownConfig { broker, name: name.into(), value, is_override });
        Ok(())
    }

    pub(super) fn note_format_version(&mut self, name: &str, value: &str) {
        if matches!(name, "message.format.version" | "log.message.format.version") {
            self.format_version = self.format_version.into_iter().chain(parse_version(value)).min();
        }
    }

    /// How the followers truncate. Records have leader epochs only from format 0.11 on (KIP-101), which protocol 3.0 implies (KIP-724).
    pub(super) fn truncation(&self) -> TruncationProtocol {
        match self.protocol_version {
            Some(version) if version >= (3, 0) => TruncationProtocol::Kip320,
            _ if !self.has_zookeeper => TruncationProtocol::Kip320,
            version if version.into_iter().chain(self.format_version).any(|version| version < (0, 11)) => TruncationProtocol::HighWatermark,
            Some(version) if version < (2, 0) => TruncationProtocol::Kip101,
            Some((2, 0)) => TruncationProtocol::Kip279,
            _ => TruncationProtocol::Kip320,
        }
    }

    /// The profile that is closest to the cluster's version. A text that doesn't reveal the version gets the newest one.
    pub(super) fn profile(&self) -> Profile {
        self.profile_of(self.version.or(self.protocol_version))
    }

    /// Whether the text shows that no node needs an older profile. Until an upgrade is finalized, some nodes may run the old version.
    fn is_profile_certain(&self) -> bool {
        let version = self.version.or(self.protocol_version);
        version.is_some() && self.profile_of(self.finalized_version.into_iter().chain(version).min()) == self.profile()
    }

    fn profile_of(&self, version: Option<(u32, u32)>) -> Profile {
        match (self.has_zookeeper, version) {
            (true, Some(version)) if version < GATING_VERSION => Profile::Kafka23Zk,
            (true, _) => Profile::Kafka39Zk,
            (false, Some(version)) if version < GATING_VERSION => Profile::Kafka34Kraft,
            (false, Some(version)) if version < UNCLEAN_KRAFT_VERSION => Profile::Kafka38Kraft,
            (false, Some((..4, _))) => Profile::Kafka39Kraft,
            (false, Some((4, 0))) if self.elr_feature != Some(true) => Profile::Kafka40,
            // Until 4.3, a broker that returns with a new disk clears the ELR of its partitions.
            (false, Some((4, ..=2))) => Profile::Kafka41,
            (false, None) if self.lacks_newest_configs() => Profile::Kafka41,
            (false, _) => Profile::Kafka44,
        }
    }

    /// Whether the text lists all broker configurations, but none of those that came after Kafka 4.1.
    fn lacks_newest_configs(&self) -> bool {
        let is_new = |name: &Rc<str>| config::lookup(Scope::Broker, name).is_some_and(|key| key.versions == KafkaVersions::Since42);
        self.config_names.len() >= WHOLE_LISTING_LEN && !self.config_names.iter().any(is_new)
    }

    /// Gives the cluster the most common value of each configuration, and keeps the other values for their brokers.
    pub(super) fn place_configs(&mut self) {
        let (shown, profile) = (std::mem::take(&mut self.shown_configs), self.profile());
        self.remark(if self.is_profile_certain() { ImportNote::Profile(profile) } else { ImportNote::AssumedProfile(profile) });
        // The oldest profile has the shorter timeouts of Kafka 2.3, but only 2.5 and later print their version.
        let changed: BTreeSet<&str> = profile.default_overrides().iter().map(|(name, _)| *name).collect();
        let mut by_name = BTreeMap::<&str, Vec<&ShownConfig>>::new();
        by_name.extend(changed.iter().map(|name| (*name, Vec::new())));
        shown.iter().for_each(|one| by_name.entry(&one.name).or_default().push(one));
        let mut assumed = BTreeSet::new();
        for (name, all) in by_name {
            let Some(key) = config::lookup(Scope::Broker, name) else { continue };
            let default = key.default.unwrap_or(UNSET);
            if !profile.supports_config(key) {
                if all.iter().any(|one| ![default, UNSET].contains(&&*one.value)) {
                    self.remark(ImportNote::NotInProfile { name: name.to_owned() });
                }
                continue;
            }
            let value_of = |one: &&ShownConfig| if &*one.value == UNSET { Rc::from(default) } else { one.value.clone() };
            let for_all = all.iter().find(|one| one.broker.is_none()).map(value_of);
            let is_of_broker = |one: &&&ShownConfig| one.broker.is_none_or(|id| self.brokers.iter().any(|broker| broker.id == id));
            let in_files = all.iter().filter(|one| !one.is_override);
            let shared = most_common(in_files.clone().filter(is_of_broker).map(value_of).collect());
            let shared = shared.or(most_common(in_files.map(value_of).collect())).unwrap_or(default.into());
            let mut values = BTreeMap::new();
            for broker in &self.brokers {
                let own = all.iter().filter(|one| one.broker == Some(broker.id)).max_by_key(|one| one.is_override);
                let known = own.map(value_of).or(for_all.clone());
                assumed.extend((known.is_none() && *shared != *default).then_some(broker.id));
                values.insert(broker.id, known.unwrap_or(shared.clone()));
            }
            // `start` can set a configuration but not unset it. So if one broker has no value, the `cluster` line gets none.
            let unset = values.values().find(|value| ***value == *UNSET).cloned();
            // The `cluster` line also configures the controllers.
            let of_voters = all.iter().filter(|one| is_read_by_controller(name) && one.broker.is_some_and(|id| self.voters.contains(&id)));
            let of_voters: Vec<Rc<str>> = of_voters.map(value_of).collect();
            // A restart would move the active controller.
            let of_leader = self.progress.leader.and_then(|id| values.get(&id)).cloned();
            let common = unset.or(most_common(of_voters.clone())).or(of_leader).or(most_common(values.values().cloned().collect()));
            let Some(common) = common else { continue };
            if *common != *default || changed.contains(name) {
                self.configs.push((name.into(), common.clone()));
            }
            let of_nodes: Vec<Rc<str>> = values.values().cloned().chain(of_voters).collect();
            if of_nodes.iter().any(|value| *value != common) {
                self.remove_inherited_values(name, &of_nodes);
                self.remark(ImportNote::Differs { name: name.to_owned() });
            }
            for (id, value) in values.into_iter().filter(|(_, value)| *value != common) {
                self.own_configs.entry(id).or_default().push((name.into(), value));
            }
        }
        let of_topics = self.topics.iter().flat_map(|topic| &topic.configs).map(|(name, _)| name.clone());
        for name in of_topics.filter(|name| !self.is_supported_topic_config(name)).collect::<BTreeSet<_>>() {
            self.remark(ImportNote::NotInProfile { name: name.to_string() });
        }
        if !assumed.is_empty() {
            self.remark(ImportNote::AssumedConfigs { brokers: Vec::from_iter(assumed) });
        }
    }

    /// Removes a topic's value if it may be inherited from the broker configuration `synonym`, whose `values` differ between brokers.
    /// `kafka-topics.sh --describe` also lists what a topic inherits from the broker that happens to answer.
    fn remove_inherited_values(&mut self, synonym: &str, values: &[Rc<str>]) {
        let Some(name) = config::keys(Scope::Topic).find(|key| key.synonym == Some(synonym)).map(|key| key.name) else { return };
        let mut is_guessed = false;
        for topic in &mut self.topics {
            let Some(at) = topic.configs.iter().position(|(other, value)| **other == *name && values.contains(value)) else { continue };
            let is_own = self.topic_overrides.get(&topic.name).map(|names| names.contains(name));
            is_guessed |= is_own.is_none();
            if !is_own.unwrap_or_else(|| values.iter().all(|other| safety(name, &topic.configs[at].1) <= safety(name, other))) {
                topic.configs.remove(at);
            }
        }
        if is_guessed {
            self.remark(ImportNote::MaybeInherited { name: name.to_owned() });
        }
    }

    /// Whether the cluster, a broker or a topic has `unclean.leader.election.enable=true`.
    pub(super) fn enables_unclean_elections(&self) -> bool {
        let all = self.topics.iter().map(|topic| &topic.configs).chain(self.own_configs.values()).chain([&self.configs]);
        all.flatten().any(|(name, value)| &**name == "unclean.leader.election.enable" && value.eq_ignore_ascii_case("true"))
    }

    pub(super) fn is_supported_topic_config(&self, name: &str) -> bool {
        config::lookup(Scope::Topic, name).is_none_or(|key| self.profile().supports_config(key))
    }
}

fn differs_from_topic_default(name: &str, value: &str) -> bool {
    value != UNSET && config::lookup(Scope::Topic, name).and_then(|key| key.default).is_some_and(|default| default != value)
}

/// Whether the value that counts for a configuration is that of the KRaft controllers, and not that of the brokers.
fn is_read_by_controller(name: &str) -> bool {
    let prefixes =
        ["broker.session.timeout.", "unclean.leader.election.", "auto.leader.rebalance.", "leader.imbalance.", "controller.quorum."];
    prefixes.iter().any(|prefix| name.starts_with(prefix))
}

/// Ranks the values of a topic configuration by how well they protect records. All values of other configurations rank equally.
pub(super) fn safety(name: &str, value: &str) -> i64 {
    let number = value.parse::<i64>().ok().filter(|number| *number >= 0).unwrap_or(i64::MAX);
    match name {
        "min.insync.replicas" | "retention.ms" | "retention.bytes" | "delete.retention.ms" => number,
        "flush.messages" | "flush.ms" => -number,
        "unclean.leader.election.enable" => i64::from(value.eq_ignore_ascii_case("false")),
        _ => 0,
    }
}

/// The value that occurs most often, or the first of several such values.
fn most_common(values: Vec<Rc<str>>) -> Option<Rc<str>> {
    values.iter().rev().max_by_key(|value| values.iter().filter(|other| other == value).count()).cloned()
}

//! Finds the controllers of a pasted cluster, in the output of `kafka-metadata-quorum.sh describe` and in the configurations of its nodes.

use super::{ImportNote, Part, PasteExpected, PasteResult, PastedCluster, Section};
use crate::cluster::FIRST_CONTROLLER;
use crate::kafka::config::nearest::nearest_word;
use crate::language::grammar::MAX_CONTROLLERS;
use std::collections::BTreeMap;
use std::rc::Rc;

/// The lines of a node's configuration that say what the node is and where it runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct NodeProperties {
    id: Option<i32>,
    /// `process.roles`.
    roles: Option<Rc<str>>,
    rack: Option<Rc<str>>,
}

impl NodeProperties {
    fn has_role(&self, role: &str) -> bool {
        self.roles.as_ref().is_some_and(|roles| roles.split(',').any(|one| one.trim() == role))
    }
}

/// The first version in which KRaft is ready for production (KIP-833).
const STABLE_KRAFT_VERSION: (u32, u32) = (3, 3);
/// A voter that has not caught up with the leader for this long counts as down. A running one does so at least twice a second.
const MAX_VOTER_LAG_MS: i64 = 5_000;
/// What the tool prints for an offset or a time that the leader does not know.
const UNKNOWN: i64 = -1;

/// What the output of `kafka-metadata-quorum.sh describe` says about the progress of the voters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct QuorumProgress {
    pub(super) leader: Option<i32>,
    /// `MaxFollowerLag`, in records.
    max_lag: i64,
    /// `MaxFollowerLagTimeMs`.
    max_lag_ms: Option<i64>,
    /// For each node in `describe --replication`, the time in milliseconds at which it last caught up, or `i64::MIN` if it never did.
    caught_up_at: BTreeMap<i32, i64>,
}

impl QuorumProgress {
    /// Whether `describe --replication` shows that a node has not caught up lately.
    fn is_behind(&self, id: i32) -> bool {
        let now = self.caught_up_at.values().max().copied().unwrap_or(0);
        self.caught_up_at.get(&id).is_some_and(|at| *at == i64::MIN || now.saturating_sub(*at) > MAX_VOTER_LAG_MS)
    }

    /// Whether `describe --status` shows that all voters have caught up lately, or `None` if the text lacks that line.
    fn are_voters_caught_up(&self) -> Option<bool> {
        self.max_lag_ms.map(|lag| (0..=MAX_VOTER_LAG_MS).contains(&lag))
    }

    /// The leader, and the nodes that have caught up with it lately.
    fn running_nodes<'a>(&'a self, voters: &'a [i32]) -> impl Iterator<Item = i32> {
        let has_times = self.caught_up_at.values().any(|at| ![0, i64::MIN].contains(at));
        let listed = self.caught_up_at.keys().filter(move |id| has_times && !self.is_behind(**id));
        let voters = voters.iter().filter(|_| self.caught_up_at.is_empty() && self.are_voters_caught_up() == Some(true));
        listed.chain(voters).copied().chain(self.leader)
    }
}

impl PastedCluster {
    /// Parses a line of `describe --status`, and returns the section of the following lines.
    pub(super) fn status(&mut self, name: &str, line: &str, first: Part<'_>) -> PasteResult<Section> {
        let behind = first.at + first.text.len();
        let rest = line.get(behind..).unwrap_or("");
        let value = Part { at: behind + rest.len() - rest.trim_start().len(), text: rest.trim() };
        let are_voters = name == "CurrentVoters";
        if !are_voters && name != "CurrentObservers" {
            match (name, value.text.parse::<i64>()) {
                ("LeaderId", Ok(id)) => self.progress.leader = id.try_into().ok(),
                ("MaxFollowerLag", Ok(lag)) => self.progress.max_lag = lag,
                ("MaxFollowerLagTimeMs", Ok(lag)) => self.progress.max_lag_ms = Some(lag),
                ("ClusterId", _) | (_, Ok(_)) => {}
                _ => return Err(value.error(PasteExpected::Number, None)),
            }
            return Ok(Section::None);
        }
        if !value.text.starts_with('[') || !value.text.ends_with([']', ',']) {
            return Err(value.error(PasteExpected::Nodes, None));
        }
        self.nodes(value, are_voters)?;
        Ok(Section::Nodes { are_voters })
    }

    /// Parses a list of nodes, or a part of one: `[{"id": 1, "directoryId": …}, …]` since 3.9, `[1,2,3]` before.
    pub(super) fn nodes(&mut self, list: Part<'_>, are_voters: bool) -> PasteResult<()> {
        let ids: Vec<&str> = if list.text.contains('{') {
            let nodes = list.text.split("\"id\":").skip(1);
            nodes.map(|node| node.trim_start().split(|c: char| !c.is_ascii_digit()).next().unwrap_or("")).collect()
        } else {
            list.text.trim_matches(['[', ']']).split(',').map(str::trim).filter(|id| !id.is_empty()).collect()
        };
        ids.into_iter().try_for_each(|id| self.node(Part { at: list.at, text: id }, are_voters))
    }

    /// Parses a row of `describe --replication`, which begins with the id and ends with the status.
    pub(super) fn replication(&mut self, words: &[Part<'_>]) -> PasteResult<()> {
        let (Some(id), Some(status)) = (words.first(), words.last()) else { return Ok(()) };
        id.number()?;
        let is_voter = match status.text {
            "Leader" | "Follower" => true,
            "Observer" => false,
            other => {
                return Err(status.error(PasteExpected::Status, nearest_word(other, ["Leader", "Follower", "Observer"]).map(str::to_owned)));
            }
        };
        // A voter that has lost its disk comes back as an observer with the same id, which has no vote (KIP-853).
        if is_voter || !self.voters.contains(&id.broker()?) {
            self.progress.caught_up_at.insert(id.broker()?, last_caught_up_at(words));
        }
        if status.text == "Leader" {
            self.progress.leader = Some(id.broker()?);
        }
        self.node(*id, is_voter)
    }

    fn node(&mut self, part: Part<'_>, is_voter: bool) -> PasteResult<()> {
        let id = part.broker()?;
        insert_sorted(if is_voter { &mut self.voters } else { &mut self.observers }, id);
        Ok(())
    }

    /// Reads a configuration that describes a node or the quorum, and returns false for any other. `of` is the node whose configuration
    /// `kafka-configs.sh` printed, or `None` for a line of a `server.properties` file.
    pub(super) fn node_property(&mut self, of: Option<i32>, name: &str, value: Part<'_>) -> PasteResult<bool> {
        let text = value.text.trim();
        let mut new = NodeProperties { id: of, ..NodeProperties::default() };
        match name {
            "controller.quorum.voters" => {
                let mut ids =
                    text.split(',').filter(|voter| !voter.is_empty()).map(|voter| voter.split('@').next().unwrap_or_default().trim());
                return ids.try_for_each(|text| self.node(Part { text, ..value }, true)).map(|()| true);
            }
            "zookeeper.connect" => {
                self.has_zookeeper |= !text.is_empty();
                return Ok(true);
            }
            "node.id" => new.id = Some(Part { text, ..value }.broker()?),
            // With -1, ZooKeeper generates the id.
            "broker.id" if of.is_none() && text != "-1" => new.id = Some(Part { text, ..value }.broker()?),
            "process.roles" => new.roles = Some(text.into()).filter(|_| !text.is_empty()),
            // A scenario separates racks with commas.
            "broker.rack" => new.rack = Some(text.replace(',', ";").into()).filter(|_| !text.is_empty()),
            _ => return Ok(false),
        }
        // The lines of a file come in any order, so the next file begins where a name is repeated.
        let continues = |last: &&mut NodeProperties| {
            let is_same_node = last.id == new.id || (of.is_none() && (last.id.is_none() || new.id.is_none()));
            is_same_node && (last.roles.is_none() || new.roles.is_none()) && (last.rack.is_none() || new.rack.is_none())
        };
        match self.properties.last_mut().filter(continues) {
            Some(last) => {
                *last =
                    NodeProperties { id: last.id.or(new.id), roles: last.roles.take().or(new.roles), rack: last.rack.take().or(new.rack) }
            }
            None => self.properties.push(new),
        }
        Ok(true)
    }

    /// Decides between ZooKeeper and KRaft: by the nodes' roles and the quorum, else by `zookeeper.connect`, else by the version.
    fn choose_metadata_store(&mut self, properties: &[NodeProperties]) {
        let has_roles = properties.iter().any(|node| node.roles.is_some());
        // Brokers can name voters before their migration to KRaft begins. They count as migrated only if the text shows a quorum leader.
        if self.has_zookeeper && !has_roles && self.config_names.contains("process.roles") && self.progress.leader.is_none() {
            self.voters.clear();
        }
        let is_shown = self.has_zookeeper || self.config_names.contains("zookeeper.connect") || self.elr_feature.is_some();
        if has_roles || !self.voters.is_empty() {
            // After a migration, the files often still name ZooKeeper.
            self.has_zookeeper = false;
        } else if !is_shown && let Some(version @ (..4, _)) = self.version.or(self.protocol_version) {
            self.has_zookeeper = version < STABLE_KRAFT_VERSION;
            self.remark(ImportNote::AssumedMetadataStore { is_zookeeper: self.has_zookeeper });
        }
    }

    /// Decides which nodes are brokers, which are controllers and which are both, and gives them their racks.
    pub(super) fn place_controllers(&mut self) {
        let properties = std::mem::take(&mut self.properties);
        self.choose_metadata_store(&properties);
        let are_voters_listed = !self.voters.is_empty();
        for (id, node) in properties.iter().filter_map(|node| Some((node.id?, node))) {
            if node.has_role("controller") && !are_voters_listed {
                insert_sorted(&mut self.voters, id);
            }
            if node.has_role("broker") {
                let _ = self.broker(id, Part { at: 0, text: "" });
            } else if node.has_role("controller") && !self.partition_states().any(|state| state.replicas.contains(&id)) {
                // `kafka-configs.sh` calls a controller a broker, too.
                self.brokers.retain(|broker| broker.id != id);
                self.observers.retain(|observer| *observer != id);
            }
        }
        self.observers.retain(|id| !self.voters.contains(id));
        // Voters may all have higher ids than brokers. In that case, treat an observer with an id in the voters' range as a controller.
        let first_voter = self.voters.first().copied().unwrap_or(i32::MAX);
        let are_above = self.brokers.iter().all(|broker| broker.id < first_voter)
            && (!self.brokers.is_empty() || self.observers.iter().any(|id| *id < first_voter));
        for id in std::mem::take(&mut self.observers) {
            if !are_above || id < first_voter {
                let _ = self.broker(id, Part { at: 0, text: "" });
            }
        }
        self.running = self.progress.running_nodes(&self.voters).filter(|id| self.brokers.iter().any(|broker| broker.id == *id)).collect();
        let rack_of = |id: i32| properties.iter().filter(|node| node.id == Some(id)).find_map(|node| node.rack.clone());
        for broker in &mut self.brokers {
            broker.rack = rack_of(broker.id);
        }
        self.combined = self.voters.iter().copied().filter(|id| self.brokers.iter().any(|broker| broker.id == *id)).collect();
        // The first controller wins the first election, and it matters which broker fails together with the active controller.
        self.combined.sort_by_cached_key(|id| Some(*id) != self.progress.leader);
        self.controller_racks = self.dedicated_voters().map(|id| rack_of(id).unwrap_or_default()).collect();
        let ids = || self.brokers.iter().map(|broker| broker.id);
        let without_rack = Vec::from_iter(ids().filter(|id| rack_of(*id).is_none()));
        let without_roles = Vec::from_iter(ids().filter(|id| !properties.iter().any(|node| node.id == Some(*id) && node.roles.is_some())));
        if self.describes_cluster() && self.voters.is_empty() && !self.has_zookeeper {
            self.remark(ImportNote::AssumedQuorum);
        } else if without_rack.len() < self.brokers.len() && self.controller_racks.iter().any(|rack| rack.is_empty()) {
            self.remark(ImportNote::UnknownControllerRacks);
        }
        let has_rack_without_id = properties.iter().any(|node| node.id.is_none() && node.rack.is_some());
        if !without_rack.is_empty() && (without_rack.len() < self.brokers.len() || has_rack_without_id) {
            self.remark(ImportNote::UnknownRacks { brokers: without_rack });
        }
        if !are_voters_listed && !self.combined.is_empty() && !without_roles.is_empty() {
            self.remark(ImportNote::UnknownRoles { brokers: without_roles });
        }
    }

    fn dedicated_voters(&self) -> impl Iterator<Item = i32> {
        self.voters.iter().copied().filter(|id| !self.combined.contains(id))
    }

    /// Stops the voters that do not keep up with the leader. They don't count towards a majority, so the cluster survives fewer faults.
    pub(super) fn stop_lagging_voters(&mut self) {
        let progress = std::mem::take(&mut self.progress);
        let QuorumProgress { leader, max_lag, .. } = progress;
        let down = self.down_brokers();
        let in_order: Vec<i32> = self.combined.iter().copied().chain(self.dedicated_voters()).collect();
        let is_placed = !self.combined.is_empty() || self.controller_racks.iter().any(|rack| !rack.is_empty());
        if let Some(id) = leader.filter(|leader| is_placed && (in_order.first() != Some(leader) || self.own_configs.contains_key(leader))) {
            self.remark(ImportNote::OtherActiveController { id });
        }
        let followers =
            in_order.into_iter().zip(FIRST_CONTROLLER..FIRST_CONTROLLER + MAX_CONTROLLERS).filter(|(id, _)| Some(*id) != leader);
        let (stopped, mut running): (Vec<_>, Vec<_>) = followers.partition(|(id, _)| down.contains(id));
        let is_assumed = progress.caught_up_at.is_empty();
        // `describe --status` shows only the greatest lag. A combined node that is down accounts for it.
        let lagging = if is_assumed && max_lag > 0 && progress.are_voters_caught_up() == Some(false) && stopped.is_empty() {
            Vec::from_iter(running.pop())
        } else {
            running.into_iter().filter(|(id, _)| progress.is_behind(*id)).collect()
        };
        for (id, controller) in lagging {
            self.stopped_controllers.push(controller);
            self.remark(ImportNote::VoterBehind { id, is_assumed });
        }
    }

    pub(super) fn add_quorum_remarks(&mut self) {
        if !self.combined.is_empty() {
            let brokers = self.voters.iter().copied().filter(|id| self.combined.contains(id)).collect();
            self.remark(ImportNote::Combined { brokers });
        }
        let ids: Vec<i32> = self.dedicated_voters().collect();
        if ids.iter().zip(FIRST_CONTROLLER + self.combined.len() as i32..).any(|(id, simulated)| *id != simulated) {
            self.remark(ImportNote::Voters { ids });
        }
    }
}

/// The `LastCaughtUpTimestamp` in a row of `describe --replication`, or `i64::MIN` if the replica never caught up with this leader. Times
/// that `--human-readable` prints (`13 ms ago`) are negative. A row without times gives 0.
fn last_caught_up_at(words: &[Part<'_>]) -> i64 {
    let numbers: Vec<i64> = words.iter().skip(1).filter_map(|word| word.text.parse().ok()).collect();
    let is_relative = words.iter().any(|word| word.text == "ago");
    // The columns are LogEndOffset, Lag, LastFetchTimestamp and LastCaughtUpTimestamp.
    match numbers[..] {
        [UNKNOWN, ..] => i64::MIN,
        // Before Kafka 3.3, the leader reports no times.
        [_, _, UNKNOWN, UNKNOWN] => 0,
        [_, _, _, UNKNOWN] => i64::MIN,
        [_, _, _, ago] if is_relative => ago.saturating_neg(),
        [_, _, _, at] => at,
        _ => 0,
    }
}

fn insert_sorted(ids: &mut Vec<i32>, id: i32) {
    if let Err(at) = ids.binary_search(&id) {
        ids.insert(at, id);
    }
}

//! Reads the sizes of partitions from the output of `kafka-log-dirs.sh --describe`, and builds the commands that recreate them.

use super::{ImportNote, Part, PasteExpected, PasteResult, PastedCluster, PastedTopic};
use crate::kafka::metadata::registration::NO_LEADER;
use crate::kafka::record::is_internal;
use crate::language::command::{Command, Fill, NodeName};
use crate::language::size::MAX_BYTES;
use serde::Deserialize;

/// The output has no bandwidth, so 1 Gbit/s is assumed.
const ASSUMED_RATE: i64 = 125_000_000;
/// A smaller partition is copied by one fetch, so it stays empty.
const MIN_BYTES: i64 = 1 << 20;

#[derive(Deserialize)]
struct Output {
    brokers: Vec<Broker>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Broker {
    log_dirs: Vec<Directory>,
}

#[derive(Deserialize)]
struct Directory {
    partitions: Vec<Replica>,
}

#[derive(Deserialize)]
struct Replica {
    partition: String,
    size: i64,
}

impl PastedCluster {
    /// Reads the tool's line of JSON. A partition is as large as its largest replica.
    pub(super) fn log_dirs(&mut self, json: Part<'_>) -> PasteResult<()> {
        let output: Output = serde_json::from_str(json.text).map_err(|_| Part { text: "{", ..json }.error(PasteExpected::LogDirs, None))?;
        for replica in output.brokers.into_iter().flat_map(|broker| broker.log_dirs).flat_map(|directory| directory.partitions) {
            let size = self.sizes.entry(replica.partition).or_insert(0);
            *size = replica.size.clamp(*size, MAX_BYTES);
        }
        Ok(())
    }

    /// The history of each partition that has a size and a leader.
    fn fills(&self) -> impl Iterator<Item = Fill> {
        // History has no keys, so a compacted topic can't hold it.
        let is_compacted =
            |topic: &PastedTopic| topic.configs.iter().any(|(name, value)| **name == *"cleanup.policy" && value.contains("compact"));
        self.topics.iter().filter(move |topic| !is_internal(&topic.name) && !is_compacted(topic)).flat_map(move |topic| {
            let online = topic.partitions.iter().filter(|partition| partition.state.as_ref().is_none_or(|state| state.leader != NO_LEADER));
            online.filter_map(move |partition| {
                let bytes = *self.sizes.get(&format!("{}-{}", topic.name, partition.number)).filter(|bytes| **bytes >= MIN_BYTES)?;
                Some(Fill { topic: topic.name.clone(), partition: Some(partition.number), bytes, record: None, age: None })
            })
        })
    }

    pub(super) fn add_size_remark(&mut self) {
        if !self.sizes.is_empty() {
            let bytes = self.fills().map(|fill| fill.bytes).fold(0, i64::saturating_add);
            self.remark(ImportNote::Sizes { bytes, rate: ASSUMED_RATE });
        }
    }

    pub(super) fn size_commands(&self) -> Vec<Command> {
        let mut commands = Vec::from_iter(self.fills().map(Command::Fill));
        let nodes = self.brokers.iter().map(|broker| NodeName::Node(broker.id)).collect();
        commands.extend((!commands.is_empty()).then_some(Command::Network { nodes, rate: Some(ASSUMED_RATE) }));
        commands
    }
}

//! Keeps the cluster's records within memory, and says so whenever the server itself takes records away from clients.

use kafka_playground::kafka::config::Configs;
use kafka_playground::kafka::metadata::ConfigResource;
use kafka_playground::kafka::record::{BatchRecords, TopicPartition};
use kafka_playground::language::command::Command;
use kafka_playground::world::World;
use std::collections::BTreeMap;

/// How much of each partition the server keeps, unless the scenario or the topic sets its own retention.
const PARTITION_BYTES: i64 = 256 << 20;

/// The broker configurations that implement the limit, each with the other names under which a scenario can set it. DescribeConfigs hides
/// exactly these values, because applications validate their topics against Kafka's defaults. The intervals are unusual so that they do
/// not match a scenario's own.
const LIMITS: [(&str, i64, &[&str]); 7] = [
    ("log.retention.bytes", PARTITION_BYTES, &[]),
    // Tests often write records with timestamps from years ago, and real Kafka takes minutes to delete them.
    ("log.retention.ms", i64::MAX, &["log.retention.minutes", "log.retention.hours"]),
    ("log.segment.bytes", 32 << 20, &[]),
    ("log.retention.check.interval.ms", 1_024, &[]),
    ("log.initial.task.delay.ms", 1_024, &[]),
    // Only closed segments are compacted, and a group would take days to fill Kafka's default of 100 MB.
    ("offsets.topic.segment.bytes", (1 << 20) + 1, &[]),
    ("transaction.state.log.segment.bytes", (1 << 20) + 1, &[]),
];

/// Adds the limit to a cluster's configuration, without overriding what the scenario sets.
pub(super) fn add_limits(configs: &mut Configs) {
    for (name, value, synonyms) in LIMITS {
        if configs.iter().all(|(given, _)| **given != *name && !synonyms.contains(&&**given)) {
            configs.push((name.into(), value.to_string().into()));
        }
    }
}

/// Whether a broker configuration comes from [`add_limits`].
pub(super) fn is_limit(name: &str, value: &str) -> bool {
    LIMITS.iter().any(|(limit, limit_value, _)| *limit == name && value.parse() == Ok(*limit_value))
}

/// Returns a warning if the memory limit, and not a retention that the user chose, has deleted a partition's offsets `from..to`.
pub(super) fn limit_warning(world: &World, broker: i32, partition: &TopicPartition, from: i64, to: i64) -> Option<String> {
    let broker = world.brokers.get(&broker)?;
    let log = broker.log(partition)?;
    let size: i64 = log.batches(log.start_offset(), log.end_offset()).map(|batch| i64::from(batch.size_bytes())).sum();
    let own = broker.image.configs.get(&ConfigResource::Topic(partition.topic.clone()));
    let is_limited = broker.read_log_config(&partition.topic).retention_bytes() == PARTITION_BYTES && size >= PARTITION_BYTES;
    (is_limited && own.is_none_or(|own| !own.contains_key("retention.bytes"))).then(|| {
        format!(
            "Deleted the offsets {from} to {} of {partition}, whether they were read or not: the server keeps the last {} MB of each \
             partition in memory. Set log.retention.bytes in the scenario to keep more.",
            to - 1,
            PARTITION_BYTES >> 20
        )
    })
}

/// Finds the partitions whose records a saved run has omitted. Returns the command that deletes each partition's records up to the last
/// omitted one, so that clients are not offered what they cannot read, and a warning about it.
pub(super) fn omitted_records(world: &World) -> Vec<(Command, String)> {
    let mut ends = BTreeMap::new();
    for (partition, replica) in world.brokers.values().flat_map(|broker| &broker.replicas) {
        let batches = replica.log.batches(replica.log.start_offset(), replica.log.end_offset());
        let omitted = batches.filter(|batch| matches!(&batch.records, BatchRecords::Raw(sent) if sent.is_omitted()));
        if let Some(last) = omitted.last() {
            let end = ends.entry(partition.clone()).or_insert(0);
            *end = last.next_offset().max(*end);
        }
    }
    let delete = |(partition, offset): (TopicPartition, i64)| {
        let warning =
            format!("The saved run does not contain the records of {partition} before offset {offset}, so clients cannot read them.");
        (Command::DeleteRecords { partition, offset }, warning)
    };
    ends.into_iter().map(delete).collect()
}

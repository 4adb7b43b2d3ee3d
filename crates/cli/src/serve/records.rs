//! Lists the stored records of a topic for `GET /records/TOPIC`, so that a test can check them without a consumer.

use base64::prelude::{BASE64_STANDARD, Engine};
use kafka_playground::kafka::log::Log;
use kafka_playground::kafka::record::{BatchKind, RecordBatch, TopicPartition};
use kafka_playground::ledger::OffsetAndEpoch;
use kafka_playground::sim::NodeId;
use kafka_playground::world::World;
use serde_json::json;
use std::collections::BTreeMap;

/// Returns one line of JSON for each record in the leaders' logs, ordered by partition and offset. Records of transactions that have not
/// committed are left out.
pub(super) fn list(world: &World, topic: &str) -> Result<String, String> {
    let partitions = world.partitions(&topic.into());
    if partitions.is_empty() {
        return Err(format!("there is no topic {topic:?}"));
    }
    let mut lines = String::new();
    for partition in partitions {
        let leader = world.leader(&partition).filter(|leader| world.is_up(NodeId(*leader)));
        let leader = leader.and_then(|id| world.brokers.get(&id)).ok_or_else(|| format!("{partition} has no running leader"))?;
        // The leader of a new partition creates its log a moment after the controller has chosen it.
        let Some(log) = leader.log(&partition) else { continue };
        for batch in visible_batches(world, &partition, log).into_iter().filter(|batch| !batch.is_history()) {
            let contents = batch.contents().map_err(|_| format!("the records at {partition}@{} can't be read", batch.base_offset))?;
            for (offset, content) in contents.into_iter().filter(|(offset, _)| *offset >= log.start_offset()) {
                let [key, value] = <[_; 2]>::from(content).map(|bytes| bytes.map(|bytes| BASE64_STANDARD.encode(bytes)));
                lines += &format!("{}\n", json!({ "partition": partition.partition, "offset": offset, "key": key, "value": value }));
            }
        }
    }
    Ok(lines)
}

fn visible_batches<'a>(world: &World, partition: &TopicPartition, log: &'a Log) -> Vec<&'a RecordBatch> {
    let mut batches: Vec<&RecordBatch> = log.batches(log.start_offset(), log.end_offset()).map(|batch| &**batch).collect();
    // Going backwards, the latest marker of a producer is the one that follows its batch.
    let mut next_marker = BTreeMap::new();
    batches.reverse();
    batches.retain(|batch| match (batch.kind, next_marker.get(&batch.producer_id)) {
        (BatchKind::Data, _) => true,
        (BatchKind::Transactional, Some(marker)) => *marker == BatchKind::Commit,
        // The producer learns of its commit before the markers are written.
        (BatchKind::Transactional, None) => {
            world.ledger.is_promised(partition, OffsetAndEpoch { epoch: batch.leader_epoch, offset: batch.base_offset })
        }
        (marker, _) => {
            next_marker.insert(batch.producer_id, marker);
            false
        }
    });
    batches.reverse();
    batches
}

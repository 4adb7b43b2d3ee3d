//! The output of `describe` and `read`, one canonical line per item.

use crate::cluster::{ClientNode, Cluster};
use crate::kafka::clients::consumer::ConsumedRecord;
use crate::kafka::errors::Exception;
use crate::kafka::log::Log;
use crate::kafka::metadata::registration::{NO_LEADER, PartitionRegistration};
use crate::kafka::metadata::{BrokerRegistration, MetadataImage};
use crate::kafka::protocol::QuorumLeader;
use crate::kafka::record::compression::Compression;
use crate::kafka::record::{BatchKind, BatchRecords, OFFSETS_TOPIC, Record, RecordBatch, RecordsUnavailable, Topic, TopicPartition};
use crate::language::command::DescribeTarget;
use crate::ledger::{OffsetAndEpoch, SendStatus};
use crate::sim::NodeId;
use crate::world::World;
use std::fmt::Write;
use std::rc::Rc;

const UNKNOWN: &str = "UNKNOWN_TOPIC_OR_PARTITION";
/// How many records `describe records` lists without `all`. After a long outage there can be thousands.
const MAX_LISTED_RECORDS: usize = 20;

/// The output lines of a `describe` command.
pub fn describe(world: &World, what: &DescribeTarget) -> Vec<String> {
    match what {
        DescribeTarget::Topic(topic) => describe_topic(world, topic),
        DescribeTarget::Log(partition) => describe_log(world, partition, true),
        DescribeTarget::Group(group) => describe_group(world, group),
        DescribeTarget::Brokers => describe_brokers(world),
        DescribeTarget::Quorum => describe_quorum(world),
        DescribeTarget::Records { all } => {
            let mut lines = describe_records(world);
            if !all && lines.len() > MAX_LISTED_RECORDS {
                let more = lines.split_off(MAX_LISTED_RECORDS).len();
                lines.push(format!("and {more} more: describe records all"));
            }
            lines
        }
    }
}

/// Formats ids in ascending order, separated by commas.
pub fn format_sorted_ids(ids: &[i32]) -> String {
    let mut ids = ids.to_vec();
    ids.sort();
    list(&ids)
}

fn list(ids: &[i32]) -> String {
    ids.iter().map(i32::to_string).collect::<Vec<_>>().join(",")
}

fn describe_topic(world: &World, topic: &Rc<str>) -> Vec<String> {
    world.metadata().map_or_else(|| vec![UNKNOWN.into()], |image| topic_lines(image, topic))
}

/// The output of `describe topic`.
pub(crate) fn topic_lines(image: &MetadataImage, topic: &Topic) -> Vec<String> {
    let Some(t) = image.topics.get(topic) else { return vec![UNKNOWN.into()] };
    t.partitions.iter().enumerate().map(|(i, r)| partition_line(&TopicPartition::new(topic, i as i32), r)).collect()
}

/// A partition's registration: `orders-0 leader=1 leaderEpoch=0 …`.
pub(crate) fn partition_line(partition: &TopicPartition, r: &PartitionRegistration) -> String {
    let leader = if r.leader == NO_LEADER { "none".to_string() } else { r.leader.to_string() };
    let mut line = format!(
        "{partition} leader={leader} leaderEpoch={} partitionEpoch={} replicas={} isr={}",
        r.leader_epoch,
        r.partition_epoch,
        list(&r.replicas),
        format_sorted_ids(&r.isr)
    );
    for (name, members) in
        [("elr", &r.elr), ("lastKnownElr", &r.last_known_elr), ("adding", &r.adding_replicas), ("removing", &r.removing_replicas)]
    {
        if !members.is_empty() {
            let _ = write!(line, " {name}={}", format_sorted_ids(members));
        }
    }
    line
}

/// Describes a partition's log on each replica. Batches from stock clients are decoded if `opens` is set, and only summarized otherwise.
pub(super) fn describe_log(world: &World, partition: &TopicPartition, opens: bool) -> Vec<String> {
    let Some(r) = world.metadata().and_then(|m| m.partition(partition)) else { return vec![UNKNOWN.into()] };
    let mut replicas = r.replicas.clone();
    replicas.sort();
    replicas.iter().map(|id| log_line(world, *id, partition, r.leader == *id, opens)).collect()
}

fn log_line(world: &World, id: i32, partition: &TopicPartition, leads: bool, opens: bool) -> String {
    let up = world.is_up(NodeId(id));
    let mut line = id.to_string();
    if !up {
        line += " [down]";
    }
    let Some(broker) = world.brokers.get(&id) else { return line };
    let Some(log) = broker.log(partition) else { return line + " empty" };
    if up && leads {
        line += " [leader]";
    }
    let epochs: Vec<String> = log.epochs.entries().iter().map(|e| format!("{}:{}", e.epoch, e.start_offset)).collect();
    let _ = write!(line, " start={} end={} epochs={}", log.start_offset(), log.end_offset(), epochs.join(","));
    if up
        && leads
        && let Some(replica) = broker.replicas.get(partition)
    {
        let _ = write!(line, " hw={}", replica.high_watermark);
        if replica.last_stable_offset() != replica.high_watermark {
            let _ = write!(line, " lso={}", replica.last_stable_offset());
        }
    }
    line += " |";
    line += &records(log, opens);
    line
}

fn records(log: &Log, opens: bool) -> String {
    let mut all = Vec::new();
    for batch in log.batches(log.first_offset(), log.end_offset()) {
        let records = if opens || matches!(batch.records, BatchRecords::Simulated(_)) { batch.decode().ok() } else { None };
        let Some(records) = records else {
            let (first, last, epoch) = (batch.base_offset, batch.last_offset, batch.leader_epoch);
            let mut line = format!(" {first}-{last}e{epoch} {}", batch_summary(batch));
            if let BatchRecords::Raw(sent) = &batch.records
                && !opens
            {
                let _ = write!(line, " crc={:08x}", sent.crc());
            }
            all.push(line);
            continue;
        };
        for (offset, record) in &records {
            let what = match batch.kind {
                BatchKind::Data | BatchKind::Transactional => format_key_value(record),
                BatchKind::Commit => "COMMIT".into(),
                BatchKind::Abort => "ABORT".into(),
            };
            all.push(format!(" {offset}e{} {what}", batch.leader_epoch));
        }
    }
    all.join(" ·")
}

/// Summarizes a batch without decoding its records: `5 records, 16384 bytes, zstd`.
fn batch_summary(batch: &RecordBatch) -> String {
    let compression = match &batch.records {
        BatchRecords::Raw(sent) if sent.compression() != Compression::None => format!(", {}", sent.compression().name()),
        _ => String::new(),
    };
    format!("{} records, {} bytes{compression}", batch.records.len(), batch.size_bytes())
}

/// Formats a record as `key=value`, with `-` for a missing key and `null` for a missing value.
pub(crate) fn format_key_value(record: &Record) -> String {
    format!("{}={}", record.key.as_deref().unwrap_or("-"), record.value.as_deref().unwrap_or("null"))
}

fn describe_brokers(world: &World) -> Vec<String> {
    world.metadata().map_or_else(Vec::new, |image| broker_lines(image))
}

/// The output of `describe brokers`.
pub(crate) fn broker_lines(image: &MetadataImage) -> Vec<String> {
    let state = |b: &BrokerRegistration| match (b.fenced, b.in_controlled_shutdown) {
        (true, _) => "fenced",
        (false, true) => "stopping",
        (false, false) => "active",
    };
    image.brokers.iter().map(|(id, b)| format!("{id} {}", state(b))).collect()
}

/// Each voter's and observer's view of the quorum: `3001 leader epoch=2 leader=3001 end=30 hw=30`. Empty in ZooKeeper mode.
fn describe_quorum(world: &World) -> Vec<String> {
    let line = |id: i32, role: &str, heard: QuorumLeader, end: i64| {
        let role = if world.is_up(NodeId(id)) { role } else { "[down]" };
        let leader = heard.leader.map_or("none".to_string(), |l| l.to_string());
        format!("{id} {role} epoch={} leader={leader} end={end}", heard.epoch.max(0))
    };
    let mut lines = Vec::new();
    if world.controllers.is_empty() {
        return lines;
    }
    for c in world.controllers.values() {
        let end = line(c.id, c.quorum.role.name(), c.quorum.known_leader(), c.log().end_offset());
        lines.push(format!("{end} hw={}", c.quorum.high_watermark));
    }
    for b in world.brokers.values() {
        lines.push(line(b.id, "observer", b.quorum, b.image.end_offset));
    }
    lines
}

/// Lists every record that is unacknowledged or missing from an in-sync replica, as in `orders-0@2 lost after ack c=3`. The offset is
/// omitted if no leader appended the record. The content is omitted if no replica has the record any more.
fn describe_records(world: &World) -> Vec<String> {
    let sends = world.producers().flat_map(|(node, _)| world.ledger.recent_sends(*node));
    let unanswered = sends.filter_map(|sent| {
        let fate = match &sent.status {
            SendStatus::Sent { .. } | SendStatus::Appended(_) => "pending",
            SendStatus::Failed { error } => error.name(),
            SendStatus::NoAckRequested if world.is_silently_lost(sent) => "gone (acks=0)",
            SendStatus::NoAckRequested | SendStatus::Acknowledged(_) => return None,
        };
        Some((sent.partition.clone(), sent.appended, fate.to_owned()))
    });
    let of_judge = |fate: &'static str| {
        move |(partition, position): (&TopicPartition, OffsetAndEpoch)| (partition.clone(), Some(position), fate.to_owned())
    };
    let lost = world.lost_records().into_iter().map(|(partition, position)| (partition, Some(position), "lost after ack".to_owned()));
    let vanished = world.ledger.read_and_lost_without_ack().map(of_judge("lost after being read"));
    let duplicated = world.ledger.duplicated_records().map(of_judge("stored twice"));
    let all = lost.chain(vanished).chain(duplicated).chain(unanswered).chain(acked_but_unreplicated(world));
    let mut fates: Vec<(TopicPartition, Option<OffsetAndEpoch>, String)> = all.collect();
    fates.sort();
    let line = |(partition, position, fate): &(TopicPartition, Option<OffsetAndEpoch>, String)| {
        let Some(position) = position else { return format!("{partition}@? {fate}") };
        let record = world.brokers.values().filter_map(|broker| broker.log(partition)).find_map(|log| record_at(log, *position));
        let content = record.map(|record| format!(" {}", format_key_value(&record))).unwrap_or_default();
        format!("{partition}@{} {fate}{content}", position.offset)
    };
    fates.iter().map(line).collect()
}

/// Acknowledged records that a member of the ISR doesn't have yet.
fn acked_but_unreplicated(world: &World) -> Vec<(TopicPartition, Option<OffsetAndEpoch>, String)> {
    let mut found = Vec::new();
    let topics = world.metadata().into_iter().flat_map(|image| image.topics.keys());
    for partition in topics.flat_map(|topic| world.partitions(topic)) {
        let Some(registration) = world.metadata().and_then(|image| image.partition(&partition)) else { continue };
        let log = |id: i32| world.brokers.get(&id).and_then(|broker| broker.log(&partition));
        let Some(leader) = log(registration.leader) else { continue };
        let end = |id: i32| log(id).map_or(0, Log::end_offset);
        let copied = registration.isr.iter().map(|id| end(*id)).min().unwrap_or(0);
        let tail = leader
            .batches(copied, leader.end_offset())
            .filter(|batch| !batch.is_history())
            .flat_map(|batch| batch.iter().map(|(offset, _)| (batch.leader_epoch, offset)));
        for (epoch, offset) in tail.filter(|(_, offset)| *offset >= copied) {
            let position = OffsetAndEpoch { epoch, offset };
            if world.ledger.fate(&partition, position).acknowledged {
                let without: Vec<i32> = registration.isr.iter().copied().filter(|id| end(*id) <= offset).collect();
                found.push((partition.clone(), Some(position), format!("acked, not on {}", format_sorted_ids(&without))));
            }
        }
    }
    found
}

fn record_at(log: &Log, position: OffsetAndEpoch) -> Option<Record> {
    let batch = log.batches(position.offset, position.offset + 1).find(|batch| batch.leader_epoch == position.epoch)?;
    batch.record_at(position.offset)?.ok()
}

fn describe_group(world: &World, group: &Rc<str>) -> Vec<String> {
    // Before 4.0, Kafka describes an unknown group as dead (KIP-1043).
    let is_before_4 = world.created.as_ref().is_some_and(|cluster| !cluster.profile.has_consumer_protocol());
    let unknown = || if is_before_4 { vec!["Dead protocol=".into(), "committed".into()] } else { vec!["GROUP_ID_NOT_FOUND".into()] };
    if !world.metadata().is_some_and(|image| image.topics.contains_key(OFFSETS_TOPIC)) {
        return unknown(); // No group can exist before the offsets topic does.
    }
    let Some(broker) = world.coordinator(group).and_then(|id| world.brokers.get(&id)) else {
        return vec!["COORDINATOR_NOT_AVAILABLE".into()];
    };
    if let Some(lines) = describe_share_group(world, group) {
        return lines;
    }
    let Some(g) = broker.groups.describe(group) else { return unknown() };
    let mut lines = vec![format!("{} protocol={}", g.state.name(), g.protocol)];
    for member in &g.members {
        lines.push(member_line(&member.client_id, &member.assignment));
    }
    let committed: Vec<String> = g.committed.iter().map(|(p, o)| format!("{p}@{}", o.offset)).collect();
    lines.push(format!("committed {}", committed.join(" ")).trim_end().to_string());
    lines
}

/// A share group's members, and the start offsets that share coordinators have written.
fn describe_share_group(world: &World, group: &Rc<str>) -> Option<Vec<String>> {
    let known = world.share_group(group)?;
    let mut lines = vec![if known.members().is_empty() { "Empty share" } else { "Stable share" }.to_string()];
    let mut members: Vec<String> = known.members().values().map(|member| member_line(&member.client_id, &member.assignment)).collect();
    members.sort();
    lines.extend(members);
    let states =
        world.brokers.values().filter(|broker| world.is_up(NodeId(broker.id))).flat_map(|broker| broker.share.coordinator.states(group));
    let started = states.filter(|(_, state)| state.start_offset >= 0);
    let mut starts: Vec<(&TopicPartition, i64)> = started.map(|(key, state)| (&key.partition, state.start_offset)).collect();
    starts.sort();
    let starts: Vec<String> = starts.into_iter().map(|(partition, offset)| format!("{partition}@{offset}")).collect();
    lines.push(format!("start {}", starts.join(" ")).trim_end().to_string());
    Some(lines)
}

fn member_line(client: &str, assigned: &[TopicPartition]) -> String {
    let mut assigned = assigned.to_vec();
    assigned.sort();
    let names: Vec<String> = assigned.iter().map(TopicPartition::to_string).collect();
    format!("{client} {}", names.join(",")).trim_end().to_string()
}

/// The record at an offset of the leader's log, if a stock client sent it. Simulated consumers do not decode such records.
fn external_record_at(cluster: &Cluster, partition: &TopicPartition, offset: i64) -> Option<Result<Record, RecordsUnavailable>> {
    let leader = cluster.metadata()?.partition(partition)?.leader;
    let batch = cluster.brokers.get(&leader)?.log(partition)?.batches(offset, offset + 1).next()?;
    if let BatchRecords::Raw(_) = batch.records { batch.record_at(offset) } else { None }
}

/// The output of `read`: the records that a consumer has received since the previous `read`.
pub(super) fn take_read_output(cluster: &mut Cluster, node: NodeId) -> Vec<String> {
    let (mut records, raised) = match cluster.clients.get_mut(&node) {
        Some(ClientNode::Consumer(consumer)) => (consumer.client.take_records(), consumer.client.take_errors()),
        Some(ClientNode::Share(share)) => share.client.take_records_and_errors(),
        _ => return Vec::new(),
    };
    records.sort_by(|a, b| (&a.partition, a.offset).cmp(&(&b.partition, b.offset)));
    let note = |r: &ConsumedRecord| match r.deliveries {
        1 if cluster.consumer(node).is_some() => " (again)".repeat(r.repeats),
        1 => String::new(),
        deliveries => format!(" ({deliveries})"),
    };
    let content = |r: &ConsumedRecord| match external_record_at(cluster, &r.partition, r.offset) {
        Some(sent) => sent.map_or_else(|_| "?".into(), |record| format_key_value(&record)),
        None => format_key_value(&r.record),
    };
    let mut lines: Vec<String> = records.iter().map(|r| format!("{}@{} {}{}", r.partition, r.offset, content(r), note(r))).collect();
    let mut errors = Vec::new();
    for error in raised {
        if !errors.contains(&error) {
            errors.push(error);
        }
    }
    if lines.is_empty() && errors.is_empty() {
        lines.push("nothing".into());
    }
    lines.extend(errors.iter().map(Exception::to_string));
    lines
}

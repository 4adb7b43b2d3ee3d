//! Parses the output of `kafka-dump-log.sh --cluster-metadata-decoder`: one line per batch, and one line per record with its fields as
//! JSON.

use super::record::{BrokerChange, DecodedRecord, Resource, Uuid, decode_fencing, decode_leader, decode_recovery_state, directory_id};
use super::source::{DamageKind, MetadataEntry};
use crate::kafka::metadata::BrokerRegistration;
use crate::kafka::metadata::registration::{PartitionChange, PartitionRegistration};
use crate::kafka::record::DirectoryId;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::Value;
use std::rc::Rc;

const BATCH_PREFIX: &str = "baseOffset: ";
const PAYLOAD_PREFIX: &str = "payload: {";
/// The maximum number of placeholder entries per batch. Placeholders stand in for records that the dump omits. Real batches are smaller;
/// the limit keeps a corrupt offset from exhausting memory.
const MAX_UNPRINTED_RECORDS: i64 = 100_000;

/// Parses the batch at the start of `text` into `entries`. Returns its size in bytes, or `None` if no batch is left.
pub(super) fn read_batch(text: &str, entries: &mut Vec<MetadataEntry>) -> Result<Option<usize>, DamageKind> {
    let (mut size, mut open) = (0, None);
    for line in text.split_inclusive('\n') {
        // Skip unrecognized lines: the tool prints other lines around the batches, the user may have copied a shell prompt, and
        // `tail` may begin within a batch.
        if line.starts_with(BATCH_PREFIX) {
            if open.is_some() {
                break;
            }
            if line.contains(" isvalid: false") {
                return Err(DamageKind::Checksum);
            }
            open = Some((
                line,
                number_after(line, BATCH_PREFIX).ok_or(DamageKind::NoBatch)?,
                number_after(line, " CreateTime: ").unwrap_or(0),
            ));
        } else if line.starts_with("Found ") && line.contains(" invalid bytes at the end of ") {
            if open.is_some() {
                break;
            }
            return Err(DamageKind::CutOff);
        } else if let (Some(record), Some((_, base_offset, time))) = (record_line(line), open) {
            // With `--skip-record-metadata`, records have neither an offset nor a time.
            let offset = number_after(record, " offset: ").unwrap_or(base_offset + entries.len() as i64);
            let time = number_after(record, " CreateTime: ").unwrap_or(time);
            if !line.ends_with('\n') && !record.trim_end().ends_with(['}', ')']) {
                return Err(DamageKind::CutOff);
            }
            entries.push(MetadataEntry { offset, time, batch: base_offset, record: parse_record_line(record) });
        }
        size += line.len();
    }
    let Some((header, batch, time)) = open else { return Ok(None) };
    // The tool omits control records with `--skip-record-metadata`, and all records without `--cluster-metadata-decoder`. A filter such as
    // `grep -v NO_OP` removes others. The last batch may just be cut off.
    if entries.is_empty() || text[size..].starts_with(BATCH_PREFIX) {
        let record = if header.contains(" isControl: true") { DecodedRecord::Control } else { DecodedRecord::Unknown };
        let last = number_after(header, " lastOffset: ").unwrap_or(batch).min(batch.saturating_add(MAX_UNPRINTED_RECORDS));
        let is_omitted = |offset: &i64| entries.binary_search_by_key(offset, |entry| entry.offset).is_err();
        let omitted: Vec<i64> = (batch..=last).filter(is_omitted).collect();
        entries.extend(omitted.into_iter().map(|offset| MetadataEntry { offset, time, batch, record: record.clone() }));
        entries.sort_by_cached_key(|entry| entry.offset);
    }
    Ok(Some(size))
}

/// Returns a record line without its leading `|`, or `None` for any other line. Kafka 2.8 omits the `|` when it prints only the payload.
fn record_line(line: &str) -> Option<&str> {
    line.strip_prefix('|').or_else(|| line.trim_start().starts_with(PAYLOAD_PREFIX).then_some(line))
}

/// Whether the text contains record lines, as the output of `grep` on a dump does.
pub(super) fn has_records(text: &str) -> bool {
    text.lines().any(|line| line.contains(PAYLOAD_PREFIX) && line.contains("_RECORD\""))
}

/// Parses the number that follows `name` in the line.
pub(super) fn number_after(line: &str, name: &str) -> Option<i64> {
    let rest = &line[line.find(name)? + name.len()..];
    let end = rest.find(|c: char| !c.is_ascii_digit() && c != '-').unwrap_or(rest.len());
    rest[..end].parse().ok()
}

fn parse_record_line(line: &str) -> DecodedRecord {
    let Some((before, json)) = line.find('{').map(|at| line.split_at(at)) else {
        // Older versions print only the type of a control record. A record that the tool could not decode has no fields either.
        return if line.contains(" controlType: ") { DecodedRecord::Other } else { DecodedRecord::Unknown };
    };
    let value: Value = serde_json::from_str(json.trim_end()).unwrap_or_default();
    let known = match before.split_whitespace().last().unwrap_or_default().trim_end_matches(':') {
        "payload" => parse_payload(&value),
        "LeaderChange" => {
            let voters = value["voters"].as_array().into_iter().flatten().filter_map(|voter| int(voter, "voterId")).collect();
            int(&value, "leaderId").map(|leader| DecodedRecord::LeaderChange { leader, voters })
        }
        "SnapshotHeader" => value["lastContainedLogTimestamp"].as_i64().map(|last_time| DecodedRecord::SnapshotHeader { last_time }),
        "SnapshotFooter" => Some(DecodedRecord::SnapshotFooter),
        _ => Some(DecodedRecord::Other),
    };
    known.unwrap_or(DecodedRecord::Unknown)
}

/// Converts a record's JSON payload. The dump omits fields that have their default value.
fn parse_payload(record: &Value) -> Option<DecodedRecord> {
    let data = &record["data"];
    let topic = || uuid(&data["topicId"]);
    Some(match record["type"].as_str()? {
        "REGISTER_BROKER_RECORD" => DecodedRecord::RegisterBroker {
            broker: int(data, "brokerId")?,
            registration: BrokerRegistration {
                incarnation: directory_id(uuid(&data["incarnationId"])?).0,
                epoch: data["brokerEpoch"].as_i64()?,
                rack: data["rack"].as_str().map(Rc::from),
                fenced: data["fenced"].as_bool().unwrap_or(true),
                in_controlled_shutdown: data["inControlledShutdown"].as_bool().unwrap_or(false),
                directories: uuids(&data["logDirs"]).unwrap_or_default().into(),
            },
        },
        "UNREGISTER_BROKER_RECORD" => DecodedRecord::UnregisterBroker { broker: int(data, "brokerId")? },
        kind @ ("FENCE_BROKER_RECORD" | "UNFENCE_BROKER_RECORD") => {
            let fenced = Some(kind.starts_with('F'));
            DecodedRecord::BrokerChange(BrokerChange { broker: int(data, "id")?, fenced, ..BrokerChange::default() })
        }
        "BROKER_REGISTRATION_CHANGE_RECORD" => DecodedRecord::BrokerChange(BrokerChange {
            broker: int(data, "brokerId")?,
            fenced: data["fenced"].as_i64().and_then(decode_fencing),
            in_controlled_shutdown: data["inControlledShutdown"].as_i64().is_some_and(|value| value > 0),
            directories: uuids(&data["logDirs"]).map(Rc::from),
        }),
        "TOPIC_RECORD" => DecodedRecord::Topic { id: topic()?, name: text(data, "name")? },
        "REMOVE_TOPIC_RECORD" => DecodedRecord::RemoveTopic { id: topic()? },
        "PARTITION_RECORD" => DecodedRecord::Partition {
            topic: topic()?,
            partition: int(data, "partitionId")?,
            registration: Box::new(PartitionRegistration {
                replicas: ids(data, "replicas")?,
                directories: uuids(&data["directories"]).unwrap_or_default(),
                isr: ids(data, "isr")?,
                elr: ids(data, "eligibleLeaderReplicas").unwrap_or_default(),
                last_known_elr: ids(data, "lastKnownElr").unwrap_or_default(),
                adding_replicas: ids(data, "addingReplicas").unwrap_or_default(),
                removing_replicas: ids(data, "removingReplicas").unwrap_or_default(),
                leader: int(data, "leader")?,
                leader_epoch: int(data, "leaderEpoch")?,
                partition_epoch: int(data, "partitionEpoch")?,
                leader_recovery_state: data["leaderRecoveryState"].as_i64().and_then(decode_recovery_state).unwrap_or_default(),
            }),
        },
        "PARTITION_CHANGE_RECORD" => DecodedRecord::PartitionChange {
            topic: topic()?,
            partition: int(data, "partitionId")?,
            change: Box::new(PartitionChange {
                replicas: ids(data, "replicas"),
                directories: uuids(&data["directories"]),
                isr: ids(data, "isr"),
                elr: ids(data, "eligibleLeaderReplicas"),
                last_known_elr: ids(data, "lastKnownElr"),
                adding_replicas: ids(data, "addingReplicas"),
                removing_replicas: ids(data, "removingReplicas"),
                leader: data["leader"].as_i64().and_then(decode_leader),
                leader_recovery_state: data["leaderRecoveryState"].as_i64().and_then(decode_recovery_state),
            }),
        },
        "CONFIG_RECORD" => DecodedRecord::Config {
            resource: Resource::new(data["resourceType"].as_i64()?, data["resourceName"].as_str()?),
            name: text(data, "name")?,
            value: data["value"].as_str().map(Rc::from),
        },
        "FEATURE_LEVEL_RECORD" => DecodedRecord::Feature { name: text(data, "name")?, level: int(data, "featureLevel")?.try_into().ok()? },
        "CLEAR_ELR_RECORD" => DecodedRecord::ClearElr { topic: text(data, "topicName").filter(|topic| !topic.is_empty()) },
        "NO_OP_RECORD" => DecodedRecord::NoOp,
        "BEGIN_TRANSACTION_RECORD" => DecodedRecord::BeginTransaction,
        "END_TRANSACTION_RECORD" => DecodedRecord::EndTransaction,
        "ABORT_TRANSACTION_RECORD" => DecodedRecord::AbortTransaction,
        kind if IGNORED_RECORD_TYPES.contains(&kind) => DecodedRecord::Other,
        _ => return None,
    })
}

const IGNORED_RECORD_TYPES: &[&str] = &[
    "PRODUCER_IDS_RECORD",
    "REGISTER_CONTROLLER_RECORD",
    "UNREGISTER_CONTROLLER_RECORD",
    "CLIENT_QUOTA_RECORD",
    "ACCESS_CONTROL_ENTRY_RECORD",
    "REMOVE_ACCESS_CONTROL_ENTRY_RECORD",
    "USER_SCRAM_CREDENTIAL_RECORD",
    "REMOVE_USER_SCRAM_CREDENTIAL_RECORD",
    "DELEGATION_TOKEN_RECORD",
    "REMOVE_DELEGATION_TOKEN_RECORD",
    "ZK_MIGRATION_STATE_RECORD",
];

fn int(data: &Value, name: &str) -> Option<i32> {
    data[name].as_i64()?.try_into().ok()
}

fn text(data: &Value, name: &str) -> Option<Rc<str>> {
    data[name].as_str().map(Rc::from)
}

fn ids(data: &Value, name: &str) -> Option<Vec<i32>> {
    data[name].as_array()?.iter().map(|id| id.as_i64()?.try_into().ok()).collect()
}

/// Parses a UUID, which Kafka prints in URL-safe base64.
fn uuid(value: &Value) -> Option<Uuid> {
    let bytes = URL_SAFE_NO_PAD.decode(value.as_str()?).ok()?;
    bytes.try_into().ok().map(Uuid::from_be_bytes)
}

fn uuids(value: &Value) -> Option<Vec<DirectoryId>> {
    value.as_array()?.iter().map(|id| uuid(id).map(directory_id)).collect()
}

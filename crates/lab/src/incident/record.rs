//! Decodes the metadata records about brokers, topics and partitions, using the schemas of Kafka 3.0 to 4.4.
//!
//! A newer version of a known record is decoded with the latest known schema. The record counts as unknown if bytes are left over. That is
//! rare, because Kafka has nearly always added new fields as tagged fields, which can be skipped.

use crate::kafka::metadata::BrokerRegistration;
use crate::kafka::metadata::registration::{LeaderRecoveryState, PartitionChange, PartitionRegistration};
use crate::kafka::record::DirectoryId;
use crate::kafka::record::format::FieldReader;
use std::rc::Rc;

/// The id of a topic.
pub(crate) type Uuid = u128;

/// A decoded metadata record, independent of its schema version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DecodedRecord {
    RegisterBroker {
        broker: i32,
        registration: BrokerRegistration,
    },
    UnregisterBroker {
        broker: i32,
    },
    /// BrokerRegistrationChangeRecord, and the older FenceBrokerRecord and UnfenceBrokerRecord.
    BrokerChange(BrokerChange),
    Topic {
        id: Uuid,
        name: Rc<str>,
    },
    RemoveTopic {
        id: Uuid,
    },
    Partition {
        topic: Uuid,
        partition: i32,
        registration: Box<PartitionRegistration>,
    },
    PartitionChange {
        topic: Uuid,
        partition: i32,
        change: Box<PartitionChange>,
    },
    /// ConfigRecord; `None` removes the value.
    Config {
        resource: Resource,
        name: Rc<str>,
        value: Option<Rc<str>>,
    },
    /// FeatureLevelRecord.
    Feature {
        name: Rc<str>,
        level: i16,
    },
    /// ClearElrRecord; `None` means all topics.
    ClearElr {
        topic: Option<Rc<str>>,
    },
    /// The quorum elected a new leader, which becomes the active controller.
    LeaderChange {
        leader: i32,
        voters: Vec<i32>,
    },
    BeginTransaction,
    EndTransaction,
    AbortTransaction,
    /// The first record of a snapshot, with the timestamp of the last log record that the snapshot covers.
    SnapshotHeader {
        last_time: i64,
    },
    SnapshotFooter,
    /// A control record that the dump doesn't print.
    Control,
    /// NoOpRecord, which an idle controller writes every `metadata.max.idle.interval.ms`.
    NoOp,
    /// A known record type that does not affect brokers, topics or partitions.
    Other,
    /// A record that is damaged or comes from a newer Kafka version.
    Unknown,
}

/// A change to a broker's registration. Fields that are `None` stay unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct BrokerChange {
    pub(crate) broker: i32,
    pub(crate) fenced: Option<bool>,
    /// Whether the broker starts a controlled shutdown. `false` means no change: only a new registration clears the flag.
    pub(crate) in_controlled_shutdown: bool,
    pub(crate) directories: Option<Rc<[DirectoryId]>>,
}

/// The resource that a ConfigRecord applies to: the relevant subset of ConfigResource.Type.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Resource {
    Topic(Rc<str>),
    /// The broker with this id, or the cluster-wide broker default if `None`.
    Broker(Option<i32>),
    Other,
}

impl Resource {
    pub(super) fn new(kind: i64, name: &str) -> Resource {
        match kind {
            2 => Resource::Topic(name.into()),
            4 if name.is_empty() => Resource::Broker(None),
            4 => name.parse().map_or(Resource::Other, |id| Resource::Broker(Some(id))),
            _ => Resource::Other,
        }
    }
}

/// Folds a UUID into the simulation's 64-bit directory id. Kafka's reserved ids (unassigned, lost, migrating) keep their values.
pub(super) fn directory_id(uuid: Uuid) -> DirectoryId {
    DirectoryId((uuid >> 64) as u64 ^ uuid as u64)
}

/// Decodes a control record. Its key holds the type (ControlRecordType).
pub(super) fn decode_control(key: &[u8], value: &[u8]) -> Option<DecodedRecord> {
    let (mut key, mut value) = (FieldReader(key), FieldReader(value));
    key.int16()?;
    Some(match key.int16()? {
        2 => {
            let (version, leader) = (value.int16()?, value.int32()?);
            let voters = value.list(|voter| {
                let id = voter.int32()?;
                // KIP-853 has added the voter's directory.
                if version > 0 {
                    voter.uuid()?;
                }
                voter.tagged_fields(|_, _| Some(())).map(|()| id)
            });
            DecodedRecord::LeaderChange { leader, voters: voters.unwrap_or_default() }
        }
        3 => {
            value.int16()?;
            DecodedRecord::SnapshotHeader { last_time: value.int64()? }
        }
        4 => DecodedRecord::SnapshotFooter,
        _ => DecodedRecord::Other,
    })
}

/// Decodes the value of a metadata record: frame version, record type, record version, then the fields (MetadataRecordSerde).
pub(super) fn decode(value: &[u8]) -> Option<DecodedRecord> {
    let fields = &mut FieldReader(value);
    let (frame, kind, version) = (fields.unsigned_varint()?, fields.unsigned_varint()?, fields.unsigned_varint()?);
    if frame != 1 {
        return None;
    }
    let record = match kind {
        0 => return register_broker(fields, version),
        1 => {
            let broker = fields.int32()?;
            fields.int64()?;
            DecodedRecord::UnregisterBroker { broker }
        }
        2 => DecodedRecord::Topic { name: fields.string()?.into(), id: fields.uuid()? },
        3 => return partition(fields, version),
        4 => {
            let kind = fields.int8()?;
            let resource = Resource::new(kind.into(), fields.string()?);
            DecodedRecord::Config { resource, name: fields.string()?.into(), value: fields.nullable_string()?.map(Rc::from) }
        }
        5 => return partition_change(fields),
        7 | 8 => {
            let broker = fields.int32()?;
            fields.int64()?;
            DecodedRecord::BrokerChange(BrokerChange { broker, fenced: Some(kind == 7), ..BrokerChange::default() })
        }
        9 => DecodedRecord::RemoveTopic { id: fields.uuid()? },
        12 => DecodedRecord::Feature { name: fields.string()?.into(), level: fields.int16()? },
        17 => return broker_change(fields),
        20 => DecodedRecord::NoOp,
        23 => return Some(DecodedRecord::BeginTransaction),
        24 => return Some(DecodedRecord::EndTransaction),
        25 => return Some(DecodedRecord::AbortTransaction),
        28 => DecodedRecord::ClearElr { topic: Some(fields.string()?).filter(|topic| !topic.is_empty()).map(Rc::from) },
        // Delegation tokens, SCRAM credentials, quotas, producer ids, ACLs, ZooKeeper migration and controller registrations.
        10 | 11 | 14 | 15 | 18 | 19 | 21 | 22 | 26 | 27 | 29 => return Some(DecodedRecord::Other),
        _ => return None,
    };
    fields.tagged_fields(|_, _| Some(()))?;
    if_fully_consumed(fields, record)
}

fn if_fully_consumed(fields: &FieldReader, record: DecodedRecord) -> Option<DecodedRecord> {
    fields.0.is_empty().then_some(record)
}

fn register_broker(fields: &mut FieldReader, version: u64) -> Option<DecodedRecord> {
    let broker = fields.int32()?;
    if version >= 2 {
        fields.boolean()?; // Whether the broker is migrating from ZooKeeper.
    }
    let (incarnation, epoch) = (fields.uuid()?, fields.int64()?);
    fields.list(|endpoint| {
        endpoint.string()?;
        endpoint.string()?;
        endpoint.take(4)?;
        endpoint.tagged_fields(|_, _| Some(()))
    })?;
    fields.list(|feature| {
        feature.string()?;
        feature.take(4)?;
        feature.tagged_fields(|_, _| Some(()))
    })?;
    let rack = fields.nullable_string()?.map(Rc::from);
    let fenced = fields.boolean()?;
    let in_controlled_shutdown = version >= 1 && fields.boolean()?;
    let mut directories = Vec::new();
    fields.tagged_fields(|tag, field| {
        if tag == 0 {
            directories = uuids(field)?;
        }
        Some(())
    })?;
    let registration = BrokerRegistration {
        incarnation: directory_id(incarnation).0,
        epoch,
        rack,
        fenced,
        in_controlled_shutdown,
        directories: directories.into(),
    };
    if_fully_consumed(fields, DecodedRecord::RegisterBroker { broker, registration })
}

fn broker_change(fields: &mut FieldReader) -> Option<DecodedRecord> {
    let mut change = BrokerChange { broker: fields.int32()?, ..BrokerChange::default() };
    fields.int64()?;
    fields.tagged_fields(|tag, field| {
        match tag {
            0 => change.fenced = decode_fencing(field.int8()?.into()),
            1 => change.in_controlled_shutdown = field.int8()? > 0,
            2 => change.directories = Some(uuids(field)?.into()),
            _ => {}
        }
        Some(())
    })?;
    if_fully_consumed(fields, DecodedRecord::BrokerChange(change))
}

/// Decodes a BrokerRegistrationFencingChange. `None` means no change.
pub(super) fn decode_fencing(value: i64) -> Option<bool> {
    (value != 0).then_some(value > 0)
}

fn partition(fields: &mut FieldReader, version: u64) -> Option<DecodedRecord> {
    let (partition, topic) = (fields.int32()?, fields.uuid()?);
    let mut registration = PartitionRegistration {
        replicas: ids(fields)?,
        isr: ids(fields)?,
        removing_replicas: ids(fields)?,
        adding_replicas: ids(fields)?,
        leader: fields.int32()?,
        leader_epoch: fields.int32()?,
        partition_epoch: fields.int32()?,
        ..PartitionRegistration::default()
    };
    if version >= 1 {
        registration.directories = uuids(fields)?;
    }
    fields.tagged_fields(|tag, field| {
        match tag {
            0 => registration.leader_recovery_state = decode_recovery_state(field.int8()?.into()).unwrap_or_default(),
            1 => registration.elr = ids(field)?,
            2 => registration.last_known_elr = ids(field)?,
            _ => {}
        }
        Some(())
    })?;
    if_fully_consumed(fields, DecodedRecord::Partition { topic, partition, registration: Box::new(registration) })
}

fn partition_change(fields: &mut FieldReader) -> Option<DecodedRecord> {
    let (partition, topic) = (fields.int32()?, fields.uuid()?);
    let mut change = PartitionChange::default();
    fields.tagged_fields(|tag, field| {
        match tag {
            0 => change.isr = Some(ids(field)?),
            1 => change.leader = decode_leader(field.int32()?.into()),
            2 => change.replicas = Some(ids(field)?),
            3 => change.removing_replicas = Some(ids(field)?),
            4 => change.adding_replicas = Some(ids(field)?),
            5 => change.leader_recovery_state = decode_recovery_state(field.int8()?.into()),
            6 => change.elr = Some(ids(field)?),
            7 => change.last_known_elr = Some(ids(field)?),
            8 => change.directories = Some(uuids(field)?),
            _ => {}
        }
        Some(())
    })?;
    if_fully_consumed(fields, DecodedRecord::PartitionChange { topic, partition, change: Box::new(change) })
}

/// Decodes the leader of a partition change. -2 means no change (PartitionRegistration.NO_LEADER_CHANGE).
pub(super) fn decode_leader(value: i64) -> Option<i32> {
    i32::try_from(value).ok().filter(|leader| *leader != -2)
}

/// Decodes a LeaderRecoveryState. -1 means no change.
pub(super) fn decode_recovery_state(value: i64) -> Option<LeaderRecoveryState> {
    match value {
        0 => Some(LeaderRecoveryState::Recovered),
        1 => Some(LeaderRecoveryState::Recovering),
        _ => None,
    }
}

fn ids(fields: &mut FieldReader) -> Option<Vec<i32>> {
    fields.list(FieldReader::int32)
}

fn uuids(fields: &mut FieldReader) -> Option<Vec<DirectoryId>> {
    fields.list(|field| field.uuid().map(directory_id))
}

//! Encodes and decodes the subscriptions and assignments that members of a classic consumer group exchange through their coordinator
//! (`ConsumerProtocol`).
//!
//! The coordinator treats them as opaque bytes, so that clients can use their own assignors.

use crate::record::coordinator::OpaqueBytes;
use crate::record::format::FieldReader;
use crate::record::{Topic, TopicPartition};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The protocol type of consumer groups. Other protocol types, such as Kafka Connect's, define their own byte formats.
pub const CONSUMER_PROTOCOL_TYPE: &str = "consumer";

/// The latest supported version of the format. When decoding a newer version, unknown fields are ignored.
const VERSION: i16 = 3;

/// The data that a joining member sends for one assignor (`ConsumerPartitionAssignor.Subscription`).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Subscription {
    pub topics: Vec<Topic>,
    /// The partitions that the member still owns. Cooperative assignors need them.
    pub owned: Vec<TopicPartition>,
    /// The generation in which the member was assigned `owned`, or -1.
    pub generation: i32,
    pub rack: Option<Rc<str>>,
}

impl Subscription {
    /// Encodes the subscription. `user_data` is opaque data for the assignor.
    pub fn encode(&self, user_data: Option<&[u8]>) -> OpaqueBytes {
        let (mut topics, mut owned) = (self.topics.clone(), self.owned.clone());
        topics.sort();
        owned.sort();
        let mut bytes = VERSION.to_be_bytes().to_vec();
        put_count(topics.len(), &mut bytes);
        topics.iter().for_each(|topic| put_text(topic, &mut bytes));
        put_user_data(user_data, &mut bytes);
        put_partitions(&owned, &mut bytes);
        bytes.extend(self.generation.to_be_bytes());
        match &self.rack {
            Some(rack) => put_text(rack, &mut bytes),
            None => bytes.extend((-1_i16).to_be_bytes()),
        }
        bytes.into()
    }

    /// Decodes a subscription of any version, and also returns its user data. Topic names that are in `known` are shared instead of
    /// allocated again.
    pub fn decode<'a>(bytes: &'a [u8], known: &[Topic]) -> Option<(Subscription, &'a [u8])> {
        let mut fields = FieldReader(bytes);
        let version = fields.int16().filter(|version| *version >= 0)?;
        let topics = list(&mut fields, |fields| text(fields)?.map(|name| intern_topic(name, known)))?;
        let user_data = user_data(&mut fields)?;
        let owned = if version >= 1 { read_partitions(&mut fields, known)? } else { Vec::new() };
        let generation = if version >= 2 { fields.int32()? } else { -1 };
        let rack = if version >= 3 { text(&mut fields)?.map(Rc::from) } else { None };
        Some((Subscription { topics, owned, generation, rack }, user_data))
    }
}

/// Encodes a member's assignment, in the same version as its encoded `subscription`.
pub fn encode_assignment(assigned: &[TopicPartition], subscription: &[u8]) -> OpaqueBytes {
    let version = version_of(subscription).unwrap_or(VERSION);
    let mut bytes = version.to_be_bytes().to_vec();
    put_partitions(assigned, &mut bytes);
    put_user_data(None, &mut bytes);
    bytes.into()
}

/// Decodes an assignment, and also returns its user data. Empty input is an empty assignment.
pub fn decode_assignment<'a>(bytes: &'a [u8], known: &[Topic]) -> Option<(Vec<TopicPartition>, &'a [u8])> {
    if bytes.is_empty() {
        return Some((Vec::new(), bytes));
    }
    let mut fields = FieldReader(bytes);
    fields.int16().filter(|version| *version >= 0)?;
    Some((read_partitions(&mut fields, known)?, user_data(&mut fields)?))
}

fn version_of(bytes: &[u8]) -> Option<i16> {
    FieldReader(bytes).int16().map(|version| version.clamp(0, VERSION))
}

/// Encodes partitions, grouped by topic.
pub(crate) fn put_partitions(partitions: &[TopicPartition], bytes: &mut Vec<u8>) {
    let mut by_topic: Vec<(&Topic, Vec<i32>)> = Vec::new();
    for TopicPartition { topic, partition } in partitions {
        match by_topic.iter_mut().find(|(known, _)| *known == topic) {
            Some((_, list)) => list.push(*partition),
            None => by_topic.push((topic, vec![*partition])),
        }
    }
    put_count(by_topic.len(), bytes);
    for (topic, list) in by_topic {
        put_text(topic, bytes);
        put_count(list.len(), bytes);
        list.iter().for_each(|partition| bytes.extend(partition.to_be_bytes()));
    }
}

/// Decodes partitions written by [`put_partitions`].
pub(crate) fn read_partitions(fields: &mut FieldReader, known: &[Topic]) -> Option<Vec<TopicPartition>> {
    let by_topic = list(fields, |fields| {
        let topic = intern_topic(text(fields)??, known);
        list(fields, |fields| Some(TopicPartition::new(&topic, fields.int32()?)))
    })?;
    Some(by_topic.into_iter().flatten().collect())
}

fn put_count(count: usize, bytes: &mut Vec<u8>) {
    bytes.extend(i32::try_from(count).unwrap_or(i32::MAX).to_be_bytes());
}

fn put_text(text: &str, bytes: &mut Vec<u8>) {
    bytes.extend(i16::try_from(text.len()).unwrap_or(i16::MAX).to_be_bytes());
    bytes.extend(text.as_bytes().iter().take(i16::MAX as usize));
}

fn put_user_data(user_data: Option<&[u8]>, bytes: &mut Vec<u8>) {
    match user_data {
        Some(user_data) => {
            put_count(user_data.len(), bytes);
            bytes.extend(user_data);
        }
        None => bytes.extend((-1_i32).to_be_bytes()),
    }
}

#[allow(clippy::option_option)] // The outer `None` is invalid input, the inner one a null string.
fn text<'a>(fields: &mut FieldReader<'a>) -> Option<Option<&'a str>> {
    match usize::try_from(fields.int16()?) {
        Ok(length) => std::str::from_utf8(fields.take(length)?).ok().map(Some),
        Err(_) => Some(None),
    }
}

fn user_data<'a>(fields: &mut FieldReader<'a>) -> Option<&'a [u8]> {
    match usize::try_from(fields.int32()?) {
        Ok(length) => fields.take(length),
        Err(_) => Some(&[]),
    }
}

/// Reads an array. Every item consumes bytes, so a corrupt count fails at the end of the input.
fn list<'a, T>(fields: &mut FieldReader<'a>, mut item: impl FnMut(&mut FieldReader<'a>) -> Option<T>) -> Option<Vec<T>> {
    (0..fields.int32()?).map(|_| item(fields)).collect()
}

fn intern_topic(name: &str, known: &[Topic]) -> Topic {
    known.iter().find(|topic| ***topic == *name).cloned().unwrap_or_else(|| name.into())
}

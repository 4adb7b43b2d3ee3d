//! What the members of a classic consumer group tell each other through their coordinator: subscriptions and assignments (ConsumerProtocol).
//!
//! The coordinator passes them on as bytes, so that clients can bring assignors of their own.

use crate::record::coordinator::Opaque;
use crate::record::format::Fields;
use crate::record::{Topic, TopicPartition};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The protocol type of consumer groups. What others put into the bytes is their own affair, for instance Kafka Connect's.
pub const CONSUMER: &str = "consumer";

/// The latest version. Of later ones readers take what they know.
const VERSION: i16 = 3;

/// What a joining member says about itself to one assignor (ConsumerPartitionAssignor.Subscription).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Subscription {
    pub topics: Vec<Topic>,
    /// The partitions it still owns; cooperative assignors need them.
    pub owned: Vec<TopicPartition>,
    /// The generation in which it got them, or -1.
    pub generation: i32,
    pub rack: Option<Rc<str>>,
}

impl Subscription {
    /// `user_data` is for the assignor alone.
    pub fn encode(&self, user_data: Option<&[u8]>) -> Opaque {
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

    /// Reads any version, and returns the user data as well. Names that are `known` are shared.
    pub fn decode<'a>(bytes: &'a [u8], known: &[Topic]) -> Option<(Subscription, &'a [u8])> {
        let mut fields = Fields(bytes);
        let version = fields.int16().filter(|version| *version >= 0)?;
        let topics = list(&mut fields, |fields| text(fields)?.map(|name| shared(name, known)))?;
        let user_data = user_data(&mut fields)?;
        let owned = if version >= 1 { partitions(&mut fields, known)? } else { Vec::new() };
        let generation = if version >= 2 { fields.int32()? } else { -1 };
        let rack = if version >= 3 { text(&mut fields)?.map(Rc::from) } else { None };
        Some((Subscription { topics, owned, generation, rack }, user_data))
    }
}

/// What a member gets to read, in the version of its subscription.
pub fn encode_assignment(assigned: &[TopicPartition], subscription: &[u8]) -> Opaque {
    let version = version_of(subscription).unwrap_or(VERSION);
    let mut bytes = version.to_be_bytes().to_vec();
    put_partitions(assigned, &mut bytes);
    put_user_data(None, &mut bytes);
    bytes.into()
}

/// Reads an assignment, and returns the user data as well. A member that got no bytes has nothing to read.
pub fn decode_assignment<'a>(bytes: &'a [u8], known: &[Topic]) -> Option<(Vec<TopicPartition>, &'a [u8])> {
    if bytes.is_empty() {
        return Some((Vec::new(), bytes));
    }
    let mut fields = Fields(bytes);
    fields.int16().filter(|version| *version >= 0)?;
    Some((partitions(&mut fields, known)?, user_data(&mut fields)?))
}

fn version_of(bytes: &[u8]) -> Option<i16> {
    Fields(bytes).int16().map(|version| version.clamp(0, VERSION))
}

/// Appends partitions by topic, each topic once.
pub fn put_partitions(partitions: &[TopicPartition], bytes: &mut Vec<u8>) {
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

/// Reads what [`put_partitions`] has written.
pub fn partitions(fields: &mut Fields, known: &[Topic]) -> Option<Vec<TopicPartition>> {
    let by_topic = list(fields, |fields| {
        let topic = shared(text(fields)??, known);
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

#[allow(clippy::option_option)] // The bytes end too early, or the text is null.
fn text<'a>(fields: &mut Fields<'a>) -> Option<Option<&'a str>> {
    match usize::try_from(fields.int16()?) {
        Ok(length) => std::str::from_utf8(fields.take(length)?).ok().map(Some),
        Err(_) => Some(None),
    }
}

fn user_data<'a>(fields: &mut Fields<'a>) -> Option<&'a [u8]> {
    match usize::try_from(fields.int32()?) {
        Ok(length) => fields.take(length),
        Err(_) => Some(&[]),
    }
}

/// Every item takes bytes, so a wrong count ends with them.
fn list<'a, T>(fields: &mut Fields<'a>, mut item: impl FnMut(&mut Fields<'a>) -> Option<T>) -> Option<Vec<T>> {
    (0..fields.int32()?).map(|_| item(fields)).collect()
}

fn shared(name: &str, known: &[Topic]) -> Topic {
    known.iter().find(|topic| ***topic == *name).cloned().unwrap_or_else(|| name.into())
}

//! Compares two responses field by field.

use crate::format_json;
use crate::schema::list;
use regex::Regex;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fmt;
use std::sync::LazyLock;

/// The fields that identify an element of a list. Kafka builds most lists from hash maps, so the order of their elements is arbitrary.
const IDENTIFYING_FIELDS: &[&str] = &[
    "ApiKey",
    "BrokerId",
    "GroupId",
    "Index",
    "Key",
    "MemberId",
    "Name",
    "NodeId",
    "Partition",
    "PartitionId",
    "PartitionIndex",
    "ProducerId",
    "ReplicaId",
    "ResourceName",
    "ResourceType",
    "Topic",
    "TopicName",
    "TransactionalId",
    "User",
];
/// The lists of structs whose order has a meaning.
const ORDERED_LISTS: &[&str] = &["Records", "RecordErrors", "Synonyms"];
/// The lists of plain values that Kafka builds from hash sets.
const UNORDERED_LISTS: &[&str] = &["IsrNodes", "Partitions", "Topics", "SubscribedTopicNames", "UnknownStateFilters"];

/// A field that differs between Kafka's response and the server's.
#[derive(Clone, Debug)]
pub struct Difference {
    /// The API and the field, such as `Metadata.Topics[orders].Partitions[0].LeaderId`.
    pub path: String,
    pub kafka: Value,
    pub server: Value,
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let show = |value: &Value| if value.is_null() { "default".to_owned() } else { format_json(value, None) };
        write!(f, "{}: Kafka {}, server {}", self.path, show(&self.kafka), show(&self.server))
    }
}

impl Difference {
    /// The difference without names and numbers. Differences of one kind probably have one cause.
    pub fn kind(&self) -> String {
        static NAMES: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\[[^\]]*\]").expect("a valid expression"));
        let summary = |value: &Value| match value {
            Value::Null => "default".to_owned(),
            // An error's name, or the first words of its message.
            Value::String(text) if self.path.contains("Error") || !self.path.contains('.') => {
                let words = text.split(' ').filter(|word| !word.contains(|letter: char| letter.is_ascii_digit() || letter == '$'));
                words.take(4).collect::<Vec<_>>().join(" ")
            }
            _ => "a value".to_owned(),
        };
        format!("{}: Kafka {}, server {}", NAMES.replace_all(&self.path, ""), summary(&self.kafka), summary(&self.server))
    }
}

/// Lists the differences between two responses. Where error codes differ, it omits the fields beside and below them.
pub fn compare(api: &str, kafka: &Value, server: &Value) -> Vec<Difference> {
    let mut found = Vec::new();
    let [kafka, server] = [kafka, server].map(|response| merge_topics(without_later_aborts(response.clone())));
    compare_at(api, &kafka, &server, &mut found);
    found
}

/// Removes the aborted transactions that begin after the records of a Fetch response. Kafka lists them up to the next entry of its index.
fn without_later_aborts(mut response: Value) -> Value {
    let topics = response.get_mut("Responses").and_then(Value::as_array_mut).into_iter().flatten();
    for partition in topics.filter_map(|topic| topic.get_mut("Partitions")?.as_array_mut()).flatten() {
        let last =
            list(&partition["Records"]).last().and_then(|batch| Some(batch["BaseOffset"].as_i64()? + batch["LastOffsetDelta"].as_i64()?));
        if let Some(Value::Array(aborted)) = partition.get_mut("AbortedTransactions") {
            aborted.retain(|transaction| transaction["FirstOffset"].as_i64() <= last);
        }
        if let (None, Value::Object(fields)) = (last, partition) {
            fields.remove("AbortedTransactions");
        }
    }
    response
}

/// Merges the entries of a list that have the same topic, and drops repeated partitions. How Kafka treats
/// them in a request is an accident of each handler, and clients look partitions up by name.
fn merge_topics(value: Value) -> Value {
    const PARTITION_LISTS: [&str; 4] = ["Partitions", "PartitionResponses", "PartitionResult", "ResultsByPartition"];
    const TOPIC_FIELDS: [&str; 4] = ["Name", "Topic", "TopicName", "TopicId"];
    let items = match value {
        Value::Array(items) => items,
        Value::Object(fields) => return fields.into_iter().map(|(name, value)| (name, merge_topics(value))).collect(),
        plain => return plain,
    };
    let mut merged: Vec<Value> = Vec::new();
    for item in items.into_iter().map(merge_topics) {
        let others = item.as_object().map(|fields| Vec::from_iter(fields.keys().filter(|name| !TOPIC_FIELDS.contains(&name.as_str()))));
        match others.as_deref() {
            Some([name]) if PARTITION_LISTS.contains(&name.as_str()) && item[name][0].is_object() => {
                let is_same = |other: &Value| TOPIC_FIELDS.iter().all(|field| other[field] == item[field]) && other[name].is_array();
                let position = merged.iter().position(is_same).unwrap_or(merged.len());
                if position == merged.len() {
                    merged.push(item.clone());
                    merged[position][name] = json!([]);
                }
                for partition in list(&item[name]) {
                    let partitions = merged[position][name].as_array_mut().filter(|known| !known.contains(partition));
                    partitions.into_iter().for_each(|known| known.push(partition.clone()));
                }
            }
            _ => merged.push(item),
        }
    }
    merged.into()
}

fn compare_at(path: &str, kafka: &Value, server: &Value, found: &mut Vec<Difference>) {
    let name = path.rsplit('.').next().unwrap_or_default();
    let has_structs = |value: &Value| value.get(0).is_some_and(Value::is_object);
    match (kafka, server) {
        _ if kafka == server => {}
        (Value::Object(_), Value::Object(_)) if kafka["ErrorCode"] != server["ErrorCode"] => {
            compare_at(&format!("{path}.ErrorCode"), &kafka["ErrorCode"], &server["ErrorCode"], found);
        }
        (Value::Object(one), Value::Object(other)) => {
            for field in one.keys().chain(other.keys()).collect::<BTreeSet<_>>() {
                compare_at(&format!("{path}.{field}"), &kafka[field], &server[field], found);
            }
        }
        _ if has_structs(kafka) || has_structs(server) => {
            let labelled = |items: &Value| -> Vec<(String, Value)> {
                let items = list(items).iter().enumerate();
                items
                    .map(|(index, item)| (if ORDERED_LISTS.contains(&name) { index.to_string() } else { label(item) }, item.clone()))
                    .collect()
            };
            let (mut left, mut unmatched) = (labelled(server), Vec::new());
            // Equal elements are paired first, because several elements can have one label.
            for item in labelled(kafka) {
                match left.iter().position(|other| *other == item) {
                    Some(index) => _ = left.remove(index),
                    None => unmatched.push(item),
                }
            }
            for (label, item) in unmatched {
                let other = left.iter().position(|(other, _)| *other == label).map(|index| left.remove(index).1);
                compare_at(&format!("{path}[{label}]"), &item, &other.unwrap_or_default(), found);
            }
            found.extend(left.into_iter().map(|(label, server)| Difference {
                path: format!("{path}[{label}]"),
                kafka: Value::Null,
                server,
            }));
        }
        (Value::Array(one), Value::Array(other)) if UNORDERED_LISTS.contains(&name) && sorted(one) == sorted(other) => {}
        _ => found.push(Difference { path: path.to_owned(), kafka: kafka.clone(), server: server.clone() }),
    }
}

fn label(item: &Value) -> String {
    let has_name = ["Name", "Topic", "TopicName"].iter().any(|field| item[field].is_string());
    let fields = IDENTIFYING_FIELDS.iter().chain(["TopicId", "topicId", "memberId"].iter().filter(|_| !has_name));
    let values = fields.filter_map(|field| item.get(field)).map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned));
    values.collect::<Vec<_>>().join(" ")
}

fn sorted(items: &[Value]) -> Vec<String> {
    let mut items: Vec<String> = items.iter().map(Value::to_string).collect();
    items.sort();
    items
}

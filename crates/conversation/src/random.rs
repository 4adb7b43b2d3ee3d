//! Generates conversations of random requests from Kafka's message definitions.
//!
//! Each conversation has its own topics, groups and transactional ids, so that many can share one real cluster. Values come from small
//! pools of valid, unknown and invalid ones. The pools leave out what would make a response depend on chance or on timing.

use crate::schema::{self, Message, element_type, is_struct, text};
use crate::{Conversation, format_json, visit_fields};
use fastrand::Rng;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// The number of random requests in a conversation.
pub const REQUESTS: usize = 40;

/// Prepares topics with records, a group of each type and an open transaction. `~` stands for the conversation's suffix.
const OPENING: &str = include_str!("../../../tests/kafka/conversations/random.conf");

/// Generates the conversation of a seed.
///
/// # Errors
/// Fails if the opening is malformed.
pub fn conversation(seed: u64) -> Result<Conversation, String> {
    let mut rng = Rng::with_seed(seed);
    let apis: Vec<_> = schema::apis().collect();
    let mut lines: String = OPENING.lines().filter(|line| !line.starts_with('#')).map(|line| format!("{line}\n")).collect();
    for _ in 0..REQUESTS {
        // The APIs of producers and consumers have the most cases, so they come more often.
        let is_rare = |api: &str| ["Acls", "Quotas", "Scram", "Unregister", "Cluster", "Quorum"].iter().any(|word| api.contains(word));
        let draws = [(); 3].map(|()| &apis[rng.usize(..apis.len())]);
        let busiest =
            draws.iter().find(|(api, _)| matches!(*api, "Produce" | "Fetch" | "JoinGroup" | "ConsumerGroupHeartbeat" | "ShareFetch"));
        let (api, versions) = busiest.or(draws.iter().find(|(api, _)| !is_rare(api) || rng.u8(..4) == 0)).unwrap_or(&draws[0]);
        let version = if rng.bool() { *versions.end() } else { rng.i16(versions.clone()) };
        let message = Message::named(&format!("{api}Request"), version)?;
        let mut generator = Generator { oddness: [2, 6, 20][rng.usize(..3)], rng: &mut rng, api, message };
        let mut body = generator.generate_struct(message.root());
        generator.restrict(&mut body);
        // A follower learns the high watermark only with its next fetch.
        let broker = if rng.u8(..10) == 0 && *api != "Fetch" { 2 } else { 1 };
        // A share session belongs to a connection, which an unanswered JoinGroup would close.
        let client = if matches!(*api, "ShareFetch" | "ShareAcknowledge") { "s" } else { ["c1", "c2"][rng.usize(..2)] };
        lines += &format!("request {client} {broker} {api} v{version} {}\n", format_json(&body, None));
    }
    Conversation::parse(&lines.replace('~', &format!("-s{seed}")))
}

/// The requests that delete the topics of a seed's conversation, so that a shared cluster stays small.
///
/// # Errors
/// Never fails for a valid seed.
pub fn cleanup(seed: u64) -> Result<Conversation, String> {
    let topics = ["t", "c", "placed", "placed-b"].map(|name| format!("{name}-s{seed}"));
    Conversation::parse(&format!("request c1 1 DeleteTopics v5 {}", json!({"TopicNames": topics, "TimeoutMs": 30_000})))
}

/// Removes the list elements that belong to other conversations on the same cluster.
pub fn remove_foreign(value: &mut Value, seed: u64) {
    let is_foreign =
        |value: &Value| text(value).rsplit_once("-s").is_some_and(|(_, other)| other.parse().is_ok_and(|other: u64| other != seed));
    match value {
        Value::Object(fields) => fields.retain(|_, value| {
            let was_empty = *value == json!([]);
            remove_foreign(value, seed);
            was_empty || *value != json!([])
        }),
        Value::Array(items) => {
            items.retain(|item| !item.as_object().is_some_and(|fields| fields.values().any(is_foreign)));
            items.iter_mut().for_each(|item| remove_foreign(item, seed));
        }
        _ => {}
    }
}

/// Keeps only the first of the list elements that name the same thing, at any depth.
fn drop_repeated(value: &mut Value) {
    const KEYS: [&str; 7] = ["Name", "TopicId", "Index", "PartitionIndex", "ResourceName", "TransactionalId", "ProducerId"];
    let lists = value.as_object_mut().into_iter().flatten().filter(|(name, _)| *name != "Records");
    for items in lists.filter_map(|(_, value)| value.as_array_mut()) {
        let mut seen = BTreeSet::new();
        items.retain(|item| KEYS.iter().find_map(|key| item.get(key)).is_none_or(|name| seen.insert(name.to_string())));
        items.iter_mut().for_each(drop_repeated);
    }
}

struct Generator<'a> {
    rng: &'a mut Rng,
    api: &'a str,
    message: Message,
    /// One value in this many is unusual.
    oddness: u8,
}

impl Generator<'_> {
    fn is_odd(&mut self) -> bool {
        self.rng.u8(..self.oddness) == 0
    }

    /// Picks an element of one of two JSON arrays.
    fn pick(&mut self, usual: Value, unusual: Value) -> Value {
        let pool = if self.is_odd() && unusual != json!([]) { unusual } else { usual };
        self.rng.choice(schema::list(&pool)).cloned().unwrap_or_default()
    }

    fn generate_struct(&mut self, of: &'static Value) -> Value {
        let fields = self.message.fields(of).map(|field| (text(&field["name"]).to_owned(), self.generate_field(of, field)));
        fields.filter(|(_, value)| !value.is_null()).collect::<Map<_, _>>().into()
    }

    fn generate_field(&mut self, parent: &'static Value, field: &'static Value) -> Value {
        let name = text(&field["name"]);
        let is_nullable = self.message.includes(&field["nullableVersions"]);
        let is_usually_null =
            matches!(name, "GroupInstanceId" | "InstanceId" | "SubscribedTopicRegex" | "Cursor" | "TransactionalIdPattern");
        // Followers fetch with a replica id. The server does not let a client pose as one.
        if name.starts_with("Replica") && matches!(self.api, "Fetch" | "ListOffsets" | "OffsetForLeaderEpoch") {
            return if name == "ReplicaId" { (-1).into() } else { Value::Null };
        }
        // Kafka never responds to a Produce request whose records are null. All conversations share the logs of the internal topics.
        if is_nullable && name != "Records" && self.api != "DescribeLogDirs" && self.is_odd() != is_usually_null {
            return Value::Null;
        }
        if let Some(list) = self.generate_list(name) {
            return list;
        }
        let is_usually_empty =
            matches!(name, "ForgottenTopicsData" | "StatesFilter" | "TypesFilter" | "StateFilters" | "ProducerIdFilters")
                || (name == "AcknowledgementBatches" && self.api == "ShareFetch");
        let item =
            |this: &mut Self| if is_struct(element_type(field)) { this.generate_struct(field) } else { this.generate_value(parent, field) };
        if text(&field["type"]).starts_with("[]") {
            let length = self.pick(if is_usually_empty { json!([0, 0, 1]) } else { json!([1, 1, 2]) }, json!([0, 2, 3]));
            // Of several invalid configurations, Kafka reports the first in a hash map.
            (0..length.as_u64().unwrap_or_default().min(if name == "Configs" { 1 } else { 3 })).map(|_| item(self)).collect()
        } else {
            item(self)
        }
    }

    /// Picks a list whose elements only make sense together.
    fn generate_list(&mut self, name: &str) -> Option<Value> {
        Some(match name {
            "BrokerIds" => self.pick(json!([[1, 2, 3], [1, 3, 2]]), json!([[], [1, 1, 2], [1, 9, 2], [1, 2], [-1, 1, 2]])),
            // A reassignment to the same brokers is complete at once.
            "Replicas" => self.pick(json!([[1, 2, 3], [1, 3, 2]]), json!([[], [1, 1, 2], [1, 9, 2], [-1, 2, 3]])),
            "PartitionIndexes" if self.api == "WriteTxnMarkers" => self.pick(json!([[0], [0, 1]]), json!([[], [2], [7, 0]])),
            "Partitions" if self.api == "AlterShareGroupOffsets" => json!([{"StartOffset": self.pick(json!([0, 1, 2]), json!([-1, 99]))}]),
            "Components" => self.pick(json!([[{"EntityType": "user", "MatchType": 2}]]), json!([[]])),
            // All conversations would share a quota.
            "Entries" if self.api == "AlterClientQuotas" => json!([]),
            "Assignments" if self.api == "CreateTopics" && self.rng.bool() => json!([]),
            "Configs" if self.api.ends_with("AlterConfigs") || self.api == "CreateTopics" => {
                let settings = json!([
                    ["retention.ms", "86400000"],
                    ["max.message.bytes", "100"],
                    ["cleanup.policy", "compact,delete"],
                    ["message.timestamp.type", "LogAppendTime"]
                ]);
                let Value::Array(setting) = self.pick(settings, json!([null])) else { return None };
                json!([{"Name": setting[0], "Value": setting[1]}])
            }
            "Records" => (0..self.pick(json!([1]), json!([0, 1, 1, 2])).as_u64()?).map(|_| self.generate_batch()).collect(),
            _ => return None,
        })
    }

    fn generate_batch(&mut self) -> Value {
        let mut record = || {
            let timestamp = self.pick(json!(["$now", "$now+5", "$now+9"]), json!(["$now-1000", "$now+7200000", -1]));
            json!({"Key": self.pick(json!(["k", "l"]), json!([null, ""])), "Value": self.pick(json!(["v"]), json!([null])), "Timestamp": timestamp})
        };
        let mut batch = json!({"Records": [record(), record()]});
        batch["Attributes"] = self.pick(json!([0, 0, 1]), json!([4, 32]));
        if self.rng.bool() {
            batch["ProducerId"] = self.pick(json!(["$producer:x", "$producer:i"]), json!(["$producer:unknown"]));
            batch["ProducerEpoch"] = self.pick(json!([0]), json!([1, -1]));
            batch["BaseSequence"] = self.pick(json!([0, 2]), json!([-1, 1, 4, 9]));
            batch["Attributes"] =
                if batch["ProducerId"] == "$producer:x" { self.pick(json!([16]), json!([16, 0])) } else { batch["Attributes"].take() };
        }
        // The server rejects a malformed batch before it adds the partition to the transaction, so later responses would differ.
        if batch["Attributes"] == 16 {
            batch["BaseSequence"] = batch["BaseSequence"].as_i64().max(Some(0)).into();
            batch["ProducerEpoch"] = batch["ProducerEpoch"].as_i64().max(Some(0)).into();
            return batch;
        }
        let damage = json!([["Crc", 1], ["Count", 0], ["LastOffsetDelta", 5], ["BaseOffset", 3], ["MaxTimestamp", "$now-1000"], null]);
        if let [Value::String(field), value] = schema::list(&self.pick(json!([null]), damage)) {
            batch[field] = value.clone();
        }
        batch
    }

    fn generate_value(&mut self, parent: &Value, field: &Value) -> Value {
        let (name, entity, api) = (text(&field["name"]), text(&field["entityType"]), self.api);
        let is_share = api.contains("Share");
        let is_config = text(&parent["name"]) == "Configs" || name == "ConfigurationKeys";
        let (usual, unusual) = match name {
            // The controller places the replicas of a `placed` topic at random, so no request may depend on its leader.
            _ if entity == "topicName" && api == "CreateTopics" => (json!(["placed~", "placed-b~"]), json!(["t~", "", "bad name~", "."])),
            _ if entity == "topicName" && api == "DescribeQuorum" => (json!(["__cluster_metadata"]), json!(["t~", ""])),
            _ if entity == "topicName" && api == "DescribeTopicPartitions" => (json!(["t~", "c~"]), json!(["missing~", "bad name~"])),
            _ if entity == "topicName" && matches!(api, "Metadata" | "DeleteTopics" | "CreatePartitions") => {
                (json!(["t~", "placed~", "placed-b~"]), json!(["c~", "", "bad name~"]))
            }
            _ if entity == "topicName" => (json!(["t~", "t~", "c~"]), json!(["missing~", "missing~", "", "bad name~"])),
            "TopicId" if matches!(api, "Metadata" | "DeleteTopics") => (json!([null]), json!(["$id:c~", "$id:missing~"])),
            "TopicId" if api == "Fetch" => (json!(["$id:t~", "$id:t~", "$id:c~"]), json!(["$id:missing~"])),
            "TopicId" => (json!(["$id:t~", "$id:t~", "$id:c~"]), json!(["$id:missing~", "$id:missing~", null])),
            // All conversations would share the offsets of a group without a name.
            _ if entity == "groupId" && api.ends_with("OffsetCommit") => (json!(["g~", "k~", "new~"]), json!(["s~"])),
            _ if entity == "groupId" && is_share => (json!(["s~", "s~", "new~"]), json!(["g~", "k~", ""])),
            _ if entity == "groupId" && api.starts_with("Consumer") => (json!(["k~", "k~", "new~"]), json!(["g~", "s~", ""])),
            _ if entity == "groupId" => (json!(["g~", "g~", "new~"]), json!(["k~", "k~", "s~", ""])),
            _ if entity == "transactionalId" => (json!(["x~"]), json!(["y~", ""])),
            _ if entity == "producerId" && api == "InitProducerId" => (json!([-1, "$producer:x"]), json!(["$producer:unknown"])),
            _ if entity == "producerId" && api == "WriteTxnMarkers" => (json!(["$producer:x"]), json!(["$producer:unknown"])),
            _ if entity == "producerId" => (json!(["$producer:x"]), json!(["$producer:i", "$producer:c1", "$producer:unknown", -1])),
            "ProducerEpoch" if api == "InitProducerId" => (json!([-1, 0]), json!([1, 5])),
            "ProducerEpoch" if api == "WriteTxnMarkers" => (json!([0, 1]), json!([])),
            "ProducerEpoch" | "V3AndBelowProducerEpoch" => (json!([0, 0, 1]), json!([-1, 1, 2])),
            "MemberId" if is_share => (json!(["s1", "s1", "s2"]), json!([""])),
            "MemberId" if api.starts_with("Consumer") => (json!(["k1", "k1", "k2"]), json!([""])),
            "MemberId" => (json!(["$member:g", "$member:g", ""]), json!(["$member:c1", "$member:c2", "$member:unknown", "k1"])),
            "GroupInstanceId" | "InstanceId" => (json!(["i1", "i2"]), json!([""])),
            "GenerationId" | "GenerationIdOrMemberEpoch" => (json!([1, 1, -1]), json!([0, 2, 3, -1])),
            "MemberEpoch" => (json!([0, 2, 2, 3]), json!([-3, -2, -1, -1, 1, 4, 9])),
            "ShareSessionEpoch" => (json!([0, 1, 1, 2]), json!([-2, -1, -1, 3])),
            "SessionEpoch" => (json!([-1]), json!([-1, -1, 1])),
            "SessionId" => (json!([0]), json!([77])),
            "SessionTimeoutMs" => (json!([1_800_000]), json!([1, -1, 1_800_001])),
            "RebalanceTimeoutMs" if api == "JoinGroup" => (json!([1_800_000]), json!([])),
            "RebalanceTimeoutMs" => (json!([1_800_000]), json!([-1])),
            "TransactionTimeoutMs" => (json!([900_000]), json!([0, -1, 900_001])),
            "TimeoutMs" | "timeoutMs" => (json!([30_000]), json!([])),
            "RetentionTimeMs" => (json!([-1]), json!([86_400_000])),
            "MaxWaitMs" if is_share => (json!([300]), json!([])),
            "MaxWaitMs" => (json!([0, 20]), json!([-1])),
            "MinBytes" => (json!([1]), json!([0, -1])),
            "MaxBytes" | "PartitionMaxBytes" => (json!([100_000]), json!([0, 1, 100, 200])),
            "MaxRecords" | "BatchSize" | "ResponsePartitionLimit" => (json!([100]), json!([1, 2, 3])),
            "Acks" => (json!([-1, -1, 1]), json!([0, 2, -2])),
            // Kafka retries for a long time to get the share state of a partition that does not exist.
            "Partitions" | "PartitionIndex" if api.ends_with("ShareGroupOffsets") => (json!([0]), json!([])),
            "Partition" | "Partitions" | "PartitionIndex" | "PartitionIndexes" | "Index" => (json!([0, 0, 1]), json!([2, 2, 7, -1])),
            "NumPartitions" | "ReplicationFactor" => (json!([-1, -1, 2]), json!([0, -2, 1, 4])),
            "Count" => (json!([4, 5]), json!([-1, 0, 1, 3])),
            "CurrentLeaderEpoch" | "CommittedLeaderEpoch" | "LeaderEpoch" => (json!([-1, 0]), json!([1, 5, -2])),
            "LastFetchedEpoch" => (json!([-1]), json!([0, 1])),
            "LogStartOffset" | "DurationFilter" => (json!([-1]), json!([86_400_000])),
            "Offset" | "FetchOffset" | "CommittedOffset" | "StartOffset" | "FirstOffset" => {
                (json!([0, 0, 1, 2]), json!([-1, -2, 3, 4, 99]))
            }
            "LastOffset" => (json!([0, 1, 2]), json!([-1, 99])),
            "Timestamp" => (json!([-1, -2, -3, 0, "$now", "$now+5"]), json!([-4, -5, -6, -7, "$now+9", "$now+7200000"])),
            "AcknowledgeTypes" => (json!([1, 2, 3]), json!([0, 4, 5, -1])),
            "IsolationLevel" | "ElectionType" | "ShareAcquireMode" | "KeyType" => (json!([0, 1]), json!([2, -1])),
            "EndpointType" => (json!([1]), json!([0, 2, 3])),
            "Key" | "CoordinatorKeys" => (json!(["g~", "x~"]), json!([""])),
            "ProtocolType" => (json!(["test"]), json!(["other", ""])),
            "ProtocolName" => (json!(["first"]), json!(["second", ""])),
            "Name" if api == "JoinGroup" => (json!(["first", "first", "second"]), json!(["third", ""])),
            "ServerAssignor" => (json!(["uniform", "range"]), json!(["unknown", ""])),
            "SubscribedTopicRegex" => (json!(["[tc]~", "c~"]), json!(["", "("])),
            "TransactionalIdPattern" => (json!(["x.*", "y.*"]), json!(["", "("])),
            "StatesFilter" => (json!(["Stable", "Empty"]), json!(["stable", " Empty ", "unknown"])),
            "TypesFilter" => (json!(["classic", "consumer", "share"]), json!(["Classic", "unknown"])),
            "StateFilters" => (json!(["Ongoing", "Empty"]), json!(["ongoing", "Dead", "PrepareEpochFence"])),
            "ResourceType" | "ResourceTypes" if api.contains("Config") => (json!([2, 2, 2, 32]), json!([4, 4, 0, 1, 64])),
            "ResourceName" if api.contains("Config") => (json!(["t~", "t~", "c~"]), json!(["missing~", "bad name~", "1", "2", ""])),
            "Name" | "ConfigurationKeys" if is_config => (
                json!(["retention.ms", "max.message.bytes", "cleanup.policy", "segment.ms"]),
                json!(["unknown", "", "consumer.session.timeout.ms", "log.retention.ms", "num.partitions", "message.timestamp.type"]),
            ),
            "Value" => (json!(["86400000", "delete"]), json!(["-5", "", "compact,delete", "LogAppendTime", "x"])),
            "ConfigOperation" => (json!([0, 0, 1]), json!([2, 3, 4])),
            "BrokerId" => (json!([9]), json!([-1])),
            "CoordinatorEpoch" => (json!([0]), json!([-1, 5])),
            "TransactionVersion" => (json!([0, 1]), json!([2])),
            "ClientSoftwareName" | "ClientSoftwareVersion" => (json!(["a-1.0"]), json!(["", "a b", "-a"])),
            "ClusterId" => (json!(["$cluster"]), json!(["other"])),
            "NodeId" => (json!([1]), json!([-1, 2])),
            "IsRenewAck" | "VerifyOnly" => (json!([false]), json!([true])),
            "IncludeDocumentation" | "HighWatermark" => (json!([null]), json!([])),
            _ => match element_type(field) {
                "bool" => (json!([false, true]), json!([])),
                "string" | "bytes" => (json!(["a", "b"]), json!([""])),
                "uuid" => (json!([null]), json!([])),
                _ => (json!([2, 3]), json!([0, 1, -1])),
            },
        };
        self.pick(usual, unusual)
    }

    /// Removes what would affect other conversations, or let the controller place replicas of a topic that is not `placed`.
    fn restrict(&mut self, body: &mut Value) {
        let any = |list: &str, test: &dyn Fn(&Value) -> bool| schema::list(&body[list]).iter().any(test);
        let is_shared = |resource: &Value| resource["ResourceType"] == 4 || !text(&resource["ResourceName"]).contains('~');
        let only_validates = match self.api {
            "AlterConfigs" | "IncrementalAlterConfigs" => any("Resources", &is_shared),
            "CreatePartitions" => any("Topics", &|topic| topic["Assignments"].is_null() && !text(&topic["Name"]).starts_with("placed")),
            _ => false,
        };
        if only_validates {
            body["ValidateOnly"] = true.into();
        }
        // The simulation has one size limit for all partitions of a fetch.
        let mut limit = None;
        visit_fields("", body, &mut |name, value| {
            if name == "PartitionMaxBytes" {
                *value = limit.get_or_insert(value.take()).clone();
            }
        });
        // Kafka never responds to some requests that repeat an element, and in others the order of a hash map decides which one counts.
        if matches!(
            self.api,
            "Produce"
                | "JoinGroup"
                | "AlterConfigs"
                | "AddPartitionsToTxn"
                | "WriteTxnMarkers"
                | "AlterPartitionReassignments"
                | "ShareFetch"
                | "ShareAcknowledge"
        ) {
            drop_repeated(body);
        }
        if self.api == "Metadata" && body["AllowAutoTopicCreation"] != false {
            visit_fields("", body, &mut |_, value| {
                if matches!(text(value), "t~" | "c~") {
                    *value = "placed~".into();
                }
            });
        }
        if self.api == "DescribeTopicPartitions" && body["Topics"] == json!([]) {
            *body = json!({"ResponsePartitionLimit": 2000});
        }
        // Kafka forgets an empty consumer group when an unknown member tries to join it, but writes no record about that.
        if self.api == "JoinGroup" && body["GroupId"] == "k~" {
            body["MemberId"] = "".into();
        }
        if self.api == "ElectLeaders" && body["TopicPartitions"].is_null() {
            body["TopicPartitions"] = json!([]);
        }
    }
}

//! Conformance cases for the consumer protocol (KIP-848): the server-side assignors, and how a member reconciles with its target
//! assignment.

use super::Case;
use super::value::{boolean, cases_from_array, texts};
use kafka_sim::group::assignor::{GroupSpec, MemberSpec, ServerAssignor, SubscribedTopic};
use kafka_sim::group::reconciliation::Reconciliation;
use kafka_sim::java;
use kafka_sim::record::coordinator::{CurrentAssignment, OwnedPartitions, ReconciliationState};
use kafka_sim::record::{Topic, TopicPartition};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::rc::Rc;

/// The two halves of a topic id, which is written in URL-safe base64 (Uuid.fromString).
fn halves(id: &str) -> (i64, i64) {
    const LETTERS: &str = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let digit = |letter: char| LETTERS.find(letter).expect("base64") as u128;
    // 22 base64 digits have 132 bits. The top four overflow in this fold and are restored below; the last four are padding.
    let bits = id.chars().map(digit).fold(0u128, |bits, digit| (bits << 6) | digit);
    let first = id.chars().next().map_or(0, digit) >> 2;
    let bits = (bits >> 4) | (first << 124);
    ((bits >> 64) as i64, bits as i64)
}

fn hash(id: &str) -> i32 {
    let (most, least) = halves(id);
    let both = most ^ least;
    ((both >> 32) as i32) ^ (both as i32)
}

/// Partitions by topic, such as `{"orders": [0, 1]}`.
fn partitions(fact: &Value) -> Vec<TopicPartition> {
    let topics = fact.as_object().into_iter().flatten();
    let of = |(topic, numbers): (&String, &Value)| {
        let topic = Topic::from(topic.as_str());
        let numbers = numbers.as_array().cloned().unwrap_or_default();
        numbers.into_iter().map(move |number| TopicPartition::new(&topic, number.as_i64().expect("a partition") as i32)).collect::<Vec<_>>()
    };
    topics.flat_map(of).collect()
}

fn by_topic<'a>(partitions: impl IntoIterator<Item = &'a TopicPartition>) -> Value {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for partition in partitions {
        topics.entry(&partition.topic).or_default().push(partition.partition);
    }
    json!(topics)
}

fn assign(fact: &Value, assignor: ServerAssignor) -> (Value, Value) {
    let counts = fact["topics"].as_object().expect("partitions by topic");
    let mut ranked: Vec<&String> = counts.keys().collect();
    ranked.sort_by_cached_key(|id| halves(id));
    let visited = java::hash_map_order(counts.iter().map(|(id, count)| (hash(id), (id, count))), java::DEFAULT_CAPACITY);
    let topic = |(id, count): (&String, &Value)| {
        let partitions = i32::try_from(count.as_i64()?).ok().filter(|count| *count >= 0)?;
        Some(SubscribedTopic { name: id.as_str().into(), partitions, rank: ranked.iter().position(|known| *known == id)? })
    };
    let member = |id: String| {
        let member = &fact["members"][&id];
        let mut current = partitions(&member["current"]);
        current.sort();
        MemberSpec {
            id: id.as_str().into(),
            instance_id: member["instanceId"].as_str().map(Rc::from),
            topics: texts(&member["topics"]).into_iter().map(Rc::from).collect(),
            current,
        }
    };
    let group = GroupSpec {
        topics: visited.into_iter().filter_map(topic).collect(),
        members: texts(&fact["memberIterationOrder"]).into_iter().map(|id| member(id.to_string())).collect(),
        homogeneous: fact["subscriptionType"] == "Homogeneous",
    };
    let found: Map<String, Value> =
        assignor.assign(&group).iter().map(|(member, partitions)| (member.to_string(), by_topic(partitions))).collect();
    (found.into(), fact["assignment"].clone())
}

pub(crate) fn assignors(facts: &Value) -> Vec<Case> {
    let mut cases = cases_from_array(facts, "uniform", |fact| assign(fact, ServerAssignor::Uniform));
    cases.extend(cases_from_array(facts, "range", |fact| assign(fact, ServerAssignor::Range)));
    cases
}

const STATES: &[(&str, ReconciliationState)] = &[
    ("STABLE", ReconciliationState::Stable),
    ("UNREVOKED_PARTITIONS", ReconciliationState::UnrevokedPartitions),
    ("UNRELEASED_PARTITIONS", ReconciliationState::UnreleasedPartitions),
    ("UNKNOWN", ReconciliationState::Unknown),
];

fn step(fact: &Value) -> (Value, Value) {
    let member = &fact["member"];
    let number = |value: &Value| value.as_i64().expect("a number") as i32;
    let owned = |value: &Value| partitions(value).into_iter().map(|partition| (partition, 0)).collect::<OwnedPartitions>();
    let current = CurrentAssignment {
        epoch: number(&member["memberEpoch"]),
        previous_epoch: number(&member["previousMemberEpoch"]),
        state: STATES.iter().find(|(name, _)| member["state"] == *name).expect("a state").1,
        assigned: owned(&member["assigned"]),
        revoking: owned(&member["pendingRevocation"]),
    };
    let reported = (!fact["ownedReported"].is_null()).then(|| partitions(&fact["ownedReported"]));
    let taken = &fact["partitionsOwnedByOthersEpoch"];
    let reconciliation = Reconciliation {
        target_epoch: number(&fact["targetEpoch"]),
        target: &partitions(&fact["target"]),
        subscribes: &|topic| fact["subscribed"].is_null() || texts(&fact["subscribed"]).contains(&&**topic),
        subscription_changed: boolean(fact, "subscriptionChanged"),
        owned: reported.as_deref(),
        is_owned: &|partition| !taken[partition.to_string()].is_null(),
    };
    match reconciliation.next_assignment(&current) {
        Ok(next) => {
            let found = json!({
                "state": STATES.iter().find(|(_, state)| *state == next.state).map(|(name, _)| name),
                "memberEpoch": next.epoch,
                "previousMemberEpoch": next.previous_epoch,
                "assigned": by_topic(next.assigned.keys()),
                "pendingRevocation": by_topic(next.revoking.keys()),
            });
            (found, fact["after"].clone())
        }
        Err(_) => (json!("FencedMemberEpochException"), fact["error"].clone()),
    }
}

pub(crate) fn reconciliation(facts: &Value) -> Vec<Case> {
    cases_from_array(facts, "vectors", step)
}

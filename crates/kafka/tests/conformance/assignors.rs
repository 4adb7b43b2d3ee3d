//! Conformance cases for the client-side assignors, which assign partitions to the members of a group.

use super::Case;
use super::value::{array, cases_from_array, first_mismatch, texts};
use kafka_sim::clients::consumer::assignor::{Assignor, Subscriber, TopicRacks};
use kafka_sim::protocol::subscription::Subscription;
use kafka_sim::record::{Topic, TopicPartition};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::rc::Rc;

fn topics(fact: &Value) -> TopicRacks {
    let partitions = fact["partitions"].as_object().expect("partitions by topic");
    let racks = |topic: &Value| match topic.as_u64() {
        Some(count) => vec![BTreeSet::new(); count as usize],
        None => array(topic, "replicaRacks").iter().map(|racks| texts(racks).into_iter().map(Rc::from).collect()).collect(),
    };
    partitions.iter().map(|(topic, value)| (Topic::from(topic.as_str()), racks(value))).collect()
}

fn partition(name: &str) -> TopicPartition {
    let (topic, number) = name.rsplit_once('-').expect("topic-partition");
    TopicPartition::new(&Topic::from(topic), number.parse().expect("a partition"))
}

fn members(fact: &Value) -> Vec<Subscriber> {
    let subscriptions = fact["subscriptions"].as_object().expect("subscriptions by member");
    let member = |(id, fact): (&String, &Value)| Subscriber {
        member_id: Rc::from(id.as_str()),
        instance_id: fact["groupInstanceId"].as_str().map(Rc::from),
        subscription: Subscription {
            topics: texts(&fact["topics"]).into_iter().map(Rc::from).collect(),
            owned: texts(&fact["ownedPartitions"]).into_iter().map(partition).collect(),
            generation: fact["generationId"].as_i64().unwrap_or(-1) as i32,
            rack: fact["rackId"].as_str().map(Rc::from),
        },
    };
    subscriptions.iter().map(member).collect()
}

fn answer(fact: &Value, assignor: Assignor) -> (Value, Value) {
    let assignment = assignor.assign(&topics(fact), &members(fact));
    let found = assignment
        .iter()
        .map(|(member, partitions)| (member.to_string(), json!(partitions.iter().map(ToString::to_string).collect::<Vec<_>>())))
        .collect();
    (found, fact["assignment"].clone())
}

fn vectors(facts: &Value, assignor: Assignor) -> Vec<Case> {
    let mut cases = cases_from_array(facts, "vectors", |fact| answer(fact, assignor));
    cases.extend(cases_from_array(facts, "scenarios", |scenario| first_mismatch(array(scenario, "steps"), |step| answer(step, assignor))));
    cases
}

pub(crate) fn range(facts: &Value) -> Vec<Case> {
    vectors(facts, Assignor::Range)
}

pub(crate) fn round_robin(facts: &Value) -> Vec<Case> {
    vectors(facts, Assignor::RoundRobin)
}

pub(crate) fn sticky(facts: &Value) -> Vec<Case> {
    vectors(facts, Assignor::Sticky)
}

pub(crate) fn cooperative_sticky(facts: &Value) -> Vec<Case> {
    vectors(facts, Assignor::CooperativeSticky)
}

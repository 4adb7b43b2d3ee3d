//! The click targets on the stage. An element names its target in the `data-hit` attribute.

use crate::app::act::{Act, RailPage, Selected};
use kafka_playground::kafka::record::{Topic, TopicPartition};
use kafka_playground::ledger::OffsetAndEpoch;
use kafka_playground::sim::NodeId;
use std::fmt;

pub(super) enum HitTarget {
    Broker(i32),
    /// A broker's power button.
    Power(i32),
    Controller(i32),
    Topic(Topic),
    Partition(TopicPartition),
    /// A broker's replica of a partition.
    Replica(i32, TopicPartition),
    Link(NodeId, NodeId),
    Producer(NodeId),
    Consumer(NodeId),
    /// An external application.
    Outside(NodeId),
    /// A dashed placeholder card that opens the Add panel.
    Add,
}

impl fmt::Display for HitTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            HitTarget::Broker(id) => write!(f, "b/{id}"),
            HitTarget::Power(id) => write!(f, "power/{id}"),
            HitTarget::Controller(id) => write!(f, "c/{id}"),
            HitTarget::Topic(topic) => write!(f, "t/{topic}"),
            HitTarget::Partition(TopicPartition { topic, partition }) => write!(f, "p/{topic}/{partition}"),
            HitTarget::Replica(broker, TopicPartition { topic, partition }) => write!(f, "r/{broker}/{topic}/{partition}"),
            HitTarget::Link(from, to) => write!(f, "l/{}/{}", from.0, to.0),
            HitTarget::Producer(node) => write!(f, "producer/{}", node.0),
            HitTarget::Consumer(node) => write!(f, "consumer/{}", node.0),
            HitTarget::Outside(node) => write!(f, "outside/{}", node.0),
            HitTarget::Add => write!(f, "add"),
        }
    }
}

impl HitTarget {
    /// Parses the format written by `Display`.
    pub(super) fn parse(text: &str) -> Option<HitTarget> {
        let id = |word: &str| word.parse::<i32>().ok();
        let partition = |topic: &str, number: &str| Some(TopicPartition { topic: topic.into(), partition: id(number)? });
        Some(match *text.split('/').collect::<Vec<_>>() {
            ["b", broker] => HitTarget::Broker(id(broker)?),
            ["power", broker] => HitTarget::Power(id(broker)?),
            ["c", controller] => HitTarget::Controller(id(controller)?),
            ["t", topic] => HitTarget::Topic(topic.into()),
            ["p", topic, number] => HitTarget::Partition(partition(topic, number)?),
            ["r", broker, topic, number] => HitTarget::Replica(id(broker)?, partition(topic, number)?),
            ["l", from, to] => HitTarget::Link(NodeId(id(from)?), NodeId(id(to)?)),
            ["producer", node] => HitTarget::Producer(NodeId(id(node)?)),
            ["consumer", node] => HitTarget::Consumer(NodeId(id(node)?)),
            ["outside", node] => HitTarget::Outside(NodeId(id(node)?)),
            ["add"] => HitTarget::Add,
            _ => return None,
        })
    }

    /// The action for a click on this target. `record` is the record under the pointer, if any.
    pub(super) fn act(self, record: Option<OffsetAndEpoch>) -> Act {
        let selected = match self {
            HitTarget::Power(broker) => return Act::Power(broker),
            HitTarget::Add => return Act::Open(RailPage::Add),
            HitTarget::Broker(id) => Selected::Broker(id),
            HitTarget::Controller(id) => Selected::Controller(id),
            HitTarget::Producer(node) => Selected::Producer(node),
            HitTarget::Consumer(node) => Selected::Consumer(node),
            HitTarget::Outside(node) => Selected::Outside(node),
            HitTarget::Link(from, to) => Selected::Link(from, to),
            HitTarget::Topic(topic) => Selected::Topic(topic),
            HitTarget::Partition(partition) | HitTarget::Replica(_, partition) => match record {
                Some(position) => Selected::Record(partition, position),
                None => Selected::Partition(partition),
            },
        };
        Act::Select(Some(selected))
    }
}

//! The click targets on the stage. An element names its target in the `data-hit` attribute.

use crate::app::act::{Act, RailPage, Selected};
use kafka_playground::kafka::record::{Topic, TopicPartition};
use kafka_playground::sim::NodeId;
use kafka_playground::world::fate::OffsetAndEpoch;
use std::fmt;

pub(super) enum Hit {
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

impl fmt::Display for Hit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Hit::Broker(id) => write!(f, "b/{id}"),
            Hit::Power(id) => write!(f, "power/{id}"),
            Hit::Controller(id) => write!(f, "c/{id}"),
            Hit::Topic(topic) => write!(f, "t/{topic}"),
            Hit::Partition(TopicPartition { topic, partition }) => write!(f, "p/{topic}/{partition}"),
            Hit::Replica(broker, TopicPartition { topic, partition }) => write!(f, "r/{broker}/{topic}/{partition}"),
            Hit::Link(from, to) => write!(f, "l/{}/{}", from.0, to.0),
            Hit::Producer(node) => write!(f, "producer/{}", node.0),
            Hit::Consumer(node) => write!(f, "consumer/{}", node.0),
            Hit::Outside(node) => write!(f, "outside/{}", node.0),
            Hit::Add => write!(f, "add"),
        }
    }
}

impl Hit {
    /// Parses the format written by `Display`.
    pub(super) fn parse(text: &str) -> Option<Hit> {
        let id = |word: &str| word.parse::<i32>().ok();
        let partition = |topic: &str, number: &str| Some(TopicPartition { topic: topic.into(), partition: id(number)? });
        Some(match *text.split('/').collect::<Vec<_>>() {
            ["b", broker] => Hit::Broker(id(broker)?),
            ["power", broker] => Hit::Power(id(broker)?),
            ["c", controller] => Hit::Controller(id(controller)?),
            ["t", topic] => Hit::Topic(topic.into()),
            ["p", topic, number] => Hit::Partition(partition(topic, number)?),
            ["r", broker, topic, number] => Hit::Replica(id(broker)?, partition(topic, number)?),
            ["l", from, to] => Hit::Link(NodeId(id(from)?), NodeId(id(to)?)),
            ["producer", node] => Hit::Producer(NodeId(id(node)?)),
            ["consumer", node] => Hit::Consumer(NodeId(id(node)?)),
            ["outside", node] => Hit::Outside(NodeId(id(node)?)),
            ["add"] => Hit::Add,
            _ => return None,
        })
    }

    /// The action for a click on this target. `record` is the record under the pointer, if any.
    pub(super) fn act(self, record: Option<OffsetAndEpoch>) -> Act {
        let selected = match self {
            Hit::Power(broker) => return Act::Power(broker),
            Hit::Add => return Act::Open(RailPage::Add),
            Hit::Broker(id) => Selected::Broker(id),
            Hit::Controller(id) => Selected::Controller(id),
            Hit::Producer(node) => Selected::Producer(node),
            Hit::Consumer(node) => Selected::Consumer(node),
            Hit::Outside(node) => Selected::Outside(node),
            Hit::Link(from, to) => Selected::Link(from, to),
            Hit::Topic(topic) => Selected::Topic(topic),
            Hit::Partition(partition) | Hit::Replica(_, partition) => match record {
                Some(position) => Selected::Record(partition, position),
                None => Selected::Partition(partition),
            },
        };
        Act::Select(Some(selected))
    }
}

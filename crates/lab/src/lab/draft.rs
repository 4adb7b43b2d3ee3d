//! Builds the scenario of a new cluster from the values of a form.

use crate::language::command::{Command, NewCluster, Placement, Rate, SendSpec, SubscriptionSpec};
use crate::language::grammar;
use crate::sim::SECOND;
use std::rc::Rc;

pub const MAX_BROKERS: i32 = grammar::MAX_BROKERS as i32;
/// The record keys that the producers cycle through.
const KEYS: &str = "apple,lime,lemon,cherry,plum,fig,mango";

/// A topic in the form for a new cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DraftTopic {
    /// The topic's name. If it is empty, the topic is not created.
    pub name: Rc<str>,
    pub partitions: i32,
    pub replication: i32,
}

/// The values of the form for a new cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterDraft {
    pub brokers: i32,
    /// The number of racks over which the brokers and the controllers are spread.
    pub racks: i32,
    pub controllers: i32,
    /// Whether the first brokers are also the controllers. Controllers beyond the number of brokers are dedicated.
    pub is_combined: bool,
    pub topics: Vec<DraftTopic>,
    pub producers: i32,
    pub consumers: i32,
}

impl Default for ClusterDraft {
    fn default() -> ClusterDraft {
        let topics = vec![DraftTopic { name: "orders".into(), partitions: 4, replication: 3 }];
        ClusterDraft { brokers: 3, racks: 3, controllers: 3, is_combined: false, topics, producers: 1, consumers: 2 }
    }
}

impl ClusterDraft {
    /// The scenario text. Impossible values, such as more replicas than brokers, are clamped.
    pub fn scenario(&self) -> String {
        let brokers = self.brokers.clamp(1, MAX_BROKERS);
        let racks = (b'a'..=b'z').take(self.racks.clamp(0, brokers) as usize).map(|letter| Rc::from(char::from(letter).to_string()));
        let racks: Vec<Rc<str>> = racks.collect();
        let racks = if racks.len() > 1 { racks } else { Vec::new() };
        let controllers = self.controllers.clamp(1, grammar::MAX_CONTROLLERS);
        let combined: Vec<i32> = (1..=brokers.min(controllers)).filter(|_| self.is_combined).collect();
        let controller_racks = racks.iter().cycle().take(controllers as usize).skip(combined.len()).cloned().collect();
        let cluster = NewCluster { brokers, controllers, combined, racks, controller_racks, ..NewCluster::default() };
        let mut commands = vec![Command::Cluster(cluster)];
        let topics: Vec<&DraftTopic> = self.topics.iter().filter(|topic| !topic.name.is_empty()).collect();
        for topic in &topics {
            let replicas = topic.replication.clamp(1, brokers);
            let placement = Placement::Automatic { partitions: topic.partitions.max(1), replication_factor: replicas as i16 };
            // With `min.insync.replicas=2`, writes survive a missing replica, and every acknowledged record has two copies.
            let min_isr = (replicas > 2).then(|| ("min.insync.replicas".into(), "2".into()));
            commands.push(Command::Topic { topic: topic.name.clone(), placement, configs: min_isr.into_iter().collect() });
        }
        let producers: Vec<Rc<str>> = (1..=self.producers).map(|number| format!("p{number}").into()).collect();
        commands.extend(producers.iter().map(|producer| Command::Producer { producer: producer.clone(), configs: Vec::new() }));
        let names: Vec<Rc<str>> = topics.iter().map(|topic| topic.name.clone()).collect();
        for number in (1..=self.consumers).filter(|_| !names.is_empty()) {
            commands.push(Command::Consumer {
                consumer: format!("c{number}").into(),
                subscription: SubscriptionSpec::Topics(names.clone()),
                group: Some("g".into()),
                process: None,
                configs: Vec::new(),
            });
        }
        // Wait until the group is stable.
        commands.push(Command::Wait { duration: 8 * SECOND });
        for (producer, topic) in producers.into_iter().zip(names.iter().cycle()) {
            let send = SendSpec { topic: topic.clone(), partition: None, key: Some(KEYS.into()), value: None, count: None, size: None };
            commands.push(Command::Rate { producer, rate: Rate { count: 1, per: SECOND }, send });
        }
        commands.iter().map(|command| format!("{command}\n")).collect()
    }
}

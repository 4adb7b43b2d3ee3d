//! Tells the facts about a topic from those about a deleted topic with the same name. A broker goes on until it learns of the deletion,
//! and a consumer can hold fetched records for a long time.

use crate::kafka::fact::Fact;
use crate::kafka::record::{Topic, TopicId};
use crate::sim::SortedMap;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct TopicIds {
    /// The id of the latest topic that was created with each name. An id is an offset in the metadata log, so a later topic has a higher one.
    latest: SortedMap<Topic, TopicId>,
    /// The names of the deleted topics, each with `true` until a new topic takes the name.
    deleted: SortedMap<Topic, bool>,
}

impl TopicIds {
    pub(crate) fn on_fact(&mut self, fact: &Fact) {
        match fact {
            Fact::TopicDeleted { topic } => _ = self.deleted.insert(topic.clone(), true),
            Fact::TopicCreated { topic, id, .. } => self.on_created(topic, *id),
            // A controller that fails at the wrong moment does not report the creation.
            Fact::BecameLeader { partition, topic_id, .. } if self.is_free(&partition.topic) && !self.is_about_deleted_log(fact) => {
                self.on_created(&partition.topic, *topic_id);
            }
            _ => {}
        }
    }

    fn on_created(&mut self, topic: &Topic, id: TopicId) {
        self.latest.insert(topic.clone(), id);
        self.deleted.get_mut(topic).into_iter().for_each(|is_free| *is_free = false);
    }

    /// Whether a topic with this name has ever been deleted.
    pub(crate) fn has_deleted(&self, topic: &Topic) -> bool {
        self.deleted.contains_key(topic)
    }

    /// Whether the topic with this name is deleted, and no new topic has taken the name.
    pub(crate) fn is_free(&self, topic: &Topic) -> bool {
        self.deleted.get(topic) == Some(&true)
    }

    /// Whether a broker's fact is about a log that is going to be deleted with its topic. Once a new topic has the name, an append does not
    /// count as such, because its producer expects the record in the new topic.
    pub(crate) fn is_about_deleted_log(&self, fact: &Fact) -> bool {
        match fact {
            Fact::BecameLeader { partition, topic_id, .. } => {
                let is_deleted = |latest| topic_id < latest || (topic_id == latest && self.is_free(&partition.topic));
                self.has_deleted(&partition.topic) && self.latest.get(&partition.topic).is_some_and(is_deleted)
            }
            Fact::Appended { partition, .. }
            | Fact::MarkerAppended { partition, .. }
            | Fact::HighWatermarkAdvanced { partition, .. }
            | Fact::RecordsRemoved { partition, .. }
            | Fact::LogCompacted { partition, .. }
            | Fact::ShareRecordsDelivered { partition, .. } => self.is_free(&partition.topic),
            _ => false,
        }
    }

    /// Whether a fact reports the read of records whose topic has been deleted or replaced.
    pub(crate) fn is_read_of_former_topic(&self, fact: &Fact) -> bool {
        let Fact::RecordsRead { partition, topic_id, .. } = fact else { return false };
        self.is_free(&partition.topic) || topic_id.as_ref().zip(self.latest.get(&partition.topic)).is_some_and(|(id, latest)| id < latest)
    }
}

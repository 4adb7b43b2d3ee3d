//! Tells the reads and writes of a topic from those of a deleted topic with the same name. A consumer can hold fetched records for a long
//! time, and a leader goes on appending until it learns of the deletion.

use crate::kafka::fact::Fact;
use crate::kafka::record::{Topic, TopicId, TopicPartition};
use crate::sim::SortedMap;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct TopicIds {
    /// The id of the latest topic that was created with each name.
    latest: SortedMap<Topic, TopicId>,
    /// The names of the deleted topics, each with whether a new topic has taken it.
    deleted: SortedMap<Topic, bool>,
}

impl TopicIds {
    pub(super) fn on_fact(&mut self, fact: &Fact) {
        if let Fact::TopicCreated { topic, id, .. } = fact {
            self.latest.insert(topic.clone(), *id);
        }
        match fact {
            Fact::TopicDeleted { topic } => _ = self.deleted.insert(topic.clone(), false),
            // A controller that fails at the wrong moment does not report the creation.
            Fact::TopicCreated { topic, .. } | Fact::BecameLeader { partition: TopicPartition { topic, .. }, .. } => {
                self.deleted.get_mut(topic).into_iter().for_each(|is_taken| *is_taken = true);
            }
            _ => {}
        }
    }

    /// Whether a topic with this name has ever been deleted.
    pub(super) fn has_deleted(&self, topic: &Topic) -> bool {
        self.deleted.contains_key(topic)
    }

    /// Whether a fact reports an append to a deleted topic whose name no new topic has taken. Such records are deleted with the topic.
    pub(super) fn is_append_to_deleted_topic(&self, fact: &Fact) -> bool {
        let (Fact::Appended { partition, .. } | Fact::MarkerAppended { partition, .. }) = fact else { return false };
        self.deleted.get(&partition.topic) == Some(&false)
    }

    /// Whether a fact reports the read of records whose topic has been replaced.
    pub(super) fn is_read_of_former_topic(&self, fact: &Fact) -> bool {
        let Fact::RecordsRead { partition, topic_id: Some(id), .. } = fact else { return false };
        // An id is an offset in the metadata log. A higher one belongs to a topic whose creation has not been reported.
        self.latest.get(&partition.topic).is_some_and(|latest| id < latest)
    }
}

//! Tells the reads of a topic from those of an earlier topic with the same name. A consumer can hold fetched records for a long time.

use crate::kafka::fact::Fact;
use crate::kafka::record::{Topic, TopicId};
use crate::sim::SortedMap;
use serde::{Deserialize, Serialize};

/// The id of the latest topic that was created with each name.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct TopicIds(SortedMap<Topic, TopicId>);

impl TopicIds {
    pub(super) fn on_fact(&mut self, fact: &Fact) {
        if let Fact::TopicCreated { topic, id, .. } = fact {
            self.0.insert(topic.clone(), *id);
        }
    }

    /// Whether a fact reports the read of records whose topic has been replaced.
    pub(super) fn is_read_of_former_topic(&self, fact: &Fact) -> bool {
        let Fact::RecordsRead { partition, topic_id: Some(id), .. } = fact else { return false };
        // An id is an offset in the metadata log. A higher one belongs to a topic whose creation has not been reported.
        self.0.get(&partition.topic).is_some_and(|latest| id < latest)
    }
}

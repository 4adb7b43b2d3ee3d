//! A controller's lost disk, and the loss of committed metadata that can follow.
//!
//! Raft assumes that a voter keeps its log and its vote. A voter with an empty disk votes for any candidate, so a leader can be elected
//! that lacks committed records. No node notices at that moment, so the cluster compares the logs from outside.

use super::Cluster;
use crate::kafka::controller::Controller;
use crate::kafka::fact::Fact;
use crate::kafka::metadata::{MetadataBatch, MetadataImage, MetadataRecord};
use crate::kafka::record::{Topic, TopicId};
use crate::sim::NodeId;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// What the quorum has committed, kept apart from the disks of the controllers.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct CommittedMetadata {
    last_batch: MetadataBatch,
    pub(super) image: Rc<MetadataImage>,
    /// The last batch of the metadata that was lost. A new quorum uses the same epochs again, so its log can begin like the lost one.
    lost_batch: Option<MetadataBatch>,
}

impl CommittedMetadata {
    fn of(controller: &Controller, lost_batch: Option<&MetadataBatch>) -> Option<CommittedMetadata> {
        let last_batch = controller.log().batches(0, controller.quorum.high_watermark).last()?.clone();
        let lost_batch = lost_batch.filter(|batch| !controller.log().contains(batch)).cloned();
        Some(CommittedMetadata { last_batch, image: controller.committed_image().clone(), lost_batch })
    }

    /// Whether a controller's log has this metadata, and not the metadata that was lost.
    fn is_held_by(&self, controller: &Controller) -> bool {
        controller.log().contains(&self.last_batch) && !self.lost_batch.as_ref().is_some_and(|batch| controller.log().contains(batch))
    }
}

fn has_created(controller: &Controller, name: &Topic, topic_id: TopicId) -> bool {
    let mut records = controller.log().batches(0, i64::MAX).iter().flat_map(|batch| batch.records.iter());
    records.any(|record| matches!(record, MetadataRecord::Topic { topic, id } if topic == name && *id == topic_id))
}

impl Cluster {
    /// Whether a controller has ever lost its disk. From then on, Raft guarantees nothing.
    pub(crate) fn has_lost_controller_disk(&self) -> bool {
        self.committed_metadata.is_some()
    }

    /// The controller that knows the most committed metadata.
    pub(super) fn best_informed_controller(&self) -> Option<&Controller> {
        self.controllers.values().max_by_key(|c| c.committed_image().end_offset)
    }

    /// Gives a stopped controller an empty disk. Does nothing for any other node.
    pub(super) fn lose_metadata_log(&mut self, node: NodeId) {
        if self.controllers.contains_key(&node.0) && self.committed_metadata.is_none() {
            self.committed_metadata = self.best_informed_controller().and_then(|controller| CommittedMetadata::of(controller, None));
        }
        if let Some(controller) = self.controllers.get_mut(&node.0) {
            controller.replace_disk();
            self.watch_metadata(node);
        }
    }

    /// Emits [`Fact::MetadataLost`] if no voter has the committed metadata, or if only a minority has it and another voter has taken over.
    /// Call it after each step of a node.
    pub(super) fn watch_metadata(&mut self, node: NodeId) {
        let Some(committed) = &self.committed_metadata else { return };
        let Some(controller) = self.controllers.get(&node.0) else { return };
        if committed.is_held_by(controller) {
            if controller.quorum.high_watermark > committed.last_batch.next_offset() {
                self.committed_metadata = CommittedMetadata::of(controller, committed.lost_batch.as_ref());
            }
            return;
        }
        let is_majority =
            |is_it: &dyn Fn(&Controller) -> bool| self.controllers.values().filter(|c| is_it(c)).count() * 2 > self.controllers.len();
        // A deposed leader that was paused or cut off also considers itself active, but has no followers.
        let has_taken_over = controller.is_active && is_majority(&|c| c.quorum.known_leader() == controller.quorum.known_leader());
        let successor = if has_taken_over && !is_majority(&|c| committed.is_held_by(c)) {
            Some(controller)
        } else {
            self.best_informed_controller().filter(|_| !self.controllers.values().any(|c| committed.is_held_by(c)))
        };
        let Some(successor) = successor else { return };
        let lost = committed.image.topics.iter().filter(|(name, topic)| !has_created(successor, name, topic.id));
        let topics = lost.map(|(name, _)| name.clone()).collect();
        self.committed_metadata = CommittedMetadata::of(successor, Some(&committed.last_batch));
        self.add_fact(node, Fact::MetadataLost { topics });
    }
}

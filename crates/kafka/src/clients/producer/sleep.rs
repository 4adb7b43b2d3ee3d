//! Follows when Kafka's sender thread sleeps. It notices a timeout only when it wakes up, and then sleeps anew (`NetworkClient.poll`).

use super::Producer;
use super::coordinators::CoordinatorWait;
use crate::effect::Effects;
use crate::record::TopicPartition;
use crate::sim::Micros;

impl Producer {
    /// The time at which the producer notices that a request sent at `sent_at` has timed out, unless something wakes it before.
    pub fn request_times_out_at(&self, sent_at: Micros) -> Micros {
        (sent_at + self.config.client.request_timeout).max(self.sender_wakes_at)
    }

    pub(super) fn wake(&mut self, now: Micros, out: &mut Effects) {
        self.sender_wakes_at = now;
        self.poll(now, out);
    }

    /// Whether the record that was just appended wakes the sender: it has begun a batch, or its partition has a full one
    /// (`KafkaProducer.doSend`).
    pub(super) fn append_wakes_sender(&self, partition: &TopicPartition, is_new_batch: bool) -> bool {
        // Kafka keeps a batch in the accumulator until its connection is ready. Later records join it there, unless it is a retry.
        let unsent = self.calls.values().filter(|call| !self.metadata.is_connected(call.to)).flat_map(|call| &call.batches);
        let unsent = unsent.filter(|(of, _)| of == partition).find_map(|(_, id)| self.accumulator.get(*id));
        self.accumulator.has_full_batch(partition) || unsent.map_or(is_new_batch, |batch| batch.in_retry)
    }

    /// If the sender is awake, lets it sleep until its `next` task, but for no longer than `request.timeout.ms`.
    pub(super) fn sleep(&mut self, now: Micros, next: Option<Micros>, coordinators: &CoordinatorWait, out: &mut Effects) {
        if self.sender_wakes_at > now && !out.has_call() {
            return;
        }
        // While it waits for one of these, the sender polls at least every `retry.backoff.ms` (`Sender.runOnce`).
        let is_polling = matches!(coordinators, CoordinatorWait::Busy(_)) || self.identity.request.is_some() || self.has_held_batch(now);
        let longest = if is_polling { now } else { now + self.config.client.request_timeout };
        self.sender_wakes_at = next.map_or(longest, |at| at.min(longest));
        // It also polls while it needs metadata and is connecting (`DefaultMetadataUpdater.maybeUpdate`).
        out.sleep(self.sender_wakes_at, self.metadata.awaits_connection());
    }

    /// Whether a leader could take a batch that is held back. The sender then does not sleep at all (`Sender.sendProducerData`).
    fn has_held_batch(&self, now: Micros) -> bool {
        self.accumulator.partitions().any(|partition| {
            self.accumulator.drainable_batch(now, partition).is_some_and(|(_, batch)| self.is_held_back(batch))
                && self.metadata.leader(partition).is_some_and(|(leader, _)| self.can_send_to(leader))
        })
    }
}

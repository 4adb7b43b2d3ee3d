//! Asks the judge which records are lost at the playhead, for the counter in the top bar.

use super::cursor::FactCursor;
use crate::judge::{Judgement, Recorder};
use crate::kafka::record::TopicPartition;
use crate::lab::Lab;
use crate::ledger::OffsetAndEpoch;

/// A judgement takes time in proportion to the run, which is too long for each frame. So the next one comes when the ledger has seen other
/// records disappear, or when a run with faults has grown by this fraction.
const GROWTH_DIVISOR: u64 = 16;

#[derive(Clone, Debug, Default)]
pub struct LossCounter {
    recorder: Option<Recorder>,
    cursor: FactCursor,
    /// The losses from before the recorder began.
    earlier: Vec<(TopicPartition, OffsetAndEpoch)>,
    /// The number of facts, and the losses of the ledger, at the latest judgement.
    judged: (u64, Vec<(TopicPartition, OffsetAndEpoch)>),
    lost: Vec<(TopicPartition, OffsetAndEpoch)>,
}

impl LossCounter {
    /// Catches up to the playhead, starting over if the run was rewound or replaced.
    pub fn catch_up(&mut self, lab: &Lab) {
        let (world, facts) = (lab.world(), lab.facts());
        let suspected = world.lost_records();
        if self.cursor.is_stale(facts) {
            *self = LossCounter::default();
        }
        let recorder = self.recorder.get_or_insert_with(|| {
            if facts.first_number() == 0 {
                return Recorder::default();
            }
            // The run begins with a stored world or has dropped its first facts. Replaying it at each seek would take seconds.
            (self.cursor, self.earlier) = (FactCursor::after(facts), suspected.clone());
            Recorder::begin(world)
        });
        self.cursor.read(facts).for_each(|(number, entry)| recorder.on_fact(number, entry));
        let has_grown = facts.next_number() > self.judged.0 + self.judged.0 / GROWTH_DIVISOR;
        if suspected != self.judged.1 || (has_grown && recorder.has_faults()) {
            self.lost = [self.earlier.clone(), Judgement::new(recorder, world).lost_records()].concat();
            self.lost.sort();
            self.lost.dedup();
            self.judged = (facts.next_number(), suspected);
        }
    }

    /// The acknowledged records that are lost, in the order of their partitions and positions.
    pub fn lost(&self) -> &[(TopicPartition, OffsetAndEpoch)] {
        &self.lost
    }
}

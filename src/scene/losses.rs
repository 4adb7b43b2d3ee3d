//! Asks the judge which records are lost at the playhead, for the counter in the top bar.

use super::cursor::FactCursor;
use crate::judge::{Judgement, Recorder};
use crate::kafka::record::TopicPartition;
use crate::lab::Lab;
use crate::ledger::OffsetAndEpoch;
use crate::world::World;

/// A judgement takes time in proportion to the run, which is too long for each frame. So there is one only when the ledger, which follows
/// the logs as they change, has seen other records disappear.
#[derive(Clone, Debug, Default)]
pub struct LossCounter {
    /// `None` until the first loss.
    recorder: Option<Recorder>,
    cursor: FactCursor,
    suspected: Vec<(TopicPartition, OffsetAndEpoch)>,
    lost: Vec<(TopicPartition, OffsetAndEpoch)>,
}

impl LossCounter {
    /// Catches up to the playhead, starting over if the run was rewound or replaced.
    pub fn catch_up(&mut self, lab: &Lab) {
        let (suspected, facts) = (lab.world().lost_records(), lab.facts());
        if suspected.is_empty() || self.cursor.is_stale(facts) {
            *self = LossCounter::default();
        }
        if suspected.is_empty() {
            return;
        }
        let recorder = self.recorder.get_or_insert_with(|| {
            let mut recorder = lab.begin_recorder(&World::new());
            lab.replay_dropped_facts(|number, entry| _ = (number < lab.world().fact_count).then(|| recorder.on_fact(number, entry)));
            recorder
        });
        self.cursor.read(facts).for_each(|(number, entry)| recorder.on_fact(number, entry));
        if suspected != self.suspected {
            (self.lost, self.suspected) = (Judgement::new(recorder, lab.world()).lost_records(), suspected);
        }
    }

    /// The acknowledged records that are lost, in the order of their partitions and positions.
    pub fn lost(&self) -> &[(TopicPartition, OffsetAndEpoch)] {
        &self.lost
    }
}

//! Counts the records that brokers write to the dead-letter queues of share groups (KIP-1191). These writes are not idempotent, and a
//! broker archives the original also if they fail.

use crate::kafka::fact::{Fact, ShareChange};
use crate::kafka::record::TopicPartition;
use std::collections::BTreeSet;
use std::rc::Rc;

/// The group that has given up on a record, and that record's partition and offset.
type Original = (Rc<str>, TopicPartition, i64);

#[derive(Clone, Debug, Default)]
pub(super) struct DeadLetters {
    appended: u64,
    acknowledged: BTreeSet<Original>,
    failed: BTreeSet<Original>,
}

impl DeadLetters {
    pub(super) fn on_fact(&mut self, fact: &Fact) {
        match fact {
            // Any other record of a user's topic comes from a client.
            Fact::Appended { base_offset, last_offset, records, client: None, .. } if records.is_empty() && !fact.is_internal() => {
                self.appended += (last_offset - base_offset + 1) as u64;
            }
            Fact::RecordsShared { group, partition, first_offset, last_offset, change, .. } => {
                let originals = (*first_offset..=*last_offset).map(|offset| (group.clone(), partition.clone(), offset));
                match change {
                    ShareChange::DeadLettered => self.acknowledged.extend(originals),
                    ShareChange::DeadLetterFailed => self.failed.extend(originals),
                    _ => {}
                }
            }
            _ => {}
        }
    }

    /// Counts the appended records that can be second copies. Their contents can't tell, because they are empty by default.
    pub(super) fn possible_duplicates(&self) -> u64 {
        self.appended.saturating_sub(self.acknowledged.len() as u64)
    }

    pub(super) fn failures(&self) -> u64 {
        self.failed.difference(&self.acknowledged).count() as u64
    }
}

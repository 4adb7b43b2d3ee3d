//! Chooses when a fault begins ahead of a change that the scenario has scheduled. What the two do together depends on how far the fault has
//! come by then: which timeouts have expired, and whether it has ended.

use super::fault::FaultDuration;
use crate::sim::{MILLISECOND, Micros};
use std::collections::BTreeSet;

/// The time for the cluster to react to a change, a timeout, or the end of a fault. Closer instants count as one.
pub(super) const REACTION_TIME: Micros = 300 * MILLISECOND;

/// An instant ahead of a scheduled change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LeadTime {
    pub(super) at: Micros,
    /// The time from `at` to the change.
    pub(super) lead: Micros,
}

/// Returns the instants after `begin`, in ascending order, with which each of the `changes` comes early and late in each stage of a fault.
/// A stage ends when one of the `delays` or `durations` has passed.
pub(super) fn lead_times(begin: Micros, changes: &[Micros], delays: &[Micros], durations: &[FaultDuration]) -> Vec<LeadTime> {
    let ends = BTreeSet::from_iter(delays.iter().copied().chain(durations.iter().filter_map(|lasts| lasts.finite())));
    let starts = [0].into_iter().chain(ends.iter().copied());
    // A timeout can expire early, because it runs from the last heartbeat.
    let leads = starts.zip(&ends).flat_map(|(start, end)| [end - (end - start) / 4, end + REACTION_TIME]);
    let all = leads.flat_map(|lead| changes.iter().map(move |change| LeadTime { at: change - lead, lead }));
    let mut all = Vec::from_iter(BTreeSet::from_iter(all.filter(|of| of.at > begin)));
    all.dedup_by(|later, earlier| {
        let is_close = later.at - earlier.at < REACTION_TIME;
        if is_close {
            earlier.lead = earlier.lead.max(later.lead);
        }
        is_close
    });
    all
}

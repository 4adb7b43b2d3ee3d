//! The predicate of each promise. `docs/reference/promises.md` has the same definitions.

pub(super) mod order;
pub(super) mod pipelines;
pub(super) mod reads;
pub(super) mod storage;
pub(super) mod transactions;
pub(super) mod waits;

use super::index::Index;
use super::readings::Reading;
use super::verdict::Evidence;
use crate::language::command::Promise;

pub(super) fn check(promise: &Promise, index: &Index, readings: &[Reading]) -> Evidence {
    match promise {
        Promise::NothingLost => storage::nothing_lost(index),
        Promise::NothingReadLost => storage::nothing_read_lost(index, readings),
        Promise::StoredOnce => storage::stored_once(index),
        Promise::KeyOrder => order::key_order(index, readings),
        Promise::ReadAll => reads::read_all(index, readings),
        Promise::ReadOnce => reads::read_once(index, readings),
        Promise::NoAbortedRead => transactions::no_aborted_read(index, readings),
        Promise::AllOrNothing => transactions::all_or_nothing(index),
        Promise::EffectOnce => pipelines::effect_once(index, readings),
        Promise::Pipeline(pipeline) => pipelines::declared(index, readings, pipeline),
        Promise::WriteWithin(limit) => waits::write_within(index, *limit),
        Promise::ReadWithin(limit) => waits::read_within(index, readings, *limit),
        Promise::OnlineWithin(limit) => waits::online_within(index, *limit),
        Promise::Answer { .. } => Evidence::default(),
    }
}

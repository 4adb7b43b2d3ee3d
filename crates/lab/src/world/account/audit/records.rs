//! Follows each record of a topic from its first send into the log, to find duplicates, reordering and records that never arrived.
//!
//! A simulated producer's record has an id. An external client's record is identified by its key and value. If a client repeats a content
//! although nothing has gone wrong, it writes equal records on purpose, and a second copy no longer proves a duplicate.

use super::transactions::OutputWrite;
use crate::kafka::record::{RecordDigest, RecordId, Topic};
use crate::ledger::record_set::{OffsetAndEpoch, RecordSet};
use crate::sim::{MILLISECOND, Micros, NodeId, SortedMap};
use crate::world::account::history::FactAt;
use std::collections::{BTreeMap, BTreeSet};

/// An application may send a record again if its acknowledgement takes this long.
const SLOW_ACK_DURATION: Micros = 100 * MILLISECOND;

/// Half of the default `retry.backoff.ms`. A younger batch is not expected to be a retry.
const MIN_RETRY_AGE: Micros = 50 * MILLISECOND;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Identity {
    Simulated(RecordId),
    Content(u64),
}

/// What shows that two records come from the same producer. Several programs can share a client id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    Simulated,
    ProducerId(i64),
    Connection(u64),
}

/// A copy of a record in a log.
#[derive(Clone, Copy, Debug)]
pub(super) struct StoredCopy {
    pub(super) partition: i32,
    pub(super) position: OffsetAndEpoch,
    pub(super) sender: NodeId,
    pub(super) appended: FactAt,
}

/// One attempt to write a record.
#[derive(Clone, Copy, Debug)]
pub(super) struct Attempt {
    pub(super) sender: NodeId,
    pub(super) partition: i32,
    pub(super) origin: Origin,
    pub(super) wants_ack: bool,
    pub(super) is_transactional: bool,
    /// The largest timestamp in an external client's batch.
    pub(super) max_timestamp_ms: i64,
    /// The age of the smallest timestamp in an external client's batch.
    pub(super) age: Micros,
    /// Whether the cluster may have missed an earlier attempt, because something failed before and the producer is not idempotent.
    pub(super) may_be_unseen_retry: bool,
    pub(super) when: FactAt,
}

#[derive(Clone, Debug)]
struct TrackedRecord {
    key: u64,
    /// The record's place in the order of sending. A retry keeps it.
    sequence: u64,
    /// Its place before the application sent it again.
    original_sequence: u64,
    /// The first attempt with this sequence, and the latest attempt.
    first: Attempt,
    latest: Attempt,
    acknowledged_at: Option<Micros>,
    /// Whether the content stands for several records.
    is_ambiguous: bool,
    /// How many equal records are in flight before the latest one. Their acknowledgements come first.
    earlier_in_flight: u32,
    /// Whether the client had a reason to send the record again when it last did so.
    may_be_retried: bool,
    /// Whether the application has probably called `send()` again with this content. It may mean a retry or a new record.
    is_sent_anew: bool,
    /// Whether another producer or process has sent the record after its first attempt. It may send in a different order.
    has_changed_producer: bool,
    copies: Vec<StoredCopy>,
}

impl TrackedRecord {
    fn has_key(&self) -> bool {
        self.key != RecordDigest::new(None, None).key
    }
}

/// The appends of the records that one producer sent to one partition with one key.
#[derive(Clone, Debug, Default)]
struct KeyHistory {
    /// Each append, as the record, its sequence, and the index of the copy.
    appends: Vec<(Identity, u64, usize)>,
    /// Whether the sequences or the timestamps ever went down. Losses and aborts decide later whether that shows in the log.
    is_suspect: bool,
    /// The largest timestamp of the batches in which these records were first sent.
    max_timestamp_ms: Option<i64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Records {
    records: BTreeMap<Identity, TrackedRecord>,
    /// The history of each producer, key and partition.
    keys: BTreeMap<(NodeId, u64, i32), KeyHistory>,
    /// The records with several copies.
    repeated: BTreeSet<Identity>,
    /// The records that an external client sent or that were sent with acks=0, and that have no acknowledgement.
    unacknowledged: BTreeSet<Identity>,
    /// The records that an external client has sent in a transaction without asking for its commit, and those that a simulated
    /// transactional producer has refused. Each has the fact number of the send.
    unrequested: BTreeMap<Identity, u64>,
    /// The records that had no acknowledgement when their transaction was committed.
    unacknowledged_at_commit: BTreeSet<Identity>,
    /// The records that got no acknowledgement outside of a transaction, and were sent again in one or with acks=0. Such a
    /// retry makes up for the failure only if it is committed, or consumers can read it.
    weakly_retried: BTreeSet<Identity>,
    sends: u64,
    /// The number of the fact with which a write to the topic last failed.
    pub(super) last_failed_write: Option<u64>,
    /// Whether any content stands for several records.
    pub(super) has_equal_records: bool,
    /// Whether any attempt may be the retry of one that the cluster has missed.
    pub(super) may_have_unseen_retries: bool,
}

/// A record without an acknowledgement.
pub(super) struct Unacknowledged {
    /// Its first attempt.
    pub(super) attempt: Attempt,
    /// Whether consumers can read a copy of it.
    pub(super) is_stored: bool,
    /// Whether it was sent in a transaction, and its producer has not asked for a commit of it.
    pub(super) is_unrequested: bool,
}

/// A record that an external client has sent in a transaction that it did not commit, and that no log has held.
pub(super) struct RefusedRecord<'a> {
    /// The digest of its key.
    pub(super) key: u64,
    /// Its first attempt.
    pub(super) write: OutputWrite<'a>,
}

/// A copy that follows a later record with the same key.
pub(super) struct Reordering {
    pub(super) copy: StoredCopy,
    pub(super) evidence: OrderEvidence,
}

/// What shows that a record is older than one before it in the log.
#[derive(Clone, Copy)]
pub(super) enum OrderEvidence {
    /// It was seen first, and both records come from one producer.
    Certain,
    /// It was seen first, but the other record may still be older or come from another producer.
    SeenFirst,
    /// The same, but it was stored at once. Two producers that share a client id overtake each other in that way without any fault.
    SeenJustBefore,
    /// It was seen first, but another producer or process has sent it again.
    ChangedProducer,
    /// It was seen later, but its timestamp is not newer.
    Timestamp,
}

impl Records {
    pub(super) fn on_simulated_send(&mut self, record: RecordId, key: Option<&str>, send: Attempt) {
        self.insert(Identity::Simulated(record), RecordDigest::new(key.map(str::as_bytes), None).key, send);
    }

    /// Handles a record of an external client. `last_trouble` is the number of the latest fact that gives a client a reason to send again,
    /// and `last_exit` that of the sender's latest exit or disconnect.
    pub(super) fn on_external_send(&mut self, digest: RecordDigest, send: Attempt, last_trouble: u64, last_exit: u64) {
        let identity = Identity::Content(digest.content);
        self.unacknowledged.insert(identity);
        self.may_have_unseen_retries |= send.may_be_unseen_retry;
        if send.is_transactional {
            self.unrequested.entry(identity).or_insert(send.when.fact);
        } else {
            self.unrequested.remove(&identity);
        }
        let Some(known) = self.records.get_mut(&identity) else { return self.insert(identity, digest.key, send) };
        let waited = known.acknowledged_at.unwrap_or(send.when.at) - known.latest.when.at;
        // The cluster can't see whether a client has read an ack. Sarama has sent a retried batch again after its ack.
        let has_reason = last_trouble > known.first.when.fact || (known.latest.wants_ack && waited >= SLOW_ACK_DURATION);
        // An application can give its values a unique part, but all tombstones of a key are equal.
        let is_same_batch = known.latest.max_timestamp_ms == send.max_timestamp_ms;
        let is_awaited = known.acknowledged_at.is_none() && known.latest.wants_ack;
        if is_awaited && (send.is_transactional || !send.wants_ack) && !known.latest.is_transactional {
            self.weakly_retried.insert(identity);
        }
        let may_be_new = !has_reason || (digest.is_tombstone() && !(is_same_batch && is_awaited));
        known.is_ambiguous |= may_be_new;
        let is_in_flight = is_awaited && known.latest.origin == send.origin && self.last_failed_write < Some(known.latest.when.fact);
        known.earlier_in_flight = if may_be_new && is_in_flight { known.earlier_in_flight + 1 } else { 0 };
        known.may_be_retried = has_reason;
        // A library rarely retries a request that is in flight, and with idempotence it retries a batch as it was.
        known.is_sent_anew |= !is_same_batch && (is_in_flight || matches!(send.origin, Origin::ProducerId(_)));
        self.has_equal_records |= may_be_new;
        // A record that comes again after its acknowledgement was sent by the application, so it has a new place in the order. But a
        // client that has timed out does not read a slow acknowledgement, and retries the batch with its timestamps.
        let is_client_retry = waited >= SLOW_ACK_DURATION && is_same_batch;
        if (known.acknowledged_at.take().is_some() && !is_client_retry) || !known.latest.wants_ack {
            self.sends += 1;
            (known.sequence, known.first) = (self.sends, send);
        }
        // A client that retries after it has lost all connections keeps the timestamps.
        let is_new_process = last_exit > known.first.when.fact && known.first.max_timestamp_ms != send.max_timestamp_ms;
        known.has_changed_producer = is_new_process || known.first.sender != send.sender || !known.first.origin.may_be(send.origin);
        known.latest = send;
    }

    fn insert(&mut self, identity: Identity, key: u64, send: Attempt) {
        self.sends += 1;
        let (sequence, copies) = (self.sends, Vec::with_capacity(1));
        let record = TrackedRecord {
            key,
            sequence,
            original_sequence: sequence,
            first: send,
            latest: send,
            acknowledged_at: None,
            is_ambiguous: false,
            earlier_in_flight: 0,
            may_be_retried: false,
            is_sent_anew: false,
            has_changed_producer: false,
            copies,
        };
        self.records.insert(identity, record);
    }

    /// Notes that a transactional `send` has thrown an exception, so the application does not mean to commit the record.
    pub(super) fn on_send_refused(&mut self, record: RecordId, when: FactAt) {
        if self.records.contains_key(&Identity::Simulated(record)) {
            self.unrequested.insert(Identity::Simulated(record), when.fact);
        }
    }

    /// Notes that a simulated producer sent a record with acks=0.
    pub(super) fn on_sent_without_ack(&mut self, record: RecordId) {
        if let Some(known) = self.records.get_mut(&Identity::Simulated(record)) {
            known.latest.wants_ack = false;
            self.unacknowledged.insert(Identity::Simulated(record));
        }
    }

    /// Notes the acknowledgement of an external client's record. Returns the time of its first attempt, if that is known.
    pub(super) fn on_acknowledged(&mut self, digest: RecordDigest, at: Micros) -> Option<Micros> {
        let identity = Identity::Content(digest.content);
        let known = self.records.get_mut(&identity)?;
        if known.earlier_in_flight > 0 {
            known.earlier_in_flight -= 1;
            return None;
        }
        if !self.unacknowledged.remove(&identity) {
            return None;
        }
        known.acknowledged_at = Some(at);
        Some(known.first.when.at).filter(|_| !known.is_ambiguous && known.first.origin.may_be(known.latest.origin))
    }

    fn is_unacknowledged(&self, digest: RecordDigest) -> bool {
        self.unacknowledged.contains(&Identity::Content(digest.content))
    }

    /// An external client's record, if it awaits an acknowledgement.
    fn awaiting_ack(&self, digest: RecordDigest) -> Option<&TrackedRecord> {
        self.records.get(&Identity::Content(digest.content)).filter(|_| self.is_unacknowledged(digest))
    }

    /// Whether an external client's record has no acknowledgement, and one that comes `now` is not slow.
    pub(super) fn awaits_prompt_ack(&self, digest: RecordDigest, now: Micros) -> bool {
        self.awaiting_ack(digest).is_some_and(|record| now - record.latest.when.at < SLOW_ACK_DURATION)
    }

    /// Whether an external client has sent a record again that had no acknowledgement, and still awaits one.
    pub(super) fn is_being_retried(&self, digest: RecordDigest) -> bool {
        self.awaiting_ack(digest).is_some_and(|record| record.may_be_retried && record.first.when != record.latest.when)
    }

    pub(super) fn on_commit_requested(&mut self, digest: RecordDigest) {
        self.unrequested.remove(&Identity::Content(digest.content));
    }

    pub(super) fn on_commit_confirmed(&mut self, digest: RecordDigest) {
        if self.is_unacknowledged(digest) {
            self.unacknowledged_at_commit.insert(Identity::Content(digest.content));
        }
    }

    pub(super) fn was_unacknowledged_at_commit(&self, digest: RecordDigest) -> bool {
        self.unacknowledged_at_commit.contains(&Identity::Content(digest.content))
    }

    /// The copies of the records whose commit their producer has not asked for. A delayed one can still end up in the next transaction.
    pub(super) fn unrequested_copies(&self) -> impl Iterator<Item = &StoredCopy> {
        self.unrequested.iter().flat_map(|(identity, sent)| self.records[identity].copies.iter().filter(|copy| copy.appended.fact > *sent))
    }

    /// The latest attempt of each record that is not stored, although the transaction in which it was sent is committed.
    pub(super) fn missing_from_commits<'a>(&'a self, counts: &'a impl Fn(&StoredCopy) -> bool) -> impl Iterator<Item = Attempt> {
        let records = self.unacknowledged_at_commit.iter().map(|identity| &self.records[identity]);
        records.filter(move |record| !record.copies.iter().any(counts)).map(|record| record.latest)
    }

    pub(super) fn on_appended(&mut self, identity: Identity, copy: StoredCopy, is_transactional: bool) {
        let Some(record) = self.records.get_mut(&identity) else { return };
        // The transaction that follows an aborted one may send the same records in a new order.
        if is_transactional && matches!(identity, Identity::Content(_)) && !self.weakly_retried.contains(&identity) {
            self.sends += 1;
            record.sequence = self.sends;
        }
        // A failed record keeps its place among those of its first producer, also if another client sends it again. If the first
        // producer's attempt arrives after that, it also follows the other client's records.
        let successor = Some(record.latest.sender).filter(|latest| ![copy.sender, record.first.sender].contains(latest));
        for sender in successor.into_iter().chain([record.first.sender]) {
            let history = self.keys.entry((sender, record.key, copy.partition)).or_default();
            history.is_suspect |= history.appends.last().is_some_and(|(_, sequence, _)| *sequence > record.sequence);
            history.is_suspect |= history.max_timestamp_ms.is_some_and(|newest| record.first.may_be_older_than(newest));
            history.max_timestamp_ms = history.max_timestamp_ms.max(Some(record.first.max_timestamp_ms));
            history.appends.push((identity, record.sequence, record.copies.len()));
        }
        record.copies.push(copy);
        if record.copies.len() == 2 {
            self.repeated.insert(identity);
        }
    }

    /// The positions of all copies in a partition.
    pub(super) fn positions_mut(&mut self, partition: i32) -> impl Iterator<Item = &mut OffsetAndEpoch> {
        let copies = self.records.values_mut().flat_map(|record| &mut record.copies);
        copies.filter(move |copy| copy.partition == partition).map(|copy| &mut copy.position)
    }

    /// The second and later copies of each record, and whether each is certainly a duplicate. `counts` selects the copies that consumers
    /// can read.
    pub(super) fn extra_copies<'a>(&'a self, counts: &'a impl Fn(&StoredCopy) -> bool) -> impl Iterator<Item = (&'a StoredCopy, bool)> {
        self.repeated.iter().flat_map(move |identity| {
            let is_certain = matches!(identity, Identity::Simulated(_)) || !self.has_equal_records;
            self.records[identity].copies.iter().filter(|copy| counts(copy)).skip(1).map(move |copy| (copy, is_certain))
        })
    }

    /// The copies of an external client's record, or `None` if it was sent before the audit began.
    pub(super) fn copies(&self, digest: RecordDigest) -> Option<&[StoredCopy]> {
        Some(&self.records.get(&Identity::Content(digest.content))?.copies)
    }

    /// The copies of each record that has several, and whether the record is known only by its content.
    pub(super) fn copies_of_repeated(&self) -> impl Iterator<Item = (&[StoredCopy], bool)> {
        let is_one_record = |identity: &&Identity| matches!(identity, Identity::Simulated(_)) || !self.has_equal_records;
        self.repeated
            .iter()
            .filter(is_one_record)
            .map(|identity| (&self.records[identity].copies[..], matches!(identity, Identity::Content(_))))
    }

    /// The records whose first copy follows the first copy of a later record with the same key, and the duplicates that leave a key with
    /// an outdated value. Copies are ordered by `rank` and then by offset, and those without a rank are left out. In the `rearranged`
    /// partitions, that is not the order of the appends.
    pub(super) fn reorderings(
        &self,
        rank: &dyn Fn(&StoredCopy) -> Option<i32>,
        is_acknowledged: &dyn Fn(&StoredCopy) -> bool,
        rearranged: &[i32],
    ) -> Vec<Reordering> {
        let mut found = Vec::new();
        for ((.., partition), history) in &self.keys {
            if !history.is_suspect && !rearranged.contains(partition) {
                continue;
            }
            let copy = |(identity, sequence, index): &(Identity, u64, usize)| (*identity, *sequence, self.records[identity].copies[*index]);
            let mut copies: Vec<_> = history.appends.iter().map(copy).filter(|(.., copy)| rank(copy).is_some()).collect();
            copies.sort_by_cached_key(|(.., copy)| (rank(copy), copy.position.offset));
            let (mut seen, mut latest) = (BTreeSet::new(), None::<(u64, &TrackedRecord)>);
            let (last, mut highest_acknowledged, mut highest_duplicate) = (copies.len().saturating_sub(1), 0, 0);
            for (index, (identity, sequence, copy)) in copies.into_iter().enumerate() {
                let record = &self.records[&identity];
                // While no later record has an acknowledgement, their own retries may still follow.
                let is_final = index == last && record.has_key() && sequence < highest_acknowledged && !record.is_sent_anew;
                let is_harmless_duplicate = !seen.insert(identity) && !is_final;
                if !record.is_ambiguous && record.copies.iter().any(is_acknowledged) {
                    highest_acknowledged = highest_acknowledged.max(sequence);
                }
                match latest {
                    _ if record.is_ambiguous => {}
                    _ if is_harmless_duplicate => highest_duplicate = highest_duplicate.max(sequence),
                    Some((highest, later)) if sequence < highest => {
                        found.push(Reordering { copy, evidence: record.evidence_before(later, &copy) })
                    }
                    // The duplicate that has overtaken this record may have been a new record with an earlier value.
                    _ if sequence < highest_duplicate => found.push(Reordering { copy, evidence: OrderEvidence::SeenFirst }),
                    _ => {
                        let before = latest.replace((sequence, record)).map(|(_, before)| before.first);
                        let other_batch = before.filter(|before| before.when.fact != record.first.when.fact);
                        if other_batch.is_some_and(|before| record.first.may_be_older_than(before.max_timestamp_ms)) {
                            found.push(Reordering { copy, evidence: OrderEvidence::Timestamp });
                        }
                    }
                }
            }
        }
        found
    }

    /// The copies that are the last of their key and partition, although an external client had written the same record before a later,
    /// acknowledged one. The copy may be a late retry or a replay, but the application may also have returned to an earlier value.
    pub(super) fn repeated_old_values(
        &self,
        counts: &impl Fn(&StoredCopy) -> bool,
        is_acknowledged: &impl Fn(&StoredCopy) -> bool,
    ) -> Vec<StoredCopy> {
        let repeated = self.repeated.iter().map(|identity| &self.records[identity]);
        let keys: BTreeSet<u64> = repeated.filter(|record| record.has_key() && record.may_be_retried).map(|record| record.key).collect();
        let mut by_key = SortedMap::<_, Vec<(&StoredCopy, &TrackedRecord)>>::new();
        for record in self.records.values().filter(|record| keys.contains(&record.key)) {
            let copies = record.copies.iter().filter(|copy| counts(copy));
            copies.for_each(|copy| by_key.entry((record.key, copy.partition)).or_default().push((copy, record)));
        }
        let old_value = |copies: &[(&StoredCopy, &TrackedRecord)]| {
            let (last, record) = copies.iter().max_by_key(|(copy, _)| copy.position).filter(|(_, record)| record.may_be_retried)?;
            let order = |record: &TrackedRecord| record.copies.iter().find(|copy| counts(copy)).map(|copy| copy.position);
            copies.iter().any(|(copy, other)| is_acknowledged(copy) && order(other) > order(record)).then_some(**last)
        };
        by_key.values().map(Vec::as_slice).filter_map(old_value).collect()
    }

    /// The acknowledged copies that follow a record of the same external client and key which is neither acknowledged nor stored.
    pub(super) fn after_missing_records(
        &self,
        counts: &impl Fn(&StoredCopy) -> bool,
        is_acknowledged: &impl Fn(&StoredCopy) -> bool,
    ) -> Vec<StoredCopy> {
        let is_plain =
            |identity: &&Identity| matches!(self.records[*identity].latest, Attempt { wants_ack: true, is_transactional: false, .. });
        let failed = self.unacknowledged.iter().filter(is_plain).chain(&self.weakly_retried);
        let missing = failed.map(|identity| &self.records[identity]).filter(|record| !record.copies.iter().any(counts));
        let successor = |record: &TrackedRecord| {
            let appends = &self.keys.get(&(record.first.sender, record.key, record.first.partition))?.appends;
            let later = appends.iter().rev().filter(|(_, sequence, _)| *sequence > record.sequence);
            later.map(|(identity, _, index)| self.records[identity].copies[*index]).find(is_acknowledged)
        };
        missing.filter_map(successor).collect()
    }

    /// For each key with several of the `stored` records of a partition, their positions in ascending order.
    pub(super) fn versions(&self, partition: i32, stored: &RecordSet) -> Vec<Vec<OffsetAndEpoch>> {
        let mut by_key = BTreeMap::<u64, Vec<OffsetAndEpoch>>::new();
        for record in self.records.values().filter(|record| record.has_key()) {
            let copies = record.copies.iter().filter(|copy| copy.partition == partition && stored.has(copy.position));
            by_key.entry(record.key).or_default().extend(copies.map(|copy| copy.position));
        }
        by_key.values_mut().for_each(|positions| positions.sort_unstable());
        by_key.into_values().filter(|positions| positions.len() > 1).collect()
    }

    /// For each key whose latest `stored` record in a partition is followed by `lost` ones, that record and the number of the fact that
    /// appended the first of those.
    pub(super) fn followed_by_lost(&self, partition: i32, stored: &RecordSet, lost: &RecordSet) -> Vec<(OffsetAndEpoch, u64)> {
        let mut by_key = BTreeMap::<u64, Vec<&StoredCopy>>::new();
        for record in self.records.values().filter(|record| record.has_key() && !lost.is_empty()) {
            by_key.entry(record.key).or_default().extend(record.copies.iter().filter(|copy| copy.partition == partition));
        }
        let pair = |copies: Vec<&StoredCopy>| {
            let latest = copies.iter().map(|copy| copy.position).filter(|position| stored.has(*position)).max()?;
            let later = copies.iter().filter(|copy| copy.position > latest && lost.has(copy.position));
            Some((latest, later.map(|copy| copy.appended.fact).min()?))
        };
        by_key.into_values().filter_map(pair).collect()
    }

    /// The positions of the records of a partition that have no key.
    pub(super) fn without_key(&self, partition: i32) -> RecordSet {
        let copies = self.records.values().filter(|record| !record.has_key()).flat_map(|record| &record.copies);
        copies.filter(|copy| copy.partition == partition).map(|copy| copy.position.into()).collect()
    }

    /// The digests of all keys that were stored, each with its partition, and the offset of the latest record that has it.
    pub(super) fn key_digests(&self) -> BTreeMap<(i32, u64), i64> {
        let mut offsets = BTreeMap::new();
        for ((_, key, partition), history) in &self.keys {
            let offset = history.appends.last().map_or(0, |(identity, _, index)| self.records[identity].copies[*index].position.offset);
            offsets.entry((*partition, *key)).and_modify(|latest| *latest = offset.max(*latest)).or_insert(offset);
        }
        offsets
    }

    /// Whether a producer has stored two records with the same key in a partition.
    pub(super) fn has_repeated_key(&self, counts: &impl Fn(&StoredCopy) -> bool) -> bool {
        self.keys.values().filter(|history| history.appends.len() > 1).any(|history| {
            let mut stored = history.appends.iter().filter(|(identity, _, index)| counts(&self.records[identity].copies[*index]));
            stored.next().is_some_and(|(first, ..)| stored.any(|(other, ..)| other != first || self.has_equal_records))
        })
    }

    /// Counts the keys that a producer has stored in several partitions, and returns a record of one of them.
    pub(super) fn keys_in_several_partitions(&self, counts: &impl Fn(&StoredCopy) -> bool) -> (Option<&StoredCopy>, u64) {
        let no_key = RecordDigest::new(None, None).key;
        let first_copy = |history: &KeyHistory| {
            history.appends.iter().map(|(identity, _, index)| &self.records[identity].copies[*index]).find(|copy| counts(copy))
        };
        let keys: Vec<_> = self.keys.iter().filter(|((_, key, _), _)| *key != no_key).collect();
        let by_key = keys.chunk_by(|((sender, key, _), _), ((other_sender, other_key, _), _)| (sender, key) == (other_sender, other_key));
        let mut moved =
            by_key.filter(|all| all.len() > 1).filter_map(|all| all.iter().filter_map(|(_, history)| first_copy(history)).nth(1));
        let first = moved.next();
        (first, first.into_iter().chain(moved).count() as u64)
    }

    /// The records that have no acknowledgement. Those of simulated producers are included only if they were sent with acks=0.
    pub(super) fn unacknowledged<'a>(
        &'a self,
        counts: &'a impl Fn(&StoredCopy) -> bool,
        is_acknowledged: &'a impl Fn(&StoredCopy) -> bool,
    ) -> impl Iterator<Item = Unacknowledged> {
        self.unacknowledged.union(&self.weakly_retried).filter_map(move |identity| {
            let record = &self.records[identity];
            let is_stored = record.copies.iter().any(counts);
            let has_failed = !is_stored && self.weakly_retried.contains(identity) && !record.copies.iter().any(is_acknowledged);
            let attempt = Attempt { wants_ack: record.latest.wants_ack || has_failed, ..record.first };
            let is_unrequested = record.first.is_transactional && self.unrequested.contains_key(identity);
            (has_failed || self.unacknowledged.contains(identity)).then_some(Unacknowledged { attempt, is_stored, is_unrequested })
        })
    }

    pub(super) fn refused_in_transactions<'a>(&'a self, topic: &'a Topic, incarnation: usize) -> impl Iterator<Item = RefusedRecord<'a>> {
        let records = self.unrequested.keys().filter_map(|identity| self.records.get(identity));
        records.filter(|record| record.copies.is_empty()).filter_map(move |TrackedRecord { key, first, .. }| match first.origin {
            Origin::ProducerId(producer_id) => {
                let write = OutputWrite { producer_id, sender: Some(first.sender), topic, incarnation, fact: first.when.fact };
                Some(RefusedRecord { key: *key, write })
            }
            Origin::Simulated | Origin::Connection(_) => None,
        })
    }
}

impl Attempt {
    /// Whether this may be the retry of a request that was lost with its connection before the cluster read it, and was sent before a
    /// record with this timestamp. Java's `RecordAccumulator.reenqueue` reverses the order of two such batches.
    fn may_be_older_than(&self, timestamp_ms: i64) -> bool {
        // `age` is clamped, so it does not give a timestamp that lies in the future or before the run.
        let from_age = if self.age > 0 { (self.when.at - self.age) / MILLISECOND } else { i64::MAX };
        let min_timestamp_ms = from_age.min(self.max_timestamp_ms);
        self.may_be_unseen_retry && (min_timestamp_ms < timestamp_ms || (min_timestamp_ms == timestamp_ms && self.age >= MIN_RETRY_AGE))
    }
}

impl Origin {
    /// Whether two attempts can come from the same producer. A producer keeps its id, but not its connection.
    fn may_be(self, other: Origin) -> bool {
        self == other || matches!((self, other), (Origin::Connection(_), Origin::Connection(_)))
    }
}

impl TrackedRecord {
    /// What shows that this record, which was seen first and stored as `copy`, is older than `other`.
    ///
    /// A record can be seen first although it is newer, if the first attempt of the other one was lost with its connection.
    fn evidence_before(&self, other: &TrackedRecord, copy: &StoredCopy) -> OrderEvidence {
        let shares_origin = [self.first, self.latest].iter().any(|own| [other.first.origin, other.latest.origin].contains(&own.origin));
        if self.has_changed_producer {
            OrderEvidence::ChangedProducer
        } else if other.original_sequence < self.original_sequence {
            // An application may send a whole chunk again in its old order, with the records that were acknowledged.
            OrderEvidence::SeenFirst
        } else if shares_origin && self.first.max_timestamp_ms <= other.first.max_timestamp_ms {
            OrderEvidence::Certain
        } else if copy.appended.at - self.first.when.at < SLOW_ACK_DURATION {
            OrderEvidence::SeenJustBefore
        } else {
            OrderEvidence::SeenFirst
        }
    }
}

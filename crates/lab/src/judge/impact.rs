//! Sums up what the predicates find for each client and each partition.

use super::history::{Failure, Op};
use super::promises::waits::{self, End, Wait};
use super::promises::{check, reads, storage};
use super::report::{ClientErrorCount, ClientImpactReport, ClientReport, ClientStats, ClientWait, Note, ReportedClient};
use super::verdict::{self, Case, Gap, Harm, Witness};
use super::{Judgement, Recorder};
use crate::cluster::FIRST_CLIENT;
use crate::kafka::clients::library::Library;
use crate::kafka::errors::ErrorCode;
use crate::kafka::record::TopicPartition;
use crate::language::command::Promise;
use crate::ledger::OffsetAndEpoch;
use crate::sim::{Micros, NodeId};
use crate::world::World;
use std::collections::{BTreeMap, BTreeSet};

/// A client that sends the same request this many times in a row is probably stuck.
const MIN_REPORTED_REPEATS: u64 = 1_000;

#[derive(Default)]
struct Tallies {
    clients: BTreeMap<ReportedClient, ClientStats>,
    partitions: BTreeMap<TopicPartition, ClientStats>,
}

impl Tallies {
    fn count(&mut self, client: Option<&ReportedClient>, partition: Option<&TopicPartition>, update: impl Fn(&mut ClientStats)) {
        client.into_iter().for_each(|client| update(self.clients.entry(client.clone()).or_default()));
        partition.into_iter().for_each(|partition| update(self.partitions.entry(partition.clone()).or_default()));
    }
}

impl Judgement<'_> {
    /// What the clients have experienced. Its waits end with the run. Its harm to records includes what showed while the run settled.
    pub fn report(&self) -> ClientImpactReport {
        let (index, remarks) = (&self.index, &self.recorder.remarks);
        let mut report = ClientImpactReport { since: index.history.began_at, until: index.end(), ..ClientImpactReport::default() };
        let mut tallies = Tallies::default();
        let members = self.count_traffic(&mut tallies, &mut report);
        let mut cases = storage::missing(index).cases;
        for promise in Promise::DEFAULTS.iter().chain(&[Promise::NothingReadLost, Promise::StoredOnce, Promise::ReadOnce]) {
            let evidence = check(promise, index, &self.readings);
            match (promise, evidence.gap) {
                (Promise::NothingLost, gap) => (report.acknowledged, report.maybe_lost) = (evidence.checked, gap.map_or(0, |gap| gap.1)),
                (Promise::NothingReadLost, _) => report.read = evidence.checked,
                (Promise::ReadOnce, Some((Gap::InsideClient, ..))) => report.has_refetched = true,
                (Promise::ReadAll, Some((Gap::Unfinished, count, _))) => report.unread = count,
                _ => {}
            }
            for (group, reread) in evidence.rereads {
                let reader = ReportedClient::Consumer(reread.reader);
                tallies.count(Some(&reader), None, |tally| tally.read_twice += (reread.last - reread.first + 1) as u64);
                [group, reader]
                    .iter()
                    .for_each(|client| tallies.count(Some(client), None, |tally| tally.last_reread = Some(reread.clone())));
            }
            // The other promises have counted the losses and skips of a pipeline.
            let is_own = |case: &Case| *promise != Promise::EffectOnce || matches!(case.harm, Harm::EffectTwice | Harm::NoEffect);
            cases.extend(evidence.cases.into_iter().filter(is_own));
        }
        let alone = self.readings.iter().filter(|reading| !reading.is_group() && !reading.is_external);
        cases.extend(reads::check_skips(index, alone).cases);
        for Case { harm, count, witness } in &cases {
            tallies.count(witness.client.as_ref(), witness.partition.as_ref(), |tally| match harm {
                Harm::Lost | Harm::Unstored | Harm::LostInCompaction => tally.lost += count,
                Harm::MissingWithoutAck => tally.missing_without_ack += count,
                Harm::StoredTwice => tally.stored_twice += count,
                Harm::OutOfOrder => tally.out_of_order += count,
                Harm::Skipped => tally.skipped += count,
                Harm::ReadTwice => tally.read_twice += count,
                _ => {}
            });
        }
        report.lost = lost_positions(&cases);
        cases.extend(self.count_waits(&mut tallies, &mut report));
        for harm in BTreeSet::from_iter(cases.iter().map(|case| case.harm)) {
            let own = || cases.iter().filter(move |case| case.harm == harm);
            report.harms.extend(verdict::worst(own()).map(|worst| (harm, (own().map(|case| case.count).sum(), worst.clone()))));
        }
        for ((client, error), count) in &remarks.application_errors {
            tallies.count(Some(client), None, |tally| *tally.errors.entry(error).or_default() += count);
        }
        for ((node, partition, error), count) in &remarks.retries {
            tallies
                .count(Some(&ReportedClient::Producer(*node)), Some(partition), |tally| *tally.retried.entry(error).or_default() += count);
        }
        let client_report = |(client, tally): (ReportedClient, ClientStats)| {
            let (name, is_member) = match &client {
                ReportedClient::Group(group) => (group.clone(), false),
                ReportedClient::Producer(node) => (self.world.name(*node), false),
                ReportedClient::Consumer(node) => (self.world.name(*node), members.contains(node)),
            };
            ClientReport { client, name, is_member, tally }
        };
        let is_client = |(client, _): &(ReportedClient, _)| !matches!(client, ReportedClient::Producer(node) if node.0 < FIRST_CLIENT);
        ClientImpactReport {
            clients: tallies.clients.into_iter().filter(is_client).map(client_report).collect(),
            partitions: tallies.partitions.into_iter().collect(),
            notes: self.recorder.notes(self.world, &report.offline),
            errors: self.recorder.error_counts(self.world),
            faults: remarks.faults.clone(),
            has_external_clients: !self.recorder.external.is_empty(),
            has_equal_records: index.records.iter().any(|record| record.has_double),
            has_merged_records: index.records.iter().any(|record| record.is_repeated),
            written_partitions: index
                .logs
                .iter()
                .filter(|log| log.copies.last().is_some_and(|it| index.is_judged(index.copies[*it].appended)))
                .count() as u64,
            ..report
        }
    }

    /// The acknowledged records that a log has dropped. This takes less time than the report, which lists the same.
    pub fn lost_records(&self) -> Vec<(TopicPartition, OffsetAndEpoch)> {
        lost_positions(&storage::nothing_lost(&self.index).cases)
    }

    /// Counts the writes and the reads. Returns the consumers that have read for a group.
    fn count_traffic(&self, tallies: &mut Tallies, report: &mut ClientImpactReport) -> BTreeSet<NodeId> {
        let (index, mut members) = (&self.index, BTreeSet::new());
        let is_in_run = |id| index.is_judged(id) && index.event(id).at <= index.end();
        for (node, _) in self.world.producers().filter(|(node, _)| self.world.is_up(**node)) {
            tallies.count(Some(&ReportedClient::Producer(*node)), None, |_| {});
        }
        for record in index.records.iter().filter(|record| index.is_judged(record.acked.or(record.failed.map(|(id, _)| id)))) {
            let is_aborted = record.last_copy.is_some_and(|copy| index.copies[copy].first_marker.is_some_and(|(_, is_commit)| !is_commit));
            let (acked, failed) = (record.acked.filter(|id| is_in_run(*id)), record.failed.filter(|(id, _)| is_in_run(*id)));
            let partition = record.log.map(|log| &index.history.logs[log]);
            tallies.count(Some(&ReportedClient::Producer(record.producer)), partition, |tally| match (acked, failed) {
                _ if !record.wants_ack => tally.sent_without_ack += record.count,
                (Some(_), _) => tally.acknowledged += if is_aborted { 0 } else { record.count },
                (None, Some((_, failure))) if !record.is_external && failure != Failure::Attempt => tally.given_up += 1,
                (None, _) => tally.unacked += if self.world.is_up(record.producer) { record.count } else { 0 },
            });
        }
        for (id, event) in index.history.events.iter().enumerate() {
            match &event.op {
                Op::Ack { position: Some(_), .. } if is_in_run(id) => report.acks.record_event(event.at),
                Op::Deliver { delivery, .. } if is_in_run(id) && !delivery.is_acquisition => report.reads.record_event(event.at),
                Op::Want { group, .. } => {
                    members.extend(group.is_some().then_some(event.node));
                    let clients = group.clone().map(ReportedClient::Group).into_iter().chain([ReportedClient::Consumer(event.node)]);
                    clients.for_each(|client| tallies.count(Some(&client), None, |_| {}));
                }
                _ => {}
            }
        }
        for reading in &self.readings {
            for (id, delivery, _) in reading.deliveries(index).filter(|(id, ..)| is_in_run(*id)) {
                let (count, node) = (delivery.ranges.iter().map(|range| (range.to - range.from) as u64).sum::<u64>(), index.event(id).node);
                tallies.count(Some(&reading.reader), Some(&index.history.logs[reading.log]), |tally| tally.read += count);
                if reading.is_group() {
                    members.insert(node);
                    tallies.count(Some(&ReportedClient::Consumer(node)), None, |tally| tally.read += count);
                }
            }
        }
        members
    }

    /// Finds the stalls, in which a client waits for a partition and gets nothing. Returns the longest wait and the failures of each kind.
    fn count_waits(&self, tallies: &mut Tallies, report: &mut ClientImpactReport) -> Vec<Case> {
        let (index, end, mut cases) = (&self.index, self.index.end(), Vec::new());
        let all = [waits::writes(index), waits::reads(index, &self.readings), waits::outages(index)].concat();
        let mut lanes: BTreeMap<_, Vec<&Wait>> = BTreeMap::new();
        for wait in all.iter().filter(|wait| wait.from <= end && index.is_judged(wait.ended())) {
            lanes.entry((wait.harm, &wait.client, wait.log)).or_default().push(wait);
        }
        for ((harm, client, log), waits) in lanes {
            let (partition, to) =
                (log.map(|log| &index.history.logs[log]), |wait: &Wait| wait.ended().map_or(Micros::MAX, |id| index.event(id).at));
            let longest = waits.iter().max_by_key(|wait| to(wait).min(end) - wait.from.max(index.history.began_at));
            cases.extend(longest.map(|wait| Case { harm, count: 1, witness: wait.witness(index, end) }));
            for wait in waits.iter().filter(|wait| matches!(wait.end, End::Failed(_)) && to(wait) <= end) {
                let (harm, witness) = (wait.failure(), wait.witness(index, end));
                cases.push(Case { harm, count: wait.count, witness: Witness { from: witness.to, ..witness } });
            }
            if harm == Harm::Offline {
                report.offline.extend(partition.filter(|_| waits.iter().any(|wait| to(wait) > end)).cloned());
                for wait in &waits {
                    let (from, is_ongoing) = (wait.from.max(index.history.began_at), to(wait) > end);
                    let outage = ClientWait { partition: partition.cloned(), from, to: to(wait).min(end), is_ongoing };
                    tallies.count(None, partition, |tally| outage.keep_if_longest(&mut tally.longest_outage));
                }
                continue;
            }
            let served = BTreeSet::from_iter(waits.iter().filter(|wait| matches!(wait.end, End::Served(_))).map(|wait| to(wait)));
            let intervals = BTreeSet::from_iter(waits.iter().map(|wait| (wait.from.max(index.history.began_at), to(wait))));
            for (from, to) in stalls(intervals, &served) {
                let stall = ClientWait { partition: partition.cloned(), from, to: to.min(end), is_ongoing: to > end };
                tallies.count(client.as_ref(), partition, |tally| match harm {
                    Harm::WriteDelay => stall.keep_if_longest(&mut tally.longest_ack_wait),
                    Harm::CommitDelay => stall.keep_if_longest(&mut tally.longest_commit_wait),
                    _ => stall.keep_if_longest(&mut tally.unread),
                });
                match harm {
                    Harm::WriteDelay => report.acks.record_stall(stall),
                    Harm::ReadDelay => report.reads.record_stall(stall),
                    _ => {}
                }
            }
        }
        cases
    }
}

fn lost_positions(cases: &[Case]) -> Vec<(TopicPartition, OffsetAndEpoch)> {
    let mut lost = Vec::new();
    for Case { count, witness, .. } in cases.iter().filter(|case| case.harm == Harm::Lost) {
        let Some((partition, first)) = witness.partition.as_ref().zip(witness.position) else { continue };
        lost.extend((0..*count as i64).map(|at| (partition.clone(), OffsetAndEpoch { offset: first.offset + at, ..first })));
    }
    lost.sort();
    lost
}

/// Joins the intervals that overlap, and splits them at each instant at which one was served.
fn stalls(intervals: BTreeSet<(Micros, Micros)>, served: &BTreeSet<Micros>) -> Vec<(Micros, Micros)> {
    let mut joined: Vec<(Micros, Micros)> = Vec::new();
    for (from, to) in intervals.into_iter().filter(|(from, to)| from < to) {
        match joined.last_mut().filter(|last| from <= last.1) {
            Some(last) => last.1 = last.1.max(to),
            None => joined.push((from, to)),
        }
    }
    let split = |(from, to): (Micros, Micros)| {
        let ends = served.range(from + 1..to).copied().chain([to]);
        ends.scan(from, |start, end| Some((std::mem::replace(start, end), end)))
    };
    joined.into_iter().flat_map(split).collect()
}

impl Recorder {
    /// The faults of links to clients that never came. Such a name is accepted, because the client could have connected later.
    pub fn faults_without_client(&self, world: &World) -> Vec<String> {
        let is_absent = |node: &NodeId| node.0 >= FIRST_CLIENT && !world.clients.contains_key(node) && !self.external.contains(node);
        let absent = self.remarks.link_faults.iter().filter(|(node, _)| is_absent(node));
        absent.map(|(client, (verb, other))| format!("{verb} {} {}", other.0, world.name(*client))).collect()
    }

    /// The ignored configurations, plus `transaction.version=0` if `world` has a profile before 4.0 and a simulated transactional producer.
    pub(crate) fn unsimulated_configs(&self, world: &World) -> Vec<String> {
        let is_old = world.created.as_ref().is_some_and(|cluster| !cluster.profile.has_transaction_version_2());
        let differs = is_old && world.producers().any(|(_, producer)| producer.client.config().transactional_id.is_some());
        self.remarks.unsimulated.iter().map(ToString::to_string).chain(differs.then(|| "transaction.version=0".to_owned())).collect()
    }

    fn error_counts(&self, world: &World) -> Vec<ClientErrorCount> {
        let seen = |((error, client), count): (&(&'static str, NodeId), &u64)| {
            let library = world.outside_client(*client).and_then(|outside| outside.library.as_ref());
            // A broken connection has no error code, so use the name that the client library gives it.
            let own = library.filter(|_| *error == ErrorCode::NetworkException.name()).and_then(Library::disconnect_error_name);
            ((own.unwrap_or(error), world.name(*client)), *count)
        };
        let sorted: BTreeMap<_, _> = self.remarks.errors.iter().map(seen).collect();
        sorted.into_iter().map(|((error, client), count)| ClientErrorCount { error, client, count }).collect()
    }

    /// The notes on a run that has ended in `world`, with these partitions offline.
    pub(crate) fn notes(&self, world: &World, offline: &[TopicPartition]) -> Vec<Note> {
        let mut notes = Vec::from_iter(self.flaw(world).map(Note::Partial));
        notes.extend(self.remarks.killed.intersection(&self.external).map(|node| Note::OnlyDisconnected(world.name(*node))));
        for (_, client) in world.outside_clients() {
            let repeats = client.repeats.iter().filter(|repeat| repeat.max_count >= MIN_REPORTED_REPEATS);
            notes.extend(repeats.map(|it| Note::RepeatedRequest { client: client.name.clone(), api: it.api, count: it.max_count }));
        }
        notes.extend((!offline.is_empty()).then(|| Note::Offline(offline.to_vec())));
        notes.extend(self.remarks.coordinator_state.notes(world));
        notes.extend(Some(self.remarks.failed_dead_letters.len() as u64).filter(|count| *count > 0).map(Note::DeadLettersFailed));
        notes.extend(Some(Vec::from_iter(world.reassigning_partitions())).filter(|moving| !moving.is_empty()).map(Note::Reassigning));
        notes.extend(Some(self.unsimulated_configs(world)).filter(|names| !names.is_empty()).map(Note::NotSimulated));
        notes
    }
}

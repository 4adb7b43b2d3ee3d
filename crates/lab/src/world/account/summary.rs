//! Builds the report from the state of the accounting and the world.

use super::finding::{Finding, WorstCase};
use super::reads::{MAX_START_DURATION, is_independent};
use super::report::{ClientErrorCount, ClientImpactReport, ClientReport, ClientWait, Coverage, Note, ReportedClient};
use super::{ClientAccounting, PartitionAccount, Tallies};
use crate::cluster::FIRST_CLIENT;
use crate::kafka::clients::consumer::OffsetReset;
use crate::kafka::clients::library::Library;
use crate::kafka::errors::ErrorCode;
use crate::kafka::group::state::GroupState;
use crate::kafka::metadata::registration::NO_LEADER;
use crate::kafka::protocol::{Api, Request};
use crate::kafka::record::{Topic, TopicPartition};
use crate::kafka::zookeeper::ZOOKEEPER;
use crate::language::command::SubscriptionSpec;
use crate::ledger::record_set::RecordSet;
use crate::ledger::{Losses, OffsetAndEpoch};
use crate::sim::network::NetworkLink;
use crate::sim::{Micros, NodeId, SECOND, SortedMap};
use crate::world::World;
use std::borrow::Cow;
use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::rc::Rc;

/// A client that sends the same request this many times in a row is probably stuck.
const MIN_REPORTED_REPEATS: u64 = 1_000;

/// A report that is being built.
pub(super) struct Summary<'a> {
    account: &'a ClientAccounting,
    pub(super) world: &'a World,
    pub(super) now: Micros,
    pub(super) tallies: Tallies,
    pub(super) coverage: Coverage,
    lost: Vec<(TopicPartition, OffsetAndEpoch)>,
}

impl ClientAccounting {
    /// The report up to the world's current time.
    pub fn report(&self, world: &World) -> ClientImpactReport {
        self.report_until(world, world.now)
    }

    /// The report up to `now`, assuming that nothing else happens before then. Ongoing waits are counted until `now`.
    pub(crate) fn report_until(&self, world: &World, now: Micros) -> ClientImpactReport {
        let mut tallies = self.tallies.clone();
        self.add_ongoing_ack_waits(world, now, &mut tallies);
        self.add_ongoing_silences(world, now, &mut tallies);
        self.add_ongoing_read_waits(world, now, &mut tallies);
        for (client, partition) in self.unstarted_consumers(world) {
            tallies.clients.entry(client.clone()).or_default().unstarted += 1;
            if let Some(from) = self.wanted_record_since(&client, &partition).filter(|from| now - from > MAX_START_DURATION) {
                tallies.add_stall(&client, true, ClientWait::new(Some(&partition), from, now).ongoing());
            }
            tallies.add_never_started(client, &partition, now);
        }
        self.add_delayed_starts(world, now, &mut tallies);
        self.holes.cases(world).for_each(|(finding, hole)| tallies.findings.add(finding, 1, Some(hole)));
        let coverage = Coverage {
            partitions: self.leaders.report(now, &mut tallies.findings),
            has_external_clients: !self.outside.is_empty(),
            has_external_writes: self.has_external_writes,
            ..Coverage::default()
        };
        let offline: Vec<TopicPartition> = self.leaders.outages(now).map(|outage| outage.partition).collect();
        let cut: BTreeSet<NodeId> =
            world.network.changed_links().filter(|(_, link)| is_blocked(link)).flat_map(|((a, b), _)| [*a, *b]).collect();
        let cut_leader = |partition: &TopicPartition| {
            if is_about_to_be_deposed(world, partition) {
                return Some(0);
            }
            let leader = world.leader(partition).filter(|leader| cut.contains(&NodeId(*leader)))?;
            Some(world.brokers.get(&leader)?.replicas.get(partition)?.high_watermark)
        };
        // A leader with a cut link may be about to be replaced. Its uncommitted records are at risk then.
        let failed = Vec::from_iter(offline.iter().filter(|partition| !has_connected_leader(world, partition)));
        let cut_off = self.partitions.keys().filter(|of| !failed.contains(of)).filter_map(|of| Some((of, cut_leader(of)?)));
        for (partition, from) in failed.iter().map(|partition| (*partition, 0)).chain(cut_off) {
            let [at_risk, read] = world.ledger.unreplicated(world, partition).map(|records| records.within(from..i64::MAX));
            let case = read.lowest().map(|first| WorstCase::of_record(partition, first.offset, None, now));
            tallies.findings.add(Finding::UnreplicatedRead, read.len(), case);
            let is_in_flight = |offset| {
                self.partitions.get(partition).and_then(|of| of.history.stored_at(offset)).is_some_and(|stored| now - stored.at < SECOND)
            };
            let can_replicate =
                !failed.contains(&partition) && reaches_follower(world, partition) && !is_about_to_be_deposed(world, partition);
            if can_replicate && at_risk.lowest().is_some_and(|first| is_in_flight(first.offset)) {
                continue;
            }
            let case = at_risk.lowest().map(|first| WorstCase::of_record(partition, first.offset, None, now));
            tallies.findings.add(Finding::Unreplicated, at_risk.len(), case);
        }
        tallies.findings.add(Finding::RepeatedDeadLetter, self.dead_letters.possible_duplicates(), None);
        tallies.findings.add(Finding::OmittedFromStream, world.omitted_stream_records.saturating_sub(self.omitted_before), None);
        tallies.findings.add(Finding::DeadLetterFailed, self.dead_letters.failures(), None);

        let mut summary = Summary { account: self, world, now, tallies, coverage, lost: Vec::new() };
        self.audit.summarize(&mut summary);
        self.earlier_run.iter().for_each(|earlier| earlier.add_new_harm(world, now, &mut summary.tallies));
        // A partition can lose records from before the accounting began without any client using it since.
        for (partition, losses) in world.ledger.all_losses(world) {
            if !self.audit.covers(partition) {
                summary.add_losses(partition, None, &losses);
            }
        }
        let Summary { tallies: Tallies { clients, partitions, findings, acks, reads, largest_reread }, coverage, lost, .. } = summary;
        let clients = clients.into_iter().map(|(client, tally)| {
            let name = match &client {
                ReportedClient::Group(group) => group.clone(),
                ReportedClient::Producer(node) | ReportedClient::Consumer(node) => world.name(*node),
            };
            let is_member = matches!(client, ReportedClient::Consumer(node) if self.has_had_group(node));
            ClientReport { is_member, client, name, tally }
        });
        ClientImpactReport {
            since: self.since,
            until: now,
            clients: clients.collect(),
            partitions: partitions.into_iter().collect(),
            notes: self.notes(world, &offline),
            offline,
            expired: self.expired.clone(),
            has_silent_failure: self.has_silent_failure,
            findings,
            coverage,
            lost,
            largest_reread,
            faults: self.faults.clone(),
            errors: self.error_counts(world),
            acks,
            reads,
        }
    }

    /// Whether a partition has no leader, or one that is cut off from the controller. The next election can then still lose records.
    pub fn awaits_election(&self, world: &World) -> bool {
        self.has_offline(world.now) || self.partitions.keys().any(|partition| is_about_to_be_deposed(world, partition))
    }

    /// The time at which the last write that a fault or a slow link delays will reach its broker.
    pub fn last_arrival(&self, world: &World) -> Micros {
        let is_write = |request: &Request| matches!(request.api(), Api::Produce | Api::EndTxn | Api::OffsetCommit | Api::TxnOffsetCommit);
        let writes =
            world.messages().filter(|(flight, request, _)| !flight.held && self.outside.contains(&flight.from) && is_write(request));
        writes.map(|(flight, ..)| flight.arrives_at).fold(self.delayed_until, Micros::max)
    }

    /// The time at which the user's application ended, if all external clients are gone. The cluster runs on after a test, and they do
    /// not wait during that time.
    fn application_end(&self, world: &World) -> Option<Micros> {
        let has_ended = !self.outside.is_empty() && !self.outside.iter().any(|node| world.is_up(*node));
        has_ended.then_some(self.last_disconnect_at)
    }

    pub(super) fn has_external_member(&self, client: &ReportedClient) -> bool {
        let ReportedClient::Group(group) = client else { return false };
        self.groups.iter().any(|(node, groups)| self.outside.contains(node) && groups.contains(group))
            || self.former_members.iter().any(|(_, former)| former == group)
    }

    fn add_ongoing_read_waits(&self, world: &World, now: Micros, tallies: &mut Tallies) {
        let ended_at = self.application_end(world);
        let existing = self.partitions.iter().map(|(partition, of)| (partition, of, None));
        for (partition, of, deleted_at) in existing.chain(self.deleted.iter().map(|of| (&of.partition, &of.account, Some(of.at)))) {
            let now = deleted_at.unwrap_or(now);
            let outcomes = LazyCell::new(|| self.audit.aborted_and_open(partition, deleted_at));
            // A record whose transaction has not committed may never have to be read. The ledger knows only the existing topics.
            let uncommitted = LazyCell::new(|| match deleted_at {
                Some(_) => outcomes.iter().flat_map(RecordSet::ranges).collect(),
                None => world.ledger.uncommitted(partition),
            });
            let first_unaborted = |offset| of.history.first_outside(offset, &outcomes[0]);
            for wait in &of.unstarted {
                tallies.findings.add_wait(Finding::DelayedJoin, wait.clone());
                let is_late = matches!(wait.client, Some(ReportedClient::Group(_))) && wait.duration() > MAX_START_DURATION;
                if let Some(client) = wait.client.clone().filter(|client| (is_late || deleted_at.is_some()) && !of.has_started(client)) {
                    tallies.add_never_started(client, partition, now);
                }
            }
            for ((group, finding), wait) in &of.removed_during_start {
                let reader = of.readers.get(group);
                let is_waiting = self.subscriptions.wants(group, partition) || reader.is_some_and(|reader| reader.owner.is_some());
                let until = ended_at.filter(|_| self.has_external_member(group)).map_or(now, |at| at.min(now));
                let given_up_at = of.unstarted.iter().filter(|ended| ended.client == wait.client).map(|ended| ended.to);
                let is_late = given_up_at.chain(is_waiting.then_some(until)).any(|at| at - wait.from > MAX_START_DURATION);
                // `check_first_position` has judged a group that has a position.
                if is_late && reader.is_none_or(|reader| reader.next.is_none()) {
                    tallies.findings.add(*finding, 1, Some(wait.clone()));
                }
            }
            for wait in &of.abandoned {
                let committed = of.history.first_outside(wait.offset, &uncommitted);
                if let Some(offset) = first_unaborted(wait.offset).filter(|offset| Some(*offset) != committed) {
                    tallies.findings.add(Finding::PendingReads, 1, Some(WorstCase { offset, ..wait.clone() }));
                }
                let Some(offset) = committed else { continue };
                let stored = of.history.stored_by(offset).filter(|_| offset != wait.offset);
                let from = stored.map_or(wait.from, |stored| stored.at.clamp(wait.from, wait.to));
                tallies.findings.add_wait(Finding::ReadDelay, WorstCase { offset, from, ..wait.clone() });
            }
            for (client, reader) in &of.readers {
                let is_member = |node| match client {
                    ReportedClient::Group(group) => self.is_member_of(node, group),
                    _ => self.is_member(node),
                };
                let has_stopped = |node| !is_member(node) && world.outside_client(node).is_some_and(|of| of.has_finished(partition));
                // A simulated consumer is expected to come back.
                let is_external = reader.owner.map_or_else(|| self.has_external_member(client), |owner| self.outside.contains(&owner));
                let has_finished = || match client {
                    ReportedClient::Consumer(node) => has_stopped(*node),
                    ReportedClient::Group(group) => {
                        is_external && reader.was_caught_up && has_no_subscriber(world, group, &partition.topic)
                    }
                    ReportedClient::Producer(_) => false,
                };
                let ended_at = ended_at.filter(|_| is_external && is_independent(&self.groups, client));
                let (offset, is_independent) = (reader.next.unwrap_or(reader.committed), is_independent(&self.groups, client));
                // A consumer with `assign` can't tell its group that it is done, other than by no longer fetching.
                let assigning = reader.owner.filter(|owner| self.offset_groups.contains_key(owner));
                let is_done = reader.is_done || (matches!(client, ReportedClient::Group(_)) && assigning.is_some_and(has_stopped));
                // A reader that has gone back waits only for the records that it has never read.
                let offset = offset.max(reader.read_to);
                let waits_since = reader.waits_since.filter(|_| !is_done && offset < of.end);
                let has_finished = waits_since.is_some() && has_finished();
                if let Some((since, to)) = waits_since.zip(reader.released_at).filter(|(since, to)| has_finished && since < to) {
                    tallies.add_unread(client, is_independent, offset, ClientWait::new(Some(partition), since, to));
                }
                // A member that has left or crashed has not unsubscribed.
                let is_done = is_done || (has_finished && !reader.is_given_up && matches!(client, ReportedClient::Group(_)));
                let waits_since = waits_since.filter(|_| !has_finished);
                let node = if let ReportedClient::Consumer(node) = client { Some(*node) } else { reader.owner };
                let is_in_flight = |since| now - since <= SECOND && node.is_some_and(|node| world.is_up(node));
                let is_left = is_done && reader.next.is_some_and(|next| next < reader.unsubscribed_at_offset.unwrap_or(of.end));
                let has_no_group = self.reads_without_group(client, partition);
                let is_pending = is_left || ((is_independent || has_no_group) && waits_since.is_some_and(|since| !is_in_flight(since)));
                if is_pending && first_unaborted(offset).is_some() {
                    let case = WorstCase { client: Some(client.clone()), ..WorstCase::of_record(partition, offset, None, now) };
                    tallies.findings.add(Finding::PendingReads, 1, Some(case));
                }
                // With `latest` or `by_duration`, the first position may lie after records that were stored before the consumer started.
                let unplaced = node.and_then(|node| world.consumer(node)).filter(|_| reader.next.is_none() && reader.committed == 0);
                let reset = unplaced.map(|consumer| consumer.client.config().auto_offset_reset);
                let wait = match matches!(reset, Some(OffsetReset::Latest | OffsetReset::ByDuration(_))) {
                    true => waits_since.zip(of.history.first_stored_after(reader.since)).map(|(since, (at, new))| (at, since.max(new.at))),
                    false => waits_since.map(|since| (offset, since)),
                };
                let Some((waiting, since)) = wait else { continue };
                let Some(offset) = of.history.first_outside(waiting, &uncommitted) else { continue };
                let since = of.history.stored_by(offset).filter(|_| offset != waiting).map_or(since, |stored| since.max(stored.at));
                let now = ended_at.unwrap_or(now).min(now).max(since);
                tallies.add_unread(client, is_independent, offset, ClientWait::new(Some(partition), since, now).ongoing());
                if let Some(stored) = of.history.stored_by(offset).filter(|_| is_independent) {
                    let (partition, client, from) = (partition.clone(), Some(client.clone()), stored.at.max(reader.since));
                    tallies.findings.add_wait(Finding::ReadDelay, WorstCase { partition, offset, client, from, to: now, fact: None });
                }
            }
        }
    }

    /// Finds the simulated consumers that have never come to a partition with records, for example because they are cut off or were killed.
    pub(crate) fn unstarted_consumers(&self, world: &World) -> Vec<(ReportedClient, TopicPartition)> {
        let mut unstarted = Vec::new();
        let plain = world.consumers().map(|(node, of)| (node, Cow::Borrowed(&of.subscription), of.group.as_ref()));
        let shared =
            world.share_consumers().map(|(node, of)| (node, Cow::Owned(SubscriptionSpec::Topics(of.topics.clone())), Some(&of.group)));
        for (node, subscription, group) in plain.chain(shared) {
            let client = match (&*subscription, group) {
                // What a group of another type reads under the same name is of no use to this consumer.
                _ if world.has_group_type_conflict(*node) => ReportedClient::Consumer(*node),
                (_, Some(group)) => ReportedClient::Group(group.clone()),
                (SubscriptionSpec::Partitions(_), None) => ReportedClient::Consumer(*node),
                (SubscriptionSpec::Topics(_), None) => continue,
            };
            let is_wanted = |partition: &TopicPartition| match &*subscription {
                SubscriptionSpec::Topics(topics) => topics.contains(&partition.topic),
                SubscriptionSpec::Partitions(partitions) => partitions.contains(partition),
            };
            // A consumer that has had its assignment and was closed is not expected to come back.
            let is_expected = world.is_up(*node) || self.killed.contains_key(node) || self.starting.contains_key(node);
            for (partition, of) in self.partitions.iter().filter(|_| is_expected) {
                if of.end > 0 && is_wanted(partition) && !of.has_started(&client) {
                    unstarted.push((client.clone(), partition.clone()));
                }
            }
        }
        unstarted
    }

    fn error_counts(&self, world: &World) -> Vec<ClientErrorCount> {
        let seen = |((error, client), count): (&(&'static str, NodeId), &u64)| {
            let library = world.outside_client(*client).and_then(|outside| outside.library.as_ref());
            // A broken connection has no error code, so use the name that the client library gives it.
            let own = library.filter(|_| *error == ErrorCode::NetworkException.name()).and_then(Library::disconnect_error_name);
            ClientErrorCount { error: own.unwrap_or(error), client: world.name(*client), count: *count }
        };
        let sorted: SortedMap<_, _> = self.errors.iter().map(seen).map(|of| ((of.error, of.client.clone()), of)).collect();
        sorted.into_iter().map(|(_, count)| count).collect()
    }

    /// The ignored configurations, plus `transaction.version=0` if `world` has a profile before 4.0 and a simulated transactional producer.
    pub(crate) fn unsimulated_configs(&self, world: &World) -> Vec<String> {
        let is_old = world.created.as_ref().is_some_and(|cluster| !cluster.profile.has_transaction_version_2());
        let differs = is_old && world.producers().any(|(_, producer)| producer.client.config().transactional_id.is_some());
        self.unsimulated.iter().map(ToString::to_string).chain(differs.then(|| "transaction.version=0".to_owned())).collect()
    }

    /// Whether an internal topic has lost committed records.
    pub(crate) fn has_lost_coordinator_state(&self) -> bool {
        self.coordinator_state.lost_partitions().next().is_some()
    }

    fn notes(&self, world: &World, offline: &[TopicPartition]) -> Vec<Note> {
        let disconnected = self.killed.keys().filter(|node| self.outside.contains(node));
        let mut notes: Vec<Note> = disconnected.map(|node| Note::OnlyDisconnected(world.name(*node))).collect();
        for (_, client) in world.outside_clients() {
            let repeats = client.repeats.iter().filter(|repeat| repeat.max_count >= MIN_REPORTED_REPEATS);
            notes.extend(repeats.map(|of| Note::RepeatedRequest { client: client.name.clone(), api: of.api, count: of.max_count }));
        }
        notes.extend((!offline.is_empty()).then(|| Note::Offline(offline.to_vec())));
        notes.extend(self.coordinator_state.notes(world));
        let moving: Vec<_> = world.reassigning_partitions().collect();
        notes.extend((!moving.is_empty()).then_some(Note::Reassigning(moving)));
        let unsimulated = self.unsimulated_configs(world);
        notes.extend((!unsimulated.is_empty()).then_some(Note::NotSimulated(unsimulated)));
        notes
    }
}

/// Whether a link is cut, or so slow or lossy that timeouts may expire.
fn is_blocked(link: &NetworkLink) -> bool {
    let (lost, sent) = link.loss;
    link.cut || link.latency.saturating_add(link.jitter) > SECOND || lost > sent / 4
}

pub(super) fn are_apart(world: &World, one: NodeId, other: NodeId) -> bool {
    is_blocked(&world.network.link(one, other)) || is_blocked(&world.network.link(other, one))
}

/// Whether a partition's leader is cut off from ZooKeeper, the active controller or most controllers, so that its session may expire.
/// That includes a leader whose session has expired, and that goes on because no broker has learned of it.
fn is_about_to_be_deposed(world: &World, partition: &TopicPartition) -> bool {
    let Some(state) = world.metadata().and_then(|image| image.partition(partition)) else { return false };
    if state.leader == NO_LEADER {
        return true;
    }
    let leader = NodeId(state.leader);
    let lost = || world.controllers.iter().filter(|(id, _)| are_apart(world, leader, NodeId(**id)));
    are_apart(world, leader, ZOOKEEPER) || lost().any(|(_, of)| of.is_active) || lost().count() * 2 > world.controllers.len()
}

/// Whether a partition's leader is running and reaches all other servers. It then stays the leader, even if no client can reach it.
fn has_connected_leader(world: &World, partition: &TopicPartition) -> bool {
    let leads = |id: &i32| world.brokers.get(id).and_then(|broker| broker.replicas.get(partition)?.leader_state()).is_some();
    let Some(leader) = world.leader(partition).filter(|id| world.is_running(*id) && leads(id)).map(NodeId) else { return false };
    let mut blocked = world.network.changed_links().filter(|(_, link)| is_blocked(link));
    !blocked.any(|((a, b), _)| [*a, *b].contains(&leader) && a.max(b).0 < FIRST_CLIENT)
}

/// Whether the links between a partition's leader and one of its followers work.
fn reaches_follower(world: &World, partition: &TopicPartition) -> bool {
    let Some(state) = world.metadata().and_then(|image| image.partition(partition)) else { return false };
    state.replicas.iter().any(|id| *id != state.leader && !are_apart(world, NodeId(*id), NodeId(state.leader)))
}

/// Whether a group runs, and none of its members subscribes to the topic any more.
fn has_no_subscriber(world: &World, group: &str, topic: &Topic) -> bool {
    let known = world.coordinator(group).and_then(|id| world.brokers.get(&id)?.groups.group(group));
    known.is_some_and(|known| known.state() == GroupState::Stable && !known.is_subscribed_to(topic))
}

impl Summary<'_> {
    /// The offset up to which a group wants to read a partition, if it has unsubscribed from its topic.
    pub(super) fn wanted_until(&self, group: &Rc<str>, partition: &TopicPartition, deleted_at: Option<Micros>) -> Option<i64> {
        let reader = self.partition_account(partition, deleted_at).and_then(|of| of.readers.get(&ReportedClient::Group(group.clone())));
        let Some(reader) = reader else { return self.account.subscriptions.has_ended(group, partition).then_some(0) };
        reader.unsubscribed_at_offset.or((reader.is_given_up && has_no_subscriber(self.world, group, &partition.topic)).then_some(0))
    }

    /// Counts the records that a partition has lost since the accounting began.
    pub(super) fn add_losses(&mut self, partition: &TopicPartition, deleted_at: Option<Micros>, losses: &Losses) {
        let (world, now, account) = (self.world, self.now, self.account);
        let before = account.lost_before.get(partition).cloned().unwrap_or_default();
        let (lost, lost_after_read) = (losses.acknowledged.without(&before.acknowledged), losses.read.without(&before.read));
        for (finding, records) in [(Finding::Lost, &lost), (Finding::LostAfterRead, &lost_after_read)] {
            let lost_at = |first| self.partition_account(partition, deleted_at).and_then(|of| of.history.lost_at(first));
            let case = records.lowest().map(|first| WorstCase::of_record(partition, first.offset, lost_at(first), now));
            self.tallies.findings.add(finding, records.len(), case);
        }
        for position in lost.iter() {
            self.tallies
                .count(partition, world.ledger.producer_of(partition, position).map(ReportedClient::Producer), |tally| tally.lost += 1);
            self.lost.push((partition.clone(), position));
        }
    }

    /// Whether a simulated consumer that has not been closed reads a partition for this group.
    pub(super) fn is_wanted(&self, group: &ReportedClient, partition: &TopicPartition) -> bool {
        self.account.subscriptions.wants(group, partition)
    }

    pub(super) fn has_looked_up(&self, node: NodeId, group: &str) -> bool {
        self.account.audit.has_looked_up(node, group)
    }

    pub(super) fn is_external(&self, node: NodeId) -> bool {
        self.account.outside.contains(&node)
    }

    /// The group in which an external consumer with `assign` has last committed offsets.
    pub(super) fn offset_group(&self, node: NodeId) -> Option<Rc<str>> {
        self.account.offset_groups.get(&node).filter(|_| self.is_external(node)).cloned()
    }

    pub(super) fn is_pipeline(&self, group: &Rc<str>) -> bool {
        self.account.audit.has_transactional_commit(group)
    }

    pub(super) fn application_end(&self) -> Option<Micros> {
        self.account.application_end(self.world)
    }

    /// The account of an existing partition, or of the one that was deleted at the given time.
    pub(super) fn partition_account(&self, partition: &TopicPartition, deleted_at: Option<Micros>) -> Option<&PartitionAccount> {
        let Some(at) = deleted_at else { return self.account.partitions.get(partition) };
        self.account.deleted.iter().find(|of| of.at == at && of.partition == *partition).map(|of| &of.account)
    }

    /// The time at which the leader stored the record at this offset, if it is known.
    pub(super) fn stored_at(&self, partition: &TopicPartition, offset: i64) -> Option<Micros> {
        Some(self.account.partitions.get(partition)?.history.stored_at(offset)?.at)
    }
}

//! Finds the risks of a scenario that a search can't show, mostly because the records of its default traffic are few and small, name
//! their partitions, have keys of their own, and include no tombstone.

use super::evidence::NotTestedReason;
use super::partitions::{MAX_RECORD_OVERHEAD, replicas_of};
use super::scope::Scope;
use super::traffic::{TRANSACTION_INTERVAL, is_repeatable, send_of, writes};
use super::unclean_race;
use crate::cluster::ShareNode;
use crate::kafka::broker::truncation::TruncationProtocol;
use crate::kafka::clients::producer::TransactionStatus;
use crate::kafka::protocol::Isolation;
use crate::kafka::record::{Topic, is_internal};
use crate::language::command::{Command, Promise};
use crate::sim::{MILLISECOND, Micros, NodeId};
use crate::world::World;
use crate::world::account::{ClientAccounting, ReportedClient};
use std::collections::BTreeSet;

/// Under steady traffic, a follower counts as caught up only as of its previous fetch (`Replica.updateFetchStateOrThrow`), so its lag can
/// reach two round trips.
const DELAYS_PER_LAG: Micros = 4;
/// TCP doubles its timeout after each loss. At this rate, about one message in a million is delayed for as long as a broker's session.
const MAX_HARMLESS_LOSS_PERCENT: u64 = 10;

/// Why a search with the default traffic can't test its promise. `earlier` is the accounting of the scenario.
pub(super) fn find(scope: &Scope, earlier: &ClientAccounting) -> Option<NotTestedReason> {
    let world = &scope.base.world;
    let of_promise = match scope.promise {
        Promise::NothingLost => short_tombstone_retention(scope),
        Promise::KeyOrder => {
            stale_metadata(world, |known, actual| known != actual).or_else(|| moved_keys(world, earlier)).or_else(|| large_record(scope))
        }
        Promise::WriteWithin(_) => stale_metadata(world, |known, actual| known > actual).or_else(|| large_record(scope)),
        Promise::ReadAll | Promise::ReadWithin(_) => offset_beyond_end(world),
        _ => None,
    };
    of_promise.or_else(|| delay_near_timeout(scope)).or_else(|| open_transaction(scope))
}

/// Why a search can't test its promise, also if the traffic is the user's own.
pub(super) fn with_any_traffic(scope: &Scope) -> Option<NotTestedReason> {
    pending_rebalance(scope).or_else(|| idle_share_consumer(scope)).or_else(|| truncation_race(scope))
}

/// Finds a share consumer that got no record, and for which no other member can stand. Chance decides whose fetch is served first.
fn idle_share_consumer(scope: &Scope) -> Option<NotTestedReason> {
    let world = matches!(scope.promise, Promise::ReadOnce | Promise::ReadWithin(_)).then_some(&scope.trial.world)?;
    let report = scope.trial.report();
    let has_read = |node: NodeId| report.client(&ReportedClient::Consumer(node)).is_some_and(|tally| tally.read > 0);
    let faults = |node| BTreeSet::from_iter(scope.faults.iter().filter(|fault| fault.nodes.contains(node)).map(|fault| fault.kind));
    let (_, idle) = world.share_consumers().filter(|(node, _)| world.is_running(node.0)).find(|(node, member)| {
        let competes = |of: &ShareNode| of.group == member.group && of.topics.iter().any(|topic| member.topics.contains(topic));
        let readers = Vec::from_iter(world.share_consumers().filter(|(other, of)| competes(of) && has_read(**other)));
        let is_alike = |of: &ShareNode| (&of.configs, &of.topics) == (&member.configs, &member.topics);
        !readers.is_empty() && !readers.iter().any(|(other, of)| is_alike(of) && faults(*other).is_superset(&faults(*node)))
    })?;
    Some(NotTestedReason::IdleShareConsumer { consumer: idle.name.to_string() })
}

/// Finds a rack that fails with several replicas of a partition, while another one truncates to its high watermark. If the leader is fenced
/// first, that replica truncates to follow a broker that has failed too, and is then elected without these records (KIP-101).
/// A single broker is enough if a waiting line changes the cluster too, because the search does not write just before that.
fn truncation_race(scope: &Scope) -> Option<NotTestedReason> {
    let world = unclean_race::can_break(&scope.promise).then_some(&scope.trial.world)?;
    let truncates = |id: &i32| world.brokers.get(id).is_some_and(|of| of.settings.truncation == TruncationProtocol::HighWatermark);
    let has_waiting_change = !scope.base.world.deferred_lines().all(is_repeatable);
    let fault = scope.faults.iter().find(|fault| {
        scope.partitions.iter().filter(|partition| !is_internal(&partition.topic)).any(|partition| {
            let (failed, spared): (Vec<i32>, _) = replicas_of(world, partition).iter().partition(|id| fault.nodes.contains(&NodeId(**id)));
            let is_one_of_several = (fault.rack.is_some() && failed.len() > 1) || (has_waiting_change && !failed.is_empty());
            is_one_of_several && spared.iter().any(truncates)
        })
    })?;
    Some(NotTestedReason::TruncationRace { fault: fault.to_string() })
}

/// Finds a transaction that the scenario has left open, if it matters when that ends. The traffic joins it, and commits it at once.
fn open_transaction(scope: &Scope) -> Option<NotTestedReason> {
    let world = &scope.base.world;
    let matters = scope.promise.limit().is_some() || world.deferred_lines().next().is_some();
    let (_, producer) = world.producers().filter(|_| matters).find(|(_, of)| {
        of.client.transaction_manager().is_some_and(|manager| manager.status == TransactionStatus::InTransaction)
            && scope.traffic.iter().filter_map(send_of).any(|(sender, _)| *sender == of.name)
    })?;
    Some(NotTestedReason::OpenTransaction { producer: producer.name.to_string() })
}

/// Finds a replica that may refuse one of the scenario's records for its size once it leads, before or after the scenario's waiting lines.
fn large_record(scope: &Scope) -> Option<NotTestedReason> {
    let in_world = |world: &World| {
        scope.base.application.largest_records.iter().find_map(|(topic, bytes)| {
            let accepted = |id: &i32| usize::try_from(world.log_config(world.brokers.get(id)?, topic).max_message_bytes).ok();
            let replicas = BTreeSet::from_iter(world.partitions(topic).iter().flat_map(|one| replicas_of(world, one)).copied());
            let broker = replicas.into_iter().find(|id| accepted(id).is_some_and(|limit| limit < bytes + MAX_RECORD_OVERHEAD))?;
            Some(NotTestedReason::LargeRecord { topic: topic.to_string(), broker, bytes: *bytes })
        })
    };
    in_world(&scope.base.world).or_else(|| in_world(&scope.trial.world))
}

/// Finds a slow link or disk, now or in a waiting line, that can make a timeout expire. A few records may still get through in time.
fn delay_near_timeout(scope: &Scope) -> Option<NotTestedReason> {
    let (world, timeout) = (&scope.base.world, *scope.timeouts.first()?);
    let is_slow = |delay: Micros| delay > timeout / DELAYS_PER_LAG;
    // A link that loses every packet does the same to all traffic.
    let is_lossy = |(lost, of): (u32, u32)| lost < of && u64::from(lost) * 100 > u64::from(of) * MAX_HARMLESS_LOSS_PERCENT;
    let slows_down = |line: &Command| match *line.undeferred() {
        Command::Slow { latency, jitter, loss, .. } => is_slow(latency + jitter) || loss.is_some_and(|loss| is_lossy((loss.part, loss.of))),
        Command::Disk { latency, .. } => is_slow(latency),
        _ => false,
    };
    let nodes = || world.brokers.keys().map(|id| NodeId(*id));
    let between_brokers = nodes().flat_map(|from| nodes().map(move |to| world.network.link(from, to)));
    let mut links = between_brokers.chain(world.network.changed_links().map(|(_, link)| *link));
    let is_found = links.any(|link| is_slow(link.latency + link.jitter) || is_lossy(link.loss))
        || world.brokers.values().any(|broker| is_slow(broker.disk.latency))
        || world.deferred_lines().any(slows_down)
        || has_late_heartbeats(world);
    is_found.then_some(NotTestedReason::DelayNearTimeout)
}

/// Whether a round trip to a controller can outlast a broker's heartbeat timeout. Kafka then fences the broker again and again,
/// probably because ApiVersions times out on every new connection. Here that request takes no time, and the heartbeats arrive.
fn has_late_heartbeats(world: &World) -> bool {
    let delay = |from, to| {
        let link = world.network.link(NodeId(from), NodeId(to));
        link.latency + link.jitter
    };
    world.brokers.iter().any(|(broker, of)| {
        world.controllers.keys().any(|controller| delay(*broker, *controller) + delay(*controller, *broker) > of.settings.heartbeat_timeout)
    })
}

/// Finds a running producer whose number of partitions for a topic `is_wrong`, compared with the actual one.
fn stale_metadata(world: &World, is_wrong: fn(i32, i32) -> bool) -> Option<NotTestedReason> {
    world.producers().filter(|(node, _)| world.is_up(**node)).find_map(|(_, of)| {
        let known = |topic| of.client.metadata().partition_count(topic);
        let topic =
            world.user_topics().find(|topic| known(topic).is_some_and(|known| is_wrong(known, world.partitions(topic).len() as i32)))?;
        Some(NotTestedReason::StaleMetadata { producer: of.name.to_string(), topic: topic.to_string() })
    })
}

/// Finds a partition that a group has yet to notice, if its rebalance can break the promise. A run waits for that only if the partition
/// has records.
fn pending_rebalance(scope: &Scope) -> Option<NotTestedReason> {
    let world = (scope.promise == Promise::ReadOnce).then_some(&scope.trial.world)?;
    let members = || world.consumers().map(|(_, of)| of).filter(|of| of.client.membership().is_some());
    members().filter_map(|member| member.group.as_ref()).find_map(|group| {
        let positions = members().filter(|member| member.group.as_ref() == Some(group)).flat_map(|member| member.client.positions());
        let owned = BTreeSet::from_iter(positions.map(|(partition, _)| partition));
        let topics = BTreeSet::from_iter(owned.iter().map(|partition| &partition.topic));
        let partition = topics.into_iter().flat_map(|topic| world.partitions(topic)).find(|partition| !owned.contains(partition))?;
        Some(NotTestedReason::PendingRebalance { group: group.to_string(), partition: partition.to_string() })
    })
}

/// Finds a topic that has grown while records with keys are unread. The next record of such a key can overtake them.
fn moved_keys(world: &World, earlier: &ClientAccounting) -> Option<NotTestedReason> {
    let sends = || world.producers().flat_map(|(node, _)| world.ledger.recent_sends(*node));
    let has_keys = |topic: &&Topic| sends().any(|sent| sent.partition.topic == **topic && sent.key.is_some());
    let topic = world.user_topics().filter(|topic| earlier.has_unread_from_before_growth(world, topic)).find(has_keys)?;
    Some(NotTestedReason::KeysMoved { topic: topic.to_string() })
}

/// Finds a committed offset beyond the end of its log. If the log grows past it before the group fetches, the group skips records.
fn offset_beyond_end(world: &World) -> Option<NotTestedReason> {
    world.consumers().filter_map(|(_, consumer)| consumer.group.as_ref()).find_map(|group| {
        let committed = world.brokers.get(&world.coordinator(group)?)?.groups.describe(group)?.committed;
        let end = |partition| Some(world.brokers.get(&world.leader(partition)?)?.log(partition)?.end_offset());
        let (partition, _) = committed.iter().find(|(partition, of)| end(partition).is_some_and(|end| end < of.offset))?;
        Some(NotTestedReason::OffsetBeyondEnd { group: group.to_string(), partition: partition.to_string() })
    })
}

/// Finds the longest wait that the default traffic avoids. Also returns how much longer a fault may then make a client wait.
pub(super) fn bypassed_wait(scope: &Scope) -> Option<(NotTestedReason, Micros)> {
    let batching = longest_batching_wait(scope);
    let time_left = batching.as_ref().map(|(_, left)| *left).or(scope.promise.limit())?;
    batching.into_iter().chain(long_transaction(scope, time_left)).min_by_key(|(_, left)| *left)
}

/// Finds a producer whose transactions stay open for longer in the scenario than in the default traffic. A fault can strike at the end of
/// one. Also returns the time that is then left: of `time_left` for a reader, and of `transaction.timeout.ms` for the producer.
fn long_transaction(scope: &Scope, time_left: Micros) -> Option<(NotTestedReason, Micros)> {
    let world = &scope.trial.world;
    let reads_committed = world.consumers().any(|(_, of)| of.client.config().isolation == Isolation::LastStable);
    // The isolation level of a share consumer is a setting of its group.
    let holds_back_readers = reads_committed || world.share_consumers().next().is_some();
    let long = world.producers().filter_map(|(_, of)| {
        let config = of.client.config();
        let duration = *scope.base.application.longest_transactions.get(config.transactional_id.as_ref()?)?;
        let limit = match scope.promise {
            Promise::ReadWithin(_) if holds_back_readers => time_left,
            Promise::WriteWithin(_) => config.transaction_timeout,
            _ => return None,
        };
        let reason = NotTestedReason::LongTransaction { producer: of.name.to_string(), duration };
        (duration > TRANSACTION_INTERVAL).then_some((reason, limit - duration))
    });
    long.min_by_key(|(_, left)| *left)
}

/// Finds the client that can wait longest for more records, although the default traffic ends that wait: it reaches `fetch.min.bytes`, and
/// its commits cut `linger.ms` short. Also returns how much of the promised time is left after that wait.
fn longest_batching_wait(scope: &Scope) -> Option<(NotTestedReason, Micros)> {
    let world = &scope.trial.world;
    let (setting, waits) = match scope.promise {
        Promise::ReadWithin(_) => {
            let plain = world.consumers().map(|(node, of)| (node, of.client.config().fetch_min_bytes, of.client.config().fetch_max_wait));
            let shared =
                world.share_consumers().map(|(node, of)| (node, of.client.config().fetch_min_bytes, of.client.config().fetch_max_wait));
            let waiting = plain.chain(shared).filter(|(_, min_bytes, _)| *min_bytes > 1);
            ("fetch.max.wait.ms", Vec::from_iter(waiting.map(|(node, _, wait)| (wait, *node))))
        }
        Promise::WriteWithin(_) => {
            let transactional = world.producers().filter(|(_, of)| of.client.config().transactional_id.is_some());
            ("linger.ms", transactional.map(|(node, of)| (of.client.config().linger, *node)).collect())
        }
        _ => return None,
    };
    let (wait, node) = waits.into_iter().max()?;
    let reason = NotTestedReason::LongBatchingWait { client: world.name(node).to_string(), setting: setting.to_owned() };
    Some((reason, scope.promise.limit()? - wait))
}

/// Finds a compacted topic of the traffic in which a replica can be away for longer than a tombstone is kept.
fn short_tombstone_retention(scope: &Scope) -> Option<NotTestedReason> {
    let (world, longest) = (&scope.base.world, scope.durations.iter().filter_map(|lasts| lasts.finite()).max()?);
    let partition = writes(&scope.traffic).into_iter().flat_map(|(_, partitions)| partitions).find(|partition| {
        let mut retentions = world.brokers.values().filter_map(|broker| world.log_config(broker, &partition.topic).delete_retention_ms());
        world.metadata().and_then(|image| image.partition(partition)).is_some_and(|state| state.replicas.len() > 1)
            && retentions.any(|ms| ms < longest / MILLISECOND)
    })?;
    Some(NotTestedReason::NoDeletions { topic: partition.topic.to_string() })
}

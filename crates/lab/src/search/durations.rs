//! Chooses how long faults last. What a fault does depends on which timeouts it outlasts, so there is one duration between each timeout and
//! the next.

use super::fault::FaultDuration;
use crate::kafka::clients::consumer::{ConsumerConfig, OffsetReset};
use crate::kafka::metadata::ConfigResource;
use crate::language::command::Promise;
use crate::sim::{MILLISECOND, Micros, SECOND};
use crate::world::World;
use std::collections::BTreeSet;
use std::rc::Rc;

/// A longer timeout, such as `delivery.timeout.ms=2147483647`, is meant never to expire, and no run waits for it.
const MAX_TIMEOUT: Micros = 30 * 60 * SECOND;
/// The timeouts that a share group can set for itself.
const SHARE_GROUP_TIMEOUTS: [&str; 2] = ["share.session.timeout.ms", "share.record.lock.duration.ms"];
/// The longest time by which a duration exceeds the timeout that it was chosen for.
const MAX_MARGIN: Micros = 30 * SECOND;
/// The longest time by which a late write follows a timeout.
const MAX_LATE_WRITE_MARGIN: Micros = 10 * SECOND;

/// Returns the times after which a node of this cluster, or a client, gives up on another node. They are in ascending order.
pub(super) fn timeouts(world: &World) -> Vec<Micros> {
    let mut all = idle_timeouts(world);
    all.extend(delivery_timeouts(world));
    all.sort_unstable();
    all.dedup();
    all
}

/// How long a cluster must stay unchanged, with no record waiting for its ack, until no timeout is left that could change it.
pub(super) fn settling_time(world: &World) -> Micros {
    just_over(idle_timeouts(world).into_iter().max().unwrap_or_default())
}

/// The times after a fault at which the producers write again: when the controller has noticed the fault, and when no timeout is left.
pub(super) fn late_write_delays(world: &World) -> Vec<Micros> {
    let longest = idle_timeouts(world).into_iter().max().unwrap_or_default();
    let mut delays = [world.session_timeout(), longest]
        .map(|timeout| (timeout + (timeout / 4).min(MAX_LATE_WRITE_MARGIN)) / MILLISECOND * MILLISECOND)
        .to_vec();
    delays.dedup();
    delays
}

/// How long a run goes on after its last command, before it is settled. Settling waits only for what is pending, and nothing is while a
/// session runs out that makes a group read records again.
pub(super) fn tail(world: &World, promise: &Promise) -> Micros {
    match promise {
        Promise::NothingLost => SECOND,
        Promise::StoredOnce | Promise::WriteWithin(_) | Promise::OnlineWithin(_) => outlasting(world.session_timeout()),
        _ => settling_time(world),
    }
}

/// A duration that outlasts all timeouts.
pub(super) fn longest(world: &World) -> Micros {
    outlasting(timeouts(world).last().copied().unwrap_or_default())
}

/// The times after which a record fails. If `delivery.timeout.ms` never expires, a producer can still run out of retries, and a broker can
/// refuse an old timestamp.
fn delivery_timeouts(world: &World) -> impl Iterator<Item = Micros> {
    world.producers().map(|(_, producer)| producer.client.config()).flat_map(|config| {
        if config.delivery_timeout <= MAX_TIMEOUT {
            return vec![config.delivery_timeout];
        }
        let logs = world.brokers.values().flat_map(|broker| world.user_topics().map(|topic| world.log_config(broker, topic)));
        let ages = logs.map(|log| log.timestamp_before_max_ms.saturating_mul(MILLISECOND));
        let retries = config.client.retry_backoff_max.saturating_mul(config.retries.into());
        ages.chain([retries]).filter(|limit| (config.client.request_timeout..=MAX_TIMEOUT).contains(limit)).collect()
    })
}

/// How far back consumers and share groups with `by_duration` begin. Without a commit, one that is away for longer skips records.
fn reset_spans(world: &World) -> impl Iterator<Item = Micros> {
    let of_consumers = world.consumers().map(|(_, consumer)| consumer.client.config().auto_offset_reset);
    let of_groups = world.share_consumers().filter_map(|(_, share)| {
        world.metadata()?.config(&ConfigResource::Group(share.group.clone()), "share.auto.offset.reset").map(OffsetReset::parse)
    });
    of_consumers.chain(of_groups).filter_map(|reset| match reset {
        OffsetReset::ByDuration(span) => Some(span),
        _ => None,
    })
}

fn just_over(timeout: Micros) -> Micros {
    timeout + timeout / 10
}

/// The timeouts that also run while no record waits for its ack.
fn idle_timeouts(world: &World) -> Vec<Micros> {
    all_idle_timeouts(world).into_iter().chain(reset_spans(world)).filter(|timeout| (1..=MAX_TIMEOUT).contains(timeout)).collect()
}

fn all_idle_timeouts(world: &World) -> Vec<Micros> {
    let mut all = vec![world.session_timeout()];
    for settings in world.brokers.values().map(|broker| &broker.settings) {
        // A leader looks for lagging followers every half of `replica.lag.time.max.ms` (`ReplicaManager.startup`).
        all.extend([settings.replica_lag_time_max * 3 / 2, settings.request_timeout, settings.replica_socket_timeout]);
        for config in world.producers().map(|(_, producer)| producer.client.config()) {
            all.push(config.client.request_timeout);
            all.extend(config.transactional_id.as_ref().map(|_| config.transaction_timeout + settings.transactions.abort_interval));
        }
        if world.share_consumers().next().is_some() {
            all.extend([settings.share.group.session_timeout, settings.share.record_lock_duration]);
        }
    }
    for (_, consumer) in world.consumers() {
        let config = consumer.client.config();
        all.push(config.client.request_timeout);
        for session in session_timeouts(world, config, consumer.group.as_ref()) {
            // With a longer session, `max.poll.interval.ms` is what removes a member from its group.
            all.extend([session, session.min(config.max_poll_interval)]);
        }
    }
    for group in world.clients.values().filter_map(|client| client.group()) {
        all.extend(SHARE_GROUP_TIMEOUTS.into_iter().filter_map(|name| group_timeout(world, group, name)));
    }
    all
}

/// The session timeouts that a consumer can have. With KIP-848, its group or its coordinator decides.
fn session_timeouts(world: &World, config: &ConsumerConfig, group: Option<&Rc<str>>) -> Vec<Micros> {
    if !config.uses_consumer_protocol {
        return vec![config.session_timeout];
    }
    let of_brokers = world.brokers.values().filter_map(|broker| broker.settings.groups.consumer.as_ref());
    let of_group = group.and_then(|group| group_timeout(world, group, "consumer.session.timeout.ms"));
    of_brokers.map(|of| Micros::from(of.session_timeout_ms) * MILLISECOND).chain(of_group).collect()
}

fn group_timeout(world: &World, group: &Rc<str>, name: &str) -> Option<Micros> {
    let ms: i32 = world.metadata()?.config(&ConfigResource::Group(group.clone()), name)?.parse().ok()?;
    Some(Micros::from(ms) * MILLISECOND)
}

/// A duration, in whole seconds, that outlasts `timeout` and leaves the cluster time to react.
pub(super) fn outlasting(timeout: Micros) -> Micros {
    (timeout + (timeout * 2 / 3).min(MAX_MARGIN) + SECOND - 1) / SECOND * SECOND
}

/// Returns a duration that is shorter than all `timeouts`, and durations that outlast each of them and the promised time. Timeouts that are
/// close together share a duration.
pub(super) fn default_durations(timeouts: &[Micros], promise: &Promise) -> Vec<FaultDuration> {
    let limit = promise.time_limit().map(|(_, limit)| limit).filter(|limit| *limit > 0);
    let timeouts = BTreeSet::from_iter(timeouts.iter().copied().chain(limit));
    let mut durations = vec![timeouts.first().map_or(SECOND, |first| (first / 2).clamp(MILLISECOND, SECOND))];
    for timeout in timeouts {
        if durations.last().is_some_and(|last| *last < just_over(timeout)) {
            durations.push(outlasting(timeout));
        }
    }
    durations.into_iter().map(FaultDuration::For).collect()
}

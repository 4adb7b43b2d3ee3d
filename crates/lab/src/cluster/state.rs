//! Hashes a cluster's state independently of when the cluster started, to detect equal states.

use super::{Cluster, Event};
use crate::sim::{EPOCH, MILLISECOND, Micros, PortableHasher, SECOND};
use std::hash::{Hash, Hasher};

const YEAR: Micros = 365 * 24 * 3_600 * SECOND;

/// A hasher that hashes timestamps relative to `now`. It recognizes a timestamp by its magnitude: the clock starts at such a large value
/// that no offset, count or duration comes close.
struct RelativeTimeHasher {
    now: Micros,
    hasher: PortableHasher,
}

impl Hasher for RelativeTimeHasher {
    fn write(&mut self, bytes: &[u8]) {
        self.hasher.write(bytes);
    }

    fn write_i64(&mut self, value: i64) {
        let instants = EPOCH - YEAR..EPOCH + 10 * YEAR;
        if instants.contains(&value) {
            ("instant", value - self.now).hash(&mut self.hasher);
        } else if (instants.start / MILLISECOND..instants.end / MILLISECOND).contains(&value) {
            // Kafka's records have their timestamps in milliseconds.
            ("timestamp", value - self.now / MILLISECOND).hash(&mut self.hasher);
        } else {
            self.hasher.write_i64(value);
        }
    }

    fn write_usize(&mut self, value: usize) {
        self.hasher.write_usize(value);
    }

    fn write_isize(&mut self, value: isize) {
        self.hasher.write_isize(value);
    }

    fn finish(&self) -> u64 {
        self.hasher.finish()
    }
}

impl Hash for Cluster {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let Cluster {
            now,
            seed,
            created,
            controllers,
            committed_metadata,
            zookeeper,
            brokers,
            clients,
            network,
            admin,
            config,
            node_configs,
            processes,
            paused,
            names,
            next_records,
            queue,
            connections,
            network_rng,
            next_call,
            next_client,
            next_process,
            services,
            // These fields describe the cluster's history and pending output, not its state.
            step: _,
            steps_before_now: _,
            fact_count: _,
            omitted_stream_records: _,
            disturbed_links: _,
            requested_removals: _,
            unreported_facts: _,
            replies: _,
            failed_connects: _,
            cause: _,
            origin: _,
            buffer: _,
        } = self;
        (now, seed, created, controllers, committed_metadata, zookeeper, brokers, clients, network).hash(state);
        (admin, config, node_configs, processes, paused, names, next_records).hash(state);
        (connections, network_rng, next_call, next_client, next_process, services).hash(state);
        // Alarms only wake the observers, so they are not part of the state.
        queue.events().filter(|(_, event)| !matches!(event, Event::Alarm { .. })).for_each(|event| event.hash(state));
    }
}

impl Cluster {
    /// A hash of the cluster's state. It is equal for two clusters that differ only in when they started, and observers do not affect it.
    pub fn state_hash(&self) -> u64 {
        let mut state = RelativeTimeHasher { now: self.now, hasher: PortableHasher::default() };
        self.hash(&mut state);
        state.finish()
    }
}

//! Readings of a run at regular intervals, for the metrics that its facts do not tell: lag, bytes, disk use and latency.

use crate::kafka::broker::traffic::Traffic;
use crate::sim::{Micros, NodeId, SECOND};
use crate::world::World;
use std::rc::Rc;

/// When there are more samples, every second one is dropped, and the interval doubles.
const MAX_SAMPLES: usize = 512;

/// What a monitoring system would read at one instant. Brokers that are down report nothing.
#[derive(Clone, Debug, Default)]
pub struct Sample {
    pub at: Micros,
    /// Each broker's id, its traffic, and the bytes on its disk.
    pub brokers: Vec<(i32, Traffic, i64)>,
    /// The records after each group's committed offsets.
    pub lags: Vec<(Rc<str>, i64)>,
    /// Each simulated producer with the number of responses to its writes, and the time that they have taken.
    pub producers: Vec<(Rc<str>, (i64, Micros))>,
}

impl Sample {
    pub fn of(world: &World) -> Sample {
        let mut sample = Sample { at: world.now, ..Sample::default() };
        let end_of = |partition: &_| Some(world.brokers.get(&world.leader(partition)?)?.replicas.get(partition)?.high_watermark);
        for broker in world.brokers.values().filter(|broker| world.is_up(NodeId(broker.id))) {
            let used = broker.disk.directories.iter().map(|directory| broker.used_bytes(world.now, directory)).sum();
            sample.brokers.push((broker.id, broker.traffic.0, used));
            for (group, _) in broker.groups.groups().filter(|(group, _)| world.coordinator(group) == Some(broker.id)) {
                let committed = broker.groups.describe(group).into_iter().flat_map(|described| described.committed);
                let lags = committed.filter_map(|(partition, committed)| Some((end_of(&partition)? - committed.offset).max(0)));
                sample.lags.extend(lags.reduce(|sum, lag| sum + lag).map(|lag| (group.clone(), lag)));
            }
        }
        sample.lags.sort();
        let running = world.producers().filter(|(node, _)| world.is_up(**node));
        sample.producers.extend(running.map(|(_, producer)| (producer.name.clone(), producer.client.responses.0)));
        sample
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Samples {
    pub(super) all: Vec<Rc<Sample>>,
    /// How often the interval has doubled.
    doublings: u32,
}

impl Samples {
    pub(super) fn take_if_due(&mut self, world: &World) {
        if self.all.last().is_some_and(|last| world.now - last.at < SECOND << self.doublings) {
            return;
        }
        self.all.push(Rc::new(Sample::of(world)));
        if self.all.len() > MAX_SAMPLES {
            self.all = self.all.iter().step_by(2).cloned().collect();
            self.doublings += 1;
        }
    }

    pub(super) fn truncate(&mut self, now: Micros) {
        self.all.retain(|sample| sample.at <= now);
        self.doublings = self.all.get(..2).map_or(0, |first| ((first[1].at - first[0].at) / SECOND).max(1).ilog2());
    }
}

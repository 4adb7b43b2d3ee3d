//! Replica placement for new partitions: KRaft's striped placement, the placement of ZooKeeper mode, and validation of manual assignments.

use crate::errors::ErrorCode;
use crate::java;
use crate::sim::SortedMap;
use crate::sim::rng::Rng;
use std::collections::BTreeSet;
use std::rc::Rc;

/// A source of random numbers.
pub trait RandomSource {
    /// Returns a random number in `0..n`, or 0 if `n` is 0.
    fn below(&mut self, n: u32) -> u32;
}

impl RandomSource for Rng {
    fn below(&mut self, n: u32) -> u32 {
        Rng::below(self, u64::from(n)) as u32
    }
}

/// The error code and message of a rejected placement.
pub(crate) type ApiError = (ErrorCode, String);

/// A broker that can get replicas: it is registered, and not in the middle of a controlled shutdown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UsableBroker {
    pub id: i32,
    pub rack: Option<Rc<str>>,
    /// Whether the broker is fenced. Fenced brokers are chosen last, and never as the leader.
    pub fenced: bool,
}

/// Iterates over brokers round-robin, from a start offset that advances with every epoch.
#[derive(Clone, Debug, Default)]
struct BrokerList {
    brokers: Vec<i32>,
    epoch: u32,
    index: usize,
    offset: usize,
}

impl BrokerList {
    fn initialize(&mut self, rng: &mut dyn RandomSource) {
        if !self.brokers.is_empty() {
            self.brokers.sort();
            self.offset = rng.below(self.brokers.len() as u32) as usize;
        }
    }

    fn next(&mut self, epoch: u32) -> Option<i32> {
        let len = self.brokers.len();
        if len == 0 {
            return None;
        }
        if self.epoch != epoch {
            self.epoch = epoch;
            self.index = 0;
            self.offset = (self.offset + 1) % len;
        }
        if self.index >= len {
            return None;
        }
        let broker = self.brokers[(self.index + self.offset) % len];
        self.index += 1;
        Some(broker)
    }
}

#[derive(Clone, Debug, Default)]
struct Rack {
    fenced: BrokerList,
    unfenced: BrokerList,
}

impl Rack {
    fn next(&mut self, epoch: u32) -> Option<i32> {
        self.unfenced.next(epoch).or_else(|| self.fenced.next(epoch))
    }
}

fn shuffle<T>(items: &mut [T], rng: &mut dyn RandomSource) {
    for i in (2..=items.len()).rev() {
        let j = rng.below(i as u32) as usize;
        items.swap(i - 1, j.min(i - 1));
    }
}

/// Spreads the partitions of one topic over racks and brokers (StripedReplicaPlacer).
#[derive(Clone, Debug)]
pub struct StripedReplicaPlacer {
    /// The racks in the iteration order of Java's `HashMap`, which determines the order in which random numbers are drawn.
    racks: Vec<Rack>,
    /// Indices into `racks`, sorted by rack name until the first shuffle.
    stripes: Vec<usize>,
    brokers: usize,
    unfenced: usize,
    epoch: u32,
    offset: usize,
}

impl StripedReplicaPlacer {
    /// Creates a placer. Each rack gets a random start offset for its fenced brokers and another for its unfenced brokers, if it has any.
    /// The first rack is then chosen at random.
    pub fn new(brokers: &[UsableBroker], rng: &mut dyn RandomSource) -> Self {
        let mut by_name: SortedMap<Option<Rc<str>>, Rack> = SortedMap::new();
        for broker in brokers {
            let rack = by_name.entry(broker.rack.clone()).or_default();
            let list = if broker.fenced { &mut rack.fenced } else { &mut rack.unfenced };
            list.brokers.push(broker.id);
        }
        let names = Self::racks_in_draw_order(by_name.keys().cloned());
        let mut racks: Vec<Rack> = names.iter().filter_map(|name| by_name.remove(name)).collect();
        for rack in &mut racks {
            rack.fenced.initialize(rng);
            rack.unfenced.initialize(rng);
        }
        let mut stripes: Vec<usize> = (0..racks.len()).collect();
        stripes.sort_by(|a, b| names[*a].cmp(&names[*b]));
        let offset = if racks.is_empty() { 0 } else { rng.below(racks.len() as u32) as usize };
        let unfenced = brokers.iter().filter(|broker| !broker.fenced).count();
        StripedReplicaPlacer { racks, stripes, brokers: brokers.len(), unfenced, epoch: 0, offset }
    }

    /// Returns the rack names in the order in which [`StripedReplicaPlacer::new`] draws their random start offsets.
    pub fn racks_in_draw_order(names: impl IntoIterator<Item = Option<Rc<str>>>) -> Vec<Option<Rc<str>>> {
        let hashed = names.into_iter().map(|name| (name.as_deref().map_or(0, java::string_hash), name));
        java::hash_map_order(hashed, java::DEFAULT_CAPACITY)
    }

    /// The replicas of the next partition, with the preferred leader first.
    pub fn place(&mut self, replication_factor: i32, rng: &mut dyn RandomSource) -> Result<Vec<i32>, ApiError> {
        let refuse = |found: String| Err((ErrorCode::InvalidReplicationFactor, found));
        let wanted = match usize::try_from(replication_factor) {
            Ok(wanted) if wanted > 0 => wanted,
            _ => return refuse(format!("Invalid replication factor {replication_factor}: the replication factor must be positive.")),
        };
        if wanted > self.brokers {
            return refuse(format!(
                "The target replication factor of {wanted} cannot be reached because only {} broker(s) are registered or some brokers have all their log directories cordoned.",
                self.brokers
            ));
        }
        if self.unfenced == 0 {
            return refuse("All brokers are currently fenced.".to_string());
        }
        if self.unfenced > 1 && self.epoch as usize == self.unfenced {
            self.shuffle(rng);
        }
        if self.offset >= self.racks.len() {
            self.offset = 0;
        }
        Ok(self.stripe(wanted))
    }

    fn shuffle(&mut self, rng: &mut dyn RandomSource) {
        shuffle(&mut self.stripes, rng);
        for rack in &mut self.racks {
            shuffle(&mut rack.fenced.brokers, rng);
            shuffle(&mut rack.unfenced.brokers, rng);
        }
        self.epoch = 0;
    }

    fn stripe(&mut self, wanted: usize) -> Vec<i32> {
        let (epoch, count) = (self.epoch, self.racks.len());
        let mut replicas = Vec::with_capacity(wanted);
        let mut first_rack = None;
        for step in 0..count {
            let rack = (self.offset + step) % count;
            if let Some(leader) = self.racks[self.stripes[rack]].unfenced.next(epoch) {
                replicas.push(leader);
                first_rack = Some(rack);
                break;
            }
        }
        let mut rack = self.offset;
        let mut fruitless = 0;
        // Stop after two rounds over the racks without finding a broker. This can happen after a shuffle: epoch numbers then repeat, so a
        // broker list may already be exhausted for this epoch.
        while replicas.len() < wanted && fruitless <= 2 * count {
            let found = if first_rack == Some(rack) {
                first_rack = None;
                None
            } else {
                self.racks[self.stripes[rack]].next(epoch)
            };
            fruitless = if found.is_some() { 0 } else { fruitless + 1 };
            replicas.extend(found.filter(|id| !replicas.contains(id)));
            rack = (rack + 1) % count;
        }
        let spare = self.racks.iter().flat_map(|r| r.unfenced.brokers.iter().chain(&r.fenced.brokers));
        for id in spare {
            if replicas.len() < wanted && !replicas.contains(id) {
                replicas.push(*id);
            }
        }
        self.epoch += 1;
        self.offset += 1;
        replicas
    }
}

/// Checks a manual assignment: partitions count from 0 without gaps, and all have the same number of replicas.
pub fn check_manual_assignment(assignment: &SortedMap<i32, Vec<i32>>, registered: &dyn Fn(i32) -> bool) -> Result<(), ApiError> {
    let mut size = None;
    for (expected, (partition, replicas)) in (0..).zip(assignment) {
        if *partition != expected {
            return Err(invalid(format!(
                "partitions should be a consecutive 0-based integer sequence: found {partition}, expected {expected}"
            )));
        }
        check_manual_replicas(replicas, size, registered)?;
        size = Some(replicas.len());
    }
    Ok(())
}

/// Checks the replicas of one partition in a manual assignment. `size` is the required number of replicas, if any.
pub(crate) fn check_manual_replicas(replicas: &[i32], size: Option<usize>, registered: &dyn Fn(i32) -> bool) -> Result<(), ApiError> {
    if replicas.is_empty() {
        return Err(invalid("The manual partition assignment includes an empty replica list.".to_string()));
    }
    let mut replicas = replicas.to_vec();
    replicas.sort();
    for (i, broker) in replicas.iter().enumerate() {
        if !registered(*broker) {
            return Err(invalid(format!("The manual partition assignment includes broker {broker}, but no such broker is registered.")));
        }
        if replicas[..i].contains(broker) {
            return Err(invalid(format!("The manual partition assignment includes the broker {broker} more than once.")));
        }
    }
    match size {
        Some(size) if size != replicas.len() => Err(invalid(format!(
            "The manual partition assignment includes a partition with {} replica(s), but this is not consistent with previous partitions, \
             which have {size} replica(s).",
            replicas.len()
        ))),
        _ => Ok(()),
    }
}

fn invalid(found: String) -> ApiError {
    (ErrorCode::InvalidReplicaAssignment, found)
}

/// The starting position for [`place_legacy`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LegacyPlacementStart {
    /// The index of the broker that gets the first replica of partition 0.
    pub index: u32,
    /// The initial distance in the broker list between a partition's first replica and its followers.
    pub shift: u32,
    /// The number of the first partition.
    pub partition: u32,
}

impl LegacyPlacementStart {
    pub(crate) fn random(brokers: usize, rng: &mut dyn RandomSource) -> Self {
        let brokers = brokers as u32;
        LegacyPlacementStart { index: rng.below(brokers), shift: rng.below(brokers), partition: 0 }
    }
}

/// Places replicas as ZooKeeper clusters and `kafka-reassign-partitions.sh` do (AdminUtils.assignReplicasToBrokers). Brokers are used in
/// the given order. Racks are taken into account only if every broker has a rack.
pub fn place_legacy(
    brokers: &[(i32, Option<Rc<str>>)],
    partitions: i32,
    replication_factor: i32,
    start: LegacyPlacementStart,
) -> Result<SortedMap<i32, Vec<i32>>, ApiError> {
    if partitions <= 0 {
        return Err((ErrorCode::InvalidPartitions, format!("Number of partitions must be larger than 0, found {partitions}.")));
    }
    let wanted = match usize::try_from(replication_factor) {
        Ok(wanted) if wanted > 0 && wanted <= brokers.len() => wanted,
        _ => {
            let found = format!("Replication factor: {replication_factor}, expected 1 to the number of live brokers: {}.", brokers.len());
            return Err((ErrorCode::InvalidReplicationFactor, found));
        }
    };
    let with_rack = brokers.iter().filter(|(_, rack)| rack.is_some()).count();
    if with_rack != 0 && with_rack != brokers.len() {
        return Err((ErrorCode::InvalidReplicationFactor, "Not all brokers have rack information.".to_string()));
    }
    let rack_aware = with_rack != 0;
    let ordered = if rack_aware { rack_alternated(brokers) } else { brokers.to_vec() };
    let racks = brokers.iter().map(|(_, rack)| rack).collect::<BTreeSet<_>>().len();
    let n = ordered.len();
    let mut shift = start.shift as usize;
    let mut placed = SortedMap::new();
    for partition in (start.partition..).take(partitions as usize) {
        let number = partition as usize;
        if number > 0 && number.is_multiple_of(n) {
            shift += 1;
        }
        let first = (number + start.index as usize) % n;
        let follower = |k: usize, shift: usize| if n == 1 { first } else { (first + 1 + (shift + k) % (n - 1)) % n };
        let mut chosen = vec![first];
        for k in 0.. {
            if chosen.len() == wanted {
                break;
            }
            if rack_aware {
                let candidate = follower(k, shift * racks);
                let used: BTreeSet<_> = chosen.iter().map(|i| &ordered[*i].1).collect();
                if (!used.contains(&ordered[candidate].1) || used.len() == racks) && !chosen.contains(&candidate) {
                    chosen.push(candidate);
                }
            } else {
                chosen.push(follower(k, shift));
            }
        }
        placed.insert(partition as i32, chosen.iter().map(|i| ordered[*i].0).collect());
    }
    Ok(placed)
}

/// Orders brokers by taking one from each rack in turn. Racks are sorted by name, and brokers by id.
fn rack_alternated(brokers: &[(i32, Option<Rc<str>>)]) -> Vec<(i32, Option<Rc<str>>)> {
    let mut by_rack: SortedMap<&Option<Rc<str>>, BTreeSet<i32>> = SortedMap::new();
    for (id, rack) in brokers {
        by_rack.entry(rack).or_default().insert(*id);
    }
    let mut ordered = Vec::with_capacity(brokers.len());
    while by_rack.values().any(|ids| !ids.is_empty()) {
        for (rack, ids) in &mut by_rack {
            ordered.extend(ids.pop_first().map(|id| (id, (*rack).clone())));
        }
    }
    ordered
}

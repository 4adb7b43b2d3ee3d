//! Maps a list of keys to partitions. Compares the partitioners of two clients, counts the records per partition, and finds the keys that
//! move when partitions are added.

use crate::kafka::clients::producer::partitioner::KeyHash;
use std::collections::BTreeMap;
use std::rc::Rc;

/// The maximum number of keys read from a list or generated from a pattern.
pub const MAX_KEYS: usize = 100_000;
/// Larger partition counts are clamped to this.
pub const MAX_PARTITIONS: u32 = 1_000;

/// A popular client library, paired with its default partitioner or with another commonly used one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyClient {
    pub name: &'static str,
    pub partitioner: &'static str,
    /// The `partitioner=…` value that selects this behaviour in simulated producers; `None` for Java's default.
    pub config: Option<&'static str>,
    /// Other clients that partition the same way.
    pub also: &'static str,
}

/// The clients to choose from. The first is the baseline for comparisons.
pub const CLIENTS: &[KeyClient] = &[
    KeyClient { name: "Java", partitioner: "murmur2", config: None, also: "franz-go, Kafka Streams" },
    KeyClient {
        name: "librdkafka",
        partitioner: "consistent_random",
        config: Some("consistent_random"),
        also: "confluent-kafka: Python, Go, .NET",
    },
    KeyClient { name: "librdkafka", partitioner: "murmur2_random", config: Some("murmur2_random"), also: "" },
    KeyClient { name: "librdkafka", partitioner: "fnv1a_random", config: Some("fnv1a_random"), also: "" },
    KeyClient { name: "kafka-python", partitioner: "murmur2", config: Some("kafka-python"), also: "" },
    KeyClient { name: "KafkaJS", partitioner: "murmur2", config: Some("kafkajs"), also: "" },
    KeyClient { name: "Sarama", partitioner: "fnv1a", config: Some("sarama"), also: "" },
];

impl KeyClient {
    pub fn hash(&self) -> KeyHash {
        let known = self.config.and_then(|config| KeyHash::CLIENTS.iter().find(|(name, _)| *name == config));
        known.map_or(KeyHash::Murmur2, |(_, hash)| *hash)
    }
}

/// A distinct key, with the number of records that have it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyRow {
    pub key: Rc<str>,
    pub records: u32,
}

/// The distinct keys of a list of records, with their frequencies.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyCounts {
    /// The keys, ordered by descending frequency, then by first appearance.
    pub rows: Vec<KeyRow>,
    pub records: u32,
    /// The number of lines beyond [`MAX_KEYS`], which were ignored.
    pub left_out: usize,
}

impl KeyCounts {
    /// Parses a text with one record's key per line. Empty lines are skipped.
    pub fn parse(text: &str) -> KeyCounts {
        let mut lines = text.lines().map(str::trim_end).filter(|line| !line.is_empty());
        let mut at: BTreeMap<&str, usize> = BTreeMap::new();
        let mut keys = KeyCounts::default();
        for line in lines.by_ref().take(MAX_KEYS) {
            let index = *at.entry(line).or_insert_with(|| {
                keys.rows.push(KeyRow { key: line.into(), records: 0 });
                keys.rows.len() - 1
            });
            keys.rows[index].records += 1;
            keys.records += 1;
        }
        keys.left_out = lines.count();
        keys.rows.sort_by_cached_key(|row| u32::MAX - row.records);
        keys
    }

    /// Expands a pattern to a list of keys: `user-{1..200}` gives 200 keys. A pattern without a range is a single key.
    pub fn expand_pattern(pattern: &str) -> String {
        let range = pattern.split_once('{').and_then(|(before, rest)| {
            let (range, after) = rest.split_once('}')?;
            let (first, last) = range.split_once("..")?;
            let (first, last): (u32, u32) = (first.trim().parse().ok()?, last.trim().parse().ok()?);
            Some((before, first, last, after))
        });
        let Some((before, first, last, after)) = range else { return pattern.to_owned() };
        (first..=last).take(MAX_KEYS).map(|number| format!("{before}{number}{after}\n")).collect()
    }
}

/// The partitions that two clients choose for the same keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyPlacement {
    pub partitions: u32,
    /// For each key, the partitions that the first client and the second client choose.
    pub places: Vec<[u32; 2]>,
    /// For each partition, the number of records from the first client and from the second.
    pub records: Vec<[u32; 2]>,
    /// The number of keys that the two clients send to different partitions.
    pub differ: usize,
}

impl KeyPlacement {
    pub fn new(keys: &KeyCounts, clients: [KeyHash; 2], partitions: u32) -> KeyPlacement {
        let partitions = partitions.clamp(1, MAX_PARTITIONS);
        let mut placed = KeyPlacement { partitions, records: vec![[0; 2]; partitions as usize], ..KeyPlacement::default() };
        for row in &keys.rows {
            let places = clients.map(|client| client.partition(row.key.as_bytes(), partitions));
            for (which, place) in places.iter().enumerate() {
                placed.records[*place as usize][which] += row.records;
            }
            placed.differ += usize::from(places[0] != places[1]);
            placed.places.push(places);
        }
        placed
    }
}

/// Counts the keys that both clients send to the same partition.
pub fn count_agreeing_keys(keys: &KeyCounts, one: KeyHash, other: KeyHash, partitions: u32) -> usize {
    if one == other {
        return keys.rows.len();
    }
    let partitions = partitions.clamp(1, MAX_PARTITIONS);
    let agree = |key: &str| one.partition(key.as_bytes(), partitions) == other.partition(key.as_bytes(), partitions);
    keys.rows.iter().filter(|row| agree(&row.key)).count()
}

/// How keys move when a topic gets more partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyMovement {
    pub from: u32,
    pub to: u32,
    /// `(old partition, new partition, number of keys)`, sorted by partition.
    pub flows: Vec<(u32, u32, usize)>,
    pub moved: usize,
}

impl KeyMovement {
    pub fn new(keys: &KeyCounts, client: KeyHash, from: u32, to: u32) -> KeyMovement {
        let (from, to) = (from.clamp(1, MAX_PARTITIONS), to.clamp(1, MAX_PARTITIONS));
        let mut flows: BTreeMap<(u32, u32), usize> = BTreeMap::new();
        for row in &keys.rows {
            let key = row.key.as_bytes();
            *flows.entry((client.partition(key, from), client.partition(key, to))).or_default() += 1;
        }
        let moved = flows.iter().filter(|((before, after), _)| before != after).map(|(_, count)| count).sum();
        KeyMovement { from, to, flows: flows.into_iter().map(|((before, after), count)| (before, after, count)).collect(), moved }
    }
}

/// Example keys, one per line: customer names with a skewed distribution.
pub fn example_keys() -> String {
    const NAMES: &[&str] = &[
        "acme",
        "globex",
        "initech",
        "umbrella",
        "hooli",
        "stark",
        "wayne",
        "wonka",
        "soylent",
        "cyberdyne",
        "tyrell",
        "vandelay",
        "dunder",
        "pied-piper",
        "monarch",
        "oscorp",
        "aperture",
        "weyland",
        "massive",
        "gringotts",
    ];
    // The n-th name's frequency is proportional to 1/n, as is typical of real data.
    (1..).zip(NAMES).flat_map(|(rank, name)| std::iter::repeat_n(format!("{name}\n"), 60 / rank + 1)).collect()
}

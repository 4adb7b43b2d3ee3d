//! The API versions and features of the Kafka release that a profile stands for.

use kafka_playground::language::command::Profile;
use kafka_wire::ApiKey;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// A feature with the levels that a broker supports, and the level of a new cluster (KIP-584).
pub(super) struct Feature {
    pub(super) name: &'static str,
    pub(super) supported: RangeInclusive<i16>,
    pub(super) level: i16,
}

/// What the server announces and accepts for a profile.
pub(super) struct Release {
    /// The versions that both the release and the server support.
    pub(super) apis: BTreeMap<ApiKey, RangeInclusive<i16>>,
    pub(super) features: Vec<Feature>,
}

impl Release {
    pub(super) fn new(profile: Profile, elr: Option<bool>) -> Release {
        let mut rows = table();
        let column = rows.next().and_then(|titles| titles.iter().position(|title| *title == profile.to_string())).unwrap_or_default();
        let served = |row: Vec<&str>| {
            let (api, (first, last)) = (ApiKey::new(row[0].parse().ok()?)?, row[column].split_once('-')?);
            let versions = api.oldest_version().max(first.parse().ok()?)..=(*api.versions().end()).min(last.parse().ok()?);
            (!versions.is_empty()).then_some((api, versions))
        };
        Release { apis: rows.filter_map(served).collect(), features: features(profile, elr) }
    }

    pub(super) fn supports(&self, api: ApiKey, version: i16) -> bool {
        self.apis.get(&api).is_some_and(|versions| versions.contains(&version))
    }
}

/// The name of any of Kafka's APIs, also of those that the server does not handle.
pub(super) fn api_name(key: i16) -> Option<&'static str> {
    table().find(|row| row[0].parse() == Ok(key)).map(|row| row[1])
}

fn table() -> impl Iterator<Item = Vec<&'static str>> {
    include_str!("releases.txt").lines().filter(|line| !line.starts_with('#')).map(|line| line.split_whitespace().collect())
}

/// With `transaction.version` 2, clients add partitions to a transaction without a separate request (KIP-890).
fn features(profile: Profile, elr: Option<bool>) -> Vec<Feature> {
    let feature = |name, supported, level| Feature { name, supported, level };
    let metadata = |first, last| feature("metadata.version", first..=last, last);
    let since_4_0 = |metadata_version, has_elr: bool| {
        vec![
            metadata(7, metadata_version),
            feature("kraft.version", 0..=1, 0),
            feature("transaction.version", 0..=2, 2),
            feature("group.version", 0..=1, 1),
            feature("eligible.leader.replicas.version", 0..=1, elr.unwrap_or(has_elr).into()),
        ]
    };
    match profile {
        Profile::Kafka44 => since_4_0(33, true).into_iter().chain([feature("share.version", 0..=2, 2)]).collect(),
        Profile::Kafka41 => since_4_0(27, true).into_iter().chain([feature("share.version", 0..=1, 1)]).collect(),
        Profile::Kafka40 => since_4_0(25, false),
        Profile::Kafka39Kraft => vec![metadata(1, 21), feature("kraft.version", 0..=1, 0)],
        Profile::Kafka38Kraft => vec![metadata(1, 20)],
        Profile::Kafka34Kraft => vec![metadata(1, 8)],
        Profile::Kafka39Zk | Profile::Kafka23Zk => Vec::new(),
    }
}

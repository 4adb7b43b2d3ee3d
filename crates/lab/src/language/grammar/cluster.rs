//! Parses the `cluster` command.

use super::{
    ExpectedSyntax, LineParser, MAX_BROKER_ID, MAX_BROKERS, MAX_CONTROLLERS, MAX_DURATION, ON_OFF, PROFILES, Parsed, TRUNCATIONS, Word,
};
use crate::kafka::config::Scope;
use crate::language::command::{Command, NewCluster};

pub(super) const CLUSTER_OPTIONS: &[&str] = &[
    "brokers",
    "ids",
    "controllers",
    "combined",
    "racks",
    "controller-racks",
    "profile",
    "seed",
    "elr",
    "truncate",
    "start",
    "latency",
    "uneven",
];

fn are_distinct(ids: &[i32]) -> bool {
    (1..ids.len()).all(|at| !ids[..at].contains(&ids[at]))
}

pub(super) fn parse_cluster(line: &mut LineParser) -> Parsed<Command> {
    let mut options = line.options(CLUSTER_OPTIONS, Some(Scope::Broker))?;
    let brokers = options.read("brokers", |word| word.number(1, MAX_BROKERS))?;
    let brokers = brokers.ok_or_else(|| options.missing(ExpectedSyntax::Given("brokers")))? as i32;
    let ids = options.read("ids", |word| {
        let given = word.brokers()?;
        let are_good = are_distinct(&given) && given.iter().all(|id| (0..=MAX_BROKER_ID).contains(id));
        if are_good && given.len() as i32 == brokers { Ok(given) } else { Err(word.error(ExpectedSyntax::Ids(brokers))) }
    })?;
    let controllers = options.read("controllers", |word| word.number(1, MAX_CONTROLLERS.into()))?.map(|count| count as i32);
    let (combined, controller_racks) = (options.take("combined"), options.take("controller-racks"));
    let mut cluster = NewCluster {
        brokers,
        ids: ids.unwrap_or_default(),
        controllers: controllers.unwrap_or(1),
        combined: Vec::new(),
        controller_racks: controller_racks.as_ref().map(Word::names).unwrap_or_default(),
        racks: options.take("racks").map(|racks| racks.names()).unwrap_or_default(),
        profile: options.read("profile", |word| word.choice(PROFILES))?.unwrap_or_default(),
        seed: options.read("seed", |word| word.number(0, i64::MAX))?.map(|seed| seed as u64),
        elr: options.read("elr", |word| word.choice(ON_OFF))?,
        truncate: options.read("truncate", |word| word.choice(TRUNCATIONS))?.unwrap_or_default(),
        start_ms: options.read("start", |word| word.number(0, MAX_DURATION / 1_000))?,
        latency: options.read("latency", Word::duration)?,
        uneven: options.read("uneven", |word| word.choice(ON_OFF))?.unwrap_or_default(),
        configs: options.configs,
    };
    if let Some(word) = combined {
        let (given, ids) = (word.brokers()?, cluster.broker_ids());
        let count = given.len() as i32;
        if !are_distinct(&given) || count > controllers.unwrap_or(MAX_CONTROLLERS) || given.iter().any(|id| !ids.contains(id)) {
            return Err(word.error(ExpectedSyntax::Combined));
        }
        (cluster.controllers, cluster.combined) = (cluster.controllers.max(count), given);
    }
    // A combined node is in its broker's rack, so without a dedicated controller the option would silently do nothing.
    match controller_racks {
        Some(word) if cluster.combined.len() as i32 == cluster.controllers => Err(word.error(ExpectedSyntax::Without("combined"))),
        _ => Ok(Command::Cluster(cluster)),
    }
}

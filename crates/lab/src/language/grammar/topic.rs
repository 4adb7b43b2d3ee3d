//! Parses the `topic` command. The command creates a topic, optionally with partition states copied from another cluster.

use super::{ExpectedSyntax, LineParser, Options, Parsed, Word, brokers, node_id};
use crate::kafka::config::Scope;
use crate::language::command::{Command, NO_LEADER, PARTITION_LISTS, PartitionRegistration, Placement};

const TOPIC_OPTIONS: &[&str] = &["partitions", "replication", "replicas", "leader", "isr", "elr", "lastKnownElr", "adding", "removing"];

pub(super) fn parse_topic(line: &mut LineParser) -> Parsed<Command> {
    let topic = line.topic()?;
    let mut options = line.options(TOPIC_OPTIONS, Some(Scope::Topic))?;
    let placement = match options.take("replicas") {
        Some(replicas) => {
            if let Some(other) = options.take("partitions").or_else(|| options.take("replication")) {
                return Err(other.error(ExpectedSyntax::Without("replicas")));
            }
            let lists = lists(&replicas)?;
            match options.take("leader") {
                Some(leaders) => Placement::Existing(existing(&lists, &leaders, &mut options)?),
                None => Placement::Manual(lists),
            }
        }
        None => Placement::Automatic {
            partitions: options.read("partitions", Word::int)?.unwrap_or(-1),
            replication_factor: options.read("replication", |word| word.number(i16::MIN.into(), i16::MAX.into()))?.unwrap_or(-1) as i16,
        },
    };
    // Any remaining option describes existing partitions, which requires both `replicas` and `leader`.
    let missing = if matches!(placement, Placement::Automatic { .. }) { "replicas" } else { "leader" };
    match options.given.first() {
        Some(_) => Err(options.missing(ExpectedSyntax::Given(missing))),
        None => Ok(Command::Topic { topic, placement, configs: options.configs }),
    }
}

/// Parses one list of broker ids per partition, such as `1,2/2,3`.
fn lists(word: &Word) -> Parsed<Vec<Vec<i32>>> {
    word.text.split('/').map(brokers).collect::<Option<_>>().ok_or_else(|| word.error(ExpectedSyntax::Brokers))
}

/// Parses the state of existing partitions. Only the leaders are required; by default all replicas are in sync.
fn existing(replicas: &[Vec<i32>], leaders: &Word, options: &mut Options) -> Parsed<Vec<PartitionRegistration>> {
    let count = replicas.len();
    let leader = |(text, replicas): (&str, &Vec<i32>)| match text {
        "none" => Some(NO_LEADER),
        id => node_id(id).filter(|id| replicas.contains(id)),
    };
    let known: Option<Vec<i32>> = leaders.text.split('/').zip(replicas).map(leader).collect();
    let known = known.filter(|known| known.len() == count && leaders.text.split('/').count() == count);
    let known = known.ok_or_else(|| leaders.error(ExpectedSyntax::ForEach(count)))?;
    let partition = |(leader, replicas): (i32, &Vec<i32>)| PartitionRegistration {
        leader,
        replicas: replicas.clone(),
        isr: replicas.clone(),
        ..PartitionRegistration::default()
    };
    let mut partitions: Vec<PartitionRegistration> = known.into_iter().zip(replicas).map(partition).collect();
    for (name, ids) in PARTITION_LISTS {
        let Some(word) = options.take(name) else { continue };
        let given = lists(&word)?;
        let are_replicas = |(given, replicas): (&Vec<i32>, &Vec<i32>)| given.iter().all(|id| replicas.contains(id));
        if given.len() != count || !given.iter().zip(replicas).all(are_replicas) {
            return Err(word.error(ExpectedSyntax::ForEach(count)));
        }
        partitions.iter_mut().zip(given).for_each(|(partition, given)| *ids(partition) = given);
    }
    match partitions.iter().find(|p| p.leader != NO_LEADER && !p.isr.contains(&p.leader)) {
        Some(_) => Err(leaders.error(ExpectedSyntax::ForEach(count))),
        None => Ok(partitions),
    }
}

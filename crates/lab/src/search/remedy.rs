//! Answers "What would have saved it?" by listing the settings that operators commonly change to prevent data loss. Not all of them help.

use crate::lab::alternatives::replication_factor;
use crate::lab::change::Change;
use crate::world::World;
use crate::world::command::Command;
use crate::world::script::Script;
use std::collections::BTreeSet;
use std::fmt::Write;
use std::rc::Rc;

pub const ACKS_1: &str = "acks=1";
const ACKS_ALL: &str = "acks=all";

/// A scenario with one setting changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remedy {
    /// The changed setting, such as `acks=all`.
    pub setting: String,
    pub scenario: String,
}

/// Returns one variant of the scenario for each safer setting that it does not use yet. Each variant applies its setting to every command
/// that accepts the setting.
pub fn remedies(scenario: &str) -> Vec<Remedy> {
    let Ok(script) = Script::parse(scenario) else { return Vec::new() };
    let commands: Vec<&Command> = script.steps.iter().map(|step| &step.command).collect();
    let value = |name: &str| commands.iter().rev().find_map(|command| command.setting(name));
    let is = |name: &str, values: &[&str]| value(name).is_some_and(|value| values.contains(&value.as_str()));
    let min: usize = value("min.insync.replicas").and_then(|min| min.parse().ok()).unwrap_or(1);
    let more = min + 1;
    let can_ask_for_more = commands.iter().filter_map(|command| replication_factor(command)).any(|replicas| more <= replicas);
    let settings = [
        (is("acks", &["0", "1"]), ACKS_ALL.to_owned()),
        (can_ask_for_more, format!("min.insync.replicas={more}")),
        (is("unclean.leader.election.enable", &["true"]), "unclean.leader.election.enable=false".into()),
        (is("elr", &["off"]), "elr=on".into()),
        (!is("max.in.flight.requests.per.connection", &["1"]), "max.in.flight.requests.per.connection=1".into()),
        (!is("flush.messages", &["1"]), "flush.messages=1".into()),
    ];
    let helps = settings
        .into_iter()
        .filter(|(is_open, setting)| *is_open && commands.iter().any(|command| command.with_setting(None, setting).is_some()));
    helps.map(|(_, setting)| Remedy { scenario: with_setting(&script, &setting), setting }).collect()
}

/// The `acks` of the running producers, such as `acks=1` or `acks=1, acks=all`.
pub(crate) fn current_acks(world: &World) -> String {
    let running = world.producers().filter(|(node, _)| world.is_up(**node)).map(|(_, producer)| producer.client.config().acks);
    let settings: BTreeSet<String> = running.map(|acks| if acks < 0 { ACKS_ALL.into() } else { format!("acks={acks}") }).collect();
    Vec::from_iter(settings).join(", ")
}

/// Returns the scenario with the opposite `acks` setting. The new setting is `acks=1` if all running producers use `acks=all`, and
/// `acks=all` otherwise. Returns `None` if no producer is running, or if a producer cannot use the new setting.
pub fn with_opposite_acks(scenario: &str, world: &World) -> Option<Remedy> {
    let script = Script::parse(scenario).ok()?;
    let setting = match &*current_acks(world) {
        "" => return None,
        ACKS_ALL => ACKS_1,
        _ => ACKS_ALL,
    };
    let mut changed = script.steps.iter().filter_map(|step| step.command.with_setting(None, setting)?.ok());
    changed
        .all(|command| command.config_error().is_none())
        .then(|| Remedy { scenario: with_setting(&script, setting), setting: setting.into() })
}

/// Renders the script with `setting` applied to every command that accepts it.
fn with_setting(script: &Script, setting: &str) -> String {
    let change = Change::setting(setting);
    let mut text = String::new();
    for step in &script.steps {
        let command = Rc::new(step.command.clone());
        let command = change.apply_to(&command).ok().flatten().unwrap_or(command);
        // Writing into a String cannot fail.
        _ = match step.when {
            Some(when) => writeln!(text, "{when} {command}"),
            None => writeln!(text, "{command}"),
        };
    }
    if let Some(end) = script.end {
        _ = writeln!(text, "{end}");
    }
    text
}

//! Lists alternatives to a run (other settings, user actions, Kafka versions and seeds) and simulates them incrementally.

use super::change::Change;
use super::comparison::{Comparison, RunDigest, RunMetrics};
use super::twin::{Twin, TwinStopReason};
use super::{Lab, RecordedCommand, is_user_action};
use crate::judge::Judgement;
use crate::kafka::protocol::Placement;
use crate::language::command::{Command, NodeName};
use crate::language::grammar::{PROFILES, TRUNCATIONS};
use crate::world::World;
use std::rc::Rc;

/// How many of the user's most recent actions get an alternative run that omits the action.
const MAX_OMITTED_ACTIONS: usize = 8;
/// How many other seeds are tried.
const ALTERNATIVE_SEED_COUNT: u64 = 8;

/// The category of a [`Change`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ChangeKind {
    Setting,
    Act,
    Version,
    Chance,
}

/// One change to the run, and its result.
#[derive(Clone, Debug)]
pub struct Alternative {
    pub sort: ChangeKind,
    pub change: Change,
    /// The comparison with the original run, or the reason why the changed run stopped early. `None` until the change has been simulated.
    pub result: Option<Result<Rc<Comparison>, TwinStopReason>>,
}

/// The alternatives to one run, which [`Alternatives::advance`] simulates one after another.
#[derive(Clone, Debug)]
pub struct Alternatives {
    pub rows: Vec<Alternative>,
    /// The original run, truncated at its playhead.
    run: Lab,
    digest: RunDigest,
    /// The simulation in progress. It is for the first alternative that has no result yet.
    in_progress: Option<(Twin, RunDigest)>,
}

impl Alternatives {
    pub fn new(run: &Lab) -> Alternatives {
        let mut run = run.clone();
        run.branch();
        let rows = changes(&run).into_iter().map(|(sort, change)| Alternative { sort, change, result: None }).collect();
        Alternatives { rows, run, digest: RunDigest::default(), in_progress: None }
    }

    /// The metrics of the original run. They are zero until [`Alternatives::advance`] has processed all of its facts.
    pub fn metrics(&self) -> &RunMetrics {
        self.digest.metrics()
    }

    /// The original run.
    pub fn run(&self) -> &Lab {
        &self.run
    }

    /// Simulates at most `steps` further steps. Returns false once every alternative has a result.
    pub fn advance(&mut self, steps: usize) -> bool {
        if self.digest.update(&self.run, steps) {
            return true;
        }
        let Some(row) = self.rows.iter_mut().find(|row| row.result.is_none()) else { return false };
        let begin = || Some((Twin::new(&self.run, row.change.clone())?, RunDigest::default()));
        let Some((twin, heard)) = self.in_progress.take().or_else(begin) else {
            // The change applies to no command of the run.
            row.result = Some(Ok(Rc::new(Comparison::new([&self.digest; 2], &Default::default()))));
            return true;
        };
        let (twin, heard) = self.in_progress.insert((twin, heard));
        if twin.catch_up(&self.run, steps) || (twin.stopped.is_none() && heard.update(&twin.lab, steps)) {
            return true;
        }
        let compared = || Rc::new(Comparison::new([&self.digest, &*heard], &twin.changed));
        row.result = Some(twin.stopped.clone().map_or_else(|| Ok(compared()), Err));
        self.in_progress = None;
        true
    }
}

/// The changes worth simulating for this run.
fn changes(run: &Lab) -> Vec<(ChangeKind, Change)> {
    let commands = run.commands();
    let cluster = run.world().created.clone().unwrap_or_default();
    let settings = setting_changes(run).into_iter().map(|change| (ChangeKind::Setting, change));
    let acts = action_changes(run).into_iter().map(|change| (ChangeKind::Act, change));
    let profiles = PROFILES.iter().filter(|(_, profile)| *profile != cluster.profile).map(|(name, _)| format!("profile={name}"));
    let truncations = TRUNCATIONS.iter().filter(|(_, other)| *other != cluster.truncate).map(|(name, _)| format!("truncate={name}"));
    // The eligible leader replicas of KIP-966.
    let elr = format!("elr={}", if cluster.elr.unwrap_or(cluster.profile.has_elr()) { "off" } else { "on" });
    let versions = profiles.chain(truncations).chain([elr]).map(|setting| (ChangeKind::Version, Change::setting(setting)));
    let seeds = (1..).filter(|seed| cluster.seed != Some(*seed)).take(ALTERNATIVE_SEED_COUNT as usize);
    let seeds = seeds.map(|seed| (ChangeKind::Chance, Change::setting(format!("seed={seed}"))));
    let all = settings.chain(acts).chain(versions).chain(seeds);
    all.filter(|(_, change)| change.first_affected(commands).is_some()).collect()
}

/// The usual settings, and then those that the causes of the run's losses and outages name.
fn setting_changes(run: &Lab) -> Vec<Change> {
    let usual = settings(run.commands());
    let recorder = run.recorder_since(&World::new());
    let causes = run.causes_in(&Judgement::new(&recorder, run.world()).report());
    let mut changes = Vec::from_iter(usual.iter().map(|setting| Change::setting(setting.as_str())));
    for change in causes.iter().filter_map(|cause| cause.change(run.world())) {
        let is_usual = matches!(&change, Change::Setting { setting, .. } if usual.iter().any(|it| **it == **setting));
        if !is_usual && !changes.contains(&change) {
            changes.push(change);
        }
    }
    changes
}

/// Alternative values for the settings that decide which records are lost, rejected or read.
fn settings(commands: &[RecordedCommand]) -> Vec<String> {
    let all_values = |name: &str| Vec::from_iter(commands.iter().filter_map(|recorded| recorded.command.setting(name)));
    let has = |is_it: fn(&Command) -> bool| commands.iter().any(|recorded| is_it(&recorded.command));
    let mut settings = Vec::new();
    let mut offer = |name: &str, default: &str, values: &[&str]| {
        let own = all_values(name);
        let is_change = |value: &&&str| if own.is_empty() { **value != default } else { own.iter().any(|own| own != **value) };
        settings.extend(values.iter().filter(is_change).map(|value| format!("{name}={value}")));
    };
    // `acks=all` and `acks=-1` are equivalent.
    let acks = if all_values("acks").iter().any(|acks| acks != "all" && acks != "-1") { ["all"] } else { ["1"] };
    offer("acks", "", &acks);
    offer("enable.idempotence", "true", &["true", "false"]);
    let min: usize = all_values("min.insync.replicas").iter().filter_map(|min| min.parse().ok()).min().unwrap_or(1);
    let replicas = commands.iter().filter_map(|recorded| replication_factor(&recorded.command)).max().unwrap_or(0);
    for other in [min + 1, min.saturating_sub(1)].into_iter().filter(|other| (1..=replicas).contains(other)) {
        offer("min.insync.replicas", "", &[other.to_string().as_str()]);
    }
    offer("unclean.leader.election.enable", "false", &["true", "false"]);
    if has(|command| matches!(command, Command::PowerLoss { .. })) {
        offer("flush.messages", "", &["1"]);
    }
    offer("auto.offset.reset", "latest", &["earliest", "latest"]);
    if has(|command| matches!(command, Command::Begin { .. })) {
        offer("isolation.level", "read_uncommitted", &["read_committed", "read_uncommitted"]);
    }
    settings
}

/// The replication factor if the command creates a topic.
fn replication_factor(command: &Command) -> Option<usize> {
    let Command::Topic { placement, .. } = command else { return None };
    Some(match placement {
        Placement::Automatic { replication_factor, .. } => usize::try_from(*replication_factor).unwrap_or(0),
        Placement::Manual(lists) => lists.first().map_or(0, Vec::len),
        Placement::Existing(partitions) => partitions.first().map_or(0, |partition| partition.replicas.len()),
    })
}

/// Changes that omit one of the user's most recent commands, or swap `kill` and `stop`.
fn action_changes(run: &Lab) -> Vec<Change> {
    use Command::{Broker, Close, Cluster, Config, Consumer, Kill, Produce, Producer, Rate, Send, Share, Stop, Topic, World};
    let commands = run.commands();
    // A scenario without timestamps consists only of setup commands. Offer to omit the faults among them anyway.
    let first = if run.setup_len() < commands.len() { run.setup_len() } else { 0 };
    let at = |index: Option<usize>| Some(&*commands.get(index?)?.command);
    let is_client = |command: Option<&Command>| matches!(command, Some(Producer { .. } | Consumer { .. } | Share { .. }));
    // Changing a client's setting takes three commands: close the client, reopen it, and resume its sending.
    let reopens = |index: Option<usize>| matches!(at(index), Some(Close { .. })) && is_client(at(index.map(|index| index + 1)));
    let is_set_up = |index: usize, command: &Command| match command {
        Cluster(_) | World(_) | Broker { .. } | Topic { .. } | Config { .. } => true,
        Send { .. } | Produce { .. } => index < run.setup_len(),
        Rate { .. } => index < run.setup_len() || reopens(index.checked_sub(2)),
        _ => is_client(Some(command)) || reopens(Some(index)),
    };
    let mut acts: Vec<&Rc<Command>> = Vec::new();
    for (index, RecordedCommand { command, .. }) in commands.iter().enumerate().skip(first).rev() {
        if acts.len() < MAX_OMITTED_ACTIONS && is_user_action(command) && !is_set_up(index, command) && !acts.contains(&command) {
            acts.push(command);
        }
    }
    let other = |command: &Command| match command {
        Kill { node: node @ NodeName::Node(_) } => Some(Stop { node: node.clone() }),
        Stop { node: node @ NodeName::Node(_) } => Some(Kill { node: node.clone() }),
        _ => None,
    };
    let changes = acts.into_iter().rev().flat_map(|of| {
        let instead = other(of).map(|command| Change::Instead { of: of.clone(), command: Rc::new(command) });
        [Change::Without(of.clone())].into_iter().chain(instead)
    });
    changes.collect()
}

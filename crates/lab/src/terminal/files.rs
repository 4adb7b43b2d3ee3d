//! The files that the terminals share, each service's file of settings, and a view of each broker's log directories.

use super::names;
use super::process::{Environment, Io};
use crate::cluster::Cluster;
use crate::kafka::broker::Broker;
use crate::kafka::fault::matches_pattern;
use crate::kafka::log::Log;
use crate::kafka::record::TopicPartition;
use crate::language::command::Configs;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

pub(super) const HOME: &str = "/playground";
pub(super) const NULL_DEVICE: &str = "/dev/null";
/// The log directory of a broker that has no `log.dirs`, as in the usual Docker images.
pub(super) const DEFAULT_LOG_DIR: &str = "/var/lib/kafka/data";
/// Where the host has the disk of each container: `/var/lib/docker/volumes/kafka-1/_data`. It can be reached while the broker is down.
pub(super) const VOLUMES: &str = "/var/lib/docker/volumes";
pub(super) const VOLUME_DATA: &str = "/_data";
/// The last names of the log directories in other images and distributions.
const OTHER_LOG_DIRS: [&str; 6] = [VOLUME_DATA, "kafka-logs", "kraft-combined-logs", "kraft-broker-logs", "kafka/data", "kafka-data"];
/// How much text all files may have together.
const MAX_BYTES: usize = 16_000_000;

#[derive(Clone, Debug, Default)]
pub(super) struct Files {
    texts: Rc<BTreeMap<String, Rc<String>>>,
    bytes: usize,
}

impl Files {
    pub(super) fn get(&self, path: &str) -> Option<&str> {
        self.texts.get(path).map(|text| text.as_str())
    }

    /// Writes a file, or says why that is not possible.
    pub(super) fn write(&mut self, cluster: &Cluster, path: &str, text: &str, appends: bool) -> Result<(), &'static str> {
        if path == NULL_DEVICE {
            return Ok(());
        }
        if !self.texts.contains_key(path) && is_on_broker_disk(cluster, path) {
            return Err("Read-only file system");
        }
        if appends
            && self.get(path).is_none()
            && let Some(settings) = super::services::settings_file(cluster, path)
        {
            return self.write(cluster, path, &(settings + text), false);
        }
        let replaced = if appends { 0 } else { self.get(path).map_or(0, str::len) };
        let bytes = self.bytes - replaced + text.len() + if self.texts.contains_key(path) { 0 } else { path.len() };
        if bytes > MAX_BYTES {
            return Err("No space left on device");
        }
        self.bytes = bytes;
        let file = Rc::make_mut(&mut self.texts).entry(path.to_owned()).or_default();
        if appends {
            *Rc::make_mut(file) += text
        } else {
            *file = text.to_owned().into()
        }
        Ok(())
    }

    pub(super) fn remove(&mut self, path: &str) -> bool {
        let removed = Rc::make_mut(&mut self.texts).remove(path);
        removed.inspect(|text| self.bytes -= text.len() + path.len()).is_some()
    }
}

/// A path without `.`, `..` and `~`. Every directory is taken to exist.
pub(super) fn absolute(environment: &Environment, path: &str) -> String {
    let (base, path) = match path.strip_prefix('~') {
        Some(rest) => (HOME, rest),
        None if path.starts_with('/') => ("", path),
        None => (environment.directory.as_deref().unwrap_or(HOME), path),
    };
    let mut names = Vec::new();
    for name in base.split('/').chain(path.split('/')) {
        match name {
            "" | "." => {}
            ".." => _ = names.pop(),
            name => names.push(name),
        }
    }
    format!("/{}", names.join("/"))
}

/// The path that the tools show for one of a broker's log directories.
pub(super) fn log_dir(broker: &Broker, name: &str) -> String {
    let is_set = ["log.dirs", "log.dir"].iter().any(|key| broker.settings.server.is_set(key));
    if is_set { absolute(&Environment { directory: Some("/".into()), ..Environment::default() }, name) } else { DEFAULT_LOG_DIR.to_owned() }
}

/// The path of the log directory that has a partition.
pub(super) fn log_dir_of(broker: &Broker, partition: &TopicPartition) -> Option<String> {
    let id = broker.log(partition)?.directory;
    broker.disk.directories.iter().find(|directory| directory.id == id).map(|directory| log_dir(broker, &directory.name))
}

pub(super) fn is_log_dir(broker: &Broker, path: &str) -> bool {
    broker.disk.directories.iter().any(|directory| log_dir(broker, &directory.name) == path)
        || OTHER_LOG_DIRS.iter().any(|name| path.ends_with(name))
}

pub(super) fn is_on_broker_disk(cluster: &Cluster, path: &str) -> bool {
    let mut parents = std::iter::successors(Some(path), |path| Some(path.rsplit_once('/')?.0));
    parents.any(|parent| cluster.brokers.values().any(|broker| is_log_dir(broker, parent)))
}

/// The brokers on whose disks a path can be: that of the volume, that of the program's container, or else all.
pub(super) fn visible_brokers<'a>(
    cluster: &'a Cluster,
    environment: &Environment,
    path: &str,
) -> impl Iterator<Item = &'a Broker> + use<'a> {
    let volume = path.strip_prefix(VOLUMES).and_then(|rest| names::broker_number(rest.split('/').nth(1)?));
    let container = volume.or(environment.container);
    cluster.brokers.values().filter(move |broker| container.is_none_or(|id| id == broker.id))
}

/// The log whose folder this is. The folder's name decides, because each tutorial has the log directory elsewhere.
pub(super) fn log_in<'a>(cluster: &'a Cluster, environment: &Environment, folder: &str) -> Option<(TopicPartition, &'a Log)> {
    let partition = names::partition(folder.rsplit('/').next()?)?;
    let log = visible_brokers(cluster, environment, folder).find_map(|broker| broker.log(&partition))?;
    Some((partition, log))
}

pub(super) fn read(io: &mut Io, environment: &Environment, path: &str) -> Option<Rc<String>> {
    let path = absolute(environment, path);
    let settings = || super::services::settings_file(io.cluster, &path);
    let on_disk = || {
        let (folder, name) = path.rsplit_once('/')?;
        let (partition, log) = log_in(io.cluster, environment, folder)?;
        match name {
            "leader-epoch-checkpoint" => {
                let entries = log.epochs.entries().iter().map(|entry| format!("{} {}\n", entry.epoch, entry.start_offset));
                Some(format!("0\n{}\n{}", entries.len(), String::from_iter(entries)))
            }
            "partition.metadata" => {
                let id = io.cluster.metadata()?.topics.get(&partition.topic)?.id;
                Some(format!("version: 0\ntopic_id: {}", names::uuid(io.cluster.topic_uuid(id))))
            }
            _ => None,
        }
    };
    let text = io
        .host
        .files
        .texts
        .get(&path)
        .cloned()
        .or_else(|| (path == NULL_DEVICE).then(String::new).or_else(on_disk).or_else(settings).map(Rc::new))?;
    io.host.bytes += text.len() as u64;
    Some(text)
}

/// The names in a directory, or `None` if it has none.
pub(super) fn list(io: &Io, environment: &Environment, path: &str) -> Option<BTreeSet<String>> {
    let path = absolute(environment, path);
    let prefix = format!("{}/", path.trim_end_matches('/'));
    let own = io.host.files.texts.keys().filter_map(|file| file.strip_prefix(&prefix)?.split('/').next());
    let mut names: BTreeSet<String> = own.map(str::to_owned).collect();
    if path == HOME {
        names.extend(io.cluster.services.names().map(|service| service.to_string()));
    } else if super::services::settings_file(io.cluster, &format!("{prefix}{}", super::services::SETTINGS_FILE)).is_some() {
        names.insert(super::services::SETTINGS_FILE.to_owned());
    } else if path == VOLUMES {
        names.extend(io.cluster.brokers.keys().map(|id| names::broker_name(*id)));
    } else if let Some((_, log)) = log_in(io.cluster, environment, &path) {
        let endings = ["index", "log", "timeindex"];
        names.extend(log.segment_files().flat_map(|(offset, _)| endings.map(|ending| format!("{offset:020}.{ending}"))));
        names.extend(["leader-epoch-checkpoint", "partition.metadata"].map(str::to_owned));
    } else if let Some(broker) = visible_brokers(io.cluster, environment, &path).find(|broker| is_log_dir(broker, &path)) {
        let is_here =
            |partition: &&TopicPartition| broker.disk.directories.len() == 1 || log_dir_of(broker, partition).as_ref() == Some(&path);
        let logs = broker.disk.directories.iter().flat_map(|directory| broker.logs_in(directory.id));
        names.extend(logs.map(|(partition, _)| partition).filter(is_here).map(TopicPartition::to_string));
        return Some(names);
    }
    (!names.is_empty() || path == absolute(environment, ".")).then_some(names)
}

/// The paths that a word stands for, in which `*` matches any part of a name. Without a match, that is the word itself.
pub(super) fn expand(io: &Io, environment: &Environment, word: &str) -> Vec<String> {
    let Some(star) = word.find('*') else { return vec![word.to_owned()] };
    let (folder, rest) = word.split_at(word[..star].rfind('/').map_or(0, |slash| slash + 1));
    let (pattern, rest) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let names = list(io, environment, &format!("{folder}.")).unwrap_or_default();
    let names = names.iter().filter(|name| matches_pattern(name, pattern) && !name.contains('*'));
    let found = Vec::from_iter(names.flat_map(|name| expand(io, environment, &format!("{folder}{name}{rest}"))));
    if found.is_empty() { vec![word.to_owned()] } else { found }
}

/// Parses a `.properties` file.
pub(super) fn properties(text: &str) -> Configs {
    let text = text.replace("\\\n", "");
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with(['#', '!']));
    lines
        .map(|line| line.split_once(['=', ':']).unwrap_or((line, "")))
        .map(|(name, value)| (name.trim().into(), value.trim().into()))
        .collect()
}

//! A service as the terminal shows it: its containers, its file of settings, and the commands that scale and restart it.

use super::files;
use super::tool::{Run, Tool, fail};
use crate::cluster::Cluster;
use crate::language::command::Command;
use crate::language::print::QuoteIfNeeded;
use std::rc::Rc;

/// The name of the file of settings. It is in a folder with the service's name, which is also its containers' working directory.
pub(super) const SETTINGS_FILE: &str = "application.properties";
/// Spring Boot's prefixes for the configurations of a consumer.
const SPRING_PREFIXES: [&str; 3] = ["spring.kafka.consumer.properties.", "spring.kafka.properties.", "spring.kafka.consumer."];

pub(super) fn folder(service: &str) -> String {
    format!("{}/{service}", files::HOME)
}

/// The settings that a service runs with, if this is the path of its file.
pub(super) fn settings_file(cluster: &Cluster, path: &str) -> Option<String> {
    let name = path.strip_prefix(files::HOME)?.strip_suffix(SETTINGS_FILE)?.trim_matches('/');
    Some(cluster.services.get(name)?.settings.entries().iter().map(|(name, value)| format!("{name}={value}\n")).collect())
}

/// The names of a service's containers, or `name` itself if it is not that of a service.
pub(super) fn containers(tool: &mut Tool, name: &str) -> Vec<String> {
    tool.once(|io| match io.cluster.services.get(name) {
        Some(_) => io.cluster.services.instances(name).map(|node| io.cluster.name(node).to_string()).collect(),
        None => vec![name.to_owned()],
    })
}

/// Applies the settings in a service's file if it has been edited. That restarts its running instances.
pub(super) fn apply_file(tool: &mut Tool, service: &Rc<str>) -> Run {
    let path = format!("{}/{SETTINGS_FILE}", folder(service));
    let Some(text) = tool.once(|io| io.host.files.get(&path).map(str::to_owned)) else { return Ok(()) };
    let mut words: Vec<(String, Rc<str>)> = Vec::new();
    for (name, value) in files::properties(&text) {
        let name =
            SPRING_PREFIXES.iter().find_map(|prefix| name.strip_prefix(prefix)).map_or(name.to_string(), |name| name.replace('-', "."));
        // A later line wins.
        words.retain(|(earlier, _)| *earlier != name);
        words.push((name, value));
    }
    if words.iter().all(|(name, _)| name != "topics") {
        return fail(format_args!("{service}/{SETTINGS_FILE}: missing setting: topics"));
    }
    let line = String::from_iter(words.iter().map(|(name, value)| format!(" {name}={}", QuoteIfNeeded(value))));
    let command = Command::parse(&format!("service {service}{line}"));
    let command = command.or_else(|error| fail(format_args!("{service}/{SETTINGS_FILE}: invalid setting: {}", error.found)))?;
    tool.apply(command, None)?.transpose().or_else(|refusal| fail(format_args!("{service}/{SETTINGS_FILE}: {refusal}")))?;
    tool.once(|io| io.host.files.remove(&path));
    Ok(())
}

/// Sets the number of a service's instances.
pub(super) fn scale(tool: &mut Tool, service: &str, instances: &str) -> Run {
    if tool.once(|io| io.cluster.services.get(service).is_none()) {
        return fail(format_args!("no such service: {service}"));
    }
    let command = Command::parse(&format!("service {service} instances={}", QuoteIfNeeded(instances))).or_else(fail)?;
    tool.apply(command, None)?.transpose().or_else(fail).map(drop)
}

//! The instances of a `service` as real processes: `Listener.java`, which uses Spring for Apache Kafka.

use super::cluster::RealCluster;
use super::run::send_signal;
use crate::build::with_path;
use kafka_lab::language::service::ServiceSettings;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

/// Runs a command again whenever it exits with 1, as Docker does with `restart: on-failure`, and passes SIGTERM on.
const SUPERVISOR: &str =
    r#"trap 'kill $child; wait $child; exit' TERM; while :; do "$@" & child=$!; wait $child; [ $? = 1 ] || exit; done"#;

#[derive(Default)]
pub(super) struct Services {
    running: BTreeMap<String, (ServiceSettings, Vec<Child>)>,
    /// How many of the listeners' calls `read` has reported for each client.
    reported: BTreeMap<String, usize>,
}

impl Services {
    pub(super) fn change(
        &mut self,
        cluster: &mut RealCluster<'_>,
        name: &str,
        count: Option<u32>,
        changes: &ServiceSettings,
    ) -> Result<(), String> {
        let (settings, instances) = self.running.entry(name.to_owned()).or_default();
        let count = count.map_or(instances.len().max(1), |count| count as usize);
        let changed = settings.changed_by(changes);
        for mut instance in instances.split_off(if changed == *settings { count.min(instances.len()) } else { 0 }) {
            send_signal(&instance, "TERM")?;
            instance.wait().map_err(|e| format!("stopping {name}: {e}"))?;
        }
        *settings = changed;
        for number in instances.len() + 1..=count {
            instances.push(start(cluster, name, &format!("{name}-{number}"), settings)?);
        }
        Ok(())
    }

    /// The records that a client's listener has been called with since the last `read`.
    pub(super) fn read(&mut self, cluster: &RealCluster<'_>, client: &str) -> Vec<String> {
        let text = fs::read_to_string(cluster.folder.join("calls.txt")).unwrap_or_default();
        let calls = Vec::from_iter(text.lines().filter_map(|line| line.strip_prefix(client)?.strip_prefix(' ')));
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        calls[self.reported.insert(client.to_owned(), calls.len()).unwrap_or(0)..]
            .iter()
            .for_each(|call| *counts.entry(call).or_default() += 1);
        counts.into_iter().map(|(call, count)| call.to_owned() + &" (again)".repeat(count - 1)).collect()
    }
}

fn start(cluster: &mut RealCluster<'_>, service: &str, name: &str, settings: &ServiceSettings) -> Result<Child, String> {
    cluster.network.ensure_host(name)?;
    let java = cluster.java_command(Some(name), "client", crate::needs::KAFKA_VERSION, "-Xmx128m");
    let classes =
        format!("{}:{}/*:{}", cluster.logging_classpath()?, cluster.paths.spring_dir().display(), cluster.paths.classes_dir().display());
    let millis = |duration: Option<i64>| duration.map(|duration| (duration / 1_000).to_string());
    let options = [
        ("name", Some(name.to_owned())),
        ("bootstrap.servers", Some(cluster.bootstrap.clone())),
        ("calls", Some(cluster.folder.join("calls.txt").display().to_string())),
        ("topics", settings.topics.as_ref().map(|topics| topics.join(","))),
        ("group", Some(settings.group.as_deref().unwrap_or(service).to_owned())),
        ("handler", Some(format!("{:?}", settings.on_error.unwrap_or_default()))),
        ("fails", settings.fails.as_deref().map(str::to_owned)),
        ("times", settings.times.map(|times| times.to_string())),
        ("attempts", settings.attempts.map(|attempts| attempts.to_string())),
        ("backoff", millis(settings.backoff)),
        ("process", millis(settings.process)),
    ];
    let options = options.into_iter().filter_map(|(name, value)| Some(format!("{name}={}", value?)));
    let log = cluster.folder.join(format!("client-{name}.log"));
    let mut shell = Command::new("bash");
    shell.args(["-c", SUPERVISOR, "bash"]).arg(java.get_program()).args(java.get_args()).args(["-cp", &classes, "Listener"]);
    shell.args(options).args(settings.configs.iter().map(|(name, value)| format!("{name}={value}")));
    shell.stdout(Stdio::piped()).stderr(with_path(&log, File::options().create(true).append(true).open(&log))?);
    let mut process = shell.spawn().map_err(|e| format!("starting {name}: {e}"))?;
    let mut lines = BufReader::new(process.stdout.take().ok_or("no output")?).lines().map_while(Result::ok);
    lines.find(|line| line == "started").ok_or_else(|| format!("{name} did not start; see {}", log.display()))?;
    std::thread::spawn(move || lines.for_each(|line| eprintln!("{line}")));
    Ok(process)
}

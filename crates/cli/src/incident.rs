//! `kafka-playground incident`: reads a metadata log from disk and prints an incident report or the cluster state at an offset.

use crate::print_result;
use kafka_playground::incident::election::{ElectionRisk, RiskyElection};
use kafka_playground::incident::report::{Absence, ControllerFailover, IncidentPeriod, IncidentReport, Outage};
use kafka_playground::incident::source::METADATA_LOG_DIR;
use kafka_playground::incident::{FileDamage, Incident, IndexedPartition, InputFile, reader};
use kafka_playground::text::{Lang, incident as text};
use serde_json::json;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

#[derive(clap::Args)]
pub(crate) struct IncidentArgs {
    /// The __cluster_metadata-0 directory of any controller or broker, one of its .log files, or the output of `kafka-dump-log.sh
    /// --cluster-metadata-decoder`; `-` reads standard input
    path: String,
    /// Print `describe brokers` and `describe topic` for every topic after the record with this offset
    #[arg(long, value_name = "OFFSET")]
    at: Option<i64>,
    /// Print the report or the state as one JSON object
    #[arg(long)]
    json: bool,
    /// Print the report in Korean
    #[arg(long)]
    korean: bool,
}

impl IncidentArgs {
    pub(crate) fn print(&self, out: &mut impl Write) -> io::Result<u8> {
        print_result(self.text().map_err(|error| format!("{}: {error}", self.path)), out)
    }

    fn text(&self) -> Result<String, String> {
        let lang = if self.korean { Lang::Ko } else { Lang::En };
        let incident = reader::read(read_log_files(&self.path, lang)?).map_err(|refused| text::describe_read_error(lang, &refused))?;
        let report = || IncidentReport::new(&incident);
        match self.at {
            Some(offset) => {
                state(&incident, offset, lang).map(|state| if self.json { json_state(&incident, offset, &state) } else { state })
            }
            None if self.json => Ok(json_report(&incident, &report())),
            None => Ok(text::markdown_report(lang, &incident, &report())),
        }
    }
}

/// Converts the output of the `describe` commands (`state`) to JSON. The keys are `command` and `answer`, as in `run --json`.
fn json_state(incident: &Incident, offset: i64, state: &str) -> String {
    let answers = state.split("\n\n").filter_map(|answer| {
        let (command, lines) = answer.split_once("\n----\n")?;
        Some(json!({ "command": command, "answer": lines.lines().collect::<Vec<_>>() }))
    });
    let time = incident.moments.get(incident.change_count_at_offset(offset).saturating_sub(1)).map(|moment| moment.time);
    format!("{}\n", json!({ "offset": offset, "time": time, "state": answers.collect::<Vec<_>>() }))
}

/// Formats the report as JSON. Times are milliseconds since the Unix epoch. `to` is null for an outage that had not ended.
fn json_report(incident: &Incident, report: &IncidentReport) -> String {
    let names =
        |ids: &[IndexedPartition]| ids.iter().map(|(topic, partition)| incident.partition_name(*topic, *partition)).collect::<Vec<_>>();
    let to = |span: &IncidentPeriod| span.ended.map(|_| span.to);
    let outage = |outage: &Outage| json!({ "partitions": names(&outage.partitions), "from": outage.span.from, "to": to(&outage.span), "ms": outage.span.duration_ms() });
    let outages = |outages: &[Outage]| outages.iter().map(outage).collect::<Vec<_>>();
    let election = |election: &RiskyElection| {
        let (risk, from, to, all) = match election.risk {
            ElectionRisk::Unclean { from, to, all, has_restarted } => ("unclean", from, Some(to), (all || !has_restarted).then_some(all)),
            ElectionRisk::FromElr { from, to } => ("from-elr", from, Some(to), Some(false)),
            ElectionRisk::Restarted => ("restarted", None, None, None),
            ElectionRisk::NewDisk | ElectionRisk::NewDiskWithoutLeader => ("new-disk", None, None, None),
            ElectionRisk::NewReplica => ("new-replica", None, None, None),
        };
        json!({ "partitions": names(&election.partitions), "time": election.time, "leader": election.leader, "risk": risk, "from": from, "to": to, "acksAll": all })
    };
    let absence = |absence: &Absence| {
        let gone = format!("{:?}", absence.reason).to_lowercase();
        let span = &absence.span;
        json!({ "broker": absence.broker, "from": span.from, "to": to(span), "ms": span.duration_ms(), "gone": gone, "sameProcess": absence.same_process })
    };
    let directory = |(broker, span): &(i32, IncidentPeriod)| json!({ "broker": broker, "from": span.from, "to": to(span) });
    let handover = |change: &ControllerFailover| json!({ "from": change.from, "to": change.to, "time": change.time, "silentFrom": change.silent_since });
    let broken = |damage: &FileDamage| json!({ "file": &*damage.file, "byte": damage.byte, "fault": format!("{:?}", damage.fault), "after": damage.after });
    let value = json!({
        "offsets": incident.offsets,
        "from": incident.times.0,
        "to": incident.times.1,
        "mayHaveLost": report.elections.iter().map(election).collect::<Vec<_>>(),
        "withoutLeader": outages(&report.offline),
        "underMinIsr": outages(&report.under_min_isr),
        "onOneReplica": outages(&report.single_in_sync),
        "outOfSync": outages(&report.out_of_sync),
        "failedDirectories": report.failed_directories.iter().map(directory).collect::<Vec<_>>(),
        "brokersAway": report.absences.iter().map(absence).collect::<Vec<_>>(),
        "controllers": report.controller_failovers.iter().map(handover).collect::<Vec<_>>(),
        "damage": incident.damage.iter().map(broken).collect::<Vec<_>>(),
        "missing": incident.missing.iter().map(|missing| json!([missing.from, missing.to - 1])).collect::<Vec<_>>(),
        "unknownRecords": incident.unknown,
    });
    format!("{value:#}\n")
}

fn state(incident: &Incident, offset: i64, lang: Lang) -> Result<String, String> {
    match incident.offsets {
        Some((first, last)) if (first..=last).contains(&offset) => Ok(incident.describe(incident.change_count_at_offset(offset))),
        Some((first, last)) => Err(text::unknown_offset_error(lang, offset, first, last)),
        None => Ok(String::new()),
    }
}

/// Reads standard input, a single file, or all files of a metadata log directory. That directory may be nested below `path`.
fn read_log_files(path: &str, lang: Lang) -> Result<Vec<InputFile>, String> {
    let failed = |error: io::Error| error.to_string();
    if path == "-" {
        let mut data = Vec::new();
        io::stdin().read_to_end(&mut data).map_err(failed)?;
        return Ok(vec![InputFile { path: path.to_owned(), data }]);
    }
    let path = Path::new(path);
    if !path.is_dir() {
        return Ok(vec![file(path).map_err(failed)?]);
    }
    let logs = find_log_directories(path, MAX_SEARCH_DEPTH).map_err(failed)?;
    if logs.len() > 1 {
        return Err(text::several_logs_error(
            lang,
            &logs.iter().map(|log| log.to_string_lossy()).collect::<Vec<_>>().join(", "),
            logs.len(),
        ));
    }
    let folder = logs.first().map_or(path, PathBuf::as_path);
    let entries = std::fs::read_dir(folder).and_then(Iterator::collect::<io::Result<Vec<_>>>).map_err(failed)?;
    entries.iter().map(std::fs::DirEntry::path).filter(|path| path.is_file()).map(|path| file(&path).map_err(failed)).collect()
}

/// How many directory levels are searched for a metadata log.
const MAX_SEARCH_DEPTH: usize = 6;

/// Returns the metadata log directories below `folder`, sorted.
fn find_log_directories(folder: &Path, deepest: usize) -> io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        if !entry.file_type()?.is_dir() {
            continue;
        }
        if entry.file_name() == METADATA_LOG_DIR {
            found.push(entry.path());
        } else if deepest > 0 {
            found.extend(find_log_directories(&entry.path(), deepest - 1)?);
        }
    }
    found.sort();
    Ok(found)
}

fn file(path: &Path) -> io::Result<InputFile> {
    Ok(InputFile { path: path.to_string_lossy().into_owned(), data: std::fs::read(path)? })
}

//! The programs that look at files and disks: `ls`, `df`, `du` and `rm`.

use crate::cluster::Cluster;
use crate::kafka::broker::{Broker, LogDirectory};
use crate::kafka::record::TopicPartition;
use crate::language::command::{Command, NodeName};
use crate::terminal::options::Options;
use crate::terminal::process::Environment;
use crate::terminal::tool::{Run, Tool, fail, unsupported};
use crate::terminal::{Remark, Subject, files, names};

/// The unit in which a file system gives out space.
const BLOCK_BYTES: i64 = 4_096;

/// What a path on a broker's disk stands for.
enum Place<'a> {
    Directory(&'a Broker, &'a LogDirectory),
    Partition(&'a Broker, TopicPartition),
    /// The `.log` file of the segment with this base offset and size.
    Segment(&'a Broker, TopicPartition, i64, i64),
}

fn place<'a>(cluster: &'a Cluster, environment: &Environment, path: &str) -> Option<Place<'a>> {
    let path = files::absolute(environment, path);
    let (folder, name) = path.rsplit_once('/')?;
    let with_log = |folder: &str| {
        let partition = names::partition(folder.rsplit('/').next()?).filter(|_| files::is_on_broker_disk(cluster, folder))?;
        let broker = files::visible_brokers(cluster, environment, &path).find(|broker| broker.log(&partition).is_some())?;
        Some((broker, partition))
    };
    if let Some((base_offset, (broker, partition))) = name.strip_suffix(".log").and_then(|offset| offset.parse().ok()).zip(with_log(folder))
    {
        let (_, bytes) = broker.log(&partition)?.segment_files().find(|(base, _)| *base == base_offset)?;
        return Some(Place::Segment(broker, partition, base_offset, bytes));
    }
    with_log(&path).map(|(broker, partition)| Place::Partition(broker, partition)).or_else(|| {
        let broker = files::visible_brokers(cluster, environment, &path).find(|broker| files::is_log_dir(broker, &path))?;
        let named = broker.disk.directories.iter().find(|directory| files::log_dir(broker, &directory.name) == path);
        Some(Place::Directory(broker, named.or(broker.disk.directories.first())?))
    })
}

/// The operands with their patterns expanded, or `.` if there are none.
fn paths(tool: &mut Tool, options: &Options) -> Vec<String> {
    let environment = &tool.launch.environment;
    let paths = tool.once(|io| Vec::from_iter(options.operands.iter().flat_map(|word| files::expand(io, environment, word))));
    if paths.is_empty() { vec![".".to_owned()] } else { paths }
}

/// A size as coreutils print it with `-h`: rounded up, with a decimal below 10.
fn human(bytes: i64) -> String {
    let Some((power, unit)) = (1..).zip("KMGTP".chars()).take_while(|(power, _)| bytes >> (10 * power) > 0).last() else {
        return bytes.to_string();
    };
    match (bytes as u64 * 10).div_ceil(1 << (10 * power)) {
        tenths @ ..100 => format!("{}.{}{unit}", tenths / 10, tenths % 10),
        tenths => format!("{}{unit}", tenths.div_ceil(10)),
    }
}

fn amount(options: &Options, bytes: i64) -> String {
    match options.given_of(&["h", "b", "m"]).first() {
        Some(&"h") => human(bytes),
        Some(&"b") => bytes.to_string(),
        unit => (bytes as u64).div_ceil(if unit.is_some() { 1 << 20 } else { 1 << 10 }).to_string(),
    }
}

pub(super) fn ls(tool: &mut Tool, options: &Options) -> Run {
    let environment = &tool.launch.environment;
    for path in paths(tool, options) {
        let is_segment = tool.once(|io| matches!(place(io.cluster, environment, &path), Some(Place::Segment(..))));
        let (folder, names) = match tool.once(|io| files::list(io, environment, &path)) {
            Some(names) => (format!("{path}/"), Vec::from_iter(names)),
            None if is_segment || tool.read_file(&path).is_some() => (String::new(), vec![path]),
            None => return fail(format_args!("ls: cannot access '{path}': No such file or directory")),
        };
        for name in names {
            // Only segments have a size here.
            let size = tool.once(|io| match place(io.cluster, environment, &format!("{folder}{name}")) {
                Some(Place::Segment(.., bytes)) if options.has("h") => human(bytes),
                Some(Place::Segment(.., bytes)) => bytes.to_string(),
                _ => "-".to_owned(),
            });
            tool.print(if options.has("l") { format!("{size:>10} {name}") } else { name });
        }
    }
    Ok(())
}

pub(super) fn df(tool: &mut Tool, options: &Options) -> Run {
    let environment = &tool.launch.environment;
    let wanted = if options.operands.is_empty() { Vec::new() } else { paths(tool, options) };
    let rows = tool.once(|io| {
        let cluster = &*io.cluster;
        let row = |broker: &Broker, directory: &LogDirectory| {
            let (used, capacity) = (broker.used_bytes(cluster.now, directory), broker.disk.capacity);
            let share = capacity.map_or("-".to_owned(), |capacity| format!("{}%", (used as u64 * 100).div_ceil(capacity.max(used) as u64)));
            let [size, free] = [capacity, capacity.map(|capacity| (capacity - used).max(0))]
                .map(|bytes| bytes.map_or("-".to_owned(), |bytes| amount(options, bytes)));
            let (name, path) = (names::broker_name(broker.id), files::log_dir(broker, &directory.name));
            let is_volume = environment.container.is_none() && broker.disk.directories.len() == 1;
            let path = if is_volume { format!("{}/{name}{}", files::VOLUMES, files::VOLUME_DATA) } else { path };
            (broker.id, [format!("/dev/{name}"), size, amount(options, used), free, share, path])
        };
        let of_path = |path: &String| match place(cluster, environment, path) {
            Some(Place::Directory(broker, directory)) => Ok(row(broker, directory)),
            _ => Err(path.clone()),
        };
        let all = files::visible_brokers(cluster, environment, "")
            .flat_map(|broker| broker.disk.directories.iter().map(move |of| Ok(row(broker, of))));
        if wanted.is_empty() { all.collect() } else { wanted.iter().map(of_path).collect::<Result<Vec<_>, String>>() }
    });
    let rows = rows.or_else(|path| unsupported(format_args!("df {path}, which is not a log directory")))?;
    let (size, free) = match options.given_of(&["h", "m"]).first() {
        Some(&"h") => ("Size", "Avail"),
        unit => (if unit.is_some() { "1M-blocks" } else { "1K-blocks" }, "Available"),
    };
    let width = rows.iter().flat_map(|(_, cells)| &cells[1..4]).map(String::len).fold(size.len().max(5), usize::max);
    let line = |[device, size, used, free, share, path]: [&str; 6]| {
        format!("{device:14} {size:>width$} {used:>width$} {free:>width$} {share:>4} {path}")
    };
    tool.print(line(["Filesystem", size, "Used", free, "Use%", "Mounted on"]));
    rows.iter().for_each(|(id, cells)| tool.print_about(Subject::Broker(*id), line(cells.each_ref().map(String::as_str))));
    Ok(())
}

pub(super) fn du(tool: &mut Tool, options: &Options) -> Run {
    let environment = &tool.launch.environment;
    let on_disk = |bytes: i64| if options.has("b") { bytes } else { (bytes as u64).next_multiple_of(BLOCK_BYTES as u64) as i64 };
    let of_log = |broker: &Broker, partition: &TopicPartition| -> i64 {
        broker.log(partition).into_iter().flat_map(|log| log.segment_files()).map(|(_, bytes)| on_disk(bytes)).sum()
    };
    for path in paths(tool, options) {
        let rows = tool.once(|io| {
            Some(match place(io.cluster, environment, &path)? {
                Place::Segment(_, partition, _, bytes) => vec![(Subject::Partition(partition), on_disk(bytes), path.clone())],
                Place::Partition(broker, partition) => {
                    vec![(Subject::Partition(partition.clone()), of_log(broker, &partition), path.clone())]
                }
                Place::Directory(broker, directory) => {
                    let row = |partition: &TopicPartition| {
                        (
                            Subject::Partition(partition.clone()),
                            of_log(broker, partition),
                            format!("{}/{partition}", path.trim_end_matches('/')),
                        )
                    };
                    let mut rows = Vec::from_iter(broker.logs_in(directory.id).map(|(partition, _)| row(partition)));
                    let total =
                        rows.iter().map(|(_, bytes, _)| bytes).sum::<i64>() + broker.disk.deleted_bytes(io.cluster.now, directory.id);
                    rows.retain(|_| !options.has("s") && options.get("d") != Some("0"));
                    rows.push((Subject::Broker(broker.id), total, path.clone()));
                    rows
                }
            })
        });
        let Some(rows) = rows else { return unsupported(format_args!("du {path}, which is not in a log directory")) };
        rows.into_iter().for_each(|(subject, bytes, path)| tool.print_about(subject, format_args!("{}\t{path}", amount(options, bytes))));
    }
    Ok(())
}

pub(super) fn rm(tool: &mut Tool, options: &Options) -> Run {
    let environment = &tool.launch.environment;
    for name in paths(tool, options).into_iter().filter(|_| !options.operands.is_empty()) {
        let path = files::absolute(environment, &name);
        let commands = tool.once(|io| {
            let lose = |broker: &Broker, partition: &TopicPartition, offset: i64| Command::LoseSegment {
                node: NodeName::Node(broker.id),
                partition: partition.clone(),
                offset,
            };
            match place(io.cluster, environment, &path) {
                Some(Place::Segment(broker, partition, offset, _)) => Ok(vec![lose(broker, &partition, offset)]),
                Some(Place::Partition(..) | Place::Directory(..)) if !options.has("r") => Err(Some("Is a directory")),
                Some(Place::Partition(broker, partition)) => {
                    let segments = Vec::from_iter(broker.log(&partition).into_iter().flat_map(|log| log.segment_files()));
                    Ok(segments.iter().rev().map(|(offset, _)| lose(broker, &partition, *offset)).collect())
                }
                // A broker builds its indexes again.
                None if path.ends_with("index") && files::is_on_broker_disk(io.cluster, &path) => Ok(Vec::new()),
                _ if !path.ends_with(".log") && files::is_on_broker_disk(io.cluster, &path) => Err(None),
                _ if io.host.files.remove(&path) || options.has("f") => Ok(Vec::new()),
                _ => Err(Some("No such file or directory")),
            }
        });
        let commands = commands.or_else(|why| {
            why.is_none().then(|| tool.remark(Remark::NothingToRemove));
            fail(format_args!("rm: cannot remove '{name}': {}", why.unwrap_or("Read-only file system")))
        })?;
        for command in commands {
            tool.apply(command, None)?.transpose().or_else(fail)?;
        }
    }
    Ok(())
}

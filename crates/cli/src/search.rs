//! `kafka-playground search`: finds the fewest and mildest faults that lose data, using all cores or several machines.

use crate::{EXIT_CHECK_FAILED, EXIT_ERROR, EXIT_SUCCESS, lost, run};
use kafka_playground::lab::player::Player;
use kafka_playground::search::fault::{FaultKind, NodeSelector};
use kafka_playground::search::odds::{FORKS_PER_INSTANT, OddsPlan, OddsSampler, TrialOutcome};
use kafka_playground::search::remedy::remedies;
use kafka_playground::search::report::{SearchLevel, SearchReport, SearchSpec, Shard};
use kafka_playground::search::{self, SearchError};
use kafka_playground::sim::Micros;
use kafka_playground::text::{Lang, format_clock, format_duration_us, format_list};
use kafka_playground::world::command::Command as Line;
use kafka_playground::world::error::{LineError, ScenarioError};
use std::io::{self, Write};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Barrier, Mutex};
use std::thread;

/// The number of simulation steps between a thread's checks for a violation found by another thread.
const STEPS_PER_SLICE: usize = 10_000;
/// The number of shards per CPU core. Several shards balance the load, because some shards take longer than others.
const SHARDS_PER_CORE: usize = 4;

/// Find the fewest and mildest faults that lose an acknowledged record, or list the cases that were tried
///
/// Injects each fault at every instant at which it could change the outcome. Tries runs with no fault first, then with one fault, then two,
/// and so on. Exits with 1 if a record is lost.
#[derive(clap::Args)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub(crate) struct SearchArgs {
    #[command(subcommand)]
    command: Option<SearchCommand>,
    /// A scenario file or link; `-` reads standard input. Fault injection starts where the scenario ends
    #[arg(required = true)]
    file: Option<String>,
    /// The promise to check: nothing-lost, nothing-read-lost, stored-once, key-order, read-once, "read-within 30s" and others; see
    /// `kafka-playground help promise`
    #[arg(long, default_value = "nothing-lost")]
    promise: String,
    /// Maximum number of faults in one run
    #[arg(long, value_name = "N", default_value_t = 2)]
    faults: usize,
    /// Kinds of fault to inject: slow, stop, pause, cut-one-way, cut, kill, power-loss, lose-disk [default: stop,pause,cut,kill]
    #[arg(long, value_delimiter = ',', value_parser = kind)]
    kinds: Vec<FaultKind>,
    /// Nodes that can fail, along with the network links between them: brokers, controllers, clients, or node names
    #[arg(long, value_delimiter = ',', default_value = "brokers")]
    nodes: Vec<String>,
    /// Exclude a fault by its command, or a node by its name: "cut 1 2", broker-3
    #[arg(long, value_name = "WHAT")]
    without: Vec<String>,
    /// How long each fault lasts [default: long enough for the controller to notice]
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    lasts: Option<Micros>,
    /// Client commands to run when fault injection starts: "send p1 orders", "after 10ms send p1 orders" [default: a producer sends two
    /// records]
    #[arg(long, value_name = "COMMAND")]
    meanwhile: Vec<String>,
    /// Number of random runs after the systematic search, with more faults, slower links and different traffic
    #[arg(long, value_name = "N", default_value_t = 0)]
    random: usize,
    /// Inject faults at every step, including the steps that are normally skipped (slow)
    #[arg(long)]
    every_step: bool,
    /// Also inject faults in states that equal an already tried state; normally these states are skipped (slow)
    #[arg(long)]
    equal_states: bool,
    /// Search only the I-th of N equal shards, from 1/N to N/N
    #[arg(long, value_name = "I/N", default_value = "1/1", value_parser = parse_shard)]
    shard: (u64, u64),
    /// Print the results as JSON, for `kafka-playground search merge`
    #[arg(long)]
    json: bool,
}

#[derive(clap::Subcommand)]
enum SearchCommand {
    /// Merge the results of several shards
    Merge {
        /// Files with the output of `kafka-playground search --shard I/N --json`
        #[arg(required = true)]
        files: Vec<String>,
        /// Print the merged result as JSON
        #[arg(long)]
        json: bool,
    },
    /// Run many rolling restarts of all brokers, and count the runs that lose an acknowledged record
    Odds {
        /// A scenario file or link whose producers keep sending (`rate`); `-` reads standard input
        file: String,
        /// Number of runs
        #[arg(long, value_name = "N", default_value_t = 1_000)]
        runs: usize,
    },
}

fn kind(name: &str) -> Result<FaultKind, String> {
    let names = || FaultKind::ALL.map(|(name, _)| name).join(", ");
    FaultKind::ALL.iter().find(|(other, _)| *other == name).map(|(_, kind)| *kind).ok_or_else(|| format!("expected one of {}", names()))
}

fn duration(text: &str) -> Result<Micros, String> {
    match Line::parse(&format!("wait {text}")) {
        Ok(Line::Wait { duration }) => Ok(duration),
        _ => Err("expected a duration such as 15s".into()),
    }
}

impl SearchArgs {
    pub(crate) fn run(self, out: &mut impl Write) -> io::Result<u8> {
        match self.command {
            Some(SearchCommand::Merge { files, json }) => {
                return merge(&files).map_or_else(print_error, |report| print(&report, json, out));
            }
            Some(SearchCommand::Odds { file, runs }) => {
                let scenario = run::read_scenario(&file)?;
                return odds(&scenario, runs)
                    .map_or_else(|wrong| print_error(format_error(&file, wrong)), |(odds, outcomes)| print_odds(&odds, &outcomes, out));
            }
            None => {}
        }
        let file = self.file.unwrap_or_default();
        let usual = SearchSpec::new(&run::read_scenario(&file)?);
        let parse = |line: &String| {
            Line::parse(line).map_err(|error| SearchError::Meanwhile(line.as_str().into(), Box::new(LineError::Unreadable(error))))
        };
        let (meanwhile, promise) =
            match (self.meanwhile.iter().map(parse).collect(), search::parse_promise(&format!("promise {}", self.promise))) {
                (Ok(meanwhile), Ok(promise)) => (meanwhile, promise),
                (Err(wrong), _) | (_, Err(wrong)) => return print_error(format_error(&file, wrong)),
            };
        let question = SearchSpec {
            promise,
            kinds: if self.kinds.is_empty() { usual.kinds.clone() } else { self.kinds },
            nodes: self.nodes.into_iter().map(NodeSelector::from).collect(),
            spared: self.without,
            lasts: self.lasts,
            meanwhile,
            faults: self.faults,
            random: self.random,
            every_step: self.every_step,
            equal_states: self.equal_states,
            ..usual
        };
        let share = Shard { index: self.shard.0 - 1, of: self.shard.1 };
        let report = match search(&question, share, false, self.json) {
            Ok(report) => report,
            Err(wrong) => return print_error(format_error(&file, wrong)),
        };
        let code = print(&report, self.json, out)?;
        if !self.json && report.found.is_some() {
            out.flush()?;
            print_remedies(&report, share, out)?;
        }
        Ok(code)
    }
}

fn print_error(why: String) -> io::Result<u8> {
    eprintln!("{why}");
    Ok(EXIT_ERROR)
}

/// Formats a search error with the file or option that caused it.
fn format_error(file: &str, wrong: SearchError) -> String {
    match wrong {
        SearchError::Scenario(ScenarioError { line, cause: why }) => format!("{file}:{line}: {why}"),
        SearchError::Meanwhile(line, why) => format!("--meanwhile {line:?}: {why}"),
        SearchError::Nodes(why) => format!("--nodes: {why}"),
        SearchError::Promise(line, why) => format!("{line}: {why}"),
    }
}

/// Simulates `runs` rolling restarts on all cores. Returns a sampler for analyzing individual runs, and the outcomes of all runs.
fn odds(scenario: &str, runs: usize) -> Result<(OddsSampler, Vec<TrialOutcome>), SearchError> {
    let all = OddsSampler::new(scenario, &OddsPlan::RESTART, Shard::ALL)?;
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let on_core = |core: usize| {
        let share = Shard { index: core as u64, of: cores as u64 };
        let Ok(mut odds) = OddsSampler::new(scenario, &OddsPlan::RESTART, share) else { return Vec::new() };
        while core + odds.outcomes().len() * cores < runs {
            odds.advance(STEPS_PER_SLICE);
        }
        odds.outcomes().to_vec()
    };
    let on_core = &on_core;
    let outcomes = thread::scope(|scope| {
        let threads: Vec<_> = (0..cores).map(|core| scope.spawn(move || on_core(core))).collect();
        threads.into_iter().flat_map(|thread| thread.join().expect("no run panics")).collect()
    });
    Ok((all, outcomes))
}

fn print_odds(odds: &OddsSampler, outcomes: &[TrialOutcome], out: &mut impl Write) -> io::Result<u8> {
    let mut lost: Vec<(Micros, &TrialOutcome)> = outcomes.iter().filter_map(|of| Some((of.lost_at?, of))).collect();
    lost.sort_unstable_by_key(|(at, of)| (*at, of.number));
    writeln!(out, "{} of {} rolling restarts lose an acknowledged record.", lost.len(), outcomes.len())?;
    let Some((_, first)) = lost.first() else { return Ok(EXIT_SUCCESS) };
    // Print at most ten of the loss times, always including the last one.
    let tenth = lost.len().div_ceil(10);
    for (count, (at, _)) in (1..).zip(&lost).filter(|(count, _)| count % tenth == 0 || *count == lost.len()) {
        writeln!(out, "  by {}: {count}", format_clock(*at))?;
    }
    writeln!(out, "\nThe scenario that replays one of them:\n{}", first.scenario)?;
    out.flush()?;
    if let Some(at) = odds.point_of_no_return(first) {
        writeln!(
            out,
            "From {} on, the loss was unavoidable: {FORKS_PER_INSTANT} of {FORKS_PER_INSTANT} continuations lose the record too.",
            format_clock(at)
        )?;
    }
    Ok(EXIT_CHECK_FAILED)
}

/// Searches one shard on all cores, one level (number of faults) at a time. If `first` is true, stops at the first violation. Prints
/// progress after each level unless `silent` is true.
fn search(question: &SearchSpec, share: Shard, first: bool, silent: bool) -> Result<SearchReport, SearchError> {
    // Creating a search also fills in the defaults that the spec leaves unset.
    let question = search::FaultSearch::new(question.clone(), share)?.report().question.clone();
    // Commands and worlds are not `Send`, so threads exchange JSON, as the shards on separate machines do.
    let question = serde_json::to_string(&question).expect("a search can be written as JSON");
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let parts: Vec<Shard> = share.split((cores * SHARDS_PER_CORE) as u64).collect();
    let (barrier, lost_at, levels) = (Barrier::new(cores), AtomicUsize::new(usize::MAX), Mutex::new(Vec::<SearchLevel>::new()));
    let on_core = |core: usize| {
        let question: SearchSpec = serde_json::from_str(&question).expect("the JSON written above");
        // A `World` is not `Send`, so each thread creates its own searches.
        let own = parts.iter().skip(core).step_by(cores);
        let mut searches: Vec<_> = own.filter_map(|part| search::FaultSearch::new(question.clone(), *part).ok()).collect();
        for level in 0..=question.faults {
            for search in &mut searches {
                let is_open = || !first || lost_at.load(Ordering::Relaxed) > level;
                while search.level().faults == level && is_open() && search.advance(STEPS_PER_SLICE) {
                    if search.level().tally.broken > 0 || search.report().found.is_some() {
                        lost_at.fetch_min(level, Ordering::Relaxed);
                    }
                }
                if let Ok(mut levels) = levels.lock() {
                    levels.extend(search.report().levels.get(level));
                }
            }
            if barrier.wait().is_leader() && !silent {
                print_level_progress(&levels, level);
            }
            if lost_at.load(Ordering::Relaxed) <= level {
                break;
            }
        }
        searches.iter().map(|search| serde_json::to_string(search.report()).expect("a report can be written as JSON")).collect::<Vec<_>>()
    };
    let reports: Vec<SearchReport> = thread::scope(|scope| {
        let threads: Vec<_> = (0..cores).map(|core| scope.spawn(move || on_core(core))).collect();
        let reports = threads.into_iter().flat_map(|thread| thread.join().expect("no search panics"));
        reports.map(|report| serde_json::from_str(&report).expect("the JSON written above")).collect()
    });
    let merged = reports.into_iter().reduce(|mut all, part| {
        all.merge(part).expect("parts of one search");
        all
    });
    let merged = merged.expect("a shard has at least one part");
    Ok(SearchReport { shares: vec![share], ..merged })
}

/// Prints a progress line for a finished level to stderr.
fn print_level_progress(levels: &Mutex<Vec<SearchLevel>>, faults: usize) {
    let Ok(levels) = levels.lock() else { return };
    let of = levels.iter().filter(|level| level.faults == faults);
    let (tried, lost) = of.fold((0, 0), |(tried, lost), level| (tried + level.tally.tried_count(), lost + level.tally.broken));
    if faults > 0 {
        eprintln!("{}", level_line(faults, tried, lost));
    }
}

fn faults(count: usize) -> String {
    match count {
        0 => "no fault".into(),
        1 => "1 fault".into(),
        count => format!("{count} faults"),
    }
}

fn level_line(count: usize, tried: u64, broken: u64) -> String {
    let what = if broken == 0 { "all keep the promise".into() } else { format!("{broken} break the promise") };
    format!("{}: {tried} {}, {what}", faults(count), if tried == 1 { "case" } else { "cases" })
}

fn merge(files: &[String]) -> Result<SearchReport, String> {
    let mut all: Option<SearchReport> = None;
    for file in files {
        let wrong = |error: &dyn std::fmt::Display| format!("{file}: {error}");
        let text = std::fs::read_to_string(file).map_err(|error| wrong(&error))?;
        // A file may hold several reports, such as the concatenated logs of all Kubernetes pods.
        for report in serde_json::Deserializer::from_str(&text).into_iter::<SearchReport>() {
            let report = report.map_err(|error| wrong(&error))?;
            match &mut all {
                Some(all) => all.merge(report).map_err(|error| wrong(&error))?,
                None => all = Some(report),
            }
        }
    }
    all.ok_or_else(|| "found no results".into())
}

/// Prints the search's findings and which cases were and were not tried. Returns the exit code.
fn print(report: &SearchReport, json: bool, out: &mut impl Write) -> io::Result<u8> {
    let code = if report.found.is_some() { EXIT_CHECK_FAILED } else { EXIT_SUCCESS };
    if json {
        return writeln!(out, "{}", serde_json::to_string(report)?).map(|()| code);
    }
    let question = &report.question;
    match &report.found {
        Some(found) => {
            writeln!(out, "`{}` is broken by {}:", question.promise, faults(found.steps.len()))?;
            for step in &found.steps {
                writeln!(out, "  {}  {}", format_clock(step.at), step.line)?;
            }
        }
        None if question.promise == SearchSpec::new("").promise => writeln!(out, "No loss found.")?,
        None => writeln!(out, "Nothing found that breaks `{}`.", question.promise)?,
    }
    writeln!(
        out,
        "\nFaults tried, each lasting {}: {}",
        format_duration_us(Lang::En, question.lasts.unwrap_or_default()),
        report.faults.join(", ")
    )?;
    writeln!(out, "Meanwhile: {}", format_list(&question.meanwhile))?;
    for level in &report.levels {
        let unfinished = if level.is_done { "" } else { " so far" };
        writeln!(out, "  {}{unfinished}", level_line(level.faults, level.tally.tried_count(), level.tally.broken))?;
    }
    if report.random.run > 0 {
        writeln!(out, "  {} random runs, {} break the promise", report.random.run, report.random.broken)?;
    }
    if !report.covers_all_shards() {
        let shares: Vec<String> = report.shares.iter().map(|share| format!("{}/{}", share.index + 1, share.of)).collect();
        writeln!(out, "These results cover only the shards {}.", shares.join(", "))?;
    }
    let left_out = FaultKind::ALL.iter().filter(|(_, kind)| !question.kinds.contains(kind)).map(|(name, _)| name.to_string());
    let mut left_out: Vec<String> = left_out.chain(question.spared.iter().cloned()).collect();
    left_out.extend(report.other_roles.iter().map(|role| format!("faults of {}", role.name())));
    left_out.extend(report.other_topics.iter().map(|topic| format!("writes to {topic}")));
    left_out.extend(["more faults", "other traffic"].map(String::from));
    writeln!(out, "Not tried: {}", left_out.join(", "))?;
    if let Some(found) = &report.found {
        writeln!(out)?;
        if let Ok(player) = Player::open(&found.scenario) {
            lost::print_lost_records(&player.lab, &player.lab.review(), out)?;
        }
        writeln!(out, "\nThe scenario that replays it:\n{}", found.scenario)?;
    }
    Ok(code)
}

/// Repeats the search once for each setting that might prevent the violation, and prints whether the promise holds with that setting.
fn print_remedies(report: &SearchReport, share: Shard, out: &mut impl Write) -> io::Result<()> {
    let level = report.levels.last().map_or(0, |level| level.faults);
    writeln!(out, "Which setting would have prevented it?")?;
    for remedy in remedies(&report.question.scenario) {
        let question = SearchSpec { scenario: remedy.scenario, faults: level, random: 0, ..report.question.clone() };
        let Ok(again) = search(&question, share, true, true) else { continue };
        let tried = again.levels.last().map_or(0, |level| level.tally.tried_count());
        match again.levels.iter().any(|level| level.tally.broken > 0) {
            true => writeln!(out, "  {}: still broken", remedy.setting)?,
            false => writeln!(out, "  {}: promise kept in {tried} cases with {}", remedy.setting, faults(level))?,
        }
        out.flush()?;
    }
    Ok(())
}

/// Parses a shard argument of the form `I/N`, where `I` counts from 1.
pub(crate) fn parse_shard(text: &str) -> Result<(u64, u64), String> {
    let parts = text.split_once('/').and_then(|(share, shares)| Some((share.parse().ok()?, shares.parse().ok()?)));
    parts.filter(|(share, shares)| (1..=*shares).contains(share)).ok_or_else(|| "expected I/N, from 1/N to N/N".into())
}

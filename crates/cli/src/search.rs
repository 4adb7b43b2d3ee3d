//! `kafka-playground search`: finds the fewest and mildest faults that lose data, using all cores or several machines.

mod odds;
mod threads;

use crate::interrupt::{is_interrupted, stop_on_interrupt};
use crate::run::input::read_text;
use crate::{EXIT_CHECK_FAILED, EXIT_ERROR, EXIT_SUCCESS, lost, run};
use kafka_playground::lab::player::Player;
use kafka_playground::language::command::{Command as Line, Promise};
use kafka_playground::scenario::error::{LineError, ScenarioError};
use kafka_playground::scenario::script::Script;
use kafka_playground::search::evidence::SearchOutcome;
use kafka_playground::search::fault::{FaultDuration, FaultKind, NodeSelector};
use kafka_playground::search::report::{SearchReport, SearchSpec, Shard};
use kafka_playground::search::schedule::ReportedRun;
use kafka_playground::search::trials::{RemedyResult, RemedyTrials};
use kafka_playground::search::{self, FaultSearch, SearchError};
use kafka_playground::sim::Micros;
use kafka_playground::text::report::format_cause_step;
use kafka_playground::text::search::{
    describe_no_violation, describe_not_tested, describe_own_clients, describe_remedy, describe_risk, describe_search_scope,
    describe_tried, describe_violation_evidence, fault_count_label, fault_duration_label, time_left_label, untried_labels,
};
use kafka_playground::text::{Lang, format_clock, format_list};
use std::io::{self, Write};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};
use threads::{Worker, on_all_cores};

/// The number of simulation steps between a thread's checks whether it should stop.
const STEPS_PER_SLICE: usize = 2_000;
/// The number of shards per CPU core. Several shards balance the load, because some shards take longer than others.
const SHARDS_PER_CORE: u64 = 2;

/// Find the fewest and mildest faults that lose an acknowledged record
///
/// Tries every kind of fault at each change of state, and then in random runs. Stops at the first run that breaks the promise, and tests
/// remedies. Exits with 1 if the promise is broken, or if the search has not tested it.
#[derive(clap::Args)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub(crate) struct SearchArgs {
    #[command(subcommand)]
    command: Option<SearchCommand>,
    /// A scenario file or link; `-` reads standard input. Fault injection starts where the scenario ends
    #[arg(required = true)]
    file: Option<String>,
    /// The promise to check: nothing-lost, nothing-read-lost, stored-once, key-order, read-once, "read-within 30s" and others; see
    /// `kafka-playground help promise` [default: the promise in FILE, or nothing-lost]
    #[arg(long)]
    promise: Option<String>,
    /// Maximum number of faults in one run
    #[arg(long, value_name = "N", default_value_t = 1)]
    faults: usize,
    /// Kinds of fault to inject: slow, stop, pause, cut-one-way, cut, isolate, kill, power-loss, lose-disk. The last four also strike
    /// whole racks [default: all]
    #[arg(long, value_delimiter = ',', value_parser = kind)]
    kinds: Vec<FaultKind>,
    /// Nodes that can fail, along with the network links between them: brokers, controllers, clients, or node names
    #[arg(long, value_delimiter = ',', default_value = "brokers")]
    nodes: Vec<String>,
    /// Exclude a fault by its command, or a node or a rack by its name: "cut 1 2", broker-3, "rack a"
    #[arg(long, value_name = "WHAT")]
    without: Vec<String>,
    /// How long a fault can last: 15s,2m,forever [default: shorter than all timeouts of the cluster, and longer than each up to 30m]
    #[arg(long, value_name = "DURATIONS", value_delimiter = ',', value_parser = fault_duration)]
    lasts: Vec<FaultDuration>,
    /// Client commands to run when fault injection starts: "send p1 orders", "after 10ms send p1 orders" [default: a producer sends a few
    /// records]
    #[arg(long, value_name = "COMMAND")]
    meanwhile: Vec<String>,
    /// Number of additional random runs with more faults and slower links
    #[arg(long, value_name = "N", default_value_t = 0)]
    random: usize,
    /// Stop after this much real time, such as 5m. A search that is cut short has not tested the promise
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    time_limit: Option<Micros>,
    /// Inject faults at every step, including the steps that are normally skipped (slow)
    #[arg(long)]
    every_step: bool,
    /// Also inject faults in states that equal an already tried state; normally these states are skipped (slow)
    #[arg(long)]
    equal_states: bool,
    /// Search only the I-th of N equal shards, from 1/N to N/N
    #[arg(long, value_name = "I/N", default_value = "1/1", value_parser = parse_shard)]
    shard: (u64, u64),
    /// Also print what was tried, and what was not
    #[arg(long)]
    details: bool,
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
        /// Also print what was tried, and what was not
        #[arg(long)]
        details: bool,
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

fn fault_duration(text: &str) -> Result<FaultDuration, String> {
    if text == "forever" { Ok(FaultDuration::Forever) } else { duration(text).map(FaultDuration::For).map_err(|why| why + ", or forever") }
}

impl SearchArgs {
    pub(crate) fn run(self, out: &mut impl Write) -> io::Result<u8> {
        match self.command {
            Some(SearchCommand::Merge { files, details, json }) => {
                return merge(&files).map_or_else(print_error, |report| print(&report, json, details, out));
            }
            Some(SearchCommand::Odds { file, runs }) => return odds::run(&file, runs, out),
            None => {}
        }
        let file = self.file.unwrap_or_default();
        let usual = SearchSpec::new(&run::read_scenario(&file)?);
        let parse = |line: &String| {
            Line::parse(line).map_err(|error| SearchError::Meanwhile(line.as_str().into(), Box::new(LineError::Unreadable(error))))
        };
        let steps = Script::parse(&usual.scenario).map(|script| script.steps).unwrap_or_default();
        let in_file: Vec<_> = steps.into_iter().map(|step| step.command).filter(|command| matches!(command, Line::Promise(_))).collect();
        let promise = match (self.promise, &in_file[..]) {
            (Some(promise), _) => format!("promise {promise}"),
            (None, []) => usual.promise.to_string(),
            (None, [only]) => only.to_string(),
            (None, several) => {
                return print_error(format!("{file}: found {} promises, expected one; choose one with --promise", several.len()));
            }
        };
        let (meanwhile, promise) = match (self.meanwhile.iter().map(parse).collect(), search::parse_promise(&promise)) {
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
        let deadline = self.time_limit.map(|limit| Instant::now() + Duration::from_micros(limit.unsigned_abs()));
        stop_on_interrupt()?;
        let report = match search(question, share, deadline) {
            Ok(report) => report,
            Err(wrong) => return print_error(format_error(&file, wrong)),
        };
        let code = print(&report, self.json, self.details, out)?;
        if !self.json && report.found.is_some() {
            out.flush()?;
            print_remedies(&report.question.promise, &try_remedies(&report, deadline), deadline, out)?;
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
        SearchError::Nodes(why) => format!("--nodes or --without: {why}"),
        SearchError::NotTested(why) => describe_not_tested(Lang::En, &why),
        SearchError::Promise(line, why) => format!("{line}: {why}"),
    }
}

/// Estimates the remaining time of a stage of the work from its speed so far.
struct Pace {
    stage: usize,
    /// The time of the last report before this stage.
    began_at: Instant,
    reported_at: Instant,
}

impl Pace {
    fn new() -> Pace {
        Pace { stage: 0, began_at: Instant::now(), reported_at: Instant::now() }
    }

    /// Returns the end of a progress line, such as ". About 40 s left". It is empty if there is no estimate yet.
    fn time_left(&mut self, stage: usize, done: u64, all: u64) -> String {
        if stage != self.stage {
            (self.stage, self.began_at) = (stage, self.reported_at);
        }
        self.reported_at = Instant::now();
        // The first cases are the slowest, because no run can be skipped yet.
        if done < all / 100 {
            return String::new();
        }
        let left = (self.began_at.elapsed().as_micros() * u128::from(all.saturating_sub(done))).checked_div(u128::from(done));
        left.map(|left| format!(". {}", time_left_label(Lang::En, left as Micros))).unwrap_or_default()
    }
}

/// Reports hold commands, which are not `Send`, so threads exchange JSON, as the shards on separate machines do.
fn to_json(report: &SearchReport) -> String {
    serde_json::to_string(report).expect("a report can be written as JSON")
}

fn from_json(report: &str) -> SearchReport {
    serde_json::from_str(report).expect("the JSON of a report")
}

fn merge_parts(parts: Vec<Vec<String>>) -> Option<SearchReport> {
    parts.iter().flatten().map(|part| from_json(part)).reduce(|mut all, part| {
        all.merge(part).expect("parts of one search");
        all
    })
}

/// Searches one shard on all cores until `deadline`, and prints its progress to stderr.
fn search(question: SearchSpec, share: Shard, deadline: Option<Instant>) -> Result<SearchReport, SearchError> {
    let given = serde_json::to_string(&question).expect("a spec can be written as JSON");
    let prepared = FaultSearch::new(question, share)?;
    if let (Some(name), faults) = (prepared.report().left_out.unmatched.first(), &prepared.report().faults) {
        let example = faults.first().map(|fault| format!(", such as {fault:?}")).unwrap_or_default();
        return Err(SearchError::Nodes(format!("found {name:?}, expected a node, a rack or a fault of this search{example}")));
    }
    // The position of the earliest run that is known to break the promise. Later runs are of no interest, but all earlier ones are made, so
    // that the result does not depend on which thread is faster.
    let broken_at = Mutex::new((usize::MAX, usize::MAX));
    let work = |worker: &mut Worker<Vec<String>>| {
        let Shard { index, of } = worker.core;
        let question = serde_json::from_str(&given).expect("the JSON of a spec");
        let whole = FaultSearch::new(question, share).expect("the spec was accepted above");
        let own = share.split(of * SHARDS_PER_CORE).skip(index as usize).step_by(of as usize);
        let mut searches: Vec<FaultSearch> = own.map(|part| whole.clone().for_shard(part)).collect();
        let reports = |searches: &[FaultSearch]| searches.iter().map(|search| to_json(search.report())).collect();
        let mut open: Vec<usize> = (0..searches.len()).collect();
        while let Some(at) =
            open.iter().copied().min_by_key(|at| searches[*at].position()).filter(|_| worker.goes_on(|| reports(&searches)))
        {
            let search = &mut searches[at];
            let goes_on = search.advance(STEPS_PER_SLICE);
            let mut earliest = broken_at.lock().unwrap_or_else(PoisonError::into_inner);
            *earliest = search.report().found.iter().map(|found| found.position).fold(*earliest, Ord::min);
            open.retain(|other| *other != at || (goes_on && search.position() <= *earliest));
        }
        reports(&searches)
    };
    let mut pace = Pace::new();
    let progress = |parts| {
        let Some(report) = merge_parts(parts) else { return };
        let runs = report.evidence.kept_runs + report.evidence.open_runs;
        match report.levels.iter().find(|level| !level.is_done && level.tried > 0) {
            Some(level) => {
                let (faults, left) = (fault_count_label(Lang::En, level.faults), pace.time_left(level.faults, level.tried, level.cases));
                eprintln!("{runs} runs so far. With {faults}: {} of {} cases{left}", level.tried, level.cases);
            }
            None => eprintln!("{runs} runs so far"),
        }
    };
    let merged = merge_parts(on_all_cores(deadline, work, progress)).expect("a shard has at least one part");
    Ok(SearchReport { shares: vec![share], ..merged })
}

/// Tests the remedies for a broken promise on all cores until `deadline`, and prints the progress to stderr.
fn try_remedies(report: &SearchReport, deadline: Option<Instant>) -> Vec<RemedyResult> {
    let report = to_json(report);
    let work = |worker: &mut Worker<Vec<RemedyResult>>| {
        let mut trials = RemedyTrials::new(&from_json(&report), worker.core);
        while worker.goes_on(|| trials.results().to_vec()) && trials.advance(STEPS_PER_SLICE) {}
        trials.results().to_vec()
    };
    let progress = |results: Vec<Vec<RemedyResult>>| eprintln!("Testing remedies: {} done", results.concat().len());
    let mut results = on_all_cores(deadline, work, progress).concat();
    results.sort_by_cached_key(|result| (!result.helps(), result.index));
    results
}

fn merge(files: &[String]) -> Result<SearchReport, String> {
    let mut all: Option<SearchReport> = None;
    for file in files {
        let wrong = |error: &dyn std::fmt::Display| format!("{file}: {error}");
        let text = read_text(file.as_ref()).map_err(|error| error.to_string())?;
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

/// Prints the search's answer. Returns the exit code.
fn print(report: &SearchReport, json: bool, details: bool, out: &mut impl Write) -> io::Result<u8> {
    let code = if report.outcome() == SearchOutcome::Kept { EXIT_SUCCESS } else { EXIT_CHECK_FAILED };
    if json {
        return writeln!(out, "{}", serde_json::to_string(report)?).map(|()| code);
    }
    let promise = &report.question.promise;
    match &report.found {
        Some(found) if found.steps.is_empty() => writeln!(out, "`{promise}` is broken without any further fault.")?,
        Some(found) => writeln!(out, "`{promise}` is broken by {}:", fault_count_label(Lang::En, found.steps.len()))?,
        None if code == EXIT_SUCCESS => {
            writeln!(out, "{}. {}", describe_no_violation(Lang::En, report), describe_search_scope(Lang::En, report).text())?
        }
        None => writeln!(out, "{}.", describe_no_violation(Lang::En, report))?,
    }
    for step in report.found.iter().flat_map(|found| &found.steps) {
        writeln!(out, "  {}  {} {}", format_clock(step.at), step.line, fault_duration_label(Lang::En, step.lasts))?;
    }
    describe_own_clients(Lang::En, report).iter().try_for_each(|clients| writeln!(out, "{}", clients.text()))?;
    report.risks.iter().try_for_each(|risk| writeln!(out, "Unsafe: {}", describe_risk(Lang::En, risk).text()))?;
    if !report.covers_all_shards() {
        let shares: Vec<String> = report.shares.iter().map(|share| format!("{}/{}", share.index + 1, share.of)).collect();
        writeln!(out, "These results cover only the shards {}.", shares.join(", "))?;
    }
    if details {
        writeln!(out, "\nTried:")?;
        describe_tried(Lang::En, report).iter().try_for_each(|line| writeln!(out, "  {}", line.text()))?;
        writeln!(out, "  Faults: {}\n  Traffic: {}\nNot tried:", report.faults.join(", "), format_list(&report.traffic))?;
        untried_labels(Lang::En, report).iter().try_for_each(|label| writeln!(out, "  {label}"))?;
    } else if code == EXIT_SUCCESS {
        writeln!(out, "--details lists what was tried, and what was not.")?;
    }
    if let Some(found) = &report.found {
        writeln!(out)?;
        print_harm(found, promise, out)?;
        writeln!(out, "\nThe scenario that replays it:\n{}", found.scenario)?;
    }
    Ok(code)
}

/// Prints how the found run breaks the promise, and the events that led to it.
fn print_harm(found: &ReportedRun, promise: &Promise, out: &mut impl Write) -> io::Result<()> {
    let Ok(Player { lab, .. }) = Player::open(&found.scenario) else { return Ok(()) };
    let mut review = lab.review();
    review.verdicts.retain(|verdict| verdict.promise == *promise);
    if *promise == Promise::NothingLost {
        return lost::print_lost_records(&lab, &review, out);
    }
    writeln!(out, "{}", describe_violation_evidence(Lang::En, promise, &review, lab.world()).text())?;
    review.causes(&lab).iter().try_for_each(|step| writeln!(out, "  {}", format_cause_step(Lang::En, lab.world(), step)))
}

fn print_remedies(promise: &Promise, results: &[RemedyResult], deadline: Option<Instant>, out: &mut impl Write) -> io::Result<()> {
    writeln!(out, "Which setting would have prevented it?")?;
    if is_interrupted() {
        writeln!(out, "  The search was interrupted, so some settings may not have been tried.")?;
    } else if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
        writeln!(out, "  The time limit was reached, so some settings may not have been tried.")?;
    } else if results.is_empty() {
        writeln!(out, "  None of the known settings applies to this scenario.")?;
    }
    results.iter().try_for_each(|result| writeln!(out, "  {}", describe_remedy(Lang::En, promise, result).text()))
}

/// Parses a shard argument of the form `I/N`, where `I` counts from 1.
pub(crate) fn parse_shard(text: &str) -> Result<(u64, u64), String> {
    let parts = text.split_once('/').and_then(|(share, shares)| Some((share.parse().ok()?, shares.parse().ok()?)));
    parts.filter(|(share, shares)| (1..=*shares).contains(share)).ok_or_else(|| "expected I/N, from 1/N to N/N".into())
}

//! `kafka-playground search`: finds the fewest and mildest faults that lose data, using all cores or several machines.

mod threads;

use crate::run::input::read_text;
use crate::{EXIT_CHECK_FAILED, EXIT_ERROR, EXIT_SUCCESS, lost, run};
use kafka_playground::lab::player::Player;
use kafka_playground::lab::review::RunReview;
use kafka_playground::lab::{Lab, runner};
use kafka_playground::language::command::{Command as Line, Promise};
use kafka_playground::scenario::error::{LineError, ScenarioError};
use kafka_playground::scenario::script::Script;
use kafka_playground::search::counting::LossCount;
use kafka_playground::search::evidence::{NotTestedReason, SearchOutcome};
use kafka_playground::search::fault::{FaultDuration, FaultKind, NodeSelector};
use kafka_playground::search::odds::{FORKS_PER_INSTANT, OddsPlan, OddsSampler, TrialOutcome};
use kafka_playground::search::report::{SearchReport, SearchSpec, Shard};
use kafka_playground::search::trials::{RemedyResult, RemedyTrials};
use kafka_playground::search::{self, FaultSearch, SearchError};
use kafka_playground::sim::{Micros, NodeId, SECOND};
use kafka_playground::text::odds::{
    confidence_interval_label, describe_loss_in_compaction, describe_records_per_run, describe_result, describe_stalled_runs,
    describe_unwritten_partitions,
};
use kafka_playground::text::report::{describe_note, format_cause_step};
use kafka_playground::text::search::{
    describe_durations, describe_late_writes, describe_milder_form, describe_no_violation, describe_not_tested, describe_random_traffic,
    describe_remedy_cost, describe_remedy_result, describe_remedy_rollout, describe_search_evidence, describe_violation_evidence,
    early_acks_warning, fault_duration_label, time_left_label, untried_case_labels, untried_topic_label,
};
use kafka_playground::text::{Lang, format_clock, format_list};
use kafka_playground::world::World;
use kafka_playground::world::account::{ClientAccounting, ClientImpactReport, ReportedClient};
use std::io::{self, Write};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use threads::{Worker, is_interrupted, on_all_cores, stop_on_interrupt};

/// The number of simulation steps between a thread's checks whether it should stop.
const STEPS_PER_SLICE: usize = 2_000;
/// The number of shards per CPU core. Several shards balance the load, because some shards take longer than others.
const SHARDS_PER_CORE: u64 = 2;
/// How long `odds` lets a scenario run without restarts, to see whether its producers work. A rolling restart takes about as long.
const ODDS_TRIAL_DURATION: Micros = 30 * SECOND;

/// Find the fewest and mildest faults that lose an acknowledged record, or list the cases that were tried
///
/// Injects each fault at every instant at which it could change the outcome. Tries runs with no fault first, then with one fault, then two,
/// and so on. Exits with 1 if the promise is broken, or if the search has not tested it.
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
    #[arg(long, value_name = "N", default_value_t = 2)]
    faults: usize,
    /// Kinds of fault to inject: slow, stop, pause, cut-one-way, cut, isolate, kill, power-loss, lose-disk. The last four also strike
    /// whole racks [default: stop,pause,cut,isolate,kill]
    #[arg(long, value_delimiter = ',', value_parser = kind)]
    kinds: Vec<FaultKind>,
    /// Nodes that can fail, along with the network links between them: brokers, controllers, clients, or node names
    #[arg(long, value_delimiter = ',', default_value = "brokers")]
    nodes: Vec<String>,
    /// Exclude a fault by its command, or a node or a rack by its name: "cut 1 2", broker-3, "rack a"
    #[arg(long, value_name = "WHAT")]
    without: Vec<String>,
    /// How long a fault can last: 15s,2m,forever [default: shorter than all timeouts of the cluster, longer than each up to 30m, and forever]
    #[arg(long, value_name = "DURATIONS", value_delimiter = ',', value_parser = fault_duration)]
    lasts: Vec<FaultDuration>,
    /// Client commands to run when fault injection starts: "send p1 orders", "after 10ms send p1 orders" [default: a producer sends a few
    /// records]
    #[arg(long, value_name = "COMMAND")]
    meanwhile: Vec<String>,
    /// Number of additional random runs with more faults, other durations and slower links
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

fn fault_duration(text: &str) -> Result<FaultDuration, String> {
    if text == "forever" { Ok(FaultDuration::Forever) } else { duration(text).map(FaultDuration::For).map_err(|why| why + ", or forever") }
}

impl SearchArgs {
    pub(crate) fn run(self, out: &mut impl Write) -> io::Result<u8> {
        match self.command {
            Some(SearchCommand::Merge { files, json }) => {
                return merge(&files).map_or_else(print_error, |report| print(&report, json, out));
            }
            Some(SearchCommand::Odds { file, runs }) => {
                let scenario = run::read_scenario(&file)?;
                if let Some(reason) = odds_obstacle(&scenario) {
                    return writeln!(out, "Not tested: {reason}.").map(|()| EXIT_CHECK_FAILED);
                }
                stop_on_interrupt()?;
                let (odds, outcomes) = match odds(&scenario, runs) {
                    Ok(sampled) => sampled,
                    Err(wrong) => return print_error(format_error(&file, wrong)),
                };
                if outcomes.len() < runs && is_interrupted() {
                    writeln!(out, "Interrupted after {} of {runs} runs.", outcomes.len())?;
                    if !outcomes.is_empty() {
                        print_odds(&scenario, &odds, &outcomes, out)?;
                    }
                    return Ok(EXIT_CHECK_FAILED);
                }
                return print_odds(&scenario, &odds, &outcomes, out);
            }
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
        let code = print(&report, self.json, out)?;
        if !self.json && report.found.is_some() {
            out.flush()?;
            print_remedies(&try_remedies(&report, deadline), deadline, out)?;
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

/// Why a count of losses in this scenario would mislead, if it would.
fn odds_obstacle(scenario: &str) -> Option<String> {
    let result = runner::run(scenario);
    let has_lost_record = result.account().report(&result.world).lost_count() > 0;
    let (world, report) = odds_trial(result.into_world().ok()?);
    let streams = || world.producers().filter(|(_, producer)| producer.rate.is_some());
    let has_no_ack = |node: &NodeId| report.client(&ReportedClient::Producer(*node)).is_some_and(|tally| tally.acknowledged == 0);
    // A stream never commits its transaction.
    let failed = streams().filter(|(node, producer)| has_no_ack(node) || producer.client.config().transactional_id.is_some());
    let producers: Vec<String> = failed.map(|(_, producer)| producer.name.to_string()).collect();
    let has_acks_0 = streams().any(|(_, producer)| producer.client.config().acks == 0);
    let reason = has_acks_0.then_some(NotTestedReason::NoAcksRequested { missing: 0 });
    let reason = reason.or((!producers.is_empty()).then_some(NotTestedReason::ProducersFailed { producers }));
    if let Some(reason) = OddsPlan::RESTART.obstacle(scenario).or(reason) {
        Some(describe_not_tested(Lang::En, &reason))
    } else if !search::traffic::has_stream(&world) || report.total(|tally| tally.acknowledged) == 0 {
        Some("no producer keeps sending during the restarts".to_owned())
    } else {
        (has_lost_record || !world.lost_records().is_empty())
            .then(|| "the scenario loses a record even without a restart; add a `wait`, and see `kafka-playground lost`".to_owned())
    }
}

/// Lets a world run without a fault for about as long as a rolling restart takes, and reports what its clients did meanwhile.
fn odds_trial(mut world: World) -> (World, ClientImpactReport) {
    world.drain_facts();
    let mut account = ClientAccounting::begin(&world);
    world.advance_to(world.now + ODDS_TRIAL_DURATION);
    let facts = world.drain_facts();
    account.on_facts(&world, &facts);
    let report = account.report(&world);
    (world, report)
}

/// Simulates `runs` rolling restarts on all cores. Returns a sampler for analyzing individual runs, and the outcomes of all runs.
fn odds(scenario: &str, runs: usize) -> Result<(OddsSampler, Vec<TrialOutcome>), SearchError> {
    let all = OddsSampler::new(scenario, &OddsPlan::RESTART, Shard::ALL)?;
    let work = |worker: &mut Worker<Vec<TrialOutcome>>| {
        let Ok(mut odds) = OddsSampler::new(scenario, &OddsPlan::RESTART, worker.core) else { return Vec::new() };
        let Shard { index, of } = worker.core;
        while index + odds.outcomes().len() as u64 * of < runs as u64 && worker.goes_on(|| odds.outcomes().to_vec()) {
            odds.advance(STEPS_PER_SLICE);
        }
        odds.outcomes().to_vec()
    };
    let mut pace = Pace::new();
    let progress = |outcomes: Vec<Vec<TrialOutcome>>| {
        let done = outcomes.iter().map(Vec::len).sum::<usize>();
        eprintln!("{done} of {runs} runs{}", pace.time_left(0, done as u64, runs as u64));
    };
    Ok((all, on_all_cores(None, work, progress).concat()))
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

fn print_odds(scenario: &str, odds: &OddsSampler, outcomes: &[TrialOutcome], out: &mut impl Write) -> io::Result<u8> {
    let count = LossCount::new("", outcomes);
    if count.stalled > 0 {
        writeln!(out, "{}.", describe_stalled_runs(Lang::En, &count))?;
    } else if count.idle_line.is_some() && !count.is_tested() {
        writeln!(out, "{}.", describe_result(Lang::En, &count))?;
    } else if !count.is_tested() {
        writeln!(
            out,
            "Not tested: no record was acknowledged during the restarts. The scenario needs `rate`, and a producer that waits for acks."
        )?;
    }
    if !count.is_tested() {
        return Ok(EXIT_CHECK_FAILED);
    }
    let mut lost: Vec<(Micros, &TrialOutcome)> = outcomes.iter().filter_map(|of| Some((of.lost_at?, of))).collect();
    lost.sort_unstable_by_key(|(at, of)| (*at, of.number));
    let at_least = if count.stalled > 0 { "At least " } else { "" };
    writeln!(out, "{at_least}{} of {} rolling restarts lose an acknowledged record.", lost.len(), count.runs)?;
    writeln!(out, "{}; {}.", confidence_interval_label(Lang::En, &count), describe_records_per_run(Lang::En, &count))?;
    if let Some(unwritten) = describe_unwritten_partitions(Lang::En, &count) {
        writeln!(out, "{unwritten}.")?;
    }
    let result = runner::run(scenario);
    for note in kafka_playground::judge::Judgement::new(&result.recorder(), &result.world)
        .report()
        .notes
        .iter()
        .filter(|note| matches!(note, kafka_playground::judge::Note::NotSimulated(_)))
    {
        writeln!(out, "{}", describe_note(Lang::En, note).text())?;
    }
    // A waiting line may start or stop a stream, so only a run shows who writes.
    let (world, report) = odds_trial(odds.base().clone());
    let has_written = |node: &NodeId| report.client(&ReportedClient::Producer(*node)).is_some_and(|tally| tally.acknowledged > 0);
    let is_idle = |topic: &String| report.partitions.iter().all(|(of, tally)| *of.topic != **topic || tally.acknowledged == 0);
    let idle_topics = search::traffic::idle_topics(&world, &[]).into_iter().filter(is_idle).map(|topic| format!("writes to {topic}"));
    let idle_producers = world.producers().filter(|(node, of)| !has_written(node) && (of.rate.is_none() || !world.is_up(**node)));
    let idle_producers = idle_producers.map(|(_, of)| format!("writes of {}, which sent nothing", of.name));
    let commands = result.script.iter().flat_map(|script| &script.steps).map(|step| &step.command);
    let promises = commands.filter(|command| matches!(command, Line::Promise(promise) if *promise != Promise::NothingLost));
    let idle = Vec::from_iter(idle_topics.chain(idle_producers).chain(promises.map(|promise| format!("`{promise}`"))));
    if !idle.is_empty() {
        // An `on` line can start a stream in only some of the runs.
        let may_vary = odds.base().deferred_lines().any(|line| matches!(line, Line::On { .. }));
        writeln!(out, "Not tried{}: {}.", if may_vary { " in a sample run" } else { "" }, idle.join("; "))?;
    }
    let Some((_, first)) = lost.first() else {
        if world.producers().any(|(node, producer)| has_written(node) && producer.client.config().acks == 1) {
            writeln!(out, "{}.", early_acks_warning(Lang::En))?;
        }
        return Ok(EXIT_SUCCESS);
    };
    // Print at most ten of the loss times, always including the last one.
    let tenth = lost.len().div_ceil(10);
    for (count, (at, _)) in (1..).zip(&lost).filter(|(count, _)| count % tenth == 0 || *count == lost.len()) {
        writeln!(out, "  by {}: {count}", format_clock(*at))?;
    }
    writeln!(out, "\nThe scenario that replays one of them:\n{}", first.scenario)?;
    out.flush()?;
    if first.is_lost_in_compaction {
        writeln!(out, "{}", describe_loss_in_compaction(Lang::En).text())?;
    } else if let Some(at) = odds.point_of_no_return(first) {
        writeln!(
            out,
            "From {} on, the loss was unavoidable: {FORKS_PER_INSTANT} of {FORKS_PER_INSTANT} continuations lose the record too.",
            format_clock(at)
        )?;
    }
    Ok(EXIT_CHECK_FAILED)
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
    // The smallest number of faults that is known to break the promise. Runs with more faults are then of no interest.
    let broken_by = AtomicUsize::new(usize::MAX);
    let work = |worker: &mut Worker<Vec<String>>| {
        let Shard { index, of } = worker.core;
        let question = serde_json::from_str(&given).expect("the JSON of a spec");
        let whole = FaultSearch::new(question, share).expect("the spec was accepted above");
        let own = share.split(of * SHARDS_PER_CORE).skip(index as usize).step_by(of as usize);
        let mut searches: Vec<FaultSearch> = own.map(|part| whole.clone().for_shard(part)).collect();
        let reports = |searches: &[FaultSearch]| searches.iter().map(|search| to_json(search.report())).collect();
        // Random runs come after all levels.
        let stage = |search: &FaultSearch| search.level().faults + usize::from(search.level().is_done);
        let mut open: Vec<usize> = (0..searches.len()).collect();
        while let Some(at) = open.iter().copied().min_by_key(|at| stage(&searches[*at])).filter(|_| worker.goes_on(|| reports(&searches))) {
            let search = &mut searches[at];
            let is_done = stage(search) > broken_by.load(Ordering::Relaxed) || !search.advance(STEPS_PER_SLICE);
            // All shards finish their runs within the scope, so that the result does not depend on which thread is faster.
            let report = search.report();
            if search.level().tally.broken > 0 || (report.random.broken > 0 && report.question.random > 0) {
                broken_by.fetch_min(search.level().faults, Ordering::Relaxed);
            }
            open.retain(|other| !is_done || *other != at);
        }
        searches.iter_mut().for_each(FaultSearch::finish);
        reports(&searches)
    };
    let mut pace = Pace::new();
    let progress = |parts| {
        let Some(report) = merge_parts(parts) else { return };
        let random = report.planned_random_runs();
        match report.levels.iter().find(|level| !level.is_done) {
            Some(level) if level.faults == 0 => eprintln!("Running the scenario without faults"),
            Some(level) => {
                let (tried, all) = (level.tally.tried_count(), level.cases);
                eprintln!("{}: {tried} of about {all} cases{}", faults(level.faults), pace.time_left(level.faults, tried, all));
            }
            None if random == 0 => {}
            None => eprintln!("{} of {random} random runs{}", report.random.run, pace.time_left(usize::MAX, report.random.run, random)),
        }
    };
    let merged = merge_parts(on_all_cores(deadline, work, progress)).expect("a shard has at least one part");
    Ok(SearchReport { shares: vec![share], ..merged })
}

/// Tests the remedies for a broken promise on all cores until `deadline`, and prints the progress to stderr.
fn try_remedies(report: &SearchReport, deadline: Option<Instant>) -> Vec<RemedyResult> {
    let report = to_json(report);
    let work = |worker: &mut Worker<Vec<RemedyResult>>| {
        let mut trials = RemedyTrials::new(&from_json(&report), worker.core).expect("the spec of a search that has run");
        while worker.goes_on(|| trials.results()) && trials.advance(STEPS_PER_SLICE) {}
        trials.results()
    };
    let progress = |results: Vec<Vec<RemedyResult>>| {
        let results = results.concat();
        let done = results.iter().filter(|result| result.search.is_some()).count();
        let cases: u64 = results.iter().map(|result| result.cases).sum();
        eprintln!("Searching again with other settings: {done} of {} done, {cases} cases so far", results.len());
    };
    let mut results = on_all_cores(deadline, work, progress).concat();
    results.sort_by_key(|result| result.index);
    results
}

fn faults(count: usize) -> String {
    match count {
        0 => "no fault".into(),
        1 => "1 fault".into(),
        count => format!("{count} faults"),
    }
}

fn level_line(count: usize, tried: u64, broken: u64) -> String {
    let what = if broken == 0 { "none breaks the promise".into() } else { format!("{broken} break the promise") };
    format!("{}: {tried} {}, {what}", faults(count), if tried == 1 { "case" } else { "cases" })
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

/// Prints the search's findings and which cases were and were not tried. Returns the exit code.
fn print(report: &SearchReport, json: bool, out: &mut impl Write) -> io::Result<u8> {
    let code = if report.outcome() == SearchOutcome::Kept { EXIT_SUCCESS } else { EXIT_CHECK_FAILED };
    if json {
        return writeln!(out, "{}", serde_json::to_string(report)?).map(|()| code);
    }
    let question = &report.question;
    match &report.found {
        Some(found) => {
            match found.steps.len() {
                0 => writeln!(
                    out,
                    "`{}` is broken without any further fault, by the scenario or by the writes in the run below.",
                    question.promise
                )?,
                count => writeln!(out, "`{}` is broken by {}:", question.promise, faults(count))?,
            }
            for step in &found.steps {
                writeln!(out, "  {}  {} {}", format_clock(step.at), step.line, fault_duration_label(Lang::En, step.lasts))?;
            }
            report.milder.iter().try_for_each(|milder| writeln!(out, "{}", describe_milder_form(Lang::En, milder)))?;
        }
        None => writeln!(out, "{}.", describe_no_violation(Lang::En, report))?,
    }
    writeln!(out, "\n{}", describe_search_evidence(Lang::En, report))?;
    let or_none = |list: String| if list.is_empty() { "none".into() } else { list };
    writeln!(out, "Faults: {}", or_none(report.faults.join(", ")))?;
    writeln!(out, "Each lasts: {}", describe_durations(Lang::En, &report.durations))?;
    writeln!(out, "Traffic: {}", or_none(format_list(&report.traffic)))?;
    describe_late_writes(Lang::En, report).iter().try_for_each(|late| writeln!(out, "  {}", late.text()))?;
    describe_random_traffic(Lang::En, report).iter().try_for_each(|random| writeln!(out, "  {random}"))?;
    for level in &report.levels {
        let unfinished = if level.is_done { "" } else { " so far" };
        writeln!(out, "  {}{unfinished}", level_line(level.faults, level.tally.tried_count(), level.tally.broken))?;
    }
    if question.random > 0 || report.random.run > 0 {
        writeln!(
            out,
            "  {} of {} random runs, {} break the promise",
            report.random.run,
            report.planned_random_runs(),
            report.random.broken
        )?;
    }
    if !report.covers_all_shards() {
        let shares: Vec<String> = report.shares.iter().map(|share| format!("{}/{}", share.index + 1, share.of)).collect();
        writeln!(out, "These results cover only the shards {}.", shares.join(", "))?;
    }
    // Random runs beyond the scope slow links down, whatever the kinds.
    let is_tried = |kind: &FaultKind| report.tried_kinds().contains(kind) || (*kind == FaultKind::Slow && report.has_runs_beyond_scope());
    let left_out = FaultKind::ALL.iter().filter(|(_, kind)| !is_tried(kind)).map(|(name, _)| name.to_string());
    let spared = |name: &String| if name.starts_with("rack ") { format!("{name} as a whole") } else { name.clone() };
    let mut left_out: Vec<String> = left_out.chain(question.spared.iter().map(spared)).collect();
    left_out.extend(report.left_out.roles.iter().map(|role| format!("faults of {}", role.name())));
    left_out.extend(report.left_out.topics.iter().chain(&report.left_out.partitions).map(|name| untried_topic_label(Lang::En, name)));
    let latest = report.squares.iter().map(|square| square.at).max().filter(|_| report.found.is_none());
    let exception = if report.random.run > 0 { ", except in random runs" } else { "" };
    left_out.extend(latest.map(|at| format!("a first fault after {}{exception}", format_clock(at))));
    left_out.extend(untried_case_labels(Lang::En, report));
    left_out.push("harm after the cluster has recovered, such as from the automatic return to preferred leaders".into());
    left_out.push("another `seed=`, which moves the active controller, the coordinators and random timers".into());
    left_out.extend(
        [
            "more faults",
            "other durations",
            "other traffic, such as larger records, also from producers and to partitions that resemble these",
        ]
        .map(String::from),
    );
    writeln!(out, "Not tried: {}", left_out.join("; "))?;
    if let Some(found) = &report.found {
        writeln!(out)?;
        Player::open(&found.scenario).map_or(Ok(()), |player| print_harm(&player.lab, &question.promise, out))?;
        writeln!(out, "\nThe scenario that replays it:\n{}", found.scenario)?;
    }
    Ok(code)
}

/// Prints how the found run breaks the promise, and the events that led to it.
fn print_harm(lab: &Lab, promise: &Promise, out: &mut impl Write) -> io::Result<()> {
    let review = RunReview::new(std::slice::from_ref(promise), &lab.recorder_since(&World::new()), lab.world());
    if *promise == Promise::NothingLost {
        return lost::print_lost_records(lab, &review, out);
    }
    writeln!(out, "{}", describe_violation_evidence(Lang::En, promise, &review, lab.world()).text())?;
    review.causes(lab).iter().try_for_each(|step| writeln!(out, "  {}", format_cause_step(Lang::En, lab.world(), step)))
}

fn print_remedies(results: &[RemedyResult], deadline: Option<Instant>, out: &mut impl Write) -> io::Result<()> {
    writeln!(out, "Which setting would have prevented it?")?;
    if is_interrupted() {
        writeln!(out, "  The search was interrupted, so some settings may not have been tried.")?;
    } else if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
        writeln!(out, "  The time limit was reached, so some settings may not have been tried.")?;
    } else if results.is_empty() {
        writeln!(out, "  None of the known settings applies to this scenario.")?;
    }
    for result in results {
        writeln!(out, "  {}: {}", result.setting, describe_remedy_result(Lang::En, result))?;
        describe_remedy_rollout(Lang::En, result).into_iter().try_for_each(|rollout| writeln!(out, "    {rollout}"))?;
        if result.replay != SearchOutcome::Broken {
            writeln!(out, "    {}", describe_remedy_cost(Lang::En, result))?;
        }
    }
    Ok(())
}

/// Parses a shard argument of the form `I/N`, where `I` counts from 1.
pub(crate) fn parse_shard(text: &str) -> Result<(u64, u64), String> {
    let parts = text.split_once('/').and_then(|(share, shares)| Some((share.parse().ok()?, shares.parse().ok()?)));
    parts.filter(|(share, shares)| (1..=*shares).contains(share)).ok_or_else(|| "expected I/N, from 1/N to N/N".into())
}

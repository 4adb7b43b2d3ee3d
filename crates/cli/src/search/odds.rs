//! `kafka-playground search odds`: counts how many rolling restarts lose an acknowledged record.

use super::threads::{Worker, on_all_cores};
use super::{Pace, STEPS_PER_SLICE, format_error, print_error};
use crate::interrupt::{is_interrupted, stop_on_interrupt};
use crate::{EXIT_CHECK_FAILED, EXIT_SUCCESS, run};
use kafka_playground::search::counting::LossCount;
use kafka_playground::search::odds::{FORKS_PER_INSTANT, OddsPlan, OddsSampler, TrialOutcome};
use kafka_playground::search::report::Shard;
use kafka_playground::search::risks;
use kafka_playground::sim::Micros;
use kafka_playground::text::odds::{
    confidence_interval_label, describe_loss_in_compaction, describe_records_per_run, describe_stalled_runs, describe_unwritten_partitions,
};
use kafka_playground::text::search::{describe_not_tested, describe_risk};
use kafka_playground::text::{Lang, format_clock};
use std::io::{self, Write};

/// Runs the command, and returns its exit code.
pub(super) fn run(file: &str, runs: usize, out: &mut impl Write) -> io::Result<u8> {
    let scenario = run::read_scenario(file)?;
    let odds = match OddsSampler::new(&scenario, &OddsPlan::RESTART, Shard::ALL) {
        Ok(odds) => odds,
        Err(error) => return print_error(format_error(file, error)),
    };
    if let Some(reason) = odds.obstacle() {
        return writeln!(out, "Not tested: {}.", describe_not_tested(Lang::En, &reason)).map(|()| EXIT_CHECK_FAILED);
    }
    stop_on_interrupt()?;
    let outcomes = sample(&scenario, runs);
    if outcomes.len() < runs && is_interrupted() {
        writeln!(out, "Interrupted after {} of {runs} runs.", outcomes.len())?;
        if !outcomes.is_empty() {
            print(&odds, &outcomes, out)?;
        }
        return Ok(EXIT_CHECK_FAILED);
    }
    print(&odds, &outcomes, out)
}

/// Simulates `runs` rolling restarts on all cores.
fn sample(scenario: &str, runs: usize) -> Vec<TrialOutcome> {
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
    on_all_cores(None, work, progress).concat()
}

fn print(odds: &OddsSampler, outcomes: &[TrialOutcome], out: &mut impl Write) -> io::Result<u8> {
    let count = LossCount::new("", outcomes);
    if count.stalled > 0 {
        writeln!(out, "{}.", describe_stalled_runs(Lang::En, &count))?;
    } else if !count.is_tested() {
        writeln!(
            out,
            "Not tested: no record was acknowledged during the restarts. The scenario needs `rate`, and a producer that waits for acks."
        )?;
    }
    if !count.is_tested() {
        return Ok(EXIT_CHECK_FAILED);
    }
    let mut lost: Vec<(Micros, &TrialOutcome)> = outcomes.iter().filter_map(|run| Some((run.lost_at?, run))).collect();
    lost.sort_by_cached_key(|(at, run)| (*at, run.number));
    let at_least = if count.stalled > 0 { "At least " } else { "" };
    writeln!(out, "{at_least}{} of {} rolling restarts lose an acknowledged record.", lost.len(), count.runs)?;
    writeln!(out, "{}; {}.", confidence_interval_label(Lang::En, &count), describe_records_per_run(Lang::En, &count))?;
    if let Some(unwritten) = describe_unwritten_partitions(Lang::En, &count) {
        writeln!(out, "{unwritten}.")?;
    }
    let Some((_, first)) = lost.first() else {
        risks::find(odds.base()).iter().try_for_each(|risk| writeln!(out, "Unsafe: {}", describe_risk(Lang::En, risk).text()))?;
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

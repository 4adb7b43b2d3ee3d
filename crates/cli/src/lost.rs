//! `kafka-playground lost`: prints the acknowledged records that a run lost, and the events that caused the loss.

use crate::{EXIT_CHECK_FAILED, EXIT_ERROR, EXIT_SUCCESS, run};
use kafka_playground::judge::Harm;
use kafka_playground::lab::Lab;
use kafka_playground::lab::review::RunReview;
use kafka_playground::lab::why::{WhyTarget, cause_chain, lost_at};
use kafka_playground::language::command::Promise;
use kafka_playground::sim::EPOCH;
use kafka_playground::text::report::{describe_note, describe_unapplied, format_cause_step, verdict_lines};
use kafka_playground::text::{self, Lang};
use kafka_playground::world::World;
use std::io::{self, Write};

pub(crate) fn print(file: &str, out: &mut impl Write) -> io::Result<u8> {
    let Some(lab) = run::open_run(file, &run::read_scenario(file)?) else { return Ok(EXIT_ERROR) };
    let review = RunReview::new(&[Promise::NothingLost], &lab.recorder_since(&World::new()), lab.world());
    // The file may have other promises, so this is not the place for a report's headline.
    // The list below lacks the records that compaction has lost, and those that a leader took for duplicates.
    if review.report.lost.is_empty() || review.report.lost_count() > review.report.lost.len() as u64 {
        let unapplied = review.unapplied.iter().map(|(line, error)| describe_unapplied(Lang::En, line, error.as_ref()).text());
        let notes = review.report.notes.iter().map(|note| describe_note(Lang::En, note).text());
        let mut lines =
            review.verdicts.iter().flat_map(|verdict| verdict_lines(Lang::En, verdict, lab.world())).chain(unapplied).chain(notes);
        lines.try_for_each(|line| writeln!(out, "{}", line.trim_start()))?;
        writeln!(out, "`kafka-playground report` checks the other promises.")?;
    }
    print_lost_records(&lab, &review, out)?;
    Ok(if review.has_passed() { EXIT_SUCCESS } else { EXIT_CHECK_FAILED })
}

/// Prints the lost records of a finished run with their causes.
pub(crate) fn print_lost_records(lab: &Lab, review: &RunReview, out: &mut impl Write) -> io::Result<()> {
    let settled = review.settled_run(lab);
    let (run, lab) = (lab, settled.as_ref().unwrap_or(lab));
    // Group adjacent records: they were usually lost together, and their causal chains differ only in the time of the write.
    let groups = review.report.lost.chunk_by(|(a, x), (b, y)| a == b && x.epoch == y.epoch && x.offset + 1 == y.offset);
    for (index, together) in groups.enumerate() {
        let [(partition, first), ..] = together else { continue };
        let last = together.last().map_or(first.offset, |(_, last)| last.offset);
        let at = lost_at(lab, partition, *first).map(|at| format!(" ({})", text::format_clock(at - EPOCH))).unwrap_or_default();
        match together.len() {
            1 => writeln!(out, "{partition}@{last} was acknowledged and lost{at}:")?,
            count => writeln!(out, "{partition}@{}–{last}: {count} records were acknowledged and lost{at}. The first one:", first.offset)?,
        }
        // The first loss gets the causes that the report shows. They take repeated runs to find, which is too slow for every loss.
        let is_reported = index == 0 && review.first_timed_violation().is_some_and(|verdict| verdict.harm == Some(Harm::Lost));
        let steps = if is_reported { review.causes(run) } else { cause_chain(lab, &WhyTarget::Record(partition.clone(), *first)) };
        for step in steps {
            writeln!(out, "  {}", format_cause_step(Lang::En, lab.world(), &step))?;
        }
    }
    Ok(())
}

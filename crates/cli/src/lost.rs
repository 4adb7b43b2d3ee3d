//! `kafka-playground lost`: prints the acknowledged records that a run lost, and the events that caused the loss.

use crate::{EXIT_CHECK_FAILED, EXIT_ERROR, EXIT_SUCCESS, run};
use kafka_playground::lab::Lab;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::why::{WhyTarget, cause_chain, lost_at};
use kafka_playground::sim::EPOCH;
use kafka_playground::text::{self, Lang};
use kafka_playground::world::error::ScenarioError;
use std::io::{self, Write};

pub(crate) fn print(file: &str, out: &mut impl Write) -> io::Result<u8> {
    match Player::open(&run::read_scenario(file)?) {
        Ok(player) => print_lost_records(&player.lab, out),
        Err(ScenarioError { line, cause: why }) => {
            eprintln!("{file}:{line}: {why}");
            Ok(EXIT_ERROR)
        }
    }
}

/// Prints the lost records of a finished run with their causes, and returns the exit code.
pub(crate) fn print_lost_records(lab: &Lab, out: &mut impl Write) -> io::Result<u8> {
    let lost: Vec<_> = lab.world().ledger.lost_after_ack().collect();
    // Group adjacent records: they were usually lost together, and their causal chains differ only in the time of the write.
    for together in lost.chunk_by(|(a, x), (b, y)| a == b && x.epoch == y.epoch && x.offset + 1 == y.offset) {
        let [(partition, first), ..] = together else { continue };
        let last = together.last().map_or(first.offset, |(_, last)| last.offset);
        let at = lost_at(lab, partition, *first).map(|at| format!(" ({})", text::format_clock(at - EPOCH))).unwrap_or_default();
        match together.len() {
            1 => writeln!(out, "{partition}@{last} was acknowledged and lost{at}:")?,
            count => writeln!(out, "{partition}@{}–{last}: {count} records were acknowledged and lost{at}. The first one:", first.offset)?,
        }
        print_causes(lab, &WhyTarget::Record((*partition).clone(), *first), out)?;
    }
    Ok(if lost.is_empty() { EXIT_SUCCESS } else { EXIT_CHECK_FAILED })
}

/// Prints the chain of events that led to the target `question`, one event per line.
pub(crate) fn print_causes(lab: &Lab, question: &WhyTarget, out: &mut impl Write) -> io::Result<()> {
    for moment in cause_chain(lab, question) {
        let told = text::describe_cause_step(Lang::En, lab.world(), &moment);
        writeln!(out, "  {}  {} {}", text::format_clock(moment.at - EPOCH), told.who, told.said.text())?;
    }
    Ok(())
}

//! `kafka-playground storm`: runs many simulations with random fault injection.

use crate::search::parse_shard;
use crate::{EXIT_CHECK_FAILED, EXIT_SUCCESS};
use kafka_playground::lab::storm;
use std::io::{self, Write};

/// Run random commands and faults, and check every invariant after every step
///
/// At the end, all faults are healed and the cluster must recover. For a failing seed, prints the scenario that replays it.
#[derive(clap::Args)]
pub(crate) struct StormArgs {
    /// Number of seeds, starting at 0
    #[arg(long, default_value_t = 100)]
    seeds: u64,
    /// Run only the I-th of N equal shards of the seeds, from 1/N to N/N
    #[arg(long, value_name = "I/N", default_value = "1/1", value_parser = parse_shard)]
    shard: (u64, u64),
    /// Number of steps with fault injection for each seed
    #[arg(long, default_value_t = storm::DEFAULT_FAULT_STEPS)]
    steps: u64,
}

impl StormArgs {
    pub(crate) fn run(self, out: &mut impl Write) -> io::Result<u8> {
        let (mut code, mut storms, mut steps_checked, mut acknowledged) = (EXIT_SUCCESS, 0, 0, 0);
        let (share, shares) = self.shard;
        for seed in (share - 1..self.seeds).step_by(usize::try_from(shares).unwrap_or(usize::MAX)) {
            match storm::run(seed, self.steps) {
                Ok(storm) => {
                    storms += 1;
                    steps_checked += storm.steps;
                    acknowledged += storm.promised;
                }
                Err(why) => {
                    code = EXIT_CHECK_FAILED;
                    writeln!(out, "{why}")?;
                    out.flush()?;
                }
            }
        }
        writeln!(
            out,
            "{storms} runs satisfied every invariant: {steps_checked} steps checked, {acknowledged} acknowledged records survived"
        )?;
        Ok(code)
    }
}

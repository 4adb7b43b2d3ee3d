//! Commands for the developers of this project. They are only compiled with the feature `dev-tools`.

mod fuzz;
mod generate;
mod storm;

use crate::EXIT_SUCCESS;
use std::io::{self, Write};
use std::path::PathBuf;

#[derive(clap::Subcommand)]
pub(crate) enum DevTool {
    Storm(storm::StormArgs),
    /// Feed damaged links, scenarios, questions and metadata logs to their parsers
    Fuzz {
        /// Number of inputs
        #[arg(long, default_value_t = 1_000_000)]
        inputs: u64,
        /// Seed for the random inputs
        #[arg(long, default_value_t = 0)]
        seed: u64,
    },
    /// Write the metadata log of a made-up cluster with 10,000 partitions, to measure `incident` with
    GenerateLog {
        /// The file to write
        path: PathBuf,
        /// Number of metadata records
        #[arg(long)]
        records: u64,
    },
}

impl DevTool {
    pub(crate) fn run(self, out: &mut impl Write) -> io::Result<u8> {
        match self {
            DevTool::Storm(storm) => storm.run(out),
            DevTool::Fuzz { inputs, seed } => {
                let tried = fuzz::fuzz(inputs, seed);
                let (read, slowest) = (tried.accepted_inputs, tried.slowest.as_millis());
                writeln!(out, "{inputs} inputs broke nothing; {read} could be read, and the slowest took {slowest} ms")
                    .map(|()| EXIT_SUCCESS)
            }
            DevTool::GenerateLog { path, records } => std::fs::write(path, generate::metadata_log(records)).map(|()| EXIT_SUCCESS),
        }
    }
}

//! `kafka-playground fuzz`: feeds corrupted links, scenarios, serialized worlds, questions and metadata logs to their parsers. No input may cause
//! a panic or a hang.

use kafka_playground::incident::report::IncidentReport;
use kafka_playground::incident::{InputFile, reader, simulate, why};
use kafka_playground::lab::player::DEFAULT_SCENARIO;
use kafka_playground::lab::{golden, link, runner};
use kafka_playground::language::command::Command;
use kafka_playground::question::{Question, QuestionFiles};
use kafka_playground::scenario::script::Script;
use kafka_playground::sim::rng::Rng;
use kafka_playground::text::{Lang, incident};
use kafka_playground::world::World;
use kafka_playground::world::store::pack;
use std::cell::RefCell;
use std::time::{Duration, Instant};

/// A sample link to a run, as the page generates it.
const LINK: &str = include_str!("../../../lab/tests/links/acts-20.txt");
const QUESTION: [&str; 3] = [
    include_str!("../../../../www/questions/acks/scenario.txt"),
    include_str!("../../../../www/questions/acks/en.txt"),
    include_str!("../../../../www/questions/acks/ko.txt"),
];
/// Metadata snapshots and log segments from real clusters, and one text dump of a metadata log.
const LOGS: [(&str, &[u8]); 5] = [
    (
        "00000000000000000000.log",
        include_bytes!("../../../../tests/kafka/incidents/lost-orders/__cluster_metadata-0/00000000000000000000.log"),
    ),
    (
        "00000000000000000195-0000000001.checkpoint",
        include_bytes!(
            "../../../../tests/kafka/incidents/week-old-cluster/__cluster_metadata-0/00000000000000000195-0000000001.checkpoint"
        ),
    ),
    (
        "00000000000000000190.log",
        include_bytes!("../../../../tests/kafka/incidents/week-old-cluster/__cluster_metadata-0/00000000000000000190.log"),
    ),
    (
        "00000000000000000220.log",
        include_bytes!("../../../../tests/kafka/incidents/week-old-cluster/__cluster_metadata-0/00000000000000000220.log"),
    ),
    ("dump.txt", include_bytes!("../../../../tests/kafka/incidents/reassignment-stuck/dump.txt")),
];
/// The number of consecutive lines in each excerpt of the metadata log dump. Excerpts are short because parsing JSON is slow.
const DUMP_EXCERPT_LINES: usize = 60;
/// Tokens that are likely to break a parser: boundary values, quotes and multi-byte characters.
const EDGE_CASE_TOKENS: &[&str] = &[
    "@9",
    "@99999999999999999999",
    "+1",
    "-",
    ".",
    "=",
    "\"",
    "\\u",
    "#",
    "----",
    "\n",
    "\r\n",
    "\0",
    "사과",
    "{",
    "{1 =2}",
    "**",
    "`",
    "ask ",
    "goal ",
    "wait 1h",
    "count=10000",
    "9223372036854775807",
    " ",
];
/// One in every N generated scenarios is run; the others are only parsed. Running takes a thousand times as long as parsing.
const RUN_ONE_IN: u64 = 2_000;
const MAX_STEPS_PER_RUN: u64 = 2_000;

thread_local! {
    static INPUT: RefCell<String> = RefCell::default();
    static LOG: RefCell<Vec<InputFile>> = RefCell::default();
}

/// Statistics of a fuzzing session.
#[derive(Debug, Default)]
pub(crate) struct FuzzStats {
    /// How many inputs were accepted despite the corruption.
    pub(crate) accepted_inputs: u64,
    pub(crate) slowest: Duration,
}

/// Generates and tests `inputs` inputs, deterministically for a given `seed`. On a panic, prints the input that caused it.
pub(crate) fn fuzz(inputs: u64, seed: u64) -> FuzzStats {
    let usual = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        INPUT.with_borrow(|input| eprintln!("{input:?}"));
        LOG.with_borrow(|log| eprintln!("{log:?}"));
        usual(panic);
    }));
    let mut rng = Rng::stream(seed, "fuzz");
    let mut tried = FuzzStats::default();
    let [link, _, scenario] = Vec::from_iter(LINK.splitn(3, '\n'))[..] else { return tried };
    let stored = runner::run(DEFAULT_SCENARIO).world.store();
    for _ in 0..inputs {
        let which = rng.below(13);
        if which == 12 {
            let line = corrupted_world(&stored, &mut rng);
            let start = Instant::now();
            INPUT.with_borrow_mut(|kept| kept.clone_from(&line));
            tried.accepted_inputs += u64::from(Command::parse(&line).is_ok_and(|command| World::new().apply(&command).is_ok()));
            tried.slowest = tried.slowest.max(start.elapsed());
            continue;
        }
        if which >= 8 {
            let log = corrupted_log(&mut rng);
            INPUT.with_borrow_mut(String::clear);
            LOG.with_borrow_mut(|kept| kept.clone_from(&log));
            let start = Instant::now();
            tried.accepted_inputs += u64::from(parse_and_report(log, &mut rng));
            tried.slowest = tried.slowest.max(start.elapsed());
            continue;
        }
        let sample = match which {
            0..=3 => link.trim_start_matches('#'),
            4 => scenario,
            5 => DEFAULT_SCENARIO,
            6 => golden::SCENARIO,
            _ => QUESTION[rng.below(3) as usize],
        };
        let input = corrupted_text(sample, &mut rng);
        let start = Instant::now();
        INPUT.with_borrow_mut(|kept| kept.clone_from(&input));
        tried.accepted_inputs += u64::from(match which {
            0..=3 => link::decode(&input).is_ok(),
            4..=6 => {
                if rng.ratio(1, RUN_ONE_IN) {
                    runner::run_with_budget(MAX_STEPS_PER_RUN, &input);
                }
                Script::parse(&input).is_ok_and(|script| {
                    script.print(&script.expected_answers());
                    true
                })
            }
            _ => {
                let texts = QUESTION.map(|own| Some(if own == sample { &input } else { own }.to_owned()));
                Question::parse(&QuestionFiles(texts)).is_ok()
            }
        });
        tried.slowest = tried.slowest.max(start.elapsed());
    }
    tried
}

/// Returns a `world` command with a few corrupted bytes. The checksum is valid, so that the code after the checksum test is reached.
fn corrupted_world(stored: &[u8], rng: &mut Rng) -> String {
    let mut bytes = stored.to_vec();
    for _ in 0..=rng.below(3) {
        let at = rng.below(bytes.len() as u64) as usize;
        bytes[at] = rng.below(256) as u8;
    }
    format!("world {}", pack(&bytes))
}

/// Parses a metadata log and generates every report that the page would show. Returns false if the log is rejected.
fn parse_and_report(log: Vec<InputFile>, rng: &mut Rng) -> bool {
    let Ok(past) = reader::read(log) else { return false };
    let report = IncidentReport::new(&past);
    incident::markdown_report(Lang::En, &past, &report);
    let moments = rng.below(past.moments.len() as u64 + 1) as usize;
    past.describe(moments);
    simulate::simulation_after_changes(&past, moments, None);
    for id in report.offline.iter().chain(&report.under_min_isr).flat_map(|outage| &outage.partitions).take(4) {
        why::explain_partition_state(&past, *id, moments).iter().for_each(|step| _ = incident::describe_cause(Lang::Ko, step));
    }
    true
}

/// Returns the files of a metadata log with a few corruptions. The checksums are usually valid, so that the code after the checksum test is
/// reached.
fn corrupted_log(rng: &mut Rng) -> Vec<InputFile> {
    let (path, data) = LOGS[rng.below(LOGS.len() as u64) as usize];
    let file = |path: &str, data: Vec<u8>| InputFile { path: path.to_owned(), data };
    if path.ends_with(".txt") {
        let lines: Vec<&[u8]> = data.split_inclusive(|byte| *byte == b'\n').collect();
        let from = rng.below((lines.len() - DUMP_EXCERPT_LINES) as u64) as usize;
        let text =
            String::from_utf8_lossy(&[lines[..DUMP_EXCERPT_LINES].concat(), lines[from..from + DUMP_EXCERPT_LINES].concat()].concat())
                .into_owned();
        return vec![file(path, corrupted_text(&text, rng).into_bytes())];
    }
    let mut data = data.to_vec();
    for _ in 0..=rng.below(3) {
        if data.is_empty() {
            break;
        }
        let at = rng.below(data.len() as u64) as usize;
        let to = (at + rng.below(6) as usize).min(data.len());
        match rng.below(8) {
            0 => data.truncate(at.max(1)),
            1 => _ = data.drain(at..to),
            2 => data[at..to].fill(0xff),
            _ => data[at] = rng.below(256) as u8,
        }
    }
    if rng.ratio(7, 8) {
        fix_checksums(&mut data);
    }
    let others = LOGS[1..4].iter().filter(|(other, _)| *other != path).map(|(path, data)| file(path, data.to_vec()));
    let others: Vec<InputFile> = if path == LOGS[0].0 { Vec::new() } else { others.collect() };
    [vec![file(path, data)], others].concat()
}

/// Recomputes the CRC of every batch from its current contents.
fn fix_checksums(data: &mut [u8]) {
    let mut at = 0;
    while let Some(length) = data.get(at + 8..at + 12).and_then(|length| length.try_into().ok()).map(i32::from_be_bytes) {
        let Some(batch) =
            usize::try_from(length).ok().and_then(|length| data.get_mut(at..at + 12 + length)).filter(|batch| batch.len() > 21)
        else {
            return;
        };
        let checksum = crc32c::crc32c(&batch[21..]).to_be_bytes();
        batch[17..21].copy_from_slice(&checksum);
        at += batch.len();
    }
}

/// Returns `text` with up to four small random mutations.
fn corrupted_text(text: &str, rng: &mut Rng) -> String {
    let mut bytes = text.as_bytes().to_vec();
    for _ in 0..=rng.below(4) {
        let at = rng.below(bytes.len() as u64 + 1) as usize;
        let to = (at + rng.below(12) as usize).min(bytes.len());
        match rng.below(6) {
            0 => _ = bytes.drain(at..to),
            1 => bytes[at..to].fill(32 + rng.below(95) as u8),
            2 => bytes.truncate(at),
            3 => _ = bytes.splice(at..at, bytes[at..to].to_vec()),
            4 => _ = bytes.splice(at..to, EDGE_CASE_TOKENS[rng.below(EDGE_CASE_TOKENS.len() as u64) as usize].bytes()),
            _ => bytes[at..to].reverse(),
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    // Links are untrusted and files may be corrupt. Ten million inputs were tested once; this test runs a sample of each kind.
    #[test]
    fn corrupted_input_never_causes_a_panic() {
        let tried = fuzz(1_000, 1);
        assert!(tried.accepted_inputs > 30, "{tried:?}");
    }
}

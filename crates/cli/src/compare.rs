//! `kafka-playground compare`: what would have been different in a run, or what is different in another one.

use kafka_playground::scene::place::Place;
use kafka_playground::world::error::{ScenarioError};
use crate::{DIFFERS, GOOD, WRONG, report, run};
use kafka_playground::lab::alternatives::Alternatives;
use kafka_playground::lab::change::Change;
use kafka_playground::lab::comparison::{Comparison, Heard};
use kafka_playground::lab::player::Player;
use kafka_playground::lab::twin::Twin;
use kafka_playground::lab::Lab;
use kafka_playground::text::{Lang, twin};
use std::io::{self, Write};
use std::path::Path;

/// How many differences are told after the first.
const MORE: usize = 10;

/// Compare a run with what it would have been, or with another one; exit with 1 if they differ
///
/// Prints how both went, and the first difference with its reason. Times alone are no difference.
#[derive(clap::Args)]
pub(crate) struct Compare {
    /// A scenario, a link, or what `serve --save` kept; `-` reads standard input
    file: String,
    /// What is different: `acks=all`, `p1 acks=0`, `profile=3.9-zk`, `seed=7`, `without stop 1`, `kill 1 instead of stop 1`; or another such
    /// file [default: try what could have been different, and list what that changes]
    #[arg(value_name = "CHANGE or FILE")]
    other: Vec<String>,
}

impl Compare {
    pub(crate) fn print(&self, out: &mut impl Write) -> io::Result<u8> {
        let text = run::read(&self.file)?;
        let Some(lab) = open(&self.file, &text) else { return Ok(WRONG) };
        match &self.other[..] {
            [] => alternatives(&lab, out),
            [file] if Path::new(file).exists() || file.contains('#') => {
                let Some(other) = open(file, &run::read(file)?) else { return Ok(WRONG) };
                if let Err(why) = Comparison::is_possible([&lab, &other]) {
                    eprintln!("{}", twin::nothing_in_common(Lang::En, &why).text());
                    return Ok(WRONG);
                }
                writeln!(out, "A: {}\nB: {file}\n", self.file)?;
                let comparison = Comparison::new([&Heard::of(&lab), &Heard::of(&other)], &Default::default());
                print(&lab, &other, &comparison, out)
            }
            words => {
                let line = words.join(" ");
                let change = match Change::parse(&line, lab.commands()) {
                    Ok(change) => change,
                    Err(error) => {
                        eprintln!("{line}: {error}");
                        return Ok(WRONG);
                    }
                };
                let Some(twin) = Twin::whole(&lab, change) else { return Ok(WRONG) };
                if let Some(stopped) = &twin.stopped {
                    eprintln!("{line}: {}", twin::not_repeated(Lang::En, stopped).text());
                    return Ok(WRONG);
                }
                writeln!(out, "A: {}\nB: the same run, {line}\n", self.file)?;
                let code = print(&lab, &twin.lab, &twin.compare(&lab), out)?;
                writeln!(out)?;
                report::put_behind("To see both side by side", &lab, &text, &Place::with_twin(&twin.change), out)?;
                Ok(code)
            }
        }
    }
}

/// The run of a file; none if it can't be run, which is printed.
fn open(file: &str, text: &str) -> Option<Lab> {
    Player::open(text).map_err(|ScenarioError { line, cause: why }| eprintln!("{file}:{line}: {why}")).ok().map(|player| player.lab)
}

fn print(a: &Lab, b: &Lab, comparison: &Comparison, out: &mut impl Write) -> io::Result<u8> {
    for line in twin::comparison(Lang::En, [a, b], comparison, MORE) {
        writeln!(out, "{}", line.trim_end())?;
    }
    Ok(if comparison.differences.is_empty() { GOOD } else { DIFFERS })
}

/// Tries what could have been different, and prints what that would have made of the run.
fn alternatives(lab: &Lab, out: &mut impl Write) -> io::Result<u8> {
    let mut all = Alternatives::new(lab);
    while all.advance(usize::MAX) {}
    writeln!(out, "This run: {}\n", twin::outcome(Lang::En, all.outcome()))?;
    for row in twin::alternatives(Lang::En, &all.rows) {
        writeln!(out, "{}: {}", row.label, row.result.unwrap_or_default())?;
    }
    Ok(GOOD)
}

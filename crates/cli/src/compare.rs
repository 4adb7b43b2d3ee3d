//! `kafka-playground compare`: compares a run with a modified copy of itself, or with another run.

use crate::{EXIT_CHECK_FAILED, EXIT_ERROR, EXIT_SUCCESS, report, run};
use kafka_playground::lab::Lab;
use kafka_playground::lab::alternatives::Alternatives;
use kafka_playground::lab::change::Change;
use kafka_playground::lab::comparison::{Comparison, RunDigest};
use kafka_playground::lab::player::Player;
use kafka_playground::lab::twin::Twin;
use kafka_playground::scene::place::ViewState;
use kafka_playground::text::report::describe_note;
use kafka_playground::text::{Lang, twin};
use std::io::{self, Write};
use std::path::Path;

/// How many more differences are printed after the first one.
const MAX_EXTRA_DIFFERENCES: usize = 10;

/// Compare a run with a modified copy of itself, or with another run; exit with 1 if they differ
///
/// Prints the outcome of both runs, and the first difference with its cause. Differences in timing alone are ignored.
#[derive(clap::Args)]
pub(crate) struct CompareArgs {
    /// A scenario file, a link, or a recording from `serve --save`; `-` reads standard input
    file: String,
    /// The change to apply (`acks=all`, `p1 acks=0`, `profile=3.9-zk`, `seed=7`, `without stop 1`, `kill 1 instead of stop 1`), or a second
    /// file to compare with [default: try a set of changes and list the effect of each]
    #[arg(value_name = "CHANGE or FILE")]
    other: Vec<String>,
}

impl CompareArgs {
    pub(crate) fn print(&self, out: &mut impl Write) -> io::Result<u8> {
        let text = run::read_scenario(&self.file)?;
        let Some(lab) = run::open_run(&self.file, &text) else { return Ok(EXIT_ERROR) };
        match &self.other[..] {
            [] => alternatives(&lab, &text, out),
            [file] if Path::new(file).exists() || file.contains('#') => {
                let Some(other) = run::open_run(file, &run::read_scenario(file)?) else { return Ok(EXIT_ERROR) };
                if let Err(why) = Comparison::check_comparable([&lab, &other]) {
                    eprintln!("{}", twin::explain_nothing_in_common(Lang::En, &why).text());
                    return Ok(EXIT_ERROR);
                }
                writeln!(out, "A: {}\nB: {file}\n", self.file)?;
                print(&lab, &other, &Comparison::of_finished([&lab, &other]), out)
            }
            words => {
                let line = words.join(" ");
                let change = match Change::parse(&line, lab.commands()) {
                    Ok(change) => change,
                    Err(error) => {
                        eprintln!("{line}: {error}");
                        return Ok(EXIT_ERROR);
                    }
                };
                let Some(twin) = Twin::simulate_to_playhead(&lab, change) else { return Ok(EXIT_ERROR) };
                if let Some(stopped) = &twin.stopped {
                    eprintln!("{line}: {}", twin::explain_twin_stop(Lang::En, stopped).text());
                    return Ok(EXIT_ERROR);
                }
                writeln!(out, "A: {}\nB: the same run, {line}\n", self.file)?;
                let comparison = twin.compare(&lab);
                let code = print(&lab, &twin.lab, &comparison, out)?;
                let is_worse = print_harm_in_scenario(&text, [(&twin.change, &comparison)], out)?;
                writeln!(out)?;
                report::print_link_hint("To see both side by side", &lab, &text, &ViewState::with_twin(&twin.change), out)?;
                Ok(if is_worse { EXIT_CHECK_FAILED } else { code })
            }
        }
    }
}

/// Runs the scenario `text`, read from `file`. Prints the error and returns `None` if it cannot be run.
fn print(a: &Lab, b: &Lab, comparison: &Comparison, out: &mut impl Write) -> io::Result<u8> {
    for line in twin::comparison_lines(Lang::En, [a, b], comparison, MAX_EXTRA_DIFFERENCES) {
        writeln!(out, "{}", line.trim_end())?;
    }
    comparison.unsimulated.iter().try_for_each(|note| writeln!(out, "{}", describe_note(Lang::En, note).text()))?;
    let [one, other] = &comparison.metrics;
    Ok(if comparison.differences.is_empty() && one.is_similar_to(other) { EXIT_SUCCESS } else { EXIT_CHECK_FAILED })
}

/// Reruns the scenario with each candidate change and prints the outcome of each.
fn alternatives(lab: &Lab, scenario: &str, out: &mut impl Write) -> io::Result<u8> {
    let mut all = Alternatives::new(lab);
    while all.advance(usize::MAX) {}
    writeln!(out, "This run: {}\n", twin::summarize_run(Lang::En, all.metrics()))?;
    for row in twin::group_alternatives(Lang::En, &all.rows) {
        writeln!(out, "{}: {}", row.label, row.result.unwrap_or_default())?;
    }
    let compared = all.rows.iter().filter_map(|row| Some((&row.change, &**row.result.as_ref()?.as_ref().ok()?)));
    print_harm_in_scenario(scenario, compared, out)?;
    Ok(EXIT_SUCCESS)
}

/// Warns of the changes that only seem harmless, because a twin's commands come at the times of the original run. Returns whether
/// there are any.
fn print_harm_in_scenario<'a>(
    scenario: &str,
    compared: impl IntoIterator<Item = (&'a Change, &'a Comparison)>,
    out: &mut impl Write,
) -> io::Result<bool> {
    let mut heading =
        Some("\nBut if the change is written into the scenario, where each command waits for the previous one, the outcome is worse:");
    for (change, Comparison { metrics: [original, twin], .. }) in compared {
        let changed = change.apply_to_scenario(scenario).and_then(|changed| Player::open(&changed).ok());
        let Some(metrics) = changed.map(|player| RunDigest::from_run(&player.lab).metrics().clone()) else { continue };
        // A run in which the writes fail does not confirm that the change helps.
        if metrics.has_harm_beyond(twin) || (original.has_harm_beyond(twin) && metrics.acknowledged < twin.acknowledged) {
            heading.take().map_or(Ok(()), |heading| writeln!(out, "{heading}"))?;
            writeln!(out, "  {change}: {}", twin::summarize_run(Lang::En, &metrics))?;
        }
    }
    Ok(heading.is_none())
}

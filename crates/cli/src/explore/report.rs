//! Reports an exploration: each finding as text and as a folder of files, and all results as a summary, as JSON and as JUnit XML.

use super::driver::{Finding, PlanResult, RUNS_PER_FINDING};
use super::judge::Doubt;
use super::plan::Plan;
use super::runner::{Runner, is_interrupted};
use crate::serve::test::program_name;
use crate::{EXIT_CHECK_FAILED, EXIT_ERROR, EXIT_SUCCESS, report};
use kafka_playground::lab::link::checked_link;
use kafka_playground::lab::player::Player;
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};
use serde_json::json;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, iter};

/// The subfolder that keeps the last run of each fault that was unclear or not tested.
const UNCLEAR_FOLDER: &str = "unclear";
const MAX_OUTPUT_LINES: usize = 3;
const MAX_OUTPUT_LINE_CHARS: usize = 200;

pub(super) struct Report<'a> {
    pub(super) runner: &'a Runner,
    /// The folder that gets a subfolder for each finding.
    pub(super) folder: &'a Path,
    pub(super) results: Vec<(Plan, PlanResult)>,
    /// The text of each finding, by its cause, and the time until it was confirmed.
    pub(super) findings: BTreeMap<String, (String, Duration)>,
    /// Why no fault was tried, if the run without faults is no basis for an exploration.
    pub(super) obstacle: Option<String>,
}

impl Report<'_> {
    /// Adds a result. A finding is printed and saved at once.
    pub(super) fn add(&mut self, plan: Plan, result: PlanResult, elapsed: Duration, out: &mut impl Write) -> io::Result<()> {
        if let PlanResult::Found(finding) = &result {
            writeln!(out, "\nFinding {}: {}", self.findings.len() + 1, self.describe(finding, join)).and_then(|()| out.flush())?;
            let text = self.describe(finding, |command| format!("{} …", program_name(command)));
            self.save(finding, &text)?;
            self.findings.insert(finding.cause().to_owned(), (text, elapsed));
        } else if let PlanResult::Unclear { output, .. } | PlanResult::NotTested(Doubt { output, .. }) = &result {
            save_files(&self.folder.join(UNCLEAR_FOLDER).join(&plan.name), &[("faults", &self.fault_file(&plan)), ("output", output)])?;
        }
        self.results.push((plan, result));
        Ok(())
    }

    fn folder_of(&self, finding: &Finding) -> PathBuf {
        self.folder.join(finding.cause())
    }

    /// Describes a finding. `format_command` prints the user's own commands.
    fn describe(&self, finding: &Finding, format_command: fn(&[String]) -> String) -> String {
        let (Finding { plan, harm, harmful_runs }, folder) = (finding, self.folder_of(finding));
        let outcome = if harm.broken.is_empty() { "the test fails" } else { "a promise is broken" };
        let mut text = format!("with the fault {}, {outcome} ({harmful_runs} of {RUNS_PER_FINDING} runs)\n", plan.name);
        let mut section = |title: &str, lines: Vec<String>| {
            // Writing into a String cannot fail.
            iter::once(title).chain(iter::repeat("")).zip(lines).for_each(|(title, line)| _ = writeln!(text, "  {title:12}{line}"));
        };
        let indented = |line: &str| format!("  {}", String::from_iter(line.trim().chars().take(MAX_OUTPUT_LINE_CHARS)));
        let output: Vec<&str> = harm.output.lines().filter(|line| !line.trim().is_empty()).collect();
        // Test runners print a summary after the assertion that failed.
        let assertion = output.iter().rposition(|line| line.contains("AssertionError") || line.contains("AssertionFailedError"));
        let first = assertion.unwrap_or(output.len().saturating_sub(MAX_OUTPUT_LINES));
        let excerpt = output[first..].iter().take(MAX_OUTPUT_LINES).map(|line| indented(line));
        section("Fault", iter::once(plan.description.clone()).chain(plan.lines.iter().map(|line| indented(line))).collect());
        section("Events", harm.timeline.clone());
        let failure = harm.failure.as_ref().map(|how| iter::once(format!("{how}. From its output:")).chain(excerpt).collect());
        section("Test", failure.unwrap_or_else(|| vec!["It passed, so it does not notice this harm.".to_owned()]));
        section("Broken", harm.broken.clone());
        section("Hints", harm.hints.clone());
        for (title, mistake) in ["Looks like", "Or"].into_iter().zip(&harm.mistakes) {
            section(title, vec![format!("{}.", capitalize(mistake.title))]);
            section("Usual fix", vec![mistake.fix.to_owned()]);
        }
        let (processes, file) = (&self.runner.processes, folder.join("faults.txt").display().to_string());
        let app = processes.app.iter().flat_map(|app| ["--app".to_owned(), format_command(app)]);
        let words = ["kafka-playground", "serve", &file].map(String::from).into_iter().chain(app).chain(["--".to_owned()]);
        let command = format!("{} {}", join(&Vec::from_iter(words)), format_command(&processes.test));
        // These options are not printed, because they can contain passwords.
        let security = self.runner.listener.security.is_enabled().then(|| "Add your options for TLS and SASL before the `--`.".to_owned());
        section("Reproduce", iter::once(command).chain(security).collect());
        section("Files", vec![format!("{}: output.txt; run.txt, and link.txt to append to the page's URL", folder.display())]);
        text.trim_end().to_owned()
    }

    fn save(&self, finding: &Finding, text: &str) -> io::Result<()> {
        let (folder, harm) = (self.folder_of(finding), &finding.harm);
        let mut lab = Player::open(&harm.recording).map_err(|error| io::Error::other(error.to_string()))?.lab;
        let run = lab.stored_scenario();
        lab.seek(harm.decisive_at);
        let link = checked_link(&lab, &finding.plan.name, "").map(|link| format!("#{link}\n"));
        let link = link.unwrap_or_else(|_| "The run is too long for a link. Open run.txt in the lab.\n".to_owned());
        let faults = self.fault_file(&finding.plan);
        save_files(&folder, &[("faults", &faults), ("output", &harm.output), ("run", &run), ("link", &link), ("finding", text)])
    }

    fn fault_file(&self, plan: &Plan) -> String {
        format!("{}{}", self.runner.setup, plan.to_text())
    }

    /// The number of results of this kind.
    fn count(&self, kind: &str) -> usize {
        self.results.iter().filter(|(_, result)| label(result).0 == kind).count()
    }

    /// Whether the time limit has left out a single fault. Pairs only fill the time that remains.
    fn lacks_single_faults(&self) -> bool {
        self.results.iter().any(|(plan, result)| matches!(result, PlanResult::OutOfTime) && !plan.is_pair())
    }

    /// The exit code of the exploration, and the headline that explains it.
    pub(super) fn conclusion(&self) -> (u8, String) {
        let (code, headline) = match (self.findings.len(), self.count("passed")) {
            (0, 0) => (EXIT_ERROR, "Nothing was tested"),
            (0, _) if is_interrupted() => (EXIT_ERROR, "Interrupted before a finding"),
            (0, _) if self.lacks_single_faults() => (EXIT_ERROR, "No finding, but the time limit left out some single faults"),
            (0, _) if self.count("not tested") > 0 => (EXIT_ERROR, "No finding, but some runs left a doubt"),
            (0, _) if self.count("missed") > 0 => (EXIT_ERROR, "No finding, but the faults may have missed a part of the application"),
            (0, _) if self.count("unclear") > 0 => (EXIT_SUCCESS, "No finding, but some failures are unclear"),
            (0, _) => (EXIT_SUCCESS, "No finding"),
            (1, _) => (EXIT_CHECK_FAILED, "1 finding"),
            (findings, _) => return (EXIT_CHECK_FAILED, format!("{findings} findings")),
        };
        (code, headline.to_owned())
    }

    pub(super) fn print_summary(&self, elapsed: Duration, out: &mut impl Write) -> io::Result<()> {
        let (count, (_, headline)) = (|kind| self.count(kind), self.conclusion());
        if let Some(obstacle) = &self.obstacle {
            return writeln!(out, "{headline}. {obstacle}");
        }
        let struck = count("passed") + count("finding") + count("unclear") + count("not tested");
        let runs = if struck == 1 { "run" } else { "runs" };
        writeln!(out, "\n{headline}. Faults struck in {struck} {runs}, which took {} s.", elapsed.as_secs())?;
        let titles = [
            ("finding", "Harm"),
            ("not tested", "Not tested"),
            ("missed", "May have been missed"),
            ("unclear", "Unclear"),
            ("passed", "Passed"),
            ("not struck", "Never struck"),
            ("left out", "Left out"),
        ];
        for (status, title) in titles {
            // The reason why a fault never struck names its line, so these are listed together.
            let mut groups: BTreeMap<&str, BTreeMap<&str, usize>> = BTreeMap::new();
            for (plan, (_, reason)) in self.results.iter().map(|(plan, result)| (plan, label(result))).filter(|(_, of)| of.0 == status) {
                let name = if plan.is_pair() { "pairs of faults" } else { &plan.name };
                *groups.entry(if status == "not struck" { "" } else { reason }).or_default().entry(name).or_default() += 1;
            }
            for (reason, names) in groups {
                let with_count = |(name, count): (&&str, &usize)| if *count > 1 { format!("{name} ({count})") } else { name.to_string() };
                let listed = names.iter().map(with_count);
                let reason = if reason.is_empty() { String::new() } else { format!(" ({reason})") };
                writeln!(out, "  {title}{reason}: {}", Vec::from_iter(listed).join(", "))?;
            }
        }
        if count("unclear") + count("not tested") > 0 {
            let folder = self.folder.join(UNCLEAR_FOLDER);
            writeln!(out, "The faults and the output of the runs that were unclear or not tested are in {}.", folder.display())?;
        }
        Ok(())
    }

    pub(super) fn write_json(&self, file: &Path) -> io::Result<()> {
        let finding = |(_, result): &(Plan, PlanResult)| {
            let PlanResult::Found(finding) = result else { return None };
            let Finding { plan, harm, harmful_runs } = &**finding;
            let mistakes = Vec::from_iter(harm.mistakes.iter().map(|of| json!({ "name": of.name, "title": of.title, "fix": of.fix })));
            Some(json!({
                "cause": finding.cause(), "fault": plan.name, "lines": plan.lines, "harmful_runs": harmful_runs, "runs": RUNS_PER_FINDING,
                "seconds": self.findings.get(finding.cause())?.1.as_secs_f32(), "test_failure": harm.failure, "broken_promises": harm.broken,
                "events": harm.timeline, "hints": harm.hints, "mistakes": mistakes, "folder": self.folder_of(finding),
            }))
        };
        let run = |(plan, result): &(Plan, PlanResult)| json!({ "fault": plan.name, "lines": plan.lines, "result": label(result).0, "reason": label(result).1 });
        let (findings, runs) = (Vec::from_iter(self.results.iter().filter_map(finding)), Vec::from_iter(self.results.iter().map(run)));
        let (exit_code, summary) = self.conclusion();
        let results = json!({ "exit_code": exit_code, "summary": summary, "findings": findings, "runs": runs });
        report::write_file(file, &serde_json::to_string_pretty(&results)?)
    }

    pub(super) fn write_junit(&self, file: &Path) -> io::Result<()> {
        let mut suite = TestSuite::new("explore");
        for (plan, result) in &self.results {
            let (kind, reason) = label(result);
            let mut status = match result {
                PlanResult::Passed => TestCaseStatus::success(),
                PlanResult::Found(_) | PlanResult::SameCause(_) => TestCaseStatus::non_success(NonSuccessKind::Failure),
                PlanResult::NotTested(_) | PlanResult::Missed(_) => TestCaseStatus::non_success(NonSuccessKind::Error),
                PlanResult::OutOfTime if !plan.is_pair() => TestCaseStatus::non_success(NonSuccessKind::Error),
                _ => TestCaseStatus::skipped(),
            };
            status.set_type(kind).set_message(reason).set_description(self.findings.get(reason).map_or(reason, |(text, _)| text));
            let mut case = TestCase::new(if plan.lines.is_empty() { plan.name.clone() } else { plan.lines.join(" · ") }, status);
            case.set_classname(plan.name.as_str());
            suite.add_test_case(case);
        }
        // A suite that is empty, or has only skipped cases, would pass in CI.
        if let (EXIT_ERROR, headline) = self.conclusion() {
            let mut status = TestCaseStatus::non_success(NonSuccessKind::Error);
            status.set_type("not tested").set_description(self.obstacle.as_ref().unwrap_or(&headline)).set_message(headline);
            let mut case = TestCase::new("the exploration is complete", status);
            case.set_classname("explore");
            suite.add_test_case(case);
        }
        report::write_suite(file, suite)
    }
}

/// Writes each text to `NAME.txt` in the folder.
fn save_files(folder: &Path, files: &[(&str, &str)]) -> io::Result<()> {
    // If the folder can't be created, writing the first file fails with its path.
    _ = fs::create_dir_all(folder);
    files.iter().try_for_each(|(name, text)| report::write_file(&folder.join(name).with_extension("txt"), text))
}

/// The kind of a result, and its reason or cause.
fn label(result: &PlanResult) -> (&'static str, &str) {
    match result {
        PlanResult::Passed => ("passed", ""),
        PlanResult::Found(finding) => ("finding", finding.cause()),
        PlanResult::SameCause(cause) => ("finding", cause),
        PlanResult::Unclear { reason, .. } => ("unclear", reason),
        PlanResult::NotTested(Doubt { reason, .. }) => ("not tested", reason),
        PlanResult::Missed(advice) => ("missed", advice),
        PlanResult::NotStruck(reason) => ("not struck", reason),
        PlanResult::LeftOut(reason) => ("left out", reason),
        PlanResult::OutOfTime => ("left out", "the time limit was reached"),
    }
}

fn capitalize(text: &str) -> String {
    text.chars().take(1).flat_map(char::to_uppercase).chain(text.chars().skip(1)).collect()
}

/// Joins words into a command line for a shell.
fn join(words: &[String]) -> String {
    shlex::try_join(words.iter().map(String::as_str)).unwrap_or_else(|_| words.join(" "))
}

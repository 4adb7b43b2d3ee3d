//! The results of the clients' tests, as the tables of `docs/reference/clients.md`.

use super::list::Client;
use crate::build;
use std::collections::BTreeMap;
use std::time::Duration;

/// The name of the step in which a client runs through the faults.
pub(super) const FAULTS: &str = "faults";

/// Each step's name, and its column title. A framework has only the last column.
const STEPS: [(&str, &str); 11] = [
    ("idempotent", "idempotent"),
    ("compressed", "compressed"),
    ("transactions", "transactions"),
    ("classic_group", "classic group"),
    ("consumer_group", "KIP-848 group"),
    ("share_group", "share group"),
    ("topics", "topics"),
    ("configs", "configs"),
    ("groups", "groups"),
    ("offsets", "offsets"),
    (FAULTS, "broker faults"),
];

/// The results of one client.
pub(super) struct Report {
    pub(super) client: &'static Client,
    /// The client's name and version, as its program prints them.
    pub(super) title: String,
    passed: BTreeMap<String, bool>,
    pub(super) failures: Vec<String>,
}

impl Report {
    pub(super) fn new(client: &'static Client) -> Report {
        Report { client, title: client.name.to_string(), passed: BTreeMap::new(), failures: Vec::new() }
    }

    /// Prints and keeps the result of a step.
    pub(super) fn record(&mut self, step: &str, duration: Duration, result: Result<String, String>) {
        let (Ok(detail) | Err(detail)) = &result;
        let verdict = if result.is_ok() { "ok" } else { "failed" };
        println!("{:>12}  {verdict:<6} {step:<14} {:>5.1} s  {detail}", self.client.name, duration.as_secs_f32());
        self.passed.insert(step.to_string(), result.is_ok());
        self.failures.extend(result.err().map(|why| format!("{step}: {why}")));
    }

    fn row(&self, steps: &[(&str, &str)]) -> String {
        let cells = steps.iter().map(|(step, _)| match self.passed.get(*step) {
            Some(true) => "✓",
            Some(false) => "✗",
            None => "–",
        });
        format!("| {} | {} |\n", self.title, cells.collect::<Vec<_>>().join(" | "))
    }
}

/// The table of the libraries and the table of the frameworks. A table without rows is left out.
pub(super) fn tables(reports: &[Report]) -> Vec<String> {
    let table = |(heading, is_framework, steps): (&str, bool, &[(&str, &str)])| {
        let rows: String = reports.iter().filter(|report| report.client.is_framework == is_framework).map(|it| it.row(steps)).collect();
        let titles: Vec<_> = steps.iter().map(|(_, title)| *title).collect();
        (!rows.is_empty()).then(|| format!("| {heading} | {} |\n|---|{}\n{rows}", titles.join(" | "), "---|".repeat(steps.len())))
    };
    [("client", false, &STEPS[..]), ("framework", true, &STEPS[STEPS.len() - 1..])].into_iter().filter_map(table).collect()
}

/// Fails unless the reference has every row of the tables. After a run of all clients, it must have no other rows either.
pub(super) fn compare_with_reference(tables: &[String], is_complete: bool) -> Result<(), String> {
    let path = build::root().join("docs/reference/clients.md");
    let reference = std::fs::read_to_string(&path).map_err(|e| format!("{}: {e}", path.display()))?;
    let documented: Vec<_> = reference.lines().filter(|line| line.starts_with('|')).collect();
    let found: Vec<_> = tables.iter().flat_map(|table| table.lines()).collect();
    if let Some(row) = found.iter().find(|row| !documented.contains(row)) {
        return Err(format!("{} lacks this row: {row}", path.display()));
    }
    match documented.iter().find(|row| is_complete && !found.contains(row)) {
        Some(row) => Err(format!("{} has a row that no test produced: {row}", path.display())),
        None => Ok(()),
    }
}

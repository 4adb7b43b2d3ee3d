//! The catalogue of faults: short scenario files with variables, in `crates/cli/faults` and in the user's folder.
//!
//! A file begins with a comment that describes the fault. Comments of the form `# key: value` may follow. `docs/guides/explore.md`
//! describes them, and the variables.

use super::mistakes::MISTAKES;
use std::fs;
use std::path::Path;

macro_rules! built_in {
    ($($name:literal),* $(,)?) => {
        [$(($name, include_str!(concat!("../../faults/", $name, ".txt")))),*]
    };
}

/// The built-in faults. Those that expose the most frequent bugs come first.
const BUILT_IN: &[(&str, &str)] = &built_in![
    "crash-after-commit",
    "crash-before-commit",
    "session-expires",
    "commit-in-rebalance",
    "write-outage",
    "late-ack",
    "crash-before-write",
    "leader-cut-off",
    "partitions-added",
    "sigterm-with-pending-writes",
    "retry-with-latency",
    "producer-fenced",
    "transaction-aborted",
    "clean-restart",
    "lost-ack",
    "lost-write",
    "crash-while-working",
    "member-joins",
    "long-pause",
    "crash-after-write",
    "crash-after-acknowledgement",
    "late-end-of-transaction",
    "lost-commit-ack",
    "leader-crash",
    "leader-restart",
    "two-leader-changes",
    "coordinator-crash",
    "transaction-coordinator-crash",
    "poison-record",
    "refused-write",
    "records-deleted",
];

/// One file of the catalogue.
#[derive(Clone, Debug, Default)]
pub(super) struct Recipe {
    pub(super) name: String,
    pub(super) text: String,
    pub(super) description: String,
    /// The mistakes that the fault usually exposes, most likely first.
    pub(super) exposes: Vec<String>,
    /// The requests that a client must have sent for the fault to apply, besides the one in its first line.
    pub(super) needs: Vec<String>,
    /// Why the fault is tried only on request.
    pub(super) opt_in: Option<String>,
    /// The file's own variables, each with the values to try.
    pub(super) variables: Vec<(String, Vec<String>)>,
    pub(super) lines: Vec<String>,
}

impl Recipe {
    pub(super) fn parse(name: &str, text: &str) -> Recipe {
        let mut recipe = Recipe { name: name.to_owned(), text: text.to_owned(), ..Recipe::default() };
        let words = |text: &str| Vec::from_iter(text.split_whitespace().map(str::to_owned));
        for line in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
            let Some(comment) = line.strip_prefix('#').map(str::trim) else {
                recipe.lines.push(line.to_owned());
                continue;
            };
            match comment.split_once(": ") {
                Some(("exposes", names)) => recipe.exposes = words(names),
                Some(("needs", names)) => recipe.needs = words(names),
                Some(("opt-in", reason)) => recipe.opt_in = Some(reason.to_owned()),
                Some((variable, values)) if variable.starts_with('$') => recipe.variables.push((variable.to_owned(), words(values))),
                _ if recipe.description.is_empty() => recipe.description = comment.to_owned(),
                _ => {}
            }
        }
        recipe
    }
}

/// Returns the `.txt` files in `folder`, and then the built-in faults. A file replaces the built-in fault with its name.
pub(super) fn load(folder: Option<&Path>) -> Result<Vec<Recipe>, String> {
    let mut recipes = Vec::new();
    if let Some(folder) = folder {
        let files = fs::read_dir(folder).map_err(|error| format!("{}: {error}", folder.display()))?.flatten().map(|file| file.path());
        for file in files.filter(|file| file.extension().is_some_and(|ending| ending == "txt")) {
            let text = crate::run::input::read_text(&file).map_err(|error| error.to_string())?;
            recipes.push(Recipe::parse(&file.file_stem().unwrap_or_default().to_string_lossy(), &text));
        }
        recipes.sort_by(|one, other| one.name.cmp(&other.name));
    }
    for (name, text) in BUILT_IN {
        if recipes.iter().all(|recipe| recipe.name != *name) {
            recipes.push(Recipe::parse(name, text));
        }
    }
    let known = Vec::from_iter(MISTAKES.iter().map(|mistake| mistake.name));
    for recipe in &recipes {
        if let Some(name) = recipe.exposes.iter().find(|name| !known.contains(&name.as_str())) {
            return Err(format!("{}: found `# exposes: {name}`, expected one of {}", recipe.name, known.join(", ")));
        }
    }
    Ok(recipes)
}

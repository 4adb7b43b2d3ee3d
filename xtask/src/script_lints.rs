//! Runs ruff, mypy and ESLint at pinned versions, which it installs under `target/`. Their config files list the files that are exempt.

use crate::build::{self, run_command};
use std::path::PathBuf;
use std::process::Command;

const PYTHON_PACKAGES: [&str; 2] = ["ruff==0.17.9", "mypy==2.5.0"];
const NODE_PACKAGES: [&str; 3] = ["eslint@10.18.0", "@eslint/js@10.0.1", "globals@17.16.0"];

/// Returns the path of a Python tool. pip does nothing if the versions are already there.
fn python_tool(name: &str) -> Result<PathBuf, String> {
    let folder = build::root().join("target/linters/python");
    if !folder.join("bin/pip").exists() {
        run_command("creating a virtual environment", Command::new("python3").args(["-m", "venv"]).arg(&folder))?;
    }
    let mut pip = Command::new(folder.join("bin/pip"));
    run_command(&format!("providing {name}"), pip.args(["install", "--quiet", "--disable-pip-version-check"]).args(PYTHON_PACKAGES))?;
    Ok(folder.join("bin").join(name))
}

pub fn ruff() -> Result<(), String> {
    run_command("ruff", Command::new(python_tool("ruff")?).arg("check"))
}

pub fn mypy() -> Result<(), String> {
    let output = Command::new(python_tool("mypy")?).current_dir(build::root()).output().map_err(|e| format!("mypy: {e}"))?;
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    // mypy fails if every file is exempt.
    if output.status.success() || said.starts_with("There are no .py[i] files") { Ok(()) } else { Err(format!("\n{said}")) }
}

pub fn eslint() -> Result<(), String> {
    let folder = build::root().join("target/linters/node");
    let mut npm = Command::new("npm");
    npm.args(["install", "--prefer-offline", "--save-exact", "--no-audit", "--no-fund", "--loglevel=error"]).args(NODE_PACKAGES);
    run_command("providing ESLint", npm.arg("--prefix").arg(&folder))?;
    run_command("ESLint", Command::new(folder.join("node_modules/.bin/eslint")).arg("--max-warnings=0"))
}

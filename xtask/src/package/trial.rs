//! Installs the packages into copies of the example projects, without Rust on the PATH, and checks what their tests print.

use super::{Packager, VERSION, copy_folder, python, tool};
use crate::build::{self, with_path};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

/// Each example has a test that fails with this report.
const REPORT: [&str; 3] = ["BROKEN      No acknowledged record is lost", "1 record lost; the first is orders-0@0.", "What led to it:"];

/// A copy of an example.
struct Project(PathBuf);

impl Project {
    fn new(packager: &Packager, example: &str) -> Result<Project, String> {
        let folder = packager.staging.join("trial").join(example);
        copy_folder(&build::root().join("examples").join(example), &folder).map(|()| Project(folder))
    }

    /// Runs a command. Fails unless it exits with `code`, and prints all of `expected`. Returns its output.
    fn run(&self, what: &str, command: &mut Command, code: i32, expected: &[&str]) -> Result<String, String> {
        println!("· {what}");
        let path = env::var_os("PATH").unwrap_or_default();
        let path = env::join_paths(env::split_paths(&path).filter(|folder| !folder.join("cargo").exists())).map_err(|e| e.to_string())?;
        let command = command.current_dir(&self.0).env("PATH", path).env("NO_COLOR", "1").env("XDG_CACHE_HOME", self.0.join("cache"));
        let output = command.output().map_err(|e| format!("{command:?}: {e}"))?;
        let said = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).concat();
        match expected.iter().find(|part| !said.contains(**part)) {
            _ if output.status.code() != Some(code) => Err(format!("{said}\n{what}: found {}, expected {code}", output.status)),
            Some(missing) => Err(format!("{said}\n{what}: expected {missing:?} in this output")),
            None => Ok(said),
        }
    }

    /// Runs tests of which one fails with the report.
    fn run_tests(&self, what: &str, command: &mut Command, summary: &[&str]) -> Result<(), String> {
        self.run(what, command, 1, &[&REPORT, summary].concat()).map(drop)
    }
}

pub(super) fn try_python(packager: &Packager) -> Result<(), String> {
    let project = Project::new(packager, "pytest")?;
    project.run("creating a virtual environment", Command::new(python()).args(["-m", "venv", "venv"]), 0, &[])?;
    let program = |name: &str| Command::new(project.0.join("venv/bin").join(name));
    let wheel = build::files_in(&packager.out)?.into_iter().find(|file| file.ends_with(".whl")).ok_or("found no wheel")?;
    let mut pip = program("pip");
    project.run(
        "installing the wheel",
        pip.args(["install", "pytest-xdist", "-r", "requirements.txt"]).arg(packager.out.join(wheel)),
        0,
        &[],
    )?;
    project.run("running its program", program("kafka-playground").arg("--version"), 0, &[VERSION])?;
    let summary = ["FAILED test_orders.py::test_acks_1_loses_an_order", "1 failed, 1 passed"];
    project.run_tests("running the pytest example", program("pytest").arg("test_orders.py"), &summary)?;
    let mut plugin = program("pytest");
    plugin.arg(packager.staging.join("python/tests")).arg("-rP");
    // The budget of 10 s is for the optimised program.
    let said = project.run("testing the pytest plugin", plugin.envs((!packager.is_static).then_some(("MAX_SECONDS", "inf"))), 0, &[])?;
    said.lines().filter(|line| line.starts_with("100 tests")).for_each(|line| println!("  {line}"));
    if packager.is_static {
        let mut script = Command::new("bash");
        script.arg("tests/isolated.sh").arg(&packager.program).arg(project.0.join("venv/bin/python"));
        build::run_command("isolating the program", &mut script)?;
    }
    Ok(())
}

pub(super) fn try_node(packager: &Packager) -> Result<(), String> {
    let project = Project::new(packager, "node")?;
    let packages = build::files_in(&packager.out)?.into_iter().filter(|file| file.ends_with(".tgz")).map(|file| packager.out.join(file));
    let mut npm = tool("npm");
    npm.args(["install", "--save-dev", "--ignore-scripts", "--no-audit", "--no-fund"]);
    project.run("installing the npm packages", npm.args(packages), 0, &[])?;
    let serve = ["--no-install", "kafka-playground", "serve", "--page", "0", "--", "false"];
    project.run("running npx", tool("npx").args(serve), 1, &["The command failed"])?;
    copy_folder(&packager.staging.join("node/tests"), &project.0.join("tests"))?;
    project.run("testing the npm package", tool("npx").args(["--no-install", "vitest", "run", "--dir", "tests"]), 0, &[])?;
    project.run_tests("running the node:test example", tool("npm").arg("test"), &["pass 1", "fail 1"])?;
    project.run_tests(
        "running the Vitest example",
        tool("npm").args(["run", "vitest"]),
        &["1 failed | 1 passed", "FAIL  orders.spec.js > acks=1"],
    )
}

pub(super) fn try_java(packager: &Packager) -> Result<(), String> {
    let project = Project::new(packager, "spring-boot")?;
    // Maven would keep using the jars of an earlier build that has the same version.
    let cached = env::home_dir().unwrap_or_default().join(Path::new(".m2/repository/io/github/kafka-playground"));
    if cached.exists() {
        with_path(&cached, fs::remove_dir_all(&cached))?;
    }
    let mut mvn = tool("mvn");
    mvn.args(["--batch-mode", "test", &format!("-Dpackages=file:{}", packager.out.display())]);
    let summary = ["Tests run: 6, Failures: 1, Errors: 0", "ShopTest.oneReplicaLosesAnOrder"];
    project.run_tests("running the Spring Boot example", &mut mvn, &summary)
}

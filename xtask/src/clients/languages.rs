//! The clients' programming languages: their prerequisites, and how to install their packages and run their test programs.

use crate::{build, needs};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Language {
    Java,
    Python,
    Node,
    Go,
}

use Language::{Go, Java, Node, Python};

/// The folder in which all clients are installed.
pub(super) fn install_dir() -> PathBuf {
    build::root().join("target/clients")
}

impl Language {
    fn name(self) -> &'static str {
        match self {
            Java => "java",
            Python => "python",
            Node => "node",
            Go => "go",
        }
    }

    /// The folder with this language's test programs.
    pub(super) fn source_dir(self) -> PathBuf {
        build::root().join("tests/clients").join(self.name())
    }

    fn installed(self) -> PathBuf {
        install_dir().join(self.name())
    }

    /// Fails with a list of all prerequisites that are missing on this machine.
    pub(super) fn check_prerequisites(languages: &[Language]) -> Result<(), String> {
        let programs = |language: &Language| match language {
            Java => [("javac", "a JDK of 17 or later"), ("mvn", "maven")].as_slice(),
            Python => &[("python3", "Python 3.11 or later, with venv")],
            Node => &[("npm", "Node.js 20.19 or later")],
            Go => &[("go", "Go 1.26 or later")],
        };
        let missing: Vec<String> = languages.iter().flat_map(|language| needs::missing_programs(programs(language))).collect();
        if missing.is_empty() { Ok(()) } else { Err(format!("missing prerequisites for the clients: {}", missing.join(", "))) }
    }

    /// Installs the packages and compiles the programs, unless they are up to date. Concurrent callers wait for the first one.
    pub(super) fn install(self) -> Result<(), String> {
        static DONE: [OnceLock<Result<(), String>>; 4] = [const { OnceLock::new() }; 4];
        // Retry once, in case the package registry was slow.
        DONE[self as usize].get_or_init(|| self.install_now().or_else(|_| self.install_now())).clone()
    }

    fn install_now(self) -> Result<(), String> {
        let (from, to) = (self.source_dir(), self.installed());
        fs::create_dir_all(&to).map_err(|e| format!("{}: {e}", to.display()))?;
        match self {
            Java => {
                let jars = needs::ensure_kafka(needs::KAFKA_VERSION)?;
                let mut javac = Command::new("javac");
                javac.args(["-nowarn", "-cp", &format!("{}/*", jars.display()), "-d"]).arg(&to).arg(from.join("KafkaTools.java"));
                install_if_changed(&from.join("KafkaTools.java"), &to.join("KafkaTools.java"), || {
                    build::run_command("compiling the program for Kafka's tools", &mut javac)
                })
            }
            Python => install_if_changed(&from.join("requirements.txt"), &to.join("requirements.txt"), || {
                build::run_command("creating a Python virtual environment", Command::new("python3").args(["-m", "venv"]).arg(&to))?;
                let mut pip = Command::new(to.join("bin/pip"));
                build::run_command(
                    "installing the Python clients",
                    pip.args(["install", "--quiet", "-r"]).arg(from.join("requirements.txt")),
                )
            }),
            Node => {
                // Node.js looks for packages next to a script, so copy the scripts to the installation folder.
                for file in fs::read_dir(&from).map_err(|e| format!("{}: {e}", from.display()))?.flatten() {
                    fs::copy(file.path(), to.join(file.file_name())).map_err(|e| format!("{}: {e}", file.path().display()))?;
                }
                install_if_changed(&from.join("package-lock.json"), &to.join("installed.json"), || {
                    let mut npm = Command::new("npm");
                    build::run_command(
                        "installing the Node.js clients",
                        npm.args(["ci", "--no-audit", "--no-fund", "--loglevel=error", "--prefix"]).arg(&to),
                    )
                })
            }
            Go => build_go(&["./franz-go", "./sarama", "./kafka-go"]),
        }
    }

    /// Builds the command that runs one of this language's programs.
    pub(super) fn command(self, program: &str) -> Command {
        let installed = self.installed();
        let mut command;
        match self {
            Java => {
                command = Command::new("java");
                command.args(["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx256m", "-cp"]);
                command.arg(format!("{}:{}/*", installed.display(), needs::kafka_folder(needs::KAFKA_VERSION).display())).arg(program);
            }
            Python => {
                command = Command::new(installed.join("bin/python"));
                command.arg(self.source_dir().join(program));
            }
            Node => {
                command = Command::new("node");
                command.arg(installed.join(program));
            }
            Go => command = Command::new(installed.join(program)),
        }
        command
    }
}

fn build_go(programs: &[&str]) -> Result<(), String> {
    let mut go = Command::new("go");
    go.arg("build").arg("-C").arg(Go.source_dir()).arg("-o").arg(Go.installed()).args(programs);
    build::run_command("compiling the Go clients (the first time takes a minute)", &mut go)
}

/// Compiles a Go helper program that is not listed in `CLIENTS`, and returns the command that runs it.
pub(super) fn go_command(program: &str) -> Result<Command, String> {
    Language::check_prerequisites(&[Go])?;
    fs::create_dir_all(Go.installed()).map_err(|e| e.to_string())?;
    build_go(&[&format!("./{program}")])?;
    Ok(Go.command(program))
}

/// Runs `install` if `file` differs from `copy`. `copy` holds the contents of `file` at the last successful installation.
fn install_if_changed(file: &Path, copy: &Path, install: impl FnOnce() -> Result<(), String>) -> Result<(), String> {
    let text = fs::read(file).map_err(|e| format!("{}: {e}", file.display()))?;
    if fs::read(copy).is_ok_and(|installed| installed == text) {
        return Ok(());
    }
    install()?;
    fs::write(copy, text).map_err(|e| format!("{}: {e}", copy.display()))
}

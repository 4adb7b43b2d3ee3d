//! The clients' programming languages: their prerequisites, and how to install their packages and run their test programs.

use crate::{build, needs};
use std::collections::BTreeMap;
use std::fs;
use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Language {
    /// With the Maven artifact that the program uses, as `group:artifact:version`.
    Java(&'static str),
    Python,
    Node,
    Go,
}

use Language::{Go, Java, Node, Python};

/// The folder in which all clients are installed.
pub(super) fn install_dir() -> PathBuf {
    build::root().join("target/clients")
}

/// Installs what the programs need. Much of that is waiting for downloads, so the languages are installed in parallel.
pub(super) fn install(programs: &[(Language, &str)]) -> Result<(), String> {
    let mut by_language: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for &(language, program) in programs {
        by_language.entry(language.name()).or_default().push((language, program));
    }
    Language::check_prerequisites(&by_language.values().map(|programs| programs[0].0).collect::<Vec<_>>())?;
    // Retry once, in case the package registry was slow.
    let install = |(language, program): (Language, &str)| language.install(program).or_else(|_| language.install(program));
    thread::scope(|scope| {
        let threads: Vec<_> =
            by_language.into_values().map(|programs| scope.spawn(move || programs.into_iter().try_for_each(install))).collect();
        threads.into_iter().try_for_each(|thread| thread.join().unwrap_or_else(|panic| resume_unwind(panic)))
    })
}

impl Language {
    fn name(self) -> &'static str {
        match self {
            Java(_) => "java",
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
        let folder = install_dir().join(self.name());
        if let Java(artifact) = self { folder.join(artifact.replace(':', "-")) } else { folder }
    }

    /// Fails with a list of all prerequisites that are missing on this machine.
    pub(super) fn check_prerequisites(languages: &[Language]) -> Result<(), String> {
        let programs = |language: &Language| match language {
            Java(_) => [("javac", "a JDK of 17 or later"), ("mvn", "maven")].as_slice(),
            Python => &[("python3", "Python 3.11 or later, with venv")],
            Node => &[("npm", "Node.js 20.19 or later")],
            Go => &[("go", "Go 1.26 or later")],
        };
        let missing: Vec<String> = languages.iter().flat_map(|language| needs::missing_programs(programs(language))).collect();
        if missing.is_empty() { Ok(()) } else { Err(format!("missing prerequisites for the clients: {}", missing.join(", "))) }
    }

    /// Installs the packages and compiles the program, unless they are up to date.
    fn install(self, program: &str) -> Result<(), String> {
        let (from, to) = (self.source_dir(), self.installed());
        fs::create_dir_all(&to).map_err(|e| format!("{}: {e}", to.display()))?;
        match self {
            Java(artifact) => {
                install_if_changed(&[from.join("pom.xml")], &to.join("installed.xml"), || {
                    fetch_jars(artifact, &from.join("pom.xml"), &to)
                })?;
                // A JVM that is killed leaves native libraries and state stores in its temporary folder.
                _ = fs::remove_dir_all(to.join("tmp"));
                fs::create_dir(to.join("tmp")).map_err(|e| format!("{}: {e}", to.display()))?;
                let sources = [from.join(format!("{program}.java")), from.join("Steps.java")];
                install_if_changed(&sources, &to.join(format!("{program}.compiled")), || {
                    let mut javac = Command::new("javac");
                    javac.args(["-J-XX:TieredStopAtLevel=1", "-nowarn", "-proc:none", "-cp", &format!("{}/*", to.display()), "-d"]);
                    build::run_command(&format!("compiling {program} with {artifact}"), javac.arg(&to).args(&sources))
                })
            }
            Python => install_if_changed(&[from.join("requirements.txt")], &to.join("requirements.txt"), || {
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
                install_if_changed(&[from.join("package-lock.json")], &to.join("installed.json"), || {
                    let mut npm = Command::new("npm");
                    build::run_command(
                        "installing the Node.js clients",
                        npm.args(["ci", "--no-audit", "--no-fund", "--loglevel=error", "--prefix"]).arg(&to),
                    )
                })
            }
            Go => {
                let mut go = Command::new("go");
                go.arg("build").arg("-C").arg(from).arg("-o").arg(to).arg(format!("./{program}"));
                build::run_command(&format!("compiling the Go program {program}"), &mut go)
            }
        }
    }

    /// Builds the command that runs one of this language's programs.
    pub(super) fn command(self, program: &str) -> Command {
        let installed = self.installed();
        let mut command;
        match self {
            Java(_) => {
                command = Command::new("java");
                command.arg(format!("-Djava.io.tmpdir={}", installed.join("tmp").display()));
                command.args(["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx256m", "-cp"]);
                command.arg(format!("{0}:{0}/*", installed.display())).arg(program);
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

/// Downloads the jars of a Maven artifact and of its dependencies into a folder.
pub(super) fn fetch_jars(artifact: &str, pom: &Path, folder: &Path) -> Result<(), String> {
    let mut mvn = Command::new("mvn");
    mvn.args(["-q", "dependency:copy-dependencies", "-f"]).arg(pom).arg(format!("-DoutputDirectory={}", folder.display()));
    mvn.args(["group", "artifact", "version"].iter().zip(artifact.split(':')).map(|(name, value)| format!("-Dclient.{name}={value}")));
    build::run_command(&format!("fetching {artifact} with Maven"), &mut mvn)
}

/// Compiles a Go helper program that is not listed in `CLIENTS`, and returns the command that runs it.
pub(super) fn go_command(program: &str) -> Result<Command, String> {
    install(&[(Go, program)])?;
    Ok(Go.command(program))
}

/// Runs `install` if `files` differ from `copy`, which holds their contents at the last successful installation.
pub(super) fn install_if_changed(files: &[PathBuf], copy: &Path, install: impl FnOnce() -> Result<(), String>) -> Result<(), String> {
    let texts: Result<Vec<_>, _> = files.iter().map(|file| fs::read(file).map_err(|e| format!("{}: {e}", file.display()))).collect();
    let text = texts?.concat();
    if fs::read(copy).is_ok_and(|installed| installed == text) {
        return Ok(());
    }
    install()?;
    fs::write(copy, text).map_err(|e| format!("{}: {e}", copy.display()))
}

//! `cargo xtask package`: builds the program once, and packs it for each ecosystem with that ecosystem's own tool.

mod trial;

use crate::build::{self, run_command, with_path};
use crate::{Arguments, needs};
use serde_json::json;
use std::env::consts::{ARCH, EXE_SUFFIX, OS};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const LICENSES: [&str; 2] = ["LICENSE-APACHE", "LICENSE-MIT"];

/// The names of one platform.
struct Platform {
    /// Ours, which the archive, the npm package and the jar have.
    name: &'static str,
    /// The system and the processor as Rust names them, and as Node.js does.
    rust: (&'static str, &'static str),
    node: (&'static str, &'static str),
    wheel: &'static str,
}

/// A static program runs with glibc and with musl.
const PLATFORMS: [Platform; 5] = [
    Platform { name: "linux-x64", rust: ("linux", "x86_64"), node: ("linux", "x64"), wheel: "manylinux2014_x86_64.musllinux_1_1_x86_64" },
    Platform {
        name: "linux-arm64",
        rust: ("linux", "aarch64"),
        node: ("linux", "arm64"),
        wheel: "manylinux2014_aarch64.musllinux_1_1_aarch64",
    },
    Platform { name: "macos-x64", rust: ("macos", "x86_64"), node: ("darwin", "x64"), wheel: "macosx_10_12_x86_64" },
    Platform { name: "macos-arm64", rust: ("macos", "aarch64"), node: ("darwin", "arm64"), wheel: "macosx_11_0_arm64" },
    Platform { name: "windows-x64", rust: ("windows", "x86_64"), node: ("win32", "x64"), wheel: "win_amd64" },
];

type Step = fn(&Packager) -> Result<(), String>;

/// A language's package, and the example project that tests it.
struct Ecosystem {
    name: &'static str,
    pack: Step,
    try_out: Step,
}

const ECOSYSTEMS: [Ecosystem; 3] = [
    Ecosystem { name: "python", pack: Packager::wheel, try_out: trial::try_python },
    Ecosystem { name: "node", pack: Packager::npm, try_out: trial::try_node },
    Ecosystem { name: "java", pack: Packager::maven, try_out: trial::try_java },
];

struct Packager {
    platform: &'static Platform,
    program: PathBuf,
    /// Whether the program is a static one for Linux. Only that runs in an empty image.
    is_static: bool,
    out: PathBuf,
    /// The folder in which the packages are assembled.
    staging: PathBuf,
}

pub fn run(given: &[String]) -> Result<(), String> {
    let given = Arguments::read(given, &[&["--quick", "--test"][..], &ECOSYSTEMS.map(|it| it.name)].concat(), &[])?;
    let is_any_named = ECOSYSTEMS.iter().any(|it| given.has(it.name));
    let selected = || ECOSYSTEMS.iter().filter(|it| !is_any_named || given.has(it.name));
    let platform = PLATFORMS.iter().find(|platform| platform.rust == (OS, ARCH));
    let platform = platform.ok_or_else(|| format!("there are no packages for {OS} on {ARCH}"))?;
    let is_static = OS == "linux" && !given.has("--quick");
    let tools = [(python(), "Python 3.9 or later"), ("npm", "Node.js 20 or later"), ("mvn", "Maven and a JDK of 17 or later")];
    let missing = needs::missing_programs(&Vec::from_iter(tools.into_iter().chain(is_static.then_some(("musl-gcc", "musl-tools")))));
    if !missing.is_empty() {
        return Err(format!("missing prerequisites for the packages: {}", missing.join(", ")));
    }
    let program = if given.has("--quick") {
        build::build_binary(build::TEST_PROFILE)?
    } else {
        build::build_dist()?;
        let target = is_static.then(|| format!("{ARCH}-unknown-linux-musl"));
        build::build_binary_with_page(&build::root().join("dist"), "release", target.as_deref())?
    };
    let [out, staging] = ["target/packages", "target/packaging"].map(|folder| build::root().join(folder));
    let packager = Packager { platform, program, is_static, out, staging };
    for folder in [&packager.out, &packager.staging] {
        _ = fs::remove_dir_all(folder);
        with_path(folder, fs::create_dir_all(folder))?;
    }
    packager.archive()?;
    selected().try_for_each(|it| (it.pack)(&packager))?;
    packager.image()?;
    println!("The packages are in {}", packager.out.display());
    if given.has("--test") { selected().try_for_each(|it| (it.try_out)(&packager)) } else { Ok(()) }
}

fn python() -> &'static str {
    if cfg!(windows) { "python" } else { "python3" }
}

/// On Windows, npm and Maven are batch files.
fn tool(name: &str) -> Command {
    Command::new(if cfg!(windows) { format!("{name}.cmd") } else { name.to_owned() })
}

fn copy_file(from: &Path, to: &Path) -> Result<(), String> {
    with_path(to, fs::create_dir_all(to.parent().unwrap_or(to)).and_then(|()| fs::copy(from, to))).map(drop)
}

fn copy_folder(from: &Path, to: &Path) -> Result<(), String> {
    build::files_in(from)?.iter().try_for_each(|file| copy_file(&from.join(file), &to.join(file)))
}

impl Packager {
    /// Creates a staging folder with the licences.
    fn new_folder(&self, name: &str) -> Result<PathBuf, String> {
        let folder = self.staging.join(name);
        LICENSES.iter().try_for_each(|file| copy_file(&build::root().join(file), &folder.join(file))).map(|()| folder)
    }

    /// Copies the sources of a package, so that its tool writes nothing into the repository.
    fn stage_sources(&self, name: &str) -> Result<PathBuf, String> {
        let folder = self.new_folder(name)?;
        copy_folder(&build::root().join("packages").join(name), &folder).map(|()| folder)
    }

    fn stage_program(&self, name: &str) -> Result<PathBuf, String> {
        let folder = self.new_folder(name)?;
        copy_file(&self.program, &folder.join(format!("kafka-playground{EXE_SUFFIX}"))).map(|()| folder)
    }

    fn archive(&self) -> Result<(), String> {
        // GNU tar would take the drive letter of an absolute path on Windows for a host.
        let file = format!("target/packages/kafka-playground-{}.tar.gz", self.platform.name);
        self.stage_program("archive")?;
        run_command("packing the archive", Command::new("tar").args(["-czf", &file, "-C", "target/packaging/archive", "."]))
    }

    fn wheel(&self) -> Result<(), String> {
        let tag = if OS == "linux" && !self.is_static { format!("linux_{ARCH}") } else { self.platform.wheel.to_owned() };
        let mut pip = Command::new(python());
        pip.args(["-m", "pip", "wheel", "--no-deps", "--quiet", "--disable-pip-version-check", "--wheel-dir"]).arg(&self.out);
        run_command("packing the wheel", pip.arg(self.stage_sources("python")?).env("PROGRAM", &self.program).env("WHEEL_PLATFORM", tag))
    }

    fn npm(&self) -> Result<(), String> {
        let (Platform { name, node: (os, cpu), .. }, folder) = (self.platform, self.stage_program("node-program")?);
        let manifest = json!({
            "name": format!("@kafka-playground/{name}"), "version": VERSION, "license": "MIT OR Apache-2.0", "os": [os], "cpu": [cpu],
            "description": format!("The program of kafka-playground for {name}."), "preferUnplugged": true,
        });
        with_path(&folder, fs::write(folder.join("package.json"), format!("{manifest:#}\n")))?;
        let folders = [folder, self.stage_sources("node")?];
        // npm accepts a package from a workflow only if it names the workflow's repository.
        if let (Ok(server), Ok(repository)) = (env::var("GITHUB_SERVER_URL"), env::var("GITHUB_REPOSITORY")) {
            for folder in &folders {
                let mut npm = tool("npm");
                npm.args(["pkg", "set", "repository.type=git", &format!("repository.url=git+{server}/{repository}.git"), "--prefix"]);
                run_command("naming the repository", npm.arg(folder))?;
            }
        }
        let mut npm = tool("npm");
        npm.args(["pack", "--loglevel=error", "--pack-destination"]).arg(&self.out).args(folders);
        run_command("packing the npm packages", &mut npm)
    }

    /// Deploys the jars to a Maven repository in a folder.
    fn maven(&self) -> Result<(), String> {
        let (name, programs) = (self.platform.name, self.staging.join("programs"));
        copy_file(&self.program, &self.new_folder(&format!("programs/{name}"))?.join(format!("kafka-playground-{name}")))?;
        let mut mvn = tool("mvn");
        mvn.args(["--quiet", "--batch-mode", "deploy", "--file"]).arg(self.stage_sources("java")?);
        mvn.arg(format!("-Dprograms={}", programs.display()));
        run_command("packing the jars", mvn.arg(format!("-DaltDeploymentRepository=packages::file:{}", self.out.join("maven").display())))
    }

    /// Builds an image that `docker load` and `podman load` accept.
    fn image(&self) -> Result<(), String> {
        let works = |program: &&str| Command::new(program).arg("info").output().is_ok_and(|output| output.status.success());
        let Some(builder) = ["docker", "buildah"].into_iter().filter(|_| self.is_static).find(works) else {
            println!("· no container image: it needs a full build on Linux, and Docker or Buildah");
            return Ok(());
        };
        let (context, file) = (self.stage_sources("container")?, self.out.join("kafka-playground-image.tar"));
        let architecture = if ARCH == "x86_64" { "amd64" } else { "arm64" };
        self.stage_program(&format!("container/linux-{architecture}"))?;
        let mut build = Command::new(builder);
        build.args(["build", "--quiet", "--tag=kafka-playground", &format!("--build-arg=TARGETARCH={architecture}")]);
        run_command("building the container image", build.arg(context))?;
        let save = match builder {
            "docker" => ["save".to_owned(), "kafka-playground".to_owned(), format!("--output={}", file.display())],
            _ => ["push".to_owned(), "kafka-playground".to_owned(), format!("docker-archive:{}:kafka-playground", file.display())],
        };
        run_command("saving the container image", Command::new(builder).args(save))
    }
}

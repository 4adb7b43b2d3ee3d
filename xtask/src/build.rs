//! From sources to a static site: the wasm target, the compiler, wasm-bindgen, and the files of the page.

use std::fs;
use std::hash::{DefaultHasher, Hasher};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use wasm_bindgen_cli_support::Bindgen;

/// The target of the page's program.
pub const TARGET: &str = "wasm32-unknown-unknown";
/// The profile of the published site.
pub const SITE: &str = "site";
/// The profile of the site for development and tests.
pub const QUICK: &str = "quick";
/// Files that the page never loads itself. Others link to them, so they keep their names.
const EXTRAS: &[&str] = &["playground.js", "playground.d.ts", "picture.png", "differences.html", "differences.css"];
/// Folders whose files the page loads by their own names when somebody asks for them.
const ON_DEMAND: [&str; 2] = ["questions/", "samples/"];
/// Recorded logs of clusters that the page offers as samples.
const SAMPLES: [&str; 3] = ["lost-orders", "rolling-restart", "controllers-fail"];

/// How many compressed bytes a first visit may load. Whoever raises this decides that everybody waits longer. The goal is a million. Of the code, the
/// page is a quarter, Kafka an eighth, storing and reading worlds a tenth, and sorting a sixteenth.
const FIRST_VISIT: usize = 1_770_000;

/// The repository's root.
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().map(Path::to_path_buf).unwrap_or_default()
}

/// Where Cargo builds.
pub fn target() -> PathBuf {
    std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| root().join("target"), PathBuf::from)
}

/// Says what a command is for and runs it in the repository's root.
pub fn run(what: &str, command: &mut Command) -> Result<(), String> {
    println!("· {what}");
    let status = command.current_dir(root()).status().map_err(|e| format!("{what}: {command:?}: {e}"))?;
    if status.success() { Ok(()) } else { Err(format!("{what}: {command:?} ended with {status}")) }
}

/// Installs the wasm target if it is missing.
pub fn ensure_target() -> Result<(), String> {
    let sysroot = Command::new("rustc").args(["--print", "sysroot"]).current_dir(root()).output().map_err(|e| format!("rustc: {e}"))?;
    let sysroot = PathBuf::from(String::from_utf8_lossy(&sysroot.stdout).trim());
    if sysroot.join("lib/rustlib").join(TARGET).exists() {
        return Ok(());
    }
    run("adding the wasm target to the Rust toolchain", Command::new("rustup").args(["target", "add", TARGET]))
}

/// Adds the path to an error.
fn at<T>(path: &Path, result: io::Result<T>) -> Result<T, String> {
    result.map_err(|e| format!("{}: {e}", path.display()))
}

/// Where `cargo xtask serve` and the browser tests have their site.
pub fn quick_site() -> PathBuf {
    root().join("target/page")
}

/// Builds the site into a folder. Returns the files that a first visit loads.
pub fn site(site: &Path, profile: &str) -> Result<Vec<String>, String> {
    ensure_target()?;
    let mut cargo = Command::new("cargo");
    cargo.args(["build", "--bin", "app", "--target", TARGET, "--profile", profile]);
    // Panic messages contain the paths of dependencies, which would publish the name of this machine's user.
    let home = std::env::var_os("CARGO_HOME").map(PathBuf::from).or_else(|| Some(std::env::home_dir()?.join(".cargo")));
    if let Some(home) = home {
        cargo.env("CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_RUSTFLAGS", format!("--remap-path-prefix={}=cargo", home.display()));
    }
    run("compiling the page to WebAssembly (the first time takes a minute or two)", &mut cargo)?;

    // Somebody may be loading the old site, so it stays until the new one is complete.
    let new = site.with_extension("new");
    let _ = fs::remove_dir_all(&new);
    let sources = root().join("www");
    for file in files_in(&sources)? {
        let to = new.join(&file);
        at(&to, fs::create_dir_all(to.parent().unwrap_or(&new)))?;
        at(&to, fs::copy(sources.join(&file), &to))?;
    }
    let samples = new.join("samples");
    at(&samples, fs::create_dir_all(&samples))?;
    for name in SAMPLES {
        let log = root().join(format!("tests/kafka/incidents/{name}/__cluster_metadata-0/00000000000000000000.log"));
        at(&log, fs::copy(&log, samples.join(format!("{name}.log"))))?;
    }
    let page = new.join("index.html");
    at(&page, fs::copy(root().join("index.html"), &page))?;
    let mut bindgen = Bindgen::new();
    bindgen.input_path(target().join(TARGET).join(profile).join("app.wasm")).out_name("app").typescript(false);
    bindgen.omit_default_module_path(false).remove_name_section(true).remove_producers_section(true);
    bindgen.web(true).and_then(|b| b.generate(&new)).map_err(|e| format!("wasm-bindgen: {e:#}"))?;
    hash_names(&new)?;
    let files = list_files(&new)?;
    let _ = fs::remove_dir_all(site);
    at(site, fs::rename(&new, site))?;
    Ok(files)
}

fn is_on_demand(file: &str) -> bool {
    ON_DEMAND.iter().any(|folder| file.starts_with(folder))
}

/// All files in a folder and its subfolders, as sorted paths relative to it with `/` as the separator.
fn files_in(folder: &Path) -> Result<Vec<String>, String> {
    let mut files = Vec::new();
    for entry in at(folder, fs::read_dir(folder))? {
        let entry = at(folder, entry)?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.path().is_dir() {
            files.extend(files_in(&entry.path())?.iter().map(|file| format!("{name}/{file}")));
        } else {
            files.push(name);
        }
    }
    files.sort();
    Ok(files)
}

/// Builds the optimised site in `dist/`.
pub fn dist() -> Result<(), String> {
    let dist = root().join("dist");
    let files = site(&dist, SITE)?;
    check_sizes(&dist, &files)
}

/// Builds the command line as one file that has a site inside. Returns where it is.
pub fn program(site: &Path, profile: &str) -> Result<PathBuf, String> {
    let mut cargo = Command::new("cargo");
    cargo.args(["build", "--bin", "playground", "--features", "playground/page", "--profile", profile]).env("PAGE", site);
    run("compiling the program with the page inside", &mut cargo)?;
    let name = format!("playground{}", std::env::consts::EXE_SUFFIX);
    let built = target().join(if profile == "dev" { "debug" } else { profile }).join(&name);
    // Other builds write there too, without the page. A file that runs can't be overwritten, but removed.
    let program = target().join(name);
    let _ = fs::remove_file(&program);
    at(&program, fs::copy(&built, &program))?;
    Ok(program)
}

/// Tells the service worker which files to keep, and returns them.
fn list_files(site: &Path) -> Result<Vec<String>, String> {
    let mut files = files_in(site)?;
    files.retain(|file| !EXTRAS.contains(&file.as_str()) && !is_on_demand(file));
    // lab.html refers to every other file, directly or through another, so its hash identifies the version.
    let page = site.join("lab.html");
    let version = hash(&at(&page, fs::read(&page))?);
    let worker = site.join("sw.js");
    let text = at(&worker, fs::read_to_string(&worker))?;
    at(&worker, fs::write(&worker, text.replace("VERSION", &version).replace("[/* files */]", &format!("{files:?}"))))?;
    Ok(files)
}

fn hash(bytes: &[u8]) -> String {
    let mut hasher = DefaultHasher::new();
    hasher.write(bytes);
    format!("{:016x}", hasher.finish())
}

/// Adds a hash of its content to each file's name, so that browsers never use an outdated file from their cache.
fn hash_names(site: &Path) -> Result<(), String> {
    let mut files = files_in(site)?;
    files.retain(|file| !is_on_demand(file));
    // A file is renamed after those it refers to, because their new names change its content. `app.js` sorts before `boot.js`.
    files.sort_by_cached_key(|file| match file.rsplit('.').next() {
        Some("css" | "webmanifest") => 1,
        Some("js") => 2,
        Some("html") => 3,
        _ => 0,
    });
    let mut renamed: Vec<(String, String)> = Vec::new();
    for file in files {
        let path = site.join(&file);
        let mut content = at(&path, fs::read(&path))?;
        if let Ok(text) = str::from_utf8(&content) {
            content = renamed.iter().fold(text.to_owned(), |text, (old, new)| text.replace(old, new)).into_bytes();
            at(&path, fs::write(&path, &content))?;
        }
        let name = file.rsplit('/').next().unwrap_or(&file);
        if let Some((stem, extension)) =
            name.rsplit_once('.').filter(|_| !EXTRAS.contains(&name) && !["index.html", "lab.html", "sw.js"].contains(&name))
        {
            let new = format!("{stem}.{}.{extension}", hash(&content));
            at(&path, fs::rename(&path, path.with_file_name(&new)))?;
            renamed.push((name.to_owned(), new));
        }
    }
    Ok(())
}

/// Prints the sizes of the files that a first visit loads, and fails if they are too large.
fn check_sizes(site: &Path, files: &[String]) -> Result<(), String> {
    let parameters = brotli::enc::BrotliEncoderParams::default();
    let (mut raw, mut compressed) = (0, 0);
    println!("{:>10} {:>10}  file", "raw", "brotli");
    for file in files {
        let path = site.join(file);
        let content = at(&path, fs::read(&path))?;
        let mut small = Vec::new();
        at(&path, brotli::BrotliCompress(&mut content.as_slice(), &mut small, &parameters))?;
        println!("{:>10} {:>10}  {file}", content.len(), small.len());
        raw += content.len();
        compressed += small.len();
    }
    println!("{raw:>10} {compressed:>10}  a first visit");
    if compressed <= FIRST_VISIT {
        Ok(())
    } else {
        Err(format!("a first visit loads {compressed} compressed bytes, of at most {FIRST_VISIT}"))
    }
}

//! Builds the static site: installs the wasm target, compiles, runs wasm-bindgen, and assembles the page's files.

use flate2::Compression;
use flate2::write::GzEncoder;
use std::fs;
use std::hash::{DefaultHasher, Hasher};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use wasm_bindgen_cli_support::Bindgen;

/// The compilation target of the browser binaries.
pub const WASM_TARGET: &str = "wasm32-unknown-unknown";
/// The Cargo profile for the published site.
pub const SITE_PROFILE: &str = "site";
/// The Cargo profile for the site in development and tests.
pub const QUICK_PROFILE: &str = "quick";
/// The Cargo profile that compiles native code fastest.
pub const DEV_PROFILE: &str = "dev";
/// The Cargo profile for native tests. Its code is fast enough to run the server.
pub const TEST_PROFILE: &str = "test";
/// Files that the page never loads itself. They are linked from elsewhere, so their names get no content hash.
const UNHASHED_FILES: &[&str] =
    &["playground.js", "playground.d.ts", "preview-en.png", "preview-ko.png", "differences.html", "differences.css"];
/// Paths in `www` that are not copied to the site: the story sources and the README's animation.
const EXCLUDED_PATHS: [&str; 2] = ["stories/", "first-screen.gif"];
/// Folders whose files the page loads on demand, by their unhashed names.
const ON_DEMAND_FOLDERS: [&str; 2] = ["questions/", "samples/"];
/// The recorded metadata logs that the page offers as samples.
const SAMPLES: [&str; 3] = ["lost-orders", "rolling-restart", "controllers-fail"];

/// The size limit for the files that the front page must load before its Send button works. It is in gzipped bytes, as GitHub Pages serves
/// the files.
const MAX_FRONT_PAGE_BYTES: usize = 1_200_000;
/// The size limit for everything that the lab page loads, in gzipped bytes.
const MAX_LAB_BYTES: usize = 4_000_000;

/// The repository's root.
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().map(Path::to_path_buf).unwrap_or_default()
}

/// Cargo's target directory.
pub fn target_dir() -> PathBuf {
    std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| root().join("target"), PathBuf::from)
}

/// Prints the description `what` and runs the command in the repository's root. Fails if the command fails.
pub fn run_command(what: &str, command: &mut Command) -> Result<(), String> {
    println!("· {what}");
    let status = command.current_dir(root()).status().map_err(|e| format!("{what}: {command:?}: {e}"))?;
    if status.success() { Ok(()) } else { Err(format!("{what}: {command:?} failed with {status}")) }
}

/// Cargo, without the variables that describe xtask's own package. ring's build script would run again whenever they come or go.
pub fn cargo() -> Command {
    let mut cargo = Command::new("cargo");
    let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    names.filter(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_")).for_each(|name| _ = cargo.env_remove(name));
    cargo
}

/// Installs a compilation target if it is missing.
pub fn ensure_target(target: &str) -> Result<(), String> {
    let sysroot = Command::new("rustc").args(["--print", "sysroot"]).current_dir(root()).output().map_err(|e| format!("rustc: {e}"))?;
    let sysroot = PathBuf::from(String::from_utf8_lossy(&sysroot.stdout).trim());
    if sysroot.join("lib/rustlib").join(target).exists() {
        return Ok(());
    }
    run_command(&format!("adding the target {target} to the Rust toolchain"), Command::new("rustup").args(["target", "add", target]))
}

/// Adds the path to an I/O error's message.
pub fn with_path<T>(path: &Path, result: io::Result<T>) -> Result<T, String> {
    result.map_err(|e| format!("{}: {e}", path.display()))
}

/// The output folder of the site for `cargo xtask serve` and the browser tests.
pub fn quick_site_dir() -> PathBuf {
    root().join("target/page")
}

/// The name of the folder in `target` that holds the native builds of a Cargo profile.
pub fn profile_dir(profile: &str) -> &str {
    if [DEV_PROFILE, TEST_PROFILE].contains(&profile) { "debug" } else { profile }
}

/// Builds the site into the folder `site`. `generator_profile` is the Cargo profile of the native program that generates the story pages.
/// If another native build follows, pass that build's profile, so that the libraries are compiled only once.
pub fn build_site(site: &Path, profile: &str, generator_profile: &str) -> Result<(), String> {
    ensure_target(WASM_TARGET)?;
    let mut cargo = cargo();
    cargo.args(["build", "--bin", "app", "--bin", "front", "--target", WASM_TARGET, "--profile", profile]);
    // Panic messages contain the paths of dependencies. Remap them so that the local user name is not published.
    let home = std::env::var_os("CARGO_HOME").map(PathBuf::from).or_else(|| Some(std::env::home_dir()?.join(".cargo")));
    if let Some(home) = home {
        cargo.env("CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_RUSTFLAGS", format!("--remap-path-prefix={}=cargo", home.display()));
    }
    // Run both builds in parallel: each leaves cores idle at times, and they use separate output folders.
    std::thread::scope(|scope| {
        let writer = scope.spawn(|| {
            run_command("compiling the story generator", self::cargo().args(["build", "--bin", "front", "--profile", generator_profile]))
        });
        let pages = run_command("compiling the pages to WebAssembly (the first time takes a few minutes)", &mut cargo);
        pages.and(writer.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    })?;

    // A browser may be loading the old site, so keep it until the new one is complete.
    let new = site.with_extension("new");
    let _ = fs::remove_dir_all(&new);
    let sources = root().join("www");
    for file in files_in(&sources)?.into_iter().filter(|file| !EXCLUDED_PATHS.iter().any(|source| file.starts_with(source))) {
        let to = new.join(&file);
        with_path(&to, fs::create_dir_all(to.parent().unwrap_or(&new)))?;
        with_path(&to, fs::copy(sources.join(&file), &to))?;
    }
    let samples = new.join("samples");
    with_path(&samples, fs::create_dir_all(&samples))?;
    for name in SAMPLES {
        let log = root().join(format!("tests/kafka/incidents/{name}/__cluster_metadata-0/00000000000000000000.log"));
        with_path(&log, fs::copy(&log, samples.join(format!("{name}.log"))))?;
    }
    let writer = target_dir().join(format!("debug/front{}", std::env::consts::EXE_SUFFIX));
    std::thread::scope(|scope| {
        let lab = scope.spawn(|| bind("app", profile, &new));
        bind("front", profile, &new)?;
        run_command("checking and generating the stories", Command::new(writer).arg("www/stories").arg(&new))?;
        lab.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })?;
    hash_names(&new)?;
    fill_service_worker(&new)?;
    let _ = fs::remove_dir_all(site);
    with_path(site, fs::rename(&new, site))
}

/// Runs wasm-bindgen on a compiled program, and writes its module and JavaScript glue into `site`.
fn bind(program: &str, profile: &str, site: &Path) -> Result<(), String> {
    let mut bindgen = Bindgen::new();
    bindgen.input_path(target_dir().join(WASM_TARGET).join(profile).join(format!("{program}.wasm"))).out_name(program).typescript(false);
    bindgen.omit_default_module_path(false).remove_name_section(true).remove_producers_section(true);
    bindgen.web(true).and_then(|b| b.generate(site)).map_err(|e| format!("wasm-bindgen: {e:#}"))
}

fn is_on_demand(file: &str) -> bool {
    ON_DEMAND_FOLDERS.iter().any(|folder| file.starts_with(folder))
}

/// All files in a folder and its subfolders, as sorted paths relative to it with `/` as the separator.
pub fn files_in(folder: &Path) -> Result<Vec<String>, String> {
    let mut files = Vec::new();
    for entry in with_path(folder, fs::read_dir(folder))? {
        let entry = with_path(folder, entry)?;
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
pub fn build_dist() -> Result<(), String> {
    let dist = root().join("dist");
    build_site(&dist, SITE_PROFILE, DEV_PROFILE)?;
    let sizes = [("index.html", MAX_FRONT_PAGE_BYTES), ("ko/index.html", MAX_FRONT_PAGE_BYTES), ("lab.html", MAX_LAB_BYTES)];
    sizes.map(|(page, limit)| check_size(&dist, page, limit)).into_iter().collect()
}

/// Builds the command-line binary without the page. Returns its path.
pub fn build_binary(profile: &str) -> Result<PathBuf, String> {
    run_command("compiling the server", cargo().args(["build", "--bin", "kafka-playground", "--profile", profile]))?;
    Ok(target_dir().join(profile_dir(profile)).join(format!("kafka-playground{}", std::env::consts::EXE_SUFFIX)))
}

/// Builds the command-line binary with `site` embedded, for this machine or for `target`. Returns the binary's path.
pub fn build_binary_with_page(site: &Path, profile: &str, target: Option<&str>) -> Result<PathBuf, String> {
    target.into_iter().try_for_each(ensure_target)?;
    let mut cargo = cargo();
    // With other features than the build without the page, Cargo keeps both, and does not recompile one after the other.
    cargo.args(["build", "--bin", "kafka-playground", "--no-default-features", "--profile", profile]).env("PAGE", site);
    run_command("compiling the binary with the page embedded", cargo.args(target.map(|target| format!("--target={target}"))))?;
    let name = format!("kafka-playground{}", std::env::consts::EXE_SUFFIX);
    let built = target_dir().join(target.unwrap_or_default()).join(profile_dir(profile)).join(&name);
    // Copy the binary, because builds without the page overwrite it. Remove the old copy first: a running binary can't be overwritten.
    let program = target_dir().join(name);
    let _ = fs::remove_file(&program);
    with_path(&program, fs::copy(&built, &program))?;
    Ok(program)
}

/// Writes the version and the list of files to cache into the service worker.
fn fill_service_worker(site: &Path) -> Result<(), String> {
    let mut files = files_in(site)?;
    files.retain(|file| !UNHASHED_FILES.contains(&file.as_str()) && file != "sw.js");
    let contents = files.iter().map(|file| with_path(site, fs::read(site.join(file))));
    let version = hash(&contents.collect::<Result<Vec<_>, _>>()?.concat());
    let worker = site.join("sw.js");
    let text = with_path(&worker, fs::read_to_string(&worker))?;
    with_path(&worker, fs::write(&worker, text.replace("VERSION", &version).replace("[/* files */]", &format!("{files:?}"))))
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
    // Rename a file before the files that refer to it, because the new name changes their content and so their hash. `app.js` sorts before
    // `boot.js`.
    files.sort_by_cached_key(|file| match file.rsplit('.').next() {
        Some("css" | "webmanifest") => 1,
        Some("js") => 2,
        Some("html") => 3,
        _ => 0,
    });
    let mut renamed: Vec<(String, String)> = Vec::new();
    for file in files {
        let path = site.join(&file);
        let mut content = with_path(&path, fs::read(&path))?;
        if let Ok(text) = str::from_utf8(&content) {
            content = renamed.iter().fold(text.to_owned(), |text, (old, new)| text.replace(old, new)).into_bytes();
            with_path(&path, fs::write(&path, &content))?;
        }
        let name = file.rsplit('/').next().unwrap_or(&file);
        if let Some((stem, extension)) =
            name.rsplit_once('.').filter(|_| !UNHASHED_FILES.contains(&name) && !name.ends_with(".html") && name != "sw.js")
        {
            let new = format!("{stem}.{}.{extension}", hash(&content));
            with_path(&path, fs::rename(&path, path.with_file_name(&new)))?;
            renamed.push((name.to_owned(), new));
        }
    }
    Ok(())
}

/// Prints the sizes of a page and of all files that it refers to, directly or indirectly. Fails if their gzipped total exceeds `limit`.
fn check_size(site: &Path, page: &str, limit: usize) -> Result<(), String> {
    // Hashed names are unique, so any occurrence of a name is a reference to that file.
    let mut others = files_in(site)?;
    others.retain(|file| !UNHASHED_FILES.contains(&file.as_str()) && !is_on_demand(file) && !file.ends_with(".html") && file != "sw.js");
    let (mut to_load, mut raw, mut compressed) = (vec![page.to_owned()], 0, 0);
    println!("\n{:>10} {:>10}  file", "raw", "gzip");
    while let Some(file) = to_load.pop() {
        let path = site.join(&file);
        let content = with_path(&path, fs::read(&path))?;
        let text = str::from_utf8(&content).unwrap_or_default();
        to_load.extend(others.extract_if(.., |other| text.contains(other.rsplit('/').next().unwrap_or(other))));
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        let size = with_path(&path, encoder.write_all(&content).and_then(|()| encoder.finish()))?.len();
        println!("{:>10} {size:>10}  {file}", content.len());
        raw += content.len();
        compressed += size;
    }
    println!("{raw:>10} {compressed:>10}  total (limit: {limit})");
    if compressed <= limit { Ok(()) } else { Err(format!("{page} loads {compressed} gzipped bytes, expected at most {limit}")) }
}

//! Chooses the folder with the site that the program embeds, and builds that site for `cargo install`.
//!
//! `PAGE=FOLDER` embeds a site that is already built. An empty `PAGE`, which `.cargo/config.toml` sets in a clone, embeds none.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-env-changed=PAGE");
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("Cargo sets OUT_DIR"));
    let mut site = out.join("none");
    match env::var_os("PAGE") {
        Some(folder) if !folder.is_empty() => site = folder.into(),
        None if is_installing() => site = build_site(&out)?,
        _ => fs::create_dir_all(&site)?,
    }
    println!("cargo::rustc-env=SITE_FOLDER={}", site.display());
    Ok(())
}

/// Cargo does not name its command. But a project that depends on this library never has it as a primary package.
fn is_installing() -> bool {
    cfg!(feature = "build-page")
        && option_env!("CARGO_PRIMARY_PACKAGE").is_some()
        && env::var("PROFILE").is_ok_and(|name| name == "release")
}

/// Runs `cargo xtask site`, and writes only into `out`. Returns the site's folder.
fn build_site(out: &Path) -> io::Result<PathBuf> {
    let (site, target) = (out.join("site"), out.join("target"));
    let mut cargo = Command::new(env::var_os("CARGO").expect("Cargo sets CARGO"));
    cargo.args(["run", "--locked", "--package", "xtask", "--", "site", "--release", "--out"]).arg(&site);
    // These describe the native build of this package, and must not reach the build for WebAssembly.
    let inherited = ["CARGO_CFG_", "CARGO_FEATURE_", "CARGO_ENCODED_RUSTFLAGS", "RUSTFLAGS", "CARGO_BUILD_TARGET"];
    let names = env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    names.filter(|name| inherited.iter().any(|start| name.starts_with(start))).for_each(|name| _ = cargo.env_remove(name));
    // The Cargo that runs this script has locked its own folders, and reads standard output as instructions.
    cargo.env("CARGO_TARGET_DIR", &target).env("CARGO_BUILD_BUILD_DIR", &target).stdout(io::stderr());
    if !cargo.current_dir("../..").status()?.success() {
        return Err(io::Error::other("the page could not be built. To install the program without it, add --no-default-features"));
    }
    fs::remove_dir_all(target).map(|()| site)
}

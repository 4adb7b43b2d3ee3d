//! `cargo xtask docs`: builds the book in `docs/` into `dist/docs` with mdBook.

use crate::build;
use std::process::Command;

const INSTALL_MDBOOK: &str = "cargo install mdbook --version 0.5.2 --locked";

/// Builds the book. Run `cargo xtask dist` first, because it replaces all of `dist/`.
pub fn run() -> Result<(), String> {
    if !Command::new("mdbook").arg("--version").output().is_ok_and(|output| output.status.success()) {
        return Err(format!("mdBook is missing; install it with: {INSTALL_MDBOOK}"));
    }
    build::run_command("building the documentation in dist/docs", Command::new("mdbook").args(["build", "docs"]))
}

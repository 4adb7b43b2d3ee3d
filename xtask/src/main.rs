//! `cargo xtask`: builds, serves and tests Kafka Playground, and records the answers of real Kafka clusters.
#![allow(clippy::disallowed_methods)] // Only the simulation is forbidden to read the clock.

mod build;
mod clients;
mod docs;
#[allow(dead_code)] // the browser tests use the rest
#[path = "../../tests/browser/driver.rs"]
mod driver;
mod install;
mod mutants;
mod needs;
mod package;
mod pictures;
#[cfg(feature = "record")]
mod record;
mod script_lints;
mod serve;
#[allow(dead_code)] // the browser tests use the rest
#[path = "../../tests/browser/server.rs"]
mod server;
mod shot;
mod test;

use std::path::Path;
use std::process::ExitCode;

const USAGE: &str = "\
cargo xtask serve [--port N] [--no-open] [--watch] [--release]   build the page and serve it on 127.0.0.1
cargo xtask serve --kafka [-- ARGUMENT...]                       and a cluster for real clients behind it, as `kafka-playground serve ARGUMENT...`
cargo xtask site [--release] [--out FOLDER]                      only build the page, in target/page for the browser tests
cargo xtask dist [--page]                                        build the optimised static site in dist/, and a program that has it inside
cargo xtask package [--quick] [--test] [python | node | java]    build the wheel, npm packages, jars and image in target/packages/
cargo xtask test [--native] [--long]                             run all tests; --native: those without a browser; --long: with every seed
cargo xtask lint [--scripts] [--long]                            check the format and lints; --scripts: only Python and JavaScript; --long: also rustdoc
cargo xtask install-test [--program FILE]                        install the last commit with `cargo install --git`, and use it in a browser
cargo xtask clients [NAME... | --all]                            test stock clients' features, and run them through broker faults
cargo xtask clients [NAME...] --kafka | --bootstrap HOST:PORT    test their features against a real broker, or yours
cargo xtask clients --failures | --speed | --franz-tests         test rebalances and data loss; measure them; run franz-go's own tests
cargo xtask clients --verdicts [--all]                           compare reports with an independent checker in random runs
cargo xtask clients --security                                   connect with TLS and SASL, and be refused with wrong credentials
cargo xtask clients --page                                       break the cluster on its page under two of them, and measure the page
cargo xtask examples [NAME... | --all] [--passes N]              let `explore` find the bugs in examples/, and nothing in their mended forms
cargo xtask mutants [NAME...]                                    remove one replication rule at a time, and check that the search finds data loss
cargo xtask docs                                                 build the documentation in dist/docs, after `dist`
cargo xtask shot [--out FOLDER]                                  take screenshots of the lab in dist/ in every size, language and theme
cargo xtask pictures                                             record the README's animation and the preview images
cargo xtask bench-page                                           measure the page's frames with many messages in flight
cargo xtask record FILE...                                       run scenarios or conversations on real Kafka, and write its answers into them
cargo xtask record --random REQUESTS [SEED]                      send random requests to real Kafka and to the server, and print the differences
";

/// A command's arguments: flags, and options with their values.
struct Arguments {
    flags: Vec<String>,
    values: Vec<(String, String)>,
}

impl Arguments {
    fn read(given: &[String], flags: &[&str], options: &[&str]) -> Result<Arguments, String> {
        let mut found = Arguments { flags: Vec::new(), values: Vec::new() };
        let mut given = given.iter();
        while let Some(word) = given.next() {
            if flags.contains(&word.as_str()) {
                found.flags.push(word.clone());
            } else if options.contains(&word.as_str()) {
                let value = given.next().ok_or_else(|| format!("found nothing after {word}, expected its value"))?;
                found.values.push((word.clone(), value.clone()));
            } else {
                return Err(format!("found {word:?}, expected one of:\n{USAGE}"));
            }
        }
        Ok(found)
    }

    fn has(&self, flag: &str) -> bool {
        self.flags.iter().any(|f| f == flag)
    }

    fn value(&self, option: &str) -> Option<&str> {
        self.values.iter().rev().find(|(name, _)| name == option).map(|(_, value)| value.as_str())
    }
}

#[cfg(feature = "record")]
fn record(files: &[String]) -> Result<(), String> {
    record::run(files)
}

/// Reruns xtask with the `record` feature. The feature is off by default because it needs the library, which is slow to compile.
#[cfg(not(feature = "record"))]
fn record(files: &[String]) -> Result<(), String> {
    let arguments = ["run", "--package", "xtask", "--features", "record", "--", "record"];
    let status = build::cargo().args(arguments).args(files).status().map_err(|e| format!("cargo: {e}"))?;
    if status.success() { Ok(()) } else { Err("the recorder failed".into()) }
}

fn run(given: &[String]) -> Result<(), String> {
    let Some((command, rest)) = given.split_first() else { return Err(format!("found no command, expected one of:\n{USAGE}")) };
    match command.as_str() {
        // Each rebuild runs wasm-bindgen, which takes 15 s in an unoptimised xtask. Optimising xtask pays off only for repeated builds.
        "serve" if cfg!(debug_assertions) && rest.iter().any(|word| word == "--watch") => {
            let arguments = ["run", "--package", "xtask", "--profile", build::QUICK_PROFILE, "--"];
            build::run_command("optimising xtask for repeated builds", build::cargo().args(arguments).args(given))
        }
        "serve" => {
            let (rest, more) = rest.split_at(rest.iter().position(|word| word == "--").unwrap_or(rest.len()));
            let given = Arguments::read(rest, &["--no-open", "--watch", "--release", "--kafka"], &["--port"])?;
            let port = given.value("--port").unwrap_or("8080");
            let port = port.parse().map_err(|_| format!("found {port:?} after --port, expected a number up to 65535"))?;
            let options = serve::ServeOptions {
                port,
                open_browser: !given.has("--no-open"),
                watch: given.has("--watch"),
                is_release: given.has("--release"),
            };
            if given.has("--kafka") {
                serve::serve_with_cluster(&options, more.get(1..).unwrap_or_default())
            } else {
                serve::serve_without_cluster(&options)
            }
        }
        "site" => {
            let given = Arguments::read(rest, &["--release"], &["--out"])?;
            let profile = if given.has("--release") { build::SITE_PROFILE } else { build::QUICK_PROFILE };
            build::build_site(&given.value("--out").map_or_else(build::quick_site_dir, Into::into), profile, build::DEV_PROFILE)
        }
        "dist" => {
            let given = Arguments::read(rest, &["--page"], &[])?;
            build::build_dist()?;
            if !given.has("--page") {
                let program = build::build_binary_with_page(&build::root().join("dist"), "release", None)?;
                println!("{} has the page inside", program.display());
            }
            Ok(())
        }
        "test" => test::run(&Arguments::read(rest, &["--native", "--long"], &[])?),
        "lint" => test::lint(&Arguments::read(rest, &["--scripts", "--long"], &[])?),
        "install-test" => install::run(Arguments::read(rest, &[], &["--program"])?.value("--program")),
        "clients" => clients::run(rest),
        "examples" => clients::examples::run(rest),
        "package" => package::run(rest),
        "mutants" => mutants::run(rest),
        "record" => record(rest),
        "docs" => Arguments::read(rest, &[], &[]).and_then(|_| docs::run()),
        "pictures" => Arguments::read(rest, &[], &[]).and_then(|_| pictures::run()),
        "bench-page" => Arguments::read(rest, &[], &[]).and_then(|_| shot::bench_page()),
        "shot" => {
            let given = Arguments::read(rest, &[], &["--out"])?;
            let default = build::root().join("target/shots");
            shot::run(given.value("--out").map_or(default.as_path(), Path::new))
        }
        _ => Err(format!("found {command:?}, expected one of:\n{USAGE}")),
    }
}

fn main() -> ExitCode {
    let given: Vec<String> = std::env::args().skip(1).collect();
    match run(&given) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("xtask: {why}");
            ExitCode::FAILURE
        }
    }
}

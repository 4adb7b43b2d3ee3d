//! The front page. The native program writes the static pages of all stories; in a browser, the same components play their figures.

mod figure;
#[cfg(target_arch = "wasm32")]
#[allow(dead_code)] // the lab uses the rest
#[path = "../../../src/app/browser/frames.rs"]
mod frames;
#[cfg(target_arch = "wasm32")]
mod live;
#[cfg(not(target_arch = "wasm32"))]
mod pages;

/// `front_start.js` calls [`live::mount`] for each figure.
#[cfg(target_arch = "wasm32")]
fn main() {}

#[cfg(not(target_arch = "wasm32"))]
fn main() -> std::process::ExitCode {
    let folders: Vec<std::path::PathBuf> = std::env::args_os().skip(1).map(Into::into).collect();
    let result = match &folders[..] {
        [stories, site] => pages::write_pages(stories, site),
        _ => Err("expected two folders: the stories, and the site to write their pages into; `cargo xtask serve` does that".into()),
    };
    result.map_or_else(
        |why| {
            eprintln!("{why}");
            std::process::ExitCode::FAILURE
        },
        |()| std::process::ExitCode::SUCCESS,
    )
}

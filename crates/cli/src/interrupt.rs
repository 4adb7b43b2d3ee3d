//! The Ctrl-C flag of the commands that print their results so far when they are interrupted.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

/// The exit code that shells report for a process that Ctrl-C has ended.
const EXIT_INTERRUPTED: i32 = 130;

static IS_INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// From now on, Ctrl-C stops the work as its deadline does, so that the results so far are printed. A second Ctrl-C ends the process.
pub(crate) fn stop_on_interrupt() -> io::Result<()> {
    let on_interrupt = || {
        if IS_INTERRUPTED.swap(true, Ordering::Relaxed) {
            std::process::exit(EXIT_INTERRUPTED);
        }
    };
    ctrlc::set_handler(on_interrupt).map_err(io::Error::other)
}

pub(crate) fn is_interrupted() -> bool {
    IS_INTERRUPTED.load(Ordering::Relaxed)
}

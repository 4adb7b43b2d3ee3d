//! Ends the processes of a run, and removes its temporary folder, even if the server itself is killed.

use super::system::{self, Pid, ProcessTree, Signal};
use crate::EXIT_SUCCESS;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use std::{env, fs, io, thread};

/// A process can start another one while it is being killed, so the search is repeated.
const MAX_KILL_ROUNDS: usize = 50;

/// Kills the processes that have `marker` in their environment, those that `roots` returns, and all their descendants.
pub(super) fn kill_all(marker: &str, roots: impl Fn() -> Vec<Pid>) {
    for _ in 0..MAX_KILL_ROUNDS {
        let (marked, tree, roots) = (system::with_variable(marker), ProcessTree::read(), roots());
        let left = tree.family(marked.into_iter().chain(roots.iter().copied()));
        left.iter().chain(&roots).for_each(|pid| system::send(*pid, Signal::Kill));
        if left.is_empty() {
            return;
        }
        thread::sleep(Duration::from_millis(10));
    }
}

/// A second process of this program, which cleans up if the server ends without dropping this value.
pub(super) struct Watchdog(Child);

impl Watchdog {
    pub(super) fn start(marker: &str, folder: Option<&Path>) -> io::Result<Watchdog> {
        let mut command = Command::new(env::current_exe()?);
        command.args(["watchdog", marker]).args(folder).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        // A timeout often kills the server's whole process group.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        command.spawn().map(Watchdog)
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

#[derive(clap::Args)]
pub(crate) struct WatchdogArgs {
    marker: String,
    folder: Option<PathBuf>,
}

impl WatchdogArgs {
    pub(crate) fn run(&self) -> io::Result<u8> {
        // The system closes the pipe when the server ends, however it ends.
        io::copy(&mut io::stdin(), &mut io::sink())?;
        kill_all(&self.marker, Vec::new);
        self.folder.iter().try_for_each(fs::remove_dir_all).map(|()| EXIT_SUCCESS)
    }
}

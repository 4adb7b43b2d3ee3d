//! Reads processes and their sockets from Linux's `/proc`, and sends signals. On other systems, no process is found.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{BufRead, BufReader};

/// A socket in the state TIME_WAIT has no inode.
const CLOSED_SOCKET: &str = "socket:[0]";

pub(super) type Pid = u32;
/// A client's end of a TCP connection: its own port and the broker's port.
pub(super) type Socket = (u16, u16);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::serve) enum Signal {
    Kill,
    Terminate,
    Pause,
    Resume,
}

/// Sends a signal. A process that has already exited is no error.
#[cfg(unix)]
pub(super) fn send(pid: Pid, signal: Signal) {
    use nix::sys::signal::{SIGCONT, SIGKILL, SIGSTOP, SIGTERM, kill};
    let signal = match signal {
        Signal::Kill => SIGKILL,
        Signal::Terminate => SIGTERM,
        Signal::Pause => SIGSTOP,
        Signal::Resume => SIGCONT,
    };
    _ = kill(nix::unistd::Pid::from_raw(pid.cast_signed()), signal);
}

/// Only the test command is known here, and it is only ever killed.
#[cfg(not(unix))]
pub(super) fn send(pid: Pid, _: Signal) {
    _ = std::process::Command::new("taskkill").args(["/F", "/T", "/PID", &pid.to_string()]).output();
}

/// The parent of every running process.
pub(super) struct ProcessTree(BTreeMap<Pid, Pid>);

impl ProcessTree {
    pub(super) fn read() -> ProcessTree {
        let with_parent = |entry: fs::DirEntry| {
            let pid = entry.file_name().to_str()?.parse().ok()?;
            // The format is `pid (name) state parent …`, and the name may contain anything. A zombie has already exited.
            let stat = String::from_utf8_lossy(&fs::read(entry.path().join("stat")).ok()?).into_owned();
            let mut fields = stat.rsplit_once(") ")?.1.split(' ');
            fields.next().filter(|state| *state != "Z")?;
            Some((pid, fields.next()?.parse().ok()?))
        };
        ProcessTree(fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(with_parent).collect())
    }

    /// The running processes among `roots`, and all their descendants.
    pub(super) fn family(&self, roots: impl IntoIterator<Item = Pid>) -> BTreeSet<Pid> {
        let mut family = BTreeSet::new();
        let mut open: Vec<Pid> = roots.into_iter().filter(|pid| self.0.contains_key(pid)).collect();
        while let Some(pid) = open.pop() {
            if family.insert(pid) {
                open.extend(self.0.iter().filter(|(_, parent)| **parent == pid).map(|(child, _)| child));
            }
        }
        family
    }

    /// The processes that were started with this `NAME=value` in their environment.
    pub(super) fn with_variable(&self, variable: &str) -> impl Iterator<Item = Pid> {
        let has_it = move |all: Vec<u8>| all.split(|byte| *byte == 0).any(|one| one == variable.as_bytes());
        self.0.keys().copied().filter(move |pid| fs::read(format!("/proc/{pid}/environ")).is_ok_and(has_it))
    }
}

/// Those of `candidates` that have one of these sockets open.
pub(super) fn owners(candidates: &BTreeSet<Pid>, sockets: &[Socket]) -> BTreeSet<Pid> {
    if candidates.is_empty() {
        return BTreeSet::new();
    }
    let link_of = |line: &str| {
        // The format is `slot local:port remote:port state … inode …`, with the ports in hexadecimal.
        let fields: Vec<&str> = line.split_whitespace().collect();
        let port = |at: usize| u16::from_str_radix(fields.get(at)?.rsplit_once(':')?.1, 16).ok();
        sockets.contains(&(port(1)?, port(2)?)).then_some(format!("socket:[{}]", fields.get(9)?))
    };
    // Java connects to IPv4 addresses with IPv6 sockets. The tables are slow to read, so reading stops when all sockets are found.
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"].into_iter().filter_map(|table| File::open(table).ok());
    let lines = tables.flat_map(|table| BufReader::new(table).lines().map_while(Result::ok));
    let links: Vec<String> = lines.filter_map(|line| link_of(&line)).filter(|link| link != CLOSED_SOCKET).take(sockets.len()).collect();
    let is_owner = |pid: &Pid| {
        let mut open = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
        open.any(|file| fs::read_link(file.path()).is_ok_and(|link| links.iter().any(|wanted| link.as_os_str() == &**wanted)))
    };
    candidates.iter().copied().filter(is_owner).collect()
}

/// The program and arguments of a running process.
pub(super) fn command_line(pid: Pid) -> Option<Vec<u8>> {
    fs::read(format!("/proc/{pid}/cmdline")).ok().filter(|line| !line.is_empty())
}

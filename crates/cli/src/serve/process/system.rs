//! Lists processes, finds the owners of sockets in Linux's `/proc`, and sends signals.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use sysinfo::{Process, ProcessRefreshKind, ProcessStatus, ProcessesToUpdate, System, UpdateKind};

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

/// Here, processes are only ever killed, at the end of a run.
#[cfg(not(unix))]
pub(super) fn send(pid: Pid, _: Signal) {
    _ = std::process::Command::new("taskkill").args(["/F", "/T", "/PID", &pid.to_string()]).output();
}

/// Lists the running processes, with these details. A zombie has already exited.
fn with_processes<T>(details: ProcessRefreshKind, read: impl FnOnce(BTreeMap<Pid, &Process>) -> T) -> T {
    let mut system = System::new();
    system.refresh_processes_specifics(ProcessesToUpdate::All, true, details.without_tasks());
    let running = system.processes().values().filter(|process| process.status() != ProcessStatus::Zombie);
    read(running.map(|process| (process.pid().as_u32(), process)).collect())
}

/// The processes that were started with this `NAME=value` in their environment.
pub(super) fn with_variable(variable: &str) -> Vec<Pid> {
    with_processes(ProcessRefreshKind::nothing().with_environ(UpdateKind::Always), |all| {
        all.into_iter().filter(|(_, process)| process.environ().iter().any(|one| one == variable)).map(|(pid, _)| pid).collect()
    })
}

/// The parent of every running process.
pub(super) struct ProcessTree(BTreeMap<Pid, Option<Pid>>);

impl ProcessTree {
    pub(super) fn read() -> ProcessTree {
        with_processes(ProcessRefreshKind::nothing(), |all| {
            // On Windows, an orphan keeps the id of its parent, which a later process can get.
            let parent = |child: &Process| {
                let id = child.parent()?.as_u32();
                (all.get(&id)?.start_time() <= child.start_time()).then_some(id)
            };
            ProcessTree(all.iter().map(|(pid, process)| (*pid, parent(process))).collect())
        })
    }

    /// The running processes among `roots`, and all their descendants.
    pub(super) fn family(&self, roots: impl IntoIterator<Item = Pid>) -> BTreeSet<Pid> {
        let mut family = BTreeSet::new();
        let mut open: Vec<Pid> = roots.into_iter().filter(|pid| self.0.contains_key(pid)).collect();
        while let Some(pid) = open.pop() {
            if family.insert(pid) {
                open.extend(self.0.iter().filter(|(_, parent)| **parent == Some(pid)).map(|(child, _)| child));
            }
        }
        family
    }
}

/// Whether this system shows which process has a socket open. A fault of a client reaches its process only then.
pub(in crate::serve) fn shows_socket_owners() -> bool {
    fs::exists("/proc/net/tcp").unwrap_or(false)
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

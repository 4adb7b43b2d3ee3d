//! Runs the user's test and application, sends the application its faults as signals, and leaves no process behind.
//!
//! Programs come only from the command line. A fault reaches a process only if that process owns a connection of the client, and either
//! belongs to the `--app` or was started by the test. A wrapper such as `mvn` also starts the test itself as a child, so the only process
//! that has connected so far counts as the test. A runner with a process for each test file shows only afterwards: what connects next is
//! another program, and not the same one again.

mod cleanup;
mod system;

use cleanup::Watchdog;
pub(crate) use cleanup::WatchdogArgs;
use kafka_playground::kafka::fact::Fact;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::path::PathBuf;
use std::process::{self, ExitStatus};
use std::rc::Rc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use system::{Pid, ProcessTree, Socket};
pub(super) use system::{Signal, shows_socket_owners};
use tokio::process::{Child, Command};
use tokio::runtime::Handle;
use tokio::task::AbortHandle;

/// The environment variable that marks all processes of a run, so that those whose parent has exited are still found.
const RUN_VARIABLE: &str = "PLAYGROUND_RUN";
const RESTART_DELAY: Duration = Duration::from_millis(200);
/// Finding the owner of a connection is slow, and a test can open thousands.
const MAX_OWNER_LOOKUPS: usize = 100;

/// The programs of a test run.
#[derive(Clone)]
pub(crate) struct ProcessOptions {
    pub(crate) test: Vec<String>,
    pub(crate) app: Option<Vec<String>>,
    /// If set, the output goes to `output.txt` in this folder, and its subfolder `tmp` is the programs' temporary folder.
    pub(crate) folder: Option<PathBuf>,
}

/// Splits the value of `--app` into words, as a shell would.
pub(crate) fn parse_app(text: &str) -> Result<Vec<String>, String> {
    split_words(text, cfg!(windows))
        .filter(|words| !words.is_empty())
        .ok_or_else(|| "expected a command, such as \"python app.py\"".to_owned())
}

/// In Windows, a backslash separates the parts of a path, and escapes nothing. NUL stands in for it, because no argument contains NUL.
fn split_words(text: &str, is_windows: bool) -> Option<Vec<String>> {
    let words = shlex::split(&if is_windows { text.replace('\\', "\0") } else { text.to_owned() })?;
    Some(words.iter().map(|word| word.replace('\0', "\\")).collect())
}

impl Signal {
    /// The signal that a fact about an external client stands for.
    pub(super) fn of(fact: &Fact) -> Option<Signal> {
        match fact {
            Fact::Killed => Some(Signal::Kill),
            Fact::StopRequested => Some(Signal::Terminate),
            Fact::Paused => Some(Signal::Pause),
            Fact::Resumed => Some(Signal::Resume),
            _ => None,
        }
    }
}

#[derive(Default)]
struct Shared {
    /// The running test command and application.
    test: Option<Pid>,
    app: Option<Pid>,
    /// Whether the application must be restarted even if it exits successfully.
    is_app_stopping: bool,
    was_app_restarted: bool,
    /// Whether the application has exited with code 0 by itself. It is then not restarted.
    has_app_finished: bool,
    /// The application's latest exit code other than 0.
    app_failure: Option<i32>,
    /// The client ids with which the application's processes were seen to connect.
    app_clients: BTreeSet<String>,
    /// The number of connections whose owner has been looked up.
    owner_lookups: usize,
    /// The number of those that are not known to be the test's. Some may come from the application's container.
    unexplained_connections: usize,
    is_over: bool,
    /// The first two processes that have connected to the cluster.
    connected: BTreeSet<Pid>,
    /// The command line of a process that a fault has ended and that may have been a test, until a process with that line connects.
    ended_command: Option<Vec<u8>>,
    /// Whether a process with another command line has connected since then.
    has_other_program_connected: bool,
}

impl Shared {
    fn needs_owner_of(&self, client: &str) -> bool {
        self.app_clients.is_empty() || (!self.app_clients.contains(client) && self.owner_lookups < MAX_OWNER_LOOKUPS)
    }
}

fn lock(shared: &Mutex<Shared>) -> MutexGuard<'_, Shared> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The processes of one run. They are killed when this is dropped.
pub(super) struct Processes {
    marker: String,
    has_app: bool,
    shared: Arc<Mutex<Shared>>,
    runtime: Handle,
    supervisor: Option<AbortHandle>,
    paused: BTreeMap<Rc<str>, BTreeSet<Pid>>,
    queued_signals: Vec<(Pid, Signal)>,
    /// `None` if the program can't start itself, as in a root folder without `/proc`.
    _watchdog: Option<Watchdog>,
}

impl Processes {
    /// Starts the application, if there is one, and then the test. Must be called inside a runtime.
    pub(super) fn start(
        options: &ProcessOptions,
        mut variables: Vec<(&'static str, String)>,
        on_exit: impl FnOnce(Option<ExitStatus>) + Send + 'static,
    ) -> io::Result<Processes> {
        static RUNS: AtomicU64 = AtomicU64::new(0);
        let run = format!("{}-{}", process::id(), RUNS.fetch_add(1, Ordering::Relaxed));
        let (marker, shared) = (format!("{RUN_VARIABLE}={run}"), Arc::<Mutex<Shared>>::default());
        let has_app = options.app.is_some();
        let mut processes = Processes {
            _watchdog: Watchdog::start(&marker, options.folder.as_deref()).ok(),
            marker,
            has_app,
            shared: shared.clone(),
            runtime: Handle::current(),
            supervisor: None,
            paused: BTreeMap::new(),
            queued_signals: Vec::new(),
        };
        variables.push((RUN_VARIABLE, run));
        if let Some(app) = &options.app {
            let mut command = command(app, options, &variables)?;
            command.stdin(process::Stdio::null());
            let child = spawn(&mut command)?;
            lock(&shared).app = child.id();
            processes.supervisor = Some(tokio::spawn(supervise(child, command, shared.clone(), options.folder.is_none())).abort_handle());
        }
        let mut test = spawn(&mut command(&options.test, options, &variables)?)?;
        lock(&shared).test = test.id();
        tokio::spawn(async move {
            let status = test.wait().await;
            lock(&shared).test = None;
            on_exit(status.ok());
        });
        Ok(processes)
    }

    /// Notes which process has opened a connection.
    pub(super) fn on_connection(&self, client: &str, socket: Socket) {
        if self.has_app && lock(&self.shared).needs_owner_of(client) {
            let (shared, client) = (self.shared.clone(), client.to_owned());
            lock(&shared).owner_lookups += 1;
            lock(&shared).unexplained_connections += 1;
            self.runtime.spawn_blocking(move || {
                let (tree, app) = (ProcessTree::read(), lock(&shared).app);
                let test = lock(&shared).test;
                let is_owner = |root| !system::owners(&tree.family(root), &[socket]).is_empty();
                if is_owner(app) {
                    lock(&shared).app_clients.insert(client);
                } else if is_owner(test) {
                    lock(&shared).unexplained_connections -= 1;
                }
            });
        }
        if lock(&self.shared).ended_command.is_some() && lock(&self.shared).owner_lookups < MAX_OWNER_LOOKUPS {
            let shared = self.shared.clone();
            lock(&shared).owner_lookups += 1;
            self.runtime.spawn_blocking(move || {
                let test = lock(&shared).test;
                for command in system::owners(&ProcessTree::read().family(test), &[socket]).into_iter().filter_map(system::command_line) {
                    let mut shared = lock(&shared);
                    shared.has_other_program_connected |= shared.ended_command.take_if(|ended| *ended == command).is_none();
                }
            });
        }
        if lock(&self.shared).connected.len() < 2 {
            let shared = self.shared.clone();
            self.runtime.spawn_blocking(move || {
                let test = lock(&shared).test;
                let family = ProcessTree::read().family(test);
                let owners = if family.len() > 1 { system::owners(&family, &[socket]) } else { family };
                lock(&shared).connected.extend(owners);
            });
        }
    }

    /// Queues a signal for the application that owns these sockets of a client. Returns whether there is such a process.
    /// A process can have several clients, and must still exist when the next one is looked up.
    pub(super) fn queue_signal(&mut self, client: &Rc<str>, sockets: &[Socket], signal: Signal) -> bool {
        let targets = if signal == Signal::Resume { self.paused.remove(client).unwrap_or_default() } else { self.targets(sockets, signal) };
        for pid in &targets {
            // Some applications exit at once on a second SIGTERM.
            if self.queued_signals.iter().rfind(|(other, _)| other == pid) != Some(&(*pid, signal)) {
                self.queued_signals.push((*pid, signal));
            }
        }
        if signal == Signal::Pause {
            self.paused.entry(client.clone()).or_default().extend(&targets);
        }
        !targets.is_empty()
    }

    pub(super) fn send_queued_signals(&mut self) {
        self.queued_signals.drain(..).for_each(|(pid, signal)| system::send(pid, signal));
    }

    pub(super) fn was_app_restarted(&self) -> bool {
        lock(&self.shared).was_app_restarted
    }

    /// Whether a fault has ended a process that was then followed by other programs only, as one test file is by the next.
    pub(super) fn may_have_ended_test(&self) -> bool {
        let shared = lock(&self.shared);
        shared.ended_command.is_some() && shared.has_other_program_connected
    }

    pub(super) fn app_clients(&self) -> BTreeSet<String> {
        lock(&self.shared).app_clients.clone()
    }

    pub(super) fn has_app_finished(&self) -> bool {
        lock(&self.shared).has_app_finished
    }

    /// Describes an application that took no part in the run. Only Linux shows who owns a connection.
    pub(super) fn failed_app_start(&self) -> Option<String> {
        let shared = lock(&self.shared);
        if !self.has_app || !shared.app_clients.is_empty() || !shows_socket_owners() {
            return None;
        }
        match shared.app_failure {
            Some(code) => Some(format!("The application exited with code {code}, and was never seen to connect to the cluster")),
            None => (shared.unexplained_connections == 0).then(|| "The application never connected to the cluster".to_owned()),
        }
    }

    /// Whether the test or one of its children owns these sockets.
    pub(super) fn is_owned_by_test(&self, sockets: &[Socket]) -> bool {
        let test = lock(&self.shared).test;
        !system::owners(&ProcessTree::read().family(test), sockets).is_empty()
    }

    fn targets(&self, sockets: &[Socket], signal: Signal) -> BTreeSet<Pid> {
        let (tree, mut shared) = (ProcessTree::read(), lock(&self.shared));
        let app = tree.family(shared.app);
        if !system::owners(&app, sockets).is_empty() {
            shared.is_app_stopping |= signal == Signal::Terminate;
            return app;
        }
        let is_application = |pid: &Pid| {
            let own = tree.family([*pid]);
            Some(*pid) != shared.test && shared.connected.iter().any(|other| !own.contains(other))
        };
        let owners = BTreeSet::from_iter(system::owners(&tree.family(shared.test), sockets).into_iter().filter(is_application));
        let is_started_by_client = |pid: &&Pid| tree.family(shared.connected.difference(&owners).copied()).contains(pid);
        if let Some(pid) = owners.iter().find(|pid| signal != Signal::Pause && !is_started_by_client(pid)) {
            (shared.ended_command, shared.has_other_program_connected) = (system::command_line(*pid), false);
        }
        // Workers crash with the application, as they do in a container. After SIGTERM, it is up to the application to end them.
        if signal == Signal::Terminate { owners } else { tree.family(owners) }
    }

    /// Kills the test, the application, and every process that they have started.
    pub(super) fn kill_all(&mut self) {
        self.supervisor.take().iter().for_each(AbortHandle::abort);
        lock(&self.shared).is_over = true;
        cleanup::kill_all(&self.marker, || {
            let shared = lock(&self.shared);
            shared.test.into_iter().chain(shared.app).collect()
        });
    }
}

impl Drop for Processes {
    fn drop(&mut self) {
        self.kill_all();
    }
}

fn command(words: &[String], options: &ProcessOptions, variables: &[(&str, String)]) -> io::Result<Command> {
    let [program, arguments @ ..] = words else { return Err(io::Error::other("no command was given")) };
    // On Windows, `Command` finds only `.exe` files, but `mvn` and `npm` are `.cmd` files.
    let mut command = Command::new(which::which(program).unwrap_or_else(|_| program.into()));
    command.args(arguments).envs(variables.iter().cloned()).kill_on_drop(true);
    if let Some(folder) = &options.folder {
        let (temporary, output) = (folder.join("tmp"), File::options().create(true).append(true).open(folder.join("output.txt"))?);
        fs::create_dir_all(&temporary)?;
        command.envs(["TMPDIR", "TMP", "TEMP"].map(|name| (name, &temporary)));
        command.stdin(process::Stdio::null()).stdout(output.try_clone()?).stderr(output);
    }
    Ok(command)
}

fn spawn(command: &mut Command) -> io::Result<Child> {
    command.spawn().map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", command.as_std().get_program().display())))
}

/// Restarts the application whenever it has failed or was stopped, as a service manager would.
async fn supervise(mut child: Child, mut command: Command, shared: Arc<Mutex<Shared>>, reports_failures: bool) {
    loop {
        let code = child.wait().await.ok().and_then(|status| status.code());
        let has_finished = code == Some(0);
        if let Some(code) = code.filter(|_| !has_finished) {
            lock(&shared).app_failure = Some(code);
            if reports_failures {
                eprintln!("The application exited with code {code}, and is started again.");
            }
        }
        lock(&shared).app = None;
        if !std::mem::take(&mut lock(&shared).is_app_stopping) && has_finished {
            lock(&shared).has_app_finished = true;
            return;
        }
        tokio::time::sleep(RESTART_DELAY).await;
        // The lock keeps `kill_all` from missing a process that starts at the same time.
        let mut shared = lock(&shared);
        let Some(next) = (!shared.is_over).then(|| spawn(&mut command).inspect_err(|error| eprintln!("{error}")).ok()).flatten() else {
            return;
        };
        (shared.app, shared.was_app_restarted, child) = (next.id(), true, next);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_windows_path_keeps_its_backslashes() {
        // Why: `--app "python src\app.py"` started `python srcapp.py`.
        let words = split_words(r#""C:\Program Files\java" -jar target\app.jar '\\host\share'"#, true);
        assert_eq!(words.expect("words"), [r"C:\Program Files\java", "-jar", r"target\app.jar", r"\\host\share"]);
        assert_eq!(split_words(r"python my\ app.py", false).expect("words"), ["python", "my app.py"]);
    }
}

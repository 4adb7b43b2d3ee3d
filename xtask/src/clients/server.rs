//! Starts the clusters that clients are tested against: the simulated cluster, and others for comparison.

use super::languages::{go_command, install_dir};
use crate::{build, needs};
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::{Duration, Instant};

#[derive(Clone, Copy, PartialEq)]
pub(super) enum ClusterKind {
    Playground,
    /// One real broker.
    Kafka,
    /// kfake, franz-go's in-memory test cluster.
    Kfake,
}

/// A running cluster process. It is killed on drop.
pub(super) struct ClusterProcess {
    program: PathBuf,
    process: Child,
    said: Receiver<String>,
    pub(super) bootstrap: String,
    /// How long the cluster took to start.
    pub(super) startup_time: Duration,
}

impl Drop for ClusterProcess {
    fn drop(&mut self) {
        _ = self.process.kill();
        _ = self.process.wait();
    }
}

/// Returns a channel that receives each line of the process's standard output.
pub(super) fn stdout_lines(process: &mut Child) -> Receiver<String> {
    let (send, lines) = channel();
    if let Some(out) = process.stdout.take() {
        thread::spawn(move || BufReader::new(out).lines().map_while(Result::ok).try_for_each(|line| send.send(line)));
    }
    lines
}

impl ClusterProcess {
    pub(super) fn start(cluster: ClusterKind) -> Result<ClusterProcess, String> {
        match cluster {
            ClusterKind::Playground => ClusterProcess::start_simulated(build::TEST_PROFILE, &[]),
            ClusterKind::Kfake => ClusterProcess::spawn_and_read_address(&mut go_command("kfake")?),
            ClusterKind::Kafka => ClusterProcess::kafka(),
        }
    }

    /// Compiles the simulated cluster with a Cargo profile, and starts it with the extra arguments.
    pub(super) fn start_simulated(profile: &str, arguments: &[&str]) -> Result<ClusterProcess, String> {
        build::run_command(
            "compiling the server",
            Command::new("cargo").args(["build", "--bin", "kafka-playground", "--profile", profile]),
        )?;
        let folder = build::profile_dir(profile);
        let mut playground = Command::new(build::target_dir().join(folder).join("kafka-playground"));
        ClusterProcess::spawn_and_read_address(playground.args(["serve", "--port", "0", "--page", "0"]).args(arguments))
    }

    /// Builds the binary with the page embedded, and starts it with a scenario. Returns the process and the page's URL.
    pub(super) fn start_with_page(scenario: &Path) -> Result<(ClusterProcess, String), String> {
        build::build_site(&build::quick_site_dir(), build::QUICK_PROFILE, build::TEST_PROFILE)?;
        let program = build::build_binary_with_page(&build::quick_site_dir(), build::TEST_PROFILE)?;
        let server =
            ClusterProcess::spawn_and_read_address(Command::new(program).args(["serve", "--port", "0", "--page", "0"]).arg(scenario))?;
        let said = server.said.recv_timeout(Duration::from_secs(10)).unwrap_or_default();
        let page = said.strip_prefix("page=").ok_or_else(|| format!("found {said:?}, expected page=…"))?;
        Ok((server, page.to_string()))
    }

    fn spawn_and_read_address(command: &mut Command) -> Result<ClusterProcess, String> {
        let start = Instant::now();
        // The simulated cluster takes commands from its standard input.
        let process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut process = process.map_err(|e| format!("{:?}: {e}", command.get_program()))?;
        let program = command.get_program().into();
        let mut server =
            ClusterProcess { program, said: stdout_lines(&mut process), process, bootstrap: String::new(), startup_time: Duration::ZERO };
        while let Ok(line) = server.said.recv_timeout(Duration::from_secs(10)) {
            if let Some(address) = line.strip_prefix("bootstrap.servers=") {
                (server.bootstrap, server.startup_time) = (address.to_string(), start.elapsed());
                return Ok(server);
            }
        }
        Err(format!("{:?} did not print bootstrap.servers=… within 10 s", command.get_program()))
    }

    /// Sends a command to the simulated cluster.
    pub(super) fn send_command(&mut self, command: &str) -> Result<(), String> {
        let input = self.process.stdin.as_mut().ok_or("the server's stdin is not piped")?;
        writeln!(input, "{command}").map_err(|e| format!("sending {command:?} to the server: {e}"))
    }

    /// Sends a command to the simulated cluster, and returns the lines of its answer.
    pub(super) fn query(&mut self, command: &str) -> Result<Vec<String>, String> {
        let answer = |server: &ClusterProcess| std::iter::from_fn(|| server.said.recv_timeout(Duration::from_secs(1)).ok()).collect();
        let _: Vec<String> = answer(self);
        self.send_command(command)?;
        Ok(answer(self))
    }

    /// Stops the simulated cluster with SIGINT, so that it finishes its recording. Returns the binary's path.
    pub(super) fn stop(mut self) -> Result<PathBuf, String> {
        let id = self.process.id().to_string();
        Command::new("kill").args(["-INT", &id]).status().map_err(|e| format!("kill: {e}"))?;
        self.process.wait().map_err(|e| e.to_string())?;
        Ok(self.program.clone())
    }

    /// The process's resident memory, in MB.
    pub(super) fn memory_mb(&self) -> Result<u64, String> {
        let ps = Command::new("ps").args(["-o", "rss=", "-p", &self.process.id().to_string()]).output().map_err(|e| format!("ps: {e}"))?;
        let said = String::from_utf8_lossy(&ps.stdout);
        said.trim().parse::<u64>().map(|kilobytes| kilobytes / 1000).map_err(|e| format!("ps printed {said:?}: {e}"))
    }

    /// Starts one real Kafka node as both broker and controller, the way `bin/kafka-server-start.sh` does.
    fn kafka() -> Result<ClusterProcess, String> {
        let free_port = || TcpListener::bind("127.0.0.1:0").and_then(|listener| listener.local_addr()).map_err(|e| e.to_string());
        let (bootstrap, controller) = (free_port()?.to_string(), free_port()?.to_string());
        let data = install_dir().join("kafka");
        _ = fs::remove_dir_all(&data);
        fs::create_dir_all(&data).map_err(|e| format!("{}: {e}", data.display()))?;
        let properties = data.join("server.properties");
        let text = format!(
            "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@{controller}\ncontroller.listener.names=CONTROLLER\n\
             listeners=PLAINTEXT://{bootstrap},CONTROLLER://{controller}\nlog.dirs={}\n\
             offsets.topic.replication.factor=1\ntransaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\n\
             share.coordinator.state.topic.replication.factor=1\nshare.coordinator.state.topic.min.isr=1\n\
             group.initial.rebalance.delay.ms=0\n",
            data.join("data").display()
        );
        fs::write(&properties, text).map_err(|e| format!("{}: {e}", properties.display()))?;
        let classes = format!("{}/*", needs::ensure_kafka(needs::KAFKA_VERSION)?.display());
        let mut format = Command::new("java");
        format.args(["-cp", &classes, "kafka.tools.StorageTool", "format", "-t", "cGxheWdyb3VuZC1rYWZrYQ", "-c"]).arg(&properties);
        build::run_command("formatting the disk of a real broker", format.stdout(Stdio::null()))?;
        let log = File::create(data.join("broker.log")).map_err(|e| e.to_string())?;
        let mut java = Command::new("java");
        java.args(["-Xmx1G", "-Xms1G", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-cp", &classes, "kafka.Kafka"]).arg(&properties);
        let process = java.stdout(log).stderr(Stdio::null()).spawn().map_err(|e| format!("java: {e}"))?;
        let start = Instant::now();
        let mut server = ClusterProcess { program: "java".into(), process, said: channel().1, bootstrap, startup_time: Duration::ZERO };
        while TcpStream::connect(&server.bootstrap).is_err() {
            if start.elapsed() > Duration::from_secs(60) {
                return Err(format!("the broker did not listen within 60 s; see its log in {}", data.display()));
            }
            thread::sleep(Duration::from_millis(20));
        }
        server.startup_time = start.elapsed();
        Ok(server)
    }
}

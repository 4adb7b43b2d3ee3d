//! Starts the clusters that clients are tested against: the simulated cluster, and others for comparison.

use super::OUTPUT_TIMEOUT;
use super::languages::{go_command, install_dir};
use crate::{build, needs};
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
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
    /// The addresses of all brokers of a simulated cluster, for clients that connect while the first broker is down.
    pub(super) all_addresses: String,
    /// The address of a simulated cluster's page, which also takes commands.
    page_address: String,
    /// How long the cluster took to start.
    pub(super) startup_time: Duration,
}

impl Drop for ClusterProcess {
    fn drop(&mut self) {
        _ = self.process.kill();
        _ = self.process.wait();
    }
}

/// Sends commands to a simulated cluster over HTTP. Unlike the process, it can be shared between threads.
pub(super) struct Commands {
    address: String,
}

impl Commands {
    /// Runs a command, and returns its answer when it has finished.
    pub(super) fn run(&self, command: &str) -> Result<String, String> {
        let post = || -> std::io::Result<String> {
            let (mut stream, mut response) = (TcpStream::connect(&self.address)?, String::new());
            stream.set_read_timeout(Some(OUTPUT_TIMEOUT))?;
            let request = format!("POST /command HTTP/1.0\r\nHost: {}\r\nContent-Length: {}\r\n\r\n{command}", self.address, command.len());
            stream.write_all(request.as_bytes())?;
            stream.read_to_string(&mut response)?;
            Ok(response)
        };
        let response = post().map_err(|e| format!("sending `{command}` to the server: {e}"))?;
        match response.split_once("\r\n\r\n") {
            Some((head, answer)) if head.split(' ').nth(1) == Some("200") => Ok(answer.to_string()),
            _ => Err(format!("the server refused `{command}`: {response}")),
        }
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
    fn new(command: &mut Command) -> Result<ClusterProcess, String> {
        let mut process = command.spawn().map_err(|e| format!("{:?}: {e}", command.get_program()))?;
        let (program, said) = (command.get_program().into(), stdout_lines(&mut process));
        let [bootstrap, all_addresses, page_address] = Default::default();
        Ok(ClusterProcess { program, process, said, bootstrap, all_addresses, page_address, startup_time: Duration::ZERO })
    }

    pub(super) fn start(cluster: ClusterKind) -> Result<ClusterProcess, String> {
        match cluster {
            ClusterKind::Playground => ClusterProcess::start_simulated(build::TEST_PROFILE, &[]),
            ClusterKind::Kfake => ClusterProcess::spawn_and_read_address(&mut go_command("kfake")?),
            ClusterKind::Kafka => ClusterProcess::kafka(),
        }
    }

    /// Compiles the simulated cluster with a Cargo profile, and starts it with the extra arguments.
    pub(super) fn start_simulated(profile: &str, arguments: &[&str]) -> Result<ClusterProcess, String> {
        ClusterProcess::serve(&build::build_binary(profile)?, arguments)
    }

    /// Starts the simulated cluster with a scenario. `name` names the scenario's file.
    pub(super) fn start_scenario(name: &str, scenario: &str) -> Result<ClusterProcess, String> {
        let file = install_dir().join(format!("{name}.txt"));
        fs::create_dir_all(install_dir()).and_then(|()| fs::write(&file, scenario)).map_err(|e| format!("{}: {e}", file.display()))?;
        ClusterProcess::start_simulated(build::TEST_PROFILE, &[&file.display().to_string()])
    }

    /// Builds the binary with the page embedded, and starts it with a scenario. Returns the process and the page's URL.
    pub(super) fn start_with_page(scenario: &Path) -> Result<(ClusterProcess, String), String> {
        build::build_site(&build::quick_site_dir(), build::QUICK_PROFILE, build::TEST_PROFILE)?;
        let program = build::build_binary_with_page(&build::quick_site_dir(), build::TEST_PROFILE, None)?;
        let server = ClusterProcess::serve(&program, &[&scenario.display().to_string()])?;
        let page = format!("http://{}", server.page_address);
        Ok((server, page))
    }

    fn serve(program: &Path, arguments: &[&str]) -> Result<ClusterProcess, String> {
        let mut command = Command::new(program);
        let mut server = ClusterProcess::spawn_and_read_address(command.args(["serve", "--port", "0", "--page", "0"]).args(arguments))?;
        server.page_address = server.read_after("page=http://")?;
        server.all_addresses = server.read_after("the other addresses too: ")?;
        Ok(server)
    }

    fn spawn_and_read_address(command: &mut Command) -> Result<ClusterProcess, String> {
        let start = Instant::now();
        let mut server = ClusterProcess::new(command.stdin(Stdio::piped()).stdout(Stdio::piped()))?;
        (server.bootstrap, server.startup_time) = (server.read_after("bootstrap.servers=")?, start.elapsed());
        Ok(server)
    }

    /// Skips the process's output up to `marker`, and returns the rest of that line.
    fn read_after(&self, marker: &str) -> Result<String, String> {
        let mut lines = std::iter::from_fn(|| self.said.recv_timeout(OUTPUT_TIMEOUT).ok());
        let rest = lines.find_map(|line| line.split_once(marker).map(|(_, rest)| rest.to_string()));
        rest.ok_or_else(|| format!("{} did not print {marker:?} within {} s", self.program.display(), OUTPUT_TIMEOUT.as_secs()))
    }

    /// The handle that sends commands to the simulated cluster.
    pub(super) fn commands(&self) -> Commands {
        Commands { address: self.page_address.clone() }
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
        let start = Instant::now();
        let mut server = ClusterProcess::new(java.stdout(log).stderr(Stdio::null()))?;
        server.bootstrap = bootstrap;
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

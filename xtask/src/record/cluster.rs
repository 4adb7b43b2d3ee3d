//! A real Kafka cluster of local processes: brokers with a KRaft quorum or with ZooKeeper, and their clients.

use super::client::JavaClient;
use super::network::{NamespaceNetwork, run_for_output};
use super::{Paths, VERSION_3_9, terminal};
use crate::needs::{self, KAFKA_VERSION};
use kafka_lab::language::command::{self, Configs, Profile, TruncationProtocol};
use kafka_lab::terminal::names;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

/// An arbitrary cluster id: sixteen bytes in base64.
const CLUSTER_ID: &str = "cGxheWdyb3VuZC1rYWZrYQ";

/// The size of a tmpfs that stands for a disk without a limit.
const MAX_DISK_BYTES: i64 = 1 << 30;

/// Settings that reduce resource use on a small machine and don't affect the recorded answers.
const SMALL_MACHINE_SETTINGS: &[(&str, &str)] = &[
    ("num.network.threads", "2"),
    ("num.io.threads", "2"),
    ("log.cleaner.dedupe.buffer.size", "10485760"),
    ("offsets.topic.num.partitions", "5"),
    ("transaction.state.log.num.partitions", "5"),
    ("controlled.shutdown.retry.backoff.ms", "500"),
];

/// Converts configurations to a JSON object. Later values override earlier ones.
pub(crate) fn configs_to_json(configs: &Configs) -> Value {
    configs.iter().map(|(key, value)| (key.to_string(), json!(**value))).collect()
}

pub(crate) struct RealCluster<'a> {
    pub(super) paths: &'a Paths,
    /// The folder with the data, logs and configurations of this run's nodes.
    pub(super) folder: PathBuf,
    /// Whether the scenario has `$` lines. The nodes then write logs, and the brokers have a listener for the terminals' host.
    has_terminals: bool,
    /// Whether the scenario sets the size of a disk. Each node's disk is then a tmpfs.
    has_disk_sizes: bool,
    pub(crate) network: NamespaceNetwork,
    pub(crate) zk: bool,
    /// The voters, by their real ids: a combined node has the id of its broker.
    pub(crate) controllers: Vec<String>,
    asked: command::NewCluster,
    /// Whether a voter has lost its disk, after which the logs of the voters may have diverged.
    pub(crate) has_lost_voter_disk: bool,
    replication: usize,
    voters: String,
    pub(crate) nodes: BTreeMap<String, Child>,
    pub(crate) clients: BTreeMap<String, JavaClient>,
    admin: Option<JavaClient>,
    pub(crate) bootstrap: String,
}

impl<'a> RealCluster<'a> {
    /// Starts the nodes of a `cluster` command and waits until every broker is active.
    pub(crate) fn start(
        paths: &'a Paths,
        folder: &Path,
        asked: &command::NewCluster,
        has_terminals: bool,
        has_disk_sizes: bool,
    ) -> Result<RealCluster<'a>, String> {
        if folder.exists() {
            fs::remove_dir_all(folder).map_err(|e| format!("{}: {e}", folder.display()))?;
        }
        if !matches!(asked.profile, Profile::Kafka44 | Profile::Kafka39Kraft | Profile::Kafka39Zk) {
            return Err(format!("found profile={}, expected 4.4, 3.9-kraft or 3.9-zk", asked.profile));
        }
        if asked.elr.is_some() || asked.truncate != TruncationProtocol::default() {
            return Err("elr= and truncate= exist in the simulator only".to_string());
        }
        let zk = asked.profile.is_zookeeper();
        let names: Vec<String> = asked.broker_ids().iter().map(i32::to_string).collect();
        let mut cluster = RealCluster {
            folder: folder.to_path_buf(),
            has_terminals,
            has_disk_sizes,
            network: NamespaceNetwork::new()?,
            zk,
            controllers: asked.controller_ids().map(|id| asked.combined_broker(id).unwrap_or(id).to_string()).collect(),
            asked: asked.clone(),
            has_lost_voter_disk: false,
            replication: names.len(),
            voters: String::new(),
            nodes: BTreeMap::new(),
            clients: BTreeMap::new(),
            admin: None,
            bootstrap: String::new(),
            paths,
        };
        cluster.network.ensure_host("admin")?;
        if has_terminals {
            cluster.network.ensure_host(terminal::HOST)?;
        }
        let mut voters = Vec::new();
        for controller in &cluster.controllers {
            voters.push(format!("{controller}@{}:9093", cluster.network.ensure_host(controller)?));
        }
        cluster.voters = voters.join(",");
        if zk {
            cluster.prepare_zookeeper()?;
            cluster.launch("zk")?;
            sleep(Duration::from_secs(3));
        }
        for controller in cluster.controllers.clone().into_iter().filter(|controller| !names.contains(controller)) {
            cluster.prepare_node(&controller, None)?;
            cluster.launch(&controller)?;
        }
        let mut addresses = Vec::new();
        for (i, broker) in names.iter().enumerate() {
            cluster.prepare_node(broker, asked.rack(i).as_deref())?;
            addresses.push(format!("{}:9092", cluster.network.ensure_host(broker)?));
        }
        cluster.bootstrap = addresses.join(",");
        // With ZooKeeper, the first broker to register becomes the controller. Start the last broker first, so that it is always the
        // controller.
        for broker in names.iter().rev() {
            cluster.launch(broker)?;
            if zk && names.last() == Some(broker) {
                let asked = ["get /controller".to_string()];
                cluster.wait_until(60, |c| Ok(c.run_zookeeper_shell(&asked)?.contains(&format!("\"brokerid\":{broker}"))))?;
            }
        }
        cluster.wait_until(180, |c| Ok(c.broker_states()?.values().filter(|state| **state == "active").count() == names.len()))?;
        let config = json!({"bootstrap.servers": cluster.bootstrap, "request.timeout.ms": "15000", "default.api.timeout.ms": "30000"});
        cluster.admin = Some(JavaClient::start(cluster.client_process("admin")?, &json!({"role": "admin", "config": config}))?);
        Ok(cluster)
    }

    /// The Kafka version of the nodes.
    fn version(&self) -> &'static str {
        if self.asked.profile == Profile::Kafka44 { KAFKA_VERSION } else { VERSION_3_9 }
    }

    /// The id of the real node that runs a simulated broker or controller.
    pub(crate) fn real_id(&self, id: i32) -> i32 {
        self.asked.combined_broker(id).unwrap_or(id)
    }

    /// Whether a node is a controller and not a broker.
    pub(crate) fn is_dedicated_controller(&self, node: &str) -> bool {
        node.parse().is_ok_and(|id| self.asked.controller_ids().contains(&id))
    }

    pub(crate) fn data_dir(&self, node: &str) -> PathBuf {
        self.folder.join(node).join("data")
    }

    fn write(&self, node: &str, properties: &[(String, String)]) -> Result<(), String> {
        fs::create_dir_all(self.data_dir(node)).map_err(|e| format!("{}: {e}", self.folder.display()))?;
        let text: String = properties.iter().map(|(key, value)| format!("{key}={value}\n")).collect();
        let file = self.folder.join(node).join("server.properties");
        fs::write(&file, text).map_err(|e| format!("{}: {e}", file.display()))
    }

    fn prepare_zookeeper(&mut self) -> Result<(), String> {
        let address = self.network.ensure_host("zk")?;
        let data = self.data_dir("zk").display().to_string();
        let properties = [
            ("tickTime", "500"),
            ("minSessionTimeout", "1000"),
            ("dataDir", &data),
            ("clientPort", "2181"),
            ("clientPortAddress", &address),
            ("maxClientCnxns", "0"),
            ("admin.enableServer", "false"),
        ];
        self.write("zk", &properties.map(|(key, value)| (key.to_string(), value.to_string())))
    }

    /// Writes a node's configuration file and formats the node's disk. In the file, later lines override earlier ones.
    pub(crate) fn prepare_node(&mut self, node: &str, rack: Option<&str>) -> Result<(), String> {
        let address = self.network.ensure_host(node)?;
        let (broker, controller) = (format!("PLAINTEXT://{address}:9092"), format!("CONTROLLER://{address}:9093"));
        let (roles, listeners) = if self.is_dedicated_controller(node) {
            ("controller", controller)
        } else if self.controllers.iter().any(|voter| voter == node) {
            ("broker,controller", format!("{broker},{controller}"))
        } else {
            ("broker", broker)
        };
        let mut properties: Vec<(String, String)> =
            SMALL_MACHINE_SETTINGS.iter().map(|(key, value)| ((*key).to_string(), (*value).to_string())).collect();
        let mut set = |key: &str, value: String| properties.push((key.to_string(), value));
        let copies = |most: usize| self.replication.min(most).to_string();
        set("log.dirs", self.data_dir(node).display().to_string());
        set("offsets.topic.replication.factor", copies(3));
        set("transaction.state.log.replication.factor", copies(3));
        set("transaction.state.log.min.isr", copies(2));
        match node.parse::<i32>().ok().filter(|_| self.has_terminals && roles != "controller") {
            Some(id) => {
                self.network.publish_port(terminal::HOST, names::port(id), &format!("{address}:19092"))?;
                set("listeners", format!("{listeners},HOST://{address}:19092"));
                set("advertised.listeners", format!("PLAINTEXT://{address}:9092,HOST://{}", names::address(id)));
            }
            None => set("listeners", listeners),
        }
        set("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT".to_string());
        if self.zk {
            set("broker.id", node.to_string());
            set("zookeeper.connect", format!("{}:2181", self.network.ensure_host("zk")?));
        } else {
            set("node.id", node.to_string());
            set("process.roles", roles.to_string());
            set("controller.quorum.voters", self.voters.clone());
            set("controller.listener.names", "CONTROLLER".to_string());
        }
        if let Some(rack) = rack {
            set("broker.rack", rack.to_string());
        }
        properties.extend(self.asked.configs.iter().map(|(key, value)| (key.to_string(), value.to_string())));
        self.write(node, &properties)?;
        if self.has_disk_sizes {
            run_for_output(
                "mount",
                &["-t", "tmpfs", "-o", &format!("size={MAX_DISK_BYTES}"), "tmpfs", &self.data_dir(node).display().to_string()],
            )?;
        }
        if self.zk { Ok(()) } else { self.format(node) }
    }

    pub(crate) fn resize_disk(&self, node: &str, bytes: Option<i64>) -> Result<(), String> {
        let size = format!("remount,size={}", bytes.unwrap_or(MAX_DISK_BYTES));
        run_for_output("mount", &["-o", &size, &self.data_dir(node).display().to_string()]).map(drop)
    }

    /// Deletes the files of the segment that holds an offset.
    pub(crate) fn delete_segment(&self, node: &str, partition: &str, offset: i64) -> Result<(), String> {
        let segments = super::disk::segment_files(&self.data_dir(node).join(partition));
        let segment = segments.iter().rfind(|file| super::disk::base_offset(file) <= Some(offset)).ok_or("found no such segment")?;
        ["log", "index", "timeindex"]
            .iter()
            .try_for_each(|ending| crate::build::with_path(segment, fs::remove_file(segment.with_extension(ending))))
    }

    /// Changes a stopped node's configuration.
    pub(crate) fn reconfigure(&self, node: &str, changes: &Configs) -> Result<(), String> {
        let file = self.folder.join(node).join("server.properties");
        let mut text = fs::read_to_string(&file).map_err(|e| format!("{}: {e}", file.display()))?;
        text.extend(changes.iter().map(|(key, value)| format!("{key}={value}\n")));
        fs::write(&file, text).map_err(|e| format!("{}: {e}", file.display()))
    }

    fn format(&self, node: &str) -> Result<(), String> {
        let mut tool = self.java_command(None, "format", self.version(), "-Xmx128m");
        tool.args(["kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c"]).arg(self.folder.join(node).join("server.properties"));
        let found = tool.output().map_err(|e| format!("java: {e}"))?;
        if found.status.success() {
            Ok(())
        } else {
            Err(format!("formatting the disk of {node}: {}", String::from_utf8_lossy(&found.stderr)))
        }
    }

    /// Replaces a node's disk with an empty, formatted one.
    pub(crate) fn wipe_disk(&mut self, node: &str) -> Result<(), String> {
        self.has_lost_voter_disk |= self.controllers.iter().any(|voter| voter == node);
        let data = self.data_dir(node);
        fs::remove_dir_all(&data).and_then(|()| fs::create_dir_all(&data)).map_err(|e| format!("{}: {e}", data.display()))?;
        if self.zk { Ok(()) } else { self.format(node) }
    }

    /// Builds a `java` command with Kafka's classpath, in the network namespace of `host` if given. Each `kind` of process has its own
    /// class-data archive.
    pub(crate) fn java_command(&self, host: Option<&str>, kind: &str, version: &str, memory: &str) -> Command {
        let mut command = match host {
            Some(host) => {
                let mut command = Command::new("ip"); // `ip` execs java, so the child's PID is the JVM's
                command.args(["netns", "exec", &format!("kn-{host}"), "java"]);
                command
            }
            None => Command::new("java"),
        };
        command.args(["-XX:-UsePerfData", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", memory]);
        let archive = self.paths.archives_dir().join(format!("{kind}.jsa"));
        if self.paths.archiving && !archive.exists() {
            command.arg(format!("-XX:ArchiveClassesAtExit={}", archive.display()));
        } else if archive.exists() && !self.paths.archiving {
            command.arg(format!("-XX:SharedArchiveFile={}", archive.display())).args(["-Xshare:auto", "-Xlog:disable"]);
        }
        command.args(["-cp", &format!("{}/*:{}", needs::kafka_folder(version).display(), self.paths.classes_dir().display())]);
        command.stdin(Stdio::null());
        command
    }

    /// Kafka's jars, with log4j in place of the binding that discards every line.
    pub(super) fn logging_classpath(&self) -> Result<String, String> {
        let folder = needs::kafka_folder(self.version());
        let jars = crate::build::with_path(&folder, fs::read_dir(&folder))?.flatten().map(|jar| jar.path());
        let mut jars: Vec<String> = jars.chain([self.paths.log_binding()]).map(|jar| jar.display().to_string()).collect();
        jars.retain(|jar| !jar.contains("slf4j-nop"));
        jars.sort();
        Ok(jars.join(":"))
    }

    fn client_process(&mut self, name: &str) -> Result<Command, String> {
        self.network.ensure_host(name)?;
        let said = self.folder.join(format!("client-{name}.log"));
        let said = File::create(&said).map_err(|e| format!("{}: {e}", said.display()))?;
        let mut java = self.java_command(Some(name), "client", KAFKA_VERSION, "-Xmx96m");
        java.stderr(said);
        Ok(java)
    }

    /// Starts a client and sends it the initial message `first`, which holds the client's role and configuration.
    pub(crate) fn start_client(&mut self, name: &str, mut first: Value) -> Result<&mut JavaClient, String> {
        first["config"]["bootstrap.servers"] = json!(self.bootstrap);
        first["config"]["client.id"] = json!(name);
        let client = JavaClient::start(self.client_process(name)?, &first)?;
        self.clients.insert(name.to_string(), client);
        self.clients.get_mut(name).ok_or_else(|| format!("no client {name}"))
    }

    pub(crate) fn admin_request(&mut self, command: &Value) -> Value {
        self.admin.as_mut().map_or(json!("no admin client"), |admin| admin.request(command))
    }

    /// Starts a node's process.
    pub(crate) fn launch(&mut self, node: &str) -> Result<(), String> {
        let (kind, main) = if node == "zk" {
            ("zk", "org.apache.zookeeper.server.quorum.QuorumPeerMain")
        } else if self.is_dedicated_controller(node) {
            ("controller", "kafka.Kafka")
        } else {
            (if self.zk { "zk-broker" } else { "broker" }, "kafka.Kafka")
        };
        let folder = self.folder.join(node);
        let log = File::options().create(true).append(true).open(folder.join("out.log"));
        let log = log.map_err(|e| format!("{}: {e}", folder.display()))?;
        let errors = log.try_clone().map_err(|e| format!("{}: {e}", folder.display()))?;
        let mut java = self.java_command(Some(node), kind, self.version(), "-Xmx320m");
        if self.has_terminals {
            let layout = format!("-Dlog4j2.configurationFile={}", self.paths.sources.join("log4j2.properties").display());
            java.args([&layout, "-Dlevel=INFO", "-cp", &self.logging_classpath()?]);
        }
        java.arg(main).arg(folder.join("server.properties")).stdout(log).stderr(errors);
        self.nodes.insert(node.to_string(), java.spawn().map_err(|e| format!("starting {node}: {e}"))?);
        Ok(())
    }

    /// Returns the process of the named node or client.
    pub(crate) fn process(&mut self, name: &str) -> Result<&mut Child, String> {
        if let Some(process) = self.nodes.get_mut(name) {
            return Ok(process);
        }
        self.clients.get_mut(name).map(|client| &mut client.process).ok_or_else(|| format!("found {name:?}, expected a node or a client"))
    }

    pub(crate) fn is_down(&mut self, node: &str) -> bool {
        self.nodes.get_mut(node).is_none_or(|process| !matches!(process.try_wait(), Ok(None)))
    }

    /// Runs commands in the ZooKeeper shell and returns its output.
    pub(crate) fn run_zookeeper_shell(&self, commands: &[String]) -> Result<String, String> {
        let address = self.network.address("zk");
        let script = self.folder.join("zookeeper-shell.txt");
        let text = commands.join("\n") + "\nquit\n";
        fs::write(&script, text).and_then(|()| File::open(&script)).map_err(|e| format!("{}: {e}", script.display())).and_then(|script| {
            let mut shell = Command::new("timeout");
            let java = self.java_command(Some("admin"), "zk-shell", VERSION_3_9, "-Xmx64m");
            shell.arg("20").arg(java.get_program()).args(java.get_args()).stdin(script);
            let found = shell.args(["org.apache.zookeeper.ZooKeeperMain", "-server", &format!("{address}:2181")]).output();
            found.map(|found| String::from_utf8_lossy(&found.stdout).into_owned()).map_err(|e| format!("the ZooKeeper shell: {e}"))
        })
    }

    fn wait_until(&self, seconds: u64, condition: impl Fn(&Self) -> Result<bool, String>) -> Result<(), String> {
        let start = Instant::now();
        while !condition(self)? {
            if start.elapsed() > Duration::from_secs(seconds) {
                return Err(format!("the cluster was not ready in {seconds} s; see the node logs in {}", self.folder.display()));
            }
            sleep(Duration::from_secs(1));
        }
        Ok(())
    }

    /// If JVM class-data archives are being written, stops the nodes one by one. Otherwise does nothing, because destroying the namespaces
    /// kills the nodes.
    pub(crate) fn shut_down(&mut self) -> Result<(), String> {
        if !self.paths.archiving {
            return Ok(());
        }
        for (name, process) in &mut self.nodes {
            if !matches!(process.try_wait(), Ok(None)) {
                continue;
            }
            super::run::send_signal(process, "TERM")?;
            process.wait().map_err(|e| format!("ending {name}: {e}"))?;
        }
        Ok(())
    }
}

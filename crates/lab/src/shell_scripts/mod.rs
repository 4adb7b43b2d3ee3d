//! Exports the commands of a run as calls of Kafka's shell scripts, for use on a real cluster. The export marks commands for which Kafka
//! has no script, and values that the user has to fill in.
//!
//! The scripts and options are those of the cluster's Kafka version. `$B` stands for the bootstrap servers.
//!
//! A run can come from a stranger's link, so its text reaches the shell only through `quote`. A command that affects a host does nothing
//! until the user has filled in its placeholders.

mod quote;
mod typed;

use crate::cluster::apply::CommandId;
use crate::kafka::config::{Config, Scope};
use crate::kafka::record::is_valid_topic_name;
use crate::language::command::{
    Command, ConfigResource, Configs, DescribeTarget, ElectionType, NewCluster, NodeName, Placement, Profile, SendSpec, SubscriptionSpec,
    TopicPartition,
};
use crate::language::print::joined;
use crate::sim::{EPOCH, MILLISECOND, Micros, SECOND, SortedMap};
use crate::terminal::{Terminals, names};
use quote::{comment, option, quoted};
use std::rc::Rc;

/// A hint shown beside an exported block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExportNote {
    None,
    /// Kafka has no script for the command. The block holds shell commands to run on the listed hosts.
    OnHost(String),
    /// The command has no equivalent on a real cluster. The block holds the scenario line as a comment.
    Nothing,
    /// The script must be run on the host of this node.
    ScriptOnHost(String),
    /// The block must be run in this client's terminal.
    AtClient(Rc<str>),
    /// Offsets can only be reset while the group has no members.
    EmptyGroup,
}

/// A fragment of a block's text: literal text or a placeholder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockFragment {
    pub text: String,
    /// Whether this is a placeholder that the user has to replace.
    pub is_placeholder: bool,
}

/// The shell commands exported for one command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShellBlock {
    /// The simulated time of the command, as passed to [`ShellScripts::export`].
    pub at: Micros,
    pub note: ExportNote,
    pub text: Vec<BlockFragment>,
}

impl ShellBlock {
    /// The whole text, for the clipboard.
    pub fn to_text(&self) -> String {
        self.text.iter().map(|piece| piece.text.as_str()).collect()
    }

    /// The whole text below a comment, as a part of a longer script.
    pub fn to_text_below(&self, heading: &str) -> String {
        format!("{}\n{}\n", comment(heading.trim()), self.to_text())
    }
}

/// Exports the commands of a run in order. It remembers clients and cut network links, because later commands refer to them.
#[derive(Clone, Debug, Default)]
pub struct ShellScripts {
    producers: Vec<(Rc<str>, Configs)>,
    consumers: Vec<(Rc<str>, Option<Rc<str>>)>,
    cuts: Vec<(NodeName, NodeName)>,
    /// Each isolated node, with the nodes that it still reaches.
    isolated: Vec<(NodeName, Vec<NodeName>)>,
    /// The producer or consumer that each terminal has started last.
    running: SortedMap<u8, typed::Running>,
    /// The time of the last block.
    last_at: Option<Micros>,
    cluster: NewCluster,
    text: Vec<BlockFragment>,
}

const BOOTSTRAP_OPTION: &str = "--bootstrap-server $B";
const PRODUCER_PROPERTY: [&str; 2] = ["producer-property", "command-property"];
const CONSUMER_PROPERTY: [&str; 2] = ["consumer-property", "command-property"];
const READER_PROPERTY: [&str; 2] = ["property", "reader-property"];
const FORMATTER_PROPERTY: [&str; 2] = ["property", "formatter-property"];
/// The settings for which the console producer has other defaults than a producer. They change how a fault ends.
const CONSOLE_PRODUCER_OVERRIDES: [&str; 4] = ["acks", "linger.ms", "request.timeout.ms", "retries"];
/// The maximum width of a shell command in characters. A longer command is wrapped onto the next line.
const MAX_LINE_CHARS: usize = 64;

/// Exports the commands of a run, each with its id and its time, and what the run's terminals have done.
pub fn export_run<'a>(commands: impl IntoIterator<Item = (CommandId, Micros, &'a Command)>, terminals: &Terminals) -> Vec<ShellBlock> {
    let (mut scripts, mut blocks, mut executed) = (ShellScripts::default(), Vec::new(), terminals.executed().iter().peekable());
    for (id, at, command) in commands {
        blocks.extend(scripts.export(at - EPOCH, command));
        while let Some(execution) = executed.next_if(|execution| execution.command <= id.0) {
            blocks.extend(scripts.export_execution(execution));
        }
    }
    blocks
}

impl ShellScripts {
    /// Exports a command as a block of shell commands. Returns `None` for a command that needs no action, such as `wait`.
    pub fn export(&mut self, at: Micros, command: &Command) -> Option<ShellBlock> {
        let mut command = command.clone();
        // On a real cluster, the controller of a combined node has the id of its broker.
        for node in command.nodes_mut() {
            if let NodeName::Node(id) = node {
                *id = self.cluster.combined_broker(*id).unwrap_or(*id);
            }
        }
        // Only a run knows which nodes a role stands for.
        let has_script = !command.nodes().iter().any(NodeName::is_indirect)
            // Kafka refuses other names, but its scripts would read them as patterns, lists, paths or JSON.
            && topics_of(&command).iter().all(|topic| is_valid_topic_name(topic))
            && self.version_has_script(&command);
        let mut note = if has_script { self.write(&command)? } else { self.scenario(&command) };
        // An argument ends at a zero byte.
        if self.text.iter().any(|piece| piece.text.contains("\\x00")) && note != ExportNote::Nothing {
            self.text.clear();
            note = self.scenario(&command);
        }
        Some(self.take_block(at, note))
    }

    /// Ends a block. It begins with the wait since the last one, which elections and rebalances need.
    fn take_block(&mut self, at: Micros, note: ExportNote) -> ShellBlock {
        let wait = self.last_at.replace(at).map(|last| at - last).filter(|wait| *wait >= SECOND);
        let sleep = wait.map(|wait| BlockFragment { text: format!("sleep {}\n", (wait + SECOND - 1) / SECOND), is_placeholder: false });
        ShellBlock { at, note, text: sleep.into_iter().chain(self.text.drain(..)).collect() }
    }

    fn version_has_script(&self, command: &Command) -> bool {
        let profile = self.cluster.profile;
        match command {
            Command::Unregister { .. } | Command::Describe(DescribeTarget::Quorum) => !profile.is_zookeeper(),
            Command::Elect { .. } | Command::Reassign { replicas: None, .. } => profile != Profile::Kafka23Zk,
            // The console producer of 2.3 can't send a tombstone.
            Command::Produce { send, .. } | Command::Send { send, .. } if send.value.is_none() && send.count.unwrap_or(1) == 1 => {
                profile != Profile::Kafka23Zk
            }
            _ => true,
        }
    }

    /// The option that sets a property. Kafka 4.2 replaced the option `before_42` with `since_42`.
    fn property(&self, [before_42, since_42]: [&str; 2], name: &str, value: &str) -> String {
        option(if self.cluster.profile == Profile::Kafka44 { since_42 } else { before_42 }, &format!("{name}={value}"))
    }

    /// The option that names the cluster, for a script that talks to ZooKeeper in 2.3.
    fn bootstrap_or_zookeeper(&self) -> String {
        if self.cluster.profile == Profile::Kafka23Zk { "--zookeeper $ZK" } else { BOOTSTRAP_OPTION }.to_owned()
    }

    fn plain(&mut self, text: &str) {
        match self.text.last_mut() {
            Some(last) if !last.is_placeholder => last.text.push_str(text),
            _ => self.text.push(BlockFragment { text: text.to_owned(), is_placeholder: false }),
        }
    }

    fn placeholder(&mut self, text: &str) {
        self.text.push(BlockFragment { text: text.to_owned(), is_placeholder: true });
    }

    fn end_line(&mut self) {
        if !self.text.is_empty() {
            self.plain("\n");
        }
    }

    /// Writes a script with its options, continued with `\` if it gets too long.
    fn script(&mut self, name: &str, options: &[String]) {
        let mut line = format!("bin/{name}");
        for option in options {
            if line.chars().count() + option.chars().count() >= MAX_LINE_CHARS {
                self.plain(&line);
                self.plain(" \\\n");
                line = format!("  {option}");
            } else {
                line.push(' ');
                line.push_str(option);
            }
        }
        self.plain(&line);
    }

    fn topics(&mut self, action: &str, options: &[String]) -> ExportNote {
        let mut all = vec![BOOTSTRAP_OPTION.to_owned(), action.to_owned()];
        all.extend_from_slice(options);
        self.script("kafka-topics.sh", &all);
        ExportNote::None
    }

    fn reset_offset(&mut self, group: &str, partition: &TopicPartition, offset: i64) -> ExportNote {
        let options = [
            BOOTSTRAP_OPTION.to_owned(),
            option("group", group),
            "--reset-offsets".to_owned(),
            option("topic", &format!("{}:{}", partition.topic, partition.partition)),
            format!("--to-offset {offset}"),
            "--execute".to_owned(),
        ];
        self.script("kafka-consumer-groups.sh", &options);
        ExportNote::EmptyGroup
    }

    fn scenario(&mut self, command: &Command) -> ExportNote {
        self.plain(&comment(&command.to_string()));
        ExportNote::Nothing
    }

    fn write(&mut self, command: &Command) -> Option<ExportNote> {
        Some(match command {
            Command::Wait { .. } | Command::WaitOn(_) | Command::Await { .. } | Command::Read { .. } | Command::Clock => return None,
            Command::Produce { send, .. } | Command::Send { send, .. } | Command::Rate { send, .. } if send.size.is_some() => {
                self.scenario(command)
            }
            Command::World(_) | Command::Outside(_) | Command::Reseed(_) | Command::Type { .. } => return None,
            Command::Producer { producer, configs } => {
                self.producers.retain(|(name, _)| name != producer);
                self.producers.push((producer.clone(), configs.clone()));
                return None;
            }
            Command::Cluster(cluster) => self.cluster(cluster),
            Command::Broker { broker, rack } => {
                self.node(*broker, "broker", rack.as_deref(), &Vec::new());
                ExportNote::ScriptOnHost(broker.to_string())
            }
            Command::Unregister { broker } => {
                self.script("kafka-cluster.sh", &["unregister".to_owned(), BOOTSTRAP_OPTION.to_owned(), format!("--id {broker}")]);
                ExportNote::None
            }
            Command::Topic { topic, placement, configs } => {
                let mut options = vec![option("topic", topic)];
                for (name, value) in configs {
                    options.push(option("config", &format!("{name}={value}")));
                }
                match placement {
                    Placement::Automatic { partitions, replication_factor } => {
                        if *partitions != -1 {
                            options.push(format!("--partitions {partitions}"));
                        }
                        if *replication_factor != -1 {
                            options.push(format!("--replication-factor {replication_factor}"));
                        }
                    }
                    Placement::Manual(_) | Placement::Existing(_) => {
                        let lists: Vec<&Vec<i32>> = match placement {
                            Placement::Existing(partitions) => partitions.iter().map(|partition| &partition.replicas).collect(),
                            Placement::Manual(lists) => lists.iter().collect(),
                            Placement::Automatic { .. } => Vec::new(),
                        };
                        let mut all = String::from("--replica-assignment ");
                        for (at, list) in lists.iter().enumerate() {
                            all.push_str(if at > 0 { "," } else { "" });
                            all.push_str(&joined(list, ":"));
                        }
                        options.push(all);
                    }
                }
                self.topics("--create", &options)
            }
            Command::Partitions { topic, count } => {
                self.topics("--alter", &[option("topic", &topic_pattern(topic)), format!("--partitions {count}")])
            }
            Command::Delete { topic } => self.topics("--delete", &[option("topic", &topic_pattern(topic))]),
            Command::Config { resource, configs } => {
                let entity = match resource {
                    ConfigResource::Topic(topic) => format!("--entity-type topics {}", option("entity-name", topic)),
                    ConfigResource::Group(group) => format!("--entity-type groups {}", option("entity-name", group)),
                    ConfigResource::Broker(Some(id)) => format!("--entity-type brokers --entity-name {id}"),
                    ConfigResource::Broker(None) => "--entity-type brokers --entity-default".to_owned(),
                    ConfigResource::Client(Some(id)) => format!("--entity-type clients {}", option("entity-name", id)),
                    ConfigResource::Client(None) => "--entity-type clients --entity-default".to_owned(),
                };
                let Some(list) = config_list(configs) else { return Some(self.scenario(command)) };
                let is_of_broker = matches!(resource, ConfigResource::Broker(_));
                let cluster = if is_of_broker { BOOTSTRAP_OPTION.to_owned() } else { self.bootstrap_or_zookeeper() };
                let options = [cluster, "--alter".to_owned(), entity, option("add-config", &list)];
                self.script("kafka-configs.sh", &options);
                ExportNote::None
            }
            Command::Produce { producer, send } => self.produce(command, producer, send, true),
            Command::Send { producer, send } => self.produce(command, producer, send, false),
            Command::Rate { producer, rate, send } => {
                let pause = rate.per / Micros::from(rate.count.max(1));
                let seconds = format!("{}.{:06}", pause / SECOND, pause % SECOND);
                self.rate(command, producer, send, seconds.trim_end_matches('0').trim_end_matches('.'))
            }
            Command::RateOff { producer } => {
                self.plain("# Ctrl-C");
                ExportNote::AtClient(producer.clone())
            }
            Command::Consumer { consumer, subscription, group, configs, .. } => {
                self.consumers.retain(|(name, _)| name != consumer);
                self.consumers.push((consumer.clone(), group.clone()));
                self.consume(consumer, subscription, group.as_deref(), configs)
            }
            Command::Seek { consumer, partition, offset } => {
                let group = self.consumers.iter().find(|(name, _)| name == consumer).and_then(|(_, group)| group.clone());
                let Some(group) = group else { return Some(self.scenario(command)) };
                self.reset_offset(&group, partition, *offset)
            }
            Command::Reset { group, partition, offset } => self.reset_offset(group, partition, *offset),
            Command::DeleteRecords { partition, offset } => {
                let of = format!("{{\"topic\":\"{}\",\"partition\":{},\"offset\":{offset}}}", partition.topic, partition.partition);
                self.plain(&format!("echo {} > delete.json\n", quoted(&format!("{{\"version\":1,\"partitions\":[{of}]}}"))));
                self.script("kafka-delete-records.sh", &[BOOTSTRAP_OPTION.to_owned(), "--offset-json-file delete.json".to_owned()]);
                ExportNote::None
            }
            Command::Close { client } if self.consumers.iter().any(|(name, _)| name == client) => {
                self.signal("-TERM", &NodeName::Client(client.clone()))
            }
            Command::Close { client } => {
                self.plain("# Ctrl-C");
                ExportNote::AtClient(client.clone())
            }
            Command::Freeze { client } => self.signal("-STOP", &NodeName::Client(client.clone())),
            Command::Thaw { client } => self.signal("-CONT", &NodeName::Client(client.clone())),
            Command::Kill { node } => self.signal("-9", node),
            Command::Pause { node } => self.signal("-STOP", node),
            Command::Resume { node } => self.signal("-CONT", node),
            Command::Stop { node: node @ NodeName::Node(id) } => {
                // `kafka-server-stop.sh` sends this signal too, but it can't find a node that was started with `--override`.
                self.kill("-TERM", node);
                ExportNote::ScriptOnHost(id.to_string())
            }
            Command::Stop { node } => self.signal("-TERM", node),
            Command::Start { node: NodeName::Node(id), configs } => {
                self.plain("bin/kafka-server-start.sh -daemon ");
                self.placeholder(&format!("node-{id}.properties"));
                for (name, value) in configs {
                    self.plain(&format!(" \\\n  {}", option("override", &format!("{name}={value}"))));
                }
                ExportNote::ScriptOnHost(id.to_string())
            }
            Command::PowerLoss { node, keep: None } => {
                self.plain("# cut the power, without a shutdown");
                ExportNote::OnHost(node.to_string())
            }
            Command::LoseDisk { node } => {
                self.kill("-9", node);
                self.plain("\nrm -rf ");
                self.placeholder("LOG_DIRS");
                if !self.cluster.profile.is_zookeeper() {
                    self.format(&format!("node-{node}.properties"));
                }
                ExportNote::OnHost(node.to_string())
            }
            Command::LoseDir { node, .. } => {
                self.plain("sudo umount -l ");
                self.placeholder("LOG_DIR");
                ExportNote::OnHost(node.to_string())
            }
            Command::Cut { from, to, one_way } => {
                self.cuts.push((from.clone(), to.clone()));
                self.drop_packets("-A", from, to);
                if !*one_way {
                    self.cuts.push((to.clone(), from.clone()));
                    self.end_line();
                    self.drop_packets("-A", to, from);
                }
                ExportNote::OnHost(if *one_way { to.to_string() } else { format!("{to}, {from}") })
            }
            Command::Isolate { nodes } => {
                for node in nodes {
                    let others: Vec<NodeName> = nodes.iter().filter(|other| *other != node).cloned().collect();
                    self.drop_kafka_packets("-A", node, &others);
                    self.isolated.push((node.clone(), others));
                }
                ExportNote::OnHost(joined(nodes, ", "))
            }
            Command::Heal { between: None } => return self.heal(|_, _| true, |_| true),
            Command::Heal { between: Some((a, b)) } => {
                return self.heal(|from, to| (from, to) == (a, b) || (from, to) == (b, a), |_| false);
            }
            Command::HealNodes { nodes } => {
                return self.heal(|from, to| nodes.contains(from) || nodes.contains(to), |node| nodes.contains(node));
            }
            Command::Slow { from, to, latency, jitter, loss } => {
                let mut netem = format!("delay {}ms", latency / MILLISECOND);
                if *jitter > 0 {
                    netem.push_str(&format!(" {}ms", jitter / MILLISECOND));
                }
                if let Some(loss) = loss {
                    netem.push_str(&format!(" loss {}%", u64::from(loss.part) * 100 / u64::from(loss.of.max(1))));
                }
                self.slow(from, to, &netem);
                self.end_line();
                self.slow(to, from, &netem);
                ExportNote::OnHost(format!("{from}, {to}"))
            }
            Command::Elect { election, partition } => {
                let election = if *election == ElectionType::Preferred { "preferred" } else { "unclean" };
                let mut options = vec![BOOTSTRAP_OPTION.to_owned(), format!("--election-type {election}")];
                options.push(option("topic", &partition.topic));
                options.push(format!("--partition {}", partition.partition));
                self.script("kafka-leader-election.sh", &options);
                ExportNote::None
            }
            Command::Reassign { partition, replicas } => self.reassign(partition, replicas.as_deref()),
            Command::Describe(DescribeTarget::Topic(topic)) => self.topics("--describe", &[option("topic", &topic_pattern(topic))]),
            Command::Describe(DescribeTarget::Group(group)) => {
                let options = [BOOTSTRAP_OPTION.to_owned(), "--describe".to_owned(), option("group", group)];
                self.script("kafka-consumer-groups.sh", &options);
                ExportNote::None
            }
            Command::Describe(DescribeTarget::Quorum) => {
                for what in ["--status", "--replication"] {
                    self.end_line();
                    self.script("kafka-metadata-quorum.sh", &[BOOTSTRAP_OPTION.to_owned(), "describe".to_owned(), what.to_owned()]);
                }
                ExportNote::None
            }
            Command::Describe(DescribeTarget::Brokers)
                if !matches!(self.cluster.profile, Profile::Kafka44 | Profile::Kafka41 | Profile::Kafka40) =>
            {
                self.script("kafka-broker-api-versions.sh", &[BOOTSTRAP_OPTION.to_owned()]);
                ExportNote::None
            }
            Command::Describe(DescribeTarget::Brokers) => {
                self.script(
                    "kafka-cluster.sh",
                    &["list-endpoints".to_owned(), BOOTSTRAP_OPTION.to_owned(), "--include-fenced-brokers".to_owned()],
                );
                ExportNote::None
            }
            Command::Describe(DescribeTarget::Log(partition)) => {
                self.plain("bin/kafka-dump-log.sh --print-data-log --files \\\n  ");
                self.placeholder("LOG_DIR");
                self.plain(&format!("/{partition}/00000000000000000000.log"));
                ExportNote::ScriptOnHost("…".to_owned())
            }
            // Kafka has no tool for the remaining commands, so print them as comments.
            _ => self.scenario(command),
        })
    }

    // ---- nodes

    fn cluster(&mut self, cluster: &NewCluster) -> ExportNote {
        self.cluster = cluster.clone();
        let mut all = String::new();
        let addresses = Vec::from_iter(cluster.broker_ids().into_iter().map(names::address));
        self.plain(&format!("B=${{B:-{}}}\n", addresses.join(",")));
        if cluster.profile.is_zookeeper() {
            self.plain("bin/zookeeper-server-start.sh -daemon ");
            self.placeholder("zookeeper.properties");
            self.end_line();
            all.push_str("zk, ");
        }
        for id in cluster.controller_ids().filter(|id| !cluster.profile.is_zookeeper() && cluster.combined_broker(*id).is_none()) {
            // A controller has no `broker.rack`: its rack only says where to run it.
            if let Some(rack) = cluster.controller_rack(id) {
                self.plain(&comment(&format!("on a host in rack {rack}")));
                self.end_line();
            }
            self.node(id, "controller", None, &cluster.configs);
            self.end_line();
            all.push_str(&format!("{id}, "));
        }
        let ids = cluster.broker_ids();
        for (at, id) in ids.iter().enumerate() {
            let roles = if cluster.combined_controller(*id).is_some() { "broker,controller" } else { "broker" };
            self.node(*id, roles, cluster.rack(at).as_deref(), &cluster.configs);
            if at + 1 < ids.len() {
                self.end_line();
            }
        }
        all.push_str(&joined(&ids, ", "));
        ExportNote::ScriptOnHost(all)
    }

    /// Writes the node's properties, formats its directories and starts it.
    fn node(&mut self, id: i32, role: &str, rack: Option<&str>, configs: &Configs) {
        let file = format!("node-{id}.properties");
        let is_zookeeper = self.cluster.profile.is_zookeeper();
        let mut said = if is_zookeeper { format!("{file}: broker.id={id}") } else { format!("{file}: process.roles={role} node.id={id}") };
        if let Some(rack) = rack {
            said.push_str(&format!(" broker.rack={rack}"));
        }
        for (name, value) in configs {
            said.push_str(&format!(" {name}={value}"));
        }
        self.plain(&comment(&said));
        if !is_zookeeper {
            self.format(&file);
        }
        self.plain("\nbin/kafka-server-start.sh -daemon ");
        self.placeholder(&file);
    }

    /// Formats the directories of the node with this properties file, on a new line.
    fn format(&mut self, file: &str) {
        self.plain("\nbin/kafka-storage.sh format --cluster-id ");
        self.placeholder("CLUSTER_ID");
        self.plain(" --config ");
        self.placeholder(file);
    }

    fn kill(&mut self, signal: &str, node: &NodeName) {
        self.plain(&format!("kill {signal} "));
        self.placeholder(&format!("PID_OF_{node}"));
    }

    fn signal(&mut self, signal: &str, node: &NodeName) -> ExportNote {
        self.kill(signal, node);
        ExportNote::OnHost(node.to_string())
    }

    // ---- links

    /// Writes the `iptables` command for dropping packets from `from`. The command must be run on the host of `to`.
    fn drop_packets(&mut self, action: &str, from: &NodeName, to: &NodeName) {
        self.plain(&format!("# on the host of {to}\nsudo iptables {action} INPUT -j DROP -s "));
        self.placeholder(&format!("HOST_OF_{from}"));
    }

    /// Writes the `iptables` commands that keep Kafka's packets from entering and leaving a host, unless the peer is one of `except`.
    fn drop_kafka_packets(&mut self, action: &str, node: &NodeName, except: &[NodeName]) {
        self.end_line();
        self.plain(&format!("# on the host of {node}"));
        for (chain, peer, interface) in [("INPUT", "-s", "-i"), ("OUTPUT", "-d", "-o")] {
            for other in except {
                self.plain(&format!("\nsudo iptables {action} {chain} -j ACCEPT {peer} "));
                self.placeholder(&format!("HOST_OF_{other}"));
            }
            self.plain(&format!("\nsudo iptables {action} {chain} -j DROP ! {interface} lo -p tcp \\\n  -m multiport --ports "));
            self.placeholder("KAFKA_PORTS");
        }
    }

    /// Undoes the cuts and the isolations that the two predicates select.
    fn heal(&mut self, is_link: impl Fn(&NodeName, &NodeName) -> bool, is_node: impl Fn(&NodeName) -> bool) -> Option<ExportNote> {
        let mut hosts = Vec::new();
        for (from, to) in self.cuts.extract_if(.., |(from, to)| is_link(from, to)).collect::<Vec<_>>() {
            self.end_line();
            self.drop_packets("-D", &from, &to);
            hosts.push(to);
        }
        for (node, others) in self.isolated.extract_if(.., |(node, _)| is_node(node)).collect::<Vec<_>>() {
            self.drop_kafka_packets("-D", &node, &others);
            hosts.push(node);
        }
        (!hosts.is_empty()).then(|| ExportNote::OnHost(joined(&hosts, ", ")))
    }

    /// Writes the `tc` commands that delay packets from `from` to `to`. A filter keeps netem from affecting other destinations.
    fn slow(&mut self, from: &NodeName, to: &NodeName, netem: &str) {
        self.plain(&format!("# on the host of {from}\nsudo tc qdisc add dev "));
        self.placeholder("INTERFACE");
        self.plain(" root handle 1: prio\nsudo tc qdisc add dev ");
        self.placeholder("INTERFACE");
        self.plain(&format!(" parent 1:3 handle 30: netem {netem}\nsudo tc filter add dev "));
        self.placeholder("INTERFACE");
        self.plain(" parent 1: protocol ip u32 \\\n  match ip dst ");
        self.placeholder(&format!("HOST_OF_{to}"));
        self.plain(" flowid 1:3");
    }

    fn reassign(&mut self, partition: &TopicPartition, replicas: Option<&[i32]>) -> ExportNote {
        // To cancel a reassignment, the script needs the partition but ignores the replicas.
        let list = joined(replicas.unwrap_or_default(), ",");
        let TopicPartition { topic, partition } = partition;
        let json = format!("{{\"version\":1,\"partitions\":[{{\"topic\":\"{topic}\",\"partition\":{partition},\"replicas\":[{list}]}}]}}");
        self.plain(&format!("echo {} > reassign.json\n", quoted(&json)));
        let action = if replicas.is_some() { "--execute" } else { "--cancel" };
        let options = [self.bootstrap_or_zookeeper(), "--reassignment-json-file reassign.json".to_owned(), action.to_owned()];
        self.script("kafka-reassign-partitions.sh", &options);
        ExportNote::None
    }

    // ---- clients

    fn produce(&mut self, command: &Command, producer: &Rc<str>, send: &SendSpec, waits: bool) -> ExportNote {
        let Some(separator) = separator(send).filter(|_| fits_lines(send)) else { return self.scenario(command) };
        let count = send.count.unwrap_or(1);
        // A key that equals the marker would become null too.
        let null = if send.key.as_deref() == Some("NULL") { "NONE" } else { "NULL" };
        let null = if send.partition.is_some() { "" } else { null };
        let key = send.key.as_deref().map(|key| format!("{key}{separator}")).unwrap_or_default();
        // `echo` would interpret a value such as `-n`, and in some shells backslashes.
        if count > 1 {
            let format = format!("{key}{}", send.value.as_deref().unwrap_or("v")).replace('%', "%%") + "%.0f";
            self.plain(&format!("seq -f {} 0 {} |\n  ", quoted(&format), count - 1));
        } else {
            self.plain(&format!("printf '%s\\n' {} |\n  ", quoted(&format!("{key}{}", send.value.as_deref().unwrap_or(null)))));
        }
        // The console producer can't choose a partition.
        if let Some(partition) = send.partition {
            self.plain(&format!("kcat -P -b $B -t {} -p {partition}", send.topic));
            let acks = self
                .producers
                .iter()
                .filter(|(name, _)| name == producer)
                .flat_map(|(_, configs)| configs)
                .find(|(name, _)| &**name == "acks");
            let options = [
                acks.map(|(_, acks)| format!(" -X {}", quoted(&format!("acks={acks}")))),
                send.key.as_ref().map(|_| format!(" -K {}", quoted(&separator.to_string()))),
                (count == 1 && send.value.is_none()).then(|| " -Z".to_owned()),
            ];
            self.plain(&String::from_iter(options.into_iter().flatten()));
            return ExportNote::None;
        }
        let mut more = Vec::new();
        if count > 1 && waits {
            more.push("--sync".to_owned());
        }
        if count == 1 && send.value.is_none() {
            more.push(self.property(READER_PROPERTY, "null.marker", null));
        }
        self.console_producer(producer, send, separator, more);
        ExportNote::None
    }

    fn rate(&mut self, command: &Command, producer: &Rc<str>, send: &SendSpec, pause: &str) -> ExportNote {
        let Some(separator) = separator(send).filter(|_| fits_lines(send) && send.partition.is_none()) else {
            return self.scenario(command);
        };
        let value = send.value.as_deref().unwrap_or("v");
        self.plain("i=0; while :; do ");
        match send.key.as_deref() {
            // Cycle through the keys.
            Some(keys) => {
                self.plain("for k in");
                for key in keys.split(',') {
                    self.plain(&format!(" {}", quoted(key)));
                }
                self.plain(&format!("; do\n  printf '%s\\n' \"$k\"{}\"$i\"; ", quoted(&format!("{separator}{value}"))));
            }
            None => self.plain(&format!("\n  printf '%s\\n' {}\"$i\"; ", quoted(value))),
        }
        self.plain(&format!("i=$((i+1)); sleep {pause}; done{} |\n  ", if send.key.is_some() { "; done" } else { "" }));
        self.console_producer(producer, send, separator, Vec::new());
        ExportNote::AtClient(producer.clone())
    }

    fn console_producer(&mut self, producer: &Rc<str>, send: &SendSpec, separator: char, more: Vec<String>) {
        let cluster = if self.cluster.profile == Profile::Kafka23Zk { "--broker-list $B" } else { BOOTSTRAP_OPTION };
        let mut options = vec![cluster.to_owned(), option("topic", &send.topic)];
        let configs = self.producers.iter().find(|(name, _)| name == producer).map_or(&[][..], |(_, configs)| configs);
        let defaults = Config::defaults(Scope::Producer);
        for name in CONSOLE_PRODUCER_OVERRIDES.into_iter().filter(|name| configs.iter().all(|(other, _)| **other != **name)) {
            options.extend(defaults.get(name).map(|value| self.property(PRODUCER_PROPERTY, name, value)));
        }
        for (name, value) in configs {
            // The script overwrites this property with its own option.
            let is_codec = &**name == "compression.type";
            options.push(if is_codec { option("compression-codec", value) } else { self.property(PRODUCER_PROPERTY, name, value) });
        }
        if send.key.is_some() {
            options.push(self.property(READER_PROPERTY, "parse.key", "true"));
            options.push(self.property(READER_PROPERTY, "key.separator", &separator.to_string()));
        }
        options.extend(more);
        self.script("kafka-console-producer.sh", &options);
    }

    fn consume(&mut self, consumer: &Rc<str>, subscription: &SubscriptionSpec, group: Option<&str>, configs: &Configs) -> ExportNote {
        let mut tail = vec![self.property(CONSUMER_PROPERTY, "client.id", consumer)];
        for (name, value) in configs {
            tail.push(self.property(CONSUMER_PROPERTY, name, value));
        }
        tail.push(self.property(FORMATTER_PROPERTY, "print.key", "true"));
        match subscription {
            SubscriptionSpec::Topics(topics) => {
                let topics = match topics.as_slice() {
                    [topic] => option("topic", topic),
                    many => {
                        let name = if self.cluster.profile == Profile::Kafka23Zk { "whitelist" } else { "include" };
                        option(name, &topic_pattern(&many.join("|")))
                    }
                };
                let mut options = vec![BOOTSTRAP_OPTION.to_owned(), topics];
                options.extend(group.map(|group| option("group", group)));
                options.append(&mut tail);
                self.script("kafka-console-consumer.sh", &options);
                self.plain(" &");
            }
            SubscriptionSpec::Partitions(partitions) => {
                for partition in partitions {
                    self.end_line();
                    let mut options = vec![BOOTSTRAP_OPTION.to_owned(), option("topic", &partition.topic)];
                    options.push(format!("--partition {}", partition.partition));
                    // With `--partition`, the script starts at the end of the log unless `--offset` is given.
                    if configs.iter().any(|(name, value)| &**name == "auto.offset.reset" && &**value == "earliest") {
                        options.push("--offset earliest".to_owned());
                    }
                    options.extend_from_slice(&tail);
                    self.script("kafka-console-consumer.sh", &options);
                    self.plain(" &");
                }
            }
        }
        ExportNote::None
    }
}

/// A separator between key and value that the key does not contain.
fn separator(send: &SendSpec) -> Option<char> {
    let key = send.key.as_deref().unwrap_or("");
    ['=', ':', '|', '~', '\t'].into_iter().find(|c| !key.contains(*c))
}

/// Whether a tool that reads one record per line can send these records. kcat, which sends to a given partition, skips an empty line.
fn fits_lines(send: &SendSpec) -> bool {
    let is_empty = send.key.is_none() && send.count.unwrap_or(1) == 1 && send.value.as_deref().is_none_or(str::is_empty);
    !(is_empty && send.partition.is_some()) && [&send.key, &send.value].into_iter().flatten().all(|text| !text.contains(['\n', '\r']))
}

/// A regular expression that matches only this topic. The dot is the only special character in a valid name.
fn topic_pattern(topic: &str) -> String {
    topic.replace('.', "\\.")
}

/// The topics that a command's script names.
fn topics_of(command: &Command) -> Vec<&Rc<str>> {
    match command {
        Command::Topic { topic, .. }
        | Command::Partitions { topic, .. }
        | Command::Delete { topic }
        | Command::Config { resource: ConfigResource::Topic(topic), .. }
        | Command::Describe(DescribeTarget::Topic(topic)) => vec![topic],
        Command::Produce { send, .. } | Command::Send { send, .. } | Command::Rate { send, .. } => vec![&send.topic],
        Command::Seek { partition, .. }
        | Command::Reset { partition, .. }
        | Command::DeleteRecords { partition, .. }
        | Command::Elect { partition, .. }
        | Command::Reassign { partition, .. }
        | Command::Describe(DescribeTarget::Log(partition)) => vec![&partition.topic],
        Command::Consumer { subscription: SubscriptionSpec::Topics(topics), .. } => topics.iter().collect(),
        Command::Consumer { subscription, .. } => subscription.assigned().iter().map(|partition| &partition.topic).collect(),
        _ => Vec::new(),
    }
}

/// The value of `--add-config`, or `None` if its syntax can't express these settings. It groups with brackets, and has no escapes.
fn config_list(configs: &Configs) -> Option<String> {
    let pair = |(name, value): &(Rc<str>, Rc<str>)| {
        let is_possible = !name.contains([',', '=', '[', ']']) && !value.contains(['[', ']']);
        is_possible.then(|| if value.contains([',', '=']) { format!("{name}=[{value}]") } else { format!("{name}={value}") })
    };
    Some(configs.iter().map(pair).collect::<Option<Vec<_>>>()?.join(","))
}

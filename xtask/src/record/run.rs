//! Runs a scenario's commands on a real cluster, one after another, and collects the answers.

use super::Paths;
use super::cluster::{RealCluster, configs_to_json};
use super::service::Services;
use super::terminal::{self, Terminals};
use kafka_lab::language::command::{
    Command, Condition, ConfigResource, Configs, DescribeTarget, ElectionType, Fill, NodeName, Placement, SendSpec, SubscriptionSpec,
    TopicPartition,
};
use kafka_lab::scenario::script::Script;
use serde_json::{Value, json};
use std::path::Path;
use std::process::Child;
use std::thread::sleep;
use std::time::{Duration, Instant};

/// Runs the scenario and returns its text with the recorded answers. The nodes' data and logs go to `folder`.
pub(crate) fn record_answers(script: &Script, paths: &Paths, folder: &Path) -> Result<String, String> {
    let mut run = RealClusterRunner::new(paths, folder);
    run.terminals = script.steps.iter().any(|step| matches!(step.command, Command::Type { .. })).then(Terminals::default);
    run.has_disk_sizes = script.steps.iter().any(|step| matches!(step.command, Command::Disk { .. }));
    let mut answers = Vec::new();
    for step in &script.steps {
        if let Some(when) = step.when {
            return Err(format!(
                "line {}: found {when}, expected a command: a real cluster can't run one at an exact instant",
                step.line_no
            ));
        }
        let start = Instant::now();
        let answer = run.command(&step.command).map_err(|why| format!("line {}: {}: {why}", step.line_no, step.command))?;
        let lines: String = answer.iter().map(|line| format!("\n    {line}")).collect();
        eprintln!("[{:6.2} s] {}{lines}", start.elapsed().as_secs_f64(), step.command);
        answers.push(answer);
    }
    run.cluster.as_mut().map_or(Ok(()), RealCluster::shut_down)?;
    Ok(script.print(&answers))
}

/// Sends a signal to a process. `name` is a signal name as `kill` accepts it, such as `TERM`.
pub(crate) fn send_signal(process: &Child, name: &str) -> Result<(), String> {
    super::network::run_for_output("kill", &[&format!("-{name}"), &process.id().to_string()]).map(|_| ())
}

fn ids(ids: &[i64]) -> String {
    ids.iter().map(i64::to_string).collect::<Vec<_>>().join(",")
}

fn ascending(list: &[i64]) -> String {
    let mut list = list.to_vec();
    list.sort_unstable();
    ids(&list)
}

fn partition(name: &str) -> Result<(String, i64), String> {
    let split = name.rsplit_once('-').and_then(|(topic, number)| Some((topic.to_string(), number.parse().ok()?)));
    split.ok_or_else(|| format!("found {name:?}, expected a partition such as orders-0"))
}

/// Formats a JSON string without quotes, and any other value as JSON.
fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_string)
}

/// Converts a client's response to answer lines. `ok` gives an empty answer.
fn unless_ok(value: &Value) -> Vec<String> {
    if value == "ok" { Vec::new() } else { vec![plain(value)] }
}

/// Converts a JSON array to one line per element, and any other value to a single line.
fn lines(value: &Value) -> Vec<String> {
    value.as_array().map_or_else(|| vec![plain(value)], |list| list.iter().map(plain).collect())
}

/// Runs commands on a real cluster, which the first command starts.
pub(super) struct RealClusterRunner<'a> {
    paths: &'a Paths,
    folder: &'a Path,
    cluster: Option<RealCluster<'a>>,
    terminals: Option<Terminals>,
    has_disk_sizes: bool,
    services: Services,
    clock: Option<Instant>,
}

impl<'a> RealClusterRunner<'a> {
    pub(super) fn new(paths: &'a Paths, folder: &'a Path) -> RealClusterRunner<'a> {
        RealClusterRunner {
            paths,
            folder,
            cluster: None,
            terminals: None,
            has_disk_sizes: false,
            services: Services::default(),
            clock: None,
        }
    }

    /// The addresses of the brokers, separated by commas.
    pub(super) fn bootstrap(&self) -> &str {
        self.cluster.as_ref().map_or("", |cluster| &cluster.bootstrap)
    }

    fn type_line(&mut self, number: u8, line: &str) -> Result<Vec<String>, String> {
        if let Some((commands, output)) = terminal::docker_commands(line) {
            for command in commands {
                self.command(&Command::parse(&command).map_err(|why| why.to_string())?)?;
            }
            return Ok(vec![output.to_owned()]);
        }
        let (cluster, terminals) = self.cluster.as_ref().zip(self.terminals.as_mut()).ok_or("expected cluster first")?;
        terminals.type_line(cluster, number, line)
    }

    pub(super) fn command(&mut self, command: &Command) -> Result<Vec<String>, String> {
        if let Command::Cluster(cluster) = command {
            self.cluster = Some(RealCluster::start(self.paths, self.folder, cluster, self.terminals.is_some(), self.has_disk_sizes)?);
            return Ok(Vec::new());
        }
        if let Command::Type { terminal, line } = command {
            return self.type_line(*terminal, line);
        }
        let cluster = self.cluster.as_mut().ok_or("expected cluster first")?;
        let mut command = command.clone();
        for node in command.nodes_mut() {
            if let NodeName::Node(id) = node {
                *id = cluster.real_id(*id);
            }
        }
        let names = |nodes: &[NodeName]| nodes.iter().map(NodeName::to_string).collect::<Vec<_>>();
        let done = match &command {
            Command::Topic { topic, placement, configs } => return create_topic(cluster, topic, placement, configs),
            Command::Partitions { topic, count } => return admin(cluster, json!({"do": "partitions", "topic": **topic, "count": count})),
            Command::Delete { topic } => return admin(cluster, json!({"do": "delete", "topic": **topic})),
            Command::Config { resource: resource @ (ConfigResource::Topic(_) | ConfigResource::Broker(_)), configs } => {
                let topic = if let ConfigResource::Topic(topic) = resource { Some(&**topic) } else { None };
                let broker = if let ConfigResource::Broker(broker) = resource { *broker } else { None };
                return admin(cluster, json!({"do": "config", "topic": topic, "broker": broker, "configs": configs_to_json(configs)}));
            }
            Command::Config { resource: ConfigResource::Client(client), configs } => {
                return admin(cluster, json!({"do": "quota", "client": client.as_deref(), "configs": configs_to_json(configs)}));
            }
            Command::Fill(history) => return fill(cluster, history),
            Command::Clock => {
                let since = self.clock.replace(Instant::now());
                return Ok(since.map(|since| format!("~{:.1}s", since.elapsed().as_secs_f64())).into_iter().collect());
            }
            Command::WaitUntil(condition) => return Ok(wait_until(cluster, condition)),
            Command::Service { service, instances, settings } => self.services.change(cluster, service, *instances, settings),
            Command::Read { consumer } if !cluster.clients.contains_key(&**consumer) => {
                let read = self.services.read(cluster, consumer);
                return Ok(if read.is_empty() { vec!["nothing".to_string()] } else { read });
            }
            Command::Disk { nodes, latency: None, size: Some(size), rate: None } => {
                names(nodes).iter().try_for_each(|node| cluster.resize_disk(node, *size))
            }
            Command::Network { nodes, rate } => names(nodes).iter().try_for_each(|node| cluster.network.limit(node, *rate)),
            Command::LoseSegment { node, partition, offset } => cluster.delete_segment(&node.to_string(), &partition.to_string(), *offset),
            Command::Rate { producer, rate, send: SendSpec { topic, partition: Some(0), key: None, value: None, size, .. } } => {
                let stream = json!({"do": "rate", "topic": **topic, "size": size, "pause": rate.per / i64::from(rate.count)});
                ask(cluster, producer, &stream).map(drop)
            }
            Command::RateOff { producer } => ask(cluster, producer, &json!({"do": "rate"})).map(drop),
            Command::Elect { election, partition } => {
                let election = if *election == ElectionType::Unclean { "unclean" } else { "preferred" };
                return admin(cluster, json!({"do": "elect", "type": election, "partition": partition.to_string()}));
            }
            Command::Reassign { partition, replicas } => {
                return admin(cluster, json!({"do": "reassign", "partition": partition.to_string(), "replicas": replicas}));
            }
            Command::Unregister { broker } => return admin(cluster, json!({"do": "unregister", "broker": broker})),
            Command::Producer { producer, configs } => return start_producer(cluster, producer, configs),
            Command::Consumer { consumer, subscription, group, process: None, configs } => {
                return start_consumer(cluster, consumer, subscription, group.as_deref(), configs);
            }
            Command::Produce { producer, send: what } => return Ok(vec![send(cluster, producer, what, true)?.join(" ")]),
            Command::Send { producer, send: what } => send(cluster, producer, what, false).map(|_| ()),
            Command::Await { producer } => return Ok(vec![lines(&ask(cluster, producer, &json!({"do": "await"}))?).join(" ")]),
            Command::Read { consumer } => {
                let read = lines(&ask(cluster, consumer, &json!({"do": "read"}))?);
                return Ok(if read.is_empty() { vec!["nothing".to_string()] } else { read });
            }
            Command::Begin { producer } => return Ok(unless_ok(&ask(cluster, producer, &json!({"do": "begin"}))?)),
            Command::Commit { client } => return Ok(unless_ok(&ask(cluster, client, &json!({"do": "commit"}))?)),
            Command::Abort { producer } => return Ok(unless_ok(&ask(cluster, producer, &json!({"do": "abort"}))?)),
            Command::Close { client } => return Ok(unless_ok(&ask(cluster, client, &json!({"do": "close"}))?)),
            Command::Seek { consumer, partition, offset } => {
                let seek = json!({"do": "seek", "partition": partition.to_string(), "offset": offset});
                return Ok(unless_ok(&ask(cluster, consumer, &seek)?));
            }
            Command::Offsets { producer, consumer, epoch: None } => {
                let mut positions = ask(cluster, consumer, &json!({"do": "position"}))?;
                positions["do"] = json!("offsets");
                return Ok(unless_ok(&ask(cluster, producer, &positions)?));
            }
            Command::Describe(what) => return describe(cluster, what),
            Command::Stop { node } => return stop(cluster, &node.to_string()),
            Command::Broker { broker, rack } => {
                cluster.prepare_node(&broker.to_string(), rack.as_deref()).and_then(|()| start_broker(cluster, *broker))
            }
            Command::Start { node, configs } => start(cluster, node, configs),
            Command::Kill { node } => kill(cluster, &node.to_string()),
            Command::LoseDisk { node } => kill(cluster, &node.to_string()).and_then(|()| cluster.wipe_disk(&node.to_string())),
            Command::PowerLoss { node, keep: Some(keep) } => lose_power(cluster, &node.to_string(), keep),
            Command::Pause { node } => cluster.process(&node.to_string()).and_then(|process| send_signal(process, "STOP")),
            Command::Resume { node } => cluster.process(&node.to_string()).and_then(|process| send_signal(process, "CONT")),
            Command::Freeze { client } => cluster.process(client).and_then(|process| send_signal(process, "STOP")),
            Command::Thaw { client } => cluster.process(client).and_then(|process| send_signal(process, "CONT")),
            Command::Cut { from, to, one_way } => cut(cluster, from, to, *one_way, false),
            Command::Heal { between: Some((one, other)) } => cut(cluster, one, other, false, true),
            Command::Isolate { nodes } => cluster.network.isolate(&names(nodes)),
            Command::HealNodes { nodes } => cluster.network.heal_hosts(&names(nodes)),
            Command::Heal { between: None } => cluster.network.heal(),
            Command::Wait { duration } => {
                sleep(Duration::from_micros(duration.unsigned_abs()));
                Ok(())
            }
            // The other commands exist only in the simulator. A power loss without `keep` is rejected too, because its result is
            // unpredictable on a real disk.
            _ => Err("this command cannot be recorded".to_string()),
        };
        done.map(|()| Vec::new())
    }
}

fn ask(cluster: &mut RealCluster<'_>, client: &str, command: &Value) -> Result<Value, String> {
    cluster.clients.get_mut(client).map(|c| c.request(command)).ok_or_else(|| format!("found {client:?}, expected a client"))
}

fn admin(cluster: &mut RealCluster<'_>, command: Value) -> Result<Vec<String>, String> {
    Ok(unless_ok(&cluster.admin_request(&command)))
}

/// Writes the records of a `fill` with a producer.
fn fill(cluster: &mut RealCluster<'_>, fill: &Fill) -> Result<Vec<String>, String> {
    let count = cluster.admin_request(&json!({"do": "count", "topic": *fill.topic})).as_i64().ok_or("found no such topic")?;
    let partitions = fill.partition.map_or_else(|| Vec::from_iter(0..count), |partition| vec![partition.into()]);
    let (count, age) = (fill.records_each(partitions.len()), fill.age.unwrap_or(0) / 1_000);
    admin(
        cluster,
        json!({"do": "fill", "topic": *fill.topic, "partitions": partitions, "count": count, "size": fill.value_bytes(), "age": age}),
    )
}

fn wait_until(cluster: &mut RealCluster<'_>, condition: &Condition) -> Vec<String> {
    let question = match condition {
        Condition::InSync(topic) => json!({"do": "in-sync", "topic": **topic}),
        Condition::CaughtUp { group, topic } => json!({"do": "caught-up", "group": **group, "topic": **topic}),
    };
    let start = Instant::now();
    while cluster.admin_request(&question) != true {
        if start.elapsed() > Duration::from_secs(120) {
            return vec!["TIMED_OUT".to_string()];
        }
        sleep(Duration::from_millis(200));
    }
    Vec::new()
}

fn create_topic(cluster: &mut RealCluster<'_>, topic: &str, placement: &Placement, configs: &Configs) -> Result<Vec<String>, String> {
    let mut command = json!({"do": "create", "topic": topic, "configs": configs_to_json(configs)});
    match placement {
        Placement::Automatic { partitions, replication_factor } => {
            (command["partitions"], command["replication"]) = (json!(partitions), json!(replication_factor));
        }
        Placement::Manual(assignment) => command["assignment"] = json!(assignment),
        Placement::Existing(_) => return Err("a real cluster can't start from another cluster's state".to_string()),
    }
    let answer = admin(cluster, command);
    sleep(Duration::from_secs(2)); // wait until the topic's metadata reaches all brokers
    answer
}

fn start_producer(cluster: &mut RealCluster<'_>, name: &str, configs: &Configs) -> Result<Vec<String>, String> {
    let client = cluster.start_client(name, json!({"role": "producer", "config": configs_to_json(configs)}))?;
    let is_transactional = configs.iter().any(|(key, _)| &**key == "transactional.id");
    let answer = if is_transactional && client.initial_response == "ok" {
        client.request(&json!({"do": "init"}))
    } else {
        client.initial_response.clone()
    };
    Ok(unless_ok(&answer))
}

fn start_consumer(
    cluster: &mut RealCluster<'_>,
    name: &str,
    subscription: &SubscriptionSpec,
    group: Option<&str>,
    configs: &Configs,
) -> Result<Vec<String>, String> {
    let mut first = json!({"role": "consumer", "config": configs_to_json(configs)});
    match subscription {
        SubscriptionSpec::Topics(topics) => first["topics"] = json!(topics.join(",")),
        SubscriptionSpec::Partitions(partitions) => {
            first["assign"] = json!(partitions.iter().map(TopicPartition::to_string).collect::<Vec<_>>().join(","));
        }
    }
    match group {
        Some(group) => first["config"]["group.id"] = json!(group),
        None => first["config"]["enable.auto.commit"] = json!("false"),
    }
    Ok(unless_ok(&cluster.start_client(name, first)?.initial_response))
}

/// Sends records. If `wait` is true, returns each record's offset or error.
fn send(cluster: &mut RealCluster<'_>, producer: &str, send: &SendSpec, wait: bool) -> Result<Vec<String>, String> {
    let mut command = json!({"do": "send", "wait": wait, "topic": *send.topic, "count": send.count.unwrap_or(1), "size": send.size});
    (command["partition"], command["key"], command["value"]) =
        (json!(send.partition), json!(send.key.as_deref()), json!(send.value.as_deref()));
    Ok(lines(&ask(cluster, producer, &command)?))
}

/// Cuts a network link, or heals it if `undo` is true. Affects both directions unless `one_way` is true.
fn cut(cluster: &mut RealCluster<'_>, from: &NodeName, to: &NodeName, one_way: bool, undo: bool) -> Result<(), String> {
    let (from, to) = (from.to_string(), to.to_string());
    cluster.network.cut(&from, &to, undo)?;
    if one_way { Ok(()) } else { cluster.network.cut(&to, &from, undo) }
}

fn kill(cluster: &mut RealCluster<'_>, name: &str) -> Result<(), String> {
    let process = cluster.process(name)?;
    process.kill().and_then(|()| process.wait()).map_err(|e| format!("killing {name}: {e}"))?;
    sleep(Duration::from_millis(200));
    cluster.network.close_connections(name)
}

fn stop(cluster: &mut RealCluster<'_>, name: &str) -> Result<Vec<String>, String> {
    send_signal(cluster.process(name)?, "TERM")?;
    let start = Instant::now();
    while !cluster.is_down(name) {
        if start.elapsed() > Duration::from_secs(60) {
            return Ok(vec!["did not stop".to_string()]);
        }
        sleep(Duration::from_millis(20));
    }
    Ok(Vec::new())
}

fn start(cluster: &mut RealCluster<'_>, node: &NodeName, changes: &Configs) -> Result<(), String> {
    let name = node.to_string();
    if !changes.is_empty() {
        cluster.reconfigure(&name, changes)?;
    }
    match node {
        NodeName::Node(broker) if !cluster.is_dedicated_controller(&name) => start_broker(cluster, *broker),
        _ => {
            cluster.launch(&name)?;
            sleep(Duration::from_secs(5));
            Ok(())
        }
    }
}

/// Starts a broker and waits up to 20 s for the controller to unfence it. The wait is needed because a real broker starts more slowly than
/// a simulated one.
fn start_broker(cluster: &mut RealCluster<'_>, broker: i32) -> Result<(), String> {
    cluster.launch(&broker.to_string())?;
    let start = Instant::now();
    while start.elapsed() < Duration::from_secs(20) && cluster.broker_states()?.get(&broker.into()) != Some(&"active") {
        sleep(Duration::from_secs(1));
    }
    Ok(())
}

/// Kills a broker and truncates its logs, as if the page cache were lost.
fn lose_power(cluster: &mut RealCluster<'_>, name: &str, keep: &[(TopicPartition, i64)]) -> Result<(), String> {
    kill(cluster, name)?;
    keep.iter().try_for_each(|(partition, records)| cluster.lose_tail(name, &partition.to_string(), *records))
}

fn describe(cluster: &mut RealCluster<'_>, what: &DescribeTarget) -> Result<Vec<String>, String> {
    match what {
        DescribeTarget::Brokers => Ok(cluster.broker_states()?.iter().map(|(id, state)| format!("{id} {state}")).collect()),
        DescribeTarget::Topic(topic) => describe_topic(cluster, topic),
        DescribeTarget::Log(partition) => describe_log(cluster, partition),
        DescribeTarget::Group(group) => Ok(describe_group(&cluster.admin_request(&json!({"do": "group", "group": **group})))),
        DescribeTarget::Quorum | DescribeTarget::Records { .. } => Err("this command cannot be recorded".to_string()),
    }
}

fn describe_topic(cluster: &RealCluster<'_>, name: &str) -> Result<Vec<String>, String> {
    let mut out = Vec::new();
    for ((_, number), p) in cluster.registrations()?.iter().filter(|((topic, _), _)| topic == name) {
        let leader = if p.leader < 0 { "none".to_string() } else { p.leader.to_string() };
        let mut line = format!("{name}-{number} leader={leader} leaderEpoch={} partitionEpoch={}", p.leader_epoch, p.partition_epoch);
        line += &format!(" replicas={} isr={}", ids(&p.replicas), ascending(&p.isr));
        for (key, list) in [("elr", &p.elr), ("lastKnownElr", &p.last_known_elr), ("adding", &p.adding), ("removing", &p.removing)] {
            if !list.is_empty() {
                line += &format!(" {key}={}", ascending(list));
            }
        }
        out.push(line);
    }
    Ok(if out.is_empty() { vec!["UNKNOWN_TOPIC_OR_PARTITION".to_string()] } else { out })
}

fn describe_log(cluster: &mut RealCluster<'_>, partition: &TopicPartition) -> Result<Vec<String>, String> {
    let (topic, number, name) = (partition.topic.to_string(), i64::from(partition.partition), partition.to_string());
    let Some(p) = cluster.registrations()?.remove(&(topic.clone(), number)) else {
        return Ok(vec!["UNKNOWN_TOPIC_OR_PARTITION".to_string()]);
    };
    let ends = if p.leader < 0 { Value::Null } else { cluster.admin_request(&json!({"do": "ends", "partitions": [name]})) };
    let (hw, lso) = (&ends[&name], &ends[format!("{name} lso")]);
    let mut replicas = p.replicas;
    replicas.sort_unstable();
    let mut out = Vec::new();
    for broker in replicas {
        let down = cluster.is_down(&broker.to_string());
        let Some(log) = cluster.read_replica_log(broker, &topic, number)? else {
            out.push(format!("{broker}{} empty", if down { " [down]" } else { "" }));
            continue;
        };
        let leads = broker == p.leader && !down;
        let mark = match (down, leads) {
            (true, _) => " [down]",
            (_, true) => " [leader]",
            _ => "",
        };
        let mut line = format!("{broker}{mark} start={} end={} epochs={}", log.start, log.end, log.epochs.join(","));
        if leads {
            line += &format!(" hw={}", plain(hw));
            if lso != hw {
                line += &format!(" lso={}", plain(lso));
            }
        }
        let records: Vec<String> = log.records.iter().map(|(offset, epoch, what)| format!(" {offset}e{epoch} {what}")).collect();
        out.push(line + " |" + &records.join(" ·"));
    }
    Ok(out)
}

fn describe_group(group: &Value) -> Vec<String> {
    if group.is_string() {
        return vec![plain(group)];
    }
    let joined = |list: &Value| lines(list).join(",");
    let mut members: Vec<&Value> = group["members"].as_array().into_iter().flatten().collect();
    members.sort_by_cached_key(|m| (plain(&m["client"]), plain(&m["instance"])));
    let mut out = vec![format!("{} protocol={}", plain(&group["state"]), plain(&group["protocol"]))];
    out.extend(members.iter().map(|m| format!("{} {}", plain(&m["client"]), joined(&m["assigned"])).trim_end().to_string()));
    let mut committed: Vec<((String, i64), &Value)> = Vec::new();
    for (name, offset) in group["committed"].as_object().into_iter().flatten() {
        committed.extend(partition(name).ok().map(|at| (at, offset)));
    }
    committed.sort_by(|a, b| a.0.cmp(&b.0));
    let committed: String = committed.iter().map(|((topic, number), offset)| format!(" {topic}-{number}@{offset}")).collect();
    out.push(format!("committed{committed}"));
    out
}

//! The commands for the machines: `docker`, `docker compose`, `kubectl`, `kill`, and the scripts that start and stop a broker.

use super::logs::LogReader;
use super::options::{Dashes, OptionError, Options, dashed};
use super::programs::{exec, is_tool, run_scenario_command};
use super::tool::{Function, Run, Stop, Style, Tool, fail, unsupported, usage};
use super::tools::Table;
use super::{Remark, Subject, names, services};
use crate::cluster::Cluster;
use crate::kafka::fact::Fact;
use crate::language::command::{Command, NodeName};
use crate::sim::{Micros, NodeId, SECOND};
use std::rc::Rc;

/// How long `docker stop` waits before it kills.
const STOP_TIMEOUT_SECONDS: i64 = 10;

/// How long `docker start` waits for a broker, which can register only after its last session has expired.
const START_TIMEOUT: Micros = 15 * SECOND;

const DOCKER_HELP: &str = "Controls the containers: kafka-1, kafka-2, …, the controllers, and the clients.
docker ps -a
docker stop|kill|start|restart|pause|unpause kafka-2
docker logs -f --tail 20 kafka-1
docker exec -it kafka-1 bash
docker compose scale billing=3
docker compose restart billing";

pub(super) const PROGRAMS: &[Function] = &[
    Function {
        name: "docker",
        help: DOCKER_HELP,
        options: "",
        style: Style::Words,
        run: |tool, _| docker(tool, false, &tool.launch.words[1..]),
    },
    Function {
        name: "docker-compose",
        help: DOCKER_HELP,
        options: "",
        style: Style::Words,
        run: |tool, _| compose(tool, &tool.launch.words[1..]),
    },
    Function {
        name: "kubectl",
        help: "Runs a command in a broker's pod.\nkubectl exec -it kafka-1 -- bash",
        options: "",
        style: Style::Words,
        run: kubectl,
    },
    Function { name: "kill", help: "", options: "", style: Style::Words, run: kill },
    Function {
        name: "kafka-server-stop",
        help: "Stops one broker, or all of them.\nkafka-server-stop.sh --node-id=2",
        options: "node-id= process-role=",
        style: Style::Unix(Dashes::Java),
        run: server_stop,
    },
    Function {
        name: "kafka-server-start",
        help: "Starts the broker whose id is in the file's name, and adds it if it is new.\nkafka-server-start.sh -daemon config/server-2.properties",
        options: "daemon override=",
        style: Style::Unix(Dashes::Java),
        run: server_start,
    },
];

fn parse(program: &str, list: &'static str, dashes: Dashes, words: &[String]) -> Run<Options> {
    Options::parse(list, dashes, words).or_else(|error| match error {
        OptionError::Unknown(name) => unsupported(format_args!("{program} {}", dashed(&name))),
        OptionError::NoValue(name) | OptionError::NotSimulated(name) => fail(format_args!("flag needs an argument: {}", dashed(name))),
    })
}

/// The container with this name, and its own name.
fn find(tool: &mut Tool, name: &str) -> Run<(NodeId, String)> {
    let found = tool.once(|io| names::container(io.cluster, name).map(|node| (node, names::container_name(io.cluster, node))));
    let Some((node, own_name)) = found else { return fail(format_args!("Error response from daemon: No such container: {name}")) };
    if own_name != name && own_name == names::broker_name(node.0) {
        tool.remark(Remark::TakenFor { given: name.to_owned(), broker: node.0 });
    }
    Ok((node, own_name))
}

/// The servers, and the instances of the services.
fn all_nodes(cluster: &Cluster) -> impl Iterator<Item = NodeId> {
    cluster.servers().chain(cluster.services.names().flat_map(|service| cluster.services.instances(service)))
}

/// The containers that these words name. No word names all.
fn containers(tool: &mut Tool, words: &[String]) -> Vec<String> {
    if words.is_empty() {
        return tool.once(|io| all_nodes(io.cluster).map(|node| names::container_name(io.cluster, node)).collect());
    }
    words.iter().flat_map(|word| services::containers(tool, word)).collect()
}

fn service_of(tool: &mut Tool, node: NodeId) -> Option<Rc<str>> {
    tool.once(|io| io.cluster.services.service_of(node).cloned())
}

/// `docker compose up`, which also applies edited settings.
fn up(tool: &mut Tool, words: &[String]) -> Run {
    let options =
        parse("docker compose up", "d|detach scale= build wait force-recreate no-recreate no-deps remove-orphans", Dashes::Unix, words)?;
    let services = tool.once(|io| Vec::from_iter(io.cluster.services.names().cloned()));
    services.iter().try_for_each(|service| services::apply_file(tool, service))?;
    scale(tool, options.all("scale"))?;
    let named = Vec::from_iter(options.operands.iter().filter(|word| services.iter().any(|service| **service == ***word)).cloned());
    containers(tool, &named).iter().try_for_each(|name| find(tool, name).and_then(|(node, _)| start(tool, node)))?;
    if services.is_empty() {
        tool.remark(Remark::AlreadyRunning);
    }
    Ok(())
}

fn scale<'a>(tool: &mut Tool, mut pairs: impl Iterator<Item = &'a str>) -> Run {
    pairs.try_for_each(|pair| match pair.split_once('=') {
        Some((service, instances)) => services::scale(tool, service, instances),
        None => fail(format_args!("invalid scale specifier: {pair}")),
    })
}

/// Whether a process runs, and whether it is paused.
fn state(tool: &mut Tool, node: NodeId) -> (bool, bool) {
    tool.once(|io| (io.cluster.is_up(node), io.cluster.is_paused(node)))
}

/// Applies a command to a node. Returns false if it has not completed in time.
fn apply(tool: &mut Tool, node: NodeId, command: impl Fn(NodeName) -> Command, timeout: Option<Micros>) -> Run<bool> {
    let name = tool.once(|io| io.cluster.node_name(node));
    Ok(tool.apply(command(name), timeout)?.transpose().or_else(fail)?.is_some())
}

fn stop(tool: &mut Tool, node: NodeId, timeout: Option<Micros>) -> Run {
    let (is_up, is_paused) = state(tool, node);
    if is_paused {
        apply(tool, node, |node| Command::Resume { node }, None)?;
    }
    let is_restarting = tool.once(|io| io.cluster.services.is_restarting(node));
    if (is_up || is_restarting) && !apply(tool, node, |node| Command::Stop { node }, timeout)? && state(tool, node).0 {
        apply(tool, node, |node| Command::Kill { node }, None)?;
    }
    Ok(())
}

fn start(tool: &mut Tool, node: NodeId) -> Run {
    service_of(tool, node).map(|service| services::apply_file(tool, &service)).transpose()?;
    // A person who types the next line finds the broker ready, unless it can't become so while others are down.
    if !state(tool, node).0 {
        apply(tool, node, |node| Command::Start { node, configs: Vec::new() }, Some(START_TIMEOUT))?;
    }
    Ok(())
}

fn compose(tool: &mut Tool, words: &[String]) -> Run {
    docker(tool, true, &parse("docker compose", "f|file= p|project-name= env-file= profile=", Dashes::UntilOperand, words)?.operands)
}

fn docker(tool: &mut Tool, is_compose: bool, words: &[String]) -> Run {
    let Some((verb, words)) = words.split_first() else { return fail(DOCKER_HELP) };
    let program = format!("docker {}{verb}", if is_compose { "compose " } else { "" });
    match verb.as_str() {
        "compose" if !is_compose => compose(tool, words),
        "container" if words.first().is_none_or(|verb| verb != "container") => docker(tool, false, words),
        "exec" => {
            let list = "i|interactive t|tty T|no-TTY d|detach u|user= w|workdir= e|env=";
            enter(tool, &parse(&program, list, Dashes::UntilOperand, words)?.operands)
        }
        "ps" | "ls" => {
            let options = parse(&program, "a|all", Dashes::Unix, words)?;
            list(tool, options.has("a"))
        }
        "logs" => logs(tool, &parse(&program, "f|follow n|tail= t|timestamps", Dashes::Unix, words)?),
        "up" => up(tool, words),
        "scale" if is_compose => scale(tool, words.iter().map(String::as_str)),
        "run" | "pull" | "network" | "build" => {
            // `docker run IMAGE kafka-topics.sh …` is a way to get the tools.
            let is_kcat_image = |word: &String| word.contains("/kcat") || word.contains("kafkacat") || word.contains("cp-kcat");
            match (words.iter().rposition(|word| is_tool(word)), words.iter().rposition(is_kcat_image)) {
                (Some(at), _) if verb == "run" => return exec(tool, &words[at..], None),
                (_, Some(at)) if verb == "run" => return exec(tool, &[&["kcat".to_owned()], &words[at + 1..]].concat(), None),
                _ => {}
            }
            tool.remark(Remark::AlreadyRunning);
            Ok(())
        }
        "down" | "rm" => {
            tool.remark(Remark::NothingToRemove);
            unsupported(program)
        }
        "stop" | "kill" | "start" | "restart" | "pause" | "unpause" => {
            let options = parse(&program, "t|time|timeout=", Dashes::Unix, words)?;
            let timeout = options.number::<u16>("t")?.map_or(STOP_TIMEOUT_SECONDS, i64::from) * SECOND;
            if options.operands.is_empty() && !is_compose {
                return fail(format_args!("docker: '{program}' requires at least 1 argument"));
            }
            let mut containers = containers(tool, &options.operands);
            // Compose stops the brokers before what they depend on.
            if words.is_empty() && verb == "stop" {
                containers.reverse();
            }
            containers.iter().try_for_each(|name| control(tool, verb, name, timeout, is_compose))
        }
        _ => unsupported(program),
    }
}

fn control(tool: &mut Tool, verb: &str, name: &str, timeout: Micros, is_compose: bool) -> Run {
    let (node, name) = find(tool, name)?;
    let refuse = |why: String| fail(format_args!("Error response from daemon: {why}"));
    let done = match (verb, state(tool, node)) {
        ("stop", _) => stop(tool, node, Some(timeout)).map(|()| "Stopped"),
        ("start", _) => start(tool, node).map(|()| "Started"),
        ("restart", _) => stop(tool, node, Some(timeout)).and_then(|()| start(tool, node)).map(|()| "Started"),
        ("kill", (false, _)) => refuse(format!("cannot kill container: {name}: container {name} is not running")),
        ("kill", _) => apply(tool, node, |node| Command::Kill { node }, None).map(|_| "Killed"),
        ("pause", (false, _)) => refuse(format!("container {name} is not running")),
        ("pause", (_, true)) => refuse(format!("container {name} is already paused")),
        ("pause", _) => apply(tool, node, |node| Command::Pause { node }, None).map(|_| "Paused"),
        (_, (_, false)) => refuse(format!("Container {name} is not paused")),
        _ => apply(tool, node, |node| Command::Resume { node }, None).map(|_| "Unpaused"),
    }?;
    let line = if is_compose { format!(" Container {name}  {done}\n") } else { name + "\n" };
    tool.output(|io| io.write(line, subject(node).map(Rc::new)));
    Ok(())
}

fn subject(node: NodeId) -> Option<Subject> {
    (node.0 < crate::cluster::FIRST_CLIENT).then_some(Subject::Broker(node.0))
}

/// Runs a command in the container that the first word names. The tools are in every container, so any name will do.
fn enter(tool: &mut Tool, words: &[String]) -> Run {
    let [name, command @ ..] = words else { return fail("docker: 'docker exec' requires at least 2 arguments") };
    let command = command.strip_prefix(&["--".to_owned()]).unwrap_or(command);
    let instance = services::containers(tool, name).first().and_then(|name| tool.once(|io| io.cluster.client(name)));
    if let Some(service) = instance.and_then(|node| service_of(tool, node)).filter(|_| !command.is_empty()) {
        let mut launch = tool.launch.clone();
        (launch.words, launch.environment.directory) = (command.to_vec(), Some(services::folder(&service).into()));
        launch.environment.depth += 1;
        return Err(Stop::Becomes(super::programs::spawn(launch)));
    }
    let known = tool.once(|io| names::container(io.cluster, name).filter(|node| io.cluster.brokers.contains_key(&node.0)));
    let node = known.unwrap_or(NodeId(tool.once(|io| names::first_broker(io.cluster))));
    if known.is_none() && names::broker_number(name).is_some() {
        return fail(format_args!("Error response from daemon: No such container: {name}"));
    }
    let own_name = names::broker_name(node.0);
    if own_name != *name {
        tool.remark(Remark::TakenFor { given: name.clone(), broker: node.0 });
    }
    match (state(tool, node), command) {
        ((false, _), _) => fail(format_args!("Error response from daemon: container {own_name} is not running")),
        ((_, true), _) => {
            fail(format_args!("Error response from daemon: Container {own_name} is paused, unpause the container before exec"))
        }
        (_, []) => fail("docker: 'docker exec' requires at least 2 arguments"),
        (_, command) => exec(tool, command, Some(node.0)),
    }
}

fn list(tool: &mut Tool, includes_stopped: bool) -> Run {
    let rows = tool.once(|io| {
        let row = |node: NodeId| {
            let (at, fact) = io.host.logs.last_lifecycle_event(node)?;
            let age = match (io.cluster.now - at) / SECOND {
                0 => "Less than a second".to_owned(),
                1 => "1 second".to_owned(),
                seconds @ ..60 => format!("{seconds} seconds"),
                60..120 => "About a minute".to_owned(),
                seconds => format!("{} minutes", seconds / 60),
            };
            let status = match (io.cluster.is_up(node), fact) {
                (true, _) => format!("Up {age}{}", if io.cluster.is_paused(node) { " (Paused)" } else { "" }),
                (false, Fact::Killed) if io.cluster.services.is_restarting(node) => format!("Restarting (1) {age} ago"),
                (false, Fact::Stopped) if io.cluster.brokers.get(&node.0).is_some_and(|broker| broker.disk.has_storage_failure()) => {
                    format!("Exited (1) {age} ago")
                }
                (false, Fact::Stopped) => format!("Exited (143) {age} ago"),
                (false, _) => format!("Exited (137) {age} ago"),
            };
            let has_port = io.cluster.brokers.contains_key(&node.0) && io.cluster.is_up(node);
            let ports = if has_port { format!("0.0.0.0:{}->9092/tcp", names::port(node.0)) } else { String::new() };
            let id = format!("{:012x}", (node.0 as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 16);
            Some((
                node,
                vec![
                    id,
                    io.cluster.services.service_of(node).map_or("apache/kafka", |service| service).to_owned(),
                    status,
                    ports,
                    names::container_name(io.cluster, node),
                ],
            ))
        };
        let is_listed = |node: &NodeId| includes_stopped || io.cluster.is_up(*node) || io.cluster.services.is_restarting(*node);
        Vec::from_iter(all_nodes(io.cluster).filter(is_listed).filter_map(row))
    });
    let mut table = Table::new(&["CONTAINER ID", "IMAGE", "STATUS", "PORTS", "NAMES"].map(|title| (title, 0)), "   ");
    rows.into_iter().for_each(|(node, cells)| table.row(subject(node), cells));
    table.print(tool);
    Ok(())
}

fn logs(tool: &mut Tool, options: &Options) -> Run {
    let containers = containers(tool, &options.operands);
    let nodes = containers.iter().map(|name| find(tool, name).map(|(node, _)| node)).collect::<Run<_>>()?;
    let last_lines = if options.get("n") == Some("all") { None } else { options.number("n")? };
    Err(Stop::Becomes(Box::new(LogReader::new(nodes, last_lines, options.has("f")))))
}

fn kubectl(tool: &mut Tool, _: &Options) -> Run {
    let words = &tool.launch.words[1..];
    let (own, command) = words.split_at(words.iter().position(|word| word == "--").unwrap_or(words.len()));
    let flags = "i|stdin t|tty c|container= n|namespace= f|follow tail= image= rm restart= q|quiet command replicas=";
    let options = parse("kubectl", flags, Dashes::Unix, own)?;
    match &Vec::from_iter(options.operands.iter().map(|word| word.rsplit('/').next().unwrap_or(word).to_owned()))[..] {
        [verb, rest @ ..] if verb == "exec" || (verb == "run" && !command.is_empty()) => enter(tool, &[rest, command].concat()),
        [verb, .., service] if verb == "scale" => {
            services::scale(tool, service, options.required("replicas")?)?;
            tool.print(format_args!("deployment.apps/{service} scaled"));
            Ok(())
        }
        [verb, action, .., service] if verb == "rollout" && action == "restart" => {
            for name in services::containers(tool, service) {
                find(tool, &name).and_then(|(node, _)| stop(tool, node, None).and_then(|()| start(tool, node)))?;
            }
            tool.print(format_args!("deployment.apps/{service} restarted"));
            Ok(())
        }
        [verb, pod] if verb == "logs" => {
            let nodes = services::containers(tool, pod).iter().map(|pod| Ok(find(tool, pod)?.0)).collect::<Run<_>>()?;
            Err(Stop::Becomes(Box::new(LogReader::new(nodes, options.number("tail")?, options.has("f")))))
        }
        words => unsupported(format_args!("kubectl {}", words.first().map_or("", String::as_str))),
    }
}

/// `kill 1` is the scenario's command. With a signal it is the shell's, where the export's `PID_OF_1` stands for a process id.
fn kill(tool: &mut Tool, _: &Options) -> Run {
    let [_, signal, process] = &tool.launch.words[..] else { return run_scenario_command(tool) };
    let node = process.strip_prefix("PID_OF_").and_then(|name| tool.once(|io| names::container(io.cluster, name)));
    let Some(node) = node.filter(|node| state(tool, *node).0) else {
        return fail(format_args!("bash: kill: ({process}) - No such process"));
    };
    match signal.trim_start_matches('-').trim_start_matches("SIG") {
        "9" | "KILL" => apply(tool, node, |node| Command::Kill { node }, None).map(drop),
        "15" | "TERM" | "2" | "INT" => stop(tool, node, None),
        "STOP" => apply(tool, node, |node| Command::Pause { node }, None).map(drop),
        "CONT" => apply(tool, node, |node| Command::Resume { node }, None).map(drop),
        _ => unsupported(format_args!("kill {signal}")),
    }
}

fn server_stop(tool: &mut Tool, options: &Options) -> Run {
    let id = options.number("node-id")?.or(tool.launch.environment.container);
    let role = options.get("process-role").unwrap_or("broker");
    let nodes = tool.once(|io| {
        let has_role = |node: &NodeId| io.cluster.brokers.contains_key(&node.0) == (role == "broker");
        Vec::from_iter(io.cluster.servers().filter(|node| io.cluster.is_up(*node) && id.map_or(has_role(node), |id| id == node.0)))
    });
    if nodes.is_empty() {
        return fail("No kafka server to stop");
    }
    nodes.into_iter().try_for_each(|node| stop(tool, node, None))
}

fn server_start(tool: &mut Tool, options: &Options) -> Run {
    let [file] = &options.operands[..] else {
        return usage("USAGE: kafka-server-start.sh [-daemon] server.properties [--override property=value]*");
    };
    let overrides = options.all("override").filter_map(|pair| pair.split_once('='));
    let (ids, configs): (Vec<_>, Vec<_>) = overrides.partition(|(name, _)| matches!(*name, "node.id" | "broker.id"));
    let given = ids.last().and_then(|(_, id)| id.parse().ok()).or_else(|| names::broker_number(file.rsplit('/').next().unwrap_or(file)));
    let container = tool.launch.environment.container;
    let stopped = tool.once(|io| io.cluster.member_brokers().find(|id| !io.cluster.is_up(NodeId(*id))));
    let id = given.or(container).or(stopped).filter(|id| !state(tool, NodeId(*id)).0);
    let Some(id) = id else {
        tool.remark(Remark::AlreadyRunning);
        return Ok(());
    };
    let command = match tool.once(|io| io.cluster.brokers.contains_key(&id) || io.cluster.controllers.contains_key(&id)) {
        true => Command::Start {
            node: NodeName::Node(id),
            configs: configs.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect(),
        },
        false => Command::parse(&format!("broker {id}")).or_else(fail)?,
    };
    tool.apply(command, None)?.transpose().or_else(fail).map(drop)
}

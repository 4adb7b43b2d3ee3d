//! Tests that random schedules never beat the search: where the search finds nothing, random faults within its scope find nothing either.
//!
//! The schedules are made here from scenario commands alone. They share neither the search's instants nor its choice of brokers, and half
//! of them not its traffic either.
//!
//! `SEARCH_COVERAGE=200x500` tests 200 scopes with 500 schedules each, and `SEARCH_COVERAGE_SEED=1000` starts at another scope.

use kafka_playground::lab::review::RunReview;
use kafka_playground::lab::runner::{self, ScenarioResult};
use kafka_playground::language::command::Command;
use kafka_playground::search::FaultSearch;
use kafka_playground::search::evidence::SearchOutcome;
use kafka_playground::search::fault::{FaultDuration, FaultKind, NodeSelector};
use kafka_playground::search::report::{SearchReport, SearchSpec, Shard};
use kafka_playground::sim::rng::Rng;
use kafka_playground::sim::{EPOCH, MILLISECOND, Micros, NodeId, SECOND};
use kafka_playground::world::World;
use kafka_playground::world::account::ClientAccounting;
use kafka_playground::world::promise::Outcome;

/// The number of scopes, and of schedules per scope, in an ordinary test run.
const DEFAULT_SIZE: (usize, usize) = (5, 60);
/// The first scope of an ordinary test run. Scope 0 has pairs of faults among five nodes, and takes minutes to search.
const DEFAULT_SEED: usize = 1;
/// Short timeouts keep the runs short. They are in the same order as Kafka's defaults.
const BROKER_TIMEOUTS: &str = "broker.heartbeat.interval.ms=500 replica.lag.time.max.ms=4000 request.timeout.ms=5000 \
    replica.socket.timeout.ms=5000 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 group.initial.rebalance.delay.ms=0 \
    transaction.abort.timed.out.transaction.cleanup.interval.ms=1000";
const RACK_AWARE_FETCHING: &str = "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector";
const PRODUCER_TIMEOUTS: &str = "request.timeout.ms=5000 delivery.timeout.ms=14000";
const CONSUMER_TIMEOUTS: &str =
    "session.timeout.ms=6000 heartbeat.interval.ms=1000 auto.commit.interval.ms=2000 request.timeout.ms=7000 metadata.max.age.ms=10000";
/// The earliest repetition of the traffic after a fault. It follows the brokers' session timeout.
const LATE_WRITE_DELAY: Micros = 4 * SECOND;
/// How long a run continues after its last command.
const SETTLE_DURATION: Micros = 30 * SECOND;

pub(crate) fn pick<T: Clone>(rng: &mut Rng, choices: &[T]) -> T {
    choices[rng.below(choices.len() as u64) as usize].clone()
}

fn random_cluster(rng: &mut Rng, brokers: usize) -> String {
    let combined = if brokers < 3 { "combined=1" } else { "combined=1,2,3" };
    let kraft = ["", "", "elr=off", "truncate=hw elr=off", "controllers=3", "profile=3.4-kraft", combined];
    let version = match rng.ratio(1, 5) {
        true => format!("profile={} zookeeper.session.timeout.ms=3000", pick(rng, &["3.9-zk", "3.9-zk", "2.3-zk"])),
        false => format!("broker.session.timeout.ms=3000 {}", pick(rng, &kraft)),
    };
    let sites = if version.contains("controllers=3") { "racks=a,a,b controller-racks=a,a,b" } else { "racks=a,a,b" };
    let racks = pick(rng, &["", "", "racks=a,b", sites]);
    // Brokers that have started together send their heartbeats together.
    let restart = if rng.ratio(1, 2) { format!("stop 2\nwait {}ms\nstart 2\nwait 3s\n", 1 + rng.below(2_000)) } else { String::new() };
    format!("cluster brokers={brokers} seed={} {racks} {version} {BROKER_TIMEOUTS} {RACK_AWARE_FETCHING}\n{restart}", rng.below(1_000))
}

fn random_topic(rng: &mut Rng, brokers: usize) -> String {
    let count = 1 + pick(rng, &[0, 1, 1, 2, 2, 2]).min(brokers - 1);
    let mut replicas = || {
        let mut ids: Vec<usize> = (1..=brokers).collect();
        Vec::from_iter((0..count).map(|_| ids.remove(rng.below(ids.len() as u64) as usize).to_string())).join(",")
    };
    let partitions = [replicas(), replicas(), replicas()];
    let placement = partitions[..pick(rng, &[1, 1, 1, 2, 3])].join("/");
    let (min_isr, unclean) = (1 + rng.below(count.min(2) as u64), rng.ratio(1, 3));
    let flush = pick(rng, &["", "", "", "", "flush.messages=1", "flush.messages=2"]);
    format!("topic t replicas={placement} min.insync.replicas={min_isr} unclean.leader.election.enable={unclean} {flush}\n")
}

fn random_group(rng: &mut Rng) -> String {
    let reset = pick(rng, &["", "auto.offset.reset=earliest", "auto.offset.reset=earliest"]);
    let other = pick(rng, &["", "process=300ms", "client.rack=a", "isolation.level=read_committed"]);
    let member = |number| format!("consumer c{number} topics=t group=g {reset} {other} {CONSUMER_TIMEOUTS}\n");
    (0..pick(rng, &[1, 1, 2])).map(member).collect()
}

/// The last lines of a scenario, which leave a fault or a change behind. `write` gives a replica a record to miss.
fn random_trouble(rng: &mut Rng, brokers: usize, write: &str) -> String {
    let a = 1 + rng.below(brokers as u64);
    let b = 1 + (a + rng.below(brokers as u64 - 1)) % brokers as u64;
    let choices = [
        format!("after 2s stop {a}\nafter 12s start {a}\n"),
        format!("after 14s kill {a}\nafter 20s start {a}\n"),
        format!("after 14s power-loss {a}\nafter 15s start {a}\n"),
        format!("after 1s cut {a} {b}\n"),
        format!("kill {a}\nafter 8s start {a}\n"),
        format!("cut {a} {b}\n{write}wait 1s\n"),
        format!("cut {a} {b}\n{write}wait 8s\nheal\n"),
        format!("stop {a}\n{write}"),
        format!("stop {a}\n{write}start {a}\n"),
        format!("pause {a}\n{write}after 2s resume {a}\n"),
        format!("slow {a} {b} latency=150ms\n{write}"),
        format!("reassign t-0 {a},{b}\n"),
    ];
    pick(rng, &choices)
}

fn random_scope(rng: &mut Rng) -> SearchSpec {
    let brokers = pick(rng, &[2, 3, 3, 3, 4]);
    let (cluster, topic) = (random_cluster(rng, brokers), random_topic(rng, brokers));
    let transactional = "transactional.id=t transaction.timeout.ms=10000";
    let producer =
        pick(rng, &["", "", "linger.ms=0", "acks=1", "acks=1 linger.ms=0", "enable.idempotence=false", "retries=5", transactional]);
    let promise = pick(rng, &["nothing-lost", "nothing-lost", "nothing-lost", "stored-once", "key-order", "nothing-read-lost"]);
    let others = ["read-once", "read-all", "read-all", "read-within 25s", "online-within 12s", "write-within 12s"];
    let promise = if rng.ratio(1, 3) { pick(rng, &others) } else { promise };
    let group = if promise.contains("read") { random_group(rng) } else { String::new() };
    let change = if promise.contains("read") { pick(rng, &["", "", "", "partitions t 4\n"]) } else { "" };
    let write = if producer == transactional { "" } else { "produce p t partition=0 value=earlier\n" };
    let earlier = pick(rng, &["", write]);
    let has_stream = producer != transactional && rng.ratio(1, 8);
    let stream = if has_stream { "rate p t 2/s key=a,b,c\n" } else { "" };
    let left_behind = if rng.ratio(1, 2) { random_trouble(rng, brokers, write) } else { String::new() };
    let scenario = format!(
        "{cluster}{topic}producer p {producer} {PRODUCER_TIMEOUTS}\n{group}wait 2s\n{earlier}{stream}{change}wait {}ms\n{left_behind}",
        1 + rng.below(3_000)
    );
    let kinds: Vec<FaultKind> = (0..1 + rng.below(3)).map(|_| pick(rng, &FaultKind::ALL).1).collect();
    let nodes = pick(rng, &["brokers", "brokers", "brokers,clients", "brokers,controllers", "controllers"]);
    let spared = (0..rng.below(3)).map(|_| format!("{} {}", pick(rng, &kinds).name(), 1 + rng.below(brokers as u64))).collect();
    let lasts = if rng.ratio(1, 3) {
        vec![FaultDuration::For(pick(rng, &[2_000, 2_700, 3_000, 5_000, 12_000, 20_000]) * MILLISECOND)]
    } else {
        Vec::new()
    };
    let has_coordinator = producer == transactional || promise.contains("read");
    let is_slow = has_stream || !left_behind.is_empty() || (has_coordinator && topic.contains('/')) || group.lines().count() > 1;
    SearchSpec {
        promise: kafka_playground::search::parse_promise(&format!("promise {promise}")).expect("a promise"),
        faults: if is_slow || (nodes.contains("controllers") && (kinds.len() > 1 || cluster.contains("controllers=3"))) {
            1
        } else {
            pick(rng, &[1, 2, 2])
        },
        nodes: nodes.split(',').map(|name| NodeSelector::from(name.to_owned())).collect(),
        kinds,
        spared,
        lasts,
        ..SearchSpec::new(&scenario)
    }
}

/// The commands that begin and end a fault.
#[derive(Clone, PartialEq)]
struct Fault {
    begin: Vec<String>,
    end: Vec<String>,
    can_be_permanent: bool,
}

/// All faults that the documentation promises for a scope.
fn faults_in_scope(spec: &SearchSpec, world: &World) -> Vec<Fault> {
    let class = |selector: &NodeSelector| if let NodeSelector::Role(class) = selector { class.nodes(world) } else { Vec::new() };
    let nodes: Vec<NodeId> = spec.nodes.iter().flat_map(class).collect();
    let name = |node: &NodeId| world.node_name(*node).to_string();
    let is_broker = |node: &NodeId| world.brokers.contains_key(&node.0);
    let have_link =
        |a: &NodeId, b: &NodeId| is_broker(a) || is_broker(b) || [a, b].iter().all(|node| world.controllers.contains_key(&node.0));
    let mut groups: Vec<Vec<NodeId>> = nodes.iter().map(|node| vec![*node]).collect();
    let can_fail = |rack: &Vec<NodeId>| rack.len() > 1 && rack.iter().filter(|node| is_broker(node)).all(|node| nodes.contains(node));
    groups.extend(world.racks().iter().map(|rack| world.rack_nodes(rack)).filter(can_fail));
    let mut faults = Vec::new();
    for kind in spec.kinds.iter().map(|kind| kind.name()) {
        let mut add = |begin, end, can_be_permanent| faults.push(Fault { begin, end, can_be_permanent });
        for (a, b) in nodes.iter().flat_map(|a| nodes.iter().map(move |b| (a, b))).filter(|(a, b)| a != b && have_link(a, b)) {
            let (link, usual) = (format!("{} {}", name(a), name(b)), world.network.default_link(*a, *b));
            match kind {
                "cut" if a < b => add(vec![format!("cut {link}")], vec![format!("heal {link}")], true),
                "cut-one-way" => add(vec![format!("cut {} -> {}", name(a), name(b))], vec![format!("heal {link}")], true),
                "slow" if a < b => {
                    let end = format!("slow {link} latency={}us jitter={}us", usual.latency, usual.jitter);
                    add(vec![format!("slow {link} latency=40ms")], vec![end], true);
                }
                _ => {}
            }
        }
        for group in &groups {
            let each = |verb: &str| group.iter().map(|node| format!("{verb} {}", name(node))).collect();
            let all = Vec::from_iter(group.iter().map(name)).join(",");
            let reopen = world.clients.get(&group[0]).and_then(|client| client.to_command()).map(|command| vec![command.to_string()]);
            match (kind, reopen) {
                ("stop", Some(reopen)) => add(each("close"), reopen, false),
                ("kill", Some(reopen)) => add(each("kill"), reopen, false),
                ("pause", reopen) if group.len() == 1 => add(each("pause"), each("resume"), reopen.is_none()),
                ("stop", None) if group.len() == 1 => add(each("stop"), each("start"), true),
                ("isolate", None) => add(vec![format!("isolate {all}")], vec![format!("heal {all}")], true),
                ("kill" | "power-loss" | "lose-disk", None) => add(each(kind), each("start"), true),
                _ => {}
            }
        }
    }
    faults.retain(|fault| !fault.begin.iter().any(|line| spec.spared.contains(line)));
    faults
}

/// A random delay of up to 30 s. Every order of magnitude is likely, because races take milliseconds and timeouts take seconds.
fn random_delay(rng: &mut Rng) -> Micros {
    let span = pick(rng, &[0, 3, 10, 30, 30, 300, 4_000, 8_000, 30_000]) * MILLISECOND;
    if span == 0 { 0 } else { rng.up_to(span) }
}

/// Two records for any one partition, which the search may not have written to.
fn random_traffic(rng: &mut Rng, spec: &SearchSpec, world: &World) -> Vec<String> {
    let partition = pick(rng, &world.partitions(&"t".into())).partition;
    let sends = ["", "after 10ms "].map(|delay| format!("{delay}send p t partition={partition} value=own"));
    match spec.scenario.contains("transactional.id") {
        true => ["begin p".to_owned()].into_iter().chain(sends).chain(["after 20ms commit p".to_owned()]).collect(),
        false => sends.into(),
    }
}

/// Returns the timed commands of a random schedule, in order.
fn random_schedule(rng: &mut Rng, report: &SearchReport, faults: &[Fault], world: &World) -> Vec<(Micros, String)> {
    let (SearchReport { question: spec, durations, .. }, is_own) = (report, rng.ratio(1, 2));
    let traffic = if is_own { random_traffic(rng, spec, world) } else { report.traffic.iter().map(Command::to_string).collect() };
    // While the scenario still changes the cluster, the time of a write matters.
    let start = world.now + if is_own && spec.scenario.contains("after") { rng.up_to(15 * SECOND) } else { 0 };
    let mut lines: Vec<(Micros, String)> = traffic.iter().map(|line| (start, line.clone())).collect();
    let mut anchors = vec![start];
    // A fault can also begin at any distance from a waiting line.
    anchors.extend(world.deferred_times().max().map(|due| world.now + rng.up_to(due - world.now)));
    let mut last: Option<(Fault, Micros)> = None;
    // A scope can be without faults, such as `cut` among the controllers of a ZooKeeper cluster, and the scenario alone breaks the promise.
    for _ in (0..spec.faults).filter(|_| !faults.is_empty()) {
        let (fault, at) = (pick(rng, faults), pick(rng, &anchors) + random_delay(rng));
        let lasts = pick(rng, durations).finite().or((!fault.can_be_permanent).then(|| durations[0].finite()).flatten());
        // A link that is cut twice would be healed early by the first fault's end.
        if last.as_ref().is_some_and(|(other, until)| *other == fault && at <= *until) {
            continue;
        }
        lines.extend(fault.begin.iter().map(|line| (at, line.clone())));
        lines.extend(lasts.into_iter().flat_map(|lasts| fault.end.iter().map(move |line| (at + lasts, line.clone()))));
        anchors = [at, at, at + 3 * SECOND].into_iter().chain(lasts.map(|lasts| at + lasts)).collect();
        last = Some((fault, lasts.map_or(Micros::MAX, |lasts| at + lasts)));
    }
    // The traffic comes again some time after the fault has been noticed. A transaction can't, because the first may still be open.
    if !spec.scenario.contains("transactional.id") && rng.ratio(1, 3) {
        let at = anchors[0] + LATE_WRITE_DELAY + rng.up_to(LATE_WRITE_DELAY);
        lines.extend(traffic.iter().map(|line| (at, line.clone())));
    }
    lines.sort_by_cached_key(|(at, _)| *at);
    lines
}

/// Judges the whole run as a report does. The search starts its accounting only at the end of the scenario.
fn breaks_promise(spec: &SearchSpec, (base, account): &(World, ClientAccounting), schedule: &[(Micros, String)]) -> bool {
    let (mut world, mut account) = (base.clone(), account.clone());
    let end = schedule.last().map_or(base.now, |(at, _)| *at) + SETTLE_DURATION;
    for (at, line) in schedule.iter().map(|(at, line)| (*at, Some(line))).chain([(end, None)]) {
        loop {
            let facts = world.drain_facts();
            account.on_facts(&world, &facts);
            if world.next_at().is_none_or(|next| next > at) {
                break;
            }
            world.step();
        }
        world.idle_to(at);
        let Some(line) = line else { break };
        let mut apply = |line: &str| world.apply(&Command::parse(line).expect("a command"));
        // One fault can make another impossible. But a broker that is still shutting down must not stay down for good.
        if apply(line).is_err()
            && let Some(broker) = line.strip_prefix("start ")
        {
            _ = apply(&format!("on Stopped from={broker} {line}"));
        }
    }
    RunReview::new(std::slice::from_ref(&spec.promise), &account, &world).verdicts[0].outcome == Outcome::Broken
}

#[test]
fn random_schedules_never_beat_the_search() {
    // Why: the search skips instants, states and brokers that it takes to be equal to others. If it is wrong, it gives a false all-clear.
    let number = |text: &str| text.parse::<usize>().expect("a number");
    let size = std::env::var("SEARCH_COVERAGE").ok();
    let (scopes, schedules) = size.as_ref().and_then(|size| size.split_once('x')).map_or(DEFAULT_SIZE, |(a, b)| (number(a), number(b)));
    let first = std::env::var("SEARCH_COVERAGE_SEED").map_or(DEFAULT_SEED, |seed| number(&seed));
    let (mut kept, mut confirmed, mut misses) = (0, 0, Vec::new());
    for seed in first.. {
        let mut rng = Rng::stream(seed as u64, "coverage");
        let spec = random_scope(&mut rng);
        println!("scope {seed}: {spec:?}");
        let mut search = FaultSearch::new(spec, Shard::ALL).unwrap_or_else(|error| panic!("scope {seed}: {error}"));
        while search.level().tally.broken == 0 && search.advance(100_000) {}
        // This also checks that a found schedule replays.
        search.finish();
        let (spec, outcome) = (&search.report().question, search.report().outcome());
        if matches!(outcome, SearchOutcome::NotTested(_)) {
            continue;
        }
        let ScenarioResult { world, facts, .. } = runner::run(&spec.scenario);
        let mut account = ClientAccounting::begin(&World::new());
        account.on_facts(&world, &facts);
        let (faults, base) = (faults_in_scope(spec, &world), (world, account));
        let breaking = (0..schedules)
            .map(|_| random_schedule(&mut rng, search.report(), &faults, &base.0))
            .find(|one| breaks_promise(spec, &base, one));
        println!("scope {seed}: {outcome:?} with {} faults; broken at random: {}", search.level().faults, breaking.is_some());
        if outcome == SearchOutcome::Broken {
            confirmed += usize::from(breaking.is_some());
            continue;
        }
        if let Some(schedule) = breaking {
            let lines = schedule.iter().map(|(at, line)| format!("@{}.{:06} {line}\n", (at - EPOCH) / SECOND, (at - EPOCH) % SECOND));
            let SearchSpec { scenario, promise, kinds, nodes, spared, lasts, faults, .. } = spec;
            println!("MISSED: {kinds:?} {nodes:?} without {spared:?} {lasts:?} {faults}\n{scenario}{}{promise}", String::from_iter(lines));
            misses.push(seed);
        }
        kept += 1;
        if kept >= scopes && confirmed > 0 || kept == 2 * scopes {
            break;
        }
    }
    assert!(misses.is_empty(), "random schedules broke the promise in the scopes {misses:?}");
    assert!(confirmed > 0, "the random schedules do not even find what the search finds");
}

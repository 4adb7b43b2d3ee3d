//! Tests that random schedules never beat the search: where the search finds nothing, random faults within its scope find nothing either.
//!
//! The schedules are made here from scenario commands alone. They share neither the search's instants nor its choice of brokers, and half
//! of them not its traffic either.
//!
//! `SEARCH_COVERAGE=200x500` tests 200 scopes with 500 schedules each, and `SEARCH_COVERAGE_SEED=1000` starts at another scope.

use kafka_playground::lab::review::RunReview;
use kafka_playground::lab::runner::{self, ScenarioResult};
use kafka_playground::search::FaultSearch;
use kafka_playground::search::evidence::SearchOutcome;
use kafka_playground::search::fault::{FaultDuration, FaultKind, NodeSelector};
use kafka_playground::search::report::{SearchReport, SearchSpec, Shard};
use kafka_playground::sim::rng::Rng;
use kafka_playground::sim::{EPOCH, MILLISECOND, Micros, NodeId, SECOND};
use kafka_playground::world::World;
use kafka_playground::world::account::ClientAccounting;
use kafka_playground::world::command::Command;
use kafka_playground::world::promise::Outcome;

/// The number of scopes, and of schedules per scope, in an ordinary test run.
const DEFAULT_SIZE: (usize, usize) = (5, 60);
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

fn pick<T: Clone>(rng: &mut Rng, choices: &[T]) -> T {
    choices[rng.below(choices.len() as u64) as usize].clone()
}

fn random_scope(rng: &mut Rng) -> SearchSpec {
    let brokers = pick(rng, &[2, 2, 3, 3, 4]);
    let is_zookeeper = rng.ratio(1, 5);
    let version = match is_zookeeper {
        true => "profile=3.9-zk zookeeper.session.timeout.ms=3000".to_owned(),
        false => format!("broker.session.timeout.ms=3000 {}", pick(rng, &["", "", "elr=off", "truncate=hw elr=off", "controllers=1"])),
    };
    let racks = pick(rng, &["", "", "racks=a,b", "racks=a,a,b"]);
    let count = 1 + pick(rng, &[0, 1, 1, 1, 2, 2]).min(brokers - 1);
    let mut replicas = || {
        let mut ids: Vec<usize> = (1..=brokers).collect();
        Vec::from_iter((0..count).map(|_| ids.remove(rng.below(ids.len() as u64) as usize).to_string())).join(",")
    };
    let partitions = [replicas(), replicas(), replicas()];
    let placement = partitions[..pick(rng, &[1, 1, 1, 2, 3])].join("/");
    let (min_isr, unclean) = (1 + rng.below(count.min(2) as u64), rng.ratio(1, 3));
    let transactional = "transactional.id=t transaction.timeout.ms=10000";
    let producer = pick(rng, &["", "", "linger.ms=0", "acks=1", "acks=1 linger.ms=0", "enable.idempotence=false", transactional]);
    let promise =
        pick(rng, &["nothing-lost", "nothing-lost", "nothing-lost", "nothing-lost", "stored-once", "key-order", "nothing-read-lost"]);
    let others = ["read-once", "read-all", "read-all", "read-within 25s", "online-within 12s", "write-within 12s"];
    let promise = if rng.ratio(1, 4) { pick(rng, &others) } else { promise };
    let reader = pick(rng, &["", "auto.offset.reset=earliest", "process=300ms", "client.rack=a"]);
    let consumer =
        if promise.contains("read") { format!("consumer c topics=t group=g {reader} {CONSUMER_TIMEOUTS}\n") } else { String::new() };
    let change = if promise.contains("read") { pick(rng, &["", "", "", "partitions t 3\n"]) } else { "" };
    let earlier = if producer != transactional && rng.ratio(1, 2) { "produce p t value=earlier\n" } else { "" };
    let has_stream = producer != transactional && rng.ratio(1, 8);
    let stream = if has_stream { "rate p t 2/s key=a,b,c\n" } else { "" };
    let ids = [1, 2].map(|_| 1 + rng.below(brokers as u64));
    let left_behind = match (rng.below(16), ids) {
        (0, [a, _]) => format!("after 2s stop {a}\nafter 12s start {a}\n"),
        (1, [a, b]) if a != b => format!("after 1s cut {a} {b}\n"),
        (2, [a, _]) => format!("kill {a}\nafter 8s start {a}\n"),
        _ => String::new(),
    };
    let scenario = format!(
        "cluster brokers={brokers} seed={} {racks} {version} {BROKER_TIMEOUTS} {RACK_AWARE_FETCHING}\n\
         topic t replicas={placement} min.insync.replicas={min_isr} unclean.leader.election.enable={unclean}\n\
         producer p {producer} {PRODUCER_TIMEOUTS}\n{consumer}wait 2s\n{earlier}{stream}{change}wait {}ms\n{left_behind}",
        rng.below(1_000),
        1 + rng.below(3_000)
    );
    let kinds: Vec<FaultKind> = (0..1 + rng.below(3)).map(|_| pick(rng, &FaultKind::ALL).1).collect();
    let nodes = pick(rng, &["brokers", "brokers", "brokers", "brokers,clients", "brokers,controllers"]);
    let spared = (0..rng.below(3)).map(|_| format!("{} {}", pick(rng, &kinds).name(), 1 + rng.below(brokers as u64))).collect();
    let lasts = if rng.ratio(1, 3) { vec![FaultDuration::For(pick(rng, &[2, 5, 12, 20]) * SECOND)] } else { Vec::new() };
    let has_coordinator = producer == transactional || promise.contains("read");
    let is_slow = has_stream || !left_behind.is_empty() || (has_coordinator && placement.contains('/'));
    SearchSpec {
        promise: kafka_playground::search::parse_promise(&format!("promise {promise}")).expect("a promise"),
        faults: if is_slow || (nodes.contains("controllers") && kinds.len() > 1) { 1 } else { pick(rng, &[1, 2, 2]) },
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
    let mut groups: Vec<Vec<NodeId>> = nodes.iter().map(|node| vec![*node]).collect();
    groups.extend(world.racks().iter().map(|rack| world.rack_nodes(rack)).filter(|rack| rack.len() > 1));
    let mut faults = Vec::new();
    for kind in spec.kinds.iter().map(|kind| kind.name()) {
        let mut add = |begin, end, can_be_permanent| faults.push(Fault { begin, end, can_be_permanent });
        for (a, b) in nodes.iter().flat_map(|a| nodes.iter().map(move |b| (a, b))).filter(|(a, b)| a != b && (is_broker(a) || is_broker(b)))
        {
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
    let mut last: Option<(Fault, Micros)> = None;
    for _ in 0..spec.faults {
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
        // One fault can make another impossible.
        line.into_iter().for_each(|line| _ = world.apply(&Command::parse(line).expect("a command")));
    }
    RunReview::new(std::slice::from_ref(&spec.promise), &account, &world).verdicts[0].outcome == Outcome::Broken
}

#[test]
fn random_schedules_never_beat_the_search() {
    // Why: the search skips instants, states and brokers that it takes to be equal to others. If it is wrong, it gives a false all-clear.
    let number = |text: &str| text.parse::<usize>().expect("a number");
    let size = std::env::var("SEARCH_COVERAGE").ok();
    let (scopes, schedules) = size.as_ref().and_then(|size| size.split_once('x')).map_or(DEFAULT_SIZE, |(a, b)| (number(a), number(b)));
    let first = std::env::var("SEARCH_COVERAGE_SEED").map_or(0, |seed| number(&seed));
    let (mut kept, mut confirmed, mut misses) = (0, 0, Vec::new());
    for seed in first.. {
        let mut rng = Rng::stream(seed as u64, "coverage");
        let mut search = FaultSearch::new(random_scope(&mut rng), Shard::ALL).unwrap_or_else(|error| panic!("scope {seed}: {error}"));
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

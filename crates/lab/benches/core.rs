//! Measures the core: events and requests per second, seeks in a long history, the cost of a snapshot, and the search.
//!
//! `cargo bench --bench core -- instructions` instead counts instructions per event under valgrind. Other load on the machine doesn't
//! affect that count.
#![allow(clippy::disallowed_methods, clippy::manual_checked_ops)] // a benchmark measures real time, and prints no ratio when the budget is 0

use bytes::Bytes;
use kafka_lab::kafka::protocol::Request;
use kafka_lab::kafka::record::{Record, RecordBatch, TopicPartition};
use kafka_lab::lab::Lab;
use kafka_lab::lab::change::Change;
use kafka_lab::lab::pair::TwinPair;
use kafka_lab::language::command::{Command, Outside};
use kafka_lab::search::job::{Job, JobProgress, JobRequest};
use kafka_lab::search::report::SearchSpec;
use kafka_lab::sim::rng::Rng;
use kafka_lab::sim::{EPOCH, SECOND, SortedMap};
use kafka_lab::world::World;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::rc::Rc;
use std::time::{Duration, Instant};

/// A cluster under load.
struct Load {
    name: &'static str,
    scenario: String,
    /// How many events to measure.
    events: u64,
    /// The target throughput in events per second, or 0 if there is no target.
    target_rate: u64,
}

fn loads() -> Vec<Load> {
    let clients = |n: i32, rate: u32| {
        let mut text = String::new();
        for i in 1..=n {
            text += &format!("producer p{i}\nconsumer c{i} topics=t group=g\nrate p{i} t {rate}/s key=a,b,c,d,e,f,g,h\n");
        }
        text
    };
    // These consumers have no group. A group would create `__consumer_offsets`, whose 50 partitions would be in every follower's fetch.
    let plain = "producer p1\nproducer p2 acks=1\nconsumer c1 assign=t-0,t-1,t-2,t-3\nconsumer c2 assign=t-0,t-1\n\
                 rate p1 t 200/s key=a,b,c,d\nrate p2 t 200/s key=e,f,g,h\n";
    let scenario = |brokers: i32, partitions: i32, more: String| {
        format!("cluster brokers={brokers} seed=1\ntopic t partitions={partitions} replication=3\n{more}wait 10s\n")
    };
    vec![
        Load { name: "3 brokers, 4 partitions, load", scenario: scenario(3, 4, plain.into()), events: 1_000_000, target_rate: 3_000_000 },
        Load { name: "the same with groups", scenario: scenario(3, 4, clients(2, 200)), events: 500_000, target_rate: 0 },
        Load { name: "10 brokers, 50 partitions, load", scenario: scenario(10, 50, clients(5, 200)), events: 500_000, target_rate: 0 },
        Load { name: "100 brokers, 1000 partitions, idle", scenario: scenario(100, 1_000, String::new()), events: 200_000, target_rate: 0 },
        Load {
            name: "100 brokers, 1000 partitions, load",
            scenario: scenario(100, 1_000, clients(10, 500)),
            events: 200_000,
            target_rate: 0,
        },
    ]
}

/// Runs a scenario and returns the resulting world.
fn world(scenario: &str) -> World {
    let mut world = World::new();
    for line in scenario.lines() {
        let Ok(Some(command)) = Command::parse_line(line) else { panic!("cannot read {line}") };
        let Ok(id) = world.apply(&command) else { panic!("refused: {line}") };
        while world.take_answer(id).is_none() {
            world.facts.clear();
            assert!(world.step(), "an answer to {line}");
        }
    }
    world
}

fn run(world: &mut World, events: u64) {
    for _ in 0..events {
        world.step();
        world.facts.clear();
    }
}

fn per_second(count: u64, time: Duration) -> u64 {
    (u128::from(count) * 1_000_000_000 / time.as_nanos().max(1)) as u64
}

/// Measures the throughput of a bare priority queue as a baseline. Machines differ by more than a factor of two, so compare results from
/// different machines only relative to this baseline.
fn reference() {
    const EVENTS: u64 = 10_000_000;
    let mut rng = Rng::stream(1, "reference");
    let mut queue: BinaryHeap<_> = (0..1_000).map(|event| Reverse((rng.below(1_000_000), event))).collect();
    let began = Instant::now();
    for _ in 0..EVENTS {
        if let Some(Reverse((at, event))) = queue.pop() {
            queue.push(Reverse((at + rng.below(1_000_000), event)));
        }
    }
    let time = began.elapsed();
    std::hint::black_box(queue);
    println!("{:<38} {:>12} {:>7} ns", "reference: a bare priority queue", per_second(EVENTS, time), time.as_nanos() / u128::from(EVENTS));
}

fn speed() {
    println!("{:<38} {:>12} {:>10}  {:>12}", "events", "a second", "each", "of budget");
    reference();
    for load in loads() {
        let start = world(&load.scenario);
        // Take the fastest of three runs, because other load on the machine can only slow a run down.
        let best = (0..3).map(|_| {
            let mut world = start.clone();
            let began = Instant::now();
            run(&mut world, load.events);
            began.elapsed()
        });
        let time = best.min().unwrap_or_default();
        let rate = per_second(load.events, time);
        let ratio = if load.target_rate == 0 {
            String::new()
        } else {
            format!("{}.{:02}", rate / load.target_rate, rate % load.target_rate * 100 / load.target_rate)
        };
        println!("{:<38} {rate:>12} {:>7} ns  {ratio:>12}", load.name, time.as_nanos() / u128::from(load.events));
    }
}

/// Measures sequential Produce requests from a stock client, each with a batch of one record.
fn outside() {
    const REQUESTS: i32 = 100_000;
    println!("\n{:<38} {:>12} {:>10}", "requests of a stock client", "a second", "each");
    let record = Record {
        id: None,
        key: None,
        value: Some("x".repeat(100).into()),
        timestamp_ms: 0,
        coordinator: None,
        headers: None,
        filler_bytes: 0,
    };
    let Some((first, rest)) = RecordBatch::new([record]).to_bytes(0) else { return };
    let bytes: Bytes = [&first[..], &rest].concat().into();
    for acks in [1, -1] {
        let mut world = world("cluster brokers=3 seed=1 latency=200us\ntopic t replicas=1,2,3\nwait 10s\n");
        _ = world.apply(&Command::Outside(Outside::Connect { connection: 1, client: "checkout".into(), broker: 1, library: None }));
        let began = Instant::now();
        for call in 0..REQUESTS {
            let Ok(batch) = RecordBatch::from_bytes(bytes.clone(), 0) else { return };
            let request = Request::Produce {
                transactional_id: None,
                adds_partitions: false,
                acks,
                timeout: SECOND,
                topic_ids: SortedMap::new(),
                batches: vec![(TopicPartition::new(&"t".into(), 0), batch)],
            };
            _ = world.apply(&Command::Outside(Outside::Request { connection: 1, call, request: Rc::new(request) }));
            while world.take_replies().is_empty() && world.step() {
                world.facts.clear();
            }
        }
        let time = began.elapsed();
        println!("{:<38} {:>12} {:>7} ns", format!("acks={acks}"), per_second(REQUESTS as u64, time), time.as_nanos() / REQUESTS as u128);
    }
}

fn percentile(times: &mut [Duration], part: usize) -> Duration {
    times.sort();
    times.get((times.len() * part / 100).min(times.len().saturating_sub(1))).copied().unwrap_or_default()
}

fn seeks() {
    const EVENTS: u64 = 1_000_000;
    let mut lab = Lab::new();
    for line in loads().first().map(|l| l.scenario.clone()).unwrap_or_default().lines() {
        let Ok(Some(command)) = Command::parse_line(line) else { continue };
        let Ok(id) = lab.apply(&command) else { panic!("refused: {line}") };
        while lab.take_answer(id).is_none() && lab.step() {}
    }
    let began = Instant::now();
    while lab.world().step < EVENTS {
        lab.step();
    }
    let lived = began.elapsed();
    let end = lab.end_at();
    println!("\n{EVENTS} events recorded in {} ms: {} a second", lived.as_millis(), per_second(EVENTS, lived));
    let mut rng = Rng::stream(1, "seeks");
    let mut times: Vec<Duration> = (0..200)
        .map(|_| {
            let at = EPOCH + rng.up_to(end - EPOCH);
            let began = Instant::now();
            lab.seek(at);
            began.elapsed()
        })
        .collect();
    println!("random seek: p50 {} µs, p99 {} µs", percentile(&mut times, 50).as_micros(), percentile(&mut times, 99).as_micros());
    lab.seek(end);
    let mut pair = TwinPair::new(&lab, Change::setting("acks=all")).unwrap_or_else(|| panic!("no producer"));
    while pair.catch_up(&lab, usize::MAX) {}
    let mut times: Vec<Duration> = (0..200)
        .map(|_| {
            let at = EPOCH + rng.up_to(end - EPOCH);
            let began = Instant::now();
            lab.seek(at);
            pair.catch_up(&lab, usize::MAX);
            began.elapsed()
        })
        .collect();
    println!(
        "the same with its twin: p50 {} µs, p99 {} µs",
        percentile(&mut times, 50).as_micros(),
        percentile(&mut times, 99).as_micros()
    );
    let mut times: Vec<Duration> = (0..50)
        .map(|_| {
            let began = Instant::now();
            lab.step_back();
            began.elapsed()
        })
        .collect();
    println!("step back: p50 {} µs, p99 {} µs", percentile(&mut times, 50).as_micros(), percentile(&mut times, 99).as_micros());
}

/// Resident memory in KiB, on systems that report it.
fn resident_kib() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    status.lines().find_map(|l| l.strip_prefix("VmRSS:"))?.split_whitespace().next()?.parse().ok()
}

fn snapshots() {
    println!();
    for load in loads() {
        let mut world = world(&load.scenario);
        run(&mut world, 50_000);
        const COPIES: u64 = 200;
        let before = resident_kib();
        let mut kept = Vec::new();
        let began = Instant::now();
        for _ in 0..COPIES {
            kept.push(world.clone());
        }
        let time = began.elapsed();
        let bytes = match (before, resident_kib()) {
            (Some(before), Some(after)) => format!("{} KiB", after.saturating_sub(before) / COPIES),
            _ => "unknown size".into(),
        };
        println!("snapshot of {:<38} {:>8} µs, {bytes}", load.name, time.as_micros() as u64 / COPIES);
    }
}

/// Moves 500 GB to another broker, as one partition and as a hundred.
fn moves() {
    println!();
    for partitions in [1, 100] {
        let mut scenario = format!("cluster brokers=4\ntopic t replicas={}\n", vec!["1,2,3"; partitions].join("/"));
        scenario += "fill t 500GB\nnetwork 1,2,3,4 rate=125MB/s\n";
        scenario.extend((0..partitions).map(|partition| format!("reassign t-{partition} 1,2,4\n")));
        let began = Instant::now();
        let world = world(&(scenario + "wait in-sync t"));
        let (time, memory) = (began.elapsed(), resident_kib().unwrap_or(0) / 1024);
        let simulated = (world.now - EPOCH) / SECOND;
        println!("500 GB in {partitions:>3} partitions: {simulated} s simulated, {} events, {time:.2?}, {memory} MiB resident", world.step);
    }
}

/// Measures the default search of three brokers and twelve partitions on one core, as the page runs it: until it has tried all single
/// faults, or has found a loss and its remedy.
fn searches() {
    println!("\n{:<38} {:>12} {:>10}  {:>12}", "search", "runs", "took", "budget");
    let cluster = "cluster brokers=3\ntopic orders partitions=12 replication=3 min.insync.replicas=2\n";
    for (name, lines, has_loss, budget_ms) in [
        ("all single faults", "producer p1", false, 2_000),
        ("the same with a group", "producer p1\nconsumer c1 topics=orders group=g", false, 2_000),
        ("acks=1: a loss and its remedy", "producer p1 acks=1", true, 5_000),
        ("one replica: a loss and its remedy", "topic audit replicas=2/3", true, 5_000),
    ] {
        let began = Instant::now();
        let Ok(mut job) = Job::new(JobRequest::Search(SearchSpec::new(&format!("{cluster}{lines}\nwait 8s\n")))) else { panic!("{name}") };
        let (mut runs, mut has_remedy) = (0, false);
        while let Some(progress) = job.advance(|| 0) {
            match progress {
                JobProgress::Searched(report) => runs = report.evidence.kept_runs + report.evidence.open_runs,
                JobProgress::Remedy(remedy) => has_remedy = remedy.is_some(),
                _ => {}
            }
        }
        assert_eq!(has_remedy, has_loss, "{name}");
        println!("{name:<38} {runs:>12} {:>7} ms  {budget_ms:>9} ms", began.elapsed().as_millis());
    }
}

/// Counts instructions per event. Runs this program twice under valgrind and takes the difference, which excludes the setup.
fn instructions() {
    const FEW: u64 = 20_000;
    const MANY: u64 = 120_000;
    for (index, load) in loads().iter().enumerate().take(2) {
        let count = |events: u64| -> Option<u64> {
            let this = std::env::current_exe().ok()?;
            let output = std::process::Command::new("valgrind")
                .args(["--tool=callgrind", "--callgrind-out-file=/dev/null"])
                .arg(this)
                .args(["events", &index.to_string(), &events.to_string()])
                .output()
                .ok()?;
            let text = String::from_utf8_lossy(&output.stderr).into_owned();
            let line = text.lines().find_map(|l| l.split_once("Collected : ").map(|(_, n)| n.trim().to_string()))?;
            line.parse().ok()
        };
        match (count(FEW), count(MANY)) {
            (Some(few), Some(many)) => println!("{:<38} {:>8} instructions an event", load.name, (many - few) / (MANY - FEW)),
            _ => return println!("valgrind is not here: no instructions counted"),
        }
    }
}

fn main() {
    let args: Vec<String> = std::env::args().skip(1).filter(|a| a != "--bench").collect();
    let words: Vec<&str> = args.iter().map(String::as_str).collect();
    match words.as_slice() {
        // `cargo test` only checks that the benchmark runs.
        [] if !std::env::args().any(|a| a == "--bench") => run(&mut world("cluster brokers=1\nwait 1s"), 100),
        [] => {
            moves();
            speed();
            outside();
            seeks();
            snapshots();
            searches();
        }
        ["moves"] => moves(),
        ["speed"] => speed(),
        ["outside"] => outside(),
        ["seeks"] => seeks(),
        ["snapshots"] => snapshots(),
        ["search"] => searches(),
        ["instructions"] => instructions(),
        ["events", index, events] => {
            let (index, events) = (index.parse().unwrap_or(0), events.parse().unwrap_or(0));
            if let Some(load) = loads().get::<usize>(index) {
                run(&mut world(&load.scenario), events);
            }
        }
        found => {
            println!(
                "found {found:?}, expected moves, speed, outside, seeks, snapshots, search, instructions, or nothing for the first six"
            )
        }
    }
}

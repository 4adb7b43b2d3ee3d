//! Runs clients through a rolling restart, a crash and a preferred election. Several clients share a cluster, each with its own topic.

use super::delivery::{Delivery, PARTITIONS};
use super::program::Program;
use super::report::{FAULTS, Report};
use super::server::{ClusterProcess, Commands};
use std::panic::resume_unwind;
use std::sync::mpsc::TryRecvError;
use std::thread;
use std::time::{Duration, Instant};

/// The short session timeout and the small internal topics only save time. The slow replication keeps records in flight, so that a fault
/// forces clients to retry.
const CLUSTER: &str = "\
cluster brokers=3 broker.session.timeout.ms=3000 broker.heartbeat.interval.ms=500 auto.leader.rebalance.enable=false \
  offsets.topic.num.partitions=12 transaction.state.log.num.partitions=12
slow 1 2 latency=15ms
slow 1 3 latency=15ms
slow 2 3 latency=15ms
";

#[derive(Clone, Copy, Debug)]
enum Event {
    Stop(u8),
    Kill(u8),
    Start(u8),
    ElectPreferred,
}

use Event::{ElectPreferred, Kill, Start, Stop};

const EVENTS: [Event; 9] = [Stop(1), Start(1), Stop(2), Start(2), Stop(3), Start(3), Kill(1), Start(1), ElectPreferred];

/// The preferred election includes these topics, so that coordinators move too.
const INTERNAL_TOPICS: [&str; 2] = ["__consumer_offsets", "__transaction_state"];

/// How many clients share a cluster. More would overload a machine with two cores.
const MAX_CLIENTS: usize = 14;
/// How often each client gets the next number to write.
const SEND_INTERVAL: Duration = Duration::from_millis(100);
/// A client with this many unacknowledged numbers gets no more, so a busy machine builds up no backlog.
const MAX_UNACKED: usize = 5;
/// How many new numbers each client must write and read before the first event, and after each event.
const MIN_PROGRESS: usize = 3;
/// How long a client or a broker may take to recover. Only a failing test waits this long.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(120);

/// A client that has not failed so far.
struct RunningClient<'a> {
    report: &'a mut Report,
    program: Program,
    delivery: Delivery,
    is_ready: bool,
    /// How many numbers the client must have had acknowledged and have read before the test continues.
    goal: usize,
    /// The leader of each partition of the client's topic after the previous event.
    leaders: Vec<String>,
    leader_changes: usize,
}

impl RunningClient<'_> {
    /// Checks the client's new output, and gives it the next number.
    fn tick(&mut self, is_sending: bool) -> Result<(), String> {
        loop {
            match self.program.lines.try_recv() {
                Ok(line) => match line.strip_prefix("client ") {
                    Some(title) => (self.report.title, self.is_ready) = (title.to_string(), true),
                    None => self.delivery.on_line(&line)?,
                },
                Err(TryRecvError::Empty) => break,
                Err(TryRecvError::Disconnected) => return Err("the program exited".into()),
            }
        }
        if is_sending && self.is_ready && self.delivery.sent < self.delivery.acked() + MAX_UNACKED {
            self.program.write_line(&self.delivery.sent.to_string())?;
            self.delivery.sent += 1;
        }
        Ok(())
    }

    fn check_goal(&self) -> Result<(), String> {
        let (acked, read, goal) = (self.delivery.acked(), self.delivery.read(), self.goal);
        if acked.min(read) >= goal {
            return Ok(());
        }
        Err(format!("found {acked} numbers acknowledged and {read} read in the slowest partition, expected {goal}"))
    }

    /// Fails if a fault moved no leader of the client's topic, because the client would then pass without being tested.
    fn check_leaders(&mut self, commands: &Commands, must_move: bool) -> Result<(), String> {
        let leaders = describe(commands, self.report.client.name, "leader=")?;
        let moved = leaders.iter().zip(&self.leaders).filter(|(now, before)| now != before).count();
        (self.leaders, self.leader_changes) = (leaders, self.leader_changes + moved);
        if must_move && moved == 0 { Err("no leader of the client's topic moved".into()) } else { Ok(()) }
    }
}

struct FaultTest<'a> {
    clients: Vec<RunningClient<'a>>,
    start: Instant,
    /// The latest event, for messages.
    stage: String,
    is_sending: bool,
}

impl FaultTest<'_> {
    /// Applies a check to each client. A client that fails it is reported and stopped, and the others continue.
    fn check_each(&mut self, mut check: impl FnMut(&mut RunningClient) -> Result<(), String>) {
        self.clients.retain_mut(|client| {
            let Err(why) = check(client) else { return true };
            let why = format!("after {}: {why}; see {}", self.stage, client.program.log.display());
            client.report.record(FAULTS, self.start.elapsed(), Err(why));
            false
        });
    }

    /// Keeps the clients running until the condition holds, or for `RECOVERY_TIMEOUT`.
    fn run_until(&mut self, mut condition: impl FnMut(&[RunningClient]) -> bool) {
        let (start, is_sending) = (Instant::now(), self.is_sending);
        while !condition(&self.clients) && start.elapsed() < RECOVERY_TIMEOUT {
            thread::sleep(SEND_INTERVAL);
            self.check_each(|client| client.tick(is_sending));
        }
    }

    /// Waits until every client has written and read all numbers so far, and `more` new ones, in every partition.
    fn await_progress(&mut self, more: usize) {
        self.clients.iter_mut().for_each(|client| client.goal = client.delivery.sent + more);
        let mut slowest = "none";
        self.run_until(|clients| {
            let waiting = clients.iter().find(|client| client.check_goal().is_err());
            waiting.inspect(|client| slowest = client.report.client.name).is_none()
        });
        self.check_each(|client| client.check_goal());
        let seconds = self.start.elapsed().as_secs_f32();
        println!("  {seconds:>5.1} s  after {}, {} clients made progress; the last was {slowest}", self.stage, self.clients.len());
    }
}

/// Runs the clients through the faults, and adds the results to their reports.
pub(super) fn run(reports: &mut [Report]) -> Result<(), String> {
    reports.chunks_mut(MAX_CLIENTS).try_for_each(run_together)
}

fn run_together(reports: &mut [Report]) -> Result<(), String> {
    let topics: Vec<_> = reports.iter().map(|report| report.client.name).collect();
    println!("\n· running through broker faults: {}", topics.join(", "));
    let server = ClusterProcess::start_scenario("faults", CLUSTER)?;
    let commands = server.commands();
    let mut test = FaultTest { clients: Vec::new(), start: Instant::now(), stage: "the start".into(), is_sending: true };
    for report in reports {
        let client = report.client;
        commands.run(&format!("topic {} partitions={PARTITIONS}", client.name))?;
        let program = Program::start(client, FAULTS, &[&server.all_addresses, client.name])?;
        let delivery = Delivery::new(client.is_idempotent);
        test.clients.push(RunningClient { report, program, delivery, is_ready: false, goal: 0, leaders: Vec::new(), leader_changes: 0 });
    }
    test.await_progress(MIN_PROGRESS);
    test.check_each(|client| client.check_leaders(&commands, false));
    for event in EVENTS {
        test.stage = format!("{event:?}");
        thread::scope(|scope| {
            let applying = scope.spawn(|| apply(&commands, event, &topics));
            test.run_until(|_| applying.is_finished());
            applying.join().unwrap_or_else(|panic| resume_unwind(panic))
        })?;
        test.check_each(|client| client.check_leaders(&commands, !matches!(event, Start(_))));
        test.await_progress(MIN_PROGRESS);
    }
    (test.stage, test.is_sending) = ("the last record".into(), false);
    test.await_progress(0);
    for client in test.clients {
        let summary = format!("{} leader changes, {}", client.leader_changes, client.delivery.summary());
        client.report.record(FAULTS, test.start.elapsed(), Ok(summary));
    }
    Ok(())
}

/// Applies an event to the cluster, and waits until the ISRs show it.
fn apply(commands: &Commands, event: Event, topics: &[&str]) -> Result<(), String> {
    let (command, isr_size) = match event {
        Stop(broker) => (format!("stop {broker}"), 2),
        Kill(broker) => (format!("kill {broker}"), 2),
        Start(broker) => (format!("start {broker}"), 3),
        ElectPreferred => return topics.iter().chain(&INTERNAL_TOPICS).try_for_each(|topic| elect_preferred(commands, topic)),
    };
    commands.run(&command)?;
    let start = Instant::now();
    for topic in topics.iter().chain(&INTERNAL_TOPICS) {
        while let Some(isr) = describe(commands, topic, "isr=")?.into_iter().find(|isr| isr.split(',').count() != isr_size) {
            if start.elapsed() > RECOVERY_TIMEOUT {
                return Err(format!("found the ISR {isr} in {topic} after `{command}`, expected {isr_size} brokers"));
            }
            thread::sleep(SEND_INTERVAL);
        }
    }
    Ok(())
}

fn elect_preferred(commands: &Commands, topic: &str) -> Result<(), String> {
    let partitions = describe(commands, topic, "leader=")?.len();
    (0..partitions).try_for_each(|partition| commands.run(&format!("elect preferred {topic}-{partition}")).map(drop))
}

/// The value of a field of `describe topic`, for each partition. A topic that doesn't exist has none.
fn describe(commands: &Commands, topic: &str, field: &str) -> Result<Vec<String>, String> {
    let answer = commands.run(&format!("describe topic {topic}"))?;
    Ok(answer.split_whitespace().filter_map(|word| word.strip_prefix(field)).map(String::from).collect())
}

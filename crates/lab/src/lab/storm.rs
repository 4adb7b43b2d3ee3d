//! Storms: injects random commands and faults while checking invariants after every step, then ends the faults and checks that the cluster
//! recovers.
//!
//! This is part of the library so that `kafka-playground storm` can run storms longer than a test should take.

use crate::invariants::Checker;
use crate::kafka::fault::injectable_errors;
use crate::kafka::protocol::Api;
use crate::language::command::Command;
use crate::language::grammar::trigger_names;
use crate::sim::SECOND;
use crate::sim::rng::Rng;
use crate::world::World;

/// The default number of steps during which faults are injected.
pub const DEFAULT_FAULT_STEPS: u64 = 8_000;

/// A world under random faults.
pub struct Storm {
    pub world: World,
    pub(crate) checker: Checker,
    rng: Rng,
    /// A separate random stream for generating `on` commands.
    trigger_rng: Rng,
    /// The random stream for sizes, rates and failing applications, which every third seed has.
    strain_rng: Option<Rng>,
    /// Every command so far, as a scenario that replays the storm.
    pub script: String,
    brokers: i32,
    controllers: i32,
    /// Whether the cluster runs in ZooKeeper mode.
    zookeeper: bool,
    /// Whether unclean elections and `min.insync.replicas=1` are allowed.
    allows_data_loss: bool,
    clients: u32,
}

impl Storm {
    /// Builds the cluster for a seed, with active clients and no faults yet.
    ///
    /// # Errors
    /// Fails if a setup command fails, which should not happen for any seed.
    pub fn new(seed: u64) -> Result<Storm, String> {
        let mut rng = Rng::stream(seed, "storm");
        let brokers = 3 + rng.below(3) as i32;
        let reckless = seed % 4 == 3;
        let zookeeper = seed % 5 == 4;
        let controllers = if zookeeper {
            0
        } else if seed % 2 == 1 {
            3
        } else {
            1
        };
        let mut storm = Storm {
            world: World::new(),
            checker: Checker::new(),
            rng,
            trigger_rng: Rng::stream(seed, "later"),
            strain_rng: (seed % 3 == 2).then(|| Rng::stream(seed, "strain")),
            script: String::new(),
            brokers,
            controllers,
            zookeeper,
            allows_data_loss: reckless,
            clients: 0,
        };
        let times = "broker.session.timeout.ms=3000 broker.heartbeat.interval.ms=500 replica.lag.time.max.ms=3000 \
                     group.consumer.session.timeout.ms=6000 group.consumer.min.session.timeout.ms=6000 \
                     group.consumer.heartbeat.interval.ms=1000 group.consumer.min.heartbeat.interval.ms=1000 \
                     transaction.abort.timed.out.transaction.cleanup.interval.ms=1000 log.dirs=a,b";
        let u = if reckless { "min.insync.replicas=1 unclean.leader.election.enable=true" } else { "min.insync.replicas=2" };
        let client = "request.timeout.ms=2000 delivery.timeout.ms=8000";
        for line in [
            if zookeeper {
                format!(
                    "cluster brokers={brokers} profile=3.9-zk zookeeper.session.timeout.ms=3000 replica.lag.time.max.ms=3000 seed={seed}"
                )
            } else {
                format!("cluster brokers={brokers} controllers={controllers} seed={seed} {times}")
            },
            "topic t partitions=3 replication=3 min.insync.replicas=2".into(),
            format!("topic u partitions=2 replication={} {u}", 2 + seed % 2),
            format!("producer all {client}"),
            format!("producer one acks=1 {client}"),
            format!("producer zero acks=0 {client}"),
            format!("{TRANSACTIONAL_PRODUCER} {client}"),
            "consumer c1 topics=t,u group=g auto.offset.reset=earliest session.timeout.ms=6000 heartbeat.interval.ms=1000".into(),
            // Some groups have members of both protocols.
            format!("consumer c2 topics=t group=g {}", member_config(seed)),
            "consumer c3 assign=t-0,t-1,t-2 auto.offset.reset=earliest isolation.level=read_committed".into(),
            "rate all t 12/s".into(),
            "rate one u 8/s".into(),
            "rate zero t 2/s".into(),
        ] {
            storm.run_command(&line)?;
        }
        Ok(storm)
    }

    /// Applies a command and simulates until it completes. Commands that the world rejects are skipped.
    ///
    /// # Errors
    /// Fails if the line cannot be parsed, an invariant is violated, or the command does not complete.
    pub fn run_command(&mut self, line: &str) -> Result<(), String> {
        let command = Command::parse_line(line).map_err(|e| format!("{line}: {e}"))?.ok_or("no command")?;
        let Ok(id) = self.world.apply(&command) else { return Ok(()) };
        self.script += line;
        self.script.push('\n');
        let started = self.world.now;
        loop {
            let facts = self.world.drain_facts();
            self.checker.check(&self.world, &facts).map_err(|v| v.to_string())?;
            if self.world.take_answer(id).is_some() {
                return Ok(());
            }
            if self.world.now - started > 600 * SECOND {
                return Err(format!("no answer to `{line}`"));
            }
            self.world.step();
        }
    }

    fn below(&mut self, n: u64) -> i32 {
        self.rng.below(n) as i32
    }

    fn broker(&mut self) -> i32 {
        let n = self.brokers as u64;
        1 + self.below(n)
    }

    /// A random broker or, more rarely, a controller.
    fn node(&mut self) -> String {
        let n = self.controllers as u64;
        if self.zookeeper && self.rng.ratio(1, 12) {
            "zk".into()
        } else if self.rng.ratio(n, 7 + n) {
            (3001 + self.below(n)).to_string()
        } else {
            self.broker().to_string()
        }
    }

    fn voters(&self) -> std::ops::Range<i32> {
        3001..3001 + self.controllers
    }

    /// The controllers, or ZooKeeper.
    fn controller_nodes(&self) -> Vec<String> {
        if self.zookeeper { vec!["zk".into()] } else { self.voters().map(|id| id.to_string()).collect() }
    }

    /// A random fault or other user command. The world may reject it.
    pub fn random_command(&mut self) -> String {
        let (a, b) = (self.node(), self.node());
        match self.below(27) {
            0 | 1 => format!("kill {a}"),
            // ZooKeeper mode has no ELR: the last in-sync replica is elected again, even if it has lost its log.
            2 if self.zookeeper => format!("kill {a}"),
            2 => match self.below(4) {
                0 => format!("power-loss {a}"),
                1 => format!("lose-disk {a}"),
                2 => format!("disk {} latency={}ms", self.broker(), self.below(200)),
                _ => format!("lose-dir {} {}", self.broker(), ["a", "b"][self.below(2) as usize]),
            },
            3 => format!("stop {a}"),
            4..=7 => format!("start {a}"),
            8 | 9 => format!("pause {a}"),
            10..=12 => format!("resume {a}"),
            13 if a != b => format!("cut {a} {b}"),
            14 if a != b => format!("cut {a} -> {b}"),
            15 => format!("cut {} {}", ["all", "one", "c1", "zero"][self.below(4) as usize], self.broker()),
            16 | 17 => "heal".into(),
            18 if a != b => format!("slow {a} {b} latency={}ms jitter=20ms loss=1/10", 1 + self.below(300)),
            19 => {
                let p = self.below(3);
                let unclean = self.allows_data_loss && self.rng.ratio(1, 3);
                format!("elect {} t-{p}", if unclean { "unclean" } else { "preferred" })
            }
            // Change `min.insync.replicas` only in a healthy cluster. The change clears the ELR, so no clean election would be possible if
            // the ISR then became empty.
            20 if self.is_healthy() => {
                let n = if self.allows_data_loss { 1 + self.below(3) } else { 2 + self.below(2) };
                format!("config t min.insync.replicas={n}")
            }
            21 => match self.below(6) {
                2 => {
                    let (n, k) = (self.brokers, self.below(3));
                    let from = self.below(30);
                    let [x, y, z] = [0, 1, 2].map(|i| (from + i) % n + 1);
                    format!("reassign t-{k} {x},{y},{z}")
                }
                3 => format!("reassign cancel t-{}", self.below(3)),
                0 => "topic more partitions=2 replication=3 min.insync.replicas=2".into(),
                1 => "partitions t 4".into(),
                _ => format!("send all {} count=20", ["t", "u"][self.below(2) as usize]),
            },
            22 => {
                self.clients += 1;
                format!("consumer d{} topics=t,u group=g {}", self.clients, member_config(self.clients.into()))
            }
            23 => match self.below(5) {
                0 => "freeze c2".into(),
                1 => "thaw c2".into(),
                2 => format!("close d{}", self.clients),
                3 => format!("kill d{}", self.clients),
                _ => "read c1".into(),
            },
            24 => format!("send {} t value=x count={}", ["all", "one", "zero"][self.below(3) as usize], 1 + self.below(30)),
            _ => match self.below(10) {
                0..=2 => "begin tx".into(),
                3 => "commit tx".into(),
                4 => "abort tx".into(),
                5 => "offsets tx c1".into(),
                // A producer cannot recover from a fatal error, so it has to be killed and reopened.
                6 => "kill tx".into(),
                7 => TRANSACTIONAL_PRODUCER.into(),
                _ => format!("send tx t value=x count={}", 1 + self.below(4)),
            },
        }
    }

    /// Generates a random `on` command. Its action is either the command `fault`, or a fault that fails, drops or delays the triggering
    /// request.
    fn random_trigger(&mut self, fault: &str) -> Option<String> {
        let rng = &mut self.trigger_rng;
        let all: Vec<&str> = trigger_names().collect();
        let name = all[rng.below(all.len() as u64) as usize];
        let errors = Api::find_awaitable(name).map(injectable_errors).unwrap_or_default();
        let then = match rng.below(5) {
            0 if !errors.is_empty() => format!("error {}", errors[rng.below(errors.len() as u64) as usize]),
            1 => "lose request".to_owned(),
            2 => "lose response".to_owned(),
            3 => format!("delay {} {}ms", ["request", "response"][rng.below(2) as usize], rng.below(3_000)),
            _ => fault.to_owned(),
        };
        let line = format!("on {name} nth={} times={} {then}", 1 + rng.below(5), 1 + rng.below(3));
        Command::parse(&line).is_ok().then_some(line)
    }

    /// A random command about sizes, rates or a failing application. The world may reject it.
    fn random_strain(&mut self) -> Option<String> {
        let rng = self.strain_rng.as_mut()?;
        let (broker, topic, amount) = (1 + rng.below(self.brokers as u64), ["t", "u"][rng.below(2) as usize], 1 + rng.below(9));
        let handler = ["retry", "skip", "dead-letter", "retry-topics", "crash"][rng.below(5) as usize];
        Some(match rng.below(14) {
            0 => format!("fill {topic} {amount}MB record=50kB"),
            1 => format!("send all {topic} value=big size={amount}0kB count=5"),
            2 => format!("network {broker} rate={amount}MB/s"),
            3 => format!("disk {broker} rate={amount}MB/s"),
            4 => format!("disk {broker} size={amount}MB"),
            5 | 6 => format!("disk {broker} size=off"),
            7 => format!("config {topic} leader.replication.throttled.replicas=* follower.replication.throttled.replicas=*"),
            8 => format!(
                "config broker={broker} leader.replication.throttled.rate={amount}000000 follower.replication.throttled.rate={amount}000000"
            ),
            9 => format!("config client=* producer_byte_rate={amount}0000 consumer_byte_rate={amount}00000"),
            // Kafka does not notice a deleted segment, so only a topic that may lose records gets this fault.
            10 if self.allows_data_loss => format!("lose-segment {broker} u-0@{}", amount * 10),
            11 => format!(
                "service app topics=u fails=poison on-error={handler} attempts={amount} instances={} session.timeout.ms=6000",
                1 + amount % 2
            ),
            _ => "send all u value=poison".into(),
        })
    }

    fn is_healthy(&self) -> bool {
        self.world.has_healed(0) && self.world.network.changed_links().all(|(_, link)| !link.cut)
    }

    /// Injects faults one after another while clients keep sending.
    ///
    /// # Errors
    /// Fails if an invariant is violated.
    pub fn inject_faults(&mut self, steps: u64) -> Result<(), String> {
        while self.world.step < steps {
            let fault = self.random_command();
            if let Some(line) = self.random_trigger(&fault) {
                self.run_command(&line)?;
            }
            self.run_command(&fault)?;
            if let Some(line) = self.random_strain() {
                self.run_command(&line)?;
            }
            let pause = match self.below(4) {
                0 => 1 + self.below(20),
                1 => self.below(500),
                2 => self.below(3_000),
                _ => self.below(8_000),
            };
            self.run_command(&format!("wait {pause}ms"))?;
        }
        Ok(())
    }

    /// Ends every fault, gives the cluster time to recover, and checks that it has.
    ///
    /// # Errors
    /// Describes the part of the cluster that has not recovered.
    pub(crate) fn settle(&mut self) -> Result<(), String> {
        self.run_command("on off")?;
        self.run_command("heal")?;
        if self.strain_rng.is_some() {
            self.run_command("service app instances=0")?;
            (1..=self.brokers).try_for_each(|id| self.run_command(&format!("disk {id} size=off")))?;
        }
        let mut nodes = self.controller_nodes();
        nodes.extend((1..=self.brokers).map(|id| id.to_string()));
        for node in &nodes {
            self.run_command(&format!("resume {node}"))?;
            self.run_command(&format!("start {node}"))?;
            if self.zookeeper {
                // A broker can't register again until its old session has expired.
                self.run_command("wait 6s")?;
            }
        }
        for (at, node) in nodes.iter().enumerate() {
            for other in &nodes[..at] {
                self.run_command(&format!("slow {node} {other} latency=2ms jitter=1ms"))?;
            }
        }
        for node in 1..=self.brokers {
            // A failed log directory comes back, empty, when its broker restarts.
            let failed = self.world.brokers.get(&node).is_some_and(|b| b.disk.directories.iter().any(|d| !d.online));
            if failed {
                self.run_command(&format!("stop {node}"))?;
                self.run_command(&format!("start {node}"))?;
            }
            self.run_command(&format!("disk {node} latency=0ms"))?;
        }
        for line in ["rate all off", "rate one off", "rate zero off", "thaw c2", "wait 60s"] {
            self.run_command(line)?;
        }
        // A broker that could not register within a minute has shut down in the meantime.
        for node in &nodes {
            self.run_command(&format!("start {node}"))?;
        }
        // The last ISR member may have come back with an empty disk. Such a broker is not elected until another broker is unfenced.
        for line in ["stop 1", "start 1", "wait 60s"] {
            self.run_command(line)?;
        }
        // Kill the consumers first: as long as they commit offsets, a record may be in flight at any time.
        let consumers: Vec<_> = self.world.consumers().map(|(_, c)| c.name.clone()).collect();
        for name in consumers {
            self.run_command(&format!("kill {name}"))?;
        }
        self.run_command("wait 20s")?;
        self.checker.check_settled(&self.world).map_err(|v| v.to_string())
    }
}

/// Opens a transactional producer with short timeouts.
const TRANSACTIONAL_PRODUCER: &str = "producer tx transactional.id=tx transaction.timeout.ms=5000 max.block.ms=5000";

/// Statistics of a storm that passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StormStats {
    /// The number of steps executed and checked.
    pub steps: u64,
    /// The number of acknowledged records whose durability was guaranteed. None of them was lost.
    pub promised: usize,
}

/// Runs the storm of one seed, with `steps` steps of faults, until the cluster has recovered.
///
/// # Errors
/// Describes the failure, followed by the scenario that reproduces it.
pub fn run(seed: u64, steps: u64) -> Result<StormStats, String> {
    let mut storm = Storm::new(seed)?;
    if let Err(why) = storm.inject_faults(steps).and_then(|()| storm.settle()) {
        return Err(format!("seed {seed}: {why}\nThe scenario that replays it:\n{}", storm.script));
    }
    Ok(StormStats { steps: storm.world.step, promised: storm.checker.guaranteed_record_count() })
}

/// The configuration of a group member: the consumer protocol, or the classic protocol with a short session timeout.
fn member_config(number: u64) -> &'static str {
    if number % 3 == 1 { "group.protocol=consumer" } else { "session.timeout.ms=6000 heartbeat.interval.ms=1000" }
}

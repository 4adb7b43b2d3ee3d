//! `kafka-producer-perf-test.sh` (`ProducerPerformance`). Its times are those of the simulation.

use super::client::{bootstrap_servers, properties};
use super::console_producer::start_producer;
use super::writer::{Next, Source, Writer};
use crate::kafka::record::ProducerRecord;
use crate::sim::{MILLISECOND, Micros, SECOND};
use crate::terminal::Remark;
use crate::terminal::options::Options;
use crate::terminal::process::Io;
use crate::terminal::tool::{Function, Run, Stop, Style, Tool, unsupported, usage};
use std::collections::BTreeMap;

pub(super) const PRODUCER_PERF_TEST: Function = Function {
    name: "kafka-producer-perf-test",
    help: "Sends many records at a given rate, and reports their latency.
kafka-producer-perf-test.sh --bootstrap-server localhost:9092 --topic orders --num-records 100 --record-size 10 --throughput 10",
    options: "bootstrap-server= topic= num-records= throughput= record-size= payload-monotonic command-property=+ command-config= \
        producer-props=+ producer.config= !payload-file= !print-metrics !transactional-id= !transaction-duration-ms= !warmup-records=",
    style: Style::Trace,
    run,
};

/// The simulation keeps every record in memory.
const MAX_RECORDS: u64 = 1_000_000;
/// The values of a larger load are all filler, which takes no memory.
const MAX_LETTERS: u64 = 10_000_000;
const REPORT_INTERVAL: Micros = 5 * SECOND;

/// The latencies of some records, and when the first could be sent.
#[derive(Clone, Debug, Default)]
struct Window {
    since: Micros,
    /// How many records had each latency in milliseconds.
    latencies: BTreeMap<i64, i64>,
}

#[derive(Clone, Debug)]
struct Load {
    count: u64,
    sent: u64,
    /// The size of each value, or `None` if the values count up.
    size: Option<u64>,
    per_second: Option<i64>,
    /// The state of Java's `SplittableRandom`, whose seed is always 0 in this tool.
    seed: u64,
    alarm: Micros,
    all: Window,
    recent: Window,
}

fn run(tool: &mut Tool, options: &Options) -> Run {
    let wrong = |what: String| usage(format_args!("kafka-producer-perf-test: error: {what}"));
    if let Some(missing) = ["topic", "num-records", "throughput"].into_iter().find(|name| !options.has(name)) {
        return wrong(format!("argument --{missing} is required"));
    }
    if !options.has("record-size") && !options.has("payload-monotonic") {
        return wrong("one of the arguments --record-size --payload-file --payload-monotonic is required".to_owned());
    }
    for (old, new) in [("producer-props", "command-property"), ("producer.config", "command-config")] {
        if options.has(old) {
            tool.print(format_args!("Option --{old} has been deprecated and will be removed in a future version. Use --{new} instead."));
        }
    }
    let properties = properties(tool, options, &["producer.config", "command-config"], &["producer-props", "command-property"])?;
    let Some(servers) = options.get("bootstrap-server").or(properties.get("bootstrap.servers").map(|servers| &**servers)) else {
        return wrong("At least one of --bootstrap-server, --command-property, --producer-props, --producer.config or --command-config must be specified.".to_owned());
    };
    let (count, size) = (
        options.number::<u64>("num-records")?.unwrap_or(0),
        options.number::<u32>("record-size")?.map(|size| u64::from(size.min(1 << 30))),
    );
    if count > MAX_RECORDS {
        tool.suggest(crate::terminal::Replaced::Size, r"(num-records[= ]+)\d+", "${1}1000");
        return unsupported(format_args!("more than {MAX_RECORDS} records"));
    }
    let per_second = options.number::<i64>("throughput")?.filter(|rate| *rate > 0);
    let (servers, topic) = (bootstrap_servers(tool, servers)?, options.required("topic")?);
    let client = start_producer(tool, "perf-producer-client", servers, &properties)?;
    tool.name_topic(topic);
    let window = Window { since: tool.now(), ..Window::default() };
    let load = Load { count, sent: 0, size, per_second, seed: 0, alarm: 0, all: window.clone(), recent: window };
    Err(Stop::Becomes(Writer::new(client, load, topic.into(), false)))
}

/// `numerator / denominator` with this many decimals.
fn decimal(numerator: i128, denominator: i128, decimals: u32) -> String {
    let scale = 10_i128.pow(decimals);
    let scaled = (2 * numerator * scale / denominator.max(1) + 1) / 2;
    format!("{}.{:02$}", scaled / scale, scaled % scale, decimals as usize)
}

impl Window {
    fn count(&self) -> i64 {
        self.latencies.values().sum()
    }

    fn percentile(&self, thousandths: i64) -> i64 {
        let mut left = self.count() * thousandths / 1_000;
        let reached = self.latencies.iter().find(|(_, count)| {
            left -= **count;
            left < 0
        });
        reached.map_or(0, |(latency, _)| *latency)
    }

    /// The first part of a report. The rate and the latencies have these numbers of decimals.
    fn summary(&self, now: Micros, size: u64, [rate, latency]: [u32; 2]) -> String {
        let (count, elapsed) = (i128::from(self.count()), i128::from(now - self.since));
        let total: i64 = self.latencies.iter().map(|(latency, count)| latency * count).sum();
        format!(
            "{count} records sent, {} records/sec ({} MB/sec), {} ms avg latency, {} ms max latency",
            decimal(count * i128::from(SECOND), elapsed, rate),
            decimal(count * i128::from(size) * i128::from(SECOND), elapsed << 20, 2),
            decimal(total.into(), count, latency),
            decimal(self.latencies.keys().last().copied().unwrap_or(0).into(), 1, latency),
        )
    }
}

impl Load {
    /// `'A' + SplittableRandom.nextInt(26)`.
    fn letter(&mut self) -> char {
        self.seed = self.seed.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.seed ^ (self.seed >> 33)).wrapping_mul(0x62a9_d9ed_7997_05f5);
        char::from(b'A' + (((mixed ^ (mixed >> 28)).wrapping_mul(0xcb24_d0a5_c88c_35b3) >> 33) % 26) as u8)
    }
}

impl Source for Load {
    fn next(&mut self, io: &mut Io) -> Next {
        let now = io.cluster.now;
        if now - self.recent.since >= REPORT_INTERVAL && self.recent.count() > 0 {
            let recent = std::mem::replace(&mut self.recent, Window { since: now, ..Window::default() });
            io.write(recent.summary(now, self.size.unwrap_or(0), [1, 1]) + ".\n", None);
        }
        let due_at = self.per_second.map_or(now, |rate| self.all.since + self.sent as i64 * SECOND / rate);
        if due_at > now {
            if std::mem::replace(&mut self.alarm, due_at) != due_at {
                io.cluster.set_alarm(due_at);
            }
            return Next::Later;
        }
        if self.sent == self.count {
            return Next::End;
        }
        let filler = self.size.filter(|size| size * self.count > MAX_LETTERS).unwrap_or(0);
        let value = self.size.map_or(self.sent.to_string(), |size| (filler..size).map(|_| self.letter()).collect());
        self.sent += 1;
        Next::Record(ProducerRecord { value: Some(value.into()), filler_bytes: filler as u32, ..ProducerRecord::default() })
    }

    fn reads_input(&self) -> bool {
        false
    }

    fn on_acknowledged(&mut self, latency: Micros) {
        [&mut self.all, &mut self.recent].into_iter().for_each(|window| *window.latencies.entry(latency / MILLISECOND).or_default() += 1);
    }

    fn finish(&mut self, io: &mut Io) {
        let percentiles = [(500, "50"), (950, "95"), (990, "99"), (999, "99.9")]
            .map(|(share, name)| format!(", {} ms {name}th", self.all.percentile(share)));
        io.write(format!("{}{}.\n", self.all.summary(io.cluster.now, self.size.unwrap_or(0), [6, 2]), percentiles.concat()), None);
        io.remark(Remark::SimulatedTimes);
    }
}

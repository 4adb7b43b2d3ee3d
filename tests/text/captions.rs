//! Checks that the captions below the scene never say anything false about data loss, leaders or the ISR.
//!
//! Users rely on the captions to judge whether their data is safe. The test parses the caption text and compares it with the logs, the
//! metadata and the responses that producers received. It does not use `RecordLedger`: the captions are derived from it, so the test would
//! repeat its mistakes.

use crate::long::short_or_long;
use crate::stock_clients::{batch, produce_to};
use kafka_playground::kafka::fact::Fact;
use kafka_playground::kafka::metadata::registration::PartitionRegistration;
use kafka_playground::kafka::protocol::Api;
use kafka_playground::kafka::record::{BatchRecords, Record, RecordBatch, RecordId, TopicPartition};
use kafka_playground::lab::Lab;
use kafka_playground::lab::player::Player;
use kafka_playground::language::command::{Command, Outside};
use kafka_playground::scene::director::Director;
use kafka_playground::scene::memory::SceneHistory;
use kafka_playground::scene::narrator::{Narrator, ReadingTime};
use kafka_playground::scene::read::{ViewOptions, build_cluster_view};
use kafka_playground::sim::rng::Rng;
use kafka_playground::sim::{Micros, NodeId, SECOND};
use kafka_playground::text::{self, Lang, format_ids};
use kafka_playground::world::World;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::thread;

/// The number of simulation steps per run. Faults are injected throughout.
const STEPS_PER_RUN: u64 = 500;

/// Caption phrases that appear only after a period without faults. This test injects faults so often that these phrases may never appear.
const RARE_PHRASES: &[&str] = &[" acknowledged records are lost, among", " no longer leads ", " under-replicated"];

/// The ground truth that captions are checked against, collected from every log and every response that producers received.
#[derive(Clone, Default)]
struct Oracle {
    acknowledged: BTreeMap<TopicPartition, BTreeMap<RecordId, i64>>,
    /// Acknowledged records that the latest leader lacks.
    missing: BTreeMap<TopicPartition, BTreeMap<RecordId, i64>>,
    elections: BTreeMap<TopicPartition, Election>,
    /// Records that a former leader appended after the new leader had taken over.
    too_late: BTreeSet<RecordId>,
    /// The stock client's records, keyed by the partition, leader epoch and offset at which a leader appended them.
    outside: BTreeMap<(TopicPartition, i32, i64), RecordId>,
    /// The number of the stock client's requests that have no response yet.
    unanswered: usize,
    /// The time at which the stock client's current wait for an acknowledgement began, or `None` if the client is not waiting.
    no_ack_since: Option<Micros>,
    /// The partition registrations as of the previous step.
    before: BTreeMap<TopicPartition, PartitionRegistration>,
    seen: usize,
}

/// The latest election of a partition.
#[derive(Clone, Debug, Default)]
struct Election {
    leader: i32,
    epoch: i32,
    /// The acknowledged records that were lost in this election, with their offsets. Includes records whose ack arrived after the election.
    gone: BTreeMap<RecordId, i64>,
    /// The broker whose session had expired before this election, if any.
    expired: Option<i32>,
    was_in_sync: bool,
    /// Whether the new leader is the first replica in the assignment that is both in sync and active.
    came_first: bool,
}

fn registration<'a>(world: &'a World, partition: &TopicPartition) -> Option<&'a PartitionRegistration> {
    world.metadata()?.partition(partition).map(|r| &**r)
}

fn registrations(world: &World) -> impl Iterator<Item = (TopicPartition, &PartitionRegistration)> {
    let topics = world.metadata().into_iter().flat_map(|image| &image.topics);
    topics.flat_map(|(name, topic)| (0..).zip(&topic.partitions).map(|(index, r)| (TopicPartition::new(name, index), &**r)))
}

fn is_active(world: &World, broker: i32) -> bool {
    world.metadata().and_then(|image| image.brokers.get(&broker)).is_some_and(|b| b.is_active())
}

fn is_fenced(world: &World, broker: i32) -> bool {
    world.metadata().and_then(|image| image.brokers.get(&broker)).is_none_or(|b| b.fenced)
}

fn log_has_record(world: &World, broker: i32, partition: &TopicPartition, record: RecordId, offset: i64) -> bool {
    record_at(world, broker, partition, offset) == Some(record)
}

/// The record at an offset of a broker's log.
fn record_at(world: &World, broker: i32, partition: &TopicPartition, offset: i64) -> Option<RecordId> {
    let log = world.brokers.get(&broker)?.log(partition)?;
    let identity = |batch: &RecordBatch, record: &Record| match &batch.records {
        // Each batch of the stock client has one record, and all of them differ, so the CRC identifies the record.
        BatchRecords::Raw(sent) => Some(RecordId { producer: -1, number: sent.crc() }),
        BatchRecords::Simulated(_) | BatchRecords::History(_) => record.id,
    };
    let mut all = log.batches(offset, offset + 1).flat_map(|batch| batch.iter().map(move |(at, record)| (at, identity(batch, record))));
    all.find(|(at, _)| *at == offset)?.1
}

/// A stock client that produces to the current leader with acks=all and does not wait for responses.
#[derive(Default)]
struct StockProducer {
    connection: u64,
}

impl StockProducer {
    fn send(&mut self, lab: &mut Lab) {
        let to = TopicPartition::new(&"t".into(), 0);
        let Some(broker) = registration(lab.world(), &to).map(|r| r.leader).filter(|leader| *leader >= 0) else { return };
        self.connection += 1;
        let connection = self.connection;
        let request = Rc::new(produce_to("t", -1, batch(&[&connection.to_string()])));
        let connect = Outside::Connect { connection, client: "program".into(), broker, library: None };
        let close = connection.checked_sub(8).map(|connection| Outside::Close { connection });
        for input in [connect, Outside::Request { connection, call: 0, request }].into_iter().chain(close) {
            lab.apply(&Command::Outside(input)).expect("commands of stock clients are never refused");
        }
    }
}

impl Oracle {
    fn follow(&mut self, lab: &Lab) {
        let world = lab.world();
        let new: Vec<_> = lab.all_facts().range(self.seen..lab.fact_count_at_playhead()).collect();
        for entry in &new {
            match &entry.fact {
                Fact::RecordAcknowledged { record, partition, offset: Some(offset), .. } => self.on_ack(world, partition, *record, *offset),
                Fact::BatchSent { acks, .. } if *acks != 0 => {
                    self.unanswered += 1;
                    self.no_ack_since.get_or_insert(entry.at);
                }
                Fact::RequestFailed { request, .. } if *request == Api::Produce => self.unanswered -= 1,
                Fact::BatchAcknowledged { partition, base_offset, leader_epoch, .. } => {
                    self.unanswered -= 1;
                    self.no_ack_since = (self.unanswered > 0).then_some(entry.at);
                    let record = self.outside.get(&(partition.clone(), *leader_epoch, *base_offset)).copied();
                    self.on_ack(world, partition, record.expect("it was appended"), *base_offset);
                }
                Fact::Appended { partition, leader_epoch, records, base_offset, client, .. } => {
                    let outside = client.and_then(|_| record_at(world, entry.node.0, partition, *base_offset));
                    self.outside.extend(outside.map(|record| ((partition.clone(), *leader_epoch, *base_offset), record)));
                    let records: Vec<RecordId> = records.iter().copied().chain(outside).collect();
                    let is_late = self.elections.get(partition).is_some_and(|election| *leader_epoch < election.epoch);
                    // The producer may have sent the record to the new leader too.
                    self.too_late.retain(|record| !records.contains(record));
                    self.too_late.extend(records.iter().filter(|_| is_late));
                }
                Fact::LeaderElected { partition, to, .. } if *to >= 0 => {
                    let Some(before) = self.before.get(partition) else { continue };
                    let has_expired =
                        |fact: &Fact, id: i32| matches!(fact, Fact::BrokerFenced { broker, silent: Some(_) } if *broker == id);
                    let is_expired = |id: &i32| new.iter().any(|e| has_expired(&e.fact, *id));
                    let Some(after) = registration(world, partition) else { continue };
                    let election = self.elections.entry(partition.clone()).or_default();
                    election.expired = Some(before.leader).filter(is_expired);
                    election.was_in_sync = before.isr.contains(to) || before.elr.contains(to);
                    election.came_first = after.replicas.iter().find(|id| after.isr.contains(id) && is_active(world, **id)) == Some(to);
                }
                Fact::BecameLeader { partition, leader_epoch, .. } => {
                    let all = self.acknowledged.get(partition).into_iter().flatten();
                    let gone = all.filter(|(record, offset)| !log_has_record(world, entry.node.0, partition, **record, **offset));
                    let missing: BTreeMap<RecordId, i64> = gone.map(|(record, offset)| (*record, *offset)).collect();
                    let before = self.missing.insert(partition.clone(), missing.clone()).unwrap_or_default();
                    let gone = missing.into_iter().filter(|(record, _)| !before.contains_key(record));
                    let election = self.elections.entry(partition.clone()).or_default();
                    // If the same broker is elected again, keep the list of records that were lost in its earlier election.
                    if election.leader != entry.node.0 {
                        election.gone.clear();
                    }
                    (election.leader, election.epoch) = (entry.node.0, *leader_epoch);
                    election.gone.extend(gone);
                }
                _ => {}
            }
        }
        if !new.is_empty() {
            self.before = registrations(world).map(|(partition, r)| (partition, r.clone())).collect();
        }
        self.seen = lab.fact_count_at_playhead();
    }

    /// Notes that a producer received an ack for `record` at `offset`, and marks the record as missing if the leader lacks it.
    fn on_ack(&mut self, world: &World, partition: &TopicPartition, record: RecordId, offset: i64) {
        self.acknowledged.entry(partition.clone()).or_default().insert(record, offset);
        // The response of a dead leader can arrive after the next election.
        let leader = registration(world, partition).map_or(-1, |r| r.leader);
        let leads = world.brokers.get(&leader).and_then(|b| b.replicas.get(partition)).is_some_and(|r| r.leader_state().is_some());
        let latest = self.elections.get(partition).map_or(-1, |election| election.leader);
        let is_late = self.too_late.contains(&record) && !log_has_record(world, latest, partition, record, offset);
        if is_late || leads && !log_has_record(world, leader, partition, record, offset) {
            self.missing.entry(partition.clone()).or_default().insert(record, offset);
            self.elections.entry(partition.clone()).or_default().gone.insert(record, offset);
        }
    }

    /// Counts the acknowledged records that the latest leader lacks, or that no broker has.
    fn lost_count(&self, world: &World) -> usize {
        let in_partition = |(partition, acknowledged): (&TopicPartition, &BTreeMap<RecordId, i64>)| {
            let is_missing = |record| self.missing.get(partition).is_some_and(|missing| missing.contains_key(record));
            let is_nowhere =
                |record: &RecordId, offset: &i64| !world.brokers.keys().any(|id| log_has_record(world, *id, partition, *record, *offset));
            acknowledged.iter().filter(|(record, offset)| is_missing(*record) || is_nowhere(record, offset)).count()
        };
        self.acknowledged.iter().map(in_partition).sum()
    }

    /// Returns the first false claim in the caption `said`, if any. Also updates `heard` with the known phrases that the caption contains.
    fn find_false_claim(&self, world: &World, said: &str, heard: &mut BTreeMap<&'static str, bool>) -> Option<String> {
        let words: Vec<&str> = said.split([' ', ',', '.', ':', ';']).filter(|word| !word.is_empty()).collect();
        let broker = |word: &str| word.strip_prefix("broker-").and_then(|id| id.parse::<i32>().ok());
        let brokers: Vec<i32> = words.iter().filter_map(|word| broker(word)).collect();
        // Some captions name the leader after the brokers that left the ISR.
        let left: Vec<i32> =
            said.split(" left the ISR").next().into_iter().flat_map(|text| text.split([' ', ','])).filter_map(broker).collect();
        let count = words.iter().find_map(|word| word.parse::<usize>().ok());
        let named = words.iter().find_map(|word| {
            let (topic, number) = word.split('@').next()?.rsplit_once('-')?;
            let partition = TopicPartition { topic: topic.into(), partition: number.parse().ok()? };
            let offset = word.split_once('@').and_then(|(_, offset)| offset.parse::<i64>().ok());
            registration(world, &partition).map(|known| (partition, offset, known))
        });
        let all: Vec<_> = registrations(world).collect();
        let under_replicated = all.iter().filter(|(_, r)| r.isr.len() < r.replicas.len()).count();
        let missing = self.lost_count(world);
        let says = |phrase: &str| said.contains(phrase);
        let mut claims = vec![
            ("Every replica is in sync", under_replicated == 0),
            (" under-replicated", under_replicated == count.unwrap_or(1)),
            (" acknowledged records are lost, among", Some(missing) == count),
            ("program gets no ack", self.no_ack_since.is_some_and(|since| world.now - since >= SECOND)),
            (" unfences ", brokers.first().is_some_and(|id| is_active(world, *id))),
            (" is down", brokers.first().is_some_and(|id| !world.is_up(NodeId(*id)))),
            (" does not know it yet", brokers.first().is_some_and(|id| !world.is_up(NodeId(*id)) && !is_fenced(world, *id))),
        ];
        if let Some((partition, offset, known)) = &named {
            let leads = |id: Option<&i32>| id.is_some_and(|id| known.leader == *id && world.is_up(NodeId(*id)));
            let election = self.elections.get(partition).cloned().unwrap_or_default();
            let gone: Vec<i64> = election.gone.values().copied().collect();
            let mut in_sync = known.isr.clone();
            in_sync.sort();
            let may_lead = known.isr.iter().chain(&known.elr).filter(|id| is_active(world, **id));
            let acknowledged = self.acknowledged.get(partition).into_iter().flatten();
            let has_all = |id: &i32| acknowledged.clone().all(|(record, offset)| log_has_record(world, *id, partition, *record, *offset));
            claims.extend([
                (" chose ", leads(brokers.first())),
                (" leads now", leads(brokers.last())),
                (", the leader of ", says("gets no ack") || brokers.first() == Some(&known.leader)),
                (" from the leader, ", leads(brokers.last())),
                (" no longer leads ", brokers.last() != Some(&known.leader)),
                (" has no leader", known.leader < 0),
                ("No replica that is sure", !may_lead.clone().any(has_all)),
                ("Nothing acknowledged was lost", gone.is_empty()),
                ("Safe this time", gone.is_empty()),
                ("cknowledged records were lost", !gone.is_empty()),
                (" is gone.", gone.len() == 1 && *offset == gone.first().copied()),
                (" are gone, from", Some(gone.len()) == count && *offset == gone.iter().min().copied()),
                (" is lost, though", self.missing.get(partition).is_some_and(|m| m.values().any(|at| Some(*at) == *offset))),
                (" was not in sync, so ", !election.was_in_sync),
                ("that may lead", election.came_first && says(&format!("Of the replicas {},", format_ids(&known.replicas)))),
                (" may not lead:", brokers.iter().all(|id| is_active(world, *id) && !known.isr.contains(id) && !known.elr.contains(id))),
                (" still listed as leader of", brokers.first() == Some(&known.leader)),
                ("there is only", brokers.iter().all(|id| known.isr.contains(id)) && brokers.len() == known.isr.len()),
                (" sent no heartbeat", election.expired.is_some() && election.expired == brokers.get(1).copied()),
                (" left the ISR", !left.iter().any(|id| known.isr.contains(id))),
                (" in the ISR of ", brokers.iter().all(|id| known.isr.contains(id))),
                ("In sync", says(&format!(": {}.", format_ids(&in_sync))) || says(&format!("In sync are {} now", format_ids(&in_sync)))),
            ]);
        }
        for (phrase, _) in &claims {
            *heard.entry(phrase).or_default() |= says(phrase);
        }
        let wrong = claims.into_iter().find(|(phrase, is_true)| says(phrase) && !is_true);
        wrong.map(|(phrase, _)| format!("{phrase:?}: {:?}, missing {missing}", named.map(|(p, _, r)| (self.elections.get(&p), r))))
    }
}

fn run(lab: &mut Lab, lines: &[&str]) {
    for line in lines {
        let command = Command::parse_line(line).expect("reads").expect("a command");
        let id = lab.apply(&command).unwrap_or_else(|e| panic!("{line}: {e}"));
        while lab.take_answer(id).is_none() && lab.step() {}
    }
}

fn random_fault(rng: &mut Rng) -> String {
    let (a, b) = (1 + rng.below(3), 1 + rng.below(3));
    match rng.below(16) {
        0 | 1 => format!("kill {a}"),
        2..=4 => format!("start {a}"),
        12 => format!("stop {a}"),
        13 => format!("lose-disk {a}"),
        14 => format!("reassign t-{} {a}", rng.below(2)),
        15 => format!("reassign t-{} {a},{},{}", rng.below(2), a % 3 + 1, (a + 1) % 3 + 1),
        5 if a != b => format!("cut {a} {b}"),
        6 => "heal".into(),
        7 => format!("pause {a}"),
        8 => format!("resume {a}"),
        9 => format!("cut {} {a}", ["all", "one"][rng.below(2) as usize]),
        10 => format!("power-loss {a}"),
        _ => format!("elect {} t-0", ["unclean", "preferred"][rng.below(2) as usize]),
    }
}

/// Cluster and topic options for clusters with different leader election rules.
const CLUSTERS: &[[&str; 2]] = &[
    ["elr=off", "unclean.leader.election.enable=true min.insync.replicas=1"],
    ["", "min.insync.replicas=2"],
    ["profile=3.9-zk zookeeper.session.timeout.ms=1000", "min.insync.replicas=1"],
];

fn lab_with_traffic([cluster, topic]: [&str; 2]) -> Lab {
    let mut lab = Lab::new();
    let timeouts = "broker.session.timeout.ms=600 broker.heartbeat.interval.ms=100 replica.lag.time.max.ms=500";
    run(
        &mut lab,
        &[
            &format!("cluster brokers=3 seed=1 {timeouts} {cluster}"),
            &format!("topic t replicas=1,2,3/2,3,1 {topic}"),
            "producer all linger.ms=0 request.timeout.ms=500 delivery.timeout.ms=2000",
            "producer one acks=1 linger.ms=0 request.timeout.ms=500 delivery.timeout.ms=2000",
            "produce all t value=x count=2",
            "rate all t 20/s",
            "rate one t 20/s",
            "wait 1s",
        ],
    );
    lab
}

/// Checks every caption in the runs with these seeds. Returns whether each known phrase appeared, and the captions that were false.
fn check_captions(seeds: impl Iterator<Item = u64>) -> (BTreeMap<&'static str, bool>, Vec<String>) {
    let clusters: Vec<Lab> = CLUSTERS.iter().map(|cluster| lab_with_traffic(*cluster)).collect();
    let (mut heard, mut false_ones) = (BTreeMap::new(), Vec::new());
    for seed in seeds {
        let (mut player, mut witness) = (Player::from_lab(clusters[seed as usize % clusters.len()].clone()), Oracle::default());
        let (lab, mut director) = (&player.lab, Director::default());
        let mut rng = Rng::stream(seed, "captions");
        witness.follow(lab);
        let (mut memory, mut narrator, mut script) = (SceneHistory::default(), Narrator::default(), String::new());
        let (begun, mut next) = (lab.world().step, 0);
        // Half of the runs also have a stock client.
        let (mut program, has_program) = (StockProducer::default(), (seed / CLUSTERS.len() as u64).is_multiple_of(2));
        while player.lab.world().step < begun + STEPS_PER_RUN {
            let lab = &mut player.lab;
            if lab.world().step >= begun + next {
                let line = random_fault(&mut rng);
                if lab.apply(&Command::parse_line(&line).expect("reads").expect("a command")).is_ok() {
                    script += &format!("{}ms {line}; ", lab.now() / 1_000 % 1_000_000);
                }
                next += 10 + rng.below(150);
            }
            if has_program && lab.world().step % 40 == 0 {
                program.send(lab);
            }
            let before = lab.fact_count_at_playhead();
            if !lab.step() {
                break;
            }
            // Without new facts only the messages in flight change, so check just every eighth step.
            if lab.fact_count_at_playhead() == before && lab.world().step % 8 != 0 {
                continue;
            }
            witness.follow(lab);
            memory.catch_up(lab.facts());
            let cluster = build_cluster_view(lab.world(), &memory, &ViewOptions::default());
            // A caption stays on screen for 20 to 60 frames, unless it becomes false. The test advances the simulation itself; the narrator
            // does not.
            let reading = |_: &_| ReadingTime { headline: 400_000, whole: 1_200_000 };
            narrator.play(&mut player, &mut director, Some(0), 20_000);
            let (headline, because) = text::describe_caption(Lang::En, &narrator.refresh(&player, &cluster, &reading), true);
            let world = player.lab.world();
            let said = format!("{} {}", headline.text(), because.text());
            let lost = witness.lost_count(world);
            let counter =
                (cluster.health.lost_after_ack != lost).then(|| format!("counts {} lost, not {lost}", cluster.health.lost_after_ack));
            if let Some(why) = witness.find_false_claim(world, &said, &mut heard).or(counter) {
                false_ones.push(format!("seed {seed}: {said:?}: {why}\n  {script}"));
                break;
            }
        }
    }
    (heard, false_ones)
}

#[test]
fn no_sentence_about_loss_leaders_or_the_isr_is_ever_false() {
    let (cores, runs) = (thread::available_parallelism().map_or(1, usize::from), short_or_long(36, 1_000));
    let shares: Vec<_> = (0..cores).map(|core| thread::spawn(move || check_captions((core as u64..runs).step_by(cores)))).collect();
    let (mut heard, mut false_ones) = (BTreeMap::<_, bool>::new(), Vec::new());
    for (phrases, wrong) in shares.into_iter().map(|share| share.join().expect("no run panics")) {
        phrases.into_iter().for_each(|(phrase, is_said)| *heard.entry(phrase).or_default() |= is_said);
        false_ones.extend(wrong);
    }
    let first: Vec<&String> = false_ones.iter().take(10).collect();
    assert!(false_ones.is_empty(), "{} runs say something false: {first:#?}", false_ones.len());
    // Every phrase must appear in some run of the long test. Otherwise a reworded caption would silently go unchecked.
    let unsaid: Vec<_> =
        heard.iter().filter(|(phrase, is_said)| !**is_said && !RARE_PHRASES.contains(phrase)).map(|(phrase, _)| phrase).collect();
    assert!(short_or_long(unsaid.len() < heard.len() / 2, unsaid.is_empty()), "no run says {unsaid:?}");
}

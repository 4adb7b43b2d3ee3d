//! Tests the incident report against simulated runs, in which it is known what was lost. The report gets only their metadata.

use crate::long::short_or_long;
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use kafka_playground::incident::election::ElectionRisk;
use kafka_playground::incident::report::IncidentReport;
use kafka_playground::incident::{InputFile, reader};
use kafka_playground::kafka::fact::Fact;
use kafka_playground::kafka::metadata::{ConfigResource, MetadataImage};
use kafka_playground::kafka::record::DirectoryId;
use kafka_playground::language::command::Command;
use kafka_playground::sim::rng::Rng;
use kafka_playground::sim::{MILLISECOND, Micros, SECOND};
use kafka_playground::world::World;
use serde_json::{Value, json};
use std::rc::Rc;

const COMMANDS_PER_RUN: usize = 14;

/// A simulated run, and its metadata as `kafka-dump-log.sh` would print it.
struct DumpedRun {
    world: World,
    scenario: String,
    dumped: Rc<MetadataImage>,
    dump: String,
    offset: u64,
    has_unclean_election: bool,
}

impl DumpedRun {
    fn new(scenario: String) -> DumpedRun {
        let world = World::from_scenario(&scenario).expect("a cluster");
        DumpedRun { world, scenario, dumped: Rc::default(), dump: String::new(), offset: 0, has_unclean_election: false }
    }

    /// Applies a line unless it is refused, and then waits.
    fn apply(&mut self, line: &str, wait: Micros) {
        if self.world.apply(&Command::parse(line).expect("a command")).is_ok() {
            self.scenario += &format!("{line}\n");
        }
        self.scenario += &format!("wait {}ms\n", wait / MILLISECOND);
        let until = self.world.now + wait;
        while self.world.next_at().is_some_and(|at| at <= until) && self.world.step() {
            let facts = self.world.drain_facts();
            self.has_unclean_election |= facts.iter().any(|entry| matches!(entry.fact, Fact::LeaderElected { unclean: true, .. }));
            if let Some(image) = self.world.metadata().filter(|image| image.end_offset != self.dumped.end_offset).cloned() {
                self.dump_changes(image);
            }
        }
        self.world.advance_to(until);
    }

    /// Replaces the dump so far by a snapshot, as the retention of the metadata log does.
    fn keep_only_snapshot(&mut self) {
        let header = format!(r#"SnapshotHeader {{"lastContainedLogTimestamp":{}}}"#, self.world.now / MILLISECOND);
        let payloads = records(&self.dumped).into_iter().map(|record| format!("payload: {record}"));
        self.dump = format!("Dumping old.checkpoint\nSnapshot end offset: {}, epoch: 1\n", self.offset);
        for (offset, line) in [header].into_iter().chain(payloads).chain(["SnapshotFooter {}".into()]).enumerate() {
            self.dump += &format!("baseOffset: {offset}\n| offset: {offset} {line}\n");
        }
        self.dump += "Dumping new.log\n";
    }

    fn dump_changes(&mut self, image: Rc<MetadataImage>) {
        let (before, time) = (records(&self.dumped), self.world.now / MILLISECOND);
        let mut header = Some(format!("baseOffset: {} CreateTime: {time}\n", self.offset));
        let is_removed = self.dumped.topics.contains_key("t") && !image.topics.contains_key("t");
        let removal = is_removed.then(|| json!({ "type": "REMOVE_TOPIC_RECORD", "version": 0, "data": { "topicId": uuid(1) } }));
        for record in records(&image).into_iter().filter(|record| !before.contains(record)).chain(removal) {
            self.dump.extend(header.take());
            self.dump += &format!("| offset: {} CreateTime: {time} payload: {record}\n", self.offset);
            self.offset += 1;
        }
        self.dumped = image;
    }
}

fn uuid(number: u64) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(u128::from(number).to_be_bytes())
}

/// The records that describe the brokers and the topic `t`, as in a snapshot.
fn records(image: &MetadataImage) -> Vec<Value> {
    let uuids = |directories: &[DirectoryId]| Vec::from_iter(directories.iter().map(|directory| uuid(directory.0)));
    let record = |kind: &str, data: Value| json!({ "type": kind, "version": 0, "data": data });
    let mut records = Vec::new();
    for (id, of) in &image.brokers {
        let data = json!({
            "brokerId": id, "incarnationId": uuid(of.incarnation), "brokerEpoch": of.epoch, "fenced": of.fenced,
            "inControlledShutdown": of.in_controlled_shutdown, "logDirs": uuids(&of.directories),
        });
        records.push(record("REGISTER_BROKER_RECORD", data));
    }
    let Some(topic) = image.topics.get("t") else { return records };
    records.push(record("TOPIC_RECORD", json!({ "name": "t", "topicId": uuid(1) })));
    for (name, value) in image.configs.get(&ConfigResource::Topic("t".into())).into_iter().flatten() {
        records.push(record("CONFIG_RECORD", json!({ "resourceType": 2, "resourceName": "t", "name": name, "value": value })));
    }
    let of = &topic.partitions[0];
    let data = json!({
        "partitionId": 0, "topicId": uuid(1), "replicas": of.replicas, "directories": uuids(&of.directories), "isr": of.isr,
        "eligibleLeaderReplicas": of.elr, "lastKnownElr": of.last_known_elr, "addingReplicas": of.adding_replicas,
        "removingReplicas": of.removing_replicas, "leader": of.leader, "leaderEpoch": of.leader_epoch, "partitionEpoch": of.partition_epoch,
    });
    records.push(record("PARTITION_RECORD", data));
    records
}

fn random_replicas(rng: &mut Rng) -> String {
    let mut ids = vec!["1", "2", "3", "4"];
    Vec::from_iter((0..=rng.below(3)).map(|_| ids.remove(rng.below(ids.len() as u64) as usize))).join(",")
}

fn random_run(seed: u64) -> DumpedRun {
    let rng = &mut Rng::stream(seed, "incident");
    let mut run = DumpedRun::new(format!(
        "cluster brokers=4 controllers=1 seed={seed} elr={} broker.session.timeout.ms=3000 broker.heartbeat.interval.ms=500 \
         replica.lag.time.max.ms=4000\ntopic t replicas={} min.insync.replicas={} unclean.leader.election.enable={}\n\
         producer p request.timeout.ms=2000\nrate p t 2/s\n",
        if rng.ratio(1, 2) { "on" } else { "off" },
        random_replicas(rng),
        1 + rng.below(2),
        rng.ratio(1, 2),
    ));
    for _ in 0..COMMANDS_PER_RUN {
        let (node, other) = (1 + rng.below(4), 1 + rng.below(4));
        let line = match rng.below(16) {
            0 | 1 => format!("stop {node}"),
            2 => format!("kill {node}"),
            3 => format!("{} {node}", ["power-loss", "lose-disk", "pause"][rng.below(3) as usize]),
            4..=7 => format!("start {node}"),
            8 => format!("cut {node} {}", if node == other { 3001 } else { other }),
            9 => "heal".to_owned(),
            10 | 11 => format!("reassign t-0 {}", random_replicas(rng)),
            12 | 13 => "reassign cancel t-0".to_owned(),
            14 => format!("elect {} t-0", if rng.ratio(1, 2) { "unclean" } else { "preferred" }),
            _ => format!("config t min.insync.replicas={}", 1 + rng.below(2)),
        };
        run.apply(&line, (1 + rng.up_to(6)) * SECOND);
        // No snapshot shows what has already destroyed records, or a replica that a cancellation has put into the ISR.
        let is_intact = ["power-loss", "lose-disk", "cancel"].iter().all(|word| !run.scenario.contains(word));
        if seed.is_multiple_of(2) && is_intact && !run.has_unclean_election && run.world.lost_records().is_empty() && rng.ratio(1, 2) {
            run.keep_only_snapshot();
            run.scenario += "# The log begins here.\n";
        }
    }
    run.apply("heal", 5 * SECOND);
    for line in (1..=4).flat_map(|node| [format!("resume {node}"), format!("start {node}")]) {
        run.apply(&line, 2 * SECOND);
    }
    run
}

#[test]
fn the_report_names_every_loss_and_no_clean_election() {
    // Why: on real clusters, it missed a loss after a cancelled reassignment, and took a completed one for an unclean election.
    let (mut losses, mut wrong) = (0, Vec::new());
    let runs = short_or_long(60, 150);
    for seed in 0..runs {
        let run = random_run(seed);
        let incident = reader::read(vec![InputFile { path: "dump.txt".into(), data: run.dump.into_bytes() }]).expect("a log");
        let risks = Vec::from_iter(IncidentReport::new(&incident).elections.iter().map(|election| election.risk));
        let has_lost_power = run.scenario.contains("power-loss");
        let may_lose_acks_all = |risk: &ElectionRisk| match risk {
            ElectionRisk::NewDisk | ElectionRisk::NewDiskWithoutLeader | ElectionRisk::NewReplica => true,
            ElectionRisk::Unclean { all, has_restarted, .. } => *all || (*has_restarted && has_lost_power),
            ElectionRisk::FromElr { .. } => false,
            ElectionRisk::Restarted => has_lost_power,
        };
        // The log does not show a power loss, and the report says nothing about the records of a partition that is still offline.
        let is_unknown = has_lost_power && run.dumped.topics.get("t").is_some_and(|topic| topic.partitions[0].leader < 0);
        let has_lost = !run.world.lost_records().is_empty() && !is_unknown;
        // A cancellation elects a replica that is out of sync without marking the election as unclean.
        let is_clean = !run.has_unclean_election && !run.scenario.contains("cancel") && !run.scenario.contains("lose-disk");
        let is_false_alarm = is_clean && risks.iter().any(|risk| !matches!(risk, ElectionRisk::Restarted | ElectionRisk::FromElr { .. }));
        if is_false_alarm || (has_lost && !risks.iter().any(may_lose_acks_all)) {
            wrong.push(format!("lost: {has_lost}, reported: {risks:?}\n{}", run.scenario));
        }
        losses += u64::from(has_lost);
    }
    assert!(wrong.is_empty(), "{} wrong reports:\n{}", wrong.len(), wrong.join("\n"));
    assert!(losses >= runs / 15, "only {losses} runs lost a record");
    println!("{losses} runs lost a record");
}

#[test]
fn a_topic_that_is_deleted_loses_no_records_afterwards() {
    // Why: on a real cluster, the report blamed the new disk of its last leader for a loss.
    let risks = |lines: [&str; 4]| {
        let mut run = DumpedRun::new("cluster brokers=2\ntopic t replicas=1\n".into());
        ["wait 1s"].into_iter().chain(lines).for_each(|line| run.apply(line, 5 * SECOND));
        let incident = reader::read(vec![InputFile { path: "dump.txt".into(), data: run.dump.into_bytes() }]).expect("a log");
        Vec::from_iter(IncidentReport::new(&incident).elections.iter().map(|election| election.risk))
    };
    assert_eq!(risks(["stop 1", "delete t", "lose-disk 1", "start 1"]), []);
    assert_ne!(risks(["stop 1", "lose-disk 1", "start 1", "delete t"]), []);
}

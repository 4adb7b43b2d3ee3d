//! Tests reading the metadata logs of real clusters: the state after every offset must match that of the cluster's controller.
//! [`tests/kafka/incidents`](kafka/incidents) describes how the logs were recorded. `INCIDENT_DIR` selects another folder.

use kafka_playground::incident::election::ElectionRisk;
use kafka_playground::incident::past::MissingRange;
use kafka_playground::incident::replica::health_history;
use kafka_playground::incident::report::{AbsenceReason, IncidentReport};
use kafka_playground::incident::why::{self, ChangeCause};
use kafka_playground::incident::{DamageKind, Incident, IndexedPartition, InputFile, ReadLogError, reader, simulate};
use kafka_playground::lab::player::Player;
use kafka_playground::lab::runner;
use kafka_playground::text::{Lang, format_time_of_day, incident as text};
use std::path::{Path, PathBuf};

fn incidents() -> Vec<PathBuf> {
    let own = || Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/kafka/incidents");
    let folder = std::env::var_os("INCIDENT_DIR").map_or_else(own, PathBuf::from);
    let entries = std::fs::read_dir(folder).expect("a folder of incidents").map(|entry| entry.expect("an entry").path());
    let mut folders: Vec<PathBuf> = entries.filter(|path| path.is_dir()).collect();
    folders.sort();
    assert!(!folders.is_empty());
    folders
}

fn file(path: &Path) -> InputFile {
    InputFile { path: path.to_string_lossy().into_owned(), data: std::fs::read(path).expect("a file") }
}

/// Reads the files of an incident's metadata log, as Kafka wrote them to disk.
fn log_files(incident: &Path) -> Vec<InputFile> {
    let entries = std::fs::read_dir(incident.join("__cluster_metadata-0")).expect("a log").map(|entry| entry.expect("an entry").path());
    entries.map(|path| file(&path)).collect()
}

fn read(files: Vec<InputFile>) -> Incident {
    reader::read(files).expect("a metadata log")
}

#[test]
fn every_state_matches_the_real_cluster() {
    // Reports and explanations are all derived from the cluster state at each offset.
    let mut states = 0;
    for path in incidents() {
        let expected = std::fs::read_to_string(path.join("states.txt")).expect("states");
        for (from, files) in [("the folder", log_files(&path)), ("the dump", vec![file(&path.join("dump.txt"))])] {
            let incident = read(files);
            for state in format!("\n{expected}").split("\noffset ").skip(1) {
                let (offset, state) = state.split_once("\n\n").expect("a state");
                let found = incident.describe(incident.change_count_at_offset(offset.parse().expect("an offset")));
                assert_eq!(found.trim_end(), state.trim_end(), "{} after record {offset}, from {from}", path.display());
                states += 1;
            }
        }
    }
    println!("{states} states match");
}

#[test]
fn a_folder_and_its_dump_give_the_same_incident() {
    // Users who may not copy the log files paste a dump instead, and must get the same results.
    for path in incidents() {
        let (folder, dump) = (read(log_files(&path)), read(vec![file(&path.join("dump.txt"))]));
        // The log folder was copied at a different time than the dump was made, so one of them may end with an extra no-op record.
        let said = |incident: Incident| {
            (incident.moments, incident.brokers, incident.controllers, incident.topics, incident.configs, incident.unknown)
        };
        assert!(said(folder) == said(dump), "{}", path.display());
    }
}

#[test]
fn the_simulation_has_the_health_of_the_real_cluster() {
    // Why: the top bar went from 0 to 5 partitions under min ISR with the click that starts a simulation of the same instant.
    for name in ["lost-orders", "reassignment-stuck"] {
        let incident = read(log_files(&incidents()[0].with_file_name(name)));
        let mut history = health_history(&incident);
        history.dedup_by_key(|(_, health)| *health);
        for (moments, real) in history.into_iter().filter(|(_, health)| health.out_of_sync > 0) {
            let simulation = simulate::simulation_after_changes(&incident, moments, None).expect("a cluster");
            let health = crate::scene::health::view(&Player::open(&simulation.scenario).expect("a scenario")).health;
            assert_eq!(
                (health.offline, health.under_min_isr, health.under_replicated),
                (real.without_leader, real.under_min_isr, real.under_replicated),
                "{name} after {moments} changes"
            );
        }
    }
}

#[test]
fn the_simulation_starts_from_the_state_of_the_real_cluster() {
    // "What if" is useless if the simulated cluster starts from a different state than the real one.
    let incident = read(log_files(&incidents()[0].with_file_name("lost-orders")));
    for offset in [115, 149, 183, 196, 265] {
        let moments = incident.change_count_at_offset(offset);
        let simulation = simulate::simulation_after_changes(&incident, moments, None).expect("a cluster");
        let outcome = runner::run(&(simulation.scenario + "describe topic clicks\ndescribe topic orders\n"));
        assert_eq!(outcome.stopped, None);
        let without_epochs = |line: &str| {
            let fields = line.split(' ').filter(|field| !field.contains("Epoch="));
            fields.collect::<Vec<_>>().join(" ")
        };
        let found: Vec<String> = outcome.answers[outcome.answers.len() - 2..].concat().iter().map(|line| without_epochs(line)).collect();
        let state = incident.describe(moments);
        let expected: Vec<String> = state.lines().filter(|line| line.contains(" leader=")).map(without_epochs).collect();
        assert_eq!(found, expected, "after record {offset}");
    }
}

#[test]
fn missing_and_corrupt_files_are_reported() {
    // A user who investigates an outage must know which offsets the report covers, and which file to fetch again.
    let path = incidents()[0].with_file_name("week-old-cluster");
    let without = |name: &str| log_files(&path).into_iter().filter(|file| !file.path.ends_with(name)).collect::<Vec<_>>();
    // A later snapshot bridges a missing segment.
    let bridged = read(without("00000000000000000257.log"));
    assert_eq!(bridged.missing, [MissingRange { from: 257, to: 308 }]);
    let whole = read(log_files(&path));
    assert_eq!(bridged.describe(bridged.change_count_at_offset(340)), whole.describe(whole.change_count_at_offset(340)));
    assert_eq!(bridged.offsets, whole.offsets);
    // Without a snapshot, the initial state of the partitions that the records change is unknown.
    let only_logs = log_files(&path).into_iter().filter(|file| file.path.ends_with(".log")).collect();
    assert_eq!(reader::read(only_logs), Err(ReadLogError::NoSnapshot { from: 190 }));
    // The records before a corrupt byte are still read.
    let mut files = log_files(&path.with_file_name("lost-orders"));
    let log = files.iter_mut().find(|file| file.path.ends_with(".log")).expect("a log");
    log.data[9_000] ^= 1;
    let broken = read(files);
    let damage = broken.damage.first().expect("damage");
    assert_eq!((damage.fault, damage.after), (DamageKind::Checksum, broken.offsets.map(|(_, last)| last)));
    assert!(damage.byte < 9_000 && damage.byte > 8_000, "{damage:?}");
    // The records after that byte are unknown, so the report must not begin with an all-clear.
    assert!(text::opening_note(Lang::En, &broken, &[]).is_some_and(|note| note.contains("could not be read")));
}

#[test]
fn the_report_matches_the_recorded_failures() {
    // `happened.txt` lists what really happened. The report must not claim more than the log shows, nor omit any harm.
    let report = |name: &str| {
        let incident = read(log_files(&incidents()[0].with_file_name(name)));
        let report = IncidentReport::new(&incident);
        let names = |ids: &[IndexedPartition]| text::format_partitions(Lang::En, &incident, ids);
        let lost =
            report.elections.iter().filter(|election| matches!(election.risk, ElectionRisk::Unclean { .. })).map(|e| names(&e.partitions));
        let offline = report.offline.iter().map(|outage| names(&outage.partitions));
        let away = report.absences.iter().map(|absence| format!("{} {:?} {:?}", absence.broker, absence.reason, absence.same_process));
        [lost.collect::<Vec<_>>().join("; "), offline.collect::<Vec<_>>().join("; "), away.collect::<Vec<_>>().join("; ")]
    };
    let died = "3 Silent Some(false); 2 Silent Some(false); 1 Silent Some(false)";
    assert_eq!(report("lost-orders"), ["orders-0", "clicks-2; orders-1, -2, clicks-0, -1; orders-0", died]);
    assert_eq!(report("rolling-restart"), ["", "", "2 Stopped Some(false); 1 Stopped Some(false); 3 Stopped Some(false)"]);
    let paused = "2 Silent Some(true); 2 Silent Some(true); 2 Silent Some(true)";
    assert_eq!(report("long-pauses"), ["", "", paused]);
}

#[test]
fn anonymizing_replaces_all_topic_names() {
    // A link or a post-mortem that is shared outside the company must not reveal topic names.
    let incident = read(log_files(&incidents()[0].with_file_name("lost-orders"))).anonymized();
    let text = text::markdown_report(Lang::En, &incident, &IncidentReport::new(&incident)) + &incident.describe(incident.moments.len());
    assert!(text.contains("topic-a-0") && !text.contains("orders") && !text.contains("clicks"), "{text}");
}

#[test]
fn the_report_is_unambiguous_and_consistent() {
    // A first-time reader must not mistake a list of safe partitions for lost ones, nor see two different times for the same event.
    let incident = read(log_files(&incidents()[0].with_file_name("lost-orders")));
    let said = text::markdown_report(Lang::En, &incident, &IncidentReport::new(&incident));
    for line in [
        "- 07:12:33.101: **5 others**: Safe with `acks=all`, unless a host lost power",
        // `orders` was down to a single replica only after broker-3 had failed too.
        "- 07:11:38.262, 27.1 s: **clicks-1**\n",
        "- 07:11:50.652, 14.7 s: **orders-0…2, clicks-0**\n",
        "broker-1, broker-2 and broker-3 join;",
        "- 07:11:22.013: topic orders was created\n",
        // Brokers register shortly before they are unfenced.
        "- 07:12:11.007: broker-2 is back\n",
        "- 07:12:33.101: broker-1 is back; 4 new leaders;",
    ] {
        assert!(said.contains(line), "no `{line}` in {said}");
    }
    // "Why?" agrees with the report: broker-2 came back as a new process.
    let steps = why::explain_partition_state(&incident, (0, 0), incident.change_count_at_offset(185));
    assert_eq!(steps.first().map(|step| step.cause), Some(ChangeCause::Fenced(2, AbsenceReason::Silent, Some(false))));
}

#[test]
fn an_outage_can_be_replayed() {
    // To try an outage with other settings, the user needs the cluster before the first failure, and the order in which brokers failed.
    let incident = read(log_files(&incidents()[0].with_file_name("lost-orders")));
    let again = simulate::simulation_before_outage(&incident, &IncidentReport::new(&incident)).expect("an outage");
    assert_eq!((again.failing.as_slice(), format_time_of_day(again.time).as_str()), (&[2, 3, 1][..], "07:11:38.262"));
    let outage = "kill 2\nwait 12s\nkill 3\nwait 12s\nkill 1\nwait 12s\nstart 2\nwait 12s\nelect unclean orders-0\nwait 5s\n";
    let outcome = runner::run(&(again.scenario.clone() + outage));
    assert_eq!(outcome.stopped, None);
    assert!(outcome.world.ledger.lost_after_ack().next().is_some(), "the same failures lose records again");
    // The scenario lists the topics in the same order as the report.
    assert!(again.scenario.find("topic orders") < again.scenario.find("topic clicks"), "{}", again.scenario);
}

/// Builds and parses a dump with one batch per record. Each record is given as its time in seconds and the text that the dump tool prints.
fn dump(records: &[(i64, &str)]) -> Result<Incident, ReadLogError> {
    let mut text = String::new();
    for (offset, (second, record)) in records.iter().enumerate() {
        let time = 1_700_000_000_000 + second * 1_000;
        text += &format!("baseOffset: {offset} CreateTime: {time}\n| offset: {offset} CreateTime: {time} {record}\n");
    }
    parse_dump(&text)
}

fn parse_dump(text: &str) -> Result<Incident, ReadLogError> {
    reader::read(vec![InputFile { path: "dump.txt".into(), data: text.as_bytes().to_vec() }])
}

fn leader_change_record(controller: i32) -> String {
    format!(r#"LeaderChange: {{"version":0,"leaderId":{controller}}}"#)
}

fn register_broker_record(broker: i32, process: char) -> String {
    format!(
        r#"payload: {{"type":"REGISTER_BROKER_RECORD","version":3,"data":{{"brokerId":{broker},"incarnationId":"AAAAAAAAAAAAAAAAAAAAA{process}","brokerEpoch":{},"rack":null,"fenced":false}}}}"#,
        u32::from(process)
    )
}

fn fence_broker_record(broker: i32, process: char, fenced: i32) -> String {
    format!(
        r#"payload: {{"type":"BROKER_REGISTRATION_CHANGE_RECORD","version":0,"data":{{"brokerId":{broker},"brokerEpoch":{},"fenced":{fenced}}}}}"#,
        u32::from(process)
    )
}

const TOPIC: &str = r#"payload: {"type":"TOPIC_RECORD","version":0,"data":{"name":"t","topicId":"AAAAAAAAAAAAAAAAAAAAAw"}}"#;
const PARTITION: &str = r#"payload: {"type":"PARTITION_RECORD","version":0,"data":{"partitionId":0,"topicId":"AAAAAAAAAAAAAAAAAAAAAw","replicas":[1,2],"isr":[1,2],"leader":1,"leaderEpoch":0,"partitionEpoch":0}}"#;

fn partition_change_record(to: &str) -> String {
    format!(
        r#"payload: {{"type":"PARTITION_CHANGE_RECORD","version":0,"data":{{"partitionId":0,"topicId":"AAAAAAAAAAAAAAAAAAAAAw",{to}}}}}"#
    )
}

fn report_text(incident: &Incident) -> String {
    text::markdown_report(Lang::En, incident, &IncidentReport::new(incident))
}

#[test]
fn a_broker_that_led_nothing_may_have_shut_down_cleanly() {
    // Why: if a broker leads no partition, the controller grants its shutdown immediately. In the log, that shutdown looks like a crash,
    // but the report must not call it one.
    let incident = dump(&[
        (0, &leader_change_record(3001)),
        (1, &register_broker_record(1, 'Q')),
        (60, &fence_broker_record(1, 'Q', 1)),
        (90, &register_broker_record(1, 'g')),
    ]);
    let said = report_text(&incident.expect("a log"));
    assert!(said.contains("it had crashed or shut down cleanly."), "{said}");
    assert!(!said.contains("actually failed earlier") && !said.contains("heartbeats"), "{said}");
    // A broker that led a partition would have requested a controlled shutdown first.
    let incident = dump(&[
        (0, &register_broker_record(1, 'Q')),
        (0, &register_broker_record(2, 'g')),
        (0, TOPIC),
        (0, PARTITION),
        (60, &fence_broker_record(1, 'Q', 1)),
        (60, &partition_change_record(r#""isr":[2],"leader":2"#)),
        (90, &register_broker_record(1, 'w')),
    ]);
    let said = report_text(&incident.expect("a log"));
    assert!(said.contains("so it had crashed or been restarted.") && said.contains("actually failed earlier"), "{said}");
}

#[test]
fn a_gap_in_the_log_is_an_outage_only_if_the_controller_writes_no_ops() {
    // Why: below metadata version 3.3-IV1, an idle cluster writes nothing for hours even though its controller is up.
    let idle =
        dump(&[(0, &leader_change_record(1)), (1, &register_broker_record(1, 'Q')), (3600, &leader_change_record(2))]).expect("a log");
    let said = report_text(&idle);
    assert!(said.contains("took over from") && !said.contains("No controller made a decision"), "{said}");
    let no_op = r#"payload: {"type":"NO_OP_RECORD","version":0,"data":{}}"#;
    let silent = dump(&[
        (0, &leader_change_record(1)),
        (0, &register_broker_record(1, 'Q')),
        (1, no_op),
        (2, no_op),
        (32, &leader_change_record(2)),
    ])
    .expect("a log");
    assert!(report_text(&silent).contains("No controller made a decision for 30 s."), "{}", report_text(&silent));
    // This controller writes a no-op record every minute, so a gap of 30 s proves nothing.
    let seldom = dump(&[
        (0, &leader_change_record(1)),
        (0, &register_broker_record(1, 'Q')),
        (1, no_op),
        (61, no_op),
        (91, &leader_change_record(2)),
    ])
    .expect("a log");
    assert!(!report_text(&seldom).contains("No controller made a decision"), "{}", report_text(&seldom));
}

#[test]
fn a_setting_that_the_log_lacks_is_not_asserted() {
    // Why: the log doesn't show settings in `server.properties`. With `min.insync.replicas=2` there, these partitions would have rejected
    // writes instead of running on one replica.
    let records = [
        (0, register_broker_record(1, 'Q')),
        (0, register_broker_record(2, 'g')),
        (0, TOPIC.into()),
        (0, PARTITION.into()),
        (60, partition_change_record(r#""isr":[1]"#)),
    ];
    let mut records: Vec<(i64, &str)> = records.iter().map(|(time, record)| (*time, record.as_str())).collect();
    records.push((90, TOPIC));
    let said = report_text(&dump(&records).expect("a log"));
    assert!(said.contains("1 partition ran on one copy, if `min.insync.replicas` was 1"), "{said}");
    let set = r#"payload: {"type":"CONFIG_RECORD","version":0,"data":{"resourceType":2,"resourceName":"t","name":"min.insync.replicas","value":"1"}}"#;
    records.insert(3, (0, set));
    let said = report_text(&dump(&records).expect("a log"));
    assert!(said.contains("1 partition ran on one copy: `min.insync.replicas` was 1"), "{said}");
}

#[test]
fn a_failed_rack_and_a_topic_that_tolerates_no_failure_are_reported() {
    // Why: a report once omitted two findings: a whole rack was down, and `min.insync.replicas` equalled the number of replicas. Its
    // readers would have investigated broker-2 and broker-4 as separate failures.
    let in_rack = |broker: i32, process: char, rack: &str| {
        register_broker_record(broker, process).replace(r#""rack":null"#, &format!(r#""rack":"{rack}""#))
    };
    let set = r#"payload: {"type":"CONFIG_RECORD","version":0,"data":{"resourceType":2,"resourceName":"t","name":"min.insync.replicas","value":"2"}}"#;
    let incident = dump(&[
        (0, &in_rack(1, 'Q', "a")),
        (0, &in_rack(2, 'g', "b")),
        (0, &in_rack(3, 'w', "a")),
        (0, &in_rack(4, 'A', "b")),
        (0, set),
        (0, TOPIC),
        (0, PARTITION),
        (60, &fence_broker_record(2, 'g', 1)),
        (60, &partition_change_record(r#""isr":[1]"#)),
        (61, &fence_broker_record(4, 'A', 1)),
        (90, &fence_broker_record(2, 'g', -1)),
        (90, &fence_broker_record(4, 'A', -1)),
    ]);
    let said = report_text(&incident.expect("a log"));
    assert!(said.contains("All of rack **b** was away at once: **broker-2 and broker-4**."), "{said}");
    assert!(said.contains("requires all replicas: `t`."), "{said}");
}

#[test]
fn brokers_fail_again_in_the_order_of_the_log() {
    // Why: the broker that fails last determines which replica can lead, and a whole cluster can fail within a millisecond.
    let incident = dump(&[
        (0, &register_broker_record(1, 'Q')),
        (0, &register_broker_record(2, 'g')),
        (0, TOPIC),
        (0, PARTITION),
        (60, &fence_broker_record(2, 'g', 1)),
        (60, &partition_change_record(r#""isr":[1]"#)),
        (60, &fence_broker_record(1, 'Q', 1)),
        (60, &partition_change_record(r#""leader":-1"#)),
        (70, &fence_broker_record(1, 'Q', -1)),
        (80, &fence_broker_record(2, 'g', -1)),
    ]);
    let incident = incident.expect("a log");
    assert_eq!(simulate::simulation_before_outage(&incident, &IncidentReport::new(&incident)).expect("an outage").failing, [2, 1]);
}

#[test]
fn every_dump_format_is_read_or_rejected_with_a_reason() {
    // Why: users who may not copy files have only the dump tool's output, which varies with its options and its version.
    let header = |offset: i64, is_control: bool| {
        format!("baseOffset: {offset} lastOffset: {offset} count: 1 isControl: {is_control} CreateTime: 1700000000000\n")
    };
    let record = register_broker_record(1, 'Q');
    for mark in ["| ", " "] {
        let incident = parse_dump(&format!("{}\n{}{mark}{record}\n", header(0, true), header(1, false))).expect("a whole log");
        assert_eq!((incident.brokers.len(), incident.offsets), (1, Some((0, 1))));
    }
    // Two inputs are rejected: an excerpt from `grep`, and a dump made without `--cluster-metadata-decoder`.
    assert_eq!(parse_dump(&format!("| offset: 5 {record}\n")), Err(ReadLogError::Excerpt));
    assert_eq!(parse_dump(&(header(0, true) + &header(1, false))), Err(ReadLogError::NoRecords));
    assert_eq!(parse_dump("hello\n"), Err(ReadLogError::NoLog { files: 1 }));
}

#[test]
fn a_last_leader_that_came_back_lost_nothing() {
    // Why: the heading "0 partitions may have lost records" above a line about safe partitions made readers look for lost records.
    let incident = dump(&[
        (0, &register_broker_record(1, 'Q')),
        (0, TOPIC),
        (0, PARTITION),
        (50, &partition_change_record(r#""isr":[1]"#)),
        (60, &partition_change_record(r#""leader":-1"#)),
        (60, &fence_broker_record(1, 'Q', 1)),
        (90, &register_broker_record(1, 'g')),
        (90, &partition_change_record(r#""leader":1"#)),
    ]);
    let said = report_text(&incident.expect("a log"));
    assert!(said.contains("## 1 partition lost nothing with `acks=all`, unless a host lost power or its disk"), "{said}");
    assert!(said.contains("**t-0**: The last leader restarted and leads again."), "{said}");
}

#[test]
fn a_leader_with_a_new_disk_has_lost_its_records() {
    // Why: on Kafka 4.4.0 such a partition lost everything, and the report said "lost nothing, unless a host lost power or its disk".
    let directory = |name: char| format!("\"AAAAAAAAAAEAAAAAAAAAA{name}\"");
    let register =
        |process, disk| register_broker_record(1, process).replace("\"rack\"", &format!("\"logDirs\":[{}],\"rack\"", directory(disk)));
    let partition = PARTITION.replace("\"isr\":[1,2]", &format!("\"directories\":[{},{}],\"isr\":[1]", directory('Q'), directory('w')));
    let risk_after_return_with = |disk, partition: &str| {
        let incident = dump(&[
            (0, &register('Q', 'Q')),
            (0, TOPIC),
            (0, partition),
            (60, &fence_broker_record(1, 'Q', 1)),
            (60, &partition_change_record(r#""leader":-1"#)),
            (90, &register('g', disk)),
            (91, &partition_change_record(r#""leader":1"#)),
        ]);
        IncidentReport::new(&incident.expect("a log")).elections[0].risk
    };
    for partition in [partition, PARTITION.replace("\"isr\":[1,2]", "\"isr\":[1]")] {
        assert_eq!(risk_after_return_with('g', &partition), ElectionRisk::NewDisk);
        assert_eq!(risk_after_return_with('Q', &partition), ElectionRisk::Restarted);
    }
}

#[test]
fn the_records_at_risk_begin_when_the_new_leader_left_the_isr() {
    // Why: they began when it left the ELR. The partition had no leader by then, so the window was empty although records were lost.
    let incident = dump(&[
        (0, &register_broker_record(1, 'Q')),
        (0, &register_broker_record(2, 'g')),
        (0, TOPIC),
        (0, PARTITION),
        (10, &partition_change_record(r#""isr":[1],"eligibleLeaderReplicas":[2]"#)),
        (20, &partition_change_record(r#""isr":[],"leader":-1,"eligibleLeaderReplicas":[1,2]"#)),
        (30, &partition_change_record(r#""eligibleLeaderReplicas":[1]"#)),
        (40, &partition_change_record(r#""isr":[2],"leader":2"#)),
    ]);
    let risk = IncidentReport::new(&incident.expect("a log")).elections[0].risk;
    assert!(matches!(risk, ElectionRisk::Unclean { from: Some(1_700_000_010_000), to: 1_700_000_020_000, .. }), "{risk:?}");
}

#[test]
fn an_election_from_the_elr_can_lose_records_without_acks_all() {
    // Why: on a real cluster, such an election lost three acknowledged records, and the report did not name the partition.
    let elections = |leader: i32| {
        let incident = dump(&[
            (0, &register_broker_record(1, 'Q')),
            (0, &register_broker_record(2, 'g')),
            (0, TOPIC),
            (0, PARTITION),
            (10, &partition_change_record(r#""isr":[1],"eligibleLeaderReplicas":[2]"#)),
            (20, &partition_change_record(r#""isr":[],"leader":-1,"eligibleLeaderReplicas":[1,2]"#)),
            (30, &partition_change_record(&format!(r#""isr":[{leader}],"leader":{leader}"#))),
        ]);
        Vec::from_iter(IncidentReport::new(&incident.expect("a log")).elections.iter().map(|election| election.risk))
    };
    assert_eq!(elections(2), [ElectionRisk::FromElr { from: Some(1_700_000_010_000), to: 1_700_000_020_000 }]);
    assert_eq!(elections(1), []);
}

#[test]
fn reassignments_are_reported_as_real_kafka_carried_them_out() {
    // Why: a completed one was called an unclean election, and the losses after cancelled ones were missed. The log is that of
    // `tests/kafka/ours/broker-reassign-elections.txt`.
    let incident = read(vec![file(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/runs/reassign-elections.log"))]);
    let said = report_text(&incident);
    assert!(said.contains("## 3 partitions may have lost acknowledged records"), "{said}");
    for line in ["**again-0**: All earlier records", "**offline-0**: All earlier records", "**undone-0**: Records acknowledged from"] {
        assert!(said.contains(line), "{line} is not in {said}");
    }
}

/// Returns the report for a log with two brokers, the topic `t`, and then these records.
fn report_of_topic(records: &[(i64, &str)]) -> String {
    let brokers = [register_broker_record(1, 'Q'), register_broker_record(2, 'g')];
    let start = [(0, &*brokers[0]), (0, &*brokers[1]), (1, TOPIC), (1, PARTITION)];
    report_text(&dump(&[&start, records].concat()).expect("a log"))
}

/// The record that sets `min.insync.replicas` for a broker, or for all if its name is empty.
fn broker_min_isr_record(broker: &str, value: u32) -> String {
    let data = format!(r#""resourceType":4,"resourceName":"{broker}","name":"min.insync.replicas","value":"{value}""#);
    format!(r#"payload: {{"type":"CONFIG_RECORD","version":0,"data":{{{data}}}}}"#)
}

#[test]
fn a_problem_that_begins_with_the_last_record_is_reported() {
    // Why: a log that ended with the failure, and any snapshot on its own, gave "Nothing went wrong".
    let report = report_of_topic(&[(60, &partition_change_record(r#""leader":-1"#))]);
    assert!(report.contains("1 partition was without a leader"), "{report}");
}

#[test]
fn a_loss_over_several_days_has_dates_and_obeys_the_minimum_isr_of_its_leader() {
    // Why: three days read as a few minutes, and `acks=all` was cleared although the leader had a minimum of 1.
    let report = report_of_topic(&[
        (2, &broker_min_isr_record("", 2)),
        (3, &broker_min_isr_record("1", 1)),
        (60, &partition_change_record(r#""isr":[1]"#)),
        (3 * 86_400, &partition_change_record(r#""isr":[2],"leader":2"#)),
    ]);
    let (_, period) = report.split_once("Records acknowledged from ").expect("a risk for all records");
    let dates = Vec::from_iter(period.split("**").filter(|part| part.contains('-') && part.contains(':')).map(|time| &time[..10]));
    assert!(dates[0] < dates[1], "{report}");
}

#[test]
fn a_deleted_topic_has_no_problems() {
    // Why: a later change of the minimum ISR was applied to its last state.
    let report = report_of_topic(&[
        (2, &broker_min_isr_record("", 2)),
        (60, &partition_change_record(r#""isr":[1]"#)),
        (120, r#"payload: {"type":"REMOVE_TOPIC_RECORD","version":0,"data":{"topicId":"AAAAAAAAAAAAAAAAAAAAAw"}}"#),
        (200, &broker_min_isr_record("", 1)),
        (300, &leader_change_record(3001)),
    ]);
    assert!(report.contains("1 partition was under") && !report.contains("one copy"), "{report}");
}

#[test]
fn a_log_with_unread_records_is_never_called_free_of_problems() {
    // Why: an older dump tool drops the fields that show a lost disk, and only the last line of the report hinted at that.
    assert!(report_of_topic(&[]).contains("shows no failure"));
    let report = report_of_topic(&[(60, r#"payload: {"type":"FUTURE_RECORD","version":0,"data":{}}"#)]);
    assert!(report.starts_with("# Incident report\n\nSome records of the log are missing or could not be read."), "{report}");
    assert!(!report.contains("shows no failure"), "{report}");
}

#[test]
fn a_loss_lasts_until_a_leader_that_was_cut_off_is_back() {
    // Why: on Kafka 4.4.0, such a leader acknowledged records for 26 s after the reported period, and they were lost too.
    let brokers = [register_broker_record(1, 'Q'), register_broker_record(2, 'g')];
    let (alone, unclean) = (partition_change_record(r#""isr":[1]"#), partition_change_record(r#""isr":[2],"leader":2"#));
    let (fenced, back) = (fence_broker_record(1, 'Q', 1), fence_broker_record(1, 'Q', -1));
    let log = [(0, &*brokers[0]), (0, &brokers[1]), (1, TOPIC), (1, PARTITION), (50, &alone), (60, &fenced), (60, &unclean), (100, &back)];
    let incident = dump(&log).expect("a log");
    assert!(report_text(&incident).contains("goes on serving its clients"));
    let risk = IncidentReport::new(&incident).elections[0].risk;
    assert!(matches!(risk, ElectionRisk::Unclean { from: Some(from), to, .. } if to - from == 50_000), "{risk:?}");
}

#[test]
fn a_failed_log_directory_is_reported() {
    // Why: the report said that nothing went wrong. In this log of Kafka 4.4.0, broker 1 kept running with its other directory, and four
    // records with acks=1 were lost.
    let said = report_text(&read(vec![file(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/runs/failed-log-directory.log"))]));
    for line in ["## 1 broker had a failed log directory", "**orders-1**\n", "a log directory of broker-1 fails", "With `acks=1`"] {
        assert!(said.contains(line), "{line} is not in {said}");
    }
}

#[test]
fn a_replica_that_is_out_of_sync_is_reported_unless_its_broker_was_away() {
    // Why: a follower that stays behind takes a copy away, also where the minimum ISR is still met.
    let (shrunk, grown) = (partition_change_record(r#""isr":[1]"#), partition_change_record(r#""isr":[1,2]"#));
    let (fenced, back) = (fence_broker_record(2, 'g', 1), fence_broker_record(2, 'g', -1));
    let is_reported = |records: &[(i64, &str)]| report_of_topic(records).contains("1 partition had a replica out of sync");
    assert!(is_reported(&[(60, &shrunk), (90, &grown)]));
    assert!(is_reported(&[(60, &fenced), (60, &shrunk), (80, &back)]), "it has never caught up");
    assert!(!is_reported(&[(60, &fenced), (60, &shrunk), (80, &back), (90, &grown)]));
}

#[test]
fn a_log_without_directories_cannot_rule_out_a_new_disk() {
    // Why: with metadata.version 3.6, the last leader stopped cleanly and came back empty, and the report did not mention any risk.
    let stopping = fence_broker_record(1, 'Q', 0).replace(r#""fenced":0"#, r#""inControlledShutdown":1"#);
    let report = report_of_topic(&[
        (50, &partition_change_record(r#""isr":[1]"#)),
        (60, &stopping),
        (60, &partition_change_record(r#""leader":-1"#)),
        (90, &register_broker_record(1, 'w')),
        (90, &partition_change_record(r#""leader":1"#)),
    ]);
    assert!(report.contains("It shut down cleanly") && report.contains("unless a host lost power or its disk"), "{report}");
}

#[test]
fn the_simulation_has_the_controllers_and_the_internal_topics_of_the_real_cluster() {
    // Why: it got one dedicated controller and three replicas of `__consumer_offsets`, so "What if" cleared failures that do harm.
    // Both logs are from Kafka 4.4.0.
    let scenario = |name: &str| {
        let incident = read(vec![file(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/runs").join(name))]);
        let simulation = simulate::simulation_after_changes(&incident, incident.moments.len(), None).expect("a cluster");
        assert!(!simulation.is_quorum_assumed && runner::run(&simulation.scenario).stopped.is_none(), "{}", simulation.scenario);
        simulation.scenario
    };
    let (combined, offsets) = (scenario("combined-nodes.log"), scenario("offsets-with-one-replica.log"));
    assert!(combined.contains(" combined=1,2,3"), "{combined}");
    assert!(offsets.contains("topic __consumer_offsets leader=1 replicas=1 "), "{offsets}");
}

#[test]
fn the_simulation_keeps_the_setting_of_one_broker_and_says_what_it_assumes() {
    // Why: the report used that setting, and the simulation dropped it without a word.
    let records = [register_broker_record(1, 'Q'), register_broker_record(2, 'g'), broker_min_isr_record("1", 2)];
    let incident = dump(&[(0, &records[0]), (0, &records[1]), (1, TOPIC), (1, PARTITION), (2, &records[2])]).expect("a log");
    let simulation = simulate::simulation_after_changes(&incident, incident.moments.len(), None).expect("a cluster");
    assert!(simulation.scenario.contains("start 1 min.insync.replicas=2"), "{}", simulation.scenario);
    assert!(text::simulation_intro(Lang::En, &simulation).text().contains("One dedicated controller is assumed"));
}

#[test]
fn a_cluster_of_combined_nodes_can_be_simulated_at_every_moment() {
    // Why: a broker that is down takes its controller with it, so the simulated quorum may have no majority.
    let incident = read(vec![file(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/runs/combined-nodes.log"))]);
    let simulations = (0..=incident.moments.len()).filter_map(|moments| simulate::simulation_after_changes(&incident, moments, None));
    let scenarios = std::collections::BTreeSet::from_iter(simulations.map(|simulation| simulation.scenario));
    assert!(scenarios.len() > 2, "{scenarios:?}");
    for scenario in scenarios {
        assert!(runner::run(&scenario).stopped.is_none(), "{scenario}");
    }
}

#[test]
fn a_filtered_dump_is_read_to_its_end_or_says_why_not() {
    // Why: after `grep -v NO_OP`, the report covered the first second of the log. The output of `tail` was called broken.
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/kafka/incidents/lost-orders/dump.txt");
    let whole = std::fs::read_to_string(path).expect("a dump");
    let lines: Vec<&str> = whole.split_inclusive('\n').collect();
    let filtered = parse_dump(&String::from_iter(lines.iter().copied().filter(|line| !line.contains("NO_OP")))).expect("a log");
    let whole = parse_dump(&whole).expect("a log");
    assert_eq!((filtered.offsets, &filtered.missing[..]), (whole.offsets, &[][..]));
    assert_eq!(filtered.describe(filtered.moments.len()), whole.describe(whole.moments.len()));
    assert!(text::markdown_report(Lang::En, &filtered, &IncidentReport::new(&filtered)).contains("filtered out of the dump"));

    let middle = (lines.len() / 2..).find(|at| lines[*at].starts_with("baseOffset")).expect("a batch");
    assert!(matches!(parse_dump(&lines[middle + 1..].concat()), Err(ReadLogError::NoSnapshot { .. })));
    let later = (middle + 10..).find(|at| lines[*at].starts_with("baseOffset")).expect("a batch");
    let gapped = parse_dump(&(lines[..middle].concat() + &lines[later..].concat())).expect("a log");
    assert!(text::markdown_report(Lang::En, &gapped, &IncidentReport::new(&gapped)).contains("so the report ends there"));
}

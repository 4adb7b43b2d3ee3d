//! Tests importing pasted output of Kafka's tools: every line is parsed or reported, and the simulated cluster matches the pasted one.

use crate::long::short_or_long;
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::runner;
use kafka_playground::language::command::Profile;
use kafka_playground::paste::{ImportNote, LineStatus, PasteError, PasteExpected, PastedCluster, parse_tool_output};
use kafka_playground::sim::NodeId;
use kafka_playground::sim::rng::Rng;
use kafka_playground::text::{Lang, format_ids, in_out};

const ORDERS: &str = "\
Topic: orders\tTopicId: 5k0HdmQ_Tn2pJ9oY1dJm6g\tPartitionCount: 4\tReplicationFactor: 3\tConfigs: min.insync.replicas=2,cleanup.policy=compact,delete
\tTopic: orders\tPartition: 0\tLeader: 101\tReplicas: 101,102,103\tIsr: 101,102,103\tElr: \tLastKnownElr: 
\tTopic: orders\tPartition: 1\tLeader: 102\tReplicas: 102,103,101\tIsr: 102,101,103\tElr: \tLastKnownElr: 
\tTopic: orders\tPartition: 2\tLeader: 103\tReplicas: 103,101,102\tIsr: 103;101\tElr: \tLastKnownElr: 
\tTopic: orders\tPartition: 3\tLeader: 103\tReplicas: 101,103,102\tIsr: 103,102\tElr: \tLastKnownElr: 
All configs for broker 101 are:
  broker.rack=a sensitive=false synonyms={STATIC_BROKER_CONFIG:broker.rack=a}
All configs for broker 102 are:
  broker.rack=b sensitive=false synonyms={STATIC_BROKER_CONFIG:broker.rack=b}
All configs for broker 103 are:
  broker.rack=c sensitive=false synonyms={STATIC_BROKER_CONFIG:broker.rack=c}
";

fn problem(paste: &PastedCluster, line: usize) -> &PasteError {
    match &paste.lines[line - 1].status {
        LineStatus::Wrong(problem) => problem,
        other => panic!("line {line} is {other:?}"),
    }
}

/// Builds the cluster and asserts that its leaders, replicas, ISRs, ELRs and racks match the paste. Returns the scenario.
fn assert_builds(paste: &PastedCluster) -> String {
    let text = paste.scenario().unwrap_or_else(|| panic!("{:?}", paste.lines));
    let outcome = runner::run(&text);
    assert!(outcome.stopped.is_none(), "{text}\n{:?}", outcome.stopped);
    assert_eq!(outcome.world.unapplied_commands().count(), 0, "{text}");
    let image = outcome.world.metadata().expect("metadata");
    let broker_ids: Vec<i32> = paste.brokers.iter().map(|b| b.id).collect();
    // With ZooKeeper, a stopped broker is not registered.
    let is_stopped = |id: &i32| outcome.world.zookeeper.is_some() && paste.remarks.contains(&ImportNote::Stopped { broker: *id });
    assert_eq!(Vec::from_iter(image.brokers.keys()), Vec::from_iter(broker_ids.iter().filter(|id| !is_stopped(id))));
    for broker in &paste.brokers {
        assert_eq!(image.brokers.get(&broker.id).and_then(|b| b.rack.clone()), broker.rack, "{}", broker.id);
    }
    let sorted = |ids: &[i32]| {
        let mut ids = ids.to_vec();
        ids.sort_unstable();
        ids
    };
    for topic in &paste.topics {
        let answers = runner::run(&format!("{text}describe topic {}\n", topic.name)).answers.pop().expect("an answer");
        assert_eq!(answers.len(), topic.partition_count(), "{text}");
        for (line, p) in topic.partitions.iter().filter_map(|p| Some((&answers[p.number as usize], p.state.as_ref()?))) {
            let ids = |ids: &[i32]| ids.iter().map(i32::to_string).collect::<Vec<_>>().join(",");
            let leader = if p.leader < 0 { "none".to_owned() } else { p.leader.to_string() };
            assert!(line.contains(&format!("leader={leader} ")), "{line}\n{text}");
            assert!(line.contains(&format!(" replicas={} ", ids(&p.replicas))), "{line}\n{text}");
            let isr = ids(&sorted(&p.isr));
            assert!(line.contains(&format!(" isr={isr} ")) || line.ends_with(&format!(" isr={isr}")), "{line}\n{text}");
            for (name, members) in [("elr", &p.elr), ("lastKnownElr", &p.last_known_elr), ("adding", &p.adding_replicas)] {
                assert_eq!(line.contains(&format!(" {name}={}", ids(&sorted(members)))), !members.is_empty(), "{line}\n{text}");
            }
        }
    }
    text
}

// Why: one mistake in a long paste must be easy to find and fix. The cluster must still be built, because the user needs it during an
// outage.
#[test]
fn a_bad_line_is_reported_and_can_be_corrected() {
    let paste = parse_tool_output(ORDERS);
    assert_eq!((paste.error_count(), paste.relevant_line_count()), (1, 11));
    let found = problem(&paste, 4);
    assert_eq!((found.found.as_str(), &found.expected, found.suggestion.as_deref()), ("103;101", &PasteExpected::Ids, Some("103,101")));
    assert!(paste.remarks.contains(&ImportNote::Undescribed { topic: "orders".into(), partitions: 1 }), "{:?}", paste.remarks);
    let text = paste.scenario().expect("the rest is built");
    let described = runner::run(&format!("{text}describe topic orders\n")).answers.pop().expect("an answer").join("\n");
    assert!(described.contains("orders-1 leader=102") && described.contains("orders-3 leader=103"), "{described}");
    let known: Vec<bool> = paste.topics[0].partitions.iter().map(|p| p.state.is_some()).collect();
    assert_eq!(known, [true, true, false, true], "the partition of the bad line keeps its place");
    let mended = parse_tool_output(&paste.with_correction(3));
    assert_eq!(mended.error_count(), 0);
    assert_eq!(mended.topics[0].partitions[2].state.as_ref().expect("a state").isr, [103, 101]);
}

#[test]
fn a_healthy_cluster_is_rebuilt() {
    let paste = parse_tool_output(&ORDERS.replace("103;101", "103,101"));
    let text = assert_builds(&paste);
    assert!(text.starts_with("cluster brokers=3 ids=101,102,103 racks=a,b,c\n"), "{text}");
    assert!(text.contains("min.insync.replicas=2 cleanup.policy=compact,delete\n"), "{text}");
    let moved = ImportNote::NotPreferred { partition: "orders-3".into(), leader: 103, preferred: 101, is_in_isr: false };
    assert!(paste.remarks.contains(&moved), "{:?}", paste.remarks);
}

// Unhealthy clusters are the most useful ones to paste. They have stopped brokers, ISRs below the minimum, ELRs, or partitions without a
// leader.
#[test]
fn a_cluster_in_trouble_is_rebuilt() {
    let described = |lines: &[&str]| {
        let mut text = format!("Topic: t PartitionCount: {} ReplicationFactor: 3 Configs: min.insync.replicas=2\n", lines.len());
        for (number, line) in lines.iter().enumerate() {
            text += &format!("  Topic: t Partition: {number} {line} LastKnownElr:\n");
        }
        parse_tool_output(&text)
    };
    // Broker 3 is down.
    let paste = described(&["Leader: 1 Replicas: 1,2,3 Isr: 1,2 Elr:", "Leader: 1 Replicas: 3,1,2 Isr: 1,2 Elr:"]);
    assert_builds(&paste);
    assert!(paste.remarks.contains(&ImportNote::Stopped { broker: 3 }));
    // Broker 3 stopped first, then broker 2.
    assert_builds(&described(&["Leader: 1 Replicas: 1,2,3 Isr: 1 Elr: 2", "Leader: 1 Replicas: 2,3,1 Isr: 1 Elr: 2"]));
    // All brokers of the first partition are down.
    assert_builds(&described(&["Leader: none Replicas: 1,2,3 Isr: Elr: 1,2", "Leader: 4 Replicas: 4,5,6 Isr: 4,5,6 Elr:"]));
    // Without an ELR, the last replica stays in the ISR.
    let paste = described(&["Leader: none Replicas: 0,2,3 Isr: 2 Elr: N/A", "Leader: 7 Replicas: 7,3,2 Isr: 7 Elr: N/A"]);
    assert!(assert_builds(&paste).contains(" elr=off"), "{:?}", paste.scenario());
}

// Pasted text may contain shell prompts, old formats, and spaces instead of tabs. None of these is an error.
#[test]
fn prompts_and_log_lines_are_ignored() {
    let paste = parse_tool_output(
        "$ bin/kafka-topics.sh --bootstrap-server localhost:9092 --describe\n\
         [2026-01-01 10:00:00,000] WARN something\n\n\
         Topic:old\tPartitionCount:1\tReplicationFactor:1\tConfigs:\n\
         \tTopic: old\tPartition: 0\tLeader: 0\tReplicas: 0\tIsr: 0\tOffline: \n",
    );
    let verdicts: Vec<bool> = paste.lines.iter().map(|line| line.status == LineStatus::LeftOut).collect();
    assert_eq!(verdicts, [true, true, false, false, false]);
    assert_eq!(paste.relevant_line_count(), 2);
    assert_builds(&paste);
}

#[test]
fn every_mistake_says_what_was_expected() {
    let header = "Topic: t PartitionCount: 1 ReplicationFactor: 2 Configs:\n";
    let cases: [(&str, &str, PasteExpected, Option<&str>); 8] = [
        ("Topic: t Partition: 0 Ledaer: 1 Replicas: 1,2 Isr: 1", "Ledaer", PasteExpected::Field, Some("Leader")),
        ("Topic: t Partition: 0 Leader: 1 Replicas: 1,2", "", PasteExpected::Given("Isr"), None),
        ("Topic: t Partition: 0 Leader: 1 Replicas: 1 2 Isr: 1", "1 2", PasteExpected::Ids, Some("1,2")),
        ("Topic: t Partition: 0 Leader: 1 Replicas: 1,2,2 Isr: 1", "1,2,2", PasteExpected::Once, Some("1,2")),
        ("Topic: t Partition: 0 Leader: 1 Replicas: 1,2 Isr: 1,3", "1,3", PasteExpected::Replicas, Some("1")),
        ("Topic: t Partition: 0 Leader: 2 Replicas: 1,2 Isr: 1", "2", PasteExpected::Leader, None),
        ("Topic: t Partition: 0 Leader: non Replicas: 1,2 Isr: 1", "non", PasteExpected::Leader, Some("none")),
        ("Topic: t Partition: x Leader: 1 Replicas: 1,2 Isr: 1", "x", PasteExpected::Number, None),
    ];
    for (line, found, expected, instead) in cases {
        let paste = parse_tool_output(&format!("{header}{line}\n"));
        let problem = problem(&paste, 2);
        assert_eq!((problem.found.as_str(), &problem.expected, problem.suggestion.as_deref()), (found, &expected, instead), "{line}");
        assert_eq!(problem.at, line.rfind(found).filter(|_| found.is_empty()).unwrap_or(problem.at));
        assert!(line[problem.at..].starts_with(found), "{line}");
        assert!(paste.scenario().is_none());
    }
    let two = parse_tool_output(&format!("{header}{}", "Topic: t Partition: 0 Leader: 1 Replicas: 1,2 Isr: 1\n".repeat(2)));
    assert_eq!(problem(&two, 3).expected, PasteExpected::NewPartition);
    let wrong = parse_tool_output("Topic: t PartitionCount: 1 ReplicationFactor: 1 Configs: min.insync.replcas=2\n");
    assert_eq!(problem(&wrong, 1).suggestion.as_deref(), Some("min.insync.replicas"));
    let stray = parse_tool_output("  broker.rack=a sensitive=false synonyms={}\n");
    assert_eq!(problem(&stray, 1).expected, PasteExpected::Section);
    assert_eq!(problem(&parse_tool_output("hello\n"), 1).expected, PasteExpected::Line);
}

#[test]
fn no_text_makes_the_parser_panic() {
    let whole = ORDERS.replace('\t', " ");
    for cut in 0..whole.len() {
        let paste = parse_tool_output(&whole[..cut]);
        for line in 0..paste.lines.len() {
            paste.with_correction(line);
        }
    }
    for text in [
        "Topic:",
        "Topic: t Partition: 0",
        "토픽: 주문",
        "Topic: 주문 Partition: 0 Leader: ① Replicas: ,, Isr:",
        "NodeId\nx",
        "All configs for are:",
    ] {
        parse_tool_output(text);
    }
}

// The input is the output of Kafka's tools on a real 4.1.1 cluster, before and after two of its brokers stopped.
#[test]
fn the_output_of_a_real_cluster_is_fully_understood() {
    let recorded = |file: &str| {
        let path = format!("{}/tests/kafka/tools/{file}.txt", env!("CARGO_MANIFEST_DIR"));
        let paste = parse_tool_output(&std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{path}: {error}")));
        for line in &paste.lines {
            assert!(matches!(line.status, LineStatus::Understood | LineStatus::Blank), "{line:?}");
        }
        paste
    };
    let paste = recorded("healthy");
    let text = assert_builds(&paste);
    assert!(text.starts_with("cluster brokers=3 ids=101,102,103 racks=,b, profile=4.1 "), "{text}");
    assert_eq!(paste.voters, [3001]);
    assert_builds(&recorded("one-stopped"));
    assert_builds(&recorded("two-stopped"));
}

fn remarks(paste: &PastedCluster) -> Vec<String> {
    paste.remarks.iter().map(|remark| in_out::describe_import_note(Lang::En, remark).text()).collect()
}

/// Parses `text` and asserts that no line has an error.
fn read_without_errors(text: &str) -> PastedCluster {
    let paste = parse_tool_output(text);
    assert_eq!(paste.error_count(), 0, "{:?}", paste.lines);
    paste
}

#[test]
fn lost_tabs_and_tool_messages_are_tolerated() {
    // Why: most output is copied from a wiki or a chat, where the tabs are lost and the tools' own messages are mixed in.
    let paste = read_without_errors(
        "Created topic t.\n\
         Completed updating config for topic t.\n\
         WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide.\n\
         OpenJDK 64-Bit Server VM warning: Sharing is only supported for boot loader classes\n\
         SLF4J: Class path contains multiple SLF4J bindings.\n\
         Topic:t  PartitionCount:2ReplicationFactor:3 Configs:\n\
         Topic: t Partition: 0Leader: 1Replicas: 1,3,2Isr: 1,3,2\n\
         Topic: t Partition: 1Leader: 3Replicas: 3,1,2Isr: 1,3,2Elr: N/ALastKnownElr: N/A\n",
    );
    assert_eq!((paste.relevant_line_count(), paste.topics[0].count), (3, Some(2)));
    assert_builds(&paste);
    // A suggested correction that changes the meaning is worse than no suggestion.
    let paste = parse_tool_output("Topic: t PartitionCount: 2x3 ReplicationFactor: 1\n");
    assert_eq!(problem(&paste, 1).suggestion, None);
}

#[test]
fn other_kafka_versions_and_distributions_are_understood() {
    // Why: users who plan an upgrade run an old version, and its output must import as well as that of the newest version.
    let partition = "Topic: t Partition: 0 Leader: 1 Replicas: 1,2,3,4 Isr: 1,2";
    let topic =
        |configs: &str| read_without_errors(&format!("Topic: t PartitionCount: 1 ReplicationFactor: 4 Configs: {configs}\n{partition}\n"));
    let removed = topic("message.timestamp.difference.max.ms=9223372036854775807,min.insync.replicas=2");
    assert!(removed.remarks.contains(&ImportNote::UnknownConfig { name: "message.timestamp.difference.max.ms".into() }));
    assert!(assert_builds(&removed).contains("min.insync.replicas=2"));
    let small = topic("segment.bytes=1000000");
    assert!(remarks(&small).contains(&"segment.bytes: Kafka 4.4 no longer allows 1000000, so here it is 1048576".into()), "{small:?}");
    assert_builds(&small);
    // Confluent Server has observers: replicas that stay out of the ISR.
    for fields in ["Offline: Observers: 3,4 Elr: N/A LastKnownElr: N/A", "Offline: LiveObservers: Observers: 3,4"] {
        let paste = read_without_errors(&format!("{partition} {fields}\n"));
        assert_eq!(paste.topics[0].partitions[0].state.as_ref().expect("a state").replicas, [1, 2]);
        assert_builds(&paste);
    }
    let old = read_without_errors(&format!(
        "Configs for topic 't' are retention.ms=1000,cleanup.policy=compact,delete\n\
         Default config for brokers in the cluster are:\n  \
         min.insync.replicas=2 sensitive=false synonyms={{DYNAMIC_DEFAULT_BROKER_CONFIG:min.insync.replicas=2}}\n{partition}\n"
    ));
    let configs = [old.topics[0].configs.clone(), old.configs.clone()].concat();
    let configs: Vec<String> = configs.iter().map(|(name, value)| format!("{name}={value}")).collect();
    assert_eq!(configs, ["retention.ms=1000", "cleanup.policy=compact,delete", "min.insync.replicas=2"]);
}

#[test]
fn a_paste_of_only_under_replicated_partitions_is_enough() {
    // Why: during an outage, operators run `--under-replicated-partitions`, which omits the healthy partitions.
    let paste = read_without_errors(" Topic: t Partition: 3 Leader: 2 Replicas: 2,3,1 Isr: 2,1\n");
    let text = paste.scenario().expect("a cluster");
    let outcome = runner::run(&format!("{text}describe topic t\n"));
    let described = outcome.answers.last().expect("an answer");
    assert_eq!(described.len(), 4, "{text}");
    assert!(described[3].contains("leader=2 ") && described[3].contains("replicas=2,3,1 isr=1,2"), "{described:?}");
    assert!(remarks(&paste).iter().any(|remark| remark.starts_with("t: no readable line describes 3 partitions")));
}

#[test]
fn a_quorum_is_understood_as_the_documentation_prints_it() {
    // Why: with many controllers, the tool's lists span several lines. A non-voting controller must not be taken for a broker.
    let paste = read_without_errors(
        "LeaderId: 3000\n\
         CurrentVoters:    [{\"id\": 3000, \"endpoints\": [\"CONTROLLER://localhost:9093\"]},\n                  \
         {\"id\": 3001, \"endpoints\": [\"CONTROLLER://localhost:9094\"]}]\n\
         CurrentObservers: [{\"id\": 1},\n                   {\"id\": 3004},\n {\"id\": 2}]\n\
         Topic: t Partition: 0 Leader: 1 Replicas: 1 Isr: 1\n",
    );
    assert_eq!((paste.voters.as_slice(), paste.brokers.iter().map(|b| b.id).collect::<Vec<_>>()), (&[3000, 3001][..], vec![1, 2]));
    // Controllers can have the lowest ids, too.
    let paste = read_without_errors("CurrentVoters: [1,2,3]\nCurrentObservers: [4,5]\n");
    assert_eq!(paste.brokers.iter().map(|b| b.id).collect::<Vec<_>>(), [4, 5]);
}

#[test]
fn controllers_are_where_the_pasted_text_puts_them() {
    // Why: a site that has the majority of the voters takes the whole cluster down. With the controllers elsewhere, it would look safe.
    let topic = "Topic: t Partition: 0 Leader: 1 Replicas: 1,2,3 Isr: 1,2,3 Elr: LastKnownElr:\n";
    let configs = |id: i32, name: &str, value: &str| {
        format!("All configs for broker {id} are:\n  {name}={value} sensitive=false synonyms={{STATIC_BROKER_CONFIG:{name}={value}}}\n")
    };
    let racks = [(1, "a"), (2, "a"), (3, "b")].map(|(id, rack)| configs(id, "broker.rack", rack)).concat();
    let cases = [
        ("CurrentVoters: [1,2,3]\nCurrentObservers: []\n".to_owned(), "combined=1,2,3 racks=a,a,b"),
        (
            "NodeId LogEndOffset Status\n1 9 Leader\n3 9 Follower\n9 9 Follower\n2 9 Observer\n".to_owned(),
            "controllers=3 combined=1,3 racks=a,a,b",
        ),
        (configs(1, "controller.quorum.voters", "1@x:9093,2@y:9093,3@z:9093"), "combined=1,2,3 racks=a,a,b"),
        (configs(2, "process.roles", "broker,controller"), "combined=2 racks=a,a,b"),
        (configs(9, "process.roles", "controller") + &configs(9, "broker.rack", "b"), "racks=a,a,b controller-racks=b"),
        (
            "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@x:9093,3@y:9093,7@z:9093\n\
             process.roles=controller\nnode.id=7\nbroker.rack=c\n"
                .to_owned(),
            "controllers=3 combined=1,3 racks=a,a,b controller-racks=c",
        ),
        (String::new(), "racks=a,a,b"),
    ];
    for (quorum, options) in cases {
        let text = assert_builds(&read_without_errors(&format!("{topic}{racks}{quorum}")));
        assert_eq!(text.lines().next(), Some(&*format!("cluster brokers=3 {options}")), "{quorum}");
    }
    // A crash takes longer to fail over if the broker is also the active controller.
    let text = assert_builds(&read_without_errors(&format!("{topic}LeaderId: 2\nCurrentVoters: [1,2,3]\n")));
    let world = kafka_playground::lab::runner::run(&format!("{text}\nwait 1s\n")).world;
    assert!(text.contains("combined=2,1,3") && world.controllers[&3001].is_active, "{text}");
    // Combined nodes that are down, even if they are the majority.
    for isr in ["1,2", "2,3", "1,3", "1"] {
        let leader = &isr[..1];
        assert_builds(&read_without_errors(&format!(
            "CurrentVoters: [1,2,3]\nTopic: t Partition: 0 Leader: {leader} Replicas: 1,2,3 Isr: {isr}\n"
        )));
    }
}

#[test]
fn remarks_agree_with_the_pasted_lines() {
    // Why: the remark "is in no ISR" beside a line that says `Isr: 0` would make users doubt the whole import.
    let stopped = read_without_errors("Topic: t Partition: 0 Leader: none Replicas: 0 Isr: 0\n");
    let profile = "The profile 4.4 is assumed, but nodes with an older version can lose more. Settings that the text does not show have their defaults";
    let quorum = in_out::describe_import_note(Lang::En, &ImportNote::AssumedQuorum).text();
    assert_eq!(remarks(&stopped), [&quorum, profile, "No leader has broker-0 in its ISR, so it is simulated as stopped"]);
}

#[test]
fn every_partition_begins_as_it_was_pasted() {
    // Why: users decide from the simulated copy of their cluster which broker to start next. An invented leader or ISR would mislead them.
    let described = |lines: &[&str]| {
        let lines = lines.iter().enumerate().map(|(number, line)| format!("Topic: t Partition: {number} {line}\n"));
        read_without_errors(&lines.collect::<String>())
    };
    // Broker 1 is not eligible to lead the first partition, but keeps leading the second.
    for isr in ["Isr: 3", "Isr: Elr: 3"] {
        assert_builds(&described(&[&format!("Leader: none Replicas: 3,1 {isr}"), "Leader: 1 Replicas: 2,1 Isr: 2,1"]));
    }
    // Old clusters print an empty ISR.
    assert_builds(&described(&["Leader: none Replicas: 4,2 Isr:"]));
    // The broker that is being added is running.
    let moving = described(&["Leader: 1 Replicas: 4,1,2 Isr: 1,2 Adding Replicas: 4 Removing Replicas: Elr: LastKnownElr:"]);
    assert!(!assert_builds(&moving).contains("stop"), "{:?}", moving.scenario());
    // After a total outage, each partition waits for its own last replica.
    for (one, other) in [("Isr: 1", "Isr: 2"), ("Isr: Elr: 1", "Isr: Elr: 2")] {
        let out = described(&[&format!("Leader: none Replicas: 1,2 {one}"), &format!("Leader: none Replicas: 2,1 {other}")]);
        let outcome = runner::run(&(assert_builds(&out) + "start 2\ndescribe topic t\n"));
        let answer = outcome.answers.last().expect("an answer").join("\n");
        assert!(answer.contains("t-0 leader=none") && answer.contains("t-1 leader=2"), "{answer}");
    }
}

#[test]
fn a_replica_stays_out_of_the_isr_until_its_broker_restarts() {
    // Why: the simulated logs are empty, so an out-of-sync replica would rejoin the ISR immediately, and the pasted problem would be gone
    // before the user saw it.
    let text =
        read_without_errors("Topic: t Partition: 0 Leader: 1 Replicas: 1,2 Isr: 1\nTopic: t Partition: 1 Leader: 2 Replicas: 2 Isr: 2\n")
            .scenario();
    let text = text.expect("a cluster") + "wait 60s\ndescribe topic t\nstop 2\nstart 2\nwait 5s\ndescribe topic t\n";
    let answers: Vec<String> = runner::run(&text).answers.iter().filter_map(|answer| answer.first().cloned()).collect();
    assert!(answers[0].contains(" isr=1") && !answers[0].contains(" isr=1,2") && answers[1].contains(" isr=1,2"), "{answers:?}");
}

#[test]
fn brokers_with_high_ids_are_renumbered() {
    // Why: many operators number their brokers by site or rack, which gives ids far above 3000.
    let paste = read_without_errors("Topic: t Partition: 0 Leader: 5002 Replicas: 5002,3003,4001 Isr: 5002,4001\n");
    assert!(remarks(&paste).contains(&"Broker ids only go up to 3000 here, so brokers 3003,4001,5002 are renumbered from 1".into()));
    let outcome = runner::run(&(paste.scenario().expect("a cluster") + "describe topic t\n"));
    let answer = outcome.answers.last().expect("an answer").join("\n");
    assert!(answer.contains("t-0 leader=3 ") && answer.contains("replicas=3,1,2 isr=2,3"), "{answer}");
}

#[test]
fn one_bad_line_does_not_prevent_the_import() {
    // Why: there is always some unexpected line, and it must not keep the user from seeing their cluster during an outage.
    let text = ORDERS.replace("103;101", "103,101");
    for bad in 0..text.lines().count() {
        let lines = text
            .lines()
            .enumerate()
            .map(|(at, line)| if at == bad { line.chars().rev().chain(['\n']).collect() } else { format!("{line}\n") });
        let paste = parse_tool_output(&lines.collect::<String>());
        let known = paste.topics.iter().flat_map(|topic| &topic.partitions).filter(|partition| partition.state.is_some()).count();
        assert!(known >= 3, "line {bad}");
        assert_builds(&paste);
    }
}

#[test]
fn groups_work_with_a_partly_pasted_offsets_topic() {
    // Why: brokers find a group's coordinator from the configured partition count of `__consumer_offsets`, and few pastes include all fifty
    // partitions.
    let paste = read_without_errors(
        "Topic: __consumer_offsets Partition: 2 Leader: 1 Replicas: 1,2 Isr: 1\nTopic: t Partition: 0 Leader: 2 Replicas: 2,1 Isr: 2,1\n",
    );
    let group = "consumer c1 group=g topics=t\nwait 10s\nproducer p1\nproduce p1 t value=x\nwait 1s\nread c1\n";
    let outcome = runner::run(&(paste.scenario().expect("a cluster") + group));
    assert!(outcome.answers.last().expect("an answer").join(" ").contains("t-0@0"), "{:?}", outcome.answers);
}

/// A section of `kafka-configs.sh --describe`. Each entry has the form `SOURCE name=value`.
fn section(of: &str, entries: &[&str]) -> String {
    let line =
        |entry: &&str| entry.split_once(' ').map(|(source, set)| format!("  {set} sensitive=false synonyms={{{source}_CONFIG:{set}}}\n"));
    format!("All configs for {of} are:\n{}", entries.iter().filter_map(line).collect::<String>())
}

#[test]
fn each_broker_gets_its_own_configuration() {
    // Why: one broker that flushes every record made all of them do so, and a power loss seemed harmless.
    let loses = |sections: &[String]| {
        let paste = read_without_errors(&format!("Topic: t Partition: 0 Leader: 1 Replicas: 1 Isr: 1\n{}", sections.concat()));
        // The settings must also outlast a restart.
        let faults = "wait 1s\nstop 1\nstart 1\nproducer p\nproduce p t\npower-loss 1\nstart 1\nwait 20s\n";
        Player::open(&(assert_builds(&paste) + faults)).expect("a run").lab.review().report.lost_count() > 0
    };
    let flush = |of: &str, source: &str, count: i64| section(of, &[&format!("{source} log.flush.interval.messages={count}")]);
    let default = |of| flush(of, "DEFAULT", i64::MAX);
    assert!(loses(&[default("broker 1"), flush("broker 2", "STATIC_BROKER", 1), flush("broker 3", "STATIC_BROKER", 1)]));
    assert!(!loses(&[flush("broker 1", "STATIC_BROKER", 1), default("broker 2"), default("broker 3")]));
    assert!(loses(&[flush("broker 2", "DYNAMIC_BROKER", 1)]));
    assert!(!loses(&[flush("broker 2", "STATIC_BROKER", 1)]), "the brokers are assumed to share their files");
    assert!(loses(&[flush("brokers in the cluster", "DYNAMIC_DEFAULT_BROKER", 1), flush("broker 1", "DYNAMIC_BROKER", 100)]));
    let timed = |of, value| {
        section(of, &[&format!("STATIC_BROKER log.flush.interval.ms={value}"), "STATIC_BROKER log.flush.scheduler.interval.ms=1"])
    };
    assert!(loses(&[timed("broker 1", "null"), timed("broker 2", "1"), timed("broker 3", "1")]));
    assert!(!loses(&[section("topic t", &["STATIC_BROKER flush.messages=1"])]));
}

#[test]
fn the_cluster_keeps_its_version_and_its_defaults() {
    // Why: ZooKeeper takes twice as long as KRaft to notice a dead broker, so an outage seemed shorter than it is.
    let (zookeeper, session) = ("STATIC_BROKER zookeeper.connect=a:2181,b:2181", "STATIC_BROKER zookeeper.session.timeout.ms=9000");
    let cases: [(&[&str], &str); 9] = [
        (&[zookeeper, session], "profile=3.9-zk zookeeper.session.timeout.ms=9000"),
        (&[zookeeper, "STATIC_BROKER log.message.format.version=0.10.2"], "profile=3.9-zk truncate=hw"),
        (
            &[zookeeper, "DEFAULT inter.broker.protocol.version=2.8-IV1"],
            "profile=2.3-zk replica.lag.time.max.ms=30000 zookeeper.session.timeout.ms=18000",
        ),
        (&["DEFAULT inter.broker.protocol.version=3.6-IV2"], "profile=3.4-kraft"),
        (&["DEFAULT inter.broker.protocol.version=3.7-IV4"], "profile=3.8-kraft"),
        (&["DEFAULT inter.broker.protocol.version=3.9-IV0"], "profile=3.9-kraft"),
        (&[zookeeper, session, "STATIC_BROKER process.roles=broker"], "elr=off"),
        (&["DEFAULT replica.lag.time.max.ms=10000", "DEFAULT min.insync.replicas=1"], "elr=off replica.lag.time.max.ms=10000"),
        (&["STATIC_BROKER broker.rack=eu,1"], "racks=eu;1 elr=off"),
    ];
    for (entries, options) in cases {
        let paste = read_without_errors(&format!("Topic: t Partition: 0 Leader: 1 Replicas: 1 Isr: 1\n{}", section("broker 1", entries)));
        assert_eq!(assert_builds(&paste).lines().next(), Some(&*format!("cluster brokers=1 {options}")));
    }
}

#[test]
fn the_features_show_the_version_of_a_cluster() {
    // Why: a setting that was left over from ZooKeeper selected a profile without unclean elections.
    let features =
        "Feature: metadata.version SupportedMinVersion: 3.0-IV1 SupportedMaxVersion: 3.9-IV0 FinalizedVersionLevel: 3.9-IV0 Epoch: 5";
    for configs in [section("broker 1", &["STATIC_BROKER inter.broker.protocol.version=3.5"]), String::new()] {
        let paste = read_without_errors(&format!("Topic: t Partition: 0 Leader: 1 Replicas: 1 Isr: 1\n{features}\n{configs}"));
        assert_eq!(assert_builds(&paste).lines().next(), Some("cluster brokers=1 profile=3.9-kraft"));
    }
    // The features are those of the broker that answered. Another one can be older.
    let older = section("broker 1", &["DEFAULT inter.broker.protocol.version=3.5-IV2"]);
    let paste = read_without_errors(&format!("Topic: t Partition: 0 Leader: 1 Replicas: 1 Isr: 1\n{features}\n{older}"));
    assert_eq!(assert_builds(&paste).lines().next(), Some("cluster brokers=1 profile=3.4-kraft"));
}

#[test]
fn a_cluster_without_a_cluster_wide_minimum_has_no_elr() {
    // Why: Kafka 4.0, and clusters upgraded from it, print empty ELR columns too. With ELR, they seemed to survive a power loss.
    let partition = "Topic: t Partition: 0 Leader: 1 Replicas: 1 Isr: 1 Elr: LastKnownElr:";
    for (cluster_wide, options) in [("", " elr=off"), ("DYNAMIC_DEFAULT_BROKER_CONFIG:min.insync.replicas=1, ", "")] {
        let minimum = format!("min.insync.replicas=1 sensitive=false synonyms={{{cluster_wide}DEFAULT_CONFIG:min.insync.replicas=1}}");
        let paste = read_without_errors(&format!("{partition}\nAll configs for broker 1 are:\n  {minimum}\n"));
        assert_eq!(assert_builds(&paste).lines().next(), Some(&*format!("cluster brokers=1{options}")));
    }
}

#[test]
fn elr_follows_the_features_and_is_otherwise_called_a_guess() {
    // Why: a real 4.4 cluster that came from 3.9 lost records which its import kept. These are lines of such a cluster.
    let partition = "Topic: t Partition: 0 Leader: 1 Replicas: 1 Isr: 1 Elr: LastKnownElr:\n";
    let features = "\
Feature: eligible.leader.replicas.version          SupportedMinVersion: 0                SupportedMaxVersion: 1                FinalizedVersionLevel: 0                Epoch: 13
Feature: metadata.version                          SupportedMinVersion: 3.3-IV3          SupportedMaxVersion: 4.4-IV2          FinalizedVersionLevel: 3.9-IV0          Epoch: 13
Feature: transaction.version                       SupportedMinVersion: 0                SupportedMaxVersion: 2                FinalizedVersionLevel: 0                Epoch: 13
";
    let without_elr = features.split_once('\n').expect("several lines").1;
    for (features, options) in
        [("", ""), (features, " elr=off"), (without_elr, " elr=off"), (&features.replacen("Level: 0", "Level: 1", 1), "")]
    {
        let paste = read_without_errors(&format!("{partition}{features}"));
        assert_eq!(assert_builds(&paste).lines().next(), Some(&*format!("cluster brokers=1{options}")));
        assert_eq!(paste.remarks.contains(&ImportNote::AssumedElr), features.is_empty());
        assert_eq!(paste.remarks.contains(&ImportNote::NotSimulated { names: vec!["transaction.version".into()] }), !features.is_empty());
    }
}

#[test]
fn a_zookeeper_cluster_in_trouble_is_rebuilt() {
    // Why: the ZooKeeper controller has its own code for creating topics, and it refused the pasted leaders and ISRs.
    let text = assert_builds(&read_without_errors(
        "zookeeper.connect=zk:2181\n\
         Topic: t Partition: 0 Leader: 2 Replicas: 1,2,3 Isr: 2\n\
         Topic: t Partition: 1 Leader: none Replicas: 3,1 Isr: 3\n\
         Topic: t Partition: 2 Leader: 1 Replicas: 1,2 Isr: 1,2\n",
    ));
    let answers = runner::run(&format!("{text}start 3\nwait 40s\ndescribe topic t\n")).answers.pop().expect("an answer");
    assert!(answers[0].contains(" isr=2,3") && answers[1].contains("leader=3 "), "{answers:?}");
}

#[test]
fn a_voter_that_is_behind_is_stopped() {
    // Why: with one of three voters down, one more crash takes the majority. A healthy copy of the cluster would survive that crash.
    let topic = "Topic: t Partition: 0 Leader: 1 Replicas: 1,2 Isr: 1,2 Elr: LastKnownElr:\n";
    let table = |now: &str, row: &str| {
        let header = "NodeId DirectoryId LogEndOffset Lag LastFetchTimestamp LastCaughtUpTimestamp Status";
        format!("{header}\n9 AAAA 900 0 {now} {now} Leader\n7 AAAA 900 0 {now} {now} Follower\n{row} Follower\n")
    };
    let status = |lag: i32, ms: i32| format!("LeaderId: 9\nMaxFollowerLag: {lag}\nMaxFollowerLagTimeMs: {ms}\nCurrentVoters: [7,8,9]\n");
    let cases: [(String, &[i32]); 11] = [
        (table("1795598568898", "8 AAAA 899 1 1795598568400 1795598568400"), &[]),
        (table("1795598568898", "8 AAAA -1 901 -1 -1"), &[3002]),
        (table("1795598568898", "8 AAAA 700 200 1795598468898 1795598468898"), &[3002]),
        (table("1795598568898", "8 AAAA 700 200 1795598568800 -1"), &[3002]),
        (table("60013 ms ago", "8 AAAA 900 0 60400 ms ago 60400 ms ago"), &[]),
        (table("13 ms ago", "8 AAAA 700 200 60400 ms ago 60400 ms ago"), &[3002]),
        // The first controller belongs to the combined node, which has no replica that could show that it is down.
        (table("13 ms ago", "3 AAAA -1 901 -1 -1") + "node.id=3\nprocess.roles=broker,controller\n", &[3001]),
        (status(1, 400), &[]),
        (status(901, -1), &[3002]),
        (status(200, 100_000), &[3002]),
        (status(901, -1) + &table("13 ms ago", "8 AAAA 900 0 13 ms ago 13 ms ago"), &[]),
    ];
    for (quorum, stopped) in cases {
        let paste = read_without_errors(&format!("{topic}{quorum}"));
        let world = runner::run(&assert_builds(&paste)).world;
        assert_eq!(Vec::from_iter(world.controllers.keys().copied().filter(|id| !world.is_up(NodeId(*id)))), stopped, "{quorum}");
        assert_eq!(remarks(&paste).iter().filter(|remark| remark.contains("simulated as stopped")).count(), stopped.len(), "{quorum}");
    }
}

#[test]
fn the_import_says_if_another_controller_leads_the_quorum() {
    // Why: it decides which rack's failure also takes the active controller, and only a combined leader is kept.
    let has_remark = |leader: i32| {
        let rack = "node.id=7\nprocess.roles=controller\nbroker.rack=a\n";
        let text = format!("Topic: t Partition: 0 Leader: 1 Replicas: 1 Isr: 1\nLeaderId: {leader}\nCurrentVoters: [7,8,9]\n{rack}");
        read_without_errors(&text).remarks.contains(&ImportNote::OtherActiveController { id: leader })
    };
    assert_eq!([7, 9].map(has_remark), [false, true]);
}

#[test]
fn contradictory_values_are_reported_and_a_topic_gets_the_less_safe_one() {
    // Why: the outputs can be from before and after a change. The first value once won silently, so the search tested a safer topic.
    let topic = |value| {
        format!(
            "Topic: t\tPartitionCount: 1\tReplicationFactor: 2\tConfigs: min.insync.replicas={value}\n\
             \tTopic: t\tPartition: 0\tLeader: 1\tReplicas: 1,2\tIsr: 1,2\n"
        )
    };
    let configs = |of, source, value| {
        format!(
            "Dynamic configs for {of} are:\n  min.insync.replicas={value} sensitive=false synonyms={{{source}:min.insync.replicas={value}}}\n"
        )
    };
    let note = ImportNote::Contradictory { name: "min.insync.replicas".into() };
    for (first, second) in [(2, 1), (1, 2), (1, 1)] {
        let paste = read_without_errors(&(topic(first) + &configs("topic t", "DYNAMIC_TOPIC_CONFIG", second)));
        assert_eq!((&*paste.topics[0].configs[0].1, paste.remarks.contains(&note)), ("1", first != second));
        let of_broker = [first, second].map(|value| configs("broker 1", "DYNAMIC_BROKER_CONFIG", value)).concat();
        assert_eq!(read_without_errors(&(topic(1) + &of_broker)).remarks.contains(&note), first != second);
    }
}

#[test]
fn a_topic_does_not_get_the_setting_of_the_one_broker_that_described_it() {
    // Why: a real cluster listed broker 1's minimum ISR for a topic on other brokers, and the search then found no loss.
    let broker = |id, value| {
        let source = if value == 1 { "DEFAULT_CONFIG" } else { "STATIC_BROKER_CONFIG" };
        format!(
            "All configs for broker {id} are:\n  min.insync.replicas={value} sensitive=false synonyms={{{source}:min.insync.replicas={value}}}\n"
        )
    };
    let import = |shown: u32, more: &str| {
        let topic = format!(
            "Topic: t\tPartitionCount: 1\tReplicationFactor: 2\tConfigs: min.insync.replicas={shown}\n\
             \tTopic: t\tPartition: 0\tLeader: 2\tReplicas: 2,3\tIsr: 2,3\n"
        );
        let paste = read_without_errors(&[topic, broker(1, 2), broker(2, 1), broker(3, 1), more.into()].concat());
        let is_guessed = paste.remarks.contains(&ImportNote::MaybeInherited { name: "min.insync.replicas".into() });
        (!paste.topics[0].configs.is_empty(), is_guessed)
    };
    assert_eq!(import(2, ""), (false, true));
    assert_eq!(import(1, ""), (true, true));
    assert_eq!(import(3, ""), (true, false));
    let section = "Dynamic configs for topic t are:\n";
    assert_eq!(import(2, section), (false, false));
    let own = "  min.insync.replicas=2 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:min.insync.replicas=2}\n";
    assert_eq!(import(2, &format!("{section}{own}")), (true, false));
}

#[test]
fn the_controllers_get_the_settings_that_are_shown_for_them() {
    // Why: unclean elections that were enabled only on a dedicated controller were dropped, and the search then found no loss.
    let node = |id, role, unclean| {
        let line = |name, value: &str| format!("  {name}={value} sensitive=false synonyms={{STATIC_BROKER_CONFIG:{name}={value}}}\n");
        format!("All configs for broker {id} are:\n{}{}", line("process.roles", role), line("unclean.leader.election.enable", unclean))
    };
    let topic = "Topic: t\tPartitionCount: 1\tReplicationFactor: 2\tConfigs: unclean.leader.election.enable=false\n\
                 \tTopic: t\tPartition: 0\tLeader: 1\tReplicas: 1,2\tIsr: 1,2\n";
    let nodes = [node(1, "broker", "false"), node(2, "broker", "false"), node(9, "controller", "true")].concat();
    let paste = read_without_errors(&format!("{topic}{nodes}"));
    assert!(paste.remarks.contains(&ImportNote::Differs { name: "unclean.leader.election.enable".into() }));
    let faults = "stop 2\nproducer p\nproduce p t value=a\nkill 1\nstart 2\nwait 20s\n";
    let world = runner::run(&(assert_builds(&paste) + faults)).into_world().expect("a valid scenario");
    assert_eq!(world.leader(&TopicPartition::new(&"t".into(), 0)), Some(2));
}

#[test]
fn dedicated_controllers_do_not_decide_about_the_brokers_settings_and_need_racks() {
    // Why: three controllers' defaults outvoted the only broker that was shown, and they survived every rack failure without a word.
    let node = |id, role, rack: &str, lag| {
        let line = |(name, value)| format!("  {name}={value} sensitive=false synonyms={{STATIC_BROKER_CONFIG:{name}={value}}}\n");
        let settings = [("process.roles", role), ("replica.lag.time.max.ms", lag), ("broker.rack", rack)];
        format!(
            "All configs for broker {id} are:\n{}",
            String::from_iter(settings.into_iter().filter(|(_, value)| !value.is_empty()).map(line))
        )
    };
    for rack in ["", "a"] {
        let controllers = [7, 8, 9].map(|id| node(id, "controller", rack, "30000")).concat();
        let topic = "Topic: t Partition: 0 Leader: 1 Replicas: 1,2 Isr: 1,2\n";
        let paste = read_without_errors(&format!("{topic}{}{controllers}", node(1, "broker", "a", "100000")));
        assert!(paste.configs.contains(&("replica.lag.time.max.ms".into(), "100000".into())), "{:?}", paste.configs);
        assert_eq!(paste.remarks.contains(&ImportNote::UnknownControllerRacks), rack.is_empty());
    }
}

#[test]
fn the_import_names_what_it_leaves_out_and_what_it_does_not_know() {
    // Why: one broker's settings gave a quorum of one and a rack of one, and a setting that affects duplicates vanished without a word.
    let line = |name, value: &str| format!("  {name}={value} sensitive=false synonyms={{STATIC_BROKER_CONFIG:{name}={value}}}\n");
    let topic = "Topic: t\tPartitionCount: 1\tReplicationFactor: 2\tConfigs: \n\
                 \tTopic: t\tPartition: 0\tLeader: 1\tReplicas: 1,2\tIsr: 1,2\tElr: \tLastKnownElr: \nAll configs for broker 1 are:\n";
    let settings = [line("process.roles", "broker,controller"), line("broker.rack", "a"), line("producer.id.expiration.ms", "1000")];
    let paste = read_without_errors(&format!("{topic}{}", settings.concat()));
    assert!(paste.remarks.contains(&ImportNote::UnknownRacks { brokers: vec![2] }));
    assert!(paste.remarks.contains(&ImportNote::UnknownRoles { brokers: vec![2] }));
    assert!(paste.remarks.contains(&ImportNote::NotSimulated { names: vec!["producer.id.expiration.ms".into()] }));
    // With ELR, every topic lists a minimum ISR.
    assert!(assert_builds(&paste).contains("elr=off"));
}

// Why: the ISR of a neighbour became the replica list, so a topic with three replicas seemed to lose records to one fault.
#[test]
fn a_partition_without_a_line_keeps_the_replication_factor() {
    let text = "Topic: orders PartitionCount: 3 ReplicationFactor: 3 Configs:\n\
        Topic: orders Partition: 0 Leader: 1 Replicas: 1,2,3 Isr: 1,2,3\nTopic: orders Partition: 1 Leader: 2 Replicas: 2,3,1 Isr: 2\n";
    let scenario = parse_tool_output(text).scenario().expect("a cluster");
    assert!(scenario.contains("replicas=1,2,3/2,3,1/2,3,1"), "{scenario}");
}

#[test]
fn the_nodes_of_the_quorum_keep_their_state() {
    // Why: the import stopped the quorum's leader, because it was out of the ISR or had a setting of its own.
    let quorum = "NodeId LogEndOffset Lag LastFetchTimestamp LastCaughtUpTimestamp Status\n1 50 0 1700000000500 1700000000500 Leader\n\
        2 50 0 1700000000400 1700000000400 Follower\n3 50 0 1700000000400 1700000000400 Follower\n\
        4 50 0 1700000000400 1700000000400 Observer\n5 40 10 1600000000000 1600000000000 Observer\n";
    let lag = |of, ms| section(of, &[&format!("STATIC_BROKER replica.lag.time.max.ms={ms}")]);
    let configs = [lag("broker 1", 10_000), lag("broker 2", 30_000), lag("broker 3", 30_000)].concat();
    let paste = read_without_errors(&format!("Topic: t Partition: 0 Leader: 2 Replicas: 2,1,4,5 Isr: 2\n{quorum}{configs}"));
    let world = runner::run(&assert_builds(&paste)).world;
    assert_eq!([1, 4, 5].map(|id| world.is_up(NodeId(id))), [true, true, false]);
    assert!(world.controllers[&3001].is_active);
}

#[test]
fn an_observer_does_not_stand_for_the_dead_voter_with_its_id() {
    // Why: a controller with a new disk is listed twice, and its row as an observer made the quorum look healthy.
    for [leader, follower, replaced] in [[101, 102, 103], [1, 2, 3]] {
        let paste = parse_tool_output(&format!(
            "{ORDERS}NodeId\tDirectoryId\tLogEndOffset\tLag\tLastFetchTimestamp\tLastCaughtUpTimestamp\tStatus\n\
             {leader}\ta\t5000\t0\t1760000000000\t1760000000000\tLeader\n{follower}\tb\t5000\t0\t1760000000000\t1760000000000\tFollower\n\
             {replaced}\tc\t3000\t2000\t1759999000000\t1759999000000\tFollower\n{replaced}\td\t5000\t0\t1760000000000\t1760000000000\tObserver\n"
        ));
        assert!(paste.remarks.contains(&ImportNote::VoterBehind { id: replaced, is_assumed: false }), "{:?}", paste.remarks);
        assert_eq!(paste.brokers.len(), 3);
    }
}

#[test]
fn a_guess_between_zookeeper_and_kraft_follows_the_version_and_is_reported() {
    // Why: Kafka 2.6 was simulated with an early KRaft controller, which holds no unclean elections, so no loss was found.
    let setting = |name: &str, value: &str| format!("  {name}={value} sensitive=false synonyms={{DEFAULT_CONFIG:{name}={value}}}\n");
    for (version, is_zookeeper, profile) in [("2.6-IV0", true, "2.3-zk"), ("3.4-IV0", false, "3.4-kraft")] {
        let text = format!("{ORDERS}{}", setting("inter.broker.protocol.version", version));
        let (paste, guess) = (parse_tool_output(&text), ImportNote::AssumedMetadataStore { is_zookeeper });
        assert!(paste.remarks.contains(&guess) && assert_builds(&paste).contains(profile), "{:?}", paste.remarks);
        assert!(!parse_tool_output(&format!("{text}{}", setting("zookeeper.connect", "null"))).remarks.contains(&guess));
    }
}

#[test]
fn a_brokers_own_minimum_isr_shows_that_elr_is_off() {
    // Why: with ELR, the cluster-wide value overrode it, and the search missed a loss.
    let paste = parse_tool_output(&format!(
        "{ORDERS}  min.insync.replicas=1 sensitive=false synonyms={{DYNAMIC_BROKER_CONFIG:min.insync.replicas=1, \
         DYNAMIC_DEFAULT_BROKER_CONFIG:min.insync.replicas=2, DEFAULT_CONFIG:min.insync.replicas=1}}\n"
    ));
    assert!(assert_builds(&paste).contains("elr=off"));
}

#[test]
fn the_features_show_which_kafka_4_a_cluster_runs() {
    // Why: all were simulated as 4.4, which keeps records that 4.1 loses when the last replica in the ISR comes back with an empty disk.
    for (version, finalized, note) in [
        ("4.0-IV3", "4.0-IV3", ImportNote::Profile(Profile::Kafka40)),
        ("4.1-IV1", "4.1-IV1", ImportNote::Profile(Profile::Kafka41)),
        ("4.2-IV1", "4.1-IV1", ImportNote::Profile(Profile::Kafka41)),
        ("4.4-IV2", "4.3-IV0", ImportNote::Profile(Profile::Kafka44)),
        ("4.4-IV2", "4.1-IV1", ImportNote::AssumedProfile(Profile::Kafka44)),
    ] {
        let paste = parse_tool_output(&format!(
            "{ORDERS}Feature: metadata.version SupportedMinVersion: 3.3-IV3 SupportedMaxVersion: {version} FinalizedVersionLevel: {finalized} Epoch: 5"
        ));
        assert!(paste.remarks.contains(&note), "{version}: {:?}", paste.remarks);
        assert_builds(&paste);
    }
}

#[test]
fn a_long_session_timeout_does_not_lose_a_topic() {
    // Why: a broker that was restarted with its own settings had not registered again when its topic was created.
    for timeout in [30_000, 120_000] {
        let brokers = [101, 102, 103].map(|id| {
            let session = format!("STATIC_BROKER broker.session.timeout.ms={timeout}");
            section(&format!("broker {id}"), &[&session, &format!("STATIC_BROKER log.retention.hours={id}")])
        });
        for quorum in ["", "LeaderId: 101\nCurrentVoters: [101,102,103]\n"] {
            assert_builds(&parse_tool_output(&format!("{ORDERS}{}{quorum}", brokers.concat())));
        }
    }
}

/// A partition whose follower is out of sync, and has no other replica that could show whether it runs.
const LAGGING: &str =
    "Topic: t\tPartitionCount: 1\tReplicationFactor: 2\tConfigs:\n\tTopic: t\tPartition: 0\tLeader: 1\tReplicas: 1,2\tIsr: 1\n";

#[test]
fn a_voter_runs_if_the_status_of_the_quorum_shows_no_lag() {
    // Why: it was stopped, so it could not win an unclean election, and the loss of another node seemed to end the quorum.
    for (lag, is_stopped) in [(0, false), (100_000, true)] {
        let status = format!("LeaderId: 1\nMaxFollowerLag: {lag}\nMaxFollowerLagTimeMs: {lag}\nCurrentVoters: [1,2,3]\n");
        let paste = parse_tool_output(&format!("{LAGGING}{status}"));
        assert_eq!(paste.remarks.contains(&ImportNote::Stopped { broker: 2 }), is_stopped);
        assert_builds(&paste);
    }
}

#[test]
fn brokers_without_roles_use_zookeeper_although_they_name_voters() {
    // Why: they were simulated with a KRaft controller that holds no unclean elections, so no loss was found.
    let paste = parse_tool_output(&format!(
        "{ORDERS}  process.roles= sensitive=false synonyms={{DEFAULT_CONFIG:process.roles=}}\n  \
         zookeeper.connect=zk:2181 sensitive=false synonyms={{STATIC_BROKER_CONFIG:zookeeper.connect=zk:2181}}\n  \
         controller.quorum.voters=9@c:9093 sensitive=false synonyms={{STATIC_BROKER_CONFIG:controller.quorum.voters=9@c:9093}}\n"
    ));
    assert!(assert_builds(&paste).contains("profile=3.9-zk"));
}

/// The tools' output for a random cluster, and the brokers that run in it. A majority of its voters runs.
fn random_cluster(rng: &mut Rng) -> (String, Vec<i32>) {
    let brokers = Vec::from_iter(1..=pick(rng, &[3, 4, 6]));
    let version = pick(rng, &["2.8-IV1", "3.4-IV0", "3.8-IV0", "3.9-IV0", "4.1-IV1", "4.4-IV2"]);
    let has_zookeeper = version < "3" || (version < "4" && rng.ratio(1, 2));
    let voters = if has_zookeeper { &[][..] } else { pick(rng, &[&[1][..], &[1, 2, 3], &[3, 2, 9], &[9], &[7, 8, 9]]) };
    let can_stop = |id: i32| id != 1 && (id == 2 || !voters.contains(&id));
    let running = Vec::from_iter(brokers.iter().copied().filter(|id| !can_stop(*id) || rng.ratio(3, 4)));
    let mut text = String::new();
    for number in 0..brokers.len() {
        let replicas = Vec::from_iter(brokers.iter().cycle().skip(number).take(pick(rng, &[1, 2, 3])).copied());
        let is_in_sync = |id: &i32| running.contains(id) && (*id == replicas[0] || rng.ratio(3, 4));
        let isr = Vec::from_iter(replicas.iter().copied().filter(is_in_sync));
        let (leader, isr) = if isr.is_empty() { (-1, vec![replicas[0]]) } else { (pick(rng, &isr), isr) };
        text += &format!("Topic: t Partition: {number} Leader: {leader} Replicas: {} Isr: {}\n", format_ids(&replicas), format_ids(&isr));
    }
    let store = if has_zookeeper { "STATIC_BROKER zookeeper.connect=zk:2181" } else { "DEFAULT zookeeper.connect=null" };
    let timeout = if has_zookeeper { "zookeeper.session.timeout.ms" } else { "broker.session.timeout.ms" };
    let mut settings = vec![(timeout, ["6000", "60000"]), ("min.insync.replicas", ["1", "2"]), ("log.retention.hours", ["1", "24"])];
    settings.extend([("controlled.shutdown.enable", ["false", "true"]), ("replica.lag.time.max.ms", ["1000", "90000"])]);
    settings.extend([("broker.heartbeat.interval.ms", ["500", "5000"]), ("controller.quorum.fetch.timeout.ms", ["1000", "20000"])]);
    settings.retain(|_| rng.ratio(1, 3));
    let common = pick(rng, &[0, 1]);
    for id in &running {
        let entry = |(name, values): &(&str, [&str; 2])| format!("STATIC_BROKER {name}={}", values[common ^ usize::from(rng.ratio(1, 6))]);
        let entries = Vec::from_iter(settings.iter().map(entry).chain([store.to_owned()]));
        text += &section(&format!("broker {id}"), &Vec::from_iter(entries.iter().map(String::as_str)));
    }
    if has_zookeeper {
        text += &section("broker 1", &[&format!("DEFAULT inter.broker.protocol.version={version}")]);
    } else {
        text += &format!("LeaderId: {}\nCurrentVoters: [{}]\n", voters[0], format_ids(voters));
        text += &format!("Feature: metadata.version SupportedMaxVersion: {version} FinalizedVersionLevel: {version} Epoch: 5\n");
    }
    (text, running)
}

#[test]
fn random_clusters_are_rebuilt_as_they_were_pasted() {
    // Why: the import starts and stops brokers, which takes time. With some settings, it went on too early and lost a topic.
    for seed in 0..short_or_long(40, 300) {
        let (text, running) = random_cluster(&mut Rng::stream(seed, "paste"));
        println!("{text}");
        let scenario = assert_builds(&read_without_errors(&text));
        let world = runner::run(&scenario).world;
        assert_eq!(Vec::from_iter(world.brokers.keys().copied().filter(|id| world.is_up(NodeId(*id)))), running, "{scenario}");
    }
}

#[test]
fn a_quorum_that_the_text_does_not_show_is_called_an_assumption() {
    // Why: in a small cluster, the brokers are usually the voters too. Two failed brokers then end the quorum, unlike in the simulation.
    for (more, is_assumed) in [("", true), ("CurrentVoters: [1,2,3]\n", false), ("zookeeper.connect=zk:2181\n", false)] {
        assert_eq!(read_without_errors(&format!("{LAGGING}{more}")).remarks.contains(&ImportNote::AssumedQuorum), is_assumed, "{more}");
    }
}

#[test]
fn the_import_says_which_unsafe_setting_its_profile_does_not_simulate() {
    // Why: the search then finds no harm, although a cluster in the middle of an upgrade, or with an idempotent producer, would suffer it.
    let notes = |entries: &[&str]| read_without_errors(&format!("{LAGGING}{}", section("broker 1", entries))).remarks;
    for (version, is_ignored) in [("3.8-IV0", true), ("3.9-IV0", false)] {
        let version = format!("DEFAULT inter.broker.protocol.version={version}");
        assert!(!notes(&[&version]).contains(&ImportNote::NoUncleanElections));
        let unclean = notes(&[&version, "STATIC_BROKER unclean.leader.election.enable=true"]);
        assert_eq!(unclean.contains(&ImportNote::NoUncleanElections), is_ignored);
    }
    let old = notes(&["STATIC_BROKER zookeeper.connect=zk:2181", "STATIC_BROKER log.message.format.version=0.10.2"]);
    assert!(old.contains(&ImportNote::OldMessageFormat), "{old:?}");
    assert!(!format!("{old:?}").contains("log.message.format.version"), "it selects the truncation, so it is not left out: {old:?}");
}

#[test]
fn a_topic_keeps_a_value_without_synonyms() {
    // Why: a retention of one hour was dropped, although its line counted as understood.
    for (value, is_kept) in [(3_600_000, true), (604_800_000, false)] {
        let text = format!("{LAGGING}All configs for topic t are:\n  retention.ms={value} sensitive=false synonyms={{}}\n");
        assert_eq!(assert_builds(&read_without_errors(&text)).contains(&format!("retention.ms={value}")), is_kept);
    }
}

#[test]
fn a_broker_keeps_a_rack_without_synonyms() {
    // Why: the racks were dropped without a note, so the search tried no failure of a rack.
    let text = format!("{LAGGING}All configs for broker 1 are:\n  broker.rack=east sensitive=false synonyms={{}}\n");
    assert!(assert_builds(&read_without_errors(&text)).contains("east"));
}

#[test]
fn a_rack_is_not_dropped_in_silence() {
    // Why: the lines were marked as understood, but the cluster had no racks, so the search tried no rack failure.
    let topic = "Topic: t PartitionCount: 1 ReplicationFactor: 2 Configs:\n  Topic: t Partition: 0 Leader: 1 Replicas: 1,2 Isr: 1,2\n";
    let files = "broker.id=1\nbroker.rack=a\nnode.id=1\nbroker.rack=b\nbroker.id=2\n";
    let with_ids = read_without_errors(&format!("{topic}{files}"));
    assert_eq!(Vec::from_iter(with_ids.brokers.iter().map(|broker| broker.rack.as_deref())), [Some("a"), Some("b")]);
    let without_ids = read_without_errors(&format!("{topic}broker.rack=a\nbroker.rack=b\n"));
    assert!(without_ids.remarks.contains(&ImportNote::UnknownRacks { brokers: vec![1, 2] }));
}

fn pick<T: Clone>(rng: &mut Rng, choices: &[T]) -> T {
    choices[rng.below(choices.len() as u64) as usize].clone()
}

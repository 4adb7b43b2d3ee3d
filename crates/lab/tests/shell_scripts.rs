//! Tests exporting a run as shell scripts. Each command becomes either a script for a real cluster or a note that no such script exists.

#[cfg(unix)]
mod in_bash;

use kafka_lab::language::command::Command;
use kafka_lab::language::grammar::COMMANDS;
use kafka_lab::shell_scripts::{ExportNote, ShellBlock, ShellScripts};

fn blocks(lines: &[&str]) -> Vec<ShellBlock> {
    let mut scripts = ShellScripts::default();
    lines.iter().filter_map(|line| scripts.export(0, &Command::parse(line).unwrap_or_else(|e| panic!("{line}: {e}")))).collect()
}

fn last_block(lines: &[&str]) -> (String, ExportNote) {
    let block = blocks(lines).pop().expect("a block");
    (block.to_text(), block.note)
}

// The scripts that create, configure and reassign were tested on a real 4.1.1 cluster. The other options are taken from each script's
// `--help`.
#[test]
fn scripts_use_kafkas_options() {
    let cases = [
        (
            "topic orders replicas=101,102,103/102,103,101 min.insync.replicas=2",
            "bin/kafka-topics.sh --bootstrap-server $B --create \\\n  --topic orders --config min.insync.replicas=2 \\\n  --replica-assignment 101:102:103,102:103:101",
        ),
        ("partitions orders 6", "bin/kafka-topics.sh --bootstrap-server $B --alter --topic orders \\\n  --partitions 6"),
        (
            "config orders cleanup.policy=compact,delete retention.ms=1000",
            "bin/kafka-configs.sh --bootstrap-server $B --alter \\\n  --entity-type topics --entity-name orders \\\n  --add-config 'cleanup.policy=[compact,delete],retention.ms=1000'",
        ),
        ("unregister 4", "bin/kafka-cluster.sh unregister --bootstrap-server $B --id 4"),
        (
            "elect preferred orders-0",
            "bin/kafka-leader-election.sh --bootstrap-server $B \\\n  --election-type preferred --topic orders --partition 0",
        ),
        (
            "reassign orders-3 101,103",
            "echo '{\"version\":1,\"partitions\":[{\"topic\":\"orders\",\"partition\":3,\"replicas\":[101,103]}]}' > reassign.json\nbin/kafka-reassign-partitions.sh --bootstrap-server $B \\\n  --reassignment-json-file reassign.json --execute",
        ),
        (
            "delete-records orders-0 5",
            "echo '{\"version\":1,\"partitions\":[{\"topic\":\"orders\",\"partition\":0,\"offset\":5}]}' > delete.json\nbin/kafka-delete-records.sh --bootstrap-server $B \\\n  --offset-json-file delete.json",
        ),
        ("describe group g", "bin/kafka-consumer-groups.sh --bootstrap-server $B --describe \\\n  --group g"),
    ];
    for (line, script) in cases {
        assert_eq!(last_block(&[line]), (script.to_owned(), ExportNote::None), "{line}");
    }
}

// The script must include the producer's configuration, which determines how its records are handled. Keys and tombstones must be
// preserved.
#[test]
fn a_record_keeps_its_key_value_and_configuration() {
    let (text, _) = last_block(&["producer p1 acks=1", "produce p1 orders key=apple value=1"]);
    assert!(text.starts_with("printf '%s\\n' apple=1 |\n  bin/kafka-console-producer.sh "), "{text}");
    assert!(text.contains("--command-property acks=1") && text.contains("--reader-property key.separator=="), "{text}");
    // The script's own defaults would give up after three retries.
    for default in ["retries=2147483647", "request.timeout.ms=30000", "linger.ms=5"] {
        assert!(text.contains(default) && !text.contains("acks=all"), "{text}");
    }
    let (text, _) = last_block(&["producer p1 compression.type=lz4", "produce p1 orders key=a=b"]);
    assert!(text.contains(" a=b:NULL |") && text.contains("key.separator=:") && text.contains("null.marker=NULL"), "{text}");
    assert!(text.contains("--compression-codec lz4"), "{text}");
    let (text, note) = last_block(&["producer p1", "produce p1 orders partition=2 value=1"]);
    assert_eq!((text.as_str(), note), ("printf '%s\\n' 1 |\n  kcat -P -b $B -t orders -p 2", ExportNote::None));
}

// Why: scripts and options come and go with Kafka's versions, and a ZooKeeper cluster has no storage to format.
#[test]
fn scripts_are_those_of_the_clusters_version() {
    let export = |profile: &str| {
        let cluster = format!("cluster brokers=1 profile={profile}");
        let lines = [&cluster, "produce p t key=k value=v", "consumer c topics=t", "config t retention.ms=1", "describe quorum", "stop 1"];
        blocks(&lines).iter().map(|block| block.to_text_below("")).collect::<String>()
    };
    for (profile, used, unused) in [
        (
            "4.4",
            &["--command-property", "--formatter-property", "kill -TERM"][..],
            &["--property", "--producer-property", "server-stop"][..],
        ),
        ("4.1", &["--producer-property", "--consumer-property", "kafka-storage.sh", "metadata-quorum"], &["--command-property"]),
        ("3.9-zk", &["zookeeper-server-start.sh", "broker.id=1"], &["kafka-storage.sh", "process.roles", "metadata-quorum", "3001"]),
        ("2.3-zk", &["--broker-list $B", "--zookeeper $ZK"], &["kafka-storage.sh"]),
    ] {
        let text = export(profile);
        assert!(used.iter().all(|word| text.contains(word)) && !unused.iter().any(|word| text.contains(word)), "{profile}: {text}");
    }
}

// A script must mark the values that the user has to fill in, because an incomplete script that looks complete would do harm.
#[test]
fn commands_without_a_script_say_so() {
    let block = blocks(&["kill 1"]).remove(0);
    assert_eq!((block.to_text().as_str(), &block.note), ("kill -9 PID_OF_1", &ExportNote::OnHost("1".into())));
    assert!(block.text.iter().any(|piece| piece.is_placeholder && piece.text == "PID_OF_1"));
    assert_eq!(last_block(&["pause 2"]).0, "kill -STOP PID_OF_2");
    assert!(last_block(&["cut 1 2"]).0.contains("iptables -A INPUT -j DROP -s HOST_OF_1"));
    let (healed, _) = last_block(&["cut 1 -> 2", "heal"]);
    assert_eq!(healed, "# on the host of 2\nsudo iptables -D INPUT -j DROP -s HOST_OF_1", "only the cut direction is healed");
    assert!(blocks(&["heal"]).is_empty(), "nothing was cut");
    for line in ["begin p1", "disk 1 latency=50ms", "fail 1 orders-0", "power-loss 1 keep=orders-0:3"] {
        assert_eq!(last_block(&[line]), (format!("# {line}"), ExportNote::Nothing));
    }
    assert!(blocks(&["wait 5s", "producer p1", "await p1", "read c1"]).is_empty());
}

// Why: a real cluster has no node 3001 if its controllers are combined, so a script that names it would do nothing.
#[test]
fn a_combined_node_is_exported_under_the_id_of_its_broker() {
    let cluster = "cluster brokers=2 controllers=3 combined=2,1 racks=a,b controller-racks=c";
    let (text, note) = last_block(&[cluster]);
    assert!(text.contains("process.roles=broker,controller node.id=2 broker.rack=b") && text.contains("in rack c"), "{text}");
    assert_eq!(note, ExportNote::ScriptOnHost("3003, 1, 2".to_owned()));
    assert_eq!(last_block(&[cluster, "kill 3001"]).1, ExportNote::OnHost("2".to_owned()));
    let isolated = last_block(&[cluster, "isolate 3001"]).0;
    assert_eq!(last_block(&[cluster, "isolate 3001", "heal 2"]).0, isolated.replace("-A", "-D"));
}

// When you add a command to the scenario language, add an example of the command to the `tried` list below.
#[test]
fn every_command_has_a_block() {
    let silent = ["world", "wait", "await", "read", "producer", "outside", "reseed", "clock"];
    let tried = [
        "cluster brokers=3 ids=7,8,9 racks=a,b,c",
        "broker 4 rack=a",
        "unregister 4",
        "topic t",
        "partitions t 2",
        "config min.insync.replicas=2",
        "delete t",
        "delete-records t-0 5",
        "reset g t-0@5",
        "subscribe c1 topics=t",
        "poll c1 off",
        "share s1 topics=t group=s",
        "acknowledge s1 all accept",
        "produce p1 t",
        "send p1 t",
        "rate p1 t 2/s key=a,b",
        "begin p1",
        "commit c1",
        "abort p1",
        "offsets p1 c1",
        "consumer c1 topics=a,b.c group=g",
        "seek c1 t-0 5",
        "close c1",
        "freeze c1",
        "thaw c1",
        "kill 1",
        "stop 1",
        "start 1 min.insync.replicas=1",
        "pause 1",
        "resume 1",
        "power-loss 1",
        "lose-disk 1",
        "lose-dir 1 b",
        "cut 1 2",
        "isolate 1,2",
        "heal",
        "slow 1 2 latency=200ms jitter=10ms loss=1/10",
        "fail 1 t-0",
        "expire c1",
        "kill leader:t-0",
        "disk 1 latency=50ms",
        "network 1 rate=1MB/s",
        "fill t 1GB",
        "lose-segment 1 t-0@0",
        "service app topics=t",
        "elect unclean t-0",
        "reassign cancel t-0",
        "after 2m start 1",
        "on Produce t-0 nth=3 kill 1",
        "lose response p1 1",
        "delay request 2s p1 1",
        "promise nothing-lost",
        "describe log t-0",
    ];
    for (command, _) in COMMANDS.iter().filter(|(command, _)| !silent.contains(command)) {
        assert!(tried.iter().any(|line| line.split(' ').next() == Some(command)), "{command} is missing from `tried`");
    }
    let blocks = blocks(&tried);
    assert_eq!(blocks.len(), tried.len());
    assert!(blocks.iter().all(|block| !block.to_text().is_empty() && block.to_text().lines().all(|line| !line.is_empty())));
    // Pasted as it is, no command may harm the host, so each one that needs root or ends a process must lack something.
    for block in &blocks {
        let text: String = block.text.iter().map(|piece| if piece.is_placeholder { "<>" } else { &piece.text }).collect();
        for line in text.replace("\\\n", "").lines().filter(|line| !line.starts_with('#')) {
            assert!(line.contains("<>") || !["sudo ", "kill ", "rm "].iter().any(|word| line.contains(word)), "{line}");
        }
        let mut placeholders = block.text.iter().filter(|piece| piece.is_placeholder).map(|piece| &piece.text);
        assert!(placeholders.all(|text| text.starts_with(char::is_uppercase) || text.ends_with(".properties")), "{text}");
    }
    assert!(blocks[0].to_text().contains("node.id=8 broker.rack=b"), "{}", blocks[0].to_text());
    assert!(blocks.iter().any(|block| block.to_text().contains("--include 'a|b\\.c' --group g")));
}

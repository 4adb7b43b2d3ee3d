//! Tests the scenario language: printed commands parse back, errors suggest corrections, and help and Tab completion cover all commands.

use crate::long::short_or_long;
use kafka_playground::scenario::error::ScenarioError;
use std::fs;
use std::path::{Path, PathBuf};

use kafka_playground::lab::player::{DEFAULT_SCENARIO, Player};
use kafka_playground::language::command::{Command, Placement};
use kafka_playground::language::grammar::COMMANDS;
use kafka_playground::scenario::script::Script;
use kafka_playground::scene::complete::complete;
use kafka_playground::scene::memory::SceneHistory;
use kafka_playground::scene::read::{ViewOptions, build_cluster_view};
use kafka_playground::text::{Lang, PieceStyle, describe_line_error, help};

/// Every command and every option, in canonical form.
const CANONICAL: &[&str] = &[
    "cluster brokers=3",
    "cluster brokers=3 controllers=3 racks=a,b,c profile=3.9-zk seed=7 elr=off truncate=hw replica.lag.time.max.ms=4000",
    "cluster brokers=2 profile=4.0 elr=on truncate=kip101 log.dirs=a,b",
    "cluster brokers=3 ids=101,102,0 racks=a,,c",
    "cluster brokers=3 combined=1,2,3",
    "cluster brokers=4 controllers=3 combined=1,3 racks=a,a,b,b controller-racks=c",
    "isolate 1",
    "isolate 1,3001,p1",
    "heal 1",
    "heal 1,3001,p1",
    "fill t 500GB",
    "fill t 1536MiB partition=0 record=100kB age=24h",
    "disk 1,2 size=100GB rate=200MB/s",
    "disk 1 size=off",
    "network 1,2 rate=125MB/s",
    "network 1 rate=off",
    "lose-segment 1 t-0@7",
    "service app instances=2 topics=t,u group=g process=50ms fails=bad times=2 on-error=dead-letter attempts=always backoff=1s max.poll.records=1",
    "config client=* producer_byte_rate=1000",
    "wait in-sync t",
    "wait caught-up g t",
    "clock",
    "world DATA",
    "broker 4",
    "broker 4 rack=\"row 1\"",
    "unregister 4",
    "topic orders partitions=4 replication=3",
    "topic orders leader=1/3/none replicas=1,2,3/2,3/3,1 isr=1,2/3/ elr=//1 lastKnownElr=//3 adding=3// removing=/2/ retention.ms=1000",
    "topic orders partitions=4 replication=3 min.insync.replicas=2 retention.ms=1000",
    "topic orders replicas=1,2,3/2,3,1/3,1,2/1,3,2",
    "topic orders",
    "topic bad/name partitions=0 replication=1 retention.ms=abc no.such.config=1",
    "topic . partitions=1 replication=1",
    "topic \"a=b\" partitions=1",
    "topic \"\" partitions=1",
    "partitions orders 6",
    "config orders min.insync.replicas=2 retention.ms=\"a b\"",
    "config unclean.leader.election.enable=true",
    "delete orders",
    "producer p1",
    "producer p1 acks=1 retries=0 transactional.id=tx",
    "produce p1 orders",
    "produce p1 orders partition=0 key=a value=v count=3",
    "produce p1 orders key= value=",
    "produce p1 orders key=사과 value=\"two words\"",
    "produce p1 orders value=\"a # \\\"b\\\" \\\\ \\n \\t \\u0000\"",
    "produce p1 orders value={\"a\":1}",
    "send p1 orders partition=1 value=v",
    "await p1",
    "rate p1 orders 5/s",
    "rate p1 off 1/m key=a",
    "rate p1 orders 1/250ms value=v",
    "rate p1 off",
    "begin p1",
    "commit p1",
    "abort p1",
    "offsets p1 c1",
    "offsets p1 c1 epoch=3",
    "config group=g share.auto.offset.reset=earliest",
    "config broker=2 log.retention.ms=60000",
    "delete-records orders-0 5",
    "subscribe c1 topics=a,b",
    "poll c1 off",
    "share s1 topics=orders group=g share.acknowledgement.mode=explicit",
    "acknowledge s1 orders-0@3,orders-1@0 accept",
    "acknowledge s1 all renew",
    "reset g orders-0@5",
    "consumer c1 topics=orders",
    "consumer c1 topics=a,b group=g auto.offset.reset=earliest",
    "consumer c1 assign=orders-0,orders-1 group=g",
    "read c1",
    "seek c1 orders-0 5",
    "close c1",
    "freeze c1",
    "thaw c1",
    "kill 1",
    "kill c1",
    "kill zk",
    "stop 3001",
    "start zk",
    "pause 1",
    "resume 1",
    "cluster brokers=3 start=1766448000000 latency=200us",
    "outside 7 connect checkout 2",
    "outside 7 connect \"\" 2",
    "outside 7 connect checkout 2 apache-kafka-java 4.4.0",
    "outside 7 close",
    // If the next two lines stop parsing, all existing recordings of stock clients break too.
    "outside 7 request 2 Fetch AwDAhD0CgICAAYCAgAEBAAABBm9yZGVycwAHAQoBAQA",
    "outside 1 request 1 Produce AgAAAoCOzhwAAQZvcmRlcnMAT4X0rKABBADQDwIBAQEEArvt-IbBiuKwK86t2c7B58KpwQEJAquvrM-HtvHFSt3GlfTTqMeZkgEJAAE AQFPAAAAAAAAAAAAAABD_____wIUCzoFAAAAAAABAAAAAAAAA-gAAAAAAAAD6f__________________AAAAAhAAAAACYQIxABAAAgICYgIyAA",
    "power-loss 1",
    "power-loss 1 keep=orders-0:3,orders-1:0",
    "lose-disk 1",
    "lose-dir 1 b",
    "cut 1 2",
    "cut 1 -> p1",
    "heal",
    "heal 1 zk",
    "slow 1 2 latency=200ms",
    "slow 1 p1 latency=200ms jitter=500us loss=1/10",
    "fail 101 orders-3",
    "expire app-*",
    "reseed 7",
    "cut leader:orders-0 followers:orders-*-1",
    "isolate follower:t-0,coordinator:g,transaction-coordinator:x,controller:active",
    "outside 0 killed app",
    "disk 1 latency=50ms",
    "elect preferred orders-0",
    "elect unclean a-b-c-12",
    "reassign orders-0 3,4,5",
    "reassign cancel orders-0",
    "wait 0s",
    "after 2m start 1",
    "on Produce orders-0 nth=3 kill 1",
    "on Produce \"kill\" from=checkout to=2 nth=2 times=3 error NOT_ENOUGH_REPLICAS",
    "on LeaderElected times=always pause 2",
    "on OffsetCommit g delay request 2s",
    "on Fetch lose response",
    "on BrokerFenced 1 after 5s on Produce kill 2",
    "on Produce orders off",
    "on off",
    "delay response 500ms p1 1 nth=2",
    "lose request p1 1",
    "wait on",
    "wait on GroupStable g nth=2",
    "wait 12s",
    "wait 250ms",
    "wait 2m",
    "wait 1h",
    "wait 61s",
    "describe topic orders",
    "describe log orders-0",
    "describe group g",
    "describe brokers",
    "describe quorum",
    "describe records",
    "promise nothing-lost",
    "promise stored-once",
    "promise key-order",
    "promise read-within 30s",
    "promise online-within 1500ms",
    "promise read-once",
    "promise nothing-read-lost",
    "promise describe group g answer=\"g stable\\n*\"",
    "promise describe brokers answer=",
];

fn parse(line: &str) -> Command {
    Command::parse(line).unwrap_or_else(|error| panic!("{line}: {error}"))
}

// Shared links, reports of failing seeds and the console all print commands that must parse again.
#[test]
fn printed_commands_parse_to_themselves() {
    for line in CANONICAL {
        assert_eq!(parse(line).to_string(), *line);
    }
    for (command, _) in COMMANDS {
        assert!(CANONICAL.iter().any(|line| line.split(' ').next() == Some(command)), "{command} is missing from CANONICAL");
    }
}

#[test]
fn equivalent_lines_have_one_canonical_form() {
    let same = [
        ("  wait   60000ms   # a minute", "wait 1m"),
        ("topic t replication=3 min.insync.replicas=2 partitions=1", "topic t partitions=1 replication=3 min.insync.replicas=2"),
        ("produce p1 t value=\"plain\" key=\"\\ud83d\\ude00\\/\"", "produce p1 t key=😀/ value=plain"),
        ("cluster brokers=3 controllers=1 profile=4.4 truncate=kip320", "cluster brokers=3"),
        ("slow 1 2 latency=1000us jitter=0ms", "slow 1 2 latency=1ms"),
        ("topic \"orders\"", "topic orders"),
        ("wait 5s #soon", "wait 5s"),
        ("wait 1.5s", "wait 1500ms"),
        ("wait 1m30s", "wait 90s"),
        ("rate p t 5/0.5s", "rate p t 5/500ms"),
        ("produce p t key=order#1 value=#ff0000 count=3 # red", "produce p t key=\"order#1\" value=\"#ff0000\" count=3"),
        ("produce p t key='it's' value='{\"id\": 1} # \\n'", "produce p t key=it's value=\"{\\\"id\\\": 1} # \\\\n\""),
        ("produce p t key=‘a b’ value=“hello”", "produce p t key=\"a b\" value=hello"),
        ("produce p t key='' value=\"'a'\"", "produce p t key= value=\"'a'\""),
        ("on OffsetCommit 'kill' kill 1", "on OffsetCommit \"kill\" kill 1"),
        ("produce p1 t value=a=b", "produce p1 t value=a=b"),
        // The page shows nodes under these long names, so the parser must accept them.
        ("kill broker-1", "kill 1"),
        ("cut controller-3001 -> ZooKeeper", "cut 3001 -> zk"),
        ("fail broker-2 orders-0", "fail 2 orders-0"),
        ("reassign orders-0 broker-3,broker-1", "reassign orders-0 3,1"),
    ];
    for (written, canonical) in same {
        assert_eq!(parse(written).to_string(), canonical, "{written}");
    }
}

// Kafka reports the first invalid configuration, so the order matters.
#[test]
fn configurations_keep_their_order() {
    let Command::Topic { placement, configs, .. } = parse("topic t retention.ms=1 replicas=1,1 cleanup.policy=x") else {
        panic!("a topic")
    };
    assert_eq!(placement, Placement::Manual(vec![vec![1, 1]]));
    assert_eq!(configs.iter().map(|(name, _)| &**name).collect::<Vec<_>>(), ["retention.ms", "cleanup.policy"]);
}

#[test]
fn errors_say_where_and_suggest_what_was_meant() {
    let cases = [
        ("", "column 1: Found the end of the line, expected a command."),
        ("prodcue p1 t", "column 1: Found \"prodcue\", expected a command. Did you mean \"produce\"?"),
        (
            "producer p1 ackz=1",
            "column 13: Found \"ackz=1\", expected a producer configuration, as \"name=value\". Did you mean \"acks=1\"?",
        ),
        (
            "topic t partition=3",
            "column 9: Found \"partition=3\", expected an option (\"partitions, replication, replicas, leader, isr, elr, lastKnownElr, adding, removing\") or a topic configuration, as \"name=value\". Did you mean \"partitions=3\"?",
        ),
        (
            "wait 12",
            "column 6: Found \"12\", expected a duration in us, ms, s, m or h, such as \"250ms\" or \"1.5s\", of at most 100 years.",
        ),
        (
            "wait",
            "column 5: Found the end of the line, expected a duration in us, ms, s, m or h, such as \"250ms\" or \"1.5s\", of at most 100 years.",
        ),
        ("wait 1s 2s", "column 9: Found \"2s\", expected the end of the line."),
        (
            "describe tpoic t",
            "column 10: Found \"tpoic\", expected one of \"topic, log, group, brokers, quorum, records\". Did you mean \"topic\"?",
        ),
        ("describe log orders", "column 14: Found \"orders\", expected a partition, such as \"orders-0\"."),
        (
            "produce p1 t value=\"open",
            "column 14: Found \"value=\\\"open\", expected a closing quote at the end of the word, and only JSON's escapes between double quotes.",
        ),
        ("produce p1 t key=a key=b", "column 20: Found \"key=b\", expected a name not used yet."),
        ("topic t replicas=1,2 partitions=1", "column 22: Found \"partitions=1\", expected an option that goes with \"replicas\"."),
        ("kill -1", "column 6: Found \"-1\", expected a node, client or role, such as \"broker-1\" or \"leader:orders-0\"."),
        ("producer broker-1", "column 10: Found \"broker-1\", expected a client name, such as \"p1\"."),
        ("consumer c1 group=g", "column 20: Found the end of the line, expected the option \"topics\"."),
        (
            "on Prodcue orders kill 1",
            "column 4: Found \"Prodcue\", expected a request such as \"Produce\", or an event such as \"LeaderElected\". Did you mean \"Produce\"?",
        ),
        (
            "on Produce orders nht=2 kill 1",
            "column 19: Found \"nht=2\", expected an option (\"from, to, nth, times\"), or the command to run then, such as \"kill broker-1\". Did you mean \"nth=2\"?",
        ),
        (
            "on FindCoordinator error COORDINATOR_NOT_AVAILABE",
            "column 26: Found \"COORDINATOR_NOT_AVAILABE\", expected one of \"COORDINATOR_NOT_AVAILABLE, GROUP_AUTHORIZATION_FAILED, TRANSACTIONAL_ID_AUTHORIZATION_FAILED, UNKNOWN_SERVER_ERROR\". Did you mean \"COORDINATOR_NOT_AVAILABLE\"?",
        ),
        // `error` and `lose request` apply only to requests, so they can't follow an event such as `LeaderElected`.
        ("on LeaderElected orders-0 error UNKNOWN_SERVER_ERROR", "column 27: Found \"error\", expected a command."),
        (
            "on LeaderElected lose request",
            "column 30: Found the end of the line, expected a node, client or role, such as \"broker-1\" or \"leader:orders-0\".",
        ),
        (
            "on Produce describe brokers",
            "column 12: Found \"describe\", expected a command that can be scheduled, such as \"start broker-1\".",
        ),
        ("cluster brokers=0", "column 9: Found \"brokers=0\", expected a whole number from 1 to 100."),
        ("slow 1 2 latency=1ms loss=3/2", "column 22: Found \"loss=3/2\", expected a fraction up to 1, such as \"1/10\"."),
        (
            "cluster brokers=3 profile=3.9-z",
            "column 19: Found \"profile=3.9-z\", expected one of \"4.4, 4.1, 4.0, 3.9-kraft, 3.9-zk, 3.8-kraft, 3.4-kraft, 2.3-zk\". Did you mean \"profile=3.9-zk\"?",
        ),
    ];
    for (line, message) in cases {
        assert_eq!(Command::parse(line).expect_err(line).to_string(), message, "{line}");
    }
}

// In a Korean error message, an English word outside of quoted input is a missing translation.
#[test]
fn errors_are_fully_translated_to_korean() {
    let world = Player::open(DEFAULT_SCENARIO).expect("the opening scene");
    let lines = [
        "kil 1",
        "wait",
        "kill 1 2",
        "topic t x=1",
        "broker 4 x=1",
        "producer p2 x=1",
        "produce p1 orders key=a key=b",
        "topic t replicas=1 partitions=1",
        "describe x",
        "describe log",
        "describe group",
        "lose-dir 1",
        "power-loss 1 keep=a",
        "kill -1",
        "broker x",
        "reassign t-0 x",
        "cluster brokers=0",
        "cluster brokers=3 ids=1,2",
        "read 1",
        "rate p1 orders 5",
        "slow 1 2 latency=1ms loss=3",
        "consumer c9",
        "produce p1 orders value=\"open",
        "kill 9",
        "producer p1",
        "start 1",
        "resume 1",
        "produce c1 orders",
        "read p1",
        "lose-disk p1",
        "disk 3001 latency=1ms",
        "lose-dir 1 x",
        "cut 1 1",
        "fail 1 x-0",
        "power-loss 1 keep=x-0:1",
        "start 1 log.retention.ms=x",
        "begin c1",
        "on Prodcue",
        "on Produce orders x=1",
        "on Produce from=broker-9 kill 1",
        "lose request p1 1",
        "lose response p1 1",
    ];
    let errors = lines.map(|line| (line, world.clone().execute_line(line).expect_err(line)));
    let no_cluster = Player::open("kill 1").expect_err("there is no cluster").cause;
    for (line, error) in errors.into_iter().chain([("kill 1", no_cluster)]) {
        let said = describe_line_error(Lang::Ko, &error);
        let words = said.0.iter().filter(|piece| piece.kind == PieceStyle::Plain).map(|piece| piece.text.as_str()).collect::<String>();
        assert!(words.ends_with('.') || said.text().ends_with('.'), "{line}: {}", said.text());
        assert!(!words.contains(|c: char| c.is_ascii_lowercase()), "{line}: {}", said.text());
        // The page and the `Display` impl have separate English error texts, which must match.
        let unquoted = |text: String| text.replace(['"', '\\'], "");
        let (on_page, displayed) = (unquoted(describe_line_error(Lang::En, &error).text()), unquoted(error.to_string()));
        assert!(displayed.contains(&on_page), "{line}: {displayed} is not {on_page}");
    }
}

// Users learn the language from `help`, so every example must parse.
#[test]
fn help_has_an_example_of_every_command() {
    let all = help(Lang::En, "help").expect("help");
    for (command, examples) in COMMANDS {
        assert!(!examples.is_empty() && all.iter().any(|line| line.split(' ').next() == Some(command)), "{command}");
        for arguments in *examples {
            parse(&format!("{command} {arguments}"));
        }
        let [en, ko] = [Lang::En, Lang::Ko].map(|lang| help(lang, &format!("help {command}")).expect("help"));
        assert!(en.len() == examples.len() + 1 && ko.len() == en.len() && en[0] != ko[0], "{en:?}, {ko:?}");
    }
    assert_eq!(help(Lang::En, "kill broker-1"), None);
    // The console also accepts `twin`, which is not a scenario command.
    assert!(all.iter().any(|line| line == "twin acks=all"), "{all:?}");
    assert!(help(Lang::Ko, "help twin").is_some_and(|lines| lines.iter().any(|line| line == "twin without kill 1")));
}

#[test]
fn tab_completes_what_the_parser_expects() {
    let player = Player::open(DEFAULT_SCENARIO).expect("the opening scene");
    let cluster = build_cluster_view(player.lab.world(), &SceneHistory::default(), &ViewOptions::default());
    let completed = |line: &str| {
        let completion = complete(line, &cluster, player.lab.world());
        (completion.line, completion.choices.join(" "))
    };
    for (line, expected) in [
        ("ki", "kill "),
        ("bin/kafka-top", "bin/kafka-topics.sh "),
        ("kafka-topics.sh --describe --topic o", "kafka-topics.sh --describe --topic orders "),
        ("docker stop kafka-2", "docker stop kafka-2 "),
        ("help ki", "help kill "),
        ("kill con", "kill controller-3001 "),
        ("cut p1 broker-", "cut p1 broker-"),
        ("produce p", "produce p1 "),
        ("produce p1 o", "produce p1 orders "),
        ("topic t parti", "topic t partitions="),
        ("topic t partitions=3 parti", "topic t partitions=3 parti"),
        ("topic t min.ins", "topic t min.insync.replicas="),
        ("config ord", "config orders "),
        ("consumer c9 topics=o", "consumer c9 topics=orders "),
        ("consumer c9 assign=orders-0,o", "consumer c9 assign=orders-0,orders-"),
        ("reassign orders-0 broker-3,b", "reassign orders-0 broker-3,broker-"),
        ("describe group a", "describe group audit "),
        ("cluster brokers=3 profile=3.4", "cluster brokers=3 profile=3.4-kraft "),
        ("on OffsetC", "on OffsetCommit "),
        ("on Produce orders-0 nt", "on Produce orders-0 nth="),
        ("on Produce orders-0 ki", "on Produce orders-0 kill "),
        ("on OffsetCommit error COORDINATOR_L", "on OffsetCommit error COORDINATOR_LOAD_IN_PROGRESS "),
        ("tw", "twin "),
        ("twin ack", "twin acks="),
        ("twin profile=3.4", "twin profile=3.4-kraft "),
        ("twin without ki", "twin without kill "),
        // No completion matches, so the line is unchanged and Tab moves the focus out of the field.
        ("", ""),
        ("kil bro", "kil bro"),
        ("kill broker-1 ", "kill broker-1 "),
        ("produce p1 orders value=\"a b", "produce p1 orders value=\"a b"),
    ] {
        assert_eq!(completed(line).0, expected, "{line:?}");
    }
    assert_eq!(completed("kill ").1, "broker-1 broker-2 broker-3 controller-3001 p1 c1 c2 c3");
    assert_eq!(completed("").1, "");
}

// A shared link or the console may contain any text. The parser may reject the text, but must never panic.
#[test]
fn any_text_is_parsed_or_refused() {
    let pieces = [
        "",
        " ",
        "#",
        "'",
        "“",
        "”",
        "\"",
        "\\",
        "=",
        "a",
        "orders",
        "orders-0",
        "-",
        "->",
        "1",
        "-1",
        "9223372036854775808",
        "99999999999h",
        "1/0",
        "0/1",
        "5/s",
        ",",
        "/",
        ":",
        "key=",
        "value=\"",
        "\\u",
        "\\ud800",
        "사과",
        "\u{2028}",
        "\r",
        "\n",
        "\u{0}",
        "p1",
        "keep=a-0:-1",
        "count=0",
        "replicas=/",
        "latency=1ms",
        "topics=",
        "a.b=c",
        "zk",
        "\"a=b\"",
        "\"\"",
    ];
    // A linear congruential generator gives the same lines every time.
    let mut state: u64 = 7;
    let mut pick = |n: usize| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) as usize % n
    };
    let (lines, mut read) = (short_or_long(12_000, 60_000), 0);
    for _ in 0..lines {
        let mut line = if pick(4) > 0 { COMMANDS[pick(COMMANDS.len())].0.to_owned() } else { CANONICAL[pick(CANONICAL.len())].to_owned() };
        for _ in 0..pick(5) {
            if pick(3) > 0 {
                line.push(' ');
            }
            line.push_str(pieces[pick(pieces.len())]);
        }
        match Command::parse_line(&line) {
            Ok(Some(command)) => {
                read += 1;
                let printed = command.to_string();
                let again = Command::parse(&printed).unwrap_or_else(|error| panic!("{line:?} printed {printed:?}: {error}"));
                assert_eq!(again, command, "{line:?} printed {printed:?}");
                assert_eq!(again.to_string(), printed);
            }
            Ok(None) => {}
            Err(error) => assert!(!error.to_string().is_empty()),
        }
    }
    assert!(read > lines / 60, "only {read} lines were parsed as commands");
}

fn scenarios() -> Vec<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/kafka/scenarios");
    let mut files: Vec<PathBuf> =
        fs::read_dir(folder).expect("the folder of scenarios").map(|entry| entry.expect("an entry").path()).collect();
    files.sort();
    files
}

// `cargo xtask record` rewrites these files, and must leave everything but the recorded output unchanged.
#[test]
fn recorded_scenarios_print_byte_for_byte() {
    let files = scenarios();
    assert!(files.len() >= 60, "{} scenarios", files.len());
    for path in files {
        let text = fs::read_to_string(&path).expect("a scenario");
        let script =
            Script::parse(&text).unwrap_or_else(|ScenarioError { line, cause: error }| panic!("{}:{line}: {error}", path.display()));
        assert_eq!(script.print(&script.expected_answers()), text, "{}", path.display());
        for step in &script.steps {
            assert_eq!(Command::parse(&step.command.to_string()), Ok(step.command.clone()));
        }
    }
}

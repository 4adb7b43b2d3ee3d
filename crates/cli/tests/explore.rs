//! Tests `kafka-playground explore`, and the faults of an application's process. `cargo xtask examples` tests them with real clients.
#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use kafka_playground::kafka::record::{Record, RecordBatch};
use kafka_wire::join_group_request::JoinGroupRequestProtocol;
use kafka_wire::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_wire::{ApiKey, JoinGroupRequest, OffsetFetchRequest, ProduceRequest, Request, RequestHeader};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::thread::sleep;
use std::time::Duration;

const PROGRAM: &str = env!("CARGO_BIN_EXE_kafka-playground");
/// `sh write CLIENT…` sends one record as each of these clients, from one process. It fails if it gets no response.
const WRITE: &str = r#"exec bash -c '
exec 3<>/dev/tcp/${BOOTSTRAP_SERVERS/:/\/}
for client; do printf "$(<$client.request)" >&3; read -r -N 1 -t 5 -u 3 || exit 1; read -r -N 99 -t 0.1 -u 3; done
exit 0' write "$@"
"#;

/// Creates a folder with the script `write`, and with a cluster of one broker.
fn folder(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("explore").join(name);
    _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).unwrap();
    for (client, acks) in [("app", -1), ("seed", -1), ("careless", 0)] {
        let record = Record {
            id: None,
            key: None,
            value: Some(client.into()),
            timestamp_ms: 1_750_000_000_000,
            coordinator: None,
            headers: None,
            filler_bytes: 0,
        };
        let (first, rest) = RecordBatch::new([record]).to_bytes(0).unwrap();
        let partition_data = vec![PartitionProduceData { index: 0, records: Some([&first[..], &rest[..]].concat().into()) }];
        let topic_data = vec![TopicProduceData { name: "orders".into(), partition_data, ..Default::default() }];
        let request = ProduceRequest { acks, timeout_ms: 5_000, topic_data, ..Default::default() };
        save_request(&folder, client, (ApiKey::Produce, 9), request.into());
    }
    fs::write(folder.join("write"), WRITE).unwrap();
    fs::write(folder.join("cluster.txt"), "cluster brokers=1\ntopic orders replicas=1\n").unwrap();
    folder
}

/// Saves the request that `sh write` sends as this client.
fn save_request(folder: &Path, client: &str, (api, version): (ApiKey, i16), request: Request) {
    let bytes = request.encode(&RequestHeader { api, version, correlation_id: 7, client_id: Some(client.into()) });
    fs::write(folder.join(format!("{client}.request")), String::from_iter(bytes.iter().map(|byte| format!("\\x{byte:02x}")))).unwrap();
}

/// Starts the program with these options, which are separated by commas, and with a shell script as the test command.
fn start(folder: &Path, options: &str, script: &str) -> Child {
    let mut command = Command::new(PROGRAM);
    command.args(options.split(',')).args(["--", "sh", "-c", script]).current_dir(folder).stdout(Stdio::piped()).spawn().unwrap()
}

fn run(folder: &Path, options: &str, script: &str) -> (Option<i32>, String) {
    let Output { status, stdout, .. } = start(folder, options, script).wait_with_output().unwrap();
    (status.code(), String::from_utf8(stdout).unwrap())
}

fn serve(folder: &Path, fault: &str, options: &str, script: &str) -> String {
    fs::write(folder.join("faults.txt"), format!("cluster brokers=1\ntopic orders replicas=1\n{fault}\n")).unwrap();
    run(folder, &format!("serve,faults.txt,--page,0{options}"), script).1
}

/// The options that leave out all built-in faults but one.
fn without_all_but(fault: &str) -> String {
    let list = String::from_utf8(Command::new(PROGRAM).args(["explore", "--list"]).output().unwrap().stdout).unwrap();
    let others = list.lines().filter_map(|line| line.strip_suffix(".txt")).filter(|name| *name != fault);
    others.map(|name| format!(",--without,{name}")).collect()
}

/// Explores one fault of the folder's own catalogue, with an application that writes one record.
#[track_caller]
fn assert_never_struck(folder: &Path, fault: &str, reason: &str) {
    let options = format!("explore,cluster.txt,--catalogue,own,--faults,1,--json,results.json{}", without_all_but(fault));
    let (_, said) = run(folder, &options, "sh write app; sleep 1");
    assert!(said.lines().any(|line| line.contains("Never struck") && line.contains(fault)), "{said}");
    let results = fs::read_to_string(folder.join("results.json")).unwrap();
    assert!(results.contains(reason), "{results}");
}

fn is_running(folder: &Path, pid_file: &str) -> bool {
    let pid = fs::read_to_string(folder.join(pid_file)).unwrap();
    fs::read_to_string(format!("/proc/{}/stat", pid.trim())).is_ok_and(|stat| !stat.contains(") Z "))
}

#[test]
fn a_run_that_fails_without_faults_tests_nothing() {
    // Why: every later run would fail too, or pass without touching Kafka.
    let folder = folder("nothing");
    for (options, script, reason) in [
        ("", "true", "It never connected"),
        ("", "sh write app; echo broken; exit 3", "even without a fault. Its output ends with:\nbroken"),
        ("", "sh write app && mkdir state", "The first run passed, but the second did not."),
        (",--client,ap", "sh write app", "No client called ap read or wrote records. These clients connected: app."),
    ] {
        let (code, said) = run(&folder, &format!("explore,cluster.txt,--junit,results.xml,--json,results.json{options}"), script);
        assert!(code == Some(2) && said.starts_with("Nothing was tested.") && said.contains(reason), "{said}");
        // A CI job that reads only these files once saw no failure and no finding.
        let [junit, json] = ["results.xml", "results.json"].map(|file| fs::read_to_string(folder.join(file)).unwrap());
        assert!(junit.contains(r#"<error message="Nothing was tested""#), "{junit}");
        assert!(json.contains(r#""exit_code": 2"#), "{json}");
    }
}

#[test]
fn a_promise_that_was_not_tested_is_no_pass() {
    // Why: `serve` fails such a run. It once counted as passed here, even with a sign that a pipeline had dropped its input.
    let folder = folder("not-tested");
    let explore = |promise: &str| {
        fs::write(folder.join("promise.txt"), format!("cluster brokers=1\ntopic orders replicas=1\npromise {promise}\n")).unwrap();
        run(&folder, "explore,promise.txt,--jobs,4,--faults,1", "sh write app; true")
    };
    let (code, said) = explore("read-all");
    assert!(code == Some(2) && said.contains("The run fails even without a fault"), "{said}");
    // With some faults, no record is acknowledged.
    let (code, said) = explore("nothing-lost");
    assert!(code == Some(2) && said.contains("Not tested (promise nothing-lost): ") && said.contains("Passed: "), "{said}");
    // A test that also fails, but too rarely for a finding, must not hide that.
    _ = fs::remove_dir_all(folder.join("kafka-findings"));
    let fails_once = "sh write app && exit 0; mkdir failed 2>/dev/null && exit 1; exit 0";
    let (code, said) = run(&folder, "explore,promise.txt,--jobs,1,--faults,1", fails_once);
    assert!(code == Some(2) && !said.contains("Unclear"), "{said}");
}

#[test]
fn a_finding_can_be_reproduced_and_is_tried_first_next_time() {
    // Why: a developer fixes the bug with that file, and wants to know at once whether it is gone.
    let folder = folder("finding");
    let options = "explore,cluster.txt,--jobs,4,--fail-fast,--json,results.json,--junit,results.xml";
    let (code, said) = run(&folder, options, "sh write app");
    assert!(code == Some(1) && said.contains("the test fails (5 of 5 runs)"), "{said}");
    // The file is uploaded by CI, and the test's arguments can be secrets.
    let junit = fs::read_to_string(folder.join("results.xml")).unwrap();
    assert!(junit.contains("<failure") && said.contains("write app") && !junit.contains("write app"), "{junit}");
    let results = || serde_json::from_slice::<serde_json::Value>(&fs::read(folder.join("results.json")).unwrap()).unwrap();
    let finding = results()["findings"][0].clone();
    let file = format!("{}/faults.txt", finding["folder"].as_str().unwrap());
    assert!(run(&folder, &format!("serve,{file},--page,0"), "sh write app").1.starts_with("The command failed"));

    run(&folder, "explore,cluster.txt,--fail-fast,--json,results.json", "sh write app");
    let results = results();
    let first = results["runs"].as_array().unwrap().iter().find(|run| run["result"] != "left out").unwrap();
    assert_eq!((&first["result"], &first["lines"]), (&"finding".into(), &finding["lines"]));
}

#[test]
fn only_an_application_is_killed_and_never_the_test() {
    // Why: a wrapper such as `mvn` or `go test` runs the test itself as a child process.
    let (folder, kill) = (folder("kill"), "on Produce from=app delay response 1s\non Produce from=app after 300ms kill app");
    // The server looks up a connection's process in the background, so on a busy machine the first one must stay open for a while.
    let said = serve(&folder, kill, "", "sh write $(yes seed | head -20); sh write app; echo exit $?");
    assert!(said.contains("exit 137") && !said.contains("only closed"), "{said}");
    for script in ["sh write app; echo exit $?", "exec sh write app"] {
        let said = serve(&folder, kill, "", script);
        assert!(said.contains("only closed the connections of app") && !said.contains(" 137") && !said.contains("SIGKILL"), "{said}");
    }
}

#[test]
fn the_workers_of_an_application_crash_with_it() {
    // Why: an application that commits before its child process has done the work passed, because the orphan finished that work.
    let (folder, kill) = (folder("workers"), "on Produce from=app delay response 1s\non Produce from=app after 300ms kill app");
    let app = "sh -c '(sleep 2; echo worker finished) & exec sh write app'";
    let said = serve(&folder, kill, "", &format!("sh write $(yes seed | head -20); {app}; echo exit $?; sleep 3"));
    assert!(said.contains("exit 137") && !said.lines().any(|line| line == "worker finished"), "{said}");
}

#[test]
fn the_next_test_file_is_not_taken_for_a_restart() {
    // Why: `npm test` runs each file in a process of its own. One was killed, and the correct application in it got a finding.
    let folder = folder("test-files");
    fs::create_dir(folder.join("own")).unwrap();
    let trigger = "on Produce $topic from=$client nth=$nth";
    fs::write(folder.join("own/crash.txt"), format!("# A crash.\n{trigger} delay response 1s\n{trigger} after 300ms kill $client\n"))
        .unwrap();
    let options = format!("explore,cluster.txt,--client,app,--catalogue,own,--faults,1,--jobs,4,--fail-fast{}", without_all_but("crash"));
    let write = "sh write app $(yes seed | head -10)";
    let explore = |next| run(&folder, &options, &format!("sh write $(yes seed | head -10); {write}; code=$?; {next}; exit $code")).1;
    let said = explore(format!("{write} app"));
    assert!(said.contains("may have been the test itself") && !said.contains("Finding 1"), "{said}");
    let said = explore(write.to_owned());
    assert!(said.contains("Finding 1"), "{said}");
}

#[test]
fn a_named_application_is_restarted() {
    // Why: the test command did not start the application, so the server must restart it.
    let folder = folder("restart");
    let app = ",--app,sh -c 'echo $$ >> pids; sh write app && touch done; sleep 60'";
    let said = serve(
        &folder,
        "on Produce delay response 1s\non Produce stop app",
        app,
        "until [ -e done ]; do sleep 0.1; done; tail -1 pids > pid",
    );
    assert_eq!(fs::read_to_string(folder.join("pids")).unwrap().lines().count(), 2, "{said}");
    assert!(!is_running(&folder, "pid"));
}

#[test]
fn a_fault_for_two_clients_reaches_their_one_application() {
    // Why: the first signal had ended the application when the second client's process was looked up, so that fault counted as refused.
    let folder = folder("two-clients");
    let app = ",--app,sh -c 'echo $$ >> pids; sh write $(yes seed | head -30) & sh write $(yes app | head -30); touch done; sleep 60'";
    for fault in ["stop", "kill"] {
        _ = ["pids", "done"].map(|file| fs::remove_file(folder.join(file)));
        let said = serve(&folder, &format!("on Produce nth=20 {fault} *"), app, "until [ -e done ]; do sleep 0.1; done");
        assert_eq!(fs::read_to_string(folder.join("pids")).unwrap().lines().count(), 2, "{said}");
        assert!(!said.contains("was refused") && !said.contains("kept running"), "{said}");
    }
}

#[test]
fn a_rebalance_that_began_before_the_fault_excuses_a_failed_test() {
    // Why: the group waited for the session of a killed member, and the correct application got a finding.
    let folder = folder("earlier-rebalance");
    let protocols = vec![JoinGroupRequestProtocol { name: "range".into(), ..Default::default() }];
    let (group_id, protocol_type) = ("g".into(), "consumer".into());
    let join = JoinGroupRequest {
        group_id,
        session_timeout_ms: 45_000,
        rebalance_timeout_ms: 45_000,
        protocol_type,
        protocols,
        ..Default::default()
    };
    save_request(&folder, "member", (ApiKey::JoinGroup, 3), join.into());
    let cluster =
        "cluster brokers=1 offsets.topic.num.partitions=1\ntopic orders replicas=1\ntopic __consumer_offsets replicas=1\nwait 2s\n";
    fs::write(folder.join("cluster.txt"), cluster).unwrap();
    let app = "sh -c 'mkdir $TMPDIR/lock && sh write member && sh write app && touch $TMPDIR/done || sh write app; sleep 60'";
    let test = "for i in $(seq 40); do [ -e $TMPDIR/done ] && exit 0; sleep 0.1; done; exit 1";
    let without = without_all_but("crash-before-write");
    let (_, said) = run(&folder, &format!("explore,cluster.txt,--client,app,--jobs,4,--faults,1,--app,{app}{without}"), test);
    assert!(said.contains("waited for a member's session timeout") && !said.contains("Finding 1"), "{said}");
}

#[test]
fn an_application_that_never_gets_going_fails_the_run() {
    // Why: the test's own writes kept every promise, although the application under test had never run.
    let folder = folder("no-start");
    // The server needs some time to find the owner of a connection, and each record keeps it open for 0.1 s.
    let test = "sh write $(yes seed | head -20); until [ -e twice ]; do sleep 0.1; done";
    let with_app = |app| run(&folder, &format!("serve,cluster.txt,--page,0,--app,{app}"), test);
    let (code, said) = with_app("sh -c '[ -e once ] && touch twice; touch once; exit 2'");
    assert!(code == Some(1) && said.contains("The application exited with code 2, and was never seen to connect"), "{said}");
    ["once", "twice"].into_iter().for_each(|file| fs::remove_file(folder.join(file)).unwrap());
    let (code, said) = with_app("sh -c 'sh write $(yes app | head -20); [ -e once ] && touch twice; touch once; exit 2'");
    assert_eq!(code, Some(0), "{said}");
    for idle in ["true", "sleep 60"] {
        let (code, said) = with_app(idle);
        assert!(code == Some(1) && said.contains("The application never connected to the cluster"), "{said}");
    }
}

#[test]
fn an_application_that_does_not_come_back_after_its_restart_is_a_finding() {
    // Why: this one stumbles over its own lock. That was excused as if nothing had restarted it.
    let folder = folder("stale-lock");
    let without = without_all_but("crash-before-write");
    let app = "sh -c 'mkdir $TMPDIR/lock && sh write app && touch $TMPDIR/done; sleep 60'";
    let test = "for i in $(seq 60); do [ -e $TMPDIR/done ] && exit 0; sleep 0.1; done; exit 1";
    let (code, said) = run(&folder, &format!("explore,cluster.txt,--jobs,4,--faults,1,--app,{app}{without}"), test);
    assert!(code == Some(1) && said.contains("with the fault crash-before-write"), "{said}");
}

#[test]
fn no_process_outlives_a_timeout_or_an_interrupt() {
    // Why: a forgotten consumer keeps a core busy, and may join the next run. This one has even left its parent and its session.
    let folder = folder("leftovers");
    let script = "(setsid sleep 600 & echo $! > pid); touch started; sleep 600";
    assert_eq!(run(&folder, "explore,--run-limit,1s", script).0, Some(2));
    assert!(!is_running(&folder, "pid"));

    fs::remove_file(folder.join("started")).unwrap();
    let mut explore = start(&folder, "explore", script);
    while !folder.join("started").exists() {
        sleep(Duration::from_millis(20));
    }
    assert!(is_running(&folder, "pid"));
    Command::new("sh").args(["-c", &format!("kill -INT {}", explore.id())]).status().unwrap();
    assert_eq!(explore.wait().unwrap().code(), Some(2));
    assert!(!is_running(&folder, "pid"));
}

#[test]
fn an_interrupted_exploration_is_no_all_clear() {
    // Why: a CI job that is cancelled must not pass. This test ignores the responses, so every run passes.
    let folder = folder("interrupted");
    let explore = start(&folder, "explore,cluster.txt", "sh write app; echo >> runs");
    while fs::read(folder.join("runs")).map_or(0, |runs| runs.len()) < 5 {
        sleep(Duration::from_millis(20));
    }
    Command::new("sh").args(["-c", &format!("kill -INT {}", explore.id())]).status().unwrap();
    let Output { status, stdout, .. } = explore.wait_with_output().unwrap();
    let said = String::from_utf8(stdout).unwrap();
    assert!(status.code() == Some(2) && said.contains("Interrupted before a finding"), "{said}");
}

#[test]
fn a_time_limit_that_leaves_out_a_single_fault_is_no_all_clear() {
    // Why: a slow CI job must not pass without the fault that would expose its bug. Here, the second run with a fault outlasts the limit.
    let folder = folder("out-of-time");
    let script = "sh write app; echo >> runs; [ $(wc -l < runs) -lt 4 ] || sleep 60";
    let (code, said) = run(&folder, "explore,cluster.txt,--jobs,1,--time-limit,10s,--run-limit,100s,--junit,results.xml", script);
    assert!(code == Some(2) && said.contains("the time limit left out some single faults"), "{said}");
    let junit = fs::read_to_string(folder.join("results.xml")).unwrap();
    assert!(junit.contains(r#"<error message="the time limit was reached""#), "{junit}");
}

#[test]
fn a_fault_file_with_a_mistake_is_refused() {
    // Why: otherwise it would never strike, and the exploration would pass without it.
    let folder = folder("catalogue");
    fs::create_dir(folder.join("own")).unwrap();
    for text in ["# exposes: no-such-mistake\nkill 1\n", "kil 1\n"] {
        fs::write(folder.join("own/mine.txt"), text).unwrap();
        fs::write(folder.join("earlier.xml"), "<testsuites/>").unwrap();
        let options = "explore,cluster.txt,--catalogue,own,--time-limit,2s,--junit,earlier.xml";
        assert_eq!(run(&folder, options, "sh write app; true").0, Some(2), "{text}");
        assert!(!folder.join("earlier.xml").exists(), "an earlier result must not stand for this one");
    }
}

#[test]
fn a_member_that_its_group_refuses_is_no_fault() {
    // Why: `member-joins` passed for KafkaJS, whose groups refuse every other client, although no rebalance had happened.
    let folder = folder("refused-member");
    let member = |name: &str, assignor: &str| {
        format!("consumer {name} topics=orders group=g partition.assignment.strategy=org.apache.kafka.clients.consumer.{assignor}Assignor")
    };
    let cluster = format!("cluster brokers=1\ntopic orders replicas=1\n{}\nwait 5s\n", member("c", "Range"));
    fs::write(folder.join("cluster.txt"), cluster).unwrap();
    fs::create_dir(folder.join("own")).unwrap();
    let fault = format!("# A member joins.\non Produce $topic from=$client nth=$nth {}\n", member("joiner", "Sticky"));
    fs::write(folder.join("own/joins.txt"), fault).unwrap();
    let (_, said) = run(&folder, "explore,cluster.txt,--catalogue,own,--faults,1", "sh write app; sleep 1");
    assert!(said.lines().any(|line| line.contains("Never struck") && line.contains("joins")), "{said}");
}

#[test]
fn a_fault_whose_last_step_never_came_has_not_passed() {
    // Why: a short test with acks=1 passed `leader-cut-off`, because it had ended before the leader crashed.
    let folder = folder("last-step");
    fs::create_dir(folder.join("own")).unwrap();
    let trigger = "on Produce $topic from=$client nth=$nth";
    let fault = format!("# A slow disk, then a crash.\n{trigger} disk 1 latency=1ms\n{trigger} after 60s kill 1\n");
    fs::write(folder.join("own/two-steps.txt"), fault).unwrap();
    let (_, said) = run(&folder, "explore,cluster.txt,--catalogue,own,--faults,1", "sh write app");
    assert!(said.lines().any(|line| line.contains("Never struck") && line.contains("two-steps")), "{said}");
}

#[test]
fn a_run_that_loses_a_record_of_the_test_has_not_passed() {
    // Why: it counted as "did no harm", although `serve` fails the same run.
    let folder = folder("spared");
    fs::create_dir(folder.join("own")).unwrap();
    let trigger = "on Produce $topic from=$client nth=$nth";
    fs::write(folder.join("own/wipe.txt"), format!("# The only disk is lost.\n{trigger} lose-disk 1\n")).unwrap();
    let (_, said) = run(&folder, "explore,cluster.txt,--client,app,--catalogue,own,--faults,1", "sh write seed; sh write app; true");
    assert!(said.lines().any(|line| line.contains("harmed the test's own clients") && line.contains("wipe")), "{said}");
}

#[test]
fn a_skip_by_the_group_of_the_test_is_no_finding() {
    // Why: a correct application was told to change `auto.offset.reset`, because the test's own monitor had skipped records.
    let folder = folder("spared-group");
    save_request(&folder, "monitor", (ApiKey::OffsetFetch, 7), OffsetFetchRequest { group_id: "g".into(), ..Default::default() }.into());
    let cluster = "cluster brokers=1 group.initial.rebalance.delay.ms=0\ntopic orders replicas=1\n";
    fs::write(folder.join("cluster.txt"), format!("{cluster}consumer c topics=orders group=g\nwait 6s\nclose c\n")).unwrap();
    fs::create_dir(folder.join("own")).unwrap();
    let fault =
        "on Produce $topic after 100ms delete-records $partition -1\non Produce $topic after 200ms consumer d topics=orders group=g\n";
    fs::write(folder.join("own/skip.txt"), fault).unwrap();
    let options = format!("explore,cluster.txt,--client,app,--catalogue,own{}", without_all_but(""));
    let (_, said) = run(&folder, &options, "sh write monitor; sh write app; sleep 2");
    assert!(said.contains("Unclear (the fault harmed the test's own clients): skip"), "{said}");
}

#[test]
fn a_stuck_consumer_of_the_test_is_no_finding() {
    // Why: librdkafka did not repeat the refused OffsetFetch of the test's own consumer, and the correct application was blamed.
    let folder = folder("stuck-monitor");
    save_request(&folder, "monitor", (ApiKey::OffsetFetch, 7), OffsetFetchRequest { group_id: "g".into(), ..Default::default() }.into());
    let cluster = "cluster brokers=1 group.initial.rebalance.delay.ms=0\ntopic orders replicas=1\n";
    fs::write(folder.join("cluster.txt"), format!("{cluster}consumer c topics=orders group=g\nwait 6s\npoll c off\n")).unwrap();
    fs::create_dir(folder.join("own")).unwrap();
    let fault = "on Produce $topic disk 1 latency=1ms\non OffsetFetch g from=monitor error NOT_COORDINATOR\n";
    fs::write(folder.join("own/refuse.txt"), fault).unwrap();
    let options = format!("explore,cluster.txt,--client,app,--catalogue,own{}", without_all_but(""));
    let script = "sh write app; sh write monitor; sleep 2; echo >> runs; [ $(wc -l < runs) != 3 ]";
    let (_, said) = run(&folder, &options, script);
    assert!(said.contains("Unclear (the fault harmed the test's own clients): refuse"), "{said}");
    // That is no excuse if another group is behind too.
    let groups = "consumer c topics=orders group=g\nconsumer d topics=orders group=h\nwait 6s\npoll c off\npoll d off\n";
    fs::write(folder.join("cluster.txt"), format!("{cluster}{groups}")).unwrap();
    fs::remove_file(folder.join("runs")).unwrap();
    let (_, said) = run(&folder, &options, script);
    assert!(said.contains("refuse") && !said.contains("the test's own clients"), "{said}");
}

#[test]
fn a_run_that_loses_a_record_without_an_ack_has_not_passed() {
    // Why: with acks=0 and a test that checks nothing, the summary said that a lost write had done no harm.
    let script = r#"bash -c 'exec 3<>/dev/tcp/${BOOTSTRAP_SERVERS/:/\/}; printf "$(<careless.request)" >&3; sleep 1'"#;
    let (code, said) = run(&folder("acks-0"), "explore,cluster.txt,--jobs,4,--faults,1", script);
    assert!(code == Some(2) && said.lines().any(|line| line.contains("Not tested") && line.contains("lost-write")), "{said}");
}

#[test]
fn a_test_that_also_fails_without_a_fault_is_no_finding() {
    // Why: this one fails from its third run on, whatever happens. That was blamed on the fault, with "5 of 5 runs" and a fix.
    let options = format!("explore,cluster.txt{}", without_all_but("lost-ack"));
    let (code, said) = run(&folder("control"), &options, "sh write app; echo >> runs; [ $(wc -l < runs) -lt 3 ]");
    assert!(code == Some(2) && said.contains("Not tested (the test also fails without a fault): lost-ack"), "{said}");
}

#[test]
fn a_fault_with_a_refused_step_has_not_passed() {
    // Why: `serve` fails such a run, but it counted as passed here. There is no broker 7.
    let folder = folder("refused-step");
    fs::create_dir(folder.join("own")).unwrap();
    fs::write(folder.join("own/mine.txt"), "on Produce $topic delay response 10ms\non Produce $topic kill 7\n").unwrap();
    let (code, said) = run(&folder, &format!("explore,cluster.txt,--catalogue,own{}", without_all_but("")), "sh write app");
    assert!(code == Some(2) && said.contains("Never struck: mine"), "{said}");
}

#[test]
fn an_application_that_exits_with_success_after_an_error_is_told_so() {
    // Why: the finding named a bug that the application did not have, and did not say that it had been gone for the rest of the test.
    let folder = folder("silent-exit");
    fs::create_dir(folder.join("own")).unwrap();
    fs::write(folder.join("own/lost.txt"), "# An ack is lost.\non Produce $topic from=$client nth=$nth lose response\n").unwrap();
    let app = "sh -c 'sh write app && touch $TMPDIR/done; exit 0'";
    let test = "for i in $(seq 30); do [ -e $TMPDIR/done ] && exit 0; sleep 0.1; done; exit 1";
    let options = format!("explore,cluster.txt,--catalogue,own,--jobs,4,--faults,1,--app,{app}{}", without_all_but("lost"));
    let (_, said) = run(&folder, &options, test);
    assert!(said.contains("exits with code 0 after an error"), "{said}");
}

#[test]
fn a_producer_that_is_fenced_after_its_last_request_has_not_passed() {
    // Why: an application that ignored PRODUCER_FENCED passed `producer-fenced`, because it had finished before its rival started.
    let folder = folder("late-rival");
    fs::write(folder.join("cluster.txt"), "cluster brokers=1 transaction.state.log.replication.factor=1 transaction.state.log.min.isr=1\ntopic orders\nproducer first transactional.id=t\nwait 5s\n").unwrap();
    fs::create_dir(folder.join("own")).unwrap();
    fs::write(folder.join("own/rival.txt"), "# A rival.\non Produce $topic from=$client nth=$nth producer rival transactional.id=t\n")
        .unwrap();
    assert_never_struck(&folder, "rival", "No request of the application failed after it was fenced.");
}

#[test]
fn partitions_that_nobody_writes_to_have_not_passed() {
    // Why: a consumer with `latest` passed `partitions-added`, although it had had no record to skip.
    let folder = folder("idle-partitions");
    fs::create_dir(folder.join("own")).unwrap();
    fs::write(folder.join("own/grows.txt"), "# More partitions.\non Produce $topic from=$client nth=$nth partitions $topic 3\n").unwrap();
    assert_never_struck(&folder, "grows", "No record was written to a new partition.");
}

#[test]
fn a_client_of_the_application_is_not_spared_in_silence() {
    // Why: its producer had the default client id, so all faults of writes were "not applicable", and the exit code was 0.
    let folder = folder("spared-producer");
    let app = "sh -c 'sh write app; sh write seed seed seed seed; touch $TMPDIR/done; sleep 60'";
    let test = "for i in $(seq 100); do [ -e $TMPDIR/done ] && exit 0; sleep 0.1; done; exit 1";
    let options = format!("explore,cluster.txt,--client,app,--faults,1,--app,{app}{}", without_all_but("late-ack"));
    let (code, said) = run(&folder, &options, test);
    assert!(code == Some(2) && said.contains("add that to --client): the client seed"), "{said}");
}

#[test]
fn a_crash_fails_the_run_where_the_process_cannot_be_found() {
    // Why: on macOS and Windows, `kill` only closed the connections, and the run passed. Without the table of sockets, Linux is like them.
    let folder = folder("no-owners");
    fs::write(folder.join("faults.txt"), "cluster brokers=1\ntopic orders replicas=1\non Produce from=app after 50ms kill app").unwrap();
    let hide = "mount -t tmpfs none /proc/$$/net";
    let in_namespace = |script: &str| Command::new("unshare").args(["-rm", "sh", "-c", script, PROGRAM]).current_dir(&folder).output();
    if !in_namespace(hide).is_ok_and(|output| output.status.success()) {
        return eprintln!("This machine allows no user namespace, so nothing was tested.");
    }
    let output = in_namespace(&format!("{hide}; exec $0 serve faults.txt -- sh -c 'sh write app; sleep 1'")).unwrap();
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.code() == Some(1) && said.starts_with("The process of app could not be ended"), "{said}");
}

//! Tests parsing, running and printing scenario files. Printing updates the command output and leaves the rest of the file unchanged.

use kafka_lab::kafka::record::is_internal;
use kafka_lab::lab::draft::{ClusterDraft, DraftTopic};
use kafka_lab::lab::player::Player;
use kafka_lab::lab::runner::run_with_budget;
use kafka_lab::language::command::{Command, When};
use kafka_lab::language::limits::Limit;
use kafka_lab::scenario::error::ScenarioError;
use kafka_lab::scenario::script::{Script, answer_matches, for_appending};

fn lines(text: &[&str]) -> Vec<String> {
    text.iter().map(|line| (*line).to_owned()).collect()
}

// In recorded output, a `*` stands for text that varies between runs of a real cluster.
#[test]
fn a_star_matches_any_text_within_a_line() {
    let matches = |expected: &str, actual: &str| answer_matches(&lines(&[expected]), &lines(&[actual]));
    assert!(matches("t-0@*", "t-0@17"));
    assert!(matches("t-0 leader=* isr=1,* hw", "t-0 leader=1 isr=1,2 hw"));
    assert!(matches("*", ""));
    assert!(matches("a*b*c", "abbcc"));
    assert!(!matches("a*a", "a"));
    assert!(!matches("t-0@1", "t-0@17"));
    assert!(!matches("t-0@*x", "t-0@17"));
    assert!(!answer_matches(&lines(&["*"]), &lines(&["a", "b"])));
}

// `cargo xtask record` and `kafka-playground run` print new command output; everything else must stay as written.
#[test]
fn prints_new_answers_into_the_same_layout() {
    let text = "# Why.\ncluster brokers=1\n\ntopic t  partitions=1 # one\ndescribe brokers\n----\n1 fenced\n\nwait 1s";
    let script = Script::parse(text).expect("reads");
    assert_eq!(script.steps.len(), 4);
    assert_eq!(script.steps[0].comment.as_deref(), Some("Why."));
    assert_eq!(script.steps[2].expected, Some(lines(&["1 fenced"])));
    assert_eq!(script.steps[3].line_no, 9);
    assert_eq!(script.print(&script.expected_answers()), text);
    let answers = [vec![], lines(&["TIMED_OUT"]), lines(&["1 active"]), vec![]];
    assert_eq!(
        script.print(&answers),
        "# Why.\ncluster brokers=1\n\ntopic t  partitions=1 # one\n----\nTIMED_OUT\n\ndescribe brokers\n----\n1 active\n\nwait 1s"
    );
}

// An explicitly empty expected output is checked too, so printing must keep it.
#[test]
fn an_empty_answer_is_kept() {
    let text = "heal\n----\n\nwait 1s\n";
    let script = Script::parse(text).expect("reads");
    assert_eq!(script.steps[0].expected, Some(vec![]));
    assert_eq!(script.print(&script.expected_answers()), text);
}

// A misplaced separator must be an error, and must not turn the next command into expected output.
#[test]
fn a_parse_error_names_its_line() {
    let error = Script::parse("cluster brokers=1\nproducre p1\n").expect_err("a typo");
    assert!(error.line == 2 && error.to_string().ends_with("Did you mean \"producer\"?"), "{error}");
    let ScenarioError { line, .. } = Script::parse("----\n1 active\n").expect_err("an answer to nothing");
    assert_eq!(line, 1);
}

// Saved runs and shared URLs use this syntax, in which `@` gives the time of a command.
#[test]
fn a_command_may_have_an_instant() {
    let text = "cluster brokers=1\n@9.427123+2 kill 1\n@9.5\n# later\nstart 1\n@12 # the end\n";
    let script = Script::parse(text).expect("reads");
    let when = |when: Option<When>| when.map(|when| when.to_string()).unwrap_or_default();
    let whens: Vec<String> = script.steps.iter().map(|step| when(step.when)).collect();
    assert_eq!((whens, when(script.end).as_str()), (lines(&["", "@9.427123+2", "@9.5"]), "@12"));
    assert_eq!(script.print(&script.expected_answers()), text);
    for (text, line, message) in [
        ("@9. kill 1", 1, "column 1: Found \"@9.\", expected a time, such as \"@9.5\" or \"@9.427123+2\"."),
        ("@9.1234567", 1, "column 1: Found \"@9.1234567\", expected a time, such as \"@9.5\" or \"@9.427123+2\"."),
        ("@9\n heal\n @8.5 heal", 3, "column 2: Found \"@8.5\", expected a time no earlier than \"@9\"."),
        ("@9 kil 1", 1, "column 4: Found \"kil\", expected a command. Did you mean \"kill\"?"),
    ] {
        let ScenarioError { line: at, cause: error } = Script::parse(text).expect_err(text);
        assert_eq!((at, error.to_string().as_str()), (line, message));
    }
}

// The page runs scenarios on its only thread, so an endless scenario would hang the tab.
#[test]
fn a_run_without_an_end_is_stopped() {
    let outcome = run_with_budget(10_000, "cluster brokers=1\nwait 1s\nwait 999999999s\n");
    assert_eq!(outcome.answers.len(), 2);
    let ScenarioError { line, cause: why } = outcome.stopped.expect("an end");
    assert_eq!((line, why.to_string().as_str()), (3, "It did not finish within 10000 simulation steps."));
}

#[test]
fn every_form_for_a_new_cluster_makes_a_scenario_that_runs() {
    // Why: every input to the "new cluster" form must give a valid cluster. The user can't know which numbers are compatible, and has no
    // scenario text to correct.
    let topic = |name: &str| DraftTopic { name: name.into(), partitions: 3, replication: 5 };
    let drafts = [
        ClusterDraft::default(),
        ClusterDraft {
            brokers: 1,
            racks: 9,
            controllers: 0,
            is_combined: true,
            topics: vec![topic("orders"), topic("")],
            producers: 3,
            consumers: 1,
        },
        ClusterDraft { brokers: 2, is_combined: true, ..ClusterDraft::default() },
        ClusterDraft { topics: Vec::new(), ..ClusterDraft::default() },
    ];
    for draft in drafts {
        let scenario = draft.scenario();
        let player = Player::open(&scenario).unwrap_or_else(|error| panic!("{error}\n{scenario}"));
        let topics = player.lab.world().metadata().map_or(0, |image| image.topics.keys().filter(|name| !is_internal(name)).count());
        assert_eq!(topics, draft.topics.iter().filter(|topic| !topic.name.is_empty()).count(), "{scenario}");
    }
}

#[test]
fn a_cluster_command_replaces_the_current_cluster() {
    // Why: the console, scripts and pasted text all go through `Player::line`, and must behave the same.
    let mut player = Player::open("cluster brokers=3\ntopic orders partitions=1\n").expect("a scenario");
    player.execute_line("# two brokers\ncluster brokers=2\ntopic small partitions=1\n").expect("a cluster");
    assert_eq!(player.lab.world().brokers.len(), 2);
    player.execute_line("kill 2").expect("a command");
    assert!(player.execute_line("cluster brokers=many").is_err() && player.lab.world().brokers.len() == 2);
}

/// The canonical lines of a scenario's commands.
fn commands(text: &str) -> Vec<String> {
    Script::parse(text).expect(text).steps.iter().map(|step| step.command.to_string()).collect()
}

// Why: a command below an answer was taken for a line of that answer, so a run skipped its fault and kept its promise.
#[test]
fn a_command_directly_below_an_answer_is_an_error() {
    for below in ["lose-disk 1", "promise read-within 30", "on Produce t kil 1", "@9 kill 1", "# why\nkill 1", "wiat 1s\n----"] {
        let error = Script::parse(&format!("produce p t value=a\n----\nt-0@0\n{below}\n")).expect_err(below);
        assert!(error.line == 3 + below.lines().count() && error.to_string().contains("expected an empty line"), "{error}");
    }
    // This answer lists a member and its partition.
    assert_eq!(commands("consumer read topics=t group=g\ndescribe group g\n----\nread t-0\n").len(), 2);
    let error = Script::parse("describe brokers\n\n----\n1 active\n").expect_err("a separator without its command");
    assert!(error.to_string().contains("a command directly above it"), "{error}");
}

// Why: earlier releases printed a value that begins with a quote as a bare word. The quotes of a key decide its partition.
#[test]
fn a_saved_run_keeps_the_single_quotes_of_its_values() {
    let line = "produce p t key='a' value=“b";
    let printed = r#"produce p t key="'a'" value="“b""#;
    assert_eq!(commands(&format!("{line}\n@9.5\n")), [printed]);
    assert_eq!(commands(printed), [printed]);
    // A run with a release has no bare quotes of its own, so those that a person adds are quotes.
    assert_eq!(commands("#! format=1 release=0.1.0\nproduce p t key='a'\n@9.5\n"), ["produce p t key=a"]);
    // A stored world holds its waiting commands as text.
    assert_eq!(Command::try_from(line.to_owned()), Ok(Command::parse(printed).expect("a command")));
    // A search appends to a scenario, which must not change the meaning of the lines above.
    assert_eq!(commands(&(for_appending(&format!("{line}\n@9.5")) + "wait 1s")), [printed, "wait 1s"]);
    assert_eq!(commands(&(for_appending("produce p t key='a'") + "@9.5")), ["produce p t key=a"]);
}

// Why: pasted text and the JavaScript API do not go through the decoder of files.
#[test]
fn text_from_windows_needs_no_decoding() {
    assert_eq!(commands("\u{feff}kill 1\r\u{feff}heal\r\n"), ["kill 1", "heal"]);
    let mut player = Player::open("cluster brokers=1").expect("a scenario");
    player.execute_line("\u{feff}cluster brokers=2\r\ntopic t\r\n").expect("a scenario");
    assert_eq!(player.lab.world().brokers.len(), 2);
}

// Why: these errors described what was typed as what was expected.
#[test]
fn an_error_says_what_is_wrong_with_a_plausible_line() {
    for (line, cause) in [
        ("wait 1min", "in us, ms, s, m or h"),
        ("wait 1,5s", r#""1.5s""#),
        ("wait 0.5us", "a duration"),
        ("wait 1.2.3s", "a duration"),
        ("rate p t 100000/s", "1 to 10000 records"),
        ("produce p t value=two words", "quotes around a value with spaces"),
        ("produce p t value='open", "a closing quote"),
    ] {
        let error = Command::parse(line).expect_err(line).to_string();
        assert!(error.contains(cause), "{line}: {error}");
    }
}

// Why: each of these once used gigabytes of memory, or was refused without naming its limit.
#[test]
fn a_scenario_beyond_a_limit_is_refused_with_that_limit() {
    let value = "x".repeat(900_000);
    for (limit, lines) in [
        (Limit::Commands, "heal\n".repeat(1_000_000)),
        (Limit::Words, "a ".repeat(1_001)),
        (Limit::Nesting, "after 1s ".repeat(9) + "heal"),
        (Limit::CommandMegabytes, format!("send p t value={value} count=10000")),
        (Limit::ScenarioMegabytes, format!("pause p\nrate p t 1000/s value={value}\nwait 1m")),
        (Limit::DeferredRecords, "kill p\n".to_owned() + &"after 1ms send p t count=10000\n".repeat(21) + "wait 1s"),
    ] {
        let outcome = run_with_budget(1_000_000, &format!("cluster brokers=1\ntopic t\nproducer p\n{lines}\n"));
        let error = outcome.stopped.expect("an error").to_string();
        assert!(error.contains(&limit.to_string()), "{limit}: {error}");
        let digits = limit.max().to_string();
        assert!(include_str!("../../../docs/reference/limits.md").replace(',', "").contains(&format!("| {digits} ")), "{limit}");
    }
}

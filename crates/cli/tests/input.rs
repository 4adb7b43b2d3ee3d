//! Tests that files give the same result however an editor or a shell has saved them, and that an error names its file and cause.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::path::Path;
use std::process::Command;

const SCENARIO: &str =
    "# 주문\ncluster brokers=1\ntopic t\nproducer p\nproduce p t key=사과 value=a\n----\nt-0@0\n\nlose-disk 1\nwait 30s\n";

fn utf16(text: &str, to_bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    format!("\u{feff}{text}").encode_utf16().flat_map(to_bytes).collect()
}

/// The ways in which a text gets saved.
fn saved_forms(text: &str) -> Vec<(&'static str, Vec<u8>)> {
    vec![
        ("a byte order mark", format!("\u{feff}{text}").into()),
        ("PowerShell", utf16(&text.replace('\n', "\r\n"), u16::to_le_bytes)),
        ("big-endian UTF-16", utf16(text, u16::to_be_bytes)),
        ("carriage returns", text.replace('\n', "\r").into()),
        ("non-breaking spaces", text.replace("Offset: ", "Offset:\u{a0}").replace("lose-disk ", "lose-disk\u{a0}").into()),
        ("trailing spaces", text.replace('\n', " \t\n").into()),
    ]
}

/// Writes files into a new folder and runs the program there. Returns the exit code, standard output and standard error.
fn run(arguments: &str, files: &[(&str, &[u8])]) -> (Option<i32>, String, String) {
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    for (name, bytes) in files {
        fs::write(folder.path().join(name), bytes).unwrap();
    }
    let output = Command::new(env!("CARGO_BIN_EXE_kafka-playground")).args(arguments.split(' ')).current_dir(&folder).output().unwrap();
    (output.status.code(), String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
}

fn repository_file(path: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)).unwrap()
}

/// The three files of the first bundled question.
fn question() -> [String; 3] {
    let index = kafka_playground::question::index::parse_index(&repository_file("www/questions/index.txt")).unwrap();
    kafka_playground::question::FILE_NAMES.map(|file| repository_file(&format!("www/questions/{}/{file}", index[0].entries[0].folder)))
}

#[test]
fn every_kind_of_file_gives_the_result_of_its_clean_form() {
    // Why: files from Windows were refused without the cause, or read as if they were empty.
    let link = run("link f.txt", &[("f.txt", SCENARIO.as_bytes())]).1;
    let [scenario, english, korean] = question();
    let lesson = format!("=== scenario.txt\n{scenario}\n=== en.txt\n{english}\n=== ko.txt\n{korean}");
    let dump = repository_file("tests/kafka/incidents/lost-orders/dump.txt");
    for (arguments, name, text, code) in [
        ("run --check f.txt", "f.txt", SCENARIO, 0),
        ("lost f.txt", "f.txt", SCENARIO, 1),
        ("lost f.txt", "f.txt", &link, 1),
        ("question check f.txt", "f.txt", &lesson, 0),
        ("question check .", "scenario.txt", &scenario, 0),
        ("question check .", "en.txt", &english, 0),
        ("incident f.txt", "f.txt", &dump, 0),
        ("explore --list --catalogue .", "own.txt", "# Kills a broker.\nafter 1s kill 1\n", 0),
    ] {
        let question = [("scenario.txt", scenario.as_bytes()), ("en.txt", english.as_bytes())];
        let others = if arguments == "question check ." { &question[..] } else { &[] };
        let result = |bytes: &[u8]| {
            let (code, out, error) = run(arguments, &[others, &[(name, bytes)]].concat());
            (code, Vec::from_iter(out.lines().map(str::trim_end)).join("\n"), error)
        };
        let clean = result(text.as_bytes());
        assert_eq!(clean.0, Some(code), "{arguments}: {clean:?}");
        for (form, bytes) in saved_forms(text) {
            assert_eq!(result(&bytes), clean, "{arguments} with {form}");
        }
    }
}

#[test]
fn a_file_that_is_not_text_is_named_with_the_cause() {
    // Why: a question's Korean text in CP949 was left out silently.
    let [scenario, english, _] = question();
    let cp949 = b"# comment\ntitle: \xc1\xd6\xb9\xae\n";
    let files = [("scenario.txt", scenario.as_bytes()), ("en.txt", english.as_bytes()), ("ko.txt", cp949)];
    for arguments in ["question check .", "question join .", "run ko.txt", "report ko.txt", "search ko.txt", "search merge ko.txt"] {
        let (code, out, error) = run(arguments, &files);
        assert!(code == Some(2) && (out + &error).contains("ko.txt:2: This is not UTF-8"), "{arguments}: {error}");
    }
    let (code, _, error) = run("run f.txt", &[("f.txt", &utf16("cluster brokers=1\n", u16::to_le_bytes)[2..])]);
    assert!(code == Some(2) && error.contains("f.txt:1: This is not UTF-8"), "{error}");
    let (code, _, error) = run("incident dump.gz", &[("dump.gz", b"\x1f\x8b\x08\0\0\0\0\0\0\x03\xed\xbd")]);
    assert!(code == Some(2) && error.contains("unpack a compressed file"), "{error}");
}

#[test]
fn a_damaged_link_in_a_file_is_an_error() {
    // Why: it was read as a comment, so that "every answer matches".
    let link = run("link f.txt", &[("f.txt", SCENARIO.as_bytes())]).1;
    let (code, _, error) = run("run --check f.txt", &[("f.txt", &link.as_bytes()[..link.len() - 10])]);
    assert!(code == Some(2) && error.contains("f.txt: The link cannot be opened. It is cut off"), "{error}");
}

#[test]
fn a_refused_setting_is_named_at_its_line() {
    // Why: the only error was that the next line names an unknown client.
    for (lines, cause) in [
        ("producer p acks=ALL\nproduce p t value=a", "acks=ALL, expected one of"),
        ("consumer c topics=t fetch.max.wait.ms=5s", "a whole number of milliseconds"),
        ("topic t cleanup.policy=never", "cleanup.policy=never, expected one of"),
        ("topic t partitions=10001", "from 1 to 10000"),
    ] {
        let scenario = format!("cluster brokers=1\n{lines}\n");
        let (_, _, error) = run("run f.txt", &[("f.txt", scenario.as_bytes())]);
        assert!(error.starts_with("f.txt:2: ") && error.replace('"', "").contains(cause) && error.lines().count() == 1, "{error}");
        let (code, out, error) = run("report f.txt", &[("f.txt", scenario.as_bytes())]);
        assert!(code != Some(0) && format!("{out}{error}").replace('"', "").contains(cause), "{out}{error}");
    }
}

#[test]
#[cfg(target_os = "linux")]
fn an_error_that_cannot_be_printed_keeps_its_exit_code() {
    // Why: a full disk under standard error caused a panic.
    let full = fs::OpenOptions::new().write(true).open("/dev/full").unwrap();
    let status = Command::new(env!("CARGO_BIN_EXE_kafka-playground")).args(["run", "no-such-file"]).stderr(full).status().unwrap();
    assert_eq!(status.code(), Some(2));
}

#[test]
fn an_empty_scenario_is_an_error() {
    // Why: a file that an editor had emptied passed `run --check`.
    assert_eq!(run("run --check empty.txt", &[("empty.txt", b"# nothing\n")]).0, Some(2));
}

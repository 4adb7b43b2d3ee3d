//! Tests the format of the lab's browser storage, with what earlier commits wrote. Never edit the files in `tests/stored`.

use kafka_playground::kafka::record::is_internal;
use kafka_playground::lab::player::Player;
use kafka_playground::saved::{self, QuestionProgress, QuestionStatus, ReadError, SavedRun};
use kafka_playground::sim::{EPOCH, SECOND};
use kafka_playground::text::Lang;
use kafka_playground::world::World;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The keys and values of a browser's local storage.
type Storage = BTreeMap<String, String>;

/// What each commit stored, and what that commit shows for it.
fn fixtures() -> [(Storage, Value); 2] {
    ["05a76af", "7aed534e"].map(|commit| {
        let read =
            |file: &str| std::fs::read_to_string(format!("{}/tests/stored/{commit}/{file}", env!("CARGO_MANIFEST_DIR"))).expect("a file");
        let storage = serde_json::from_str(&read("browser-storage.json")).expect("keys and values");
        (storage, serde_json::from_str(&read("browser-expected.json")).expect("JSON"))
    })
}

fn runs(storage: &Storage) -> impl Iterator<Item = SavedRun> {
    storage.iter().filter_map(|(key, text)| Some(SavedRun::read(SavedRun::id_in(key)?, text).expect("a readable run")))
}

fn progress(storage: &Storage) -> QuestionProgress {
    let mut progress = QuestionProgress::default();
    storage.iter().for_each(|(key, text)| progress.merge(key, text));
    progress
}

/// Each partition's leader, and the end offset of each of its logs on a broker that is up.
fn leaders_and_logs(world: &World) -> Value {
    let topics = world.metadata().into_iter().flat_map(|image| &image.topics).filter(|(name, _)| !is_internal(name));
    let leaders: BTreeMap<String, i32> = topics
        .flat_map(|(name, topic)| {
            topic.partitions.iter().enumerate().map(move |(number, state)| (format!("{name}-{number}"), state.leader))
        })
        .collect();
    let logs: BTreeMap<String, i64> = (world.brokers.iter())
        .flat_map(|(id, broker)| broker.replicas.iter().map(move |(partition, replica)| (id, partition, replica)))
        .filter(|(_, partition, _)| !is_internal(&partition.topic))
        .map(|(id, partition, replica)| (format!("{partition} on {id}"), replica.log.end_offset()))
        .collect();
    json!({"leaders": leaders, "logs": logs})
}

#[test]
fn runs_of_earlier_releases_open_with_the_same_leaders_and_logs() {
    // An upgrade of the site must not cost users the runs that they have saved.
    for (storage, expected) in fixtures() {
        assert_eq!(Some(runs(&storage).count()), expected["runs"].as_object().map(|runs| runs.len()));
        for run in runs(&storage) {
            let (key, mut lab) = (SavedRun::key(run.id), run.open().expect("a run that opens").lab);
            let expected = &expected["runs"][&key];
            assert_eq!(run.title(Lang::En, run.first.as_ref()).text(), expected["title"], "{key}");
            assert_eq!((lab.now(), lab.end_at()), (run.playhead, run.end), "{key}");
            lab.seek(lab.end_at());
            assert_eq!(json!(lab.now() - EPOCH), expected["end"], "{key}");
            assert_eq!(leaders_and_logs(lab.world()), expected["cluster"], "{key}");
        }
    }
}

#[test]
fn a_run_is_saved_again_with_all_its_fields_and_the_release() {
    // Renaming an old run writes it in today's format. A later release must find everything, and know who wrote it.
    for (storage, _) in fixtures() {
        for run in runs(&storage) {
            let text = saved::encode(&run);
            assert_eq!(SavedRun::read(run.id, &text).as_ref(), Ok(&run));
            let [old, new] = [&storage[&SavedRun::key(run.id)], &text].map(|text| serde_json::from_str::<Value>(text).expect("JSON"));
            for (field, value) in old.as_object().expect("an object") {
                assert!(new[field] == *value || value.is_number() && new[field].as_f64() == value.as_f64(), "{field} in {text}");
            }
            assert_eq!((&new["format"], &new["release"]), (&json!(1), &json!(env!("CARGO_PKG_VERSION"))));
        }
    }
    assert_eq!(saved::settings_format(), format!(r#"{{"format":1,"release":"{}"}}"#, env!("CARGO_PKG_VERSION")));
}

#[test]
fn a_run_that_played_for_too_long_is_saved_up_to_its_last_command() {
    // A tab that plays for hours passes the step budget for opening a run. Saving all that time would make the user's commands unreachable.
    let lab = Player::open("cluster brokers=3\n@5 kill 2\n@60\n").expect("a scenario").lab;
    let steps = lab.world().step;
    assert_eq!(SavedRun::playhead_and_end(&lab, steps), (EPOCH + 60 * SECOND, EPOCH + 60 * SECOND));
    assert_eq!(SavedRun::playhead_and_end(&lab, steps - 1), (EPOCH + 5 * SECOND, EPOCH + 5 * SECOND));
}

#[test]
fn progress_of_earlier_releases_is_kept_and_continued() {
    // Students work through the questions over weeks, during which the site is updated.
    for (mut storage, expected) in fixtures() {
        let mut old = progress(&storage);
        let statuses = expected["questions"].as_object().expect("the statuses");
        for (folder, status) in statuses {
            assert_eq!(json!(old.status(folder)), *status, "{folder}");
        }
        let answered = statuses.values().filter(|status| *status == "Answered").count();
        assert_eq!((old.answered_count(), json!(old.total)), (answered, expected["question_count"].clone()));

        let entry = old.set_status("quorum", QuestionStatus::Answered, |key| storage.get(key).cloned());
        storage.extend(entry);
        assert_eq!((progress(&storage), old.answered_count()), (old, answered + 1));
    }
}

#[test]
fn a_tab_with_old_progress_erases_nothing() {
    // A second tab used to save its own old copy of the progress when it opened the list of questions.
    let mut storage = Storage::new();
    let (mut first, mut second) = (progress(&storage), progress(&storage));
    for folder in ["acks", "order"] {
        let entry = first.set_status(folder, QuestionStatus::Answered, |key| storage.get(key).cloned());
        storage.extend(entry);
    }
    let (key, text) = second.set_questions(vec!["acks".into(), "order".into(), "hole".into()]);
    storage.insert(key.into(), text);
    for folder in ["acks", "hole"] {
        let entry = second.set_status(folder, QuestionStatus::Paused, |key| storage.get(key).cloned());
        storage.extend(entry);
    }
    let reloaded = progress(&storage);
    assert_eq!((reloaded.answered_count(), reloaded.total, reloaded.status("hole")), (2, 3, Some(QuestionStatus::Paused)));
    let newer = r#"{"format":2,"release":"9.0.0","status":{"score":3}}"#;
    assert_eq!(second.set_status("order", QuestionStatus::Answered, |_| Some(newer.to_owned())), None);
}

#[test]
fn an_unreadable_run_has_a_cause_and_can_be_exported_whole() {
    // Such a run used to vanish from the list.
    let run = SavedRun { name: Some("Mine".into()), scenario: "cluster brokers=3\nkil 1\n".into(), end: EPOCH, ..SavedRun::default() };
    let text = saved::encode(&run);
    let unreadable = SavedRun::read(7, &text).expect_err("a line that can't be parsed");
    assert!(unreadable.describe(Lang::En).text().contains("Line 2"));
    assert_eq!((unreadable.file_name(), &*unreadable.content), ("Mine.txt".to_owned(), "cluster brokers=3\nkil 1\n@0\n"));

    let newer = r#"{"format":2,"release":"9.0.0","name":"Mine","commands":[]}"#;
    let unreadable = SavedRun::read(7, newer).expect_err("a later format");
    assert_eq!((unreadable.file_name(), &*unreadable.content), ("Mine.json".to_owned(), newer));
    assert!([Lang::En, Lang::Ko].iter().all(|lang| unreadable.describe(*lang).text().contains("9.0.0")));

    for cut in (0..text.len()).map(|length| &text[..length]) {
        let unreadable = SavedRun::read(7, cut).expect_err("a text that is cut short");
        assert!(matches!(unreadable.cause, ReadError::Damaged(_)) && *unreadable.content == *cut, "{unreadable:?}");
    }
}

//! Tests the story generator with the example of the guide for teachers.

use kafka_playground::story::StoryError;
use kafka_playground::story::article::Article;
use kafka_playground::text::Lang;
use std::path::Path;
use std::process::Command;

/// Extracts the example files from the guide for teachers, as pairs of name and contents.
fn example() -> Vec<(String, String)> {
    let guide = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/guides/stories.md")).expect("the guide");
    let files = guide.split("\n### `").skip(1).filter_map(|part| {
        let (name, rest) = part.split_once('`')?;
        Some((name.to_owned(), rest.split("````\n").nth(1)?.to_owned()))
    });
    files.collect()
}

/// Parses the example with one replacement in one of its files.
fn parse_example_with(name: &str, from: &str, to: &str) -> Result<Article, StoryError> {
    let read = |wanted: &str| {
        let (_, text) = example().into_iter().find(|(name, _)| name == wanted)?;
        assert!(wanted != name || text.contains(from), "{name} has no {from:?}");
        Some(if wanted == name { text.replacen(from, to, 1) } else { text })
    };
    Article::parse(Lang::En, &read("en.md").expect("the example's text"), &read)
}

#[test]
fn a_mistake_is_named_with_its_file_and_line() {
    // Error messages are the only help that a teacher gets when writing a story.
    let mistakes = [
        ("en.md", "title:", "titel:", "en.md:2: found `titel:"),
        ("en.md", "figure spare", "figure spar", "en.md:9: found no file `spar.txt`"),
        ("en.md", "send: Send\n", "", "en.md:9: found no `send`"),
        (
            "en.md",
            "elected:",
            "elekted:",
            "en.md:16: found `elekted`, expected a key that the figure uses, or a moment; the nearest is `elected`",
        ),
        ("en.md", "Broker {broker} is off", "Broker {key} is off", "en.md:15: found `{key}`, expected one of `{broker}`"),
        ("en.md", "**{key}** is stored", "**{key} is stored", "en.md:13: found `**`"),
        ("en.md", "# Two copies", "Two copies", "en.md:7: found no headline"),
        ("spare.txt", "brokers=2", "brokers=two", "spare.txt:1: "),
        ("spare.txt", "replicas=1,2", "replicas=1,2/1,2/1,2/1,2/1,2", "spare.txt:1: found 5 partitions, expected 1 to 4"),
        ("spare.txt", "draw keys", "draw kees", "spare.txt:7: found `draw kees controller`, expected some of `keys`"),
        ("spare.txt", "send p1 orders", "send p2 orders", "spare.txt:9: "),
        ("spare.txt", "send p1 orders", "sned p1 orders", "spare.txt:9: "),
        ("spare.txt", "  send p1", "send p1", "spare.txt:8: found nothing that `send` does"),
        ("spare.txt", "switch 1 2", "switch 1 7", "spare.txt:10: found a switch that does not work"),
        ("spare.txt", "off-1", "off-3", "spare.txt:12: found `off-3`"),
        ("spare.txt", "leader=2", "leader=1", "spare.txt:12: found the answer\norders-0 leader=2"),
    ];
    for (file, from, to, expected) in mistakes {
        let found = parse_example_with(file, from, to).err().map(|error| error.to_string()).unwrap_or_default();
        assert!(found.starts_with(expected), "with {to:?} in {file}: {found:?}");
    }
}

#[test]
fn a_teachers_story_becomes_pages_and_a_mistake_fails_the_build() {
    // Teachers start from the guide's example, so it must build as it is.
    let place = Path::new(env!("CARGO_TARGET_TMPDIR")).join("story");
    let (story, site) = (place.join("stories/spare"), place.join("site"));
    _ = std::fs::remove_dir_all(&place);
    std::fs::create_dir_all(&story).expect("a folder");
    example().iter().for_each(|(name, text)| std::fs::write(story.join(name), text).expect("a file"));
    let build = || {
        let mut front = Command::new(env!("CARGO_BIN_EXE_front"));
        front.arg(place.join("stories")).arg(&site).env("SITE_URL", "https://example.org/kafka").output().expect("the program")
    };
    assert!(build().status.success());
    let page = std::fs::read_to_string(site.join("spare/index.html")).expect("the story's page");
    for expected in ["<title>Two copies", "href=\"../lab.html?lang=en#1.", "content=\"https://example.org/kafka/preview-en.png\"", "<svg"] {
        assert!(page.contains(expected), "{expected}");
    }
    assert!(site.join("spare/figures/spare.html").exists());

    std::fs::write(story.join("spare.txt"), "cluster brokers=2\nnonsense\n").expect("a file");
    let failed = build();
    assert!(!failed.status.success() && String::from_utf8_lossy(&failed.stderr).contains("stories/spare/spare.txt:2: "));
}

//! Tests stories: which inputs the build accepts and rejects, and how a figure opens in the lab.

use kafka_playground::lab::link;
use kafka_playground::story::article::Article;
use kafka_playground::story::{ControlPress, Playback, PlaybackControl};
use kafka_playground::text::Lang;
use std::path::{Path, PathBuf};

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("www/stories")
}

fn file(name: &str) -> Option<String> {
    std::fs::read_to_string(folder().join("kafka").join(name)).ok()
}

pub(crate) fn front_page(lang: Lang) -> Article {
    Article::parse(lang, &file(&format!("{}.md", lang.tag())).expect("the text"), &file).unwrap_or_else(|error| panic!("{error}"))
}

pub(crate) fn start_figure(article: &Article, name: &str) -> Playback {
    let worded = article.figures().find(|worded| worded.figure.name == name).expect("a figure of this name");
    Playback::new(worded.figure.clone(), worded.words.clone(), article.lang).expect("a figure that starts")
}

#[test]
fn both_languages_tell_the_same_story() {
    // A caption that is missing in one language would silently give its readers a different story.
    let outline = |lang| {
        let article = front_page(lang);
        let keys = |source: &str| source.lines().filter_map(|line| Some(line.split_once(':')?.0.to_owned())).collect::<Vec<_>>();
        let figures: Vec<_> = article.figures().map(|worded| (worded.figure.name.clone(), keys(&worded.source))).collect();
        (figures, article.chapters.iter().map(|chapter| chapter.blocks.len()).collect::<Vec<_>>())
    };
    assert_eq!(outline(Lang::En), outline(Lang::Ko));
    assert_eq!(outline(Lang::En).0.len(), 10);
}

#[test]
fn every_figure_opens_in_the_lab_as_it_is() {
    // "Open this in the lab" must show the same run at the same instant, even with messages in flight. The lab's run must not include the
    // figure's planned future steps.
    let article = front_page(Lang::En);
    for worded in article.figures() {
        let mut playback = start_figure(&article, &worded.figure.name);
        for frame in 0..400 {
            if frame % 100 == 10 {
                let step = if let Some(PlaybackControl::Step(step)) = playback.control() { step } else { 0 };
                playback.press(ControlPress::Action(step)).and_then(|()| playback.press(ControlPress::Answer(0))).expect("a press");
            }
            if frame % 50 == 15 {
                let opened = link::open(&playback.url_fragment("A figure")).expect("a link that opens");
                assert!(opened.mismatch.is_none() && !opened.player.playing && !opened.player.lab.is_in_past(), "{}", worded.figure.name);
                assert_eq!(opened.player.lab.world().state_hash(), playback.lab().world().state_hash(), "{}", worded.figure.name);
            }
            playback.advance(100_000);
        }
    }
}

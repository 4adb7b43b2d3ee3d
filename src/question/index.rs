//! The question index: all questions in order, with their titles and thumbnails. With the index, a question need not be loaded until it is
//! opened.
//!
//! Each line is either a section heading, `First steps | 첫걸음`, or a question in that section, `FOLDER | PICTURE | TITLE | TITLE IN KOREAN`.

use super::{Question, QuestionError, QuestionFiles, QuestionRun, SceneObject, lesson_from_link};
use crate::lab::Lab;
use crate::scene::memory::SceneHistory;
use crate::scene::read::{ViewOptions, build_cluster_view};
use crate::scene::view::{BrokerView, ConsumerView, DisplayedRole, PartitionView, ReplicaView};
use crate::text::{Lang, Word};
use std::fmt;

const FILE: &str = "index.txt";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexSection {
    title: [String; 2],
    pub entries: Vec<IndexEntry>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexEntry {
    /// The name of the question's folder.
    pub folder: String,
    /// A thumbnail of the cluster at the instant that decides the question. It has one row per broker and one cell per partition. For a
    /// question about a group, the rows are the group's members.
    pub thumbnail: Vec<Vec<ThumbnailCell>>,
    title: [String; 2],
}

/// A cell of a question's thumbnail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ThumbnailCell {
    Leader,
    /// A follower in the ISR.
    InSync,
    /// A follower outside of the ISR.
    OutOfSync,
    WasLeader,
    WasFollower,
    /// A partition that this member of the group reads.
    Read,
    Nothing,
}

const LETTERS: [(char, ThumbnailCell); 7] = [
    ('L', ThumbnailCell::Leader),
    ('F', ThumbnailCell::InSync),
    ('f', ThumbnailCell::OutOfSync),
    ('X', ThumbnailCell::WasLeader),
    ('x', ThumbnailCell::WasFollower),
    ('R', ThumbnailCell::Read),
    ('-', ThumbnailCell::Nothing),
];

impl IndexSection {
    /// Lists the questions of the lesson encoded in the URL `link`. Each entry is identified by that URL and the question's number.
    /// Thumbnails stay empty, because drawing them would require running every question.
    pub fn from_lesson_link(link: &str) -> Result<IndexSection, QuestionError> {
        let text = lesson_from_link(link).and_then(Result::ok).unwrap_or_default();
        let entry = |(number, texts): (usize, QuestionFiles)| {
            let title = titles(&Question::parse(&texts).map_err(QuestionError::without_file_name)?);
            Ok(IndexEntry { folder: format!("{link}/{number}"), thumbnail: Vec::new(), title })
        };
        let entries = (1..).zip(QuestionFiles::from_lesson(&text)?).map(entry).collect::<Result<_, _>>()?;
        Ok(IndexSection { title: [Lang::En, Lang::Ko].map(|lang| Word::Lesson.of(lang).to_owned()), entries })
    }

    pub fn title(&self, lang: Lang) -> &str {
        lang.select(&self.title)
    }
}

impl IndexEntry {
    /// Builds the entry for a question, taking the thumbnail from its run.
    pub fn new(folder: &str, question: &Question, run: &QuestionRun) -> IndexEntry {
        IndexEntry { folder: folder.to_owned(), thumbnail: picture(&run.lab, run.highlight_at(run.asked_at)), title: titles(question) }
    }

    pub fn title(&self, lang: Lang) -> &str {
        lang.select(&self.title)
    }
}

impl fmt::Display for IndexEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let letter = |cell: &ThumbnailCell| LETTERS.iter().find(|(_, known)| known == cell).map_or('-', |(letter, _)| *letter);
        let rows: Vec<String> = self.thumbnail.iter().map(|row| row.iter().map(letter).collect()).collect();
        write!(f, "{} | {} | {} | {}", self.folder, rows.join("/"), self.title[0], self.title[1])
    }
}

/// A question's title in English and Korean.
pub fn titles(question: &Question) -> [String; 2] {
    [Lang::En, Lang::Ko].map(|lang| question.wording(lang).get("title").unwrap_or_default().text())
}

/// Parses the index file.
pub fn parse_index(text: &str) -> Result<Vec<IndexSection>, QuestionError> {
    let mut sections: Vec<IndexSection> = Vec::new();
    for (line, text) in (1..).zip(text.lines()).filter(|(_, text)| !text.trim().is_empty()) {
        let wrong = |expected: &str| QuestionError { file: FILE, line, why: format!("found `{text}`, expected {expected}") };
        match (&text.split(" | ").collect::<Vec<_>>()[..], sections.last_mut()) {
            ([en, ko], _) => sections.push(IndexSection { title: [en, ko].map(|title| (*title).to_owned()), entries: Vec::new() }),
            ([folder, rows, en, ko], Some(section)) => {
                let cell = |letter: char| LETTERS.iter().find(|(known, _)| *known == letter).map(|(_, cell)| *cell);
                let picture: Option<Vec<Vec<ThumbnailCell>>> = rows.split('/').map(|row| row.chars().map(cell).collect()).collect();
                let picture = picture.ok_or_else(|| wrong("a picture of the letters `LFfXxR-`"))?;
                section.entries.push(IndexEntry {
                    folder: (*folder).to_owned(),
                    thumbnail: picture,
                    title: [en, ko].map(|title| (*title).to_owned()),
                });
            }
            _ => return Err(wrong("a section, `TITLE | 제목`, and below it `FOLDER | PICTURE | TITLE | 제목`")),
        }
    }
    Ok(sections)
}

/// Draws the thumbnail at the lab's playhead. It shows the members of a highlighted group, or the replicas of a highlighted partition. If
/// neither is highlighted, it shows all replicas.
fn picture(lab: &Lab, shown: Option<&SceneObject>) -> Vec<Vec<ThumbnailCell>> {
    let mut memory = SceneHistory::default();
    memory.catch_up(lab.facts());
    let view = build_cluster_view(lab.world(), &memory, &ViewOptions::default());
    let only = match shown {
        Some(SceneObject::Partition(only) | SceneObject::Record(only, _)) => Some(only),
        _ => None,
    };
    let partitions: Vec<&PartitionView> = view.partitions().filter(|p| only.is_none_or(|only| *only == p.partition)).collect();
    if let Some(group) = view.groups.iter().find(|group| matches!(shown, Some(SceneObject::Group(name)) if *name == group.name)) {
        let reads = |member: &ConsumerView, p: &PartitionView| member.up && member.positions.iter().any(|at| at.partition == p.partition);
        let cell = |read: bool| if read { ThumbnailCell::Read } else { ThumbnailCell::Nothing };
        return group.members.iter().map(|member| partitions.iter().map(|p| cell(reads(member, p))).collect()).collect();
    }
    let row =
        |broker: &BrokerView| partitions.iter().map(|p| p.replica_on(broker.id).map_or(ThumbnailCell::Nothing, |log| cell(log))).collect();
    view.brokers.iter().map(row).collect()
}

fn cell(replica: &ReplicaView) -> ThumbnailCell {
    match replica.role {
        DisplayedRole::Leader => ThumbnailCell::Leader,
        DisplayedRole::WasLeader => ThumbnailCell::WasLeader,
        DisplayedRole::WasFollower => ThumbnailCell::WasFollower,
        DisplayedRole::Follower | DisplayedRole::Unknown if replica.in_isr => ThumbnailCell::InSync,
        DisplayedRole::Follower | DisplayedRole::Unknown => ThumbnailCell::OutOfSync,
    }
}

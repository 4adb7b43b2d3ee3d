//! Estimates the width of text in the page's fonts. SVG neither wraps nor truncates text, so the layout must know widths before drawing.

use crate::kafka::record::TopicPartition;

/// A font style of the page. The user's fonts are unknown, so the estimates assume wide ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FontFace {
    Sans,
    Strong,
    Mono,
}

/// The estimated width of a text, in the same unit as the font `size`.
pub fn estimate_text_width(text: &str, face: FontFace, size: f64) -> f64 {
    text.chars().map(|letter| advance(letter, face)).sum::<f64>() * size
}

fn advance(letter: char, face: FontFace) -> f64 {
    match (letter, face) {
        ('가'..='힣' | '一'..='鿿', _) => 0.95,
        (_, FontFace::Mono) => 0.602,
        (' ' | '.' | ',' | ':' | ';' | '\'' | '|' | 'i' | 'j' | 'l' | 't' | 'f' | 'r' | 'I' | '(' | ')', _) => 0.36,
        ('m' | 'w' | 'M' | 'W' | '@' | '…' | '→', _) => 0.88,
        ('A'..='Z', _) => 0.68,
        (_, FontFace::Strong) => 0.6,
        _ => 0.57,
    }
}

/// Truncates the text with an ellipsis if it is wider than `room`.
pub fn truncate_to_width(text: &str, face: FontFace, size: f64, room: f64) -> String {
    if estimate_text_width(text, face, size) <= room {
        return text.to_owned();
    }
    let mut left = room - estimate_text_width("…", face, size);
    let fits = |letter: &char| {
        left -= estimate_text_width(letter.encode_utf8(&mut [0; 4]), face, size);
        left >= 0.0
    };
    text.chars().take_while(fits).chain(['…']).collect()
}

/// Replaces the middle of a name with an ellipsis if the name is wider than `room`. Long names tend to differ at their end, as in
/// `…-changelog` and `…-repartition`, so the end gets most of the room.
pub fn truncate_name(name: &str, face: FontFace, size: f64, room: f64) -> String {
    if estimate_text_width(name, face, size) <= room {
        return name.to_owned();
    }
    let mut left = room - estimate_text_width("…", face, size);
    let (mut start, mut end, mut rest) = (String::new(), String::new(), name.chars());
    for is_start in [true, false, true, false, false].into_iter().cycle() {
        let Some(letter) = (if is_start { rest.next() } else { rest.next_back() }) else { break };
        left -= advance(letter, face) * size;
        match (left >= 0.0, is_start) {
            (false, _) => break,
            (true, true) => start.push(letter),
            (true, false) => end.insert(0, letter),
        }
    }
    format!("{start}…{end}")
}

/// Wraps the text at spaces into lines no wider than `room`. A word that is too wide is not split.
pub fn wrap_to_width(text: &str, face: FontFace, size: f64, room: f64) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line)
                if estimate_text_width(line, face, size) + estimate_text_width(" ", face, size) + estimate_text_width(word, face, size)
                    <= room =>
            {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

/// Truncates a partition's name to the width `room`. Only the topic name is shortened, because the partition number must stay readable.
pub fn truncate_partition_name(partition: &TopicPartition, face: FontFace, size: f64, room: f64) -> String {
    let number = format!("-{}", partition.partition);
    truncate_name(&partition.topic, face, size, room - estimate_text_width(&number, face, size)) + &number
}

/// The label of a record's cell, which has room for three characters. An ellipsis stands for the leading digits of a longer offset.
pub fn offset_label(offset: i64) -> String {
    if offset < 1_000 { offset.to_string() } else { format!("…{:02}", offset % 100) }
}

/// The width to which a label must be condensed to fit into `room`, or `None` if it fits.
pub fn condensed_width(label: &str, size: f64, room: f64) -> Option<f64> {
    (estimate_text_width(label, FontFace::Sans, size) > room).then_some(room)
}

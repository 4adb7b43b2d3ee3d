//! Words for sizes and rates: disks that fill up, replicas that are being copied, and limits.

use super::{Lang, format_duration_us};
use crate::kafka::broker::traffic::Forecast;
use crate::scene::metrics::Unit;
use crate::scene::view::CopyView;
use crate::sim::SECOND;

/// Formats a size with at most three digits: `512 B`, `1.5 MB`, `120 GB`.
pub fn format_bytes(bytes: i64) -> String {
    const UNITS: [&str; 6] = ["B", "kB", "MB", "GB", "TB", "PB"];
    let power = (bytes.max(1).ilog(1_000) as usize).min(UNITS.len() - 1);
    let tenths = i128::from(bytes.max(0)) * 10 / 1_000_i128.pow(power as u32);
    let decimal = if tenths < 1_000 && tenths % 10 != 0 { format!(".{}", tenths % 10) } else { String::new() };
    format!("{}{decimal} {}", tenths / 10, UNITS[power])
}

pub fn format_byte_rate(bytes_per_second: i64) -> String {
    format_bytes(bytes_per_second) + "/s"
}

/// Formats the value of a metric.
pub fn format_value(unit: Unit, value: i64) -> String {
    match unit {
        Unit::Count => value.to_string(),
        Unit::Milliseconds => format!("{value} ms"),
        Unit::Bytes => format_bytes(value),
        Unit::BytesPerSecond => format_byte_rate(value),
    }
}

pub fn disk_use_label(lang: Lang, percent: u8) -> String {
    if percent < 100 {
        format!("{} {percent}%", lang.pick("disk", "디스크"))
    } else {
        lang.pick("disk full", "디스크 꽉 참").to_owned()
    }
}

/// Formats an estimate in its largest units: `40 s`, `3 min`, `2 h 10 min`.
pub fn format_estimate(lang: Lang, seconds: i64) -> String {
    format_duration_us(lang, if seconds < 120 { seconds } else { seconds / 60 * 60 } * SECOND)
}

/// Says how far a copy has got and how long it still needs, from the longest form to the shortest.
pub fn copy_labels(lang: Lang, CopyView { percent, forecast }: CopyView) -> [String; 4] {
    let (copied, share) = (format!("{percent}% {}", lang.pick("copied", "복제됨")), format!("{percent}%"));
    let (long, short) = match forecast {
        Forecast::Unknown => return [copied, share.clone(), share.clone(), share],
        Forecast::Never => (lang.pick("not gaining", "못 따라잡음").to_owned(), "∞".to_owned()),
        Forecast::SecondsLeft(seconds) => {
            let time = format_estimate(lang, seconds);
            (format!("{time} {}", lang.pick("left", "남음")), time)
        }
    };
    [format!("{copied} · {long}"), format!("{share} · {long}"), format!("{share} · {short}"), share]
}

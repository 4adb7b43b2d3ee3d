//! The texts about external clients.

use super::say::say;
use super::{Arg, Lang, format_duration_us};
use crate::scene::view::AckView;
use crate::sim::MILLISECOND;

/// A label and a duration: the time since the client's last ack, or how long it has waited for one. `None` if neither applies.
pub fn ack_status_label(lang: Lang, ack: AckView) -> Option<(&'static str, String)> {
    match ack {
        AckView::None => None,
        AckView::Last(..MILLISECOND) => Some((lang.pick("last ack", "마지막 ack"), lang.pick("just now", "방금").to_owned())),
        AckView::Last(ago) => {
            Some((lang.pick("last ack", "마지막 ack"), say(lang, "%0 ago", "%0 전", &[Arg::Text(&format_duration_us(lang, ago))]).text()))
        }
        AckView::Missing(waits) => Some((lang.pick("no ack for", "ack 없음"), format_duration_us(lang, waits))),
    }
}

/// The label that says how many members of a group share a client id, or `None` for a single member.
pub fn member_count_label(lang: Lang, count: usize) -> Option<String> {
    (count > 1).then(|| say(lang, "%0 members", "멤버 %0개", &[Arg::Text(&count)]).text())
}

/// A client's producer settings and rate: `acks=all, 4 records/s`.
pub fn acks_and_rate_label(lang: Lang, acks: i16, per_second: i64) -> String {
    let acks = if acks == -1 { "all".to_owned() } else { acks.to_string() };
    let args = [Arg::Text(&acks), Arg::Text(&per_second)];
    match per_second {
        0 => say(lang, "acks=%0", "acks=%0", &args).text(),
        _ => say(lang, "acks=%0, %1 record|s/s", "acks=%0, 초당 레코드 %1개", &args).text(),
    }
}

/// The label "and 3 more", which counts the clients that have no card of their own.
pub fn more_clients_label(lang: Lang, count: usize) -> String {
    say(lang, "and %0 more", "외 %0개", &[Arg::Text(&count)]).text()
}

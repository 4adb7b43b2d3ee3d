//! The texts about external clients.

use super::say::say;
use super::{Arg, Lang, Word, format_duration_us};
use crate::scene::view::{AckView, Activity, ApplicationView};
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

pub fn activity_label(activity: Activity) -> Word {
    match activity {
        Activity::NoAck => Word::NoAck,
        Activity::Writing => Word::IsWriting,
        Activity::Reading => Word::IsReading,
        Activity::Idle => Word::IsIdle,
        Activity::Ended => Word::Ended,
    }
}

/// The size of an application: "20 clients, 12 active".
pub fn application_size_label(lang: Lang, application: &ApplicationView) -> String {
    let active = application.clients.iter().filter(|client| client.activity <= Activity::Reading).count();
    say(lang, "%0 client|s, %1 active", "클라이언트 %0개, 활동 %1개", &[Arg::Text(&application.clients.len()), Arg::Text(&active)]).text()
}

/// The label of the button that opens the choice of topics: "3 of 30 topics".
pub fn topics_in_view_label(lang: Lang, shown: usize, all: usize) -> String {
    say(lang, "%0 of %1 topics", "토픽 %1개 중 %0개", &[Arg::Text(&shown), Arg::Text(&all)]).text()
}

/// A number of group members, or `None` for a single member.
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

/// The label "and 3 more", which counts the items that are not shown.
pub fn more_label(lang: Lang, count: usize) -> String {
    say(lang, "and %0 more", "외 %0개", &[Arg::Text(&count)]).text()
}

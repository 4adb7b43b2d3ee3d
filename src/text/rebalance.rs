//! The sentences about a group's rebalance.

use super::say::say;
use super::twin::explain_twin_stop;
use super::{Arg, Lang, Rich, format_duration_us, format_list};
use crate::judge::ClientWait;
use crate::kafka::clients::consumer::assignor::Assignor;
use crate::lab::group_protocol::GroupProtocol;
use crate::lab::twin::TwinStopReason;
use crate::scene::inside::rebalance::{MemberRow, Newcomer, ProtocolRebalance, RebalanceStats, SegmentKind, UnreadReason};
use std::rc::Rc;

/// The common name of a rebalance protocol.
pub fn protocol_name(protocol: GroupProtocol) -> &'static str {
    match protocol {
        GroupProtocol::Classic(Assignor::CooperativeSticky) => "Cooperative",
        GroupProtocol::Classic(_) => "Eager",
        GroupProtocol::Consumer(_) => "KIP-848",
    }
}

/// A short form of the configurations that select a protocol: `group.protocol=classic · RangeAssignor`.
pub fn protocol_configs(protocol: GroupProtocol) -> String {
    match protocol {
        GroupProtocol::Classic(assignor) => format!("group.protocol=classic · {}", assignor.class_name()),
        GroupProtocol::Consumer(assignor) => format!("group.protocol=consumer · {}", assignor.name()),
    }
}

/// The label that says what a partition without a reader is waiting for. It is shown in the partition's bar.
pub fn unread_reason_label(lang: Lang, waits: &UnreadReason) -> String {
    match waits {
        UnreadReason::Poll(name) => say(lang, "until %0 polls", "%0|이 poll()할 때까지", &[Arg::Text(name)]),
        UnreadReason::Session(name) => say(lang, "until %0's session expires", "%0의 세션이 만료될 때까지", &[Arg::Text(name)]),
        UnreadReason::Joins => say(lang, "until all have joined", "모두 다시 합류할 때까지", &[]),
        UnreadReason::Heartbeat(None) => say(lang, "until its new owner's heartbeat", "새로 맡을 멤버의 하트비트까지", &[]),
        UnreadReason::Heartbeat(Some(name)) => say(lang, "until %0's next heartbeat", "%0의 다음 하트비트까지", &[Arg::Text(name)]),
    }
    .text()
}

/// The accessible name of a bar in the rebalance view.
pub fn bar_label(lang: Lang, member: &str, partitions: &str, bar: &SegmentKind, lasts: i64) -> String {
    let lasts = format_duration_us(lang, lasts);
    match bar {
        SegmentKind::Stays => say(lang, "%0 has %1", "%0의 담당: %1", &[Arg::Text(&member), Arg::Text(&partitions)]).text(),
        SegmentKind::Moves => {
            let args = [Arg::Text(&member), Arg::Text(&partitions), Arg::Text(&lasts)];
            say(lang, "%0 has %1 for %2; then it moves", "%0|이 %1|을 %2 동안 맡은 뒤 담당이 바뀜", &args).text()
        }
        SegmentKind::Unread(why) => {
            let args = [Arg::Text(&partitions), Arg::Text(&lasts)];
            let unread = say(lang, "no member reads %0 for %1", "%1 동안 %0|을 읽는 멤버가 없음", &args).text();
            format!("{unread}, {}", unread_reason_label(lang, why))
        }
    }
}

/// Describes in one sentence how a rebalance affected a member.
pub fn describe_member(lang: Lang, row: &MemberRow, first_read: Option<i64>) -> String {
    let name = Arg::Name(&row.name);
    if row.ended.is_some() {
        return say(lang, "%0 has stopped", "%0 종료됨", &[name]).text();
    }
    if row.stopped > 0 {
        return say(
            lang,
            "%0 reads nothing for %1",
            "%0|은 %1 동안 아무것도 읽지 않음",
            &[name, Arg::Text(&format_duration_us(lang, row.stopped))],
        )
        .text();
    }
    match (row.joined, first_read) {
        (Some(_), Some(after)) => say(
            lang,
            "%0 joins, and starts reading after %1",
            "%0|은 합류하고 %1 뒤부터 읽음",
            &[name, Arg::Text(&format_duration_us(lang, after))],
        )
        .text(),
        (Some(_), None) => say(lang, "%0 joins, and reads nothing yet", "%0|은 합류했지만 아직 읽지 않음", &[name]).text(),
        (None, _) if row.lines.is_empty() => say(lang, "%0 has no partition", "%0|은 맡은 파티션이 없음", &[name]).text(),
        (None, _) => say(lang, "%0 keeps reading", "%0|은 계속 읽음", &[name]).text(),
    }
}

/// Members that had to stop: `c1 for 7.1 s, c2 for 18 ms`.
pub fn stopped_members_label(lang: Lang, figures: &RebalanceStats) -> String {
    const MAX_NAMED: usize = 2;
    let one = |(name, lasts): &(Rc<str>, i64)| {
        say(lang, "%0 for %1", "%0 %1", &[Arg::Text(name), Arg::Text(&format_duration_us(lang, *lasts))]).text()
    };
    match figures.stopped.as_slice() {
        [] => lang.pick("none", "없음").to_owned(),
        few if few.len() <= MAX_NAMED => format_list(few.iter().map(one)),
        [(_, longest), ..] => {
            let args = [Arg::Text(&figures.stopped.len()), Arg::Text(&format_duration_us(lang, *longest))];
            say(lang, "%0, up to %1", "%0개, 최대 %1", &args).text()
        }
    }
}

/// The partitions that had no reader for a while: `3 of 6, up to 7.1 s`.
pub fn unread_partitions_label(lang: Lang, figures: &RebalanceStats) -> String {
    if figures.unread == 0 {
        return lang.pick("none", "없음").to_owned();
    }
    let lasts = format_duration_us(lang, figures.longest);
    let args = [Arg::Text(&figures.unread), Arg::Text(&figures.partitions), Arg::Text(&lasts)];
    say(lang, "%0 of %1, up to %2", "%1개 중 %0개, 최대 %2", &args).text()
}

/// The label and value of the statistic "time until reading resumed". If exactly one member joined, the time is measured for that member.
/// Otherwise it is measured for all partitions.
pub fn time_to_read_statistic(lang: Lang, figures: &RebalanceStats) -> (String, String) {
    let not_yet = || lang.pick("not yet", "아직").to_owned();
    match figures.newcomers.as_slice() {
        [Newcomer { name, reads }] => {
            let label = say(lang, "%0 reads after", "%0|이 읽기까지", &[Arg::Text(name)]).text();
            let value = match reads {
                None => not_yet(),
                Some((first, last)) if format_duration_us(lang, *first) == format_duration_us(lang, *last) => {
                    format_duration_us(lang, *first)
                }
                Some((first, last)) => say(
                    lang,
                    "%0, all at %1",
                    "%0, 전부는 %1",
                    &[Arg::Text(&format_duration_us(lang, *first)), Arg::Text(&format_duration_us(lang, *last))],
                )
                .text(),
            };
            (label, value)
        }
        _ => {
            let label = lang.pick("all read after", "모두 읽기까지").to_owned();
            let value = match figures.duration {
                None => not_yet(),
                Some(0) => lang.pick("at once", "바로").to_owned(),
                Some(over) => format_duration_us(lang, over),
            };
            (label, value)
        }
    }
}

/// A short summary for a protocol's header, where there is no room for the statistics.
pub fn short_summary(lang: Lang, figures: &RebalanceStats) -> String {
    match (figures.stopped.as_slice(), figures.unread) {
        ([], 0) => lang.pick("nothing stops", "멈춤 없음").to_owned(),
        ([], count) => {
            let args = [Arg::Text(&count), Arg::Text(&format_duration_us(lang, figures.longest))];
            say(lang, "%0 partition|s unread, %1", "파티션 %0개 %1 멈춤", &args).text()
        }
        ([(name, lasts)], _) => {
            say(lang, "%0 stops, %1", "%0|이 %1 멈춤", &[Arg::Text(name), Arg::Text(&format_duration_us(lang, *lasts))]).text()
        }
        ([(_, lasts), ..], _) => {
            let args = [Arg::Text(&figures.stopped.len()), Arg::Text(&format_duration_us(lang, *lasts))];
            say(lang, "%0 members stop, %1", "멤버 %0개 %1 멈춤", &args).text()
        }
    }
}

/// The label that counts the members that have no row of their own.
pub fn other_members_label(lang: Lang, count: usize) -> String {
    say(lang, "%0 others keep their partitions", "다른 멤버 %0개는 그대로", &[Arg::Text(&count)]).text()
}

/// Explains why a protocol has no statistics. `progress` is in percent.
pub fn describe_missing_stats(lang: Lang, stopped: Option<&TwinStopReason>, progress: u8) -> Rich {
    match stopped {
        None => {
            let args = [Arg::Text(&progress)];
            say(lang, "The run is being repeated with this protocol: %0 %", "이 프로토콜로 다시 실행하는 중: %0%", &args)
        }
        Some(stopped) => explain_twin_stop(lang, stopped),
    }
}

/// Compares how the group performed over the whole run with its own protocol and with each of the other protocols.
pub fn describe_comparison(lang: Lang, lived: &[ProtocolRebalance]) -> (Rich, Rich) {
    let Some(own) = lived.iter().find(|one| one.is_this_run) else { return Default::default() };
    let unread = |one: &ProtocolRebalance| format_duration_us(lang, one.tally.unread.as_ref().map_or(0, ClientWait::duration));
    let twice = |one: &ProtocolRebalance| one.tally.read_twice as i64;
    let args = [Arg::Name(&protocol_name(own.protocol)), Arg::Text(&unread(own)), Arg::Text(&twice(own))];
    let (en, ko) = match twice(own) {
        0 => (
            "With %0, records waited unread for up to %1, and none was read twice.",
            "%0 방식에서는 레코드가 최대 %1 동안 읽히지 않았고, 중복 읽기는 없었습니다.",
        ),
        _ => (
            "With %0, records waited unread for up to %1, and the group read %2 record|s twice.",
            "%0 방식에서는 레코드가 최대 %1 동안 읽히지 않았고, %2개를 두 번 읽었습니다.",
        ),
    };
    let headline = say(lang, en, ko, &args);
    let others = lived.iter().filter(|one| !one.is_this_run && one.progress == 100 && one.stopped.is_none()).map(|one| {
        let (en, ko) = match twice(one) {
            0 => ("With %0 instead, they wait %1 and none is read twice.", "%0 방식이면 %1 동안 기다리고 중복 읽기는 없습니다."),
            1 => ("With %0 instead, they wait %1 and one is read twice.", "%0 방식이면 %1 동안 기다리고 1개를 두 번 읽습니다."),
            _ => ("With %0 instead, they wait %1 and %2 are read twice.", "%0 방식이면 %1 동안 기다리고 %2개를 두 번 읽습니다."),
        };
        say(lang, en, ko, &[Arg::Text(&protocol_name(one.protocol)), Arg::Text(&unread(one)), Arg::Text(&twice(one))])
    });
    (headline, Rich::join_sentences(others))
}

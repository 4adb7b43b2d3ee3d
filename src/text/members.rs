//! The sentences about the members of a group.

use super::facts::format_offset_range;
use super::say::{explain, say};
use super::time::format_clock;
use super::{Arg, Lang, Rich};
use crate::judge::Reread;
use crate::kafka::clients::consumer::assignor::Assignor;
use crate::kafka::fact::Recovery;
use crate::lab::group_protocol::GroupProtocol;
use crate::scene::inside::members::{MemberCategory, MemberTile, MembersInside};
use crate::scene::memory::LAG_WINDOW_DURATION;
use crate::scene::view::FailureView;
use crate::sim::{EPOCH, NodeId, SECOND};
use std::rc::Rc;

/// The group's size: `198 members · 200 partitions · 3 topics`.
pub fn group_size_label(lang: Lang, view: &MembersInside) -> String {
    let members = view.tiles.iter().filter(|tile| tile.up).count();
    let args = [Arg::Text(&members), Arg::Text(&view.partitions), Arg::Text(&view.topics)];
    say(lang, "%0 member|s · %1 partition|s · %2 topic|s", "멤버 %0개 · 파티션 %1개 · 토픽 %2개", &args).text()
}

/// The accessible name of a member's tile.
pub fn tile_label(lang: Lang, tile: &MemberTile) -> String {
    let args = [Arg::Text(&tile.name), Arg::Text(&tile.reads.len()), Arg::Text(&tile.lag())];
    match tile {
        tile if !tile.up => say(lang, "%0 has stopped", "%0 종료됨", &args),
        tile if tile.reads.is_empty() => say(lang, "%0 has no partition", "%0|은 맡은 파티션이 없음", &args),
        tile if tile.is_lag_growing() => {
            say(lang, "%0 reads %1 partition|s; its lag is %2 and growing", "%0: 파티션 %1개 담당, lag은 %2이고 늘어나는 중", &args)
        }
        _ => say(lang, "%0 reads %1 partition|s; its lag is %2", "%0: 파티션 %1개 담당, lag %2", &args),
    }
    .text()
}

/// The label of a member category.
pub fn category_label(lang: Lang, glance: MemberCategory) -> String {
    match glance {
        MemberCategory::Partitions(0) => lang.pick("idle: no partition", "유휴: 파티션 없음").to_owned(),
        MemberCategory::Partitions(1) => lang.pick("with one partition", "파티션 1개").to_owned(),
        MemberCategory::Partitions(count) => say(lang, "with %0 partition|s", "파티션 %0개", &[Arg::Text(&count)]).text(),
        MemberCategory::LagGrowing => lang.pick("lag grows", "lag이 늘어남").to_owned(),
    }
}

/// A label such as "3 with 2 partitions", which counts the members that own that many partitions. If `is_short`, the label is only the
/// member count.
pub fn assignment_size_label(lang: Lang, partitions: usize, members: usize, is_short: bool) -> String {
    let args = [Arg::Text(&members), Arg::Text(&partitions)];
    match partitions {
        _ if is_short => members.to_string(),
        0 => say(lang, "%0 idle", "유휴 %0개", &args).text(),
        1 => say(lang, "%0 with one partition", "멤버 %0개가 1개씩", &args).text(),
        _ => say(lang, "%0 with %1 partition|s", "멤버 %0개가 %1개씩", &args).text(),
    }
}

/// Compares the rate at which a member reads with the rate at which records arrive.
pub fn describe_read_rate(lang: Lang, tile: &MemberTile) -> Rich {
    let seconds = LAG_WINDOW_DURATION / SECOND;
    let args = [Arg::Name(&tile.name), Arg::Text(&(tile.read / seconds)), Arg::Text(&(tile.arrived / seconds))];
    say(lang, "%0 reads %1 record|s a second, while %2 arrive.", "초당 레코드 %2개가 들어오고, %0|은 %1개를 읽습니다.", &args)
}

/// Describes records that were read twice, and why. `name` returns the name of a client.
pub fn describe_reread(lang: Lang, again: &Reread, name: impl Fn(NodeId) -> Rc<str>) -> Rich {
    let records = format_offset_range(&again.partition, again.first, again.last);
    let (before_at, at) = (format_clock(again.previous_read_at - EPOCH), format_clock(again.at - EPOCH));
    let (before, by) = (name(again.previous_reader), name(again.reader));
    let args = [Arg::Name(&before), Arg::Code(&records), Arg::Text(&before_at), Arg::Name(&by), Arg::Text(&at)];
    if again.was_committed {
        return say(
            lang,
            "%0 had read %1 by %2, and %3 read it again at %4. The offset was committed, but the group resumed from an earlier one.",
            "%0|이 %2까지 읽은 %1|을 %3|이 %4에 다시 읽었습니다. 오프셋은 커밋되었지만 그룹이 그보다 앞에서 다시 시작했습니다.",
            &args,
        );
    }
    if again.previous_reader == again.reader {
        return say(
            lang,
            "%0 had read %1 by %2, and read it again at %4. The offset had not been committed.",
            "%0|이 %2까지 읽은 %1|을 %4에 다시 읽었습니다. 그 위치까지 커밋된 적이 없습니다.",
            &args,
        );
    }
    if !again.is_owner {
        return say(
            lang,
            "%0 had read %1 by %2, and %3 read it again at %4, not knowing yet that it had lost the partition.",
            "%0|이 %2까지 읽은 %1|을 %3|이 %4에 다시 읽었습니다. %3|은 파티션을 잃은 것을 아직 몰랐습니다.",
            &args,
        );
    }
    say(
        lang,
        "%0 had read %1 by %2, and %3 read it again at %4. The offset was not committed before %3 took over.",
        "%0|이 %2까지 읽은 %1|을 %3|이 %4에 다시 읽었습니다. %3|이 넘겨받기 전에 오프셋이 커밋되지 않았습니다.",
        &args,
    )
}

/// The most notable finding about a group, and its reason.
pub fn group_summary(lang: Lang, view: &MembersInside) -> (Rich, Rich) {
    let members = view.tiles.iter().filter(|tile| tile.up).count();
    let count = |wanted: MemberCategory| view.category_counts.iter().find(|(glance, _)| *glance == wanted).map_or(0, |(_, count)| *count);
    let (idle, grows) = (count(MemberCategory::Partitions(0)), count(MemberCategory::LagGrowing));
    let most = view.tiles.iter().map(|tile| tile.reads.len()).max().unwrap_or(0);
    let args = [Arg::Name(&idle), Arg::Name(&members), Arg::Name(&grows), Arg::Name(&view.partitions), Arg::Name(&most)];
    let own = view.assignments.first().and_then(|dealt| dealt.protocols.first());
    let (en, ko) = match (idle, grows) {
        (0, 0) => (["**Every consumer has work, and keeps up.**", ""], ["**모든 컨슈머가 파티션을 맡아 밀리지 않고 읽고 있습니다.**", ""]),
        (0, _) => (
            ["**%2 of %1 consumers can't keep up.**", "Records arrive faster than they read them."],
            ["**컨슈머 %1개 중 %2개가 따라가지 못합니다.**", "읽는 속도보다 레코드가 더 빨리 들어옵니다."],
        ),
        _ if most <= 1 => (
            [
                "**%0 of %1 consumers have nothing to do.**",
                "Only one consumer in a group reads each partition, and there are only %3 partition|s.",
            ],
            ["**컨슈머 %1개 중 %0개는 할 일이 없습니다.**", "한 그룹에서 파티션 하나는 컨슈머 하나만 읽는데, 파티션은 %3개뿐입니다."],
        ),
        _ => {
            let (why, ko_why) = match own {
                Some(GroupProtocol::Classic(Assignor::Range)) if view.topics > 1 => (
                    "`range` assigns each topic starting with the first member, so the first members get partitions of every topic.",
                    "`range`는 토픽마다 첫 멤버부터 나눠 주므로 앞쪽 멤버가 모든 토픽을 맡습니다.",
                ),
                _ => ("", ""),
            };
            (
                ["**%0 of %1 consumers have nothing to do,** while others read up to %4 partition|s.", why],
                ["**컨슈머 %1개 중 %0개는 할 일이 없는데,** 파티션을 %4개까지 맡은 컨슈머도 있습니다.", ko_why],
            )
        }
    };
    explain(lang, en, ko, &args)
}

/// Says how often an application has failed on a record, and what it does with it.
pub fn failure_labels(lang: Lang, failure: &FailureView) -> [String; 2] {
    let (offset, attempts) = (failure.offset, failure.attempts);
    let failed = match lang {
        Lang::En => format!("offset {offset} failed {attempts}×"),
        Lang::Ko => format!("오프셋 {offset}: {attempts}번 실패"),
    };
    let next = match &failure.recovery {
        Recovery::Retry => lang.pick("↻ tries again", "↻ 다시 시도").to_owned(),
        Recovery::Skip => lang.pick("skipped", "건너뜀").to_owned(),
        Recovery::Crash => lang.pick("↻ crashes", "↻ 비정상 종료").to_owned(),
        Recovery::Forward(topic) => format!("→ {topic}"),
    };
    [failed, next]
}

//! The sentences about how keys map to partitions.

use super::say::say;
use super::{Arg, Lang, Rich};
use crate::scene::inside::keys::{KeyClient, KeyCounts, KeyMovement, KeyPlacement, KeyRow};

/// Says for how many keys the two clients choose different partitions.
pub fn describe_differing_keys(lang: Lang, placed: &KeyPlacement) -> Rich {
    let args = [Arg::Name(&placed.differ), Arg::Name(&placed.places.len())];
    match placed.differ {
        0 => say(lang, "**Both clients agree** on all %1 key|s.", "**두 클라이언트가** 키 %1개를 모두 같은 파티션으로 보냅니다.", &args),
        _ => say(
            lang,
            "**%0 of %1 keys go to different partitions,** depending on who sends them.",
            "**키 %1개 중 %0개가** 보내는 쪽에 따라 다른 파티션으로 갑니다.",
            &args,
        ),
    }
}

/// The label for the number of records and keys, as in `262 records, 40 keys`. It also says how many input lines were left out.
pub fn key_count_label(lang: Lang, keys: &KeyCounts) -> String {
    let args = [Arg::Text(&keys.records), Arg::Text(&keys.rows.len()), Arg::Text(&keys.left_out)];
    match keys.left_out {
        0 => say(lang, "%0 record|s, %1 key|s", "레코드 %0개, 키 %1개", &args),
        _ => say(lang, "%0 record|s, %1 key|s; %2 more line|s left out", "레코드 %0개, 키 %1개. 나머지 %2줄은 제외", &args),
    }
    .text()
}

/// The label for a client library and its partitioner.
pub fn client_label(client: &KeyClient) -> String {
    format!("{} {}", client.name, client.partitioner)
}

/// The accessible name of a key's row. `moves` has the key's new partition with each client, if adding partitions moves it.
pub fn key_row_label(lang: Lang, row: &KeyRow, clients: [&KeyClient; 2], places: [u32; 2], moves: [Option<u32>; 2]) -> String {
    let names = clients.map(client_label);
    let args = [
        Arg::Text(&row.key),
        Arg::Text(&row.records),
        Arg::Text(&names[0]),
        Arg::Text(&places[0]),
        Arg::Text(&names[1]),
        Arg::Text(&places[1]),
    ];
    let goes = match places[0] == places[1] {
        true if names[0] == names[1] => say(lang, "%0, %1 record|s: partition %3", "%0, 레코드 %1개: 파티션 %3", &args),
        true => say(lang, "%0, %1 record|s: partition %3 with both clients", "%0, 레코드 %1개: 두 클라이언트 모두 파티션 %3", &args),
        false => say(lang, "%0, %1 record|s: partition %3 with %2, %5 with %4", "%0, 레코드 %1개: %2|은 파티션 %3, %4|은 파티션 %5", &args),
    };
    let count = if names[0] == names[1] { 1 } else { 2 };
    let moves = moves.iter().zip(&names).take(count).filter_map(|(to, name)| {
        let args = [Arg::Text(to.as_ref()?), Arg::Text(name)];
        Some(match count {
            1 => say(lang, "It would move to partition %0", "파티션을 늘리면 파티션 %0|로 이동", &args),
            _ => say(lang, "With %1, it would move to partition %0", "파티션을 늘리면 %1에서는 파티션 %0|로 이동", &args),
        })
    });
    [goes].into_iter().chain(moves).map(|sentence| sentence.text()).collect::<Vec<_>>().join(". ")
}

/// What happens to the keys when partitions are added.
pub fn describe_moved_keys(lang: Lang, moved: &KeyMovement) -> Rich {
    let all: usize = moved.flows.iter().map(|(.., count)| count).sum();
    let args = [Arg::Name(&moved.moved), Arg::Name(&all)];
    match moved.moved {
        0 => say(lang, "**No key moves.**", "**이동하는 키가 없습니다.**", &[]),
        _ => say(
            lang,
            "**%0 of %1 keys move.** Their old records stay where they are, so each key's order is broken once.",
            "**키 %1개 중 %0개가 이동합니다.** 이미 쓴 레코드는 그대로 남으므로 순서가 한 번 깨집니다.",
            &args,
        ),
    }
}

/// Says whether two clients send a key to the same partition, and why that matters.
pub fn describe_agreement(lang: Lang, is_same: bool) -> (&'static str, &'static str) {
    if is_same {
        let why = lang.pick("Its records stay in order, whichever client sends them.", "누가 보내든 모든 레코드의 순서가 유지됩니다.");
        return (lang.pick("One partition", "같은 파티션"), why);
    }
    let why = lang.pick(
        "Its records are not kept in order, and a join or a compacted topic sees the key in two separate places.",
        "레코드의 순서가 보장되지 않고, 조인이나 컴팩션도 파티션마다 따로 이루어집니다.",
    );
    (lang.pick("Two clients, two partitions", "서로 다른 파티션"), why)
}

/// Explains how to make librdkafka-based clients partition keys as the Java client does.
pub fn partitioner_fix_hint(lang: Lang) -> Rich {
    say(
        lang,
        "Set `partitioner=murmur2_random` in every librdkafka client. This affects new records; old ones stay where they are.",
        "librdkafka 클라이언트마다 `partitioner=murmur2_random`을 설정하세요. 새 레코드부터 적용되고, 이미 쓴 레코드는 그대로 남습니다.",
        &[],
    )
}

/// The label that says how many more keys are not shown.
pub fn more_keys_label(lang: Lang, count: usize) -> String {
    say(lang, "%0 more keys", "키 %0개 더 보기", &[Arg::Text(&count)]).text()
}

/// The accessible name of the diagram that shows which keys move to another partition.
pub fn movement_diagram_label(lang: Lang, from: u32, to: u32) -> String {
    say(lang, "from %0 to %1 partition|s", "파티션 %0개에서 %1개로", &[Arg::Text(&from), Arg::Text(&to)]).text()
}

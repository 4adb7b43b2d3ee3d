//! The texts that answer the page's question "Why not?" by saying what a client or partition is waiting for.

use super::Lang;
use super::outside::more_label;
use super::rich::{Arg, Rich, format_list};
use super::say::{broker_names, say};
use super::time::{format_clock, format_duration_us};
use crate::scene::waiting::WaitReason;
use crate::sim::{EPOCH, Micros};
use std::fmt::Display;

/// A longer list of names would not fit into a caption.
const MAX_LIST_BYTES: usize = 80;

/// Lists the items. If the list is too long, names only the first item and counts the others.
fn short_list(lang: Lang, items: &[impl Display]) -> String {
    match (format_list(items), items) {
        (list, [first, others @ ..]) if list.len() > MAX_LIST_BYTES && !others.is_empty() => {
            format!("{first} {}", more_label(lang, others.len()))
        }
        (list, _) => list,
    }
}

/// Describes a reason for waiting. If a timer will end the wait, also says when.
pub fn describe_wait_reason(lang: Lang, waiting: &WaitReason) -> Rich {
    use Arg::{Broker, Code, Name, Text};
    let say = |en: &'static str, ko: &'static str, args: &[Arg]| say(lang, en, ko, args);
    let clock_at = |at: Micros| format_clock(at - EPOCH);
    match waiting {
        WaitReason::Followers { partition, followers, offset, until } => {
            let names = broker_names(lang, followers);
            let until = until.map(clock_at).unwrap_or_default();
            let args = [Code(partition), Name(&names), Text(&(offset + 1)), Text(&until)];
            if until.is_empty() {
                say(
                    "The high watermark of %0 waits for %1 to fetch from offset %2.",
                    "%1|이 오프셋 %2부터 fetch해야 %0의 하이 워터마크가 올라갑니다.",
                    &args,
                )
            } else {
                say(
                    "The high watermark of %0 waits for %1 to fetch from offset %2. A follower that does not is removed from the ISR, at %3 at the earliest.",
                    "%1|이 오프셋 %2부터 fetch해야 %0의 하이 워터마크가 올라갑니다. fetch하지 않는 팔로워는 %3 이후 ISR에서 제외됩니다.",
                    &args,
                )
            }
        }
        WaitReason::IsrUpdate { partition, leader, gone } => say(
            "%2 left the ISR of %0, but its leader, %1, does not know it yet. Until it does, the high watermark can't advance.",
            "%2|이 %0의 ISR에서 빠졌지만 리더 %1|은 아직 모릅니다. 알게 될 때까지 하이 워터마크가 멈춰 있습니다.",
            &[Code(partition), Broker(*leader), Name(&broker_names(lang, gone))],
        ),
        WaitReason::MinIsr { partition, isr, min } => say(
            "The high watermark of %0 waits for a larger ISR: it has %1 replica|s, and `min.insync.replicas` is %2.",
            "ISR이 늘어나야 %0의 하이 워터마크가 올라갑니다. 지금 ISR의 복제본은 %1개이고 `min.insync.replicas`는 %2입니다.",
            &[Code(partition), Text(isr), Text(min)],
        ),
        WaitReason::Leader { partition, eligible, is_last_known, at_stake } => {
            let (en, ko) = match (eligible.is_empty(), is_last_known, at_stake) {
                (true, ..) => {
                    ("%0 has no leader, and no replica is eligible to lead.", "%0에는 리더가 없고 리더가 될 수 있는 복제본도 없습니다.")
                }
                (_, true, 0) => (
                    "%0 has no leader. %1 will be elected once it is unfenced. That is an unclean election, regardless of `unclean.leader.election.enable`.",
                    "%0에는 리더가 없습니다. %1|이 돌아오면 리더로 선출됩니다. `unclean.leader.election.enable` 값과 상관없는 unclean 선출입니다.",
                ),
                (_, true, _) => (
                    "%0 has no leader. %1 will be elected once it is unfenced. That is an unclean election, regardless of `unclean.leader.election.enable`. It lacks %2 acknowledged record|s.",
                    "%0에는 리더가 없습니다. %1|이 돌아오면 리더로 선출됩니다. `unclean.leader.election.enable` 값과 상관없는 unclean 선출이고, ack를 받은 레코드 %2개가 로그에 없습니다.",
                ),
                (_, false, 0) => (
                    "%0 has no leader until one of these is unfenced: %1. Waiting loses no acknowledged record.",
                    "%0에는 리더가 없습니다. 다음 중 하나가 돌아오면 리더가 됩니다: %1. 기다리는 동안 ack를 받은 레코드가 유실되지는 않습니다.",
                ),
                (_, false, _) => (
                    "%0 has no leader until one of these is unfenced: %1. It lacks %2 acknowledged record|s.",
                    "%0에는 리더가 없습니다. 다음 중 하나가 돌아오면 리더가 됩니다: %1. ack를 받은 레코드 %2개는 그 로그에 없습니다.",
                ),
            };
            say(en, ko, &[Code(partition), Name(&broker_names(lang, eligible)), Text(at_stake)])
        }
        WaitReason::Session { partition, leader, until } => {
            let until = until.map_or_else(|| "–".to_owned(), clock_at);
            say(
                "%1, the leader of %0, does not answer. Another leader can be elected when its session expires at %2.",
                "%0의 리더 %1|이 응답하지 않습니다. 세션이 %2에 만료되면 새 리더를 선출할 수 있습니다.",
                &[Code(partition), Broker(*leader), Text(&until)],
            )
        }
        WaitReason::Reassignment { partition, adding } => say(
            "The reassignment of %0 waits until %1 is in the ISR. There is no timeout.",
            "%1|이 ISR에 들어와야 %0의 재할당이 끝납니다. 제한 시간은 없습니다.",
            &[Code(partition), Name(&broker_names(lang, adding))],
        ),
        WaitReason::Refused { partition, isr, min } => say(
            "%0 refuses writes with `acks=all`: its ISR has %1 replica|s, and `min.insync.replicas` is %2.",
            "%0|은 `acks=all` 쓰기를 거부합니다. ISR의 복제본이 %1개이고 `min.insync.replicas`는 %2입니다.",
            &[Code(partition), Text(isr), Text(min)],
        ),
        WaitReason::Link { partition, producer, leader } => say(
            "%0 can't reach %1, the leader of %2: packets between them are dropped.",
            "%0|이 %2의 리더 %1에 연결할 수 없습니다. 둘 사이의 패킷이 막혔습니다.",
            &[Name(producer), Broker(*leader), Code(partition)],
        ),
        WaitReason::Retransmission { partition, producer, leader, until } => say(
            "Packets between %0 and %1, the leader of %2, were lost. TCP waits longer before each retry; the next one arrives at %3.",
            "%0|과 %2의 리더 %1 사이의 패킷이 유실됐습니다. TCP는 재전송할 때마다 더 오래 기다립니다. 다음 재전송은 %3에 도착합니다.",
            &[Name(producer), Broker(*leader), Code(partition), Text(&clock_at(*until))],
        ),
        WaitReason::Metadata { partition, producer, former } => say(
            "%0 still thinks that %1 leads %2. It asks again after an error or a timeout.",
            "%0|은 아직 %1|을 %2의 리더로 알고 있습니다. 오류나 타임아웃이 나면 메타데이터를 다시 요청합니다.",
            &[Name(producer), Broker(*former), Code(partition)],
        ),
        WaitReason::Response { partition, timeout } => say(
            "A record for %0 has no ack yet. The producer gives up %1 after sending it.",
            "%0|로 보낸 레코드가 아직 ack를 받지 못했습니다. 프로듀서는 보낸 지 %1 뒤에 포기합니다.",
            &[Code(partition), Text(&format_duration_us(lang, *timeout))],
        ),
        WaitReason::Poll { until: None } => say(
            "Its application does not call `poll()`, so it reads nothing.",
            "애플리케이션이 `poll()`을 호출하지 않아 읽지 않습니다.",
            &[],
        ),
        WaitReason::Poll { until: Some(until) } => say(
            "Its application does not call `poll()`, so it reads nothing. If that lasts until %0, it leaves its group.",
            "애플리케이션이 `poll()`을 호출하지 않아 읽지 않습니다. %0까지 호출하지 않으면 그룹에서 나갑니다.",
            &[Text(&clock_at(*until))],
        ),
        WaitReason::Work { until } => say(
            "Its application is processing records until %0, and only then calls `poll()` for more.",
            "애플리케이션이 받은 레코드를 %0까지 처리한 뒤에야 `poll()`로 다음 레코드를 가져옵니다.",
            &[Text(&clock_at(*until))],
        ),
        WaitReason::Timeout { broker, until } => say(
            "%0 lost power without closing any connection. A request to it stays unanswered until it times out at %1.",
            "%0의 전원이 꺼졌지만 연결은 닫히지 않았습니다. 이 브로커에 보낸 요청은 %1에 타임아웃될 때까지 응답을 기다립니다.",
            &[Broker(*broker), Text(&clock_at(*until))],
        ),
        WaitReason::MemberSession { group, partitions, until } => say(
            "Group %0 has not noticed yet. Until its session expires at %1, no member reads %2.",
            "그룹 %0|은 아직 이를 모릅니다. %1에 세션이 만료될 때까지 %2|은 아무도 읽지 않습니다.",
            &[Code(group), Text(&clock_at(*until)), Code(&short_list(lang, partitions))],
        ),
        WaitReason::Rebalance { group, missing } if missing.is_empty() => say(
            "Group %0 is rebalancing: partitions are being assigned.",
            "그룹 %0|이 리밸런스 중이며, 파티션을 할당하고 있습니다.",
            &[Code(group)],
        ),
        WaitReason::Rebalance { group, missing } => say(
            "Group %0 is rebalancing and waits for %1 to join.",
            "그룹 %0|이 리밸런스 중이며, %1의 합류를 기다립니다.",
            &[Code(group), Name(&short_list(lang, missing))],
        ),
        WaitReason::Release { group, holders } if holders.is_empty() => say(
            "Group %0 is assigning partitions. This consumer gets its share with a later heartbeat.",
            "그룹 %0|이 파티션을 할당하는 중입니다. 이 컨슈머는 이후 하트비트 응답으로 파티션을 받습니다.",
            &[Code(group)],
        ),
        WaitReason::Release { group, holders } => say(
            "It waits for partitions that %1 has not given up yet. The rest of group %0 keeps reading.",
            "%1|이 아직 반납하지 않은 파티션을 기다립니다. 그룹 %0의 다른 멤버는 계속 읽습니다.",
            &[Code(group), Name(&short_list(lang, holders))],
        ),
        WaitReason::GroupType { group, is_share: true } => say(
            "Group %0 is a share group, which refuses ordinary consumers. It needs another `group.id`.",
            "%0|은 공유 그룹이라 일반 컨슈머를 거부합니다. 다른 `group.id`가 필요합니다.",
            &[Code(group)],
        ),
        WaitReason::GroupType { group, is_share: false } => say(
            "Group %0 is not a share group, and refuses share consumers. It needs another `group.id`.",
            "%0|은 공유 그룹이 아니라서 공유 컨슈머를 거부합니다. 다른 `group.id`가 필요합니다.",
            &[Code(group)],
        ),
        WaitReason::Coordinator { group } => say(
            "It has not joined group %0 yet: the group's coordinator has to answer first.",
            "아직 그룹 %0에 합류하지 못했습니다. 그룹의 코디네이터가 먼저 응답해야 합니다.",
            &[Code(group)],
        ),
        WaitReason::Topic => say("None of the topics that it subscribes to exists.", "구독한 토픽이 하나도 존재하지 않습니다.", &[]),
        WaitReason::Assignment { group } => say(
            "All partitions are assigned to other members of group %0. It can get one when a member leaves.",
            "그룹 %0의 다른 멤버가 모든 파티션을 읽고 있습니다. 멤버가 나가면 파티션을 할당받습니다.",
            &[Code(group)],
        ),
        WaitReason::NewPartitions { group, partitions, every } => say(
            "No member of group %0 reads %1 yet. Members check for new partitions every %2 (`metadata.max.age.ms`).",
            "그룹 %0에서 아직 아무도 %1|을 읽지 않습니다. 멤버는 %2마다(`metadata.max.age.ms`) 새 파티션을 확인합니다.",
            &[Code(group), Code(&short_list(lang, partitions)), Text(&format_duration_us(lang, *every))],
        ),
        WaitReason::Transaction { partition, id, until } => {
            let id = id.as_deref().unwrap_or("?");
            let until = until.map(clock_at).unwrap_or_default();
            let args = [Code(partition), Code(&id), Text(&until)];
            if until.is_empty() {
                say(
                    "`read_committed` hides the later records of %0 until the marker of transaction %1 is written there.",
                    "%0에 트랜잭션 %1의 마커가 기록될 때까지 `read_committed`로는 그 뒤를 읽을 수 없습니다.",
                    &args,
                )
            } else {
                say(
                    "`read_committed` hides the later records of %0 until transaction %1 ends. From %2 on, its coordinator may abort it.",
                    "트랜잭션 %1|이 끝날 때까지 `read_committed`로는 %0의 나머지를 읽을 수 없습니다. %2부터는 코디네이터가 중단할 수 있습니다.",
                    &args,
                )
            }
        }
        WaitReason::Records => {
            say("It has read all committed records and waits for new ones.", "커밋된 레코드를 모두 읽고 새 레코드를 기다립니다.", &[])
        }
    }
}

//! The sentences under the rack: a headline and its reason for each [`Caption`], and why time runs at its current speed.

use super::say::{explain, say};
use super::{Arg, Lang, Rich, Word, broker_names, ids, list, record, span};
use crate::kafka::errors::ErrorCode;
use crate::kafka::fault::{Fault, Part};
use crate::scene::caption::{Caption, Reading};
use crate::scene::director::Reason;
use crate::scene::waiting::Waiting;
use crate::sim::Micros;

/// Why time runs as fast as it does.
pub fn reason(reason: Reason) -> Word {
    match reason {
        Reason::Record => Word::SlowRecord,
        Reason::Acknowledgement => Word::SlowAck,
        Reason::Reading => Word::SlowRead,
        Reason::Decision => Word::SlowIsr,
        Reason::Election => Word::SlowElection,
        Reason::Truncation => Word::SlowTruncation,
        Reason::Rebalance => Word::SlowRebalance,
        Reason::Explained => Word::SlowExplained,
        Reason::JustHappened => Word::SlowAct,
        Reason::Quiet => Word::OnlyBackground,
        Reason::FaultPending => Word::FastFault,
        Reason::NobodyRuns => Word::NobodyRuns,
        Reason::Fixed => Word::FixedWhy,
        Reason::Live => Word::LiveWhy,
    }
}

/// How long the words of a caption need.
pub fn caption_time(lang: Lang, told: &Caption) -> Reading {
    let (headline, because) = caption(lang, told);
    let headline = reading_time(lang, &headline);
    Reading { headline, whole: headline + letters_time(lang, &because) }
}

/// How long a sentence needs that comes up on the screen, in microseconds.
pub fn reading_time(lang: Lang, sentence: &Rich) -> Micros {
    NOTICED + letters_time(lang, sentence)
}

/// Until a new sentence is noticed.
const NOTICED: Micros = 700_000;

/// Subtitles are read at 17 to 20 letters a second; a syllable of Hangul takes as long as two Latin letters.
fn letters_time(lang: Lang, sentence: &Rich) -> Micros {
    let letter = match lang {
        Lang::En => 50_000,
        Lang::Ko => 85_000,
    };
    sentence.text().chars().count() as Micros * letter
}

/// The headline and its reason; empty if there is nothing to say.
pub fn caption(lang: Lang, caption: &Caption) -> (Rich, Rich) {
    use Arg::{Broker, Code, Ids, Name, Text};
    let told = |en, ko, args: &[Arg]| explain(lang, en, ko, args);
    match caption {
        Caption::Lost { partition, position, leader, failover } => told(
            match failover.lost {
                1 => ["The acknowledged record %0 is gone.", "%2 leads now, and its log lacks it."],
                _ => ["%1 acknowledged records are gone, from %0 on.", "%2 leads now, and its log lacks them."],
            },
            ["ack를 받은 레코드 %1개가 %0부터 유실됐습니다.", "새 리더 %2의 로그에 없는 레코드입니다."],
            &[Code(&record(partition, position.offset)), Text(&failover.lost), Broker(*leader)],
        ),
        Caption::Elected { partition, from, to, replicas, unclean, silent, failover, gone, .. } => {
            let (en, ko) = match failover {
                None => ("%0 now leads %1.", "이제 %0|이 %1의 리더입니다."),
                Some(failover) if failover.lost > 0 => {
                    ("%0 now leads %1. Acknowledged records were lost.", "이제 %0|이 %1의 리더입니다. ack를 받은 레코드가 유실됐습니다.")
                }
                Some(_) if *gone > 0 => (
                    "%0 now leads %1. Gone: %2 record|s sent with acks=0. Nobody had asked for an answer.",
                    "이제 %0|이 %1의 리더입니다. acks=0으로 보낸 레코드 %2개가 사라졌습니다. 응답을 요청하지 않아 프로듀서는 모릅니다.",
                ),
                Some(failover) if failover.lucky && silent.is_some() => (
                    "%0 now leads %1. Safe this time: the copies had arrived in time.",
                    "이제 %0|이 %1의 리더입니다. 제때 복제돼 이번에는 안전합니다.",
                ),
                Some(_) => (
                    "%0 now leads %1. Nothing acknowledged was lost.",
                    "이제 %0|이 %1의 리더입니다. ack를 받은 레코드는 유실되지 않았습니다.",
                ),
            };
            let (why, ko_why) = match (unclean, silent) {
                (true, _) => ("It was not in sync: an unclean election.", "ISR에 없던 복제본이 리더가 된 unclean 선출입니다."),
                (false, Some(_)) => (
                    "The controller fenced %3 after %4 without a heartbeat. In the list of replicas, %5, %0 is the first that may lead.",
                    "컨트롤러가 %4 동안 하트비트가 없던 %3|을 차단했습니다. 복제본 목록 %5에서 리더가 될 수 있는 첫 브로커는 %0입니다.",
                ),
                (false, None) => {
                    ("In the list of replicas, %5, it is the first that may lead.", "복제본 목록 %5에서 리더가 될 수 있는 첫 브로커입니다.")
                }
            };
            let (silent, replicas) = (span(lang, silent.unwrap_or(0)), ids(replicas));
            let args = [Broker(*to), Code(partition), Text(gone), Broker(*from), Text(&silent), Code(&replicas)];
            told([en, why], [ko, ko_why], &args)
        }
        Caption::Offline { partition, barred } => {
            let (why, ko_why) = match barred.len() {
                0 => (
                    "No replica that is sure to have every committed record is in the cluster.",
                    "커밋된 레코드를 모두 가진 것이 확실한 복제본이 클러스터에 없습니다.",
                ),
                many => (
                    if many == 1 {
                        "%1 runs, but may not lead: it was not in sync at the end, so it may lack committed records."
                    } else {
                        "%1 run, but may not lead: they were not in sync at the end, so they may lack committed records."
                    },
                    "%1|은 동작 중이지만 리더가 될 수 없습니다. 마지막에 동기화돼 있지 않아 커밋된 레코드가 없을 수 있습니다.",
                ),
            };
            let args = [Code(partition), Name(&broker_names(lang, barred))];
            told(["%0 has no leader: it is offline.", why], ["%0|은 리더가 없어 오프라인입니다.", ko_why], &args)
        }
        Caption::Truncated { partition, broker, from, to } => told(
            ["%0 truncates %1 from offset %2 to %3.", "The leader's log is different from there on, and followers keep only what it has."],
            [
                "%0|이 %1의 로그 끝을 오프셋 %2에서 %3|로 잘라 냅니다.",
                "거기서부터 리더의 로그와 다릅니다. 팔로워는 리더에 있는 것만 남깁니다.",
            ],
            &[Broker(*broker), Code(partition), Text(from), Text(to)],
        ),
        Caption::Fenced { broker, silent: Some(silent) } => told(
            ["The controller fences %0.", "No heartbeat for %1: its session timed out. While it is fenced, it can't lead."],
            ["컨트롤러가 %0|을 차단합니다.", "%1 동안 하트비트가 없어 세션이 만료됐습니다. 차단된 동안에는 리더가 될 수 없습니다."],
            &[Broker(*broker), Text(&span(lang, *silent))],
        ),
        Caption::Fenced { broker, silent: None } => told(
            ["The controller fences %0.", "It asked for that, to shut down."],
            ["컨트롤러가 %0|을 차단합니다.", "종료하려고 브로커가 스스로 요청했습니다."],
            &[Broker(*broker)],
        ),
        Caption::SessionEnded { broker, silent: Some(silent) } => told(
            ["ZooKeeper ended the session of %0.", "No ping for %1: its session expired, and ZooKeeper deleted its ephemeral node."],
            ["ZooKeeper에서 %0의 세션이 끝났습니다.", "%1 동안 응답이 없어 세션이 만료됐고, 임시 노드도 삭제됐습니다."],
            &[Broker(*broker), Text(&span(lang, *silent))],
        ),
        Caption::SessionEnded { broker, silent: None } => told(
            ["ZooKeeper ended the session of %0.", "It closed its session."],
            ["ZooKeeper에서 %0의 세션이 끝났습니다.", "브로커가 세션을 종료했습니다."],
            &[Broker(*broker)],
        ),
        Caption::ControllerElected { broker, epoch } => told(
            ["%0 becomes the controller, in controller epoch %1.", "It was the first to create the node /controller."],
            ["이제 %0|이 컨트롤러입니다(컨트롤러 에포크 %1).", "/controller 노드를 가장 먼저 만들었습니다."],
            &[Broker(*broker), Text(epoch)],
        ),
        Caption::NoZooKeeper { up: true } => told(
            ["No broker is the controller.", "The first broker to create the node /controller becomes it."],
            ["컨트롤러를 맡은 브로커가 없습니다.", "/controller 노드를 가장 먼저 만드는 브로커가 컨트롤러가 됩니다."],
            &[],
        ),
        Caption::NoZooKeeper { up: false } => told(
            ["ZooKeeper does not answer.", "Leaders go on serving, but no dead broker is noticed and no leader is elected."],
            ["ZooKeeper가 응답하지 않습니다.", "리더는 계속 동작하지만, 브로커가 죽어도 감지되지 않고 새 리더도 선출되지 않습니다."],
            &[],
        ),
        Caption::Unfenced { broker } => told(
            [
                "The controller unfences %0.",
                "Where it follows, it joins the ISR once it has caught up with the leader. Until then it may not lead.",
            ],
            [
                "컨트롤러가 %0의 차단을 해제합니다.",
                "팔로워인 파티션에서는 리더를 따라잡아야 ISR에 들어가고, 그 전에는 리더가 될 수 없습니다.",
            ],
            &[Broker(*broker)],
        ),
        Caption::Activated { controller, epoch } => told(
            [
                "%0 becomes the active controller, in quorum epoch %1.",
                "A majority of the voters elected it. All broker sessions begin anew.",
            ],
            ["이제 %0|이 활성 컨트롤러입니다(쿼럼 에포크 %1).", "투표자 과반이 선출했습니다. 브로커 세션은 모두 새로 시작됩니다."],
            &[Name(&format!("controller-{controller}")), Text(epoch)],
        ),
        Caption::NoController { electing: true } => told(
            ["There is no active controller.", "The voters are electing one."],
            ["활성 컨트롤러가 없습니다.", "투표자들이 새 컨트롤러를 선출하는 중입니다."],
            &[],
        ),
        Caption::NoController { electing: false } => told(
            [
                "There is no active controller.",
                "A majority of the voters is missing. Leaders go on serving, but no broker is fenced and no leader is elected.",
            ],
            [
                "활성 컨트롤러가 없습니다.",
                "투표자 과반이 응답하지 않습니다. 리더는 계속 동작하지만, 브로커가 죽어도 차단되지 않고 새 리더도 선출되지 않습니다.",
            ],
            &[],
        ),
        Caption::IsrShrank { partition, gone, isr } => told(
            ["%0 left the ISR of %1.", "The ISR is %2 now; the high watermark waits for nobody else."],
            ["%0|이 %1의 ISR에서 빠졌습니다.", "이제 ISR은 %2입니다. 하이 워터마크는 다른 복제본을 기다리지 않습니다."],
            &[Name(&broker_names(lang, gone)), Code(partition), Code(&ids(isr))],
        ),
        Caption::IsrGrew { partition, back, isr } => told(
            [
                if back.len() > 1 { "%0 are in the ISR of %1 now." } else { "%0 is in the ISR of %1 now." },
                "The leader has seen that nothing is missing. In sync: %2.",
            ],
            ["이제 %0|이 %1의 ISR에 있습니다.", "리더를 따라잡았습니다. 이제 ISR은 %2입니다."],
            &[Name(&broker_names(lang, back)), Code(partition), Ids(isr)],
        ),
        Caption::Injected { server, api, client, fault } => {
            let (error, late) = match fault {
                Fault::Error(error) => (error.name(), 0),
                Fault::Delay(_, by) => ("", *by),
                Fault::Lose(_) => ("", 0),
            };
            let (en, ko) = match fault {
                Fault::Error(_) => (
                    ["%0 refuses a %1 request of %2: %3.", "You asked for this error. %0 has done nothing else with the request."],
                    ["%0|이 %2의 %1 요청을 거부했습니다: %3.", "지정하신 오류입니다. 요청한 일은 하지 않았습니다."],
                ),
                Fault::Delay(Part::Request, _) => (
                    ["A %1 request of %2 comes %4 later.", "You asked for this delay. All behind it on its connection waits, too."],
                    ["%2의 %1 요청이 %4 늦게 도착합니다.", "지정하신 지연입니다. 같은 연결의 다음 메시지도 기다립니다."],
                ),
                Fault::Delay(Part::Response, _) => (
                    ["The response to a %1 request of %2 comes %4 later.", "You asked for this delay."],
                    ["%2의 %1 요청에 대한 응답이 %4 늦게 도착합니다.", "지정하신 지연입니다."],
                ),
                Fault::Lose(Part::Request) => (
                    ["A %1 request of %2 is lost.", "You asked for this: its connection breaks before %0 gets the request."],
                    ["%2의 %1 요청이 사라졌습니다.", "지정하신 대로 %0|이 요청을 받기 전에 연결이 끊깁니다."],
                ),
                Fault::Lose(Part::Response) => (
                    [
                        "The response to a %1 request of %2 is lost.",
                        "You asked for this: the connection breaks, and %2 can't know what %0 has done.",
                    ],
                    ["%2의 %1 요청에 대한 응답이 사라졌습니다.", "지정하신 대로 연결이 끊겨, %2|은 %0|이 무엇을 했는지 알 수 없습니다."],
                ),
            };
            told(en, ko, &[Name(server), Code(api), Name(client), Code(&error), Text(&span(lang, late))])
        }
        Caption::Refused { partition, error, isr, min } => {
            let (why, ko_why) = match error {
                ErrorCode::NotEnoughReplicas => (
                    "acks=all needs %2 replica|s in sync here (`min.insync.replicas`), and there is only %3.",
                    "acks=all에는 동기화된 복제본이 %2개 필요한데(`min.insync.replicas`) 지금은 %3뿐입니다.",
                ),
                ErrorCode::NotLeaderOrFollower => (
                    "It came to a broker that, as far as it knows, is not the leader.",
                    "요청을 받은 브로커가 알기로는 자신이 리더가 아닙니다.",
                ),
                _ => ("", ""),
            };
            let args = [Code(partition), Code(&error.name()), Text(min), Name(&broker_names(lang, isr))];
            told(["A write to %0 is refused: %1.", why], ["%0 쓰기가 거부됐습니다: %1.", ko_why], &args)
        }
        Caption::Copying { partition, offset, followers, leader, waits } => {
            let en = match followers.len() {
                ..=1 => "%0 is fetching %1 from its leader, %2.",
                _ => "%0 are fetching %1 from its leader, %2.",
            };
            let (why, ko_why) = match waits {
                Some(_) => (
                    "With acks=all, %3 is answered once all in sync ask for offset %4.",
                    "acks=all이므로 ISR의 모든 복제본이 오프셋 %4|을 요청해야 %3|이 ack를 받습니다.",
                ),
                None => ("", ""),
            };
            let (followers, record) = (broker_names(lang, followers), record(partition, *offset));
            let producer = waits.as_deref().unwrap_or_default();
            let args = [Name(&followers), Code(&record), Broker(*leader), Name(&producer), Text(&(offset + 1))];
            told([en, why], ["%0|이 리더 %2에서 %1|을 복제합니다.", ko_why], &args)
        }
        Caption::Confirming { partition, offset, followers, leader } => told(
            [
                if followers.len() > 1 { "%0 ask for what follows %1." } else { "%0 asks for what follows %1." },
                "That tells %2 that the record has arrived.",
            ],
            ["%0|이 %1 다음 레코드를 요청합니다.", "%2|은 이 요청을 받고 복제가 끝났음을 압니다."],
            &[Name(&broker_names(lang, followers)), Code(&record(partition, *offset)), Broker(*leader)],
        ),
        Caption::Sending { producer, partition, records, to, leads, retried } => {
            let (en, ko) = match (retried, leads) {
                (true, _) => ("%0 sends %3 for %1 again, to %2.", "%0|이 %1의 %3|을 %2에 다시 보냅니다."),
                (false, false) => ("%0 sends %3 for %1 to %2.", "%0|이 %1의 %3|을 %2에 보냅니다."),
                (false, true) => ("%0 sends %3 for %1 to its leader, %2.", "%0|이 %1의 %3|을 리더 %2에 보냅니다."),
            };
            let what = match records {
                1 => lang.pick("a record", "레코드").to_owned(),
                _ => say(lang, "%0 records", "레코드 %0개", &[Text(records)]).text(),
            };
            let (why, ko_why) = match leads {
                true => ("", ""),
                false => ("%2 no longer leads it, but %0 hasn't heard of that yet.", "%2|은 이제 리더가 아니지만 %0|은 아직 모릅니다."),
            };
            told([en, why], [ko, ko_why], &[Name(producer), Code(partition), Broker(*to), Text(&what)])
        }
        Caption::Acknowledging { producer, leader, error, late } => {
            let (en, ko) = match (late, error) {
                (true, _) => {
                    ("%1 still gets the answer that %0 sent before it went down.", "%0|이 꺼지기 전에 보낸 응답이 %1에 도착합니다.")
                }
                (_, true) => ("%0 tells %1 that the write failed.", "%0|이 %1에 쓰기 실패를 알립니다."),
                _ => ("%0 acknowledges to %1.", "%0|이 %1에 ack를 보냅니다."),
            };
            told([en, ""], [ko, ""], &[Broker(*leader), Name(producer)])
        }
        Caption::Reading { consumer, partition, offset, leader } => told(
            ["%0 reads %1 from %2.", "Consumers read up to the high watermark."],
            ["%0|이 %2에서 %1|을 읽습니다.", "컨슈머는 하이 워터마크까지 읽습니다."],
            &[Name(consumer), Code(&record(partition, *offset)), Broker(*leader)],
        ),
        Caption::NoAck { client, waiting, .. } => {
            (say(lang, "%0 gets no ack.", "%0|이 ack를 받지 못하고 있습니다.", &[Name(client)]), super::waiting(lang, waiting))
        }
        Caption::Rebalancing { group, missing } => {
            (super::waiting(lang, &Waiting::Rebalance { group: group.clone(), missing: missing.clone() }), Rich::default())
        }
        Caption::Unnoticed { broker, left, client: Some((_, client)), .. } => {
            let (why, ko_why) = match left {
                ..=0 => (
                    "Its session has ended, which the controller sees at its next check.",
                    "세션이 만료됐고, 컨트롤러가 다음 확인 때 알게 됩니다.",
                ),
                _ => (
                    "The controller doesn't know it yet. Until the session ends in %1, writes wait for %0.",
                    "컨트롤러는 아직 모릅니다. 세션이 만료될 때까지 %1 동안 쓰기는 %0|을 기다립니다.",
                ),
            };
            let args = [Broker(*broker), Text(&span(lang, *left)), Name(client)];
            told(["%0 is down, and %2 gets no ack.", why], ["%0|이 죽어서 %2|이 ack를 받지 못하고 있습니다.", ko_why], &args)
        }
        Caption::Unnoticed { broker, left, leads, client: None } => {
            let (why, ko_why) = match (left, leads.len()) {
                (..=0, _) => (
                    "Its session has ended, which the controller sees at its next check.",
                    "세션이 만료됐고, 컨트롤러가 다음 확인 때 알게 됩니다.",
                ),
                (_, 0) => ("It learns that when the session ends, in %1.", "세션이 만료돼야 알게 됩니다. %1 남았습니다."),
                (_, 1..=2) => (
                    "Until its session ends in %1, it is still listed as leader of %3, and writes there wait.",
                    "세션이 만료될 때까지 %1 동안 %3의 리더로 남아 있고, 그곳의 쓰기는 기다립니다.",
                ),
                _ => (
                    "Until its session ends in %1, it is still listed as leader of %2 partition|s, and their writes wait.",
                    "세션이 만료될 때까지 %1 동안 파티션 %2개의 리더로 남아 있고, 그 파티션의 쓰기는 기다립니다.",
                ),
            };
            let args = [Broker(*broker), Text(&span(lang, *left)), Text(&leads.len()), Code(&list(leads))];
            let en = "%0 is down, and the controller does not know it yet.";
            told([en, why], ["%0|이 죽었지만 컨트롤러는 아직 모릅니다.", ko_why], &args)
        }
        Caption::Down { brokers, under_replicated } => told(
            [
                if brokers.len() == 1 { "%0 is down." } else { "%0 are down." },
                "Under-replicated partitions: %1. A power button starts a broker again.",
            ],
            ["%0|이 꺼져 있습니다.", "파티션 %1개의 복제본이 부족합니다. 전원 버튼을 누르면 다시 켜집니다."],
            &[Name(&broker_names(lang, brokers)), Text(under_replicated)],
        ),
        Caption::UnderReplicated { partitions } => told(
            [
                if *partitions == 1 { "One partition is under-replicated." } else { "%0 partitions are under-replicated." },
                "Every broker runs; not every replica is in sync.",
            ],
            ["파티션 %0개의 복제본이 부족합니다.", "브로커는 모두 동작하지만 동기화되지 않은 복제본이 있습니다."],
            &[Text(partitions)],
        ),
        Caption::Paused { broker } => told(
            ["%0 is paused.", "Its connections stay open, so no other node notices."],
            ["%0|이 멈춰 있습니다.", "연결이 유지되므로 다른 노드는 알지 못합니다."],
            &[Broker(*broker)],
        ),
        Caption::Starting { broker, waits: true } => told(
            ["%0 is starting.", "It can register once its old session has timed out."],
            ["%0|이 시작합니다.", "이전 세션이 만료돼야 등록됩니다."],
            &[Broker(*broker)],
        ),
        Caption::Starting { broker, waits: false } => told(
            ["%0 is starting.", "It is unfenced once it has read the cluster's metadata."],
            ["%0|이 시작합니다.", "메타데이터를 다 읽으면 클러스터에 합류합니다."],
            &[Broker(*broker)],
        ),
        Caption::Stopping { broker } => {
            told(["%0 hands its leaderships over before it stops.", ""], ["%0|이 종료하기 전에 리더를 넘깁니다.", ""], &[Broker(*broker)])
        }
        Caption::LinkCut { from, to, one_way, .. } => {
            let (en, ko) = match one_way {
                true => ("No packets pass from %0 to %1.", "%0에서 %1|로 가는 패킷이 막혔습니다."),
                false => ("No packets pass between %0 and %1.", "%0|과 %1 사이의 패킷이 막혔습니다."),
            };
            told(
                [en, "No node is notified of a cut: it shows when a timeout ends."],
                [ko, "링크가 끊겨도 알림은 없습니다. 타임아웃이 나야 알 수 있습니다."],
                &[Name(from), Name(to)],
            )
        }
        Caption::LostBefore { partition, position, count } => {
            let (en, ko) = match count {
                1 => ("%1 is lost, though it was acknowledged.", "%1|은 ack를 받았지만 유실됐습니다."),
                _ => ("%0 acknowledged records are lost, among them %1.", "ack를 받은 레코드 %0개가 유실됐습니다(%1 등)."),
            };
            told(
                [en, "The leader's log doesn't have it."],
                [ko, "리더의 로그에 없습니다."],
                &[Text(count), Code(&record(partition, position.offset))],
            )
        }
        Caption::Waits { consumer, waiting, .. } => {
            let (en, ko) = match waiting {
                Waiting::Assignment { .. } | Waiting::NewPartitions { .. } | Waiting::GroupType { .. } | Waiting::Topic => {
                    ("%0 has nothing to read.", "%0|은 읽을 파티션이 없습니다.")
                }
                Waiting::MemberSession { .. } => ("%0 is silent.", "%0|이 응답하지 않습니다."),
                _ => ("%0 can't read on.", "%0|은 더 읽지 못합니다."),
            };
            (say(lang, en, ko, &[Name(consumer)]), super::waiting(lang, waiting))
        }
        Caption::Unread { group, records, busy } => {
            let (why, ko_why) = match busy {
                Some(_) => (
                    "%2 took too long for its last records, so the group dropped it. With its next `poll()` it joins again.",
                    "%2|은 레코드 처리가 너무 오래 걸려 그룹에서 제외됐습니다. 다음 `poll()`에서 다시 합류합니다.",
                ),
                None => ("The group has no members.", "그룹에 멤버가 없습니다."),
            };
            let args = [Name(group), Text(records), Name(&busy.as_deref().unwrap_or_default())];
            let ko = "그룹 %0|을 위해 읽는 컨슈머가 없고, 레코드 %1개가 기다립니다.";
            told(["Nobody reads for group %0, and %1 record|s wait.", why], [ko, ko_why], &args)
        }
        Caption::Behind { group, records } => told(
            ["Group %0 is %1 records behind.", "Its members have yet to read them."],
            ["그룹 %0|이 레코드 %1개만큼 뒤처져 있습니다.", "멤버가 아직 읽지 않은 레코드입니다."],
            &[Name(group), Text(records)],
        ),
        Caption::NoProducer => told(
            ["Every replica is in sync, and nobody sends yet.", "Add a producer, or fail a broker."],
            ["모든 복제본이 동기화됐고, 레코드를 보내는 프로듀서는 아직 없습니다.", "프로듀서를 추가하거나 브로커를 꺼 보세요."],
            &[],
        ),
        Caption::NoTopic => told(["There is no topic yet.", "Add one."], ["아직 토픽이 없습니다.", "하나 추가해 보세요."], &[]),
        Caption::Quiet { partitions, can_send } => {
            let (next, ko_next) = match can_send {
                true => ("Click Send, or fail a broker.", "레코드를 보내거나 브로커를 꺼 보세요."),
                false => ("Fail a broker, and see what your application does.", "브로커를 끄고 애플리케이션이 어떻게 되는지 보세요."),
            };
            told(
                ["All is in sync: %0 partition|s, every replica is in the ISR.", next],
                ["모두 동기화됨: 파티션 %0개, 모든 복제본이 ISR에 있습니다.", ko_next],
                &[Text(partitions)],
            )
        }
    }
}

//! The texts under the scene: a headline and a reason for each [`Caption`], and the label that explains the playback speed.

use super::say::{explain, say};
use super::{Arg, Lang, Rich, Word, broker_names, format_duration_us, format_ids, format_list, format_position};
use crate::kafka::errors::ErrorCode;
use crate::kafka::fault::{CallPart, RequestFault};
use crate::scene::caption::Caption;
use crate::scene::director::PaceReason;
use crate::scene::journey::{Journey, JourneyRecords, JourneyStep, Obstacle};
use crate::scene::narrator::ReadingTime;
use crate::scene::waiting::WaitReason;
use crate::sim::Micros;

/// The label that explains the current playback speed.
pub fn pace_reason_label(reason: PaceReason) -> Word {
    match reason {
        PaceReason::Record => Word::SlowRecord,
        PaceReason::Acknowledgement => Word::SlowAck,
        PaceReason::Reading => Word::SlowRead,
        PaceReason::Decision => Word::SlowIsr,
        PaceReason::Election => Word::SlowElection,
        PaceReason::Truncation => Word::SlowTruncation,
        PaceReason::Rebalance => Word::SlowRebalance,
        PaceReason::Explained => Word::SlowExplained,
        PaceReason::JustHappened => Word::SlowAct,
        PaceReason::Quiet => Word::OnlyBackground,
        PaceReason::FaultPending => Word::FastFault,
        PaceReason::AllBrokersDown => Word::NobodyRuns,
        PaceReason::Fixed => Word::FixedWhy,
        PaceReason::Live => Word::LiveWhy,
    }
}

/// The time needed to read a caption.
pub fn caption_reading_time(lang: Lang, shown_caption: &Caption) -> ReadingTime {
    let (headline, because) = describe_caption(lang, shown_caption, true);
    let headline = reading_time(lang, &headline);
    ReadingTime { headline, whole: headline + letters_time(lang, &because) }
}

/// The time needed to notice and read a new sentence, in real microseconds.
pub fn reading_time(lang: Lang, sentence: &Rich) -> Micros {
    NOTICE_DELAY + letters_time(lang, sentence)
}

/// The time that a reader needs to notice a new sentence, in real microseconds.
const NOTICE_DELAY: Micros = 1_000_000;

/// The reading time for a sentence's characters. A Hangul syllable takes as long as two Latin letters.
fn letters_time(lang: Lang, sentence: &Rich) -> Micros {
    let letter = match lang {
        Lang::En => 30_000,
        Lang::Ko => 60_000,
    };
    sentence.text().chars().count() as Micros * letter
}

/// Returns a caption's headline and its reason. The reason may be empty. `with_hint` appends a suggestion for what to do next; quiz
/// questions set it to false.
pub fn describe_caption(lang: Lang, caption: &Caption, with_hint: bool) -> (Rich, Rich) {
    let (headline, because) = statement(lang, caption);
    let hint = hint(caption).filter(|_| with_hint).map(|(en, ko)| say(lang, en, ko, &[]));
    (headline, Rich::join_sentences([because].into_iter().chain(hint)))
}

fn hint(caption: &Caption) -> Option<(&'static str, &'static str)> {
    Some(match caption {
        Caption::Record(Journey { step: JourneyStep::Sending { leads: true, retried: false, .. }, .. }) | Caption::Streaming { .. } => {
            ("Click a record in flight to lose or delay it.", "전송 중인 레코드를 누르면 유실시키거나 늦출 수 있습니다.")
        }
        Caption::Down { .. } => ("A broker's power button starts it again.", "브로커의 전원 버튼을 누르면 다시 켜집니다."),
        Caption::NoProducer => ("Add one, or switch a broker off.", "프로듀서를 추가하거나 브로커를 꺼 보세요."),
        Caption::NoTopic => ("Add one.", "하나 추가해 보세요."),
        Caption::Quiet { can_send: true } => ("Send a record, or switch a broker off.", "레코드를 보내거나 브로커를 꺼 보세요."),
        Caption::Quiet { can_send: false } => {
            ("Switch a broker off, and see what your application does.", "브로커를 끄고 애플리케이션이 어떻게 되는지 보세요.")
        }
        _ => return None,
    })
}

/// The caption for a step of a record's journey. The followed record is named by its key.
fn journey(lang: Lang, Journey { records, partition, client, step }: &Journey) -> (Rich, Rich) {
    use Arg::{Broker, Code, Name, Text};
    let name = match records {
        JourneyRecords::Followed(followed) => match &followed.key {
            Some(key) => format!("{key}{}", lang.pick("", " 레코드")),
            None => lang.pick("the record", "레코드").to_owned(),
        },
        JourneyRecords::Count(count) => say(lang, "%0 record|s", "레코드 %0개", &[Text(count)]).text(),
        JourneyRecords::At(offset) => format_position(partition, *offset),
    };
    let name = match records {
        JourneyRecords::Followed(followed) if followed.key.is_some() => Name(&name),
        JourneyRecords::At(_) => Code(&name),
        _ => Text(&name),
    };
    // %0 is the client, %1 the record and %2 its partition. %3 and %4 differ from step to step.
    let told = |en, ko, third: Arg, fourth: Arg| explain(lang, en, ko, &[Name(client), name, Code(partition), third, fourth]);
    let none = Text(&"");
    match step {
        JourneyStep::Pending { retried: false } => {
            told(["%0 is sending %1 to %2.", ""], ["%0|이 %1|을 %2|로 보내는 중입니다.", ""], none, none)
        }
        JourneyStep::Pending { retried: true } => told(
            ["%0 got no ack for %1, so it tries again.", "A producer keeps each record until it is acknowledged or its time runs out."],
            ["%0|이 %1의 ack를 받지 못해 다시 시도합니다.", "프로듀서는 ack를 받거나 제한 시간이 지날 때까지 레코드를 보관합니다."],
            none,
            none,
        ),
        JourneyStep::Sending { to, leads: false, .. } => told(
            ["%0 sends %1 to %3.", "That broker no longer leads %2, but %0 does not know it."],
            ["%0|이 %1|을 %3에 보냅니다.", "이 브로커는 이제 %2의 리더가 아니지만 %0|은 아직 모릅니다."],
            Broker(*to),
            none,
        ),
        JourneyStep::Sending { to, retried, .. } => {
            let (en, ko) = match retried {
                true => ("%0 sends %1 again, to %3, the leader of %2.", "%0|이 %1|을 %2의 리더 %3에 다시 보냅니다."),
                false => ("%0 sends %1 to %3, the leader of %2.", "%0|이 %1|을 %2의 리더 %3에 보냅니다."),
            };
            told([en, ""], [ko, ""], Broker(*to), none)
        }
        JourneyStep::Copying { leader, only, waits } => {
            let (en, ko) = match only {
                Some(_) => ("The follower %4 fetches %1 from the leader, %3.", "팔로워 %4|이 리더 %3에서 %1|을 가져옵니다."),
                None => ("The followers fetch %1 from the leader, %3.", "팔로워들이 리더 %3에서 %1|을 가져옵니다."),
            };
            let (why, ko_why) = match waits {
                true => {
                    ("%0 gets its ack once every in-sync replica has the record.", "동기화된 복제본이 모두 저장해야 %0|이 ack를 받습니다.")
                }
                false => ("", ""),
            };
            told([en, why], [ko, ko_why], Broker(*leader), Broker(only.unwrap_or_default()))
        }
        JourneyStep::Confirming { leader } => told(
            ["A follower's next fetch tells %3 that it has %1.", ""],
            ["팔로워가 다음 fetch 요청으로 %1|을 저장했음을 %3에 알립니다.", ""],
            Broker(*leader),
            none,
        ),
        JourneyStep::Answering { broker, error: ErrorCode::None } => told(
            ["The ack for %1 is on its way from %3 to %0.", ""],
            ["%3|이 보낸 %1의 ack가 %0에 가고 있습니다.", ""],
            Broker(*broker),
            none,
        ),
        JourneyStep::Answering { broker, error } => told(
            ["%3 answers %0 that writing %1 failed: %4.", ""],
            ["%3|이 %1 쓰기에 실패했다고 %0에 응답합니다: %4.", ""],
            Broker(*broker),
            Code(&error.name()),
        ),
        JourneyStep::Reading { broker } => told(
            ["%0 reads %1 from %3.", "Consumers get only committed records."],
            ["%0|이 %3에서 %1|을 읽습니다.", "컨슈머는 커밋된 레코드만 읽습니다."],
            Broker(*broker),
            none,
        ),
        JourneyStep::Blocked(obstacle) => {
            let (why, ko_why, broker) = match obstacle {
                Obstacle::NoLeader => ("%2 has no leader.", "%2에 리더가 없습니다.", 0),
                Obstacle::Leader(id) => (
                    "%3, the leader of %2, does not answer, and no new leader has been elected.",
                    "%2의 리더 %3|이 응답하지 않고, 새 리더는 아직 선출되지 않았습니다.",
                    *id,
                ),
                Obstacle::Link(id) => ("The link to %3, the leader of %2, is cut.", "%2의 리더 %3|로 가는 링크가 끊겼습니다.", *id),
                Obstacle::Follower(id) => (
                    "The follower %3 still counts as in sync for %2, but has not confirmed its copy.",
                    "팔로워 %3|은 아직 %2의 동기화된 복제본으로 간주되지만, 복제했다는 확인이 오지 않았습니다.",
                    *id,
                ),
                Obstacle::MinIsr { isr, min } => {
                    return told(
                        ["%0 is waiting for the ack for %1.", "%2 needs %4 in-sync replicas (`min.insync.replicas`), and has only %3."],
                        ["%0|이 %1의 ack를 기다립니다.", "%2에는 동기화된 복제본이 %4개 필요한데(`min.insync.replicas`) %3개뿐입니다."],
                        Text(isr),
                        Text(min),
                    );
                }
            };
            told(["%0 is waiting for the ack for %1.", why], ["%0|이 %1의 ack를 기다립니다.", ko_why], Broker(broker), none)
        }
        JourneyStep::Acknowledged { position, retried } => {
            let (en, ko) = match retried {
                true => ("The retry worked: %0 has the ack for %1.", "재시도가 성공해 %0|이 %1의 ack를 받았습니다."),
                false => ("%0 has the ack for %1.", "%0|이 %1의 ack를 받았습니다."),
            };
            let (why, ko_why) = match position {
                Some(_) => ("It is stored in %2 at offset %3.", "%2의 오프셋 %3에 저장됐습니다."),
                None => ("", ""),
            };
            told([en, why], [ko, ko_why], Text(&position.map_or(0, |position| position.offset)), none)
        }
        JourneyStep::Unasked => told(
            ["%0 has sent %1 with acks=0.", "It gets no ack, so it never learns whether the record was stored."],
            ["%0|이 %1|을 acks=0으로 보냈습니다.", "ack를 받지 않으므로 레코드가 저장됐는지 알 수 없습니다."],
            none,
            none,
        ),
        JourneyStep::Failed(error) => {
            told(["%0 has given up on %1: %3.", ""], ["%0|이 %1 전송을 포기했습니다: %3.", ""], Code(error), none)
        }
    }
}

/// Says how many of the counted partitions belong to internal topics, which the picture does not show.
fn internal_share(lang: Lang, internal: usize) -> Rich {
    if internal == 0 {
        return Rich::default();
    }
    say(lang, "Kafka's internal topics account for %0.", "그중 %0개는 Kafka 내부 토픽의 파티션입니다.", &[Arg::Text(&internal)])
}

fn statement(lang: Lang, caption: &Caption) -> (Rich, Rich) {
    use Arg::{Broker, Code, Ids, Name, Text};
    let told = |en, ko, args: &[Arg]| explain(lang, en, ko, args);
    match caption {
        Caption::Lost { partition, position, leader, failover } => told(
            match failover.lost {
                1 => ["The acknowledged record %0 is gone.", "%2 leads now, and its log lacks it."],
                _ => ["%1 acknowledged records are gone, from %0 on.", "%2 leads now, and its log lacks them."],
            },
            ["ack를 받은 레코드 %1개가 %0부터 유실됐습니다.", "새 리더 %2의 로그에 없는 레코드입니다."],
            &[Code(&format_position(partition, position.offset)), Text(&failover.lost), Broker(*leader)],
        ),
        Caption::Elected { partition, from, to, replicas, unclean, is_preferred, silent, failover, gone, has_loss, .. } => {
            let (outcome, ko_outcome) = match failover {
                None => ("", ""),
                Some(failover) if failover.lost > 0 => ("Acknowledged records were lost.", "ack를 받은 레코드가 유실됐습니다."),
                Some(_) if *gone > 0 => (
                    "Gone: %2 record|s sent with acks=0. The producer does not know.",
                    "acks=0으로 보낸 레코드 %2개가 사라졌고, 프로듀서는 이를 모릅니다.",
                ),
                Some(_) if *has_loss => ("This election lost no further record.", "이번 선출로 더 유실된 레코드는 없습니다."),
                Some(failover) if failover.early_ack_survived && silent.is_some() => {
                    ("Safe this time: the copies had arrived in time.", "제때 복제돼 이번에는 안전합니다.")
                }
                Some(_) => ("Nothing acknowledged was lost.", "ack를 받은 레코드는 유실되지 않았습니다."),
            };
            let (why, ko_why) = match (unclean, silent) {
                (true, _) => ("%0 was not in sync, so this is an unclean election.", "ISR에 없던 복제본이 리더가 된 unclean 선출입니다."),
                (false, Some(_)) => (
                    "%3 sent no heartbeat for %4. Of the replicas %5, %0 is the first that may lead.",
                    "%3의 하트비트가 %4 동안 없었습니다. 복제본 %5 중 리더가 될 수 있는 첫 브로커는 %0입니다.",
                ),
                (false, None) if *is_preferred => (
                    "%3 has not failed. Kafka regularly hands each partition back to the first of its replicas, here %5.",
                    "%3에 장애가 난 것은 아닙니다. Kafka는 주기적으로 복제본 목록(%5)의 첫 브로커에 리더를 돌려줍니다.",
                ),
                (false, None) => ("Of the replicas %5, it is the first that may lead.", "복제본 %5 중 리더가 될 수 있는 첫 브로커입니다."),
            };
            let (silent, replicas) = (format_duration_us(lang, silent.unwrap_or(0)), format_ids(replicas));
            let args = [Broker(*to), Code(partition), Text(gone), Broker(*from), Text(&silent), Code(&replicas)];
            let (en, ko) = match is_preferred {
                true => {
                    ("The controller chose %0, the preferred leader, to lead %1.", "컨트롤러가 %1의 리더를 선호 리더 %0|로 옮겼습니다.")
                }
                false => ("The controller (not ZooKeeper) chose %0 to lead %1.", "컨트롤러(주키퍼가 아님)가 %0|을 %1의 리더로 뽑았습니다."),
            };
            let (headline, because) = told([en, why], [ko, ko_why], &args);
            (Rich::join_sentences([headline, say(lang, outcome, ko_outcome, &args)]), because)
        }
        Caption::Offline { partition, barred } => {
            let (why, ko_why) = match barred.len() {
                0 => (
                    "No replica that is sure to have every committed record is available.",
                    "커밋된 레코드를 모두 가진 것이 확실한 복제본 중 동작하는 것이 없습니다.",
                ),
                many => (
                    if many == 1 {
                        "%1 is running but may not lead: it had crashed or fallen behind, so it may lack committed records."
                    } else {
                        "%1 are running but may not lead: they had crashed or fallen behind, so they may lack committed records."
                    },
                    "%1|은 동작 중이지만 리더가 될 수 없습니다. 비정상 종료했거나 뒤처졌던 복제본이라 커밋된 레코드가 빠져 있을 수 있습니다.",
                ),
            };
            let args = [Code(partition), Name(&broker_names(lang, barred))];
            told(["%0 has no leader: it is offline.", why], ["%0|은 리더가 없어 오프라인입니다.", ko_why], &args)
        }
        Caption::Truncated { partition, broker, from, to } => told(
            [
                "%0 truncated its log of %1 from offset %2 back to %3.",
                "The leader's log differed from there on, and a follower keeps only what the leader has.",
            ],
            [
                "%0|이 %1의 로그 끝을 오프셋 %2에서 %3|로 잘라 냈습니다.",
                "거기서부터 리더의 로그와 달랐습니다. 팔로워는 리더에 있는 것만 남깁니다.",
            ],
            &[Broker(*broker), Code(partition), Text(from), Text(to)],
        ),
        Caption::Fenced { broker, silent: Some(silent) } => told(
            ["The controller fences %0.", "No heartbeat for %1: its session timed out. While it is fenced, it can't lead."],
            ["컨트롤러가 %0|을 차단합니다.", "%1 동안 하트비트가 없어 세션이 만료됐습니다. 차단된 동안에는 리더가 될 수 없습니다."],
            &[Broker(*broker), Text(&format_duration_us(lang, *silent))],
        ),
        Caption::Fenced { broker, silent: None } => told(
            ["The controller fences %0.", "The broker asked for this, because it is shutting down."],
            ["컨트롤러가 %0|을 차단합니다.", "종료하려고 브로커가 스스로 요청했습니다."],
            &[Broker(*broker)],
        ),
        Caption::SessionEnded { broker, silent: Some(silent) } => told(
            ["ZooKeeper ended the session of %0.", "No ping for %1: its session expired, and ZooKeeper deleted its ephemeral node."],
            ["ZooKeeper에서 %0의 세션이 끝났습니다.", "%1 동안 응답이 없어 세션이 만료됐고, 임시 노드도 삭제됐습니다."],
            &[Broker(*broker), Text(&format_duration_us(lang, *silent))],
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
            ["No broker is the controller.", "The first broker to create the node /controller takes the role."],
            ["컨트롤러를 맡은 브로커가 없습니다.", "/controller 노드를 가장 먼저 만드는 브로커가 컨트롤러가 됩니다."],
            &[],
        ),
        Caption::NoZooKeeper { up: false } => told(
            ["ZooKeeper does not answer.", "Leaders keep serving, but no dead broker is noticed and no leader is elected."],
            ["ZooKeeper가 응답하지 않습니다.", "리더는 계속 동작하지만, 브로커가 죽어도 감지되지 않고 새 리더도 선출되지 않습니다."],
            &[],
        ),
        Caption::Unfenced { broker } => told(
            ["The controller unfences %0.", "As a follower, it rejoins the ISR once it has caught up with the leader."],
            ["컨트롤러가 %0의 차단을 해제합니다.", "팔로워인 파티션에서는 리더를 따라잡으면 ISR에 다시 들어갑니다."],
            &[Broker(*broker)],
        ),
        Caption::Activated { controller, epoch } => told(
            [
                "%0 becomes the active controller, in quorum epoch %1.",
                "A majority of the voters elected it. All broker sessions start again.",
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
                "A majority of the voters is missing. Leaders keep serving, but no broker is fenced and no leader is elected.",
            ],
            [
                "활성 컨트롤러가 없습니다.",
                "투표자 과반이 응답하지 않습니다. 리더는 계속 동작하지만, 브로커가 죽어도 차단되지 않고 새 리더도 선출되지 않습니다.",
            ],
            &[],
        ),
        Caption::IsrShrank { partition, gone, isr } => told(
            ["%0 left the ISR of %1.", "The ISR is now %2. Only replicas in the ISR count for acks=all."],
            ["%0|이 %1의 ISR에서 빠졌습니다.", "이제 ISR은 %2입니다. acks=all은 ISR에 있는 복제본만 기다립니다."],
            &[Name(&broker_names(lang, gone)), Code(partition), Code(&format_ids(isr))],
        ),
        Caption::IsrGrew { partition, back, isr } => told(
            [
                if back.len() > 1 { "%0 are in the ISR of %1 now." } else { "%0 is in the ISR of %1 now." },
                "A follower joins once it has caught up with the leader. In sync: %2.",
            ],
            ["이제 %0|이 %1의 ISR에 있습니다.", "리더를 따라잡았습니다. 이제 ISR은 %2입니다."],
            &[Name(&broker_names(lang, back)), Code(partition), Ids(isr)],
        ),
        Caption::Injected { server, api, client, fault } => {
            let (error, late) = match fault {
                RequestFault::Error(error) => (error.name(), 0),
                RequestFault::Delay(_, by) => ("", *by),
                RequestFault::Lose(_) => ("", 0),
            };
            let (en, ko) = match fault {
                RequestFault::Error(_) => (
                    ["%0 refused a %1 request from %2: %3.", "You asked for this error. %0 did not process the request."],
                    ["%0|이 %2의 %1 요청을 거부했습니다: %3.", "직접 지정한 오류입니다. 요청은 처리되지 않았습니다."],
                ),
                RequestFault::Delay(CallPart::Request, _) => (
                    [
                        "A %1 request from %2 was delayed by %4.",
                        "You asked for this delay. It also holds up everything behind it on the connection.",
                    ],
                    ["%2의 %1 요청을 %4 늦췄습니다.", "직접 지정한 지연입니다. 같은 연결의 다음 메시지도 기다립니다."],
                ),
                RequestFault::Delay(CallPart::Response, _) => (
                    ["The response to a %1 request from %2 was delayed by %4.", "You asked for this delay."],
                    ["%2의 %1 요청에 대한 응답을 %4 늦췄습니다.", "직접 지정한 지연입니다."],
                ),
                RequestFault::Lose(CallPart::Request) => (
                    ["A %1 request from %2 was lost.", "You asked for this: the connection broke before %0 got the request."],
                    ["%2의 %1 요청이 유실됐습니다.", "지정한 대로 %0|이 요청을 받기 전에 연결이 끊겼습니다."],
                ),
                RequestFault::Lose(CallPart::Response) => (
                    [
                        "The response to a %1 request from %2 was lost.",
                        "You asked for this: the connection broke, so %2 can't know whether %0 processed it.",
                    ],
                    ["%2의 %1 요청에 대한 응답이 유실됐습니다.", "지정한 대로 연결이 끊겨, %2|은 %0|이 요청을 처리했는지 알 수 없습니다."],
                ),
            };
            told(en, ko, &[Name(server), Code(api), Name(client), Code(&error), Text(&format_duration_us(lang, late))])
        }
        Caption::Refused { partition, error, isr, min } => {
            let (why, ko_why) = match error {
                // `ReplicaManager.handleProduceAppend` uses this error for transactions too, because producers retry it.
                ErrorCode::NotEnoughReplicas if isr.len() as i32 >= *min => (
                    "The ISR is large enough now. Kafka also uses this error if it cannot check a transaction with its coordinator.",
                    "지금 ISR은 충분합니다. Kafka는 코디네이터에게 트랜잭션을 확인하지 못할 때도 이 오류를 씁니다.",
                ),
                ErrorCode::NotEnoughReplicas => (
                    "acks=all needs %2 replica|s in sync here (`min.insync.replicas`), and there is only %3.",
                    "acks=all에는 동기화된 복제본이 %2개 필요한데(`min.insync.replicas`) 지금은 %3뿐입니다.",
                ),
                ErrorCode::NotLeaderOrFollower => (
                    "It reached a broker that does not consider itself the leader.",
                    "요청을 받은 브로커는 자신이 리더가 아니라고 알고 있습니다.",
                ),
                _ => ("", ""),
            };
            let args = [Code(partition), Code(&error.name()), Text(min), Name(&broker_names(lang, isr))];
            told(["A write to %0 was refused: %1.", why], ["%0 쓰기가 거부됐습니다: %1.", ko_why], &args)
        }
        Caption::Record(on_its_way) => journey(lang, on_its_way),
        Caption::NoAck { client, waiting, .. } => {
            (say(lang, "%0 gets no ack.", "%0|이 ack를 받지 못하고 있습니다.", &[Name(client)]), super::describe_wait_reason(lang, waiting))
        }
        Caption::Rebalancing { group, missing } => {
            (super::describe_wait_reason(lang, &WaitReason::Rebalance { group: group.clone(), missing: missing.clone() }), Rich::default())
        }
        Caption::Unnoticed { broker, left, client: Some((_, client)), .. } => {
            let (why, ko_why) = match left {
                ..=0 => (
                    "Its session has expired. The controller will notice at its next check.",
                    "세션이 만료됐고, 컨트롤러가 다음 확인 때 알게 됩니다.",
                ),
                _ => (
                    "The controller doesn't know it yet. Until the session ends in %1, writes wait for %0.",
                    "컨트롤러는 아직 모릅니다. 세션이 만료될 때까지 %1 동안 쓰기는 %0|을 기다립니다.",
                ),
            };
            let args = [Broker(*broker), Text(&format_duration_us(lang, *left)), Name(client)];
            told(["%0 is down, and %2 gets no ack.", why], ["%0|이 죽어서 %2|이 ack를 받지 못하고 있습니다.", ko_why], &args)
        }
        Caption::Unnoticed { broker, left, leads, client: None } => {
            let (why, ko_why) = match (left, leads.len()) {
                (..=0, _) => (
                    "Its session has expired. The controller will notice at its next check.",
                    "세션이 만료됐고, 컨트롤러가 다음 확인 때 알게 됩니다.",
                ),
                (_, 0) => ("It will notice when the broker's session expires, in %1.", "세션이 만료돼야 알게 됩니다. %1 남았습니다."),
                (_, 1..=2) => (
                    "Until its session ends in %1, it is still listed as leader of %3, and writes there wait.",
                    "세션이 만료될 때까지 %1 동안 %3의 리더로 남아 있고, 이 파티션에 대한 쓰기는 대기합니다.",
                ),
                _ => (
                    "Until its session ends in %1, it is still listed as leader of %2 partition|s, and their writes wait.",
                    "세션이 만료될 때까지 %1 동안 파티션 %2개의 리더로 남아 있고, 이 파티션들에 대한 쓰기는 대기합니다.",
                ),
            };
            let args = [Broker(*broker), Text(&format_duration_us(lang, *left)), Text(&leads.len()), Code(&format_list(leads))];
            let en = "%0 is down, and the controller does not know it yet.";
            told([en, why], ["%0|이 죽었지만 컨트롤러는 아직 모릅니다.", ko_why], &args)
        }
        Caption::Down { brokers, under_replicated, internal } => {
            let (headline, because) = told(
                [if brokers.len() == 1 { "%0 is down." } else { "%0 are down." }, "Under-replicated partitions: %1."],
                ["%0|이 꺼져 있습니다.", "파티션 %1개의 복제본이 부족합니다."],
                &[Name(&broker_names(lang, brokers)), Text(under_replicated)],
            );
            (headline, Rich::join_sentences([because, internal_share(lang, *internal)]))
        }
        Caption::UnderReplicated { partitions, internal } => {
            let (headline, because) = told(
                [
                    if *partitions == 1 { "One partition is under-replicated." } else { "%0 partitions are under-replicated." },
                    "Every broker is running, but some replicas are not in sync.",
                ],
                ["파티션 %0개의 복제본이 부족합니다.", "브로커는 모두 동작하지만 동기화되지 않은 복제본이 있습니다."],
                &[Text(partitions)],
            );
            (headline, Rich::join_sentences([internal_share(lang, *internal), because]))
        }
        Caption::InternalOffline { cause: Some(cause), .. } => (
            say(lang, "A group has no coordinator.", "코디네이터가 없는 그룹이 있습니다.", &[]),
            super::diagnosis::describe_cause(lang, cause, &[]),
        ),
        Caption::InternalOffline { partitions, .. } => told(
            ["Kafka's internal topics have %0 offline partition|s.", "The groups and transactions stored there have no coordinator."],
            ["Kafka 내부 토픽의 파티션 %0개가 오프라인입니다.", "여기에 저장되는 그룹과 트랜잭션에는 코디네이터가 없습니다."],
            &[Text(partitions)],
        ),
        Caption::Reassigning { partition, adding } => {
            let waiting = WaitReason::Reassignment { partition: partition.clone(), adding: adding.clone() };
            (super::describe_wait_reason(lang, &waiting), Rich::default())
        }
        Caption::DiskFull { broker } => told(
            ["%0 is down, and its disk is full.", "It needs more space before it can start."],
            ["%0|이 꺼져 있고 디스크가 꽉 찼습니다.", "공간이 생겨야 다시 시작할 수 있습니다."],
            &[Broker(*broker)],
        ),
        Caption::Copying { partition, broker, is_gaining } => {
            let (en, ko) = match is_gaining {
                true => ("It is in sync only once it has the whole log.", "로그를 모두 받아야 동기화됩니다."),
                false => ("The log grows at least as fast as the copy.", "로그가 늘어나는 속도를 복제가 앞서지 못합니다."),
            };
            told(["%0 is copying %1.", en], ["%0|이 %1|을 복제하고 있습니다.", ko], &[Broker(*broker), Code(partition)])
        }
        Caption::Failing { consumer, partition, offset } => told(
            ["%0 has failed on %1.", "The records behind it wait for the next attempt."],
            ["%0|이 %1 처리에 실패했습니다.", "뒤의 레코드는 다음 시도를 기다립니다."],
            &[Name(consumer), Code(&format_position(partition, *offset))],
        ),
        Caption::Paused { broker } => told(
            ["%0 is paused.", "Its connections stay open, so other nodes notice only when a timeout expires."],
            ["%0|이 멈춰 있습니다.", "연결이 유지되므로 다른 노드는 타임아웃이 나야 알 수 있습니다."],
            &[Broker(*broker)],
        ),
        Caption::Starting { broker, waits: true } => told(
            ["%0 is starting.", "It can register once its old session has timed out."],
            ["%0|이 시작하는 중입니다.", "이전 세션이 만료돼야 등록됩니다."],
            &[Broker(*broker)],
        ),
        Caption::Starting { broker, waits: false } => told(
            ["%0 is starting.", "It joins the cluster once it has read the metadata."],
            ["%0|이 시작하는 중입니다.", "메타데이터를 다 읽으면 클러스터에 합류합니다."],
            &[Broker(*broker)],
        ),
        Caption::Stopping { broker } => told(
            ["%0 hands its partitions to other leaders before it stops.", ""],
            ["%0|이 종료하기 전에 리더를 넘깁니다.", ""],
            &[Broker(*broker)],
        ),
        Caption::LinkCut { from, to, one_way, others, .. } => {
            let (en, ko) = match one_way {
                _ if *others > 0 => (
                    "The link from %0 to %1 is cut, along with %2 other link|s.",
                    "%0에서 %1|로 가는 링크와 그 밖의 링크 %2개가 끊겼습니다.",
                ),
                true => ("No packets pass from %0 to %1.", "%0에서 %1|로 가는 패킷이 막혔습니다."),
                false => ("No packets pass between %0 and %1.", "%0|과 %1 사이의 패킷이 막혔습니다."),
            };
            told(
                [en, "Nodes are not told of a cut. They notice it only when a timeout expires."],
                [ko, "링크가 끊겨도 알림은 없습니다. 타임아웃이 나야 알 수 있습니다."],
                &[Name(from), Name(to), Text(others)],
            )
        }
        Caption::Dropped { partition, count, is_minimum } => told(
            ["Gone: %2%1 record|s sent to %0 with acks=0.", "The producer does not know, because it asked for no ack."],
            ["acks=0으로 %0에 보낸 레코드 %2%1개가 사라졌습니다.", "ack를 요청하지 않았으므로 프로듀서는 이를 모릅니다."],
            &[Code(partition), Text(count), Text(&if *is_minimum { lang.pick("at least ", "최소 ") } else { "" })],
        ),
        Caption::LostBefore { partition, position, count } => {
            let (en, ko) = match count {
                1 => ("%1 is lost, though it was acknowledged.", "%1|은 ack를 받았지만 유실됐습니다."),
                _ => ("%0 acknowledged records are lost, among them %1.", "ack를 받은 레코드 %0개가 유실됐습니다(%1 등)."),
            };
            told(
                [en, "The leader's log doesn't have it."],
                [ko, "리더의 로그에 없습니다."],
                &[Text(count), Code(&format_position(partition, position.offset))],
            )
        }
        Caption::Waits { consumer, waiting, .. } => {
            let (en, ko) = match waiting {
                WaitReason::Assignment { .. } | WaitReason::NewPartitions { .. } | WaitReason::GroupType { .. } | WaitReason::Topic => {
                    ("%0 has nothing to read.", "%0|은 읽을 파티션이 없습니다.")
                }
                WaitReason::MemberSession { .. } => ("%0 is silent.", "%0|이 응답하지 않습니다."),
                _ => ("%0 can't read any further.", "%0|은 더 읽지 못합니다."),
            };
            (say(lang, en, ko, &[Name(consumer)]), super::describe_wait_reason(lang, waiting))
        }
        Caption::Unread { group, records, busy } => {
            let (why, ko_why) = match busy {
                Some(_) => (
                    "%2 took too long to process its last records, so the group removed it. It rejoins with its next `poll()`.",
                    "%2|은 레코드 처리가 너무 오래 걸려 그룹에서 제외됐습니다. 다음 `poll()`에서 다시 합류합니다.",
                ),
                None => ("The group has no members.", "그룹에 멤버가 없습니다."),
            };
            let args = [Name(group), Text(records), Name(&busy.as_deref().unwrap_or_default())];
            let ko = "그룹 %0에 읽는 컨슈머가 없어 레코드 %1개가 쌓여 있습니다.";
            told(["Group %0 has no active consumer, and %1 unread record|s.", why], [ko, ko_why], &args)
        }
        Caption::Behind { group, records } => told(
            ["Group %0 is %1 records behind.", "Its members have yet to read them."],
            ["그룹 %0|이 레코드 %1개만큼 뒤처져 있습니다.", "멤버가 아직 읽지 않은 레코드입니다."],
            &[Name(group), Text(records)],
        ),
        Caption::NoProducer => told(
            ["Every replica is in sync. No producer is running.", ""],
            ["모든 복제본이 동기화돼 있습니다. 실행 중인 프로듀서는 없습니다.", ""],
            &[],
        ),
        Caption::NoTopic => told(["There is no topic yet.", ""], ["아직 토픽이 없습니다.", ""], &[]),
        Caption::Quiet { .. } => told(["Every replica is in sync.", ""], ["모든 복제본이 동기화돼 있습니다.", ""], &[]),
        Caption::Streaming { producer } => told(
            ["%0 keeps sending records. Every replica is in sync.", ""],
            ["%0|이 레코드를 계속 보내고 있습니다. 모든 복제본이 동기화돼 있습니다.", ""],
            &[Name(producer)],
        ),
    }
}

//! The page's sentences. Each sentence is a function that takes the values to fill in.

use super::rich::{Arg, Rich, fill_template, format_list};
use super::{Lang, Word, format_duration_us};
use crate::kafka::clients::producer::partitioner::KeyHash;
use crate::kafka::record::RecordsUnavailable;
use crate::kafka::record::compression::Compression;
use crate::ledger::RecordVerdict;
use crate::scene::metrics::Metric;
use crate::scene::names::broker_name;

pub(super) fn say(lang: Lang, en: &'static str, ko: &'static str, args: &[Arg]) -> Rich {
    fill_template(lang.pick(en, ko), args)
}

/// Fills in a headline and the sentence that explains it, in the language `lang`.
pub(super) fn explain(lang: Lang, [en, why]: [&'static str; 2], [ko, ko_why]: [&'static str; 2], args: &[Arg]) -> (Rich, Rich) {
    (say(lang, en, ko, args), say(lang, why, ko_why, args))
}

/// The text that explains how to read the picture, split into three parts so that two legend symbols fit between them.
pub fn how_to_read_text(lang: Lang) -> [Rich; 3] {
    [
        say(
            lang,
            "A %0 is cut into partitions, the columns. Each has a copy on several %1, the rows. One copy is the ",
            "%0|은 파티션(열)으로 나뉘고, 파티션마다 여러 %1(행)에 복제본이 있습니다. 쓰기는 모두 ",
            &[Arg::Name(&lang.pick("topic", "토픽")), Arg::Name(&lang.pick("brokers", "브로커"))],
        ),
        say(lang, ": it takes every write. ", "가 받고, ", &[]),
        say(lang, " fetch from it.", "는 리더에서 레코드를 가져옵니다.", &[]),
    ]
}

/// The label above a topic's columns, such as "4 partitions × 3 replicas".
pub fn topic_size_label(lang: Lang, partitions: i64, replicas: i64) -> String {
    say(lang, "%0 partition|s × %1 replica|s", "파티션 %0개 × 복제본 %1개", &[Arg::Text(&partitions), Arg::Text(&replicas)]).text()
}

/// Formats "`part` of `all`", for places where a bare number could be mistaken for an id.
pub fn count_of_total(lang: Lang, part: usize, all: usize) -> String {
    say(lang, "%0 of %1", "%1개 중 %0개", &[Arg::Text(&part), Arg::Text(&all)]).text()
}

/// A label that lists partition numbers, such as "partitions 0, 3". `count` is how many there are.
pub fn partition_numbers_label(lang: Lang, numbers: &str, count: usize) -> String {
    format!("{} {numbers}", if count == 1 { Word::Partition } else { Word::ItsPartitions }.of(lang))
}

/// The label that lists the partitions that a broker leads.
pub fn leads_partitions_label(lang: Lang, list: &str) -> String {
    if list.is_empty() {
        lang.pick("leads none", "리더 파티션 없음").to_owned()
    } else {
        say(lang, "leads %0", "%0의 리더", &[Arg::Text(&list)]).text()
    }
}

/// The label that lists the partitions that a dead broker led. The label is shown until the controller notices the failure.
pub fn led_partitions_label(lang: Lang, list: &str) -> String {
    say(lang, "led %0", "%0의 리더였음", &[Arg::Text(&list)]).text()
}

/// The label for a producer's steady rate of `count` records every `per` microseconds.
pub fn send_rate_label(lang: Lang, count: u32, per: i64) -> String {
    say(lang, "%0 every %1", "%1에 %0개", &[Arg::Text(&count), Arg::Text(&format_duration_us(lang, per))]).text()
}

/// Says that the controller still lists a dead broker as the leader of the partitions in `list`.
pub fn describe_stale_leader(lang: Lang, list: &str) -> String {
    say(lang, "the controller still lists it as leader of %0", "컨트롤러는 아직 %0의 리더로 알고 있음", &[Arg::Text(&list)]).text()
}

/// The accessible name of a broker's power button.
pub fn power_button_label(lang: Lang, broker: i32, is_running: bool) -> String {
    let (en, ko) = if is_running { ("Kill %0", "%0 끄기") } else { ("Start %0", "%0 켜기") };
    say(lang, en, ko, &[Arg::Broker(broker)]).text()
}

/// The label that shows a controller's state and the last offset of its metadata log.
pub fn controller_status_label(lang: Lang, is_active: bool, offset: i64) -> String {
    let state = if is_active { Word::Active } else { Word::Follower };
    say(lang, "%0 · metadata %1", "%0 · 메타데이터 %1", &[Arg::Text(&state.of(lang)), Arg::Text(&offset)]).text()
}

/// The label that shows which broker is the controller, and the id of ZooKeeper's last transaction.
pub fn zookeeper_status_label(lang: Lang, controller: i32, zxid: i64) -> String {
    if controller < 0 {
        return say(lang, "no controller · zxid %0", "컨트롤러 없음 · zxid %0", &[Arg::Text(&zxid)]).text();
    }
    say(lang, "controller %0 · zxid %1", "컨트롤러 %0 · zxid %1", &[Arg::Text(&controller), Arg::Text(&zxid)]).text()
}

/// Shows how a key is mapped to its partition: `murmur2(apple) = … mod 4 = 1`.
pub fn key_hash_formula(by: KeyHash, key: &str, partitions: u32) -> String {
    let (hash, partition) = (by.positive_hash(key.as_bytes()), by.partition(key.as_bytes(), partitions));
    format!("{}({key}) = {hash} mod {partitions} = {partition}", by.name())
}

/// The accessible name of a replica.
pub fn replica_aria_label(
    lang: Lang,
    partition: &str,
    broker: i32,
    role: Word,
    log_end: i64,
    high_watermark: Option<i64>,
    in_isr: bool,
) -> String {
    let isr = if in_isr { Word::InIsr } else { Word::NotInIsr };
    let base = [
        Arg::Code(&partition),
        Arg::Broker(broker),
        Arg::Text(&role.of(lang)),
        Arg::Text(&log_end),
        Arg::Text(&high_watermark.unwrap_or(0)),
        Arg::Text(&isr.of(lang)),
    ];
    let (en, ko) = match high_watermark {
        Some(_) => ("%0 on %1, %2, log end %3, high watermark %4, %5", "%1의 %0, %2, 로그 끝 %3, 하이 워터마크 %4, %5"),
        None => ("%0 on %1, %2, log end %3, %5", "%1의 %0, %2, 로그 끝 %3, %5"),
    };
    say(lang, en, ko, &base).text()
}

/// The accessible name of a consumer's lag.
pub fn lag_aria_label(lang: Lang, lag: i64) -> String {
    say(lang, "lag %0", "lag %0", &[Arg::Text(&lag)]).text()
}

/// The label "3 records waiting", for a group that has unread records but no members.
pub fn unread_records_label(lang: Lang, records: i64) -> String {
    say(lang, "%0 record|s waiting", "레코드 %0개 대기", &[Arg::Text(&records)]).text()
}

pub fn follower_fetching_label(lang: Lang, offset: Option<i64>) -> String {
    let Some(offset) = offset else { return lang.pick("follower, not fetching", "팔로워, 복제 멈춤").to_owned() };
    say(lang, "follower, fetching %0", "팔로워, %0부터 복제 중", &[Arg::Text(&offset)]).text()
}

/// The label that compares the ISR size with `min.insync.replicas`: "2 in sync, min 2".
pub fn isr_size_label(lang: Lang, in_sync: usize, min: i32) -> String {
    say(lang, "%0 in sync, min %1", "ISR %0개, 최소 %1개", &[Arg::Text(&in_sync), Arg::Text(&min)]).text()
}

/// The label that says how many offsets a replica's log is behind the leader's log.
pub fn replica_lag_label(lang: Lang, offsets: i64) -> String {
    say(lang, "%0 behind", "%0개 뒤처짐", &[Arg::Text(&offsets)]).text()
}

/// Says how many of the acknowledged records are safe.
pub fn describe_safe_records(lang: Lang, safe: i64, acknowledged: i64) -> Rich {
    if safe == acknowledged {
        say(lang, "%0 of %0 acknowledged records are safe", "ack를 받은 레코드 %0개 모두 안전", &[Arg::Text(&safe)])
    } else {
        say(
            lang,
            "%0 of %1 acknowledged records are lost",
            "ack를 받은 레코드 %1개 중 %0개 유실",
            &[Arg::Text(&(acknowledged - safe)), Arg::Text(&acknowledged)],
        )
    }
}

/// The label for an acknowledged record that survived a failover.
pub fn surviving_record_label(lang: Lang, record: &str) -> String {
    say(lang, "%0 acked, safe", "%0 ack 받음, 안전", &[Arg::Code(&record)]).text()
}

pub fn record_verdict_label(lang: Lang, verdict: RecordVerdict) -> &'static str {
    match verdict {
        RecordVerdict::Safe => lang.pick("Committed and safe", "커밋됨, 안전"),
        RecordVerdict::Pending => lang.pick("Not yet committed", "아직 커밋되지 않음"),
        RecordVerdict::LostAfterAck => lang.pick("Lost after acknowledgement", "ack 후 유실"),
        RecordVerdict::Vanished => lang.pick("Read, then lost", "읽힌 뒤 유실"),
        RecordVerdict::Lost => lang.pick("Lost, never acknowledged", "ack 없이 유실"),
        RecordVerdict::Aborted => lang.pick("Aborted with its transaction", "트랜잭션과 함께 중단됨"),
        RecordVerdict::Failed => lang.pick("Stored, but never acknowledged", "저장됐지만 ack를 받지 못함"),
    }
}

/// Explains why a record is stored twice in a log.
pub fn explain_stored_twice(lang: Lang) -> Rich {
    say(
        lang,
        "It is stored twice: its producer sent it again, and with `enable.idempotence=false` the leader can't detect the duplicate.",
        "두 번 저장됐습니다. 프로듀서가 다시 보냈고, `enable.idempotence=false`면 리더가 중복을 알 수 없습니다.",
        &[],
    )
}

/// Explains why a record's content can't be shown.
pub fn explain_unreadable_content(lang: Lang, why: RecordsUnavailable) -> String {
    match why {
        RecordsUnavailable::LeftOut => lang.pick("its content is not in this recording", "이 기록에는 내용이 없음").to_owned(),
        RecordsUnavailable::Unreadable(Compression::None) => lang.pick("damaged", "손상됨").to_owned(),
        RecordsUnavailable::Unreadable(codec) => say(lang, "compressed with %0", "%0|로 압축됨", &[Arg::Name(&codec.name())]).text(),
    }
}

/// Lists the brokers that have a record. If the leader lacks the record, also says whether a consumer has read it.
pub fn describe_record_locations(lang: Lang, on: &[i32], leader: Option<i32>, was_read: bool) -> Rich {
    let args = [Arg::Name(&broker_names(lang, on))];
    match (on.is_empty(), leader, was_read) {
        (false, Some(_), _) => say(lang, "It is on %0.", "%0에 있습니다.", &args),
        (false, None, true) => say(
            lang,
            "It is on %0, but not on the leader. A consumer has read it.",
            "%0에 있지만 리더에는 없습니다. 컨슈머가 이미 읽었습니다.",
            &args,
        ),
        (false, None, false) => say(
            lang,
            "It is on %0, but not on the leader. No consumer ever read it.",
            "%0에 있지만 리더에는 없습니다. 읽은 컨슈머도 없습니다.",
            &args,
        ),
        (true, _, true) => {
            say(lang, "No broker has it now. A consumer has read it.", "이제 어느 브로커에도 없습니다. 컨슈머가 이미 읽었습니다.", &args)
        }
        (true, _, false) => {
            say(lang, "No broker has it now. No consumer ever read it.", "이제 어느 브로커에도 없습니다. 읽은 컨슈머도 없습니다.", &args)
        }
    }
}

/// Joins broker names into a phrase: "broker-1 and broker-3".
pub fn broker_names(lang: Lang, brokers: &[i32]) -> String {
    let names = |ids: &[i32]| format_list(ids.iter().map(broker_name));
    match brokers {
        [others @ .., last] if lang == Lang::En && !others.is_empty() => format!("{} and {}", names(others), broker_name(last)),
        _ => names(brokers),
    }
}

/// Explains what a metric counts, and which nodes report it.
pub fn explain_metric(lang: Lang, metric: Metric) -> &'static str {
    let (en, ko) = match metric {
        Metric::UnderReplicatedPartitions => (
            "Each broker counts the partitions that it leads, and this is the sum. A dead broker reports nothing.",
            "브로커마다 자신이 리더인 파티션만 셉니다. 여기에 표시된 값은 합계이며, 죽은 브로커는 세지 못합니다.",
        ),
        Metric::UnderMinIsrPartitionCount => (
            "Each broker counts the partitions that it leads, and this is the sum. Such a partition refuses acks=all.",
            "브로커마다 자신이 리더인 파티션만 셉니다. 여기에 표시된 값은 합계입니다. 이런 파티션은 acks=all 쓰기를 거부합니다.",
        ),
        Metric::OfflinePartitionsCount => (
            "The controller counts partitions without a leader. If a leader dies, its partition counts only once that broker is fenced.",
            "컨트롤러가 리더 없는 파티션을 셉니다. 리더가 죽어도 그 브로커가 차단되기 전까지는 오프라인이 아닙니다.",
        ),
        Metric::ActiveControllerCount => (
            "Each controller reports 1 if it is active, and this is the sum. It should be 1.",
            "컨트롤러마다 자신이 활성이면 1입니다. 여기에 표시된 합계는 1이어야 합니다.",
        ),
        Metric::FencedBrokerCount => {
            ("The controller counts registered brokers that are fenced.", "컨트롤러가 등록된 브로커 중 차단된 브로커를 셉니다.")
        }
        Metric::ConsumerGroupLag => (
            "The records after a group's committed offsets, as LAG in kafka-consumer-groups. Brokers have no such metric, so an exporter computes it.",
            "그룹의 커밋 오프셋 뒤에 남은 레코드 수로, kafka-consumer-groups의 LAG와 같습니다. 브로커에는 이 메트릭이 없어 익스포터가 계산합니다.",
        ),
        Metric::RequestLatencyAvg => (
            "The average time that a simulated producer waits for the response to a write. The chart shows the slowest producer.",
            "시뮬레이션 프로듀서가 쓰기 응답을 기다리는 평균 시간입니다. 차트는 가장 느린 프로듀서를 보여 줍니다.",
        ),
        Metric::BytesInPerSec => ("The bytes that leaders append to their logs.", "리더가 로그에 저장하는 바이트입니다."),
        Metric::BytesOutPerSec => (
            "The bytes that brokers send to consumers. Replication is not counted.",
            "브로커가 컨슈머에 보내는 바이트입니다. 복제는 세지 않습니다.",
        ),
        Metric::ReplicationBytesInPerSec => {
            ("The bytes that followers copy from their leaders.", "팔로워가 리더에서 복제해 오는 바이트입니다.")
        }
        Metric::LogSize => (
            "The bytes in the logs of each running broker, with deleted segments whose files are still there.",
            "실행 중인 브로커의 로그가 차지하는 바이트입니다. 삭제됐지만 파일이 남아 있는 세그먼트도 포함합니다.",
        ),
        Metric::IsrShrinksPerSec => (
            "Counts how often leaders shrink an ISR. It does not count when the controller removes a fenced broker.",
            "리더가 직접 ISR을 줄인 횟수입니다. 컨트롤러가 차단한 브로커를 ISR에서 뺀 경우는 세지 않습니다.",
        ),
        Metric::IsrExpandsPerSec => {
            ("Leaders count each ISR expansion that the controller accepts.", "컨트롤러가 ISR 확장을 승인하면 리더가 셉니다.")
        }
        Metric::UncleanLeaderElectionsPerSec => (
            "The controller counts elections of a leader outside ISR and ELR: acknowledged records may be lost.",
            "ISR과 ELR에 없는 복제본을 리더로 선출한 횟수를 컨트롤러가 셉니다. ack를 받은 레코드가 유실될 수 있습니다.",
        ),
        Metric::FailedProduceRequestsPerSec => (
            "Leaders count writes that failed, for example with too few replicas in sync. Routine errors such as NOT_LEADER_OR_FOLLOWER are not counted.",
            "ISR 부족 등으로 리더가 저장하지 못한 쓰기를 셉니다. NOT_LEADER_OR_FOLLOWER처럼 클라이언트가 흔히 겪는 오류는 세지 않습니다.",
        ),
        Metric::MessagesInPerSec => (
            "Leaders count the records that they append to your topics. Rates are averages of the last ten seconds; charts show the total.",
            "리더가 사용자 토픽에 저장한 레코드를 셉니다. 초당 값은 최근 10초의 평균이고, 차트의 숫자는 누적 값입니다.",
        ),
    };
    lang.pick(en, ko)
}

/// The rows of the table that compares ZooKeeper mode with KRaft mode. Each row names a task, and the component responsible for it in each
/// mode.
pub fn zookeeper_vs_kraft_rows(lang: Lang) -> [(&'static str, [&'static str; 2]); 4] {
    [
        (
            lang.pick("Notices that a broker is dead", "브로커가 죽은 것을 알아채는 쪽"),
            [
                lang.pick("ZooKeeper: the broker's session expires", "ZooKeeper: 브로커의 세션이 만료됨"),
                lang.pick("the active controller: no heartbeat for a whole session", "활성 컨트롤러: 세션 시간 동안 하트비트가 없음"),
            ],
        ),
        (
            lang.pick("Elects the leader of a partition", "파티션 리더를 선출하는 쪽"),
            [
                lang.pick("the controller, which is one of the brokers", "컨트롤러를 맡은 브로커"),
                lang.pick("the active controller", "활성 컨트롤러"),
            ],
        ),
        (
            lang.pick("Elects the controller", "컨트롤러를 선출하는 쪽"),
            [
                lang.pick("ZooKeeper: the first broker that creates /controller", "ZooKeeper: /controller를 가장 먼저 만든 브로커가 됨"),
                lang.pick("the controllers, by majority", "컨트롤러들이 과반수로 선출"),
            ],
        ),
        (
            lang.pick("Stores which broker leads each partition", "누가 리더인지 저장하는 곳"),
            [
                lang.pick("ZooKeeper's nodes", "ZooKeeper의 노드"),
                lang.pick("the controllers' metadata log, which every broker reads", "컨트롤러의 메타데이터 로그. 모든 브로커가 읽음"),
            ],
        ),
    ]
}

/// The label for the time left in a broker's session. `us` is that time in microseconds.
pub fn session_time_left_label(lang: Lang, us: i64) -> String {
    say(lang, "%0 left", "%0 남음", &[Arg::Text(&format_duration_us(lang, us))]).text()
}

/// Gives the earliest and latest time at which a silent broker will be fenced. The exact time is unknown, because the controller checks
/// sessions only periodically.
pub fn describe_fencing_window(lang: Lang, broker: i32, from: &str, to: &str, every: &str) -> Rich {
    say(
        lang,
        "Sessions are checked every %3. Unless a heartbeat arrives, %0 is fenced between %1 and %2.",
        "세션은 %3마다 확인합니다. 하트비트가 없으면 %0|은 %1에서 %2 사이에 차단됩니다.",
        &[Arg::Broker(broker), Arg::Text(&from), Arg::Text(&to), Arg::Text(&every)],
    )
}

/// The timeline's label for a broker about to be fenced.
pub fn upcoming_fencing_label(lang: Lang, broker: i32) -> String {
    say(lang, "%0 fenced", "%0 차단", &[Arg::Broker(broker)]).text()
}

//! The texts of the detail views. Each row has an accessible name, which a screen reader announces instead of the row's cells.

use super::rich::{Arg, Rich, format_list};
use super::say::{explain, say};
use super::{Lang, format_clock, format_duration_us, format_position};
use crate::kafka::clients::producer::BatchState;
use crate::kafka::fact::ShareChange;
use crate::kafka::record::share::RecordState;
use crate::scene::inside::producer::{BatchLifecycle, BatchTimer, BatchView, ConnectionView, PartitionBatches};
use crate::scene::inside::share::{DeliveryHistory, ShareCell, ShareMemberView, SharePartitionView};
use crate::scene::inside::transaction::{
    PartitionReader, ProducerInstance, TransactionInside, TransactionPhase, TransactionSpan, TransactionalIdHistory,
};
use crate::sim::EPOCH;

/// The producer id and epoch.
pub fn producer_id_label(lang: Lang, identity: Option<(i64, i16)>) -> String {
    match identity {
        Some((id, epoch)) => {
            say(lang, "producer id %0 · epoch %1", "프로듀서 ID %0 · 에포크 %1", &[Arg::Text(&id), Arg::Text(&epoch)]).text()
        }
        None => lang.pick("no producer id", "프로듀서 ID 없음").to_owned(),
    }
}

/// How much of `buffer.memory` is in use.
pub fn describe_buffer_memory(lang: Lang, (taken, all): (i64, i64)) -> Rich {
    let (taken, all) = (bytes(taken), bytes(all));
    say(lang, "`buffer.memory`: %0 of %1", "`buffer.memory`: %1 중 %0 사용", &[Arg::Text(&taken), Arg::Text(&all)])
}

fn bytes(count: i64) -> String {
    match count {
        ..1_024 => format!("{count} B"),
        1_024..1_048_576 => format!("{} KB", count / 1_024),
        _ => format!("{} MB", count / 1_048_576),
    }
}

/// The number of records whose `send()` is still blocked.
pub fn blocked_records_label(lang: Lang, records: i64) -> String {
    say(
        lang,
        "Records waiting for metadata or memory before they get a partition: %0",
        "레코드 %0개는 메타데이터나 메모리를 기다리는 중이라 아직 파티션이 없습니다.",
        &[Arg::Text(&records)],
    )
    .text()
}

/// The number of partitions that have no row.
pub fn other_partitions_label(lang: Lang, count: i64) -> String {
    say(lang, "Partitions not shown: %0", "표시하지 않은 파티션: %0개", &[Arg::Text(&count)]).text()
}

/// The accessible name of a partition's row of batches.
pub fn batch_row_label(lang: Lang, row: &PartitionBatches) -> String {
    let count =
        |is: fn(BatchState) -> bool| row.batches.iter().filter(|batch| is(batch.state)).map(|batch| batch.records.len()).sum::<usize>();
    say(
        lang,
        "%0: %1 acknowledged, %2 in flight, %3 to be sent again, %4 not sent yet, %5 failed",
        "%0: ack 받음 %1개, 전송 중 %2개, 재전송 대기 %3개, 보내기 전 %4개, 실패 %5개",
        &[
            Arg::Text(&row.partition),
            Arg::Text(&count(|state| state == BatchState::Acknowledged)),
            Arg::Text(&count(|state| state == BatchState::InFlight)),
            Arg::Text(&count(|state| state == BatchState::Retrying)),
            Arg::Text(&count(|state| matches!(state, BatchState::Filling | BatchState::Queued))),
            Arg::Text(&count(|state| matches!(state, BatchState::Failed(_)))),
        ],
    )
    .text()
}

/// The legend's name for a batch state.
pub fn batch_state_label(lang: Lang, state: BatchState) -> &'static str {
    match state {
        BatchState::Filling => lang.pick("not sent: may still grow", "보내기 전: 더 채우는 중"),
        BatchState::Queued => lang.pick("not sent: closed", "보내기 전: 다 채움"),
        BatchState::InFlight => lang.pick("in flight", "전송 중"),
        BatchState::Retrying => lang.pick("to be sent again", "재전송 대기"),
        BatchState::Acknowledged => lang.pick("acknowledged", "ack 받음"),
        BatchState::Failed(_) => lang.pick("failed", "실패"),
    }
}

/// The accessible name of a batch.
pub fn batch_label(lang: Lang, batch: &BatchView) -> String {
    let number = |at: Option<&(_, Option<i32>)>| at.and_then(|(_, number)| *number).map(i64::from);
    let state = batch_state_label(lang, batch.state);
    let (count, state) = (Arg::Text(&batch.records.len()), Arg::Text(&state));
    match number(batch.records.first()).zip(number(batch.records.last())) {
        Some((first, last)) => say(lang, "sequence %0 to %1, %2", "시퀀스 %0–%1, %2", &[Arg::Text(&first), Arg::Text(&last), state]).text(),
        None => say(lang, "%0 record|s, %1", "레코드 %0개, %1", &[count, state]).text(),
    }
}

/// The accessible name of a connection, with its requests in flight.
pub fn connection_label(lang: Lang, connection: &ConnectionView, slots: usize) -> String {
    let taken = connection.requests.len() + connection.others;
    say(
        lang,
        "%0: %1 of %2 request|s in flight",
        "%0: 응답 대기 중인 요청 %1개, 최대 %2개",
        &[Arg::Broker(connection.broker), Arg::Text(&taken), Arg::Text(&slots)],
    )
    .text()
}

/// The accessible name of a batch's timer. `left` is its remaining time in microseconds, if it is running.
pub fn timer_label(lang: Lang, timer: &BatchTimer, left: Option<i64>) -> String {
    let args = [
        Arg::Text(&timer.name),
        Arg::Text(&format_duration_us(lang, timer.length)),
        Arg::Text(&format_duration_us(lang, left.unwrap_or(0))),
    ];
    match left {
        Some(_) => say(lang, "%0 is %1, with %2 left", "%0: %1 중 %2 남음", &args),
        None => say(lang, "%0 is %1, and is not running", "%0(%1): 작동하지 않음", &args),
    }
    .text()
}

/// A headline and a reason that describe the state of the selected batch.
pub fn describe_batch_status(lang: Lang, life: &BatchLifecycle) -> (Rich, Rich) {
    let timer = match life.state {
        BatchState::Filling => "linger.ms",
        BatchState::Retrying => "retry.backoff.ms",
        _ => "request.timeout.ms",
    };
    let ends_at = life.timers.iter().find(|of| of.name == timer).and_then(|of| of.ends_at);
    let (en, ko) = match (life.state, ends_at) {
        (BatchState::Filling, Some(_)) => (
            ["The batch for %0 waits %1 for more records.", "It is sent at once when it is full."],
            ["%0 배치는 %1 동안 레코드를 더 기다립니다.", "가득 차면 바로 보냅니다."],
        ),
        (BatchState::Filling, None) => (
            ["The batch for %0 is ready to be sent.", "It is waiting for a leader, or for a free slot on the connection."],
            ["%0 배치는 보낼 준비가 됐습니다.", "리더가 확인되거나 연결에 요청을 더 보낼 수 있을 때까지 기다립니다."],
        ),
        (BatchState::Queued, _) => (
            ["The batch for %0 is closed and waiting for its turn.", "Earlier batches of its partition go first."],
            ["%0 배치는 다 채워졌고 차례를 기다립니다.", "같은 파티션의 앞선 배치가 먼저 갑니다."],
        ),
        (BatchState::InFlight, Some(_)) => (
            ["The batch for %0 has no answer yet.", "Without one, the request times out in %1."],
            ["%0 배치는 아직 응답이 없습니다.", "응답이 없으면 요청은 %1 뒤에 타임아웃됩니다."],
        ),
        (BatchState::InFlight, None) => (["The batch for %0 has no answer yet.", ""], ["%0 배치는 아직 응답이 없습니다.", ""]),
        (BatchState::Retrying, _) => {
            let (en, ko) = match ends_at {
                Some(_) => ("The batch for %0 is retried in %1.", "%0 배치는 %1 뒤에 다시 보냅니다."),
                None => ("The batch for %0 is retried as soon as possible.", "%0 배치는 가능해지면 바로 다시 보냅니다."),
            };
            let (why, ko_why) = (
                "The last request failed with %3. The partition's unsent records wait behind this batch; other partitions are not affected.",
                "마지막 요청은 %3 오류로 실패했습니다. 같은 파티션에서 아직 보내지 않은 레코드는 그 뒤에서 기다리고, 다른 파티션은 계속 진행합니다.",
            );
            ([en, why], [ko, ko_why])
        }
        (BatchState::Acknowledged, _) => (["The batch for %0 was acknowledged after %2.", ""], ["%0 배치는 %2 만에 ack를 받았습니다.", ""]),
        (BatchState::Failed(_), _) => {
            (["The producer gave up on the batch for %0 after %2: %3.", ""], ["프로듀서는 %0 배치를 %2 만에 포기했습니다: %3.", ""])
        }
    };
    let error = match life.state {
        BatchState::Failed(error) => error.name(),
        _ => life.error.map_or("–", |error| error.name()),
    };
    let (left, took) =
        (format_duration_us(lang, ends_at.map_or(0, |at| at - life.until)), format_duration_us(lang, life.until - life.created_at));
    explain(lang, en, ko, &[Arg::Code(&life.partition), Arg::Text(&left), Arg::Text(&took), Arg::Code(&error)])
}

// ---- transactions

/// The label on a transaction's bar.
pub fn transaction_state_label(lang: Lang, state: TransactionPhase) -> &'static str {
    match state {
        TransactionPhase::Open => lang.pick("open: may still be aborted", "진행 중: 아직 중단될 수 있음"),
        TransactionPhase::Prepared { commit: true } => lang.pick("prepared to commit", "커밋 준비"),
        TransactionPhase::Prepared { commit: false } => lang.pick("prepared to abort", "중단 준비"),
        TransactionPhase::Committed => lang.pick("committed", "커밋됨"),
        TransactionPhase::Aborted => lang.pick("aborted", "중단됨"),
    }
}

/// The accessible name of a transactional id's row.
pub fn transaction_row_label(lang: Lang, id: &str, transactions: &[TransactionSpan]) -> String {
    let one = |one: &TransactionSpan| format!("{} {}–{}", transaction_state_label(lang, one.state), one.first_offset, one.last_offset);
    format!("{id}: {}", format_list(transactions.iter().map(one)))
}

/// The accessible name of the log's row.
pub fn log_row_label(lang: Lang, view: &TransactionInside) -> String {
    let args =
        [Arg::Text(&view.partition), Arg::Text(&view.last_stable_offset), Arg::Text(&view.high_watermark), Arg::Text(&view.end_offset)];
    say(lang, "%0: last stable offset %1, high watermark %2, log end %3", "%0: LSO %1, 하이 워터마크 %2, 로그 끝 %3", &args).text()
}

/// The accessible name of a consumer's row.
pub fn reader_row_label(lang: Lang, reader: &PartitionReader) -> String {
    let next = reader.next.map_or_else(|| "–".to_owned(), |next| next.to_string());
    let isolation = if reader.reads_committed { "read_committed" } else { "read_uncommitted" };
    say(
        lang,
        "%0, %1: next offset %2, %3 offsets hidden from it",
        "%0, %1: 다음 오프셋 %2, 아직 안 보이는 오프셋 %3개",
        &[Arg::Text(&reader.name), Arg::Text(&isolation), Arg::Text(&next), Arg::Text(&reader.hidden)],
    )
    .text()
}

/// Explains what `read_committed` can't see yet, and which transaction is the cause.
pub fn visibility_summary(lang: Lang, view: &TransactionInside) -> (Rich, Rich) {
    let partition = Arg::Code(&view.partition);
    let Some(holds) = &view.blocking else {
        let (en, ko) = match view.rows.is_empty() {
            true => (["This part of %0 has no transactions.", ""], ["%0의 이 구간에는 트랜잭션이 없습니다.", ""]),
            false => (
                [
                    "Every transaction in %0 is committed or aborted.",
                    "`read_committed` reads up to the high watermark. Markers take up offsets, but applications never see them.",
                ],
                [
                    "%0의 모든 트랜잭션이 커밋되거나 중단됐습니다.",
                    "`read_committed`로도 하이 워터마크까지 읽습니다. 마커는 오프셋을 차지하지만 애플리케이션에는 전달되지 않습니다.",
                ],
            ),
        };
        return explain(lang, en, ko, &[partition]);
    };
    let (en, ko) = match holds.others {
        0 => ("%0 hides %1 offset|s of %2 from `read_committed`.", "%0 때문에 %2의 오프셋 %1개가 `read_committed`에 보이지 않습니다."),
        _ => (
            "%0 hides %1 offset|s of %2 from `read_committed`, including %3 record|s from other producers or transactions.",
            "%0 때문에 %2의 오프셋 %1개가 `read_committed`에 보이지 않습니다. 그중 %3개는 다른 프로듀서나 트랜잭션의 레코드입니다.",
        ),
    };
    let (why, ko_why) = match holds.aborted_from {
        Some(_) => (
            "It ends when its producer commits or aborts. From %4 on, the coordinator may abort it.",
            "프로듀서가 커밋하거나 중단하면 끝납니다. %4부터는 코디네이터가 중단할 수 있습니다.",
        ),
        None => ("It is decided, but consumers can't see its marker yet.", "결과는 정해졌지만 마커가 아직 보이지 않습니다."),
    };
    let aborted_from = format_clock(holds.aborted_from.unwrap_or(EPOCH) - EPOCH);
    let args = [Arg::Name(&holds.id), Arg::Text(&holds.offsets), partition, Arg::Text(&holds.others), Arg::Text(&aborted_from)];
    explain(lang, [en, why], [ko, ko_why], &args)
}

/// The accessible name of a producer instance's row.
pub fn instance_row_label(lang: Lang, name: &str, instance: &ProducerInstance) -> String {
    let epoch = Arg::Text(&instance.epochs.last().map_or(-1, |(_, epoch)| i64::from(*epoch)));
    match instance.fenced_at {
        Some(_) => say(lang, "%0: epoch %1, fenced by a newer epoch", "%0: 에포크 %1, 더 높은 에포크에 차단됨", &[Arg::Text(&name), epoch]),
        None => say(lang, "%0: epoch %1, may write", "%0: 에포크 %1, 쓸 수 있음", &[Arg::Text(&name), epoch]),
    }
    .text()
}

/// The accessible name of the coordinator's row.
pub fn coordinator_row_label(lang: Lang, writers: &TransactionalIdHistory) -> String {
    let state = writers.changes.last().map_or("–", |(_, state, _)| state.name());
    say(
        lang,
        "%0, coordinator: %1 is in state %2",
        "%0, 코디네이터: %1의 상태는 %2",
        &[Arg::Broker(writers.coordinator), Arg::Text(&writers.id), Arg::Text(&state)],
    )
    .text()
}

/// The label of a fenced producer, with the error that it received, if any.
pub fn fenced_label(lang: Lang, error: Option<&str>) -> Rich {
    match error {
        Some(error) => say(lang, "fenced: %0", "차단됨: %0", &[Arg::Code(&error)]),
        None => say(lang, "fenced, but does not know it", "차단됐지만 아직 모름", &[]),
    }
}

// ---- share groups

/// The name of a record's state in a share group. `state` is `None` if the group has not reached the record yet, or if the record precedes
/// the group's starting offset.
pub fn record_state_label(lang: Lang, state: Option<RecordState>) -> &'static str {
    let Some(state) = state else { return lang.pick("not read by the group", "그룹이 읽지 않음") };
    match state {
        RecordState::Available => lang.pick("available", "전달 가능"),
        RecordState::Acquired => lang.pick("acquired", "멤버가 처리 중"),
        RecordState::Acknowledged => lang.pick("accepted", "수락됨"),
        RecordState::Archiving => lang.pick("on its way to the dead-letter queue", "데드 레터 큐로 보내는 중"),
        RecordState::Archived => lang.pick("archived", "보관됨"),
    }
}

/// The accessible name of a record.
pub fn share_record_label(lang: Lang, cell: &ShareCell, limit: i32) -> String {
    say(
        lang,
        "offset %0, %1, delivered %2 of at most %3 times",
        "오프셋 %0, %1, 최대 %3번 중 %2번 전달됨",
        &[Arg::Text(&cell.at.offset), Arg::Text(&record_state_label(lang, cell.state)), Arg::Text(&cell.deliveries), Arg::Text(&limit)],
    )
    .text()
}

/// The accessible name of a partition's row of records.
pub fn share_partition_label(lang: Lang, partition: &SharePartitionView) -> String {
    let count = |state| partition.cells.iter().filter(|cell| cell.state == Some(state)).count();
    say(
        lang,
        "%0: %1 available, %2 acquired, %3 accepted, %4 archived",
        "%0: 전달 가능 %1개, 처리 중 %2개, 수락 %3개, 보관 %4개",
        &[
            Arg::Text(&partition.partition),
            Arg::Text(&count(RecordState::Available)),
            Arg::Text(&count(RecordState::Acquired)),
            Arg::Text(&count(RecordState::Acknowledged)),
            Arg::Text(&count(RecordState::Archived)),
        ],
    )
    .text()
}

/// The accessible name of a member's row.
pub fn share_member_label(lang: Lang, member: &ShareMemberView) -> String {
    let count: i64 = member.holds.iter().map(|held| held.last - held.first + 1).sum();
    let left = member.holds.iter().map(|held| held.left).min();
    match left {
        Some(left) => say(
            lang,
            "%0 holds %1 record|s; the first lock expires in %2",
            "%0: 레코드 %1개 처리 중, 첫 잠금은 %2 뒤 만료",
            &[Arg::Text(&member.name), Arg::Text(&count), Arg::Text(&format_duration_us(lang, left))],
        ),
        None => say(lang, "%0 holds nothing", "%0: 처리 중인 레코드 없음", &[Arg::Text(&member.name)]),
    }
    .text()
}

/// The label under a member's name that says how many records it holds.
pub fn held_records_label(lang: Lang, count: i64) -> String {
    if count == 0 {
        return lang.pick("holds nothing", "없음").to_owned();
    }
    say(lang, "holds %0", "%0개 처리 중", &[Arg::Text(&count)]).text()
}

/// The note for a member that acknowledges records implicitly.
pub fn implicit_ack_note(lang: Lang, name: &str) -> Rich {
    say(
        lang,
        "%0 accepts its records when it next calls `poll()`.",
        "%0|은 다음에 `poll()`을 호출할 때, 그 전에 받은 레코드를 모두 수락합니다.",
        &[Arg::Name(&name)],
    )
}

/// The number of members that have no row.
pub fn idle_members_label(lang: Lang, count: i64) -> String {
    say(lang, "Other members, which hold nothing here: %0", "처리 중인 레코드가 없는 다른 멤버: %0개", &[Arg::Text(&count)]).text()
}

/// How a delivery ended.
pub fn delivery_end_label(lang: Lang, change: ShareChange) -> &'static str {
    match change {
        ShareChange::Accepted => lang.pick("accepted", "수락"),
        ShareChange::Released => lang.pick("released", "반환"),
        ShareChange::Rejected => lang.pick("rejected", "거부"),
        ShareChange::LockExpired => lang.pick("lock expired", "잠금 만료"),
        ShareChange::MemberGone => lang.pick("member gone", "멤버 없음"),
        ShareChange::Archived { .. } => lang.pick("archived", "보관"),
        ShareChange::Acquired { .. } | ShareChange::Renewed | ShareChange::DeadLettered | ShareChange::DeadLetterFailed => "",
    }
}

/// The accessible name of a member's row in a record's delivery history.
pub fn delivery_row_label(lang: Lang, member: &str, count: i64) -> String {
    say(lang, "%0 got it %1 time|s", "%0|이 %1번 받음", &[Arg::Text(&member), Arg::Text(&count)]).text()
}

/// Describes a share group record's current state, and what happens to it next.
pub fn describe_share_record(lang: Lang, story: &DeliveryHistory, limit: i32) -> (Rich, Rich) {
    let count = story.deliveries.last().map_or(0, |last| last.number);
    let ended = story.deliveries.last().and_then(|last| last.ended).map(|(_, change)| delivery_end_label(lang, change));
    let (last, ko_last) = match ended {
        Some(_) => ("Result of the last delivery: %5.", "마지막 전달의 결과: %5."),
        None => ("", ""),
    };
    let (en, ko) = match (&story.holder, story.state) {
        (Some(holder), _) => {
            let (why, ko_why) = match (holder.explicit, count >= limit) {
                (_, true) => (
                    "If it doesn't accept the record within %4, the group gives up on it.",
                    "%4 안에 수락하지 않으면 그룹이 이 레코드를 포기합니다.",
                ),
                (true, _) => (
                    "Without an answer within %4, any member can get it again.",
                    "%4 안에 응답하지 않으면 어느 멤버든 다시 받을 수 있습니다.",
                ),
                (false, _) => (
                    "Its next `poll()` accepts the record. Without one within %4, any member can get it again.",
                    "다음 `poll()`에서 수락됩니다. %4 안에 호출하지 않으면 어느 멤버든 다시 받을 수 있습니다.",
                ),
            };
            let ko = "%3|이 %0|을 처리 중입니다. 최대 %2번 중 %1번째 전달입니다.";
            (["%3 holds %0. This is delivery %1 of at most %2.", why], [ko, ko_why])
        }
        (None, Some(RecordState::Available)) if count > 0 => {
            (["%0 was delivered %1 time|s and is waiting for a member.", last], ["%0|은 %1번 전달됐고 다음 멤버를 기다립니다.", ko_last])
        }
        (None, None | Some(RecordState::Available | RecordState::Acquired)) => {
            (["%0 has not been delivered yet.", ""], ["%0|은 아직 전달되지 않았습니다.", ""])
        }
        (None, Some(RecordState::Acknowledged)) => (["The group is done with %0.", ""], ["그룹은 %0 처리를 마쳤습니다.", ""]),
        (None, Some(RecordState::Archiving | RecordState::Archived)) => {
            (["%0 will not be delivered to this group again.", last], ["%0|은 이 그룹에 다시 전달되지 않습니다.", ko_last])
        }
    };
    let holder = story.holder.as_ref();
    let (name, left) = (holder.map_or("", |holder| &holder.name), format_duration_us(lang, holder.map_or(0, |holder| holder.left)));
    let args = [
        Arg::Code(&format_position(&story.partition, story.offset)),
        Arg::Text(&count),
        Arg::Text(&limit),
        Arg::Name(&name),
        Arg::Text(&left),
        Arg::Text(&ended.unwrap_or_default()),
    ];
    explain(lang, en, ko, &args)
}

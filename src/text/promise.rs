//! Describes a promise, and the evidence for its verdict.

use super::facts::format_position;
use super::members::describe_reread;
use super::say::say;
use super::time::format_exact_duration;
use super::{Arg, Lang, Rich, format_duration_us};
use crate::language::command::Promise;
use crate::sim::NodeId;
use crate::sim::SECOND;
use crate::world::account::{ClientImpactReport, Finding, ReportedClient, WorstCase};
use crate::world::promise::{Outcome, PromiseVerdict};
use std::rc::Rc;

/// States a promise as a sentence.
pub fn describe_promise(lang: Lang, promise: &Promise) -> Rich {
    let within = |en, ko, us: i64| {
        let limit = if us % (60 * SECOND) == 0 { format_duration_us(lang, us) } else { format_exact_duration(lang, us) };
        say(lang, en, ko, &[Arg::Text(&limit)])
    };
    match promise {
        Promise::NothingLost => say(lang, "No acknowledged record is lost", "ack를 받은 레코드는 유실되지 않음", &[]),
        Promise::NothingReadLost => say(lang, "No record is lost after it was read", "읽은 레코드는 유실되지 않음", &[]),
        Promise::StoredOnce => say(lang, "No record is stored twice", "레코드가 중복 저장되지 않음", &[]),
        Promise::KeyOrder => say(lang, "Records with the same key stay in order", "키가 같은 레코드의 순서가 유지됨", &[]),
        Promise::ReadAll => say(lang, "Every group reads every record", "모든 그룹이 모든 레코드를 읽음", &[]),
        Promise::NoAbortedRead => say(
            lang,
            "A `read_committed` consumer reads nothing that was aborted",
            "`read_committed` 컨슈머는 중단된 레코드를 읽지 않음",
            &[],
        ),
        Promise::EffectOnce => {
            say(lang, "Each input of a transactional pipeline takes effect once", "트랜잭션 파이프라인의 입력은 한 번씩만 반영됨", &[])
        }
        Promise::Pipeline(pipeline) => say(
            lang,
            "Each record of %0 has one record in %1",
            "%0의 레코드마다 %1에 레코드가 하나씩 있음",
            &[Arg::Code(&pipeline.input), Arg::Code(&pipeline.output)],
        ),
        Promise::AllOrNothing => {
            say(lang, "A transaction is committed or aborted as a whole", "트랜잭션은 전체가 커밋되거나 전체가 중단됨", &[])
        }
        Promise::WriteWithin(span) => within("Every write succeeds within %0", "모든 쓰기가 %0 안에 성공함", *span),
        Promise::ReadWithin(span) => within("No consumer lags by more than %0", "컨슈머가 %0 넘게 뒤처지지 않음", *span),
        Promise::OnlineWithin(span) => {
            within("No partition is offline for longer than %0", "파티션의 오프라인 시간이 %0|을 넘지 않음", *span)
        }
        Promise::ReadOnce => say(lang, "No group reads a record twice", "그룹이 같은 레코드를 두 번 읽지 않음", &[]),
        Promise::Answer { what, .. } => {
            say(lang, "At the end, %0 gives the expected output", "마지막에 %0의 출력이 기대한 값과 같음", &[Arg::Code(what)])
        }
    }
}

/// The evidence for a verdict. `name` returns the name of a client.
pub fn describe_evidence(lang: Lang, verdict: &PromiseVerdict, name: impl Fn(NodeId) -> Rc<str>) -> Rich {
    if let Promise::Answer { .. } = verdict.promise {
        return match verdict.outcome {
            Outcome::Kept => Rich::default(),
            _ if verdict.answer.is_empty() => say(lang, "The output is empty.", "출력이 없습니다.", &[]),
            _ => Rich::plain(&verdict.answer.join("\n")),
        };
    }
    let template = match (verdict.finding, verdict.outcome) {
        (Some(finding), _) => finding_template(finding, verdict.worst.is_some(), verdict.worst_case_fact().is_some()),
        (None, Outcome::Kept) => kept_template(&verdict.promise, verdict.worst.is_some()),
        (None, _) => nothing_to_check_template(&verdict.promise),
    };
    let mut sentences = vec![fill_template(lang, template, verdict.records, verdict.worst.as_ref(), &name)];
    let passed = finding_template(Finding::PassedWhileJoining, true, false);
    sentences.extend(verdict.passed_while_joining.as_ref().map(|first| fill_template(lang, passed, 0, Some(first), &name)));
    sentences.extend(verdict.again.as_ref().map(|most| describe_reread(lang, most, name)));
    if verdict.missing_without_ack > 0 {
        let (en, ko) = finding_template(Finding::MissingWithoutAck, false, false);
        sentences.push(say(lang, en, ko, &[Arg::Text(&verdict.missing_without_ack)]));
    }
    if verdict.unchecked > 0 {
        let (en, ko) = match verdict.promise {
            Promise::EffectOnce => (
                "Not checked: %0 record|s that a pipeline read and no transaction committed.",
                "파이프라인이 읽었지만 어느 트랜잭션도 커밋하지 않은 레코드 %0개는 검사하지 않았습니다.",
            ),
            Promise::ReadAll => (
                "Not checked: %0 unread record|s from the last second.",
                "마지막 1초에 저장되어 아직 읽지 않은 레코드 %0개는 검사하지 않았습니다.",
            ),
            Promise::KeyOrder => (
                "Only first copies count: %0 duplicate|s can come after later records, though not as the last of a key.",
                "처음 저장된 사본만 따집니다. 중복 %0개는 나중 레코드 뒤에 올 수 있지만, 키의 마지막 레코드는 아닙니다.",
            ),
            _ => (
                "Not checked: %0 record|s that consumers read from open or aborted transactions.",
                "열려 있거나 중단된 트랜잭션에서 읽은 레코드 %0개는 검사하지 않았습니다.",
            ),
        };
        sentences.push(say(lang, en, ko, &[Arg::Text(&verdict.unchecked)]));
    }
    Rich::join_sentences(sentences)
}

/// Describes one kind of finding of a report, or returns `None` if the report has none of that kind.
pub fn describe_finding(lang: Lang, report: &ClientImpactReport, finding: Finding, name: impl Fn(NodeId) -> Rc<str>) -> Option<Rich> {
    let (count, worst) = (report.findings.count(finding), report.findings.worst(finding));
    (count > 0).then(|| fill_template(lang, finding_template(finding, worst.is_some(), false), count, worst, &name))
}

fn fill_template(lang: Lang, (en, ko): Template, count: u64, worst: Option<&WorstCase>, name: &impl Fn(NodeId) -> Rc<str>) -> Rich {
    let place = |case: &WorstCase| match case.offset {
        _ if case.partition.partition < 0 => lang.pick("its topic", "토픽").to_owned(),
        ..0 => case.partition.to_string(),
        offset => format_position(&case.partition, offset),
    };
    let (place, lasts) = (worst.map(place).unwrap_or_default(), format_duration_us(lang, worst.map_or(0, WorstCase::duration)));
    let client = match worst.and_then(|case| case.client.as_ref()) {
        Some(ReportedClient::Group(group)) => group.clone(),
        Some(ReportedClient::Consumer(node) | ReportedClient::Producer(node)) => name(*node),
        None => "".into(),
    };
    say(lang, en, ko, &[Arg::Text(&count), Arg::Code(&place), Arg::Text(&lasts), Arg::Name(&client)])
}

/// A sentence in English and Korean. `%0` is a count, `%1` a record or partition, `%2` a duration and `%3` a client.
type Template = (&'static str, &'static str);

/// `has_case` says whether a record or partition is known, and `has_fact` whether an event shows the finding.
fn finding_template(finding: Finding, has_case: bool, has_fact: bool) -> Template {
    match finding {
        Finding::Lost | Finding::LostOutput => ("%0 record|s lost; the first is %1.", "레코드 %0개 유실. 첫 레코드는 %1입니다."),
        Finding::Discarded => (
            "%0 record|s acknowledged and never stored. The producer reused the sequence number of %1, so the leader saw a duplicate.",
            "레코드 %0개가 ack를 받았지만 저장되지 않았습니다. 프로듀서가 %1의 시퀀스 번호를 다시 써서 리더가 중복으로 판단했습니다.",
        ),
        Finding::AssumedStored => (
            "%0 record|s reported as delivered and not stored. librdkafka took the ack of %1 also for a failed batch before it.",
            "레코드 %0개가 전달됐다고 보고됐지만 저장되어 있지 않습니다. librdkafka가 %1의 ack를 그 앞에서 실패한 배치의 ack로도 간주했습니다.",
        ),
        Finding::PossiblyAssumedStored => (
            "%0 record|s failed before %1 was acknowledged. librdkafka reports such records as delivered unless it has run out of time or retries, although they are not stored.",
            "%1|이 ack를 받기 전에 레코드 %0개가 실패했습니다. librdkafka는 시간이나 재시도 횟수가 남아 있으면 이런 레코드가 저장되지 않았는데도 전달됐다고 보고합니다.",
        ),
        Finding::LostInCompaction => (
            "Compaction has undone %0 acknowledged record|s on a current or former leader; the first is %1. A replica that is behind for longer than delete.retention.ms misses tombstones and abort markers, and an unclean election can lose a marker or the record that replaced another.",
            "현재 또는 이전 리더에서 컴팩션으로 ack를 받은 레코드 %0개가 무효가 되었습니다. 첫 레코드는 %1입니다. delete.retention.ms보다 오래 뒤처진 복제본은 툼스톤과 중단 마커를 놓치고, unclean 선출로도 마커나 이전 값을 대체한 레코드가 유실될 수 있습니다.",
        ),
        Finding::LostAfterRead => ("%0 record|s read and then lost, such as %1.", "읽은 뒤 유실된 레코드가 %0개입니다(예: %1)."),
        Finding::MissingWithoutAck => ("%0 record|s sent with `acks=0` went missing.", "`acks=0`으로 보낸 레코드 %0개가 사라졌습니다."),
        Finding::NeverStored => ("%0 record|s sent and never stored, first to %1.", "보냈지만 끝내 저장되지 않은 레코드가 %0개입니다(%1)."),
        Finding::StoredTwice => ("%0 duplicate|s stored; the first is %1.", "중복 레코드 %0개가 저장됐습니다. 첫 레코드는 %1입니다."),
        Finding::Gap => (
            "%0 record|s failed and went missing, while later ones were acknowledged. The first gap is before %1.",
            "나중 레코드는 ack를 받았는데, 그 앞의 레코드 %0개는 전송에 실패해 빠져 있습니다. 처음 누락된 위치는 %1 앞입니다.",
        ),
        Finding::OutOfOrder => {
            ("%0 record|s arrived out of order; the first is %1.", "레코드 %0개의 순서가 뒤바뀌었습니다. 첫 레코드는 %1입니다.")
        }
        Finding::SkippedInput => (
            "%0 input record|s skipped. Group %3 missed %1 first.",
            "건너뛴 입력 레코드가 %0개입니다. 그룹 %3|이 처음 놓친 레코드는 %1입니다.",
        ),
        Finding::Skipped => (
            "%0 record|s never read. Group %3 missed %1 first.",
            "끝내 읽지 않은 레코드가 %0개입니다. 그룹 %3|이 처음 놓친 레코드는 %1입니다.",
        ),
        Finding::AbortedRead => (
            "%0 record|s read from transactions that were not committed; the first is %1.",
            "커밋되지 않은 트랜잭션의 레코드 %0개를 읽었습니다. 첫 레코드는 %1입니다.",
        ),
        Finding::ReadTwice if has_case => (
            "%0 record|s read again. The first one that a share group got again is %1.",
            "레코드 %0개를 다시 읽었습니다. 공유 그룹이 처음으로 다시 받은 레코드는 %1입니다.",
        ),
        Finding::ReadTwice => ("%0 record|s read again.", "레코드 %0개를 다시 읽었습니다."),
        Finding::RetryReadAgain => (
            "Group %3 read %0 record|s again, first %1. The log had lost the first copy, and the producer sent it again.",
            "그룹 %3|이 레코드 %0개를 다시 읽었습니다. 첫 레코드는 %1입니다. 먼저 읽은 사본이 로그에서 유실되어 프로듀서가 다시 보냈습니다.",
        ),
        Finding::AbortUndone | Finding::AbortedOutputCommitted => (
            "The log shows %0 record|s as committed that the producer did not commit, first %1. The marker of another transaction applies, so `read_committed` does not help.",
            "프로듀서가 커밋하지 않은 레코드 %0개가 로그에는 커밋된 것으로 남았습니다. 첫 레코드는 %1입니다. 다른 트랜잭션의 마커가 적용되므로 `read_committed`로도 걸러지지 않습니다.",
        ),
        Finding::WriteFailed if has_case => (
            "%0 record|s failed; the first went from %3 to %1.",
            "레코드 %0개가 전송에 실패했습니다. 첫 레코드는 %3|이 %1에 보낸 것입니다.",
        ),
        Finding::WriteFailed => ("%0 record|s failed.", "레코드 %0개가 전송에 실패했습니다."),
        Finding::TransactionFailed => ("A transaction failed or timed out.", "트랜잭션이 실패했거나 시간 초과됐습니다."),
        Finding::OpenTransaction => {
            ("The transaction of %1 was still open when the run ended.", "실행이 끝날 때 %1의 트랜잭션이 아직 열려 있었습니다.")
        }
        Finding::HangingTransaction => (
            "The transaction of %1 was committed, but its marker is missing. No `read_committed` consumer can read from there on.",
            "%1의 트랜잭션은 커밋됐지만 마커가 없습니다. `read_committed` 컨슈머는 그 지점부터 읽을 수 없습니다.",
        ),
        Finding::AcknowledgedImplicitly => (
            "The write of %1 failed, and only a later batch was acknowledged. The cluster can't see whether the client had given up on it.",
            "%1 쓰기는 실패했고, 그 뒤의 배치만 ack를 받았습니다. 클라이언트가 그 쓰기를 포기했는지 클러스터는 알 수 없습니다.",
        ),
        Finding::AbortedWhileWaiting => (
            "A transaction was aborted while its write to %1 had no ack. The cluster can't see whether that write had failed in the client.",
            "%1에 보낸 쓰기가 ack를 받지 못한 채 트랜잭션이 중단됐습니다. 그 쓰기가 클라이언트에서 실패했는지 클러스터는 알 수 없습니다.",
        ),
        Finding::PendingWrites => (
            "%0 record|s had no outcome when the run or the producer ended; the first went from %3 to %1.",
            "실행이나 프로듀서가 끝날 때 레코드 %0개의 결과가 없었습니다. 첫 레코드는 %3|이 %1에 보낸 것입니다.",
        ),
        Finding::PendingReads => ("%3 had not read %1 when the run ended.", "실행이 끝날 때 %3|은 %1|을 아직 읽지 않았습니다."),
        Finding::DeadLetterFailed => (
            "A broker gave up writing %0 record|s to a dead-letter queue.",
            "브로커가 레코드 %0개를 데드 레터 큐에 쓰는 것을 포기했습니다.",
        ),
        Finding::RepeatedDeadLetter => (
            "A dead-letter queue may hold %0 record|s twice, because brokers retry these writes without idempotence.",
            "브로커는 데드 레터 큐에 쓸 때 멱등성 없이 재시도하므로, 레코드 %0개가 중복 저장됐을 수 있습니다.",
        ),
        Finding::PassedWithoutCommit => (
            "A consumer with `assign` missed %0 record|s, such as %1. It committed only other partitions, so the cluster can't tell whether it read this one for its group.",
            "`assign`을 쓰는 컨슈머가 레코드 %0개를 읽지 못했습니다(예: %1). 다른 파티션만 커밋했으므로, 이 파티션을 그룹을 위해 읽었는지 클러스터는 알 수 없습니다.",
        ),
        Finding::OpenDuplicate => (
            "%0 record|s will be stored twice if an open transaction commits.",
            "열려 있는 트랜잭션이 커밋되면 레코드 %0개가 중복 저장됩니다.",
        ),
        Finding::NeverStarted => {
            ("%3 never began to read %1, which has records.", "%1에 레코드가 있는데도 %3|은 읽기를 시작하지 못했습니다.")
        }
        Finding::EffectTwice => (
            "Group %3 processed %0 input record|s in two committed transactions, from %1 on.",
            "그룹 %3|이 %1부터 입력 레코드 %0개를 커밋된 트랜잭션 두 개에서 처리했습니다.",
        ),
        Finding::NoEffect => (
            "After an abort, group %3 committed past %1 without reading it again or sending the aborted output again.",
            "그룹 %3|은 트랜잭션을 중단한 뒤, 입력을 다시 읽거나 중단된 출력을 다시 보내지 않고 %1 다음으로 커밋했습니다.",
        ),
        Finding::ReadDelay if has_fact => ("%3 took %2 to read %1.", "%3|이 %2 뒤에야 %1|을 읽었습니다."),
        Finding::ReadDelay => ("%3 had still not read %1 after %2.", "%3|이 %2 동안 %1|을 읽지 않았습니다."),
        Finding::WriteDelay => ("A write of %3 to %1 had no ack for %2.", "%3|이 %1에 쓴 레코드가 %2 동안 ack를 받지 못했습니다."),
        Finding::CommitDelay => (
            "%3 waited %2 for the commit of a transaction or of its offsets.",
            "%3|이 트랜잭션이나 그 오프셋의 커밋을 %2 동안 기다렸습니다.",
        ),
        Finding::Offline => ("Clients could not reach a leader of %1 for %2.", "%2 동안 클라이언트가 %1의 리더에 접근할 수 없었습니다."),
        Finding::UnreplicatedRead => (
            "The run ended while the leader of %1 was down or cut off, and some replica lacks %0 record|s that a consumer has read. Let it run until that is over.",
            "%1의 리더가 멈추거나 단절된 채로 실행이 끝났고, 컨슈머가 읽은 레코드 %0개가 일부 복제본에 없습니다. 장애가 끝날 때까지 실행해 보세요.",
        ),
        Finding::Unreplicated => (
            "The run ended while the leader of %1 was down or cut off, and some replica lacks %0 acknowledged record|s. Let it run until that is over.",
            "%1의 리더가 멈추거나 단절된 채로 실행이 끝났고, ack를 받은 레코드 %0개가 일부 복제본에 없습니다. 장애가 끝날 때까지 실행해 보세요.",
        ),
        Finding::DivergedReplicas => (
            "The replicas hold different records at %1. Which of them is lost depends on the leader.",
            "복제본마다 %1의 레코드가 다릅니다. 어느 레코드가 유실되는지는 리더에 따라 달라집니다.",
        ),
        Finding::WrittenToDeletedTopic => (
            "The leader of a deleted topic acknowledged %1. The new topic with that name may hold another record there.",
            "삭제된 토픽의 리더가 %1에 ack를 보냈습니다. 이름이 같은 새 토픽의 그 위치에는 다른 레코드가 있을 수 있습니다.",
        ),
        Finding::MissingFromCommit => (
            "%0 record|s of committed transactions never reached the log, first in %1. Unless the application has handled that failure, the transaction is incomplete.",
            "커밋된 트랜잭션의 레코드 %0개가 로그에 저장되지 않았습니다. 첫 위치는 %1입니다. 애플리케이션이 그 실패를 처리하지 않았다면 트랜잭션의 일부가 빠진 것입니다.",
        ),
        Finding::SilentAbort => (
            "kafka-python aborted %0 transaction|s by itself after a failed write. It can still report the commit as successful, so check the result of every send.",
            "kafka-python이 쓰기 실패 뒤에 트랜잭션 %0개를 스스로 중단했습니다. 그래도 커밋이 성공했다고 보고할 수 있으니 전송 결과를 하나하나 확인하세요.",
        ),
        Finding::UncertainLoss => (
            "%1 was acknowledged and is gone, but an equal record is stored. Unless both are the same record, it is lost. Give each record a unique value.",
            "%1|은 ack를 받았지만 사라졌고, 내용이 같은 레코드가 저장돼 있습니다. 둘이 같은 레코드가 아니라면 유실입니다. 레코드마다 값을 다르게 하세요.",
        ),
        Finding::EqualContents => (
            "The key and value of %0 record|s equal those of an earlier one, such as %1. The clients may have meant to write them again, as with a second tombstone, so they need not be duplicates. Give each record a unique value.",
            "레코드 %0개의 키와 값이 앞선 레코드와 같습니다(예: %1). 두 번째 툼스톤처럼 클라이언트가 일부러 다시 보냈을 수 있으므로 중복인지 알 수 없습니다. 레코드마다 고유한 값을 주세요.",
        ),
        Finding::UnknownContents | Finding::UnknownKeys => (
            "The contents of %0 record|s were not recorded. Serve with a test command or with `--save`.",
            "레코드 %0개의 내용이 기록되지 않았습니다. 테스트 명령이나 `--save`와 함께 실행하세요.",
        ),
        Finding::OldValueRepeated => (
            "%1 repeats an older record, and is now the last one of its key. The cluster can't see whether the application meant that.",
            "%1|은 예전 레코드와 내용이 같은데, 이제 그 키의 마지막 레코드입니다. 애플리케이션이 의도한 것인지 클러스터는 알 수 없습니다.",
        ),
        Finding::Overtaken => (
            "%1 was acknowledged, but an earlier record with the same key had neither been stored nor failed when the run ended.",
            "%1|은 ack를 받았지만, 키가 같은 이전 레코드는 실행이 끝날 때까지 저장되지도 실패하지도 않았습니다.",
        ),
        Finding::PossibleGap => (
            "%1 was acknowledged, but an earlier record with the same key is not in the log. The cluster can't see whether the application knew that when it sent %1.",
            "%1|은 ack를 받았지만, 키가 같은 이전 레코드는 로그에 없습니다. 애플리케이션이 그 사실을 알고 보냈는지 클러스터는 알 수 없습니다.",
        ),
        Finding::UncertainOrder if has_case => (
            "%1 follows a record that reached the cluster later. That one may be older, or from another producer with the same `client.id`.",
            "%1|이 클러스터에 더 늦게 도착한 레코드 뒤에 저장됐습니다. 그 레코드가 더 오래됐거나, `client.id`가 같은 다른 프로듀서가 보낸 것일 수 있습니다.",
        ),
        Finding::UncertainOrder => (
            "Requests failed, and their records can't be told apart: their contents are equal or were not recorded.",
            "실패한 요청이 있는데, 레코드의 내용이 서로 같거나 기록되지 않아 구별할 수 없습니다.",
        ),
        Finding::OlderTimestamp => (
            "%1 may be older than the record before it, to judge by their timestamps. Its first attempt may have been lost before the cluster read it.",
            "타임스탬프로 보면 %1|은 바로 앞 레코드보다 오래됐을 수 있습니다. 첫 전송이 클러스터가 읽기 전에 유실됐을 수 있습니다.",
        ),
        Finding::KeyInSeveralPartitions => (
            "%0 key|s went to several partitions, such as the key of %1. Kafka keeps the order only within a partition.",
            "키 %0개가 여러 파티션에 저장됐습니다(예: %1의 키). Kafka는 한 파티션 안에서만 순서를 지킵니다.",
        ),
        Finding::SharedClientId => (
            "Group %3 and another group read %1 with the same `client.id`, so their reads can't be told apart.",
            "그룹 %3|과 다른 그룹이 같은 `client.id`로 %1|을 읽어, 어느 그룹이 읽었는지 구별할 수 없습니다.",
        ),
        Finding::PassedEqualRecord => (
            "Group %3 passed %1, and has read only an equal record. Unless both are the same record, it was skipped. Give each record a unique value.",
            "그룹 %3|이 %1|을 지나쳤고, 내용이 같은 다른 레코드만 읽었습니다. 둘이 같은 레코드가 아니라면 건너뛴 것입니다. 레코드마다 값을 다르게 하세요.",
        ),
        Finding::PossibleSkip => (
            "Group %3 passed %1, which only a consumer with an unknown group has read. Unless that consumer works for the group, it was skipped.",
            "그룹 %3|이 지나친 %1|은 그룹을 알 수 없는 컨슈머만 읽었습니다. 같은 그룹의 컨슈머가 아니라면 건너뛴 것입니다.",
        ),
        Finding::RestartedBeforeCommit => (
            "A consumer of %1 restarted or went back before its first commit for group %3. Its earlier reads, and any wait for a restart, may belong to that group.",
            "%1의 컨슈머가 그룹 %3에 처음 커밋하기 전에 재시작했거나 이전 위치로 되돌아갔습니다. 그 전의 읽기와 재시작까지의 대기 시간이 이 그룹의 것일 수 있습니다.",
        ),
        Finding::FetchedAgain => (
            "Group %3 fetched %0 record|s again, first %1. Only your application knows whether it got them twice.",
            "그룹 %3|이 레코드 %0개를 다시 가져갔습니다. 첫 레코드는 %1입니다. 두 번 받았는지는 애플리케이션만 알 수 있습니다.",
        ),
        Finding::SeekOrOtherConsumer => (
            "%1 was read again after its commit. That was either a seek, or another consumer with the same `client.id`.",
            "%1|을 커밋한 뒤에 다시 읽었습니다. seek일 수도 있고, `client.id`가 같은 다른 컨슈머가 읽은 것일 수도 있습니다.",
        ),
        Finding::PossibleRestart => (
            "A consumer with an unknown group had come as far as %1. If it was an earlier instance of group %3, that record waited %2 for the restart.",
            "그룹을 알 수 없는 컨슈머가 %1 앞까지 읽었습니다. 그룹 %3의 이전 인스턴스였다면 이 레코드는 재시작을 %2 동안 기다린 것입니다.",
        ),
        Finding::RefetchDelay => (
            "%1 was fetched again %2 after it was stored, without a commit in between. The application may not have got it the first time.",
            "%1 레코드를 저장된 지 %2 뒤에 커밋 없이 다시 가져갔습니다. 처음에는 애플리케이션에 전달되지 않았을 수 있습니다.",
        ),
        Finding::PossibleSkipAtRestart => (
            "A consumer with an unknown group had come as far as %1. If it was an earlier instance of group %3, that group skipped %0 record|s.",
            "그룹을 알 수 없는 컨슈머가 %1 앞까지 읽었습니다. 그룹 %3의 이전 인스턴스였다면 이 그룹은 레코드 %0개를 건너뛴 것입니다.",
        ),
        Finding::UnattributedReads => (
            "Group %3 read %1, and so did a consumer whose group is unknown. It may belong to the same group.",
            "그룹 %3|이 읽은 %1|을, 그룹을 알 수 없는 컨슈머도 읽었습니다. 같은 그룹의 컨슈머일 수 있습니다.",
        ),
        Finding::BeginningDiscarded => (
            "The beginning of this run was discarded. `serve --save FILE` records all of it.",
            "이 실행의 앞부분은 삭제되었습니다. `serve --save FILE`로 저장하면 전체가 기록됩니다.",
        ),
        Finding::EndMissing => (
            "The recording has no end. Its server was killed, is still running, or could not write the rest.",
            "기록의 끝이 없습니다. 서버가 강제 종료되었거나, 아직 실행 중이거나, 나머지를 쓰지 못했습니다.",
        ),
        Finding::ReplayedDifferently => (
            "The replay ends otherwise than the recorded run did. Open it with the release that saved it.",
            "재생한 결과가 기록된 실행과 다릅니다. 저장할 때 쓴 버전으로 여세요.",
        ),
        Finding::OutdatedRemoval => (
            "A delayed admin request deleted a topic that had been created again, or restored an earlier retention. Any record that it removes was meant to stay.",
            "지연된 관리 요청이 다시 만든 토픽을 삭제했거나 이전 보존 설정을 되살렸습니다. 이 때문에 삭제되는 레코드가 있다면 남아 있어야 했던 것입니다.",
        ),
        Finding::OmittedFromStream => (
            "`rate` left out %0 record|s, because the simulation's limit of 20,000 waiting records per producer was reached. Use a lower rate.",
            "프로듀서마다 대기할 수 있는 레코드가 20,000개라는 시뮬레이션 한도에 걸려 `rate`가 레코드 %0개를 보내지 않았습니다. 전송 속도를 낮추세요.",
        ),
        Finding::ReadOfFormerTopic => (
            "%3 got %1 after its topic was deleted and created again. That read was not checked.",
            "%3|이 토픽이 삭제되고 다시 만들어진 뒤에 이전 토픽의 %1|을 받았습니다. 이 읽기는 검사하지 않았습니다.",
        ),
        Finding::RemovedUnread => (
            "Retention or `delete-records` removed %1 before group %3 had read it.",
            "그룹 %3|이 읽기 전에 보존 정책이나 `delete-records`로 %1|이 삭제됐습니다.",
        ),
        Finding::RemovedBeforeStart => (
            "%1 was removed after group %3 had waited %2 for its first position. Only with `latest` has it missed nothing.",
            "그룹 %3|이 첫 위치를 %2 동안 기다리는 사이에 %1|이 삭제됐습니다. `latest`가 아니라면 이 레코드를 놓친 것입니다.",
        ),
        Finding::PassedWhileDeleted => (
            "Group %3 did not read %0 record|s that came after its deletion, from %1 on. A new group with that name may not want them.",
            "그룹 %3|은 삭제된 뒤에 쓰인 레코드 %0개(%1부터)를 읽지 않았습니다. 이름만 같은 새 그룹이라면 필요 없는 레코드일 수 있습니다.",
        ),
        Finding::DeletedUnreplicated => (
            "The topic was deleted while its leader was missing and %1 was not replicated. The election might have lost it.",
            "리더가 없고 %1|이 복제되지 않은 상태에서 토픽이 삭제됐습니다. 리더 선출로 유실됐을 수 있는 레코드입니다.",
        ),
        Finding::DeletedOffline => ("%1 had been offline for %2 when it was deleted.", "%1|은 %2 동안 오프라인인 상태에서 삭제됐습니다."),
        Finding::DeletedAfterCompaction => (
            "A later leader may have missed %1, which compaction removed. The topic was deleted before its logs could be compared.",
            "컴팩션으로 삭제된 %1|을 이후의 리더가 놓쳤을 수 있습니다. 로그를 비교하기 전에 토픽이 삭제됐습니다.",
        ),
        Finding::Unread => (
            "The run ended with %0 record|s still unread. Group %3 had not reached %1.",
            "레코드 %0개를 아직 읽지 않은 채로 실행이 끝났습니다. 그룹 %3|은 %1에 이르지 못했습니다.",
        ),
        Finding::PossiblyDropped => (
            "Group %3 restarted, rejoined, went back or looked up an offset, and then went on after %1, which its reader had not committed. The cluster can't see whether it had processed what it had fetched until then.",
            "그룹 %3|이 재시작하거나, 다시 참여하거나, 이전 위치로 되돌아가거나, 오프셋을 조회한 다음, 커밋하지 않은 %1 뒤에서부터 읽었습니다. 그때까지 가져간 레코드를 처리했는지 클러스터는 알 수 없습니다.",
        ),
        Finding::FetchedAndLost => (
            "Group %3 fetched %1 before it was lost, and has also gone back. The cluster can't see whether the application got that record.",
            "그룹 %3|은 %1|을 유실되기 전에 가져갔고, 이전 위치로 되돌아간 적도 있습니다. 애플리케이션이 그 레코드를 받았는지 클러스터는 알 수 없습니다.",
        ),
        Finding::SkippedWithoutGroup => {
            ("%0 record|s never read. %3 missed %1 first.", "끝내 읽지 않은 레코드가 %0개입니다. %3|이 처음 놓친 레코드는 %1입니다.")
        }
        Finding::PassedWithoutGroup => (
            "%3 has no group and never read %0 record|s; the first is %1. The cluster can't see whether it meant to.",
            "그룹이 없는 %3|이 읽지 않은 레코드가 %0개입니다. 첫 레코드는 %1입니다. 의도한 것인지 클러스터는 알 수 없습니다.",
        ),
        Finding::Undelivered => (
            "Group %3 acquired %0 record|s that none of its members received; the first is %1.",
            "그룹 %3|이 획득했지만 어느 멤버도 받지 못한 레코드가 %0개입니다. 첫 레코드는 %1입니다.",
        ),
        Finding::PassedWhileJoining => (
            "Not checked: records such as %1 that were written while %3 was joining. Its first position came after them.",
            "%3|이 참여하는 동안 쓰인 %1 등의 레코드는 검사하지 않았습니다. 첫 읽기 위치가 이 레코드들 뒤였습니다.",
        ),
        Finding::LateStart => (
            "Group %3 had started before %1 was written, but began to read that partition only %2 later, and after that record.",
            "%1|이 쓰이기 전에 그룹 %3|은 이미 시작했지만, %2 뒤에야 그 레코드 다음부터 파티션을 읽기 시작했습니다.",
        ),
        Finding::PlainCommit => (
            "Group %3 committed past %1 outside of a transaction, as `enable.auto.commit` does. That input may have had no effect.",
            "그룹 %3|이 `enable.auto.commit`처럼 트랜잭션 밖에서 %1 다음으로 커밋했습니다. 그 입력은 반영되지 않았을 수 있습니다.",
        ),
        Finding::DelayedStart => (
            "A request that a producer needs before it writes failed or was delayed. The cluster can't see records that waited for it.",
            "프로듀서가 쓰기 전에 필요한 요청이 실패하거나 지연됐습니다. 그동안 기다린 레코드는 클러스터가 볼 수 없습니다.",
        ),
        Finding::UncertainEffect => (
            "Group %3 may have processed %1 twice or not at all. Its output doesn't show which.",
            "그룹 %3|이 %1|을 두 번 처리했거나 처리하지 않았을 수 있습니다. 출력만으로는 알 수 없습니다.",
        ),
        Finding::AbortedInput => (
            "Group %3 read %1, which was aborted, and may have processed it. Set `isolation.level=read_committed`.",
            "그룹 %3|은 중단된 트랜잭션의 %1|을 읽었고, 처리했을 수 있습니다. `isolation.level=read_committed`로 설정하세요.",
        ),
        Finding::PossiblyDroppedInput => (
            "Group %3 fetched %1, may have dropped it with its buffer, and committed past it. The number of outputs does not show that this input was processed.",
            "그룹 %3|은 %1|을 가져간 뒤 버퍼와 함께 버렸을 수 있는데도 그다음으로 커밋했습니다. 출력 개수로는 이 입력을 처리했다고 확인할 수 없습니다.",
        ),
        Finding::PendingRefetch => (
            "Group %3 fetched %1, and then rejoined or went back without committing it. It had not fetched it again when the run ended.",
            "그룹 %3|은 %1|을 가져간 뒤 커밋하지 않은 채 다시 참여하거나 이전 위치로 되돌아갔습니다. 실행이 끝날 때까지 다시 가져가지 않았습니다.",
        ),
        Finding::PassedOpenOutput => (
            "Group %3 committed past %1 while an earlier transaction was still open. If that one holds its output and is aborted, the input has no effect.",
            "그룹 %3|은 이전 트랜잭션이 열려 있는 동안 %1 다음으로 커밋했습니다. 그 입력의 출력이 담긴 트랜잭션이 중단되면 입력은 반영되지 않습니다.",
        ),
        Finding::PossibleOmission => (
            "After an abort or a change of producer, group %3 committed past %1 without reading it again. Unless the application repeated its work from memory, that input had no effect.",
            "그룹 %3|은 트랜잭션을 중단하거나 프로듀서를 교체한 뒤 입력을 다시 읽지 않고 %1 다음으로 커밋했습니다. 애플리케이션이 메모리에 있던 입력으로 다시 처리한 것이 아니라면 그 입력은 반영되지 않았습니다.",
        ),
        Finding::PossibleRepeat => (
            "Group %3 committed an output or its key again, near input %1. An input may have taken effect twice. Check that each transaction commits the offset after its last input.",
            "그룹 %3|이 입력 %1 부근에서 같은 출력이나 같은 키를 다시 커밋했습니다. 입력이 두 번 반영되었을 수 있습니다. 각 트랜잭션이 마지막 입력의 다음 오프셋을 커밋하는지 확인하세요.",
        ),
        Finding::SeparateCommit => (
            "Group %3 commits offsets and outputs in different transactions. %1 may have taken effect twice or not at all.",
            "그룹 %3|은 오프셋과 출력을 서로 다른 트랜잭션으로 커밋합니다. %1|이 두 번 반영되었거나 반영되지 않았을 수 있습니다.",
        ),
        Finding::StillOffline => {
            ("%1 still had no leader when the run ended, after %2.", "실행이 끝날 때까지 %2 동안 %1에 리더가 없었습니다.")
        }
        Finding::DelayedJoin => ("%3 could not begin to read for %2.", "%3|은 %2 동안 읽기를 시작하지 못했습니다."),
        Finding::HeldBack => (
            "A write or a commit of %3 may have taken %2. The cluster can't see how long it waited inside the client.",
            "%3의 쓰기나 커밋이 %2 걸렸을 수 있습니다. 클라이언트 안에서 기다린 시간은 클러스터가 볼 수 없습니다.",
        ),
        Finding::PartlyOffline => (
            "For %2, the metadata named no leader of %1 that had taken office. Only clients that still knew the previous leader could be served.",
            "%2 동안 메타데이터에 %1의 리더가 없거나, 선출된 리더가 역할을 시작하지 않았습니다. 이전 리더를 알고 있던 클라이언트만 응답을 받을 수 있었습니다.",
        ),
        Finding::HiddenWait => (
            "%1 had no leader that clients could reach for %2. The cluster can't see records that waited inside an external client meanwhile.",
            "%1에 %2 동안 클라이언트가 닿을 수 있는 리더가 없었습니다. 그동안 외부 클라이언트 안에서 기다린 레코드는 클러스터가 볼 수 없습니다.",
        ),
    }
}

/// `has_wait` says whether a promise about a time has a longest wait.
fn kept_template(promise: &Promise, has_wait: bool) -> Template {
    match promise {
        Promise::NothingLost => ("%0 record|s acknowledged, none lost.", "ack를 받은 레코드 %0개 중 유실은 없습니다."),
        Promise::NothingReadLost => ("%0 record|s read, none lost.", "읽은 레코드 %0개 중 유실은 없습니다."),
        Promise::StoredOnce => ("%0 record|s stored, each once.", "레코드 %0개가 한 번씩 저장됐습니다."),
        Promise::KeyOrder => ("%0 record|s in order.", "레코드 %0개의 순서가 맞습니다."),
        Promise::ReadAll => ("%0 record|s read, none skipped.", "레코드 %0개를 빠짐없이 읽었습니다."),
        Promise::NoAbortedRead => (
            "The brokers marked %0 record|s as aborted. The client has to drop them, except in a share group.",
            "브로커가 레코드 %0개를 중단된 것으로 표시했습니다. 공유 그룹이 아니면 걸러 내는 일은 클라이언트가 합니다.",
        ),
        Promise::EffectOnce => {
            ("%0 input record|s committed, each by one transaction.", "입력 레코드 %0개를 각각 트랜잭션 하나가 커밋했습니다.")
        }
        Promise::Pipeline(_) => ("%0 input record|s, each with one output.", "입력 레코드 %0개에 출력이 하나씩 있습니다."),
        Promise::AllOrNothing => ("%0 transaction|s, each with one outcome.", "트랜잭션 %0개가 각각 하나의 결과로 끝났습니다."),
        Promise::ReadOnce => (
            "%0 read|s of records, none repeated except after a seek or a deliberate offset reset.",
            "레코드를 %0번 읽었고, seek나 의도한 오프셋 초기화 뒤를 빼면 다시 읽은 적은 없습니다.",
        ),
        Promise::WriteWithin(_) => ("%0 record|s acknowledged, each within %2.", "레코드 %0개가 모두 %2 안에 ack를 받았습니다."),
        Promise::ReadWithin(_) => ("%0 record|s read, each within %2.", "레코드 %0개를 모두 %2 안에 읽었습니다."),
        Promise::OnlineWithin(_) if has_wait => ("The longest was %2 (%1).", "가장 긴 경우는 %2입니다(%1)."),
        Promise::OnlineWithin(_) | Promise::Answer { .. } => {
            ("%0 partition|s always had a leader.", "파티션 %0개에 항상 리더가 있었습니다.")
        }
    }
}

fn nothing_to_check_template(promise: &Promise) -> Template {
    match promise {
        Promise::NothingLost | Promise::WriteWithin(_) => ("No record was acknowledged.", "ack를 받은 레코드가 없습니다."),
        Promise::StoredOnce => ("No record is stored.", "저장된 레코드가 없습니다."),
        Promise::KeyOrder => {
            ("No log has two records with the same producer and key.", "프로듀서와 키가 같은 레코드가 둘 이상 남아 있는 로그가 없습니다.")
        }
        Promise::NothingReadLost | Promise::ReadWithin(_) => ("No record was read.", "읽은 레코드가 없습니다."),
        Promise::ReadAll | Promise::ReadOnce => ("No consumer group read anything.", "레코드를 읽은 컨슈머 그룹이 없습니다."),
        Promise::NoAbortedRead => {
            ("No `read_committed` consumer came to an aborted record.", "중단된 레코드까지 읽은 `read_committed` 컨슈머가 없습니다.")
        }
        Promise::EffectOnce => {
            ("No transaction committed the offset of an input record.", "입력 레코드의 오프셋을 커밋한 트랜잭션이 없습니다.")
        }
        Promise::Pipeline(_) => ("Neither topic has a committed record.", "두 토픽 모두 커밋된 레코드가 없습니다."),
        Promise::AllOrNothing => ("No transaction with records has ended.", "레코드를 쓰고 끝난 트랜잭션이 없습니다."),
        Promise::OnlineWithin(_) | Promise::Answer { .. } => ("There is no partition.", "파티션이 없습니다."),
    }
}

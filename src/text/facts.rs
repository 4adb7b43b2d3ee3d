//! Describes facts as sentences with a subject and a predicate.

use super::bytes::{format_byte_rate, format_bytes};
use super::errors::invalid_config;
use super::rich::{Arg, Rich, format_list};
use super::say::say;
use super::{Lang, format_duration_us};
use crate::kafka::config::ConfigRequirement;
use crate::kafka::errors::ErrorCode;
use crate::kafka::fact::{Fact, PartitionChoice, Recovery, RemovalReason, Resource, ShareChange, StorageFailure, TransactionEndReason};
use crate::kafka::fault::{CallPart, RequestFault};
use crate::kafka::metadata::registration::NO_LEADER;
use crate::kafka::protocol::CallError;
use crate::kafka::record::TopicPartition;
use crate::lab::group_protocol::client_id_of;
use crate::sim::{Micros, NodeId};

/// The role of a sentence's subject, which determines the colour of its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SubjectRole {
    Producer,
    /// A consumer or a group coordinator.
    Consumer,
    /// A broker as leader.
    Leader,
    /// A broker as follower.
    Follower,
    Controller,
    /// The user.
    You,
}

/// A fact as a sentence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FactSentence {
    pub voice: SubjectRole,
    /// The sentence's subject: a node, the two ends of a network link, or the partition whose ISR changed.
    pub who: String,
    pub said: Rich,
}

/// Formats a record's position, as in `orders-0@3`.
pub(super) fn format_position(partition: &TopicPartition, offset: i64) -> String {
    format!("{partition}@{offset}")
}

/// Formats a range of offsets, as in `orders-0@3` or `orders-0@3–7`.
pub(super) fn format_offset_range(partition: &TopicPartition, first: i64, last: i64) -> String {
    if last > first { format!("{partition}@{first}–{last}") } else { format_position(partition, first) }
}

/// The label that counts the new facts that are not shown yet. `or_more` adds a `+` to the number.
pub fn new_facts_label(lang: Lang, count: usize, or_more: bool) -> String {
    format!("{}{count}{}{}", lang.pick("", "새 이벤트 "), if or_more { "+" } else { "" }, lang.pick(" new", "개"))
}

/// Describes a fact that happened at `now`. `who` is the name of the node that emitted it; `name` returns the name of any node.
pub fn describe_fact(lang: Lang, fact: &Fact, who: &str, now: Micros, name: &dyn Fn(NodeId) -> String) -> FactSentence {
    use Arg::{Broker, Code, Ids, Name, Text};
    let by = |voice| move |en: &'static str, ko: &'static str, args: &[Arg]| (voice, say(lang, en, ko, args));
    let (producer, consumer) = (by(SubjectRole::Producer), by(SubjectRole::Consumer));
    let (leader, follower, controller, you) =
        (by(SubjectRole::Leader), by(SubjectRole::Follower), by(SubjectRole::Controller), by(SubjectRole::You));
    let (voice, said) = match fact {
        Fact::RecordSent { partition, key: Some(key), .. } => {
            producer("sends a record with key %0 to %1", "키가 %0인 레코드를 %1에 보냄", &[Code(key), Code(partition)])
        }
        Fact::RecordSent { partition, choice: PartitionChoice::Explicit, .. } => {
            producer("sends a record to %0, the partition that it names", "지정한 %0에 레코드 보냄", &[Code(partition)])
        }
        Fact::RecordSent { partition, .. } => {
            producer("sends a record without a key to %0", "%0에 키 없는 레코드 보냄", &[Code(partition)])
        }
        Fact::RecordAcknowledged { partition, offset: Some(offset), sent_at, .. } => producer(
            "gets the ack for %0, %1 after `send()`",
            "%0 ack 받음 (`send()` 후 %1)",
            &[Code(&format_position(partition, *offset)), Text(&format_duration_us(lang, now - sent_at))],
        ),
        Fact::BatchSent { partition, records, .. } => {
            producer("sends %1 record|s to %0", "%0에 레코드 %1개 보냄", &[Code(partition), Text(records)])
        }
        Fact::RequestFailed { request, error: None, .. } => {
            producer("closes the connection before %0 is answered", "%0 응답을 받기 전에 연결을 닫음", &[Code(request)])
        }
        Fact::RequestFailed { request, partition: Some(partition), error: Some(ErrorCode::NetworkException) } => producer(
            "loses its connection before %0 to %1 is answered",
            "%1에 대한 %0 응답을 받기 전에 연결이 끊김",
            &[Code(request), Code(partition)],
        ),
        Fact::RequestFailed { request, partition: None, error: Some(error) } => {
            producer("gets an error for %0: %1", "%0 오류: %1", &[Code(request), Code(&error.name())])
        }
        Fact::RequestFailed { request, partition: Some(partition), error: Some(error) } => {
            let args = [Code(request), Code(&error.name()), Code(partition)];
            producer("gets an error for %0 to %2: %1", "%2에 대한 %0 오류: %1", &args)
        }
        Fact::BatchAcknowledged { partition, base_offset, last_offset, .. } => {
            producer("gets the ack for %0", "%0 ack 받음", &[Code(&format_offset_range(partition, *base_offset, *last_offset))])
        }
        Fact::BatchAssumedStored { partition, is_certain: false, .. } => {
            producer("may report a failed batch for %0 as delivered", "실패한 %0 배치를 전달됐다고 보고했을 수 있음", &[Code(partition)])
        }
        Fact::BatchAssumedStored { partition, .. } => {
            producer("reports a failed batch for %0 as delivered", "실패한 %0 배치를 전달됐다고 보고", &[Code(partition)])
        }
        Fact::RecordAcknowledged { partition, offset: None, .. } => {
            producer("expects no ack from %0: acks=0", "acks=0이라 %0의 ack를 기다리지 않음", &[Code(partition)])
        }
        Fact::RecordFailed { partition: Some(to), error, .. } => {
            producer("gives up on a record for %0: %1", "%0 레코드 전송 포기: %1", &[Code(to), Code(error)])
        }
        Fact::RecordFailed { partition: None, error, .. } => producer("gives up on a record: %0", "레코드 전송 포기: %0", &[Code(error)]),
        Fact::BatchRetried { partition, error, .. } => {
            producer("retries a batch for %0 after %1", "%1 때문에 %0에 다시 보냄", &[Code(partition), Code(&error.name())])
        }
        Fact::ProducerIdAssigned { producer_id, epoch: 0 } => {
            producer("gets producer id %0, epoch 0", "프로듀서 ID %0 받음 (에포크 0)", &[Text(producer_id)])
        }
        Fact::ProducerIdAssigned { producer_id, epoch } => producer(
            "gets producer id %0, epoch %1: writes with an older epoch are refused from now on",
            "프로듀서 ID %0 받음 (에포크 %1): 이제 이전 에포크의 쓰기는 거부됨",
            &[Text(producer_id), Text(epoch)],
        ),
        Fact::TransactionBegun { id } => producer("begins a transaction as %0", "%0 트랜잭션 시작", &[Code(id)]),
        Fact::OffsetsRequested { id, .. } => {
            producer("asks to add offsets to the transaction of %0", "%0 트랜잭션에 오프셋 추가 요청", &[Code(id)])
        }
        Fact::OffsetsConfirmed { id } => {
            producer("learns that the transaction of %0 has the offsets", "%0 트랜잭션의 오프셋 추가 확인", &[Code(id)])
        }
        Fact::CommitRequested { id, .. } => producer("asks to commit the transaction of %0", "%0 트랜잭션 커밋 요청", &[Code(id)]),
        Fact::CommitConfirmed { id } => producer("learns that the transaction of %0 is committed", "%0 트랜잭션 커밋 확인", &[Code(id)]),
        Fact::TransactionsInitialized { id } => producer("initializes the transactions of %0", "%0 트랜잭션 초기화", &[Code(id)]),
        Fact::EpochBumpedSilently { id } => {
            producer("gets a new epoch, which aborts the transaction of %0", "새 에포크를 받아 %0 트랜잭션 중단", &[Code(id)])
        }
        Fact::OffsetsLookedUp { group } => consumer("fetches the offsets of group %0", "%0 그룹의 오프셋 조회", &[Code(group)]),
        Fact::ReadsForGroup { group, .. } => consumer("keeps its offsets in group %0", "오프셋을 %0 그룹에 보관", &[Code(group)]),
        Fact::ResetRequested { group, .. } => {
            consumer("asks to reset the offsets of group %0", "그룹 %0 오프셋 재설정 요청", &[Code(group)])
        }
        Fact::Subscribed { topics, .. } => consumer("subscribes to %0", "%0 구독", &[Code(&topics.join(", "))]),
        Fact::ConsumerStarted { .. } => consumer("starts", "시작", &[]),
        Fact::TransactionFailed { error, fatal: false, .. } => {
            producer("can only abort its transaction now: %0", "이제 트랜잭션을 중단할 수만 있음: %0", &[Code(error)])
        }
        Fact::TransactionFailed { error, fatal: true, .. } => {
            producer("can't send any more: %0", "더는 아무것도 보낼 수 없음: %0", &[Code(error)])
        }
        Fact::TransactionExtended { id, partitions, .. } => {
            leader("adds %1 to transaction %0", "트랜잭션 %0의 파티션에 %1 추가", &[Code(id), Code(&format_list(partitions))])
        }
        Fact::TransactionDecided { id, commit: true, by: TransactionEndReason::Loaded, .. } => {
            leader("takes over the commit of transaction %0", "트랜잭션 %0 커밋을 이어받음", &[Code(id)])
        }
        Fact::TransactionDecided { id, by: TransactionEndReason::Loaded, .. } => {
            leader("takes over the abort of transaction %0", "트랜잭션 %0 중단을 이어받음", &[Code(id)])
        }
        Fact::TransactionDecided { id, commit: true, .. } => {
            leader("decides to commit transaction %0", "트랜잭션 %0 커밋 결정", &[Code(id)])
        }
        Fact::TransactionDecided { id, by: TransactionEndReason::Asked, .. } => {
            leader("decides to abort transaction %0", "트랜잭션 %0 중단 결정", &[Code(id)])
        }
        Fact::TransactionDecided { id, by: TransactionEndReason::Fenced, .. } => leader(
            "aborts transaction %0: another producer uses this id now",
            "트랜잭션 %0 중단: 다른 프로듀서가 이 ID를 사용함",
            &[Code(id)],
        ),
        Fact::TransactionDecided { id, by: TransactionEndReason::TimedOut, .. } => {
            leader("aborts transaction %0: it timed out", "트랜잭션 %0 중단: 시간 초과", &[Code(id)])
        }
        Fact::TransactionCompleted { id, .. } => {
            leader("completes transaction %0: every partition has its marker", "트랜잭션 %0의 모든 파티션에 마커 기록 완료", &[Code(id)])
        }
        Fact::MarkerAppended { partition, offset, commit, .. } => {
            let marker = if *commit { "COMMIT" } else { "ABORT" };
            let at = format_position(partition, *offset);
            leader("ends a transaction with %1 at %0", "%0에 %1 마커를 써서 트랜잭션 종료", &[Code(&at), Code(&marker)])
        }
        Fact::RecordsRead { partition, first_offset, last_offset, .. } => {
            consumer("reads %0", "%0 읽음", &[Code(&format_offset_range(partition, *first_offset, *last_offset))])
        }
        Fact::OffsetsSkipped { partition, from, to, .. } => consumer(
            "skips %0: markers, or records that were aborted or compacted",
            "%0 건너뜀: 마커, 중단된 레코드 또는 컴팩션으로 지워진 레코드",
            &[Code(&format_offset_range(partition, *from, *to - 1))],
        ),
        Fact::PositionReset { partition, offset } => {
            consumer("will read %0 from offset %1", "%0의 읽기 위치를 오프셋 %1|로 정함", &[Code(partition), Text(offset)])
        }
        Fact::ListedOffsetFetched { partition, offset } => consumer(
            "looks up offset %1 of %0 and fetches from there",
            "%0의 오프셋 %1|을 조회하고 그 위치부터 가져감",
            &[Code(partition), Text(offset)],
        ),
        Fact::FetchConnectionClosed { partition } => consumer("closes its connection for %0", "%0|을 읽던 연결을 닫음", &[Code(partition)]),
        Fact::PartitionsRevoked { partitions, .. } => consumer("gives up %0 (revoked)", "%0 반납", &[Code(&format_list(partitions))]),
        Fact::PartitionsAssigned { generation, partitions, .. } => match partitions.is_empty() {
            true => consumer("is assigned no partition (generation %0)", "할당받은 파티션 없음 (세대 %0)", &[Text(generation)]),
            false => {
                consumer("is assigned %0 (generation %1)", "%0 할당받음 (세대 %1)", &[Code(&format_list(partitions)), Text(generation)])
            }
        },
        Fact::PollingStopped => consumer("no longer calls %0", "%0 호출 중단", &[Code(&"poll()")]),
        Fact::PollingResumed => consumer("calls %0 again", "%0 호출 재개", &[Code(&"poll()")]),
        Fact::PollOverdue { group } => consumer(
            "has not called %0 for %1, so it leaves group %2",
            "%1 동안 %0|을 호출하지 않아 그룹 %2에서 나감",
            &[Code(&"poll()"), Code(&"max.poll.interval.ms"), Code(group)],
        ),
        Fact::ConsumerFailed { error } => consumer("gets an exception: %0", "예외 발생: %0", &[Code(error)]),
        Fact::MemberJoined { group, member } => {
            consumer("adds %1 to group %0", "%1|을 그룹 %0에 추가", &[Code(group), Name(&client_id_of(member))])
        }
        Fact::MemberLeft { group, member, expired: false, .. } => consumer(
            "removes %1 from group %0: it has left",
            "%1|을 그룹 %0에서 제외: 스스로 나감",
            &[Code(group), Name(&client_id_of(member))],
        ),
        Fact::MemberLeft { group, member, expired: true, .. } => consumer(
            "removes %1 from group %0: its session timed out",
            "%1|을 그룹 %0에서 제외: 세션 만료",
            &[Code(group), Name(&client_id_of(member))],
        ),
        Fact::MemberAway { group, member } => consumer(
            "keeps the partitions of %1 in group %0 while it is away, until its session expires",
            "그룹 %0에서 잠시 나간 %1의 파티션을 세션이 만료될 때까지 유지",
            &[Code(group), Name(member)],
        ),
        Fact::RebalanceOverdue { group, member } => consumer(
            "finds that %1 did not give up its partitions in group %0 in time",
            "그룹 %0의 %1|이 파티션을 제때 반납하지 않았음을 확인",
            &[Code(group), Name(&client_id_of(member))],
        ),
        Fact::TargetAssigned { group, epoch, assignor } => consumer(
            "assigns the partitions of group %0: epoch %1, %2",
            "그룹 %0의 파티션 할당을 정함: 에포크 %1, %2",
            &[Code(group), Text(epoch), Code(assignor)],
        ),
        Fact::ProtocolChanged { group, protocol } => {
            consumer("switches group %0 to the %1 protocol", "그룹 %0|을 %1 프로토콜로 전환", &[Code(group), Code(protocol)])
        }
        Fact::RebalanceStarted { group, .. } => consumer("starts a rebalance of group %0", "그룹 %0 리밸런스 시작", &[Code(group)]),
        Fact::GroupStable { group, generation, members, .. } => consumer(
            "marks group %0 as stable: generation %1, %2 member|s",
            "그룹 %0 리밸런스 완료: 세대 %1, 멤버 %2개",
            &[Code(group), Text(generation), Text(members)],
        ),
        Fact::GroupDeleted { group } => consumer("deletes group %0 and its offsets", "그룹 %0 및 그 오프셋 삭제", &[Code(group)]),
        Fact::OffsetsRemoved { group, partitions } => consumer(
            "removes the committed offsets of group %0 for %1",
            "그룹 %0의 커밋된 오프셋 삭제: %1",
            &[Code(group), Code(&format_list(partitions))],
        ),
        Fact::GroupEmpty { group } => consumer("marks group %0 as empty", "그룹 %0에 멤버 없음", &[Code(group)]),
        Fact::OffsetsCommitted { group, offsets, .. } => {
            let offsets = format_list(offsets.iter().map(|(partition, offset)| format_position(partition, *offset)));
            consumer("stores the committed offsets of group %0: %1", "그룹 %0 오프셋 커밋: %1", &[Code(group), Code(&offsets)])
        }
        Fact::SharePositionLoaded { group, partition, offset, .. } => {
            leader("serves group %0 from %1", "그룹 %0에 %1부터 전달", &[Code(group), Code(&format_position(partition, *offset))])
        }
        Fact::ShareRecordsDelivered { group, partition, .. } => {
            leader("sends records of %1 to group %0", "그룹 %0에 %1의 레코드 전송", &[Code(group), Code(partition)])
        }
        Fact::RecordsShared { partition, first_offset, last_offset, member, change, .. } => {
            let records = format_offset_range(partition, *first_offset, *last_offset);
            (SubjectRole::Leader, share_change(lang, &records, member.as_deref().map_or("", client_id_of), *change))
        }
        Fact::Appended { partition, base_offset, last_offset, leader_epoch, .. } => leader(
            "appends %0 in epoch %3; log end %1 → %2",
            "%0 저장 (에포크 %3), 로그 끝 %1 → %2",
            &[
                Code(&format_offset_range(partition, *base_offset, *last_offset)),
                Text(base_offset),
                Text(&(last_offset + 1)),
                Text(leader_epoch),
            ],
        ),
        Fact::DuplicateFound { partition, base_offset } => leader(
            "already has %0, and does not append the duplicate",
            "%0|은 이미 저장된 레코드라 중복 저장하지 않음",
            &[Code(&format_position(partition, *base_offset))],
        ),
        Fact::ProduceRefused { partition, error: error @ ErrorCode::NotEnoughReplicas, is_unverified: false } => leader(
            "refuses a write to %0: %1, because fewer replicas are in sync than `min.insync.replicas` requires",
            "%0 쓰기 거부: %1, ISR이 `min.insync.replicas`보다 작음",
            &[Code(partition), Code(&error.name())],
        ),
        Fact::ProduceRefused { partition, error, is_unverified: true } => leader(
            "refuses a write to %0: %1, because it could not verify the transaction",
            "%0 쓰기 거부: %1, 트랜잭션을 확인하지 못함",
            &[Code(partition), Code(&error.name())],
        ),
        Fact::ProduceRefused { partition, error, .. } => {
            leader("refuses a write to %0: %1", "%0 쓰기 거부: %1", &[Code(partition), Code(&error.name())])
        }
        Fact::Replicated { partition, base_offset, last_offset } => {
            follower("copies %0", "%0 복제", &[Code(&format_offset_range(partition, *base_offset, *last_offset))])
        }
        Fact::FetchIgnored { partition, base_offset, last_offset, from, leads } => {
            let args = [Code(&format_offset_range(partition, *base_offset, *last_offset)), Broker(*from)];
            if *leads {
                leader("ignores %0 from %1: it leads the partition itself now", "%1에서 온 %0 무시: 이제 자신이 리더임", &args)
            } else {
                follower("ignores %0 from %1: its fetch is out of date", "%1에서 온 %0 무시: 이미 지난 fetch의 응답임", &args)
            }
        }
        Fact::HighWatermarkAdvanced { partition, from, to } => {
            leader("advances the high watermark of %0: %1 → %2", "%0의 하이 워터마크 %1 → %2", &[Code(partition), Text(from), Text(to)])
        }
        Fact::InternalRecordsCommitted { partition, to } => {
            leader("advances the high watermark of %0 to %1", "%0의 하이 워터마크를 %1까지 올림", &[Code(partition), Text(to)])
        }
        Fact::HighWatermarkLearned { partition, from, to } => follower(
            "learns the high watermark of %0: %1 → %2",
            "%0의 하이 워터마크 갱신 %1 → %2",
            &[Code(partition), Text(from), Text(to)],
        ),
        Fact::BecameLeader { partition, leader_epoch, start_offset, .. } => leader(
            "leads %0 in epoch %1, from offset %2",
            "%0의 리더가 됨 (에포크 %1, 오프셋 %2부터)",
            &[Code(partition), Text(leader_epoch), Text(start_offset)],
        ),
        Fact::BecameFollower { partition, leader, leader_epoch } => follower(
            "follows %1 for %0, in epoch %2",
            "%0의 팔로워가 됨 (리더 %1, 에포크 %2)",
            &[Code(partition), Broker(*leader), Text(leader_epoch)],
        ),
        Fact::LeaderReplicaDeleted { partition } => {
            leader("stops leading %0 and deletes its replica", "%0의 리더에서 물러나고 복제본 삭제", &[Code(partition)])
        }
        Fact::Truncated { partition, from, to } => follower(
            "truncates %0 to match its leader: log end %1 → %2",
            "리더에 맞춰 %0 로그를 잘라 냄: 로그 끝 %1 → %2",
            &[Code(partition), Text(from), Text(to)],
        ),
        Fact::ReplicaFailed { partition } => follower(
            "stops fetching %0 until its leader changes or it restarts",
            "%0 fetch 중단: 리더가 바뀌거나 재시작해야 재개",
            &[Code(partition)],
        ),
        Fact::IsrProposed { partition, from, to } => leader(
            "asks the controller to change the ISR of %0: %1 → %2",
            "컨트롤러에 %0의 ISR 변경 요청: %1 → %2",
            &[Code(partition), Ids(from), Ids(to)],
        ),
        Fact::BrokerRunning { .. } => leader("is running", "요청 처리 시작", &[]),
        Fact::RegistrationTimedOut { .. } => {
            leader("finds no controller to register with, and exits", "등록해 줄 컨트롤러를 찾지 못해 종료", &[])
        }
        Fact::QuorumElectionStarted { epoch } => {
            controller("becomes a candidate in quorum epoch %0", "투표 요청 (쿼럼 에포크 %0)", &[Text(epoch)])
        }
        Fact::ControllerActivated { epoch } => {
            controller("becomes the active controller, quorum epoch %0", "활성 컨트롤러가 됨 (쿼럼 에포크 %0)", &[Text(epoch)])
        }
        Fact::ControllerRenounced { epoch } => {
            controller("resigns as active controller, quorum epoch %0", "활성 컨트롤러에서 물러남 (쿼럼 에포크 %0 종료)", &[Text(epoch)])
        }
        Fact::MetadataTruncated { from, to } => controller(
            "truncates metadata records that the leader does not have: %0 → %1",
            "리더에게 없는 메타데이터 레코드를 잘라 냄: %0 → %1",
            &[Text(from), Text(to)],
        ),
        Fact::MetadataLost { topics } if topics.is_empty() => {
            controller("lacks committed metadata: the latest changes are lost", "커밋된 메타데이터가 없음: 최근 변경 유실", &[])
        }
        Fact::MetadataLost { topics } => controller(
            "lacks committed metadata: the cluster has lost %0",
            "커밋된 메타데이터가 없음: 클러스터에서 %0 유실",
            &[Code(&topics.join(", "))],
        ),
        Fact::MetadataDiverged => leader(
            "finds that the quorum has lost committed metadata, and exits",
            "쿼럼에서 커밋된 메타데이터가 사라진 것을 발견하고 종료",
            &[],
        ),
        Fact::BrokerRegistered { broker, epoch } => {
            controller("registers %0, broker epoch %1", "%0 등록 (브로커 에포크 %1)", &[Broker(*broker), Text(epoch)])
        }
        Fact::RegistrationRefused { broker, error } => {
            controller("refuses to register %0: %1", "%0 등록 거부: %1", &[Broker(*broker), Code(&error.name())])
        }
        Fact::BrokerFenced { broker, silent: Some(silent) } => {
            let args = [Broker(*broker), Text(&format_duration_us(lang, *silent))];
            controller("fences %0: no heartbeat for %1", "%0|을 차단(fence): %1 동안 하트비트 없음", &args)
        }
        Fact::BrokerFenced { broker, silent: None } => controller("fences %0", "%0|을 차단(fence)", &[Broker(*broker)]),
        Fact::DirectoriesOffline { broker, directories: 1 } => {
            controller("learns that a log directory of %0 failed", "%0의 로그 디렉터리 하나가 고장 났음을 확인", &[Broker(*broker)])
        }
        Fact::DirectoriesOffline { broker, directories } => controller(
            "learns that %1 log directories of %0 failed",
            "%0의 로그 디렉터리 %1개가 고장 났음을 확인",
            &[Broker(*broker), Text(directories)],
        ),
        Fact::BrokerUnfenced { broker } => controller(
            "unfences %0: it has caught up with the metadata log",
            "%0 차단 해제: 메타데이터 로그를 따라잡음",
            &[Broker(*broker)],
        ),
        Fact::ShutdownStarted { broker } => {
            controller("moves the leaders off %0, which is shutting down", "%0 종료 준비: 리더를 다른 브로커로 넘김", &[Broker(*broker)])
        }
        Fact::SessionEnded { broker, silent: Some(_) } => {
            controller("expires the session of %0 and deletes its ephemeral nodes", "%0의 세션 만료: 임시 노드 삭제", &[Broker(*broker)])
        }
        Fact::SessionEnded { broker, silent: None } => {
            controller("closes the session of %0 at its request", "%0의 요청으로 세션 종료", &[Broker(*broker)])
        }
        Fact::BrokerNodeExists { .. } => leader(
            "can't start: the ephemeral node of its previous session is still in ZooKeeper",
            "시작할 수 없음: 이전 세션의 임시 노드가 아직 ZooKeeper에 있음",
            &[],
        ),
        Fact::ControllerElected { broker, epoch } => controller(
            "registers %0 as the controller, controller epoch %1",
            "%0|을 컨트롤러로 등록 (컨트롤러 에포크 %1)",
            &[Broker(*broker), Text(epoch)],
        ),
        Fact::ControllerResigned { .. } => controller("resigns as controller", "컨트롤러에서 물러남", &[]),
        Fact::BrokerUnregistered { broker } => controller("unregisters %0", "%0 등록 해제", &[Broker(*broker)]),
        Fact::LeaderElected { partition, to: NO_LEADER, .. } => {
            controller("finds no replica that is eligible to lead %0", "%0의 리더가 될 수 있는 복제본이 없음", &[Code(partition)])
        }
        Fact::LeaderElected { partition, to, leader_epoch, unclean, .. } => {
            let (en, ko) = match unclean {
                false => ("elects %0 to lead %1 in epoch %2", "%0|을 %1의 리더로 선출 (에포크 %2)"),
                true => (
                    "elects %0 to lead %1 in epoch %2: an unclean election, because it is not in the ISR",
                    "%0|을 %1의 리더로 선출 (에포크 %2): ISR에 없으므로 unclean 선출",
                ),
            };
            controller(en, ko, &[Broker(*to), Code(partition), Text(leader_epoch)])
        }
        Fact::IsrChanged { from, to, .. } => controller("ISR %0 → %1", "ISR %0 → %1", &[Ids(from), Ids(to)]),
        Fact::TopicCreated { topic, partitions, replication_factor, .. } => controller(
            "creates topic %0: %1 partition|s × %2 replica|s",
            "토픽 %0 생성: 파티션 %1개 × 복제본 %2개",
            &[Code(topic), Text(partitions), Text(replication_factor)],
        ),
        Fact::TopicDeleted { topic } => controller("deletes topic %0", "토픽 %0 삭제", &[Code(topic)]),
        Fact::PartitionsAdded { topic, from, to } => {
            controller("adds partitions to topic %0: %1 → %2", "토픽 %0에 파티션 추가: %1개 → %2개", &[Code(topic), Text(from), Text(to)])
        }
        Fact::ConfigChanged { resource, name, value: None } => {
            controller("resets %1 to its default for %0", "%0의 %1 기본값 복원", &[Code(resource), Code(name)])
        }
        Fact::ConfigChanged { resource, name, value: Some(value) } => {
            controller("sets %1 for %0", "%0에 %1 설정", &[Code(resource), Code(&format!("{name}={value}"))])
        }
        Fact::ConfigNotSimulated { name, value } => controller(
            "accepts %0, which is not simulated: it has no effect",
            "%0 설정을 받았지만, 시뮬레이션하지 않는 설정이라 효과 없음",
            &[Code(&format!("{name}={value}"))],
        ),
        Fact::AdminRequestOutdated { resource } => controller(
            "has carried out an outdated request for %0, which a later one had replaced",
            "나중 요청으로 이미 대체된 %0 관련 요청을 실행",
            &[Code(resource)],
        ),
        Fact::AdminRefused { request, error, config } => {
            let (voice, mut said) = controller("refuses %0: %1", "%0 거부: %1", &[Code(request), Code(&error.name())]);
            if let Some(wrong) = config {
                said = said.append(Rich::plain(". ")).append(invalid_config(lang, wrong));
                if let ConfigRequirement::Name { nearest: Some(nearest), .. } = &wrong.expected {
                    said = said.append(say(lang, " The nearest known name is %0.", " 가장 비슷한 이름은 %0입니다.", &[Code(nearest)]));
                }
            }
            (voice, said)
        }
        Fact::Started => leader("starts", "프로세스 시작", &[]),
        Fact::Killed => leader("is killed", "강제 종료됨", &[]),
        Fact::Stopped => leader("has stopped", "종료됨", &[]),
        Fact::StopRequested => producer("is asked to exit (`SIGTERM`)", "종료 요청(`SIGTERM`)을 받음", &[]),
        Fact::ProcessKilled => producer("loses its process (`SIGKILL`)", "프로세스가 강제 종료됨(`SIGKILL`)", &[]),
        Fact::SessionsExpired => consumer("loses its group sessions", "그룹 세션이 만료됨", &[]),
        Fact::Connected => producer("connects", "연결함", &[]),
        Fact::Disconnected => producer("closes its last connection", "마지막 연결을 닫음", &[]),
        Fact::PowerLost => leader("loses power", "전원 꺼짐", &[]),
        Fact::DiskLost => leader("is killed, and loses its disk", "강제 종료되고 디스크가 비워짐", &[]),
        Fact::DataLost { partition, from, to } => {
            let lost = format_offset_range(partition, *to, *from - 1);
            leader("loses %0: its disk no longer has it", "%0 유실: 디스크에 남아 있지 않음", &[Code(&lost)])
        }
        Fact::RecordsRemoved { partition, from, to, by } => {
            let gone = format_offset_range(partition, *from, *to - 1);
            match by {
                RemovalReason::Retention => leader(
                    "deletes %0: past the topic's retention time or size",
                    "%0 삭제: 토픽의 보관 기간이나 크기 제한을 넘음",
                    &[Code(&gone)],
                ),
                RemovalReason::DeleteRecords => leader("deletes %0 on request", "요청에 따라 %0 삭제", &[Code(&gone)]),
            }
        }
        Fact::LogCompacted { partition, removed } => leader(
            "compacts %0: drops %1 record|s whose keys have newer values",
            "%0 컴팩션: 같은 키의 새 레코드가 있는 이전 레코드 %1개 삭제",
            &[Code(partition), Text(&removed.len())],
        ),
        Fact::DirectoryFailed { directory, .. } => {
            leader("can no longer write to log directory %0", "로그 디렉터리 %0에 더는 쓸 수 없음", &[Code(directory)])
        }
        Fact::DirectoryOffline { directory, cause: StorageFailure::MissingFile } => leader(
            "takes log directory %0 offline: a segment file is missing",
            "세그먼트 파일이 없어 로그 디렉터리 %0 사용 중단",
            &[Code(directory)],
        ),
        Fact::DirectoryOffline { directory, .. } => {
            leader("takes log directory %0 offline: no space left", "공간이 없어 로그 디렉터리 %0 사용 중단", &[Code(directory)])
        }
        Fact::LimitSet { resource, limit } => match (resource, limit) {
            (Resource::DiskSize, Some(size)) => {
                you("has %0 for each log directory", "로그 디렉터리마다 %0 사용 가능", &[Text(&format_bytes(*size))])
            }
            (Resource::DiskRate, Some(rate)) => {
                you("has a disk that writes and reads %0", "디스크 속도 %0", &[Text(&format_byte_rate(*rate))])
            }
            (Resource::NetworkRate, Some(rate)) => {
                you("has a network that carries %0", "네트워크 속도 %0", &[Text(&format_byte_rate(*rate))])
            }
            (Resource::DiskSize, None) => you("has a disk of unlimited size", "디스크 크기 제한 없음", &[]),
            (Resource::DiskRate, None) => you("has a disk of unlimited speed", "디스크 속도 제한 없음", &[]),
            (Resource::NetworkRate, None) => you("has a network of unlimited speed", "네트워크 속도 제한 없음", &[]),
        },
        Fact::HistoryAdded { partition, from, to, bytes } => leader(
            "has %1 of history at %0",
            "%0에 지난 레코드 %1 보유",
            &[Code(&format_offset_range(partition, *from, to - 1)), Text(&format_bytes(*bytes))],
        ),
        Fact::SegmentUnlinked { partition, base_offset } => you(
            "loses the file of the segment that begins at %0",
            "%0에서 시작하는 세그먼트 파일이 삭제됨",
            &[Code(&format_position(partition, *base_offset))],
        ),
        Fact::ClientThrottled { client, api, time } => leader(
            "makes %0 wait %2 after %1: it is over its quota",
            "쿼터를 넘은 %0|을 %1 뒤에 %2 동안 기다리게 함",
            &[Name(&name(*client)), Code(&api.name()), Text(&format_duration_us(lang, *time))],
        ),
        Fact::ListenerFailed { partition, offset, attempt, recovery } => {
            let (en, ko, topic) = match recovery {
                Recovery::Retry => ("fails on %0, attempt %1, and will try again", "%0 처리 실패 (%1번째), 다시 시도 예정", ""),
                Recovery::Skip => ("fails on %0, attempt %1, and skips it", "%0 처리 실패 (%1번째), 건너뜀", ""),
                Recovery::Crash => ("fails on %0, attempt %1, and crashes", "%0 처리 실패 (%1번째), 비정상 종료", ""),
                Recovery::Forward(topic) => ("fails on %0, attempt %1, and writes it to %2", "%0 처리 실패 (%1번째), %2에 기록", &**topic),
            };
            consumer(en, ko, &[Code(&format_position(partition, *offset)), Text(attempt), Code(&topic)])
        }
        Fact::DiskSlowed { latency } => {
            you("needs %0 for each write to its disk", "디스크 쓰기마다 %0 걸림", &[Text(&format_duration_us(lang, *latency))])
        }
        Fact::FaultInjected { api, client, fault } => (SubjectRole::You, injected(lang, api.name(), &name(*client), *fault)),
        Fact::Paused => leader("is paused", "일시 정지", &[]),
        Fact::Resumed => leader("is resumed", "재개", &[]),
        Fact::LinkCut { both_ways: true, .. } => you("can no longer reach each other", "서로 연결 끊김", &[]),
        Fact::LinkCut { to, both_ways: false, .. } => you("can no longer reach %0", "%0|로 가는 패킷이 막힘", &[Name(&name(*to))]),
        Fact::LinkSlowed { latency, .. } => {
            you("take %0 to reach each other", "메시지가 전달되는 데 %0 걸림", &[Text(&format_duration_us(lang, *latency))])
        }
        Fact::LinkHealed { .. } => you("can reach each other again", "서로 다시 연결됨", &[]),
        Fact::ConnectionLost { to, why } => {
            let to = name(*to);
            match why {
                CallError::Unreachable => follower("cannot reach %0", "%0에 연결할 수 없음", &[Name(&to)]),
                CallError::Disconnected => follower("loses its connection to %0", "%0|과의 연결 끊김", &[Name(&to)]),
                CallError::TimedOut => follower("gives up waiting for %0", "%0의 응답 대기 시간 초과", &[Name(&to)]),
            }
        }
    };
    let who = match fact {
        Fact::IsrChanged { partition, .. } => partition.to_string(),
        Fact::LinkCut { from, to, both_ways: true, .. } | Fact::LinkSlowed { from, to, .. } | Fact::LinkHealed { from, to } => {
            format!("{}{}{}", name(*from), lang.pick(" and ", ", "), name(*to))
        }
        _ => who.to_owned(),
    };
    FactSentence { voice, who, said }
}

/// Describes a fault that was injected into a client's request.
fn injected(lang: Lang, api: &str, client: &str, fault: RequestFault) -> Rich {
    use Arg::{Code, Name, Text};
    let say = |en: &'static str, ko: &'static str, more: Arg| say(lang, en, ko, &[Code(&api), Name(&client), more]);
    match fault {
        RequestFault::Error(error) => {
            say("refuses %1's %0 request with %2, as you asked", "지정하신 대로 %1의 %0 요청을 %2 오류로 거부", Code(&error.name()))
        }
        RequestFault::Delay(CallPart::Request, by) => say(
            "gets %1's %0 request %2 late, as you asked",
            "지정하신 대로 %1의 %0 요청을 %2 늦게 받음",
            Text(&format_duration_us(lang, by)),
        ),
        RequestFault::Delay(CallPart::Response, by) => say(
            "answers %1's %0 request %2 late, as you asked",
            "지정하신 대로 %1의 %0 요청에 보낸 응답이 %2 늦게 도착",
            Text(&format_duration_us(lang, by)),
        ),
        RequestFault::Lose(CallPart::Request) => say(
            "never gets %1's %0 request: the connection breaks, as you asked",
            "지정하신 대로 연결이 끊겨 %1의 %0 요청을 받지 못함",
            Text(&""),
        ),
        RequestFault::Lose(CallPart::Response) => say(
            "answers %1's %0 request, but the response is lost: the connection breaks, as you asked",
            "지정하신 대로 연결이 끊겨 %1의 %0 요청에 보낸 응답이 사라짐",
            Text(&""),
        ),
    }
}

/// Describes a state change of a share group's records.
fn share_change(lang: Lang, records: &str, member: &str, change: ShareChange) -> Rich {
    use Arg::{Code, Name, Text};
    let deliveries = match change {
        ShareChange::Acquired { deliveries } | ShareChange::Archived { deliveries } => deliveries,
        _ => 0,
    };
    let say = |en: &'static str, ko: &'static str| say(lang, en, ko, &[Code(&records), Name(&member), Text(&deliveries)]);
    match change {
        ShareChange::Acquired { deliveries: 1 } => say("delivers %0 to %1", "%0|을 %1에 전달"),
        ShareChange::Acquired { .. } => say("delivers %0 again, to %1: delivery %2", "%0|을 %1에 다시 전달 (%2번째)"),
        ShareChange::Accepted => say("marks %0 as done: %1 accepted it", "%0 처리 완료: %1|이 수락함"),
        ShareChange::Released => say("takes back %0: %1 released it", "%0 회수: %1|이 반환함"),
        ShareChange::Renewed => say("renews the lock on %0: %1 needs more time", "%1의 요청으로 %0의 잠금 연장"),
        ShareChange::Rejected => say("will not deliver %0 again: %1 rejected it", "%0|을 다시 전달하지 않음: %1|이 거부함"),
        ShareChange::LockExpired => say("takes back %0: its lock expired", "%0 회수: 잠금 시간 만료"),
        ShareChange::MemberGone => say("takes back %0: %1 is gone", "%0 회수: %1의 연결이 끊김"),
        ShareChange::Archived { .. } => say("gives up on %0 after %2 deliveries", "%0 포기: %2번 전달해도 처리되지 않음"),
        ShareChange::DeadLetterFailed => say("gives up writing %0 to the dead-letter queue", "%0|을 데드 레터 큐에 쓰는 것을 포기"),
        ShareChange::DeadLettered => say("moves %0 to the dead-letter queue", "%0|을 데드 레터 큐에 넣음"),
    }
}

//! The reasons why a search has not tested its promise.

use super::first_few;
use crate::search::evidence::NotTestedReason;
use crate::text::say::say;
use crate::text::{Arg, Lang, format_duration_us, format_list};

/// Says why a search has not tested its promise. The text continues "Not tested:".
pub fn describe_not_tested(lang: Lang, reason: &NotTestedReason) -> String {
    let plain = |en, ko| say(lang, en, ko, &[]);
    let cause = |faults: &[String]| match faults {
        [] => plain("even without a further fault", "추가 장애가 없어도").text(),
        _ => say(lang, "with “%0”", "‘%0’ 때문에", &[Arg::Text(&format_list(faults))]).text(),
    };
    let text = match reason {
        NotTestedReason::Refused(line) => {
            say(lang, "Kafka refused “%0” with %1", "Kafka가 ‘%0’ 명령을 거부함(%1)", &[Arg::Text(&line.command), Arg::Text(&line.error)])
        }
        NotTestedReason::NoTraffic => plain("no producer sends records", "레코드를 보내는 프로듀서가 없음"),
        NotTestedReason::NoAcksRequested { missing: 0 } => {
            plain("records that are sent with acks=0 are never acknowledged", "acks=0으로 보낸 레코드는 ack를 받지 않음")
        }
        NotTestedReason::NoAcksRequested { missing } => say(
            lang,
            "records that are sent with acks=0 are never acknowledged, and the faults lost up to %0 of them",
            "acks=0으로 보낸 레코드는 ack를 받지 않으며, 장애로 최대 %0개 유실됨",
            &[Arg::Text(missing)],
        ),
        NotTestedReason::NothingAcknowledged { partitions } if partitions.is_empty() => {
            plain("even without a fault, no record was acknowledged", "장애가 없어도 ack를 받은 레코드가 없음")
        }
        NotTestedReason::NothingAcknowledged { partitions } => say(
            lang,
            "even without a fault, no record was acknowledged in %0",
            "장애가 없어도 %0에서 ack를 받은 레코드가 없음",
            &[Arg::Text(&first_few(partitions))],
        ),
        NotTestedReason::ProducersFailed { producers } => say(
            lang,
            "even without a fault, no record of %0 was acknowledged",
            "장애가 없어도 %0의 레코드는 ack를 받지 못함",
            &[Arg::Text(&first_few(producers))],
        ),
        NotTestedReason::NothingRead => plain("no consumer reads the records", "레코드를 읽는 컨슈머가 없음"),
        NotTestedReason::NoOffsetsInTraffic => say(
            lang,
            "the traffic has no pipeline, so give your own with %0 in a transaction",
            "트래픽에 파이프라인이 없으므로 트랜잭션 안에 %0 명령이 있는 트래픽을 직접 지정해야 함",
            &[Arg::Code(&"offsets")],
        ),
        NotTestedReason::Unfinished => {
            plain("the search was stopped before it had tried all cases", "모든 경우를 시험하기 전에 탐색이 멈춤")
        }
        NotTestedReason::OtherShards => plain("these results cover only a part of the search", "이 결과는 탐색의 일부만 포함함"),
        NotTestedReason::NoFaultStruck => {
            plain("no fault struck a node that the records depend on", "레코드와 관련된 노드에 발생한 장애가 없음")
        }
        NotTestedReason::IdleLine(line) => {
            say(lang, "“%0” had no effect in any run", "‘%0’ 명령이 어느 실행에서도 적용되지 않음", &[Arg::Text(line)])
        }
        NotTestedReason::Undecided { faults } if faults.is_empty() => plain(
            "even without a fault, the promise remained in doubt, for example because a record stayed unread or unreplicated",
            "읽지 않았거나 복제되지 않은 레코드가 남는 등의 이유로, 장애가 없어도 조건을 판정할 수 없음",
        ),
        NotTestedReason::Undecided { faults } => say(
            lang,
            "long after “%0”, the promise remained in doubt, for example because a record was unread, a transaction marker was missing, or an elected leader had not taken office",
            "‘%0’ 뒤로 한참이 지나도 읽지 않은 레코드, 빠진 트랜잭션 마커, 역할을 시작하지 않은 리더 등이 있어 조건을 판정할 수 없음",
            &[Arg::Text(&format_list(faults))],
        ),
        NotTestedReason::ElectionRace => plain(
            "most controllers can lose their disks together, and chance then decides whether the metadata survives",
            "컨트롤러 과반이 함께 디스크를 잃을 수 있고, 그러면 메타데이터가 남을지는 우연에 달려 있음",
        ),
        NotTestedReason::ResetToLatest { faults } => say(
            lang,
            "after “%0”, a consumer reset its position with auto.offset.reset=latest, which skips records if any are written at that time",
            "‘%0’ 뒤에 컨슈머가 auto.offset.reset=latest로 위치를 재설정함. 그때 쓰인 레코드가 있다면 건너뜀",
            &[Arg::Text(&format_list(faults))],
        ),
        NotTestedReason::ResetToEarliest { faults } => say(
            lang,
            "after “%0”, a consumer reset its position with auto.offset.reset=earliest, which repeats any records that it has already read",
            "‘%0’ 뒤에 컨슈머가 auto.offset.reset=earliest로 위치를 재설정함. 이미 읽은 레코드가 남아 있다면 다시 읽음",
            &[Arg::Text(&format_list(faults))],
        ),
        NotTestedReason::LostAfterRead { faults } => say(
            lang,
            "“%0” lost an acknowledged record. It had already been read, but a slower consumer would have missed it",
            "‘%0’ 뒤에 ack를 받은 레코드가 유실됨. 이미 읽은 뒤였지만, 더 느린 컨슈머라면 읽지 못함",
            &[Arg::Text(&format_list(faults))],
        ),
        NotTestedReason::RetryAfterRead { faults } => say(
            lang,
            "“%0” lost a record that had been read. If that happens before the ack, the producer may retry, and the group reads the record again",
            "‘%0’ 뒤에 이미 읽은 레코드가 유실됨. ack 전에 이런 일이 생기면 프로듀서가 재시도해서 그룹이 그 레코드를 다시 읽을 수 있음",
            &[Arg::Text(&format_list(faults))],
        ),
        NotTestedReason::UncleanRace { faults } => say(
            lang,
            "after “%0”, brokers raced back to the controller, and a replica lacked an acknowledged record. With other timing, it may become the leader",
            "‘%0’ 뒤에 브로커들이 컨트롤러에 다시 연결하려고 경쟁했고, ack를 받은 레코드가 없는 복제본이 있었음. 타이밍이 다르면 그 복제본이 리더로 선출될 수 있음",
            &[Arg::Text(&format_list(faults))],
        ),
        NotTestedReason::EarlyAckRace { faults } => say(
            lang,
            "after “%0”, a partition can change its leader. With acks=1, a record that is written at that moment can be lost",
            "‘%0’ 뒤에 파티션의 리더가 바뀔 수 있음. acks=1이면 그 순간에 쓴 레코드가 유실될 수 있음",
            &[Arg::Text(&format_list(faults))],
        ),
        NotTestedReason::FlushedByChance { fault, partition } => say(
            lang,
            "with “%0”, all in-sync replicas of %1 had lost power, which happened to do no harm. Without flush.messages=1, other traffic can lose a record",
            "‘%0’ 때 %1의 ISR 복제본이 모두 꺼졌지만 우연히 피해가 없었음. flush.messages=1이 아니면 다른 트래픽에서는 레코드가 유실될 수 있음",
            &[Arg::Text(fault), Arg::Text(partition)],
        ),
        NotTestedReason::RetentionExceeded { faults, setting } => say(
            lang,
            "%0, a consumer fell behind, and came close to %1 or exceeded it. Timing decides whether that does harm",
            "%0 컨슈머가 뒤처진 사이 %1 한도에 가까워졌거나 넘음. 피해가 생길지는 타이밍에 달려 있음",
            &[Arg::Text(&cause(faults)), Arg::Text(setting)],
        ),
        NotTestedReason::CloseToLimit { faults } => say(
            lang,
            "%0, the longest wait was within 10 percent of the promised time. With other timing, it may be longer",
            "%0 최장 대기 시간이 약속한 시간의 90퍼센트를 넘었음. 타이밍이 다르면 더 길어질 수 있음",
            &[Arg::Text(&cause(faults))],
        ),
        NotTestedReason::LateSessionExpiry { faults } => say(
            lang,
            "%0, the longest wait came close to the limit. With ZooKeeper's default tickTime, each session can expire 2.5 s later than here",
            "%0 최장 대기 시간이 한도에 가까웠음. ZooKeeper의 tickTime이 기본값이면 세션마다 여기보다 2.5초 늦게 만료될 수 있음",
            &[Arg::Text(&cause(faults))],
        ),
        NotTestedReason::LateRetransmission { faults } => say(
            lang,
            "%0, a client waited until the link was back. If TCP needs one more attempt, the wait can exceed the promised time or a timeout",
            "%0 클라이언트가 링크가 복구될 때까지 기다렸음. TCP가 한 번 더 재전송하면 약속한 시간이나 타임아웃을 넘을 수 있음",
            &[Arg::Text(&cause(faults))],
        ),
        NotTestedReason::ShareFetchStalled { faults } => say(
            lang,
            "%0, a leader left a share consumer's fetch unanswered. With other timing, a record can stay locked until the fault ends",
            "%0 리더가 공유 컨슈머의 Fetch에 응답하지 않음. 타이밍이 다르면 장애가 끝날 때까지 레코드가 잠겨 있을 수 있음",
            &[Arg::Text(&cause(faults))],
        ),
        NotTestedReason::IdleShareConsumer { consumer } => say(
            lang,
            "%0 got no record, because other members of its share group took them all",
            "공유 그룹의 다른 멤버가 레코드를 모두 가져가서 %0|은 레코드를 받지 못함",
            &[Arg::Text(consumer)],
        ),
        NotTestedReason::TruncationRace { fault } => say(
            lang,
            "with “%0” and truncate=hw, the order in which the brokers are fenced can decide whether records are lost",
            "truncate=hw에서 ‘%0’ 장애가 나면 브로커가 차단되는 순서에 따라 레코드가 유실될 수 있음",
            &[Arg::Text(fault)],
        ),
        NotTestedReason::TransactionTooLong { faults } => say(
            lang,
            "%0, a transaction took longer than transaction.timeout.ms. Only the time of Kafka’s periodic check decides whether it is aborted",
            "%0 트랜잭션이 transaction.timeout.ms보다 오래 걸림. 중단될지는 Kafka의 주기적 검사 시점에 달려 있음",
            &[Arg::Text(&cause(faults))],
        ),
        NotTestedReason::OfflineTooLong { faults, partition } => say(
            lang,
            "%0, %1 was offline for longer than the promised time. A record that is stored just before that waits as long",
            "%0 %1 파티션이 정한 시간보다 오래 오프라인이었음. 그 직전에 저장된 레코드는 그만큼 기다리게 됨",
            &[Arg::Text(&cause(faults)), Arg::Text(partition)],
        ),
        NotTestedReason::UnorderedRetry { faults } => say(
            lang,
            "after “%0”, a producer without idempotence retried a batch. With more traffic, a later batch can overtake it",
            "‘%0’ 뒤에 멱등성을 끈 프로듀서가 배치를 재시도함. 트래픽이 더 많으면 나중 배치가 앞지를 수 있음",
            &[Arg::Text(&format_list(faults))],
        ),
        NotTestedReason::UnrecognizedRetry { faults } => say(
            lang,
            "after “%0”, a producer retried without idempotence, or had a retry refused. With other traffic, it can store a record twice",
            "‘%0’ 뒤에 프로듀서가 멱등성 없이 재시도했거나 재시도가 거부됨. 트래픽이 다르면 레코드가 두 번 저장될 수 있음",
            &[Arg::Text(&format_list(faults))],
        ),
        NotTestedReason::FailedRecord { faults } => say(
            lang,
            "after “%0”, a producer gave up on a record. With more traffic, a later record can succeed and leave a gap",
            "‘%0’ 뒤에 프로듀서가 레코드를 포기함. 트래픽이 더 많으면 나중 레코드만 성공해 빈틈이 생길 수 있음",
            &[Arg::Text(&format_list(faults))],
        ),
        NotTestedReason::FewRetriesLeft { faults } => say(
            lang,
            "after “%0”, a producer came close to its limit of retries. With other traffic, a write can fail",
            "‘%0’ 뒤에 프로듀서의 재시도 횟수가 retries 한도에 가까워짐. 다른 트래픽에서는 쓰기가 실패할 수 있음",
            &[Arg::Text(&format_list(faults))],
        ),
        NotTestedReason::TwoOwners { faults } => say(
            lang,
            "after “%0”, two consumers of a group can have the same partition. With other timing, both may read a record",
            "‘%0’ 뒤에 한 그룹의 두 컨슈머가 같은 파티션을 맡을 수 있음. 타이밍이 다르면 둘 다 같은 레코드를 읽을 수 있음",
            &[Arg::Text(&format_list(faults))],
        ),
        NotTestedReason::SessionAtRisk { faults } => say(
            lang,
            "after “%0”, a consumer’s session expired or came close to it, or a request timed out that can outlast it. With other timing, its group may read records again",
            "‘%0’ 뒤에 컨슈머의 세션이 만료됐거나 만료될 뻔했거나, 세션보다 오래 걸릴 수 있는 요청이 타임아웃됨. 타이밍이 다르면 그룹이 레코드를 다시 읽을 수 있음",
            &[Arg::Text(&format_list(faults))],
        ),
        NotTestedReason::ShareSessionLost { faults } => say(
            lang,
            "after “%0”, a share consumer lost its session with a leader. Any record that it has not acknowledged by then is delivered again",
            "‘%0’ 뒤에 공유 컨슈머가 리더와의 세션을 잃음. 그때까지 응답하지 않은 레코드는 다시 전달됨",
            &[Arg::Text(&format_list(faults))],
        ),
        NotTestedReason::BelowMinIsr { faults } => say(
            lang,
            "after “%0”, a partition was below its min.insync.replicas. With other traffic, a producer may run out of retries",
            "‘%0’ 뒤에 파티션의 ISR이 min.insync.replicas보다 작아짐. 다른 트래픽에서는 프로듀서가 retries를 모두 소진할 수 있음",
            &[Arg::Text(&format_list(faults))],
        ),
        NotTestedReason::CoordinatorStateLost { faults } => say(
            lang,
            "after “%0”, committed offsets or the state of transactions were lost. A pipeline can then repeat or skip its input",
            "‘%0’ 뒤에 커밋된 오프셋이나 트랜잭션 상태가 유실됨. 그러면 파이프라인이 입력을 다시 처리하거나 건너뛸 수 있음",
            &[Arg::Text(&format_list(faults))],
        ),
        NotTestedReason::StaleMetadata { producer, topic } => say(
            lang,
            "%0 has an outdated number of partitions for %1. The search's records name their partitions, so they do not show what that does",
            "%0|이 아는 %1의 파티션 수가 실제와 다름. 탐색의 레코드는 파티션을 지정하므로 그 영향이 드러나지 않음",
            &[Arg::Text(producer), Arg::Text(topic)],
        ),
        NotTestedReason::PendingRebalance { group, partition } => say(
            lang,
            "no member of group %0 has %1 yet, so a rebalance is still to come. Wait for it in the scenario",
            "그룹 %0에 %1|을 맡은 멤버가 아직 없어 리밸런스가 남아 있음. 시나리오에서 리밸런스를 기다려야 함",
            &[Arg::Text(group), Arg::Text(partition)],
        ),
        NotTestedReason::UnacknowledgedRecords { consumer } => say(
            lang,
            "%0 has not acknowledged its records, so they can be delivered again when their locks expire",
            "%0|이 레코드에 응답하지 않아, 잠금이 만료되면 다시 전달될 수 있음",
            &[Arg::Text(consumer)],
        ),
        NotTestedReason::OpenTransaction { producer } => say(
            lang,
            "the scenario leaves a transaction of %0 open, but the search's traffic commits it at once",
            "시나리오가 %0의 트랜잭션을 열어 두지만, 탐색의 트래픽이 바로 커밋함",
            &[Arg::Text(producer)],
        ),
        NotTestedReason::KeysMoved { topic } => say(
            lang,
            "%0 has got more partitions, and earlier records are still unread. The next record of one of their keys can overtake them",
            "%0의 파티션이 늘었는데 그 전의 레코드를 아직 읽지 않음. 같은 키의 다음 레코드가 먼저 도착할 수 있음",
            &[Arg::Text(topic)],
        ),
        NotTestedReason::OffsetBeyondEnd { group, partition } => say(
            lang,
            "the committed offset of group %0 is beyond the end of %1. If more traffic reaches it in time, the group skips records",
            "그룹 %0의 커밋된 오프셋이 %1의 끝보다 뒤에 있음. 트래픽이 더 많아 로그가 먼저 그 오프셋에 이르면 레코드를 건너뜀",
            &[Arg::Text(group), Arg::Text(partition)],
        ),
        NotTestedReason::NoDeletions { topic } => say(
            lang,
            "a fault can outlast the delete.retention.ms of %0, so a replica can miss a tombstone. The search's records delete no key",
            "장애가 %0의 delete.retention.ms보다 길어 복제본이 툼스톤을 놓칠 수 있음. 탐색의 레코드는 키를 삭제하지 않음",
            &[Arg::Text(topic)],
        ),
        NotTestedReason::LongBatchingWait { client, setting } => say(
            lang,
            "with other traffic, %0 may wait for more records, and its %1 plus the longest wait exceeds the promised time",
            "트래픽이 다르면 %0|이 레코드가 더 모이기를 기다릴 수 있고, %1에 최장 대기 시간을 더하면 약속한 시간을 넘음",
            &[Arg::Text(client), Arg::Text(setting)],
        ),
        NotTestedReason::LongTransaction { producer, duration } => say(
            lang,
            "%0 keeps a transaction open for %1, and a fault at its end may delay the commit for too long. The search's traffic commits at once",
            "%0|이 트랜잭션을 %1 동안 열어 두므로, 끝날 무렵의 장애로 커밋이 너무 늦어질 수 있음. 탐색의 트래픽은 바로 커밋함",
            &[Arg::Text(producer), Arg::Text(&format_duration_us(lang, *duration))],
        ),
        NotTestedReason::LargeRecord { topic, broker, bytes } => say(
            lang,
            "the scenario sends a record of %2 bytes to %0, which may exceed max.message.bytes on %1. The search's records are smaller",
            "시나리오가 %0에 보내는 %2바이트 레코드는 %1의 max.message.bytes를 넘을 수 있음. 탐색의 레코드는 이보다 작음",
            &[Arg::Text(topic), Arg::Broker(*broker), Arg::Text(bytes)],
        ),
        NotTestedReason::DelayNearTimeout => say(
            lang,
            "a link or a disk is so slow that other traffic may cause a timeout, which fences a broker or removes a replica from the ISR",
            "링크나 디스크가 너무 느려 트래픽이 다르면 타임아웃이 나서 브로커가 차단되거나 복제본이 ISR에서 빠질 수 있음",
            &[],
        ),
        NotTestedReason::KeysIgnored { producer } => say(
            lang,
            "the partitioner of %0 ignores keys, so the records of one key can go to several partitions and arrive in any order",
            "%0의 파티셔너가 키를 무시하므로, 같은 키의 레코드가 여러 파티션으로 나뉘어 순서 없이 도착할 수 있음",
            &[Arg::Text(producer)],
        ),
        NotTestedReason::LateNode(node) => say(
            lang,
            "%0 starts only after the search has begun, and so never failed; start it before the scenario ends",
            "%0|은 탐색이 시작된 뒤에야 시작하므로 장애를 겪지 않음. 시나리오가 끝나기 전에 시작해야 함",
            &[Arg::Text(node)],
        ),
        NotTestedReason::LateProducer(producer) => say(
            lang,
            "%0 starts only after the search has begun, and so wrote nothing; start it before the scenario ends",
            "%0|은 탐색이 시작된 뒤에야 시작하므로 아무것도 쓰지 않음. 시나리오가 끝나기 전에 시작해야 함",
            &[Arg::Text(producer)],
        ),
        NotTestedReason::LateStream(topic) => say(
            lang,
            "a stream to %0 starts only after the search has begun, and so can miss the faults; start it before the scenario ends",
            "%0에 대한 연속 전송이 탐색이 시작된 뒤에야 시작하므로 장애를 겪지 않을 수 있음. 시나리오가 끝나기 전에 시작해야 함",
            &[Arg::Text(topic)],
        ),
        NotTestedReason::LatePartition(partition) => say(
            lang,
            "%0 is added after the search has begun, and got no record; add it before the scenario ends",
            "%0|은 탐색이 시작된 뒤에 추가되어 레코드를 받지 못함. 시나리오가 끝나기 전에 추가해야 함",
            &[Arg::Text(partition)],
        ),
        NotTestedReason::TooManyChanges => plain(
            "the scenario's scheduled lines change the cluster too often to write records after each change",
            "시나리오에 예약된 명령이 클러스터를 너무 자주 바꿔, 바뀔 때마다 레코드를 쓰지는 못함",
        ),
        NotTestedReason::AlreadyBroken => plain(
            "the promise was already broken before the search began, though no further harm was found",
            "추가 피해는 발견되지 않았지만, 탐색을 시작하기 전에 이미 조건이 깨짐",
        ),
        NotTestedReason::Unhealthy => plain(
            "a rolling restart waits until all nodes are up and all replicas are in sync, which they are not",
            "롤링 재시작은 모든 노드가 실행 중이고 모든 복제본이 동기화될 때까지 기다리는데, 지금은 그렇지 않음",
        ),
        NotTestedReason::NotExercised => {
            plain("nothing that the promise is about happened in any run", "어느 실행에서도 이 조건과 관련된 일이 일어나지 않음")
        }
    };
    text.text()
}

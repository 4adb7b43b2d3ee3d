//! The sentences that name the cause of a wait or a loss, and the labels of their remedies.

use super::say::{broker_names, say};
use super::{Arg, Lang, Rich, format_duration_us};
use crate::kafka::record::{OFFSETS_TOPIC, TRANSACTION_TOPIC, TopicPartition, is_internal};
use crate::lab::diagnosis::{Cause, Remedy, replication_setting};

/// Describes a cause. If it concerns exactly the brokers in `here`, the sentence says "here" in place of their names.
pub fn describe_cause(lang: Lang, cause: &Cause, here: &[i32]) -> Rich {
    use Arg::{Broker, Code, Name, Text};
    let say = |en: &'static str, ko: &'static str, args: &[Arg]| say(lang, en, ko, args);
    let place = |brokers: &[i32]| match brokers.iter().all(|id| here.contains(id)) {
        true => lang.pick("here", "여기").to_owned(),
        false => format!("{}{}", lang.pick("on ", ""), broker_names(lang, brokers)),
    };
    match cause {
        Cause::ReplicasDown { partition, brokers, rack } => {
            let state = match rack {
                Some(rack) => {
                    say("%0 has all its replicas in rack %1.", "%0의 복제본이 모두 랙 %1에 있습니다.", &[Code(partition), Name(rack)])
                }
                None if brokers.len() == 1 => {
                    say("%0 has its only replica %1.", "%0의 유일한 복제본이 %1에 있습니다.", &[Code(partition), Text(&place(brokers))])
                }
                None => say("%0 has all its replicas %1.", "%0의 복제본이 모두 %1에 있습니다.", &[Code(partition), Text(&place(brokers))]),
            };
            let setting = (is_internal(&partition.topic) && brokers.len() < 3).then(|| {
                let (en, ko) = (
                    "When Kafka creates that topic, %0 sets its number of replicas.",
                    "Kafka는 이 토픽을 만들 때 복제본 수를 %0|로 정합니다.",
                );
                say(en, ko, &[Code(&replication_setting(&partition.topic))])
            });
            Rich::join_sentences([state, without_coordinator(lang, partition)].into_iter().chain(setting))
        }
        Cause::InSyncReplicasDown { partition, behind } => Rich::join_sentences([
            say(
                "%0 has no other replica in sync, so %1 may not take over.",
                "%0에는 동기화된 다른 복제본이 없어 %1|이 리더를 이어받을 수 없습니다.",
                &[Code(partition), Text(&broker_names(lang, behind))],
            ),
            without_coordinator(lang, partition),
        ]),
        Cause::BelowMinIsr { partition, in_sync, replicas, min } => {
            let state = say(
                "%0 has %1 of %2 replicas in sync, and `min.insync.replicas` demands %3.",
                "%0의 복제본 %2개 중 %1개만 동기화되어 있는데, `min.insync.replicas`는 %3입니다.",
                &[Code(partition), Text(in_sync), Text(replicas), Text(min)],
            );
            let (en, ko) = match is_internal(&partition.topic) {
                true => ("Its coordinator can store nothing.", "그래서 코디네이터가 아무것도 저장하지 못합니다."),
                false => ("Its committed records can still be read.", "이미 커밋된 레코드는 계속 읽을 수 있습니다."),
            };
            Rich::join_sentences([state, say(en, ko, &[])])
        }
        Cause::Failover { setting, timeout } => say(
            "A failed broker is replaced only when its session has expired (%0, %1).",
            "장애가 난 브로커는 세션이 만료된 뒤에야 교체됩니다(%0, %1).",
            &[Code(setting), Text(&format_duration_us(lang, *timeout))],
        ),
        Cause::LaggingFollower { partition, broker, timeout } => say(
            "%0 waits for its follower on %1 until that leaves the ISR (`replica.lag.time.max.ms`, %2).",
            "%0|은 %1의 팔로워가 ISR에서 빠질 때까지 기다립니다(`replica.lag.time.max.ms`, %2).",
            &[Code(partition), Broker(*broker), Text(&format_duration_us(lang, *timeout))],
        ),
        Cause::NoQuorum { voters: 0, .. } => {
            say("Without ZooKeeper, no leader and no ISR can change.", "ZooKeeper가 없으면 리더도 ISR도 바꿀 수 없습니다.", &[])
        }
        Cause::NoQuorum { voters: 1, .. } => say(
            "The only controller is out, so no leader and no ISR can change. A quorum of three survives the loss of one.",
            "하나뿐인 컨트롤러가 멈춰 리더도 ISR도 바꿀 수 없습니다. 컨트롤러가 3대이면 1대의 장애를 견딥니다.",
            &[],
        ),
        Cause::NoQuorum { running, voters } => say(
            "With %0 of %1 controllers left, there is no majority, so no leader and no ISR can change.",
            "컨트롤러 %1대 중 %0대만 남아 과반수가 되지 않으므로 리더도 ISR도 바꿀 수 없습니다.",
            &[Text(running), Text(voters)],
        ),
        Cause::NotCreated { topic, setting, replicas, brokers } => say(
            "Kafka can't create %0: %1 is %2, and the cluster has %3 broker|s.",
            "Kafka가 %0|을 만들 수 없습니다. %1|은 %2인데 브로커는 %3대입니다.",
            &[Code(topic), Code(setting), Text(replicas), Text(brokers)],
        ),
        Cause::UnknownTopic { topic } => say(
            "%0 does not exist, and `auto.create.topics.enable` is off.",
            "%0 토픽이 없고 `auto.create.topics.enable`이 꺼져 있습니다.",
            &[Code(topic)],
        ),
        Cause::SlowDisk { broker } => say("The disk of %0 is slow.", "%0의 디스크가 느립니다.", &[Broker(*broker)]),
        Cause::BadLink { client, broker } => say(
            "The network between %0 and %1 drops or delays packets.",
            "%0|과 %1 사이의 네트워크에서 패킷이 유실되거나 지연됩니다.",
            &[Name(client), Broker(*broker)],
        ),
        Cause::SilentBroker { broker } => say(
            "%0 does not close its connections, so a client waits for it until `request.timeout.ms` expires, and sometimes twice.",
            "%0|이 연결을 닫지 않아, 클라이언트는 `request.timeout.ms`가 지날 때까지 기다립니다. 두 번 기다리기도 합니다.",
            &[Broker(*broker)],
        ),
        Cause::IdleClient { client } => say(
            "%0 is paused, or its application is busy or does not poll.",
            "%0|이 일시 정지됐거나, 애플리케이션이 바쁘거나 poll을 호출하지 않습니다.",
            &[Name(client)],
        ),
        Cause::NoMember { group } => say("Group %0 has no running member.", "그룹 %0에 실행 중인 멤버가 없습니다.", &[Name(group)]),
        Cause::MemberSession { group, member } => say(
            "Group %0 waits for the session of %1 to expire (`session.timeout.ms`).",
            "그룹 %0|은 %1의 세션이 만료되기를 기다립니다(`session.timeout.ms`).",
            &[Name(group), Name(member)],
        ),
        Cause::Rebalance { group } => {
            say("Group %0 is waiting for its members to join.", "그룹 %0|은 멤버들이 합류하기를 기다립니다.", &[Name(group)])
        }
        Cause::UnknownPartition { client, partition } => say(
            "%0 learns of %1 only when it refreshes its metadata (`metadata.max.age.ms`).",
            "%0|은 메타데이터를 갱신해야 %1|을 알게 됩니다(`metadata.max.age.ms`).",
            &[Name(client), Code(partition)],
        ),
        Cause::OpenTransaction { partition } => say(
            "An open transaction holds back the `read_committed` consumers of %0, for up to `transaction.timeout.ms`.",
            "열린 트랜잭션 때문에 %0의 `read_committed` 컨슈머가 최대 `transaction.timeout.ms` 동안 기다립니다.",
            &[Code(partition)],
        ),
        Cause::EarlyAck { partition } => say(
            "With `acks=1`, the leader of %0 answers before its followers have the record.",
            "`acks=1`이면 %0의 리더는 팔로워가 레코드를 받기 전에 응답합니다.",
            &[Code(partition)],
        ),
        Cause::SegmentDeleted { partition, broker } => {
            say("A segment file of %0 was deleted on %1.", "%1에서 %0의 세그먼트 파일이 삭제됐습니다.", &[Code(partition), Broker(*broker)])
        }
        Cause::NoAck => say(
            "With `acks=0`, a producer does not learn that a record was not stored.",
            "`acks=0`이면 프로듀서는 레코드가 저장되지 않았다는 것을 알지 못합니다.",
            &[],
        ),
        Cause::UncleanElection { partition, broker, is_enabled: true } => say(
            "`unclean.leader.election.enable` lets %1 lead %0, although it is not in sync.",
            "`unclean.leader.election.enable` 때문에 동기화되지 않은 %1|이 %0의 리더가 됩니다.",
            &[Code(partition), Broker(*broker)],
        ),
        Cause::UncleanElection { partition, broker, .. } => say(
            "An unclean election makes %1 the leader of %0, although it is not in sync.",
            "unclean 선출로 동기화되지 않은 %1|이 %0의 리더가 됩니다.",
            &[Code(partition), Broker(*broker)],
        ),
        Cause::CopiesDestroyed { partition, brokers, replicas, is_disk_lost } => {
            let (en, ko) = match (brokers.len() < *replicas, brokers.len()) {
                (true, _) => ("%0 depends on its in-sync copies %1.", "%0|은 %1에 있는 동기화된 복제본에 의존합니다."),
                (false, 1) => ("%0 has its only replica %1.", "%0의 유일한 복제본이 %1에 있습니다."),
                (false, _) => ("%0 has all its replicas %1.", "%0의 복제본이 모두 %1에 있습니다."),
            };
            let (unflushed_en, unflushed_ko) = (
                "A power loss destroys what is not flushed yet (`flush.messages`).",
                "전원이 꺼지면 아직 플러시하지 않은 레코드가 사라집니다(`flush.messages`).",
            );
            let state = say(en, ko, &[Code(partition), Text(&place(brokers))]);
            Rich::join_sentences([state].into_iter().chain((!is_disk_lost).then(|| say(unflushed_en, unflushed_ko, &[]))))
        }
        Cause::MetadataLost { topic } => say(
            "Most controllers have lost their disks, and with them the topic %0.",
            "컨트롤러 과반이 디스크를 잃어 토픽 %0도 사라집니다.",
            &[Code(topic)],
        ),
    }
}

/// What it means for clients that a partition has no leader. Empty unless the partition is one of an internal topic.
fn without_coordinator(lang: Lang, partition: &TopicPartition) -> Rich {
    let (en, ko) = match &*partition.topic {
        OFFSETS_TOPIC => (
            "So its groups have no coordinator, and can neither commit nor rebalance.",
            "그래서 이 파티션의 그룹은 코디네이터가 없어 커밋도 리밸런스도 할 수 없습니다.",
        ),
        TRANSACTION_TOPIC => ("So its transactions have no coordinator.", "그래서 이 파티션의 트랜잭션에는 코디네이터가 없습니다."),
        _ => return Rich::default(),
    };
    say(lang, en, ko, &[])
}

/// What a remedy does, as an instruction.
fn remedy_name(lang: Lang, remedy: &Remedy) -> String {
    use Arg::{Broker, Text};
    let name = match remedy {
        Remedy::Start { broker } => say(lang, "Start %0", "%0 시작", &[Broker(*broker)]),
        Remedy::Restart { broker } => say(lang, "Restart %0", "%0 재시작", &[Broker(*broker)]),
        Remedy::Replicate { topic, replicas } => {
            say(lang, "Give %0 %1 replicas", "%0의 복제본을 %1개로 변경", &[Text(topic), Text(replicas)])
        }
        Remedy::Move { topic } => say(lang, "Spread the replicas of %0", "%0의 복제본 분산", &[Text(topic)]),
        Remedy::ConfigureTopic { topic, name, value } => {
            say(lang, "Set %1=%2 for %0", "%0에 %1=%2 설정", &[Text(topic), Text(name), Text(value)])
        }
        Remedy::AcksAll => say(lang, "Set acks=all", "acks=all 설정", &[]),
    };
    name.text()
}

/// The label of the button that applies a remedy and repeats the question.
pub fn remedy_label(lang: Lang, remedy: &Remedy) -> String {
    remedy_name(lang, remedy) + lang.pick(" and ask again", " 후 다시 시험")
}

/// Says that the table is that of the cluster with a remedy.
pub fn applied_remedy_label(lang: Lang, remedy: &Remedy) -> String {
    format!("{}: {}.", lang.pick("Applied", "적용됨"), remedy_name(lang, remedy))
}

/// The price of a remedy.
pub fn remedy_cost(lang: Lang, remedy: &Remedy) -> &'static str {
    match remedy {
        Remedy::Start { .. } => lang.pick("It must first copy what it has missed.", "먼저 놓친 레코드를 복사해야 합니다."),
        Remedy::Restart { .. } => lang.pick(
            "Its other replicas are out meanwhile, and a real broker that is too slow falls behind again.",
            "그동안 이 브로커의 다른 복제본도 빠지며, 실제 브로커가 느린 것이 원인이면 다시 뒤처집니다.",
        ),
        Remedy::Replicate { .. } => lang.pick("Each replica needs its own disk space.", "복제본마다 디스크 공간이 필요합니다."),
        Remedy::Move { .. } => lang.pick("Their records are copied over the network.", "레코드를 네트워크로 복사해야 합니다."),
        Remedy::AcksAll => lang.pick("Each write then waits for the followers.", "쓰기마다 팔로워를 기다리게 됩니다."),
        Remedy::ConfigureTopic { name: "flush.messages", .. } => {
            lang.pick("Each write then waits for the disk.", "쓰기마다 디스크를 기다리게 됩니다.")
        }
        Remedy::ConfigureTopic { name: "min.insync.replicas", .. } => lang.pick(
            "A write then needs that many replicas in sync, and no further copy is guaranteed.",
            "그만큼의 복제본이 동기화되어 있어야 쓸 수 있고, 레코드는 그만큼의 복제본에만 있을 수도 있습니다.",
        ),
        Remedy::ConfigureTopic { .. } => lang.pick(
            "A partition then stays offline until an in-sync replica is back.",
            "동기화된 복제본이 돌아올 때까지 파티션이 오프라인으로 남습니다.",
        ),
    }
}

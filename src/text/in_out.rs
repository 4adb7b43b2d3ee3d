//! The sentences of "In & out": how a pasted cluster description was interpreted, and notes for the exported Kafka scripts.

use super::bytes::{format_byte_rate, format_bytes};
use super::errors::expected_config_value;
use super::say::{broker_names, say};
use super::{Arg, Lang, Rich, Word, format_list};
use crate::paste::{ImportNote, PasteError, PasteExpected, PastedBroker, PastedCluster, PastedTopic};
use crate::shell_scripts::ExportNote;

/// How many brokers are listed by name.
const MAX_LISTED_BROKERS: usize = 12;

/// Lists the tool outputs that can be pasted.
pub fn describe_supported_outputs(lang: Lang) -> Rich {
    say(
        lang,
        "the output of `kafka-topics.sh --describe`, `kafka-configs.sh --describe --all`, `kafka-metadata-quorum.sh describe --replication`, `kafka-features.sh describe`, `kafka-log-dirs.sh --describe`",
        "`kafka-topics.sh --describe`, `kafka-configs.sh --describe --all`, `kafka-metadata-quorum.sh describe --replication`, `kafka-features.sh describe`, `kafka-log-dirs.sh --describe`의 출력",
        &[],
    )
}

/// The suffix "and N more" for a truncated list.
pub fn and_more_label(lang: Lang, left: usize) -> String {
    say(lang, "and %0 more", "외 %0개", &[Arg::Text(&left)]).text()
}

/// Describes a parse error in a pasted line; `line` is 1-based.
pub fn describe_paste_error(lang: Lang, line: usize, problem: &PasteError) -> Rich {
    let expected = expected(lang, &problem.expected);
    let args = [Arg::Text(&line), Arg::Code(&problem.found), Arg::Text(&expected)];
    if problem.found.is_empty() {
        say(lang, "Line %0 ends too early; expected %2.", "%0행이 중간에 끝났습니다. 필요한 값: %2.", &args)
    } else {
        say(lang, "Line %0: found %1, expected %2.", "%0행의 %1|을 인식할 수 없습니다. 필요한 값: %2.", &args)
    }
}

fn expected(lang: Lang, expected: &PasteExpected) -> String {
    let (en, ko) = match expected {
        PasteExpected::Line => ("a line printed by one of these tools", "이 도구들이 출력하는 행"),
        PasteExpected::Field => ("a field of kafka-topics.sh --describe", "kafka-topics.sh --describe의 필드"),
        PasteExpected::Given(field) => return format!("{field}:"),
        PasteExpected::Number => ("a whole number", "정수"),
        PasteExpected::Ids => ("comma-separated broker ids", "쉼표로 구분한 브로커 id"),
        PasteExpected::Once => ("each id once", "중복되지 않는 id"),
        PasteExpected::Replicas => ("ids that are among the replicas", "replicas에 있는 id"),
        PasteExpected::Leader => ("an id from the ISR, or none", "ISR에 있는 id 또는 none"),
        PasteExpected::NewPartition => ("each partition once", "중복되지 않는 파티션"),
        PasteExpected::FewerPartitions => ("at most 10,000 partitions", "파티션 10,000개 이하"),
        PasteExpected::FewerBrokers => ("at most 100 brokers", "브로커 100대 이하"),
        PasteExpected::Section => ("“All configs for broker … are:” above it", "위쪽에 “All configs for broker … are:” 행"),
        PasteExpected::Config => ("name=value sensitive=… synonyms={…}", "name=value sensitive=… synonyms={…}"),
        PasteExpected::Valid(error) => return expected_config_value(lang, error).text(),
        PasteExpected::Nodes => ("a list of nodes in brackets", "대괄호로 묶은 노드 목록"),
        PasteExpected::LogDirs => ("the whole JSON of kafka-log-dirs.sh, on one line", "한 줄로 된 kafka-log-dirs.sh의 JSON 전체"),
        PasteExpected::Status => ("Leader, Follower or Observer", "Leader, Follower, Observer 중 하나"),
    };
    lang.pick(en, ko).to_owned()
}

/// The size of the pasted cluster.
pub fn cluster_size_label(lang: Lang, brokers: usize, partitions: usize) -> String {
    say(lang, "%0 broker|s, %1 partition|s", "브로커 %0대, 파티션 %1개", &[Arg::Text(&brokers), Arg::Text(&partitions)]).text()
}

/// The ids of the brokers found, and their racks if known.
pub fn describe_brokers(lang: Lang, brokers: &[PastedBroker]) -> Rich {
    let listed = brokers.iter().take(MAX_LISTED_BROKERS);
    let mut ids = format_list(listed.clone().map(|broker| broker.id));
    if brokers.len() > MAX_LISTED_BROKERS {
        ids.push('…');
    }
    let mut racks: Vec<&str> = Vec::new();
    for rack in listed.filter_map(|broker| broker.rack.as_deref()) {
        if !racks.contains(&rack) {
            racks.push(rack);
        }
    }
    let racks = format_list(racks);
    let args = [Arg::Text(&brokers.len()), Arg::Text(&ids), Arg::Text(&racks)];
    if racks.is_empty() {
        say(lang, "%0 broker|s: %1", "브로커 %0대: %1", &args)
    } else {
        say(lang, "%0 broker|s: %1 (racks %2)", "브로커 %0대: %1 (랙 %2)", &args)
    }
}

/// How many voters the quorum has.
pub fn describe_voters(lang: Lang, voters: usize) -> Rich {
    say(lang, "%0 quorum voter|s", "쿼럼 투표자 %0대", &[Arg::Text(&voters)])
}

/// How many of a topic's partitions were parsed.
pub fn describe_topic(lang: Lang, topic: &PastedTopic) -> Rich {
    let understood = topic.partitions.iter().filter(|partition| partition.state.is_some()).count();
    say(
        lang,
        "%2: %0 of %1 partition|s",
        "%2: 파티션 %1개 중 %0개",
        &[Arg::Text(&understood), Arg::Text(&topic.partition_count()), Arg::Code(&topic.name)],
    )
}

/// Names a partition that could not be parsed, with its 1-based line number.
pub fn describe_unknown_partition(lang: Lang, name: &str, line: usize) -> Rich {
    say(lang, "%0: line %1", "%0: %1행", &[Arg::Text(&name), Arg::Text(&line)])
}

/// Describes a remark about a pasted cluster: an unusual property, or a way in which the simulated cluster will differ.
pub fn describe_import_note(lang: Lang, remark: &ImportNote) -> Rich {
    match remark {
        ImportNote::NotPreferred { partition, leader, preferred, is_in_isr } => {
            let args = [Arg::Text(partition), Arg::Text(leader), Arg::Text(preferred)];
            if *is_in_isr {
                say(
                    lang,
                    "%0: leader %1 is not the preferred one (%2, the first replica). The controller changes that within 5 minutes, unless `auto.leader.rebalance.enable` is off",
                    "%0: 리더 %1|이 선호 리더(첫 번째 복제본 %2)가 아님. `auto.leader.rebalance.enable`이 꺼져 있지 않으면 5분 안에 컨트롤러가 되돌림",
                    &args,
                )
            } else {
                say(
                    lang,
                    "%0: leader %1 is not the preferred one (%2, the first replica), and %2 is not in its ISR",
                    "%0: 리더 %1|이 선호 리더(첫 번째 복제본 %2)가 아니고, %2|은 ISR에 없음",
                    &args,
                )
            }
        }
        ImportNote::OutOfIsr { partition, brokers } => say(
            lang,
            "%0: alive but not in the ISR: %1. The simulation keeps it that way until a restart or a new leader",
            "%0: 살아 있지만 ISR에 없는 브로커: %1. 여기서는 재시작하거나 리더가 바뀔 때까지 그대로 유지",
            &[Arg::Text(partition), Arg::Name(&broker_names(lang, brokers))],
        ),
        ImportNote::Reassigning { partition } => say(
            lang,
            "%0: its reassignment does not continue here. Paste again when it is over, to test the new replicas",
            "%0: 진행 중인 재할당은 여기서 이어지지 않음. 새 복제본을 시험하려면 재할당이 끝난 뒤 다시 붙여 넣으세요",
            &[Arg::Text(partition)],
        ),
        ImportNote::Stopped { broker } => say(
            lang,
            "No leader has %0 in its ISR, so it is simulated as stopped",
            "%0|이 어느 리더의 ISR에도 없어 종료된 상태로 재현",
            &[Arg::Broker(*broker)],
        ),
        ImportNote::Renumbered { ids } => say(
            lang,
            "Broker ids only go up to 3000 here, so brokers %0 are renumbered from 1",
            "여기서는 id가 3000까지여서 브로커 %0|은 1번부터 번호를 새로 받음",
            &[Arg::Ids(ids)],
        ),
        ImportNote::Undescribed { topic, partitions } => say(
            lang,
            "%0: no readable line describes %1 partition|s. Each gets as many replicas as the nearest partition, and those on running brokers are in sync",
            "%0: 파티션 %1개는 인식한 행이 없음. 복제본 수는 가장 가까운 파티션과 같고, 실행 중인 브로커의 복제본은 동기화된 것으로 가정",
            &[Arg::Code(topic), Arg::Text(partitions)],
        ),
        ImportNote::Observers { partition, brokers } => say(
            lang,
            "%0: %1 left out, because Apache Kafka has no observers",
            "%0: Apache Kafka에는 옵저버가 없어 %1 제외",
            &[Arg::Text(partition), Arg::Name(&broker_names(lang, brokers))],
        ),
        ImportNote::UnknownConfig { name } => {
            say(lang, "%0 is not a Kafka 4.4 configuration, and is left out", "%0: Kafka 4.4의 설정이 아니어서 제외", &[Arg::Code(name)])
        }
        ImportNote::OutOfRange { name, value, taken } => say(
            lang,
            "%0: Kafka 4.4 no longer allows %1, so here it is %2",
            "%0: Kafka 4.4에서는 %1|을 쓸 수 없어 %2|로 대체",
            &[Arg::Code(name), Arg::Text(value), Arg::Text(taken)],
        ),
        ImportNote::Profile(profile) => say(
            lang,
            "Simulated with the profile %0. Settings that the text does not show have their defaults",
            "%0 프로필로 재현. 붙여 넣은 내용에 없는 설정은 기본값",
            &[Arg::Code(profile)],
        ),
        ImportNote::AssumedProfile(profile) => say(
            lang,
            "The profile %0 is assumed, but nodes with an older version can lose more. Settings that the text does not show have their defaults",
            "%0 프로필로 가정. 더 오래된 버전의 노드가 있으면 유실이 더 많을 수 있음. 붙여 넣은 내용에 없는 설정은 기본값",
            &[Arg::Code(profile)],
        ),
        ImportNote::Differs { name } => say(
            lang,
            "%0 differs between nodes: each broker gets its own value, and controllers that of the `cluster` line",
            "%0: 노드마다 값이 달라 브로커에는 각자의 값을 적용. 컨트롤러에는 `cluster` 행의 값을 적용",
            &[Arg::Code(name)],
        ),
        ImportNote::Contradictory { name } => say(
            lang,
            "%0 has different values for the same topic or broker, and only one is used. Remove the outdated one from the text",
            "%0: 같은 토픽이나 브로커에 서로 다른 값이 있어 하나만 적용. 텍스트에서 오래된 값을 지우세요",
            &[Arg::Code(name)],
        ),
        ImportNote::MaybeInherited { name } => say(
            lang,
            "%0 of a topic is a guess, because it may be inherited from one of the brokers. To be sure, add the output of `kafka-configs.sh --describe --entity-type topics`",
            "%0: 토픽이 브로커 하나에서 물려받은 값일 수 있어 추정값을 적용. `kafka-configs.sh --describe --entity-type topics` 출력을 추가하세요",
            &[Arg::Code(name)],
        ),
        ImportNote::AssumedMetadataStore { is_zookeeper: true } => say(
            lang,
            "ZooKeeper is assumed because of the version. If the cluster uses KRaft, add the output of `kafka-metadata-quorum.sh describe`",
            "버전을 보고 ZooKeeper를 쓴다고 가정. KRaft를 쓴다면 `kafka-metadata-quorum.sh describe` 출력을 추가하세요",
            &[],
        ),
        ImportNote::AssumedMetadataStore { is_zookeeper: false } => say(
            lang,
            "KRaft is assumed, but a cluster with ZooKeeper can lose more in unclean elections. If yours uses it, add its `zookeeper.connect` line",
            "KRaft를 쓴다고 가정. ZooKeeper 클러스터는 unclean 선출로 유실이 더 많을 수 있음. ZooKeeper를 쓴다면 `zookeeper.connect` 줄을 추가하세요",
            &[],
        ),
        ImportNote::Sizes { bytes, rate } => say(
            lang,
            "The partitions hold %0. Each broker's network is assumed to carry %1; the `network` command changes that",
            "파티션에 %0|이 들어 있음. 브로커의 네트워크 속도는 %1|로 가정하며, `network` 명령으로 바꿀 수 있음",
            &[Arg::Text(&format_bytes(*bytes)), Arg::Text(&format_byte_rate(*rate))],
        ),
        ImportNote::AssumedQuorum => say(
            lang,
            "One controller is assumed, which never fails with a broker or a rack. Add the output of `kafka-metadata-quorum.sh describe --replication`",
            "브로커나 랙과 함께 중단되지 않는 컨트롤러 하나를 가정. `kafka-metadata-quorum.sh describe --replication` 출력을 추가하세요",
            &[],
        ),
        ImportNote::OldMessageFormat => say(
            lang,
            "Kafka refuses idempotent writes to a message format before 0.11, but the simulation does not. Give producers `enable.idempotence=false`",
            "Kafka는 0.11 이전 메시지 형식에 멱등 쓰기를 거부하지만 여기서는 허용. 프로듀서에 `enable.idempotence=false`를 설정하세요",
            &[],
        ),
        ImportNote::NoUncleanElections => say(
            lang,
            "This profile ignores `unclean.leader.election.enable`, as KRaft did before 3.9. A controller with 3.9 or later obeys it, and can lose records",
            "이 프로필은 3.9 이전의 KRaft처럼 `unclean.leader.election.enable`을 무시. 3.9 이상의 컨트롤러는 이 설정을 따르므로 레코드가 유실될 수 있음",
            &[],
        ),
        ImportNote::AssumedElr => say(
            lang,
            "ELR is assumed to be on, but an upgraded cluster may have it off and lose more. To be sure, add the output of `kafka-features.sh describe`",
            "ELR이 켜져 있다고 가정. 업그레이드한 클러스터는 꺼져 있어 유실이 더 많을 수 있음. `kafka-features.sh describe` 출력을 추가하세요",
            &[],
        ),
        ImportNote::AssumedConfigs { brokers } => say(
            lang,
            "Some settings are not shown for %0, so those of the other brokers are assumed",
            "%0: 일부 설정이 없어 다른 브로커와 같다고 가정",
            &[Arg::Name(&broker_names(lang, brokers))],
        ),
        ImportNote::NoPartitions { topic } => {
            say(lang, "%0 is left out, because none of its partitions is described", "%0: 파티션 행이 없어 제외", &[Arg::Code(topic)])
        }
        ImportNote::Voters { ids } => say(
            lang,
            "Voters %0 are renumbered: controller ids begin at 3001 here",
            "투표자 %0|은 번호를 새로 받음(여기서는 컨트롤러가 3001번부터)",
            &[Arg::Ids(ids)],
        ),
        ImportNote::OtherActiveController { id } => say(
            lang,
            "Voter %0 leads your quorum. Here another controller does",
            "실제 쿼럼의 리더는 투표자 %0. 여기서는 다른 컨트롤러가 리더",
            &[Arg::Text(id)],
        ),
        ImportNote::VoterBehind { id, is_assumed: false } => say(
            lang,
            "Voter %0 does not keep up with the metadata log, so it is simulated as stopped",
            "투표자 %0|이 메타데이터 로그를 따라가지 못함: 종료된 상태로 재현",
            &[Arg::Text(id)],
        ),
        ImportNote::VoterBehind { id, is_assumed: true } => say(
            lang,
            "At least one voter is behind. It is assumed to be voter %0, which is simulated as stopped. To be sure, add the output of `describe --replication`",
            "뒤처진 투표자가 하나 이상 있음: 투표자 %0|로 가정하고 종료된 상태로 재현. 정확히 하려면 `describe --replication` 출력을 추가",
            &[Arg::Text(id)],
        ),
        ImportNote::NotSimulated { names } => {
            say(lang, "Not simulated, and so left out: %0", "시뮬레이션하지 않아 제외: %0", &[Arg::Text(&format_list(names))])
        }
        ImportNote::UnknownControllerRacks => say(
            lang,
            "A controller without a rack survives every rack failure. For each, add lines such as `node.id=9`, `process.roles=controller` and `broker.rack=a`",
            "랙 정보가 없는 컨트롤러는 랙 장애에 포함되지 않음. 컨트롤러마다 `node.id=9`, `process.roles=controller`, `broker.rack=a` 같은 행을 추가하세요",
            &[],
        ),
        ImportNote::UnknownRacks { brokers } => say(
            lang,
            "No rack is shown for %0, so no rack failure includes them. Add their settings",
            "%0: 랙 정보가 없어 랙 장애에 포함되지 않음. 이 브로커의 설정을 추가하세요",
            &[Arg::Name(&broker_names(lang, brokers))],
        ),
        ImportNote::UnknownRoles { brokers } => say(
            lang,
            "No role is shown for %0, so the quorum may have more voters. Add the output of `kafka-metadata-quorum.sh describe --replication`",
            "%0: 역할 정보가 없어 쿼럼의 투표자가 더 있을 수 있음. `kafka-metadata-quorum.sh describe --replication` 출력을 추가하세요",
            &[Arg::Name(&broker_names(lang, brokers))],
        ),
        ImportNote::NotInProfile { name } => {
            say(lang, "%0 is left out, because this profile does not have it", "%0: 이 프로필에 없는 설정이어서 제외", &[Arg::Code(name)])
        }
        ImportNote::Combined { brokers } => say(
            lang,
            "These nodes run a broker and a controller in one process: %0. Both roles fail together",
            "한 프로세스가 브로커와 컨트롤러를 겸하는 노드: %0. 두 역할이 함께 중단됨",
            &[Arg::Ids(brokers)],
        ),
    }
}

/// Says whether the pasted cluster can be loaded. `refused` is the error, if building it failed.
pub fn describe_load_status(lang: Lang, paste: &PastedCluster, refused: Option<&str>) -> Rich {
    let nothing = Word::NothingLoaded.of(lang);
    let args = [Arg::Text(&(paste.relevant_line_count() - paste.error_count())), Arg::Text(&paste.relevant_line_count())];
    if let Some(refused) = refused {
        say(lang, "The cluster could not be built: %0", "클러스터를 만들 수 없습니다: %0", &[Arg::Text(&refused)])
    } else if paste.lines.is_empty() {
        Rich::plain(nothing)
    } else if !paste.describes_cluster() {
        say(lang, "%0 No line describes a broker.", "%0 브로커 정보가 있는 행이 없습니다.", &[Arg::Name(&nothing)])
    } else if paste.error_count() == 0 {
        say(
            lang,
            "All %0 lines are understood. The cluster opens as a new run; your current run is kept.",
            "%0행을 모두 인식했습니다. 새 실행으로 시작하며, 이전 실행은 그대로 남습니다.",
            &args[1..],
        )
    } else {
        say(
            lang,
            "%0 of %1 lines are understood, and the others are left out. The cluster opens as a new run; your current run is kept.",
            "%1행 중 %0행을 인식했고 나머지는 제외합니다. 새 실행으로 시작하며, 이전 실행은 그대로 남습니다.",
            &args,
        )
    }
}

/// The note below the exported scripts. It says which values the user has to fill in.
pub fn fill_in_note(lang: Lang) -> Rich {
    say(
        lang,
        "The commands are for bash and zsh. `$B` is your cluster's address, and `$ZK` that of ZooKeeper. Fill in the underlined parts. Each console producer is a new client.",
        "bash와 zsh용 명령입니다. `$B`는 실제 클러스터의 주소, `$ZK`는 ZooKeeper의 주소입니다. 밑줄 친 곳은 직접 채우세요. 콘솔 프로듀서는 실행할 때마다 새 클라이언트입니다.",
        &[],
    )
}

/// The note beside a script: where to run it, or why there is no script.
pub fn describe_export_note(lang: Lang, note: &ExportNote) -> String {
    match note {
        ExportNote::None => String::new(),
        ExportNote::OnHost(host) => say(
            lang,
            "Kafka has no script for this. Run it on the host of %0, in a test cluster only",
            "Kafka 스크립트 없음. 테스트 클러스터에서만 %0의 호스트에서 실행",
            &[Arg::Text(host)],
        )
        .text(),
        ExportNote::ScriptOnHost(host) => say(lang, "on the host of %0", "%0의 호스트에서", &[Arg::Text(host)]).text(),
        ExportNote::Nothing => {
            lang.pick("there is no script for this. The command here was:", "해당 스크립트 없음. 여기서 실행한 명령:").to_owned()
        }
        ExportNote::AtClient(client) => say(lang, "in the terminal of %0", "%0의 터미널에서", &[Arg::Text(client)]).text(),
        ExportNote::EmptyGroup => lang.pick("once the group has no members", "그룹에 멤버가 없을 때").to_owned(),
    }
}

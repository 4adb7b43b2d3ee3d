//! The terminal's own words: remarks between a tool's lines, what a line of output means, and `help`. The output itself is Kafka's.

use super::rich::{Arg, Rich, format_list};
use super::say::{explain, say};
use super::{Lang, help};
use crate::kafka::errors::{ErrorCode, error_message};
use crate::kafka::metadata::registration::PartitionRegistration;
use crate::kafka::record::TopicPartition;
use crate::scene::names::broker_name;
use crate::scene::terminal::FirstStep;
use crate::terminal::{Remark, Replaced, Subject};

/// A remark's text, and the line that it offers.
pub fn describe_remark(lang: Lang, remark: &Remark) -> (Rich, Option<String>) {
    let plain = |en: &'static str, ko: &'static str| say(lang, en, ko, &[]);
    let text = match remark {
        Remark::Instead(Replaced::ZooKeeper, _) => {
            plain("Kafka 4 has no ZooKeeper. Its tools talk to a broker:", "Kafka 4에는 ZooKeeper가 없습니다. 도구는 브로커에 연결합니다:")
        }
        Remark::Instead(Replaced::Name, _) => plain("In Kafka 4, the line is:", "Kafka 4에서는 이렇게 씁니다:"),
        Remark::Instead(Replaced::Bootstrap, _) => plain("The tool needs a broker's address:", "브로커 주소가 필요합니다:"),
        Remark::Instead(Replaced::DownBroker, _) => {
            plain("The broker at that address is down. Ask another one:", "그 주소의 브로커는 꺼져 있습니다. 다른 브로커에 연결하세요:")
        }
        Remark::Instead(Replaced::AlterConfig, _) => {
            plain("A topic's settings are changed with `kafka-configs.sh`:", "토픽 설정은 `kafka-configs.sh`로 바꿉니다:")
        }
        Remark::Instead(Replaced::Prompt, _) => plain("This command needs a line of its own:", "이 명령은 한 줄에 따로 입력하세요:"),
        Remark::Instead(Replaced::Size, _) => {
            plain("That is more than a page can hold. Try:", "페이지에 담기에는 너무 많습니다. 이렇게 해 보세요:")
        }
        Remark::Instead(Replaced::Filter, _) => plain("Try the line without that program:", "그 프로그램을 빼고 실행해 보세요:"),
        Remark::NothingToRemove => plain(
            "There is nothing to clean up here. For an empty cluster, type `cluster brokers=3`.",
            "여기서는 정리할 것이 없습니다. 빈 클러스터로 다시 시작하려면 `cluster brokers=3`을 입력하세요.",
        ),
        Remark::Help(_) => plain("The options:", "옵션 보기:"),
        Remark::Error(error) => describe_error(lang, *error),
        Remark::TakenFor { given, broker } => {
            say(lang, "Here, %0 stands for %1.", "%0 대신 %1|을 씁니다.", &[Arg::Code(given), Arg::Broker(*broker)])
        }
        Remark::AlreadyRunning => plain(
            "Kafka is already running here, so you can skip this step.",
            "여기서는 Kafka가 이미 실행 중이므로 이 단계는 건너뛰어도 됩니다.",
        ),
        Remark::Placeholder(word) => say(lang, "Replace %0 with a value of your own.", "%0 자리에 실제 값을 넣으세요.", &[Arg::Code(word)]),
        Remark::NotSimulated(name) => {
            say(lang, "The playground does not have %0.", "플레이그라운드는 %0|을 지원하지 않습니다.", &[Arg::Code(name)])
        }
        Remark::TypeRecords => plain(
            "Each line that you type is one record. Ctrl-C ends the producer.",
            "한 줄이 레코드 하나가 됩니다. 종료하려면 Ctrl-C를 누르세요.",
        ),
        Remark::SentAsRecord => plain(
            "The producer treated that line as a record. For commands, press Ctrl-C or open another terminal with +.",
            "프로듀서가 이 줄을 레코드로 받았습니다. 명령을 실행하려면 Ctrl-C를 누르거나 +로 새 터미널을 여세요.",
        ),
        Remark::OnlyNewRecords(_) => plain(
            "This consumer prints only records that are sent from now on. For the earlier ones too:",
            "이 컨슈머는 지금부터 보내는 레코드만 출력합니다. 이전 레코드까지 읽으려면:",
        ),
        Remark::Background(Some(number)) => say(lang, "It runs in terminal %0.", "%0번 터미널에서 실행됩니다.", &[Arg::Text(number)]),
        Remark::Background(None) => plain("No terminal is free for it.", "비어 있는 터미널이 없습니다."),
        Remark::SimulatedTimes => plain(
            "These times and rates are the simulation's. They say nothing about real hardware.",
            "이 시간과 속도는 시뮬레이션의 값입니다. 실제 장비의 성능과는 관계없습니다.",
        ),
        Remark::GroupIsActive(group) => say(
            lang,
            "%0 still has members. Stop its consumers first.",
            "%0 그룹에 아직 멤버가 있습니다. 컨슈머를 먼저 종료하세요.",
            &[Arg::Code(group)],
        ),
    };
    let line = match remark {
        Remark::Instead(_, line) | Remark::Help(line) | Remark::OnlyNewRecords(line) => Some(line.clone()),
        _ => None,
    };
    (text, line)
}

fn describe_error(lang: Lang, error: ErrorCode) -> Rich {
    let (en, ko) = match error {
        ErrorCode::NotEnoughReplicas | ErrorCode::NotEnoughReplicasAfterAppend => (
            "Fewer replicas are in sync than `min.insync.replicas` demands, so the leader refuses `acks=all`.",
            "동기화된 복제본이 `min.insync.replicas`보다 적어서 리더가 `acks=all` 쓰기를 거부합니다.",
        ),
        ErrorCode::NotLeaderOrFollower | ErrorCode::LeaderNotAvailable => (
            "That broker does not lead the partition now. The producer asks who does.",
            "그 브로커는 지금 이 파티션의 리더가 아닙니다. 프로듀서가 리더를 다시 찾습니다.",
        ),
        ErrorCode::UnknownTopicOrPartition => (
            "The broker does not know this topic yet. By default, the first write creates it, and the producer tries again.",
            "브로커에 아직 이 토픽 정보가 없습니다. 기본 설정에서는 처음 쓸 때 토픽이 만들어지고, 프로듀서가 다시 시도합니다.",
        ),
        ErrorCode::MessageTooLarge => {
            ("The batch is larger than the topic's `max.message.bytes`.", "배치가 토픽의 `max.message.bytes`보다 큽니다.")
        }
        other => return Rich::plain(error_message(other.code()).unwrap_or_default()),
    };
    say(lang, en, ko, &[])
}

/// The caption for a line of output at which the user points.
pub fn describe_subject(lang: Lang, subject: &Subject) -> (Rich, Rich) {
    match subject {
        Subject::Topic(topic) => explain(
            lang,
            ["This line is about the topic %0.", "Its partitions are the columns."],
            ["%0 토픽에 관한 줄입니다.", "그림의 열 하나가 파티션 하나입니다."],
            &[Arg::Code(topic)],
        ),
        Subject::Partition(partition) => explain(
            lang,
            ["This line is about partition %0 of %1.", "Its replicas are on the brokers that it was assigned to."],
            ["%1의 파티션 %0에 관한 줄입니다.", "복제본은 이 파티션에 배정된 브로커에 있습니다."],
            &[Arg::Text(&partition.partition), Arg::Code(&partition.topic)],
        ),
        Subject::Replicas(partition, registration) => describe_replicas(lang, partition, registration),
        Subject::Record(partition, offset) => explain(
            lang,
            ["This record has offset %0 in %1.", "Reading does not remove it from the log."],
            ["%1의 오프셋 %0에 있는 레코드입니다.", "읽어도 로그에서 지워지지 않습니다."],
            &[Arg::Text(offset), Arg::Code(partition)],
        ),
        Subject::Broker(id) => explain(
            lang,
            ["This line is about %0.", "Each broker is a row."],
            ["%0에 관한 줄입니다.", "그림의 행 하나가 브로커 하나입니다."],
            &[Arg::Broker(*id)],
        ),
        Subject::Group(group) => explain(
            lang,
            ["This line is about the group %0.", "Its members share the partitions."],
            ["%0 그룹에 관한 줄입니다.", "그룹의 멤버가 파티션을 나눠 읽습니다."],
            &[Arg::Code(group)],
        ),
        Subject::Lag { group, partition, committed: Some(committed), end: Some(end) } => explain(
            lang,
            ["%0 has committed offset %2 in %1, and the log ends at offset %3.", "The lag is the difference: %4."],
            ["%0 그룹이 %1에 커밋한 오프셋은 %2, 로그의 끝은 %3입니다.", "lag은 그 차이인 %4입니다."],
            &[Arg::Code(group), Arg::Code(partition), Arg::Text(committed), Arg::Text(end), Arg::Text(&end.saturating_sub(*committed))],
        ),
        Subject::Lag { group, partition, .. } => explain(
            lang,
            ["The lag of %0 in %1 is not known.", "It needs a committed offset, and the log end offset from a leader."],
            ["%1에서 %0 그룹의 lag은 알 수 없습니다.", "커밋한 오프셋이 있어야 하고, 리더가 로그 끝 오프셋을 알려 줘야 합니다."],
            &[Arg::Code(group), Arg::Code(partition)],
        ),
    }
}

/// A line of `--describe` may be old, so the sentences speak of the line and not of the cluster.
fn describe_replicas(lang: Lang, partition: &TopicPartition, registration: &PartitionRegistration) -> (Rich, Rich) {
    let missing = format_list(registration.replicas.iter().filter(|id| !registration.isr.contains(id)).map(broker_name));
    let args = [Arg::Text(&partition.partition), Arg::Broker(registration.leader), Arg::Name(&missing)];
    let headline = match registration.leader {
        ..0 => say(lang, "In this line, partition %0 has no leader.", "이 줄에서 파티션 %0에는 리더가 없습니다.", &args),
        _ => say(lang, "In this line, %1 leads partition %0.", "이 줄에서 파티션 %0의 리더는 %1입니다.", &args),
    };
    let because = match missing.as_str() {
        "" => say(lang, "`Isr` lists every replica, so all are in sync.", "`Isr`에 모든 복제본이 있으므로 모두 동기화되어 있습니다.", &[]),
        _ => say(lang, "`Isr` lists the replicas in sync, and it lacks %2.", "동기화된 복제본 목록인 `Isr`에 %2|이 없습니다.", &args),
    };
    (headline, because)
}

pub fn first_step_label(lang: Lang, step: FirstStep) -> &'static str {
    match step {
        FirstStep::Create => lang.pick("Create a topic", "토픽 만들기"),
        FirstStep::Produce => lang.pick("Write records", "레코드 쓰기"),
        FirstStep::Consume => lang.pick("Read records", "레코드 읽기"),
        FirstStep::Describe => lang.pick("Describe the topic", "토픽 살펴보기"),
    }
}

pub fn terminal_label(lang: Lang, number: u8) -> String {
    say(lang, "Terminal %0", "터미널 %0", &[Arg::Text(&number)]).text()
}

const HELP: [(&str, &str, &str); 7] = [
    ("kafka-topics.sh --help", "Kafka's tools; type kafka- and Tab for a list", "Kafka 도구. kafka-를 입력하면 목록이 나옵니다"),
    ("kcat -L -b localhost:9092", "kcat", "kcat"),
    ("docker stop kafka-2", "also ps, kill, start, pause, logs, exec", "ps, kill, start, pause, logs, exec도 됩니다"),
    ("echo hi > a.txt", "pipes, files, grep, head, tail, sort, vi", "파이프, 파일, grep, head, tail, sort, vi"),
    ("cut 1 2", "faults that Kafka has no tool for", "Kafka 도구로는 낼 수 없는 장애"),
    ("help commands", "all such commands", "이런 명령의 전체 목록"),
    ("Tab ↑ ↓ Ctrl-C Ctrl-D Ctrl-L", "as in a shell; Esc leaves the field", "셸과 같습니다. Esc는 입력란에서 나갑니다"),
];

/// The output of `help` in the terminal, or `None` if the line is something else.
pub fn terminal_help(lang: Lang, line: &str) -> Option<Vec<String>> {
    if line.trim() != "help" {
        return help(lang, line);
    }
    Some(HELP.iter().map(|(example, en, ko)| format!("{example:29}# {}", lang.pick(en, ko))).collect())
}

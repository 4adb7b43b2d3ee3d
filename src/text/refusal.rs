//! Explains why a form's input is refused and what would be valid, and why a rolling restart does not go on.

use super::say::say;
use super::{Arg, Lang, Rich, describe_line_error};
use crate::cluster::apply::Refusal;
use crate::kafka::config::{ConfigError, ConfigRequirement};
use crate::scenario::error::LineError;
use crate::scene::refusal::InputRefusal;

/// Names the refused value and the valid ones.
pub fn describe_input_refusal(lang: Lang, refusal: &InputRefusal) -> Rich {
    use Arg::{Code, Ids, Name, Text};
    match refusal {
        InputRefusal::Line(error) => Rich::join_sentences([describe_line_error(lang, error)].into_iter().chain(nearest_name(lang, error))),
        InputRefusal::Message { answer, message } => {
            say(lang, "Kafka answered %0: %1", "Kafka가 %0|로 거부했습니다: %1", &[Code(answer), Text(message)])
        }
        InputRefusal::TopicName(topic) => say(
            lang,
            "%0 is not a valid topic name. Use up to 249 ASCII letters, digits, dots, underscores and hyphens, other than just one or two dots.",
            "%0|은 토픽 이름으로 쓸 수 없습니다. 영문자, 숫자, 마침표, 밑줄, 하이픈만 249자까지 쓸 수 있고, 마침표 한두 개만으로는 안 됩니다.",
            &[Code(topic)],
        ),
        InputRefusal::TopicExists(topic) => {
            say(lang, "The topic %0 already exists. Choose another name.", "토픽 %0|이 이미 있습니다. 다른 이름을 쓰세요.", &[Code(topic)])
        }
        InputRefusal::ClientName(name) => say(
            lang,
            "%0 is not a valid client name. Begin with a letter, use only letters, digits, dots, underscores and hyphens, and avoid the names of servers.",
            "%0|은 클라이언트 이름으로 쓸 수 없습니다. 문자로 시작하고 문자, 숫자, 마침표, 밑줄, 하이픈만 쓰세요. 서버의 이름은 쓸 수 없습니다.",
            &[Code(name)],
        ),
        InputRefusal::PartitionCount { topic, partitions } => say(
            lang,
            "%0 already has %1 partition|s, and Kafka can't remove any. Enter at least %2.",
            "%0에는 이미 파티션이 %1개 있고, 파티션은 줄일 수 없습니다. %2 이상을 입력하세요.",
            &[Code(topic), Text(partitions), Text(&(partitions + 1))],
        ),
        InputRefusal::NoPartition { topic, partition, partitions } => say(
            lang,
            "%0 has no partition %1. Its last partition is %2.",
            "%0에는 %1번 파티션이 없습니다. 마지막 파티션은 %2번입니다.",
            &[Code(topic), Text(partition), Text(&partitions.saturating_sub(1))],
        ),
        InputRefusal::ReplicationFactor { found, brokers } => say(
            lang,
            "%0 replicas need %0 brokers. Enter a number from 1 to %1.",
            "복제본 %0개에는 브로커 %0대가 필요합니다. 1부터 %1까지의 수를 입력하세요.",
            &[Text(found), Text(brokers)],
        ),
        InputRefusal::Replicas { brokers } => say(
            lang,
            "Choose a different broker for each replica. The brokers are %0.",
            "복제본은 브로커 %0 중에서 겹치지 않게 골라야 합니다.",
            &[Ids(brokers)],
        ),
        InputRefusal::SessionTimeout { min, max } => say(
            lang,
            "The brokers accept a `session.timeout.ms` from %0 to %1.",
            "브로커가 허용하는 `session.timeout.ms`는 %0부터 %1까지입니다.",
            &[Text(min), Text(max)],
        ),
        InputRefusal::RecordSize => say(
            lang,
            "The record is larger than the producer's `max.request.size` or `buffer.memory`.",
            "레코드가 프로듀서의 `max.request.size`나 `buffer.memory`보다 큽니다.",
            &[],
        ),
        InputRefusal::NoTransaction { producer } => say(
            lang,
            "%0 has a `transactional.id`, so it sends only in an open transaction. Begin one with %1.",
            "%0|은 `transactional.id`가 있어 열린 트랜잭션 안에서만 보낼 수 있습니다. 먼저 %1 명령을 실행하세요.",
            &[Name(producer), Code(&format!("begin {producer}"))],
        ),
    }
}

/// Suggests the known name of a configuration for a misspelled one.
fn nearest_name(lang: Lang, error: &LineError) -> Option<Rich> {
    let nearest = match error {
        LineError::Refused(Refusal::Config(ConfigError { expected: ConfigRequirement::Name { nearest, .. }, .. })) => {
            nearest.as_ref()?.to_string()
        }
        LineError::Unreadable(error) => error.nearest.as_ref()?.to_string(),
        _ => return None,
    };
    Some(say(lang, "The nearest known name is %0.", "가장 비슷한 이름은 %0입니다.", &[Arg::Code(&nearest)]))
}

/// Says what a rolling restart is waiting for.
pub fn describe_waiting_restart(lang: Lang, partitions: usize) -> Rich {
    say(
        lang,
        "**The rolling restart is waiting** for the replicas of %0 partition|s. It stops the next broker once all are in sync.",
        "**롤링 재시작이 대기 중입니다.** 파티션 %0개의 복제본이 모두 동기화되면 다음 브로커를 종료합니다.",
        &[Arg::Text(&partitions)],
    )
}

//! Error messages for a scenario line: why it can't be parsed, or why the world refuses its command.

use super::say::say;
use super::{Arg, Lang, Particle, Rich, format_list, particle};
use crate::cluster::apply::LoadWorldError;
use crate::cluster::apply::{Refusal, Requirement};
use crate::kafka::config::{ConfigError, ConfigRequirement, ConfigType, Scope, ValidValues};
use crate::lab::link::{LinkError, MAX_LINK_STEPS};
use crate::language::grammar::{ExpectedSyntax, ParseError};
use crate::language::limits::Limit;
use crate::scenario::error::{LineError, ScenarioError};

/// Explains why a line of a scenario failed.
pub fn describe_line_error(lang: Lang, error: &LineError) -> Rich {
    match error {
        LineError::Unreadable(error) => parse_error(lang, error),
        LineError::Refused(refusal) => refused(lang, refusal),
        LineError::NoAnswer { steps } => {
            let steps = [Arg::Text(steps)];
            say(lang, "It did not finish within %0 simulation step|s.", "시뮬레이션 %0단계 안에 끝나지 않았습니다.", &steps)
        }
        LineError::NotText => say(
            lang,
            "This is not UTF-8 text, nor UTF-16 with a byte order mark. Save the file as UTF-8.",
            "UTF-8 텍스트도, BOM이 있는 UTF-16 텍스트도 아닙니다. 파일을 UTF-8로 저장해 주세요.",
            &[],
        ),
        LineError::TooNew { release } => say(
            lang,
            "Release %0 wrote this in a later format. Open it with that release.",
            "%0 버전이 더 새로운 형식으로 저장했습니다. 그 버전으로 여세요.",
            &[Arg::Text(release)],
        ),
        LineError::TooLarge(limit) => say(lang, "The scenario is too large. The limit is ", "시나리오가 너무 큽니다. 한도: ", &[])
            .append(describe_limit(lang, *limit))
            .append(Rich::plain(".")),
    }
}

fn describe_limit(lang: Lang, limit: Limit) -> Rich {
    let (en, ko) = match limit {
        Limit::Commands => ("%0 commands", "명령 %0개"),
        Limit::Words => ("%0 words in a line", "한 줄에 단어 %0개"),
        Limit::Nesting => ("%0 levels of `after` and `on`", "`after`와 `on`의 중첩 %0단계"),
        Limit::CommandMegabytes => ("%0 MB of values in one command", "명령 하나가 보내는 값 %0MB"),
        Limit::ScenarioMegabytes => ("%0 MB of values", "보내는 값 %0MB"),
        Limit::DeferredRecords => ("%0 records sent by `after` and `on`", "`after`와 `on`이 보내는 레코드 %0개"),
    };
    say(lang, en, ko, &[Arg::Text(&limit.max())])
}

/// Explains why a shared URL can't be opened.
pub fn describe_link_error(lang: Lang, error: &LinkError) -> Rich {
    match error {
        LinkError::Version { found } => {
            let found = [Arg::Code(found)];
            say(
                lang,
                "It has version %0, but this page reads version `1`.",
                "링크의 버전은 %0인데, 이 페이지는 버전 `1`만 열 수 있습니다.",
                &found,
            )
        }
        LinkError::Damaged { at } => say(lang, "It is damaged at character %0.", "%0번째 글자가 손상되었습니다.", &[Arg::Text(at)]),
        LinkError::CutShort { at, act: 0 } => {
            say(lang, "It is cut off at character %0, in the setup.", "초기 구성 도중인 %0번째 글자에서 끊겼습니다.", &[Arg::Text(at)])
        }
        LinkError::CutShort { at, act } => {
            let args = [Arg::Text(at), Arg::Text(act)];
            say(lang, "It is cut off at character %0, in command %1.", "%1번째 명령 도중인 %0번째 글자에서 끊겼습니다.", &args)
        }
        LinkError::Changed => say(lang, "It was changed after it was created.", "만든 뒤에 내용이 바뀌었습니다.", &[]),
        LinkError::TooLong => say(lang, "It holds more than a megabyte of text.", "1MB가 넘는 텍스트가 들어 있습니다.", &[]),
        LinkError::TooManySteps => {
            say(lang, "It takes more than %0 simulation steps.", "시뮬레이션이 %0단계를 넘습니다.", &[Arg::Text(&MAX_LINK_STEPS)])
        }
        LinkError::Scenario(ScenarioError { line, cause }) => {
            say(lang, "Line %0 of its scenario: ", "시나리오 %0번째 줄: ", &[Arg::Text(line)]).append(describe_line_error(lang, cause))
        }
    }
}

/// Completes `found`, which names the mistake, with what was expected. English uses one sentence for both, and Korean uses two.
fn found_and_expected(lang: Lang, found: Rich, expected: Rich) -> Rich {
    let end = match lang {
        Lang::En => ".".to_owned(),
        Lang::Ko => format!("{} 필요합니다.", particle(&expected.text(), Particle::Subject)),
    };
    found.append(expected).append(Rich::plain(&end))
}

fn parse_error(lang: Lang, error: &ParseError) -> Rich {
    let (en, ko) = if error.found.is_empty() {
        ("Found the end of the line, expected ", "줄이 중간에 끝났습니다. ")
    } else {
        ("Found %0, expected ", "여기에는 %0|을 쓸 수 없습니다. ")
    };
    found_and_expected(lang, say(lang, en, ko, &[Arg::Code(&error.found)]), expected(lang, &error.expected))
}

fn expected(lang: Lang, expected: &ExpectedSyntax) -> Rich {
    let (en, ko) = match expected {
        ExpectedSyntax::Command => ("a command", "명령"),
        ExpectedSyntax::Delayed => {
            ("a command that can be scheduled, such as `start broker-1`", "나중에 실행할 수 있는 명령(예: `start broker-1`)")
        }
        ExpectedSyntax::Occurrence => {
            ("a request such as `Produce`, or an event such as `LeaderElected`", "`Produce` 같은 요청이나 `LeaderElected` 같은 이벤트")
        }
        ExpectedSyntax::Then(options) => {
            let (en, ko) = (
                "an option (%0), or the command to run then, such as `kill broker-1`",
                "%0 옵션이나 그때 실행할 명령(예: `kill broker-1`)",
            );
            return say(lang, en, ko, &[Arg::Code(&format_list(*options))]);
        }
        ExpectedSyntax::OneOf(words) => return say(lang, "one of %0", "%0 중 하나", &[Arg::Code(&format_list(words))]),
        ExpectedSyntax::Option(options) if options.contains(&"value") => {
            let (en, ko) = ("an option (%0), or quotes around a value with spaces", "%0 옵션이나, 공백이 있는 값을 묶는 따옴표");
            return say(lang, en, ko, &[Arg::Code(&format_list(*options))]);
        }
        ExpectedSyntax::Option(options) => return say(lang, "an option (%0)", "%0 옵션", &[Arg::Code(&format_list(*options))]),
        ExpectedSyntax::Configuration(options, scope) => {
            let args = [Arg::Text(&scope_name(lang, *scope)), Arg::Code(&format_list(*options))];
            return if options.is_empty() {
                say(lang, "a %0 configuration, as `name=value`", "`name=value` 형식의 %0 설정", &args)
            } else {
                let ko = "%1 옵션이나 `name=value` 형식의 %0 설정";
                say(lang, "an option (%1) or a %0 configuration, as `name=value`", ko, &args)
            };
        }
        ExpectedSyntax::Given(option) => return say(lang, "the option %0", "%0 옵션", &[Arg::Code(option)]),
        ExpectedSyntax::Once => ("a name not used yet", "아직 쓰지 않은 이름"),
        ExpectedSyntax::Without(option) => {
            return say(lang, "an option that goes with %0", "%0|과 함께 쓸 수 있는 옵션", &[Arg::Code(option)]);
        }
        ExpectedSyntax::Size => ("a size, such as `100kB` or `2GB`", "`100kB`나 `2GB` 같은 크기"),
        ExpectedSyntax::ByteRate => ("bytes per second, such as `50MB/s`", "`50MB/s` 같은 초당 바이트 수"),
        ExpectedSyntax::Topic => ("a topic name", "토픽 이름"),
        ExpectedSyntax::Group => ("a group name", "그룹 이름"),
        ExpectedSyntax::Directory => ("the name of a log directory", "로그 디렉터리 이름"),
        ExpectedSyntax::Request => ("a request as a server recorded it", "서버가 기록한 요청"),
        ExpectedSyntax::World => ("a stored cluster", "저장된 클러스터"),
        ExpectedSyntax::OfThisRun => ("a command of this run, written exactly as it is there", "이 실행에 들어 있는 명령"),
        ExpectedSyntax::Change => (
            "a setting of this run, such as `acks=all` for a simulated producer, or `without` and one of its commands",
            "이 실행에 있는 설정(예: 시뮬레이션 프로듀서의 `acks=all`)이나, `without`을 앞에 붙인 이 실행의 명령",
        ),
        ExpectedSyntax::Partition => ("a partition, such as `orders-0`", "`orders-0` 같은 파티션"),
        ExpectedSyntax::Record => ("a partition and an offset, such as `orders-0@3`", "`orders-0@3` 형식의 파티션과 오프셋"),
        ExpectedSyntax::Kept => {
            ("a partition and how many records it keeps, such as `orders-0:3`", "`orders-0:3` 형식의 파티션과 남길 레코드 수")
        }
        ExpectedSyntax::Combined => {
            ("different brokers of this cluster, at most one for each controller", "이 클러스터의 서로 다른 브로커(컨트롤러 수 이하)")
        }
        ExpectedSyntax::Broker => ("a broker id from 0 to 3000", "0부터 3000까지의 브로커 번호"),
        ExpectedSyntax::Brokers => ("broker ids, such as `1,2,3`", "`1,2,3` 같은 브로커 번호"),
        ExpectedSyntax::Ids(count) => {
            let count = [Arg::Text(count)];
            return say(lang, "%0 different broker ids from 0 to 3000", "0부터 3000까지 서로 다른 브로커 번호 %0개", &count);
        }
        ExpectedSyntax::ForEach(count) => {
            let (en, ko) = (
                "replica ids for each of %0 partition|s, separated by `/`, and leaders that are in sync",
                "파티션 %0개 각각의 복제본 id(`/`로 구분)와 ISR에 속한 리더",
            );
            return say(lang, en, ko, &[Arg::Text(count)]);
        }
        ExpectedSyntax::Node => (
            "a node, client or role, such as `broker-1` or `leader:orders-0`",
            "`broker-1`이나 `leader:orders-0` 같은 노드, 클라이언트 또는 역할",
        ),
        ExpectedSyntax::Client => ("a client name, such as `p1`", "`p1` 같은 클라이언트 이름"),
        ExpectedSyntax::Number(low, high) => {
            return say(lang, "a whole number from %0 to %1", "%0부터 %1까지의 정수", &[Arg::Text(low), Arg::Text(high)]);
        }
        ExpectedSyntax::Duration => (
            "a duration in us, ms, s, m or h, such as `250ms` or `1.5s`, of at most 100 years",
            "`250ms`나 `1.5s`처럼 단위(`us`, `ms`, `s`, `m`, `h`)가 붙은 100년 이하의 시간",
        ),
        ExpectedSyntax::Rate => {
            ("a rate of 1 to 10000 records per duration, such as `5/s`", "`5/s` 같은 전송 속도(단위 시간당 레코드 1~10000개)")
        }
        ExpectedSyntax::Fraction => ("a fraction up to 1, such as `1/10`", "`1/10` 같은 1 이하의 분수"),
        ExpectedSyntax::Instant => ("a time, such as `@9.5` or `@9.427123+2`", "`@9.5`나 `@9.427123+2` 같은 시각"),
        ExpectedSyntax::Since(when) => return say(lang, "a time no earlier than %0", "%0 이후의 시각", &[Arg::Code(when)]),
        ExpectedSyntax::StringEnd => (
            "a closing quote at the end of the word, and only JSON's escapes between double quotes",
            "따옴표를 단어 끝에서 닫고, 큰따옴표 안에는 JSON 이스케이프만 쓴 문자열",
        ),
        ExpectedSyntax::Within(limit) => {
            let limit = describe_limit(lang, *limit);
            return Rich::plain(lang.pick("at most ", "한도(")).append(limit).append(Rich::plain(lang.pick("", ")를 넘지 않는 입력")));
        }
        ExpectedSyntax::CommandAbove => ("a command directly above it", "이 줄 바로 위에 명령"),
        ExpectedSyntax::AnswerEnd => {
            ("an empty line between the answer above and the next command", "위의 출력과 다음 명령을 나누는 빈 줄")
        }
        ExpectedSyntax::End => ("the end of the line", "줄바꿈"),
    };
    say(lang, en, ko, &[])
}

fn scope_name(lang: Lang, scope: Scope) -> &'static str {
    match scope {
        Scope::Broker => lang.pick("broker", "브로커"),
        Scope::Topic => lang.pick("topic", "토픽"),
        Scope::Producer => lang.pick("producer", "프로듀서"),
        Scope::Consumer => lang.pick("consumer", "컨슈머"),
        Scope::Admin => lang.pick("admin client", "관리 클라이언트"),
        Scope::Quota => lang.pick("quota", "쿼터"),
        Scope::Group => lang.pick("group", "그룹"),
    }
}

fn refused(lang: Lang, refusal: &Refusal) -> Rich {
    match refusal {
        Refusal::ClusterFirst => say(
            lang,
            "`cluster` must be the first command, and can be used only once.",
            "`cluster`는 첫 명령으로 한 번만 쓸 수 있습니다.",
            &[],
        ),
        Refusal::Unknown { found, .. } => {
            say(lang, "There is no node or client %0.", "이름이 %0인 노드나 클라이언트가 없습니다.", &[Arg::Code(found)])
        }
        Refusal::Taken { found } => say(lang, "The name %0 is already in use.", "%0|은 이미 쓰고 있는 이름입니다.", &[Arg::Code(found)]),
        Refusal::Unexpected { found, expected } => unmet_requirement(lang, found, expected),
        Refusal::Config(error) => invalid_config(lang, error),
        Refusal::TooManySegments(limit) => say(
            lang,
            "This history needs more than %0 segments. Use a larger `segment.bytes`.",
            "이만큼 채우려면 세그먼트가 %0개 넘게 필요합니다. `segment.bytes`를 늘리세요.",
            &[Arg::Text(limit)],
        ),
        Refusal::Answered(error) => say(lang, "Kafka answered %0.", "Kafka의 응답은 %0입니다.", &[Arg::Code(error)]),
        Refusal::World(LoadWorldError::Damaged) => say(
            lang,
            "The stored cluster is damaged: its text has changed since it was saved.",
            "저장된 클러스터가 손상되었습니다. 텍스트가 저장할 때와 다릅니다.",
            &[],
        ),
        Refusal::World(LoadWorldError::Version) => say(
            lang,
            "This cluster was stored by a later release, or by an unreleased build. Open it with that program.",
            "더 새로운 버전이나 배포되지 않은 빌드가 저장한 클러스터입니다. 그 프로그램으로 여세요.",
            &[],
        ),
    }
}

fn unmet_requirement(lang: Lang, found: &str, expected: &Requirement) -> Rich {
    let found = Arg::Code(&found);
    let (en, ko) = match expected {
        Requirement::Running => ("%0 is not running.", "%0|은 실행 중이 아닙니다."),
        Requirement::Stopped => ("%0 is already running.", "%0|은 이미 실행 중입니다."),
        Requirement::Unpaused => ("%0 is paused.", "%0|은 일시 정지 중입니다."),
        Requirement::Paused => ("%0 is not paused.", "%0|은 일시 정지 중이 아닙니다."),
        Requirement::Producer => ("%0 is not a running producer.", "%0|은 실행 중인 프로듀서가 아닙니다."),
        Requirement::Consumer => ("%0 is not a consumer.", "%0|은 컨슈머가 아닙니다."),
        Requirement::Member => {
            ("%0 is not a member of a group on a running coordinator.", "%0|은 실행 중인 코디네이터가 관리하는 그룹의 멤버가 아닙니다.")
        }
        Requirement::Service => {
            ("%0 is not a service. To start one, name its `topics=`.", "%0|은 서비스가 아닙니다. 새로 시작하려면 `topics=`를 적으세요.")
        }
        Requirement::Broker => ("%0 is not a broker.", "%0|은 브로커가 아닙니다."),
        Requirement::BrokerId => {
            ("%0 is not a broker id: ids go from 0 to 3000.", "%0|은 브로커 번호가 아닙니다. 번호는 0부터 3000까지입니다.")
        }
        Requirement::Disk => {
            ("%0 has no disk: it is neither a broker nor a controller.", "%0|은 브로커도 컨트롤러도 아니어서 디스크가 없습니다.")
        }
        Requirement::TwoNodes => {
            ("A link needs two nodes, not %0 twice.", "두 노드가 모두 %0입니다. 링크에는 서로 다른 두 노드가 필요합니다.")
        }
        Requirement::Application => (
            "%0 runs neither in a child process of the test nor in the `--app`.",
            "%0|은 테스트의 자식 프로세스나 `--app`에서 실행 중이 아닙니다.",
        ),
        Requirement::Held => ("No node is %0 at the moment.", "지금은 %0에 해당하는 노드가 없습니다."),
        Requirement::Replica(node) => {
            return say(lang, "%1 has no replica of %0.", "%1에는 %0의 복제본이 없습니다.", &[found, Arg::Name(node)]);
        }
        Requirement::Follower(node) => {
            return say(lang, "%1 is not a follower of %0.", "%1|은 %0의 팔로워가 아닙니다.", &[found, Arg::Name(node)]);
        }
        Requirement::Request(server) => {
            let (en, ko) = ("No request from %0 is on its way to %1.", "%0에서 %1|로 가고 있는 요청이 없습니다.");
            return say(lang, en, ko, &[found, Arg::Name(server)]);
        }
        Requirement::Response(server) => {
            return say(
                lang,
                "%0 is not waiting for a response from %1.",
                "%0|은 %1의 응답을 기다리고 있지 않습니다.",
                &[found, Arg::Name(server)],
            );
        }
        Requirement::Directory(online) => {
            let args = [found, Arg::Code(&online.join(","))];
            return say(lang, "%0 is not one of the log directories in use (%1).", "%0|은 사용 중인 로그 디렉터리(%1)가 아닙니다.", &args);
        }
    };
    say(lang, en, ko, &[found])
}

/// Explains why Kafka rejects a configuration.
pub(super) fn invalid_config(lang: Lang, error: &ConfigError) -> Rich {
    let setting = format!("{}={}", error.name, error.found);
    let found = say(lang, "Found %0, expected ", "%0|은 잘못된 설정입니다. ", &[Arg::Code(&setting)]);
    found_and_expected(lang, found, expected_config_value(lang, error))
}

/// Describes the values that Kafka accepts for a configuration.
pub(super) fn expected_config_value(lang: Lang, error: &ConfigError) -> Rich {
    let (en, ko) = match &error.expected {
        // A user who writes `10s` needs to be told the unit.
        ConfigRequirement::Type(ConfigType::Int | ConfigType::Long) if error.name.ends_with(".ms") => {
            ("a whole number of milliseconds", "밀리초 단위의 정수")
        }
        ConfigRequirement::Name { scope, .. } => {
            return say(lang, "a %0 configuration", "올바른 %0 설정 이름", &[Arg::Text(&scope_name(lang, *scope))]);
        }
        ConfigRequirement::Type(ConfigType::Boolean) => ("`true` or `false`", "`true`나 `false` 값"),
        ConfigRequirement::Type(ConfigType::Int) => ("a 32-bit integer", "32비트 정수"),
        ConfigRequirement::Type(ConfigType::Long) => ("a 64-bit integer", "64비트 정수"),
        ConfigRequirement::Type(ConfigType::Short) => ("a 16-bit integer", "16비트 정수"),
        ConfigRequirement::Type(ConfigType::Double) => ("a decimal number", "실수"),
        ConfigRequirement::Type(ConfigType::Class) => ("a class name", "클래스 이름"),
        ConfigRequirement::Type(ConfigType::List) => ("comma-separated values", "쉼표로 구분한 값"),
        ConfigRequirement::Type(ConfigType::String | ConfigType::Password) | ConfigRequirement::Valid(ValidValues::Any) => {
            ("a value", "값")
        }
        ConfigRequirement::Valid(ValidValues::NotEmpty) => ("a value that is not empty", "비어 있지 않은 값"),
        ConfigRequirement::Valid(ValidValues::Range { low, high, also }) => {
            let args = [Arg::Text(low), Arg::Text(&high.as_deref().unwrap_or_default()), Arg::Text(&also.as_deref().unwrap_or_default())];
            return match (high, also) {
                (None, _) => say(lang, "at least %0", "%0 이상의 수", &args),
                (_, None) => say(lang, "a number from %0 to %1", "%0부터 %1까지의 수", &args),
                _ => say(lang, "a number from %0 to %1, or %2", "%0부터 %1까지의 수 또는 %2", &args),
            };
        }
        ConfigRequirement::Valid(ValidValues::OneOf(valid) | ValidValues::OneOfAnyCase(valid)) => {
            return say(lang, "one of %0", "%0 중 하나", &[Arg::Code(&valid.replace(',', ", "))]);
        }
        ConfigRequirement::Valid(ValidValues::Throttled) => ("`*` or pairs of `partition:broker`", "`*` 또는 `partition:broker` 쌍"),
        ConfigRequirement::Rule(rule) => return Rich::plain(rule),
    };
    say(lang, en, ko, &[])
}

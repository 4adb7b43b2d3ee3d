//! The labels of a story's pages and figures. Captions come from the story's own files.

use super::Lang;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoryLabel {
    Producer,
    Consumer,
    Controller,
    Broker,
    Leader,
    Follower,
    Topic,
    DeadLetterTopic,
    Group,
    Key,
    NoKey,
    Empty,
    Bookmark,
    Off,
    Starting,
    Waiting,
    Stored,
    Failed,
    Lost,
    Uncommitted,
    HasRead,
    DividedBy,
    Remainder,
    NoPartitions,
    NextFetch,
    Pause,
    Resume,
    Skip,
    Next,
    Back,
    StartOver,
    Setting,
    YourGuess,
    RightAnswer,
    Lab,
    OpenInLab,
    Embed,
    EmbedCode,
    DarkTheme,
    Loading,
    OnItsWay,
    NotLoaded,
    TooOld,
    Stopped,
    TryAgain,
    Transcript,
}

impl StoryLabel {
    pub fn text(self, lang: Lang) -> &'static str {
        let (en, ko) = match self {
            StoryLabel::Producer => ("Producer", "프로듀서"),
            StoryLabel::Consumer => ("Consumer", "컨슈머"),
            StoryLabel::Controller => ("Controller", "컨트롤러"),
            StoryLabel::Broker => ("Broker", "브로커"),
            StoryLabel::Leader => ("leader", "리더"),
            StoryLabel::Follower => ("follower", "팔로워"),
            StoryLabel::Topic => ("Topic", "토픽"),
            StoryLabel::DeadLetterTopic => ("Dead-letter topic", "데드 레터 토픽"),
            StoryLabel::Group => ("Group", "그룹"),
            StoryLabel::Key => ("Key", "키"),
            StoryLabel::NoKey => ("no key", "키 없음"),
            StoryLabel::Empty => ("empty", "비어 있음"),
            StoryLabel::Bookmark => ("bookmark", "책갈피"),
            StoryLabel::Off => ("off", "꺼짐"),
            StoryLabel::Starting => ("starting", "시작 중"),
            StoryLabel::Waiting => ("waiting", "대기 중"),
            StoryLabel::Stored => ("stored", "저장 완료"),
            StoryLabel::Failed => ("failed", "실패"),
            StoryLabel::Lost => ("lost", "유실"),
            StoryLabel::Uncommitted => ("not committed", "커밋 전"),
            StoryLabel::HasRead => ("has read", "읽은 레코드"),
            StoryLabel::DividedBy => ("divided by", "나누기"),
            StoryLabel::Remainder => ("remainder", "나머지"),
            StoryLabel::NoPartitions => ("no partitions", "파티션 없음"),
            StoryLabel::NextFetch => ("next?", "다음은?"),
            StoryLabel::Pause => ("Pause", "일시정지"),
            StoryLabel::Resume => ("Continue", "계속"),
            StoryLabel::Skip => ("Skip the wait", "건너뛰기"),
            StoryLabel::Next => ("Next", "다음"),
            StoryLabel::Back => ("Back", "이전"),
            StoryLabel::StartOver => ("Start over", "처음부터"),
            StoryLabel::Setting => ("Setting", "설정"),
            StoryLabel::YourGuess => ("your guess", "내 예상"),
            StoryLabel::RightAnswer => ("right answer", "정답"),
            StoryLabel::Lab => ("Lab", "실험실"),
            StoryLabel::OpenInLab => ("Open this in the lab", "실험실에서 열기"),
            StoryLabel::Embed => ("Embed", "퍼가기"),
            StoryLabel::EmbedCode => ("Paste this HTML into your post", "이 HTML을 글에 붙여 넣으세요"),
            StoryLabel::DarkTheme => ("Dark theme", "어두운 테마"),
            StoryLabel::Loading => ("Loading", "불러오는 중"),
            StoryLabel::OnItsWay => (
                "The simulation is on its way. Meanwhile, the story is ready to read.",
                "시뮬레이션을 불러오고 있습니다. 그동안 글을 먼저 읽어 보세요.",
            ),
            StoryLabel::NotLoaded => (
                "The simulation could not be loaded. Check your connection, and try again.",
                "시뮬레이션을 불러오지 못했습니다. 네트워크 연결을 확인한 뒤 다시 시도하세요.",
            ),
            StoryLabel::TooOld => (
                "This browser is too old for the simulation. It needs a browser of 2024 or later.",
                "이 브라우저에서는 시뮬레이션을 실행할 수 없습니다. 2024년 이후의 브라우저가 필요합니다.",
            ),
            StoryLabel::Stopped => (
                "The simulation stopped because of an error of its own. Please try again.",
                "시뮬레이션이 내부 오류로 멈췄습니다. 다시 시도해 주세요.",
            ),
            StoryLabel::TryAgain => ("Try again", "다시 시도"),
            StoryLabel::Transcript => ("With JavaScript, this figure plays:", "JavaScript를 켜면 이 그림은 이렇게 진행됩니다."),
        };
        lang.pick(en, ko)
    }
}

pub fn broker_label(lang: Lang, id: i32) -> String {
    match lang {
        Lang::En => format!("Broker {id}"),
        Lang::Ko => format!("{id}번 브로커"),
    }
}

pub fn partition_label(lang: Lang, number: i32) -> String {
    format!("{} {number}", lang.pick("Partition", "파티션"))
}

/// The label that lists the partitions that a consumer reads.
pub fn partitions_label(lang: Lang, numbers: &[i32]) -> String {
    let noun = lang.pick(if numbers.len() == 1 { "partition" } else { "partitions" }, "파티션");
    match numbers {
        [] => StoryLabel::NoPartitions.text(lang).to_owned(),
        [first, _, .., last] if (last - first) as usize == numbers.len() - 1 => format!("{noun} {first}–{last}"),
        _ => format!("{noun} {}", super::format_list(numbers)),
    }
}

pub fn failed_attempt_label(lang: Lang, attempt: u32) -> String {
    match lang {
        Lang::En => format!("attempt {attempt} failed"),
        Lang::Ko => format!("{attempt}번째 시도 실패"),
    }
}

pub fn seconds_label(lang: Lang, seconds: i64) -> String {
    format!("{seconds}{}", lang.pick(" s", "초"))
}

pub fn controller_wait_label(lang: Lang, left: i64) -> String {
    format!("{} {}", lang.pick("Controller waits", "컨트롤러 대기"), seconds_label(lang, left))
}

/// The label "Step 2 of 5", which numbers the captions that follow one button press.
pub fn progress_label(lang: Lang, step: usize, steps: usize) -> String {
    match lang {
        Lang::En => format!("Step {step} of {steps}"),
        Lang::Ko => format!("{steps}단계 중 {step}단계"),
    }
}

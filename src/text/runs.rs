//! The names of runs, and the errors for runs that can't be opened.

use super::say::say;
use super::{Arg, Lang, Rich, describe_line_error, format_clock_short, format_time_of_day_short};
use crate::scenario::error::LineError;

/// Names a branch after its first command: `kill 1` at 0:09.427.
pub fn branch_name(lang: Lang, command: &str, since: i64) -> Rich {
    say(lang, "%0 at %1", "%0 (%1)", &[Arg::Code(&command), Arg::Text(&format_clock_short(since))])
}

/// Names a branch that has no command of its own yet.
pub fn empty_branch_name(lang: Lang, since: i64) -> Rich {
    say(lang, "Branch at %0", "%0에서 분기", &[Arg::Text(&format_clock_short(since))])
}

/// Names a simulated branch of the server's live cluster.
pub fn simulated_branch_name(lang: Lang, branch: &Rich) -> Rich {
    say(lang, "Simulation: ", "시뮬레이션: ", &[]).append(branch.clone())
}

/// The name of a run that simulates an incident. The name gives the run's start `time`, a Unix time in milliseconds.
pub fn incident_run_name(lang: Lang, time: i64) -> Rich {
    say(lang, "From %0 of your incident", "내 클러스터 장애의 %0부터", &[Arg::Text(&format_time_of_day_short(time))])
}

/// The message shown when a shared link is opened.
pub fn shared_run_notice(lang: Lang, title: &str, at: &str) -> Rich {
    if title.is_empty() {
        return say(lang, "A shared run, paused at %0.", "공유받은 실행입니다. %0 시점에서 멈춰 있습니다.", &[Arg::Text(&at)]);
    }
    say(lang, "%0, paused at %1.", "%0: %1 시점에서 멈춰 있습니다.", &[Arg::Name(&title), Arg::Text(&at)])
}

/// Confirms that the link to an instant was copied.
pub fn link_copied_notice(lang: Lang, at: &str) -> String {
    say(lang, "Copied the link to %0", "%0 시점의 링크를 복사했습니다", &[Arg::Text(&at)]).text()
}

/// Explains why a scenario could not be opened.
pub fn describe_open_error(lang: Lang, line: usize, error: &LineError) -> Rich {
    say(lang, "Could not open it. Line %0: ", "열지 못했습니다. %0번째 줄: ", &[Arg::Text(&line)]).append(describe_line_error(lang, error))
}

/// Explains that a later release has saved a run.
pub fn newer_run_error(lang: Lang, release: &str) -> Rich {
    say(
        lang,
        "Release %0 saved it in a newer format. Reload the page to get that release.",
        "%0 버전이 더 새로운 형식으로 저장한 실행입니다. 페이지를 새로 고쳐 그 버전을 받으세요.",
        &[Arg::Text(&release)],
    )
}

/// Explains that a saved run's data is damaged. `detail` is the JSON parser's message.
pub fn damaged_run_error(lang: Lang, detail: &str) -> Rich {
    say(lang, "Its saved data is damaged: %0", "저장된 데이터가 손상됐습니다: %0", &[Arg::Code(&detail)])
}

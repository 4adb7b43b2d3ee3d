//! What runs are called, and why one can't be opened.

use crate::world::error::{LineError};
use super::say::say;
use super::{Arg, Lang, Rich, clock_short, line_error, second_of_day};

/// A branch by its first command: `kill 1` at 0:09.427.
pub fn branch_name(lang: Lang, command: &str, since: i64) -> Rich {
    say(lang, "%0 at %1", "%0 (%1)", &[Arg::Code(&command), Arg::Text(&clock_short(since))])
}

/// A branch without a command of its own yet.
pub fn branched_at(lang: Lang, since: i64) -> Rich {
    say(lang, "Branch at %0", "%0에서 분기", &[Arg::Text(&clock_short(since))])
}

/// What could have come of the server's cluster, by the name of the branch.
pub fn simulated(lang: Lang, branch: &Rich) -> Rich {
    say(lang, "Simulation: ", "시뮬레이션: ", &[]).and(branch.clone())
}

/// A simulation of a past cluster, by the time that it begins at.
pub fn from_incident(lang: Lang, time: i64) -> Rich {
    say(lang, "From %0 of your incident", "내 클러스터 장애의 %0부터", &[Arg::Text(&second_of_day(time))])
}

/// What somebody sees who opens a link.
pub fn shared_run(lang: Lang, title: &str, at: &str) -> Rich {
    if title.is_empty() {
        return say(lang, "A shared run, paused at %0.", "공유받은 실행입니다. %0 시점에서 멈춰 있습니다.", &[Arg::Text(&at)]);
    }
    say(lang, "%0, paused at %1.", "%0: %1 시점에서 멈춰 있습니다.", &[Arg::Name(&title), Arg::Text(&at)])
}

/// That the link of an instant is copied.
pub fn copied(lang: Lang, at: &str) -> String {
    say(lang, "Copied the link to %0", "%0 시점의 링크를 복사했습니다", &[Arg::Text(&at)]).text()
}

/// Why a scenario wasn't opened.
pub fn run_refused(lang: Lang, line: usize, error: &LineError) -> Rich {
    say(lang, "Could not open it. Line %0: ", "열지 못했습니다. %0번째 줄: ", &[Arg::Text(&line)]).and(line_error(lang, error))
}

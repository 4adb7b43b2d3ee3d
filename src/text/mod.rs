//! Every text of the page in English and Korean: labels, sentences with their particles, and facts.

mod account;
mod caption;
mod configs;
mod errors;
mod facts;
mod help;
pub mod in_out;
pub mod incident;
pub mod inside;
mod josa;
pub mod keys;
mod live;
pub mod members;
pub mod odds;
pub mod outside;
pub mod promise;
mod questions;
pub mod rebalance;
mod rich;
mod runs;
mod say;
pub mod search;
pub mod space_time;
mod state;
pub mod story;
mod terms;
mod time;
pub mod twin;
mod waiting;
mod what_if;
mod why;
mod words;

pub use account::{Impact, NOTICED, Noted, client_lines, losses, since, why_they_waited};
pub use caption::{caption, caption_time, reading_time, reason};
pub use configs::{Effect, config_effect};
pub use errors::{line_error, link_error};
use facts::record;
pub use facts::{Sentence, Voice, new_facts, tell};
pub use help::help;
pub use josa::{Particle, particle};
pub use live::{
    ago, break_under_application, differs_since, goes_on_live, heard_until, live_is_at, not_heard, reload_to_follow, waits_for_application,
    where_the_program_is,
};
pub use questions::{answered_of, happens, leader_asked, leader_elected, leader_hint, question_decided, question_of, square_name};
pub use rich::{Arg, Kind, Piece, Rich, fill, ids, list};
pub use runs::{branch_name, branched_at, copied, from_incident, run_refused, shared_run, simulated};
pub use say::*;
pub use state::*;
pub use terms::Term;
pub use time::{clock, clock_short, date, lasted, local_time, second_of_day, span, speed, time_of_day};
pub use waiting::waiting;
pub use what_if::{assumed_traffic, do_failure, failure_lasts, impact, measured_for, rows_counted, what_if, what_if_at, who_fails};
pub use why::moment;
pub use words::Word;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Lang {
    #[default]
    En,
    Ko,
}

impl Lang {
    /// The language of a tag such as `ko-KR`: English unless it is Korean.
    pub fn from_tag(tag: &str) -> Lang {
        let language = tag.split(['-', '_']).next().unwrap_or_default();
        if language.eq_ignore_ascii_case("ko") { Lang::Ko } else { Lang::En }
    }

    /// The value of the `lang` attribute.
    pub const fn tag(self) -> &'static str {
        self.pick("en", "ko")
    }

    pub const fn pick<T: Copy>(self, en: T, ko: T) -> T {
        match self {
            Lang::En => en,
            Lang::Ko => ko,
        }
    }

    /// Picks this language's text from an English and Korean pair.
    pub fn of(self, [en, ko]: &[String; 2]) -> &str {
        self.pick(en.as_str(), ko)
    }
}

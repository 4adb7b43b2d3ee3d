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

pub use account::{Impact, MIN_REPORTED_WAIT_DURATION, ReportLine, client_lines, losses, since, wait_explanations};
pub use caption::{caption, caption_time, reading_time, reason};
pub use configs::{ConfigEffect, config_effect};
pub use errors::{line_error, link_error};
use facts::record;
pub use facts::{Sentence, SubjectRole, describe_fact, new_facts};
pub use help::help;
pub use josa::{Particle, particle};
pub use live::{
    ago, differs_since, download_hint, fault_injection_hint, last_received_at, live_is_at, live_unaffected, reload_to_follow,
    server_unreachable, waits_for_application,
};
pub use questions::{
    answered_of, describe_command, leader_elected, leader_hint, next_leader_question, question_decided, question_of, queued_command,
    variant_name,
};
pub use rich::{Arg, PieceStyle, Rich, RichPiece, fill, ids, list};
pub use runs::{branch_name, branched_at, copied, from_incident, run_refused, shared_run, simulated};
pub use say::*;
pub use state::*;
pub use terms::Term;
pub use time::{clock, clock_short, date, duration_from_ms, local_time, second_of_day, span, speed, time_of_day};
pub use waiting::waiting;
pub use what_if::{
    assumed_traffic, failure_lasts, impact, inject_failure_label, measured_for, rows_counted, what_if, what_if_at, who_fails,
};
pub use why::describe_cause_step;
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

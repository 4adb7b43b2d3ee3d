//! Every text of the page in English and Korean: labels, sentences with their particles, and facts.

mod account;
pub mod bytes;
mod caption;
mod configs;
pub mod diagnosis;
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
mod refusal;
pub mod report;
mod rich;
mod runs;
mod say;
pub mod search;
pub mod space_time;
mod state;
pub mod story;
pub mod terminal;
mod terms;
mod time;
pub mod twin;
mod waiting;
pub mod what_if;
mod why;
mod words;

pub use account::{MIN_REPORTED_WAIT_DURATION, ReportLine, client_lines, describe_shared_harm, loss_line, since_label};
pub use caption::{caption_reading_time, describe_caption, pace_reason_label, reading_time};
pub use configs::{ConfigEffect, describe_config_effect};
pub use errors::{describe_line_error, describe_link_error};
use facts::format_position;
pub use facts::{FactSentence, SubjectRole, describe_fact, new_facts_label};
pub use help::help;
pub use josa::{Particle, particle};
pub use live::{
    describe_live_time, divergence_headline, download_hint, fault_injection_hint, last_received_note, live_unaffected_note,
    no_clients_caption, reload_hint, time_ago_label, unreachable_headline,
};
pub use odds::describe_untested_transactions;
pub use questions::{
    answered_count_label, describe_command, describe_election, leader_hint, next_leader_question, question_number_label,
    queued_command_caption, result_announcement, variant_name,
};
pub use refusal::{describe_input_refusal, describe_waiting_restart};
pub use rich::{Arg, PieceStyle, Rich, RichPiece, fill_template, format_ids, format_list};
pub use runs::{
    branch_name, damaged_run_error, describe_open_error, empty_branch_name, incident_run_name, link_copied_notice, newer_run_error,
    shared_run_notice, simulated_branch_name,
};
pub use say::*;
pub use state::*;
pub use terms::Term;
pub use time::{
    format_clock, format_clock_short, format_date, format_duration_ms, format_duration_us, format_local_time, format_speed,
    format_time_of_day, format_time_of_day_short,
};
pub use waiting::describe_wait_reason;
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
    pub fn select(self, [en, ko]: &[String; 2]) -> &str {
        self.pick(en.as_str(), ko)
    }
}
